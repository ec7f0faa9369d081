#!/usr/bin/env python3
"""Transactions as applications send them: Hrana by HTTP and WebSocket, on one and three nodes, in a named database, directly and through rq-proxy.

pgbench runs the same scripts on PostgreSQL, if that is installed. Needs a C compiler. See README.md.
"""

import argparse
import contextlib
import json
import os
import pathlib
import statistics
import subprocess
import sys
import tempfile

HERE = os.path.dirname(os.path.abspath(__file__))
sys.path.insert(0, os.path.join(HERE, "../system"))
from bench import BenchError
from cluster_nodes import Cluster, Refused, ask, execute, query
from postgres import Postgres, PostgresError, programs
from rqnode import NodeError, exit_on_sigterm
from rqproxy import Proxy

ACCOUNTS_PER_BRANCH, TELLERS_PER_BRANCH = 100000, 10
BASE = "/databases/bank"

TRANSFER = """\\set a random(1, {accounts})
\\set b random(1, {accounts})
\\set key random(1, 4000000000000000000)
BEGIN;
SELECT abalance FROM accounts WHERE aid = :a;
UPDATE accounts SET abalance = abalance - 1 WHERE aid = :a;
UPDATE accounts SET abalance = abalance + 1 WHERE aid = :b;
%s;
COMMIT;
"""
# Each case has a script, and a table that gets one row per transaction.
CASES = {
    "transfer": (TRANSFER % "INSERT INTO transfers(a, b) VALUES(:a, :b)", "transfers"),
    "transfer_keyed": (TRANSFER % "INSERT INTO keyed_transfers VALUES(:key, :a, :b)", "keyed_transfers"),
    "tpcb": ("""\\set aid random(1, {accounts})
\\set bid random(1, {branches})
\\set tid random(1, {tellers})
\\set delta random(-5000, 5000)
BEGIN;
UPDATE accounts SET abalance = abalance + :delta WHERE aid = :aid;
SELECT abalance FROM accounts WHERE aid = :aid;
UPDATE tellers SET tbalance = tbalance + :delta WHERE tid = :tid;
UPDATE branches SET bbalance = bbalance + :delta WHERE bid = :bid;
INSERT INTO history VALUES(:tid, :bid, :aid, :delta, CURRENT_TIMESTAMP);
COMMIT;
""", "history"),
}
BALANCES = ("SELECT (SELECT sum(abalance) FROM accounts), (SELECT sum(tbalance) FROM tellers), (SELECT sum(bbalance) FROM branches), "
            "(SELECT coalesce(sum(delta), 0) FROM history)")


def schema(scale, generated_key, without_rowid):
    def fill(table, per_branch, columns):
        return ("INSERT INTO %s WITH RECURSIVE n(i) AS (SELECT 1 UNION ALL SELECT i + 1 FROM n WHERE i < %d) SELECT %s, 0, '%s' FROM n"
                % (table, scale * per_branch, columns, " " * 84))
    return ["CREATE TABLE branches(bid INTEGER PRIMARY KEY, bbalance BIGINT, filler TEXT)",
            "CREATE TABLE tellers(tid INTEGER PRIMARY KEY, bid INTEGER, tbalance BIGINT, filler TEXT)",
            "CREATE TABLE accounts(aid INTEGER PRIMARY KEY, bid INTEGER, abalance BIGINT, filler TEXT)",
            "CREATE TABLE history(tid INTEGER, bid INTEGER, aid INTEGER, delta INTEGER, mtime TIMESTAMP)",
            "CREATE TABLE transfers(id %s PRIMARY KEY, a INTEGER, b INTEGER)" % generated_key,
            "CREATE TABLE keyed_transfers(id BIGINT PRIMARY KEY, a INTEGER, b INTEGER) %s" % without_rowid,
            fill("branches", 1, "i"),
            fill("tellers", TELLERS_PER_BRANCH, "i, (i - 1) / %d + 1" % TELLERS_PER_BRANCH),
            fill("accounts", ACCOUNTS_PER_BRANCH, "i, (i - 1) / %d + 1" % ACCOUNTS_PER_BRANCH)]


def script_of(case, scale):
    return CASES[case][0].format(accounts=scale * ACCOUNTS_PER_BRANCH, tellers=scale * TELLERS_PER_BRANCH, branches=scale)


