#!/usr/bin/env python3
"""Checks that packaging/reference/generate detects stale pages. Each case edits one file in a copy of the tree."""

import argparse
import contextlib
import shutil
import subprocess
import sys
import tempfile
from collections.abc import Iterator
from pathlib import Path

ROOT = Path(__file__).resolve().parents[2]
COPIED = ("common", "proto", "services", "systemd", "docs", "packaging/man", "packaging/reference")
TABLES = "build/reference/rq-tables"
PAGE = "docs/reference/settings.md"
STALE = "is stale. Run: packaging/reference/generate --build build"

# The page, the file, its old and new text, and what the report must contain.
CASES = [
    ("settings", PAGE, "Default: ", "Initially: ", [STALE]),
    ("settings", TABLES, "localhost:4001", "localhost:4999", [STALE, "localhost:4999"]),
    ("metrics", TABLES, "rq_raft_term", "rq_new_metric", [STALE, "rq_new_metric"]),
    ("errors", TABLES, "NO_LEADER", "NEW_CODE", ["differ in NEW_CODE, NO_LEADER"]),
    ("limits", "proto/catalog.h", "= 63", "= 70 + 7", [STALE, "77 characters"]),
    ("limits", "common/base/sql_value.h", "ELEMENTS_MAX", "RENAMED", ["cannot be generated", "ELEMENTS_MAX"]),
    ("http-api", "docs/openapi.yaml", "summary: Run writes", "summary: A new summary", [STALE, "A new summary"]),
    ("commands", "packaging/man/rqctl.1.in", ".It Cm whoami\n", "", ["differ in whoami"]),
    ("log-events", "systemd/rq.catalog", "smartctl", "another tool", [STALE, "another tool"]),
]


def copy_tree(tree: Path, build: Path) -> None:
    """In the copy, rq-tables is a script with the real program's output, so that a case can edit a table without a build."""
    for directory in COPIED:
        shutil.copytree(ROOT / directory, tree / directory)
    (tree / TABLES).parent.mkdir(parents=True)
    (tree / "build/bin").symlink_to(build / "bin")
    (tree / TABLES).write_bytes(b"#!/bin/sh\ncat <<'END'\n" + subprocess.check_output(build / "reference/rq-tables") + b"END\n")
    (tree / TABLES).chmod(0o755)
    commands = (build / "compile_commands.json").read_text(encoding="utf-8")
    for directory in COPIED:
        commands = commands.replace(str(ROOT / directory), str(tree / directory))
    (tree / "build/compile_commands.json").write_text(commands, encoding="utf-8")


@contextlib.contextmanager
def edited(path: Path, old: str, new: str) -> Iterator[None]:
    original = path.read_text(encoding="utf-8")
    path.write_text(original.replace(old, new), encoding="utf-8")
    yield
    path.write_text(original, encoding="utf-8")


def expect(tree: Path, what: str, arguments: list[str], status: int, texts: list[str]) -> bool:
    done = subprocess.run([sys.executable, "packaging/reference/main.py", "--build", "build", *arguments], cwd=tree, capture_output=True, text=True, check=False)
    passed = done.returncode == status and all(text in done.stdout for text in texts)
    if not passed:
        print(f"FAIL {what}: expected status {status} and {texts}, but got status {done.returncode}:\n{done.stdout}{done.stderr}")
    return passed


def outcomes(tree: Path) -> Iterator[bool]:
    shutil.rmtree(tree / "docs/reference")
    for what in ("a missing page", "a check writes nothing"):
        yield expect(tree, what, ["--check", "--only", "errors"], 1, [STALE])
    yield expect(tree, "generating the pages", [], 0, [" 0 failed"])
    yield expect(tree, "current pages", ["--check"], 0, [" 0 failed"])
    synopses = (tree / "docs/reference/commands.md").read_text(encoding="utf-8").splitlines()
    if not (is_whole := "rqctl database concurrent NAME on|off" in synopses):
        print("FAIL a synopsis with a space at the column of the help's descriptions is cut off")
    yield is_whole
    for page, file, old, new, texts in CASES:
        with edited(tree / file, old, new):
            yield expect(tree, f"an edit of {file}", ["--check", "--only", page], 1, [f"FAIL docs/reference/{page}.md", "0 passed, 1 failed", *texts])


def main() -> int:
    parser = argparse.ArgumentParser(description=__doc__)
    parser.add_argument("--build", type=Path, default=ROOT / "build")
    build = parser.parse_args().build.resolve()
    with tempfile.TemporaryDirectory() as directory:
        copy_tree(Path(directory), build)
        results = list(outcomes(Path(directory)))
    print(f"{results.count(True)} passed, {results.count(False)} failed")
    return int(not all(results))


if __name__ == "__main__":
    sys.exit(main())
