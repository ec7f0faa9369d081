#!/usr/bin/env python3
"""Benchmark of backups: uploads beside `curl -T` of the same file to the same server, writes while a backup runs, what a
loss of the whole cluster costs with a store that is far away, and restores. See README.md.
"""

import argparse
import json
import os
import shutil
import sqlite3
import statistics
import subprocess
import sys
import tempfile
import threading
import time

HERE = os.path.dirname(os.path.abspath(__file__))
sys.path.insert(0, os.path.join(HERE, "../system"))
sys.path.insert(0, HERE)
from bench import BenchError
from cluster_nodes import execute, wait_for
from object_server import ObjectServer, ServerProcess, SlowWay
from rqnode import HttpFailure, Node, NodeError, exit_on_sigterm

MIB = 1 << 20
CASES = ["upload", "writes", "loss", "restore"]


class Bench:
    """One node, the store of its backups, and a database of random rows, which nothing makes smaller."""

    def __init__(self, args, folder):
        self.args, self.folder = args, folder
        self.objects, self.config = os.path.join(folder, "objects"), os.path.join(folder, "backup.json")
        os.mkdir(self.objects)
        self.server = ObjectServer(self.objects)
        self.node = None

    def start(self, port=None, flags=(), **more):
        self.end()
        with open(self.config, "w", encoding="utf-8") as f:
            json.dump({"version": 1, "type": "s3", "interval": "24h", "verify": False, "no_compress": True, **more,
                       "sub": {"endpoint": "http://127.0.0.1:%d" % (port or self.server.server_port), "force_path_style": True,
                               "bucket": "b", "path": "db", "access_key_id": "any", "secret_access_key": "any"}}, f)
        self.node = Node(self.args.rqd, self.folder, ["-auto-backup", self.config, *flags])
        self.node.start()
        self.node.wait_ready(30)

    def fill(self, mib):
        execute(self.node, "CREATE TABLE filled(id INTEGER PRIMARY KEY, v BLOB)")
        for _ in range(0, mib, 10):
            execute(self.node, "WITH RECURSIVE n(i) AS (SELECT 1 UNION ALL SELECT i + 1 FROM n WHERE i < 1000) "
                               "INSERT INTO filled(v) SELECT randomblob(10400) FROM n", timeout=120)

    def back_up(self):
        begin, cpu = time.monotonic(), cpu_seconds(self.node.find("rq-backup")[0].pid)
        done = subprocess.run(["nice", self.args.rqd, "backup-now", self.node.data_dir], capture_output=True, text=True, check=False)
        if done.returncode != 0:
            raise BenchError(done.stderr)
        return time.monotonic() - begin, cpu_seconds(self.node.find("rq-backup")[0].pid) - cpu

    def end(self):
        if self.node is not None:
            self.node.kill_tree()
            self.node.remove()
        self.node = None


def cpu_seconds(pid):
    with open("/proc/%d/stat" % pid, encoding="ascii") as f:
        return sum(map(int, f.read().rpartition(")")[2].split()[11:13])) / os.sysconf("SC_CLK_TCK")


def peak_mib(pid):
    with open("/proc/%d/status" % pid, encoding="ascii") as f:
        return next(int(line.split()[1]) for line in f if line.startswith("VmHWM")) / 1024


def bench_upload(b):
    with ServerProcess(b.objects) as server:
        upload_beside_curl(b, server.port)
        upload_packed(b, server.port)


def upload_packed(b, port):
    """Rows of text, which a third of their size is left of."""
    b.start(port=port, no_compress=False)
    execute(b.node, "CREATE TABLE filled(id INTEGER PRIMARY KEY, name TEXT, n INT, note TEXT)")
    for _ in range(0, b.args.mib, 10):
        execute(b.node, "WITH RECURSIVE n(i) AS (SELECT 1 UNION ALL SELECT i + 1 FROM n WHERE i < 70000) INSERT INTO filled(name, n, note) "
                        "SELECT 'user' || abs(random() % 1000000000), random() % 1000000, 'x y z x y z x y z x y z x y z x y z ' || random() || hex(randomblob(20)) FROM n",
                timeout=120)
    took, cpu = zip(*(b.back_up() for _ in range(b.args.rounds)))
    size = int(json.loads(b.node.client(10).request("GET", "/status").body)["store"]["sqlite3"]["db_size"])
    mine, packed = statistics.median(took), os.path.getsize(b.server.path("db"))
    print("upload of %.0f MB of text, packed to %.0f MB: %.2f s, %.0f MB/s, CPU of rq-backup %.2f s"
          % (size / 1e6, packed / 1e6, mine, size / mine / 1e6, statistics.median(cpu)), flush=True)


def upload_beside_curl(b, port):
    """In turn: the backup, and curl with the object that came of it, at the priority of rq-backup."""
    b.start(port=port)
    b.fill(b.args.mib)
    b.back_up()
    copy = os.path.join(b.folder, "copy")
    shutil.copy(b.server.path("db"), copy)
    size, ours, theirs, cpu = os.path.getsize(copy), [], [], []
    for _ in range(b.args.rounds):
        took, used = b.back_up()
        ours.append(took)
        cpu.append(used)
        begin = time.monotonic()
        subprocess.run(["nice", "curl", "-sS", "-f", "-o", os.devnull, "-T", copy, "http://127.0.0.1:%d/b/curl" % port], check=True)
        theirs.append(time.monotonic() - begin)
    mine, curl = statistics.median(ours), statistics.median(theirs)
    print("upload of %.0f MB: %.2f s, %.0f MB/s, CPU of rq-backup %.2f s, at most %.0f MiB of memory; curl -T %.2f s, %.0f MB/s: %.0f %% (wanted: 80)"
          % (size / 1e6, mine, size / mine / 1e6, statistics.median(cpu), peak_mib(b.node.find("rq-backup")[0].pid), curl, size / curl / 1e6,
             100 * curl / mine), flush=True)


