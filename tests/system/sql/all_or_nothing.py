#!/usr/bin/env python3
"""A request does all that it says, or nothing, and DROP TABLE changes no other table."""

import json
import os
import random
import sqlite3
import sys

sys.path.insert(0, os.path.join(os.path.dirname(os.path.abspath(__file__)), ".."))
import cases
from cluster_nodes import ask, execute, led, query
from session.hrana import Stream, execute as step

ACCOUNTS = ("CREATE TABLE account(id INTEGER PRIMARY KEY, cents INTEGER CHECK(cents >= 0))", "INSERT INTO account VALUES(1, 100), (2, 100)")
CREDIT, DEBIT = "UPDATE account SET cents = cents + 500 WHERE id = 2", "UPDATE account SET cents = cents - 500 WHERE id = 1"
CHECK, KEY, UNDONE = "SQLITE_CONSTRAINT_CHECK", "SQLITE_CONSTRAINT_FOREIGNKEY", "ROLLED_BACK"
BOOKS = ("CREATE TABLE book(id INTEGER PRIMARY KEY, title TEXT, sequel REFERENCES book ON DELETE CASCADE)",
         "CREATE TABLE review(book REFERENCES Book(id) ON DELETE CASCADE)", 'CREATE TABLE loan(book REFERENCES "book" ON DELETE SET NULL)',
         "CREATE TABLE hold(book REFERENCES book ON DELETE RESTRICT)", "CREATE TABLE late(book REFERENCES book DEFERRABLE INITIALLY DEFERRED)",
         "INSERT INTO book VALUES(1, 'Atlas', NULL), (2, 'Maps', 1)", "INSERT INTO review VALUES(1), (2)", "INSERT INTO loan VALUES(1)",
         "INSERT INTO hold VALUES(1)")
NEW_BOOK = "CREATE TABLE new_book(id INTEGER PRIMARY KEY, title TEXT NOT NULL, sequel REFERENCES book ON DELETE CASCADE)"
COPY, DROP, RENAME = "INSERT INTO new_book SELECT * FROM book", "DROP TABLE book", "ALTER TABLE new_book RENAME TO book"
REBUILD = [NEW_BOOK, COPY, DROP, RENAME]
COUNTS = "SELECT (SELECT count(*) FROM book), (SELECT count(*) FROM review), (SELECT count(book) FROM loan)"


def started(c, *schema):
    node = c.node("n1", "-fk")
    node.wait_ready()
    execute(node, *schema)
    return node


def send(node, statements, params="", endpoint="/db/request", key=None):
    client = node.client()
    try:
        return json.loads(client.request("POST", endpoint + "?" + params, json.dumps(statements), {"Idempotency-Key": key} if key else None).body)
    finally:
        client.close()


def codes(response):
    return [result.get("extended_code") or result.get("code") for result in response["results"]]


def total(node, params=""):
    return query(node, "SELECT sum(cents) FROM account", "weak", params)[0][0]


