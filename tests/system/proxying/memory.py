#!/usr/bin/env python3
"""rq-proxy stays within the memory limit of the Kubernetes sidecar, whatever its clients send or fail to read.

Each case checks the peak resident size. Where the machine allows it, the proxy also runs in a control group with that limit."""

import contextlib
import http.client
import json
import os
import pathlib
import re
import resource
import selectors
import struct
import sys
from concurrent.futures import ThreadPoolExecutor

sys.path.insert(0, os.path.join(os.path.dirname(os.path.abspath(__file__)), ".."))
import cases
from cluster_nodes import PATIENT, ask, execute as write, query, wait_for
from proxying import hrana_case
from proxying.tap import Faults, Tap
from proxying.traffic import MIB, request_bytes, response_of, rows_of, stalled
from session.hrana import Stream, batch, execute, value
from session.hrana_protobuf import Protobuf
from session.hrana_socket import OPEN, Socket

SIDECAR = pathlib.Path(cases.ROOT, "packaging/kubernetes/proxy-sidecar.yaml").read_text()
LIMIT = int(re.search(r"limits: \{memory: (\d+)Mi", SIDECAR)[1]) * MIB
LONG = 300


def confine(pid):
    """Moves the process into a new control group below this one's. Returns its directory, or None."""
    groups = dict(line.split(":", 2)[1:] for line in pathlib.Path("/proc/self/cgroup").read_text().splitlines())
    controller, setting = ("memory", "memory.limit_in_bytes") if "memory" in groups else ("", "memory.max")
    group = pathlib.Path("/sys/fs/cgroup", controller, groups.get(controller, "/")[1:], "rq-test-%d" % pid)
    try:
        group.mkdir()
        (group / setting).write_text(str(LIMIT))
        (group / "cgroup.procs").write_text(str(pid))
        return group
    except OSError:
        with contextlib.suppress(OSError):
            group.rmdir()
        return None


class Chunking(Tap):
    """As a reverse proxy that doesn't announce the length of a response."""

    def pass_responses(self, node, proxy, _limit):
        with contextlib.suppress(OSError, http.client.HTTPException):
            while True:
                response = http.client.HTTPResponse(node)
                response.begin()
                fields = "".join("%s: %s\r\n" % f for f in response.getheaders() if f[0] not in ("Content-Length", "Transfer-Encoding"))
                proxy.sendall(b"HTTP/1.1 %d -\r\n%sTransfer-Encoding: chunked\r\n\r\n" % (response.status, fields.encode()))
                while chunk := response.read(MIB):
                    proxy.sendall(b"%x\r\n%s\r\n" % (len(chunk), chunk))
                proxy.sendall(b"0\r\n\r\n")


