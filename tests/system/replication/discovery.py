#!/usr/bin/env python3
"""Nodes that find each other in a directory: the real etcd, Consul and dnsmasq, on a host of their own in a network of namespaces.

The directory is restarted, cut off and filled with other addresses meanwhile; a cluster that runs never minds. Consul is tried where
it is installed, or where RQ_TEST_CONSUL names the program. All but LOOPBACK_TESTS need root.
"""

import base64
import json
import os
import shutil
import signal
import ssl
import subprocess
import sys
import tempfile
import threading
import time
import urllib.error
import urllib.request
from http.server import BaseHTTPRequestHandler, ThreadingHTTPServer

sys.path.insert(0, os.path.join(os.path.dirname(os.path.abspath(__file__)), ".."))
import cases
import cluster_net
from cluster_nodes import ask, execute, leader_of, led, query, wait_for
from rqnode import HOST, HttpFailure, free_port, send_signal

NODES, DIRECTORY, FOURTH = 3, 3, 4    # hosts of the network: 0 to 2 have nodes, 3 the directory, 4 one more node
MOVED = "10.77.0.%d"       # second addresses, from 21 on
CONSUL = os.environ.get("RQ_TEST_CONSUL") or shutil.which("consul")
LEASE_S = 30
NETWORK = []


def network():
    if not NETWORK:
        NETWORK.append(cluster_net.Network(FOURTH + 1))
    return NETWORK[0]


class Case(cases.Case):
    """Has one server on the directory's host, and nodes that ask it."""

    def __init__(self, *arguments):
        super().__init__(*arguments)
        self.folder = tempfile.mkdtemp(prefix="rqdirectory-")
        self.server, self.command, self.resolver = None, [], None
        self.host = cluster_net.Network.host(DIRECTORY)

    def end(self, failed):
        self.stop_server()
        if NETWORK:
            network().heal()
        if self.resolver is not None:
            subprocess.run(["umount", self.resolver], check=False)
        if failed and self.command:
            with open(os.path.join(self.folder, "log"), encoding="utf-8", errors="replace") as log:
                print(log.read()[-2000:])
        super().end(failed)
        shutil.rmtree(self.folder, ignore_errors=True)

    def start_server(self, *command, on_loopback=False):
        self.command = list(command) or self.command
        with open(os.path.join(self.folder, "log"), "ab") as log:
            self.server = subprocess.Popen([*(() if on_loopback else network().prefix(DIRECTORY)), *self.command], stdout=log, stderr=log, cwd=self.folder)

    def stop_server(self):
        if self.server is not None:
            self.server.send_signal(signal.SIGKILL)
            self.server.wait()
            self.server = None

    def member(self, i, *flags, start=True):
        return self.node("n%d" % (i + 1), *flags, start=start, host=network().host(i), ports=network().ports(), prefix=network().prefix(i))

    def goes_on(self, nodes, how):
        """Whatever became of the directory: writes succeed, the same node leads, and one that is started again is back."""
        self.stays("writes succeed in a cluster " + how, 2, lambda: execute(nodes[1], "INSERT INTO t VALUES(2)"))
        self.steady("who leads a cluster " + how, 2, lambda: leader_of(nodes).node_id)
        leader = leader_of(nodes)
        again = next(n for n in nodes if n is not leader)
        again.stop()
        again.start()
        self.works(nodes, "a node comes back to a cluster " + how)

    def works(self, nodes, text):
        """One cluster of all of them takes writes."""
        wait_members(nodes[0], len(nodes))
        for node in nodes:
            node.wait_ready(60)
        execute(nodes[-1], "CREATE TABLE IF NOT EXISTS t(a)", "INSERT INTO t VALUES(1)")
        self.check(query(nodes[0], "SELECT count(*) > 0 FROM t") == [(1,)], text)


def members_of(node):
    try:
        return json.loads(ask(node, "GET", "/nodes?nonvoters").body)
    except (HttpFailure, ValueError):
        return {}


def wait_members(node, count):
    def look():
        members = members_of(node)
        return len(members) == count and all(m["reachable"] for m in members.values())
    wait_for("all %d are members, and reachable" % count, 60, look)


