#!/usr/bin/env python3
"""Proves that the checkers of the simulator check: builds it with one seeded bug after the
other (tests/sim/mutants/*.patch) and runs seeds until a checker or an assertion finds it.

Each patch begins with a line that says what it breaks. These lines may follow:

    Seed: N             the first seed to try. --write-seeds sets it to the one that found the bug
    Options: WORDS      more options of rq-sim
    Test: TARGET        the unit test that must fail instead, for a bug that the simulator cannot show

Prints one table row a mutant; ends with "N passed, M failed": failed is a mutant that survived, or a patch that doesn't apply any more.
"""
import argparse
import pathlib
import re
import shutil
import subprocess
import sys
import tempfile
import time

ROOT = pathlib.Path(__file__).resolve().parents[2]
MUTANTS = pathlib.Path(__file__).resolve().parent / "mutants"


def run(command, cwd, **more):
    return subprocess.run(command, cwd=cwd, stdout=subprocess.PIPE, stderr=subprocess.STDOUT, text=True, errors="replace", **more, check=False)


def copy_tree(target):
    listed = run(["git", "ls-files", "-co", "--exclude-standard"], ROOT).stdout.split("\n")
    for name in filter(None, listed):
        source = ROOT / name
        if source.is_file():
            (target / name).parent.mkdir(parents=True, exist_ok=True)
            shutil.copy2(source, target / name)


def build(tree, target="rq-sim"):
    done = run(["ninja", "-C", "build", target], tree)
    return done.returncode == 0, done.stdout


def verdict_of(output):
    """Which checker, at which seed."""
    seed = re.search(r"seed (\d+) \((\w+)\) failed after \d+ steps: ([^:]+):", output)
    if seed:
        return f"{seed.group(2)} {seed.group(1)}", seed.group(3)
    crashed = re.search(r"seed (\d+) failed: (.*)", output)
    where = re.search(r"assertion failed: (.*?) at \S*?/([\w.]+):\d+", output) or re.search(r"(\w+\.c):\d+: \w+: Assertion", output)
    return (crashed.group(1) if crashed else "?"), f"assertion in {where.group(where.lastindex)}" if where else "crash"


def hunt(tree, seconds, first_seed, options=()):
    """Returns (killed, seed, checker, seconds)."""
    started = time.monotonic()
    try:
        done = run(["build/bin/rq-sim", "--seeds", f"{first_seed}-{first_seed + 100000000}", "--mode", "all", "--seconds", str(seconds), "--last", "0", *options], tree,
                   timeout=seconds + 60)
    except subprocess.TimeoutExpired:
        return True, "?", "hangs", time.monotonic() - started
    taken = time.monotonic() - started
    if done.returncode == 0:
        return False, "", "", taken
    seed, checker = verdict_of(done.stdout)
    return True, seed, checker, taken


def run_test(tree, test):
    """As hunt(), by a unit test."""
    started = time.monotonic()
    done = run(["build/tests/" + test], tree)
    failed = re.search(r"\[  FAILED  \] ([a-z]\w+)", done.stdout)
    return failed is not None, failed.group(1) if failed else "", test, time.monotonic() - started


def field(patch, name):
    found = re.search(r"^%s: (.*)$" % name, patch.read_text().partition("\n--- ")[0], re.M)
    return found[1] if found else ""


def write_seed(patch, seed):
    first, rest = re.sub(r"^Seed: \d+\n", "", patch.read_text(), count=1, flags=re.M).split("\n", 1)
    patch.write_text(f"{first}\nSeed: {seed}\n{rest}")


def main():
    parser = argparse.ArgumentParser(description=__doc__, formatter_class=argparse.RawDescriptionHelpFormatter)
    parser.add_argument("--seconds", type=int, default=120, help="for each mutant, at most")
    parser.add_argument("--from-seed", type=int, help="instead of each patch's own")
    parser.add_argument("--write-seeds", action="store_true", help="record in each patch the seed that found it")
    parser.add_argument("names", nargs="*", help="only patches whose names begin so")
    options = parser.parse_args()

    passed = failed = 0
    with tempfile.TemporaryDirectory(prefix="rq-mutants-") as name:
        tree = pathlib.Path(name)
        copy_tree(tree)
        configured = run(["cmake", "-G", "Ninja", "-B", "build", "-DRQ_TESTS=ON", "-DCMAKE_BUILD_TYPE=RelWithDebInfo",
                          "-DRQ_WERROR=OFF"], tree)
        good, output = build(tree)
        if configured.returncode != 0 or not good:
            print(configured.stdout, output)
            print("0 passed, 1 failed")
            return 1
        killed, seed, checker, taken = hunt(tree, 20, options.from_seed or 1)
        if not killed:
            killed, seed, checker, taken = hunt(tree, 10, options.from_seed or 1, ["--mode", "gateway"])
        print(f"| (none) | {'seed ' + seed + ': ' + checker if killed else 'nothing found'} | {taken:.0f} s |", flush=True)
        if killed:
            print("0 passed, 1 failed")
            return 1
        for patch in sorted(MUTANTS.glob("*.patch")):
            if options.names and not any(patch.name.startswith(n) for n in options.names):
                continue
            what = patch.read_text().split("\n", 1)[0]
            test, first_seed = field(patch, "Test"), options.from_seed or int(field(patch, "Seed") or 1)
            applied = run(["patch", "-p1", "--no-backup-if-mismatch", "-i", str(patch)], tree)
            good, output = build(tree, test or "rq-sim") if applied.returncode == 0 else (False, applied.stdout)
            if good:
                killed, seed, checker, taken = run_test(tree, test) if test else hunt(tree, options.seconds, first_seed, field(patch, "Options").split())
                if options.write_seeds and killed and not test and seed[-1].isdigit():
                    write_seed(patch, seed.split()[-1])
                passed, failed = passed + killed, failed + (not killed)
                print(f"| {patch.stem} | {what} | {checker + ', ' + seed if killed else 'SURVIVED'} | {taken:.0f} s |", flush=True)
            else:
                failed += 1
                print(f"| {patch.stem} | {what} | doesn't apply or build | |", flush=True)
                print(output[-1500:])
            if applied.returncode == 0:
                run(["patch", "-p1", "-R", "--no-backup-if-mismatch", "-i", str(patch)], tree)
            else:
                for path in re.findall(r"^\+\+\+ b/(\S+)", patch.read_text(), re.M):
                    shutil.copy2(ROOT / path, tree / path)
    print(f"{passed} passed, {failed} failed")
    return 1 if failed else 0


if __name__ == "__main__":
    sys.exit(main())
