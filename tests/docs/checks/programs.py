"""The example programs, installed and started with the very commands that the pages give."""

import functools
import re
import shutil
import threading

from suites import fetch

from . import DOCS, crashes, isolation, pages

EXAMPLES = DOCS / "examples"
QUICK, SLOW = ["Python", "JavaScript", "Rust"], ["Java", "Go"]
INSTALLING = {language: threading.Lock() for language in QUICK + SLOW}


def checks(is_quick):
    return {
        f"program: {protocol} in {language}": functools.partial(check, protocol, language)
        for language in (QUICK if is_quick else QUICK + SLOW)
        for protocol in ("amqp", "mqtt", "nats")
    }


def check(protocol, language):
    page = (DOCS / f"getting-started/{protocol}.md").read_text()
    (command,) = re.findall(rf"^\| {language} \|.*`(.+) work` \|$", page, re.MULTILINE)
    with INSTALLING[language]:
        folder = rust_folder(command) if language == "Rust" else installed(language)
    return isolation.call(crashes.survive, protocol, command, folder)


def rust_folder(command):
    """A stand-in for the top of the repository, because the target folder may be elsewhere."""
    folder = fetch.folder("docs-rust")
    if not (folder / "target").is_symlink():
        (folder / "target").symlink_to("../../..")
    if not (folder / command).exists():
        raise FileNotFoundError(f"{command}: run cargo build --workspace --examples")
    return folder


def installed(language):
    """A copy of the language's folder, in which its block of examples/README.md has run."""
    source = EXAMPLES / language.lower()
    section = (EXAMPLES / "README.md").read_text().partition(f"\n## {language}\n")[2]
    script = next(pages.blocks(section)).text
    files = fetch.run("git", "ls-files", "--cached", "--others", "--exclude-standard", cwd=source).splitlines()

    def install(path):
        if language == "Java" and not (shutil.which("mvn") and shutil.which("javac")):
            fetch.debian_packages(["maven", "default-jdk-headless"])
        for name in files:
            (path / name).parent.mkdir(exist_ok=True)
            shutil.copy(source / name, path / name)
        fetch.run("bash", "-ec", script, cwd=path)

    pins = [script, *((source / name).read_text() for name in sorted(files))]
    return fetch.once(fetch.folder(f"docs-{source.name}"), pins, install)
