#!/usr/bin/env python3
"""Read replicas that nobody can call: they dial the voters, and only the voters."""

import contextlib
import json
import os
import socket
import subprocess
import sys

sys.path.insert(0, os.path.join(os.path.dirname(os.path.abspath(__file__)), ".."))
import cases
from cluster_nodes import ask, document, execute, led, processes, query, state_of, wait_for
from rqnode import HOST, free_port
from slow_link import SlowLink

LONG = 90.0
TABLE = "CREATE TABLE t(id INTEGER PRIMARY KEY, v)"


def alone(c, *flags):
    leader = c.node("n1", *flags)
    leader.wait_ready(LONG)
    execute(leader, TABLE)
    return leader


def joined(c, name, members, *flags):
    node = c.node(name, "-join", ",".join(m.raft_address() for m in members), *flags)
    node.wait_ready(LONG)
    return node


def behind_nat(c, name, members, *flags, address=None):
    """A replica that advertises an address at which nobody listens."""
    return joined(c, name, members, "-raft-non-voter", "-raft-adv-addr", address or "%s:%d" % (HOST, free_port()), *flags)


def wait_rows(node, count):
    wait_for("%d rows at %s" % (count, node.node_id), LONG, lambda: query(node, "SELECT count(*) FROM t", "none") == [(count,)], 0.05)


def members_at(node):
    return {m["id"]: m for m in document(ask(node, "GET", "/nodes?ver=2&nonvoters"))["nodes"]}


def wait_voter(node, name):
    wait_for("%s as a voter" % name, LONG, lambda: members_at(node).get(name, {}).get("voter"), 0.1)


def rqctl(c, node, *arguments):
    return subprocess.run([os.path.join(os.path.dirname(c.args.rqd), "rqctl"), "-H", node.address(), *arguments], capture_output=True,
                          text=True, timeout=LONG, check=False)


def called_ports(node):
    """The remote ports of the TCP connections that the node's consensus has."""
    pid = processes(node, "rq-consensus")[0].pid
    inodes = set()
    for fd in os.listdir("/proc/%d/fd" % pid):
        with contextlib.suppress(FileNotFoundError):
            inodes.add(os.readlink("/proc/%d/fd/%s" % (pid, fd)))
    with open("/proc/net/tcp") as table:
        rows = [line.split() for line in table][1:]
    return sorted(int(row[2].split(":")[1], 16) for row in rows if "socket:[%s]" % row[9] in inodes and row[3] == "01")


def nobody_calls_a_replica(c):
    cluster = c.started(3)
    leader = led(cluster.nodes)
    execute(leader, TABLE)
    with socket.create_server((HOST, free_port())) as trap:
        trap.setblocking(False)
        address = "%s:%d" % trap.getsockname()
        replicas = [behind_nat(c, name, cluster.nodes[:1], address=address) for name in ("r1", "r2")]    # as in two private networks
        execute(replicas[0], "INSERT INTO t(v) VALUES(1)")
        c.check(query(replicas[1], "SELECT v FROM t", "linearizable") == [(1,)], "a write at one replica is read at the other")
        expected = sorted(2 * [node.raft_port for node in cluster])
        for replica in replicas:
            wait_for("two connections to each voter, and no other", LONG, lambda replica=replica: called_ports(replica) == expected, 0.1)
        for node in (*cluster, *replicas):
            wait_for("all members reachable at " + node.node_id, LONG,
                     lambda node=node: all(m["reachable"] and m["api_addr"] for m in members_at(node).values()), 0.1)
        leader.kill_tree()
        execute(led([node for node in cluster if node is not leader]), "INSERT INTO t(v) VALUES(2)")
        for replica in replicas:
            wait_rows(replica, 2)
        replicas[1].kill_tree()
        wait_for("r1 to see that r2 is gone", LONG, lambda: not members_at(replicas[0])["r2"]["reachable"], 0.1)
        with contextlib.suppress(BlockingIOError):
            c.check(False, "a node has called the replicas' address, from %s:%d" % trap.accept()[1])


def a_replica_behind_nat_gets_a_snapshot(c):
    leader = alone(c, "-raft-log-keep-size", "64KiB")
    for _ in range(40):
        execute(leader, ["INSERT INTO t(v) VALUES(?)", os.urandom(20000).hex()])
    ask(leader, "POST", "/snapshot")
    replica = behind_nat(c, "r1", [leader])
    execute(leader, "INSERT INTO t(v) VALUES(1)")
    wait_rows(replica, 41)
    c.check(leader.log_says('Sending a snapshot to node "r1"', LONG), "the data came as a snapshot")


def promotion_needs_a_reachable_address(c):
    leader = alone(c)
    hidden, reachable = behind_nat(c, "r1", [leader]), joined(c, "r2", [leader], "-raft-non-voter")
    refusal = rqctl(c, leader, "node", "promote", "r1")
    c.check(refusal.returncode != 0 and "cannot reach" in refusal.stderr and "-raft-adv-addr" in refusal.stderr, "refused: %r" % refusal)
    c.check(rqctl(c, hidden, "node", "promote", "r2").returncode == 0, "the reachable replica is promoted")
    c.check([m["id"] for m in members_at(leader).values() if m["voter"]] == ["n1", "r2"], "it alone has become a voter")
    c.check(rqctl(c, leader, "node", "demote", "n1").returncode == 0, "the first voter is demoted")
    execute(hidden, "INSERT INTO t(v) VALUES(1)")
    wait_rows(leader, 1)
    for replica in (leader, hidden):
        wait_for("connections to the voter alone", LONG, lambda replica=replica: called_ports(replica) == 2 * [reachable.raft_port], 0.1)


