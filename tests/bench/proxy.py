#!/usr/bin/env python3
"""rq-proxy against its targets: CPU per request, memory with 1,000 connections, and the pause after a node fails.

Needs wrk. Exits with 1 if a target is missed.
"""

import argparse
import json
import os
import re
import resource
import signal
import statistics
import subprocess
import sys
import threading
import time

HERE = os.path.dirname(os.path.abspath(__file__))
sys.path.insert(0, os.path.join(HERE, "../system"))
from cluster_nodes import Cluster, ask, document, execute, processes, signal_all, wait_for
from rqnode import exit_on_sigterm
from rqproxy import Proxy

INSERT, SELECT = "INSERT INTO t(v) VALUES('fiona')", "SELECT v FROM t WHERE id = 1"


def pipeline(sql):
    return {"requests": [{"type": "execute", "stmt": {"sql": sql}}, {"type": "close"}]}


REQUESTS = {
    "SELECT": ("/db/query", [SELECT]), "INSERT": ("/db/execute", [INSERT]),
    "Hrana SELECT": ("/v2/pipeline", pipeline(SELECT)), "Hrana INSERT": ("/v2/pipeline", pipeline(INSERT)),
}
# The part of the node in use that fails, whether that node holds the write lock, and the target in seconds.
FAULTS = {"kill": ("kill", False, 0.5), "silence": ("all", False, 2.0), "silent consensus": ("rq-consensus", False, 2.0),
          "silence with the write lock": ("all", True, 2.0)}


def report(name, value, unit, target, more=""):
    print("%-44s %7.2f %-3s (target %g)%s %s" % (name, value, unit, target, "" if value <= target else " MISSED", more), flush=True)
    return value <= target


def wrk(server, request, connections, seconds):
    """Returns the number of requests."""
    target, body = REQUESTS[request]
    script = os.path.join(server.work_dir, "request.lua")
    with open(script, "w") as f:
        f.write('wrk.method = "POST"\nwrk.headers["Content-Type"] = "application/json"\nwrk.body = [==[%s]==]\n' % json.dumps(body))
    text = subprocess.run(["wrk", "-t1", "-c%d" % connections, "-d%ds" % seconds, "--timeout", "30s", "-s", script,
                           "http://" + server.address() + target], capture_output=True, text=True, check=True).stdout
    if "Non-2xx" in text or "Socket errors" in text:
        raise SystemExit("requests failed:\n" + text)
    return int(re.search(r"(\d+) requests in", text)[1])


def cpu_us(server, request, args, *groups):
    """Of each group of processes, per request."""
    def used():
        return [sum(member.cpu_seconds_exact() for member in group) for group in groups]
    before = used()
    count = wrk(server, request, args.connections, args.seconds)
    return [(now - then) * 1e6 / count for now, then in zip(used(), before, strict=True)]


def measure_cpu(cluster, proxy, args):
    for request in REQUESTS:
        direct, = cpu_us(cluster.leader(), request, args, cluster)
        own, nodes = cpu_us(proxy, request, args, [proxy], cluster)
        yield report("CPU per %s" % request, own, "us", 60, "nodes: %.0f us, %.2f times as much as directly" % (nodes, nodes / direct))


def measure_memory(_, proxy, args):
    for request in ("INSERT", "Hrana INSERT"):
        proxy.reset_peak()
        wrk(proxy, request, 1000, args.seconds)
        yield report("peak RSS, 1,000 connections, %s" % request, proxy.rss_kib(peak=True) / 1024, "MiB", 16)


def longest_write(cluster, proxy, part, with_lock):
    """The longest time that a client waits for a write while the node in use fails."""
    wait_for("three healthy nodes", 60, lambda: list(proxy.states().values()) == ["healthy"] * 3, 0.1)
    time.sleep(1)
    node, times, is_over = proxy.current(cluster), [], threading.Event()
    paused = processes(node, "all" if part == "kill" else part)

    def write():
        client = proxy.client(60)
        while not is_over.is_set():
            begin = time.monotonic()
            execute(proxy, INSERT, timeout=60, client=client)
            times.append(time.monotonic() - begin)

    writer = threading.Thread(target=write)
    writer.start()
    time.sleep(0.2)
    transaction = document(ask(proxy, "POST", "/db/tx", [INSERT]))["transaction"] if with_lock else None
    signal_all(paused, signal.SIGKILL if part == "kill" else signal.SIGSTOP)
    count = len(times)
    try:
        wait_for("writes", 60, lambda: len(times) > count + 20)
    finally:
        is_over.set()
        writer.join()
    if part == "kill":
        node.kill_tree()
        node.start()
    else:
        signal_all(paused, signal.SIGCONT)
    if transaction:     # or it still holds its node's lock in the next round
        ask(node, "DELETE", "/db/tx/" + transaction)
    return max(times)


def measure_pauses(cluster, proxy, args):
    for name, (part, with_lock, target) in FAULTS.items():
        pauses = [longest_write(cluster, proxy, part, with_lock) for _ in range(args.rounds)]
        yield report("longest pause after %s" % name, max(pauses), "s", target, "median %.2f s" % statistics.median(pauses))


def main():
    parts = {"memory": measure_memory, "cpu": measure_cpu, "pauses": measure_pauses}
    parser = argparse.ArgumentParser(description=__doc__.splitlines()[0])
    parser.add_argument("--rqd", default=os.path.join(HERE, "../../build-package/bin/rqd"))
    parser.add_argument("--only", choices=parts, action="append")
    parser.add_argument("--seconds", type=int, default=5, help="of each load")
    parser.add_argument("--connections", type=int, default=16, help="for the CPU time")
    parser.add_argument("--rounds", type=int, default=10, help="of each fault")
    args = parser.parse_args()
    exit_on_sigterm()
    resource.setrlimit(resource.RLIMIT_NOFILE, (resource.getrlimit(resource.RLIMIT_NOFILE)[1],) * 2)
    cluster = Cluster(args.rqd, 3)
    proxy = Proxy(args.rqd, cluster)
    try:
        cluster.start()
        proxy.start()
        proxy.wait_ready()
        execute(proxy, "CREATE TABLE t(id INTEGER PRIMARY KEY, v)", INSERT)
        met = [ok for name, measure in parts.items() if name in (args.only or parts) for ok in measure(cluster, proxy, args)]
        print("%(requests)d requests, %(retries)d retries, %(failed)d failed, %(outcome_unknown)d unknown" % proxy.status())
        return 0 if all(met) else 1
    finally:
        proxy.remove()
        cluster.remove()


if __name__ == "__main__":
    sys.exit(main())
