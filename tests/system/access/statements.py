#!/usr/bin/env python3
"""The privileges of SQL on real nodes: what the gateway handles itself, and random SQL with random grants on three replicas."""

import json
import os
import random
import sys

sys.path.insert(0, os.path.join(os.path.dirname(os.path.abspath(__file__)), ".."))
import cases
from access import streams
from access.harness import grant, started
from cluster_nodes import led, wait_for

SWITCHES = ["PRAGMA foreign_keys=0", "PRAGMA foreign_keys = OFF", "PRAGMA ignore_check_constraints=1", "PRAGMA legacy_alter_table=ON"]
VIOLATIONS = ["INSERT INTO child VALUES(9)", "INSERT INTO checked VALUES(-1)"]


def pipeline(who, *texts):
    requests = [{"type": "execute", "stmt": {"sql": text}} for text in texts] + [{"type": "close"}]
    return who.json("POST", "/v2/pipeline", {"requests": requests})["results"][:-1]


def constraints_stay_on(c):
    admin = started(c, flags=["-fk"])
    admin.sql("CREATE TABLE parent(k INTEGER PRIMARY KEY)", "CREATE TABLE child(k REFERENCES parent)", "CREATE TABLE checked(k CHECK(k > 0))")
    app, migrator = admin.member("app", grant("select,insert")), admin.member("migrator", grant("schema"))

    def in_session(who, texts):
        path = who.json("POST", "/session")["path"]
        return [who.json("POST", path + "db/request", [text])["results"][0] for text in texts]

    def on_socket(who, texts):
        socket = streams.opened(who)
        return [streams.run(socket, text) for text in texts]

    routes = {
        "execute": lambda who, texts: who.json("POST", "/db/execute?transaction=false", texts)["results"],
        "request": lambda who, texts: who.json("POST", "/db/request?transaction=false", texts)["results"],
        "session text": lambda who, texts: who.json("POST", "/db/request?transaction=false&session=", texts)["results"],
        "session URL": in_session, "socket": on_socket,
        "pipeline": lambda who, texts: pipeline(who, *texts),
        "transaction": lambda who, texts: pipeline(who, "BEGIN", *texts, "COMMIT")[1:-1],
    }
    for name, send in routes.items():
        for switch in SWITCHES[:2]:
            first, *rest = map(json.dumps, send(app, [switch, *VIOLATIONS]))
            c.check("error" not in first and "SQLITE_" not in first, f"{name}, {switch}: {first}")
            c.check(len(rest) == 2 and all("SQLITE_AUTH" in text and "privilege schema" in text for text in rest), f"{name}, after {switch}: {rest}")
        for switch in SWITCHES[2:]:
            first, *rest = map(json.dumps, send(app, [switch, *VIOLATIONS]))
            c.check("SQLITE_AUTH" in first and "privilege schema" in first, f"{name}, {switch}: {first}")
            c.check(len(rest) == 2 and all("constraint failed" in text for text in rest), f"{name}, after {switch}: {rest}")
        c.check("error" not in json.dumps(send(app, ["PRAGMA foreign_keys=ON", "SELECT 1"])), f"{name}: switching foreign keys on")
        said = json.dumps(send(migrator, [SWITCHES[0], SWITCHES[2], *VIOLATIONS]))
        c.check("error" not in said and "SQLITE_" not in said, f"{name}, with schema: {said}")

    state = migrator.json("POST", "/db/request?session=", [SWITCHES[0]])["session"]
    said = app.json("POST", "/db/request?session=" + state, VIOLATIONS[:1])["results"][0]
    c.check(said.get("code") == "SQLITE_AUTH", f"the session state of another user: {said}")
    c.check(admin.rows("SELECT count(*) FROM child") == [(len(routes),)], "only the migrator has left violations")


