#!/usr/bin/env python3
"""Backups of nodes to a real MinIO: a database of some hundred MB in parts, retention, a bucket with versions, restores.

MinIO comes from conda-forge, by micromamba, into .venv/minio; RQ_TEST_MINIO names another one. Without both nothing is
tried. All runs in a network of its own, as object_stores.py.
"""

import contextlib
import json
import os
import shutil
import sqlite3
import subprocess
import sys
import time

import boto3

sys.path.insert(0, os.path.join(os.path.dirname(os.path.abspath(__file__)), ".."))
import cases
from cluster_nodes import ask, document, execute, query, wait_for
from conda_programs import find_program
from backup.object_stores import in_own_network
from rqnode import free_port

KEYS = {"access_key_id": "rq-test", "secret_access_key": "rq-test-secret"}
LARGE_MB = 250


class Case(cases.Case):
    """Has a MinIO of its own, and a bucket."""

    def __init__(self, *arguments):
        super().__init__(*arguments)
        self.folder = subprocess.run(["mktemp", "-d"], check=True, capture_output=True, text=True).stdout.strip()
        port = free_port()
        self.url = "http://127.0.0.1:%d" % port
        with open(os.path.join(self.folder, "minio.log"), "w", encoding="utf-8") as log:
            self.server = subprocess.Popen([self.args.minio, "server", "--quiet", "--address", "127.0.0.1:%d" % port, os.path.join(self.folder, "data")], stdout=log, stderr=log,
                                           env={"PATH": os.environ["PATH"], "HOME": self.folder, "MINIO_ROOT_USER": KEYS["access_key_id"], "MINIO_ROOT_PASSWORD": KEYS["secret_access_key"],
                                                "MINIO_BROWSER": "off", "MINIO_UPDATE": "off"})
        self.s3 = boto3.client("s3", endpoint_url=self.url, region_name="us-east-1", aws_access_key_id=KEYS["access_key_id"], aws_secret_access_key=KEYS["secret_access_key"])
        self.make_bucket()

    def make_bucket(self):
        deadline = time.monotonic() + 60
        while True:
            try:
                self.s3.create_bucket(Bucket="backups")
                return
            except Exception:  # pylint: disable=broad-exception-caught  # it starts: botocore has a class for each way to say so
                if time.monotonic() > deadline or self.server.poll() is not None:
                    raise
                time.sleep(0.1)

    def end(self, failed):
        super().end(failed)
        self.server.terminate()
        self.server.wait()
        shutil.rmtree(self.folder, ignore_errors=True)

    def config(self, key="db.sqlite", **more):
        path = os.path.join(self.folder, "backup.json")
        with open(path, "w", encoding="utf-8") as f:
            json.dump({"version": 1, "type": "s3", "interval": "1h", **more, "sub": {"endpoint": self.url, "force_path_style": True, "bucket": "backups", "path": key, **KEYS}}, f)
        return path

    def run(self, *words):
        return subprocess.run([self.args.rqd, *words], capture_output=True, text=True, timeout=300, check=False)

    def names(self):
        return [o["Key"] for o in self.s3.list_objects_v2(Bucket="backups").get("Contents", [])]


def status_of(node):
    return json.loads(ask(node, "GET", "/status?key=auto_backups").body)


