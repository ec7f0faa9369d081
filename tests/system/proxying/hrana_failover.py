#!/usr/bin/env python3
"""libSQL's protocol through rq-proxy while connections break and nodes fail: streams, transactions, cursors and WebSockets."""

import functools
import itertools
import json
import os
import signal
import socket
import struct
import sys
import time

sys.path.insert(0, os.path.join(os.path.dirname(os.path.abspath(__file__)), ".."))
import cases
from cluster_nodes import PATIENT, Cluster, execute as write, processes, query, signal_all, wait_for, wait_links
from proxying.failover import ALERT, CALM, LONG
from proxying.hrana_case import Case
from proxying.tap import Faults, Tap
from replication.upgrade import RELEASED, build_released
from session import hrana_protobuf, hrana_socket
from session.hrana import Stream, batch, execute, value
from session.hrana_socket import OPEN

AUTOCOMMIT = {"type": "get_autocommit"}
BUSY = "SQLITE_BUSY"
# A request that waits for a lost transaction's write lock fails its case.
UNHURRIED = [*PATIENT, "-transaction-turn-timeout", "10m", "-transaction-idle-timeout", "10m"]


class ProtobufStream(Stream):
    encoding = hrana_protobuf.Protobuf


class SocketStream:
    """A stream on a WebSocket of its own, with the interface of Stream."""
    make = hrana_socket.Socket

    def __init__(self, front):
        self.socket = self.make(front)
        self.socket.hello()
        self.socket.ask(OPEN)

    def send(self, *requests):
        return self.socket.ask(*requests)

    rows = Stream.rows


class ProtobufSocketStream(SocketStream):
    make = hrana_protobuf.Socket


KINDS = (Stream, ProtobufStream, SocketStream, ProtobufSocketStream)


def codes(results):
    return [result.get("code") for result in results]


def insert(text):
    return execute("INSERT INTO t(v) VALUES(?)", text)


def stored(number, *args):
    return {"type": "execute", "stmt": {"sql_id": number, "args": [value(a) for a in args]}}


def whole_transaction(*statements):
    """As client.batch() sends it."""
    ok = [{"type": "ok", "step": i} for i in range(len(statements) + 2)]
    return batch(("BEGIN IMMEDIATE", None), *zip(statements, ok), ("COMMIT", ok[-2]), ("ROLLBACK", {"type": "not", "cond": ok[-1]}))


def values(front):
    return [v for v, in query(front, "SELECT v FROM t ORDER BY id")]


class Streams:
    """One stream in each state, over one transport and encoding."""

    def __init__(self, front, kind):
        self.name = kind.__name__
        self.idle, self.begun, self.rolls_back, self.commits, self.temporary = (kind(front) for _ in range(5))

    def prepare(self):
        self.idle.send({"type": "store_sql", "sql_id": 1, "sql": "INSERT INTO t(v) VALUES(?)"}, execute("PRAGMA recursive_triggers=ON"))
        self.last_id = self.idle.send(stored(1, "before"))[0]["result"]["last_insert_rowid"]
        self.begun.send(execute("BEGIN IMMEDIATE"))
        self.temporary.send(execute("CREATE TEMP TABLE t(id, v)"))

    def open_transactions(self):
        self.rolls_back.send(execute("BEGIN"), execute("SELECT count(*) FROM t"), insert("lost"))
        self.commits.send(execute("BEGIN"), execute("SELECT count(*) FROM t"), insert("lost"))

    def verify(self, c):
        def check(ok, text):
            c.check(ok, "%s: %s" % (self.name, text))
        check(self.idle.rows("SELECT last_insert_rowid()") == [[self.last_id]] and self.idle.rows("PRAGMA recursive_triggers") == [["1"]], "the session state")
        check(codes(self.idle.send(stored(1, "after"))) == [None], "stored SQL")
        said = self.begun.send(insert("undone"), AUTOCOMMIT) + self.begun.send(execute("ROLLBACK"))
        check(codes(said) == [None] * 3 and not said[1]["is_autocommit"], "a transaction that had run nothing: %s" % said)
        said = self.rolls_back.send(insert("lost"), insert("lost")) + self.rolls_back.send(insert("lost"), AUTOCOMMIT, execute("ROLLBACK"), insert("next"))
        check(codes(said) == [BUSY] * 3 + [None] * 3 and "database is locked" in said[0]["message"] and not said[3]["is_autocommit"], "a lost transaction: %s" % said)
        said = self.commits.send(execute("COMMIT")) + self.commits.send(execute("ROLLBACK"), execute("BEGIN"), insert("again"), execute("COMMIT"))
        check(codes(said) == [BUSY] + [None] * 4, "its COMMIT: %s" % said)
        for _ in range(2):
            try:
                said = str(self.temporary.send(insert("temporary"))[0])
            except ValueError as e:
                said = str(e)
            check(BUSY in said or "OUTCOME_UNKNOWN" in said, "a statement for a temporary table: %s" % said)


