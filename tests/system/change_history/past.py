#!/usr/bin/env python3
"""The database as it was: as_of for reads, backups and the shells; dropped tables; loads; who may see it."""

import base64
import datetime
import json
import os
import signal
import sqlite3
import subprocess
import sys
import tempfile
import urllib.parse

sys.path.insert(0, os.path.join(os.path.dirname(os.path.abspath(__file__)), ".."))
import cases
from cluster_nodes import ask, execute, processes, query, signal_all, wait_for
from change_history.undo import ROWS, SHOP, rqctl, take_back, whole


def write(node, *statements):
    """The index of the request."""
    answer = json.loads(ask(node, "POST", "/db/execute?raft_index", list(statements), timeout=60).body)
    if any("error" in result for result in answer["results"]):
        raise ValueError(answer)
    return answer["raft_index"]


def read(node, sql, as_of, more=""):
    return ask(node, "GET", "/db/query?as_of=%s&q=%s%s" % (urllib.parse.quote(str(as_of)), urllib.parse.quote(sql), more), timeout=60)


def seen(node, sql, as_of, more=""):
    """The rows and what the answer says that it saw, or the status."""
    answer = read(node, sql, as_of, more)
    if answer.status != 200:
        return answer.status, answer.body
    document = json.loads(answer.body)
    return document["results"][0].get("values", document["results"][0].get("error")), document["as_of"]


def history_of(node):
    """/status leaves out the part of a store that takes more than a second."""
    return wait_for("the store's status", 60, lambda: [json.loads(ask(node, "GET", "/status").body)["store"]["history"]])[0]


def started(c, *flags):
    node = c.node("n1", *flags)
    node.wait_ready()
    return node


def rqsql(c, node, *words):
    ran = subprocess.run([os.path.join(os.path.dirname(c.args.rqd), "rqsql"), "-H", "127.0.0.1", "-p", str(node.http_port), "-list", "--noheader", *words],
                         capture_output=True, text=True, check=False, timeout=120, stdin=subprocess.DEVNULL)
    return ran.returncode, ran.stdout, ran.stderr


def every_commit_is_there(c):
    node = started(c)
    write(node, "CREATE TABLE t(id INTEGER PRIMARY KEY, x)")
    counts = {}
    for count in range(1, 31):
        counts[write(node, "INSERT INTO t(x) VALUES(hex(randomblob(300)))")] = count
        if count % 8 == 0:
            ask(node, "POST", "/snapshot")
    deleted = write(node, "DELETE FROM t")

    def all_are_right():
        found = {index: seen(node, "SELECT count(*) FROM t", index) for index in counts}
        return all(rows == [[counts[index]]] and saw["index"] == index for index, (rows, saw) in found.items())
    c.check(all_are_right(), "by its index")
    saw = seen(node, "SELECT 1", deleted - 5)[1]
    c.check(seen(node, "SELECT count(*) FROM t", saw["time"]) == ([[26]], saw), "by its time")
    c.check(seen(node, "SELECT count(*) FROM t", "-0s")[0] == [[0]], "and the last one")
    c.check(read(node, "SELECT count(*) AS n FROM t", deleted - 1, "&fmt=csv").body.split() == [b'"n"', b"30"], "as CSV")
    node.stop()
    node.start()
    node.wait_ready()
    c.check(all_are_right(), "after a stop")

    late = [write(node, "INSERT INTO t(x) VALUES(1)") for _ in range(3)]
    signal_all(processes(node, "rq-store"), signal.SIGKILL)
    wait_for("the store is back", 60, lambda: read(node, "SELECT 1", late[2]).status == 200)
    document = json.loads(read(node, "SELECT count(*) FROM t", late[1], "&complete=false").body)
    rows, saw = document["results"][0]["values"], document["as_of"]
    c.check(all_are_right() and saw["index"] <= late[1] and rows == [[sum(index <= saw["index"] for index in late)]], "after a kill, a state says which it is: %s %s" % (rows, saw))

    for more in ("", "&vacuum"):
        answer, path = ask(node, "GET", "/db/backup?as_of=%d%s" % (deleted - 1, more)), os.path.join(node.work_dir, "past%d.sqlite" % len(more))
        with open(path, "wb") as file:
            file.write(answer.body)
        db = sqlite3.connect(path)
        c.check(db.execute("SELECT count(*), (SELECT * FROM pragma_integrity_check) FROM t").fetchall() == [(30, "ok")], "a backup%s" % more)
        db.close()
    code, out, err = rqctl(c, node, "dump", "-", "t", "--as-of", str(deleted - 21))
    c.check(code == 0 and out.count("INSERT INTO") == 10, "rqctl dump: %s" % err)
    code, out, err = rqsql(c, node, "--as-of", str(deleted - 1), "WITH n AS (SELECT count(*) FROM t) SELECT * FROM n", ".tables")
    c.check(code == 0 and out.split() == ["30", "t"] and "after request %d" % (deleted - 1) in err, "rqsql: %s %s" % (out, err))
    for sql in ("DELETE FROM t", "INSERT INTO t(x) VALUES(2)"):
        c.check(rqsql(c, node, "--as-of", "-0s", sql)[0] == 1 and query(node, "SELECT count(*) FROM t") == [(3,)], "it writes nothing: %s" % sql)


