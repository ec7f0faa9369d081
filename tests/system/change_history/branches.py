#!/usr/bin/env python3
"""Branches: copies to write to, their changes, applying them, and how they end."""

import json
import os
import random
import sqlite3
import sys

sys.path.insert(0, os.path.join(os.path.dirname(os.path.abspath(__file__)), ".."))
import cases
from change_history.changes import content, load
from cluster_nodes import PATIENT, ask, execute, led, query, wait_for
from change_history.past import as_user, history_of, rqsql, started, with_users, write
from sql.sql_random import Script
from change_history.undo import ROWS, SHOP, failures_of_columns, look, take_back, whole

ENDLESS = "INSERT INTO t WITH RECURSIVE n(i) AS (SELECT 1 UNION ALL SELECT i + 1 FROM n) SELECT i FROM n WHERE i % 1000 = 0"


def make(node, more=""):
    return json.loads(ask(node, "POST", "/db/branches" + more).body)["branch"]


def run(node, branch, *statements, path="/db/execute", more=""):
    return json.loads(ask(node, "POST", "%s?branch=%s%s" % (path, branch, more), list(statements), timeout=60).body)["results"]


def rows(node, branch, sql):
    return query(node, sql, params="branch=" + branch)


def changes(node, branch):
    return [(event["op"], event.get("table")) for line in ask(node, "GET", "/db/branches/%s/changes" % branch).body.splitlines() for event in json.loads(line)["events"]]


def apply(node, branch, more=""):
    answer = ask(node, "POST", "/db/branches/%s/apply%s" % (branch, more), timeout=120)
    result = json.loads(answer.body)["results"][0] if answer.status == 200 else {"error": "%d %s" % (answer.status, answer.body.decode())}
    return result.get("error") or result.get("rows_affected", 0)


def a_copy_of_its_own(c):
    node = started(c)
    early = write(node, "CREATE TABLE t(x UNIQUE)", "INSERT INTO t VALUES(1)")
    write(node, "INSERT INTO t VALUES(2)")
    old, new = make(node, "?as_of=%d" % early), make(node)
    c.check(run(node, new, "INSERT INTO t VALUES(3)", "INSERT INTO t VALUES(3)", more="&transaction=false") == [{"last_insert_id": 3, "rows_affected": 1}, {"error": "UNIQUE constraint failed: t.x", "code": "SQLITE_CONSTRAINT_UNIQUE"}],
            "it answers as the database does")
    run(node, new, "INSERT INTO t VALUES(4)", "INSERT INTO t VALUES(1)", more="&transaction")
    c.check(run(node, old, "CREATE TABLE u AS SELECT 7 AS y", "SELECT y, abs(unixepoch() - 1000000000) > 0 FROM u", path="/db/request")[1]["values"] == [[7, 1]], "a tried migration")
    write(node, "DELETE FROM t", "VACUUM")
    ask(node, "POST", "/snapshot")
    c.check((rows(node, old, "SELECT x FROM t"), rows(node, new, "SELECT x FROM t"), query(node, "SELECT x FROM t")) == ([(1,)], [(1,), (2,), (3,)], []), "none sees another")
    c.check(changes(node, new) == [("INSERT", "t")] and history_of(node)["branches"] == 2, "its changes: %s" % changes(node, new))
    c.check("409" in apply(node, old) and "schema" in apply(node, old), "a change of the schema isn't applied")
    versioned = make(node)
    run(node, versioned, "PRAGMA user_version = 7")
    c.check("409" in str(apply(node, versioned)), "nor is user_version dropped silently")
    ask(node, "DELETE", "/db/branches/" + versioned)

    path = os.path.join(node.work_dir, "branch.sqlite")
    with open(path, "wb") as file:
        file.write(ask(node, "GET", "/db/backup?branch=" + old).body)
    db = sqlite3.connect(path)
    c.check(db.execute("SELECT y, (SELECT * FROM pragma_integrity_check) FROM u").fetchall() == [(7, "ok")], "a backup of it")
    db.close()

    ask(node, "POST", "/db/execute?db_timeout=100ms&branch=" + new, ["INSERT INTO t VALUES(6)", ENDLESS])    # is atomic, and leaves nothing

    def interrupt():
        """On a busy machine, the time may be up before the first statement."""
        c.need(ask(node, "POST", "/db/execute?transaction=false&db_timeout=100ms&branch=" + new, ["INSERT INTO t VALUES(5)", ENDLESS]).status == 400, "db_timeout ends the request")
        return rows(node, new, "SELECT x FROM t WHERE x = 5")
    wait_for("the statement before the interrupted one is kept", 10, interrupt)
    c.check(rows(node, new, "SELECT max(x) FROM t") == [(5,)] and len(changes(node, new)) == 2, "a statement that is broken off leaves nothing, and the branch goes on")
    for sql in ("VACUUM", "ATTACH 'x' AS y", "SELECT load_extension('x')"):
        c.check("error" in run(node, new, sql)[0], "%s is refused" % sql)
    for target in ("/db/load?branch=" + new, "/db/tx?branch=" + new, "/db/execute?queue&branch=" + new, "/db/execute?session=x&branch=" + new, "/session/x/db/execute?branch=" + new, "/db/execute?branch=", "/boot?branch=" + new,
                   "/db/execute?branch=main", "/db/branches/" + new, "/db/branches/%s/apply?tables=t" % new):
        c.check(ask(node, "POST", target, ["INSERT INTO t VALUES(6)"]).status == 400, target)
    c.at_once([(run, node, new, "INSERT INTO t VALUES(%d)" % number) for number in range(10, 20)])
    c.check(rows(node, new, "SELECT count(*) FROM t") == [(14,)] and query(node, "SELECT x FROM t") == [], "requests take turns")

    code, out, err = rqsql(c, node, "--branch", "new", "--as-of", str(early), "BEGIN; INSERT INTO t VALUES(8); COMMIT;", "INSERT INTO t VALUES(9)")
    c.check(code == 0 and rqsql(c, node, "--branch", err.split()[-1], "SELECT sum(x) FROM t")[:2] == (0, "18\n") and query(node, "SELECT x FROM t") == [], "rqsql: %s %s" % (out, err))


