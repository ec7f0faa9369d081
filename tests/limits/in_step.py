#!/usr/bin/env python3
"""Checks that coverage.toml has one entry for each row of docs/limits.md, with the same numbers, and that its tests exist.

Each entry must also say how databases share that limit, and the page must agree with the resource table.
"""

import collections
import pathlib
import re
import sys
import tomllib

sys.path.insert(0, str(pathlib.Path(__file__).resolve().parent.parent / "system"))
from tenants.exhausters import table

HERE = pathlib.Path(__file__).resolve().parent
TESTS = HERE.parent
NUMBER = re.compile(r"\d[\d,.·⁰¹²³⁴-⁹]*(?<![,.])(?: (?:[KMG]i?B|million)\b)?")


def documented():
    """(numbers, row) for each table row, from its column "limit" or "up to"."""
    column = None
    for line in (TESTS.parent / "docs/limits.md").read_text(encoding="utf-8").splitlines():
        cells = [cell.strip() for cell in line.strip("|").split("|")]
        if not line.startswith("|"):
            column = None
        elif column is None:
            column = -1 if cells[0] == "resource" else next(i for i, name in enumerate(cells) if name.lower() in ("limit", "up to"))
        elif column >= 0 and not line.startswith("|-"):
            yield "; ".join(NUMBER.findall(re.sub(r"\]\([^)]*\)|`[^`]*`", "", cells[column]))), " | ".join(cells[:column + 1])


def exists(test):
    """A name in tests/limits, or PATH:FUNCTION with a path below tests/."""
    path, _, function = test.rpartition(":")
    files = [TESTS / path] if path else HERE.glob("of_*.py")
    return any(f.is_file() and re.search(r"\b(?:def|void) %s\(" % function, f.read_text(encoding="utf-8")) for f in files)


def sharing_problems(coverage, entries):
    page = (TESTS.parent / "docs/limits.md").read_text(encoding="utf-8")
    rows = {name: row for name, row in table().items() if not name.startswith("proxy_")}
    named = [*coverage["shared"], *(what for group in coverage["not_shared"].values() for what in group)]
    problems = ["tests/limits/coverage.toml: %r must appear once, in [shared] or [not_shared]" % what
                for what in sorted({*entries, *named}) if named.count(what) != 1 or what not in entries]
    problems += ["tests/limits/coverage.toml: [shared] and the resource table differ in %r" % name
                 for name in sorted(rows.keys() ^ {name for names in coverage["shared"].values() for name in names})]
    for row in rows.values():
        def size(n, unit=row.unit):
            return (f"{n // unit:,}" if n // unit > 9999 else str(n // unit)) + (" MiB" if unit > 1 else "")
        cells = (size(row.limit), size(row.limit * row.percent // 100)) if row.limit else (f"`{row.flag}`", f"{row.percent} %")
        line = "| %s | `%s` | %s | %s |" % (row.what, row.name, *cells)
        problems += [] if line in page else ["docs/limits.md lacks the line " + line]
    return problems


def main():
    coverage = tomllib.loads((HERE / "coverage.toml").read_text(encoding="utf-8"))
    entries = {**coverage["tested"], **coverage["other"]}
    rows = list(documented())
    in_page, in_list = collections.Counter(numbers for numbers, _ in rows), collections.Counter(entry[0] for entry in entries.values())
    problems = ["docs/limits.md has %d rows with the numbers %r: %s. tests/limits/coverage.toml has %d: %s. Update the tests and that list" % (
        in_page[numbers], numbers, [row for n, row in rows if n == numbers], in_list[numbers], [what for what, entry in entries.items() if entry[0] == numbers])
        for numbers in sorted(in_page | in_list) if in_page[numbers] != in_list[numbers]]
    for what, (_, *tests) in [*coverage["tested"].items(), *coverage["feature_pages"].items()]:
        problems += ["tests/limits/coverage.toml: %s: there is no test %r" % (what, test) for test in tests or [""] if not test or not exists(test)]
    problems += sharing_problems(coverage, entries)
    for problem in problems:
        print("FAIL " + problem)
    print("%d passed, %d failed" % (len(rows) - len(problems), len(problems)))
    return int(bool(problems))


if __name__ == "__main__":
    sys.exit(main())
