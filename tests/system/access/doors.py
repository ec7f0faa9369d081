#!/usr/bin/env python3
"""Every route admits a user of the catalog with the privileges that it needs, and names the missing one otherwise."""

import contextlib
import itertools
import json
import os
import pathlib
import re
import signal
import sys

sys.path.insert(0, os.path.join(os.path.dirname(os.path.abspath(__file__)), ".."))
import cases
import rqproxy
from access import streams
from access.harness import ADMIN, ADMIN_PASSWORD, FILE_USERS, Caller, add_node, basic, grant, started, tool
from cluster_nodes import processes, signal_all, wait_for

ID = "00000000-0000-4000-8000-000000000000"
DATABASE_PRIVILEGES = ["select", "insert", "update", "delete", "schema", "past", "branch", "backup", "load"]
PERMISSIONS = ["access", "status", "ready", "ui", "snapshot", "remove", "leader-ops", "promote", "demote"]
READ = ["SELECT 1"]
PIPELINE = {"requests": [{"type": "execute", "stmt": {"sql": "SELECT 1"}}, {"type": "close"}]}
BATCH = {"batch": {"steps": [{"stmt": {"sql": "SELECT 1"}}]}}
ANYBODY, GRANT = "", "any privilege"

# The row of proto/http_routes.h, a request, and what it needs. A request may fail for another reason once it is admitted.
DOORS = [
    ("execute", "POST", "/db/execute", READ, GRANT), ("query", "POST", "/db/query", READ, GRANT),
    ("query", "POST", "/db/query?fmt=csv", READ, GRANT), ("query", "POST", "/db/query?as_of=-1s", READ, "past"),
    ("query", "POST", "/db/query?branch=" + ID, READ, "branch"), ("execute", "POST", "/db/execute?branch=" + ID, READ, "branch"),
    ("request", "POST", "/db/request", READ, GRANT), ("tx", "POST", "/db/tx", READ, GRANT),
    ("session", "POST", "/session", None, GRANT), ("session_end", "DELETE", "/session/0", None, GRANT),
    ("changes", "GET", "/db/changes?once", None, GRANT), ("changes_switch", "PUT", "/db/changes", None, "all"),
    ("all_changes", "GET", "/changes?once", None, "all"),
    ("history", "PUT", "/db/history", None, "all"), ("forget", "POST", "/db/history/forget", None, "all"),
    ("foreign_keys", "GET", "/db/foreign-keys", None, GRANT), ("foreign_keys_switch", "PUT", "/db/foreign-keys", None, "schema"),
    ("foreign_keys_check", "GET", "/db/foreign-keys/check", None, "select"), ("catalog_switch", "DELETE", "/db/concurrent", None, "schema"),
    ("catalog_switch", "PUT", "/db/transactions", {"transactions": "deferred"}, "schema"),
    ("catalog_switch", "DELETE", "/db/read-only", None, "all"), ("restore", "POST", "/db/restore", None, "past load"), ("usage", "GET", "/usage", None, ANYBODY),
    ("branch", "POST", "/db/branches", None, "branch"), ("branch", "POST", "/db/branches?as_of=-1s", None, "past branch"),
    ("branch_list", "GET", "/db/branches", None, "branch"), ("branch_changes", "GET", f"/db/branches/{ID}/changes", None, "branch"),
    ("branch_apply", "POST", f"/db/branches/{ID}/apply", None, "branch load"), ("branch_end", "DELETE", "/db/branches/" + ID, None, "branch"),
    ("undo_look", "GET", "/db/undo?from=1", None, "past"), ("undo", "POST", "/db/undo?from=999999", None, "past load"),
    ("sql", "POST", "/db/sql", READ, ANYBODY),
    *[("hrana_pipeline", "POST", f"/v{n}/pipeline", PIPELINE, GRANT) for n in (2, 3)],
    ("hrana_cursor", "POST", "/v3/cursor", BATCH, GRANT), ("hrana_execute", "POST", "/v1/execute", {"stmt": {"sql": "SELECT 1"}}, GRANT),
    ("hrana_batch", "POST", "/v1/batch", BATCH, GRANT), ("hrana_statements", "POST", "/", {"statements": READ}, GRANT),
    ("hrana_protobuf_pipeline", "POST", "/v3-protobuf/pipeline", b"", GRANT), ("hrana_protobuf_cursor", "POST", "/v3-protobuf/cursor", b"", GRANT),
    ("backup", "GET", "/db/backup", None, "backup"), ("backup", "GET", "/db/backup?fmt=sql&tables=t", None, "backup"),
    ("backup", "GET", "/db/backup?as_of=-1s", None, "past backup"), ("backup", "GET", "/db/backup?branch=" + ID, None, "branch backup"),
    ("archive", "GET", "/backup", None, "all"), ("backup", "GET", "/dump", None, "backup"),
    ("pages", "POST", "/db/pages", b"", "backup"), ("load", "POST", "/db/load", b"DELETE FROM t;", "load"), ("boot", "POST", "/boot", b"x", "load"),
    ("mirrors", "GET", "/mirrors", None, ANYBODY),
    ("stats", "GET", "/db/stats", None, "select status"), ("stats_reset", "DELETE", "/db/stats", None, "all"),
    ("database_list", "GET", "/databases", None, ANYBODY), ("database_show", "GET", "/databases/default", None, GRANT),
    ("database_change", "PUT", "/databases/made", None, "all"), ("database_change", "POST", "/databases/default/fork/copy", None, "all"),
    ("namespaces", "POST", "/v1/namespaces/other/create", {}, "all"),
    ("remove", "DELETE", "/remove", {"id": "nobody"}, "remove"), ("promote", "POST", "/promote", {"id": "nobody"}, "promote"),
    ("demote", "POST", "/demote", {"id": "nobody"}, "demote"),
    ("status", "GET", "/status?key=store.raft", None, "status"), ("nodes", "GET", "/nodes", None, ANYBODY), ("readyz", "GET", "/readyz", None, "ready"),
    ("clock_reset", "POST", "/clock/reset", None, "all"), ("clock_confirm", "POST", "/clock/confirm", None, "all"),
    ("log_jump", "POST", "/log/jump", None, "all"),
    ("snapshot", "POST", "/snapshot", None, "snapshot"), ("reap", "POST", "/reap", None, "snapshot"),
    ("leader", "GET", "/leader", None, "leader-ops"), ("stepdown", "POST", "/leader", b"{", "leader-ops"), ("drain", "DELETE", "/drain", None, "leader-ops"),
    ("comparison", "GET", "/consistency", None, "status"), ("compare", "POST", "/consistency", None, "status snapshot"),
    ("requests", "GET", "/requests", None, "all"), ("licenses", "GET", "/licenses", None, "status"), ("vars", "GET", "/debug/vars", None, "status"),
    ("metrics", "GET", "/metrics", None, "status"), ("console", "GET", "/console/", None, ANYBODY), ("console_rights", "GET", "/console/rights", None, ANYBODY),
    ("embedded_info", "GET", "/info", None, ANYBODY), ("embedded_export", "GET", "/export/1", None, ANYBODY),
    ("access_me", "GET", "/access/me", None, ANYBODY), ("access_check", "GET", "/access/check", None, "access"),
    *[("access_read", "GET", "/access" + path, None, "access") for path in ("", "/users", "/export")],
    *[("access_change", method, "/access" + path, b"{", "access") for method, path in (("PUT", ""), ("POST", "/diff"), ("POST", "/import"), ("POST", "/tokens"))],
    ("requests", "DELETE", "/requests/1", None, "all"), ("database_change", "DELETE", "/databases/absent", None, "all"),
    ("load", "POST", "/db/load?table=t", b"x\n1\n", "load"), ("load", "POST", "/db/load?table=t", b'[{"x":1}]', "load"),
]
OPEN_ROWS = {"hrana_socket", "hrana_version", "console_bare", "server_version", "health", "home", "root"}
ONLY_ADMIN = [{"username": "admin", "password": "the admin's password", "perms": ["all"]}, {"username": "*", "perms": ["ready"]}]
IMPLYING = {"select": {"schema", "load", "past", "branch", "backup"}, "schema": {"load"}}


