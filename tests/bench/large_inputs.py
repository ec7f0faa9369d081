#!/usr/bin/env python3
"""How long the largest and costliest inputs within the limits hold an event loop. Exits with 1 if one exceeds the target.

While one request is served, a second client sends small ones. A stall is the CPU time that a service's loop uses between two
of its responses, so other load on the machine hardly matters.
"""

import argparse
import contextlib
import gzip
import json
import os
import struct
import sys
from collections.abc import Callable
from concurrent.futures import ThreadPoolExecutor
from typing import Any

HERE = os.path.dirname(os.path.abspath(__file__))
sys.path.insert(0, os.path.join(HERE, "../system"))
from access import harness
from rqnode import HttpFailure, Node, exit_on_sigterm
from rqproxy import Proxy
from tenants.tenant import Tenant

MIB = 1 << 20
BODY = 63 * MIB
PATIENCE = 120
SERVICES = "rq-gateway", "rq-consensus", "rq-store"
LOGIN = {"Authorization": harness.basic(harness.ADMIN, harness.ADMIN_PASSWORD)}
Send = Callable[[Any], str]


def listed(item: str, count: int) -> str:
    return ",".join([item] * count)


def numbered(item: str, count: int) -> str:
    return ",".join(item % i for i in range(count))


def http(target: str, body: str | bytes, headers: dict[str, str] | None = None, method: str = "POST") -> Send:
    data = body.encode() if isinstance(body, str) else body

    def send(node: Any) -> str:
        with contextlib.closing(node.client(PATIENCE)) as client:
            response = client.request(method, target, data, {**LOGIN, **(headers or {})})
        return "%d %r" % (response.status, bytes(response.body[:70]))
    return send


def on_socket(request: str) -> Send:
    message = ('{"type":"request","request_id":1,"request":%s}' % request).encode()

    def send(node: Any) -> str:
        with contextlib.closing(Tenant(node, "a", node.owner_token)) as tenant:
            socket = tenant.websocket()
            socket.open_streams(2)
            socket.sock.settimeout(PATIENCE)
            socket.sock.sendall(struct.pack(">BBQI", 0x81, 0xff, len(message), 0) + message)
            return repr(socket.input.read(80)[10:])
    return send


def field(number: int, data: bytes) -> bytes:
    head, size = bytearray([number << 3 | 2]), len(data)
    while size >= 0x80:
        head.append(size & 0x7f | 0x80)
        size >>= 7
    return bytes(head) + bytes([size]) + data


def pipeline(requests: str, headers: dict[str, str] | None = None) -> Send:
    return http("/databases/a/v3/pipeline?timeout=3s", '{"requests":[%s]}' % requests, headers)


def batch(steps: str) -> str:
    return '{"type":"batch","stream_id":1,"batch":{"steps":[%s]}}' % steps


def chain(count: int, sql: str) -> str:
    """The steps of a transaction that runs as one request."""
    steps = ['{"stmt":{"sql":"BEGIN"}}'] + ['{"condition":{"type":"ok","step":%d},"stmt":{%s}}' % (i, sql) for i in range(count)]
    return ",".join([*steps, '{"condition":{"type":"ok","step":%d},"stmt":{"sql":"COMMIT"}}' % count,
                     '{"condition":{"type":"not","cond":{"type":"ok","step":%d}},"stmt":{"sql":"ROLLBACK"}}' % (count + 1)])


def stored(sql: str) -> str:
    return '{"type":"store_sql","sql_id":1,"sql":"%s"},' % sql


def access(path: str, roles: str = "", users: str = "") -> Send:
    return http("/access/" + path, '{"format":1,"jwt_keys":[],"roles":[%s],"users":[%s]}' % (roles, users), KEY)


def role(i: int, grants: int) -> str:
    return '{"name":"r%d","grants":[%s]}' % (i, numbered('{"database":"a","table":"t%d","privileges":["select","insert"]}', grants))


