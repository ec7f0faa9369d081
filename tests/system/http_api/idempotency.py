#!/usr/bin/env python3
"""Idempotency-Key on queued writes, loads and libSQL's protocol: sent again, they give the first answer and do nothing twice, also
while leaders and services are killed."""

import base64
import json
import os
import random
import signal
import sqlite3
import sys
import tempfile
import threading
import time

sys.path.insert(0, os.path.join(os.path.dirname(os.path.abspath(__file__)), ".."))
import cases
import proxy_form
from cluster_nodes import ask, execute, led, processes, query, signal_all, wait_for
from session.hrana import batch
from session.hrana import execute as step
from rqnode import HttpFailure

SECONDS, WORKERS = 15, 6
OK = {"type": "ok", "step": 0}


def send(node, target, body, key, timeout=60.0):
    response = node.client(timeout).request("POST", target, body if isinstance(body, (str, bytes)) else json.dumps(body), {"Idempotency-Key": key} if key else None)
    return response.status, response.body.decode()


def pipeline(node, key, *requests, baton=None):
    """The results, and the next baton."""
    status, text = send(node, "/v3/pipeline", {"baton": baton, "requests": requests}, key)
    document = json.loads(text)
    return (document["results"], document["baton"]) if status == 200 else (status, document.get("code"))


def ready(c):
    node = c.node("a")
    node.wait_ready()
    execute(node, "CREATE TABLE t(id INTEGER PRIMARY KEY, v)", "CREATE TABLE u(v UNIQUE)")
    return node


def restart(node):
    node.stop()
    node.start()
    node.wait_ready()


def count(node, table="t"):
    return query(node, "SELECT count(*) FROM " + table)[0][0]


def queued_writes(c):
    node = ready(c)
    insert, queue = ["INSERT INTO t(v) VALUES(1)"], "/db/execute?queue"
    numbers = [json.loads(send(node, queue, insert, "one")[1])["sequence_number"] for _ in range(3)]
    c.check(len(set(numbers)) == 3, "each acceptance has its own number: %s" % numbers)
    waited = json.loads(send(node, queue + "&wait", insert, "one")[1])
    c.check(waited["results"] == [] and count(node) == 1, "accepted four times with one key: %s, %d rows" % (waited, count(node)))
    twice = ["INSERT INTO u VALUES(1)", "INSERT INTO u VALUES(1)"]
    first = json.loads(send(node, queue + "&wait", twice, "two")[1])["results"]
    c.check("UNIQUE" in first[0]["error"], "its first error: %s" % first)
    restart(node)
    c.check(json.loads(send(node, queue + "&wait", twice, "two")[1])["results"] == first, "behind a restart")
    c.check(json.loads(send(node, "/db/execute", twice, "two")[1])["results"] == first and count(node) == 1, "the same key without the queue")
    send(node, "/db/execute", twice, "three")
    again = json.loads(send(node, queue + "&wait", twice, "three")[1])["results"]
    c.check("UNIQUE" in again[0]["error"] and count(node) == 1, "a key of a write without the queue: %s" % again)
    send(node, queue + "&wait", ["VACUUM", *insert], "four")
    send(node, queue + "&wait", ["VACUUM", *insert], "four")
    c.check(count(node) == 2, "one that runs alone")


@proxy_form.direct_only(proxy_form.RETRIES)
def for_a_while(c):
    """key_timeout: such keys go, and make room, though others stay."""
    node = ready(c)
    insert = ["INSERT INTO t(v) VALUES(1)"]
    send(node, "/db/execute", insert, "for a day")
    for target in ("/db/execute?key_timeout=5s", "/db/execute?queue&wait&key_timeout=5s"):
        for i in range(20):
            send(node, target, insert, "%s %d" % (target, i))
        send(node, target, insert, target + " 19")
    c.check(count(node) == 41, "within the time nothing is done twice: %d rows" % count(node))
    time.sleep(5.5)
    for i in range(8):
        send(node, "/db/execute?key_timeout=1m", insert, "/db/execute?key_timeout=5s %d" % i)
    c.check(count(node) == 49, "behind it a key is new: %d rows" % count(node))
    send(node, "/db/execute", insert, "for a day")
    c.check(count(node) == 49, "a key without a time stays")
    kept = count(node, "sqlite_rq_answers")
    c.check(kept == 9, "keys that nobody needs make room: %d are there" % kept)


