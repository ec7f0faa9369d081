#!/usr/bin/env python3
"""The HTTP API through rq-proxy while connections break, and nodes die, fall silent, are cut off or are replaced."""

import http.client
import itertools
import json
import os
import signal
import subprocess
import sys
import threading
import time

sys.path.insert(0, os.path.join(os.path.dirname(os.path.abspath(__file__)), ".."))
import cases
import cluster_net
import rqproxy
from access import harness
from cluster_nodes import PATIENT, Cluster, ask, document, execute, led, processes, query, signal_all, wait_for, wait_links
from proxying.tap import Faults, Tap
from replication.upgrade import RELEASED, build_released, upgrade
from rqnode import free_port

LONG = 60.0
# For tests without a silent node: a busy machine must not look like one.
CALM = ("-probe-timeout", "10s", "-timeout", "60s")
ALERT = ("-probe-timeout", "1s")
TABLE = "CREATE TABLE t(id INTEGER PRIMARY KEY, v)"


def all_healthy(proxy, count):
    wait_for("%d healthy nodes" % count, LONG, lambda: list(proxy.states().values()) == ["healthy"] * count, 0.05)


def started(c, flags=CALM, node_flags=()):
    cluster = c.started(3, node_flags)
    proxy = rqproxy.started(c, cluster, *flags)
    all_healthy(proxy, 3)
    execute(proxy, TABLE)
    return cluster, proxy


def tapped(c, *flags):
    cluster, faults = c.started(3, PATIENT), Faults()
    taps = [Tap(node, faults) for node in cluster]
    proxy = rqproxy.started(c, [tap.url for tap in taps], *CALM, *flags)
    all_healthy(proxy, 3)
    execute(proxy, TABLE)
    return cluster, proxy, faults, taps


def post(proxy, target, *statements, client=None):
    return ask(proxy, "POST", target, list(statements) or None, LONG + 10, client)


def begin(proxy, statement, client=None):
    return "/db/tx/" + document(post(proxy, "/db/tx", statement, client=client))["transaction"]


def values(node):
    return [v for v, in query(node, "SELECT v FROM t ORDER BY id")]


def stops_cleanly(c, proxy):
    c.check(proxy.stop() == 0, "the proxy's exit: %s" % proxy.log()[-2000:])


def every_cut(faults):
    """Arms each cut in turn, until a message is too short for it."""
    for where in ("request", "response"):
        for size in itertools.count():
            yield where, size
            if not faults.hit:
                break


class Load:
    """Clients that never retry. Each writes numbers in order, and reads each back at level none."""

    def __init__(self, c, proxy, level="none"):
        self.c, self.proxy, self.level = c, proxy, level
        self.counts, self.is_over = [0, 0, 0], False
        self.threads = [threading.Thread(target=c.at_once, args=([(self.run, i)],)) for i in range(len(self.counts))]
        for thread in self.threads:
            thread.start()

    def run(self, i):
        client = self.proxy.client()
        path = ("/db/execute?", "/db/request?", "/db/request?session&")[i] + "timeout=100s"
        while not self.is_over:
            value = "%d-%d" % (i, self.counts[i])
            written = document(ask(self.proxy, "POST", path, [["INSERT INTO t(v) VALUES(?)", value]], 120.0, client))
            row = written["results"][0]["last_insert_id"]
            found = query(self.proxy, ["SELECT v FROM t WHERE id = ?", row], self.level, "timeout=100s", 120.0, client)
            if found != [(value,)]:
                self.c.check(False, "%s was read back as %s" % (value, found))
            self.counts[i] += 1
            time.sleep(0.02)

    def advances(self):
        before = list(self.counts)
        wait_for("progress of all clients", 120.0, lambda: all(now > then + 2 for now, then in zip(self.counts, before, strict=True)))

    def __enter__(self):
        return self

    def __exit__(self, error, *_):
        self.is_over = True
        for thread in self.threads:
            thread.join()
        found = [] if error else values(self.proxy)
        for i, count in enumerate([] if error else self.counts):
            own = [v for v in found if v.startswith("%d-" % i)]
            self.c.check(own == ["%d-%d" % (i, n) for n in range(count)], "client %d wrote %d rows, and finds %s" % (i, count, own))


