#!/usr/bin/env python3
"""Concurrent transactions on real nodes: their ids, the order of their commits, and when they take the write lock.

Unless a case is about time, the limits are an hour, so a wait that must not happen ends the case."""

import concurrent.futures
import json
import os
import signal
import sys
import time

sys.path.insert(0, os.path.join(os.path.dirname(os.path.abspath(__file__)), ".."))
import cases
import proxy_form
from cluster_nodes import PATIENT, ask, processes, signal_all
from session import hrana
from session.waits import wait_active

BASE = "/databases/shop"
ORDER, LINE = "INSERT INTO orders(v) VALUES(0) RETURNING id", "INSERT INTO lines(v) VALUES(?)"
READ, HOT = "SELECT v FROM stock WHERE id = 1", "UPDATE stock SET v = v + 1 WHERE id = 1"
SLOW = "UPDATE stock SET v = (WITH RECURSIVE n(i) AS (VALUES(1) UNION ALL SELECT i + 1 FROM n WHERE i < 300000) SELECT max(i) FROM n)"
HOUR = ["-transaction-turn-timeout", "1h", *PATIENT]
later = concurrent.futures.ThreadPoolExecutor(16).submit


def plain(node, sql):
    result = json.loads(ask(node, "POST", BASE + "/db/request", [sql], 60.0).body)["results"][0]
    if "error" in result:
        raise ValueError("%s: %s" % (sql, result))
    return result.get("values", result.get("last_insert_id"))


def counter(node, name):
    return json.loads(node.client().request("GET", "/debug/vars").body)["gateway"][name]


def until(what, condition):
    deadline = time.monotonic() + 60
    while not condition():
        if time.monotonic() > deadline:
            raise TimeoutError(what)
        time.sleep(0.01)


class Tx(hrana.Stream):
    def __init__(self, node, begin="BEGIN IMMEDIATE"):
        super().__init__(node)
        self.client, self.path = node.client(60.0), BASE + self.path
        self.rows(begin)

    def order(self):
        return int(self.rows(ORDER)[0][0])

    def commit(self):
        """True, or the code of the error."""
        result = self.send(hrana.execute("COMMIT"))[0]
        return "result" in result or result["code"]


def start(c, size, flags=HOUR, concurrent_database=True):
    """Returns the leader, and then the followers."""
    nodes = c.started(size, flags)
    c.need(ask(nodes[0], "PUT", BASE, {"concurrent": concurrent_database}, 60.0).status == 201, "the database")
    plain(nodes[0], "CREATE TABLE orders(id INTEGER PRIMARY KEY AUTOINCREMENT, v); CREATE TABLE lines(v);"
                    "CREATE TABLE stock(id INTEGER PRIMARY KEY, v); INSERT INTO stock VALUES(1, 0)")
    members = json.loads(ask(nodes[0], "GET", "/nodes", timeout=60.0).body)
    nodes = sorted(nodes, key=lambda node: not members[node.node_id]["leader"])
    plain(nodes[0], READ)
    return nodes


def queued(node, function, *arguments):
    """Starts a commit or a plain insert, and returns its future once it waits in the queue."""
    before, future = counter(node, "commit_queue_waits"), later(function, *arguments)
    until("the write waits", lambda: future.done() or counter(node, "commit_queue_waits") > before)
    return future


def blocked(node, function, *arguments):
    """The same for a request that waits for the write lock, or for its release."""
    before, future = counter(node, "write_lock_waits"), later(function, *arguments)
    until("the request waits", lambda: future.done() or counter(node, "write_lock_waits") > before)
    return future


