#!/usr/bin/env python3
"""What an application notices of rq-proxy, where the suites that run with --proxy cannot show it."""

import json
import os
import pathlib
import subprocess
import sys

sys.path.insert(0, os.path.join(os.path.dirname(os.path.abspath(__file__)), ".."))
import cases
from cluster_nodes import PATIENT, ask, document, execute as write, led, query, wait_for
from proxying import hrana_case
from proxying.traffic import one_node, unstarted
from rqnode import free_port
from session.hrana import Stream, batch, execute
from session.hrana_socket import OPEN, Socket

ENDLESS = "WITH RECURSIVE n(i) AS (SELECT 1 UNION ALL SELECT i FROM n) SELECT count(*) FROM n"


def sessions_and_refusals(c):
    front = c.front([one_node(c, "-fk", "-http-allow-origin", "https://app.example")])
    write(front, "CREATE TABLE in_use(v)")
    ask(front, "PUT", "/databases/shop")
    for base in ("", "/databases/shop"):
        for pragma, setting in (("foreign_keys", 0), ("foreign_keys", 1), ("legacy_alter_table", 1), ("recursive_triggers", 1), ("ignore_check_constraints", 1)):
            session = write(front, "PRAGMA %s=%d" % (pragma, setting), params="session", base=base)["session"]
            found = document(ask(front, "POST", base + "/db/request?session=" + session, ["PRAGMA " + pragma]))["results"][0]["values"]
            c.check(found == [[setting]], "%s %s: %s" % (base, pragma, found))
    c.check(ask(front, "POST", "/db/execute", []).status == 400, "no statements")
    write(front, "CREATE TABLE t(v)")
    statuses = [ask(front, "POST", "/db/branches").status for _ in range(17)]
    c.check(statuses == [200] * 16 + [503] and front.status()["retries"] == 0, "the limit of branches is not waited for: %s" % statuses)
    for target in ("/metrics", "/nothing"):
        c.check(ask(front, "GET", target).all("Access-Control-Allow-Origin") == ["https://app.example"], "a page can read the error of " + target)
    c.check(ask(front, "OPTIONS", "/proxy/readyz").status == 200, "a health check by OPTIONS")
    s = Stream(front)
    s.path += "?timeout=300ms"
    c.check(s.send(execute(ENDLESS))[0]["code"] == "SQLITE_INTERRUPT", "only the statement that timed out fails")


def hosts(c):
    node = one_node(c, "-http-database-domain", "db.example")
    front, faults = c.tapped([node])
    ask(front, "POST", "/v1/namespaces/shop/create", {})
    write(front, "CREATE TABLE t(v)", base="/databases/shop")
    authority = front.status()["current"].removeprefix("http://")
    c.check(all(r.count(b"\r\nHost: ") == 1 and b"\r\nHost: %s\r\n" % authority.encode() in r for r in faults.requests), "Host names the node: %s" % faults.requests)
    for headers, status in (({"Host": "shop.db.example"}, 200), ({"X-Forwarded-Host": "shop.db.example"}, 200),
                            ({"Host": "shop.db.example", "X-Forwarded-Host": "www.example"}, 200),
                            ({"Host": "shop.db.example", "X-Forwarded-Host": "other.db.example"}, 400),
                            ({"Host": "shop.elsewhere.example", "X-Forwarded-Host": "www.example"}, 400),
                            ({"Host": "shop.db.example", "Origin": "https://shop.db.example"}, 200), ({"Origin": "https://www.example"}, 403)):
        for server in (node, front):
            response = server.client().request("POST", "/db/execute", '["INSERT INTO t VALUES(1)"]', headers)
            c.check(response.status == status and b"no such table" not in response.body, "%s, %s: %d %r" % (server.node_id, headers, response.status, response.body))