def a_write_cut_at_every_byte(c):
    _, proxy, faults, _ = tapped(c)
    client, expected = proxy.client(), []
    for where, size in every_cut(faults):
        faults.arm(where, size)
        expected.append("%s %04d" % (where[:3], size))
        result = document(post(proxy, "/db/execute", ["INSERT INTO t(v) VALUES(?)", expected[-1]], client=client))["results"]
        c.need(result == [{"last_insert_id": len(expected), "rows_affected": 1}], "%s: %s" % (expected[-1], result))
    c.check(values(proxy) == expected and len(expected) > 500, "each of %d writes is there once" % len(expected))
    c.check(proxy.status()["retries"] >= len(expected) - 2, "the retries are counted: %s" % proxy.status())
    stops_cleanly(c, proxy)


def a_commit_cut_at_every_byte(c):
    _, proxy, faults, _ = tapped(c)
    client, expected = proxy.client(), []
    for where, size in every_cut(faults):
        if size % c.args.stride != 0:
            continue
        value = "%s %d" % (where, size)
        name = begin(proxy, ["INSERT INTO t(v) VALUES(?)", value], client)
        faults.arm(where, size)
        response = post(proxy, name + "/commit", client=client)
        c.need(response.status == 200, "%s: %d %s" % (value, response.status, response.body))
        expected.append(value)
    c.check(values(proxy) == expected, "each of %d transactions is there once" % len(expected))
    stops_cleanly(c, proxy)


def a_late_copy_writes_nothing(c):
    _, proxy, faults, _ = tapped(c)
    for key in ({}, {"Idempotency-Key": "the client's"}):
        faults.arm("hold")
        document(proxy.client(LONG).request("POST", "/db/execute", '["INSERT INTO t(v) VALUES(1)"]', key))
        node, request = faults.held
        node.client().raw(request, time.monotonic() + LONG)
    document(proxy.client(LONG).request("POST", "/db/execute", '["INSERT INTO t(v) VALUES(1)"]', key))
    c.check(values(proxy) == [1, 1], "two writes: %s" % values(proxy))
    c.check(b"key_timeout=24h" in request and request.count(b"Idempotency-Key") == 1, "a client's key is kept: %s" % request)

    faults.arm("response")
    response = post(proxy, "/db/execute?queue&wait", "INSERT INTO t(v) VALUES(2)")
    c.check(response.status == 200 and values(proxy) == [1, 1, 2], "a queued write: %s %s" % (response.body, values(proxy)))
    faults.arm("response")
    response = proxy.client(LONG).request("POST", "/db/load", "INSERT INTO t(v) VALUES(3);")
    c.check((response.status, response.get("X-Rq-Error")) == (504, "OUTCOME_UNKNOWN"), "a load is sent once: %s" % response.body)
    c.check(values(proxy) == [1, 1, 2, 3], "and done once: %s" % values(proxy))
    faults.arm("response")
    response = post(proxy, "/db/request", "INSERT INTO t(v) VALUES(4) RETURNING hex(zeroblob(50000))")
    c.check(response.get("X-Rq-Error") == "RESULT_LOST" and values(proxy)[4:] == [4], "a large result: %s" % response.body[:300])
    stops_cleanly(c, proxy)


