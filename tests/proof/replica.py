"""A read replica at a distant site, with clients of its own. Its uplink fails and it is killed, whatever the nemesis does meanwhile."""

import random
import threading
from collections import Counter
from typing import NamedTuple

import load
from cluster_net import PoorNetwork
from cluster_nodes import dump, query, wait_for
from history import ACKED
from nemesis import Fault
from rqnode import Node, NodeError


class Uplink(NamedTuple):
    one_way_ms: int
    bytes_per_s: int
    loss: float


# With its loss and delay, TCP gets about 50 kB/s over the thin link. That is less than a trial with operations writes.
UPLINKS = {"thin": Uplink(300, 125_000, 0.005), "far": Uplink(100, 2_500_000, 0.0005)}
CLIENTS = 3
WORKLOADS = ("registers", "lists", "bank")
FAULTS = ("uplink down", "nothing gets out", "nothing gets in", "kill")
CATCH_UP_SECONDS = 120


class SiteWorker(load.Worker):
    """Stays at the replica. Its operations are checked together with all others."""

    concurrent_share = 0.0

    def __init__(self, number: int, shared: load.Shared, seed: int, node: Node) -> None:
        super().__init__(number, shared, seed, [node])
        self.kinds = {kind: weight for kind, weight in shared.kinds.items() if kind[0] in WORKLOADS}


class Replica:
    """number: in the network."""

    def __init__(self, node: Node, network: PoorNetwork, number: int, uplink: Uplink, seed: int) -> None:
        self.node, self.network, self.number, self.uplink = node, network, number, uplink
        self.rng = random.Random(seed)
        self.workers: list[SiteWorker] = []
        self.problems: list[str] = []
        self.count: Counter[str] = Counter()
        self.quit = threading.Event()
        self.fault_lock = threading.Lock()      # held during a fault, or by whoever needs a time without one
        self.thread = threading.Thread(target=self._strike, daemon=True)

    def _link(self, sends: bool = True, receives: bool = True) -> None:
        one_way_ms, bytes_per_s, loss = self.uplink
        self.network.distant(self.number, one_way_ms, bytes_per_s, loss if sends else 1.0, loss if receives else 1.0)

    def join(self, shared: load.Shared, first_number: int, seed: int) -> list[SiteWorker]:
        """After the tables have been created. Returns its clients."""
        self._link()
        self.node.start()
        wait_for("the tables at the replica", CATCH_UP_SECONDS, lambda: query(self.node, "SELECT count(*) FROM acct", "none") == [(load.ACCOUNTS,)], 0.2)
        self.workers = [SiteWorker(first_number + i, shared, seed, self.node) for i in range(CLIENTS)]
        return self.workers

    def start(self) -> None:
        self.thread.start()

    def _strike(self) -> None:
        while not self.quit.wait(self.rng.uniform(8, 20)):
            with self.fault_lock:
                kind = self.rng.choice(FAULTS)
                self.count[kind] += 1
                if kind == "kill":
                    self.node.kill_tree()
                else:
                    self._link(sends=kind == "nothing gets in", receives=kind == "nothing gets out")
                self.quit.wait(self.rng.uniform(0.5, 8))
                self._link()
                if kind == "kill":
                    self.node.start()

    def stop(self) -> None:
        self.quit.set()
        self.thread.join()

    def verify(self, rows: dict[str, list[tuple[object, ...]]]) -> None:
        """With all faults over, it serves a strong read and has the voters' rows."""
        try:
            wait_for("the voters' rows", CATCH_UP_SECONDS, lambda: query(self.node, "SELECT 1 FROM acct", "strong") and dump(self.node, rows) == rows, 0.5)
        except NodeError as e:
            self.problems.append("not caught up: %s" % e)
        if not any(op.outcome == ACKED and op.level != "none" for worker in self.workers for op in worker.history):
            self.problems.append("nothing that needs the leader was acknowledged at the replica")

    def summary(self, _faults: list[Fault]) -> str:
        outcomes = Counter(op.outcome for worker in self.workers for op in worker.history)
        return "the replica: %d of %d operations acknowledged; its faults: %s" % (outcomes[ACKED], outcomes.total(), dict(self.count))
