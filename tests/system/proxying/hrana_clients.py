#!/usr/bin/env python3
"""@libsql/client over HTTP and WebSocket through rq-proxy, while the node in use is killed, paused and cut off.

Partitions need root, for network namespaces. languages.py runs clients_through_the_proxy(), with the packages that it has installed."""

import itertools
import json
import os
import shutil
import signal
import subprocess
import sys
import threading

sys.path.insert(0, os.path.join(os.path.dirname(os.path.abspath(__file__)), ".."))
import cases
import cluster_net
import guide_form
from client_libraries import connections, languages
from client_libraries.clients import Skip, at_least, tool
from cluster_nodes import Cluster, execute as write, processes, query, signal_all, wait_for
from proxying.failover import ALERT, all_healthy
from proxying.hrana_case import Case, node_in_use

LOOPS = 4


class Workload:
    """tests/clients/connection/failover.mjs"""

    def __init__(self, directory, address):
        self.process = subprocess.Popen(["node", "failover.mjs", address], cwd=directory, stdin=subprocess.PIPE, stdout=subprocess.PIPE, text=True)
        self.counts, self.told = [0] * LOOPS, None
        self.reader = threading.Thread(target=self.read)
        self.reader.start()

    def read(self):
        for line in self.process.stdout:
            if line.startswith("{"):
                self.told = json.loads(line)
            else:
                self.counts[int(line)] += 1

    def progress(self, what):
        before = list(self.counts)
        wait_for("every loop continues " + what, 120, lambda: all(now >= then + 4 for now, then in zip(self.counts, before)), 0.05)

    def end(self):
        self.process.stdin.close()
        try:
            self.process.wait(120)
        finally:
            self.process.kill()
            self.reader.join()
        return self.told


def faults(cluster):
    """(name, begin, end); both take the node."""
    def pause(name, number):
        return lambda node: signal_all(processes(node, name), number)

    def isolate(node):
        i = cluster.index(node)
        cluster.network.cut(pair for j in range(len(cluster)) if j != i for pair in ((i, j), (j, i)))

    yield "kill", lambda node: node.kill_tree(), lambda node: node.start()
    for name in ("all", "rq-consensus"):
        yield "pause of " + name, pause(name, signal.SIGSTOP), pause(name, signal.SIGCONT)
    if cluster.network is not None:
        yield "partition", isolate, lambda node: cluster.network.heal()


def faults_of_the_node_in_use(c):
    cluster = Cluster(c.args.rqd, 3, c.args.dir, c.args.flag, cluster_net.Network(3) if cluster_net.inside() else None)
    c.nodes.extend(cluster)
    cluster.start()
    cluster.wait_ready()
    front = c.front(list(cluster), (*ALERT, "-timeout", "100s"))
    write(front, "CREATE TABLE t(id INTEGER PRIMARY KEY, loop, n)", "CREATE INDEX t_loop ON t(loop, n)")
    workload = Workload(c.args.work, front.address())
    try:
        workload.progress("at first")
        for name, begin, end in itertools.chain.from_iterable(faults(cluster) for _ in range(c.args.rounds)):
            node = node_in_use(front, cluster)
            begin(node)
            workload.progress("during a " + name)
            end(node)
            node.wait_ready(120.0)
            workload.progress("after a " + name)
    finally:
        told = workload.end()
    c.check(told["errors"] == [], "failed operations and stale reads: %s" % told["errors"])
    rows = query(front, "SELECT loop, n FROM t ORDER BY loop, id")
    wanted = sorted(map(tuple, told["written"]))
    c.check(rows == wanted, "each acknowledged write once and in order, and no other: %s" % sorted(set(rows) ^ set(wanted)))
    print("%d rows; %d transactions failed with SQLITE_BUSY" % (len(rows), len(told["refused"])))


def clients_through_the_proxy(outer):
    """Each keeps one connection. It survives a kill, and so does a lost transaction's."""
    c = Case(outer.name, outer.args, outer.tally)
    programs, failed = [], outer.tally.failed
    try:
        cluster = c.started(3, ["-transaction-idle-timeout", "10m"])
        front = c.front(list(cluster))
        programs += [connections.Program(name, command, folder, guide_form.url(front, scheme) + "/", cluster[0])
                     for name, command, folder, scheme in connections.READY]
        write(front, *("CREATE TABLE %s(v)" % p.name for p in programs))
        for p in programs:
            c.check(p.runs(*p.begin, p.insert("first"), "commit"), "%s: a transaction: %s" % (p.name, p.refused))
        node = node_in_use(front, cluster)
        node.kill_tree()
        for p in programs:
            c.check(p.runs(*p.begin, p.insert("second"), "commit"), "%s: a transaction after a kill: %s" % (p.name, p.refused))
        node.start()
        all_healthy(front, 3)
        for p in programs:
            c.check(p.runs(*p.begin, p.insert("lost")), "%s: an open transaction: %s" % (p.name, p.refused))
        node_in_use(front, cluster).kill_tree()
        for p in programs:
            c.check(not p.runs(p.insert("lost"), "commit") and "database is locked" in p.refused, "%s: a lost transaction: %s" % (p.name, p.refused))
            p.ask("rollback")
            c.check(p.runs(*p.begin, p.insert("third"), "commit"), "%s: the next transaction: %s" % (p.name, p.refused))
            rows = query(front, "SELECT v FROM %s" % p.name)
            c.check(rows == [("first",), ("second",), ("third",)], "%s: %s" % (p.name, rows))
    finally:
        for p in programs:
            p.end()
        c.end(outer.tally.failed > failed)


def main():
    parser = cases.arguments(__doc__)
    parser.add_argument("--work", default=os.path.join(cases.ROOT, "build/proxy-clients"), help="where packages are kept")
    parser.add_argument("--rounds", type=int, default=1, help="of all faults")
    args = parser.parse_args()
    args.work = os.path.abspath(args.work)
    try:
        at_least(["node", "--version"], (26, 0))
        tool("npm")
    except Skip as e:
        return cases.main((faults_of_the_node_in_use,), Case, args, lambda test, why=str(e): why)
    if not cluster_net.inside():
        os.makedirs(args.work, exist_ok=True)
        languages.javascript(args.work)
        shutil.copy(os.path.join(connections.PROGRAMS, "failover.mjs"), args.work)
        why = cluster_net.missing()
        if why is None:
            cluster_net.enter()
        print("SKIP partitions: %s" % why, flush=True)
    return cases.main((faults_of_the_node_in_use,), Case, args)


if __name__ == "__main__":
    sys.exit(main())
