"""The tests of lapin and amqprs (crate archives), built with what their own Cargo.lock pins."""

import json
import pathlib
import re
import shutil

from . import fetch, management, program

TEST_TIMEOUT_S = 240

# A package that only makes cargo fetch the crate.
FETCHER = """
package = {{ name = "fetcher", edition = "2021" }}
lib.path = "Cargo.toml"
dependencies.{name} = {{ version = "={version}", default-features = false }}
[workspace]
"""

# Only tests with TLS use it, and its C takes longer to build than all the rest.
RUSTLS = re.compile(r"\[dev-dependencies\.rustls\]\n(.+\n)+")


class Client:
    """One of the two."""

    SOURCE = "crates.io"
    PEER = "RabbitMQ 4.3.6"
    FULL_ONLY = True

    def __init__(self, name, version, peer_passes, flags, excluded):
        self.NAME = name
        self.TITLE = f"{name} (Rust)"
        self.VERSION = version
        self.PEER_PASSES = peer_passes
        self.EXCLUDED = excluded
        self.flags = flags

    def prepare(self, folder):
        fetch.once(folder / "fetched", (self.VERSION, self.flags), self.build)

    def build(self, path):
        """Leaves the programs with the tests in `path`/tests."""
        (path / "Cargo.toml").write_text(FETCHER.format(name=self.NAME, version=self.VERSION))
        packages = json.loads(fetch.run("cargo", "metadata", "--quiet", "--format-version=1", cwd=path))["packages"]
        (manifest,) = [pathlib.Path(package["manifest_path"]) for package in packages if package["name"] == self.NAME]
        source = shutil.copytree(manifest.parent, path / "source")
        (source / "Cargo.toml").write_text(RUSTLS.sub("", manifest.read_text()) + "\n[workspace]\n")
        build = ("cargo", "test", "--no-run", "--message-format=json", "--config=profile.dev.debug=0", f"--target-dir={path / 'built'}")
        (path / "tests").mkdir()
        for line in fetch.run(*build, *self.flags, cwd=source).splitlines():
            made = json.loads(line) if line.startswith("{") else {}
            if made.get("executable") and made["profile"]["test"]:
                shutil.copy(made["executable"], path / "tests" / made["target"]["name"])
        shutil.rmtree(path / "built")

    def run(self, folder, ports):
        # Those of amqprs know this user and the usual port only.
        management.user(ports, "user", "bitnami")
        environment = {"AMQP_ADDR": f"amqp://127.0.0.1:{ports['amqp']}/%2f", "RUST_BACKTRACE": "0"}
        outcomes = {}
        for tests in sorted((folder / "fetched/tests").iterdir()):
            for name in re.findall(r"^(\S+): test$", fetch.run(tests, "--list"), re.MULTILINE):
                is_good, output = program.run([tests, "--exact", name], folder / "fetched/source", environment, TEST_TIMEOUT_S)
                if "; 1 ignored;" not in output:
                    outcomes[f"{tests.name}::{name}"] = None if is_good else program.why(output.rsplit("\nfailures:", 1)[0])
        return outcomes


LAPIN = Client("lapin", "4.12.3", 34, ["--tests", "--no-default-features", "--features=default-runtime"], "the runtime smol: it needs a second build")
AMQPRS = Client("amqprs", "2.1.5", 51, ["--tests", "--features=traces,urispec"], "TLS: the archive lacks the certificates; 2 that its authors ignore")
