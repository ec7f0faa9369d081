#!/usr/bin/env python3
"""A cluster has lost its majority, and is recovered without it. Then the others come back: what they acknowledged would be
lost, so they must acknowledge nothing, and come into the recovered cluster by one command."""

import json
import os
import shutil
import subprocess
import sys
import tempfile
import threading
import time

sys.path.insert(0, os.path.join(os.path.dirname(os.path.abspath(__file__)), ".."))
import cases
from cluster_nodes import Refused, ask, execute, query, raft_state, state_of, wait_for
from replication.membership import FAST, LONG, Case as Members, exits, members, write
from replication.node_tls import make_certificates
from rqnode import HttpFailure, free_port
from replication.snapshots import SMALL

WHY = b"this cluster was recovered without this node"


class Client:
    """Writes to one node without a pause, from before it is started, and never twice the same."""

    def __init__(self, node, name):
        self.node, self.name = node, name
        self.acknowledged, self.ending = [], False
        self.thread = threading.Thread(target=self.run)
        self.thread.start()

    def run(self):
        i = 0
        while not self.ending:
            i += 1
            value = "%s %d" % (self.name, i)
            try:
                write(self.node, value, 5.0, "timeout=3s")
                self.acknowledged.append(value)
            except (HttpFailure, Refused, ValueError, OSError):
                time.sleep(0.01)

    def end(self):
        self.ending = True
        self.thread.join()
        return self.acknowledged


class Case(Members):
    def rqd(self, node, *words):
        found = subprocess.run([node.binary, "recover", *words, node.data_dir], capture_output=True, text=True, timeout=60, check=False)
        return found.returncode, found.stdout + found.stderr

    def does(self, node, *words):
        code, text = self.rqd(node, *words)
        self.check(code == 0 and "Done" in text, "rqd recover %s: %d %s" % (" ".join(words), code, text))
        return text

    def refuses_clients(self, node):
        """It says so itself, with what to do."""
        def says(method, path, *body):
            try:
                answer = ask(node, method, path, *body)
            except HttpFailure:
                return False
            return answer.status == 503 and WHY in answer.body and b"--rejoin" in answer.body
        wait_for("%s says on /readyz that it was left behind" % node.node_id, LONG, lambda: says("GET", "/readyz"))
        told = subprocess.run([os.path.join(os.path.dirname(self.args.rqd), "rqctl"), "-H", node.address(), "status"], capture_output=True, text=True, timeout=60, check=False)
        self.check(told.returncode == 1 and "--rejoin" in told.stderr, "rqctl status says nothing of the way back: %s" % told)
        self.check(says("POST", "/db/execute", ["INSERT INTO t(v) VALUES('lost')"]), "a write isn't refused for the right reason")
        self.check(says("POST", "/db/execute?queue", ["INSERT INTO t(v) VALUES('lost')"]), "a queued write isn't refused")
        self.check(says("POST", "/db/query?level=linearizable", ["SELECT 1"]), "a read that needs a leader isn't refused")
        self.check(query(node, "SELECT count(*) > 0 FROM t", "none") == [(1,)], "a read of level none")

    def rejoins(self, node, to):
        node.stop()
        text = self.does(node, "--rejoin")
        self.check(to.raft_address() in text, "where it joins: %s" % text)
        kept = [name for name in os.listdir(node.data_dir) if name.startswith("before-")]
        self.check(any(os.path.exists(os.path.join(node.data_dir, name, "store", "db.sqlite")) for name in kept), "its database is gone: %s" % kept)
        node.start()
        node.wait_ready(LONG)

    def voters(self, node, count):
        wait_for("%d voters" % count, LONG, lambda: sum(m["voter"] for m in members(node).values()) == count)


def recovered(c, nodes, survivor):
    """The others are dead, and the survivor goes on alone."""
    for node in nodes:
        node.kill_tree()
    c.does(survivor, "--yes")
    survivor.start()
    survivor.wait_ready(LONG)
    write(survivor, "recovered")


