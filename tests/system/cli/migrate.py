#!/usr/bin/env python3
"""rqctl migrate: files as tools write them, foreign keys, the history's rules, dry runs, races and failovers."""

import hashlib
import json
import os
import pty
import random
import signal
import sqlite3
import subprocess
import sys
import tempfile
from contextlib import closing, suppress
from pathlib import Path

sys.path.insert(0, os.path.join(os.path.dirname(os.path.abspath(__file__)), ".."))
import cases
from access import harness
from cluster_nodes import leader_of, wait_for
from rqnode import HANG
from tenants.exhaust import new_proxy
from tenants.tenant import numbers

FAMILY = """CREATE TABLE parent(id INTEGER PRIMARY KEY, up REFERENCES parent ON DELETE CASCADE);
CREATE TABLE child(p REFERENCES Parent ON DELETE {});
INSERT INTO parent VALUES(1, NULL), (2, 1); INSERT INTO child VALUES(1), (2);
"""
REBUILD = """CREATE TABLE "new_parent"(id INTEGER PRIMARY KEY, up, more);
INSERT INTO "new_parent"(id, up) SELECT id, up FROM "parent";
DROP TABLE "parent";
ALTER TABLE "new_parent" RENAME TO "parent";
"""
COUNTING = {"0_t.sql": "CREATE TABLE t(v)", **{f"{n}_row.sql": f"INSERT INTO t SELECT {n} + 0 * count(*) FROM {numbers(5000)}" for n in range(1, 12)}}


class Operator:
    """Runs the tools on a cluster with access control."""

    def __init__(self, c, size=1, flags=()):
        self.c, self.admin, self.tokens = c, harness.started(c, size, flags), {}
        self.env = {**os.environ, "RQSQL_PASSWORD": harness.ADMIN_PASSWORD}
        self.connect(self.admin.node)

    def connect(self, front):
        self.admin = self.admin.on(front)
        self.env["RQLITE_HOST"] = f"http://{harness.ADMIN}@{front.address()}"

    def create(self, name=None, *statements, **settings):
        name = name or f"db-{len(self.tokens)}"
        self.tokens[name] = self.admin.json("PUT", "/databases/" + name, {"owner": name, **settings})["owner"]["token"]
        if statements:
            self.admin.within(name).sql(*statements)
        return name

    def values(self, name, sql):
        return [row[0] for row in self.admin.within(name).rows(sql)]

    def directory(self, files):
        root = Path(tempfile.mkdtemp(dir=self.admin.node.work_dir))
        for name, text in files.items():
            (root / name).parent.mkdir(parents=True, exist_ok=True)
            (root / name).write_bytes(text if isinstance(text, bytes) else text.encode())
        return str(root)

    def start(self, program, *words, owner=None, stdout=subprocess.PIPE, stderr=subprocess.PIPE):
        env = {**os.environ, "RQLITE_HOST": "http://" + self.admin.node.address(), "RQSQL_TOKEN": self.tokens[owner]} if owner else self.env
        return subprocess.Popen([Path(self.c.args.rqd).with_name(program), *words], env=env, text=True, stdin=subprocess.PIPE, stdout=stdout, stderr=stderr)

    def finish(self, process, status=0, text="", stdin=None):
        """Returns stdout. The text may be in either stream."""
        try:
            out, err = (stream or "" for stream in process.communicate(stdin, timeout=5 * HANG))
        finally:
            process.kill()
        self.c.check(process.returncode == status and text in out + err,
                     f"{process.args[1:]} exits with {process.returncode}, expected {status} and {text!r}: {out[-1000:]}{err[-1000:]}")
        return out

    def expect(self, status, text, *words, **options):
        return self.finish(self.start(*words, **options), status, text)

    def migrate(self, status, text, files, pattern, *words, **options):
        return self.expect(status, text, "rqctl", "migrate", self.directory(files), "--databases", pattern, *words, **options)

    def shown_on_terminal(self, *words):
        master, slave = pty.openpty()
        self.expect(0, "", *words, stderr=slave)
        os.close(slave)
        with open(master, "rb", buffering=0) as terminal, suppress(OSError):
            return terminal.read(4096).decode()
        return ""


