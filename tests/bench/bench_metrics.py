#!/usr/bin/env python3
"""Benchmark of GET /metrics while 64 connections write and read, alone or in turn with other servers. See README.md."""

import argparse
import os
import statistics
import subprocess
import sys
import tempfile
import time

HERE = os.path.dirname(os.path.abspath(__file__))
sys.path.insert(0, os.path.join(HERE, "../system"))
from cluster_nodes import execute
from rqnode import Node, exit_on_sigterm

PAUSE = 0.05        # seconds between two looks
IDLE = 300          # looks, one after the other, for what one costs
LOAD = """
local n, headers = 0, { ["Content-Type"] = "application/json" }
function request()
  n = n + 1
  if n % 2 == 0 then return wrk.format("POST", "/db/execute", headers, '[["INSERT INTO t(a) VALUES(?)", ' .. n .. ']]') end
  return wrk.format("POST", "/db/query?level=none", headers, '[["SELECT * FROM t WHERE id=?", ' .. n .. ']]')
end
"""


class Server:
    def __init__(self, label, binary, path, folder):
        self.label, self.path = label, path
        self.node = Node(binary, folder)
        self.node.start()
        self.node.wait_ready()
        execute(self.node, "CREATE TABLE t(id INTEGER PRIMARY KEY, a)")
        self.client = self.node.client()
        self.took, self.rates, self.costs = [], [], []

    def look(self):
        begin = time.perf_counter()
        answer = self.client.request("GET", self.path)
        if answer.status != 200 or len(answer.body) < 1000:
            raise SystemExit("%s: %s answered %d, %d bytes" % (self.label, self.path, answer.status, len(answer.body)))
        return (time.perf_counter() - begin) * 1e3

    def measure(self, seconds, script):
        before = self.node.cpu_seconds_exact()
        for _ in range(IDLE):
            self.look()
        self.costs.append((self.node.cpu_seconds_exact() - before) * 1e3 / IDLE)
        with subprocess.Popen(["wrk", "-t1", "-c64", "-d%ds" % (seconds + 1), "-s", script, "http://" + self.node.address()], stdout=subprocess.PIPE, text=True) as wrk:
            time.sleep(0.5)
            until = time.monotonic() + seconds
            while time.monotonic() < until:
                self.took.append(self.look())
                time.sleep(PAUSE)
            told = wrk.communicate()[0]
        if "Non-2xx" in told or "Socket errors" in told:
            raise SystemExit("%s: %s" % (self.label, told))
        self.rates.append(float(told.split("Requests/sec:")[1].split()[0]))


def main():
    parser = argparse.ArgumentParser(description=__doc__)
    parser.add_argument("--rqd", default=os.path.join(HERE, "../../build-package/bin/rqd"))
    parser.add_argument("--older", help="another build of rqd, to compare with")
    parser.add_argument("--peer", help="rqlited, which tells the like under /debug/vars")
    parser.add_argument("--seconds", type=int, default=10)
    parser.add_argument("--rounds", type=int, default=3)
    parser.add_argument("--dir", help="parent of the data directories (default: temporary)")
    args = parser.parse_args()
    exit_on_sigterm()
    servers = []
    with tempfile.TemporaryDirectory(prefix="rqbench-", dir=args.dir) as folder:
        script = os.path.join(folder, "load.lua")
        with open(script, "w", encoding="ascii") as f:
            f.write(LOAD)
        try:
            for label, binary, path in (("rq", args.rqd, "/metrics"), ("older", args.older, "/metrics"), ("peer", args.peer, "/debug/vars")):
                if binary:
                    servers.append(Server(label, binary, path, folder))
            for _ in range(args.rounds):
                for server in servers:
                    server.measure(args.seconds, script)
        finally:
            for server in servers:
                server.node.kill_tree()
                server.node.remove()
    print("%-6s %8s %12s %9s %9s %14s" % ("", "answers", "median ms", "99 % ms", "worst ms", "CPU ms, idle"))
    for s in servers:
        cuts = statistics.quantiles(s.took, n=100)
        print("%-6s %8d %12.2f %9.2f %9.2f %14.2f   beside %.0f requests/s"
              % (s.label, len(s.took), statistics.median(s.took), cuts[98], max(s.took), statistics.median(s.costs), statistics.median(s.rates)))


if __name__ == "__main__":
    main()
