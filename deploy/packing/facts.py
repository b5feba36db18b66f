"""What is released: version, date, and what the binary says of itself."""

import datetime
import hashlib
import os
import pathlib
import re
import subprocess
import tomllib

ROOT = pathlib.Path(__file__).resolve().parents[2]
VERSION = tomllib.loads((ROOT / "Cargo.toml").read_text())["workspace"]["package"]["version"]
# What readelf, Rust and Debian call a machine.
MACHINES = {"Advanced Micro Devices X86-64": ("x86_64", "amd64"), "AArch64": ("aarch64", "arm64")}


def output(*command, cwd=ROOT, **environment):
    return subprocess.check_output(command, cwd=cwd, env={**os.environ, "LC_ALL": "C", **environment}, text=True)


def sha256(file):
    return hashlib.sha256(file.read_bytes()).hexdigest()


def date_in(changelog):
    section = re.search(rf"^## {re.escape(VERSION)} - (\d{{4}}-\d\d-\d\d)$", changelog.read_text(), re.MULTILINE)
    if not section:
        raise SystemExit(f"release: {changelog.name} has no section `## {VERSION} - YYYY-MM-DD`")
    return datetime.datetime.fromisoformat(section[1]).replace(tzinfo=datetime.UTC)


class Release:
    """Its files are put together in the folder of `binary`."""

    def __init__(self, binary, changelog, date):
        self.binary, self.folder, self.changelog, self.date = binary, binary.parent, changelog, date
        if output(binary, "--version").split() != ["braidmq", VERSION]:
            raise SystemExit(f"release: the binary is not braidmq {VERSION}")
        elf = output("readelf", "--file-header", "--dynamic", "--string-dump=.comment", binary)
        machine = re.search(r"Machine: +(.*)", elf)[1]
        if machine not in MACHINES:
            raise SystemExit(f"release: no package is known for {machine}")
        processor, self.architecture = MACHINES[machine]
        self.triple = f"{processor}-unknown-linux-gnu"
        self.name = f"braidmq-{VERSION}-{processor}-linux"
        self.is_static = "(NEEDED)" not in elf
        self.rust_version = re.search(r"rustc version (\S+)", elf)[1]