def files_of_tools(c):
    o = Operator(c)
    one, two, bad = "CREATE TABLE t(v); INSERT INTO t VALUES(1);\n", "INSERT INTO t VALUES(2);\n", "DROP TABLE t;\n"
    layouts = [
        ({"9.sql": one, "10 it's é.SQL": two, "README.md": bad, "schema.sql": bad, ".1_x.sql": bad, "9.sql~": bad}, "9 10"),
        ({"0_init/migration.sql": one, "20240101120000_b/migration.sql": two, "migration_lock.toml": ""}, "0 20240101120000"),
        ({"2024-01-09-100000_a/up.sql": one, "2024-01-09-100000_a/down.sql": bad, "2024-01-10-090000_b/up.sql": two}, "2024.1.9.100000 2024.1.10.90000"),
        ({"0000_a.sql": one + "--> statement-breakpoint\n" + two, "0001_2fa.sql": "", "meta/0000_snapshot.json": ""}, "0 1"),
        ({"01_a.up.sql": one, "01_a.down.sql": bad, "05_scale_down.sql": two}, "1 5"),
        ({"V1__a.sql": one, "V1_2__b.sql": "-- nothing", "V1.10__c.sql": two, "U1__a.sql": bad}, "1 1.2 1.10"),
        ({"1.sql": f"-- +goose Up\n-- +goose StatementBegin\n{one}-- +goose StatementEnd\n\n-- +goose Down\n{bad}",
          "2.sql": f"-- migrate:up transaction:false\r\nSELECT '\n-- migrate:down\n'; -- down\n{two[:-2]}\r\n-- migrate:down\r\n{bad}",
          "3.sql": f"-----\n-- Up\n-----\n-- Down\n{bad}"}, "1 2 3"),
        ({"1.sql": f"\ufeffBEGIN IMMEDIATE TRANSACTION;\r\n{one}END;;\n\ufeffbegin;{two}SAVEPOINT s;{bad}ROLLBACK TO s; commit -- done"}, "1"),
        ({"1.sql": f"BEGIN TRANSACTION add_t;{one}COMMIT TRANSACTION add_t; BEGIN DEFERRED TRANSACTION \"a \"\"b\";{two}END TRANSACTION [a b]"}, "1"),
        ({"1.sql": f"PRAGMA main.journal_mode=DELETE; PRAGMA cache_size=-200; {one}CREATE TRIGGER x AFTER UPDATE ON t\nBEGIN\n"
                   "INSERT INTO t SELECT CASE WHEN 1 THEN 2 END;\nEND;\nUPDATE t SET v = v RETURNING v; PRAGMA user_version = 3; ANALYZE; PRAGMA optimize"}, "1"),
        ({"1.sql": one + "CREATE TEMP TABLE x(v); CREATE VIRTUAL TABLE f USING fts5(a); INSERT INTO f VALUES('a'); PRAGMA integrity_check",
          "2.sql": "CREATE TEMP TABLE x AS SELECT 2; INSERT INTO t SELECT * FROM x; DROP TABLE x; INSERT INTO f VALUES('b'); DROP TABLE f; DROP TABLE IF EXISTS y"}, "1 2"),
    ]
    for files, versions in layouts:
        name = o.create()
        o.migrate(0, f"would apply {len(versions.split())} ", files, name, "--dry-run", owner=name)
        c.check(o.values(name, "SELECT name FROM sqlite_schema") == [], "a dry run keeps nothing")
        o.migrate(0, "1 at version " + versions.split()[-1], files, "*", owner=name)
        c.check(o.values(name, "SELECT v FROM t UNION ALL SELECT version FROM rq_migrations") == [1, 2, *versions.split()], f"the result of {files}")


