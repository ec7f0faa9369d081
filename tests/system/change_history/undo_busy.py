#!/usr/bin/env python3
"""A wrong UPDATE and a wrong DELETE of a whole table are undone, while clients of three nodes keep writing to that table.

Each write also appends to a journal, in the same transaction. The journal gives the order of the writes, and whether a mistake
was in effect at each. From that, the oracle computes every row, and how many rows each undo must skip.
"""

import collections
import contextlib
import dataclasses
import itertools
import json
import os
import random
import re
import sys
import threading

sys.path.insert(0, os.path.join(os.path.dirname(os.path.abspath(__file__)), ".."))
import cases
from cluster_nodes import PATIENT, ask, document, execute, query, wait_for

LONG = 300.0
HOT_KEYS = 200      # most writes go to these, so that they meet
WRITES = 60         # of each client, between two steps of the test

# key: the format of k. unique: the columns with a constraint.
Shape = collections.namedtuple("Shape", "schema key unique")
INTEGER_KEY = Shape("CREATE TABLE t(k INTEGER PRIMARY KEY, u, v, n)", int, ("k",))
TEXT_KEY = Shape("CREATE TABLE t(k TEXT PRIMARY KEY, u UNIQUE, v, n)", str, ("k", "u"))
NO_KEY = Shape("CREATE TABLE t(k, u, v, n); CREATE INDEX by_k ON t(k)", int, ())
FILL = "INSERT INTO t WITH RECURSIVE c(i) AS (SELECT 1 UNION ALL SELECT i + 1 FROM c LIMIT %d) SELECT i, 'u' || i, 'v' || i, 0 FROM c"
MISTAKES = {"update": "UPDATE t SET u = 'x' || u, v = 'wrong'", "delete": "DELETE FROM t"}

# kind: "update", "delete", or the conflict clause of an INSERT. values: by column.
Write = collections.namedtuple("Write", "kind k values")


def statement_of(write):
    if write.kind == "delete":
        return ["DELETE FROM t WHERE k = ?", write.k]
    if write.kind == "update":
        ((column, value),) = write.values.items()
        return ["UPDATE OR IGNORE t SET %s = ? WHERE k = ?" % column, value, write.k]
    return ["INSERT OR %s INTO t VALUES(:k, :u, :v, :n)" % write.kind, {"k": write.k, **write.values}]


@dataclasses.dataclass(eq=False, slots=True)
class Row:
    values: dict
    changed: frozenset = frozenset()    # the columns that were changed since the mistake
    is_deleted: bool = False


class Oracle:
    """The table, by the rule in docs/undo.md."""

    def __init__(self, shape, count):
        self.shape = shape
        self.by = {"k": collections.defaultdict(list), "u": collections.defaultdict(list)}
        self.former = []    # (row, its values before the mistake)
        for i in range(1, count + 1):
            self.add(Row({"k": shape.key(i), "u": "u%d" % i, "v": "v%d" % i, "n": 0}))

    def rows(self):
        return [row for rows in self.by["k"].values() for row in rows]

    def add(self, row):
        row.is_deleted = False
        for column, index in self.by.items():
            index[row.values[column]].append(row)

    def remove(self, row):
        row.is_deleted = True
        for column, index in self.by.items():
            index[row.values[column]].remove(row)

    def rivals(self, values, row=None):
        return {other for column in self.shape.unique for other in self.by[column].get(values[column], ()) if other is not row}

    def update(self, row, changes):
        """False: it would violate a constraint."""
        values = {**row.values, **changes}
        if self.rivals(values, row):
            return False
        self.remove(row)
        row.changed |= {column for column in changes if values[column] != row.values[column]}
        row.values = values
        self.add(row)
        return True

    def write(self, write):
        if write.kind in ("update", "delete"):
            for row in list(self.by["k"][write.k]):
                if write.kind == "delete":
                    self.remove(row)
                else:
                    self.update(row, write.values)
            return
        values = {"k": write.k, **write.values}
        for row in self.rivals(values) if write.kind == "REPLACE" else ():
            self.remove(row)
        if not self.rivals(values):
            self.add(Row(values))

    def make_mistake(self, kind):
        self.former = [(row, row.values) for row in self.rows()]
        for row, values in self.former:
            if kind == "delete":
                self.remove(row)
            else:
                self.update(row, {"u": "x" + values["u"], "v": "wrong"})
            row.changed = frozenset()

    def restore(self, row, values):
        if not self.rivals(values):
            self.add(row)
        return not row.is_deleted

    def revert(self, row, values):
        if row.is_deleted or (row.changed and not self.shape.unique):
            return False
        wrong = {"u", "v"} if values["v"] != "wrong" else {"u"}
        kept = wrong & row.changed
        return self.update(row, {column: values[column] for column in wrong - kept}) and not kept

    def undo(self, kind):
        """Returns the number of skipped rows."""
        return sum(not (self.restore if kind == "delete" else self.revert)(row, values) for row, values in self.former)


