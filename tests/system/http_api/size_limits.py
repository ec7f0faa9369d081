#!/usr/bin/env python3
"""A size limit applies to every kind of write and load, and always admits deletion: directly and through rq-proxy."""

import concurrent.futures
import contextlib
import glob
import gzip
import json
import os
import signal
import socket
import sys
import time

sys.path.insert(0, os.path.join(os.path.dirname(os.path.abspath(__file__)), ".."))
import cases
import rqproxy
from cluster_nodes import PATIENT, document, led, processes, signal_all, wait_for
from http_api.base_urls import READ, Base, refusal, started
from http_api.lifecycle import BLOBS, made
from rqnode import Node

LIMIT, FULL, VALUE = 200_000, (507, "DATABASE_FULL"), "v" * 10_000
WRITE, GROW = BLOBS % 1, BLOBS % 100  # the second needs more pages than are free
ENDLESS = "UPDATE who SET name = (WITH RECURSIVE n(i) AS (SELECT 1 UNION ALL SELECT i FROM n) SELECT count(*) FROM n)"


def loads(b, rows):
    """By name, functions that add this many values of 10 kB."""
    sql = "INSERT INTO t(v) VALUES('%s');\n" % VALUE * rows

    def branch():
        name = b.json("POST", "/db/branches")["branch"]
        written = b.ask("POST", "/db/execute?branch=" + name, [BLOBS % rows])
        return b.ask("POST", "/db/branches/%s/apply" % name) if written.status == 200 else written
    return {"SQL": lambda: b.ask("POST", "/db/load", sql), "gzip": lambda: b.ask("POST", "/db/load", gzip.compress(sql.encode())),
            "CSV": lambda: b.ask("POST", "/db/load?table=t", "v\n" + (VALUE + "\n") * rows),
            "JSON": lambda: b.ask("POST", "/db/load?table=t", json.dumps([{"v": VALUE}] * rows)), "branch": branch}


def count(b):
    return b.values("SELECT count(*) FROM t")[0]


def write(b, sql):
    return b.execute(sql, params="raft_index")["raft_index"]


def wait_until_full(b, is_full=True):
    """Rows for a table are judged by the size alone. This one violates the key, so it is never stored."""
    wait_for("the limit", 60, lambda: (refusal(b.ask("POST", "/db/load?table=t", "id,v\n-1,a\n-1,b\n")) == FULL) == is_full)


def loads_count_the_bytes_in_use(c):
    node = started(c)
    root, b = Base(node), made(node, "shop", size_limit=LIMIT)
    for rows, wanted, total in ((21, FULL, 0), (2, (200, None), 10)):
        for name, load in loads(b, rows).items():
            c.check(refusal(load()) == wanted, "%s with %d rows" % (name, rows))
        c.check(count(b) == total, "only accepted loads add rows")
    write(b, "INSERT INTO t VALUES(20, randomblob(60000)), (21, zeroblob(1500000))")
    index = write(b, "DELETE FROM t WHERE id = 21")
    wait_until_full(b, False)
    c.check(refusal(b.ask("POST", "/db/undo?from=%d" % index)) == FULL, "an undo that restores more than the limit")
    c.check(root.ask("POST", "/databases/shop/fork/past?as_of=%d" % index).status == 201, "free pages don't count in a fork")
    c.check(root.ask("PUT", "/databases/copy", {"size_limit": LIMIT}).status == 201, "an empty database")
    copy, file, dump = Base(node, "copy"), b.ask("GET", "/db/backup").body, b.ask("GET", "/db/backup?fmt=sql").body
    c.need(min(len(file), len(dump)) > LIMIT, "both backups are larger than the limit")
    for body in (dump, file, gzip.compress(file)):
        c.check(copy.ask("POST", "/db/load", body).status == 200 and count(copy) == 11, "its own backup fits")
    root.execute(BLOBS % 50)
    large = root.ask("GET", "/db/backup").body
    c.check(copy.ask("POST", "/db/load", large[:36] + (100).to_bytes(4, "big") + large[40:]).status == 400, "a header that claims free pages")
    root.json("PUT", "/databases/shop/size-limit", {"size_limit": 1_500_000})
    c.check(refusal(loads(b, 160)["SQL"]()) == FULL and count(b) == 11, "a load that passes the limit in its second chunk")
    c.check(loads(b, 1)["SQL"]().status == 200, "the next load runs")


