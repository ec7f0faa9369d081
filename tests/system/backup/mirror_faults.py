#!/usr/bin/env python3
"""Mirrors under cut links, kills, power cuts and failovers: readers see only complete states, and the files end equal to the database.

The seed chooses the faults and the writes, but not how they interleave with the mirrors' requests.
"""

import contextlib
import os
import pathlib
import random
import re
import sqlite3
import subprocess
import sys
import threading
import time
import uuid

sys.path.insert(0, os.path.join(os.path.dirname(os.path.abspath(__file__)), ".."))
import cases
from backup import documents, mirror_devices
from backup.mirror import LONG
from backup.mirror_devices import content, pages
from cluster_nodes import Refused, ask, led, wait_for

MIRRORS = 3
ROUNDS_PER_CHECK = 25
PARTIAL_FILES = ("-rq-pages", "-rq-progress")

# The triggers keep a summary of all items on another page, so a mix of two states breaks the invariant or an index.
SCHEMA = """
CREATE TABLE item(id INTEGER PRIMARY KEY, k INTEGER, v BLOB);
CREATE INDEX item_k ON item(k);
CREATE TABLE summary(items, keys, bytes);
INSERT INTO summary VALUES(0, 0, 0);
CREATE TRIGGER added AFTER INSERT ON item BEGIN UPDATE summary SET items = items + 1, keys = keys + new.k, bytes = bytes + length(new.v); END;
CREATE TRIGGER removed AFTER DELETE ON item BEGIN UPDATE summary SET items = items - 1, keys = keys - old.k, bytes = bytes - length(old.v); END;
CREATE TRIGGER changed AFTER UPDATE ON item BEGIN UPDATE summary SET keys = keys + new.k - old.k, bytes = bytes + length(new.v) - length(old.v); END;
"""
READER = """
import os, sqlite3, sys, time
while not os.path.exists(sys.argv[1]):
    time.sleep(0.05)
db = sqlite3.connect("file:%s?mode=ro" % sys.argv[1], uri=True, timeout=60, isolation_level=None)
while True:
    db.execute("BEGIN")
    summary = db.execute("SELECT * FROM summary").fetchall()
    time.sleep(0.02)
    found = db.execute("SELECT count(*), total(k), total(length(v)) FROM item NOT INDEXED").fetchall()
    integrity = db.execute("PRAGMA integrity_check").fetchall()
    db.execute("COMMIT")
    if found != summary or integrity != [("ok",)]:
        sys.exit("an incomplete state: %s, summary %s, %s" % (found, summary, integrity[:3]))
    print(end=".", flush=True)
    time.sleep(0.1)
"""
ADD = "WITH RECURSIVE r(n) AS (SELECT 1 UNION ALL SELECT n + 1 FROM r LIMIT %d) INSERT INTO item(k, v) SELECT n * %d %% 9973, randomblob(%d) FROM r"


def load(node, rng):
    path = pathlib.Path(node.work_dir, "load.db")
    with contextlib.closing(sqlite3.connect(path)) as db:
        db.executescript("PRAGMA auto_vacuum = %d;%s" % (rng.randrange(3), SCHEMA))
        db.executemany("INSERT INTO item(k, v) VALUES(?, ?)", [(rng.randrange(9973), rng.randbytes(rng.randrange(2000))) for _ in range(rng.randrange(300, 2500))])
        db.commit()
    data = path.read_bytes()
    path.unlink()
    with contextlib.closing(node.client()) as client:
        return client.request("POST", "/db/load", data, {"Content-Type": "application/octet-stream"})


# What a power cut may leave of a file that wasn't synced. Each returns the new bytes, or None for no file.

def intact(_rng, data, _earlier):
    return data


def missing(_rng, _data, _earlier):
    return None


def stale(_rng, _data, earlier):
    return earlier


def truncated(rng, data, _earlier):
    return data[:rng.randrange(len(data) + 1)]


def overwritten(rng, data, fill):
    data = bytearray(data)
    for _ in range(rng.randint(1, 4) if data else 0):
        at = rng.randrange(len(data))
        size = min(rng.choice((1, 8, 512, 4096, 65536)), len(data) - at)
        data[at:at + size] = fill(size)
    return data


