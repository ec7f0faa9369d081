#!/usr/bin/env python3
"""Damage meets what is in progress: writes that only the WAL has, transactions, change streams, mirrors, loads and poison entries."""

import contextlib
import http.client
import json
import os
import sqlite3
import subprocess
import sys
import tempfile
import threading

sys.path.insert(0, os.path.join(os.path.dirname(os.path.abspath(__file__)), ".."))
import cases
from cluster_nodes import Refused, led, wait_for
from http_api.base_urls import Base, refusal
from replication.bad_writes import fragile
from replication.database_repairs import DAMAGED, Case, Writer, await_state, damage, directory, flip, lead, read, repairs, summary
from replication.database_snapshots import LONG
from rqnode import HttpFailure

NAMES = ("shop", "default")


def flip_in_wal(node, name, content):
    """In the last frame that has the content."""
    with open(directory(node, name) / "db.sqlite-rqwal", "r+b") as f:
        wal = f.read()
        at = wal.rindex(content) + len(content) // 2
        f.seek(at)
        f.write(bytes([wal[at] ^ 1]))


def checkpoint(node):
    Base(node).ask("POST", "/snapshot?timeout=1s")


def without_cache(node, name):
    """Afterwards the file has all pages, and the writer has none in its cache."""
    path = damage(node, name, lambda path: None)
    node.wait_ready(LONG)
    summary(node, name)
    return path


def stall(c, cluster, victim, name, path):
    """Has the victim repaired during writes, some of which it therefore never applies."""
    other = next(node for node in cluster if node is not victim)
    flip(path, "who")
    writer = Writer(other, name)
    Base(other, name).execute("INSERT INTO who VALUES('stalls')", "INSERT INTO t(v) VALUES('skipped')")
    await_state(victim, name, "repaired")
    wait_for("more writes", LONG, lambda until=writer.count + 5: writer.count > until or writer.failure)
    writer.end(c)


def a_damaged_wal_is_repaired(c):
    cluster = c.tenants(NAMES)
    victim = led(cluster)
    for name in NAMES:
        Base(victim, name).execute("INSERT INTO who VALUES('acknowledged')")
        flip_in_wal(victim, name, b"acknowledged")
        checkpoint(victim)
        await_state(victim, name, "repaired")
        summary(victim, name)
        c.check(Base(victim, name).values("SELECT * FROM who") == ["secret-of-" + name, "acknowledged"], "the write to " + name)
    c.all_agree(victim)
    c.without_snapshots(cluster)


def a_single_node_keeps_the_writes_of_a_damaged_wal(c):
    """`running` meets the damage in a free page, which only a checkpoint reads. `closing` meets it when it is to close."""
    names = ["running", "closing"]
    node = c.tenants([*names, "neighbor"], flags=["-raft-snap-int", "1h"], size=1)[0]
    paths = {name: directory(node, name) for name in (*names, "neighbor")}
    for name in names:
        Base(node, name).execute("INSERT INTO who VALUES('acknowledged')", "CREATE TABLE gone AS SELECT hex(zeroblob(10000)) AS v")
        Base(node, name).execute("DROP TABLE gone")
        flip_in_wal(node, name, b"0" * 4000 if name == "running" else b"acknowledged")
        if name == "running":
            checkpoint(node)
            await_state(node, name, "damaged")
    Base(node, "neighbor").execute("INSERT INTO who VALUES(1)")
    wait_for("the idle neighbor to close", LONG, (paths["neighbor"] / "closed").exists, 0.2)
    await_state(node, "closing", "damaged")
    for name in names:
        response = Base(node, name).ask("POST", "/db/query?level=linearizable&timeout=5s", ["SELECT count(*) FROM t"])
        c.check(response.status == 200 and b"[[200]]" in response.body, "%s serves intact pages: %r" % (name, response.body))
        response = read(node, name, "SELECT * FROM who", "none&timeout=5s")
        c.check(refusal(response) == DAMAGED or b"acknowledged" in response.body, "%s has not gone back: %r" % (name, response.body))
        wait_for("the advice", LONG, lambda name=name: "restart" in repairs(node)[name].get("problem", ""), 0.1)
        c.check(refusal(Base(node, name).ask("POST", "/db/execute", ["DELETE FROM t"])) == DAMAGED, "%s refuses writes" % name)
    c.check("no longer damaged" not in node.log(), "the damage was dismissed, although no checkpoint can succeed")
    node.stop()
    node.start()
    for name in names:
        await_state(node, name, "resolved")
        Base(node, name).execute("INSERT INTO who VALUES('later')")
        c.check(Base(node, name).values("SELECT * FROM who") == ["secret-of-" + name, "acknowledged", "later"], "the log had the writes to " + name)