class Writer:
    """One client that writes rows without a pause, or `rate` of them a second."""

    def __init__(self, node, rate=None):
        self.node, self.rate, self.times, self.over = node, rate, [], threading.Event()
        self.thread = threading.Thread(target=self.write)
        self.thread.start()

    def write(self):
        client, due = self.node.client(60), time.monotonic()
        while not self.over.is_set():
            begin = time.monotonic()
            index = execute(self.node, "INSERT INTO w(v) VALUES(1)", params="raft_index", client=client)["raft_index"]
            self.times.append((begin, time.monotonic(), index))
            if self.rate:
                due += 1 / self.rate
                time.sleep(max(0.0, due - time.monotonic()))
        client.close()

    def end(self):
        self.over.set()
        self.thread.join()
        return self.times


def p99_ms(times):
    return statistics.quantiles([1000 * (end - begin) for begin, end, _ in times], n=100)[98]


def bench_writes(b):
    """In turn: without, and while one backup after the other is made, to a store on another machine."""
    with ServerProcess(b.objects, far=True) as server:
        write_meanwhile(b, server.port)


def write_meanwhile(b, port):
    b.start(port=port)
    b.fill(b.args.mib)
    execute(b.node, "CREATE TABLE IF NOT EXISTS w(id INTEGER PRIMARY KEY, v)")
    found = {False: [], True: []}
    for _ in range(b.args.rounds):
        for with_backup in (False, True):
            writer, until = Writer(b.node), time.monotonic() + b.args.seconds
            while time.monotonic() < until:
                if with_backup:
                    b.back_up()
                else:
                    time.sleep(0.1)
            found[with_backup].append(p99_ms(writer.end()))
    before, during = (statistics.median(found[key]) for key in (False, True))
    print("p99 of a write: %.2f ms, while backups run %.2f ms: %.2f (wanted: at most 1.2)" % (before, during, during / before), flush=True)


def bench_loss(b):
    """How old the oldest write is that the store hasn't got, at any time."""
    way = SlowWay(b.server.server_port, b.args.delay / 2000)
    b.start(port=way.port, continuous=True)
    execute(b.node, "CREATE TABLE w(id INTEGER PRIMARY KEY, v)")
    wait_for("a base copy", 60, lambda: b.server.keys("db.continuous/base/"))
    writer = Writer(b.node, rate=100)
    time.sleep(b.args.seconds)
    times = writer.end()
    wait_for("all of it", 60, lambda: stored_index(b.server) >= times[-1][2])
    there = sorted((when, int(key.split("-")[-2])) for when, key in b.server.arrivals if "/log/" in key)
    lost, at = [], 0
    for _, end, index in times:
        while there[at][1] < index:
            at += 1
        lost.append(there[at][0] - end)
    print("a store %d ms away has a write after %.2f s (median), %.2f s at most (wanted: 2 s)" % (b.args.delay, statistics.median(lost), max(lost)), flush=True)
    way.close()


def stored_index(server):
    return max((int(key.split("-")[-2]) for key in server.keys("db.continuous/log/")), default=0)


def bench_restore(b):
    """As a file, from a packed backup and from one that isn't, and to the folder of a node."""
    for packed in (False, True):
        b.start(no_compress=not packed)
        b.fill(b.args.mib)
        b.back_up()
        for what, target in (("a file", ["--to", os.path.join(b.folder, "restored.db")]), ("a folder", [os.path.join(b.folder, "restored")])):
            begin = time.monotonic()
            subprocess.run([b.args.rqd, "restore", "--from", b.config, *target], check=True, stdout=subprocess.DEVNULL)
            took = time.monotonic() - begin
            if target[0] == "--to":
                size = os.path.getsize(target[1])
                with sqlite3.connect(target[1]) as db:
                    if db.execute("SELECT count(*) FROM filled").fetchone()[0] == 0:
                        raise BenchError("the restored file is empty")
                os.unlink(target[1])
            else:
                shutil.rmtree(target[0])
            print("restore of %.0f MB%s to %s: %.2f s, %.0f MB/s" % (size / 1e6, ", packed," if packed else "", what, took, size / took / 1e6), flush=True)


def main():
    parser = argparse.ArgumentParser(description=__doc__.splitlines()[0])
    parser.add_argument("--rqd", default=os.path.join(HERE, "../../build-package/bin/rqd"))
    parser.add_argument("--cases", default=",".join(CASES), help="of: %(default)s")
    parser.add_argument("--mib", type=int, default=300, help="of the database")
    parser.add_argument("--rounds", type=int, default=5)
    parser.add_argument("--seconds", type=float, default=10, help="of writes")
    parser.add_argument("--delay", type=int, default=100, help="ms to the store and back")
    parser.add_argument("--dir", help="parent of all folders (default: temporary)")
    args = parser.parse_args()
    exit_on_sigterm()

    folder = tempfile.mkdtemp(prefix="rqbench-", dir=args.dir)
    b = Bench(args, folder)
    try:
        for name in args.cases.split(","):
            globals()["bench_" + name](b)
    except (BenchError, HttpFailure, NodeError) as e:
        print("FAIL %s" % e)
        return 1
    finally:
        b.end()
        b.server.shutdown()
        shutil.rmtree(folder, ignore_errors=True)
    return 0


if __name__ == "__main__":
    sys.exit(main())
