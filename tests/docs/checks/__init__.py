"""Checks of the documentation. A check is a function that returns what is wrong as text, or nothing."""

import pathlib

ROOT = pathlib.Path(__file__).resolve().parents[3]
DOCS = ROOT / "docs"
