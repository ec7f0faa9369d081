#!/usr/bin/env python3
"""rqctl and rqsql with named databases: no command may reach a database other than the one it was given."""

import json
import os
import pty
import re
import shutil
import socket
import sqlite3
import subprocess
import sys
import tempfile
import time
from contextlib import closing
from datetime import datetime
from pathlib import Path

sys.path.insert(0, os.path.join(os.path.dirname(os.path.abspath(__file__)), ".."))
import cases
import rqproxy
from cluster_nodes import wait_for
from http_api.base_urls import READ, WRITE, Base, create, started

COUNT = "SELECT count(*) FROM t"


class Tools:
    def __init__(self, c, node):
        self.c, self.node = c, node
        self.url = "http://" + node.address()

    def run(self, program, *words, script="", host=None, env=None, stdin=None):
        """Returns the exit status, and both streams."""
        done = subprocess.run([os.path.join(os.path.dirname(os.path.abspath(self.c.args.rqd)), program), *words], input=script, capture_output=True, text=True,
                              stdin=stdin, timeout=300, check=False, cwd=self.node.work_dir, env={**os.environ, "RQLITE_HOST": host or self.url, **(env or {})})
        return done.returncode, done.stdout + done.stderr

    def expect(self, status, text, *words, **options):
        found = self.run(*words, **options)
        self.c.check(found[0] == status and text in found[1], "%s: %s" % (" ".join(words), found))
        return found[1]

    def prompt(self, *words, **options):
        """Returns what rqctl asks at a terminal, and declines."""
        keyboard, terminal = pty.openpty()
        os.write(keyboard, b"n\n")
        said = self.expect(1, "[y/N]", "rqctl", *words, script=None, stdin=terminal, **options)
        os.close(keyboard)
        os.close(terminal)
        return said

    def owner(self, name):
        with closing(sqlite3.connect(os.path.join(self.node.work_dir, name))) as db:
            return db.execute(READ).fetchone()[0]


def lifecycle(c):
    t = Tools(c, started(c, "-fk=false"))
    root = Base(t.node)
    t.expect(0, t.url + "/databases/shop/", "rqctl", "database", "create", "shop", "--size-limit", "2GiB")
    loose = json.loads(t.expect(0, "", "rqctl", "database", "create", "loose", "--no-foreign-keys", "--json"))
    shop = Base(t.node, "shop").fill()
    c.check([b.json("GET", "/db/foreign-keys")["enforced"] for b in (shop, Base(t.node, loose["name"]))] == [True, False], "foreign keys")
    t.expect(1, "DATABASE_EXISTS", "rqctl", "database", "create", "shop", "--json")
    t.expect(0, "", "rqctl", "--database", "shop", "history", "on")
    index = shop.execute(WRITE, params="raft_index")["raft_index"]
    shop.execute(WRITE)
    t.expect(0, "", "rqctl", "database", "fork", "shop", "now", "--size-limit", "5MB")
    t.expect(0, "", "rqctl", "database", "fork", "shop", "then", "--as-of", str(index))
    c.check([Base(t.node, name).values(COUNT) for name in ("now", "then")] == [[2], [1]], "the forks' rows")
    t.expect(0, "it means 500 bytes", "rqctl", "database", "limit", "loose", "500")
    t.expect(0, "1.0 MB", "rqctl", "database", "limit", "loose", "1MB")
    limits = {e["name"]: e.get("size_limit") for e in json.loads(t.expect(0, "", "rqctl", "database", "list", "--json"))["databases"]}
    c.check(limits == {"default": None, "shop": 2 << 30, "loose": 10 ** 6, "now": 5 * 10 ** 6, "then": 2 << 30}, "limits: %s" % limits)
    first = root.json("GET", "/databases/shop")["id"]
    t.expect(1, "--yes", "rqctl", "database", "drop", "shop")
    t.expect(0, "undrop shop", "rqctl", "database", "drop", "shop", "--yes")
    c.check(re.search(r"shop .* dropped .* 2.1 GB .* 2\d{3}-", t.expect(0, "default", "rqctl", "database", "list")), "the list shows a dropped database")
    t.expect(0, "", "rqctl", "database", "create", "shop")
    t.expect(0, "", "rqctl", "database", "drop", "shop", "--yes")
    t.expect(0, "Restored", "rqctl", "database", "undrop", "shop", "--id", str(first))
    c.check(shop.values(COUNT) == [2], "the first shop is restored")
    t.expect(1, "--yes", "rqctl", "database", "purge", "shop")
    t.expect(0, "", "rqctl", "database", "purge", "shop", "--yes")
    before = root.json("GET", "/databases")
    c.check(before["dropped"] == [], "the purge")
    for status, *words in ((1, "create", "a/fork/b"), (1, "drop", "shop?x", "--yes"), (1, "fork", "shop", "../x"), (1, "fork", "nope", "x"), (1, "limit", "shop", "-"),
                           (1, "drop", "default", "--yes"), (2, "create", "x", "--size-limit", "1 apple"), (2, "create", "x", "--size-limit", "99999999999GiB"),
                           (2, "create", "x", "--as-of", "1"), (2, "fork", "shop", "x", "--no-foreign-keys"), (2, "drop", "shop", "--id", "1", "--yes"),
                           (2, "drop", "now", "--database", "shop", "--yes")):
        t.expect(status, "", "rqctl", "database", *words)
    c.check([e["id"] for e in root.json("GET", "/databases")["databases"]] == [e["id"] for e in before["databases"]], "a refusal changed the catalog")


