"""Concurrent transactions in a trial: clients that follow the leader, the transaction mode, and the rules of the commit queue."""

import contextlib
import itertools
import random
import threading
import time
from collections.abc import Callable

import load
import transactor
from check_orders import overlapping
from cluster_nodes import ask, raft_state, wait_for
from databases import Tenant
from history import ACKED, APPEND, ORDER, POLL, TRANSACTION, TRANSFER, Op
from nemesis import Fault
from rqnode import HttpFailure, Node, NodeError

CLIENTS = 3     # of each database
THINK_SECONDS = {0.03: 940, 0.15: 55, 2.0: 5}   # upper bounds, with their weights; after one second, a client loses its place
SWITCH_SECONDS = 6.0
MODE_CHANGES = [("PUT", "/db/concurrent", None), ("DELETE", "/db/concurrent", None), ("PUT", "/db/concurrent", None),
                ("PUT", "/db/transactions", {"transactions": "immediate"})]
# In a race, a rival starts after a concurrent transaction has its id, and tries to commit first.
# What a failure means: how the rival begins, and whether the first transaction commits.
RACES = {"overtaken by a concurrent transaction": (transactor.CONCURRENT, True),
         "overtaken by a lock holder": (transactor.EXCLUSIVE, True),
         "overtaken by a plain insert": ("", True),
         "aborted by an earlier rollback": (transactor.CONCURRENT, False)}
HEAD_START_SECONDS, ROUNDS, ROUNDS_SECONDS = 0.05, 3, 30


class LeaderClient(load.Worker):
    """Runs mostly orders, at the leader, since only there are transactions concurrent. servers: the nodes of shared.nodes."""

    concurrent_share = 0.8

    def __init__(self, number: int, shared: load.Shared, seed: int, servers: list[Node]) -> None:
        super().__init__(number, shared, seed)
        self.servers, self.roams = servers, False
        self.kinds = {(workload, kind): weight * (8 if kind == ORDER else 1) for (workload, kind), weight in shared.kinds.items()
                      if kind in (ORDER, POLL, TRANSACTION, TRANSFER) or (workload, kind) == ("lists", APPEND)}
        self.seeks_leader = True

    def think(self) -> None:
        time.sleep(self.rng.uniform(0, self.rng.choices(list(THINK_SECONDS), list(THINK_SECONDS.values()))[0]))

    def is_at_leader(self) -> bool:
        """If not, it moves to the next node."""
        at = self.nodes.index(self.node)
        if (raft_state(self.servers[at], 0.5) or {}).get("state") == "Leader":
            return True
        self.node = self.nodes[(at + 1) % len(self.nodes)]
        return False

    def step(self) -> Op:
        if self.seeks_leader or self.rng.random() < 0.2:
            self.seeks_leader = not self.is_at_leader()
        return super().step()

    def order(self, begins: str, think: Callable[[], None] = lambda: None, keeps: bool = True) -> Op:
        """One order with one line. keeps: it tries to commit."""
        op = self.make("orders", ORDER)
        op.expected = 1
        return self.record(op, self.node, lambda op, node: self.place_order(op, node, begins, think, keeps=keeps, is_unique=True))


def race(first: LeaderClient, rival: LeaderClient, begins: str, keeps: bool) -> str:
    """Returns what went wrong, or an empty string if the rival has committed, and with `keeps` the first one too."""
    wait_for("the leader", 30, first.is_at_leader, 0.02)
    rival.node = first.node
    thread = threading.Thread(target=rival.order, args=(begins,))

    def let_rival_try() -> None:
        thread.start()
        time.sleep(HEAD_START_SECONDS)
    op = first.order(transactor.CONCURRENT, let_rival_try, keeps)
    if thread.ident is None:
        return op.text
    thread.join()
    other = rival.history[-1]
    if other.outcome != ACKED or (op.outcome == ACKED) != keeps:
        return "; ".join("%r %s" % (one, one.text) for one in (op, other))
    return "they did not overlap" if begins == transactor.CONCURRENT and other.open[0] >= op.open[1] else ""


class Concurrency:
    """Changes the transaction mode of each database. Only who takes the write lock may depend on it."""

    def __init__(self, tenants: list[Tenant], seed: int) -> None:
        self.tenants = tenants
        self.rng = random.Random("%d/concurrency" % seed)
        self.problems: list[str] = []
        self.switches = 0
        self.quit = threading.Event()
        self.thread = threading.Thread(target=self._switch, daemon=True)

    def start(self) -> None:
        self.thread.start()

    def _switch(self) -> None:
        changes = {tenant: itertools.cycle(MODE_CHANGES) for tenant in self.tenants}
        while not self.quit.wait(self.rng.uniform(0, SWITCH_SECONDS / len(self.tenants))):
            tenant = self.rng.choice(self.tenants)
            method, path, body = next(changes[tenant])
            with contextlib.suppress(HttpFailure):
                if ask(self.rng.choice(tenant.nodes), method, path + "?timeout=2s", body, timeout=5.0).status == 200:
                    self.switches += 1

    def stop(self) -> None:
        self.quit.set()
        self.thread.join()

    def await_overlap(self) -> None:
        """While the clients still run. Without an overlap, the trial has tested only the write lock."""
        try:
            wait_for("orders that overlap in each database", 60, lambda: all(overlapping(tenant.history()) for tenant in self.tenants), 0.2)
            wait_for("a switch of the setting", 60, lambda: self.switches, 0.2)
        except NodeError as e:
            self.problems.append("untested: %s" % e)

    def check_queue(self) -> None:
        """After the faults and the clients have stopped, no race may end in a conflict. A busy machine may, so each gets many tries."""
        first, rival, *_ = (worker for worker in self.tenants[-1].workers if isinstance(worker, LeaderClient))
        for failure, (begins, keeps) in RACES.items():
            results: list[str] = []

            def has_passed() -> bool:
                results.append(race(first, rival, begins, keeps))
                return results[-ROUNDS:] == [""] * ROUNDS
            try:
                wait_for("%d races in a row" % ROUNDS, ROUNDS_SECONDS, has_passed, 0.001)
            except NodeError as e:
                failed = list(filter(None, results))
                self.problems.append("%s: in %d of %d races: %s" % (failure, len(failed), len(results), failed[-1] if failed else e))

    def summary(self, faults: list[Fault]) -> str:
        ops = [op for tenant in self.tenants for op in tenant.history() if op.kind == ORDER]
        overlaps = [op for tenant in self.tenants for op in overlapping(tenant.history())]
        return "orders: %d committed, %d conflicts; %d overlapped another, %d of them during a fault; %d switches of the setting" % (
            sum(op.outcome == ACKED for op in ops), sum("database is locked" in op.text for op in ops), len(overlaps),
            sum(any(fault.begin < op.end and op.begin < fault.end for fault in faults) for op in overlaps), self.switches)
