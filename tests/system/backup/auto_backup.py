#!/usr/bin/env python3
"""Automatic backups into a folder: they come, only when something has changed, whoever leads, and whole or not at all.

The full disk is a tmpfs, which needs root.
"""

import calendar
import base64
import gzip
import json
import os
import random
import re
import shutil
import signal
import sqlite3
import struct
import subprocess
import sys
import time

sys.path.insert(0, os.path.join(os.path.dirname(os.path.abspath(__file__)), ".."))
import cases
from cluster_net import mounts_missing
from cluster_nodes import Cluster, ask, execute, leader_of, query, wait_for
from durability.disks import Disks
from replication.clocks import build_clock
from rqnode import TIMED, send_signal

STAMPED = re.compile(r"\d{14}_b\.sqlite$")
YEAR = 365 * 86400
MEMORY_KIB = 32 << 10


class Case(cases.Case):
    """Has a folder for the backups, and for what configures them."""

    def __init__(self, *arguments):
        super().__init__(*arguments)
        self.folder = subprocess.run(["mktemp", "-d"], check=True, capture_output=True, text=True).stdout.strip()
        self.backups = os.path.join(self.folder, "backups")
        os.mkdir(self.backups)

    def end(self, failed):
        super().end(failed)
        shutil.rmtree(self.folder, ignore_errors=True)

    def flags(self, interval="500ms", folder=None, name="b.sqlite", **more):
        path = os.path.join(self.folder, "backup.json" if name == "b.sqlite" else name + ".json")
        with open(path, "w", encoding="utf-8") as f:
            json.dump({"version": 1, "type": "file", "interval": interval, "sub": {"dir": folder or self.backups, "name": name}, **more}, f)
        return ["-auto-backup", path]

    def names(self):
        return sorted(name for name in os.listdir(self.backups) if not name.startswith(".") and name != "METADATA.json")

    def rows(self, name="b.sqlite", folder=None):
        """What the table t of a backup has; -1: there is none yet. One that isn't whole is an error."""
        try:
            with open(os.path.join(folder or self.backups, name), "rb") as f:
                data = f.read()
        except FileNotFoundError:
            return -1
        if data.startswith(b"\x1f\x8b"):
            data = gzip.decompress(data)
        copy = os.path.join(self.folder, "copy.sqlite")
        with open(copy, "wb") as f:
            f.write(data)
        db = sqlite3.connect(copy)
        try:
            if db.execute("PRAGMA integrity_check").fetchall() != [("ok",)]:
                raise sqlite3.Error("a backup is damaged")
            return db.execute("SELECT count(*) FROM t").fetchone()[0]
        finally:
            db.close()


def status(node):
    """/status omits the part of a service that is slow to respond."""
    return wait_for("the status of rq-backup", 60, lambda: json.loads(ask(node, "GET", "/status").body)["auto_backups"])


def figures(node):
    return wait_for("the counters of rq-backup", 60, lambda: json.loads(ask(node, "GET", "/debug/vars").body)["uploader"])


def first_answer(node, path):
    """Of a node that was only just started."""
    return wait_for("an answer", 60, lambda: json.loads(ask(node, "GET", path).body), 0.01)


