#!/usr/bin/env python3
"""Creates, forks, drops and restores databases over HTTP, directly and through rq-proxy."""

import http.client
import json
import os
import pathlib
import sys
import time
from concurrent.futures import ThreadPoolExecutor

sys.path.insert(0, os.path.join(os.path.dirname(os.path.abspath(__file__)), ".."))
import cases
import rqproxy
import proxy_form
from cluster_nodes import document, wait_for
from http_api.base_urls import READ, READS, SERVED, WRITE, WRITES, Base, outcome, refusal, started, touched, waits
from session.hrana_socket import Socket

BLOBS = "WITH RECURSIVE n(i) AS (SELECT 1 UNION ALL SELECT i + 1 FROM n WHERE i < %d) INSERT INTO t(v) SELECT printf('%%.10000c', i) FROM n"


def made(node, name, **options):
    response = Base(node).ask("PUT", "/databases/" + name, options or None)
    if response.status != 201:
        raise ValueError("PUT %s: %s %s" % (name, response.status, response.body))
    return Base(node, name).fill()


def names(root, part="databases"):
    return [entry["name"] for entry in root.json("GET", "/databases")[part]]


def enforced(b):
    return b.json("GET", "/db/foreign-keys")["enforced"]


def create_drop_and_restore(c):
    node = started(c)
    root = Base(node)
    c.check(root.json("GET", "/databases") == {"databases": [{"name": "default", "id": 0, "state": "live"}], "dropped": []}, "a cluster without named databases")
    shop, loose = made(node, "shop"), made(node, "loose", foreign_keys=False)
    c.check((enforced(shop), enforced(loose)) == (True, False), "foreign keys are enforced unless asked otherwise")
    c.check(names(root) == ["default", "shop", "loose"] and root.json("GET", "/databases/default")["id"] == 0, "the list")
    first = root.json("GET", "/databases/shop")["id"]
    c.check(root.json("DELETE", "/databases/shop")["state"] == "dropped" and names(root, "dropped") == ["shop"], "a drop")
    made(node, "shop").execute(WRITE)
    c.check(refusal(root.ask("POST", "/databases/shop/undrop")) == (409, "DATABASE_EXISTS"), "a restore while the name is taken")
    c.check(refusal(root.ask("DELETE", "/databases/shop", {"id": first})) == (404, "NO_DATABASE"), "a drop of an earlier id")
    root.json("DELETE", "/databases/shop")
    root.json("POST", "/databases/shop/undrop", {"id": first})
    c.check(shop.values("SELECT count(*) FROM t") == [0] and shop.values(READ) == [shop.secret], "the first one is restored")
    root.json("POST", "/databases/shop/purge")
    c.check(names(root, "dropped") == [] and "shop" in names(root), "a purge deletes only dropped databases")
    before = root.json("GET", "/databases")
    for method, target, body, wanted in (
            ("PUT", "shop", None, 409), ("PUT", "default", None, 409), ("DELETE", "default", None, 400), ("DELETE", "nope", None, 404), ("GET", "nope", None, 404),
            ("POST", "nope/undrop", None, 404), ("POST", "nope/fork/x", None, 404), ("POST", "shop/fork/loose", None, 409), ("POST", "shop/fork/", None, 400),
            ("POST", "shop/fork/X", None, 400), ("POST", "shop/fork/x/y", None, 400), ("PUT", "X", None, 400), ("PUT", "x" * 64, None, 400), ("PUT", "x/", None, 404),
            ("DELETE", "shop/", None, 404), ("DELETE", "shop/undrop", None, 404), ("DELETE", "shop/db/nothing", None, 404), ("GET", "shop/purge", None, 404),
            ("PUT", "x?size_limit=1", None, 400), ("PUT", "x?as_of=1", None, 400), ("PUT", "x?queue", None, 400), ("GET", "shop?level=wek", None, 400),
            ("DELETE", "shop?as_of=1", None, 400), ("POST", "shop/fork/x?as_of=soon", None, 400), ("POST", "shop/fork/x?asof=1", None, 400),
            ("PUT", "x", {"size_limt": 1}, 400), ("PUT", "x", {"size_limit": "1"}, 400), ("PUT", "x", {"size_limit": -1}, 400), ("PUT", "x", {"foreign_keys": 0}, 400),
            ("PUT", "x", [], 400), ("PUT", "x", "{", 400), ("POST", "shop/fork/x", {"as_of": 1}, 400), ("PUT", "shop/size-limit", None, 400)):
        response = root.ask(method, "/databases/" + target, body)
        c.check(response.status == wanted, "%s %s %s: %s %s" % (method, target, body, response.status, response.body))
    c.check(root.ask("DELETE", "/databases/shop", X_Namespace="loose").status == 400, "a path and a header that differ")
    c.check([e["id"] for e in root.json("GET", "/databases")["databases"]] == [e["id"] for e in before["databases"]], "a refusal changed the catalog")


