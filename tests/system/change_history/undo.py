#!/usr/bin/env python3
"""What was changed by mistake comes back: rqctl history, rqctl undo, and /db/undo.

Random requests are taken back, and the database is as it was before (sql_random.py). One again: --seed N --seeds 1
"""

import concurrent.futures
import json
import os
import random
import subprocess
import sys
import threading
import time

sys.path.insert(0, os.path.join(os.path.dirname(os.path.abspath(__file__)), ".."))
import cases
from change_history.changes import content, learn, load, switch_on
from cluster_nodes import PATIENT, ask, execute, led, query, wait_for
from sql.sql_random import Script, quoted

REQUESTS = 40       # of one seed
SHOP = [
    "CREATE TABLE customers(id INTEGER PRIMARY KEY, name TEXT)",
    "CREATE TABLE orders(id INTEGER PRIMARY KEY, customer INTEGER REFERENCES customers(id) ON DELETE CASCADE, price REAL, number INTEGER, data BLOB, note TEXT, "
    "changed INTEGER DEFAULT 0, double AS (price * 2), long TEXT AS (note || '!') STORED)",
    "CREATE INDEX by_price ON orders(price)",
    "CREATE TABLE tags(name TEXT PRIMARY KEY COLLATE NOCASE, n) WITHOUT ROWID",
    "CREATE TABLE log(what)",
    "CREATE VIRTUAL TABLE notes USING fts5(note, content=orders, content_rowid=id)",
    "CREATE VIRTUAL TABLE places USING rtree(id, x0, x1)",
    "CREATE TRIGGER gone AFTER DELETE ON orders BEGIN INSERT INTO log VALUES(old.id); INSERT INTO notes(notes, rowid, note) VALUES('delete', old.id, old.note); "
    "DELETE FROM places WHERE id = old.id; END",
    "CREATE TRIGGER made AFTER INSERT ON orders BEGIN INSERT INTO notes(rowid, note) VALUES(new.id, new.note); INSERT INTO places VALUES(new.id, new.id, new.id + 1); END",
    "CREATE TRIGGER stamp AFTER UPDATE OF price ON orders BEGIN UPDATE orders SET changed = changed + 1 WHERE id = new.id; END",
]
ROWS = ("INSERT INTO orders(customer, price, number, data, note) WITH RECURSIVE n(i) AS (SELECT 1 UNION ALL SELECT i + 1 FROM n LIMIT %d) "
        "SELECT 1 + i %% 2, i * 0.5, 9007199254740993 + i, CAST(i AS BLOB), iif(i %% 3, 'note ' || i, NULL) FROM n")


def undo(node, method="GET", **params):
    target = "/db/undo?" + "&".join("%s=%s" % (name.rstrip("_"), value) for name, value in params.items())
    return ask(node, method, target, timeout=120)


def newest(node):
    """The index of the last request that has changed rows."""
    return json.loads(undo(node, from_=1).body)["to"] if undo(node, from_=1).status == 200 else json.loads(undo(node).body)["to"]


def take_back(node, first, last=None, **params):
    answer = undo(node, "POST", from_=first, to=last or first, **params)
    results = json.loads(answer.body)["results"] if answer.status == 200 else [{"error": "%d %r" % (answer.status, answer.body)}]
    return results[0].get("error") or results[0].get("rows_affected", 0), (results[1:] or [{"values": []}])[0]["values"]


def rqctl(c, node, *words):
    program = os.path.join(os.path.dirname(c.args.rqd), "rqctl")
    ran = subprocess.run([program, "-H", "127.0.0.1", "-p", str(node.http_port), *words], capture_output=True, text=True, check=False, timeout=120, stdin=subprocess.DEVNULL)
    return ran.returncode, ran.stdout, ran.stderr


def shop(c, rows, *flags):
    node = c.node("n1", *flags)
    node.wait_ready()
    switch_on(node)
    execute(node, *SHOP)
    execute(node, "INSERT INTO customers VALUES(1, 'fiona'), (2, 'dec')", ROWS % rows, "INSERT INTO tags VALUES('red', 1), ('Blue', x'00')")
    return node


