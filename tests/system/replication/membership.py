#!/usr/bin/env python3
"""The life of a cluster: nodes join, are promoted, move, are replaced, removed and reaped. Real processes; each test has a
cluster of its own.

The commands of docs/members.md (forming, growing, repairing, moving) are those that are run here.
"""

import json
import os
import random
import re
import shlex
import shutil
import signal
import subprocess
import sys
import threading
import time

sys.path.insert(0, os.path.join(os.path.dirname(os.path.abspath(__file__)), ".."))
import cases
from cluster_nodes import (Refused, ask, dump, execute, launcher_first, leader_of, led, processes, query, raft_state, signal_all, state_of,
                           wait_for, wait_links)
from rqnode import HOST, PACE, HttpFailure, free_port, patience, send_signal

TABLE = "CREATE TABLE t(id INTEGER PRIMARY KEY, v TEXT)"
FAST = ("-join-interval", "500ms", "-join-attempts", "60")
LONG = 60.0


class Case(cases.Case):
    def first(self, name="n1", *flags):
        node = self.node(name, *flags)
        node.wait_ready(LONG)
        execute(node, TABLE)
        return node

    def joined(self, name, *to, flags=()):
        """A fresh node that joins, is ready, and is a voter."""
        node = self.node(name, "-join", join_list(to), *FAST, *flags)
        node.wait_ready(LONG)
        if "-raft-non-voter" not in flags:
            wait_for("%s is a voter" % name, LONG, lambda: members(to[0]).get(name, {}).get("voter"), 0.05)
        return node

    def grown(self, size, flags=()):
        """A cluster of this size, grown from one node."""
        nodes = [self.first("n1", *flags)]
        for i in range(1, size):
            nodes.append(self.joined("n%d" % (i + 1), nodes[0], flags=flags))
        wait_voters(nodes)
        return nodes

    def same_everywhere(self, nodes, expected=None):
        def rows():
            found = [dump(node, ("t",))["t"] for node in nodes]
            # All may still lack a write that another node has applied first, and acknowledged.
            is_behind = expected is not None and [row[2] for row in found[0]] in (expected[:n] for n in range(len(expected)))
            return found[:1] if all(f == found[0] for f in found) and not is_behind else None
        values = [row[2] for row in wait_for("the same content everywhere", LONG, rows, 0.05)[0]]
        self.check(expected is None or values == expected, "content is %s, expected %s" % (values[:10], expected and expected[:10]))
        return values


def join_list(nodes):
    return ",".join(n.raft_address() for n in nodes)


def members(node, nonvoters=True):
    """/nodes, by id."""
    response = ask(node, "GET", "/nodes?ver=2" + ("&nonvoters" if nonvoters else ""))
    return {n["id"]: n for n in json.loads(response.body)["nodes"]}


def wait_voters(nodes):
    """Until each lists exactly these nodes, as voters that it reaches."""
    wanted = {node.node_id: True for node in nodes}
    wait_for("all know all as voters", LONG, lambda: all({name: m["voter"] and m["reachable"] for name, m in members(node).items()} == wanted for node in nodes), 0.05)


def write(node, value, timeout=LONG, params="timeout=50s"):
    return execute(node, ["INSERT INTO t(v) VALUES(?)", value], params="raft_index&" + params, timeout=timeout)


def remove(node, name, timeout=LONG, **more):
    """(status, text) of DELETE /remove."""
    response = ask(node, "DELETE", "/remove", {"id": name}, timeout, **more)
    return response.status, response.body.decode().strip()


def control(c, node, *words):
    """(exit status, output, errors) of rqctl."""
    done = subprocess.run([os.path.join(os.path.dirname(os.path.abspath(c.args.rqd)), "rqctl"), "-H", node.address(), *words],
                          capture_output=True, text=True, timeout=LONG, check=False)
    return done.returncode, done.stdout, done.stderr


def promote(node, name):
    response = ask(node, "POST", "/promote", {"id": name}, LONG)
    return response.status, response.body.decode().strip()


def exits(node, seconds=60.0):
    """Its exit code once it has ended by itself; None: it hasn't."""
    deadline = time.monotonic() + seconds
    while time.monotonic() < deadline:
        code = node.root.poll()
        if code is not None:
            return code
        time.sleep(0.05)
    return None


class Load:
    """Writes without a pause to one node; what was acknowledged must be there at the end."""

    def __init__(self, node):
        self.node = node
        self.acknowledged, self.failed = [], []
        self.ending = False
        self.thread = threading.Thread(target=self.run)
        self.thread.start()

    def run(self):
        i = 0
        while not self.ending:
            i += 1
            value = "load %d" % i
            try:
                write(self.node, value, patience(8) + 2, "timeout=%ds" % patience(8))
                self.acknowledged.append(value)
            except (HttpFailure, Refused, ValueError) as e:
                self.failed.append("%s: %s" % (value, e))
            time.sleep(PACE)

    def wait_more(self):
        wanted = len(self.acknowledged) + 20
        wait_for("more writes", LONG, lambda: self.failed or len(self.acknowledged) >= wanted)

    def end(self):
        self.ending = True
        self.thread.join()
        return self.acknowledged


# ---------------------------------------------------------------------------- growing

def joins_under_load(c):
    n1 = c.first()
    for i in range(50):
        write(n1, "before %d" % i)
    load = Load(n1)
    try:
        n2 = c.joined("n2", n1)
        n3 = c.joined("n3", n2)             # by a node that doesn't lead
    finally:
        acknowledged = load.end()
    c.check(not load.failed, "writes failed while nodes joined: %s" % load.failed[:3])
    c.check(len(acknowledged) > 0, "no write while nodes joined")
    found = c.same_everywhere([n1, n2, n3])
    c.check(set(acknowledged) <= set(found), "acknowledged writes are missing")
    wait_voters([n1, n2, n3])
    n1.kill_tree()
    led([n2, n3])
    write(n2, "without the first")          # two of three: they are voters indeed
    n1.start()
    n1.wait_ready(LONG)
    c.same_everywhere([n1, n2, n3])
    # The same command line serves every later start.
    c.check(n3.stop() == 0, "n3 doesn't stop cleanly")
    n3.start()
    n3.wait_ready(LONG)
    c.same_everywhere([n1, n2, n3])


