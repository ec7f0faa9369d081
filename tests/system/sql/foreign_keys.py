#!/usr/bin/env python3
"""Foreign key enforcement is a replicated setting: the same on every node at every log position."""

import itertools
import json
import os
import shutil
import sqlite3
import struct
import subprocess
import sys
import threading
from contextlib import closing
from pathlib import Path

sys.path.insert(0, os.path.join(os.path.dirname(os.path.abspath(__file__)), ".."))
import cases
from backup import moments
from cluster_nodes import PATIENT, Cluster, ask, document, execute, led, query, wait_for
from replication.divergence import status_nodes
from rqproxy import Proxy
from session.hrana import Stream, execute as step

LONG = 120.0
SCHEMA = ("CREATE TABLE parent(id INTEGER PRIMARY KEY)", "CREATE TABLE child(parent REFERENCES parent ON DELETE CASCADE)",
          "INSERT INTO parent VALUES(1), (2), (3), (4), (5), (6)", "INSERT INTO child SELECT id FROM parent")


def program(node, name, *words):
    done = subprocess.run([os.path.join(os.path.dirname(node.binary), name), *words], stdin=subprocess.DEVNULL, capture_output=True, text=True, timeout=LONG, check=False)
    return done.returncode, done.stdout, done.stderr


def rqctl(node, *words):
    return program(node, "rqctl", "-H", node.host, "-p", str(node.http_port), *words)


def get(node, path):
    return document(ask(node, "GET", path, timeout=LONG))


def switch(node, on):
    return document(ask(node, "PUT" if on else "DELETE", "/db/foreign-keys", timeout=LONG))["index"]


def delete(node, key):
    return execute(node, "DELETE FROM parent WHERE id = %d" % key, params="raft_index")["raft_index"]


def children(node, params="", level="strong"):
    return [key for key, in query(node, "SELECT parent FROM child ORDER BY 1", level, params)]


def history(node):
    """Only the second of the three deletions cascades. Enforcement is on afterwards. Returns their indexes."""
    execute(node, *SCHEMA)
    indexes = []
    for key, on in ((1, True), (2, False), (3, True)):
        indexes.append(delete(node, key))
        switch(node, on)
    return indexes


AFTER_HISTORY = [1, 3, 4, 5, 6]


def agrees(c, node, when, rows=AFTER_HISTORY, on=True):
    c.check(children(node) == rows, "%s, %s has the children %s" % (when, node.node_id, children(node)))
    said = get(node, "/db/foreign-keys")["enforced"], query(node, "PRAGMA foreign_keys")[0][0], get(node, "/status?key=store.foreign_keys")["enforced"]
    c.check(said == (on,) * 3, "%s, %s reports %s" % (when, node.node_id, said))
    if on:
        c.check(b"FOREIGN KEY" in ask(node, "POST", "/db/execute", ["INSERT INTO child VALUES(99)"], LONG).body, "%s, %s accepts an orphan" % (when, node.node_id))


def started(c, name="n1", *flags):
    node = c.node(name, *flags)
    node.wait_ready(LONG)
    return node


def unenforced(c, *flags):
    return started(c, "n1", "-fk=false", *flags)


def restart(node, *flags):
    node.command[-1:-1] = flags
    node.start()
    node.wait_ready(LONG)


def crc32c(data):
    value = 0xFFFFFFFF
    for byte in data:
        value ^= byte
        for _ in range(8):
            value = value >> 1 ^ 0x82F63B78 * (value & 1)
    return value ^ 0xFFFFFFFF


def from_before_0_8(c, *flags):
    """A node whose first log record doesn't set foreign keys (docs/internals/disk-format-consensus.md)."""
    node = started(c, "n1", *flags)
    node.stop()
    shutil.rmtree(os.path.join(node.data_dir, "store"))
    path, = Path(node.data_dir, "consensus").glob("*.log")
    log, at, previous = bytearray(path.read_bytes()), 4096, 0
    log[at + 51] = 0
    struct.pack_into("<I", log, at + 140, crc32c(log[at + 40:at + 140]))
    while log[at:at + 4] == b"rqU1":
        size, = struct.unpack_from("<I", log, at + 4)
        struct.pack_into("<I", log, at + 32, previous)
        previous = crc32c(log[8:24] + struct.pack("<Q", at) + log[at:at + 36] + log[at + 40:at + 40 + size])
        struct.pack_into("<I", log, at + 36, previous)
        at += 40 + (size + 7) // 8 * 8
    path.write_bytes(log)
    restart(node)
    return node


