"""Apache Qpid's tests of brokers for AMQP 0-8 and 0-9 (PyPI). They are Python 2, which micromamba gets from conda-forge."""

import re

from . import fetch, program

NAME = "qpid-python"
TITLE = "qpid-python `broker_0_8`, `broker_0_9`"
VERSION = "1.36.0.post1"
SOURCE = "PyPI"
PEER = "RabbitMQ 4.3.6"
PEER_PASSES = 45
FULL_ONLY = True
NEEDS = "micromamba"

PYTHON = "python=2.7.15"
TEST_TIMEOUT_S = 60


def prepare(folder):
    def install(path):
        fetch.run("micromamba", "create", "--yes", "--prefix", path / "python", "--channel", "conda-forge", PYTHON)
        fetch.run(path / "python/bin/python", "-m", "pip", "install", f"{NAME}=={VERSION}")
        # The tests of later protocols, and they alone, need Qpid's own management library.
        packages = path / "python/lib/python2.7/site-packages"
        (packages / "qmf").mkdir()
        for empty in ("qpid_tests/__init__.py", "qmf/__init__.py", "qmf/console.py"):
            (packages / empty).write_text("")
        (packages / "qpidtoollibs.py").write_text("BrokerAgent = None\n")
        (packages / "qpid_tests/__init__.pyc").unlink(missing_ok=True)

    fetch.once(folder / "fetched", (VERSION, PYTHON), install)


def run(folder, ports):
    command = [folder / "fetched/python/bin/qpid-python-test", f"--broker=127.0.0.1:{ports['amqp']}"]
    command += ["--module=qpid_tests.broker_0_8", "--module=qpid_tests.broker_0_9"]
    outcomes = {}
    # Not by its report in JUnit's form: there a test that could not connect has passed.
    for name in re.findall(r"^qpid_tests\.(\S+)$", fetch.run(*command, "--list"), re.MULTILINE):
        _, output = program.run([*command, f"qpid_tests.{name}"], folder, timeout_s=TEST_TIMEOUT_S)
        outcomes[name] = None if ", 1 passed," in output else program.why(output.partition("Totals:")[0])
    return outcomes