def whole(node):
    """The content, and what the indexes find in it."""
    execute(node, "INSERT INTO notes(notes) VALUES('integrity-check')")
    found = [query(node, sql) for sql in ("SELECT rowid FROM notes WHERE notes MATCH '\"note 7\"'", "SELECT count(*) FROM places WHERE x0 < 50", "PRAGMA integrity_check")]
    return found, [part for part in content(lambda sql: query(node, sql)) if part[0] not in ("notes", "places")]


def a_hurried_day(c):
    """DELETE without WHERE, on a table with all that a table may have."""
    node = shop(c, 3000, "-fk")
    before = whole(node)
    execute(node, "DELETE FROM orders", params="raft_index")
    code, out, err = rqctl(c, node, "history", "orders")
    line = next((text for text in out.splitlines() if "3000 deleted" in text), "")
    c.need(code == 0 and line, "the DELETE is found: %d %s %s" % (code, out, err))
    index = line.replace("│", " ").replace("|", " ").split()[0]
    code, out, err = rqctl(c, node, "undo", index)
    c.check(code == 1 and "orders" in out and "--yes" in err and query(node, "SELECT count(*) FROM orders") == [(0,)], "it is shown first, and nothing is done: %d %s %s" % (code, out, err))
    code, out, err = rqctl(c, node, "--yes", "undo", index)
    c.check(code == 0 and "6000 row changes were undone." in out, "then it is taken back: %d %s %s" % (code, out, err))
    c.check(whole(node) == before, "all is as it was")
    c.check(take_back(node, index) == (0, []), "once more, nothing is to be done")
    # a mistake that goes through foreign keys and triggers
    execute(node, "DELETE FROM customers WHERE id = 1")
    c.check(query(node, "SELECT count(*) FROM orders") == [(1500,)], "its orders went with it")
    c.check(take_back(node, newest(node))[0] > 3000 and whole(node) == before, "customer and orders are back")
    execute(node, "UPDATE orders SET price = 0, note = upper(note)", "UPDATE tags SET name = name || 'x', n = NULL", "DELETE FROM tags WHERE name = 'redx'")
    c.check(take_back(node, newest(node))[0] > 3000 and whole(node)[1] == before[1], "old values are back")


def others_go_on(c):
    node = shop(c, 100)
    before = query(node, "SELECT id, price, note FROM orders ORDER BY id")
    execute(node, "UPDATE orders SET price = 1")
    index = newest(node)
    execute(node, "UPDATE orders SET note = 'by others' WHERE id = 7", "UPDATE orders SET price = 8 WHERE id = 8", "DELETE FROM orders WHERE id = 9")
    done, left = take_back(node, index)
    now = {row[0]: row[1:] for row in query(node, "SELECT id, price, note FROM orders")}
    expected = {row[0]: row[1:] for row in before if row[0] != 9}
    expected[7] = (expected[7][0], "by others")
    expected[8] = (8, expected[8][1])
    c.check(now == expected, "what others have changed stays, and nothing else: %s" % [(k, now.get(k), expected[k]) for k in expected if now.get(k) != expected[k]])
    c.check(sorted(row[1] for row in left) == ["8", "9"] and {row[0] for row in left} == {"orders"}, "it is named: %s %s" % (done, left))
    execute(node, "DELETE FROM orders")
    index = newest(node)
    execute(node, "INSERT INTO orders(id, price, note) VALUES(3, 33, 'new')")
    done, left = take_back(node, index)
    c.check(query(node, "SELECT count(*), (SELECT note FROM orders WHERE id = 3) FROM orders") == [(99, "new")] and [row[:2] for row in left] == [["orders", "3"], ["places", None]], "a new row keeps its place: %s %s" % (done, left))
    execute(node, "INSERT INTO notes(notes) VALUES('integrity-check')")
    c.check(query(node, "SELECT count(*) FROM notes WHERE notes MATCH 'new OR note'") == [(67,)], "the full-text index fits the rows")
    execute(node, "DELETE FROM log")
    index = newest(node)
    execute(node, "INSERT INTO log VALUES('new')", "DROP TABLE tags")
    count = query(node, "SELECT count(*) FROM log")[0][0]
    done, left = take_back(node, index)
    c.check(not left and query(node, "SELECT count(*) FROM log") == [(count + done,)], "rows without a key of their own find another place: %s %s" % (done, left))
    # only some tables
    execute(node, "UPDATE orders SET price = 3", "UPDATE customers SET name = 'x'")
    done, left = take_back(node, newest(node), tables="customers")
    c.check(done == 2 and query(node, "SELECT min(price) FROM orders") == [(3,)], "the other table stays")
    execute(node, "DELETE FROM orders WHERE id > 50")
    done, left = take_back(node, newest(node), tables="orders")
    execute(node, "INSERT INTO notes(notes) VALUES('integrity-check')")
    c.check(done == 50 and not left and query(node, "SELECT count(*) FROM notes WHERE notes MATCH 'note'") == [(66,)], "an index of it fits it: %s %s" % (done, left))


