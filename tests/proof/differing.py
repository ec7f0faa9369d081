"""A write that comes to something else on one node: watched until that node is healed.

What must hold: only that node has the wrong value, and none is read of it once it has said that it differs; it says so by
itself, or with a large database when it is compared, gets the database of a healthy node while the other faults go on, and then has what all have.
"""

import collections
import contextlib
import glob
import os
import re
import shutil
import struct
import threading
import time

from check_alarms import DIVERGED, Cause, messages
from cluster_nodes import Refused, ask, execute, query, wait_for
from damaging import has_catalog
from power import sync_folder
from rqnode import HttpFailure

TABLE = "CREATE TABLE differing(id INTEGER PRIMARY KEY, v INTEGER)"
# By what is written: found by the digests of content. By what the write says of itself: found by the outcomes of entries.
WRITES = ("INSERT OR REPLACE INTO differing VALUES(%d, fragile('not %s'))",
          "INSERT OR REPLACE INTO differing SELECT %d, 1 WHERE fragile('not %s') = 1")
RIGHT = [(1,)]
LEVELS = ("weak", "linearizable", "strong")
REPAIRED = re.compile(rb'Seeded with the database of node|The database "default" was repaired on this node')
NOTE, CAUSE_DIVERGED = struct.Struct("<QII32xQ464x"), 5
Note = collections.namedtuple("Note", "database is_damaged cause source")
READ_SECONDS = 2.0
PAUSE = 0.05
# The background check uses 0.2 % of a CPU. It compares this much within a minute, and takes several for the data of an hour.
SMALL_BYTES = 16 << 20
COMPARE_EVERY = 15.0


def forget_earlier_ones(node):
    """A node that differs a second time stays out, unless its operator has deleted aside/. No power cut may bring that back."""
    store = os.path.join(node.data_dir, "store")
    shutil.rmtree(os.path.join(store, "aside"), ignore_errors=True)
    sync_folder(store)


def repair_notes(node):
    """See docs/internals/disk-format-store.md#repairs."""
    with contextlib.suppress(FileNotFoundError), open(os.path.join(node.data_dir, "store", "repairs"), "rb") as f:
        return [Note(*fields) for fields in NOTE.iter_unpack(f.read()[16:])]
    return []


def has_unverified_snapshot(node):
    return os.path.exists(os.path.join(node.data_dir, "consensus", "origin"))


def is_independent(node):
    return not has_unverified_snapshot(node) and not any(note.source for note in repair_notes(node))


def is_unverified_copy(node):
    """Such a database cannot outvote another, so a node that diverges meanwhile may need its operator."""
    return any(note.database == 0 and note.source for note in repair_notes(node)) or has_unverified_snapshot(node)


def has_diverged_database(node):
    """Forks may have wrong rows until the repair of their source is confirmed."""
    return any(note.cause == CAUSE_DIVERGED and (note.is_damaged or note.source) for note in repair_notes(node))


def database_bytes(node):
    total = 0
    for path in glob.glob(os.path.join(glob.escape(node.data_dir), "store/**/db.sqlite"), recursive=True):
        with contextlib.suppress(FileNotFoundError):
            total += os.path.getsize(path)
    return total


class Differing:
    """One such write, and the thread that reads what became of it."""

    def __init__(self, nodes, victim, number, statement, needs_no_snapshot):
        self.nodes = nodes
        self.victim = victim
        self.number = number
        self.problems = []
        self.wrong_reads = 0            # before the node knew
        self.known_after = None         # seconds from the write until it has said so
        self.over = threading.Event()   # healed, or given up
        forget_earlier_ones(victim)
        self.needs_comparison = statement == WRITES[0] and database_bytes(victim) > SMALL_BYTES
        self.cause = Cause("default", {DIVERGED}, os.path.getsize(victim.log_path), needs_no_snapshot and has_catalog(victim))
        self.begin = time.monotonic()
        # Behind another fault there may be no leader for a while. Written twice it comes to the same.
        wait_for("a write that comes to something else", 60, lambda: execute(nodes[0], statement % (number, victim.mark), timeout=20.0), PAUSE)
        self.thread = threading.Thread(target=self._watch, daemon=True)
        self.thread.start()

    def _log(self):
        with open(self.victim.log_path, "rb") as f:
            f.seek(self.cause.log_from)
            return f.read()

    def _read(self, node, level):
        """None: no answer, which is never wrong."""
        try:
            return query(node, "SELECT v FROM differing WHERE id = %d" % self.number, level, "timeout=1s", READ_SECONDS)
        except (HttpFailure, Refused, ValueError, KeyError):
            return None

    def _look(self):
        """True: it is healed."""
        said = self._log()              # before it is asked: what it says holds for all answers from here on
        said_at = next((offset for offset, kind, name, _ in messages(said) if (kind, name) == (DIVERGED, "default")), None)
        known = said_at is not None
        if known and self.known_after is None:
            self.known_after = time.monotonic() - self.begin
        healed = known and bool(REPAIRED.search(said, said_at)) and not has_diverged_database(self.victim)
        for node in self.nodes:
            for level in LEVELS:
                found = self._read(node, level)
                healed &= found == RIGHT or node is not self.victim
                if found in (None, RIGHT):
                    continue
                if node is self.victim and not known:
                    self.wrong_reads += 1
                    continue
                self.problems.append("%s answers %s at level %s, %.2f s after a write that came to something else on %s%s"
                                     % (node.node_id, found, level, time.monotonic() - self.begin, self.victim.node_id,
                                        ", which has said so" if known else ""))
        return healed

    def _watch(self):
        try:
            while not self.over.is_set() and not self._look():
                time.sleep(PAUSE)
        except OSError as e:
            self.problems.append("the watch ended: %r" % e)
        self.cause.log_to = os.path.getsize(self.victim.log_path)
        self.over.set()

    def wait(self, seconds):
        """Whether it is healed by then."""
        deadline = time.monotonic() + seconds
        while not (healed := self.over.wait(min(COMPARE_EVERY, deadline - time.monotonic()))) and time.monotonic() < deadline:
            if self.needs_comparison and self.known_after is None:
                with contextlib.suppress(HttpFailure):
                    ask(self.nodes[0], "POST", "/consistency")
        self.over.set()
        self.thread.join(READ_SECONDS * len(LEVELS) * len(self.nodes))
        return healed
