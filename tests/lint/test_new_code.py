#!/usr/bin/env python3
"""Each tool of new_code.py rejects a bad new file, accepts a good one, and ignores old files. Uses a scratch repository."""

import contextlib
import io
import json
import pathlib
import subprocess
import sys
import tempfile

import new_code
import new_files
import project_files

BAD_C = "#include <stdlib.h>\nint first(void) {\n        int *p = calloc(1, sizeof *p);\n        free(p);\n        return *p;\n}\n"
GOOD_C = """#include "base/cleanup.h"
int first(void) {
        RQ_CLEANUP(rq_freep) int *p = calloc(1, sizeof *p);
        return p ? *p : 0;
}
"""
BAD_HEADER = "#define TWICE(x) x * 2\n"
BAD_JS = "export function same() { return 1 == window.length; }\n"
ILL_TYPED_JS = "/** @type {number} */\nexport const count = 'many';\n"
BAD_GO = "package main\n\nfunc %s() {\n\tn := 1\n\tn = n\n}\n"
JAVA = "class %s {\n    boolean isEmpty(String text) {\n        return %s;\n    }\n}\n"
ILL_TYPED_PY = "count: int = 'many'\n"

OLD = {"c/old.c": BAD_C, "services/old.js": ILL_TYPED_JS + BAD_JS, "go/go.mod": "module example\n\ngo 1.19\n",
       "go/old.go": BAD_GO % "main", "packaging/old.py": ILL_TYPED_PY, "java/Old.java": JAVA % ("Old", 'text == ""')}
GOOD = {"c/good.c": GOOD_C, "services/good.js": 'import { count } from "./old.js";\nexport const next = count + 1;\n',
        "go/good.go": "package main\n\nfunc good() {}\n", "packaging/good.py": "import old\n\nnext_count: int = old.count + 1\n",
        "tests/ill_typed.js": ILL_TYPED_JS, "tests/ill_typed.py": ILL_TYPED_PY, "java/Good.java": JAVA % ("Good", "text.isEmpty()")}
# tool: {path: (content, what the finding says)}
BAD = {
    "clang-tidy": {"tests/bad.c": (BAD_C, "Use of memory after it is released"), "c/bad.h": (BAD_HEADER, "bugprone-macro-parentheses"),
                   "c/leak.c": (GOOD_C.replace("RQ_CLEANUP(rq_freep) ", ""), "Potential leak")},
    "ESLint": {"tests/bad.js": (BAD_JS, "eqeqeq")},
    "tsc": {"services/bad.js": (ILL_TYPED_JS, "TS2322")},
    "go vet": {"go/bad_test.go": (BAD_GO % "bad", "self-assignment"), "tests/alone.go": (BAD_GO % "main", "self-assignment")},
    "Checkstyle": {"tests/Bad.java": (JAVA % ("Bad", 'text == ""'), "[StringLiteralEquality]"),
                   "java/Wide.java": (JAVA % ("Wide", " " * 120 + "true"), "[LineLength]"),
                   "java/Star.java": ("import java.util.*;\n" + JAVA % ("Star", "true"), "[AvoidStarImport]")},
    "mypy": {"packaging/script": ("#!/usr/bin/env python3\n" + ILL_TYPED_PY, "[assignment]"),
             "packaging/a.py": (ILL_TYPED_PY, "[assignment]"), "packaging/b.py": (ILL_TYPED_PY, "[assignment]")},
}

results = []


def expect(what, ok, seen):
    results.append(bool(ok))
    if not ok:
        print("FAIL %s: %s" % (what, seen))


def write(root, files):
    for name, text in files.items():
        (root / name).parent.mkdir(parents=True, exist_ok=True)
        (root / name).write_text(text)


def commit(root):
    new_files.git(root, "add", "--all")
    new_files.git(root, "-c", "user.name=test", "-c", "user.email=test@example.com", "-c", "commit.gpgsign=false", "commit", "-qm", "Change files")
    return new_files.git(root, "rev-parse", "HEAD").strip()


def repository(root):
    write(root, OLD)
    new_files.git(root, "init", "-q")
    return commit(root)


def lint(root, base, release=None, analyzer=True):
    build = root.parent / "build"
    commands = [{"directory": str(root), "file": str(path), "arguments": ["cc", "-I", str(new_code.ROOT / "common"), "-c", str(path)]} for path in root.rglob("*.c")]
    write(build, {"compile_commands.json": json.dumps(commands)})
    with contextlib.redirect_stdout(io.StringIO()) as output:
        code = new_code.check(new_code.Tree(root, build, analyzer), base, [], release)
    return code, output.getvalue()


