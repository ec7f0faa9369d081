#!/usr/bin/env python3
"""The continuous backup: three nodes are written to at random while leadership moves and rq-backup is killed; then
nodes are restored to random moments, by index and by time. Each must have what the cluster had then.

Objects are files of a folder. --seconds or --writes: how long is written; --moments: how many are restored.
"""

import base64
import contextlib
import glob
import itertools
import json
import os
import random
import re
import shutil
import signal
import sqlite3
import subprocess
import sys
import time

sys.path.insert(0, os.path.join(os.path.dirname(os.path.abspath(__file__)), ".."))
import cases
from backup.auto_backup import YEAR, Clock
from cluster_nodes import Refused, ask, dump, execute, led, query, signal_all, state_of, wait_for
from rqnode import HttpFailure

TABLES = ("t", "notes")
SCHEMA = ("CREATE TABLE t(id INTEGER PRIMARY KEY, v, at TEXT DEFAULT (strftime('%Y-%m-%d %H:%M:%f')))",
          "CREATE TABLE notes(id INTEGER PRIMARY KEY AUTOINCREMENT, t INTEGER, text TEXT)",
          "CREATE TRIGGER gone AFTER DELETE ON t BEGIN INSERT INTO notes(t, text) VALUES(old.id, hex(randomblob(4))); END")
# A log that is dropped soon, so that what isn't stored yet has to be kept for it.
SMALL = ("-raft-log-keep-size", "524288", "-raft-snap", "200", "-raft-snap-int", "200ms")
STORED = 60.0           # seconds until all that was written is stored


def stored_index(objects):
    """Of the last entry that is in a segment, or that a base copy is as of."""
    stored = [0]
    for folder, part in (("log", 2), ("base", 1)):
        for _, _, names in os.walk(os.path.join(objects, "db.sqlite.gz.continuous", folder)):
            stored += [int(name.split("-")[part]) for name in names if not name.startswith(".")]
    return max(stored)


class Moment:
    """What the cluster had at an index, and until when nothing changed."""

    def __init__(self, index, begin, end, content):
        self.index, self.begin, self.end, self.content = index, begin, end, content


class Case(cases.Case):
    def __init__(self, name, args, tally):
        super().__init__(name, args, tally)
        self.random = random.Random(args.seed)
        folder = self.node("holder", start=False).work_dir     # of objects and configuration
        self.objects, self.config = os.path.join(folder, "objects"), os.path.join(folder, "backup.json")

    def cluster(self, size, flags=(), **more):
        """Nodes that back up into one folder. more: for the configuration."""
        self.write_config(**more)
        return self.started(size, ["-auto-backup", self.config, *flags])

    def write_config(self, **more):
        with open(self.config, "w", encoding="utf-8") as f:
            json.dump({"version": 1, "type": "file", "interval": "1h", "continuous": True,
                       "sub": {"dir": self.objects, "name": "db.sqlite.gz"}, **more}, f)

    def new_key(self, name):
        """A file with a key."""
        path = os.path.join(os.path.dirname(self.config), name)
        with open(path, "w", encoding="ascii") as f:
            f.write(base64.b64encode(os.urandom(32)).decode())
        return path

    def copies(self):
        """Names of the base copies."""
        return sorted(n for n in os.listdir(os.path.join(self.objects, "db.sqlite.gz.continuous/base")) if not n.startswith("."))

    def log_folders(self):
        """That have any log."""
        return sum(any(not n.startswith(".") for n in names) for _, _, names in os.walk(os.path.join(self.objects, "db.sqlite.gz.continuous/log")))

    def stored_index(self):
        return stored_index(self.objects)

    def write(self, cluster, moments):
        """One write, anywhere, and what is there afterwards. Nobody else writes."""
        kind = self.random.random()
        if kind < 0.6:
            statement = ["INSERT INTO t(v) VALUES(?), (random()), (hex(randomblob(?)))",
                         "ä '%d'" % len(moments), self.random.randrange(1, 3000)]
        elif kind < 0.8:
            statement = ["UPDATE t SET v = random(), at = datetime() WHERE id % 7 = ?", self.random.randrange(7)]
        else:
            statement = ["DELETE FROM t WHERE id % 11 = ? AND id < (SELECT max(id) FROM t)", self.random.randrange(11)]
        node = self.random.choice(list(cluster))
        begin = time.time()
        index = execute(node, statement, params="raft_index&timeout=20s")["raft_index"]
        after = time.time()
        if self.random.random() < 0.2:
            content = dump(node, TABLES, "strong")
            moments.append(Moment(index, after, time.time(), content))
        return begin

    def command(self, *words):
        """What "rqd restore" says to it: (exit code, text)."""
        done = subprocess.run([self.args.rqd, "restore", "--from", self.config, *words], capture_output=True, text=True,
                              check=False, timeout=120)
        return done.returncode, done.stdout + done.stderr

    def verify(self):
        """What "rqd verify-backup" says: (exit code, text)."""
        done = subprocess.run([self.args.rqd, "verify-backup", self.config], capture_output=True, text=True, check=False, timeout=120)
        return done.returncode, done.stdout + done.stderr

    def restore(self, name, *target):
        """A node of that moment, ready; its folder is made by the command that people use."""
        node = self.node(name, "-raft-snap-int", "1h", start=False)
        code, said = self.command(*target, node.data_dir)
        self.need(code == 0, "restore %s: %s" % (" ".join(target), said))
        node.start()
        node.wait_ready()
        return node


