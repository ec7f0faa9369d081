"""Installs ESLint and TypeScript, at the versions in package-lock.json, into the user's cache."""

import fcntl
import hashlib
import os
import pathlib
import re
import shutil
import subprocess

HERE = pathlib.Path(__file__).resolve().parent
FILES = ("package.json", "package-lock.json", "eslint.config.mjs")
OLDEST_NODE = (26, 0)


def missing() -> str | None:
    """Why the tools cannot run on this machine, or None."""
    version = re.match(r"v(\d+)\.(\d+)", subprocess.getoutput("node --version"))
    if version and (int(version[1]), int(version[2])) >= OLDEST_NODE and shutil.which("npm"):
        return None
    return "needs npm and Node.js %d.%d or later" % OLDEST_NODE


def install() -> pathlib.Path:
    """Returns the directory that holds FILES and node_modules. Uses the network only the first time."""
    digest = hashlib.sha256(b"".join((HERE / name).read_bytes() for name in FILES)).hexdigest()[:16]
    directory = pathlib.Path(os.environ.get("XDG_CACHE_HOME") or pathlib.Path.home() / ".cache") / "rq" / ("node-tools-" + digest)
    directory.mkdir(parents=True, exist_ok=True)
    with open(directory / "lock", "wb") as lock:
        fcntl.flock(lock, fcntl.LOCK_EX)
        if not (directory / "installed").exists():
            for name in FILES:
                shutil.copy(HERE / name, directory)
            subprocess.run(["npm", "ci", "--no-audit", "--no-fund", "--ignore-scripts", "--loglevel", "error"], cwd=directory, check=True)
            (directory / "installed").touch()
    return directory
