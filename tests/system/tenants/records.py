#!/usr/bin/env python3
"""The operator sees who does what: requests, statistics, metrics and audit records name the database and the user."""

import contextlib
import json
import os
import re
import sys
from collections.abc import Callable
from concurrent.futures import ThreadPoolExecutor

sys.path.insert(0, os.path.join(os.path.dirname(os.path.abspath(__file__)), ".."))
import cases
from access import streams
from access.harness import FILE_USERS, Caller, basic, grant, started, tool
from cluster_nodes import wait_for
from rqnode import Client
from session.hrana import execute

OWNER = "schema,past,branch,backup,load"
ENDLESS = "WITH RECURSIVE c(i) AS (SELECT 1 UNION ALL SELECT i + 1 FROM c) SELECT count(*) FROM c"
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


def statistics_tell_an_orms_statements_apart(c: cases.Case) -> None:
    admin = started(c)
    shop = tenant(admin, "shop")
    shop.sql("CREATE TABLE items(name, stock); INSERT INTO items VALUES('pen', 1), ('ink', 2)")
    for commits in (True, False):
        pipeline(shop, "BEGIN", 'select "name" from "items"', 'update "items" set "stock" = 5', 'update "items" set "name" = "hidden"', "COMMIT" if commits else "ROLLBACK")
    found = {s["sql"]: (s["calls"], s["rows"]) for s in admin.within("shop").json("GET", "/db/stats")["statements"] if '"items"' in s["sql"]}
    c.check(found == dict.fromkeys(['select "name" from "items"', 'update "items" set "stock" = ?', 'update "items" set "name" = ?'], (2, 4)), f"calls and rows: {found}")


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
    pipeline(shop, "BEGIN", "INSERT INTO t VALUES(1)", "COMMIT", "BEGIN", "INSERT INTO t VALUES(2)", "ROLLBACK", "SELECT 1 AS last")
    records(admin, *origin, "AS last")
    bounds = [found[1] for line in records(admin, *origin) if (found := re.search(": (BEGIN|COMMIT|ROLLBACK) ", line))]
    c.check(bounds == ["BEGIN", "COMMIT", "BEGIN", "ROLLBACK"] * 2, f"the bounds of /db/tx's and libSQL's transactions: {bounds}")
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


def a_load_is_audited(c: cases.Case) -> None:
    admin = started(c)
    shop, blog = tenant(admin, "shop", audit=True), tenant(admin, "blog")
    rows = "".join(f"INSERT INTO u VALUES({i if i % 2 else 'NULL'},'hidden;{' ' * 1000}');\n" for i in range(1500))    # two chunks
    dump = f"CREATE TABLE u(a, b);{rows}UPDATE u SET b = \"hidden\" WHERE a = 1; UPDATE u SET b = 'hidden' WHERE a = 3; /* hidden{' ' * 100000} */ DROP TABLE t".encode()
    for who in (blog, shop):
        who.request("POST", "/db/load", dump)
    origin = ("of shop (token", "in the database shop, in a load: ", "RQ_DATABASE=shop ")
    records(admin, *origin, "1504 sent, 1500 repeated, 0 omitted")
    found = [line.partition("a load: ")[2].partition(" RQ_CLIENT")[0] for line in records(admin, "Statement of")]
    c.check(found == ["CREATE TABLE u(a, b);", "INSERT INTO u VALUES(...);", "UPDATE u SET b = ? WHERE a = ?;", "DROP TABLE t"], f"the records: {found}")
    c.check("hidden" not in admin.node.log(), "the log has a value")


def the_records_of_a_load_are_bounded(c: cases.Case) -> None:
    admin = started(c)
    shop = tenant(admin, "shop", audit=True)
    shop.request("POST", "/db/load", "".join(f"SELECT 1 AS {'a' * 600}{i};" for i in range(10500)).encode())
    omitted = int(re.search(r"(\d+) omitted", records(admin, "in a load: 10500 sent, 0 repeated")[0])[1])
    c.check(0 < omitted == 10500 - len(records(admin, "Statement of")), f"{omitted} are omitted")