def keys_and_permissions(c):
    node = c.node("n1", start=False)
    users = os.path.join(node.work_dir, "users.json")
    with open(users, "w") as f:
        json.dump([{"username": "*", "perms": ["ready"]}, {"username": "a", "password": "a", "perms": ["all"]}, {"username": "b", "password": "b", "perms": ["all"]},
                   {"username": "c", "password": "c", "perms": ["query", "execute", "load", "backup", "branch", "past"]}], f)
    node.command[-1:-1] = ["-auth", users]
    node.start()
    node.wait_ready()
    root, (a, b, app) = Base(node), ("Basic YTph", "Basic Yjpi", "Basic Yzpj")

    def keyed(method, target, key, user=a):
        response = root.ask(method, "/databases/" + target, Authorization=user, Idempotency_Key=key)
        return response.status, json.loads(response.body)["id"] if response.status < 300 else None

    created, forked = keyed("PUT", "shop", "1"), keyed("POST", "shop/fork/test", "2")
    c.check(created[0] == 201 and keyed("PUT", "shop", "1") == created, "a repeated creation")
    c.check(keyed("PUT", "shop", "other")[0] == keyed("PUT", "shop", "1", b)[0] == 409, "another key, or another user's")
    dropped = keyed("DELETE", "shop", "3")
    c.check(forked[0] == 201 and keyed("POST", "shop/fork/test", "2") == forked, "a repeated fork whose source is gone")
    again = keyed("PUT", "shop", "4")
    c.check(keyed("DELETE", "shop", "3") == dropped and keyed("GET", "shop", "5") == (200, again[1]), "a repeated drop spares the name's next database")
    c.check(refusal(root.ask("DELETE", "/databases/shop", Authorization=a, Idempotency_Key="6", X_Rq_Deadline="1")) == (504, "DEADLINE_PASSED"), "a late request")
    for method, target in (("PUT", "/databases/x"), ("DELETE", "/databases/shop"), ("POST", "/databases/shop/fork/x"), ("POST", "/databases/shop/undrop"),
                           ("POST", "/databases/shop/purge"), ("PUT", "/databases/shop/size-limit"), ("POST", "/v1/namespaces/x/create"), ("DELETE", "/v1/namespaces/shop")):
        c.check(refusal(root.ask(method, target, Authorization=app)) == (401, "FORBIDDEN"), "%s %s needs the permission all" % (method, target))
    for target in ("/databases", "/databases/shop", "/databases/shop/db/query?q=SELECT+1", "/databases/nope/db/query?q=SELECT+1"):
        c.check(root.ask("GET", target).status == 401 and root.ask("GET", target, Authorization=app).status == (404 if "nope" in target else 200), target + " needs query")
    root.ask("POST", "/db/history/forget", Authorization=a, X_Namespace="test")
    c.check(node.log_says("a requested DELETE /databases/shop") and node.log_says("a requested POST /databases/test/db/history/forget"), "the audit log names the database")