def what_cannot_be(c):
    node = c.node("n1")
    node.wait_ready()
    ask(node, "DELETE", "/db/history")
    c.check(undo(node).status == 404 and b"PUT /db/history" in undo(node).body, "it says how to switch it on")
    code, _, err = rqctl(c, node, "history")
    c.check(code == 1 and "rqctl history on" in err, "rqctl, too: %s" % err)
    first = switch_on(node) + 1
    code, out, err = rqctl(c, node, "history")
    c.check(code == 0 and "No request" in out, "nothing was changed yet: %s %s" % (out, err))
    execute(node, "CREATE TABLE t(id INTEGER PRIMARY KEY, x)", "INSERT INTO t VALUES(1, 1)")
    for target in ("from=x", "from=-1x", "from=2026-13-01", "from=5&to=y"):
        c.check(ask(node, "GET", "/db/undo?" + target).status == 400, "%s is refused" % target)
    for target in ("", "?from=-1h", "?from=9&to=8"):
        c.check(ask(node, "POST", "/db/undo" + target).status == 400, "POST %s is refused" % target)
    c.check(undo(node, "POST", from_=100000).status == 400, "an entry that isn't there yet")
    c.check(undo(node, from_=1).status == 410 and undo(node, "POST", from_=1).status == 410, "what isn't kept any more")
    loaded = load(node, 10)
    c.check(loaded.status == 200, "a file is loaded: %r" % loaded.body)
    execute(node, "INSERT INTO t(x) VALUES(7)")
    answer = undo(node, "POST", from_=first, to=newest(node))
    c.check(answer.status == 409 and b"another database" in answer.body, "nothing before a load: %d %r" % (answer.status, answer.body))
    listed = rqctl(c, node, "history")[1]
    c.check("Request %s has loaded another database" % answer.body.split(b"at index ")[1].split()[0].decode() in listed, "the history names the load: %r" % listed)
    since = json.loads(undo(node, from_=time.strftime("%Y-%m-%dT%H:%M:%SZ", time.gmtime(time.time() + 3600))).body)
    c.check(since["requests"] == 0, "none is of the future: %s" % since)


def typing_errors(c):
    node = c.node("n1")
    node.wait_ready()
    execute(node, "CREATE TABLE orders(a)", "CREATE TABLE quiet(a)", "CREATE TABLE gone(a)")
    index = str(write(node, "INSERT INTO orders VALUES(1)"))
    execute(node, "DROP TABLE gone")
    for words, status, says in ((["history", "ordrs"], 0, "The table ordrs does not exist. Did you mean orders?"), (["history", "of"], 0, "The table of does not exist."),
                                (["history", "QUIET"], 0, "No request has changed rows of QUIET"), (["history", "gone"], 0, "dropped the table gone"),
                                (["undo", index, "--table", "ordrs"], 1, "The table ordrs does not exist"), (["undo", index, "--table", "orders,qiet"], 1, "The table qiet does not exist"),
                                (["undo", index, "--table", "quiet"], 1, "no row of quiet was changed by this request"), (["undo", "99999999"], 1, "request 99999999 does not exist"),
                                (["backup", "-", "--as-of", "yesterday"], 1, "--as-of takes a request number, a local time (16:05"), (["history", "--from", "yesterday"], 1, "--from takes"),
                                (["undo", "1"], 1, "from a snapshot"), (["--json", "undo", "1"], 1, '"code":"GONE"')):
        code, out, err = rqctl(c, node, *words)
        c.check(code == status and says in out + err and ("does not exist" in err) == ("does not exist" in says), "rqctl %s: %d %r %r" % (words, code, out, err))
    code, _, err = rqctl(c, node, "-p", node.raft_address().split(":")[1], "status")
    c.check(code == 1 and "Raft port" in err and "HTTP/0.9" not in err, "rqctl at a Raft port: %d %r" % (code, err))