def a_lost_transaction_never_commits(c):
    cluster, proxy, faults, _ = tapped(c)
    owner, name = proxy.at_one_node(cluster, lambda: begin(proxy, "INSERT INTO t(v) VALUES('first')"))
    faults.arm("response")
    for target, *body in ((name, "INSERT INTO t(v) VALUES('second')"), (name, "INSERT INTO t(v) VALUES('third')"), (name + "/commit",)):
        response = post(proxy, target, *body)
        c.check(response.status == 409 and b"database is locked" in response.body, "%s: %s" % (body, response.body))
    c.check(ask(proxy, "DELETE", name).status == 200, "it can be rolled back")
    wait_for("its node has rolled it back", LONG, lambda: post(owner, name, "SELECT 1").status == 404)
    c.check(proxy.status()["outcome_unknown"] == 0 and proxy.log_says("attempts: its node was lost"), "its outcome is known: %s" % proxy.status())

    # With a session token, a statement is sent again, which ends the transaction.
    token = document(post(proxy, "/db/request?session", "BEGIN", "INSERT INTO t(v) VALUES('lost')"))["session"]
    faults.arm("response")
    for statement in ("INSERT INTO t(v) VALUES('lost')", "INSERT INTO t(v) VALUES('lost')", "COMMIT"):
        reply = json.loads(post(proxy, "/db/request?session=" + token, statement).body)
        c.check(reply["results"][0].get("error", "").startswith("database is locked"), "%s: %s" % (statement, reply))
        token = reply["session"]
    c.check(proxy.status()["transactions_lost"] == 2, "each is counted once: %s" % proxy.status())
    token = document(post(proxy, "/db/request?session=" + token, "BEGIN", "INSERT INTO t(v) VALUES('kept')"))["session"]
    faults.arm("response")
    token = document(post(proxy, "/db/request?session=" + token, "COMMIT"))["session"]
    token = document(post(proxy, "/db/request?session=" + token, "BEGIN"))["session"]
    faults.arm("response")
    response = post(proxy, "/db/request?session=" + token, "COMMIT", "INSERT INTO t(v) VALUES('once')")
    c.check(response.status == 504, "statements after a COMMIT are not sent again: %s" % response.body)
    c.check(proxy.status()["outcome_unknown"] == 1 and proxy.log_says("attempts: the outcome is unknown"), "that outcome is not: %s" % proxy.status())

    reads = [{"type": "execute", "stmt": {"sql": sql}} for sql in ("BEGIN", "SELECT 1")]
    owner, (names, token, baton) = proxy.at_one_node(cluster, lambda: (
        [begin(proxy, "SELECT 1"), begin(proxy, "INSERT INTO t(v) VALUES('killed')")],
        document(post(proxy, "/db/request?session", "BEGIN", "SELECT 1"))["session"],
        document(ask(proxy, "POST", "/v2/pipeline", {"requests": reads}))["baton"]))
    owner.kill_tree()
    before = proxy.status()["transactions_lost"]
    for statements in (["INSERT INTO t(v) VALUES('killed')"], ["SELECT 1", "INSERT INTO t(v) VALUES('killed')"], ["COMMIT"]):
        reply = json.loads(post(proxy, "/db/request?typed&session=" + token, *statements).body)
        c.check({result.get("code") for result in reply["results"]} == {"SQLITE_BUSY"}, "%s: %s" % (statements, reply))
        token = reply["session"]
        baton = json.loads(ask(proxy, "POST", "/v2/pipeline", {"baton": baton, "requests": reads[1:]}, LONG).body)["baton"]
    c.check(proxy.status()["transactions_lost"] == before + 2 and proxy.log_says("A transaction was lost"), "counted: %s" % proxy.status())
    for target, *body in ((names[0], "INSERT INTO t(v) VALUES('killed')"), (names[1] + "/commit",)):
        response = post(proxy, target, *body)
        c.check(response.status == 409 and b"database is locked" in response.body, "after a kill: %s" % response.body)
    c.check(values(proxy) == ["kept", "once"], "rows: %s" % values(proxy))
    stops_cleanly(c, proxy)


def state_stays_with_its_node(c):
    cluster, proxy = started(c, node_flags=PATIENT)
    owner, (url, token, branch, name) = proxy.at_one_node(cluster, lambda: (
        document(post(proxy, "/session"))["path"],
        document(post(proxy, "/db/request?session", "CREATE TEMP TABLE b AS SELECT 2"))["session"],
        document(post(proxy, "/db/branches"))["branch"], begin(proxy, "SELECT 4")))
    document(post(proxy, url + "db/execute", "CREATE TEMP TABLE a AS SELECT 1"))
    counters = document(post(proxy, "/db/request?session", "INSERT INTO t VALUES(7, 0)"))["session"]
    probes = ((url + "db/query", "SELECT * FROM a"), ("/db/query?session=" + token, "SELECT * FROM b"),
              ("/db/query?branch=" + branch, "SELECT 3"), (name, "SELECT 4"))

    ask(owner, "POST", "/drain")
    wait_for("another node is used", LONG, lambda: proxy.current(cluster) not in (None, owner))
    c.check(wait_for("the drain", LONG, lambda: proxy.states()[owner.node_id] == "draining"), "its state")
    ask(owner, "DELETE", "/drain")
    all_healthy(proxy, 3)
    other = rqproxy.started(c, cluster, *CALM)
    all_healthy(other, 3)
    for via, wanted in ((proxy, probes), (other, (probes[0], *probes[2:]))):   # the other one has to search
        for target, statement in wanted:
            c.check("values" in document(post(via, target, statement))["results"][0], target)
    c.check(post(proxy, name + "/commit").status == 200, "the transaction commits")

    owner.kill_tree()
    led([node for node in cluster if node is not owner])
    wait_for("it is down", LONG, lambda: proxy.states()[owner.node_id] == "down")
    for target, statement in probes[:3]:
        response = post(proxy, target, statement)
        c.check(response.status in (404, 421) or b'"error"' in response.body, "%s is lost: %s" % (target, response.body))
    moved = document(post(proxy, "/db/query?session=" + counters, "SELECT last_insert_rowid()"))
    c.check(moved["results"][0]["values"] == [[7]], "a session token moves: %s" % moved)
    stops_cleanly(c, proxy)