def times_with_an_offset(c):
    """Each way to write one point in time names the same state, also if a + reaches the node as a space."""
    node = started(c)
    index = write(node, "CREATE TABLE t(x)", "INSERT INTO t VALUES('before')")
    stamp = json.loads(read(node, "SELECT 1", index).body)["as_of"]["time"]
    at = datetime.datetime.fromisoformat(stamp)
    deleted = write(node, "DELETE FROM t")
    east, west = (at.astimezone(datetime.timezone(datetime.timedelta(minutes=m))) for m in (330, -480))
    for text in (at.isoformat(), east.isoformat(), west.isoformat(), east.strftime("%Y-%m-%d %H:%M:%S,%f %z")):
        for sent in (urllib.parse.quote(text), text.replace(" ", "+")):
            body = ask(node, "GET", "/db/query?q=SELECT+x+FROM+t&as_of=" + sent).body
            c.check(b"before" in body, "as_of=%s: %s" % (sent, body))
        code, out, err = rqsql(c, node, "--as-of", text, "SELECT x FROM t")
        c.check(code == 0 and "before" in out, "rqsql --as-of %s: %s" % (text, err))
    later = (east + datetime.timedelta(microseconds=1)).isoformat()
    code, out, err = rqctl(c, node, "history", "--from", later)
    c.check(code == 0 and str(deleted) in out.split(), "rqctl history --from %s: %s %s" % (later, out, err))
    local = subprocess.run([os.path.join(os.path.dirname(c.args.rqd), "rqsql"), "-H", "http://" + node.address(), "--as-of", west.strftime("%Y-%m-%d %H:%M:%S.%f"), "SELECT x FROM t"],
                           env={**os.environ, "TZ": "PST8"}, capture_output=True, text=True, timeout=120, check=False)
    c.check("before" in local.stdout, "a local time with a fraction: %s" % local.stderr)
    c.check(rqsql(c, node, "--as-of", "2099-02-31 10:00", "SELECT 1")[0] == 1, "a day that does not exist")


