#!/usr/bin/env python3
"""Clusters whose disks fill up or stall: one node's, and all. Writes are refused in clear words, reads
go on, everything comes back by itself when there is space, and nothing diverges.

Each node has a small disk of its own (tmpfs, needs root). A stalling disk is made by a library that
the test preloads into rq-consensus: fdatasync waits while a file exists.
"""

import json
import os
import re
import resource
import shutil
import subprocess
import sys
import tempfile
import threading
import time
from collections import Counter

sys.path.insert(0, os.path.join(os.path.dirname(os.path.abspath(__file__)), ".."))
import cases
import named_form
from cluster_net import mounts_missing
from cluster_nodes import Cluster, Refused, ask, disk_free_bytes, dump, execute, led, query, state_of, wait_for
from rqnode import HttpFailure, NodeError

HERE = os.path.dirname(os.path.abspath(__file__))
DISK_BYTES = 192 << 20
SMALL_BYTES = 110 << 20 # of such a disk, for a test
LIMIT_BYTES = 16 << 10  # of a file: less than what is written to log and WAL in a second
AGAIN = 60.0            # seconds within which everything must have come back
OFFER_SECONDS = 31.0    # a little more than a node waits between two offers of its leadership
AT_ONCE = 5.0           # far from what is measured, below any time limit
CLEAR = re.compile(r"disk|no leader|leader not found|nothing was done", re.I)
STALL = r"""
#define _GNU_SOURCE
#include <dlfcn.h>
#include <stdlib.h>
#include <string.h>
#include <unistd.h>
/* Waits while the file exists that this variable names. */
static void wait_while_stalled(const char *variable) {
        const char *path = getenv(variable);
        while (path != NULL && access(path, F_OK) == 0)
                usleep(5000);
}
int fdatasync(int fd) {
        static int (*real)(int);
        if (real == NULL)
                real = (int (*)(int)) dlsym(RTLD_NEXT, "fdatasync");
        wait_while_stalled("RQ_TEST_STALL");
        return real(fd);
}
int unlinkat(int folder, const char *name, int flags) {
        int (*real)(int, const char *, int) = (int (*)(int, const char *, int)) dlsym(RTLD_NEXT, "unlinkat");
        if (strstr(name, ".log") != NULL)
                wait_while_stalled("RQ_TEST_STALL_DROPS");
        return real(folder, name, flags);
}
"""


def build_stall(folder):
    source, library = os.path.join(folder, "stall.c"), os.path.join(folder, "stall.so")
    with open(source, "w") as f:
        f.write(STALL)
    subprocess.run(["cc", "-shared", "-fPIC", "-o", library, source], check=True)
    return library


class Disks:
    """A tmpfs for each node, under one folder."""

    def __init__(self, count, parent):
        self.folder = tempfile.mkdtemp(prefix="rqdisks-", dir=parent)
        self.places = []
        for i in range(count):
            place = os.path.join(self.folder, str(i))
            os.mkdir(place)
            subprocess.run(["mount", "-t", "tmpfs", "-o", "size=%d" % DISK_BYTES, "none", place], check=True, capture_output=True)
            self.places.append(place)

    def data(self):
        return {i: os.path.join(place, "data") for i, place in enumerate(self.places)}

    def fill(self, i):
        with open(os.path.join(self.places[i], "filler"), "ab", buffering=0) as f:
            try:
                while True:
                    f.write(b"\0" * (1 << 20))
            except OSError:
                pass
            try:
                while True:
                    f.write(b"\0" * 4096)
            except OSError:
                pass

    def leave(self, i, free_bytes):
        """Fills it but for this."""
        disk = os.statvfs(self.places[i])
        with open(os.path.join(self.places[i], "filler"), "wb") as f:
            os.posix_fallocate(f.fileno(), 0, disk.f_bavail * disk.f_frsize - free_bytes)

    def free(self, i):
        os.unlink(os.path.join(self.places[i], "filler"))

    def remove(self):
        for place in self.places:
            subprocess.run(["umount", "-l", place], check=False)
        shutil.rmtree(self.folder, ignore_errors=True)


