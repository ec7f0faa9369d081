#!/usr/bin/env python3
"""rqsql --databases, and rqctl database urls."""

import json
import os
import signal
import sys

sys.path.insert(0, os.path.join(os.path.dirname(os.path.abspath(__file__)), ".."))
import cases
from cli.migrate import Operator
from cluster_nodes import leader_of
from tenants.tenant import numbers

MANY = ("rqsql", "--databases", "db-*")
MODES = ("box", "table", "markdown", "line", "list", "tabs", "csv", "json", "ndjson", "insert", "quote")


def formats_equal_those_of_one_table(c):
    o = Operator(c)
    o.create("whole", "CREATE TABLE t(database, v, flag BOOLEAN)")
    for values in ([], ["NULL", "x'00ff'"], [], ["'a,\"b\"]|é' || char(10, 27)"], *([str(n ** 17), f"{n}.0"] for n in range(8))):
        name = o.create(None, "CREATE TABLE t(v, flag BOOLEAN)", *(f"INSERT INTO t VALUES({v}, 1)" for v in values))
        for v in values:
            o.admin.within("whole").sql(f"INSERT INTO t VALUES('{name}', {v}, 1)")
    for mode in MODES:
        for sql in ("SELECT * FROM t; -- all", "SELECT * FROM t WHERE 0"):
            found = o.expect(0, "", *MANY, "-m", mode, sql)
            c.check(found == o.expect(0, "", "rqsql", "--database", "whole", "-m", mode, sql), f"{mode}: {found}")
    c.check(o.finish(o.start(*MANY, "-csv", owner="db-1"), stdin="\ufeffSELECT 1 AS n;\r\n") == "database,n\ndb-1,1\n", "an owner sees one database")
    o.expect(0, "SCAN t", *MANY, "EXPLAIN QUERY PLAN SELECT * FROM t")
    c.check("Queried 0 of 12 databases" in o.shown_on_terminal(*MANY, "SELECT 1"), "the progress")
    o.admin.json("DELETE", "/databases/db-10")
    urls = {name: f"http://{o.admin.node.address()}/databases/{name}/" for name in ("db-1", "db-11", "db-12")}
    c.check(o.expect(0, "", "rqctl", "database", "urls", "--databases", "db-1*").splitlines() == [" ".join(pair) for pair in urls.items()], "the URLs")
    c.check(json.loads(o.expect(0, "", "rqctl", "database", "urls", "--json", owner="db-1")) == [{"name": "db-1", "url": urls["db-1"]}], "the URLs as JSON")


def failures_and_writes(c):
    o = Operator(c)
    o.create()
    for columns in ("a, b", "b, a", "a, b, c", "a, b"):
        o.create(None, f"CREATE TABLE t({columns})", "INSERT INTO t(a, b) VALUES(1, 2)")
    for text in ("database db-0: no such table", "db-2: its columns differ: column 1 is b, but a in db-1", "column 3 is c, but missing", "3 of 5 databases failed"):
        rows = json.loads(o.expect(1, text, *MANY, "-json", "SELECT * FROM t"))
        c.check(rows == [{"database": name, "a": 1, "b": 2} for name in ("db-1", "db-4")], f"{rows}")
    for sql, text in [("DELETE FROM t", "--write"), ("WITH x AS (SELECT 1) DELETE FROM t", "--write"), ("SELECT 1; SELECT 2", "one SQL statement"),
                      (".tables", "one SQL statement"), ("-- no", "one SQL statement"), ("SELECT 1 AS database", "Rename it")]:
        o.expect(1, text, *MANY, "-e", sql)
    for words in (["--as-of", "-1m"], ["--database", "db-1"], ["-e", "SELECT 2"]):
        o.expect(2, "--databases takes", *MANY, *words, "SELECT 1")
    o.expect(1, "no database matches", "rqsql", "--databases", "x*", "SELECT 1")
    o.expect(0, "", *MANY, "WITH updated AS (SELECT 1) SELECT * FROM updated")
    o.expect(1, "4 of 5 databases were skipped", *MANY, "--write", "--bail", "--jobs", "1", "DELETE FROM t")
    o.expect(1, "database,rows_affected\ndb-1,1\ndb-2,1\n", *MANY, "--write", "-csv", "UPDATE t SET a = a + 1")
    o.expect(1, "db-2: the write was applied, but its columns differ", *MANY, "--write", "UPDATE t SET a = a + 1 RETURNING *")
    c.check(o.values("db-2", "SELECT a FROM t") == [3], "each write ran once")
    o.expect(0, "", *MANY, "--write", "VACUUM")
    with open("/dev/full", "w") as full:
        o.expect(1, "No space left", *MANY, "-csv", "SELECT 1", stdout=full)


