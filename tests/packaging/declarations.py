#!/usr/bin/env python3
"""Checks that packaging/commands/generate spreads a declaration to all files, and rejects bad ones, in a copy of the tree."""

import shutil
import subprocess
import sys
import tempfile
from pathlib import Path

ROOT = Path(__file__).resolve().parents[2]
COPIED = ("common/config", "services/launch", "packaging/commands", "packaging/completion", "packaging/man", "services/client", "services/doctor", "services/proxy", "services/rqctl", "services/rqsql")
SOURCE = "services/rqctl/commands.toml"
COMMAND = '[[group.command]]\nname = "debug probe"\narguments = "FILE [on|off]"\nhelp = "a probe"\nrun = "control_probe"\n'
OPTION = '[[option]]\nname = "depth"\nvalue = "N"\ncommands = ["debug probe"]\nhelp = "how deep"\n'
EXPECTED = {
    "services/rqctl/tables.c": ['"debug probe"', ".least = 1, .most = 2", "OPTION_DEPTH"],
    "services/rqctl/task/tasks.h": ["void control_probe(", "OPTION_DEPTH"],
    "packaging/man/rqctl.1.in": [".It Cm debug probe Ar file Oo Cm on | Cm off Oc\nA probe.\n", ".It Fl -depth Ar n\nHow deep.\n"],
    "packaging/completion/rqctl.bash": ["bundle probe", "--depth"],
    "packaging/completion/_rqctl": ["bundle probe", "--depth="],
    "packaging/completion/rqctl.fish": ["bundle probe", "-l depth"],
}
MISTAKES = [
    (OPTION, "unknown commands ['debug probe']"),
    (COMMAND * 2, "declared twice"),
    (COMMAND + OPTION * 2, "declared twice"),
    (COMMAND + "questoin = 'Sure?'\n", "debug probe: unknown keys ['questoin']"),
    (COMMAND + OPTION + "since = 0.7\n", "--depth: since takes a version in quotes"),
    (COMMAND + "requires = ['watch']\n", "does not take"),
    (COMMAND + "forms = ['[--depth N]']\n", "a form has an option"),
    (COMMAND.replace("run", "done"), "needs either run or shell"),
    (COMMAND + OPTION + "letter = 'j'\n", "same letter"),
    (COMMAND + OPTION.replace("depth", "host"), "already has the options ['host']"),
    (COMMAND + OPTION.replace("depth", "watch"), "must agree"),
    (COMMAND + "manual = '''\n@unknown@\n'''\n", "unknown marker"),
]


def outcomes(tree):
    original = (tree / SOURCE).read_text()

    def generate(added, *arguments):
        (tree / SOURCE).write_text(original + added)
        done = subprocess.run([tree / "packaging/commands/generate", *arguments], capture_output=True, text=True, check=False)
        return done.returncode, done.stdout + done.stderr

    for added, message in MISTAKES:
        status, output = generate(added)
        yield status == 1 and message in output and "Traceback" not in output, f"{message}: {output}"
    yield generate("", "--check") == (0, ""), "rejected declarations write nothing"
    for attempt in ("first", "second"):
        status, output = generate(COMMAND + OPTION, "--check")
        yield status == 1 and {line.split()[0] for line in output.splitlines()} == set(EXPECTED), f"the {attempt} check names the stale files: {output}"
    yield generate(COMMAND + OPTION) == (0, ""), "a new command with an option"
    for name, texts in EXPECTED.items():
        yield all(text in " ".join((tree / name).read_text().split()) or text in (tree / name).read_text() for text in texts), f"{name} has {texts}"


def main():
    with tempfile.TemporaryDirectory() as directory:
        for name in COPIED:
            shutil.copytree(ROOT / name, Path(directory) / name)
        results = list(outcomes(Path(directory)))
    failures = [what for passed, what in results if not passed]
    for what in failures:
        print("FAIL", what)
    print(f"{len(results) - len(failures)} passed, {len(failures)} failed")
    return int(bool(failures))


if __name__ == "__main__":
    sys.exit(main())
