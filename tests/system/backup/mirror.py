#!/usr/bin/env python3
"""rqctl mirror: a SQLite file that programs read while it follows the cluster. Readers are processes of their own, with
this system's SQLite: they never get an error, and never a state that the database hasn't had.
"""

import concurrent.futures
import http.server
import itertools
import json
import os
import pathlib
import random
import re
import resource
import shlex
import shutil
import signal
import sqlite3
import struct
import subprocess
import sys
import threading
import time

sys.path.insert(0, os.path.join(os.path.dirname(os.path.abspath(__file__)), ".."))
import cases
import named_form
import rqproxy
from cluster_nodes import ask, execute, led, wait_for
from conda_programs import find_program

LONG = 60.0
UPDATE, CHUNK, WHOLE, SUMS = range(4)      # common/database/mirror_protocol.h
ACCOUNTS, SUM = 2000, 2000 * 100
# Reads the whole file again and again. Each transfer moves money, so that the sum stays in every state that there was.
READER = """
import os, sqlite3, sys
path, until = sys.argv[1:]
db = sqlite3.connect("file:%%s?mode=ro" %% path, uri=True, timeout=0)
reads = 0
while not os.path.exists(until):
    (count, total), = db.execute("SELECT count(*), sum(money) FROM account")
    by_name = db.execute("SELECT sum(money) FROM account INDEXED BY account_name WHERE name >= ''").fetchone()[0]
    if (count, total) != (%d, %d):
        sys.exit("a state that there never was: %%s" %% ((count, total),))
    reads += 1
print(reads)
""" % (ACCOUNTS, SUM)


class Case(cases.Case):
    def rqctl(self, *words, node=None, code=0, **more):
        """Runs it to its end. Returns what it has printed."""
        done = subprocess.run(self.command(*words, node=node), capture_output=True, text=True, timeout=5 * LONG, check=False, **more)
        self.check(done.returncode == code, "rqctl %s: exit status %d: %s" % (" ".join(words), done.returncode, done.stderr))
        return done.stdout + done.stderr

    def command(self, *words, node=None, others=()):
        which = ["-H", "http://%s" % node.address()] if node else []
        if named_form.is_on and (node or "-H" in words):
            which += ["--database", named_form.NAME]
        if others:
            which += ["-a", ",".join(n.address() for n in others)]
        return [os.path.join(os.path.dirname(self.args.rqd), "rqctl"), *which, *words]

    def follow(self, node, file, others=(), words=()):
        """A mirror that runs until it is ended; its messages go to a file beside."""
        with open(file + ".log", "a") as log:
            process = subprocess.Popen(self.command("mirror", *words, file, node=node, others=others), stdout=log, stderr=log, restore_signals=False)
        self.running = [p for p in self.running if p.poll() is None] + [process]
        wait_for("the first copy", LONG, lambda: os.path.exists(file))
        return process

    def end(self, failed):
        for process in self.running:
            process.kill()
            process.wait()
        super().end(failed)

    running = ()


def accounts(c, node):
    c.running = []
    execute(node, "CREATE TABLE account(id INTEGER PRIMARY KEY, name TEXT, money INTEGER)", "CREATE INDEX account_name ON account(name, money)",
            "WITH RECURSIVE r(n) AS (SELECT 1 UNION ALL SELECT n + 1 FROM r LIMIT %d) INSERT INTO account SELECT n, 'name ' || n, 100 FROM r" % ACCOUNTS)
    return os.path.join(node.work_dir, "app.db")


def transfer(node, client, rng, also=()):
    a, b, money = rng.randrange(1, ACCOUNTS + 1), rng.randrange(1, ACCOUNTS + 1), rng.randrange(50)
    answer = execute(node, ["UPDATE account SET money = money - ? WHERE id = ?", money, a], ["UPDATE account SET money = money + ? WHERE id = ?", money, b],
                     *also, params="transaction&raft_index", client=client)
    return answer["raft_index"]


def wait_equal(c, node, file, seconds=LONG):
    """The file has everything that the database has now: the same bytes, but for those of page 1 that are each copy's own."""
    index = execute(node, "UPDATE account SET money = money WHERE id = 1", params="raft_index")["raft_index"]
    c.rqctl("mirror", "wait", file, str(index), "-t", "%ds" % seconds)
    copied = file + ".backup"
    c.rqctl("backup", copied, node=node)
    dumps = []
    for path in (file, copied):
        db = sqlite3.connect("file:%s?mode=ro" % path, uri=True)
        c.check(db.execute("PRAGMA integrity_check").fetchall() == [("ok",)], "%s is damaged" % path)
        dumps.append(list(db.iterdump()))
        db.close()
    c.check(dumps[0] == dumps[1], "the file differs from the database")


