#!/usr/bin/env python3
"""The parts of libSQL's protocol that rq-proxy implements itself. The suites of session/ cover the rest, with --proxy."""

import base64
import json
import os
import socket
import struct
import sys
import tempfile

sys.path.insert(0, os.path.join(os.path.dirname(os.path.abspath(__file__)), ".."))
import cases
from cluster_nodes import execute as write, query, wait_for
from proxying import hrana_case
from session.hrana import Stream, execute, value
from session.hrana_socket import OPEN, Socket


class Case(hrana_case.Case):
    def node(self, name, *flags, **more):
        node = super().node(name, *flags, **more)
        node.wait_ready()
        front = self.front([node])
        front.node = node
        return front


def base_url_is_cleared(c):
    s = Stream(c.node("a", "-http-self-url", "https://db1.example:4001"))
    said = json.loads(s.answer(execute("BEGIN"), execute("SELECT 1")).body)
    c.check(said["baton"] and said["base_url"] is None, "a pipeline: %s" % said)
    lines = s.client.request("POST", "/v3/cursor", json.dumps({"baton": said["baton"], "batch": {"steps": []}})).body
    c.check(json.loads(lines)["base_url"] is None, "a cursor: %r" % lines)


def values_keep_their_size_and_names(c):
    """The proxy writes each request again."""
    front = c.node("a", "-max-body-size", "1MiB")
    text = "<&>\n" * 150000
    c.check(Stream(front).rows("SELECT length(?)", text) == [[str(len(text))]], "a text that HTML escaping would make too large")
    said = Stream(front).send(execute("SELECT :a, ?", named_args=[{"name": ":a", "value": value(1)}]), execute("SELECT 1", sql_id=1))
    c.check(said == Stream(front.node).send(execute("SELECT :a, ?", named_args=[{"name": ":a", "value": value(1)}]), execute("SELECT 1", sql_id=1)), "as at the node: %s" % said)


def handshake(target, path, headers):
    offer = {"Upgrade": "websocket", "Connection": "Upgrade", "Sec-WebSocket-Version": "13", "Sec-WebSocket-Key": "dGhlIHNhbXBsZSBub25jZQ==", "Sec-WebSocket-Protocol": "hrana3"}
    lines = "".join("%s: %s\r\n" % pair for pair in {"Host": "db.test:4000", **offer, **headers}.items())
    with socket.create_connection((target.host, target.http_port), 60) as plain:
        plain.sendall(("GET %s HTTP/1.1\r\n%s\r\n" % (path, lines)).encode())
        return int(plain.makefile("rb").readline().split()[1])


def origins(c):
    front = c.node("a", "-http-allow-origin", "https://app.test")
    evil = {"Origin": "https://evil.test"}
    for path, headers, status in (("/", {}, 101), ("/", evil, 403), ("/", {"Origin": "null"}, 403), ("/", {"Origin": "https://app.test"}, 101),
                                  ("/", {"Origin": "http://db.test:4000"}, 101), ("/", {"Origin": "http://db.test:4001"}, 403),
                                  ("/", {**evil, "Content-Type": "application/json"}, 403), ("/", {**evil, "X-Forwarded-Host": "evil.test"}, 101),
                                  ("/", {"Sec-Fetch-Site": "cross-site"}, 403), ("/", {**evil, "Sec-Fetch-Site": "same-origin"}, 101),
                                  ("/any/path", evil, 404), ("/databases/default/", evil, 403), ("/?timeout=x", {}, 400), ("/?level=strong", {}, 101)):
        found = [handshake(target, path, headers) for target in (front.node, front)]
        c.check(found == [status, status], "%s %s: the node and the proxy say %s" % (path, headers, found))
    for kind, status in (("text/plain", 403), ("application/json", 200)):
        answer = front.client().request("POST", "/v3/pipeline", '{"requests":[]}', {**evil, "Content-Type": kind})
        c.check(answer.status == status, "a pipeline as %s: %d" % (kind, answer.status))


def set_users(path, *names):
    """Each user's password is the name."""
    with open(path + ".new", "w", encoding="utf-8") as f:
        json.dump([*({"username": n, "password": n, "perms": ["query", "execute"]} for n in names), {"username": "*", "perms": ["ready"]}], f)
    os.replace(path + ".new", path)


def token(name):
    return base64.b64encode(("%s:%s" % (name, name)).encode()).decode()


def streams_have_one_owner(c):
    with tempfile.TemporaryDirectory(dir=c.args.dir) as directory:
        check_owners(c, os.path.join(directory, "users.json"))


