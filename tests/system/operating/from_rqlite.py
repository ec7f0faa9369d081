#!/usr/bin/env python3
"""Moving from rqlite as docs/rqlite.md says, with the real rqlited: tests/system/operating/from_rqlite.py --rqlited PATH

Its users, its flags and its file of -auto-backup go over, and its database: from a node that runs, and from a folder whose node was killed.
"""

import contextlib
import json
import os
import shutil
import subprocess
import sys
import tempfile

sys.path.insert(0, os.path.join(os.path.dirname(os.path.abspath(__file__)), ".."))
import cases
from cluster_nodes import wait_for
from operating import moving
from rqnode import free_port

USERS = [{"username": "admin", "password": "secret", "perms": ["all"]}, {"username": "*", "perms": ["ready"]}]
TABLES = ["CREATE TABLE t(id INTEGER PRIMARY KEY, name TEXT, data BLOB)", "CREATE INDEX i ON t(name)", "CREATE VIEW v AS SELECT count(*) AS n FROM t",
          "CREATE TRIGGER g AFTER INSERT ON t BEGIN UPDATE t SET name = upper(name) WHERE id = new.id; END"]


def curl(*words):
    done = subprocess.run(["curl", "-sf", "-u", "admin:secret", *words], capture_output=True, timeout=60, check=True)
    return done.stdout


class Case(cases.Case):
    """Has a node of rqlite with users, some flags and automatic backups."""

    def __init__(self, *arguments):
        super().__init__(*arguments)
        self.folder = tempfile.mkdtemp(prefix="rqtest-rqlite-")
        self.old, self.port = None, free_port()
        backups = {"version": 1, "type": "file", "interval": "1s", "sub": {"dir": self.path("backups"), "name": "db.sqlite.gz"}}
        for name, what in (("users.json", USERS), ("backup.json", backups)):
            with open(self.path(name), "w", encoding="utf-8") as f:
                json.dump(what, f)
        self.flags = ["-auth", self.path("users.json"), "-auto-backup", self.path("backup.json"), "-fk", "-raft-snap", "1024", "-write-queue-timeout", "20ms"]

    def path(self, name):
        return os.path.join(self.folder, name)

    def start_old(self, data):
        with open(self.path("log"), "ab") as log:
            self.old = subprocess.Popen([self.args.rqlited, "-node-id", "n1", "-http-addr", "localhost:%d" % self.port, "-raft-addr", "localhost:%d" % free_port(),
                                         *self.flags, data], stdout=log, stderr=log)
        wait_for("rqlite is ready", 60, lambda: subprocess.run(["curl", "-sf", "http://localhost:%d/readyz" % self.port], capture_output=True, check=False).returncode == 0)

    def end(self, failed):
        if self.old is not None:
            self.old.kill()
            self.old.wait()
        super().end(failed)
        shutil.rmtree(self.folder, ignore_errors=True)

    def fill(self):
        rows = [["INSERT INTO t(name, data) VALUES(?, x'00ff')", "name %d" % i] for i in range(500)]
        curl("-XPOST", "http://localhost:%d/db/execute?transaction" % self.port, "-H", "Content-Type: application/json", "-d", json.dumps([*TABLES, *rows]))

    def move(self):
        """The commands of the page. Returns what a query says at both."""
        question = "/db/query?q=SELECT%20count(*),max(name),(SELECT%20n%20FROM%20v),sum(length(data))%20FROM%20t"
        curl("http://localhost:%d/db/backup" % self.port, "-o", self.path("db.sqlite"))
        before = curl("http://localhost:%d%s" % (self.port, question))
        new = self.node("n1", *self.flags)
        new.wait_ready(60)
        curl("-XPOST", "http://%s/db/load" % new.address(), "--data-binary", "@" + self.path("db.sqlite"))
        return before, curl("http://%s%s" % (new.address(), question)), new


def a_node_that_runs(c):
    c.start_old(c.path("old"))
    c.fill()
    before, after, new = c.move()
    c.check(before == after and b"500" in after, "the same answers: %s, %s" % (before, after))
    c.check(subprocess.run(["curl", "-sf", "http://%s/db/query?q=SELECT%%201" % new.address()], check=False).returncode == 22, "without its users, nobody reads")
    wait_for("a backup by rqlite's file", 30, lambda: os.path.exists(c.path("backups/db.sqlite.gz")))


def a_folder_whose_node_was_killed(c):
    c.start_old(c.path("old"))
    c.fill()
    c.old.kill()
    c.old.wait()
    refused = subprocess.run([c.args.rqd, "-http-addr", "localhost:%d" % free_port(), "-raft-addr", "localhost:%d" % free_port(), c.path("old")],
                             capture_output=True, text=True, timeout=60, check=False)
    c.check(refused.returncode == 78 and "holds the data of rqlite" in refused.stderr, "rq takes its folder: %s" % refused)
    shutil.copytree(c.path("old"), c.path("copy"))
    c.start_old(c.path("copy"))
    before, after, _ = c.move()
    c.check(before == after and b"500" in after, "the same answers: %s, %s" % (before, after))


def into_a_named_database(c):
    """As docs/move-to-rq.md says."""
    @contextlib.contextmanager
    def prepare(reader):
        reader.addresses["old-rqlite:4001"] = "admin:secret@localhost:%d" % c.port
        yield
    c.start_old(c.path("old"))
    c.fill()
    curl("http://localhost:%d/db/execute" % c.port, "-H", "Content-Type: application/json", "-d", '["CREATE TABLE orders AS SELECT * FROM t"]')
    _, count = moving.move(c, "old-rqlite:4001", prepare)
    c.check("500" in count.split(), "the page's query prints " + count)


def main():
    parser = cases.arguments(__doc__)
    parser.add_argument("--rqlited", required=True)
    return cases.main([a_node_that_runs, a_folder_whose_node_was_killed, into_a_named_database], Case, parser.parse_args())


if __name__ == "__main__":
    sys.exit(main())
