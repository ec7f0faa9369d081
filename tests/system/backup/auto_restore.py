#!/usr/bin/env python3
"""A new node or cluster begins with a backup; what is no good backup is refused with its cause, and leaves nothing.

The stores are folders, and addresses of this machine where nobody listens.
"""

import contextlib
import gzip
import json
import os
import random
import shutil
import signal
import socket
import sqlite3
import subprocess
import sys
import tempfile
import threading
import time

sys.path.insert(0, os.path.join(os.path.dirname(os.path.abspath(__file__)), ".."))
import cases
from access.harness import ADMIN, ADMIN_PASSWORD, Caller, add_node, basic
from cluster_nodes import Cluster, Refused, ask, execute, query, wait_for
from change_history.past import history_of
from replication.database_readiness import expect_missing, expect_unknown
from rqnode import HttpFailure, free_port, send_signal

ROWS = 20000


def database(rows=ROWS, journal="delete"):
    """The bytes of a database with a table t of so many rows, and an index."""
    with tempfile.TemporaryDirectory() as folder:
        path = os.path.join(folder, "db")
        with contextlib.closing(sqlite3.connect(path)) as db:
            db.execute("PRAGMA journal_mode=" + journal)
            db.executescript("CREATE TABLE t(id INTEGER PRIMARY KEY, name TEXT); CREATE INDEX t_name ON t(name)")
            db.executemany("INSERT INTO t VALUES(?, ?)", ((i, "name %d" % i) for i in range(rows)))
            db.commit()
        with open(path, "rb") as f:
            return f.read()


class Store:
    """A folder of objects, and the file with the configuration that names one of them."""

    def __init__(self, **more):
        self.holder = tempfile.TemporaryDirectory(prefix="rqtest-objects-")   # goes with this object
        self.folder = self.holder.name
        self.config = os.path.join(self.folder, "restore.json")
        self.objects = os.path.join(self.folder, "objects")
        os.mkdir(self.objects)
        self.write_config({"type": "file", "sub": {"dir": self.objects, "name": "db.sqlite"}, **more})

    def write_config(self, content):
        with open(self.config, "w", encoding="utf-8") as f:
            json.dump({"version": 1, **content}, f)

    def put(self, content, name="db.sqlite", age=0.0):
        path = os.path.join(self.objects, name)
        with open(path + ".new", "wb") as f:
            f.write(content)
        os.utime(path + ".new", (time.time() - age,) * 2)
        os.rename(path + ".new", path)

    def flags(self):
        return ["-auto-restore", self.config]


def rows_of(node, level="none"):
    return query(node, "SELECT count(*) FROM t", level)[0][0]


def is_ready(node):
    with contextlib.closing(node.client()) as client:
        return client.request("GET", "/readyz").status == 200


def command(c, *words):
    """What rqd says to it: (exit code, text)."""
    done = subprocess.run([c.args.rqd, *words], capture_output=True, text=True, timeout=60, check=False)
    return done.returncode, done.stdout + done.stderr


def a_new_node(c):
    """Also an application that makes its tables as soon as it can connect: the backup comes first."""
    store = Store()
    store.put(gzip.compress(database()))
    node = c.node("n1", *store.flags())
    answers = []

    def application():
        while not answers:
            try:
                answers.append(execute(node, "CREATE TABLE IF NOT EXISTS t(other)", "INSERT INTO t VALUES(-1, 'mine')"))
            except (HttpFailure, Refused, OSError):
                time.sleep(0.01)
    thread = threading.Thread(target=application, daemon=True)
    thread.start()
    node.wait_ready(60)
    thread.join()
    c.check(rows_of(node) == ROWS + 1, "it has %d rows" % rows_of(node))
    c.check(history_of(node)["on"], "it keeps a history, as any new cluster")
    wait_for("the download is deleted", 10, lambda: os.listdir(os.path.join(node.data_dir, "backup")) == ["lock"])

    store.put(database(5))
    c.check(node.stop() == 0, "it stops")
    node.start()
    node.wait_ready(60)
    c.check(node.log_says("data already exists, skipping"), "a node with data says that it restores nothing")
    c.check(rows_of(node) == ROWS + 1, "and has what it had")
    execute(node, "DROP TABLE t")
    c.check(node.stop() == 0, "it stops again")
    node.start()
    node.wait_ready(60)
    c.check(query(node, "SELECT count(*) FROM sqlite_schema", "none") == [(0,)], "who has dropped all tables gets none back")