def commits_follow_the_order_of_ids(c):
    node, *followers = start(c, 3)
    first, second, third = Tx(node), Tx(node, "BEGIN"), Tx(node, "BEGIN CONCURRENT")
    second.rows(READ)
    c.need([tx.order() for tx in (first, second, third)] == [1, 2, 3], "the ids")
    for tx, order in ((third, 3), (first, 1), (second, 2)):
        tx.rows(LINE, order)
        tx.rows("UPDATE stock SET v = v + 1 WHERE id = 2")
    writes = [queued(node, third.commit), queued(node, plain, node, ORDER), queued(node, second.commit)]
    fourth = Tx(node)
    c.check(fourth.order() == 5, "no room was left for the plain insert")
    c.check(plain(node, "SELECT count(*) FROM orders") == [[0]], "a commit has overtaken a lower id")
    plain(node, "INSERT INTO stock VALUES(3, 0)")      # another table does not wait
    c.check([first.commit(), *(write.result() for write in writes), fourth.commit()] == [True, True, [[4]], True, True], "the commits")
    for one in (node, *followers):
        c.check(plain(one, "SELECT rowid, v FROM lines") == [[1, 1], [2, 2], [3, 3]], "the lines")
        c.check(plain(one, "SELECT id FROM orders") == [[n] for n in range(1, 6)], "the orders")
    # The lock drains the queue, also when another node takes it. The proxy sends all transactions to the leader.
    for holder_node in proxy_form.either((followers[0], node), (node,)):
        early, holder = Tx(node), Tx(holder_node, "BEGIN EXCLUSIVE" if holder_node is node else "BEGIN CONCURRENT")
        top = early.order()
        holders_order = blocked(holder_node, holder.order)
        time.sleep(0.2)
        c.check(not holders_order.done(), "the lock's holder has not waited for the queue")
        c.check(early.commit() is True and holders_order.result() == top + 1, "the holder's id")
        late = Tx(node, "BEGIN")
        late.rows(READ)
        late_order = blocked(node, late.order)
        c.check(holder.commit() is True, "the holder's commit")
        found = [late_order.result(), late.commit()]
        c.check(found == [top + 2, True], "the transaction after the lock, whose holder had %d: %s" % (top + 1, found))


@proxy_form.direct_only(proxy_form.CHOOSES_NODE)
def the_leaders_store_lags_behind_the_holder(c):
    """A follower releases the lock when its own store has applied the commit."""
    node, follower, _ = start(c, 3)
    store = processes(node, "rq-store")
    for has_read, waits_for_release in ((True, True), (True, False), (False, True)):
        holder, late = Tx(follower), Tx(node)
        top = holder.order()
        holder.rows(SLOW)
        if has_read:
            late.rows("SELECT count(*) FROM lines")
        order = blocked(node, late.order) if waits_for_release else None
        signal_all(store, signal.SIGSTOP)
        try:
            c.need(holder.commit() is True, "the holder's commit")
            plain(follower, HOT)    # by its response, the leader has got the release
            order = order or later(late.order)
        finally:
            signal_all(store, signal.SIGCONT)
        found = [order.result(), late.commit()]
        c.check(found == [top + 1, True], "after id %d (has read: %s, waits: %s): %s" % (top, has_read, waits_for_release, found))


def only_those_who_ask_get_gaps(c):
    node, = start(c, 1, concurrent_database=False)
    first, second = Tx(node, "BEGIN CONCURRENT"), Tx(node, "begin concurrent transaction")
    c.need([first.order(), second.order()] == [1, 2], "the ids")
    name = json.loads(ask(node, "POST", BASE + "/db/tx?concurrent", [ORDER], 60.0).body)["transaction"]
    commit = queued(node, second.commit)
    first.rows("ROLLBACK")
    c.check(commit.result() is True and ask(node, "POST", "%s/db/tx/%s/commit" % (BASE, name)).status == 200, "the commits")
    c.check(plain(node, "SELECT id FROM orders") == [[2], [3]], "the gap")
    holder, waiter = Tx(node), Tx(node)
    holder.order()
    order = blocked(node, waiter.order)
    holder.rows("ROLLBACK")
    c.check(order.result() == 4 and waiter.commit() is True, "BEGIN IMMEDIATE takes the lock")
    for _ in range(2):      # a lone client
        tx = Tx(node, "BEGIN CONCURRENT")
        tx.rows(LINE, 0)
        c.check(tx.rows("SELECT rowid FROM lines") == [["1"]] and tx.commit() is True, "SQLite's id")
        plain(node, "DELETE FROM lines")
    plain(node, "BEGIN CONCURRENT; INSERT INTO lines VALUES(7); COMMIT")
    c.check(plain(node, "SELECT v FROM lines") == [[7]], "BEGIN CONCURRENT in one request")