def commands(c):
    node = unenforced(c)
    c.check(rqctl(node, "foreign-keys", "on")[0] == 0 and rqctl(node, "foreign-keys", "off")[0] == 1, "without violations only off asks")
    c.check(json.loads(rqctl(node, "--json", "--yes", "foreign-keys", "off")[1]) == {"done": True}, "off")
    c.check("oreign keys" not in rqctl(node, "status")[1], "status mentions foreign keys that nobody has declared")
    execute(node, *SCHEMA, "DELETE FROM parent WHERE id < 3", "CREATE TABLE loose(a, b)", "CREATE TABLE \"ba'd\"(a REFERENCES loose(a))",
            "CREATE TABLE pair(k PRIMARY KEY, a, b, FOREIGN KEY(a, b) REFERENCES gone(a, b), FOREIGN KEY(k) REFERENCES parent) WITHOUT ROWID", "INSERT INTO pair VALUES(3, 1, 2)")
    doctor = program(node, "rqd", "doctor", *node.command[1:])
    for name, (_, out, _) in (("status", rqctl(node, "status")), ("doctor", doctor), ("foreign-keys", rqctl(node, "foreign-keys"))):
        c.check("not enforced" in " ".join(out.split()) and "rqctl foreign-keys on" in " ".join(out.split()), "%s says %r" % (name, out))
    c.check(rqctl(node, "status")[0] == 0, "the exit status of status changes")

    code, out, _ = rqctl(node, "--json", "foreign-keys", "check")
    report = json.loads(out)
    c.check(code == 1 and (report["tables"], report["violations"]) == (3, 3) and report["violated_keys"] == [
        {"table": "child", "parent": "parent", "columns": ["parent"], "rows": 2, "rowids": [1, 2]},
        {"table": "pair", "parent": "gone", "columns": ["a", "b"], "rows": 1, "rowids": []}], "check: %s" % out)
    c.check([(t["table"], "mismatch" in t["error"]) for t in report["malformed_tables"]] == [("ba'd", True), ("pair", False)], "the malformed table: %s" % out)
    code, out, err = rqctl(node, "foreign-keys", "on")
    c.check(code == 1 and "3 references" in out and "ba'd" in out and "--yes" in err and not get(node, "/db/foreign-keys")["enforced"], "on asks first: %r %r" % (out, err))
    code, out, _ = rqctl(node, "--json", "--yes", "foreign-keys", "on")
    c.check(code == 0 and json.loads(out)["check"]["violations"] == 3, "on --yes: %r" % out)
    agrees(c, node, "after on", [1, 2, 3, 4, 5, 6])
    c.check("not enforced" not in rqctl(node, "status")[1] and program(node, "rqd", "doctor", *node.command[1:])[0] == doctor[0], "status and doctor afterwards")


def the_report_is_bounded(c):
    node = unenforced(c)
    rows = "WITH RECURSIVE n(i) AS (SELECT 1 UNION ALL SELECT i + 1 FROM n WHERE i < 500) SELECT i FROM n"
    execute(node, *(sql for i in range(120) for sql in ("CREATE TABLE t%d(a REFERENCES nowhere)" % i, "INSERT INTO t%d %s" % (i, rows))), timeout=LONG)
    report = get(node, "/db/foreign-keys/check")
    c.check((report["violations"], report["violated_keys_count"], len(report["violated_keys"]), len(report["violated_keys"][0]["rowids"])) == (60000, 120, 100, 5), "counts")
    c.check("And 20 more" in rqctl(node, "foreign-keys", "check")[1], "rqctl says what is left out")
    execute(node, *(sql for i in range(110) for name in ['"%d%s"' % (i, "\x01é" * 300)] for sql in ("CREATE TABLE %s(a REFERENCES nowhere)" % name, "INSERT INTO %s VALUES(1)" % name)), timeout=LONG)
    response = ask(node, "GET", "/db/foreign-keys/check", timeout=LONG)
    c.check(len(response.body) < 65536 and json.loads(response.body)["violations"] == 60110, "long names: %d bytes" % len(response.body))


