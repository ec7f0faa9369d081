#!/usr/bin/env python3
"""Our build of SQLite beside the system's library, in one run: CPU time of reads and writes, as ratios.

--patches: beside itself without each of the patches for speed, one at a time. Above 1: the patch gains that much.
All run in turn, --rounds times; what counts is the least of each. --build: a build folder of rq."""

import argparse
import concurrent.futures
import pathlib
import re
import shlex
import shutil
import subprocess
import sys
import tempfile

HERE = pathlib.Path(__file__).resolve().parent
FOR_SPEED = ("large-wal", "backup-pages", "sort", "compare-keys", "search-pages")


def figures(program):
    with tempfile.TemporaryDirectory(dir="/dev/shm") as place:
        text = subprocess.run([program], stdout=subprocess.PIPE, check=True, text=True, cwd=place).stdout
    return [(name, float(value)) for name, value in (line.split("\t") for line in text.splitlines())]


def link(work, name, options):
    program = work / name
    subprocess.run(["cc", "-O2", str(HERE / "bench_sqlite.c"), "-o", str(program), *options, "-lm", "-lpthread", "-ldl"], check=True)
    return program


def without(work, build, patch):
    """The program with our SQLite, but for this patch; "": with all."""
    place = work / (patch or "all")
    shutil.copytree(build / "sqlite", place, ignore=shutil.ignore_patterns("*.a", "*.o"))
    if patch:
        file = next((HERE.parents[1] / "packaging/sqlite").glob("*-%s.patch" % patch))
        subprocess.run(["patch", "--quiet", "--reverse", "--no-backup-if-mismatch", "sqlite3.c", str(file)], cwd=place, check=True)
    command = re.search(r"-DCOMPILE=([^\"]*)", (build / "build.ninja").read_text()).group(1)
    compiler = [word for word in shlex.split(command.replace(";", " ")) if "prefix-map" not in word]
    subprocess.run([*compiler, "-c", "sqlite3.c", "-o", "sqlite3.o"], cwd=place, check=True)
    return link(work, "run-" + (patch or "all"), ["-I", str(place), str(place / "sqlite3.o"), str(build / "librq_math.a")])


def main():
    parser = argparse.ArgumentParser(description=__doc__.splitlines()[0])
    parser.add_argument("--build", default="build-package", type=lambda text: pathlib.Path(text).resolve())
    parser.add_argument("--rounds", type=int, default=7)
    parser.add_argument("--patches", action="store_true", help="beside itself without each patch for speed")
    args = parser.parse_args()
    with tempfile.TemporaryDirectory() as folder:
        work = pathlib.Path(folder)
        left_out = ["", *FOR_SPEED] if args.patches else [""]
        with concurrent.futures.ThreadPoolExecutor(2) as compilers:
            programs = dict(zip(["ours", *("without " + patch for patch in left_out[1:])],
                                compilers.map(lambda patch: without(work, args.build, patch), left_out)))
        if not args.patches:
            programs["system's"] = link(work, "system", ["-lsqlite3"])
        runs = [{name: figures(program) for name, program in programs.items()} for _ in range(args.rounds)]
    others = [name for name in programs if name != "ours"]
    print("| | ours | %s |" % " | ".join(others))
    print("|---|%s" % ("---:|" * len(programs)))
    for i, (step, _) in enumerate(runs[0]["ours"]):
        ms = {name: min(run[name][i][1] for run in runs) for name in programs}
        print("| %s | %.0f ms | %s |" % (step, ms["ours"], " | ".join("%.2f" % (ms[name] / ms["ours"]) for name in others)))
    return 0


if __name__ == "__main__":
    sys.exit(main())