def a_replica_finds_a_leader_that_joined_while_it_was_away(c):
    first = alone(c)
    replica = behind_nat(c, "r1", [first])
    replica.stop()
    second = joined(c, "n2", [first])
    wait_voter(first, "n2")
    c.need(ask(first, "POST", "/leader?wait=true", {"id": "n2"}).status == 200, "leadership is transferred")
    execute(second, "INSERT INTO t(v) VALUES(1)")
    replica.start()
    wait_rows(replica, 1)
    c.check(led([first, second]) is second, "the leader is the one that the replica's log didn't list")


def a_replica_finds_voters_that_have_replaced_all_others(c):
    """One replica has the new voter in -join. The other finds it at the address of a former replica."""
    first = alone(c)
    ports = free_port(), free_port()
    heir = joined(c, "r0", [first], "-raft-non-voter")
    with SlowLink() as link:
        link.route(ports[1])
        link.route(heir.raft_port)
        by_join = link.replica(c, "r1", [first], "-join", "%s,%s:%d" % (first.raft_address(), HOST, ports[1]))
        by_look = link.replica(c, "r2", [first])
        for replica in (by_join, by_look):
            wait_rows(replica, 0)
        link.cut()
        c.need(rqctl(c, first, "node", "promote", "r0").returncode == 0 and rqctl(c, heir, "node", "remove", "n1", "--yes").returncode == 0,
               "a replica has replaced the voter")
        first.stop()
        by_join.stop()
        execute(heir, "INSERT INTO t(v) VALUES(1)")
        link.heal(new_address=True)
        wait_rows(by_look, 1)
        newcomer = c.node("n2", "-join", heir.raft_address(), ports=ports)
        wait_voter(heir, "n2")
        c.need(rqctl(c, newcomer, "node", "remove", "r0", "--yes").returncode == 0, "a new node has replaced that one")
        heir.stop()
        execute(newcomer, "INSERT INTO t(v) VALUES(2)")
        by_join.start()
        for replica in (by_join, by_look):
            wait_rows(replica, 2)


def recover(c, node):
    node.stop()
    done = subprocess.run([c.args.rqd, "recover", "--yes", "--force", node.data_dir], capture_output=True, text=True, timeout=LONG, check=False)
    c.need(done.returncode == 0, "rqd recover: %r" % done)
    node.start()
    node.wait_ready(LONG)


def wait_left_behind(c, node):
    wait_for(node.node_id + " to learn of the recovery", LONG, lambda: state_of(node).get("left_behind"), 0.1)
    c.check(ask(node, "GET", "/readyz").status == 503, node.node_id + " serves no more")


def a_replica_learns_that_a_voter_was_recovered(c):
    cluster = c.started(3)
    replica = behind_nat(c, "r1", cluster.nodes)
    for node in cluster.nodes[1:]:
        node.kill_tree()
    recover(c, cluster[0])
    wait_left_behind(c, replica)


def all_learn_that_a_replica_was_recovered(c):
    voter = alone(c)
    survivor, hidden = joined(c, "r1", [voter], "-raft-non-voter"), behind_nat(c, "r2", [voter])
    wait_rows(survivor, 0)
    voter.kill_tree()
    recover(c, survivor)
    wait_left_behind(c, hidden)
    voter.start()
    wait_left_behind(c, voter)


def records_cross_the_link_compressed(c):
    leader = alone(c)
    text = json.dumps([{"sensor": "hall-%d" % (i % 7), "celsius": 20 + i % 3} for i in range(10000)])
    with SlowLink() as link:
        replica = link.replica(c, "r1", [leader], "-raft-contact-interval", "15s")
        wait_rows(replica, 0)
        for rows, writer in enumerate((leader, replica)):
            before = link.carried
            execute(writer, ["INSERT INTO t(v) VALUES(?)", text])
            wait_rows(replica, rows + 1)
            c.check(link.carried - before < len(text) / 4, "%d bytes for a write of %d at %s" % (link.carried - before, len(text), writer.node_id))
        c.check(query(replica, "SELECT DISTINCT v FROM t", "none") == [(text,)], "the text is whole")


TESTS = [nobody_calls_a_replica, a_replica_behind_nat_gets_a_snapshot, promotion_needs_a_reachable_address,
         a_replica_finds_a_leader_that_joined_while_it_was_away, a_replica_finds_voters_that_have_replaced_all_others,
         a_replica_learns_that_a_voter_was_recovered, all_learn_that_a_replica_was_recovered, records_cross_the_link_compressed]

if __name__ == "__main__":
    sys.exit(cases.main(TESTS, cases.Case, cases.arguments(__doc__).parse_args()))
