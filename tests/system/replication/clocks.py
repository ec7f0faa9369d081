#!/usr/bin/env python3
"""A node whose clock is an hour ahead of the others': it doesn't lead, and SQL's time stays right. Real processes, one
of them with another clock.
"""

import concurrent.futures
import contextlib
import http.client
import json
import os
import re
import shutil
import subprocess
import sys
import time

sys.path.insert(0, os.path.join(os.path.dirname(os.path.abspath(__file__)), ".."))
import cases
import rqproxy
from cluster_nodes import ask, execute, leader_of, led, query, wait_for, wait_links
from session.transactions import Transaction

LONG = 60.0
SOURCE = os.path.join(os.path.dirname(os.path.abspath(__file__)), "clock_ahead.c")


def build_clock(folder):
    """The library that gives a process another clock."""
    library = os.path.join(folder, "clock_ahead.so")
    subprocess.run([shutil.which("cc") or "gcc", "-shared", "-fPIC", "-o", library, SOURCE], check=True)
    return library


def another_clock(c):
    c.need(shutil.which("cc") or shutil.which("gcc"), "no C compiler")
    return build_clock(c.nodes[0].work_dir)


def start_with_clock(node, library, ahead):
    os.environ.update(LD_PRELOAD=library, CLOCK_AHEAD=str(ahead))
    try:
        node.start()
    finally:
        del os.environ["LD_PRELOAD"], os.environ["CLOCK_AHEAD"]


def off_by(node):
    """Seconds from now to what SQL takes for it. Now is any moment from the request to its answer."""
    begin = time.time()
    execute(node, "INSERT INTO t(at) VALUES(strftime('%s', 'now'))")
    end = time.time()
    at = int(query(node, "SELECT CAST(at AS INTEGER) FROM t ORDER BY id DESC LIMIT 1", "linearizable")[0][0])
    return max(begin - at, at - end, 0)


def off_by_in_transactions(c, node):
    """The same of /db/tx and of Hrana, whose steps run at this node before they are an entry."""
    def write(key):
        return "INSERT INTO t(id, at) VALUES(%d, strftime('%%s', 'now'))" % key
    begin = time.time()
    transaction = Transaction(node, node.client(LONG))
    transaction.run(write(1000001))
    transaction.commit()
    steps = [{"type": "execute", "stmt": {"sql": sql}} for sql in ("BEGIN", write(1000002), "COMMIT")]
    ask(node, "POST", "/v2/pipeline", {"requests": steps}, timeout=LONG)
    end = time.time()
    found = query(node, "SELECT CAST(at AS INTEGER) FROM t WHERE id > 1000000", "linearizable")
    execute(node, "DELETE FROM t WHERE id > 1000000")
    c.check(len(found) == 2, "%d of 2 transactions are kept" % len(found))
    return max((max(begin - at, at - end, 0) for at, in found), default=0)


def of_cluster(node):
    """The alarms of all nodes, as this one tells them."""
    return [(a["node"], a["name"]) for a in json.loads(ask(node, "GET", "/status?key=cluster_alarms").body)]


def an_hour_ahead(c):
    cluster = c.started(3, [])
    execute(cluster[0], "CREATE TABLE t(id INTEGER PRIMARY KEY, at)")
    victim = next(n for n in cluster if n is not leader_of(list(cluster)))
    library = another_clock(c)
    victim.stop()
    start_with_clock(victim, library, 3600)
    victim.wait_ready(LONG)
    wait_for("it says that its clock is off", LONG, lambda: "The clock of this node is 36" in victim.log(), 0.2)
    wait_for("another one leads", LONG, lambda: leader_of(list(cluster)) is not victim, 0.3)
    off = off_by_in_transactions(c, victim)
    c.check(off < 10, "the time in transactions is %d s off" % off)
    for _ in range(3): # asked to lead, it gives it back, and writes the others' time meanwhile
        ask(victim, "POST", "/leader?wait=true", {"id": victim.node_id}, timeout=LONG)
        led(cluster)
        c.check(off_by(victim) < 10, "SQL's time is %d s off" % off_by(victim))
    others = [n for n in cluster if n is not victim]
    wait_for("who looks at another node sees it", LONG, lambda: (victim.node_id, "clock_off") in of_cluster(others[0]), 0.3)
    wait_for("another one leads", LONG, lambda: leader_of(list(cluster)) in others, 0.3)
    c.check(off_by(others[0]) < 10, "SQL's time is off after it has led")
    c.check(not any("clock of this node is" in n.log() for n in others), "a node with a right clock thinks that it is wrong")
    victim.stop()
    victim.start()
    victim.wait_ready(LONG)
    c.check(off_by(victim) < 10, "SQL's time is off in the end")


def votes(node):
    return [entry["voter"] for entry in json.loads(ask(node, "GET", "/nodes?ver=2").body)["nodes"]]


