#!/usr/bin/env python3
"""A libSQL cursor that lacks rows never looks complete: it ends with an error entry, an error response or a broken connection.

Each case reads over HTTP in JSON and Protobuf, and over a WebSocket, at a node and through rq-proxy."""

import contextlib
import http.client
import json
import os
import signal
import socket
import sys
from collections.abc import Callable, Iterator
from dataclasses import dataclass
from typing import Any

sys.path.insert(0, os.path.join(os.path.dirname(os.path.abspath(__file__)), ".."))
import cases
from access import harness
from cluster_nodes import processes, signal_all, wait_for
from proxying.conversion import field
from proxying.tap import Faults, Tap
from rqproxy import Proxy
from session.hrana_socket import OPEN, Socket
from tenants.exhaust import LONG, new_proxy, new_tenant, usage
from tenants.exhausters import UnsentResponseBytes, table
from tenants.tenant import ENDLESS, MIB, Tenant, rows_of

ROW_BYTES = 1 << 16
SIZE = 2 * MIB    # the store sends it in several chunks
STALLS = f"{rows_of(SIZE)} UNION ALL SELECT {ENDLESS} FROM t WHERE v = 1"
NO_LIMIT = "timeout=10m&db_timeout=10m"
BROKEN = "the connection broke"
KINDS = (None, "step_begin", "step_end", "step_error", "row", "error")    # by field number
Entry = tuple[str, str]    # its type, and the start of its text


@dataclass(frozen=True)
class Outcome:
    reader: str
    rows: int
    error: str | None    # None: the client sees nothing wrong


def take_varint(data: bytes, at: int) -> tuple[int, int]:
    end = next(i for i in range(at, len(data)) if data[i] < 0x80) + 1
    return sum((byte & 0x7f) << 7 * i for i, byte in enumerate(data[at:end])), end


def protobuf_entries(body: bytes) -> Iterator[Entry]:
    at = sum(take_varint(body, 0))
    while at < len(body):
        size, at = take_varint(body, at)
        yield KINDS[body[at] >> 3], repr(body[at:at + min(size, 600)])
        at += size


def json_entry(entry: dict[str, Any]) -> Entry:
    return entry["type"], str(entry.get("error"))


def cursor_of(sql: str) -> dict[str, Any]:
    return {"batch": {"steps": [{"stmt": {"sql": sql}}]}}


class HttpReader:
    def __init__(self, tenant: Tenant, sql: str, params: str, is_protobuf: bool = False) -> None:
        path, body = ("/v3-protobuf", field(2, field(1, field(2, field(1, sql.encode()))))) if is_protobuf else ("/v3", cursor_of(sql))
        self.name, self.is_protobuf = f"{path} at {tenant.front.node_id}", is_protobuf
        self.connection = tenant.begin("POST", f"{path}/cursor?{params}", body, stalls=True)

    def await_start(self) -> None:
        self.connection.sock.recv(1, socket.MSG_PEEK)

    def entries(self) -> Iterator[Entry]:
        response = self.connection.getresponse()
        body = response.read()
        if response.status != 200:
            yield "error", f"{response.status} {body!r}"
        else:
            yield from protobuf_entries(body) if self.is_protobuf else (json_entry(json.loads(line)) for line in body.splitlines()[1:])


class SocketReader:
    def __init__(self, tenant: Tenant, sql: str, params: str) -> None:
        self.name, self.taken = f"a WebSocket at {tenant.front.node_id}", []
        self.socket = Socket(tenant.front, timeout=LONG, path=f"{tenant.base}/?{params}")
        tenant.connections.enter_context(self.socket.socket)
        tenant.connections.enter_context(self.socket.file)
        self.socket.hello(tenant.token)
        self.socket.ask(OPEN)
        self.socket.tell({"type": "request", "request_id": 0, "request": {"type": "open_cursor", "stream_id": 1, "cursor_id": 1, **cursor_of(sql)}})
        self.source = self.fetch()

    def fetch(self) -> Iterator[Entry]:
        opened = self.socket.told()
        part = opened.get("error", {"entries": [], "done": False})
        while "entries" in part:
            yield from map(json_entry, part["entries"])
            if part["done"]:
                return
            part = self.socket.ask({"type": "fetch_cursor", "cursor_id": 1, "max_count": 8})[0]
        yield "error", str(part)

    def await_start(self) -> None:
        self.taken.append(next(self.source))

    def entries(self) -> Iterator[Entry]:
        yield from self.taken
        yield from self.source


