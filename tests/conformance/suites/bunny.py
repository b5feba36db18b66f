"""bunny's specs (upstream archive of the Debian source package), but for those that need TLS, a proxy in a container, or
an administrator who closes connections."""

import json
import os
import re
import subprocess

from . import fetch

NAME = "bunny"
TITLE = "bunny (Ruby) `spec` (without TLS and connection recovery)"
VERSION = "2.23.0"
DEBIAN_VERSION = "2.23.0-1"
SOURCE = "Debian source"
PEER = "RabbitMQ 4.3.6"
PEER_PASSES = 233
EXCLUDED = "`unit`: no broker in them; `stress`: slow; TLS, Toxiproxy, connection recovery: they need its certificates, a proxy, a gem for the API"

PACKAGES = ["ruby", "ruby-rspec", "ruby-amq-protocol", "ruby-sorted-set"]

# The users of the specs. Their vhosts come with permissions; until then all of them work in the default one.
CONFIG = """
[[users]]
name = "bunny_gem"
password = "bunny_password"
[[users]]
name = "bunny_reader"
password = "reader_password"
"""

# Those of spec/unit are about Ruby's threads alone, and those of spec/stress open a connection 7,500 times.
LEFT_OUT = re.compile("connection_recovery|toxiproxy|tls_connection|spec/unit|spec/stress")

VHOSTS = re.compile(r"""["']bunny_(testbed|dqt_[^"']*)["']""")

# Instead of bundler, which would fetch gems: Debian's packages are there.
BUNDLER = "module Bundler; def self.require(*); end; end\n"


def prepare(folder):
    fetch.debian_packages(PACKAGES)
    install = lambda path: fetch.debian_source("ruby-bunny", DEBIAN_VERSION, path)  # noqa: E731
    fetch.once(folder / "fetched", DEBIAN_VERSION, install)


def run(folder, _ports):
    source = folder / "fetched/source"
    (source / "stub").mkdir(exist_ok=True)
    (source / "stub/bundler.rb").write_text(BUNDLER)
    for spec in source.glob("spec/**/*.rb"):
        spec.write_text(re.sub(VHOSTS, '"/"', spec.read_text()))
    specs = sorted(str(spec) for spec in source.glob("spec/**/*_spec.rb") if not LEFT_OUT.search(str(spec)))
    out = folder / "rspec.json"
    out.unlink(missing_ok=True)
    command = ["rspec", "-I", "stub", "-I", "lib", "-I", "spec", "--format", "json", "--out", str(out), *specs]
    environment = {**os.environ, "CI": "true"}
    done = subprocess.run(command, cwd=source, env=environment, stdout=subprocess.PIPE, stderr=subprocess.STDOUT, text=True, check=False)
    if not out.exists():
        raise SystemExit(f"run-suites: rspec did not run:\n{done.stdout[-4000:]}")
    outcomes = {}
    for example in json.loads(out.read_text())["examples"]:
        if example["status"] == "pending":
            continue
        name = f"{example['file_path'].removeprefix('./spec/')} {example['full_description']}"
        while name in outcomes:
            name += "+"
        why = example.get("exception", {}).get("message", "?").strip().replace("\n", " ")[:300]
        outcomes[name] = None if example["status"] == "passed" else why
    return outcomes
