#!/usr/bin/env python3
"""The command line and the report of ./check."""

import argparse
import os
import re
import secrets
import shlex
import signal
import subprocess
import sys
import time
from typing import Any

import machine
import plan
import times
from job import LOGS, ROOT, SKIP, Job
from schedule import Run

FIXED_SEED = 1
SKIPPED_CODE = 77    # of --job


def report(run: Run) -> int:
    for job in run.jobs:
        if job.verdict and job.verdict.skipped:
            for line in job.lines(SKIP) or ["SKIP %d: see %s" % (job.verdict.skipped, job.log.relative_to(ROOT))]:
                print("%s: %s" % (job.name, line))
    print("The run took %.1f minutes and %.0f CPU-seconds." % ((time.monotonic() - run.begun) / 60, sum(job.cpu for job in run.jobs)))
    for job in run.jobs:
        if job.verdict and job.verdict.failed and job.process:
            print("FAILED %s: %s" % (job.name, job.log.relative_to(ROOT)))
            print("\n".join("  " + line for line in [*job.failures()[:5], "Command: " + shlex.join(job.command)]))
    verdicts = [j.verdict._replace(passed=0) if j.apart else j.verdict for j in run.jobs if j.verdict]
    passed, failed, skipped = (sum(v[i] for v in verdicts) for i in range(3))
    print("%d passed, %d failed, %d skipped" % (passed, failed, skipped))
    return int(failed > 0)


def run_one(job: Job) -> int:
    """For ctest, which has run the builds that the job needs."""
    job.needs = []
    print("Command: " + shlex.join(job.command), flush=True)
    Run([job], machine.cores(), machine.has_network_namespaces()).all()
    assert job.verdict is not None
    print(job.output())
    return {"FAILED": 1, "skipped": SKIPPED_CODE, "ok": 0}[job.verdict.word]


def name_the_rest(table: dict[str, Any]) -> None:
    print("Only with --full: %s." % "; ".join(row["name"] for row in table["suite"] if row.get("tier") == "full"))
    print('The suites marked "(sample)" ran in part: see `sample` in tests/suites.toml.')


def write_times(table: dict[str, Any], wanted: plan.Selection, jobs: list[Job]) -> None:
    """A build keeps its highest cost, because a later run finds most of it done."""
    names = {row["name"] for row in table["build"] + table["suite"]}
    known = {key: value for key, value in times.read().items() if key[1] in names}
    for job in jobs:
        key = (wanted.times_tier, job.name)
        if wanted.tier == "long" and not job.is_extended and ("full", job.name) in known:
            continue
        if job.verdict and not job.verdict.failed and (job.is_suite or key not in known or job.cpu > known[key].cpu):
            known[key] = times.Time(job.took, job.cpu)
    times.write(known)


def compile_hastily() -> None:
    """The tests' programs in other languages run for seconds, and nobody debugs them. Optimising them would take minutes."""
    os.environ.update(CARGO_PROFILE_DEV_DEBUG="false", CARGO_INCREMENTAL="0", CGO_CFLAGS="-O0", GOGC="400", PIP_COMPILE="false")
    os.environ["MAVEN_OPTS"] = "-XX:TieredStopAtLevel=1 " + os.environ.get("MAVEN_OPTS", "")
    version = re.search(r"go1\.(\d+)", subprocess.getoutput("go version"))
    if version and int(version[1]) >= 22:    # not each older one reads quotes in GOFLAGS
        os.environ["GOFLAGS"] = "-trimpath '-gcflags=all=-N -l -dwarf=false' " + os.environ.get("GOFLAGS", "")


def set_environment(wanted: plan.Selection, cores: int) -> None:
    # handle_segv=2: cmocka's signal handler would hide the stack trace.
    os.environ.update(ASAN_OPTIONS="abort_on_error=1:handle_segv=2", UBSAN_OPTIONS="halt_on_error=1:print_stacktrace=1",
                      CMAKE_BUILD_PARALLEL_LEVEL=str(cores), RQ_TEST_CORES=str(cores), PYTHONHASHSEED=str(wanted.seed % (1 << 32)))
    if wanted.is_thorough and not wanted.coverage:
        os.environ["RQ_TEST_TIMED"] = "1"
    if wanted.tier != "long":
        compile_hastily()


