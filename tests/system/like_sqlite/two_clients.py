"""Two clients with interleaved transactions. Those that commit must have the results and the effect of some serial order."""

import random
from collections import namedtuple
from concurrent.futures import ThreadPoolExecutor, wait
from contextlib import closing
from itertools import permutations

from like_sqlite.databases import content_difference
from like_sqlite.generator import Request, single
from like_sqlite.model import Model
from like_sqlite.plain import Error, Result
from like_sqlite.verdict import Verdict, agree

# transactions: the statements of each client, without COMMIT. turns: which client sends next.
Pair = namedtuple("Pair", "proxy concurrent foreign_keys transactions turns")
# After this time a statement probably waits for the other client, which then gets its turn. Any interleaving is valid.
PATIENCE = 0.05
BEGINS = ("BEGIN", "BEGIN", "BEGIN", "BEGIN", "BEGIN IMMEDIATE")
# A query, and writes that change its result. Inserts name their ids, since a concurrent database generates them with gaps.
DECISIONS = (
    ("PRAGMA user_version", "PRAGMA user_version = {n}"),
    ("PRAGMA main.application_id", "PRAGMA application_id = {n}"),
    ("SELECT * FROM pragma_user_version", "PRAGMA user_version = {n}"),
    ("PRAGMA foreign_key_check", "DELETE FROM users WHERE id = 3", "INSERT INTO posts(id, author) VALUES({id}, 3)", "INSERT INTO likes VALUES({id}, 9)"),
    ("PRAGMA foreign_key_check(posts)", "DELETE FROM users WHERE id = 3", "UPDATE posts SET author = {n} WHERE id = 3"),
    ("PRAGMA table_info(log)", "ALTER TABLE log ADD COLUMN c{n}", "ALTER TABLE log RENAME COLUMN what TO c{n}"),
    ("PRAGMA table_xinfo(extra)", "CREATE TABLE IF NOT EXISTS extra(c{n})"),
    ("PRAGMA table_list(extra)", "CREATE TABLE IF NOT EXISTS extra(c{n})"),
    ("PRAGMA index_list(posts)", "CREATE INDEX i{n} ON posts(score)"),
    ("PRAGMA index_info(i1)", "CREATE INDEX IF NOT EXISTS i1 ON posts(score)", "CREATE INDEX IF NOT EXISTS i1 ON posts(author)"),
    ("PRAGMA foreign_key_list(log)", "ALTER TABLE log ADD COLUMN c{n} REFERENCES users"),
    ("SELECT count(*) FROM sqlite_master", "CREATE VIEW v{n} AS SELECT 1", "DROP VIEW IF EXISTS adults"),
    ("SELECT sum(age) FROM users", "UPDATE users SET age = age - {n} WHERE id = 1", "UPDATE users SET age = age + {n} WHERE id = 2"),
    ("SELECT count(*) FROM posts WHERE author = 3", "INSERT INTO posts(id, author) VALUES({id}, 3)", "DELETE FROM users WHERE id = 3"),
    ("SELECT id FROM users WHERE name = 'new'", "INSERT INTO users(id, name) VALUES({id}, 'new')", "INSERT OR IGNORE INTO users(id, name) VALUES({id}, 'new')"),
)
WORK = ("UPDATE totals SET n = n * 2 + {n}", "UPDATE totals SET n = n + {n} RETURNING n", "INSERT INTO totals VALUES({id}, {n})", "SELECT n FROM totals ORDER BY id")


def pair(seed):
    rng = random.Random(seed)
    shared, transactions = rng.choice(DECISIONS), []
    for client in range(2):
        query, *writes = shared if rng.random() < 0.8 else rng.choice(DECISIONS)
        steps = [query, rng.choice(writes), *rng.sample(WORK, rng.choice((0, 1, 1, 2)))]
        if rng.random() < 0.4:
            rng.shuffle(steps)
        if rng.random() < 0.15:
            at = rng.randrange(len(steps))
            steps[at:at + 1] = ["SAVEPOINT a", steps[at], "ROLLBACK TO a"]
        transactions.append([rng.choice(BEGINS), *(sql.format(n=rng.randint(1, 6), id=10 + 2 * i + client) for i, sql in enumerate(steps))])
    turns = [client for client in range(2) for _ in range(len(transactions[client]) + 1)]
    rng.shuffle(turns)
    if rng.random() < 0.6:     # the second reads, is overtaken, and then writes: it never waits
        turns = [1, 1, *[0] * turns.count(0), *[1] * (turns.count(1) - 2)]
    return Pair(rng.random() < 0.35, rng.random() < 0.5, rng.random() < 0.5, transactions, turns)


