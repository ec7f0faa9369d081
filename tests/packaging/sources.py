#!/usr/bin/env python3
"""Third-party source is verified from every location, and a build without it stops. Uses file: URLs only.

Needs the cache that a build has filled, for genuine copies of llhttp and musl.
"""

import hashlib
import os
import pathlib
import shutil
import subprocess
import sys
import tarfile
import tempfile
import urllib.parse

ROOT = pathlib.Path(__file__).resolve().parents[2]
sys.path.insert(0, str(ROOT / "tests/system"))
from rqnode import Tally

CACHE = pathlib.Path(os.environ.get("XDG_CACHE_HOME") or pathlib.Path.home() / ".cache") / "rq"
TREES = {"llhttp": ("llhttp-9.4.3", "src/llhttp.c"), "musl": ("musl-1.2.3", "src/math/exp.c"), "sqlite": ("sqlite-3.53.4", "sqlite3.c"),
         "pcre2": ("pcre2-10.46", "src/pcre2_match.c"), "curl": ("curl-8.22.0", "lib/easy.c")}
FAKE_APT = r"""#!/bin/sh
for word; do
  case $word in Dir::Etc::sourcelist=*) grep -q ' mirror+file:/debian.list ' "${word#*=}" || exit 100 ;; esac
done
case "$*" in
*--print-uris) printf "'%%s/dists/local/InRelease'\n" file:/third-party mirror+file:/debian.list file:/another ;;
*" download "*) cp %s libllhttp-source_1_all.deb ;;
*Check-Valid-Until=false*update) ;;
*update) exit 100 ;;
esac
"""


class Bench:
    """A copy of the build scripts, with an empty cache. Every location is a missing file unless a test names another."""

    def __init__(self, work):
        self.work, self.cache = work, work / "cache/rq"
        shutil.copytree(ROOT / "packaging", work / "packaging", ignore=lambda _, names: [n for n in names if n != "sqlite" and not n.endswith((".cmake", ".patch"))])
        self.missing = (work / "missing.tar").as_uri()

    def cmake(self, *arguments, **settings):
        env = {name: value for name, value in os.environ.items() if not name.startswith("RQ_")}
        env |= {"XDG_CACHE_HOME": str(self.cache.parent), **{"RQ_%s_URL" % name.upper(): self.missing for name in TREES}, **settings}
        done = subprocess.run(["cmake", *arguments], cwd=self.work, env=env, capture_output=True, text=True, check=False)
        return done.returncode, " ".join((done.stdout + done.stderr).split())

    def fetch(self, name, **settings):
        return self.cmake("-DWHAT=" + name, "-P", "packaging/FetchSources.cmake", **{"RQ_%s_%s" % (name.upper(), key): str(value) for key, value in settings.items()})

    def script(self, text, **settings):
        (self.work / "script.cmake").write_text("cmake_minimum_required(VERSION 4.4)\ninclude(packaging/Sources.cmake)\n" + text)
        return self.cmake("-P", "script.cmake", **settings)

    def tree(self, name, where, modified=False):
        directory, file = TREES[name]
        top = shutil.copytree(CACHE / directory, self.work / where, ignore=shutil.ignore_patterns("bits", "x86*", "thread", "stdio", "linux", "network"))
        if modified:
            with open(top / file, "a") as f:
                f.write("\n")
        return top

    def pack(self, top):
        return pathlib.Path(shutil.make_archive(str(top), "tar", top.parent, top.name)).as_uri()

    def deb(self, where, modified):
        self.tree("llhttp", where + "/usr/src/llhttp", modified)
        (self.work / where / "DEBIAN").mkdir(mode=0o755)
        (self.work / where / "DEBIAN/control").write_text("Package: libllhttp-source\nVersion: 1\nArchitecture: all\nMaintainer: test\nDescription: test\n")
        subprocess.run(["dpkg-deb", "--nocheck", "-Zgzip", "-b", where], cwd=self.work, check=True, capture_output=True)
        return self.work / (where + ".deb")

    def system(self, distribution, deb):
        """CMake code that simulates a distribution. Its apt lists third parties' repositories and an expired mirror, which has deb."""
        (self.work / "os-release").write_text("ID=%s\nVERSION_CODENAME=local\n" % distribution)
        apt = self.work / "apt-get"
        apt.write_text(FAKE_APT % deb)
        apt.chmod(0o755)
        return "set(APT_GET %s)\nset(os_release %s/os-release)\n" % (apt, self.work)

    def sqlite(self, where):
        """A miniature SQLite tree, and the CMake code that pins it."""
        top = self.work / where
        (top / "src").mkdir(parents=True)
        manifest = "C release\n"
        for name, flags in (("configure", " x"), ("src/sqliteInt.h", ""), ("src/where.c", "")):
            (top / name).write_text(name)
            (top / name).chmod(0o755 if flags else 0o644)
            manifest += "F %s %s%s\n" % (name, hashlib.sha3_256(name.encode()).hexdigest(), flags)
        (top / "manifest").write_text(manifest)
        return top, "set(sqlite_manifest_sha3 %s)\n" % hashlib.sha3_256(manifest.encode()).hexdigest()

    def is_genuine(self, name):
        directory, file = TREES[name]
        return (self.cache / directory / file).exists() and (self.cache / directory / file).read_bytes() == (CACHE / directory / file).read_bytes()