def an_error_undoes_the_request(c):
    node = started(c, *ACCOUNTS, *BOOKS)
    branch = "branch=" + json.loads(ask(node, "POST", "/db/branches").body)["branch"]
    url = json.loads(ask(node, "POST", "/session").body)["session"]
    temporary = send(node, ["CREATE TEMP TABLE cart(x)"], "session")["session"]
    for statements, wanted in (
            ([DEBIT, CREDIT], [CHECK, UNDONE]), ([CREDIT, "", DEBIT, CREDIT], [UNDONE, CHECK, UNDONE]), ([CREDIT + "; " + DEBIT], [CHECK]),
            (["BEGIN", DEBIT, CREDIT, "COMMIT"], [UNDONE, CHECK, UNDONE, UNDONE]), (["BEGIN; %s; COMMIT" % CREDIT, DEBIT], [UNDONE, CHECK]),
            ([CREDIT, "SAVEPOINT a", CREDIT, "RELEASE a", "nonsense"], [UNDONE] * 4 + ["SQLITE_ERROR"]),
            (["INSERT OR FAIL INTO account VALUES(3, 1), (4, -1)"], [CHECK]), ([CREDIT, DEBIT.replace("UPDATE", "UPDATE OR ROLLBACK")], [UNDONE, CHECK]),
            ([CREDIT + " RETURNING *", "INSERT INTO late VALUES(9)"], [KEY, KEY]), (["INSERT INTO late VALUES(9)"], [KEY]),
            (["PRAGMA defer_foreign_keys=ON", "INSERT INTO review VALUES(9)", CREDIT], [KEY] * 3),
            ([CREDIT, "INSERT INTO late VALUES(9)", "BEGIN", "COMMIT"], [UNDONE, UNDONE, KEY, UNDONE]),
            ([CREDIT, "ALTER TABLE book ALTER COLUMN title TO title TEXT CHECK(0)"], [UNDONE, "SQLITE_ERROR"])):
        for endpoint, params in (("/db/execute", ""), ("/db/request", "typed"), ("/db/request", "associative&pretty"), ("/db/request", branch),
                                 ("/db/request", "session"), ("/db/request", "session=" + temporary), ("/session/%s/db/request" % url, "")):
            response = send(node, statements, params, endpoint)
            temporary = response["session"] if params.startswith("session=") else temporary
            left = total(node, params if params == branch else "")
            c.check((codes(response), left) == (wanted, 200), "%s at %s?%s: %d cents after %s" % (statements, endpoint, params, left, response))
        response = send(node, statements, "queue&wait", "/db/execute")
        c.check("error" in json.dumps(response) and total(node) == 200, "%s, queued: %s" % (statements, response))
    first = send(node, [CREDIT, DEBIT])["results"][0]["error"]
    c.check("statement 2" in first and "CHECK constraint failed" in first, "the first error has the cause: " + first)
    c.check(codes(send(node, [CREDIT, "BEGIN", CREDIT])) == ["TRANSACTION_LEFT_OPEN"] * 3 and total(node) == 200, "a transaction is left open")
    response = send(node, ["INSERT INTO cart VALUES(1)", "INSERT INTO cart VALUES(1, 2)"], "session=" + temporary)
    kept = send(node, ["SELECT count(*) FROM cart"], "session=" + response["session"])["results"][0]["values"]
    c.check(codes(response) == [UNDONE, "SQLITE_ERROR"] and kept == [[0]], "temporary rows are undone: %s, %s" % (response, kept))


def the_parameter_chooses(c):
    node = started(c, *ACCOUNTS, *BOOKS)
    c.check(codes(send(node, [CREDIT, DEBIT, CREDIT], "transaction")) == [None, CHECK] and total(node) == 200, "transaction has rqlite's results")
    response = send(node, [CREDIT, "INSERT INTO late VALUES(9)"], "transaction")
    c.check(codes(response) == [None, None, KEY] and response["code"] == KEY, "a failed commit is a result, too: %s" % response)
    c.check(codes(send(node, [CREDIT, DEBIT], "atomic=true")) == [UNDONE, CHECK], "atomic=true is the default")
    for count, params in enumerate(("transaction=false", "atomic=false", "transaction=false&queue&wait"), 1):
        send(node, [DEBIT, CREDIT], params, "/db/execute")
        c.check(total(node) == 200 + 500 * count, params + " gives independent statements")
    c.check(codes(send(node, ["SELECT nothing", "SELECT 1"])) == ["SQLITE_ERROR", None], "reads are independent")
    c.check(codes(send(node, ["PRAGMA journal_mode=OFF"])) == ["SQLITE_AUTH"], "a refused pragma is a result")


def what_succeeded_before_still_does(c):
    node = started(c, *ACCOUNTS, *BOOKS)
    execute(node, CREDIT, "BEGIN", CREDIT, "ROLLBACK", "VACUUM", CREDIT, "VACUUM")
    c.check(total(node) == 1200, "ROLLBACK undoes only its transaction, and VACUUM runs")
    response = send(node, [CREDIT, "VACUUM", DEBIT, CREDIT])
    c.check(codes(response) == [None, None, CHECK, UNDONE] and total(node) == 1700, "VACUUM commits what came before: %s" % response)
    c.check(codes(send(node, ["VACUUM", CREDIT, DEBIT])) == [UNDONE, UNDONE, CHECK] and total(node) == 1700, "but not what follows")
    c.check(codes(send(node, [CREDIT, "SELECT sqlite_version()"])) == [None, None], "a value of this node is read next to a write")
    execute(node, "PRAGMA defer_foreign_keys=ON", "BEGIN", "INSERT INTO review VALUES(3)", "INSERT INTO book(id) VALUES(3)", "COMMIT")
    execute(node, "PRAGMA foreign_keys=OFF", "INSERT INTO review VALUES(9)", "PRAGMA foreign_keys=ON", "DELETE FROM book WHERE id = 3")
    c.check(query(node, "SELECT book FROM review") == [(1,), (2,), (9,)], "pragmas act as outside of a transaction")