def text_of_tenants_is_escaped(c):
    o = Operator(c)
    o.create(None, """CREATE TABLE t AS SELECT '=1+"1"' AS "@v", -1 AS n, '-1.5' AS s, 'a=' AS w""",
             "CREATE TRIGGER no BEFORE DELETE ON t BEGIN SELECT RAISE(ABORT, 'no\nError: forged\x1b'); END")
    for option, lines in (("-csv", ["database,@v,n,s,w", 'db-0,"=1+""1""",-1,-1.5,a=']), ("--spreadsheet", ['database,"\'@v",n,s,w', 'db-0,"\'=1+""1""",-1,-1.5,a='])):
        found = o.expect(0, "", *MANY, option, "SELECT * FROM t")
        c.check(found.splitlines() == lines, found)
    o.expect(1, r"no\nError: forged\x1b", *MANY, "--write", "DELETE FROM t")
    o.migrate(1, r"no\nError: forged\x1b", {"001_empty.sql": "DELETE FROM t;"}, "db-*")
    script = os.path.join(o.directory({"a\nb.sql": "SELECT nothing();"}), "a\nb.sql")
    o.expect(1, r"a\nb.sql:1: Error", "rqsql", "-f", script)
    o.expect(1, r"a\nb.sqlx: No such file", "rqsql", "-f", script + "x")


def large_results_stream(c):
    o = Operator(c)
    names = [o.create(None, f"CREATE TABLE t AS SELECT {bad} AS bad") for bad in (0, 5, 25000, 0)]
    rows = f"hex(zeroblob(50)) FROM t, {numbers(30000)}"
    found = [line.split(",")[:2] for line in o.expect(0, "", *MANY, "-csv", "-noheader", "SELECT i, " + rows).splitlines()]
    c.check(found == [[name, str(i + 1)] for name in names for i in range(30000)], "all rows, in order")
    out = o.expect(1, "db-2: malformed JSON; its rows are incomplete", *MANY, "-json", "SELECT json(iif(i = bad, '{', '1')), " + rows)
    c.check([out.count(name) for name in ("db-1", "db-3")] == [0, 30000] and not out.endswith("]\n"), "a truncated result is left open")
    for status, end in ((1, lambda run: run.stdout.close()), (130, lambda run: run.send_signal(signal.SIGINT))):
        run = o.start(*MANY, "-csv", "-noheader", f"SELECT i FROM {numbers(-1)}")
        c.check(run.stdout.readline() == "db-0,1\n", "an endless result begins")
        end(run)
        o.finish(run, status)


def a_failover(c):
    o = Operator(c, 3)
    leader = leader_of(o.admin.nodes)
    o.connect(leader)
    names = [o.create() for _ in range(20)]
    run = o.start(*MANY, "-a", ",".join(n.address() for n in o.admin.nodes if n is not leader), "-csv", "SELECT hex(zeroblob(100000)) AS v")
    os.read(run.stdout.fileno(), 1)    # the full pipe now holds the query back
    leader.kill_tree()
    c.check([line.split(",")[0] for line in o.finish(run).splitlines()[1:]] == names, "each database appears once")


if __name__ == "__main__":
    sys.exit(cases.main([formats_equal_those_of_one_table, failures_and_writes, text_of_tenants_is_escaped, large_results_stream, a_failover],
                        cases.Case, cases.arguments(__doc__).parse_args()))