def what_is_refused(c):
    node = started(c)
    c.check(history_of(node)["on"], "a new cluster keeps one")
    index = write(node, "CREATE TABLE t(x)")
    for as_of in ("", "0", "yesterday", "10m", index + 1000, f"{datetime.datetime.now(datetime.UTC) + datetime.timedelta(hours=1):%Y-%m-%dT%H:%M:%S}"):
        c.check(read(node, "SELECT 1", as_of).status == 400, "as_of=%s" % as_of)
    for path in ("/db/execute", "/db/request", "/db/tx", "/db/load"):
        c.check(ask(node, "POST", "%s?as_of=%d" % (path, index), ["INSERT INTO t VALUES(1)"]).status == 400, path)
    c.check(read(node, "SELECT 1", index, "&session=").status == 400, "in a session")
    c.check("change database" in seen(node, "INSERT INTO t VALUES(1)", index)[0] and query(node, "SELECT * FROM t") == [], "a write in a query")
    status, text = seen(node, "SELECT 1", "-5h")
    c.check(status == 410 and b"history starts at index" in text, "before its beginning: %s" % text)
    c.check(ask(node, "GET", "/db/changes?once").status == 404, "old values aren't for everybody who may read")
    before = write(node, "INSERT INTO t VALUES('early')")
    ask(node, "PUT", "/db/changes")
    c.check(b"early" not in ask(node, "GET", "/db/changes?once&from=0").body and ask(node, "GET", "/db/changes?once&from=%d" % before).status == 410,
            "nor those from before the stream was switched on")
    ask(node, "DELETE", "/db/changes")
    c.check(take_back(node, before) == (1, []), "an undo needs no stream")
    c.check(rqctl(c, node, "--yes", "history", "off")[0] == 0 and not history_of(node)["on"], "it is switched off")
    status, text = seen(node, "SELECT 1", index)
    c.check(status == 404 and b"rqctl history on" in text, "and says so: %s" % text)
    c.check(not {"history", "changes"} & set(os.listdir(os.path.join(node.data_dir, "store"))), "nothing is left of it")
    node.stop()
    node.start()
    node.wait_ready()
    write(node, "INSERT INTO t VALUES(1)")
    c.check(not history_of(node)["on"], "it stays off")
    c.check(rqctl(c, node, "history", "on")[0] == 0 and seen(node, "SELECT x FROM t", write(node, "UPDATE t SET x = 2") - 1)[0] == [[1]], "until it is switched on")


def dropped_tables_come_back(c):
    node = started(c, "-fk")
    execute(node, *SHOP, 'CREATE TABLE "a ""b"(id INTEGER PRIMARY KEY AUTOINCREMENT, x)', "CREATE TABLE other(id INTEGER PRIMARY KEY AUTOINCREMENT)")
    execute(node, "INSERT INTO customers VALUES(1, 'fiona'), (2, 'dec')", ROWS % 300, "INSERT INTO tags VALUES('red', 1), ('blue', 2)",
            'INSERT INTO "a ""b" VALUES(7, 1), (9, 2)', 'DELETE FROM "a ""b" WHERE id = 9')

    def state():
        return whole(node), query(node, "SELECT type, name, sql FROM sqlite_schema ORDER BY 2"), query(node, "SELECT * FROM sqlite_sequence ORDER BY 1")
    for statements in (["DROP TABLE orders", "DROP TABLE customers"], ['drop table if exists main . "a ""b"'], ["DROP TABLE [places]"], ["DELETE FROM tags WHERE n = 1", "DROP TABLE tags"]):
        execute(node, "INSERT INTO other DEFAULT VALUES")
        before, index = state(), write(node, *statements)
        c.check("Request %d has dropped the table" % index in rqctl(c, node, "history")[1], "the history names it")
        code, out, err = rqctl(c, node, "undo", str(index))
        c.check(code == 1 and "Will be restored" in err, "it is shown first: %s %s" % (out, err))
        code, out, err = rqctl(c, node, "--yes", "undo", str(index))
        c.check(code == 0 and state() == before, "%s is taken back: %s %s" % (statements, out, err))

    # right behind other writes, with which it would share a commit
    for number in range(40):
        ask(node, "POST", "/db/execute?queue", ["INSERT INTO log VALUES(%d)" % number])
    ask(node, "POST", "/db/execute?queue&wait", [])
    c.at_once([(ask, node, "POST", "/db/execute", ["INSERT INTO log VALUES(-1)"])] * 6 + [(ask, node, "POST", "/db/execute", ["DROP TABLE log"])])
    index = json.loads(ask(node, "GET", "/db/undo").body)["schema"][-1]["index"]
    c.check(seen(node, "SELECT 1", index - 1)[1]["index"] == index - 1, "the state right before it is there")


def file_of(node, name, rows):
    path = os.path.join(node.work_dir, name)
    db = sqlite3.connect(path)
    db.executescript("CREATE TABLE t(x); INSERT INTO t WITH RECURSIVE n(i) AS (SELECT 1 UNION ALL SELECT i + 1 FROM n LIMIT %d) SELECT randomblob(1000) FROM n" % rows)
    db.close()
    with open(path, "rb") as file:
        return file.read()