def refusal(response):
    return response.status, response.get("X-Rq-Error")


def every_route(c):
    with open(os.path.join(cases.ROOT, "proto/http_routes.h")) as f:
        rows = set(re.findall(r"^ +ROW\((\w+), +\"", f.read(), re.M))
    untested = rows - OPEN_ROWS - {door[0] for door in DOORS}
    c.check(not untested, f"endpoints without a case in DOORS: {untested}")

    admin = started(c, users=ONLY_ADMIN)
    admin.sql("CREATE TABLE t(x)")
    admin.json("PUT", "/db/changes")
    members = {}

    def member(words):
        """With these privileges on the database, these permissions, and select on one table."""
        key = tuple(sorted(words))
        if key not in members:
            on_database = [w for w in key if w in DATABASE_PRIVILEGES]
            members[key] = admin.member(f"u{len(members)}", grant("select", table="t"), *[grant(",".join(on_database))] * bool(on_database),
                                        permissions=[w for w in key if w not in DATABASE_PRIVILEGES])
        return members[key]

    admin.json("PUT", "/databases/elsewhere")
    stranger = admin.member("stranger", grant(",".join(DATABASE_PRIVILEGES), database="elsewhere"))
    for _, method, target, body, needs in DOORS:
        words = set(needs.split()) if needs != GRANT else set()
        if target not in ("/readyz", "/access/me"):    # "*" has `ready`
            found = refusal(admin.using(None).request(method, target, body))
            c.check(found == (401, "UNAUTHORIZED"), f"{method} {target} without credentials: {found}")
        # Who has all else lacks this one.
        for word in sorted(words - {"ready"}):
            response = member(set(DATABASE_PRIVILEGES + PERMISSIONS) - {word} - IMPLYING.get(word, set())).request(method, target, body)
            c.check(refusal(response) == (403, "SQLITE_AUTH") and re.search(rf" lacks .*\b{word}\b", response.body.decode()),
                    f"{method} {target} without {word}: {refusal(response)} {response.body[:200]}")
        if needs not in (ANYBODY, "ready"):
            response = stranger.request(method, target, body)
            c.check(refusal(response) == (403, "SQLITE_AUTH"), f"{method} {target} with privileges in another database: {refusal(response)}")
        enough = words | ({"select"} if words & IMPLYING["select"] else set()) | ({"schema"} if "load" in words else set())
        response = member(enough).request(method, target, body)
        c.check(response.status not in (401, 403) and b"not authorized" not in response.body[:300],
                f"{method} {target} with {sorted(enough)}: {refusal(response)} {response.body[:200]}")

    said = json.loads(stranger.request("POST", "/v2/pipeline", PIPELINE).body)
    c.check(said == {"message": "user stranger lacks any privilege in the database default", "code": "SQLITE_AUTH"}, f"for libSQL's clients: {said}")
    said = streams.hello(stranger)[1]
    c.check(said["type"] == "hello_error" and said["error"]["code"] == "SQLITE_AUTH", f"a WebSocket: {said}")
    names = [d["name"] for d in stranger.json("GET", "/databases")["databases"]]
    c.check(names == ["elsewhere"], f"the list of databases: {names}")
    admin.json("POST", "/access/roles/stranger/revoke", grant(",".join(DATABASE_PRIVILEGES), database="elsewhere"))
    admin.json("POST", "/access/roles/stranger/grant", grant("select", "elsewhere", "t"))
    sizes = ["bytes" in found for who in (stranger, admin) for found in (who.json("GET", "/databases")["databases"][-1], who.json("GET", "/databases/elsewhere"))]
    c.check(sizes == [False, False, True, True], f"the size of a database with hidden tables: {sizes}")
    session = member({"ui"}).json("GET", "/console/session")
    c.check(session["users"] and session["user"].startswith("u") and [k for k, v in session["may"].items() if v] == ["query", "ready"], f"the console: {session}")
    c.check(member({"ui"}).request("GET", "/console/figures/0").status == 403, "the console's charts without status")