def loads(c):
    node = ready(c)
    wrong, text = "INSERT INTO t(v) VALUES(1); INSERT INTO nowhere VALUES(1);", "INSERT INTO t(v) VALUES(1);"
    c.check("no such table" in send(node, "/db/load", wrong, "one")[1], "a load that fails")
    first = send(node, "/db/load", text, "one")
    c.check(first[0] == 200 and send(node, "/db/load", text, "one") == first and count(node) == 1, "has changed nothing, and its key is free: %s" % (first,))
    large = "INSERT INTO t(v) VALUES('%s');\n" % ("x" * 1000) * 3000
    first = send(node, "/db/load", large, "two")
    restart(node)
    c.check(send(node, "/db/load", large, "two") == first and count(node) == 3001, "one of several pieces: %s, %d rows" % (first, count(node)))
    first = send(node, "/db/load?table=u", "v\n5\n6\n", "three")
    c.check(send(node, "/db/load?table=u", "v\n5\n6\n", "three") == first and count(node, "u") == 2, "a table: %s" % (first,))
    with tempfile.TemporaryDirectory() as folder:
        path = os.path.join(folder, "db")
        db = sqlite3.connect(path)
        db.executescript("CREATE TABLE t(id INTEGER PRIMARY KEY, v); INSERT INTO t(v) VALUES(randomblob(3000000))")
        db.close()
        with open(path, "rb") as f:
            file = f.read()
    first = send(node, "/db/load", file, "four")
    execute(node, "INSERT INTO t(v) VALUES(2)")
    c.check(first[0] == 200 and send(node, "/db/load", file, "four") == first and count(node) == 2, "a database isn't loaded over later writes: %s, %d rows" % (first, count(node)))
    c.check(send(node, "/db/load", text, "x" * 129)[0] == 400, "a key that is too long")


def pipelines(c):
    node = ready(c)
    read, insert = step("SELECT count(*) FROM t"), step("INSERT INTO t(v) VALUES(random()) RETURNING id, v")
    alone = (read, insert, read, insert)
    whole = (step("BEGIN"), insert, read, step("COMMIT"), read, insert)
    both = (batch(("BEGIN", None), ("INSERT INTO t(v) VALUES(random()) RETURNING v", OK), ("COMMIT", {"type": "ok", "step": 1}), ("ROLLBACK", {"type": "not", "cond": {"type": "ok", "step": 2}})), insert)
    for i, requests in enumerate((alone, whole, both)):
        before, name = count(node), "p%d" % i
        first, _ = pipeline(node, name, *requests)
        restart(node)
        again, _ = pipeline(node, name, *requests)
        c.check(first == again and count(node) == before + 2 and not any("error" in r for r in first), "%s: %s, then %s; %d rows" % (name, first, again, count(node) - before))
    # The answer to a COMMIT was lost: the client has the old baton only.
    before = count(node)
    _, baton = pipeline(node, None, step("BEGIN"), insert)
    first = pipeline(node, "commit", insert, step("COMMIT"), {"type": "close"}, baton=baton)
    again = pipeline(node, "commit", insert, step("COMMIT"), {"type": "close"}, baton=baton)
    c.check(first == again and count(node) == before + 2, "a COMMIT: %s, then %s" % (first, again))
    _, baton = pipeline(node, None, step("BEGIN"), insert)
    pipeline(node, "open", insert, baton=baton)
    again = pipeline(node, "open", insert, baton=baton)
    is_lost = again[0][0]["error"]["extended_code"] == "NOT_COMMITTED" if proxy_form.is_on() else again == (404, "STREAM_EXPIRED")
    c.check(is_lost and count(node) == before + 2, "one that wasn't committed: %s" % (again,))
    # What others do meanwhile makes it clash, and then it may be sent again with the same key.
    _, baton = pipeline(node, None, step("BEGIN"), read)
    execute(node, "INSERT INTO t(v) VALUES(0)")
    said, _ = pipeline(node, "clash", step("INSERT INTO t(v) VALUES(1)"), step("COMMIT"), baton=baton)
    c.check(said[1]["error"]["code"] == "SQLITE_BUSY", "a clash: %s" % said)
    said, _ = pipeline(node, "clash", step("BEGIN"), insert, step("COMMIT"))
    c.check(not any("error" in r for r in said) and count(node) == before + 4, "and once more: %s" % said)
    cursor = {"baton": None, "batch": batch(("INSERT INTO t(v) VALUES(random()) RETURNING v", None))["batch"]}
    lines = [send(node, "/v3/cursor", cursor, "cursor")[1].splitlines()[1:] for _ in range(2)]
    c.check(lines[0] == lines[1] and count(node) == before + 5, "a cursor: %s" % lines)
    c.check(pipeline(node, "x" * 129, read)[0] == 400, "a key that is too long")


