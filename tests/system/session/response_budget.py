#!/usr/bin/env python3
"""The gateway's memory stays bounded under large assembled responses, and slow clients harm no others."""

import http.client
import json
import os
import re
import sys
from urllib.parse import urlencode

sys.path.insert(0, os.path.join(os.path.dirname(os.path.abspath(__file__)), ".."))
import cases
import rqproxy
from cluster_nodes import wait_for
from loading.targets import Target
from rqnode import HANG
from session.hrana import batch, execute
from session.hrana_socket import Socket

ROWS, ROW_BYTES, CLIENTS = 200, 100_000, 20
SIZE = ROWS * ROW_BYTES
READ = "SELECT v FROM t"
WRITE = f"UPDATE counter SET n = n + 1 RETURNING printf('%.*c', {SIZE}, '^') AS v"
BASE = "/databases/shop"
BUDGET_MIB = 192
MARGIN_MIB = 60 + 40  # three copies of one response; the process, and 512 KiB for each request


def filled(c):
    db = Target(c, c.started(1)[0], "shop")
    db.sql("CREATE TABLE counter AS SELECT 0 AS n", "CREATE TABLE t(v)", *[f"INSERT INTO t VALUES(printf('%.*c', {ROW_BYTES}, '^'))"] * ROWS)
    return db


def check_peak(c, node, what, limit_mib=BUDGET_MIB + MARGIN_MIB):
    with open(f"/proc/{node.find('rq-gateway')[0].pid}/status", encoding="ascii") as f:
        peak = int(re.search(r"VmHWM:\s*(\d+)", f.read())[1]) // 1024
    print(f"{what}: peak {peak} MiB")
    c.check(peak < limit_mib, f"{what}: {peak} MiB")
    node.reset_peak()


def post(server, path, body, timeout="5m", **params):
    """The response, whose body has not been read."""
    conn = http.client.HTTPConnection(server.host, server.http_port, timeout=HANG)
    conn.request("POST", f"{BASE}{path}?{urlencode({'timeout': timeout, **params})}", json.dumps(body), {"Connection": "close"})
    return conn.getresponse()


def pipeline(server, *statements, timeout="5m"):
    return post(server, "/v3/pipeline", {"requests": [*map(execute, statements), {"type": "close"}]}, timeout)


def session_url(server):
    """The path of a new session URL, below BASE."""
    return "/session/" + json.load(post(server, "/session", {}))["session"]


def size_of(response):
    return sum(chunk.count(b"^") for chunk in iter(lambda: response.read(1 << 20), b""))


def busy_socket(node, request):
    """A WebSocket that has sent the request on each of its streams, and has read no response."""
    s = Socket(node, path=BASE + "/")
    s.hello()
    s.ask(*({"type": "open_stream", "stream_id": i} for i in range(CLIENTS)))
    for i in range(CLIENTS):
        s.tell({"type": "request", "request_id": i, "request": {**request, "stream_id": i, "cursor_id": i}})
    return s


def concurrent_reads(c):
    node = filled(c).server
    proxy = rqproxy.started(c, [node])
    forms = {
        "pipeline": lambda: pipeline(node, READ),
        "transaction": lambda: pipeline(node, "BEGIN", READ, "COMMIT"),
        "many small results": lambda: pipeline(node, *[READ + " LIMIT 1"] * ROWS),
        "cursor": lambda: post(node, "/v3/cursor", batch((READ, None))),
        "Hrana 1": lambda: post(node, "/v1/execute", execute(READ)),
        "/db/tx": lambda: post(node, "/db/tx", [READ]),
        "session": lambda: post(node, "/db/request", ["BEGIN", READ], session=""),
        "session, many small results": lambda: post(node, "/db/request", ["BEGIN", *[READ + " LIMIT 1", "SAVEPOINT s"] * ROWS], session=""),
        "session URL": lambda: post(node, session_url(node) + "/db/request", ["BEGIN", READ]),
        "/db/tx through the proxy": lambda: post(proxy, "/db/tx", [READ]),
        "RETURNING": lambda: pipeline(node, WRITE),
        "proxy": lambda: pipeline(proxy, READ),
    }
    for name, send in forms.items():
        c.at_once([(lambda name, send: c.check(size_of(send()) == SIZE, f"{name}: all rows"), name, send)] * CLIENTS)
        check_peak(c, node, name, BUDGET_MIB * (2 if name == "RETURNING" else 1) + MARGIN_MIB)