def statements(c, through_proxy=False):
    admin = started(c)
    node = rqproxy.started(c, [admin.node]) if through_proxy else admin.node
    admin.json("PUT", "/databases/shop")
    shop = admin.within("shop")
    shop.sql("CREATE TABLE t(x)", "CREATE TABLE secret(x)", "INSERT INTO secret VALUES('hidden')")
    alice = admin.member("alice", grant("select,insert", "shop", "t"), audit=True).within("shop").on(node)
    reader = admin.member("reader", grant("select", "shop", "t")).within("shop").on(node)

    def through_tx(who, sql):
        name = who.json("POST", "/db/tx")["transaction"]
        step = who.request("POST", "/db/tx/" + name, [sql]).body
        return step + who.request("POST", f"/db/tx/{name}/commit").body

    def through_session(who, sql):
        path = "/session/" + who.json("POST", "/session")["session"] + "/"
        return who.request("POST", path + "db/request", ["BEGIN", sql, "COMMIT"]).body

    def pipeline(who, *texts):
        return who.request("POST", "/v2/pipeline", {"requests": [{"type": "execute", "stmt": {"sql": t}} for t in texts] + [{"type": "close"}]},
                           {"Idempotency-Key": os.urandom(8).hex()}).body

    routes = {
        "execute": lambda who, sql: who.request("POST", "/db/execute", [sql]).body,
        "execute with a key": lambda who, sql: who.request("POST", "/db/execute", [sql], {"Idempotency-Key": os.urandom(8).hex()}).body,
        "request": lambda who, sql: who.request("POST", "/db/request", [sql]).body,
        "session text": lambda who, sql: who.request("POST", "/db/request?session=", [sql]).body,
        "queue": lambda who, sql: who.request("POST", "/db/execute?queue&wait", [sql]).body,
        "tx": through_tx, "session URL": through_session, "pipeline": pipeline,
        "pipeline with a transaction": lambda who, sql: pipeline(who, "BEGIN", sql, "COMMIT"),
        "socket": lambda who, sql: json.dumps(streams.run(streams.opened(who), sql)).encode(),
    }
    for count, (name, send) in enumerate(routes.items(), 1):
        said = send(alice, "INSERT INTO t VALUES(1)")
        c.check(b'"error"' not in said and b"SQLITE" not in said, f"{name}, allowed: {said}")
        said = send(alice, "INSERT INTO t SELECT * FROM secret")
        c.check(b"SQLITE_AUTH" in said and b"privilege select" in said, f"{name}, a hidden table: {said}")
        said = send(reader, "INSERT INTO t VALUES(2)")
        c.check(b"privilege to write (insert, update or delete)" in said if name == "queue" else b"SQLITE_AUTH" in said and b"privilege insert" in said, f"{name}, read-only: {said}")
        c.check(shop.rows("SELECT x FROM t") == [(1,)] * count, f"{name}: {shop.rows('SELECT x FROM t')}")
    for params in ("level=none", "level=weak", "level=strong", "fmt=csv", "fmt=ndjson"):
        said = reader.request("POST", "/db/query?" + params, ["SELECT * FROM secret"]).body
        c.check(b"hidden" not in said and b"privilege select" in said, f"a query with {params}: {said}")
    for name, count in (("alice", len(routes)), ("reader", len(routes) + 5)):
        wait_for(f"a record of each denial to {name}", 30, lambda name=name, count=count: admin.node.log().count("Denied to " + name) >= count)
    found = len(re.findall("Statement of alice.* from 127.*FROM secret", admin.node.log()))
    c.check(found >= len(routes), f"{found} of {len(routes)} audited statements are logged with the client's address")
    found = len(re.findall("Denied to reader.* from 127", admin.node.log()))
    c.check(found == len(routes) + 5, f"{found} denials are logged with the client's address")

    # The gateway still has the number of the first database with this name.
    admin.json("DELETE", "/databases/shop")
    admin.json("PUT", "/databases/shop")
    c.check(refusal(alice.request("POST", "/db/query", READ)) == (403, "SQLITE_AUTH"), "grants pass to a new database of the same name")
    admin.json("POST", "/access/roles/alice/grant", grant("schema", "shop"))
    c.check(alice.denied("CREATE TABLE t(x)") is None, "a grant in the new database")


