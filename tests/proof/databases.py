"""Named databases in a trial: tenants that run all workloads, and a client that creates, forks, drops and restores others."""

import json
import random
import threading
import time
from collections import Counter

import load
import security
from check_forks import SUMMARY, Fork, check_forks
from cluster_nodes import ask, execute, query, wait_for
from connection import CLIENT_TIMEOUT, SERVER_TIMEOUT
from history import ACKED, APPEND
from rqnode import HttpFailure

CLIENTS, PROXIED_CLIENTS = 3, 2     # of each named tenant
LIVE_MAX, DROPPED_MAX = 5, 2
PATIENCE = 180.0            # for a definite response; faults can follow each other without a pause
# It makes the copy of a fork long enough for a fault to interrupt it.
BALLAST = "CREATE TABLE ballast AS WITH RECURSIVE n(i) AS (SELECT 1 UNION ALL SELECT i + 1 FROM n WHERE i < 300) SELECT randomblob(4000) AS b FROM n"
OWN_TABLE = "CREATE TABLE IF NOT EXISTS own(token TEXT)"
OWN_ROWS = "SELECT token FROM own ORDER BY rowid"


class BaseUrl:
    """One database of a node, for everything that takes a node."""

    def __init__(self, node, name):
        self.node, self.node_id, self.path = node, node.node_id, "/databases/" + name

    def client(self, *arguments):
        client = self.node.client(*arguments)
        send = client.request
        client.request = lambda method, target, *rest: send(method, self.path + target, *rest)
        return client


class Tenant:
    """A database with the tables of the workloads. The default database is one, too."""

    def __init__(self, name, nodes):
        self.name = name
        self.base = "" if name == "default" else "/databases/" + name
        self.nodes = [self.at(node) for node in nodes]
        self.first_node = nodes[0]
        self.workers = []
        self.rows = None

    def at(self, server):
        """The database at a node or at the proxy."""
        return BaseUrl(server, self.name) if self.base else server

    def prepare(self, args, surprises, *more_tables):
        """Creates the tables, and with access control a user of only this database. Returns what its clients share."""
        node, workloads, is_rq = self.nodes[0], args.workloads, not args.rqlited
        if isinstance(node, BaseUrl):
            wait_for("PUT " + node.path, 60, lambda: ask(node, "PUT", "").status in (201, 409), 0.1)
        for path in (path for name, path in (("changes", "/db/changes"), ("past", "/db/history")) if name in workloads):
            wait_for("PUT " + path, 60, lambda: ask(node, "PUT", path).status == 200, 0.1)
        first = execute(node, *load.schema(is_rq, workloads), *more_tables, params="raft_index").get("raft_index", 0) + 1
        for node in self.nodes:     # Otherwise a local read may rightly find no table.
            query(node, "SELECT count(*) FROM xfer", "strong")
            wait_for("the tables", 10, lambda: query(node, "SELECT count(*) FROM acct", "none") == [(load.ACCOUNTS,)])
        privileges = "schema,load,past" if "loads" in workloads else "select,insert,update,past"
        token = security.new_user(self.first_node, "user-of-" + self.name, privileges, self.name) if args.access else None
        return load.Shared(self.nodes, workloads, is_rq, first, surprises, token)

    def history(self):
        return [op for worker in self.workers for op in worker.history]


class Made:
    """What a database must contain. summary: the result of SUMMARY, if it descends from a tenant."""

    def __init__(self, name, number, tokens=(), summary=None):
        self.name, self.number, self.tokens, self.summary = name, number, list(tokens), summary