def sessions_commit_nothing_after_an_error(c):
    node = started(c, *ACCOUNTS)
    response = send(node, ["PRAGMA ignore_check_constraints=ON", CREDIT, "nonsense", "PRAGMA ignore_check_constraints=OFF"], "session")
    c.check(codes(send(node, [DEBIT], "session=" + response["session"])) == [CHECK], "the pragmas of a failed request are undone")
    response = send(node, [DEBIT, "BEGIN", CREDIT], "session")
    c.check(codes(response) == [CHECK, UNDONE, UNDONE], "no transaction begins after an error: %s" % response)
    response = send(node, [DEBIT, CREDIT, "COMMIT"], "session=" + send(node, ["BEGIN"], "session")["session"])
    c.check(codes(response) == [CHECK, UNDONE, UNDONE] and total(node) == 200, "COMMIT doesn't run after an error: %s" % response)
    c.check(codes(send(node, [CREDIT, "COMMIT"], "session=" + response["session"])) == [None, None] and total(node) == 700, "the client may still commit")
    response = send(node, ["BEGIN", CREDIT, DEBIT, "ROLLBACK"], "session=" + send(node, ["BEGIN"], "session")["session"])
    c.check(codes(response) == ["SQLITE_ERROR", UNDONE, UNDONE, None], "ROLLBACK does run: %s" % response)


class Transaction:
    """Over /db/tx, or in a session."""

    def __init__(self, node, is_session, mode=""):
        self.node, self.session = node, send(node, ["BEGIN " + mode], "session")["session"] if is_session else None
        self.path = "/db/request" if is_session else "/db/tx/" + send(node, [], mode.lower(), "/db/tx")["transaction"]

    def send(self, statements, params=""):
        response = send(self.node, statements, params + ("&session=" + self.session if self.session else ""), self.path)
        self.session = response.get("session")
        return response

    def commit(self):
        return self.send(["COMMIT"]) if self.session else json.loads(ask(self.node, "POST", self.path + "/commit").body)


def an_error_undoes_its_request_in_a_transaction(c):
    node = started(c, *ACCOUNTS, *BOOKS)
    large, schema = CREDIT + " RETURNING hex(zeroblob(100000))", query(node, "SELECT sql FROM sqlite_schema")
    for is_session in (False, True):
        for statements, wanted in (
                ([CREDIT, DEBIT, CREDIT], [UNDONE, CHECK, UNDONE]), ([DEBIT, CREDIT], [CHECK, UNDONE]), ([CREDIT + "; " + DEBIT], [CHECK]),
                (["SELECT hex(zeroblob(100000))", large, large, "nonsense"], [None, UNDONE, UNDONE, "SQLITE_ERROR"]),
                ([CREDIT, "INSERT OR FAIL INTO account VALUES(3, 1), (4, -1)"], [UNDONE, CHECK]), (["INSERT OR FAIL INTO account VALUES(3, 1), (4, -1)"], [CHECK]),
                ([NEW_BOOK, COPY.replace("*", "1"), DROP, RENAME], [UNDONE, "SQLITE_ERROR", UNDONE, UNDONE]),
                ([DROP, "PRAGMA foreign_keys=OFF", DEBIT], [UNDONE, UNDONE, CHECK])):
            for params in ("", "typed", "associative&pretty"):
                before, transaction = total(node), Transaction(node, is_session)
                transaction.send(["UPDATE account SET cents = cents + 1 WHERE id = 2"])
                response = transaction.send(statements, params)
                said = codes(response), codes(transaction.send(["INSERT INTO review VALUES(9)"])), codes(transaction.commit()), total(node) - before
                c.check(said == (wanted, [KEY], [None], 1), "%s with %r, session %s: %s" % (statements, params, is_session, said))
        before, transaction = total(node), Transaction(node, is_session)
        said = codes(transaction.send([DEBIT, CREDIT], "atomic=false")), codes(transaction.commit()), total(node) - before
        c.check(said == ([CHECK, None], [None], 500), "atomic=false gives independent statements: %s" % (said,))
    c.check(query(node, "SELECT sql FROM sqlite_schema") == schema and query(node, COUNTS) == [(2, 2, 1)], "no table has changed")