def migrate(who, sql):
    """Sends the batch of libSQL's migrate(). Returns the code of each step's error, or None."""
    def after(step, is_ok=True):
        return {"type": "ok", "step": step} if is_ok else {"type": "not", "cond": after(step)}
    steps = [("PRAGMA foreign_keys=off", None), ("BEGIN DEFERRED", None), (sql, after(1)), ("COMMIT", after(2)), ("ROLLBACK", after(3, False)),
             ("PRAGMA foreign_keys=on", None)]
    batch = {"steps": [{"stmt": {"sql": text}, "condition": condition} for text, condition in steps]}
    result = who.json("POST", "/v3/pipeline", {"requests": [{"type": "batch", "batch": batch}, {"type": "close"}]})["results"][0]
    return [error and error["code"] for error in result["response"]["result"]["step_errors"]]


def a_migration_fails_only_if_nothing_is_committed(c):
    """The client throws the error of either pragma, whatever has become of the transaction."""
    admin = started(c, flags=["-fk=false"])
    admin.sql("CREATE TABLE t(x)")
    app = admin.member("app", grant("select,insert", table="t"))
    found = migrate(app, "INSERT INTO t VALUES('not enforced')")
    c.check(found == [None] * 6, f"where the pragma changes nothing: {found}")
    state = app.json("POST", "/db/request?session=", [SWITCHES[0], "INSERT INTO t VALUES('session')"])["session"]
    admin.json("PUT", "/db/foreign-keys")
    found = migrate(app, "INSERT INTO t VALUES('enforced')")
    c.check(found == [None, None, "SQLITE_AUTH", None, None, None], f"where foreign keys are enforced: {found}")
    c.check(app.denied("INSERT INTO t VALUES('old session')", "/db/request?session=" + state), "a session from before they were enforced")
    wait_for("the records", 60, lambda: admin.node.log().count("Denied to") >= 2)
    denials = [line for line in admin.node.log().splitlines() if "Denied to" in line]
    c.check(len(denials) == 2 and all("lacks the privilege schema" in line for line in denials), f"the logged denials: {denials}")
    c.check(admin.rows("SELECT x FROM t") == [("not enforced",), ("session",)], admin.rows("SELECT x FROM t"))


def other_paths(c):
    admin = started(c, flags=["-transaction-idle-timeout", "1h"])
    admin.sql("CREATE TABLE t(x)", "CREATE TABLE secret(x)", "INSERT INTO secret VALUES('hidden')")
    alice = admin.member("alice", grant("select,insert", table="t"))
    response = alice.request("POST", "/db/query?fmt=csv", ["SELECT * FROM secret"])
    c.check((response.status, response.get("X-Rq-Error")) == (403, "SQLITE_AUTH") and b'user "alice" lacks the privilege select on table "secret"' in response.body,
            f"an export: {response.status} {response.body}")
    said = json.dumps(alice.json("POST", "/v2/pipeline", {"requests": [{"type": "describe", "sql": "SELECT * FROM secret"}, {"type": "close"}]}))
    c.check("SQLITE_AUTH" in said, f"describe: {said}")

    socket = streams.opened(alice)
    for sql, expected in (("CREATE TEMP TABLE secret AS SELECT 'mine' AS x", "result"), ("SELECT * FROM secret", "mine"),
                          ("INSERT INTO t SELECT * FROM secret", "result"), ("DROP TABLE secret", "result"), ("SELECT * FROM secret", "SQLITE_AUTH"),
                          ("INSERT INTO t SELECT * FROM secret", "SQLITE_AUTH"), ("DROP TABLE secret", "SQLITE_AUTH"),
                          ("CREATE TEMP VIEW v AS SELECT * FROM secret", "result"), ("SELECT * FROM v", "SQLITE_AUTH")):
        said = json.dumps(streams.run(socket, sql))
        c.check(expected in said and "hidden" not in said, f"in a session, {sql}: {said}")

    admin.json("POST", "/access/roles/alice/grant", grant("delete", table="t"))
    for privilege, sql, expected in (("insert", "INSERT INTO t VALUES('late')", b"privilege insert"), ("delete", "DELETE FROM t", b"privilege to write")):
        name = alice.json("POST", "/db/tx", [sql])["transaction"]
        admin.json("POST", "/access/roles/alice/revoke", grant(privilege, table="t"))
        response = alice.request("POST", f"/db/tx/{name}/commit")
        is_denial = response.get("X-Rq-Error") == "SQLITE_AUTH" or b"SQLITE_AUTH" in response.body
        c.check(is_denial and expected in response.body, f"a commit without {privilege}: {response.status} {response.body}")
        c.check(admin.node.log_says(expected.decode()), f"no record of the commit without {privilege}")
    c.check(admin.rows("SELECT x FROM t") == [("mine",)], f"the table: {admin.rows('SELECT x FROM t')}")

    bob, carol = (admin.member(user, grant("schema,branch,load")) for user in ("bob", "carol"))
    branch = bob.json("POST", "/db/branches")["branch"]
    bob.sql("INSERT INTO t VALUES('draft')", params="branch=" + branch)
    found = [who.request("POST", f"/db/branches/{branch}/apply").status for who in (carol, bob)]
    c.check(found == [404, 200], f"applying a branch, by another user and by its own: {found}")


