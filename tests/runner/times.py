"""times.tsv: what each build and suite costs. ./check schedules by it, and --write-times updates it."""

import pathlib
from typing import NamedTuple

TABLE = pathlib.Path(__file__).resolve().with_name("times.tsv")
HEAD = "tier\tseconds\tcpu\tname\n"
DEFAULT_CPU_BUDGET = 1100    # seconds for ./check on a new machine, builds included: ten minutes on two cores


class Time(NamedTuple):
    seconds: float
    cpu: float

    @property
    def cores(self) -> float:
        return self.cpu / max(self.seconds, 1.0)


UNKNOWN = Time(60, 60)


def read() -> dict[tuple[str, str], Time]:
    """By tier and name."""
    rows = (line.split("\t") for line in TABLE.read_text(encoding="utf-8").splitlines()[1:])
    return {(tier, name): Time(float(seconds), float(cpu)) for tier, seconds, cpu, name in rows}


def write(times: dict[tuple[str, str], Time]) -> None:
    TABLE.write_text(HEAD + "".join("%s\t%.0f\t%.1f\t%s\n" % (tier, *time, name) for (tier, name), time in sorted(times.items())), encoding="utf-8")
