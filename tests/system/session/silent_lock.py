#!/usr/bin/env python3
"""The write lock does not wait for a node that is silent or dead, but it does wait for a slow client.

Every timeout of a transaction is an hour, so a write completes only if the cluster detects the fault.
The pauses are printed, not checked.
"""

import os
import signal
import sys
import time
from concurrent.futures import ThreadPoolExecutor

sys.path.insert(0, os.path.join(os.path.dirname(os.path.abspath(__file__)), ".."))
import cases
import cluster_net
from cluster_nodes import SERVICES, Cluster, Refused, execute, led, processes, query, signal_all, undisturbed, wait_for, wait_links
from rqnode import HttpFailure
from session.transactions import Transaction

FLAGS = ["-transaction-turn-timeout", "1h", "-transaction-idle-timeout", "1h", "-watchdog", "0"]
INSERT = "INSERT INTO t VALUES(1)"
PATIENCE = 120


def started(c):
    network = c.args.network
    cluster = Cluster(c.args.rqd, 3, c.args.dir, [*c.args.flag, *FLAGS], network)
    c.nodes.extend(cluster)
    cluster.start()
    cluster.wait_ready()
    wait_links(cluster.nodes)
    execute(cluster[0], "CREATE TABLE t(a)")
    return cluster


def lock(node, statement=INSERT):
    return Transaction(node, node.client(PATIENCE), [statement])


def abandon(transaction):
    """Rolls back whatever is left of it."""
    try:
        transaction().roll_back()
    except (HttpFailure, Refused):
        pass


def write_and_transact(nodes):
    """Returns the seconds until the first write is done. Elections may refuse a request, so each is repeated."""
    begin = time.monotonic()
    wait_for("a write", PATIENCE, lambda: execute(nodes[0], INSERT))
    pause = time.monotonic() - begin
    for node in nodes:
        wait_for("a transaction", PATIENCE, lambda node=node: lock(node).commit()[0] == 200)
    return pause


def pause_of(name):
    def fault(cluster, node):
        victims = processes(node, name)
        signal_all(victims, signal.SIGSTOP)
        return lambda: signal_all(victims, signal.SIGCONT)
    return fault


def kill_of(name):
    def fault(cluster, node):
        signal_all(processes(node, name), signal.SIGKILL)
        return lambda: None
    return fault


def partition(cluster, node):
    index = cluster.index(node)
    cluster.network.cut(cluster_net.both_ways([index], [i for i in range(len(cluster)) if i != index]))
    return cluster.network.heal


def silences(cluster):
    found = {"pause of " + name: pause_of(name) for name in ("all", *SERVICES)}
    return {**found, "partition": partition} if cluster.network else found


def roles(cluster, leads):
    """The node that fails, and the others."""
    cluster.wait_ready(PATIENCE)
    wait_links(cluster.nodes)
    leader = led(cluster.nodes)
    victim = leader if leads else next(node for node in cluster if node is not leader)
    return victim, [node for node in cluster if node is not victim]


def fail_holder(c, cluster, name, fault, leads):
    victim, others = roles(cluster, leads)
    held = lock(victim, "INSERT INTO t VALUES('held')")
    heal = fault(cluster, victim)
    pause = write_and_transact(others)
    heal()
    print("  %s at a %s: %.2f s" % (name, "leader" if leads else "follower", pause), flush=True)
    cluster.wait_ready(PATIENCE)
    abandon(lambda: held)
    rows = wait_for("a read", PATIENCE, lambda: query(others[0], "SELECT DISTINCT a FROM t"))
    c.check(rows == [(1,)], "%s: only the others' rows are committed: %s" % (name, rows))


def the_holder_falls_silent(c):
    cluster = started(c)
    for name, fault in silences(cluster).items():
        for leads in (False, True):
            fail_holder(c, cluster, name, fault, leads)


def a_service_of_the_holder_is_killed(c):
    cluster = started(c)
    for name in SERVICES:
        for leads in (False, True):
            fail_holder(c, cluster, "kill of " + name, kill_of(name), leads)


def a_queued_node_falls_silent(c):
    cluster = started(c)
    for name, fault in silences(cluster).items():
        victim, others = roles(cluster, False)
        held = lock(others[0])
        with ThreadPoolExecutor(1) as pool:
            queued = pool.submit(lock, victim)
            c.stays("a second transaction waits for the lock", 0.3, lambda queued=queued: not queued.done())
            heal = fault(cluster, victim)
            try:
                held.roll_back()
                pause = write_and_transact(others)
            finally:
                heal()
            abandon(queued.result)
        print("  %s: %.2f s" % (name, pause), flush=True)


def a_slow_client_keeps_the_lock(c):
    cluster = started(c)

    def look(leader):
        holder, writer = [node for node in cluster if node is not leader]
        held = lock(holder)
        with ThreadPoolExecutor(1) as pool:
            write = pool.submit(execute, writer, INSERT)
            time.sleep(3)
            waited = not write.done()
            held.commit()
            write.result()
        return waited

    # A machine that stalls a process for a second makes it silent, but hardly three times in a row.
    c.check(any(undisturbed(cluster.nodes, look) for _ in range(3)), "a write waits for an idle transaction on a healthy node")


def main():
    parser = cases.arguments(__doc__)
    parser.add_argument("--no-partitions", action="store_true", help="omit the faults that need network namespaces")
    args = parser.parse_args()
    if not args.no_partitions and not cluster_net.inside():
        why = cluster_net.missing()
        if why is None:
            cluster_net.enter()
        print("SKIP partitions: %s" % why)
    args.network = cluster_net.Network(3) if cluster_net.inside() else None
    tests = [the_holder_falls_silent, a_service_of_the_holder_is_killed, a_queued_node_falls_silent, a_slow_client_keeps_the_lock]
    return cases.main(tests, cases.Case, args)


if __name__ == "__main__":
    sys.exit(main())