def a_column_name_is_no_value(c):
    """drizzle-kit generates this rebuild for a change that also adds a column."""
    o = Operator(c)
    create, copy = "CREATE TABLE new_t(id, email)", 'INSERT INTO `new_t`("id", "email") SELECT "id", "email" FROM `t`'
    files, message = {"1.sql": f"{create};\n{copy};\nDROP TABLE t;\nALTER TABLE new_t RENAME TO t;"}, "would get the text 'email'"
    o.migrate(0, "1 at version 1", files, o.create(None, "CREATE TABLE t(id)"))
    name = o.create(None, "CREATE TABLE t(id)", "INSERT INTO t VALUES(1)")
    o.migrate(1, message, files, name, "--dry-run")
    o.migrate(1, "1.sql:2: no such column", files, name)
    caller = o.admin.within(name)
    caller.sql(create)
    for path, body in (("/db/execute", [copy]), ("/db/request?transaction", [copy]), ("/db/tx?write", [copy]),
                       ("/v3/pipeline", {"requests": [{"type": "sequence", "sql": copy}]})):
        response = caller.request("POST", path, body)
        c.check(message.encode() in response.body, f"{path}: {response.body}")
        if transaction := json.loads(response.body).get("transaction"):
            caller.request("POST", f"/db/tx/{transaction}/commit")
    c.check(o.values(name, "SELECT id FROM t UNION ALL SELECT email FROM new_t") == [1], "the rows have changed")


def refused_files(c):
    o = Operator(c)
    name, first = o.create(), {"1_a.sql": "CREATE TABLE t(v)"}
    for text, message in [("ROLLBACK;", "a migration cannot contain ROLLBACK"), ("vacuum", "VACUUM"), ("PRAGMA query_only=1", "a migration cannot"), ("BEGIN; SELECT 1;", "this BEGIN has no"),
                          ("BEGIN\nDELETE FROM t; COMMIT;", "unexpected text"), ("PRAGMA foreign_keys=OFF\nDROP TABLE t;", "invalid PRAGMA"),
                          ("BEGIN TRANSACTION\nANALYZE; COMMIT;", "unexpected text"), ("BEGIN TRANSACTION a b; COMMIT;", "unexpected text"), ("BEGIN a; COMMIT;", "unexpected text"),
                          ("PRAGMA foreign_keys=of;", "this PRAGMA takes"), ("/* x\nDROP TABLE t;", "this quote or comment"), (".read x", "a migration cannot"),
                          ("SELECT 'é'", "the text is not UTF-8"), ("-- Down\nDROP TABLE t", "this comment may"), ("-- +goose ENVSUB ON", "environment")]:
        o.migrate(1, "2.sql:2: " + message, {**first, "2.sql": f"SELECT 1;\n{text}".encode("latin1")}, name)
    for files, message in [({"01_b.sql": ""}, "the same number"), ({"R__v.sql": ""}, "repeatable"), ({"2_b.go": ""}, "only .sql"), ({"2_b/x.sql": ""}, "needs a file"),
                           ({"2.sql": "SELECT 1".encode("utf-16")}, "UTF-8"), ({"2.sql": "-- x\rDROP TABLE t"}, "end in CR"),
                           ({"1_a_down.sql": ""}, "may revert"), ({"2_a_down.sql": "DROP TABLE t"}, "may revert"), ({"2.sql.txt": ""}, "must end in .sql"),
                           ({"2.sql": "-- migrate:down\n-- migrate:up"}, "must come before"), ({"2_x-down.sql": "DELETE FROM t"}, "may revert")]:
        o.migrate(1, message, {**first, **files}, name)
    o.migrate(1, "no numbered", {}, name)
    o.migrate(1, "no database matches 'x*'", first, name + ",x*")
    o.expect(1, "cannot read the directory", "rqctl", "migrate", o.directory({}) + "/none")
    for words in ("--status --dry-run", "--jobs 0", "--database x", "--databases x", "--to 1"):
        o.migrate(2, "", first, name, *words.split())
    o.expect(2, "only to migrate", "rqctl", "database", "drop", name, "--dry-run", "--yes")
    c.check(o.values(name, "SELECT name FROM sqlite_schema") == [], "nothing has run")
    o.migrate(0, "", first, name)
    o.expect(0, '"errors":0', "rqctl", "database", "usage", "--databases", name, "--json")


