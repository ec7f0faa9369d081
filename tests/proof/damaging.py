"""The fault "damaged page": which copy of which database may get one, and when it is over.

What must hold besides the workloads' rules: once the other faults end, the damaged bytes are gone from the node's files, and the node
lists no damage and serves the database.
"""

import contextlib
import os
import random
import time
from collections import Counter

import pages
from check_alarms import DAMAGED, QUARANTINED, Cause, messages
from cluster_nodes import Refused, ask, document, query, wait_for
from rqnode import HttpFailure

ASK_SECONDS = 2.0
NOTICE_SECONDS = 3.0    # that the next fault waits for a repair to begin
SETTLE_SECONDS = 1.5    # A store logs what its threads have found once per second.
LINGER_SECONDS = 10.0   # A reader of an older state may still meet a page that was overwritten.
COMPARE_EVERY = 10.0


def has_catalog(node):
    """Then it repairs each database by itself."""
    return os.path.exists(os.path.join(node.data_dir, "store", "catalog"))


def directory_of(node, number):
    return os.path.join(node.data_dir, "store", *(("databases", str(number)) if number else ()))


def comparison(node, needed=None, meanwhile=lambda: None):
    """Makes all nodes verify all pages, and compare all rows. Returns the result if it covers the needed nodes (default: all), or None."""
    def ended():
        meanwhile()
        state = document(ask(node, "GET", "/consistency"))
        return state if state["state"] != "running" else None

    document(ask(node, "POST", "/consistency"))
    found = wait_for("the end of a comparison", 300, ended, 0.1)
    missing = [name for name in found["silent"] if needed is None or any(name == one.node_id for one in needed)]
    return found if found["state"] == "done" and not missing else None


def is_clean(found):
    return bool(found) and not any(found.get(key) for key in ("differences", "damaged", "unread"))


class Damage:
    def __init__(self, node, page, cause, text):
        self.node, self.page, self.cause, self.text = node, page, cause, text
        self.is_vouched_for = False     # The bytes may be right by now, and a comparison has found nothing.
        self.gone_since = None
        self.begin, self.end = time.monotonic(), None

    def logged(self):
        """The kinds of messages about its database."""
        with open(self.node.log_path, "rb") as f:
            f.seek(self.cause.log_from)
            return {kind for offset, kind, name, _ in messages(f.read()) if name == self.cause.database and self.cause.log_from + offset < self.cause.log_to}

    def was_noticed(self):
        return bool(self.logged() & {DAMAGED, QUARANTINED})