def utc(seconds):
    return time.strftime("%Y-%m-%dT%H:%M:%S", time.gmtime(seconds)) + ".%06dZ" % int(seconds % 1 * 1000000)


def rows_of(path, sql):
    with contextlib.closing(sqlite3.connect(path)) as db:
        return db.execute(sql).fetchall()


def disturb(c, cluster):
    """Another leader, a killed leader, or a killed rq-backup."""
    leader = led(cluster)
    what = c.random.choice(("transfer", "kill backup", "kill backup", "kill consensus"))
    if what == "transfer":
        execute_transfer(leader)
    elif what == "kill consensus":
        signal_all(leader.find("rq-consensus"), signal.SIGKILL)
        led(cluster)
    else:
        signal_all([p for n in cluster for p in n.find("rq-backup")], signal.SIGKILL)
    return what


def execute_transfer(leader):
    client = leader.client()
    try:
        client.request("POST", "/leader?wait", "{}", {"Content-Type": "application/json"})
    finally:
        client.close()


def schedule(c):
    """Yields for each write whether a fault follows it."""
    if c.args.writes:
        yield from (number % 30 == 15 for number in range(c.args.writes))
        return
    end, due = time.monotonic() + c.args.seconds, time.monotonic() + 1.5
    while (now := time.monotonic()) < end:
        yield now > due
        if now > due:
            due = time.monotonic() + c.random.uniform(0.5, 3)


