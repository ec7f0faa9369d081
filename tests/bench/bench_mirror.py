#!/usr/bin/env python3
"""How far a mirror's file is behind the node under load, and what a read from it takes. Probes write a number, and wait
until the file has it: the time from the answer of the write counts."""

import argparse
import json
import os
import sqlite3
import statistics
import subprocess
import sys
import time

HERE = os.path.dirname(os.path.abspath(__file__))
sys.path.insert(0, os.path.join(HERE, "../system"))
from cluster_nodes import execute, wait_for
from rqnode import Node, exit_on_sigterm

ROWS = 200000


def percentile(values, part):
    return sorted(values)[min(len(values) - 1, int(len(values) * part))]


def probe(node, db, seconds):
    """Milliseconds until each write is in the file."""
    client, found, end = node.client(), [], time.monotonic() + seconds
    while time.monotonic() < end:
        execute(node, ["UPDATE probe SET n = ?", len(found) + 1], client=client)
        begin = time.monotonic()
        while db.execute("SELECT n FROM probe").fetchone()[0] <= len(found):
            time.sleep(0.0002)
        found.append((time.monotonic() - begin) * 1000)
        time.sleep(0.005)
    client.close()
    return found


def read_us(db, count=20000):
    begin = time.perf_counter()
    for number in range(count):
        db.execute("SELECT v FROM t WHERE id = ?", (number * 7 % ROWS + 1,)).fetchone()
    return (time.perf_counter() - begin) / count * 1e6


def main():
    parser = argparse.ArgumentParser(description=__doc__.splitlines()[0])
    parser.add_argument("--rqd", default=os.path.join(HERE, "../../build-package/bin/rqd"))
    parser.add_argument("--rates", default="0,1000,5000", help="writes a second beside the probes")
    parser.add_argument("--seconds", type=int, default=10)
    parser.add_argument("--json", help="file for the figures")
    args = parser.parse_args()
    exit_on_sigterm()
    rqctl = os.path.join(os.path.dirname(os.path.abspath(args.rqd)), "rqctl")
    node, mirror, figures = Node(os.path.abspath(args.rqd)), None, {}
    try:
        node.start()
        node.wait_ready()
        execute(node, "CREATE TABLE t(id INTEGER PRIMARY KEY, v TEXT)", "CREATE TABLE probe(n)", "INSERT INTO probe VALUES(0)",
                "WITH RECURSIVE r(n) AS (SELECT 1 UNION ALL SELECT n + 1 FROM r LIMIT %d) INSERT INTO t SELECT n, hex(randomblob(50)) FROM r" % ROWS)
        file = os.path.join(node.work_dir, "app.db")
        mirror = subprocess.Popen([rqctl, "-H", "http://" + node.address(), "mirror", file], stdout=subprocess.DEVNULL)
        wait_for("the first copy", 60, lambda: os.path.exists(file + "-wal"))
        db = sqlite3.connect("file:%s?mode=ro" % file, uri=True, isolation_level=None)
        for rate in map(int, args.rates.split(",")):
            load = rate and subprocess.Popen([rqctl, "-H", "http://" + node.address(), "--json", "bench", "insert", "--rate", str(rate), "--connections", "64",
                                              "--seconds", str(args.seconds + 2)], stdout=subprocess.PIPE, text=True)
            time.sleep(1 if rate else 0)
            behind = probe(node, db, args.seconds)
            figures[rate] = {"median_ms": statistics.median(behind), "p99_ms": percentile(behind, 0.99), "max_ms": max(behind), "probes": len(behind)}
            print("%5d writes/s: %5.1f ms behind, 99th percentile %5.1f ms, most %5.1f ms, %d probes" % (rate, *figures[rate].values()), flush=True)
            if load:
                load.communicate()
        figures["read_us"] = read_us(db)
        print("a row by key, from Python: %.1f us" % figures["read_us"])
    finally:
        if mirror:
            mirror.kill()
        node.kill_tree()
        node.remove()
    if args.json:
        with open(args.json, "w") as f:
            json.dump(figures, f, indent=1)


if __name__ == "__main__":
    main()
