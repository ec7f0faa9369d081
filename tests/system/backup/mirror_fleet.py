#!/usr/bin/env python3
"""A fleet of mirrors at the gateway and the proxy: who is listed, when a wait ends, and what remains for other clients.

Most mirrors here are raw connections, so that a test can hold thousands, and choose each request.
"""

import collections
import http.client
import json
import os
import pathlib
import re
import resource
import signal
import socket
import struct
import subprocess
import sys
import urllib.parse

sys.path.insert(0, os.path.join(os.path.dirname(os.path.abspath(__file__)), ".."))
import cases
import rqproxy
from access.harness import ADMIN, ADMIN_PASSWORD, FILE_USERS, basic, bearer, grant, started, tool, write_users
from cluster_nodes import led, wait_for

LONG = 60.0
UPDATE, CHUNK = 0, 1
MIRRORS_MAX = 12000     # of one database at one node


def request(kind, index, waits=False, size=0):
    return struct.pack("<4sBBHQQQIII", b"rqMQ", kind, waits, 0, index, index, 0, 1, 0, size)


class Sent:
    """A request to /db/pages whose response is read later."""

    def __init__(self, caller, query, body, source=None):
        self.socket = socket.create_connection((caller.node.host, caller.node.http_port), LONG, source and (source, 0))
        credentials = f"Authorization: {caller.authorization}\r\n" if caller.authorization else ""
        self.socket.sendall(f"POST {caller.base}/db/pages?{query} HTTP/1.1\r\nHost: rq\r\n{credentials}Content-Length: {len(body)}\r\n\r\n".encode() + body)

    def response(self):
        with self.socket:
            response = http.client.HTTPResponse(self.socket)
            response.begin()
            response.body = response.read()
            return response


class Copy:
    """The present state of a database, from which mirrors can wait."""

    def __init__(self, caller):
        self.head = caller.request("POST", "/db/pages", b"").body[:48]
        self.index, = struct.unpack_from("<Q", self.head, 8)

    def wait(self, caller, name, timeout="10m", **more):
        return Sent(caller, f"timeout={timeout}&mirror={urllib.parse.quote(name)}", request(UPDATE, self.index, waits=True), **more)

    def wait_0_6(self, caller, timeout="10m"):
        return Sent(caller, f"timeout={timeout}&min_index={self.index + 1}", b"rqPF" + self.head[4:16] + self.head[32:48])


def listed(caller):
    return {m["name"]: m for m in caller.json("GET", "/mirrors")["mirrors"]}


def wait_listed(caller, name, **wanted):
    return wait_for(f"{name!r} with {wanted}", LONG, lambda: (m := listed(caller).get(name)) and wanted.items() <= m.items() and m)


def metric(admin, name):
    found = re.search(r"^%s (\S+)$" % re.escape(name), admin.request("GET", "/metrics").body.decode(), re.M)
    return float(found[1]) if found else 0


def wait_current(admin, count):
    wait_for(f"{count} waiting mirrors", LONG, lambda: metric(admin, 'rq_mirrors{state="current"}') == count)