def a_new_voters_clock_is_known(c):
    """Otherwise a leader whose clock jumps right after a join would have nobody to compare it with."""
    leader = c.node("n1")
    leader.wait_ready(LONG)
    for count in (1, 2):
        c.node("joiner%d" % count, "-join", leader.raft_address())
        wait_for("its promotion", LONG, lambda count=count: votes(leader) == [True] * (count + 1), 0.01)
        clock = json.loads(ask(leader, "GET", "/status?key=store.raft.clock").body)
        c.check(clock["compared_with"] == count, "the leader knows %d other clocks: %s" % (count, clock))


def a_witness_decides(c):
    """Two full nodes alone cannot tell whose clock is right."""
    right = c.node("n1")
    right.wait_ready(LONG)
    execute(right, "CREATE TABLE t(id INTEGER PRIMARY KEY, at)")
    victim = c.node("n2", "-join", right.raft_address())
    victim.wait_ready(LONG)
    c.node("w", "-witness", "-join", right.raft_address())
    wait_for("three voters", LONG, lambda: votes(right) == [True] * 3, 0.1)
    victim.stop()
    led([right])
    start_with_clock(victim, another_clock(c), 3600)
    victim.wait_ready(LONG)
    wait_for("it says that its clock is off", LONG, lambda: re.search("The clock of this node is 3[56]", victim.log()), 0.2)
    ask(victim, "POST", "/leader?wait=true", {"id": victim.node_id}, timeout=LONG)
    led([right, victim])
    c.check(off_by(victim) < 10, "SQL's time is %d s off" % off_by(victim))
    c.check("clock of this node is" not in right.log(), "the node with the right clock thinks that it is wrong")


def a_replaced_node_counts_once(c):
    """A machine with a wrong clock joins again with an empty disk. Its two readings must not outvote the right clocks."""
    leader = c.node("n1")
    leader.wait_ready(LONG)
    execute(leader, "CREATE TABLE t(id INTEGER PRIMARY KEY, at)")
    c.node("n2", "-join", leader.raft_address()).wait_ready(LONG)
    for name in ("old", "new"):
        wrong = c.node(name, "-join", leader.raft_address(), start=False)
        start_with_clock(wrong, another_clock(c), 3600)
        wait_for("three voters", LONG, lambda: votes(leader) == [True] * 3, 0.1)
        if name == "old":
            wait_for("its removal", LONG, lambda: ask(leader, "DELETE", "/remove", {"id": "old"}).status == 200, 0.1)
            wrong.stop()
    off = off_by(leader)
    c.check(off < 10, "SQL's time is %d s off" % off)
    c.check("clock of this node is" not in leader.log(), "a node with a right clock thinks that it is wrong")


def an_hour_ahead_and_first(c):
    """All machines were off, and the one whose clock is ahead is the first to lead. Its first entry has the others' time."""
    cluster = c.started(3, [])
    victim, behind, patient = cluster
    library = another_clock(c)
    behind.stop()
    led([victim, patient])
    execute(victim, "CREATE TABLE t(id INTEGER PRIMARY KEY, at)")  # which only these two have: one of them will be elected
    victim.stop()
    patient.stop()
    patient.command[-1:-1] = ["-raft-heartbeat-timeout", "10m"]    # and this one doesn't stand for it
    said = [len(node.log()) for node in cluster]
    patient.start()
    behind.start()
    wait_for("the others are up", LONG, lambda: all("Connected with" in cluster[i].log()[said[i]:] for i in (1, 2)))
    start_with_clock(victim, library, 3600)
    cluster.wait_ready(LONG)
    # It may hand over before it knows what is committed, and then never says that it is the leader of a term.
    leaders = re.findall("Leader of term|This node leads|leads in term", victim.log()[said[0]:])
    c.check(leaders and leaders[0] != "leads in term", "it isn't the first to lead: %s" % leaders)
    c.check(off_by(behind) < 10, "SQL's time is %d s off" % off_by(behind))
    wait_for("another one leads", LONG, lambda: leader_of(list(cluster)) in (behind, patient), 0.3)
    c.check(off_by(behind) < 10, "SQL's time is %d s off after it has led" % off_by(behind))


def a_lone_voter(c):
    """Its own clock counts as soon as it is up, whatever its read replicas say, and while they are away."""
    voter = c.node("n1", start=False)
    library = another_clock(c)
    start_with_clock(voter, library, -3600)
    voter.wait_ready(LONG)
    execute(voter, "CREATE TABLE t(id INTEGER PRIMARY KEY, at)")
    replicas = [c.node(name, "-join", voter.raft_address(), "-raft-non-voter") for name in ("r1", "r2")]
    for replica in replicas:
        replica.wait_ready(LONG)
    wait_links(c.nodes)
    c.stays("it believes its replicas", 3.0, lambda: off_by(voter) > 3000)
    for node in c.nodes:
        node.stop()
    voter.start()
    voter.wait_ready(LONG)
    c.check(off_by(voter) < 10, "SQL's time is %d s off after a start" % off_by(voter))
    voter.stop()
    recover(c.nodes, replicas)
    voter.start()
    voter.wait_ready(LONG)
    c.check(off_by(voter) < 10, "SQL's time is %d s off after a recovery" % off_by(voter))


