#!/usr/bin/env python3
"""A comparison names each damaged database, and a leader sends no damaged one while another member has an intact copy."""

import os
import signal
import subprocess
import sys
import threading
import time

sys.path.insert(0, os.path.join(os.path.dirname(os.path.abspath(__file__)), ".."))
import cases
from cluster_nodes import led, logical_damage, wait_for
from durability.damaged_pages import BAD_WRITE, DAMAGED, file_of, filled, lead
from http_api.base_urls import WRITE, Base, refusal
from http_api.lifecycle import made
from replication.database_snapshots import Case, compared
from rqnode import Node

LONG = 120.0
LOOKUP = "SELECT id FROM users WHERE email || '!' = 'user150@example.com!'"


def with_shop(c: Case, rows: int = 200) -> list[Node]:
    nodes = list(c.cluster(3, ()))
    made(nodes[0], "shop").execute(
        "CREATE TABLE users(id INTEGER PRIMARY KEY, email TEXT)", "CREATE INDEX emails ON users(email || '!')",
        "INSERT INTO users WITH RECURSIVE n(i) AS (SELECT 1 UNION ALL SELECT i + 1 FROM n LIMIT %d) "
        "SELECT i, 'user' || i || '@example.com' FROM n" % rows)
    made(nodes[0], "other")
    for node in nodes:
        Base(node, "shop").values(LOOKUP)
    return nodes


def break_index(nodes: list[Node]) -> None:
    paths = [file_of(Base(node, "shop")) for node in nodes]
    for node in nodes:
        node.stop(LONG)
    for node, path in zip(nodes, paths, strict=True):
        with logical_damage(os.path.dirname(path)) as f:
            data = f.read()
            f.seek(0)
            f.write(data.replace(b"user150@example.com!", b"user150@Example.com!"))
        node.start()
    for node in nodes:
        node.wait_ready(LONG)


def consistency(c: Case, node: Node) -> subprocess.CompletedProcess[str]:
    return subprocess.run([os.path.join(os.path.dirname(c.args.rqd), "rqctl"), "-H", node.address(), "consistency"],
                          capture_output=True, text=True, timeout=LONG, check=False)


def joined(c: Case, nodes: list[Node]) -> Node:
    joiner = c.joiner("n4", led(nodes))
    wait_for("the snapshot", LONG, lambda: "The database is the snapshot of another node now" in joiner.log())
    joiner.wait_ready(LONG)
    return joiner


def an_index_that_is_broken_everywhere_blocks_no_snapshot(c: Case) -> None:
    nodes = with_shop(c)
    c.drop_log(nodes)
    break_index(nodes)
    told = consistency(c, nodes[1])
    for node in nodes:
        c.check('database "shop" is damaged on node %s: ' % node.node_id in told.stderr, "rqctl names %s: %s" % (node.node_id, told))
    c.check(told.returncode == 1 and "emails" in told.stderr and "No reachable node has an intact copy" in told.stderr, str(told))
    c.check("same content" not in told.stdout and "lagging" not in told.stderr and "other" not in told.stderr.split(), str(told))
    c.check(Base(joined(c, nodes), "shop").values("SELECT count(*) FROM users") == [200], "the new node has the rows")


def a_damaged_leader_sends_no_snapshot(c: Case) -> None:
    nodes = with_shop(c)
    c.drop_log(nodes)
    break_index(nodes[:1])
    lead(nodes, nodes[0])
    found = Base(joined(c, nodes), "shop").values(LOOKUP)
    c.check(found == [150], "the new node's index: %s" % found)
    c.check("is still damaged" not in nodes[0].log(), "the repair has released the snapshot")


def a_comparison_waits_for_a_slow_index_check(c: Case) -> None:
    nodes = with_shop(c, 200000)
    for i in range(12):  # so that checking them takes longer than comparing the rows
        Base(nodes[0], "shop").execute("CREATE INDEX more%d ON users(length(printf('%%.%dc', email)))" % (i, 300 + i))
    Base(nodes[2], "shop").values("SELECT 1")
    break_index(nodes[2:])
    store, done = nodes[2].find("rq-store")[0].pid, threading.Event()

    def slow_down() -> None:
        while not done.is_set():
            os.kill(store, signal.SIGSTOP)
            time.sleep(0.06)
            os.kill(store, signal.SIGCONT)
            time.sleep(0.03)

    brake = threading.Thread(target=slow_down)
    brake.start()
    try:
        found = compared(nodes[0])
    finally:
        done.set()
        brake.join()
    if found["damaged"]:
        damaged = [(d["node"], d["database"], d["repair"]) for d in found["damaged"]]
        c.check(damaged == [(nodes[2].node_id, "shop", "running")], "the comparison: %s" % found)
    else:  # the node was too slow to take part, or has found and repaired the damage by itself
        c.check(found["silent"] or Base(nodes[2], "shop").values(LOOKUP) == [150], "the comparison: %s" % found)


def check_stalled_everywhere(c: Case, nodes: list[Node], b: Base, label: str) -> None:
    path = os.path.relpath(file_of(b), nodes[0].data_dir)
    last = made(nodes[0], "last")
    for node in nodes:
        Base(node, "last").values("SELECT 1")
    for node in nodes:
        node.stop(LONG)
    for node in nodes:
        with open(os.path.join(node.data_dir, path), "r+b") as f:
            f.seek(f.read().index(b"item-002900"))
            f.write(b"I")
        node.start()
    for node in nodes:
        node.wait_ready(LONG)
    b.ask("POST", "/db/execute?timeout=1s", [BAD_WRITE])
    for node in nodes:
        own = Base(node, b.name) if b.prefix else Base(node)
        wait_for("refused writes", LONG, lambda own=own: refusal(own.ask("POST", "/db/execute?timeout=1s", [WRITE])) == DAMAGED)
        lead(nodes, node)
        Base(node, "last").execute(WRITE)
        c.check(Base(node).ask("GET", "/readyz").status == 200, "%s is ready" % node.node_id)
    c.check(last.values("SELECT count(*) FROM t") == [3], "each leader took a write to another database")
    told = consistency(c, nodes[0])
    for node in nodes:
        c.check("%s is damaged on node %s: page " % (label, node.node_id) in told.stderr, "rqctl names %s: %s" % (node.node_id, told))
    c.check(told.returncode == 1 and "lagging" not in told.stderr and "same content" not in told.stdout, str(told))
    c.check(compared(nodes[0])["rows"] >= 3, "the later database is compared")


def a_stalled_database_delays_no_other(c: Case) -> None:
    nodes = list(c.cluster(3, ()))
    check_stalled_everywhere(c, nodes, filled(made(nodes[0], "shop")), 'database "shop"')


def a_stalled_default_database_delays_no_other(c: Case) -> None:
    nodes = list(c.cluster(3, ()))
    check_stalled_everywhere(c, nodes, filled(Base(nodes[0])), "the default database")


TESTS = [a_stalled_database_delays_no_other, a_stalled_default_database_delays_no_other,
         an_index_that_is_broken_everywhere_blocks_no_snapshot, a_damaged_leader_sends_no_snapshot,
         a_comparison_waits_for_a_slow_index_check]

if __name__ == "__main__":
    sys.exit(cases.main(TESTS, Case, cases.arguments(__doc__).parse_args()))