class Load:
    """A writer and a reader at each node; what they were told, with the time."""

    def __init__(self, cluster, row_bytes=2000):
        self.quit = threading.Event()
        self.writes = []        # (time, node, value, None or words)
        self.reads = []         # (time, node, level, None or words)
        self.text = "x" * row_bytes
        self.threads = [threading.Thread(target=run, args=(node, i), daemon=True)
                        for i, node in enumerate(cluster) for run in (self.write, self.read)]
        for thread in self.threads:
            thread.start()

    def write(self, node, number):
        client, n = node.client(20.0), 0
        while not self.quit.is_set():
            n += 1
            value = "%d/%d" % (number, n)
            begin = time.monotonic()
            words = None
            try:
                execute(node, ["INSERT INTO t(v, pad) VALUES(?, ?)", value, self.text], params="timeout=3s", client=client)
            except (HttpFailure, Refused) as e:
                words = str(e)
                time.sleep(0.02)
            self.writes.append((begin, node.node_id, value, words))
            time.sleep(0.004)

    def read(self, node, _):
        client, n = node.client(20.0), 0
        while not self.quit.is_set():
            n += 1
            level = ("none", "weak", "linearizable")[n % 3]
            begin = time.monotonic()
            words = None
            try:
                query(node, "SELECT count(*) FROM t WHERE id < 100", level, "timeout=3s", client=client)
            except (HttpFailure, Refused) as e:
                words = str(e)
                time.sleep(0.02)
            self.reads.append((begin, node.node_id, level, words))
            time.sleep(0.01)

    def stop(self):
        self.quit.set()
        for thread in self.threads:
            thread.join(30)

    def wait_told(self, what, since, wanted, node=None):
        """Until a write that began after `since`, at this node, had this result. Returns when that one began."""
        def look():
            return next((w[0] for w in self.writes[:] if w[0] >= since and (node is None or w[1] == node.node_id) and wanted(w[3])), None)
        return wait_for(what, AGAIN, look, 0.05)

    def told(self, since, until, what="writes"):
        found = [x for x in getattr(self, what) if since <= x[0] < until]
        return Counter(re.sub(r"\d{2,}", "N", x[3])[:110] if x[3] else "ok" for x in found)


class Case(cases.Case):
    def __init__(self, name, args, tally):
        super().__init__(name, args, tally)
        self.cluster = self.disks = None

    def formed(self, with_disks=True, prepare=None, size=3, flags=()):
        self.disks = Disks(3, self.args.dir) if with_disks else None
        self.cluster = Cluster(self.args.rqd, size, self.args.dir, ["-raft-snap", "200", "-raft-snap-int", "200ms", *flags, *self.args.flag],
                               data_dirs=self.disks.data() if self.disks else None)
        self.nodes.extend(self.cluster)
        if prepare:
            prepare(self.cluster)
        self.cluster.start()
        self.cluster.wait_ready(60)
        execute(self.cluster[0], "CREATE TABLE t(id INTEGER PRIMARY KEY, v TEXT UNIQUE, pad TEXT)")
        return self.cluster

    def writes_again(self):
        """Through every node, by itself. Returns the seconds it took."""
        begin = time.monotonic()
        for node in self.cluster:
            try:
                wait_for("a write through " + node.node_id, AGAIN, lambda node=node: execute(
                    node, ["INSERT INTO t(v) VALUES(?)", "again %s %f" % (node.node_id, time.monotonic())], params="timeout=2s", timeout=5.0), 0.05)
                self.check(True, "")
            except NodeError as e:
                self.check(False, str(e))
        return time.monotonic() - begin

    def judge(self, load):
        """Acknowledged is there, refused is not; all nodes have the same; nothing broke."""
        def same():
            found = [dump(node, ["t"]) for node in self.cluster]
            return found[0] if all(f == found[0] for f in found) else None
        for node in self.cluster:
            query(node, "SELECT 1", "strong")
        try:
            rows = wait_for("the same content everywhere", 60, same, 0.2)["t"]
        except NodeError as e:
            self.check(False, str(e))
            return
        there = {row[2] for row in rows}
        lost = [v for _, _, v, words in load.writes if words is None and v not in there]
        ghosts = [(v, words) for _, _, v, words in load.writes if words and words.startswith("503") and v in there]
        self.check(not lost, "%d acknowledged writes are lost: %s" % (len(lost), lost[:3]))
        self.check(not ghosts, "%d refused writes are there: %s" % (len(ghosts), ghosts[:3]))
        for node in self.cluster:
            self.check(query(node, "PRAGMA integrity_check", "none") == [("ok",)], "integrity of " + node.node_id)
            with open(node.log_path, errors="replace") as f:
                text = f.read()
            broken = re.findall(r".*(?:Sanitizer|SIGSEGV|SIGABRT|diverge|doesn't fit).*", text)
            self.check(not broken, "log of %s: %s" % (node.node_id, broken[:2]))
            self.check("died" not in text, "a service of %s died" % node.node_id)

    def end(self, failed):
        super().end(failed)
        if self.disks:
            self.disks.remove()
            self.disks = None


def terms(cluster):
    return max(state_of(node, 30.0)["term"] for node in cluster)