def call(method, url, body=None):
    request = urllib.request.Request(url, data=body.encode() if body is not None else None, method=method)
    with urllib.request.urlopen(request, timeout=60) as answer:
        return answer.read().decode()


# --- records -----------------------------------------------------------------------

class Etcd:
    """What stands in etcd."""

    mode = "etcd-kv"

    def __init__(self, case):
        self.url = "http://%s:2379" % case.host
        self.config = json.dumps({"endpoints": [self.url]})
        case.start_server("etcd", "--data-dir", "data", "--listen-client-urls", "http://0.0.0.0:2379", "--advertise-client-urls", self.url)

    def record(self, name):
        """(value, whether a lease keeps it), or None"""
        key = base64.b64encode(("/rqlite/" + name).encode()).decode()
        found = json.loads(call("POST", self.url + "/v3/kv/range", json.dumps({"key": key}))).get("kvs")
        return (json.loads(base64.b64decode(found[0]["value"])), found[0].get("lease", "0") != "0") if found else None


class Consul:
    """What stands in Consul."""

    mode = "consul-kv"

    def __init__(self, case):
        self.url = "http://%s:8500" % case.host
        self.config = json.dumps({"address": case.host + ":8500"})
        self.start(case)

    @staticmethod
    def start(case):
        case.start_server(CONSUL, "agent", "-server", "-bootstrap-expect=1", "-data-dir=data", "-node=c", "-bind=" + case.host, "-client=0.0.0.0")

    def record(self, name):
        try:
            found = json.loads(call("GET", self.url + "/v1/kv/rqlite/" + name))
        except urllib.error.HTTPError as e:
            if e.code == 404:
                return None
            raise
        return json.loads(base64.b64decode(found[0]["Value"])), bool(found[0].get("Session"))


class ConsulDouble(Consul):
    """Something that speaks as Consul's reference says."""

    @staticmethod
    def start(case):
        case.start_server(sys.executable, os.path.join(cases.HERE, "replication/consul_double.py"), "0.0.0.0", "8500", "state")


class LoopbackConsul(Consul):
    """The same double, without a host of its own."""

    def __init__(self, case):
        port = free_port()
        self.url = "http://%s:%d" % (HOST, port)
        self.config = json.dumps({"address": "%s:%d" % (HOST, port)})
        case.start_server(sys.executable, os.path.join(cases.HERE, "replication/consul_double.py"), HOST, str(port), "state", on_loopback=True)


def shows(directory, leader):
    """The record of the leader is this node's."""
    try:
        found = directory.record("leader")
    except (OSError, ValueError):
        return False
    return found and found[0]["id"] == leader.node_id


def by_records(c, make):
    directory = make(c)
    flags = ["-disco-mode", directory.mode, "-disco-config", directory.config]
    nodes = [c.member(i, *flags) for i in range(NODES)]
    c.works(nodes, "three new nodes, started before the directory answers, are one cluster")
    leader = leader_of(nodes)
    wait_for("the leader's record", 20, lambda: shows(directory, leader))
    record, has_lease = directory.record("leader")
    c.check(record == {"id": leader.node_id, "api_addr": "http://" + leader.address(), "addr": leader.raft_address()}, "rqlite's record: %s" % record)
    c.check(has_lease and not directory.record("cluster")[1], "the leader's record has a lease, the cluster's has none")
    said = json.loads(ask(nodes[0], "GET", "/status").body)["disco"]
    c.check(said["mode"] == directory.mode and said["last_error"] == "", "/status: %s" % said)

    network().cut(cluster_net.both_ways([DIRECTORY], range(NODES)))
    c.goes_on(nodes, "that is cut off from its directory")
    before = leader_of(nodes)
    network().cut({(DIRECTORY, nodes.index(before))})       # the leader asks, and hears nothing
    c.goes_on(nodes, "whose leader hears nothing of its directory")
    network().heal()
    before = leader_of(nodes)
    wait_for("the leader's record after the partitions", 60, lambda: shows(directory, before))
    c.stop_server()                                         # a restart, and another leader meanwhile
    before.kill_tree()
    rest = [n for n in nodes if n is not before]
    leader = leader_of(rest)
    execute(rest[0], "INSERT INTO t VALUES(3)")
    c.start_server()
    wait_for("the new leader's record", 60, lambda: shows(directory, leader))

    before.remove()                                         # its data is lost: it comes back as a new node
    c.nodes.remove(before)
    again = c.member(nodes.index(before), *flags)
    wait_members(rest[0], 3)
    again.wait_ready(60)
    c.check(query(again, "SELECT count(*) FROM t WHERE a = 3") == [(1,)], "it has the cluster's data")
    return directory, flags, [*rest, again]


