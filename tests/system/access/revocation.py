#!/usr/bin/env python3
"""Revocation under load: the failure table of docs/internals/access.md, at nodes and through rq-proxy."""

import functools
import itertools
import json
import os
import shutil
import signal
import subprocess
import sys
import threading
import time
from dataclasses import replace

sys.path.insert(0, os.path.join(os.path.dirname(os.path.abspath(__file__)), ".."))
import cases
import cluster_net
import rqproxy
from access import streams
from access.harness import ADMIN, ADMIN_PASSWORD, FILE_USERS, Caller, add_node, basic, grant, started, write_users
from cluster_nodes import LAUNCHER, PATIENT, leader_of, processes, signal_all, wait_for

STALENESS = 8
READ = ["SELECT count(*) FROM t"]


class Load:
    """Runs each send(value) on a thread, again and again, and records (name, value, whether it began after mark(), outcome)."""

    def __init__(self, c, senders):
        self.records, self.is_marked, self.is_over, self.senders = [], False, False, senders
        self.thread = threading.Thread(target=c.at_once, args=([(self.run, name) for name in senders],))
        self.thread.start()

    def run(self, name):
        for number in itertools.count():
            if self.is_over:
                return
            value, is_marked = f"{name} {number}", self.is_marked
            self.records.append((name, value, is_marked, self.senders[name](value)))
            time.sleep(0.02)

    def advances(self, count=3):
        seen = len(self.records)
        wait_for("progress of all clients", 120, lambda: all(sum(r[0] == name for r in self.records[seen:]) >= count for name in self.senders), 0.05)

    def __enter__(self):
        return self

    def __exit__(self, *_):
        self.is_over = True
        self.thread.join()


def insert(value):
    return f"INSERT INTO t VALUES('{value}')"


def outcome(response):
    return True if response.status == 200 and b'"error"' not in response.body else (response.status, response.body[:200])


def senders(who):
    """Each returns True, or what went wrong."""
    socket = streams.opened(who)

    def transaction(value):
        begun = who.request("POST", "/db/tx", [insert(value)])
        return outcome(who.request("POST", f"/db/tx/{json.loads(begun.body)['transaction']}/commit") if outcome(begun) is True else begun)

    def through_socket(value):
        said = streams.run(socket, insert(value))
        return said is not None and "result" in said or said

    return {"write": lambda value: outcome(who.request("POST", "/db/execute", [insert(value)])),
            "queued": lambda value: outcome(who.request("POST", "/db/execute?queue&wait", [insert(value)])),
            "transaction": transaction, "socket": through_socket,
            "read": lambda _: outcome(who.request("POST", "/db/query?level=linearizable", READ))}


def another_privilege_is_revoked(c):
    """Each revocation makes the rights of the requests under way stale. They are sent again, and run once."""
    admin = started(c, flags=["-transaction-turn-timeout", "1m"])
    admin.sql("CREATE TABLE t(x)")
    alice = admin.member("alice", grant("select,insert", table="t"))
    with Load(c, senders(alice)) as load:
        for _ in range(c.args.rounds):
            for action in ("grant", "revoke"):
                admin.json("POST", "/access/roles/alice/" + action, grant("select", table="other"))
        load.advances()
    failed = [r for r in load.records if r[3] is not True]
    c.check(not failed, f"{len(failed)} of {len(load.records)} requests have failed: {failed[:3]}")
    c.check(sorted(x for x, in admin.rows("SELECT x FROM t")) == sorted(r[1] for r in load.records if r[0] != "read"), "each write is there once")


