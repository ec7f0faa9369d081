#!/usr/bin/env python3
"""A schema that uses REGEXP and the UUID functions works wherever rq opens a database or a copy of it."""

import argparse
import contextlib
import os
import pathlib
import sqlite3
import sys

sys.path.insert(0, os.path.join(os.path.dirname(os.path.abspath(__file__)), ".."))
import cases
from backup.moments import STORED, Case
from cluster_nodes import ask, document, execute, query, wait_for
from replication.membership import control, join_list

SCHEMA = r"""CREATE TABLE t(id TEXT PRIMARY KEY DEFAULT (uuid4()), v CHECK(v REGEXP '^\w+$'),
    bytes BLOB NOT NULL AS (uuid_blob(id)), digits AS (v REGEXP '\d') STORED);
CREATE UNIQUE INDEX numbers ON t(uuid_str(id)) WHERE v REGEXP '\d'"""
INSERT = "INSERT INTO t(v) VALUES('a'), ('b2')"
ROWS = "SELECT * FROM t ORDER BY id"
BASES = ("", "/databases/shop")


def rqctl(c, node, *words):
    code, output, errors = control(c, node, *words)
    c.check(code == 0, "rqctl %s: %s%s" % (words, output, errors))
    return errors


def fill(node):
    ask(node, "PUT", BASES[1])
    return [execute(node, SCHEMA, INSERT, params="raft_index", base=base or "/databases/default")["raft_index"] for base in BASES][-1]


def content(node):
    return [query(node, ROWS, "linearizable", base=base) for base in BASES]


def check_restores(c, node):
    files = (["--database", "shop", "--to", node.work_dir + "/one.db"], ["--all", "--to", node.work_dir + "/all.tar"])
    for code, said in (c.verify(), *(c.command(*words) for words in files)):
        c.check(code == 0 and "incomplete" not in said, said)
    restored = c.restore("restored")
    c.check(content(restored) == content(node), "the restored rows")
    execute(restored, INSERT)


def automatic_backup(c):
    node = c.cluster(1, continuous=False, vacuum=True, interval="100ms")[0]
    fill(node)
    ask(node, "PUT", "/databases/zebra")
    wait_for("the backup", STORED, lambda: "zebra" in c.verify()[1])
    check_restores(c, node)


def continuous_backup(c):
    node = c.cluster(1)[0]
    index = fill(node)
    wait_for("the backup", STORED, lambda: c.stored_index() >= index)
    check_restores(c, node)


def damage_and_other_dialects(c):
    """An index that an extension's REGEXP built is no damage, but a bad page is."""
    c.write_config(continuous=False)
    os.makedirs(c.objects)
    with contextlib.closing(sqlite3.connect(":memory:")) as db:
        db.create_function("regexp", 2, lambda *_: 0, deterministic=True)
        db.executescript("CREATE TABLE t(v); CREATE INDEX i ON t(v REGEXP 'a'); INSERT INTO t VALUES('a')")
        sound = db.serialize()
    for data, wanted in ((sound, "incomplete"), (sound[:-4096] + bytes(4096), "damaged")):
        pathlib.Path(c.objects, "db.sqlite.gz").write_bytes(data)
        code, said = c.verify()
        c.check((code == 0) == (data is sound) and wanted in said, said)


def archives_and_mirrors(c):
    node = c.started(1)[0]
    fill(node)
    execute(node, "CREATE TABLE other(v DEFAULT (theirs()))", base=BASES[1])
    before = content(node)
    for write, read, name in ((["backup", "--all"], ["--all"], "all.tar"), (["backup"], [], "one.db"), (["mirror", "--once"], [], "mirror.db")):
        path = os.path.join(node.work_dir, name)
        rqctl(c, node, *write, path)
        execute(node, INSERT)
        said = rqctl(c, node, "load", "--yes", *read, path)
        c.check(content(node) == before, "the rows of " + name)
        c.check(("database shop: " in said and "theirs()" in said) == bool(read) and "uuid" not in said, "the warning: " + said)
    rqctl(c, node, "mirror", "--once", path)


def history_and_forks(c):
    node = c.started(1)[0]
    index = fill(node)
    before = content(node)
    for base, rows in zip(BASES, before, strict=True):
        for sql in ("DELETE FROM t", "UPDATE t SET v = 'c3'"):
            mistake = execute(node, sql, params="raft_index", base=base)["raft_index"]
            c.check(query(node, ROWS, "weak", "as_of=%d" % index, base=base) == rows, "as_of")
            for method in ("GET", "POST"):
                document(ask(node, method, base + "/db/undo?from=%d" % mistake))
            c.check(query(node, ROWS, base=base) == rows, "undo of " + sql)
        for params in ("", "?as_of=%d" % index):
            branch = document(ask(node, "POST", base + "/db/branches" + params))["branch"]
            execute(node, INSERT, params="branch=" + branch, base=base)
            document(ask(node, "POST", base + "/db/branches/%s/apply" % branch))
            c.check(set(query(node, ROWS, "weak", "branch=" + branch, base=base)) <= set(query(node, ROWS, base=base)), "a branch")
    for name, words, count in (("now", [], 8), ("earlier", ["--as-of", str(index)], 4)):
        rqctl(c, node, "database", "fork", "shop", name, *words)
        execute(node, INSERT, base="/databases/" + name)
        c.check(len(query(node, ROWS, base="/databases/" + name)) == count, "the fork " + name)
    dropped = execute(node, "DROP TABLE t", params="raft_index")["raft_index"]
    rqctl(c, node, "undo", "--yes", str(dropped))
    c.check(len(query(node, ROWS)) == 6, "undo of DROP TABLE")


def snapshot_and_consistency(c):
    """A restored node has no log, so a node that joins needs a snapshot."""
    source = c.cluster(1)[0]
    index = fill(source)
    wait_for("the backup", STORED, lambda: c.stored_index() >= index)
    node = c.restore("restored")
    late = c.node("late", "-join", join_list([node]))
    late.wait_ready()
    for base in BASES:
        execute(node, INSERT, base=base)
    c.check(content(late) == content(node), "the rows after a snapshot")
    rqctl(c, node, "consistency")


if __name__ == "__main__":
    sys.exit(cases.main([automatic_backup, continuous_backup, damage_and_other_dialects, archives_and_mirrors, history_and_forks, snapshot_and_consistency],
                        Case, cases.arguments(__doc__).parse_args(namespace=argparse.Namespace(seed=0))))