def deletions(b):
    sql = "DELETE FROM t WHERE id = (SELECT min(id) FROM t)"

    def transaction():
        name = b.json("POST", "/db/tx", ["WITH n AS (SELECT 1) SELECT * FROM n", sql])["transaction"]
        return b.ask("POST", "/db/tx/%s/commit" % name)

    def branch():
        name = b.json("POST", "/db/branches")["branch"]
        b.execute(sql, params="branch=" + name)
        return b.ask("POST", "/db/branches/%s/apply" % name)
    return {"keyed": lambda: b.ask("POST", "/db/execute", [sql], Idempotency_Key="key"), "transaction": transaction, "branch": branch,
            "WITH": lambda: b.ask("POST", "/db/request?transaction", [READ, "WITH n AS (SELECT 1) " + sql]),
            "queued": lambda: b.ask("POST", "/db/execute?queue&wait", [sql]), "load": lambda: b.ask("POST", "/db/load", "BEGIN; %s; COMMIT;" % sql),
            "Hrana": lambda: b.pipeline(sql, close=True),
            "Hrana transaction": lambda: b.pipeline(sql, "COMMIT", baton=json.loads(b.pipeline("BEGIN IMMEDIATE", READ).body)["baton"], close=True)}


def a_full_database_admits_only_deletion(c):
    node = started(c)
    for name, at in (("direct", node), ("proxied", rqproxy.started(c, [node]))):
        b = made(at, name, size_limit=LIMIT)
        b.execute(BLOBS % 10, "CREATE TABLE wide(a, b)")
        early = b.json("POST", "/db/branches")["branch"]
        b.execute(WRITE, params="branch=" + early)
        index = write(b, BLOBS % 50)
        wait_until_full(b)
        c.check(refusal(b.ask("POST", "/db/branches/%s/apply" % early)) == FULL, name + ": an earlier branch is refused")
        for kind, load in loads(b, 1).items():
            c.check(refusal(load()) == FULL, "%s: %s is refused" % (name, kind))
        tx = b.json("POST", "/db/tx", [WRITE])["transaction"]
        c.check(refusal(b.ask("POST", "/db/tx/%s/commit" % tx)) == FULL, name + ": a transaction is refused")
        for kind, delete in deletions(b).items():
            before, response = count(b), delete()
            c.check(count(b) == before - 1, "%s: %s deletes: %s" % (name, kind, response.body))
        b.execute("ALTER TABLE wide DROP COLUMN b")
        c.check(b.ask("POST", "/db/undo?from=%d&to=%d" % (index, index)).status == 200 and count(b) == 2, name + ": the large write is undone")
        wait_until_full(b, False)


def an_alarm_precedes_the_limit(c):
    node = started(c)
    root, b = Base(node), made(node, "shop", size_limit=1_000_000)
    for sql, is_raised in ((BLOBS % 80, False), (BLOBS % 12, True), (WRITE, True), ("DELETE FROM t", False)):
        b.execute(sql)
        wait_for("the alarm's state", 60, lambda wanted=is_raised: (b"database_near_limit" in root.ask("GET", "/status?key=alarms").body) == wanted)
        c.check(root.ask("GET", "/readyz").status == 200, "the node stays ready")


def the_next_write_sees_the_size(c):
    b = made(started(c), "shop", size_limit=LIMIT)
    seen = {tuple(b.ask("POST", "/db/execute", [sql]).status for sql in (BLOBS % 30, GROW, "DELETE FROM t")) for _ in range(50)}
    c.check(seen == {(200, 507, 200)}, "only the write after the large one is refused: %s" % seen)