def work_in_progress(c):
    admin = started(c, flags=["-write-queue-timeout", "1h", "-transaction-idle-timeout", "1h"])
    admin.sql("CREATE TABLE t(x)")
    alice, bob, carol = (admin.member(name, grant("schema,load")) for name in ("alice", "bob", "carol"))

    for who in (alice, bob):
        who.json("POST", "/db/execute?queue", [insert(who.token_id)])
    admin.json("DELETE", "/access/tokens/" + alice.token_id)
    for _ in range(200):    # a full batch is sent at once
        admin.json("POST", "/db/execute?queue", ["SELECT 1"])
    wait_for("the queued write", 60, lambda: admin.rows("SELECT x FROM t"))
    c.check(admin.rows("SELECT x FROM t") == [(bob.token_id,)], "a queued write of a revoked token")
    c.check(admin.node.log_says("is refused: its credentials were revoked"), "a record is missing in the log")

    client = carol.node.client(60)
    script = (insert("loaded") + ";\n").encode() * 40000
    head = f"POST /db/load HTTP/1.1\r\nHost: x\r\nAuthorization: {carol.authorization}\r\nContent-Length: {len(script)}\r\n\r\n".encode()
    client._connect(time.monotonic() + 60)
    client._sock.sendall(head + script[:-10])
    admin.json("DELETE", "/access/tokens/" + carol.token_id)
    response = client.raw(script[-10:], time.monotonic() + 60)
    c.check(response.status in (401, 503) and b"nothing was loaded" in response.body, f"a load: {response.status} {response.body}")

    name = bob.json("POST", "/db/tx", [insert("open")])["transaction"]
    admin.json("POST", "/access/roles/bob/grant", grant("select"))
    admin.json("POST", "/access/roles/bob/revoke", grant("schema"))
    response = bob.request("POST", f"/db/tx/{name}/commit")
    c.check(outcome(response) is not True, f"a commit without the privilege: {response.status} {response.body}")
    c.check(admin.rows(READ[0]) == [(1,)], f"rows: {admin.rows('SELECT x FROM t LIMIT 5')}")


def a_denied_commit_has_its_code(c):
    admin = started(c, flags=["-transaction-idle-timeout", "1h"])
    admin.sql("CREATE TABLE t(x)")
    proxy = rqproxy.started(c, [admin.node])

    def over_http(who):
        baton = None

        def run(sql):
            nonlocal baton
            said = json.loads(who.request("POST", "/v2/pipeline", {"baton": baton, "requests": [{"type": "execute", "stmt": {"sql": sql}}]}).body)
            baton = said.get("baton")
            return said["results"][0].get("error", {}) if "results" in said else said
        return run

    def over_a_socket(who):
        return functools.partial(streams.run, streams.opened(who))

    cases_of = itertools.product((admin.node, proxy), (over_http, over_a_socket), ("insert", "select,insert"))
    for i, (node, connect, lost) in enumerate(cases_of):
        run = connect(admin.member(f"u{i}", grant("select,insert", table="t")).on(node))
        before = [run(sql) for sql in ("BEGIN", READ[0], insert(i))]
        c.check(not any("code" in said for said in before), f"before the revocation: {before}")
        admin.json("POST", f"/access/roles/u{i}/revoke", grant(lost, table="t"))
        said = run("COMMIT")
        is_closed = said is None and lost != "insert"    # a WebSocket ends with its user's last grant
        c.check(is_closed or (said or {}).get("code") == "SQLITE_AUTH", f"{connect.__name__}, proxy: {node is proxy}, without {lost}: {said}")
    c.check(admin.rows(READ[0]) == [(0,)], f"rows: {admin.rows(READ[0])}")


