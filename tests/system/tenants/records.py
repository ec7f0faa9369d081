#!/usr/bin/env python3
"""The operator sees who does what: requests, statistics, metrics and audit records name the database and the user."""

import json
import os
import re
import sys
from collections.abc import Callable

sys.path.insert(0, os.path.join(os.path.dirname(os.path.abspath(__file__)), ".."))
import cases
from access import streams
from access.harness import FILE_USERS, Caller, basic, grant, started
from cluster_nodes import wait_for

OWNER = "schema,past,branch,backup,load"
SLOW = "(WITH RECURSIVE c(i) AS (SELECT 1 UNION ALL SELECT i + 1 FROM c LIMIT 40000) SELECT count(*) FROM c)"    # many times 1 ms


def tenant(admin: Caller, name: str, **role: object) -> Caller:
    """A database with the table t, and a user of the same name who owns it."""
    admin.json("PUT", "/databases/" + name)
    admin.within(name).sql("CREATE TABLE t(x)")
    return admin.member(name, grant(OWNER, name), **role).within(name)


def pipeline(who: Caller, *texts: str) -> object:
    return who.json("POST", "/v2/pipeline", {"requests": [{"type": "execute", "stmt": {"sql": t}} for t in texts] + [{"type": "close"}]})


def in_transaction(who: Caller, sql: str, commits: bool) -> None:
    name = who.json("POST", "/db/tx", [sql])["transaction"]
    who.request(*(("POST", f"/db/tx/{name}/commit") if commits else ("DELETE", "/db/tx/" + name)))


# Each sends one statement of the client's, and may add those of a transaction.
PROTOCOLS: dict[str, Callable[[Caller, str], object]] = {
    "request": lambda who, sql: who.json("POST", "/db/request", [sql]),
    "queue": lambda who, sql: who.json("POST", "/db/execute?queue&wait", [sql]),
    "committed": lambda who, sql: in_transaction(who, sql, True),
    "rolled_back": lambda who, sql: in_transaction(who, sql, False),
    "session_text": lambda who, sql: who.json("POST", "/db/request?session=", [sql]),
    "session_url": lambda who, sql: who.json("POST", f"/session/{who.json('POST', '/session')['session']}/db/request", [sql]),
    "pipeline": pipeline,
    "socket": lambda who, sql: streams.run(streams.opened(who), sql),
    "branch": lambda who, sql: who.json("POST", "/db/execute?branch=" + who.json("POST", "/db/branches")["branch"], [sql]),
}


def records(admin: Caller, *texts: str) -> list[str]:
    """Waits for the log's lines that contain all texts."""
    return wait_for(f"a record with {texts}", 30, lambda: [line for line in admin.node.log().splitlines() if all(text in line for text in texts)])


def statistics_cover_every_protocol(c: cases.Case) -> None:
    admin = started(c, flags=["-slow-statement", "1ms"])
    shop, _ = tenant(admin, "shop"), tenant(admin, "blog")
    for name, send in PROTOCOLS.items():
        send(shop, f"INSERT INTO t SELECT {SLOW} AS {name}")
    shop.rows(f"SELECT {SLOW} AS plain")
    in_transaction(shop, f"SELECT {SLOW} AS read_only", True)
    stats = admin.within("shop").json("GET", "/db/stats")
    for name in (*PROTOCOLS, "plain", "read_only"):
        rows = [(s["calls"], s["writes"]) for s in stats["statements"] if s["sql"].endswith(name)]
        c.check(rows == [(1, name in PROTOCOLS)], f"{name}: {rows}")
        c.check({s.get("user") for s in stats["slow"] if s["sql"].endswith(name)} == {"shop"}, f"{name} among the slow ones: {stats['slow']}")
        records(admin, "took", "AS " + name, "RQ_DATABASE=shop ", "RQ_USER=shop ")
    c.check(stats["database"] == "shop", f"the database is {stats['database']}")
    for other in (admin, admin.within("blog")):
        c.check(not re.search("RECURSIVE|shop", json.dumps(other.json("GET", "/db/stats"))), f"the statistics of {other.base} show another database")


def a_flood_of_statements_hides_no_other(c: cases.Case) -> None:
    admin = started(c, flags=["-slow-statement", "1ms"])
    loud, calm = tenant(admin, "loud"), tenant(admin, "calm")
    calm.rows(f"SELECT {SLOW} AS early")
    loud.json("POST", "/db/query", [f"SELECT {SLOW if i < 60 else 1} AS c{i}" for i in range(700)])
    calm.rows(f"SELECT {SLOW} AS late")
    stats = {name: admin.within(name).json("GET", "/db/stats") for name in ("loud", "calm")}
    for kind in ("statements", "slow"):
        found = sorted(s["sql"].split()[-1] for s in stats["calm"][kind] if not s["writes"])
        c.check(found == ["early", "late"], f"the neighbor's {kind}: {found}")
    calls = sum(s["calls"] for s in stats["loud"]["statements"] if not s["writes"])
    c.check(calls == 700 and len(stats["loud"]["statements"]) <= 501, f"{calls} calls in {len(stats['loud']['statements'])} groups")
    records(admin, "A read took", "AS late")


