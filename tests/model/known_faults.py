#!/usr/bin/env python3
"""Tests the oracle: it must reject each script in faults/ on version 0.5, and accept it on the current build.

The first line of a script names the kind of failure that 0.5 must have, or "no fault" for a correct outcome.
"""

import argparse
import contextlib
import os
import pathlib
import sys

HERE = pathlib.Path(__file__).resolve().parent
sys.path.insert(1, str(HERE.parent / "system"))
from like_sqlite import plain_library

plain_library.use_for_sqlite3()
import script
from deployment import Pool
from replication.upgrade import RELEASED, build_released
from rqnode import exit_on_sigterm


def check(version, rqd, directory, is_faulty):
    """Yields whether each script has the expected result."""
    with contextlib.closing(Pool(rqd, directory)) as pool:
        for path in sorted((HERE / "faults").glob("*.jsonl")):
            text = path.read_text(encoding="utf-8")
            expected = text.splitlines()[0].removeprefix("# ") if is_faulty else "no fault"
            setup, steps = script.parse(text)
            fault = script.replay(pool, setup | {"previews": not is_faulty}, steps).fault     # 0.5 has no preview of the plan
            passed = (fault.kind if fault else "no fault") == expected
            if not passed:
                print("FAIL %s on %s: expected %s, got %s" % (path.name, version, expected, fault))
            yield passed


def main():
    parser = argparse.ArgumentParser(description=__doc__.splitlines()[0])
    parser.add_argument("--rqd", type=os.path.abspath, default=str(HERE / "../../build-package/bin/rqd"))
    parser.add_argument("--dir", help="parent of the data directories (default: temporary)")
    args = parser.parse_args()
    exit_on_sigterm()
    results = list(check("the current build", args.rqd, args.dir, False))
    released = build_released(RELEASED["0.5"])
    if released:
        results += check("0.5", os.path.join(released, "rqd"), args.dir, True)
    else:
        print("SKIP version 0.5: this clone lacks the released commit")
    print("%d passed, %d failed%s" % (results.count(True), results.count(False), "" if released else ", 1 skipped"))
    return 0 if all(results) else 1


if __name__ == "__main__":
    sys.exit(main())