def nodes_die_and_fall_silent(c):
    cluster, proxy = started(c, ALERT)
    with Load(c, proxy) as load:
        for part in ("kill", "all", "rq-consensus", "rq-gateway", "rq-store", "stop") * c.args.rounds:
            load.advances()
            node = wait_for("a node in use", LONG, lambda: proxy.current(cluster))
            if part in ("kill", "stop"):
                node.kill_tree() if part == "kill" else node.stop()
                load.advances()
                node.start()
            else:
                paused = processes(node, part)
                signal_all(paused, signal.SIGSTOP)
                load.advances()
                signal_all(paused, signal.SIGCONT)
            all_healthy(proxy, 3)
    stops_cleanly(c, proxy)


def a_short_silence_costs_no_transaction(c):
    cluster, proxy = started(c, ("-probe-timeout", "4s"), PATIENT)
    node, name = proxy.at_one_node(cluster, lambda: begin(proxy, "INSERT INTO t(v) VALUES('first')"))
    paused = processes(node, "rq-gateway")
    signal_all(paused, signal.SIGSTOP)
    wait_for("it is silent", LONG, lambda: proxy.states()[node.node_id] == "silent", 0.05)
    threading.Timer(0.7, signal_all, (paused, signal.SIGCONT)).start()
    time.sleep(0.4)     # other nodes pass a probe meanwhile
    for target, *body in ((name, "INSERT INTO t(v) VALUES('second')"), (name + "/commit",)):
        response = post(proxy, target, *body)
        c.check(response.status == 200, "%s: %s" % (target, response.body))
    c.check(values(proxy) == ["first", "second"], "rows: %s" % values(proxy))
    stops_cleanly(c, proxy)


def a_busy_node_keeps_its_queries(c):
    cluster, proxy = started(c, ("-probe-timeout", "3s"), [*PATIENT, "-db-max-ro-conns", "1"])
    node = wait_for("the leader is used", LONG, lambda: proxy.current(cluster) is cluster.leader() and cluster.leader())
    endless = "WITH RECURSIVE n(i) AS (SELECT 1 UNION ALL SELECT i + 1 FROM n) SELECT max(i) FROM n"
    c.at_once([(post, proxy, "/db/query?timeout=3s", endless)] * 2)
    used = {entry["id"]: entry["requests"] for entry in proxy.status()["nodes"]}
    c.check(proxy.status()["retries"] == 0, "%s is busy, and the requests went to %s: %s" % (node.node_id, used, proxy.log()))
    stops_cleanly(c, proxy)


def nodes_are_cut_off(c):
    network = cluster_net.Network(4)
    cluster = Cluster(c.args.rqd, 3, c.args.dir, network=network)
    proxy = rqproxy.Proxy(c.args.rqd, cluster, c.args.dir, ALERT, prefix=network.prefix(3))
    proxy.command[proxy.command.index("-listen") + 1] = "unix:" + os.path.join(proxy.work_dir, "socket")
    proxy.client = lambda timeout=10.0: rqproxy.UnixClient(os.path.join(proxy.work_dir, "socket"), timeout)
    c.nodes += [*cluster, proxy]
    cluster.start()
    proxy.start()
    all_healthy(proxy, 3)
    execute(proxy, TABLE)
    with Load(c, proxy) as load:
        for kind in ("from the nodes", "from the proxy", "from all", "its responses") * c.args.rounds:
            load.advances()
            i = cluster.index(wait_for("a node in use", LONG, lambda: proxy.current(cluster)))
            others = {"from the nodes": {0, 1, 2} - {i}, "from the proxy": {3}}.get(kind, {0, 1, 2, 3} - {i})
            network.cut([(i, 3)] if kind == "its responses" else cluster_net.both_ways([i], others))
            load.advances()
            network.heal()
            all_healthy(proxy, 3)
    stops_cleanly(c, proxy)