def three_nodes_by_etcd(c):
    by_records(c, Etcd)


def three_nodes_by_consul(c):
    by_records(c, Consul)


def three_nodes_by_a_double_of_consul(c):
    by_records(c, ConsulDouble)


def three_nodes_on_loopback(c):
    directory = LoopbackConsul(c)
    nodes = [c.node("n%d" % (i + 1), "-disco-mode", directory.mode, "-disco-config", directory.config) for i in range(NODES)]
    c.works(nodes, "three new nodes form one cluster")
    wait_for("three voters", 60, lambda: all(sum(m["voter"] for m in members_of(node).values()) == NODES for node in nodes))
    wait_for("the leader's record", 60, lambda: shows(directory, led(nodes)))
    wait_for("the mode in /status", 60, lambda: json.loads(ask(nodes[0], "GET", "/status").body)["disco"]["mode"] == directory.mode)
    old = led(nodes)
    old.kill_tree()
    rest = [node for node in nodes if node is not old]
    wait_for("the next leader's record", 3 * LEASE_S, lambda: shows(directory, led(rest)))
    c.stop_server()
    old.start()
    c.works(nodes, "a node restarts while the directory is down")


def a_cluster_that_is_away_is_not_founded_again(c):
    """Takes as long as a lease."""
    directory = Etcd(c)
    flags = ["-disco-mode", directory.mode, "-disco-config", directory.config]
    first = c.member(0, *flags)
    first.wait_ready(60)
    wait_for("its record", 20, lambda: shows(directory, first))
    first.stop()
    wait_for("the record goes with its lease", 3 * LEASE_S, lambda: directory.record("leader") is None)
    other = c.member(1, *flags)
    c.check(other.log_says("If that cluster is gone for good, remove the key /rqlite/cluster"), "a new node waits, and says for what")
    c.check(members_of(other) == {}, "it has founded nothing")
    first.start()
    wait_members(first, 2)


def a_directory_that_lost_its_records(c):
    """A new node starts just after the loss. It joins; and while the cluster has no leader, it waits."""
    directory = Etcd(c)
    flags = ["-disco-mode", directory.mode, "-disco-config", directory.config]

    def lose_records():
        everything = base64.b64encode(b"\0").decode()
        call("POST", directory.url + "/v3/kv/deleterange", json.dumps({"key": everything, "range_end": everything}))

    first = c.member(0, *flags)
    first.wait_ready(60)
    wait_for("its record", 20, lambda: shows(directory, first))
    lose_records()
    second = c.member(1, *flags)
    c.works([first, second], "the new node joins the cluster that runs")
    leader = leader_of([first, second])
    leader.kill_tree()
    lose_records()
    third = c.member(2, *flags)
    wait_for("the member that is left restores the record", 60, lambda: directory.record("cluster"))
    c.check(directory.record("cluster")[0]["id"] != third.node_id, "a new node has bootstrapped a second cluster")
    leader.start()
    c.works([first, second, third], "it joins when the cluster is back")