def forks(c):
    cluster = c.started(3)
    one, two = cluster.followers()
    root, shop = Base(one).fill(), made(one, "shop", foreign_keys=False, size_limit=50_000_000)
    shop.execute(BLOBS % 500)  # several chunks of a load, and more than an export's credit
    index = json.loads(shop.ask("POST", "/db/execute?raft_index", [WRITE], Idempotency_Key="k").body)["raft_index"]
    time.sleep(0.01)
    shop.execute("DELETE FROM t WHERE id > 10")
    for name, params, count in (("now", "", 10), ("then", "?as_of=%d" % index, 501)):
        responses = [Base(node).ask("POST", "/databases/shop/fork/" + name + params, Idempotency_Key=name) for node in (one, two)]
        c.need([r.status for r in responses] == [201, 201], "a fork and its repetition: %s" % [r.body for r in responses])
        fork = Base(two, name)
        c.check(fork.values("SELECT count(*) FROM t") == [count] and fork.values("PRAGMA integrity_check") == ["ok"], name + ": its rows")
        c.check(not enforced(fork) and json.loads(responses[0].body)["size_limit"] == 50_000_000, name + ": the settings of its source")
        fork.ask("POST", "/db/execute", [WRITE], Idempotency_Key="k")
        c.check(fork.values("SELECT count(*) FROM t") == [count + 1], name + ": a key of its source is new in a fork")
    c.check(shop.values("SELECT count(*) FROM t") == [10], "the source is untouched")
    index = root.execute(WRITE, params="raft_index")["raft_index"]
    root.execute(WRITE)
    for name, params, count in (("d1", "", 2), ("d2", "?as_of=%d" % index, 1)):
        root.ask("POST", "/databases/default/fork/" + name + params)
        c.check(Base(two, name).values("SELECT count(*) FROM t") == [count], "a fork of the default database" + params)
    target = "/databases/shop/fork/racing?as_of=%d" % (index - 1)
    with ThreadPoolExecutor() as pool:
        raced = list(pool.map(lambda node: Base(node).ask("POST", target, Idempotency_Key="race").status, (one, two)))
    c.check(root.ask("POST", target, Idempotency_Key="race").status == 201 and Base(one, "racing").values("SELECT count(*) FROM t") == [10],
            "two attempts at once, and a third: %s" % raced)
    for target, body, wanted in (("?as_of=2020-01-01T00:00:00Z", None, 410), ("?as_of=%d" % index, {"size_limit": 1000}, 507)):
        response = root.ask("POST", "/databases/shop/fork/failed" + target, body)
        c.check(response.status == wanted, "a fork that fails: %s %s" % (response.status, response.body))
        wait_for("its staged database is purged", 60, lambda: not names(root, "dropped"))
    c.check("failed" not in names(root), "a failed fork leaves no database")


def size_limits(c):
    node = started(c)
    root, small = Base(node), made(node, "small", size_limit=200_000)
    root.execute(BLOBS % 50)
    before = small.state()
    c.check(refusal(small.ask("POST", "/db/load", root.ask("GET", "/db/backup").body)) == (507, "DATABASE_FULL") and small.state() == before, "a file above the limit")
    small.execute(BLOBS % 50)
    wait_for("writes are refused", 60, lambda: refusal(small.ask("POST", "/db/execute", [BLOBS % 1])) == (507, "DATABASE_FULL"))
    c.check(refusal(small.ask("POST", "/db/execute?queue&wait", [BLOBS % 1])) == (507, "DATABASE_FULL"), "a queued write is refused, and blocks no other")
    c.check(refusal(small.ask("POST", "/db/execute?queue", ["DELETE FROM t WHERE 0", BLOBS % 1])) == (507, "DATABASE_FULL"), "also one that doesn't wait")
    small.execute("DELETE FROM t WHERE id = 1", params="queue&wait")
    c.check(b"DATABASE_FULL" in small.pipeline(BLOBS % 9, close=True).body and small.values(READ) == [small.secret], "Hrana is told, and reads continue")
    c.check(root.json("PUT", "/databases/small/size-limit", {"size_limit": 0})["size_limit"] == 0, "the limit is lifted")
    wait_for("writes continue", 60, lambda: small.ask("POST", "/db/execute", [BLOBS % 9]).status == 200)