def a_backup_whose_load_warns(c):
    store = Store()
    with contextlib.closing(sqlite3.connect(os.path.join(store.objects, "db.sqlite"))) as db:
        db.executescript("CREATE TABLE t(id BLOB DEFAULT (uuid7())); INSERT INTO t VALUES(x'01')")
    node = c.node("n1", *store.flags())
    node.wait_ready(60)
    c.check(rows_of(node) == 1 and "interrupted load" not in node.log(), "it is loaded at the first attempt")


def three_new_nodes(c):
    store = Store()
    store.put(database(journal="wal"), "20260101000000_db.sqlite")  # as rqlite's, with "timestamp": true
    store.put(database(7), "20251231235959_db.sqlite")
    cluster = c.started(3, store.flags())
    for node in cluster:
        wait_for("%s has it" % node.node_id, 30.0, lambda n=node: rows_of(n) == ROWS)
    execute(cluster[0], "INSERT INTO t VALUES(-1, 'more')")
    told = [n.log().count("fetching db.sqlite") for n in cluster]
    c.check(sum(told) == 1, "one node fetches it: %s" % told)


def the_leader_is_killed_meanwhile(c):
    """Whoever leads then does it, and there is one outcome."""
    store = Store()
    store.put(database(60000))
    cluster = Cluster(c.args.rqd, 3, c.args.dir, [*c.args.flag, *store.flags()])
    c.nodes.extend(cluster)
    cluster.start()
    wait_for("somebody fetches it", 60.0, lambda: any("this node leads a new cluster" in n.log() for n in cluster))
    leader = next(n for n in cluster if "this node leads a new cluster" in n.log())
    time.sleep(0.05)
    leader.kill_tree()
    for node in cluster:
        if node is not leader:
            node.wait_ready(60)
            c.check(rows_of(node, "linearizable") == 60000, "%s has all of it" % node.node_id)
    leader.start()
    leader.wait_ready(60)
    c.check(rows_of(leader, "linearizable") == 60000, "and so has the one that was killed")


def rq_backup_is_killed_meanwhile(c):
    store = Store()
    store.put(database(60000))
    node = c.node("n1", *store.flags())
    c.need(node.log_says("this node leads a new cluster"), "it begins")
    for _ in range(3):
        for process in node.find("rq-backup"):
            send_signal(process, signal.SIGKILL)
        time.sleep(0.1)
    node.wait_ready(60)
    c.check(rows_of(node) == 60000, "it has %d rows" % rows_of(node))


def the_backup_comes_late(c):
    """Until there is a good one, nobody is served; then all goes on by itself."""
    store = Store()
    node = c.node("n1", *store.flags())
    c.need(node.log_says("Automatic restore failed: "), "it says that there is none")
    c.check("db.sqlite" in node.log(), "and names it")
    c.check(not is_ready(node), "it isn't ready")
    with contextlib.closing(node.client(10.0)) as client:
        answer = client.request("POST", "/db/execute", b'["CREATE TABLE mine(x)"]')
    c.check(answer.status == 503 and b"restored from a backup" in answer.body, "a write is answered %d %r" % (answer.status, answer.body))
    wait_for("it to have tried again", 30, lambda: json.loads(ask(node, "GET", "/status?key=auto_restore").body)["failures"] >= 3)
    c.check(node.log().count("fetching") == node.log().count("Automatic restore failed") == 1, "not each try is worth a line")
    store.put(database()[:50000])
    c.check(node.log_says("it is truncated"), "a part of one is no better")
    store.put(database())
    node.wait_ready(60)
    c.check(rows_of(node) == ROWS, "it has %d rows" % rows_of(node))
    c.check(query(node, "SELECT count(*) FROM sqlite_schema", "none") == [(2,)], "and nothing else")