def zeroed(rng, data, _earlier):
    return overwritten(rng, data, bytes)


def garbled(rng, data, _earlier):
    return overwritten(rng, data, rng.randbytes)


DAMAGES = (missing, stale, truncated, zeroed, garbled)


def read_files(device):
    paths = {suffix: pathlib.Path(device.file + suffix) for suffix in ("", "-wal", "-rq", *PARTIAL_FILES)}
    return {suffix: path.read_bytes() if path.exists() else None for suffix, path in paths.items()}


def reboot_with(device, files):
    """Replaces the files of a device on which nothing runs."""
    for suffix, data in {**files, "-shm": None}.items():
        path = pathlib.Path(device.file + suffix)
        if data is None:
            path.unlink(missing_ok=True)
        else:
            path.write_bytes(re.sub(rb"(?m)^boot \S+", b"boot " + str(uuid.uuid4()).encode(), data) if suffix == "-rq" else data)


def damaged_partial_files(c):
    """Each kind of damage to each partial file, in a first copy and in a catch-up."""
    node, rng = c.node("n1"), random.Random(c.args.seed)
    node.wait_ready()
    documents.write(node, "CREATE TABLE item(id INTEGER PRIMARY KEY, k, v)", ADD % (750, 1, 4000))
    for suffix in PARTIAL_FILES:
        for damage in DAMAGES:
            device = c.device([node])
            for what in ("first copy", "catch-up"):
                index, states = documents.write(node, "UPDATE item SET v = randomblob(4000)"), []
                for _ in range(2):
                    device.link.stall_at = device.link.carried + 1_200_000
                    device.start()
                    c.need(not device.wait(index, or_stall=True), "the %s ended before the power cut" % what)
                    device.link.cut()       # which makes the mirror save its progress
                    wait_for("saved progress", LONG, lambda: read_files(device)["-rq-progress"] not in (None, *(state["-rq-progress"] for state in states)))
                    device.kill()
                    device.link.heal()
                    states.append(read_files(device))
                earlier, files = states
                c.need(files[suffix], "an interrupted %s has no %s" % (what, suffix))
                reboot_with(device, {**files, suffix: damage(rng, files[suffix], earlier[suffix])})
                device.catch_up(index)
                c.is_equal(device, node)
                device.kill()


def deltas_against_other_pages(c):
    """The node compresses against old pages that the mirror's file doesn't have, as after a wipe or a gap in the history.
    That garbles whatever matches those pages, including the page numbers in a response."""
    node = c.node("n1")
    node.wait_ready()
    numbers = b"".join(number.to_bytes(8, "little") * 2 for number in range(1, 240))
    documents.write(node, "CREATE TABLE item(id INTEGER PRIMARY KEY, k, v)", ADD % (100, 1, 1))
    device = c.device([node])
    for _ in range(3):
        device.catch_up(documents.write(node, "UPDATE item SET v = x'%s'" % numbers.hex()))
        device.kill()
        with contextlib.closing(sqlite3.connect(device.file, isolation_level=None)) as db:
            db.execute("UPDATE item SET v = randomblob(length(v))")
        time.sleep(0.1)     # the history merges states that are less than 20 ms apart
        index = documents.write(node, "UPDATE item SET v = randomblob(length(v))")
        device.catch_up(index)
        c.check(device.index() == index, "the mirror reports index %d, not %d" % (device.index(), index))
        c.is_equal(device, node)
        device.kill()


