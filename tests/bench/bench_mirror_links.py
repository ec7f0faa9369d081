#!/usr/bin/env python3
"""What mirrors cost on a metered link and on their node, with TLS and a token. Needs root.

The mirror runs in a network namespace. Its bytes are those of all IP packets in both directions, at an MTU of 1,500.
"""

import argparse
import contextlib
import json
import os
import random
import re
import resource
import ssl
import statistics
import subprocess
import sys
import tempfile
import time

HERE = os.path.dirname(os.path.abspath(__file__))
sys.path.insert(0, os.path.join(HERE, "../system"))
import cluster_net
from backup import documents
from backup.mirror_devices import content, mirrored_index
from cluster_nodes import PATIENT, Cluster, ask, document, led, wait_for
from http_api.http_tls import documented_commands
from rqnode import exit_on_sigterm
from slow_link import SlowLink

ROWS = 100_000
BASE = "/databases/shop"
NODES_HOST, RELAY_HOST = cluster_net.SUBNET + str(cluster_net.HUB), cluster_net.SUBNET + "253"
PATIENCE = 300.0
HEADER_BYTES = 52   # IPv4, and TCP with timestamps
HEARTBEAT_S = 55
MONTH_S = 30 * 86400
UP_S, DOWN_S, OUTAGES_MAX = 50, 10, 8


class Deployment:
    """A cluster of one build, with a named database whose owner has a token."""

    def __init__(self, args, rqd, network, undo):
        self.args, self.rqd, self.network, self.undo = args, rqd, network, undo
        self.directory = undo.enter_context(tempfile.TemporaryDirectory(prefix="rqbench-", dir=args.dir))
        self.nodes, self.token = [], None

    def path(self, name):
        return os.path.join(self.directory, name)

    def start(self, size, rows):
        subprocess.run(["sh", "-e", "-c", documented_commands().replace("IP:127.0.0.1", "IP:127.0.0.1,IP:%s,IP:%s" % (NODES_HOST, RELAY_HOST))],
                       cwd=self.directory, check=True, capture_output=True)
        with open(self.path("users.json"), "w") as f:
            json.dump([{"username": "admin", "password": "admin", "perms": ["all"]}], f)
        cluster = Cluster(self.rqd, size, self.args.dir, [*PATIENT, "-auth", f.name, "-join-as", "admin",
                                                          "-http-cert", self.path("http-cert.pem"), "-http-key", self.path("http-key.pem")])
        self.undo.callback(cluster.remove)
        for node in cluster:
            node.command[node.command.index("-http-addr") + 1] += ",%s:%d" % (NODES_HOST, node.http_port)
            node.tls, node.headers = ssl.create_default_context(cafile=self.path("http-ca.pem")), {"Authorization": "Basic YWRtaW46YWRtaW4="}
        cluster.start()
        cluster.wait_ready(PATIENCE)
        self.nodes = list(cluster)
        leader = led(self.nodes)
        wait_for("access control", PATIENCE, lambda: document(ask(leader, "PUT", "/access")))
        self.token = json.loads(ask(leader, "PUT", BASE, {"owner": "shop"}).body)["owner"]["token"]
        documents.load(leader, rows, BASE)
        return leader

    def mirror(self, file, node, host=NODES_HOST, is_metered=True):
        process = subprocess.Popen([*(self.network.prefix(0) if is_metered else []), os.path.join(os.path.dirname(self.rqd), "rqctl"),
                                    "-H", "https://%s:%d%s" % (host, node.http_port, BASE), "-c", self.path("http-ca.pem"), "mirror", file],
                                   env={**os.environ, "RQSQL_TOKEN": self.token}, stdout=subprocess.DEVNULL, stderr=subprocess.DEVNULL)
        self.undo.callback(end, process)
        return process

    def counted(self, group, *names):
        """The sum of these counters of the mirror's namespace."""
        text = subprocess.run([*self.network.prefix(0), "cat", "/proc/net/netstat", "/proc/net/snmp"], capture_output=True, text=True, check=True).stdout
        counters = dict(zip(*(line.split() for line in text.splitlines() if line.startswith(group + ":"))))
        return sum(int(counters[name]) for name in names)

    def carried(self):
        return self.counted("IpExt", "InOctets", "OutOctets")

    def payload(self):
        return self.carried() - HEADER_BYTES * self.counted("Tcp", "InSegs", "OutSegs")

    def cost(self, file, action):
        """The bytes until the file has the log index that the action returns, and the mirror has begun its next wait."""
        before = self.carried()
        wait(file, action())
        time.sleep(0.3)
        return self.carried() - before

    def backup(self, node):
        with open(self.path("backup.db"), "wb") as f:
            f.write(ask(node, "GET", BASE + "/db/backup").body)
        return f.name

    def check_equal(self, file, node):
        if content(file) != content(self.backup(node)):
            sys.exit("bench_mirror_links.py: the mirror differs from the database")


