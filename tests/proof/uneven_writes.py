"""Writes that each node finishes at another time, so that reads are served at the read horizon."""

import random
import threading

from replication import bad_writes
import load
from history import LIST, READ, Op
from nemesis import Fault
from rqnode import Node

STATEMENT = "INSERT INTO bad VALUES(fragile(16))"
PAUSE_SECONDS, REST_SECONDS = 0.3, 10
WRITES_PER_REST = 25
WAIT_SECONDS = 2


class Reader(load.Worker):
    """Only sends linearizable reads, to one node. Other clients soon wait for a write behind the long one."""

    def step(self) -> Op:
        kinds = [pair for pair in (("registers", READ), ("lists", LIST)) if pair in self.shared.kinds]
        op = self.make(*self.rng.choice(kinds or [("lists", LIST)]))
        op.level = "linearizable"
        return self.record(op, self.node, self.send)


class LongWrites:
    """Sends one after another, to random nodes. It rests at times, so that other writes also meet faults at full speed."""

    def __init__(self, nodes: list[Node], seed: int) -> None:
        self.nodes = nodes
        self.rng = random.Random(seed)
        self.quit = threading.Event()
        self.thread = threading.Thread(target=self._send, daemon=True)
        self.sent = 0

    def start(self) -> None:
        self.thread.start()

    def _send(self) -> None:
        while not self.quit.wait(PAUSE_SECONDS if (self.sent + 1) % WRITES_PER_REST else REST_SECONDS):
            self.sent += 1
            bad_writes.send(self.rng.choice(self.nodes), STATEMENT, WAIT_SECONDS)

    def stop(self) -> None:
        self.quit.set()
        self.thread.join()

    def summary(self, _faults: list[Fault]) -> str:
        return "%d long writes" % self.sent
