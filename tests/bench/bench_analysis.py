#!/usr/bin/env python3
"""Benchmark of queries that read many rows: through the HTTP API, in the sqlite3 shell, in another server of the same interface and in
PostgreSQL, turn by turn, on the same rows; and what other clients wait for meanwhile. See README.md."""

import argparse
import os
import resource
import shutil
import statistics
import subprocess
import sys
import tempfile
import threading
import time

HERE = os.path.dirname(os.path.abspath(__file__))
sys.path.insert(0, os.path.join(HERE, "../system"))
from bench import BenchError
from cluster_nodes import ask, execute, query
from postgres import Postgres, PostgresError, programs
from rqnode import HttpFailure, Node, NodeError, exit_on_sigterm

SCHEMA = (
    "CREATE TABLE sale(id INTEGER PRIMARY KEY, shop INTEGER, item TEXT, price REAL, more TEXT)",
    "INSERT INTO sale WITH RECURSIVE n(i) AS (SELECT 1 UNION ALL SELECT i + 1 FROM n LIMIT %d) "
    "SELECT i, i * 7919 %% 1000, 'item ' || (i * 31 %% 5000), i * 0.5, json_object('size', i %% 90, 'tag', 'tag' || (i %% 7)) FROM n",
    "CREATE TABLE shop(id INTEGER PRIMARY KEY, city TEXT)",
    "INSERT INTO shop WITH RECURSIVE n(i) AS (SELECT 0 UNION ALL SELECT i + 1 FROM n LIMIT 1000) SELECT i, 'city ' || (i % 50) FROM n",
)
TEXT_SCHEMA = (
    "CREATE VIRTUAL TABLE text USING fts5(item, content='')",
    "INSERT INTO text(rowid, item) SELECT id, item || ' ' || more FROM sale",
)

CASES = {
    "scan with aggregate": "SELECT count(*), sum(price), max(item) FROM sale",
    "GROUP BY": "SELECT shop, count(*), sum(price), max(item) FROM sale GROUP BY shop",
    "count(DISTINCT)": "SELECT count(DISTINCT item) FROM sale",
    "join": "SELECT city, sum(price) FROM sale JOIN shop ON shop.id = sale.shop GROUP BY city",
    "ORDER BY ... LIMIT": "SELECT id, item FROM sale ORDER BY price DESC, item LIMIT 10",
    "window function": "SELECT max(r) FROM (SELECT rank() OVER (PARTITION BY shop ORDER BY price) r FROM sale)",
    "JSON": "SELECT more ->> 'tag', avg(more ->> 'size') FROM sale GROUP BY 1",
    "full text": "SELECT count(*), sum(rank) FROM text WHERE text MATCH 'item AND tag3'",
    "join without index": "SELECT count(*), max(late.item) FROM sale JOIN sale late ON late.price = sale.price + 1",
}

# With the extension sqlite-vec: windows of one row of numbers, each a step further, as vectors of 384 dimensions.
VECTOR_SCHEMA = (
    "CREATE TABLE document(id INTEGER PRIMARY KEY, place BLOB)",
    "CREATE TABLE numbers AS WITH RECURSIVE n(i) AS (SELECT 1 UNION ALL SELECT i + 1 FROM n LIMIT %d + 384) "
    "SELECT vec_f32(json_group_array((i * 7919 %% 10007) / 10007.0)) AS bytes FROM n",
    "INSERT INTO document WITH RECURSIVE n(i) AS (SELECT 1 UNION ALL SELECT i + 1 FROM n LIMIT %d) "
    "SELECT i, substr(bytes, 4 * i + 1, 4 * 384) FROM n, numbers",
    "DROP TABLE numbers",
    "CREATE VIRTUAL TABLE near USING vec0(place float[384])",
    "INSERT INTO near(rowid, place) SELECT id, place FROM document",
)
VECTOR_CASES = {
    "vectors, distance": "SELECT id, vec_distance_cosine(place, (SELECT place FROM document WHERE id = 77)) d FROM document ORDER BY d LIMIT 10",
    "vectors, vec0": "SELECT rowid, distance FROM near WHERE place MATCH (SELECT place FROM document WHERE id = 77) AND k = 10",
}


POSTGRES_SCHEMA = """
CREATE TABLE sale(id INTEGER PRIMARY KEY, shop INTEGER, item TEXT, price DOUBLE PRECISION, more JSON);
INSERT INTO sale SELECT i, i * 7919::bigint %% 1000, 'item ' || (i * 31 %% 5000), i * 0.5,
  json_build_object('size', i %% 90, 'tag', 'tag' || (i %% 7)) FROM generate_series(1, %d) i;
CREATE TABLE shop(id INTEGER PRIMARY KEY, city TEXT);
INSERT INTO shop SELECT i, 'city ' || (i %% 50) FROM generate_series(0, 999) i;
"""

