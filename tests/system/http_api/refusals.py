#!/usr/bin/env python3
"""Every refusal has a code in X-Rq-Error, and that code tells the truth about whether anything happened."""

import base64
import concurrent.futures
import contextlib
import itertools
import json
import os
import re
import signal
import socket
import sqlite3
import sys
import time

sys.path.insert(0, os.path.join(os.path.dirname(os.path.abspath(__file__)), ".."))
import cases
import proxy_form
from cluster_nodes import LAUNCHER, execute, led, processes, query, signal_all, wait_for
from session.hrana import Stream, ready
from session.hrana import execute as statement

with open(os.path.join(cases.ROOT, "docs/reference/errors.md"), encoding="utf-8") as page:
    EFFECTS = dict(re.findall(r"^\| `(\w+)` \| (\w+) \|", page.read(), re.M))
UUID = "00000000-0000-4000-8000-000000000000"


def send(node, method, target, body=None, headers=None):
    with contextlib.closing(node.client(120.0)) as client:
        return client.request(method, target, body if body is None or isinstance(body, (str, bytes)) else json.dumps(body), headers)


def expect(c, what, response, status, code):
    found = response.status, response.all("X-Rq-Error")
    c.check(found == (status, [code] if code else []), "%s: %s, not %s; %r" % (what, found, (status, code), response.body[:200]))
    if code:
        c.check("X-Rq-Error" in (response.get("Access-Control-Expose-Headers") or ""), "%s: a web page can read the header" % what)


@contextlib.contextmanager
def frozen(processes):
    signal_all(processes, signal.SIGSTOP)
    try:
        yield
    finally:
        signal_all(processes, signal.SIGCONT)


def wrong_requests(c):
    node = c.node("a", "-max-body-size", "100000")
    node.wait_ready()
    execute(node, "CREATE TABLE t(v UNIQUE)", "INSERT INTO t VALUES(1)")
    for method, target, body, headers, status, code in (
            ("POST", "/db/query", ["SELECT 1"], None, 200, None),
            ("POST", "/db/execute", ["INSERT INTO t VALUES(1)"], None, 200, None),    # a statement failed, not the request
            ("GET", "/", None, None, 302, None),
            ("GET", "/nothing", None, None, 404, "NOT_FOUND"),
            ("GET", "/%zz", None, None, 400, "INVALID_REQUEST"),
            ("GET", "/db/execute", None, None, 405, "METHOD_NOT_ALLOWED"),
            ("GET", "/db/query?timeout=soon", None, None, 400, "INVALID_REQUEST"),
            ("POST", "/db/execute", "[", None, 400, "INVALID_REQUEST"),
            ("POST", "/db/execute", ["PRAGMA journal_mode=OFF"], None, 200, "SQLITE_AUTH"),
            ("POST", "/db/execute", ["x" * 100000], None, 413, "REQUEST_TOO_LARGE"),
            ("POST", "/db/execute", "[]", {"Content-Encoding": "br"}, 415, "UNSUPPORTED"),
            ("POST", "/db/execute", "no gzip, and long enough", {"Content-Encoding": "gzip"}, 400, "INVALID_REQUEST"),
            ("POST", "/db/execute", "SELECT 1", {"Content-Type": "text/plain", "Origin": "https://example.com"}, 403, "FORBIDDEN"),
            ("POST", "/db/execute?timeout=1ns", ["INSERT INTO t VALUES(2)"], None, 503, "TIMEOUT"),
            ("GET", "/db/query?q=SELECT+1&min_index=0000000000000001.1", None, None, 409, "WRONG_EPOCH"),
            ("GET", "/db/query?q=SELECT+1&branch=" + UUID, None, None, 404, "NOT_FOUND"),
            ("GET", "/db/branches/%s/changes" % UUID, None, None, 404, "NOT_FOUND"),
            ("POST", "/db/branches/%s/apply" % UUID, "", None, 404, "NOT_FOUND"),
            ("GET", "/db/changes", None, None, 404, "NOT_FOUND"),
            ("GET", "/db/backup?fmt=sql&vacuum", None, None, 500, "INVALID_REQUEST"),
            ("POST", "/db/undo", "", None, 400, "INVALID_REQUEST"),
            ("POST", "/db/load", "", None, 400, "INVALID_REQUEST"),
            ("POST", "/db/load", b"SQLite format 3\0" + b"x" * 5000, None, 400, "INVALID_REQUEST"),
            ("POST", "/boot", "short", None, 503, "INVALID_REQUEST"),
            ("POST", "/leader", {"id": "nobody"}, {"Content-Type": "application/json"}, 500, "NOT_FOUND"),
            ("DELETE", "/remove", {"id": "a"}, None, 500, "CONFLICT"),
            ("DELETE", "/remove", "x" * 5000, None, 413, "REQUEST_TOO_LARGE"),
            ("DELETE", "/requests/1", None, None, 404, "NOT_FOUND"),
            ("GET", "/console/nothing", None, None, 404, "NOT_FOUND"),
            ("GET", "/export/1", None, None, 501, "UNSUPPORTED"),
            ("GET", "/v3/socket", None, None, 400, "INVALID_REQUEST"),
            ("POST", "/db/tx/" + "0" * 32, ["SELECT 1"], None, 404, "NO_TRANSACTION"),
            ("POST", "/db/tx/%s/commit" % ("0" * 32), "", None, 404, "NOT_COMMITTED"),
            ("POST", "/db/tx/" + "1" * 32, ["SELECT 1"], None, 421, "WRONG_NODE"),
            ("POST", "/db/request?session=x", ["SELECT 1"], None, 400, "INVALID_REQUEST"),
            ("POST", "/session/%s/db/query" % ("0" * 32), ["SELECT 1"], None, 404, "SESSION_EXPIRED"),
            ("POST", "/v3/pipeline", "{", None, 400, "INVALID_REQUEST"),
            ("POST", "/v1/execute", {"stmt": {"sql": "INSERT INTO t VALUES(1)"}}, None, 400, "SQLITE_CONSTRAINT_UNIQUE"),
            ("POST", "/drain", "", None, 200, None),
            ("GET", "/readyz", None, None, 503, "STOPPING")):
        expect(c, "%s %s" % (method, target), send(node, method, target, body, headers), status, code)
    for request, status, code in (
            (b"GET / HTTP/1.1\r\n\r\n", 400, "INVALID_REQUEST"),
            (b"GET / HTTP/1.1\r\nHost : x\r\n\r\n", 400, "INVALID_REQUEST"),
            (b"FETCH / HTTP/1.1\r\nHost: x\r\n\r\n", 405, "METHOD_NOT_ALLOWED"),
            (b"GET / HTTP/1.1\r\nHost: x\r\nX: " + b"x" * 100000 + b"\r\n\r\n", 431, "REQUEST_TOO_LARGE"),
            (b"POST /db/execute HTTP/1.1\r\nHost: x\r\nTransfer-Encoding: gzip, chunked\r\n\r\n", 501, "UNSUPPORTED")):
        with contextlib.closing(node.client()) as client:
            expect(c, repr(request[:40]), client.raw(request, time.monotonic() + 60), status, code)
    c.check(query(node, "SELECT v FROM t") == [(1,)], "nothing was written")


