"""One rq-proxy under test.

A Proxy is a Node: it has client(), log(), stop(), kill_tree(), remove() and the measurements, and the functions of
cluster_nodes.py take it in place of a node. Append it to a Case's nodes to have it ended with them.
"""

import json
import os
import socket

from cluster_nodes import wait_for
from rqnode import HANG, HOST, Client, HttpFailure, Node, free_port


class UnixClient(Client):
    """A Client on a Unix socket."""

    def __init__(self, path, timeout=HANG):
        super().__init__(80, timeout, "localhost")
        self.path = path

    def _connect(self, deadline):
        if self._sock is None:
            self._sock = socket.socket(socket.AF_UNIX)
            try:
                self._sock.connect(self.path)
            except OSError as e:
                self.close()
                raise HttpFailure("not connected: %s" % e, sent=False) from None


class Proxy(Node):
    """rqd: the nodes' program, next to which rq-proxy is, or rq-proxy itself. nodes: Nodes or URLs."""

    front_class = None

    def __init__(self, rqd, nodes, parent_dir=None, flags=(), host=HOST, port=None, prefix=()):
        binary = os.path.join(os.path.dirname(os.path.abspath(rqd)), "rq-proxy")
        super().__init__(binary, parent_dir, node_id="proxy", host=host, ports=(port or free_port(), 0))
        self.port = self.http_port
        self.url = "http://" + self.address()
        urls = [node if isinstance(node, str) else node.own_url() for node in nodes]
        first = next((node for node in nodes if isinstance(node, Node)), self)
        self.credentials = first.credentials
        self.command = [*prefix, self.binary, "-listen", self.address(), "-nodes", ",".join(urls),
                        "-buffer-dir", self.work_dir, *first.proxy_flags, *flags]

    def status(self):
        """The document of /proxy/status."""
        client = self.client()
        try:
            return json.loads(client.request("GET", "/proxy/status").body)
        finally:
            client.close()

    def states(self):
        """{member id, or URL if the id is not known: state}"""
        return {node.get("id", node["url"]): node["state"] for node in self.status()["nodes"]}

    def current(self, nodes):
        """The one of these Nodes that gets the requests, or None."""
        status = self.status()
        ids = [node.get("id") for node in status["nodes"] if node["url"] == status["current"]]
        return next((node for node in nodes if node.node_id in ids), None)

    def request_counts(self):
        """{member id: the requests that the proxy has sent to it}"""
        return {node.get("id"): node["requests"] for node in self.status()["nodes"]}

    def at_one_node(self, nodes, prepare):
        """Calls prepare() until all its requests have gone to the same node. Returns that node and the result.

        current() cannot tell where a transaction is, because the proxy moves whenever it finds another leader."""
        def attempt():
            before, result, after = self.request_counts(), prepare(), self.request_counts()
            used = [node for node in nodes if after[node.node_id] != before[node.node_id]]
            return (used[0], result) if len(used) == 1 else None
        return wait_for("requests that all go to one node", 180, attempt)


def started(case, nodes, *flags):
    """A Proxy for a cases.Case, through which /readyz returns 200."""
    proxy = Proxy(case.args.rqd, nodes, case.args.dir, flags)
    case.nodes.append(proxy)
    proxy.start()
    proxy.wait_ready()
    return proxy