def one_of_three(c):
    """What the command says, what is kept, and what a client notices."""
    nodes = c.grown(3)
    for i in range(5):
        write(nodes[0], "v %d" % i)
    old = write(nodes[2], "with a token", params="timeout=20s&token")["token"]
    c.check(query(nodes[1], "SELECT count(*) FROM t", "none", "min_index=" + old) == [(6,)], "a token is no min_index")
    values = c.same_everywhere(nodes)
    survivor, others = nodes[1], [nodes[0], nodes[2]]
    code, text = c.rqd(survivor)
    c.check(code == 1 and "in use by another process" in text, "recover on a running node: %d %s" % (code, text))
    for node in nodes:
        node.kill_tree()
    survivor.start()
    wait_for("it answers", LONG, lambda: raft_state(survivor))
    c.stays("it isn't ready without a majority", 1.5, lambda: ask(survivor, "GET", "/readyz?timeout=300ms").status == 503)
    before = state_of(survivor)
    survivor.stop()
    code, text = c.rqd(survivor)
    c.check(code == 0 and "Nothing was changed" in text and "up to index %d" % before["last_log_index"] in text and "May be lost" in text,
            "the dry run: %d %s" % (code, text))
    survivor.start()
    wait_for("it answers", LONG, lambda: raft_state(survivor))
    c.stays("the dry run changes nothing", 1.0, lambda: ask(survivor, "GET", "/readyz?timeout=300ms").status == 503)
    survivor.stop()
    code, text = c.rqd(survivor, "--yes")
    c.check(code == 0 and "Done: cluster" in text, "recover: %d %s" % (code, text))
    code, text = c.rqd(survivor, "--yes")
    c.check(code == 0 and "Nothing to do" in text, "a second time: %d %s" % (code, text))
    survivor.start()
    survivor.wait_ready(LONG)
    c.check([r[0] for r in query(survivor, "SELECT v FROM t ORDER BY id")] == values, "content after the recovery")
    new = write(survivor, "recovered", params="timeout=20s&token")["token"]
    refused = ask(survivor, "POST", "/db/query?level=none&min_index=" + old, ["SELECT 1"])
    c.check(refused.status == 409 and b"another epoch" in refused.body, "a token of before the recovery: %d %s" % (refused.status, refused.body))
    c.check(query(survivor, "SELECT count(*) FROM t", "none", "min_index=" + new) == [(len(values) + 1,)], "a token of after the recovery")
    after = state_of(survivor)
    c.check(after["cluster_id"] != before["cluster_id"] and after["database_id"] == before["database_id"], "ids: %s" % after)
    # Emptied, the others join.
    for node in others:
        node.kill_tree()
        shutil.rmtree(node.data_dir)
        if "-join" in node.command:
            node.command[node.command.index("-join") + 1] = survivor.raft_address()
        else:
            node.command[-1:-1] = ["-join", survivor.raft_address(), *FAST]
        node.start()
    wait_for("three voters", LONG, lambda: sum(m["voter"] for m in members(survivor).values()) == 3)
    c.same_everywhere(nodes, values + ["recovered"])
    survivor.stop()
    survivor.start()
    survivor.wait_ready(LONG)
    c.check(len(members(survivor)) == 3, "after a restart: %s" % members(survivor))
    write(others[0], "three again")


