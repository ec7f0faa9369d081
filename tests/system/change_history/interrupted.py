#!/usr/bin/env python3
"""A read of changes that a store's restart or a load interrupts is completed or refused, never passed off as complete."""

import contextlib
import json
import os
import signal
import sqlite3
import sys
from concurrent.futures import ThreadPoolExecutor

sys.path.insert(0, os.path.join(os.path.dirname(os.path.abspath(__file__)), ".."))
import cases
import rqproxy
from access.harness import grant, started
from cluster_nodes import processes, signal_all, wait_for

LONG = 120.0
ROWS = "WITH RECURSIVE n(i) AS (SELECT 1 UNION ALL SELECT i + 1 FROM n LIMIT %d) INSERT INTO ballast SELECT zeroblob(%d) FROM n"


def shop(c):
    """The administrator at the node, and a user of the database with a token, at a proxy."""
    admin = started(c)
    admin.json("PUT", "/databases/shop")
    admin.within("shop").json("PUT", "/db/changes")
    admin.within("shop").sql("CREATE TABLE t(v)", "CREATE TABLE ballast(v)")
    proxy = rqproxy.started(c, admin.nodes, "-probe-timeout", "10s", "-timeout", "120s")
    return admin, admin.member("app", grant("select,insert", "shop")).within("shop").on(proxy)


def inserted(response):
    """The values that a stream has inserted, or its text if it is not a whole stream."""
    try:
        lines = [json.loads(line) for line in response.body.splitlines()]
        return [event["after"]["v"] for line in lines for event in line["events"] if event["op"] == "INSERT"]
    except (ValueError, KeyError):
        return "%d %r" % (response.status, response.body[:300])


def the_store_restarts_during_the_lookup_of_a_name(c):
    """The lookup waits for min_index. It runs no SQL of the client's, which therefore cannot have caused the crashes."""
    admin, user = shop(c)
    node = admin.node
    epoch, index = user.request("POST", "/db/execute", ["INSERT INTO t VALUES(0)"]).get("X-Rq-Token").split(".")
    target = "/db/changes?once&from=0&timeout=100s&min_index=%s.%d" % (epoch, int(index) + 20)
    with ThreadPoolExecutor() as pool:
        proxied = pool.submit(user.request, "GET", target, timeout=LONG)
        direct = pool.submit(user.on(node).request, "GET", target, timeout=LONG)

        def is_refused_after_a_restart():
            signal_all(old := processes(node, "rq-store"), signal.SIGKILL)
            wait_for("a new store", LONG, lambda: {p.pid for p in processes(node, "rq-store")} - {p.pid for p in old})
            node.wait_ready(LONG)
            return direct.done() and (proxied.done() or user.node.status()["retries"])
        wait_for("the refusal of both lookups", LONG, is_refused_after_a_restart)
        refusal = direct.result()
        c.check((refusal.status, refusal.get("X-Rq-Error")) == (503, "UNAVAILABLE"), "at the node: %s %s" % (refusal.get("X-Rq-Error"), refusal.body))
        for _ in range(20):
            user.sql("INSERT INTO t SELECT 1 WHERE 0")
        c.check(inserted(proxied.result()) == [0], "through the proxy: %s" % inserted(proxied.result()))


def a_load_replaces_the_file_during_a_read(c):
    """The readers spend nearly all their time on the ballast, which precedes the only row that they want."""
    admin, user = shop(c)
    admin = admin.within("shop")
    for _ in range(4):
        admin.sql(ROWS % (20000, 200))
    index = user.sql("INSERT INTO t VALUES(1)", params="raft_index")["raft_index"]
    with contextlib.closing(sqlite3.connect(":memory:")) as db:
        db.executescript("CREATE TABLE t(v); CREATE TABLE ballast(v);" + ROWS % (12, 1000000))     # a small file would be copied
        file = db.serialize()

    def is_whole_stream(response):
        return inserted(response) == [1]

    def is_summary_or_refusal(response):
        return response.status == 503 or response.status == 200 and response.body.startswith(b"{") and b'"t"' in response.body

    def read(caller, target, is_right):
        while is_right(response := caller.request("GET", target, timeout=LONG)) and not loads.done():
            pass
        c.check(is_right(response), "%s: %d %r" % (target, response.status, response.body[:300]))

    stream = "/db/changes?once&from=0&tables=t"
    with ThreadPoolExecutor() as pool:
        loads = pool.submit(lambda: [admin.json("POST", "/db/load", file) for _ in range(3)])
        c.at_once([(read, user, stream, is_whole_stream), (read, user.on(admin.node), stream, is_whole_stream),
                   (read, admin, "/db/undo?from=%d&to=%d" % (index - 4, index), is_summary_or_refusal)])
        loads.result()


if __name__ == "__main__":
    sys.exit(cases.main([the_store_restarts_during_the_lookup_of_a_name, a_load_replaces_the_file_during_a_read], cases.Case,
                        cases.arguments(__doc__).parse_args()))