def across(c, flags, fail, recover):
    cluster = c.started(3, [*PATIENT, "-transaction-idle-timeout", "10m"])
    front = c.front(list(cluster), flags)
    write(front, "CREATE TABLE t(id INTEGER PRIMARY KEY, v)")

    def prepare():
        write(front, "DELETE FROM t")
        everything = [Streams(front, kind) for kind in KINDS]
        for streams in everything:
            streams.prepare()
        for streams in everything:
            streams.open_transactions()
        reader = SocketStream(front)
        reader.send({"type": "open_cursor", "cursor_id": 1, "batch": batch(("SELECT v FROM t", None))["batch"]})
        return everything, reader

    node, (everything, reader) = front.at_one_node(cluster, prepare)
    fail(node)
    for streams in everything:
        streams.verify(c)
    entries = reader.send({"type": "fetch_cursor", "cursor_id": 1, "max_count": 100})[0]["entries"]
    c.check(len(entries) == 2 + len(KINDS), "an open cursor: %s" % entries)
    recover(node)
    node.wait_ready(60.0)
    c.check(values(node) == ["before"] * len(KINDS) + ["after", "next", "again"] * len(KINDS), "the rows: %s" % values(node))


def streams_across_a_kill(c):
    across(c, CALM, lambda node: node.kill_tree(), lambda node: node.start())


def streams_across_a_pause(c):
    across(c, ALERT, lambda node: signal_all(processes(node, "all"), signal.SIGSTOP), lambda node: signal_all(processes(node, "all"), signal.SIGCONT))


def tapped(c):
    """One node: a retry after a broken connection finds what the first attempt has left there."""
    cluster = c.started(1, UNHURRIED)
    front, faults = c.tapped(cluster)
    write(front, "CREATE TABLE t(id INTEGER PRIMARY KEY, v)")
    return front, faults


def every_cut(c, faults, marker, attempt):
    """Calls attempt(arm, label) for positions in the request and in the response. It calls arm() before its request."""
    for where in ("request", "response"):
        for size in itertools.count(0, c.args.stride):
            attempt(functools.partial(faults.arm, where, size, marker), "%s %d" % (where, size))
            c.need(faults.next is None, "no request had the marker")
            if not faults.hit:
                break


def release(faults):
    node, request = faults.held
    node.client().raw(request, time.monotonic() + LONG)