# Where it has other words for the same; None: it has none.
POSTGRES_CASES = {
    "window function": "SELECT max(r) FROM (SELECT rank() OVER (PARTITION BY shop ORDER BY price) r FROM sale) ranks",
    "JSON": "SELECT more ->> 'tag', avg((more ->> 'size')::integer) FROM sale GROUP BY 1",
    "full text": None,
    **dict.fromkeys(VECTOR_CASES),
}

CROWD = 4 # analytic queries at a time, while others read and write


class Server:
    def __init__(self, binary, folder, args):
        self.node = Node(binary, folder, flags=["-extensions-path", args.vec0] if args.vec0 else [])
        self.node.start()
        self.node.wait_ready()
        for schema, rows, wanted in ((SCHEMA, args.rows, True), (TEXT_SCHEMA, 0, "full text" in args.cases),
                                     (VECTOR_SCHEMA, args.vectors, args.cases & VECTOR_CASES.keys())):
            for sql in schema if wanted else ():
                execute(self.node, sql % rows if "%d" in sql else sql, timeout=120.0)

    def run(self, name, times):
        cpu, start = self.node.cpu_seconds_exact(), time.monotonic()
        for _ in range(times):
            if not query(self.node, CASES[name], "none"):
                raise BenchError("no rows: %s" % name)
        return (self.node.cpu_seconds_exact() - cpu) / times * 1000, (time.monotonic() - start) / times * 1000

    def copy(self, path):
        with open(path, "wb") as f:
            f.write(ask(self.node, "GET", "/db/backup").body)

    def waits(self, seconds, rows):
        """How long one client waits for a write, and for a read by key, turn by turn: ms."""
        client, found = self.node.client(), {"write": [], "read by key": []}
        end, n = time.monotonic() + seconds, 0
        while time.monotonic() < end:
            n += 1
            start = time.monotonic()
            execute(self.node, ["UPDATE shop SET city = ? WHERE id = ?", "city %d" % n, n % 1000], client=client)
            middle = time.monotonic()
            if not query(self.node, "SELECT item FROM sale WHERE id = %d" % (n * 7919 % rows + 1), "weak", client=client):
                raise BenchError("a row is missing")
            found["write"].append((middle - start) * 1000)
            found["read by key"].append((time.monotonic() - middle) * 1000)
        client.close()
        return found

    def waits_in_a_crowd(self, seconds, rows):
        over, counts = threading.Event(), [0] * CROWD

        def analyse(place):
            client = self.node.client(60.0)
            while not over.is_set():
                query(self.node, CASES["GROUP BY"], "none", client=client, timeout=60.0)
                counts[place] += 1
            client.close()

        threads = [threading.Thread(target=analyse, args=(place,)) for place in range(CROWD)]
        for thread in threads:
            thread.start()
        time.sleep(0.5)
        try:
            return self.waits(seconds, rows), sum(counts) / (seconds + 0.5)
        finally:
            over.set()
            for thread in threads:
                thread.join()

    def stop(self):
        self.node.stop()
        self.node.remove()


class Shell:
    """One process for all runs of a query; what its start takes is left out."""

    def __init__(self, program, path, vec0):
        self.command = [program, path]
        if vec0:
            self.command += ["-cmd", ".load " + os.path.join(vec0, "vec0")]

    def once(self, sql, times):
        before, start = resource.getrusage(resource.RUSAGE_CHILDREN), time.monotonic()
        out = subprocess.run(self.command, input=(sql + ";\n") * times, text=True, stdout=subprocess.DEVNULL, stderr=subprocess.PIPE, check=False)
        if out.returncode != 0:
            raise BenchError("%s: %s" % (self.command[0], out.stderr))
        after = resource.getrusage(resource.RUSAGE_CHILDREN)
        return after.ru_utime + after.ru_stime - before.ru_utime - before.ru_stime, time.monotonic() - start

    def run(self, name, times):
        first, all_of_them = self.once(CASES[name], 1), self.once(CASES[name], times + 1)
        return tuple((b - a) / times * 1000 for a, b in zip(first, all_of_them))


