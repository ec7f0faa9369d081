#!/usr/bin/env python3
"""Runs clang-tidy, ESLint, tsc, go vet, Checkstyle and mypy on the files created after release 0.3.

Older files are exempt, even after a move. The linters also check tests; the type checkers (tsc, mypy) do not.
`./check "new code"` installs the tools and runs this.
"""

import argparse
import concurrent.futures
import json
import os
import pathlib
import re
import shlex
import shutil
import subprocess
import sys
import tempfile
from collections.abc import Callable
from typing import NamedTuple

import java_tools
import new_files
import node_tools

ROOT = pathlib.Path(__file__).resolve().parents[2]
BASE = "90f0cd721d16dc98c91b212c6ddd6a431eedec0e"  # release 0.3
LATEST_RELEASE = "2507c92f72a293bf2cbd355ff36055e8d0d0ccf5"  # 0.7
CLANG_TIDY = "clang-tidy-22"


class Tree(NamedTuple):
    root: pathlib.Path
    build: pathlib.Path  # has compile_commands.json and the generated headers
    analyzer: bool = True  # clang-tidy includes the static analyzer, which takes most of its time


class Tool(NamedTuple):
    name: str
    suffixes: tuple[str, ...]
    checks_tests: bool
    findings: Callable[[Tree, list[str]], str]  # empty if the files pass
    missing: Callable[[], str | None] = lambda: None  # a toolchain that ./check does not install
    is_slow: bool = False


def complaints(command: list[str | pathlib.Path], cwd: pathlib.Path) -> str:
    """The output of a command if it fails, otherwise an empty string."""
    try:
        done = subprocess.run(command, cwd=cwd, stdout=subprocess.PIPE, stderr=subprocess.STDOUT, text=True, check=False)
    except FileNotFoundError:
        return '%s is not installed. Run ./check "new code" to install it.\n' % command[0]
    return "" if done.returncode == 0 else done.stdout or "%s exited with code %d\n" % (command[0], done.returncode)


def without_cleanup_variables(output: str, source: str) -> str:
    """The analyzer does not know that RQ_CLEANUP reads and frees a variable, and reports leaks and dead stores for it."""
    cleaned = set(re.findall(r"RQ_CLEANUP\(\w+\)[^=;]*?(\w+)\s*[=;]", source))
    findings = re.split(r"^(?=\S+:\d+:\d+: error: )", re.sub(r"^\d+ warnings? generated\.\n", "", output, flags=re.M), flags=re.M)
    kept = "".join(text for text in findings
                   if not (found := re.match(r"\S+ error: (?:Potential leak of memory pointed to by|Value stored to) '(\w+)", text)) or found[1] not in cleaned)
    return kept if any(findings) else output


def include_flags(path: pathlib.Path, commands: list[dict[str, str]]) -> list[str]:
    """A header borrows the flags of a source with a similar name, which may belong to another service. Adds those of a source next to it.
    Fuzzers are not in this build either: fuzz_SERVICE_NAME.c gets the flags of that service, and other files there the gateway's."""
    home = path.parent if path.suffix == ".h" else None
    if path.parent.name == "fuzz":
        services = path.parents[2] / "services"
        home = next((service for service in services.glob("*") if path.name.startswith("fuzz_%s_" % service.name)), services / "gateway")
    neighbor = next((c for c in commands if os.path.dirname(c["file"]) == str(home)), {}) if home else {}
    words = shlex.split(neighbor.get("command", "").replace(" -isystem ", " -isystem"))
    return ["--extra-arg-before=" + word for word in words if word.startswith(("-I", "-isystem"))]


