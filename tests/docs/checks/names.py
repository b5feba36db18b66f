"""Commands, flags and settings that the pages name exist: in --help, and in deploy/braidmq.toml."""

import functools
import re
import tomllib

import yaml
from suites import fetch, sandbox

from . import ROOT, pages

SETTINGS = tomllib.loads((ROOT / "deploy/braidmq.toml").read_text())
CHART_VALUES = yaml.safe_load((ROOT / "deploy/helm/braidmq/values.yaml").read_text())
FLAG = re.compile(r"(?<![\w-])--[a-z][a-z0-9-]*")
FILE_ENDINGS = {"md", "rs", "py", "toml", "json", "yaml", "pem", "conf"}

# Flags of other programs that pages mention without their command.
FOREIGN_FLAGS = {"--no-hooks", "--cascade", "--signal", "--from-tree"}


def checks():
    return {"names: commands, flags and settings exist": unknown, "names: planted faults are found": planted}


@functools.cache
def help_of(command):
    """The subcommands and the flags of a command, which is a tuple of words."""
    text = fetch.run(sandbox.binary(), *command, "--help")
    listed = text.partition("Commands:\n")[2].partition("\n\n")[0]
    return set(re.findall(r"^  ([a-z][\w-]*)", listed, re.MULTILINE)) - {"help"}, set(FLAG.findall(text))


def flags_below(command):
    subcommands, flags = help_of(command)
    return flags.union(*(flags_below((*command, word)) for word in subcommands))


def is_command(words, command=()):
    """A word may offer alternatives, as in `connection list|close`."""
    subcommands, _ = help_of(command)
    if subcommands and words and re.fullmatch(r"[a-z][a-z|-]*", words[0]) and words[0] != "help":
        return all(word in subcommands and is_command(words[1:], (*command, word)) for word in words[0].split("|"))
    return set(FLAG.findall(" ".join(words).partition("|")[0])) <= flags_below(command)


def is_setting(section, key, known):
    sections = [table[section] for table in known if isinstance(table.get(section), dict)]
    if sections:
        return key in FILE_ENDINGS or any(key in keys for keys in sections)
    # Not a section, so mostly a topic or a method. But a key that is clearly ours gives a mistyped section away.
    return "_" not in key or not any(key in keys for keys in SETTINGS.values() if isinstance(keys, dict))


def exists(code, known):
    named = re.findall(r"(?:^|--set )([a-z]+)\.(\w+)(?= ?=|$)", code)
    if not all(is_setting(section, key, known) for section, key in named):
        return False
    if found := re.search(r"(?:^|/)braidmq (?=[a-z-])(.*)", code):
        return code.startswith("helm ") or is_command(re.sub(r" ?\\?\| ?", "|", found[1]).split())
    return not code.startswith("--") or set(FLAG.findall(code)) <= flags_below(()) | FOREIGN_FLAGS


def unknown():
    complaints = []
    for path, text in pages.read_all().items():
        known = [SETTINGS, CHART_VALUES] if "Helm" in text else [SETTINGS]
        scripts = "".join(block.text for block in pages.blocks(text) if block.language == "sh")
        lines = [line.partition(" #")[0] for line in scripts.replace("\\\n", "").splitlines()]
        codes = pages.inline_code(text) + [line for line in lines if line.startswith("braidmq ")]
        complaints += [f"{path}: `{code}` names something unknown" for code in codes if not exists(code, known)]
    return "\n".join(complaints)


def planted():
    wrong = ["braidmq grop", "braidmq group list|shw", "braidmq group list --qos 1", "--lisen", "limits.nothing = 1"]
    wrong += ["limit.connections_max", "braidmq serve --set tls.nothing=1"]
    return "\n".join(f"accepted: {code}" for code in wrong if exists(code, [SETTINGS]))