def idle_sockets_close(c):
    """With the same code and reason at a node and through the proxy."""
    admin = started(c, users=[*FILE_USERS, {"username": "filed", "password": "p", "perms": ["query"]}], flags=["-transaction-idle-timeout", "1h"])
    admin.json("PUT", "/databases/shop")
    proxy = rqproxy.started(c, [admin.node])
    users = {name: admin.member(name, grant("select", "shop")).within("shop") for name in ("revoked", "dropped", "ungranted", "kept")}
    users["filed"] = admin.using(basic("filed", "p").replace("Basic", "Bearer"))

    def sockets_of(who):
        session = replace(who, base=who.on(proxy).json("POST", "/session")["path"].rstrip("/"))
        return [streams.opened(client) for client in (who, session.on(proxy), *[who.on(proxy)] * 4)]

    def check_closed(name, reason):
        found = {streams.close_of(socket) for socket in sockets[name]}
        c.check(found == {(1000, reason)}, f"{name}: {found}")

    sockets = {name: sockets_of(who) for name, who in users.items()}
    for socket in sockets["kept"]:
        streams.run(socket, "BEGIN")
    admin.json("DELETE", "/access/tokens/" + users["revoked"].token_id)
    admin.json("DELETE", "/access/users/dropped")
    admin.json("POST", "/access/roles/ungranted/revoke", grant("select", "shop"))
    check_closed("revoked", "these credentials were revoked")
    check_closed("dropped", "these credentials were revoked")
    check_closed("ungranted", "the users have changed: say hello again")
    write_users(admin.node, FILE_USERS)
    check_closed("filed", "the users have changed: say hello again")
    found = [streams.run(socket, "COMMIT") for socket in sockets["kept"]]
    c.check(all(said and "result" in said for said in found), f"the transactions of another user: {found}")
    admin.json("DELETE", "/access")
    c.check({streams.close_of(socket)[0] for socket in sockets["kept"]} == {1000}, "after access control is disabled")


def a_node_is_cut_off(c):
    network = cluster_net.Network(3)
    join = ",".join(f"{network.host(i)}:{network.ports()[1]}" for i in range(3))
    nodes = [add_node(c, f"n{i + 1}", "-bootstrap-expect", "3", "-join", join, *PATIENT, "-access-staleness", f"{STALENESS}s",
                      host=network.host(i), ports=network.ports(), prefix=network.prefix(i)) for i in range(3)]
    for node in nodes:
        node.wait_ready(60)
    leader = leader_of(nodes)
    follower, lonely = (node for node in nodes if node is not leader)
    admin = Caller(leader, basic(ADMIN, ADMIN_PASSWORD))
    admin.json("PUT", "/access")
    admin.json("PUT", "/db/changes")
    admin.sql("CREATE TABLE t(x)")
    alice = admin.member("alice", grant("select,insert"))
    places = {"leader": leader, "follower": follower, "proxy": rqproxy.started(c, nodes), "lonely": lonely}
    sockets = {name: streams.opened(alice.on(node)) for name, node in places.items()}
    feeds = {name: streams.Download(alice.on(node), "/db/changes") for name, node in places.items()}
    writes = streams.Download(admin, "/db/changes")

    def read_locally(who):
        return who.on(lonely).request("POST", "/db/query?level=none", READ)

    clients = {f"{name} {kind}": send for name in ("leader", "follower", "proxy") for kind, send in senders(alice.on(places[name])).items()
               if kind != "transaction" or name == "follower"}
    revoked = {}
    with Load(c, clients) as load:
        load.advances()
        cut_at = time.monotonic()
        network.cut(cluster_net.both_ways([nodes.index(lonely)], [nodes.index(leader), nodes.index(follower)]))
        revoking = threading.Thread(target=c.at_once, args=([(lambda: revoked.update(admin.json("DELETE", "/access/tokens/" + alice.token_id)),)],))
        revoking.start()
        wait_for("the revocation at the leader", 60, lambda: alice.request("POST", "/db/query", READ).status == 401)
        status = read_locally(alice).status
        c.check(status == 200 or time.monotonic() - cut_at > STALENESS / 2, f"level none at the node that is cut off, at first: {status}")
        for target in ("/db/query?level=linearizable&timeout=500ms", "/db/execute?timeout=500ms"):
            c.check(alice.on(lonely).request("POST", target, [insert("lonely") if "execute" in target else READ[0]]).status in (503, 504), target)
        revoking.join()
        load.is_marked = True
        load.advances()
    c.check(revoked["unconfirmed"] == [lonely.node_id], f"the response: {revoked}")
    late = [r for r in load.records if r[2] and r[3] is True]
    c.check(not late, f"requests that began after the revocation: {late[:3]}")

    for name in ("leader", "follower", "proxy"):
        c.check(streams.close_of(sockets[name]) == (1000, "these credentials were revoked"), f"an idle WebSocket at the {name}")
    c.check(streams.close_of(sockets["lonely"])[0] == 1013, "a WebSocket at the node that is cut off")
    response = read_locally(alice)
    c.check(response.status == 503 and b"-access-staleness" in response.body, f"level none, later: {response.status} {response.body}")
    c.check(read_locally(admin).status == 200, "a user of the file at the node that is cut off")

    admin.sql(insert("the end"))
    for name, feed in feeds.items():
        *lines, last = feed.rest()
        c.check(last.get("code") == ("UNAVAILABLE" if name == "lonely" else "UNAUTHORIZED") and lines and lines[-1]["index"] < revoked["index"],
                f"the stream at the {name} ends with {lines[-1:]}, {last}; revoked at {revoked['index']}")
    network.heal()
    wait_for("the revocation at the node that was cut off", 90, lambda: read_locally(alice).status == 401, 0.2)
    admin.sql(insert("healed"))
    written = {}
    while "healed" not in written:
        line = writes.next_line()
        written.update({event["after"]["x"]: line["index"] for event in line["events"]})
    after = {value for value, index in written.items() if index > revoked["index"]}
    c.check(after == {"the end", "healed"}, f"writes ordered after the revocation: {after}")
    lost = [r for r in load.records if r[3] is True and "read" not in r[0] and r[1] not in written]
    c.check(not lost, f"acknowledged writes that are missing: {lost[:3]}")


