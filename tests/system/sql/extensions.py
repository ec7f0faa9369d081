#!/usr/bin/env python3
"""-extensions-path on real nodes: the example of docs/sql.md with sqlite-vec and sqlean from PyPI, virtual tables in transactions,
backups, loads, on three nodes and one that joins, functions in reads and writes, and paths that are wrong. Needs a C compiler.
"""

import contextlib
import glob
import json
import os
import random
import re
import shutil
import sqlite3
import subprocess
import sys
import time

HERE = os.path.dirname(os.path.abspath(__file__))
sys.path.insert(0, os.path.join(HERE, ".."))
import cases
from cluster_nodes import ask, execute, query, wait_for
from rqnode import free_port

ROOT = os.path.join(HERE, "../../..")
SOURCE = os.path.join(HERE, "../../unit/store/extension/rot13.c")
PACKAGES = ("sqlite-vec==0.1.9", "sqlite-sqlean==0.1")
NO_REGISTRY = re.compile(r"Temporary failure in name resolution|NewConnectionError|ConnectTimeout|Network is unreachable|ProxyError", re.I)
NEAREST = "SELECT rowid, round(distance, 3), note FROM place WHERE at MATCH '[0, 0]' AND k = 4 ORDER BY distance"
SQLITE_AUTH = 23


class Case(cases.Case):
    """Knows where the libraries are: own (made here), vec, sqlean."""

    def rot13(self):
        return os.path.join(self.args.libraries, "own", "rot13.so")

    def vec(self):
        return glob.glob(os.path.join(self.args.libraries, "ext/lib/python3*/site-packages/sqlite_vec/vec0.so"))[0]

    def sqlean(self, name):
        return glob.glob(os.path.join(self.args.libraries, "ext/lib/python3*/site-packages/sqlite_sqlean/%s.so" % name))[0]

    def ready(self, *flags):
        node = self.node("n1", *flags)
        node.wait_ready()
        return node


# ---------------------------------------------------------------------------- our own

def functions(c):
    for paths in (c.rot13(), os.path.dirname(c.rot13())):
        node = c.ready("-extensions-path", paths)
        c.check(query(node, "SELECT rot13('Hello'), dice()") == [("Uryyb", 4)], "in a read")
        execute(node, "CREATE TABLE t(v TEXT CHECK (rot13(v) <> 'ab'))", "INSERT INTO t VALUES(rot13('fiona'))")
        refused = json.loads(ask(node, "POST", "/db/execute?transaction=false", ["INSERT INTO t VALUES(dice())", "INSERT INTO t VALUES('no')"]).body)
        errors = [r.get("error", "") for r in refused["results"]]
        c.check("its result may differ between nodes" in errors[0], "dice() in a write: %s" % errors)
        c.check("CHECK constraint failed" in errors[1], "a CHECK that calls rot13(): %s" % errors)
        names = json.loads(ask(node, "GET", "/status?key=extensions").body)
        c.check(names == {"dir": paths, "names": ["rot13.so"]}, "/status: %s" % names)
        node.kill_tree()
        node.start()
        node.wait_ready()
        c.check(query(node, "SELECT v, rot13(v) FROM t") == [("svban", "fiona")], "after kill -9")
        c.check(node.stop() == 0, "SIGTERM: exit code isn't 0")