def conflicts_and_migrations_take_the_lock(c):
    node, = start(c, 1)
    for _ in range(2):
        tx = Tx(node)
        tx.rows(READ)
        plain(node, HOT)
        tx.rows(HOT)
        c.check(tx.commit() == "SQLITE_BUSY", "a changed read is a conflict")
    for statements in ([READ], ["CREATE TABLE a(v)"], ["SELECT 1", "CREATE TABLE b(v)"]):
        tx = Tx(node)
        for sql in statements:
            tx.rows(sql)
        write = blocked(node, plain, node, HOT)
        tx.rows(HOT + " RETURNING v")
        c.check(not write.done() and tx.commit() is True, "%s has not taken the lock" % statements)
        write.result()
    name = json.loads(ask(node, "POST", BASE + "/db/tx?exclusive", ["SELECT 2"], 60.0).body)["transaction"]
    write = blocked(node, plain, node, HOT)
    c.check(not write.done() and ask(node, "DELETE", "%s/db/tx/%s" % (BASE, name)).status == 200 and not write.result(), "?exclusive")
    c.check(ask(node, "POST", BASE + "/db/tx?exclusive&concurrent").status == 400, "two modes")
    c.check("syntax error" in hrana.Stream(node).send(hrana.execute("BEGIN EXCLUSIV"))[0]["message"], "a mistyped mode")
    figures = node.client().request("GET", "/metrics").body.decode()
    for line in ("rq_concurrent_transactions_total 3", "rq_concurrent_conflicts_total 2", "rq_concurrent_fallbacks_total 1"):
        c.check(line + "\n" in figures, "/metrics lacks " + line)


def what_needs_no_conflict_and_no_place(c):
    node, = start(c, 1)
    plain(node, "CREATE TABLE tags(name UNIQUE); INSERT INTO tags VALUES('a'), ('b')")
    tx = Tx(node)
    tx.rows("INSERT OR IGNORE INTO tags VALUES('a')")
    c.check(plain(node, "INSERT INTO tags VALUES('c')") == 3, "an insert after one that did nothing")
    tx.rows("INSERT INTO tags VALUES('d')")
    plain(node, "DELETE FROM tags WHERE name > 'a'")
    c.check(tx.commit() is True, "the newest rows were deleted meanwhile")
    c.check(plain(node, "SELECT rowid FROM tags") == [[1], [4]], "its id")


def an_import_does_not_use_up_later_ids(c):
    node, = start(c, 1)
    bulk, line = "INSERT INTO lines(v) VALUES" + ",".join(["(0)"] * 300), LINE.replace("?", "0")

    def commit(*statements):
        tx = Tx(node)
        for sql in statements:
            tx.rows(sql)
        c.need(tx.commit() is True, "the import")

    for form, load, small in (("one statement", lambda: commit(bulk), [line]), ("row by row", lambda: commit(*[line] * 300), [line]),
                              ("with an order", lambda: commit(ORDER, bulk), [ORDER, line]), ("a plain request", lambda: plain(node, bulk), [line])):
        load()
        (top,), = plain(node, "SELECT max(rowid) FROM lines")
        for _ in range(2):
            both = Tx(node), Tx(node)
            for sql in small:
                for tx in both:
                    tx.rows(sql)
            c.need([tx.commit() for tx in both] == [True, True], "the commits after " + form)
        found = plain(node, "SELECT rowid - %d FROM lines WHERE rowid > %d" % (top, top))
        c.check(found == [[1], [2], [3], [4]], "the ids after an import (%s): %s" % (form, found))


def many_tables(c):
    """Ids are reserved in 32 tables; in further ones they are only estimated. The ninth table of a text gets no floor."""
    node, = start(c, 1)
    plain(node, "".join("CREATE TABLE t%d(v);" % i for i in range(33)))
    for count, per_text, outcome in ((32, 8, True), (33, 1, True), (9, 9, "SQLITE_BUSY")):
        first, second = Tx(node), Tx(node)
        for tx in (first, second):
            for at in range(0, count, per_text):
                text = "".join("INSERT INTO t%d VALUES(0);" % i for i in range(at, at + per_text))
                tx.send({"type": "sequence", "sql": text})
        c.check([first.commit(), second.commit()] == [True, outcome], "%d tables, %d per text" % (count, per_text))
    c.check([plain(node, "SELECT count(*) FROM t%d" % i) for i in (8, 31, 32)] == [[[5]], [[4]], [[2]]], "the rows")


def a_slow_client_loses_its_place(c):
    node, = start(c, 1, ["-transaction-turn-timeout", "5s", *PATIENT])
    slow = Tx(node, "BEGIN")
    slow.rows(READ)
    slow.order()
    c.check(plain(node, ORDER) == [[1]], "the insert after the slow transaction")
    error = slow.send(hrana.execute("COMMIT"))[0]
    c.check(error.get("code") == "SQLITE_BUSY" and "lost its place" in error["message"], "its id is taken: %s" % error)
    for query in ("", "?pretty&timings", "?session="):
        path = "%s/db/tx/%s" % (BASE, json.loads(ask(node, "POST", BASE + "/db/tx" + query, [READ], 60.0).body)["transaction"])
        ask(node, "POST", path, [ORDER], 60.0)
        last = plain(node, ORDER)[0][0]
        response = ask(node, "POST", path + "/commit" + query, timeout=60.0)
        c.check(response.status == 409 and json.loads(response.body)["error"] == error["message"], "/db/tx%s: %s" % (query, response.body))
    slow, holder = Tx(node), Tx(node, "BEGIN EXCLUSIVE")
    slow.order()
    c.check(holder.order() == last + 1, "the holder's id")
    commit = later(slow.commit)
    c.check([holder.commit(), commit.result()].count(True) == 1, "both have committed the same id")