def every_audited_statement_is_logged(c: cases.Case) -> None:
    admin = started(c)
    shop = tenant(admin, "shop", audit=True)
    origin = ("Statement of shop", "in the database shop", "RQ_DATABASE=shop ", f"RQ_TOKEN_ID={shop.token_id} ")
    for name, send in PROTOCOLS.items():
        send(shop, f"INSERT INTO t SELECT 1 AS {name}")
        records(admin, *origin, "AS " + name, ", branch " if name == "branch" else "")
    trigger = "CREATE TRIGGER r AFTER INSERT ON t BEGIN SELECT ?; SELECT ?; END;"
    shop.sql("".join(f"CREATE TABLE migration_{i}(id INTEGER PRIMARY KEY, name TEXT NOT NULL); " for i in range(30)) + trigger.replace("?", "'hidden'") + " DROP TABLE t")
    records(admin, *origin, ": DROP TABLE t ")
    records(admin, *origin, f": {trigger} ")
    c.check(len(records(admin, *origin, "CREATE TABLE migration_")) == 30, "each statement has a record")
    shop.sql("WITH w AS (SELECT " + ", ".join(f"'hidden' AS column_{i}" for i in range(300)) + ") DELETE FROM migration_7")
    records(admin, *origin, ", continued: ", "DELETE FROM migration_7")
    shop.sql("DELETE FROM migration_1;" * 5000 + "DROP TABLE migration_2")
    records(admin, *origin, "DROP TABLE migration_2")
    lines = records(admin, *origin, "DELETE FROM migration_1")
    count = sum(line.partition(" RQ_CLIENT")[0].count("DELETE FROM migration_1") for line in lines)
    c.check(count == 5000 and len(lines) < 1200, f"{count} statements in {len(lines)} records")
    c.check("hidden" not in admin.node.log(), "the log has a value")


def records_say_what_was_acted_on(c: cases.Case) -> None:
    admin = started(c, users=[*FILE_USERS, {"username": "filed", "password": "p", "perms": ["query"]}])
    shop = tenant(admin, "shop", audit=True)
    index = shop.json("POST", "/db/execute?raft_index", ["INSERT INTO t VALUES(1)"])["raft_index"]
    branch = shop.json("POST", "/db/branches")["branch"]
    for method, target, body in (("GET", "/db/backup?tables=t&fmt=sql", None), ("POST", "/db/load?table=t", b"x\n1\n"), ("POST", f"/db/undo?from={index}&strict", None),
                                 ("GET", "/db/changes?tables=t&from=1&once", None), ("GET", f"/db/backup?branch={branch}", None), ("DELETE", "/db/branches/" + branch, None)):
        status = shop.request(method, target, body).status
        shown = re.sub("&(fmt=sql|once)", "", target)
        records(admin, f"shop requested {method} /databases/shop{shown}: status {status}", "RQ_DATABASE=shop", f"RQ_TOKEN_ID={shop.token_id}")
    admin.request("PUT", "/databases/shop/size-limit", {"size_limit": 0})
    admin.request("PUT", "/db/changes")
    admin.request("DELETE", "/access/tokens/" + tenant(admin, "blog").token)
    records(admin, "admin requested PUT /databases/shop/size-limit", "RQ_DATABASE=shop")
    records(admin, "admin requested PUT /db/changes", "RQ_DATABASE=default")
    c.check(not re.search("[0-9a-f]{64}", records(admin, "requested DELETE /access/tokens/")[0]), "the log has a token's secret")

    admin.within("shop").sql("CREATE TABLE cards(x)", "CREATE TABLE keys(x)")
    sam = admin.member("sam", grant("select,insert", "shop", "t"), grant("select", "blog")).within("shop")
    denied = ("Denied to sam", "in the database shop:", "RQ_DATABASE=shop")
    sam.request("POST", "/db/query", ["SELECT * FROM cards", "SELECT * FROM keys"])
    for table in ("cards", "keys"):
        records(admin, *denied, table, "(POST /databases/shop/db/query)", f"RQ_DATABASE_ID={admin.json('GET', '/databases/shop')['id']}")
    sam.request("POST", "/db/execute?queue&wait", ["DELETE FROM cards"])
    records(admin, *denied, "cards", "(a queued write)")
    streams.run(streams.opened(sam), "DELETE FROM keys")
    records(admin, *denied, "keys", "(GET /databases/shop/v3/socket)")
    for method, target in (("GET", "/db/backup?tables=cards"), ("GET", "/db/changes?tables=cards"), ("PUT", "/db/history"), ("DELETE", "")):
        sam.request(method, target)
        records(admin, *denied, " from 127.", f"({method} /databases/shop{target})")
    admin.using(sam.authorization).request("DELETE", "/access/users/shop")
    records(admin, "Denied to sam", "(DELETE /access/users/shop)")
    admin.using(basic("filed", "p")).within("shop").request("GET", "/db/backup")
    records(admin, "Refused GET /databases/shop/db/backup from", "user filed lacks", "RQ_DATABASE=shop")


TESTS = [statistics_cover_every_protocol, a_flood_of_statements_hides_no_other, every_audited_statement_is_logged, records_say_what_was_acted_on]

if __name__ == "__main__":
    sys.exit(cases.main(TESTS, cases.Case, cases.arguments(__doc__).parse_args()))
