#!/usr/bin/env python3
"""Measures rq next to rqlite and PostgreSQL, and writes docs/performance.md, its plot and the README's table. See README.md."""

import argparse
import contextlib
import json
import os
import pathlib
import shutil
import sys
import tempfile
import time

HERE = pathlib.Path(__file__).resolve().parent
sys.path.insert(0, str(HERE.parent / "system"))
import report_pages
from postgres import programs
from report_parts import PARTS, describe_machine
from rqnode import exit_on_sigterm

ROOT = HERE.parent.parent


def save(path, results):
    """Writes one line per case, so that the file stays readable in a diff."""
    def rounded(text):
        return float("%.4g" % float(text))

    lines = ["%s: %s" % (json.dumps(case), json.dumps(value)) for case, value in json.loads(json.dumps(results), parse_float=rounded).items()]
    path.write_text("{\n%s\n}\n" % ",\n".join(lines), encoding="ascii")


def measure(args, parts):
    """Some parts replace only their own cases in the results."""
    results = json.loads(args.results.read_text(encoding="ascii")) if parts != list(PARTS) and args.results.exists() else {}
    machine = describe_machine(args)
    if results.setdefault("machine", machine)["commit"] != machine["commit"]:
        sys.exit("%s is from commit %s, and one report must not mix runs. Name another file with --results" % (args.results, results["machine"]["commit"]))
    for part in parts:
        begin = time.monotonic()
        with contextlib.ExitStack() as stack:
            folder = stack.enter_context(tempfile.TemporaryDirectory(prefix="rq-report-", dir=args.dir))
            for case, runs in PARTS[part](args, folder, stack):
                results[case] = runs
                print("%-32s %s" % (case, report_pages.summary(runs)), flush=True)
        results.setdefault("seconds", {})[part] = time.monotonic() - begin
        save(args.results, results)
        os.sync()
        print("%s took %.0f s" % (part, results["seconds"][part]), flush=True)


def main():
    exit_on_sigterm()
    parser = argparse.ArgumentParser(description=__doc__)
    parser.add_argument("--rqd", default=str(ROOT / "build-package/bin/rqd"))
    parser.add_argument("--rqlited", default="rqlited", help="default: from PATH")
    parser.add_argument("--vegeta", default="vegeta", help="default: from PATH")
    parser.add_argument("--results", type=pathlib.Path, default=HERE / "report.json", help="the raw results, saved after each part")
    mode = parser.add_mutually_exclusive_group()
    mode.add_argument("--parts", help="only measure these, and write no pages: " + ", ".join(PARTS))
    mode.add_argument("--render", action="store_true", help="measure nothing, and write the pages from the raw results")
    parser.add_argument("--rounds", type=int, default=5, help="of the noisiest cases; the others have at most 3")
    parser.add_argument("--seconds", type=int, default=3, help="of one round")
    parser.add_argument("--scale", type=int, default=10, help="of the transactions: branches, with 100,000 accounts each")
    parser.add_argument("--dir", help="parent of the data directories (default: temporary)")
    args = parser.parse_args()
    parts = args.parts.split(",") if args.parts else list(PARTS)
    if not set(parts) <= set(PARTS):
        parser.error("--parts: choose from " + ", ".join(PARTS))
    if args.render and not args.results.is_file():
        parser.error("--render: %s does not exist. Run without --render to measure" % args.results)
    if not args.render:
        missing = [name for name in (args.rqd, args.rqlited, args.vegeta, "wrk", "perf", "cc") if not shutil.which(name)] + ["PostgreSQL"] * (not programs())
        if missing:
            parser.error("not found: %s. tests/bench/README.md lists what the report needs" % ", ".join(missing))
        if os.geteuid() != 0:
            parser.error("run it as root: perf samples all cores, and the control for pauses needs real-time priority")
        args.rqlited = shutil.which(args.rqlited)
        measure(args, parts)
    if not args.parts:
        results = json.loads(args.results.read_text(encoding="ascii"))
        if unmeasured := [part for part in PARTS if part not in results["seconds"]]:
            sys.exit("%s is incomplete. Measure the rest with --parts %s" % (args.results, ",".join(unmeasured)))
        report_pages.write(ROOT, results)


if __name__ == "__main__":
    main()