def etcd_with_tls_and_a_user(c):
    """As docs/clusters.md has it. What etcd gave for the password is void once it was started again."""
    cert, key = os.path.join(c.folder, "etcd.pem"), os.path.join(c.folder, "etcd.key")
    subprocess.run(["openssl", "req", "-x509", "-newkey", "ec", "-pkeyopt", "ec_paramgen_curve:P-256", "-nodes", "-subj", "/CN=etcd", "-days", "2",
                    "-addext", "subjectAltName=IP:%s,IP:127.0.0.1" % c.host, "-keyout", key, "-out", cert], check=True, capture_output=True)
    url = "https://%s:2379" % c.host
    c.start_server("etcd", "--data-dir", "data", "--listen-client-urls", "https://0.0.0.0:2379", "--advertise-client-urls", url,
                   "--cert-file", cert, "--key-file", key)
    secure = ssl.create_default_context(cafile=cert)

    def ask_etcd(path, **body):
        request = urllib.request.Request(url + "/v3/" + path, data=json.dumps(body).encode())
        with urllib.request.urlopen(request, timeout=5, context=secure) as answer:
            return answer.read()

    def is_up():
        try:
            return ask_etcd("maintenance/status")
        except OSError:
            return None
    wait_for("etcd answers", 30, is_up)
    text = lambda word: base64.b64encode(word.encode()).decode()
    ask_etcd("auth/role/add", name="rq")
    ask_etcd("auth/role/grant", name="rq", perm={"permType": "READWRITE", "key": text("/shop/"), "range_end": text("/shop0")})
    for name, role in (("root", "root"), ("rq", "rq")):
        ask_etcd("auth/user/add", name=name, password="open $sesame")
        ask_etcd("auth/user/grant", user=name, role=role)
    ask_etcd("auth/enable")

    config = os.path.join(c.folder, "etcd.json")
    with open(config, "w", encoding="utf-8") as f:
        json.dump({"endpoints": [url], "username": "rq", "password": "$ETCD_PASSWORD", "tls_config": {"ca_file": cert}}, f)
    os.environ["ETCD_PASSWORD"] = "open $sesame"
    flags = ["-disco-mode", "etcd-kv", "-disco-key", "shop", "-disco-config", config]
    nodes = [c.member(i, *flags) for i in range(2)]
    c.works(nodes, "two nodes are one cluster")
    c.stop_server()
    c.start_server()
    program = os.path.join(os.path.dirname(c.args.rqd), "rq-discovery")

    def said():
        return subprocess.run([program, "look", *flags, c.folder], capture_output=True, text=True, timeout=30, check=False).stdout
    wait_for("the leader is told after etcd was started again", 60, lambda: "the leader is at" in said())
    wait_for("both nodes reach etcd again", 60, lambda: all(json.loads(ask(n, "GET", "/status").body)["disco"]["last_error"] == "" for n in nodes))
    os.environ["ETCD_PASSWORD"] = "another"
    c.check("refuses" in said() and "another" not in said(), "a wrong password is told: %s" % said())


# --- names -----------------------------------------------------------------------------

def serve_names(c, addresses, *more):
    """dnsmasq with these addresses of db.test, in place of what it has said before."""
    c.stop_server()
    names = ["--host-record=db.test,%s" % a for a in addresses]
    c.start_server("dnsmasq", "--keep-in-foreground", "--no-resolv", "--no-hosts", "--conf-file=/dev/null", "--pid-file=", "--user=root", "--log-facility=-",
                   "--local=/test/", *names, *more)


def use_names(c):
    """All programs here ask that server, and no other."""
    path = os.path.join(c.folder, "resolv.conf")
    with open(path, "w", encoding="utf-8") as f:
        f.write("nameserver %s\noptions timeout:1 attempts:1\n" % c.host)
    resolver = os.path.realpath("/etc/resolv.conf")
    subprocess.run(["mount", "--bind", path, resolver], check=True)
    c.resolver = resolver


