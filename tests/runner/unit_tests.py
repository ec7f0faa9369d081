#!/usr/bin/env python3
"""Runs the unit tests of a build with ctest, and names the cases that skipped themselves, which ctest would count as passed."""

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

TIMEOUT_S = {"short": 900, "usual": 900, "long": 3600}    # of one test program


def main() -> int:
    parser = argparse.ArgumentParser(description=__doc__)
    parser.add_argument("--seed", type=int, default=1)
    parser.add_argument("--length", choices=TIMEOUT_S, default="usual", help="how many random cases to try")
    parser.add_argument("--build", type=pathlib.Path, default=ROOT / "build-check", help="a finished build (default: build-check)")
    parser.add_argument("--only", default=".", metavar="REGEX", help="the tests whose names match, such as ^store/")
    args = parser.parse_args()
    os.environ["RQ_TEST_SEED"] = str(args.seed)
    if args.length != "usual":
        os.environ["RQ_TEST_" + args.length.upper()] = "1"
    (args.build / "Testing/Temporary/CTestCostData.txt").unlink(missing_ok=True)    # the previous run would decide the order
    with tempfile.TemporaryDirectory() as directory:
        # Two tests per core, because many of them wait for timers or the disk.
        code = subprocess.run(["ctest", "--test-dir", args.build, "-L", "^unit$", "-R", args.only, "--output-on-failure", "-j", str(2 * machine.cores()),
                               "--timeout", str(TIMEOUT_S[args.length]), "--test-output-size-passed", "4096", "--test-output-truncation", "head", "--output-junit", directory + "/results"], check=False).returncode
        programs = ElementTree.parse(directory + "/results").findall("testcase")
    skipped = sorted({(program.get("name"), case) for program in programs
                      for case in re.findall(r"^\[  SKIPPED \] (\w+)$", program.findtext("system-out", ""), re.M)})
    for pair in skipped:
        print("SKIP %s: %s" % pair)
    passed = sum(program.get("status") == "run" for program in programs)
    print("%d passed, %d failed, %d skipped" % (passed, len(programs) - passed, len(skipped)))
    return code


if __name__ == "__main__":
    sys.exit(main())