def uploads_come_when_something_has_changed(case):
    node = case.node("n1", *case.flags())
    told, vars_told = first_answer(node, "/status"), first_answer(node, "/debug/vars")
    if TIMED:   # the gateway waits only briefly for rq-backup to start
        case.check("auto_backups" in told and told["uploader"]["num_uploads_ok"] == 0 == vars_told["uploader"]["num_uploads_ok"], "its first answers tell of backups")
    node.wait_ready()
    case.stays("an empty database isn't worth a backup", 1.2, lambda: not case.names())
    execute(node, "CREATE TABLE t(a)", "INSERT INTO t VALUES(1)")
    wait_for("the first backup", 10, lambda: case.rows() == 1)
    case.check(open(os.path.join(case.backups, "b.sqlite"), "rb").read(2) == b"\x1f\x8b", "it is packed")
    wait_for("the service to know of it", 10, lambda: figures(node)["num_uploads_ok"] == 1)
    query(node, "SELECT * FROM t", "strong")    # an entry of the log that changes nothing
    case.stays("no other one without a change", 1.8, lambda: figures(node)["num_uploads_ok"] == 1)
    told = status(node)
    case.check(told["lag_entries"] == told["lag_seconds"] == 0 and told["last_error"] == "" and told["last_index"] != "0"
               and told["upload_interval"] == "500ms" and told["upload_destination"] == "dir:%s, file:b.sqlite" % case.backups, "/status: %s" % told)
    before = os.stat(os.path.join(case.backups, "b.sqlite")).st_mtime_ns
    case.check(node.stop() == 0, "the node stops")
    node.start()
    node.wait_ready()
    wait_for("the service to look", 10, lambda: figures(node)["num_uploads_skipped"] >= 2)
    case.check(figures(node)["num_uploads_skipped_id"] == 1, "the backup that the store has is left out, and counted so: %s" % figures(node))
    case.check(os.stat(os.path.join(case.backups, "b.sqlite")).st_mtime_ns == before, "none after a restart without a change")
    execute(node, "INSERT INTO t VALUES(2)")
    wait_for("the next backup", 10, lambda: case.rows() == 2)
    wait_for("the service to know of it", 10, lambda: figures(node)["num_uploads_ok"] == 1)
    wait_for("its metrics", 10, lambda: b"\nrq_backup_uploads_total 1\n" in (shown := ask(node, "GET", "/metrics").body) and b"\nrq_backup_lag_seconds " in shown)


def backups_beside_each_other(case):
    with open(os.path.join(case.backups, "20200101000000_other.sqlite"), "w", encoding="utf-8") as f:
        f.write("somebody else's")
    node = case.node("n1", *case.flags(timestamp=True, no_compress=True, vacuum=True, retention={"count": 2}))
    node.wait_ready()
    execute(node, "CREATE TABLE t(a)")
    for count in range(1, 5):
        execute(node, "INSERT INTO t VALUES(1)")
        wait_for("backup %d" % count, 10, lambda: count in (case.rows(n) for n in case.names() if STAMPED.match(n)), 0.1)
        time.sleep(1.1)     # a name holds whole seconds
    def found():
        return [name for name in case.names() if STAMPED.match(name)]
    wait_for("the last two to be all", 10, lambda: [case.rows(name) for name in found()] == [3, 4], 0.1)
    mine = found()
    case.check("20200101000000_other.sqlite" in case.names(), "another's file stays")
    case.check(open(os.path.join(case.backups, mine[0]), "rb").read(15) == b"SQLite format 3", "not packed")
    case.check(node.stop() == 0, "the node stops")
    node.start()
    node.wait_ready()
    wait_for("the service to look", 10, lambda: figures(node)["num_uploads_skipped"] >= 2)
    case.check(figures(node)["num_uploads_skipped_id"] == 1, "the backup that the store has is left out, and counted so: %s" % figures(node))
    case.check([name for name in case.names() if STAMPED.match(name)] == mine, "none after a restart without a change")


def none_goes_before_a_later_one_is_proven(case):
    node = case.node("n1", *case.flags(timestamp=True, retention={"count": 1}))
    node.wait_ready()
    in_the_way = os.path.join(node.data_dir, "backup/proof.part")
    wait_for("the service's folder", 10, lambda: os.path.isdir(os.path.dirname(in_the_way)))
    os.mkdir(in_the_way)
    execute(node, "CREATE TABLE t(a)")
    def found():
        return [case.rows(name) for name in case.names() if STAMPED.match(name)]
    for count in range(1, 4):
        execute(node, "INSERT INTO t VALUES(1)")
        wait_for("backup %d" % count, 10, lambda: count in found(), 0.1)
        wait_for("its proof to fail", 10, lambda: figures(node)["num_proofs_fail"] >= count)
        time.sleep(1.1)     # a name holds whole seconds
    case.check(set(found()) >= {1, 2, 3}, "all are kept: %s" % found())
    os.rmdir(in_the_way)
    execute(node, "INSERT INTO t VALUES(1)")
    wait_for("one that is proven, and the others to go", 10, lambda: found() == [4], 0.1)


