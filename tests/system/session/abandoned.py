#!/usr/bin/env python3
"""A transaction whose client has given up never keeps the write lock. The lock's timeout is an hour in these cases."""

import contextlib
import http.client
import itertools
import json
import os
import socket
import sys
import time
from collections.abc import Callable, Iterator
from typing import Any

sys.path.insert(0, os.path.join(os.path.dirname(os.path.abspath(__file__)), ".."))
import cases
import proxy_form
from cluster_nodes import ask, document, execute, query, wait_for
from rqnode import Node
from session.hrana_socket import Socket
from session.waits import wait_active

FLAGS = ["-transaction-turn-timeout", "1h", "-transaction-idle-timeout", "1h"]
Request = tuple[str, Any]  # target and body
numbers = itertools.count(1000)


def new_insert() -> str:
    return "INSERT INTO t VALUES(%d)" % next(numbers)


def was_kept(node: Node, insert: str) -> bool:
    return query(node, "SELECT count(*) FROM t WHERE v = " + insert.split("VALUES")[1]) == [(1,)]


def step(sql: str) -> dict[str, Any]:
    return {"type": "execute", "stmt": {"sql": sql}}


class Hrana:
    def __init__(self, node: Node, base: str = "/") -> None:
        self.node, self.base, self.token = node, base, None

    def request(self, *statements: str) -> Request:
        return self.base + "v3/pipeline", {"baton": self.token, "requests": list(map(step, statements))}

    def take(self, response: dict[str, Any]) -> None:
        self.token = response["baton"]

    def run(self, *statements: str) -> None:
        self.take(document(ask(self.node, "POST", *self.request(*statements))))


class SessionUrl(Hrana):
    def __init__(self, node: Node) -> None:
        super().__init__(node, document(ask(node, "POST", "/session"))["path"])


class Session(Hrana):
    def request(self, *statements: str) -> Request:
        return "/db/request?session=" + (self.token or ""), statements

    def take(self, response: dict[str, Any]) -> None:
        self.token = response["session"]


def started(c: cases.Case) -> Node:
    node = c.node("n1", *FLAGS)
    node.wait_ready()
    execute(node, "CREATE TABLE t(v)")
    return node


def check_lock_is_free(c: cases.Case, node: Node, what: str) -> None:
    """A write that has waited for the lock until its timeout fails."""
    response = ask(node, "POST", "/db/execute?timeout=20s", [new_insert()])
    c.need(response.status == 200, "the write after %s: %d %s" % (what, response.status, response.body))


@contextlib.contextmanager
def locked(node: Node) -> Iterator[None]:
    """Another transaction holds the lock meanwhile."""
    holder = document(ask(node, "POST", "/db/tx", [new_insert()]))["transaction"]
    yield
    document(ask(node, "POST", "/db/tx/%s/commit" % holder))


def send_waiting(node: Node, request: Request, insert: str, **headers: str) -> http.client.HTTPConnection:
    """Returns when the request waits for the lock."""
    connection = http.client.HTTPConnection(node.host, node.http_port, timeout=60)
    connection.request("POST", request[0], json.dumps(request[1]), {k.replace("_", "-"): v for k, v in headers.items()})
    wait_active(node, insert)
    return connection


def wait_cancelled(node: Node, insert: str) -> None:
    wait_for("the end of the step", 60, lambda: insert.encode() not in ask(node, "GET", "/requests").body)


def a_rollback_overtakes_a_waiting_step(c: cases.Case) -> None:
    """The step's connection stays open, so only the baton can tell the node."""
    node = started(c)
    for protocol in (Hrana, Session, SessionUrl):
        stream, insert = protocol(node), new_insert()
        stream.run("BEGIN")
        with locked(node):
            waiting = send_waiting(node, stream.request(insert), insert)
            stream.run("ROLLBACK")
            response = waiting.getresponse()
            c.check((response.status, response.getheader("X-Rq-Error")) == (409, "NOT_COMMITTED"),
                    "%s, the step: %d %s" % (protocol.__name__, response.status, response.read()))
            waiting.close()
        check_lock_is_free(c, node, "a rollback by " + protocol.__name__)
        stream.run("BEGIN", kept := new_insert(), "COMMIT")
        c.check(not was_kept(node, insert) and was_kept(node, kept), protocol.__name__ + ": only the next one is kept")