def three_nodes_by_dns(c):
    use_names(c)
    config = os.path.join(c.folder, "disco.json")
    with open(config, "w", encoding="utf-8") as f:
        f.write('{"name": "${DB_NAME}"}')
    os.environ["DB_NAME"] = "db.test"
    flags = ["-disco-mode", "dns", "-disco-config", config, "-bootstrap-expect", "3"]
    nodes = [c.member(i, *flags) for i in range(NODES)]      # before there is a name server
    c.check(nodes[0].log_says("DNS gives no address for db.test"), "no answer is told")
    serve_names(c, [network().host(0)])                      # addresses come one after the other
    time.sleep(1)
    serve_names(c, [network().host(i) for i in range(NODES)])
    c.works(nodes, "three nodes found a cluster once all names are there")
    network().cut(cluster_net.both_ways([DIRECTORY], range(NODES)))
    c.goes_on(nodes, "that is cut off from its name server")
    network().heal()
    c.stop_server()
    c.goes_on(nodes, "whose name server is down")

    for node in nodes:                                       # all addresses change
        node.stop()
    serve_names(c, [MOVED % (21 + i) for i in range(NODES)])
    for i, node in enumerate(nodes):
        subprocess.run(["ip", "-n", network().name(i), "addr", "add", MOVED % (21 + i) + "/24", "dev", "eth0"], check=True)
        node.command = [word.replace(node.host + ":", MOVED % (21 + i) + ":") for word in node.command]
        node.host = MOVED % (21 + i)
        node.start()
    c.works(nodes, "a cluster whose addresses have all changed finds itself")


def a_restarted_consensus_gets_the_addresses_again(c):
    """The nodes cannot meet until both have restarted rq-consensus, which keeps addresses only in memory."""
    use_names(c)
    serve_names(c, [network().host(i) for i in range(2)])
    network().cut(cluster_net.both_ways([0], [1]))
    nodes = [c.member(i, *names_flags(2)) for i in range(2)]
    for node, other in zip(nodes, reversed(nodes)):
        c.need(node.log_says("All services are running") and node.log_says(other.raft_address()), "the other node is found")
    before = [proc.pid for node in nodes for proc in node.find("rq-discovery")]
    for node in nodes:
        killed = node.find("rq-consensus")[0]
        send_signal(killed, signal.SIGKILL)
        wait_for("another rq-consensus", 60, lambda node=node, killed=killed: any(p.pid != killed.pid for p in node.find("rq-consensus")))
    network().heal()
    c.works(nodes, "the nodes form a cluster")
    c.check(len(before) == 2 and before == [proc.pid for node in nodes for proc in node.find("rq-discovery")], "rq-discovery kept running")


def nodes_by_srv_records(c):
    """The answer is too long for a datagram, and most of its targets don't exist."""
    use_names(c)
    records = ["--srv-host=_rqlite._tcp.db.test,%s.test,%d" % (name, cluster_net.RAFT_PORT)
               for name in ["n1", "n2", *("a-host-with-a-long-name-that-is-gone-%02d" % i for i in range(20))]]
    hosts = ["--host-record=n%d.test,%s" % (i + 1, network().host(i)) for i in range(2)]
    serve_names(c, [], *records, *hosts)
    flags = ["-disco-mode", "dns-srv", "-disco-config", '{"name": "db.test"}']
    nodes = [c.member(i, *flags, "-bootstrap-expect", "2") for i in range(2)]
    c.works(nodes, "two nodes found a cluster")
    c.works([*nodes, c.member(2, *flags, "-raft-non-voter")], "a read replica joins it")


def a_join_by_dns_on_loopback(c):
    """The name is numeric, so no name server is asked."""
    first = c.node("n1")
    first.wait_ready(60)
    second = c.node("n2", "-disco-mode", "dns", "-disco-config", json.dumps({"name": HOST, "port": first.raft_port}), "-raft-non-voter")
    c.works([first, second], "a read replica joins the node that it has found")


def names_flags(expect):
    return ["-disco-mode", "dns", "-disco-config", '{"name": "db.test"}', "-bootstrap-expect", str(expect)]


def form_with(c, nodes, expect):
    """As their log says: they are started again with another -bootstrap-expect."""
    for node in nodes:
        node.stop()
        node.command[node.command.index("-bootstrap-expect") + 1] = str(expect)
    for node in nodes:
        node.start()
    c.works(nodes, "%d nodes form a cluster once -bootstrap-expect says so" % len(nodes))