def without_a_majority(c):
    cluster, proxy = started(c)
    survivor = cluster.followers()[0]
    execute(survivor, "INSERT INTO t(v) VALUES('before')")
    before = proxy.status()["position"]
    for node in cluster:
        if node is not survivor:
            node.kill_tree()
    wait_for("no healthy node", LONG, lambda: ask(proxy, "GET", "/proxy/readyz").status == 503)
    wait_for("it knows", LONG, lambda: b"leader does not exist" in ask(proxy, "GET", "/readyz").body)
    c.check(query(proxy, "SELECT v FROM t", "none") == [("before",)], "level none needs no leader")
    response = post(proxy, "/db/execute?timeout=1s", "INSERT INTO t(v) VALUES('refused')")
    c.check(response.status == 503 and b"nothing was done" in response.body, "a write: %d %s" % (response.status, response.body))

    survivor.stop()
    response = post(proxy, "/db/execute?timeout=200ms", "INSERT INTO t(v) VALUES('refused')")
    c.check(response.status == 503 and b"127.0.0.1" in response.body, "no node at all: %d %s" % (response.status, response.body))
    subprocess.run([survivor.binary, "recover", "--yes", survivor.data_dir], capture_output=True, timeout=LONG, check=True)
    survivor.start()
    execute(proxy, "INSERT INTO t(v) VALUES('after')", timeout=LONG)
    c.check(values(proxy) == ["before", "after"], "rows: %s" % values(proxy))
    c.check(proxy.status()["position"][:16] != before[:16] and proxy.log_says("new epoch"), "it follows the new epoch")
    stops_cleanly(c, proxy)


def recover(node, *flags):
    node.stop()
    subprocess.run([node.binary, "recover", *flags, node.data_dir], capture_output=True, timeout=LONG, check=True)
    node.start()


def a_recovery_next_to_a_majority(c):
    """The new epoch first coexists with the old one, as a restored copy would. Then the old nodes join it."""
    cluster, proxy = started(c)
    execute(proxy, "INSERT INTO t(v) VALUES('before')")
    chosen, *old = cluster
    wait_for("it has the row", LONG, lambda: values(chosen) == ["before"])
    at = chosen.command.index("-raft-addr") + 1     # at another address, the old nodes don't believe it
    address, chosen.command[at] = chosen.command[at], "127.0.0.1:%d" % free_port()
    recover(chosen, "--yes", "--force")
    chosen.wait_ready(LONG)
    c.need(proxy.log_says("it is in another epoch", LONG), "the proxy takes it for a copy")
    execute(proxy, "INSERT INTO t(v) VALUES('old cluster')")
    c.check(values(chosen) == ["before"], "the copy gets no request: %s" % values(chosen))
    chosen.stop()
    chosen.command[at] = address
    chosen.start()
    for node in old:
        wait_for("it hears of the recovery", LONG, lambda node=node: b"--rejoin" in ask(node, "GET", "/readyz?timeout=200ms").body, 0.1)
    for node in old:
        recover(node, "--rejoin")
    all_healthy(proxy, 3)
    execute(proxy, "INSERT INTO t(v) VALUES('after')")
    c.check(values(proxy) == values(chosen) == ["before", "after"], "rows: %s" % values(proxy))
    stops_cleanly(c, proxy)


