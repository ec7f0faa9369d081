#!/usr/bin/env python3
"""Random statements through a session and through a connection of plain SQLite: the same answers and the same rows.

    tests/system/session/session_walk.py --rqd build-package/bin/rqd --seed 7 --seeds 1 --verbose
"""

import json
import os
import random
import sqlite3
import sys
from contextlib import closing

sys.path.insert(0, os.path.join(os.path.dirname(os.path.abspath(__file__)), ".."))
import cases
from session.hrana import Stream, execute, ready

SCHEMA = ("CREATE TABLE p(id INTEGER PRIMARY KEY, v UNIQUE)", "CREATE TABLE c(id INTEGER PRIMARY KEY, p REFERENCES p(id) ON DELETE CASCADE, n)",
          "CREATE TABLE late(id INTEGER PRIMARY KEY, p REFERENCES p(id) DEFERRABLE INITIALLY DEFERRED)",
          "CREATE TABLE seen(id INTEGER PRIMARY KEY, what, total)",
          "CREATE TRIGGER added AFTER INSERT ON c WHEN new.n % 3 = 0 BEGIN INSERT INTO seen(what, total) VALUES(last_insert_rowid(), total_changes()); UPDATE p SET v = v + 1000 WHERE id = new.p; END",
          "CREATE TRIGGER gone AFTER DELETE ON c BEGIN INSERT INTO seen(what, total) VALUES('gone', old.n); END",
          "CREATE VIEW numbers AS SELECT last_insert_rowid() AS id, changes() AS changed, total_changes() AS total")
ASK = "SELECT last_insert_rowid(), changes(), total_changes()"
PRAGMAS = "foreign_keys", "recursive_triggers", "ignore_check_constraints"


# Temporary objects, also some that hide others, and triggers from one database to the other.
TEMPORARY = ("CREATE TEMP TABLE t(id INTEGER PRIMARY KEY, v UNIQUE)", "CREATE TEMP TABLE t AS SELECT id, v FROM p WHERE id < 5", "DROP TABLE t",
             "INSERT INTO t(v) VALUES(7), (8)", "INSERT OR ROLLBACK INTO t(v) VALUES(6), (7)",
             "INSERT OR REPLACE INTO t(id, v) VALUES(3, 9)", "INSERT INTO t(v) SELECT v FROM p", "DELETE FROM t WHERE id % 2 = 1",
             "UPDATE t SET v = v + changes()", "INSERT INTO p(v) SELECT v + 2000 FROM t ORDER BY id", "INSERT INTO t SELECT id, v FROM p RETURNING id",
             "DELETE FROM p WHERE v IN (SELECT v FROM t)", "SELECT count(*), sum(v) FROM t", "SELECT count(*), sum(v) FROM t", "SELECT t.id, p.v FROM t JOIN p USING(id) ORDER BY t.id",
             "CREATE TEMP VIEW both AS SELECT v FROM p UNION ALL SELECT v FROM t", "SELECT count(*), max(v) FROM both", "DROP VIEW both",
             "CREATE TEMP TRIGGER copied AFTER INSERT ON p BEGIN INSERT INTO t(v) VALUES(new.v); END", "DROP TRIGGER copied",
             "CREATE TEMP TABLE extra(y)", "INSERT INTO extra VALUES(1)", "SELECT count(*) FROM extra", "CREATE INDEX temp.by_v ON t(v)")