def leaders_change(case):
    """All nodes have the same folder, as they would have the same bucket."""
    cluster = case.started(3, case.flags())
    execute(cluster[0], "CREATE TABLE t(a)", "INSERT INTO t VALUES(1)")
    wait_for("the first backup", 15, lambda: case.rows() == 1)
    wait_for("one upload", 10, lambda: sum(figures(n)["num_uploads_ok"] for n in cluster) == 1)
    rows = 1
    for turn in range(3):
        old = leader_of(cluster)
        before = os.stat(os.path.join(case.backups, "b.sqlite")).st_mtime_ns
        ask(old, "POST", "/leader?wait")
        new = leader_of(cluster)
        case.check(new is not old, "another node leads")
        looked = figures(new)["num_uploads_skipped"]
        wait_for("it to look", 15, lambda: figures(new)["num_uploads_skipped"] > looked)
        case.check(os.stat(os.path.join(case.backups, "b.sqlite")).st_mtime_ns == before, "turn %d: it doesn't make one again" % turn)
        execute(cluster[turn], "INSERT INTO t VALUES(1)")
        rows += 1
        wait_for("its backup", 15, lambda: case.rows() == rows)
        wait_for("the end of the upload", 15, lambda: sum(figures(n)["num_uploads_ok"] for n in cluster) >= rows)
    case.check(status(next(n for n in cluster if n is not leader_of(cluster)))["state"] == "another node's task", "a follower says so")
    case.check([status(n)["standby"] for n in cluster].count(False) == 1, "all nodes but one are on standby")
    old = leader_of(cluster)
    execute(old, "INSERT INTO t VALUES(1)")
    old.kill_tree()
    wait_for("the next leader's backup, whatever the last one has done", 20, lambda: case.rows() == rows + 1)


def alarms(node):
    return b'\nrq_alarm{alarm="backups_late"} 1\n' in ask(node, "GET", "/metrics").body


def a_leader_without_the_setting(case):
    """Another node makes the backups, and says what is missing. If it can't, all nodes raise the alarm, whoever leads."""
    cluster = Cluster(case.args.rqd, 3, case.args.dir, case.args.flag)
    case.nodes.extend(cluster)
    cluster[0].command[-1:-1] = case.flags()
    cluster.start()
    cluster.wait_ready()
    def lead(node):
        if leader_of(cluster) is not node:
            ask(node, "POST", "/leader?wait", {"id": node.node_id})
        wait_for("%s to lead" % node.node_id, 20, lambda: leader_of(cluster) is node)
    lead(cluster[1])
    execute(cluster[1], "CREATE TABLE t(a)", "INSERT INTO t VALUES(1)")
    wait_for("a backup", 30, lambda: case.rows() == 1)
    wait_for("the node that has the setting to know that it was made there", 10, lambda: figures(cluster[0])["num_uploads_ok"] >= 1)
    for node in cluster:
        case.check(node.log_says("n2 leads, and has no auto-backup. Meanwhile n1 makes the automatic backups. Set auto-backup there", 30), "%s says so" % node.node_id)
    shutil.rmtree(case.backups)
    with open(case.backups, "w", encoding="ascii"):
        pass
    execute(cluster[1], "INSERT INTO t VALUES(1)")
    lead(cluster[2])
    for node in cluster:
        wait_for("the alarm of %s" % node.node_id, 60, lambda n=node: alarms(n), 0.2)
        case.check(node.log_says("No automatic backup was made for"), "%s: its journal" % node.node_id)
    case.check(ask(cluster[2], "GET", "/readyz").status == 200, "the nodes are ready nevertheless")
    looked = subprocess.run([case.args.rqd, "doctor", "--json", "--quick", cluster[2].data_dir], capture_output=True, text=True, timeout=60, check=False)
    found = [c for c in json.loads(looked.stdout)["checks"] if c["check"] == "backup"]
    case.check([c["state"] for c in found] == ["CRITICAL", "WARNING"] and "500ms" in found[0]["text"], "the doctor of a node without the setting: %s" % found)
    shown = subprocess.run([os.path.join(os.path.dirname(case.args.rqd), "rqctl"), "-H", cluster[1].address(), "status"],
                           capture_output=True, text=True, timeout=60, check=False)
    case.check(shown.returncode != 0 and shown.stderr.count("no automatic backup for") == 1
               and "n1: the last automatic backup failed" in shown.stderr, "rqctl status: %s" % shown)
    os.remove(case.backups)
    os.mkdir(case.backups)
    wait_for("a backup again", 30, lambda: case.rows() == 2)
    for node in cluster:
        wait_for("the end of the alarm of %s" % node.node_id, 30, lambda n=node: not alarms(n), 0.2)