class PostgresPeer:
    """Its time alone: its processes come and go."""

    def __init__(self, folder, rows):
        self.server = Postgres(folder, POSTGRES_SCHEMA % rows)
        self.server.sql("VACUUM ANALYZE")

    def once(self, sql, times):
        start = time.monotonic()
        self.server.sql((sql + ";\n") * times)
        return time.monotonic() - start

    def run(self, name, times):
        sql = POSTGRES_CASES.get(name, CASES[name])
        return None if sql is None else (None, (self.once(sql, times + 1) - self.once(sql, 1)) / times * 1000)

    def stop(self):
        self.server.stop()


def compare(servers, args):
    """Of each case the median times, and rq's speed beside the others."""
    print("%-20s  %s" % ("ms by the clock (CPU)", "  ".join("%17s" % label for label in servers)) + "  rq's speed beside each: by the clock (CPU)")
    for name in CASES:
        if name not in args.cases:
            continue
        runs = {label: [] for label in servers}
        for _ in range(args.rounds):
            for label, server in servers.items():
                runs[label].append(server.run(name, args.times))
        medians = {label: None if None in found else [None if None in values else statistics.median(values) for values in zip(*found)]
                   for label, found in runs.items()}

        def show(label, form, value):
            cpu, clock = medians[label] or (None, None)
            return "-" if clock is None else form % value(clock, 1) + (" (" + form % value(cpu, 0) + ")" if cpu is not None else "")

        times = ["%17s" % show(label, "%.1f", lambda ms, _: ms) for label in servers]
        ratios = ["%s %s" % (label, show(label, "%.2f", lambda ms, which: ms / medians["rq"][which])) for label in servers if label != "rq"]
        print("%-20s  %s  %s" % (name, "  ".join(times), ", ".join(ratios)), flush=True)


def show_waits(label, server, args):
    alone = server.waits(args.seconds, args.rows)
    crowded, rate = server.waits_in_a_crowd(args.seconds, args.rows)
    for what in alone:
        median, last = ([statistics.quantiles(found[what], n=100)[at] for found in (alone, crowded)] for at in (49, 98))
        print("%-5s %-12s alone: median %.2f ms, 99th percentile %.2f ms; while %d GROUP BY run (%.1f/s): %.2f ms, %.2f ms" % (
            label, what, median[0], last[0], CROWD, rate, median[1], last[1]), flush=True)


def main():
    exit_on_sigterm()
    parser = argparse.ArgumentParser(description=__doc__)
    parser.add_argument("--rqd", default=os.path.join(HERE, "../../build-package/bin/rqd"))
    parser.add_argument("--shell", default="sqlite3", help="the sqlite3 shell, best of the same version")
    parser.add_argument("--peer", help="another server's program, to compare with")
    parser.add_argument("--rows", type=int, default=200000)
    parser.add_argument("--vec0", help="folder with vec0.so alone: the cases with vectors, too")
    parser.add_argument("--vectors", type=int, default=20000)
    parser.add_argument("--cases", help="these alone, separated by '; '")
    parser.add_argument("--rounds", type=int, default=5)
    parser.add_argument("--times", type=int, default=5, help="runs of a query in a round")
    parser.add_argument("--seconds", type=float, default=5.0, help="for each look at what other clients wait for; 0: none")
    parser.add_argument("--dir", help="parent of the data directories (default: temporary)")
    args = parser.parse_args()
    if args.vec0:
        CASES.update(VECTOR_CASES)
    args.cases = set(args.cases.split("; ") if args.cases else CASES)
    if args.cases - CASES.keys():
        parser.error("unknown cases: %s" % args.cases)
    folder = tempfile.mkdtemp(prefix="rqbench-", dir=args.dir)
    started = []
    try:
        servers = {"rq": Server(args.rqd, folder, args)}
        started.append(servers["rq"])
        servers["rq"].copy(os.path.join(folder, "copy.sqlite"))
        servers["shell"] = Shell(args.shell, os.path.join(folder, "copy.sqlite"), args.vec0)
        if args.peer:
            servers["peer"] = Server(args.peer, folder, args)
            started.append(servers["peer"])
        if programs():
            servers["PostgreSQL"] = PostgresPeer(folder, args.rows)
            started.append(servers["PostgreSQL"])
        compare(servers, args)
        for label in ("rq", "peer") if args.seconds > 0 else ():
            if label in servers:
                show_waits(label, servers[label], args)
    except (BenchError, NodeError, PostgresError, HttpFailure) as e:
        print("stopped: %s" % e, file=sys.stderr)
        return 1
    finally:
        for server in started:
            server.stop()
        shutil.rmtree(folder, ignore_errors=True)
    return 0


if __name__ == "__main__":
    sys.exit(main())