def nothing_is_missing_before_the_restore(c):
    """The backup may have any database and any user."""
    store = Store()
    node = add_node(c, "n1", *store.flags())
    c.need(node.log_says("Automatic restore failed: "), "there is no backup")
    admin = Caller(node, basic(ADMIN, ADMIN_PASSWORD))
    expect_unknown(c, admin, "during the restore")
    c.check(admin.request("GET", "/databases").status == 200, "rqctl load --all can list the databases")
    store.put(database(9))
    node.wait_ready(60)
    expect_missing(c, admin, "after the restore")


def it_goes_on_without(c):
    store = Store(continue_on_failure=True)
    store.put(b"SQLite format 3\0 but no more")
    node = c.node("n1", *store.flags())
    node.wait_ready(60)
    c.check(node.log_says("starts with an empty database"), "it says so")
    execute(node, "CREATE TABLE t(x)")
    store.put(database())
    c.check(node.stop() == 0, "it stops")
    node.start()
    node.wait_ready(60)
    c.check(rows_of(node) == 0, "that is for good")


def by_hand_into_it(c):
    """Who loads a database has decided it."""
    store = Store()
    node = c.node("n1", *store.flags())
    c.need(node.log_says("Automatic restore failed: "), "there is no backup")
    with contextlib.closing(node.client(30.0)) as client:
        answer = client.request("POST", "/db/load", database(9))
    c.check(answer.status == 200, "a load is answered %d %r" % (answer.status, answer.body))
    node.wait_ready(60)
    c.check(rows_of(node) == 9, "it is the database")


def what_is_no_backup(c):
    """Each with its own words, from the command that makes a file; and nothing is left."""
    store, good = Store(), database()
    torn = bytearray(good)
    torn[5 * 4096:7 * 4096] = bytes(2 * 4096)
    packed = gzip.compress(good)
    to = os.path.join(store.folder, "new.db")
    with open(to + ".part", "w", encoding="utf-8") as f:
        f.write("somebody else's")
    for content, words in (
            (b"", "it is empty"), (b"hello", "not a SQLite database"), (b"BEGIN TRANSACTION;\nCREATE TABLE t(x);\n", "SQL text"),
            (good[:-1], "it is truncated"), (packed[:-1], "it is truncated"), (packed[:2000], "it is truncated"),
            (packed[:5000] + b"x" + packed[5001:], "damaged"), (bytes(torn), "damaged"), (good + bytes(3 << 20), "longer than"),
            (b"PK\3\4" + bytes(100), "not with gzip")):
        store.put(content)
        code, said = command(c, "restore", "--from", store.config, "--to", to)
        c.check(code == 1 and words in said and "db.sqlite" in said, "%r… is answered %d %s" % (content[:16], code, said))
        code, said = command(c, "verify-backup", store.config)
        c.check(code == 1 and words in said, "and as a proof %d %s" % (code, said))
    c.check(sorted(os.listdir(store.folder)) == ["new.db.part", "objects", "restore.json"], "files are left: %s" % os.listdir(store.folder))
    store.put(packed)
    code, said = command(c, "restore", "--from", store.config, "--to", to)
    c.check(code == 0, "a good one is answered %d %s" % (code, said))
    with open(to, "rb") as f:
        c.check(f.read() == good, "the file is the one that was packed")
    c.check(os.path.getsize(to + ".part") == 15, "a file that was beside it stays")
    code, said = command(c, "restore", "--from", store.config, "--to", to)
    c.check(code == 1 and "already exists" in said, "it isn't overwritten: %d %s" % (code, said))


