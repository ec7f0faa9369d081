#!/usr/bin/env python3
"""Snapshots between nodes: who needs entries that the log has dropped, or has lost its database, comes
back without help, also when anything is killed meanwhile. Real processes; each test has a cluster of
its own, whose log is kept small.
"""

import concurrent.futures
import os
import random
import shutil
import signal
import sys
import tempfile
import threading
import time

sys.path.insert(0, os.path.join(os.path.dirname(os.path.abspath(__file__)), ".."))
import cases
from cluster_nodes import Refused, ask, execute, leader_of, led, processes, query, raft_state, signal_all, state_of, wait_for
from rqnode import PACE, HttpFailure, NodeError, patience

TABLE = "CREATE TABLE t(id INTEGER PRIMARY KEY, v TEXT, b BLOB)"
# A log of eight segments of 256 KiB, and checkpoints that let it go.
SMALL = ("-raft-log-keep-size", "2097152", "-raft-snap", "200", "-raft-snap-wal-size", "524288", "-raft-snap-int", "200ms")
LONG = 60.0
MEMORY_MIB = 300        # a service may hold while a snapshot goes through it, sanitizers aside


class Case(cases.Case):
    def cluster(self, size=3, flags=()):
        cluster = self.started(size, [*SMALL, *flags])
        execute(cluster[0], TABLE)
        return cluster

    def node(self, name, *flags, **more):
        return super().node(name, *SMALL, *flags, **more)

    def same_everywhere(self, nodes, at_least=0):
        """Counts and sums are equal; returns the count."""
        def look():
            found = {content(node) for node in nodes}
            return found.pop() if len(found) == 1 else None
        found = wait_for("the same content everywhere", LONG, look, 0.1)
        self.check(found[0] >= at_least, "%d rows, expected at least %d" % (found[0], at_least))
        return found[0]


def content(node):
    """What must be the same on all nodes, as this one has it."""
    return query(node, "SELECT count(*), coalesce(sum(id), 0), coalesce(max(v), ''), coalesce(sum(length(b)), 0) FROM t", "none")[0]


def first_index(node):
    return int(state_of(node, 30.0)["first_log_index"])


def last_index(node):
    return int(state_of(node, 30.0)["last_log_index"])


def fill(node, mebibytes, tag="fill"):
    """Large rows, so that the log moves on."""
    for i in range(int(mebibytes * 4)):
        execute(node, ["INSERT INTO t(v, b) VALUES(?, randomblob(262144))", "%s %d" % (tag, i)])
        # The blob is made by the store: what the log holds has to be long by itself.
        execute(node, ["INSERT INTO t(v) VALUES(?)", "%s %d %s" % (tag, i, os.urandom(131072).hex())])


def leave_behind(c, nodes, index, mebibytes=6):
    """Until none of the nodes has the entry after index, so that any of them would have to send a snapshot. Returns the leader."""
    def is_dropped():
        return all(first_index(node) > index + 1 for node in nodes)
    for _ in range(10):
        leader = leader_of(nodes)
        fill(leader, mebibytes / 4)
        if is_dropped():
            return leader
    wait_for("all nodes to drop entry %d" % (index + 1), LONG, is_dropped)    # a checkpoint may be slow
    return leader


def known_as_caught_up(nodes, follower):
    """Until the leader knows that this one has all. Before that the log is kept for it: it may be getting a snapshot still, as
    far as the leader can tell, since what it said at the end was lost with its connection."""
    def look():
        leader = leader_of(nodes)
        state = state_of(leader)
        return leader is follower or any(f["id"] == follower.node_id and f["state"] == "stream" and int(f["match"]) == int(state["last_log_index"])
                                         for f in state.get("progress", []))
    wait_for("the leader knows that %s has all" % follower.node_id, LONG, look, 0.05)