def any_location_may_fail(b, tally):
    (b.work / "page.html").write_text("<html>Not found</html>")
    for name in ("llhttp", "musl"):
        bad = [b.missing, (b.work / "page.html").as_uri(), b.pack(b.tree(name, "bad-" + name, modified=True))]
        code, text = b.fetch(name, URL=" ".join(bad))
        tally.check(code != 0 and not list(b.cache.glob(name + "-*")), "%s: bad copies leave %s" % (name, list(b.cache.iterdir())))
        for expected in (bad[0] + ": ", bad[1] + ": not a source archive", bad[2] + ": the files have the wrong hash", "RQ_%s_URL" % name.upper()):
            tally.check(expected in text, "%s: the error lacks %r: %s" % (name, expected, text))
        good = b.tree(name, "good-" + name)
        (good / "include").mkdir(exist_ok=True)
        (good / "include/stdint.h").write_text("#error")
        code, text = b.fetch(name, URL=" ".join([*bad, b.pack(good)]))
        tally.check(code == 0 and b.is_genuine(name), "%s: the last location is not used: %s" % (name, text))
        tally.check(not list(b.cache.glob(name + "-*/include/stdint.h")), "%s: an unverified file is in the cache" % name)
        tally.check(b.fetch(name)[0] == 0, "%s: a filled cache needs a download" % name)


def every_pin_has_two_operators(b, tally):
    _, text = b.script('get_cmake_property(names VARIABLES)\nlist(FILTER names INCLUDE REGEX "_locations$")\n'
                       'foreach(name IN LISTS names)\nmessage("${name};${${name}}")\nendforeach()')
    tally.check(len(text.split()) == len(TREES), "the pins: " + text)
    for name, *locations in (pin.split(";") for pin in text.split()):
        hosts = [urllib.parse.urlsplit(url).hostname for url in locations if url.startswith("https:")]
        operators = {host.split(".")[-2].replace("githubusercontent", "github") for host in hosts}
        tally.check(len(operators) >= 2, "%s depends on %s" % (name, operators))


def unreadable_files_are_skipped(b, tally):
    trees = [b.tree("llhttp", where) for where in ("link", "directory", "good")]
    for tree in trees[:2]:
        (tree / "src/api.c").unlink()
    (trees[0] / "src/api.c").symlink_to("missing")
    (trees[1] / "src/api.c").mkdir()
    code, text = b.fetch("llhttp", URL=" ".join(map(b.pack, trees)))
    tally.check(code == 0 and b.is_genuine("llhttp"), "the last location is not used: " + text)


def only_the_vendored_tree_is_extracted(b, tally):
    b.tree("llhttp", "node/deps/llhttp")
    for name in ("README.md", "test-\u65b0.js"):
        (b.work / "node" / name).touch()
    code, text = b.script("source_fetch(llhttp %s/out tree files)" % b.work, RQ_LLHTTP_URL=b.pack(b.work / "node"), LC_ALL="C")
    tally.check(code == 0 and os.listdir(b.work / "out/unpacked/node") == ["deps"], "llhttp in Node.js: " + text)


def ubuntu_skips_debian(b, tally):
    pin = "set(llhttp_locations debian:any %s)\n" % b.pack(b.tree("llhttp", "good"))
    code, text = b.script(b.system("ubuntu", "none") + pin + "source_prepare(llhttp directory)", RQ_LLHTTP_URL="")
    tally.check(code == 0 and b.is_genuine("llhttp") and "debian:" not in text, "on Ubuntu: " + text)


def debian_is_verified_too(b, tally):
    for modified in (True, False):
        system = b.system("debian", b.deb("deb-%s" % modified, modified))
        code, text = b.script(system + "set(llhttp_locations debian:any)\nsource_prepare(llhttp directory)", RQ_LLHTTP_URL="")
        tally.check((code != 0 and "wrong hash" in text) if modified else (code == 0 and b.is_genuine("llhttp")), "modified: %s: %s" % (modified, text))


def an_unverified_cache_is_replaced(b, tally):
    b.tree("llhttp", "cache/rq/llhttp-9.4.3", modified=True)
    tally.check(b.fetch("llhttp")[0] != 0, "a modified cache is used")
    code, text = b.fetch("llhttp", URL=b.pack(b.tree("llhttp", "good")))
    tally.check(code == 0 and b.is_genuine("llhttp"), "it is not replaced: " + text)