A = "/databases/a"
KEY = {"Idempotency-Key": "k"}
TEXT = {"Content-Type": "text/plain"}
SKIPPED = '{"condition":{"type":"ok","step":999999},"stmt":{"sql":"SELECT 1"}}'
ROWS = "WITH RECURSIVE n(i) AS (SELECT 1 UNION ALL SELECT i+1 FROM n WHERE i < 600000) SELECT i, 'some text' FROM n"
ROWS_STEP = '{"stmt":{"sql":"%s"}}' % ROWS
INPUTS: dict[str, Callable[[], Send]] = {
    "sql: a million statements": lambda: http(A + "/db/execute?timeout=3s", "[%s]" % listed('"DELETE FROM t WHERE 0"', 999999), KEY),
    "sql: a million reads": lambda: http(A + "/db/query?timeout=3s", "[%s]" % listed('"SELECT 1"', 999999)),
    "sql: named parameters": lambda: http(A + "/db/query", '[["SELECT :a1", {%s}]]' % numbered('"a%d":1.5', 999990)),
    "sql: a long text": lambda: http(A + "/db/request", '["SELECT 1 %s"]' % ("/**/" * (BODY // 4))),
    "sql: a long comment first": lambda: http(A + "/db/request", '["%sSELECT 1"]' % ("/**/" * (BODY // 4))),
    "sql: a large blob": lambda: http(A + "/db/execute", '[["INSERT INTO t VALUES(?)", "x\'%s\'"]]' % ("00" * (BODY // 2)), KEY),
    "sql: a large text": lambda: http(A + "/db/execute", '[["INSERT INTO t VALUES(?)", "%s"]]' % ("é" * (BODY // 2)), KEY),
    "sql: a script": lambda: http(A + "/db/execute?timeout=3s", "SELECT 1;" * (BODY // 9), TEXT),
    "sql: a script in a session": lambda: http(A + "/db/request?timeout=3s&session", '["%s"]' % ("SELECT 1;" * (BODY // 9))),
    "sql: savepoints in a session": lambda: http(A + "/db/request?timeout=3s&session", '["%s"]' % ("SAVEPOINT a;" * (BODY // 24) + "RELEASE b;" * (BODY // 24))),
    "sql: a list in a session": lambda: http(A + "/db/request?timeout=3s&session", '["BEGIN",%s]' % listed('"%s"' % ("SELECT 1;" * 7), 900000)),
    "sql: errors in a session": lambda: http(A + "/db/request?timeout=3s&session", "[%s]" % listed('"BEGIN EXCLUSIV"', 999999)),
    "sql: a long BEGIN in a session": lambda: http(A + "/db/request?timeout=3s&session", '["BEGIN %s"]' % ("[]" * (BODY // 2))),
    "sql: a long savepoint name": lambda: http(A + "/db/request?timeout=3s&session", '["SAVEPOINT %s"]' % ("a" * BODY)),
    "sql: a transaction": lambda: http(A + "/db/tx?timeout=3s", "[%s]" % listed('"SELECT 1"', 999999)),
    "sql: gzip": lambda: http(A + "/db/query", gzip.compress(b'["SELECT 1"' + b" " * BODY + b"]", 1), {"Content-Encoding": "gzip"}),
    "url: many parameters": lambda: http(A + "/db/query?q=SELECT+1&" + "&".join("x%d" % i for i in range(130000)), b"", method="GET"),
    "url: a long parameter name": lambda: http(A + "/db/query?q=SELECT+1&" + "x" * 1000000, b"", method="GET"),
    "url: a long path": lambda: http("/db/" + "x" * 1000000, b"", method="GET"),
    "url: many tables": lambda: http(A + "/db/backup?tables=" + numbered("t%d", 130000), b"", method="GET"),
    "libsql: a large blob": lambda: pipeline('{"type":"execute","stmt":{"sql":"SELECT length(?)","args":[{"type":"blob","base64":"%s"}]}}' % ("AAAA" * (BODY // 4)), KEY),
    "libsql: escapes": lambda: pipeline('{"type":"execute","stmt":{"sql":"SELECT length(?)","args":[{"type":"text","value":"%s"}]}}' % (r"\n" * (BODY // 2))),
    "libsql: too many values": lambda: pipeline(listed("1", BODY // 2)),
    "libsql: many requests": lambda: pipeline(listed('{"type":"get_autocommit"}', 1900000), KEY),
    "libsql: many invalid requests": lambda: pipeline(listed("1", 3900000)),
    "libsql: skipped steps": lambda: pipeline(batch(listed(SKIPPED, 600000)), KEY),
    "libsql: a transaction": lambda: pipeline(batch(chain(600000, '"sql":"DELETE FROM t WHERE 0"')), KEY),
    "libsql: a stored text, often": lambda: pipeline(stored("/**/" * MIB + "SELECT 1") + batch(chain(100000, '"sql_id":1')), KEY),
    "libsql: steps that look ahead": lambda: pipeline(batch(listed('{"stmt":{"sql":"BEGIN"}},{"stmt":{"sql":"ROLLBACK"}}', 100000))),
    "libsql: a sequence": lambda: pipeline('{"type":"sequence","sql":"%s"}' % ("BEGIN;COMMIT;" * (BODY // 13))),
    "libsql: a long BEGIN": lambda: pipeline('{"type":"sequence","sql":"BEGIN %s"}' % ("[]" * (BODY // 2))),
    "libsql: a long BEGIN in a batch": lambda: pipeline(batch('{"stmt":{"sql":"BEGIN %s"}}' % ("[]" * (BODY // 2)))),
    "libsql: a long text": lambda: pipeline('{"type":"execute","stmt":{"sql":"SELECT 1 %s"}}' % ("/**/" * (BODY // 4))),
    "libsql: a cursor": lambda: http(A + "/v3/cursor", '{"batch":{"steps":[%s]}}' % listed(SKIPPED, 600000)),
    "libsql: Protobuf steps": lambda: http(A + "/v3-protobuf/pipeline", field(2, field(3, field(1, field(1, field(2, b"")) * (BODY // 4))))),
    "libsql: Protobuf requests": lambda: http(A + "/v3-protobuf/pipeline", field(2, field(8, b"")) * 1000000),
    "socket: a transaction": lambda: on_socket(batch(chain(600000, '"sql":"DELETE FROM t WHERE 0"'))),
    "socket: a sequence": lambda: on_socket('{"type":"sequence","stream_id":1,"sql":"SELECT x;%s"}' % ("BEGIN;COMMIT;" * (BODY // 13))),
    "response: sql": lambda: http(A + "/db/query", json.dumps([ROWS] * 4)),
    "response: sql in a session": lambda: http(A + "/db/request?session", json.dumps([ROWS] * 4)),
    "response: sql, indented": lambda: http(A + "/db/request?session&pretty", json.dumps(["BEGIN", ROWS])),
    "response: libsql": lambda: pipeline(batch(ROWS_STEP)),
    "response: a cursor": lambda: http(A + "/v3/cursor", '{"batch":{"steps":[%s]}}' % ROWS_STEP),
    "response: Protobuf": lambda: http(A + "/v3-protobuf/pipeline", field(2, field(2, field(1, field(1, ROWS.encode()))))),
    "response: a Protobuf cursor": lambda: http(A + "/v3-protobuf/cursor", field(2, field(1, field(2, field(1, ROWS.encode()))))),
    "response: a socket": lambda: on_socket(batch(ROWS_STEP)),
    "load: a wide CSV file": lambda: http(A + "/db/load?table=w", numbered("c%d", 1000000) + "\n1\n"),
    "load: a long CSV field": lambda: http(A + "/db/load?table=t", 'v\n"%s"\n' % ('""' * (30 * MIB))),
    "load: compressed CSV": lambda: http(A + "/db/load?table=t", gzip.compress(b"v\n" + b"1\n" * 2000000, 1)),
    "load: a wide JSON row": lambda: http(A + "/db/load?table=w", '[{%s}]' % numbered('"c%d":1', 2000000)),
    "load: JSON with equal names": lambda: http(A + "/db/load?table=w", "[%s]" % listed("{%s}" % listed('"c":1', 2000), 200)),
    "load: JSON in any order": lambda: http(A + "/db/load?table=w", json.dumps([{"c%d" % i: 1 for i in range(2000)[::step]} for step in (1, -1)] * 100)),
    "load: a deep JSON row": lambda: http(A + "/db/load?table=t", '[{"v":[%s]}]' % listed("[]", 3 * MIB)),
    "access: too many users": lambda: access("import", users=numbered('{"name":"u%d","roles":[]}', 900000)),
    "access: too many values": lambda: access("import", users='{"name":"u","roles":[%s]}' % listed("{}", 10 * MIB)),
    "access: the largest diff": lambda: access("diff", ",".join(role(i, 88) for i in range(1000)), numbered('{"name":"u%d","roles":["r1","r2"]}', 10000)),
    "access: the largest import": lambda: access("import", ",".join(role(i, 88) for i in range(1000)), numbered('{"name":"u%d","roles":["r1","r2"]}', 10000)),
}


def loop_ms(pid: int) -> float:
    with open("/proc/%d/task/%d/schedstat" % (pid, pid), encoding="ascii") as figures:
        return int(figures.read().split()[0]) / 1e6


def stalls(node: Any, pids: list[int], send: Send) -> tuple[list[float], str]:
    """The longest of each service, and the beginning of the response."""
    longest, before = [0.0] * len(pids), [loop_ms(pid) for pid in pids]
    with ThreadPoolExecutor(1) as pool, contextlib.closing(node.client(PATIENCE)) as probe:
        result = pool.submit(send, node)
        while True:
            is_last = result.done()
            probe.request("GET", "/db/query?level=linearizable&q=SELECT+1", None, LOGIN)
            now = [loop_ms(pid) for pid in pids]
            longest, before = [max(most, n - b) for most, n, b in zip(longest, now, before)], now
            if is_last:
                return longest, result.result()
            with contextlib.suppress(TimeoutError):
                result.exception(0.01)


def measure(args: argparse.Namespace, send: Send) -> tuple[list[float], str]:
    node = Node(args.rqd, args.dir, ["-auth", "users.json"])
    admin = harness.Caller(node, LOGIN["Authorization"])
    proxy = Proxy(args.rqd, [node], args.dir)
    front = proxy if args.proxy else node
    try:
        harness.write_users(node, harness.FILE_USERS)
        node.start()
        node.wait_ready()
        admin.json("PUT", "/access")
        front.owner_token = admin.json("PUT", A, {"owner": "a"})["owner"]["token"]
        admin.within("a").sql("CREATE TABLE t(v)")
        pids = [node.find(name)[0].pid for name in SERVICES]
        if args.proxy:
            proxy.start()
            proxy.wait_ready()
        return stalls(front, pids + [proxy.root.pid] if args.proxy else pids, send)
    except (HttpFailure, OSError) as e:
        return [float("inf")] * len(SERVICES), str(e)
    finally:
        proxy.remove()
        node.remove()


def main() -> int:
    parser = argparse.ArgumentParser(description=__doc__.splitlines()[0])
    parser.add_argument("--rqd", default=os.path.join(HERE, "../../build-package/bin/rqd"))
    parser.add_argument("--dir", help="parent of the data directories (default: temporary)")
    parser.add_argument("--only", action="append", help="inputs with this in their names")
    parser.add_argument("--proxy", action="store_true", help="send them through rq-proxy")
    parser.add_argument("--target", type=float, default=100, metavar="MS")
    args = parser.parse_args()
    exit_on_sigterm()
    print("%-32s" % "longest stall, ms", *("%12s" % name for name in [*SERVICES, *["rq-proxy"] * args.proxy]), " response")
    worst = 0.0
    for name, make in INPUTS.items():
        if not args.only or any(word in name for word in args.only):
            longest, response = measure(args, make())
            print("%-32s" % name, *("%12.0f" % ms for ms in longest), "", response, flush=True)
            worst = max(worst, *longest)
    return int(worst > args.target)


if __name__ == "__main__":
    sys.exit(main())