def the_operator_sees_the_fleet(c):
    admin = started(c, 3)
    n1, n2, n3 = admin.nodes
    admin.sql("CREATE TABLE t(x)")
    device = admin.member("device", grant("select,backup"))
    proxy = rqproxy.started(c, admin.nodes, "-probe-timeout", "10s")
    file = os.path.join(n1.work_dir, "app.db")
    real = subprocess.Popen([os.path.join(os.path.dirname(c.args.rqd), "rqctl"), "-H", "http://" + n2.address(), "-u", f"{ADMIN}:{ADMIN_PASSWORD}",
                             "mirror", "--name", "real", file], stdout=subprocess.DEVNULL, stderr=subprocess.DEVNULL)
    try:
        index = admin.sql("INSERT INTO t VALUES(1)", params="raft_index")["raft_index"]
        wait_listed(admin, "real", state="current", index=index, node="n2", user=ADMIN, lag_seconds=0, database="default")
    finally:
        real.kill()
        real.wait()
    wait_for("a lag that grows", LONG, lambda: wait_listed(admin, "real", state="silent")["lag_seconds"] > 0)

    copy = Copy(admin.on(n3))
    waits = [copy.wait(device.on(n2), "moves")]
    wait_listed(admin, "moves", node="n2", state="current", user="device", token_id=device.token_id, address="127.0.0.1", via=None)
    waits.append(copy.wait(device.on(n3), "moves"))
    wait_listed(admin, "moves", node="n3")
    waits.append(copy.wait(device.on(proxy), "proxied", source="127.0.0.9"))
    wait_listed(admin.on(proxy), "proxied", state="current", address="127.0.0.9", via="127.0.0.1")
    waits.append(copy.wait_0_6(admin.on(n3)))
    wait_listed(admin, None, state="current", address="127.0.0.1", index=copy.index)
    Sent(device, "mirror=new", request(CHUNK, 0, size=1 << 20)).response()
    wait_listed(admin, "new", state="first_copy", index=0, lag_seconds=None)
    Sent(device, "mirror=new", request(CHUNK, 1, size=1 << 20)).response()
    wait_listed(admin, "new", state="catching_up", index=1)
    waits.append(copy.wait(device, b"<b>\x1b[2J\n\0\xff\xc2\x9b" + "é".encode() * 60))
    wait_listed(admin, "<b>?[2J???\x9b" + "é" * 44)

    shown = tool(c, proxy, "rqctl", "mirrors")
    c.check(shown.returncode == 0 and "6 mirrors, 4 current." in shown.stdout and shown.stdout.count("moves") == 1, f"rqctl mirrors: {shown}")
    c.check(not re.search("[\x1b\x9b]", shown.stdout), f"a name controls the terminal: {shown.stdout!r}")

    index = admin.sql("INSERT INTO t VALUES(2)", params="raft_index")["raft_index"]
    c.check([w.response().status for w in waits] == [200] * len(waits), "a write ends all waits")
    wait_listed(admin, "moves", index=index, state="current")

    n3.kill_tree()
    shown = tool(c, n1, "rqctl", "mirrors", "--json")
    c.check(shown.returncode == 1 and "node n3" in shown.stderr and json.loads(shown.stdout)["missing"] == ["n3"], f"a node is down: {shown}")


def an_owner_sees_only_its_own(c):
    admin = started(c)
    owners, devices, waits = {}, {}, []
    for name in ("shop", "wiki"):
        admin.json("PUT", "/databases/" + name)
        made = tool(c, admin.node, "rqctl", "database", "create", name + "2", "--owner", name)
        owners[name] = admin.using(bearer(made.stdout.split()[-1]))
        devices[name] = admin.member(name + "-device", grant("select,backup", name + "2"))
        inside = devices[name].within(name + "2")
        owners[name].within(name + "2").sql("CREATE TABLE t(x)")
        waits.append(Copy(inside).wait(inside, name))
        wait_listed(admin, name, database=name + "2", state="current")

    def databases(caller):
        return {m["database"] for m in caller.json("GET", "/mirrors")["mirrors"]}
    c.check(databases(admin) == {"shop2", "wiki2"} and databases(admin.within("wiki2")) == {"wiki2"}, "an administrator")
    c.check(databases(admin.within("shop")) == set(), "a database without mirrors")
    c.check(databases(owners["shop"]) == {"shop2"}, "an owner")
    c.check(b"wiki-device" not in owners["shop"].within("wiki2").request("GET", "/mirrors").body, "an owner asks for another database")
    c.check(databases(devices["shop"]) == set(), "a device")
    c.check(admin.using(None).request("GET", "/mirrors").status == 401, "an anonymous client with the permission status")
    c.check(databases(admin.member("watcher", grant("select", "wiki2"), permissions=["status"])) == {"wiki2"}, "status and select")
    shown = tool(c, admin.node, "rqctl", "mirrors", "--database", "wiki2").stdout
    c.check("wiki-device" in shown and "shop" not in shown, "--database: " + shown)
    admin.json("DELETE", "/databases/wiki2")
    c.check(waits[1].response().status == 404 and databases(admin) == {"shop2"}, "a dropped database")