def garbage_after_a_write(c):
    """The refusal belongs to the garbage, not to the write before it."""
    body = b'["CREATE TABLE t(v)"]'
    client = ready(c).client()
    with socket.create_connection((client.host, client.port), 60.0) as sock:
        sock.sendall(b"POST /db/execute HTTP/1.1\r\nHost: x\r\nContent-Length: %d\r\n\r\n%sGET / / /\r\n\r\n" % (len(body), body))
        found = re.findall(rb"(?:HTTP/1.1|X-Rq-Error:) (\w+)", b"".join(iter(lambda: sock.recv(65536), b"")))
    c.check(found == [b"200", b"400", b"INVALID_REQUEST"], "%s" % found)


def users(c):
    node = c.node("a", start=False)
    path = os.path.join(node.work_dir, "users.json")
    with open(os.open(path, os.O_CREAT | os.O_WRONLY, 0o600), "w", encoding="utf-8") as f:
        json.dump([{"username": "*", "perms": ["ready"]}, {"username": "reader", "password": "right", "perms": ["query"]},
                   *({"username": name, "password": "right", "perms": ["all"]} for name in "ab")], f)
    node.command[-1:-1] = ["-auth", path]
    node.start()
    node.wait_ready()

    def write(credentials, **headers):
        return send(node, "POST", "/db/execute", ["CREATE TABLE t(v)"], {"Authorization": "Basic " + base64.b64encode(credentials).decode(), **headers})

    expect(c, "a missing permission", write(b"reader:right"), 401, "FORBIDDEN")
    expect(c, "a wrong password", write(b"reader:wrong"), 401, "UNAUTHORIZED")
    expect(c, "a key", write(b"a:right", **{"Idempotency-Key": "k"}), 200, None)
    expect(c, "another user's key", write(b"b:right", **{"Idempotency-Key": "k"}), 200, "KEY_OF_OTHER_USER")
    other = {"Authorization": "Basic " + base64.b64encode(b"b:right").decode(), "Idempotency-Key": "k"}
    expect(c, "another user's key on a load", send(node, "POST", "/db/load", "INSERT INTO t VALUES(1);", other), 400, "KEY_OF_OTHER_USER")
    attempts = (write(b"reader:wrong%d" % n) for n in range(1000))
    expect(c, "many wrong passwords", next(response for response in attempts if response.status != 401), 429, "RATE_LIMITED")