def commands_follow_the_database(c):
    t = Tools(c, started(c, "-fk=false"))
    root, shop, ctl = Base(t.node), create(t.node, "shop"), ("rqctl", "--database", "shop", "--yes")
    root.execute("CREATE TABLE child(id REFERENCES t)")
    other = create(t.node, "other")
    before = root.state(), other.state()
    t.expect(0, "", *ctl, "history", "on")
    index = shop.execute(WRITE, params="raft_index")["raft_index"]
    t.expect(0, "rqctl --database shop undo REQUEST", *ctl, "history")
    t.expect(0, "1 row change", *ctl, "undo", str(index))
    t.expect(1, "rqctl --database shop history lists", *ctl, "undo")
    t.expect(0, "written", *ctl, "dump", "-", "--as-of", str(index))
    t.expect(0, "rqsql --database shop --branch ", "rqsql", "--database", "shop", "--branch", "new", "-e", WRITE)
    t.expect(1, "--as-of", "rqsql", "--database", "shop", "--as-of", str(index), "-e", ".use default")
    t.expect(0, "", *ctl, "backup", "copy.db")
    t.expect(0, "", *ctl, "mirror", "mirror.db", "--once")
    c.check([t.owner("copy.db"), t.owner("mirror.db")] == [shop.secret] * 2, "a backup and a mirror")
    shop.execute(WRITE)
    t.expect(0, "", *ctl, "load", "copy.db")
    c.check(shop.values(COUNT) == [0], "a load")
    t.expect(0, "", *ctl, "foreign-keys", "off")
    t.expect(0, "rqctl --database shop foreign-keys on", *ctl, "foreign-keys")
    t.expect(0, "", *ctl, "foreign-keys", "on")
    t.expect(0, "", *ctl, "bench", "insert", "--seconds", "1", "--rate", "20", "--connections", "1")
    t.expect(0, "", *ctl, "history", "forget")
    t.expect(0, "", *ctl, "history", "off")
    t.expect(1, "rqctl --database shop history on", *ctl, "history")
    for words in (["load", "copy.db"], ["dump", "-"], ["foreign-keys", "on"], ["mirror", "m.db", "--once"], ["history", "forget"], ["bench", "insert"]):
        t.expect(1, "nope", "rqctl", "--database", "nope", "--yes", *words)
    for words in (["status"], ["snapshot"], ["consistency"], ["node", "remove", "n1"], ["mirror", "status", "mirror.db"]):
        t.expect(2, "takes neither --database", *ctl, *words)
        t.expect(2, "takes neither --database", "rqctl", "--yes", "-H", t.url + "/databases/shop/", *words)
    c.check((root.state(), other.state()) == before, "another database was changed")
    t.expect(0, "(database: default; for another one, pass --database NAME)", "rqctl", "history", "off", "--yes")
    shown = t.run("rqctl", "status", host=t.url + "/databases/shop")[1]
    c.check("Named databases: 2," in shown and "not enforced in the default database" in shown, "status: %s" % shown)
    t.expect(0, '"named_databases":2', "rqctl", "status", "--json")


