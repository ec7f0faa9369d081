#!/usr/bin/env python3
"""ctest runs what ./check runs, and BUILD_TESTING decides whether the tests are built. Configures, but compiles nothing."""

import json
import os
import pathlib
import subprocess
import sys
import tempfile

import plan
from job import ROOT

sys.path.insert(0, str(ROOT / "tests/system"))
from rqnode import Tally

CHEAP_SUITE = "size limits are all listed"


def call(work, *command, **settings):
    env = {name: value for name, value in os.environ.items() if name not in ("RQ_TEST_TIER", "RQ_TEST_SEED")} | settings
    return subprocess.run(command, cwd=work, env=env, capture_output=True, text=True, check=True).stdout


def listed(work, *options, **settings):
    """The command and the properties of each test, by name."""
    tests = json.loads(call(work, "ctest", *options, "--show-only=json-v1", **settings))["tests"]
    return {test["name"]: {"command": test.get("command"), **{p["name"]: p["value"] for p in test["properties"]}} for test in tests}


def presets_run_the_tiers(work, tally):
    call(work, "cmake", "--preset", "default")
    for tier in plan.TIERS:
        tests = listed(work, "--preset", tier, RQ_TEST_SEED="7")
        jobs = {job.name if job.is_suite else "build: " + job.name: job for job in plan.jobs_for(plan.read_suites(), plan.Selection(tier, [], 7))}
        if not tally.check(tests.keys() == jobs.keys(), "%s differs in %s" % (tier, tests.keys() ^ jobs.keys())):
            continue
        options = ["--" + tier] * (tier != "default") + ["--seed", "7", "--job"]
        wrong = [name for name, job in jobs.items()
                 if tests[name]["command"][1:] != [*options, job.name] or set(tests[name].get("FIXTURES_REQUIRED", ())) != set(job.needs)
                 or tests[name].get("RUN_SERIAL", False) != job.alone or tests[name]["TIMEOUT"] <= job.limit
                 or tests[name].get("FIXTURES_SETUP") != (None if job.is_suite else [job.name])]
        tally.check(not wrong, "%s: commands or properties of %s" % (tier, wrong))
    quick = listed(work, "--test-dir", "build", "-L", "quick")
    tally.check("unit tests" in quick and CHEAP_SUITE not in quick, "the label quick selects %s" % list(quick))
    output = call(work, "ctest", "--preset", "default", "-V", "-R", CHEAP_SUITE)
    tally.check(" passed, 0 failed" in output and "100% tests passed out of 1\n" in output, "one suite: " + output)


def tests_are_built_on_request(work, tally):
    for options, wanted in (([], False), (["-DRQ_TESTS=ON"], True), (["-DBUILD_TESTING=OFF"], False), (["-DRQ_TESTS=OFF", "-DBUILD_TESTING=ON"], True)):
        call(work, "cmake", "-G", "Ninja", "-B", "own", "-URQ_SUITES", *options)
        tally.check(("tests/unit/" in (work / "own/compile_commands.json").read_text()) == wanted, "unit tests with %s" % options)
    tests = listed(work, "--test-dir", "own")
    tally.check("consensus/test_raft" in tests and "unit tests" not in tests, "the unit tests run once")
    tally.check(tests["HTTP API, one node"]["command"][1:3] == ["--build", str(work / "own")], "the suites test ctest's own build")
    tally.check(not {"build: quickstart", "build: release"} & tests.keys(), "the programs are not built again")
    unit = listed(work, "--test-dir", "own", "-L", "unit")
    tally.check(unit.keys() == {name for name, test in tests.items() if "--job" not in (test["command"] or ())}, "the label unit selects exactly what is no suite")


def main():
    tally = Tally()
    with tempfile.TemporaryDirectory(prefix="rq-ctest-") as name:
        work = pathlib.Path(name).resolve()
        for entry in ROOT.iterdir():
            if not entry.name.startswith((".", "build")):
                (work / entry.name).symlink_to(entry)
        presets_run_the_tiers(work, tally)
        tests_are_built_on_request(work, tally)
    return tally.finish()


if __name__ == "__main__":
    sys.exit(main())