def a_flood_of_wrong_logins_hides_no_other(c: cases.Case) -> None:
    admin = started(c)
    for source, name, count in (("127.0.0.2", "loud", 100), ("127.0.0.3", "calm", 1)):
        with contextlib.closing(Client(admin.node.http_port, source=source)) as client:
            for _ in range(count):
                client.request("GET", "/requests", None, {"Authorization": basic(name, "wrong")})
    records(admin, '"calm" from 127.0.0.3')
    admin.node.stop()
    logged = len(records(admin, '"loud" from 127.0.0.2'))
    suppressed = sum(int(n) for n in re.findall(r"Suppressed (\d+) further failed logins from 127.0.0.2", admin.node.log()))
    c.check(logged + suppressed == 100 and suppressed > 0, f"{logged} records, and {suppressed} suppressed")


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
    token = tenant(admin, "blog").token
    admin.request("DELETE", "/access/tokens/" + token)
    records(admin, "admin requested PUT /databases/shop/size-limit", "RQ_DATABASE=shop")
    records(admin, "admin requested PUT /db/changes", "RQ_DATABASE=default")
    c.check(token.split("_")[2] not in records(admin, "requested DELETE /access/tokens/")[0], "the log has a token's secret")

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


def listed(admin: Caller, **fields: object) -> dict:
    """Waits for an entry of /requests with these fields."""
    return wait_for(f"a request with {fields}", 30, lambda: [r for r in admin.json("GET", "/requests")["requests"] if fields.items() <= r.items()])[0]


def requests_name_their_tenant(c: cases.Case) -> None:
    admin = started(c)
    shop = tenant(admin, "shop")
    who = {"database": "shop", "user": "shop", "token_id": shop.token_id}
    with ThreadPoolExecutor() as pool:
        for name in ("request", "committed", "session_url", "pipeline", "socket", "branch"):
            sql = f"{ENDLESS} AS {name}"
            running = pool.submit(PROTOCOLS[name], shop, sql)
            entry = listed(admin, sql=sql, state="running", statements=1, **who)
            c.check(("socket" in entry, "branch" in entry) == (name == "socket", name == "branch"), f"{name}: {entry}")
            if name == "request":
                rows = json.loads(tool(c, admin.node, "rqctl", "queries", "--json").stdout)
                c.check([(r["database"], r["user"]) for r in rows] == [("shop", "shop")], f"rqctl queries: {rows}")
            c.check(admin.request("DELETE", "/requests/" + entry["id"]).status == 200, f"{name} can be ended")
            c.check("administrator" in str(running.exception() or running.result()), f"{name}: its client is told")
    records(admin, "admin requested DELETE /requests/", "(/db/tx of shop in the database shop): status 200")

    admin.within("shop").json("PUT", "/db/changes")
    wait_for("the end of the earlier socket", 30, lambda: not admin.json("GET", "/requests")["requests"])
    socket, feed = streams.opened(shop), streams.Download(shop, "/db/changes")
    streams.run(socket, "BEGIN IMMEDIATE")
    streams.run(socket, "INSERT INTO t VALUES('uncommitted')")
    socket.tell({"type": "request", "request_id": 0, "request": {"stream_id": 1, **execute(ENDLESS)}})
    entry = listed(admin, path="/v3/socket", state="connected", streams=1, **who)
    listed(admin, socket=entry["id"], sql=ENDLESS)
    c.check(admin.request("DELETE", "/requests/" + entry["id"]).status == 200, "a WebSocket can be closed")
    c.check(streams.close_of(socket) == (1000, "an administrator has closed this connection"), "its client is told")
    entry = listed(admin, path="/db/changes", **who)
    c.check("sql" not in entry, f"a change stream shows a statement that its client didn't send: {entry}")
    c.check(admin.request("DELETE", "/requests/" + entry["id"]).status == 200, "a change stream can be ended")
    c.check([line.get("code") for line in feed.rest()] == ["CANCELED"], "its client is told")
    shop.sql("INSERT INTO t VALUES(1)")
    c.check(shop.rows("SELECT x FROM t") == [(1,)], "the socket's transaction is rolled back")
    c.check(shop.within("shop").request("GET", "/requests").status == 404 and admin.using(shop.authorization).request("GET", "/requests").status == 403, "a tenant lists requests")


