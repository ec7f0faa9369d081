#!/usr/bin/env python3
"""Random histories of writes, migrations, loads, undo, branches and faults, compared with a model. See README.md."""

import argparse
import multiprocessing
import os
import queue
import random
import resource
import sys
import tempfile
import time
import traceback
from collections import Counter

HERE = os.path.dirname(os.path.abspath(__file__))
sys.path.insert(1, os.path.join(HERE, "../system"))
from like_sqlite import plain_library

plain_library.use_for_sqlite3()
import script
from deployment import Pool
from oracle.verdict import KEYED, KEYLESS
from rqnode import exit_on_sigterm
from shrink import shrink
from steps import ACTIONS, OFTEN_REFUSED
from trial import Unsound

MIN_SAMPLE = 60     # Operations, below which the shares of outcomes say nothing.
MIN_ROWS = 2000     # Revertible rows, below which a few undos decide the share of skipped rows.
MAX_SKIPPED = 0.01  # That share, in tables with a key.


def arguments():
    parser = argparse.ArgumentParser(description=__doc__)
    parser.add_argument("--rqd", type=os.path.abspath, default=os.path.join(HERE, "../../build-package/bin/rqd"))
    parser.add_argument("--seed", type=int, default=random.randrange(10**9), help="the first seed (default: random)")
    parser.add_argument("--seeds", type=int, default=50, help="how many consecutive seeds")
    parser.add_argument("--jobs", type=int, default=1, help="parallel workers, each with its own nodes")
    parser.add_argument("--profile", choices=script.PROFILES, default="all", help="undo: fast scripts, dense in undos")
    parser.add_argument("--with", dest="forced", action="append", default=[], choices=script.FEATURES, help="a feature that every seed has")
    parser.add_argument("--without", dest="omitted", action="append", default=[], choices=sorted(ACTIONS.keys() - {"write"}), help="a step that no seed has")
    parser.add_argument("--limits", action="store_true", help="also write values of 34 MB, in a few seeds")
    parser.add_argument("--shrink", type=int, default=250, metavar="RUNS", help="runs to spend on shrinking the first failure of each kind; 0: none")
    parser.add_argument("--replay", metavar="FILE", help="run a saved script instead of seeds")
    parser.add_argument("--save", metavar="DIR", help="where failing scripts go (default: a temporary directory)")
    parser.add_argument("--dir", help="parent of the data directories (default: temporary)")
    parser.add_argument("--verbose", action="store_true", help="print each step before it runs")
    return parser.parse_args()


def shrunk(pool, result, attempts):
    smallest = result

    def fails(setup, steps):
        nonlocal smallest
        try:
            again = script.replay(pool, setup, steps)
        except (Unsound, KeyError):     # KeyError: a rebuild lacks the migration that it was generated after.
            return False
        same = again.fault is not None and again.fault.kind == result.fault.kind
        smallest = again if same else smallest
        return same
    shrink(result.setup, result.steps, fails, attempts)
    return smallest


def work(args, next_seed, kinds, reports):
    """Sends (seed, (step counts, row counts), failure) for each seed, then None. A failure is (kind, detail, script)."""
    exit_on_sigterm()
    pool = Pool(args.rqd, args.dir)
    try:
        while True:
            with next_seed.get_lock():
                seed = next_seed.value
                next_seed.value += 1
            if seed >= args.seed + args.seeds:
                return
            try:
                result = script.run_seed(pool, seed, args.profile, args.forced, args.omitted, args.limits, args.verbose)
                counts = result.counts, result.rows
                if result.fault and kinds.setdefault(result.fault.kind, seed) == seed:
                    result = shrunk(pool, result, args.shrink)
                reports.put((seed, counts, result.fault and (result.fault.kind, result.fault.detail, script.text_of(result.setup, result.steps))))
            except Exception:  # noqa: BLE001 - One broken seed must not hide the others.
                reports.put((seed, (Counter(), Counter()), ("the test itself fails", traceback.format_exc(), "")))
    finally:
        pool.close()
        reports.put(None)