def one_full(c, victim_leads):
    cluster = c.formed()
    leader = led(cluster)
    victim = leader if victim_leads else next(n for n in cluster if n is not leader)
    number = cluster.index(victim)
    load = Load(cluster)
    time.sleep(1.0)
    begin = time.monotonic()
    c.disks.fill(number)
    full = load.wait_told("a definite answer of the full node", begin + 4, lambda words: words is None or words.startswith("503"), victim)
    full = load.wait_told("a write at another one", full, lambda words: words is None, next(n for n in cluster if n is not victim))
    asked = time.monotonic()
    ready = ask(victim, "GET", "/readyz")
    took = time.monotonic() - asked
    c.check(took < AT_ONCE, "/readyz of the full node answers %d after %.1f s" % (ready.status, took))
    try:
        asked = time.monotonic()
        query(victim, "SELECT 1", "weak")
    except Refused as e:
        c.check(e.status == 503 and "disk is full" in e.text, "a read at the full node: %s" % e)
    c.check(time.monotonic() - asked < AT_ONCE, "a read of the default level at the full node takes %.1f s" % (time.monotonic() - asked))
    time.sleep(4.0)
    end = time.monotonic()
    others = [n.node_id for n in cluster if n is not victim]
    print("    writes while full: %s" % dict(load.told(full, end)), flush=True)
    for node in cluster:
        told = Counter(re.sub(r"\d{2,}", "N", w[3])[:90] if w[3] else "ok" for w in load.writes if full <= w[0] < end and w[1] == node.node_id)
        print("      %s%s: %s" % (node.node_id, " (full)" if node is victim else "", dict(told)), flush=True)
    print("    reads while full: %s" % dict(load.told(begin, end, "reads")), flush=True)
    unclear = [w for w in load.writes if begin <= w[0] < end and w[3] and not CLEAR.search(w[3])]
    c.check(len(unclear) <= 6, "%d unclear answers, first: %s" % (len(unclear), unclear[:2]))
    # The store gets over its full disk again and again, since WAL and log give room back. A write that was taken just before it
    # stops once more has no outcome in time; its client waits for that, so there is one for each stop. All others are refused at once.
    late = [w for w in load.writes if full <= w[0] < end and w[1] == victim.node_id and w[3] and not w[3].startswith("503")]
    stops = victim.log().count("Cannot apply entry")
    c.check(len(late) <= stops, "%d writes at the full node are not refused at once, and its store stopped %d times, first: %s" % (len(late), stops, late[:2]))
    good = [w for w in load.writes if full <= w[0] < end and w[1] in others and w[3] is None]
    c.check(good, "nobody writes although two nodes have space")
    bad = [r for r in load.reads if begin <= r[0] < end and r[3] and (r[1] in others or r[2] == "none")]
    c.check(not bad, "%d reads failed, first: %s" % (len(bad), bad[:2]))
    c.disks.free(number)
    print("    writes through every node again after %.2f s" % c.writes_again(), flush=True)
    load.stop()
    c.judge(load)


def full_disk_of_the_leader(c):
    one_full(c, True)


def full_disk_of_a_follower(c):
    one_full(c, False)


def full_disk_while_a_member_is_away(c):
    """The log that is kept for it gives its space back: the two others go on, though both are needed for each write."""
    cluster = c.formed()
    leader = led(cluster)
    away, full = [n for n in cluster if n is not leader]
    away.kill_tree()
    led([leader, full])
    failed, term = [], state_of(leader)["term"]

    def write(count):
        nonlocal term
        for i in range(count):
            try:
                execute(leader, ["INSERT INTO t(pad) VALUES(?)", "x" * 100000], params="timeout=10s")
                if i % 100 == 99:  # the log is to take the space, not the database
                    execute(leader, "DELETE FROM t", params="timeout=10s")
            except (Refused, HttpFailure) as e:
                now = state_of(leader)
                if now["state"] == "Leader" and now["term"] == term:
                    failed.append("%d: %s" % (i, e))
                    return
                give(leader)    # the machine was busy, and the node with the full disk may lead
                term = state_of(leader)["term"]
    write(300)
    c.disks.fill(cluster.index(full))
    write(800)  # more than the whole log of that node, so its store must continue, too
    c.check(not failed, "a write fails: %s" % failed)
    c.disks.free(cluster.index(full))
    away.start()
    c.writes_again()


def give(node):
    """Makes it the leader."""
    def look():
        try:
            ask(node, "POST", "/leader?wait", {"id": node.node_id}, timeout=10.0)
            return ask(node, "GET", "/status?key=store.raft.state").body.strip() == b'"Leader"' and led([node], 2.0)
        except (HttpFailure, NodeError):
            return None
    wait_for("%s to lead" % node.node_id, AGAIN, look, 0.2)


def full_disk_and_leader_again(c):
    """Who gave leadership away for lack of space, and gets it back, gives it away again. When there is space it leads on."""
    cluster = c.formed()
    leader = led(cluster)
    others = [n for n in cluster if n is not leader]
    offers = "offering leadership"

    def overflow():
        c.disks.fill(cluster.index(leader))
        try:
            execute(leader, ["INSERT INTO t(pad) VALUES(?)", "x" * (3 << 20)])
            c.check(False, "a full disk takes 3 MiB")
        except Refused as e:
            c.check(e.status == 503, "a write to a full disk: %s" % e)

    overflow()
    led(others, AGAIN)
    given, before = time.monotonic(), leader.log().count(offers)
    give(leader)
    # If the store ran out of space before the log, it may resume with space of its own. Then nothing waits for any.
    wait_for("an offer, or the store", AGAIN, lambda: leader.log().count(offers) > before or "Applying again" in leader.log(), 0.2)
    if leader.log().count(offers) == before:
        overflow()
    wait_for("another leader, again", AGAIN, lambda: leader.log().count(offers) > before, 0.2)
    led(others, AGAIN)
    print("    it leads for %.0f s with a full disk" % (time.monotonic() - given), flush=True)
    c.disks.free(cluster.index(leader))
    time.sleep(OFFER_SECONDS)
    give(leader)
    before = leader.log().count(offers)
    c.stays("who has space again leads", 3.0, lambda: leader.log().count(offers) == before)
    c.writes_again()


