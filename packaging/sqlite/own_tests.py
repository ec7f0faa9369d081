#!/usr/bin/env python3
"""Runs SQLite's own tests with the patches beside this file: all but those of faults, crashes, fuzzing and damaged files.

    packaging/sqlite/own_tests.py [--build DIR] [--work DIR] [NAME ...]     NAME: only files whose names contain it

Needs Tcl (tcl-dev) and a build of rq, whose SQLite is tried. A file that fails is run again with the unchanged release.
If it fails there in the same way, it is reported as skipped. Root runs the tests as nobody, because they expect file
permissions to apply. All of it takes about 35 minutes of one core."""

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
NOBODY = 65534 if os.geteuid() == 0 else None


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
    """(tests, what failed). A file for another platform or build ends early, with no tests."""
    with tempfile.TemporaryDirectory(prefix="rqsqlite-") as folder:
        if NOBODY:
            os.chown(folder, NOBODY, NOBODY)
        try:
            done = subprocess.run([program, file], cwd=folder, capture_output=True, text=True, errors="replace", stdin=subprocess.DEVNULL, timeout=SECONDS,
                                  user=NOBODY, group=NOBODY, extra_groups=[] if NOBODY else None, check=False)
        except subprocess.TimeoutExpired:
            return 0, "takes longer than %d s" % SECONDS
    sums = re.findall(r"^(\d+) errors out of (\d+) tests", done.stdout, re.M)
    if sums:
        return int(sums[-1][1]), " ".join(re.findall(r"^!Failures on these tests: (.*)$", done.stdout, re.M) if int(sums[-1][0]) else [])
    if done.returncode != 0:
        return 0, "ended with %d: %r" % (done.returncode, (done.stdout + done.stderr)[-200:].strip())
    return len(re.findall(r"\.\.\. Ok$", done.stdout, re.M)), " ".join(dict.fromkeys(re.findall(r"^! (\S+)", done.stdout, re.M)))


def compare(work: pathlib.Path, build: pathlib.Path, names: list[str], stage: pathlib.Path) -> int:
    """The tests and programs are copied into `stage`, since the repository may be closed to other users."""
    stage.chmod(0o755)
    tree = shutil.copytree(work / "tree", stage / "tree")
    patched = pathlib.Path(shutil.copy(fixture(work, build), stage / "patched"))
    files = [f for folder in FOLDERS for f in sorted((tree / folder).glob("*.test"))
             if f.stem not in SETS and not LEFT_OUT.search(f.stem) and (not names or any(n in f.stem for n in names))]
    tests = failed = skipped = 0
    with concurrent.futures.ThreadPoolExecutor(os.cpu_count()) as pool:
        for file, (count, failure) in zip(files, pool.map(lambda f: outcome(patched, f), files), strict=True):
            tests += count
            if failure:
                _, of_release = outcome(pathlib.Path(shutil.copy(fixture(work, None), stage / "released")), file)
                if of_release == failure:
                    skipped += 1
                    print("SKIP %s, which fails with the release too: %s" % (file.stem, failure), flush=True)
                else:
                    failed += 1
                    print("FAIL %s: %s; the release: %s" % (file.stem, failure, of_release or "all pass"), flush=True)
            elif not count:
                skipped += 1
                print("SKIP %s, which has no tests for this build" % file.stem, flush=True)
    print("%d files, %d tests" % (len(files), tests))
    print("%d passed, %d failed, %d skipped" % (len(files) - failed - skipped, failed, skipped))
    return 1 if failed or not tests else 0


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
    with tempfile.TemporaryDirectory(prefix="rqsqlite-") as stage:
        return compare(work, args.build.resolve(), args.names, pathlib.Path(stage))


if __name__ == "__main__":
    sys.exit(main())