def an_old_baton(c):
    """A retry has the pragmas of its stream. Without the stream's stored SQL it is refused, never half answered."""
    node = ready(c)
    execute(node, "CREATE TABLE checked(v CHECK(v > 0))")
    store, close = {"type": "store_sql", "sql_id": 1, "sql": "INSERT INTO t(v) VALUES(1) RETURNING id"}, {"type": "close"}
    by_id, by_text = {"type": "execute", "stmt": {"sql_id": 1}}, step(store["sql"])
    for name, begin, end in (("alone", [], []), ("transaction", [step("BEGIN")], [step("COMMIT")])):
        before = count(node)
        _, baton = pipeline(node, None, step("PRAGMA ignore_check_constraints=ON"), store, *begin)
        first, _ = pipeline(node, name, by_id, *end, close, baton=baton)
        again = pipeline(node, name, by_id, *end, close, baton=baton)
        c.check(again == (409, "OUTCOME_UNKNOWN"), "%s, by sql_id: %s" % (name, again))
        again, _ = pipeline(node, name, by_text, *end, step("INSERT INTO checked VALUES(-1)"), baton=baton)
        if proxy_form.is_on():    # it has sent the stored text, so the node can tell that this request is longer
            c.check(again == 422 and count(node) == before + 1, "%s, with another statement: %s" % (name, again))
            continue
        c.check(again[:-1] == first[:-1] and count(node) == before + 1, "%s, by its text: %s, then %s" % (name, first, again))
        c.check("error" not in again[-1], "%s: what the first attempt did not reach runs without the pragma: %s" % (name, again[-1]))


def with_users(c, everybody):
    folder = c.folder = tempfile.TemporaryDirectory()
    path = os.path.join(folder.name, "users.json")
    users = {"ida": ["query", "execute", "load"], "otto": ["query", "execute", "load", "past", "branch"], "admin": ["all"]}
    with open(path, "w", encoding="utf-8") as file:
        json.dump([{"username": "*", "perms": ["ready", *everybody]}] + [{"username": name, "password": "p", "perms": perms} for name, perms in users.items()], file)
    os.chmod(path, 0o600)
    node = c.node("a%d" % len(everybody), "-auth", path)
    node.wait_ready()
    send_as(node, "admin:p", "/db/execute", ["CREATE TABLE t(v)"])
    return node


def send_as(node, user, target, body, key=None, method="POST"):
    headers = {**({"Authorization": "Basic " + base64.b64encode(user.encode()).decode()} if user else {}), **({"Idempotency-Key": key} if key else {})}
    return node.client(60.0).request(method, target, body if body is None or isinstance(body, str) else json.dumps(body), headers).body.decode()


