"""Access to what the pages are generated from: the built programs, their tables, and the declarations in the tree."""

import functools
import json
import os
import subprocess
import tomllib
from collections.abc import Iterable
from pathlib import Path
from typing import Any

import yaml

HERE = Path(__file__).resolve().parent
ROOT = HERE.parents[1]
Row = dict[str, Any]


class SourceError(Exception):
    """A source is missing, or disagrees with another. The message says what to correct."""


class Build:
    """A CMake build directory."""

    def __init__(self, directory: Path) -> None:
        self.directory = directory

    def run(self, program: str, *arguments: str) -> str:
        """Returns the program's output. The user's environment and profile don't affect it."""
        environment = {"PATH": os.environ.get("PATH", os.defpath), "ASAN_OPTIONS": "detect_leaks=0"}
        try:
            done = subprocess.run([self.directory.resolve() / program, *arguments], cwd=HERE, env=environment,
                                  stdin=subprocess.DEVNULL, capture_output=True, encoding="utf-8", check=False)
        except OSError as error:
            raise SourceError(f"{error}. Run: cmake --build {self.directory}") from error
        if done.returncode != 0:
            raise SourceError(f"{program} {' '.join(arguments)} exited with {done.returncode}: {done.stderr}")
        return done.stdout

    @functools.cached_property
    def _rows(self) -> list[Row]:
        return [json.loads(line) for line in self.run("reference/rq-tables").splitlines()]

    def table(self, name: str) -> dict[str, Row]:
        """The rows of one table of tables.c, by name and in their order."""
        return {row["name"]: row for row in self._rows if row["table"] == name}


@functools.cache
def openapi() -> Row:
    return dict(yaml.load((ROOT / "docs/openapi.yaml").read_text(encoding="utf-8"), yaml.CSafeLoader))


def declaration(name: str) -> Row:
    return tomllib.loads((HERE / name).read_text(encoding="utf-8"))


def require_same(first: Iterable[str], second: Iterable[str], what: str) -> None:
    if differing := set(first) ^ set(second):
        raise SourceError(f"{what} differ in {', '.join(sorted(differing))}")


def see_also(kind: str, names: Iterable[str]) -> dict[str, str]:
    """The sentence that links each name to its page in the manual, from see-also.toml. It is empty if there is none."""
    sentences = dict.fromkeys(names, "")
    for link, subjects in declaration("see-also.toml")[kind].items():
        for subject in subjects:
            if subject not in sentences:
                raise SourceError(f"packaging/reference/see-also.toml: {subject} is not one of the {kind}")
            sentences[subject] = f"See {link}."
    return sentences
