#!/usr/bin/env python3
"""Transactions over several requests (/db/tx): what one node answers. tests/prove checks that they are serializable under faults."""

import argparse
import json
import os
import sys
import threading
import time

sys.path.insert(0, os.path.join(os.path.dirname(os.path.abspath(__file__)), ".."))
import proxy_form
from cluster_nodes import Refused, ask, execute, query, wait_for
from rqnode import HttpFailure, Node, NodeError, Tally, exit_on_sigterm
from session.waits import disconnect_during, wait_active

HERE = os.path.dirname(os.path.abspath(__file__))


class Transaction:
    """One, at one node, as a program with nothing but HTTP has it."""

    def __init__(self, node, client, statements=()):
        self.node, self.client = node, client
        status, answer = self.send("POST", "", list(statements) if statements else None)
        if status != 200:
            raise Refused(status, str(answer))
        self.name, self.results = answer["transaction"], answer["results"]

    def send(self, method, path, statements=None):
        response = ask(self.node, method, "/db/tx" + path, statements, 60.0, self.client)
        text = response.body.decode()
        return response.status, json.loads(text) if text.startswith("{") else text

    def run(self, *statements):
        status, answer = self.send("POST", "/" + self.name, list(statements))
        if status != 200:
            raise Refused(status, str(answer))
        return answer["results"]

    def commit(self):
        return self.send("POST", "/%s/commit" % self.name)

    def roll_back(self):
        return self.send("DELETE", "/" + self.name)


def timeouts(idle="10m", turn="10m"):
    """A part shortens only the timeout that it tests, so that nothing ends because the machine is busy."""
    return ["-transaction-idle-timeout", idle, "-transaction-turn-timeout", turn]


def restart(node, flags):
    node.stop()
    at = node.command.index(flags[0])
    node.command[at:at + len(flags)] = flags
    node.start()
    node.wait_ready()


def one_node(args, tally):
    node = Node(args.rqd, args.dir, ["-max-transactions", "3", *timeouts(), *args.flag])
    try:
        node.start()
        node.wait_ready()
        for part in (answers, clashes, keys, turns, gone, ended):
            part(node, node.client(60.0), tally)
        restart(node, timeouts(idle="1s"))
        idle_ones(node, node.client(60.0), tally)
        restart(node, timeouts(turn="1s"))
        for part in (a_turn_that_does_not_end, limits):
            part(node, node.client(60.0), tally)
        Transaction(node, node.client(60.0), ["INSERT INTO n VALUES(7)"])
        tally.check(node.stop() == 0 and "stopped: exit code 0" in node.log() and "killed" not in node.log(), "the node doesn't stop well amid a transaction that has the turn")
    except (NodeError, HttpFailure, Refused) as e:
        tally.check(False, "stopped: %s" % e)
        node.dump_log()
    node.remove()


def answers(node, client, tally):
    execute(node, "CREATE TABLE t(id INTEGER PRIMARY KEY, v UNIQUE)")
    tx = Transaction(node, client, ["INSERT INTO t(v) VALUES('a')"])
    tally.check(tx.results == [{"last_insert_id": 1, "rows_affected": 1}], "first statement: %s" % tx.results)
    rows = tx.run("SELECT v FROM t", ["INSERT INTO t(v) VALUES(?)", "b"], "SELECT last_insert_rowid() AS id, datetime() > '2020' AS now")
    tally.check([r.get("values") for r in rows] == [[["a"]], None, [[2, 1]]], "what it sees itself: %s" % rows)
    tally.check(tx.run("INSERT INTO t(v) VALUES('a')")[0].get("error") == "UNIQUE constraint failed: t.v", "an error is one")
    tx.run("SAVEPOINT s", "DELETE FROM t", "ROLLBACK TO s", "RELEASE s")
    tally.check(query(node, "SELECT count(*) FROM t") == [(0,)], "others see it before its commit")
    tally.check(tx.commit() == (200, {"results": [{}]}), "commit")
    tally.check(query(node, "SELECT group_concat(v) FROM t") == [("a,b",)], "what was kept")
    status, text = tx.commit()
    tally.check(status == 200 and text == {"results": [{}]}, "asked once more: %d %s" % (status, text))

    tx = Transaction(node, client)
    tx.run("DROP TABLE t", "CREATE TABLE other(x)")
    tally.check(tx.roll_back()[0] == 200 and query(node, "SELECT count(*) FROM t") == [(2,)], "rolled back, with its schema")
    tally.check(tx.commit()[0] == 404, "a commit behind that")
    tx = Transaction(node, client)
    status, answer = tx.send("POST", "/" + tx.name, ["INSERT OR ROLLBACK INTO t(v) VALUES('a')"])
    tally.check(status == 200 and answer.get("ended") is True, "a statement ends it: %s" % answer)
    status, text = tx.send("POST", "/" + tx.name, ["SELECT 1"])
    tally.check(status == 404 and "a statement has ended it" in text, "behind that: %d %s" % (status, text))
    tx = Transaction(node, client)
    status, text = tx.send("POST", "/" + tx.name + "?timeout=300ms", ["WITH RECURSIVE c(n) AS (SELECT 1 UNION ALL SELECT n + 1 FROM c) SELECT count(*) FROM c"])
    tally.check(status == 504, "a step without an end: %d %s" % (status, text))
    wait_for("the end of a step that was broken off", 60, lambda: "broken off" in tx.send("POST", "/" + tx.name, ["SELECT 1"])[1])


