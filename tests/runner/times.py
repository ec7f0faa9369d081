"""The table of tests/README.md: how long each suite takes, and how much of a processor. ./check plans by it and writes it."""

import pathlib
import re
from typing import NamedTuple

README = pathlib.Path(__file__).resolve().parents[1] / "README.md"
HEAD = "| suite or build | seconds | of processor | budget |\n|---|---:|---:|---:|\n"
ROW = re.compile(r"^\| (.+?) \| (\d+) \| (\d+) \| \d* \|$")


class Time(NamedTuple):
    seconds: float
    cpu: float

    @property
    def cores(self) -> float:
        return max(0.05, self.cpu / max(self.seconds, 1.0))


UNKNOWN = Time(60, 25)


def read() -> dict[str, Time]:
    rows = (ROW.match(line) for line in README.read_text(encoding="utf-8").splitlines())
    return {row[1]: Time(int(row[2]), int(row[3])) for row in rows if row}


def write(times: dict[str, Time], budgets: dict[str, int]) -> None:
    """Builds have no budget."""
    text = README.read_text(encoding="utf-8")
    begin = text.index(HEAD) + len(HEAD)
    end = begin
    while text.startswith("| ", end):
        end = text.index("\n", end) + 1
    rows = ["| %s | %.0f | %.0f | %s |\n" % (name, *times[name], budgets.get(name, "")) for name in sorted(times, key=lambda n: -times[n].seconds)]
    README.write_text(text[:begin] + "".join(rows) + text[end:], encoding="utf-8")