def keys_hold(c):
    node = c.node("n1", "-fk")
    node.wait_ready()
    switch_on(node)
    execute(node, "CREATE TABLE p(id INTEGER PRIMARY KEY)", "CREATE TABLE k(p REFERENCES p(id))")
    execute(node, "INSERT INTO p VALUES(1), (2)")
    index = newest(node)
    execute(node, "INSERT INTO k VALUES(2)")
    done, _ = take_back(node, index)
    c.check("foreign key" in str(done) and query(node, "SELECT count(*) FROM p") == [(2,)], "a row that others need stays: %s" % done)
    c.check(take_back(node, index, newest(node)) == (3, []) and query(node, "SELECT count(*) FROM p") == [(0,)], "with theirs it goes")


def old_violations(c):
    node = c.node("n1", "-fk=false")
    node.wait_ready()
    switch_on(node)
    execute(node, "CREATE TABLE p(id INTEGER PRIMARY KEY)", 'CREATE TABLE "k""s"("p""s" REFERENCES p ON DELETE CASCADE, note)',
            "INSERT INTO p VALUES(1), (2)", """INSERT INTO "k""s" VALUES(1, 0), (2, 0), (101, 0), ('x', 0), (1.5, 0), (102, 0)""")
    changed = write(node, 'UPDATE "k""s" SET "p""s" = 103 WHERE "p""s" = 102')
    c.need(rqctl(c, node, "foreign-keys", "on", "--yes")[0] == 0, "enforcement is on")
    done = take_back(node, write(node, "DELETE FROM p"))
    c.check(done == (4, []), "orphans that an undo doesn't touch: %s" % (done,))
    done = take_back(node, write(node, 'UPDATE "k""s" SET note = 1'))
    c.check(done == (6, []), "other columns of orphans: %s" % (done,))
    for what, index in (("an orphan's key", changed), ("a deleted orphan", write(node, 'DELETE FROM "k""s" WHERE "p""s" = 101'))):
        done, _ = take_back(node, index)
        c.check("rqctl foreign-keys off" in str(done), "%s isn't restored: %s" % (what, done))
    parent = write(node, "INSERT INTO p VALUES(3)")
    execute(node, 'INSERT INTO "k""s" VALUES(3, 0)')
    done, _ = take_back(node, parent)
    c.check("(rowid 7)" in str(done), "a new violation among old ones: %s" % done)


def write(node, *statements):
    return execute(node, *statements, params="raft_index")["raft_index"]