def keys_belong_to_their_user(c):
    """Another user gets neither the result nor a second write, also where anonymous clients may write."""
    sql = "INSERT INTO t VALUES('secret') RETURNING v"
    routes = (("/db/execute", [sql]), ("/db/request?session", [sql]), ("/db/execute?queue&wait", [sql]), ("/db/load", sql), ("/db/load", "-- %s\n" % ("x" * 1000) * 2500 + sql),
              ("/v3/pipeline", {"requests": [step(sql)]}), ("/v3/pipeline", {"requests": [step("BEGIN"), step(sql), step("COMMIT")]}))
    for everybody, others in (([], ["otto:p"]), (["query", "execute", "load"], ["otto:p", None, "ida:wrong"])):
        node = with_users(c, everybody)
        for number, (target, body) in enumerate(routes):
            key = "key %d" % number
            first = json.loads(send_as(node, "ida:p", target, body, key))["results"]
            for user in others:
                said = send_as(node, user, target, body, key)
                c.check("used by another user" in said and "secret" not in said, "%s as %s: %s" % (target, user, said))
            c.check(json.loads(send_as(node, "ida:p", target, body, key))["results"] == first, "%s: its own user" % target)
        restart(node)
        c.check("another user" in send_as(node, "otto:p", "/db/execute", [], "key 0") and "secret" in send_as(node, "ida:p", "/db/execute", [], "key 0"), "asking, after a restart")
        c.check("[[%d]]" % len(routes) in send_as(node, "ida:p", "/db/query", ["SELECT count(*) FROM t"]), "each write was done once")


def records_are_private(c):
    """Only a user who may take a backup can read sqlite_rq_answers, by whatever path."""
    node = with_users(c, [])
    send_as(node, "admin:p", "/db/changes", None, method="PUT")
    start = json.loads(send_as(node, "ida:p", "/db/execute?raft_index", ["INSERT INTO t VALUES(1) RETURNING 'sec' || 'ret'"], "one"))["raft_index"]
    send_as(node, "otto:p", "/db/execute", ["CREATE VIEW changing AS SELECT v FROM t"])
    for _ in range(20):  # the statement is cached, and SQLite prepares it again by itself
        send_as(node, "otto:p", "/db/query", ["SELECT CAST(v AS TEXT) FROM changing"])
    made = send_as(node, "otto:p", "/db/execute", ["DROP VIEW changing", "CREATE VIEW changing AS SELECT answer AS v FROM sqlite_rq_answers", "CREATE TABLE copy(v)",
                                                   "CREATE VIRTUAL TABLE f5 USING fts5(answer, content='sqlite_rq_answers', content_rowid='n')",
                                                   "CREATE VIRTUAL TABLE pages USING fts5(data, content='sqlite_dbpage', content_rowid='pgno')",
                                                   "CREATE VIRTUAL TABLE f4 USING fts4(answer, content='sqlite_rq_answers')"])
    c.check("error" not in made, made)
    direct = "SELECT instr(answer, 'secret') > 0 FROM SQLITE_RQ_answers"
    reads = (direct, "SELECT CAST(v AS TEXT) FROM changing", "SELECT CAST(answer AS TEXT) FROM f5", "SELECT CAST(answer AS TEXT) FROM f4", "SELECT hex(data) FROM pages")
    branch = json.loads(send_as(node, "otto:p", "/db/branches", ""))["branch"]
    session = json.loads(send_as(node, "otto:p", "/db/request?session", ["CREATE TEMP TABLE k(v)"]))["session"]
    index = json.loads(send_as(node, "otto:p", "/db/execute?raft_index", ["DELETE FROM t"]))["raft_index"]
    for sql in reads:
        c.check(sql != direct or proxy_form.either("[[1]]", "[1]") in send_as(node, "admin:p", "/db/query", [sql]), "an administrator")
        for target in ("/db/query", "/db/query?level=none", "/db/request", "/db/tx", "/db/query?as_of=%d" % index, "/db/query?branch=" + branch, "/db/request?branch=" + branch,
                       "/db/request?session=" + session):
            result = json.loads(send_as(node, "otto:p", target, [sql]))["results"][0]
            c.check("error" in result and "values" not in result, "%s: %s: %.200s" % (target, sql, result))
            c.check(sql != direct or "permission backup" in result["error"], "%s names the permission: %.200s" % (target, result))
        said = json.loads(send_as(node, "otto:p", "/v3/pipeline", {"requests": [step(sql)]}, "two %d" % reads.index(sql)))["results"][0]
        c.check(said["type"] == "error" and (sql != direct or "permission backup" in said["error"]["message"]), "Hrana: %s: %.200s" % (sql, said))
        c.check("error" in send_as(node, "otto:p", "/db/execute", ["INSERT INTO copy " + sql]), "a copy: " + sql)
    c.check("permission backup" in send_as(node, "otto:p", "/db/query?fmt=csv", [direct]), "as CSV")
    send_as(node, "otto:p", "/db/execute", ["INSERT INTO f5(f5) VALUES('rebuild')", "INSERT INTO f4(f4) VALUES('rebuild')"])
    found = json.loads(send_as(node, "otto:p", "/db/query", ["SELECT count(*) FROM f5('secret')", "SELECT count(*) FROM f4 WHERE f4 MATCH 'secret'"]))["results"]
    c.check(all(r.get("values", [[0]]) == [[0]] for r in found), "a full-text index of it: %s" % found)
    stream = send_as(node, "otto:p", "/db/changes?once&from=%d" % start, None, method="GET")
    c.check('"INSERT"' in stream and '"table":"sqlite_rq' not in stream, "the change stream: %.300s" % stream)


