#!/usr/bin/env python3
"""Undos and branch applies of released versions keep their outcome in this version, on replay and in a mixed cluster.

Each released version runs a random workload while one member is down. That member is then upgraded, and executes the entries.
"""

import collections
import contextlib
import itertools
import json
import os
import random
import sqlite3
import sys
import tempfile

sys.path.insert(0, os.path.join(os.path.dirname(os.path.abspath(__file__)), ".."))
import cases
from cluster_nodes import PATIENT, Cluster, ask, document, execute, led, query, state_of, wait_for, wait_links
from replication.divergence import equal_everywhere, make_leader
from replication.upgrade import RELEASED, branch_with, build_released, change_events, check_undo_while_mixed, mixed_programs, upgrade, written
from replication.upgrade_databases import expect_no_divergence
from rqnode import Node

LONG = 120.0
FEATURE_LEVELS = {"0.3": 4, "0.4": 5, "0.5": 6, "0.6": 7}

# Every table has the columns k and v, which no migration removes.
SCHEMA = {
    "customer": "CREATE TABLE {}(k INTEGER PRIMARY KEY, v)",
    "bill": "CREATE TABLE {}(k INTEGER PRIMARY KEY AUTOINCREMENT, v REFERENCES customer ON DELETE CASCADE ON UPDATE CASCADE)",
    "jar": "CREATE TABLE {}(k TEXT PRIMARY KEY, v UNIQUE)",
    "pair": "CREATE TABLE {}(k, v, twice AS (v || v), PRIMARY KEY(k)) WITHOUT ROWID",
    "log": "CREATE TABLE {}(k, v)",
    "article": "CREATE TABLE {}(k INTEGER PRIMARY KEY, v TEXT)",
    "words": "CREATE VIRTUAL TABLE {} USING fts5(k, v)",
    "box": "CREATE VIRTUAL TABLE {} USING rtree(k, v, high)",
}
DERIVED = [
    "CREATE VIRTUAL TABLE search USING fts5(v, content=article, content_rowid=k)",
    "CREATE TABLE total(n)", "INSERT INTO total VALUES(0)",
    "CREATE TRIGGER added AFTER INSERT ON article BEGIN INSERT INTO search(rowid, v) VALUES(new.k, new.v); UPDATE total SET n = n + 1; END",
    "CREATE TRIGGER removed AFTER DELETE ON article BEGIN INSERT INTO search(search, rowid, v) VALUES('delete', old.k, old.v); "
    "UPDATE total SET n = n - 1; END",
    "CREATE TRIGGER changed AFTER UPDATE ON article BEGIN INSERT INTO search(search, rowid, v) VALUES('delete', old.k, old.v); "
    "INSERT INTO search(rowid, v) VALUES(new.k, new.v); END",
]
MIGRATED = ("jar", "pair", "log")


def old_cluster(c, version, flags=()):
    cluster = Cluster(os.path.join(build_released(RELEASED[version]), "rqd"), 3, c.args.dir, [*PATIENT, *c.args.flag, *flags])
    c.nodes.extend(cluster)
    cluster.start()
    cluster.wait_ready()
    wait_links(cluster)
    wait_for("the feature level", LONG, lambda: all(state_of(node)["feature_level"] == FEATURE_LEVELS[version] for node in cluster))
    ask(cluster[0], "PUT", "/db/changes")
    return cluster


def content(node):
    """The schema, and the rowids and values of all tables in this node's own copy, including shadow tables and idempotency records."""
    index = written(node, "SELECT 1")
    wait_for("entry %d at %s" % (index, node.node_id), LONG, lambda: int(state_of(node)["applied_index"]) >= index)
    path = os.path.join(node.work_dir, "copy.sqlite")
    with open(path, "wb") as file:
        file.write(ask(node, "GET", "/db/backup?noleader").body)
    with contextlib.closing(sqlite3.connect("file:%s?immutable=1" % path, uri=True)) as db:
        found = {"sqlite_schema": db.execute("SELECT type, name, sql FROM sqlite_schema ORDER BY name").fetchall()}
        for kind, name, sql in found["sqlite_schema"]:
            if kind == "table" and not sql.startswith("CREATE VIRTUAL"):
                rows = db.execute('SELECT %s* FROM "%s" NOT INDEXED' % ("" if "WITHOUT ROWID" in sql else "rowid, ", name))
                found[name] = [repr(row) for row in rows]    # 1 and 1.0 differ
    return found


