#!/usr/bin/env python3
"""Reports the line and branch coverage of each service, from what the programs of build-coverage have counted.

./check --coverage resets the counters, runs suites, and then runs this.
"""

import argparse
import collections
import json
import os
import pathlib
import subprocess
import sys

ROOT = pathlib.Path(__file__).resolve().parents[2]
BUILD = ROOT / "build-coverage"
SUMMARY = BUILD / "coverage.json"
PAGES = BUILD / "html" / "index.html"
COUNTS = ("line_covered", "line_total", "branch_covered", "branch_total")


def convert_counters() -> None:
    """Each program that has run adds its totals to the .gcda files: see counters.c."""
    for old in BUILD.rglob("*.gcda"):
        old.unlink()
    for program in [*BUILD.glob("bin/*"), *BUILD.glob("tests/*")]:
        if program.is_file() and (BUILD / "counters" / program.name).exists():
            subprocess.run([program], env={"RQ_COVERAGE_DUMP": "1"}, check=True)


def run_gcovr(with_pages: bool) -> None:
    """An assertion's failing branch is never taken, so it is not counted."""
    PAGES.parent.mkdir(exist_ok=True)
    subprocess.run([BUILD / "venv/bin/gcovr", "--root", ROOT, "--object-directory", BUILD, "--filter", "(common|proto|services)/",
                    "--exclude-branches-by-pattern", r".*\brq_assert\(", "-j", str(len(os.sched_getaffinity(0))),
                    "--json-summary", SUMMARY, *(["--html-details", str(PAGES)] if with_pages else []),
                    BUILD / "common", BUILD / "proto", BUILD / "services"], cwd=ROOT, check=True)


def totals_by_directory() -> dict[str, collections.Counter[str]]:
    totals: dict[str, collections.Counter[str]] = collections.defaultdict(collections.Counter)
    for source in json.loads(SUMMARY.read_text(encoding="utf-8"))["files"]:
        parts = source["filename"].split("/")
        totals["/".join(parts[:2 if parts[0] == "services" else 1])].update({key: source[key] for key in COUNTS})
    return dict(sorted(totals.items())) | {"all": sum(totals.values(), collections.Counter())}


def main() -> int:
    parser = argparse.ArgumentParser(description=__doc__)
    parser.add_argument("--html", action="store_true", help="also write each source with its counts, to %s" % PAGES.relative_to(ROOT))
    args = parser.parse_args()
    if not any(BUILD.glob("counters/*")):
        sys.exit("No program of build-coverage has run. Use ./check --coverage.")
    convert_counters()
    run_gcovr(args.html)
    print("| directory | lines | covered | branches | covered |\n|---|--:|--:|--:|--:|")
    for name, counts in totals_by_directory().items():
        cells = [f"{counts[kind + '_total']:,} | {100 * counts[kind + '_covered'] / max(counts[kind + '_total'], 1):.1f} %" for kind in ("line", "branch")]
        print("| %s | %s |" % (name, " | ".join(cells)))
    print("Each source: %s" % (PAGES if args.html else SUMMARY).relative_to(ROOT))
    return 0


if __name__ == "__main__":
    sys.exit(main())
