#!/usr/bin/env python3
"""Nodes that are there before what they need: addresses that come after the start, an authority that is no root,
an environment that a platform has filled. In network namespaces, which need root.
"""

import os
import subprocess
import sys
import time

sys.path.insert(0, os.path.join(os.path.dirname(os.path.abspath(__file__)), ".."))
import cases
import cluster_net
from cluster_net import Network
from cluster_nodes import Cluster, execute, query, wait_for


def addresses_come_after_the_start(c):
    """All machines are powered on at once, and the network is last: DHCP, a VPN. Nobody starts anything again."""
    network = Network(3)
    places = ["%s/24" % network.host(i) for i in range(3)]
    for i, place in enumerate(places):
        subprocess.run(["ip", "-n", network.name(i), "addr", "del", place, "dev", "eth0"], check=True)
    cluster = Cluster(c.args.rqd, 3, c.args.dir, c.args.flag, network)
    c.nodes.extend(cluster)
    for node in cluster:                # the port for clients is systemd's, which opens it early, too
        node.command[node.command.index("-http-addr") + 1] = "0.0.0.0:4001"
        node.command[-1:-1] = ["-http-adv-addr", node.address()]
        node.start()
    for node in cluster:
        wait_for("the missing address is told", 20, lambda node=node: "is not assigned to this machine yet" in node.log())
    pids = [node.find("rq-consensus")[0].pid for node in cluster]
    time.sleep(1)
    for i in (2, 0, 1):
        subprocess.run(["ip", "-n", network.name(i), "addr", "add", places[i], "dev", "eth0"], check=True)
        time.sleep(0.5)
    for node in cluster:
        node.wait_ready(60)
    execute(cluster[0], "CREATE TABLE t(a)", "INSERT INTO t VALUES(1)")
    c.check(query(cluster[2], "SELECT a FROM t") == [(1,)], "the cluster that forms is one")
    c.check(pids == [node.find("rq-consensus")[0].pid for node in cluster], "no process had to be started again")


TESTS = [addresses_come_after_the_start]


def main():
    args = cases.arguments(__doc__).parse_args()
    why = cluster_net.missing()
    if why is None and not cluster_net.inside():
        cluster_net.enter()
    return cases.main(TESTS, cases.Case, args, lambda test: why)


if __name__ == "__main__":
    sys.exit(main())