def violations_between_check_and_switch(c):
    node = unenforced(c)
    execute(node, *SCHEMA, "INSERT INTO child VALUES(98)")
    master, terminal = os.openpty()
    command = [os.path.join(os.path.dirname(node.binary), "rqctl"), "-H", node.host, "-p", str(node.http_port), "foreign-keys", "on"]
    with subprocess.Popen(command, stdin=terminal, stdout=subprocess.PIPE, stderr=subprocess.PIPE, text=True) as asking:
        first = asking.stdout.readline()
        execute(node, "INSERT INTO child VALUES(99)")
        os.write(master, b"y\n")
        out, err = asking.stdout.read(), asking.stderr.read()
    os.close(master)
    os.close(terminal)
    c.check(first.startswith("1 reference ") and "2 references" in out and "between the check and the switch" in err and asking.returncode == 1, "%r %r" % (out, err))
    c.check(get(node, "/db/foreign-keys")["enforced"], "they are enforced all the same")


def permissions(c):
    node = c.node("n1", start=False)
    users = os.path.join(node.work_dir, "users.json")
    with open(users, "w", encoding="utf-8") as f:
        json.dump([{"username": "*", "perms": ["ready"]}, {"username": "app", "password": "p", "perms": ["query", "execute", "load"]},
                   {"username": "admin", "password": "p", "perms": ["all"]}], f)
    restart(node, "-auth", users)
    for words, allowed in ((["foreign-keys"], {"app", "admin"}), (["foreign-keys", "check"], {"app", "admin"}), (["foreign-keys", "on"], {"admin"}), (["foreign-keys", "off"], {"admin"})):
        c.check({user for user in ("app", "admin") if rqctl(node, "--yes", "-u", user + ":p", *words)[0] == 0} == allowed and rqctl(node, "--yes", *words)[0] == 1, "who may run %s" % words)


def restarts_and_replay(c):
    node = from_before_0_8(c, "-raft-snap-int", "1h")
    store, empty = os.path.join(node.data_dir, "store"), os.path.join(node.work_dir, "empty")
    node.stop()
    shutil.copytree(store, empty)
    node.command.insert(-1, "-fk")
    node.start()
    c.check(node.root.wait(LONG) == 78 and "then run rqctl foreign-keys on" in node.log(), "before a switch, another -fk is refused")
    restart(node, "-fk=false")
    history(node)
    node.kill_tree()
    restart(node)
    agrees(c, node, "after kill -9")

    node.kill_tree()    # After a power cut the store replays the log from its last checkpoint.
    shutil.rmtree(store)
    shutil.copytree(empty, store)
    restart(node)
    agrees(c, node, "after a replay")
    node.stop()
    c.check("was created with" not in program(node, "rqd", "doctor", "--quick", *node.command[1:-1], "-fk", node.data_dir)[1], "doctor objects to another -fk")
    restart(node, "-fk")
    switch(node, False)
    agrees(c, node, "with another -fk", on=False)

    node.stop()
    with open(os.path.join(store, "db.sqlite"), "r+b") as f:
        f.seek(24)
        f.write(b"\xff\xff\xff\xff")
    node.start()
    c.check(node.root.wait(LONG) == 78, "a damaged database is rebuilt from the log with another -fk")
    restart(node, "-fk=false")
    agrees(c, node, "after damage", on=False)


def a_changed_configuration(c):
    """The node says whether its next start would fail."""
    node = from_before_0_8(c)
    node.stop()
    config = Path(node.work_dir) / "rq.conf"
    config.write_text("fk = false\n")
    restart(node, "-config", str(config))
    config.write_text("fk = true\n")
    wait_for("an alarm", LONG, lambda: "the next start will fail" in (said := rqctl(node, "status")[1]) and "foreign-keys on" in said, 0.3)
    switch(node, True)
    wait_for("no alarm", LONG, lambda: "the next start will fail" not in rqctl(node, "status")[1], 0.3)


