#!/usr/bin/env python3
"""What ./check selects in each tier, what it runs at the same time, and how it judges suites that fail or skip."""

import contextlib
import io
import os
import pathlib
import select
import subprocess
import sys
import tempfile

import job
import machine
import plan
import run
import times
from schedule import Run

GOOD = "echo 1 passed, 0 failed"
BAD = "echo FAIL the jar is empty; echo 0 passed, 1 failed; exit 1"
TABLE = {"build": [{"name": name, "run": "true"} for name in ("checked", "quickstart", "release", "old lids", "programs with coverage")],
         "suite": [{"name": "jars", "tier": "quick", "run": "jars {rqd}", "sample": "few", "long": "jars forever", "part": "faults", "needs": ["programs"], "whole_needs": ["old lids"]},
                   {"name": "cups", "run": "cups", "needs": []},
                   {"name": "pots", "tier": "full", "run": "pots", "needs": []},
                   {"name": "vats", "tier": "long", "run": "vats", "needs": []}]}
results = []


def expect(what, ok, found):
    results.append(bool(ok))
    if not ok:
        print("FAIL %s: %r" % (what, found))


def planned(words, table=TABLE):
    return plan.jobs_for(table, run.parse(words.split())[0])


def tiers():
    for words, wanted in (("--quick", "jars build-check/bin/rqd few, checked"),
                          ("", "jars build/bin/rqd few, cups, quickstart"),
                          ("--full", "jars build-package/bin/rqd, cups, pots, release, old lids"),
                          ("--long", "jars forever, cups, pots, vats, release, old lids"),
                          ("JAR pots vats", "jars build/bin/rqd, pots, quickstart, old lids"),
                          ("--coverage", "jars build-coverage/bin/rqd few, programs with coverage"),
                          ("--build /own", "jars /own/bin/rqd few, cups"),
                          ("--long vats", "vats"),
                          ("--long --part faults", "jars forever, release, old lids"),
                          ("--long --part rest", "cups, pots, vats")):
        found = ", ".join(" ".join(j.command) if j.is_suite else j.name for j in planned(words))
        expect("./check " + words, found == wanted, found)
    for words, wanted in (("--quick", "jars (sample)"), ("", "jars (sample), cups"), ("jars", "jars"), ("--full jars", "jars")):
        found = ", ".join(j.title for j in planned(words) if j.is_suite)
        expect("./check %s marks exactly the suites that run in part" % words, found == wanted, found)
    for name, text in (("VAT", "needs --long"), ("cups", "without --quick"), ("pans", "no suite has")):
        expect("why %s selects nothing" % name, text in run.why_unmatched(TABLE, name), run.why_unmatched(TABLE, name))
    limit = planned("--long vats")[0].limit
    expect("a long suite has four hours", limit == 4 * 3600, limit)
    for words, is_fixed in (("", True), ("--quick", True), ("jars", True), ("--full --seed 7", True), ("--full", False), ("--long", False)):
        seeds = {run.parse(words.split())[0].seed for _ in range(5)}
        expect("the seed of ./check " + words, (len(seeds) == 1) == is_fixed, seeds)


def named_forms():
    def commands(tier):
        jobs = plan.jobs_for(plan.read_suites(), plan.Selection(tier, [], 1))
        return {one.name: one.command for one in jobs if one.name.startswith("mirrors")}
    expect("the default tier has no named form", list(commands("default")) == ["mirrors"], commands("default"))
    for found in map(commands, ("full", "long")):
        expect("both forms run", found["mirrors (named database)"] == [*found["mirrors"], "--named"], found)


