#!/usr/bin/env python3
"""Deadlines, attempts and fences of requests with an Idempotency-Key: a gateway that was paused writes nothing that a retry has done
or has reported as failed."""

import base64
import json
import mmap
import os
import signal
import socket
import struct
import sys
import threading
import time
import urllib.parse

HERE = os.path.dirname(os.path.abspath(__file__))
sys.path.insert(0, os.path.join(HERE, ".."))
import cases
from cluster_nodes import PATIENT, ask, execute, led, processes, query, signal_all, wait_for
from replication.clocks import another_clock
from http_api.idempotency import ready, with_users
from rqnode import HOST
from session.hrana import execute as step

LONG = 120.0
PIPELINE = "/v3/pipeline"


def insert(value):
    return "INSERT INTO t(v) VALUES('%s')" % value


def requests(*sql, baton=None):
    return {"baton": baton, "requests": [step(text) for text in sql]}


def both_apis(name):
    return (("/db/execute", [insert(name + " http")]), (PIPELINE, requests(insert(name + " hrana"))))


def headers_of(key, attempt=None, deadline=None):
    fields = {"Idempotency-Key": key, "X-Rq-Attempt": attempt, "X-Rq-Deadline": deadline}
    return {name: value for name, value in fields.items() if value is not None}


def text_of(body):
    return "" if body is None else body if isinstance(body, str) else json.dumps(body)


def send(node, target, body, key=None, attempt=None, deadline=None, **more):
    return node.client(LONG).request("POST", target, text_of(body), {**headers_of(key, attempt, deadline), **more})


def retried(node, target, body, key, deadline, first=2):
    """The first response that is no transient failure."""
    for attempt in range(first, first + 200):
        response = send(node, target, body, key, attempt, deadline)
        if response.status not in (503, 504) or response.get("X-Rq-Error") == "DEADLINE_PASSED":
            break
        time.sleep(0.1)
    return response


def code(response):
    return response.status, response.get("X-Rq-Error")


def results(response):
    return json.loads(response.body)["results"]


def clock(node):
    return int(node.client(LONG).request("GET", "/readyz?noleader").get("X-Rq-Clock"))


def in_seconds(node, seconds):
    return clock(node) + int(seconds * 1e6)


def values(node):
    return [v for v, in query(node, "SELECT v FROM t ORDER BY id")]


class Held:
    """A request that waits in the socket of a paused gateway."""

    def __init__(self, node, target, body, key=None, attempt=None, deadline=None):
        text = text_of(body)
        fields = {"Host": "rq", "Connection": "close", "Content-Length": len(text), **headers_of(key, attempt, deadline)}
        self.socket = socket.create_connection((HOST, node.client().port), LONG)
        self.socket.sendall(("POST %s HTTP/1.1\r\n%s\r\n%s" % (target, "".join("%s: %s\r\n" % field for field in fields.items()), text)).encode())

    def response(self):
        with self.socket, self.socket.makefile(encoding="utf-8") as stream:
            return stream.read()


def pause(node, service="rq-gateway"):
    signal_all(processes(node, service), signal.SIGSTOP)


def resume(node, service="rq-gateway"):
    signal_all(processes(node, service), signal.SIGCONT)


def three(c, flags=PATIENT):
    """A follower, and the leader."""
    cluster = c.started(3, flags)
    leader = led(cluster.nodes)
    execute(leader, "CREATE TABLE t(id INTEGER PRIMARY KEY, v)", "CREATE TABLE u(v UNIQUE)")
    return next(node for node in cluster if node is not leader), leader


def wait_deadlines(*nodes):
    wait_for("deadlines", LONG, lambda: all(node.client(LONG).request("GET", "/readyz").get("X-Rq-Features") == "deadlines" for node in nodes))


def a_pause_longer_than_key_timeout(c):
    """Without any new header. Either the original or the retry waits in a socket until the record has expired."""
    slow, other = three(c)
    for name in ("original", "retry"):
        done = [(target + "?key_timeout=4s", body) for target, body in (*both_apis(name), ("/db/load", insert(name + " load")))]
        done.append(("/db/execute?queue&wait&key_timeout=4s", [insert(name + " queue")]))

        def write(done=done, name=name):
            return [send(other, target, body, name + target).status for target, body in done]
        statuses = write() if name == "retry" else None
        pause(slow)
        held = [Held(slow, target, body, name + target) for target, body in done]
        statuses = statuses or write()
        time.sleep(4.2)
        resume(slow)
        late = [request.response() for request in held]
        found = [v for v in values(other) if v.startswith(name)]
        c.check(len(found) == len(set(found)) == statuses.count(200), "a late %s: %s after %s" % (name, found, statuses))
        c.check(all("DEADLINE_PASSED" in text for text in late), "a late %s gets %s" % (name, late))


