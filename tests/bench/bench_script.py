#!/usr/bin/env python3
"""Benchmark of a script of single INSERT statements: by rqsql, and the same file by /db/load, turn by turn. See README.md."""

import argparse
import json
import os
import statistics
import subprocess
import sys
import time

HERE = os.path.dirname(os.path.abspath(__file__))
sys.path.insert(0, os.path.join(HERE, "../system"))
from cluster_nodes import execute, query
from rqnode import HttpFailure, Node, NodeError, exit_on_sigterm

GOAL = 2.0


def by_shell(node, path, args):
    command = [os.path.join(os.path.dirname(args.rqd), "rqsql"), "-H", "127.0.0.1", "-p", str(node.http_port), "-f", path]
    with open(path + ".out", "wb") as out:
        done = subprocess.run(command, stdin=subprocess.DEVNULL, stdout=out, stderr=subprocess.PIPE, text=True, check=False)
    if done.returncode != 0:
        raise NodeError("rqsql: %s" % done.stderr[:300])


def by_load(node, path, _args):
    with open(path, "rb") as f:
        answer = node.client(120).request("POST", "/db/load", f.read())
    if answer.status != 200 or "error" in json.loads(answer.body)["results"][0]:
        raise NodeError("/db/load: %d %r" % (answer.status, answer.body[:300]))


def measure(way, node, path, args):
    """Seconds, the processor time of the node, and that of the shell."""
    execute(node, "DROP TABLE IF EXISTS t", "CREATE TABLE t(id INTEGER PRIMARY KEY, name TEXT, v REAL)")
    node_cpu, shell_cpu, begin = node.cpu_seconds(), sum(os.times()[2:4]), time.monotonic()
    way(node, path, args)
    figures = time.monotonic() - begin, node.cpu_seconds() - node_cpu, sum(os.times()[2:4]) - shell_cpu
    if query(node, "SELECT count(*) FROM t") != [(args.rows,)]:
        raise NodeError("rows are missing")
    return figures


def main():
    parser = argparse.ArgumentParser(description=__doc__)
    parser.add_argument("--rqd", default=os.path.join(HERE, "../../build-package/bin/rqd"), help="the shell lies beside it")
    parser.add_argument("--rows", type=int, default=100000)
    parser.add_argument("--rounds", type=int, default=15)
    parser.add_argument("--dir", help="parent of the data directory (default: temporary)")
    args = parser.parse_args()
    exit_on_sigterm()
    node, found = Node(args.rqd, args.dir), {by_shell: [], by_load: []}
    try:
        node.start()
        node.wait_ready()
        path = os.path.join(node.work_dir, "rows.sql")
        with open(path, "w", encoding="utf-8") as f:
            f.writelines("INSERT INTO t VALUES(%d, 'the name of row %d', %r);\n" % (i, i, i / 7) for i in range(1, args.rows + 1))
        for _ in range(args.rounds):
            for way, figures in found.items():
                figures.append(measure(way, node, path, args))
    finally:
        node.remove()
    medians = {way: [statistics.median(column) for column in zip(*figures)] for way, figures in found.items()}
    print("%-9s %8s %11s %12s" % ("", "seconds", "node CPU s", "shell CPU s"))
    for label, way in (("rqsql", by_shell), ("/db/load", by_load)):
        print("%-9s %8.3f %11.2f %12.2f" % (label, *medians[way]))
    ratio = medians[by_shell][0] / medians[by_load][0]
    print("rqsql takes %.2f times as long (goal: at most %.0f); load average %.1f" % (ratio, GOAL, os.getloadavg()[0]))
    return 0 if ratio <= GOAL else 1


if __name__ == "__main__":
    try:
        sys.exit(main())
    except (NodeError, HttpFailure) as e:
        sys.exit(str(e))