def peers_json(c):
    """As rqlite has it: the same file on each survivor, here with all addresses new."""
    nodes = c.grown(3)
    write(nodes[0], "a")
    values = c.same_everywhere(nodes)
    for node in nodes:
        node.kill_tree()
    survivors = nodes[:2]
    for node in survivors:
        old_http, old_raft = node.address(), node.raft_address()
        node.http_port, node.raft_port = free_port(), free_port()
        node.command = [node.address() if w == old_http else node.raft_address() if w == old_raft else w for w in node.command]
        if "-join" in node.command:
            at = node.command.index("-join")
            del node.command[at:at + 2]

    def put(content):
        for node in survivors:
            folder = os.path.join(node.data_dir, "raft")
            os.makedirs(folder, exist_ok=True)
            with open(os.path.join(folder, "peers.json"), "w") as f:
                f.write(content)

    good = [{"id": n.node_id, "address": n.raft_address()} for n in survivors]
    for wrong, words in (("[", "line 1"), ("{}", "must be an array"), (json.dumps(good + good[:1]), "found duplicate ID in configuration"),
                         (json.dumps([dict(g, non_voter=True) for g in good]), "need at least one voter"),
                         (json.dumps(good + [{"id": "zz", "address": "h:1"}]), "was not a member"),
                         (json.dumps(good[1:]), "doesn't name this node")):
        put(wrong)
        survivors[0].start()
        c.check(exits(survivors[0]) == 78 and words in survivors[0].log(), "peers.json %s: not refused with \"%s\"" % (wrong, words))
        survivors[0].kill_tree()
    put(json.dumps(good))
    for node in survivors:
        node.start()
    for node in survivors:
        node.wait_ready(LONG)
        names = os.listdir(os.path.join(node.data_dir, "raft"))
        c.check(names == ["peers.info"], "files: %s" % names)
    write(survivors[1], "as two")
    c.same_everywhere(survivors, values + ["as two"])
    c.check(sorted(members(survivors[0])) == ["n1", "n2"], "members: %s" % members(survivors[0]))
    states = [state_of(n) for n in survivors]
    c.check(states[0]["cluster_id"] == states[1]["cluster_id"] != states[0]["database_id"], "cluster ids: %s" % [s["cluster_id"] for s in states])
    for node in survivors:      # the file is gone, the members stay
        node.stop()
    for node in survivors:
        node.start()
    for node in survivors:
        node.wait_ready(LONG)
    n4 = c.joined("n4", survivors[0])
    write(n4, "as three")
    c.same_everywhere([*survivors, n4])
    c.voters(survivors[0], 3)
    for node in [*survivors, n4]:      # the cluster has changed, so the same file asks for a new recovery
        node.kill_tree()
    put(json.dumps(good))
    for node in survivors:
        node.start()
    for node in survivors:
        node.wait_ready(LONG)
    write(survivors[0], "as two again")
    c.check(sorted(members(survivors[0])) == ["n1", "n2"], "members after the second recovery: %s" % members(survivors[0]))
    c.check(state_of(survivors[0])["cluster_id"] != states[0]["cluster_id"], "the second recovery kept the cluster ID")


def put_peers_json(nodes, named):
    for node in nodes:
        os.makedirs(os.path.join(node.data_dir, "raft"), exist_ok=True)
        with open(os.path.join(node.data_dir, "raft", "peers.json"), "w", encoding="utf-8") as f:
            json.dump([{"id": n.node_id, "address": n.raft_address()} for n in named], f)


def same_file_after_a_missed_change(c):
    """One node has missed a change of members, and so takes the second recovery for the first. Its advice must help."""
    nodes = c.grown(3)
    lagging, others = nodes[2], nodes[:2]

    def recover(which):
        for node in which:
            node.kill_tree()
        put_peers_json(which, nodes)
        for node in which:
            node.start()
    recover(nodes)
    for node in nodes:
        node.wait_ready(LONG)
    write(nodes[0], "first")
    c.same_everywhere(nodes, ["first"])
    lagging.stop()
    replica = c.joined("n4", *others, flags=("-raft-non-voter",))
    write(replica, "second")
    c.same_everywhere(others, ["first", "second"])
    replica.kill_tree()
    recover(nodes)
    c.check(lagging.log_says("Nothing to recover", LONG), "it says that it has ignored the file")
    wait_for("its advice", LONG, lambda: "the same peers.json" in state_of(lagging).get("left_behind", ""), 0.1)
    recover([lagging])
    lagging.wait_ready(LONG)
    write(lagging, "third")
    c.same_everywhere(nodes, ["first", "second", "third"])


def with_unequal_logs(c, end):
    """Three stopped nodes with a peers.json, and the last index of the first, which alone has a write. end: how all end."""
    nodes = c.grown(3)
    write(nodes[0], "all")
    c.same_everywhere(nodes)
    for node in nodes:
        node.stop()
    late, early = nodes[0], nodes[1:]
    for node in early:
        shutil.copytree(node.data_dir, node.data_dir + ".copy", ignore=shutil.ignore_patterns("*.sock"))
    for node in nodes:
        node.start()
    late.wait_ready(LONG)
    write(late, "only here")
    c.same_everywhere(nodes)
    index = int(state_of(late)["last_log_index"])
    for node in nodes:
        end(node)
    for node in early:      # as copies of their disks, made a little earlier
        shutil.rmtree(node.data_dir)
        os.rename(node.data_dir + ".copy", node.data_dir)
    put_peers_json(nodes, nodes)
    return nodes, index


