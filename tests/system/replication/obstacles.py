#!/usr/bin/env python3
"""Writes that no node can apply, or that one can't: they are left out everywhere, or stand everywhere, and the next
writes are answered within seconds. The crashes come from an extension of the unit tests; needs a C compiler."""

import contextlib
import json
import os
import pathlib
import signal
import sqlite3
import sys
import time

sys.path.insert(0, os.path.join(os.path.dirname(os.path.abspath(__file__)), ".."))
from replication import bad_writes
import cases
from cluster_nodes import ask, execute, led, processes, query, signal_all, state_of, wait_for
from replication.recovery_sources import NO_CHECKPOINTS, power_cut
from rqnode import HttpTimeout

SOON = 60.0     # seconds, on a busy machine


def fragile(c):
    return bad_writes.fragile(c.args.dir)


def restarts(node):
    with open(os.path.join(node.data_dir, "run", "launcher.json"), encoding="utf-8") as f:
        return next(child["restarts"] for child in json.load(f)["children"] if child["name"] == "rq-store")


def writes_go_on(c, node, value):
    begin = time.monotonic()
    wait_for("a write behind it", SOON, lambda: execute(node, "INSERT INTO t VALUES(%d)" % value), 0.2)
    print("%s: writes go on after %.1f s" % (c.name, time.monotonic() - begin), flush=True)


def same_rows(c, nodes, rows, text):
    for node in nodes:
        found = wait_for("rows of %s" % node.node_id, SOON, lambda n=node: [query(n, "SELECT v FROM t ORDER BY v")])[0]
        c.check(found == [(v,) for v in rows], "%s: %s has %s" % (text, node.node_id, found))


def logs_name(c, nodes, statement):
    for node in nodes:
        wait_for("the log of %s names the statement" % node.node_id, SOON, lambda n=node: any(
            "left out" in line and statement in line for line in n.log().splitlines()), 0.1)
        c.check(True, "")


def one_that_crashes_every_store(c):
    flags = fragile(c)
    cluster = c.started(3, flags)
    execute(cluster[0], "CREATE TABLE t(v)", "INSERT INTO t VALUES(1)")
    answer = ask(cluster[1], "POST", "/db/execute?timeout=30s", ["INSERT INTO t VALUES(2)", "INSERT INTO t VALUES(fragile(13))"], timeout=40.0)
    c.check("left out" in answer.body.decode(), "the client is told: %s %s" % (answer.status, answer.body))
    writes_go_on(c, cluster[2], 3)
    same_rows(c, cluster, [1, 3], "behind it")
    logs_name(c, cluster, "INSERT INTO t VALUES(fragile(?))")
    cluster.kill()
    cluster.start()
    cluster.wait_ready()
    same_rows(c, cluster, [1, 3], "after a restart")
    late = c.node("n4", *flags, "-join", "127.0.0.1:%d" % cluster[0].raft_port)
    late.wait_ready(60)
    same_rows(c, [late], [1, 3], "a node that joins")
    c.check(restarts(late) == 0, "it knew before it met the entry")


def one_that_crashes_one_store(c):
    cluster = c.started(3, fragile(c))
    execute(cluster[0], "CREATE TABLE t(v)", "INSERT INTO t VALUES(1)")
    for value, victim in enumerate(cluster, 2):
        other = next(n for n in cluster if n is not victim)
        execute(other, "INSERT INTO t VALUES(%d + 0 * fragile('%s'))" % (value, victim.mark))
        same_rows(c, cluster, list(range(1, value + 1)), "it stands, also on %s" % victim.node_id)