def writers(b: Base) -> dict:
    """By name, functions that send statements, and return the response that decides about them."""
    def transaction(texts):
        return b.ask("POST", "/db/tx/%s/commit" % b.json("POST", "/db/tx", texts)["transaction"])

    def with_temporary(texts):
        session = b.json("POST", "/db/request?session", ["CREATE TEMP TABLE mine AS SELECT 1 AS x"])["session"]
        return b.ask("POST", "/db/request?session=" + session, [*texts, "UPDATE who SET name = name FROM mine"])
    branch = b.json("POST", "/db/branches")["branch"]
    return {"execute": lambda texts: b.ask("POST", "/db/execute", texts), "transaction": transaction, "temporary": with_temporary,
            "request": lambda texts: b.ask("POST", "/db/request?transaction", texts, Idempotency_Key=os.urandom(8).hex()),
            "BEGIN": lambda texts: b.ask("POST", "/db/request", ["BEGIN IMMEDIATE", *texts, "COMMIT"]),
            "stream": lambda texts: b.pipeline(*texts, close=True), "branch": lambda texts: b.ask("POST", "/db/execute?branch=" + branch, texts),
            "stream transaction": lambda texts: b.pipeline("BEGIN IMMEDIATE", *texts, "COMMIT", close=True),
            "queued": lambda texts: b.ask("POST", "/db/execute?queue&wait", texts),
            "queued with a key": lambda texts: b.ask("POST", "/db/execute?queue&wait", texts, Idempotency_Key=os.urandom(8).hex()),
            "load": lambda texts: b.ask("POST", "/db/load", "PRAGMA foreign_keys=OFF;\nBEGIN TRANSACTION;\n" + ";\n".join(texts) + ";\nCOMMIT;\n")}


def writes_that_fit_are_accepted(c: cases.Case) -> None:
    b = made(started(c), "shop", size_limit=LIMIT)
    b.execute("CREATE TABLE n(k PRIMARY KEY, v)", "INSERT INTO n VALUES(1, 0)", BLOBS % 70, "DELETE FROM t WHERE id > 40")
    wait_until_full(b)
    harmless = ["CREATE TABLE IF NOT EXISTS n(k)", "INSERT OR IGNORE INTO n VALUES(1, 0)", "UPDATE n SET v = v + 1", WRITE]
    sends = writers(b)
    for name, send in sends.items():
        response = send(harmless)
        c.check(response.status == 200 and b'"error"' not in response.body, f"{name}: {response.status} {response.body}")
        response = send(["UPDATE n SET v = 100; " + GROW] if name != "stream" else [GROW])
        c.check(refusal(response) == FULL or b"DATABASE_FULL" in response.body, f"{name}, growing: {response.status} {response.body}")
    c.check(b.values("SELECT v FROM n") == [len(sends) - 1] and count(b) == 39 + len(sends), "each accepted write ran once, and no other")
    response = sends["branch"](["UPDATE n SET v = v RETURNING v"])
    c.check(b"[[1]]" in response.body, f"likewise on the branch: {response.body}")


