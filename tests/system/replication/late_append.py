#!/usr/bin/env python3
"""Appends arrive after a node has decided to give up its log for a snapshot, and before it has done so.

Both happen in one iteration of its event loop. A relay withholds the appends, and signals hold rq-consensus at that point.
The node is a voter: a read replica gets its appends and its snapshot on one connection.
"""

import contextlib
import os
import re
import shutil
import signal
import socket
import socketserver
import sys
import threading
import time

sys.path.insert(0, os.path.join(os.path.dirname(os.path.abspath(__file__)), ".."))
import cases
from cluster_nodes import PATIENT, execute, led, processes, signal_all, wait_for
from replication.snapshots import LONG, Case, known_as_caught_up, last_index, leave_behind
from rqnode import free_port

CLASS_OFFSET, BULK = 28 + 32, 1     # in HELLO, the first frame of a connection


class Relay(socketserver.ThreadingTCPServer):
    """Stands in front of a node's Raft port. It can withhold what arrives on bulk connections, which carry the appends."""
    daemon_threads = True

    def __init__(self):
        super().__init__(("127.0.0.1", free_port()), Connection)
        self.address, self.target = "127.0.0.1:%d" % self.server_address[1], None
        self.lock, self.withheld = threading.Lock(), None
        threading.Thread(target=self.serve_forever, daemon=True).start()

    def withhold(self):
        with self.lock:
            self.withheld = {}

    def release(self):
        with self.lock:
            for connection, data in self.withheld.items():
                connection.sendall(data)
            self.withheld = None

    def forward(self, source, destination, is_inbound):
        head = b""
        with contextlib.suppress(OSError):
            while data := source.recv(1 << 16):
                with self.lock:
                    if is_inbound and self.withheld is not None and head[CLASS_OFFSET:] == bytes([BULK]):
                        self.withheld[destination] = self.withheld.get(destination, b"") + data
                        continue
                head = (head + data)[:CLASS_OFFSET + 1]
                destination.sendall(data)
        with contextlib.suppress(OSError):
            destination.shutdown(socket.SHUT_RDWR)


class Connection(socketserver.BaseRequestHandler):
    def handle(self):
        with contextlib.suppress(OSError), socket.create_connection(self.server.target) as node:
            node.setsockopt(socket.IPPROTO_TCP, socket.TCP_NODELAY, 1)
            threading.Thread(target=self.server.forward, args=(node, self.request, False), daemon=True).start()
            self.server.forward(self.request, node, True)


def wait_state(process, state):
    def look():
        with open("/proc/%d/stat" % process.pid, encoding="utf-8") as f:
            return f.read().rsplit(")", 1)[1].split()[0] == state
    wait_for("process state " + state, LONG, look, 0.001)


def pause(process):
    signal_all([process], signal.SIGSTOP)
    wait_state(process, "T")


def run_briefly(process):
    signal_all([process], signal.SIGCONT)
    time.sleep(0.05)
    pause(process)


def start_with_an_empty_store(node):
    """Returns the new rq-store. rq-consensus keeps its connections."""
    launcher, (old,) = node.root_proc(), processes(node, "rq-store")
    pause(launcher)
    pause(old)
    shutil.rmtree(os.path.join(node.data_dir, "store"))
    os.mkdir(os.path.join(node.data_dir, "store"), 0o700)
    signal_all([old], signal.SIGKILL)
    signal_all([launcher], signal.SIGCONT)
    return wait_for("a new store", LONG, lambda: [p for p in processes(node, "rq-store") if p.pid != old.pid])[0]


def an_append_cancels_the_rebase(c):
    others, relay = list(c.cluster(2, PATIENT)), Relay()
    node = c.node("n3", "-join", others[0].raft_address(), "-raft-adv-addr", relay.address, "-watchdog", "10m", *PATIENT, start=False)
    relay.target = ("127.0.0.1", int(node.raft_address().rsplit(":", 1)[1]))
    node.start()
    node.wait_ready(LONG)
    leave_behind(c, others, 5)
    leave_behind(c, others, last_index(led(others)))
    known_as_caught_up(others, node)

    relay.withhold()
    execute(led(others), "INSERT INTO t(v) VALUES('withheld')")
    (consensus,), begin = processes(node, "rq-consensus"), len(node.log())
    pause(consensus)
    store = start_with_an_empty_store(node)
    pause(store)

    # The two services never run at the same time, so rq-consensus can't have seen that the store is done.
    def step():
        run_briefly(consensus)
        run_briefly(store)
        return "The database is the snapshot of another node now" in node.log()[begin:]
    wait_for("the store has installed the snapshot", LONG, step, 0)
    signal_all([store], signal.SIGCONT)
    time.sleep(0.2)
    wait_state(store, "S")      # it has sent its report
    relay.release()
    signal_all([consensus], signal.SIGCONT)

    # In both cases the node opens its directory again. It must not have discarded its log before that.
    events = wait_for("the node reopens its log", LONG, lambda: re.search(r"Seeded with(.*?)log from index", node.log()[begin:], re.S))[1]
    c.check("The log begins anew" not in events, "the node discarded a log that had just received the snapshot's entries")
    execute(led(others), "INSERT INTO t(v) VALUES('afterwards')")
    node.wait_ready(LONG)
    c.same_everywhere([*others, node])
    relay.shutdown()


if __name__ == "__main__":
    sys.exit(cases.main([an_append_cancels_the_rebase], Case, cases.arguments(__doc__).parse_args()))