def tools_judge_new_files_only(root):
    base = repository(root)
    write(root, GOOD)
    code, output = lint(root, base)
    expect("good new files pass next to bad old ones", code == 0 and "no new files" not in output, output)

    for name in GOOD:
        (root / name).unlink()
    write(root, {name: text for files in BAD.values() for name, (text, _) in files.items()})
    code, output = lint(root, base)
    expect("bad new files fail", code == 1, output)
    skipped = 0
    for tool in new_code.TOOLS:
        if why := tool.missing():
            print("SKIP %s: %s" % (tool.name, why))
            skipped += 1
            continue
        findings = output.partition("FAIL %s:" % tool.name)[2].partition("\nFAIL ")[0]
        for name, (_, text) in BAD[tool.name].items():
            expect("%s rejects %s" % (tool.name, name), pathlib.Path(name).name in findings and text in findings, output)
    return skipped


def age_follows_a_file(root):
    base = repository(root)
    (root / "c/old.c").rename(root / "c/moved.c")
    (root / "packaging/old.py").unlink()
    write(root, {"c/copy.js": OLD["services/old.js"]})
    commit(root)
    write(root, {"c/moved.c": GOOD_C, "packaging/old.py": "created = 'again'\n"})
    commit(root)
    (root / "go/old.go").rename(root / "go/not committed.go")
    write(root, {"untracked.py": "pass\n"})
    before = new_files.git(root, "status", "--short")
    found = new_files.created_after(root, base)
    expect("moved files stay old, all others are new", found == ["c/copy.js", "packaging/old.py", "untracked.py"], found)
    expect("the index is untouched", new_files.git(root, "status", "--short") == before, before)

    for name, options in (("full", []), ("shallow", ["--depth", "1"])):
        subprocess.run(["git", "clone", "-q", *options, root.as_uri(), root.parent / name], check=True)
    found = new_files.created_after(root.parent / "full", base)
    expect("a fresh clone", found == ["c/copy.js", "packaging/old.py"], found)
    write(root.parent / "archive", OLD)
    for name in ("shallow", "archive"):
        code, output = lint(root.parent / name, base)
        expect("no history (%s) is skipped" % name, code == 0 and "SKIP cannot tell which files are new" in output and "\n0 passed, 0 failed" in output, output)


def clang_tidy_can_omit_released_files(root):
    base = repository(root)
    bad = OLD["c/old.c"]
    write(root, {"c/released.c": bad, "c/edited.c": bad})
    release = commit(root)
    write(root, {"c/edited.c": bad + "\n", "c/added.c": bad})
    code, output = lint(root, base, release)
    expect("only changed files are checked", code == 1 and "edited.c" in output and "added.c" in output and "released.c" not in output, output)


def a_move_is_no_change(root):
    def header(directory, name):
        return f'#ifndef RQ_{directory}_H\n#define RQ_{directory}_H\n#include "{directory}/other.h"\n' + "int %s(void);\n" % name * 20 + "#endif\n"

    repository(root)
    write(root, {"A/%s.h" % name: header("A", name) for name in ("moved", "edited")} | {"user.h": header("A", "user")})
    release = commit(root)
    new_files.git(root, "mv", "A", "B")
    write(root, {"B/moved.h": header("B", "moved"), "B/edited.h": header("B", "edited") + "int more;\n", "user.h": header("B", "user")})
    found = new_files.unchanged_since(root, release) - set(OLD)
    expect("new paths, includes and guards are no change", found == {"B/moved.h", "user.h"}, found)


def clang_tidy_can_omit_the_analyzer(root):
    base = repository(root)
    write(root, {"c/bad.c": BAD_HEADER + BAD_C})
    code, output = lint(root, base, analyzer=False)
    expect("only the other checks run", code == 1 and "bugprone-macro-parentheses" in output and "clang-analyzer" not in output, output)
    write(root, {"c/many/a.c": BAD_HEADER, "c/many/b.c": "int b;\n", "c/many/c.h": BAD_HEADER, "c/many/d.c": "int d;\n"})
    output = lint(root, base, analyzer=False)[1]
    expect("each file of a batch is checked", "many/a.c:" in output and "many/c.h:" in output, output)


def an_archive_has_the_files_of_its_checkout(root):
    write(root, {".gitignore": (new_code.ROOT / ".gitignore").read_text(), "build-notes": "", "c/build/kept.c": "", "build-check/made.c": "", "c/__pycache__/x": ""})
    repository(root)
    found = sorted(project_files.not_ignored(root))
    write(root, {"leftover.txt": ""})
    expect("both lists agree, without ignored and untracked files", found == project_files.names(root) and "c/build/kept.c" in found, found)


def main():
    with tempfile.TemporaryDirectory() as name:
        directory = pathlib.Path(name).resolve()
        age_follows_a_file(directory / "ages")
        clang_tidy_can_omit_released_files(directory / "release")
        a_move_is_no_change(directory / "moves")
        clang_tidy_can_omit_the_analyzer(directory / "analyzer")
        an_archive_has_the_files_of_its_checkout(directory / "files")
        skipped = tools_judge_new_files_only(directory / "tools")
    print("%d passed, %d failed, %d skipped" % (sum(results), len(results) - sum(results), skipped))
    return int(not all(results))


if __name__ == "__main__":
    sys.exit(main())