def routes_of(who):
    """By name, functions that send texts over one connection, and return the results as JSON."""
    def in_session(texts):
        path = who.json("POST", "/session")["path"]
        return [who.json("POST", path + "db/request", [text]) for text in texts]

    def with_text(texts):
        results = [{"session": ""}]
        for text in texts:
            results.append(who.json("POST", "/db/request?session=" + results[-1]["session"], [text]))
        return results

    def on_socket(texts):
        socket = streams.opened(who)
        return [streams.run(socket, text) for text in texts]

    def in_tx(texts):
        path = "/db/tx/" + who.json("POST", "/db/tx")["transaction"]
        return [*(who.json("POST", path, [text]) for text in texts), who.json("POST", path + "/commit")]
    routes = {"request": lambda texts: who.json("POST", "/db/request", texts), "one text": lambda texts: who.json("POST", "/db/request", [";".join(texts)]),
              "?transaction": lambda texts: who.json("POST", "/db/request?transaction", texts),
              "BEGIN": lambda texts: who.json("POST", "/db/request", ["BEGIN", *texts, "COMMIT"]),
              "session URL": in_session, "session text": with_text, "socket": on_socket, "/db/tx": in_tx, "pipeline": lambda texts: pipeline(who, *texts),
              "stream transaction": lambda texts: pipeline(who, "BEGIN IMMEDIATE", *texts, "COMMIT")}
    return {name: lambda texts, send=send: json.dumps(send(texts)) for name, send in routes.items()}


def drivers_can_connect(c):
    admin = started(c)
    admin.sql("CREATE TABLE t(x)")
    of_rows = ["data_version", "foreign_key_check", "freelist_count", "integrity_check", "page_count", "quick_check"]
    shown = ["PRAGMA " + name for name, in admin.rows("PRAGMA pragma_list") if name not in of_rows]
    settings = ["PRAGMA " + text for text in ("read_uncommitted = 0", "busy_timeout = 5000", "foreign_keys = ON", "journal_mode = WAL", "synchronous = NORMAL",
                                              "cache_size = -2000", "recursive_triggers = ON", "query_only = 0", "temp_store = MEMORY")]
    for user, privileges in (("writer", "select,insert"), ("reader", "select")):
        who = admin.member(user, grant(privileges, table="t"))
        for name, send in routes_of(who).items():
            said = send([*shown, *settings, "SELECT 1001"])
            c.check('"error"' not in said and "1001" in said, f"{user}, {name}: {said[said.find('error'):][:300]}")
        c.check(all(who.denied("PRAGMA " + name) and who.denied("SELECT * FROM pragma_" + name) for name in of_rows), f"{user}: pragmas that depend on rows")
    c.check("error" not in json.dumps(who.json("POST", "/db/request", ["PRAGMA foreign_keys = ON"])), "a reader's setting for no statement")


