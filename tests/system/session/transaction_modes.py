#!/usr/bin/env python3
"""The transaction mode `immediate`, the advice that comes with a conflict, and the retries of slow transactions."""

import contextlib
import itertools
import json
import os
import sys
import threading
import time

sys.path.insert(0, os.path.join(os.path.dirname(os.path.abspath(__file__)), ".."))
import cases
import proxy_form
from cluster_nodes import PATIENT, ask
from session import hrana
from session.concurrent_transactions import BASE, HOT, READ, Tx, blocked, later, plain, start, until

CONFLICT = "database is locked: another write has changed what this transaction has read or written, nothing of it was done, try it again"
SETTING = "rqctl database transactions NAME immediate"
TIMEOUT_S, SLOW_S = 3.0, 0.8    # a brief lock or place lasts 0.6 s
SHORT = ["-transaction-turn-timeout", "%gs" % TIMEOUT_S, *PATIENT]


def choose(c, nodes, mode):
    c.need(ask(nodes[0], "PUT", BASE + "/db/transactions", {"transactions": mode}, 60.0).status == 200, "the mode " + mode)
    for node in nodes:
        until("the mode at each node", lambda node=node: json.loads(ask(node, "GET", BASE + "/status?key=store.settings").body)["transactions"] == mode)


def every_begin_takes_the_lock(c):
    nodes = start(c, 3, concurrent_database=False)
    choose(c, nodes, "immediate")
    forms = ("BEGIN", "COMMIT"), ("begin deferred transaction", "END"), ("BEGIN TRANSACTION;", "COMMIT"), ("SAVEPOINT a", "RELEASE a")
    for (begin, end), node in itertools.product(forms, proxy_form.either(nodes[:2], nodes[:1])):
        tx = Tx(node, begin)
        tx.rows(READ)
        write = blocked(node, plain, node, HOT)
        tx.rows(HOT + " RETURNING v")
        c.check(not write.done() and "result" in tx.send(hrana.execute(end))[0], "%s has not taken the lock" % begin)
        write.result()
    name = json.loads(ask(nodes[0], "POST", BASE + "/db/tx", [READ], 60.0).body)["transaction"]
    write = blocked(nodes[0], plain, nodes[0], HOT)
    c.check(not write.done() and ask(nodes[0], "DELETE", "%s/db/tx/%s" % (BASE, name)).status == 200 and not write.result(), "/db/tx")


def a_session_may_begin_with_a_query(c):
    """A program sends its reads to /db/query, which cannot write itself."""
    node, = start(c, 1, concurrent_database=False)

    def send(route, state, sql):
        answer = json.loads(ask(node, "POST", "%s/db/%s?session=%s" % (BASE, route, state), [sql], 60.0).body)
        c.need("error" not in json.dumps(answer), "%s: %s" % (sql, answer))
        return answer["session"]
    for mode, begin in (("deferred", "BEGIN IMMEDIATE"), ("immediate", "BEGIN")):
        choose(c, [node], mode)
        state = send("query", send("execute", "", begin), READ)
        write = blocked(node, plain, node, HOT)
        c.need(not write.done(), "%s has not taken the lock" % begin)
        send("execute", send("execute", state, HOT), "COMMIT")
        write.result()


def declared_transactions_take_no_lock(c):
    node, = start(c, 1, concurrent_database=False)
    choose(c, [node], "immediate")
    for begin in ("BEGIN TRANSACTION READONLY", "BEGIN READ ONLY", "BEGIN CONCURRENT"):
        tx = Tx(node, begin)
        before = tx.rows(READ)
        plain(node, HOT)
        c.check(tx.rows(READ) == before and tx.commit() is True, begin + " keeps its snapshot")
    holder, reader = Tx(node, "BEGIN"), Tx(node, "BEGIN READ ONLY")
    c.check(holder.rows(READ) == reader.rows(READ), "a read-only transaction does not wait for the lock")


def no_transaction_conflicts(c):
    nodes = start(c, 3, concurrent_database=False)
    choose(c, nodes, "immediate")
    before = plain(nodes[0], READ)[0][0]

    def increment(node):
        for _ in range(10):
            tx = Tx(node, "BEGIN")
            tx.rows("UPDATE stock SET v = %d WHERE id = 1" % (int(tx.rows(READ)[0][0]) + 1))
            tx.order()
            c.check((outcome := tx.commit()) is True, "a commit: %s" % outcome)
    c.at_once((increment, node) for node in nodes * 3)
    c.check(plain(nodes[0], READ) == [[before + 90]], "the sum")