def before_a_large_load(c):
    node, sums = started(c), {}
    whole_table = "SELECT count(*), sum(unicode(hex(x))), (SELECT * FROM pragma_integrity_check) FROM t"

    def note(*statements):
        index = write(node, *statements)
        sums[index] = [list(query(node, whole_table)[0])]

    def all_are_right():
        return all(seen(node, whole_table, index)[0] == rows for index, rows in sums.items())
    note("CREATE TABLE t(x)")
    for rows in (6000, 9000, 5000):
        for number in range(6):
            note("INSERT INTO t VALUES(randomblob(9000))", "DELETE FROM t WHERE rowid %% 500 = %d" % number)
            if number == 2 and rows != 9000:
                ask(node, "POST", "/snapshot")
        client = node.client(120.0)
        c.need(client.request("POST", "/db/load", file_of(node, "%d.sqlite" % rows, rows), {"Content-Type": "application/octet-stream"}).status == 200, "a load")
        client.close()
        note("SELECT 1")
        c.check(all_are_right(), "all states before a load of %d rows, and the one behind it" % rows)
    signal_all(processes(node, "rq-store"), signal.SIGKILL)
    wait_for("the store is back", 60, lambda: read(node, "SELECT 1", max(sums)).status == 200)
    note("DELETE FROM t WHERE rowid > 100")
    node.stop()
    node.start()
    node.wait_ready()
    c.check(all_are_right(), "after a kill and a stop")


def a_table_is_emptied_within_any_budget(c):
    node = started(c, "-write-step-budget", "1000000", "-changes-limit", "8MiB")
    write(node, "CREATE TABLE t(id INTEGER PRIMARY KEY, a, b)", "CREATE INDEX by_a ON t(a)", "CREATE INDEX by_b ON t(b)")
    for rounds in (4, 12):
        for _ in range(rounds):
            write(node, "INSERT INTO t(a, b) WITH RECURSIVE n(i) AS (SELECT 1 UNION ALL SELECT i + 1 FROM n LIMIT 25000) SELECT i, hex(i) FROM n")
        index = write(node, "DELETE FROM t")
        c.check(seen(node, "SELECT count(*) FROM t", index - 1)[0][0][0] >= 100000 and query(node, "SELECT * FROM t") == [], "its rows are in the past")
        if rounds == 4:
            c.check(take_back(node, index) == (100000, []), "and come back")
    c.check(ask(node, "GET", "/db/undo?from=%d" % index).status == 410, "beyond -changes-limit, nobody is offered a part of them")


def as_user(node, user, method, target, body=None):
    client = node.client(30.0)
    try:
        return client.request(method, target, body and json.dumps(body),
                              headers={"Authorization": "Basic " + base64.b64encode(b"%s:secret" % user.encode()).decode(), "Content-Type": "application/json"})
    finally:
        client.close()


def with_users(c, users):
    folder = tempfile.TemporaryDirectory()
    c.folder, path = folder, os.path.join(folder.name, "users.json")
    with open(path, "w", encoding="utf-8") as file:
        json.dump([{"username": "*", "perms": ["ready", "status"]}] + [{"username": name, "password": "secret", "perms": perms} for name, perms in users.items()], file)
    os.chmod(path, 0o600)
    node = c.node("n1", "-auth", path)
    node.wait_ready()
    return node


def the_past_has_its_permission(c):
    users = {"admin": ["all"], "today": ["query", "backup", "execute", "load"], "reader": ["query", "past"], "copier": ["backup", "past"], "past": ["past"],
             "loader": ["load", "past"]}
    node = with_users(c, users)
    as_user(node, "admin", "POST", "/db/execute", ["CREATE TABLE t(x)"])
    index = json.loads(as_user(node, "admin", "POST", "/db/execute?raft_index", ["INSERT INTO t VALUES(1)"]).body)["raft_index"]
    for method, target, allowed in (("GET", "/db/query?q=SELECT+1&as_of=-0s", {"admin", "reader"}), ("GET", "/db/backup?as_of=-0s", {"admin", "copier"}),
                                    ("GET", "/db/undo", {"admin", "reader"}), ("POST", "/db/undo?from=%d" % index, {"admin", "loader"}),
                                    ("POST", "/db/history/forget", {"admin"}), ("DELETE", "/db/history", {"admin"}), ("PUT", "/db/history", {"admin"})):
        found = {user: as_user(node, user, method, target).status for user in users}
        c.check(found == {user: 200 if user in allowed else 401 for user in users}, "%s %s: %s" % (method, target, found))


