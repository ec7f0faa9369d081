#!/usr/bin/env python3
"""libSQL's protocol Hrana over a WebSocket: streams beside one another, who may, and ends of all kinds."""

import base64
import json
import os
import signal
import socket
import struct
import sys
import time

sys.path.insert(0, os.path.join(os.path.dirname(os.path.abspath(__file__)), ".."))
import cases
import proxy_form
from cluster_nodes import processes, signal_all, wait_for
from access.password_hashes import sha512
from rqnode import TIMED
from session.hrana import batch, execute, ready, value

CLOSE, PING, PONG = 8, 9, 10
MASK = b"\x01\x02\x03\x04"
OPEN = {"type": "open_stream", "stream_id": 1}


class Socket:
    """A client that sends what it is told, and no more."""

    def __init__(self, node, protocol="hrana3", timeout=60, wrap=lambda plain: plain, path="/", headers=None):
        fields = "".join("%s: %s\r\n" % field for field in {"Host": "x", **(headers or {})}.items())
        self.socket = wrap(socket.create_connection((node.host, node.http_port), timeout))
        self.socket.sendall(("GET " + path + " HTTP/1.1\r\n" + fields + "Upgrade: websocket\r\nConnection: Upgrade\r\nSec-WebSocket-Version: 13\r\n"
                             "Sec-WebSocket-Key: dGhlIHNhbXBsZSBub25jZQ==\r\nSec-WebSocket-Protocol: x, %s\r\n\r\n" % protocol).encode())
        self.file = self.socket.makefile("rb")
        self.head = []
        while not self.head or self.head[-1] != b"\r\n":
            self.head.append(self.file.readline())
            if not self.head[-1]:
                raise ConnectionError("the connection ended before the response to the upgrade")
        self.ids = 0

    def frame(self, opcode, data, last=True):
        size = len(data)
        length = bytes([0x80 | size]) if size < 126 else b"\xfe" + struct.pack(">H", size) if size < 65536 else b"\xff" + struct.pack(">Q", size)
        masked = bytes(b ^ MASK[i % 4] for i, b in enumerate(data))
        self.socket.sendall(bytes([(0x80 if last else 0) | opcode]) + length + MASK + masked)

    def tell(self, message):
        self.frame(1, json.dumps(message).encode())

    def told(self):
        """The next message. Responds to pings, which a quiet connection gets. Raises ValueError if the socket is closed instead."""
        opcode, data = self.hear()
        while opcode == PING:
            self.frame(PONG, data)
            opcode, data = self.hear()
        if opcode == CLOSE:
            raise ValueError("the WebSocket is closed: %r" % data)
        return json.loads(data)

    def hear(self):
        """(opcode, data); b"" behind the end of the connection."""
        head = self.file.read(2)
        if len(head) < 2:
            return 8, b""
        size = head[1]
        if size >= 126:
            size = int.from_bytes(self.file.read(2 if size == 126 else 8), "big")
        return head[0] & 15, self.file.read(size)

    def hello(self, token=None):
        self.tell({"type": "hello", "jwt": token})
        return self.told()

    def ask(self, *requests):
        """Sends all before it looks at an answer."""
        first = self.ids
        for request in requests:
            self.ids += 1
            self.tell({"type": "request", "request_id": self.ids, "request": {"stream_id": 1, **request}})
        answers = {}
        while len(answers) < len(requests):
            answer = self.told()
            answers[answer["request_id"]] = answer.get("response") or answer["error"]
        return [answers[first + i + 1] for i in range(len(requests))]


def rollback_without_transaction(c):
    """It succeeds only as the first statement of a stream. rq-proxy gives the streams of a named database a baton from the start."""
    node = ready(c)
    node.client().request("POST", "/db/execute", '["CREATE TABLE t(v)"]')
    node.client().request("PUT", "/databases/shop")
    url = json.loads(node.client().request("POST", "/session").body)["path"]
    rollback, close = execute("ROLLBACK"), {"type": "close_stream"}
    for path in ("/", "/databases/shop/", url):
        s = Socket(node, path=path)
        s.hello()
        for before, is_first in (([], True), ([{"type": "get_autocommit"}, {"type": "describe", "sql": "ROLLBACK"}], True), ([rollback], False),
                                 ([execute("BEGIN"), execute("CREATE TABLE IF NOT EXISTS t(v)"), execute("COMMIT")], False), ([], True)):
            said = s.ask(OPEN, *before, rollback, close)[-2]
            c.check(("result" in said) == (is_first and path != url), "at %s, after %s: %s" % (path, before, said))


