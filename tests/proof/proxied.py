"""Clients that reach the cluster through rq-proxy, like an application with one address."""

import copy
import itertools
import socket

import load
from check_availability import STREAM_ENDED
from cluster_nodes import wait_for
from connection import CLIENT_TIMEOUT, Connections, NoResult
from history import ACKED, APPEND, FAILED, LIST, TRANSFER, UNKNOWN
from rqproxy import Proxy
from session.hrana_socket import Socket

# The time that the proxy has for its retries. It is below the client's own limit.
TIMEOUT = "15s"


class MortalProxy(Proxy):
    """What it promises about connections and earlier writes holds for one process. `life` stands for that process, or is None."""

    def __init__(self, rqd, urls, parent_dir, flags, network):
        """With a network, the proxy is its last member, so its links can be cut."""
        self.life, self.number = None, network and network.size - 1
        super().__init__(rqd, urls, parent_dir, flags, **{"host": network.host(self.number), "prefix": network.prefix(self.number)} if network else {})

    def start(self):
        super().start()
        wait_for("rq-proxy to listen", 60, self._listens, 0.005)
        self.life = object()

    def _listens(self):
        with socket.socket() as s:
            return s.connect_ex((self.host, self.port)) == 0

    def stop(self, *args, **kwargs):
        self.life = None
        return super().stop(*args, **kwargs)

    def kill_tree(self):
        self.life = None
        super().kill_tree()

    def has_ended(self, life):
        return life is None or life is not self.life


def hrana_statement(sql, *values):
    args = [{"type": "integer" if isinstance(value, int) else "text", "value": str(value)} for value in values]
    return {"stmt": {"sql": sql, "args": args}}


def hrana_steps(statements):
    """A transactional batch, as @libsql/client sends it."""
    steps = [hrana_statement("BEGIN IMMEDIATE")]
    for statement in (*statements, ["COMMIT"]):
        steps.append({**hrana_statement(*statement), "condition": {"type": "ok", "step": len(steps) - 1}})
    return [*steps, {**hrana_statement("ROLLBACK"), "condition": {"type": "not", "cond": {"type": "ok", "step": len(steps) - 1}}}]


def api_result(result):
    """A statement's result in the form of the HTTP API."""
    values = [[int(cell["value"]) if cell["type"] == "integer" else cell["value"] for cell in row] for row in result["rows"]]
    return {"values": values, "rows_affected": result["affected_row_count"], "last_insert_id": int(result.get("last_insert_rowid") or 0)}


def api_error(error):
    if error["code"].startswith("SQLITE_CONSTRAINT"):
        return {"error": error["message"]}
    raise NoResult(FAILED if error["code"] == "SQLITE_BUSY" else UNKNOWN, "%(code)s: %(message)s" % error)


class SocketConnections(Connections):
    """Runs Hrana's pipelines as streams of a WebSocket. A baton is a stream's id."""

    def __init__(self, surprises, token, proxy, base):
        super().__init__(True, surprises, token)
        self.proxy, self.base = proxy, base
        self.sockets, self.lives, self.stream_ids = {}, {}, itertools.count(1)
        self.has_lost_stream = False    # The worker reports this to check_availability.

    def _encrypted(self, plain):
        return self.proxy.tls.wrap_socket(plain, server_hostname=self.proxy.host) if self.proxy.tls else plain

    def post(self, node, target, body, headers=None, normal=()):
        path, _, query = target.partition("?")
        if path != "/v2/pipeline":
            return super().post(node, target, body, headers, normal)
        stream = body.get("baton") or next(self.stream_ids)
        opening = [] if body.get("baton") else [{"type": "open_stream"}]
        requests = [{"type": "close_stream"} if request["type"] == "close" else request for request in body["requests"]]
        try:
            if query not in self.sockets or (opening and self.proxy.has_ended(self.lives[query])):
                self.lives[query] = self.proxy.life
                self.sockets[query] = Socket(self.proxy, timeout=CLIENT_TIMEOUT, wrap=self._encrypted, path=self.base + "/?" + query)
                if (greeting := self.sockets[query].hello(self.token))["type"] != "hello_ok":
                    raise ValueError(greeting)
            responses = self.sockets[query].ask(*({**request, "stream_id": stream} for request in opening + requests))[len(opening):]
        except (OSError, ValueError) as e:
            self.sockets.pop(query, None)
            if STREAM_ENDED in repr(e):
                self.has_lost_stream = True
            elif not self.proxy.has_ended(self.lives[query]):
                self.surprises["a WebSocket has ended: %r" % e] += 1
            raise NoResult(UNKNOWN, repr(e)) from None
        return {"baton": None if requests[-1]["type"] == "close_stream" else stream,
                "results": [{"type": "error", "error": one} if "message" in one else {"type": "ok", "response": one} for one in responses]}


class ProxiedWorker(load.Worker):
    """Sends half of its plain requests in Hrana. Every other worker speaks Hrana over WebSockets."""

    def __init__(self, number, shared, seed, proxy, tenant):
        super().__init__(number, shared, seed, [tenant.at(proxy)])
        if number % 2:
            self.connections = SocketConnections(shared.surprises, shared.token, proxy, tenant.base)
        self.connections.timeout, self.connections.lost = TIMEOUT, (404, 409)
        self.proxy, self.last_append, self.last_life = proxy, None, None

    def request(self, op, node, target, statements, headers):
        is_plain = op.workload in ("registers", "lists", "bank") and "min_index" not in target
        if not is_plain or self.rng.random() < 0.5:
            return super().request(op, node, target, statements, headers)
        op.how = "Hrana through the proxy"
        request = {"type": "batch", "batch": {"steps": hrana_steps(statements)}} if op.kind == TRANSFER else {"type": "execute", **hrana_statement(*statements[0])}
        target = "/v2/pipeline?timeout=%s%s" % (TIMEOUT, "&level=" + op.level if op.level else "")
        outcome = self.connections.post(node, target, {"requests": [request, {"type": "close"}]})["results"][0]
        if outcome["type"] != "ok":
            return {"results": [api_error(outcome["error"])]}
        result = outcome["response"]["result"]
        if op.kind != TRANSFER:
            return {"results": [api_result(result)]}
        errors = [error for error in result["step_errors"] if error]
        return {"results": [api_error(errors[0])] if errors else [api_result(one) for one in result["step_results"][1:-2]]}

    def record(self, op, node, run):
        """After a retry, raft_index is the retry's. It is good for as_of, but the checkers would take it for the write's own."""
        super().record(op, node, run)
        if isinstance(self.connections, SocketConnections) and self.connections.has_lost_stream:
            self.connections.has_lost_stream = False
            op.text += "; " + STREAM_ENDED
        if op.kind == APPEND:
            self.placed[-1:] = map(copy.copy, self.placed[-1:])
            op.index = None
        return op

    def _lists(self, op, node):
        """At every level, a read finds the client's last write, although the client sends no min_index."""
        if op.kind == LIST and self.last_append and self.rng.random() < 0.5:
            op.key, op.expected, op.how = self.last_append.key, self.last_append.value, "the proxy"
        life = self.proxy.life
        self.send(op, node)
        if op.kind == APPEND and op.outcome == ACKED:
            self.last_append, self.last_life = op, life
        elif op.kind == LIST and self.proxy.has_ended(self.last_life):
            op.expected = None
