#!/usr/bin/env python3
"""Offline read replicas count toward the feature level, whichever voter leads. Replicas of 0.6 respect the write lock."""

import os
import sys
from concurrent.futures import ThreadPoolExecutor

sys.path.insert(0, os.path.join(os.path.dirname(os.path.abspath(__file__)), ".."))
import cases
from cluster_nodes import PATIENT, ask, execute, led, query, state_of, wait_for, wait_links
from replication.dialing_replicas import called_ports, members_at
from replication.upgrade import RELEASED, build_released
from session.transactions import Transaction

LONG = 90.0
OLD_LEVEL = 7
INSERT = "INSERT INTO t SELECT count(*) FROM t RETURNING *"


def with_old_replica(c, *flags):
    """A cluster at a newer level would not admit it, so all nodes begin with 0.6."""
    old = os.path.join(build_released(RELEASED["0.6"]), "rqd")
    nodes = []
    for name in ("n1", "n2", "n3", "r1"):
        node = c.node(name, *PATIENT, *flags, *(["-join", nodes[0].raft_address()] if nodes else []),
                      *(["-raft-non-voter"] if name == "r1" else []), start=False)
        node.command[0] = old
        node.start()
        node.wait_ready(LONG)
        nodes.append(node)
    execute(nodes[0], "CREATE TABLE t(v)")
    for node in nodes[:3]:
        upgrade(c, node)
    wait_links(nodes)
    return nodes[:3], nodes[3]


def upgrade(c, node):
    node.stop()
    node.command[0] = c.args.rqd
    node.start()
    node.wait_ready(LONG)


def level_of(node):
    return state_of(node)["feature_level"]


def make_leader(voters, node):
    wait_for("%s leads" % node.node_id, LONG, lambda: led(voters) is node or ask(node, "POST", "/leader?wait", {"id": node.node_id}) is None, 0.2)


def a_voter_that_missed_the_upgrade_keeps_the_level(c):
    voters, replica = with_old_replica(c)
    absent, *others = voters
    absent.stop()
    upgrade(c, replica)
    wait_for("the new level", LONG, lambda: level_of(led(others)) > OLD_LEVEL)
    wait_for("a write", LONG, lambda: execute(led(others), INSERT))
    replica.stop()
    absent.start()
    wait_for("the level at the voter that was down", LONG, lambda: level_of(absent) > OLD_LEVEL)
    absent.stop()
    absent.start()
    make_leader(voters, absent)
    c.check(level_of(absent) > OLD_LEVEL, "it keeps the level after a restart, and as the leader")


def a_new_voter_counts_a_replica_that_it_never_met(c):
    voters, replica = with_old_replica(c)
    replica.stop()
    new = c.node("n4", *PATIENT, "-join", voters[0].raft_address())
    new.wait_ready(LONG)
    make_leader([*voters, new], new)
    c.check(level_of(new) == OLD_LEVEL, "the level stays")
    execute(new, INSERT)
    replica.start()
    wait_for("the write at the old replica", LONG, lambda: query(replica, "SELECT count(*) FROM t", "none") == [(1,)])


def an_old_replica_respects_the_lock(c):
    voters, replica = with_old_replica(c, "-transaction-turn-timeout", "1h")
    for holder, writer in ((voters[0], replica), (replica, voters[0])):
        held = Transaction(holder, None, [INSERT])
        with ThreadPoolExecutor(2) as pool:
            write = pool.submit(execute, writer, INSERT)
            transaction = pool.submit(lambda writer=writer: Transaction(writer, None, [INSERT]).commit()[0])
            c.stays("both wait", 1.5, lambda write=write, transaction=transaction: not write.done() and not transaction.done())
            c.check((held.commit()[0], transaction.result()) == (200, 200) and write.result(), "nothing conflicts")


def the_mesh_ends_with_the_upgrade(c):
    """In any order, each step leaves every member connected and writable."""
    nodes = {}
    for name in ("n1", "n2", "n3", "r1", "r2"):
        node = c.node(name, *PATIENT, *(["-join", nodes["n1"].raft_address()] if nodes else []), *["-raft-non-voter"] * (name[0] == "r"), start=False)
        node.command[0] = os.path.join(build_released(RELEASED["0.6"]), "rqd")
        node.start()
        node.wait_ready(LONG)
        nodes[name] = node
    execute(nodes["n1"], "CREATE TABLE t(v)")
    for step, name in enumerate(("r1", "n1", "n2", "r2", "n3")):
        upgrade(c, nodes[name])
        for node in nodes.values():
            wait_for("all members reachable at " + node.node_id, LONG, lambda node=node: all(m["reachable"] for m in members_at(node).values()), 0.1)
            execute(node, ["INSERT INTO t VALUES(?)", "compressible " * 100])
        counts = [query(node, "SELECT count(*) FROM t", "linearizable") for node in nodes.values()]
        c.check(counts == [[(5 * step + 5,)]] * 5, "after the upgrade of %s: %s" % (name, counts))
    to_voters = sorted(2 * [nodes[name].raft_port for name in ("n1", "n2", "n3")])
    for name in ("r1", "r2"):
        wait_for("connections to the voters alone", LONG, lambda name=name: called_ports(nodes[name]) == to_voters, 0.1)
        wait_for("the new level at " + name, LONG, lambda name=name: level_of(nodes[name]) > OLD_LEVEL)


if __name__ == "__main__":
    sys.exit(cases.main([a_voter_that_missed_the_upgrade_keeps_the_level, a_new_voter_counts_a_replica_that_it_never_met,
                         an_old_replica_respects_the_lock, the_mesh_ends_with_the_upgrade], cases.Case, cases.arguments(__doc__).parse_args(),
                        lambda _: None if build_released(RELEASED["0.6"]) else "this clone lacks the commit of version 0.6"))