def an_administrator_ends_a_queued_insert(c):
    node, = start(c, 1)
    first = Tx(node)
    first.order()
    insert = queued(node, ask, node, "POST", BASE + "/db/execute", [ORDER], 60.0)
    c.need(ask(node, "DELETE", "/requests/" + wait_active(node, ORDER)["id"]).status == 200, "it can be ended")
    c.check(insert.result().status == 500 and b"nothing was changed" in insert.result().body, "its response")
    c.check(first.commit() is True and plain(node, ORDER), "the queue moves on")
    c.check(plain(node, "SELECT count(*) FROM orders") == [[2]], "the ended insert is not kept")


@proxy_form.direct_only(proxy_form.CHOOSES_NODE)
def a_session_ends_at_a_follower(c):
    """Its request for the lock is withdrawn, and a text that has run in part is not reported as refused."""
    leader, follower, _ = start(c, 3)
    for statements, expected in ((["SELECT 7", "BEGIN IMMEDIATE", ORDER], "CANCELED"),
                                 (["SELECT 7; BEGIN IMMEDIATE; " + ORDER], "OUTCOME_UNKNOWN")):
        base, holder = json.loads(ask(follower, "POST", BASE + "/session").body)["path"], Tx(leader, "BEGIN EXCLUSIVE")
        holder.rows(HOT)
        request = blocked(follower, ask, follower, "POST", base + "db/request", statements, 60.0)
        c.check(ask(follower, "DELETE", base).status == 200, "the session ends")
        response = request.result()
        code = dict(response.headers).get("X-Rq-Error") or json.loads(response.body)["results"][2].get("code")
        c.check(code == expected, "%s: %s" % (statements, code))
        c.check(b"the session has ended" in response.body, "the response: %s" % response.body)
        c.check(holder.commit() is True and plain(leader, LINE.replace("?", "0")), "the next write")
    c.check(plain(leader, "SELECT count(*) FROM orders") == [[0]], "nothing of the transactions is kept")


def a_rollback_ends_a_waiting_step(c):
    node, = start(c, 1)
    answer = json.loads(ask(node, "POST", BASE + "/db/tx", [READ], 60.0).body)
    path, holder = "%s/db/tx/%s" % (BASE, answer["transaction"]), Tx(node, "BEGIN EXCLUSIVE")
    holder.order()
    step = blocked(node, ask, node, "POST", path, [ORDER], 60.0)
    c.check(ask(node, "DELETE", path).status == 200 and step.result().status == 404, "the step of a transaction that was rolled back")
    c.check(holder.commit() is True and plain(node, ORDER) == [[2]], "the next insert")


def a_kept_lock_is_recalled(c):
    node, follower, _ = start(c, 3, concurrent_database=False)
    for _ in range(50):     # the lock is kept for 0.2 s, which a busy machine may exceed
        first, second = Tx(node), Tx(node)
        first.order()
        first.commit()
        before = counter(node, "write_lock_waits")
        second.order()
        is_kept = counter(node, "write_lock_waits") == before
        second.commit()
        if is_kept:
            break
    c.check(is_kept, "each transaction has asked all nodes for the lock")
    write = later(plain, follower, ORDER)
    deadline = time.monotonic() + 30    # the grant would be shared for 72 s
    while not write.done() and time.monotonic() < deadline:
        tx = Tx(node)
        tx.order()
        c.need(tx.commit() is True, "the holder has a conflict")
    c.check(write.done(), "the follower's write waits for an unused lock")


if __name__ == "__main__":
    sys.exit(cases.main([commits_follow_the_order_of_ids, the_leaders_store_lags_behind_the_holder, only_those_who_ask_get_gaps,
                         conflicts_and_migrations_take_the_lock, what_needs_no_conflict_and_no_place, many_tables,
                         a_slow_client_loses_its_place, an_administrator_ends_a_queued_insert, a_session_ends_at_a_follower,
                         a_rollback_ends_a_waiting_step, a_kept_lock_is_recalled, an_import_does_not_use_up_later_ids],
                        cases.Case, cases.arguments(__doc__).parse_args()))
