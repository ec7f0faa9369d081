#!/usr/bin/env python3
"""Concurrent transactions that race for a unique key: the loser's commit has the constraint's error, or else a conflict.

Run this with .venv/bin/python, which has Django."""

import importlib.util
import json
import os
import subprocess
import sys

sys.path.insert(0, os.path.join(os.path.dirname(os.path.abspath(__file__)), ".."))
import cases
import proxy_form
from cluster_nodes import PATIENT, ask
from proxying import hrana_case
from session import hrana

BASE = "/databases/shop"
ODD = '"<ä\\""' + "n" * 600 + '"'
SCHEMA = f"""CREATE TABLE tags(id INTEGER PRIMARY KEY, name UNIQUE); INSERT INTO tags VALUES(1, 'old'), (2, 'other');
CREATE TABLE pairs(a, b, PRIMARY KEY(a, b)) WITHOUT ROWID; CREATE TABLE plain(v); CREATE TABLE {ODD}(k TEXT PRIMARY KEY);
CREATE TABLE posts(tag); CREATE TRIGGER tagged AFTER INSERT ON posts BEGIN INSERT INTO tags(name) VALUES(new.tag); END;
CREATE TABLE stock(n); INSERT INTO stock VALUES(0)"""
TAG, COUNT, WORK = "INSERT INTO tags(name) VALUES('sale')", "SELECT count(*) FROM tags", "UPDATE stock SET n = n + 1"
RENAME = "UPDATE tags SET name = 'sale' WHERE id = 1"
CONFLICT = "database is locked: another write has changed what this transaction has read or written, nothing of it was done, try it again"
GET_OR_CREATE = """
import json, sys, threading
import django
from django.conf import settings
from django.db import connection, models
from django.db.models.signals import post_save
settings.configure(DATABASES={"default": {"ENGINE": "rq_django", "NAME": sys.argv[1], "OPTIONS": {"transaction_mode": sys.argv[2]}}})
django.setup()

class Tag(models.Model):
    name = models.TextField(unique=True)
    class Meta:
        app_label, db_table = "shop", "tags"

def overlap(**_):
    try:
        inserted.wait(0.5)
    except threading.BrokenBarrierError:     # the others wait for the write lock
        pass

def get_or_create(name):
    try:
        tag, created = Tag.objects.get_or_create(name=name)
        outcomes.append([tag.id, created])
    finally:
        connection.close()

post_save.connect(overlap)
for n in range(5):
    inserted, outcomes = threading.Barrier(4), []
    threads = [threading.Thread(target=get_or_create, args=[sys.argv[2] + str(n)]) for _ in range(4)]
    for thread in threads:
        thread.start()
    for thread in threads:
        thread.join()
    print(json.dumps(sorted(outcomes)))
"""


def post(node, target, body=None):
    response = ask(node, "POST", BASE + target, body, 60.0)
    return response.status, json.loads(response.body) if response.body.startswith(b"{") else {"error": response.body.decode()}


def failure_of(document):
    """(message, code, extended code), or None."""
    errors = [r for r in (document, *document.get("results", ())) if "error" in r or "message" in r]
    error = next((r for r in errors if "ROLLED_BACK" not in (r.get("code"), r.get("extended_code"))), None)
    return error and (error.get("error") or error["message"], error.get("code"), error.get("extended_code"))


class Hrana:
    """Like the other two, its send() returns the failure. Only those can send a list of statements as one step."""

    def __init__(self, node, begin):
        self.stream = hrana.Stream(node)
        self.stream.path = BASE + self.stream.path
        self.send(begin)

    def send(self, sql):
        return failure_of(self.stream.send({"type": "sequence", "sql": "; ".join(sql)} if isinstance(sql, list) else hrana.execute(sql))[0])


class Session:
    def __init__(self, node, begin):
        self.node, self.token = node, ""
        self.send(begin)

    def send(self, sql):
        _, document = post(self.node, "/db/request?session=" + self.token, sql if isinstance(sql, list) else [sql])
        self.token = document.get("session", self.token)
        return failure_of(document)


class Tx:
    form = ""

    def __init__(self, node, begin):
        self.node = node
        self.path = "/db/tx/" + post(node, "/db/tx" + "?concurrent" * ("CONCURRENT" in begin))[1]["transaction"]

    def send(self, sql):
        if sql != "COMMIT":
            return failure_of(post(self.node, self.path + self.form, sql if isinstance(sql, list) else [sql])[1])
        status, document = post(self.node, self.path + "/commit" + self.form)
        if (status == 200) != (failure_of(document) is None):
            raise ValueError("the commit has status %d: %s" % (status, document))
        return failure_of(document)


class TypedTx(Tx):
    form = "?typed"


PROTOCOLS = (Hrana, Session, Tx, TypedTx)


def start(c, size=1, flags=("-transaction-turn-timeout", "1h")):
    """Returns the leader, and then the followers."""
    nodes = c.started(size, [*flags, *PATIENT])
    members = json.loads(ask(nodes[0], "GET", "/nodes", timeout=60.0).body)
    return sorted(nodes, key=lambda node: not members[node.node_id]["leader"])


