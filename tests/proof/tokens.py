"""An operator who creates and revokes tokens during the faults, and clients that use them before, during and after the revocation."""

import contextlib
import itertools
import json
import random
import threading
import time
from collections import Counter

import security
from access.harness import bearer
from check_tokens import DENIED, Revocation, Use, check_tokens
from cluster_nodes import query, wait_for
from connection import CLIENT_TIMEOUT, SERVER_TIMEOUT, Connections, NoResult
from history import ACKED, FAILED, UNKNOWN
from load import LEVELS

TABLE = "CREATE TABLE guarded(value INTEGER)"
USER, CLIENTS = "guest", 3
WRITES = {"write": "/db/execute?raft_index", "queued write": "/db/execute?queue&wait", "commit": "/db/tx?"}
TIMEOUT = "timeout=1s"
PATIENCE = 180.0        # for a definite response; faults can follow each other without a pause
BURST = 4               # writes of each client that race with a revocation
RECHECKED = 30          # tokens, in the end


class Tokens:
    """nodes: for the operator. servers: the nodes and the proxy, with the base URL of a database that has TABLE.
    members: a Members, or None."""

    def __init__(self, nodes, servers, database, seed, surprises, members):
        self.members = members
        self.nodes, self.servers, self.seed, self.surprises = nodes, servers, seed, surprises
        self.rng = random.Random("%d/tokens" % seed)
        self.connections = Connections(True, surprises)
        self.secrets, self.revocations = {}, {}     # by the token's id
        self.ids, self.uses, self.problems = [], [], []
        self.rows = None
        self.serial = itertools.count(1)
        self.quit = threading.Event()
        self.hurried = [threading.Event() for _ in range(CLIENTS)]
        self.threads = [threading.Thread(target=self._guarded, args=work, daemon=True) for work in ((self._operate,), *((self._use, n) for n in range(CLIENTS)))]
        self.lasting = security.new_user(nodes[0], USER, "select,insert", database, "guarded")     # a token that is never revoked
        self._create()

    def start(self):
        for thread in self.threads:
            thread.start()

    def stop(self):
        self.quit.set()
        for thread in self.threads:
            thread.join(PATIENCE + CLIENT_TIMEOUT)
            if thread.is_alive():
                self.problems.append("stopped: a client hangs")

    def _guarded(self, work, *arguments):
        try:
            work(*arguments)
        except Exception as e:  # noqa: BLE001 - A thread that ends silently would be a test that can't fail.
            self.problems.append("stopped: %r" % e)

    # -- the operator

    def _ask(self, method, path, body=None, headers=None):
        """Repeats the request at any node until it succeeds. The timeout is mostly short, so that a node that is cut off delays it little."""
        deadline = time.monotonic() + PATIENCE
        while True:
            target = "/access/tokens%s?timeout=%s" % (path, self.rng.choice(("300ms", "300ms", SERVER_TIMEOUT)))
            try:
                return json.loads(self.connections.text(self.rng.choice(self.nodes), method, target, body, headers, (507,)))
            except NoResult:
                if time.monotonic() > deadline:
                    raise
            time.sleep(0.05)

    def _create(self):
        """An attempt with an unknown outcome may leave a token whose secret nobody has."""
        made = self._ask("POST", "", {"user": USER, "expires": "never"})
        self.secrets[made["id"]] = made["token"]
        self.ids.append(made["id"])

    def _revoke(self, token):
        self.revocations[token] = begun = Revocation(time.monotonic())
        for event in self.hurried:
            event.set()
        done = self._ask("DELETE", "/" + token, headers={"Idempotency-Key": token})
        outsider = self.members and self.members.outsider       # Only members confirm a revocation.
        unconfirmed = (*done["unconfirmed"], *([outsider.node_id] if outsider else []))
        self.revocations[token] = Revocation(begun.begin, time.monotonic(), done["index"], unconfirmed)
        for server in self.rng.sample(self.servers, len(self.servers)):
            self._send(self.connections, server, token, "none")

    def _operate(self):
        while not self.quit.wait(self.rng.uniform(0, 2)):
            self._revoke(self.ids[-1])
            self._create()

    # -- the clients

    def _use(self, number):
        rng, connections = random.Random("%d/tokens/%d" % (self.seed, number)), Connections(True, self.surprises)
        while not self.quit.is_set():
            token, server = self.ids[-1], rng.choice(self.servers)
            if self.hurried[number].wait(rng.uniform(0, 0.3)):
                self.hurried[number].clear()
                for _ in range(BURST):
                    self._send(connections, server, token, "write")
            else:
                token = rng.choice(self.ids[-rng.choice((1, 2, 4, len(self.ids))):])
                self._send(connections, server, token, rng.choice((*WRITES, *LEVELS)), rng.uniform(0, 0.5))

    def _send(self, connections, server, token, how, pause=0.0):
        """pause: before a commit."""
        def post(target, body):
            return connections.post(server, "%s&%s" % (target, TIMEOUT), body, {"Authorization": bearer(self.secrets[token])}, (401, 404, 408, 409))
        value = next(self.serial) if how in WRITES else None
        begin, index, transaction = time.monotonic(), None, None
        try:
            answer = post(WRITES[how], [["INSERT INTO guarded VALUES(?)", value]]) if value else post("/db/query?level=" + how, ["SELECT max(rowid) FROM guarded"])
            errors = [result["error"] for result in answer["results"] if "error" in result]
            if how == "commit" and not errors:
                time.sleep(pause)
                begin, transaction = time.monotonic(), "/db/tx/" + answer["transaction"]
                post(transaction + "/commit?", None)
            outcome, index = FAILED if errors else ACKED, answer.get("raft_index") if how == "write" else None
            self.surprises.update("with a token: " + error for error in errors if "database is locked" not in error)
        except NoResult as e:
            outcome = DENIED if e.status == 401 else FAILED if e.status == 409 or (how == "commit" and not transaction) else e.outcome
        self.uses.append(Use(token, how, server.node_id, begin, time.monotonic(), outcome, value, index))
        if transaction and outcome == DENIED:       # It belongs to the user, and would hold the node's write lock until it times out.
            with contextlib.suppress(NoResult):
                connections.text(server, "DELETE", "%s?%s" % (transaction, TIMEOUT), None, {"Authorization": bearer(self.lasting)}, (404, 409))
        return outcome

    # -- the end

    def verify(self):
        """After stop() and a restart of all nodes: each denies the revoked tokens, and accepts the last one."""
        chosen = {*self.rng.sample(self.ids, min(len(self.ids), RECHECKED)), *self.ids[-2:]}
        for server, token in itertools.product(self.servers[:len(self.nodes)], chosen):
            wait_for("a definite response to a token", 60, lambda: self._send(self.connections, server, token, "none") not in (FAILED, UNKNOWN), 0.1)
        self.rows = [value for value, in query(self.servers[0], "SELECT value FROM guarded")]

    def findings(self):
        if self.rows is None:
            return self.problems
        seen = {(use.outcome, bool(use.value)) for use in self.uses}
        unchecked = ["unchecked: no %s was %s" % ("write" if writes else "read", outcome) for outcome, writes in itertools.product((ACKED, DENIED), (False, True)) if (outcome, writes) not in seen]
        return self.problems + check_tokens(self.uses, self.revocations, self.rows) + unchecked

    def summary(self, _faults):
        count = Counter(use.outcome for use in self.uses)
        return "%d tokens revoked, %d of them with an unconfirmed node; %d requests with a token succeeded, %d were denied" % (
            len(self.revocations), sum(bool(one.unconfirmed) for one in self.revocations.values()), count[ACKED], count[DENIED])
