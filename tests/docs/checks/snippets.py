"""Every fenced block says how it is tested. Those marked `run`, and configurations, are tried here."""

import functools
import os
import pathlib
import subprocess

from . import ROOT, isolation, pages

# The broker's exit code when it has taken the configuration and then fails, as on a certificate that is not here.
FAILED_LATER = 1


def checks():
    found = {"snippets: each block has a test": unmarked, "snippets: planted faults are found": planted}
    for path, text in pages.read_all().items():
        blocks = list(pages.blocks(text))
        if script := "".join(block.text for block in blocks if block.language == "sh" and "run" in block.marks):
            found[f"snippets: {path}"] = functools.partial(isolation.call, run_script, script)
        for block in blocks:
            if block.language == "toml" and not block.marks:
                found[f"snippets: {path}:{block.line}"] = functools.partial(isolation.call, configure, block.text)
    return found


def all_blocks():
    return [(path, block) for path, text in pages.read_all().items() for block in pages.blocks(text)]


def untested():
    excused = [(path, block) for path, block in all_blocks() if "untested" in block.marks]
    return [f"{path}:{block.line} ({block.marks['untested']})" for path, block in excused]


def has_test(path, block):
    if "by" in block.marks:
        return block.marks["by"].startswith("tests/") and (ROOT / block.marks["by"]).exists()
    if block.marks.get("untested"):
        return True
    if block.language == "sh":
        # tests/conformance/tests/readme.rs runs `tested` blocks, and reads no other page.
        return "run" in block.marks or ("tested" in block.marks and path == "README.md")
    return not block.marks and (block.language in ("text", "toml") or (not block.language and path == "README.md"))


def unmarked():
    places = [f"{path}:{block.line}" for path, block in all_blocks() if not has_test(path, block)]
    return "\n".join(f"{place}: no test runs this block; see docs/site/README.md" for place in places)


def run_script(script):
    node = isolation.start_node()
    if subprocess.run(["bash", "-exc", script], check=False).returncode:
        return "the last command failed"
    return "the node died" if node.poll() else None


def configure(text):
    pathlib.Path("braidmq.toml").write_text(text)
    if "segment_bytes" in text:
        del os.environ["BRAIDMQ_STORAGE_SEGMENT_BYTES"]
    try:
        isolation.start_node("--config", "braidmq.toml", "--data-dir", "data")
    except subprocess.CalledProcessError as error:
        return None if error.returncode == FAILED_LATER else "the configuration is refused"
    return None


def planted():
    marks = ("sh", "bash run", "sh tested", "sh by=tests/nowhere", "sh untested", "python", "")
    missed = [mark for mark in marks if has_test("docs/a.md", *pages.blocks(f"```{mark}\ntrue\n```"))]
    for function, text, expected in (
        (run_script, "braidmq group lsit\ntrue", "the last command failed"),
        (configure, "[limits]\nconections_max = 1", "the configuration is refused"),
    ):
        if expected not in (isolation.call(function, text) or ""):
            missed.append(text)
    return missed and f"accepted: {missed}"
