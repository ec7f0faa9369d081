#!/usr/bin/env python3
"""Changing a table that a user may not read never changes any response to that user.

Two clusters have the same schema, grants and visible rows, and different hidden rows. A restricted user sends the same random requests
to both, through every route that reads data. The responses must be equal. Repeat the long form after each upgrade of SQLite.

All tables, SQLite's own included, are created first: the `rootpage` of a later one shows how large the file was.
"""

import collections
import itertools
import json
import os
import pathlib
import random
import re
import sys
import time
import types
import urllib.parse
import urllib.request

sys.path.insert(0, os.path.join(os.path.dirname(os.path.abspath(__file__)), ".."))
import cases
import rqproxy
from access import doors, harness, streams
from access.harness import grant
from cluster_nodes import document, wait_for
from replication.database_repairs import flip
from replication.database_snapshots import store_path

SCHEMA = ["CREATE TABLE mine(id INTEGER PRIMARY KEY, v)",
          "CREATE TABLE secret(id INTEGER PRIMARY KEY AUTOINCREMENT, v)",
          "CREATE TABLE twin(id INTEGER PRIMARY KEY, v)",     # same shape as `mine`, for SQLite's bulk copy
          "CREATE INDEX secret_v ON secret(v)",
          "CREATE VIEW secret_view AS SELECT * FROM secret",
          "CREATE VIEW my_view AS SELECT * FROM mine",
          "CREATE VIRTUAL TABLE words USING fts5(v)",
          "CREATE VIRTUAL TABLE vocabulary USING fts5vocab(words, row)",
          "CREATE VIRTUAL TABLE boxes USING rtree(id, v, w)",
          "CREATE VIRTUAL TABLE my_words USING fts5(v)",
          "CREATE TABLE mine_data(v)",                        # named like a shadow table of `mine`
          "CREATE TABLE points(v F32_BLOB(2))", "CREATE INDEX near ON points(libsql_vector_idx(v))",
          "ANALYZE"]
HIDDEN = ["secret", "main.secret", '"SECRET"', "twin", "secret_view", "words", "words_content", "words_data", "vocabulary", "boxes", "boxes_node",
          "sqlite_sequence", "sqlite_stat1", "dbstat", "dbstat('main', 1)", "sqlite_dbpage", "sqlite_stmt", "sqlite_rq_answers",
          "points", "near_shadow", "vector_top_k('near', '[1,2]', 50)",
          "pragma_page_count", "pragma_freelist_count", "pragma_integrity_check", "pragma_foreign_key_check", "pragma_data_version"]
VISIBLE = ["mine", "my_view", "sqlite_master", "pragma_table_list", "json_each('[1]')"]
READS = ["SELECT * FROM {t}", "SELECT count(*) FROM {t}", "SELECT 1 FROM {t}", "SELECT max(rowid) FROM {t}", "SELECT EXISTS(SELECT 1 FROM {t} LIMIT 1 OFFSET {n})",
         "SELECT count(*) FROM mine NATURAL JOIN {t}", "SELECT count(*) FROM mine JOIN {t} USING(id)", "SELECT count(*) FROM mine, {t}",
         "SELECT ({n}, {n}) IN {t}", "WITH my_view AS (SELECT * FROM {t}) SELECT * FROM my_view", "WITH mine AS MATERIALIZED (SELECT * FROM {t}) SELECT * FROM mine",
         "SELECT 0 UNION ALL SELECT count(*) FROM {t}", "SELECT v FROM mine LIMIT (SELECT count(*) FROM {t})", "SELECT * FROM words('w{n}')",
         "SELECT last_insert_rowid(), changes(), total_changes()", "SELECT rtreecheck('boxes')", "EXPLAIN QUERY PLAN SELECT * FROM {t} WHERE v = 1",
         "SELECT count(*) FROM {t} WHERE v REGEXP '{n}'", "SELECT uuid_str(v) FROM {t}",
         "PRAGMA page_count", "PRAGMA freelist_count", "PRAGMA quick_check", "PRAGMA foreign_key_check", "PRAGMA table_info(secret)", "PRAGMA optimize(-1)"]