def how_they_end(c):
    node = started(c)
    write(node, "CREATE TABLE t(x)")
    made = [make(node) for _ in range(16)]
    c.check(ask(node, "POST", "/db/branches").status == 503, "16 at a time")

    def says(branch, text):
        answer = ask(node, "POST", "/db/execute?branch=" + branch, ["INSERT INTO t VALUES(1)"])
        c.check(answer.status == 404 and text in answer.body and ask(node, "GET", "/db/branches/%s/changes" % branch).status == 404 and "404" in apply(node, branch),
                "%s: %d %s" % (text, answer.status, answer.body))
    c.check(ask(node, "DELETE", "/db/branches/" + made[0]).status == 200, "one is deleted")
    says(made[0], b"deleted")
    ask(node, "POST", "/db/history/forget")
    wait_for("all have ended with the past", 60, lambda: history_of(node)["branches"] == 0)
    says(made[1], b"history")
    branch = make(node)
    node.stop()
    node.start()
    node.wait_ready()
    says(branch, b"restarted")
    c.check(rqsql(c, node, "--branch", branch, "INSERT INTO t VALUES(1)")[0] == 1 and query(node, "SELECT x FROM t") == [], "nothing has got into the database")
    ask(node, "DELETE", "/db/history")
    c.check(ask(node, "POST", "/db/branches").status == 404, "without a history there are none")


def applied_on_all_nodes(c):
    nodes = c.started(3, [*PATIENT, "-fk"]).nodes
    node = next(n for n in nodes if n is not led(nodes))
    execute(node, *SHOP)
    execute(node, "INSERT INTO customers VALUES(1, 'fiona'), (2, 'dec')", ROWS % 200)
    before, branch = whole(node), make(node)
    c.check(apply(node, branch) == 0, "nothing is to be applied yet")
    run(node, branch, "UPDATE orders SET price = price + 1 WHERE id < 50", "DELETE FROM customers WHERE id = 2", "INSERT INTO orders(customer, note) VALUES(1, 'a long note of the branch')")
    wanted = [part for part in content(lambda sql: rows(node, branch, sql)) if part[0] not in ("notes", "places")]
    run(node, branch, "DELETE FROM orders")

    index = write(node, "UPDATE orders SET price = 0 WHERE id = 2")
    moved, said = whole(node), apply(node, branch, "?to=1")
    c.check("orders, row 2: price was changed since" in str(said) and whole(node) == moved, "if the database has moved on, nothing is applied: %s" % said)
    c.check(take_back(node, index)[0] > 0 and whole(node) == before, "that is taken back")
    said = apply(node, branch, "?to=1")
    for each in nodes:
        c.check(isinstance(said, int) and whole(each)[1] == wanted, "the database is as the branch was: %s" % said)
    c.check(apply(node, branch, "?to=1") == 0, "once more, nothing is to be done")