def many_requests_hide_no_other(c: cases.Case) -> None:
    admin = started(c, flags=["-transaction-idle-timeout", "1h", "-transaction-turn-timeout", "1h"])
    loud, calm = tenant(admin, "loud"), tenant(admin, "calm")
    loud.json("POST", "/db/tx?write", ["SELECT 1"])
    sockets = [streams.hello(loud)[0] for _ in range(11)]
    for socket in sockets:
        socket.ask(*({"type": "open_stream", "stream_id": i} for i in range(100)))
        for i in range(100):
            socket.tell({"type": "request", "request_id": 0, "request": {**execute("INSERT INTO t VALUES(1)"), "stream_id": i}})
    wait_for("more requests than are listed", 60, lambda: admin.json("GET", "/requests").get("omitted"))
    socket = streams.opened(calm)
    c.check(listed(admin, database="calm")["state"] == "connected", "the neighbor's socket")


def metrics_of(who: Caller) -> dict[str, float]:
    text = who.request("GET", "/metrics").body.decode()
    return {name: float(value) for name, value in re.findall(r"^(rq_(?:database_\w+_total|http_statements_total)\S*) (\S+)$", text, re.M)}


def metrics_count_each_database(c: cases.Case) -> None:
    admin = started(c, users=[FILE_USERS[0], {"username": "*", "perms": ["ready"]}, {"username": "monitor", "password": "p", "perms": ["status"]}])
    shop, blog = tenant(admin, "shop"), tenant(admin, "blog", permissions=["status"])
    monitor = admin.using(basic("monitor", "p"))

    def growth(before: dict[str, float], now: dict[str, float], name: str) -> float:
        return sum(value - before.get(series, 0) for series, value in now.items() if name in series)

    for name, send in PROTOCOLS.items():
        for sql, errors in (("INSERT INTO t VALUES(1)", 0), ("INSERT INTO missing VALUES(1)", 1)):
            before = metrics_of(monitor)
            send(shop, sql)
            now = metrics_of(monitor)
            found = [growth(before, now, series) for series in ("rq_http_statements", 'statements_total{database="shop"}', 'errors_total{database="shop"}', '"blog"')]
            c.check(found == [1, 1, errors, 0], f"{name}, {sql}: {found}")
            c.check(growth(before, now, 'requests_total{database="shop"}') >= 1 and growth(before, now, 'seconds_total{database="shop"}') > 0, f"{name}: {now}")
    for path in ("/db/execute", "/db/query", "/db/request", "/db/tx", "/v2/pipeline", "/v3/socket"):
        c.check(f'rq_http_statements_total{{endpoint="{path}"}}' in now, f"no series for {path}")

    blog.within("shop").request("POST", "/db/query", ["SELECT 1"])
    streams.hello(blog.within("shop"))
    users = {u["user"]: u for u in admin.within("shop").json("GET", "/db/stats")["users"]}
    c.check(set(users) == {"shop", "admin", None} and (users["shop"]["statements"], users["shop"]["errors"]) == (2 * len(PROTOCOLS), len(PROTOCOLS)), f"users: {users}")
    seen = admin.using(blog.authorization).request("GET", "/metrics").body
    c.check(b'database="blog"' in seen and b"shop" not in seen and b'"default"' not in seen, "a tenant with the permission status sees other databases")
    admin.json("DELETE", "/databases/shop")
    wait_for("the end of a dropped database's series", 30, lambda: "shop" not in str(metrics_of(monitor)))


def metrics_count_refusals_for_overload(c: cases.Case) -> None:
    admin = started(c, flags=["-max-inflight", "1"], users=FILE_USERS[:1] + [{"username": "*", "perms": ["ready"]}])
    shop = tenant(admin, "shop")
    with ThreadPoolExecutor() as pool:
        pool.submit(shop.request, "POST", "/db/query", [ENDLESS])
        running = listed(admin, sql=ENDLESS)
        c.check(shop.request("POST", "/db/query", ["SELECT 1"]).status == 503, "a second request")
        c.check(metrics_of(admin)['rq_database_errors_total{database="shop"}'] == 1, "the refusal is not counted")
        admin.request("DELETE", "/requests/" + running["id"])


