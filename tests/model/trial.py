"""One run of a script: for each database, its model and the history of what the model and the product have done."""

import contextlib
import os
import sqlite3
import subprocess
import tempfile
import time
from collections import Counter, namedtuple

import content
from content import Fault
from deployment import PATIENCE
from model import Model

# A step that wrote. first, last: its log indexes. began: a time before it. model, begin, end: its part of a timeline.
# content, image, bookmark, foreign_keys: the model after it. kind: "rows", "schema", "vacuum", "reload", or "opaque" if the model didn't run it.
Entry = namedtuple("Entry", "id kind first last began model begin end content image bookmark foreign_keys")
DEFAULT = "default"


class Unsound(Exception):
    """The script makes no sense on plain SQLite either. Shrinking produces such scripts."""


def empty_image():
    db = content.opened()
    db.execute("PRAGMA user_version = 0")
    return db.serialize()


class World:
    """What the databases of a script share."""

    def __init__(self, deployment, setup, directory):
        self.deployment, self.setup = deployment, setup
        self.cleanup = contextlib.ExitStack()
        self.directory = self.cleanup.enter_context(tempfile.TemporaryDirectory(prefix="rqtest-", dir=directory))
        self.steps = []                 # The script so far.
        self.counts = Counter()         # {(step, outcome): how often}
        self.rows = Counter()           # {(kind of table, "reverted" or "skipped"): revertible rows}
        self.backups = {}
        self.has_had_named = False
        self.live = {DEFAULT: Trial(self, DEFAULT, 0, Model(bool(setup.get("fk"))))}
        self.dropped = {}               # {the id of the step that dropped it: Trial}

    def trials(self):
        return [*self.live.values(), *self.dropped.values()]

    def verify(self, what, node=None):
        for trial in self.live.values():
            trial.verify(what, node)

    def verify_others(self, step, written):
        for trial in self.live.values():
            if trial is not written:
                trial.verify("%s changes another database" % step["do"], trial.node(step))
                trial.foreign_index = trial.index

    def keep_from(self, node):
        """The node may lack the changes and past states of all that has happened so far."""
        index = max(trial.index for trial in self.trials()) + 1
        for trial in self.trials():
            trial.kept_from[node] = index


class Trial:
    """One database."""

    def __init__(self, world, name, number, model):
        self.world, self.name, self.number, self.model = world, name, number, model
        self.deployment, self.setup, self.cleanup, self.steps, self.backups = world.deployment, world.setup, world.cleanup, world.steps, world.backups
        self.directory = tempfile.mkdtemp(prefix=os.path.basename(world.directory), dir=world.directory)
        self.base = "/databases/" + name if number else ""
        world.has_had_named |= bool(number)
        self.history = []
        self.index = number             # The last log index that is known to be applied.
        self.foreign_index = 0          # The entries after its last step and up to this index belong to other databases.
        self.verified = False           # The product's content was compared after the last write.
        self.began = time.time()
        self.session = None             # The text of the session at the first node.
        self.branch = None
        self.mirror = None
        self.kept_from = {}             # {node: the index before which it may lack changes and past states}
        self.killed_at = 0              # Past states up to this index may have been lost in a crash.

    def begin(self):
        node = self.node()
        self.require_done("setup", self.request(node, "PUT" if self.setup.get("stream") else "DELETE", "/db/changes"), parse=False)
        if self.deployment.foreign_keys != self.model.foreign_keys:     # An earlier script has switched them.
            self.switch_foreign_keys(node, self.model.foreign_keys)
        self.require_done("setup", self.request(node, "POST", "/db/load", empty_image()))
        self.record({"id": 0}, "reload")

    def node(self, step=None):
        nodes = self.deployment.nodes
        return nodes[(step or {}).get("node", 0) % len(nodes)]

    def request(self, node, method, path, *arguments, **parameters):
        """The routes of a database get its base URL. The path of a session has it already."""
        is_of_database = path.startswith("/db/") or path == "/session"
        base = "/databases/" + self.name if self.world.has_had_named else ""     # Then an empty default database must be named.
        return self.deployment.request(node, method, base + path if is_of_database else path, *arguments, **parameters)

    def command(self, program, node, *words):
        is_local = words[:2] == ("mirror", "wait")      # It reads only the file, and refuses --database.
        return self.deployment.command(program, node, *(["--database", self.name] if self.world.has_had_named and not is_local else []), *words)

    def run(self, program, node, *words):
        """The exit status, standard output and standard error of rqctl or rqsql."""
        ran = subprocess.run(self.command(program, node, *words), stdin=subprocess.DEVNULL, capture_output=True, text=True, timeout=PATIENCE, check=False, env={**os.environ, "TZ": "UTC"})
        return ran.returncode, ran.stdout, ran.stderr

    def switch_foreign_keys(self, node, on):
        self.require_done("switch-keys", self.request(node, "PUT" if on else "DELETE", "/db/foreign-keys"))
        if not self.number:
            self.deployment.foreign_keys, self.deployment.switched = on, True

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
        first, self.index = indexes or (max(last.last, self.foreign_index) + 1 if last else self.index, self.index)
        begin = last.end if last and last.model is self.model else 0
        self.history.append(Entry(step["id"], kind, first, self.index, self.began, self.model, begin, len(self.model.timeline) - 1, expected, self.model.image(), self.model.bookmark(), self.model.foreign_keys))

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