def statements_through_the_proxy(c):
    statements(c, through_proxy=True)


def statistics_are_not_public(c):
    admin = started(c, enable=False, users=[*FILE_USERS, {"username": "monitor", "password": "p", "perms": []}])
    c.check(admin.using(None).request("GET", "/db/stats").status == 200, "before access control is enabled")
    admin.json("PUT", "/access")
    callers = (admin.using(None), admin.using(basic("monitor", "wrong")), admin.using(basic("monitor", "p")), admin.member("alice", grant("select", table="t")))
    found = [who.request("GET", "/db/stats").status for who in callers]
    c.check(found == [401, 401, 200, 403], f'"*" has status: {found}')


def the_status_of_a_database_needs_select(c):
    public = started(c)
    public.json("PUT", "/databases/shop")
    store = public.using(None).within("shop").json("GET", "/status")["store"]
    c.check("changes" not in store and "needs a user" in store["sqlite3"]["error"], f'"*" has status: {list(store)}')
    admin = started(c, users=[FILE_USERS[0], {"username": "*", "perms": ["ready"]}, {"username": "monitor", "password": "p", "perms": ["status"]}])
    admin.json("PUT", "/databases/shop")
    for name, who, sees in (("a user of the file", admin.using(basic("monitor", "p")), True),
                            ("select", admin.member("alice", grant("select", "shop"), permissions=["status"]), True),
                            ("select elsewhere", admin.member("bob", grant("select"), permissions=["status"]), False),
                            ("one table", admin.member("carol", grant("select", "shop", "t"), permissions=["status"]), False)):
        store = who.within("shop").json("GET", "/status")["store"]
        shown = {"changes", "history", "space", "foreign_keys", "db_conf", "named_database"} & set(store)
        c.check(len(shown) == 5 * sees and ("db_size" in store["sqlite3"]) == sees and "raft" in store,
                f"{name}: {shown}, {store['sqlite3'].get('error')}")


def an_owner_sees_no_other_tenant(c):
    admin = started(c, users=ONLY_ADMIN)
    for name in ("shop", "blog"):
        admin.json("PUT", "/databases/" + name)
    owner, nobody = admin.member("shop", grant("schema,load", "shop")), admin.member("nobody")
    proxy = rqproxy.started(c, [admin.node], "-database", "shop")
    for where, who, named in (("the node", owner, False), ("the base URL", owner.within("shop"), True), ("the proxy", owner.on(proxy), True)):
        found = who.json("GET", "/status")
        store = found["store"]
        c.check(set(found) == {"reduced", "build", "services", "store"} and set(found["services"]) == {"links"} and store["leader"]["node_id"] == "n1"
                and set(store) == {"node_id", "addr", "leader", "ready"} | ({"database_name"} if named else set()), f"/status at {where}: {found}")
        node = who.json("GET", "/nodes")["n1"]
        c.check(set(node) == {"id", "api_addr", "addr", "version", "voter", "reachable", "leader", "time", "time_s"} and node["leader"]
                and node["api_addr"].endswith(who.node.address()), f"/nodes at {where}: {node}")
        found = [who.request("GET", path).status for path in ("/", "/console", "/console/", "/console/?database=shop", "/console/rights", "/console/figures/0")]
        c.check(found == [302, 301, 200, 200, 200, 403], f"the console at {where}: {found}")
        session = who.json("GET", "/console/session")
        c.check(session["user"] == "shop" and not session["may"]["status"] and session.get("database") == ("shop" if who.node is proxy else None),
                f"the console's session at {where}: {session}")
    for who, path in (*itertools.product([nobody], ("/status", "/nodes", "/console/")), *itertools.product([owner.within("blog")], ("/status", "/nodes")),
                      *itertools.product([owner], ("/status?key=store.all_databases", "/metrics", "/debug/vars"))):
        c.check(refusal(who.request("GET", path)) == (403, "SQLITE_AUTH"), f"{who.base}{path} was not refused")
    with open(os.path.join(admin.node.work_dir, "rows.csv"), "w") as f:
        f.write("x\n1\n")
    done = tool(c, admin.node, "rqsql", "--database", "shop", ".import rows.csv t", env={"RQSQL_TOKEN": owner.token})
    c.check(done.returncode == 0 and owner.within("shop").rows("SELECT count(*) FROM t") == [(1,)], f".import: {done.stderr}")
    for command in (("rqctl", "status"), ("rqsql", "--database", "shop", ".sysdump dump.txt")):
        done = tool(c, admin.node, *command, env={"RQSQL_TOKEN": owner.token})
        c.check(done.returncode != 0 and done.stdout == "" and "permission status (403)" in done.stderr, f"{command}: {done.stdout} {done.stderr}")


