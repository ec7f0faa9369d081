#!/usr/bin/env python3
"""An operator's tasks for one tenant: usage, read-only, restore in place and offboarding."""

import http.server
import json
import os
import random
import re
import sys
import threading

sys.path.insert(0, os.path.join(os.path.dirname(os.path.abspath(__file__)), ".."))
import cases
from access import harness
from access.harness import bearer, grant
from cluster_nodes import leader_of, led, wait_for, wait_links
from rqnode import HANG
from tenants.exhaust import new_proxy

INSERT, SELECT = "INSERT INTO t VALUES(2)", "SELECT v FROM t"
PROMPT = ["-raft-snap-int", "200ms"]


def tenant(admin, name):
    owner = admin.using(bearer(admin.json("PUT", "/databases/" + name, {"owner": name})["owner"]["token"])).within(name)
    owner.sql("CREATE TABLE t(v)", "INSERT INTO t VALUES(1)")
    return owner


def rqctl(c, who, words, status=0):
    env = None if who.authorization.startswith("Basic") else {"RQLITE_HOST": "http://" + who.node.address(),
                                                              "RQSQL_TOKEN": who.authorization.split()[1]}
    done = harness.tool(c, who.node, "rqctl", "--yes", *words.split(), env=env)
    c.need(done.returncode == status, f"{words}: {done}")
    return done.stdout if status == 0 else done.stdout + done.stderr


def refusal(response):
    return response.status, response.get("X-Rq-Error")


def code_of(who, sql, path="/db/request"):
    return who.json("POST", path, [sql])["results"][0].get("code")


def written(who, *sql):
    return who.sql(*sql, params="raft_index")["raft_index"]


def hrana(who, *sql):
    requests = [{"type": "execute", "stmt": {"sql": text}} for text in sql]
    return who.json("POST", "/v2/pipeline", {"requests": [*requests, {"type": "close"}]})["results"]


def restart(node):
    node.kill_tree()
    node.start()
    node.wait_ready(HANG)


# --- read-only -----------------------------------------------------------------------------------------------------

def check_read_only(c, admin, who, name):
    index = written(who, "CREATE VIRTUAL TABLE f USING fts5(x)", "INSERT INTO t VALUES(0)")
    keyed = {"/db/execute": [INSERT], "/db/load": INSERT.encode()}
    first = {path: who.json("POST", path, body, {"Idempotency-Key": path}) for path, body in keyed.items()}
    before, file = (who.request("GET", "/db/backup" + form).body for form in ("?fmt=sql", ""))
    transaction = who.json("POST", "/db/tx?concurrent", [INSERT])["transaction"]
    baton = who.json("POST", "/v2/pipeline", {"requests": [{"type": "sequence", "sql": "BEGIN CONCURRENT;" + INSERT}]})["baton"]
    rqctl(c, admin, f"database read-only {name} on")
    response = who.request("POST", f"/db/tx/{transaction}/commit")
    c.check(b"is read-only" in response.body and b"SQLITE_READONLY" in response.body, f"an open transaction: {response.body}")
    found = who.json("POST", "/v2/pipeline", {"baton": baton, "requests": [{"type": "execute", "stmt": {"sql": "COMMIT"}}]})["results"][0]
    c.check(found["error"]["code"] == "SQLITE_READONLY", f"libSQL's commit: {found}")
    for sql in (INSERT, "UPDATE t SET v = 3", "DELETE FROM t RETURNING v", "DROP TABLE t", "DROP TABLE IF EXISTS t", "DROP TABLE IF EXISTS f",
                "CREATE TABLE IF NOT EXISTS u AS SELECT 1", "CREATE INDEX IF NOT EXISTS i ON t(v)", "ALTER TABLE t ADD w", "ANALYZE",
                "CREATE VIRTUAL TABLE IF NOT EXISTS g USING fts5(x)", "ALTER TABLE t ALTER COLUMN v TO v NOT NULL", "PRAGMA user_version = 7",
                "INSERT INTO f VALUES('x')"):
        for path in ("/db/execute", "/db/execute?transaction", "/db/request", "/db/request?session"):
            c.check(code_of(who, sql, path) == "SQLITE_READONLY", f"{path}: {sql}")
        found = hrana(who, "BEGIN", sql, "COMMIT")
        c.check("is read-only" in str(found[1]) and found[2]["type"] == "ok", f"in a transaction, {sql}: {found}")
    hrana(who, "CREATE TEMP TABLE own(x)", "CREATE TEMP TRIGGER r AFTER INSERT ON own BEGIN " + INSERT + "; END", "INSERT INTO own VALUES(1)",
          "BEGIN", "INSERT INTO own VALUES(1)", "COMMIT")
    for path, body in (("/db/execute?queue", [INSERT]), ("/db/load", INSERT.encode()), ("/db/load", file), ("/db/load?table=t", b"v\n5\n"),
                       (f"/db/undo?from={index}", None)):
        c.check((found := refusal(who.request("POST", path, body))) == (409, "READ_ONLY"), f"{path}: {found}")
    for path, body in keyed.items():
        c.check(who.json("POST", path, body, {"Idempotency-Key": path}) == first[path], f"a retry gets its first result: {path}")
    for sql in (SELECT, "SELECT * FROM f", "CREATE TABLE IF NOT EXISTS t(v)", "DROP TABLE IF EXISTS u", "VACUUM"):
        c.check(code_of(who, sql) is None, sql)
    found = hrana(who, "CREATE TEMP TABLE own(x)", "INSERT INTO own " + SELECT, "BEGIN IMMEDIATE", SELECT, "COMMIT")
    c.check({result["type"] for result in found} == {"ok"}, f"temporary tables, and a transaction that only reads: {found}")
    c.check(code_of(who, INSERT, "/db/execute?branch=" + who.json("POST", "/db/branches")["branch"]) is None, "a branch")
    rqctl(c, admin, f"database read-only {name} off")
    restart(admin.node)
    c.check(who.request("GET", "/db/backup?fmt=sql").body == before, "nothing was written, also when the log is replayed")
    c.check(code_of(who, INSERT) is None, "it takes writes again")