def one_that_only_a_node_has_that_is_gone(c):
    """The others can't apply it, and its client was told that it is done: they wait for that node, or for its removal."""
    for removed in (False, True):
        cluster = c.started(3, fragile(c))
        execute(cluster[0], "CREATE TABLE t(v)", "INSERT INTO t VALUES(1)")
        able = led(cluster.nodes)
        others = [n for n in cluster if n is not able]
        execute(able, "INSERT INTO t VALUES(fragile('%s') + fragile('%s'))" % tuple(n.mark for n in others))
        able.kill_tree()
        led(others)
        wait_for("it is said for whom they wait", SOON, lambda nodes=others, n=able: any(
            'until node "%s" can be asked' % n.node_id in other.log() for other in nodes), 0.2)
        c.check(ask(others[0], "POST", "/db/execute?timeout=3s", ["INSERT INTO t VALUES(3)"], timeout=30.0).status == 504, "they didn't wait")
        if removed:
            answer = ask(others[0], "DELETE", "/remove", {"id": able.node_id}, timeout=40.0)
            c.check(answer.status == 200, "remove: %s %s" % (answer.status, answer.body))
            wait_for("what is given up is in the journal", SOON, lambda nodes=others: any("a write that it alone may have applied" in n.log() for n in nodes), 0.1)
        else:
            able.start()
        wait_for("what waited is done", SOON, lambda nodes=others: query(nodes[1], "SELECT v FROM t WHERE v = 3", timeout=5.0), 0.2)
        writes_go_on(c, others[1], 4)
        same_rows(c, others if removed else cluster, [1, 3, 4] if removed else [1, 2, 3, 4], "removed" if removed else "back")
        if removed:
            able.start()
            wait_for("it rejoins with its data, and gets another database", SOON, lambda n=able: "while this node was not a member" in n.log(), 0.2)
            same_rows(c, [able], [1, 3, 4], "it has rejoined")
        c.end(False)
        c.nodes.clear()


def one_from_before_the_only_node_joined(c):
    """That node never had the write, so it keeps its database when a power cut makes it meet the write again."""
    flags = (*fragile(c), *NO_CHECKPOINTS)
    old = c.started(1, flags)[0]
    execute(old, "CREATE TABLE t(v)", "INSERT INTO t VALUES(1)")
    answer = ask(old, "POST", "/db/execute?timeout=30s", ["INSERT INTO t VALUES(fragile(13))"], timeout=40.0)
    c.check("left out" in answer.body.decode(), f"the client is told: {answer.status} {answer.body}")
    new = c.node("n2", *flags, "-join", f"127.0.0.1:{old.raft_port}")
    new.wait_ready(SOON)
    writes_go_on(c, new, 2)
    wait_for("the removal", SOON, lambda: ask(new, "DELETE", "/remove", {"id": old.node_id}, timeout=40.0).status == 200, 0.2)
    old.stop()
    writes_go_on(c, new, 3)
    power_cut(new)
    new.start()
    same_rows(c, [new], [1, 2, 3], "after the power cut")


def one_that_only_a_node_has_that_is_being_removed(c):
    """The others are still running it, so the leader doesn't know yet that it needs that node."""
    cluster = c.started(3, fragile(c))
    execute(cluster[0], "CREATE TABLE t(v)", "INSERT INTO t VALUES(1)")
    able = cluster.followers()[0]
    others = [n for n in cluster if n is not able]
    gate = os.path.join(able.work_dir, "gate")
    pathlib.Path("%s.%s" % (gate, able.mark)).touch()
    execute(able, "INSERT INTO t VALUES(fragile('hold %s') * fragile('%s') + fragile('%s'))" % (gate, *(n.mark for n in others)))
    answer = ask(others[0], "DELETE", "/remove?timeout=3s", {"id": able.node_id}, timeout=SOON)
    c.check(answer.status != 200, "it was removed")
    for node in others:
        pathlib.Path("%s.%s" % (gate, node.mark)).touch()
    same_rows(c, others, [1, 2], "the acknowledged write stands")
    wait_for("its removal", SOON, lambda: ask(others[0], "DELETE", "/remove", {"id": able.node_id}, timeout=40.0).status == 200, 0.2)
    writes_go_on(c, others[1], 3)
    same_rows(c, others, [1, 2, 3], "without that node")


def one_that_a_connected_node_does_not_get_to(c):
    """The leader names the node that it waits for, and the remedy works."""
    cluster = c.started(3, fragile(c))
    execute(cluster[0], "CREATE TABLE t(v)", "INSERT INTO t VALUES(1)")
    replica = c.node("r1", "-join", cluster[0].raft_address(), "-raft-non-voter")     # without the extension it gets no entries
    wait_for("the replica has the log", SOON, lambda: "gets no data" in replica.log() and int(state_of(replica)["last_log_index"]) > 1, 0.2)
    ask(cluster[0], "POST", "/db/execute?timeout=1s", ["INSERT INTO t VALUES(fragile(13))"])
    wait_for("the replica is named", 3 * SOON, lambda: any('wait until node "r1" has tried' in n.log() for n in cluster), 0.2)
    replica.kill_tree()
    wait_for("its removal", SOON, lambda: ask(cluster[0], "DELETE", "/remove", {"id": "r1"}, timeout=40.0).status == 200, 0.2)
    writes_go_on(c, cluster[1], 2)
    same_rows(c, cluster, [1, 2], "the write is left out")