class Case(hrana_case.Case):
    def __init__(self, name, *arguments):
        super().__init__(name, *arguments)
        self.direct = self.node("a", *PATIENT)
        self.direct.wait_ready()
        self.proxy = self.front([Chunking(self.direct, Faults()).url if "chunked" in name else self.direct],
                                ["-probe-timeout", "30s", "-timeout", "%ds" % LONG])
        self.group, self.clients = confine(self.proxy.root.pid), []
        write(self.proxy, "CREATE TABLE t(a, b, c, d, e)")

    def stall(self, data):
        with contextlib.suppress(ConnectionError):      # refused
            self.clients.append(stalled(self.proxy, data))

    def socket(self):
        s = FastSocket(self.proxy, timeout=LONG, path="/?timeout=5m")
        self.clients += [s.file, s.socket]
        s.hello()
        s.ask(OPEN)
        return s

    def holds(self, mib):
        wait_for("%d MiB are charged" % mib, LONG, lambda: self.proxy.status()["memory_bytes"] > mib * MIB)
        self.check(query(self.proxy, "SELECT 1") == [(1,)] and Stream(self.proxy).rows("SELECT 1") == [["1"]], "small requests are served")

    def release(self):
        while self.clients:
            self.clients.pop().close()

    def end(self, failed):
        self.release()
        peak = self.proxy.rss_kib(peak=True) << 10
        print("  peak: %d MiB, %s a control group" % (peak // MIB, "in" if self.group else "without"))
        failed |= not self.check(0 < peak < LIMIT, "the peak is %d MiB" % (peak // MIB))
        try:
            if not failed:
                wait_for("all charges are released", 60, lambda: self.proxy.status()["memory_bytes"] < MIB // 4)
        finally:
            super().end(failed)
            if self.group:
                self.group.rmdir()


class FastSocket(Socket):
    """Its mask is zero."""

    def frame(self, opcode, data, last=True):
        self.socket.sendall(bytes([(0x80 if last else 0) | opcode]) + b"\xff" + struct.pack(">QI", len(data), 0) + data)


def select(mib):
    return json.loads(rows_of(mib))[0]


def pipeline(*requests):
    return json.dumps({"requests": [*requests, {"type": "close"}]}, separators=(",", ":")).encode()


def post(c, path, body):
    """(status, body), also if the response comes before the request is sent whole."""
    with contextlib.closing(http.client.HTTPConnection(c.proxy.host, c.proxy.port, timeout=LONG)) as client:
        with contextlib.suppress(ConnectionError):
            client.request("POST", path, body)
        response = client.getresponse()
        return response.status, response.read()


def large_batches(c):
    count = 150000
    steps = [{"stmt": {"sql": "BEGIN"}}]
    steps += [{"condition": {"type": "ok", "step": i}, "stmt": {"sql_id": 1, "args": [value(v) for v in (i, i, i, i, "é\n%d" % i)]}} for i in range(count)]
    steps += [{"condition": {"type": "ok", "step": count}, "stmt": {"sql": "COMMIT"}},
              {"condition": {"type": "not", "cond": {"type": "ok", "step": count + 1}}, "stmt": {"sql": "ROLLBACK"}}]
    requests = {"type": "store_sql", "sql_id": 1, "sql": "INSERT INTO t VALUES(?, ?, ?, ?, ?)".ljust(100)}, {"type": "batch", "batch": {"steps": steps}}
    body = pipeline(*requests)
    c.check(post(c, "/v2/pipeline", body)[0] == 200, "one batch is served")
    c.check("result" in c.socket().ask(*requests)[1], "over a WebSocket, too")
    with ThreadPoolExecutor(6) as pool:
        statuses = list(pool.map(lambda _: post(c, "/v2/pipeline?timeout=5m", body)[0], range(6)))
    c.check(200 in statuses and set(statuses) <= {200, 503}, "six at once: %s" % statuses)
    found = query(c.proxy, "SELECT count(*), sum(e = 'é' || char(10) || a) FROM t")
    c.check(found == [(count * (2 + statuses.count(200)),) * 2], "exactly the accepted ones were applied: %s" % found)


def requests_that_expand(c):
    stored = {"type": "store_sql", "sql_id": 1, "sql": "SELECT 1".ljust(MIB)}
    for name, body in (("values", b'{"requests":[],"x":[' + b'{"a":1},' * (4 * MIB) + b"1]}"),
                       ("stored SQL", pipeline(stored, *[{"type": "execute", "stmt": {"sql_id": 1}}] * 1000)),
                       ("steps", pipeline({"type": "batch", "batch": {"steps": [{}] * 3900000}})), ("errors", pipeline(*[{}] * 3000000))):
        status, text = post(c, "/v3/pipeline", body)
        c.check(status == 413, "%s: %d %.200r" % (name, status, text))
    status, text = post(c, "/v3/pipeline", pipeline({"type": "execute", "stmt": {"sql": "SELECT length(?)", "args": [{"type": "blob", "base64": "eHh4" * (15 * MIB)}]}}))
    c.check(b'"%d"' % (45 * MIB) in text, "one large value: %d %.200r" % (status, text))


def many_large_reads(c):
    """Together they exceed the budget several times, in every protocol."""
    sql = select(30)
    cursor = {"batch": batch((sql, None))["batch"]}

    def fetch_all():
        s, count, part = c.socket(), 0, {}
        s.ask({"type": "open_cursor", "cursor_id": 1, **cursor})
        while not part.get("done"):
            part = s.ask({"type": "fetch_cursor", "cursor_id": 1, "max_count": 1000})[0]
            c.check(all(entry["type"] != "step_error" for entry in part["entries"]), "the cursor: %.300s" % part["entries"][-1:])
            count += sum(entry["type"] == "row" for entry in part["entries"])
        s.ask({"type": "close_cursor", "cursor_id": 1})
        return count

    def rows_in(path, body):
        return lambda: post(c, path + "?timeout=5m", body)[1].count(b"0" * (MIB // 16))
    readers = (rows_in("/db/query", rows_of(30)), rows_in("/v3/pipeline", pipeline(execute(sql))), rows_in("/v3/cursor", json.dumps(cursor)),
               rows_in("/v3-protobuf/pipeline", Protobuf.pipeline({"baton": None, "requests": [execute(sql)]})),
               lambda: len(c.socket().ask(execute(sql))[0]["result"]["rows"]), fetch_all) * 4
    with ThreadPoolExecutor(len(readers)) as pool:
        counts = list(pool.map(lambda read: read(), readers))
    c.check(set(counts) == {30 * 16}, "all get their rows: %s" % counts)
    c.check(rows_in("/v3/pipeline", pipeline(execute(select(60)), execute(select(60))))() == 120 * 16, "the largest response of a node")


def chunked_responses(c):
    many_large_reads(c)


def responses_wait_for_memory(c):
    for _ in range(4):
        c.stall(request_bytes(b"/db/execute", b" " * (55 * MIB), 55 * MIB + 1))
    c.holds(220)
    with stalled(c.proxy, request_bytes(b"/v3/pipeline", b"", 10 * MIB)) as early:
        c.check(response_of(early).status == 503, "a large request is refused before its body")
    for read in (execute(select(10)), batch(("BEGIN", None), (select(10), None), ("COMMIT", None))):
        status, text = post(c, "/v3/pipeline?timeout=3s", pipeline(read))
        c.check(status == 503 and json.loads(text)["extended_code"] == "OVERLOADED", "a read is told to try again: %d %.300r" % (status, text))
    writing = pipeline(execute("INSERT INTO t(a) VALUES(?)", "x" * (MIB // 2)), execute(select(10)))
    status, text = post(c, "/v3/pipeline?timeout=3s", writing)
    c.check(status == 504 and json.loads(text)["code"] == "OUTCOME_UNKNOWN", "a write is not: %d %.300r" % (status, text))
    with ThreadPoolExecutor() as pool:
        waiting = pool.submit(post, c, "/v3/pipeline", writing)
        wait_for("the node has run it", LONG, lambda: query(c.direct, "SELECT count(*) FROM t") == [(2,)])
        c.stays("its response waits", 1, lambda: not waiting.done())
        c.release()
        c.check(len(waiting.result()[1]) > 10 * MIB and query(c.direct, "SELECT count(*) FROM t") == [(2,)], "it continues when memory is free")


def sockets_that_do_not_read(c):
    s = c.socket()
    s.ask(*({"type": "open_stream", "stream_id": i} for i in range(2, 21)))
    for i in range(1, 21):
        s.tell({"type": "request", "request_id": i, "request": {"stream_id": i, **execute(select(25))}})
    c.holds(170)
    counts = [len(s.told().get("response", {}).get("result", {}).get("rows", [])) for _ in range(20)]
    c.check(counts == [25 * 16] * 20, "the client gets everything once it reads: %s" % counts)


def sockets_that_store(c):
    for _ in range(12):
        c.socket().ask({"type": "get_autocommit", "padding": " " * (40 * MIB)})
    c.check(c.proxy.status()["memory_bytes"] < MIB, "an idle socket keeps no large buffer")
    ends = []
    for _ in range(30):
        s = c.socket()
        with contextlib.suppress(ConnectionError):
            s.tell({"type": "request", "request_id": 1, "request": {"type": "store_sql", "sql_id": 1, "sql": " " * (15 * MIB)}})
        opcode, data = s.hear()
        ends.append(int.from_bytes(data[:2], "big") if opcode == 8 else None)
    c.check(set(ends) == {None, 1013}, "later ones are told to try again: %s" % ends)
    c.holds(180)


def incomplete_heads(c):
    for _ in range(500):
        c.stall(b"GET /db/query?q=" + b"x" * 1000000)
    c.holds(200)
    with selectors.DefaultSelector() as selector:
        for client in c.clients:
            selector.register(client, selectors.EVENT_READ)
        c.check(response_of(selector.select(LONG)[0][0].fileobj).status == 503, "those that don't fit are refused")


def many_small_bodies(c):
    for _ in range(min(4000, resource.getrlimit(resource.RLIMIT_NOFILE)[0] // 3)):
        c.stall(request_bytes(b"/db/execute", b" " * 120000, 120001))
    c.holds(min(240, len(c.clients) // 10))


def neighbors_fill_the_reserve(c):
    """The peak stays within the limit while one database has the budget, and others have the reserve."""
    names = ["n%d" % i for i in range(6)]
    for name in names:
        c.need(ask(c.proxy, "PUT", "/databases/" + name).status < 300 and post(c, "/databases/%s/db/query" % name, '["SELECT 1"]')[0] == 200, name)
    for _ in range(4):
        c.stall(request_bytes(b"/db/execute", b" " * (55 * MIB), 55 * MIB + 1))
    c.holds(220)
    for _ in range(240):
        c.stall(request_bytes(b"/db/execute", b" " * 100000, 100001))
    c.holds(242)
    for name, mib, total in zip(names, (14, 12, 6, 3), (256, 268, 274, 277)):
        c.stall(request_bytes(b"/databases/%s/db/execute" % name.encode(), b" " * (mib * MIB), mib * MIB + 1))
        wait_for("%s has %d MiB" % (name, mib), LONG, lambda total=total: c.proxy.status()["memory_bytes"] > total * MIB)
    status, text = post(c, "/databases/n5/v3/pipeline", pipeline(execute(select(1))))
    c.check(status == 200 and len(text) > MIB, "a further neighbor is served: %d %.300r" % (status, text))
    status, text = post(c, "/databases/n0/v3/pipeline", pipeline(execute("SELECT 1".ljust(8 * MIB))))
    c.check(status == 503 and b"database n0" in text and b"memory" in text, "one that has its share is told: %d %.300r" % (status, text))


if __name__ == "__main__":
    resource.setrlimit(resource.RLIMIT_NOFILE, (resource.getrlimit(resource.RLIMIT_NOFILE)[1],) * 2)
    sys.exit(cases.main([large_batches, requests_that_expand, many_large_reads, chunked_responses, responses_wait_for_memory, sockets_that_do_not_read, sockets_that_store,
                         incomplete_heads, many_small_bodies, neighbors_fill_the_reserve], Case, cases.arguments(__doc__).parse_args()))