def random_transactions_keep_what_they_reported(c):
    """SQLite runs only the statements that had no error. All nodes must have its rows, and keep the rules after a failover."""
    rng, rows = random.Random(c.args.seed), "SELECT a FROM u ORDER BY a"
    nodes, plain = c.started(3), sqlite3.connect(":memory:", isolation_level=None)
    leader = led(nodes)
    execute(leader, "CREATE TABLE u(a UNIQUE)", *BOOKS)
    plain.execute("CREATE TABLE u(a UNIQUE)")
    texts = ("INSERT INTO u VALUES({}), ({})",) * 4 + ("DELETE FROM u WHERE a < {} / 2", "SELECT {}", "SAVEPOINT s", "RELEASE s", "ROLLBACK TO s")
    undone = 0
    for _ in range(40):
        transaction = Transaction(rng.choice(nodes), rng.random() < 0.5, rng.choice(("", "CONCURRENT")))
        plain.execute("BEGIN")
        for _ in range(3):
            statements = [rng.choice(texts).format(rng.randrange(16), rng.randrange(16)) for _ in range(rng.randint(1, 4))]
            said = codes(transaction.send(statements))
            kept = said.count(None)
            c.need(len(said) == len(statements) and not any(said[:kept]), "%s: %s" % (statements, said))
            c.need(kept in (0, len(said)) or not any(sql[0] in "ID" for sql in statements[:kept]) or any(sql.endswith(" s") for sql in statements[:kept + 1]),
                   "a write of a failed request stays: %s, %s" % (statements, said))
            undone += said[kept:kept + 1] == [UNDONE]
            for sql in statements[:kept]:
                plain.execute(sql)
        c.need(codes(transaction.commit()) == [None], "a commit has failed")
        plain.execute("COMMIT")
    c.check(undone > 0 and all(query(node, rows, "strong") == plain.execute(rows).fetchall() for node in nodes), "the rows, after %d undone requests" % undone)
    execute(leader, *REBUILD)
    leader.kill_tree()
    others = [node for node in nodes if node is not leader]
    c.check(codes(send(led(others), [DROP])) == [KEY] and all(query(node, COUNTS, "strong") == [(2, 2, 1)] for node in others), "after a failover")


def large_requests_and_their_retries(c):
    node = started(c, *ACCOUNTS)
    spilled = CREDIT + " RETURNING hex(zeroblob(700000))"
    statements = [spilled, spilled, *[CREDIT] * 20000, DEBIT]
    c.check(codes(send(node, statements, key="large")) == [UNDONE] * 20002 + [CHECK], "every statement has an error")
    send(node, statements, "transaction", key="whole")
    for key, params in (("large", ""), ("whole", "transaction")):
        again = send(node, statements, params, key=key)
        c.check(codes(again) == [UNDONE] and "statement 20003 failed: CHECK" in again["results"][0]["error"], "the retry learns of the rollback: %s" % again)
    c.check(send(node, [CREDIT, DEBIT], key="small") == send(node, [CREDIT, DEBIT], key="small"), "a small response is repeated")
    c.check(total(node) == 200, "nothing is kept")