class Lifecycle:
    """Repeats each request until its outcome is definite, so it always knows which databases exist and what they contain."""

    def __init__(self, nodes, tenants, seed, others):
        """others: the names of databases that other clients make."""
        self.nodes, self.tenants, self.others = nodes, tenants, {*others, *(tenant.name for tenant in tenants)}
        self.rng = random.Random("%d/lifecycle" % seed)
        self.live, self.dropped, self.forks, self.problems = [], [], [], []
        self.abandoned = set()      # Names of forks that were refused, perhaps after an attempt with an unknown outcome.
        self.sources = {}           # The name of a fork: that of its source. A name is used for at most one fork.
        self.count = Counter()
        self.serial = 0
        self.hurried, self.quit = threading.Event(), threading.Event()
        self.thread = threading.Thread(target=self._run, daemon=True)

    def start(self):
        self.thread.start()

    def _run(self):
        try:
            while not self.quit.is_set():
                self._step(self.hurried.wait(self.rng.uniform(0, 0.6)))
        except Exception as e:  # noqa: BLE001 - A thread that ends silently would be a test that can't fail.
            self.problems.append("stopped: %r" % e)

    def hurry(self):
        """A fault is about to begin: fork now."""
        self.hurried.set()

    def stop(self):
        self.quit.set()
        self.thread.join(2 * PATIENCE)
        if self.thread.is_alive():
            self.problems.append("stopped: the client hangs")

    def _step(self, is_hurried):
        self.hurried.clear()
        draw = self.rng.random()
        if len(self.dropped) > DROPPED_MAX:
            self._purge(self.dropped.pop(0))
        elif len(self.live) > LIVE_MAX + 2 * is_hurried:
            self._drop(self.live.pop(self.rng.randrange(len(self.live))))
        elif is_hurried or draw < 0.4:
            self._fork_tenant(self.rng.choice(self.tenants), self.rng.random() < 0.25)
        elif draw < 0.5 or not self.live:
            self._create()
        elif draw < 0.65:
            self._fork_again(self.rng.choice(self.live))
        elif draw < 0.8 and self.dropped:
            self._undrop(self.dropped.pop())
        else:
            self._write(self.rng.choice(self.live))

    def ancestors(self, name):
        return [self.sources[name], *self.ancestors(self.sources[name])] if name in self.sources else []

    def _fresh(self):
        self.serial += 1
        return "x%d" % self.serial

    def _ask(self, method, path, body=None, params="", expected=(200, 201), node=None):
        """Returns the status, the document of a success, and whether the first attempt got them."""
        headers = {"Content-Type": "application/json", "Idempotency-Key": self._fresh()}
        target, deadline, is_first = "/databases%s?timeout=%s%s" % (path, SERVER_TIMEOUT, params), time.monotonic() + PATIENCE, True
        while True:
            client = (node if node and is_first else self.rng.choice(self.nodes)).client(CLIENT_TIMEOUT)
            try:
                response = client.request(method, target, "" if body is None else json.dumps(body), headers)
                status, text = response.status, response.body.decode(errors="replace")
            except HttpFailure as e:
                status, text = None, str(e)
            finally:
                client.close()
            if status in expected:
                return status, json.loads(text) if status < 300 else None, is_first
            if status not in (None, 500, 503, 504, 507) or time.monotonic() > deadline:
                raise ValueError("%s %s: %s %s" % (method, target, status, text.strip()[:300]))
            is_first = False
            time.sleep(0.05)

    def _read(self, name, sql):
        result = self._ask("POST", "/%s/db/query" % name, [sql], "&level=linearizable")[1]["results"][0]
        return result.get("error") or [tuple(row) for row in result.get("values", [])]

    def _compare(self, made, when, read):
        for sql, expected in ((OWN_ROWS, [(token,) for token in made.tokens]), *([(SUMMARY, made.summary)] if made.summary else [])):
            if (found := read(sql)) != expected:
                self.problems.append("changed: %s (id %d) %s: expected %s, got %s" % (made.name, made.number, when, expected, found))

    def _write(self, made):
        made.tokens.append(self._fresh())
        self._ask("POST", "/%s/db/execute" % made.name, [OWN_TABLE, ["INSERT INTO own VALUES(?)", made.tokens[-1]]], "&transaction")
        self._compare(made, "after a write", lambda sql: self._read(made.name, sql))

    def _add(self, kind, made):
        self.count[kind] += 1
        self.live.append(made)
        self._write(made)

    def _create(self):
        """Takes the name of a dropped database if there is one, so that the nodes' caches of names go stale."""
        taken = {made.name for made in self.live}
        name = next((made.name for made in self.dropped if made.name not in taken), None) or self._fresh()
        self._add("created", Made(name, self._ask("PUT", "/" + name)[1]["id"]))

    def _fork_again(self, source):
        name = self._fresh()
        self.sources[name] = source.name
        self._add("forks of others", Made(name, self._ask("POST", "/%s/fork/%s" % (source.name, name))[1]["id"], source.tokens, source.summary))

    def _past_index(self, tenant, node):
        """The index of a recent state that the node has, or None."""
        writes = [op.index for op in self.rng.choice(tenant.workers).history[-50:] if op.kind == APPEND and op.outcome == ACKED and op.index]
        if not writes:
            return None
        _, document, _ = self._ask("POST", "/%s/db/query" % tenant.name, [SUMMARY], "&level=linearizable&complete=false&as_of=%d" % self.rng.choice(writes), (200, 410), node)
        return document["as_of"]["index"] if document and "error" not in document["results"][0] else None

    def _fork_tenant(self, tenant, is_past):
        name, node, begin = self._fresh(), self.rng.choice(self.nodes), time.monotonic()
        self.sources[name] = tenant.name
        as_of = self._past_index(tenant, node) if is_past else None
        _, entry, is_first = self._ask("POST", "/%s/fork/%s" % (tenant.name, name), None, "&as_of=%d" % as_of if as_of else "", (201, 410) if as_of else (201,), node)
        if not entry:
            self.abandoned.add(name)
            return
        summary = self._read(name, SUMMARY)
        if as_of and not is_first and "no such table" in summary:      # Another node may have only a much earlier state.
            summary = None
        else:
            self.forks.append(Fork(name, tenant.name, as_of or entry["id"], not as_of or is_first, begin, time.monotonic(), summary))
        self._add("forks of the past" if as_of else "forks", Made(name, entry["id"], summary=summary))

    def _drop(self, made):
        self._compare(made, "before its drop", lambda sql: self._read(made.name, sql))
        self._ask("DELETE", "/" + made.name)
        self._ask("POST", "/%s/db/execute" % made.name, ["INSERT INTO own VALUES('after the drop')"], expected=(404,))
        self.count["dropped"] += 1
        self.dropped.append(made)

    def _by_number(self, made, verb):
        """These requests have no idempotency key, so a repetition may be refused. Later reads check that it was done."""
        status, _, is_first = self._ask("POST", "/%s/%s" % (made.name, verb), {"id": made.number}, expected=(200, 404, 409))
        if status != 200 and is_first:
            self.problems.append("lost: %s of %s (id %d): %d" % (verb, made.name, made.number, status))

    def _undrop(self, made):
        if any(other.name == made.name for other in self.live):
            self._purge(made)
            return
        self._by_number(made, "undrop")
        self._add("restored", made)

    def _purge(self, made):
        self._by_number(made, "purge")
        self.count["purged"] += 1

    def verify(self, when):
        """After stop(): each node has exactly the acknowledged databases, with their content."""
        for node in self.nodes:
            listed = wait_for("the list of databases", 60, lambda: json.loads(ask(node, "GET", "/databases").body), 0.1)
            others = self.abandoned | self.others
            for part, mine in (("databases", self.live), ("dropped", self.dropped)):
                found = {(entry["name"], entry["id"]) for entry in listed[part] if entry["name"] not in others and entry["state"] != "staged"}
                if found != (expected := {(made.name, made.number) for made in mine}):
                    self.problems.append("catalog: %s, %s of %s: missing %s, unexpected %s" % (when, part, node.node_id, expected - found, found - expected))
            for made in self.live:
                base = BaseUrl(node, made.name)
                wait_for("a read of " + made.name, 60, lambda: query(base, "SELECT 1", "strong"), 0.1)
                self._compare(made, "%s at %s" % (when, node.node_id), lambda sql: query(base, sql, "none"))
                if (damage := query(base, "PRAGMA integrity_check", "none")) != [("ok",)]:
                    self.problems.append("damaged: %s at %s: %s" % (made.name, node.node_id, damage[:3]))

    def findings(self):
        return self.problems + [problem for tenant in self.tenants if tenant.rows
                                for problem in check_forks([fork for fork in self.forks if fork.source == tenant.name], tenant.history(), tenant.rows, load.BALANCE)]

    def summary(self, faults):
        met = Counter(fault.kind.startswith("power") for fault in faults if any(fork.begin < fault.begin and fault.struck < fork.end for fork in self.forks))
        return "databases: %s; %d faults began during a fork, %d of them power cuts" % (
            ", ".join("%d %s" % (n, kind) for kind, n in self.count.most_common()), met.total(), met[True])
