#!/usr/bin/env python3
"""Backups of real nodes to an S3 server that checks signatures: with faults between, and with rq-backup killed at each
step. What lies there is whole at any time, and every write comes back.

All runs in a network of its own, as object_stores.py. Needs moto (packaging/build-deps.sh: prepare_venv).
"""

import json
import os
import shutil
import signal
import socket
import subprocess
import sys
import tempfile
import time

import boto3

sys.path.insert(0, os.path.join(os.path.dirname(os.path.abspath(__file__)), ".."))
import cases
from backup import moments, rebuilt_cluster
from cluster_nodes import ask, dump, execute, wait_for
from backup.moments import SMALL, STORED, utc
from backup.object_store_google import GoogleStore
from backup.object_store_proxy import Fault
from backup.object_stores import Stores, in_own_network
from rqnode import Tally, free_port, send_signal

FILL = "WITH RECURSIVE n(i) AS (SELECT 1 UNION ALL SELECT i + 1 FROM n WHERE i < 60) INSERT INTO filled SELECT randomblob(100000) FROM n"
ALL = 1 << 30
# What busy servers, networks and people do to requests.
FAULTS = {
    "500": {"answer": (500, [], "<Error><Code>InternalError</Code></Error>")},
    "throttled": {"answer": (503, [("Retry-After", "1")], "<Error><Code>SlowDown</Code></Error>")},
    "credentials expired": {"answer": (403, [], "<Error><Code>ExpiredToken</Code></Error>")},
    "full": {"answer": (507, [], "<Error><Code>XMinioStorageFull</Code></Error>")},
    "reset": {},
    "reset amid the body": {"take_only": 100},
    "the answer is lost": {"lose_answer": True},
    "slow": {"delay": 1.0},
}


class Case(moments.Case):
    """Its objects are in a bucket, under a name of its own."""

    def __init__(self, name, args, tally):
        super().__init__(name, args, tally)
        self.proxy, self.key = args.stores.proxy, name.replace(" ", "-")
        self.port = self.proxy.server_port

    def write_config(self, **more):
        stores = self.args.stores
        with open(self.config, "w", encoding="utf-8") as f:
            json.dump({"version": 1, "type": "s3", "interval": "1h", "continuous": True, **more,
                       "sub": {"endpoint": "http://127.0.0.1:%d" % self.port, "bucket": "backups", "path": self.key, "force_path_style": True,
                               "access_key_id": stores.access_key_id, "secret_access_key": stores.secret_access_key}}, f)

    def backups(self, node):
        return json.loads(ask(node, "GET", "/status").body)["auto_backups"]

    def wait_stored(self, node, index):
        wait_for("entry %d in the backup" % index, STORED, lambda: self.backups(node).get("continuous", {}).get("stored_index", 0) >= index, 0.05)

    def insert(self, node, value):
        return execute(node, ["INSERT INTO t(v) VALUES(?)", value], params="raft_index")["raft_index"]

    def end(self, failed):
        self.proxy.faults, self.proxy.locked = [], False
        super().end(failed)