def end(process):
    process.kill()
    process.wait()


def wait(file, index):
    wait_for("index %d in %s" % (index, file), PATIENCE, lambda: mirrored_index(file) >= index)


def first_copy(d):
    """Each outage resets the connection. A mirror that has no file after OUTAGES_MAX outages gets infinity."""
    node, file = d.start(1, ROWS), d.path("app.db")
    index = documents.insert(node, random.Random(1), base=BASE)
    compressed = subprocess.run(["zstd", "-3", "-c", d.backup(node)], capture_output=True, check=True).stdout
    figures = {"the database, MB": os.path.getsize(d.path("backup.db")) / 1e6, "the same with zstd -3, MB": len(compressed) / 1e6}
    link = d.undo.enter_context(SlowLink(round_trip_ms=100, bytes_per_s=d.args.kbit * 125))
    link.host = RELAY_HOST
    link.route(node.http_port)
    before, used = d.carried(), float("inf")
    d.mirror(file, node, RELAY_HOST)
    for second in range(OUTAGES_MAX * (UP_S + DOWN_S)):
        if mirrored_index(file) >= index:
            used = d.carried() - before
            d.check_equal(file, node)
            break
        if second % (UP_S + DOWN_S) in (0, UP_S):
            (link.cut if second % (UP_S + DOWN_S) else link.heal)()
        time.sleep(1)
    return {**figures, "first copy at %d kbit/s with an outage every minute, MB" % d.args.kbit: used / 1e6, "outages": (second + DOWN_S) // (UP_S + DOWN_S)}


def updates(d):
    leader, file, rng, figures = d.start(3, ROWS), d.path("app.db"), random.Random(2), {}
    client = leader.client()
    serving, other = [node for node in d.nodes if node is not leader]
    mirror = d.mirror(file, serving)
    for method, history in (("PUT", ""), ("DELETE", ", without history")):
        document(ask(leader, method, BASE + "/db/history"))
        d.cost(file, lambda: documents.insert(leader, rng, base=BASE))
        figures["one insert%s, kB" % history] = statistics.mean(d.cost(file, lambda: documents.insert(leader, rng, base=BASE)) for _ in range(20)) / 1e3

        end(mirror)
        index = documents.scatter(leader, rng, 1440, ROWS, base=BASE, client=client)
        serving, other = other, serving
        before, payload = d.carried(), d.payload()
        mirror = d.mirror(file, serving)
        d.cost(file, lambda: index)
        figures["1,440 writes from another node%s, MB" % history] = (d.carried() - before) / 1e6
        figures["the same%s, less IP and TCP headers, MB" % history] = (d.payload() - payload) / 1e6

        for what, change in (("", "revision = revision + 1"), (" that makes them longer", "body = json_set(body, '$.%s', 1)" % method)):
            figures["an update of 5%% of the rows%s%s, MB" % (what, history)] = d.cost(
                file, lambda: documents.write(leader, "UPDATE doc SET %s WHERE id %% 20 = 0" % change, base=BASE)) / 1e6
    d.check_equal(file, serving)
    return figures


def idle(d):
    node, file = d.start(1, ROWS), d.path("app.db")
    d.mirror(file, node)
    d.cost(file, lambda: documents.insert(node, random.Random(3), base=BASE))
    time.sleep(5)       # so that the measurement has whole waits
    before, seconds = d.carried(), d.args.waits * HEARTBEAT_S
    time.sleep(seconds)
    return {"an idle month, MB": (d.carried() - before) / seconds * MONTH_S / 1e6}


def fleet(d):
    """Real mirror processes of a small database. A mirror that falls behind combines updates, so the responses are counted too."""
    node, rng, seconds = d.start(1, ROWS // 100), random.Random(4), 30
    directory = d.undo.enter_context(tempfile.TemporaryDirectory(prefix="rqbench-", dir="/dev/shm"))    # real devices don't share the node's disk
    files = [os.path.join(directory, "%d.db" % number) for number in range(d.args.mirrors)]
    client, index = node.client(), documents.insert(node, rng, base=BASE)
    for number, file in enumerate(files):
        d.mirror(file, node, is_metered=False)
        wait(files[max(0, number - 20)], index)

    def write_and_wait():
        index = documents.insert(node, rng, base=BASE, client=client)
        for file in files:
            wait(file, index)

    def responses():
        return sum(map(int, re.findall(r'^rq_http_answers_total\{endpoint="/db/pages".* (\d+)$', ask(node, "GET", "/metrics").body.decode(), re.M)))
    write_and_wait()
    served, used, begin = responses(), node.cpu_seconds(), time.monotonic()
    for second in range(seconds):
        documents.insert(node, rng, base=BASE, client=client)
        time.sleep(max(0.0, begin + second + 1 - time.monotonic()))
    used, served = node.cpu_seconds() - used, responses() - served
    write_and_wait()
    d.check_equal(files[-1], node)
    return {"%d mirrors at one write a second, cores of the node" % len(files): used / seconds, "responses per mirror and write": served / len(files) / seconds,
            "the node's memory (PSS), MiB": node.pss_kib() / 1024}


CASES = {"first_copy": first_copy, "updates": updates, "idle": idle, "fleet": fleet}


def measure(args, rqd, case):
    network = cluster_net.Network(1)
    with contextlib.ExitStack() as undo:
        undo.callback(network.remove)
        # Without segmentation offload, each packet has its own headers, as on a real link.
        for command in (["ip", "addr", "add", RELAY_HOST + "/24", "dev", "rqbr"], ["ip", "link", "set", "rqbr", "gso_max_segs", "1"],
                        ["ip", "-n", network.name(0), "link", "set", "eth0", "gso_max_segs", "1"]):
            subprocess.run(command, check=True)
        return case(Deployment(args, os.path.abspath(rqd), network, undo))


def main():
    parser = argparse.ArgumentParser(description=__doc__.splitlines()[0])
    parser.add_argument("--rqd", default=os.path.join(HERE, "../../build-package/bin/rqd"))
    parser.add_argument("--peer", help="rqd of another build, with its rqctl next to it, to measure in the same run")
    parser.add_argument("--cases", default=",".join(CASES))
    parser.add_argument("--kbit", type=int, default=256, help="the link's speed for the first copy")
    parser.add_argument("--waits", type=int, default=3, help="length of the idle case, in waits of %d s" % HEARTBEAT_S)
    parser.add_argument("--mirrors", type=int, default=1000, help="size of the fleet")
    parser.add_argument("--dir", help="parent of the data directories")
    parser.add_argument("--json", help="file for the results")
    args = parser.parse_args()
    exit_on_sigterm()
    why_not = None if cluster_net.inside() else cluster_net.missing() or cluster_net.enter()
    if why_not:
        sys.exit("bench_mirror_links.py: " + why_not)
    resource.setrlimit(resource.RLIMIT_NOFILE, (resource.getrlimit(resource.RLIMIT_NOFILE)[1],) * 2)
    results = {}
    print("%9s %9s" % ("rq", "peer"))
    for name in args.cases.split(","):
        ours = measure(args, args.rqd, CASES[name])
        theirs = measure(args, args.peer, CASES[name]) if args.peer else {}
        for what, value in ours.items():
            results[what] = {"rq": value, "peer": theirs.get(what)}
            print("%9.3f %9s  %s" % (value, "%.3f" % theirs[what] if what in theirs else "-", what), flush=True)
    if args.json:
        with open(args.json, "w") as out:
            json.dump(results, out, indent=1)


if __name__ == "__main__":
    main()
