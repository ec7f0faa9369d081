#!/usr/bin/env python3
"""Misplaced and conflicting names, retries and resumed streams never reach the wrong database, on a node or through rq-proxy."""

import base64
import contextlib
import http.client
import itertools
import json
import os
import pathlib
import subprocess
import sys

sys.path.insert(0, os.path.join(os.path.dirname(os.path.abspath(__file__)), ".."))
import cases
import rqproxy
from cluster_nodes import wait_for
from http_api.base_urls import READ, WRITE, Base, refusal, started
from http_api.lifecycle import made, names
from replication.upgrade import RELEASED, build_released
from rqnode import HANG
from session.hrana_socket import Socket

INVALID = (400, "INVALID_REQUEST")


def proxy_for(c, node, *flags):
    return rqproxy.started(c, [node], "-probe-timeout", "10s", *flags)


def encoded(name):
    return base64.b64encode(name.encode()).decode()


def restart(node):
    node.stop()
    node.start()
    node.wait_ready()


def reached(at, base="", query="", **headers):
    """The databases that the HTTP API, Hrana and a WebSocket read from. None stands for a refusal."""
    read = {"type": "execute", "stmt": {"sql": READ}}
    responses = [Base(at).ask("POST", base + "/db/query" + query, [READ], **headers),
                 Base(at).ask("POST", base + "/v2/pipeline" + query, {"requests": [read, {"type": "close"}]}, **headers)]
    texts = [None if r.status in (400, 404) else r.body.decode() for r in responses]
    s = Socket(at, path=base + "/" + query, headers={k.replace("_", "-"): v for k, v in headers.items()})
    with s.socket:
        is_open = b" 101 " in s.head[0] and "hello_ok" in str(s.hello())
        texts.append(json.dumps(s.ask({"type": "open_stream"}, read)) if is_open else None)
    return {text and text.split("secret-of-")[-1].split('"')[0] for text in texts}


def expect(c, wanted, at, *args, **headers):
    found = reached(at, *args, **headers)
    c.check(found == {wanted}, f"{at.node_id} {args} {headers}: {found} instead of {wanted}")


def names_in_parameters_and_paths(c):
    node = started(c)
    root = Base(node)
    c.check(refusal(root.ask("POST", "/db/load?database=shop", WRITE)) == INVALID, "a load before the database exists")
    c.check(root.ask("PUT", "/db/load/shop", WRITE).status == 200, "until then, the end of the path is a file's name, as in version 0.4")
    shop = made(node, "shop")
    before = root.state(), shop.state()
    for at in (node, proxy_for(c, node)):
        for query in ("database=shop", "DB=Shop", "dbname=shop", "databaseName=shop", "namespace=sh%6fp", "db=shop&db=default", "db=shop&db=main",
                      "a&b&c&d&e&f&g&h&i&db=shop"):
            expect(c, None, at, "", "?" + query)
        expect(c, None, at, "", "?db=shop", X_Namespace="default")
        for query in ("database=default", "db=main", "db=", "db=legacy"):
            expect(c, None, at, "", "?" + query)
        for request in ("POST /db/load?database=shop", "POST /db/load?database=shpo", "POST /boot?db=shpo", "GET /db/backup?db=shop",
                        "POST /db/history/forget?db=shpo", "DELETE /db/history?db=shpo", "PUT /db/changes?db=shop", "GET /db/changes?db=shop",
                        "PUT /db/foreign-keys?db=shop", "POST /db/tx?db=shop", "POST /session?db=shop", "POST /db/undo?db=shop&from=1",
                        "PUT /db/load/shop/x.db", "PUT /db/load/shop.db", "POST /db/load?name=shop", "POST /db/load?name=shpo", "POST /db/load?shop",
                        "POST /boot?into=shop", "GET /db/backup?database=shpo", "PUT /db/foreign-keys?database=shpo",
                        "GET /db/foreign-keys?db=shpo", "DELETE /db/changes?db=shpo", "PUT /db/history?shop",
                        "POST /db/load/shop", "POST /db/execute/databases/shop/", "GET /db/backup/shop"):
            response = Base(at).ask(*request.split(), WRITE if request.startswith("POST") else None)
            c.check(refusal(response) == INVALID and (b"/databases/NAME/" in response.body or b"unknown parameter" in response.body), f"{request}: {response.body[:200]}")
        c.check(Base(at).ask("POST", "/db/query/other", [READ]).status == 200, "any other end of the path is ignored")
        c.check(Base(at).ask("GET", "/console/?database=shop").status == 200, "the console has this parameter")
    c.check((root.state(), shop.state()) == before, "a refused request changed a database")
    for path in ("/db/load/", "/db/load/x.db", "/databases/default/db/load/shop.db", "/db/load/stdin", "/db/load/dump", "/db/load/default",
                 "/databases/shop/db/load/dump", "/databases/default/db/load/dump"):
        c.check(node.client().request("PUT", path, WRITE).status == 200, f"curl -T to {path}")