def streams(c, make=Socket, protocol=b"hrana3"):
    node = ready(c)
    s = make(node)
    c.check(s.head[0].startswith(b"HTTP/1.1 101") and b"Sec-WebSocket-Accept: s3pPLMBiTxaQ9kYGzzhZRbK+xOo=\r\n" in s.head and
            b"Sec-WebSocket-Protocol: " + protocol + b"\r\n" in s.head, "the handshake: %s" % s.head)
    c.check(s.hello() == {"type": "hello_ok"}, "hello")
    said = s.ask(OPEN, execute("CREATE TABLE t(v)"), *(execute("INSERT INTO t VALUES(?)", i) for i in range(300)), execute("SELECT count(*) FROM t"))
    c.check(said[-1].get("result", {}).get("rows") == [[value(300)]], "300 requests at once: %s" % said[-1])
    said = s.ask({"type": "store_sql", "sql_id": 1, "sql": "SELECT 7"}, {"type": "execute", "stmt": {"sql_id": 1}}, {"type": "close_sql", "sql_id": 1},
                 {"type": "execute", "stmt": {"sql_id": 1}}, {"type": "get_autocommit"}, {"type": "nonsense"}, {"type": "execute", "stream_id": 9, "stmt": {"sql": "SELECT 1"}})
    c.check(said[1].get("result", {}).get("rows") == [[value(7)]] and said[4]["is_autocommit"], "texts of the connection: %s" % said)
    c.check(all("message" in said[i] for i in (3, 5, 6)), "what can't be done: %s" % said)

    s.ask(execute("BEGIN"), execute("DELETE FROM t"), {"type": "open_stream", "stream_id": 2})
    seen = [s.ask({**execute("SELECT count(*) FROM t"), "stream_id": i})[0]["result"]["rows"] for i in (1, 2)]
    c.check(seen == [[[value(0)]], [[value(300)]]], "two streams: %s" % seen)
    s.ask({"type": "close_stream"}, {"type": "open_stream", "stream_id": 1})
    c.check(s.ask(execute("SELECT count(*) FROM t"))[0]["result"]["rows"] == [[value(300)]], "a stream that was closed has kept its transaction")

    opened = s.ask({"type": "open_cursor", "cursor_id": 5, "batch": batch(("SELECT v FROM t", None))["batch"]})
    entries, done = [], False
    while not done and len(entries) < 1000:
        part = s.ask({"type": "fetch_cursor", "cursor_id": 5, "max_count": 100})[0]
        entries, done = entries + part["entries"], part["done"]
    c.check(opened == [{"type": "open_cursor"}] and len(entries) == 302 and entries[300]["row"] == [value(299)], "a cursor: %d entries" % len(entries))
    fetch, close = {"type": "fetch_cursor", "cursor_id": 5, "max_count": 100}, {"type": "close_cursor", "cursor_id": 5}
    said = s.ask(close, {"type": "open_cursor", "cursor_id": 5, "batch": batch(("INSERT INTO t VALUES(300)", None))["batch"]}, fetch, close,
                 {"type": "open_cursor", "cursor_id": 5, "batch": batch(("SELECT 1", None))["batch"]}, fetch, execute("DELETE FROM t WHERE v = 300"))
    c.check([[e["type"] for e in said[i].get("entries", [])] for i in (2, 5)] == [["step_begin", "step_end"], ["step_begin", "row", "step_end"]],
            "a cursor that is read before it is open: %s" % said)
    said = s.ask(close, fetch)
    c.check(said[0] == {"type": "close_cursor"} and "message" in said[1], "a closed cursor: %s" % said)

    # Large results are converted on a thread, while the streams' next requests wait and the socket falls behind.
    wide, expected = "SELECT v, printf('%.*c', 8000, 'x') FROM t", [[value(i), value("x" * 8000)] for i in range(300)]
    said = s.ask(*({**execute(sql), "stream_id": i} for sql in (wide, wide, "SELECT 1") for i in (1, 2)))
    c.check([a["result"]["rows"] for a in said] == [expected] * 4 + [[[value(1)]]] * 2, "large results of two streams")
    s.ask({"type": "open_cursor", "cursor_id": 5, "batch": batch((wide, None))["batch"]})
    parts = s.ask(*[{**fetch, "max_count": 1000}] * 8)
    c.check([e["row"] for part in parts for e in part["entries"] if "row" in e] == expected and parts[-1]["done"] and not parts[0]["done"],
            "a large cursor comes in parts: %s" % [len(part["entries"]) for part in parts])


