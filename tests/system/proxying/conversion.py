#!/usr/bin/env python3
"""rq-proxy converts large libSQL requests and responses on a thread, with the same results as a node gives. No test measures time."""

import contextlib
import json
import os
import re
import socket
import struct
import sys
from typing import Any

sys.path.insert(0, os.path.join(os.path.dirname(os.path.abspath(__file__)), ".."))
import cases
from cluster_nodes import PATIENT, execute as write, query, wait_for
from proxying import hrana_case
from session.hrana import Stream, execute
from session.hrana_socket import OPEN, Socket
from tenants.parsing import PADDING, off_the_loop
from tenants.tenant import MIB, numbers

LONG = " " * 200_000
ROWS = "SELECT i, 'é\"],\"baton\":' || i FROM " + numbers(70_000)    # more than 4 MiB as JSON
CLOSE = {"type": "close"}


class Case(hrana_case.Case):
    def __init__(self, *arguments: Any):
        super().__init__(*arguments)
        self.direct = self.node("a", *PATIENT)
        self.direct.wait_ready()
        self.proxy = self.front([self.direct], ["-probe-timeout", "30s", "-timeout", "120s"])
        self.connections = contextlib.ExitStack()
        write(self.proxy, "CREATE TABLE t(v)")

    def socket(self, front: Any) -> Socket:
        s = Socket(front)
        self.connections.enter_context(s.socket)
        self.connections.enter_context(s.file)
        s.hello()
        s.ask(OPEN)
        return s

    def end(self, failed: bool) -> None:
        self.connections.close()
        super().end(failed)


def store(sql_id: int, sql: str) -> dict[str, Any]:
    return {"type": "store_sql", "sql_id": sql_id, "sql": sql}


def stored(sql_id: int, times: int = 1) -> dict[str, Any]:
    return {"type": "batch", "batch": {"steps": [{"stmt": {"sql_id": sql_id}}] * times}}


def field(number: int, data: bytes) -> bytes:
    head, size = bytearray([number << 3 | 2]), len(data)
    while size >= 0x80:
        head.append(size & 0x7f | 0x80)
        size >>= 7
    return bytes(head) + bytes([size]) + data


def frame(request: dict[str, Any], **more: Any) -> bytes:
    text = json.dumps({"type": "request", "request_id": 99, "request": {"stream_id": 1, **request}, **more}).encode()
    return struct.pack(">BBQI", 0x81, 0xff, len(text), 0) + text


def bodies_match_a_node(c: Case) -> None:
    def post(front: Any, path: str, body: Any) -> tuple[int, bytes]:
        response = front.client().request("POST", path, body if isinstance(body, bytes) else json.dumps(body))
        return response.status, re.sub(rb"\.0\.0\.\d", b".0.0.N", bytes(response.body), count=1)    # a baton numbers its stream

    requests = [execute("SELECT 1"), {"type": "nonsense"}, store(1, "SELECT 2"), store(1, "SELECT 3"), stored(1), CLOSE, execute("SELECT 5")]
    statement = field(1, (ROWS + LONG).encode())
    for name, path, body in (
            ("a large pipeline", "/v3/pipeline", {"padding": PADDING, "requests": requests}),
            ("a small one that grows", "/v3/pipeline", {"requests": [store(1, "SELECT 1" + " " * 50_000 + ";"), stored(1, 40), CLOSE]}),
            ("an invalid one", "/v3/pipeline", {"padding": LONG}),
            ("an invalid cursor", "/v3/cursor", {"padding": LONG, "batch": 1}),
            ("large results", "/v3/pipeline", {"requests": [execute(ROWS), store(1, ""), execute("SELECT 1"), CLOSE]}),
            ("a cursor", "/v3/cursor", {"batch": {"steps": [{"stmt": {"sql": ROWS + LONG}}]}}),
            ("Protobuf", "/v3-protobuf/pipeline", field(2, field(2, field(1, statement))) + field(2, field(1, b""))),
            ("a cursor in Protobuf", "/v3-protobuf/cursor", field(2, field(1, field(2, statement))))):
        expected, got = post(c.direct, path, body), post(c.proxy, path, body)
        c.check(got == expected and got[0] == (400 if "invalid" in name else 200), "%s: %.300r instead of %.300r" % (name, got, expected))
    with off_the_loop(c, c.proxy.root.pid):
        post(c.proxy, "/v3/pipeline", {"padding": PADDING, "requests": []})
    dense = {"padding": [1] * 1_000_000, "requests": [store(1, "SELECT 2"), stored(1), CLOSE]}    # exceeds the first estimate
    c.check(post(c.proxy, "/v3/pipeline", dense) == post(c.direct, "/v3/pipeline", dense), "a conversion that needs more memory")