class Damaging:
    """full: the nodes that have databases. tenants: the names of those with workloads. All other databases come and go."""

    def __init__(self, full, tenants, seed):
        self.full, self.tenants = full, tenants
        self.rng = random.Random("%d/damage" % seed)
        self.numbers = {"default": 0}
        self.earlier = {}       # directory: older versions of its pages
        self.all = []

    def current(self):
        return [one for one in self.all if one.end is None]

    def nodes(self):
        return {one.node for one in self.current()}

    def list_databases(self):
        for node in filter(has_catalog, self.full):
            with contextlib.suppress(HttpFailure, Refused):
                listed = document(ask(node, "GET", "/databases?timeout=1s", timeout=ASK_SECONDS))
                self.numbers = {entry["name"]: entry["id"] for entry in (*listed["dropped"], *listed["databases"])} | {"default": 0}
                return

    def remember_pages(self):
        """Each call replaces some of the older versions, so their ages vary."""
        for directory in (directory_of(node, self.numbers[name]) for node in self.full for name in self.tenants if name in self.numbers):
            if directory not in self.earlier or self.rng.random() < 0.2:
                self.earlier[directory] = pages.sample(directory, random.Random(self.rng.random()))

    def choices(self, node, lost, copies_min):
        """The databases that keep so many healthy copies without this node's, and without those of the nodes in `lost`.
        A database that is no tenant may be a fork of any other, and then shares its damage."""
        def healthy(name):
            bad = {one.node for one in self.current() if one.cause.database == name or not {one.cause.database, name} <= set(self.tenants)}
            return set(self.full) - bad - {node, *lost}
        return [name for name in sorted(self.numbers) if len(healthy(name)) >= copies_min]

    def strike(self, node, names, needs_no_snapshot):
        """Damages up to three pages in one of these databases, mostly in a tenant. Returns the list of Damage."""
        rng = random.Random(self.rng.random())      # The size of the files doesn't change what the seed gives next.
        tenants = [name for name in names if name in self.tenants]
        name = rng.choice(tenants if tenants and rng.random() < 0.8 else names)
        directory, found = directory_of(node, self.numbers[name]), []
        for _ in range(rng.choice((1, 1, 2, 3))):
            cause = Cause(name, {DAMAGED} if has_catalog(node) else {DAMAGED, QUARANTINED}, os.path.getsize(node.log_path),
                          needs_no_snapshot and has_catalog(node))
            spared = {(one.page.path, one.page.offset) for one in found}      # An older version could undo the first damage.
            if page := next(filter(None, (pages.damage(directory, self.earlier.get(directory, {}), rng, spared) for _ in range(5))), None):
                found.append(Damage(node, page, cause, "%s of %s, %s" % (name, node.node_id, page.text)))
        self.all += found
        return found

    def await_notice(self, damage):
        deadline = time.monotonic() + NOTICE_SECONDS
        while not damage.was_noticed() and time.monotonic() < deadline:
            time.sleep(0.01)
        time.sleep(self.rng.uniform(0, 0.1))

    def _seems_over(self, one):
        if one.page.is_there() and not one.is_vouched_for:
            return False
        try:
            if one.cause.database in self.tenants:
                query(one.node, "SELECT count(*) FROM acct", "strong", "timeout=1s", ASK_SECONDS, base="/databases/" + one.cause.database if self.numbers[one.cause.database] else "")
            return document(ask(one.node, "GET", "/status?key=store.repairs", timeout=ASK_SECONDS))["damaged"] == 0
        except (HttpFailure, Refused, KeyError):
            return False

    def refresh(self):
        for one in self.all:
            now = time.monotonic()
            if one.end is None:
                one.gone_since = (one.gone_since or now) if self._seems_over(one) else None
                one.end = now if one.gone_since and now - one.gone_since >= SETTLE_SECONDS else None
            elif now - one.end >= LINGER_SECONDS:
                one.cause.log_to = min(one.cause.log_to, os.path.getsize(one.node.log_path))

    def _hurry(self, meanwhile):
        """The scrub takes long for a large database, and only a checkpoint reads all of a WAL. A replica's faults never end, so it isn't needed."""
        with contextlib.suppress(HttpFailure, Refused):
            for one in self.current():
                if one.page.place == "WAL":
                    ask(one.node, "POST", "/snapshot?timeout=1s")
            if is_clean(comparison(self.rng.choice(self.full), self.full, meanwhile)):
                for one in self.current():
                    one.is_vouched_for = one.page.may_become_right() or one.page.place == "WAL"

    def wait(self, seconds):
        """Without other faults. Returns the damage that isn't over by then. Pages that need no repair may take until their comparison has ended."""
        begin = hurried = time.monotonic()

        def watch():
            """A comparison with a distant replica can outlast the time limit, long after the repair that it has started."""
            if time.monotonic() - begin < seconds:
                self.refresh()

        def is_settling():
            return all(one.is_vouched_for for one in self.current()) and time.monotonic() - hurried < SETTLE_SECONDS + ASK_SECONDS

        while self.current() and (time.monotonic() - begin < seconds or is_settling()):
            if time.monotonic() - hurried >= COMPARE_EVERY:
                self._hurry(watch)
                hurried = time.monotonic()
            self.refresh()
            time.sleep(0.1)
        return self.current()

    def summary(self):
        def counts(words):
            return ", ".join("%d %s" % (n, word) for word, n in Counter(words).most_common())
        return "%d damaged pages (%s; %s); a node reported damage after %d of them; the longest lasted %.0f s" % (
            len(self.all), counts(one.page.place for one in self.all), counts(one.page.harm for one in self.all),
            sum(one.was_noticed() for one in self.all), max((one.end - one.begin for one in self.all if one.end), default=0))