def a_conflict_names_the_setting(c):
    """The body of the HTTP API stays as it was released."""
    node, = start(c, 1, concurrent_database=False)
    for mode in ("deferred", "concurrent"):
        choose(c, [node], mode)
        tx = Tx(node, "BEGIN")
        tx.rows("SELECT v AS %s FROM stock" % ("d" if mode == "deferred" else "c"))
        plain(node, HOT)
        tx.rows(HOT)
        error = tx.send(hrana.execute("COMMIT"))[0]
        c.check(error["code"] == "SQLITE_BUSY" and error["message"].startswith(CONFLICT) and error["message"].endswith(SETTING), "%s: %s" % (mode, error))
        path = "%s/db/tx/%s" % (BASE, json.loads(ask(node, "POST", BASE + "/db/tx", [READ], 60.0).body)["transaction"])
        plain(node, HOT)
        ask(node, "POST", path, [HOT], 60.0)
        response = ask(node, "POST", path + "/commit", timeout=60.0)
        c.check(json.loads(response.body)["error"] == CONFLICT and SETTING in str(response.headers), "%s: %s" % (mode, response.body))
    tx = Tx(node, "BEGIN CONCURRENT")
    tx.rows("SELECT v + 1 FROM stock")
    plain(node, HOT)
    tx.rows(HOT)
    c.check((error := tx.send(hrana.execute("COMMIT"))[0])["message"] == CONFLICT, "no mode would help: %s" % error)


@contextlib.contextmanager
def traffic(node, sql):
    done = threading.Event()

    def write():
        while not done.wait(0.05):
            plain(node, sql)
    future = later(write)
    try:
        yield
    finally:
        done.set()
        future.result()


def attempts_until_commit(node, before, after):
    """As the manual's retry helpers would. 0: it has failed ten times."""
    for attempt in range(1, 11):
        tx = Tx(node, "BEGIN")
        for sql in before:
            tx.rows(sql.replace("ATTEMPT", str(attempt)))
        time.sleep(SLOW_S)
        for sql in after:
            tx.rows(sql)
        if tx.commit() is True:
            return attempt
    return 0


def slow_transactions_commit_in(c, mode):
    """Each kind has its own first statement, and its own rival."""
    nodes = start(c, 3, SHORT, concurrent_database=False)
    choose(c, nodes, mode)
    plain(nodes[0], "CREATE TABLE a(id INTEGER PRIMARY KEY); CREATE TABLE b(id INTEGER PRIMARY KEY)")
    insert = "INSERT INTO %s DEFAULT VALUES RETURNING id"
    kinds = {"its id is taken": (nodes[0], insert % "a", ["SELECT ATTEMPT AS a", insert % "a"], []),
             "its read changes": (nodes[0], HOT, ["SELECT v, ATTEMPT FROM stock"], [HOT]),
             "at a follower": (nodes[1], insert % "b", ["SELECT 1 AS b", insert % "b"], [])}
    for kind, (node, rival, before, after) in kinds.items():
        with traffic(nodes[0], rival):
            c.check(attempts_until_commit(node, before, after) > 0, "%s: it never commits" % kind)


def slow_deferred_transactions_commit(c):
    slow_transactions_commit_in(c, "deferred")


def slow_concurrent_transactions_commit(c):
    slow_transactions_commit_in(c, "concurrent")


def one_that_exceeds_the_timeout_is_told(c):
    node, = start(c, 1, ["-transaction-turn-timeout", "500ms", *PATIENT], concurrent_database=False)
    choose(c, [node], "immediate")
    tx = Tx(node, "BEGIN")
    tx.rows(READ)
    plain(node, HOT)
    tx.rows(HOT)
    message = tx.send(hrana.execute("COMMIT"))[0]["message"]
    c.check(message.startswith(CONFLICT) and "-transaction-turn-timeout" in message and SETTING not in message, message)


if __name__ == "__main__":
    sys.exit(cases.main([every_begin_takes_the_lock, a_session_may_begin_with_a_query, declared_transactions_take_no_lock,
                         no_transaction_conflicts, a_conflict_names_the_setting, slow_deferred_transactions_commit,
                         slow_concurrent_transactions_commit, one_that_exceeds_the_timeout_is_told],
                        cases.Case, cases.arguments(__doc__).parse_args()))