def full_disk_for_a_large_write_only(c):
    """Refused is what the log has no room for, and what the log has room for, but not the store behind it. Others go
    on, and the leader leads on: its disk isn't full."""
    cluster = c.formed()
    for i in range(3):
        c.disks.leave(i, 90 << 20)
    leader = led(cluster)

    def write(node, mib):
        """Once more if nothing was done, since leadership changed: a machine that is too busy does that by itself."""
        while True:
            try:
                return execute(node, ["INSERT INTO t(pad) VALUES(?)", "x" * (mib << 20)], params="timeout=60s", timeout=90.0)
            except Refused as e:
                if e.status != 503 or "disk" in e.text or "room" in e.text:
                    raise
    for mib in (62, 45):
        for node in cluster:
            try:
                write(node, mib)
                c.check(False, "%d MiB are taken, where 90 MiB are free" % mib)
            except Refused as e:
                words = r"needs \d+ MiB of disk, where \d+ MiB are free" if node is led(cluster) else "no room for it"
                c.check(e.status == 503 and re.search(words, e.text), "%d MiB at %s: %s" % (mib, node.node_id, e))
            write(node, 0)
    time.sleep(1.0)
    c.check(all("offering leadership" not in node.log() for node in cluster), "a large write costs the leader its role")
    leader = led(cluster)
    write(leader, 15)
    for node in cluster:
        write(node, 0)
    c.check(query(leader, "SELECT count(*), max(length(pad)) FROM t", "strong") == [(10, 15 << 20)], "rows")


def full_disks_of_all(c):
    cluster = c.formed()
    load = Load(cluster)
    time.sleep(1.0)
    before = terms(cluster)
    begin = time.monotonic()
    for _ in range(16):     # again and again: a store gives back the room of its WAL and its history, which few writes don't use up
        for i in range(3):
            c.disks.fill(i)
        time.sleep(0.5)
    end = time.monotonic()
    print("    writes while full: %s" % dict(load.told(begin + 4, end)), flush=True)
    print("    reads while full: %s" % dict(load.told(begin, end, "reads")), flush=True)
    unclear = [w for w in load.writes if begin <= w[0] < end and w[3] and not CLEAR.search(w[3])]
    c.check(len(unclear) <= 9, "%d unclear answers, first: %s" % (len(unclear), unclear[:2]))
    c.check(any(w[3] and "disk" in w[3] for w in load.writes if begin <= w[0] < end), "no write was refused for the disk")
    # One that must see a write which is committed, but can't be applied, is refused at once.
    bad = [r for r in load.reads if begin <= r[0] < end and r[3] and (r[2] == "none" or "disk is full" not in r[3])]
    c.check(not bad, "%d reads failed, first: %s" % (len(bad), bad[:2]))
    c.check(terms(cluster) <= before + 4, "%d elections" % (terms(cluster) - before))
    for i in range(3):
        c.disks.free(i)
    print("    writes through every node again after %.2f s" % c.writes_again(), flush=True)
    load.stop()
    c.judge(load)


LARGE = "WITH RECURSIVE c(i) AS (SELECT 1 UNION ALL SELECT i + 1 FROM c WHERE i < 250000) SELECT i, hex(zeroblob(500)) FROM c"


def full_disk_by_an_answer(c):
    """A write whose answer is larger than the disk: it is done, its client hears that the answer is lost, and nobody else waits."""
    cluster = c.formed()
    for key in (None, "a key"):
        begin = time.monotonic()
        headers = {"Content-Type": "application/json", **({"Idempotency-Key": key} if key else {})}
        answer = cluster[0].client(60.0).request("POST", "/db/request", json.dumps(["INSERT INTO t(v) VALUES('large %s')" % key, LARGE]), headers)
        c.check(answer.status == 500 and b"committed" in answer.body, "it answers %d: %s" % (answer.status, answer.body[:200]))
        print("    answered after %.1f s; writes through every node after %.2f s" % (time.monotonic() - begin, c.writes_again()), flush=True)
    found = query(cluster[1], "SELECT count(*) FROM t WHERE v LIKE 'large%'", "strong")
    c.check(found == [(2,)], "of two writes there are %s" % found)
    for node in cluster:
        c.check("Cannot apply" not in node.log(), "%s couldn't apply an entry" % node.node_id)