def a_purge_releases_a_damaged_wal(c):
    """Its checkpoint can never succeed, and would hold the log."""
    node = c.tenants(["shop"], size=1)[0]
    path = directory(node, "shop")
    Base(node, "shop").execute("INSERT INTO who VALUES('acknowledged')")
    flip_in_wal(node, "shop", b"acknowledged")
    checkpoint(node)
    await_state(node, "shop", "damaged")
    Base(node).json("DELETE", "/databases/shop")
    Base(node).json("POST", "/databases/shop/purge")
    wait_for("the purge to delete the files", LONG, lambda: not path.exists(), 0.1)
    c.check(Base(node).ask("POST", "/snapshot").status in (200, 204), "checkpoints continue")


def a_stalled_request_is_applied_once(c):
    """Its first statements succeed, and an error makes the writer commit them one by one."""
    statements = ["INSERT INTO t(v) VALUES('first')", "INSERT OR ROLLBACK INTO t(id) VALUES(1)", "INSERT INTO t(v) VALUES('second')",
                  "INSERT INTO who VALUES('stalls')", "INSERT INTO t(v) VALUES('third')"]
    for size in (1, 3):
        cluster = c.tenants(["shop"], size=size)
        victim = cluster[0]
        path = damage(victim, "shop", lambda path: flip(path, "who"))
        lead(cluster, victim)
        response = Base(victim, "shop").ask("POST", "/db/execute?transaction=false", statements)
        c.check(refusal(response) == (504, "OUTCOME_UNKNOWN"), "the write: %r" % response.body)
        if size == 1:
            response = read(victim, "shop", "SELECT count(*) FROM t")
            c.check(b"[[202]]" in response.body, "its first statements are committed: %r" % response.body)
            checkpoint(victim)
            victim.stop()
            flip(path, "who")
            victim.start()
        await_state(victim, "shop", "resolved" if size == 1 else "repaired")
        c.equal(cluster, "shop")
        c.check(Base(victim, "shop").values("SELECT v FROM t WHERE id > 200") == ["first", "second", "third"], "each statement has run once")
        cluster.stop()


def open_transactions_end_with_an_error(c):
    cluster = c.tenants(NAMES)
    victim = cluster.followers()[0]
    for name in NAMES:
        path, base = without_cache(victim, name), Base(victim, name)
        reader, writer = ("/db/tx/" + base.json("POST", "/db/tx")["transaction"] for _ in range(2))
        base.json("POST", reader, ["SELECT count(*) FROM t"])
        flip(path, "who")
        base.json("POST", writer, ["INSERT INTO t(v) VALUES('lost')"])
        c.check(refusal(read(victim, name, "SELECT * FROM who")) == DAMAGED, "the damage is found")
        await_state(victim, name, "repaired")
        summary(victim, name)
        for target, body in ((reader, ["SELECT count(*) FROM t"]), (writer + "/commit", None)):
            response = base.ask("POST", target, body)
            c.check(response.status in (404, 409), "%s: %d %r" % (name, response.status, response.body))
        base.execute("INSERT INTO t(v) VALUES('the write lock is free')")
        c.check(c.equal(cluster, name) == 201, "nothing of the transaction is kept")


class Follower(threading.Thread):
    """Collects the lines of an endless stream."""

    def __init__(self, node, target):
        super().__init__(daemon=True)
        self.connection = http.client.HTTPConnection(node.address(), timeout=5 * LONG)
        self.connection.request("GET", target)
        self.response, self.lines, self.was_aborted = self.connection.getresponse(), [], False
        self.start()

    def run(self):
        try:
            self.lines.extend(map(json.loads, filter(bytes.strip, self.response)))
        except (OSError, http.client.HTTPException):
            self.was_aborted = True

    def before_error(self):
        """The new ids in the table t, and whether an error or a gap follows them."""
        ids = []
        for line in self.lines:
            if "error" in line or any(event["op"] == "GAP" for event in line.get("events", ())):
                return ids, True
            ids += [event["new_row_id"] for event in line.get("events", ()) if event.get("table") == "t"]
        return ids, self.was_aborted


def change_streams_skip_nothing(c):
    for name in NAMES:
        cluster = c.tenants(NAMES)
        victim, other = cluster.followers()
        Base(other, name).json("PUT", "/db/changes")
        path = without_cache(victim, name)
        start = Base(other, name).execute("INSERT INTO t(v) VALUES(1)", params="raft_index")["raft_index"]
        targets = ["%s?from=%d" % (route, start) for route in (Base(victim, name).prefix + "/db/changes", "/changes")]
        summary(victim, name)
        followers = [Follower(victim, target) for target in targets]
        wait_for("the first change", LONG, lambda followers=followers: all(one.before_error()[0] for one in followers))
        stall(c, cluster, victim, name, path)
        last = c.equal(cluster, name)
        for target, follower in zip(targets * 2, followers + [Follower(victim, target) for target in targets], strict=True):
            if follower.response.status == 410:
                continue
            wait_for("the last change or an error in " + target, LONG, lambda f=follower, last=last: f.before_error()[1] or last in f.before_error()[0])
            ids = follower.before_error()[0]
            c.check(ids == list(range(201, 201 + len(ids))), "%s: %s" % (target, follower.lines))
        cluster.stop()


