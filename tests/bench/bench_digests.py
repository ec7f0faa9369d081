#!/usr/bin/env python3
"""Benchmark of the comparison of content: what it takes of the CPU time of three nodes under writes.
See README.md.
"""

import argparse
import os
import shutil
import sys
import tempfile

HERE = os.path.dirname(os.path.abspath(__file__))
sys.path.insert(0, os.path.join(HERE, "../system"))
sys.path.insert(0, HERE)
from bench import BenchError, execute, numbers, run_wrk, show
from bench_cluster import LEADER, WRK_CASES, Servers, Whole, settled
from cluster_nodes import processes
from rqnode import HttpFailure, NodeError, exit_on_sigterm

THREAD = "rq-digest"
ROW_BYTES, ROWS_AT_A_TIME = 400, 50000
MOST_PERCENT = 2.0


def digest_seconds(cluster):
    """CPU time of the threads that compare content, of all nodes."""
    ticks = 0
    for node in cluster:
        for process in processes(node, "rq-store"):
            for task in os.listdir("/proc/%d/task" % process.pid):
                with open("/proc/%d/task/%s/stat" % (process.pid, task)) as f:
                    name, _, rest = f.read().partition("(")[2].rpartition(")")
                if name == THREAD:
                    ticks += sum(map(int, rest.split()[11:13]))
    return ticks / os.sysconf("SC_CLK_TCK")


def fill(cluster, mib):
    client = cluster.leader().client(120)
    execute(client, ["CREATE TABLE kept(id INTEGER PRIMARY KEY, k INTEGER, v TEXT, x REAL)", "CREATE INDEX kept_k ON kept(k)"])
    for first in range(1, (mib << 20) // ROW_BYTES, ROWS_AT_A_TIME):
        execute(client, [numbers(first, first + ROWS_AT_A_TIME - 1) +
                         "INSERT INTO kept SELECT i, i * 7919 %% 1000003, hex(randomblob(%d)), i + 0.5 FROM n" % (ROW_BYTES * 9 // 20)])


def main():
    parser = argparse.ArgumentParser(description=__doc__.splitlines()[0])
    parser.add_argument("--rqd", default=os.path.join(HERE, "../../build-package/bin/rqd"))
    parser.add_argument("--mib", type=int, default=400, help="of the database")
    parser.add_argument("--cases", default="insert_c64,insert_c1", help="of bench_cluster.py")
    parser.add_argument("--seconds", type=int, default=60)
    parser.add_argument("--dir", help="parent of the data directories (default: temporary)")
    args = parser.parse_args()
    exit_on_sigterm()

    temp = tempfile.mkdtemp(prefix="rqbench-", dir=args.dir)
    servers, missed = Servers("rq", args.rqd, temp, []), 0
    try:
        cluster = servers.cluster(3)
        fill(cluster, args.mib)
        settled(cluster)
        for name in args.cases.split(","):
            role, case = WRK_CASES[name]
            whole = Whole(cluster, role or LEADER)
            before, cpu = digest_seconds(cluster), whole.cpu_seconds()
            result = run_wrk(whole, name, case, args.seconds, temp)
            digests, cpu = digest_seconds(cluster) - before, whole.cpu_seconds() - cpu
            missed += 100 * digests / cpu > MOST_PERCENT
            print("%-12s %s req/s, CPU of all %.2f s, of %s %.2f s: %.2f %%"
                  % (name, show(result["req/s"]), cpu, THREAD, digests, 100 * digests / cpu), flush=True)
    except (BenchError, HttpFailure, NodeError) as e:
        print("FAIL %s" % e)
        missed += 1
    finally:
        servers.kill()
        shutil.rmtree(temp, ignore_errors=True)
    return 1 if missed else 0


if __name__ == "__main__":
    sys.exit(main())
