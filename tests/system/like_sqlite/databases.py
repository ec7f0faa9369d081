"""The named databases of one worker process. Sessions reuse them, and the connections to them."""

import json
import uuid
from collections import namedtuple

from like_sqlite.protocols import accepted, error_of, result_of
from like_sqlite.verdict import agree
from like_sqlite.vocabulary import SCHEMA

OBJECTS = "SELECT type, name, tbl_name, sql FROM main.sqlite_master WHERE name <> 'sqlite_sequence' ORDER BY name"
# server: a node or a proxy. client: an open connection to it.
Endpoint = namedtuple("Endpoint", "server client")


class Databases:
    def __init__(self, node, proxy):
        self.endpoints = [Endpoint(server, server.client()) for server in (node, node, proxy, proxy)]
        self.direct, self.bases, self.kind = self.endpoints[0], {}, None

    def endpoint(self, proxy, client=0):
        return self.endpoints[2 * proxy + client]

    def prepare(self, concurrent, foreign_keys):
        """The path of a database with these settings, and with the content of SCHEMA."""
        self.kind = kind = (concurrent, foreign_keys)
        if kind not in self.bases:
            self.bases[kind] = "/databases/d" + uuid.uuid4().hex
            accepted(self.direct.client.request("PUT", self.bases[kind], json.dumps({"concurrent": concurrent, "foreign_keys": foreign_keys})))
        base = self.bases[kind]
        drops = ['DROP %s IF EXISTS "%s"' % (row[0], row[1]) for row in self.query(base, [OBJECTS])[0].rows if row[0] in ("table", "view")]
        script = ["PRAGMA foreign_keys=OFF", *drops, "PRAGMA user_version=0", "PRAGMA application_id=0", SCHEMA]
        body = accepted(self.direct.client.request("POST", base + "/db/execute?transaction", json.dumps([";".join(script)])))
        if b'"error"' in body:
            raise ValueError("cannot reset the database: %r" % body)
        return base

    def query(self, base, statements):
        document = json.loads(accepted(self.direct.client.request("POST", base + "/db/query?typed", json.dumps(statements))))
        return [error_of(r) if "error" in r else result_of(r) for r in document["results"]]

    def discard(self):
        """Drops the last session's database, which may have an open transaction or a cascade guard."""
        accepted(self.direct.client.request("DELETE", self.bases.pop(self.kind)))


def content_difference(databases, base, db):
    """Compares the schema and all rows with those of a SQLite connection."""
    tables = db.run("SELECT name FROM main.sqlite_master WHERE type = 'table' ORDER BY name").rows
    queries = [OBJECTS, "PRAGMA user_version", "PRAGMA application_id", *('SELECT * FROM main."%s" ORDER BY 1' % name for name, in tables)]
    compared = zip(queries, map(db.run, queries), databases.query(base, queries), strict=True)
    return next((("afterwards, " + sql, expected, actual) for sql, expected, actual in compared if not agree(expected, actual)), None)