WRITES = ["INSERT INTO mine(v) VALUES({n})", "DELETE FROM mine WHERE id % 5 = {n}", "INSERT INTO mine SELECT * FROM {t}", "REPLACE INTO mine SELECT * FROM {t}",
          "INSERT INTO mine(v) SELECT count(*) FROM {t}", "UPDATE mine SET v = (SELECT count(*) FROM {t})", "UPDATE mine SET v = 0 FROM {t} AS t WHERE t.v = {n}",
          "INSERT INTO mine VALUES(1, 1) ON CONFLICT DO UPDATE SET v = (SELECT count(*) FROM {t})", "INSERT INTO mine(v) VALUES(2) RETURNING (SELECT count(*) FROM {t})",
          "INSERT INTO mine(v) VALUES(last_insert_rowid() + changes())", "DELETE FROM {t}", "DELETE FROM {t} WHERE 0 RETURNING *", "UPDATE {t} SET v = v",
          "INSERT INTO {t}(id, v) VALUES({n}, 1)", "CREATE TABLE copy AS SELECT * FROM {t}", "ANALYZE"]
SCRIPTS = [["CREATE TEMP VIEW x AS SELECT * FROM {t}", "SELECT * FROM x", "DROP VIEW x"],
           ["CREATE TEMP VIEW my_view AS SELECT * FROM {t}", "SELECT * FROM my_view", "DROP VIEW temp.my_view"],
           ["CREATE TEMP TABLE x AS SELECT * FROM {t}", "SELECT * FROM x", "DROP TABLE x"],
           ["CREATE TEMP TABLE secret(id, v)", "SELECT * FROM secret", "DROP TABLE temp.secret", "SELECT * FROM secret"],
           ["CREATE TEMP TABLE x(v)", "CREATE TEMP TRIGGER g AFTER INSERT ON x BEGIN INSERT INTO mine(v) SELECT count(*) FROM {t}; END",
            "INSERT INTO x VALUES(1)", "SELECT * FROM mine", "DROP TABLE x"],
           ["CREATE VIRTUAL TABLE temp.x USING fts5vocab(main, words, row)", "SELECT * FROM x", "DROP TABLE x"]]
# What differs between any two clusters: names of transactions and streams, times, and log positions.
VOLATILE = re.compile(rb'127\.0\.0\.1:\d+|"time":[\d.e-]+,"time_s":"[^"]*"|"(baton|transaction|session|base_url|replication_index|query_duration_ms|timestamp|index|next|created|database_id|id)": ?("[^"]{12,}"|"\d+"|[\d.e-]{7,})'
                      rb'|"(index|next|query_duration_ms|sequence_number|last_index|replication_index)": ?"?[\d.e-]+"?'
                      rb'|"since":"[\d-]{10}T[\d:]{8}Z"')


class World:
    """One node behind a proxy. `hidden` draws what the user must not learn."""

    def __init__(self, c, name, hidden, database, grants):
        node = harness.add_node(c, name, users=[harness.FILE_USERS[0], {"username": "*", "perms": ["ready"]}])
        node.wait_ready(60)
        root = harness.Caller(node, harness.basic(harness.ADMIN, harness.ADMIN_PASSWORD))
        root.json("PUT", "/access")
        if database == "default":       # With a table it is in use, so requests need not name it.
            root.sql("CREATE TABLE in_use(v)")
        for made in ("shop", "other"):
            root.json("PUT", "/databases/" + made)
        self.hidden, self.proxy = hidden, rqproxy.started(c, [node])
        self.admins = [root if database == "default" else root.within(database), root.within("other")]
        for admin in self.admins:
            document(admin.request("POST", "/db/execute", SCHEMA, {"Idempotency-Key": "schema"}))
            admin.request("PUT", "/db/changes")
        self.first = self.admins[0].sql("INSERT INTO mine VALUES(1, 1), (2, 2), (3, 3)", params="raft_index")["raft_index"]
        self.user = self.admins[0].using(root.member("alice", *grants).authorization)
        self.change_hidden_rows()

    def change_hidden_rows(self):
        rows = " UNION ALL ".join("SELECT %d AS v" % self.hidden.randrange(5) for _ in range(self.hidden.randrange(1, 40)))
        for admin in self.admins:
            statements = ["DELETE FROM secret WHERE v = %d" % self.hidden.randrange(5), "INSERT INTO words SELECT 'w' || v FROM (%s)" % rows,
                          "INSERT INTO boxes(v, w) SELECT v, 9 FROM (%s)" % rows, "INSERT INTO twin(v) SELECT v FROM (%s)" % rows,
                          "INSERT INTO mine_data SELECT v FROM (%s)" % rows, "INSERT INTO my_words VALUES('the same')",
                          "INSERT INTO points SELECT vector32(json_array(v, 1)) FROM (%s) LIMIT 2" % rows,
                          "INSERT INTO secret(v) VALUES(zeroblob(%d))" % self.hidden.randrange(30000), "ANALYZE secret",
                          "INSERT INTO secret(v) SELECT v FROM (%s) RETURNING id" % rows]
            admin.json("POST", "/db/execute", statements, {"Idempotency-Key": "k%d" % self.hidden.getrandbits(60)})
        self.admins[1].sql("INSERT INTO mine(v) VALUES(%d)" % self.hidden.getrandbits(30))

    def changes(self):
        """The events that the user's change stream has, at the node and then through the proxy, up to a row that is written now."""
        self.admins[0].sql("ALTER TABLE twin ADD COLUMN w DEFAULT %d" % self.hidden.getrandbits(30), "INSERT INTO mine(v) VALUES('the end')")
        return self.changes_at(self.user.node) + self.changes_at(self.proxy)

    def changes_at(self, node):
        url = "http://%s%s/db/changes?from=%d" % (node.address(), self.user.base, self.first)
        events = []
        with urllib.request.urlopen(urllib.request.Request(url, headers={"Authorization": self.user.authorization}), timeout=60) as stream:
            while "the end" not in str(events[-1:]):
                events += json.loads(stream.readline()).get("events", [])
        return events