def a_store_that_hangs(c):
    """All of these time out alike. Only the reads and the transaction are known to have changed nothing."""
    node = ready(c)
    execute(node, "CREATE TABLE t(v)")
    branch = json.loads(send(node, "POST", "/db/branches", "").body)["branch"]
    transaction = json.loads(send(node, "POST", "/db/tx", ["SELECT 1"]).body)["transaction"]
    with frozen(node.find("rq-store")):
        for target, body, status, code in (
                ("/db/query?", ["SELECT 1"], 504, "TIMEOUT"),
                ("/db/query?branch=%s&" % branch, ["SELECT 1"], 504, "TIMEOUT"),
                ("/db/execute?branch=%s&" % branch, ["INSERT INTO t VALUES('branch')"], 504, "OUTCOME_UNKNOWN"),
                ("/db/tx/%s?" % transaction, ["INSERT INTO t VALUES('step')"], 504, "NOT_COMMITTED"),
                ("/db/execute?", ["INSERT INTO t VALUES('write')"], 504, "OUTCOME_UNKNOWN"),
                ("/db/execute?queue&wait&", ["INSERT INTO t VALUES('queued')"], 408, "OUTCOME_UNKNOWN")):
            response = send(node, "POST", target + "timeout=300ms", body)
            if response.status == 503:    # on a slow machine, the time was over before the request was sent
                response = send(node, "POST", target + "timeout=5s", body)
            expect(c, target, response, status, code)
    expect(c, "a commit after the timeout", send(node, "POST", "/db/tx/%s/commit" % transaction, ""), 404, "NOT_COMMITTED")
    wait_for("the writes with an unknown outcome", 60.0, lambda: {("write",), ("queued",)} <= set(query(node, "SELECT v FROM t")))


@proxy_form.direct_only(proxy_form.CHOOSES_NODE)
def a_gateway_that_dies_before_its_rollback_arrives(c):
    """A large statement fills the socket of the store, so the rollback behind it dies with the gateway."""
    node = ready(c)
    execute(node, "CREATE TABLE t(v)")

    def cancel():
        running = [one["id"] for one in json.loads(send(node, "GET", "/requests").body)["requests"] if one["path"].startswith("/db/tx") and one["state"] == "running"]
        return running and send(node, "DELETE", "/requests/%s" % running[0]).status == 200

    for size, timeout, status, code in ((10, "1s", 504, "NOT_COMMITTED"), (4_000_000, "1s", 504, "OUTCOME_UNKNOWN"),
                                        (10, "1m", 500, "CANCELED"), (4_000_000, "1m", 504, "OUTCOME_UNKNOWN")):
        name = begin(node, "INSERT INTO t VALUES('first')")
        with concurrent.futures.ThreadPoolExecutor() as pool, frozen(node.find("rq-store")):
            sent = pool.submit(send, node, "POST", name + "?timeout=" + timeout, [["INSERT INTO t VALUES(?)", "x" * size]])
            if timeout == "1m":
                wait_for("the statement is cancelled", 50.0, cancel)
            response = sent.result()
            signal_all(node.find("rq-gateway"), signal.SIGKILL)
        expect(c, "a statement of %d bytes with a timeout of %s" % (size, timeout), response, status, code)
        wait_for("the next gateway", 60.0, lambda: query(node, "SELECT count(*) FROM t") == [(0,)])
        if code == "OUTCOME_UNKNOWN":
            send(node, "DELETE", name)
        else:
            expect(c, "its commit", send(node, "POST", name + "/commit", ""), 404, "NOT_COMMITTED")