def frames(c):
    node = ready(c)
    s = Socket(node, "hrana2")
    s.frame(1, b'{"type":"hel', last=False)
    s.frame(9, b"are you there")
    s.frame(0, b'lo"}')
    c.check(s.hear() == (10, b"are you there") and s.hear()[1] == b'{"type":"hello_ok"}', "a ping between fragments")
    s.ask(OPEN)
    text = "x" * 1000000
    c.check(s.ask(execute("SELECT ?", text))[0]["result"]["rows"] == [[value(text)]], "a megabyte each way")
    s.frame(8, struct.pack(">H", 1000))
    c.check(s.hear() == (8, struct.pack(">H", 1000)) and s.hear() == (8, b""), "a close isn't answered")
    for opcode, data in ((1, b"{"), (2, b"{}"), (1, b'{"type":"request"}'), (3, b""), (1, b"[]")):
        s = Socket(node)
        s.frame(opcode, data)
        kind, said = s.hear()
        c.check(kind == 8 and said[:2] == struct.pack(">H", 1002), "%d %r: %r" % (opcode, data, said))
    s = Socket(node)
    s.frame(1, json.dumps({"type": "hello", "more": "x" * 5000}).encode())
    kind, said = s.hear()
    c.check(kind == 8 and said[:2] == struct.pack(">H", 1009), "5 KB before anybody has said who he is: %r" % said)
    for _ in range(5):
        s = Socket(node)
        s.frame(1, b" " * 4000000)
        kind, said = s.hear()
        c.check(kind == 8 and said[:2] == struct.pack(">H", 1009), "who is still sending what is too large: %d %r" % (kind, said))
    plain = node.client().request("GET", "/", headers={"Sec-WebSocket-Key": "x", "Sec-WebSocket-Protocol": "chat", "Upgrade": "websocket"})
    c.check(plain.status == 302, "another protocol: %d" % plain.status)


def users(c):
    path = os.path.join(c.args.dir or "/tmp", "hrana-users-%d.json" % os.getpid())
    with open(path, "w", encoding="utf-8") as f:
        json.dump([{"username": "app", "password": sha512("secret", rounds=5000), "perms": ["query", "execute"]},
                   {"username": "reader", "password": "r", "perms": ["query"]}, {"username": "*", "perms": ["ready"]}], f)
    try:
        node = c.node("a", "-auth", path)
        node.wait_ready()
        token = base64.b64encode(b"app:secret").decode()
        s = Socket(node)
        s.tell({"type": "hello", "jwt": token})     # nothing of what follows is done before the password is checked
        c.check(s.ask(OPEN, execute("SELECT 1")) != [] if json.loads(s.hear()[1]) == {"type": "hello_ok"} else False, "a hashed password")
        for bad in (None, "x", base64.b64encode(b"app:wrong").decode()):
            s = Socket(node)
            said = s.hello(bad)
            c.check(said["type"] == "hello_error" and s.hear()[0] == 8, "%s: %s" % (bad, said))
        s = Socket(node)
        c.check(s.hello(base64.b64encode(b"reader:r").decode())["type"] == "hello_ok", "who may only read")
        said = s.ask(OPEN, execute("SELECT 1"), execute("CREATE TABLE t(v)"), execute("SELECT 1"))
        c.check(said[1]["result"]["rows"] == said[3]["result"]["rows"] == [[value(1)]] and said[2].get("code") == "SQLITE_AUTH", "and does so: %s" % said)
        for _ in range(5):
            s = Socket(node)
            s.tell({"type": "hello", "jwt": "x"})
            for i in range(100):                    # who is still sending when the node has refused it learns why
                s.tell({"type": "request", "request_id": i, "request": {**OPEN, "stream_id": i}})
                time.sleep(0.0005)
            c.check(s.told()["type"] == "hello_error" and s.hear()[0] == 8, "a refused client that went on sending isn't told so")
        errors = []
        for i in range(12):
            errors.append(Socket(node).hello(base64.b64encode(b"app:wrong%d" % i).decode())["error"])
        c.check(errors[-1]["code"] == "SQLITE_BUSY" and "try again" in errors[-1]["message"], "after many wrong passwords: %s" % errors[-1])
    finally:
        os.unlink(path)