def a_large_database(case):
    config = case.config(no_compress=True)
    node = case.node("n1", "-auto-backup", config)
    node.wait_ready()
    execute(node, "CREATE TABLE t(v)")
    for _ in range(LARGE_MB // 10):
        execute(node, "WITH RECURSIVE n(i) AS (SELECT 1 UNION ALL SELECT i + 1 FROM n WHERE i < 10) INSERT INTO t SELECT randomblob(1000000) FROM n", timeout=120)
    done = case.run("backup-now", node.data_dir)
    case.need(done.returncode == 0, "it is backed up: %s" % done)
    found = case.s3.head_object(Bucket="backups", Key="db.sqlite", PartNumber=1)
    case.check(found["PartsCount"] > LARGE_MB // 6 and found["ContentLength"] == 5 << 20, "in parts: %s" % found)
    case.check(not case.s3.list_multipart_uploads(Bucket="backups").get("Uploads"), "nothing else stays there")
    wait_for("its proof", 120, lambda: json.loads(ask(node, "GET", "/debug/vars").body)["uploader"]["num_proofs_ok"] == 1, 0.2)
    copy = os.path.join(case.folder, "copy.db")
    done = case.run("restore", "--from", config, "--to", copy)
    case.need(done.returncode == 0, "it is restored: %s" % done)
    db = sqlite3.connect(copy)
    summed = "SELECT count(*), sum(length(v)), hex(max(substr(v, 999000))) FROM t"
    case.check([db.execute(summed).fetchone()] == query(node, summed), "with all of its content")
    db.close()


def versions_and_retention(case):
    case.s3.put_bucket_versioning(Bucket="backups", VersioningConfiguration={"Status": "Enabled"})
    node = case.node("n1", "-auto-backup", case.config(interval="300ms", timestamp=True, retention={"count": 2}))
    node.wait_ready()
    execute(node, "CREATE TABLE t(v)")
    for count in range(1, 4):
        execute(node, "INSERT INTO t VALUES(1)")
        wait_for("backup %d" % count, 30, lambda c=count: json.loads(ask(node, "GET", "/debug/vars").body)["uploader"]["num_uploads_ok"] >= c, 0.1)
        time.sleep(1.1)     # a name holds whole seconds
    wait_for("the older ones to go", 30, lambda: len(case.names()) == 2, 0.1)
    def advice():
        done = case.run("doctor", "--json", "--quick", node.data_dir)
        return [c["text"] for c in json.loads(done.stdout)["checks"] if c["check"] == "backup" and c["state"] == "WARNING"]
    found = advice()
    case.check(len(found) == 1 and "keeps old versions" in found[0], "the doctor knows what stays: %s" % found)
    rule = {"ID": "rq", "Status": "Enabled", "Filter": {"Prefix": ""}, "NoncurrentVersionExpiration": {"NoncurrentDays": 1}}
    case.s3.put_bucket_lifecycle_configuration(Bucket="backups", LifecycleConfiguration={"Rules": [rule]})
    case.check(advice() == [], "and that a rule removes it: %s" % advice())
    case.check(node.stop() == 0, "the node stops")
    new = case.node("n2", "-auto-restore", case.config())
    new.wait_ready()
    case.check(query(new, "SELECT count(*) FROM t") == [(3,)], "a new cluster has the newest backup")


def a_continuous_backup_of_named_databases(case):
    """MinIO rejects a key with an empty segment, which other object stores accept."""
    config = case.config(continuous=True)
    node = case.node("n1", "-auto-backup", config)
    node.wait_ready()
    execute(node, "CREATE TABLE t(v)")
    wait_for("a base copy", 60, lambda: any("/base/" in name for name in case.names()), 0.1)
    case.need(ask(node, "PUT", "/databases/shop").status == 201, "a named database")
    document(ask(node, "POST", "/databases/shop/db/execute", ["CREATE TABLE t(v)", "INSERT INTO t VALUES('kept')"]))
    copy = os.path.join(case.folder, "shop.db")

    def restored():
        if case.run("restore", "--from", config, "--database", "shop", "--to", copy).returncode != 0:
            return False
        with contextlib.closing(sqlite3.connect(copy)) as db:
            rows = db.execute("SELECT v FROM t").fetchall() if db.execute("SELECT 1 FROM sqlite_schema WHERE name = 't'").fetchall() else []
        os.unlink(copy)
        return rows == [("kept",)]

    wait_for("the row in the backup", 60, restored, 0.5)
    case.need(case.run("backup-now", node.data_dir).returncode == 0, "a full backup")
    done = case.run("verify-backup", config)
    case.check(done.returncode == 0, "a backup that ends in a log segment is verified: %s" % done)


def paths_that_minio_normalizes(case):
    """MinIO stores "/a/b" as "a/b", and lists nothing for the prefix "/a/"."""
    for i, key in enumerate(("/lead/db.gz", "/top.gz", "//two//db.gz")):
        config = case.config(key, interval="300ms", timestamp=True, continuous=True, retention={"count": 2})
        node = case.node("n%d" % i, "-auto-backup", config)
        node.wait_ready()
        execute(node, "CREATE TABLE t(v)")
        for _ in range(3):
            index = execute(node, "INSERT INTO t VALUES(1)", params="raft_index")["raft_index"]
            wait_for("a backup of " + key, 30, lambda n=node, i=index: int(status_of(n)["last_index"]) >= i, 0.1)
            time.sleep(1.1)     # a name holds whole seconds
        wait_for("retention", 30, lambda: sum(".continuous/" not in name for name in case.names()) == 2, 0.1)
        wait_for("the continuous backup's verification", 30, lambda n=node: status_of(n)["continuous"].get("proven_index"), 0.1)
        case.check(status_of(node)["last_proof_error"] == "" and node.stop() == 0, "%s is verified" % key)
        case.check(case.run("verify-backup", config).returncode == 0 and "Cluster " in case.run("restore", "--from", config, "--list").stdout, "%s is listed" % key)
        copy = os.path.join(case.folder, "copy%d.db" % i)
        done = case.run("restore", "--from", config, "--latest", "--to", copy)
        case.need(done.returncode == 0 and "continuous" in done.stdout, "%s is restored: %s" % (key, done))
        with contextlib.closing(sqlite3.connect(copy)) as db:
            case.check(db.execute("SELECT count(*) FROM t").fetchall() == [(3,)], "with all rows")
        new = case.node("new%d" % i, "-auto-restore", case.config(key, continue_on_failure=True))
        new.wait_ready()
        case.check(query(new, "SELECT count(*) FROM t") == [(3,)] and new.stop() == 0, "-auto-restore finds %s" % key)
        for name in case.names():
            case.s3.delete_object(Bucket="backups", Key=name)


def paths_that_minio_refuses(case):
    for i, key in enumerate(("./db.gz", "a//db.gz", "a/../db.gz")):
        node = case.node("n%d" % i, "-auto-backup", case.config(key, timestamp=True))
        node.wait_ready()
        execute(node, "CREATE TABLE t(v)")
        done = case.run("backup-now", node.data_dir)
        case.check(done.returncode != 0 and 'correct "path"' in done.stderr and node.stop() == 0, "%s is reported: %s" % (key, done))
    node = case.node("root", "-auto-backup", case.config("/", timestamp=True))
    node.wait_ready()
    execute(node, "CREATE TABLE t(v)")
    case.need(case.run("backup-now", node.data_dir).returncode == 0, "MinIO accepts the name with a timestamp")
    wait_for("its verification to fail, as a restore does", 30, lambda: 'correct "path"' in status_of(node)["last_proof_error"], 0.1)


PACKAGE = "minio-server=2025.01.20.14.49.07"
TESTS = [a_large_database, versions_and_retention, a_continuous_backup_of_named_databases, paths_that_minio_normalizes, paths_that_minio_refuses]


def run():
    args = cases.arguments(__doc__).parse_args()
    args.minio, missing = (os.environ["RQ_TEST_MINIO"], None) if os.environ.get("RQ_TEST_NETWORK") == "own" else find_program("minio", PACKAGE, "RQ_TEST_MINIO")
    if args.minio:
        os.environ["RQ_TEST_MINIO"] = args.minio
        missing = in_own_network()
    return cases.main(TESTS, Case, args, lambda test: missing)


if __name__ == "__main__":
    sys.exit(run())