def only_named_databases(c):
    """While the default database has no tables, a request must name it to write to it, load it or copy it."""
    node = c.node("n1")
    node.wait_ready()
    create = "CREATE TABLE t(v)"
    made(node, "shop")
    for at in (node, proxy_for(c, node)):
        root = Base(at)
        for method, target, body in (("POST", "/db/execute", [create]), ("POST", "/db/execute?queue", [create]), ("POST", "/db/request", [create]),
                                     ("POST", "/db/request?session", [create]), ("POST", "/db/tx", [create]), ("POST", "/db/load", create), ("POST", "/boot", create),
                                     ("POST", "/v2/pipeline", {"requests": [{"type": "execute", "stmt": {"sql": create}}]}),
                                     ("GET", "/db/backup", None), ("GET", "/dump", None)):
            response = root.ask(method, target, body)
            c.check(b"names no database" in response.body, f"{target}: {response.status} {response.body[:200]}")
            c.check((b"backup --all" in response.body) == (method == "GET"), f"{target}: only a backup gets advice on backups")
        s = root.socket()
        with s.socket:
            s.hello()
            said = s.ask({"type": "open_stream"}, *({"type": "execute", "stmt": {"sql": sql}} for sql in ("BEGIN", "SELECT 1", create, "COMMIT")))
        c.check("names no database" in str(said[3]) and root.values("SELECT count(*) FROM sqlite_schema") == [0], f"a WebSocket: {said}")
    copy = os.path.join(node.work_dir, "copy.db")
    result = rqctl(c, node.address(), "backup", copy)
    c.check(result.returncode == 1 and "--database" in result.stderr and not os.path.exists(copy), f"rqctl: {result}")
    c.check(rqctl(c, node.address(), "--database", "default", "backup", copy).returncode == 0, "rqctl --database default")
    Base(node, "default", by_header=True).execute(create)
    Base(node).execute("DROP TABLE t")
    wait_for("the refusal after the last table is gone", HANG, lambda: Base(node).ask("GET", "/dump").status == 400)
    Base(node).json("DELETE", "/databases/shop")
    Base(node).execute(create)


def selectors_must_agree(c):
    node = started(c, "-http-database-domain", "db.test")
    made(node, "a")
    made(node, "b")
    selectors = [lambda name: {"base": "/databases/" + name}, lambda name: {"X_Namespace": name}, lambda name: {"X_Namespace_Bin": encoded(name)},
                 lambda name: {"Host": name + ".db.test:4001"}, lambda name: {"X_Forwarded_Host": name.upper() + ".DB.test., lb.test"}]
    for at in (node, proxy_for(c, node), proxy_for(c, node, "-database-domain", "db.test")):
        for select in selectors:
            for name, wanted in (("a", "a"), ("default", "default"), ("missing", None), ("x.a", None)):
                expect(c, wanted, at, **select(name))
        for first, second in itertools.permutations(selectors, 2):
            for name in ("a", "b", "default"):
                expect(c, "a" if name == "a" else None, at, **first("a"), **second(name))
        expect(c, "a", at, X_Namespace_Bin=encoded("a").rstrip("="))
        for value in ("", "a", "!!", encoded("a "), encoded("a\0"), encoded("a\r\nX-Other: 1"), encoded("a" * 300), encoded("a") + "," + encoded("b")):
            expect(c, None, at, X_Namespace_Bin=value)
        expect(c, None, at, X_Namespace="")
        for host in ("db.test", "adb.test", "a.other.test", "[::1]:4001"):
            expect(c, "default", at, Host=host)
        c.check(refusal(Base(at).ask("DELETE", "/v1/namespaces/b", Host="a.db.test")) == INVALID, "one tenant's host drops another")
    expect(c, "b", proxy_for(c, node, "-database-domain", "proxy.test"), Host="b.proxy.test")