def queued_writes_and_loads_cannot_grow_a_database(c: cases.Case) -> None:
    b = made(started(c), "shop", size_limit=LIMIT)
    b.execute(BLOBS % 60, "DELETE FROM t WHERE id > 40")
    wait_until_full(b)
    pages, before = b.values("PRAGMA page_count"), count(b)
    first = b.ask("POST", "/db/execute?queue&wait", [WRITE], Idempotency_Key="first")
    with concurrent.futures.ThreadPoolExecutor(16) as pool:
        seen = list(pool.map(lambda _: b.ask("POST", "/db/execute?queue", [WRITE]).status, range(100)))
    again = b.ask("POST", "/db/execute?queue&wait", [WRITE], Idempotency_Key="first")
    c.check(first.status == again.status == 200, f"a retry is recognized, though it no longer fits: {again.body}")
    c.check(set(seen) == {200, 507} and b.values("PRAGMA page_count") == pages, f"queued writes fill the free pages: {set(seen)}")
    c.check(count(b) == before + 1 + seen.count(200), "each acknowledged write ran once")
    for name, text in {"a statement that only a load can run": 'DELETE FROM t WHERE v = "text";\n' + GROW,
                       "two chunks": "CREATE TABLE IF NOT EXISTS t(x);\n" * 40_000 + GROW}.items():
        response = b.ask("POST", "/db/load", text)
        c.check(refusal(response) == FULL and response.body.startswith(b"nothing was loaded: the database is larger"), f"{name}: {response.body}")
    c.check(b.values("PRAGMA page_count") == pages, "no load has run")


def a_retried_load_gets_its_result(c: cases.Case) -> None:
    b = made(started(c), "shop")
    row = "INSERT INTO t(v) VALUES('%s');\n" % VALUE
    b.execute(BLOBS % 30)
    files = {"file": ("/db/load", b.ask("GET", "/db/backup").body), "SQL": ("/db/load", row * 15), "two chunks": ("/db/load", row * 150),
             "CSV": ("/db/load?table=t", "v\n" + VALUE * 5)}
    first = {key: b.ask("POST", *load, Idempotency_Key=key).body for key, load in files.items()}
    Base(b.node).json("PUT", "/databases/shop/size-limit", {"size_limit": LIMIT})
    wait_until_full(b)
    before = count(b)
    for key, load in files.items():
        again = b.ask("POST", *load, Idempotency_Key=key)
        c.check(again.status == 200 and again.body == first[key], f"{key}: {again.body}, not {first[key]}")
        c.check(refusal(b.ask("POST", *load, Idempotency_Key="new " + key)) == FULL, f"{key} with a new key")
    c.check(count(b) == before, "nothing was loaded again")
    Base(b.node).json("PUT", "/databases/shop/size-limit", {"size_limit": 0})
    wait_until_full(b, False)
    c.check(b.ask("POST", *files["SQL"], Idempotency_Key="new SQL").status == 200 and count(b) == before + 15, "a refusal has not used up its key")


def trials_and_retries_after_a_failover(c: cases.Case) -> None:
    nodes = c.started(3, PATIENT)
    leader = led(nodes)
    first = made(leader, "shop", size_limit=LIMIT)
    load = ("POST", "/db/load", BLOBS % 30)
    result = first.ask(*load, Idempotency_Key="load").body
    wait_until_full(first)
    before = count(first)
    leader.stop()
    led([node for node in nodes if node is not leader])
    leader.start()
    leader.wait_ready(60)
    for node in nodes:
        b = Base(node, "shop")
        wait_until_full(b)
        c.check(b.ask(*load, Idempotency_Key="load").body == result, "a retried load gets its result")
        c.check(refusal(b.ask(*load, Idempotency_Key="other")) == refusal(b.ask("POST", "/db/execute?queue", [GROW])) == FULL, "growth is refused")
        harmless = "UPDATE who SET name = name"
        c.check(b.ask("POST", "/db/load", harmless).status == b.ask("POST", "/db/execute?queue&wait", [harmless]).status == 200, "what fits is accepted")
    c.check(count(first) == before, "no row was added")


def idempotency_records_stop_no_update(c: cases.Case) -> None:
    b = made(started(c), "shop", size_limit=LIMIT)
    b.execute(BLOBS % 30)
    wait_until_full(b)
    texts = ["UPDATE who SET name = name", "SELECT printf('%.50000c', 'x')"]
    seen = {b.ask("POST", "/db/request", texts, Idempotency_Key=str(i)).status for i in range(60)}
    c.check(seen == {200}, f"3 MB of records: {seen}")