def real_table():
    table = plan.read_suites()
    rows = table["build"] + table["suite"]
    unknown = {key for row in rows for key in row} - {"name", "tier", "run", "sample", "named", "proxy", "plain", "one_file", "threads", "long", "part", "needs", "whole_needs", "parallel",
                                                      "background", "alone", "fills", "apart", "outside"}
    expect("suites.toml has only known keys", not unknown, unknown)
    expect("names are unique", len({row["name"] for row in rows}) == len(rows), len(rows))
    expect("--long runs every suite", sum(j.is_suite for j in planned("--long", table)) == len(table["suite"]), None)
    misplaced = [row["name"] for row in table["suite"] if "part" not in row and ("long" in row or row.get("tier") == "long")]
    expect("the suites that --long extends or adds name a part", not misplaced, misplaced)
    parts = {part: planned("--long --part " + part, table) for part in table["parts"]}
    counts = {part: sum(j.is_suite for j in jobs) for part, jobs in parts.items()}
    expect("the parts have all suites, and none is empty", sum(counts.values()) == len(table["suite"]) and all(counts.values()), counts)
    minutes = {part: Run([j for j in jobs if j.is_suite], 2, False).minutes_left() for part, jobs in parts.items()}
    expect("by the recorded times, no part takes much more than an hour", max(minutes.values()) <= 65, minutes)
    jobs = planned("", table)
    unmeasured = [j.name for j in jobs if j.expected is times.UNKNOWN]
    expect("the default tier has recorded times (./check --write-times)", not unmeasured, unmeasured)
    cpu = sum(j.expected.cpu for j in jobs)
    expect("the recorded CPU-seconds of the default tier are within %d (move tests to --full)" % times.DEFAULT_CPU_BUDGET, cpu <= times.DEFAULT_CPU_BUDGET, cpu)
    builds = {j.name for j in jobs if not j.is_suite}
    expect("the default tier installs nothing of --full", not builds & {"more packages", "released versions", "release"}, builds)


def scheduling():
    """Plays the real plans with their recorded times."""
    for words in ("", "--full"):
        for cores in (1, 2, 16):
            whole, now, faults = Run(planned(words, plan.read_suites()), cores, False), 0.0, set()
            while whole.waiting:
                while started := whole.next_job():
                    whole.waiting.remove(started)
                    whole.running.append(started)
                    started.begun = now
                busy = whole.running
                if any(j.alone for j in busy):
                    is_fine = len(busy) <= 2 and sum(not j.fills for j in busy) == 1
                else:
                    front = [j for j in busy if not j.background]
                    is_fine = len(front) == 1 or sum(j.parallel for j in front) <= 1 and sum(j.expected.cores for j in front if j.is_suite and not j.parallel) <= cores
                    is_fine &= len(busy) - len(front) <= (0 if words else 1)
                if not is_fine or any(other.name in j.needs for j in busy for other in busy + whole.waiting):
                    faults.add(tuple(j.name for j in busy))
                first = min(busy, key=lambda j: j.begun + j.expected.seconds)
                now = first.begun + first.expected.seconds
                busy.remove(first)
            expect("./check %s on %d cores" % (words, cores), not faults, faults)


def background():
    table = {"build": [{"name": "glaze", "run": "nice", "parallel": True, "background": True}],
             "suite": [{"name": "jars", "run": "true", "needs": ["glaze"]}, {"name": "cups", "run": "true", "needs": [], "parallel": True}]}
    for words, wanted in (("", True), ("--full", False)):
        jars, cups, glaze = planned(words, table)
        whole = Run([jars, cups, glaze], 2, False)
        with contextlib.redirect_stdout(io.StringIO()):
            whole.all()
        found = (cups.begun < glaze.begun + glaze.took, int(glaze.output()))
        expect("./check %s: overlap and niceness of a background job" % words, found == (wanted, min(19, os.nice(0) + 10 * wanted)), found)


