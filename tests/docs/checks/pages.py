"""The pages that are checked, taken apart into fenced blocks and inline code."""

import dataclasses
import re
import textwrap

from . import DOCS, ROOT

FENCE = re.compile(r"^ *```([^\n`]*)\n(.*?)^ *```$", re.MULTILINE | re.DOTALL)


@dataclasses.dataclass
class Block:
    line: int
    language: str
    marks: dict  # `run` is {"run": ""}, `by=tests/x` is {"by": "tests/x"}
    text: str


def read_all():
    """The text of each page, by its path in the repository."""
    paths = [ROOT / "README.md", *sorted(DOCS.rglob("*.md"))]
    installed = {"node_modules", ".venv"}
    return {str(path.relative_to(ROOT)): path.read_text() for path in paths if installed.isdisjoint(path.parts)}


def blocks(text):
    for found in FENCE.finditer(text):
        language, *words = found[1].split() or [""]
        marks = dict(word.partition("=")[::2] for word in words)
        yield Block(text.count("\n", 0, found.start()) + 1, language, marks, textwrap.dedent(found[2]))


def inline_code(text):
    return [" ".join(span.split()) for span in re.findall(r"`([^`]+)`", FENCE.sub("", text))]