def refuses_what_cannot_be(c):
    """Who is not taken in is told why; who can't be one is ended."""
    n1 = c.first()
    n2 = c.joined("n2", n1)
    # A node id that is taken by a living disk.
    thief = c.node("n2", "-join", join_list([n1]), "-join-interval", "200ms", "-join-attempts", "5")
    wait_for("the thief is told", LONG, lambda: 'node id "n2" belongs to another data directory' in thief.log())
    wait_for("it gives up, and says so", LONG, lambda: "Failed to join the cluster at %s, after 5 attempts" % n1.raft_address() in thief.log())
    thief.kill_tree()
    # Another cluster's data: two clusters never merge.
    other = c.first("m1")
    write(other, "theirs")
    other.stop()
    other.command[-1:-1] = ["-join", join_list([n1, n2]), *FAST]
    other.start()
    c.check(exits(other) == 78, "a single node's data is let into a cluster")
    c.check("node is the only node in a single-node cluster, joining other clusters not supported" in other.log(),
            "a single node isn't told why it can't join")
    # A replica without a cluster, a node that joins itself.
    alone = c.node("n5", "-raft-non-voter")
    c.check(exits(alone) == 78 and "without a cluster to join" in alone.log(), "a replica founded a cluster")
    # An HTTP port taken for a Raft port, which is what people type first.
    lost = c.node("n7", "-join", n1.address())
    c.check(exits(lost) == 78 and "-join %s is an HTTP port" % n1.address() in lost.log().splitlines()[0], "-join with an HTTP port: %s" % lost.log())
    # What can't be an address is refused at once, but not if another one of the list is right.
    url = "http://" + n1.raft_address()
    wrong = c.node("n8", "-join", url)
    c.check(exits(wrong) == 78 and "-join %s is a URL" % url in wrong.log(), "-join with a URL is tried")
    c.node("n9", "-join", "%s,%s" % (url, n1.raft_address()), "-raft-non-voter", *FAST).wait_ready(LONG)
    c.check(remove(n1, "n9")[0] == 200, "n9 isn't removed")
    # Nobody there: HTTP answers meanwhile, ready is false.
    lonely = c.node("n6", "-join", "%s:%d" % (HOST, free_port()), "-join-interval", "1s")
    wait_for("HTTP while joining", LONG, lambda: ask(lonely, "GET", "/readyz?noleader").status == 200)
    c.check(ask(lonely, "GET", "/readyz").status == 503, "ready although it is in no cluster")
    wait_for("its status tells of joining", LONG, lambda: "joining" in state_of(lonely))
    said = control(c, lonely, "status")
    c.check(said[:2] == (1, "") and said[2].startswith("Error: this node has not joined a cluster yet, and keeps retrying: "), "rqctl status while joining: %s" % (said,))
    c.check(sorted(members(n1)) == ["n1", "n2"], "members: %s" % members(n1))


def foreign_clusters(c):
    """Two clusters that are given each other's addresses stay two."""
    a = c.grown(2)
    b1 = c.first("b1")
    b2 = c.joined("b2", b1)
    write(a[0], "ours")
    write(b1, "theirs")
    b2.stop()
    b2.command = [join_list(a) if w == join_list([b1]) else w for w in b2.command]
    b2.start()
    b2.wait_ready(LONG)         # it knows where its own are
    lost = c.node("x", "-join", join_list([a[0], b1]), "-join-interval", "500ms", "-join-attempts", "4")
    wait_for("a node between two clusters is told", LONG, lambda: "are of different clusters" in lost.log())
    write(a[1], "ours again")
    write(b2, "theirs again")
    c.same_everywhere(a, ["ours", "ours again"])
    c.same_everywhere([b1, b2], ["theirs", "theirs again"])
    c.check(sorted(members(a[0])) == ["n1", "n2"] and sorted(members(b1)) == ["b1", "b2"], "the clusters mixed")


def store_of_another_cluster(c):
    """A database that got into the place of another cluster's: nobody is shown it, at any level, until the right one is back."""
    a, b = c.first("a1"), c.first("b1")
    write(a, "ours")
    write(b, "theirs")
    a.stop()
    b.stop()
    own, foreign = os.path.join(a.data_dir, "store"), os.path.join(b.data_dir, "store")
    os.rename(own, own + ".kept")
    shutil.copytree(foreign, own)
    a.start()
    wait_for("it is told", LONG, lambda: "The store doesn't match the log: it belongs to another cluster" in a.log())
    wait_for("the gateway listens", LONG, lambda: ask(a, "GET", "/readyz"))
    for level in ("none", "weak", "linearizable", "strong"):
        deadline = time.monotonic() + LONG
        while True:     # at first it may say that nobody leads
            answer = ask(a, "GET", "/db/query?q=SELECT%20v%20FROM%20t&level=" + level)
            if answer.status != 503 or b"does not belong to its log" in answer.body or time.monotonic() > deadline:
                break
            time.sleep(0.05)
        c.check(answer.status == 503 and b"does not belong to its log" in answer.body and b"theirs" not in answer.body,
                "level %s: %d %r" % (level, answer.status, answer.body))
    answer = ask(a, "GET", "/db/backup?noleader")
    c.check(answer.status == 503, "a backup of it: %d" % answer.status)
    wait_for("its status says so", LONG, lambda: b"serving nothing, at entry" in ask(a, "GET", "/status").body, 0.05)
    a.stop()
    shutil.rmtree(own)
    os.rename(own + ".kept", own)
    a.start()
    c.check(wait_for("its own is back", LONG, lambda: query(a, "SELECT v FROM t", "none")) == [("ours",)], "not its own data")


def tokens_at_a_node_that_has_not_joined(c):
    """It doesn't know the cluster's epoch yet, which is no sign of a forced recovery. The client's write must not be missed."""
    n1 = c.first("n1", "-watchdog", "10m")
    done = json.loads(ask(n1, "POST", "/db/execute?session&token", ["INSERT INTO t(v) VALUES('mine')"]).body)
    stopped = processes(n1, "rq-consensus")
    signal_all(stopped, signal.SIGSTOP)
    n2 = c.node("n2", "-join", join_list([n1]), *FAST, "-join-attempts", "1000")
    wait_for("its state", LONG, lambda: raft_state(n2))
    reads = ["/db/query?level=none&timeout=1s&" + position for position in ("min_index=" + done["token"], "session=" + done["session"])]
    for target in reads:
        response = ask(n2, "POST", target, ["SELECT v FROM t"])
        c.check(response.status in (503, 504), "%s: %d %s" % (target, response.status, response.body))
    signal_all(stopped, signal.SIGCONT)
    n2.wait_ready(LONG)
    for target in reads:
        c.check(b"mine" in ask(n2, "POST", target, ["SELECT v FROM t"]).body, "after the join: " + target)


