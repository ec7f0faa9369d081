#!/usr/bin/env python3
"""Two full nodes and a witness: each of them dies, and no acknowledged write is lost. Real processes.

The cases that cut links or fill a disk need root. --kills 20 prints how long writes pause.
"""

import base64
import json
import os
import re
import shutil
import signal
import statistics
import subprocess
import sys
import tempfile
import threading
import time

sys.path.insert(0, os.path.join(os.path.dirname(os.path.abspath(__file__)), ".."))
import cases
import cluster_net
from replication.clocks import another_clock, off_by, start_with_clock
from cluster_nodes import PATIENT, Cluster, Refused, ask, document, execute, launcher_first, led, query, signal_all, state_of, wait_for
from durability.disks import build_stall
from backup.moments import stored_index
from rqnode import HttpFailure
from replication.node_tls import make_certificates
from replication.snapshots import node_rss
from replication.upgrade import RELEASED, build_released

LONG = 60.0
SMALL_LOG = ["-witness-log-size", "262144"]
TABLE = "CREATE TABLE IF NOT EXISTS t(id INTEGER PRIMARY KEY, v, at)"


class Case(cases.Case):
    def __init__(self, name, args, tally, network):
        super().__init__(name, args, tally)
        self.network = network
        self.count = 0

    def three(self, witness_flags=(), flags=(), network=None, data_dirs=None, start_witness=None, prefix=()):
        """The leader, the other full node, and the witness. They are founded together."""
        cluster = Cluster(self.args.rqd, 3, self.args.dir, [*self.args.flag, *flags], network, data_dirs)
        self.nodes.extend(cluster)
        witness = cluster[2]
        witness.command[-1:-1] = ["-witness", *witness_flags]
        for node in cluster:
            node.command[:0] = prefix
        cluster.start(cluster[:2])
        (start_witness or type(witness).start)(witness)
        cluster.wait_ready(LONG, cluster[:2])
        wait_for("a table", LONG, lambda: execute(cluster[0], TABLE))
        return (*self.whole(cluster[:2]), witness)

    @staticmethod
    def whole(full):
        """Waits until all three are there. Returns the leader and the other full node."""
        def look():
            leader = led(full)
            state = state_of(leader)
            there = state["witness"]["writes"] == "full_nodes" and not state["witness"]["away"] and "write_bytes_max" in state["witness"]
            voters = state["latest_configuration"].count("Suffrage:Voter") == len(state["progress"]) + 1 == 3
            return there and voters and all(p["state"] == "stream" for p in state["progress"]) and leader
        leader = wait_for("both full nodes and the witness", LONG, look, 0.05)
        return leader, next(n for n in full if n is not leader)

    def write(self, node, count=1, value="'v'"):
        """Writes that must succeed, after what may fail while nobody leads."""
        for _ in range(count):
            self.count += 1
            wait_for("a write", LONG, lambda: execute(node, "INSERT OR IGNORE INTO t(id, v) VALUES(%d, %s)" % (self.count, value)))

    def has_all(self, node):
        found = wait_for("a read", LONG, lambda: query(node, "SELECT count(*) FROM t WHERE id <= %d" % self.count, "linearizable"))
        return self.check(found == [(self.count,)], "%s has %s of %d writes" % (node.node_id, found, self.count))

    def fill(self, node, kib):
        self.write(node, kib // 32, "'%s'" % ("x" * 32768))


def writes_of(node):
    return state_of(node)["witness"]


def wait_writes(node, where):
    return wait_for("writes are %s" % where, LONG, lambda: (w := writes_of(node))["writes"] == where and w, 0.05)


def status_line(node):
    """What the witness tells systemd, or rqd."""
    with open(os.path.join(node.data_dir, "run", "launcher.json"), encoding="utf-8") as f:
        return f.read()


def files_of(node):
    for folder, _, names in os.walk(os.path.join(node.data_dir, "consensus")):
        for name in names:
            try:
                with open(os.path.join(folder, name), "rb") as f:
                    yield f.read()
            except FileNotFoundError:
                pass


def program(c, name, *words):
    """Its exit code, and all that it says."""
    done = subprocess.run([os.path.join(os.path.dirname(c.args.rqd), name), *words], capture_output=True, text=True, check=False)
    return done.returncode, done.stdout + done.stderr


def doctor(c, node):
    """What it finds of the node and its cluster; what it finds of this machine is left out."""
    found = json.loads(program(c, "rqd", "doctor", "--quick", "--json", node.data_dir)[1])["checks"]
    return {(f["state"].upper(), f["text"]) for f in found if f["check"] in ("running", "witness", "nodes", "cluster", "ports", "sockets", "folders", "start")}


def comes_to_say(c, who, say, is_right):
    """These tools wait only seconds for a node, and a busy machine may take longer."""
    deadline = time.monotonic() + LONG
    while not is_right(said := say()) and time.monotonic() < deadline:
        time.sleep(0.2)
    c.check(is_right(said), "%s: %s" % (who, said))


def refusal(call):
    try:
        call()
    except Refused as e:
        return "%d %s" % (e.status, e.text)
    return "it was done"


class Writer:
    """Writes at one node without a pause, and notes when each write was acknowledged."""

    def __init__(self, node, first):
        self.node, self.next, self.acknowledged, self.ends = node, first, [], False
        self.thread = threading.Thread(target=self.run, daemon=True)
        self.thread.start()

    def run(self):
        client = self.node.client(LONG)
        while not self.ends:
            self.next += 1
            begun = time.monotonic()
            try:
                execute(self.node, "INSERT INTO t(id) VALUES(%d)" % self.next, client=client)
                self.acknowledged.append((self.next, begun, time.monotonic()))
            except (Refused, HttpFailure):
                pass
            time.sleep(0.005)
        client.close()

    def pause_after(self, moment):
        """Seconds from then until a write that began later is acknowledged."""
        return wait_for("a write", LONG, lambda: next((done for _, begun, done in self.acknowledged if begun > moment), None)) - moment

    def end(self):
        self.ends = True
        self.thread.join()
        return {number for number, _, _ in self.acknowledged}


def each_one_dies(c):
    *full, witness = c.three()
    acknowledged, pauses, first = set(), {}, 0
    for how in (signal.SIGKILL, signal.SIGSTOP):
        for who in ("leader", "other full node", "witness"):
            for _ in range(c.args.kills):
                leader, other = c.whole(full)
                victim = {"leader": leader, "witness": witness}.get(who, other)
                writers = [Writer(leader, first + 100000), Writer(other, first + 200000)]
                first += 200000
                survivor = writers[victim is leader]
                survivor.pause_after(time.monotonic() + 0.1 + 1.2 * (c.args.kills > 1))   # by then the witness rests
                signal_all(launcher_first(victim), how)
                pauses.setdefault((how.name, who), []).append(survivor.pause_after(time.monotonic()))
                victim.kill_tree()
                for writer in writers:
                    acknowledged |= writer.end()
                rows = wait_for("a read", LONG, lambda node=survivor.node: [query(node, "SELECT id FROM t", "linearizable")])[0]
                lost = acknowledged - {row[0] for row in rows}
                c.check(not lost, "the %s has died, and %d acknowledged writes are lost" % (who, len(lost)))
                victim.start()
                if victim is not witness:
                    victim.wait_ready(LONG)
    for (how, who), seconds in pauses.items():
        print("  %s of the %s: writes pause for %.3f s in the median of %d, %.3f s at most"
              % (how, who, statistics.median(seconds), len(seconds), max(seconds)))


def the_witness_completes_the_survivor(c):
    leader, other, witness = c.three()
    nodes = json.loads(ask(leader, "GET", "/nodes?ver=2").body)["nodes"]
    c.check([n["id"] for n in nodes if n.get("witness")] == [witness.node_id], "/nodes: %s" % nodes)
    c.check([p.comm for p in launcher_first(witness)] == ["rqd", "rq-consensus"], "more than rq-consensus runs on the witness")
    comes_to_say(c, "rqctl status", lambda: program(c, "rqctl", "-H", other.address(), "status")[1],
                 lambda table: re.search(r"n3 +\| witness .* ready", table) and "Writes are on n" in table and "CRITICAL" not in table)
    wait_for("the witness's status line", LONG, lambda: "writes are on n" in status_line(witness), 0.1)
    for node in (witness, leader):
        comes_to_say(c, "doctor", lambda node=node: doctor(c, node),
                     lambda found: {state for state, _ in found} == {"OK"} and any("writes are on n" in text for _, text in found))
    other.kill_tree()
    c.write(leader, 50, "'a secret of mine ' || hex(randomblob(8))")
    said = wait_writes(leader, "witness")["text"]
    c.check(said == "on %s and the witness (%s is away)" % (leader.node_id, other.node_id), said)
    wait_for("the witness's status line", LONG, lambda: said in status_line(witness), 0.1)
    large = refusal(lambda: execute(leader, "INSERT INTO t(v) VALUES('%s')" % ("x" * (5 << 20))))
    c.check(large.startswith("503") and "may have 4 MiB" in large, large[:300])
    rows = wait_for("a read", LONG, lambda: query(leader, "SELECT * FROM t"))
    c.check(any(b"a secret of mine" in content for content in files_of(leader)), "the test doesn't find what it looks for")
    c.check(not any(b"a secret of mine" in content for content in files_of(witness)), "the witness has a write in plain text")

    leader.kill_tree()
    witness.kill_tree()     # what it passes on comes from its disk
    witness.start()
    other.start()
    c.has_all(other)
    c.check(wait_for("a read", LONG, lambda: query(other, "SELECT * FROM t")) == rows, "the survivor has other rows")
    c.check(witness.log_says("Leader of term"), "the witness hasn't led")
    c.write(other)
    leader.start()
    c.whole([leader, other])
    c.has_all(leader)
    asked = refusal(lambda: document(ask(leader, "POST", "/leader?wait", {"id": witness.node_id})))
    c.check("witness" in asked, "leadership for the witness: %s" % asked)


def a_new_leader_spares_it_a_large_write(c):
    """Both full nodes committed the write, so the witness needs no memory for it, even if one of them is down."""
    leader, other, witness = c.three()
    witness.kill_tree()
    c.write(leader, 1, "'%s'" % ("x" * (16 << 20)))
    c.has_all(other)
    leader = led([leader, other])
    survivor = next(n for n in c.nodes if n not in (leader, witness))
    c.has_all(survivor)
    leader.kill_tree()
    witness.start()
    c.write(survivor)
    c.has_all(survivor)
    c.check(witness.log_says("The log begins anew"), "the witness was sent the large write")
    survivor.kill_tree()    # the witness has what the old leader lacks
    leader.start()
    c.has_all(leader)


def a_large_write_that_it_needs_is_announced(c):
    """A node that was killed may not know that the write is committed. Then it sends it, and says what that takes."""
    leader, other, witness = c.three()
    witness.kill_tree()
    c.write(leader, 1, "'%s'" % ("x" * (16 << 20)))
    other.kill_tree()
    leader.kill_tree()
    other.start()
    witness.start()
    c.has_all(other)
    c.check("give the witness more memory" in other.log() or witness.log_says("The log begins anew"), "it was sent without a warning")


def writes_fit_its_memory(c):
    """Under a real limit, the largest accepted write passes through the witness both ways. A larger one would block the log."""
    def start_limited(witness):
        witness.command[:0] = ["prlimit", "--data=%d" % (c.args.witness_mib << 20)]
        witness.start()

    def insert(size):
        return ["INSERT OR REPLACE INTO t(id, v) VALUES(1000, '%s')" % ("x" * size)]
    leader, other, witness = c.three(flags=PATIENT, start_witness=start_limited)
    limit = writes_of(leader)["write_bytes_max"]
    c.need(4 << 20 < limit < c.args.witness_mib << 18, "writes may have %d bytes" % limit)
    wait_for("the other node knows the limit", LONG, lambda: writes_of(other).get("write_bytes_max") == limit, 0.05)
    for node in (leader, other):
        response = ask(node, "POST", "/db/execute", insert(limit), timeout=LONG)
        c.check(response.status == 400 and b"or give the witness" in response.body, "a larger write: %d %s" % (response.status, response.body[:200]))
    ask(other, "POST", "/db/execute?queue", insert(limit), timeout=LONG)
    execute(other, "DELETE FROM t WHERE 0", params="queue&wait", timeout=LONG)      # the queue isn't blocked

    # The other node gets no part of the write, so only the witness can commit it, and then has to pass it on.
    signal_all(launcher_first(other), signal.SIGSTOP)
    execute(leader, *insert(limit - 1024), timeout=LONG)
    other.kill_tree()
    c.write(leader)
    leader.kill_tree()
    other.start()
    c.has_all(other)
    c.check(query(other, "SELECT length(v) FROM t WHERE id = 1000") == [(limit - 1024,)], "the survivor has the large write")
    c.check(witness.log().count("Leader of term") > 0 and "emory" not in witness.log().replace("MiB of memory", ""), "the witness led, and had enough memory")
    print("  writes of %d MiB: the witness used at most %d MiB" % (limit >> 20, node_rss(witness.find("rq-consensus")[0])))

    # After a restart without the witness, the full nodes don't know its limit.
    witness.kill_tree()
    other.kill_tree()
    for node in (leader, other):
        node.start()
    c.write(led([leader, other]))
    response = ask(led([leader, other]), "POST", "/db/execute", insert(5 << 20), timeout=LONG)
    c.check(response.status == 503 and b"start the witness" in response.body, "without its report: %d %s" % (response.status, response.body[:200]))


def the_witness_is_full(c):
    leader, other, witness = c.three(SMALL_LOG)
    other.kill_tree()
    c.fill(leader, 1024)
    alone = wait_writes(leader, "alone")
    c.check(alone["text"].startswith("on %s alone since 2" % leader.node_id) and "the witness is full" in alone["text"], alone["text"])
    wait_for("the witness's status line", LONG, lambda: alone["text"] in status_line(witness), 0.1)
    for node in (witness, leader):
        comes_to_say(c, "doctor on " + node.node_id, lambda node=node: doctor(c, node), lambda found: ("CRITICAL", "writes are " + alone["text"]) in found)
    comes_to_say(c, "rqctl status", lambda: program(c, "rqctl", "-H", leader.address(), "status")[1], lambda table: "CRITICAL - writes are " + alone["text"] in table)
    metrics = ask(leader, "GET", "/metrics").body.decode()
    since = re.search(r"^rq_one_disk_since_seconds (\S+)", metrics, re.M)
    c.check(since and float(since[1]) == alone["since_s"] and 'rq_alarm{alarm="one_disk"} 1' in metrics, "metrics: %s" % since)
    code, said = program(c, "rqctl", "-H", leader.address(), "--yes", "node", "rebuild")
    c.check(code == 1 and "on one disk" in said, "the only copy of writes may be rebuilt: %s" % said)
    size = sum(len(content) for content in files_of(witness))
    c.check(size < 1100 << 10, "the witness has %d bytes on its disk" % size)
    leader.kill_tree()
    leader.start()
    leader.wait_ready(LONG)
    c.check(wait_writes(leader, "alone")["since_s"] == alone["since_s"], "the leader's restart has changed since when")

    leader.kill_tree()
    terms = witness.log().count("Leader of term")
    comes_to_say(c, "rqd recover", lambda: program(c, "rqd", "recover", other.data_dir)[1], lambda plan: "The witness knows of" in plan and "all are given up" in plan)
    other.start()
    wait_for("an answer", LONG, lambda: state_of(other))
    c.stays("the node that lacks writes doesn't lead", 3.0, lambda: state_of(other)["state"] != "Leader")
    c.check(witness.log().count("Leader of term") == terms, "the witness has led, though it can complete nobody")
    code, said = program(c, "rqd", "recover", "--rebuild", leader.data_dir)
    c.check(code == 1 and "alone may have the last writes" in said, "the stopped node with the only copy of writes may be rebuilt: %s" % said)
    leader.start()
    c.whole([leader, other])
    c.has_all(other)
    leader.stop()
    led([other], LONG)
    code, said = program(c, "rqd", "recover", "--rebuild", "--force", leader.data_dir)
    c.need(code == 0, "a rebuild while the other full node leads: %s" % said)
    leader.start()
    c.whole([leader, other])
    c.has_all(leader)


def a_full_witness_stops_writes(c):
    leader, other, witness = c.three([*SMALL_LOG, "-witness-full", "stop"], PATIENT)
    c.fill(leader, 512)     # while both are there it is never full
    other.kill_tree()
    wait_writes(leader, "witness")
    for _ in range(2000):
        said = refusal(lambda: execute(leader, "INSERT INTO t(id, v) VALUES(%d, '%s')" % (c.count + 1, "x" * 8192)))
        if said != "it was done":
            break
        c.count += 1
    c.need(said.startswith("503") and "-witness-full stop" in said, said)
    wait_writes(leader, "refused")
    code, said = program(c, "rqctl", "-H", leader.address(), "--yes", "node", "rebuild")
    c.check(code == 1 and "on one disk" in said, "the only full node that has all writes may be rebuilt: %s" % said)
    c.has_all(leader)
    leader.kill_tree()
    other.start()
    c.has_all(other)
    leader.start()
    c.write(other)
    c.has_all(leader)
    c.check(witness.root.poll() is None, "the witness has ended")


def the_witness_loses_its_disk(c):
    leader, other, witness = c.three(flags=["-raft-log-keep-size", "524288", "-raft-snap", "8", "-raft-snap-int", "100ms"])
    witness.kill_tree()
    wait_for("the witness is away", LONG, lambda: writes_of(leader)["away"], 0.05)
    wait_for("a log that has lost its beginning", LONG, lambda: c.fill(leader, 128) or min(
        state_of(n)["first_log_index"] for n in (leader, other)) > 1)
    shutil.rmtree(witness.data_dir)
    witness.start()
    c.check(witness.log_says("The log begins anew", LONG), "it got no position")
    leader, other = c.whole([leader, other])
    other.kill_tree()
    c.write(leader, 10)
    leader.kill_tree()
    other.start()
    c.has_all(other)


def a_witness_joins_and_members_change(c):
    users = os.path.join(c.node("none", start=False).work_dir, "users.json")
    with open(users, "w", encoding="utf-8") as f:
        json.dump([{"username": "*", "perms": ["execute", "query", "status", "ready", "remove"]},
                   {"username": "joiner", "password": "a password", "perms": ["join"]}], f)
    n1 = c.node("n1", "-auth", users)
    n1.wait_ready(LONG)
    execute(n1, TABLE)
    c.write(n1, 5, "'a secret of mine'")
    join = ["-auth", users, "-join-as", "joiner", "-join", n1.raft_address()]
    n2 = c.node("n2", *join)
    n2.wait_ready(LONG)
    witness = c.node("w", "-witness", *join)
    c.whole([n1, n2])
    c.check(not any(b"a secret of mine" in content for content in files_of(witness)), "it has an earlier write in plain text")
    second = c.node("w2", "-witness", *join)
    c.check(second.log_says("the cluster has a witness already"), "a second witness isn't refused")
    second.kill_tree()
    astray = c.node("n3", "-join", witness.raft_address())
    c.check(astray.log_says("is a witness, which takes nobody in"), "a node that knows only the witness doesn't say so")
    astray.kill_tree()

    n2.kill_tree()          # for good: another machine takes its place
    c.write(n1, 5)
    c.check(ask(n1, "DELETE", "/remove", {"id": "n2"}, LONG).status == 200, "n2 isn't removed")
    last = refusal(lambda: document(ask(n1, "DELETE", "/remove", {"id": "n1"}, LONG)))
    c.check("only voter with a database" in last, "the last full node is removed: %s" % last)
    n4 = c.node("n4", *join)
    n4.wait_ready(LONG)
    leader, other = c.whole([n1, n4])
    other.kill_tree()
    c.write(leader, 5)
    leader.kill_tree()
    other.start()
    c.has_all(other)

    witness.kill_tree()
    witness.command.remove("-witness")
    witness.start()
    c.check(witness.root.wait(LONG) == 78 and "belongs to a witness" in witness.log(), "its folder becomes a full node's")
    code, said = program(c, "rqd", "recover", "--yes", witness.data_dir)
    c.check(code != 0 and "has no database" in said, "a witness is recovered: %s" % said)


def both_full_nodes_are_lost(c):
    leader, other, witness = c.three()
    c.write(leader, 5)
    backup = ask(leader, "GET", "/db/backup").body
    for node in (leader, other, witness):
        node.kill_tree()
    witness.start()
    wait_for("the witness's status line", LONG, lambda: "witness, no leader" in status_line(witness), 0.1)
    witness.kill_tree()
    for node in (leader, other, witness):
        shutil.rmtree(node.data_dir)
        node.start()
    leader.wait_ready(LONG)
    other.wait_ready(LONG)
    leader, other = c.whole([leader, other])
    document(leader.client(LONG).request("POST", "/db/load", backup, {"Content-Type": "application/octet-stream"}))
    c.has_all(other)


def it_joins_a_restored_cluster(c):
    """The log of a folder that comes from a continuous backup begins without members."""
    n1 = c.node("r1", start=False)
    objects, config = os.path.join(n1.work_dir, "objects"), os.path.join(n1.work_dir, "backup.json")
    with open(config, "w", encoding="utf-8") as f:
        json.dump({"version": 1, "type": "file", "interval": "1h", "continuous": True, "sub": {"dir": objects, "name": "db.sqlite.gz"}}, f)
    old = c.node("old", "-auto-backup", config)
    old.wait_ready(LONG)
    execute(old, TABLE)
    wait_for("a copy", LONG, lambda: stored_index(objects), 0.1)
    c.write(old, 5)
    index = execute(old, "CREATE TABLE last(x)", params="raft_index")["raft_index"]
    wait_for("the stored log", LONG, lambda: stored_index(objects) >= index, 0.1)
    old.kill_tree()
    code, said = program(c, "rqd", "restore", "--from", config, "--to-index", str(index), n1.data_dir)
    c.need(code == 0, said)
    n1.start()
    n1.wait_ready(LONG)
    n2 = c.node("r2", "-join", n1.raft_address())
    n2.wait_ready(LONG)
    c.node("rw", "-witness", "-join", n1.raft_address())
    leader, other = c.whole([n1, n2])
    other.kill_tree()
    c.write(leader, 5)
    leader.kill_tree()
    other.start()
    c.has_all(other)


def it_votes_once_all_have_its_key(c):
    cluster = c.started(3)
    leader, away = cluster.leader(), cluster.followers()[0]
    away.kill_tree()
    witness = c.node("w", "-witness", "-join", leader.raft_address())

    def voters():
        return state_of(leader)["latest_configuration"].count("Suffrage:Voter")
    wait_for("the witness among the members", LONG, lambda: witness.raft_address() in state_of(leader)["latest_configuration"])
    c.stays("the witness is no voter while a full voter lacks its key", 3.0, lambda: voters() == 3)
    away.start()
    wait_for("the witness's vote", LONG, lambda: voters() == 4, 0.1)


def a_clock_of_1970(c):
    leader, other, witness = c.three(start_witness=lambda n: start_with_clock(n, another_clock(c), 1000 - int(time.time())))
    other.kill_tree()
    c.write(leader, 3)
    leader.kill_tree()
    other.start()
    c.has_all(other)
    c.check(witness.log_says("Leader of term"), "the witness hasn't led")
    c.check(off_by(other) <= 2, "SQL has another time")
    c.check("clock" not in other.log().lower(), "a full node doubts its clock")


def the_disk_of_the_witness_stalls(c):
    """The full nodes don't wait for it. One of them alone does, and acknowledges nothing meanwhile."""
    def start(node):
        node.command[:0] = ["env", "LD_PRELOAD=" + build_stall(node.work_dir), "ASAN_OPTIONS=verify_asan_link_order=0",
                            "RQ_TEST_STALL=" + os.path.join(node.work_dir, "stalls")]
        node.start()
    leader, other, witness = c.three(start_witness=start)
    stalls = os.path.join(witness.work_dir, "stalls")
    with open(stalls, "w", encoding="utf-8"):
        pass
    c.write(leader, 50)
    other.kill_tree()
    answer = refusal(lambda: document(ask(leader, "POST", "/db/execute?timeout=2s", ["INSERT INTO t(id) VALUES(-1)"], LONG)))
    c.check(answer.startswith("50"), "a write that only one disk has: %s" % answer)
    os.unlink(stalls)
    c.write(leader, 5)
    leader.kill_tree()
    other.start()
    wait_for("the rows", LONG, lambda: query(other, "SELECT count(*) FROM t WHERE id > 0", "linearizable") == [(c.count,)])


def with_library(c, source):
    """Three nodes whose processes preload this C code. RQ_TEST_FILE names a file that the test may create."""
    folder = c.node("library", start=False).work_dir
    library, switch = os.path.join(folder, "library.so"), os.path.join(folder, "switch")
    subprocess.run(["cc", "-shared", "-fPIC", "-o", library, "-x", "c", "-"], input=source, text=True, check=True)
    return (*c.three(prefix=["env", "LD_PRELOAD=" + library, "ASAN_OPTIONS=verify_asan_link_order=0", "RQ_TEST_FILE=" + switch]), switch)


def the_seal_needs_no_chacha_of_openssl(c):
    """As on a FIPS host. The witness alone carries the last writes to the other full node."""
    leader, other, _, _ = with_library(c, "const void *EVP_chacha20_poly1305(void) { return 0; }")
    other.kill_tree()
    c.write(leader, 3)
    leader.kill_tree()
    other.start()
    c.has_all(other)


FAILING_CIPHER = """
#define _GNU_SOURCE
#include <dlfcn.h>
#include <stdlib.h>
#include <unistd.h>
typedef unsigned long long size;
int crypto_aead_chacha20poly1305_ietf_encrypt_detached(void *c, void *mac, void *n, void *m, size ms, void *ad, size as, void *s, void *p, void *k) {
        int (*real)(void *, void *, void *, void *, size, void *, size, void *, void *, void *) = dlsym(RTLD_NEXT, __func__);
        return access(getenv("RQ_TEST_FILE"), F_OK) == 0 ? -1 : real(c, mac, n, m, ms, ad, as, s, p, k);
}
"""


def a_failed_seal_raises_an_alarm(c):
    leader, other, _, switch = with_library(c, FAILING_CIPHER)

    def alarms():
        return [a["name"] for a in document(ask(led([leader, other]), "GET", "/status", timeout=LONG))["alarms"]]
    with open(switch, "w", encoding="utf-8"):
        pass
    c.write(leader)
    wait_for("the alarm", LONG, lambda: "seal_failed" in alarms())
    wait_for("a line in the log", LONG, lambda: "for the witness, which gets no more writes" in leader.log() + other.log())
    os.unlink(switch)
    wait_for("the alarm ends", LONG, lambda: "seal_failed" not in alarms())
    other.kill_tree()
    c.write(leader)
    c.has_all(leader)


def it_stays_small_and_quiet(c):
    leader, other, witness = c.three(flags=PATIENT)

    def sent():
        return wait_for("a leader", LONG, lambda: [p["match"] for p in state_of(led([leader, other]))["progress"] if p["id"] == witness.node_id])[0]
    time.sleep(1.5)
    steps = set()
    for _ in range(300):
        c.write(leader)
        steps.add(sent())
    print("  300 writes came to the witness in %d steps" % len(steps))
    value = base64.b64encode(os.urandom(48 << 20))[:(64 << 20) - 4096].decode()
    wait_for("the large write", 4 * LONG, lambda: execute(leader, "INSERT OR REPLACE INTO t(id, v) VALUES(-1, '%s')" % value, timeout=4 * LONG))
    index = state_of(leader)["commit_index"]
    wait_for("the witness is behind the large entry", LONG, lambda: sent() >= index, 0.05)
    wait_for("a write", LONG, lambda: execute(leader, "DELETE FROM t WHERE id = -1", timeout=LONG))
    leader, other = c.whole([leader, other])
    other.kill_tree()
    for _ in range(c.args.megabytes):
        wait_for("a write", LONG, lambda: execute(leader, "SELECT length('%s')" % ("x" * (1 << 20)), "DELETE FROM t WHERE 0"))
    with open("/proc/%d/status" % witness.find("rq-consensus")[0].pid, encoding="utf-8") as f:
        memory = {line.split(":")[0]: int(line.split()[1]) for line in f if line.startswith(("VmHWM", "VmRSS", "RssAnon"))}
    size = sum(len(content) for content in files_of(witness))
    print("  the witness has %s KiB of memory, and %.1f MiB of disk" % (memory, size / (1 << 20)))
    c.check(size <= 64 << 20, "it has %d bytes on its disk" % size)
    c.check(memory["RssAnon"] <= 10 << 10, "it has %s KiB of memory" % memory)


def an_older_member_refuses_it(c):
    old = os.path.join(build_released(RELEASED["0.2"]), "rqd")
    n1 = c.node("n1", start=False)
    n1.command[0] = old
    n1.start()
    n1.wait_ready(LONG)
    execute(n1, TABLE)
    n2 = c.node("n2", "-join", n1.raft_address())
    n2.wait_ready(LONG)
    wait_for("two voters", LONG, lambda: state_of(n2)["num_peers"] == state_of(n1)["num_peers"] == 1)
    for asked in (n1, n2):
        if asked is n2 and led([n1, n2]) is n1:
            c.check(ask(n1, "POST", "/leader?wait", {"id": "n2"}).status == 200, "n2 doesn't take over")
        witness = c.node("w", "-witness", "-join", asked.raft_address())
        c.check(witness.log_says("which knows no witness"), "%s doesn't say why it isn't taken in" % asked.node_id)
        c.check('"w"' not in ask(n2, "GET", "/nodes?nonvoters").body.decode(), "it is a member")
        witness.kill_tree()
    n1.stop()
    n1.command[0] = c.args.rqd
    n1.start()
    witness.start()
    c.whole([n1, n2])

    founders = Cluster(c.args.rqd, 3, c.args.dir)
    c.nodes.extend(founders)
    founders[0].command[0] = founders[1].command[0] = old
    founders[2].command[-1:-1] = ["-witness"]
    founders.start()
    c.check(founders[2].log_says("which knows no witness"), "the founding doesn't say why it waits")
    c.stays("older nodes found no cluster with it", 1.0, lambda: not any(word in n.log() for word in ("Founded", "Bootstrapped") for n in founders))


def the_full_nodes_lose_each_other(c):
    leader, other, witness = c.three(network=c.network)
    a, b, w = (c.nodes.index(n) for n in (leader, other, witness))
    try:
        c.write(leader, 5)
        c.has_all(other)
        c.network.cut([(a, b), (b, a)])
        leader = wait_for("a leader that relies on the witness", LONG, lambda: next(
            (n for n in (leader, other) if state_of(n)["state"] == "Leader" and writes_of(n)["writes"] == "witness"), None), 0.05)
        other = next(n for n in c.nodes[:2] if n is not leader)
        c.write(leader, 5)
        c.check(query(other, "SELECT count(*) FROM t", "none") == [(5,)], "the other one serves no reads of level none")
        a, b = c.nodes.index(leader), c.nodes.index(other)
        c.network.cut([(a, b), (b, a), (a, w), (w, a)])     # now the other one alone reaches the witness
        c.has_all(other)
        c.write(other, 5)
    finally:
        c.network.heal()
    c.has_all(leader)


def the_disk_of_the_witness_is_full(c):
    place = os.path.join(c.node("none", start=False).work_dir, "disk")
    os.mkdir(place)
    subprocess.run(["mount", "-t", "tmpfs", "-o", "size=3m", "none", place], check=True)
    try:
        leader, other, witness = c.three(["-witness-log-size", "5242880"], data_dirs={2: os.path.join(place, "data")})
        c.fill(leader, 4096)
        other.kill_tree()
        c.fill(leader, 4096)
        wait_writes(leader, "alone")
        other.start()
        other.wait_ready(LONG)
        c.whole([leader, other])
        c.has_all(other)
        witness.kill_tree()
    finally:
        subprocess.run(["umount", "-l", place], check=False)


def recover_queries_it_with_tls(c):
    with tempfile.TemporaryDirectory(dir=c.args.dir) as folder:
        make_certificates(folder)
        leader, other, witness = c.three(SMALL_LOG, ["-node-cert", folder + "/n1.pem", "-node-key", folder + "/n1-key.pem", "-node-ca-cert", folder + "/ca.pem", "-node-verify-client"])
        other.kill_tree()
        c.fill(leader, 1024)
        wait_writes(leader, "alone")
        leader.kill_tree()
        comes_to_say(c, "rqd recover", lambda: program(c, "rqd", "recover", other.data_dir)[1], lambda plan: "The witness knows of" in plan and "all are given up" in plan)
        code, said = program(c, "rqd", "recover", "--yes", other.data_dir)
        c.check(code == 0, f"a witness that can't complete the survivor counts for a majority: {said}")
        c.check("the connection from" not in witness.log(), f"the query makes the witness warn: {witness.log()}")


ROOT_TESTS = [the_full_nodes_lose_each_other, the_disk_of_the_witness_is_full]
TESTS = [each_one_dies, the_witness_completes_the_survivor, a_new_leader_spares_it_a_large_write,
         a_large_write_that_it_needs_is_announced, writes_fit_its_memory, the_witness_is_full, a_full_witness_stops_writes,
         the_witness_loses_its_disk, a_witness_joins_and_members_change, both_full_nodes_are_lost, it_joins_a_restored_cluster,
         it_votes_once_all_have_its_key, a_clock_of_1970, the_disk_of_the_witness_stalls, it_stays_small_and_quiet,
         the_seal_needs_no_chacha_of_openssl, a_failed_seal_raises_an_alarm, an_older_member_refuses_it, recover_queries_it_with_tls, *ROOT_TESTS]


def main():
    parser = cases.arguments(__doc__)
    parser.add_argument("--kills", type=int, default=1, help="how often each node dies in each way")
    parser.add_argument("--megabytes", type=int, default=48, help="that are written while a full node is away")
    parser.add_argument("--witness-mib", type=int, default=100, help="RLIMIT_DATA of a small witness")
    args = parser.parse_args()
    why = cluster_net.enter_for(ROOT_TESTS, args.only)
    network = cluster_net.Network(3) if why is None else None

    def skip(test):
        if test is an_older_member_refuses_it and build_released(RELEASED["0.2"]) is None:
            return "this clone doesn't have version 0.2"
        if test is a_failed_seal_raises_an_alarm and b"libsodium" not in subprocess.check_output(["ldd", os.path.join(os.path.dirname(args.rqd), "rq-consensus")]):
            return "libsodium is linked in, so its cipher can't be made to fail"
        if test is writes_fit_its_memory and b"libasan" in subprocess.check_output(["ldd", os.path.join(os.path.dirname(args.rqd), "rq-consensus")]):
            return "a sanitized program can't start under a memory limit"
        return why if test in ROOT_TESTS else None
    return cases.main(TESTS, lambda *more: Case(*more, network), args, skip)


if __name__ == "__main__":
    sys.exit(main())