def readers_have_temporary_tables(c):
    admin = started(c)
    admin.sql("CREATE TABLE t(x)", "INSERT INTO t VALUES(1000), (200)", "CREATE TABLE secret(x)", "INSERT INTO secret VALUES('hidden')")
    reader = admin.member("reader", grant("select", table="t"))
    index = admin.sql("SELECT 1", params="raft_index")["raft_index"]
    work = ["DROP TABLE IF EXISTS mine", "CREATE TEMP TABLE mine AS SELECT * FROM t", "CREATE INDEX i ON mine(x)", "CREATE INDEX IF NOT EXISTS i ON mine(x)",
            "INSERT INTO mine VALUES(30), (5), (7)", "UPDATE mine SET x = 4 WHERE x = 5", "DELETE FROM mine WHERE x = 7",
            "CREATE TEMP VIEW total AS SELECT sum(x) FROM mine"]
    for name, send in routes_of(reader).items():
        said = send([*work, "SELECT * FROM total"]) + send([*work, "DROP VIEW total", "DROP TABLE mine"])
        c.check('"error"' not in said and "1234" in said, f"{name}: {said}")
        for sql in ("INSERT INTO mine SELECT * FROM secret", "INSERT INTO t SELECT * FROM mine", "DROP TABLE IF EXISTS t", "CREATE TABLE other(x)",
                    "CREATE TEMP TRIGGER g AFTER INSERT ON mine BEGIN DELETE FROM t; END"):
            said = send([work[1], sql, "SELECT * FROM mine"])
            c.check("SQLITE_AUTH" in said and "hidden" not in said, f"{name}, {sql}: {said}")
    said = reader.json("POST", "/db/request?transaction=false", [work[1], "BEGIN", "DELETE FROM mine", "ROLLBACK", "SELECT count(*) FROM mine", "BEGIN"])
    c.check(said["results"][4]["values"] == [[2]] and "left a transaction open" in said["error"], f"a request's own transactions: {said}")
    c.check("error" in reader.json("POST", "/db/query", work[1:2] * 2)["results"][0], "/db/query only reads")
    c.check(admin.sql("SELECT 1", params="raft_index")["raft_index"] == index + 1, "nothing was added to the log")


NAMES = "abc"
ROW_PRIVILEGES = ["select", "insert", "update", "delete"]
CREATIONS = {
    "plain": "CREATE TABLE {0}(k UNIQUE, v)",
    "replacing": "CREATE TABLE {0}(k UNIQUE ON CONFLICT REPLACE, v)",
    "full text": "CREATE VIRTUAL TABLE {0} USING fts5(k, v)",
    "view": "CREATE VIEW {0} AS SELECT * FROM base WHERE k % 2 = 0;"
            "CREATE TRIGGER {0}_i INSTEAD OF INSERT ON {0} BEGIN REPLACE INTO base VALUES(new.k, new.v); END;"
            "CREATE TRIGGER {0}_u INSTEAD OF UPDATE ON {0} BEGIN UPDATE base SET v = new.v WHERE k = old.k; END;"
            "CREATE TRIGGER {0}_d INSTEAD OF DELETE ON {0} BEGIN DELETE FROM base WHERE k = old.k; END",
}
# The text, and what it needs on its first and second table. "replacing": delete, if the table's key replaces.
FORMS = [("SELECT * FROM {0} ORDER BY 1, 2", "select", ""),
         ("SELECT count(*) FROM {0} x NATURAL JOIN {1} y", "select", "select"),
         ("INSERT INTO {0} VALUES(random() % 8, random() % 8)", "insert replacing", ""),
         ("INSERT INTO {0} SELECT * FROM {1} LIMIT 4", "insert replacing", "select"),
         ("REPLACE INTO {0} VALUES(4, random() % 8)", "insert delete", ""),
         ("UPDATE {0} SET v = (SELECT count(*) FROM {1})", "update select", "select"),
         ("DELETE FROM {0} WHERE k > 3", "delete select", "")]