def changes_name_the_database(c):
    t = Tools(c, started(c))
    t.expect(0, "", "rqctl", "backup", "copy.db")
    Path(t.node.work_dir, "rows.csv").write_text("id\n1\n")

    def expect_name(name, *options, host=None):
        """name: None if the output must not have one."""
        def expect(program, *words):
            said = t.expect(0, "", program, *options, *words, host=host)
            c.check(f"(database: {name}" in said if name else "(database" not in said, f"{options} {words}: {said}")
        for command in ("load copy.db", "foreign-keys on", "foreign-keys off", "history off", "history on", "mirror m.db --once --replace"):
            expect("rqctl", "--yes", *command.split())
        for command in (".restore copy.db", ".import rows.csv r", r"\copy r from rows.csv csv header"):
            expect("rqsql", "-e", command)
        index = str(Base(t.node, *["shop"] * (name == "shop")).execute(WRITE, params="raft_index")["raft_index"])
        for command in ("load copy.db", "foreign-keys off", "history off", "undo " + index):
            said = t.prompt(*options, *command.split(), host=host)
            c.check(f"Database {name}: " in said if name else "Database " not in said, f"{options} {command}: {said}")
        expect("rqctl", "--yes", "undo", index)
        for command in ("foreign-keys on", "history on", "undo " + index):
            result = json.loads(t.expect(0, "", "rqctl", *options, "--json", "--yes", *command.split(), host=host))
            c.check(result.get("database") == name, f"{options} {command}: {result}")

    expect_name(None)
    create(t.node, "shop")
    bound = rqproxy.started(c, [t.node], "-database", "shop").url
    expect_name("default")
    expect_name("shop", "--database", "shop")
    expect_name("shop", host=bound)
    t.expect(0, "(database: default;", "rqctl", "bench", "insert", "--seconds", "1", "--rate", "20", "--connections", "1")
    t.expect(0, "(database: default)", "rqctl", "--database", "default", "history", "on")
    c.check(t.prompt("history", "forget").startswith("Delete the history and change stream of all databases"), "forget without a database")
    c.check(t.prompt("history", "forget", host=bound).startswith("Database shop: Delete its history"), "forget through a proxy for one")
    t.expect(0, "(all databases)", "rqctl", "history", "forget", "--yes")


def files_next_to_a_wal(c):
    store = Path(tempfile.mkdtemp(dir=c.args.dir))
    config = store / "backup.json"
    config.write_text(json.dumps({"type": "file", "interval": "1s", "sub": {"dir": str(store), "name": "auto.db"}}))
    t = Tools(c, started(c, "-auto-backup", str(config)))
    wait_for("an automatic backup", 60, (store / "auto.db").exists)
    file = Path(t.node.work_dir, "copy.db")
    writers = (["rqctl", "backup", "copy.db"], ["rqctl", "backup", "--all", "copy.db"], ["rqsql", "-e", ".backup copy.db"],
               ["rqsql", "-e", ".once copy.db", "-e", ".backup -"], ["rqctl", "mirror", "--once", "copy.db"],
               ["rqd", "restore", "--from", str(config), "--to", "copy.db"])
    fill = "CREATE TABLE big AS SELECT zeroblob(100000)"
    for suffix, script in (("-wal", "PRAGMA journal_mode=WAL; " + fill), ("-journal", "PRAGMA journal_mode=DELETE; PRAGMA cache_size=1; BEGIN; " + fill)):
        t.expect(0, "", *writers[0])
        subprocess.run([sys.executable, "-c", "import os, sqlite3, sys; db = sqlite3.connect(sys.argv[1]); db.executescript(sys.argv[2]); os._exit(0)", file, script], check=True)
        left = Path(f"{file}{suffix}")
        before = file.read_bytes(), left.read_bytes()
        t.expect(1, "the old copy.db" + suffix, *writers[0])
        c.check(file.read_bytes() == before[0], "the old file was replaced")
        for words in writers:
            file.unlink(missing_ok=True)
            t.expect(1, f"copy.db{suffix} to the new file", *words)
        c.check(left.read_bytes() == before[1], suffix + " was changed")
        left.write_bytes(b"")  # harmless, as a read-only connection leaves it
        t.expect(0, "", *writers[0])
        c.check(t.owner("copy.db") == Base(t.node).secret, "a backup next to an empty " + suffix)
    with closing(sqlite3.connect(file)) as db:
        db.executescript("PRAGMA journal_mode=WAL; " + READ)
        t.expect(1, "a program is using copy.db-wal", *writers[0])
    t.expect(0, "", *writers[0])
    shutil.rmtree(store)