class Load:
    """Small writes without a pause; what was acknowledged must be there at the end."""

    def __init__(self, nodes, text="load"):
        self.nodes, self.text = nodes, text
        self.acknowledged, self.failed, self.slowest = 0, [], 0.0
        self.ending = False
        self.thread = threading.Thread(target=self.run)
        self.thread.start()

    def run(self):
        i = 0
        while not self.ending:
            i += 1
            begin = time.monotonic()
            try:
                execute(self.nodes[i % len(self.nodes)], ["INSERT INTO t(v) VALUES(?)", "%s %d" % (self.text, i)], params="timeout=%ds" % patience(20))
                self.acknowledged += 1
                self.slowest = max(self.slowest, time.monotonic() - begin)
            except (HttpFailure, Refused, ValueError) as e:
                self.failed.append("%d: %s" % (i, e))
                time.sleep(0.02)
            time.sleep(PACE)

    def end(self):
        self.ending = True
        self.thread.join()
        return self.acknowledged


def memory_of(node):
    return {name: max((node_rss(p) for p in processes(node, name)), default=0) for name in ("rq-store", "rq-consensus")}


def node_rss(proc):
    try:
        with open("/proc/%d/status" % proc.pid) as f:
            for line in f:
                if line.startswith("VmHWM:"):
                    return int(line.split()[1]) // 1024
    except OSError:
        pass
    return 0


# ---------------------------------------------------------------------------- tests

SLOW_READ = "WITH RECURSIVE n(i) AS (SELECT 1 UNION ALL SELECT i + 1 FROM n WHERE i < 3000000) SELECT count(*) FROM n"


def away_while_the_log_is_dropped(c):
    cluster = c.cluster(flags=("-slow-statement", "100ms"))
    n3 = cluster[2]
    n3.kill_tree()
    others = [cluster[0], cluster[1]]
    led(others)
    leave_behind(c, others, 5, 24)
    before = content(leader_of(others))[0]
    load = Load(others)
    try:
        n3.start()
        n3.wait_ready(LONG)
    finally:
        acknowledged = load.end()
    c.check(not load.failed, "writes failed while a node was seeded: %s" % load.failed[:3])
    c.check(acknowledged > 0, "no write while a node was seeded")
    c.same_everywhere(cluster, before + acknowledged)
    c.check("The log begins anew" in n3.log(), "it came back without a snapshot")
    said = n3.log().count("A read took")
    query(n3, SLOW_READ, "none")
    wait_for("a slow statement to be logged, once the database was replaced", LONG, lambda: n3.log().count("A read took") > said)
    memory = memory_of(n3)
    c.check(c.args.sanitized or all(m < MEMORY_MIB for m in memory.values()), "memory of the node: %s MiB" % memory)
    # It is a member like the others: a majority with it alone.
    leader = leader_of(cluster)
    victim = next(n for n in cluster if n is not leader and n is not n3)
    victim.kill_tree()
    execute(leader, "INSERT INTO t(v) VALUES('with the seeded one')")
    victim.start()
    victim.wait_ready(LONG)
    c.same_everywhere(cluster)
    # All of it again after a restart.
    cluster.stop()
    cluster.start()
    cluster.wait_ready()
    c.same_everywhere(cluster)


def all_drop_what_all_have(c):
    cluster = c.cluster(flags=("-raft-log-keep-size", "512MiB"))
    leader = leader_of(cluster)
    for i in range(100):
        execute(leader, ["INSERT INTO t(v) VALUES(?)", "%d %s" % (i, os.urandom(262144).hex())])
    wait_for("followers to drop their logs, too", LONG, lambda: all(first_index(n) > 1 for n in cluster), 0.5)
    c.check(all("The log begins anew" not in n.log() for n in cluster), "somebody needed a snapshot")
    c.same_everywhere(cluster)


def log_bytes(node):
    """Of the log's segments on disk."""
    folder = os.path.join(node.data_dir, "consensus")
    while True:
        try:
            return sum(os.path.getsize(os.path.join(folder, name)) for name in os.listdir(folder) if name.endswith(".log"))
        except FileNotFoundError:
            pass    # it was dropped just now