def now(case, node):
    return subprocess.run([case.args.rqd, "backup-now", node.data_dir], capture_output=True, text=True, timeout=60, check=False)


def backups_that_are_asked_for(case):
    cluster = case.started(2, case.flags(interval="1h"))
    execute(cluster[0], "CREATE TABLE t(a)", "INSERT INTO t VALUES(1)")
    leader = leader_of(cluster)
    for rows, node in enumerate((leader, *(n for n in cluster if n is not leader)), 2):
        execute(leader, "INSERT INTO t VALUES(1)")
        done = now(case, node)
        case.check(done.returncode == 0 and re.match(r"Backed up to dir:.*: \d+ bytes\n$", done.stdout) and case.rows() == rows, "%s: %s" % (node.node_id, done))
    wal = os.path.join(case.backups, "b.sqlite-wal")
    with open(wal, "wb") as f:
        f.write(b"of a program that has opened the backup")
    execute(leader, "INSERT INTO t VALUES(1)")
    done = now(case, leader)
    case.check(done.returncode == 1 and wal in done.stderr and case.rows() == rows, "next to an old WAL: %s" % done)
    os.remove(wal)
    # In the first moment after a start: it is waited for.
    leader.stop()
    leader.start()
    wait_for("its rq-backup", 30, lambda: os.path.exists(os.path.join(leader.data_dir, "run", "backup.sock")), 0.01)
    done = now(case, leader)
    case.check(done.returncode == 0, "while the node starts: %s" % done)
    other = case.node("n9")
    other.wait_ready()
    done = now(case, other)
    case.check(done.returncode == 1 and "-auto-backup" in done.stderr, "a node without backups: %s" % done)
    case.check(not other.find("rq-backup") and "auto_backups" not in json.loads(ask(other, "GET", "/status").body), "nothing runs there")


def a_copy_that_is_forgotten(case):
    """rq-consensus holds the request for it, as long as no majority is there, and is killed."""
    cluster = case.started(2, case.flags(interval="1h", vacuum=True))
    execute(cluster[0], "CREATE TABLE t(a)")
    leader = leader_of(cluster)
    next(n for n in cluster if n is not leader).kill_tree()
    with subprocess.Popen([case.args.rqd, "backup-now", leader.data_dir], stderr=subprocess.PIPE, text=True) as asked:
        time.sleep(0.7)
        case.check(asked.poll() is None, "it waits")
        send_signal(leader.find("rq-consensus")[0], signal.SIGKILL)
        said = asked.communicate(timeout=20)[1]
        case.check(asked.returncode == 1 and "rq-consensus disconnected" in said, "and it ends: %d %s" % (asked.returncode, said))


def killed_at_each_step(case):
    """Never half a backup under its name; and what it takes of memory."""
    node = case.node("n1", *case.flags(interval="100ms", no_compress=True))
    node.wait_ready()
    execute(node, "CREATE TABLE t(a)", "WITH RECURSIVE n(i) AS (SELECT 1 UNION ALL SELECT i + 1 FROM n WHERE i < 200) INSERT INTO t SELECT randomblob(100000) FROM n")
    wait_for("the first backup", 20, lambda: case.rows() == 200)
    peak = node.find("rq-backup")[0].pid
    with open("/proc/%d/status" % peak, encoding="ascii") as f:
        kib = int(re.search(r"VmHWM:\s+(\d+)", f.read())[1])
    case.check(kib < MEMORY_KIB, "a backup of 20 MB takes %d KiB" % kib)
    rng, rows, killed = random.Random(1), 200, 0
    for _ in range(8):
        execute(node, "INSERT INTO t VALUES(1)")
        rows += 1
        wait_for("the service to run", 10, lambda: node.find("rq-backup"))
        time.sleep(rng.random() * 0.3)
        killed += bool(node.find("rq-backup")) and send_signal(node.find("rq-backup")[0], signal.SIGKILL)
        case.check(200 <= case.rows() <= rows, "what lies there is whole")
    case.check(killed >= 8, "%d kills" % killed)
    wait_for("the last backup", 30, lambda: case.rows() == rows, 0.2)
    case.check(query(node, "SELECT count(*) FROM t") [0][0] == rows, "the node has noticed nothing")