def local_trees_are_verified(b, tally):
    bundled = b.tree("llhttp", "third_party/llhttp")
    code, text = b.fetch("llhttp")
    tally.check(code == 0 and b.is_genuine("llhttp") and "downloading" not in text, "the bundled tree is not used: " + text)
    code, text = b.fetch("llhttp", SOURCE=b.tree("llhttp", "own", modified=True))
    tally.check(code != 0 and "own is not the unmodified source" in text, "a modified tree is ignored when the cache is filled: " + text)
    (bundled / "src/api.c").unlink()
    code, text = b.fetch("llhttp")
    tally.check(code != 0 and "third_party/llhttp is not the unmodified source" in text, "an incomplete bundled tree is accepted: " + text)


def sqlite_is_verified_by_its_manifest(b, tally):
    tree, pinned = b.sqlite("third_party/sqlite")
    export = "source_export(sqlite %s/out)" % b.work
    tally.check("belongs to another release" in b.script(export)[1], "another manifest is accepted")
    code, text = b.script(pinned + export)
    tally.check(code == 0, "the export: " + text)
    (tree / "src/where.c").write_text("int b;")
    tally.check("where.c has the wrong hash" in b.script(pinned + export)[1], "a modified file is accepted")
    (tree / "src/where.c").unlink()
    tally.check("where.c is missing" in b.script(pinned + export)[1], "an incomplete tree is accepted")


def every_location_yields_the_same_sqlite(b, tally):
    def export(*locations):
        code, text = b.script(pinned + "source_export(sqlite %s/out)" % b.work, RQ_SQLITE_URL=" ".join(locations))
        tally.check(code == 0, "the export: " + text)
        return {file.name: (file.stat().st_mode & 0o777, file.read_text()) for file in b.work.glob("out/**/*") if file.is_file()}
    tree, pinned = b.sqlite("sqlite")
    complete = b.pack(tree)
    expected = export(complete)
    tally.check(expected["configure"] == (0o755, "configure") and expected["where.c"] == (0o644, "src/where.c"), "the tree: %s" % expected)

    truncated = shutil.copy(b.work / "sqlite.tar", b.work / "truncated.tar")
    with tarfile.open(truncated) as archive:
        os.truncate(truncated, archive.getmember("sqlite/src/where.c").offset)
    tally.check(export(truncated.as_uri(), complete) == expected, "a truncated archive is used")

    (tree / "configure").chmod(0o644)
    (tree / "src/where.c").chmod(0o775)
    for name in ("manifest", "manifest.uuid", "manifest.tags", "added.h"):
        with open(tree / name, "a") as f:
            f.write("# Remove this line, which no hash covers.\n")
    repacked = pathlib.Path(shutil.make_archive(str(tree), "zip", b.work, tree.name))
    tally.check(export(repacked.as_uri()) == expected, "modes or unverified content of the archive are exported")


def configuring_stops_without_any_source(b, tally):
    """The system has SQLite and a math library. Earlier versions used them instead."""
    shutil.copy(ROOT / "CMakeLists.txt", b.work)
    (b.work / "common").symlink_to(ROOT / "common")
    for name in ("sqlite", "musl", "llhttp", "pcre2"):
        code, text = b.cmake("-G", "Ninja", "-S", ".", "-B", "build")
        tally.check(code != 0 and "Cannot get the source of " + name in text, "without %s: %s" % (name, text[-600:]))
        (b.cache / TREES[name][0]).symlink_to(CACHE / TREES[name][0])


def the_patch_set_follows_the_patches(b, tally):
    def digest():
        code, text = b.script("include(packaging/SqlitePatches.cmake)\nsqlite_patch_set(digest)\nmessage(${digest})")
        tally.check(code == 0 and len(text) == 16, "the digest: " + text)
        return text
    original, patch = digest(), next(b.work.glob("packaging/sqlite/*-rowids.patch"))
    patch.write_text("Another description.\n" + patch.read_text())
    tally.check(digest() == original, "a description changes the digest")
    patch.write_text(patch.read_text().replace("\n+ ", "\n+;", 1))
    modified = digest()
    patch.unlink()
    tally.check(len({original, modified, digest()}) == 3, "a modified or missing patch leaves the digest unchanged")


def main():
    tally = Tally()
    for test in (any_location_may_fail, every_pin_has_two_operators, unreadable_files_are_skipped, only_the_vendored_tree_is_extracted,
                 ubuntu_skips_debian, debian_is_verified_too, an_unverified_cache_is_replaced, local_trees_are_verified,
                 sqlite_is_verified_by_its_manifest, every_location_yields_the_same_sqlite, configuring_stops_without_any_source,
                 the_patch_set_follows_the_patches):
        print(test.__name__, flush=True)
        with tempfile.TemporaryDirectory(prefix="rq-sources-") as work:
            test(Bench(pathlib.Path(work)), tally)
    return tally.finish()


if __name__ == "__main__":
    sys.exit(main())
