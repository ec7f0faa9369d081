"""Finds the files that were created after a given commit. A file that was only moved keeps its age."""

import os
import pathlib
import shutil
import subprocess
import tempfile

# Every rename is detected, however many files a commit touches.
CHANGES = ["--name-status", "-z", "--find-renames", "-l0", "--diff-filter=DR"]
# The lines of C that change when files move: includes of the project's headers, and include guards.
PATH_LINES = '^#(include "|(ifndef|define) RQ_[A-Z0-9_]+_H$)'


class UnknownHistory(Exception):
    """The checkout lacks the history that distinguishes new files from old ones."""


def git(root: pathlib.Path, *arguments: str, env: dict[str, str] | None = None) -> str:
    if not shutil.which("git"):
        raise UnknownHistory("git is not installed")
    done = subprocess.run(["git", *arguments], cwd=root, env=env, capture_output=True, text=True, check=False)
    if done.returncode != 0:
        raise UnknownHistory("git %s: %s" % (" ".join(arguments), done.stderr.strip() or "exit code %d" % done.returncode))
    return done.stdout


def fields(output: str) -> list[str]:
    return [field for field in output.split("\0") if field]


def follow(old: set[str], changes: str) -> None:
    """Applies deletions and renames, in the format of CHANGES, to a set of paths."""
    words = iter(fields(changes))
    for status in words:
        source = next(words)
        target = next(words) if status.strip().startswith("R") else None
        if source in old:
            old.remove(source)
            if target:
                old.add(target)


def created_after(root: pathlib.Path, base: str) -> list[str]:
    """Paths relative to root, including files that are not committed yet. Raises UnknownHistory."""
    if not (root / ".git").exists():
        raise UnknownHistory("this is not a Git checkout")
    git(root, "merge-base", "--is-ancestor", base, "HEAD")
    old = set(fields(git(root, "ls-tree", "-r", "-z", "--name-only", base)))
    # Commit by commit: a file that was moved and later rewritten no longer resembles its first version.
    follow(old, git(root, "log", "--reverse", "--first-parent", "--diff-merges=first-parent", "--format=", *CHANGES, base + "..HEAD"))
    with tempfile.TemporaryDirectory() as directory:
        # Git detects a rename only if the index has the new path. A copy leaves the user's index untouched.
        index = shutil.copy2(root / git(root, "rev-parse", "--git-path", "index").strip(), directory)
        env = {**os.environ, "GIT_INDEX_FILE": index}
        git(root, "add", "--intent-to-add", ".", env=env)
        follow(old, git(root, "diff", *CHANGES, "HEAD", env=env))
        present = fields(git(root, "ls-files", "-z", env=env))
    return sorted(name for name in set(present) - old if (root / name).is_file() and not (root / name).is_symlink())


def unchanged_since(root: pathlib.Path, commit: str) -> set[str]:
    """The files that still have the content that they had in this commit, except for PATH_LINES. They may have moved. Raises UnknownHistory."""
    unchanged = set(fields(git(root, "ls-tree", "-r", "-z", "--name-only", commit)))
    words = iter(fields(git(root, "diff", "--numstat", "-z", "--find-renames", "-l0", "--ignore-matching-lines=" + PATH_LINES, commit)))
    for word in words:
        added, deleted, name = word.split("\t", 2)
        source, target = (name, name) if name else (next(words), next(words))
        if source in unchanged:
            unchanged.remove(source)
            if added == deleted == "0":
                unchanged.add(target)
    return unchanged