def another_clusters_backup_is_kept(case):
    """A cluster that begins anew after a loss has the same file; what it finds may be all that is left of the old one."""
    old = case.node("n1", *case.flags())
    old.wait_ready()
    execute(old, "CREATE TABLE t(a)")
    for _ in range(40):
        execute(old, "INSERT INTO t VALUES(1)")
    wait_for("its backup", 10, lambda: case.rows() == 40)
    case.check(old.stop() == 0, "the old node stops")
    new = case.node("n2", *case.flags())
    new.wait_ready()
    execute(new, "CREATE TABLE t(a)")
    wait_for("the new cluster's backup", 10, lambda: case.rows() == 0)
    kept = [name for name in case.names() if name.endswith("_b.sqlite.kept")]
    case.check([case.rows(name) for name in kept] == [40], "the old one's is kept: %s" % case.names())
    case.check(new.log_says("It is kept as " + kept[0]), "the log says so")
    execute(new, "INSERT INTO t VALUES(1)")
    wait_for("the next one", 10, lambda: case.rows() == 1)
    case.check(len(case.names()) == 2, "its own isn't kept: %s" % case.names())

    case.check(new.stop() == 0, "the new node stops")
    with open(os.path.join(case.backups, "20990101000000_b.sqlite"), "w", encoding="utf-8") as f:
        f.write("of a node whose clock is ahead")
    case.flags(timestamp=True, retention={"count": 1})
    new.start()
    new.wait_ready()
    execute(new, "INSERT INTO t VALUES(1)")
    wait_for("one beside them", 10, lambda: figures(new)["num_uploads_ok"] == 1)
    mine = [name for name in case.names() if STAMPED.match(name)]
    case.check(len(mine) == 2 and case.rows(mine[0]) == 2, "the one just made is never removed: %s" % case.names())

    case.check(new.stop() == 0, "it stops")
    with open(os.path.join(case.folder, "backup.json"), "w", encoding="utf-8") as f:
        f.write("no JSON")
    new.start()
    new.wait_ready()
    case.check(new.log_says("the node runs without backups"), "a mistake in the file keeps no database from starting")


class Clock:
    """The wall clock of a node, which the test sets."""

    def __init__(self, folder):
        self.library, self.path = build_clock(folder), os.path.join(folder, "clock")
        with open(self.path, "wb") as f:
            f.write(bytes(8))

    def set_ahead(self, seconds):
        with open(self.path, "r+b") as f:
            f.write(struct.pack("=q", seconds))

    def start(self, node):
        os.environ.update(LD_PRELOAD=self.library, CLOCK_AHEAD_FILE=self.path)
        try:
            node.start()
        finally:
            del os.environ["LD_PRELOAD"], os.environ["CLOCK_AHEAD_FILE"]
        node.wait_ready()


def all_rows(case):
    return sorted(case.rows(name) for name in case.names())


def restored_rows(case):
    done = subprocess.run([case.args.rqd, "restore", "--from", os.path.join(case.folder, "backup.json"), "--to", os.path.join(case.folder, "restored")],
                          capture_output=True, text=True, check=False, timeout=120)
    case.need(done.returncode == 0, done)
    rows = case.rows("restored", case.folder)
    os.remove(os.path.join(case.folder, "restored"))
    return rows


def date_like_its_name(case, name):
    """As a file system with the node's wrong clock would have."""
    seconds = calendar.timegm(time.strptime(name[:14], "%Y%m%d%H%M%S"))
    with open(os.path.join(case.backups, ".METADATA-" + name), "r+", encoding="utf-8") as f:
        noted = json.load(f)
        f.seek(0)
        f.truncate()
        json.dump({**noted, "timestamp": seconds * 1000}, f)
    os.utime(os.path.join(case.backups, name), (seconds, seconds))