def writes_that_fit_cannot_grow_a_database(c: cases.Case) -> None:
    b = made(started(c), "shop", size_limit=LIMIT)
    b.execute(BLOBS % 60, "DELETE FROM t WHERE id > 40")
    wait_until_full(b)
    pages = b.values("PRAGMA page_count")
    with concurrent.futures.ThreadPoolExecutor(16) as pool:
        seen = set(pool.map(lambda _: b.ask("POST", "/db/execute", [WRITE]).status, range(100)))
    c.check(seen == {200, 507} and b.values("PRAGMA page_count") == pages, f"concurrent writes fill the free pages: {seen}")
    for _ in range(150):
        b.ask("POST", "/db/execute", ["INSERT INTO t(v) SELECT zeroblob(500000) WHERE random() > 0"])
    size = b.values("SELECT page_count * page_size FROM pragma_page_count, pragma_page_size")[0]
    c.check(1_500_000 < size < 2_500_000, f"writes that pass their trials by chance: {size} bytes")
    c.check(b.ask("POST", "/db/execute", ["CREATE TABLE IF NOT EXISTS t(x)"]).status == 200, "an application still starts")


def trials_respect_the_write_lock(c: cases.Case) -> None:
    b = made(started(c), "shop", size_limit=LIMIT)
    b.execute("CREATE TABLE n(v)", "INSERT INTO n VALUES(0)", BLOBS % 60)
    wait_until_full(b)
    sql = "UPDATE n SET v = v + 1 RETURNING v"
    with concurrent.futures.ThreadPoolExecutor(8) as pool:
        list(pool.map(lambda i: b.pipeline(*(["BEGIN IMMEDIATE", sql, "COMMIT"] if i % 2 else [sql]), close=True), range(100)))
    c.check(b.values("SELECT v FROM n") == [100], f"no transaction conflicts: {b.values('SELECT v FROM n')}")


def an_unfinished_trial_can_be_retried(c: cases.Case) -> None:
    b = made(started(c), "shop", size_limit=LIMIT)
    first = b.ask("POST", "/db/execute", [BLOBS % 60], Idempotency_Key="first")
    wait_until_full(b)
    for params in ("", "&queue"):
        response = b.ask("POST", "/db/execute?timeout=100ms" + params, [ENDLESS])
        c.check(response.status == 503 and b"did not finish" in response.body, f"a timeout is no verdict: {response.status} {response.body}")
    with concurrent.futures.ThreadPoolExecutor(1) as pool:
        pending = pool.submit(b.ask, "POST", "/db/execute?timeout=1s", [ENDLESS])
        time.sleep(0.2)  # the trial should have begun, but needn't
        signal_all(processes(b.node, "rq-store"), signal.SIGKILL)
        c.check(pending.result().status in (503, 504), f"nor is a restart of the store: {pending.result().body}")
    b.node.wait_ready()
    again = b.ask("POST", "/db/execute", [BLOBS % 60], Idempotency_Key="first")
    c.check(again.status == 200 and document(again)["results"] == document(first)["results"], f"a retry gets its result: {again.body}")


def trials_leave_room_for_neighbors(c: cases.Case) -> None:
    node = started(c, "-write-step-budget", "1000000000000")
    b, neighbor = made(node, "shop", size_limit=LIMIT), made(node, "blog", size_limit=LIMIT)
    for full in (b, neighbor):
        full.execute(BLOBS % 60)
        wait_until_full(full)
    with contextlib.ExitStack() as stack:
        for path in ("/db/execute?timeout=1h", "/db/execute?timeout=1h&queue") * 16:
            body = json.dumps([ENDLESS]).encode()
            stack.enter_context(socket.create_connection(("127.0.0.1", node.http_port))).sendall(
                b"POST /databases/shop%s HTTP/1.1\r\nHost: a\r\nContent-Type: application/json\r\nContent-Length: %d\r\n\r\n%s" % (path.encode(), len(body), body))
        wait_for("all are held", 60, lambda: Base(node).ask("GET", "/requests").body.count(b"RECURSIVE") == 32)
        c.check(neighbor.ask("POST", "/db/execute", ["UPDATE who SET name = name"]).status == 200, "the neighbor's trial runs")
        c.check(count(neighbor) == count(b), "and so do reads of both")