def report_failure(args, seed, failure, first_of_its_kind):
    kind, detail, text = failure
    print("FAIL seed %d: %s: %s" % (seed, kind, detail[:2000]), flush=True)
    if text:
        args.save = args.save or tempfile.mkdtemp(prefix="rq-model-")
        os.makedirs(args.save, exist_ok=True)
        path = os.path.join(args.save, "%d.jsonl" % seed)
        with open(path, "w", encoding="utf-8") as file:
            file.write("# %s: %s\n%s" % (kind, " ".join(detail.split()), text))
        if first_of_its_kind and args.shrink:
            print("%sRepeat it with: tests/model/run.py --rqd %s --replay %s" % (text, os.path.relpath(args.rqd), path), flush=True)


def summarize(counts):
    """Prints the outcomes of each kind of step. Returns complaints about operations that rarely did their job."""
    complaints = []
    for name in sorted({name for name, _ in counts}):
        outcomes = Counter({outcome: count for (step, outcome), count in counts.items() if step == name})
        print("%-14s %6d  %s" % (name, outcomes.total(), ", ".join("%d %s" % (count, outcome) for outcome, count in outcomes.most_common())))
        total = outcomes.total() - outcomes["skipped"]
        refused = sum(count for outcome, count in outcomes.items() if outcome.startswith("refused"))
        if name not in OFTEN_REFUSED and total >= MIN_SAMPLE and (refused > 0.6 * total or outcomes["exact"] < 0.2 * total):
            complaints.append("%s: of %d, %d were refused and only %d were exact" % (name, total, refused, outcomes["exact"]))
    return complaints


def summarize_rows(rows):
    """Prints the share of revertible rows that undos skipped. Returns a complaint if it is too large."""
    complaints = []
    for kind in (KEYED, KEYLESS):
        skipped, total = rows[kind, "skipped"], rows[kind, "skipped"] + rows[kind, "reverted"]
        text = "tables %s: %d of %d revertible rows were skipped (%.2f %%)" % (
            kind, skipped, total, 100 * skipped / max(total, 1))
        print(text)
        if kind == KEYED and total >= MIN_ROWS and skipped > MAX_SKIPPED * total:
            complaints.append(text)
    return complaints


def run_seeds(args):
    print("seed %d" % args.seed, flush=True)
    began, counts, rows, failures, finished = time.monotonic(), Counter(), Counter(), Counter(), 0
    forking = multiprocessing.get_context("fork")
    with forking.Manager() as manager:
        next_seed, kinds, reports = forking.Value("q", args.seed), manager.dict(), forking.Queue()
        workers = [forking.Process(target=work, args=(args, next_seed, kinds, reports)) for _ in range(args.jobs)]
        for worker in workers:
            worker.start()
        try:
            running = len(workers)
            while running and (any(worker.is_alive() for worker in workers) or not reports.empty()):
                try:
                    report = reports.get(timeout=1)
                except queue.Empty:
                    continue
                if report is None:
                    running -= 1
                    continue
                seed, seen, failure = report
                counts += seen[0]
                rows += seen[1]
                finished += 1
                if failure:
                    failures[failure[0]] += 1
                    report_failure(args, seed, failure, kinds.get(failure[0]) == seed)
                if finished % 200 == 0:
                    print("%d seeds, %d failed" % (finished, failures.total()), flush=True)
        finally:
            for worker in workers:
                if running:
                    worker.terminate()
                worker.join()
    complaints = summarize(counts) + summarize_rows(rows) + (["only %d of %d seeds were run" % (finished, args.seeds)] if finished < args.seeds else [])
    for text in ["%s (%d seeds)" % item for item in failures.most_common()] + complaints:
        print("FAIL " + text)
    usage = resource.getrusage(resource.RUSAGE_CHILDREN)
    print("%d steps in %.0f s, with %.0f s of CPU" % (counts.total(), time.monotonic() - began, usage.ru_utime + usage.ru_stime))
    print("%d passed, %d failed" % (finished - failures.total(), failures.total() + len(complaints)))
    return 1 if failures or complaints else 0


def run_file(args):
    pool = Pool(args.rqd, args.dir)
    try:
        with open(args.replay, encoding="utf-8") as file:
            result = script.replay(pool, *script.parse(file.read()), args.verbose)
        if result.fault:
            result = shrunk(pool, result, args.shrink)
            print("%sFAIL %s" % (script.text_of(result.setup, result.steps), result.fault))
    finally:
        pool.close()
    print("%d passed, %d failed" % (not result.fault, bool(result.fault)))
    return 1 if result.fault else 0


if __name__ == "__main__":
    exit_on_sigterm()
    options = arguments()
    sys.exit(run_file(options) if options.replay else run_seeds(options))
