#!/usr/bin/env python3
"""The shares hold across a leader change in a three-node cluster behind rq-proxy, and nothing stays counted afterwards."""

import os
import sys
from collections.abc import Callable

sys.path.insert(0, os.path.join(os.path.dirname(os.path.abspath(__file__)), ".."))
import cases
from access import harness
from cluster_nodes import leader_of, wait_for
from rqnode import Node
from tenants.ending import WRITE, value
from tenants.exhaust import LONG, new_proxy, new_tenant, refusal
from tenants.exhausters import CLOSE, execute
from tenants.freed import PATIENT
from tenants.tenant import MIB, Tenant, rows_of

LIMIT = 8    # of requests and of transactions
UNCOUNTED = ("connections", "proxy_connections", "proxy_node_connections", "proxy_memory")    # the test and the probes use some


def usage(admin: harness.Caller, node: Node) -> dict[str, int]:
    status = admin.on(node).json("GET", "/status")
    return {name: row["used"] for name, row in {**status["resources"], **status["store"]["resources"]}.items()}


def held(counts: dict[str, int]) -> dict[str, int]:
    return {name: count for name, count in counts.items() if count and name not in UNCOUNTED}


def proxy_usage(tenant: Tenant) -> dict[str, int]:
    return {name: row["used"] for name, row in tenant.front.status()["resources"].items()}


def is_served(c: cases.Case, calm: Tenant, when: str) -> None:
    before = value(calm)
    calm.post("/db/execute", [WRITE])
    calm.pipeline(execute("COMMIT"), CLOSE, baton=calm.pipeline(execute("BEGIN IMMEDIATE"), execute(WRITE))["baton"])
    c.check(value(calm) == before + 2, "the neighbor's writes " + when)


def hold_everything(admin: harness.Caller, greedy: Tenant) -> str:
    """Returns the path of the transaction with the write lock. The writes that wait for it fill the request limit of all nodes."""
    path: str = "/db/tx/" + greedy.post("/db/tx?write", [WRITE])["transaction"]
    for _ in range(LIMIT - 1):
        greedy.pipeline({"type": "store_sql", "sql_id": 1, "sql": "SELECT 1"}, execute("BEGIN"), execute("SELECT v FROM t"))
    greedy.post("/session")
    greedy.post("/db/branches")
    greedy.post("/db/request?session=", ["CREATE TEMP TABLE own(x)"])
    greedy.websocket().open_streams(2)
    greedy.begin("POST", "/db/query", [rows_of(4 * MIB)], stalls=True).sock.recv(1)
    for _ in range(4 * LIMIT):
        greedy.begin("POST", "/db/execute?timeout=10m", [WRITE])
    wait_for("the limit of every node", LONG, lambda: all(usage(admin, node)["requests"] == LIMIT for node in admin.nodes))
    return path


def check_change(c: cases.Case, change: Callable[[harness.Caller, Node], list[Node]]) -> None:
    """change: gets the leader, and returns the nodes that still run."""
    admin = harness.started(c, 3, flags=[*PATIENT, "-max-inflight", str(LIMIT), "-max-transactions", str(LIMIT)])
    old = leader_of(admin.nodes)
    proxy = new_proxy(c, admin.on(old), None)
    wait_for("the proxy knows all nodes", LONG, lambda: list(proxy.states().values()) == ["healthy"] * 3)
    greedy, calm = (new_tenant(admin, name, proxy) for name in ("greedy", "calm"))
    transaction = hold_everything(admin, greedy)
    wait_for("a refusal", LONG, lambda: "database greedy" in (refusal(greedy.post, "/db/query?timeout=200ms", ["SELECT 1"]) or ""))
    is_served(c, calm, "before")

    running = change(admin, old)
    new = wait_for("another leader", LONG, lambda: (found := leader_of(running)) is not old and found)
    wait_for("the proxy follows", LONG, lambda: proxy.current(running) is new)
    is_served(c, calm, "afterwards")
    c.check(all(usage(admin, node)["requests"] <= LIMIT for node in running), "a node admits more than the limit")
    if old not in running:
        c.check(greedy.request("POST", transaction, ["SELECT 1"]).status == 409, "the transaction is lost")
        c.check(proxy.log_says("was not committed (database greedy)", LONG), "the log names the database")
        old.start()
        old.wait_ready(LONG)

    admin.on(new).json("DELETE", greedy.base)
    for node in admin.nodes:
        wait_for(f"{node.node_id} counts nothing", LONG, lambda node=node: not held(usage(admin, node)))
    wait_for("the proxy counts nothing", LONG, lambda: not held(proxy_usage(calm)) and proxy_usage(calm)["proxy_memory"] < MIB)
    greedy.close()
    wait_for("the proxy's connections", LONG, lambda: proxy_usage(calm)["proxy_connections"] <= 1 and proxy_usage(calm)["proxy_node_connections"] == 0)
    for _ in range(LIMIT):
        calm.post("/db/tx", ["SELECT v FROM t"])
    c.check(usage(admin, new)["transactions"] == LIMIT, "the neighbor gets the whole limit")
    calm.close()


def the_leader_steps_down(c: cases.Case) -> None:
    def step_down(admin: harness.Caller, leader: Node) -> list[Node]:
        wait_for("the transfer", LONG, lambda: admin.on(leader).request("POST", "/leader?wait=true").status == 200)
        return list(admin.nodes)
    check_change(c, step_down)


def the_leader_is_killed(c: cases.Case) -> None:
    def kill(admin: harness.Caller, leader: Node) -> list[Node]:
        leader.kill_tree()
        return [node for node in admin.nodes if node is not leader]
    check_change(c, kill)


if __name__ == "__main__":
    sys.exit(cases.main([the_leader_steps_down, the_leader_is_killed], cases.Case, cases.arguments(__doc__).parse_args()))