def lost_access_ends_a_wait(c):
    copiers = [{"username": name, "password": "p", "perms": ["backup"]} for name in ("removed", "changed", "demoted", "kept")]
    admin = started(c, users=FILE_USERS + copiers)
    admin.json("PUT", "/databases/shop")
    places = [admin, admin.within("shop")]
    for place in places:
        place.sql("CREATE TABLE t(x)")
    grants = grant("select,backup"), grant("select,backup", "shop")
    callers = {name: admin.member(name, *grants) for name in ("revoked", "dropped", "narrowed", "expired", "stays")}
    callers |= {user["username"]: admin.using(basic(user["username"], "p")) for user in copiers}
    callers["expired"] = admin.using(bearer(admin.new_token("expired", "3s")["token"]))
    copies = [Copy(place) for place in places]

    def begin(name, place, copy):
        who = place.using(callers[name].authorization)
        return [copy.wait(who, name), copy.wait_0_6(who)]
    waits = {name: [begin(name, *where) for where in zip(places, copies, strict=True)] for name in callers}
    wait_listed(admin, "kept", database="shop", state="current")

    write_users(admin.node, [*FILE_USERS, {**copiers[1], "password": "q"}, {**copiers[2], "perms": ["query"]}, copiers[3]])
    for name in ("expired", "removed", "changed", "demoted"):
        found = [w.response().status for both in waits[name] for w in both]
        c.check(found == [401] * 4, f"{name}: {found}")

    admin.json("DELETE", "/access/tokens/" + callers["revoked"].token_id)
    admin.json("DELETE", "/access/users/dropped")
    for database in ("default", "shop"):
        admin.json("POST", "/access/roles/narrowed/revoke", grant("backup", database))
    for name, status in (("revoked", 401), ("dropped", 401), ("narrowed", 403)):
        of_default, of_named = ([w.response().status for w in both] for both in waits[name])
        c.check(of_named == [status] * 2, f"{name}: {of_named}")
        # A change of the catalog also raises the default database's index, which may end the wait first.
        again = [w.response().status for w in begin(name, admin, copies[0])]
        c.check(set(of_default) <= {200, status} and again == [status] * 2, f"{name} in the default database: {of_default}, then {again}")
    for place in places:
        place.sql("INSERT INTO t VALUES(1)")
    found = [w.response().status for name in ("stays", "kept") for both in waits[name] for w in both]
    c.check(found == [200] * 8, f"other users continue to wait: {found}")


def a_node_without_a_leader_ends_waits(c):
    admin = started(c, 3, flags=["-raft-heartbeat-timeout=1s", "-raft-election-timeout=1s"], enable=False)
    admin.sql("CREATE TABLE t(x)")
    leader = led(admin.nodes)
    copy = Copy(admin.on(leader))
    waiting = copy.wait(admin.on(leader), "stays")
    wait_listed(admin, "stays", state="current")
    c.check(admin.on(leader).request("POST", "/leader?wait").status == 200, "a transfer of leadership")
    admin.sql("INSERT INTO t VALUES(1)")
    c.check(waiting.response().status == 200, "a wait outlasts a change of the leader")

    last = led(admin.nodes)
    copy = Copy(admin.on(last))
    waits = [copy.wait(admin.on(last), "cut off"), copy.wait_0_6(admin.on(last))]
    wait_listed(admin, "cut off", state="current")
    for node in admin.nodes:
        if node is not last:
            node.kill_tree()
    for response in [w.response() for w in waits] + [copy.wait(admin.on(last), "late", timeout="100ms").response()]:
        c.check((response.status, response.getheader("X-Rq-Error")) == (503, "NO_LEADER"), f"without a quorum: {response.status} {response.body}")


def the_proxy_moves_a_wait(c):
    admin = started(c, 3, flags=["-raft-heartbeat-timeout=1s", "-raft-election-timeout=1s"], enable=False)
    admin.sql("CREATE TABLE t(x)")
    front = admin.on(rqproxy.started(c, admin.nodes))
    copy = Copy(front)
    waiting = copy.wait(front, "moved")
    first = wait_listed(front, "moved", state="current")["node"]
    next(node for node in admin.nodes if node.node_id == first).kill_tree()
    front.sql("INSERT INTO t VALUES(1)")
    response = waiting.response()
    if response.status == 503:      # the other nodes had no leader yet, so a mirror asks again
        response = copy.wait(front, "moved").response()
    c.check(response.status == 200 and listed(front)["moved"]["node"] != first, f"after the loss of its node: {response.status}")


