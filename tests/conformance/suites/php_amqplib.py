"""php-amqplib's functional tests (upstream archive of the Debian source package), with Debian's PHPUnit."""

from . import fetch, junit, program

NAME = "php-amqplib"
TITLE = "php-amqplib `tests/Functional`"
VERSION = "3.7.3"
DEBIAN_VERSION = "3.7.3-1"
SOURCE = "Debian source"
PEER = "RabbitMQ 4.3.6"
PEER_PASSES = 82
EXCLUDED = "the group `proxy`: it needs Toxiproxy; 1 skips itself"
FULL_ONLY = True

PACKAGES = ["phpunit", "php-cli", "php-curl", "php-httpful", "php-mbstring", "php-phpseclib3"]

CERTIFICATES = fetch.folder(NAME) / "fetched/source/tests/certs"

CONFIG = f"""
[listen]
amqp = ["127.0.0.1:5672", "[::1]:5672"]
[tls]
certificate_file = "{CERTIFICATES}/server_certificate.pem"
key_file = "{CERTIFICATES}/server_key.pem"
"""

# Instead of Composer, which would fetch packages: Debian's are there.
AUTOLOAD = r"""<?php
require_once 'phpseclib3/autoload.php';
require_once 'Httpful/autoload.php';
spl_autoload_register(function ($class) {
    $file = __DIR__ . '/../' . strtr($class, ['PhpAmqpLib\\Tests' => 'tests', '\\' => '/']) . '.php';
    if (is_file($file)) {
        require_once $file;
    }
});
"""


def prepare(folder):
    fetch.debian_packages(PACKAGES)
    fetch.once(folder / "fetched", DEBIAN_VERSION, lambda path: fetch.debian_source(NAME, DEBIAN_VERSION, path))


def run(folder, ports):
    source, out = folder / "fetched/source", folder / "junit.xml"
    (source / "vendor").mkdir(exist_ok=True)
    (source / "vendor/autoload.php").write_text(AUTOLOAD)
    out.unlink(missing_ok=True)
    command = ["phpunit", "--no-coverage", "--exclude-group=proxy", f"--log-junit={out}", "tests/Functional"]
    _, output = program.run(command, source, {"TEST_RABBITMQ_HOST": "127.0.0.1", "TEST_RABBITMQ_PORT": str(ports["amqp"])})
    if not out.exists() or not out.stat().st_size:
        raise SystemExit(f"run-suites: phpunit did not run:\n{output[-4000:]}")
    return junit.read(out)