def what_sqlite_lets_people_have(c):
    """A row that breaks a CHECK, and full-text indexes that don't fit their text, are no damage. Beside them damage is found."""
    store = Store()
    path = os.path.join(store.folder, "own.db")
    with contextlib.closing(sqlite3.connect(path)) as db:
        db.executescript("""
            CREATE TABLE t(x CHECK (x > 0)); PRAGMA ignore_check_constraints=ON; INSERT INTO t VALUES(-1);
            CREATE TABLE texts(x); INSERT INTO texts VALUES('one');
            CREATE VIRTUAL TABLE without USING fts4(content='', x); INSERT INTO without(docid, x) VALUES(1, 'one');
            CREATE VIRTUAL TABLE behind USING fts4(content='texts', x); INSERT INTO behind(docid, x) VALUES(1, 'two')""")
    with open(path, "rb") as f:
        store.put(f.read())
    code, said = command(c, "verify-backup", store.config)
    c.check(code == 0, "verify-backup: %d %s" % (code, said))
    node = c.node("n1", *store.flags())
    node.wait_ready(60)
    c.check(query(node, "SELECT x FROM t") == [(-1,)] and query(node, "SELECT docid FROM behind WHERE x MATCH 'two'") == [(1,)], "a new node has it")
    with contextlib.closing(sqlite3.connect(path)) as db:
        db.executescript("CREATE TABLE a(x); CREATE INDEX a_x ON a(x); PRAGMA writable_schema=ON; "
                         "UPDATE sqlite_schema SET sql = 'CREATE INDEX a_x ON a(x DESC)' WHERE name = 'a_x'; INSERT INTO a VALUES(1), (2)")
    with open(path, "rb") as f:
        store.put(f.read())
    code, said = command(c, "verify-backup", store.config)
    c.check(code == 1 and "damaged" in said, "with a wrong index: %d %s" % (code, said))


def the_folder_of_a_node(c):
    store = Store()
    store.put(gzip.compress(database()), "20260101000000_db.sqlite")
    node = c.node("n1", start=False)
    other = os.path.join(node.data_dir, "restoring", "something")
    os.makedirs(other)
    code, said = command(c, "restore", "--from", store.config, node.data_dir)
    c.check(os.path.isdir(other) and sorted(os.listdir(node.data_dir)) == ["consensus", "restoring", "store"],
            "what else is there stays: %s" % os.listdir(node.data_dir))
    c.need(code == 0 and "20260101000000_db.sqlite" in said, "%d %s" % (code, said))
    node.start()
    node.wait_ready(60)
    c.check(rows_of(node) == ROWS, "it has %d rows" % rows_of(node))
    execute(node, "INSERT INTO t VALUES(-1, 'more')")
    c.check(history_of(node)["on"], "it keeps a history, as any new cluster")
    c.check(node.stop() == 0, "it stops")
    code, said = command(c, "restore", "--from", store.config, node.data_dir)
    c.check(code == 1 and "already contains a node" in said, "its folder isn't overwritten: %d %s" % (code, said))
    node.start()
    node.wait_ready(60)
    c.check(rows_of(node) == ROWS + 1, "it has what it had")
    replace = ("restore", "--from", store.config, "--replace", node.data_dir)
    code, said = command(c, *replace)
    c.check(code == 1 and "a node is running in" in said, "nor replaced while it runs: %d %s" % (code, said))
    c.check(node.stop() == 0, "it stops again")
    code, said = command(c, *replace)
    kept = [name for name in os.listdir(node.data_dir) if name.startswith(("before-", "restored-"))]
    c.need(code == 0 and len(kept) == 1 and kept[0] in said, "it is replaced: %d %s; there are %s" % (code, said, kept))
    c.check(sorted(os.listdir(os.path.join(node.data_dir, kept[0]))) == ["consensus", "store"], "what was there is kept")
    node.start()
    node.wait_ready(60)
    c.check(rows_of(node) == ROWS, "it has what was restored")


def outcome_of_start(node):
    """The rows that it serves, or the exit code and the end of what it says."""
    node.start()
    while node.root.poll() is None:
        with contextlib.suppress(HttpFailure, OSError):
            if is_ready(node):
                rows = rows_of(node)
                node.stop()
                return rows
        time.sleep(0.05)
    return node.root.returncode, node.log()[-600:]


def killer(c, store):
    """The library that kills a restore before one of its moves."""
    compiler = shutil.which("cc") or shutil.which("gcc")
    c.need(compiler, "no C compiler")
    library = os.path.join(store.folder, "killed_move.so")
    subprocess.run([compiler, "-shared", "-fPIC", "-o", library, os.path.join(os.path.dirname(os.path.abspath(__file__)), "killed_move.c")], check=True)
    return library


