#!/usr/bin/env python3
"""Three nodes behind HAProxy serve pooled applications in three databases, while one gets a SQL load, a migration and a VACUUM.

No read fails, no node leaves the pool, no acknowledged write is lost, and a transaction fails only by a serialization
conflict. The WAL stays bounded, and memory and disk use level off. Latencies are printed, not checked.
"""

import collections
import contextlib
import http.client
import json
import math
import os
import random
import sys
import threading
import time

sys.path.insert(0, os.path.join(os.path.dirname(os.path.abspath(__file__)), ".."))
import cases
from operating.balancers import HAProxy
from cluster_nodes import PATIENT, Refused, ask, directory_bytes, document, execute, query, service_pids, state_of, wait_for, wait_links
from rqnode import HOST
from session.wal_bound import MIB, unnamed_bytes

ACCOUNTS, OPENING_BALANCE = 4000, 1000
MONEY = ACCOUNTS * OPENING_BALANCE
POOLS = {"shop": 16, "blog": 4, "default": 4}     # connections for transactions. The first database gets the long writes
PATIENCE = 600.0                # seconds for any one request, as HAProxy's `timeout server`
WAL_LIMIT, WAL_FRAME = 64 * MIB, 4096 + 24
STEADY = "steady"
# As fractions of the run. The long writes end before the first of the two windows whose peaks are compared.
LOAD_AT, MIGRATION_AT, VACUUM_AT = 0.15, 0.3, 0.45
WINDOWS = ((0.6, 0.8), (0.8, 1.0))
LEVELING_MINUTES = 20           # in a shorter run, the long writes' history may outlast the first window
MEMORY_SLACK, DISK_SLACK = 4 * MIB, 16 * MIB
OVERHEAD_LIMIT = 128 * MIB      # log, history and old pages in the last window
TOTALS = "SELECT (SELECT sum(balance) FROM account), (SELECT sum(commits) FROM teller)"
# 16 MB, which exceeds the socket buffers, so the query stays open while its client reads slowly.
EXPORT = "SELECT balance, hex(zeroblob(2000)) FROM account"
MIGRATION = [
    "CREATE TABLE event_new(id INTEGER PRIMARY KEY, account INT NOT NULL, cents INT NOT NULL, note TEXT NOT NULL)",
    "INSERT INTO event_new SELECT id, account, amount * 100, upper(note) FROM event",
    "DROP TABLE event",
    "ALTER TABLE event_new RENAME TO event",
    "CREATE INDEX event_by_account ON event(account, note)",
    "ALTER TABLE account ADD COLUMN closed INT NOT NULL DEFAULT 0",
]

Sample = collections.namedtuple("Sample", "at memory disk overhead")


class Conflict(Exception):
    """A serialization conflict, after which an application starts again."""


class Connection:
    """One connection to HAProxy. Each number is a client address of its own, which stays with one node."""

    def __init__(self, proxy, app, number):
        self.client, self.app, self.path = proxy.client(PATIENCE, number), app, None

    def post(self, target, statements=None):
        body = json.dumps(statements) if statements else ""
        response = self.client.request("POST", self.app.base + target, body, {"Content-Type": "application/json"})
        if response.status == 409 and b"database is locked" in response.body:
            raise Conflict
        return response

    def begin(self, *statements):
        result = document(self.post("/db/tx", statements))
        self.path = "/db/tx/" + result["transaction"]
        return [r["values"] for r in result["results"]]

    def run(self, *statements):
        return [r.get("values") for r in document(self.post(self.path, statements))["results"]]

    def commit(self):
        """A commit that times out behind a long write is sent again, as docs/http-api.md prescribes."""
        deadline = time.monotonic() + PATIENCE
        while (response := self.post(self.path + "/commit")).status == 504 and time.monotonic() < deadline:
            pass
        document(response)


class Application:
    """One database, and what its clients were told."""

    def __init__(self, node, name, pool):
        self.name, self.pool = name, pool
        self.base, self.directory = "", "store"
        if name != "default":
            self.base = "/databases/" + name
            self.directory = "store/databases/%d" % json.loads(ask(node, "PUT", self.base).body)["id"]
        execute(node, "CREATE TABLE account(id INTEGER PRIMARY KEY, balance INT NOT NULL, owner TEXT)",
                "CREATE TABLE teller(id INTEGER PRIMARY KEY, commits INT NOT NULL)",
                "WITH RECURSIVE c(i) AS (SELECT 0 UNION ALL SELECT i + 1 FROM c LIMIT %d) INSERT INTO account SELECT i, %d, printf('%%0200d', i) FROM c" % (ACCOUNTS, OPENING_BALANCE),
                "INSERT INTO teller SELECT id, 0 FROM account WHERE id < %d" % pool, params="transaction", base=self.base)
        self.balances, self.commits = [OPENING_BALANCE] * ACCOUNTS, [0] * pool

    def wal_bytes(self, node):
        return file_bytes(node, self.directory + "/db.sqlite-rqwal")


