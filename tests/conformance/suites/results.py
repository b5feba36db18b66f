"""Writes RESULTS.md: our passes beside those of the peer that the suite was written for. No dates and no times, so that
the same results give the same file."""

HEAD = """# Third-party suites: results

Written by `tests/conformance/run-suites`; do not edit. The peer's figures were measured once with the same tests on the
same kind of machine. Reasons for expected failures stand in `suites/expected-fail/`. Tests that are excluded, or skip
themselves, are in none of the figures.

| suite | version | from | tests | passed | expected failures | not as expected | peer | peer passed | excluded, and why |
|---|---|---|---|---|---|---|---|---|---|
"""


def write(path, rows, suites):
    """Writes the table of (suite, verdict) rows; of `suites` those that are not among them keep their lines."""
    old = path.read_text().splitlines(keepends=True) if path.exists() else []
    lines = {line.split(" | ")[0]: line for line in old if line.startswith("| ") and line not in HEAD}
    for suite, verdict in rows:
        lines[f"| {suite.TITLE}"] = (
            f"| {suite.TITLE} | {suite.VERSION} | {suite.SOURCE} | {verdict.tests} | {verdict.passed} "
            f"| {verdict.expected_failures} | {len(verdict.complaints)} | {suite.PEER} | {suite.PEER_PASSES} | {getattr(suite, 'EXCLUDED', '–')} |\n"
        )
    text = HEAD + "".join(lines.get(f"| {suite.TITLE}", "") for suite in suites)
    if not path.exists() or path.read_text() != text:
        path.write_text(text)
