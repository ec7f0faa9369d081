"""Asks the build's C compiler for constants and macro tables, including those that are private to a source file.

A probe includes the file, and passes each expression to an asm statement, so that its value appears in the assembly
output. Nothing is linked or run.
"""

import concurrent.futures
import json
import os
import re
import shlex
import subprocess
from collections import defaultdict
from collections.abc import Iterable
from pathlib import Path

from sources import ROOT, Build, SourceError

Constant = tuple[str, str]  # a file of the tree, and an expression

PROBE = """
/* Looks up a constant array of { id, value }. Without such a row, the result is not constant, and the probe fails. */
extern long long probe_missing;
#define VALUE_BY_ID(table, key) ({ \\
        long long found = probe_missing; \\
        _Pragma("GCC unroll 64") for (unsigned i = 0; i < sizeof table / sizeof table[0]; i++) \\
                found = table[i].id == key ? table[i].value : found; \\
        found; })
#define PROBE(index, value) __asm__ volatile("/* probe " #index " %0 */" : : "n"((long long) (value)));
"""


def component(file: str) -> str:
    """The directory whose files share their include paths."""
    return "/".join(Path(file).parent.parts[:2])


class Compiler:
    def __init__(self, build: Build) -> None:
        try:
            entries = json.loads((build.directory / "compile_commands.json").read_text(encoding="utf-8"))
        except OSError as error:
            raise SourceError(f"{error}. Pass a configured build directory as --build") from error
        self.commands: dict[str, list[str]] = defaultdict(list)
        for entry in entries:
            self.commands[component(os.path.relpath(os.path.realpath(entry["file"]), ROOT))].append(entry["command"])

    def _compile(self, file: str, code: str, *options: str) -> str:
        """Compiles code after this file, with the definitions and include paths of its component."""
        commands = self.commands.get(component(file))
        if not commands:
            raise SourceError(f"the build has no sources in the directory of {file}")
        flags = dict.fromkeys(re.findall(r'(?<= )(?:-[DI]|-isystem )(?:\\.|"(?:\\.|[^"\\])*"|[^\s"\\])+', " ".join(commands)))
        source = f'#include "{ROOT / file}"\n' + code
        done = subprocess.run([shlex.split(commands[0])[0], *shlex.split(" ".join(flags)), "-w", *options, "-o", "-", "-x", "c", "-"],
                              input=source, capture_output=True, encoding="utf-8", check=False)
        if done.returncode != 0:
            raise SourceError(f"the compiler rejects a reference to {file}:\n{done.stderr}")
        return done.stdout

    def _evaluate_unit(self, constants: list[Constant]) -> dict[Constant, int]:
        probes = "\n".join(f"PROBE({i}, {expression})" for i, (_, expression) in enumerate(constants))
        code = f"{PROBE}__attribute__((used)) static void probe_constants(void) {{\n{probes}\n}}\n"
        # -fwhole-program discards the file's own functions before they are optimized.
        assembly = self._compile(constants[0][0], code, "-S", "-O2", "-fwhole-program")
        return {constants[int(i)]: int(value) for i, value in re.findall(r"probe (\d+) [$#]?(-?\d+)", assembly)}

    def evaluate(self, constants: Iterable[Constant]) -> dict[Constant, int]:
        """Each file gets its own probe, because the names in different files may conflict."""
        units: dict[str, list[Constant]] = defaultdict(list)
        for file, expression in sorted(set(constants)):
            units[file].append((file, expression))
        with concurrent.futures.ThreadPoolExecutor(os.cpu_count()) as pool:
            return {constant: value for unit in pool.map(self._evaluate_unit, units.values()) for constant, value in unit.items()}

    def macro_table(self, file: str, macro: str, columns: int) -> list[list[str]]:
        """The first columns of an X macro's rows, as source text."""
        names = [f"c{i}" for i in range(columns)]
        code = f"#define PROBE({', '.join(names)}, ...) [{', '.join('#' + name for name in names)}],\nprobe_table {macro}(PROBE)\n"
        rows = self._compile(file, code, "-E", "-P").rpartition("probe_table")[2]
        return list(json.loads(f"[{rows.strip().rstrip(',')}]"))