def nodes_join_with_any_flag(c):
    """The log is whole, so a new node could replay it."""
    first = from_before_0_8(c, *PATIENT)
    history(first)
    nodes = [first]
    for name, flags in (("n2", ["-fk"]), ("n3", []), ("n4", ["-fk", "-raft-non-voter"])):
        nodes.append(started(c, name, *PATIENT, "-join", first.raft_address(), *flags))
        agrees(c, nodes[-1], "after joining")
    c.check([get(node, "/status?key=store.snapshots")["installed"] > 0 for node in nodes[1:]] == [True, False, True], "only a node with another -fk needs a snapshot")
    second = nodes[1]
    second.stop()
    shutil.rmtree(os.path.join(second.data_dir, "store"))
    restart(second)
    agrees(c, second, "after a voter has lost its database")
    delete(second, 4)
    for node in nodes:
        agrees(c, node, "at the end", [1, 3, 5, 6])
    wait_for("equal profiles", LONG, lambda: len({member["profile"] for member in status_nodes(first).values()}) == 1)
    c.check(rqctl(first, "consistency")[0] == 0 and not any("another -fk:" in node.log() for node in nodes), "the nodes are said to differ")


def the_flag_causes_no_conflict(c):
    """Before the first switch, nodes may differ in -fk. All must still commit the same transactions."""
    first = from_before_0_8(c, *PATIENT, "-fk")
    nodes = first, started(c, "n2", *PATIENT, "-join", first.raft_address())
    execute(first, "CREATE TABLE t(v)")
    for node in nodes:
        s = Stream(node)
        for sql in ("BEGIN", "INSERT INTO t VALUES(1)", "COMMIT"):
            s.rows(sql)
    last = execute(first, "INSERT INTO t VALUES(2)", params="raft_index")["raft_index"]
    for node in nodes:
        c.check(query(node, "SELECT count(*) FROM t", "none", "min_index=%d" % last) == [(3,)], "%s has both transactions" % node.node_id)


def switches_among_writes(c):
    """Entries before and after a switch share batches, differently on each node. One member is a witness."""
    cluster = Cluster(c.args.rqd, 3, c.args.dir, [*PATIENT, "-fk=false"])
    c.nodes.extend(cluster)
    cluster[2].command.insert(-1, "-witness")
    cluster.start()
    nodes = cluster.nodes[:2]
    cluster.wait_ready(LONG, nodes)
    execute(led(nodes), *SCHEMA)
    outcomes, switches, done = [], [], threading.Event()

    def write(node):
        while not done.is_set():
            response = ask(node, "POST", "/db/execute?raft_index", ["INSERT INTO child VALUES(99)"], LONG)
            if response.status == 200:
                outcomes.append((json.loads(response.body)["raft_index"], b"FOREIGN KEY" in response.body))

    def toggle():
        try:
            for i in range(20):
                count = len(outcomes)
                wait_for("more writes", LONG, lambda count=count: len(outcomes) > count + 8)
                switches.append(switch(nodes[i % 2], i % 2 == 0))
        finally:
            done.set()
    c.at_once([(toggle,), *((write, node) for node in nodes * 2)])
    wrong = [index for index, refused in outcomes if refused != (sum(at < index for at in switches) % 2 == 1)]
    c.check(not wrong, "these entries ran with the wrong setting: %s" % wrong)
    rows = children(nodes[0])
    switch(nodes[0], True)
    cluster.kill()
    code, out, err = program(nodes[1], "rqd", "recover", "--yes", nodes[1].data_dir)
    c.need(code == 0, "recover: %s %s" % (out, err))
    restart(nodes[1])
    c.check(children(nodes[1]) == rows, "the nodes differ")
    on = get(nodes[1], "/db/foreign-keys")["enforced"]      # The last switch may have reached only the witness.
    switch(nodes[1], not on)
    agrees(c, nodes[1], "after a recovery", rows, not on)