def backed_up_now(case, node, statement="INSERT INTO t VALUES(1)"):
    """Returns the name of a new backup, once it is verified."""
    before, verified = set(case.names()), wait_for("the counters", 60, lambda: [figures(node)["num_proofs_ok"]])[0]
    execute(node, statement)
    subprocess.run([case.args.rqd, "backup-now", node.data_dir], capture_output=True, check=True, timeout=120)
    wait_for("its verification", 60, lambda: figures(node)["num_proofs_ok"] > verified)
    return (set(case.names()) - before).pop()


def wrong_clocks(case):
    clock = Clock(case.folder)
    node = case.node("n1", *case.flags("24h", timestamp=True, retention={"age": "720h"}), start=False)
    clock.start(node)
    execute(node, "CREATE TABLE t(a)")
    for rows, ahead in enumerate((-60, YEAR, -YEAR, 0, 600 - int(time.time())), 1):      # the last one is in 1970
        clock.set_ahead(ahead)
        date_like_its_name(case, backed_up_now(case, node))
        case.check(restored_rows(case) == rows, "with a clock %d s ahead, the last backup is the newest" % ahead)
    case.check(node.stop() == 0 and all_rows(case) == [1, 2, 3, 4, 5], "none has expired: %s" % all_rows(case))

    case.flags("24h", timestamp=True, retention={"count": 2})
    clock.set_ahead(600 - int(time.time()))     # it boots at the same date again
    clock.start(node)
    backed_up_now(case, node)
    wait_for("retention", 60, lambda: figures(node)["num_removed"] >= 4)
    case.check(all_rows(case) == [5, 6] and restored_rows(case) == 6, "the two newest stay: %s" % all_rows(case))


def a_rolled_back_directory(case):
    """The cluster keeps its ID, but its log index falls."""
    node = case.node("n1", *case.flags("24h", timestamp=True))
    node.wait_ready()
    execute(node, "CREATE TABLE t(a)")
    copy = os.path.join(case.folder, "copy")
    node.stop()
    shutil.copytree(node.data_dir, copy, ignore=shutil.ignore_patterns("run"))
    for writes in (20, 0):
        node.start()
        node.wait_ready()
        for _ in range(writes):
            execute(node, "INSERT INTO t VALUES(1)")
        backed_up_now(case, node)
        node.stop()
        case.check(restored_rows(case) == writes + 1, "the backup that was made last is the newest")
        shutil.rmtree(node.data_dir)
        shutil.copytree(copy, node.data_dir)


def two_clusters_in_one_folder(case):
    """METADATA.json is about the object that was written last. Whose the other one is counts nevertheless."""
    def started(name, file):
        node = case.node(name, *case.flags(name=file))
        node.wait_ready()
        execute(node, "CREATE TABLE t(a)")
        return node
    orders, users = started("n1", "orders.sqlite"), started("n2", "users.sqlite")
    for rows in range(1, 4):
        for node, file in ((orders, "orders.sqlite"), (users, "users.sqlite")):
            execute(node, "INSERT INTO t VALUES(1)")
            wait_for("the backup of " + file, 10, lambda f=file, r=rows: case.rows(f) == r)
    case.check(case.names() == ["orders.sqlite", "users.sqlite"], "each knows its own: %s" % case.names())
    case.check(orders.stop() == 0, "one is lost")
    new = started("n3", "orders.sqlite")
    wait_for("the new cluster's backup", 10, lambda: case.rows("orders.sqlite") == 0)
    kept = [name for name in case.names() if name.endswith("_orders.sqlite.kept")]
    case.check([case.rows(name) for name in kept] == [3], "the lost one's is kept: %s" % case.names())
    case.check(new.stop() == 0, "it stops")