def is_conflict(outcome):
    return isinstance(outcome, Error) and outcome.code in ("SQLITE_BUSY", "TRANSACTION_CONFLICT")


class Client:
    def __init__(self, connection, statements, log, name):
        self.connection, self.todo, self.log, self.name = connection, [*statements, "COMMIT"], log, name
        self.done = []      # (sql, outcome)

    def send(self, sql):
        call, = self.connection.calls([Request("each", [single(sql)])])
        outcome = self.connection.send(call)[0]
        self.log.append((self.name, [sql], [outcome]))
        return outcome

    def step(self):
        if self.todo:
            sql = self.todo.pop(0)
            outcome = self.send(sql)
            self.done.append((sql, outcome))
            if is_conflict(outcome) or sql == "COMMIT" and isinstance(outcome, Error):
                self.todo = []
                self.send("ROLLBACK")

    def has_committed(self):
        return self.done[-1][0] == "COMMIT" and isinstance(self.done[-1][1], Result)


def serial_difference(databases, base, foreign_keys, clients):
    with closing(Model(foreign_keys, is_hrana=False)) as model:
        for client in clients:
            for sql, actual in client.done:
                if not agree(expected := model.statement(sql), actual):
                    return "%s: %s" % (client.name, sql), expected, actual
        return content_difference(databases, base, model.db)


def lost_a_key(foreign_keys, committed, loser):
    """Whether the error of the loser's COMMIT is its first outcome that differs in a serial run, at a statement that had succeeded."""
    error = loser.done[-1][1]
    with closing(Model(foreign_keys, is_hrana=False)) as model:
        for sql, _ in (step for client in committed for step in client.done):
            model.statement(sql)
        for sql, actual in loser.done[:-1]:
            if not agree(expected := model.statement(sql), actual):
                return isinstance(actual, Result) and expected == error and error.message.startswith("UNIQUE constraint failed")
    return False


def run(databases, protocol, case):
    base, log = databases.prepare(case.concurrent, case.foreign_keys), []
    with closing(protocol(databases.endpoint(case.proxy, 0), base)) as first, closing(protocol(databases.endpoint(case.proxy, 1), base)) as second:
        clients = [Client(connection, statements, log, "client " + name) for connection, statements, name in zip((first, second), case.transactions, "AB")]
        with ThreadPoolExecutor(1) as a, ThreadPoolExecutor(1) as b:
            sent = [[], []]
            for turn in case.turns:
                is_waiting = sent[turn] and not sent[turn][-1].done()
                sent[turn].append((a, b)[turn].submit(clients[turn].step))
                wait(sent[turn][-1:], 0 if is_waiting else PATIENCE)
        for future in sent[0] + sent[1]:
            future.result()
    committed = [client for client in clients if client.has_committed()]
    for client in clients:
        sql, outcome = client.done[-1]
        if client not in committed and not is_conflict(outcome) and outcome.code != "SQLITE_CONSTRAINT_FOREIGNKEY" and \
                not (case.concurrent and lost_a_key(case.foreign_keys, committed, client)):
            return Verdict(("%s: %s" % (client.name, sql), "a commit or a conflict", outcome), set(), [], log)
    found = [serial_difference(databases, base, case.foreign_keys, order) for order in permutations(committed)]
    return Verdict(found[0] if all(found) else None, {("no commit", "one commit", "two commits")[len(committed)]}, [], log)


def smaller(case):
    """Variants with one thing less."""
    for client, statements in enumerate(case.transactions):
        for i in range(1, len(statements)):
            shorter, turns = list(case.transactions), list(case.turns)
            shorter[client] = statements[:i] + statements[i + 1:]
            del turns[[at for at, turn in enumerate(turns) if turn == client][i]]
            yield case._replace(transactions=shorter, turns=turns)
    yield from (case._replace(**{field: False}) for field in ("proxy", "concurrent") if getattr(case, field))


def from_json(fields):
    return Pair(*fields)