def sessions_span_a_switch(c):
    node = unenforced(c)
    execute(node, *SCHEMA)
    plain, off, on = Stream(node), Stream(node), Stream(node)

    def alone():
        return "message" in Stream(node).send(step("PRAGMA foreign_keys=OFF"), {"type": "close"})[0]
    c.check(plain.rows("PRAGMA foreign_keys") == [["0"]] and not alone(), "at first")
    off.rows("PRAGMA foreign_keys=OFF")
    switch(node, True)
    on.rows("PRAGMA foreign_keys=ON")
    c.check(alone(), "PRAGMA foreign_keys=OFF for no statement is accepted")
    c.check([s.rows("SELECT * FROM pragma_foreign_keys") for s in (plain, off, on)] == [[["1"]], [["0"]], [["1"]]], "what the sessions read")
    plain.rows("DELETE FROM parent WHERE id = 1")
    off.rows("DELETE FROM parent WHERE id = 2")
    switch(node, False)
    on.rows("DELETE FROM parent WHERE id = 3")
    plain.rows("DELETE FROM parent WHERE id = 4")
    c.check(children(node) == [2, 4, 5, 6] and not alone(), "a session keeps its own setting, and otherwise follows the database: %s" % children(node))


def transactions_span_a_switch(c):
    """A transaction that has written conflicts with a switch, unless that leaves the setting as it was."""
    node = unenforced(c)
    execute(node, *SCHEMA)
    s = Stream(node)
    for on, statements, commits in ((True, ["INSERT INTO child VALUES(99)"], False), (False, ["DELETE FROM parent WHERE id = 1", "SELECT count(*) FROM child"], False),
                                    (True, ["DELETE FROM parent WHERE id = 2"], False), (False, ["DELETE FROM parent WHERE id = 3"], False),
                                    (True, ["SELECT * FROM child"], True), (True, ["DELETE FROM parent WHERE id = 2"], True)):
        for sql in ("BEGIN", "SELECT 1", *statements):      # After a read it doesn't take the write lock, for which the switch would wait.
            s.rows(sql)
        switch(node, on)
        result = s.send(step("COMMIT"), step("ROLLBACK"))[0]
        c.check(("result" in result) == commits and (commits or result["code"].startswith("SQLITE_BUSY")), "%s: %s" % (statements, result))
    agrees(c, node, "afterwards")


def rebuilds_span_a_switch(c):
    """Every kind of transaction conflicts with every setting. With foreign keys, the DROP would delete all children."""
    node = unenforced(c, "-transaction-turn-timeout", "20ms")       # A switch waits so long for the write lock.
    proxy = Proxy(c.args.rqd, [node], node.work_dir)
    c.nodes.append(proxy)
    proxy.start()
    proxy.wait_ready(LONG)
    c.need(ask(node, "PUT", "/databases/shop", {"foreign_keys": False}).status == 201, "the database is created")
    rebuild = ["SELECT count(*) FROM parent", "CREATE TABLE new(id INTEGER PRIMARY KEY)", "INSERT INTO new SELECT id FROM parent", "DROP TABLE parent", "ALTER TABLE new RENAME TO parent"]

    # Each runs the rebuild, yields, and then yields the result of the commit.
    def by_id(server, base, begin):
        path = base + "/db/tx/" + document(ask(server, "POST", base + "/db/tx" + "?write" * ("IMMEDIATE" in begin), rebuild))["transaction"]
        yield
        yield ask(server, "POST", path + "/commit").body

    def in_session(server, base, begin):
        session = document(ask(server, "POST", base + "/db/request?session", [begin, *rebuild]))["session"]
        yield
        yield ask(server, "POST", base + "/db/request?session=" + session, ["COMMIT"]).body

    def in_named_session(server, base, begin):
        path = document(ask(server, "POST", base + "/session"))["path"].rstrip("/") + "/db/request"
        document(ask(server, "POST", path, [begin, *rebuild]))
        yield
        yield ask(server, "POST", path, ["COMMIT"]).body

    def by_hrana(server, base, begin):
        stream = Stream(server)
        stream.path = base + stream.path
        for sql in (begin, *rebuild):
            stream.rows(sql)
        yield
        yield stream.send(step("COMMIT"), {"type": "close"})[0]

    for base in ("", "/databases/shop"):
        execute(node, *SCHEMA, base=base)
        ask(node, "DELETE", base + "/db/history")
        ways = [*itertools.product((by_id, in_session, in_named_session, by_hrana), (node, proxy), ("BEGIN", "BEGIN IMMEDIATE"), ["foreign-keys"]),
                (by_id, node, "BEGIN", "history"), (by_hrana, proxy, "BEGIN", "changes")]
        for kind, server, begin, setting in ways:
            transaction = kind(server, base, begin)
            next(transaction)
            c.need(ask(node, "PUT", base + "/db/" + setting).status == 200, "%s is switched on" % setting)
            result = str(next(transaction))
            c.check("database is locked: another write" in result and "switched on or off" in result and
                    query(node, "SELECT count(*) FROM child", base=base) == [(6,)],
                    "%s, %s at %s%s, %s: %s" % (begin, kind.__name__, server.node_id, base, setting, result))
            ask(node, "DELETE", base + "/db/" + setting)