def comes_late(c, end, meanwhile=None):
    """Two nodes go on by a peers.json. Then the third starts, with a write that they lack."""
    nodes, index = with_unequal_logs(c, end)
    late, early = nodes[0], nodes[1:]
    for node in early:
        if meanwhile:
            node.command[-1:-1] = SMALL
        node.start()
    for node in early:
        node.wait_ready(LONG)
    write(early[0], "without it")
    if meanwhile:
        meanwhile(early, index)
    late.start()
    return nodes


def says_it_is_ahead(c, node):
    done = subprocess.run([os.path.join(os.path.dirname(c.args.rqd), "rqctl"), "-H", node.address(), "status"], capture_output=True, text=True, timeout=60, check=False)
    return done.returncode == 1 and "has writes that the recovered cluster lacks" in done.stderr and "rqctl node rebuild" in done.stderr


def keeps_its_writes(c, nodes, said):
    late = nodes[0]
    wait_for("rqctl status says why, and what to do", LONG, lambda: says_it_is_ahead(c, late), 0.2)
    c.check(late.log_says(said + " some of this node's writes"), "its journal")
    c.check(query(late, "SELECT count(*) FROM t WHERE v = 'only here'", "none") == [(1,)], "what it alone has can be read")
    for method, path, *body in (("GET", "/readyz"), ("POST", "/db/execute", ["INSERT INTO t(v) VALUES('refused')"]), ("POST", "/db/query", ["SELECT 1"])):
        answer = ask(late, method, path, *body)
        c.check(answer.status == 503 and b"rqctl node rebuild" in answer.body, "%s: %d %s" % (path, answer.status, answer.body))
    late.stop()
    c.does(late, "--rebuild")
    late.start()
    late.wait_ready(LONG)
    c.same_everywhere(nodes, ["all", "without it"])


def backups_after_a_crash_without_a_leader(c):
    """The databases may be ahead of what the node knows to be committed. Then they have no common position."""
    nodes = c.grown(3)
    c.need(ask(nodes[0], "PUT", "/databases/other").status == 201, "a second database")
    for node in nodes:
        node.stop()
        node.start()
    for node in nodes:
        node.wait_ready(LONG)
    write(nodes[0], "the last write")
    for node in nodes:
        node.kill_tree()
    nodes[0].start()
    wait_for("a backup of one database", LONG, lambda: b"the last write" in ask(nodes[0], "GET", "/db/backup?noleader").body)
    archive = ask(nodes[0], "GET", "/backup?noleader")
    c.check((b"the last write" if archive.status == 200 else b"back up each database separately") in archive.body,
            "the archive: %d %s" % (archive.status, archive.body[:300]))


def longest_log_is_slow_to_stand(c):
    """It is connected, so the others wait for it, although they are a majority and time out first."""
    nodes, _ = with_unequal_logs(c, lambda node: node.kill_tree())
    for node, timeout in zip(nodes, ("5s", "2s", "2s"), strict=True):
        node.command[-1:-1] = ["-raft-heartbeat-timeout", timeout]
        node.start()
        if node is nodes[0]:
            c.need(node.log_says("Node recovered successfully", LONG), "it didn't recover")
    for node in nodes:
        node.wait_ready(LONG)
    c.same_everywhere(nodes, ["all", "only here"])


def longest_log_comes_last(c):
    """It says that it has writes which the others lack, and keeps them."""
    keeps_its_writes(c, comes_late(c, lambda node: node.stop()), "lacks")


def longest_log_was_killed(c):
    """The same, although it doesn't know that its last write was committed."""
    keeps_its_writes(c, comes_late(c, lambda node: node.kill_tree()), "lacks")


def longest_log_comes_after_compaction(c):
    """The leader offers a snapshot, which must not replace them either."""
    def compact(early, index):
        def dropped():
            execute(early[0], ["DELETE FROM t WHERE v = ?", "x" * 200000])
            return all(int(state_of(node)["first_log_index"]) > index + 1 for node in early)
        wait_for("the log is compacted", LONG, dropped)
    keeps_its_writes(c, comes_late(c, lambda node: node.stop(), compact), "may lack")