def a_read_only_database_refuses_every_write(c):
    admin = harness.started(c)
    check_read_only(c, admin, tenant(admin, "shop"), "shop")
    admin.sql("CREATE TABLE t(v)")
    check_read_only(c, admin, admin, "default")


def only_an_administrator_overrides_read_only(c):
    admin = harness.started(c, flags=["-write-queue-timeout", "1h"])
    shop, blog = tenant(admin, "shop"), tenant(admin, "blog")
    index = written(shop, INSERT)
    shop.sql("INSERT INTO t VALUES(3)", params="queue")
    rqctl(c, admin, "database read-only shop on")
    admin.node.stop()
    restart(admin.node)
    c.check(shop.rows(SELECT) == [(1,), (2,), (3,)], "an acknowledged queued write runs")
    c.check(code_of(blog, INSERT) is None, "a neighbor writes")
    c.check(shop.request("DELETE", "/db/read-only").status == 403, "the owner cannot switch it off")
    for path, body in ((f"/db/restore?force&as_of={index}", None), ("/db/load?force", INSERT.encode())):
        c.check(refusal(shop.request("POST", path, body)) == (409, "READ_ONLY"), "the owner's " + path)
    rqctl(c, admin, f"database restore shop --as-of {index}")
    c.check(shop.rows(SELECT) == [(1,), (2,)] and code_of(shop, INSERT) == "SQLITE_READONLY", "it is restored, and stays read-only")


# --- restore -------------------------------------------------------------------------------------------------------

def a_restore_is_reversed_with_every_write(c):
    admin = harness.started(c, 3)
    shop = tenant(admin.on(new_proxy(c, admin, None)), "shop")
    index = written(shop, "CREATE TABLE large AS SELECT randomblob(3e6)")
    shop.sql("DROP TABLE large")
    acknowledged, said, stop = [], [], threading.Event()

    def write():
        while not stop.is_set():
            value = len(acknowledged) + 2
            acknowledged.append((written(shop, ["INSERT INTO t VALUES(?)", value]), value))

    def restore():
        try:
            wait_for("writes", HANG, lambda: len(acknowledged) > 5)
            said.append(rqctl(c, shop, f"database restore shop --as-of {index}"))
        finally:
            stop.set()
    c.at_once([(write,), (restore,)])
    reverse = re.search(r"To reverse this: rqctl (.* (\d+))", said[0])
    before, after = ([(1,)] + [(v,) for at, v in acknowledged if (at > int(reverse[2])) == later] for later in (False, True))
    c.check(shop.rows(SELECT) == after and shop.rows("SELECT count(*) FROM large") == [(1,)], "the past state, and later writes")
    leader = leader_of(admin.nodes)
    leader.kill_tree()
    others = [node for node in admin.nodes if node is not leader]
    led(others)
    shop.rows(SELECT)
    rqctl(c, shop, reverse[1])
    c.check(all(shop.on(node).rows(SELECT) == before for node in others), "another node brings back every discarded write")