def statement(rng, in_transaction):
    """Any one that has the same meaning for both."""
    way = rng.choice(("", "", "", " OR IGNORE", " OR REPLACE", " OR ABORT", " OR FAIL", " OR ROLLBACK"))
    choices = [ASK, ASK, "SELECT * FROM numbers",
               "INSERT%s INTO p(v) VALUES(%d)" % (way, rng.randrange(30)),
               "INSERT%s INTO p(v) VALUES(%d), (%d), (%d)" % (way, *(rng.randrange(30) for _ in range(3))),
               "INSERT INTO c(p, n) VALUES(last_insert_rowid(), changes())",
               "INSERT INTO c(p, n) SELECT id, total_changes() FROM p ORDER BY id LIMIT %d" % rng.randrange(4),
               "INSERT INTO c(p, n) VALUES(%d, %d) RETURNING id, p" % (rng.randrange(20), rng.randrange(9)),
               "UPDATE%s p SET v = v + 1 WHERE id %% 3 = %d" % (way, rng.randrange(3)),
               "UPDATE c SET n = changes() WHERE id < %d" % rng.randrange(9),
               "DELETE FROM p WHERE id = %d" % rng.randrange(20), "DELETE FROM c WHERE n = %d" % rng.randrange(9),
               "INSERT INTO late(p) VALUES(%d)" % rng.randrange(20), "DELETE FROM late",
               "SELECT count(*), sum(v) FROM p", "INSERT INTO nowhere VALUES(1)", "CREATE TABLE IF NOT EXISTS extra(x)", "DROP TABLE IF EXISTS extra"]
    choices += ["BEGIN", "BEGIN IMMEDIATE", "SAVEPOINT a"] if not in_transaction else ["COMMIT", "ROLLBACK", "SAVEPOINT a", "SAVEPOINT b", "ROLLBACK TO a", "RELEASE a", "RELEASE b", "BEGIN"]
    if not in_transaction:
        choices += ["PRAGMA %s=%s" % (rng.choice(PRAGMAS), rng.choice(("ON", "OFF"))), "PRAGMA " + rng.choice(PRAGMAS)]
    return rng.choice(TEMPORARY if rng.random() < 0.3 else choices)


class Session:
    """The way by which statements reach a node."""

    def close(self):
        """Nothing: only session URLs must be closed, since a node refuses more than 1,000."""


class ByStream(Session):
    """A connection of libSQL's clients; sometimes several statements in one request."""

    def __init__(self, node):
        self.stream = Stream(node)

    def run(self, *statements, last=None):
        said = self.stream.send(*(execute(sql) for sql in statements), *([last] if last else []))
        return [None if "result" not in a else [[plain(v) for v in row] for row in a["result"]["rows"]] for a in said[:len(statements)]]


class ByRequests(Session):
    """/db/request?session."""

    def __init__(self, node):
        self.client, self.session = node.client(), ""

    def run(self, *statements):
        document = accepted(self.client.request("POST", "/db/request?transaction=false&session=" + self.session, json.dumps(statements)))
        self.session = document["session"]
        return results(document)


class ByUrl(Session):
    """All below one URL: the protocols take turns, and each has a new connection for each request."""

    def __init__(self, node):
        self.node, self.count = node, 0
        self.url = accepted(node.client().request("POST", "/session"))["path"]

    def close(self):
        answer = self.node.client().request("DELETE", self.url.rstrip("/"))
        if answer.status not in (200, 204):
            raise ValueError("%d %r" % (answer.status, answer.body))

    def run(self, *statements):
        self.count += 1
        if self.count % 2 == 0:
            answer = self.node.client().request("POST", self.url + "db/request?transaction=false", json.dumps(statements))
            return results(json.loads(answer.body))
        stream = ByStream(self.node)
        stream.stream.path = self.url + "v3/pipeline"
        return stream.run(*statements, last={"type": "close"})


class ByName(ByRequests):
    """The same, but what BEGIN begins is a transaction of /db/tx, in the session."""

    def __init__(self, node):
        super().__init__(node)
        self.name = None

    def step(self, method, path, *statements):
        answer = self.client.request(method, "/db/tx" + path, json.dumps(statements) if statements else None)
        document = json.loads(answer.body)
        self.session = document.get("session", self.session)
        self.name = None if document.get("ended") else document.get("transaction", self.name)
        return results(document)

    def one(self, sql):
        if self.name is None and sql.startswith("BEGIN") and not self.session.startswith("t"):
            self.step("POST", "?session=" + self.session + "&write" * ("IMMEDIATE" in sql))
            return []
        if self.name is None:
            return super().run(sql)[0]
        if sql not in ("COMMIT", "ROLLBACK"):
            return self.step("POST", "/%s?atomic=false" % self.name, sql)[0]
        said = self.step("POST", "/%s/commit" % self.name) if sql == "COMMIT" else self.step("DELETE", "/" + self.name)
        self.name = None if said[0] is not None else self.name    # a deferred foreign key keeps it open
        return said[0]

    def run(self, *statements):
        return [self.one(sql) for sql in statements]


