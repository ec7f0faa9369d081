#!/usr/bin/env python3
"""Builds the fuzzers with clang and runs each for a while on its corpus. CMakeLists.txt lists them, with their parsers.

What a run finds new goes to BUILD/found/TARGET, which the next run begins with; tests/fuzz/corpus holds
the seeds and is never written, but by --merge. Inputs that crash are kept in BUILD/crashes.
"""

import argparse
import concurrent.futures
import os
import re
import shutil
import subprocess
import sys

HERE = os.path.dirname(os.path.abspath(__file__))
ROOT = os.path.dirname(os.path.dirname(HERE))


def read_targets():
    """From CMakeLists.txt: the longest input and the parsers' sources of each target."""
    with open(os.path.join(HERE, "CMakeLists.txt"), encoding="utf-8") as f:
        rows = re.findall(r"^rq_fuzzer\((\w+)[^)]*?(?:MAX_LEN (\d+)\s+)?PARSERS ([^)]+)\)", f.read(), re.M)
    return {name: (int(max_len or 4096), [source + ".c" for source in parsers.split()]) for name, max_len, parsers in rows}


TARGETS = read_targets()


def build(folder, hasty, targets):
    if shutil.which("clang-22") is None:
        sys.exit("Clang 22 is needed (packages clang-22, libclang-rt-22-dev)")
    subprocess.run(["cmake", "--preset", "fuzz-unoptimized" if hasty else "fuzz", "-B", folder], cwd=ROOT, check=True, stdout=subprocess.DEVNULL)
    done = subprocess.run(["ninja", "-C", folder, *("fuzz_" + target for target in targets)], capture_output=True, text=True, check=False)
    if done.returncode != 0:
        sys.exit(done.stdout[-8000:] + done.stderr)


def command(folder, target, *words):
    return [os.path.join(folder, "fuzz", "fuzz_" + target), "-max_len=%d" % TARGETS[target][0], *words]


def env():
    return {**os.environ, "ASAN_OPTIONS": "detect_leaks=1:allocator_may_return_null=1",
            "UBSAN_OPTIONS": "print_stacktrace=1:halt_on_error=1"}


def unreached_parsers(folder, target):
    """The target's parsers of which its seeds run no function."""
    text = subprocess.run(command(folder, target, "-runs=0", "-print_coverage=1", os.path.join(HERE, "corpus", target)),
                          capture_output=True, text=True, errors="replace", env=env(), check=True).stderr
    reached = set(re.findall(r"^COVERED_FUNC: .* (\S+):\d+$", text, re.M))
    return [source for source in TARGETS[target][1] if not any(path.endswith("/" + source) for path in reached)]


def fuzz(folder, target, seconds, rss_mb, seed):
    """True if nothing was found."""
    found, crashes = (os.path.join(folder, kind, target) for kind in ("found", "crashes"))
    os.makedirs(found, exist_ok=True)
    os.makedirs(crashes, exist_ok=True)
    log = os.path.join(folder, "fuzz", target + ".log")
    with open(log, "w") as f:
        code = subprocess.run(
            command(folder, target, "-max_total_time=%d" % seconds, "-rss_limit_mb=%d" % rss_mb, "-timeout=10", "-malloc_limit_mb=512",
                    "-seed=%d" % seed, "-print_final_stats=1", "-print_funcs=0",
                    "-artifact_prefix=%s/" % crashes, found, os.path.join(HERE, "corpus", target)),
            stdout=f, stderr=f, stdin=subprocess.DEVNULL, env=env(), timeout=seconds + 120, check=False).returncode
    with open(log, encoding="utf-8", errors="replace") as f:
        text = f.read()
    executed = re.search(r"number_of_executed_units: *(\d+)", text)
    coverage = re.findall(r"cov: (\d+)", text)
    missed = unreached_parsers(folder, target) if code == 0 else []
    print("%-4s %-20s %10s runs, %s edges, %d inputs" % ("FAIL" if code or missed else "ok", target, executed.group(1) if executed else "?",
                                                      coverage[-1] if coverage else "?", len(os.listdir(found))), flush=True)
    if missed:
        print("     no seed reaches %s: add a seed, or correct tests/fuzz/CMakeLists.txt" % ", ".join(missed))
    if code != 0:
        artifact = re.search(r"Test unit written to (\S+)", text)
        print("     input: %s\n     log: %s" % (artifact.group(1) if artifact else "none", log))
        print("\n".join("     " + line for line in text.splitlines() if "ERROR" in line or "assertion" in line.lower()))
    return code == 0 and not missed


def merge(folder, target):
    """Adds to the seeds what the last runs found, the least that covers as much."""
    subprocess.run(command(folder, target, "-merge=1", os.path.join(HERE, "corpus", target), os.path.join(folder, "found", target)),
                   check=True, capture_output=True, env=env())


def main():
    parser = argparse.ArgumentParser(description=__doc__)
    parser.add_argument("targets", nargs="*", metavar="TARGET", help="one or more of: " + " ".join(TARGETS))
    parser.add_argument("--seconds", type=int, default=10, help="for each target (default 10)")
    parser.add_argument("--seed", type=int, default=0, help="what the mutations begin with (default: libFuzzer draws one)")
    parser.add_argument("--rss-mb", type=int, default=1024, help="memory that a target may use (default 1024)")
    parser.add_argument("--build", default=os.path.join(ROOT, "build-fuzz"), help="build folder (default build-fuzz)")
    parser.add_argument("--hasty", action="store_true", help="compile in half the time, without optimisation: for runs of a few seconds")
    parser.add_argument("--no-build", action="store_true", help="run what is there")
    parser.add_argument("--build-only", action="store_true", help="run nothing")
    parser.add_argument("--merge", action="store_true", help="add what was found to the seeds instead of running")
    args = parser.parse_args()
    for target in args.targets:
        if target not in TARGETS:
            parser.error("no target %s" % target)
    targets = args.targets or TARGETS
    folder = os.path.abspath(args.build)
    if not args.no_build:
        build(folder, args.hasty, targets)
    if args.build_only:
        return 0
    if args.merge:
        for target in targets:
            merge(folder, target)
        return 0
    with concurrent.futures.ThreadPoolExecutor(len(os.sched_getaffinity(0))) as one_for_each_core:
        passed = sum(one_for_each_core.map(lambda target: fuzz(folder, target, args.seconds, args.rss_mb, args.seed), targets))
    print("%d passed, %d failed" % (passed, len(targets) - passed))
    return 0 if passed == len(targets) else 1


if __name__ == "__main__":
    sys.exit(main())
