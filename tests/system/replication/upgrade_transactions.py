#!/usr/bin/env python3
"""A cluster of version 0.5 is upgraded node by node, while clients run interactive transactions with generated ids, and poll for them.

A client retries SQLITE_BUSY. No other request may fail, except a direct one while its own node restarts. Transactions overlap, and the
setting `concurrent` is accepted, only after the last node is upgraded.
"""

import os
import random
import sys
import time
from collections import Counter

sys.path.insert(0, os.path.join(os.path.dirname(os.path.abspath(__file__)), ".."))
import cases
import rqproxy
from cluster_nodes import Cluster, Refused, ask, execute, query, state_of, wait_for
from replication.divergence import make_leader
from replication.graceful import Client
from replication.upgrade import RELEASED, WithHeaders, build_released, check_clients, upgrade
from replication.upgrade_databases import LONG, expect_agreement, expect_no_divergence, old_cluster
from rqnode import Client as Connection, Node
from session import hrana

SHOP, BASE = {"X-Namespace": "shop"}, "/databases/shop"
SCHEMA = ("CREATE TABLE orders(id INTEGER PRIMARY KEY AUTOINCREMENT, label TEXT UNIQUE)",
          "CREATE TABLE lines(id INTEGER PRIMARY KEY, parent INTEGER REFERENCES orders)")
CONTENT = "SELECT label, o.id, l.id FROM orders o LEFT JOIN lines l ON l.parent = o.id ORDER BY l.id"
TRIES = 100


class Busy(Exception):
    pass


class Order:
    """An open transaction that has inserted an order."""

    def __init__(self, connection: Connection, begin: str, label: str, first: str = "SELECT v FROM t WHERE id = 1") -> None:
        self.connection, self.label, self.baton = connection, label, None
        self._run(begin)
        self._run(first)
        self.id = self._run("INSERT INTO orders(label) VALUES(?)", label)

    def _send(self, request: dict) -> dict:
        response = ask(None, "POST", "/v3/pipeline", {"baton": self.baton, "requests": [request]}, client=self.connection)
        if response.status != 200:
            raise Refused(response.status, response.body.decode())
        document = hrana.Json.results(response.body)
        self.baton = document["baton"]
        return document["results"][0]

    def _run(self, sql: str, *arguments: str | int) -> int:
        """Returns the last generated id."""
        result = self._send(hrana.execute(sql, *arguments))
        if result["type"] == "ok":
            return int(result["response"]["result"]["last_insert_rowid"] or 0)
        self._send({"type": "close"})
        raise Busy if result["error"]["code"] == "SQLITE_BUSY" else Refused(200, "%s: %s" % (sql, result["error"]))

    def commit(self, lines: int) -> list[tuple[str, int, int]]:
        """Returns its rows of CONTENT."""
        rows = [(self.label, self.id, self._run("INSERT INTO lines(parent) VALUES(?)", self.id)) for _ in range(lines)]
        self._run("COMMIT")
        self._send({"type": "close"})
        return rows


class Buyer(Client):
    def __init__(self, server: Node, begin: str) -> None:
        self.begin, self.told, self.retries = begin, [], 0
        super().__init__(server, begin, WithHeaders(server, SHOP))

    def request(self, client: Connection, n: int) -> None:
        for attempt in range(TRIES):
            try:
                self.told += Order(client, self.begin, "%s, %s, %d" % (self.node.node_id, self.begin, n)).commit(1 + n % 3)
                return
            except Busy:
                self.retries += 1
                time.sleep(random.uniform(0, 0.01 * attempt))
        raise Refused(200, "SQLITE_BUSY %d times" % TRIES)


class Poller(Client):
    def __init__(self, server: Node) -> None:
        self.seen = {"orders": [0], "lines": [0]}
        super().__init__(server, "none", WithHeaders(server, SHOP))

    def request(self, client: Connection, n: int) -> None:
        for table, ids in self.seen.items():
            ids += [rowid for (rowid,) in query(self.node, ["SELECT id FROM %s WHERE id > ? ORDER BY id" % table, ids[-1]], self.level, client=client)]


def switch_on(node: Node) -> int:
    return ask(node, "PUT", BASE + "/db/concurrent").status


