#!/usr/bin/env python3
"""A database that has used up its requests or connections can still end its transactions, at a node and through rq-proxy."""

import contextlib
import json
import os
import sys
from collections.abc import Callable, Iterator
from http.client import HTTPConnection

sys.path.insert(0, os.path.join(os.path.dirname(os.path.abspath(__file__)), ".."))
import cases
from access import harness
from cluster_nodes import leader_of, wait_for
from rqnode import Response
from tenants.exhaust import LONG, new_proxy, new_tenant, refusal
from tenants.exhausters import CLOSE, NEVER, execute
from tenants.exhausters_proxy import FEW_FILES
from tenants.freed import PATIENT
from tenants.tenant import Tenant

LIMIT = 4
WRITE = "UPDATE t SET v = v + 1"
Step = Callable[[str], object]    # runs a statement, or raises Refused
Opened = tuple[Step, Callable[[], object]]    # and a rollback without SQL


def by_name(tenant: Tenant) -> Opened:
    path = "/db/tx/" + tenant.post("/db/tx?write", [WRITE])["transaction"]
    return (lambda sql: tenant.post(path + "/commit") if sql == "COMMIT" else tenant.post(path, [sql])), lambda: delete(tenant, path)


def by_baton(tenant: Tenant) -> Opened:
    batons = [tenant.pipeline(execute("BEGIN IMMEDIATE"), execute(WRITE))["baton"]]
    return (lambda sql: batons.append(tenant.pipeline(execute(sql), baton=batons[-1])["baton"])), lambda: tenant.pipeline(CLOSE, baton=batons[-1])


def by_session_text(tenant: Tenant) -> Opened:
    texts = [tenant.post("/db/request?session=", ["BEGIN IMMEDIATE", WRITE])["session"]]

    def step(sql: str) -> None:
        texts.append(tenant.post("/db/request?session=" + texts[-1], [sql])["session"])
    return step, lambda: step("ROLLBACK")


def by_session_url(tenant: Tenant) -> Opened:
    path = "/session/" + tenant.post("/session")["session"]
    tenant.post(path + "/db/request", ["BEGIN IMMEDIATE", WRITE])
    return (lambda sql: tenant.post(path + "/db/request", [sql])), lambda: delete(tenant, path)


FORMS = (by_name, by_baton, by_session_text, by_session_url)


def delete(tenant: Tenant, path: str) -> None:
    response = tenant.request("DELETE", path)
    if response.status >= 300:
        raise ValueError(f"DELETE {path}: {response.status} {response.body!r}")


def value(tenant: Tenant) -> int:
    return int(tenant.post("/db/query?level=linearizable", ["SELECT v FROM t"])["results"][0]["values"][0][0])


def used(admin: harness.Caller, name: str) -> int:
    return int(admin.json("GET", "/status")["resources"][name]["used"])


def waiting_writes(admin: harness.Caller, tenant: Tenant) -> list[HTTPConnection]:
    """They wait for the write lock, and use up the database's requests at this node."""
    direct = Tenant(admin.node, tenant.name, tenant.token)
    tenant.connections.callback(direct.close)
    writes = [direct.begin("POST", "/db/execute?timeout=10m", [WRITE]) for _ in range(LIMIT)]
    wait_for("the request limit", LONG, lambda: used(admin, "requests") == LIMIT)
    return writes


def check_each_form(c: cases.Case, admin: harness.Caller, tenant: Tenant) -> None:
    for form in FORMS:
        for commits in (True, False):
            before = value(tenant)
            step, roll_back = form(tenant)
            writes = waiting_writes(admin, tenant)
            step(WRITE)
            _ = step("COMMIT") if commits else roll_back()
            c.check([write.getresponse().status for write in writes] == [200] * LIMIT, f"{form.__name__}: the lock is released")
            c.check(value(tenant) == before + LIMIT + 2 * commits, f"{form.__name__}: commits={commits}")
            tenant.close()


def at_the_request_limit_of_a_node(c: cases.Case) -> None:
    admin = harness.started(c, flags=[*PATIENT, "-max-inflight", str(LIMIT)])
    tenant = new_tenant(admin, "shop")
    check_each_form(c, admin, tenant)
    baton = tenant.pipeline(execute("BEGIN"))["baton"]
    step, _ = by_name(tenant)
    waiting_writes(admin, tenant)
    for text in (refusal(tenant.pipeline, execute("SELECT 1"), CLOSE), refusal(tenant.post, "/db/tx", [WRITE]),
                 refusal(lambda: tenant.pipeline(execute(WRITE), baton=baton))):
        c.check("concurrent requests" in (text or ""), f"what ends nothing is refused: {text}")
    tenant.pipeline(execute("ROLLBACK"), baton=baton)
    step("COMMIT")
    wait_for("nothing is held", LONG, lambda: used(admin, "requests") + used(admin, "ending_requests") == 0)
    tenant.close()


@contextlib.contextmanager
def without_connections(tenant: Tenant) -> Iterator[None]:
    """WebSockets take them all, including the client's idle one."""
    crowd = Tenant(tenant.front, tenant.name, tenant.token)
    tenant.close()
    wait_for("the connection limit", LONG, lambda: refusal(crowd.websocket), 0)
    yield
    crowd.close()


