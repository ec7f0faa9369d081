#!/usr/bin/env python3
"""Who gives way when the connections of a node or of rq-proxy run out. tenants/exhaust.py has the plain case of each resource."""

import contextlib
import json
import os
import resource
import socket
import sys
from collections.abc import Iterator

sys.path.insert(0, os.path.join(os.path.dirname(os.path.abspath(__file__)), ".."))
import cases
import rqproxy
from cluster_nodes import PATIENT, ask, document, wait_for
from http_api.http_tls import Https
from proxying.bursts import create, https_node, pool
from proxying.traffic import LONG, MIB, request_bytes, response_of, stalled, stop_all, unstarted
from rqnode import Node
from session.hrana import execute
from session.hrana_socket import OPEN, Socket

FILES, PROXY_LIMIT, NODE_LIMIT = 400, 120, 40   # the proxy's limit follows from its open file limit
SILENT_COUNT = 5600
CONTINUE = b"HTTP/1.1 100 Continue\r\n\r\n"


def front(c: cases.Case, node: Node) -> rqproxy.Proxy:
    proxy = rqproxy.Proxy(c.args.rqd, [node], c.args.dir, ["-probe-timeout", "1m"], prefix=["prlimit", "--nofile=%d" % FILES])
    c.nodes.append(proxy)
    proxy.start()
    proxy.wait_ready(LONG)
    return proxy


def servers(c: cases.Case, *databases: str) -> Iterator[tuple[Node, int]]:
    """A node and a proxy, each with its limit."""
    small, large = c.node("small", *PATIENT, "-max-connections", str(NODE_LIMIT)), c.node("large", *PATIENT)
    small.wait_ready(LONG)
    for server, limit in ((small, NODE_LIMIT), (front(c, large), PROXY_LIMIT)):
        create(c, server, *databases)
        yield server, limit
    stop_all(c)


def read(database: str) -> bytes:
    return b"GET /databases/%s/db/query?q=SELECT+1 HTTP/1.1\r\nHost: x\r\n\r\n" % database.encode()


def is_served(client: socket.socket, database: str) -> bool:
    with contextlib.suppress(OSError):
        client.sendall(read(database))
        with response_of(client) as response:
            return bool(response.status == 200 and response.read())
    return False


def idle(c: cases.Case, server: Node, database: str) -> socket.socket:
    client: socket.socket = stalled(server, b"")
    c.need(is_served(client, database), "%s serves %s on a new connection" % (server.node_id, database))
    return client


def begin_body(server: Node, database: str) -> socket.socket | bytes:
    """A connection whose request has been admitted, and waits for its body; or the refusal."""
    head = request_bytes(b"/databases/%s/db/query" % database.encode(), b"", 12).replace(b"\r\n\r\n", b"\r\nExpect: 100-continue\r\n\r\n")
    client: socket.socket = stalled(server, head)
    client.settimeout(LONG)
    if client.recv(len(CONTINUE), socket.MSG_PEEK | socket.MSG_WAITALL) == CONTINUE:
        client.recv(len(CONTINUE))
        return client
    with client, response_of(client) as response:
        return b"%d %s" % (response.status, response.read())