def read_replica(c):
    n1 = c.first()
    write(n1, "a")
    replica = c.joined("r1", n1, flags=("-raft-non-voter",))
    wait_for("the replica has it", LONG, lambda: query(replica, "SELECT v FROM t", "none") == [("a",)])
    write(replica, "by the replica")
    for i in range(3):          # rounds of catching up, after each of which another node would become a voter
        at = write(n1, "round %d" % i)["raft_index"]
        wait_for("the replica follows", LONG, lambda: int(state_of(replica)["applied_index"]) >= at)
        c.stays("the replica is no voter", 0.6, lambda: members(n1)["r1"]["voter"] is False)
    wait_links([n1, replica])
    for node in (n1, replica):
        c.check(sorted(members(node, False)) == ["n1"], "%s shows replicas as members: %s" % (node.node_id, members(node, False)))
        seen = members(node).get("r1", {})
        c.check(seen.get("voter") is False and seen.get("reachable"), "%s of the replica: %s" % (node.node_id, seen))
    state = state_of(replica)
    c.check((state.get("state"), state.get("voter"), state.get("learner")) == ("Follower", False, True), "state: %s" % state)
    replica.kill_tree()
    write(n1, "without it")     # it doesn't count
    replica.start()
    replica.wait_ready(LONG)
    c.same_everywhere([n1, replica], ["a", "by the replica", "round 0", "round 1", "round 2", "without it"])
    # What it is was decided when it was taken in: another flag is told, and does nothing until it is removed.
    c.check(replica.stop() == 0, "the replica doesn't stop cleanly")
    replica.command.remove("-raft-non-voter")
    replica.start()
    replica.wait_ready(LONG)
    c.check(replica.log_says('Node "r1" is a read replica, as its log says, and stays one without -raft-non-voter'), "a changed role isn't told of")
    c.check(members(n1)["r1"]["voter"] is False, "a replica became a voter by a flag")
    for node, name, wanted in ((replica, "r1", (200, "")), (n1, "r1", (200, "")), (n1, "r9", (500, 'promote: the cluster has no node "r9"'))):
        c.check(promote(node, name) == wanted, "%s is promoted by %s: %s" % (name, node.node_id, promote(node, name)))
    c.check(members(n1)["r1"]["voter"] is True, "the replica was promoted, and is no voter")
    c.check(remove(n1, "r1")[0] == 200, "the replica isn't removed")
    replica.stop()
    replica.start()
    wait_for("removed, and back as a voter", LONG, lambda: members(n1).get("r1", {}).get("voter"))
    replica.wait_ready(LONG) # the leader's list is ahead of what this node's gateway has heard
    status, text = remove(replica, "r1")
    c.check(status == 200, "a replica removes itself: %d %s" % (status, text))
    wait_for("one", LONG, lambda: sorted(members(n1)) == ["n1"])


def seven(c):
    """From one to seven, all at once, and back to three."""
    n1 = c.first()
    for i in range(20):
        write(n1, "v %d" % i)
    others = [c.node("n%d" % i, "-join", n1.raft_address(), *FAST) for i in range(2, 8)]
    wait_for("seven voters", 2 * LONG, lambda: sum(m["voter"] and m["reachable"] for m in members(n1).values()) == 7, 0.1)
    nodes = [n1, *others]
    values = c.same_everywhere(nodes)
    c.check(len(values) == 20, "content: %d rows" % len(values))
    for name in ("n7", "n6", "n5", "n4"):
        led([n for n in nodes if n.node_id <= name])
        status, text = remove(others[0], name)
        c.check(status == 200, "removing %s: %d %s" % (name, status, text))
    wait_for("three", LONG, lambda: sorted(members(n1)) == ["n1", "n2", "n3"])
    write(n1, "as three")
    c.same_everywhere(nodes[:3])


# ---------------------------------------------------------------------------- removing

def removing(c):
    nodes = c.grown(3)
    n1, _n2, _n3 = nodes
    write(n1, "a")
    for body in ("{}", "", '{"id":1}', '["n1"]', '{"id":"n1","x":1}'):
        client = n1.client()
        response = client.request("DELETE", "/remove", body, {"Content-Type": "application/json"})
        client.close()
        c.check(response.status == 400 and response.body == b"", "DELETE /remove %s: %d %r" % (body, response.status, response.body))
    c.check(remove(n1, "nobody") == (200, ""), "an unknown node: %s" % (remove(n1, "nobody"),))
    # One is down: the quorum of the rest would be lost.
    leader = leader_of(nodes)
    down, up = [n for n in nodes if n is not leader]
    down.kill_tree()
    wait_for("it is seen", LONG, lambda: not members(leader)[down.node_id]["reachable"])
    status, text = remove(leader, up.node_id)
    c.check(status == 500 and "lose its quorum" in text and down.node_id in text, "refusal: %d %s" % (status, text))
    c.check(sorted(members(leader)) == ["n1", "n2", "n3"], "a refused removal changed something")
    status, text = remove(up, down.node_id)         # any node may be asked
    c.check(status == 200, "removing the dead one: %d %s" % (status, text))
    wait_for("two", LONG, lambda: len(members(leader)) == 2 and len(members(up)) == 2)
    write(up, "as two")
    # The dead one comes back with its old data, and without -join: it is told, and disturbs nobody.
    command = list(down.command)
    if "-join" in command:
        del command[command.index("-join"):command.index("-join") + 2]
    down.command, rejoin = command, down.command
    down.start()
    wait_for("it is told", LONG, lambda: "was removed from the cluster" in down.log())
    wait_for("its status tells the term", LONG, lambda: (raft_state(down) or {}).get("term"))
    c.steady("a removed node makes no election", 3.0, lambda: [state_of(n)["term"] for n in (leader, up, down)])
    write(up, "undisturbed")
    c.check(state_of(down).get("removed") is True, "its status doesn't say so")
    c.check(state_of(down).get("state") == "Removed", "its state is %s" % state_of(down).get("state"))
    said = control(c, down, "status")
    c.check(said[:2] == (1, "") and said[2].startswith("Error: this node was removed from its cluster: query another one"), "rqctl status there: %s" % (said,))
    try:
        write(down, "wrong", LONG, "timeout=1s")
        c.check(False, "a removed node takes writes")
    except Refused as e:
        c.check(e.status == 503 and ("removed" in e.text or "leader not found" in e.text), "a removed node's refusal: %s" % e)
    # With -join it comes back, as it was: the data that it has is not sent again.
    down.stop()
    down.command = rejoin if "-join" in rejoin else rejoin[:-1] + ["-join", join_list([leader, up]), *FAST] + rejoin[-1:]
    down.start()
    wait_for("it is a voter again", LONG, lambda: members(leader).get(down.node_id, {}).get("voter"))
    down.wait_ready()   # its services don't start at the same moment
    write(down, "as three again")
    c.same_everywhere(nodes, ["a", "as two", "undisturbed", "as three again"])


def removed_amid_writes(c):
    """Who writes to a node that is removed is answered soon, and refused from then on."""
    nodes = c.grown(3)
    leader = leader_of(nodes)
    gone = next(n for n in nodes if n is not leader)
    answers, failures, deadline = [], [], time.monotonic() + 2 * LONG

    def writer():
        try:
            refused = 0
            while refused < 3 and time.monotonic() < deadline:
                begin = time.monotonic()
                status = ask(gone, "POST", "/db/execute?timeout=20s", ["INSERT INTO t(v) VALUES('x')"], 30.0).status
                answers.append((time.monotonic() - begin, status))
                refused += status != 200
        except (HttpFailure, OSError) as e:
            failures.append(e)

    threads = [threading.Thread(target=writer) for _ in range(6)]
    for thread in threads:
        thread.start()
    time.sleep(0.5)
    status, text = remove(leader, gone.node_id)
    for thread in threads:
        thread.join()
    c.check(status == 200 and not failures, "%d %s, %s" % (status, text, failures[:1]))
    slowest = max(answers)
    print("   a node is removed amid %d writes: slowest answer %.2f s, %d" % (len(answers), *slowest), flush=True)
    c.check(slowest[0] < 10, "an answer took %.1f s: %d" % slowest)
    c.check({s for _, s in answers} <= {200, 503, 504}, "answers: %s" % sorted({s for _, s in answers}))


