#!/usr/bin/env python3
"""A database that has used up its requests, connections or pending writes can still end its transactions, at a node and through rq-proxy."""

import contextlib
import itertools
import json
import os
import resource
import signal
import sys
import time
from collections.abc import Callable, Iterator
from concurrent.futures import Future, ThreadPoolExecutor
from dataclasses import replace
from http.client import HTTPConnection

sys.path.insert(0, os.path.join(os.path.dirname(os.path.abspath(__file__)), ".."))
import cases
from access import harness
from cluster_nodes import leader_of, processes, signal_all, wait_for
from rqnode import Response
from tenants.exhaust import LONG, new_proxy, new_tenant, refusal, usage
from tenants.exhausters import CLOSE, NEVER, execute, table
from tenants.exhausters_proxy import FEW_FILES
from tenants.freed import PATIENT
from tenants.tenant import MIB, Tenant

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


def leader_of_two(c: cases.Case, *flags: str) -> harness.Caller:
    """It stays the leader, and accepts tokens, while the other node is paused."""
    flags = (*PATIENT, "-raft-heartbeat-timeout", "1m", "-raft-election-timeout", "1m", "-access-staleness", "1h", *flags)
    admin = harness.started(c, flags=flags)
    follower = harness.add_node(c, "n2", *flags, "-join", f"127.0.0.1:{admin.node.raft_port}")
    follower.wait_ready(LONG)
    return replace(admin, nodes=(admin.node, follower))


@contextlib.contextmanager
def without_quorum(admin: harness.Caller) -> Iterator[None]:
    paused = processes(admin.nodes[1], "all")
    signal_all(paused, signal.SIGSTOP)
    try:
        yield
    finally:
        signal_all(paused, signal.SIGCONT)


def row_of(admin: harness.Caller, name: str) -> dict[str, int]:
    return usage(admin, admin.node, table()[name])


def commit_at_limit(pool: ThreadPoolExecutor, admin: harness.Caller, name: str, step: Step) -> Future[str | None]:
    """Sends COMMIT, and returns once the log has refused it."""
    before = row_of(admin, name)["refusals"]
    commit = pool.submit(refusal, step, "COMMIT")
    wait_for("the refusal", LONG, lambda: row_of(admin, name)["refusals"] > before or commit.done())
    return commit


def check_rolled_back(c: cases.Case, tenant: Tenant, form: Callable[[Tenant], Opened], commit: Future[str | None]) -> None:
    text = commit.result() or ""
    c.check("waiting for the log" in text and "rolled back: run it again" in text, f"{form.__name__} at {tenant.front.node_id}: {text}")


def lock_holders_at_the_limit_of_pending_writes(c: cases.Case) -> None:
    """Writes wait for the lock before they become pending. The fence of a retried request doesn't, so those use up the limit."""
    admin = leader_of_two(c, "-max-inflight", "6000", "-max-connections", "6000")
    admin.json("PUT", "/databases/neighbor")
    admin.sql("CREATE TABLE t(v)", "INSERT INTO t VALUES(1)")
    token = admin.member("app", harness.grant("select,update")).token    # a fence in a named database would wait to confirm the name
    direct, crowd, far = (Tenant(front, "default", token) for front in (admin.node, admin.node, new_proxy(c, admin, None)))
    keys, limit = itertools.count(), table()["pending_writes"].limit
    skipped = {"type": "batch", "batch": {"steps": [{"stmt": {"sql": WRITE}, "condition": {"type": "ok", "step": 0}}]}}

    def retry() -> HTTPConnection:
        crowd.headers.update({"Idempotency-Key": str(next(keys)), "X-Rq-Attempt": "2", "X-Rq-Deadline": str(int((time.time() + 3600) * 1e6))})
        return crowd.begin("POST", "/v2/pipeline?timeout=10m", {"requests": [skipped, CLOSE]})

    for tenant, form, commits in ((direct, by_name, True), (far, by_baton, True), (far, by_session_text, False)):
        before = value(tenant)
        step, roll_back = form(tenant)
        with ThreadPoolExecutor() as pool, without_quorum(admin):
            retries = [retry() for _ in range(limit)]
            wait_for("the limit", LONG, lambda: row_of(admin, "pending_writes")["used"] >= limit)    # an entry of the node's own may use the reserve
            commit = commit_at_limit(pool, admin, "pending_writes", step) if commits else roll_back()
        if commits:
            check_rolled_back(c, tenant, form, commit)
        for request in retries:
            request.getresponse()
        crowd.close()
        form(tenant)[0]("COMMIT")    # needs the lock
        c.check(value(tenant) == before + 1, f"{form.__name__}: only the second transaction is applied")
    for tenant in (direct, far):
        tenant.close()