def cuts_of_autocommit(c):
    front, faults = tapped(c)
    streams, wanted = [kind(front) for kind in KINDS], []

    def attempt(arm, label):
        s = streams[len(wanted) // 3 % len(streams)]
        arm()
        steps = batch(("INSERT INTO t(v) VALUES('%s a') -- cut" % label, None))["batch"]["steps"] + whole_transaction(*("INSERT INTO t(v) VALUES('%s %s')" % (label, x) for x in "bc"))["batch"]["steps"]
        for step in steps[2:]:
            (step["condition"].get("cond") or step["condition"])["step"] += 1
        result = s.send({"type": "batch", "batch": {"steps": steps}})[0]["result"]
        wanted.extend("%s %s" % (label, x) for x in "abc")
        c.check(not any(result["step_errors"]) and result["step_results"][3]["last_insert_rowid"] == str(len(wanted)), "%s: %s" % (label, result))
    every_cut(c, faults, b"-- cut", attempt)
    c.check(values(front) == wanted, "each write once, and in order: %s" % values(front))


def cuts_of_commit(c):
    front, faults = tapped(c)
    streams, wanted, outcomes = [kind(front) for kind in KINDS], [], []

    def attempt(arm, label):
        s = streams[len(outcomes) % len(streams)]
        c.need(codes(s.send(execute("BEGIN IMMEDIATE"), insert(label))) == [None] * 2, "%s: the transaction begins" % label)
        arm()
        outcomes.extend(codes(s.send(execute("COMMIT"))))
        c.check(outcomes[-1] is None, "%s: %s" % (label, outcomes[-1]))
        wanted.append(label)
    every_cut(c, faults, b'"COMMIT"', attempt)
    c.check(values(front) == wanted and wanted, "the rows: %s" % values(front))


class Unplugging(Faults):
    """With its fault, the node in use becomes unreachable for the proxy. If `delivers`, it has served the request."""
    delivers = False

    def take(self, tap, request):
        where, size = super().take(tap, request)
        if where is not None:
            if self.delivers:
                tap.node.client().raw(request, time.monotonic() + LONG)
            tap.listener.shutdown(socket.SHUT_RDWR)
            tap.cut_all()
        return where, size


def retries_at_another_node(c):
    """The first attempt has run before the retry, or arrives after it. Its node stays alive, and may hold the write lock."""
    cluster = c.started(3, UNHURRIED)
    write(cluster[0], "CREATE TABLE t(id INTEGER PRIMARY KEY, v)")
    begin, commit = execute("BEGIN IMMEDIATE"), execute("COMMIT")
    scenarios = (("autocommit", [], [insert("a"), insert("b")]), ("commit", [begin, insert("a")], [insert("b"), commit]),
                 ("bare BEGIN", [begin], [insert("a"), insert("b"), commit]))
    for (name, before, requests), delivers in itertools.product(scenarios, (True, False)):
        faults = Unplugging()
        taps = [Tap(node, faults) for node in cluster]
        front = c.front([tap.url for tap in taps])
        s = Stream(front)
        faults.delivers = delivers
        s.send(*before)
        faults.arm("hold")
        said = codes(s.send(*requests))
        release(faults)
        is_lost = name == "commit" and not delivers
        c.check(said == [BUSY if is_lost else None] * len(requests), "%s, delivered %s: %s" % (name, delivers, said))
        c.check(values(front) == ([] if is_lost else ["a", "b"]), "%s, delivered %s: %s" % (name, delivers, values(front)))
        write(front, "DELETE FROM t")


def lost_responses(c):
    front, faults = tapped(c)

    def lose(s, *requests):
        faults.arm("response")
        return s.send(*requests)

    s = Stream(front)
    s.send(execute("BEGIN"))
    c.check(codes(lose(s, insert("first")) + s.send(execute("COMMIT"))) == [None] * 2, "the first statement of a transaction")
    s.send(execute("BEGIN"))
    c.check(codes(lose(s, insert("whole"), execute("COMMIT"))) == [None] * 2, "a transaction after a bare BEGIN")
    s.send(execute("BEGIN"), insert("lost"))
    c.check(codes(lose(s, insert("lost")) + lose(s, insert("lost"), execute("ROLLBACK"), insert("next"))) == [BUSY, BUSY, None, None], "a later statement")
    s.send(execute("SAVEPOINT a"), insert("released"))
    said = lose(s, execute("RELEASE a"), AUTOCOMMIT)
    c.check(codes(said) == [None] * 2 and said[1]["is_autocommit"], "a RELEASE that commits: %s" % said)
    faults.arm("response")
    body = s.client.request("POST", "/v3/cursor", json.dumps({"batch": batch(("INSERT INTO t(v) VALUES('cursor') RETURNING v", None))["batch"]})).body
    c.check([e.get("row") for e in s.encoding.entries(body)[1:]] == [None, [value("cursor")], None], "a cursor: %r" % body)
    for path, document in (("/v1/execute", insert("execute")), ("/v1/batch", whole_transaction("INSERT INTO t(v) VALUES('batch')")),
                           ("/", {"statements": ["INSERT INTO t(v) VALUES('root')"]})):
        faults.arm("response", 0, b"INSERT")
        c.check(s.client.request("POST", path, json.dumps(document)).status == 200, path)

    s = Stream(front)
    said = lose(s, execute("CREATE TEMP TABLE t(id, v)"), execute("INSERT INTO main.t(v) VALUES('main')"), insert("temporary"), execute("SELECT count(*) FROM t"))
    c.check(codes(said)[:2] == [None] * 2 and all("temporary tables" in r.get("message", "") for r in said[2:]), "temporary tables that a retry can't trust: %s" % said)
    s = Stream(front)
    c.check(codes(lose(s, execute("CREATE TEMP TABLE t(id, v)"), insert("temporary"))) == [None] * 2, "temporary tables that a retry creates again")
    faults.arm("response")
    answer = s.answer(insert("temporary"))
    c.check(answer.status == 504 and s.rows("SELECT count(*) FROM t") == [["2"]], "a write to one is not repeated: %r" % answer.body)
    c.check(values(front) == ["first", "whole", "next", "released", "cursor", "execute", "batch", "root", "main"], "the rows: %s" % values(front))


def without_a_majority(c):
    """A WebSocket's statements never run after an earlier one of their stream has failed as a whole."""
    node = c.node("a")
    node.wait_ready()
    front = c.front([node], ("-timeout", "3s"))
    write(node, "CREATE TABLE t(id INTEGER PRIMARY KEY, v)")
    s, idle = SocketStream(front), Stream(front)
    idle.send(execute("SELECT 1"))
    node.kill_tree()
    answer = Stream(front).answer(insert("never"))
    c.check(json.loads(answer.body)["code"] in (BUSY, "OUTCOME_UNKNOWN") and answer.status in (503, 504), "a pipeline: %r" % answer.body)
    c.check(codes(s.send(execute("BEGIN"))) == [BUSY], "BEGIN")
    said = hrana_socket.Socket(front).hello()
    c.check(said["error"]["code"] == BUSY, "hello: %s" % said)
    node.start()
    front.wait_ready()
    c.check(codes(s.send(insert("autocommit"))) == [BUSY] and s.socket.hear()[1][:2] == struct.pack(">H", 1013), "the next statement")
    wait_for("an idle stream continues", 60, lambda: idle.answer(execute("SELECT 1")).status == 200)
    c.check(values(node) == [], "the rows: %s" % values(node))


def readers(c):
    """A user who can't write has no idempotency records."""
    users = os.path.join(c.node("files", start=False).work_dir, "users.json")
    with open(users, "w", encoding="utf-8") as f:
        json.dump([{"username": "*", "perms": ["ready", "status", "query"]}], f)
    node = c.node("a", "-auth", users)
    node.wait_ready()
    front, faults = c.tapped([node])
    s = Stream(front)
    s.send(execute("BEGIN"))
    for wanted in (None, BUSY):
        faults.arm("response", 0, b"SELECT")
        c.check(codes(s.send(execute("SELECT 1"))) == [wanted], "a statement whose response is lost")
    c.check(codes(s.send(execute("ROLLBACK"), execute("SELECT 1"))) == [None] * 2, "the stream continues")


def nodes_of_version_0_3(c):
    """Streams move. A lost transaction ends its stream, and none of its statements runs in autocommit."""
    cluster = Cluster(os.path.join(c.args.old or build_released(RELEASED["0.3"]), "rqd"), 3, c.args.dir, PATIENT)
    c.nodes += cluster
    cluster.start()
    cluster.wait_ready()
    wait_links(cluster)
    front = c.front(list(cluster))
    write(front, "CREATE TABLE t(id INTEGER PRIMARY KEY, v)")

    def prepare():
        write(front, "DELETE FROM t")
        idle, lost = [kind(front) for kind in KINDS], [kind(front) for kind in KINDS]
        for s in idle:
            s.send({"type": "store_sql", "sql_id": 1, "sql": "INSERT INTO t(v) VALUES(?)"}, stored(1, "before"))
        for s in lost:
            s.send(execute("BEGIN"), execute("SELECT 1"), insert("lost"))
        return idle, lost

    node, (idle, lost) = front.at_one_node(cluster, prepare)
    node.kill_tree()
    for s in idle:
        c.check(codes(s.send(stored(1, "after"))) == [None], "stored SQL")
    for s, request in itertools.product(lost, (insert("lost"), execute("COMMIT"))):
        said = s.encoding.error(s.answer(request).body) if isinstance(s, Stream) else s.send(request)[0]
        c.check(said.get("code") == BUSY, "a lost transaction: %s" % said)
    c.check(values(front) == ["before"] * len(KINDS) + ["after"] * len(KINDS), "the rows: %s" % values(front))


def main():
    parser = cases.arguments(__doc__)
    parser.add_argument("--stride", type=int, default=29, help="bytes between two cuts of a connection")
    parser.add_argument("--old", help="the directory of version 0.3's programs (default: built from its commit)")
    args = parser.parse_args()

    def skip(test):
        is_missing = test is nodes_of_version_0_3 and not args.old and build_released(RELEASED["0.3"]) is None
        return "version 0.3 is not in this clone" if is_missing else None
    return cases.main((streams_across_a_kill, streams_across_a_pause, cuts_of_autocommit, cuts_of_commit, retries_at_another_node, lost_responses,
                       without_a_majority, readers, nodes_of_version_0_3), Case, args, skip)


if __name__ == "__main__":
    sys.exit(main())