def one_that_comes_while_a_node_is_down(c):
    cluster = c.started(3, fragile(c))
    execute(cluster[0], "CREATE TABLE t(v)", "INSERT INTO t VALUES(1)")
    away = cluster.followers()[0]
    rest = [n for n in cluster if n is not away]
    away.stop()
    ask(rest[0], "POST", "/db/execute?timeout=30s", ["INSERT INTO t VALUES(fragile(13))"], timeout=40.0)
    writes_go_on(c, rest[1], 3)
    away.start()
    away.wait_ready(60)
    same_rows(c, cluster, [1, 3], "all are back")
    c.check(restarts(away) == 0, "who was away knew before it met the entry")


def one_that_offline_replicas_may_have(c):
    """Only the replicas to which the write was sent are waited for, and an alarm names them."""
    leader = c.node("n1", *fragile(c))
    leader.wait_ready()
    execute(leader, "CREATE TABLE t(v)", "INSERT INTO t VALUES(1)")
    replicas = [c.node(name, *fragile(c), "-raft-non-voter", "-join", leader.raft_address()) for name in ("r1", "r2", "r3")]
    same_rows(c, replicas, [1], "at first")
    replicas[0].stop()
    for replica in replicas[1:]:
        signal_all(processes(replica, "rq-store"), signal.SIGSTOP)
    ask(leader, "POST", "/db/execute?timeout=1s", ["INSERT INTO t VALUES(fragile(13))"])
    for replica in replicas[1:]:
        replica.kill_tree()
    wait_for("the alarm", SOON, lambda: [a for a in json.loads(ask(leader, "GET", "/status?key=alarms").body) if a["name"] == "writes_wait" and
                                         sorted(a["text"].split(": ")[-1].split(", ")) == ["r2", "r3"]], 0.2)
    for name in ("r2", "r3"):
        c.check(ask(leader, "DELETE", "/remove", {"id": name}, timeout=40.0).status == 200, name + " is removed")
    writes_go_on(c, leader, 3)
    replicas[0].start()
    same_rows(c, [leader, replicas[0]], [1, 3], "afterwards")


def one_that_says_the_file_is_damaged(c):
    cluster = c.started(3, fragile(c))
    execute(cluster[0], "CREATE TABLE t(v)", "INSERT INTO t VALUES(1)")
    answer = ask(cluster[1], "POST", "/db/execute?timeout=30s", ["INSERT INTO t VALUES(fragile(14))"], timeout=40.0)
    c.check("left out" in answer.body.decode(), "the client is told: %s %s" % (answer.status, answer.body))
    writes_go_on(c, cluster[2], 3)
    same_rows(c, cluster, [1, 3], "behind it")


def one_that_never_ends(c):
    """What its budget doesn't count is ended by the clock."""
    cluster = c.started(3, [*fragile(c), "-write-time-limit", "3s"])
    execute(cluster[0], "CREATE TABLE t(v)", "INSERT INTO t VALUES(1)")
    answer = ask(cluster[1], "POST", "/db/execute?timeout=40s", ["INSERT INTO t VALUES(fragile(15))"], timeout=50.0)
    c.check("left out" in answer.body.decode(), "the client is told: %s %s" % (answer.status, answer.body))
    writes_go_on(c, cluster[2], 3)
    same_rows(c, cluster, [1, 3], "behind it")


def endless_file():
    """A database whose index calls a function that never returns on a node."""
    with contextlib.closing(sqlite3.connect(":memory:")) as db:
        db.create_function("fragile", 1, lambda _: 1, deterministic=True)
        db.executescript("CREATE TABLE u(v); CREATE INDEX i ON u(fragile(v)); INSERT INTO u VALUES(15)")
        return db.serialize()