def quotas(directory):
    for name, text in (("proc/self/cgroup", "0::/a/b\n"), ("sys/fs/cgroup/a/b/cpu.max", "max 100000\n"), ("sys/fs/cgroup/a/cpu.max", "50000 100000\n"),
                       ("sys/fs/cgroup/cpu/cpu.cfs_quota_us", "-1\n"), ("sys/fs/cgroup/cpu/cpu.cfs_period_us", "100000\n")):
        (directory / name).parent.mkdir(parents=True, exist_ok=True)
        (directory / name).write_text(text)
    expect("an ancestor's CPU quota applies", machine.cpu_quotas(directory) == [0.5] and machine.cores(directory) == 1, machine.cpu_quotas(directory))


def verdicts(directory):
    def check(what, script, code, *texts, build="true", limit=600, **row):
        jobs = [job.Job({"name": "lids"}, ["sh", "-c", build], [], times.UNKNOWN, False),
                job.Job({"name": "labels"}, ["true"], ["lids"], times.UNKNOWN, False),
                job.Job({"name": "jars", **row}, ["sh", "-c", script, "sh", str(directory / "mark")], ["lids", "labels"], times.UNKNOWN, True)]
        jobs[-1].limit = limit
        with contextlib.redirect_stdout(io.StringIO()) as output:
            whole = Run(jobs, 2, False)
            whole.all()
            found = run.report(whole)
        expect(what, found == code and all(text in output.getvalue() for text in texts), (found, output.getvalue()))

    check("a good suite", GOOD, 0, "\n1 passed, 0 failed, 0 skipped")
    check("one that hangs", "exec sleep 60", 1, "FAIL still running after 1 s", limit=1)
    check("no summary", "true", 1, "FAILED jars")
    check("nothing counted", "echo 0 passed, 0 failed", 1, "FAILED jars")
    check("an error that it doesn't name", GOOD + "; exit 3", 1, "FAILED jars")
    check("a build that fails", GOOD, 1, "left out: labels, since lids failed", "left out: jars", build="false")
    check("no second try", 'if [ -e "$1" ]; then %s; else touch "$1"; %s; fi' % (GOOD, BAD), 1, "  FAIL the jar is empty", "Command: sh -c")
    check("a suite without its subject", "echo SKIP no jam; echo 0 passed, 0 failed", 0, "skipped jars", "jars: SKIP no jam", "\n0 passed, 0 failed, 1 skipped")
    check("a linter's skips count", "echo 5 passed, 0 failed, 2 skipped", 0, "jars: SKIP 2", "\n0 passed, 0 failed, 2 skipped", apart=True)


def single_jobs():
    for script, wanted in ((GOOD, 0), (BAD, 1), ("true", 1), ("echo SKIP no jam; echo 0 passed, 0 failed", run.SKIPPED_CODE)):
        with contextlib.redirect_stdout(io.StringIO()):
            found = run.run_one(job.Job({"name": "jars"}, ["sh", "-c", script], ["lids"], times.UNKNOWN, True))
        expect("the exit code of --job for: " + script, found == wanted, found)


def orphans():
    """The suite kills its runner. The pipe closes only when the suite has ended, too."""
    suite = "kill -9 $0; exec sleep 300"
    runner = "import os, subprocess, sys; subprocess.run([*sys.argv[1:], str(os.getpid())])"
    with subprocess.Popen([sys.executable, "-c", runner, *machine.CONTAINED, "/dev/null", "sh", "-c", suite], stdout=subprocess.PIPE) as process:
        expect("a suite ends with its runner", select.select([process.stdout], [], [], 120)[0] and process.wait() == -9, process.poll())


def main():
    tiers()
    named_forms()
    real_table()
    scheduling()
    orphans()
    job.LOGS.mkdir(parents=True, exist_ok=True)
    with tempfile.TemporaryDirectory(dir=job.LOGS) as name:
        job.LOGS = pathlib.Path(name)
        background()
        quotas(job.LOGS)
        verdicts(job.LOGS)
        single_jobs()
    print("%d passed, %d failed" % (sum(results), len(results) - sum(results)))
    return int(not all(results))


if __name__ == "__main__":
    sys.exit(main())