def the_node_of_a_transaction_is_replaced(c):
    """No client of the proxy is told to use another node."""
    cluster, proxy = started(c)
    other = rqproxy.started(c, cluster, *CALM)
    all_healthy(other, 3)
    owner, name = proxy.at_one_node(cluster, lambda: begin(proxy, "INSERT INTO t(v) VALUES('lost')"))
    owner.kill_tree()
    led([node for node in cluster if node is not owner])
    response = post(other, name, "SELECT 1")
    c.check(response.status == 503 and b"nothing was done" in response.body, "a proxy without the route: %d %s" % (response.status, response.body))
    subprocess.run([owner.binary, "recover", "--rebuild", owner.data_dir], capture_output=True, timeout=LONG, check=True)
    owner.start()
    owner.wait_ready(LONG)
    all_healthy(proxy, 3)
    c.need(post(owner, name, "SELECT 1").status == 421, "it is another node now")
    for target, *body in ((name, "SELECT 1"), (name + "/commit",)):
        response = post(proxy, target, *body)
        c.check(response.status == 409 and b"database is locked" in response.body, "%s: %d %s" % (target, response.status, response.body))
    c.check(values(proxy) == [], "rows: %s" % values(proxy))
    stops_cleanly(c, proxy)


def a_commit_finds_its_node_lost(c):
    """The commit fails, and the rollback that follows succeeds. No other node settles the commit of a read-only user."""
    def hrana(user, baton, *texts):
        return user.json("POST", "/v2/pipeline", {"baton": baton, "requests": [{"type": "execute", "stmt": {"sql": sql}} for sql in texts]})

    admin = harness.started(c, 3)
    admin.json("PUT", "/databases/shop")
    proxy = rqproxy.started(c, admin.nodes, *CALM)
    all_healthy(proxy, 3)
    users = [admin.member(name, harness.grant(privileges, "shop")).within("shop").on(proxy)
             for name, privileges in (("reader", "select"), ("writer", "select,insert"))]
    owner, begun = proxy.at_one_node(admin.nodes, lambda: [
        (user, "/db/tx/" + user.json("POST", "/db/tx", ["SELECT 1"])["transaction"], hrana(user, None, "BEGIN", "SELECT 1")["baton"]) for user in users])
    owner.kill_tree()
    led([node for node in admin.nodes if node is not owner])
    wait_for("it is down", LONG, lambda: proxy.states()[owner.node_id] == "down")
    for user, name, baton in begun:
        for _ in range(2):
            response = user.request("POST", name + "/commit", timeout=LONG + 10)
            c.check(response.status == 409 and b"database is locked" in response.body, "the commit: %d %s" % (response.status, response.body))
        response = user.request("DELETE", name)
        c.check(response.status == 200, "the rollback: %d %s" % (response.status, response.body))
        commit = hrana(user, baton, "COMMIT")
        c.check(commit["results"][0]["error"]["code"] == "SQLITE_BUSY", "libSQL's commit: %s" % commit)
        rollback = hrana(user, commit["baton"], "ROLLBACK")
        c.check(rollback["results"][0]["type"] == "ok", "libSQL's rollback: %s" % rollback)
    stops_cleanly(c, proxy)


def changes_resume_only_in_their_epoch(c):
    """After a forced recovery, an old position may name other changes."""
    admin = harness.started(c, 3)
    admin.json("PUT", "/databases/shop")
    for caller in (admin, admin.within("shop")):
        caller.json("PUT", "/db/changes")
    proxy = rqproxy.started(c, admin.nodes, *CALM)
    user = admin.member("reader", harness.grant("select", "shop")).within("shop")
    streams = [(caller.on(server), path + "?once&from=0&fmt=" + form) for server in (admin.node, proxy) for form in ("ndjson", "sse")
               for caller, path in ((admin, "/db/changes"), (user, "/db/changes"), (admin, "/changes"))]

    def epoch():
        (found,) = {caller.request("GET", target).get("X-Rq-Epoch") for caller, target in streams}
        return found

    def resumed(within):
        responses = [caller.request("GET", "%s&min_index=%s.0" % (target, within)) for caller, target in streams]
        return [(response.status, response.get("X-Rq-Error")) for response in responses]

    old = epoch()
    c.check(set(resumed(old)) == {(200, None)}, "before the recovery: %s" % resumed(old))
    for node in admin.nodes[1:]:
        node.kill_tree()
    recover(admin.node, "--yes")
    admin.node.wait_ready(LONG)
    c.check(set(resumed(old)) == {(409, "WRONG_EPOCH")}, "with the old epoch: %s" % resumed(old))
    c.check(set(resumed(epoch())) == {(200, None)}, "with the new epoch: %s" % resumed(epoch()))
    stops_cleanly(c, proxy)