def hosts_that_name_a_tenant(c):
    node = started(c)
    made(node, "plain")
    for path in ("north/create", "127/create", "plain/fork/south", "gone/create"):
        c.need(Base(node).ask("POST", "/v1/namespaces/" + path, {}).status == 200, path)
    Base(node, "north").fill()
    Base(node).json("DELETE", "/databases/gone")
    for at in (node, proxy_for(c, node)):
        for host in ("north.localhost:4001", "South.db.test", "gone.db.test"):
            expect(c, None, at, Host=host)
            expect(c, None, at, X_Forwarded_Host=host)
        for host in ("plain.db.test", "db1.test", "north", "db.north.test", "127.0.0.9:4001"):
            expect(c, "default", at, Host=host)
        expect(c, "north", at, Host="north.db.test", X_Namespace="north")
        expect(c, "default", at, "/databases/default", Host="north.db.test")
        c.check(Base(at).ask("GET", "/readyz", Host="north.db.test").status == 200, "health checks are not affected")
    restart(node)
    c.check(b"-http-database-domain" in Base(node).ask("POST", "/db/execute", [WRITE], Host="north.db.test").body, "after a restart")


def retries_spare_the_successor(c):
    node = started(c)
    job = [("PUT", "/databases/a", None), ("POST", "/databases/a/fork/b", None), ("PUT", "/databases/a/size-limit", {"size_limit": 1}),
           ("DELETE", "/databases/a", None), ("POST", "/databases/a/undrop", None), ("DELETE", "/v1/namespaces/a", None),
           ("POST", "/databases/a/purge", None), ("DELETE", "/databases/b", None), ("POST", "/databases/b/purge", None)]

    def step(at, i):
        return Base(at).ask(*job[i], Idempotency_Key=f"step-{i}")

    def catalog():
        return [(d["id"], d["state"], d.get("size_limit")) for part in Base(node).json("GET", "/databases").values() for d in part]

    def retry(at):
        for i, status in enumerate(statuses):
            c.check(step(at, i).status == status and catalog() == before, f"{job[i]} again at {at.node_id}")

    statuses = [step(node, i).status for i in range(len(job))]
    c.need(set(statuses) == {200, 201}, f"the job: {statuses}")
    made(node, "a")
    Base(node).json("DELETE", "/databases/a")
    made(node, "a")
    before = catalog()
    retry(proxy_for(c, node))
    c.need(Base(node).ask("POST", "/snapshot").status < 300, "a checkpoint")
    restart(node)
    retry(node)
    c.check(json.loads(step(node, 0).body)["state"] == "purged", "a retry reports what became of its database")


def write(node, text):
    return Base(node, "shop").execute(["INSERT INTO t(v) VALUES(?)", text], params="raft_index")["raft_index"]


def put_back(node, number):
    """Returns the id of the database that had the name."""
    replaced = Base(node).json("DELETE", "/databases/shop")["id"]
    Base(node).json("POST", "/databases/shop/undrop", {"id": number})
    return replaced


def positions_belong_to_one_database(c):
    node = started(c)
    servers = [Base(at, "shop") for at in (node, proxy_for(c, node))]

    def resumed(index):
        return {r.status for b in servers for r in (b.ask("GET", f"/db/changes?once&from={index}.1"),
                                                    b.ask("GET", "/db/changes?once&fmt=sse", Last_Event_ID=str(index)))}

    made(node, "shop").json("PUT", "/db/changes")
    first, of_first = Base(node).json("GET", "/databases/shop")["id"], write(node, "first")
    put_back(node, first)
    c.check(resumed(of_first) == {200}, "an undrop alone keeps positions valid")
    Base(node).json("DELETE", "/databases/shop")
    made(node, "shop").json("PUT", "/db/changes")
    of_second = write(node, "second")
    c.check((resumed(of_first), resumed(of_second)) == ({410}, {200}), "a new database")
    c.check(all(b"belongs to another database" in b.ask("GET", f"/db/changes?once&from={of_first}").body for b in servers), "the cause is named")
    second = put_back(node, first)
    again = write(node, "first again")
    c.check((resumed(of_first), resumed(of_second), resumed(again)) == ({200}, {410}, {200}), "the earlier database")
    put_back(node, second)
    Base(node).json("POST", "/databases/shop/purge")
    restart(node)
    c.check((resumed(of_first), resumed(of_second), resumed(again)) == ({410}, {200}, {410}), "the later one, after a purge and a restart")
    oldest = json.loads(servers[0].ask("GET", f"/db/changes?from={again}").body)["oldest"]
    write(node, "second again")
    c.check(b"second again" in servers[0].ask("GET", f"/db/changes?once&from={oldest}").body, "the refusal has a valid position")
    Base(node).json("DELETE", "/databases/shop")
    made(node, "shop")
    put_back(node, second)
    with contextlib.closing(http.client.HTTPConnection(node.address(), timeout=HANG)) as stream:
        stream.request("GET", "/databases/shop/db/changes")
        idle = json.loads(stream.getresponse().readline())["index"]
    c.check(servers[0].ask("GET", f"/db/changes?once&from={idle + 1}").status == 200, "a new stream can resume before any write")