def loads_undo_branches_and_past(c):
    node = unenforced(c)
    execute(node, *SCHEMA)
    plain = delete(node, 1)
    branch = document(ask(node, "POST", "/db/branches"))["branch"]
    execute(node, "DELETE FROM parent WHERE id = 5", params="branch=" + branch)
    switch(node, True)
    execute(node, "DELETE FROM parent WHERE id = 6", params="branch=" + branch)
    c.check(children(node, "branch=" + branch, "weak") == [1, 2, 3, 4, 5], "a branch follows the database's setting")
    document(ask(node, "POST", "/db/undo?from=%d&to=%d" % (plain, plain)))
    c.check(ask(node, "POST", "/db/branches/%s/apply" % branch).status != 200 or query(node, "SELECT count(*) FROM parent") == [(6,)], "a branch's orphan is applied")
    cascading = delete(node, 2)
    switch(node, False)
    c.check(ask(node, "GET", "/db/foreign-keys/check?as_of=%d" % cascading).status == 400, "a check ignores as_of")
    c.check(children(node, "as_of=%d" % cascading, "weak") == AFTER_HISTORY, "a past state")
    document(ask(node, "POST", "/db/undo?from=%d" % cascading))
    agrees(c, node, "after undo, which reverts no switch", [1, 2, 3, 4, 5, 6], on=False)

    small, dump = (ask(node, "GET", "/db/backup" + form).body for form in ("", "?fmt=sql"))
    with closing(sqlite3.connect(":memory:")) as db:
        db.deserialize(ask(node, "GET", "/db/backup?fmt=delete").body)
        db.execute("CREATE TABLE filler AS SELECT zeroblob(20000000)")
        large = db.serialize()
    switch(node, True)
    for name, body in (("a small file", small), ("a large file", large), ("a dump", dump)):
        if body is dump:
            execute(node, "DROP TABLE child", "DROP TABLE parent")
        document(node.client(LONG).request("POST", "/db/load", body))
        agrees(c, node, "after loading " + name, [1, 2, 3, 4, 5, 6])