def any_moment_comes_back(c):
    cluster = c.cluster(3, SMALL)
    for statement in SCHEMA:
        execute(cluster[0], statement)
    moments, disturbed = [], []
    wait_for("a base copy, before which nothing can be restored", STORED, c.stored_index)
    for with_fault in schedule(c):
        try:
            c.write(cluster, moments)
        except (Refused, HttpFailure):    # its outcome isn't known: what is there is looked at by the next one
            led(cluster)
        if with_fault:
            disturbed.append(disturb(c, cluster))
    last = execute(led(cluster), "INSERT INTO t(v) VALUES('the last one')", params="raft_index")["raft_index"]
    final = dump(led(cluster), TABLES, "strong")
    wait_for("entry %d in the backup, which ends at %d" % (last, c.stored_index()), STORED, lambda: c.stored_index() >= last, 0.05)
    c.check(len(moments) > 10 and len(disturbed) > 1, "%d moments, disturbed by %s" % (len(moments), disturbed))
    lines = "".join(open(n.log_path, encoding="utf-8").read() for n in cluster)
    c.check("has a gap" not in lines, "the backup has a gap")

    c.check(dump(c.restore("latest", "--latest"), TABLES) == final, "--latest: other content")
    for i, moment in enumerate(c.random.sample(moments, min(c.args.moments, len(moments)))):
        by_time = i % 2 == 1
        target = ("--to-time", utc((moment.begin + moment.end) / 2)) if by_time else ("--to-index", str(moment.index))
        node = c.restore("m%d" % i, *target)
        c.check(dump(node, TABLES) == moment.content, "%s, entry %d: other content" % (" ".join(target), moment.index))
        if i == 0:    # it is a whole node
            execute(node, "INSERT INTO t(v) VALUES('goes on')")
        node.kill_tree()


def peers_of_the_backup_are_killed(c):
    """Each is stopped first, so that messages for it are queued when it dies. rq-backup itself keeps running."""
    node, = c.cluster(1)
    for statement in SCHEMA:
        execute(node, statement)
    c.check(node.log_says("a base backup at entry"), "a copy is stored")
    backup = [proc.pid for proc in node.find("rq-backup")]
    for name in ("rq-store", "rq-consensus") * 2:
        for _ in range(20):
            last = execute(node, "INSERT INTO t(v) VALUES(hex(randomblob(20000)))", params="raft_index")["raft_index"]
        peer = node.find(name)
        signal_all(peer, signal.SIGSTOP)
        with subprocess.Popen([c.args.rqd, "backup-now", node.data_dir], stdout=subprocess.DEVNULL, stderr=subprocess.DEVNULL) as interrupted:
            time.sleep(c.random.uniform(0, 0.3))
            signal_all(peer, signal.SIGKILL)
            interrupted.wait(120)
        wait_for("the node works", 60, lambda: execute(node, "DELETE FROM t WHERE id = (SELECT min(id) FROM t)"), 0.05)
        wait_for("entry %d in the backup" % last, STORED, lambda last=last: c.stored_index() >= last, 0.05)
    last = execute(node, "INSERT INTO t(v) VALUES('the last one')", params="raft_index")["raft_index"]
    wait_for("the last entry in the backup", STORED, lambda: c.stored_index() >= last, 0.05)
    final = dump(node, TABLES, "strong")
    c.check(dump(c.restore("replayed", "--to-index", str(last)), TABLES) == final, "the log restores other content")
    segments = sorted([int(part) for part in name.split("-")[1:3]] for _, _, names in os.walk(os.path.join(c.objects, "db.sqlite.gz.continuous/log"))
                      for name in names if not name.startswith("."))
    c.check(all(a[1] + 1 == b[0] for a, b in itertools.pairwise(segments)), "segments overlap or have a gap: %s" % segments)

    done = subprocess.run([c.args.rqd, "backup-now", node.data_dir], capture_output=True, text=True, check=False, timeout=120)
    c.need(done.returncode == 0, "backup-now: " + done.stderr)
    c.check(c.verify()[0] == 0, "the backup is verified")
    c.check(len(backup) == 1 and backup == [proc.pid for proc in node.find("rq-backup")], "rq-backup kept running")