def who_sees_a_full_database(c):
    admin = started(c, users=ONLY_ADMIN)
    for name, size in (("shop", 920_000), ("wiki", 1_500_000), ("blog", 500_000)):
        admin.json("PUT", "/databases/" + name, {"size_limit": 1_000_000})
        admin.within(name).sql(f"CREATE TABLE t AS SELECT zeroblob({size}) AS v")
    watcher = admin.member("watcher", grant("select", "wiki"), permissions=["status"])
    wait_for("the alarm", 60, lambda: b"database_near_limit" in watcher.request("GET", "/status?key=alarms").body)
    wait_for("both databases", 60, lambda: b"databases shop, wiki:" in admin.request("GET", "/status?key=alarms").body)
    for path in ("/status", "/metrics", "/debug/vars", "/nodes", "/readyz"):
        c.check(b"shop" not in watcher.request("GET", path).body, path + " hides the name of another tenant's database")
    for env, names in ((None, "shop, wiki"), ({"RQSQL_TOKEN": watcher.token}, "id %d, wiki" % admin.json("GET", "/databases/shop")["id"])):
        done = tool(c, admin.node, "rqctl", "status", env=env)
        c.check(f"databases {names}: at least 90 % of the size limit is used\n" in done.stdout and ("shop" in done.stdout + done.stderr) == ("shop" in names),
                f"rqctl status names {names}: {done.stdout} {done.stderr}")


def changes(c):
    admin = started(c)
    admin.json("PUT", "/db/changes")
    admin.sql("CREATE TABLE t(x)", "CREATE TABLE secret(x DEFAULT 'hidden')")
    alice, all_tables = admin.member("alice", grant("select", table="t")), admin.member("bob", grant("select"))
    admin.sql("INSERT INTO secret VALUES('hidden')", "INSERT INTO t VALUES(1)")
    for form in ("", "&fmt=sse", "&row_ids_only"):
        text = alice.request("GET", "/db/changes?from=0&once" + form).body.decode()
        c.check('"table":"t"' in text and '{"op":"SCHEMA"}' in text and not re.search("secret|hidden|sequence", text), f"filtered{form}: {text}")
    text = all_tables.request("GET", "/db/changes?from=0&once").body.decode()
    c.check("CREATE TABLE secret" in text and '"table":"secret"' in text, f"with select on the database: {text}")
    response = alice.request("GET", "/db/changes?once&tables=t,secret")
    c.check(refusal(response) == (403, "SQLITE_AUTH") and b"select on the table secret" in response.body, f"a hidden table by name: {response.body}")
    response = admin.member("writer", grant("insert")).request("GET", "/db/changes?once")
    c.check(refusal(response) == (403, "SQLITE_AUTH"), f"without select: {refusal(response)}")

    stream = streams.Download(alice, "/db/changes")
    admin.json("POST", "/access/roles/alice/grant", grant("select", table="secret"))
    admin.sql("INSERT INTO secret VALUES('granted')")
    c.check(stream.next_line()["events"][0]["after"] == {"x": "granted"}, "an open stream gets a table that was granted")
    proxied, listed = streams.Download(alice.on(rqproxy.started(c, [admin.node])), "/db/changes"), streams.Download(alice, "/db/changes?tables=t")
    for action in ("grant", "revoke"):
        admin.json("POST", "/access/roles/alice/" + action, grant("insert", table="t"))
    admin.sql("INSERT INTO t VALUES(2)")
    c.check(all("events" in s.next_line() for s in (stream, proxied, listed)), "open streams after the loss of another privilege")
    admin.json("POST", "/access/roles/alice/revoke", grant("select", table="secret"))
    admin.sql("INSERT INTO secret VALUES('revoked')", "INSERT INTO t VALUES(3)")
    for name, s in (("at a node", stream), ("through the proxy", proxied)):
        line = s.next_line()
        c.check(line.get("code") == "SQLITE_AUTH" and "was revoked" in line["error"] and s.rest() == [], f"a stream {name} loses a table: {line}")
    c.check([e["after"] for e in listed.next_line()["events"]] == [{"x": 3}], "a stream that lists only another table")
    admin.json("POST", "/access/roles/alice/revoke", grant("select", table="t"))
    rest = listed.rest()
    c.check([line.get("code") for line in rest] == ["SQLITE_AUTH"], f"the end of the stream: {rest}")


def a_revocation_while_the_proxy_resumes_a_stream(c):
    admin = started(c)
    admin.json("PUT", "/db/changes")
    admin.sql("CREATE TABLE t(x)")
    proxy = rqproxy.started(c, [admin.node])
    loser, keeper = (streams.Download(admin.member(name, grant("select", table="t"), grant("select", table="u")).on(proxy), "/db/changes")
                     for name in ("loser", "keeper"))
    signal_all(processes(proxy, "all"), signal.SIGSTOP)
    try:
        admin.node.stop()
        admin.node.start()
        admin.node.wait_ready(60)
        admin.json("POST", "/access/roles/loser/revoke", grant("select", table="u"))
        admin.sql("INSERT INTO t VALUES(1)")
    finally:
        signal_all(processes(proxy, "all"), signal.SIGCONT)
    found = [loser.next_line(), keeper.next_line()]
    c.check(found[0].get("code") == "SQLITE_AUTH" and "events" in found[1], f"the next lines: {found}")


