#!/usr/bin/env python3
"""An undo keeps the last copy of moved values and the record of a migration, and a restore reverts a migration in all tenants."""

import json
import os
import pty
import shutil
import signal
import subprocess
import sys
import threading

sys.path.insert(0, os.path.join(os.path.dirname(os.path.abspath(__file__)), ".."))
import cases
from change_history.past import processes, rqsql, signal_all
from change_history.undo import rqctl
from change_history.undo_omissions import Database
from cluster_nodes import PATIENT, led, wait_for
from rqproxy import Proxy

START = ["CREATE TABLE c(id INTEGER PRIMARY KEY, name TEXT, city TEXT, spare TEXT, cents INTEGER DEFAULT 0, price REAL)",
         "INSERT INTO c(id, name, city, price) VALUES(1, 'Fiona', 'Cork', 1.5), (2, 'Declan', 'Sligo', 2.5)",
         "CREATE TABLE archive(id INTEGER PRIMARY KEY, name TEXT, city TEXT, price REAL)", "CREATE TABLE other(a, b)", "INSERT INTO other VALUES('x1', 'y1')"]
REBUILD = ["CREATE TABLE n(id INTEGER PRIMARY KEY, name TEXT)", "INSERT INTO n SELECT id, name FROM c", "DROP TABLE c", "ALTER TABLE n RENAME TO c"]
TO_ARCHIVE = "INSERT INTO archive SELECT id, name, city, price FROM c"
TO_NEW_TABLE = ["CREATE TABLE address(c, city)", "INSERT INTO address SELECT id, upper(city) FROM c"]

# The request to undo, and the later ones.
LOSSES = {
    "to a new column": (["ALTER TABLE c ADD full_name", "UPDATE c SET full_name = name", "ALTER TABLE c DROP name"], []),
    "to a new table": ([*TO_NEW_TABLE, "ALTER TABLE c DROP city"], []),
    "over another column": (["UPDATE c SET name = name || city", "ALTER TABLE c DROP city"], []),
    "through a temporary table": (["CREATE TEMP TABLE t AS SELECT city FROM c", "ALTER TABLE c DROP city", "INSERT INTO other SELECT upper(city), 1 FROM t"], []),
    "renamed, then dropped": ([*TO_NEW_TABLE, "ALTER TABLE c RENAME city TO old", "ALTER TABLE c DROP old"], []),
    "to a full-text table": (["CREATE VIRTUAL TABLE f USING fts5(city)", "INSERT INTO f SELECT city FROM c", "ALTER TABLE c DROP city"], []),
    "left out by a rebuild": (TO_NEW_TABLE + REBUILD, []),
    "the name is taken": ([TO_ARCHIVE, "DROP TABLE c", "CREATE TABLE c(a)"], []),
    "converted, and dropped later": (["ALTER TABLE c ADD loud", "UPDATE c SET loud = upper(name)"], ["ALTER TABLE c DROP name"]),
    "a default was replaced": (["UPDATE c SET cents = price * 100"], ["ALTER TABLE c DROP price"]),
    "rebuilt later": (TO_NEW_TABLE, REBUILD),
    "to an old table, column dropped later": ([TO_ARCHIVE], ["ALTER TABLE c DROP city"]),
    "to an old table, table dropped later": ([TO_ARCHIVE], ["DROP TABLE c"]),
    "rows deleted later": ([TO_ARCHIVE], ["DELETE FROM c WHERE id = 2"]),
    "values cleared later": (["UPDATE c SET spare = city"], ["UPDATE c SET city = NULL"]),
    "a row can't come back": ([TO_ARCHIVE, "DELETE FROM c"], ["INSERT INTO c(id) VALUES(2)"]),
}
HARMLESS = {
    "an unrelated column": (["UPDATE c SET name = 'wrong'"], ["ALTER TABLE c DROP city"]),
    "an unrelated table": (["INSERT INTO c(name) VALUES('wrong')"], ["DROP TABLE other"]),
    "an unrelated rebuild": (["INSERT INTO other VALUES('wrong', 1)"], REBUILD),
    "an empty column": (TO_NEW_TABLE, ["ALTER TABLE c DROP spare"]),
    "a scratch table": (["CREATE TABLE s AS SELECT * FROM c", "UPDATE c SET name = 'wrong'", "DROP TABLE s"], []),
    "the rows come back": ([TO_ARCHIVE, "DELETE FROM c"], []),
    "the table comes back": ([TO_ARCHIVE, "DROP TABLE c"], []),
    "only restores": (["DELETE FROM c"], ["ALTER TABLE other DROP b"]),
}