def check_connection_limit(c: cases.Case, tenant: Tenant) -> None:
    for form in FORMS:
        for commits in (True, False):
            before = wait_for("a connection", LONG, lambda: refusal(value, tenant) is None and value(tenant))
            step, roll_back = form(tenant)
            with without_connections(tenant):
                _ = step("COMMIT") if commits else roll_back()
            c.check(wait_for("a connection", LONG, lambda: refusal(value, tenant) is None and value(tenant)) == before + commits, form.__name__)
    with without_connections(tenant):
        crowd = Tenant(tenant.front, tenant.name, tenant.token)    # takes what was freed meanwhile
        text = wait_for("a refusal", LONG, lambda: refusal(crowd.websocket) and refusal(tenant.pipeline, execute("SELECT 1"), CLOSE) or tenant.close())
        c.check("connections" in text, "what ends nothing is refused: " + text)
        crowd.close()
    tenant.close()


def at_the_connection_limit_of_a_node(c: cases.Case) -> None:
    check_connection_limit(c, new_tenant(harness.started(c, flags=[*PATIENT, "-max-connections", "16"]), "shop"))


def at_the_connection_limit_of_the_proxy(c: cases.Case) -> None:
    admin = harness.started(c, flags=PATIENT)
    check_connection_limit(c, new_tenant(admin, "shop", new_proxy(c, admin, FEW_FILES)))


def at_the_limit_of_connections_to_a_node(c: cases.Case) -> None:
    """Other open transactions have them, and wait for the write lock."""
    admin = harness.started(c, flags=PATIENT)
    proxy = new_proxy(c, admin, FEW_FILES)
    tenant = new_tenant(admin, "shop", proxy)
    step, _ = by_baton(tenant)
    for socket in [tenant.websocket("timeout=10m") for _ in range(2)]:
        socket.open_streams(80)
        socket.send([{**execute("BEGIN"), "stream_id": i} for i in range(80)])
        socket.results(80)
        socket.send([{**execute(WRITE), "stream_id": i} for i in range(80)])
    wait_for("the share is used up", LONG, lambda: (row := proxy.status()["resources"]["proxy_node_connections"])["used"] >= row["limit"])
    step("COMMIT")
    c.check(value(tenant) == 2, "the commit")
    tenant.close()


def cluster_with_proxy(c: cases.Case) -> tuple[harness.Caller, Tenant]:
    admin = harness.started(c, 2, flags=[*PATIENT, "-max-inflight", str(LIMIT)])
    admin = admin.on(leader_of(admin.nodes))
    proxy = new_proxy(c, admin, None)
    wait_for("the proxy knows both nodes", LONG, lambda: list(proxy.states().values()) == ["healthy"] * 2)
    return admin, new_tenant(admin, "shop", proxy)


def through_the_proxy(c: cases.Case) -> None:
    """With a second node, which would prevent the commit."""
    admin, tenant = cluster_with_proxy(c)
    check_each_form(c, admin, tenant)
    c.check(tenant.front.status()["transactions_lost"] == 0, "a transaction counts as lost")


def a_refused_request_stays_with_its_node(c: cases.Case) -> None:
    """The node's extra requests are used up too, so it refuses even a commit."""
    admin, tenant = cluster_with_proxy(c)
    direct = Tenant(admin.node, tenant.name, tenant.token)
    for method, suffix, added in (("POST", "/commit", 1), ("DELETE", "", 0)):
        before = value(tenant)
        session = "/session/" + direct.post("/session")["session"] + "/db/request?" + NEVER
        path = "/db/tx/" + tenant.post("/db/tx?write", [WRITE])["transaction"] + suffix
        for name, count, sql in (("requests", LIMIT, "SELECT 1"), ("ending_requests", 64, "COMMIT")):
            for _ in range(count):
                direct.begin("POST", session, [sql])
            wait_for("the limit of " + name, LONG, lambda name=name, count=count: used(admin, name) == count)
        refused: Response = tenant.request(method, path + "?timeout=200ms")
        c.check(refused.status == 503 and b"database shop" in refused.body and b"http:" not in refused.body, f"without a node's URL: {refused.body!r}")
        retries = tenant.front.status()["retries"]
        waiting = tenant.begin(method, path)
        wait_for("retries", LONG, lambda retries=retries: tenant.front.status()["retries"] > retries + 1)
        direct.close()
        response = waiting.getresponse()
        c.check(response.status == 200, f"{method} {path}: {response.read()!r}")
        wait_for("nothing is held", LONG, lambda: used(admin, "requests") + used(admin, "ending_requests") == 0)
        tenant.post("/db/execute", [WRITE])
        c.check(value(tenant) == before + added + 1, f"{method} {path}: the value")
    c.check(tenant.front.status()["transactions_lost"] == 0, "a transaction counts as lost")
    tenant.close()


def the_limit_of_streams_is_named(c: cases.Case) -> None:
    admin = harness.started(c)
    for name, front in (("near", None), ("far", new_proxy(c, admin, None))):
        tenant = new_tenant(admin, name, front)
        text = refusal(tenant.websocket().open_streams, 1001)
        message = json.loads(text or "{}")["error"]["message"]
        c.check(message.startswith("this stream is open already, or too many are (limit 1000 streams"), message)
        tenant.close()


TESTS = [at_the_request_limit_of_a_node, at_the_connection_limit_of_a_node, at_the_connection_limit_of_the_proxy,
         at_the_limit_of_connections_to_a_node, through_the_proxy, a_refused_request_stays_with_its_node, the_limit_of_streams_is_named]

if __name__ == "__main__":
    sys.exit(cases.main(TESTS, cases.Case, cases.arguments(__doc__).parse_args()))
