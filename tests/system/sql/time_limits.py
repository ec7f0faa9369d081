#!/usr/bin/env python3
"""Time limits and cancellation interrupt SQL within one instruction of SQLite: in functions, virtual tables and the parser.

Uninterrupted, each statement computes for ten seconds to hours, or fails with another error. No test measures elapsed time.
"""

import json
import os
import socket
import sys

sys.path.insert(0, os.path.join(os.path.dirname(os.path.abspath(__file__)), ".."))
import cases
from cluster_nodes import ask, document, execute, query, wait_for
from session.transactions import Transaction

CPU_SECONDS_MAX = 2
LIMIT = "?db_timeout=%dms"


def listed(item, count, separator=", "):
    return separator.join([item] * count)


SCHEMA = ["CREATE TABLE t(v)", "CREATE VIRTUAL TABLE five USING fts5(v)", "CREATE VIRTUAL TABLE four USING fts4(v)",
          ["INSERT INTO five VALUES(?)", "a " * 50000], ["INSERT INTO four VALUES(?)", "a " * 50000]]
ZIGZAG = json.dumps([[0, 0]] + [point for i in range(1, 20000) for point in ([i, 2 * i], [i + 99999, 2 * i + 1])] + [[0, 0]])
TRIMS = ["SELECT trim(?, ?)", "a" * 200000, "b" * 200000 + "a"]
SLOW = {
    "REGEXP": ["SELECT ? REGEXP '^(a+)+$'", "a" * 50 + "!"],
    "a class of REGEXP": ["SELECT printf('%.*c', 2000000, 'ā') REGEXP ?", "^[%s\\p{Ll}]*$" % (r"\p{Lu}\p{Nd}\p{Sm}\p{Zs}" * 300)],
    "LIKE": ["SELECT ? LIKE ?", "a" * 1000000, "%" + "a" * 40000 + "b"],
    "GLOB": ["SELECT ? GLOB ?", "a" * 1000000, "*[" + "b" * 40000 + "]"],
    "trim": TRIMS,
    "rtrim": ["SELECT rtrim(?, ?)", *TRIMS[1:]],
    "unhex": ["SELECT unhex(?, ?)", "x" * 200000, "y" * 200000 + "x"],
    "printf": ["SELECT printf(?1, %s)" % listed("?2", 900), "%f" * 900, "0" * 4000000],
    "json_patch": ["SELECT json_patch('{}', ?)", json.dumps({i: 1 for i in range(100000)})],
    "geopoly_overlap": ["SELECT geopoly_overlap(?, geopoly_regular(0, -9, 1, 3))", ZIGZAG],
    "calls without a jump": ["SELECT %s FROM (SELECT 1 AS one LIMIT 1)" % listed(listed("length(upper(?1 || one))", 10, " + "), 200), "a" * 3000000],
    "arithmetic on texts": ["SELECT %s FROM (SELECT 1 AS one LIMIT 1)" % listed(listed("one * ?1", 10, " + "), 500), "0" * 2000000],
    "a query of FTS5": ["SELECT * FROM five(?)", listed("b", 100000, " OR ")],
    "NEAR of FTS5": ["SELECT rowid FROM five(?)", "NEAR(%s)" % ("a " * 300)],
    "snippet of FTS5": ["SELECT snippet(five, 0, '', '', '', 9) FROM five('a')"],
    "snippet of FTS4": ["SELECT %s FROM four WHERE v MATCH ?" % listed("snippet(four, '', '', '', 0, 64)", 50), "a " * 50],
    "matchinfo of FTS4": ["SELECT matchinfo(four, ?) FROM four WHERE v MATCH 'a a'", "s" * 100000],
    "constants": ["SELECT CASE v %s END FROM t" % " ".join("WHEN v+%d THEN 1" % i for i in range(50000))],
    "common tables": ["WITH %s SELECT 1" % ", ".join("t%d AS (SELECT 1)" % i for i in range(50000))],
}


def prepared(c):
    node = c.started(1)[0]
    execute(node, *SCHEMA)
    return node