@proxy_form.direct_only(proxy_form.RETRIES)
def a_transaction_that_failed_before_a_write(c):
    """It had no place, and the write behind it was done. Sent again, neither takes the other's answer."""
    node = c.node("a", "-max-transactions", "1")
    node.wait_ready()
    execute(node, "CREATE TABLE t(id INTEGER PRIMARY KEY, v)")
    insert, write = step("INSERT INTO t(v) VALUES('tx') RETURNING v"), step("INSERT INTO t(v) VALUES('alone') RETURNING v")
    _, baton = pipeline(node, None, step("BEGIN"), step("SELECT count(*) FROM t"))
    requests = (step("BEGIN"), insert, step("COMMIT"), write)
    first, _ = pipeline(node, "one", *requests)
    c.check("error" in first[1] and "error" in first[2] and "error" not in first[3], "the first time: %s" % first)
    pipeline(node, None, step("ROLLBACK"), {"type": "close"}, baton=baton)
    again, _ = pipeline(node, "one", *requests)
    kept = query(node, "SELECT v FROM t ORDER BY id")
    c.check(kept.count(("alone",)) == 1 and ("error" in again[2]) == (("tx",) not in kept), "the second time: %s; %s" % (again, kept))
    execute(node, "DELETE FROM t")
    # Writes on a stream without a transaction, whose answer was lost: the old baton is known no more.
    _, baton = pipeline(node, None, step("SELECT 1"))
    first = pipeline(node, "two", step("SELECT 2"), write, write, {"type": "close"}, baton=baton)
    again = pipeline(node, "two", step("SELECT 2"), write, write, {"type": "close"}, baton=baton)
    c.check(first == again and count(node) == 2, "writes by themselves: %s, then %s; %d rows" % (first, again, count(node)))


# ---------------------------------------------------------------------------- while services die

def insert_of(name):
    return "INSERT INTO done(name) VALUES('%s')" % name


def by_queue(node, name):
    status, text = send(node, "/db/execute?queue&wait", [insert_of(name), "UPDATE sum SET n = n + 1"], name)
    return json.loads(text)["results"] if status == 200 else None


