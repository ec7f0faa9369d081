#!/usr/bin/env python3
"""Leadership returns to the voter with the highest -raft-priority, unless an operator or a fault has moved it."""

import os
import pathlib
import signal
import struct
import subprocess
import sys
import threading

sys.path.insert(0, os.path.join(os.path.dirname(os.path.abspath(__file__)), ".."))
import cases
from cluster_nodes import PATIENT, Refused, ask, document, execute, led, processes, query, signal_all, state_of, wait_for, wait_links
from replication.clocks import another_clock
from session.transactions import Transaction
from slow_link import SlowLink

LONG = 120.0
STABLE = 10.0
INSERT = "INSERT INTO t(v) VALUES(1) RETURNING id"
COUNT = "INSERT INTO t(v) SELECT count(*) FROM t RETURNING *"     # conflicts with any other insert


def started(c, *flags):
    """Returns the cluster, and a follower that has just been restarted with a priority."""
    cluster = c.started(3, [*PATIENT, *flags])
    wait_links(cluster.nodes)
    execute(cluster[0], "CREATE TABLE t(id INTEGER PRIMARY KEY, v)")
    preferred = cluster.followers()[0]
    preferred.stop()
    preferred.command[-1:-1] = ["-raft-priority", "5"]
    preferred.start()
    preferred.wait_ready()
    return cluster, preferred


def wait_leads(nodes, node):
    wait_for("%s leads" % node.node_id, LONG, lambda: led(nodes) is node, 0.1)


def wait_reason(nodes, words):
    def look():
        found = state_of(led(nodes))["preferred_leader"]
        return words in found["reason"] and found
    return wait_for("the reason '%s'" % words, LONG, look, 0.1)


def restart(node):
    node.stop()
    node.start()
    node.wait_ready()


def committed(transaction):
    """Returns the rows that it has inserted."""
    status, answer = transaction.commit()
    if status != 200:
        raise Refused(status, str(answer))
    return 1


def transact_with_lock(node):
    transaction = Transaction(node, None, [COUNT])
    transaction.run("SELECT count(*) FROM t")
    return committed(transaction)


def write(node):
    return len(execute(node, "INSERT INTO t(v) VALUES(0)")["results"])


def read(node):
    return len(query(node, "SELECT 1", "linearizable")) - 1


def returns_under_load(c, nodes, preferred, *works):
    """Each work returns the rows that it has inserted, and runs at every node."""
    done, counts = threading.Event(), []

    def repeat(work, node):
        while not done.wait(0.005):
            counts.append(work(node))

    def watch():
        try:
            wait_leads(nodes, preferred)
            c.stays("it keeps leading", 3, lambda: led(nodes) is preferred)
        finally:
            done.set()

    c.at_once([(watch,), *((repeat, work, node) for node in nodes for work in works)])
    c.check(query(preferred, "SELECT count(*) FROM t") == [(sum(counts),)], "each write is applied once")


def no_request_fails_under_steady_transactions(c):
    cluster, preferred = started(c)
    returns_under_load(c, cluster.nodes, preferred, transact_with_lock, write, read)


def no_request_fails_across_regions(c):
    cluster = c.started(2, PATIENT)
    execute(cluster[0], "CREATE TABLE t(id INTEGER PRIMARY KEY, v)")
    with SlowLink(round_trip_ms=100) as link:
        preferred = link.replica(c, "far", cluster.nodes, *PATIENT, "-raft-priority", "5", voter=True)
        preferred.wait_ready(LONG)
        replica = c.node("r1", *PATIENT, "-raft-non-voter", "-join", cluster[0].raft_address(), start=False)
        link.route(replica.raft_port)
        replica.start()
        replica.wait_ready(LONG)
        returns_under_load(c, [*cluster, preferred, replica], preferred, transact_with_lock, write, read)


def no_request_fails_under_concurrent_transactions(c):
    cluster, preferred = started(c)
    document(ask(preferred, "PUT", "/db/concurrent"))

    def transact(node):
        transaction = Transaction(node, None, [INSERT])
        transaction.run("SELECT 1")
        return committed(transaction)

    returns_under_load(c, cluster.nodes, preferred, transact, transact)     # plain inserts at a follower may cause conflicts at any time


def an_open_transaction_is_awaited(c):
    cluster, preferred = started(c, "-transaction-turn-timeout", "1h", "-transaction-idle-timeout", "1h")
    leader = led(cluster.nodes)
    held = Transaction(leader, None, [COUNT])
    wait_reason(cluster.nodes, "transactions are still open")
    shown = subprocess.run([os.path.join(os.path.dirname(c.args.rqd), "rqctl"), "-H", "%s:%d" % (leader.host, leader.http_port), "status"],
                           capture_output=True, text=True, check=False).stdout
    c.check("Priorities: %s has 5.\nLeadership has not returned to %s: " % (preferred.node_id, preferred.node_id) in shown, "rqctl status says why: " + shown)
    c.check(held.commit()[0] == 200, "it commits")
    wait_leads(cluster, preferred)


def a_manual_transfer_stays(c):
    cluster, preferred = started(c)
    wait_leads(cluster, preferred)
    chosen, third = [node for node in cluster if node is not preferred]
    c.need(ask(third, "POST", "/leader?wait", {"id": chosen.node_id}).status == 200, "a follower passes the request on")
    restart(preferred)
    restart(third)
    wait_reason(cluster.nodes, "manually")
    c.stays("the chosen node leads", 2.5 * STABLE, lambda: led(cluster.nodes) is chosen)
    chosen.stop()
    c.check(led([preferred, third]) is preferred, "a leader that stops hands over to the preferred voter")


def a_drain_and_a_fault_prevent_the_return(c):
    cluster, preferred = started(c)
    wait_leads(cluster, preferred)
    document(ask(preferred, "POST", "/drain"))
    wait_reason(cluster.nodes, "drained")
    gateway = processes(preferred, "rq-gateway")
    document(ask(preferred, "DELETE", "/drain"))
    c.check(wait_reason(cluster.nodes, "long enough")["wait_s"] > STABLE + 1, "the second return waits longer than the first")
    signal_all(gateway, signal.SIGSTOP)
    wait_reason([node for node in cluster if node is not preferred], "gateway")
    signal_all(gateway, signal.SIGCONT)
    wait_leads(cluster, preferred)


def a_handover_for_a_fault_stays(c):
    cluster, preferred = started(c)
    ahead = pathlib.Path(preferred.work_dir, "ahead")
    ahead.write_bytes(struct.pack("q", 0))
    preferred.stop()
    preferred.command[:0] = ["env", "LD_PRELOAD=" + another_clock(c), "CLOCK_AHEAD_FILE=%s" % ahead]
    preferred.start()
    wait_leads(cluster, preferred)
    for seconds, reason in ((60, "clock is wrong"), (0, "because of a fault")):
        with ahead.open("r+b") as file:
            file.write(struct.pack("q", seconds))
        c.check(wait_reason(cluster.nodes, reason)["id"] == preferred.node_id, "the leader says: " + reason)


TESTS = [no_request_fails_under_steady_transactions, no_request_fails_under_concurrent_transactions,
         no_request_fails_across_regions, an_open_transaction_is_awaited, a_manual_transfer_stays, a_drain_and_a_fault_prevent_the_return,
         a_handover_for_a_fault_stays]

if __name__ == "__main__":
    sys.exit(cases.main(TESTS, cases.Case, cases.arguments(__doc__).parse_args()))