def changes_of_the_schema_and_of_virtual_tables(c):
    admin = started(c)
    admin.json("PUT", "/db/changes")
    alice = admin.member("alice", *(grant("select", table=name) for name in ("t", 'q"t', "v", "words", "boxes", "plain")))

    def events_of(*statements, params=""):
        index = admin.sql(*statements, params="raft_index")["raft_index"]
        lines = alice.request("GET", f"/db/changes?once&from={index}&min_index={index}{params}").body.splitlines()
        return [event for line in lines for event in json.loads(line)["events"]]

    for sql, table in (("CREATE TABLE IF NOT EXISTS main.T(x)", "T"), ('CREATE TABLE "q""t"(x)', 'q"t'), ("ALTER TABLE [t] ADD COLUMN y", "t"),
                       ("ALTER TABLE t ALTER COLUMN y TO y TEXT", "t"), ('CREATE UNIQUE INDEX "on" ON t(x)', "t"), ("CREATE VIEW v AS SELECT 1", "v"),
                       ("CREATE TRIGGER g AFTER UPDATE OF x ON t BEGIN SELECT 1; END", "t"), ("DROP VIEW IF EXISTS v", "v"), ("DROP TABLE t", "t"),
                       ("CREATE VIRTUAL TABLE words USING fts5(body)", "words"), ("CREATE VIRTUAL TABLE boxes USING rtree(id, a, b)", "boxes"),
                       ("CREATE TABLE secret(t)", None), ("CREATE INDEX t ON secret(t)", None), ("DROP INDEX t", None),
                       ("CREATE TRIGGER v AFTER INSERT ON secret BEGIN SELECT 1; END", None), ("CREATE TABLE plain_data(x)", None),
                       ("CREATE VIRTUAL TABLE words_more USING fts5(body)", None), ("ALTER TABLE secret RENAME t TO v", None)):
        found = [event for event in events_of("/* hidden */ " + sql) if event["op"] == "SCHEMA"]
        c.check(found == [{"op": "SCHEMA", "table": table, "sql": sql} if table else {"op": "SCHEMA"}], f"{sql}: {found}")
    found = events_of("ALTER TABLE secret RENAME TO t")
    c.check(found == [{"op": "RELOAD", "table": "t"}], f"a hidden table gets a granted name: {found}")

    writes = ("INSERT INTO words VALUES('word')", "INSERT INTO boxes VALUES(1, 2, 3)", "INSERT INTO words_more VALUES('hidden')", "INSERT INTO plain_data VALUES('hidden')")
    found = events_of(*writes)
    tables = {event["table"] for event in found}
    c.check({"words_content", "boxes_rowid"} <= tables and not re.search("words_more|plain|hidden", str(found)), f"shadow tables: {tables}")
    tables = {event["table"].split("_")[0] for event in events_of(writes[0], "DELETE FROM boxes", params="&tables=words")}
    c.check(tables == {"words"}, f"a virtual table in `tables`: {tables}")


def ownership(c, through_proxy=False):
    admin = started(c, flags=["-transaction-idle-timeout", "1h"])
    admin = admin.on(rqproxy.started(c, [admin.node])) if through_proxy else admin
    admin.sql("CREATE TABLE t(x)")
    alice, bob = (admin.member(name, grant("schema,branch,load")) for name in ("alice", "bob"))
    again = alice.using("Bearer " + admin.new_token("alice")["token"])

    key = {"Idempotency-Key": "k"}
    first = alice.json("POST", "/db/execute", ["INSERT INTO t VALUES('mine') RETURNING x"], key)
    c.check(again.json("POST", "/db/execute", ["INSERT INTO t VALUES('mine') RETURNING x"], key) == first, "a key, with another token of its user")
    c.check(b"mine" not in bob.request("POST", "/db/execute", ["INSERT INTO t VALUES(1)"], key).body, "a key of another user")

    name = alice.json("POST", "/db/tx", ["INSERT INTO t VALUES('tx')"])["transaction"]
    found = [bob.request(method, "/db/tx/" + name + end, body).status
             for method, end, body in (("POST", "", ["SELECT * FROM t"]), ("DELETE", "", None), ("POST", "/commit?timeout=2s", None))]
    c.check(found[0] == 404 and found[2] != 200, f"a transaction of another user: {found}")
    again.json("POST", f"/db/tx/{name}/commit")

    def pipeline(who, baton, sql):
        return who.request("POST", "/v2/pipeline", {"baton": baton, "requests": [{"type": "execute", "stmt": {"sql": sql}}]})

    baton = json.loads(pipeline(alice, None, "BEGIN").body)["baton"]
    baton = json.loads(pipeline(alice, baton, "INSERT INTO t VALUES('baton')").body)["baton"]
    c.check(b'"rows"' not in pipeline(bob, baton, "SELECT * FROM t").body, "a baton of another user")
    for sql in ("ROLLBACK", "COMMIT"):
        pipeline(bob, baton, sql)
    pipeline(alice if through_proxy else again, baton, "COMMIT")    # the proxy binds a baton to its token
    kept = admin.rows("SELECT x FROM t WHERE x IN ('tx', 'baton') ORDER BY x")
    c.check(kept == [("baton",), ("tx",)], f"what their own user has committed: {kept}")

    path = alice.json("POST", "/session")["path"]
    c.check([who.request("POST", path + "db/query", READ).status for who in (bob, admin, again)] == [404, 404, 200], "a session URL")

    text = alice.json("POST", "/db/request?session=", ["CREATE TEMP TABLE own AS SELECT 'private'"])["session"]
    found = [b"private" in who.request("POST", "/db/query?session=" + text, ["SELECT * FROM own"]).body for who in (bob, again)]
    c.check(found == [False, True], f"the temporary tables of a session: {found}")

    branch = alice.json("POST", "/db/branches")["branch"]
    alice.sql("INSERT INTO t VALUES('draft')", params="branch=" + branch)
    for method, target, body in (("POST", "/db/query?branch=" + branch, ["SELECT * FROM t"]), ("GET", f"/db/branches/{branch}/changes", None),
                                 ("DELETE", "/db/branches/" + branch, None)):
        response = bob.request(method, target, body)
        c.check(response.status == 404, f"{method} {target} of another user: {response.status} {response.body}")
    found = [[b["branch"] for b in who.json("GET", "/db/branches")["branches"]] for who in (bob, again)]
    c.check(found == [[], [branch]], f"the lists of another user and of its own: {found}")
    c.check(bob.request("POST", f"/db/branches/{branch}/apply").status == 404, "another user applies a branch")
    c.check(b"draft" in again.request("GET", f"/db/branches/{branch}/changes").body, "the changes of a branch, for its user")
    again.json("POST", f"/db/branches/{branch}/apply")
    c.check(admin.rows("SELECT count(*) FROM t WHERE x = 'draft'") == [(1,)], "its own user applies it")