def a_gap_is_told(c):
    """The object store is away for longer than the log may be kept. What is behind the gap can be restored, what is in
    it can't; and a later backup of another kind goes before the log."""
    node, = c.cluster(1, [*SMALL, "-raft-snap", "4"], continuous_log_limit=2 << 20)
    c.check(node.log_says("a base backup at entry"), "a copy is stored")
    execute(node, "CREATE TABLE t(id INTEGER PRIMARY KEY, v)")
    first = execute(node, "INSERT INTO t(v) VALUES('stored')", params="raft_index")["raft_index"]
    wait_for("the first row in the backup", STORED, lambda: c.stored_index() >= first, 0.05)
    os.rename(c.objects, c.objects + ".away")
    with open(c.objects, "w", encoding="utf-8"):
        pass    # in the way
    for i in range(16):
        execute(node, ["INSERT INTO t(v) VALUES(?)", "x" * 500000])
        if i == 0:    # the newest entries are kept, and a copy may be as of one of them
            amid = time.time()
    c.check(node.log_says("were dropped before the continuous backup had them"), "the journal tells what is dropped")
    c.check(node.log_says("Retrying in a few seconds"), "an upload fails")    # until then, rq-backup may still have all entries in memory
    os.unlink(c.objects)
    os.rename(c.objects + ".away", c.objects)
    c.check(node.log_says("The continuous backup has a gap"), "and that there is a gap")
    wait_for("another copy", STORED, lambda: node.log().count("a base backup at entry") == 2, 0.05)
    last = execute(node, "INSERT INTO t(v) VALUES('the last one')", params="raft_index")["raft_index"]
    wait_for("the last row in the backup", STORED, lambda: c.stored_index() >= last, 0.05)
    c.check(dump(c.restore("latest"), ("t",)) == dump(node, ("t",), "strong"), "the latest: other content")

    to = os.path.join(node.work_dir, "new")
    code, said = c.command("--to-time", utc(amid), to)
    c.check(code == 1 and "has a gap" in said and not os.path.exists(to), "a moment in the gap: %d %s" % (code, said))
    code, said = c.command("--to-index", str(first), to)
    c.check(code == 0 and "entry %d " % first in said, "what is before it: %d %s" % (code, said))
    code, said = c.command("--to-time", "2001-01-01", to + "0")
    earliest = re.search(r"the earliest restore point is entry \d+, at (\S+Z)$", said.strip())
    c.need(code == 1 and earliest, "a moment before all: %d %s" % (code, said))
    code, said = c.command("--to-time", earliest.group(1).replace("Z", "+0000"), to + "0")
    c.check(code == 0, "the first moment: %d %s" % (code, said))
    plain = os.path.join(c.objects, "db.sqlite.gz")
    with contextlib.closing(sqlite3.connect(plain)) as db:
        db.execute("CREATE TABLE plain(x)")
    code, said = c.command(to + "1")
    c.check(code == 0 and "continuous" in said, "beside a plain backup of today: %d %s" % (code, said))
    code, said = c.command("--to", to + ".db")
    c.check(code == 0 and "continuous" in said and rows_of(to + ".db", "SELECT id FROM t") == query(node, "SELECT id FROM t"),
            "no file lacks what is stored later: %d %s" % (code, said))
    code, said = c.command("--object", "db.sqlite.gz", "--to", to + "1.db")
    c.check(code == 0 and rows_of(to + "1.db", "SELECT name FROM sqlite_master") == [("plain",)], "but one that is named: %d %s" % (code, said))
    os.utime(plain, (time.time() + 2 * 86400,) * 2)
    code, said = c.command("--to", to + "2.db")
    c.check(code == 0, "a file of a backup that is two days younger: %d %s" % (code, said))
    code, said = c.command(to + "2")
    c.check(code == 0 and "db.sqlite.gz, created at" in said, "a backup that is two days younger: %d %s" % (code, said))
    c.write_config(encryption_key_file=c.new_key("unused"))
    code, said = c.command("--to-index", str(first), to + "3")
    c.check(code == 1 and "there is one without encryption" in said, "with a key: %d %s" % (code, said))
    code, said = c.command(to + "3")
    c.check(code == 1 and "it is not encrypted" in said, "with a key, the latest: %d %s" % (code, said))