def clashes(node, client, tally):
    execute(node, "CREATE TABLE n(v)", "INSERT INTO n VALUES(1)")
    tx = Transaction(node, client, ["SELECT v FROM n"])
    execute(node, "UPDATE n SET v = 2")
    tally.check(tx.run("SELECT v FROM n")[0]["values"] == [[1]], "it sees what was there when it began")
    tx.run("INSERT INTO n VALUES(3)")
    status, answer = tx.commit()
    tally.check(status == 409 and "try it again" in answer.get("error", ""), "what it read has changed: %d %s" % (status, answer))
    tally.check(query(node, "SELECT group_concat(v) FROM n") == [("2",)], "nothing of it was done")
    tx = Transaction(node, client, ["SELECT * FROM sqlite_master", "PRAGMA page_count", "EXPLAIN SELECT v FROM n", "INSERT INTO n VALUES(8)", "DELETE FROM n WHERE v = 8"])
    tally.check(not any("error" in r for r in tx.results), "what differs between nodes may be read: %s" % tx.results)
    tally.check(tx.commit()[0] == 200, "and doesn't count at the commit")
    tx = Transaction(node, client, ["SELECT v FROM n"])
    execute(node, "UPDATE n SET v = 4")
    tally.check(tx.commit()[0] == 200, "one that only reads is as of its begin")
    tx = Transaction(node, client)
    tx.run("INSERT INTO n VALUES(5)")   # in its first request it would have the turn, and the next write would wait
    execute(node, "CREATE TABLE unrelated(x)")
    tally.check(tx.commit()[0] == 200, "an unrelated write is none of its business")


def keys(node, client, tally):
    """The same key again: the first answer, and nothing is done."""
    def write(key, sql, target="/db/execute"):
        response = client.request("POST", target, json.dumps(sql), {"Idempotency-Key": key})
        return response.status, response.body.decode()

    execute(node, "CREATE TABLE k(id INTEGER PRIMARY KEY, v UNIQUE)")
    twice, returning = ["INSERT INTO k(v) VALUES('a')"] * 2, ["INSERT INTO k(v) VALUES(random()) RETURNING v"]
    each = "/db/execute?transaction=false"
    first = write("one", twice, each)
    tally.check("UNIQUE" in first[1] and write("one", twice, each) == first and write("one", ["INSERT INTO k(v) VALUES('b')"])[0] == 422, "a key that was used: %s" % first[1])
    rows = write("two", returning, "/db/request")
    node.stop()
    node.start()
    node.wait_ready()
    tally.check(write("two", returning, "/db/request") == rows and write("two", ["SELECT 1; DELETE FROM k"], "/db/request")[0] == 422, "behind a restart")
    tally.check(write("three", ["VACUUM", "INSERT INTO k(v) VALUES('c')"]) == write("three", []), "one that runs alone; no statements: only asks")
    tally.check("nothing was done" in write("four", [])[1] and "nothing was done" in write("four", ["DELETE FROM k"])[1], "asked for before it came")
    tally.check(query(node, "SELECT count(*) FROM k") == [(3,)], "what was done")
    tally.check(write("x" * 129, ["SELECT 1"])[0] == 400, "a key that is too long")
    refused = write("", ["DELETE FROM sqlite_rq_answers"])[1]
    tally.check("is the node's own" in refused, "the table of answers: %s" % refused)
    blob = ["INSERT INTO k(v) VALUES(zeroblob(100000)) RETURNING v"]
    large = write("five", blob, "/db/request")
    tally.check(len(large[1]) > 100000 and "too large to be kept" in write("five", blob, "/db/request")[1], "a large answer")


