#!/usr/bin/env python3
"""Creates of keys at etcd's API, by 16 clients: rq-kine on one node, on three, and on two with a witness, beside etcd.

The rounds take turns, and each figure is the median of its rounds. Needs Go, and Debian's etcd-server.
"""

import json
import os
import statistics
import subprocess
import sys

sys.path.insert(0, os.path.join(os.path.dirname(os.path.abspath(__file__)), "..", "kine"))
from kine_programs import Case, Kine, Program, build, cases, free_port, go_missing, led


def creates(c):
    program, measure = build(), build("creates", "./creates")
    one = c.node("one")
    one.wait_ready()
    three = list(c.started(3))
    full, witness = c.two_and_a_witness()
    served = {}
    for name, nodes, all_nodes in (("one node", [one], [one]), ("three nodes", three, three), ("two and a witness", full, [*full, witness])):
        leader = led(nodes)
        kine = c.run(Kine(program, sorted(nodes, key=lambda n: n is leader), ["-plain"]))     # at a follower, if there is one
        served[name] = kine.url, [kine.cpu_seconds, lambda nodes=all_nodes: sum(n.cpu_seconds() for n in nodes)]
    url, peer = ("http://127.0.0.1:%d" % free_port() for _ in range(2))
    etcd = c.run(Program(os.path.join(one.work_dir, "etcd.log"), [
        "etcd", "--data-dir", os.path.join(one.work_dir, "etcd"), "--listen-client-urls", url, "--advertise-client-urls", url,
        "--listen-peer-urls", peer, "--initial-advertise-peer-urls", peer, "--initial-cluster", "default=" + peer]))
    served["etcd, one node"] = url, [lambda: 0, etcd.cpu_seconds]

    rounds = {name: [] for name in served}
    for _ in range(c.args.rounds):
        for name, (url, clocks) in served.items():
            before = [clock() for clock in clocks]
            found = json.loads(subprocess.check_output([measure, "-etcd", url, "-count", str(c.args.count), "-clients", str(c.args.clients)]))
            rounds[name].append([*found.values(), *((clock() - b) * 1e3 / c.args.count for clock, b in zip(clocks, before))])
    print("%-18s %10s %10s %10s %10s   ms of CPU each: kine, database" % ("", "creates/s", "median ms", "p99 ms", "max ms"))
    for name, found in rounds.items():
        print("%-18s %10.0f %10.1f %10.1f %10.1f %20.3f %9.3f" % (name, *map(statistics.median, zip(*found))))
    print("load: %.1f" % os.getloadavg()[0])


if __name__ == "__main__":
    parser = cases.arguments(__doc__)
    parser.set_defaults(rqd=os.path.join(cases.HERE, "../../build-package/bin/rqd"))
    parser.add_argument("--rounds", type=int, default=3)
    parser.add_argument("--count", type=int, default=4000)
    parser.add_argument("--clients", type=int, default=16)
    sys.exit(cases.main([creates], Case, parser.parse_args(), go_missing))