def loads_that_never_end(c):
    """A load has no time limit, but it must make progress. Writes and later loads continue, even if its client has gone."""
    node = c.node("n1", *fragile(c), "-write-time-limit", "2s")
    node.wait_ready()
    execute(node, "CREATE TABLE t(v)")
    loads = ((endless_file(), 2 * SOON), (b"INSERT INTO t VALUES(fragile(15));", 2 * SOON), (endless_file(), 1.0))
    for value, (body, patience) in enumerate(loads):
        node.stop()     # after a crash, files are verified in another way
        node.start()
        node.wait_ready(SOON)
        try:
            answer = node.client(patience).request("POST", "/db/load", body, {"Content-Type": "application/octet-stream"})
            c.check(answer.status != 200 or b"error" in answer.body, "load %d succeeded: %s" % (value, answer.body))
        except HttpTimeout:
            c.need(patience < SOON, "load %d has no end" % value)
        wait_for("a later load", 2 * SOON, lambda v=value: node.client(SOON).request(
            "POST", "/db/load", b"INSERT INTO t SELECT %d EXCEPT SELECT v FROM t;" % v, {"Content-Type": "text/plain"}).status == 200, 0.2)
        same_rows(c, [node], list(range(value + 1)), "after load %d" % value)


def a_file_that_no_node_can_verify(c):
    cluster = c.started(3, [*fragile(c), "-write-time-limit", "2s"])
    execute(cluster[0], "CREATE TABLE t(v)", "INSERT INTO t VALUES(1)")
    answer = cluster[1].client(2 * SOON).request("POST", "/db/load", endless_file(), {"Content-Type": "application/octet-stream"})
    c.check(answer.status != 200, "it was loaded")
    writes_go_on(c, cluster[2], 3)
    same_rows(c, cluster, [1, 3], "after the load")


def one_of_large_values_that_never_ends(c):
    """Its steps are few, and each works on a large value: the budget counts that, too."""
    cluster = c.started(3, ["-write-step-budget", "20000000"])
    execute(cluster[0], "CREATE TABLE t(v)", "INSERT INTO t VALUES(1)", bad_writes.TABLE)
    begin = time.monotonic()
    answer = ask(cluster[1], "POST", "/db/execute?timeout=100s", [bad_writes.ENDLESS_BY_SIZE], timeout=110.0)
    print("%s: ended after %.1f s" % (c.name, time.monotonic() - begin), flush=True)
    c.check("exceeded the step budget" in answer.body.decode(), "the client is told: %s %s" % (answer.status, answer.body))
    writes_go_on(c, cluster[2], 3)
    same_rows(c, cluster, [1, 3], "behind it")
    c.check([restarts(n) for n in cluster] == [0, 0, 0], "a store has ended")


def a_read_that_crashes_the_store(c):
    node = c.node("n1", *fragile(c))
    node.wait_ready()
    execute(node, "CREATE TABLE t(v)", "INSERT INTO t VALUES(1)")
    for number, level in enumerate(("none", "weak", "strong")):
        deadly = "SELECT fragile(13) + %d" % number
        before = restarts(node)
        answer = ask(node, "POST", "/db/query?level=%s&timeout=20s" % level, [deadly], timeout=30.0)
        c.check(answer.status == 400 and b"SELECT fragile(?) + ?" in answer.body, "%s: %s %s" % (level, answer.status, answer.body))
        wait_for("rqd tells of the restart", SOON, lambda was=before: restarts(node) > was)     # a moment after the new store has answered
        c.check(restarts(node) == before + 1, "%s: it ran %d times" % (level, restarts(node) - before))
        again = ask(node, "POST", "/db/query?level=%s" % level, [deadly], timeout=30.0)
        c.check(again.status == 400 and restarts(node) == before + 1, "%s: asked for again: %s" % (level, again.status))
        c.check(query(node, "SELECT v FROM t", level) == [(1,)], "%s: others go on" % level)
    execute(node, "INSERT INTO t VALUES(2)")


if __name__ == "__main__":
    sys.exit(cases.main((one_that_crashes_every_store, one_that_crashes_one_store, one_that_only_a_node_has_that_is_gone,
                         one_from_before_the_only_node_joined, one_that_only_a_node_has_that_is_being_removed,
                         one_that_a_connected_node_does_not_get_to, one_that_comes_while_a_node_is_down,
                         one_that_offline_replicas_may_have, one_that_says_the_file_is_damaged, one_that_never_ends, loads_that_never_end, a_file_that_no_node_can_verify,
                         one_of_large_values_that_never_ends, a_read_that_crashes_the_store), cases.Case, cases.arguments(__doc__).parse_args(),
                        lambda test: None if bad_writes.has_compiler() else "needs a C compiler"))
