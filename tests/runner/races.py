#!/usr/bin/env python3
"""Runs a command whose programs were built with ThreadSanitizer, and fails if any of them reports a race.

usage: races.py COMMAND...

The reports go to files, because the tests kill their services and so never see an exit code. Bounds on
elapsed time are turned off, because these programs are many times slower.
"""

import os
import pathlib
import subprocess
import sys
import tempfile


def main() -> int:
    with tempfile.TemporaryDirectory() as directory:
        options = "log_path=%s/race %s" % (directory, os.environ.get("TSAN_OPTIONS", ""))
        env = {name: value for name, value in os.environ.items() if name != "RQ_TEST_TIMED"} | {"TSAN_OPTIONS": options}
        code = subprocess.run(sys.argv[1:], env=env, check=False).returncode
        reports = [path.read_text(encoding="utf-8", errors="replace") for path in pathlib.Path(directory).iterdir()]
    for report in reports:
        summaries = [line for line in report.splitlines() if line.startswith("SUMMARY: ")]
        print("FAIL %s\n%s" % (summaries[0] if summaries else "ThreadSanitizer reports:", report))
    return code or int(bool(reports))


if __name__ == "__main__":
    sys.exit(main())