def foreign_keys(c):
    o = Operator(c)
    off, drop = "PRAGMA foreign_keys=OFF;\n", "FOREIGN KEY constraint failed: dropping"
    for action, text, outcome in [
            ("CASCADE", f"PRAGMA defer_foreign_keys=ON;\n{off}{REBUILD}PRAGMA foreign_keys=ON;\nPRAGMA defer_foreign_keys=OFF;", [1, 2]),
            ("CASCADE", f"pragma main.\"foreign_keys\"('no');\nBEGIN;{REBUILD}PRAGMA foreign_key_check;COMMIT;PRAGMA foreign_keys=1; DELETE FROM parent WHERE id = 2", [1]),
            ("CASCADE", "DELETE FROM parent WHERE id = 2", [1]), ("CASCADE", off + "DELETE FROM parent", [1, 2]),
            ("CASCADE", "UPDATE child SET p = NULL; DROP TABLE parent", [None, None]),
            ("CASCADE", "CREATE TEMP TABLE parent(x); DROP TABLE parent", [1, 2]),
            ("NO ACTION", f"PRAGMA defer_foreign_keys=ON;\n{REBUILD}PRAGMA defer_foreign_keys=OFF;", [1, 2]),
            ("CASCADE", REBUILD, [1, 2]), ("SET NULL", "\ndrop /* it */ table if exists main . [PARENT]", "2: " + drop),
            ("CASCADE", f"{off}PRAGMA foreign_keys=ON;\n{REBUILD}", [1, 2]),
            ("CASCADE", "ALTER TABLE parent RENAME TO \"it's\"; CREATE TABLE parent(id PRIMARY KEY); DROP TABLE 'it''s'", "1: a foreign key of child"),
            ("NO ACTION", "PRAGMA defer_foreign_keys=ON; DELETE FROM parent; DROP TABLE IF EXISTS other", "1: a deferred foreign key"),
            ("NO ACTION", "PRAGMA defer_foreign_keys=ON; DROP TABLE parent; DROP TABLE child; CREATE TABLE child(p)", []),
            ("NO ACTION DEFERRABLE INITIALLY DEFERRED", "DROP TABLE parent; DROP TABLE child; CREATE TABLE child(p)", []),
            ("CASCADE", f"{off}ALTER TABLE parent RENAME TO Old; CREATE TABLE parent(id PRIMARY KEY);\nDROP TABLE old", "3: a foreign key of child"),
            ("RESTRICT", REBUILD, [1, 2]),
            ("CASCADE", f"{off}DELETE FROM parent;\nPRAGMA foreign_key_check(\"child\");", "3: foreign_key_check: a row of child refers"),
            ("NO ACTION DEFERRABLE INITIALLY DEFERRED", "DELETE FROM parent;\nDROP TABLE IF EXISTS other", "2: a deferred foreign key")]:
        name, fails = o.create(), isinstance(outcome, str)
        files = {"1.sql": off + FAMILY.format(action), "2.sql": text}
        for words in (["--dry-run"], []):
            o.migrate(int(fails), f"database {name}: 2.sql:{outcome}" if fails else "", files, name, *words, owner=name)
        c.check(o.values(name, "SELECT p FROM child") == ([1, 2] if fails else outcome), "the children after " + text)
        c.check(o.values(name, "SELECT count(*) FROM rq_migrations") == [2 - fails], "the history after " + text)
    name = o.create(foreign_keys=False)
    o.migrate(1, "3.sql:1: " + drop, {"1.sql": FAMILY.format("CASCADE"), "2.sql": REBUILD, "3.sql": "PRAGMA foreign_keys=ON; DROP TABLE parent"}, name)


