#!/usr/bin/env python3
"""A read replica and rq-proxy at a site: local reads, the default consistency level, outages of the uplink, and idle traffic."""

import json
import os
import pathlib
import sys

sys.path.insert(0, os.path.join(os.path.dirname(os.path.abspath(__file__)), ".."))
import cases
from access import harness
from cluster_nodes import ask, execute, query, wait_for
from rqproxy import Proxy
from session import hrana
from session.hrana_socket import OPEN, Socket
from slow_link import SlowLink

LONG = 90.0
COUNT = "SELECT count(*) FROM t"
CALM = ("-probe-timeout", "20s")        # a loaded machine must not make the proxy leave a node
PATIENT = ("-raft-heartbeat-timeout", "1m")     # nor does a node notice an outage before the test is over


def leader_with_table(c, *flags):
    leader = c.node("n1", *flags)
    leader.wait_ready()
    execute(leader, "CREATE TABLE t(id INTEGER PRIMARY KEY)")
    return leader


def wait_rows(node, count):
    wait_for(f"{count} rows at {node.node_id}", LONG, lambda: query(node, COUNT, "none") == [(count,)])


def states_of(proxy):
    return {node.get("id"): node["state"] for node in proxy.status()["nodes"]}


def site_proxy(c, link, listed, members, *flags):
    """A proxy at the far end of the link, once it finds these members healthy. Only the listed nodes are on its side."""
    for member in members:
        link.route(member.http_port)
    proxy = Proxy(c.args.rqd, [f"http://127.0.0.2:{node.http_port}" for node in listed], c.args.dir, flags, prefix=link.prefix)
    c.nodes.append(proxy)
    proxy.start()
    wait_for("healthy nodes", LONG, lambda: all(states_of(proxy).get(node.node_id) == "healthy" for node in (*listed, *members)))
    return proxy


def site_replica(c, link, leader, *flags, name="r1", start=True):
    """It also listens on 127.0.0.2, which the site's proxy reaches without the link."""
    replica = link.replica(c, name, [leader], *flags, start=False)
    replica.command[replica.command.index("-http-addr") + 1] += f",127.0.0.2:{replica.http_port}"
    if start:
        replica.start()
        replica.wait_ready(LONG)
    return replica


def served_by(proxy, action):
    """The ids of the nodes that get requests during action()."""
    def counts():
        return {node.get("id"): node["requests"] for node in proxy.status()["nodes"]}
    before = counts()
    action()
    return sorted(name for name, count in counts().items() if count != before.get(name, 0))


def reads_of(node):
    """One read for each protocol, without a level. Each returns whether it has succeeded."""
    def http(path, body):
        def read():
            response = ask(node, "POST", path, body)
            return response.status == 200 and b'"error"' not in response.body and b'"message"' not in response.body
        return read

    def socket():
        s = Socket(node)
        return s.hello() == {"type": "hello_ok"} and "result" in s.ask(OPEN, hrana.execute(COUNT))[1]

    def django():
        stream = hrana.Stream(node)
        return stream.rows("PRAGMA foreign_keys = ON") == [] and stream.rows(COUNT) and stream.send({"type": "close"})
    return {"/db/query": http("/db/query", [COUNT]), "/db/request": http("/db/request", [COUNT, ["SELECT ?", 1]]),
            "/v1/execute": http("/v1/execute", {"stmt": {"sql": COUNT}}),
            "/v1/batch": http("/v1/batch", {"batch": {"steps": [{"stmt": {"sql": COUNT}}]}}),
            "/v3/cursor": http("/v3/cursor", {"batch": {"steps": [{"stmt": {"sql": COUNT}}]}}),
            "/v3": lambda: ask(node, "GET", "/v3").status == 200, "a stream": django, "a WebSocket": socket}


def routes(c):
    leader = leader_with_table(c)
    with SlowLink() as link:
        replica = site_replica(c, link, leader)
        proxy = site_proxy(c, link, [replica], [leader], *CALM)
        for level, node in (("none", "r1"), ("AUTO", "r1"), ("weak", "n1"), ("linearizable", "n1"), ("", "n1")):
            c.check(served_by(proxy, lambda level=level: query(proxy, COUNT, level)) == [node], f"level {level!r} goes to {node}")

        proxy = site_proxy(c, link, [replica], [leader], *CALM, "-read-level", "none")
        for name, read in reads_of(proxy).items():
            c.check(served_by(proxy, read) == ["r1"], f"{name} goes to the replica")
        stream = hrana.Stream(proxy)
        for name, action in {"a write": lambda: ask(proxy, "POST", "/db/request?level=none", [COUNT, "INSERT INTO t VALUES(NULL)"]),
                             "a write after WITH": lambda: stream.rows("WITH x AS (SELECT 1) INSERT INTO t VALUES(NULL)"),
                             "a transaction": lambda: [stream.rows(sql) for sql in ("BEGIN", COUNT, "COMMIT")],
                             "/db/tx": lambda: ask(proxy, "POST", "/db/tx", [COUNT]),
                             "a weak read": lambda: query(proxy, COUNT, "weak")}.items():
            c.check(served_by(proxy, action) == ["n1"], f"{name} goes to the leader")

        for listed, flags, node in (([replica], ("-local-reads", "off"), "n1"), ([replica, leader], (), "n1"),
                                    ([replica, leader], ("-local-reads", "on"), "r1")):
            other = Proxy(c.args.rqd, listed, c.args.dir, [*CALM, *flags])
            c.nodes.append(other)
            other.start()
            wait_for("both nodes", LONG, lambda other=other: list(states_of(other).values()) == ["healthy"] * 2)
            c.check(served_by(other, lambda other=other: query(other, COUNT, "none")) == [node], f"{len(listed)} listed, {flags}: {node}")


