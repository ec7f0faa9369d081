"""Limits of clusters, and of the services' sockets."""

import json

import zmq

from replication import witness
from cluster_nodes import PATIENT, Cluster, led, query, wait_for
from limit_case import KIB, MIB, PATIENCE, REFUSAL, error_of, finish, frozen, get, post, row, write
from change_history.subscribers import Subscriber
from operating.zeromq import Peer

LARGE = ["REPLACE INTO t VALUES(1, length(?))", "x" * (4 * MIB - KIB)]    # grows the log, but not the database


def wait_for_voters(node, count):
    wait_for("%d voters" % count, REFUSAL, lambda: get(node, "/nodes").body.count(b'"voter":true') == count, 0.2)


def members(c):
    """The list of so many members needs a long segment header. The last voter gets it with a snapshot, and restarts with it."""
    def join(name, *flags):
        return c.node(name, *settings, "-join", first.raft_address(), *flags)

    settings = (*PATIENT, "-raft-log-keep-size", "512KiB", "-join-attempts", "100")
    first = c.single(*settings)
    nodes = [first]
    for i in range(2, 125):
        nodes.append(join("a-node-at-a-distant-site-%d" % i, *["-raft-non-voter"] * (i > 14)))
        if i <= 14 or i % 10 == 4:
            for node in nodes[-10:]:
                node.wait_ready(PATIENCE)
    refused = join("replica111", "-raft-non-voter")
    c.check(refused.log_says("the cluster has 110 read replicas, which is the most", REFUSAL), "replica 111 is not refused")
    refused.kill_tree()
    post(first, "/snapshot", None)
    last = join("voter15")
    wait_for_voters(first, 15)
    c.check(join("voter16").log_says("the cluster has 15 voters, which is the most", REFUSAL), "voter 16 is not refused")
    write(nodes[-1], "INSERT INTO t(v) VALUES(125)")
    nodes.append(last)
    for node in (last, nodes[-2], nodes[1]):
        node.kill_tree()
        node.start()
        node.wait_ready(PATIENCE)
    c.equal("members that have the write", sum(query(node, "SELECT v FROM t", "linearizable") == [(125,)] for node in nodes), 125)


def log_for_an_absent_member(c):
    """A node keeps its past states if it catches up from the log, and loses them if it receives a snapshot."""
    cluster = c.started(3, PATIENT)
    leader = led(cluster.nodes)
    absent = next(node for node in cluster if node is not leader)
    write(leader, "CREATE TABLE t(id INTEGER PRIMARY KEY, v)")
    for mebibytes, expected in ((480, 200), (640, 410)):
        absent.stop()
        index = write(leader, "CREATE TABLE before_%d(x)" % mebibytes)
        for _ in range(mebibytes // 4):
            write(leader, LARGE)
        write(leader, "REPLACE INTO t VALUES(2, %d)" % mebibytes)
        post(leader, "/snapshot")
        absent.start()
        absent.wait_ready(PATIENCE)
        c.equal("the last write of %d MiB" % mebibytes, row(absent, "SELECT v FROM t WHERE id = 2", "level=linearizable"), [mebibytes])
        c.equal("a past state after %d MiB" % mebibytes, post(absent, "/db/query?as_of=%d" % index, ["SELECT 1"]).status, expected)


def writes_that_wait_for_the_log(c):
    """The leader of two voters keeps its role while the other one is stopped, and can commit nothing."""
    flags = ["-watchdog", "0", "-raft-heartbeat-timeout", "1m", "-raft-election-timeout", "1m", "-raft-leader-lease-timeout", "1m"]
    node = c.single(*flags)
    other = c.node("n2", *flags, "-join", node.raft_address())
    wait_for_voters(node, 2)
    body = json.dumps([["INSERT INTO t(v) VALUES(?)", "x" * (4 * MIB - KIB)]])
    with frozen(other, "rq-consensus"):
        waiting = c.one_too_many([c.begin(node, "POST", "/db/execute?timeout=20m", body) for _ in range(17)], "too many requests are waiting for the log")
    c.equal("errors of the 64 MiB that waited", {error_of(finish(connection)) for connection in waiting}, {None})
    c.equal("rows", row(node, "SELECT count(*), sum(length(v)) FROM t"), [16, 16 * (4 * MIB - KIB)])


def witness_log(c):
    def insert(size):
        return post(leader, "/db/execute", [["INSERT INTO t(v) VALUES(?)", "x" * size]])

    cluster = Cluster(c.args.rqd, 3, c.args.dir, [*c.args.flag, *PATIENT])
    c.nodes.extend(cluster)
    cluster[2].command[-1:-1] = ["-witness", "-witness-full", "stop"]
    cluster.start()
    cluster.wait_ready(REFUSAL, cluster[:2])
    write(cluster[0], "CREATE TABLE t(id INTEGER PRIMARY KEY, v)")
    leader, other = witness.Case.whole(cluster[:2])
    other.kill_tree()
    witness.wait_writes(leader, "witness")
    c.refused("a write above 4 MiB", insert(4 * MIB + 1), 503, "a write may have 4 MiB while it needs the witness")
    c.accepted("a write of nearly 4 MiB", insert(4 * MIB - KIB))
    size = 4 * MIB - KIB
    while (response := insert(32 * KIB)).status == 200 and size < 100 * MIB:
        size += 32 * KIB
    c.check(34 * MIB <= size <= 42 * MIB, "the witness took %d bytes" % size)    # it counts whole files of 2 MiB
    c.refused("the next write", response, 503, "-witness-full stop")
    leader.kill_tree()
    other.start()
    found = wait_for("the other full node", REFUSAL, lambda: query(other, "SELECT sum(length(v)) FROM t"), 0.2)
    c.equal("bytes that it got from the witness", found, [(size,)])


def clients_of_a_socket(c):
    """The node's own services count as clients. The oldest other client makes room for a new one."""
    node = c.single()
    peers = []
    for _ in range(64):
        peers.append(c.resources.enter_context(Peer(node, "store", reconnect_ivl=-1)))
        c.need(peers[-1].is_answered(), "client %d gets no response" % len(peers))
    for peer in peers[:4]:
        peer.socket.rcvtimeo = peer.socket.sndtimeo = 2000
    c.check(not peers[0].is_answered(), "the oldest of 64 clients is still connected")
    c.equal("the 60 newest clients that get a response", sum(peer.is_answered() for peer in peers[4:]), 60)


def topics_of_a_subscriber(c):
    node = c.single()
    finish(c.begin(node, "PUT", "/db/changes"))
    topics = ["%04d" % i * 250 for i in range(65)]    # each takes 8 more bytes
    subscriber = c.resources.enter_context(Subscriber(node, *topics, "t", reconnect_ivl=-1))
    wait_for("a change", REFUSAL, lambda: write(node, "INSERT INTO t(v) VALUES(1)") and not subscriber.is_silent())
    monitor = c.resources.enter_context(subscriber.socket.get_monitor_socket(zmq.EVENT_DISCONNECTED))
    subscriber.socket.subscribe("x" * 1000)
    c.check(monitor.poll(1000 * REFUSAL), "a subscriber with more than 64 KiB of topics stays connected")


TESTS = [members, log_for_an_absent_member, writes_that_wait_for_the_log, witness_log, clients_of_a_socket, topics_of_a_subscriber]
