"""One build or suite: its process, its log and its verdict."""

import contextlib
import os
import pathlib
import re
import subprocess
import time
from typing import Any, NamedTuple

import machine
import times

ROOT = pathlib.Path(__file__).resolve().parents[2]
LOGS = ROOT / "build-check" / "logs"
LIMIT_SECONDS = 1800    # a job that takes longer hangs
BACKGROUND_NICENESS = "10"
SUMMARY = re.compile(r"^(?:\w+: )?(\d+) passed, (\d+) failed(?:, (\d+) skipped)?", re.M)
FAILURE = re.compile(r"^\s*(FAIL|\[  FAILED|\[\s+(ERROR|LINE)|.*(ERROR: \w+Sanitizer|runtime error:)|.*\*\*\*(Failed|Exception))")
SKIP = re.compile("SKIP")


class Verdict(NamedTuple):
    passed: int
    failed: int
    skipped: int

    @property
    def word(self) -> str:
        return "FAILED" if self.failed else "skipped" if self.skipped and not self.passed else "ok"


class Job:
    """Waits for the builds that it needs, runs once, and then has a verdict."""

    def __init__(self, row: dict[str, Any], command: list[str], needs: list[str], expected: times.Time, is_suite: bool) -> None:
        self.name: str = row["name"]
        self.command, self.needs, self.expected, self.is_suite = command, needs, expected, is_suite
        self.alone: bool = row.get("alone", False)
        self.fills: bool = row.get("fills", False)
        self.parallel: bool = row.get("parallel", False)
        self.background: bool = row.get("background", False)
        self.apart: bool = row.get("apart", False)
        self.is_extended = "long" in row or row.get("tier") == "long"    # --long runs it otherwise than --full
        self.is_sample = "sample" in row
        self.outside: bool = row.get("outside", not is_suite)
        self.log = LOGS / (re.sub(r"[^\w]+", "-", self.name).strip("-") + ".log")
        self.limit = LIMIT_SECONDS
        self.process: subprocess.Popen[bytes] | None = None
        self.begun = self.took = self.cpu = 0.0
        self.verdict: Verdict | None = None

    @property
    def title(self) -> str:
        return self.name + " (sample)" * self.is_sample

    def start(self, namespaces: bool, on_one_core: bool) -> None:
        self.begun = time.monotonic()
        one_core = ["taskset", "--cpu-list", str(max(os.sched_getaffinity(0)))] if on_one_core else []
        priority = ["nice", "-n", BACKGROUND_NICENESS] if self.background else []
        own_network = ["--network"] if namespaces and not self.outside else []
        with open(self.log, "wb") as log:
            # A session of its own: Ctrl-C reaches this program, which passes it on.
            self.process = subprocess.Popen([*machine.CONTAINED, *own_network, str(self.log) + ".cpu", *one_core, *priority, *self.command],
                                            cwd=ROOT, stdin=subprocess.DEVNULL, stdout=log, stderr=log, start_new_session=True)
        if self.background:
            with contextlib.suppress(OSError):    # with autogroups, nice only ranks the processes within one session: sched(7)
                pathlib.Path("/proc/%d/autogroup" % self.process.pid).write_text(BACKGROUND_NICENESS, encoding="ascii")

    def ended(self) -> bool:
        assert self.process is not None
        if self.process.poll() is None:
            if time.monotonic() - self.begun < self.limit:
                return False
            self.process.terminate()
            self.process.wait()
            with open(self.log, "a", encoding="utf-8") as log:
                log.write("\nFAIL still running after %d s\n0 passed, 1 failed\n" % self.limit)
        self.took = time.monotonic() - self.begun
        used = pathlib.Path(str(self.log) + ".cpu")
        if used.exists():
            self.cpu = float(used.read_text(encoding="ascii"))
            used.unlink()
        self.verdict = self.judge(self.process.returncode)
        return True

    def judge(self, code: int) -> Verdict:
        """A suite also fails if it has no summary, counts nothing, or exits with an error that it doesn't name."""
        if not self.is_suite:
            return Verdict(0, int(code != 0), 0)
        found = SUMMARY.findall(self.output())
        passed, failed, skipped = (int(n or 0) for n in found[-1]) if found else (0, 1, 0)
        skipped = max(skipped, len(self.lines(SKIP)))
        return Verdict(passed, max(failed, int(code != 0 or passed + skipped == 0)), skipped)

    def output(self) -> str:
        return self.log.read_text(encoding="utf-8", errors="replace") if self.process else ""

    def lines(self, pattern: re.Pattern[str]) -> list[str]:
        return [line[:1000] for line in self.output().splitlines() if pattern.match(line)]

    def failures(self) -> list[str]:
        """The lines that best explain a failure."""
        return (not self.apart and self.is_suite and self.lines(FAILURE)[:20]) or self.output().splitlines()[-40:]