def indirect_calls(c):
    """A write can't reach what differs between nodes through the schema or a virtual table."""
    def attempt(path, sql):
        body = ask(node, "POST", path, [sql]).body
        if name := json.loads(body).get("transaction"):
            c.check(ask(node, "DELETE", "/db/tx/" + name).status == 200, "the rollback")
        return body

    node = c.ready("-extensions-path", c.rot13())
    with contextlib.closing(sqlite3.connect(":memory:")) as db, contextlib.closing(node.client()) as client:
        db.create_function("dice", 0, lambda: 4)
        db.execute("CREATE TABLE checked(v CHECK(v < dice()))")
        client.request("POST", "/db/load", db.serialize())
    execute(node, "CREATE TABLE t(v NOT NULL DEFAULT (dice()), r DEFAULT (rot13('a')))", "INSERT INTO t(v) VALUES(1)",
            "CREATE VIEW thrown AS SELECT 1 AS id, dice() AS v", "CREATE VIRTUAL TABLE f USING fts5(v, content=thrown, content_rowid=id)",
            "CREATE VIEW files AS SELECT seq AS id, file AS v FROM pragma_database_list",
            "CREATE VIRTUAL TABLE p USING fts5(v, content=files, content_rowid=id)")
    branch = json.loads(ask(node, "POST", "/db/branches").body)["branch"]
    c.check(query(node, "SELECT dice(), v, r FROM t") == [(4, 1, "n")], "a read")
    for path in ("/db/execute", "/db/execute?branch=" + branch, "/db/tx"):
        for sql in ("INSERT INTO t DEFAULT VALUES", "UPDATE OR REPLACE t SET v = NULL", "INSERT INTO checked VALUES(1)", "INSERT INTO t(v) SELECT v FROM f"):
            said = attempt(path, sql)
            c.check(b"function dice is not available in a write" in said, "%s at %s: %r" % (sql, path, said))
        for source in ("p", "(SELECT 1 AS v, '' AS file) JOIN pragma_database_list USING(file)"):
            said = attempt(path, "INSERT INTO t(v) SELECT v FROM " + source)
            c.check(b"pragma_database_list" in said, "%s at %s: %r" % (source, path, said))
    execute(node, "CREATE VIRTUAL TABLE pragma_notes USING fts5(v)", "INSERT INTO pragma_notes VALUES('a')")


def reads_in_transactions(c):
    """Nondeterministic functions work wherever their results can't reach the database, and can't write themselves."""
    def in_session(*texts):
        path = json.loads(ask(node, "POST", "/session").body)["path"] + "db/request"
        found = [json.loads(ask(node, "POST", path, [text]).body)["results"][0] for text in texts]
        return ["error" if "error" in result else result.get("values") for result in found]

    node, write = c.ready("-extensions-path", c.rot13()), "INSERT INTO t VALUES(1)"
    execute(node, "CREATE TABLE t(v DEFAULT (dice()))")
    found = in_session("BEGIN", write, "SELECT dice()", write, "INSERT INTO t DEFAULT VALUES", "SELECT dice() FROM t", "COMMIT")
    c.check(found == [None, None, [[4]], None, "error", "error", None], "between writes: %s" % found)
    found = in_session("BEGIN", "SELECT dice(), tally() FROM t", write, "COMMIT")
    c.check(found == [None, [[4, 2]], "error", None], "with a table: %s" % found)
    found = in_session("CREATE TEMP TABLE x AS SELECT dice()", "SELECT *, dice() FROM x")
    c.check(found == [None, [[4, 4]]], "with a temporary table: %s" % found)
    for sql in ("DELETE FROM t", "COMMIT", "ROLLBACK", "PRAGMA user_version = 1"):
        found = in_session("BEGIN", write, "SELECT run('%s')" % sql, "COMMIT")
        c.check(found == [None, None, [[SQLITE_AUTH]], None], "a function that runs %s: %s" % (sql, found))
    c.check(query(node, "SELECT count(*), sum(v) FROM t") == [(6, 6)], "exactly the client's writes are committed")
    said = ask(node, "POST", "/db/request", [write, "SELECT dice()"]).body
    c.check(b"function dice is not available in a write" in said, "in a request with writes: %r" % said)


def wrong_paths(c):
    text = os.path.join(c.args.libraries, "own", "readme.txt")
    for paths, says in ((os.path.join(c.args.libraries, "nothing.so"), "nothing.so: No such file"), (text, "readme.txt")):
        node = c.node("n1", "-extensions-path", paths)
        code = node.root.wait(30)
        with open(node.log_path, encoding="utf-8", errors="replace") as log:
            said = log.read()
        c.check(code != 0, "%s: exit code %s" % (paths, code))
        c.check(says in said, "%s: no %r in %s" % (paths, says, said[-1500:]))
        c.check(not os.path.exists(os.path.join(node.data_dir, "consensus")), "%s: a cluster was founded before they were looked at" % paths)
        done = subprocess.run([node.binary, "--check-config", "-extensions-path", paths, node.data_dir], capture_output=True, text=True, timeout=60, check=False)
        c.check(done.returncode == 78 and says in done.stderr, "%s: --check-config: %d %r" % (paths, done.returncode, done.stderr[-300:]))