def random_restores_follow_a_model(c):
    rng, admin = random.Random(c.args.seed), harness.started(c)
    admin.sql("CREATE TABLE t(v)", "INSERT INTO t VALUES(1)")
    bases = [admin, tenant(admin, "shop")]
    pasts = [[(written(base, INSERT), [(1,), (2,)])] for base in bases]
    for step in range(60):
        which = rng.randrange(2)
        base, past = bases[which], pasts[which]
        rows = past[-1][1]
        if rng.random() < 0.6:
            past.append((written(base, ["INSERT INTO t VALUES(?)", step], f"CREATE TABLE x{step} AS SELECT zeroblob({rng.randrange(10 ** 5)})"),
                         [*rows, (step,)]))
        else:
            index, wanted = rng.choice(past)
            done = base.json("POST", f"/db/restore?as_of={index}")
            past += [(done["previous"], rows), (done["index"], wanted)]
        c.need([base.rows(SELECT) for base in bases] == [past[-1][1] for past in pasts], f"seed {c.args.seed}, step {step}")


def an_unsafe_restore_needs_force(c):
    admin = harness.started(c, flags=["-history-limit", "4194304", "-raft-snap-int", "1h"])
    shop = tenant(admin, "shop")
    for query in ("", "as_of=2099-01-01T00:00:00Z", "as_of=-1s&force=perhaps", "as_of=-1s&dry_run"):
        c.check(shop.request("POST", "/db/restore?" + query).status == 400, query)
    c.check("history starts" in rqctl(c, shop, "database restore shop --as-of -1h --force", 1), "before its creation")
    admin.node.stop()
    restart(admin.node)
    lost = written(shop, INSERT)
    shop.sql(INSERT)
    restart(admin.node)    # the history loses the commits since the last checkpoint
    c.check("lacks that exact state" in rqctl(c, shop, f"database restore shop --as-of {lost}", 1) and len(shop.rows(SELECT)) == 3, "inexact")
    done = json.loads(rqctl(c, shop, f"database restore shop --as-of {lost} --force --json"))
    c.check(not done["exact"] and done["as_of"] < lost and done["previous"] and shop.rows(SELECT) == [(1,)], f"forced: {done}")
    shop.sql("INSERT INTO t VALUES(randomblob(2200000))")
    words = f"database restore shop --as-of {done['previous']}"
    c.check("could not be reversed" in rqctl(c, shop, words, 1) and shop.rows("SELECT count(*) FROM t") == [(2,)], "irreversible")
    c.check("only a backup" in rqctl(c, shop, words + " --force") and len(shop.rows(SELECT)) == 3, "forced")


# --- usage ---------------------------------------------------------------------------------------------------------