def followers_keep_up_with_fast_writes(c):
    """Several times continuous_log_limit is written within a follower's polling interval, and all of it is stored in time."""
    cluster = c.cluster(3, [*SMALL, "-raft-snap", "4"], continuous_log_limit=4 << 20)
    execute(cluster[0], "CREATE TABLE t(id INTEGER PRIMARY KEY, v)")
    for _ in range(10):
        for _ in range(4):
            index = execute(cluster[0], ["INSERT INTO t(v) VALUES(length(?))", "x" * 200000], params="raft_index")["raft_index"]
        wait_for("the backup", STORED, lambda last=index: c.stored_index() >= last, 0.05)
    for node in cluster:
        wait_for("a compacted log", STORED, lambda n=node: int(state_of(n)["first_log_index"]) > index // 2, 0.1)
        c.check("were dropped before the continuous backup had them" not in node.log(), "%s gave up entries" % node.node_id)


def a_key_and_a_kept_time(c):
    """What is stored can be read with the key alone, and another key begins another backup. What is older than the kept
    time goes, and each moment within it comes back."""
    secret = "a secret of nobody else's"
    def wanted(index):
        wait_for("entry %d in the backup" % index, STORED, lambda: c.stored_index() >= index, 0.05)

    def restart(**more):
        copies = c.copies()
        c.check(node.stop() == 0, "the node stops")
        c.write_config(**more)
        node.start()
        node.wait_ready()
        wait_for("a copy with the new key", STORED, lambda: set(c.copies()) - set(copies), 0.05)

    keys = [c.new_key("key%d" % i) for i in range(3)]
    node, = c.cluster(1, encryption_key_file=keys[0], retention={"count": 1})
    execute(node, "CREATE TABLE t(id INTEGER PRIMARY KEY, v)")
    first = execute(node, ["INSERT INTO t(v) VALUES(?)", secret], params="raft_index")["raft_index"]
    wanted(first)
    stored = [os.path.join(folder, name) for folder, _, names in os.walk(c.objects) for name in names]
    for path in stored:
        with open(path, "rb") as f:
            data = f.read()
        c.check(data.startswith(b"rqsealed") and secret.encode() not in data, "%s is encrypted" % path)
    c.check(dump(c.restore("n2", "--to-index", str(first)), ("t",)) == dump(node, ("t",), "strong"), "with the key: other content")
    c.write_config()
    code, said = c.command("--to-index", str(first), os.path.join(node.work_dir, "no-key"))
    c.check(code == 1 and "there is an encrypted one" in said, "without the key: %d %s" % (code, said))

    restart(encryption_key_file=keys[1], retention={"count": 1})
    wait_for("the old copy and its log to go", STORED, lambda: len(c.copies()) == 1 and c.log_folders() <= 1, 0.05)
    second = execute(node, "INSERT INTO t(v) VALUES('second')", params="raft_index")["raft_index"]
    wanted(second)
    before = dump(node, ("t",), "strong")
    c.check(dump(c.restore("n3"), ("t",)) == before, "with the new key: other content")

    restart(encryption_key_file=keys[2], retention={"age": "1h"})
    wanted(execute(node, "INSERT INTO t(v) VALUES('third')", params="raft_index")["raft_index"])
    c.check(len(c.copies()) == 2, "what an hour needs stays: %s" % c.copies())
    c.check(dump(c.restore("n4"), ("t",)) == dump(node, ("t",), "strong"), "with the third key: other content")
    c.check(node.log_says("Verified the continuous backup up to entry"), "each copy is proven")
    ask(node, "POST", "/db/execute", '["INSERT INTO t(v) VALUES(4)"]')
    c.check(subprocess.run([c.args.rqd, "backup-now", node.data_dir], capture_output=True, check=False).returncode == 0, "a plain backup, too")
    code, said = c.verify()
    c.check(code == 0 and "Verified the continuous backup up to entry" in said, "verify-backup: %d %s" % (code, said))
    c.write_config(encryption_key_file=keys[1])
    c.check(dump(c.restore("n5", "--to-index", str(second)), ("t",)) == before, "a moment of the key before: other content")


def a_point_in_time_to_a_file(c):
    """One command. The log is replayed with the cluster's foreign keys, whatever the environment says."""
    node, = c.cluster(1, ["-fk"])
    c.need(node.log_says("a base backup at entry"), "a base backup is stored")
    execute(node, "CREATE TABLE a(id INTEGER PRIMARY KEY, v)", "CREATE TABLE b(a REFERENCES a ON DELETE CASCADE)",
            "INSERT INTO a VALUES(1, random()), (2, random())", "INSERT INTO b VALUES(1), (2)")
    execute(node, "CREATE TABLE large AS WITH RECURSIVE n(i) AS (SELECT 1 UNION ALL SELECT i + 1 FROM n WHERE i < 200) SELECT zeroblob(100000) AS v FROM n")
    index = execute(node, "DELETE FROM a WHERE id = 1", params="raft_index")["raft_index"]
    wanted, when = query(node, "SELECT * FROM a"), time.time()
    time.sleep(0.05)
    last = execute(node, "DELETE FROM a", params="raft_index")["raft_index"]
    wait_for("entry %d in the backup" % last, STORED, lambda: c.stored_index() >= last, 0.05)
    out = os.path.join(node.work_dir, "out")
    os.mkdir(out)
    for name, target in (("time.db", ("--to-time", utc(when))), ("index.db", ("--to-index", str(index)))):
        done = subprocess.run([c.args.rqd, "restore", "--from", c.config, *target, "--to", name], cwd=out, capture_output=True, text=True,
                              check=False, timeout=120, env={**os.environ, "RQ_JOIN": node.raft_address(), "RQ_FK": "false"})
        c.need(done.returncode == 0 and not done.stderr, "%s: %s" % (name, done))
        path = os.path.join(out, name)
        c.check(rows_of(path, "SELECT * FROM a") == wanted and rows_of(path, "SELECT * FROM b") == [(2,)], "%s has other rows" % name)
        c.check(rows_of(path, "SELECT sum(length(v)) FROM large") == [(20000000,)] and rows_of(path, "PRAGMA integrity_check") == [("ok",)], "%s is damaged" % name)
    programs = os.path.dirname(os.path.abspath(c.args.rqd))
    hours = 6 if time.gmtime(when).tm_hour == 20 else 3     # the local date must not change during the test

    def rqctl(*words):
        return subprocess.run([os.path.join(programs, "rqctl"), "-H", "127.0.0.1", "-p", str(node.http_port), *words], cwd=node.work_dir, capture_output=True, text=True,
                              check=False, timeout=120, env={**os.environ, "PATH": programs + os.pathsep + os.environ["PATH"], "TZ": "EAST-%d" % hours})

    clock = time.strftime("%H:%M:%S", time.gmtime(when + hours * 3600)) + ".%06d" % (when % 1 * 1e6)
    done = rqctl("restore", "--from", c.config, "--to-time", clock, "--to", "local.db")
    c.check(done.returncode == 0 and rows_of(os.path.join(node.work_dir, "local.db"), "SELECT * FROM a") == wanted, "rqctl restore, to a local time: %s" % done)
    c.check("is read as %s" % time.strftime("%Y-%m-%dT%H:%M:%SZ", time.gmtime(when)) in done.stderr, "it says which instant that is: %s" % done)
    copied = time.strftime("%Y-%m-%d ", time.gmtime(when + hours * 3600)) + clock + "+%02d:00" % hours     # as rqctl history prints it
    done = rqctl("restore", "--from", c.config, "--to-time", copied, "--to", "copied.db")
    c.check(done.returncode == 0 and not done.stderr and rows_of(os.path.join(node.work_dir, "copied.db"), "SELECT * FROM a") == wanted, "%s: %s" % (copied, done))
    restorable = re.compile(r"ontinuous backup: restorable up to entry (\d+) \(20[\d-]+T[\d:]+Z\)")
    wait_for("rqctl status shows the restorable time", STORED, lambda: any(int(n) >= last for n in restorable.findall(rqctl("status").stdout)), 0.2)
    wait_for("doctor shows the restorable time", STORED, lambda: restorable.search(" ".join(
        subprocess.run([c.args.rqd, "doctor", *node.command[1:]], capture_output=True, text=True, check=False, timeout=120).stdout.split())), 0.2)
    code, said = c.command("--to", os.path.join(out, "time.db"))
    c.check(code == 1 and "already exists" in said and rows_of(os.path.join(out, "time.db"), "SELECT * FROM a") == wanted, "an existing file: %d %s" % (code, said))
    code, said = c.command("--to-index", str(last + 1000), "--to", os.path.join(out, "never.db"))
    c.check(code == 1 and "the backup ends at entry" in said, "after the end: %d %s" % (code, said))
    c.check(sorted(os.listdir(out)) == ["index.db", "time.db"], "temporary files remain: %s" % os.listdir(out))
    with subprocess.Popen([c.args.rqd, "restore", "--from", c.config, "--to", "killed.db"], cwd=out, stdout=subprocess.DEVNULL) as killed:
        wait_for("the temporary node", STORED, lambda: glob.glob(out + "/*.d/run/*") or killed.poll() is not None, 0.005)
        killed.kill()
    wait_for("a killed restore leaves no temporary files", STORED, lambda: not glob.glob(out + "/*.part-*"))


def a_clock_that_was_reset(c):
    c.write_config(retention={"age": "720h"})
    node = c.node("n1", "-auto-backup", c.config, start=False)
    clock = Clock(node.work_dir)
    clock.start(node)
    wait_for("a base backup", STORED, lambda: c.stored_index() > 0)
    execute(node, "CREATE TABLE t(id INTEGER PRIMARY KEY)", "CREATE TABLE dates(at)")

    def write():
        """Returns a time after the write."""
        index = execute(node, "INSERT INTO t DEFAULT VALUES", params="raft_index")["raft_index"]
        wait_for("the log", STORED, lambda: c.stored_index() >= index)
        return utc(time.time())

    def restored(*target):
        file = os.path.join(node.work_dir, "restored.db")
        code, said = c.command(*target, "--to", file)
        c.need(code == 0, said)
        count = rows_of(file, "SELECT count(*) FROM t")[0][0]
        os.remove(file)
        return count, said

    before = write()
    clock.set_ahead(YEAR)
    wait_for("entries that are dated ahead", STORED, lambda: execute(node, "INSERT INTO dates VALUES(unixepoch())") and
             query(node, "SELECT max(at) FROM dates")[0][0] > time.time() + YEAR / 2)
    write()
    clock.set_ahead(0)
    subprocess.run([os.path.join(os.path.dirname(c.args.rqd), "rqctl"), "-H", "http://" + node.address(), "--yes", "clock", "reset"],
                   capture_output=True, check=True, timeout=120)
    after = write()
    wait_for("a base backup after the reset", STORED, lambda: len(c.copies()) == 2)
    node.stop()
    clock.start(node)
    write()
    c.check("has a gap" not in node.log(), "the backup continues after a restart")
    node.stop()
    found = [restored(*target) for target in (("--to-time", before), ("--to-time", after), ("--latest",))]
    c.check([count for count, _ in found] == [1, 3, 4], "each point has its rows: %s" % found)
    c.check(c.verify()[0] == 0, "it passes verification")

    newest = max(c.copies(), key=lambda name: name.split("-")[1])
    os.remove(os.path.join(c.objects, "db.sqlite.gz.continuous/base", newest))
    count, said = restored("--to-time", after)
    c.check(count == 3 and "clock was reset" in said, "the replay passes the entries that are dated ahead: %d, %s" % (count, said))
    code, said = c.command("--list")
    c.check(code == 0 and re.findall(r"entries \d+ to (\d+)", said) == [str(c.stored_index())], "the log is one range: " + said)


def a_rolled_back_directory_archives_nothing(c):
    """Its entries repeat the indexes and terms of the archived ones."""
    def archive():
        return json.loads(ask(node, "GET", "/status").body).get("auto_backups", {}).get("continuous", {})

    def stored():
        return sorted(glob.glob(c.objects + "/*.continuous/**", recursive=True))

    def run(command, value, count):
        node.command = command
        node.start()
        node.wait_ready()
        return [execute(node, ["INSERT INTO t(v) VALUES(?)", value], params="raft_index")["raft_index"] for _ in range(count)][-1]

    def roll_back():
        node.stop()
        shutil.rmtree(node.data_dir)
        shutil.copytree(copy, node.data_dir)

    def is_refused(what):
        wait_for(what, STORED, lambda: "rollback of its data directory" in archive().get("error", "") or stored() != before, 0.05)
        c.need(stored() == before, f"{what}: it has added to the other history")
        wait_for("the alarm", STORED, lambda: b"no writes are archived" in ask(node, "GET", "/status?key=alarms").body, 0.05)

    c.write_config()
    node = c.node("n1")
    node.wait_ready()
    execute(node, *SCHEMA)
    node.stop()
    plain, copy = node.command, os.path.join(node.work_dir, "copy")
    archiving = [*plain[:-1], "-auto-backup", c.config, plain[-1]]
    shutil.copytree(node.data_dir, copy, ignore=shutil.ignore_patterns("run"))
    run(archiving, "original", 1)
    wait_for("a base backup", STORED, lambda: archive().get("base_copies"), 0.05)
    last = [execute(node, "INSERT INTO t(v) VALUES('original')", params="raft_index")["raft_index"] for _ in range(19)][-1]
    wait_for("the archive", STORED, lambda: c.stored_index() >= last, 0.05)
    roll_back()
    before = stored()

    run(archiving, "rolled back", 1)
    is_refused("a log that is shorter than the archive")
    listing = [os.path.join(os.path.dirname(c.args.rqd), "rqctl"), "-H", node.address(), "backups", "--from", c.config]
    wait_for("rqctl's warning", STORED, lambda: b"Warning: the continuous backup is failing" in subprocess.run(listing, capture_output=True, check=False, timeout=60).stderr)
    roll_back()
    run(plain, "rolled back", 40)
    node.stop()
    last = run(archiving, "rolled back", 1)
    is_refused("a log that has passed the archive's end in the same term")
    c.check(query(c.restore("original", "--to-index", str(c.stored_index())), "SELECT v, count(*) FROM t GROUP BY v") == [("original", 20)], "the archived history")

    c.write_config(sub={"dir": c.objects, "name": "new.sqlite.gz"})
    signal_all(node.find("rq-backup"), signal.SIGHUP)
    wait_for("the archive under a new name", STORED, lambda: archive().get("proven_index", 0) >= last, 0.05)
    c.check(query(c.restore("new", "--latest"), "SELECT v, count(*) FROM t GROUP BY v") == [("rolled back", 41)], "the new history")


def main():
    parser = cases.arguments(__doc__)
    parser.add_argument("--seconds", type=float, default=15.0)
    parser.add_argument("--writes", type=int, help="so many writes, however long they take")
    parser.add_argument("--moments", type=int, default=6)
    parser.add_argument("--seed", type=int, default=random.SystemRandom().randrange(1 << 32))
    args = parser.parse_args()
    print("seed %d" % args.seed, flush=True)
    return cases.main([any_moment_comes_back, peers_of_the_backup_are_killed, a_gap_is_told, followers_keep_up_with_fast_writes, a_key_and_a_kept_time, a_point_in_time_to_a_file,
                       a_clock_that_was_reset, a_rolled_back_directory_archives_nothing], Case, args)


if __name__ == "__main__":
    sys.exit(main())