def random_requests_are_whole_or_absent(c):
    """A request either has no error, and leaves what SQLite leaves, or has only errors, and leaves nothing."""
    rng, rows = random.Random(c.args.seed), "SELECT a FROM u ORDER BY a"
    node, plain = started(c, "CREATE TABLE u(a UNIQUE)"), sqlite3.connect(":memory:", isolation_level=None)
    plain.execute("CREATE TABLE u(a UNIQUE)")

    def statements(depth):
        for _ in range(rng.randint(1, 3)):
            if depth < 2 and rng.random() < 0.3:
                begin, *ends = rng.choice([("BEGIN", ["COMMIT"], ["ROLLBACK"]), ("SAVEPOINT s", ["RELEASE s"], ["ROLLBACK TO s", "RELEASE s"])][depth:])
                yield from (begin, *statements(depth + 1), *rng.choice(ends))
            else:
                conflict = rng.choice(("ABORT", "FAIL", "ROLLBACK", "IGNORE"))
                yield rng.choice(("INSERT OR %s INTO u VALUES({}), ({})" % conflict, "DELETE FROM u WHERE a < {} / 4", "SELECT {}")).format(
                    rng.randrange(12), rng.randrange(12))
    outcomes = set()
    for _ in range(300):
        texts, trial = list(statements(0)), sqlite3.connect(":memory:", isolation_level=None)
        plain.backup(trial)
        try:
            trial.executescript(";".join(texts))
            plain, trial, has_failed = trial, plain, False
        except sqlite3.Error:
            has_failed = True
        trial.close()
        outcomes.add(has_failed)
        response = send(node, texts, endpoint="/db/execute")
        c.need(["error" in result for result in response["results"]] == [has_failed] * len(texts), "%s: %s" % (texts, response))
        c.need(query(node, rows, "weak") == plain.execute(rows).fetchall(), "the rows after %s" % texts)
    c.check(len(outcomes) == 2, "some requests fail, and some succeed")


def a_rebuild_keeps_the_children(c):
    node = started(c, *BOOKS, "CREATE TRIGGER gone AFTER DELETE ON review BEGIN SELECT raise(ABORT, 'deleted'); END")

    def interactive():
        response = send(node, ["BEGIN"], "session")
        for sql in (*REBUILD, "COMMIT"):
            response = send(node, [sql], "session=" + response["session"])
        return response
    branch = "branch=" + json.loads(ask(node, "POST", "/db/branches").body)["branch"]
    copy_back = ["CREATE TABLE copy AS SELECT * FROM book", "/* */ drop table if exists main.[BOOK]", BOOKS[0], "INSERT INTO book SELECT * FROM copy", "DROP TABLE copy"]
    for name, run in {"a request": lambda: send(node, REBUILD, key="rebuild"), "transaction": lambda: send(node, REBUILD, "transaction"),
                      "a script": lambda: send(node, [";".join(["BEGIN", *REBUILD, "COMMIT"])], "transaction=false"),
                      "deferred keys": lambda: send(node, ["PRAGMA defer_foreign_keys=ON", *REBUILD]), "a session": interactive,
                      "a copy and back": lambda: send(node, copy_back), "a branch": lambda: send(node, REBUILD, branch),
                      "an undone drop": lambda: send(node, ["BEGIN", "SAVEPOINT s", DROP, "ROLLBACK TO s", "COMMIT"]),
                      "a deferred violation that is dropped": lambda: send(node, ["INSERT INTO late VALUES(9)", "DROP TABLE late"])}.items():
        response = run()
        c.check(not any(codes(response)) and query(node, COUNTS, "weak", branch * (name == "a branch")) == [(2, 2, 1)], "%s: %s" % (name, response))
    execute(node, "PRAGMA foreign_keys=OFF", "INSERT INTO review VALUES(9)")
    execute(node, *REBUILD)
    c.check(query(node, COUNTS) == [(2, 3, 1)], "an earlier orphan doesn't block a rebuild")
    execute(node, DROP, "DROP TABLE review", "DROP TABLE loan", "DROP TABLE hold")
    c.check(query(node, "SELECT name FROM sqlite_schema WHERE name IN ('book', 'review')") == [], "parent and children are dropped in any order")


