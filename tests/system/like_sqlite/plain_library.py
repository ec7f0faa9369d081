"""Unpatched SQLite, of the version that rq embeds, as a shared library. Importing this module doesn't import sqlite3."""

import ctypes
import hashlib
import os
import pathlib
import re
import subprocess

OPTIONS = ("-O0", "-w", "-shared", "-fPIC", "-Wl,-Bsymbolic", "-DSQLITE_THREADSAFE=2", "-DSQLITE_DEFAULT_MEMSTATUS=0",
           "-DSQLITE_ENABLE_FTS5", "-DSQLITE_ENABLE_RTREE", "-DSQLITE_ENABLE_MATH_FUNCTIONS")
PINS = pathlib.Path(__file__).resolve().parents[3] / "packaging/SourcePins.cmake"
VERSION = re.search(r"sqlite_version (\d[\d.]+)", PINS.read_text(encoding="utf-8"))[1]


def build():
    """Compiles the source that rq's build has put into the user's cache, once. Returns the library's path."""
    cache = os.path.join(os.environ.get("XDG_CACHE_HOME") or os.path.expanduser("~/.cache"), "rq")
    path = os.path.join(cache, "plain-sqlite-%s-%s.so" % (VERSION, hashlib.sha256(repr(OPTIONS).encode()).hexdigest()[:8]))
    if not os.path.exists(path):
        partial = "%s.%d" % (path, os.getpid())
        subprocess.run(["cc", *OPTIONS, os.path.join(cache, "sqlite-" + VERSION, "sqlite3.c"), "-lm", "-o", partial], check=True)
        os.rename(partial, path)
    return path


def use_for_sqlite3():
    """Makes the module sqlite3 run this library instead of Python's own, whose version may accept other statements.

    Call it before the first import of sqlite3. It has no effect on a Python that links SQLite statically."""
    ctypes.CDLL(build(), os.RTLD_GLOBAL)
    import sqlite3
    if sqlite3.sqlite_version != VERSION:
        print("This Python keeps its SQLite %s. A failure may be a difference from rq's %s." % (sqlite3.sqlite_version, VERSION), flush=True)