def tables_that_were_dropped_or_replaced(c):
    """They come back, or the message says how to get them."""
    node = c.node("n1", "-fk")
    node.wait_ready()
    execute(node, "CREATE TABLE p(id INTEGER PRIMARY KEY)", "INSERT INTO p VALUES(1), (2)")
    table = ["CREATE TABLE t(id INTEGER PRIMARY KEY, p REFERENCES p, v)", "INSERT INTO t VALUES(1, 1, 'old')"]
    for mistake, later in ((["DROP TABLE t", table[0]], []), (["ALTER TABLE t DROP v"], []), (["ALTER TABLE t DROP v", "INSERT INTO p VALUES(3)"], []),
                           (["CREATE TABLE n(id INTEGER PRIMARY KEY)", "INSERT INTO n SELECT id FROM t", "DROP TABLE t", "ALTER TABLE n RENAME TO t"], []),
                           (["DROP TABLE t"], table), (["DROP TABLE t"], ["DELETE FROM p WHERE id = 1"])):
        execute(node, "DROP TABLE IF EXISTS t", *table)
        index = write(node, *mistake)
        if later:
            execute(node, *later)
        before = [part for part in content(lambda sql: query(node, sql)) if part[0] != "p"]
        code, out, err = rqctl(c, node, "--yes", "undo", str(index))
        c.check(code == 1 and "--as-of" in out + err and '"results"' not in err, "%s: the way to the old table: %d %s %s" % (mistake, code, out, err))
        c.check([part for part in content(lambda sql: query(node, sql)) if part[0] != "p"] == before, "%s: the table is untouched" % mistake)
    for removal in ("DROP TABLE t", "ALTER TABLE t RENAME TO copy"):
        execute(node, "DROP TABLE IF EXISTS t", "CREATE TABLE t(id INTEGER PRIMARY KEY, v)", "INSERT INTO t VALUES(1, 'old')")
        index = write(node, "CREATE TABLE n(id INTEGER PRIMARY KEY)", "INSERT INTO n SELECT id FROM t", "DROP TABLE t", "ALTER TABLE n RENAME TO t")
        execute(node, removal)
        said = rqctl(c, node, "--yes", "undo", str(index))
        c.check(query(node, "SELECT * FROM t") == [(1, "old")], "the original of a rebuild, after %s: %s" % (removal, said))
    execute(node, "CREATE TABLE log(x)", "INSERT INTO log VALUES(1), (1), (2)")
    first = write(node, "DELETE FROM log WHERE x = 2")
    last = write(node, "DELETE FROM log", "DROP TABLE log")
    code, out, err = rqctl(c, node, "--yes", "undo", "--from", str(first), "--to", str(last))
    c.check(code == 0 and query(node, "SELECT x FROM log ORDER BY x") == [(1,), (1,), (2,)], "a dropped table, and its earlier changes: %d %s %s" % (code, out, err))
    execute(node, "CREATE TABLE child(p REFERENCES p)", "INSERT INTO child VALUES(2)")
    index = write(node, "DELETE FROM child")
    execute(node, "PRAGMA foreign_keys=OFF", "DROP TABLE p", "CREATE TABLE p(no_key)")
    code, out, err = rqctl(c, node, "--yes", "undo", str(index))
    c.check(code == 1 and "a parent table lacks the key" in err, "a parent without a key: %d %s %s" % (code, out, err))
    execute(node, "DROP TABLE p", "CREATE VIRTUAL TABLE p USING fts5(a)", "INSERT INTO p VALUES('x')")
    said = rqctl(c, node, "--yes", "undo", str(write(node, "DELETE FROM p")))
    c.check(query(node, "SELECT * FROM p") == [("x",)], "a virtual table with a parent's name: %s" % (said,))


def restored_tables(c):
    """A table that rqctl undo restores is the same table, and its rows follow the same rules."""
    node = c.node("n1", "-fk=false")
    node.wait_ready()

    def undone(index):
        code, out, err = rqctl(c, node, "--yes", "undo", str(index))
        return code, out + err

    execute(node, "CREATE TABLE p(id INTEGER PRIMARY KEY, name)", "CREATE TABLE k(id INTEGER PRIMARY KEY, p REFERENCES p, name)",
            "CREATE VIRTUAL TABLE f USING fts5(name, content=p, content_rowid=id)")
    execute(node, "INSERT INTO p VALUES(1, 'ann'), (2, 'bob')", "INSERT INTO k VALUES(1, 1, 'ann'), (2, 2, 'bob'), (3, 1, 'ann')", "INSERT INTO f(f) VALUES('rebuild')")
    deleted, dropped = write(node, "DELETE FROM k WHERE id = 3"), write(node, "DROP TABLE k", "DROP TABLE f")
    execute(node, "DELETE FROM p WHERE id = 2", "INSERT INTO p(name) VALUES('eve')")
    for attempt in ("first", "second"):
        code, said = undone(dropped)
        c.check(code == 0 and "its parent in p" in said and query(node, "SELECT id FROM k") == [(1,)], "%s undo: bob's row doesn't go to eve: %d %s" % (attempt, code, said))
    c.check(query(node, "SELECT rowid FROM f('eve')") == [(2,)] and query(node, "SELECT rowid FROM f('bob')") == [], "the index has caught up")
    code, said = undone(deleted)
    c.check(code == 0 and query(node, "SELECT id FROM k") == [(1,), (3,)], "an earlier request is undone next: %d %s" % (code, said))
    c.check(query(node, "SELECT count(*) FROM sqlite_schema WHERE sql LIKE '%as of%'") == [(0,)], "the schema is as it was")
    dropped = write(node, "DROP TABLE k")
    execute(node, "ALTER TABLE p RENAME TO people")
    code, said = undone(dropped)
    c.check(code == 1 and "use the name p," in said, "a reference to a former name is reported: %d %s" % (code, said))
    index = write(node, "DELETE FROM k", "DELETE FROM people")
    c.check(take_back(node, index, table="people") == (2, []) and query(node, "SELECT * FROM k") == [], "table= limits an undo as tables= does")


