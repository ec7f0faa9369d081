"""A client that downloads backups of the tenants during the faults, and restores them into another database of the same cluster."""

import contextlib
import gzip
import os
import random
import sqlite3
import tempfile
import threading
import time

import load
from check_backups import Restore, check_backups, check_restores
from check_forks import SUMMARY, Fork
from cluster_nodes import Refused, ask, query, wait_for
from connection import CLIENT_TIMEOUT, SERVER_TIMEOUT, Connections, NoResult
from history import ACKED, FAILED
from rqnode import HttpFailure

TARGET = "restored"
BASE = "/databases/" + TARGET
FORMATS = ("", "fmt=delete", "vacuum", "fmt=sql", "compress")
BYTES_PER_SECOND = 1 << 20      # Backups get rarer as the database grows.
BYTES_PER_SECOND_WITH_REPLICA = 1 << 18     # Each restore must cross its uplink.


def summarize(form, body):
    """The result of SUMMARY, as Python's SQLite reads the backup, or a text that says why it can't."""
    try:
        with tempfile.TemporaryDirectory(prefix="rqprove-") as directory:
            path = os.path.join(directory, "backup")
            with open(path, "wb") as f:
                f.write(b"" if form == "fmt=sql" else gzip.decompress(body) if form == "compress" else body)
            with contextlib.closing(sqlite3.connect(path)) as db:
                if form == "fmt=sql":
                    db.executescript(body.decode())
                damage = db.execute("PRAGMA integrity_check").fetchall()
                return db.execute(SUMMARY).fetchall() if damage == [("ok",)] else "integrity_check: %s" % damage[:3]
    except (sqlite3.Error, gzip.BadGzipFile, EOFError, UnicodeDecodeError) as e:
        return repr(e)


class Backups:
    """can_restore(): whether the cluster has named databases yet."""

    def __init__(self, nodes, tenants, seed, surprises, can_restore, has_replica):
        self.nodes, self.tenants, self.can_restore = nodes, tenants, can_restore
        self.bytes_per_s = BYTES_PER_SECOND_WITH_REPLICA if has_replica else BYTES_PER_SECOND
        self.rng = random.Random("%d/backups" % seed)
        self.connections = Connections(True, surprises)
        self.taken, self.restores, self.problems = [], [], []
        self.has_target = False
        self.quit = threading.Event()
        self.thread = threading.Thread(target=self._run, daemon=True)

    def start(self):
        self.thread.start()

    def _run(self):
        pause = 0.0
        try:
            while not self.quit.wait(self.rng.uniform(0, 1) + pause):
                with contextlib.suppress(HttpFailure):
                    pause = self._step() / self.bytes_per_s
        except Exception as e:  # noqa: BLE001 - A thread that ends silently would be a test that can't fail.
            self.problems.append("stopped: %r" % e)

    def _step(self):
        """Returns the size of the backup."""
        tenant = self.rng.choice(self.tenants)
        node, form, begin = self.rng.choice(tenant.nodes), self.rng.choice(FORMATS), time.monotonic()
        response = ask(node, "GET", "/db/backup?timeout=%s&%s" % (SERVER_TIMEOUT, form), timeout=CLIENT_TIMEOUT)
        if response.status != 200:
            if response.status not in (500, 503, 504, 507):
                self.problems.append("refused: %d %r" % (response.status, response.body[:200]))
            return 0
        name = "%d (%s, %s)" % (len(self.taken), node.node_id, form or "plain")
        backup = Fork(name, tenant.name, int(response.get("X-Rq-Index")), True, begin, time.monotonic(), summarize(form, response.body))
        self.taken.append(backup)
        if form != "fmt=sql" and self.can_restore():     # SQL would add to the target, not replace it.
            self._restore(backup, response.body)
        return len(response.body)

    def _restore(self, backup, body):
        node = self.rng.choice(self.nodes)
        self.has_target = self.has_target or ask(node, "PUT", "%s?timeout=%s" % (BASE, SERVER_TIMEOUT)).status in (201, 409)
        if not self.has_target:
            return
        try:
            results = self.connections.post(node, BASE + "/db/load", body, {"Content-Type": "application/octet-stream"})["results"]
            outcome = FAILED if results else ACKED
            self.problems += ["refused: restore of backup %s: %s" % (backup.name, result) for result in results]
        except NoResult as e:
            outcome = e.outcome
        found = None
        with contextlib.suppress(HttpFailure, Refused):
            found = self._read(self.rng.choice(self.nodes))
        self.restores.append(Restore(backup, outcome, found))

    def _read(self, node):
        try:
            return query(node, SUMMARY, "linearizable", "timeout=" + SERVER_TIMEOUT, base=BASE)
        except Refused as e:
            if e.status != 200:
                raise
            return e.text

    def stop(self):
        self.quit.set()
        self.thread.join(6 * CLIENT_TIMEOUT)
        if self.thread.is_alive():
            self.problems.append("stopped: the client hangs")

    def verify(self):
        """After stop(): every node has the last restored backup."""
        for node in self.nodes if self.restores else ():
            found = wait_for("a read of the restored database", 60, lambda: self._read(node), 0.1)
            self.restores.append(Restore(self.restores[-1].backup, FAILED, found))

    def findings(self):
        """{checker: problems}"""
        unchecked = [] if any(one.outcome == ACKED for one in self.restores) else ["unchecked: no restore was acknowledged"]
        wrong = [problem for tenant in self.tenants if tenant.rows
                 for problem in check_backups([one for one in self.taken if one.source == tenant.name], tenant.history(), tenant.rows, load.BALANCE)]
        return {"backups": self.problems + wrong, "restores": check_restores(self.restores) + unchecked}

    def summary(self, faults):
        met = sum(any(fault.struck < backup.end and backup.begin < fault.end for fault in faults) for backup in self.taken)
        return "%d backups, %d of them during a fault; %d restored" % (len(self.taken), met, sum(one.outcome == ACKED for one in self.restores))
