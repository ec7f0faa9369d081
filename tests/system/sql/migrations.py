#!/usr/bin/env python3
"""What migration tools send to SQLite, sent to a node: each answer, the schema and the rows are to be those of a plain SQLite file.

The SQL of each tool stands in migrations/*.sql (its README says how it was recorded): a part behind each "-- request" is one request."""

import argparse
import glob
import itertools
import json
import os
import re
import sqlite3
import sys
import tempfile

HERE = os.path.dirname(os.path.abspath(__file__))
sys.path.insert(0, os.path.join(HERE, ".."))
from cluster_nodes import Refused, ask
from rqnode import HttpFailure, Node, NodeError, Tally, exit_on_sigterm

# What a tool asks when it connects, and a write may not: the node's library.
OF_THE_BUILD = re.compile(r"select sqlite_version\(", re.I)
STATE = ("SELECT type, name, tbl_name, sql FROM sqlite_schema ORDER BY name", "PRAGMA foreign_key_check", "PRAGMA integrity_check")


def statements_of(text):
    """Each ends with a semicolon at the end of a line."""
    statement = ""
    for line in text.splitlines(keepends=True):
        statement += line
        if sqlite3.complete_statement(statement) and line.rstrip().endswith(";"):
            if not OF_THE_BUILD.match(statement):
                yield statement
            statement = ""


def requests_of(path):
    with open(path, encoding="utf-8") as f:
        parts = re.split(r"^-- request\n", f.read(), flags=re.M)
    return [list(statements_of(part)) for part in parts if part.strip()]


def rows_of(result):
    return [tuple(row) for row in result.get("values") or []]


def is_same(result, rows):
    """Times are answered in a form of their own, as rqlite does."""
    times = [kind in ("date", "datetime", "timestamp") for kind in result.get("types") or []]
    got = rows_of(result)
    return len(got) == len(rows) and all(a == b or (is_time and b) for one, other in zip(got, rows) for a, b, is_time in zip(one, other, times))


def in_sqlite(path, foreign_keys, statements):
    """The answers of a connection of its own."""
    connection = sqlite3.connect(path, isolation_level=None)
    try:
        connection.execute("PRAGMA foreign_keys=%s" % foreign_keys)
        return [connection.execute(sql).fetchall() for sql in statements]
    finally:
        connection.close()


def content_of(path):
    names = in_sqlite(path, "ON", ["SELECT name FROM sqlite_schema WHERE type = 'table' ORDER BY name"])[0]
    return in_sqlite(path, "ON", [*STATE, *('SELECT rowid, * FROM "%s"' % name for (name,) in names)])


def compare(tally, name, node, path, foreign_keys, statements):
    wanted = in_sqlite(path, foreign_keys, statements)
    answer = json.loads(ask(node, "POST", "/db/request", statements).body)
    tally.check("error" not in answer, "%s: %s" % (name, answer.get("error")))
    for sql, rows, result in zip(statements, wanted, answer["results"]):
        same = "error" not in result and is_same(result, rows)
        tally.check(same, "%s: %s\nis %s\nnot %s" % (name, sql.strip(), result.get("error", rows_of(result)), rows))


def load(tally, name, node, path, foreign_keys, statements):
    in_sqlite(path, foreign_keys, statements)
    client = node.client()
    answer = client.request("POST", "/db/load", "".join(statements)).body.decode()
    client.close()
    tally.check("error" not in answer, "%s: %s" % (name, answer))


def run(tally, name, node, foreign_keys, recording, send):
    with tempfile.TemporaryDirectory(prefix="rqtest-") as folder:
        plain, ours = os.path.join(folder, "plain"), os.path.join(folder, "ours")
        for statements in requests_of(recording):
            send(tally, name, node, plain, foreign_keys, statements)
        with open(ours, "wb") as f:
            f.write(ask(node, "GET", "/db/backup").body)
        for got, wanted in itertools.zip_longest(content_of(ours), content_of(plain)):
            tally.check(got == wanted, "%s: it ends with\n%s\nnot\n%s" % (name, got, wanted))


def main():
    parser = argparse.ArgumentParser(description=__doc__.splitlines()[0])
    parser.add_argument("--rqd", default=os.path.join(HERE, "../../../build-package/bin/rqd"))
    parser.add_argument("--only", default="", help="recordings whose name has this")
    args = parser.parse_args()
    exit_on_sigterm()
    tally = Tally()
    for recording in sorted(glob.glob(os.path.join(HERE, "migrations", "*%s*.sql" % args.only))):
        for flags, foreign_keys, send in ((["-fk"], "ON", compare), (["-fk=false"], "OFF", compare), (["-fk"], "ON", load)):
            name = "%s, foreign keys %s, %s" % (os.path.basename(recording)[:-4], foreign_keys, "as a load" if send is load else "as requests")
            node = Node(args.rqd, flags=flags)
            try:
                node.start()
                node.wait_ready()
                run(tally, name, node, foreign_keys, recording, send)
            except (NodeError, HttpFailure, Refused, OSError, KeyError, ValueError, sqlite3.Error) as e:
                tally.check(False, "%s stopped: %s: %s" % (name, type(e).__name__, e))
            finally:
                node.remove()
    return tally.finish()


if __name__ == "__main__":
    sys.exit(main())