def reset(c, node, concurrent=True):
    ask(node, "DELETE", BASE, timeout=60.0)
    c.need(ask(node, "PUT", BASE, {"concurrent": concurrent}, 60.0).status == 201, "the database")
    c.need(not failure_of(post(node, "/db/execute", [SCHEMA])[1]), "the schema")


def stock(node):
    return post(node, "/db/query?level=strong", ["SELECT n FROM stock"])[1]["results"][0]["values"][0][0]


def race(c, node, protocol, winning, losing, begin="BEGIN"):
    """Returns the loser, whose steps have succeeded, after the winner's commit."""
    winner, loser = Hrana(node, begin), protocol(node, begin)
    c.need(not any([winner.send(winning), *map(loser.send, [WORK, *losing]), winner.send("COMMIT")]), "the race of %s" % losing)
    return loser


def the_loser_gets_the_error_of_its_statement(c):
    node, = start(c)
    for protocol in PROTOCOLS:
        for winning, *losing in ((TAG, TAG), (TAG, TAG + " RETURNING id"), (TAG, RENAME), (TAG, "SAVEPOINT a", TAG, "RELEASE a"), (TAG, "INSERT INTO posts VALUES('sale')"),
                                 (TAG, ["SELECT n FROM stock", "INSERT INTO plain VALUES(1)", TAG]), (TAG, "UPDATE OR FAIL tags SET name = 'sale' WHERE id = 1"),
                                 (TAG, "INSERT OR ROLLBACK INTO tags(name) VALUES('sale')"), ("INSERT INTO tags VALUES(9, 'a')", "INSERT INTO tags VALUES(9, 'b')"),
                                 *[[sql] * 2 for sql in ("INSERT INTO pairs VALUES(1, 2)", "INSERT INTO plain(rowid) VALUES(5)", f"INSERT INTO {ODD} VALUES('k')")]):
            reset(c, node)
            loser = race(c, node, protocol, winning, losing)
            failure = loser.send("COMMIT")
            c.check(protocol is not Hrana or loser.send("ROLLBACK") is None, "the ROLLBACK after it fails")
            serial = protocol(node, "BEGIN")
            expected = next(filter(None, map(serial.send, losing)))
            c.check(failure == expected and "UNIQUE" in failure[0] and stock(node) == 0, f"{protocol.__name__}, {losing}: {failure}, not {expected}")


def other_changes_stay_conflicts(c):
    node, = start(c)
    for protocol in PROTOCOLS:
        for winning, *losing in ((TAG, COUNT, TAG), (TAG, "UPDATE tags SET name = name", TAG), (TAG, ["UPDATE tags SET name = name", TAG]),
                                 (TAG, "UPDATE tags SET name = name; " + TAG), (TAG, "INSERT OR IGNORE INTO tags(name) VALUES('sale')"),
                                 # The second statement depends on an id that the first no longer gets.
                                 ("INSERT INTO tags VALUES(50, 'a'); INSERT INTO pairs VALUES(1, 1)", TAG + "; INSERT INTO pairs VALUES(1, 1)")):
            reset(c, node)
            failure = race(c, node, protocol, winning, losing).send("COMMIT")
            c.check(failure and failure[0].startswith(CONFLICT) and stock(node) == 0, f"{protocol.__name__}, {losing}: {failure}")

        reset(c, node)      # a statement that had failed for another reason
        loser = protocol(node, "BEGIN")
        c.need(not loser.send(WORK) and loser.send("INSERT INTO later VALUES(1)"), "a missing table")
        post(node, "/db/execute", ["CREATE TABLE later(v UNIQUE); INSERT INTO later VALUES(1)"])
        c.check(loser.send("COMMIT")[0].startswith(CONFLICT), protocol.__name__ + ": after a failed statement")

        reset(c, node)      # the id is above SQLite's choice, so a serial run would not have had it
        post(node, "/db/execute", ["CREATE TRIGGER noted AFTER INSERT ON plain BEGIN INSERT INTO pairs VALUES(new.rowid, 0); END"])
        first, loser = Hrana(node, "BEGIN"), protocol(node, "BEGIN")
        c.need(not any([first.send("INSERT INTO plain VALUES(1)"), loser.send("INSERT INTO plain VALUES(2)"), first.send("ROLLBACK")]), "a gap")
        post(node, "/db/execute", ["INSERT INTO pairs VALUES(2, 0)"])
        failure = loser.send("COMMIT")
        c.check(failure and failure[0].startswith(CONFLICT), f"{protocol.__name__}: a collision of a generated id: {failure}")


