#!/usr/bin/env python3
"""Tenants on a full disk: a drop and a purge work, and free the space. Each node's data is on a tmpfs, which needs root."""

import contextlib
import glob
import http.client
import os
import subprocess
import sys

sys.path.insert(0, os.path.join(os.path.dirname(os.path.abspath(__file__)), ".."))
import cases
import rqproxy
from cluster_net import mounts_missing
from cluster_nodes import led, wait_for
from http_api.base_urls import WRITE, Base, refusal
from http_api.lifecycle import BLOBS, made
from replication import snapshots

LONG, MIB = 60.0, 1 << 20
GROW = "INSERT INTO t(v) VALUES(randomblob(%d))"


class Case(cases.Case):
    def on_small_disks(self, count, *flags):
        for i in range(count):
            node = self.node("n%d" % i, *flags, *(["-join", self.nodes[0].raft_address()] if i else []), start=False)
            os.makedirs(node.data_dir, exist_ok=True)
            subprocess.run(["mount", "-t", "tmpfs", "-o", "size=192m,mode=700", "none", node.data_dir], check=True)
            node.start()
            node.wait_ready(LONG)
        return list(self.nodes)

    def end(self, failed):
        for node in self.nodes:
            node.kill_tree()
            if os.path.ismount(node.data_dir):
                subprocess.run(["umount", "-l", node.data_dir], check=False)
        super().end(failed)


def tenant(nodes, name, mib):
    """Without a history, which a node would give up for space."""
    b = made(nodes[0], name)
    b.json("DELETE", "/db/history")
    b.execute(GROW % (mib * MIB))
    b.number = Base(nodes[0]).json("GET", b.prefix)["id"]
    for node in nodes:
        Base(node, name).values("SELECT count(*) FROM t")
    return b


def fill(nodes):
    for node in nodes:
        with open(os.path.join(node.data_dir, "filler"), "ab", buffering=0) as f, contextlib.suppress(OSError):
            while f.write(bytes(MIB)):
                pass


def has_alarm(node, name):
    return name.encode() in Base(node).ask("GET", "/status?key=alarms").body


def stall(nodes, b):
    """Ends with a committed write that no node has the space to apply."""
    def is_stalled():
        fill(nodes)
        response = b.ask("POST", "/db/execute?timeout=1s", [GROW % (3 * MIB)])
        return refusal(response)[1] == "DISK_FULL" and all(has_alarm(node, "database_disk_full") for node in nodes)
    for _ in range(3):
        wait_for("a stalled writer", LONG, is_stalled, 0.3)


def restart(nodes):
    for node in nodes:
        node.kill_tree()
    fill(nodes)
    for node in nodes:
        node.start()


def purge(c, nodes, at, b):
    for method, path in (("DELETE", b.prefix), ("POST", b.prefix + "/purge")):
        wait_for(method + " " + path, LONG, lambda m=method, p=path: Base(at).ask(m, p + "?timeout=5s", Idempotency_Key=p).status == 200, 0.3)
    for node in nodes:
        files = os.path.join(node.data_dir, "store", "databases", str(b.number))
        c.check(wait_for("the deletion", LONG, lambda f=files: not glob.glob(f + "/*") + glob.glob(f + ".*/*")), "its files are gone")


def recovers(c, nodes, name):
    for node in nodes:
        b = Base(node, name)
        wait_for("a write", LONG, lambda b=b: b.execute(WRITE, params="timeout=5s"), 0.3)
        wait_for("the last trace to go", LONG, lambda n=node: not glob.glob(os.path.join(n.data_dir, "store", "databases", "*.*")))
        c.check(b.values("SELECT name FROM who") == [b.secret] and "is damaged" not in node.log(), "no database is damaged")
    c.check(len({tuple(Base(node, name).values("SELECT length(v) FROM t")) for node in nodes}) == 1, "all nodes have the same rows")


def run(c, count, stalled, restarts=False):
    nodes = c.on_small_disks(count)
    bases = {"old": tenant(nodes, "old", 24), "shop": tenant(nodes, "shop", 0), "default": Base(nodes[0]).fill()}
    stall(nodes, bases[stalled])
    if restarts:
        restart(nodes)
    purge(c, nodes, next((node for node in nodes[1:] if node is not led(nodes)), nodes[0]), bases["old"])
    recovers(c, nodes, "shop")


def another_writer_is_stalled(c):
    run(c, 1, "shop")


