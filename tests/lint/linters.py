#!/usr/bin/env python3
"""ruff (ruff.toml) reads all Python here, and shellcheck (.shellcheckrc) all shell scripts. `.venv` has ruff: ./check linters."""

import pathlib
import re
import shutil
import subprocess
import sys

import project_files

ROOT = pathlib.Path(__file__).resolve().parents[2]


def shell_scripts(names):
    for name in names:
        path = ROOT / name
        if not path.is_symlink():
            with open(path, "rb") as f:
                if re.match(rb"#!.*\b(ba)?sh\b", f.readline()):
                    yield name


def main():
    ruff = shutil.which("ruff", path=ROOT / ".venv/bin") or shutil.which("ruff")
    names = project_files.names(ROOT)
    scripts, python = list(shell_scripts(names)), [name for name in names if name.endswith(".py")]
    failed = 0
    for command in ([ruff, "check", "--no-cache", "--output-format", "concise", *python], ["shellcheck", "--format", "gcc", *scripts]):
        if command[0] is None or not shutil.which(command[0]):
            print("%s isn't here: ./check linters installs it" % (command[0] or "ruff"))
            failed += 1
            continue
        failed += subprocess.run(command, cwd=ROOT, check=False).returncode != 0
    print("%d passed, %d failed" % (2 - failed, failed))
    return 1 if failed else 0


if __name__ == "__main__":
    sys.exit(main())
