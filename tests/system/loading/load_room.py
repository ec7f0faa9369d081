#!/usr/bin/env python3
"""Loads that are larger than the disk of a node, this one's or another's: refused soon, with what is needed and free, and nothing stays.

Small disks are tmpfs, which needs root.
"""

import gzip
import json
import os
import re
import sqlite3
import sys
import time

sys.path.insert(0, os.path.join(os.path.dirname(os.path.abspath(__file__)), ".."))
import cases
from cluster_net import mounts_missing
from cluster_nodes import Cluster, execute, leader_of, query, wait_for
from durability.disks import Disks
from loading.load_backup import Case, ask, read

LOG_BYTES = 16 << 20
ROWS, ROW_BYTES = 80, 10 ** 6   # more than a third of a disk
NEEDS = r"it needs (\d+) MiB of disk on node (\w+), where (\d+) MiB are free"
WORDS = re.compile("nothing was loaded: " + NEEDS)


def make_files(case):
    db = sqlite3.connect(case.path("large.db"))
    db.execute("CREATE TABLE t(a)")
    db.executemany("INSERT INTO t VALUES(?)", ((b"%010d" % i * (ROW_BYTES // 10),) for i in range(ROWS)))
    db.commit()
    with open(case.path("large.sql"), "w", encoding="utf-8") as f:
        f.writelines(line + "\n" for line in db.iterdump())
    db.close()
    return read(case.path("large.db")), read(case.path("large.sql"))


def is_refused(case, node, small, data, text):
    """small: the node whose disk it is."""
    status, _, body = ask(node, "POST", "/db/load", data)
    found = WORDS.search(body.decode())
    case.check(status == 503 and found is not None and found[2] == small.node_id and int(found[1]) > int(found[3]), "%s: %d %s" % (text, status, body[:200]))


def nothing_stays(case, cluster, small, free):
    def is_back():
        disk = os.statvfs(small.data_dir)
        return disk.f_bavail * disk.f_frsize > free - 2 * LOG_BYTES
    def left():
        names = [os.path.join(node.node_id, name) for node in cluster for name in os.listdir(os.path.join(node.data_dir, "store"))]
        return [name for name in names if name.endswith(".load") or ".copy-" in name]
    wait_for("the files of the load to be gone", 20, lambda: not left(), 0.1)   # followers learn of its end a moment later
    wait_for("the disk to be as free as before", 20, is_back, 0.2)
    execute(cluster[0], "INSERT INTO kept VALUES(2)")
    case.check(query(cluster[0], "SELECT count(*) FROM kept")[0][0] >= 2, "writes go on")


def refuse_all(case, size):
    disks = Disks(1, case.args.dir)
    try:
        data, text = make_files(case)
        cluster = Cluster(case.args.rqd, size, case.args.dir, ["-raft-log-keep-size", str(LOG_BYTES), *case.args.flag], data_dirs={size - 1: disks.data()[0]})
        case.nodes.extend(cluster)
        cluster.start()
        cluster.wait_ready(60)
        small, leader = cluster[size - 1], leader_of(cluster)
        execute(leader, "CREATE TABLE kept(a)", "INSERT INTO kept VALUES(1)")
        disk = os.statvfs(small.data_dir)
        free = disk.f_bavail * disk.f_frsize
        for node in {leader.node_id: leader, small.node_id: small}.values():
            began = time.monotonic()
            is_refused(case, node, small, data, "a file")
            is_refused(case, node, small, gzip.compress(data, 1), "a packed file, whose header tells its size")
            is_refused(case, node, small, text, "SQL")
            print("     three refusals in %.1f s" % (time.monotonic() - began))
        is_refused(case, leader, small, gzip.compress(text, 1), "SQL whose size nobody knows")
        nothing_stays(case, cluster, small, free)
        status, body = case.load(leader, b"CREATE TABLE little(a); INSERT INTO little VALUES(1);")
        case.check(status == 200, "a small load goes in: %d %s" % (status, body))
    finally:
        for node in case.nodes:
            node.kill_tree()
        disks.remove()


def larger_than_the_own_disk(case):
    refuse_all(case, 1)


def larger_than_the_disk_of_another_member(case):
    refuse_all(case, 3)


def a_backup_larger_than_the_disk_of_a_member(case):
    """The automatic restore says what is missing, and goes on without it where it is told to."""
    disks = Disks(1, case.args.dir)
    try:
        make_files(case)
        config = case.path("restore.json")
        with open(config, "w", encoding="utf-8") as f:
            json.dump({"version": 1, "type": "file", "continue_on_failure": True,
                       "sub": {"dir": os.path.dirname(config), "name": "large.db"}}, f)
        cluster = Cluster(case.args.rqd, 3, case.args.dir, ["-auto-restore", config, *case.args.flag], data_dirs={2: disks.data()[0]})
        case.nodes.extend(cluster)
        cluster.start()
        cluster.wait_ready(60)
        said = [line for node in cluster for line in node.log().splitlines() if "Automatic restore failed: large.db: " in line]
        case.check(len(said) == 1 and re.search(NEEDS, said[0]) is not None, "the journals say %s" % said)
        case.check(query(cluster[0], "SELECT count(*) FROM sqlite_schema") == [(0,)], "the database is empty")
    finally:
        for node in case.nodes:
            node.kill_tree()
        disks.remove()


TESTS = [larger_than_the_own_disk, larger_than_the_disk_of_another_member, a_backup_larger_than_the_disk_of_a_member]

if __name__ == "__main__":
    sys.exit(cases.main(TESTS, Case, cases.arguments(__doc__).parse_args(), lambda test: mounts_missing()))
