"""For databases.py: a cluster of many small databases, each with an owner and a token, and the tasks that are measured on it."""

import argparse
import json
import os
import pathlib
import subprocess
import time
from collections.abc import Callable
from concurrent.futures import ThreadPoolExecutor
from dataclasses import dataclass
from typing import Any

from access import harness
from cluster_nodes import Refused, document, led, state_of, wait_for
from replication import snapshots
from rqnode import Client, Node

PATIENCE = 3600
CLIENTS = 8
LOG_BYTES = 16 << 20    # all other flags have their defaults
ADMIN = harness.basic(harness.ADMIN, harness.ADMIN_PASSWORD)
MIGRATION = "CREATE TABLE t(id INTEGER PRIMARY KEY, v);\nINSERT INTO t(v) VALUES('fiona');\n"
SELECT, UPDATE = "SELECT v FROM t WHERE id = 1", "UPDATE t SET v = hex(randomblob(8)) WHERE id = 1"


@dataclass
class Cost:
    seconds: float
    cpu_seconds: float    # of all nodes, and of rqctl
    peak_mib: float       # the largest PSS of a node


class Fleet:
    """Begins as one node. Its methods are the steps of the benchmark, in their order."""

    def __init__(self, args: argparse.Namespace, all_nodes: list[Node], count: int) -> None:
        self.args, self.all_nodes = args, all_nodes
        self.nodes: list[Node] = []
        self.names = [f"shop-{i}" for i in range(count)]
        self.active = self.names[::count // (args.fleet // 10)]
        self.tokens: dict[str, str] = {}
        self.node = self.add_node()
        self.admin = harness.Caller(self.node, ADMIN)
        wait_for("access control", PATIENCE, lambda: self.admin.json("PUT", "/access"))

    def add_node(self, *flags: str) -> Node:
        node = Node(self.args.rqd, self.args.dir, ["-auth", "users.json", "-raft-log-keep-size", str(LOG_BYTES), *flags], f"n{len(self.nodes) + 1}")
        self.nodes.append(node)
        self.all_nodes.append(node)
        harness.write_users(node, harness.FILE_USERS)
        node.start()
        node.wait_ready(PATIENCE)
        return node

    def cpu_seconds(self) -> float:
        own = os.times()
        return float(sum(node.cpu_seconds() for node in self.nodes) + own.children_user + own.children_system)

    def cost_of(self, task: Callable[[Fleet], object]) -> Cost:
        def timed() -> float:
            begin = time.monotonic()
            task(self)
            return time.monotonic() - begin
        cpu, peak = self.cpu_seconds(), 0
        with ThreadPoolExecutor(1) as pool:
            running = pool.submit(timed)
            while not running.done():
                time.sleep(0.5)
                peak = max(peak, *(node.pss_kib() or 0 for node in self.nodes if node.root))
        return Cost(running.result(), self.cpu_seconds() - cpu, peak / 1024)

    def rqctl(self, *words: str) -> None:
        credentials = {"RQLITE_HOST": f"http://{harness.ADMIN}@{self.node.address()}", "RQSQL_PASSWORD": harness.ADMIN_PASSWORD}
        done = subprocess.run([os.path.join(os.path.dirname(self.node.binary), "rqctl"), *words], env={**os.environ, **credentials},
                              cwd=self.node.work_dir, capture_output=True, text=True, check=False)
        if done.returncode != 0:
            raise SystemExit(f"rqctl {words[0]}: {done.stderr[-1000:]}")

    def as_owner(self, client: Client, name: str, route: str, sql: str) -> Any:
        headers = {"Authorization": harness.bearer(self.tokens[name]), "Content-Type": "application/json"}
        return document(client.request("POST", f"/databases/{name}/db/{route}", json.dumps([sql]), headers))

    def wait_until_closed(self) -> None:
        wait_for("idle databases", PATIENCE, lambda: self.admin.json("GET", "/status?key=store.databases")["open"] == 0, 5)

    def create(self) -> None:
        """One at a time, and with an idempotency key, as rqctl does. Each database is also closed, whatever their number."""
        client = self.node.client(PATIENCE)
        for name in self.names:
            response = client.request("PUT", "/databases/" + name, json.dumps({"owner": name}), {"Authorization": ADMIN, "Idempotency-Key": name})
            if response.status != 201:
                raise Refused(response.status, response.body.decode())
            self.tokens[name] = json.loads(response.body)["owner"]["token"]
        self.wait_until_closed()

    def migrate(self) -> None:
        directory = pathlib.Path(self.node.work_dir, "migrations")
        directory.mkdir()
        (directory / "001_table.sql").write_text(MIGRATION)
        self.rqctl("migrate", str(directory), "--databases", "shop-*")

    def back_up(self) -> None:
        self.rqctl("backup", "--all", "all.tar")

    def load(self) -> None:
        """The owners of the active databases write and read, three times each."""
        def serve(names: list[str]) -> None:
            client = self.node.client(PATIENCE)
            for name in names * 3:
                self.as_owner(client, name, "execute", UPDATE)
                self.as_owner(client, name, "query", SELECT)
        with ThreadPoolExecutor(CLIENTS) as pool:
            list(pool.map(serve, (self.active[i::CLIENTS] for i in range(CLIENTS))))

    def restart_seconds(self) -> float:
        """From the start of the process until it is ready, and an owner has a result."""
        self.node.stop(PATIENCE)
        begin = time.monotonic()
        self.node.start()
        self.node.wait_ready(PATIENCE)
        self.as_owner(self.node.client(PATIENCE), self.names[-1], "query", SELECT)
        return time.monotonic() - begin

    def drop_log(self) -> None:
        """So that a new node needs a snapshot."""
        def is_dropped() -> bool:
            self.admin.sql("CREATE TABLE IF NOT EXISTS filler(v)", ["DELETE FROM filler WHERE v = ?", os.urandom(500_000).hex()])
            return bool(snapshots.first_index(self.node) > index)
        index = snapshots.last_index(self.node)
        wait_for("a shorter log", PATIENCE, is_dropped, 0.5)

    def join(self) -> None:
        node = self.add_node("-join", self.node.raft_address())
        wait_for("the snapshot", PATIENCE, lambda: self.as_owner(node.client(PATIENCE), self.names[-1], "query?level=none", SELECT), 0.1)

    def failover_seconds(self) -> float:
        """From the leader's death until an owner's write succeeds at another node."""
        wait_for("three voters", PATIENCE, lambda: all(state_of(node)["voter"] for node in self.nodes))
        leader = led(self.nodes)
        other = next(node for node in self.nodes if node is not leader)
        leader.kill_tree()
        begin = time.monotonic()
        wait_for("a write", PATIENCE, lambda: self.as_owner(other.client(PATIENCE), self.names[-1], "execute", UPDATE), 0.005)
        seconds = time.monotonic() - begin
        leader.start()
        leader.wait_ready(PATIENCE)
        time.sleep(3)    # for its comparison with the others, which is no part of the next failover
        return seconds