@proxy_form.direct_only(proxy_form.OWN_CONNECTIONS)
def users_that_change(c):
    """What they may do counts at once, also for who has said hello before."""
    path = os.path.join(c.args.dir or "/tmp", "hrana-changed-%d.json" % os.getpid())
    others = [{"username": "other", "password": "o", "perms": ["query", "execute"]}, {"username": "*", "perms": ["ready"]}]

    def write(*users):
        with open(path + ".new", "w", encoding="utf-8") as f:
            json.dump([*users, *others], f)
        os.replace(path + ".new", path)

    def may_write(s):
        return "result" in s.ask(execute("INSERT INTO t VALUES(1)"))[0]

    app = {"username": "app", "password": "secret", "perms": ["query", "execute"]}
    write(app)
    try:
        node = c.node("a", "-auth", path)
        node.wait_ready()
        s, other = Socket(node), Socket(node)
        for one, token in ((s, b"app:secret"), (other, b"other:o")):
            one.hello(base64.b64encode(token).decode())
            one.ask(OPEN)
        s.ask(execute("CREATE TABLE t(v)"))
        c.check(may_write(s), "a write")
        write({**app, "perms": ["query"]})
        wait_for("who may only read now writes no more", 60, lambda: not may_write(s), 0.1)
        c.check("result" in s.ask(execute("SELECT 1"))[0], "but reads")
        write()
        c.check(s.hear()[0] == 8, "who isn't a user any more stays connected")
        c.check(may_write(other), "another user isn't disturbed")
    finally:
        os.unlink(path)


