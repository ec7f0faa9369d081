"""The switch --proxy: a suite that was written for nodes runs through rq-proxy.

Each node gets a proxy that lists only that node, and outlives its restarts. The node's address, port and clients are then the
proxy's, except that its clients send the routes of NODE_ROUTES to the node itself.
"""

import argparse
import re

import named_form
from cluster_nodes import wait_for
from rqnode import Client, Node, NodeError
from rqproxy import Proxy

# The proxy refuses these, or sends them to a node of its choice.
NODE_ROUTES = re.compile(r"(/databases/[^/]+)?/(readyz|status|metrics|debug|drain|consistency|requests|snapshot|db/stats)\b")

# Reasons for direct_only(). docs/proxy.md lists each.
CHOOSES_NODE = "the proxy chooses the node"
RETRIES = "the proxy retries transient errors until its timeout"
OWN_CONNECTIONS = "the client's connection ends at the proxy"
HIDES_NODES = "the proxy removes the nodes' URLs"


class SplitClient(Client):
    def __init__(self, front, timeout):
        super().__init__(front.port, timeout, front.host, credentials=front.credentials)
        self.direct = Client(front.node_port, timeout, front.node_host, tls=front.node_tls, credentials=front.credentials)

    def request(self, method, target, *more, **named):
        return (self.direct if NODE_ROUTES.match(target) else super()).request(method, target, *more, **named)

    def close(self):
        self.direct.close()
        super().close()


class Front(Proxy):
    def __init__(self, node):
        super().__init__(node.binary, [node], node.work_dir, ["-probe-timeout", "10s"])
        self.node_host, self.node_port, self.node_tls, self.node_url = node.host, node.http_port, node.tls, node.own_url()

    def create_database(self, client, foreign_keys):
        return named_form.create(client, foreign_keys)

    def node_client(self, timeout):
        return SplitClient(self, timeout)

    def ensure_started(self):
        if self.root is None:
            self.start()
            wait_for("the proxy listens", 10, self.status)

    def wait_for_node(self):
        """Also until it has found the leader. Otherwise chance would decide which node gets a case's first requests."""
        def is_settled():
            healthy = [node for node in self.status()["nodes"] if node["state"] == "healthy"]
            return any(node["url"] == self.node_url for node in healthy) and any(node["leader"] for node in healthy)
        wait_for("the proxy knows its node and the leader", 30, is_settled)

    def end(self):
        if self.root is not None and self.root.poll() is not None:
            raise NodeError("the proxy has exited with %s: %s" % (self.root.returncode, self.log()[-2000:]))
        self.kill_tree()
        self.root = None


class Switch(argparse.Action):
    def __call__(self, *_):
        Node.front_class = Front


def add_switch(parser):
    parser.add_argument("--proxy", action=Switch, nargs=0, help="reach each node through an rq-proxy")


def is_on():
    return Node.front_class is not None


def either(direct, proxied):
    """What to expect, for a difference that docs/proxy.md lists."""
    return proxied if is_on() else direct


def direct_only(reason):
    """Marks a case that needs a connection to a certain node, or a difference that docs/proxy.md lists. --proxy skips it."""
    def mark(test):
        test.direct_only = reason
        return test
    return mark


def why_skipped(test):
    return getattr(test, "direct_only", None) if is_on() else None
