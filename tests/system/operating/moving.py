#!/usr/bin/env python3
"""Runs the commands of docs/move-to-rq.md, once for each source.

sqlite3 is real. The Turso and D1 commands need cloud accounts, so shell functions replace them: these contact nothing,
and produce samples written for this test in the exporters' formats. A local HTTP server stands in for Turso, sqld and rqlite.
from_rqlite.py runs the page against a real rqlite.
"""

import http.server
import os
import sqlite3
import sys
import threading
from contextlib import closing, contextmanager

sys.path.insert(0, os.path.join(os.path.dirname(os.path.abspath(__file__)), ".."))
import cases
from access import harness
from operating.reader import Reader, blocks
from tenants.exhaust import new_proxy

# The child table precedes its parent, and the sequence is ahead of the rows.
TABLES = """CREATE TABLE orders(id INTEGER PRIMARY KEY AUTOINCREMENT, customer REFERENCES customers ON DELETE CASCADE, note);
INSERT INTO "orders" VALUES(1,7,replace('two\\nlines','\\n',char(10)));
INSERT INTO "orders" VALUES(2,7,X'00ff');
CREATE TABLE customers(id INTEGER PRIMARY KEY, name TEXT);
INSERT INTO "customers" VALUES(7,'café');
DELETE FROM sqlite_sequence;
INSERT INTO "sqlite_sequence" VALUES('orders',40);
CREATE INDEX by_customer ON orders(customer);
"""
D1_EXPORT = "PRAGMA defer_foreign_keys=TRUE;\n" + TABLES
LIBSQL_DUMP = f"""PRAGMA foreign_keys=OFF;
BEGIN TRANSACTION;
CREATE TABLE IF NOT EXISTS coupons(id TEXT PRIMARY KEY DEFAULT (uuid4()), code TEXT CHECK(code REGEXP '^[A-Z]+$'));
INSERT INTO coupons VALUES('5f0c1a52-8a3e-4c1b-9d27-6b1e0f4a7c33','TEA');
{TABLES}COMMIT;
"""
CLOUD_COMMANDS = """turso() { case "$*" in "db tokens create app") echo secret ;; "db show app --http-url") echo http://old-turso:8080 ;; esac; }
npx() { [ "${*:1:6}" = "wrangler d1 export app --remote --output" ] && cp sample.sql "$7"; }
"""


def administrator(c):
    """Starts a node with access control, and its proxy. Returns the administrator's Reader."""
    admin = harness.started(c)
    proxy = new_proxy(c, admin, None)
    return Reader(c, os.path.join(admin.node.work_dir, "reader"), {"localhost:4000": proxy.address()},
                  RQLITE_HOST=f"http://{harness.ADMIN}@{proxy.address()}", RQSQL_PASSWORD=harness.ADMIN_PASSWORD)


def move(c, source, prepare):
    """Follows the page with the export command that contains `source`. Returns the Reader, and the last command's output."""
    _sample, *exports, load, connect = (block for _, block in blocks("docs/move-to-rq.md"))
    c.need(len(exports) == len(TESTS), "each export command has a test")
    reader = administrator(c)
    export, = (block for block in exports if source in block)
    with prepare(reader):
        reader.run(CLOUD_COMMANDS + export)
    reader.run(load)
    return reader, reader.run(connect)


def sql(reader, statements):
    return reader.run(f'rqsql -list -noheader --token-file app.token http://localhost:4000/databases/app/ "{statements}"').splitlines()[-1]


def check_move(c, source, prepare):
    reader, count = move(c, source, prepare)
    c.check("2" in count.split(), f"the page's query prints {count}")
    for statements, expected in (
            ("SELECT group_concat(hex(note)), name FROM orders INDEXED BY by_customer, customers", "74776F0A6C696E6573,00FF|café"),
            ("INSERT INTO orders(customer) VALUES(7); SELECT max(id) FROM orders", "41"),
            ("DELETE FROM customers; SELECT count(*) FROM orders", "0")):
        found = sql(reader, statements)
        c.check(found == expected, f"{statements}: {found}")
    c.check(reader.run("rqsql .tables") == "", "the default database stays empty")
    return reader


def sample(text):
    @contextmanager
    def prepare(reader):
        (reader.directory / "sample.sql").write_text(text, encoding="utf-8")
        yield
    return prepare


def server(address, path, body, authorization=None):
    class Handler(http.server.BaseHTTPRequestHandler):
        def do_GET(self):
            self.send_response_only(200 if (self.path, self.headers["Authorization"]) == (path, authorization) else 404)
            self.end_headers()
            self.wfile.write(body)

    @contextmanager
    def prepare(reader):
        with http.server.HTTPServer(("127.0.0.1", 0), Handler) as old:
            threading.Thread(target=old.handle_request, daemon=True).start()
            reader.addresses[address] = f"127.0.0.1:{old.server_port}"
            yield
    return prepare


def from_sqlite(c):
    @contextmanager
    def with_all_commits_in_the_wal(reader):
        with closing(sqlite3.connect(reader.directory / "legacy.db")) as db:
            db.executescript("PRAGMA journal_mode=WAL;" + TABLES)
            yield
    check_move(c, "sqlite3 ", with_all_commits_in_the_wal)


def from_turso(c):
    reader = check_move(c, "turso db show", server("old-turso:8080", "/dump?preserve_row_ids=true", LIBSQL_DUMP.encode(), "Bearer secret"))
    found = sql(reader, "INSERT INTO coupons(code) VALUES('CUP'); SELECT count(*) FROM coupons WHERE length(id) = 36")
    c.check(found == "2", f"the schema's functions work: {found}")


def from_sqld(c):
    check_move(c, "old-sqld:8080", server("old-sqld:8080", "/dump?preserve_row_ids=true", LIBSQL_DUMP.encode()))


def from_d1(c):
    check_move(c, "npx wrangler", sample(D1_EXPORT))


def from_rqlite(c):
    with closing(sqlite3.connect(":memory:")) as db:
        db.executescript(TABLES)
        check_move(c, "old-rqlite:4001", server("old-rqlite:4001", "/db/backup", db.serialize()))


TESTS = [from_sqlite, from_turso, from_sqld, from_d1, from_rqlite]

if __name__ == "__main__":
    sys.exit(cases.main(TESTS, cases.Case, cases.arguments(__doc__).parse_args()))