def unnamed_bytes(node: Node) -> int:
    """The size of the store's files that have no name, such as those of branches and transactions."""
    total = 0
    for path in glob.glob("/proc/%d/fd/*" % processes(node, "rq-store")[0].pid):
        with contextlib.suppress(OSError):
            status = os.stat(path)
            total += status.st_size if status.st_nlink == 0 and os.readlink(path).startswith(os.path.realpath(node.data_dir)) else 0
    return total


def branches_are_bounded(c: cases.Case) -> None:
    node = started(c)
    b = made(node, "shop", size_limit=LIMIT)

    def branch() -> str:
        return "/db/execute?branch=" + b.json("POST", "/db/branches")["branch"]
    path = branch()
    seen = [refusal(b.ask("POST", path, [sql])) for sql in (BLOBS % 30, WRITE, "DELETE FROM t", BLOBS % 10)]
    c.check(seen == [(200, None), FULL, (200, None), (200, None)], "a branch above the limit admits only deletion: %s" % seen)
    for _ in range(10):
        b.json("POST", path, ["UPDATE t SET v = randomblob(10000)"] * 20)
    c.check(LIMIT < unnamed_bytes(node) < 12 << 20, "40 MB of changes take %d bytes" % unnamed_bytes(node))
    c.check(LIMIT < b.json("GET", "/db/branches")["branches"][0]["bytes"] < 12 << 20, "the list has the branch's size")
    c.check(b.ask("POST", "/db/branches/%s/apply" % path.split("=")[1]).status == 409 and count(b) == 0, "they are never applied in part")
    path = branch()
    c.check(refusal(b.ask("POST", path, [BLOBS % 1000])) == FULL, "one large statement")
    c.check(b"size limit" in b.ask("POST", path, [WRITE]).body, "it has ended its branch")
    Base(node).json("PUT", "/databases/shop/size-limit", {"size_limit": 0})
    path = branch()
    b.json("POST", path, [BLOBS % 2000])
    Base(node).json("PUT", "/databases/shop/size-limit", {"size_limit": LIMIT})
    wait_for("a new limit to end a large branch", 60, lambda: unnamed_bytes(node) < 12 << 20)
    tx = "/db/tx/" + b.json("POST", "/db/tx", [BLOBS % 1000])["transaction"]
    c.check(b.ask("POST", tx + "/commit").status == 200 and count(b) == 1000, "a transaction may exceed the limit, as a write may")


def one_write_is_bounded(c: cases.Case) -> None:
    """tests/system/tenants/large_writes.py has the other kinds of write."""
    b = made(started(c), "shop", size_limit=LIMIT)
    response = b.ask("POST", "/db/execute?transaction=false", [WRITE, "INSERT INTO t(v) VALUES(zeroblob(20000000))", WRITE])
    c.check(b"WRITE_TOO_LARGE" in response.body and count(b) == 2, "only the large statement fails: %s" % response.body)


TESTS = [one_write_is_bounded, an_unfinished_trial_can_be_retried, writes_that_fit_are_accepted, writes_that_fit_cannot_grow_a_database, queued_writes_and_loads_cannot_grow_a_database,
         a_retried_load_gets_its_result, trials_and_retries_after_a_failover, idempotency_records_stop_no_update,
         trials_respect_the_write_lock, trials_leave_room_for_neighbors,
         branches_are_bounded, the_next_write_sees_the_size, an_alarm_precedes_the_limit, loads_count_the_bytes_in_use, a_full_database_admits_only_deletion]

if __name__ == "__main__":
    sys.exit(cases.main(TESTS, cases.Case, cases.arguments(__doc__).parse_args()))