def once(c):
    node = c.node("n1")
    node.wait_ready()
    file = accounts(c, node)
    told = c.rqctl("mirror", "--once", file, node=node)
    c.check("is equal to the database" in told, told)
    wait = json.loads(c.rqctl("mirror", "--once", "--json", file, node=node))
    c.check(wait["changed"] == 0 and wait["pages"] > 10, "nothing has changed: %s" % wait)
    execute(node, "UPDATE account SET name = 'new' WHERE id = 7", "CREATE TABLE exact(a INT) STRICT")
    db = sqlite3.connect(file)                  # a mistake, and another mode
    db.execute("DELETE FROM account")
    db.commit()
    c.check(db.execute("PRAGMA journal_mode=DELETE").fetchone() == ("delete",), "the mode is another one")
    db.close()
    c.check("3.37" in c.rqctl("mirror", "--once", file, node=node), "who can read STRICT tables")
    db = sqlite3.connect("file:%s?mode=ro" % file, uri=True)
    c.check(db.execute("SELECT count(*), (SELECT name FROM account WHERE id = 7) FROM account").fetchall() == [(ACCOUNTS, "new")], "it isn't up to date")
    db.close()

    own = file + ".own"
    with sqlite3.connect(own) as db:
        db.execute("CREATE TABLE mine(x)")
    c.check("--replace" in c.rqctl("mirror", "--once", own, node=node, code=1), "somebody's own file")
    with sqlite3.connect(own) as db:
        db.execute("SELECT * FROM mine")
    other = c.node("other")
    other.wait_ready()
    execute(other, "CREATE TABLE theirs(x)")
    c.check("another cluster" in c.rqctl("mirror", "--once", file, node=other, code=1), "another cluster's database")
    c.rqctl("mirror", "--once", "--replace", file, node=other)
    with sqlite3.connect(file) as db:
        c.check(db.execute("SELECT name FROM sqlite_schema").fetchall() == [("theirs",)], "--replace")
    with open(own, "w") as f:
        f.write("no database at all\n" * 100)
    c.check("no SQLite file" in c.rqctl("mirror", "--once", "--replace", own, node=node, code=1), "a text file")
    c.check(ask(node, "POST", "/db/pages", {"not": "pages"}).status == 400, "a body that is none")