def backups(c):
    node, = c.cluster(1, ["-fk=false"])
    c.need(node.log_says("a base backup at entry", LONG), "a base backup is stored")
    first, second, _ = history(node)
    last = execute(node, "CREATE TABLE last(x)", params="raft_index")["raft_index"]
    wait_for("the log in the backup", LONG, lambda: c.stored_index() >= last, 0.05)
    agrees(c, c.restore("n2", "--to-index", str(first)), "restored to before the switch", [1, 2, 3, 4, 5, 6], on=False)
    agrees(c, c.restore("n3", "--to-index", str(second)), "restored to after it")
    path = os.path.join(node.work_dir, "restored.db")
    c.need(c.command("--to-index", str(last), "--to", path)[0] == 0, "restore to a file")
    with closing(sqlite3.connect(path)) as db:
        c.check([key for key, in db.execute("SELECT parent FROM child")] == AFTER_HISTORY, "the file")

    node.stop()
    shutil.rmtree(c.objects)
    c.write_config(continuous=False, interval="200ms")
    restart(node)
    wait_for("a full backup", LONG, lambda: os.path.exists(os.path.join(c.objects, "db.sqlite.gz")))
    # A full backup records the setting, whatever -fk says. For a copy without its metadata, -fk decides.
    agrees(c, c.restore("n4"), "restored from a full backup")
    agrees(c, started(c, "n5", "-auto-restore", c.config, "-fk=false"), "after -auto-restore")
    node.stop()
    for path in Path(c.objects).rglob("*"):
        if path.is_file() and path.name != "db.sqlite.gz":
            path.unlink()
    restored = c.node("n6", start=False)
    code, said = c.command(restored.data_dir)
    c.check(code == 0 and "rqctl foreign-keys on" in said, "rqd restore says that the backup lacks the setting: %s" % said)
    restart(restored)
    agrees(c, restored, "restored without the setting", on=False)
    agrees(c, started(c, "n7", "-auto-restore", c.config), "after -auto-restore without the setting", on=False)
    agrees(c, started(c, "n8", "-auto-restore", c.config, "-fk"), "after -auto-restore with -fk")


def new_clusters_enforce_them(c):
    """Until somebody has chosen that, a file with cascading actions is ambiguous."""
    nodes = c.started(3, PATIENT).nodes
    node, script = nodes[1], ";".join(SCHEMA)

    def load(sql, as_file, params=""):
        with closing(sqlite3.connect(":memory:")) as db:
            db.executescript(sql)
            response = node.client(LONG).request("POST", "/db/load" + params, db.serialize() if as_file else sql.encode())
        return response.body.decode() if response.status == 400 else document(response) and ""

    c.check(all(get(one, "/db/foreign-keys")["enforced"] for one in nodes), "before the first write")
    node.stop()
    restart(node)
    for as_file in (False, True):
        for sql, text in ((script, "rqctl foreign-keys off instead"), ("CREATE TABLE c(a REFERENCES gone(id))", '"gone", which does not exist'),
                          ("CREATE TABLE p(a); CREATE TABLE c(a REFERENCES p(a))", "unique index")):
            c.check(text in load(sql, as_file) and query(node, "SELECT name FROM sqlite_schema", "strong") == [], f"{sql}: {load(sql, as_file)}")
    c.check(load("CREATE TABLE p(a UNIQUE); CREATE TABLE c(a REFERENCES P(a))", True) == "", "keys without actions")
    execute(node, *SCHEMA)
    index = delete(node, 2)
    c.check(load("CREATE TABLE more(a)", False) == "", "SQL that adds no key")
    dropped = execute(node, "DROP TABLE child", params="raft_index")["raft_index"]
    c.check(rqctl(node, "--yes", "undo", str(dropped))[0] == 0 and children(node) == AFTER_HISTORY, "undo restores a table with a cascading key")
    archive = os.path.join(node.work_dir, "all.tar")
    for words in (["backup", "--all", archive], ["--yes", "database", "restore", "default", "--as-of", str(index)], ["--yes", "load", "--all", archive]):
        code, _, err = rqctl(node, *words)
        c.check(code == 0, f"{words}: {err}")
    for one in nodes:
        agrees(c, one, "by default")
    c.check(load(script, True) == "", "after the archive has made the choice")
    c.check("cannot work" in load("CREATE TABLE c(a REFERENCES gone)", True) and load("CREATE TABLE c(a REFERENCES gone)", True, "?force") == "", "?force")
    code, out, _ = rqctl(node, "foreign-keys", "check")
    c.check(code == 1 and "gone" in out, "the check names a missing parent: " + out)


TESTS = [new_clusters_enforce_them, commands, the_report_is_bounded, violations_between_check_and_switch, permissions, restarts_and_replay, a_changed_configuration, nodes_join_with_any_flag, switches_among_writes,
         the_flag_causes_no_conflict, sessions_span_a_switch, transactions_span_a_switch, rebuilds_span_a_switch, loads_undo_branches_and_past, backups]

if __name__ == "__main__":
    parser = cases.arguments(__doc__)
    parser.set_defaults(seed=0)
    sys.exit(cases.main(TESTS, moments.Case, parser.parse_args()))
