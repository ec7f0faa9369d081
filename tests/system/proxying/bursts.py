#!/usr/bin/env python3
"""Bursts of requests and of TLS handshakes at rq-proxy and at a node. The cases count connections and turns; none measures time."""

import contextlib
import os
import pathlib
import socket
import ssl
import sys
import threading

sys.path.insert(0, os.path.join(os.path.dirname(os.path.abspath(__file__)), ".."))
import cases
import rqproxy
from cluster_nodes import PATIENT, ask, document, wait_for
from http_api.http_tls import Https, make_certificates
from proxying.tap import Faults, Tap
from proxying.traffic import LONG, request_bytes, response_of, stalled, stop_all, unstarted
from rqnode import Node

CALM = ("-probe-timeout", "1m", "-timeout", "5m")
OPENING_MAX, SPARE_COUNT = 16, 4    # services/proxy/upstream/upstream.c


class Gate(Tap):
    """Holds back new connections, or the requests on established ones."""

    def __init__(self, node: Node) -> None:
        self.accepts, self.passes = threading.Event(), threading.Event()
        self.accepts.set()
        self.passes.set()
        self.passed = 0    # about the number of requests
        super().__init__(node, Faults())

    def serve(self, proxy: socket.socket) -> None:
        self.accepts.wait()
        super().serve(proxy)

    def pass_requests(self, proxy: socket.socket, node: socket.socket, _limit: object) -> None:
        while data := proxy.recv(1 << 16):
            self.passes.wait()
            node.sendall(data)
            self.passed += 1


def https_node(c: cases.Case) -> tuple[Node, list[str], str]:
    """The node, the flags that give a server its certificate, and the CA's file."""
    file = make_certificates(os.path.join(unstarted(c, []).work_dir, "tls"))
    node = c.node("n1", *PATIENT, "-http-cert", file("http-cert.pem"), "-http-key", file("http-key.pem"))
    return node, ["-cert", file("http-cert.pem"), "-key", file("http-key.pem")], file("http-ca.pem")


def pool(proxy: rqproxy.Proxy) -> dict[str, int]:
    found: dict[str, int] = proxy.status()["nodes"][0]
    return found


def create(c: cases.Case, proxy: Node, *names: str) -> None:
    for name in names:
        c.need(ask(proxy, "PUT", "/databases/" + name, None, LONG).status < 300, "the database " + name)
        document(ask(proxy, "POST", "/databases/%s/db/execute" % name, ["CREATE TABLE t(a)"], LONG))


def insert(proxy: rqproxy.Proxy, database: bytes) -> socket.socket:
    client: socket.socket = stalled(proxy, request_bytes(b"/databases/%s/db/execute" % database, b'["INSERT INTO t VALUES(1)"]'))
    return client


def index_of(client: socket.socket) -> int:
    """Of the write that the client has sent."""
    with client:
        return int(response_of(client).getheader("X-Rq-Token").split(".")[1])


def a_burst_shares_connections_in_turn(c: cases.Case) -> None:
    node, _, ca = https_node(c)
    gate = Gate(node)
    proxy = rqproxy.started(c, [gate.url.replace("http:", "https:")], *CALM, "-ca-cert", ca)
    create(c, proxy, "busy", "calm")
    gate.accepts.clear()
    gate.passes.clear()
    before, requests = pool(proxy)["connections"], proxy.status()["requests"]
    busy = [insert(proxy, b"busy") for _ in range(120)]
    wait_for("the burst waits", LONG, lambda: proxy.status()["requests"] == requests + 120)
    calm = insert(proxy, b"calm")
    wait_for("the neighbor waits", LONG, lambda: proxy.status()["requests"] == requests + 121)
    c.check(pool(proxy)["connections"] <= before + OPENING_MAX + 2, "few handshakes at once, and the proxy's own: %s" % pool(proxy))
    gate.passes.set()   # no handshake ends, so the old connections must serve everything
    neighbor, indexes = index_of(calm), [index_of(client) for client in busy]
    earlier = sum(index < neighbor for index in indexes)
    c.check(earlier < 60, "the neighbor does not wait for the burst: %d writes came before it" % earlier)
    gate.accepts.set()
    stop_all(c)