class Ours:
    """A cluster, and a proxy in front of it."""

    def __init__(self, args, size, folder, stack):
        self.args, self.folder = args, folder
        self.generator = os.path.join(folder, "hrana_load")
        subprocess.run(["cc", "-O2", "-pthread", "-o", self.generator, os.path.join(HERE, "hrana_load.c")], check=True)
        self.cluster = Cluster(args.rqd, size, folder)
        stack.callback(self.cluster.stop)
        self.cluster.start()
        self.cluster.wait_ready()
        if (created := ask(self.cluster[0], "PUT", BASE)).status != 201:
            raise BenchError("PUT %s: %r" % (BASE, created.body))
        execute(self.cluster[0], *schema(args.scale, "INTEGER", "WITHOUT ROWID"), params="timeout=300s", timeout=300, base=BASE)
        self.proxy = Proxy(args.rqd, list(self.cluster), folder)
        stack.callback(self.proxy.stop)
        self.proxy.start()
        self.proxy.wait_ready()

    def routes(self):
        return ["direct", *(["spread"] if len(self.cluster) > 1 else []), "proxy"]

    def rows(self, case):
        return query(self.cluster[0], "SELECT count(*) FROM " + CASES[case][1], base=BASE)[0][0]

    def run(self, case, clients, transport, route):
        servers = {"direct": [self.cluster.leader()], "spread": list(self.cluster), "proxy": [self.proxy]}[route]
        script = pathlib.Path(self.folder, "script.sql")
        script.write_text(script_of(case, self.args.scale), encoding="ascii")
        before = self.rows(case)
        done = subprocess.run([self.generator, transport, script, str(clients), "0", str(self.args.seconds), servers[0].host, BASE,
                               *[str(server.http_port) for server in servers]], capture_output=True, text=True, check=False)
        if done.returncode != 0:
            raise BenchError("%s, %s, %s: %s" % (case, transport, route, done.stderr))
        result = json.loads(done.stdout)
        added, balances = self.rows(case) - before, query(self.cluster[0], BALANCES, base=BASE)[0]
        if added != result["committed"] or len(set(balances)) != 1:
            raise BenchError("%s: %d commits have added %d rows, and the balances are %s" % (case, result["committed"], added, balances))
        return {"req/s": result["rate"], "median_ms": result["median_ms"], "p99_ms": result["p99_ms"],
                "conflict_percent": 100 * result["conflicts"] / max(1, result["conflicts"] + result["measured"])}


class Theirs:
    """PostgreSQL, with a standby for each further node."""

    def __init__(self, args, size, folder, stack):
        self.args = args
        self.server = Postgres(folder, ";".join(schema(args.scale, "BIGSERIAL", "")), standbys=size - 1)
        stack.callback(self.server.stop)
        self.server.sql("VACUUM ANALYZE")
        self.server.sql("CHECKPOINT")

    def run(self, case, clients):
        return {"req/s": self.server.rate(script_of(case, self.args.scale), clients, self.args.seconds, threads=min(2, clients), tries=10)}


def measure(args, ours, theirs, case, clients):
    """Returns a row for each server and route. They take turns in each round."""
    runs = {}
    for _ in range(args.rounds):
        if theirs is not None:
            runs.setdefault("PostgreSQL", []).append(theirs.run(case, clients))
        for route in ours.routes():
            for transport in ("http", "websocket"):
                runs.setdefault("%s, %s" % (transport, route), []).append(ours.run(case, clients, transport, route))
    rows = [{"nodes": len(ours.cluster), "case": case, "clients": clients, "server": name, "lowest": min(r["req/s"] for r in rounds),
             "highest": max(r["req/s"] for r in rounds), **{key: statistics.median(r[key] for r in rounds) for key in rounds[0]}}
            for name, rounds in runs.items()]
    for row in rows if theirs is not None else []:
        row["ratio"] = row["req/s"] / rows[0]["req/s"]
    return rows


def show(row):
    rest = ["%.2f" % row[key] if key in row else "" for key in ("ratio", "conflict_percent", "median_ms", "p99_ms")]
    print("| %(nodes)d | %(case)s | %(clients)d | %(server)s | %(req/s).0f (%(lowest).0f to %(highest).0f) | " % row + " | ".join(rest) + " |", flush=True)


def measure_size(args, size):
    with contextlib.ExitStack() as stack:
        folder = stack.enter_context(tempfile.TemporaryDirectory(prefix="rqbench-", dir=args.dir))
        ours, theirs = Ours(args, size, folder, stack), Theirs(args, size, folder, stack) if programs() else None
        for case in args.cases.split(","):
            for clients in map(int, args.clients.split(",")):
                yield from measure(args, ours, theirs, case, clients)


def main():
    exit_on_sigterm()
    parser = argparse.ArgumentParser(description=__doc__)
    parser.add_argument("--rqd", default=os.path.join(HERE, "../../build-package/bin/rqd"))
    parser.add_argument("--cases", default=",".join(CASES))
    parser.add_argument("--nodes", default="1,3")
    parser.add_argument("--clients", default="1,32")
    parser.add_argument("--scale", type=int, default=10, help="branches, with 100,000 accounts each")
    parser.add_argument("--rounds", type=int, default=3)
    parser.add_argument("--seconds", type=int, default=3)
    parser.add_argument("--dir", help="parent of the data directories (default: temporary)")
    parser.add_argument("--json", help="write the results to this file")
    args = parser.parse_args()
    if not set(args.cases.split(",")) <= set(CASES):
        parser.error("--cases: choose from " + ", ".join(CASES))
    print("| nodes | case | clients | server | transactions/s | of PostgreSQL's | conflicts, % | median, ms | p99, ms |\n" + "|---" * 9 + "|", flush=True)
    rows = []
    try:
        for size in map(int, args.nodes.split(",")):
            for row in measure_size(args, size):
                show(row)
                rows.append(row)
    except (BenchError, NodeError, PostgresError, Refused) as e:
        print("stopped: %s" % e, file=sys.stderr)
        return 1
    if args.json:
        pathlib.Path(args.json).write_text(json.dumps(rows), encoding="ascii")
    return 0


if __name__ == "__main__":
    sys.exit(main())
