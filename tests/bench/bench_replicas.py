#!/usr/bin/env python3
"""What read replicas cost: the leader's time, and bytes on a packet-level link, with IP and TCP headers. Needs root."""

import argparse
import contextlib
import json
import os
import statistics
import subprocess
import sys
import time

HERE = os.path.dirname(os.path.abspath(__file__))
sys.path.insert(0, os.path.join(HERE, "../system"))
import cluster_net
from cluster_nodes import Cluster, ask, document, execute, query, wait_for
from rqnode import Node, exit_on_sigterm
from rqproxy import Proxy

VOTERS = 3
SITE, METERED_SITE, PROXY_SITE = 3, 4, 5     # the numbers of their machines
PATIENCE = 300.0
ETHERNET_BYTES = 14
MONTH_S = 30 * 86400
METERED = ("-raft-contact-interval", "15s")
METERED_PROXY = ("-idle-probe-interval", "1m")


class Deployment:
    """Three nearby voters of one server, and the machines of its sites."""

    def __init__(self, args, binary, network):
        self.args, self.binary, self.network = args, binary, network
        self.is_rq = binary == args.rqd
        self.voters = Cluster(binary, VOTERS, args.dir, network=network)
        self.nodes = list(self.voters)

    def start(self):
        self.voters.start()
        self.voters.wait_ready(PATIENCE)
        execute(self.voters[0], "CREATE TABLE t(id INTEGER PRIMARY KEY, v)")

    def leader(self):
        leaders = [name for name, node in document(ask(self.voters[0], "GET", "/nodes")).items() if node.get("leader")]
        return next(node for node in self.voters if node.node_id in leaders)

    def replica(self, machine, *flags, number=0):
        ports = tuple(port + 10 * number for port in self.network.ports())
        join = ",".join(node.raft_address() for node in self.voters)
        node = Node(self.binary, self.args.dir, ["-raft-non-voter", "-join", join, *flags], "r%d-%d" % (machine, number),
                    self.network.host(machine), ports, self.network.prefix(machine))
        self.nodes.append(node)
        node.start()
        node.wait_ready(PATIENCE)
        return node

    def carried(self, machine):
        """The IP bytes that this machine has sent and received."""
        text = subprocess.run([*self.network.prefix(machine), "ip", "-json", "-stats", "link", "show", "eth0"], capture_output=True,
                              check=True).stdout
        return sum(way["bytes"] - ETHERNET_BYTES * way["packets"] for way in json.loads(text)[0]["stats64"].values())

    def end(self):
        for node in self.nodes:
            node.kill_tree()
            node.remove()


def wait_rows(node, count):
    wait_for("%d rows at %s" % (count, node.node_id), PATIENCE, lambda: query(node, "SELECT count(*) FROM t", "none") == [(count,)], 1)


def transaction_ms(d):
    """The median of transactions half a second apart. rqlite's have one request."""
    leader, times = d.leader(), []
    client = leader.client()
    for _ in range(21):
        time.sleep(0.5)
        begin = time.monotonic()
        if d.is_rq:
            opened = document(ask(leader, "POST", "/db/tx", ["INSERT INTO t(v) VALUES(1)"], client=client))
            document(ask(leader, "POST", "/db/tx/%s/commit" % opened["transaction"], client=client))
        else:
            execute(leader, "INSERT INTO t(v) VALUES(1)", params="transaction", client=client)
        times.append(1000 * (time.monotonic() - begin))
    client.close()
    return statistics.median(times)


def transaction(d):
    alone = transaction_ms(d)
    d.network.distant(SITE, one_way_ms=150, bytes_per_s=0)
    d.replica(SITE)
    return {"a spaced transaction with a replica at 300 ms / without": transaction_ms(d) / alone}


def thin_link(d):
    size = 500_000
    replica = d.replica(SITE)
    wait_rows(replica, 0)
    d.network.distant(SITE, one_way_ms=50, bytes_per_s=125_000)
    time.sleep(3)
    before = d.carried(SITE)
    execute(d.leader(), ["INSERT INTO t(v) VALUES(?)", list(os.urandom(size))])
    wait_rows(replica, 1)
    time.sleep(1)
    return {"bytes for an incompressible write of 500 kB at 1 Mbit/s / its size": (d.carried(SITE) - before) / size}