def overlaps(leader: Node, begin: str, label: str) -> bool:
    """Whether two open transactions get different ids, and both commit. Their first statement has no history of conflicts."""
    orders = [Order(WithHeaders(leader, SHOP), begin, label + suffix, "SELECT 1") for suffix in "ab"]
    try:
        return all(order.commit(1) for order in orders)
    except Busy:
        return False


def upgrade_all(c: cases.Case, cluster: Cluster, clients: list[Client]) -> None:
    expect_agreement(c, cluster, clients, "before the upgrade")
    *others, last = cluster
    for node in others:
        c.check(upgrade(node, c.args.rqd, clients) == 0, "%s doesn't stop cleanly" % node.node_id)
        for leader in (node, last):     # both versions lead, as the majority and as the minority
            make_leader(leader)
            c.check((status := switch_on(node)) == 409, "the setting, while version 0.5 is a member: %d" % status)
            c.check((status := ask(node, "PUT", "/databases/early", {"concurrent": True}).status) == 409, "a new database with the setting: %d" % status)
            expect_agreement(c, cluster, clients, "after the upgrade of %s, under %s" % (node.node_id, leader.node_id))
    c.check(upgrade(last, c.args.rqd, clients) == 0, "the last node doesn't stop cleanly")
    wait_for("feature level 7", LONG, lambda: all(state_of(node)["feature_level"] >= 7 for node in cluster))
    expect_agreement(c, cluster, clients, "after the upgrade")
    c.check((status := switch_on(last)) == 200, "the setting, after the upgrade: %d" % status)
    expect_agreement(c, cluster, clients, "with the setting")


def expect_rows(c: cases.Case, cluster: Cluster, buyers: list[Buyer], pollers: list[Poller]) -> None:
    rows, *others = (query(node, CONTENT, "linearizable", base=BASE) for node in cluster)
    c.check(all(theirs == rows for theirs in others), "the nodes have different rows")
    parents = [parent for _, parent, _ in rows]
    c.check(parents == sorted(parents), "the ids of orders and of their lines are in different orders")
    for buyer in buyers:    # A node that stops may not acknowledge its last commit.
        told = Counter(label for label, _, _ in buyer.told)
        stored = [row for row in rows if row[0] in told or buyer.node not in cluster and row[0].startswith("%s, %s," % (buyer.node.node_id, buyer.begin))]
        c.check(stored == buyer.told, "%s at %s was told other ids: %s" % (buyer.begin, buyer.node.node_id, sorted(set(stored) ^ set(buyer.told))[:5]))
    for poller in pollers:
        for table, ids in (("orders", sorted(set(parents))), ("lines", [line for _, _, line in rows])):
            seen = poller.seen[table][1:]
            c.check(seen and seen == ids[:len(seen)], "the poller at %s has missed rows of %s" % (poller.node.node_id, table))


def from_0_5(c: cases.Case) -> None:
    cluster = old_cluster(c, "0.5")
    execute(cluster[0], *SCHEMA, base=BASE)
    for node in cluster:
        query(node, CONTENT, "linearizable", base=BASE)     # The pollers read locally.
    proxy = rqproxy.started(c, cluster, "-probe-timeout", "10s")
    buyers = [*(Buyer(server, "BEGIN CONCURRENT") for server in (proxy, *cluster)), Buyer(proxy, "BEGIN"), Buyer(proxy, "BEGIN IMMEDIATE")]
    pollers = [Poller(server) for server in (proxy, *cluster)]
    try:
        upgrade_all(c, cluster, [*buyers, *pollers])
    finally:
        check_clients([*buyers, *pollers], c)
    expect_rows(c, cluster, buyers, pollers)
    for begin in ("BEGIN CONCURRENT", "BEGIN IMMEDIATE"):
        wait_for("two transactions with %s overlap" % begin, LONG, lambda: overlaps(cluster.leader(), begin, str(time.monotonic())), 0.2)
    expect_no_divergence(c, cluster)
    print("       %d transactions, %d retries" % (sum(len(buyer.done) for buyer in buyers), sum(buyer.retries for buyer in buyers)))


if __name__ == "__main__":
    sys.exit(cases.main([from_0_5], cases.Case, cases.arguments(__doc__).parse_args(),
                        lambda _: None if build_released(RELEASED["0.5"]) else "this clone lacks the commit of version 0.5"))