def killed_while_it_replaces_a_part(c):
    """The old node has lost one of its folders. When the next restore fails, too, the restored one isn't left beside what is old."""
    store = Store()
    library, data = killer(c, store), os.path.join(store.folder, "data")
    replace = ["restore", "--from", store.config, "--replace", data]
    for there, lost in (("store", "consensus"), ("consensus", "store")):
        store.put(gzip.compress(database()))
        for move in range(1, 30):
            shutil.rmtree(data, ignore_errors=True)
            os.makedirs(os.path.join(data, there))
            with open(os.path.join(data, there, "old"), "w"):
                pass
            killed = subprocess.run([c.args.rqd, *replace], env={**os.environ, "LD_PRELOAD": library, "KILL_AT_MOVE": str(move)}, capture_output=True, timeout=60, check=False)
            c.need(killed.returncode == -signal.SIGKILL, "it isn't killed with both in their places: %s" % killed)
            wait_for("what it was making goes", 20, lambda: not [name for name in os.listdir(data) if name.startswith("rest")], 0.02)
            if {"store", "consensus", "half-restored"} <= set(os.listdir(data)):
                break
        os.unlink(os.path.join(store.objects, "db.sqlite"))
        code, said = command(c, *replace)
        c.check(code != 0, "a restore without a backup: %d %s" % (code, said))
        found = {name: os.listdir(os.path.join(data, name)) for name in os.listdir(data)}
        c.check(found == {there: ["old"], lost: []}, "the old node is as it was, without %s: %s" % (lost, found))


def killed_while_it_replaces(c):
    """Before each of its moves: the node that is there then is the old one or the new one, or it doesn't start and says what to do."""
    store = Store()
    store.put(gzip.compress(database()))
    library = killer(c, store)
    node = c.node("n1")
    node.wait_ready(60)
    execute(node, "CREATE TABLE t(id INTEGER PRIMARY KEY)", "INSERT INTO t VALUES(1), (2), (3)")
    c.check(node.stop() == 0, "it stops")
    saved = os.path.join(store.folder, "saved")
    shutil.copytree(node.data_dir, saved, ignore=shutil.ignore_patterns("run"))
    replace = [c.args.rqd, "restore", "--from", store.config, "--replace", node.data_dir]
    found = []
    while len(found) < 30:
        shutil.rmtree(node.data_dir)
        shutil.copytree(saved, node.data_dir)
        killed = subprocess.run(replace, env={**os.environ, "LD_PRELOAD": library, "KILL_AT_MOVE": str(len(found) + 1)}, capture_output=True, timeout=60, check=False)
        if killed.returncode == 0:
            break
        c.need(killed.returncode == -signal.SIGKILL, "it isn't killed: %s" % killed)
        at = "killed before move %d" % (len(found) + 1)
        wait_for("what it was making goes", 20, lambda: not [name for name in os.listdir(node.data_dir) if name.startswith("rest")], 0.02)
        found.append(outcome_of_start(node))
        if found[-1] not in (3, ROWS):
            code, said = found[-1]
            c.check(code == 78 and "Run it again: rqd restore --from CONFIG --replace %s" % node.data_dir in said, "%s: %s" % (at, found[-1]))
            c.check("run it again: rqd restore" in command(c, "doctor", node.data_dir)[1], "%s: rqd doctor doesn't say so" % at)
            if len(found) % 2:
                code, said = command(c, "restore", "--from", store.config, node.data_dir)
                c.check(code == 1 and "--replace" in said, "%s, without --replace: %d %s" % (at, code, said))
        if len(found) == 6: # somebody has made room
            shutil.rmtree(next(entry.path for entry in os.scandir(node.data_dir) if entry.name.startswith("before-")))
            stored = os.path.join(store.objects, "db.sqlite")
            os.rename(stored, stored + ".away")
            code, said = command(c, *replace[1:])
            outcome = outcome_of_start(node)
            c.check(code == 1 and isinstance(outcome, tuple) and outcome[0] == 78, "%s, the old node was deleted, and there is no backup: %d %s; then %s" % (at, code, said, outcome))
            os.rename(stored + ".away", stored)
            code, said = command(c, *replace[1:])
            c.check(code == 0 and outcome_of_start(node) == ROWS, "%s, and the old node was deleted: %d %s" % (at, code, said))
            continue
        code, said = command(c, *replace[1:])
        kept = [name for name in os.listdir(node.data_dir) if name.startswith("before-")]
        c.need(code == 0 and len(kept) == 1, "%s, and run again: %d %s; there are %s" % (at, code, said, os.listdir(node.data_dir)))
        c.check(outcome_of_start(node) == ROWS, "%s: the new node isn't whole" % at)
        for name in ("store", "consensus"):
            shutil.rmtree(os.path.join(node.data_dir, name))
            os.rename(os.path.join(node.data_dir, kept[0], name), os.path.join(node.data_dir, name))
        c.check(outcome_of_start(node) == 3, "%s: the old node isn't whole" % at)
    c.check(len(found) > 6 and any(isinstance(outcome, tuple) for outcome in found), "it was killed at too few moves: %s" % found)