Reader = HttpReader | SocketReader


def outcome_of(reader: Reader) -> Outcome:
    """As a client that doesn't insist on step_end."""
    rows = 0
    try:
        for kind, text in reader.entries():
            if kind.endswith("error"):
                return Outcome(reader.name, rows, text)
            rows += kind == "row"
    except (ConnectionError, http.client.IncompleteRead, ValueError) as e:
        return Outcome(reader.name, rows, f"{BROKEN}: {e}")
    return Outcome(reader.name, rows, None)


class Case(cases.Case):
    def __init__(self, *arguments: Any) -> None:
        super().__init__(*arguments)
        self.admin = harness.started(self, flags=["-db-max-ro-conns", "8", "-max-read-memory", "256MiB"])
        self.direct = new_tenant(self.admin, "shop")
        self.far = Tenant(new_proxy(self, self.admin, None), "shop", self.direct.token)

    def readers(self, sql: str, params: str = NO_LIMIT, tenants: tuple[Tenant, ...] = ()) -> list[Reader]:
        return [reader for tenant in tenants or (self.direct, self.far)
                for reader in (HttpReader(tenant, sql, params), HttpReader(tenant, sql, params, True), SocketReader(tenant, sql, params))]

    def used(self, name: str) -> int:
        return int(usage(self.admin, self.admin.node, table()[name])["used"])

    def running(self) -> list[Reader]:
        """The gateway has rows of each, and waits for more."""
        readers = self.readers(STALLS)
        wait_for("the first rows", LONG, lambda: self.used("growing_response_bytes") > (len(readers) - 1) * SIZE)
        return readers

    def delivering(self, size: int) -> list[Reader]:
        """Each client has the start of its rows."""
        readers = self.readers(rows_of(size))
        for reader in readers:
            reader.await_start()
        return readers

    def expect(self, readers: list[Reader], *errors: str, or_size: int | None = None) -> None:
        """Each ends with one of the errors, or has all rows of a result of this size."""
        for found in map(outcome_of, readers):
            self.check(any(error in found.error for error in errors) if found.error else found.rows * ROW_BYTES == or_size, str(found))

    def revoke(self) -> None:
        self.admin.json("DELETE", "/access/tokens/" + self.admin.json("GET", "/access/tokens")["tokens"][0]["id"])

    def end(self, failed: bool) -> None:
        self.direct.close()
        self.far.close()
        super().end(failed)


def a_statement_fails_after_rows(c: Case) -> None:
    c.expect(c.readers(rows_of(SIZE)), or_size=SIZE)
    c.expect(c.readers(rows_of(SIZE) + " UNION ALL SELECT abs(-9223372036854775807 - v) FROM t"), "integer overflow")


def time_limits(c: Case) -> None:
    c.expect(c.readers(STALLS, "db_timeout=100ms"), "SQLITE_INTERRUPT")
    c.expect(c.readers(STALLS, "timeout=200ms&db_timeout=20s"), "timed out", "in time")    # not "query timeout"


def size_limits_of_a_node(c: Case) -> None:
    for tenant in (c.direct, c.far):
        c.expect(c.readers(rows_of(65 * MIB), tenants=(tenant,)), "larger than 64 MiB")
    c.expect(c.readers(rows_of(SIZE) + " UNION ALL SELECT length(randomblob(v * 300000000)) FROM t"), "SQLITE_NOMEM")


def a_node_has_no_memory_for_responses(c: Case) -> None:
    """The statements wait for it until their timeout."""
    UnsentResponseBytes().fill(c.direct, 128 * MIB)
    wait_for("the limit", LONG, lambda: c.used("unsent_response_bytes") >= 128 * MIB)
    c.expect(c.readers(rows_of(SIZE), "timeout=1s"), "too many large responses", "in time")


def the_proxy_has_no_memory(c: Case) -> None:
    for _ in range(4):
        c.far.begin("POST", "/db/query?timeout=10m", b" " * (55 * MIB), unsent=1)
    wait_for("the bodies", LONG, lambda: c.far.front.status()["memory_bytes"] > 220 * MIB)
    c.expect(c.readers(rows_of(40 * MIB), "timeout=3s", (c.far,)), "no memory for the response", "SQLITE_INTERRUPT", "in time")