def killed_at_each_step(c):
    """The database is so large that it is sent in parts."""
    name, c.key = c.key, "before"
    node, = c.cluster(1, no_compress=True, interval="300ms")
    execute(node, "CREATE TABLE t(id INTEGER PRIMARY KEY, v)", "CREATE TABLE filled(v)", FILL)
    c.key = name
    copy, log, plain = name + ".continuous/base/", name + ".continuous/log/", "/%s?" % name
    steps = [(("POST", copy, "?uploads="), True), (("PUT", copy, "partNumber=2"), False), (("POST", copy, "?uploadId="), True),
             (("PUT", log), False), (("PUT", log), True), (("GET", "prefix="), False), (("HEAD", name), False),
             (("POST", plain + "uploads"), True), (("PUT", plain + "partNumber=1"), False), (("PUT", plain + "partNumber=2"), True),
             (("POST", plain + "uploadId"), False), (("POST", plain + "uploadId"), True)]
    seen = []

    def kill():
        seen.append(bool(node.find("rq-backup")) and send_signal(node.find("rq-backup")[0], signal.SIGKILL))

    def step_is_over():
        c.insert(node, "to be backed up")
        return fault.times == 0

    faults = [Fault(lambda line, parts=parts: all(part in line for part in parts), call=kill, lose_answer=answered) for parts, answered in steps]
    of_base = sum(copy in parts for parts, _ in steps)
    for i, (fault, (parts, _)) in enumerate(zip(faults, steps)):
        c.proxy.faults = faults[i:max(i + 1, of_base)]      # the base is sent only once, and may be complete before the next step
        if i == 0:
            c.write_config(no_compress=True, interval="300ms")
        if i == 0 or parts[0] == "GET":     # it lists what is there when it begins
            wait_for("rq-backup", STORED, lambda: node.find("rq-backup"))
            send_signal(node.find("rq-backup")[0], signal.SIGHUP)
        wait_for(" ".join(parts), STORED, step_is_over, 0.1)
        code, said = c.verify()
        c.check(code == 0 or "not found" in said or "NoSuchKey" in said, "after %s: %s" % (" ".join(parts), said))
    c.check(len(seen) == len(steps) and all(seen), "rq-backup was killed at each step: %s" % seen)
    middle = c.insert(node, "the middle")
    content = dump(node, ("t",), "strong")
    last = c.insert(node, "the last one")
    c.wait_stored(node, last)
    c.check(dump(c.restore("n2", "--to-index", str(middle)), ("t",)) == content, "the middle: other content")
    c.check(dump(c.restore("n3"), ("t",)) == dump(node, ("t",), "strong"), "the latest: other content")
    c.check("has a gap" not in node.log(), "no gap")
    wait_for("the last backup", STORED, lambda: c.backups(node)["lag_entries"] == 0, 0.1)
    code, said = c.verify()
    c.check(code == 0, "the last backup: %s" % said)


def faults_of_every_kind(c):
    """Each for a request of each kind."""
    node, = c.cluster(1, interval="300ms")
    execute(node, "CREATE TABLE t(id INTEGER PRIMARY KEY, v)")
    c.wait_stored(node, c.insert(node, "before"))
    kept = []
    for name, how in FAULTS.items():
        c.proxy.faults = [Fault(part, **how) for part in ("PUT /backups/%s " % c.key, c.key + ".continuous/log/")]
        index = c.insert(node, name)
        wait_for("the faults %s" % name, STORED, lambda: all(f.times == 0 for f in c.proxy.faults), 0.05)
        kept.append((index, dump(node, ("t",), "strong")))
        c.wait_stored(node, index)
        wait_for("the backup after %s" % name, STORED, lambda: c.backups(node)["lag_entries"] == 0, 0.05)
    for i, (index, content) in enumerate(c.random.sample(kept, 2)):
        c.check(dump(c.restore("m%d" % i, "--to-index", str(index)), ("t",)) == content, "entry %d: other content" % index)
    code, said = c.verify()
    c.check(code == 0, "the last backup: %s" % said)
    c.check("has a gap" not in node.log(), "no gap")


def a_gap_is_told(c):
    """Nothing can be stored until more is written than the log may keep."""
    node, = c.cluster(1, [*SMALL, "-raft-snap", "4"], continuous_log_limit=2 << 20)
    execute(node, "CREATE TABLE t(id INTEGER PRIMARY KEY, v)")
    first = c.insert(node, "stored")
    c.wait_stored(node, first)
    c.proxy.faults = [Fault(c.key, times=ALL, **FAULTS["full"])]
    for i in range(16):
        c.insert(node, "x" * 500000)
        if i == 0:    # the newest entries are kept, and a copy may be as of one of them
            amid = time.time()
    c.check(node.log_says("were dropped before the continuous backup had them"), "the journal tells what is dropped")
    c.proxy.faults = []
    c.check(node.log_says("The continuous backup has a gap"), "and that there is a gap")
    c.wait_stored(node, c.insert(node, "the last one"))
    c.check(dump(c.restore("latest"), ("t",)) == dump(node, ("t",), "strong"), "the latest: other content")
    to = os.path.join(node.work_dir, "new")
    code, said = c.command("--to-time", utc(amid), to)
    c.check(code == 1 and "has a gap" in said, "a moment in the gap: %d %s" % (code, said))
    code, said = c.command("--to-index", str(first), to)
    c.check(code == 0 and "entry %d " % first in said, "what is before it: %d %s" % (code, said))