def hrana(kind, sql):
    return {"type": kind, "sql": sql} if kind in ("describe", "sequence") else {"type": kind, "stmt": {"sql": sql}}


def in_a_session(user, statements, _):
    parameter, responses = "session", []
    for sql in statements:
        responses.append(user.request("POST", "/db/request?" + parameter, [sql]))
        if responses[-1].status == 200:
            parameter = "session=" + urllib.parse.quote(json.loads(responses[-1].body)["session"])
    return responses


def at_a_session_url(user, statements, _):
    path = "/session/" + user.json("POST", "/session")["session"]
    return [user.request("POST", path + "/db/request", [sql]) for sql in statements] + [user.request("DELETE", path)]


def in_a_transaction(user, statements, _):
    begun = user.request("POST", "/db/tx", statements)
    name = json.loads(begun.body).get("transaction") if begun.status == 200 else None
    return [begun] + ([user.request("POST", "/db/tx/%s/commit" % name)] if name else [])


def on_a_socket(user, statements, _):
    socket = streams.opened(user)
    said = [json.dumps(streams.run(socket, sql)).encode() for sql in statements]
    return [types.SimpleNamespace(status=200, get=lambda _: None, body=body) for body in said]


def get(path):
    return lambda user, statements, world: [user.request("GET", path.format(q=urllib.parse.quote(statements[0]), first=world.first))]


def post(path, body_of=list):
    return lambda user, statements, world: [user.request("POST", path.format(first=world.first), body_of(statements))]


def pipeline(kind, before=(), after=()):
    return post("/v3/pipeline", lambda statements: {"requests": [*(hrana(kind, sql) for sql in (*before, *statements, *after)), {"type": "close"}]})


def nested(numbers, content):
    """Protobuf: the content within fields of these numbers, the outermost first. Lengths take two bytes."""
    for number in reversed(numbers):
        content = bytes([number << 3 | 2, len(content) & 127 | 128, len(content) >> 7]) + content
    return content


def protobuf_cursor(user, statements, _):
    response = user.request("POST", "/v3-protobuf/cursor", nested([2], b"".join(nested([1, 2, 1], sql.encode()) for sql in statements)))
    size, second = response.body[:2]    # of the first message, which has the baton
    start = 0 if response.status != 200 else 1 + size if size < 128 else 2 + (size & 127 | second << 7)
    return [types.SimpleNamespace(status=response.status, get=response.get, body=response.body[start:])]