def clang_tidy(tree: Tree, names: list[str]) -> str:
    if not (tree.build / "compile_commands.json").exists():
        return "%s has no compile_commands.json. Pass --build with a directory built with -DRQ_TESTS=ON.\n" % tree.build

    commands = json.loads((tree.build / "compile_commands.json").read_text())

    checks = [] if tree.analyzer else ["--checks=-clang-analyzer-*"]

    def check(batch: list[str]) -> str:
        # Compiler warnings are the build's job.
        output = complaints([CLANG_TIDY, "--quiet", "--config-file", ROOT / ".clang-tidy", "-p", tree.build, "--extra-arg=-w",
                             *checks, *include_flags(tree.root / batch[0], commands), *batch], tree.root)
        return without_cleanup_variables(output, (tree.root / batch[0]).read_text()) if tree.analyzer else output

    # Without the analyzer, whose findings are filtered by file, starting clang-tidy takes half of the time. So files share a process.
    batches: dict[object, list[str]] = {}
    for name in names:
        batches.setdefault(name if tree.analyzer else (*name.split("/")[:2], *include_flags(tree.root / name, commands)), []).append(name)

    with concurrent.futures.ThreadPoolExecutor(int(os.environ.get("RQ_TEST_CORES") or len(os.sched_getaffinity(0)))) as pool:
        return "".join(pool.map(check, sorted(batches.values(), key=len, reverse=True)))


def eslint(tree: Tree, names: list[str]) -> str:
    tools = node_tools.install()
    return complaints([tools / "node_modules/.bin/eslint", "--config", tools / "eslint.config.mjs", "--max-warnings", "0", *names], tree.root)


def tsc(tree: Tree, names: list[str]) -> str:
    with tempfile.TemporaryDirectory() as directory:
        project = pathlib.Path(directory) / "tsconfig.json"
        project.write_text(json.dumps({"extends": str(ROOT / "tests/lint/tsconfig.json"), "include": [], "files": [str(tree.root / name) for name in names]}))
        output = complaints([node_tools.install() / "node_modules/.bin/tsc", "--pretty", "false", "--project", project], tree.root)
    return without_old_files(output, r"([^\s(]+\.[cm]?js)\(\d+,\d+\): ", names)


def without_old_files(output: str, location: str, names: list[str]) -> str:
    """Drops the findings, with their indented continuation lines, whose location names a file other than these."""
    findings = re.split(r"^(?=\S)", output, flags=re.M)
    return "".join(text for text in findings if not (found := re.match(location, text)) or os.path.normpath(found[1]) in names)


def go_vet(tree: Tree, names: list[str]) -> str:
    """go vet checks whole packages. A file outside a module, or excluded by a build constraint, is checked alone."""
    output = ""
    for directory in sorted({(tree.root / name).parent for name in names}):
        new = [path.name for name in names if (path := tree.root / name).parent == directory]
        listed = subprocess.run(["go", "list", "-e", "-f", "{{range .GoFiles}}{{.}} {{end}}{{range .CgoFiles}}{{.}} {{end}}"
                                 "{{range .TestGoFiles}}{{.}} {{end}}{{range .XTestGoFiles}}{{.}} {{end}}"],
                                cwd=directory, capture_output=True, text=True, check=False).stdout.split()
        for target in sorted({"." if name in listed else name for name in new}):
            text = re.sub(r"^# .*\n", "", complaints(["go", "vet", target], directory), flags=re.M)
            # With -trimpath, a cached finding names the checkout in which it was first made.
            text = re.sub(r"^\S*/([^\s:/]+\.go)(?=:\d+:\d+: )", lambda found: found[1] if found[1] in listed else found[0], text, flags=re.M)
            # Compile errors begin with "vet:" or name another directory, and are kept: the package was not analyzed.
            if text := without_old_files(text, r"((?:\./)?[^\s:/]+\.go):\d+:\d+: (?!no required module|missing go\.sum)", new):
                output += "in %s:\n%s" % (directory.relative_to(tree.root), text)
    return output


def checkstyle(tree: Tree, names: list[str]) -> str:
    if not shutil.which("mvn"):
        return 'Maven is not installed. Run ./check "new code" to install it.\n'
    return complaints([*java_tools.checkstyle(), "-c", ROOT / "tests/lint/checkstyle.xml", *names], tree.root)