def write_in(node, database, *statements):
    """The index of the request."""
    document = json.loads(ask(node, "POST", "/databases/%s/db/execute?raft_index" % database, list(statements), timeout=60).body)
    if any("error" in result for result in document["results"]):
        raise ValueError(document)
    return document["raft_index"]


def read_in(node, database, sql, more=""):
    return ask(node, "GET", "/databases/%s/db/query?q=%s%s" % (database, urllib.parse.quote(sql), more), timeout=60)


def value_in(node, database, sql):
    result = json.loads(read_in(node, database, sql).body)["results"][0]
    return result["values"][0][0] if "values" in result else result["error"]


def states_lost_in_a_crash_are_not_replaced(c):
    """A kill loses the states since the last checkpoint. An earlier one is used silently only if it is the same."""
    node, databases, marks = started(c), ("default", "shop"), {}
    wait_for("a named database", 60, lambda: ask(node, "PUT", "/databases/shop").status == 201)
    for name in databases:
        write_in(node, name, *["CREATE TABLE %s(x)" % table for table in ("grown", "still", "altered")], "CREATE VIRTUAL TABLE words USING fts5(x)",
                 *["INSERT INTO %s VALUES(0)" % table for table in ("grown", "still", "altered", "words")])
    ask(node, "PUT", "/databases/versioned")
    write_in(node, "versioned", "CREATE TABLE t(x)")
    node.stop()
    node.start()
    node.wait_ready()
    wait_for("a write", 60, lambda: ask(node, "POST", "/db/execute", ["DELETE FROM still WHERE 0"]).status == 200)
    for name in databases:
        at = marks[name] = {"same": write_in(node, name, "DELETE FROM still WHERE 0")}
        for _ in range(5):
            at["filled"] = write_in(node, name, "INSERT INTO grown VALUES(1)", "INSERT INTO words VALUES(1)")
        at["time"] = json.loads(read_in(node, name, "SELECT 1", "&as_of=%d" % at["filled"]).body)["as_of"]["time"]
        at["still"] = write_in(node, name, "DROP TABLE still")
        for table, sql in (("grown", None), ("words", None), ("young", "CREATE TABLE young(x)"), ("altered", "CREATE INDEX i ON altered(x)")):
            if sql:
                write_in(node, name, sql)
            at[table] = write_in(node, name, "DROP TABLE " + table)
    versioned = write_in(node, "versioned", "PRAGMA user_version=7")
    write_in(node, "versioned", "INSERT INTO t VALUES(1)")
    signal_all(processes(node, "rq-store"), signal.SIGKILL)
    wait_for("the store is back", 60, lambda: read_in(node, "shop", "SELECT 1", "&as_of=%d" % marks["shop"]["altered"]).status == 200)

    for name, at in marks.items():
        # A checkpoint may have saved some of these states after all. Then the result must be complete.
        def has_state(index, name=name):
            return json.loads(read_in(node, name, "SELECT 1", "&complete=false&as_of=%d" % index).body)["as_of"]["index"] == index
        ctl, filled = ("--database", name), str(at["filled"])
        is_lost = not has_state(at["filled"])
        state = json.loads(read_in(node, name, "SELECT 1", "&complete=false&as_of=" + filled).body)["as_of"]
        branch = json.loads(ask(node, "POST", "/databases/%s/db/branches?complete=false&as_of=%s" % (name, filled)).body)["as_of"]
        c.check(state.get("incomplete", False) == is_lost and branch == state, "%s: a query and a branch say so: %s %s" % (name, state, branch))
        timed = json.loads(read_in(node, name, "SELECT 1", "&complete=false&as_of=" + at["time"]).body)["as_of"]
        c.check((timed["time"], timed.get("incomplete", False)) == (state["time"], is_lost), "%s: also by its time, %s: %s %s" % (name, at["time"], timed, state))
        for run, words in ((rqctl, ("dump", "-")), (rqsql, ("--branch", "new", "SELECT 1"))):
            code, out, err = run(c, node, *ctl, "--as-of", filled, *words)
            c.check((code, "nearest states" in err) == (int(is_lost), is_lost), "%s: %s is exact or refused: %s" % (name, words[0], err))
        for method, path in (("GET", "query?q=SELECT+1&"), ("GET", "backup?"), ("POST", "branches?")):
            response = ask(node, method, "/databases/%s/db/%sas_of=%s" % (name, path, filled))
            c.check(response.status == (410 if is_lost else 200), "%s: %s is exact or refused: %d" % (name, path, response.status))

        code, out, err = rqctl(c, node, "database", "fork", name, name + "-a", "--as-of", filled)
        c.check(code == 1 and "another node" in err and read_in(node, name + "-a", "SELECT 1").status == 404 if is_lost
                else value_in(node, name + "-a", "SELECT count(*) FROM grown") == 6, "%s: a fork is exact or refused: %s %s" % (name, out, err))
        code, out, err = rqctl(c, node, "database", "fork", name, name + "-b", "--as-of", str(at["same"]))
        c.check(code == 0 and "Warning" not in err and value_in(node, name + "-b", "SELECT count(*) FROM grown") == 1, "%s: nothing changed in between: %s" % (name, err))

        for table, rows in (("grown", 6), ("words", 6), ("young", 0), ("altered", 1), ("still", 1)):
            code, out, err = rqctl(c, node, *ctl, "undo", str(at[table]), "--yes")
            found = value_in(node, name, "SELECT count(*) FROM " + table)
            is_restored = code == 0 and found == rows and "later state" not in out + err and (table != "altered" or value_in(node, name, "SELECT count(*) FROM sqlite_schema WHERE name = 'i'") == 1)
            is_refused = code == 1 and "another node" in err and "is back" not in out + err and "no such table" in str(found)
            c.check(is_restored or (is_refused and table != "still" and not has_state(at[table] - 1)), "%s: undo of dropping %s: %d %s %s %s" % (name, table, code, found, out, err))
    forked = ask(node, "POST", "/databases/versioned/fork/v?as_of=%d" % versioned, timeout=60)
    c.check(forked.status == 410 or value_in(node, "v", "PRAGMA user_version") == 7, "a change of the header counts: %s" % forked.body)


