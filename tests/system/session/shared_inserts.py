#!/usr/bin/env python3
"""Deferred transactions that insert into one table: after a first conflict they take the write lock, and commit."""

import os
import re
import sys
import threading

sys.path.insert(0, os.path.join(os.path.dirname(os.path.abspath(__file__)), ".."))
import cases
from cluster_nodes import PATIENT, ask, execute, query, raft_state
from session import hrana
from session.transactions import Transaction

CLIENTS, ROUNDS = 6, 6
READ, INSERT = "SELECT money FROM account WHERE id = ?", "INSERT INTO history(account) VALUES(?)"
UPDATE = "UPDATE account SET money = ?, last_id = ? WHERE id = ?"


def prepare(c, node):
    """Creates the tables, and provokes the conflict from which every node learns."""
    execute(node, "CREATE TABLE account(id INTEGER PRIMARY KEY, money, last_id)", "CREATE TABLE history(id INTEGER PRIMARY KEY, account)",
            *["INSERT INTO account VALUES(%d, 0, 0)" % i for i in range(CLIENTS)])
    tx = Transaction(node, node.client(60.0), [[READ, 0]])
    tx.run([INSERT, -1])
    execute(node, [INSERT, -1])
    c.need(tx.commit()[0] == 409, "two rows got the same id")


def by_db_tx(node, account, all_have_read):
    """Returns the new id, or None after a conflict."""
    tx = Transaction(node, node.client(60.0), [[READ, account]])
    all_have_read()
    new_id = tx.run([INSERT, account])[0]["last_insert_id"]
    tx.run([UPDATE, tx.results[0]["values"][0][0] + 1, new_id, account])
    return new_id if tx.commit()[0] == 200 else None


def by_hrana(node, account, all_have_read):
    stream = hrana.Stream(node)
    stream.client = node.client(60.0)
    stream.rows("BEGIN DEFERRED")
    money = int(stream.rows(READ, account)[0][0])
    all_have_read()
    new_id = int(stream.rows(INSERT + " RETURNING id", account)[0][0])
    stream.rows(UPDATE, money + 1, new_id, account)
    if "result" not in stream.send(hrana.execute("COMMIT"))[0]:
        return None
    return new_id if stream.rows("SELECT last_insert_rowid()") == [[str(new_id)]] else -1


def ids_are_those_that_clients_were_told(c):
    cluster = c.started(3, ["-transaction-turn-timeout", "150s", *PATIENT])
    prepare(c, cluster[0])
    barrier, told = threading.Barrier(CLIENTS, timeout=120), []

    def client(account):
        for _ in range(ROUNDS):
            told.append(((by_hrana if account % 2 else by_db_tx)(cluster[account % 3], account, barrier.wait), account))
    c.at_once([(client, account) for account in range(CLIENTS)])
    c.need(len(told) == CLIENTS * ROUNDS and all(new_id for new_id, _ in told), "conflicts: %s" % told)
    c.check(sorted(new_id for new_id, _ in told) == list(range(2, 2 + len(told))), "the ids have gaps: %s" % told)
    accounts = [(ROUNDS, max(new_id for new_id, by in told if by == account)) for account in range(CLIENTS)]
    for node in cluster:
        c.check(query(node, "SELECT id, account FROM history WHERE id > 1") == sorted(told), "the rows have other ids than %s" % told)
        c.check(query(node, "SELECT money, last_id FROM account") == accounts, "the accounts")


def passing_the_lock_on_needs_no_log_entry(c):
    node = c.started(1, ["-transaction-turn-timeout", "150s"])[0]
    prepare(c, node)
    barrier = threading.Barrier(CLIENTS, timeout=120)

    def deferred(account):
        return by_db_tx(node, account, barrier.wait)

    def immediate(account):
        barrier.wait()
        return Transaction(node, node.client(60.0), [[INSERT, account]]).commit()[0] == 200
    for transaction in (deferred, immediate):
        first, committed = int(raft_state(node, 60.0)["last_log_index"]), []
        c.at_once([(lambda account: committed.extend([transaction(account) for _ in range(ROUNDS)]), account) for account in range(CLIENTS)])
        entries = int(raft_state(node, 60.0)["last_log_index"]) - first
        c.check(len(committed) == CLIENTS * ROUNDS and all(committed), "%s: conflicts: %s" % (transaction.__name__, committed))
        c.check(entries <= len(committed) + 3, "%s: %d entries for %d commits" % (transaction.__name__, entries, len(committed)))   # the node writes a few of its own


def in_a_named_database(c):
    node = c.started(1, ["-transaction-turn-timeout", "150s"])[0]
    c.need(ask(node, "PUT", "/databases/shop", timeout=60.0).status == 201, "the database")
    streams = [hrana.Stream(node) for _ in range(3)]
    for stream in streams:
        stream.client, stream.path = node.client(60.0), "/databases/shop" + stream.path
    streams[0].rows("CREATE TABLE history(id INTEGER PRIMARY KEY, account)")
    for stream in streams:
        stream.rows("BEGIN DEFERRED")
        stream.rows("SELECT 1 FROM history WHERE account = 0")
    for stream in streams[:2]:
        stream.rows(INSERT, 1)
    c.check(["result" in stream.send(hrana.execute("COMMIT"))[0] for stream in streams[:2]] == [True, False], "the first conflict")
    c.check(streams[2].rows(INSERT + " RETURNING id", 1) == [["2"]], "the id after that")
    streams[2].rows("COMMIT")


def a_changed_read_is_still_a_conflict(c):
    node = c.started(1, ["-transaction-turn-timeout", "600s"])[0]
    prepare(c, node)
    for end in (Transaction.commit, Transaction.roll_back):
        tx = Transaction(node, node.client(60.0), [[READ, 0]])
        execute(node, "UPDATE account SET money = money + 1")       # times out if the last round has left the lock taken
        tx.run([INSERT, 0])
        c.check(tx.run([READ, 1])[0]["values"] == tx.results[0]["values"], "it has left its snapshot")
        c.check(end(tx)[0] == (409 if end is Transaction.commit else 200), "its end")
    execute(node, [INSERT, 0])
    c.check(query(node, "SELECT count(*) FROM history") == [(2,)], "a row of an aborted transaction was kept")


def a_slow_client_loses_the_lock(c):
    node = c.started(1, ["-transaction-turn-timeout", "10s"])[0]
    prepare(c, node)

    def timeouts():
        return re.findall(r'"turns_timed_out": *(\d+)', node.client().request("GET", "/debug/vars").body.decode())
    slow = Transaction(node, node.client(60.0), [[READ, 0]])
    slow.run([INSERT, 0])
    execute(node, [INSERT, 1])
    c.check(timeouts() == ["1"], "the write has not waited for the lock: %s" % timeouts())
    later = Transaction(node, node.client(60.0), [[READ, 0]])
    later.run([INSERT, 0])
    execute(node, [INSERT, 1])
    c.check(timeouts() == ["1"], "the next transaction has taken the lock, too: %s" % timeouts())
    c.check([slow.commit()[0], later.commit()[0]] == [409, 409], "their ids are taken")


if __name__ == "__main__":
    sys.exit(cases.main([ids_are_those_that_clients_were_told, passing_the_lock_on_needs_no_log_entry, in_a_named_database,
                         a_changed_read_is_still_a_conflict, a_slow_client_loses_the_lock],
                        cases.Case, cases.arguments(__doc__).parse_args()))