def conflicts(c):
    node = started(c)
    execute(node, "CREATE TABLE stock(id INTEGER PRIMARY KEY, n)", "CREATE TABLE event(id TEXT PRIMARY KEY, v)", "CREATE TABLE plain(v)", "INSERT INTO stock VALUES(1, 10), (2, 10)")
    for both in ("UPDATE stock SET n = n - 1 WHERE id = 1", "DELETE FROM stock WHERE id = 2", "INSERT INTO stock VALUES(3, 0)"):
        branch = make(node)
        run(node, branch, "INSERT INTO plain VALUES('lost')", both)
        execute(node, both)
        said = str(apply(node, branch))
        c.check("nothing was applied" in said and "undone" not in said and query(node, "SELECT * FROM plain") == [], "%s on both sides: %s" % (both, said))
    execute(node, "ALTER TABLE stock ADD note")
    branch = make(node)
    run(node, branch, "UPDATE stock SET note = 'of the branch'")
    execute(node, "ALTER TABLE stock DROP note")
    c.check("note was dropped" in str(apply(node, branch)), "values for a dropped column are not discarded")
    branch = make(node)
    run(node, branch, "INSERT INTO event VALUES('a', 1)", "UPDATE event SET v = 2", "INSERT INTO plain VALUES(1)", "UPDATE plain SET v = 2")
    run(node, branch, "INSERT INTO plain SELECT hex(randomblob(500)) FROM (WITH RECURSIVE n(i) AS (SELECT 1 UNION ALL SELECT i + 1 FROM n LIMIT 3000) SELECT i FROM n)")
    execute(node, "INSERT INTO event VALUES('b', 1)", "INSERT INTO plain VALUES(1)", "ALTER TABLE event RENAME v TO w")
    said = [apply(node, branch, "?to=1"), apply(node, branch), apply(node, branch)]
    c.check(said == [4, 3000, 0], "rows with other keys don't conflict, and nothing is applied twice: %s" % said)
    found = query(node, "SELECT id, w FROM event ORDER BY id") + query(node, "SELECT count(*), sum(v IS 1), sum(v IS 2) FROM plain")
    c.check(found == [("a", 2), ("b", 1), (3002, 1, 1)], "the rows of both sides: %s" % found)


def random_requests(c):
    node, applied = started(c), 0
    for seed in range(c.args.seed, c.args.seed + c.args.seeds):
        c.need(load(node, 10).status == 200, "an empty database")
        script = Script(random.Random(seed))
        for _ in range(30):
            before = look(node, script)
            if before is None:
                break
            failures = failures_of_columns(node, script)
            statements, transaction = script.request()
            branch, more = make(node), "&transaction" if transaction else ""
            ask(node, "POST", "/db/request?branch=" + branch + more, statements, timeout=60)
            said = apply(node, branch)
            if "schema" in str(said):
                ask(node, "POST", "/db/request?" + more, statements, timeout=60)
            elif any(error in str(said) for error in failures):
                c.need(look(node, script) == before, "seed %d: refused with %s, but the database has changed" % (seed, said))
            else:
                applied += 1
                found = content(lambda sql: query(node, sql), computed_again=True)
                wanted = content(lambda sql, branch=branch: rows(node, branch, sql), computed_again=True)
                c.need(isinstance(said, int) and found == wanted,
                       "seed %d: applied: %s. Database and branch: %s, after %s" % (seed, said, [(a, b) for a, b in zip(found, wanted) if a != b][:1], statements))
            ask(node, "DELETE", "/db/branches/" + branch)
    c.check(applied > 0, "%d requests were applied" % applied)


def a_program_that_nobody_trusts(c):
    node = with_users(c, {"admin": ["all"], "agent": ["branch"], "app": ["query", "execute", "backup", "load", "past"]})
    as_user(node, "admin", "POST", "/db/execute", ["CREATE TABLE t(x)"])
    branch, sql = json.loads(as_user(node, "agent", "POST", "/db/branches").body)["branch"], ["INSERT INTO t VALUES(1)"]
    for method, target, allowed in (("POST", "/db/execute?branch=ID", "agent"), ("POST", "/db/request?branch=ID", "agent"), ("POST", "/db/query?branch=ID", "agent"),
                                    ("GET", "/db/branches/ID/changes", "agent"), ("POST", "/db/branches", "agent"), ("POST", "/db/query", "app"),
                                    ("POST", "/db/branches?as_of=-0s", ""), ("GET", "/db/backup?branch=ID", ""), ("POST", "/db/branches/ID/apply", "")):
        found = {user: as_user(node, user, method, target.replace("ID", branch), sql if method == "POST" and "/branches" not in target else None).status for user in ("agent", "app", "admin")}
        c.check(found == {user: 200 if user in (allowed, "admin") else 401 for user in found}, "%s %s: %s" % (method, target, found))
    c.check([as_user(node, user, "DELETE", "/db/branches/" + branch).status for user in ("app", "agent")] == [401, 200], "DELETE")


