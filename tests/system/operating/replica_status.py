#!/usr/bin/env python3
"""Offline, lagging and hidden read replicas are warnings at most, and don't hold up an operator."""

import base64
import json
import os
import socket
import subprocess
import sys

sys.path.insert(0, os.path.join(os.path.dirname(os.path.abspath(__file__)), ".."))
import cases
from cluster_nodes import ask, document, execute, query, wait_for
from rqnode import HOST
from slow_link import SlowLink

LONG = 90.0


def leader_with_table(c):
    leader = c.node("n1")
    leader.wait_ready()
    execute(leader, "CREATE TABLE t(v)")
    return leader


def replica_of(c, leader, name, *flags):
    replica = c.node(name, "-raft-non-voter", "-join", leader.raft_address(), *flags)
    replica.wait_ready(LONG)
    return replica


def rqctl(c, node, *words):
    return subprocess.run([os.path.join(os.path.dirname(c.args.rqd), "rqctl"), "-H", "%s:%d" % (node.host, node.http_port), *words],
                          capture_output=True, text=True, timeout=LONG, check=False)


def states(c, node):
    return {row["node"]: row["state"] for row in json.loads(rqctl(c, node, "--json", "status").stdout)}


def alarms(node):
    return {alarm["name"]: alarm["level"] for alarm in json.loads(ask(node, "GET", "/status?key=cluster_alarms").body)}


def an_offline_replica_is_a_warning(c):
    leader = leader_with_table(c)
    with SlowLink() as link:
        link.replica(c, "r1", [leader]).wait_ready(LONG)
        other, third = replica_of(c, leader, "r2"), replica_of(c, leader, "r3")
        link.cut()
        for node in (leader, other):
            wait_for("the alarm at " + node.node_id, LONG, lambda node=node: alarms(node) == {"replica_offline": "warning"}, 0.2)
            done = rqctl(c, node, "status")
            c.check(done.returncode == 0 and done.stdout.startswith("WARNING - read replicas are offline: r1\n"),
                    "rqctl status at %s: %s" % (node.node_id, done))
            c.check(states(c, node)["r1"] == "offline", "its state")
            listed = {n["id"]: n["reachable"] for n in document(ask(node, "GET", "/nodes?ver=2&nonvoters"))["nodes"]}
            c.check(listed == {"n1": True, "r1": False, "r2": True, third.node_id: True}, "/nodes at %s: %s" % (node.node_id, listed))
        c.check('rq_peer_is_replica{peer="r1"} 1' in ask(leader, "GET", "/metrics").body.decode(), "alert rules can tell it from a voter")


def a_lagging_replica_is_not_ready(c):
    leader = leader_with_table(c)
    with SlowLink() as link:
        link.replica(c, "r1", [leader]).wait_ready(LONG)
        link.bytes_per_s = 20_000
        execute(leader, ["INSERT INTO t VALUES(?)", base64.b64encode(os.urandom(3_000_000)).decode()])
        wait_for("the state lagging", LONG, lambda: states(c, leader)["r1"] == "lagging", 0.2)
        done = rqctl(c, leader, "status")
        c.check(done.returncode == 0 and done.stdout.startswith("WARNING - read replicas are lagging: r1\n"), "rqctl status: %s" % (done,))
        link.bytes_per_s = 0
        wait_for("the state ready", LONG, lambda: states(c, leader)["r1"] == "ready" and not alarms(leader), 0.2)


def hidden_replicas_are_shown_through_the_leader(c):
    leader = leader_with_table(c)
    with socket.create_server((HOST, 0)) as silent:
        for number in range(11):
            replica_of(c, leader, "r%d" % number, "-http-adv-addr", "%s:%d" % silent.getsockname())
        wait_for("all to be current", LONG, lambda: set(states(c, leader).values()) == {"ready", "current"}, 0.2)
        done = rqctl(c, leader, "status")
        c.check(done.returncode == 0 and "not listed: 11 of 11" in done.stdout and done.stderr == "", "rqctl status: %s" % (done,))


def a_quiet_metered_replica_is_not_offline(c):
    leader = leader_with_table(c)
    replica = replica_of(c, leader, "r1", "-raft-contact-interval", "60s")
    wait_for("the table", LONG, lambda: query(replica, "SELECT count(*) FROM t", "none"))
    c.stays("it is current", 13, lambda: states(c, leader)["r1"] == "current" and not alarms(leader))


def the_alarms_of_a_metered_replica_are_not_those_of_the_cluster(c):
    """The leader hears them rarely, so it may have those of the replica's start for a while."""
    leader = leader_with_table(c)
    with SlowLink(round_trip_ms=300) as link:
        replica = link.replica(c, "r1", [leader], "-raft-contact-interval", "15s")

        def is_current():
            done = rqctl(c, leader, "status")
            c.need("no leader" not in done.stdout + done.stderr, "rqctl status: %s" % (done,))
            return states(c, leader).get("r1") == "current" and done.returncode == 0
        wait_for("the replica to be current", LONG, is_current, 0.05)
        replica.wait_ready(LONG)
        wait_for("its alarms to end at the leader", 30, lambda: not any(
            node.get("alarms") for node in json.loads(ask(leader, "GET", "/status?key=store.nodes").body)), 0.5)


def a_cut_off_replica_blames_its_link(c):
    leader = leader_with_table(c)
    replica_of(c, leader, "r2")
    with SlowLink() as link:
        replica = link.replica(c, "r1", [leader], "-raft-contact-interval", "60s")
        replica.wait_ready(LONG)

        def reachable():
            return [node["id"] for node in document(ask(replica, "GET", "/nodes?ver=2&nonvoters"))["nodes"] if node["reachable"]]
        wait_for("all to be reachable", LONG, lambda: len(reachable()) == 3, 0.1)
        link.stall()
        c.check(reachable() == ["r1"], "it vouches for no other replica: %s" % reachable())
        done = rqctl(c, replica, "status")
        c.check(done.returncode == 1 and done.stdout.startswith("CRITICAL - this node reaches no voter") and "start it" not in done.stderr,
                "rqctl status: %s" % (done,))


def a_replica_asks_the_other_replicas(c):
    leader = leader_with_table(c)
    asked, _, gone = [replica_of(c, leader, name) for name in ("r1", "r2", "r3")]
    gone.stop()
    wait_for("the usage of all that run", LONG, lambda: document(ask(asked, "GET", "/usage"))["missing"] == ["r3"], 0.2)
    c.check(True, "only the offline replica is missing")


def the_only_voter_can_be_drained(c):
    leader = leader_with_table(c)
    replica_of(c, leader, "r1")
    c.check(rqctl(c, leader, "node", "drain").returncode == 0, "the drain ends although no other node can lead")


TESTS = [an_offline_replica_is_a_warning, a_lagging_replica_is_not_ready, hidden_replicas_are_shown_through_the_leader,
         a_quiet_metered_replica_is_not_offline, the_alarms_of_a_metered_replica_are_not_those_of_the_cluster,
         a_cut_off_replica_blames_its_link, a_replica_asks_the_other_replicas, the_only_voter_can_be_drained]

if __name__ == "__main__":
    sys.exit(cases.main(TESTS, cases.Case, cases.arguments(__doc__).parse_args()))