def printed_times_have_a_zone(c):
    t = Tools(c, started(c, "-history-time", "7d"))
    shop, ctl, here = create(t.node, "shop"), ("rqctl", "--database", "shop"), {"TZ": "NST3:30"}
    time.sleep(1.1)  # times are printed in whole seconds
    shop.execute(WRITE)
    shown = max(re.findall(r"\d{4}-\d\d-\d\d \d\d:\d\d:\d\d-03:30", t.expect(0, "", *ctl, "history", env=here)))
    c.check(abs(datetime.fromisoformat(shown).timestamp() - time.time()) < 600, "the instant: " + shown)
    rows = json.loads(t.expect(0, "", *ctl, "history", "--json", env=here))
    c.check((shown[:19], shown) in [(row["time"], row["time_with_zone"]) for row in rows], f"as JSON: {rows}")
    t.expect(0, shown, *ctl, "history", "--from", "-1d", env=here)
    elsewhere = {"TZ": "JST-9"}
    t.expect(0, "n\n0\n", "rqsql", "--database", "shop", "--as-of", shown, "-csv", "-e", "SELECT count(*) AS n FROM t", env=elsewhere)
    t.expect(0, "1 row change", *ctl, "undo", "--from", shown, "--yes", env=elsewhere)


def ways_to_name_it(c):
    t = Tools(c, started(c))
    shop, base, address = create(t.node, "shop"), t.url + "/databases/shop", t.node.address()
    with socket.socket() as unused:
        unused.bind(("127.0.0.1", 0))
        down = "http://127.0.0.1:%d" % unused.getsockname()[1]
        for words in ([base], [base + "/"], [base + "//?x=1"], ["-H", address + "/databases/shop"], ["-P", "/databases/shop/"], [base, "-P", "/"], [base, "--database", "shop"],
                      [down + "/databases/shop/", "-a", address], [down + "/databases/shop/", "-a", base], [down, "--database", "shop", "-a", t.url]):
            t.expect(0, shop.secret, "rqsql", *words, "-e", READ)
    t.expect(0, shop.secret, "rqsql", "-e", READ, host=base)
    t.expect(0, "secret-of-default", "rqsql", "--database", "default", "-e", READ, host=base)
    for words in ([base, "--database", "other"], [t.url, "-a", base], [base, "-a", t.url + "/databases/other"], ["--database", ""], ["--database", "../.."],
                  ["--database", "x" * 64], [t.url + "/databases/Shop"]):
        t.expect(2, "database", "rqsql", *words, "-e", WRITE)


def use_in_the_shell(c):
    t = Tools(c, started(c))
    root, shop = Base(t.node), create(t.node, "shop")
    shown = t.expect(0, "", "rqsql", "-list", "-noheader", script="CREATE TEMP TABLE who AS SELECT 'temporary' AS name;\n%s;\n.use shop\n%s;\n%s;\n%s;\n.use\n.databases\n.use default\n%s;\n" % (WRITE, WRITE, WRITE, READ, READ))
    wanted = "secret-of-shop\nshop\ndefault: {0}/default/ r/w\nshop: {0}/shop/ r/w (current)\nsecret-of-default\n".format(t.url + "/databases")
    c.check(shown == wanted and [root.values(COUNT), shop.values(COUNT)] == [[1], [2]], "switching: %r" % shown)
    for script, message in ((".use nope\n", "nope"), (".use Shop\n", "a-z"), (".use shop now\n", "usage"), (".use 'shop\n", "quote"), ("BEGIN;\n.use shop\nCOMMIT;\n", "inside a transaction"),
                            ("SAVEPOINT a;\n.use shop\nRELEASE a;\n", "inside a transaction")):
        t.expect(1, message, "rqsql", script=script + WRITE + ";\n")
    t.expect(1, "nope", "rqsql", "-e", ".use nope", "-e", WRITE)
    c.check([root.values(COUNT), shop.values(COUNT)] == [[1], [2]], "a script continued after a failed .use")


def only_a_write_asks_for_the_session(c):
    """That request needs the leader, which a site without an uplink can't reach."""
    t = Tools(c, started(c))
    shop = create(t.node, "shop")
    for script, requests in ((".consistency none\n%s;\n" % READ, 0), ("%s;\n%s;\n" % (WRITE, WRITE), 1)):
        t.expect(0, "", "rqsql", "--database", "shop", script=script)
        statements = shop.json("GET", "/db/stats")["statements"]
        c.check(sum(s["calls"] for s in statements if s["sql"] == "SELECT ?") == requests, "%r: %s" % (script, statements))


TESTS = [lifecycle, commands_follow_the_database, changes_name_the_database, files_next_to_a_wal, printed_times_have_a_zone,
         ways_to_name_it, use_in_the_shell, only_a_write_asks_for_the_session]

if __name__ == "__main__":
    sys.exit(cases.main(TESTS, cases.Case, cases.arguments(__doc__).parse_args()))