def a_webhook_hears_of_another_database(c):
    node = started(c)
    out, config = (pathlib.Path(node.work_dir, name) for name in ("sent", "cdc.json"))
    config.write_text(json.dumps({"endpoint": f"file://{out}", "database": "shop"}))
    node.command[1:1] = ["-cdc-config", str(config)]
    made(node, "shop").json("PUT", "/db/changes")
    restart(node)

    def gaps_before(text):
        index = write(node, text)
        wait_for("the change", HANG, lambda: out.exists() and f'"{text}"' in out.read_text())
        wait_for("the stored position", HANG, lambda: any(int(value.split()[1].split(".")[0]) > index for value in Base(node, "shop").values(
            "SELECT CAST(answer AS TEXT) FROM sqlite_rq_answers WHERE key = x'00636463'")))
        return out.read_text().split(f'"{text}"')[0].count("are missing")

    c.check(gaps_before("first") == 0, "no gap at first")
    first = Base(node).json("DELETE", "/databases/shop")["id"]
    made(node, "shop").json("PUT", "/db/changes")
    c.check(gaps_before("second") == 1, "a gap before the new database")
    put_back(node, first)
    c.check(gaps_before("first again") == 2, "a gap before the earlier database")
    restart(node)
    c.check(gaps_before("later") == 2, "the gap is reported once")


def a_proxy_for_one_database(c):
    node = started(c)
    made(node, "shop")
    made(node, "shop2")
    for own in ("shop", "default"):
        proxy = proxy_for(c, node, "-database", own)
        for request in ("DELETE /v1/namespaces/shop2", "DELETE /v1%2fnamespaces/shop%32", "POST /v1/namespaces/new/create",
                        "POST /v1/namespaces/shop2/fork/new", f"POST /v1/namespaces/{own}/fork/new", f"POST /databases/{own}/fork/new",
                        f"POST /databases/{own}//fork/new", f"DELETE /databases/{own}/v1/namespaces/shop2", f"GET /databases/{own}/databases",
                        "DELETE /databases/shop2", "PUT /databases/new", "GET /databases/shop2", "POST /databases/shop2/purge",
                        "GET /databases", "GET /session/1/databases", "GET /access", "PUT /access"):
            response = Base(proxy).ask(*request.split())
            c.check(response.status in (400, 404), f"{request} for {own}: {response.status} {response.body}")
        expect(c, None, proxy, X_Namespace_Bin=encoded("shop2"))
        expect(c, own, proxy, X_Namespace_Bin=encoded(own))
        c.check(Base(proxy).json("GET", "/databases/" + own)["name"] == own, "it describes its own database")
    c.check(names(Base(node)) == ["default", "shop", "shop2"], "the databases are unchanged")


def addresses(b, **headers):
    by_id, listed, leader = (json.loads(b.ask("GET", path, **headers).body) for path in ("/nodes", "/nodes?ver=2&pretty", "/leader"))
    return {n["api_addr"] for n in (*by_id.values(), *listed["nodes"], leader) if n["reachable"]}


