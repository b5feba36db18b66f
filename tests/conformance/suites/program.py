"""Runs a program of a suite. That it fails, or does not end, is a result and no error."""

import os
import subprocess

WHY_CHARACTERS_MAX = 300


def run(command, folder, environment=None, timeout_s=None):
    """Whether `command` ended well in `folder`, and all that it printed."""
    options = {"stdin": subprocess.DEVNULL, "stdout": subprocess.PIPE, "stderr": subprocess.STDOUT, "timeout": timeout_s}
    try:
        done = subprocess.run(command, cwd=folder, env={**os.environ, **(environment or {})}, check=False, **options)
    except subprocess.TimeoutExpired as late:
        return False, f"{(late.stdout or b'').decode(errors='replace')}\nit did not end within {timeout_s} s"
    return done.returncode == 0, done.stdout.decode(errors="replace")


def why(output):
    """The end of `output` in one line; never empty, for that would count as passed."""
    return " ".join(output.split())[-WHY_CHARACTERS_MAX:] or "it failed without a word"