def expect_content(c, node, expected, when):
    found = content(node)
    different = {name: (found.get(name), expected.get(name)) for name in {*found, *expected} if found.get(name) != expected.get(name)}
    c.check(not different, "%s, %s has other rows (found, expected): %s" % (when, node.node_id, different))


class Workload:
    """Random requests on few keys and values, so that they often conflict. Statements may fail."""

    def __init__(self, node, seed):
        self.node, self.chance = node, random.Random(seed)
        self.requests = []      # the first and last index of each write, undo and apply
        self.undos = []         # (target, its element of self.requests)
        self.focus = []         # the tables that are written now
        self.branches = []
        self.added = {table: [] for table in MIGRATED}
        self.serial = itertools.count()
        self.seen = collections.Counter()

    def statement(self):
        pick = self.chance.choice
        table = pick(self.focus)

        def number():
            return self.chance.randint(1, 4 if table == "log" else 12)

        where = pick(["k = %d" % number(), "k = %d" % number(), "k %% 3 = %d" % (number() % 3), "v = %d" % number(), "true"])
        more, high = (", high", ", 99") if table == "box" else ("", "")
        insert = "INSERT OR %s INTO %s(k, v%s) VALUES%s" % (
            "IGNORE" if table == "article" else pick(["IGNORE", "REPLACE"]), table, more,
            ", ".join("(%d, %d%s)" % (number(), number(), high) for _ in range(self.chance.randint(1, 5))))
        column = pick(["v", "v", "k", *self.added.get(table, ())])
        update = "UPDATE OR IGNORE %s SET %s = %s WHERE %s" % (table, column, pick([number(), column + " + 1"]), where)
        return pick([insert, insert, update, update, "DELETE FROM %s WHERE %s" % (table, where)])

    def send(self, statements, params="raft_index"):
        return json.loads(ask(self.node, "POST", "/db/execute?" + params, statements).body)

    def write(self):
        self.requests.append((self.send([self.statement() for _ in range(self.chance.randint(1, 3))])["raft_index"],) * 2)

    def migrate(self):
        table, column = self.chance.choice([t for t in MIGRATED if t in self.focus] or MIGRATED), "c%d" % next(self.serial)
        added, kind = self.added[table], self.chance.choice(["add", "add", "rename", "drop", "rebuild"])
        if kind == "rebuild":
            statements = [SCHEMA[table].format("rebuilt"), "INSERT INTO rebuilt(k, v) SELECT k, v FROM " + table, "DROP TABLE " + table,
                          "ALTER TABLE rebuilt RENAME TO " + table]
            added.clear()
        elif kind == "add" or not added:
            statements = ["ALTER TABLE %s ADD %s DEFAULT 7" % (table, column)]
            added.append(column)
        elif kind == "rename":
            statements = ["ALTER TABLE %s RENAME %s TO %s" % (table, added.pop(), column)]
            added.append(column)
        else:
            statements = ["ALTER TABLE %s DROP %s" % (table, added.pop(0))]
        self.requests.append((execute(self.node, *statements, params="raft_index&transaction")["raft_index"],) * 2)

    def perform(self, kind, target):
        """Returns a range of indexes that contains its entry. The key makes the response part of the content."""
        with contextlib.closing(self.node.client()) as client:
            response = client.request("POST", target, "", {"Idempotency-Key": "request %d" % next(self.serial)})
        results = json.loads(response.body)["results"] if response.status == 200 else [{"error": response.status}]
        self.seen[kind + " with rows"] += results[0].get("rows_affected", 0) > 0
        self.seen[kind + " with conflicts"] += len(results) > 1 or (kind, response.status) == ("apply", 400)
        self.requests.append((self.requests[-1][1] + 1, written(self.node, "SELECT 1")))
        return self.requests[-1]

    def undo(self):
        first = self.chance.randrange(max(0, len(self.requests) - 8), len(self.requests))
        span = self.requests[first:first + self.chance.choice([1, 1, 2, 4])]
        target = "/db/undo?from=%d&to=%d" % (span[0][0], span[-1][1])
        if self.chance.random() < 0.15:
            target += "&tables=" + ",".join(self.chance.sample(sorted(SCHEMA), 4))
        if self.chance.random() < 0.1:
            target += "&strict"    # ignored before version 0.5
        self.undos.append((target, self.perform("undo", target)))

    def repeat(self):
        if self.undos:
            self.perform("repeat", self.chance.choice(self.undos[-4:])[0])

    def redo(self):
        if self.undos:
            target = "/db/undo?from=%d&to=%d" % self.chance.choice(self.undos[-3:])[1]
            self.undos.append((target, self.perform("redo", target)))

    def branch(self):
        if len(self.branches) == 2:
            ask(self.node, "DELETE", "/db/branches/" + self.branches.pop(0))
        self.branches.append(document(ask(self.node, "POST", "/db/branches"))["branch"])
        self.send([self.statement() for _ in range(3)], "branch=" + self.branches[-1])

    def apply(self):
        if self.branches:
            self.perform("apply", "/db/branches/%s/apply" % self.chance.choice(self.branches))

    def run(self, steps):
        weights = {self.write: 40, self.undo: 22, self.repeat: 6, self.redo: 8, self.branch: 8, self.apply: 12, self.migrate: 4}
        for _ in range(steps // 25):
            self.focus = self.chance.choice([["customer", "bill"], ["log"], ["log", "jar"], *(self.chance.sample(sorted(SCHEMA), 2) for _ in range(5))])
            for step in [self.write, *self.chance.choices(list(weights), list(weights.values()), k=24)]:
                step()


def replay(c, version, seed):
    when = "seed %d" % seed
    cluster = old_cluster(c, version, ["-fk"] * (seed % 2))
    leader = led(cluster.nodes)
    first = written(leader, *(sql.format(name) for name, sql in SCHEMA.items()), *DERIVED)
    behind = next(node for node in cluster if node is not leader)
    content(behind)
    c.need(behind.stop() == 0, "a follower doesn't stop")

    workload = Workload(leader, seed)
    workload.run(c.args.steps)
    print("       %s: %s" % (when, ", ".join("%s: %d" % pair for pair in sorted(workload.seen.items()))))
    for kind in ("undo with rows", "undo with conflicts", "redo with rows", "apply with rows", "apply with conflicts"):
        c.check(workload.seen[kind] >= c.args.steps // 200, "%s has too few of: %s" % (when, kind))
    last = written(leader, "INSERT INTO total VALUES('last')")
    expected, events = content(leader), change_events(leader, first, last)

    upgrade(behind, c.args.rqd, ())
    expect_content(c, behind, expected, when)
    # These show the states in between. A node that had received a snapshot, instead of executing the entries, would lack them.
    different = next((pair for pair in itertools.zip_longest(change_events(behind, first, last), events) if pair[0] != pair[1]), None)
    c.check(different is None, "%s, the first different change (found, expected): %s" % (when, different))
    wait_for("equal outcomes", LONG, lambda: written(leader, "SELECT 1") and equal_everywhere(cluster, last), 0.3)
    expect_no_divergence(c, cluster)
    cluster.kill()


def replay_seeds(c, version):
    for seed in range(c.args.seed, c.args.seed + c.args.seeds):
        replay(c, version, seed)


def logs_of_0_3(c):
    replay_seeds(c, "0.3")


def logs_of_0_4(c):
    replay_seeds(c, "0.4")


def logs_of_0_5(c):
    replay_seeds(c, "0.5")


def logs_of_0_6(c):
    replay_seeds(c, "0.6")


# ---------------------------------------------------------------------------- history from before the upgrade

SHAPES = ("k INTEGER PRIMARY KEY, v", "k TEXT PRIMARY KEY, v", "k, v")
MISTAKES = ("DELETE FROM {} WHERE v = 1", "UPDATE {} SET v = v + 1", "INSERT OR IGNORE INTO {} VALUES(1, 1), (4, 1)")
Mistake = collections.namedtuple("Mistake", "table index rows")


def rows_of(node, table):
    return query(node, "SELECT k, v FROM %s ORDER BY k, v" % table, "linearizable")


def make_mistakes(node, prefix):
    """Yields each mistake, on a new table of each shape. The table without a key has equal rows."""
    for number, (shape, statement) in enumerate(itertools.product(SHAPES, MISTAKES)):
        table = "%s_%d" % (prefix, number)
        execute(node, "CREATE TABLE %s(%s)" % (table, shape), "INSERT OR IGNORE INTO %s VALUES(1, 1), (1, 1), (1, 2), (2, 1), (3, 2)" % table)
        rows = rows_of(node, table)
        yield Mistake(table, written(node, statement.format(table)), rows)


def undo_exactly(c, node, mistake):
    """Returns an index that ends the range of the mistake and its undo."""
    results = document(ask(node, "POST", "/db/undo?from=%d" % mistake.index))["results"]
    found = rows_of(node, mistake.table)
    c.check(len(results) == 1 and found == mistake.rows, "an undo of %s at %s: %s, rows %s" % (mistake, node.node_id, results, found))
    return written(node, "SELECT 1")


def expect_equal(c, cluster, when):
    expected = content(cluster[0])
    for node in cluster[1:]:
        expect_content(c, node, expected, when)


def rolling_upgrade(c, version):
    cluster = old_cluster(c, version)
    *others, last = cluster
    execute(last, "CREATE TABLE wrong(x)")
    undone = [(mistake, undo_exactly(c, last, mistake)) for mistake in make_mistakes(last, "before")]
    pending = list(make_mistakes(last, "pending"))
    for node in others:
        c.check(upgrade(node, c.args.rqd, ()) == 0, "%s doesn't stop cleanly" % node.node_id)
        for leader in (node, last):
            make_leader(leader)
            led(cluster.nodes)
            for one in cluster:
                check_undo_while_mixed(one, one.binary == c.args.rqd, c)
            prefix = "mixed_%s_%s" % (node.node_id, leader.node_id)
            undone += [(mistake, undo_exactly(c, last, mistake)) for mistake in make_mistakes(last, prefix)]
            expect_equal(c, cluster, "after the upgrade of %s, under %s" % (node.node_id, leader.node_id))
    waiting = branch_with(others[0], "INSERT INTO wrong VALUES('branch')")
    c.check(upgrade(last, c.args.rqd, ()) == 0, "the last node doesn't stop cleanly")
    wait_for("feature level 7", LONG, lambda: all(state_of(node)["feature_level"] >= 7 for node in cluster))

    nodes = itertools.cycle(cluster)
    wait_for("the apply of a branch from the mixed cluster", LONG, lambda: document(ask(others[0], "POST", "/db/branches/%s/apply" % waiting)))
    c.check(query(last, "SELECT x FROM wrong") == [("branch",)], "the branch was not applied once")
    for mistake in pending:
        undo_exactly(c, next(nodes), mistake)
    for mistake, end in undone:
        for span in ("from=%d" % mistake.index, "from=%d&to=%d" % (mistake.index, end), "from=%d" % mistake.index):
            node = next(nodes)
            results = document(ask(node, "POST", "/db/undo?" + span))["results"]
            found = rows_of(node, mistake.table)
            c.check(found == mistake.rows, "%s was undone before the upgrade. After %s at %s: %s, rows %s" % (mistake, span, node.node_id, results, found))
    expect_equal(c, cluster, "after the upgrade")
    expect_no_divergence(c, cluster)


def rolling_upgrade_from_0_4(c):
    rolling_upgrade(c, "0.4")


def rolling_upgrade_from_0_5(c):
    rolling_upgrade(c, "0.5")


def services_of_0_5(c):
    """The services of a node restart one by one. Meanwhile an undo happens completely, or gets 503 and changes nothing."""
    for outdated in (("rq-gateway",), ("rq-gateway", "rq-consensus"), ("rq-consensus",), ("rq-store", "rq-consensus")):
        with tempfile.TemporaryDirectory() as programs:
            node = Node(mixed_programs(programs, c.args.rqd, build_released(RELEASED["0.5"]), outdated), c.args.dir)
            c.nodes.append(node)
            node.start()
            node.wait_ready()
            execute(node, "CREATE TABLE first(x)")
            mistake = next(make_mistakes(node, "t"))
            wrong = rows_of(node, mistake.table)
            said = ask(node, "POST", "/db/undo?from=%d" % mistake.index)
            found = said.status, rows_of(node, mistake.table)
            c.check(found in ((200, mistake.rows), (503, wrong)), "with old %s: %s, %r" % (outdated, found, said.body))
            node.kill_tree()


if __name__ == "__main__":
    parser = cases.arguments(__doc__)
    parser.add_argument("--seed", type=int, default=1, help="the first one. Odd seeds enforce foreign keys")
    parser.add_argument("--seeds", type=int, default=2, help="logs of each version")
    parser.add_argument("--steps", type=int, default=1000, help="requests in each log")
    sys.exit(cases.main([logs_of_0_3, logs_of_0_4, logs_of_0_5, logs_of_0_6, rolling_upgrade_from_0_4, rolling_upgrade_from_0_5, services_of_0_5],
                        cases.Case, parser.parse_args(),
                        lambda _: None if all(build_released(RELEASED[v]) for v in FEATURE_LEVELS) else "this clone lacks the released commits"))
