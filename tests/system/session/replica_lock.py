#!/usr/bin/env python3
"""The write lock excludes the writes of read replicas, but neither waits for replicas nor talks to idle ones."""

import os
import sys
import threading
from concurrent.futures import ThreadPoolExecutor

sys.path.insert(0, os.path.join(os.path.dirname(os.path.abspath(__file__)), ".."))
import cases
from cluster_nodes import PATIENT, ask, execute, query, wait_for
from session.transactions import Transaction
from slow_link import SlowLink

# The lock would wait a tenth of an hour for a node that takes part, and a minute before it counts as silent.
FLAGS = ["-transaction-turn-timeout", "1h", "-transaction-idle-timeout", "1h"]
NEVER_SILENT = ["-raft-heartbeat-timeout", "30s", "-raft-election-timeout", "30s"]
INSERT = "INSERT INTO t(v) VALUES(1)"
LONG = 90.0


def started(c, link, *flags):
    leader = c.node("n1", *FLAGS, *flags)
    leader.wait_ready()
    execute(leader, "CREATE TABLE t(id INTEGER PRIMARY KEY, v)")
    replica = link.replica(c, "r1", [leader], *FLAGS, *flags)
    replica.wait_ready(LONG)
    return leader, replica


def lock(node):
    """Its result depends on every row, so any write that passes the lock makes it conflict."""
    return Transaction(node, None, ["INSERT INTO t(v) SELECT count(*) FROM t RETURNING *"])


def an_idle_replica_is_not_asked(c):
    with SlowLink() as link:
        leader, _ = started(c, link, *NEVER_SILENT)
        link.stall()
        c.check(Transaction(leader, leader.client(20), [INSERT]).commit()[0] == 200, "a transaction commits while the link stalls")


def a_write_of_a_replica_waits_for_the_lock(c):
    with SlowLink(round_trip_ms=20) as link, ThreadPoolExecutor(1) as pool:
        leader, replica = started(c, link, *PATIENT)
        c.need(ask(leader, "PUT", "/databases/other", {}).status == 201, "a second database is created")
        wait_for("it at the replica", LONG, lambda: execute(replica, "CREATE TABLE t(v)", base="/databases/other"))
        held = lock(leader)
        write = pool.submit(execute, replica, INSERT)
        c.stays("the replica's write waits", 1.0, lambda: not write.done())
        execute(replica, INSERT, base="/databases/other")
        c.stays("a write to another database has passed it", 0.5, lambda: not write.done())
        c.check(held.commit()[0] == 200, "the holder commits")
        write.result()
        c.check(query(leader, "SELECT * FROM t") == [(1, 0), (2, 1)], "the write is applied once, after the transaction")


def transactions_and_writes_everywhere_never_conflict(c):
    with SlowLink(round_trip_ms=20) as link:
        leader, replica = started(c, link, *PATIENT)

        def transact(node):
            statuses = [lock(node).commit()[0] for _ in range(15)]
            c.check(set(statuses) == {200}, "transactions at %s commit: %s" % (node.node_id, statuses))

        def write(node):
            for _ in range(15):
                execute(node, INSERT)

        c.at_once([(work, node) for work in (transact, write) for node in (leader, replica)])
        c.check(query(leader, "SELECT count(*) FROM t") == [(60,)], "each is applied once")


def a_far_replica_leaves_time_for_local_writes(c):
    with SlowLink(round_trip_ms=300) as link, ThreadPoolExecutor(1) as pool:
        leader, replica = started(c, link, *PATIENT)
        done = threading.Event()

        def write():
            while not done.is_set():
                execute(leader, "INSERT INTO t(v) VALUES('local')")

        writer = pool.submit(write)
        try:
            ids = []
            for _ in range(4):
                transaction = lock(replica)
                ids.append(transaction.results[0]["values"][0][0])
                c.check(transaction.commit()[0] == 200, "the replica's transaction commits")
        finally:
            done.set()
        writer.result()
        c.check(ids[-1] - ids[0] > 3 * 4, "several local writes fit between two transactions: ids %s" % ids)


TESTS = [an_idle_replica_is_not_asked, a_write_of_a_replica_waits_for_the_lock, transactions_and_writes_everywhere_never_conflict,
         a_far_replica_leaves_time_for_local_writes]

if __name__ == "__main__":
    sys.exit(cases.main(TESTS, cases.Case, cases.arguments(__doc__).parse_args()))
