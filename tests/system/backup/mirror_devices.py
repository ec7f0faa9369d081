"""A device that runs rqctl mirror behind a link of its own, and the test case that has such devices."""

import contextlib
import os
import re
import sqlite3
import subprocess

import cases
import named_form
from backup import documents
from backup.mirror import LONG
from cluster_nodes import NodeError, ask, wait_for
from slow_link import SlowLink

PAGE_BYTES = 4096
FEW_FILES = ["prlimit", "--nofile=300"]     # such a node keeps only a few databases open


def mirrored_index(file):
    """The log index in FILE-rq, or 0 if it isn't valid."""
    with contextlib.suppress(FileNotFoundError, KeyError, ValueError), open(file + "-rq") as f, open("/proc/sys/kernel/random/boot_id") as boot:
        state = dict(line.split() for line in f.readlines()[1:])
        if state["boot"] == boot.read().strip() and state["index"] == state["again"]:
            return int(state["index"])
    return 0


def content(file):
    with contextlib.closing(sqlite3.connect("file:%s?mode=ro" % file, uri=True)) as db:
        schema = db.execute("SELECT type, name, sql FROM sqlite_schema ORDER BY name").fetchall()
        rows = [db.execute('SELECT * FROM "%s"' % name).fetchall() for kind, name, _ in schema if kind == "table"]
        return db.execute("PRAGMA integrity_check").fetchall(), schema, rows


def pages(file):
    """All but page 1, whose counters differ in every copy. Includes the WAL."""
    with contextlib.closing(sqlite3.connect("file:%s?mode=ro" % file, uri=True)) as db:
        return db.serialize()[PAGE_BYTES:]


class Device:
    """`requests` has the body size of each request that the mirror has sent without TLS."""

    def __init__(self, rqctl, file, nodes, words, database):
        self.rqctl, self.file, self.nodes, self.words, self.database = rqctl, file, nodes, words, database
        self.link, self.process, self.requests = SlowLink(), None, []
        self.link.on_request = lambda data: self.requests.extend(map(int, re.findall(rb"(?i)\r\nContent-Length: (\d+)\r\n", data)))

    def start(self):
        first, *others = [self.link.route(node.http_port) for node in self.nodes]
        self.run([self.rqctl, "-H", "http://" + first, *(["-a", ",".join(others)] if others else [])])

    def run(self, command):
        with open(self.file + ".log", "a") as log:
            self.process = subprocess.Popen([*command, *(["--database", self.database] if self.database else []), "mirror", *self.words, self.file], stdout=log, stderr=log)

    def kill(self):
        if self.process:
            self.process.kill()
            self.process.wait()
            self.process = None

    def index(self):
        return mirrored_index(self.file)

    def log(self):
        with open(self.file + ".log") as log:
            return log.read()

    def wait(self, index, or_stall=False):
        """Returns whether the file has reached the index."""
        wait_for("index %d in %s" % (index, self.file), 2 * LONG,
                 lambda: self.index() >= index or self.process.poll() is not None or (or_stall and self.link.is_stalled))
        if self.process.poll() is not None:
            raise NodeError("the mirror exited with %d: %s" % (self.process.returncode, self.log()[-500:]))
        return self.index() >= index

    def catch_up(self, index):
        """Starts the mirror, and returns the bytes that it needs to reach the index."""
        before = self.link.carried
        self.start()
        self.wait(index)
        return self.link.carried - before

    def backup(self, node):
        """Returns the path of a backup of the mirrored database."""
        response = ask(node, "GET", self.base() + "/db/backup")
        if response.status != 200:
            raise NodeError("backup: %d %s" % (response.status, response.body[:200]))
        for suffix in ("-wal", "-shm"):
            with contextlib.suppress(FileNotFoundError):
                os.unlink(self.file + ".backup" + suffix)
        with open(self.file + ".backup", "wb") as f:
            f.write(response.body)
        return f.name

    def base(self):
        return "/databases/" + self.database if self.database else ""


class Case(cases.Case):
    def __init__(self, *arguments):
        super().__init__(*arguments)
        self.devices = []

    def device(self, nodes, *words, database=None, rqctl=None):
        """Not started yet."""
        self.devices.append(Device(rqctl or os.path.join(os.path.dirname(self.args.rqd), "rqctl"), os.path.join(self.nodes[0].work_dir, "app%d.db" % len(self.devices)),
                                   list(nodes), words, database or (named_form.NAME if named_form.is_on else None)))
        return self.devices[-1]

    def loaded(self, nodes, rows):
        """Loads documents. Returns the log index of a later write."""
        for node in nodes:
            node.wait_ready(LONG)
        documents.load(nodes[0], rows)
        return documents.write(nodes[0], "UPDATE doc SET revision = 3 WHERE id = 1")

    def at_most(self, found, limit, what):
        if self.args.verbose:
            print("   %s: %d of at most %d" % (what, found, limit))
        self.check(found <= limit, "%s: %d, expected at most %d" % (what, found, limit))

    def is_equal(self, device, node):
        """The mirror has reached the last write, and follows this node."""
        backup = device.backup(node)
        found = content(device.file)
        self.check(found[0] == [("ok",)] and found == content(backup), "%s differs from the database: %s" % (device.file, found[0][:3]))
        self.check(pages(device.file) == pages(backup), "%s has other pages than %s" % (device.file, node.node_id))

    def close_database(self, node):
        """Uses other databases until a node with FEW_FILES has closed its first named one."""
        parent = os.path.join(node.data_dir, "store/databases")

        def is_closed():
            for other in range(12):
                ask(node, "PUT", "/databases/crowd%d" % other)
                documents.write(node, "CREATE TABLE IF NOT EXISTS t(v)", "INSERT INTO t VALUES(1)", base="/databases/crowd%d" % other)
            return os.path.exists(os.path.join(parent, min(filter(str.isdigit, os.listdir(parent)), key=int), "closed"))
        wait_for("the database to be closed", LONG, is_closed)

    def end(self, failed):
        for device in self.devices:
            device.kill()
            device.link.close()
            if failed and os.path.exists(device.file + ".log"):
                print("--- %s.log\n%s" % (device.file, "\n".join(device.log().splitlines()[-8:])))
        super().end(failed)


def arguments(doc):
    parser = cases.arguments(doc)
    parser.add_argument("--verbose", action="store_true", help="print each measurement and each step")
    return parser
