#!/usr/bin/env python3
"""An undo names everything that it leaves out, and a strict one reverts everything or nothing."""

import json
import os
import sys

sys.path.insert(0, os.path.join(os.path.dirname(os.path.abspath(__file__)), ".."))
import cases
from change_history.undo import rqctl
from cluster_nodes import ask, document, execute, query
from rqproxy import Proxy


class Database:
    def __init__(self, c, server, name=None):
        self.c, self.server = c, server
        self.base, self.options = ("/databases/" + name, ["--database", name]) if name else ("", [])

    def ask(self, method, path):
        return ask(self.server, method, self.base + path)

    def write(self, *statements):
        return execute(self.server, *statements, params="raft_index", base=self.base)["raft_index"]

    def values(self, sql):
        return [row[0] for row in query(self.server, sql, base=self.base)]

    def omitted(self, method, parameters):
        response = self.ask(method, "/db/undo?" + parameters)
        self.c.need(response.status == 200, "%s %s: %r" % (method, parameters, response.body))
        return [(one["kind"], one["name"]) for one in json.loads(response.body).get("omitted", [])]

    def undo(self, words, status, *texts):
        code, out, err = rqctl(self.c, self.server, *self.options, "--yes", "undo", *map(str, words))
        self.c.check(code == status and all(text in out + err for text in texts), "%s undo %s: expected %d and %s, got %d\n%s%s" % (self.base, words, status, texts, code, out, err))
        return out + err


def exit_status(c, db):
    db.write("CREATE TABLE account(id INTEGER PRIMARY KEY, balance)", "INSERT INTO account VALUES(1, 100), (2, 100)")
    transfer = db.write("UPDATE account SET balance = balance + iif(id = 1, -20, 20)")
    db.write("UPDATE account SET balance = balance + 20 WHERE id = 1")
    db.undo([transfer, "--strict"], 1, "balance was changed since", "nothing was undone")
    db.undo([transfer, "--strict", "--json"], 1, '"code":"CONFLICT"', "balance was changed since")
    c.check(db.values("SELECT balance FROM account") == [100, 120], "a refused undo changes nothing")
    db.undo([transfer], 0, "1 row change was undone", "balance was changed since")
    deleted = db.write("DELETE FROM account WHERE id = 2")
    db.write("INSERT INTO account VALUES(2, 0)")
    db.undo([deleted], 1, "No row was reverted")
    db.undo([deleted, "--json"], 1, "none of the rows")
    db.write("DELETE FROM account WHERE id = 2")
    for form in ([], ["--json"]):
        db.undo([deleted, "--table", "account,typo", "--strict", *form], 1, "nothing was undone: the table typo")
    db.undo([deleted, "--strict"], 0, "1 row change was undone")
    db.undo([deleted, "--strict"], 0, "nothing to undo")
    updated = db.write("UPDATE account SET balance = 0")
    db.write("ALTER TABLE account DROP balance")
    said = db.undo([updated], 1, "column account.balance", "--as-of %d" % (updated - 1), "columns no longer exist")
    c.check("Resolve" not in said, "a dropped column is no conflict: " + said)
    db.write("CREATE VIRTUAL TABLE words USING fts5(word)", "INSERT INTO words VALUES('a'), ('b')")
    deleted = db.write("DELETE FROM words")
    db.write("INSERT INTO words VALUES('c')")
    db.undo([deleted], 0, "virtual tables were undone", "left unchanged")


def other_tables(c, db):
    db.write("CREATE TABLE orders(id INTEGER PRIMARY KEY)", "CREATE TABLE parcel(of_order REFERENCES orders ON DELETE CASCADE)", "CREATE TABLE busy(a)",
             "INSERT INTO orders VALUES(1), (2)", "INSERT INTO parcel VALUES(1), (2)")
    first = db.write("DELETE FROM orders WHERE id = 1")
    db.write("INSERT INTO busy VALUES(1)", "CREATE INDEX unrelated ON busy(a)")
    last = db.write("DELETE FROM orders")
    for method in ("GET", "POST"):
        omitted = db.omitted(method, "from=%d&to=%d&tables=orders&strict" % (first, last))
        c.check(omitted == [("table", "parcel")] and not db.values("SELECT * FROM orders"), "%s names only what the same requests changed: %s" % (method, omitted))
    db.undo(["--from", first, "--to", last, "--table", "orders,parcel", "--strict"], 0, "4 row changes")
    db.undo([db.write("DELETE FROM parcel", "DROP TABLE orders"), "--table", "orders"], 0, "orders is back", "will not be undone:\n  table parcel")