def the_default_level(c):
    """With the link cut, exactly those requests succeed that the default applies to."""
    leader = leader_with_table(c)
    with SlowLink() as link:
        replica = site_replica(c, link, leader, "-read-level", "auto")
        bounded = site_replica(c, link, leader, "-read-level", "none", "-read-freshness", "100ms", name="r2")
        proxy = site_proxy(c, link, [replica], [leader], *CALM)
        c.check(served_by(proxy, reads_of(proxy)["a stream"]) == ["r1"], "the proxy follows the node's setting")
        link.cut()
        for name, read in reads_of(replica).items():
            c.check(read(), f"{name} needs no leader")

        def succeeds(node, path, body, headers=None):
            response = node.client().request("POST", path + ("&" if "?" in path else "?") + "timeout=200ms", json.dumps(body), headers)
            return response.status == 200 and b'"values"' in response.body or b'"rows":[[' in response.body or response.body.startswith(b"count")

        def pipeline(*requests):
            return {"requests": [*requests, {"type": "close"}]}
        for name, *request in (("a level", "/db/query?level=weak", [COUNT]), ("a header", "/db/query", [COUNT], {"X-Rq-Read-Level": "weak"}),
                               ("/db/tx", "/db/tx", [COUNT]), ("?transaction", "/db/request?transaction", [COUNT]), ("an export", "/db/query?fmt=csv", [COUNT]),
                               ("BEGIN", "/v3/pipeline", pipeline(hrana.execute("BEGIN"), hrana.execute(COUNT))),
                               ("a batch that writes", "/v3/pipeline", pipeline(hrana.batch((COUNT, None), ("DELETE FROM t", None))))):
            c.check(not succeeds(replica, *request), f"{name} keeps a read from being local")
        c.check(harness.tool(c, replica, "rqsql", "-t", "1s", COUNT, env={"RQLITE_HOST": replica.address()}).returncode == 1, "rqsql needs the leader")
        wait_for("-read-freshness runs out", LONG, lambda: not succeeds(bounded, "/db/query", [COUNT]))
        for name, *request in (("a level", "/db/query?level=none", [COUNT]), ("a freshness", "/db/query?freshness=1h", [COUNT]),
                               ("a header", "/db/query", [COUNT], {"X-Rq-Read-Freshness": "1h"})):
            c.check(succeeds(bounded, *request), f"{name} overrides -read-freshness")
        c.check(replica.client().request("GET", "/db/query?q=SELECT+1", headers={"X-Rq-Read-Level": "nome"}).status == 400, "a mistyped header")


def reads_never_go_back(c):
    """The replica's link is cut, but not the proxy's."""
    leader = leader_with_table(c)
    with SlowLink() as raft, SlowLink() as http:
        replica = site_replica(c, raft, leader)
        proxy = site_proxy(c, http, [replica], [leader], *CALM)

        def count_or_refusal():
            response = ask(proxy, "POST", "/db/query?level=none&timeout=300ms", [COUNT])
            return json.loads(response.body)["results"][0].get("values") if response.status == 200 else None
        raft.cut()
        execute(proxy, "INSERT INTO t VALUES(1)")
        c.check(count_or_refusal() in (None, [[1]]), "a read does not miss the proxy's own write")
        c.check(query(proxy, COUNT, "none") == [(1,)], "a patient one moves to the leader")
        raft.heal()
        wait_rows(replica, 1)

        raft.cut()
        replica.stop()
        execute(leader, "INSERT INTO t VALUES(2)")
        c.check(query(proxy, COUNT, "none") == [(2,)], "without its replica, the proxy reads at the leader")
        wait_for("the replica is missed", LONG, lambda: not proxy.status()["local_reads"])
        http.cut()
        replica.start()
        wait_for("the replica is back", LONG, lambda: proxy.status()["local_reads"])
        c.check(query(replica, COUNT, "none") == [(1,)] and count_or_refusal() is None, "the replica's older state is not served")
        raft.heal()
        c.check(query(proxy, COUNT, "none") == [(2,)], "until it has caught up")