def parse(words: list[str]) -> tuple[plan.Selection, argparse.Namespace]:
    parser = argparse.ArgumentParser(prog="./check", description="Installs what the tests need, builds, runs them, and ends with one line: N passed, M failed, K skipped. "
                                                                 "The default tier takes about ten minutes on two cores, builds included.",
                                     epilog="Logs: build-check/logs. What each tier covers, and how to run one test: tests/README.md.")
    parser.add_argument("names", metavar="NAME", nargs="*", help="only suites with this in their name. Without a tier: any suite of --full, whole, on the default tier's build")
    tiers = parser.add_mutually_exclusive_group()
    for tier, text in (("quick", "the rules of the code, unit tests, the HTTP API and a short crash test"),
                       ("full", "complete suites instead of samples, with new seeds; also packages, systemd, the browser, published clients and upgrades"),
                       ("long", "hours: more faults, crashes, seeds and fuzzing, and the mutants")):
        tiers.add_argument("--" + tier, dest="tier", action="store_const", const=tier, default="default", help=text)
    parts = plan.read_suites()["parts"]
    parser.add_argument("--part", choices=parts, metavar="PART", help="with --long, only one part, which takes at most about an hour: " + "; ".join("%s (%s)" % item for item in parts.items()))
    parser.add_argument("--seed", type=int, help="the seed of random tests (default: %d; with --full or --long, a new one each time)" % FIXED_SEED)
    builds = parser.add_mutually_exclusive_group()
    builds.add_argument("--coverage", action="store_true", help="run the suites on a build with gcov's counters, and report the coverage of each service")
    builds.add_argument("--build", metavar="DIR", type=os.path.abspath, help="test this finished build, made with BUILD_TESTING=ON, instead of the tier's")
    parser.add_argument("--job", metavar="NAME", help="run exactly this suite or build of the tier, without the builds that it needs, as ctest does")
    parser.add_argument("--list", action="store_true", help="name the suites, and run none")
    parser.add_argument("--write-times", action="store_true", help="record the times of this run in tests/runner/times.tsv")
    args = parser.parse_args(words)
    if args.write_times and (args.tier == "quick" or args.coverage or args.build or args.job):
        parser.error("--write-times does not record --quick, --coverage, --build or --job")
    if args.part and args.tier != "long":
        parser.error("--part needs --long")
    wanted = plan.Selection(args.tier, args.names, args.seed, args.part, args.build, args.coverage)
    if args.seed is None:
        wanted = wanted._replace(seed=secrets.randbelow(1 << 31) if wanted.is_thorough else FIXED_SEED)
    return wanted, args


def why_unmatched(table: dict[str, Any], name: str, part: str | None = None) -> str:
    for row in table["suite"]:
        if name.lower() in row["name"].lower():
            if part:
                return 'the suite "%s" is in the part %s.' % (row["name"], row.get("part", plan.REST))
            return 'the suite "%s" %s.' % (row["name"], "needs --long" if row.get("tier") == "long" else "runs only without --quick")
    return 'no suite has "%s" in its name. ./check --long --list names them all.' % name


def main() -> int:
    wanted, args = parse(sys.argv[1:])
    table = plan.read_suites()
    jobs = plan.jobs_for(table, wanted)
    suites = [job.name for job in jobs if job.is_suite]
    for name in wanted.names:
        if not any(name.lower() in suite.lower() for suite in suites):
            is_uncounted = wanted.coverage and plan.jobs_for(table, wanted._replace(names=[name], coverage=False))
            sys.exit("./check: " + ('--coverage omits "%s": it does not run the build under test.' % name if is_uncounted else why_unmatched(table, name, wanted.part)))
    if args.list:
        print("\n".join(suites))
        return 0
    LOGS.mkdir(parents=True, exist_ok=True)
    signal.signal(signal.SIGTERM, signal.default_int_handler)
    set_environment(wanted, machine.cores())
    if args.job:
        return run_one(next((job for job in jobs if job.name == args.job), None) or sys.exit('./check: this tier has no suite or build "%s".' % args.job))
    run = Run(jobs, machine.cores(), machine.has_network_namespaces())
    print("Suites: %d, seed: %d, cores: %d, about %d min" % (len(suites), wanted.seed, run.cores, max(1, run.minutes_left())), flush=True)
    if not run.namespaces:
        print("Network namespaces are not available, so the suites share this machine's loopback interface.", flush=True)
    run.all()
    if args.write_times:
        write_times(table, wanted, jobs)
    print()
    if wanted.reach == "default":
        name_the_rest(table)
    sys.stdout.flush()
    is_unreported = wanted.coverage and subprocess.run([sys.executable, ROOT / "tests/coverage/report.py"], check=False).returncode != 0
    return report(run) or int(is_unreported)


if __name__ == "__main__":
    sys.exit(main())