def restores_with_enforced_keys(c):
    node = c.node("n1", "-fk")
    node.wait_ready()
    for has_new_child in (False, True):
        execute(node, *("DROP TABLE IF EXISTS " + name for name in "gkp"), "CREATE TABLE p(id INTEGER PRIMARY KEY)",
                "CREATE TABLE k(id INTEGER PRIMARY KEY, p REFERENCES p)", "CREATE TABLE g(k REFERENCES k)",
                "INSERT INTO p VALUES(1), (2)", "INSERT INTO k VALUES(10, 1), (20, 2)", "INSERT INTO g VALUES(10)")
        dropped = write(node, "PRAGMA foreign_keys = OFF", "DROP TABLE k")
        execute(node, "PRAGMA foreign_keys = OFF", "REPLACE INTO p VALUES(1)", *["INSERT INTO g VALUES(10)"] * has_new_child)
        code, out, err = rqctl(c, node, "--yes", "undo", str(dropped))
        expected = (1, [(10,), (20,)], "rows are unchecked") if has_new_child else (0, [(20,)], "its parent in p")
        c.check((code, query(node, "SELECT id FROM k")) == expected[:2] and expected[2] in out + err,
                "a row with children, whose parent was replaced: %d %s %s" % (code, out, err))
    execute(node, "DROP TABLE g")
    both = str(write(node, "DROP TABLE k", "DELETE FROM p"))
    code, out, err = rqctl(c, node, "--yes", "undo", both)
    c.check(code == 1 and "--table PARENT" in err, "a request that deleted the parents, too: %d %s %s" % (code, out, err))
    said = [rqctl(c, node, "--yes", "undo", both, *options) for options in (["--table", "p"], [])]
    c.check(query(node, "SELECT id FROM k") == [(10,), (20,)], "the advice works: %s" % said)


def changes_before_a_drop(c):
    node = c.node("n1")
    node.wait_ready()
    execute(node, "CREATE TABLE p(id INTEGER PRIMARY KEY)", "INSERT INTO p VALUES(1)")
    rows = [(1, 1, "a"), (2, 1, "b"), (3, 1, "c")]
    for columns in ("id INTEGER PRIMARY KEY, p REFERENCES p, v", "id, p REFERENCES p, v", "id INTEGER PRIMARY KEY, p, v"):
        execute(node, "DROP TABLE IF EXISTS k", "CREATE TABLE k(%s)" % columns, *(["INSERT INTO k VALUES(?, ?, ?)", *row] for row in rows))
        first = write(node, "UPDATE k SET v = 'wrong'", "INSERT INTO k VALUES(4, 1, 'wrong')")
        last = write(node, "DROP TABLE k")
        code, out, err = rqctl(c, node, "--yes", "undo", "--from", str(first), "--to", str(last))
        c.check(code == 0 and "left unchanged:" not in out and query(node, "SELECT * FROM k ORDER BY id") == rows, "%s: %d %s %s" % (columns, code, out, err))
        dropped = write(node, "DROP TABLE k")
        rqctl(c, node, "--yes", "undo", str(dropped))
        c.check(take_back(node, dropped + 1, newest(node))[0] == 3, "%s: the restore is undone" % columns)
        code, out, err = rqctl(c, node, "--yes", "undo", str(dropped))
        c.check(code == 0 and query(node, "SELECT * FROM k ORDER BY id") == rows, "%s: and repeated: %d %s %s" % (columns, code, out, err))