def drops_agree_with_sqlite(c):
    """A random DROP TABLE fails exactly if SQLite refuses it, or changes another table. The dropped table has no RESTRICT, which rq ignores."""
    o, rng = Operator(c), random.Random(c.args.seed)
    for _ in range(60):
        schema = "PRAGMA foreign_keys=OFF;"
        for t in range(3):
            keys = ", ".join(f"{k} REFERENCES t{rng.randrange(3)} ON DELETE " + rng.choice(["CASCADE", "SET NULL", "SET DEFAULT", "NO ACTION", "RESTRICT"][:5 if t else 4]) +
                             rng.choice(["", " DEFERRABLE INITIALLY DEFERRED"]) for k in "ab")
            schema += f"CREATE TABLE t{t}(id INTEGER PRIMARY KEY, {keys}) {rng.choice(['', 'WITHOUT ROWID'])};"
            schema += "".join(f"INSERT INTO t{t} VALUES({i}, {', '.join(rng.choices(['NULL', '1', '2'], [4, 1, 1], k=2))});" for i in (1, 2))
        others = "SELECT json_array(id, a, b) FROM (SELECT * FROM t1 UNION ALL SELECT * FROM t2)"
        with closing(sqlite3.connect(":memory:")) as db:
            before, after = db.executescript(schema).execute(others).fetchall(), None
            with suppress(sqlite3.Error):
                after = db.executescript("PRAGMA foreign_keys=ON; BEGIN; DROP TABLE t0; COMMIT").execute(others).fetchall()
        name = o.create(None, schema)
        o.migrate(int(before != after), "", {"1.sql": "DROP TABLE t0"}, name)
        c.check(o.values(name, others) == [row[0] for row in before], schema)


def history_and_failures(c):
    o = Operator(c)
    for name in ("shop-10", "shop-2", "other"):
        o.create(name)
    files = {"1.sql": "CREATE TABLE t(v);\n", "5.sql": "BEGIN; INSERT INTO t VALUES(1); COMMIT;\n-- next\nCREATE TABLE\n u(v);", "6.sql": ""}
    o.create("shop-3", "CREATE TABLE u(v)")
    report = json.loads(o.migrate(1, "database shop-3: 5.sql:4: table u already", files, "shop-*", "--json"))
    c.check([[r[k] for k in ("database", "state", "version", "applied", "pending", "file", "line")] for r in report] ==
            [["shop-2", "current", "6", 3, 0, None, None], ["shop-3", "failed", "1", 1, 2, "5.sql", 4], ["shop-10", "current", "6", 3, 0, None, None]], f"{report}")
    c.check(o.values("shop-3", "SELECT v FROM t UNION ALL SELECT sha256 FROM rq_migrations") == [hashlib.sha256(files["1.sql"].encode()).hexdigest()], "a file is atomic")
    o.migrate(0, "2 at version 6, 2 pending", files, "!(default)", "--status")
    c.check(o.values("other", "SELECT name FROM sqlite_schema") == [], "--status writes nothing")
    o.migrate(0, "Applied 0 ", {"00" + name: "\ufeff" + text.replace("\n", "\r\n") for name, text in files.items()}, "shop-2")
    for words in ([], ["--status"], ["--dry-run"]):
        o.migrate(1, "6.sql: the file has changed", {**files, "6.sql": " ", "7.sql": ""}, "shop-2", *words)
        o.migrate(1, "3.sql: the file is numbered before 5.sql", {**files, "3.sql": ""}, "shop-2", *words)
        o.migrate(1, "5.sql was applied, but", {"1.sql": files["1.sql"]}, "shop-2", *words)
    o.migrate(1, "7.sql:2: ", {**files, "7.sql": "\nATTACH ':memory:' AS x"}, "shop-2")
    o.create("old", "CREATE TABLE t(v)")
    o.migrate(0, "Recorded 2 migrations in 1 database.", files, "o*,shop-3,old", "--baseline", "005")
    o.migrate(1, "no file has this number", files, "old", "--baseline", "4")
    o.expect(0, "Applied 1 ", "rqctl", "migrate", o.directory(files), "--database", "old", owner="old")
    o.migrate(1, "no database matches", files, "other", owner="old")
    o.tokens["reader"] = o.admin.member("reader", harness.grant("select", "other")).token
    o.migrate(0, "1 pending", files, "*", "--status", owner="reader")
    o.migrate(1, "lacks", files, "*", owner="reader")
    c.check("Tried 0 of 1 databases" in o.shown_on_terminal("rqctl", "migrate", o.directory(files), "--databases", "other", "--dry-run"), "the progress")
    c.check(o.admin.within("other").json("GET", "/db/branches")["branches"] == [], "no branch is left")
    o.admin.within("other").json("PUT", "/db/read-only")
    o.migrate(1, "database other: 1.sql: the database is read-only", files, "other")
    o.migrate(0, "would apply 3 ", files, "other", "--dry-run")
    o.admin.within("other").json("DELETE", "/db/history")
    o.migrate(1, "--dry-run needs a branch", files, "other", "--dry-run")