def functions_in_the_schema(c):
    """An index, a generated column and a check that call one: backups of all kinds, VACUUM and loads keep them."""
    node = c.ready("-extensions-path", c.rot13())
    execute(node, "CREATE TABLE t(v TEXT, r TEXT AS (rot13(v)) STORED, CHECK (rot13(v) <> 'ab'))", "CREATE INDEX i ON t(rot13(v), v)",
            "CREATE INDEX part ON t(v) WHERE rot13(v) > 'm'", "INSERT INTO t(v) VALUES('one'), ('two'), ('three')")
    found = [("two", "gjb")]
    for copy in ("", "?vacuum", "?fmt=sql"):
        text = ask(node, "GET", "/db/backup" + copy).body
        if copy == "?fmt=sql":
            execute(node, "DROP TABLE t")
        answer = node.client(30.0).request("POST", "/db/load", text)
        c.check(answer.status == 200 and b"error" not in answer.body, "load of a backup%s: %s %r" % (copy, answer.status, answer.body[:300]))
        c.check(query(node, "SELECT v, r FROM t WHERE rot13(v) = 'gjb'") == found, "behind the load of a backup%s" % copy)
    execute(node, "VACUUM", "REINDEX")
    c.check(query(node, "SELECT v, r FROM t WHERE rot13(v) = 'gjb'") == found, "behind VACUUM")
    c.check(query(node, "PRAGMA integrity_check") == [("ok",)], "integrity_check")


# ---------------------------------------------------------------------------- from PyPI

def example(c):
    """As it stands there, but for ports and folders."""
    with open(os.path.join(ROOT, "docs", "sql.md"), encoding="utf-8") as file:
        text = file.read().split("**An example.**", 1)[1].split("```sh\n", 1)[1].split("```", 1)[0]
    port = free_port()
    c.need("\nrqd " in text and text.count("localhost:4101") == 5 and "\nkill $!" in text, "the example has changed: %s" % text)
    script = re.sub(r"^python3 -m venv.*\n", "", text, flags=re.M)    # done for all these tests
    script = script.replace("\nrqd ", "\n%s " % c.args.rqd).replace("localhost:4102", "localhost:%d" % free_port())
    script = script.replace(" rq-vectors &\n", " rq-vectors >log 2>&1 &\ntrap 'kill $!; wait $!' EXIT\n")
    script = script.replace("localhost:4101", "localhost:%d" % port).replace("curl ", "curl -sS --noproxy '*' ")
    try:
        done = subprocess.run(["bash", "-c", script], cwd=c.args.libraries, capture_output=True, text=True, timeout=120, check=False)
    finally:
        shutil.rmtree(os.path.join(c.args.libraries, "rq-vectors"), ignore_errors=True)
    expected = re.findall(r"^# (\{.*\})$", text, re.M)
    c.check(len(expected) == 2, "two answers stand there: %s" % expected)
    for answer in expected:
        c.check(answer in done.stdout, "expected %s, got %s %s" % (answer, done.stdout, done.stderr))


def fill(node):
    execute(node, "CREATE VIRTUAL TABLE place USING vec0(at float[2], kind text, +note text, chunk_size=8)",
            "INSERT INTO place(rowid, at, kind, note) WITH RECURSIVE n(i) AS (SELECT 1 UNION ALL SELECT i + 1 FROM n WHERE i < 50)"
            " SELECT i, vec_f32('[' || i || ', 0]'), 'a kind that is longer than twelve', 'n' || i FROM n",
            "DELETE FROM place WHERE rowid BETWEEN 2 AND 30")