def thousands_leave_others_their_share(c):
    count = c.args.mirrors
    admin = started(c, flags=["-max-inflight", str(count // 2)])
    admin.sql("CREATE TABLE t(x)")
    device = admin.member("device", grant("select,backup"))
    proxy = rqproxy.started(c, admin.nodes, "-probe-timeout", "10s", "-timeout", "1s")
    latencies = 'rq_http_request_duration_seconds_count{endpoint="/db/pages"}'
    copy = Copy(admin)

    quiet = copy.wait(device.on(proxy), "0", timeout="3500ms")
    waits = []
    for i in range(1, count):
        waits.append(copy.wait(device.on(proxy if i % 4 else admin.node), str(i)))
        if i % (count // 4) == 0:     # a request counts against -max-inflight until its body has arrived
            wait_for("the requests so far", LONG, lambda i=i: metric(admin, 'rq_mirrors{state="current"}') >= i + 1)
    wait_current(admin, count)
    c.check({str(i) for i in range(count)} <= listed(admin).keys(), "all are listed")
    for server in (admin.node, proxy):
        c.check(admin.on(server).rows("SELECT count(*) FROM t") == [(0,)], f"a query at {server.node_id}")
    c.check(len(admin.json("GET", "/requests")["requests"]) < 10, "waits are listed among the running requests")
    response = quiet.response()
    c.check(response.status == 204, f"a wait beyond the proxy's -timeout: {response.status} {response.body}")
    c.check(len(str(response.headers)) < 80, f"an idle mirror pays for these fields: {response.headers}")
    if count == MIRRORS_MAX:
        waits.append(copy.wait(device, "0"))
        wait_for("the last wait", LONG, lambda: metric(admin, "rq_http_requests_in_flight") > count)
        response = copy.wait(device, "one more").response()
        c.check(response.status == 503 and b"too many mirrors" in response.body, f"one more: {response.status} {response.body}")
        c.check(admin.rows("SELECT count(*) FROM t") == [(0,)], "a query at the limit")
    admin.on(proxy).sql("INSERT INTO t VALUES(1)")
    outcomes = collections.Counter(r.status == 200 or r.body for r in (w.response() for w in waits))
    c.check(list(outcomes) == [True], f"a write ends all waits: {outcomes}")
    c.check(metric(admin, latencies) <= 2, "waits count as slow requests")
    wait_for("the proxy to close its surplus connections", LONG, lambda: metric(admin, "rq_http_connections") < 550)
    c.check(admin.on(proxy).rows("SELECT count(*) FROM t") == [(1,)], "a query through the proxy afterwards")


def a_large_write_reaches_a_fleet(c):
    """Its copies are more than the link between the store and the gateway can queue."""
    admin = started(c, enable=False)
    admin.sql("CREATE TABLE t(x)")
    copy = Copy(admin)
    waits = [copy.wait(admin, str(i)) for i in range(c.args.mirrors)]
    wait_current(admin, c.args.mirrors)
    admin.sql("INSERT INTO t VALUES(randomblob(900000))")
    outcomes = collections.Counter((r.status, len(r.body) < 500_000) for r in (w.response() for w in waits))
    c.check(list(outcomes) == [(200, True)], f"each gets the beginning of the update: {outcomes}")
    copy = Copy(admin)
    waits = [copy.wait_0_6(admin) for _ in range(c.args.mirrors)]
    admin.sql("INSERT INTO t VALUES(randomblob(200000))")
    outcomes = collections.Counter((r.status, len(r.body) > 200_000) for r in (w.response() for w in waits))
    c.check(list(outcomes) == [(200, True)], f"each mirror of 0.6 gets the whole update: {outcomes}")
    c.check("Lost the connection" not in admin.node.log(), "the link between the store and the gateway broke")


def the_journal_names_each_mirror_once(c):
    """Also one that claims to have a file already."""
    admin = started(c)
    admin.sql("CREATE TABLE t(x)")
    device = admin.member("device", grant("select,backup"))
    for name in ("one", "one", "one", "two"):
        c.check(Sent(device, f"mirror={name}", request(UPDATE, 1)).response().status == 200, "an update")
    told = lambda: re.findall(r"device requested POST \S*/db/pages", admin.node.log())
    wait_for("both mirrors in the journal", LONG, lambda: len(told()) >= 2)
    c.check(len(told()) == 2, f"updates are in the journal: {told()}")


def a_device_from_start_to_a_new_token(c):
    admin = started(c)
    admin.sql("CREATE TABLE t(x)")
    admin.member("device", grant("select,backup"))
    file, token_file = (os.path.join(admin.node.work_dir, name) for name in ("app.db", "token"))
    rqctl = [os.path.join(os.path.dirname(c.args.rqd), "rqctl"), "-H", "http://" + admin.node.address(), "--token-file", token_file]

    def issue():
        token = admin.new_token("device")
        with open(os.open(token_file, os.O_WRONLY | os.O_CREAT | os.O_TRUNC, 0o600), "w") as f:
            f.write(token["token"] + "\n")
        return token

    def run(*words):
        return subprocess.run([*rqctl, "--json", "mirror", *words], capture_output=True, text=True, check=True).stdout
    first = issue()
    told = json.loads(run("--once", "--name", "cron", file))
    wait_listed(admin, "cron", state="current", index=told["index"])
    with open(file + ".log", "w") as log, subprocess.Popen([*rqctl, "mirror", "--name", "steady", "--heartbeat", "1s", file], stdout=log, stderr=log) as mirror:
        try:
            wait_listed(admin, "steady", state="current")
            os.utime(file + "-rq", (1, 1))
            wait_for("a confirmation", LONG, lambda: json.loads(run("status", file))["confirmed_seconds_ago"] < 1000)
            admin.json("DELETE", "/access/tokens/" + first["id"])
            wait_for("the refusal", LONG, lambda: "(401)" in pathlib.Path(log.name).read_text())
            c.check("pass --user" not in pathlib.Path(log.name).read_text(), "it asks for the credentials that it has")
            issue()
            run("wait", file, str(admin.sql("INSERT INTO t VALUES(1)", params="raft_index")["raft_index"]), "-t", "%ds" % LONG)
        finally:
            mirror.kill()


def slow_mirrors_get_smaller_chunks(c):
    """Only the kernel and the gateway can hold what these mirrors don't read."""
    admin = started(c, enable=False)
    admin.sql("CREATE TABLE t(x)", "WITH RECURSIVE r(n) AS (SELECT 1 UNION ALL SELECT n + 1 FROM r LIMIT 1500) INSERT INTO t SELECT randomblob(3000) FROM r")
    chunk = request(CHUNK, 0, size=1 << 20)
    wait_for("a whole chunk", LONG, lambda: len(Sent(admin, "mirror=alone", chunk).response().body) > 900_000)
    store, = admin.node.find("rq-store")
    os.kill(store.pid, signal.SIGSTOP)
    try:
        sent = [Sent(admin, f"mirror={i}", chunk) for i in range(300)]
        wait_for("all requests", LONG, lambda: len(listed(admin)) == 301)
    finally:
        os.kill(store.pid, signal.SIGCONT)
    responses = [s.response() for s in sent]
    c.check({r.status for r in responses} == {200}, "a chunk was refused")
    total = sum(len(r.body) for r in responses)
    c.check(total < 128 << 20, f"300 chunks at once have {total} bytes")


TESTS = [the_operator_sees_the_fleet, an_owner_sees_only_its_own, lost_access_ends_a_wait, a_node_without_a_leader_ends_waits,
         the_proxy_moves_a_wait, thousands_leave_others_their_share, a_large_write_reaches_a_fleet, slow_mirrors_get_smaller_chunks,
         the_journal_names_each_mirror_once, a_device_from_start_to_a_new_token]

if __name__ == "__main__":
    parser = cases.arguments(__doc__)
    parser.add_argument("--mirrors", type=int, default=1000)
    resource.setrlimit(resource.RLIMIT_NOFILE, (resource.getrlimit(resource.RLIMIT_NOFILE)[1],) * 2)
    sys.exit(cases.main(TESTS, cases.Case, parser.parse_args()))