def turns(node, client, tally):
    """What begins with a write can't clash with other writes of the node, though it looks at ids that others want, too."""
    execute(node, "CREATE TABLE rows(id INTEGER PRIMARY KEY, v)", "CREATE TABLE parts(row INTEGER)")
    statuses, quit_writing = [], threading.Event()

    def insert():
        own = node.client(30.0)
        for _ in range(15):
            tx = Transaction(node, own, ["INSERT INTO rows(v) VALUES(1)"])
            tx.run(["INSERT INTO parts VALUES(?)", tx.results[0]["last_insert_id"]])
            statuses.append(tx.commit()[0])

    def write():
        own = node.client(30.0)
        while not quit_writing.is_set():
            execute(node, "INSERT INTO rows(v) VALUES(2)", client=own)

    writer, clients = threading.Thread(target=write), [threading.Thread(target=insert) for _ in range(2)]
    for thread in (writer, *clients):
        thread.start()
    for thread in clients:
        thread.join()
    quit_writing.set()
    writer.join()
    tally.check(statuses == [200] * 30, "commits in turn: %s" % statuses)
    tally.check(query(node, "SELECT count(*) FROM parts JOIN rows ON id = row WHERE v = 1") == [(30,)], "each has its own rows")


def ended(node, client, tally):
    """An administrator sees a step that takes long, and ends it, with its transaction."""
    tx, slow = Transaction(node, client, ["INSERT INTO n VALUES(11)"]), "WITH RECURSIVE c(x) AS (SELECT 1 UNION ALL SELECT x + 1 FROM c) SELECT count(*) FROM c"
    got = []
    step = threading.Thread(target=lambda: got.append(ask(node, "POST", "/db/tx/" + tx.name, [slow], 60.0, node.client(60.0))))
    step.start()
    other = node.client(60.0)
    number = wait_active(node, slow, "running")["id"]
    tally.check(other.request("DELETE", "/requests/" + number).status == 200, "it can be ended")
    step.join(30)
    tally.check(got and got[0].status == 500 and b"administrator" in got[0].body, "its client is told: %s" % got)
    wait_for("the transaction's end", 30, lambda: tx.send("POST", "/" + tx.name, ["SELECT 1"])[0] == 404)
    tally.check(execute(node, "INSERT INTO n VALUES(12)")["results"][0].get("rows_affected") == 1, "nobody waits for its turn")


def a_turn_that_does_not_end(node, client, tally):
    begin = time.monotonic()
    slow = Transaction(node, client, ["INSERT INTO rows(v) VALUES(3)"])
    execute(node, "INSERT INTO parts VALUES(0)")
    waited = time.monotonic() - begin
    tally.check(waited > 0.9, "a write waited %.1f s for one that doesn't end, with -transaction-turn-timeout of 1 s" % waited)
    tally.check(slow.commit()[0] == 200, "which may still be kept")


def gone(node, client, tally):
    """A client that hangs up amid a statement: it ends, and with it the transaction, and nobody waits for its turn."""
    tx = Transaction(node, client, ["INSERT INTO n VALUES(9)"])
    endless = "WITH RECURSIVE c(x) AS (SELECT 1 UNION ALL SELECT x + 1 FROM c) SELECT count(*) FROM c LIMIT 1000000000"
    disconnect_during(node, "/db/tx/" + tx.name, [endless], "RECURSIVE")
    wait_for("the transaction's end", 30, lambda: tx.send("POST", "/" + tx.name, ["SELECT 1"])[0] == 404)
    tally.check(execute(node, "INSERT INTO n VALUES(10)")["results"][0].get("rows_affected") == 1, "nobody waits for it")


def limits(node, client, tally):
    open_ones = [Transaction(node, client) for _ in range(3)]
    status, text = open_ones[0].send("POST", "")
    tally.check(status == 503 and "-max-transactions" in text, "one too many: %d %s" % (status, text))
    tally.check(execute(node, "INSERT INTO n VALUES(6)")["results"][0].get("rows_affected") == 1, "open ones hold up nobody")
    for tx in open_ones:
        tx.roll_back()


def idle_ones(node, client, tally):
    open_ones = [Transaction(node, client) for _ in range(3)]
    wait_for("the end of the idle ones", 60, lambda: json.loads(ask(node, "GET", "/status").body)["store"]["queues"]["transactions_open"] == 0, 0.1)
    status, text = open_ones[0].send("POST", "/" + open_ones[0].name, ["SELECT 1"])
    tally.check(status == 404 and "-transaction-idle-timeout" in text, "idle for too long: %d %s" % (status, text))
    Transaction(node, client).roll_back()
    for path, wanted in (("/abc", 404), ("/" + "1" * 32, 421), ("/" + open_ones[0].name + "/x", 404)):
        status, text = open_ones[0].send("POST", path, ["SELECT 1"])
        tally.check(status == wanted, "POST /db/tx%s: %d %s" % (path, status, text))


def main():
    exit_on_sigterm()
    parser = argparse.ArgumentParser(description=__doc__)
    parser.add_argument("--rqd", default=os.path.join(HERE, "../../../build-package/bin/rqd"))
    parser.add_argument("--dir", help="parent of the data directories (default: temporary)")
    parser.add_argument("--flag", action="append", default=[], help="passed to the servers")
    proxy_form.add_switch(parser)
    args = parser.parse_args()
    tally = Tally()
    one_node(args, tally)
    return tally.finish()


if __name__ == "__main__":
    sys.exit(main())