def leader_removes_itself(c):
    nodes = c.grown(3)
    leader = leader_of(nodes)
    rest = [n for n in nodes if n is not leader]
    load = Load(rest[0])
    try:
        load.wait_more()
        status, text = remove(leader, leader.node_id)
        c.check(status == 200, "the leader removes itself: %d %s" % (status, text))
        wait_for("two", LONG, lambda: len(members(rest[0])) == 2)
        load.wait_more()
    finally:
        acknowledged = load.end()
    c.check(not load.failed, "writes failed: %s" % load.failed[:3])
    found = c.same_everywhere(rest)
    c.check(set(acknowledged) <= set(found), "acknowledged writes are missing")
    # The last two: one more can go, then nobody.
    for node in rest:
        led(rest if node is rest[0] else rest[1:])
        status, text = remove(node, node.node_id)
        want = 200 if node is rest[0] else 500
        c.check(status == want, "removing %s: %d %s" % (node.node_id, status, text))
    c.check("only voter" in text, "the last voter: %s" % text)
    write(rest[1], "alone")


def leaves_when_it_stops(c):
    nodes = c.grown(3, ("-raft-cluster-remove-shutdown",))
    n1 = nodes[0]
    leader = leader_of(nodes)
    follower = next(n for n in nodes[1:] if n is not leader)
    c.check(follower.stop() == 0, "it doesn't stop cleanly")
    rest = [n for n in nodes if n is not follower]
    wait_for("two", LONG, lambda: len(members(rest[0])) == 2)
    leader = leader_of(rest)
    other = next(n for n in rest if n is not leader)
    c.check(leader.stop() == 0, "the leader doesn't stop cleanly")
    wait_for("one", LONG, lambda: len(members(other)) == 1)
    led([other])
    write(other, "alone")
    # The same command line brings it back, where that names who is there still.
    follower.command = [other.raft_address() if w == n1.raft_address() and other is not n1 and follower.command[i - 1] == "-join" else w
                        for i, w in enumerate(follower.command)]
    follower.start()
    wait_for("it is back", LONG, lambda: members(other).get(follower.node_id, {}).get("voter"))
    c.same_everywhere([other, follower], ["alone"])


def reaping(c):
    flags = ("-raft-reap-node-timeout", "5s", "-raft-reap-read-only-node-timeout", "3s")     # a busy machine is silent for a while, too
    nodes = c.grown(3, flags)
    replica = c.joined("r1", nodes[0], flags=("-raft-non-voter", *flags))
    leader = leader_of(nodes)
    dead = next(n for n in nodes if n is not leader)
    replica.kill_tree()
    wait_for("the replica is reaped", LONG, lambda: "r1" not in members(leader))
    c.check(len(members(leader)) == 3, "more than the replica was reaped")
    dead.kill_tree()
    wait_for("the voter is reaped", LONG, lambda: dead.node_id not in members(leader))
    c.stays("no living node is reaped", 5.5, lambda: len(members(leader)) == 2)
    write(leader, "as two")
    wait_for("a word of it in a log", LONG, lambda: any("is removed (-raft-reap-node-timeout)" in n.log() for n in nodes if n is not dead))


# ---------------------------------------------------------------------------- repairing, moving

def wiped_disk(c):
    """Its folder is lost; the same command line brings it back as a new disk under the old id."""
    nodes = c.grown(3)
    for i in range(10):
        write(nodes[0], "v %d" % i)
    leader = leader_of(nodes)
    wiped = next(n for n in nodes if n is not leader)
    first = [n for n in nodes if n is not wiped]
    if "-join" not in wiped.command:
        wiped.command[-1:-1] = ["-join", join_list(first), *FAST]
    before = state_of(wiped)["disk_uuid"]
    wiped.kill_tree()
    shutil.rmtree(wiped.data_dir)
    wiped.start()
    wait_for("it is a voter again", LONG, lambda: (lambda m: len(m) == 3 and m[wiped.node_id]["voter"] and m[wiped.node_id]["reachable"])(members(leader)))
    wiped.wait_ready(LONG)
    c.check(state_of(wiped)["disk_uuid"] != before, "the disk uuid is the old one")
    wait_for("only the new disk is a member", LONG, lambda: state_of(leader)["latest_configuration"].count("ID:" + wiped.node_id) == 1)
    wait_voters(nodes)
    write(wiped, "again")
    c.same_everywhere(nodes)
    # It counts: with one of the others away there is a majority.
    other = next(n for n in first if n is not leader)
    other.kill_tree()
    led([leader, wiped])
    write(leader, "with the new disk")


def moved(c, nodes, all_at_once):
    for node in nodes:
        if all_at_once or node is nodes[0]:
            c.check(node.stop() == 0, "it doesn't stop cleanly")
    moving = nodes if all_at_once else nodes[:1]
    for node in moving:
        old_http, old_raft = node.address(), node.raft_address()
        node.http_port, node.raft_port = free_port(), free_port()
        node.command = [node.address() if w == old_http else node.raft_address() if w == old_raft else w for w in node.command]
    for node in moving:
        command = node.command
        others = join_list(n for n in nodes if n is not node)
        if "-join" in command:
            command[command.index("-join") + 1] = others
        else:
            command[-1:-1] = ["-join", others]
        node.start()
    for node in nodes:
        node.wait_ready(LONG)
    wait_for("the new addresses are known", LONG, lambda: all(
        members(n).get(m.node_id, {}).get("addr") == m.raft_address() and members(n)[m.node_id]["api_addr"].endswith(m.address())
        for n in nodes for m in nodes), 0.05)


def wiped_founder(c):
    """The same for one that has founded: its command line is the founders', and says nothing of joining."""
    ports = [(free_port(), free_port()) for _ in range(3)]
    join = ",".join("%s:%d" % (HOST, p[1]) for p in ports)
    nodes = [c.node("n%d" % (i + 1), "-bootstrap-expect", "3", "-join", join, ports=ports[i]) for i in range(3)]
    for node in nodes:
        node.wait_ready(LONG)
    execute(nodes[0], TABLE)
    write(nodes[0], "a")
    leader = leader_of(nodes)
    wiped = next(n for n in nodes if n is not leader)
    wiped.kill_tree()
    shutil.rmtree(wiped.data_dir)
    wiped.start()
    wait_for("it is a voter again", LONG, lambda: (lambda m: len(m) == 3 and m[wiped.node_id]["voter"] and m[wiped.node_id]["reachable"])(members(leader)))
    wiped.wait_ready(LONG)
    write(wiped, "b")
    # A further node with the same flags isn't one of the founders: it joins.
    n4 = c.node("n4", "-bootstrap-expect", "3", "-join", join)
    wait_for("n4 is a voter", LONG, lambda: members(leader).get("n4", {}).get("voter"))
    c.same_everywhere([*nodes, n4], ["a", "b"])


