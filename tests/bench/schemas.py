#!/usr/bin/env python3
"""What a large schema costs sessions and transactions, in CPU time of the node. Exits with 1 if a target is missed."""

import argparse
import os
import statistics
import sys

HERE = os.path.dirname(os.path.abspath(__file__))
sys.path.insert(0, os.path.join(HERE, "../system"))
from cluster_nodes import execute
from databases import report
from rqnode import Node, exit_on_sigterm
from session.hrana import Stream
from session.transactions import Transaction

SMALL, LARGE, OPEN = 200, 2000, 64
# The target for the ratio of the two schemas; None: a write that uses a temporary table still parses the schema (docs/internals/sessions.md#spares).
STATEMENTS = {
    "SELECT count(*) FROM scratch": 1.5,
    "UPDATE scratch SET v = v + 1": 1.5,
    "SELECT name FROM t7 WHERE id = 1": 1.5,
    "INSERT INTO t7(name) VALUES('fiona')": 1.5,
    "INSERT INTO t7(name) SELECT v FROM scratch": None,
}


def cpu_ms(node, count, call):
    before = node.cpu_seconds_exact()
    for _ in range(count):
        call()
    return (node.cpu_seconds_exact() - before) * 1000 / count


def open_transactions(node):
    """CPU time of opening one more transaction, with its first statement."""
    client, opened = node.client(60.0), []
    cost = cpu_ms(node, OPEN, lambda: opened.append(Transaction(node, client, ["SELECT name FROM t7 WHERE id = 1"])))
    for transaction in opened:
        transaction.roll_back()
    return cost


def measure(args, tables):
    node = Node(args.rqd, args.dir)
    try:
        node.start()
        node.wait_ready()
        execute(node, *["CREATE TABLE t%d(id INTEGER PRIMARY KEY, name TEXT NOT NULL, created TEXT, amount REAL)" % i for i in range(tables)],
                params="transaction&timeout=300s", timeout=300)
        stream, costs = Stream(node), {}
        stream.rows("CREATE TEMP TABLE scratch AS SELECT 1 AS v")
        for sql, target in STATEMENTS.items():
            stream.rows(sql)
            costs[sql] = statistics.median(cpu_ms(node, 100 if target else 3, lambda sql=sql: stream.rows(sql)) for _ in range(args.rounds))
        memory_kib = node.pss_kib()
        costs["cold"] = open_transactions(node)
        costs["memory"] = (node.pss_kib() - memory_kib) / 1024 / OPEN
        costs["warm"] = statistics.median(open_transactions(node) for _ in range(args.rounds))
        return costs
    finally:
        node.kill_tree()
        node.remove()


def main():
    exit_on_sigterm()
    parser = argparse.ArgumentParser(description=__doc__)
    parser.add_argument("--rqd", default=os.path.join(HERE, "../../build-package/bin/rqd"))
    parser.add_argument("--rounds", type=int, default=5)
    parser.add_argument("--dir", help="parent of the data directories (default: temporary)")
    args = parser.parse_args()
    small, large, met = measure(args, SMALL), measure(args, LARGE), []
    print("In a session with a temporary table, %d tables compared with %d:" % (LARGE, SMALL))
    for sql, target in STATEMENTS.items():
        ratio, times = large[sql] / small[sql], "%.2f ms and %.2f ms" % (large[sql], small[sql])
        if target is None:
            print("%-52s %8.2f times (no target) %s" % (sql, ratio, times))
        else:
            met.append(report(sql, ratio, "times", target, times))
    met.append(report("Opening one of %d transactions, %d tables" % (OPEN, LARGE), large["warm"], "ms", 1,
                      "the first time: %.1f ms and %.1f MiB" % (large["cold"], large["memory"])))
    return int(not all(met))


if __name__ == "__main__":
    sys.exit(main())
