#!/usr/bin/env python3
"""Scripts of the sqlite3 shell, run by it and by rqsql: output, exit status and database are the same.

They are in sqlite3_scripts.txt: ==== and a name begin each. One that differs says so in its first line, "# differs: words", with the words by which docs/shell.md tells why.
--script takes a part of a name.
"""

import os
import sqlite3
import subprocess
import sys
import tempfile

sys.path.insert(0, os.path.join(os.path.dirname(os.path.abspath(__file__)), ".."))
import cases
import guide_form

HERE = os.path.dirname(os.path.abspath(__file__))
MARK = "# differs: "


def scripts():
    with open(os.path.join(HERE, "sqlite3_scripts.txt"), encoding="utf-8") as f:
        parts = f.read().split("==== ")[1:]
    for part in parts:
        name, text = part.split("\n", 1)
        reason, text = text.split("\n", 1) if text.startswith(MARK) else ("", text)
        yield name, reason[len(MARK):], text


def content(path):
    """The text of all that a database has."""
    db = sqlite3.connect(path)
    version = db.execute("PRAGMA user_version").fetchone()
    db.close()
    text = subprocess.run(["sqlite3", path, ".dump"], capture_output=True, text=True, check=True).stdout
    return version, text.replace('(\n"', '("') # as .import of sqlite3 makes a table


def run(command, text, folder):
    done = subprocess.run(command, input=text.encode(), capture_output=True, cwd=folder, timeout=120, env={**os.environ, "LC_ALL": "C.UTF-8"}, check=False)
    return done.returncode, done.stdout.decode(), done.stderr.decode()


def by_both(program, text, folder, bails):
    """Returns what came of it, by sqlite3 and by rqsql: exit status, output and database; and the errors of rqsql."""
    ours, theirs = os.path.join(folder, "ours"), os.path.join(folder, "theirs")
    os.makedirs(ours)
    os.makedirs(theirs)
    wanted = run(["sqlite3", "-batch", *(["-bail"] if bails else []), "../their.db"], text, theirs)
    empty = os.path.join(folder, "empty.db")
    db = sqlite3.connect(empty)
    db.execute("VACUUM")
    db.close()
    run([*program, ".restore " + empty], "", folder)
    got = run([*program, "-batch", "-list", "-noheader", *([] if bails else ["-cmd", ".bail off"])], text, ours)
    run([*program, ".backup our.db"], "", folder)
    return (*wanted[:2], content(os.path.join(folder, "their.db"))), (*got[:2], content(os.path.join(folder, "our.db"))), got[2]


def all_scripts(case):
    with open(os.path.join(HERE, "../../../docs/shell.md"), encoding="utf-8") as f:
        manual = f.read()
    node = case.node("n1")
    node.wait_ready()
    program = [os.path.join(os.path.dirname(os.path.abspath(case.args.rqd)), "rqsql"), guide_form.url(node)]
    os.environ.update(guide_form.owner(node))
    count = 0
    for name, reason, text in scripts():
        if case.args.script not in name:
            continue
        with tempfile.TemporaryDirectory() as folder:
            wanted, got, errors = by_both(program, text, folder, bails=False)
        if wanted[0] != 0 and not reason:
            with tempfile.TemporaryDirectory() as folder:
                stopped = by_both(program, text, folder, bails=True)
            case.check(stopped[0] == stopped[1], "%s, up to its first error:\n  sqlite3 %r\n  rqsql   %r\n  %s" % (name, *stopped))
        count += 1
        if reason:
            case.check(wanted != got, "%s: it doesn't differ any more" % name)
            case.check(reason in manual, "%s: docs/shell.md says why it differs (%s)" % (name, reason))
        else:
            case.check(wanted == got, "%s:\n  sqlite3 %r\n  rqsql   %r\n  %s" % (name, wanted, got, errors))
    case.check(count > 0, "there are scripts")


if __name__ == "__main__":
    parser = cases.arguments(__doc__)
    parser.add_argument("--script", default="", help="only those with this in their names")
    sys.exit(cases.main([all_scripts], cases.Case, parser.parse_args()))
