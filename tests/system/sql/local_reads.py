#!/usr/bin/env python3
"""What differs between nodes can be read wherever nothing replicated is written, and never makes replicas differ."""

import json
import os
import sys

sys.path.insert(0, os.path.join(os.path.dirname(os.path.abspath(__file__)), ".."))
import cases
from cluster_nodes import PATIENT, led, wait_for
from http_api.base_urls import Base, create, started

WRITE = "INSERT INTO t(v) VALUES(random())"
DBSTAT = "SELECT DISTINCT name FROM dbstat WHERE name NOT LIKE 'sqlite%' ORDER BY 1"
FAILING = "SELECT abs(-9223372036854775807 - (file != '')) FROM pragma_database_list"
READS = ["SELECT sqlite_version()", "SELECT sqlite_source_id(), fts5_source_id()", "SELECT sqlite_compileoption_get(0), sqlite_compileoption_used('THREADSAFE')",
         "SELECT subtype(json('1'))", "SELECT page_size FROM pragma_page_size", "SELECT name FROM pragma_database_list LIMIT 1",
         "SELECT count(*) FROM pragma_compile_options", "SELECT page_count > 0 FROM pragma_page_count, sqlite_schema LIMIT 1"]


def results(b: Base, path: str, texts: list[str], **headers: str) -> list[dict]:
    return json.loads(b.ask("POST", path, texts, **headers).body)["results"]


def in_transaction(b: Base, texts: list[str], params: str = "") -> list[dict]:
    path = "/db/tx/" + b.json("POST", "/db/tx" + params)["transaction"]
    found = [results(b, path, [text])[0] for text in texts]
    b.json("POST", path + "/commit")
    return found


def in_session(b: Base, texts: list[str]) -> list[dict]:
    path = b.json("POST", "/session")["path"] + "db/request"
    return [results(b, path, [text])[0] for text in texts]


def every_place(c: cases.Case) -> None:
    b = Base(started(c))
    branch = "/db/request?branch=" + b.json("POST", "/db/branches")["branch"]
    in_entries = {"next to writes": lambda texts: results(b, "/db/request", texts),
                  "with a key": lambda texts: results(b, "/db/request", texts, Idempotency_Key=os.urandom(8).hex())}
    others = {"/db/tx": lambda texts: in_transaction(b, texts), "concurrent": lambda texts: in_transaction(b, texts, "?concurrent"),
              "BEGIN IMMEDIATE": lambda texts: in_session(b, ["BEGIN IMMEDIATE", *texts, "COMMIT"])[1:-1], "branch": lambda texts: results(b, branch, texts),
              "with temporary tables": lambda texts: in_session(b, ["CREATE TEMP TABLE x(y)", *texts])[1:]}
    for name, send in (in_entries | others).items():
        for sql in READS + [DBSTAT] * (name in others):
            expected, found = results(b, "/db/request?level=strong", [sql])[0]["values"], send([sql, WRITE, sql])
            c.check(found[0].get("values") == found[2].get("values") == expected and "error" not in found[1], f"{name}, {sql}: {found}")
        for sql in ("INSERT INTO t(v) VALUES(sqlite_version())", "INSERT INTO t(v) SELECT pgno FROM dbstat", "CREATE TABLE p AS SELECT * FROM pragma_page_count",
                    "SELECT sqlite_version() FROM pragma_optimize"):
            c.check("error" in send([WRITE, sql])[1], f"{name} refuses {sql}")
    stream = b.pipeline("BEGIN IMMEDIATE", READS[0], WRITE, DBSTAT, "COMMIT", close=True).body
    c.check(b'"error"' not in stream, f"on a stream: {stream}")
    temporary = ["CREATE TEMP TABLE x AS SELECT sqlite_version(), name FROM dbstat", "SELECT count(*) > 0 FROM x WHERE name = 't'"]
    c.check(in_session(b, temporary)[1].get("values") == results(b, branch, temporary)[1].get("values") == [[1]], "in a temporary table")
    baton = json.loads(b.pipeline("BEGIN", WRITE).body)["baton"]
    described = b.json("POST", "/v2/pipeline", {"baton": baton, "requests": [*({"type": "describe", "sql": sql} for sql in [*READS, DBSTAT]), {"type": "close"}]})
    c.check(all(r["type"] == "ok" and r["response"]["result"]["cols"] for r in described["results"][:-1]), f"drivers describe first: {described}")


def errors(found: list[dict]) -> list[bool]:
    return ["error" in result for result in found]


def atomic_requests(c: cases.Case) -> None:
    """One node's failure could not roll back the others, so an error never accompanies a commit."""
    b = Base(started(c))
    before, path = b.values("SELECT count(*) FROM t"), "/db/request?transaction"
    for read in (READS[0], FAILING):
        for texts in ([read, WRITE], [WRITE, read]):
            c.check(errors(results(b, path, texts))[-1], f"{texts} is refused")
    c.check(b.values("SELECT count(*) FROM t") == before, "nothing was written")
    c.check(errors(results(b, path, READS, Idempotency_Key="reads")) == [False] * len(READS), "reads alone, in an entry")
    c.check(errors(results(b, "/db/execute?transaction", [FAILING, WRITE, FAILING])) == [False] * 3, "where nobody gets the rows")