def acknowledged_queued_writes(c):
    node = started(c, "-transaction-turn-timeout", "1h", "-transaction-idle-timeout", "1h")
    root, b = Base(node), made(node, "shop")

    def queue_behind_lock():
        tx = b.json("POST", "/db/tx?write", [READ])["transaction"]
        b.execute(WRITE, params="queue")
        return tx

    def written():
        b.execute("DELETE FROM t WHERE 0", params="queue&wait")
        return b.values("SELECT count(*) FROM t WHERE v = 'written'")[0]

    b.execute(BLOBS % 50)
    tx = queue_behind_lock()
    root.json("PUT", "/databases/shop/size-limit", {"size_limit": 100_000})
    wait_for("queued writes need a trial, which waits for the earlier ones", 60,
             lambda: b"above its size limit" in b.ask("POST", "/db/execute?queue&timeout=100ms", ["UPDATE t SET v = 1 WHERE 0"]).body)
    b.ask("DELETE", "/db/tx/" + tx)
    c.check(written() == 1, "a write that was acknowledged below the limit is applied")
    root.json("PUT", "/databases/shop/size-limit", {"size_limit": 0})
    for purge in (False, True):
        tx = queue_behind_lock()
        with ThreadPoolExecutor() as pool:
            waiting = pool.submit(b.ask, "POST", "/db/execute?queue&wait&timeout=2m", [WRITE])
            waits(node, 1)
            root.json("DELETE", "/databases/shop")
            b.ask("DELETE", "/db/tx/" + tx)
            c.check(refusal(waiting.result()) == (404, "NO_DATABASE"), "a client that waits is told of the drop")
        root.json("POST", "/databases/shop/" + ("purge" if purge else "undrop"))
        c.check(purge or written() == 2, "an acknowledged write is applied after the undrop")
    wait_for("a purge ends the write", 60, lambda: b"is refused" in pathlib.Path(node.log_path).read_bytes())


def socket_paths(c):
    cluster = c.started(1, [])
    node, proxy = cluster.leader(), rqproxy.started(c, cluster, "-probe-timeout", "3s")
    Base(node).fill()

    def reaches_default(at, path):
        s = Socket(at, path=path)
        try:
            return b" 101 " in s.head[0] and "hello_ok" in str(s.hello()) and "secret-of-default" in str(
                s.ask({"type": "open_stream"}, {"type": "execute", "stmt": {"sql": READ}}))
        finally:
            s.socket.close()

    made(node, "shop")
    for at in (node, proxy):
        for path in ("/", "/v2", "/some/path", "/default", "/shop", "/shop/", "//shop?timeout=1m", "/database/shop/",
                     "/db/other", "/db/shop", "/dev/shop/v2", "/v1/namespaces/shop"):
            c.check(reaches_default(at, path) == (path in ("/", "/v2")), "a WebSocket at " + path)
        for name in ("db", "database"):
            c.check(b"/databases/NAME/" in Base(at).ask("POST", "/db/query?%s=shop" % name, [READ]).body, "the refusal of ?" + name)


def proxy_reports_a_drop(c):
    cluster = c.started(1, [])
    proxy, root = rqproxy.started(c, cluster, "-probe-timeout", "3s"), Base(cluster.leader())
    b = made(proxy, "shop")
    b.json("PUT", "/db/changes")
    s, feed = b.socket(), http.client.HTTPConnection(proxy.host, proxy.http_port, timeout=120)
    s.hello()
    write = {"type": "execute", "stmt": {"sql": WRITE}}
    c.check("message" not in s.ask({"type": "open_stream"}, write)[1], "a write before the drop")
    feed.request("GET", "/databases/shop/db/changes?from=%d" % touched(b))
    changes = feed.getresponse()
    changes.readline()
    root.json("DELETE", "/databases/shop")
    made(root.node, "shop").json("PUT", "/db/changes")
    last = changes.read().splitlines()[-1]
    c.check(json.loads(last)["code"] == "NO_DATABASE", "the change stream ends with the drop: %s" % last)
    result = s.ask({"type": "open_stream", "stream_id": 2}, {**write, "stream_id": 2})[1]
    c.check("dropped" in result.get("message", "") and b.values("SELECT count(*) FROM t") == [0], "a new stream of the old socket: %s" % result)
    s.socket.close()
    feed.close()