def one_slow_websocket(c):
    node = filled(c).server
    s = busy_socket(node, execute(READ))
    s.file.peek(1)
    c.check([size_of(pipeline(node, READ)) for _ in range(3)] == [SIZE] * 3, "others read meanwhile")
    c.check([s.hear()[1].count(b"^") for _ in range(CLIENTS)] == [SIZE] * CLIENTS, "the slow client gets all rows")
    check_peak(c, node, "WebSocket")
    for _ in range(3):  # a client that leaves while it waits returns its part of the budget
        s = busy_socket(node, {**batch((READ, None)), "type": "open_cursor"})
        c.check([s.told()["type"] for _ in range(4)] == ["response_ok"] * 4, "cursors open")
        c.check(size_of(pipeline(node, READ)) == SIZE, "others read while cursors are not fetched")
        s.file.close()
        s.socket.close()
    check_peak(c, node, "open cursors")


def exhausted_budget(c):
    db = filled(c)
    node = db.server

    def codes(*statements):
        results = json.load(pipeline(node, *statements, timeout="6s"))["results"][:-1]
        return [(r["error"]["code"], r["error"]["extended_code"]) if "error" in r else None for r in results]

    busy, increment = ("SQLITE_BUSY", "OVERLOADED"), "UPDATE counter SET n = n + 1"
    unread = [pipeline(node, READ) for _ in range(7)]
    found = codes(increment, READ, "SELECT 1")
    c.check(found == [None, busy, None], f"only the large read is refused: {found}")
    found = codes(*[READ + " LIMIT 1"] * 4)
    c.check(found == [None, None, None, busy], f"so is a growing pipeline: {found}")
    found = codes("BEGIN", increment, READ, "COMMIT")
    c.check(found[2] == ("SQLITE_BUSY", "NOT_COMMITTED") and found[3] and db.sql("SELECT n FROM counter") == [[1]], f"a transaction is rolled back: {found}")
    check_peak(c, node, "unread reads")
    writes = [pipeline(node, WRITE) for _ in range(30)]
    c.check(codes(WRITE, increment, "SELECT 1") == [busy, None, None], "a write that returns rows is refused before it runs")
    check_peak(c, node, "unread writes", 2 * BUDGET_MIB + MARGIN_MIB)
    applied = [size_of(response) for response in writes].count(SIZE)
    c.check(applied > 0 and db.sql("SELECT n FROM counter") == [[2 + applied]], f"each of the {applied} applied writes has its result")
    c.check([size_of(response) for response in unread] == [SIZE] * 7, "slow clients get all rows")
    wait_for("the budget to be free", HANG, lambda: codes(READ, WRITE) == [None, None])


def exhausted_by_transactions(c):
    db = filled(c)
    node = db.server
    increment = "UPDATE counter SET n = n + 1"
    unread = [post(node, "/db/tx", [READ]) for _ in range(7)]

    def refused(response, wanted, what):
        found = response.status, response.getheader("X-Rq-Error")
        c.check(found == wanted, f"{what}: {found} {response.read(300)}")

    refused(post(node, "/db/tx", [increment, READ], "6s"), (503, "OVERLOADED"), "a first step can be resent")
    for server in (node, rqproxy.started(c, [node])):
        tx = "/db/tx/" + json.load(post(server, "/db/tx", [increment]))["transaction"]
        refused(post(server, tx, [READ], "6s"), (503, "NOT_COMMITTED"), "a later step ends its transaction")
        c.check(post(server, tx + "/commit", []).status in (404, 409), "which cannot be committed")
        token = json.load(post(server, "/db/request", ["BEGIN", increment], session=""))["session"]
        refused(post(server, "/db/request", [READ, "COMMIT"], "6s", session=token), (503, "NOT_COMMITTED"), "likewise in a session")
        tx = "/db/tx/" + json.load(post(server, "/db/tx", [increment]))["transaction"]
        c.check(post(server, tx + "/commit", []).status == 200, "a small transaction commits")
    c.check(db.sql("SELECT n FROM counter") == [[2]], "only the small transactions were applied")
    c.check(size_of(post(node, "/db/query", [READ])) == SIZE, "a streamed response doesn't wait")
    check_peak(c, node, "unread transactions")
    c.check([size_of(response) for response in unread] == [SIZE] * 7, "slow clients get all rows")
    c.check(size_of(post(node, "/db/tx", [READ])) == SIZE, "the budget is free again")


if __name__ == "__main__":
    sys.exit(cases.main([concurrent_reads, one_slow_websocket, exhausted_budget, exhausted_by_transactions], cases.Case,
                        cases.arguments(__doc__).parse_args()))