def nothing_goes_before_a_later_copy_is_proven(c):
    """One that can't be read back isn't known to be good, and takes the place of none."""
    def copied():
        return c.backups(node).get("continuous", {})

    def begin_copy(key):
        c.write_config(retention={"count": 1}, encryption_key_file=key)
        send_signal(node.find("rq-backup")[0], signal.SIGHUP)

    keys = [c.new_key("key%d" % i) for i in range(3)]
    node, = c.cluster(1, retention={"count": 1}, encryption_key_file=keys[0])
    c.wait_stored(node, execute(node, "CREATE TABLE t(id INTEGER PRIMARY KEY, v)", params="raft_index")["raft_index"])
    wait_for("the first copy to be proven", STORED, lambda: copied().get("proven_index"), 0.05)
    c.proxy.faults = [Fault("GET /backups/%s.continuous/base/" % c.key, times=ALL, answer=(403, [], "<Error><Code>AccessDenied</Code></Error>"))]
    begin_copy(keys[1])
    wait_for("a copy that isn't proven", STORED, lambda: copied().get("proof_error"), 0.05)
    c.stays("nothing goes", 1, lambda: copied()["removed"] == 0)
    c.proxy.faults = []
    begin_copy(keys[2])
    wait_for("a copy that is, and both others to go", STORED, lambda: copied().get("removed", 0) >= 2, 0.05)


def a_base_backup_that_fails_verification_raises_an_alarm(c):
    """The alarm's remedy, a backup now, ends it, also without another write."""
    def is_raised():
        return b"backup_unproven" in ask(node, "GET", "/status?key=alarms").body

    c.proxy.faults = [Fault("GET /backups/%s.continuous/base/" % c.key, times=ALL, answer=(200, [], "no backup"))]
    node, = c.cluster(1)
    wait_for("the alarm", STORED, is_raised, 0.05)
    c.check(b"\nrq_backup_proof_errors_total 1\n" in ask(node, "GET", "/metrics").body, "the metric behind RqBackupUnproven")
    c.proxy.faults = []
    c.need(subprocess.run([c.args.rqd, "backup-now", node.data_dir], capture_output=True, check=False, timeout=120).returncode == 0, "a backup")
    wait_for("the alarm to end", STORED, lambda: not is_raised(), 0.05)
    c.check(c.backups(node)["continuous"]["proven_index"] > 0 and c.backups(node)["continuous"]["base_copies"] == 2,
            "a new base backup is verified")


def a_backup_that_is_not_listed_fails_verification(c):
    """A restore finds a backup with a timestamp only in the listing."""
    node, = c.cluster(1, continuous=False, timestamp=True)
    execute(node, "CREATE TABLE t(v)")
    for answer, words in (((200, [], "<ListBucketResult></ListBucketResult>"), "does not list it"),
                          ((403, [], "<Error><Code>AccessDenied</Code></Error>"), "cannot be listed"), (None, "")):
        c.proxy.faults = [Fault("list-type=2", times=ALL, answer=answer)] if answer else []
        c.need(subprocess.run([c.args.rqd, "backup-now", node.data_dir], capture_output=True, check=False, timeout=120).returncode == 0, "a backup")
        wait_for("the verdict %r" % words, STORED, lambda w=words: w in (e := c.backups(node)["last_proof_error"]) and bool(e) == bool(w), 0.05)
        c.check((b"backup_unproven" in ask(node, "GET", "/status?key=alarms").body) == bool(words), "the alarm")


def a_silent_store_holds_no_stop_up(c):
    """Amid the copy of another cluster's backup, and amid an upload."""
    for part in ("GET /backups/%s " % c.key, "PUT /backups/"):
        old, = c.cluster(1, interval="300ms", continuous=False)
        execute(old, "CREATE TABLE t(id INTEGER PRIMARY KEY, v)")
        wait_for("a backup", STORED, lambda: c.backups(old)["last_index"] != "0" and c.backups(old)["lag_entries"] == 0, 0.05)
        old.kill_tree()
        fault = Fault(part, delay=60)
        c.proxy.faults = [fault]
        node, = c.cluster(1, interval="300ms", continuous=False)
        execute(node, "CREATE TABLE t(id INTEGER PRIMARY KEY, v)")
        wait_for("silence", STORED, lambda: fault.times == 0, 0.05)
        begin = time.monotonic()
        c.check(node.stop() == 0 and time.monotonic() - begin < 8, "%s: the stop took %.1f s" % (part, time.monotonic() - begin))
        c.proxy.faults = []