@proxy_form.direct_only(proxy_form.CHOOSES_NODE)
def a_store_that_stays_down(c):
    """A write waits for a store that restarts. If none comes, the write is not done, so the client can take it to another node."""
    cluster = c.started(3)
    leader = led(cluster)
    execute(leader, "CREATE TABLE t(v)")
    node = next(node for node in cluster if node is not leader)
    with concurrent.futures.ThreadPoolExecutor() as pool:
        with frozen(processes(node, LAUNCHER)):
            signal_all(node.find("rq-store"), signal.SIGKILL)
            wait_for("the gateway notices", 60.0, lambda: "Lost the connection to rq-store" in node.log())
            refused = [pool.submit(send, node, "POST", target, body) for target, body in (
                ("/db/execute", ["INSERT INTO t VALUES('plain')"]), ("/db/request?session", ["INSERT INTO t VALUES('session')"]))]
            for response in refused:
                expect(c, "a write without a store", response.result(), 503, "UNAVAILABLE")
        wait_for("the node works again", 60.0, lambda: send(node, "GET", "/readyz?sync").status == 200)
        with frozen(processes(node, LAUNCHER)):
            signal_all(node.find("rq-store"), signal.SIGKILL)
            wait_for("the gateway notices again", 60.0, lambda: send(node, "GET", "/db/query?q=SELECT+1&level=none&timeout=100ms").status == 503)
            patient = pool.submit(send, node, "POST", "/db/execute", ["INSERT INTO t VALUES('patient')"])
            expect(c, "a read gives up earlier", send(node, "GET", "/db/query?q=SELECT+1"), 503, "UNAVAILABLE")
        expect(c, "a write during a slow restart", patient.result(), 200, None)
    c.check(query(leader, "SELECT v FROM t", "strong") == [("patient",)], "a refused write was done")


def begin(node, *statements, params=""):
    return "/db/tx/" + json.loads(send(node, "POST", "/db/tx" + params, statements).body)["transaction"]


def hurried(stream, sql):
    """The error of a statement that has one second."""
    path, stream.path = stream.path, stream.path + "?timeout=1s"
    error = stream.send(statement(sql))[0]
    stream.path = path
    return error.get("code"), error.get("extended_code")


@proxy_form.direct_only(proxy_form.RETRIES)
def commits_that_wait_for_the_write_lock(c):
    node = c.node("a", "-transaction-turn-timeout", "1m")
    node.wait_ready()
    execute(node, "CREATE TABLE t(v)")
    name, refused, repeated, late = begin(node, "SELECT 1"), Stream(node), Stream(node), Stream(node)
    send(node, "POST", name, ["INSERT INTO t VALUES(1)"])
    for value, stream in ((2, refused), (3, repeated)):
        stream.send(statement("BEGIN"), statement("SELECT 1"), statement("INSERT INTO t VALUES(?)", value))
    baton = repeated.baton
    repeated.send(statement("COMMIT"))
    repeated.baton = baton    # as if the response was lost
    holder = begin(node, "SELECT 1", params="?write")

    response = send(node, "POST", name + "/commit?timeout=1s", "")
    expect(c, "a commit", response, 503, "NOT_COMMITTED")
    c.check(response.body.startswith(b"timed out before anything was done") and b"run it again" in response.body, "%r" % response.body)
    found = hurried(refused, "COMMIT")
    c.check(found == ("SQLITE_BUSY", "NOT_COMMITTED"), "COMMIT: %s" % (found,))
    late.send(statement("BEGIN"))
    found = hurried(late, "INSERT INTO t VALUES(4)")
    c.check(found[1] == "NOT_COMMITTED", "a first statement: %s" % (found,))
    with frozen(node.find("rq-consensus")):
        for sql in ("COMMIT", "ROLLBACK"):
            found = hurried(repeated, sql)
            c.check(found == ("OUTCOME_UNKNOWN", "OUTCOME_UNKNOWN"), "%s cannot ask the log: %s" % (sql, found))
    error = repeated.send(statement("ROLLBACK"))[0]    # that question does not wait for the lock
    c.check(error.get("extended_code") == "ALREADY_APPLIED", "ROLLBACK of what was committed: %s" % error)
    send(node, "DELETE", holder)
    c.check(query(node, "SELECT v FROM t") == [(3,)], "only that transaction was committed")