def handshakes(c):
    node = one_node(c)
    good = {"Upgrade": "websocket", "Connection": "Upgrade", "Sec-WebSocket-Version": "13", "Sec-WebSocket-Key": "a" * 24, "Sec-WebSocket-Protocol": "hrana3"}
    for server in (node, c.front([node])):
        for method, wrong in (("POST", {}), ("GET", {"Sec-WebSocket-Version": "8"}), ("GET", {"Upgrade": "h2c"})):
            response = server.client().request(method, "/", None, good | wrong)
            c.check((response.status, response.get("Sec-WebSocket-Version")) == (400, "13"), "%s %s: %d" % (method, wrong, response.status))
        c.check(b" 101 " in Socket(server, "chat", headers={"Sec-WebSocket-Protocol": "hrana2"}).head[0], "all lines of protocols count")


def applied_writes_say_so(c):
    node = one_node(c)
    front, faults = c.tapped([node])
    write(front, "CREATE TABLE t(v)")
    large = "INSERT INTO t VALUES(1) RETURNING hex(zeroblob(40000))"
    atomic = batch(("BEGIN", None), (large, {"type": "ok", "step": 0}), ("COMMIT", {"type": "ok", "step": 1}),
                   ("ROLLBACK", {"type": "not", "cond": {"type": "ok", "step": 2}}))
    requests = (("/db/request", [large]), ("/db/request?typed", [large]), ("/v1/execute", execute(large)), ("/v3/cursor", atomic),
                *(("/v3/pipeline", {"requests": r}) for r in ([execute(large)], [atomic], [execute("BEGIN"), execute(large), execute("COMMIT")])))
    for count, (target, body) in enumerate(requests, 1):
        faults.arm("response")
        text = ask(front, "POST", target, body).body
        c.check(b'"code":"RESULT_LOST"' in text and b"SQLITE_" not in text and query(node, "SELECT count(*) FROM t") == [(count,)], "%s: %.500r" % (target, text))


def reads_have_no_unknown_outcome(c):
    front, faults = c.tapped([one_node(c)])
    write(front, "CREATE TABLE t(v)")
    faults.take = lambda *_: ("response", 0)
    for sql, code in (("WITH x AS (SELECT 'update') SELECT * FROM x", "SQLITE_BUSY"), ("WITH x AS (SELECT 1) INSERT INTO t SELECT * FROM x", "OUTCOME_UNKNOWN")):
        error = json.loads(ask(front, "POST", "/v3/pipeline?timeout=300ms", {"requests": [execute(sql)]}).body)
        c.check(error["code"] == code, "%s: %s" % (sql, error))


def a_stop_releases_the_write_lock(c):
    node = one_node(c, "-transaction-turn-timeout", "10m", "-transaction-idle-timeout", "10m", "-transaction-timeout", "10m")
    front = c.front([node], ["-probe-timeout", "10s", "-timeout", "1s"])
    write(node, "CREATE TABLE t(v)")
    stream, socket = Stream(front), Socket(front)
    stream.send(execute("BEGIN IMMEDIATE"), execute("INSERT INTO t VALUES(1)"))
    stream.send(execute("INSERT INTO t VALUES(2)"))
    socket.hello()
    socket.ask(OPEN, execute("BEGIN"), execute("SELECT * FROM t"))
    c.check(front.stop() == 0, "the proxy stops")
    wait_for("no transaction", 10, lambda: document(ask(node, "GET", "/status?key=store.queues"))["transactions_open"] == 0)
    write(node, "INSERT INTO t VALUES(3)")
    c.check(query(node, "SELECT v FROM t") == [(3,)], "the transaction was rolled back")