def usage_is_summed_over_the_nodes(c):
    admin = harness.started(c, 3)
    wait_links(admin.nodes)
    front = admin.on(new_proxy(c, admin, None))
    shop, blog = tenant(admin, "shop"), tenant(admin, "blog")
    for node in admin.nodes:
        at = shop.on(node)
        at.rows(SELECT), hrana(at, SELECT), code_of(at, "SELECT * FROM missing", "/db/query")
        at.sql(INSERT), at.sql(INSERT, params="queue&wait"), hrana(at, "BEGIN", INSERT, "COMMIT"), at.json("POST", "/db/load", INSERT.encode())
    rqctl(c, front, "database read-only blog on")
    for node in admin.nodes:
        code_of(blog.on(node), INSERT), hrana(blog.on(node), INSERT)
    rows = json.loads(rqctl(c, front, "database usage --sort writes --json"))
    found = [(row["name"], row["reads"], row["writes"], row["refusals"], row["errors"]) for row in rows]
    c.check(found == [("shop", 9, 13, 0, 3), ("blog", 0, 1, 6, 6), ("default", 0, 0, 0, 0)], f"the sums: {found}")
    c.check(rows[0]["bytes"] >= 8192 and rows[0]["seconds"] > 0, f"size and time: {rows[0]}")
    c.check(re.search(r"blog.*default.*shop", rqctl(c, front, "database usage --sort refusals"), re.S), "another order")
    c.check(json.loads(rqctl(c, shop.on(front.node), "database usage --json")) == rows[:1], "an owner sees its own")
    c.check((own := front.within("shop").json("GET", "/usage")["databases"]) == rows[:1], f"a base URL: {own}, {rows}")
    for option in ("--databases sh*", "--database shop"):
        c.check(json.loads(rqctl(c, front, "database usage --json " + option)) == rows[:1], option)
    c.check("match" in rqctl(c, front, "database usage --databases none", 1), "no such database")
    clerk = admin.member("clerk", grant("select", "shop"), grant("select", "blog", "t"))
    said = rqctl(c, clerk, "database usage --databases *o*", 1)
    c.check("no usage for blog" in said and "shop" in said, f"a match that lacks the privilege is named: {said}")
    for words in ("--dat shop database usage --j", "database --j usage --databas=shop"):
        c.check(json.loads(rqctl(c, front, words)) == rows[:1], f"abbreviations of version 0.5: {words}")
    c.check("unknown option --s" in rqctl(c, front, "database usage --s size", 2), "one that was always ambiguous")
    absent = next(node for node in admin.nodes if node is not leader_of(admin.nodes))
    absent.kill_tree()
    said = rqctl(c, front, "database usage", 1)
    c.check(f"node {absent.node_id} has not responded" in said and "shop" in said, said)


def usage_of_many_databases_comes_in_pages(c):
    admin = harness.started(c, 2)
    wanted = {f"d{i}": i % 3 + 1 for i in range(400)}
    for name, reads in wanted.items():
        admin.json("PUT", "/databases/" + name)
        for _ in range(reads):
            admin.on(admin.nodes[1]).within(name).rows("SELECT 1")
    found = admin.json("GET", "/usage")
    c.check({d["name"]: d["reads"] for d in found["databases"]} == {"default": 0, **wanted} and not found["missing"], "each is counted once")


# --- offboarding ---------------------------------------------------------------------------------------------------

def a_drop_removes_only_its_own_users(c):
    admin = harness.started(c)
    shop, blog = tenant(admin, "shop"), tenant(admin, "blog")
    admin.member("clerk", grant("select", "shop", "t"))
    admin.member("both", grant("select", "shop"), grant("select", "blog"))
    admin.member("monitor", grant("select", "shop"), permissions=["status"])
    admin.member("nothing")
    admin.user("support", "clerk", "blog")
    admin.user("newcomer")
    removed = json.loads(rqctl(c, admin, "database drop shop --with-owner --json"))["removed"]
    c.check(removed == {"users": ["clerk", "shop"], "roles": ["shop"]}, f"{removed}")
    left = {kind: " ".join(item["name"] for item in admin.json("GET", "/access/" + kind)[kind]) for kind in removed}
    c.check(left == {"users": "blog both monitor newcomer nothing support", "roles": "blog both clerk monitor nothing"}, f"{left}")
    for attempt in range(2):
        successor = tenant(admin, "shop")
        admin.json("DELETE", "/databases/shop", {"with_owner": True}, {"Idempotency-Key": "once"})
        c.check(successor.request("POST", "/db/query", [SELECT]).status == (200 if attempt else 401), "a retry spares the next customer")
    c.check(shop.request("POST", "/db/query", [SELECT]).status == 401 and blog.rows(SELECT) == [(1,)], "only its token is gone")
    c.at_once([(lambda name: tenant(admin, name) and admin.json("DELETE", "/databases/" + name, {"with_owner": True}), f"d{i}") for i in range(8)])
    c.check(len(admin.json("GET", "/access/users")["users"]) == 7, "drops next to other changes of users")


def files_with(node, text):
    found = []
    for directory, _, names in os.walk(node.data_dir):
        for path in filter(os.path.isfile, (os.path.join(directory, name) for name in names)):
            try:
                with open(path, "rb") as file:
                    found += [path] * (text.encode() in file.read())
            except FileNotFoundError:
                found.append(path)    # it may have been renamed
    return found