def a_step_gets_no_further_values(c: Case) -> None:
    """Otherwise a batch that is just within a node's limit of JSON values would exceed it."""
    proxy, faults = c.tapped([c.direct])
    statements = [{"sql": "SELECT 1"}, {"sql": "SELECT 2", "want_rows": False}, {"sql_id": 9}, {}, {"args": [{"type": "null"}]},
                  {"sql": "SELECT ?, :a", "args": [{"type": "null"}], "named_args": [{"name": ":a", "value": {"type": "null"}}]}]
    request = {"type": "batch", "batch": {"steps": [{"stmt": statement} for statement in statements]}}
    c.check(Stream(proxy).send(request) == Stream(c.direct).send(request), "the results")
    sent = json.loads(faults.requests[-1].partition(b"\r\n\r\n")[2])
    c.check(sent == {"requests": [request]}, "the node gets %s" % sent)


def a_stream_continues(c: Case) -> None:
    stream = Stream(c.proxy)
    stream.send(execute("BEGIN"), execute("INSERT INTO t VALUES(0)"))
    stream.send(store(1, "INSERT INTO t VALUES(1)" + LONG), stored(1))
    results = stream.send({"type": "close_sql", "sql_id": 1}, store(1, "INSERT INTO t VALUES(2)" + LONG), stored(1), execute(ROWS))
    results += stream.send(store(2, "INSERT INTO t VALUES(3)"), stored(1, 8), stored(2))    # outgrows the loop after store_sql
    c.check(all("message" not in result for result in results), "%.500r" % results)
    used = stream.baton
    stream.send(execute("COMMIT"))
    c.check(query(c.direct, "SELECT group_concat(v, '') FROM t") == [("012" + "2" * 8 + "3",)], "each statement has run once")
    for stream.baton in (used, "unknown"):
        c.check(stream.answer(execute("SELECT 1" + LONG)).status == 404, "the baton %s is refused" % stream.baton)


def socket_messages_keep_their_order(c: Case) -> None:
    requests = [execute("DELETE FROM t"), store(1, "INSERT INTO t VALUES('a')" + LONG), stored(1, 8), {"type": "close_sql", "sql_id": 1}, stored(1),
                execute("INSERT INTO t VALUES('b')" + LONG), execute(ROWS), execute("SELECT group_concat(v, '') FROM t"),
                {"type": "open_cursor", "cursor_id": 1, "batch": {"steps": [{"stmt": {"sql": ROWS}}]}},
                *[{"type": "fetch_cursor", "cursor_id": 1, "max_count": 25_000}] * 3, {"type": "close_cursor", "cursor_id": 1}]
    write(c.direct, "INSERT INTO t VALUES('x')")
    expected = c.socket(c.direct).ask(*requests)
    write(c.direct, "DELETE FROM t WHERE rowid > 1")
    s = c.socket(c.proxy)
    for request, got, wanted in zip(requests, s.ask(*requests), expected):
        c.check(got == wanted or "message" in got and "message" in wanted, "%.100r: %.300r instead of %.300r" % (request, got, wanted))
    text = json.dumps({"type": "request", "request_id": 7, "padding": LONG, "request": {"stream_id": 1, **execute("SELECT 7")}}).encode()
    s.frame(1, text[:1001], last=False)
    s.frame(0, text[1001:])
    c.check(s.told()["response"]["result"]["rows"][0][0]["value"] == "7" and "result" in s.ask(execute("SELECT 8"))[0], "fragments")


def keep_busy(c: Case) -> None:
    """Leaves conversions of each kind running or waiting."""
    sockets = [c.socket(c.proxy) for _ in range(4)]
    for s in sockets:
        s.ask(store(1, "SELECT 1"))
        s.socket.sendall(frame(execute(ROWS)))
    for path, body in [("/v3/pipeline", {"requests": [execute(ROWS)]}), ("/v3/pipeline", {"padding": PADDING * 3, "requests": [store(1, "")]})] * 3:
        data = json.dumps(body).encode()
        connection = c.connections.enter_context(socket.create_connection((c.proxy.host, c.proxy.http_port)))
        connection.sendall(b"POST %s HTTP/1.1\r\nHost: rq\r\nContent-Length: %d\r\n\r\n%s" % (path.encode(), len(data), data))
    for s in sockets:
        s.socket.sendall(frame(stored(1), padding=PADDING))
    for s in sockets:
        s.socket.setsockopt(socket.SOL_SOCKET, socket.SO_LINGER, struct.pack("ii", 1, 0))
    connection.setsockopt(socket.SOL_SOCKET, socket.SO_LINGER, struct.pack("ii", 1, 0))


def clients_leave_meanwhile(c: Case) -> None:
    keep_busy(c)
    c.connections.close()
    c.check(Stream(c.proxy).rows("SELECT 7;" + LONG) == [["7"]], "the next request")
    wait_for("all charges are released", 120, lambda: c.proxy.status()["memory_bytes"] < MIB // 4)


def it_stops_meanwhile(c: Case) -> None:
    c.proxy = c.front([c.direct], ["-probe-timeout", "30s", "-timeout", "2s"])
    keep_busy(c)    # the end of the case checks the exit status


if __name__ == "__main__":
    sys.exit(cases.main([bodies_match_a_node, a_step_gets_no_further_values, a_stream_continues, socket_messages_keep_their_order,
                         clients_leave_meanwhile, it_stops_meanwhile], Case, cases.arguments(__doc__).parse_args()))