def waking_after_the_deadline(c):
    slow, other = three(c)
    wait_deadlines(slow, other)
    for service in ("rq-gateway", "rq-consensus"):
        deadline = in_seconds(other, 3)
        pause(slow, service)
        held = [Held(slow, target, body, service + name + target, 1, deadline) for name in ("retried", "abandoned") for target, body in both_apis(service + name)]
        statuses = [retried(other, target, body, service + "retried" + target, deadline).status for target, body in both_apis(service + "retried")]
        wait_for("the deadline", LONG, lambda deadline=deadline: clock(other) > deadline + 1100000, 0.1)
        send(other, "/db/execute", ["DELETE FROM u"], "removes " + service, 1, in_seconds(other, 600))
        kept = query(other, "SELECT count(*) FROM sqlite_rq_answers WHERE instr(key, CAST('retried' AS BLOB))")
        c.check(kept == [(0,)], "records and fences after the deadline: %s" % kept)
        resume(slow, service)
        late = [request.response() for request in held]
        found = [v for v in values(other) if v.startswith(service)]
        c.check(len(found) == len(set(found)) == statuses.count(200) and "abandoned" not in str(found), "%s: %s after %s" % (service, found, statuses))
        c.check(all(text.startswith("HTTP/1.1 50") for text in late) and (service != "rq-gateway" or all("DEADLINE_PASSED" in text for text in late)), "%s: %s" % (service, late))
    for target, body in (*both_apis("x"), ("/db/execute?queue", [insert("x")]), (PIPELINE, requests("BEGIN", insert("x"), "COMMIT"))):
        for attempt in (None, 1, 2):
            response = send(other, target, body, "past", attempt, deadline)
            c.check(code(response) == (504, "DEADLINE_PASSED"), "%s, attempt %s: %s" % (target, attempt, code(response)))
    c.check(not any(v.startswith("x") for v in values(other)), "writes after the deadline")


def waking_after_the_fence(c):
    """The retry's transaction fails, and leaves no record. The original would succeed by the time it wakes."""
    slow, other = three(c)
    wait_deadlines(slow, other)
    execute(other, "INSERT INTO u VALUES(1)")
    steps = [{"stmt": {"sql": "SAVEPOINT s"}}, {"stmt": {"sql": "INSERT INTO u VALUES(1)"}}, {"stmt": {"sql": insert("late")}, "condition": {"type": "ok", "step": 1}},
             {"stmt": {"sql": "RELEASE s"}, "condition": {"type": "ok", "step": 2}}]
    body, deadline = {"requests": [{"type": "batch", "batch": {"steps": steps}}, {"type": "close"}]}, in_seconds(other, 600)
    pause(slow)
    held = Held(slow, PIPELINE, body, "key", 1, deadline)
    response = retried(other, PIPELINE, body, "key", deadline)
    c.check(response.status == 200 and b"UNIQUE" in response.body, "the retry: %r" % response.body)
    execute(other, "DELETE FROM u")
    resume(slow)
    late = held.response()
    c.check("409" in late and "SUPERSEDED" in late and values(other) == [], "the original: %s; %s" % (late, values(other)))
    response = send(other, PIPELINE, body, "key", 1, deadline + 1)
    c.check(response.status == 200 and values(other) == ["late"], "another request with the key isn't fenced: %r" % response.body)


