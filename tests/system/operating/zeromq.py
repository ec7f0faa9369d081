#!/usr/bin/env python3
"""ZeroMQ clients at the sockets of a running node's services: what they may ask, and that nothing they do harms the node. Services
of version 0.1 beside those of today, as they are while a node is upgraded.

Needs pyzmq (.venv has it).
"""

import itertools
import json
import os
import re
import shutil
import signal
import socket
import struct
import subprocess
import sys
import tempfile
import time

import zmq

sys.path.insert(0, os.path.join(os.path.dirname(os.path.abspath(__file__)), ".."))
import cases
from cluster_nodes import execute, query, wait_for
from rqnode import Node, send_signal
from replication.upgrade import RELEASED, build_released

WIRE = os.path.join(cases.ROOT, "docs/internals/wire.md")
SERVICES = ("rq-consensus", "rq-store", "rq-gateway")
STATUS_GET, STATUS, PROPOSE = 2, 3, 16
HELLO_SECONDS = 10


def envelope(kind, number):
    return struct.pack("<HQ", kind, number)


def path_of(node, service):
    return os.path.join(node.data_dir, "run", service + ".sock")


class Peer:
    """A ZeroMQ socket, connected to a service."""

    def __init__(self, node, service, kind=zmq.DEALER, **options):
        self.socket = zmq.Context.instance().socket(kind)
        self.numbers = itertools.count(1000)
        self.socket.linger = 0
        self.socket.rcvtimeo = self.socket.sndtimeo = 30000
        for name, value in options.items():
            setattr(self.socket, name, value)
        self.socket.connect("ipc://" + path_of(node, service))

    def __enter__(self):
        return self

    def __exit__(self, *_):
        self.socket.close()

    def status(self, number=1):
        """What the service says of itself. An answer to an earlier question is passed over: it may have been lost, or not."""
        try:
            self.socket.send(envelope(STATUS_GET, number))
            while True:
                head, body, document = self.socket.recv_multipart()
                if head == envelope(STATUS, number):
                    return json.loads(document) if body == b"" else None
        except zmq.Again:
            raise TimeoutError("no answer to question %d" % number) from None

    def is_answered(self):
        try:
            return self.status(next(self.numbers)) is not None
        except TimeoutError:
            return False


def started(c, *flags, **more):
    node = c.node("n1", *flags, **more)
    node.wait_ready()
    execute(node, "CREATE TABLE t(x)")
    return node


def the_example_of_the_manual(c):
    node = started(c)
    with open(WIRE, encoding="utf-8") as f:
        examples = re.findall(r"```python\n(.*?)```", f.read(), re.S)
    c.need(len(examples) == 1 and "/run/rq/" in examples[0], "one example is in docs/internals/wire.md")
    c.check(len(examples[0].strip().splitlines()) <= 10, "it has ten lines")
    code = examples[0].replace("/run/rq/", node.data_dir + "/run/")
    done = subprocess.run([sys.executable, "-c", code], capture_output=True, text=True, timeout=60, check=False)
    c.need(done.returncode == 0, "it fails: %s" % done.stderr[-500:])
    c.check(json.loads(done.stdout)["raft"]["state"] == "Leader", "it prints %s" % done.stdout[:200])


def every_socket_type_gets_the_status(c):
    node = started(c)
    for service, key in (("store", "applied_index"), ("consensus", "raft")):
        for kind, options in ((zmq.REQ, {}), (zmq.REQ, {"req_correlate": 1, "req_relaxed": 1}), (zmq.DEALER, {}), (zmq.DEALER, {"heartbeat_ivl": 5, "heartbeat_timeout": 60000})):
            with Peer(node, service, kind, **options) as peer:
                found = [key in peer.status(n) for n in range(1, 20)]
                c.check(all(found), "%s answers a socket of type %d with %s" % (service, kind, options))


def nothing_but_the_status(c):
    node = started(c)
    for service in ("store", "consensus"):
        with Peer(node, service) as peer:
            peer.status()
            peer.socket.send_multipart([envelope(PROPOSE, 5), b"\x08\x02", b"DROP TABLE t"])
            peer.socket.rcvtimeo = 500      # the connection has ended, and what was sent on it meanwhile is lost
            wait_for("%s answers it again" % service, 60.0, peer.is_answered)
    with Peer(node, "consensus", zmq.SUB) as peer:      # the store publishes: subscribers.py
        peer.socket.subscribe(b"")
        peer.socket.rcvtimeo = 300
        try:
            c.check(False, "consensus says %r to a subscriber" % peer.socket.recv())
        except zmq.Again:
            pass
    c.check("Closing the connection to a ZeroMQ client: permission denied" in node.log(), "the log says whose connection was closed")
    execute(node, "INSERT INTO t VALUES(1)")
    c.check(query(node, "SELECT count(*) FROM t") == [(1,)], "the node works")