def killed_while_joining(c):
    """A node that is killed again and again while it joins, and leaders that are killed meanwhile."""
    chance = random.Random(7)
    nodes = c.grown(3)
    for i in range(20):
        write(nodes[0], "v %d" % i)
    n4 = c.node("n4", "-join", join_list(nodes), *FAST, start=False)
    for i in range(8):
        n4.start()
        time.sleep(chance.uniform(0.05, 0.9))
        n4.kill_tree()
        if i % 3 == 2:
            leader = leader_of(nodes)
            leader.kill_tree()
            leader.start()
    n4.start()
    wait_for("n4 is a voter", LONG, lambda: members(nodes[0]).get("n4", {}).get("voter"))
    for node in [*nodes, n4]: # it may have been a voter before its last start
        node.wait_ready(LONG)
    listed = state_of(leader_of(nodes + [n4]))["latest_configuration"]
    c.check(listed.count("ID:n4") == 1 and listed.count("Voter") == 4, "members: %s" % listed)
    write(n4, "there")
    c.check(len(c.same_everywhere([*nodes, n4])) == 21, "content")


def put_back(node, saved):
    """Its folder is an older copy of itself."""
    shutil.rmtree(node.data_dir)
    shutil.copytree(saved, node.data_dir)


def copy_of(node):
    saved = node.data_dir + ".saved"
    shutil.rmtree(saved, ignore_errors=True)
    shutil.copytree(node.data_dir, saved, ignore=shutil.ignore_patterns("run"))
    return saved


def save(c, node):
    """A copy of the folder, made while the node is down, as a backup would be; the node goes on then."""
    c.check(node.stop() == 0, "%s doesn't stop cleanly" % node.node_id)
    saved = copy_of(node)
    node.start()
    node.wait_ready(LONG)
    return saved


def is_back(node, others, old_uuid):
    """As a voter, under its old id, and as another disk."""
    listed = members(others[0]).get(node.node_id, {})
    state = raft_state(node) or {}
    return listed.get("voter") and listed.get("reachable") and state.get("disk_uuid") not in (None, old_uuid)


def copied_while_it_ran(c, nodes, values, restarted):
    """Such a copy knows of all starts of its node; the leader knows what it acknowledged since, also after a restart."""
    leader = leader_of(nodes)
    copied = next(n for n in nodes if n is not leader)
    others = [n for n in nodes if n is not copied]
    signal_all(launcher_first(copied), signal.SIGSTOP)
    saved = copy_of(copied)
    signal_all(launcher_first(copied), signal.SIGCONT)
    led(nodes)      # stopped for long it has missed the leader
    uuid = state_of(copied)["disk_uuid"]
    told = copied.log().count("is an older copy of this node's data folder")
    new = ["c %d %s" % (i, restarted) for i in range(10)]
    for value in new:
        write(copied, value)
    copied.kill_tree()
    for node in others if restarted else []:
        c.check(node.stop() == 0, "%s doesn't stop cleanly" % node.node_id)
    for node in others if restarted else []:
        node.start()
    put_back(copied, saved)
    copied.start()
    wait_for("it is told by the leader", LONG, lambda: copied.log().count("is an older copy of this node's data folder") > told, 0.05)
    wait_for("it is back as a new node again", 60, lambda: is_back(copied, others, uuid), 0.1)
    copied.wait_ready(LONG)
    values += new
    c.same_everywhere(nodes, values)


def restored_folder(c):
    """A data folder that is put back from an old copy has forgotten what its node promised: it doesn't vote, and comes
    back by itself as a new node."""
    nodes = c.grown(3)
    n1, n2, n3 = nodes
    write(n2, "before")
    # The others are there. n1 has no -join: it asks those that it knows of.
    saved = save(c, n1)
    uuid = state_of(n1)["disk_uuid"]
    for i in range(10):
        write(n1, "a %d" % i)
    n1.kill_tree()
    put_back(n1, saved)
    n1.start()
    wait_for("n1 is told", LONG, lambda: "is an older copy of this node's data folder" in n1.log(), 0.05)
    wait_for("n1 is back as a new node", 60, lambda: is_back(n1, [n2, n3], uuid), 0.1)
    values = ["before", *("a %d" % i for i in range(10))]
    c.same_everywhere(nodes, values)
    c.check(os.path.isdir(os.path.join(n1.data_dir, "consensus", "aside")), "the old files aren't kept")
    # The leader is away: the old copy and the third would be a majority.
    leader = leader_of(nodes)
    copied, third = [n for n in nodes if n is not leader]
    saved = save(c, copied)
    uuid = state_of(copied)["disk_uuid"]
    for i in range(10):
        write(leader, "b %d" % i)
    if leader_of(nodes) is third:  # a busy machine may have elected
        leader, third = third, leader
    copied.kill_tree()
    leader.kill_tree()
    put_back(copied, saved)
    told = copied.log().count("is an older copy of this node's data folder")
    copied.start()
    wait_for("it is told by who doesn't lead", LONG, lambda: copied.log().count("is an older copy of this node's data folder") > told, 0.05)
    deadline = time.monotonic() + 5
    while time.monotonic() < deadline:
        leads = [n.node_id for n in (copied, third) if (raft_state(n) or {}).get("state") == "Leader"]
        if not c.check(not leads, "%s leads by the vote of an old copy" % leads):
            break
        time.sleep(0.1)
    c.check(state_of(copied).get("old_copy") is True, "its status doesn't say so")
    c.check(state_of(copied).get("disk_uuid") == uuid, "its files were set aside although there is no leader to come back to")
    leader.start()
    wait_for("it is back as a new node", 60, lambda: is_back(copied, [leader, third], uuid), 0.1)
    copied.wait_ready(LONG)
    write(copied, "after")
    c.same_everywhere(nodes, [*values, *("b %d" % i for i in range(10)), "after"])
    values += [*("b %d" % i for i in range(10)), "after"]
    for restarted in (False, True):
        copied_while_it_ran(c, nodes, values, restarted)
    # Restarts of all, and of each, are what they were: nobody is taken for an old copy any more.
    for node in nodes:
        c.check(node.stop() == 0, "%s doesn't stop cleanly" % node.node_id)
    uuids = []
    for node in nodes:
        node.start()
    for node in nodes:
        node.wait_ready(LONG)
        uuids.append(state_of(node)["disk_uuid"])
    for node in nodes:
        node.kill_tree()
        node.start()
        node.wait_ready(LONG)
    c.check([state_of(n)["disk_uuid"] for n in nodes] == uuids, "a restart made a node a new one")
    c.same_everywhere(nodes)