def keeps_what_fits_the_limit(c):
    """While a member is away, the log is as long as it may be: others who lack a part of it need no snapshot."""
    limit = 8 << 20
    cluster = c.cluster(flags=("-raft-log-keep-size", str(limit)))
    cluster[2].kill_tree()
    others = cluster[:2]
    leader = led(others)
    for i in range(400):
        execute(leader, ["INSERT INTO t(v) VALUES(?)", "%d %s" % (i, os.urandom(32768).hex())])
        if all(first_index(n) > 1 for n in others):
            break
    c.check(all(first_index(n) > 1 for n in others), "the log goes on growing: %s bytes" % [log_bytes(n) for n in others])
    kept = [log_bytes(n) for n in others]
    c.check(all(limit * 3 // 4 < b <= limit * 5 // 4 for b in kept), "logs of %s bytes are kept, and may have %d" % (kept, limit))


def rotten_for_a_member(c, *flags, stays=True):
    """A member is away, and the leader's log rots where it needs it. Returns the leader, and the member when it is back."""
    for _ in range(3):
        found = try_rotten_for_a_member(c, flags, stays)
        if found is not None:
            return found
    c.need(False, "the damage wasn't met")


def try_rotten_for_a_member(c, flags, stays):
    """None: another node has come to lead by chance, whose log is good. stays: the damage is no reason for that."""
    cluster = c.cluster(flags=("-raft-log-keep-size", str(16 << 20), *flags))
    n3 = cluster[2]
    n3.kill_tree()
    leader = led(cluster[:2])
    begin, term = last_index(leader), state_of(leader)["term"]
    for i in range(200):  # 13 MB: the last 8 MiB are in memory, too
        execute(leader, ["INSERT INTO t(v) VALUES(?)", "%d %s" % (i, os.urandom(32768).hex())])
    folder = os.path.join(leader.data_dir, "consensus")
    names = sorted(n for n in os.listdir(folder) if n.endswith(".log"))
    c.need(len(names) > 4 and first_index(leader) <= begin, "segments %s, and entry %d is wanted" % (names, begin))
    with open(os.path.join(folder, names[1]), "r+b") as f:
        f.seek(100000)
        f.write(b"rotten")
    before = content(leader)[0]
    n3.start()
    n3.wait_ready(LONG)
    if (stays or "Cannot read entry" not in leader.log()) and state_of(leader)["term"] != term:
        return None
    c.check("Cannot read entry" in leader.log(), "the damage wasn't met")
    c.same_everywhere(cluster, before)
    return leader, n3


def a_log_that_cant_be_read_for_a_member(c):
    """The leader's own database is beyond the damage: the member gets a snapshot."""
    leader, n3 = rotten_for_a_member(c)
    c.check("The log begins anew" in n3.log(), "it came back without a snapshot")
    c.check("offering leadership" not in leader.log(), "the leader gave up its role")


def a_log_that_cant_be_read_and_is_needed(c):
    """The leader's own database isn't beyond the damage: another node leads, and has the entries."""
    leader, n3 = rotten_for_a_member(c, "-raft-snap", "1000000", "-raft-snap-wal-size", "1000000000", "-raft-snap-int", "1h", stays=False)
    c.check("The log begins anew" not in n3.log(), "it got a snapshot")
    c.check("offering leadership" in leader.log(), "the leader kept its role")


def needed_for_the_majority(c):
    """Who is behind is needed to commit anything: its snapshot can't wait for that."""
    cluster = c.cluster()
    n3 = cluster[2]
    n3.kill_tree()
    others = [cluster[0], cluster[1]]
    leave_behind(c, others, 5)
    before = content(leader_of(others))[0]
    for node in others:
        node.kill_tree()
    left = [cluster[0], n3]
    for node in left:
        node.start()
    for node in left:
        node.wait_ready(LONG)
    execute(n3, "INSERT INTO t(v) VALUES('by the two that are left')")
    c.same_everywhere(left, before + 1)
    c.check("The log begins anew" in n3.log(), "it came back without a snapshot")


def a_lost_database(c):
    cluster = c.cluster()
    leave_behind(c, list(cluster), 5)
    leader = leader_of(cluster)
    for round_, harm in enumerate(("gone", "state", "page 1")):
        victim = next(n for n in cluster if n is not leader)
        c.check(victim.stop() == 0, "it doesn't stop cleanly")
        store = os.path.join(victim.data_dir, "store")
        if harm == "gone":
            shutil.rmtree(store)
        else:
            with open(os.path.join(store, "state" if harm == "state" else "db.sqlite"), "r+b") as f:
                f.seek(40)
                f.write(b"rotten")
        load = Load([leader])
        try:
            victim.start()
            victim.wait_ready(LONG)
        finally:
            load.end()
        c.check(not load.failed, "writes failed while a database was replaced (%s): %s" % (harm, load.failed[:3]))
        c.same_everywhere(cluster)


def another_clusters_database(c):
    """It is not served while rq-consensus can't tell. A whole data directory that was copied is, even without a majority."""
    def read(node, seconds):
        return ask(node, "POST", "/db/query?level=none&timeout=%ds" % seconds, ["SELECT v FROM t"], timeout=2 * LONG)
    donor = c.cluster()[0]
    execute(donor, "INSERT INTO t(v) VALUES('foreign')")
    donor.stop()
    for node in c.nodes[1:]:
        node.kill_tree()
    node = c.node("new", "-join", donor.raft_address(), "-join-attempts", "1000")     # it is in no cluster while that node is down
    wait_for("its store", LONG, lambda: "Opened" in node.log(), 0.05)
    node.stop()
    shutil.rmtree(os.path.join(node.data_dir, "store"))
    shutil.copytree(os.path.join(donor.data_dir, "store"), os.path.join(node.data_dir, "store"))
    node.start()
    answer = wait_for("a response", LONG, lambda: read(node, 5), 0.1)
    c.check(b"foreign" not in answer.body, "the other cluster's rows are served")
    c.check(node.log_says("was copied or moved here"), "the log doesn't say why")
    node.stop()
    os.unlink(os.path.join(node.data_dir, "store", "place"))
    node.start()
    wait_for("the remedy", LONG, lambda: b"foreign" in read(node, 5).body, 0.1)
    node.kill_tree()

    os.rename(donor.data_dir, donor.data_dir + ".original")
    shutil.copytree(donor.data_dir + ".original", donor.data_dir, ignore=shutil.ignore_patterns("*.sock"))
    donor.start()
    wait_for("a read of the copy", LONG, lambda: b"foreign" in read(donor, 5).body, 0.1)


def killed_at_every_step(c):
    cluster = c.cluster()
    n3, others = cluster[2], [cluster[0], cluster[1]]
    fill(leader_of(list(cluster)), 16, "base")
    rng = random.Random(c.args.seed)
    # What is said when a step is reached, by whom, and who dies then.
    steps = [("Sending a snapshot", "leader", "all"), ("Receiving a snapshot", "n3", "all"),
             ("Receiving a snapshot", "n3", "rq-store"), ("Receiving a snapshot", "n3", "rq-consensus"),
             ("Sending a snapshot", "leader", "rq-store"), ("Sending a snapshot", "leader", "rq-consensus"),
             ("Receiving a snapshot", "n3", "all late"), ("The database was replaced", "n3", "all"),
             ("The database was replaced", "n3", "rq-consensus"), ("The log begins anew", "n3", "all"),
             ("The log begins anew", "n3", "rq-store")]
    for said, whose, who in steps[:c.args.steps]:
        n3.kill_tree()
        led(others)     # n3 may have led
        at = int(query(cluster[0], "SELECT count(*) FROM t")[0][0])
        leave_behind(c, others, last_index(leader_of(others)), 4)
        watched = others if whose == "leader" else [n3]     # who leads may change meanwhile
        seen = {n: n.log().count(said) for n in watched}
        n3.start()
        deadline, speaker = time.monotonic() + LONG, None
        while speaker is None and time.monotonic() < deadline:
            speaker = next((n for n in watched if n.log().count(said) > seen[n]), None)
            time.sleep(0.001)
        c.need(speaker is not None, "nobody said \"%s\"" % said)
        time.sleep(rng.random() * (0.3 if "late" in who else 0.03))
        if who.startswith("all"):
            speaker.kill_tree()
            speaker.start()
        else:
            signal_all(processes(speaker, who), signal.SIGKILL)
        try:
            for node in cluster:
                node.wait_ready(LONG)
            c.same_everywhere(cluster, at)
            known_as_caught_up(cluster, n3)
        except NodeError as e:
            c.need(False, "killed %s of %s at \"%s\": %s" % (who, whose, said, e))


def stopped_amid_a_snapshot(c, victim, procs):
    """Starts the victim, and stops procs() once a part of its snapshot is staged. Returns them; None: it was done first."""
    def progress():
        seen = (raft_state(victim) or {}).get("snapshot", {})
        return int(seen.get("staged_bytes", 0)) > 0 or victim.log().count("Seeded with") > seeded
    seeded = victim.log().count("Seeded with")
    victim.start()
    wait_for("a part of the snapshot", LONG, progress, 0.001)
    stopped = procs()
    signal_all(stopped, signal.SIGSTOP)
    seen = state_of(victim)["snapshot"]
    if seen["state"] == "receiving" and int(seen["staged_bytes"]) < int(seen["bytes"]) // 2:
        return stopped
    signal_all(stopped, signal.SIGCONT)
    victim.wait_ready(LONG)
    return None


def amid_a_snapshot(c, prepare, procs, flags=()):
    """All nodes, the one that receives a snapshot, and the processes that were stopped amid it. The receiver can't lead, and
    its launcher leaves a stopped service alone: either would end the snapshot, too."""
    others = list(c.cluster())
    victim = c.node("r1", "-join", others[0].raft_address(), "-raft-non-voter", "-watchdog", "10m", *flags)
    victim.wait_ready(LONG)
    cluster = [*others, victim]
    for _ in range(5):
        execute(led(others), *["INSERT INTO t(b) VALUES(randomblob(8000000))"] * 5, timeout=LONG)
        prepare(victim, others)
        stopped = stopped_amid_a_snapshot(c, victim, lambda: procs(victim, others))
        if stopped:
            break
    c.need(stopped, "each snapshot was done before it could be stopped")
    return cluster, victim, stopped


def fall_behind(c, victim, others):
    victim.kill_tree()
    leave_behind(c, others, last_index(led(others)))


def a_silent_sender_is_replaced(c):
    """The next leader sees a complete log, so only the receiver can ask again. It does so after 5 s, not after 90."""
    def lose_database(victim, others):
        leave_behind(c, others, last_index(led(others)))
        known_as_caught_up(others, victim)
        wait_for("its log is compacted", LONG, lambda: first_index(victim) > 1, 0.05)
        victim.stop()
        shutil.rmtree(os.path.join(victim.data_dir, "store"))
    cluster, victim, stopped = amid_a_snapshot(c, lose_database, lambda _, others: processes(leader_of(others), "all"))
    offers = victim.log().count("Receiving a snapshot")
    signal_all(stopped, signal.SIGKILL)
    wait_for("another sender", LONG, lambda: victim.log().count("Receiving a snapshot") > offers, 0.1)
    victim.wait_ready(LONG)
    c.same_everywhere([node for node in cluster if node.members()])


def a_silent_receiver_is_asked_again(c):
    """After 5 s without a reply the offer is repeated."""
    cluster, victim, stopped = amid_a_snapshot(c, lambda *nodes: fall_behind(c, *nodes), lambda victim, _: processes(victim, "rq-store"))
    offers = victim.log().count("Receiving a snapshot")
    wait_for("another offer", LONG / 2, lambda: victim.log().count("Receiving a snapshot") > offers, 0.1)
    c.check(not any("doesn't answer" in node.log() for node in cluster), "the sender gave up instead")
    signal_all(stopped, signal.SIGCONT)
    victim.wait_ready(LONG)
    c.same_everywhere(cluster)


def a_write_waits_while_the_log_is_reset(c):
    """The snapshot replaces the log in which the receiver would have found its write. The client is not told that it failed.
    The receiver has a users file: without one, it would hold the write back until its store knows whether access control is on."""
    with tempfile.NamedTemporaryFile("w", dir=c.args.dir, suffix=".json") as users:
        users.write('[{"username": "*", "perms": ["all"]}]')
        users.flush()
        write_while_the_log_is_reset(c, ("-auth", users.name))


def write_while_the_log_is_reset(c, flags):
    cluster, victim, stopped = amid_a_snapshot(c, lambda *nodes: fall_behind(c, *nodes), lambda victim, _: processes(victim, "rq-store"), flags)
    count = "SELECT count(*) FROM t WHERE v = 'waits'"
    with concurrent.futures.ThreadPoolExecutor() as pool:
        waiting = pool.submit(ask, victim, "POST", "/db/execute?timeout=120s", ["INSERT INTO t(v) VALUES('waits')"], timeout=3 * LONG)
        wait_for("the write is committed", LONG, lambda: query(cluster[0], count) == [(1,)])
        signal_all(stopped, signal.SIGCONT)
        answer = waiting.result()
    c.check(answer.status in (200, 500) or answer.status == 504 and b"may or may not" in answer.body, "%d %s" % (answer.status, answer.body))
    c.check(victim.log_says("The log begins anew"), "its log was not reset")
    victim.wait_ready(LONG)
    execute(victim, "INSERT INTO t(v) VALUES('later')")
    c.same_everywhere(cluster)
    c.check(query(victim, count) == [(1,)], "the write didn't happen exactly once")


def a_write_at_a_restarted_node_waits_for_its_snapshot(c):
    cluster, victim, stopped = amid_a_snapshot(c, lambda *nodes: fall_behind(c, *nodes), lambda victim, _: processes(victim, "rq-store"))
    with concurrent.futures.ThreadPoolExecutor() as pool:
        waiting = pool.submit(ask, victim, "POST", "/db/execute?timeout=120s", ["INSERT INTO t(v) VALUES('waits')"], timeout=3 * LONG)
        c.check(not concurrent.futures.wait([waiting], timeout=4.0).done, "the write was refused")    # longer than one read of the catalog
        signal_all(stopped, signal.SIGCONT)
        answer = waiting.result()
    c.check(answer.status == 200 and b"error" not in answer.body, "%d %s" % (answer.status, answer.body))
    c.check(query(cluster[0], "SELECT count(*) FROM t WHERE v = 'waits'") == [(1,)], "the write didn't happen exactly once")


def joins_from_a_snapshot(c):
    cluster = c.cluster(1)
    n1 = cluster[0]
    leave_behind(c, [n1], 1, 8)
    load = Load([n1])
    try:
        n2 = c.node("n2", "-join", n1.raft_address(), "-join-interval", "500ms", "-join-attempts", "60")
        n2.wait_ready(LONG)
        seen = content(n2)[0]
        wait_for("it follows while writes go on", LONG, lambda: content(n2)[0] > seen)
    finally:
        load.end()
    c.check(not load.failed and load.acknowledged > 0, "%d writes, failed while a node joined: %s" % (load.acknowledged, load.failed[:3]))
    c.same_everywhere([n1, n2], load.acknowledged)
    c.check("The log begins anew" in n2.log(), "it came without a snapshot")
    wait_for("it is a voter", LONG, lambda: (raft_state(n2) or {}).get("voter") in (True, "true"), 0.1)


def joins_while_the_log_is_dropped_at_once(c):
    """What is written while it gets the snapshot is much more than the log keeps otherwise."""
    smallest = ["65536" if flag == SMALL[1] else flag for flag in SMALL]
    n1 = c.started(1, smallest)[0]
    execute(n1, TABLE)
    leave_behind(c, [n1], 1, 8)
    for _ in range(12):
        execute(n1, "INSERT INTO t(b) VALUES(randomblob(8000000))")
    loads = [Load([n1], "x" * 4000) for _ in range(3)]
    try:
        n2 = cases.Case.node(c, "n2", *smallest, "-join", n1.raft_address(), "-join-interval", "500ms", "-join-attempts", "60")
        n2.wait_ready(LONG)
        wait_for("it is a voter while writes go on", LONG, lambda: (raft_state(n2) or {}).get("voter") in (True, "true"), 0.1)
    finally:
        for load in loads:
            load.end()
    for load in loads:
        c.check(not load.failed and load.acknowledged > 0, "%d writes, failed while a node joined: %s" % (load.acknowledged, load.failed[:3]))
    c.same_everywhere([n1, n2], sum(load.acknowledged for load in loads))
    snapshots = n2.log().count("The log begins anew")
    c.check(0 < snapshots < 3, "it needed %d snapshots" % snapshots)


def a_wiped_disk(c):
    """An empty folder under the old id and the old command line: another disk, so first a learner."""
    cluster = c.cluster()
    leave_behind(c, list(cluster), 5)
    leader = leader_of(list(cluster))
    victim = next(n for n in cluster if n is not leader)
    victim.kill_tree()
    shutil.rmtree(victim.data_dir)
    load = Load([leader])
    try:
        victim.start()
        victim.wait_ready(LONG)
    finally:
        load.end()
    c.check(not load.failed and load.acknowledged > 0, "%d writes, failed while a wiped node came back: %s" % (load.acknowledged, load.failed[:3]))
    c.same_everywhere(cluster, load.acknowledged)
    wait_for("it is a voter", LONG, lambda: (raft_state(victim) or {}).get("voter") in (True, "true"), 0.1)


def a_rotten_log(c):
    """A log or a vote that can't be read: another member, at first a learner, as with an empty folder."""
    cluster = c.cluster()
    leave_behind(c, list(cluster), 5)
    leader = leader_of(list(cluster))
    victim = next(n for n in cluster if n is not leader)
    for harm in ("log", "vote"):
        aside = victim.log().count("as a new member")
        victim.kill_tree()
        folder = os.path.join(victim.data_dir, "consensus")
        if harm == "vote":
            os.unlink(os.path.join(folder, "hardstate"))
        else:
            with open(os.path.join(folder, min(n for n in os.listdir(folder) if n.endswith(".log"))), "r+b") as f:
                f.seek(5000)
                f.write(b"rotten")
        load = Load([leader])
        try:
            victim.start()
            victim.wait_ready(LONG)
        finally:
            load.end()
        c.check(not load.failed, "writes failed while a node came back (%s): %s" % (harm, load.failed[:3]))
        c.same_everywhere(cluster, load.acknowledged)
        wait_for("it is a voter", LONG, lambda: (raft_state(victim) or {}).get("voter") in (True, "true"), 0.1)
        c.check(victim.log().count("as a new member") == aside + 1, "not put aside once more (%s)" % harm)


TESTS = [away_while_the_log_is_dropped, needed_for_the_majority, a_lost_database, killed_at_every_step, joins_from_a_snapshot,
         joins_while_the_log_is_dropped_at_once, all_drop_what_all_have,
         keeps_what_fits_the_limit, a_log_that_cant_be_read_for_a_member, a_log_that_cant_be_read_and_is_needed, a_wiped_disk,
         a_rotten_log, another_clusters_database, a_silent_sender_is_replaced, a_silent_receiver_is_asked_again, a_write_waits_while_the_log_is_reset,
         a_write_at_a_restarted_node_waits_for_its_snapshot]


def main():
    parser = cases.arguments(__doc__)
    parser.add_argument("--seed", type=int, default=1)
    parser.add_argument("--steps", type=int, default=99, help="how many of the steps somebody is killed at")
    parser.add_argument("--sanitized", action="store_true", help="memory says nothing")
    return cases.main(TESTS, Case, parser.parse_args())


if __name__ == "__main__":
    sys.exit(main())
