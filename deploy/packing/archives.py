"""The tarball and the Debian package. The same binary and sources give the same bytes."""

import email.utils
import gzip
import hashlib
import os
import string

from .facts import ROOT, VERSION, output

DEPLOY = ROOT / "deploy"
DEBIAN = DEPLOY / "packing/debian"
COMPLETIONS = {
    "bash": "usr/share/bash-completion/completions/braidmq",
    "zsh": "usr/share/zsh/vendor-completions/_braidmq",
    "fish": "usr/share/fish/vendor_completions.d/braidmq.fish",
}
MAINTAINER = os.environ.get("RELEASE_MAINTAINER", "BraidMQ maintainers <maintainers@braidmq.invalid>")
# For dpkg, 1.0.0~rc.1 comes before 1.0.0.
DEBIAN_VERSION = f"{VERSION.replace('-', '~')}-1"


def write(root, files, mode=0o644):
    """Each content is a text, or a file to be copied."""
    for name, content in files.items():
        data = content.encode() if isinstance(content, str) else content.read_bytes()
        (root / name).parent.mkdir(parents=True, exist_ok=True)
        (root / name).write_bytes(gzip.compress(data, mtime=0) if name.endswith(".gz") else data)
        (root / name).chmod(mode)


def tarball(release, notices, is_fast):
    root, archive = release.folder / release.name, release.folder / f"{release.name}.tar.gz"
    copied = [ROOT / "README.md", ROOT / "LICENSE", DEPLOY / "braidmq.toml", DEPLOY / "braidmq.service"]
    write(root, {"braidmq": release.binary}, 0o755)
    write(root, {"CHANGELOG.md": release.changelog, "THIRD-PARTY": notices, **{file.name: file for file in copied}})
    alike = ("--sort=name", "--owner=0", "--group=0", "--numeric-owner", f"--mtime={release.date.isoformat()}")
    output("tar", *alike, "-I", f"gzip -n -{1 if is_fast else 9}", "-cf", archive, root.name, cwd=release.folder)
    return archive


def debian(release, notices, is_fast):
    root = release.folder / "package"
    archive = release.folder / f"braidmq_{DEBIAN_VERSION}_{release.architecture}.deb"
    write(root, {"usr/bin/braidmq": release.binary}, 0o755)
    write(root, contents(release, notices))
    (root / "DEBIAN").mkdir()
    write(root / "DEBIAN", control_files(release, root))
    write(root / "DEBIAN", {name: DEBIAN / name for name in ("postinst", "prerm", "postrm")}, 0o755)
    flags = ("--root-owner-group", "-Znone" if is_fast else "-Zxz")
    output("dpkg-deb", *flags, "--build", root, archive, SOURCE_DATE_EPOCH=str(int(release.date.timestamp())))
    return archive


def contents(release, notices):
    unit = (DEPLOY / "braidmq.service").read_text()
    date = email.utils.format_datetime(release.date)
    return {
        "etc/braidmq/braidmq.toml": DEPLOY / "braidmq.toml",
        "lib/systemd/system/braidmq.service": packaged(unit),
        "usr/share/doc/braidmq/copyright": DEBIAN / "copyright",
        "usr/share/doc/braidmq/THIRD-PARTY.gz": notices,
        "usr/share/doc/braidmq/changelog.gz": release.changelog,
        "usr/share/doc/braidmq/changelog.Debian.gz": filled("changelog", date=date),
        "usr/share/lintian/overrides/braidmq": DEBIAN / "lintian-overrides",
        **{path: output(release.binary, "completion", shell) for shell, path in COMPLETIONS.items()},
    }


def packaged(unit):
    """A user that lasts can be given keys and secrets to read."""
    user = "User=braidmq\nGroup=braidmq\nStateDirectoryMode=0700"
    return unit[unit.index("[Unit]") :].replace("/usr/local/bin/", "/usr/bin/").replace("DynamicUser=yes", user)


def control_files(release, root):
    files = sorted(file for file in root.rglob("*") if file.is_file())
    size_kib = sum(file.stat().st_size // 1024 + 1 for file in files)
    depends = "adduser" if release.is_static else f"adduser, {libraries(release)}"
    sums = [f"{hashlib.md5(file.read_bytes()).hexdigest()}  {file.relative_to(root)}\n" for file in files]
    return {
        "control": filled("control", architecture=release.architecture, size_kib=size_kib, depends=depends),
        "conffiles": "/etc/braidmq/braidmq.toml\n",
        "md5sums": "".join(line for line in sums if "  etc/" not in line),
    }


def libraries(release):
    write(release.folder, {"debian/control": ""})  # dpkg-shlibdeps wants one.
    return output("dpkg-shlibdeps", "-O", "package/usr/bin/braidmq", cwd=release.folder).strip().partition("=")[2]


def filled(name, **values):
    template = string.Template((DEBIAN / name).read_text())
    return template.substitute(values, version=DEBIAN_VERSION, maintainer=MAINTAINER)
