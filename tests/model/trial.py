"""One run of a script: the model, the deployment, and the history of what both have done."""

import contextlib
import sqlite3
import tempfile
import time
from collections import Counter, namedtuple

import content
from content import Fault
from model import Model

# A step that wrote. first, last: its log indexes. began: a time before it. model, begin, end: its part of a timeline.
# content, image, bookmark: the model after it. kind: "rows", "schema", "vacuum", "reload", or "opaque" if the model didn't run it.
Entry = namedtuple("Entry", "id kind first last began model begin end content image bookmark")


class Unsound(Exception):
    """The script makes no sense on plain SQLite either. Shrinking produces such scripts."""


def empty_image():
    db = content.opened()
    db.execute("PRAGMA user_version = 0")
    return db.serialize()


class Trial:
    def __init__(self, deployment, setup, directory):
        self.deployment, self.setup = deployment, setup
        self.cleanup = contextlib.ExitStack()
        self.directory = self.cleanup.enter_context(tempfile.TemporaryDirectory(prefix="rqtest-", dir=directory))
        self.model = Model(bool(setup.get("fk")))
        self.steps = []                 # The script so far.
        self.history = []
        self.counts = Counter()         # {(step, outcome): how often}
        self.index = 0                  # The last log index that is known to be applied.
        self.verified = False           # The product's content was compared after the last write.
        self.began = time.time()
        self.session = None             # The text of the session at the first node.
        self.branch = None
        self.mirror = None
        self.backups = {}
        self.kept_from = {}             # {node: the index before which it may lack changes and past states}
        self.killed_at = 0              # Past states up to this index may have been lost in a crash.
        self.identity_known_from = 0    # Before this index, the oracle couldn't tell equal rows apart.

    def begin(self):
        node = self.node()
        self.require_done("setup", self.request(node, "PUT" if self.setup.get("stream") else "DELETE", "/db/changes"), parse=False)
        if self.deployment.foreign_keys != self.model.foreign_keys:     # An earlier script has switched them.
            self.deployment.switch_foreign_keys(node, self.model.foreign_keys)
        self.require_done("setup", self.request(node, "POST", "/db/load", empty_image()))
        self.record({"id": 0}, "reload")

    def node(self, step=None):
        nodes = self.deployment.nodes
        return nodes[(step or {}).get("node", 0) % len(nodes)]

    def request(self, *arguments, **parameters):
        return self.deployment.request(*arguments, **parameters)

    @staticmethod
    def require_done(what, reply, parse=True):
        if reply.status >= 300 or (parse and reply.error()):
            raise Fault("%s: refused without cause" % what, reply.error())
        return reply

    def observe(self, node=None):
        """The content of the product's database."""
        reply = self.require_done("backup", self.request(node or self.node(), "GET", "/db/backup"), parse=False)
        self.index = max(self.index, int(reply.header("X-Rq-Index")))
        return content.of_image(reply.body)

    def expected(self):
        return self.history[-1].content

    def verify(self, what, node=None):
        content.require_same(what, self.expected(), self.observe(node))
        self.verified = True

    def record(self, step, kind, indexes=None, actual=None):
        """Appends what the model has done since the last entry. Without `indexes`, also compares the product's content."""
        last = self.history[-1] if self.history else None
        expected = content.read(self.model.db)
        if expected.problems:
            raise Unsound(expected.problems[0])
        if indexes is None:
            content.require_same(step.get("do", "setup"), expected, actual or self.observe())
        self.verified = indexes is None
        first, self.index = indexes or (last.last + 1 if last else self.index, self.index)
        begin = last.end if last and last.model is self.model else 0
        self.history.append(Entry(step["id"], kind, first, self.index, self.began, self.model, begin, len(self.model.timeline) - 1, expected, self.model.image(), self.model.bookmark()))

    def entry(self, step_id):
        return next((entry for entry in self.history if entry.id == step_id), None)

    def entries_at(self, index):
        """The entries whose content the database may have had at a log index; none if that is unknown."""
        for before, entry in zip([None, *self.history], self.history):
            if entry.first <= index < entry.last:
                return [before, entry] if before and entry.kind == "rows" else []
        return [entry for entry in self.history if entry.last <= index][-1:]

    def replace_model(self, image):
        self.end_session()
        self.model = Model(self.model.foreign_keys, image)
        self.branch_may_end()

    def branch_may_end(self):
        if self.branch:
            self.branch.may_have_ended = True

    def end_session(self):
        self.session = None
        for name, in self.model.db.execute("SELECT name FROM temp.sqlite_master WHERE type = 'table' ORDER BY length(name)").fetchall():
            with contextlib.suppress(sqlite3.OperationalError):     # A shadow table is gone with its virtual table.
                self.model.db.execute("DROP TABLE temp.%s" % content.quoted(name))
