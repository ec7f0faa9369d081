"""Turns tests/suites.toml into the jobs of one run."""

import shlex
import tomllib
from typing import Any, NamedTuple

import times
from job import ROOT, Job

TIERS = ("quick", "default", "full", "long")    # each includes the suites of those before it
# The build under test, which suites call "programs", and its directory.
PROGRAMS = {"quick": ("checked", "build-check"), "default": ("quickstart", "build"), "full": ("release", "build-package"), "long": ("release", "build-package")}
CHECKED = ("checked", "build-check")    # the build with the unit tests
COVERAGE = "build-coverage"
ONE_FILE = "build-package/one-file/links/rqd"    # made by the build "one file"
LONG_LIMIT_SECONDS = 4 * 3600
REST = "rest"    # the part of --long that has the suites without a key `part`. They run as with --full


class Selection(NamedTuple):
    tier: str
    names: list[str]
    seed: int
    part: str | None = None     # of --long
    build: str | None = None    # a finished build with the unit tests, which replaces the tier's builds
    coverage: bool = False

    @property
    def is_thorough(self) -> bool:
        """New seeds, and bounds on elapsed time."""
        return self.tier in ("full", "long")

    @property
    def reach(self) -> str:
        """Names without a tier select among the suites of --full, and run them whole."""
        return "full" if self.names and self.tier == "default" else self.tier

    @property
    def is_sampled(self) -> bool:
        return self.reach in ("quick", "default")

    @property
    def times_tier(self) -> str:
        return "default" if self.is_sampled else self.reach

    @property
    def builds(self) -> tuple[tuple[str | None, str], tuple[str | None, str]]:
        """The name, if it must be built, and the directory of the programs under test. Then those of the unit tests."""
        if self.coverage:
            return ("programs with coverage", COVERAGE), ("unit tests with coverage", COVERAGE)
        return ((None, self.build), (None, self.build)) if self.build else (PROGRAMS[self.tier], CHECKED)

    def reaches(self, row: dict[str, Any]) -> bool:
        return TIERS.index(row.get("tier", "default")) <= TIERS.index(self.reach) and self.part in (None, row.get("part", REST))


def named_form(row: dict[str, Any]) -> dict[str, Any]:
    """The suite's second run, against a named database."""
    commands = {key: "%s %s" % (row[key], row["named"]) for key in ("run", "long") if key in row}
    return {**row, **commands, "name": row["name"] + " (named database)", "tier": max("full", row.get("tier", "full"), key=TIERS.index)}


def proxy_form(row: dict[str, Any]) -> dict[str, Any]:
    """The suite's run through rq-proxy, which --long does not extend."""
    return {**{key: row[key] for key in row if key not in ("long", "part")}, "run": row["run"] + " --proxy", "name": row["name"] + " (through rq-proxy)", "tier": row["proxy"]}


def guide_forms(row: dict[str, Any]) -> list[dict[str, Any]]:
    """The suite on the guide's setup, and its second run on a plain node, which --long does not extend."""
    plain = {key: row[key] for key in row if key not in ("long", "part", "named", "proxy")}
    plain |= {"name": row["name"] + " (plain node)", "tier": row["plain"]}
    if row["plain"] == "long":
        plain["part"] = row.get("part", "clients")
    return [row | {key: row[key] + " --guide" for key in ("run", "long") if key in row}, plain]


def one_file_forms(row: dict[str, Any]) -> list[dict[str, Any]]:
    """The suite's run against the one file, which --long does not extend."""
    tier = row.get("one_file", "long" if row.get("tier", "default") in ("quick", "default") else "never")
    if tier == "never" or "{rqd}" not in row["run"]:
        return []
    form = {key: row[key] for key in row if key not in ("long", "named", "proxy", "plain")}
    return [form | {"name": row["name"] + " (one file)", "tier": tier, "part": "one-file",
                    "run": row["run"].replace("{rqd}", ONE_FILE) + " --guide" * ("plain" in row),
                    "needs": ["one file" if name == "programs" else name for name in row.get("needs", ["programs", "packages"])]}]


def threads_form(row: dict[str, Any]) -> dict[str, Any]:
    """The suite's run under ThreadSanitizer, which --long does not extend."""
    needs = ["programs under ThreadSanitizer" if name == "programs" else name for name in row.get("needs", ["programs", "packages"])]
    return {"name": row["name"] + " (ThreadSanitizer)", "tier": "full", "part": "sanitizers", "needs": needs,
            "run": "tests/runner/races.py %s %s" % (row["run"].replace("{rqd}", "build-threads/bin/rqd"), row["threads"])}


def read_suites() -> dict[str, Any]:
    with open(ROOT / "tests/suites.toml", "rb") as f:
        table = tomllib.load(f)
    one_file = [form for row in table["suite"] for form in one_file_forms(row)]
    table["suite"] += [form(row) for key, form in (("named", named_form), ("proxy", proxy_form), ("threads", threads_form))
                       for row in table["suite"] if key in row] + one_file
    table["suite"] = [form for row in table["suite"] for form in (guide_forms(row) if "plain" in row else [row])]
    return table


def is_named(row: dict[str, Any], name: str) -> bool:
    """These forms take minutes to build, so a name must ask for them."""
    return name in row["name"].lower() and all(form in name for form in ("one file", "threadsanitizer") if row["name"].lower().endswith(" (%s)" % form))


def command_of(row: dict[str, Any], wanted: Selection) -> str:
    if wanted.tier == "long":
        return str(row.get("long", row["run"]))
    return "%s %s" % (row["run"], row.get("sample", "") if wanted.is_sampled else "")


def jobs_for(table: dict[str, Any], wanted: Selection) -> list[Job]:
    """The selected suites, and the builds that they need."""
    known = times.read()
    (programs, directory), (unit_tests, unit_directory) = wanted.builds
    jobs = []

    def add(row: dict[str, Any], command: list[str], needs: list[str], is_suite: bool) -> None:
        as_full = known.get(("full", row["name"].removesuffix(" (one file)"))) if wanted.is_thorough else None
        job = Job(row, command, needs, known.get((wanted.times_tier, row["name"]), as_full or times.UNKNOWN), is_suite)
        job.alone &= not wanted.is_sampled
        job.background &= wanted.is_sampled
        job.is_sample &= wanted.is_sampled
        if wanted.tier == "long":
            job.fills, job.limit = False, LONG_LIMIT_SECONDS
        jobs.append(job)

    for row in table["suite"]:
        command = command_of(row, wanted)
        if wanted.coverage and "{rqd}" not in command and "{unit}" not in command:
            continue
        if wanted.reaches(row) and (not wanted.names or any(is_named(row, name.lower()) for name in wanted.names)):
            words = [word.format(rqd=directory + "/bin/rqd", unit=unit_directory, seed=wanted.seed) for word in shlex.split(command)]
            needs = row.get("needs", ["programs", "packages"]) + ([] if wanted.is_sampled else row.get("whole_needs", []))
            needs = [{"programs": programs, "unit programs": unit_tests}.get(name, name) for name in needs]
            add(row, ["python3", *words] if words[0].endswith(".py") else words, [name for name in needs if name], True)
    builds = {row["name"]: row for row in table["build"]}
    for job in jobs:    # grows meanwhile
        for name in job.needs:
            if not any(name == other.name for other in jobs):
                add(builds[name], ["bash", "-c", ". packaging/build-deps.sh; " + command_of(builds[name], wanted)], builds[name].get("needs", []), False)
    return jobs
