#!/usr/bin/env python3
"""A SQLite file of several gigabytes is loaded into three nodes, while clients use another database.

No request of those clients fails, no election occurs, and memory stays within its documented limit. This also holds
afterwards, while the nodes delete the load from their logs. Every node then has the file's rows, also after kill -9.
Times and latencies are printed, not checked.
"""

import contextlib
import http.client
import os
import shutil
import sqlite3
import sys
import tempfile
import threading
import time

sys.path.insert(0, os.path.join(os.path.dirname(os.path.abspath(__file__)), ".."))
import cases
from cluster_nodes import Refused, ask, directory_bytes, execute, led, query, service_pids, state_of, wait_for, wait_links

BASE = "/databases/large"
ROW_BYTES = 1024        # in the file, with four rows on a page
MIB, GIB = 1 << 20, 1 << 30
PATIENCE = 3000.0
DISK_FACTOR = 10        # docs/reference/limits.md: three times the load on each node. The file itself takes one more
LOG_LEFT = 256 * MIB
FILL = """CREATE TABLE t(id INTEGER PRIMARY KEY, note TEXT);
WITH RECURSIVE n(i) AS (SELECT 1 UNION ALL SELECT i + 1 FROM n LIMIT %d) INSERT INTO t SELECT i, hex(randomblob(490)) FROM n"""
# It reads the start, the end and a varying position of each row.
SUMMARY = "SELECT count(*), sum(id), sum(length(note)), sum(id % 1009 * (unicode(note) + 3 * unicode(substr(note, -1)) + 7 * unicode(substr(note, 1 + id % 980)))) FROM t"


def make_file(path, size):
    """Returns the result of SUMMARY. The content is random, so that compression saves little."""
    with contextlib.closing(sqlite3.connect(path)) as db:
        db.executescript("PRAGMA journal_mode=OFF; PRAGMA synchronous=OFF;" + FILL % (size // ROW_BYTES))
        return db.execute(SUMMARY).fetchall()


def load(node, path):
    with open(path, "rb") as f, contextlib.closing(http.client.HTTPConnection(node.host, node.http_port, timeout=PATIENCE, blocksize=MIB)) as connection:
        connection.request("POST", BASE + "/db/load", f, {"Content-Length": str(os.path.getsize(path))})
        response = connection.getresponse()
        text = response.read().decode()
    if response.status != 200 or "error" in text:
        raise Refused(response.status, text)


class Others:
    """At each node, one client writes to the default database and one reads it. They never retry."""

    def __init__(self):
        self.over = threading.Event()
        self.seconds, self.failures = {"write": [], "read": []}, []

    def run(self, node, kind):
        with contextlib.closing(node.client()) as client:
            while not self.over.wait(0.05):
                begin = time.monotonic()
                try:
                    if kind == "write":
                        execute(node, "INSERT INTO others VALUES(NULL)", client=client)
                    else:
                        query(node, "SELECT max(id) FROM others", "linearizable", client=client)
                    self.seconds[kind].append(time.monotonic() - begin)
                except cases.STOPS as e:
                    self.failures.append("%s at %s after %.1f s: %s" % (kind, node.node_id, time.monotonic() - begin, e))

    def report(self):
        for kind, seconds in self.seconds.items():
            seconds.sort()
            print("%d other %ss: median %.0f ms, p99 %.0f ms, maximum %.0f ms" % (len(seconds), kind, *(1000 * seconds[int(q * (len(seconds) - 1))] for q in (0.5, 0.99, 1))))


def check_content(c, cluster, summary, writes, when):
    for node in cluster:
        for base, sql, expected in ((BASE, SUMMARY, summary), ("", "SELECT count(*) FROM others", [(writes,)])):
            query(node, "SELECT 1", "linearizable", "timeout=30m", PATIENCE, base=base)
            found = query(node, sql, "none", "timeout=30m&db_timeout=30m", PATIENCE, base=base)
            c.check(found == expected, "%s %s: expected %s, got %s" % (node.node_id, when, expected, found))


def a_large_file_is_loaded(c):
    def watch_memory():
        while not others.over.wait(0.25):
            for node in cluster:
                memory[node].append(1024 * node.pss_kib())

    def operate():
        try:
            wait_for("the other clients to warm up", 60, lambda: len(others.seconds["write"]) > 100, 0.1)
            memory.update({node: [1024 * node.pss_kib()] for node in cluster})
            begin = time.monotonic()
            load(cluster.followers()[0], path)
            print("the load of %.1f GB took %.0f s" % (size / 1e9, time.monotonic() - begin), flush=True)
            wait_for("the logs to shrink", 900, lambda: all(directory_bytes(os.path.join(node.data_dir, "consensus")) < LOG_LEFT for node in cluster), 1)
            print("the logs were small again after %.0f s" % (time.monotonic() - begin), flush=True)
        finally:
            others.over.set()

    with tempfile.TemporaryDirectory(prefix="rqtest-", dir=c.args.dir) as directory:
        path = os.path.join(directory, "load.db")
        summary = make_file(path, int(c.args.gigabytes * 1e9))
        size, cluster, others = os.path.getsize(path), c.started(3), Others()
        wait_links(cluster)
        c.need(ask(cluster[0], "PUT", BASE).status == 201, "the database is created")
        execute(cluster[0], "CREATE TABLE others(id INTEGER PRIMARY KEY)")
        pids, term = service_pids(cluster), state_of(led(cluster))["term"]
        memory = {node: [] for node in cluster}     # the first sample is from just before the load
        c.at_once([(operate,), (watch_memory,), *((others.run, node, kind) for node in cluster for kind in others.seconds)])
    others.report()
    c.check(not others.failures, "%d other requests failed: %s" % (len(others.failures), others.failures[:5]))
    c.check(state_of(led(cluster))["term"] == term, "no election")
    c.check(service_pids(cluster) == pids, "no service has restarted")
    for node in cluster:
        growth, limit = max(memory[node]) - memory[node][0], 32 * MIB + 4 * MIB * size // GIB
        text = "memory of %s grew by %d MiB of %d allowed; %.0f CPU-seconds" % (node.node_id, growth // MIB, limit // MIB, node.cpu_seconds())
        print(text)
        c.check(growth <= limit, text)
    writes = len(others.seconds["write"])
    check_content(c, cluster, summary, writes, "after the load")
    cluster.kill()
    cluster.start()
    print("after kill -9, all nodes were ready in %.1f s" % cluster.wait_ready())
    check_content(c, cluster, summary, writes, "after kill -9")


def why_not(args):
    needed, free = DISK_FACTOR * args.gigabytes, shutil.disk_usage(args.dir or tempfile.gettempdir()).free / 1e9
    return "needs %.0f GB of free disk space, and has %.0f GB; --dir names another directory" % (needed, free) if free < needed else None


if __name__ == "__main__":
    parser = cases.arguments(__doc__)
    parser.add_argument("--gigabytes", type=float, default=5)
    arguments = parser.parse_args()
    sys.exit(cases.main([a_large_file_is_loaded], cases.Case, arguments, lambda _: why_not(arguments)))