def members_are_replaced(c):
    cluster = c.started(3)
    proxy = rqproxy.started(c, [cluster[0]], *CALM)
    all_healthy(proxy, 3)
    execute(proxy, TABLE)
    nodes = list(cluster)
    with Load(c, proxy) as load:
        for old in cluster:
            new = c.node("new-" + old.node_id, "-join", ",".join(node.raft_address() for node in nodes))
            new.wait_ready(LONG)
            nodes = [node for node in nodes if node is not old] + [new]
            wait_for("it is discovered", LONG, lambda new=new: proxy.states().get(new.node_id) == "healthy", 0.1)
            old.kill_tree()
            wait_for("the removal", LONG, lambda old=old: ask(proxy, "DELETE", "/remove", {"id": old.node_id}).status == 200, 0.1)
            load.advances()
    expected = {"n1": "down", "new-n1": "healthy", "new-n2": "healthy", "new-n3": "healthy"}
    wait_for("only the listed node stays", LONG, lambda: proxy.states() == expected, 0.1)
    stops_cleanly(c, proxy)


def a_witness_gets_no_requests(c):
    cluster = Cluster(c.args.rqd, 3, c.args.dir)
    cluster[2].command[-1:-1] = ["-witness"]
    c.nodes += cluster
    cluster.start()
    proxy = rqproxy.started(c, cluster[:1], *CALM)
    all_healthy(proxy, 2)
    execute(proxy, TABLE)
    c.check(proxy.states().keys() == {"n1", "n2"} and not proxy.status()["problems"], "nodes: %s" % proxy.status())
    stops_cleanly(c, proxy)


class Reader(threading.Thread):
    """Collects a change stream's rows."""

    def __init__(self, proxy, params):
        super().__init__(daemon=True)
        connection = http.client.HTTPConnection(proxy.host, proxy.port, timeout=10 * LONG)
        connection.request("GET", "/db/changes?" + params)
        self.response, self.rows, self.lines = connection.getresponse(), [], []
        self.start()

    def run(self):
        for line in self.response:
            self.lines.append(line)
            if line.startswith((b"{", b"data: ")):
                self.rows += [e["after"]["id"] for e in json.loads(line.removeprefix(b"data: ")).get("events", []) if e.get("table") == "t"]


def changes_resume(c):
    cluster, proxy, faults, taps = tapped(c)
    execute(proxy, "CREATE TABLE other(v)")
    c.check(ask(proxy, "GET", "/db/changes").status == 404, "the stream is off")
    ask(proxy, "PUT", "/db/changes")
    start = execute(proxy, "CREATE TRIGGER g AFTER INSERT ON t BEGIN INSERT INTO other VALUES(1); END", params="raft_index")["raft_index"] + 1
    readers = [Reader(proxy, params) for params in ("", "tables=t", "fmt=sse")]
    c.check([r.response.getheader("Content-Type").split(";")[0] for r in readers] == ["application/x-ndjson"] * 2 + ["text/event-stream"], "types")
    execute(proxy, "INSERT INTO t(v) VALUES(1), (2)")
    small = "/db/changes?once&from=%d" % start
    for node in cluster:    # any of them may serve the retry
        values(node)
    expected = ask(cluster[0], "GET", small).body
    for size in itertools.count(0, c.args.stride):
        faults.arm("response", size)
        found = ask(proxy, "GET", small, timeout=LONG).body
        c.need(found == expected, "cut at %d: %s instead of %s" % (size, found, expected))
        if not faults.hit:
            break

    # One entry of many lines, cut within it.
    execute(proxy, "WITH RECURSIVE n(i) AS (SELECT 1 UNION ALL SELECT i + 1 FROM n LIMIT 6000) INSERT INTO t(v) SELECT hex(zeroblob(200)) FROM n")
    for size in (300000, 1500000):
        faults.arm("response", size)
        readers.append(Reader(proxy, "tables=t&from=%d" % start))
        wait_for("the cut", LONG, lambda: faults.hit)
    for _ in range(3):
        for tap in taps:
            tap.cut_all()
        execute(proxy, "INSERT INTO t(v) VALUES(3)")
    wait_for("a node in use", LONG, lambda: proxy.current(cluster)).kill_tree()
    execute(proxy, "INSERT INTO t(v) VALUES(4)", timeout=LONG)
    wait_for("all rows", LONG, lambda: all(reader.rows[-1:] == [6006] for reader in readers))
    for i, reader in enumerate(readers):
        c.check(reader.rows == list(range(1, 6007)), "reader %d has %d rows" % (i, len(reader.rows)))

    ask(proxy, "DELETE", "/db/changes")
    for reader in readers:
        reader.join(LONG)
        c.check(b'"code":"OFF"' in b"".join(reader.lines[-2:]), "the end says why: %s" % reader.lines[-1][:200])
    ask(proxy, "PUT", "/db/changes")
    ask(proxy, "POST", "/db/history/forget", timeout=LONG)
    execute(proxy, "INSERT INTO t(v) VALUES(5)")
    wait_for("410", LONG, lambda: ask(proxy, "GET", small).status == 410)
    wait_for("two healthy nodes", LONG, lambda: list(proxy.states().values()).count("healthy") == 2)
    faults.requests.clear()
    c.check(ask(proxy, "GET", small).status == 410 and len(faults.requests) == 2, "each node is asked for old changes")
    last = Reader(proxy, "")
    stops_cleanly(c, proxy)
    last.join(LONG)