def file_bytes(node, path):
    """A database has no WAL while it is closed."""
    try:
        return os.path.getsize(os.path.join(node.data_dir, path))
    except FileNotFoundError:
        return 0


def sql_dump(rows):
    lines = ["CREATE TABLE event(id INTEGER PRIMARY KEY, account INT, amount INT, note TEXT);"]
    for first in range(0, rows, 100):
        values = ("(%d,%d,%d,'payment %08x for the order of customer %d, confirmed by mail')" % (i, i * 7919 % ACCOUNTS, i % 97, i * 2654435761 % 2**32, i % 9973)
                  for i in range(first, min(first + 100, rows)))
        lines.append("INSERT INTO event VALUES%s;" % ",".join(values))
    return "\n".join(lines)


class Run:
    def __init__(self, c, nodes, proxy, apps):
        self.c, self.nodes, self.proxy, self.apps = c, nodes, proxy, apps
        self.busy = apps[0]                                     # the database that gets the long writes
        self.began, self.seconds = time.monotonic(), c.args.minutes * 60
        self.done, self.lock = threading.Event(), threading.Lock()
        self.phase = STEADY                                     # or the name of the long write
        self.counts, self.failures = collections.Counter(), collections.Counter()
        self.latencies = collections.defaultdict(list)          # of reads, by database and phase
        self.wal_peaks = collections.defaultdict(int)           # by database and phase
        self.wal_limits = {}                                    # where they differ from WAL_LIMIT
        self.samples = {node: [] for node in nodes}

    def elapsed(self):
        return time.monotonic() - self.began

    def say(self, text):
        print("%2d:%02d %s" % (*divmod(int(self.elapsed()), 60), text), flush=True)

    def repeat(self, app, step, number, pause):
        """Runs one client until the end. It continues after a failure, so that one run shows every kind of failure."""
        connection, chance, kind = Connection(self.proxy, app, number), random.Random("%d %s %s %d" % (self.c.args.seed, app.name, step.__name__, number)), step.__name__
        while not self.done.wait(chance.uniform(0, 2 * pause)):
            try:
                step(connection, chance, number)
                outcome = kind
            except (Conflict, *cases.STOPS) as e:
                outcome = "conflict" if isinstance(e, Conflict) and step == self.transfer else "failure"
                if outcome == "failure":
                    self.failures[kind] += 1
                    if self.failures[kind] <= 20:
                        self.say("FAIL %s %d in %s, phase %s: %s" % (kind, number, app.name, self.phase, cases.stop_text(e)))
            with self.lock:
                self.counts[outcome] += 1
        connection.client.close()

    # -- the application

    def transfer(self, connection, chance, teller):
        """Writes values computed from what it has read, so a lost update changes the total."""
        payer, payee = chance.sample(range(ACCOUNTS), 2)
        amount = chance.randrange(1, 100)
        [[paying]], [[paid]] = connection.begin(*(["SELECT balance FROM account WHERE id = ?", i] for i in (payer, payee)))
        time.sleep(chance.uniform(0.2, 3))
        connection.run(["UPDATE account SET balance = ? WHERE id = ?", paying - amount, payer],
                       ["UPDATE account SET balance = ? WHERE id = ?", paid + amount, payee],
                       ["UPDATE teller SET commits = commits + 1 WHERE id = ?", teller])
        connection.commit()
        with self.lock:
            connection.app.balances[payer] -= amount
            connection.app.balances[payee] += amount
            connection.app.commits[teller] += 1

    def read(self, connection, _chance, number):
        phase, acknowledged, began = self.phase, sum(connection.app.commits), time.monotonic()
        target = "/db/query?level=linearizable" if number % 2 else "/db/query"
        [[money, commits]] = document(connection.post(target, [TOTALS]))["results"][0]["values"]
        self.latencies[connection.app.name, phase].append(time.monotonic() - began)
        if money != MONEY or commits < acknowledged:
            raise ValueError("%s saw a total of %d, and %d of %d acknowledged commits" % (target, money, commits, acknowledged))

    def report(self, connection, chance, _number):
        """A read-only transaction of up to a minute and a half, which must see one state throughout."""
        first = connection.begin(TOTALS)
        for _ in range(chance.randrange(2, 19)):
            self.done.wait(5)
            if (seen := connection.run(TOTALS)) != first or seen[0][0][0] != MONEY:
                raise ValueError("one transaction saw %s, then %s" % (first, seen))
        connection.commit()

    def export(self, connection, _chance, _number):
        """Takes 25 s to download one result."""
        with contextlib.closing(http.client.HTTPConnection(HOST, self.proxy.port, timeout=PATIENCE)) as slow:
            slow.request("POST", connection.app.base + "/db/query", json.dumps([EXPORT]), {"Content-Type": "application/json"})
            response, body = slow.getresponse(), bytearray()
            while chunk := response.read(MIB // 8):
                body += chunk
                self.done.wait(0.2)
        if response.status != 200:
            raise Refused(response.status, body.decode())
        result = json.loads(body)["results"][0]
        balances = [row[0] for row in result.get("values", [])]
        if "error" in result or (len(balances), sum(balances)) != (ACCOUNTS, MONEY):
            raise ValueError("%d rows with a total of %d, error: %s" % (len(balances), sum(balances), result.get("error")))

    # -- the operator

    def database_pages(self):
        return max(query(node, "PRAGMA page_count", params="timeout=10m", timeout=PATIENCE, base=self.busy.base)[0][0] for node in self.nodes)

    def long_write(self, name, at, target, body, content_type="application/json"):
        """Its phase lasts until every node has applied it and has shrunk its WAL again."""
        if self.done.wait(at * self.seconds - self.elapsed()):
            return
        self.phase, began = name, time.monotonic()
        with contextlib.closing(self.proxy.client(PATIENCE)) as client:
            document(client.request("POST", self.busy.base + target, body, {"Content-Type": content_type}))
        took, pages = time.monotonic() - began, self.database_pages()
        self.wal_limits[self.busy.name, name] = WAL_LIMIT + pages * WAL_FRAME     # one transaction writes each page at most once
        wait_for("the WALs to shrink after the " + name, PATIENCE, lambda: max(map(self.busy.wal_bytes, self.nodes)) < WAL_LIMIT, 0.2)
        self.phase = STEADY
        self.say("the %s took %.1f s and left %d MiB of database; the WALs were below the limit after %.1f s" % (name, took, pages * 4096 // MIB, time.monotonic() - began))

    def operate(self):
        try:
            self.long_write("load", LOAD_AT, "/db/load?timeout=10m", sql_dump(self.c.args.rows), "text/plain")
            self.long_write("migration", MIGRATION_AT, "/db/execute?transaction&timeout=10m", json.dumps(MIGRATION))
            self.long_write("VACUUM", VACUUM_AT, "/db/execute?timeout=10m", json.dumps(["VACUUM"]))
            self.done.wait(self.seconds - self.elapsed())
        finally:
            self.done.set()

    # -- measurements

    def watch_wals(self):
        while not self.done.wait(0.1):
            for app in self.apps:
                phase, size = self.phase, max(map(app.wal_bytes, self.nodes))
                if phase == self.phase:
                    self.wal_peaks[app.name, phase] = max(self.wal_peaks[app.name, phase], size)

    def wal_bytes(self, node):
        return sum(app.wal_bytes(node) for app in self.apps)

    def watch_resources(self):
        """Disk use is measured without the WALs, which have a bound of their own."""
        next_line = 0
        while not self.done.wait(5):
            for node in self.nodes:
                disk = directory_bytes(node.data_dir) + unnamed_bytes(node) - self.wal_bytes(node)
                database = sum(file_bytes(node, app.directory + "/db.sqlite") for app in self.apps)
                self.samples[node].append(Sample(self.elapsed() / self.seconds, node.rss_kib() * 1024, disk, disk - database))
            if self.elapsed() >= next_line:
                next_line += min(60, self.seconds / 10)
                usage = ("%s %.1f/%d/%d" % (n.node_id, self.samples[n][-1].memory / MIB, self.samples[n][-1].disk // MIB, self.wal_bytes(n) // MIB) for n in self.nodes)
                self.say("MiB of memory/disk/WAL: %s; %s" % (", ".join(usage), dict(self.counts)))

    # -- verdicts

    def check_clients(self):
        for (name, phase), seconds in sorted(self.latencies.items()):
            seconds.sort()
            print("%d reads of %s, %s: median %.0f ms, p99 %.0f ms, maximum %.0f ms" % (len(seconds), name, phase, *(1000 * seconds[int(q * (len(seconds) - 1))] for q in (0.5, 0.99, 1))))
        print("completed: %s" % dict(self.counts))
        self.c.check(not self.failures, "requests failed: %s" % dict(self.failures))
        self.c.check(all(all(app.commits) for app in self.apps) and all(self.counts[kind] for kind in ("read", "report", "export")), "every kind of client has succeeded")
        self.c.check(self.counts["conflict"] < self.counts["transfer"], "most transactions commit")

    def check_pool(self):
        for row in self.proxy.servers():
            text = "HAProxy on %(svname)s: %(status)s, %(chkdown)s times down, %(chkfail)s failed checks, %(stot)s requests, %(econ)s connection and %(eresp)s response errors" % row
            print(text)
            self.c.check(row["status"] == "UP" and row["chkdown"] == row["econ"] == row["eresp"] == "0" and int(row["stot"]) > 0, text)

    def check_content(self, app):
        rows = self.c.args.rows
        expected = {"SELECT balance FROM account ORDER BY id": [(n,) for n in app.balances],
                    "SELECT commits FROM teller ORDER BY id": [(n,) for n in app.commits],
                    "PRAGMA quick_check": [("ok",)]}
        if app is self.busy:
            expected["SELECT count(*), sum(cents) FROM event"] = [(rows, 100 * sum(i % 97 for i in range(rows)))]
        for node in self.nodes:
            query(node, "SELECT 1", "linearizable", base=app.base)
            for sql, result in expected.items():
                found = query(node, sql, "none", "timeout=10m", PATIENCE, base=app.base)
                self.c.check(found == result, "%s has what was acknowledged in %s: %s" % (node.node_id, app.name, sql))

    def check_wals(self):
        for key, peak in sorted(self.wal_peaks.items()):
            limit = self.wal_limits.get(key, WAL_LIMIT)
            text = "largest WAL of %s, %s: %.1f MiB of %.1f MiB allowed" % (*key, peak / MIB, limit / MIB)
            print(text)
            self.c.check(peak < limit, text)
        self.c.check(all(self.wal_peaks[app.name, STEADY] for app in self.apps), "the WAL of every database was found")

    def check_leveling(self):
        if self.c.args.minutes < LEVELING_MINUTES:
            print("SKIP whether memory and disk use level off: needs --minutes %d" % LEVELING_MINUTES)
            return
        for node, samples in self.samples.items():
            earlier, last = ([s for s in samples if start <= s.at < end] for start, end in WINDOWS)
            for what, slack in (("memory", MEMORY_SLACK), ("disk", DISK_SLACK)):
                before, after = (max(getattr(s, what) for s in window) for window in (earlier, last))
                text = "peak %s of %s in the last two fifths of the run: %.1f MiB, then %.1f MiB" % (what, node.node_id, before / MIB, after / MIB)
                print(text)
                self.c.check(after <= before + slack, text)
            overhead = max(s.overhead for s in last)
            self.c.check(overhead < OVERHEAD_LIMIT, "%s still uses %d MiB besides its databases and WALs" % (node.node_id, overhead // MIB))


def pooled_applications_behind_haproxy(c):
    nodes = c.started(3, [*PATIENT, "-history-time", "%ds" % max(60, c.args.minutes * 2)]).nodes
    wait_links(nodes)
    apps = [Application(nodes[0], name, pool) for name, pool in POOLS.items()]
    pids, term = service_pids(nodes), int(state_of(nodes[0])["term"])
    with HAProxy(nodes, c.args.dir) as proxy:
        run = Run(c, nodes, proxy, apps)
        kinds = [(run.transfer, 1, 0.01), (run.read, 1 / 4, 0.4), (run.report, 1 / 8, 1), (run.export, 1 / 8, 1)]     # with their clients per pooled connection
        clients = [(run.repeat, app, step, number, pause) for app in apps for step, share, pause in kinds for number in range(math.ceil(share * app.pool))]
        try:
            c.at_once([(run.operate,), (run.watch_wals,), (run.watch_resources,), *clients])
        finally:
            run.done.set()
        print("%d elections; %.2f cores for the nodes, %.2f for the clients"
              % (int(state_of(nodes[0])["term"]) - term, sum(n.cpu_seconds() for n in nodes) / run.elapsed(), time.process_time() / run.elapsed()))
        run.check_clients()
        run.check_pool()
    c.check(service_pids(nodes) == pids, "no service has restarted")
    run.check_wals()
    run.check_leveling()
    for app in apps:
        run.check_content(app)


if __name__ == "__main__":
    parser = cases.arguments(__doc__)
    parser.add_argument("--minutes", type=float, default=60)
    parser.add_argument("--rows", type=int, default=1000000, help="of the table that is loaded and migrated")
    parser.add_argument("--seed", type=int, default=1)
    sys.exit(cases.main([pooled_applications_behind_haproxy], cases.Case, parser.parse_args(), lambda _: None if HAProxy.program() else "HAProxy is not installed"))