def services_are_killed(c):
    """The same socket goes on, with no word about it from the program that has it."""
    node = started(c)
    with Peer(node, "store", rcvtimeo=500, reconnect_ivl=20) as store, Peer(node, "consensus", rcvtimeo=500, reconnect_ivl=20) as consensus:
        for i in range(1, 7):
            name = SERVICES[i % 2]
            send_signal(node.find(name)[0], signal.SIGKILL)
            for peer in (store, consensus):
                wait_for("it is answered again", 60.0, peer.is_answered)
            node.wait_ready()
            execute(node, "INSERT INTO t VALUES(%d)" % i)
    c.check(query(node, "SELECT count(*) FROM t") == [(6,)], "all writes are there")


def who_asks_without_end(c):
    """Many thousand questions at once, whose answers are read: the services have time for everything else."""
    node = started(c)
    peers = [Peer(node, ("store", "consensus")[i % 2], rcvhwm=0, sndhwm=0) for i in range(20)]
    for peer in peers:
        peer.status()
    for peer in peers:
        for number in range(20000):
            peer.socket.send(envelope(STATUS_GET, number))
    for i in range(200):
        execute(node, "INSERT INTO t VALUES(%d)" % i)
    c.check(all(peer.socket.recv_multipart()[0] == envelope(STATUS, 0) for peer in peers), "all are answered, in order")
    for peer in peers:
        peer.socket.close()
    c.check(query(node, "SELECT count(*) FROM t") == [(200,)], "writes go on")
    c.check("is not responding" not in node.log(), "no service is too busy for its launcher")


def who_never_reads(c):
    """Silent connections, half a greeting, and clients that ask and don't read: more than there are places."""
    node = started(c)
    before = node.pss_kib()
    begin, silent, deaf = time.monotonic(), [], []
    for i in range(100):
        sock = socket.socket(socket.AF_UNIX)
        sock.connect(path_of(node, ("store", "consensus")[i % 2]))
        sock.sendall((b"\xff" + bytes(8) + b"\x7f\3")[:i % 12])
        silent.append(sock)
    for i in range(40):
        peer = Peer(node, ("store", "consensus")[i % 2], rcvhwm=1, sndtimeo=0)
        deaf.append(peer)
        try:
            for number in range(20000):
                peer.socket.send(envelope(STATUS_GET, number))
        except zmq.Again:
            pass
    for i in range(50):
        execute(node, "INSERT INTO t VALUES(%d)" % i)
    c.check(query(node, "SELECT count(*) FROM t") == [(50,)], "writes go on")
    grown = node.pss_kib() - before
    print("   memory: %d MiB more" % (grown // 1024))
    c.check(grown < 256 * 1024, "memory has grown by %d KiB" % grown)
    with Peer(node, "store") as peer:
        c.check("applied_index" in peer.status(), "who reads is answered")
    for sock in silent:
        sock.settimeout(max(1.0, begin + 6 * HELLO_SECONDS - time.monotonic()))
        try:
            while sock.recv(4096):
                pass
        except ConnectionResetError:
            pass
        except TimeoutError:
            c.check(False, "a silent connection is still there after %.0f s" % (time.monotonic() - begin))
            break
        finally:
            sock.close()
    for peer in deaf:
        peer.socket.close()
    execute(node, "INSERT INTO t VALUES(50)")
    c.check("is not responding" not in node.log(), "no service is too busy for its launcher")


def services_of_two_versions(c):
    """Each service of the released versions in turn, beside the others of today."""
    for (version, commit), old in itertools.product(RELEASED.items(), SERVICES):
        text, released, new = "with %s of version %s" % (old, version), build_released(commit), os.path.dirname(c.args.rqd)
        with tempfile.TemporaryDirectory() as folder:
            for name in ("rqd", *SERVICES):
                shutil.copy2(os.path.join(released if name == old else new, name), folder)
            node = Node(os.path.join(folder, "rqd"), c.args.dir, c.args.flag, "old-" + old)
            c.nodes.append(node)
            if old == "rq-store":   # it cannot read the first entry of a cluster that today's consensus bootstraps
                node.command[0] = os.path.join(released, "rqd")
                node.start()
                node.wait_ready()
                node.stop()
                node.command[0] = os.path.join(folder, "rqd")
            node.start()
            node.wait_ready()
            c.check(query(node, "SELECT 1", "none") == [(1,)], "reads, " + text)
            if old != "rq-store":   # entries of today's SQL level wait for a newer one
                execute(node, "CREATE TABLE t(x)", "INSERT INTO t VALUES(1)")
                c.check(query(node, "SELECT x FROM t", "strong") == [(1,)], "writes, " + text)
            c.check(node.stop() == 0, "it stops, " + text)


TESTS = [the_example_of_the_manual, every_socket_type_gets_the_status, nothing_but_the_status, services_are_killed, who_asks_without_end, who_never_reads, services_of_two_versions]


def skip(test):
    missing = test is services_of_two_versions and None in [build_released(commit) for commit in RELEASED.values()]
    return "this clone doesn't have the commits of the released versions" if missing else None


if __name__ == "__main__":
    sys.exit(cases.main(TESTS, cases.Case, cases.arguments(__doc__).parse_args(), skip))