def idle_connections_give_way_to_their_own(c: cases.Case) -> None:
    for server, limit in servers(c, "busy", "calm"):
        calm = idle(c, server, "calm")
        busy = [idle(c, server, "busy") for _ in range(2 * limit)]
        c.check(is_served(calm, "calm"), "%s: the neighbor keeps the oldest connection" % server.node_id)
        late = [idle(c, server, "calm") for _ in range(limit // 3)]
        c.check(all(is_served(client, "calm") for client in (calm, *late)), "%s: the neighbor grows beyond the reserve" % server.node_id)
        for client in (calm, *busy, *late):
            client.close()


def a_small_database_keeps_its_idle_connections(c: cases.Case) -> None:
    """The largest holder has none to give, and a third database asks for more than its reserve."""
    for server, limit in servers(c, "busy", "calm", "late"):
        calm = [idle(c, server, "calm") for _ in range(limit // 4)]
        tried = [begin_body(server, database) for database in ["busy"] * limit + ["late"] * (limit // 4)]
        c.check(isinstance(tried[limit], socket.socket), "%s admits the third database" % server.node_id)
        c.check(isinstance(tried[-1], bytes) and b"database late" in tried[-1], "and refuses it above its reserve: %r" % tried[-1])
        c.check(all(is_served(client, "calm") for client in calm), "%s: the small database keeps every connection" % server.node_id)
        for client in (*calm, *tried):
            if isinstance(client, socket.socket):
                client.close()


def silent_clients_give_way(c: cases.Case) -> None:
    """With no request, half a request, or a WebSocket without a hello."""
    for server, limit in servers(c, "calm"):
        calm = idle(c, server, "calm")
        other = socket.create_connection((server.host, server.http_port), LONG, ("127.0.0.2", 0))
        silent = [stalled(server, data) for data in (b"", b"GET / HT") * limit]
        sockets = [Socket(server, path="/databases/calm/") for _ in range(limit * 3 // 2 if limit == NODE_LIMIT else limit // 2)]
        idle(c, server, "calm").close()
        c.check(is_served(calm, "calm") and is_served(other, "calm"), "%s: a database and another address keep theirs" % server.node_id)
        for client in (calm, other, *silent, *(s.file for s in sockets), *(s.socket for s in sockets)):
            client.close()


def silent_tls_clients_fill_the_memory(c: cases.Case) -> None:
    """Each is charged for what OpenSSL may hold, so the memory runs out before the connections do."""
    node, certificate, ca = https_node(c)
    proxy = unstarted(c, ["https://" + node.address()], "-ca-cert", ca, *certificate)
    proxy.start()
    c.need(proxy.log_says("is healthy", LONG), "the node is healthy")
    calm = Https(proxy, ca)
    c.need(calm.ask("PUT", "/databases/calm")[0] < 300, "the database")
    with contextlib.ExitStack() as silent:
        for _ in range(SILENT_COUNT):
            silent.enter_context(stalled(proxy, b""))
        for client in (Https(proxy, ca), calm):
            c.check(client.ask(target="/databases/calm/db/query?q=SELECT+1")[0] == 200, "a new and an old client are served")
        used = json.loads(calm.ask(target="/proxy/status")[1])["memory_bytes"]
        c.check(used < 262 * MIB, "silent clients replace each other: %d MiB" % (used // MIB))
    stop_all(c)


def websockets_leave_a_reserve(c: cases.Case) -> None:
    for server, limit in servers(c, "busy", "calm"):
        sockets, hello = [], {"type": "hello_ok"}
        while hello["type"] == "hello_ok" and len(sockets) < 2 * limit:
            sockets.append(Socket(server, path="/databases/busy/", headers={"Authorization": "unknown"}))  # so that the hello decides
            hello = sockets[-1].hello()
        c.check(limit - 4 < len(sockets) <= limit + 1 and "database busy" in json.dumps(hello) and "connections" in json.dumps(hello),
                "%s refuses socket %d: %s" % (server.node_id, len(sockets), hello))
        sockets.append(Socket(server, path="/databases/calm/"))
        c.check(sockets[-1].hello()["type"] == "hello_ok" and "result" in sockets[-1].ask(OPEN, execute("SELECT 1"))[1], "the neighbor gets one")
        c.check("result" in sockets[0].ask(OPEN, execute("SELECT 1"))[1], "the oldest one stays open")
        for s in sockets:
            s.file.close()
            s.socket.close()


def without_named_databases_connections_wait(c: cases.Case) -> None:
    for server, limit in servers(c):
        idle(c, server, "default").close()
        held = [begin_body(server, "default") for _ in range(limit)]
        late = stalled(server, read("default"))
        for client in held:
            c.need(isinstance(client, socket.socket), "%s admits its whole limit: %r" % (server.node_id, client))
        for client in held:
            if isinstance(client, socket.socket):
                client.close()
        with late, response_of(late) as response:
            c.check(response.status == 200, "%s serves the next one when there is space: %d" % (server.node_id, response.status))


def invented_names_get_no_share(c: cases.Case) -> None:
    node = c.node("n1", *PATIENT)
    proxy = front(c, node)
    create(c, proxy, "calm")
    held = [begin_body(proxy, "name%d" % i) for i in range(2 * PROXY_LIMIT)]
    c.check(isinstance(held[-1], bytes) and b"503" in held[-1], "they are refused at last: %r" % held[-1])
    for client in (idle(c, proxy, "calm"), idle(c, proxy, "calm"), *held):
        if isinstance(client, socket.socket):
            client.close()
    stop_all(c)


def a_commit_passes_the_writes_that_wait_for_it(c: cases.Case) -> None:
    node = c.node("n1", *PATIENT, "-transaction-turn-timeout", "5m")
    proxy = front(c, node)
    create(c, proxy, "busy")
    holder, *sockets = (Socket(proxy, path="/databases/busy/") for _ in range(3))
    for s in (holder, *sockets):
        s.hello()
    holder.ask(OPEN, execute("BEGIN IMMEDIATE"), execute("INSERT INTO t VALUES(0)"))
    for s in sockets:
        s.ask(*({"type": "open_stream", "stream_id": i} for i in range(80)))
        for i in range(80):
            s.tell({"type": "request", "request_id": i, "request": {"stream_id": i, **execute("INSERT INTO t VALUES(1)")}})
    wait_for("the writes have all connections", LONG, lambda: pool(proxy)["waiting"] == 160 - PROXY_LIMIT)
    c.check("result" in holder.ask(execute("COMMIT"))[0], "the commit")
    c.check({s.told()["type"] for s in sockets for _ in range(80)} == {"response_ok"}, "the writes")
    rows = document(ask(proxy, "GET", "/databases/busy/db/query?q=SELECT+count(*),+min(rowid)+FILTER+(WHERE+a=0)+FROM+t"))
    c.check(rows["results"][0]["values"] == [[161, 1]], "each once, after the commit: %s" % rows)
    stop_all(c)


if __name__ == "__main__":
    most = resource.getrlimit(resource.RLIMIT_NOFILE)[1]
    resource.setrlimit(resource.RLIMIT_NOFILE, (most, most))
    sys.exit(cases.main([idle_connections_give_way_to_their_own, a_small_database_keeps_its_idle_connections,
                         silent_clients_give_way, silent_tls_clients_fill_the_memory, websockets_leave_a_reserve,
                         without_named_databases_connections_wait, invented_names_get_no_share, a_commit_passes_the_writes_that_wait_for_it],
                        cases.Case, cases.arguments(__doc__).parse_args(),
                        lambda test: "too few open files" if test is silent_tls_clients_fill_the_memory and most < 2 * SILENT_COUNT + 200 else None))