def no_write_overtakes_a_failed_one(c):
    """The only slot for a transaction is taken, so the pipeline fails in its middle."""
    node = c.node("a", "-max-transactions", "1")
    node.wait_ready()
    execute(node, "CREATE TABLE t(id INTEGER PRIMARY KEY, v)")
    middle = ["BEGIN", "SELECT count(*) FROM t", insert("second"), "COMMIT", insert("third")]
    first = "INSERT INTO t(v) VALUES('first') RETURNING random()"
    for name, sql, expected in (("nothing done", middle, (503, "OVERLOADED")), ("partly done", [first, *middle], (504, "OUTCOME_UNKNOWN"))):
        for target, body in ((PIPELINE, requests(*sql)), ("/v3/cursor", {"batch": {"steps": [{"stmt": {"sql": text}} for text in sql]}})):
            execute(node, "DELETE FROM t")
            key, deadline, before = name + target, in_seconds(node, 600), ["first"] * (first in sql)
            baton = json.loads(send(node, PIPELINE, requests("BEGIN", "SELECT 1 FROM t")).body)["baton"]
            for attempt in (1, 2):
                response = send(node, target, body, key, attempt, deadline)
                c.check(code(response) == expected and values(node) == before, "%s, attempt %d: %s %r, %s" % (key, attempt, code(response), response.body, values(node)))
            send(node, PIPELINE, requests("ROLLBACK", baton=baton))
            done, again = (send(node, target, body, key, attempt, deadline) for attempt in (3, 4))
            same = results(done) == results(again) if target == PIPELINE else done.body.splitlines()[1:] == again.body.splitlines()[1:]
            c.check(same and b"error" not in done.body and values(node) == [*before, "second", "third"], "%s: %r, then %r; %s" % (key, done.body, again.body, values(node)))


def a_conflict_stays_a_conflict(c):
    """A retry must not commit a transaction after the write that followed its failure."""
    node = ready(c)
    slow = "WITH RECURSIVE n(x) AS (SELECT 1 UNION ALL SELECT x + 1 FROM n WHERE x < 300000) SELECT count(*) FROM n"
    body, stop = requests("BEGIN", "SELECT count(*) FROM u", slow, insert("inside"), "COMMIT", insert("after")), threading.Event()

    def disturb():
        while not stop.wait(0.005):
            execute(node, "INSERT INTO u VALUES(random())")
    thread = threading.Thread(target=disturb)
    thread.start()
    try:
        for number in range(50):
            execute(node, "DELETE FROM t")
            key, deadline = "key %d" % number, in_seconds(node, 600)
            first = send(node, PIPELINE, body, key, 1, deadline)
            if b"TRANSACTION_CONFLICT" in first.body:
                break
    finally:
        stop.set()
        thread.join()
    again = send(node, PIPELINE, body, key, 2, deadline)
    c.check(results(first) == results(again) and values(node) == ["after"], "%r, then %r; %s" % (first.body, again.body, values(node)))


def a_commit_at_another_node(c):
    home, other = three(c)
    wait_deadlines(home, other)
    for late in (False, True):
        deadline = in_seconds(other, 600)
        baton = json.loads(send(home, PIPELINE, requests("BEGIN", "SELECT 1", "INSERT INTO t VALUES(%d, 'hrana')" % (10 + late))).body)["baton"]
        name = json.loads(send(home, "/db/tx", ["SELECT 1"]).body)["transaction"]
        send(home, "/db/tx/" + name, ["INSERT INTO t VALUES(%d, 'tx')" % (20 + late)])
        commits = ((PIPELINE, requests("COMMIT", baton=baton), "commit %s" % late), ("/db/tx/%s/commit" % name, None, None))
        first = [] if late else [send(home, *commit, 1, deadline) for commit in commits]
        pause(home)
        held = [Held(home, *commit, 1, deadline) for commit in commits if late]
        again = [retried(other, *commit, deadline) for commit in commits]
        resume(home)
        if late:
            texts = [request.response() for request in held]
            c.check([code(r) for r in again] == [(404, "SESSION_EXPIRED"), (404, "NOT_COMMITTED")], "before the original: %s" % [r.body for r in again])
            c.check(all("error" in text or not text.startswith("HTTP/1.1 200") for text in texts), "the late originals: %s" % texts)
        else:
            c.check([results(r) for r in again] == [results(r) for r in first] and all(r.get("X-Rq-Token") for r in again), "after the original: %s" % [r.body for r in again])
        c.check(values(other) == ["hrana", "tx"], "late: %s; %s" % (late, values(other)))
    c.check(code(send(other, "/db/tx/" + name, ["SELECT 1"])) == (421, "WRONG_NODE"), "a statement at another node")


def a_transaction_outlives_the_key_of_its_commit(c):
    node = ready(c)
    for seconds in (1.5, 6, 24):  # until the commit meets its deadline
        baton = json.loads(send(node, PIPELINE, requests("BEGIN", insert("kept"))).body)["baton"]
        deadline = in_seconds(node, seconds)
        if send(node, PIPELINE, requests("COMMIT", baton=baton), "commit", 1, deadline).status == 200:
            break
    wait_for("the deadline", LONG, lambda: clock(node) > deadline + 100000, 0.1)
    response = send(node, PIPELINE, requests("COMMIT", baton=baton))
    c.check(b"error" not in response.body and values(node) == ["kept"], "its outcome, by the baton alone: %r" % response.body)


