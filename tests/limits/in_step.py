#!/usr/bin/env python3
"""Checks that each row of packaging/reference/limits.toml names existing tests, or says why it has none.

Each row must also say how databases share that limit, and each resource of the resource table must have a row.
"""

import pathlib
import re
import sys
import tomllib

sys.path.insert(0, str(pathlib.Path(__file__).resolve().parent.parent / "system"))
from tenants.exhausters import table

HERE = pathlib.Path(__file__).resolve().parent
TESTS = HERE.parent
LIMITS = "packaging/reference/limits.toml"
KEYS = {"item", "limit", "exceeded", "fix", "tests", "untested", "shared", "not_shared"}
UNTESTED = {"time", "disk", "memory", "large"}
NOT_SHARED = {"single", "by_address", "operator", "speed", "disk", "log", "repeated"}


def exists(test):
    """A name in tests/limits, or PATH:FUNCTION with a path below tests/."""
    path, _, function = test.rpartition(":")
    files = [TESTS / path] if path else HERE.glob("of_*.py")
    return any(f.is_file() and re.search(r"\b(?:def|void) %s\(" % function, f.read_text(encoding="utf-8")) for f in files)


def problems_of(row):
    yield from ("unknown key %r" % key for key in sorted(row.keys() - KEYS))
    yield from ("there is no test %r" % test for test in row.get("tests", []) if not exists(test))
    for names, reason, reasons in (("tests", "untested", UNTESTED), ("shared", "not_shared", NOT_SHARED)):
        if (reason in row) if row.get(names) else (row.get(reason) not in reasons):
            yield "needs either %s, or %s with one of %s" % (names, reason, sorted(reasons))


def main():
    rows = [row for rows in tomllib.loads((TESTS.parent / LIMITS).read_text(encoding="utf-8")).values() for row in rows]
    problems = ["%s: %s" % (row["item"], problem) for row in rows for problem in problems_of(row)]
    problems += ["the shared rows and the resource table differ in %r" % name
                 for name in sorted(table().keys() ^ {name for row in rows for name in row.get("shared", [])})]
    for problem in problems:
        print("FAIL %s: %s" % (LIMITS, problem))
    print("%d passed, %d failed" % (len(rows) - len(problems), len(problems)))
    return int(bool(problems))


if __name__ == "__main__":
    sys.exit(main())