def undone(c):
    """What a request undoes is undone in a virtual table, too, however it is undone."""
    node = c.ready("-extensions-path", c.vec())
    fill(node)
    before = query(node, NEAREST)
    c.check(before == [(1, 1.0, "n1"), (31, 31.0, "n31"), (32, 32.0, "n32"), (33, 33.0, "n33")], "nearest: %s" % before)
    new = "INSERT INTO place(at, kind, note) VALUES('[0.%d, 0]', 'k', 'new')"
    for statements, params in ((["BEGIN; %s; ROLLBACK" % new % 1], ""), ([new % 2, "INSERT INTO nothing VALUES(1)"], "?transaction"),
                               (["SAVEPOINT a; %s; ROLLBACK TO a; RELEASE a" % new % 3], ""), ([new % 4 + ", ('[1]', 'k', 'too short')"], "")):
        ask(node, "POST", "/db/execute" + params, statements)
        c.check(query(node, NEAREST) == before, "after %s" % statements)
    execute(node, "CREATE TABLE plain(id INTEGER PRIMARY KEY)", "INSERT INTO plain VALUES(1)")
    ask(node, "POST", "/db/execute", [new % 5, "INSERT OR ROLLBACK INTO plain VALUES(1)"])
    execute(node, "BEGIN; %s; SAVEPOINT b; %s; ROLLBACK TO b; COMMIT" % (new % 6, new % 7))
    after = [row[1] for row in query(node, NEAREST)]
    c.check(after[:3] == [0.5, 0.6, 1.0], "kept: %s" % after)
    answer = json.loads(ask(node, "POST", "/db/execute", ["UPDATE place_chunks SET size = 1"]).body)
    c.check("may not be modified" in answer["results"][0].get("error", ""), "its own tables: %s" % answer)


def kept(c):
    """By backups of all kinds, loads, VACUUM, kill -9."""
    node = c.ready("-extensions-path", c.vec())
    fill(node)
    before = query(node, NEAREST)
    for copy in ("", "?vacuum", "?fmt=sql"):
        text = ask(node, "GET", "/db/backup" + copy).body
        execute(node, "DROP TABLE place")
        c.check(query(node, "SELECT count(*) FROM sqlite_schema WHERE name LIKE 'place%'") == [(0,)], "something stays of a dropped table")
        answer = node.client(30.0).request("POST", "/db/load", text)
        c.check(answer.status == 200 and b"error" not in answer.body, "load of a backup%s: %s %r" % (copy, answer.status, answer.body[:300]))
        c.check(query(node, NEAREST) == before, "behind the load of a backup%s" % copy)
        execute(node, "INSERT INTO place(rowid, at, kind, note) VALUES(2, '[0.5, 0]', 'k', 'new')")
        c.check(query(node, NEAREST)[0] == (2, 0.5, "new"), "an insert behind the load of a backup%s" % copy)
        execute(node, "DELETE FROM place WHERE rowid = 2")
    execute(node, "VACUUM")
    node.kill_tree()
    node.start()
    node.wait_ready()
    c.check(query(node, NEAREST) == before, "after VACUUM and kill -9")


def content(node):
    """Schema and rows, the tables behind virtual ones included."""
    schema = query(node, "SELECT type, name, sql FROM sqlite_schema WHERE name NOT LIKE 'sqlite_autoindex%' ORDER BY type, name")
    return schema, [query(node, 'SELECT * FROM "%s"' % name) for kind, name, _ in schema if kind == "table"]