def slow_readers(c):
    """What they have asked for is done when they read."""
    node = ready(c)
    s, other = Socket(node), Socket(node)
    for one in (s, other):
        one.hello()
        one.ask(OPEN)
    s.ask(execute("CREATE TABLE t(v)"))
    large = [execute("SELECT hex(zeroblob(10000000))")] * 2
    for i, request in enumerate((*large, execute("INSERT INTO t VALUES(1)"))):
        s.tell({"type": "request", "request_id": 100 + i, "request": {"stream_id": 1, **request}})
    c.stays("nothing is done for who doesn't read", 2, lambda: other.ask(execute("SELECT count(*) FROM t"))[0]["result"]["rows"] == [[value(0)]])
    heard = [json.loads(s.hear()[1]) for _ in range(3)]
    c.check([a["request_id"] for a in heard] == [100, 101, 102] and heard[2]["response"]["result"]["affected_row_count"] == 1, "it goes on when he reads")

    ping = bytes([0x89, 0x80 | 125]) + bytes(4) + b"x" * 125
    s.socket.settimeout(2)
    sent, memory = 0, node.pss_kib()
    try:
        while sent < 256 * 1024 * 1024:
            sent += s.socket.send(ping * 500)
    except TimeoutError:
        pass
    growth = node.pss_kib() - memory
    c.check(sent < 256 * 1024 * 1024 and growth < 16384, "%d bytes of pings are taken from who doesn't read the answers, and %d KiB of memory" % (sent, growth))
    s.socket.settimeout(60)
    s.file = s.socket.makefile("rb")
    for _ in range(sent // len(ping)):
        if s.hear() != (10, b"x" * 125):
            c.check(False, "a ping without its answer")
            break


def timeouts(c):
    """The URL's timeout applies to each request."""
    s = Socket(ready(c), path="/?timeout=1s", timeout=25)    # below the default of 30 s
    s.hello()
    s.ask(OPEN)
    answer = s.ask(execute("WITH RECURSIVE n(i) AS (SELECT 1 UNION ALL SELECT i + 1 FROM n) SELECT count(*) FROM n"))[0]
    c.check("time" in answer.get("message", ""), "an endless read ends: %s" % answer)
    c.check("result" in s.ask(execute("SELECT 1"))[0], "the next request has its own time")


def idle_connections(c):
    """They keep nobody out."""
    node = c.node("a", "-max-inflight", "4")
    node.wait_ready()
    sockets = [Socket(node) for _ in range(3)]
    for s in sockets:
        s.hello()
        s.ask(OPEN, {"type": "open_stream", "stream_id": 2})
    answer = node.client().request("POST", "/db/query", '["SELECT 1"]')
    c.check(answer.status == 200, "beside idle streams: %d %r" % (answer.status, answer.body))


@proxy_form.direct_only(proxy_form.OWN_CONNECTIONS)
def silent_clients(c):
    node = c.node("a", "-http-idle-timeout", "2s")
    node.wait_ready()
    dropped = Socket(node)
    c.check([dropped.hear()[0], dropped.hear()[0]] == [9, 8], "a client that doesn't answer the ping is dropped")


def pings(c):
    """An idle connection is pinged before a proxy would close it, however long -http-idle-timeout is."""
    node = c.node("a", "-http-idle-timeout", "1h")
    node.wait_ready()
    kept = Socket(node, timeout=110)
    c.check(kept.hear()[0] == 9 and kept.hello() == {"type": "hello_ok"}, "a ping, and the connection stays usable")


@proxy_form.direct_only(proxy_form.OWN_CONNECTIONS)
def stops(c):
    """A node that is stopped answers what is in work."""
    node = ready(c)
    s, idle = Socket(node), Socket(node)
    for one in (s, idle):
        one.hello()
        one.ask(OPEN)
    s.ask(execute("CREATE TABLE t(v)"))
    store = processes(node, "rq-store")
    signal_all(store, signal.SIGSTOP)
    try:
        s.tell({"type": "request", "request_id": 1000, "request": {"stream_id": 1, **execute("INSERT INTO t VALUES(1)")}})
        s.ask({**OPEN, "stream_id": 2})     # the INSERT has arrived by now
        node.root.send_signal(signal.SIGTERM)
        kind, said = idle.hear()
    finally:
        signal_all(store, signal.SIGCONT)
    c.check(kind == 8 and said[:2] == struct.pack(">H", 1001), "an idle one hears: %d %r" % (kind, said))
    kind, said = s.hear()
    c.check(kind == 1 and json.loads(said).get("response", {}).get("result", {}).get("affected_row_count") == 1, "a write in work: %d %r" % (kind, said))
    c.check(s.hear()[0] == 8, "and nothing more")
    begin = time.monotonic()
    code = node.stop(told=True)
    c.check(code == 0 and (not TIMED or time.monotonic() - begin < 8), "it stops with %s in %.1f s" % (code, time.monotonic() - begin))


def ends(c):
    node = ready(c)
    s, other = Socket(node), Socket(node)
    for one in (s, other):
        one.hello()
        one.ask(OPEN)
    s.ask(execute("CREATE TABLE t(v)"), execute("BEGIN"), execute("INSERT INTO t VALUES(1)"))
    s.tell({"type": "request", "request_id": 1000, "request": {"stream_id": 1, **execute("WITH RECURSIVE c(n) AS (SELECT 1 UNION ALL SELECT n + 1 FROM c) SELECT count(*) FROM c")}})
    wait_for("the statement to run", 60, lambda: json.loads(node.client().request("GET", "/status?key=store.queues").body)["reads"] > 0)
    s.socket.close()
    s.file.close()
    deadline = time.monotonic() + 60
    while json.loads(node.client().request("GET", "/status").body)["store"]["queues"]["transactions_open"] > 0 and time.monotonic() < deadline:
        time.sleep(0.05)
    c.check(time.monotonic() < deadline, "the transaction of a client that is gone stays open")
    c.check(other.ask(execute("SELECT count(*) FROM t"))[0]["result"]["rows"] == [[value(0)]], "and was kept")
    begin = time.monotonic()
    code = node.stop()
    c.check(code == 0 and (not TIMED or time.monotonic() - begin < 8), "with an open connection it stops with %s in %.1f s" % (code, time.monotonic() - begin))


if __name__ == "__main__":
    sys.exit(cases.main((streams, rollback_without_transaction, frames, users, users_that_change, slow_readers, timeouts, idle_connections, silent_clients, pings, stops, ends), cases.Case, cases.arguments(__doc__).parse_args()))
