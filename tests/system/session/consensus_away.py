#!/usr/bin/env python3
"""A gateway without a link to rq-consensus must not treat requests as in a cluster of the oldest version."""

import contextlib
import http.client
import json
import os
import signal
import sys

sys.path.insert(0, os.path.join(os.path.dirname(os.path.abspath(__file__)), ".."))
import cases
from cluster_nodes import LAUNCHER, ask, document, execute, processes, query, signal_all, wait_for
from rqnode import HttpFailure
from session.waits import kill_service

PIPELINE = "/v3/pipeline"
INSERT = "INSERT INTO t VALUES(1)"
KEY = {"Idempotency-Key": "k", "X-Rq-Attempt": "1"}


def step(sql, **values):
    named = [{"name": name, "value": {"type": "text", "value": value}} for name, value in values.items()]
    return {"type": "execute", "stmt": {"sql": sql, "named_args": named}}


def started(c):
    node = c.node("n1")
    node.wait_ready()
    execute(node, "CREATE TABLE t(v)")
    return node


def wait_unlinked(node):
    def is_unlinked():
        with contextlib.suppress(HttpFailure):
            return ask(node, "GET", "/readyz").status == 503
    wait_for("a gateway without rq-consensus", 60, is_unlinked, 0.01)


@contextlib.contextmanager
def stopped(node, name):
    signal_all(found := processes(node, name), signal.SIGSTOP)
    try:
        yield
    finally:
        signal_all(found, signal.SIGCONT)


@contextlib.contextmanager
def new_gateway(node):
    """It has never heard from rq-consensus."""
    with stopped(node, "rq-consensus"):
        kill_service(node, "rq-gateway")
        wait_unlinked(node)
        yield


@contextlib.contextmanager
def dead_consensus(node):
    with stopped(node, LAUNCHER):
        signal_all(processes(node, "rq-consensus"), signal.SIGKILL)
        wait_unlinked(node)
        yield


def response_after(node, outage, body):
    """Sends the body during the outage, as rq-proxy would. It also tries again after 503, which a slow machine may cause."""
    def attempt():
        with contextlib.closing(http.client.HTTPConnection(node.host, node.http_port, timeout=60)) as connection:
            with outage(node):
                connection.request("POST", PIPELINE, json.dumps(body), KEY)
                wait_for("a waiting request", 60, lambda: PIPELINE.encode() in ask(node, "GET", "/requests").body, 0.01)
            response = connection.getresponse()
            found = response.status, json.load(response)
        node.wait_ready()
        return found if response.status != 503 else None
    return wait_for("a response", 120, attempt)


def a_lost_transaction_keeps_its_stream(c):
    node = started(c)
    for outage in (new_gateway, dead_consensus):
        baton = document(ask(node, "POST", PIPELINE, {"requests": [step("BEGIN"), step(INSERT)]}))["baton"]
        kill_service(node, "rq-gateway")
        node.wait_ready()
        status, body = response_after(node, outage, {"baton": baton, "rq_resume": True, "requests": [step(INSERT), step("ROLLBACK")]})
        codes = [result.get("error", {}).get("code") for result in body.get("results", ())]
        c.check(status == 200 and codes == ["SQLITE_BUSY", None], f"{outage.__name__}: {status} {body}")
    c.check(query(node, "SELECT * FROM t") == [], "nothing of the transactions is kept")


def parameters_keep_their_prefixes(c):
    node = started(c)
    mixed = step("SELECT :a, $a", **{":a": "colon", "$a": "dollar"})

    def read(request):
        result = json.loads(ask(node, "POST", PIPELINE + "?level=none", {"requests": [request]}).body)["results"][0]
        return result["error"]["code"] if "error" in result else [cell["value"] for cell in result["response"]["result"]["rows"][0]]

    with dead_consensus(node):
        c.check((found := read(mixed)) == ["colon", "dollar"], f"a gateway that has lost the link: {found}")
    node.wait_ready()
    with new_gateway(node):
        c.check((found := read(mixed)) == "SQLITE_BUSY", f"a new gateway refuses to guess: {found}")
        c.check((found := read(step("SELECT :a", **{":a": "colon"}))) == ["colon"], f"other reads need no consensus: {found}")
    node.wait_ready()
    c.check((found := read(mixed)) == ["colon", "dollar"], f"afterwards: {found}")


def a_write_waits_only_for_its_timeout(c):
    node = started(c)
    with new_gateway(node):
        with contextlib.closing(node.client(60)) as client:
            response = client.request("POST", PIPELINE + "?timeout=100ms", json.dumps({"requests": [step(INSERT)]}), KEY)
        c.check(response.status == 503 and json.loads(response.body)["code"] == "SQLITE_BUSY", f"{response.status} {response.body}")
    node.wait_ready()
    c.check(query(node, "SELECT * FROM t") == [], "nothing was done")


def a_queued_write_is_not_told_to_upgrade(c):
    node = started(c)
    with dead_consensus(node), contextlib.closing(node.client(60)) as client:
        response = client.request("POST", "/db/execute?queue&noleader", json.dumps([INSERT]), {"Idempotency-Key": "k"})
        c.check((response.status, response.get("X-Rq-Error")) == (503, "UNAVAILABLE"), f"{response.status} {response.body}")


TESTS = [a_lost_transaction_keeps_its_stream, parameters_keep_their_prefixes, a_write_waits_only_for_its_timeout,
         a_queued_write_is_not_told_to_upgrade]

if __name__ == "__main__":
    sys.exit(cases.main(TESTS, cases.Case, cases.arguments(__doc__).parse_args()))