def transactions_without_writes(c: cases.Case) -> None:
    """A commit could not check these reads, so they and a write exclude each other, in either order."""
    b = Base(started(c))
    b.execute(WRITE, "CREATE VIRTUAL TABLE f USING fts5(x)", "INSERT INTO f VALUES('word')")
    sends = {"/db/tx": lambda texts: in_transaction(b, texts), "?write": lambda texts: in_transaction(b, texts, "?write"),
             "BEGIN IMMEDIATE": lambda texts: in_session(b, ["BEGIN IMMEDIATE", *texts, "COMMIT"])[1:-1]}
    for name, send in sends.items():
        for sql in ("SELECT sqlite_version(), count(*) FROM t", "SELECT count(*) > 0 FROM dbstat, t", "SELECT sqlite_version(), x FROM f('word')"):
            expected, before = results(b, "/db/request", [sql])[0]["values"], b.values("SELECT count(*) FROM t")
            found = send([sql, WRITE, "ALTER TABLE t ADD COLUMN w", sql])
            c.check(found[0].get("values") == found[3].get("values") == expected, f"{name}, {sql}: {found}")
            c.check(all("outside of the transaction" in r.get("error", "") for r in found[1:3]), f"{name}, later writes: {found}")
            c.check(b.values("SELECT count(*) FROM t") == before, f"{name}: nothing was written")
            c.check(errors(send([WRITE, sql])) == [False, True] and b.values("SELECT count(*) FROM t") != before, f"{name}, {sql} after a write")
    found = in_session(b, ["BEGIN", "CREATE TEMP TABLE x AS SELECT sqlite_version()", "INSERT INTO x VALUES(1)", "COMMIT", "SELECT count(*) FROM x", WRITE])
    c.check(not any(errors(found)) and found[4]["values"] == [[2]], f"in a temporary table: {found}")
    before, path = b.values("SELECT count(*) FROM t"), b.json("POST", "/session")["path"] + "db/request"
    for sql in ("CREATE TEMP TABLE x(y)", "CREATE TEMP TRIGGER copy AFTER INSERT ON x BEGIN INSERT INTO t(v) VALUES(new.y); END", "BEGIN",
                "INSERT INTO x VALUES(sqlite_version())"):
        results(b, path, [sql])
    said = results(b, path, ["COMMIT"])[0]
    results(b, path, ["ROLLBACK"])
    c.check("outside of the transaction" in said.get("error", "") and b.values("SELECT count(*) FROM t") == before, f"a trigger can't carry it into the database: {said}")


def replicas_agree(c: cases.Case) -> None:
    """Only the node that was asked runs these reads. They draw random numbers, fail, and use up a step budget."""
    nodes = c.started(3, [*PATIENT, "-write-step-budget", "100000"])
    b = Base(led(nodes)).fill()
    reads = ["SELECT sqlite_version(), random()", FAILING,
             "WITH RECURSIVE n(i) AS (SELECT sqlite_version() UNION ALL SELECT i FROM n) SELECT count(*) FROM n"]
    long_write = "WITH RECURSIVE n(i) AS (SELECT 1 UNION ALL SELECT i + 1 FROM n LIMIT 500) INSERT INTO t(v) SELECT random() + total_changes() + max(i) FROM n"
    texts = [text for read in reads for text in (read, long_write)]
    for node in nodes:
        for found in (results(Base(node), "/db/request", texts), in_transaction(Base(node), texts, "?write")):
            c.check(errors(found) == [False, False, True, False, True, False], f"only the reads fail: {found}")
    rows = b.values("SELECT v FROM t")
    c.check(len(rows) == 18, f"all writes are committed: {rows}")
    for node in nodes:
        wait_for("the same rows", 60, lambda node=node: results(Base(node), "/db/query?level=none", ["SELECT v FROM t"])[0].get("values") == [[v] for v in rows])


def data_version(c: cases.Case) -> None:
    nodes = c.started(3, PATIENT)
    other = Base(led(nodes)).fill()
    create(other.node, "shop")
    asks = ["PRAGMA data_version", "SELECT data_version FROM pragma_data_version", "pragma main.DATA_VERSION"]

    def version(among: list) -> int:
        found = {Base(node, "shop").values(sql)[0] for node in among for sql in asks}
        c.check(len(found) == 1, f"one value on all nodes: {found}")
        return found.pop()
    b = Base(other.node, "shop")
    seen = [version(nodes)]
    for node, sql in zip(nodes, (WRITE, "CREATE VIRTUAL TABLE f USING fts5(x)", "INSERT INTO f VALUES('word')"), strict=True):
        Base(node, "shop").execute(sql)
        seen.append(version(nodes))
    c.check(len(set(seen)) == len(seen), f"every write changes it: {seen}")
    other.execute(WRITE)
    results(b, "/db/query?level=strong", asks)
    c.check(version(nodes) == seen[-1] and b.values("SELECT x FROM f('word')") == ["word"], "reads and other databases don't")

    for name, send in {"entry": lambda texts: results(b, "/db/request", texts), "/db/tx": lambda texts: in_transaction(b, texts)}.items():
        before, found = version(nodes), send([*asks, WRITE, *asks])
        c.check([r["values"] for r in found if "values" in r] == [[[before]]] * 6 and version(nodes) != before, f"{name}: {before}, {found}")
    branch = "?branch=" + b.json("POST", "/db/branches")["branch"]
    found = [results(b, path + branch, [sql])[0].get("values") for path in ("/db/query", "/db/request") for sql in (*asks, WRITE)]
    c.check(found[:3] == [[[1]]] * 3 and results(b, "/db/query" + branch, asks)[0]["values"] > [[1]], f"on a branch: {found}")

    before, rest = version(nodes), [node for node in nodes if node is not b.node]
    b.node.stop()
    led(rest)
    c.check(version(rest) == before, "a failover doesn't change it")
    b.node.start()
    b.node.wait_ready(60)
    c.check(version(nodes) == before, "nor does a restart")


if __name__ == "__main__":
    sys.exit(cases.main([every_place, atomic_requests, transactions_without_writes, replicas_agree, data_version], cases.Case, cases.arguments(__doc__).parse_args()))