def ended_twice(c: Case, cause: Callable[[], object], *errors: str) -> None:
    """For cursors that are being delivered, and for others whose statements still run."""
    delivering, running = c.delivering(8 * MIB), c.running()
    cause()
    c.expect(running, BROKEN, *errors)
    c.expect(delivering, BROKEN, *errors, or_size=8 * MIB)


def the_database_is_dropped(c: Case) -> None:
    ended_twice(c, lambda: c.admin.json("DELETE", c.direct.base), "NO_DATABASE", "SQLITE_AUTH")


def the_token_is_revoked(c: Case) -> None:
    ended_twice(c, c.revoke, "SQLITE_AUTH", "401")


def the_store_dies(c: Case) -> None:
    """The statement runs again, and its first rows must not be repeated."""
    readers = c.running()
    c.direct.post("/db/execute", ["UPDATE t SET v = 2"])
    signal_all(processes(c.admin.node, "rq-store"), signal.SIGKILL)
    c.expect(readers, "rq-store", or_size=SIZE)


def the_node_dies(c: Case) -> None:
    delivering, running = c.delivering(8 * MIB), c.running()
    c.direct.post("/db/execute", ["UPDATE t SET v = 2"])
    c.admin.node.kill_tree()
    c.admin.node.start()
    c.expect(running[:3], BROKEN)
    c.expect(running[3:], or_size=SIZE)
    c.expect(delivering, BROKEN, or_size=8 * MIB)


def the_proxy_dies(c: Case) -> None:
    readers = c.delivering(8 * MIB)[3:]
    c.far.front.kill_tree()
    c.expect(readers, BROKEN, or_size=8 * MIB)


class Truncating(Tap):
    """Loses what follows a cursor's last row, and closes. Without `has_length`, it is a reverse proxy that ends every response so."""
    has_length = True

    def pass_responses(self, node: socket.socket, proxy: socket.socket, _limit: object) -> None:
        with contextlib.suppress(OSError, http.client.HTTPException):
            response = http.client.HTTPResponse(node)
            response.begin()
            body = response.read()
            dropped = ("Transfer-Encoding", "Connection", *["Content-Length"] * (not self.has_length))
            fields = "".join("%s: %s\r\n" % f for f in response.getheaders() if f[0] not in dropped)
            proxy.sendall(f"HTTP/1.1 {response.status} -\r\n{fields}Connection: close\r\n\r\n".encode() + body.partition(b'{"type":"step_end"')[0])
            proxy.shutdown(socket.SHUT_RDWR)


def a_response_to_the_proxy_is_truncated(c: Case) -> None:
    tap = Truncating(c.admin.node, Faults())
    proxy = Proxy(c.args.rqd, [tap.url], c.args.dir, ["-probe-timeout", "1m"])
    c.nodes.append(proxy)
    proxy.start()
    c.need(proxy.log_says("is healthy", LONG), "the proxy finds its node")
    with contextlib.closing(Tenant(proxy, "shop", c.direct.token)) as tenant:
        c.expect(c.readers(rows_of(ROW_BYTES), "timeout=1s", (tenant,)), "SQLITE_BUSY")
        tap.has_length = False
        c.expect(c.readers(rows_of(ROW_BYTES), tenants=(tenant,)), "could not convert")


def a_failed_cursor_has_no_entries_of_an_earlier_one(c: Case) -> None:
    reader = SocketReader(c.far, "SELECT 1", "timeout=1s")
    c.need(outcome_of(reader).rows == 1, "the first cursor")
    c.admin.node.kill_tree()
    said = reader.socket.ask({"type": "open_cursor", "cursor_id": 2, **cursor_of("SELECT 2")}, {"type": "fetch_cursor", "cursor_id": 2, "max_count": 8})
    c.check(all("message" in response for response in said), str(said))


TESTS = [a_statement_fails_after_rows, time_limits, size_limits_of_a_node, a_node_has_no_memory_for_responses, the_proxy_has_no_memory,
         the_database_is_dropped, the_token_is_revoked, the_store_dies, the_node_dies, the_proxy_dies, a_response_to_the_proxy_is_truncated,
         a_failed_cursor_has_no_entries_of_an_earlier_one]

if __name__ == "__main__":
    sys.exit(cases.main(TESTS, Case, cases.arguments(__doc__).parse_args()))
