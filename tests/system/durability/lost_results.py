#!/usr/bin/env python3
"""The store applies a write, but its link to the gateway breaks before the result arrives."""

import contextlib
import os
import socket
import sys
import threading

sys.path.insert(0, os.path.join(os.path.dirname(os.path.abspath(__file__)), ".."))
import cases
import proxy_form
from cluster_nodes import execute, query
from rqnode import HANG
from session.waits import kill_service


class Relay:
    """Takes the place of the store's socket. Once armed, it breaks the link instead of passing on a write's result."""

    def __init__(self, node):
        self.path = os.path.join(node.data_dir, "run", "store.sock")
        self.armed = threading.Event()
        os.rename(self.path, self.path + ".real")
        self.listener = socket.socket(socket.AF_UNIX)
        self.listener.bind(self.path)
        self.listener.listen()
        threading.Thread(target=self.accept, daemon=True).start()

    def accept(self):
        with contextlib.suppress(OSError):
            while True:
                gateway, store = self.listener.accept()[0], socket.socket(socket.AF_UNIX)
                store.connect(self.path + ".real")
                for pair in ((gateway, store), (store, gateway)):
                    threading.Thread(target=self.copy, args=pair, daemon=True).start()

    def copy(self, source, target):
        with contextlib.suppress(OSError):
            while data := source.recv(1 << 20):
                if self.armed.is_set() and b"last_insert_id" in data:
                    self.armed.clear()
                    break
                target.sendall(data)
        for end in (source, target):
            with contextlib.suppress(OSError):
                end.shutdown(socket.SHUT_RDWR)


def a_write_does_not_wait_for_its_time_limit(c):
    """The outcome is unknown for a node's client. The proxy sends the write again, with its idempotency key."""
    node = c.started(1)[0]
    execute(node, "CREATE TABLE t(v)")
    relay = Relay(node)
    with relay.listener:
        kill_service(node, "rq-gateway")
        node.wait_ready(60)
        relay.armed.set()
        response = node.client(HANG).request("POST", "/db/execute?timeout=1h", '["INSERT INTO t VALUES(1)"]')
        c.check(not relay.armed.is_set(), "the result was lost")
        status, text = proxy_form.either((504, b"the connection to it broke"), (200, b'"last_insert_id":1,'))
        c.check(response.status == status and text in response.body, f"the response: {response.status} {response.body}")
        execute(node, "INSERT INTO t VALUES(2)")
        c.check(query(node, "SELECT v FROM t") == [(1,), (2,)], "each write was applied once")


if __name__ == "__main__":
    sys.exit(cases.main([a_write_does_not_wait_for_its_time_limit], cases.Case, cases.arguments(__doc__).parse_args()))