@proxy_form.direct_only(proxy_form.OWN_CONNECTIONS)
def a_resent_step_replaces_the_first(c: cases.Case) -> None:
    """As from rq-proxy, after a connection has broken without the node's knowledge."""
    node = started(c)
    stream, insert = Hrana(node), new_insert()
    stream.run("BEGIN")
    target, body = stream.request(insert)
    request = target, {**body, "rq_resume": True}
    with locked(node):
        first = send_waiting(node, request, insert, Idempotency_Key="k", X_Rq_Attempt="1")
        second = send_waiting(node, request, insert, Idempotency_Key="k", X_Rq_Attempt="2")
        c.check(first.getresponse().status == 409, "the first attempt ends")
    stream.take(json.load(second.getresponse()))
    stream.run("COMMIT")
    c.check(was_kept(node, insert), "the second attempt commits")
    check_lock_is_free(c, node, "a resent step")


def first_steps(node: Node) -> dict[str, Callable[[str], Request]]:
    """Requests that begin a transaction with an insert."""
    return {"Hrana": lambda sql: Hrana(node).request("BEGIN", sql),
            "a cursor": lambda sql: ("/v3/cursor", {"batch": {"steps": [step("BEGIN"), step(sql)]}}),
            "?session": lambda sql: Session(node).request("BEGIN", sql),
            "a session URL": lambda sql: (SessionUrl(node).base + "db/request", ["BEGIN", sql]),
            "/db/tx": lambda sql: ("/db/tx", [sql])}


def the_client_disconnects(c: cases.Case) -> None:
    """Nobody else knows the transaction. The node can only tell from the connection."""
    node = started(c)
    for name, request_of in first_steps(node).items():
        insert = new_insert()
        with locked(node):
            send_waiting(node, request_of(insert), insert).close()
            if proxy_form.is_on():  # the commit could overtake the proxy's own close
                wait_cancelled(node, insert)
        check_lock_is_free(c, node, "a disconnect from " + name)


@proxy_form.direct_only(proxy_form.OWN_CONNECTIONS)
def a_half_closed_client_gets_its_response(c: cases.Case) -> None:
    """And its transaction continues on another connection. A node that is too slow drops such a client."""
    node = started(c)

    def commits() -> bool:
        stream, insert = Hrana(node), new_insert()
        with locked(node):
            waiting = send_waiting(node, stream.request("BEGIN", insert), insert)
            waiting.sock.shutdown(socket.SHUT_WR)
            c.need(waiting.sock.recv(1, socket.MSG_PEEK) == b"H", "the first byte comes early")
        with contextlib.closing(waiting), contextlib.suppress(http.client.HTTPException):
            stream.take(json.load(waiting.getresponse()))
            stream.run("COMMIT")
        return was_kept(node, insert)
    c.check(wait_for("a response after a half-close", 60, commits), "the transaction commits")


def a_whole_transaction_needs_no_listener(c: cases.Case) -> None:
    """Its request closes the stream, so it cannot leave the lock taken. A node that is too slow drops such a client."""
    node = started(c)

    def commits() -> bool:
        insert = new_insert()
        target, body = Hrana(node).request("BEGIN", insert, "COMMIT")
        body["requests"].append({"type": "close"})
        with locked(node):
            send_waiting(node, (target, body), insert).close()
            time.sleep(0.05)    # for the node to see the end of the connection
        check_lock_is_free(c, node, "a whole transaction")
        return was_kept(node, insert)
    c.check(wait_for("a transaction whose client has gone", 60, commits), "the transaction commits")