def a_row_larger_than_a_statement(c):
    node = c.node("n1")
    node.wait_ready()
    summary = "SELECT id, typeof(b), length(b), hex(substr(b, 1048570, 20)), typeof(t), t = 'a' || char(0, 13) || printf('%.3000c', 'x'), small FROM film"
    execute(node, "CREATE TABLE film(id INTEGER PRIMARY KEY, b NOT NULL CHECK(length(b) = 34000000), t, small)",
            "INSERT INTO film VALUES(1, randomblob(34000000), 'a' || char(0, 13) || printf('%.3000c', 'x'), x'00')")
    before = query(node, summary)
    code, out, err = rqctl(c, node, "--yes", "undo", str(write(node, "DROP TABLE film")))
    c.check(code == 0 and query(node, summary) == before, "it is restored through a dump: %d %s %s" % (code, out, err))


def a_period_that_is_partly_gone(c):
    node = c.node("n1", "-changes-limit", "1MiB")
    node.wait_ready()
    execute(node, "CREATE TABLE t(id INTEGER PRIMARY KEY)", "CREATE TABLE photo(data)", "INSERT INTO t VALUES(1), (2)")
    execute(node, "DELETE FROM t WHERE id = 1")
    c.check("incomplete" not in json.loads(undo(node, from_="-1h").body), "a new cluster has no earlier changes")
    for _ in range(8):
        execute(node, "INSERT INTO photo VALUES(randomblob(300000))")
    execute(node, "DELETE FROM t")
    for _ in range(2):
        code, _, err = rqctl(c, node, "--yes", "undo", "--from", "-1h", "--table", "t")
        c.check(code == 1 and "only since" in err and query(node, "SELECT count(*) FROM t") == [(0,)], "the undo is refused: %d %s" % (code, err))
        c.check("only since" in "".join(rqctl(c, node, "history")[1:]), "the history says how far it reaches")
        node.stop()
        node.start()
        node.wait_ready()


def while_others_write(c):
    """Writes on all nodes reuse the parent's id until the undo commits. Its child must never get one of those parents."""
    nodes = c.started(3, PATIENT).nodes
    led(nodes)
    execute(nodes[0], "CREATE TABLE p(id INTEGER PRIMARY KEY, name)", "CREATE TABLE k(p REFERENCES p, name)", "CREATE TABLE hot(id INTEGER PRIMARY KEY, n, v)")
    execute(nodes[0], "INSERT INTO hot VALUES(1, 0, 'right')")
    done = threading.Event()

    def count(node):
        while not done.is_set():
            execute(node, "UPDATE hot SET n = n + 1")

    with concurrent.futures.ThreadPoolExecutor(5) as pool:
        counters = [pool.submit(count, node) for node in nodes]
        try:
            for i in range(12):
                node = nodes[i % 3]
                execute(node, "DELETE FROM k", "REPLACE INTO p VALUES(1, 'old')", "INSERT INTO k VALUES(1, 'old')")
                index = write(node, "DELETE FROM k", "UPDATE hot SET v = 'wrong'")
                newcomer = pool.submit(write, nodes[(i + 1) % 3], "REPLACE INTO p SELECT 1, 'new' WHERE NOT EXISTS (SELECT 1 FROM k)")
                wait_for("the undo", 60, lambda node=node, index=index: isinstance(take_back(node, index)[0], int))
                newcomer.result()
                found = query(node, "SELECT v, (SELECT count(*) FROM k JOIN p ON p.id = k.p WHERE k.name != p.name) FROM hot", "strong")
                c.check(found == [("right", 0)], "round %d: %s" % (i, found))
        finally:
            done.set()
        for counter in counters:
            counter.result()