def majority_comes_back(c):
    nodes = c.grown(3)
    write(nodes[0], "before")
    c.same_everywhere(nodes)
    survivor, others = nodes[1], [nodes[0], nodes[2]]
    recovered(c, nodes, survivor)
    clients = [Client(node, node.node_id) for node in others]
    try:
        for node in others:
            node.start()
        for node in others:
            c.refuses_clients(node)
        c.stays("they serve nobody", 2.0, lambda: all(ask(n, "GET", "/readyz?timeout=300ms").status == 503 for n in others))
        survivor.stop()     # what they have heard they keep
        for node in others:
            node.stop()
        for node in others:
            node.start()
        for node in others:
            c.refuses_clients(node)
        c.stays("they serve nobody without it", 2.0, lambda: all(ask(n, "GET", "/readyz?timeout=300ms").status == 503 for n in others))
        survivor.start()
        survivor.wait_ready(LONG)
    finally:
        acknowledged = [value for client in clients for value in client.end()]
    c.check(acknowledged == [], "acknowledged, and lost: %s" % acknowledged[:10])
    for node in others:
        c.rejoins(node, survivor)
    c.voters(survivor, 3)
    write(others[0], "together")
    c.same_everywhere(nodes, ["before", "recovered", "together"])
    for node in nodes:      # as after a power cut, with the configuration of the first day
        node.kill_tree()
    for node in nodes:
        node.start()
    for node in nodes:
        node.wait_ready(LONG)
    c.same_everywhere(nodes, ["before", "recovered", "together"])


def told_by_another(c):
    """The recovered node is away when the last one comes back. It hears of the recovery from the other old member."""
    nodes = c.grown(3)
    write(nodes[0], "before")
    c.same_everywhere(nodes)
    recovered(c, nodes, nodes[1])
    nodes[0].start()
    c.refuses_clients(nodes[0])
    nodes[1].stop()
    nodes[2].start()
    c.refuses_clients(nodes[2])


def by_mistake(c):
    """A majority is there and serves. The command says so; with --force the last recovery counts, and can be undone."""
    nodes = c.grown(3)
    write(nodes[0], "before")
    c.same_everywhere(nodes)
    mistaken, old = nodes[2], nodes[:2]
    mistaken.stop()
    code, text = c.rqd(mistaken, "--yes")
    c.check(code == 1 and "a majority of the voters is there" in text and "answers" in text, "it isn't refused: %d %s" % (code, text))
    mistaken.start()
    mistaken.wait_ready(LONG)       # nothing has changed
    mistaken.stop()
    write(old[0], "by the majority")
    c.does(mistaken, "--yes", "--force")
    mistaken.start()
    mistaken.wait_ready(LONG)
    for node in old:
        c.refuses_clients(node)
    old[0].stop()
    code, text = c.rqd(old[0], "--yes")
    c.check(code == 1 and "another node was recovered already" in text, "the second recovery isn't refused: %d %s" % (code, text))
    c.does(old[0], "--yes", "--force")
    old[0].start()
    old[0].wait_ready(LONG)
    c.refuses_clients(mistaken)     # the last word counts, on all
    for node in (mistaken, old[1]):
        c.rejoins(node, old[0])
    c.voters(old[0], 3)
    c.same_everywhere(nodes, ["before", "by the majority"])


def half_of_a_peers_json(c):
    """One of two nodes has the file, and the other was started without it: what it says brings it in."""
    nodes = c.grown(3)
    write(nodes[0], "before")
    c.same_everywhere(nodes)
    for node in nodes:
        node.kill_tree()
    named = nodes[:2]
    put_peers_json(named[:1], named)
    for node in nodes:
        node.start()

    def advice(node):
        return wait_for("%s to know" % node.node_id, LONG, lambda: state_of(node).get("left_behind"), 0.1)
    c.check("the same peers.json" in advice(named[1]) and "--rejoin" not in advice(named[1]), "the one that is named: %s" % advice(named[1]))
    c.check("--rejoin" in advice(nodes[2]), "the one that isn't: %s" % advice(nodes[2]))
    named[1].stop()
    put_peers_json(named[1:], named)
    named[1].start()
    for node in named:
        node.wait_ready(LONG)
    write(named[1], "as two")
    c.same_everywhere(named, ["before", "as two"])
    c.rejoins(nodes[2], named[0])
    c.same_everywhere(nodes, ["before", "as two"])


