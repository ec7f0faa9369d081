#!/usr/bin/env python3
"""Runs the unit tests of build-check with ctest, and names the cases that skipped themselves, which ctest would count as passed."""

import argparse
import os
import pathlib
import re
import subprocess
import sys
import tempfile
from xml.etree import ElementTree

import machine
from job import ROOT


def main() -> int:
    parser = argparse.ArgumentParser(description=__doc__)
    parser.add_argument("--seed", type=int, default=1)
    parser.add_argument("--length", choices=("short", "usual", "long"), default="usual", help="how many random cases to try")
    parser.add_argument("--threads", action="store_true", help="the store's tests in build-threads, under ThreadSanitizer")
    args = parser.parse_args()
    build, selection = (ROOT / "build-threads", ["-R", "^store/"]) if args.threads else (ROOT / "build-check", [])
    os.environ["RQ_TEST_SEED"] = str(args.seed)
    if args.length != "usual":
        os.environ["RQ_TEST_" + args.length.upper()] = "1"
    (build / "Testing/Temporary/CTestCostData.txt").unlink(missing_ok=True)    # the previous run would decide the order
    with tempfile.TemporaryDirectory() as directory:
        # Reports go to files, because the tests kill their rq-store and so never see its exit code.
        os.environ["TSAN_OPTIONS"] = "log_path=%s/race %s" % (directory, os.environ.get("TSAN_OPTIONS", ""))
        # Two tests per core, because many of them wait for timers or the disk.
        code = subprocess.run(["ctest", "--test-dir", build, *selection, "--output-on-failure", "-j", str(2 * machine.cores()),
                               "--test-output-size-passed", "4096", "--test-output-truncation", "head", "--output-junit", directory + "/results"], check=False).returncode
        programs = ElementTree.parse(directory + "/results").findall("testcase")
        races = [path.read_text(encoding="utf-8", errors="replace") for path in pathlib.Path(directory).glob("race.*")]
    for report in races:
        print("FAIL ThreadSanitizer reports:\n" + report)
    skipped = sorted({(program.get("name"), case) for program in programs
                      for case in re.findall(r"^\[  SKIPPED \] (\w+)$", program.findtext("system-out", ""), re.M)})
    for pair in skipped:
        print("SKIP %s: %s" % pair)
    passed = sum(program.get("status") == "run" for program in programs)
    print("%d passed, %d failed, %d skipped" % (passed, len(programs) - passed + len(races), len(skipped)))
    return code or int(bool(races))


if __name__ == "__main__":
    sys.exit(main())