def started(c):
    node = c.node("n1")
    node.wait_ready()
    return node


def create(c, server, name, *options):
    c.need(rqctl(c, server, "database", "create", name, *options)[0] == 0, "%s is created" % name)
    return Database(c, server, name)


def dump(db):
    return db.ask("GET", "/db/backup?fmt=sql").body


def the_last_copy(c):
    node = started(c)
    for number, (name, (mistake, later)) in enumerate([*LOSSES.items(), *HARMLESS.items()]):
        db = create(c, node, "d%d" % number)
        db.write(*START)
        index = db.write(*mistake)
        if later:
            db.write(*later)
        before = dump(db)
        code, out, err = rqctl(c, node, *db.options, "--yes", "undo", str(index))
        if name in HARMLESS:
            c.check(code == 0 and dump(db) != before, "%s: %d %s %s" % (name, code, out, err))
            continue
        refusal = json.loads(db.ask("POST", "/db/undo?from=%d" % index).body)["results"][0]
        c.check(code == 1 and "last copy" in err and refusal.get("code") == "CONFLICT" and dump(db) == before, "%s: %d %s %s %s" % (name, code, out, err, refusal))
        rqctl(c, node, *db.options, "--yes", "undo", str(index), "--force")
        c.check(dump(db) != before, "%s: it can be forced" % name)
    db = create(c, node, "selected")
    db.write(*START)
    db.undo([db.write(TO_ARCHIVE, "DELETE FROM c"), "--table", "archive"], 1, "removed the same values from c")


def refusals_are_previewed(c):
    node = started(c)
    db = create(c, node, "shop")
    db.write("CREATE TABLE p(id INTEGER PRIMARY KEY, data)", "CREATE TABLE k(p REFERENCES p)")
    parent = db.write("INSERT INTO p VALUES(1, NULL)")
    db.write("INSERT INTO k VALUES(1)", "INSERT INTO p VALUES(2, randomblob(900000))")
    deleted = db.write("DELETE FROM p WHERE id = 2")
    db.undo([parent, "--dry-run"], 1, "a foreign key would be violated")
    for on, off, status in ((["read-only", "shop", "on"], ["read-only", "shop", "off"], 409), (["limit", "shop", "200kB"], ["limit", "shop", "0"], 507)):
        rqctl(c, node, "database", *on)
        both = [db.ask(method, "/db/undo?from=%d%s" % (deleted, plan)).status for method, plan in (("GET", "&plan"), ("POST", ""))]
        c.check(both == [status, status], "%s: %s" % (on, both))
        rqctl(c, node, "database", *off)
    c.check(db.ask("POST", "/db/undo?from=%d&plan" % deleted).status == 400, "a POST is never a preview")
    c.check('"plan":[{"table":"p","restores":1' in db.undo([deleted, "--dry-run", "--json"], 0) and db.values("SELECT id FROM p") == [1], "nothing was changed")


def a_preview_while_others_write(c):
    db = Database(c, started(c))
    db.write("CREATE TABLE hot(id INTEGER PRIMARY KEY, n, v)")
    db.write("INSERT INTO hot WITH RECURSIVE s(i) AS (SELECT 1 UNION ALL SELECT i + 1 FROM s LIMIT 30000) SELECT i, 0, printf('%080d', i) FROM s")
    index, done = db.write("UPDATE hot SET v = 'wrong'"), threading.Event()

    def count():
        while not done.is_set():
            db.write("UPDATE hot SET n = n + 1 WHERE id = 7")

    writer = threading.Thread(target=count)
    writer.start()
    try:
        for _ in range(5):
            response = db.ask("GET", "/db/undo?plan&from=%d" % index)
            c.check(response.status == 200 and json.loads(response.body)["results"] == [{"rows_affected": 30000}], "%d %.300r" % (response.status, response.body))
    finally:
        done.set()
        writer.join()