def an_outage_that_nobody_has_noticed(c):
    """Any request that crossed the link would hang. The database is new to the replica's gateway."""
    leader = leader_with_table(c)
    ask(leader, "PUT", "/databases/shop")
    execute(leader, "INSERT INTO t VALUES(1)")
    with SlowLink() as link:
        replica = site_replica(c, link, leader, *PATIENT)
        proxy = site_proxy(c, link, [replica], [leader], *CALM, "-read-level", "none", "-idle-probe-interval", "90s")
        wait_rows(replica, 1)
        link.stall()
        for name, read in reads_of(proxy).items():
            c.check(served_by(proxy, lambda name=name, read=read: c.check(read(), name)) == ["r1"], f"{name} stays at the site")
        c.check(query(proxy, "SELECT 1", "", base="/databases/shop") == [(1,)], "a named database")


def commit_hint(node):
    """docs/internals/disk-format-consensus.md#hardstate"""
    data = pathlib.Path(node.data_dir, "consensus/hardstate").read_bytes()
    return max(int.from_bytes(data[at + 32:at + 40], "little") for at in (0, len(data) // 2))


def an_offline_restart(c):
    flags = ("-access-staleness", "1h", "-raft-snap-int", "1h")
    admin = harness.started(c, flags=flags)
    leader = admin.node
    admin.sql("CREATE TABLE t(id INTEGER PRIMARY KEY)")
    with SlowLink() as link:
        replica = site_replica(c, link, leader, "-auth", "users.json", *flags, start=False)
        harness.write_users(replica, harness.FILE_USERS)
        replica.start()
        proxy = site_proxy(c, link, [replica], [leader], *CALM, "-read-level", "none")
        alice, bob = (admin.member(name, harness.grant("select,insert")).on(proxy) for name in ("alice", "bob"))
        for count, end in enumerate((replica.stop, replica.kill_tree), 1):
            if count == 1:
                admin.json("DELETE", "/access/tokens/" + bob.token_id)
            carol = admin.member(f"carol{count}", harness.grant("select")).on(proxy)
            alice.sql("INSERT INTO t VALUES(NULL)")
            wait_for("the newest token", LONG, lambda carol=carol, count=count: carol.rows(COUNT, "") == [(count,)])
            link.cut()
            applied = int(carol.request("POST", "/db/query", [COUNT]).get("X-Rq-Token").split(".")[1])
            wait_for("the commit hint", LONG, lambda applied=applied: commit_hint(replica) >= applied)
            end()
            proxy.stop()
            replica.start()
            proxy.start()
            wait_for("the proxy is ready", LONG, lambda: ask(proxy, "GET", "/proxy/readyz").body == b"ok: local reads only\n")
            c.check(alice.rows(COUNT, "") == carol.rows(COUNT, "") == [(count,)], f"after {end.__name__}, tokens read all that they had read")
            c.check(bob.on(replica).request("POST", "/db/query?level=none", [COUNT]).status != 200, "a revoked token stays revoked")
            c.check(alice.request("POST", "/db/execute?timeout=200ms", ["DELETE FROM t"]).status == 503, "a write is refused")
            link.heal()
            wait_for("the leader is back", LONG, lambda: ask(proxy, "GET", "/proxy/readyz").body == b"ok\n")


def idle_traffic(c):
    leader = leader_with_table(c)
    with SlowLink() as raft, SlowLink() as http:
        replica, other = site_replica(c, raft, leader), site_replica(c, raft, leader, name="r2")
        http.route(other.http_port)
        proxy = site_proxy(c, http, [replica], [leader], *CALM, "-idle-probe-interval", "90s")
        c.steady("an idle proxy sends nothing", 2.0, lambda: (query(proxy, COUNT, "none"), http.carried))
        c.check(sorted(states_of(proxy)) == ["n1", "r1"], f"it ignores other sites: {states_of(proxy)}")


def spare_replicas(c):
    """A proxy that lists a voter probes the replicas only while it needs them."""
    leader = leader_with_table(c)
    with SlowLink() as link:
        replica = site_replica(c, link, leader)
        proxy = Proxy(c.args.rqd, [leader], c.args.dir, CALM)
        c.nodes.append(proxy)
        proxy.start()
        wait_for("the replica is discovered", LONG, lambda: states_of(proxy) == {"n1": "healthy", "r1": "standby"})
        c.check(not any(node["connections_opened"] for node in proxy.status()["nodes"] if node["id"] == "r1"), "it gets no probe")
        wait_rows(replica, 0)
        leader.kill_tree()
        c.check(query(proxy, COUNT, "none") == [(0,)], "it serves once the voter is lost")


TESTS = [routes, the_default_level, reads_never_go_back, an_outage_that_nobody_has_noticed, an_offline_restart, idle_traffic, spare_replicas]

if __name__ == "__main__":
    sys.exit(cases.main(TESTS, cases.Case, cases.arguments(__doc__).parse_args()))
