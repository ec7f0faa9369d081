#!/usr/bin/env python3
"""Benchmark of the history: what it costs writes, beside a node without it; an undo; a past state; branches. See README.md."""

import argparse
import concurrent.futures
import contextlib
import itertools
import json
import os
import pathlib
import random
import re
import statistics
import subprocess
import sys
import threading
import time

HERE = os.path.dirname(os.path.abspath(__file__))
sys.path.insert(0, os.path.join(HERE, "../system"))
import costs as counted
from cluster_nodes import ask, execute
from rqnode import Node, exit_on_sigterm

TABLE = "CREATE TABLE t(id INTEGER PRIMARY KEY, n INTEGER, v TEXT)"
FILL = "INSERT INTO t(n, v) WITH RECURSIVE c(i) AS (SELECT 1 UNION ALL SELECT i + 1 FROM c LIMIT %d) SELECT i, hex(randomblob(%d)) FROM c"
WORKLOADS = {"inserts": lambda chance, rows: ["INSERT INTO t(n, v) VALUES(?, ?)", chance.randrange(rows), "%0100x" % chance.getrandbits(400)],
             "hot rows": lambda chance, rows: ["UPDATE t SET n = n + 1 WHERE id = ?", 1 + chance.randrange(100)],
             "random rows": lambda chance, rows: ["UPDATE t SET n = n + 1 WHERE id = ?", 1 + chance.randrange(rows)]}
UNDO_SHAPES = {"integer key": "k INTEGER PRIMARY KEY, u TEXT", "TEXT key, UNIQUE": "k TEXT PRIMARY KEY, u TEXT UNIQUE", "no key": "k INTEGER, u TEXT"}
UNDO_FILL = ("INSERT INTO t WITH RECURSIVE c(i) AS (SELECT %s UNION ALL SELECT i + %s FROM c LIMIT %s) "
             "SELECT i, 'u' || i, i, hex(randomblob(50)) FROM c")
# Each mistake, and a later write to every hundredth row or key.
UNDO_MISTAKES = {"DELETE": ("DELETE FROM t", UNDO_FILL % (100, 100, "%d")),
                 "UPDATE": ("UPDATE t SET n = 0", "UPDATE t SET n = -1 WHERE rowid %% 100 = 0 AND rowid / 100 <= %d")}