def concurrent_transactions_follow_the_leader(c):
    """Anywhere else they would take the write lock, and so could not be open together."""
    cluster = c.started(3, [*PATIENT, "-transaction-turn-timeout", "60s"])
    front = c.front(cluster.nodes, ["-probe-timeout", "10s"])
    write(front, "CREATE TABLE t(id INTEGER PRIMARY KEY, v)")
    ask(led(cluster), "POST", "/leader?wait")
    wait_for("the proxy follows the leader", 10, lambda: front.current(cluster) is led(cluster))
    insert, stream, socket = "INSERT INTO t(v) VALUES('%s')", Stream(front), Socket(front)
    socket.hello()
    stream.send(execute("BEGIN CONCURRENT"), execute(insert % "HTTP"))
    socket.ask(OPEN, execute("BEGIN CONCURRENT TRANSACTION"), execute(insert % "WebSocket"))
    name = document(ask(front, "POST", "/db/tx?concurrent", [insert % "/db/tx"]))["transaction"]
    commits = [*stream.send(execute("COMMIT")), *socket.ask(execute("COMMIT")), document(ask(front, "POST", "/db/tx/%s/commit" % name))]
    stream.send(batch(("BEGIN CONCURRENT", None), (insert % "batch", {"type": "ok", "step": 0}), ("COMMIT", {"type": "ok", "step": 1})))
    rows = query(front, "SELECT v FROM t ORDER BY id")
    c.check(rows == [("HTTP",), ("WebSocket",), ("/db/tx",), ("batch",)], "all have committed, in order: %s, after %s" % (rows, commits))


def queued_writes_keep_their_order(c):
    cluster = c.started(3, [*PATIENT, "-write-queue-timeout", "2s"])
    front = c.front(cluster.nodes)
    write(front, "CREATE TABLE t(v)")
    for v in range(3):
        write(front, ["INSERT INTO t VALUES(?)", v], params="queue")
        ask(led(cluster), "POST", "/leader?wait")
        wait_for("the proxy follows the leader", 10, lambda: front.current(cluster) is led(cluster))
    write(front, params="queue&wait")
    used = [node for node in cluster if document(ask(node, "GET", "/debug/vars"))["http"]["queued_executions"] > 0]
    c.check(len(used) == 1 and query(front, "SELECT v FROM t") == [(0,), (1,), (2,)], "%d queues were used" % len(used))
    c.check(used[0].stop() == 0, "the queue's node stops")
    write(front, "INSERT INTO t VALUES(3)", params="queue&wait")
    c.check(query(front, "SELECT count(*) FROM t") == [(4,)], "another node takes over")


def names_that_move(c):
    """The healthy member advertises an address that doesn't work, so only the name leads to it."""
    ports = free_port(), free_port()
    new = c.node("new", "-http-adv-addr", "127.0.0.2:%d" % free_port(), host="127.0.0.2", ports=ports)
    new.wait_ready()
    old = c.node("old", "-raft-non-voter", "-join", new.raft_address(), host="127.0.0.3", ports=ports)
    old.wait_ready()
    ask(old, "POST", "/drain")
    c.check([ask(n, "GET", "/readyz").get("X-Rq-Health") for n in (new, old)] == ["ready", "draining"], "nodes name their state")
    proxy = unstarted(c, ["http://db.test:%d" % ports[0]])
    library, address = (pathlib.Path(proxy.work_dir, name) for name in ("names.so", "address"))
    subprocess.run(["cc", "-shared", "-fPIC", "-o", library, pathlib.Path(__file__).with_name("names.c")], check=True)
    proxy.command[:0] = ["env", "LD_PRELOAD=%s" % library, "ASAN_OPTIONS=verify_asan_link_order=0", "RQ_TEST_ADDRESS=%s" % address]
    address.write_text(old.host)
    proxy.start()
    wait_for("a draining node names the members", 10, lambda: proxy.states() == {"old": "draining"} and "Member new" in str(proxy.status()["problems"]))
    address.write_text(new.host)
    wait_for("the new address", 30, lambda: proxy.status()["ready"])
    c.check(query(proxy, "SELECT 1") == [(1,)], "queries work")


if __name__ == "__main__":
    sys.exit(cases.main([sessions_and_refusals, hosts, handshakes, applied_writes_say_so, reads_have_no_unknown_outcome, a_stop_releases_the_write_lock,
                         concurrent_transactions_follow_the_leader, queued_writes_keep_their_order, names_that_move], hrana_case.Case, cases.arguments(__doc__).parse_args()))
