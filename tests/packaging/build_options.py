#!/usr/bin/env python3
"""The build honors CFLAGS and RQ_WERROR, and ./quickstart's steps install or list what is missing. Configures, but compiles nothing."""

import json
import os
import pathlib
import re
import shutil
import subprocess
import sys
import tempfile

ROOT = pathlib.Path(__file__).resolve().parents[2]
sys.path.insert(0, str(ROOT / "tests/system"))
from rqnode import Tally

BASH = shutil.which("bash")


def shell(script, cwd, **settings):
    env = {name: value for name, value in os.environ.items() if name not in ("CC", "CFLAGS")} | settings
    done = subprocess.run([BASH, "-c", "set -euo pipefail; . %s/packaging/build-deps.sh; %s" % (ROOT, script)], cwd=cwd, env=env, capture_output=True, text=True, check=False)
    return done.returncode, done.stdout + done.stderr


def flags(build):
    """Those of a source of ours, and those of SQLite."""
    ours = next(c for c in json.loads((build / "compile_commands.json").read_text()) if c["file"].endswith("store/main.c"))
    return ours["command"].split(), re.search(r'-DCOMPILE=([^" ]+)', (build / "build.ninja").read_text())[1].split(";")


def last(words, prefix):
    return [word for word in words if word.startswith(prefix)][-1]


def compiler_flags(work, tally):
    for entry in ROOT.iterdir():
        if not entry.name.startswith((".", "build")):
            (work / entry.name).symlink_to(entry)
    build = work / "build"
    # Instead of compiling, keep the commands that ./quickstart would run: at first, and after ./check has made an optimized build.
    for step, level in (("build_quickly", "-Og"), ("build_release", "-O2"), ("build_quickly", "-O2")):
        code, text = shell('cmake() { if [ "$1" = --build ]; then mkdir -p quick; cp build/{build.ninja,compile_commands.json} quick; else command cmake "$@"; fi; }; ' + step, work)
        if not tally.check(code == 0, "%s: %s" % (step, text)):
            return
        ours, sqlite = flags(work / "quick")
        tally.check("-Werror" not in ours and last(sqlite, "-O") == "-O1", "./quickstart: %s %s" % (ours, sqlite[:4]))
        tally.check(last(ours, "-O") == level and "-D_FORTIFY_SOURCE=2" in ours and ("lightly optimized" in text) == (level == "-Og"), "%s: %s %s" % (step, ours, text))
        tally.check(last(flags(build)[1], "-O") == "-O2", "a build by hand inherits -O1")

    code, text = shell("build_preset default -DRQ_WERROR=ON -- help", work, CFLAGS="-Os -DUSERS_OWN -Wp,-D_FORTIFY_SOURCE=3")
    tally.check(code == 0 and "-Werror" in flags(build)[0], "RQ_WERROR: " + text[-500:])
    for words in flags(build):
        tally.check(last(words, "-O") == "-Os" and "-DUSERS_OWN" in words and [w for w in words if "FORTIFY" in w] == ["-Wp,-D_FORTIFY_SOURCE=3"], "CFLAGS: %s" % words)

    code, text = shell("build_preset default -- help", work, CFLAGS="-O2 -ffast-math")
    tally.check(code != 0 and "-ffast-math changes floating-point results" in text, "-ffast-math is accepted: " + text[-500:])


def systems_without_apt(work, tally):
    """PATH holds only stand-ins. Everything is installed except ninja and libzmq."""
    def program(name, script=""):
        (work / name).write_text("#!/bin/sh\n" + script + "\n")
        (work / name).chmod(0o755)

    (work / "dirname").symlink_to(shutil.which("dirname"))
    for name in ("cmake", "cc", "make", "patch", "gzip", "protoc-c"):
        program(name)
    program("pkg-config", '[ "$2" != libzmq ]')
    program("id", "echo 1000")

    code, text = shell("install_build_packages", work, PATH=str(work))
    tally.check(code != 0 and text.splitlines()[1:] == ["  program ninja (Debian: ninja-build, Fedora: ninja-build)",
                                                        "  pkg-config module libzmq (Debian: libzmq3-dev, Fedora: zeromq-devel)"], "the list: " + text)
    program("dnf", 'echo "dnf $*"')
    code, text = shell("install_build_packages", work, PATH=str(work))
    tally.check(code != 0 and "root or sudo: ninja-build zeromq-devel\n" in text, "dnf without root: " + text)
    program("id", "echo 0")
    code, text = shell("install_build_packages", work, PATH=str(work))
    tally.check(code == 0 and "dnf install -y -q ninja-build zeromq-devel\n" in text, "dnf: " + text)
    tally.check(shell("missing_build_needs", work) == (0, ""), "this machine builds rq, but something counts as missing")


def main():
    tally = Tally()
    for test in (compiler_flags, systems_without_apt):
        print(test.__name__, flush=True)
        with tempfile.TemporaryDirectory(prefix="rq-options-") as work:
            test(pathlib.Path(work), tally)
    return tally.finish()


if __name__ == "__main__":
    sys.exit(main())