def full_disk_by_a_branch(c):
    """Branches give way before the history does, and long before a write waits."""
    node = c.formed(size=1)[0]
    index = json.loads(ask(node, "POST", "/db/execute?raft_index", [large_write(100)]).body)["raft_index"]
    ask(node, "POST", "/snapshot")
    least, done = [DISK_BYTES], threading.Event()

    def watch():
        while not done.wait(0.002):
            least[0] = min(least[0], disk_free_bytes(node.data_dir))

    def run(sql):
        branch = json.loads(ask(node, "POST", "/db/branches").body)["branch"]
        return branch, ask(node, "POST", "/db/execute?branch=" + branch, [sql], timeout=120.0)
    watcher = threading.Thread(target=watch, daemon=True)
    watcher.start()
    for sql in ("INSERT INTO t(pad) SELECT count(*) FROM (%s ORDER BY 2, -i LIMIT 999999)" % LARGE, large_write(100000)):
        answer = run(sql)[1]
        c.check(b"low on free space" in answer.body, "%s…: %d %s" % (sql[:40], answer.status, answer.body[:200]))
    done.set()
    watcher.join()
    c.check(least[0] > 100 << 20, "%d MiB stayed free" % (least[0] >> 20))
    branch, answer = run(large_write(2000))
    c.check(answer.status == 200 and b"error" not in answer.body, "a smaller one has room: %s" % answer.body[:200])
    c.disks.leave(0, 80 << 20)
    wait_for("it ends when the disk fills", AGAIN, lambda: ask(node, "GET", "/db/branches/%s/changes" % branch).status == 404, 0.2)
    c.check(query(node, "SELECT count(*) FROM t", "none", "as_of=%d" % (index - 1)) == [(0,)], "the past is still there")


def large_write(rows):
    return "INSERT INTO t(pad) WITH RECURSIVE c(i) AS (SELECT 1 UNION ALL SELECT i + 1 FROM c WHERE i < %d) SELECT hex(zeroblob(1500)) FROM c" % rows


def full_disk_by_a_write(c):
    """A write that needs more disk than any node has, for the write itself or only for the checkpoint behind it: all leave it out."""
    for size in (3, 1):
        cluster = c.formed(size=size)
        for rows in (100000, 37000):
            begin = time.monotonic()
            answer = ask(cluster[0], "POST", "/db/execute?timeout=60s", [large_write(rows)], timeout=70.0)
            c.check(b"enough free disk" in answer.body, "%d nodes answer %d: %s" % (size, answer.status, answer.body[:200]))
            print("    %d nodes: answered after %.1f s; writes through every node after %.2f s"
                  % (size, time.monotonic() - begin, c.writes_again()), flush=True)
        for node in cluster:
            found = query(node, "SELECT count(*) FROM t WHERE pad IS NOT NULL", "strong")
            c.check(found == [(0,)], "%s has %s rows of it" % (node.node_id, found))
        c.end(False)
        c.nodes.clear()


def full_disk_by_small_writes(c):
    """They go on until the data itself fills the disk, whatever log and WAL took of it before. Then they are refused, and go on when there is room."""
    for flags in ([], ["-raft-log-keep-size", "2MiB"], ["-raft-snap-wal-size", "32MiB"]):
        cluster = c.formed(size=1, flags=["-raft-snap", "8192", "-raft-snap-int", "10s", *flags])
        node = cluster[0]
        c.disks.leave(0, SMALL_BYTES)
        client, done, refused = node.client(30.0), [], []

        def write(client=client, node=node, done=done, refused=refused):
            value = "small %d" % (len(done) + len(refused))
            try:
                execute(node, ["INSERT INTO t(v, pad) VALUES(?, ?)", value, "x" * 20000], params="timeout=2s", client=client)
                done.append(value)
                return True
            except Refused as e:
                refused.append(str(e))
                return False
        while write():
            pass
        wal = os.stat(os.path.join(named_form.directory(node), "db.sqlite-rqwal")).st_size >> 20
        print("    %s: %d MiB of data on a disk of %d MiB" % (" ".join(flags) or "default flags", 20000 * len(done) >> 20, SMALL_BYTES >> 20), flush=True)
        c.check(wal < 24, "writes end while the WAL takes %d MiB: %s" % (wal, refused))
        begin = time.monotonic()
        while time.monotonic() < begin + 3:
            write()
            time.sleep(0.02)
        unclear = [words for words in refused if "the disk is full" not in words]
        c.check(len(unclear) <= 2 and "left out" not in " ".join(unclear), "unclear answers: %s" % unclear[:3])
        c.disks.free(0)
        c.writes_again()
        there = {row[0] for row in query(node, "SELECT v FROM t", "strong")}
        c.check(there.issuperset(done), "acknowledged writes are lost")
        c.check("is left out" not in node.log(), "a small write is left out")
        c.end(False)
        c.nodes.clear()


