#!/usr/bin/env python3
"""The build honors CFLAGS and RQ_WERROR, and ./quickstart's steps reject an old toolchain and install or list what is missing.

Configures, but compiles nothing.
"""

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
    env = {name: value for name, value in os.environ.items() if name not in ("CFLAGS", "JAVA_HOME")} | settings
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


class StandIns:
    """A system whose PATH has only stand-ins, at first for a suitable toolchain."""

    def __init__(self, work):
        self.work = work
        for name in ("dirname", "grep", "sed", "sort"):
            (work / name).symlink_to(shutil.which(name))
        self.program("cc", "echo __clang_major__ 16")
        self.program("cmake", '[ "$1" != --version ] || echo cmake version 4.4.0')
        self.program("javac", "echo javac 25")
        self.program("mvn", "echo 'Apache Maven 3.10.0 (4234abdc)'")

    def program(self, name, script=""):
        (self.work / name).parent.mkdir(parents=True, exist_ok=True)
        (self.work / name).write_text("#!/bin/sh\n" + script + "\n")
        (self.work / name).chmod(0o755)

    def shell(self, script, **settings):
        return shell(script, self.work, **{"PATH": str(self.work), "CC": ""} | settings)


def toolchain(work, tally):
    """On a Debian without any package. Each case replaces one program, or removes it."""
    cases = (
        ("cc", "echo __clang_major__ 12", "rq needs GCC 16 or later, but cc is version 12."),
        ("cc", "echo; echo 21 4", "rq needs Clang 22 or later, but cc is version 21."),
        ("cc", None, "rq needs GCC 16 or later, but cc was not found"),
        ("cc", "echo 22 4", None),
        ("cmake", "echo cmake version 3.25.1", "rq needs CMake 4.4 or later, but cmake is version 3.25.1."),
        ("cmake", None, "rq needs CMake 4.4 or later, but cmake was not found"),
        ("cmake", "echo cmake version 4.10.0", None),
        ("javac", "echo javac 17.0.15", "rq needs JDK 25 or later, but javac is version 17.0.15."),
        ("javac", None, "rq needs JDK 25 or later, but javac was not found"),
        ("mvn", r"printf '\033[1mApache Maven 3.8.7\033[m\n'", "rq needs Maven 3.10 or later, but mvn is version 3.8.7."),
        ("mvn", None, "rq needs Maven 3.10 or later, but mvn was not found"),
    )
    install = 'install_packages() { echo "apt-get install $*"; }; require_java; install_build_packages'
    system = StandIns(work)
    system.program("apt-get")
    system.program("dpkg-query")
    for name, script, message in cases:
        (work / name).rename(work / "kept")
        if script:
            system.program(name, script)
        code, text = system.shell(install)
        if message:
            tally.check(code != 0 and message in text and "docs/internals/building.md#toolchain" in text and "apt-get" not in text, f"{name}, {script}: {text}")
        else:
            tally.check(code == 0 and "libzmq3-dev" in text and not re.search("cmake|jdk|maven", text), f"{name}, {script}: {text}")
        (work / "kept").replace(work / name)

    system.program("old/bin/javac", "echo javac 17.0.15")
    code, text = system.shell(install, JAVA_HOME=str(work / "old"))
    tally.check(code != 0 and "old/bin/javac is version 17.0.15" in text, "JAVA_HOME: " + text)
    system.program("cc", "echo __clang_major__ 12")
    system.program("cmake", "echo cmake version 3.25.1")
    system.program("clang-22", "echo 22 4")
    code, text = system.shell(install)
    tally.check("needs GCC" in text and "needs CMake" in text, "both problems are reported at once: " + text)
    code, text = system.shell(install, CC="clang-22 -pipe")
    tally.check("needs GCC" not in text and "needs Clang" not in text, "CC: " + text)
    tally.check(shell("require_toolchain", work) == (0, ""), "this machine builds rq, but its toolchain is rejected")
    tally.check("\n### Toolchain\n" in (ROOT / "docs/internals/building.md").read_text(), "the messages name a section that doesn't exist")


def systems_without_apt(work, tally):
    """Everything is installed except ninja and libzmq."""
    system = StandIns(work)
    for name in ("make", "patch", "gzip", "protoc-c"):
        system.program(name)
    system.program("pkg-config", '[ "$2" != libzmq ]')
    system.program("id", "echo 1000")

    code, text = system.shell("install_build_packages")
    tally.check(code != 0 and text.splitlines()[1:] == ["  program ninja (Debian: ninja-build, Fedora: ninja-build)",
                                                        "  pkg-config module libzmq (Debian: libzmq3-dev, Fedora: zeromq-devel)"], "the list: " + text)
    system.program("dnf", 'echo "dnf $*"')
    code, text = system.shell("install_build_packages")
    tally.check(code != 0 and "root or sudo: ninja-build zeromq-devel\n" in text, "dnf without root: " + text)
    system.program("id", "echo 0")
    code, text = system.shell("install_build_packages")
    tally.check(code == 0 and "dnf install -y -q ninja-build zeromq-devel\n" in text, "dnf: " + text)
    tally.check(shell("missing_build_needs", work) == (0, ""), "this machine builds rq, but something counts as missing")


def main():
    tally = Tally()
    for test in (compiler_flags, toolchain, systems_without_apt):
        print(test.__name__, flush=True)
        with tempfile.TemporaryDirectory(prefix="rq-options-") as work:
            test(pathlib.Path(work), tally)
    return tally.finish()


if __name__ == "__main__":
    sys.exit(main())
