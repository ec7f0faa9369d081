#!/usr/bin/env python3
"""How long single INSERTs take at fixed rates: of this server, of others with its HTTP interface, and of PostgreSQL where it is
installed, turn by turn. Beside it stands for how long the machine itself stood still. See README.md.
"""

import argparse
import base64
import concurrent.futures
import contextlib
import glob
import json
import os
import shutil
import statistics
import subprocess
import sys
import tempfile
import threading
import time

HERE = os.path.dirname(os.path.abspath(__file__))
sys.path.insert(0, os.path.join(HERE, "../system"))
import pauses
from bench import POSTGRES_SCHEMA, POSTGRES_SCRIPTS
from cluster_nodes import Cluster, execute, query
from postgres import Postgres, programs
from rqnode import exit_on_sigterm

WARM_S, COOL_S = 1.5, 0.5
BACKUP_PAUSE_S = 0.5
PERCENTILES = (50, 90, 99)
BESIDE = {"nothing": 0, "backup": 1, "analysis": 4}    # how many at a time

SALE_ROWS = 200000
SALES = "CREATE TABLE sale(id INTEGER PRIMARY KEY, shop INTEGER, price INTEGER, note TEXT)"
SALE = "SELECT i, i * 7919 % 1000, i % 977, 'a sale of the day, with the number ' || i"
ANALYSIS = "SELECT shop, count(*), sum(price) FROM sale GROUP BY shop ORDER BY 3 DESC LIMIT 5"


@contextlib.contextmanager
def beside(work, count):
    """So many threads call `work` again and again."""
    stop = threading.Event()

    def repeat():
        while not stop.is_set():
            work()

    with concurrent.futures.ThreadPoolExecutor(max(count, 1)) as pool:
        running = [pool.submit(repeat) for _ in range(count)]
        try:
            yield
        finally:
            stop.set()
        for one in running:
            one.result()


class Http:
    def __init__(self, label, binary, folder, rqctl, nodes):
        self.label, self.rqctl = label, rqctl
        self.cluster = Cluster(binary, nodes, folder)
        self.cluster.start()
        self.cluster.wait_ready()
        self.node = self.cluster.leader() if nodes > 1 else self.cluster[0]
        execute(self.node, SALES, "INSERT INTO sale WITH RECURSIVE n(i) AS (SELECT 1 UNION ALL SELECT i + 1 FROM n LIMIT %d) %s FROM n" % (SALE_ROWS, SALE))

    def backup(self):
        subprocess.run(["curl", "-sSf", "-o", os.devnull, "http://%s:%d/db/backup" % (self.node.host, self.node.http_port)], check=True)
        time.sleep(BACKUP_PAUSE_S)

    def analysis(self):
        query(self.node, ANALYSIS, "none")

    def measure(self, rate, connections, seconds):
        """Milliseconds at the three percentiles, and how many requests were answered in a second."""
        paced = ["--rate", str(rate)] if rate else []
        out = subprocess.run([self.rqctl, "-H", self.node.host, "-p", str(self.node.http_port), "bench", "insert", "--json", *paced,
                              "--connections", str(connections), "--seconds", str(seconds)], capture_output=True, text=True, check=True).stdout
        row = json.loads(out)[0]
        return [row["p%d ms" % p] for p in PERCENTILES], row["requests/s"]

    def stop(self):
        self.cluster.stop()


class Vegeta:
    """The same INSERTs to the node of `server`, sent by vegeta. Their latency includes the wait for a free connection."""

    label = "rq by vegeta"

    def __init__(self, program, server):
        self.program, self.server = program, server
        self.backup, self.analysis = server.backup, server.analysis
        execute(server.node, "CREATE TABLE by_vegeta(id INTEGER PRIMARY KEY, v TEXT)")

    def measure(self, rate, connections, seconds):
        body = json.dumps([["INSERT INTO by_vegeta(v) VALUES(?)", "value 1234 of a row"]])
        target = {"method": "POST", "url": "http://%s/db/execute" % self.server.node.address(), "body": base64.b64encode(body.encode()).decode()}
        with tempfile.NamedTemporaryFile(dir="/dev/shm") as results:
            subprocess.run([self.program, "attack", "-format=json", "-rate=%d" % rate, "-duration=%ds" % seconds, "-workers=%d" % connections,
                            "-max-connections=%d" % connections, "-output=" + results.name], input=json.dumps(target) + "\n", text=True, check=True)
            report = json.loads(subprocess.run([self.program, "report", "-type=json", results.name], capture_output=True, check=True).stdout)
        if report["errors"]:
            sys.exit("requests of vegeta failed: %s" % report["errors"])
        return [report["latencies"]["%dth" % p] / 1e6 for p in PERCENTILES], report["throughput"]

    def stop(self):
        """The node isn't its own."""