def start_counting(o, *words):
    return o.start("rqctl", "migrate", o.directory(COUNTING), "--databases", "db-*", "--json", *words)


def await_first_file(o, name):
    wait_for("the migration begins", HANG, lambda: o.values(name, "SELECT 1 FROM sqlite_schema"))


def await_branch(admin, run):
    wait_for("a branch", HANG, lambda: run.poll() is not None or admin.json("GET", "/status")["store"]["resources"]["branches"]["used"])


def check_counted(o):
    for name in o.tokens:
        o.c.check(o.values(name, "SELECT v FROM t") == list(range(1, len(COUNTING))), f"each file ran once in {name}")


def interrupted_and_twice_at_once(c):
    o = Operator(c)
    names = [o.create() for _ in range(30)]
    run = start_counting(o, "--dry-run")
    await_branch(o.admin, run)
    run.send_signal(signal.SIGINT)
    run.communicate()
    c.check(not any(o.admin.within(name).json("GET", "/db/branches")["branches"] for name in names), "Ctrl-C leaves no branch")
    for number, name in ((signal.SIGINT, names[0]), (signal.SIGKILL, names[4])):
        run = start_counting(o, "--jobs", "1")
        await_first_file(o, name)
        run.send_signal(number)
        run.communicate()
    for run in [start_counting(o) for _ in range(3)]:
        o.finish(run)
    check_counted(o)


def failovers(c):
    o = Operator(c, 3)
    nodes = o.admin.nodes
    proxy = new_proxy(c, o.admin, None)
    for front, is_dry in (("leader", True), ("leader", False), ("follower", False), ("proxy", True), ("proxy", False)):
        wait_for("the proxy knows all nodes", HANG, lambda: list(proxy.states().values()) == ["healthy"] * 3)
        leader = leader_of(nodes)
        followers = [n for n in nodes if n is not leader]
        o.connect({"leader": leader, "follower": followers[0], "proxy": proxy}[front])
        names = [o.create() for _ in range(20)]
        run = start_counting(o, *["-a", ",".join(n.address() for n in followers)] * (front == "leader"), *["--dry-run"] * is_dry)
        if is_dry:
            await_branch(o.admin.on(leader), run)
        else:
            await_first_file(o, names[0])
        leader.kill_tree()
        report = json.loads(o.finish(run))
        c.check(all(r["applied"] == len(COUNTING) for r in report if r["database"] in names), f"the counts: {report}")
        leader.start()
        leader.wait_ready(HANG)
    check_counted(o)


def the_cluster_is_lost(c):
    o = Operator(c)
    names = [o.create() for _ in range(50)]
    run = start_counting(o, "--jobs", "1", "--wait", "1s")
    await_first_file(o, names[0])
    o.admin.node.kill_tree()
    states = [r["state"] for r in json.loads(o.finish(run, 1, "the cluster is unavailable"))]
    c.check(states.count("failed") == 1 and states[-1] == "skipped", f"{states}")


if __name__ == "__main__":
    parser = cases.arguments(__doc__)
    parser.add_argument("--seed", type=int, default=1)
    sys.exit(cases.main([files_of_tools, a_column_name_is_no_value, refused_files, foreign_keys, drops_agree_with_sqlite, history_and_failures,
                         interrupted_and_twice_at_once, failovers, the_cluster_is_lost], cases.Case, parser.parse_args()))