def by_load(node, name):
    status, text = send(node, "/db/load", insert_of(name) + "; UPDATE sum SET n = n + 1;", name)
    return json.loads(text)["results"] if status == 200 else None


def by_statements(node, name):
    return done(pipeline(node, name, step("SELECT n FROM sum"), step(insert_of(name) + " RETURNING id"), step("UPDATE sum SET n = n + 1 RETURNING n")))


def by_transaction(node, name):
    return done(pipeline(node, name, step("BEGIN"), step("SELECT n FROM sum"), step(insert_of(name) + " RETURNING id"), step("UPDATE sum SET n = n + 1"), step("COMMIT")))


def done(answer):
    return None if isinstance(answer[0], int) or any("error" in r for r in answer[0]) else answer[0]


class Worker(threading.Thread):
    """Sends each write until it is answered, wherever; and then once more."""

    def __init__(self, cluster, number, until):
        super().__init__(daemon=True)
        self.cluster, self.rng, self.number, self.until = cluster, random.Random(number), number, until
        self.names, self.wrong, self.again = [], [], 0

    def run(self):
        while time.monotonic() < self.until and not self.wrong:
            write = self.rng.choice((by_queue, by_load, by_statements, by_transaction))
            name = "%s-%d-%d" % (write.__name__, self.number, len(self.names))
            first, second = self.answer(write, name), self.answer(write, name)
            self.names.append(name)
            if first is None or first != second:
                self.wrong.append("%s: %s, then %s" % (name, first, second))

    def answer(self, write, name):
        for _ in range(300):
            try:
                found = write(self.rng.choice(self.cluster.nodes), name)
                if found is not None:
                    return found
            except (HttpFailure, ValueError):
                pass
            self.again += 1
            time.sleep(0.1)
        return None


def disturb(cluster, rng, until):
    """Leaders hand over or die, services die."""
    count = 0
    while time.monotonic() < until:
        time.sleep(rng.uniform(0.3, 1.0))
        count += 1
        node = rng.choice(cluster.nodes)
        what = rng.choice(("transfer", "rq-consensus", "rq-store", "rq-gateway"))
        if what == "transfer":
            try:
                ask(node, "POST", "/leader", timeout=5.0)
            except HttpFailure:
                pass
        else:
            signal_all(processes(node, what), signal.SIGKILL)
            cluster.wait_ready(60)
    return count


def while_services_die(c):
    cluster = c.started(3)
    execute(cluster[0], "CREATE TABLE done(id INTEGER PRIMARY KEY, name)", "CREATE TABLE sum(n)", "INSERT INTO sum VALUES(0)")
    until = time.monotonic() + SECONDS
    workers = [Worker(cluster, i, until) for i in range(WORKERS)]
    for w in workers:
        w.start()
    disturbances = disturb(cluster, random.Random(7), until)
    for w in workers:
        w.join()
    cluster.wait_ready()
    leader = led(cluster.nodes)
    names = sorted(n for w in workers for n in w.names)
    there = wait_for("an answer", 30, lambda: [(n,) for n, in query(leader, "SELECT name FROM done ORDER BY name")])
    for w in workers:
        c.check(not w.wrong, w.wrong)
    c.check([n for n, in there] == names, "not done once: %s" % sorted(set(names) ^ {n for n, in there})[:5])
    c.check(query(leader, "SELECT n FROM sum") == [(len(names),)], "%s of %d" % (query(leader, "SELECT n FROM sum"), len(names)))
    c.check(len(names) > 20, "only %d writes" % len(names))
    print("  %d writes, %d sent again; %d disturbances" % (len(names), sum(w.again for w in workers), disturbances), flush=True)


if __name__ == "__main__":
    sys.exit(cases.main((queued_writes, for_a_while, loads, pipelines, an_old_baton, keys_belong_to_their_user, records_are_private,
                         a_transaction_that_failed_before_a_write, while_services_die), cases.Case, cases.arguments(__doc__).parse_args()))