def one_after_the_other(c):
    """Each expects only itself. Every address can be bound to, as keepalived and HAProxy want it."""
    use_names(c)
    for i in range(NODES):
        subprocess.run([*network().prefix(i), "sh", "-c", "echo 1 >/proc/sys/net/ipv4/ip_nonlocal_bind"], check=True)
    wrong = subprocess.run([*network().prefix(0), c.args.rqd, "doctor", "-node-id", "n1", "-http-addr", "127.0.0.1:4001",
                            "-raft-addr", network().host(1) + ":4002", os.path.join(c.folder, "none")], capture_output=True, text=True, timeout=60, check=False)
    c.check("-raft-addr %s:4002 is not currently an address of this machine" % network().host(1) in wrong.stdout, "rqd doctor doesn't see a wrong address: %s" % wrong.stdout)
    nodes = []
    for i in range(NODES):
        serve_names(c, [network().host(k) for k in range(i + 1)])
        nodes.append(c.member(i, *names_flags(1)))
        nodes[-1].wait_ready(60)
    c.works(nodes, "the first one founds a cluster, and the others join it")


def all_at_once(c):
    """Each expects only itself: none founds a cluster, and all say what to set."""
    use_names(c)
    serve_names(c, [network().host(i) for i in range(NODES)])
    nodes = [c.member(i, *names_flags(1)) for i in range(NODES)]
    for node in nodes:
        c.check(node.log_says("3 nodes are there, and -bootstrap-expect says 1"), "%s says what to set" % node.node_id)
    c.check(not any(members_of(node) for node in nodes), "none has founded a cluster")
    form_with(c, nodes, NODES)


def halves_that_are_cut_off(c):
    """Each half has as many nodes as a cluster is to have."""
    use_names(c)
    hosts = (0, 1, 2, FOURTH)
    serve_names(c, [network().host(i) for i in hosts])
    network().cut(cluster_net.both_ways([0, 1], [2, FOURTH]))
    nodes = [c.member(i, *names_flags(2)) for i in hosts]
    for node in nodes:
        c.check(node.log_says("nothing is known of 10.77.0."), "%s says whom it doesn't reach" % node.node_id)
    network().heal()
    for node in nodes:
        c.check(node.log_says("4 nodes are there, and -bootstrap-expect says 2"), "%s says what to set" % node.node_id)
    c.check(not any(members_of(node) for node in nodes), "none has founded a cluster")
    form_with(c, nodes, len(hosts))


# --- without a directory -----------------------------------------------------------------

def one_node_becomes_three(c):
    """As docs/clusters.md says: first with the defaults of one machine; and the same flags for all, as Kubernetes gives them."""
    first = c.member(0, start=False)
    flags = first.command.index("-node-id")
    first.command[flags + 1] = first.node_id = "localhost:4002"
    first.command, whole = [*first.command[:flags], first.command[-1]], first.command
    first.start()
    wait_for("it runs on the defaults", 30, lambda: first.log_says("All services are running"))
    first.stop()
    first.command = whole                                   # another node can reach it now
    first.start()
    first.wait_ready(60)
    execute(first, "CREATE TABLE t(a)", "INSERT INTO t VALUES(7)")
    second = c.member(1, "-join", first.raft_address())
    c.works([first, second], "a second node joins the first")
    second.stop()
    first.stop()
    join = ",".join("%s:%d" % (network().host(i), cluster_net.RAFT_PORT) for i in range(NODES))
    flags = ["-bootstrap-expect", "3", "-join", join]
    second.command = [*second.command[:-3], *flags, second.command[-1]]
    first.command = [*first.command[:-1], *flags, first.command[-1]]
    third = c.member(2, *flags)                             # the new one may be there first
    first.start()
    second.start()
    c.works([first, second, third], "a third joins where all are named")
    c.check(query(third, "SELECT a FROM t WHERE a = 7") == [(7,)], "the first node's data is there")


