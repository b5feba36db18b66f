"""The site builds without a warning (a broken link or anchor is one) and loads nothing from other hosts."""

import re
import sys

from suites import fetch

from . import DOCS

FROM_ELSEWHERE = re.compile(r'<(?:link|script|img)\b[^>]*\b(?:href|src)="((?:https?:)?//[^"]*)')


def checks():
    return {"site: strict build, nothing from other hosts": build}


def build():
    site = fetch.folder("docs-site")
    fetch.run(sys.executable, "-Bm", "mkdocs", "build", "-f", DOCS / "site/mkdocs.yml", "--site-dir", site)
    loaded = {address for page in site.rglob("*.html") for address in FROM_ELSEWHERE.findall(page.read_text())}
    return "\n".join(f"a page loads {address}" for address in sorted(loaded))