def full_disk_before_old_writes(c):
    """After a power cut the store applies a write again that was answered, and now there is no room for it: it is never left out."""
    cluster = c.formed(size=1, flags=["-raft-snap-int", "1h", "-raft-snap-wal-size", "64MiB"])  # a checkpoint would sync the WAL
    node, place = cluster[0], c.disks.places[0]
    c.check(ask(node, "POST", "/snapshot").status == 200, "a checkpoint")
    execute(node, large_write(8000), params="timeout=60s")
    node.kill_tree()
    os.truncate(os.path.join(named_form.directory(node), "db.sqlite-rqwal"), 0)  # none of it had reached the disk
    shutil.rmtree(os.path.join(place, "data", "run"))
    c.disks.leave(0, 12 << 20)
    node.start()
    wait_for("the node says what it lacks", AGAIN, lambda: "needs more disk than" in node.log(), 0.1)
    time.sleep(3.0)  # it would be left out by now
    c.check("all leave it out" not in node.log(), "an answered write is left out")
    c.disks.free(0)
    c.writes_again()
    found = query(node, "SELECT count(*) FROM t WHERE pad IS NOT NULL", "strong")
    c.check(found == [(8000,)], "%s rows of it are there" % found)


def full_disk_of_one_by_a_write(c):
    """A write for which one node has no room: it is done, and that node waits for room."""
    cluster = c.formed()
    full = next(n for n in cluster if n is not led(cluster))
    with open(os.path.join(c.disks.places[cluster.index(full)], "filler"), "wb") as f:
        f.write(b"\0" * (90 << 20))
    answer = ask(led(cluster), "POST", "/db/execute?timeout=60s", [large_write(20000)], timeout=70.0)
    c.check(answer.status == 200 and b'"rows_affected":20000' in answer.body, "it answers %d: %s" % (answer.status, answer.body[:200]))
    wait_for("the full node says why it waits", AGAIN, lambda: "needs more disk than" in full.log(), 0.1)
    for node in cluster:
        if node is not full:
            execute(node, ["INSERT INTO t(v) VALUES(?)", "beside " + node.node_id], params="timeout=10s")
    c.disks.free(cluster.index(full))
    c.writes_again()
    for node in cluster:
        found = query(node, "SELECT count(*) FROM t WHERE pad IS NOT NULL", "strong")
        c.check(found == [(20000,)], "%s has %s rows of it" % (node.node_id, found))


def full_disk_and_the_same_key_again(c):
    """A write that was left out for lack of disk is done when there is room, under the same Idempotency-Key, and once."""
    cluster = c.formed()
    for i in range(3):
        with open(os.path.join(c.disks.places[i], "filler"), "wb") as f:
            f.write(b"\0" * (90 << 20))

    def write(node):
        answer = node.client(70.0).request("POST", "/db/execute?timeout=60s", json.dumps([large_write(20000)]), {"Idempotency-Key": "large"})
        return answer.status, answer.body
    for _ in range(2):
        said = write(cluster[0])
        c.check(b"enough free disk" in said[1], "without room it answers %d: %s" % said)
        c.writes_again()  # consensus hears a moment later that the disk isn't full any more
    for i in range(3):
        c.disks.free(i)
    for node in cluster:
        said = write(node)
        c.check(said[0] == 200 and b'"rows_affected":20000' in said[1], "with room %s answers %d: %s" % (node.node_id, *said))
    for node in cluster:
        found = query(node, "SELECT count(*) FROM t WHERE pad IS NOT NULL", "strong")
        c.check(found == [(20000,)], "%s has %s rows of it" % (node.node_id, found))


def full_disk_after_a_reboot(c):
    """A checkpoint was half done for lack of space when the power went. The node starts, reads go on, and writes when there is space."""
    cluster = c.formed(size=1, flags=["-raft-snap", "8192", "-raft-snap-int", "10s", "-raft-snap-wal-size", "64MiB"])
    node, place = cluster[0], c.disks.places[0]
    c.check(ask(node, "POST", "/snapshot").status == 200, "a checkpoint")
    execute(node, large_write(2000), params="timeout=30s")
    c.disks.fill(0)  # others take what the next checkpoint needs
    wait_for("a checkpoint without space", AGAIN, lambda: "Checkpoint of" in node.log(), 0.1)
    node.kill_tree()
    shutil.rmtree(os.path.join(place, "data", "run"))
    node.start()
    wait_for("reads of level none", AGAIN, lambda: query(node, "SELECT count(*) FROM t", "none"), 0.2)
    c.disks.free(0)
    c.writes_again()