def recover(nodes, replicas=()):
    """Puts a peers.json on each that names them all."""
    peers = json.dumps([{"id": n.node_id, "address": n.raft_address(), "non_voter": n in replicas} for n in nodes])
    for node in nodes:
        with open(os.path.join(node.data_dir, "raft", "peers.json"), "w", encoding="utf-8") as f:
            f.write(peers)


def set_back(c):
    """All clocks were a day ahead: SQL's time stands still there, until the cluster is recovered as it is."""
    cluster = c.started(3, [])
    library = another_clock(c)
    cluster.stop()
    for node in cluster:
        start_with_clock(node, library, 86400)
    cluster.wait_ready(LONG)
    execute(cluster[0], "CREATE TABLE t(id INTEGER PRIMARY KEY, at)")
    c.check(off_by(cluster[0]) > 80000, "the clocks aren't ahead")
    cluster.stop()
    cluster.start()
    cluster.wait_ready(LONG)
    c.check(off_by(cluster[0]) > 80000, "SQL's time went back by itself")
    cluster.stop()
    recover(cluster)
    for _ in range(2):      # it stays so
        cluster.start()
        cluster.wait_ready(LONG)
        for node in cluster:
            ask(node, "POST", "/leader?wait=true", {"id": node.node_id}, timeout=LONG)
            led(cluster)
            execute(node, "INSERT INTO t(at) SELECT CASE WHEN abs(strftime('%s', 'now') - " + str(int(time.time())) + ") < 60 THEN 'right' ELSE 'wrong' END")
        cluster.stop()
    cluster.start()
    cluster.wait_ready(LONG)
    c.check(query(cluster[0], "SELECT count(*), sum(at = 'right') FROM t", "linearizable") == [(8, 6)], "rows, or times behind it")


def a_lost_load_while_time_stands(c):
    """A load whose node has died yields to the next one, although the log's clock stands still."""
    node = c.node("n1", start=False)
    bases = ("", "/databases/a")
    script = b"INSERT INTO t VALUES('%s');\n" % (b"x" * 1000) * 6000
    start_with_clock(node, another_clock(c), 86400)
    node.wait_ready(LONG)
    ask(node, "PUT", bases[1])
    with contextlib.ExitStack() as stack:
        for base in bases:
            before = execute(node, "CREATE TABLE t(v)", params="raft_index", base=base)["raft_index"]
            upload = stack.enter_context(contextlib.closing(http.client.HTTPConnection(node.host, node.http_port, timeout=LONG)))
            upload.request("POST", base + "/db/load", script[:-100], {"Content-Length": str(len(script))})
            query(node, "SELECT 1", "none", "min_index=%d" % (before + 2), base=base)
        node.kill_tree()
    node.start()
    node.wait_ready(LONG)

    def load(base):
        with contextlib.closing(node.client(LONG)) as client:
            return client.request("POST", base + "/db/load", script)
    for base in bases:
        c.need(b"another load is under way" in load(base).body, "the lost load is still open")
    for base in bases:
        wait_for("a new load", LONG, lambda base=base: load(base).status == 200, 1.0)
        c.check(query(node, "SELECT count(*) FROM t", base=base) == [(6000,)], "only its rows are kept")


def a_proxy_asks_a_node_that_lacks_the_later_time(c):
    """A write gets its deadline at the first attempt. Here only an unready node can take that."""
    voter = c.node("n1")
    voter.wait_ready(LONG)
    execute(voter, "CREATE TABLE t(id INTEGER PRIMARY KEY, at)")
    behind = c.node("n2", "-raft-non-voter", "-join", voter.raft_address())
    behind.wait_ready(LONG)
    behind.stop()
    voter.stop()
    start_with_clock(voter, another_clock(c), 3600)
    voter.wait_ready(LONG)
    execute(voter, "INSERT INTO t(at) VALUES('ahead')")
    proxy = rqproxy.started(c, [voter, behind])
    voter.stop()
    behind.start()

    def state():
        return next(node for node in proxy.status()["nodes"] if node["url"].endswith(behind.own_address))
    wait_for("the proxy to verify it", LONG, lambda: state()["state"] == "unready", 0.05)
    with concurrent.futures.ThreadPoolExecutor() as pool:
        write = pool.submit(ask, proxy, "POST", "/db/execute?timeout=60s", ["INSERT INTO t(at) VALUES('proxied')"], timeout=2 * LONG)
        wait_for("the first attempt", LONG, lambda: state()["requests"] > 0, 0.05)
        voter.start()
        response = write.result()
    voter.wait_ready(LONG)
    c.check(response.status == 200, "the write: %d %s" % (response.status, response.body))
    c.check(query(voter, "SELECT at FROM t") == [("ahead",), ("proxied",)], "it is applied once")


def main():
    return cases.main([an_hour_ahead, a_new_voters_clock_is_known, a_witness_decides, a_replaced_node_counts_once, an_hour_ahead_and_first, a_lone_voter, set_back,
                       a_lost_load_while_time_stands, a_proxy_asks_a_node_that_lacks_the_later_time],
                      cases.Case, cases.arguments(__doc__).parse_args())


if __name__ == "__main__":
    sys.exit(main())