def pods_with_names(c):
    """As Kubernetes runs them: each listens everywhere, is known by a name that comes late, and has another address when it comes back."""
    use_names(c)
    join = ",".join("rq-%d.nodes.test:4002" % i for i in range(NODES))
    nodes = []
    for i in range(NODES):
        node = c.member(i, "-bootstrap-expect", "3", "-join", join, "-raft-adv-addr", "rq-%d.nodes.test:4002" % i,
                        "-http-adv-addr", "rq-%d.nodes.test:4001" % i, start=False)
        node.command = [word.replace(node.host + ":", "0.0.0.0:") for word in node.command]
        node.start()
        nodes.append(node)
    time.sleep(1)
    addresses = [network().host(i) for i in range(NODES)]

    def serve():
        serve_names(c, [], *("--host-record=rq-%d.nodes.test,%s" % (i, a) for i, a in enumerate(addresses)))
    serve()
    c.works(nodes, "pods found a cluster")
    c.stop_server()
    c.stays("writes succeed while nobody knows the pods' names", 3, lambda: execute(nodes[1], "INSERT INTO t VALUES(2)"))
    back = nodes[1]
    back.stop()
    addresses[1] = back.host = MOVED % 32
    for change in (["del", network().host(1)], ["add", addresses[1]]):
        subprocess.run(["ip", "-n", network().name(1), "addr", change[0], change[1] + "/24", "dev", "eth0"], check=True)
    serve()
    back.start()
    c.works(nodes, "one that comes back elsewhere is found")
    for change in (["del", addresses[1]], ["add", network().host(1)]): # for the cases behind this one
        subprocess.run(["ip", "-n", network().name(1), "addr", change[0], change[1] + "/24", "dev", "eth0"], check=True)


# --- answers that are wrong ---------------------------------------------------------------

ANSWERS = {
    "empty": (200, ""),
    "HTML": (200, "<html>Sign in</html>"),
    "another JSON": (200, '{"a": 1}'),
    "a list that goes on elsewhere": (200, '[]'),
    "an error": (500, "No cluster leader"),
    "no permission": (403, "Permission denied"),
    "a value that is no base64": (200, '[{"Value": "?"}]'),
    "a value of somebody else": (200, '[{"Value": "aGVsbG8="}]'),
}


def wrong_answers_are_told(c):
    """By the question that rqd doctor asks, too."""
    answer = {}

    class Handler(BaseHTTPRequestHandler):
        def do_GET(self):   # pylint: disable=invalid-name
            status, text = answer["now"]
            self.send_response(status)
            self.send_header("Content-Length", str(len(text)))
            self.end_headers()
            self.wfile.write(text.encode())

        def log_message(self, format, *args):   # pylint: disable=redefined-builtin
            pass

    server = ThreadingHTTPServer(("127.0.0.1", 0), Handler)
    threading.Thread(target=server.serve_forever, daemon=True).start()
    program = os.path.join(os.path.dirname(c.args.rqd), "rq-discovery")
    for name, what in ANSWERS.items():
        answer["now"] = what
        done = subprocess.run([program, "look", "-disco-mode", "consul-kv", "-disco-config", json.dumps({"address": "127.0.0.1:%d" % server.server_port}), c.folder],
                              capture_output=True, text=True, timeout=30, check=False)
        c.check(done.returncode == 1 and len(done.stdout) > 20 and done.stdout.count("\n") == 1, "%s: %d %r" % (name, done.returncode, done.stdout))
    server.shutdown()


LOOPBACK_TESTS = [three_nodes_on_loopback, a_join_by_dns_on_loopback, wrong_answers_are_told]
TESTS = [one_node_becomes_three, three_nodes_by_etcd, a_directory_that_lost_its_records, etcd_with_tls_and_a_user, three_nodes_by_consul, three_nodes_by_a_double_of_consul, three_nodes_by_dns, one_after_the_other, all_at_once, halves_that_are_cut_off, a_restarted_consensus_gets_the_addresses_again, nodes_by_srv_records, pods_with_names, a_cluster_that_is_away_is_not_founded_again]


def main():
    parser = cases.arguments(__doc__)
    parser.add_argument("--long", action="store_true", help="also what waits for the end of a lease")
    args = parser.parse_args()
    why = cluster_net.enter_for(TESTS, args.only)
    if why is None:
        network()

    def skip(test):
        if test is three_nodes_by_consul and not CONSUL:
            return "no consul here"
        if test is a_cluster_that_is_away_is_not_founded_again and not args.long and not args.only:
            return "takes as long as a lease: --long"
        return why if test in TESTS else None
    return cases.main(LOOPBACK_TESTS + TESTS, Case, args, skip)


if __name__ == "__main__":
    sys.exit(main())