def reads_that_time_out(c):
    endless = "WITH RECURSIVE n(i) AS (SELECT 1 UNION ALL SELECT i FROM n) SELECT count(*) FROM n"
    node = c.node("a", "-write-step-budget", "1000000000000")
    node.wait_ready()
    execute(node, "CREATE TABLE t(v)")
    name, stream = begin(node, "INSERT INTO t VALUES(1)"), Stream(node)
    response = send(node, "POST", name + "?timeout=500ms", [endless])
    expect(c, "/db/tx", response, 504, "NOT_COMMITTED")
    c.check(b"rolled back" in response.body, "%r" % response.body)
    expect(c, "its commit", send(node, "POST", name + "/commit", ""), 404, "NOT_COMMITTED")
    found = hurried(stream, endless)
    c.check(found == ("SQLITE_INTERRUPT", "TIMEOUT"), "Hrana: %s" % (found,))
    stream.send(statement("BEGIN"), statement("INSERT INTO t VALUES(2)"))
    found = hurried(stream, endless)
    c.check(found == ("SQLITE_ABORT", "NOT_COMMITTED"), "Hrana, in a transaction: %s" % (found,))
    c.check("code" in stream.send(statement("COMMIT"))[0] and not query(node, "SELECT v FROM t"), "nothing was committed")


def a_load_ends_a_transaction(c):
    node = ready(c)
    path = os.path.join(node.work_dir, "large.db")
    with contextlib.closing(sqlite3.connect(path)) as db:
        db.execute("CREATE TABLE t AS SELECT zeroblob(5000000) AS v")    # large enough to replace the file
    name = begin(node, "SELECT 1")
    with open(path, "rb") as f:
        expect(c, "the load", send(node, "POST", "/db/load", f.read()), 200, None)
    query(node, "SELECT count(*) FROM t")
    response = send(node, "POST", name, ["SELECT 1"])
    expect(c, "the transaction", response, 404, "NO_TRANSACTION")
    c.check(b"a load" in response.body, "%r" % response.body)


def writes_of_every_kind(node, values):
    """Yields the value that each write inserts, and its response."""
    for target, body in (("/db/execute?", lambda sql: [sql]),
                         ("/db/execute?queue&wait&", lambda sql: [sql]),
                         ("/db/request?session&", lambda sql: [sql]),
                         ("/db/request?session&", lambda sql: [sql + "; BEGIN"]),
                         ("/v1/execute?", lambda sql: {"stmt": {"sql": sql}})):
        value = next(values)
        yield value, send(node, "POST", target + "timeout=300ms", body("INSERT INTO t VALUES(%d)" % value))


def losing_the_majority(c):
    """Writes go to a leader whose followers hang, then through a follower to a leader that hangs. No write exists whose code says that nothing happened."""
    cluster = c.started(3)
    execute(led(cluster), "CREATE TABLE t(v)")
    values, codes = itertools.count(), {}
    for forwarded in (False, True):
        leader = led(cluster)
        asked = next(node for node in cluster if (node is not leader) == forwarded)
        seen = set()

        def write(node=asked, seen=seen):
            for value, response in writes_of_every_kind(node, values):
                codes[value] = response.get("X-Rq-Error")
                c.check(response.status == 200 or codes[value] in EFFECTS and codes[value] != "INTERNAL", "%d %s %r" % (response.status, codes[value], response.body))
                seen.add(codes[value])
            return "NO_LEADER" in seen

        with frozen([process for node in cluster if node is not asked for process in node.members()]):
            wait_for("a node that has given up on the leader", 120.0, write)
            expect(c, "/readyz", send(asked, "GET", "/readyz"), 503, "NO_LEADER")
            expect(c, "a stale read", send(asked, "GET", "/db/query?q=SELECT+1&level=none&freshness=1ms"), 200, "STALE_READ")
            expect(c, "a load", send(asked, "POST", "/db/load", "INSERT INTO t VALUES(-1)"), 503, "NO_LEADER")
        print("forwarded" if forwarded else "at the leader", sorted(seen, key=str))
    leader = led(cluster)
    for node in cluster:
        wait_for("an empty queue", 60.0, lambda node=node: send(node, "POST", "/db/execute?queue&wait", []).status == 200)
    written = [v for v, in query(leader, "SELECT v FROM t")]
    wrong = {value: codes.get(value) for value in written if value < 0 or EFFECTS.get(codes[value]) in ("retry", "refused")}
    c.check(not wrong and len(written) == len(set(written)), "written although nothing was said to have happened: %s" % wrong)


if __name__ == "__main__":
    sys.exit(cases.main((wrong_requests, garbage_after_a_write, users, a_store_that_hangs, a_gateway_that_dies_before_its_rollback_arrives,
                         a_store_that_stays_down, commits_that_wait_for_the_write_lock, reads_that_time_out,
                         a_load_ends_a_transaction, losing_the_majority), cases.Case, cases.arguments(__doc__).parse_args()))