def a_purge_erases_the_rows_from_every_node(c):
    admin = harness.started(c, 3, flags=PROMPT)
    leader = leader_of(admin.nodes)
    admin, absent = admin.on(leader), next(node for node in admin.nodes if node is not leader)
    shop, blog, secret = tenant(admin, "shop"), tenant(admin, "blog"), "leaver@example.org"
    index = written(blog, INSERT)
    for node in admin.nodes:
        shop.on(node).sql(["INSERT INTO t VALUES(?)", secret])
        blog.on(node).rows(SELECT)
        c.need(files_with(node, secret), "the search finds the row")
    blog.sql("DELETE FROM t")
    absent.stop()
    wait_for("its absence", HANG, lambda: admin.json("GET", "/status?key=store.erasure")["delays"])
    rqctl(c, admin, "database drop shop --with-owner")
    said = rqctl(c, admin, "database purge shop")
    c.check(f"Node {absent.node_id} is absent" in said, said)
    wait_for("the erasure", HANG, lambda: admin.json("GET", "/status?key=store.erasure")["pending"])
    c.check(admin.json("GET", "/status?key=store.erasure")["index"] == 0, "the log is kept for the absent member")
    wait_for("the directory to go", HANG, lambda: not any("/store/" in path for path in files_with(leader, secret)), 0.2)
    restart(leader)    # only its catalog file knows of the purge now
    restart(absent)
    for node in admin.nodes:
        c.check(node.log_says("of the databases purged up to index"), "the node says when it is done")
        wait_for("the rows to go", HANG, lambda node=node: not files_with(node, secret), 0.2)
        erasure = admin.on(node).json("GET", "/status?key=store.erasure")
        c.check(not erasure["pending"] and erasure["index"] > index, f"nothing is pending: {erasure}")
        c.check(blog.on(node).rows(SELECT, f"as_of={index}") == [(1,), (2,)], "a neighbor keeps its history")


def a_lost_token_is_replaced(c):
    admin, lost = harness.started(c), {}

    class Lossy(http.server.BaseHTTPRequestHandler):
        """Loses the first response to each kind of request."""

        def relay(self):
            body = self.rfile.read(int(self.headers.get("Content-Length", 0)))
            response = admin.request(self.command, self.path, body, {"Idempotency-Key": self.headers["Idempotency-Key"]})
            if lost.setdefault(self.command, response) is not response:
                self.wfile.write(f"HTTP/1.0 {response.status} -\r\nX-Rq-Error: {response.get('X-Rq-Error') or ''}\r\n\r\n".encode() + response.body)
        do_GET = do_PUT = do_POST = do_DELETE = relay

    with http.server.HTTPServer(("127.0.0.1", 0), Lossy) as server:
        threading.Thread(target=server.serve_forever, daemon=True).start()
        made = json.loads(rqctl(c, admin, f"-H http://127.0.0.1:{server.server_port} database create shop --owner shop --expires 30d --json"))
        server.shutdown()
    c.check(len(lost) == 4 and made["name"] == "shop" and made["owner"]["expires"], f"{made}")
    c.check([token["id"] for token in admin.json("GET", "/access/tokens")["tokens"]] == [made["owner"]["id"]], "the lost tokens are revoked")
    c.check(admin.using(bearer(made["owner"]["token"])).within("shop").rows("SELECT 1") == [(1,)], "the printed one works")
    c.check("already exists" in rqctl(c, admin, "database create shop --owner shop", 1), "another command replaces nothing")


TESTS = [a_read_only_database_refuses_every_write, only_an_administrator_overrides_read_only, a_restore_is_reversed_with_every_write,
         random_restores_follow_a_model, an_unsafe_restore_needs_force, usage_is_summed_over_the_nodes, usage_of_many_databases_comes_in_pages,
         a_drop_removes_only_its_own_users, a_purge_erases_the_rows_from_every_node, a_lost_token_is_replaced]

if __name__ == "__main__":
    parser = cases.arguments(__doc__)
    parser.add_argument("--seed", type=int, default=1)
    sys.exit(cases.main(TESTS, cases.Case, parser.parse_args()))