def discovery_stays_with_the_proxy(c):
    node = started(c)
    proxy, bound = proxy_for(c, node), proxy_for(c, node, "-database", "default")
    c.check(addresses(Base(proxy)) == addresses(Base(proxy, "default")) == {proxy.url}, "clients get the proxy's address")
    for headers in ({"X_Rq_Addresses": "direct"}, {"User_Agent": "rqsql/0.4.0"}):
        c.check(addresses(Base(proxy), **headers) == addresses(Base(node)), f"the real addresses with {headers}")
        c.check(addresses(Base(bound), **headers) == {bound.url}, "never with -database")


def rqctl(c, url, *words):
    return subprocess.run([os.path.join(c.args.tools, "rqctl"), "-H", url, *words], capture_output=True, text=True, timeout=HANG, check=False)


def one_address_for_all_nodes(c):
    """libcurl resolves NAME.localhost to the loopback address by itself."""
    cluster = c.started(3, ["-http-database-domain", "localhost"])
    leader = cluster.leader()
    follower, victim = (node for node in cluster if node is not leader)
    made(leader, "shop")
    host = f"shop.localhost:{follower.http_port}"
    expect(c, "shop", follower, Host=host)
    for headers in ({"Host": host}, {"X_Forwarded_Host": host + ", lb.test"}):
        c.check(addresses(Base(follower), **headers) == {"http://" + host}, f"discovery keeps the host name of {headers}")
    c.check("http://" + leader.address() in addresses(Base(follower)), "other clients get the real addresses")
    moved = Base(follower).ask("POST", "/db/execute?redirect", [WRITE], Host=host)
    c.check(moved.status == 301 and "/databases/shop/db/execute" in str(moved.headers), f"a redirect keeps the database: {moved.headers}")
    urls = "http://" + host, rqproxy.started(c, cluster, "-probe-timeout", "10s", "-database", "shop").url
    for i, url in enumerate(urls):
        result = rqctl(c, url, "backup", os.path.join(leader.work_dir, f"copy{i}.db"))
        c.check(result.returncode == 0 and "this copy has only" not in result.stderr, f"a backup of shop: {result}")
    result = rqctl(c, urls[0], "--yes", "history", "off")
    c.check(result.returncode == 0 and "default database" not in result.stdout + result.stderr, f"a setting of shop: {result}")
    victim.kill_tree()
    for url in urls:
        result = rqctl(c, url, "status")
        c.check("size of the database shop" in result.stdout and "default database" not in result.stdout, f"the size is labeled: {result}")

        def shows_the_loss(url=url):
            result = rqctl(c, url, "status", "--json")
            states = {row["node"]: row["state"] for row in json.loads(result.stdout)}
            c.need(states[victim.node_id] != "ready", f"a killed node is ready: {result}")
            return result.returncode != 0 and states.pop(victim.node_id) == "?" and sorted(states.values()) == ["reachable", "ready"]

        wait_for("rqctl status reports the killed node", HANG, shows_the_loss)


def rqctl_finds_the_nodes(c):
    cluster = c.started(3)
    proxy = rqproxy.started(c, cluster, "-probe-timeout", "10s")

    def shows_all():
        result = rqctl(c, proxy.url, "status", "--json")
        return result.returncode == 0 and all(node.address() in result.stdout for node in cluster)

    wait_for("rqctl status shows each node at its own address", HANG, shows_all)
    follower = next(node for node in cluster if node is not cluster.leader())
    result = rqctl(c, proxy.url, "node", "drain", follower.node_id)
    c.check(result.returncode == 0 and Base(follower).json("GET", "/status")["http"]["draining"], f"rqctl drains one node: {result}")


TESTS = [names_in_parameters_and_paths, only_named_databases, selectors_must_agree, hosts_that_name_a_tenant, retries_spare_the_successor,
         positions_belong_to_one_database, a_webhook_hears_of_another_database, a_proxy_for_one_database,
         discovery_stays_with_the_proxy, one_address_for_all_nodes, rqctl_finds_the_nodes]


def main():
    parser = cases.arguments(__doc__)
    parser.add_argument("--rqctl-version", choices=RELEASED, help="use the rqctl of this release")
    args = parser.parse_args()
    args.tools = build_released(RELEASED[args.rqctl_version]) if args.rqctl_version else os.path.dirname(args.rqd)
    return cases.main(TESTS, cases.Case, args, lambda _: None if args.tools else "that version is not in this clone")


if __name__ == "__main__":
    sys.exit(main())