def owners_through_the_proxy(c):
    ownership(c, through_proxy=True)


def shared_connections(c):
    """Users take turns on one connection, and select the database in each way. The proxy's own user may do everything."""
    admin = started(c, flags=["-http-database-domain", "db.test"])
    password = pathlib.Path(admin.node.work_dir, "password")
    password.touch(0o600)
    password.write_text(ADMIN_PASSWORD)
    proxy = rqproxy.started(c, [admin.node], "-database-domain", "db.test", "-user", ADMIN, "-password-file", str(password))
    admin.json("PUT", "/databases/shop")
    admin.within("shop").sql("CREATE TABLE t AS SELECT 'private' AS x")
    users = [admin.member("alice", grant("schema,backup", "shop")), admin.member("bob", grant("schema,backup")), admin.using(None)]
    selections = [("/databases/shop", {}), ("", {"X-Namespace": "shop"}), ("", {"X-Namespace-Bin": "c2hvcA"}), ("", {"X-Forwarded-Host": "shop.db.test"})]
    requests = [("POST", "/db/request", '["UPDATE t SET x = x RETURNING x"]'), ("POST", "/v2/pipeline", json.dumps(PIPELINE).replace("1", "x FROM t")), ("GET", "/dump", None)]
    for node in (admin.node, proxy):
        client = node.client()
        for (base, selection), (method, path, body) in itertools.product(selections, requests):
            headers = {**selection, **({"Idempotency-Key": path} if body else {})}
            responses = [client.request(method, base + path, body, {**headers, **({"Authorization": who.authorization} if who.authorization else {})}) for who in users]
            found = [(response.status, b"private" in response.body) for response in responses]
            c.check(found == [(200, True), (403, False), (401, False)], f"{node.node_id}, {base}{path} with {selection}: {found}")


def monitoring_shows_no_rows(c):
    admin = started(c, users=ONLY_ADMIN, flags=["-transaction-idle-timeout", "1h"])
    admin.json("PUT", "/databases/shop")
    for owner in (admin, admin.within("shop")):
        owner.sql("CREATE TABLE classified(x UNIQUE)", "INSERT INTO classified VALUES('classified')")
        owner.request("POST", "/db/execute?queue&wait", ["SELECT json_extract('{}', x) FROM classified", "INSERT INTO classified SELECT * FROM classified"])
        owner.request("POST", "/db/load?table=classified", b"x\nclassified\n")
        owner.json("POST", "/db/tx", ["SELECT * FROM classified"])
    monitor = admin.member("monitor", permissions=["status", "ui"])
    for target in ("/status", "/databases/shop/status", "/metrics", "/debug/vars", "/consistency", "/nodes", "/databases", "/console/figures/0"):
        response = monitor.request("GET", target)
        found = re.findall(rb".{0,150}classified", response.body)
        c.check(response.status == 200 and not found, f"{target}: {response.status} {found}")


def downloads(c):
    admin = started(c)
    admin.sql("CREATE TABLE t(x)", "CREATE TABLE other(x)", "INSERT INTO t SELECT zeroblob(1000000) FROM json_each('[" + ",".join("1" * 12) + "]')")
    admin.user("carol", password="a password")
    for target in ("/db/backup", "/db/backup?fmt=sql&tables=other", "/status", "/databases", "/debug/vars", "/access/export"):
        c.check(not re.search(rb"\$(y|2b|6)\$", admin.request("GET", target).body), f"a hash in {target}")

    for i, (target, revoked) in enumerate((("/db/backup", "backup"), ("/db/query?fmt=csv&q=SELECT+*+FROM+t", "select"))):
        who = admin.member(f"u{i}", grant("select,backup"), grant("insert", table="other"))
        whole = streams.Download(who, target, "1.1")
        admin.json("POST", f"/access/roles/u{i}/grant", grant("delete"))
        c.check(whole.status == 200 and not whole.is_cut(), f"{target} after a grant")
        cut = streams.Download(who, target, "1.1")
        admin.json("POST", f"/access/roles/u{i}/revoke", grant(revoked))
        c.check(cut.status == 200 and cut.is_cut(), f"{target} continues without {revoked}")