def a_file_put_there_by_hand(case):
    db = sqlite3.connect(os.path.join(case.backups, "b.sqlite"))
    db.executescript("CREATE TABLE t(a); INSERT INTO t VALUES(1), (2)")
    db.close()
    node = case.node("n1", *case.flags())
    node.wait_ready()
    execute(node, "CREATE TABLE t(a)")
    wait_for("a backup", 10, lambda: case.rows() == 0)
    case.check([case.rows(name) for name in case.names() if name.endswith("_b.sqlite.kept")] == [2], "it is kept: %s" % case.names())


def a_cluster_that_has_written_more(case):
    """Than the lost one, before its first backup: it is told by its id."""
    for name, rows in (("n1", 1), ("n2", 40)):
        node = case.node(name, *case.flags(interval="1h"))
        node.wait_ready()
        execute(node, "CREATE TABLE t(a)")
        for _ in range(rows):
            execute(node, "INSERT INTO t VALUES(1)")
        wait_for("rq-backup to know that it is to make them", 30, lambda n=node: status(n)["state"] == "waiting")
        done = now(case, node)
        case.check(done.returncode == 0 and case.rows() == rows, "%s backs up: %s" % (name, done))
        case.check(node.stop() == 0, "it stops")
    case.check([case.rows(name) for name in case.names() if name.endswith("_b.sqlite.kept")] == [1], "the lost one's is kept: %s" % case.names())


def the_doctor_looks(case):
    node = case.node("n1", *case.flags())
    node.wait_ready()
    execute(node, "CREATE TABLE t(a)")
    wait_for("a backup", 10, lambda: case.rows() == 0)
    def findings():
        done = subprocess.run([case.args.rqd, "doctor", "--json", "--quick", node.data_dir], capture_output=True, text=True, timeout=60, check=False)
        return [(c["state"], c["text"]) for c in json.loads(done.stdout)["checks"] if c["check"] == "backup"]
    found = findings()
    case.check(len(found) == 1 and found[0][0] == "OK" and "b.sqlite" in found[0][1], "a good place: %s" % found)
    shutil.rmtree(case.backups)
    with open(case.backups, "w", encoding="ascii"):
        pass
    execute(node, "INSERT INTO t VALUES(1)")
    wait_for("a failure", 10, lambda: status(node)["last_error"])
    found = findings()
    case.check("WARNING" in {state for state, _ in found}, "one that is none any more: %s" % found)
    os.remove(case.backups)
    os.mkdir(case.backups)
    wait_for("a backup again", 20, lambda: case.rows() == 1)
    month = time.time() - 30 * 86400
    os.utime(os.path.join(case.backups, "b.sqlite"), (month, month))
    found = findings()
    case.check(len(found) == 1 and found[0][0] == "OK" and "last up to date" in found[0][1], "an old one, and nothing has changed since: %s" % found)
    case.check(node.stop() == 0, "the node stops")
    ahead = os.path.join(case.backups, "20990101000000_b.sqlite")      # doesn't hide the old one
    shutil.copy(os.path.join(case.backups, "b.sqlite"), ahead)
    os.utime(ahead, (time.time() + YEAR,) * 2)
    found = findings()
    case.check(len(found) == 1 and found[0][0] == "WARNING" and "720h0m" in found[0][1] and "due every 500ms" in found[0][1], "an old one of a node that doesn't run: %s" % found)


def a_full_disk(case):
    disks = Disks(1, None)
    try:
        place = disks.places[0]
        node = case.node("n1", *case.flags(folder=place))
        node.wait_ready()
        execute(node, "CREATE TABLE t(a)", "INSERT INTO t VALUES(randomblob(100000))")
        wait_for("the first backup", 10, lambda: case.rows(folder=place) == 1)
        disks.fill(0)
        execute(node, "INSERT INTO t VALUES(randomblob(100000))")
        wait_for("it to fail", 10, lambda: "no space" in status(node)["last_error"].lower())
        case.check(case.rows(folder=place) == 1, "the backup before it stays")
        told = status(node)
        case.check(told["lag_entries"] > 0 and "lag_seconds" in told, "it is behind: %s" % told)
        execute(node, "INSERT INTO t VALUES(1)")
        disks.free(0)
        wait_for("it to succeed", 20, lambda: case.rows(folder=place) == 3)
        case.check(status(node)["last_error"] == "", "and the error is gone")
    finally:
        for node in case.nodes:
            node.kill_tree()
        disks.remove()