def started(args, nodes, history, rows, row_bytes=100):
    node = Node(args.rqd, args.dir)
    nodes.append(node)
    node.start()
    node.wait_ready()
    ask(node, "PUT" if history else "DELETE", "/db/history")
    execute(node, TABLE)
    for done in range(0, rows, 200000):
        execute(node, FILL % (min(rows - done, 200000), row_bytes // 2), params="timeout=10m", timeout=600)
    ask(node, "POST", "/snapshot", timeout=600)
    return node


def written(node):
    """Bytes that the disk has taken, whoever wrote them. What the kernel counts for a process is far more: whole folios."""
    subprocess.run(["sync", "-f", node.data_dir], check=True)
    device = os.stat(node.data_dir).st_dev
    with open("/sys/dev/block/%d:%d/stat" % (os.major(device), os.minor(device)), encoding="ascii") as file:
        return int(file.read().split()[6]) * 512


def write(node, workload, args, count, clients):
    """Returns how long each write took."""
    times = []

    def client(seed):
        connection, chance = node.client(60.0), random.Random(seed)
        for _ in range(count // clients):
            body, began = json.dumps([WORKLOADS[workload](chance, args.rows)]), time.perf_counter()
            answer = connection.request("POST", "/db/execute", body)
            times.append(time.perf_counter() - began)
            assert answer.status == 200 and b"error" not in answer.body, answer.body
        connection.close()
    threads = [threading.Thread(target=client, args=(random.random(),)) for _ in range(clients)]
    for thread in threads:
        thread.start()
    for thread in threads:
        thread.join()
    return times


def costs(args, nodes):
    pair = [started(args, nodes, history, args.rows) for history in (False, True)]
    for workload in WORKLOADS:
        for clients in (1, 16):
            cpu, size = ([], []), [0, 0]
            for _ in range(args.rounds):
                for which, node in enumerate(pair):
                    before = node.cpu_seconds_exact(), written(node)
                    write(node, workload, args, args.writes, clients)
                    ask(node, "POST", "/snapshot", timeout=60)
                    cpu[which].append((node.cpu_seconds_exact() - before[0]) / args.writes * 1e6)
                    size[which] += (written(node) - before[1]) / args.writes / args.rounds
            print("%-12s %2d clients: CPU %4.0f us, with history %.2f times; %6.0f bytes, %.2f times"
                  % (workload, clients, statistics.median(cpu[0]), statistics.median(b / a for a, b in zip(*cpu)), size[0], size[1] / size[0]), flush=True)


def of_the_history(folder):
    """Instructions in the functions by which the store and consensus call on it."""
    lines = "".join(subprocess.run(["callgrind_annotate", "--auto=no", "--threshold=100", path], capture_output=True, text=True, check=True).stdout
                    for path in pathlib.Path(folder).glob("callgrind.*"))
    found = re.findall(r"^ *([\d,]+) .*:(?:history_|capture_|change_log_|row_changes_|applier_tend|applier_forgotten|purge_)", lines, re.M)
    return sum(int(number.replace(",", "")) for number in found)


def instructions(args, _):
    def of_an_insert(history, *reads):
        how = {"history": history, "read": lambda folder: [read(folder) for read in reads]}
        many, life = counted.count(args.rqd, "instructions", "INSERT", counted.MANY, **how)
        few, _ = counted.count(args.rqd, "instructions", "INSERT", counted.FEW, life, **how)
        return [(a - b) / (counted.MANY - counted.FEW) for a, b in zip(many, few)]
    (off, left), (on,) = of_an_insert(False, counted.instructions, of_the_history), of_an_insert(True, counted.instructions)
    print("an INSERT: %.0f instructions, with history %.3f times; switched off, %.0f of them are the history's" % (off, on / off, left))


def timed(node, method, target, body=None):
    began = time.perf_counter()
    answer = ask(node, method, target, body, timeout=600)
    assert answer.status == 200 and b'"error"' not in answer.body, answer.body
    return time.perf_counter() - began, json.loads(answer.body)


def store_peak_mib(node):
    status = pathlib.Path("/proc/%d/status" % node.find("rq-store")[0].pid).read_text(encoding="ascii")
    return int(re.search(r"VmHWM:\s*(\d+)", status)[1]) / 1024


def longest_write(node, table, first, stop):
    """Inserts new rows, one at a time. Returns the seconds that the slowest took."""
    longest = 0
    with contextlib.closing(node.client(600.0)) as client:
        for number in itertools.count(first):
            began = time.perf_counter()
            execute(node, "INSERT INTO %s VALUES(%d, 'u%d', 0, 'later')" % (table, number, number), params="timeout=10m", timeout=600, client=client)
            longest = max(longest, time.perf_counter() - began)
            if stop.wait(0.005):
                return longest


def one_undo(args, nodes, rqd, columns, mistake, has_later_writes):
    """On a new node. Returns the seconds of the undo, those of the longest concurrent write, and rq-store's peak memory."""
    node, stop = Node(rqd, args.dir), threading.Event()
    nodes.append(node)
    node.start()
    node.wait_ready()
    execute(node, "CREATE TABLE t(%s, n INTEGER, v TEXT)" % columns, "CREATE TABLE other(k, u, n, v)")
    for done in range(0, args.undo_rows, 200000):
        timed(node, "POST", "/db/execute?timeout=10m", [UNDO_FILL % (done + 1, 1, min(args.undo_rows - done, 200000))])
    wrong, later = UNDO_MISTAKES[mistake]
    index = timed(node, "POST", "/db/execute?raft_index&timeout=10m", [wrong])[1]["raft_index"]
    if has_later_writes:
        timed(node, "POST", "/db/execute?timeout=10m", [later % (args.undo_rows // 100)])
    ask(node, "POST", "/snapshot", timeout=600)
    node.reset_peak()
    with concurrent.futures.ThreadPoolExecutor() as pool:
        pause = pool.submit(longest_write, node, "t" if has_later_writes else "other", args.undo_rows + 1, stop)
        try:
            took, answer = timed(node, "POST", "/db/undo?timeout=10m&from=%d" % index)
        finally:
            stop.set()
    assert answer["results"][0]["rows_affected"] >= args.undo_rows - has_later_writes * (args.undo_rows // 100), answer["results"][0]
    measured = took, pause.result(), store_peak_mib(node)
    node.kill_tree()
    nodes.pop().remove()
    return measured


def undo(args, nodes):
    builds = [args.rqd, args.peer] if args.peer else [args.rqd]
    print("undo of %d rows, median of %d%s" % (args.undo_rows, args.rounds, ": ours / the peer's = ratio" if args.peer else ""))
    for (shape, columns), mistake, has_later_writes in itertools.product(UNDO_SHAPES.items(), UNDO_MISTAKES, (False, True)):
        runs = [[one_undo(args, nodes, rqd, columns, mistake, has_later_writes) for rqd in builds] for _ in range(args.rounds)]
        cells = []
        for which, (name, unit) in enumerate((("time", "s"), ("longest pause", "s"), ("peak memory", "MiB"))):
            medians = [statistics.median(run[which] for run in of_build) for of_build in zip(*runs)]
            ratio = " = %.2f" % (medians[0] / medians[1]) if args.peer else ""
            cells.append("%s %s %s%s" % (name, " / ".join("%5.*f" % (2 if unit == "s" else 0, median) for median in medians), unit, ratio))
        print("%-16s %-6s %-12s  %s" % (shape, mistake, "later writes" * has_later_writes, "   ".join(cells)), flush=True)


def past(args, nodes):
    rows = args.megabytes * 1024
    node = started(args, nodes, True, rows, 1000)
    index = timed(node, "POST", "/db/execute?raft_index", ["UPDATE t SET n = 0 WHERE id = 1"])[1]["raft_index"]
    for first in range(0, rows, 10000):
        execute(node, "UPDATE t SET n = -1 WHERE id > %d AND id <= %d" % (first, first + 10000), timeout=600)
    times = [timed(node, "GET", "/db/query?as_of=%d&q=SELECT+n+FROM+t+LIMIT+1" % index) for _ in range(5)]
    assert all(answer["results"][0]["values"] == [[0]] for _, answer in times)
    print("%d MiB, each page changed since: first row in %.0f ms" % (args.megabytes, statistics.median(took for took, _ in times) * 1000))


def branches(args, nodes):
    """Each run with branches is compared with the runs without them before and behind it. These two show what chance does."""
    node, made, ratios, chance, tails = started(args, nodes, True, args.rows), [], [], [], []

    def tail():
        ask(node, "POST", "/snapshot", timeout=60)
        return statistics.quantiles(write(node, "random rows", args, args.writes, 4), n=100)[-1]
    tails.append(tail())
    for _ in range(args.rounds):
        answers = [timed(node, "POST", "/db/branches") for _ in range(16)]
        made += [took for took, _ in answers]
        for _, answer in answers:
            timed(node, "POST", "/db/execute?branch=" + answer["branch"], ["UPDATE t SET n = 0 WHERE id < 1000"])
        beside = tail()
        for _, answer in answers:
            timed(node, "DELETE", "/db/branches/" + answer["branch"])
        tails.append(tail())
        ratios.append(beside / statistics.geometric_mean(tails[-2:]))
        chance.append(tails[-1] / tails[-2])
    print("a branch in %.1f ms, %.1f at most; 99th percentile of writes %.1f ms, with 16 branches %.2f times (%.2f to %.2f); two runs without differ by %.2f to %.2f"
          % (statistics.median(made) * 1000, max(made) * 1000, statistics.median(tails) * 1000, statistics.median(ratios), min(ratios), max(ratios), min(chance), max(chance)))


CASES = [costs, instructions, undo, past, branches]


def main():
    parser = argparse.ArgumentParser(description=__doc__.splitlines()[0])
    parser.add_argument("--rqd", default=os.path.join(HERE, "../../build-package/bin/rqd"))
    parser.add_argument("--peer", help="the rqd of another build, with which the case undo compares")
    parser.add_argument("--dir", help="parent of the data directories, on a disk that nobody else writes to")
    parser.add_argument("--cases", default=",".join(case.__name__ for case in CASES))
    parser.add_argument("--rows", type=int, default=500000, help="of the table that is written to")
    parser.add_argument("--undo-rows", type=int, default=1000000, help="that an undo reverts")
    parser.add_argument("--writes", type=int, default=4000, help="of a round")
    parser.add_argument("--rounds", type=int, default=5)
    parser.add_argument("--megabytes", type=int, default=1024, help="of the database of a past state")
    args = parser.parse_args()
    exit_on_sigterm()
    for case in CASES:
        nodes = []
        try:
            if case.__name__ in args.cases.split(","):
                case(args, nodes)
        finally:
            for node in nodes:
                node.kill_tree()
                node.remove()


if __name__ == "__main__":
    main()