def a_proxied_download_is_cut(c):
    admin = started(c)
    admin.sql("CREATE TABLE t(x)", "INSERT INTO t SELECT zeroblob(1000000) FROM json_each('%s')" % ([0] * 60))    # more than both connections buffer
    proxy = rqproxy.started(c, [admin.node])
    for i, target in enumerate(("/db/backup", "/dump", "/db/query?fmt=csv&q=SELECT+x,x+FROM+t")):
        who = admin.member(f"u{i}", grant("select,backup"))
        download = streams.Download(who.on(proxy), target, "1.1")
        admin.json("DELETE", "/access/tokens/" + who.token_id)
        c.check(download.status == 200 and download.is_cut(), f"{target} continues with a revoked token")


def audit(c):
    admin = started(c)
    node = admin.node
    admin.sql("CREATE TABLE t(x)")
    watched, plain = admin.member("watched", grant("select,insert"), audit=True), admin.member("plain", grant("select"))
    watched.sql("INSERT INTO t VALUES('a value')", ["INSERT INTO t VALUES(?) -- a comment", "a parameter"])
    watched.sql("INSERT INTO t(x) VALUES(4711)", params="queue&wait")
    streams.run(streams.opened(watched), "SELECT x AS socket FROM t WHERE x = 'a value'")
    plain.rows("SELECT x AS unwatched FROM t")
    plain.denied("DELETE FROM t")
    plain.request("GET", "/db/backup")
    admin.user("carol", password="a password")
    admin.member("boss", permissions=["snapshot"]).request("POST", "/snapshot")
    c.check(node.log_says("boss requested POST /snapshot"), "a record is missing in the log")
    log = node.log()
    for shape in ("INSERT INTO t VALUES(?)", "INSERT INTO t(x) VALUES(?)", "SELECT x AS socket FROM t WHERE x = ?"):
        c.check(re.search(rf"Statement of watched \(token {watched.token_id}\).* in the database default: {re.escape(shape)}", log), f"no record of {shape}")
    for text in ("a value", "a parameter", "a comment", "VALUES(4711)", "unwatched", "a password", watched.token, plain.token):
        c.check(text not in log, f"the journal has {text}")
    for privilege in ("delete", "backup"):
        c.check(re.search(rf"Denied to plain \(token {plain.token_id}\) from 127.*lacks the privilege {privilege}", log), f"no denial of {privilege}")


def a_flood_of_denials_hides_no_other(c):
    admin = started(c, users=[*FILE_USERS, *({"username": name, "password": "p", "perms": []} for name in ("loud", "calm"))])
    node = admin.node
    callers = {"noisy": admin.member("noisy"), "loud": admin.using(basic("loud", "p")), "quiet": admin.member("quiet"), "calm": admin.using(basic("calm", "p"))}
    sent = {"noisy": 200, "loud": 200, "quiet": 3, "calm": 3}
    for name, who in callers.items():
        for _ in range(sent[name]):
            who.request("POST", "/db/query", READ)
    c.check(node.log_says("further denials of loud"), "a record is missing in the log")
    node.stop()     # a slow run has begun a second window
    for name, count in sent.items():
        logged = len(re.findall(f"user {name} lacks", node.log()))
        suppressed = sum(map(int, re.findall(rf"Suppressed (\d+) further denials of {name}", node.log())))
        c.check(logged + suppressed == count and (suppressed > 0) == (count > 30), f"{name}: {logged} logged, {suppressed} suppressed")


def every_change_is_logged(c):
    """Also with a high log level, and while nobody reads the log."""
    node = add_node(c, "n1", "-log-level", "warning")
    node.stop()
    os.remove(node.log_path)
    os.mkfifo(node.log_path)
    reader = os.open(node.log_path, os.O_RDONLY | os.O_NONBLOCK)
    node.start()
    os.remove(node.log_path)
    open(node.log_path, "w").close()
    node.wait_ready(60)
    admin = Caller(node, basic(ADMIN, ADMIN_PASSWORD))
    admin.json("PUT", "/access")
    users = [{"name": f"user{i}", "roles": []} for i in range(3000)]    # far more than a pipe holds
    admin.json("POST", "/access/import", {**admin.json("GET", "/access/export"), "users": users})
    admin.user("user3000")
    log = bytearray()

    def has_the_last():
        with contextlib.suppress(BlockingIOError):
            log.extend(os.read(reader, 1 << 20))
        return re.search(rb"Access change .*user3000", log)
    wait_for("the last record", 60, has_the_last, 0.01)
    os.close(reader)
    found = [int(number) for number in re.findall(rb"Access change .*user(\d+)", log)]
    c.check(sorted(found) == list(range(3001)), f"{len(found)} of 3001 changes are logged")


TESTS = [every_route, statements, statements_through_the_proxy, statistics_are_not_public, the_status_of_a_database_needs_select, changes,
         an_owner_sees_no_other_tenant, who_sees_a_full_database,
         a_revocation_while_the_proxy_resumes_a_stream, changes_of_the_schema_and_of_virtual_tables, ownership, downloads, audit,
         owners_through_the_proxy, shared_connections, monitoring_shows_no_rows, a_proxied_download_is_cut,
         a_flood_of_denials_hides_no_other, every_change_is_logged]

if __name__ == "__main__":
    sys.exit(cases.main(TESTS, cases.Case, cases.arguments(__doc__).parse_args()))