def mypy(tree: Tree, names: list[str]) -> str:
    program = shutil.which("mypy", path=ROOT / ".venv/bin") or "mypy"
    # One run per directory, because module names repeat. All scripts without a suffix have the same name, so each gets its own run.
    batches: dict[str, list[str]] = {}
    for name in names:
        batches.setdefault(os.path.dirname(name) if name.endswith(".py") else name, []).append(name)
    return "".join(complaints([program, "--strict", "--follow-imports", "silent",
                               "--cache-dir", tree.build / "mypy", *batch], tree.root) for batch in batches.values())


TOOLS = [
    Tool("clang-tidy", (".c", ".h"), True, clang_tidy, is_slow=True),
    Tool("ESLint", (".js", ".mjs", ".cjs"), True, eslint, node_tools.missing),
    Tool("tsc", (".js", ".mjs", ".cjs"), False, tsc, node_tools.missing),
    Tool("go vet", (".go",), True, go_vet, lambda: None if shutil.which("go") else "needs Go", is_slow=True),
    Tool("Checkstyle", (".java",), True, checkstyle),
    Tool("mypy", (".py",), False, mypy),
]


def suffix(path: pathlib.Path) -> str:
    """A Python script without a suffix counts as .py."""
    with open(path, "rb") as f:
        return path.suffix or (".py" if re.match(rb"#!.*\bpython", f.readline(200)) else "")


def files_for(tool: Tool, root: pathlib.Path, names: list[str]) -> list[str]:
    return [name for name in names if suffix(root / name) in tool.suffixes and (tool.checks_tests or "tests" not in name.split("/"))]


def check(tree: Tree, base: str, under: list[str], release: str | None = None) -> int:
    """Prints the findings and a summary that counts tools. Returns the exit code. Slow tools omit files that are unchanged since release."""
    try:
        names = new_files.created_after(tree.root, base)
        unchanged = new_files.unchanged_since(tree.root, release) if release else set()
    except new_files.UnknownHistory as e:
        print("SKIP cannot tell which files are new: the history since commit %.8s is needed (%s). "
              "Use a full Git clone, or run git fetch --unshallow." % (base, e))
        print("0 passed, 0 failed, %d skipped" % len(TOOLS))
        return 0
    if under:
        names = [name for name in names if any((tree.root / name).is_relative_to(path) for path in under)]
    passed = failed = skipped = 0
    for tool in TOOLS:
        files = [name for name in files_for(tool, tree.root, names) if not tool.is_slow or name not in unchanged]
        if not files:
            print("%s: no new files" % tool.name)
        elif why := tool.missing():
            print("SKIP %s: %s" % (tool.name, why))
            skipped += 1
        elif findings := tool.findings(tree, files):
            print("FAIL %s:\n%s" % (tool.name, findings), flush=True)
            failed += 1
        else:
            print("%s: %d checked" % (tool.name, len(files)), flush=True)
            passed += 1
    print("%d passed, %d failed, %d skipped" % (passed, failed, skipped))
    return int(failed > 0)


def main() -> int:
    parser = argparse.ArgumentParser(description=__doc__.splitlines()[0])
    parser.add_argument("paths", metavar="PATH", nargs="*", help="check only the new files among these files and directories")
    parser.add_argument("--build", type=pathlib.Path, default=ROOT / "build-check", help="a finished build with -DRQ_TESTS=ON (default: build-check)")
    parser.add_argument("--changed", action="store_true", help="run clang-tidy and go vet only on the new files that changed since the latest release")
    parser.add_argument("--no-analyzer", action="store_true", help="run clang-tidy without its static analyzer")
    args = parser.parse_args()
    if absent := [path for path in args.paths if not os.path.exists(path)]:
        parser.error("no such file or directory: %s" % ", ".join(absent))
    return check(Tree(ROOT, args.build.resolve(), not args.no_analyzer), BASE, [os.path.realpath(path) for path in args.paths], LATEST_RELEASE if args.changed else None)


if __name__ == "__main__":
    sys.exit(main())