def rolling_upgrade_from_0_3(c):
    cluster = Cluster(os.path.join(c.args.old or build_released(RELEASED["0.3"]), "rqd"), 3, c.args.dir)
    c.nodes += cluster
    cluster.start()
    cluster.wait_ready()
    wait_links(cluster)
    proxy = rqproxy.started(c, cluster[:1], *CALM)
    all_healthy(proxy, 3)
    execute(proxy, TABLE, "CREATE TABLE other(v)")
    before = proxy.status()
    c.check(before["cluster_id"] and not any(node["deadlines"] for node in before["nodes"]), "0.3: %s" % before)
    token = document(post(proxy, "/db/request?session", "BEGIN", "INSERT INTO other VALUES(1)"))["session"]
    document(post(proxy, "/db/request?session=" + token, "COMMIT"))
    with Load(c, proxy, "weak") as load:
        for node in cluster:
            load.advances()
            victim = proxy.current(cluster)
            victim.kill_tree()
            load.advances()
            victim.start()
            all_healthy(proxy, 3)
            upgrade(node, c.args.rqd, [])
            all_healthy(proxy, 3)
        wait_for("deadlines", LONG, lambda: all(node["deadlines"] for node in proxy.status()["nodes"]), 0.1)
        load.advances()
    c.check(proxy.status()["cluster_id"] == before["cluster_id"] and "another" not in proxy.log(), "the same cluster: %s" % proxy.log())
    stops_cleanly(c, proxy)


TESTS = [a_write_cut_at_every_byte, a_commit_cut_at_every_byte, a_late_copy_writes_nothing, a_lost_transaction_never_commits,
         a_short_silence_costs_no_transaction,
         state_stays_with_its_node, nodes_die_and_fall_silent, a_busy_node_keeps_its_queries, nodes_are_cut_off, without_a_majority,
         a_recovery_next_to_a_majority, the_node_of_a_transaction_is_replaced, a_commit_finds_its_node_lost, changes_resume_only_in_their_epoch,
         members_are_replaced, a_witness_gets_no_requests, changes_resume, rolling_upgrade_from_0_3]


def main():
    parser = cases.arguments(__doc__)
    parser.add_argument("--rounds", type=int, default=1, help="how often each fault is repeated")
    parser.add_argument("--stride", type=int, default=1, help="cut commits and change streams only at every Nth byte")
    parser.add_argument("--old", help="the directory of version 0.3's programs (default: built from its commit)")
    args = parser.parse_args()
    enters = not cluster_net.inside() and any(o.replace(" ", "_") in nodes_are_cut_off.__name__ for o in args.only or [""])
    no_network = cluster_net.missing() if enters else None
    if enters and no_network is None:
        cluster_net.enter()
    if cluster_net.inside():
        subprocess.run(["ip", "link", "set", "lo", "up"], check=True)

    def skip(test):
        if test is rolling_upgrade_from_0_3 and not args.old and build_released(RELEASED["0.3"]) is None:
            return "version 0.3 is not in this clone"
        return no_network if test is nodes_are_cut_off else None
    return cases.main(TESTS, cases.Case, args, skip)


if __name__ == "__main__":
    sys.exit(main())
