"""The clients: each runs all workloads, one operation after the other, and keeps a history. history.py says what the values mean.

Keys are replaced by new ones after some operations, so that no history of one key grows long.
"""

import json
import random
import re
import threading
import time
import traceback
from collections import Counter, defaultdict

import loader
import orders
import transactor
from check_bank import check_bank
from check_lists import check_changes, check_lists, check_past, check_sets
from check_loads import check_loads
from check_orders import TABLES as ORDER_TABLES, check_orders
from check_predicates import VALUES, check_predicates
from check_registers import check_registers
from check_transactions import check_transactions
from connection import CLIENT_TIMEOUT, Connections, NoResult
from history import ACKED, ADD, APPEND, CHANGES, FAILED, LIST, LOAD, LOADED, MEMBERS, ORDER, PAST, POLL, READ, SWAP, TOTAL, TRANSACTION, TRANSFER, UNKNOWN, WRITE, Op

ACCOUNTS, BALANCE = 8, 100
BANK = (ACCOUNTS, ACCOUNTS * BALANCE)
STALL_SECONDS = 1.0
# Workload: (its kinds of operations with their weights; the keys that are in use at a time; the operations for a key).
WORKLOADS = {
    "registers": ({WRITE: 16, SWAP: 8, READ: 20}, (0, 1, 2, 3), 400),
    "lists": ({APPEND: 12, LIST: 10}, (0, 1, 2), 150),
    "sets": ({ADD: 2, MEMBERS: 4}, (0,), 150),
    "bank": ({TRANSFER: 10, TOTAL: 5}, (), 0),
    "transactions": ({TRANSACTION: 12}, (0, 1, 2, 3, 4), 60),
    "sessions": ({APPEND: 4, LIST: 4}, (3,), 150),
    "keys": ({APPEND: 5, LIST: 2}, (4,), 150),
    "changes": ({CHANGES: 2}, (), 0),
    "past": ({APPEND: 4, PAST: 3}, (5,), 150),
    "orders": ({ORDER: 4, POLL: 6}, (), 0),
    "predicates": ({TRANSACTION: 12}, (0, 1), 60),
    "loads": ({LOAD: 1, LOADED: 3}, (0,), 150),
}
# The workloads that run only on request: (their table, their schema).
OPTIONAL = {"predicates": ("ranged", transactor.RANGES), "loads": ("loaded", loader.SCHEMA)}
# How an order begins if it isn't BEGIN CONCURRENT, with weights. An empty string is one request.
OTHER_ORDERS = {"": 4, transactor.DEFERRED: 3, transactor.IMMEDIATE: 3, transactor.EXCLUSIVE: 1}
OF_RQLITE = ("registers", "lists", "sets", "bank", "transactions")
PROBES = 9      # the list that Worker.probe() appends to
LEVELS = {"linearizable": 45, "strong": 15, "weak": 20, "none": 20}
TABLES = ("reg", "lst", "acct", "xfer", "member", "txn")
TRIES_WITH_A_KEY = 4
NORMAL = {ADD: (408,), PAST: (410,)}    # statuses: the queue takes too long; the node doesn't have that state
EXPECTED = {TRANSFER: "CHECK", PAST: "no such table"}     # errors of SQL: the source can't pay; the state is from before the tables


def tables(workloads):
    return (*TABLES, *ORDER_TABLES * ("orders" in workloads), *(table for name, (table, _) in OPTIONAL.items() if name in workloads))


def schema(own_clock, workloads):
    """own_clock: the server gives default values the same clock and chance on every node."""
    tail = ", r INTEGER DEFAULT (random()), t TEXT DEFAULT (strftime('%Y-%m-%d %H:%M:%f', 'now'))"
    tail = tail if own_clock else ""
    return ["CREATE TABLE reg(k INTEGER PRIMARY KEY, v TEXT)",
            "CREATE TABLE lst(id INTEGER PRIMARY KEY, k INTEGER, client INTEGER, seq INTEGER%s)" % tail,
            "CREATE INDEX lst_k ON lst(k)",
            "CREATE TABLE acct(id INTEGER PRIMARY KEY, bal INTEGER NOT NULL CHECK(bal >= 0))",
            "CREATE TABLE xfer(id INTEGER PRIMARY KEY, client INTEGER, seq INTEGER%s)" % tail,
            "CREATE TABLE member(id INTEGER PRIMARY KEY, k INTEGER, client INTEGER, seq INTEGER)",
            "CREATE INDEX member_k ON member(k)",
            transactor.TABLE,
            *orders.SCHEMA * ("orders" in workloads),
            *(sql for name, (_, own) in OPTIONAL.items() if name in workloads for sql in own),
            *(["INSERT INTO acct(id, bal) VALUES(?, ?)", i, BALANCE] for i in range(ACCOUNTS))]