class Writer:
    """A client that never retries. mode: "plain", "queued" or "interactive"."""

    def __init__(self, c, shape, node, mode):
        self.shape, self.node, self.mode, self.count = shape, node, mode, c.args.rows
        self.name = "%s %s" % (node.node_id, mode)
        self.chance = random.Random("%d %s" % (c.args.seed, self.name))
        self.acknowledged = {}      # by id
        self.has_ended = False

    def random_write(self, fresh):
        def number():
            return self.chance.randint(1, HOT_KEYS if self.chance.random() < 0.7 else self.count + 100)

        k, u = self.shape.key(number()), "u%d" % number()
        # Equal rows without a key are interchangeable, so there n tells an inserted row from all others.
        inserted = {"u": u, "v": self.chance.choice([fresh, "wrong"]), "n": 0 if self.shape.unique else fresh}
        return self.chance.choice([Write("update", k, {"v": fresh}), Write("update", k, {"n": fresh}), Write("update", k, {"u": u}),
                                   Write("delete", k, {}), Write("IGNORE", k, inserted), Write("REPLACE", k, inserted)])

    def send(self, client, statements):
        def post(target, body):
            return document(ask(self.node, "POST", target, body, LONG, client))

        if self.mode == "interactive":
            path = "/db/tx/" + post("/db/tx?write", statements[:1])["transaction"]
            post(path, statements[1:])
            post(path + "/commit", None)
        elif self.mode == "queued":
            post("/db/execute?queue&transaction" + "&wait" * (len(self.acknowledged) % 4 == 3), statements)
        else:
            post("/db/execute?transaction", statements)

    def run(self, stop):
        try:
            with contextlib.closing(self.node.client(LONG)) as client:
                while not stop.wait(0.002):
                    name = "%s %d" % (self.name, len(self.acknowledged))
                    write = self.random_write(name)
                    self.send(client, [statement_of(write), ["INSERT INTO journal SELECT ?, mistake FROM state", name]])
                    self.acknowledged[name] = write
                execute(self.node, params="queue&wait", client=client)
        finally:
            self.has_ended = True


def skipped_count(results):
    """The list has up to 100 rows, and then one that counts the others."""
    listed = results[1]["values"] if len(results) > 1 else []
    return sum(1 if row is not None else int(re.search(r"\d+", why)[0]) for _, row, why in listed)


def make_and_undo_mistakes(c, cluster, writers, skipped, stop):
    def let_them_write():
        goals = {writer: len(writer.acknowledged) + WRITES for writer in writers}
        wait_for("writes of every client", LONG, lambda: all(w.has_ended or len(w.acknowledged) >= goal for w, goal in goals.items()))

    try:
        nodes = [cluster.leader(), cluster.followers()[0]]
        for (kind, sql), node in zip(MISTAKES.items(), nodes if c.args.seed % 2 else reversed(nodes), strict=True):
            let_them_write()
            index = execute(node, sql, ["UPDATE state SET mistake = ?", kind], params="transaction&raft_index&timeout=5m", timeout=LONG)["raft_index"]
            let_them_write()
            skipped[kind] = skipped_count(document(ask(node, "POST", "/db/undo?timeout=5m&from=%d" % index, timeout=LONG))["results"])
        let_them_write()
    finally:
        stop.set()


def undo_while_busy(c, shape, flags=(), modes=("plain", "queued", "interactive")):
    cluster = c.started(3, [*PATIENT, *flags])
    execute(cluster[0], shape.schema, "CREATE TABLE journal(write, mistake)", "CREATE TABLE state(id INTEGER PRIMARY KEY, mistake)",
            "INSERT INTO state VALUES(1, NULL)", FILL % c.args.rows, params="timeout=5m", timeout=LONG)
    writers = [Writer(c, shape, node, mode) for node in cluster for mode in modes]
    skipped, stop = {}, threading.Event()
    c.at_once([(make_and_undo_mistakes, c, cluster, writers, skipped, stop), *((writer.run, stop) for writer in writers)])

    writes = {name: write for writer in writers for name, write in writer.acknowledged.items()}
    journal = query(cluster[0], "SELECT write, mistake FROM journal ORDER BY rowid")
    c.need(sorted(name for name, _ in journal) == sorted(writes), "%d writes were acknowledged, and the journal has %d" % (len(writes), len(journal)))
    periods = [(mistake, [writes[name] for name, _ in entries]) for mistake, entries in itertools.groupby(journal, lambda entry: entry[1])]
    c.need([mistake for mistake, _ in periods] == [None, "update", None, "delete", None], "the periods: %s" % [mistake for mistake, _ in periods])

    oracle = Oracle(shape, c.args.rows)
    for mistake, period in periods:
        if mistake:
            oracle.make_mistake(mistake)
        for write in period:
            oracle.write(write)
        if mistake:
            count = oracle.undo(mistake)
            print("       %s: %d later writes, %d skipped rows" % (mistake, len(period), count))
            c.check(skipped[mistake] == count, "the undo of the %s has skipped %d rows, expected %d" % (mistake, skipped[mistake], count))
    expected = collections.Counter(tuple(row.values.values()) for row in oracle.rows())
    for node in cluster:
        found = collections.Counter(query(node, "SELECT k, u, v, n FROM t", "linearizable", timeout=LONG))
        extra, missing = list(found - expected), list(expected - found)
        c.check(not extra and not missing, "%s has %d wrong rows, such as %s, and lacks %d, such as %s"
                % (node.node_id, len(extra), json.dumps(extra[:5]), len(missing), json.dumps(missing[:5])))


def integer_key(c):
    undo_while_busy(c, INTEGER_KEY)


def text_key_and_unique_column(c):
    undo_while_busy(c, TEXT_KEY)


def no_key(c):
    undo_while_busy(c, NO_KEY)


def longer_than_a_transaction_may_hold_the_lock(c):
    undo_while_busy(c, TEXT_KEY, ["-transaction-turn-timeout", "300ms"], ["plain", "queued"])


if __name__ == "__main__":
    parser = cases.arguments(__doc__)
    parser.add_argument("--seed", type=int, default=1)
    parser.add_argument("--rows", type=int, default=200000)
    tests = [integer_key, text_key_and_unique_column, no_key, longer_than_a_transaction_may_hold_the_lock]
    sys.exit(cases.main(tests, cases.Case, parser.parse_args()))
