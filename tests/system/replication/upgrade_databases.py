#!/usr/bin/env python3
"""A cluster of version 0.4 with named databases is upgraded node by node, while clients write and read every database.

No request through rq-proxy may fail, and a direct request only while its own node restarts.
"""

import os
import re
import sys

sys.path.insert(0, os.path.join(os.path.dirname(os.path.abspath(__file__)), ".."))
import cases
import rqproxy
from cluster_nodes import PATIENT, Cluster, execute, query, state_of, wait_for, wait_links
from replication.divergence import compare_now, equal_everywhere, make_leader, set_aside, status_nodes, verdicts
from replication.graceful import Client
from replication.upgrade import RELEASED, WithHeaders, build_released, check_clients, manage, rows_of, upgrade

LONG = 120.0
BUSY = ("default", "shop", "blog", "fork")
IDLE = "archive"    # only version 0.4 writes to it, until the upgrade is complete
DIVERGENCE = re.compile(r"diverged|refuted|differs? from|(?:other|different) (?:outcomes|content)|Seeded with")


def old_cluster(c):
    cluster = Cluster(os.path.join(build_released(RELEASED["0.4"]), "rqd"), 3, c.args.dir, [*PATIENT, *c.args.flag])
    c.nodes.extend(cluster)
    cluster.start()
    cluster.wait_ready()
    wait_links(cluster)
    for name in ("default", "shop", "blog", IDLE):
        if name != "default":
            manage(cluster[0], "PUT", name)
        execute(cluster[0], "CREATE TABLE t(id INTEGER PRIMARY KEY, v, r DEFAULT (random()))", "INSERT INTO t(v) VALUES('first')",
                base="/databases/" + name)
    manage(cluster[0], "POST", "shop/fork/fork")
    return cluster


def agree(c, cluster, index):
    """Version 0.4 reports only the default database's outcomes, so upgraded nodes may say "unknown" while it is a member."""
    old = [node for node in cluster if node.binary != c.args.rqd]
    if not old:
        return equal_everywhere(cluster, index)
    seen = {verdict for node in cluster for verdict in verdicts(node).values()}
    c.need(seen <= {"equal", "unknown", None}, "verdicts in the mixed cluster: %s" % seen)
    return all(member.get("outcomes") == "equal" and member["outcomes_index"] > index for node in old for member in status_nodes(node).values())


def expect_agreement(c, cluster, clients, when):
    """Every client makes progress. Then the nodes compare the outcomes of those writes, and all content."""
    before = {client: len(client.done) for client in clients}
    wait_for("requests of every client " + when, LONG, lambda: all(len(client.done) >= count + 10 for client, count in before.items()))
    index = max(int(state_of(node)["commit_index"]) for node in cluster)
    wait_for("equal outcomes " + when, LONG, lambda: agree(c, cluster, index), 0.3)
    differences = compare_now(cluster.leader())
    c.check(differences == [], "/consistency %s: %s" % (when, differences))


def expect_equal_content(c, cluster, clients):
    for name in (*BUSY, IDLE):
        first, *others = (rows_of(node, "t", [name]) for node in cluster)
        c.check(all(rows == first for rows in others), "the nodes have different rows in " + name)
    for client, name in clients.items():
        if client.level is not None:
            continue
        ((rows, distinct),) = query(cluster[0], ["SELECT count(*), count(DISTINCT v) FROM t WHERE v LIKE ?", client.node.node_id + "-%"],
                                    base="/databases/" + name)
        # A node that stops may not acknowledge its last write.
        c.check(rows == distinct and (rows >= len(client.done) if client.node in cluster else rows == len(client.done)),
                "%s acknowledged %d writes to %s, which has %d, %d distinct" % (client.node.node_id, len(client.done), name, rows, distinct))


def named_databases_upgrade_under_load(c):
    cluster = old_cluster(c)
    proxy = rqproxy.started(c, cluster, "-probe-timeout", "10s")
    clients = {Client(server, level, WithHeaders(server, {"X-Namespace": name})): name
               for i, name in enumerate(BUSY)
               for server, level in ((proxy, None), (proxy, "linearizable"), (cluster[i % 3], None), (cluster[(i + 1) % 3], "weak"))}
    try:
        expect_agreement(c, cluster, clients, "before the upgrade")
        *others, last = cluster
        for node in others:
            c.check(upgrade(node, c.args.rqd, clients) == 0, "%s doesn't stop cleanly" % node.node_id)
            for leader in (node, last):     # both versions lead, as the majority and as the minority
                make_leader(leader)
                expect_agreement(c, cluster, clients, "after the upgrade of %s, under %s" % (node.node_id, leader.node_id))
        c.check(upgrade(last, c.args.rqd, clients) == 0, "the last node doesn't stop cleanly")
        wait_for("feature level 6", LONG, lambda: all(state_of(node)["feature_level"] >= 6 for node in cluster))
        execute(proxy, "INSERT INTO t(v) VALUES('last')", base="/databases/" + IDLE)
        expect_agreement(c, cluster, clients, "after the upgrade")
    finally:
        check_clients(clients, c)
    expect_equal_content(c, cluster, clients)
    for node in cluster:
        reports = [line for line in node.log().splitlines() if DIVERGENCE.search(line)]
        c.check(not reports and not set_aside(node), "%s reports a divergence: %s" % (node.node_id, reports[:2]))
    print("       %d requests" % sum(len(client.done) for client in clients))


if __name__ == "__main__":
    sys.exit(cases.main([named_databases_upgrade_under_load], cases.Case, cases.arguments(__doc__).parse_args(),
                        lambda _: None if build_released(RELEASED["0.4"]) else "this clone lacks the commit of version 0.4"))