def statements(op):
    if op.kind == TRANSFER:
        source, target, amount = op.expected
        return [["INSERT INTO xfer(client, seq) VALUES(?, ?)", *op.value],
                ["UPDATE acct SET bal = bal + ? WHERE id = ?", amount, target],
                ["UPDATE acct SET bal = bal - ? WHERE id = ?", amount, source]]
    if op.kind == POLL:
        return [["SELECT id FROM %s WHERE id > ? ORDER BY id" % op.key, op.value]]
    if op.kind in (APPEND, ADD):
        return [["INSERT INTO %s(k, client, seq) VALUES(?, ?, ?)" % ("lst" if op.kind == APPEND else "member"), op.key, *op.value]]
    return [{READ: ["SELECT v FROM reg WHERE k = ?", op.key],
             WRITE: ["INSERT INTO reg(k, v) VALUES(?, ?) ON CONFLICT(k) DO UPDATE SET v = excluded.v", op.key, op.value],
             SWAP: ["UPDATE reg SET v = ? WHERE k = ? AND v = ?", op.value, op.key, op.expected],
             LIST: ["SELECT client, seq FROM lst WHERE k = ? ORDER BY id", op.key],
             MEMBERS: ["SELECT client, seq FROM member WHERE k = ?", op.key],
             LOADED: [loader.COUNTS, op.key],
             TOTAL: ["SELECT count(*), sum(bal) FROM acct"]}[LIST if op.kind == PAST else op.kind]]


