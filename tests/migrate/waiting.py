"""Bounded waits, and comparisons that say what they found."""
import time

PATIENCE_S = 120


def until(what, look):
    """The first true thing that `look` returns."""
    end = time.monotonic() + PATIENCE_S
    while not (found := look()):
        assert time.monotonic() < end, f"did not come: {what}"
        time.sleep(0.05)
    return found


def same(found, wanted):
    assert found == wanted, f"found {found!r:.900}, wanted {wanted!r:.900}"


def mentions(lines, words):
    assert any(words in line for line in lines), f"nothing about '{words}' in {lines}"