def readers_see_only_states_that_there_were(c):
    node = c.node("n1")
    node.wait_ready()
    file, rng = accounts(c, node), random.Random(7)
    mirror = c.follow(node, file)
    until = file + ".until"
    readers = [subprocess.Popen([sys.executable, "-c", READER, file, until], stdout=subprocess.PIPE, stderr=subprocess.PIPE, text=True) for _ in range(3)]
    client = node.client()
    changes = [["ALTER TABLE account ADD COLUMN extra DEFAULT 'x'"], ["CREATE TABLE IF NOT EXISTS more(a, b)", "INSERT INTO more SELECT name, money FROM account"],
               ["DROP TABLE more"], ["ALTER TABLE account DROP COLUMN extra"], ["CREATE INDEX IF NOT EXISTS other ON account(money)"], ["DROP INDEX other"]]
    begin = time.monotonic()
    for number in range(1200):
        transfer(node, client, rng)
        if number % 100 == 50:
            execute(node, *changes[number // 100 % len(changes)], client=client)
        if number in (400, 900):
            execute(node, "VACUUM", client=client)
        if number % 200 == 199:
            mirror.send_signal(signal.SIGKILL)
            mirror.wait()
            mirror = c.follow(node, file)
        if time.monotonic() - begin > LONG:
            break
    client.close()
    wait_equal(c, node, file)
    open(until, "w").close()
    for reader in readers:
        out, err = reader.communicate(timeout=LONG)
        c.check(reader.returncode == 0 and int(out or 0) > 10, "a reader: %s%s" % (out, err))
    c.check("running" in c.rqctl("mirror", "status", "--json", file), "its status")
    c.check("keeps this file" in c.rqctl("mirror", "--once", file, node=node, code=1), "a second mirror of the same file")


ASK = "SELECT count(*) || ' ' || sum(money) FROM account"
NODE_READER = """import { DatabaseSync } from "node:sqlite"; import { existsSync } from "node:fs";
const db = new DatabaseSync(process.argv[1], { readOnly: true });
while (!existsSync(process.argv[2])) console.log(Object.values(db.prepare(process.argv[3]).get())[0]);"""
PHP_READER = """$db = new SQLite3($argv[1], SQLITE3_OPEN_READONLY); while (!file_exists($argv[2])) { clearstatcache(); echo $db->querySingle($argv[3]), "\\n"; }"""
SHELL_READER = 'while [ ! -e "$2" ]; do "$0" -readonly "$1" "$3" || exit 1; done'


def other_readers(c):
    """The oldest SQLite that a system in use has, the shell, Node.js and PHP, beside writes and changes of the schema."""
    node = c.node("n1")
    node.wait_ready()
    file, rng = accounts(c, node), random.Random(10)
    c.follow(node, file)
    commands = {"sqlite3": ["sh", "-c", SHELL_READER, "sqlite3"], "php": ["php", "-r", PHP_READER, "--"],
                "node": ["node", "--no-warnings", "--input-type=module", "-e", NODE_READER, "--"]}
    old, why = find_program("sqlite3", "sqlite=3.34.0", "RQ_TEST_OLD_SQLITE", "sqlite-3.34")
    if old:
        commands["SQLite 3.34"] = ["sh", "-c", SHELL_READER, old]
    elif shutil.which("micromamba"):
        c.check(False, why)
    else:
        print("SKIP other readers, SQLite 3.34: %s" % why)
    until, readers = file + ".until", {}
    for name, command in commands.items():
        missing = shutil.which(command[-1] if command[0] == "sh" else command[0]) is None
        library = {"node": ["node", "-e", "require('node:sqlite')"], "php": ["php", "-r", "exit(class_exists('SQLite3') ? 0 : 1);"]}.get(name)
        if missing or (library and subprocess.run(library, capture_output=True, check=False).returncode != 0):
            print("   %s isn't installed" % name)
            continue
        with open(file + "." + command[0] + str(len(readers)), "w") as out:
            readers[name] = subprocess.Popen([*command, file, until, ASK], stdout=out, stderr=subprocess.STDOUT), out.name
    client, end = node.client(), time.monotonic() + 5
    while time.monotonic() < end:
        for _ in range(20):
            transfer(node, client, rng)
        execute(node, rng.choice(("CREATE TABLE IF NOT EXISTS more(a)", "DROP TABLE IF EXISTS more", "VACUUM", "ANALYZE")), client=client)
    client.close()
    with open(until, "w"):
        pass
    for name, (reader, out) in readers.items():
        reader.wait(LONG)
        with open(out) as f:
            lines = f.read().splitlines()
        c.check(reader.returncode == 0 and len(lines) > 5 and set(lines) == {"%d %d" % (ACCOUNTS, SUM)},
                "%s: exit status %d, %d answers: %s" % (name, reader.returncode, len(lines), sorted(set(lines))[:3]))


def killed_at_any_moment(c):
    """The mirror, the node or a reader, --kills times. Whoever reads on sees only states that there were."""
    node = c.node("n1")
    node.wait_ready()
    file, rng = accounts(c, node), random.Random(c.args.seed)
    mirror, until, done = c.follow(node, file), file + ".until", threading.Event()
    read = lambda: subprocess.Popen([sys.executable, "-c", READER, file, until], stdout=subprocess.PIPE, stderr=subprocess.PIPE, text=True)
    steady, victim = read(), read()

    def write():
        while not done.is_set():
            try:
                transfer(node, None, rng)
            except cases.STOPS:
                time.sleep(0.01)

    def still_reads(reader):
        if reader.poll() is not None:
            raise ValueError("a reader has ended: %s%s" % reader.communicate())

    def kill():
        nonlocal mirror, victim
        try:
            for _ in range(c.args.kills):
                time.sleep(rng.random() * 0.2)
                what = rng.choice(("mirror", "mirror", "reader", "node"))
                if what == "mirror":
                    mirror.kill()
                    mirror.wait()
                    mirror = c.follow(node, file)
                elif what == "reader":
                    still_reads(victim)
                    victim.kill()
                    victim.communicate()
                    victim = read()
                else:
                    node.kill_tree()
                    node.start()
                    node.wait_ready(LONG)
                still_reads(steady)
        finally:
            done.set()
    c.at_once([(write,), (kill,)])
    wait_equal(c, node, file)
    with open(until, "w"):
        pass
    for reader in (steady, victim):
        out, err = reader.communicate(timeout=LONG)
        c.check(reader.returncode == 0, "a reader: %s%s" % (out, err))


def what_others_write_is_put_right(c):
    node = c.node("n1")
    node.wait_ready()
    file, rng = accounts(c, node), random.Random(8)
    c.follow(node, file)
    client = node.client()
    for sql in ("UPDATE account SET money = money + 1", "CREATE TABLE foreign_one(x)", "DELETE FROM account WHERE id > 100", "DROP TABLE account", "PRAGMA wal_checkpoint(TRUNCATE)", "VACUUM"):
        for _ in range(20):
            transfer(node, client, rng)
        db = sqlite3.connect(file, timeout=10, isolation_level=None)
        db.execute(sql)
        db.close()
        for _ in range(20):
            transfer(node, client, rng)
        wait_equal(c, node, file)
    client.close()
    with sqlite3.connect(file, timeout=10) as db:       # while nobody writes to the cluster
        db.execute("DELETE FROM account")
    reader = sqlite3.connect("file:%s?mode=ro" % file, uri=True)
    wait_for("the rows are back", LONG, lambda: reader.execute("SELECT count(*) FROM account").fetchone()[0] == ACCOUNTS, 0.1)
    reader.close()
    with open(file + ".log") as log:
        c.check("another program has written" in log.read(), "nobody was told")


def a_load_under_an_open_connection(c):
    """The loaded database has the same schema cookie, and its columns in another order: a program with the old schema in
    memory would read names as salaries."""
    node = c.node("n1")
    node.wait_ready()
    c.running = []
    folder = node.work_dir
    files = [os.path.join(folder, name) for name in ("first", "second")]
    for path, columns in zip(files, ("salary, name", "name, salary")):
        with sqlite3.connect(path) as db:
            db.execute("CREATE TABLE person(%s)" % columns)
            db.execute("INSERT INTO person(name, salary) VALUES('Ada', 7)")
    c.rqctl("load", "--yes", files[0], node=node)
    file = os.path.join(folder, "app.db")
    c.follow(node, file)
    db = sqlite3.connect("file:%s?mode=ro" % file, uri=True)
    c.check(db.execute("SELECT salary FROM person").fetchall() == [(7,)], "before")
    c.rqctl("load", "--yes", files[1], node=node)
    index = execute(node, "UPDATE person SET salary = 8", params="raft_index")["raft_index"]
    c.rqctl("mirror", "wait", file, str(index), "-t", "%ds" % LONG)
    c.check(db.execute("SELECT salary FROM person").fetchall() == [(8,)], "after")
    db.close()


def files_that_shrink_by_themselves(c):
    """Databases with auto_vacuum move pages and cut the file with each commit, or when they are told to."""
    node = c.node("n1")
    node.wait_ready()
    c.running = []
    file = os.path.join(node.work_dir, "app.db")
    for number, mode in enumerate(("FULL", "INCREMENTAL")):
        source = os.path.join(node.work_dir, mode)
        db = sqlite3.connect(source)
        db.execute("PRAGMA auto_vacuum=%s" % mode)
        db.execute("CREATE TABLE account(id INTEGER PRIMARY KEY, name TEXT, money INTEGER)")
        db.execute("WITH RECURSIVE r(n) AS (SELECT 1 UNION ALL SELECT n + 1 FROM r LIMIT 3000) INSERT INTO account SELECT n, hex(zeroblob(500)), 100 FROM r")
        db.commit()
        db.close()
        c.rqctl("load", "--yes", source, node=node)
        if number == 0:
            c.follow(node, file)
        wait_equal(c, node, file)
        for rest in (2000, 1000, 100):
            execute(node, "DELETE FROM account WHERE id > %d" % rest)
            wait_equal(c, node, file)


def every_change_of_auto_vacuum(c):
    """Loads go from each mode to each other one, with free pages, and VACUUM follows. A reader keeps the file open."""
    node = c.node("n1")
    node.wait_ready()
    c.running = []
    file, reader = os.path.join(node.work_dir, "app.db"), None
    modes = {"N": "NONE", "F": "FULL", "I": "INCREMENTAL"}
    for number, letter in enumerate("FFIINNFNIF"):
        source = os.path.join(node.work_dir, "%d.db" % number)
        db = sqlite3.connect(source)
        db.executescript("""PRAGMA synchronous=OFF; PRAGMA auto_vacuum=%s; CREATE TABLE account(id INTEGER PRIMARY KEY, name TEXT, money INTEGER);
            WITH RECURSIVE r(n) AS (SELECT 1 UNION ALL SELECT n + 1 FROM r LIMIT %d) INSERT INTO account SELECT n, n || hex(zeroblob(150)), 100 FROM r;
            CREATE INDEX account_name ON account(name); DELETE FROM account WHERE id BETWEEN 2 AND 200""" % (modes[letter], 400 + 150 * (number % 3)))
        db.close()
        c.rqctl("load", "--yes", source, node=node)
        if number == 0:
            c.follow(node, file)
            reader = sqlite3.connect("file:%s?mode=ro" % file, uri=True)
        execute(node, "INSERT INTO account SELECT id + 5000, name, money FROM account LIMIT 30")
        wait_equal(c, node, file)
        c.check(os.path.getsize(file + ".backup") == 4096 * reader.execute("PRAGMA page_count").fetchone()[0], "pages after load %d" % number)
        if number in (1, 3, 5):
            execute(node, "DELETE FROM account WHERE id % 3 = 0", "VACUUM")
            wait_equal(c, node, file)
        c.check(reader.execute("PRAGMA integrity_check").fetchall() == [("ok",)], "the open reader after load %d" % number)
    reader.close()
    with open(file + ".log") as log:
        c.check("malformed" not in log.read(), "the mirror has failed")


def scribble_on_free_pages(node, value):
    """As if a stopped node had wiped them at another time. It then takes their checksums from the file."""
    for path in pathlib.Path(node.work_dir).glob("data/store/**/db.sqlite"):
        with open(path, "r+b") as f:
            trunk, = struct.unpack_from(">I", f.read(100), 32)
            if trunk:
                f.seek((trunk - 1) * 4096 + 8)
                leaf, = struct.unpack(">I", f.read(4))
                f.seek((leaf - 1) * 4096)
                f.write(bytes([value]) * 4096)
                path.with_name("sums").unlink()


def behind_a_load_balancer(c):
    """Each request goes to the next node. The mirror stays current without a comparison. Once the nodes' free pages differ, it
    stays with one of them, and says why."""
    nodes = list(c.started(3))
    file, rng = accounts(c, led(nodes)), random.Random(4)
    turn, comparisons = itertools.cycle(nodes), []

    class Balancer(http.server.BaseHTTPRequestHandler):
        def do_POST(self):
            asked = self.rfile.read(int(self.headers.get("Content-Length", 0)))
            if asked[4] == SUMS:
                comparisons.append(asked)
            client = next(turn).client(LONG)
            response = client.request("POST", self.path, asked)
            client.close()
            self.send_response(response.status)
            for served_by in response.all("X-Rqlite-Served-By"):
                self.send_header("X-Rqlite-Served-By", served_by)
            self.send_header("Content-Length", str(len(response.body)))
            self.end_headers()
            self.wfile.write(response.body)

        def log_message(self, *_):
            pass
    server = http.server.ThreadingHTTPServer(("127.0.0.1", 0), Balancer)
    server.handle_error = lambda *_: None       # the request that is open when the nodes end
    threading.Thread(target=server.serve_forever, daemon=True).start()
    try:
        c.follow(None, file, words=("-H", "http://127.0.0.1:%d" % server.server_port))
        for _ in range(8):
            c.rqctl("mirror", "wait", file, str(transfer(nodes[0], None, rng)), "-t", "%ds" % LONG)
        wait_equal(c, nodes[0], file)
        c.check(not comparisons, "%d comparisons of equal nodes" % len(comparisons))
        execute(nodes[0], "CREATE TABLE gone AS SELECT randomblob(20000)", "DROP TABLE gone")
        for number, node in enumerate(nodes):
            c.check(node.stop() == 0, "%s doesn't stop cleanly" % node.node_id)
            scribble_on_free_pages(node, number)
            node.start()
            node.wait_ready(LONG)
        led(nodes)
        for _ in range(8):
            c.rqctl("mirror", "wait", file, str(transfer(nodes[0], None, rng)), "-t", "%ds" % LONG)
        del comparisons[:]
        for _ in range(8):
            c.rqctl("mirror", "wait", file, str(transfer(nodes[0], None, rng)), "-t", "%ds" % LONG)
        wait_equal(c, nodes[0], file)
        c.check(not comparisons, "%d more comparisons" % len(comparisons))
        with open(file + ".log") as log:
            c.check(log.read().count("is a load balancer") == 1, "it doesn't warn once")
    finally:
        server.shutdown()


def beyond_the_locks(c):
    """SQLite's locks are in the page at 1 GiB, which no copy may have written. With --large: it takes 4 GB of the disk."""
    node = c.node("n1")
    node.wait_ready()
    c.running = []
    file = os.path.join(node.work_dir, "app.db")
    execute(node, "CREATE TABLE account(id INTEGER PRIMARY KEY, money)")
    for first in range(0, 300000, 10000):
        execute(node, "WITH RECURSIVE r(n) AS (SELECT %d UNION ALL SELECT n + 1 FROM r LIMIT 10000) INSERT INTO account SELECT n, randomblob(3900) FROM r" % first)
    c.rqctl("mirror", "--once", file, node=node)
    execute(node, "UPDATE account SET money = randomblob(3900) WHERE id % 100 = 3")
    told = json.loads(c.rqctl("mirror", "--once", "--json", file, node=node))
    c.check(told["pages"] * 4096 > 1 << 30 and 3000 <= told["changed"] < 3100, "what has changed: %s" % told)
    copied = file + ".backup"
    c.rqctl("backup", copied, node=node)
    done = subprocess.run(["cmp", "-i", "4096", file, copied], capture_output=True, text=True, check=False)
    c.check(done.returncode == 0, "pages differ: %s" % done.stdout)


def a_disk_that_takes_no_more(c):
    """The process may write no file beyond 1 MiB. Readers go on with what they see; when there is room again, the file follows."""
    node = c.node("n1")
    node.wait_ready()
    file = accounts(c, node)
    mirror = c.follow(node, file)
    wait_equal(c, node, file)
    resource.prlimit(mirror.pid, resource.RLIMIT_FSIZE, (1 << 20, resource.RLIM_INFINITY))
    db = sqlite3.connect("file:%s?mode=ro" % file, uri=True, isolation_level=None)
    execute(node, "CREATE TABLE large(v)", "INSERT INTO large VALUES(randomblob(3000000))", params="transaction")

    def told():
        with open(file + ".log") as log:
            return [line for line in log if "app.db: " in line]
    wait_for("it says so", LONG, told)
    for _ in range(20):
        c.check(db.execute("SELECT count(*), sum(money) FROM account").fetchone() == (ACCOUNTS, SUM), "a reader beside a full disk")
        c.check(db.execute("SELECT count(*) FROM sqlite_schema WHERE name = 'large'").fetchone() == (0,), "half of it can be seen")
        time.sleep(0.05)
    c.check(len(told()) == 1 and mirror.poll() is None, "said once, and tried on: %s" % told())
    resource.prlimit(mirror.pid, resource.RLIMIT_FSIZE, (resource.RLIM_INFINITY, resource.RLIM_INFINITY))
    wait_equal(c, node, file)
    db.close()


def zstd(data):
    return subprocess.run(["zstd", "-c"], input=data, capture_output=True, check=True).stdout


def answers_that_are_none(c):
    """Whoever answers: the file stays as it was."""
    node = c.node("n1")
    node.wait_ready()
    file, rng = accounts(c, node), random.Random(12)
    c.rqctl("mirror", "--once", file, node=node)
    head = lambda index: b"rqPA" + struct.pack("<IQ", 4096, index) + uuid + bytes(16)
    with open(file + "-rq") as f:
        uuid = bytes.fromhex(f.read().split()[4].replace("-", ""))
    answers = [rng.randbytes(500), b"", head(0) + bytes(8), head(7), head(7) + struct.pack("<II", 0, 0), head(7) + struct.pack("<II", 1, 5) + bytes(4096) + struct.pack("<II", 0, 1),
               head(7) + struct.pack("<II", 9, 0x98f94189) + bytes(4096) + struct.pack("<II", 0, 9), head(7) + rng.randbytes(9000)]

    new = lambda pages, rest: zstd(b"rqMR" + struct.pack("<IQ", 4096, 7) + uuid + struct.pack("<QQII", 1, 12345, pages, 1) + rest)
    page, end = lambda number: struct.pack("<I", number) + rng.randbytes(4096), lambda following=0: struct.pack("<II", 0, following)
    answers = [(answer, False) for answer in answers] + [(answer, True) for answer in (
        rng.randbytes(500), b"", zstd(b"rqMR"), new(9, b""), new(9, end()), new(9, end(1)), new(9, page(2) + end()), new(9, page(10) + end()),
        new(9, page(3) + page(2) + end()), new(9, end() + b"more"), new(9, page(2))[:-9],
        *(struct.pack("<II", 0x184D2A50, size) + numbers + new(9, page(2) + end()) for size, numbers in ((1, b"\0"), (1, b"\x80"), (99, b"\1" * 99), (1 << 30, b""))))]

    class Answer(http.server.BaseHTTPRequestHandler):
        def do_POST(self):
            asked = self.rfile.read(int(self.headers["Content-Length"]))
            body, is_new = answers[0]
            if is_new and asked[4] == SUMS:
                body = new(9, rng.randbytes(9 * 8))
            self.send_response(200 if is_new or asked[:4] != b"rqMQ" else 400)
            self.send_header("Content-Length", str(len(body)))
            self.end_headers()
            self.wfile.write(body)

        def log_message(self, *_):
            pass
    server = http.server.ThreadingHTTPServer(("127.0.0.1", 0), Answer)
    threading.Thread(target=server.serve_forever, daemon=True).start()
    with open(file, "rb") as f:
        before = f.read()
    try:
        while answers:
            done = subprocess.run(c.command("-H", "http://127.0.0.1:%d" % server.server_port, "mirror", "--once", file), capture_output=True, text=True, timeout=LONG, check=False)
            with open(file, "rb") as f:
                c.check(done.returncode == 1 and done.stderr.startswith("Error: ") and f.read() == before, "answer %r: %s" % (answers[0][0][:60], done))
            answers.pop(0)
    finally:
        server.shutdown()
    c.rqctl("mirror", "--once", file, node=node)


def any_node_may_go(c):
    nodes = list(c.started(3))
    file, rng = accounts(c, led(nodes)), random.Random(9)
    c.follow(nodes[0], file, others=nodes[1:])
    done = threading.Event()

    def write():
        while not done.is_set():
            transfer(next(n for n in nodes if n.root is not None and n is not away[0]), None, rng)
            time.sleep(0.005)
    away = [None]
    c.at_once([(write,), (go_one_by_one, c, nodes, away, done)])
    wait_equal(c, led(nodes), file)


def go_one_by_one(c, nodes, away, done):
    try:
        for node in nodes:
            away[0] = node
            time.sleep(0.5)
            c.check(node.stop() == 0, "%s doesn't stop cleanly" % node.node_id)
            time.sleep(2.0)
            node.start()
            node.wait_ready(LONG)
            led(nodes)
    finally:
        done.set()


@named_form.default_only("it creates its own named databases")
def an_idle_mirror_waits(c):
    """Writes to other databases move the log beyond the mirror's index. Its requests still wait for a change."""
    node = c.node("n1")
    node.wait_ready()
    file, rng = accounts(c, node), random.Random(5)
    c.need(ask(node, "POST", "/databases/default/fork/idle").status < 300, "a fork")

    def requests():
        return sum(map(int, re.findall(r'^rq_http_answers_total\{endpoint="/db/pages".* (\d+)$', ask(node, "GET", "/metrics").body.decode(), re.M)))

    def write_and_wait(file):
        index = execute(node, "UPDATE account SET money = money + 1 WHERE id = 1", params="raft_index", base="/databases/idle")["raft_index"]
        c.rqctl("mirror", "wait", file, str(index), "-t", "%ds" % LONG)
    for server in (node, rqproxy.started(c, [node], "-probe-timeout", "10s")):
        mirror = c.follow(server, file + server.node_id, words=("--database", "idle"))
        write_and_wait(file + server.node_id)
        begin, before = time.monotonic(), requests()
        for _ in range(20):
            transfer(node, None, rng)
            time.sleep(0.03)
        count, seconds = requests() - before, time.monotonic() - begin
        c.check(before > 0 and count <= 2 + seconds / 50, "%d requests to %s in %.1f idle seconds" % (count, server.node_id, seconds))
        write_and_wait(file + server.node_id)
        mirror.kill()

    def follow(answer, timeout):
        """The request of a mirror that has taken this response."""
        index, = struct.unpack_from("<Q", answer.body, 8)
        return node.client().request("POST", "/databases/idle/db/pages?timeout=%s&min_index=%d" % (timeout, index + 1),
                                     b"rqPF" + answer.body[4:16] + answer.body[32:48])
    for status, action in ((200, ("POST", "/databases/idle/db/execute", ["DELETE FROM account"])), (404, ("DELETE", "/databases/idle"))):
        answer = node.client().request("POST", "/databases/idle/db/pages", b"")
        transfer(node, None, rng)
        with concurrent.futures.ThreadPoolExecutor() as pool:
            waiting = pool.submit(follow, answer, "50s")
            c.check(follow(answer, "200ms").status == 204, "a wait without a change times out")
            ask(node, *action)
            c.check(waiting.result().status == status, "%s ends the wait: %d" % (action, waiting.result().status))


def starts_from_what_is_there(c):
    """A backup, a file with a rotten page, and a file that is deleted under the running mirror."""
    node = c.node("n1")
    node.wait_ready()
    file = accounts(c, node)
    c.rqctl("backup", file, node=node)
    execute(node, "UPDATE account SET money = money + 1 WHERE id = 1", "UPDATE account SET money = money - 1 WHERE id = 2")
    told = json.loads(c.rqctl("mirror", "--once", "--json", "--replace", file, node=node))
    c.check(0 < told["changed"] <= 4 < told["pages"], "a backup as the first copy: %s" % told)
    with open(file, "r+b") as f:
        f.seek(10 * 4096 + 2000)
        f.write(b"rot")
    told = json.loads(c.rqctl("mirror", "--once", "--json", file, node=node))
    c.check(told["changed"] == 1, "a rotten page: %s" % told)
    c.follow(node, file)
    wait_equal(c, node, file)
    os.unlink(file)
    wait_for("a new file", LONG, lambda: os.path.exists(file))
    wait_equal(c, node, file)
    for option, value in (("--interval", "soon"), ("--heartbeat", "500ms"), ("--heartbeat", "2h"), ("--name", "x" * 101)):
        c.check(option in c.rqctl("mirror", option, value, file, node=node, code=2), "%s %s" % (option, value))


def dropped_tables(c):
    """The mirror's own connection must not remember the schema's old pages."""
    node = c.node("n1")
    node.wait_ready()
    file = accounts(c, node)
    c.follow(node, file)
    for sql in ["CREATE TABLE t%d(a)" % n for n in range(3)] + ["DROP TABLE t%d" % n for n in range(3)] + ["VACUUM"]:
        execute(node, sql)
        wait_equal(c, node, file)
    with open(file + ".log") as log:
        c.check(len(log.readlines()) == 1, "the mirror has failed")


def who_may(c):
    """The whole database is what backup allows."""
    users = os.path.join(c.args.dir or "/tmp", "rq-mirror-users-%d.json" % os.getpid())
    with open(users, "w") as f:
        json.dump([{"username": "reader", "password": "r", "perms": ["query"]}, {"username": "copier", "password": "c", "perms": ["backup"]}, {"username": "*", "perms": ["ready"]}], f)
    try:
        node = c.node("n1")
        node.wait_ready()
        file = accounts(c, node)
        node.stop()
        node.command[-1:-1] = ["-auth", users]
        node.start()
        node.wait_ready()
        c.check("backup permission" in c.rqctl("-u", "reader:r", "mirror", "--once", file, node=node, code=1), "who may only read")
        c.check(not os.path.exists(file), "a file without a content")
        c.rqctl("-u", "copier:c", "mirror", "--once", file, node=node)
    finally:
        os.unlink(users)


FUNCTIONS = {       # what stands around the functions of the page, and how that is run
    "python": ("import sys, time\n%s\nwait_for(sys.argv[1], int(sys.argv[2]))", "example.py", "python3 example.py"),
    "javascript": ('import { readFileSync } from "node:fs";\n%s\nawait waitFor(process.argv[2], Number(process.argv[3]));', "example.mjs", "node example.mjs"),
    "go": ('package main\nimport ("fmt"; "os"; "strconv"; "time")\n%s\nfunc main() { n, _ := strconv.ParseUint(os.Args[2], 10, 64)\n if waitFor(os.Args[1], n) != nil { os.Exit(1) } }', "example.go", "go run example.go"),
    "php": ("<?php\n%s\nwait_for($argv[1], (int) $argv[2]);", "example.php", "php example.php"),
    "rust": ("%s\nfn main() { let a: Vec<String> = std::env::args().collect(); wait_for(&a[1], a[2].parse().unwrap()).unwrap(); }", "example.rs", "sh -c 'rustc -o example-rs example.rs && ./example-rs \"$@\"' sh"),
    "java": ("import java.nio.file.*;\nclass Example {\n%s\npublic static void main(String[] a) throws Exception { waitFor(a[0], Long.parseLong(a[1])); } }", "Example.java", "java Example.java"),
}


def functions_that_wait(c):
    """Those of docs/read-locally.md, in the languages that this machine has: they end once the write is in the file."""
    node = c.node("n1")
    node.wait_ready()
    file = accounts(c, node)
    c.follow(node, file)
    with open(os.path.join(cases.ROOT, "docs/read-locally.md"), encoding="utf-8") as f:
        blocks = dict(re.findall(r"^```(\w+)\n(.*?)^```$", f.read().split("## Wait for a write in your program")[1], re.M | re.S))
    c.check(set(blocks) == set(FUNCTIONS), "languages of the page: %s" % sorted(blocks))
    for language, (around, name, command) in FUNCTIONS.items():
        words = shlex.split(command)
        if shutil.which("rustc" if language == "rust" else words[0]) is None:
            print("   %s isn't installed" % language)
            continue
        with open(os.path.join(node.work_dir, name), "w", encoding="utf-8") as f:
            f.write(around % blocks[language])
        index = execute(node, "UPDATE account SET money = money + 1 WHERE id = 1", params="raft_index")["raft_index"]
        run = lambda n, seconds: subprocess.run([*words, file, str(n)], cwd=node.work_dir, capture_output=True, text=True, timeout=seconds, check=False)
        done = run(index, 2 * LONG)
        c.check(done.returncode == 0, "%s: %s" % (language, done.stderr[-500:]))
        if language == "python":
            try:
                run(index + 1000, 1)
                c.check(False, "it doesn't wait")
            except subprocess.TimeoutExpired:
                pass


TESTS = [functions_that_wait, once, starts_from_what_is_there, dropped_tables,
         readers_see_only_states_that_there_were, other_readers, killed_at_any_moment, what_others_write_is_put_right, a_load_under_an_open_connection, files_that_shrink_by_themselves, every_change_of_auto_vacuum, behind_a_load_balancer, a_disk_that_takes_no_more, answers_that_are_none, beyond_the_locks, any_node_may_go, an_idle_mirror_waits, who_may]

if __name__ == "__main__":
    parser = cases.arguments(__doc__)
    parser.add_argument("--kills", type=int, default=30)
    parser.add_argument("--seed", type=int, default=1)
    parser.add_argument("--large", action="store_true", help="a database beyond 1 GiB, too")
    args = parser.parse_args()
    sys.exit(cases.main([t for t in TESTS if t is not beyond_the_locks or args.large], Case, args))