def start_not_written_down(c):
    """A leader has a member's promises on its disk, and not the start that gave them. After its restart that member is no old copy."""
    nodes = c.grown(3)
    uuids = [state_of(node)["disk_uuid"] for node in nodes]
    values = []
    for fault in ("full for a while", "full until the stop"):
        leader = leader_of(nodes)
        member = next(n for n in nodes if n is not leader)
        starts = os.path.join(leader.data_dir, "consensus", "starts")
        os.mkdir(starts + ".tmp")       # the file can't be replaced, as on a full disk
        member.kill_tree()
        member.start()
        member.wait_ready(LONG)
        values.append(fault)
        write(member, fault)
        c.same_everywhere(nodes, values)
        if fault == "full for a while":
            os.rmdir(starts + ".tmp")
        c.check(leader.stop() == 0, "%s doesn't stop cleanly" % leader.node_id)
        shutil.rmtree(starts + ".tmp", ignore_errors=True)
        seen = len(leader.log())
        leader.start()
        wait_for("it has judged the member", LONG, lambda: any(s in leader.log()[seen:] for s in ('Connected with node "%s"' % member.node_id, "older copy")), 0.05)
        leader.wait_ready(LONG)
        if not c.check("older copy" not in leader.log(), "%s: a healthy member is taken for an old copy" % fault):
            return
    c.same_everywhere(nodes, values)
    c.check([state_of(node)["disk_uuid"] for node in nodes] == uuids, "a member has become a new node")
    # With the file, a node has lost its own starts, too, and so it comes back as a new one. The others stay.
    leader = leader_of(nodes)
    others, uuid = [n for n in nodes if n is not leader], state_of(leader)["disk_uuid"]
    write(leader, "damaged")
    c.same_everywhere(nodes, [*values, "damaged"])
    c.check(leader.stop() == 0, "%s doesn't stop cleanly" % leader.node_id)
    os.truncate(os.path.join(leader.data_dir, "consensus", "starts"), 10)
    leader.start()
    wait_for("it has judged the others", LONG, lambda: "comes with an older copy" in leader.log() or is_back(leader, others, uuid), 0.1)
    c.check("comes with an older copy" not in leader.log(), "damaged: a healthy member is taken for an old copy")


def addresses_change(c):
    nodes = c.grown(3)
    write(nodes[0], "a")
    moved(c, nodes, False)
    write(nodes[0], "one has moved")
    moved(c, nodes, True)
    write(nodes[1], "all have moved")
    c.same_everywhere(nodes, ["a", "one has moved", "all have moved"])
    # And without -join: the new addresses are in the log.
    for node in nodes:
        node.stop()
        at = node.command.index("-join")
        del node.command[at:at + 2]
    for node in nodes:
        node.start()
    for node in nodes:
        node.wait_ready(LONG)
    write(nodes[2], "again")


def recover(c, node, *flags):
    """rqd recover: (exit code, output)."""
    found = subprocess.run([node.binary, "recover", *flags, node.data_dir], capture_output=True, text=True, timeout=60, check=False)
    return found.returncode, found.stdout + found.stderr


def lists_that_differ(c):
    """Two nodes that don't know of each other each found a cluster with the same two others. Nobody is left behind."""
    nodes = [c.node("n%d" % i, start=False) for i in range(1, 5)]
    for node in nodes:      # so that each has a disk uuid: the smallest one founds
        others = [n.raft_address() for n in nodes if n is not node]
        node.command[-1:-1] = ["-bootstrap-expect", "3", "-join", ",".join([node.raft_address(), *others[:2]])]
        node.start()
        wait_for("it has a disk uuid", LONG, lambda n=node: (raft_state(n) or {}).get("disk_uuid"))
        node.uuid = state_of(node)["disk_uuid"]
        node.stop()
    nodes.sort(key=lambda n: n.uuid)
    for i, node in enumerate(nodes):
        node.command[node.command.index("-join") + 1] = ",".join(n.raft_address() for n in (nodes[i % 2], *nodes[2:]))
    for node in nodes[::-1]:
        node.start()
    wait_for("all are in one cluster", 2 * LONG, lambda: all(len(members(n)) == 4 for n in nodes))
    execute(nodes[0], "CREATE TABLE t(v)")
    c.check(not any("Cannot use" in n.log() for n in nodes), "something is left of a founding that came to nothing")


def two_clusters_with_one_list(c):
    """Each node was started by itself before it got the flags of a cluster: both are ready, and both say so."""
    nodes = [c.node("n%d" % i) for i in (1, 2)]
    for node in nodes:
        node.wait_ready(LONG)
        node.stop()
        node.command[-1:-1] = ["-bootstrap-expect", "2", "-join", ",".join(n.raft_address() for n in nodes)]
    for node in nodes:
        node.start()
    for node, other in (nodes, nodes[::-1]):
        c.check(node.log_says('Two clusters: node "%s"' % other.node_id), "%s says nothing of %s" % (node.node_id, other.node_id))
        c.check(other.raft_address() in state_of(node).get("apart", ""), "nor does its status: %s" % state_of(node))
    nodes[1].kill_tree()
    shutil.rmtree(nodes[1].data_dir)
    nodes[1].start()
    wait_for("two voters", LONG, lambda: sum(m["voter"] for m in members(nodes[0]).values()) == 2)
    wait_for("it is one cluster", 3 * LONG, lambda: "apart" not in state_of(nodes[0]))


def an_old_member_calls(c):
    """A node joins one cluster while a member of another one, which -join doesn't name, stays connected with it."""
    survivor, old, new = nodes = c.grown(3)
    for node in nodes:
        node.kill_tree()
    c.check(recover(c, survivor, "--yes")[0] == 0, "recover")
    shutil.rmtree(new.data_dir)
    old.command = [*old.command[:-1], "-join", new.raft_address(), old.command[-1]]
    new.command[-1:-1] = ["-join", survivor.raft_address(), *FAST]
    old.start()
    new.start()
    time.sleep(3)       # it calls at least once a second, and stays
    survivor.start()
    wait_for("two voters", LONG, lambda: sum(m["voter"] for m in members(survivor).values()) == 2)
    c.check("different clusters" not in new.log(), "it was blocked for a while")


# ---------------------------------------------------------------------------- the handbook

def who_is_there(c):
    """/nodes tells what is so now: of a node that was just killed, and of one that hangs with its connections up."""
    nodes = c.grown(3)
    n1, n2, n3 = nodes
    wait_links(nodes)
    for asked in (n1, n2):
        wait_for("all are there", LONG, lambda n=asked: all(m["reachable"] and m["time"] < 0.7 for m in members(n).values()))
    hanging = n3.find("rq-consensus")
    for proc in hanging:
        send_signal(proc, signal.SIGSTOP)
    for asked in (n1, n2):
        e = members(asked)["n3"]
        c.check(not e["reachable"] and e.get("error"), "one that hangs, asked %s: %s" % (asked.node_id, e))
    for proc in hanging:
        send_signal(proc, signal.SIGCONT)
    wait_for("it goes on", LONG, lambda: all(members(n)["n3"]["reachable"] for n in (n1, n2)), 0.05)
    n3.root.kill()      # the launcher; its services go with it, a little later
    n3.root.wait()
    wait_for("it ends", LONG, lambda: not n3.find("rq-consensus"), 0.005)
    for asked in (n1, n2):
        e = members(asked)["n3"]
        c.check(not e["reachable"] and e.get("error"), "just killed, asked %s: %s" % (asked.node_id, e))