def replicas_agree(c):
    """One node runs throughout. The others are stopped or killed in turn, and apply what they have missed with empty caches."""
    rng = random.Random(c.args.seed)
    admin = started(c, 3)
    warm = led(admin.nodes)
    restarted, cold = (node for node in admin.nodes if node is not warm)
    admin = admin.on(warm)
    admin.sql("CREATE TABLE base(k UNIQUE, v)", "CREATE TABLE witness(n)")
    user, kinds, counts = admin.member("alice", grant("insert", table="witness")), {}, {True: 0, False: 0}

    def change_table(name):
        kind = rng.choice(sorted(CREATIONS))
        admin.sql(f"DROP {'VIEW' if kinds.get(name) == 'view' else 'TABLE'} IF EXISTS {name}", CREATIONS[kind].format(name))
        kinds[name] = kind

    def change_grants():
        granted = {name: [p for p in ROW_PRIVILEGES if rng.random() < 0.6] for name in NAMES}
        for action, lists in (("grant", granted), ("revoke", {name: [p for p in ROW_PRIVILEGES if p not in granted[name]] for name in NAMES})):
            grants = [grant(",".join(p), table=name.upper()) for name, p in lists.items() if p]
            if grants:
                admin.json("POST", "/access/roles/alice/" + action, {"grants": grants})
        return granted

    def draw(granted, forms):
        text, *needs = rng.choice(forms)
        names = [rng.choice(NAMES) for _ in needs]
        needed = {(name, "delete" if p == "replacing" else p) for name, words in zip(names, needs, strict=True) for p in words.split()
                  if p != "replacing" or kinds[name] == "replacing"}
        return text.format(*names), any(p not in granted[name] for name, p in needed)

    def write(granted):
        sql, is_denied = draw(granted, FORMS)
        # The second statement stays only if the first succeeds, so each replica's outcome is in its database.
        result = user.json("POST", "/db/request?transaction", [sql, f"INSERT INTO witness VALUES({sum(counts.values())})"])["results"][0]
        c.check((result.get("code") == "SQLITE_AUTH") == is_denied, f"{sql} with {granted} on {kinds}: {result}")
        counts[is_denied] += 1

    for name in NAMES:
        change_table(name)
    for _ in range(c.args.rounds):
        for _ in range(6):
            change_table(rng.choice(NAMES))
            granted = change_grants()  # only while all nodes run: a revocation waits for each
            for _ in range(10):
                write(granted)
        cold.stop()
        for _ in range(3):
            change_table(rng.choice(NAMES))
            for _ in range(10):
                write(granted)
        cold.start()
        cold.wait_ready(60)
        restarted.kill_tree()
        for _ in range(10):
            write(granted)
        restarted.start()
        restarted.wait_ready(60)

        mark = -sum(counts.values())
        admin.sql(f"INSERT INTO witness VALUES({mark})")
        wait_for("all replicas", 60, lambda mark=mark: all(admin.on(node).rows(f"SELECT 1 FROM witness WHERE n = {mark}", "level=none") for node in admin.nodes))
        for table in ("witness", "base", *NAMES):
            found = [admin.on(node).rows(f"SELECT * FROM {table}", "level=none") for node in admin.nodes]
            c.check(found == found[:1] * 3, f"the replicas of {table}: {found}")
        for _ in range(10):
            sql, is_denied = draw(granted, FORMS[:2])
            found = [user.on(node).json("POST", "/db/query?level=none", [sql])["results"][0] for node in admin.nodes]
            c.check(found == found[:1] * 3 and (found[0].get("code") == "SQLITE_AUTH") == is_denied, f"{sql} with {granted}: {found}")
    c.check(min(counts.values()) > 0, f"denied and allowed statements: {counts}")


TESTS = [constraints_stay_on, a_migration_fails_only_if_nothing_is_committed, other_paths, drivers_can_connect, readers_have_temporary_tables,
         replicas_agree]

if __name__ == "__main__":
    parser = cases.arguments(__doc__)
    parser.add_argument("--seed", type=int, default=1)
    parser.add_argument("--rounds", type=int, default=2, help="of replicas_agree: each has 100 writes and two restarts")
    sys.exit(cases.main(TESTS, cases.Case, parser.parse_args()))