SQL_ROUTES = {
    "protobuf": post("/v3-protobuf/pipeline", lambda statements: b"".join(nested([2, 2, 1, 1], sql.encode()) for sql in statements) + nested([2, 1], b"")),
    "protobuf_cursor": protobuf_cursor,
    "query": post("/db/query"), "strong query": post("/db/query?level=strong"), "execute": post("/db/execute"), "request": post("/db/request?transaction"),
    "csv": get("/db/query?fmt=csv&q={q}"), "as_of": post("/db/query?as_of={first}"), "session": in_a_session, "transaction": in_a_transaction,
    "hrana": pipeline("execute"), "hrana transaction": pipeline("execute", ["BEGIN"], ["COMMIT"]), "describe": pipeline("describe"), "sequence": pipeline("sequence"),
    "cursor": post("/v3/cursor", lambda statements: {"batch": {"steps": [{"stmt": {"sql": sql}} for sql in statements]}}),
    "socket": on_a_socket, "queue": post("/db/execute?queue&wait"),
    "ndjson": get("/db/query?fmt=ndjson&q={q}"), "session URL": at_a_session_url, "analysis": post("/db/sql"),
    "v1 execute": post("/v1/execute", lambda statements: {"stmt": {"sql": statements[0]}}),
    "v1 batch": post("/v1/batch", lambda statements: {"batch": {"steps": [{"stmt": {"sql": sql}} for sql in statements]}}),
    "legacy": post("/", lambda statements: {"statements": statements}),
}
OTHER_ROUTES = {path: get(path) for path in (
    "/db/backup", "/db/backup?fmt=sql", "/db/backup?fmt=sql&tables=secret", "/db/undo?from={first}",
    "/db/foreign-keys/check", "/db/stats", "/info", "/export/0", "/access/me", "/access/export", "/requests")}
OTHER_ROUTES |= {path: post(path, lambda _: b"") for path in ("/db/branches", "/db/pages", "/db/undo?from={first}")}
OTHER_ROUTES |= {path: lambda user, _, __, path=path: [harness.Caller(user.node, user.authorization).request("GET", path)]
                 for path in ("/databases", "/databases/shop", "/databases/other", "/databases/other/db/query?q=SELECT+*+FROM+mine", "/metrics", "/debug/vars")}
# doors.py fails unless it lists every endpoint.
OTHER_ROUTES |= {method + " " + target: lambda user, _, __, request=(method, target, body): [user.request(*request)]
                 for row, method, target, body, _ in doors.DOORS if row != "tx" and not row.startswith(("session", "hrana"))}


def draw(chance):
    statements = chance.choice([*([sql] for sql in READS * 2 + WRITES), *SCRIPTS * 2])
    table = chance.choice(HIDDEN if chance.random() < 0.75 else VISIBLE)
    routes = SQL_ROUTES if chance.random() < 0.85 else OTHER_ROUTES
    name = chance.choice(sorted(routes))
    return name, routes[name], [sql.format(t=table, n=chance.randrange(5)) for sql in statements], chance.random() < 0.3


def differences(c, database, grants, steps, first_table="mine"):
    """Yields each request whose responses differ. Afterwards checks that the user had some access on every SQL route."""
    chance, served = random.Random(c.args.seed), collections.Counter()
    worlds = [World(c, database, random.Random(c.args.seed * 2), database, grants)]
    time.sleep(1)   # The worlds share no time of creation, so one that VOLATILE lacks fails every run.
    worlds.append(World(c, database, random.Random(c.args.seed * 2 + 1), database, grants))
    fixed = [(name, route, ["SELECT * FROM " + first_table], proxied) for name, route in (SQL_ROUTES | OTHER_ROUTES).items() for proxied in (False, True)]
    for name, route, statements, proxied in fixed + [draw(chance) for _ in range(steps)]:
        if name in SQL_ROUTES and chance.random() < 0.06:
            for world in worlds:
                world.change_hidden_rows()
        first, second = ([(r.status, r.get("X-Rq-Error"), VOLATILE.sub(b"", r.body))
                          for r in route(world.user.on(world.proxy) if proxied else world.user, statements, world)] for world in worlds)
        served[name, proxied] += all(status == 200 and b"SQLITE_AUTH" not in body for status, _, body in first)
        if first != second:
            yield "%s%s %s: %.600s, but %.600s" % (name, " through the proxy" * proxied, statements, first, second)
    first, second = (world.changes() for world in worlds)
    c.check(len(first) > 3, "the user's changes: %s" % first)
    if first != second:
        yield "/db/changes: %.600s" % (next(pair for pair in itertools.zip_longest(first, second) if pair[0] != pair[1]),)
    unserved = [name for name in [*SQL_ROUTES, "/databases"] if name != "as_of" and not (served[name, False] and served[name, True])]
    c.check(not unserved, "routes that never served the user: %s" % unserved)