def users_file(node, name, users):
    """Its path: the name in the folder of a node that isn't started yet."""
    path = os.path.join(node.work_dir, name)
    with open(path + ".new", "w") as f:
        json.dump([{"username": n, "password": p, "perms": perms} for n, p, perms in users]
                  + [{"username": "*", "perms": ["status", "ready", "query", "execute"]}], f)
    os.replace(path + ".new", path)
    return path


def join_mistakes(c):
    """A URL or an HTTP port in -join is reported before anything else, and nothing restarts over it."""
    n1 = c.node("n1")
    n1.wait_ready(LONG)
    new = c.node("n2", start=False)
    url = "http://" + n1.raft_address()

    def run(join, *more, program=c.args.rqd):
        done = subprocess.run([program, *new.command[1:-1], "-join", join, *more, new.data_dir], capture_output=True, text=True, timeout=LONG, check=False)
        return done.returncode, done.stdout, done.stderr

    for join, says in ((url, "is a URL"), (n1.address(), "is an HTTP port"), (new.address(), "is this node's own HTTP address")):
        for more in (["--check-config"], []):
            code, out, err = run(join, *more)
            c.check(code == 78 and not out and len(err.splitlines()) == 1 and "-join %s %s" % (join, says) in err, "%s %s: %d %r %r" % (join, more, code, out, err))
    c.check(not os.path.exists(os.path.join(new.data_dir, "consensus")), "a refused start has created a node")
    c.check(run(n1.raft_address(), "--check-config") == (0, "configuration is valid\n", ""), "the Raft address is valid")
    c.check("Closed a connection" not in n1.log(), "the check makes the member warn: %s" % n1.log())
    code, _, err = run("%s,%s" % (n1.address(), n1.raft_address()), "--check-config")
    c.check(code == 0 and "is an HTTP port" in err, "one usable address is enough: %d %r" % (code, err))

    # systemd starts the service without a check, and doesn't restart it after status 78.
    code, _, err = run(n1.address(), program=os.path.join(os.path.dirname(c.args.rqd), "rq-consensus"))
    c.check(code == 78 and "-join %s is an HTTP port" % n1.address() in err, "rq-consensus alone: %d %r" % (code, err))

    # A node that bootstraps lists itself, which doesn't make the list usable.
    for more in (["--check-config"], []):
        code, out, err = run("%s,%s" % (new.raft_address(), n1.address()), "-bootstrap-expect", "2", *more)
        c.check(code == 78 and not out and len(err.splitlines()) == 1 and "-join %s is an HTTP port" % n1.address() in err, "bootstrap %s: %d %r" % (more, code, err))

    # A member doesn't depend on -join any more.
    new.command[-1:-1] = ["-join", n1.raft_address()]
    new.start()
    new.wait_ready(LONG)
    code, _, err = run(url, "--check-config")
    c.check(code == 0 and "is a URL" in err, "a member is only warned: %d %r" % (code, err))


def bootstrap_with_an_http_port(c):
    """The other node isn't up at the start, so the mistake shows later. The timeout doesn't restart rq-consensus."""
    n1, n2 = c.node("n1", start=False), c.node("n2", start=False)
    n1.command[-1:-1] = ["-bootstrap-expect", "2", "-bootstrap-expect-timeout", "2s", "-join", "%s,%s" % (n1.raft_address(), n2.address())]
    n1.start()
    c.need(n1.log_says("1 of 2 nodes are there"), "n1 waits")
    n2.start()
    said = "Cannot form a cluster: %s is an HTTP port" % n2.address()
    wait_for("two timeouts", LONG, lambda: n1.log().count(said) >= 2)
    c.check("formed in time" not in n1.log().split(said, 1)[1], "rq-consensus has restarted: %s" % n1.log())


def joins_as_user(c):
    """With users only who may is taken in; hashed where it is looked at, and never logged."""
    hashed = "$5$rounds=5000$usersofnodesthat$kQtYG3Pl1TYYHMa4B41MEINs8A7JThryEOYZBYRtoq."
    shown = [("joiner", "opensesame", ["join"]), ("reader", "barely", ["join-read-only"]), ("ann", "nothing", ["query"])]
    n1 = c.node("n1", start=False)
    held = users_file(n1, "users.json", [("joiner", hashed, ["join"]), *shown[1:]])
    n1.command[-1:-1] = ["-auth", held]
    n1.start()
    n1.wait_ready(LONG)
    execute(n1, TABLE)

    def comer(name, user, *flags, users=shown, attempts="600"):
        node = c.node(name, "-join", n1.raft_address(), "-join-interval", "500ms", "-join-attempts", attempts, *flags, start=False)
        node.command[-1:-1] = ["-auth", users_file(node, "users.json", users), *(["-join-as", user] if user else [])]
        node.start()
        return node

    def is_refused(node, why):
        wait_for(why, LONG, lambda: "refuses this node: unauthorized" in node.log(), 0.05)
        c.check(list(members(n1)) == ["n1"], "%s: taken in all the same" % why)
        node.kill_tree()

    is_refused(comer("n2", None), "nobody in particular")
    is_refused(comer("n3", "joiner", users=[("joiner", "guessed", ["join"])]), "a wrong password")
    is_refused(comer("n4", "ann"), "one who may not")
    is_refused(comer("n5", "reader"), "one who may as a read replica only")
    c.check(n1.log_says("Refused to take in node \"n3\""), "the leader's log")
    # It asks again, and is checked anew: the reason is told all the same.
    given_up = comer("n9", "ann", attempts="4")
    wait_for("given up", LONG, lambda: "after 4 attempts" in given_up.log(), 0.1)
    last = next(line for line in given_up.log().splitlines() if "after 4 attempts" in line)
    c.check("unauthorized" in last, "the reason: %s" % last)
    given_up.kill_tree()
    n6 = comer("n6", "joiner")
    n6.wait_ready(LONG)
    wait_for("a voter", LONG, lambda: members(n1).get("n6", {}).get("voter"))
    c.check("-join-as: the password goes over the network unencrypted" in n6.log(), "the warning")
    comer("n7", "reader", "-raft-non-voter").wait_ready(LONG)
    c.check(sorted(members(n1)) == ["n1", "n6", "n7"], "who is there: %s" % sorted(members(n1)))

    # Who becomes somebody who may, comes in: nothing but the file changes.
    n8 = comer("n8", "ann")
    wait_for("refused", LONG, lambda: "refuses this node: unauthorized" in n8.log(), 0.05)
    users_file(n1, "users.json", [("joiner", hashed, ["join"]), ("ann", "nothing", ["join"])])
    users_file(n6, "users.json", [("ann", "nothing", ["join"])])    # also where it leads by now
    n8.wait_ready(LONG)
    wait_for("taken in after the change", LONG, lambda: members(n1).get("n8", {}).get("voter"))
    c.check(not any(p in n.log() for n in c.nodes for p in ("opensesame", "guessed", "barely", hashed)), "a password in a log")

    # What can't be shown is found before anything is started.
    for user, why in (("nobody", "has no user of that name"), ("joiner", "is hashed")):
        run = subprocess.run([c.args.rqd, "--check-config", "-auth", users_file(n8, "other.json", [("joiner", hashed, ["join"])]), "-join-as", user,
                              "-join", n1.raft_address(), os.path.join(n8.work_dir, "other")], capture_output=True, text=True, timeout=60, check=False)
        c.check(run.returncode == 78 and why in run.stdout + run.stderr and hashed not in run.stdout + run.stderr,
                "-join-as %s: %d %s" % (user, run.returncode, run.stdout + run.stderr))