def calls_of_libsql(c):
    node = started(c)
    root = Base(node)

    def call(method, target, body=None):
        response = root.ask(method, "/v1/namespaces/" + target, body)
        return response.status, response.body and json.loads(response.body)["error"]

    c.check(call("POST", "a/create", {"max_db_size": "10 MiB", "jwt_key": None, "allow_attach": False}) == (200, b""), "create")
    a = Base(node, "a", by_header=True).fill()
    c.check(root.json("GET", "/databases/a")["size_limit"] == 10 << 20 and enforced(a), "its size limit and foreign keys")
    time.sleep(0.05)
    then = time.time()
    time.sleep(0.05)
    a.execute(WRITE)
    stamp = time.strftime("%Y-%m-%dT%H:%M:%S", time.gmtime(then)) + ".%06d" % (then % 1 * 1e6)
    c.check([call("POST", "a/fork/b"), call("POST", "a/fork/c", {"timestamp": stamp})] == [(200, b"")] * 2, "fork")
    c.check([Base(node, name).values("SELECT count(*) FROM t") for name in "bc"] == [[1], [0]], "the forks' rows")
    for method, target, body, status, text in (
            ("POST", "a/create", {}, 400, "already exists"), ("POST", "x/create", {"jwt_key": "k"}, 400, "jwt_key"), ("POST", "x/create", {"dump_url": "file:///x"}, 400, "dump_url"),
            ("POST", "x/create", {"shared_schema": True}, 400, "shared_schema"), ("POST", "x/create", {"max_db_size": "big"}, 400, "size"), ("POST", "X/create", {}, 400, "name"),
            ("POST", "a/fork/x", {"timestamp": "soon"}, 400, "time"), ("POST", "a/config", {}, 404, "only"), ("DELETE", "a/stats/rows", None, 404, "only"),
            ("DELETE", "x", None, 404, "no database")):
        found = call(method, target, body)
        c.check(found[0] == status and text in found[1], "%s %s %s: %s" % (method, target, body, found))
    c.check(b"unknown parameter 'foo'" in root.ask("POST", "/v1/namespaces/x/create?foo", {}).body, "a parameter")
    c.check(call("DELETE", "a", {"keep_backup": True}) == (200, b"") and names(root) == ["default", "b", "c"], "delete")


def through_the_proxy(c):
    cluster = c.started(3, ["-http-self-url", "http://node.example"])
    proxy, bound = (rqproxy.started(c, cluster, "-probe-timeout", "3s", *flags) for flags in ((), ("-database", "default")))
    root, other = Base(proxy).fill(), made(proxy, "other")
    made(proxy, "db").json("PUT", "/db/changes")
    bound.stop()
    bound.command[-1] = "db"
    bound.start()
    bound.wait_ready()
    before = root.state(), other.state()
    by_flag = Base(bound)
    by_flag.name, by_flag.secret = "db", "secret-of-db"
    for way, b in (("base URL", Base(proxy, "db")), ("header", Base(proxy, "db", by_header=True)), ("-database", by_flag)):
        for name in ("execute", "query", "request", "tx", "session", "changes", "branch", "hrana_pipeline", "hrana_cursor", "hrana_protobuf_pipeline",
                     "hrana_statements", "hrana_socket", "backup", "load", "status", "readyz"):
            effect, *uses = SERVED[name]
            for i, use in enumerate(uses):
                count = b.values("SELECT count(*) FROM t")
                status, body = outcome(use, b)
                c.check(status == 200 and (not effect & READS or b"secret-of-db" in body), "%s %d by %s: %s %s" % (name, i, way, status, body[:200]))
                c.check(not effect & WRITES or b.values("SELECT count(*) FROM t") > count, "%s %d by %s wrote nothing" % (name, i, way))
    c.check(refusal(Base(proxy, "nope").pipeline(READ)) == (404, "NO_DATABASE"), "an unknown name")
    c.check(b" 101 " not in Socket(proxy, path="//databases/db/").head[0], "a WebSocket that misplaces the name")
    c.check(Base(bound, "other").ask("POST", "/db/execute", [WRITE]).status == Base(bound, "other", by_header=True).ask("POST", "/db/execute", [WRITE]).status == 400,
            "-database serves no other one")
    listed = [*by_flag.json("GET", "/nodes").values(), *by_flag.json("GET", "/nodes?ver=2")["nodes"]]
    c.check([node["api_addr"] for node in listed] == [bound.url] * 6, "-database keeps clients that discover nodes: %s" % listed)
    b = Base(proxy, "db")
    baton = document(b.pipeline("CREATE TEMP TABLE x(v)", "BEGIN", WRITE))["baton"]
    c.check(other.pipeline(WRITE, "COMMIT", baton=baton).status >= 400, "a baton of another database")
    b.pipeline("ROLLBACK", baton=baton, close=True)
    count, victim = b.values("SELECT count(*) FROM t")[0], proxy.current(cluster)
    c.check((root.state(), other.state()) == before, "another database was changed")
    victim.kill_tree()
    c.check(root.ask("POST", "/databases/db/fork/after").status == 201, "a fork while the node is lost")
    b.execute(WRITE)
    c.check([x.values("SELECT count(*) FROM t") for x in (b, Base(proxy, "after"))] == [[count + 1], [count]], "writes after the failover")