def check_owners(c, users):
    set_users(users, "ann", "bob")
    front = c.node("a", "-auth", users)
    ann, bob = ({"Authorization": "Bearer " + token(name)} for name in ("ann", "bob"))
    for state in ([execute("BEGIN"), execute("SELECT 1")], [{"type": "store_sql", "sql_id": 1, "sql": "SELECT 1"}], [execute("CREATE TEMP TABLE k(v)")]):
        s = Stream(front)
        s.headers = ann
        s.send(*state)
        sealed = s.baton
        for s.headers, s.baton in ((bob, sealed), (None, sealed), ({**ann, "X-Namespace": "other"}, sealed), (ann, sealed + "0"), *[(bob, sealed[57:])] * ("stmt" in state[0])):
            answer = s.answer(execute("SELECT 1"))
            c.check(answer.status == 404 and json.loads(answer.body)["code"] == "STREAM_EXPIRED", "%s with %s: %d %r" % (state, s.headers, answer.status, answer.body))
        s.headers, s.baton = ann, sealed
        c.check(s.rows("SELECT 1") == [["1"]] and s.send({"type": "close"}), "its owner continues")

    c.check(Socket(front).hello("x\r\nAuthorization: Bearer " + token("ann"))["type"] == "hello_error", "a token adds a header")
    s = Socket(front, path="/ HTTP/1.1\r\nAuthorization: Bearer %s\r\nX:" % token("ann"))
    c.check(s.hello()["type"] == "hello_error", "the handshake's credentials count")
    s = Socket(front)
    s.hello(token("ann"))
    c.check("result" in s.ask(OPEN, execute("SELECT 1"))[1], "a user's WebSocket")
    set_users(users, "bob")
    wait_for("the node has read the users", 60, lambda: front.client().request("POST", "/v3/pipeline", '{"requests":[]}', ann).status == 401, 0.3)
    s.tell({"type": "request", "request_id": 9, "request": {"stream_id": 1, **execute("SELECT 1")}})
    c.check(s.hear()[0] == 8, "a removed user's WebSocket stays open")


def limits_of_a_socket(c):
    front = c.node("a")
    write(front, "CREATE TABLE t(v)")
    s = Socket(front)
    s.hello()
    opened = s.ask(*({**OPEN, "stream_id": i + 1} for i in range(1001)))
    c.check([i for i, a in enumerate(opened) if "message" in a] == [1000], "1001 streams")
    stored = s.ask(*({"type": "store_sql", "sql_id": i, "sql": "INSERT INTO t VALUES(%d)" % i} for i in range(1001)))
    c.check([i for i, a in enumerate(stored) if "message" in a] == [1000], "1001 texts")
    s.ask(*({"type": "execute", "stream_id": i + 1, "stmt": {"sql_id": i}} for i in range(250)))
    c.check(query(front, "SELECT count(DISTINCT v) FROM t") == [(250,)], "250 requests at once")
    s.socket.sendall(b"\x81\xff" + struct.pack(">QI", 64 * 1024 * 1024 + 1, 0))
    c.check(s.hear()[1][:2] == struct.pack(">H", 1009), "a message above 64 MiB")


def open_transactions(node):
    return json.loads(node.client().request("GET", "/status?key=store.queues").body)["transactions_open"]


def sockets_end(c):
    """Their transactions end with them. A stopping proxy lets those finish."""
    front = c.node("a", "-transaction-idle-timeout", "1h")
    write(front, "CREATE TABLE t(v)")
    gone, idle, busy = (Socket(front) for _ in range(3))
    for s in (gone, idle, busy):
        s.hello()
        s.ask(OPEN)
    gone.ask(execute("BEGIN"), execute("INSERT INTO t VALUES('gone')"))
    gone.socket.shutdown(2)
    wait_for("the transaction of a client that is gone ends", 60, lambda: open_transactions(front.node) == 0)
    busy.ask(execute("BEGIN"), execute("INSERT INTO t VALUES('busy')"))
    front.root.terminate()
    c.check(idle.hear()[1][:2] == struct.pack(">H", 1001), "an idle socket is closed")
    c.check("result" in busy.ask(execute("COMMIT"))[0] and busy.hear()[1][:2] == struct.pack(">H", 1001), "a transaction commits first")
    c.check(query(front.node, "SELECT v FROM t") == [("busy",)], "the rows")
    for s in (idle, busy):
        s.socket.shutdown(2)
    front.root.wait(60)


def clients_with_their_own_key(c):
    front = c.node("a", "-transaction-turn-timeout", "10m", "-transaction-idle-timeout", "10m")
    write(front, "CREATE TABLE t(v)")
    s = Stream(front)
    s.send(execute("BEGIN"), {"type": "store_sql", "sql_id": 1, "sql": "INSERT INTO t VALUES(1)"}, {"type": "execute", "stmt": {"sql_id": 1}})
    s.headers = {"Idempotency-Key": "commit"}
    first = s.answer({"type": "execute", "stmt": {"sql_id": 1}}, execute("COMMIT"))
    lacking = s.answer({"type": "execute", "stmt": {"sql_id": 1}}, execute("COMMIT"))
    again = s.answer(execute("INSERT INTO t VALUES(1)"), execute("COMMIT"))
    c.check((lacking.status, json.loads(lacking.body)["code"]) == (409, "OUTCOME_UNKNOWN"), "without its stored SQL: %r" % lacking.body)
    c.check(json.loads(first.body)["results"] == json.loads(again.body)["results"] and query(front, "SELECT count(*) FROM t") == [(2,)], "with it: %r" % again.body)


TESTS = (base_url_is_cleared, values_keep_their_size_and_names, origins, streams_have_one_owner, limits_of_a_socket, sockets_end, clients_with_their_own_key)

if __name__ == "__main__":
    sys.exit(cases.main(TESTS, Case, cases.arguments(__doc__).parse_args()))
