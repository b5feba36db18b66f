"""Turns pages that are written to be read as files into a site, without a second copy of anything.

A file that a page links to and the site lacks, such as PROMISES.md, becomes a page below `repository/`.
"""

import os
import pathlib
import re
import textwrap

from mkdocs.structure.files import File

DOCS = pathlib.Path(__file__).resolve().parents[1]
ROOT = DOCS.parent
LINK = re.compile(r"(?:(?<=\]\()|(?<=src=\")|(?<=srcset=\"))[^()\"#:\s]+(?=[)#\"])")
FENCE_MARKS = re.compile(r"^( *```\w+) .*$", re.MULTILINE)
PROGRAM_ROW = re.compile(r"^\| (\w+) \|.*\]\((\.\./examples/[^)]+)\)", re.MULTILINE)
IMAGES = {".png", ".svg", ".jpg", ".gif", ".webp"}

# Where each file of the repository is in the site.
places = {}


def on_files(files, config):
    places.clear()
    for file in files:
        if file.src_dir == config.docs_dir and file.inclusion.is_included():
            places[DOCS / file.src_uri] = file.src_uri
    unread = [path for path in places if path.suffix == ".md"]
    while unread:
        page = unread.pop()
        for link in LINK.findall(page.read_text()):
            path = (page.parent / link).resolve()
            # MkDocs reports the links that lead nowhere.
            if path not in places and path.exists() and path.is_relative_to(ROOT):
                places[path], content = adopted(path)
                files.append(File.generated(config, places[path], content=content))
                if path.suffix == ".md":
                    unread.append(path)
    return files


def adopted(path):
    """The place and the content that a file or folder of the repository gets."""
    name = path.relative_to(ROOT)
    if path.suffix in IMAGES | {".md"}:
        return f"repository/{name}", path.read_bytes()
    body = "A folder of the repository." if path.is_dir() else fenced(path, path.suffix[1:] or "text")
    return f"repository/{name}.md", f"# {name}\n\n{body}"


def fenced(path, language):
    return f"````{language}\n{path.read_text().rstrip()}\n````\n"


def on_page_markdown(markdown, page, **_):
    source = next(path for path, place in places.items() if place == page.file.src_uri)
    if source.suffix != ".md":
        return markdown

    def relink(link):
        place = places.get((source.parent / link[0]).resolve())
        return os.path.relpath(place, os.path.dirname(page.file.src_uri) or ".") if place else link[0]

    tabs = [
        f'=== "{language}"\n\n' + textwrap.indent(fenced(source.parent / link, language.lower()), "    ")
        for language, link in PROGRAM_ROW.findall(markdown)
    ]
    return LINK.sub(relink, FENCE_MARKS.sub(r"\1", markdown)).replace("\n<!-- programs -->", "\n" + "\n".join(tabs))