def copied_whole(c):
    """Databases made at random whose schema needs extensions, with foreign keys on: copied in each form, and taken by new nodes, also by /boot."""
    flags = ("-fk", "-extensions-path", "%s,%s" % (c.rot13(), c.vec()))
    for seed in range(4):
        rng = random.Random(seed)
        giver = c.ready(*flags)
        words = ["%x" % rng.getrandbits(4 * rng.randrange(1, 16)) for _ in range(rng.randrange(1, 300))]
        execute(giver, "CREATE TABLE child(v REFERENCES parent ON DELETE CASCADE, r TEXT AS (rot13(v)) %s)" % rng.choice(("STORED", "VIRTUAL")),
                "CREATE TABLE parent(v TEXT COLLATE by_length PRIMARY KEY, CHECK (rot13(v) <> 'no')) %s" % rng.choice(("", "WITHOUT ROWID")),
                "CREATE INDEX i ON child(rot13(v), v COLLATE by_length DESC)", "CREATE VIEW longest AS SELECT max(v COLLATE by_length) AS v FROM parent",
                "CREATE VIRTUAL TABLE \"a place\" USING vec0(at float[%d], kind text, +note text, chunk_size=8)" % (dimensions := rng.randrange(1, 5)))
        for word in words:
            vector = json.dumps([rng.randrange(100) for _ in range(dimensions)])
            execute(giver, ["INSERT OR IGNORE INTO parent VALUES(?)", word], ["INSERT INTO child(v) VALUES(?)", word],
                    ["INSERT INTO \"a place\"(at, kind, note) VALUES(?, ?, ?)", vector, word[:1], word])
        execute(giver, ["DELETE FROM parent WHERE v = ?", words[0]], "DELETE FROM \"a place\" WHERE rowid % 3 = 1")
        wanted = content(giver)
        for form, target in (("", "/db/load"), ("", "/boot"), ("?vacuum", "/boot"), ("?fmt=delete&compress", "/boot"), ("?fmt=sql", "/db/load")):
            copy = ask(giver, "GET", "/db/backup" + form, timeout=60.0).body
            taker = c.ready(*flags)
            answer = taker.client(60.0).request("POST", target, copy)
            c.check(answer.status == 200 and b"error" not in answer.body, "seed %d, backup%s to %s: %s %r" % (seed, form, target, answer.status, answer.body[:300]))
            found = content(taker)
            different = [pair for pair in zip([*wanted[0], *wanted[1]], [*found[0], *found[1]]) if pair[0] != pair[1]]
            c.check(found == wanted, "seed %d, backup%s to %s comes to the same: %.500r" % (seed, form, target, different[:2]))
            c.check(query(taker, "PRAGMA integrity_check") == [("ok",)] and query(taker, "PRAGMA foreign_key_check") == [], "seed %d, backup%s to %s is sound" % (seed, form, target))
            taker.stop()
        giver.stop()


def three_nodes(c):
    """And a fourth that gets a snapshot: the same content, the tables of the virtual table included."""
    small = ("-raft-log-keep-size", "1048576", "-raft-snap", "50", "-raft-snap-int", "200ms", "-extensions-path", c.vec())
    cluster = c.started(3, small)
    fill(cluster[1])
    for i in range(60):                      # so that the log's beginning is dropped
        execute(cluster[i % 3], "INSERT INTO place(at, kind, note) VALUES('[%d.5, 1]', 'k', '%s')" % (i, os.urandom(40000).hex()))
    wait_for("a log that has dropped its beginning", 30, lambda: int(json.loads(
        ask(cluster.leader(), "GET", "/status?key=store.raft").body)["first_log_index"]) > 5)
    new = c.node("n4", "-join", cluster[0].raft_address(), *small)
    new.wait_ready(60)
    nodes = [*cluster, new]
    tables = [name for name, in query(new, "SELECT name FROM sqlite_schema WHERE type = 'table' AND sql NOT LIKE 'CREATE VIRTUAL%'")]
    c.check(len(tables) > 5, "tables: %s" % tables)
    for sql in [NEAREST, *('SELECT rowid, * FROM "%s" ORDER BY 1, 2' % t for t in tables)]:
        answers = [query(node, sql) for node in nodes]
        c.check(answers[0] and all(a == answers[0] for a in answers), "%s: not the same everywhere" % sql)