def stopped_by_ctrl_c(c):
    """While the store doesn't answer. Nothing of what was to be made stays, by no command."""
    store = Store()
    with socket.create_server(("127.0.0.1", 0)) as deaf:
        store.write_config({"type": "s3", "sub": {"endpoint": "http://127.0.0.1:%d" % deaf.getsockname()[1], "region": "here", "access_key_id": "a", "secret_access_key": "b",
                                                  "bucket": "backups", "path": "db.sqlite", "force_path_style": True}})
        place = os.path.join(store.folder, "place")
        os.mkdir(place)
        for words in (["verify-backup", "--object", "db.sqlite", store.config], ["restore", "--from", store.config, "--object", "db.sqlite", "--to", place + "/new.db"],
                      ["restore", "--from", store.config, "--object", "db.sqlite", place + "/node/"]):
            p = subprocess.Popen([c.args.rqd, *words], env={**os.environ, "TMPDIR": place}, stdout=subprocess.DEVNULL, stderr=subprocess.DEVNULL)
            wait_for("%s has begun" % words[0], 20, lambda: os.listdir(place), 0.02)
            p.send_signal(signal.SIGINT)
            c.check(p.wait(20) == -signal.SIGINT, "%s: it ends with %s" % (words, p.returncode))
            wait_for("%s leaves nothing" % words, 20, lambda: not os.listdir(place), 0.02)


def a_file_that_is_in_use(c):
    store = Store()
    store.put(database(10, "wal"))
    words = ("restore", "--from", store.config, "--to", os.path.join(store.folder, "new.db"))
    with contextlib.closing(sqlite3.connect(os.path.join(store.objects, "db.sqlite"))) as live:
        live.execute("DELETE FROM t")
        live.commit()
        code, said = command(c, *words)
        c.check(code == 1 and "db.sqlite-wal may hold recent commits" in said, f"{code} {said}")
    code, said = command(c, *words)
    c.check(code == 0, f"after the program has closed it: {code} {said}")


def each_backup_is_proven(c):
    """By the node that has made it, and by anybody who has the file with the configuration."""
    store = Store(interval="1s")
    path = os.path.join(store.objects, "db.sqlite")
    node = c.node("n1", "-auto-backup", store.config)
    node.wait_ready(60)
    execute(node, "CREATE TABLE t(x)", "INSERT INTO t VALUES(1), (2)")

    def backups():
        with contextlib.closing(node.client()) as client:
            return json.loads(client.request("GET", "/status?key=auto_backups").body)
    wait_for("it is proven", 60.0, lambda: backups().get("last_proof_object") == "db.sqlite" or None)
    c.check(backups()["last_proof_error"] == "", "/status says %s" % backups())
    code, said = command(c, "verify-backup", store.config)
    c.check(code == 0 and "content digest matches" in said, "%d %s" % (code, said))
    with open(path, "rb") as f:
        seal = f.read()[-96:]
    store.put(gzip.compress(database()) + seal)
    code, said = command(c, "verify-backup", store.config)
    c.check(code == 1 and "not what was backed up" in said, "another one with its digest: %d %s" % (code, said))
    execute(node, "INSERT INTO t VALUES(3)")
    wait_for("the next one is there", 60.0, lambda: command(c, "verify-backup", store.config)[0] == 0 or None)
    new = c.node("n2", *store.flags())
    new.wait_ready(60)
    c.check(rows_of(new) == 3, "a new node has %d rows" % rows_of(new))


