"""Lists the files that the linters read, in a Git checkout and in a source archive."""

import fnmatch
import os
import pathlib
import shutil
import subprocess

# A release's source archive adds the last two.
NOT_SOURCE = ["/.git/", "/third_party/", "/COMMIT"]


def tracked(root: pathlib.Path) -> list[str]:
    if not (root / ".git").exists() or not shutil.which("git"):
        return []
    return subprocess.run(["git", "ls-files", "-z"], cwd=root, capture_output=True, text=True, check=False).stdout.split("\0")[:-1]


def not_ignored(root: pathlib.Path) -> list[str]:
    """Understands what .gitignore uses: a pattern for one name, anchored by a leading slash, or limited to directories by a trailing one."""
    patterns = (root / ".gitignore").read_text().split() + NOT_SOURCE
    found = []
    for path, directories, files in os.walk(root):
        here = [p.removeprefix("/") for p in patterns if path == str(root) or not p.startswith("/")]
        directories[:] = [name for name in directories if not any(fnmatch.fnmatch(name, p.removesuffix("/")) for p in here)]
        found += [os.path.relpath(os.path.join(path, name), root) for name in files if not any(fnmatch.fnmatch(name, p) for p in here)]
    return found


def names(root: pathlib.Path) -> list[str]:
    """Paths relative to root. In a checkout, a file counts once it is added: notes and leftovers don't fail a run."""
    return sorted(name for name in tracked(root) or not_ignored(root) if (root / name).is_file())
