#!/usr/bin/env python3
"""A fork that one node has no space for: the other databases stay available there, and both remedies work.

That node's named databases are on a tmpfs, which needs root.
"""

import json
import os
import subprocess
import sys

sys.path.insert(0, os.path.join(os.path.dirname(os.path.abspath(__file__)), ".."))
import cases
from cluster_net import mounts_missing
from cluster_nodes import ask, execute, led, query, wait_for

LONG = 120.0
MIB = 1 << 20
SHOP, OTHER = "/databases/shop", "/databases/other"
LARGE_WRITES = 34  # of 1 MiB each: more than a store queues for blocked databases


def store_of(node):
    return json.loads(ask(node, "GET", "/status?key=store", timeout=LONG).body)


def is_blocked(node):
    response = ask(node, "GET", "/status?key=alarms", timeout=LONG)
    return b"database_blocked" in response.body if response.status == 200 else None


def change(c, node, method, path):
    response = ask(node, method, path, timeout=LONG)
    c.need(response.status in (200, 201), "%s %s: %d %s" % (method, path, response.status, response.body[:200]))


def put(node, base, key, padding=0):
    """Idempotent, because a change of leader may leave a write in doubt."""
    sql = "INSERT OR REPLACE INTO t VALUES(%d) -- %s" % (key, "x" * padding)
    wait_for("a write to " + base, LONG, lambda: execute(node, sql, timeout=LONG, base=base))


def rows(node, base):
    return wait_for("a read of " + base, LONG, lambda: query(node, "SELECT count(*) FROM t", "linearizable", base=base))[0][0]


def fill(directory):
    """Leaves enough for the writes of the other databases, but not for a copy."""
    disk = os.statvfs(directory)
    with open(os.path.join(directory, "filler"), "wb") as f:
        os.posix_fallocate(f.fileno(), 0, disk.f_bavail * disk.f_frsize - 7 * MIB)


def block(c, small, healthy, source, name):
    change(c, healthy, "POST", "/databases/%s/fork/%s" % (source, name))
    wait_for("the alarm", LONG, lambda: is_blocked(small), 0.2)
    c.check(b"database %s: cannot be copied" % name.encode() in ask(small, "GET", "/status?key=alarms", timeout=LONG).body, "the alarm names the fork")
    return "/databases/" + name


def others_are_served(c, node, count, when):
    for base in ("", SHOP, OTHER):
        put(node, base, count)
        c.check(rows(node, base) == count, "%s is written and read %s" % (base or "the default database", when))
    c.check(wait_for("/readyz", LONG, lambda: ask(node, "GET", "/readyz").status == 200), "the node is ready " + when)


def free_space_releases_it(c, cluster, small, healthy, directory):
    fork = block(c, small, healthy, "shop", "copy")
    c.check('"copy"' in small.log() and "drop and purge" in small.log(), "the log names the fork and the remedy")
    c.check(wait_for("another leader", LONG, lambda: led(cluster) is not small), "a node that can make backups leads")
    refusal = ask(small, "GET", fork + "/db/query?level=none&timeout=1m&q=SELECT+1", timeout=LONG)
    c.check(refusal.status == 503 and b"disk is full" in refusal.body, "a read of the fork is refused: %s" % refusal.body)
    for key in range(LARGE_WRITES):
        put(healthy, fork, key, MIB)
    wait_for("the fork's queue to be dropped", LONG, lambda: "no longer fit in memory" in small.log(), 0.2)
    c.check(store_of(small)["databases"]["queued_bytes"] < 4 * MIB, "its writes don't count against the stream")
    others_are_served(c, small, 1, "while the fork is blocked")
    c.check(ask(healthy, "GET", fork + "/db/backup", timeout=LONG).status == 200, "another node backs the fork up")

    small.kill_tree()
    small.start()
    wait_for("the alarm after a restart", LONG, lambda: is_blocked(small), 0.2)
    others_are_served(c, small, 2, "after a restart")
    wait_for("the queue to be dropped again", LONG, lambda: store_of(small)["databases"]["queued_bytes"] < 4 * MIB, 0.2)
    put(healthy, fork, LARGE_WRITES)

    os.remove(os.path.join(directory, "filler"))
    c.check(rows(small, fork) == LARGE_WRITES + 1, "with space, the fork has all of its writes and none of its source's")
    wait_for("the end of the alarm", LONG, lambda: is_blocked(small) is False, 0.2)


def a_purge_releases_it(c, small, healthy):
    fork = block(c, small, healthy, "default", "doomed")
    put(healthy, fork, 100)
    others_are_served(c, small, 3, "while a fork of the default database is blocked")
    index = store_of(small)["applied_index"]
    change(c, small, "DELETE", fork)
    change(c, small, "POST", fork + "/purge")
    wait_for("the end of the alarm", LONG, lambda: is_blocked(small) is False, 0.2)
    c.check(wait_for("the floor", LONG, lambda: store_of(small)["checkpoint_index"] > index, 0.2), "the log is released")
    others_are_served(c, small, 4, "after the purge")


def a_fork_without_space_stops_no_other_database(c):
    cluster = c.started(3)
    small = led(cluster)
    healthy = next(node for node in cluster if node is not small)
    directory = os.path.join(small.data_dir, "store", "databases")
    os.mkdir(directory)
    subprocess.run(["mount", "-t", "tmpfs", "-o", "size=%d" % (64 * MIB), "none", directory], check=True)
    try:
        for base in (SHOP, OTHER):
            wait_for("the database", LONG, lambda base=base: ask(healthy, "PUT", base, timeout=LONG).status in (200, 201, 409))
        for base in ("", SHOP, OTHER):
            wait_for("a table", LONG, lambda base=base: execute(healthy, "CREATE TABLE IF NOT EXISTS t(k INTEGER PRIMARY KEY)", base=base))
            rows(small, base)
        metrics = dict(line.rsplit(" ", 1) for line in ask(small, "GET", "/metrics").body.decode().splitlines() if line.startswith("rq_named"))
        c.check(float(metrics["rq_named_databases"]) == 2 and float(metrics["rq_named_databases_size_bytes"]) > 0, "metrics: %s" % metrics)
        fill(directory)
        free_space_releases_it(c, cluster, small, healthy, directory)
        fill(directory)
        a_purge_releases_it(c, small, healthy)
    finally:
        small.kill_tree()
        subprocess.run(["umount", "-l", directory], check=False)


if __name__ == "__main__":
    sys.exit(cases.main([a_fork_without_space_stops_no_other_database], cases.Case, cases.arguments(__doc__).parse_args(), lambda test: mounts_missing()))