def other_extensions(c):
    """A node without an extension that the others have joins: it gets no data, and no vote, until it has the same."""
    first = c.ready("-extensions-path", c.rot13())
    execute(first, "CREATE TABLE t(v)", "CREATE INDEX i ON t(rot13(v))", "INSERT INTO t VALUES('one')")
    new = c.node("n2", "-join", first.raft_address())

    def says(node, text):
        with open(node.log_path, encoding="utf-8", errors="replace") as log:
            return text in log.read()

    def voters():
        return sorted(n["id"] for n in json.loads(ask(first, "GET", "/nodes?ver=2&nonvoters").body)["nodes"] if n["voter"])
    wait_for("the warning on the new node", 30, lambda: says(new, "this node gets no data until it has the same files"))
    wait_for("the warning on the leader", 30, lambda: says(first, 'Node "n2" is no voter yet: it has other extensions than this node'))
    c.stays("it has neither vote nor data", 2, lambda: voters() == ["n1"] and ask(new, "GET", "/readyz").status == 503
            and query(new, "SELECT count(*) FROM sqlite_schema", "none") == [(0,)])
    c.check(new.stop() == 0, "SIGTERM: exit code isn't 0")
    new.command[-1:-1] = ["-extensions-path", c.rot13()]
    new.start()
    wait_for("a second voter", 60, lambda: voters() == ["n1", "n2"])
    new.wait_ready()
    execute(first, "INSERT INTO t VALUES('two')")
    c.check(query(new, "SELECT v FROM t INDEXED BY i WHERE rot13(v) = 'gjb'") == [("two",)], "the index on the new node")
    c.check(new.stop() == 0, "SIGTERM: exit code isn't 0")
    at = new.command.index("-extensions-path")
    del new.command[at:at + 2]
    new.start()
    wait_for("what the schema needs is said at the start", 30, lambda: says(new, "The schema needs what this node doesn't have"))


def restored_without_it(c):
    """rqd restore doesn't know which extensions the node will have. Without them the node doesn't go on with an empty database."""
    giver = c.ready("-extensions-path", c.rot13())
    execute(giver, "CREATE TABLE t(v)", "CREATE INDEX i ON t(rot13(v))", "INSERT INTO t VALUES('one')")
    config = os.path.join(giver.work_dir, "backup.json")
    with open(os.path.join(giver.work_dir, "db.sqlite"), "wb") as f:
        f.write(ask(giver, "GET", "/db/backup").body)
    with open(config, "w", encoding="utf-8") as f:
        json.dump({"version": 1, "type": "file", "sub": {"dir": giver.work_dir, "name": "db.sqlite"}}, f)
    node = c.node("n2", start=False)
    done = subprocess.run([c.args.rqd, "restore", "--from", config, node.data_dir], capture_output=True, text=True, timeout=60, check=False)
    c.check(done.returncode == 0 and "rot13" in done.stdout and "-extensions-path" in done.stdout, "rqd restore: %s" % done)
    node.start()
    c.check(node.log_says("uses the function rot13"), "the journal says what is missing")
    state = wait_for("the gateway reaches the store", 30, lambda: json.loads(ask(node, "GET", "/status?key=store").body).get("state"))
    c.check(state.startswith("stopped: cannot apply entry"), "no write goes on: %s" % state)
    c.check(node.stop() == 0, "it stops")
    node.command[-1:-1] = ["-extensions-path", c.rot13()]
    node.start()
    node.wait_ready()
    c.check(query(node, "SELECT v FROM t INDEXED BY i WHERE rot13(v) = 'bar'") == [("one",)], "with the extension all is there")


def latest_of(c, giver, write="INSERT INTO t VALUES('two')", before_it=lambda: None):
    """A node that is restored from the continuous backup of this one, and not yet started. Behind the base copy the log has a row of t."""
    c.check(giver.stop() == 0, "it stops")
    config = os.path.join(giver.work_dir, "backup.json")
    with open(config, "w", encoding="utf-8") as f:
        json.dump({"version": 1, "type": "file", "interval": "1h", "continuous": True, "sub": {"dir": os.path.join(giver.work_dir, "objects"), "name": "db.sqlite"}}, f)
    giver.command[-1:-1] = ["-auto-backup", config]
    giver.start()
    giver.wait_ready()
    c.need(giver.log_says("a base backup at entry"), "a copy is stored")
    before_it()
    last = execute(giver, write, params="raft_index")["raft_index"]
    wait_for("the last row in the backup", 30, lambda: json.loads(ask(giver, "GET", "/status").body)["auto_backups"]["continuous"]["stored_index"] >= last)
    node = c.node("n2", start=False)
    done = subprocess.run([c.args.rqd, "restore", "--from", config, "--latest", node.data_dir], capture_output=True, text=True, timeout=60, check=False)
    c.need(done.returncode == 0, "rqd restore: %s" % done)
    return node