def websockets(c: cases.Case) -> None:
    """Requests of a stream keep their order, so ROLLBACK and close_stream let the step run, and end it right after."""
    node = started(c)
    for end in ("disconnect", "close frame", step("ROLLBACK"), {"type": "close_stream"}):
        s, insert = Socket(node), new_insert()
        s.hello()
        s.ask({"type": "open_stream"}, step("BEGIN"))
        with locked(node):
            s.tell({"type": "request", "request_id": 10, "request": {"stream_id": 1, **step(insert)}})
            if proxy_form.is_on():
                wait_active(node, insert)
            else:  # /requests doesn't list it, but messages are read in order
                s.ask({"type": "open_stream", "stream_id": 2})
            if isinstance(end, dict):
                s.tell({"type": "request", "request_id": 11, "request": {"stream_id": 1, **end}})
            elif end == "close frame":
                s.frame(8, b"")
            else:
                s.socket.shutdown(socket.SHUT_RDWR)
        check_lock_is_free(c, node, "a WebSocket's %s" % end)
        c.check(not was_kept(node, insert), "%s: the insert is rolled back" % end)
        s.socket.close()


def a_deleted_session_url(c: cases.Case) -> None:
    """A WebSocket keeps the session in memory, but not its transaction."""
    node = started(c)
    base, insert = SessionUrl(node).base, new_insert()
    s = Socket(node, path=base)
    s.hello()
    s.ask({"type": "open_stream"}, step("BEGIN"), step(insert))
    c.check(ask(node, "DELETE", base).status == 200, "the session ends")
    check_lock_is_free(c, node, "the end of a session")
    c.check("message" in s.ask(step(later := new_insert()))[0], "the transaction's next statement fails")
    c.check(not was_kept(node, insert) and not was_kept(node, later), "nothing of it is kept")


def a_deleted_session_url_ends_a_waiting_step(c: cases.Case) -> None:
    node = started(c)
    for first, path in itertools.product(("BEGIN", "BEGIN CONCURRENT; SELECT * FROM t"), ("v3/pipeline", "db/request")):
        base, insert = SessionUrl(node).base, new_insert()
        document(ask(node, "POST", base + "db/request", [first]))
        body = [insert, "COMMIT"] if path == "db/request" else {"requests": [step(insert), step("COMMIT")]}
        with locked(node), contextlib.closing(send_waiting(node, (base + path, body), insert)) as waiting:
            c.check(ask(node, "DELETE", base).status == 200, "the session ends")
            response = waiting.getresponse().read()
            c.check(b"the session has ended" in response, "%s, %s: %r" % (first, path, response))
        check_lock_is_free(c, node, "the end of a session")
        c.check(not was_kept(node, insert), "%s, %s: nothing of it is kept" % (first, path))


def an_administrator_ends_a_waiting_request(c: cases.Case) -> None:
    node = started(c)
    plain = {"/db/execute": lambda sql: ("/db/execute", [sql]), "Hrana in autocommit mode": Hrana(node).request}
    for name, request_of in (first_steps(node) | plain).items():
        insert = new_insert()
        with locked(node), contextlib.closing(send_waiting(node, request_of(insert), insert)) as waiting:
            c.need(ask(node, "DELETE", "/requests/" + wait_active(node, insert)["id"]).status == 200, name + ": it can be ended")
            response = waiting.getresponse().read()
            c.check(b"an administrator has ended this request" in response, "%s: %r" % (name, response))
        check_lock_is_free(c, node, "the end of " + name)
        c.check(not was_kept(node, insert), name + ": nothing of it is kept")


TESTS = [a_rollback_overtakes_a_waiting_step, a_resent_step_replaces_the_first, the_client_disconnects,
         a_half_closed_client_gets_its_response, a_whole_transaction_needs_no_listener, websockets, a_deleted_session_url,
         a_deleted_session_url_ends_a_waiting_step, an_administrator_ends_a_waiting_request]

if __name__ == "__main__":
    sys.exit(cases.main(TESTS, cases.Case, cases.arguments(__doc__).parse_args()))
