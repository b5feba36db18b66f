"""The counts in docs/compatibility.md are those of tests/conformance/RESULTS.md."""

from . import DOCS, ROOT


def checks():
    return {"figures: compatibility.md agrees with the suites": outdated}


def rows(path):
    return [line.strip("| ").split(" | ") for line in path.read_text().splitlines() if line.startswith("| ")]


def outdated():
    measured = [(row[0], [row[3], row[4], row[8]]) for row in rows(ROOT / "tests/conformance/RESULTS.md")]
    quoted = [(row[0].partition(" (")[0], row[1:]) for row in rows(DOCS / "compatibility.md") if row[1].isdigit()]
    if not quoted:
        return "the page has no counts"
    return "\n".join(
        f"{suite}: the results do not say {counts}"
        for suite, counts in quoted
        if not any(name.startswith(suite) and found == counts for name, found in measured)
    )