class Migrations:
    def __init__(self, c, node):
        self.c, self.node, self.directory, self.count = c, node, os.path.join(node.work_dir, "migrations"), 0
        os.mkdir(self.directory)

    def add(self, sql):
        self.count += 1
        with open(os.path.join(self.directory, "%03d_step.sql" % self.count), "w") as file:
            file.write(sql)

    def run(self, *options):
        code, out, err = rqctl(self.c, self.node, "migrate", self.directory, *options)
        self.c.need(code == 0, "migrate: %s %s" % (out, err))
        return out


def the_record_of_a_migration(c):
    node = started(c)
    db, migrations, requests = create(c, node, "shop"), Migrations(c, node), []
    for sql in ("CREATE TABLE t(a); INSERT INTO t VALUES(1);", "UPDATE t SET a = 2;", "ALTER TABLE t ADD b;", "UPDATE t SET b = 3;", "UPDATE t SET b = 4;"):
        migrations.add(sql)
        migrations.run(*db.options)
        requests.append(json.loads(db.ask("GET", "/db/undo").body)["to"])

    def recorded():
        return db.values("SELECT id FROM rq_migrations")

    db.undo([requests[2]], 1, "its schema changes stay", "rqctl database restore shop --as-of %d" % (requests[2] - 1))
    db.undo([requests[1]], 0, "a later migration builds on it")
    c.check(recorded() == [1, 2, 3, 4, 5] and "Applied 0" in migrations.run(*db.options), "the rows stay: %s" % recorded())
    db.undo(["--from", requests[2], "--to", requests[4]], 0, "its schema changes stay")
    c.check(recorded() == [1, 2, 3] and "Applied 2" in migrations.run(*db.options), "those that changed only rows run again: %s" % recorded())


def all_tenants(c):
    node = started(c)
    tenants, migrations = [create(c, node, "shop-%d" % i) for i in range(12)], Migrations(c, node)
    other = create(c, node, "blog")
    migrations.add("CREATE TABLE c(name); INSERT INTO c VALUES('Fiona');")
    migrations.run("--databases", "shop-*,blog")
    for number, db in enumerate(tenants):
        db.write("INSERT INTO c VALUES('tenant %d')" % number)
    migrations.add("ALTER TABLE c ADD full_name; UPDATE c SET full_name = name; ALTER TABLE c DROP name;")
    for _ in range(25):
        migrations.add("ALTER TABLE c ADD x%d;" % migrations.count)
    migrations.run("--databases", "shop-[0-9],shop-10,blog")

    def restore(status, *words):
        code, out, err = rqctl(c, node, "--json", "--yes", "database", "restore", *words)
        c.need(code == status, "%s: %d %s %s" % (words, code, out, err))
        return {row["database"]: row for row in json.loads(out or "[]")}

    def states(rows):
        return [row["state"] for row in rows.values()]

    code, out, err = rqctl(c, node, "history", "rq_migrations", "--databases", "shop-*")
    c.check(code == 0 and "shop-11" in out and "blog" not in out and "rq_migrations: 1 inserted" in out, "history: %s %s" % (out, err))
    words = ["--databases", "shop-*", "--before-migration", "2"]
    c.check(states(restore(0, *words, "--dry-run")) == ["pending"] * 11 + ["unchanged"], "a dry run")
    code, out, err = rqctl(c, node, "database", "restore", *words)
    c.check(code == 1 and "pending" in out and "--yes" in err and tenants[0].values("SELECT count(*) FROM rq_migrations") == [27], "it asks first: %s %s" % (out, err))
    rqctl(c, node, "--yes", *tenants[3].options, "history", "off")
    rows = restore(1, *words)
    c.check(states(rows) == ["restored"] * 3 + ["failed"] + ["restored"] * 7 + ["unchanged"], "one failure stops no other: %s" % rows)
    for number, db in enumerate(tenants):
        c.check(number == 3 or db.values("SELECT name FROM c") == ["Fiona", "tenant %d" % number], "shop-%d is as before its migration" % number)
    c.check(other.values("SELECT full_name FROM c") == ["Fiona"], "other databases stay")
    c.check(set(states(restore(1, *words))) == {"unchanged", "failed"}, "a second run restores none again")
    c.check(rqctl(c, node, "history", "--databases", "shop-*")[0] == 1, "history fails if one database does")
    code, out, err = rqctl(c, node, "--yes", "database", "restore", "shop-0", "--as-of", str(rows["shop-0"]["previous"]))
    c.check(code == 0 and tenants[0].values("SELECT count(*) FROM rq_migrations") == [27], "a restore can be reversed: %s %s" % (out, err))
    c.check(states(restore(0, "shop-0", "--before-migration", "003_step.sql")) == ["restored"] and tenants[0].values("SELECT count(*) FROM rq_migrations") == [2], "one database, by file name")
    restore(1, "--databases", "shop-1*", "--before-migration", "99")
    index = tenants[1].write("DELETE FROM c")
    tenants[2].write("DELETE FROM c")
    restore(0, "--databases", "shop-[12]", "--as-of", str(index - 1))
    c.check(all(len(db.values("SELECT * FROM c")) == 2 for db in tenants[1:3]), "an index is a point in all databases")
    restore(0, "--databases", "shop-[12]", "--as-of", "-1ms")
    for misuse in ([], ["shop-1", "--databases", "shop-*"], ["shop-1", "--before-migration", "2"]):
        restore(2, *misuse, "--as-of", "-1m")