class Shared:
    """What all clients have in common. first_index: where the changes of rows begin. token: with access control."""

    def __init__(self, nodes, workloads, is_rq, first_index, surprises, token):
        self.token = token
        self.nodes, self.is_rq, self.first_index, self.surprises = nodes, is_rq, first_index, surprises
        self.kinds = {(name, kind): weight for name in workloads for kind, weight in WORKLOADS[name][0].items()}
        self.joining = lambda: None     # the node that was wiped, and may still be replaying the log
        self.has_old_nodes = lambda: False      # which refuse /db/tx?concurrent
        self.hints = {}             # key: a value that a register was seen to have
        self.values = {}            # each (client, seq) and polled id once: an hour of lists would else take gigabytes
        self._count = Counter()
        self._lock = threading.Lock()

    def key(self, rng, workload):
        _, slots, ops_per_key = WORKLOADS[workload]
        slot = rng.choice(slots)
        with self._lock:
            self._count[workload, slot] += 1
            return slot + 10 * (self._count[workload, slot] // ops_per_key)

    def told(self, op, results):
        """What the results mean for op. Raises ValueError and the like if they have the wrong shape."""
        if op.kind == ADD:          # a queue tells nothing but errors
            return None
        rows = results[0].get("values", [])
        if op.kind == READ:
            return rows[0][0] if rows else None
        if op.kind in (LIST, MEMBERS, PAST):
            return [self.values.setdefault(value, value) for value in map(tuple, rows)]
        if op.kind == POLL:
            return [self.values.setdefault(rowid, rowid) for (rowid,) in rows]
        if op.kind == LOADED:
            return {(client, seq): count for client, seq, count in rows}
        if op.kind == TOTAL:
            (row,) = rows
            return tuple(row)
        affected = [r.get("rows_affected", 0) for r in results]     # servers leave out a 0
        if op.kind == SWAP and affected in ([0], [1]):
            return affected == [1]
        if affected != [1] * (3 if op.kind == TRANSFER else 1):
            raise ValueError
        return results[0]["last_insert_id"] if op.kind == APPEND else None


class Worker:
    """One client, at one node or, if it roams, at changing ones. (If all roamed, all would soon wait for the one that is stopped.)"""

    concurrent_share = 0.15     # of the operations that can be BEGIN CONCURRENT transactions

    def __init__(self, number, shared, seed, nodes=None):
        self.number = number
        self.nodes = nodes or shared.nodes
        self.shared = shared
        self.kinds = shared.kinds
        self.rng = random.Random("%d/%d" % (seed, number))
        self.connections = Connections(shared.is_rq, shared.surprises, shared.token)
        self.history = []
        self.seq = 0
        self.roams = number >= 2 * len(self.nodes)
        self.node = self.nodes[number % len(self.nodes)]
        self.own = None                     # its last append to a list whose index it was told
        self.placed = []                    # its appends of the workload "past" whose indexes it was told
        self.session = None                 # (the session's text, the session's last append)
        self.place = shared.first_index     # from which it reads changes next
        self.polled = dict.fromkeys(ORDER_TABLES, 0)    # the highest id that it has seen
        self.lacking = set()                # the nodes that no longer have the changes from there

    def step(self):
        if self.roams and self.rng.random() < 0.1:
            self.node = self.any_node()
        workload, kind = self.rng.choices(list(self.kinds), list(self.kinds.values()))[0]
        op = self.make(workload, kind)
        if self.shared.is_rq and (kind in (TRANSFER, TRANSACTION, ORDER) or (workload, kind) == ("lists", APPEND)) and self.rng.random() < self.concurrent_share:
            self.make_interactive(op, transactor.CONCURRENT)
            if kind in (TRANSFER, APPEND):
                return self.record(op, self.node, self._transfer if kind == TRANSFER else self._append)
        if workload in ("registers", "bank"):
            return self.record(op, self.node, self.send)
        return self.record(op, self.node, getattr(self, "_" + workload))

    def probe(self, node, timeout):
        op = self.make("lists", APPEND)
        op.key = PROBES
        return self.record(op, node, lambda op, node: self.send(op, node, timeout=timeout))

    def any_node(self):
        return self.rng.choice(self.nodes)

    def make_interactive(self, op, begins, needs_sql_begin=False):
        needs_sql_begin |= begins == transactor.EXCLUSIVE or begins == transactor.CONCURRENT and self.shared.has_old_nodes()
        op.begins, op.how = begins, self.rng.choice(transactor.WITH_SQL_BEGIN if needs_sql_begin else list(transactor.WAYS))

    def think(self):
        """Is called before the commit of an order."""

    def may_find_nothing(self, op, node):
        """A wiped node serves reads at level none before it has the tables, or the named databases."""
        joining = self.shared.joining()
        return op.level == "none" and op.expected is None and joining is not None and joining.node_id == node.node_id

    def make(self, workload, kind):
        rng = self.rng
        self.seq += 1
        op = Op(kind, client=self.number)
        op.workload = workload
        if kind in (WRITE, SWAP, READ, APPEND, LIST, ADD, MEMBERS, LOAD, LOADED):
            op.key = self.shared.key(rng, workload)
        if kind in (WRITE, SWAP):
            op.value = "%d-%d" % (self.number, self.seq)
        elif kind in (APPEND, ADD, TRANSFER, LOAD, ORDER):
            op.value = (self.number, self.seq)
        if kind == SWAP:
            op.expected = self.shared.hints.get(op.key)
            if op.expected is None:
                op.kind = WRITE
        elif kind == TRANSFER:
            op.expected = (*rng.sample(range(ACCOUNTS), 2), rng.randrange(1, 40))
        elif kind == ORDER:
            op.expected = rng.choices(list(orders.LINE_COUNTS), list(orders.LINE_COUNTS.values()))[0]
        elif kind in (READ, LIST, MEMBERS, TOTAL, LOADED, POLL):
            op.level = rng.choices(list(LEVELS), list(LEVELS.values()))[0]
        return op

    def record(self, op, node, run):
        op.node = node.node_id
        op.begin = time.monotonic()
        run(op, node)
        op.end = op.end or time.monotonic()
        self.history.append(op)
        if op.outcome == ACKED and (op.kind in (READ, WRITE) or op.kind == SWAP and op.told):
            self.shared.hints[op.key] = op.told if op.kind == READ else op.value
        return op

    def request(self, op, node, target, statements, headers):
        return self.connections.post(node, target, statements, headers, (404,) if self.may_find_nothing(op, node) else NORMAL.get(op.kind, ()))

    def send(self, op, node, params="", headers=None, more=(), timeout=None):
        """One request, which sets the outcome. more: statements behind op's. Returns the answer if it is a success."""
        op.node = node.node_id
        may_lack_tables = self.may_find_nothing(op, node)
        target = "/db/query?level=" + op.level if op.level else "/db/execute?raft_index" + "&transaction" * (op.kind == TRANSFER)
        try:
            answer = self.request(op, node, "%s&timeout=%s%s" % (target, timeout or self.connections.timeout, params), [*statements(op), *more], headers)
        except NoResult as e:
            # A lost result may have been that the swap wasn't done, or that the source couldn't pay.
            e.tell(op, FAILED if op.kind == PAST else UNKNOWN if e.outcome == ACKED and op.kind in (SWAP, TRANSFER) else None)
            return None
        wrong = [r["error"] for r in answer["results"] if "error" in r]
        if wrong:
            op.outcome, op.text = FAILED, "200 " + wrong[0]
            expected = "no such table" if may_lack_tables else EXPECTED.get(op.kind)
            if expected is None or expected not in wrong[0]:
                self.shared.surprises[op.text] += 1
            return None
        try:
            op.told, op.index = self.shared.told(op, answer["results"]), answer.get("raft_index")
        except (ValueError, KeyError, IndexError, TypeError):
            op.outcome, op.text = UNKNOWN, "wrong shape: " + json.dumps(answer)[:200]
            self.shared.surprises[op.text] += 1
            return None
        op.outcome, op.text = ACKED, ""
        return answer

    # -- the workloads that are more than one plain request

    def _lists(self, op, node):
        if op.level == "none" and self.own and self.shared.is_rq:
            op.key, op.expected, op.how = self.own.key, self.own.value, "min_index"
            self.send(op, node, "&min_index=%d" % self.own.index)
        elif self.send(op, node) and op.kind == APPEND and op.index:
            self.own = op

    def _sets(self, op, node):
        self.send(op, node, "&queue&wait" * (op.kind == ADD))

    def _sessions(self, op, node):
        """At any node, a read of level none finds the session's last write, and knows its rowid."""
        text, own = self.session or (None, None)
        op.how, params = "a session", "&session" + ("=" + text if text else "")
        if op.kind == APPEND:
            answer = self.send(op, node, params)
            self.session = (answer["session"], op) if answer else self.session
        elif own is None:
            self.send(op, node)
        else:
            op.key, op.expected, op.level = own.key, own.value, "none"
            answer = self.send(op, self.any_node() if self.roams else node, params, more=["SELECT last_insert_rowid()"])
            op.rowids = (own.told, answer["results"][1]["values"][0][0]) if answer else None

    def _keys(self, op, node):
        """A write with an Idempotency-Key is sent again after each failure. Half of them are sent once more after their success."""
        if op.kind == LIST:
            self.send(op, node)
            return
        op.how, headers, may_be_done = "a key", {"Idempotency-Key": "%d-%d" % op.value}, False
        for _ in range(TRIES_WITH_A_KEY):
            self.send(op, node, headers=headers)
            may_be_done |= op.outcome == UNKNOWN
            if op.outcome == ACKED or op.hung:
                break
            node = self.any_node()
        op.end = time.monotonic()
        if may_be_done:
            op.index = None     # it may be that of the repetition
            op.outcome = ACKED if op.outcome == ACKED else UNKNOWN
        again = Op(APPEND, op.key, op.value)
        if op.told and self.rng.random() < 0.5 and self.send(again, self.any_node() if self.roams else node, headers=headers):
            op.rowids = (op.told, again.told)

    def _past(self, op, node):
        """A list as of one of this client's writes to it, mostly a recent one."""
        if op.kind == APPEND or not self.placed:
            op.kind, op.key, op.value = APPEND, self.shared.key(self.rng, op.workload), (self.number, self.seq)
            self.placed += [op] * bool(self.send(op, node) and op.index)
            return
        write = self.rng.choice(self.placed[-self.rng.choice((3, 30, 3000)):])
        op.key, op.value, op.level = write.key, write.index, "linearizable"     # else this node may not have come to that index yet
        answer = self.send(op, node, "&complete=false&as_of=%d" % op.value)
        op.index = answer["as_of"]["index"] if answer else None

    def _append(self, op, node):
        def work(transaction):
            transaction.run("INSERT INTO lst(k, client, seq) VALUES(%d, %d, %d)" % (op.key, *op.value))
            op.told = int(transaction.last_id)
        transactor.interact(self.connections, node, op, work, True)

    def _transfer(self, op, node):
        """The client computes the source's balance, so a lost update changes the sum."""
        def work(transaction):
            source, target, amount = op.expected
            ((balance,),) = transaction.run("SELECT bal FROM acct WHERE id = %d" % source)
            transaction.run("INSERT INTO xfer(client, seq) VALUES(%d, %d)" % op.value)
            transaction.run("UPDATE acct SET bal = %d WHERE id = %d" % (int(balance) - amount, source))
            transaction.run("UPDATE acct SET bal = bal + %d WHERE id = %d" % (amount, target))
        transactor.interact(self.connections, node, op, work, True)

    def _orders(self, op, node):
        if op.kind == POLL:
            op.key = self.rng.choice(ORDER_TABLES)
            op.value = self.polled[op.key]
            if self.send(op, node):
                self.polled[op.key] = max([op.value, *op.told])
            return
        begins = op.begins or self.rng.choices(list(OTHER_ORDERS), list(OTHER_ORDERS.values()))[0]
        self.place_order(op, node, begins, self.think, self.rng.random() < 0.9, self.rng.random() < 0.6)

    def place_order(self, op, node, begins, think, keeps, is_unique):
        if begins:
            self.make_interactive(op, begins, is_unique)     # /db/tx begins before it has the unique statement
            orders.interactive(self.connections, node, op, self.rng, think, keeps, is_unique)
        else:
            op.how = transactor.ONE_REQUEST
            orders.plain(self.connections, node, op)

    def _transact(self, op, node):
        if not op.begins:
            op.how = self.rng.choice((transactor.ONE_REQUEST, *transactor.WAYS)) if self.shared.is_rq else transactor.ONE_REQUEST
            op.begins = "" if op.how == transactor.ONE_REQUEST else transactor.DEFERRED
        transactor.transact(self.connections, node, op, self.rng.random() < 0.9)

    def _transactions(self, op, node):
        rng, op.value = self.rng, []
        for _ in range(rng.randint(1, 4)):
            self.seq += 1
            key = self.shared.key(rng, op.workload)
            op.value.append((APPEND, key, self.seq * 100 + self.number) if rng.random() < 0.5 else (READ, key, None))
        self._transact(op, node)

    def _predicates(self, op, node):
        """Mostly it reads a range and then inserts, as an application that checks a constraint does."""
        rng, op.value = self.rng, []
        for n in range(rng.randint(2, 4)):
            self.seq += 1
            key, bounds = self.shared.key(rng, op.workload), tuple(sorted(rng.choices(range(VALUES), k=2)))
            op.value.append((APPEND, key, self.seq * 100 + self.number) if rng.random() < (0.6 if n else 0.1) else (READ, key, bounds))
        self._transact(op, node)

    def _loads(self, op, node):
        if op.kind == LOAD:
            loader.send(self.connections, node, op, self.rng)
        else:
            self.send(op, node)

    def _changes(self, op, node):
        """It goes on where it stopped, at any node. If no node has the changes from there, it goes on with what the last one has."""
        node = self.any_node() if self.roams or self.lacking else node
        op.node, op.value = node.node_id, self.place
        try:
            text = self.connections.text(node, "GET", "/db/changes?once&tables=lst&from=%d&timeout=%s" % (self.place, self.connections.timeout), normal=(410,))
        except NoResult as e:
            e.tell(op, FAILED)
            oldest = re.search(r'"oldest": ?(\d+)', e.text)
            self.lacking |= {node} if oldest else set()
            if len(self.lacking) == len(self.nodes):
                self.place, self.lacking = int(oldest[1]), set()
            return
        try:
            lines = [line for line in map(json.loads, text.splitlines()) if "error" not in line]
        except json.JSONDecodeError as e:
            raise ValueError("%s sent a line of changes that is not JSON: %r" % (node.node_id, e.doc[:400])) from e
        op.told = [(line["index"], event["new_row_id"], event["after"]["k"], (event["after"]["client"], event["after"]["seq"]))
                   for line in lines for event in line["events"]]
        op.outcome, op.index = ACKED, max([self.place - 1, *(line["index"] for line in lines)])
        self.place, self.lacking = op.index + 1, set()


class Load:
    """The threads of all workers; no more than about `rate` operations a second together."""

    def __init__(self, workers, rate):
        self.workers = workers
        self.pause = len(workers) / rate
        self.quit = threading.Event()
        self.broken = []
        self.stalls = []            # (begin, end) in which this program itself did not run
        self.threads = [threading.Thread(target=self._watch, daemon=True)]
        self.threads += [threading.Thread(target=self._run, args=(s,), daemon=True) for s in workers]

    def start(self):
        for thread in self.threads:
            thread.start()

    def _watch(self):
        """A machine that is overloaded explains late answers: the clients' are late, too."""
        last = time.monotonic()
        while not self.quit.is_set():
            time.sleep(0.05)
            now = time.monotonic()
            if now - last > STALL_SECONDS:
                self.stalls.append((last, now))
            last = now

    def _run(self, worker):
        try:
            while not self.quit.is_set():
                begin = time.monotonic()
                op = worker.step()
                if op.outcome != ACKED:
                    time.sleep(0.02)
                time.sleep(max(0, 2 * self.pause * worker.rng.random() - (time.monotonic() - begin)))
        except Exception:  # noqa: BLE001  # a thread that ends in silence would be a test that can't fail
            self.broken.append("client %d: %s" % (worker.number, traceback.format_exc()))

    def stop(self):
        self.quit.set()
        for thread in self.threads:
            if thread.ident is not None:
                thread.join(transactor.ASK_AGAIN_SECONDS + 2 * CLIENT_TIMEOUT)
                if thread.is_alive():
                    self.broken.append("a client hangs")


def verify(history, rows, workloads):
    """{workload: problems} of the history and a dump of tables(). The probes are appends to a list, so lists are always checked."""
    ops, lists, sets = defaultdict(list), defaultdict(list), defaultdict(list)
    for op in history:
        ops[op.workload].append(op)
    for _, rowid, key, client, seq, *_rest in rows["lst"]:
        lists[key].append((rowid, (client, seq)))
    for _, _, key, client, seq in rows["member"]:
        sets[key].append((client, seq))
    ranged, loaded = defaultdict(list), defaultdict(Counter)
    for _, number, key, _ in rows.get("ranged", ()):
        ranged[key].append(number)
    for _, _, key, client, seq in rows.get("loaded", ()):
        loaded[key][client, seq] += 1
    checks = {
        "predicates": lambda own: check_predicates(own, ranged),
        "orders": lambda own: check_orders(own, {table: [row[1:] for row in rows[table]] for table in ORDER_TABLES}),
        "loads": lambda own: check_loads(own, loaded),
        "registers": lambda own: check_registers(own, {row[1]: row[2] for row in rows["reg"]}),
        "sets": lambda own: check_sets(own, sets),
        "bank": lambda own: check_bank(own, {row[1]: row[2] for row in rows["acct"]}, [row[2:4] for row in rows["xfer"]], BANK),
        "transactions": lambda own: check_transactions(own, final_transactions(rows)),
        "past": lambda own: check_past(own, lists),
        "changes": lambda own: check_changes(own, history, lists),
    }
    return {name: checks.get(name, lambda own: check_lists(own, lists))(ops[name]) for name in WORKLOADS if name in (*workloads, "lists")}


def final_transactions(rows):
    return {row[1]: transactor.numbers(row[2]) for row in rows["txn"]}