def its_memory_counts_as_that_of_reads(c):
    node = c.node("n1", "-max-read-memory", "32MiB")
    node.wait_ready()
    write(node, "CREATE TABLE t(x)")
    branch = make(node)
    results = run(node, branch, "INSERT INTO t VALUES(1)", "INSERT INTO t SELECT length(randomblob(40000000))", path="/db/request", more="&transaction=false")
    c.check("memory" in results[1].get("error", ""), "a large value: %s" % results)
    c.check(rows(node, branch, "SELECT x FROM t") == [(1,)], "the branch goes on")


MIGRATION = ("PRAGMA foreign_keys=ON", "INSERT INTO shelf VALUES(41, 'low')", "SELECT count(*) FROM shelf", "INSERT INTO jar VALUES(last_insert_rowid())",
             "SELECT shelf, last_insert_rowid(), changes(), total_changes() FROM jar", "CREATE TEMP TABLE kept AS SELECT * FROM shelf",
             "CREATE VIRTUAL TABLE temp.words USING fts5(name)", "INSERT INTO words SELECT name FROM kept", "PRAGMA foreign_keys=OFF", "DROP TABLE shelf",
             "CREATE TABLE shelf(id INTEGER PRIMARY KEY, name TEXT NOT NULL)", "BEGIN", "INSERT INTO shelf SELECT * FROM kept", "DELETE FROM kept", "COMMIT",
             "PRAGMA foreign_keys=ON", "PRAGMA foreign_keys", "SELECT count(*) FROM kept", "SELECT name FROM words('low')", "SELECT name FROM jar JOIN shelf ON id = shelf",
             "DROP TABLE kept", "DROP TABLE words", "DELETE FROM shelf", "SELECT count(*) FROM jar")


def sessions(c):
    """A script has the same effect on a branch as on the database, and each session has its own temporary tables."""
    node = started(c)
    write(node, "CREATE TABLE shelf(id INTEGER PRIMARY KEY, name TEXT)", "CREATE TABLE jar(shelf REFERENCES shelf ON DELETE CASCADE)")
    branch = make(node)
    script = ";\n".join(MIGRATION) + ";"
    on_branch, on_database = rqsql(c, node, "--branch", make(node), script), rqsql(c, node, script)
    c.check(on_branch == on_database == (0, "1\n41|1|1|2\n1\n0\nlow\nlow\n0\n", ""), "on the branch: %s, on the database: %s" % (on_branch, on_database))

    def send(session, path, *statements):
        document = json.loads(ask(node, "POST", "/db/%s?branch=%s&session=%s" % (path, branch, session), list(statements)).body)
        return document["session"], [r.get("error", r.get("values")) for r in document["results"]]

    one, _ = send("", "execute", "CREATE TEMP TABLE shelf AS SELECT 7 AS id")
    c.check(send(one, "query", "SELECT id FROM shelf")[1] == [[[7]]] and send("", "query", "SELECT id FROM shelf")[1] == [None], "only its session sees a temporary table")
    said = send(one, "query", "INSERT INTO jar VALUES(1)")[1]
    c.check("via query operation" in said[0] and changes(node, branch) == [], "/db/query does not write: %s" % said)
    checked, _ = send("", "query", "PRAGMA foreign_keys=ON")
    c.check(send(checked, "execute", "INSERT INTO jar VALUES(1)")[1] == ["FOREIGN KEY constraint failed"], "a setting sent to /db/query is kept")
    send(one, "execute", "INSERT INTO main.shelf SELECT id, 'high' FROM shelf")
    c.check(changes(node, branch) == [("INSERT", "shelf")], "temporary tables are not among the changes: %s" % changes(node, branch))
    gone = one.rsplit("-", 1)[0] + "-1"
    answer = ask(node, "POST", "/db/execute?branch=%s&session=%s" % (branch, gone), ["DELETE FROM shelf"])
    c.check(b"are gone" in answer.body and rows(node, branch, "SELECT id FROM shelf") == [(7,)], "lost temporary tables: %r" % answer.body)


TESTS = [a_copy_of_its_own, sessions,
         its_memory_counts_as_that_of_reads, how_they_end, applied_on_all_nodes, conflicts, random_requests, a_program_that_nobody_trusts]


def main():
    parser = cases.arguments(__doc__)
    parser.add_argument("--seed", type=int, default=1, help="the first one")
    parser.add_argument("--seeds", type=int, default=3)
    return cases.main(TESTS, cases.Case, parser.parse_args())


if __name__ == "__main__":
    sys.exit(main())