def an_emptied_store_revokes_nothing(c):
    """A repair begins with an empty store, which has no users until it has caught up."""
    admin = started(c, 3, flags=["-write-queue-timeout", "1h"])
    admin.sql("CREATE TABLE t(x)")
    leader = leader_of(admin.nodes)
    node = next(node for node in admin.nodes if node is not leader)
    alice = admin.member("alice", grant("select,insert")).on(node)
    alice.json("POST", "/db/execute?queue", [insert("queued")])
    paused = [*processes(node, LAUNCHER), *processes(node, "rq-consensus")]
    signal_all(paused, signal.SIGSTOP)
    signal_all(processes(node, "rq-store"), signal.SIGKILL)
    wait_for("the store's end", 60, lambda: not processes(node, "rq-store"))
    shutil.rmtree(os.path.join(node.data_dir, "store"))
    signal_all(paused[:1], signal.SIGCONT)
    statuses = []

    def read():
        statuses.append((response := alice.request("POST", "/db/query?level=none&timeout=200ms", READ)).status)
        return response
    wait_for("the new store's word", 60, lambda: (response := read()).status == 401 or b"catch up with the users" in response.body)
    signal_all(paused, signal.SIGCONT)
    wait_for("a read", 60, lambda: outcome(read()) is True)
    c.check(401 not in statuses, f"the token is never denied: {statuses}")
    for _ in range(200):    # a full batch is sent at once
        admin.on(node).json("POST", "/db/execute?queue", ["SELECT 1"])
    c.check(wait_for("the queued write", 60, lambda: admin.rows("SELECT x FROM t")) == [("queued",)], "the queued write runs")


TESTS = [an_emptied_store_revokes_nothing, another_privilege_is_revoked, work_in_progress, a_denied_commit_has_its_code, idle_sockets_close, a_node_is_cut_off]


def main():
    parser = cases.arguments(__doc__)
    parser.add_argument("--rounds", type=int, default=60, help="revocations under load")
    args = parser.parse_args()
    enters = not cluster_net.inside() and any(o.replace(" ", "_") in a_node_is_cut_off.__name__ for o in args.only or [""])
    no_network = cluster_net.missing() if enters else None
    if enters and no_network is None:
        cluster_net.enter()
    if cluster_net.inside():
        subprocess.run(["ip", "link", "set", "lo", "up"], check=True)
    return cases.main(TESTS, cases.Case, args, lambda test: no_network if test is a_node_is_cut_off else None)


if __name__ == "__main__":
    sys.exit(main())