class Pgbench:
    label = "PostgreSQL"

    def __init__(self, folder, nodes):
        sales = "%s; INSERT INTO sale %s FROM generate_series(1, %d) i; ANALYZE" % (SALES, SALE, SALE_ROWS)
        self.server = Postgres(folder, POSTGRES_SCHEMA + "; " + sales, nodes - 1)

    def backup(self):
        self.server.call("pg_basebackup", *self.server.where()[:-1], "--target", "blackhole", "-X", "none", "-c", "fast")
        time.sleep(BACKUP_PAUSE_S)

    def analysis(self):
        self.server.sql((ANALYSIS + ";") * 5)    # several for one start of psql

    def measure(self, rate, connections, seconds):
        """pgbench's schedule begins before its connections are made, and its first clients disconnect while others still send. So both ends are left out."""
        s = self.server
        script, log = os.path.join(s.data, "script.sql"), os.path.join(os.path.dirname(s.data), "pgbench", "times")
        if not os.path.isdir(os.path.dirname(log)):
            s.new_folder(os.path.dirname(s.data), "pgbench")
        with open(script, "w", encoding="ascii") as f:
            f.write(POSTGRES_SCRIPTS["insert"])
        s.call("pgbench", "-n", "-M", "prepared", "-f", script, "-c", str(connections), "-j", "1", "-T", str(round(seconds + WARM_S + COOL_S)), "-l",
               "--log-prefix", log, *(["-R", str(rate)] if rate else []), *s.where())
        ends = []
        for name in glob.glob(log + ".*"):
            with open(name, encoding="ascii") as f:
                ends += [(int(w[4]) + int(w[5]) / 1e6, int(w[2])) for w in map(str.split, f)]
            os.remove(name)
        last = max(ends)[0] - COOL_S
        times = sorted(us for end, us in ends if last - seconds < end <= last)
        return [times[len(times) * p // 100] / 1000 for p in PERCENTILES], len(times) / seconds

    def stop(self):
        self.server.stop()


def one_round(server, rate, options):
    work = server.backup if options.beside == "backup" else server.analysis
    with beside(work, BESIDE[options.beside]), pauses.watched() as paused:
        begin = time.monotonic()
        times, answered = server.measure(rate, options.connections, options.seconds)
        end = time.monotonic()
    return answered, *times, 100 * pauses.share(paused, begin, end)


def main():
    exit_on_sigterm()
    args = argparse.ArgumentParser(description=__doc__)
    args.add_argument("--rqd", default=os.path.join(HERE, "../../build-package/bin/rqd"))
    args.add_argument("--peer", action="append", default=[], help="another server of this HTTP interface; may be given again")
    args.add_argument("--vegeta", help="this program measures rq, too")
    args.add_argument("--rates", default="2000,4000,0", help="requests a second; 0: as fast as they can")
    args.add_argument("--nodes", type=int, choices=(1, 3), default=1, help="PostgreSQL then has two standbys, and waits for one")
    args.add_argument("--beside", choices=BESIDE, default="nothing", help="one backup after the other, or four GROUP BY at a time")
    args.add_argument("--connections", type=int, default=64)
    args.add_argument("--seconds", type=int, default=4)
    args.add_argument("--rounds", type=int, default=7)
    args.add_argument("--dir", help="parent of the data directories (default: temporary)")
    options = args.parse_args()
    rqctl = os.path.join(os.path.dirname(os.path.abspath(options.rqd)), "rqctl")
    folder = tempfile.mkdtemp(prefix="rq-latency-", dir=options.dir)
    servers = []
    try:
        for i, binary in enumerate([options.rqd, *options.peer]):
            servers.append(Http("rq" if i == 0 else binary, binary, folder, rqctl, options.nodes))
        if options.vegeta:
            servers.append(Vegeta(options.vegeta, servers[0]))
        if programs():
            servers.append(Pgbench(folder, options.nodes))
        print("%-12s %8s %9s %9s %9s %9s   medians of %d rounds of %d s" %
              ("", "rate", "50 % ms", "90 % ms", "99 % ms", "still", options.rounds, options.seconds))
        for rate in map(int, options.rates.split(",")):
            results = {s.label: [] for s in servers}
            for _ in range(options.rounds):
                for s in servers:
                    results[s.label].append(one_round(s, rate, options))
            for label, rounds in results.items():
                print("%-12s %8.0f %9.2f %9.2f %9.2f %8.1f%%" % (label[-12:], *map(statistics.median, zip(*rounds, strict=True))), flush=True)
    finally:
        for s in servers:
            s.stop()
        shutil.rmtree(folder, ignore_errors=True)


if __name__ == "__main__":
    main()