def too_full_to_verify(case):
    """Retention keeps the verified backups, full and continuous, until there is space to verify a newer one. Not so on the node's own disk."""
    def bases():
        return [name for name in os.listdir(os.path.join(case.backups, "b.sqlite.continuous/base")) if not name.startswith(".")]

    def fulls():
        return [case.rows(name) for name in case.names() if STAMPED.match(name)]

    def flags(key):
        """A new key begins a new base backup."""
        path = os.path.join(case.folder, key)
        with open(path, "w", encoding="ascii") as f:
            f.write(base64.b64encode(os.urandom(32)).decode())
        return case.flags("24h", continuous=True, retention={"count": 1}, encryption_key_file=path)

    def alarm():
        return b"backup_unproven" in ask(node, "GET", "/status?key=alarms").body

    def reload():
        send_signal(node.find("rq-backup")[0], signal.SIGHUP)

    disks = Disks(1, None)
    try:
        cluster = Cluster(case.args.rqd, 1, case.args.dir, [*case.args.flag, *case.flags("24h", timestamp=True, retention={"count": 1})], None, disks.data())
        case.nodes.extend(cluster)
        cluster.start()
        node = cluster[0]
        node.wait_ready()
        execute(node, "CREATE TABLE t(a)", "INSERT INTO t VALUES(zeroblob(20000000))")
        backed_up_now(case, node)
        wait_for("a verified backup", 30, lambda: fulls() == [2] and status(node)["last_proof_object"] == case.names()[-1])
        disks.leave(0, 16 << 20)
        time.sleep(1.1)     # a name holds whole seconds
        execute(node, "INSERT INTO t VALUES(1)")
        subprocess.run([case.args.rqd, "backup-now", node.data_dir], capture_output=True, check=True, timeout=120)
        wait_for("the alarm", 30, alarm)
        case.stays("the verified backup is kept", 1, lambda: fulls() == [2, 3])
        case.check("Retention deletes no backups" in node.log(), "the log says so")
        disks.free(0)
        time.sleep(1.1)
        backed_up_now(case, node)
        wait_for("retention to continue", 30, lambda: fulls() == [4] and not alarm())

        flags("first")
        reload()
        wait_for("a verified base backup", 30, lambda: status(node).get("continuous", {}).get("proven_index"))
        verified = bases()
        disks.leave(0, 16 << 20)
        flags("second")
        reload()
        wait_for("one that is not", 30, lambda: "free space" in status(node).get("continuous", {}).get("proof_error", ""))
        case.stays("the verified base backup is kept", 1, lambda: set(bases()) > set(verified))

        case.backups = os.path.join(disks.places[0], "backups")
        os.mkdir(case.backups)
        case.flags("24h", timestamp=True, retention={"count": 1})
        reload()
        for rows in (5, 6):
            execute(node, "INSERT INTO t VALUES(1)")
            time.sleep(1.1)
            wait_for("a backup on the node's own disk", 30, lambda rows=rows: subprocess.run(
                [case.args.rqd, "backup-now", node.data_dir], capture_output=True, check=False, timeout=120) and rows in fulls(), 0.5)
        wait_for("retention to keep backups from filling that disk", 30, lambda: fulls() == [6] and alarm())
        case.check("Older backups expire anyway" in node.log(), "the log says so")
    finally:
        for node in case.nodes:
            node.kill_tree()
        disks.remove()


TESTS = [uploads_come_when_something_has_changed, backups_beside_each_other, none_goes_before_a_later_one_is_proven, leaders_change, a_leader_without_the_setting, backups_that_are_asked_for, a_copy_that_is_forgotten, killed_at_each_step, another_clusters_backup_is_kept, wrong_clocks, a_rolled_back_directory, two_clusters_in_one_folder, a_file_put_there_by_hand, a_cluster_that_has_written_more, the_doctor_looks, a_full_disk, too_full_to_verify]

if __name__ == "__main__":
    sys.exit(cases.main(TESTS, Case, cases.arguments(__doc__).parse_args(),
                        lambda test: mounts_missing() if test in (a_full_disk, too_full_to_verify) else None))