def the_default_writer_is_stalled_after_a_restart(c):
    run(c, 1, "default", restarts=True)


def its_own_writer_is_stalled_on_three_nodes(c):
    run(c, 3, "old")


def three_nodes_after_a_restart(c):
    run(c, 3, "shop", restarts=True)


def only_the_log_is_full_behind_a_proxy(c):
    nodes = c.on_small_disks(1)
    old, shop, proxy = tenant(nodes, "old", 24), tenant(nodes, "shop", 0), rqproxy.started(c, nodes)
    for padding in (60000, 1000, 0):
        wait_for("a full log", LONG, lambda n=padding: fill(nodes) or shop.ask("POST", "/db/execute?timeout=2s", ["DELETE FROM t WHERE 0 --" + "x" * n]).status == 503, 0)
    purge(c, nodes, proxy, old)
    recovers(c, nodes, "shop")


def a_crash_before_the_catalog_file_has_the_purge(c):
    """The purge frees too little for the stalled write."""
    nodes = c.on_small_disks(1)
    old, shop = tenant(nodes, "old", 0), tenant(nodes, "shop", 0)
    stall(nodes, shop)
    purge(c, nodes, nodes[0], old)
    nodes[0].kill_tree()
    c.check(glob.glob(os.path.join(nodes[0].data_dir, "store", "databases", "*.purged-*")), "the purge is noted")
    os.remove(os.path.join(nodes[0].data_dir, "filler"))
    nodes[0].start()
    recovers(c, nodes, "shop")
    c.check(3 * MIB in shop.values("SELECT length(v) FROM t"), "the stalled write is applied")


def a_join_while_a_silent_load_keeps_the_tombstone(c):
    """The last catalog file lists the purged database, and the load prevents a newer one."""
    nodes = c.on_small_disks(1, *snapshots.SMALL, "-http-idle-timeout", "1h")
    node, old, shop, loaded = nodes[0], tenant(nodes, "old", 24), tenant(nodes, "shop", 0), tenant(nodes, "loaded", 0)
    padded, created = "DELETE FROM t WHERE 0 --" + "x" * 500000, snapshots.last_index(node)
    wait_for("the log to be dropped", LONG, lambda: shop.execute(padded) and snapshots.first_index(node) > created, 0.05)
    script, before = b"INSERT INTO t(v) VALUES('%s');\n" % (b"loaded" * 1000) * 1000, snapshots.last_index(node)
    with contextlib.closing(http.client.HTTPConnection(node.host, node.http_port, timeout=LONG)) as upload:
        upload.request("POST", loaded.prefix + "/db/load", script[:-100], {"Content-Length": str(len(script))})
        wait_for("the load's first chunks", LONG, lambda: snapshots.last_index(node) > before + 2, 0.1)
        stall(nodes, shop)
        purge(c, nodes, node, old)
        os.remove(os.path.join(node.data_dir, "filler"))
        c.need(glob.glob(os.path.join(node.data_dir, "store", "databases", "*.purged-*")), "the purge is noted")
        joiner = c.node("joiner", "-join", node.raft_address())
        joiner.wait_ready(LONG)
    c.check("Receiving a snapshot" in joiner.log() and "given up" not in node.log(), "the first snapshot succeeds")
    recovers(c, [node, joiner], "shop")


def a_transaction_above_its_size_limit_leaves_space(c):
    """The limit is so high that the write budget allows the transaction."""
    node, = c.on_small_disks(1)
    b = made(node, "shop", size_limit=25 * MIB)
    small, large = (b.ask("POST", "/db/tx", [BLOBS % rows]) for rows in (1000, 10000))
    c.check(small.status == 200 and b"error" not in small.body, "10 MB have space: %s" % small.body)
    c.check(large.status == 404 and b"size limit" in large.body, "100 MB don't: %d %s" % (large.status, large.body))
    tenant([node], "other", 3)


TESTS = [a_transaction_above_its_size_limit_leaves_space, another_writer_is_stalled, the_default_writer_is_stalled_after_a_restart, its_own_writer_is_stalled_on_three_nodes,
         three_nodes_after_a_restart, only_the_log_is_full_behind_a_proxy, a_crash_before_the_catalog_file_has_the_purge,
         a_join_while_a_silent_load_keeps_the_tombstone]

if __name__ == "__main__":
    sys.exit(cases.main(TESTS, Case, cases.arguments(__doc__).parse_args(), lambda test: mounts_missing()))