def metrics_name_no_database_to_the_public(c: cases.Case) -> None:
    admin = started(c, enable=False)
    admin.json("PUT", "/databases/shop")
    admin.within("shop").rows("SELECT 1")
    response = admin.using(None).request("GET", "/metrics")
    c.check(response.status == 200 and b"shop" not in response.body, '"*" has status')
    admin.within("shop").json("POST", "/session")
    c.check(b"shop" not in admin.using(None).request("GET", "/status").body, "the status names a holder")


def holders(who: Caller) -> dict[str, list[tuple[str, int]]]:
    """Of one resource of the gateway, and one of the store."""
    status = who.json("GET", "/status")
    found = {**status["resources"], **status["store"]["resources"]}
    return {name: [(h["database"], h["used"]) for h in found[name]["holders"]] for name in ("session_urls", "branches")}


def resources_name_their_holders(c: cases.Case) -> None:
    admin = started(c, users=[FILE_USERS[0], {"username": "*", "perms": ["ready"]}])
    owners = [tenant(admin, f"d{count}", permissions=["status"]) for count in range(1, 7)]
    for count, who in enumerate(owners, 1):
        for _ in range(count):
            who.json("POST", "/session")
    for who in (owners[0], owners[0], owners[5]):
        who.json("POST", "/db/branches")
    found = holders(admin)
    c.check(found == {"session_urls": [(f"d{n}", n) for n in (6, 5, 4, 3, 2)], "branches": [("d1", 2), ("d6", 1)]}, f"the operator sees {found}")
    for who in (owners[5], admin.using(owners[5].authorization)):
        c.check((found := holders(who)) == {"session_urls": [("d6", 6)], "branches": [("d6", 1)]}, f"a tenant sees {found}")


def branches_can_be_listed(c: cases.Case) -> None:
    admin = started(c, users=[*FILE_USERS, *({"username": name, "password": "p", "perms": ["branch"]} for name in ("filed", "shop"))])
    shop, blog = tenant(admin, "shop"), tenant(admin, "blog")
    filed, namesake = (admin.using(basic(name, "p")).within("shop") for name in ("filed", "shop"))

    def listed_for(who: Caller) -> list[tuple[str, str]]:
        return [(b["user"], b["branch"]) for b in who.json("GET", "/db/branches")["branches"]]

    made = [(name, who.json("POST", "/db/branches")["branch"]) for name, who in [("filed", filed)] + [("shop", shop)] * 15]
    c.check(b"GET /db/branches" in shop.request("POST", "/db/branches").body, "the refusal names the list")
    found = [listed_for(who) for who in (admin.within("shop"), filed, shop, namesake, blog, admin)]
    c.check(found == [made, made[:1], made[1:], [], [], []], f"the lists: {found}")
    c.check(set(shop.json("GET", "/db/branches")["branches"][0]) == {"branch", "user", "age_seconds", "idle_seconds", "bytes"}, "the fields")
    shop.json("DELETE", "/db/branches/" + listed_for(shop)[0][1])
    made.append(("shop", shop.json("POST", "/db/branches")["branch"]))
    c.check(listed_for(shop) == made[2:], "the remedy works")


def a_missing_database_differs_from_a_forbidden_one(c: cases.Case) -> None:
    """Released behavior (SECURITY.md), on which rq-proxy's WebSockets depend."""
    admin = started(c)
    shop, _ = tenant(admin, "shop"), tenant(admin, "blog")
    found = [shop.within(name).request("POST", "/db/query", ["SELECT 1"]).status for name in ("blog", "missing")]
    c.check(found == [403, 404], f"another database, and a missing one: {found}")


TESTS = [statistics_cover_every_protocol, statistics_tell_an_orms_statements_apart, a_flood_of_statements_hides_no_other, every_audited_statement_is_logged, records_say_what_was_acted_on,
         requests_name_their_tenant, many_requests_hide_no_other, metrics_count_each_database, metrics_count_refusals_for_overload,
         metrics_name_no_database_to_the_public, resources_name_their_holders, branches_can_be_listed, a_load_is_audited,
         the_records_of_a_load_are_bounded, a_flood_of_wrong_logins_hides_no_other, a_missing_database_differs_from_a_forbidden_one]

if __name__ == "__main__":
    sys.exit(cases.main(TESTS, cases.Case, cases.arguments(__doc__).parse_args()))