def rebuilt(c):
    """The cluster is well, and one node gets its data anew from the others; only if they are a majority without it."""
    nodes = c.grown(3)
    write(nodes[0], "before")
    c.same_everywhere(nodes)
    victim, other = nodes[2], nodes[1]
    victim.stop()
    other.stop()
    refused = subprocess.run([c.args.rqd, "recover", "--rebuild", victim.data_dir], capture_output=True, text=True, timeout=60, check=False)
    c.check(refused.returncode != 0 and "don't form a majority" in refused.stderr and not any(n.startswith("before-") for n in os.listdir(victim.data_dir)),
            "one other node is no majority: %s" % refused)
    other.start()
    other.wait_ready(LONG)
    text = c.does(victim, "--rebuild")
    c.check(nodes[0].raft_address() in text and victim.raft_address() not in text, "where it joins: %s" % text)
    write(nodes[0], "meanwhile")
    victim.start()
    victim.wait_ready(LONG)
    c.voters(nodes[0], 3)
    write(victim, "after")
    c.same_everywhere(nodes, ["before", "meanwhile", "after"])
    victim.kill_tree()
    victim.start()
    victim.wait_ready(LONG)
    c.same_everywhere(nodes, ["before", "meanwhile", "after"])
    # The founder, which has no -join: it knows the others all the same.
    c.check("-join" not in nodes[0].command, "the founder was started with -join")
    nodes[0].stop()
    c.does(nodes[0], "--rebuild")
    nodes[0].start()
    nodes[0].wait_ready(LONG)
    c.voters(victim, 3)
    c.same_everywhere(nodes, ["before", "meanwhile", "after"])


def twice(c):
    """Those of the first cluster are told of the second recovery, too, also by a node that has joined since."""
    nodes = c.grown(3)
    write(nodes[0], "before")
    c.same_everywhere(nodes)
    recovered(c, nodes, nodes[0])
    execute(nodes[0], "CREATE TABLE second(x)")
    fourth = c.joined("n4", nodes[0])
    for node in (nodes[0], fourth):
        node.kill_tree()
    c.does(nodes[0], "--yes")
    nodes[0].start()
    nodes[0].wait_ready(LONG)
    for node in (fourth, nodes[1], nodes[2]):
        node.start()
    for node in (fourth, nodes[1], nodes[2]):
        c.refuses_clients(node)
    for node in (fourth, nodes[1], nodes[2]):
        c.rejoins(node, nodes[0])
    c.voters(nodes[0], 4)
    c.check(all(raft_state(node)["cluster_id"] == raft_state(nodes[0])["cluster_id"] for node in nodes), "they are of different clusters")


def with_tls(c):
    """The command uses the node's certificate. Without a usable one, it counts a member that says nothing as there."""
    with tempfile.TemporaryDirectory(dir=c.args.dir) as folder:
        make_certificates(folder)
        at = lambda name: os.path.join(folder, name)
        nodes = c.grown(3, ("-node-cert", at("n1.pem"), "-node-key", at("n1-key.pem"), "-node-ca-cert", at("ca.pem"), "-node-verify-client"))
        write(nodes[0], "before")
        c.same_everywhere(nodes)
        nodes[0].stop()
        code, text = c.rqd(nodes[0], "--yes")
        c.check(code == 1 and text.count("voter: answers") == 2 and "a majority of the voters is there" in text, f"next to a majority: {code} {text}")
        make_certificates(at("other"))
        for flags in (("-node-key", at("n1-key.pem"), "-node-ca-cert", at("other/ca.pem")), ("-node-key", at("missing.pem"))):
            code, text = c.rqd(nodes[0], "--yes", "-node-cert", at("n1.pem"), *flags)
            c.check(code == 1 and "doesn't say who" in text and "a majority of the voters is there" in text, f"with {flags}: {code} {text}")
        recovered(c, nodes, nodes[0])
        for node in nodes[1:]:
            node.start()
        for node in nodes[1:]:
            c.refuses_clients(node)
        for node in nodes[1:]:
            c.rejoins(node, nodes[0])
        c.voters(nodes[0], 3)
        c.same_everywhere(nodes, ["before", "recovered"])
        for node in nodes:
            node.kill_tree()


TESTS = [one_of_three, peers_json, same_file_after_a_missed_change, longest_log_comes_last, longest_log_was_killed, longest_log_comes_after_compaction,
         longest_log_is_slow_to_stand, majority_comes_back, told_by_another, by_mistake, half_of_a_peers_json, rebuilt, twice, with_tls,
         backups_after_a_crash_without_a_leader]


if __name__ == "__main__":
    sys.exit(cases.main(TESTS, Case, cases.arguments(__doc__).parse_args()))