def encrypted_ones(c):
    """Made with a key, proven with it, and good for nothing without it; and who has a key takes no others."""
    store = Store()
    keys = [os.path.join(store.folder, "key%d" % i) for i in range(2)]
    for number, key in enumerate(keys):
        with open(key, "wb") as f:
            f.write(random.Random(number).randbytes(32))

    def use(key=None):
        more = {} if key is None else {"encryption_key_file": key}
        store.write_config({"type": "file", "interval": "1s", "sub": {"dir": store.objects, "name": "db.sqlite"}, **more})

    def says(code, words):
        found, said = command(c, "verify-backup", store.config)
        c.check(found == code and words in said, "%s: %d %s" % (words, found, said))
    use(keys[0])
    node = c.node("n1", "-auto-backup", store.config)
    node.wait_ready(60)
    execute(node, "CREATE TABLE t(x)", "INSERT INTO t VALUES('a secret')")
    c.check(node.log_says("Verified the backup "), "its node proves it")
    c.check(node.stop() == 0, "it stops")
    says(0, "content digest matches")
    with open(os.path.join(store.objects, "db.sqlite"), "rb") as f:
        sealed = f.read()
    c.check(sealed.startswith(b"rqsealed") and b"secret" not in sealed, "it begins with %r" % sealed[:16])
    new = c.node("n2", *store.flags())
    new.wait_ready(60)
    c.check(query(new, "SELECT x FROM t") == [("a secret",)], "a new node has its content")
    use()
    says(1, "it is encrypted")
    use(keys[1])
    says(1, "key")
    use(keys[0])
    for changed in sealed[:-1], sealed[:100], sealed[:-40] + bytes(40):
        store.put(changed)
        says(1, "db.sqlite")
    store.put(database())
    says(1, "it is not encrypted")


def a_store_that_is_not_there(c):
    store = Store()
    store.write_config({"type": "file", "sub": {"dir": store.folder + "/nowhere", "name": "db.sqlite"}})
    code, said = command(c, "restore", "--from", store.config, "--to", store.folder + "/new.db")
    c.check(code == 1 and "nowhere" in said, "%d %s" % (code, said))
    endpoint = "http://127.0.0.1:%d" % free_port()
    store.write_config({"type": "s3", "sub": {"endpoint": endpoint, "region": "here", "access_key_id": "a", "secret_access_key": "b",
                                              "bucket": "backups", "path": "db.sqlite", "force_path_style": True}})
    code, said = command(c, "verify-backup", store.config)
    c.check(code == 1 and endpoint in said, "nobody listens there: %d %s" % (code, said))
    code, said = command(c, "restore", "--from", store.config + ".not", "--to", store.folder + "/new.db")
    c.check(code == 78 and "cannot read the backup configuration %s.not: " % store.config in said, "a file that isn't there: %d %s" % (code, said))


def flags_that_do_not_go_together(c):
    store = Store()
    node = c.node("n1", *store.flags(), "-join", "127.0.0.1:%d" % free_port())
    c.check(node.root.wait(30) == 78 and "auto-restoring cannot be used when joining a cluster" in node.log(), "with -join it is refused")


TESTS = [a_new_node, a_backup_whose_load_warns, three_new_nodes, the_leader_is_killed_meanwhile, rq_backup_is_killed_meanwhile, the_backup_comes_late, nothing_is_missing_before_the_restore,
         it_goes_on_without, by_hand_into_it, what_is_no_backup, what_sqlite_lets_people_have, the_folder_of_a_node, killed_while_it_replaces, killed_while_it_replaces_a_part, stopped_by_ctrl_c, a_file_that_is_in_use, each_backup_is_proven, encrypted_ones, a_store_that_is_not_there, flags_that_do_not_go_together]


if __name__ == "__main__":
    sys.exit(cases.main(TESTS, cases.Case, cases.arguments(__doc__).parse_args()))