def a_moment_without_it(c):
    """The log behind a base copy is applied by the first start. What that can't do would be lost without a word."""
    giver = c.ready("-extensions-path", c.rot13())
    execute(giver, "CREATE TABLE t(v)", "CREATE INDEX i ON t(rot13(v))", "INSERT INTO t VALUES('one')")
    node = latest_of(c, giver)
    for turn in range(2):
        node.start()
        c.check(node.root.wait(30) == 78 and node.log().count("The restored database needs") == turn + 1, "start %d without it is refused" % turn)
    node.command[-1:-1] = ["-extensions-path", c.rot13()]
    node.start()
    node.wait_ready()
    c.check(query(node, "SELECT v FROM t") == [("one",), ("two",)], "with the extension all is there")
    file = os.path.join(giver.work_dir, "restored.db")
    to_file = [c.args.rqd, "restore", "--from", os.path.join(giver.work_dir, "backup.json"), "--to", file]
    done = subprocess.run(to_file, capture_output=True, text=True, timeout=60, check=False)
    c.check(done.returncode == 78 and "--extensions-path" in done.stderr and not os.path.exists(file), "no file without the extension: %s" % done)
    done = subprocess.run([*to_file, "--extensions-path", c.rot13()], capture_output=True, text=True, timeout=60, check=False)
    c.need(done.returncode == 0, "a file with the extension: %s" % done)
    with contextlib.closing(sqlite3.connect(file)) as db:
        c.check(db.execute("SELECT v FROM t NOT INDEXED").fetchall() == [("one",), ("two",)], "the file has all rows")


def a_moment_of_what_never_had_it(c):
    """A trigger may call what the cluster hasn't. It can be restored all the same, if the operator says that there was no extension."""
    giver = c.ready()
    execute(giver, "CREATE TABLE t(v)", "CREATE TABLE places(v)", "INSERT INTO t VALUES('one')",
            "CREATE TRIGGER r AFTER INSERT ON places BEGIN SELECT st_isempty(new.v); END")
    node = latest_of(c, giver)
    node.start()
    c.check(node.root.wait(30) == 78 and "(-extensions-path=) if it had none" in node.log(), "the way on is told: %s" % node.log()[-600:])
    node.command[-1:-1] = ["-extensions-path="]
    node.start()
    node.wait_ready()
    c.check(query(node, "SELECT v FROM t") == [("one",), ("two",)], "all is there")
    c.check(node.log_says("The schema needs what this node doesn't have"), "what is missing is said")


def a_moment_whose_log_alone_needs_it(c):
    """The extension is installed after the base copy, and the schema doesn't name it."""
    giver = c.ready()
    execute(giver, "CREATE TABLE t(v)")

    def install():
        c.check(giver.stop() == 0, "it stops")
        giver.command[-1:-1] = ["-extensions-path", c.rot13()]
        giver.start()
        giver.wait_ready()
    node = latest_of(c, giver, "INSERT INTO t VALUES(rot13('gjb'))", install)
    for flags in ([], ["-extensions-path="]):
        node.command[-1:-1] = flags
        node.start()
        c.need(node.root.wait(60) == 78, "a start with %s is refused" % flags)
    c.check("needs the extension rot13" in node.log(), "the extension is named: %s" % node.log()[-600:])
    node.command[-2:-1] = ["-extensions-path", c.rot13()]
    node.start()
    node.wait_ready()
    c.check(query(node, "SELECT v FROM t") == [("two",)], "with the extension the write is there")


def a_moment_with_all_that_the_cluster_had(c):
    """The schema also names a function that none of the cluster's extensions had."""
    giver = c.ready("-extensions-path", c.rot13())
    execute(giver, "CREATE TABLE t(v)", "CREATE TABLE places(v)", "CREATE TRIGGER r AFTER INSERT ON places BEGIN SELECT st_isempty(new.v); END")
    node = latest_of(c, giver, "SELECT sqlite_version(); INSERT INTO t VALUES(rot13('gjb'))")
    node.command[-1:-1] = ["-extensions-path", c.rot13()]
    node.start()
    node.wait_ready()
    c.check(query(node, "SELECT v FROM t") == [("two",)], "all is there")