def writes_to_other_databases_are_no_gap(c):
    node = started(c)
    wait_for("a named database", 60, lambda: ask(node, "PUT", "/databases/shop").status == 201)
    write_in(node, "shop", "CREATE TABLE t(x)", "INSERT INTO t VALUES(1)")
    between = write_in(node, "default", "CREATE TABLE other(x)")
    dropped = write_in(node, "shop", "DROP TABLE t")
    state = json.loads(read_in(node, "shop", "SELECT 1", "&as_of=%d" % between).body)["as_of"]
    c.check(state["index"] == between and "incomplete" not in state, "the state is the requested one: %s" % state)
    code, out, err = rqctl(c, node, "database", "fork", "shop", "then", "--as-of", str(between))
    c.check(code == 0 and "Warning" not in err and value_in(node, "then", "SELECT count(*) FROM t") == 1, "a fork: %s" % err)
    code, out, err = rqctl(c, node, "--database", "shop", "undo", str(dropped), "--yes")
    c.check(code == 0 and "later state" not in out + err and value_in(node, "shop", "SELECT count(*) FROM t") == 1, "an undo: %s %s" % (out, err))


TESTS = [every_commit_is_there, states_lost_in_a_crash_are_not_replaced, writes_to_other_databases_are_no_gap,
         times_with_an_offset, what_is_refused, dropped_tables_come_back, before_a_large_load, a_table_is_emptied_within_any_budget, the_past_has_its_permission]

if __name__ == "__main__":
    sys.exit(cases.main(TESTS, cases.Case, cases.arguments(__doc__).parse_args()))