def a_silent_store_is_told(c):
    """It takes connections, and answers nothing. The requests to it fail after some minutes only."""
    with socket.create_server(("127.0.0.1", 0), backlog=64) as silent:
        c.port = silent.getsockname()[1]
        node, = c.cluster(1, interval="300ms", continuous=False)
        execute(node, "CREATE TABLE t(id INTEGER PRIMARY KEY, v)")
        told = "has been unreachable"
        wait_for("it in /status", 60, lambda: told in c.backups(node)["last_error"], 0.5)
        c.check(node.log_says(told), "and in the log")
        begin = time.monotonic()
        c.check(node.stop() == 0 and time.monotonic() - begin < 8, "the stop took %.1f s" % (time.monotonic() - begin))


def what_a_store_wants_is_learned_once(c):
    """Its buckets lock objects, and take no part without MD5."""
    c.proxy.locked = True
    node, = c.cluster(1, interval="300ms", continuous=False, no_compress=True)
    execute(node, "CREATE TABLE t(id INTEGER PRIMARY KEY, v)", "CREATE TABLE filled(v)")
    refused = []
    for i in range(3):
        before = c.proxy.with_md5
        execute(node, FILL)
        wait_for("backup %d" % i, STORED, lambda: c.backups(node)["lag_entries"] == 0, 0.05)
        c.check(c.proxy.with_md5 > before, "backup %d was sent" % i)
        refused.append(c.proxy.with_digest - c.proxy.with_md5)
    c.check(refused[0] == refused[2], "it had to say so again: %s" % refused)


def what_was_put_there_by_hand_is_kept(c):
    """It has neither an id nor an owner."""
    stores = c.args.stores
    bucket = boto3.client("s3", endpoint_url="http://127.0.0.1:%d" % c.port, region_name="us-east-1", aws_access_key_id=stores.access_key_id,
                          aws_secret_access_key=stores.secret_access_key)
    bucket.put_object(Bucket="backups", Key=c.key, Body=b"the only copy")
    node, = c.cluster(1, interval="300ms", continuous=False)
    for i in range(3):
        execute(node, "CREATE TABLE t%d(id INTEGER PRIMARY KEY, v)" % i)
        wait_for("backup %d" % i, STORED, lambda: c.backups(node)["last_index"] != "0" and c.backups(node)["lag_entries"] == 0, 0.05)
    kept = [o["Key"] for page in bucket.get_paginator("list_objects_v2").paginate(Bucket="backups") for o in page.get("Contents", ()) if o["Key"].endswith("_%s.kept" % c.key)]
    c.check([bucket.get_object(Bucket="backups", Key=name)["Body"].read() for name in kept] == [b"the only copy"], "it is kept, and rq's own isn't: %s" % kept)


def a_rebuilt_cluster_in_google_storage(c):
    google, account = GoogleStore(free_port()), c.config + ".account"
    with open(account, "w", encoding="utf-8") as f:
        json.dump(google.account(), f)
    place = {"endpoint": google.url, "bucket": "bucket", "credentials_path": account}
    c.write_config = lambda **more: moments.Case.write_config(c, type="gcs", sub=place, **more)
    for test in rebuilt_cluster.IN_ANY_STORE:
        place["name"] = test.__name__
        test(c)
    google.shutdown()


TESTS = [killed_at_each_step, faults_of_every_kind, a_gap_is_told, nothing_goes_before_a_later_copy_is_proven, a_silent_store_holds_no_stop_up, a_silent_store_is_told, what_a_store_wants_is_learned_once,
         a_base_backup_that_fails_verification_raises_an_alarm,
         a_backup_that_is_not_listed_fails_verification, what_was_put_there_by_hand_is_kept, *rebuilt_cluster.IN_ANY_STORE, a_rebuilt_cluster_in_google_storage]


def main():
    parser = cases.arguments(__doc__)
    parser.add_argument("--seed", type=int, default=int(time.time()))
    args = parser.parse_args()
    if why := in_own_network():
        return cases.main(TESTS, Case, args, lambda test: why)
    folder = tempfile.mkdtemp(prefix="rqtest-")
    args.stores = Stores(Tally(), args.rqd, folder)
    try:
        return cases.main(TESTS, Case, args)
    finally:
        args.stores.close()
        shutil.rmtree(folder, ignore_errors=True)


if __name__ == "__main__":
    sys.exit(main())