def a_new_leader(c):
    follower, leader = three(c)
    wait_deadlines(follower, leader)
    deadline, past = in_seconds(leader, 600), clock(leader)
    first = [results(retried(leader, target, body, target, deadline, 1)) for target, body in both_apis("once")]
    leader.kill_tree()
    again = [results(retried(follower, target, body, target, deadline, 300)) for target, body in both_apis("once")]
    late = [code(retried(follower, target, body, "late" + target, past, 1)) for target, body in both_apis("late")]
    c.check(first == again and values(follower) == ["once http", "once hrana"], "%s, then %s; %s" % (first, again, values(follower)))
    c.check(late == [(504, "DEADLINE_PASSED")] * 2, "a deadline under the old leader: %s" % late)


def clock_steps(c):
    """A jump leaves deadlines alone, and a step of under an hour ends them early. Neither a step back nor a reset revives one, or refuses a new write."""
    node = c.node("a", start=False)
    path = os.path.join(node.work_dir, "ahead")
    with open(path, "w+b") as file:
        file.write(bytes(8))
        file.flush()
        ahead = mmap.mmap(file.fileno(), 8)
    os.environ.update(LD_PRELOAD=another_clock(c), CLOCK_AHEAD_FILE=path)
    try:
        node.start()
        node.wait_ready()
        execute(node, "CREATE TABLE t(id INTEGER PRIMARY KEY, v)")
        deadline = in_seconds(node, 600)
        for target, body in both_apis("once"):
            send(node, target, body, target, 1, deadline)
        ahead[:] = struct.pack("q", 7200)
        retried = {code(send(node, target, body, target, 2, deadline)) for target, body in both_apis("once")}
        c.check(retried == {(200, None)} and len(values(node)) == 2, "after a jump: %s, %s" % (retried, values(node)))
        for seconds in (7200 + 1800, 0, None, "reset", None):
            if seconds == "reset":
                c.check(ask(node, "POST", "/clock/reset").status == 200, "the reset")
            elif seconds is None:
                node.stop()
                node.start()
                node.wait_ready()
            else:
                ahead[:] = struct.pack("q", seconds)
            fresh = [send(node, "/db/execute?key_timeout=10m", ["DELETE FROM t WHERE 0"], "derived %s" % seconds),
                     send(node, "/db/execute", ["DELETE FROM t WHERE 0"], "given %s" % seconds, 1, in_seconds(node, 600))]
            c.check([r.status for r in fresh] == [200, 200], "new writes with the clock at %s: %s" % (seconds, [r.body for r in fresh]))
            late = {code(send(node, target, body, target, attempt, deadline)) for target, body in both_apis("once") for attempt in (1, 2)}
            c.check(late == {(504, "DEADLINE_PASSED")} and len(values(node)) == 2, "with the clock at %s: %s, %s" % (seconds, late, values(node)))
    finally:
        del os.environ["LD_PRELOAD"], os.environ["CLOCK_AHEAD_FILE"]


def fences_belong_to_their_user(c):
    node = with_users(c, [])
    ida, otto = ({"Authorization": "Basic " + base64.b64encode(user).decode()} for user in (b"ida:p", b"otto:p"))
    deadline, write = in_seconds(node, 600), "INSERT INTO t VALUES('secret') RETURNING v"
    send(node, PIPELINE, requests("PRAGMA table_info(t)"), "key", 9, deadline, **otto)
    for target, body in ((PIPELINE, requests(write)), ("/db/execute", [write])):
        first = send(node, target, body, "key", 1, deadline, **ida)
        c.check(first.status == 200 and b"secret" in first.body, "%s after another user's fence: %r" % (target, first.body))
        for attempt in (1, 10):
            response = send(node, target, body, "key", attempt, deadline, **otto)
            c.check(b"secret" not in response.body and (b"another user" in response.body or code(response) == (409, "SUPERSEDED")), "%s, attempt %d: %r" % (target, attempt, response.body))
        c.check(results(send(node, target, body, "key", 2, deadline, **ida)) == results(first), "%s: its own retry" % target)
    c.check(b"[[2]]" in send(node, "/db/query", ["SELECT count(*) FROM t"], **ida).body, "each write is done once")