def a_node_without_the_history(c):
    """Its changes start after the mistake. Each command is sent to it first."""
    nodes = c.started(3, PATIENT).nodes
    leader = led(nodes)
    db = create(c, leader, "shop")
    db.write("CREATE TABLE t(a)", "INSERT INTO t VALUES(1)")
    index = db.write("DELETE FROM t")
    poor = next(node for node in nodes if node is not leader)
    wait_for("the follower has it", 60, lambda: Database(c, poor, "shop").ask("GET", "/db/undo?from=%d" % index).status == 200 and Database(c, poor, "shop").values("SELECT * FROM t") == [])
    poor.stop()
    for directory, names, _ in os.walk(poor.data_dir):
        for name in {"history", "changes"} & set(names):
            shutil.rmtree(os.path.join(directory, name))
    poor.start()
    poor.wait_ready()
    db.write("CREATE TABLE later(a)")
    c.need(Database(c, poor, "shop").ask("GET", "/db/undo?from=%d" % index).status == 410, "it lacks the changes")
    proxy = Proxy(c.args.rqd, nodes, leader.work_dir)
    c.nodes.append(proxy)
    proxy.start()
    proxy.wait_ready()
    c.need(rqctl(c, leader, "leader", "transfer", "n%d" % (nodes.index(poor) + 1))[0] == 0, "it leads")
    hosts = ["--alternatives", ",".join("127.0.0.1:%d" % node.http_port for node in nodes if node is not poor)]
    for number, (server, options) in enumerate(((proxy, []), (poor, hosts))):
        for words, says in ((["--database", "shop", "history"], "t: 1 deleted"), (["history", "--databases", "shop"], "t: 1 deleted"),
                            (["--database", "shop", "undo", str(index), "--dry-run"], "No row will" if number else "rows to restore"), (["--database", "shop", "undo", "--from", "-1h", "--dry-run"], "CREATE TABLE t"),
                            (["--database", "shop", "dump", "-", "--as-of", str(index - 1)], "VALUES(1)"), (["database", "fork", "shop", "f%d" % number, "--as-of", str(index - 1)], "Created"),
                            (["--database", "shop", "undo", str(index)], "undo")):
            code, out, err = rqctl(c, server, *options, "--yes", *words)
            c.check(code == 0 and says in out + err and "only since" not in err, "%s %s: %d %s %s" % (options, words, code, out, err))
    for server, options in ((proxy, []), (poor, hosts)):
        db.write("DELETE FROM t")
        code, out, err = rqctl(c, server, *options, "--yes", "database", "restore", "shop", "--as-of", str(index - 1))
        c.check(code == 0 and db.values("SELECT * FROM t") == [1], "restore %s: %s %s" % (options, out, err))


