"""Forced recoveries with a continuous backup, at the end of a trial. Writers and consumers of the change stream continue
throughout. A consumer stores only its position, as programs for the released versions do."""

import itertools
import json
import pathlib
import random
import signal
import subprocess
import threading
import time

from check_recovery import check_consumer, check_survival
from cluster_nodes import Refused, ask, execute, processes, query, signal_all, wait_for
from members import voters
from rqnode import HttpFailure, NodeError

ROUNDS = 2
PATIENCE = 90.0
TABLE = "CREATE TABLE recovered(token TEXT)"


class Archive:
    def __init__(self, folder):
        self.directory, self.file = pathlib.Path(folder, "archive"), pathlib.Path(folder, "backup.json")
        self.file.write_text(json.dumps({"type": "file", "interval": "24h", "continuous": True, "sub": {"dir": str(self.directory), "name": "db"}}))
        self.flags = ["-auto-backup", str(self.file)]

    def reach(self):
        """By the objects' names. A later cluster has higher indexes."""
        return max((int(path.name.split("-")[2]) for path in self.directory.glob("db.continuous/log/*/[0-9]*")), default=0)


class Client(threading.Thread):
    def __init__(self, tenant, seed):
        super().__init__(daemon=True)
        self.tenant, self.rng, self.quit = tenant, random.Random(seed), threading.Event()

    def run(self):
        while not self.quit.wait(0.01):
            try:
                self.step(self.rng.choice(self.tenant.nodes))
            except (HttpFailure, Refused, ValueError):
                pass

    def stop(self):
        self.quit.set()
        self.join()


class Writer(Client):
    def __init__(self, tenant, seed):
        super().__init__(tenant, seed)
        self.numbers, self.acknowledged = itertools.count(), []     # (index, token)

    def step(self, node):
        token = "w%d" % next(self.numbers)
        result = execute(node, ["INSERT INTO recovered VALUES(?)", token], params="raft_index&timeout=500ms", timeout=2.0)
        self.acknowledged.append((result["raft_index"], token))


class Consumer(Client):
    """Keeps a copy of the table. After 410 from every node, it reads the table again."""

    def __init__(self, tenant, seed, position):
        super().__init__(tenant, seed)
        self.position, self.copy, self.refusing, self.lost_count = position, [], set(), 0
        self.pauses = threading.Event()

    def reread(self, node):
        index = execute(node, "DELETE FROM recovered WHERE 0", params="raft_index&timeout=2s")["raft_index"]
        self.copy = [row[0] for row in query(node, "SELECT token FROM recovered ORDER BY rowid", "none", "as_of=%d&min_index=%d" % (index, index))]
        self.position, self.refusing = str(index + 1), set()

    def step(self, node):
        if self.pauses.is_set():
            return
        response = ask(node, "GET", "/db/changes?once&tables=recovered&timeout=500ms&from=" + self.position, timeout=2.0)
        if response.status == 410:
            self.refusing.add(node.node_id)
            if len(self.refusing) == len(self.tenant.nodes):
                self.reread(node)
                self.lost_count += b"a history that was lost" in response.body
        for line in map(json.loads, response.body.splitlines() if response.status == 200 else ()):
            if events := line.get("events"):
                self.copy += [event["after"]["token"] for event in events if event["op"] == "INSERT"]
                self.position, self.refusing = "%d.%d" % (line["index"], line.get("sequence", 0) + len(events)), set()