def outside_tables(c, db):
    db.write("CREATE TABLE ticket(id INTEGER PRIMARY KEY AUTOINCREMENT)", "INSERT INTO ticket VALUES(41)", "CREATE VIEW v AS SELECT 1", "PRAGMA user_version = 3")
    c.need(db.ask("PUT", "/db/changes").status == 200, "the change stream is on")
    first = db.write("PRAGMA user_version = 4", "ANALYZE ticket", "DELETE FROM ticket", "DELETE FROM sqlite_sequence", "DROP VIEW v")
    document(db.server.client().request("POST", db.base + "/db/load", "PRAGMA application_id = 7;"))
    last = document(db.ask("DELETE", "/db/foreign-keys"))["index"]
    expected = {("pragma", "user_version"), ("statistics", "sqlite_stat1"), ("sequence", "ticket"), ("pragma", "application_id"), ("setting", "foreign_keys")}
    for method, more in (("GET", set()), ("POST", {("schema", "DROP VIEW v")})):
        omitted = db.omitted(method, "from=%d&to=%d&strict" % (first, last))
        c.check(set(omitted) - {("statistics", "sqlite_stat4")} == expected | more, "%s names %s" % (method, omitted))
    lines = [json.loads(line) for line in db.ask("GET", "/db/changes?once&from=%d" % first).body.splitlines()]
    c.check([event["op"] for line in lines for event in line.get("events", [])] == ["DELETE", "SCHEMA"] and not lines[0].get("sequence"), "the change stream has none of them: %s" % lines)
    db.undo(["--from", first, "--strict"], 1, "only request %d" % first)
    said = db.undo(["--from", first, "--to", "-0s"], 0, "1 row change was undone", "user_version: it was 3", "sqlite_sequence was 41", "foreign-keys on")
    c.check(said.count("user_version: it was 3") == said.count("DROP VIEW v") == 1, "each omission is named once: " + said)
    db.undo([db.write("PRAGMA user_version = 5")], 1, "user_version: it was 4")
    unchanged = db.write("PRAGMA user_version = 5", "BEGIN", "PRAGMA application_id = 8", "DELETE FROM sqlite_sequence", "ROLLBACK", "INSERT INTO ticket VALUES(NULL)")
    db.undo([unchanged, "--strict"], 0, "autoincrement ticket")
    omitted = db.omitted("POST", "from=%d" % db.write(*("CREATE VIEW v%d AS SELECT 1" % i for i in range(110)), "PRAGMA user_version = 6"))
    c.check(omitted[100:] == [("schema", None), ("pragma", "user_version")], "a long list hides no other kind: %s" % omitted[99:])


def odd_names(c, db):
    db.write("CREATE TABLE jars(a)", "INSERT INTO jars VALUES(1)")
    for name in ("jars, old", " padded ", "100%41,", "%41"):
        db.write('CREATE TABLE "%s"(a)' % name, 'INSERT INTO "%s" VALUES(1)' % name)
        dropped = db.write('DROP TABLE "%s"' % name)
        db.undo([dropped, "--strict"], 1, "without --strict")
        db.undo([dropped], 0, "is back")
        c.check(db.omitted("POST", "from=%d" % dropped) == [], "the DROP of a restored table is reverted")
        db.undo([db.write('DELETE FROM "%s"' % name, "UPDATE jars SET a = a + 1"), "--table", name], 0, "table jars:")
        c.check(db.values('SELECT a FROM "%s"' % name) == [1], "%r has its row" % name)
    db.undo([db.write('DELETE FROM "jars, old"', "DELETE FROM jars"), "--table", "jars,jars%2c old", "--strict"], 0, "2 row changes")


def preview_and_last_copy(c, db):
    db.write("CREATE TABLE person(id INTEGER PRIMARY KEY, name)", "INSERT INTO person VALUES(1, 'Fiona'), (2, 'Declan')")
    deleted = db.write("DELETE FROM person")
    db.write("INSERT INTO person VALUES(2, 'Newcomer')")
    db.undo([deleted, "--dry-run"], 0, "will be skipped", "another row has its key now")
    moved = db.write("ALTER TABLE person ADD full_name", "UPDATE person SET full_name = name", "ALTER TABLE person DROP name")
    db.undo([moved], 1, "last copy", "dropped the column person.name", "--as-of %d" % (moved - 1))
    c.check(db.values("SELECT full_name FROM person") == ["Newcomer"], "neither a preview nor a refusal changes anything")


def check_all(c, db):
    for part in (exit_status, preview_and_last_copy, other_tables, odd_names, outside_tables):
        part(c, db)


def in_the_default_database(c):
    node = c.node("n1", "-fk")
    node.wait_ready()
    check_all(c, Database(c, node))


def in_a_named_database_through_the_proxy(c):
    node = c.node("n1")
    node.wait_ready()
    proxy = Proxy(c.args.rqd, [node], node.work_dir)
    c.nodes.append(proxy)
    proxy.start()
    proxy.wait_ready()
    c.need(rqctl(c, node, "database", "create", "shop")[0] == 0, "the database is created")
    check_all(c, Database(c, proxy, "shop"))


if __name__ == "__main__":
    sys.exit(cases.main([in_the_default_database, in_a_named_database_through_the_proxy], cases.Case, cases.arguments(__doc__).parse_args()))