def idle(d):
    machines = (SITE, METERED_SITE, PROXY_SITE) if d.is_rq else (SITE,)
    d.replica(SITE)
    if d.is_rq:
        d.replica(METERED_SITE, *METERED)
        near = d.replica(PROXY_SITE, *METERED)
        proxy = Proxy(d.binary, [near], d.args.dir, METERED_PROXY, port=4000, prefix=d.network.prefix(PROXY_SITE))
        d.nodes.append(proxy)
        proxy.start()
    for machine in machines:
        d.network.distant(machine, one_way_ms=50, bytes_per_s=0)
    time.sleep(20)
    before = {machine: d.carried(machine) for machine in machines}
    time.sleep(d.args.seconds)
    used = {machine: (d.carried(machine) - before[machine]) / d.args.seconds * MONTH_S / 1e9 for machine in machines}
    figures = {"an idle replica, GB a month": used[SITE]}
    if d.is_rq:
        figures["the same with " + " ".join(METERED)] = used[METERED_SITE]
        figures["an idle proxy at such a site with %s, GB a month" % " ".join(METERED_PROXY)] = used[PROXY_SITE] - used[METERED_SITE]
    return figures


def fleet(d):
    replicas = [d.replica(SITE, number=number) for number in range(d.args.replicas)]
    time.sleep(15)
    leader, seconds = d.leader(), 30
    client = leader.client()
    before, begin = leader.cpu_seconds(), time.monotonic()
    for second in range(seconds):
        execute(leader, "INSERT INTO t(v) VALUES(1)", client=client)
        time.sleep(max(0.0, begin + second + 1 - time.monotonic()))
    used = leader.cpu_seconds() - before
    for replica in replicas:
        wait_rows(replica, seconds)
    return {"the leader's CPU with %d replicas at one write a second, ms a second" % len(replicas): 1000 * used / seconds}


CASES = {"transaction": transaction, "thin_link": thin_link, "idle": idle, "fleet": fleet}


def measure(args, binary, case):
    """The fleet's network has no delay, and so costs no process."""
    network = (cluster_net.Network if case is fleet else cluster_net.PoorNetwork)(PROXY_SITE + 1)
    deployment = Deployment(args, binary, network)
    with contextlib.ExitStack() as undo:
        undo.callback(network.remove if case is fleet else network.close)
        undo.callback(deployment.end)
        deployment.start()
        return case(deployment)


def main():
    parser = argparse.ArgumentParser(description=__doc__.splitlines()[0])
    parser.add_argument("--rqd", default=os.path.join(HERE, "../../build-package/bin/rqd"))
    parser.add_argument("--peer", help="rqlited, to measure in the same run")
    parser.add_argument("--cases", default=",".join(CASES))
    parser.add_argument("--seconds", type=int, default=180, help="of the idle case")
    parser.add_argument("--replicas", type=int, default=100, help="of the fleet")
    parser.add_argument("--dir", help="parent of the data directories")
    parser.add_argument("--json", help="file for the figures")
    args = parser.parse_args()
    exit_on_sigterm()
    why_not = None if cluster_net.inside() else cluster_net.poor_links_missing() or cluster_net.enter()
    if why_not:
        sys.exit("bench_replicas.py: " + why_not)
    figures = {}
    print("%8s %8s" % ("rq", "peer"))
    for name in args.cases.split(","):
        ours = measure(args, args.rqd, CASES[name])
        theirs = measure(args, args.peer, CASES[name]) if args.peer else {}
        for what, figure in ours.items():
            figures[what] = {"rq": figure, "peer": theirs.get(what)}
            print("%8.2f %8s  %s" % (figure, "%.2f" % theirs[what] if what in theirs else "-", what), flush=True)
    if args.json:
        with open(args.json, "w") as out:
            json.dump(figures, out, indent=1)


if __name__ == "__main__":
    main()