def sqlean(c):
    """Functions that their authors don't call deterministic, and are; one that draws; tables of files."""
    names = ("stats", "unicode", "uuid", "fileio", "fuzzy", "text", "regexp", "vsv")
    node = c.ready("-extensions-path", ",".join(c.sqlean(name) for name in names))
    execute(node, "CREATE TABLE t(v)", "INSERT INTO t VALUES(1), (2), (9)", "CREATE TABLE m AS SELECT median(v) AS m FROM t",
            "INSERT INTO m VALUES(unaccent('h\u00f4tel'))", "CREATE INDEX i ON m(reverse(m))")
    c.check(query(node, "SELECT m FROM m") == [(2.0,), ("hotel",)], "median() and unaccent() in a write")
    local = json.loads(ask(node, "POST", "/db/execute", ["CREATE VIRTUAL TABLE f USING vsv(filename=/etc/passwd)", "INSERT INTO t SELECT name FROM lsdir('/')",
                                                          "INSERT INTO t VALUES(fileio_read('/etc/hostname'))"]).body)["results"]
    c.check(all("error" in answer for answer in local), "files of one node in a write: %s" % local)
    c.check(query(node, "SELECT 'aa' REGEXP '(a)(?1)'") == [(1,)], "the built-in REGEXP has replaced the extension's")
    execute(node, "CREATE TABLE u(id DEFAULT (uuid4()))")
    drawn = json.loads(ask(node, "POST", "/db/execute", ["INSERT INTO u VALUES(uuid4())", "INSERT INTO u DEFAULT VALUES"]).body)["results"]
    c.check(all("not available in a write" in answer.get("error", "") for answer in drawn), "the extension's uuid4(): %s" % drawn)
    c.check(node.log_says("Extension uuid.so replaces the built-in uuid4()"), "the log names the extension")
    with contextlib.closing(node.client()) as client:
        loaded = client.request("POST", "/db/load", b"CREATE TABLE v(id DEFAULT (uuid4()));")
    c.check("fail in writes: uuid4() of uuid.so;" in (loaded.get("X-Rq-Warning") or ""), "a load names the extension: %s" % loaded.body)


def build_own(own, compiler):
    os.makedirs(own, exist_ok=True)
    subprocess.run([compiler, "-shared", "-fPIC", "-o", os.path.join(own, "rot13.so"), SOURCE], check=True)
    with open(os.path.join(own, "readme.txt"), "w", encoding="utf-8") as file:
        file.write("not an extension")


def install_packages(python):
    """Returns why the libraries from PyPI aren't there, or None."""
    subprocess.run([sys.executable, "-m", "venv", python], check=True)
    for attempt in range(3):
        done = subprocess.run([os.path.join(python, "bin/pip"), "install", "-q", "--disable-pip-version-check", *PACKAGES], capture_output=True, text=True, check=False)
        if done.returncode == 0:
            return None
        time.sleep(attempt)
    if NO_REGISTRY.search(done.stderr):
        return "no registry of Python packages can be reached"
    raise SystemExit("pip: %s" % done.stderr)


def main():
    parser = cases.arguments(__doc__)
    parser.add_argument("--no-downloads", action="store_true", help="omit the tests of third-party extensions")
    args = parser.parse_args()
    compiler = shutil.which("cc") or shutil.which("gcc")
    if compiler is None:
        raise SystemExit("no C compiler")
    args.libraries = os.path.join(os.path.abspath(ROOT), "build-extensions")
    build_own(os.path.join(args.libraries, "own"), compiler)
    own = (functions, indirect_calls, reads_in_transactions, wrong_paths, functions_in_the_schema, other_extensions, restored_without_it, a_moment_without_it, a_moment_whose_log_alone_needs_it, a_moment_with_all_that_the_cluster_had, a_moment_of_what_never_had_it)
    if args.no_downloads:
        return cases.main(own, Case, args)
    missing = install_packages(os.path.join(args.libraries, "ext"))
    return cases.main([*own, example, undone, kept, copied_whole, three_nodes, sqlean], Case, args, lambda test: None if test in own else missing)


if __name__ == "__main__":
    sys.exit(main())