def is_too_many(response, word):
    return response.status == 503 and b"too many transactions are open" in response.body and word in response.body


@proxy_form.direct_only(proxy_form.RETRIES)
def transactions_are_limited_per_node(c):
    node = started(c, "-max-transactions", "4", "-transaction-idle-timeout", "10m", "-transaction-timeout", "10m")
    a, b, root = made(node, "a"), made(node, "b"), Base(node)
    for greedy, name in ((root, b"default"), (a, b"a")):
        held = [greedy.json("POST", "/db/tx", [READ])["transaction"] for _ in range(4)]
        c.check(is_too_many(greedy.ask("POST", "/db/tx", [READ]), b"(-max-transactions)"), greedy.name + " alone has the whole limit")
        last = b.json("POST", "/db/tx", [READ])["transaction"]
        c.check(is_too_many(greedy.ask("POST", "/db/tx", [READ]), b"database %s has" % name), greedy.name + " cannot take the reserve")
        c.check(root.json("GET", "/status")["store"]["queues"]["transactions_open"] == 5, "the status counts all databases")
        for base, name in [(b, last), *((greedy, name) for name in held)]:
            base.json("POST", "/db/tx/%s/commit" % name)


@proxy_form.direct_only(proxy_form.RETRIES)
def transactions_leave_slots_for_other_databases(c):
    root = Base(started(c, "-transaction-idle-timeout", "10m", "-transaction-timeout", "10m"))
    bases = [Base(root.node, "d%d" % i) for i in range(193)]
    with ThreadPoolExecutor(8) as pool:
        list(pool.map(lambda b: root.ask("PUT", b.prefix), bases))
        held = list(pool.map(lambda b: b.json("POST", "/db/tx", ["SELECT 1"])["transaction"], bases[:-1]))
    c.check(is_too_many(bases[-1].ask("POST", "/db/tx", ["SELECT 1"]), b"too many databases"), "the 193rd database is refused")
    c.check(bases[-1].values("SELECT 1") == [1], "it serves reads")
    bases[0].json("POST", "/db/tx/%s/commit" % held[0])
    c.check(bases[-1].ask("POST", "/db/tx", ["SELECT 1"]).status < 300, "it begins one when another has ended")


TESTS = [create_drop_and_restore, keys_and_permissions, forks, size_limits, acknowledged_queued_writes, socket_paths,
         proxy_reports_a_drop, transactions_are_limited_per_node,
         transactions_leave_slots_for_other_databases, calls_of_libsql, through_the_proxy]

if __name__ == "__main__":
    sys.exit(cases.main(TESTS, cases.Case, cases.arguments(__doc__).parse_args()))