def a_node_with_a_gap(c):
    """A crash has lost its states since the last checkpoint, so it alone would read an earlier one."""
    nodes = c.started(3, PATIENT).nodes
    leader = led(nodes)
    db, poor = create(c, leader, "shop"), next(node for node in nodes if node is not leader)
    db.write("CREATE TABLE t(a)")
    for node in nodes:
        wait_for("all have the table", 60, lambda node=node: b"values" in Database(c, node, "shop").ask("GET", "/db/query?level=none&q=SELECT+count(*)+FROM+t").body)
    poor.stop()     # for a checkpoint
    poor.start()
    poor.wait_ready()
    index = db.write("INSERT INTO t VALUES('kept')", "CREATE INDEX i ON t(a)")
    dropped = db.write("DROP TABLE t")
    there, read = Database(c, poor, "shop"), "/db/query?q=SELECT+1&as_of=%d"
    wait_for("it has the drop", 60, lambda: there.ask("GET", read % dropped).status == 200)
    signal_all(processes(poor, "rq-store"), signal.SIGKILL)
    wait_for("its store is back", 60, lambda: there.ask("GET", read % dropped).status == 200)
    has_gap = b"incomplete" in there.ask("GET", read % index + "&complete=false").body      # unless a checkpoint came first
    c.check(there.ask("GET", read % index).status == (410 if has_gap else 200), "an earlier state is refused")
    options = ["--alternatives", "127.0.0.1:%d" % leader.http_port, *db.options]
    for run, words in ((rqsql, ["--as-of", str(index), "SELECT * FROM t"]), (rqctl, ["dump", "-", "--as-of", str(index)])):
        code, out, err = run(c, poor, *options, *words)
        c.check(code == 0 and "kept" in out and "Warning" not in err, "%s: %d %s %s" % (words, code, out, err))
    code, out, err = rqctl(c, poor, *options, "--yes", "undo", str(dropped))
    c.check(code == 0 and db.values("SELECT a FROM t") == ["kept"], "the table is restored: %s %s" % (out, err))


def a_second_question(c):
    """The rows of a dropped table can be checked only once it is back."""
    node = c.node("n1", "-fk=false")
    node.wait_ready()
    db = Database(c, node)
    db.write("CREATE TABLE p(id INTEGER PRIMARY KEY)", "CREATE TABLE k(p REFERENCES p)")
    db.write("INSERT INTO p VALUES(1), (2)", "INSERT INTO k VALUES(1), (2)")
    dropped = db.write("DROP TABLE k")
    db.write("DELETE FROM p WHERE id = 2")
    typed, terminal = pty.openpty()
    os.write(typed, b"y\ny\n")
    ran = subprocess.run([os.path.join(os.path.dirname(c.args.rqd), "rqctl"), "-H", "127.0.0.1", "-p", str(node.http_port), "undo", str(dropped)],
                         stdin=terminal, stdout=subprocess.PIPE, stderr=subprocess.STDOUT, text=True, check=False, timeout=60)
    os.close(typed)
    os.close(terminal)
    parts = ran.stdout.split("[y/N]")
    c.check(ran.returncode == 0 and len(parts) == 3 and "its parent in p" in parts[1] and db.values("SELECT p FROM k") == [1], ran.stdout)


TESTS = [a_node_with_a_gap, a_second_question, the_last_copy, refusals_are_previewed, a_preview_while_others_write, the_record_of_a_migration,
         all_tenants, a_node_without_the_history]

if __name__ == "__main__":
    sys.exit(cases.main(TESTS, cases.Case, cases.arguments(__doc__).parse_args()))