def any_node_does_it(c):
    nodes = c.started(3, PATIENT).nodes
    led(nodes)
    switch_on(nodes[0])
    execute(nodes[0], "CREATE TABLE t(id INTEGER PRIMARY KEY, x)", ("INSERT INTO t(x) WITH RECURSIVE n(i) AS (SELECT 1 UNION ALL SELECT i + 1 FROM n LIMIT 20000) SELECT printf('%%0100d', i) FROM n"))
    before = query(nodes[0], "SELECT count(*), sum(x) FROM t")
    execute(nodes[1], "DELETE FROM t")
    for node in nodes:
        wait_for("all have it", 60, lambda node=node: query(node, "SELECT count(*) FROM t", "none") == [(0,)])
    index = newest(nodes[2])
    c.check(take_back(nodes[2], index) == (20000, []), "a follower is asked")
    for node in nodes:
        wait_for("all have the rows again", 60, lambda node=node: query(node, "SELECT count(*), sum(x) FROM t", "none") == before)


def look(node, script):
    """The schema and the content, or None: SQLite itself can't read what the script has made."""
    try:
        script.tables = learn(node, 60)
        return query(node, "SELECT type, name, sql FROM sqlite_schema ORDER BY 1, 2"), content(lambda sql: query(node, sql), computed_again=True)
    except cases.Refused:
        return None


def failures_of_columns(node, script):
    """The errors of virtual columns that can't be computed for some row. SQLite refuses to write such a row again."""
    errors = set()
    for table in script.tables:
        if table.kind == "table":
            result = json.loads(ask(node, "POST", "/db/query", ["SELECT * FROM " + quoted(table.name)], timeout=60).body)
            errors |= {r["error"] for r in (result, *result.get("results", ())) if "error" in r}
    return errors


def seed_holds(c, node, seed):
    """Some requests are taken back, at once or one by one."""
    chance = random.Random(seed)
    loaded = load(node, 10)
    c.need(loaded.status == 200, "an empty database: %r" % loaded.body)
    script, states, schema = Script(chance), [], None
    for _ in range(REQUESTS):
        statements, transaction = script.request()
        ask(node, "POST", "/db/request" + ("?transaction" if transaction else ""), statements, timeout=60)
        found = look(node, script)
        if found is None or found[0] != schema:
            states, schema = [], found and found[0]
        if found is None:
            continue
        states.append((newest(node), found[1], failures_of_columns(node, script)))
        if len(states) < 4 or chance.random() < 0.7:
            continue
        index, then, _ = states[chance.randrange(len(states) - 1)]
        failures = {error for at, _, errors in states if at >= index for error in errors}
        last, states = states[-1][0], []
        plan = json.loads(undo(node, from_=index + 1, to=last).body) if last > index else {"requests": 0}
        if plan["requests"] == 0 or plan["schema_changes"] > 0:
            continue
        done, left = take_back(node, index + 1, last)
        now = content(lambda sql: query(node, sql), computed_again=True)
        if any(error in str(done) for error in failures) and now == found[1]:
            continue    # refused for that reason, and nothing has changed
        if not c.check(isinstance(done, int) and not left and now == then,
                       "seed %d: requests %d to %s are taken back: %s %s" % (seed, index + 1, plan["to"], done, left or [(a, b) for a, b in zip(then, now) if a != b][:1])):
            return False
    return True


def random_requests(c):
    node = c.node("n1")
    node.wait_ready()
    switch_on(node)
    deadline, seeds = time.monotonic() + c.args.seconds, 0
    while seeds < c.args.seeds and time.monotonic() < deadline:
        if not seed_holds(c, node, c.args.seed + seeds):
            return
        seeds += 1
    print("%d seeds" % seeds)


TESTS = [a_hurried_day, others_go_on, what_cannot_be, typing_errors, keys_hold, old_violations,
         tables_that_were_dropped_or_replaced, restored_tables, restores_with_enforced_keys, changes_before_a_drop,
         a_row_larger_than_a_statement, a_period_that_is_partly_gone, while_others_write, any_node_does_it, random_requests]


def main():
    parser = cases.arguments(__doc__)
    parser.add_argument("--seed", type=int, default=1, help="the first one")
    parser.add_argument("--seeds", type=int, default=1000, help="at most so many")
    parser.add_argument("--seconds", type=float, default=15.0, help="begin no seed after so long")
    return cases.main(TESTS, cases.Case, parser.parse_args())


if __name__ == "__main__":
    sys.exit(main())
