"""Transactions in each way that the API has, and those that append to lists and read them, or insert rows and read ranges."""

import time

from check_predicates import value_of
from connection import NoResult
from history import ACKED, APPEND, FAILED, UNKNOWN

TABLE = "CREATE TABLE txn(k INTEGER PRIMARY KEY, v TEXT NOT NULL)"
RANGES = ["CREATE TABLE ranged(id INTEGER PRIMARY KEY, k INTEGER, v INTEGER)", "CREATE INDEX ranged_kv ON ranged(k, v)"]
# A transaction that only reads is as current as its level says.
PARAMS = "level=linearizable&timeout="
BREAKS = "INSERT INTO txn VALUES(-1, NULL)"
ASK_AGAIN_SECONDS = 60.0
DEFERRED, CONCURRENT, IMMEDIATE, EXCLUSIVE = "BEGIN", "BEGIN CONCURRENT", "BEGIN IMMEDIATE", "BEGIN EXCLUSIVE"
PARAMS_OF_BEGIN = {DEFERRED: "", CONCURRENT: "&concurrent", IMMEDIATE: "&write"}    # for /db/tx


class Refusal(Exception):
    """A statement has failed. clashed: it says that nothing of the transaction is kept."""

    def __init__(self, text, clashed):
        super().__init__(text)
        self.clashed = clashed


def _range_statement(kind, key, argument):
    if kind == APPEND:
        return "INSERT INTO ranged VALUES(%d, %d, %d)" % (argument, key, value_of(argument))
    return "SELECT CAST(id AS TEXT) FROM ranged WHERE k = %d AND v BETWEEN %d AND %d" % (key, *argument)


def statement(op, step):
    kind, key, number = step
    if op.workload == "predicates":
        return _range_statement(*step)
    if kind == APPEND:
        return "INSERT INTO txn VALUES(%d, '%d') ON CONFLICT(k) DO UPDATE SET v = v || ' ' || excluded.v" % (key, number)
    return "SELECT v FROM txn WHERE k = %d" % key


def numbers(text):
    return [int(word) for word in text.split()]


def answered(step, rows):
    return step if step[0] == APPEND else (*step[:2], [number for (text,) in rows or () for number in numbers(text)])


def rows_of(result):
    if "error" in result:
        raise Refusal(result["error"], "database is locked" in result["error"])
    return result.get("values")


class Way:
    """One interactive transaction. Subclasses have begin(sql), run(sql), which returns the rows, commit() and roll_back()."""

    def __init__(self, connections, node):
        self.connections, self.node = connections, node
        self.last_id = None     # as the last response has it

    def take(self, result):
        self.last_id = result.get("last_insert_id")
        return rows_of(result)


class Named(Way):
    """/db/tx"""

    path = None

    def begin(self, sql):
        self.path = "/db/tx/" + self.connections.post(self.node, "/db/tx?" + PARAMS + self.connections.timeout + PARAMS_OF_BEGIN[sql], None)["transaction"]

    def run(self, sql):
        return self.take(self.connections.post(self.node, "%s?timeout=%s" % (self.path, self.connections.timeout), [sql], normal=self.connections.lost)["results"][0])

    def commit(self):
        """It is sent again until the answer is definite, as the manual says."""
        deadline = time.monotonic() + ASK_AGAIN_SECONDS
        while True:
            try:
                self.connections.post(self.node, "%s/commit?timeout=%s" % (self.path, self.connections.timeout), None, normal=(404, 409))
                return
            except NoResult as e:
                if e.status in (404, 409):
                    raise Refusal(e.text, True) from None
                if time.monotonic() > deadline:
                    self.connections.surprises["no definite answer to a commit within %.0f s" % ASK_AGAIN_SECONDS] += 1
                    raise NoResult(UNKNOWN, e.text) from None
            time.sleep(0.1)

    def roll_back(self):
        if self.path:
            self.connections.text(self.node, "DELETE", "%s?timeout=%s" % (self.path, self.connections.timeout), normal=self.connections.lost)


class InSession(Way):
    """BEGIN and COMMIT as requests of a session."""

    state = None

    def run(self, sql):
        try:
            answer = self.connections.post(self.node, "/db/request?%s&session%s" % (PARAMS + self.connections.timeout, "=" + self.state if self.state else ""), [sql], normal=self.connections.lost)
        except NoResult as e:
            if e.status in self.connections.lost:
                raise Refusal(e.text, True) from None
            raise
        self.state = answer["session"]
        return self.take(answer["results"][0])

    def begin(self, sql):
        self.run(sql)

    def commit(self):
        self.run("COMMIT")

    def roll_back(self):
        if self.state:
            self.run("ROLLBACK")


class InStream(InSession):
    """The same in libSQL's protocol."""

    def run(self, sql):
        requests = [{"type": "execute", "stmt": {"sql": sql}}, *[{"type": "close"}] * (sql in ("COMMIT", "ROLLBACK"))]
        answer = self.connections.post(self.node, "/v2/pipeline?" + PARAMS + self.connections.timeout, {"baton": self.state, "requests": requests})
        self.state = answer.get("baton")
        result = answer["results"][0]
        if result["type"] != "ok":
            raise Refusal("%(code)s: %(message)s" % result["error"], result["error"]["code"] in ("SQLITE_BUSY", "SQLITE_ABORT"))
        self.last_id = result["response"]["result"].get("last_insert_rowid")
        return [[cell["value"] for cell in row] for row in result["response"]["result"]["rows"]]


WAYS = {"/db/tx": Named, "session": InSession, "Hrana": InStream}
WITH_SQL_BEGIN = ("session", "Hrana")
ONE_REQUEST = "one request"


def transact(connections, node, op, keeps):
    """Runs op.value in the way op.how, and sets the outcome. keeps: else it is rolled back at its end."""
    op.told = []
    if op.how == ONE_REQUEST:
        _in_one_request(connections, node, op, keeps)
    else:
        interact(connections, node, op, lambda transaction: op.told.extend(answered(step, transaction.run(statement(op, step))) for step in op.value), keeps)


def interact(connections, node, op, work, keeps):
    """Runs work(transaction) after op.begins, in the way op.how, and sets the outcome."""
    transaction = WAYS[op.how](connections, node)
    try:
        transaction.begin(op.begins)
        work(transaction)
        op.text = "" if keeps else "rolled back"
    except (NoResult, Refusal) as e:
        op.text = str(e)
        if "UNIQUE constraint" in op.text:      # a generated id that is taken
            connections.surprises[op.text] += 1
    op.outcome = FAILED     # nothing is kept without a commit
    try:
        if op.text:
            transaction.roll_back()
        else:
            transaction.commit()
            op.outcome = ACKED
    except (NoResult, Refusal) as e:
        if not op.text:
            op.text = str(e)
            op.outcome = FAILED if (e.clashed if isinstance(e, Refusal) else e.outcome == FAILED) else UNKNOWN


def _in_one_request(connections, node, op, keeps):
    try:
        results = connections.post(node, "/db/request?transaction&" + PARAMS + connections.timeout, [*(statement(op, step) for step in op.value), *[BREAKS] * (not keeps)])["results"]
        op.told = [answered(step, rows_of(results[n])) for n, step in enumerate(op.value)]
        rows_of(results[-1])
        op.outcome = ACKED
    except NoResult as e:
        e.tell(op, FAILED if e.outcome == FAILED else UNKNOWN)
    except Refusal as e:
        op.outcome, op.text = FAILED, str(e)
        if "NOT NULL" not in op.text:
            connections.surprises[op.text] += 1
