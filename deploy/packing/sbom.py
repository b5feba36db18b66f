"""What is linked into the binary, as CycloneDX 1.6 and as licence texts. Not macros, build tools or what tests use."""

import collections
import json
import pathlib
import re
import tomllib
import urllib.parse
import uuid

from .facts import ROOT, VERSION, output, sha256

LICENCE_FILE = re.compile("licen[sc]e|copying|copyright|notice", re.IGNORECASE)


def linked_crates(triple):
    """Cargo's packages by purl, each with what it `needs`. `cargo metadata` alone has the features of the tests too."""
    metadata = json.loads(output("cargo", "metadata", "--locked", "--format-version=1", f"--filter-platform={triple}"))
    known = {purl(one["name"], one["version"]): one for one in metadata["packages"]}
    selection = ("--package=braid-server", f"--target={triple}", "--edges=normal,no-proc-macro")
    tree = output("cargo", "tree", "--locked", "--color=never", "--prefix=depth", "--format= {p}", *selection)
    crates, trail = {}, []
    for depth, name, version in re.findall(r"^(\d+) (\S+) v(\S+)", tree, re.MULTILINE):
        key = purl(name, version)
        trail[int(depth) :] = [crates.setdefault(key, {**known[key], "needs": set()})]
        if len(trail) > 1:
            trail[-2]["needs"].add(key)
    return dict(sorted(crates.items()))


def unlisted(release, crates):
    """Crates that can panic leave the paths of their files in the binary: those of them that cargo did not name."""
    seen = re.findall(rb"/registry/src/[^/]+/([\w.+-]+)/src/", release.binary.read_bytes())
    return sorted({name.decode() for name in seen} - {f"{one['name']}-{one['version']}" for one in crates.values()})


def purl(name, version):
    return f"pkg:cargo/{name}@{urllib.parse.quote(version)}"


def licence_of(crate):
    """Older crates write a slash for OR."""
    if not crate["license"]:
        raise SystemExit(f"release: {crate['name']} names no licence")
    return re.sub(r" */ *", " OR ", crate["license"])


def beside_crates(release, crates):
    """Name, version and licence of what cargo does not list. A static binary is taken to be of this machine."""
    yield "rust-std", release.rust_version, "MIT OR Apache-2.0"
    for crate in crates.values():
        if crate["name"] == "tikv-jemalloc-sys":
            yield "jemalloc", crate["version"].partition("+")[2], "BSD-2-Clause"
    if release.is_static:
        yield "glibc", output("getconf", "GNU_LIBC_VERSION").split()[1], "LGPL-2.1-or-later"
        yield "libgcc", output("gcc", "-dumpfullversion").strip(), "GPL-3.0-or-later WITH GCC-exception-3.1"


def component(name, version, licence, digest=None):
    hashes = {"hashes": [{"alg": "SHA-256", "content": digest}]} if digest else {}
    licences = [{"expression": licence}]
    return {"type": "library", "bom-ref": name, "name": name, "version": version, "licenses": licences, **hashes}


def crate_components(crates):
    """Our own crates are in no registry, so they have neither an address nor a hash there."""
    locked = tomllib.loads((ROOT / "Cargo.lock").read_text())["package"]
    sums = {purl(one["name"], one["version"]): one.get("checksum") for one in locked}
    for key, crate in crates.items():
        address = {"purl": key} if crate["source"] else {}
        yield {**component(crate["name"], crate["version"], licence_of(crate), sums[key]), "bom-ref": key, **address}


def document(release, crates):
    digest = sha256(release.binary)
    others = [component(*one) for one in beside_crates(release, crates)]
    needs = {"braidmq": [purl("braid-server", VERSION), *(one["bom-ref"] for one in others)]}
    needs.update((key, sorted(crate["needs"])) for key, crate in crates.items())
    return {
        "bomFormat": "CycloneDX",
        "specVersion": "1.6",
        "serialNumber": uuid.uuid5(uuid.NAMESPACE_OID, digest).urn,
        "version": 1,
        "metadata": {
            "timestamp": release.date.isoformat(),
            "component": {**component("braidmq", VERSION, "Apache-2.0", digest), "type": "application"},
        },
        "components": [*crate_components(crates), *others],
        "dependencies": [{"ref": key, "dependsOn": needed} for key, needed in needs.items()],
    }


def notices(release, crates):
    """Most licences want their text to go along with a binary. Each text stands once, below all who have it."""
    foreign = [crate for crate in crates.values() if crate["source"]]
    rows = [*beside_crates(release, crates), *((one["name"], one["version"], licence_of(one)) for one in foreign)]
    parts = ["braidmq contains:\n\n" + "\n".join(f"{name} {version}: {licence}" for name, version, licence in rows)]
    holders = collections.defaultdict(list)
    for crate in foreign:
        for file in sorted(pathlib.Path(crate["manifest_path"]).parent.rglob("*")):
            if LICENCE_FILE.match(file.name) and file.is_file():
                holders[file.read_text(errors="replace").strip()].append(f"{crate['name']} {crate['version']}")
    if release.is_static:
        holders[pathlib.Path("/usr/share/common-licenses/LGPL-2.1").read_text()].append("glibc")
    parts += ["\n".join([*names, "", text]) for text, names in holders.items()]
    return f"\n\n{'=' * 80}\n".join(parts) + "\n"