def at_the_limit_of_memory_for_pending_writes(c: cases.Case) -> None:
    """The transactions lose the lock, and their statements are larger than the memory that the writes leave."""
    admin = leader_of_two(c, "-transaction-turn-timeout", "20ms")
    direct, proxy = new_tenant(admin, "shop"), new_proxy(c, admin, None)
    clients = [(Tenant(front, "shop", direct.token), form) for front in (admin.node, proxy) for form in FORMS]
    rolled_back, committed = ([form(tenant) for tenant, form in clients] for _ in range(2))
    for step, _ in rolled_back + committed:
        step(WRITE.ljust(100_000))
    direct.post("/db/execute", [WRITE + " WHERE 0"])    # outwaits the last holder: a write that meets one needs a quorum to confirm the name
    with ThreadPoolExecutor(len(clients)) as pool, without_quorum(admin):
        writes = [direct.begin("POST", "/db/execute?timeout=10m", [WRITE.ljust(MIB - 1024)]) for _ in range(16)]
        wait_for("the limit", LONG, lambda: row_of(admin, "pending_write_bytes")["used"] > 15 * MIB)
        for (_, form), (step, roll_back) in zip(clients, rolled_back):
            _ = roll_back() if form is by_name else step("ROLLBACK")
        commits = [commit_at_limit(pool, admin, "pending_write_bytes", step) for step, _ in committed]
    for (tenant, form), commit in zip(clients, commits):
        check_rolled_back(c, tenant, form, commit)
        tenant.close()
    c.check({write.getresponse().status for write in writes} == {200}, "the pending writes")
    c.check(value(direct) == 1 + len(writes), "nothing of the transactions is applied")
    wait_for("no transaction is open", LONG, lambda: row_of(admin, "transactions")["used"] == 0)
    direct.close()


def store(size: int) -> dict[str, object]:
    return {"type": "store_sql", "sql_id": 1, "sql": WRITE.ljust(size)}


STORED = {"type": "execute", "stmt": {"sql_id": 1}}


def streams_without_a_transaction_expire_first(c: cases.Case) -> None:
    admin = harness.started(c, flags=PATIENT)
    for resource_name, front in (("stored_sql_bytes", None), ("proxy_stored_sql", new_proxy(c, admin, None))):
        tenant = new_tenant(admin, "far" if front else "near", front)
        baton = tenant.pipeline(execute("BEGIN IMMEDIATE"), store(0), STORED)["baton"]
        others = [tenant.pipeline(store(8 * MIB))["baton"] for _ in range(table()[resource_name].limit // (8 * MIB) + 1)]
        c.check("STREAM_EXPIRED" in (refusal(lambda t=tenant, b=others[0]: t.pipeline(CLOSE, baton=b)) or ""), f"{resource_name}: the limit")
        tenant.pipeline(STORED, execute("COMMIT"), baton=baton)
        c.check(value(tenant) == 3, f"{resource_name}: the commit")
        tenant.close()


def a_transaction_ends_without_its_stored_sql(c: cases.Case) -> None:
    """Only newer transactions displace it at the proxy."""
    admin = harness.started(c, flags=PATIENT)
    tenant = new_tenant(admin, "shop", new_proxy(c, admin, None))
    size, count = 8 * MIB, table()["proxy_stored_sql"].limit // (8 * MIB)

    def begin(sql: str) -> str:
        return str(tenant.pipeline(execute("BEGIN"), execute(sql), store(size))["baton"])

    def sent(baton: str, *requests: object) -> str:
        return refusal(lambda: tenant.pipeline(*requests, baton=baton)) or "ok"

    committed, rolled_back, *continued = [begin(WRITE), *(begin("SELECT v FROM t") for _ in range(3))]
    newer = [begin("SELECT v FROM t") for _ in range(count - 1)]
    c.check("STREAM_EXPIRED" in sent(tenant.pipeline(store(size))["baton"], CLOSE), "a stream without a transaction displaces none")
    c.check("STREAM_EXPIRED" in sent(tenant.pipeline(execute("COMMIT"), baton=committed)["baton"], STORED), "the stream expires after its commit")
    c.check(sent(rolled_back, execute("ROLLBACK")) == "ok", "a rollback")
    for baton, requests in zip(continued, ([execute(WRITE)], [STORED, execute("COMMIT")])):
        c.check("transaction was rolled back" in (text := sent(baton, *requests)), text)
        c.check(sent(baton, execute("COMMIT")) != "ok", "a commit after that rollback")
    c.check(sent(newer[0], STORED, execute("ROLLBACK")) == "ok", "a newer transaction has its stored SQL")
    wait_for("the others have ended at the node", LONG, lambda: row_of(admin, "transactions")["used"] == len(newer) - 1)
    c.check(value(tenant) == 2, "only the commit is applied")
    tenant.close()


def the_branches_at_the_limit_can_be_freed(c: cases.Case) -> None:
    """As in version 0.5, they fill every node."""
    admin, tenant = cluster_with_proxy(c)
    limit = table()["branches"].limit
    made = {tenant.post("/db/branches")["branch"] for _ in range(limit * len(admin.nodes))}
    c.check("GET /db/branches" in (refusal(tenant.post, "/db/branches") or ""), "the refusal names the list")
    listed = [b["branch"] for b in json.loads(tenant.request("GET", "/db/branches").body)["branches"]]
    c.need(len(listed) == limit and made.issuperset(listed), "the list has one node's: %s" % listed)
    delete(tenant, "/db/branches/" + listed[0])
    for branch in made - {listed[0]} | {tenant.post("/db/branches")["branch"]}:
        delete(tenant, "/db/branches/" + branch)
    c.check(tenant.front.status()["resources"]["proxy_routes"]["used"] == 0, "deleted branches have no routes")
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
         at_the_limit_of_connections_to_a_node, through_the_proxy, a_refused_request_stays_with_its_node,
         lock_holders_at_the_limit_of_pending_writes, at_the_limit_of_memory_for_pending_writes, the_limit_of_streams_is_named,
         streams_without_a_transaction_expire_first, a_transaction_ends_without_its_stored_sql, the_branches_at_the_limit_can_be_freed]

if __name__ == "__main__":
    resource.setrlimit(resource.RLIMIT_NOFILE, (resource.getrlimit(resource.RLIMIT_NOFILE)[1],) * 2)
    sys.exit(cases.main(TESTS, cases.Case, cases.arguments(__doc__).parse_args()))