def forms_as_user(c):
    """Nodes with -join-as form a cluster with those alone that show a user who may join: who shows none holds nothing up."""
    names = ["n1", "n2", "n3", "n4"]
    nodes = [c.node(name, start=False) for name in names]
    for node in nodes:
        password, named = ("guessed", [*nodes[:2], node]) if node is nodes[3] else ("opensesame", nodes[:3])
        node.command[-1:-1] = ["-bootstrap-expect", "3", "-join", join_list(named), "-join-as", "joiner",
                               "-auth", users_file(node, "users.json", [("joiner", password, ["join"])])]
    nodes[3].start()
    for node in nodes[:2]:
        node.start()
    wait_for("it isn't counted", LONG, lambda: "2 of 3 nodes are there; node \"n4\"" in nodes[0].log(), 0.05)
    nodes[2].start()
    for node in nodes[:3]:
        node.wait_ready(LONG)
    c.check(sorted(members(nodes[0])) == names[:3], "who is there: %s" % sorted(members(nodes[0])))
    c.check(nodes[3].log_says("refuses to form a cluster with this node: unauthorized"), "the stranger isn't told")
    c.check(not any(p in n.log() for n in c.nodes for p in ("opensesame", "guessed")), "a password in a log")


def handbook_commands():
    """What docs/members.md says to type, from forming a cluster to recovering one: (heading, words)."""
    path = os.path.join(os.path.dirname(os.path.abspath(__file__)), "../../../docs/members.md")
    with open(path, encoding="utf-8") as f:
        text = f.read().replace("\\\n", " ")
    heading, found = "", []
    for line in text.splitlines():
        if line.startswith("#"):
            heading = line.strip("# ")
        elif re.match(r"    (rqd|rqctl|curl) ", line):
            found.append((heading, shlex.split(line)))
    return found


def handbook(c):
    """Each command of the handbook on members, as it stands there, on loopback."""
    nodes, ports = {}, {}

    def translated(words, node_id):
        """The same with our addresses, directory and program."""
        def ours(match):
            return "%s:%d" % (HOST, ports.setdefault(match.group(0), free_port()))
        words = [re.sub(r"10\.0\.\d+\.\d+:400[12]", ours, w) for w in words]
        if words[0] == "rqctl":
            words = [os.path.join(os.path.dirname(os.path.abspath(c.args.rqd)), "rqctl"), *words[1:]]
        if words[0] == "rqd":
            words = [c.args.rqd if w == "rqd" else nodes[node_id].data_dir if w == "/var/lib/rq" else w for w in words]
        return words

    def start(words, node_id=None, host=None):
        """As the command says, or for another node of the same cluster."""
        words = list(words)
        if node_id is None:
            node_id = words[words.index("-node-id") + 1]
        else:
            words[words.index("-node-id") + 1] = node_id
            words = [w.replace("10.0.0.1:", host + ":") if words[i - 1] in ("-http-addr", "-raft-addr") else w for i, w in enumerate(words)]
        if node_id not in nodes:
            nodes[node_id] = c.node(node_id, start=False)
        node = nodes[node_id]
        node.command = translated(words, node_id)
        node.http_port = int(node.command[node.command.index("-http-addr") + 1].rpartition(":")[2])
        node.raft_port = int(node.command[node.command.index("-raft-addr") + 1].rpartition(":")[2])
        node.start()
        return node

    def run(words, node_id=None):
        found = subprocess.run(translated(words, node_id), capture_output=True, text=True, timeout=60, check=False)
        c.check(found.returncode == 0, "%s: exit code %d, %s" % (" ".join(words), found.returncode, found.stderr))
        return found.stdout

    said = {}
    for heading, words in handbook_commands():
        said.setdefault(heading, []).append(words)
    form, = said["Three nodes"]
    for node_id, host in (("n1", "10.0.0.1"), ("n2", "10.0.0.2"), ("n3", "10.0.0.3")):
        start(form, node_id, host)
    for node in nodes.values():
        node.wait_ready(LONG)
    n2 = nodes["n2"]
    execute(n2, TABLE)
    write(n2, "formed")
    grow, replica, repair, look = said["Joining"]
    start(grow)
    wait_for("n4 is a voter", LONG, lambda: members(n2).get("n4", {}).get("voter"))
    start(replica)
    wait_for("r1 is there", LONG, lambda: members(n2).get("r1", {}).get("reachable"))
    listed = json.loads(run(look))["nodes"]
    c.check([(n["id"], n["voter"]) for n in listed] == [("n1", True), ("n2", True), ("n3", True), ("n4", True), ("r1", False)], "nodes: %s" % listed)
    take, = said["Removing a node"]
    run(take)
    wait_for("n4 is gone", LONG, lambda: "n4" not in members(n2))
    nodes["n3"].kill_tree()
    shutil.rmtree(nodes["n3"].data_dir)
    wait_for("it isn't heard any more", LONG, lambda: not members(n2)["n3"]["reachable"])
    start(repair).wait_ready(LONG)
    wait_for("n3 is back", LONG, lambda: members(n2)["n3"]["voter"] and members(n2)["n3"]["reachable"])
    move, = said["Changing a node's address"]
    nodes["n1"].stop()
    start(move).wait_ready(LONG)
    wait_for("n1 is where it says", LONG, lambda: members(n2)["n1"]["addr"] == nodes["n1"].raft_address())
    write(nodes["n1"], "moved")
    c.same_everywhere([nodes[n] for n in ("n1", "n2", "n3", "r1")], ["formed", "moved"])
    for node in nodes.values():
        node.kill_tree()
    plan, doit, again, _ = said["Recovering from quorum loss"] # the last one: recoveries.py
    c.check("Nothing was changed" in run(plan, "n2") and "Done: cluster" in run(doit, "n2"), "rqd recover")
    start(again).wait_ready(LONG)
    write(n2, "recovered")
    c.check(sorted(members(n2)) == ["n2"] and [r[0] for r in query(n2, "SELECT v FROM t")] == ["formed", "moved", "recovered"],
            "after the recovery: %s" % members(n2))


TESTS = [handbook, who_is_there, join_mistakes, bootstrap_with_an_http_port, joins_as_user, forms_as_user, joins_under_load, refuses_what_cannot_be, foreign_clusters, store_of_another_cluster,
         tokens_at_a_node_that_has_not_joined, read_replica, seven, removing, leader_removes_itself, removed_amid_writes,
         leaves_when_it_stops, reaping, wiped_disk, wiped_founder, restored_folder, start_not_written_down, killed_while_joining, addresses_change, lists_that_differ, two_clusters_with_one_list, an_old_member_calls]


if __name__ == "__main__":
    sys.exit(cases.main(TESTS, Case, cases.arguments(__doc__).parse_args()))