def full_disk_by_a_snapshot(c):
    """A member comes back that has no room for a second database: it doesn't get it again and again, and gets it when there is room."""
    cluster = c.formed(flags=["-raft-log-keep-size", "65536"])
    away = next(n for n in cluster if n is not led(cluster))
    rest, place = [n for n in cluster if n is not away], c.disks.places[cluster.index(away)]
    execute(rest[0], large_write(10000), params="timeout=30s")
    query(away, "SELECT count(*) FROM t", "strong")
    had = state_of(away)["last_log_index"]
    away.stop()
    for i in range(40):
        execute(rest[0], ["INSERT INTO t(v, pad) VALUES(?, ?)", "away %d" % i, "x" * 20000], params="timeout=10s")
    found = os.statvfs(place)
    with open(os.path.join(place, "filler"), "wb") as f:
        f.write(b"\0" * (found.f_bavail * found.f_frsize - (20 << 20)))
    wait_for("the log to be cut behind a checkpoint", AGAIN, lambda: state_of(led(rest))["first_log_index"] > had + 1, 0.3)
    execute(rest[0], "INSERT INTO t(v) VALUES('last')")
    term = terms(rest)
    away.start()
    wait_for("the snapshot is refused", AGAIN, lambda: "MiB are free" in away.log(), 0.1)
    def free():
        now = os.statvfs(place)
        return now.f_bavail * now.f_frsize
    c.stays("its disk keeps its room", 10.0, lambda: free() > 8 << 20)
    refused = away.log().count("A snapshot from another node was refused")
    c.check(refused <= 1 + terms(rest) - term, "it is refused again and again")  # a new leader doesn't know that there is no room
    c.disks.free(cluster.index(away))
    wait_for("the database of another node", 2 * AGAIN, lambda: query(away, "SELECT count(*) FROM t WHERE v = 'last'", "none") == [(1,)], 0.5)


def limited(nodes, service, size=None):
    """The largest file that a service of these nodes may write; None: as large as it likes."""
    for node in nodes:
        for process in node.find(service):
            limit = resource.RLIM_INFINITY if size is None else size
            resource.prlimit(process.pid, resource.RLIMIT_FSIZE, (limit, resource.RLIM_INFINITY))


def limit_on_file_sizes(c):
    """As ulimit -f and LimitFSIZE= set it: the kernel's signal kills nobody, and a file at its limit is a
    full disk: first one of the log, then one of the database. A node alone, so that it goes on leading."""
    cluster = c.formed(with_disks=False, size=1)
    load = Load(cluster)
    time.sleep(1.0)
    for service in ("rq-consensus", "rq-store"):
        pids = {p.pid for p in cluster[0].find(service)}
        c.need(len(pids) == 1, "no " + service)
        begin = time.monotonic()
        limited(cluster, service, LIMIT_BYTES)
        full = load.wait_told("a write is refused for the limit", begin, lambda words: words and "disk is full" in words)
        time.sleep(3.0)
        end = time.monotonic()
        print("    writes with a limited %s: %s" % (service, dict(load.told(full, end))), flush=True)
        print("    reads with a limited %s: %s" % (service, dict(load.told(begin, end, "reads"))), flush=True)
        c.check(pids == {p.pid for p in cluster[0].find(service)}, "%s was killed" % service)
        late = [w for w in load.writes if full <= w[0] < end]
        c.check(all(w[3] and CLEAR.search(w[3]) for w in late[1:]), "unclear answers, or none, first: %s" % late[:2])
        bad = [r for r in load.reads if begin <= r[0] < end and r[3] and r[2] == "none"]
        c.check(not bad, "%d reads failed, first: %s" % (len(bad), bad[:2]))
        limited(cluster, service)
        print("    writes again after %.2f s" % c.writes_again(), flush=True)
    load.stop()
    c.judge(load)


def limit_on_the_log_of_a_follower(c):
    """Its store has room, but nothing to apply, since its log can't grow: it refuses at once what it couldn't answer. Others go on."""
    cluster = c.formed(with_disks=False)
    victim = next(n for n in cluster if n is not led(cluster))
    if named_form.is_on:        # a database whose name that node has not looked up
        c.need(ask(led(cluster), "PUT", "/databases/unused").status == 201, "another database")
    load = Load(cluster)
    time.sleep(1.0)
    begin = time.monotonic()
    limited([victim], "rq-consensus", LIMIT_BYTES)
    full = load.wait_told("a write is refused for the limit", begin, lambda words: words and "disk is full" in words, victim)
    time.sleep(4.0)
    end = time.monotonic()
    late = [w for w in load.writes if full <= w[0] < end and w[1] == victim.node_id and not (w[3] or "").startswith("503")]
    c.check(not late, "%d writes at that node are not refused at once, first: %s" % (len(late), late[:2]))
    slow = [r for r in load.reads if full <= r[0] < end and r[1] == victim.node_id and r[3] and not r[3].startswith("503")]
    c.check(not slow, "%d reads at that node are not refused at once, first: %s" % (len(slow), slow[:2]))
    c.check(any(r[3] for r in load.reads if full <= r[0] < end and r[1] == victim.node_id), "no read there asked for what isn't there")
    if named_form.is_on:
        answer = ask(victim, "POST", "/databases/unused/db/query?level=none", ["SELECT 1"])
        c.check(answer.status == 200, "the first read of a database at level none: %d %s" % (answer.status, answer.body))
    try:
        query(victim, "SELECT 1", "strong", "timeout=5s")
        c.check(False, "a strong read is answered")
    except Refused as e:
        c.check(e.status == 503, "a strong read: %s" % e)
    bad = [x for x in load.writes + load.reads if full <= x[0] < end and x[1] != victim.node_id and x[3]]
    c.check(not bad, "%d requests failed at the others, first: %s" % (len(bad), bad[:2]))
    limited([victim], "rq-consensus")
    print("    writes through every node again after %.2f s" % c.writes_again(), flush=True)
    load.stop()
    c.judge(load)