def check_hidden(c, database):
    grants = [grant("select,insert,update,delete", database, "mine"), grant("select", database, "my_view"), grant("select", database, "my_words")]
    found = list(differences(c, database, grants, c.args.steps))
    c.check(not found, "%d responses depend on hidden rows: %s" % (len(found), "\n".join(found[:8])))


def hidden_rows_of_the_default_database(c):
    check_hidden(c, "default")


def hidden_rows_of_a_named_database(c):
    check_hidden(c, "shop")


def a_reader_of_the_table_sees_differences(c):
    """Shows that the comparison can fail."""
    found = list(differences(c, "shop", [grant("select,insert,update,delete", "shop", "mine"), grant("select", "shop", "secret")], 0, "secret"))
    routes = {text.split(" ")[0].split(":")[0] for text in found}
    c.check({"query", "csv", "session", "transaction", "hrana", "cursor", "socket", "legacy", "/db/changes", "ndjson", "v1", "protobuf", "protobuf_cursor"} <= routes,
            "only these differ: %s" % routes)


def damage_of_a_hidden_database(c):
    """Its name and the description of its damage need `select` on it. Its owner needs nothing else."""
    root = harness.started(c, users=[harness.FILE_USERS[0], {"username": "*", "perms": ["ready"]}])
    node, number = root.node, root.json("PUT", "/databases/classified")["id"]
    root.json("PUT", "/databases/shop")
    root.within("classified").sql("CREATE TABLE t(v)", "INSERT INTO t VALUES(1)")
    watcher = root.member("watcher", grant("select", "shop"), permissions=["status"])
    owner, neighbor = root.member("owner", grant("select", "classified")), root.member("neighbor", grant("select", "shop"))
    partial = root.member("partial", grant("select", "classified", "t"))
    node.stop()
    flip(pathlib.Path(store_path(node, "databases", number)))
    node.start()
    node.wait_ready(60)
    root.within("classified").request("POST", "/db/query", ["SELECT * FROM t"])
    note = wait_for("the damage", 60, lambda: [d for d in root.json("GET", "/status?key=store.repairs")["databases"] if "problem" in d], 0.1)[0]
    root.json("POST", "/consistency")
    compared = wait_for("the comparison", 60, lambda: root.json("GET", "/consistency")["damaged"], 0.1)
    c.check([d["database"] for d in compared] == ["classified"] and len(watcher.json("GET", "/consistency")["damaged"]) == 1, "compared: %s" % compared)

    paths = ("/status", "/databases/shop/status", "/metrics", "/debug/vars", "/consistency")
    everything = b"".join(watcher.request("GET", path).body for path in paths).decode()
    c.check(not [text for text in ("classified", note["detail"], note["problem"], compared[0]["cause"]) if text in everything], "a reader of the status sees: " + everything)
    c.check('rq_database_damage_found_total{database="id %d"} 1' % number in everything and "database id %d: damaged" % number in everything, "it sees the id")
    c.check(b'rq_database_damage_found_total{database="classified"} 1' in root.request("GET", "/metrics").body, "an administrator sees the name")
    key = "/status?key=store.damage"
    own = owner.within("classified").json("GET", key)
    c.check(own == {name: note[name] for name in ("state", "cause", "detail", "found_timestamp", "found", "repaired")}, "the owner sees %s" % own)
    c.check(neighbor.within("shop").json("GET", key) == {"state": "none"}, "a neighbor sees its own database")
    for who, path in ((neighbor.within("classified"), key), (neighbor, key), (partial.within("classified"), key), (owner.within("classified"), "/status?key=store.repairs")):
        c.check(who.request("GET", path).status in (403, 404), "%s%s is refused" % (who.base, path))
    c.check(b"page" not in watcher.within("classified").request("GET", key).body, "the permission status is not enough")


if __name__ == "__main__":
    parser = cases.arguments(__doc__)
    parser.add_argument("--seed", type=int, default=1)
    parser.add_argument("--steps", type=int, default=600)
    sys.exit(cases.main([hidden_rows_of_the_default_database, hidden_rows_of_a_named_database, a_reader_of_the_table_sees_differences,
                         damage_of_a_hidden_database], cases.Case, parser.parse_args()))