def only_concurrent_transactions_get_it(c):
    node, = start(c)
    for protocol in PROTOCOLS:
        for begin, expected in (("BEGIN", CONFLICT), ("BEGIN CONCURRENT", "UNIQUE constraint failed: tags.name")):
            reset(c, node, concurrent=False)
            loser = protocol(node, begin)
            c.need(not loser.send("SELECT 1") and not loser.send(RENAME), "the loser's statements")
            post(node, "/db/execute", [TAG])
            c.check(loser.send("COMMIT")[0].startswith(expected), f"{protocol.__name__}, {begin}")


def nothing_reports_it_as_committed(c):
    nodes = start(c, 3)
    leader = nodes[0]
    reset(c, leader)
    tx = race(c, leader, Tx, TAG, [TAG])
    failures = []
    for tx.node in (leader, *nodes):
        failures.append(tx.send("COMMIT"))
    c.check(failures == [("UNIQUE constraint failed: tags.name", "SQLITE_CONSTRAINT_UNIQUE", None)] * 4, "/db/tx, repeated: %s" % failures)

    for key in (None, "commit"):
        reset(c, leader)
        loser = race(c, leader, Hrana, TAG, [TAG])
        baton, loser.stream.headers = loser.stream.baton, key and {"Idempotency-Key": key}
        c.check(loser.send("COMMIT")[1] == "SQLITE_CONSTRAINT", "the first commit")
        for node in proxy_form.either(nodes, nodes[:1]):     # a proxy accepts only its own batons
            for sql, headers in (("COMMIT", loser.stream.headers), ("COMMIT", None), ("ROLLBACK", None)):
                again = hrana.Stream(node)
                again.path, again.baton, again.headers = loser.stream.path, baton, headers
                response = again.answer(hrana.execute(sql))
                is_ok = response.status == 200 and json.loads(response.body)["results"][0]["type"] == "ok"
                c.check(is_ok == (sql == "ROLLBACK") and b"ALREADY_APPLIED" not in response.body, f"{sql} with the key {key}: {response.body!r}")
    c.check(stock(leader) == 0, "a loser's write was kept")

    reset(c, leader)    # at a follower it has no place in the commit queue
    loser = Hrana(nodes[1], "BEGIN")
    c.need(not loser.send("SELECT 1") and not loser.send(RENAME), "the loser's statements")
    post(leader, "/db/execute", [TAG])
    c.check(loser.send("COMMIT")[1] == "SQLITE_CONSTRAINT", "at a follower")


@proxy_form.direct_only("it has a proxy of its own")
def the_proxy_loses_the_response(c):
    """It sends the request again. The write after the COMMIT runs once, and the COMMIT still fails."""
    node, = start(c)
    front, faults = c.tapped([node])
    for after in ([], [hrana.execute("INSERT INTO plain VALUES(1)")]):
        reset(c, node)
        loser = race(c, front, Hrana, TAG, [TAG])
        faults.arm("response", marker=b"COMMIT")
        failure = failure_of(loser.stream.send(hrana.execute("COMMIT"), *after)[0])
        written = post(node, "/db/query", ["SELECT count(*) FROM plain"])[1]["results"][0]["values"]
        c.check(faults.hit and failure and failure[1] in ("SQLITE_CONSTRAINT", "SQLITE_BUSY") and (stock(node), written) == (0, [[len(after)]]),
                f"with {after}: {failure}, {written}")


def later_commits_pass_the_loser(c):
    node, = start(c)
    reset(c, node)
    racers = [Hrana(node, "BEGIN IMMEDIATE") for _ in range(5)]
    c.need(not any(tx.send(sql) for tx, sql in zip(racers, [TAG] * 4 + ["INSERT INTO tags(name) VALUES('new')"])), "the inserts")
    codes = [(tx.send("COMMIT") or [None] * 3)[2] for tx in racers]
    c.check(codes == [None, *["SQLITE_CONSTRAINT_UNIQUE"] * 3, None], "the commits: %s" % codes)


def djangos_get_or_create(c):
    node, = start(c, flags=())
    reset(c, node)
    for mode in ("IMMEDIATE", "DEFERRED"):
        done = subprocess.run([sys.executable, "-B", "-c", GET_OR_CREATE, f"http://{node.host}:{node.http_port}{BASE}/", mode], capture_output=True, text=True,
                              env={**os.environ, "PYTHONPATH": os.path.join(cases.ROOT, "packaging/django")}, timeout=120, check=False)
        rounds = [json.loads(line) for line in done.stdout.splitlines()]
        c.check(len(rounds) == 5 and all(one == [[one[0][0], created] for created in (False, False, False, True)] for one in rounds),
                f"{mode}: {rounds} {done.stderr[-2000:]}")


def lacks(test):
    return "Django is not installed" if test is djangos_get_or_create and importlib.util.find_spec("django") is None else None


if __name__ == "__main__":
    sys.exit(cases.main([the_loser_gets_the_error_of_its_statement, other_changes_stay_conflicts, only_concurrent_transactions_get_it,
                         nothing_reports_it_as_committed, the_proxy_loses_the_response, later_commits_pass_the_loser, djangos_get_or_create],
                        hrana_case.Case, cases.arguments(__doc__).parse_args(), lacks))