def long_requests_get_a_connection_each(c: cases.Case) -> None:
    node, _, ca = https_node(c)
    proxy = rqproxy.started(c, ["https://" + node.address()], *CALM, "-ca-cert", ca)
    create(c, proxy, "busy", "calm")
    ask(proxy, "PUT", "/databases/busy/db/changes", None, LONG)
    streams, responses = [], []
    for count in (SPARE_COUNT + 2, 2 * OPENING_MAX + 8):
        streams += [stalled(proxy, b"GET /databases/busy/db/changes HTTP/1.1\r\nHost: x\r\n\r\n") for _ in range(count - len(streams))]
        responses += [response_of(stream) for stream in streams[len(responses):]]
        c.check({response.status for response in responses} == {200}, "all streams begin")
        before = pool(proxy)
        c.check(before["connections"] >= count + SPARE_COUNT, "idle connections are left: %s" % before)
        for _ in range(20):
            index_of(insert(proxy, b"calm"))
        c.check(pool(proxy)["connections_opened"] == before["connections_opened"], "the neighbor and the probes need no handshake: %s" % pool(proxy))
    for stream in (*responses, *streams):
        stream.close()
    stop_all(c)


def probes_keep_a_connection(c: cases.Case) -> None:
    """A probe that waited for a handshake behind a burst made the node look silent, and moved the burst to the next node."""
    node, _, ca = https_node(c)
    gate = Gate(node)
    proxy = rqproxy.started(c, [gate.url.replace("http:", "https:")], *CALM, "-ca-cert", ca)
    ask(proxy, "PUT", "/db/changes", None, LONG)
    request = b"GET /db/changes HTTP/1.1\r\nHost: x\r\n\r\n"
    streams = [stalled(proxy, request) for _ in range(5)]
    responses = [response_of(stream) for stream in streams]
    gate.accepts.clear()
    streams += [stalled(proxy, request) for _ in range(10)]
    wait_for("streams that wait for a connection", LONG, lambda: pool(proxy)["waiting"] > 0)
    passed = gate.passed + len(streams) // 3
    wait_for("further probes", 30, lambda: gate.passed > passed)
    gate.accepts.set()
    for stream in (*responses, *streams):
        stream.close()
    stop_all(c)


def cpu_ns(pid: int) -> dict[str, int]:
    """Of the loop and of the other threads."""
    threads = {int(task.name): int((task / "schedstat").read_text().split()[0]) for task in pathlib.Path("/proc/%d/task" % pid).iterdir()}
    return {"loop": threads.pop(pid), "others": sum(threads.values())}


def client_hello() -> bytes:
    """With a curve that costs a server much more than accepting a connection does."""
    context, out = ssl.SSLContext(ssl.PROTOCOL_TLS_CLIENT), ssl.MemoryBIO()
    context.set_ecdh_curve("secp384r1")
    with contextlib.suppress(ssl.SSLWantReadError):
        context.wrap_bio(ssl.MemoryBIO(), out, server_hostname="localhost").do_handshake()
    return out.read()


def handshakes_leave_the_loop_free(c: cases.Case) -> None:
    node, certificate, ca = https_node(c)
    proxy = unstarted(c, ["https://" + node.address()], *CALM, "-ca-cert", ca, *certificate)
    proxy.start()
    c.need(proxy.log_says("is healthy", LONG), "the node is healthy")
    hello = client_hello()
    for server, pid in ((proxy, proxy.root.pid), (node, node.find("rq-gateway")[0].pid)):
        before = cpu_ns(pid)
        clients = [stalled(server, hello) for _ in range(40)]
        c.check(all(client.recv(1) == b"\x16" for client in clients), "each client gets a ServerHello")
        used = {thread: ns - before[thread] for thread, ns in cpu_ns(pid).items()}
        c.check(used["others"] > used["loop"], "%s computes them on another thread: %s" % (server.node_id, used))
        for client in clients + [stalled(server, hello) for _ in range(10)]:
            client.close()
        c.check(Https(server, ca).ask()[0] == 200, "abandoned handshakes do no harm")
    late = [stalled(proxy, hello) for _ in range(10)]
    stop_all(c)
    for client in late:
        client.close()


if __name__ == "__main__":
    sys.exit(cases.main([a_burst_shares_connections_in_turn, long_requests_get_a_connection_each, probes_keep_a_connection,
                         handshakes_leave_the_loop_free],
                        cases.Case, cases.arguments(__doc__).parse_args()))