def accepted(answer):
    if answer.status != 200:
        raise ValueError("%d %r" % (answer.status, answer.body))
    return json.loads(answer.body)


def results(document):
    return [None if "error" in r else r.get("values", []) for r in document["results"]]


def plain(v):
    return int(v["value"]) if v["type"] == "integer" else v.get("value")


def by_sqlite(db, sql):
    try:
        return [list(row) for row in db.execute(sql).fetchall()]
    except sqlite3.Error:
        return None


def walk(c, node, kind, seed, length, verbose):
    """Returns whether all was equal."""
    db = sqlite3.connect(":memory:", isolation_level=None)
    db.execute("PRAGMA foreign_keys=ON")    # as in a new database of a node
    with closing(kind(node)) as session:
        for sql in ("DROP VIEW IF EXISTS numbers", *("DROP TABLE IF EXISTS " + t for t in ("seen", "late", "c", "p", "extra")), *SCHEMA):
            session.run(sql)
            by_sqlite(db, sql)
    with closing(kind(node)) as session:    # the first has counted other changes
        is_equal = compare(c, session, db, seed, length, verbose)
        session.run("PRAGMA foreign_keys=ON")    # an unused OFF would make the node refuse the next walk's cascades
        return is_equal


def compare(c, session, db, seed, length, verbose):
    rng, kind = random.Random(seed), type(session)
    start = db.total_changes
    told = []
    while len(told) < length:
        statements, wanted, cuts, has_begun = [], [], [0], False
        for _ in range(rng.choice((1, 1, 1, 2, 5))):
            was_open = db.in_transaction
            statements.append(statement(rng, was_open))
            wanted.append(by_sqlite(db, statements[-1]))
            has_begun |= db.in_transaction and not was_open
            # The HTTP API rolls back a transaction whose commit fails in the request that began it (docs/sqlite-differences.md).
            if kind is not ByStream and has_begun and wanted[-1] is None and statements[-1].startswith(("COMMIT", "RELEASE")):
                cuts.append(len(statements) - 1)
        found = [result for a, b in zip(cuts, [*cuts[1:], None]) for result in session.run(*statements[a:b])]
        told += zip(statements, wanted, found)
        if verbose:
            print("\n".join("%-70s %s %s" % line for line in told[-len(statements):]), flush=True)
        if len(found) != len(wanted):
            return c.check(False, "seed %d, %s: %s give %s, SQLite %s" % (seed, kind.__name__, statements, found, wanted))
        if found != wanted:
            i = next(i for i, (a, b) in enumerate(zip(found, wanted)) if a != b)
            return c.check(False, "seed %d, %s: %s gives %s, SQLite %s; before it: %s" % (seed, kind.__name__, statements[i], found[i], wanted[i], "; ".join(s for s, _, _ in told[:len(told) - len(statements) + i][-12:])))
    if db.in_transaction:
        for sql in ("DELETE FROM late", "COMMIT"):
            by_sqlite(db, sql)
            session.run(sql)
    tables = ["SELECT * FROM %s ORDER BY id" % t for t in ("p", "c", "late", "seen")]
    return c.check(session.run(*tables) == [by_sqlite(db, sql) for sql in tables] and start == 0, "seed %d, %s: other rows" % (seed, kind.__name__))


def walks(c):
    node = ready(c)
    for seed in range(c.args.seed, c.args.seed + c.args.seeds):
        for kind in (ByStream, ByRequests, ByUrl, ByName):
            if not walk(c, node, kind, seed, c.args.length, c.args.verbose):
                return


if __name__ == "__main__":
    parser = cases.arguments(__doc__)
    parser.add_argument("--seed", type=int, default=1)
    parser.add_argument("--seeds", type=int, default=25)
    parser.add_argument("--length", type=int, default=120, help="statements of each walk")
    parser.add_argument("--verbose", action="store_true", help="shows each statement with both answers")
    sys.exit(cases.main((walks,), cases.Case, parser.parse_args()))