def the_clock_of_a_node_that_joins(c):
    """A proxy may take a deadline from it, and retry on another node."""
    first = c.started(1)[0]
    execute(first, "CREATE TABLE t(v)")
    begin, seen = clock(first), []

    def is_ready(node):
        probe = ask(node, "GET", "/readyz?timeout=1ms")
        seen.extend(map(int, probe.all("X-Rq-Clock")))
        return probe.status == 200
    for name in ("r1", "r2", "r3"):
        joining = c.node(name, "-join", first.raft_address(), "-raft-non-voter")
        wait_for("%s is ready" % name, LONG, lambda node=joining: is_ready(node), 0)
    c.check(min(seen) > begin - 5_000_000, "cluster time was %d, and a node said %d" % (begin, min(seen)))


def headers(c):
    node = c.node("a b%", start=False)
    node.start()
    node.wait_ready()
    execute(node, "CREATE TABLE t(id INTEGER PRIMARY KEY, v)")
    begin, probe, end = time.time(), ask(node, "GET", "/readyz"), time.time()
    c.check(begin - 1 <= int(probe.get("X-Rq-Clock")) / 1e6 <= end + 1 and len(probe.get("X-Rq-Cluster")) == 32, probe.headers)
    c.check(urllib.parse.unquote(probe.get("X-Rq-Node")) == "a b%" and probe.get("X-Rq-Leader") == probe.get("X-Rq-Node"), probe.headers)
    token = execute(node, insert("x" * 70000), params="token")["token"]
    c.check(token.startswith(probe.get("X-Rq-Epoch") + "."), token)
    read, deadline = "SELECT v FROM t, json_each('[1,2,3]')", in_seconds(node, 600)
    reads = (("/db/query?", [read]), ("/db/query?level=none&fmt=csv&", [read]), ("/db/request?", [read]), ("/db/request?session&", [read]), ("/db/tx?", [read]), (PIPELINE + "?", requests(read)),
             ("/v3/cursor?", {"batch": {"steps": [{"stmt": {"sql": read}}]}}), ("/v1/execute?", {"stmt": {"sql": read}}), ("/?", {"statements": [read]}))
    for target, body in reads:
        key = None if target == "/db/tx?" else target    # it takes none
        c.check(send(node, target, body).get("X-Rq-Token") is None, "%s sends a token unasked" % target)
        for attempt in (1,) if target == "/?" else (1, 2):  # no read is logged, but the legacy API adds a ROLLBACK to each request
            response = send(node, target + "min_index=" + token, body, key, attempt, deadline)
            c.check(response.status == 200 and response.get("X-Rq-Token") == token, "%s, attempt %d: %s %s" % (target, attempt, code(response), response.get("X-Rq-Token")))
        response = send(node, target + "min_index=%s.1" % ("0" * 16), body, key, 1, deadline)
        c.check(code(response) == (409, "WRONG_EPOCH"), "%s with another epoch: %s" % (target, code(response)))
    index = int(token.split(".")[1])
    for number, (target, body) in enumerate((*both_apis("w"), ("/db/request", ["WITH n(v) AS (SELECT 1) INSERT INTO t(v) SELECT v FROM n"])), 1):
        found = send(node, target, body, "write" + target, 1, deadline).get("X-Rq-Token")
        c.check(found == "%s.%d" % (probe.get("X-Rq-Epoch"), index + number), "%s: %s after %s" % (target, found, token))
    send(node, target, body, "write" + target, 2, deadline)
    c.check(len(values(node)) == 4, "a write that begins like a read is done once")
    for attempt, when in ((0, None), (65536, None), ("1x", None), (1, "-1"), (1, "9" * 30), (1, deadline + 25 * 3600 * 10**6)):
        response = send(node, "/db/execute", [insert("no")], "bad", attempt, when)
        c.check(code(response) == (400, "INVALID_REQUEST") and b"X-Rq-" in response.body, "attempt %s, deadline %s: %r" % (attempt, when, response.body))
    c.check(code(send(node, "/db/request?session", ["BEGIN", insert("no")], "open", 1, deadline)) == (400, "UNSUPPORTED"), "a session that stays in its transaction")


if __name__ == "__main__":
    sys.exit(cases.main((a_pause_longer_than_key_timeout, waking_after_the_deadline, waking_after_the_fence, no_write_overtakes_a_failed_one, a_conflict_stays_a_conflict,
                         a_commit_at_another_node, a_transaction_outlives_the_key_of_its_commit, a_new_leader, clock_steps, fences_belong_to_their_user,
                         the_clock_of_a_node_that_joins, headers),
                        cases.Case, cases.arguments(__doc__).parse_args()))