def slow_statements(c, node):
    """Yields each one, and then checks the CPU time that the node has used for it."""
    for name, statement in SLOW.items():
        before = node.cpu_seconds()
        yield name, statement
        used = node.cpu_seconds() - before
        c.check(used < CPU_SECONDS_MAX, "%s: %.1f s of CPU time" % (name, used))


def reads_are_interrupted(c):
    node = prepared(c)
    for name, statement in slow_statements(c, node):
        results = json.loads(ask(node, "POST", "/db/query" + LIMIT % c.args.milliseconds, [statement, ["SELECT 1"]]).body)["results"]
        c.check([r.get("error") for r in results] == ["query timeout"] * 2, "%s: %.200s" % (name, results))
    c.check(query(node, "SELECT rowid, trim('ab', 'a') FROM five('a + a')", "none") == [(1, "b")], "the next read")


def transactions_are_interrupted(c):
    node = prepared(c)
    for name, statement in slow_statements(c, node):
        tx = Transaction(node, None, ["INSERT INTO t VALUES(1)", "INSERT INTO five VALUES('b')"])
        status, text = tx.send("POST", "/" + tx.name + LIMIT % c.args.milliseconds, [statement])
        c.check(status == 404 and "longer than db_timeout" in str(text), "%s: %d %.200s" % (name, status, text))
    c.check(Transaction(node, None, ["INSERT INTO five VALUES('c')"]).commit()[0] == 200, "the next transaction")
    c.check(query(node, "SELECT (SELECT count(*) FROM t), group_concat(v) FROM five('b OR c')") == [(0, "c")], "what is left")


def short_statements_are_interrupted(c):
    """None of them is long enough for the progress handler."""
    node = prepared(c)
    tx = Transaction(node, None)
    status, text = tx.send("POST", "/" + tx.name + LIMIT % 1, ["SELECT 1;" * 100000 + "INSERT INTO t VALUES(1)"])
    c.check(status == 404 and "longer than db_timeout" in str(text), "%d %.200s" % (status, text))
    ran = sum(s["calls"] for s in document(ask(node, "GET", "/db/stats"))["statements"] if s["sql"].startswith("SELECT ?"))
    c.check(ran < 100000, "all statements ran")


def branches_are_interrupted(c):
    node = prepared(c)
    document(ask(node, "PUT", "/db/history"))
    execute(node, "INSERT INTO t VALUES(1)")
    branch = "branch=" + document(ask(node, "POST", "/db/branches"))["branch"]
    response = ask(node, "POST", "/db/execute" + LIMIT % 50 + "&" + branch, [["INSERT INTO t " + TRIMS[0], *TRIMS[1:]]])
    c.check(response.status == 400 and b"longer than db_timeout" in response.body, "%d %s" % (response.status, response.body))
    execute(node, "INSERT INTO t VALUES(2)", params=branch)
    c.check(query(node, "SELECT * FROM t", "none", branch) == [(1,), (2,)], "the branch")


def readers(node):
    pool = document(ask(node, "GET", "/status?key=store.sqlite3.conn_pool_stats.ro"))
    return pool["in_use"]


def abandoned_reads_end(c):
    node = prepared(c)
    c.check(ask(node, "POST", "/db/query?timeout=100ms", [TRIMS]).status == 504, "the status")
    wait_for("the end of the read after its timeout", 30, lambda: readers(node) == 0)
    body = json.dumps([TRIMS]).encode()
    with socket.create_connection((node.host, node.http_port)) as client:
        client.sendall(b"POST /db/query?timeout=1h HTTP/1.1\r\nHost: rq\r\nContent-Length: %d\r\n\r\n%s" % (len(body), body))
        wait_for("the read", 30, lambda: readers(node) == 1)
    wait_for("the end of the read without its client", 30, lambda: readers(node) == 0)


if __name__ == "__main__":
    parser = cases.arguments(__doc__)
    parser.add_argument("--milliseconds", type=int, default=100, help="the db_timeout; to test anything, it must outlast reading the arguments")
    sys.exit(cases.main([reads_are_interrupted, transactions_are_interrupted, short_statements_are_interrupted, branches_are_interrupted,
                         abandoned_reads_end], cases.Case, parser.parse_args()))
