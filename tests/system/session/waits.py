"""Conditions on a node's requests and services that the session suites wait for."""

import contextlib
import http.client
import json
import signal

from cluster_nodes import ask, processes, signal_all, wait_for


def wait_active(node, sql, state=None):
    """Waits until the node lists a request whose SQL contains this text, and returns its entry."""
    def listed():
        requests = json.loads(ask(node, "GET", "/requests", timeout=60.0).body)["requests"]
        return [r for r in requests if sql in r.get("sql", "") and state in (None, r["state"])]
    return wait_for("an active request with " + sql, 60, listed)[0]


def disconnect_during(node, target, body, sql):
    """Posts the body, and closes the connection while the statement that contains sql runs."""
    with contextlib.closing(http.client.HTTPConnection(node.host, node.http_port, timeout=60)) as connection:
        connection.request("POST", target, json.dumps(body))
        wait_active(node, sql, "running")


def kill_service(node, name):
    """Returns when the launcher has replaced it. Before that, the node may still report that it is ready."""
    old = processes(node, name)
    signal_all(old, signal.SIGKILL)
    wait_for("a new " + name, 60, lambda: {p.pid for p in processes(node, name)} - {p.pid for p in old}, 0.05)