def a_drop_that_leaves_orphans_fails(c):
    node = started(c, *BOOKS, 'CREATE TABLE "a""b"(id INTEGER PRIMARY KEY)', 'CREATE TABLE odd(x REFERENCES [a"b] ON DELETE CASCADE)',
                   'INSERT INTO "a""b" VALUES(1)', "INSERT INTO odd VALUES(1)", "CREATE TABLE shelf(id INTEGER PRIMARY KEY)", "CREATE TABLE jar(x REFERENCES shelf)")
    schema = query(node, "SELECT sql FROM sqlite_schema")
    temporary = ["CREATE TEMP TABLE p(id INTEGER PRIMARY KEY)", "CREATE TEMP TABLE k(p REFERENCES p ON DELETE CASCADE)", "INSERT INTO p VALUES(1)", "INSERT INTO k VALUES(1)"]
    for statements, remedy in (
            ([DROP], "in one transaction"), (['DROP TABLE "a""b"'], 'rows of "odd"'), ([*temporary, "DROP TABLE p"], 'rows of "k"'),
            ([NEW_BOOK, COPY + " WHERE id = 1", DROP, RENAME], "Copy all rows"), ([NEW_BOOK.replace("PRIMARY KEY", ""), DROP, RENAME], "lacks the key"),
            ([NEW_BOOK, DROP, RENAME, "ALTER TABLE book RENAME TO volume"], 'dropping "volume"'),
            ([DROP, "PRAGMA foreign_keys=OFF", "SELECT 1"], "in one transaction"),
            (["SAVEPOINT a", "SAVEPOINT b", DROP, "RELEASE b", "SAVEPOINT c", "DROP TABLE jar", "ROLLBACK TO c", "RELEASE a"], "in one transaction"),
            (["ALTER TABLE shelf RENAME TO old", "CREATE TABLE shelf(id INTEGER PRIMARY KEY)", "DROP TABLE old"], "under another name")):
        for params in ("", "transaction"):
            response = send(node, statements, params)
            c.check(KEY in codes(response) and remedy in json.dumps(response).replace("\\", ""), "%s with %r: %s" % (statements, params, response))
    c.check(codes(send(node, [DROP, "SELECT 1"], "transaction=false")) == [KEY, None], "as an independent statement")
    stream = Stream(node)
    results = stream.send(step("BEGIN"), step(DROP), step("COMMIT"), step("ROLLBACK"))
    c.check(["result" in result for result in results] == [True, True, False, True] and "in one transaction" in str(results), "on a stream: %s" % results)
    c.check(query(node, "SELECT sql FROM sqlite_schema") == schema and query(node, COUNTS) == [(2, 2, 1)], "nothing has changed")

    session = send(node, ["BEGIN CONCURRENT", "DROP TABLE shelf"], "session")["session"]
    execute(node, "INSERT INTO shelf VALUES(1)", "INSERT INTO jar VALUES(1)")
    response = send(node, ["COMMIT"], "session=" + session)
    c.check(codes(response) == ["TRANSACTION_CONFLICT"], "a child that arrives before the commit is a conflict: %s" % response)
    execute(node, "DELETE FROM jar")
    execute(node, "DROP TABLE shelf")
    execute(node, "PRAGMA foreign_keys=OFF", DROP)
    c.check(query(node, "SELECT count(*) FROM review") == [(2,)], "without referencing rows, or without foreign keys, a drop succeeds")


def an_added_column_keeps_its_default(c):
    node = started(c, *ACCOUNTS)
    for number, (definition, is_refused) in enumerate((
            ("REAL DEFAULT 9007199254740993", True), ("DOUBLE DEFAULT (-9007199254740993)", True), ("FLOAT DEFAULT '9007199254740993'", True),
            ("REAL DEFAULT 0x20000000000001", True), ("REAL DEFAULT 9007199254740992", False), ("REAL DEFAULT 9007199254740993.0", False),
            ("INTEGER DEFAULT 9007199254740993", False), ("REAL DEFAULT word", False), ("REAL", False), ("", False))):
        response = send(node, ["ALTER TABLE account ADD c%d %s" % (number, definition)])
        exists = query(node, "SELECT 1 FROM pragma_table_info('account') WHERE name = 'c%d'" % number)
        c.check(("cannot store the default" in str(response), not exists) == (is_refused, is_refused), "%s: %s" % (definition, response))


TESTS = [an_error_undoes_the_request, the_parameter_chooses, what_succeeded_before_still_does, sessions_commit_nothing_after_an_error,
         an_error_undoes_its_request_in_a_transaction, random_transactions_keep_what_they_reported,
         large_requests_and_their_retries, random_requests_are_whole_or_absent, a_rebuild_keeps_the_children, a_drop_that_leaves_orphans_fails,
         an_added_column_keeps_its_default]

if __name__ == "__main__":
    parser = cases.arguments(__doc__)
    parser.add_argument("--seed", type=int, default=1)
    sys.exit(cases.main(TESTS, cases.Case, parser.parse_args()))