class Trial:
    def __init__(self, c):
        self.c, self.rng = c, random.Random(c.args.seed)
        self.nodes = list(c.started(3))
        self.request(lambda node: load(node, self.rng))
        self.devices = [c.device(self.nodes[i:] + self.nodes[:i]) for i in range(MIRRORS)]
        self.readers, self.earlier, self.reads, self.partial_transfers = {}, {}, 0, 0
        self.is_writing = threading.Lock()

    def request(self, send, statuses=(200,)):
        """Repeats the request while the cluster is unavailable. Every request keeps the invariant, however often it runs."""
        response = wait_for("a response", LONG, lambda: [r for r in [send(self.rng.choice(self.nodes))] if r.status < 500])[0]
        if response.status not in statuses or (response.status == 200 and b'"error"' in response.body):
            raise Refused(response.status, response.body[:300])

    def sql(self, *statements):
        self.request(lambda node: ask(node, "POST", "/db/execute", list(statements)))

    def write_steadily(self, done):
        rng = random.Random(self.c.args.seed)
        while not done.wait(0.03):
            with self.is_writing, contextlib.suppress(*cases.STOPS):
                documents.write(rng.choice(self.nodes), ["UPDATE item SET k = ? WHERE id = (SELECT min(id) FROM item WHERE k >= ?)", rng.randrange(9973), rng.randrange(9973)])

    def start_reader(self, device):
        self.readers[device] = subprocess.Popen([sys.executable, "-c", READER, device.file], stdout=subprocess.PIPE, stderr=subprocess.PIPE, text=True)

    def end_reader(self, device):
        reader = self.readers.pop(device)
        reader.kill()
        reads, errors = reader.communicate()
        self.reads += len(reads)
        self.c.check(not errors, "the reader of %s: %s" % (device.file, errors))

    # -- writes

    def insert(self):
        count, size = self.rng.choice(((1, 50), (30, 200), (1000, 100), (200, 3000), (3, 300_000)))
        self.sql(ADD % (count, self.rng.randrange(9973), size))

    def update(self):
        self.sql("UPDATE item SET k = (k + 1) %% 9973%s WHERE id %% %d = 0" % (self.rng.choice(("", ", v = randomblob(length(v))", ", v = zeroblob(700)")), self.rng.choice((1, 2, 20, 300))))

    def delete(self):
        self.sql("DELETE FROM item WHERE " + self.rng.choice(("id % 3 = 0", "k < 5000", "length(v) > 2500", "id < (SELECT avg(id) FROM item)")))

    def change_schema(self):
        self.sql(self.rng.choice(("CREATE TABLE IF NOT EXISTS copy AS SELECT * FROM item", "DROP TABLE IF EXISTS copy", "ANALYZE", "PRAGMA incremental_vacuum",
                                  "CREATE INDEX IF NOT EXISTS item_size ON item(length(v), k)", "DROP INDEX IF EXISTS item_size")))

    def vacuum(self):
        self.sql("VACUUM")

    def load(self):
        self.request(lambda node: load(node, self.rng))

    def switch_history(self):
        method = self.rng.choice(("PUT", "PUT", "DELETE"))
        self.request(lambda node: ask(node, method, "/db/history"))

    def forget_history(self):
        self.request(lambda node: ask(node, "POST", "/db/history/forget"))

    # -- faults

    def cut_at_random_bytes(self, device):
        rng, scale = random.Random(self.rng.random()), self.rng.choice((2_000, 100_000, 1_500_000))
        device.link.connection_bytes = lambda: rng.randrange(1, scale)
        device.link.cut()
        device.link.heal()

    def take_link_down(self, device):
        self.rng.choice((device.link.cut, device.link.stall))()

    def repair_link(self, device):
        device.link.connection_bytes = device.link.stall_at = None
        device.link.bytes_per_s = self.rng.choice((0, 0, 2_000_000))
        device.link.heal(new_address=True)

    def stop_mirror(self, device):
        self.c.need(device.process.poll() is None, "the mirror of %s exited: %s" % (device.file, device.log()[-500:]))
        device.kill()

    def kill_mirror(self, device):
        self.stop_mirror(device)
        self.rng.shuffle(device.nodes)
        device.start()

    def cut_power(self, device):
        """Mostly during a large transfer."""
        self.kill_mirror(device)
        self.repair_link(device)
        device.link.stall_at = device.link.carried + self.rng.randrange(100_000, 1_200_000)
        self.sql("DELETE FROM item WHERE length(v) = 3333", ADD % (400, self.rng.randrange(9973), 3333))
        deadline = time.monotonic() + 2
        while not device.link.is_stalled and time.monotonic() < deadline:
            time.sleep(0.02)
        if self.rng.random() < 0.7:
            device.link.cut()       # which makes the mirror save its progress
            time.sleep(0.1)
        self.stop_mirror(device)
        self.end_reader(device)
        files = read_files(device)
        earlier, self.earlier[device] = self.earlier.get(device, files), dict(files)
        self.partial_transfers += all(files[suffix] for suffix in PARTIAL_FILES)
        for suffix in PARTIAL_FILES:
            damage = self.rng.choice((intact, intact, *DAMAGES))
            files[suffix] = damage(random.Random(self.rng.random()), files[suffix] or b"", earlier[suffix])
        lost = self.rng.choice(((), ("-rq",), ("", "-wal")))    # FILE-rq is then older or newer than the file
        if earlier[""] is not None:
            files.update({suffix: earlier[suffix] for suffix in lost})
        reboot_with(device, files)
        device.link.cut()
        self.repair_link(device)
        device.start()
        self.start_reader(device)

    def kill_leader(self, _device):
        leader = led(self.nodes)
        leader.kill_tree()
        led([node for node in self.nodes if node is not leader])
        leader.start()
        leader.wait_ready(LONG)

    # -- the run

    def check_equal(self):
        def write():
            index = wait_for("a write", LONG, lambda: documents.write(self.nodes[0], ADD % (1, 1, 10)))
            for device in self.devices:
                device.wait(index)
        for device in self.devices:
            self.repair_link(device)
        with self.is_writing:
            write()
            for device in self.devices:
                found = content(device.file)
                self.c.need(found[0] == [("ok",)] and found == content(device.backup(self.nodes[0])), "%s differs from the database" % device.file)
            # Each node wipes its free pages in its own time, and a mirror learns of that with the next write.
            for device in self.devices:
                wait_for("%s to have the pages of a node" % device.file, LONG,
                         lambda: any(pages(device.file) == pages(device.backup(node)) for node in self.nodes) or write(), 0.2)

    def play(self, done):
        writes = [*[self.insert, self.update] * 3, *[self.delete, self.change_schema] * 2, self.vacuum, self.load, self.switch_history, self.forget_history]
        faults = [*[self.cut_at_random_bytes, self.repair_link, self.kill_mirror, self.cut_power] * 2, self.take_link_down, self.kill_leader]
        try:
            for number in range(self.c.args.rounds):
                if number % len(faults) == 0:   # so that even a short run has each fault
                    self.rng.shuffle(faults)
                fault, device, chosen = faults[number % len(faults)], self.rng.choice(self.devices), self.rng.choices(writes, k=2)
                if self.c.args.verbose:
                    print("   %d: %s %s, %s" % (number, fault.__name__, os.path.basename(device.file), ", ".join(w.__name__ for w in chosen)), flush=True)
                fault(device)
                for write in chosen:
                    write()
                time.sleep(self.rng.random() * 0.2)
                if (number + 1) % ROUNDS_PER_CHECK == 0 or number + 1 == self.c.args.rounds:
                    self.check_equal()
        except cases.Unfit:
            pass
        finally:
            done.set()


def random_faults(c):
    trial, done = Trial(c), threading.Event()
    try:
        for device in trial.devices:
            trial.cut_at_random_bytes(device)
            device.start()
            trial.start_reader(device)
        c.at_once([(trial.write_steadily, done), (trial.play, done)])
    finally:
        for device in list(trial.readers):
            trial.end_reader(device)
    c.check(trial.reads > 0, "no reader has read anything")
    print("   seed %d: %d rounds, %d reads, %d connections, %d power cuts with partial files" % (
        c.args.seed, c.args.rounds, trial.reads, sum(len(device.link.dialed) for device in trial.devices), trial.partial_transfers))


if __name__ == "__main__":
    parser = mirror_devices.arguments(__doc__)
    parser.add_argument("--seed", type=int, default=1)
    parser.add_argument("--rounds", type=int, default=100, help="each has one fault and two writes")
    sys.exit(cases.main([damaged_partial_files, deltas_against_other_pages, random_faults], mirror_devices.Case, parser.parse_args()))