class Recovery:
    def __init__(self, cluster, tenants, archive, seed):
        self.cluster, self.tenants, self.archive, self.rng = cluster, tenants, archive, random.Random(seed)
        self.problems, self.writers, self.consumers = [], [], []
        self.replayed_count = self.lost_count = 0

    def recover(self, node, *words):
        done = subprocess.run([node.binary, "recover", *words, node.data_dir], capture_output=True, text=True, timeout=PATIENCE, check=False)
        if done.returncode != 0:
            raise NodeError("rqd recover %s on %s: %s" % (" ".join(words), node.node_id, done.stdout + done.stderr))

    def await_writes(self):
        """Until each writer has a new acknowledgement. Returns the highest index."""
        counts = [len(writer.acknowledged) for writer in self.writers]
        wait_for("new writes", PATIENCE, lambda: all(len(writer.acknowledged) > count + 1 for writer, count in zip(self.writers, counts, strict=True)))
        return max(writer.acknowledged[-1][0] for writer in self.writers)

    def await_consumers(self, index):
        wait_for("the consumers at index %d" % index, PATIENCE, lambda: all(int(one.position.split(".")[0]) > index for one in self.consumers))

    def lose_majority(self, survivor):
        """The backup gets writes that the survivor lacks, and the consumers get some that the backup lacks.
        Returns an index that the survivor lacks, and the last one that the backup held."""
        survivor.kill_tree()
        lacked = self.await_writes()
        archived = self.await_writes()
        wait_for("the backup at index %d" % archived, PATIENCE, lambda: self.archive.reach() >= archived, 0.05)
        time.sleep(self.rng.uniform(0, 1))
        self.freeze_backups()
        self.await_consumers(max(self.await_writes(), self.archive.reach()))
        self.cluster.kill()
        return lacked, self.archive.reach()

    def freeze_backups(self):
        for node in self.cluster:
            signal_all(processes(node, "rq-backup"), signal.SIGSTOP)

    def rejoin(self, survivor):
        others = [node for node in self.cluster if node is not survivor]
        self.cluster.start(others)
        for node in others:
            wait_for(node.node_id + " hears of the recovery", PATIENCE, lambda node=node: b"--rejoin" in ask(node, "GET", "/readyz?timeout=1s").body, 0.1)
        for node in others:
            node.stop()
            self.recover(node, "--rejoin")
            node.start()
        self.cluster.wait_ready(PATIENCE)
        wait_for("all are voters", PATIENCE, lambda: sum(voters(survivor).values()) == len(self.cluster), 0.1)

    def round(self, began):
        """began: the lowest index of the present cluster. Returns that of the next."""
        survivor = self.rng.choice(self.cluster.nodes)
        self.await_consumers(self.await_writes())
        lacked, held = self.lose_majority(survivor)
        sleepers = self.consumers[::2]      # these return only when the new cluster has long passed their positions
        for consumer in sleepers:
            consumer.pauses.set()
        self.recover(survivor, "--yes")
        ended = max(writer.acknowledged[-1][0] for writer in self.writers)
        survivor.start()
        survivor.wait_ready(PATIENCE)
        for writer in self.writers:
            rows = [row[0] for row in query(writer.tenant.at(survivor), "SELECT token FROM recovered")]
            self.problems += check_survival(writer.acknowledged, rows, began, held)
            self.replayed_count += sum(lacked < index <= held for index, _ in writer.acknowledged)
            self.lost_count += sum(held < index <= ended for index, _ in writer.acknowledged)
        self.rejoin(survivor)
        self.await_writes()
        for consumer in sleepers:
            consumer.pauses.clear()
        return ended + 1

    def run(self):
        for tenant in self.tenants:
            wait_for("the change stream", PATIENCE, lambda tenant=tenant: ask(tenant.nodes[0], "PUT", "/db/changes").status == 200, 0.1)
            position = str(execute(tenant.nodes[0], TABLE, params="raft_index")["raft_index"] + 1)
            self.writers.append(Writer(tenant, self.rng.random()))
            self.consumers += [Consumer(tenant, self.rng.random(), position) for _ in range(2)]
        try:
            for client in (*self.writers, *self.consumers):
                client.start()
            began = 0
            for _ in range(ROUNDS):
                began = self.round(began)
            for writer in self.writers:
                writer.stop()
            for consumer in self.consumers:
                self.compare(consumer)
        finally:
            for client in (*self.writers, *self.consumers):
                client.quit.set()

    def compare(self, consumer):
        node = consumer.tenant.nodes[0]
        last = execute(node, "INSERT INTO recovered VALUES('last of %s')" % consumer.name, params="raft_index")["raft_index"]
        wait_for("the consumer's last change", PATIENCE, lambda: int(consumer.position.split(".")[0]) >= last)
        consumer.stop()
        self.problems += check_consumer(consumer.copy, [row[0] for row in query(node, "SELECT token FROM recovered ORDER BY rowid")])
        if consumer.lost_count == 0:
            self.problems.append("untested: a consumer of %s was never told of a lost history" % consumer.tenant.name)

    def summary(self):
        return "recoveries: %d; %d acknowledged writes came from the backup alone, %d were never archived; consumers were told %d times" % (
            ROUNDS, self.replayed_count, self.lost_count, sum(consumer.lost_count for consumer in self.consumers))
