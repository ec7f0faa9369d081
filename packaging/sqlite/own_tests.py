#!/usr/bin/env python3
"""Runs SQLite's own tests with the patches beside this file: all but those of faults, crashes, fuzzing and damaged files.

    packaging/sqlite/own_tests.py [--build DIR] [--work DIR] [NAME ...]     NAME: only files whose names contain it

Needs Tcl (tcl-dev) and a build of rq, whose SQLite is tried. What fails is run again with the unchanged release: only a
difference counts. All of it takes an hour of one core."""

import argparse
import concurrent.futures
import os
import pathlib
import re
import shutil
import subprocess
import sys
import tempfile

HERE = pathlib.Path(__file__).resolve().parent
LEFT_OUT = re.compile(r"malloc|ioerr|fault|crash|fuzz|corrupt|_err|memleak|soak")
SETS = {"all", "quick", "veryquick", "extraquick", "full", "permutations", "mallocAll", "fts3", "rtree", "session", "rbu"} # they run other files
FOLDERS = ("test", "ext/rtree", "ext/fts5/test", "ext/expert", "ext/session")
SECONDS = 900


def run(command: list[str], where: pathlib.Path) -> None:
    log = where / "build.log"
    environment = {name: value for name, value in os.environ.items() if name not in ("CFLAGS", "MAKEFLAGS")}
    with open(log, "a", encoding="utf-8") as f:
        if subprocess.run(command, cwd=where, stdout=f, stderr=f, env=environment, check=False).returncode != 0:
            sys.exit("%s failed: %s" % (command[0], log))


def fixture(work: pathlib.Path, build: pathlib.Path | None) -> pathlib.Path:
    """SQLite's test program: with the SQLite of a build of rq, or as it is released."""
    where = work / ("patched" if build else "released")
    program = where / "testfixture"
    if build and program.exists() and (where / "sqlite3.c").read_bytes() != (build / "sqlite/sqlite3.c").read_bytes():
        shutil.rmtree(where)  # built with other patches
    if not program.exists():
        where.mkdir(exist_ok=True)
        run([str(work / "tree/configure"), "--enable-update-limit", "--all"], where)
        run(["make", "sqlite3.c"], where)
        more = []
        if build:
            shutil.copy(build / "sqlite/sqlite3.c", where / "sqlite3.c")
            shutil.copytree(build / "sqlite/math", where / "math")
            more = ["LDFLAGS.libsqlite3=%s -lz -lm -ldl -lpthread" % (build / "librq_math.a")]
        run(["make", "testfixture", *more], where)
    return program


def outcome(program: pathlib.Path, file: pathlib.Path) -> tuple[int, str]:
    """(tests, what failed)"""
    with tempfile.TemporaryDirectory(prefix="rqsqlite-") as folder:
        try:
            done = subprocess.run([program, file], cwd=folder, capture_output=True, text=True, errors="replace", stdin=subprocess.DEVNULL, timeout=SECONDS, check=False)
        except subprocess.TimeoutExpired:
            return 0, "takes longer than %d s" % SECONDS
    sums = re.findall(r"^(\d+) errors out of (\d+) tests", done.stdout, re.M)
    if not sums:
        return 0, "ended with %d: %s" % (done.returncode, (done.stdout + done.stderr)[-200:].strip())
    return int(sums[-1][1]), " ".join(re.findall(r"^!Failures on these tests: (.*)$", done.stdout, re.M) if int(sums[-1][0]) else [])


def main() -> int:
    parser = argparse.ArgumentParser(description=__doc__, formatter_class=argparse.RawDescriptionHelpFormatter)
    parser.add_argument("names", metavar="NAME", nargs="*")
    parser.add_argument("--build", type=pathlib.Path, default=HERE.parents[1] / "build-package")
    parser.add_argument("--work", type=pathlib.Path, default=HERE.parents[1] / "build/sqlite-tests")
    args = parser.parse_args()
    work = args.work.resolve()
    work.mkdir(parents=True, exist_ok=True)
    if not (work / "tree").exists():
        run(["cmake", "-DWHAT=sqlite", "-DINTO=%s" % (work / "tree"), "-P", str(HERE.parent / "FetchSources.cmake")], work)
    patched = fixture(work, args.build.resolve())
    files = [f for folder in FOLDERS for f in sorted((work / "tree" / folder).glob("*.test"))
             if f.stem not in SETS and not LEFT_OUT.search(f.stem) and (not args.names or any(n in f.stem for n in args.names))]
    tests = different = 0
    with concurrent.futures.ThreadPoolExecutor(os.cpu_count()) as pool:
        for file, (count, failure) in zip(files, pool.map(lambda f: outcome(patched, f), files), strict=True):
            tests += count
            if failure:
                released = outcome(fixture(work, None), file)
                different += released != (count, failure)
                print("%s: %s%s" % (file.stem, failure, "" if released == (count, failure) else "; the release: %s" % (released[1] or "all pass")), flush=True)
    print("%d files, %d tests" % (len(files), tests))
    print("%d passed, %d failed" % (len(files) - different, different))
    return 1 if different or not tests else 0


if __name__ == "__main__":
    sys.exit(main())
