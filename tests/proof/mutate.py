#!/usr/bin/env python3
"""Proves that the checkers of tests/prove check: builds rq with one seeded bug after the other (mutants/*.patch), and runs a trial.

A patch begins with what it breaks, the trial's options, and the checkers that must all find it. With "anything" the trial must
fail, for example since a node doesn't start. Elle counts if its jar is named, and porcupine if there is Go. Needs root. Prints a table row for each mutant.
"""

import argparse
import pathlib
import re
import shlex
import shutil
import sys
import tempfile

HERE = pathlib.Path(__file__).resolve().parent
sys.path.insert(1, str(HERE.parent / "sim"))
sys.path.insert(1, str(HERE.parent / "system"))
from mutants import MUTANTS as SIMULATOR_MUTANTS, copy_tree, run
from published import default_elle

SEEDS = (1, 2, 3)


class NoFaults(Exception):
    """This machine can't make a trial's faults. The message has the trial's reasons."""


def failures(tree, options, seconds, seed):
    """{checker: the kind of its first problem}"""
    with tempfile.TemporaryDirectory(prefix="rq-mutant-") as folder:
        output = run([HERE.parent / "prove", "--rqd", tree / "build/bin/rqd", "--seconds", str(seconds), "--seed", str(seed), "--dir", folder, "--out", folder, *options], tree).stdout
    if "SKIP faults: none" in output:
        raise NoFaults("; ".join(re.findall(r"^SKIP (?!Elle|porcupine|faults:)(.*)", output, re.M)))
    found = re.findall(r"^FAIL (\w+): (?:\d+ problems, first: )?([a-z ]*)", output, re.M)
    first = re.findall(r"^FAIL (.{,100})", output, re.M)[:1]
    return {checker: kind for checker, kind in [*found, *(("anything", text) for text in first)] if kind != "undecided"}


def hunt(tree, patch, args):
    """(whether all checkers that are named have found it, words). It gets another seed while one of them hasn't."""
    options, named = re.search(r"^Trial: (.*)\nFound by: (.*)", patch.read_text(), re.M).groups()
    published = {"Elle": args.elle and ["--elle", args.elle.absolute()], "porcupine": shutil.which("go") and ["--porcupine"]}
    wanted, found = [name for name in named.split(", ") if published.get(name, True)], {}
    options = shlex.split(options) + [word for name in wanted for word in published.get(name, ())]
    for seed in SEEDS:
        try:
            found = failures(tree, options, args.seconds, seed) | found
        except NoFaults as reasons:
            return False, "NOT TRIED, since this machine can't make its faults: %s" % reasons
        if set(wanted) <= found.keys():
            break
    words = ["MISSED BY " + name if name not in found else name if found[name] == "refuted" else "%s (%s)" % (name, found[name]) for name in wanted]
    return set(wanted) <= found.keys(), ", ".join(words)


def apply(tree, patch, *options):
    return run(["patch", "-p1", "--force", "--fuzz=0", "--no-backup-if-mismatch", *options, "-i", patch], tree)


def main():
    parser = argparse.ArgumentParser(description=__doc__)
    parser.add_argument("--seconds", type=int, default=15, help="of each trial")
    parser.add_argument("--elle", metavar="JAR", type=pathlib.Path, default=default_elle(), help="default: as for tests/prove")
    parser.add_argument("--patches", action="store_true", help="only see whether these patches and the simulator's still apply")
    parser.add_argument("numbers", nargs="*", help="only these mutants")
    args = parser.parse_args()
    patches = sorted((p for p in (HERE / "mutants").glob("*.patch") if p.name.split("-")[0] in args.numbers or not args.numbers), key=lambda p: int(p.name.split("-")[0]))
    patches += sorted(SIMULATOR_MUTANTS.glob("*.patch")) if args.patches and not args.numbers else []
    failed = [patch for patch in patches if apply(HERE.parents[1], patch, "--dry-run").returncode]
    for patch in failed:
        print("FAIL %s doesn't apply any more" % patch.name)
    absent = {"Elle: optional; name its jar with --elle or RQ_TEST_ELLE": not args.elle, "porcupine: needs Go": not shutil.which("go")}
    skipped = [text for text, is_absent in absent.items() if is_absent and not args.patches]
    for text in skipped:
        print("SKIP " + text, flush=True)
    with tempfile.TemporaryDirectory(prefix="rq-mutants-") as name:
        tree = pathlib.Path(name)
        if not args.patches:
            copy_tree(tree)
        for patch in [] if args.patches else [patch for patch in patches if patch not in failed]:
            apply(tree, patch)
            built = run(["bash", "-c", ". packaging/build-deps.sh && build_release"], tree)
            apply(tree, patch, "-R")
            killed, words = hunt(tree, patch, args) if built.returncode == 0 else (False, "doesn't build:\n" + built.stdout[-1500:])
            failed += [patch] * (not killed)
            print("| `%s` | %s | %s |" % (patch.stem, patch.read_text().split("\n")[0], words), flush=True)
    print("%d passed, %d failed, %d skipped" % (len(patches) - len(failed), len(failed), len(skipped)))
    return 1 if failed else 0


if __name__ == "__main__":
    sys.exit(main())
