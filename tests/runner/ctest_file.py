#!/usr/bin/env python3
"""Prints the suites of one tier as commands for ctest. Each test runs ./check --job, and the builds are fixtures.

RQ_TEST_TIER, which the test presets set, chooses the tier, and RQ_TEST_SEED its seed. Without a tier, a build directory
that has the unit tests runs the default tier on its own programs.
"""

import argparse
import os

import machine
import plan
import run
from job import ROOT, Job

GRACE_SECONDS = 60    # the runner's own limit comes first, because it ends the suite's processes in order
UNIT_TESTS = "unit tests"


def quoted(*words: object) -> str:
    return " ".join("[==[%s]==]" % word for word in words)


def commands(job: Job, options: list[str], labels: list[str]) -> str:
    name = job.name if job.is_suite else "build: " + job.name
    properties: dict[str, object] = {
        "TIMEOUT": job.limit + GRACE_SECONDS, "SKIP_RETURN_CODE": run.SKIPPED_CODE, "COST": job.expected.seconds,
        "FIXTURES_REQUIRED": ";".join(job.needs), "RUN_SERIAL": job.alone, "PROCESSORS": machine.cores() if job.parallel else 1}
    properties |= {"LABELS": ";".join(labels)} if job.is_suite else {"FIXTURES_SETUP": job.name}
    if job.parallel:
        properties["RESOURCE_LOCK"] = "all cores"
    return "add_test(%s)\nset_tests_properties(%s PROPERTIES %s)" % (
        quoted(name, ROOT / "check", *options, "--job", job.name), quoted(name), " ".join(quoted(*pair) for pair in properties.items()))


def main() -> None:
    parser = argparse.ArgumentParser(description=__doc__)
    parser.add_argument("--build", required=True, help="ctest's build directory")
    parser.add_argument("--unit-tests", required=True, help="the value of RQ_TESTS there")
    args = parser.parse_args()
    tier = os.environ.get("RQ_TEST_TIER")
    if tier not in (None, *plan.TIERS):
        parser.error("RQ_TEST_TIER must be one of: " + ", ".join(plan.TIERS))
    is_own = tier is None and args.unit_tests.upper() in ("ON", "1", "TRUE", "YES", "Y")
    options = ["--build", args.build] if is_own else [] if tier in (None, "default") else ["--%s" % tier]
    seed = os.environ.get("RQ_TEST_SEED")
    wanted, _ = run.parse([*options, "--seed", seed] if seed else options)
    table = plan.read_suites()
    table["suite"] = [row for row in table["suite"] if not (is_own and row["name"] == UNIT_TESTS)]    # ctest has them already
    first_tiers = {row["name"]: plan.TIERS.index(row.get("tier", "default")) for row in table["suite"]}
    for job in plan.jobs_for(table, wanted):
        labels = plan.TIERS[first_tiers.get(job.name, 0):plan.TIERS.index(wanted.tier) + 1]
        print(commands(job, [*options, "--seed", str(wanted.seed)], list(labels)))


if __name__ == "__main__":
    main()