def stalled_disk_of_the_leader(c):
    """It loses its role, once; the others go on; it comes back as a follower."""
    folder = tempfile.mkdtemp(prefix="rqstall-", dir=c.args.dir)
    library = build_stall(folder)

    def prepare(cluster):
        for node in cluster:
            env = ["env", "LD_PRELOAD=" + library, "ASAN_OPTIONS=verify_asan_link_order=0", "RQ_TEST_STALL=" + os.path.join(folder, node.node_id)]
            node.command = [*env, *node.command]
    try:
        cluster = c.formed(with_disks=False, prepare=prepare)
        leader = led(cluster)
        others = [n for n in cluster if n is not leader]
        load = Load(cluster, 50)
        time.sleep(1.0)
        before = terms(cluster)
        begin = time.monotonic()
        with open(os.path.join(folder, leader.node_id), "w"):
            pass
        found = wait_for("another leader", AGAIN, lambda: [n for t, n in cluster.leaders(others)])
        took = time.monotonic() - begin
        c.check(found[0] is not leader, "the leader keeps its role")
        time.sleep(3.0)
        end = time.monotonic()
        good = [w for w in load.writes if begin + took + 0.5 <= w[0] < end and w[3] is None and w[1] in [n.node_id for n in others]]
        c.check(good, "nobody writes although two disks are well")
        c.check(terms(others) <= before + 2, "the role went round: %d elections" % (terms(others) - before))
        bad = [r for r in load.reads if begin + took + 0.5 <= r[0] < end and r[3] and r[1] in [n.node_id for n in others]]
        c.check(not bad, "%d reads failed, first: %s" % (len(bad), bad[:2]))
        os.unlink(os.path.join(folder, leader.node_id))
        again = c.writes_again()
        print("    another leader after %.2f s; writes through every node again after %.2f s, %d elections"
              % (took, again, terms(cluster) - before), flush=True)
        c.check(terms(cluster) <= before + 2, "it disturbs when it is back: %d elections" % (terms(cluster) - before))
        load.stop()
        c.judge(load)
    finally:
        shutil.rmtree(folder, ignore_errors=True)


def long_log_goes_in_parts(c):
    """Writes wait for the segments that the log's writer deletes. So it gets a part at a time, however long the log is."""
    folder = tempfile.mkdtemp(prefix="rqstall-", dir=c.args.dir)
    stall = os.path.join(folder, "stall")

    def prepare(cluster):
        cluster[0].command[:0] = ["env", "LD_PRELOAD=" + build_stall(folder), "ASAN_OPTIONS=verify_asan_link_order=0", "RQ_TEST_STALL_DROPS=" + stall]

    def log_mib():
        return state_of(node)["log_size"] >> 20
    try:
        (node,) = c.formed(False, prepare, 1, ["-raft-snap", "100000", "-raft-snap-int", "1h", "-raft-log-keep-size", "8MiB"])
        for _ in range(120):
            execute(node, ["INSERT INTO t(pad) VALUES(length(?))", "x" * 1000000])
        with open(stall, "w"):
            pass
        whole = log_mib()
        ask(node, "POST", "/snapshot")
        wait_for("the first part goes", AGAIN, lambda: log_mib() < whole)
        c.check(log_mib() > 20, "of %d MiB, all but %d are to be deleted at once" % (whole, log_mib()))
        os.unlink(stall)
        wait_for("the rest goes", AGAIN, lambda: log_mib() < 10)
        c.writes_again()
    finally:
        shutil.rmtree(folder, ignore_errors=True)


TESTS = (full_disk_of_the_leader, full_disk_of_a_follower, full_disk_and_leader_again, full_disk_while_a_member_is_away,
         full_disk_for_a_large_write_only, full_disks_of_all, full_disk_by_an_answer, full_disk_by_a_branch, full_disk_by_a_write,
         full_disk_by_small_writes, full_disk_and_the_same_key_again,
         full_disk_of_one_by_a_write, full_disk_before_old_writes, full_disk_after_a_reboot, full_disk_by_a_snapshot, limit_on_file_sizes, limit_on_the_log_of_a_follower,
         stalled_disk_of_the_leader, long_log_goes_in_parts)


if __name__ == "__main__":
    sys.exit(cases.main(TESTS, Case, cases.arguments(__doc__).parse_args(), lambda test:
                        mounts_missing() if "full_disk" in test.__name__ else None))