def a_mirror_continues(c):
    cluster = c.tenants(NAMES, rows=2000)
    victim = cluster.followers()[0]
    for name in NAMES:
        path, file = without_cache(victim, name), os.path.join(victim.work_dir, name + ".db")
        rqctl = [os.path.join(os.path.dirname(c.args.rqd), "rqctl"), "-H", "http://" + victim.address()]
        with subprocess.Popen([*rqctl, "--database", name, "mirror", file], stdout=subprocess.DEVNULL, stderr=subprocess.DEVNULL) as mirror:
            try:
                wait_for("the first copy", LONG, lambda file=file: os.path.exists(file))
                stall(c, cluster, victim, name, path)
                index = Base(led(cluster), name).execute("UPDATE t SET v = 'last' WHERE id = 1", params="raft_index")["raft_index"]
                c.check(subprocess.run([*rqctl, "mirror", "wait", file, str(index), "-t", "%ds" % LONG], capture_output=True, check=False).returncode == 0, "the mirror catches up")
            finally:
                mirror.terminate()
        with contextlib.closing(sqlite3.connect("file:%s?mode=ro" % file, uri=True)) as db:
            c.check(db.execute("PRAGMA integrity_check").fetchall() == [("ok",)], "the mirror of %s is intact" % name)
            for sql in ("SELECT v FROM t", "SELECT name FROM who"):
                c.check([v for (v,) in db.execute(sql)] == Base(victim, name).values(sql), "the mirror of %s: %s" % (name, sql))


def a_repair_waits_for_an_open_load(c):
    """It holds back the checkpoint that the source needs for its image."""
    half = b"INSERT INTO t(v) VALUES('%s');\n" % (b"l" * 10000) * 300
    for through_victim in (False, True):
        cluster = c.tenants(["shop"])
        victim, other = cluster.followers()
        path = without_cache(victim, "shop")
        upload = http.client.HTTPConnection((victim if through_victim else other).address(), timeout=5 * LONG)
        upload.request("POST", "/databases/shop/db/load", half, {"Content-Type": "text/plain", "Content-Length": str(2 * len(half))})
        wait_for("the first chunk", LONG, (path / "db.sqlite.load").exists)
        flip(path, "who")
        c.check(refusal(read(victim, "shop", "SELECT * FROM who")) == DAMAGED, "the damage is found")
        wait_for("a check of another copy", LONG, lambda nodes=cluster: any("Checking the database" in node.log() for node in nodes))
        c.stays("the node serves its intact pages", 1.5, lambda node=victim: read(node, "shop").status == 200)
        upload.send(half)
        response = upload.getresponse()
        body = response.read()
        upload.close()
        await_state(victim, "shop", "repaired")
        c.check(response.status == 200 and c.equal(cluster, "shop") == 800, "the load: %d %r" % (response.status, body))
        c.all_agree(other)
        c.without_snapshots(cluster)
        cluster.stop()


def a_poison_entry_follows_the_stalled_write(c):
    """The sources cannot pass the entry before all nodes are stuck at it, and the damaged node cannot reach it."""
    with tempfile.TemporaryDirectory(prefix="rqtest-", dir=c.args.dir) as extension:
        for name in NAMES:
            cluster = c.tenants(NAMES, flags=fragile(extension))
            leader, victim = led(cluster), cluster.followers()[0]
            summary(victim, name)
            path = directory(victim, name)
            victim.stop()
            flip(path, "who")
            Base(leader, name).execute("INSERT INTO who VALUES('stalls')")
            with contextlib.suppress(HttpFailure, Refused):
                Base(leader, name).execute("INSERT INTO t(v) VALUES(fragile(13))", params="timeout=1s")
            victim.start()
            await_state(victim, name, "repaired")
            c.check(c.equal(cluster, name) == 200, "the entry is skipped")
            Base(victim, name).execute("INSERT INTO t(v) VALUES(1)")
            cluster.stop()


if __name__ == "__main__":
    sys.exit(cases.main([a_damaged_wal_is_repaired, a_single_node_keeps_the_writes_of_a_damaged_wal, a_purge_releases_a_damaged_wal,
                         a_stalled_request_is_applied_once, open_transactions_end_with_an_error, change_streams_skip_nothing, a_mirror_continues,
                         a_repair_waits_for_an_open_load, a_poison_entry_follows_the_stalled_write], Case, cases.arguments(__doc__).parse_args()))
