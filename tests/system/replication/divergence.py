#!/usr/bin/env python3
"""Nodes whose outcomes differ: a database that is changed behind a node's back is noticed, set aside and
seeded anew, without a majority nothing is thrown away, and nothing that is allowed to happen looks like it.
Real processes; each test has a cluster of its own.
"""

import glob
import json
import os
import re
import random
import shutil
import signal
import sqlite3
import subprocess
import sys
import time

sys.path.insert(0, os.path.join(os.path.dirname(os.path.abspath(__file__)), ".."))
import cases
import named_form
from cluster_nodes import Refused, ask, execute, leader_of, led, logical_damage, processes, query, raft_state, signal_all, state_of, wait_for
from rqnode import HttpFailure
from replication.snapshots import Case, Load, fill, first_index, last_index, leave_behind

LONG = 60.0
COMPARING = "Comparing the database with other nodes"
EXTENSION = os.path.join(os.path.dirname(os.path.abspath(__file__)), "../../unit/store/extension/rot13.c")


def status_nodes(node):
    """By id, what this node says of the outcomes of each."""
    response = ask(node, "GET", "/status?key=store.nodes")
    return {n["id"]: n for n in json.loads(response.body)}


def verdicts(node):
    return {i: n.get("outcomes") for i, n in status_nodes(node).items()}


def equal_everywhere(nodes, index=0):
    """All of them say of all of them that they are equal, as of an entry behind index."""
    for node in nodes:
        found = status_nodes(node)
        if len(found) != len(nodes) or any(n.get("outcomes") != "equal" or n.get("outcomes_index", 0) <= index for n in found.values()):
            return False
    return True


def write_until(node, seconds, probe):
    """A write now and then, since entries are what is compared."""
    def look():
        execute(node, "INSERT INTO ticks(v) VALUES('tick')")
        return probe()
    return wait_for(probe.__doc__ or "it", seconds, look, 0.3)


def prepare(c, size=3):
    cluster = c.cluster(size)
    execute(cluster[0], "CREATE TABLE ticks(id INTEGER PRIMARY KEY, v TEXT)")
    execute(cluster[0], "CREATE TABLE odd(id INTEGER PRIMARY KEY, v TEXT)")
    execute(cluster[0], "CREATE TABLE seen(id INTEGER PRIMARY KEY, n INTEGER)")
    for i in range(200):
        execute(cluster[0], ["INSERT INTO odd(v) VALUES(?)", "quite ordinary %03d %s" % (i, "-" * 60)])
    for node in cluster:    # any of them may be stopped next
        query(node, "SELECT count(*) FROM odd", "linearizable")
    return cluster


def change_behind_its_back(c, node, *flags, ready=True):
    """As faulty memory would: SQLite's own programs would be noticed at the start. It starts with these flags, too."""
    before = node.stop()
    c.check(not before, "it stopped with %s" % before)
    path = os.path.join(named_form.directory(node), "db.sqlite")
    with logical_damage(named_form.directory(node)) as f:
        bytes_of_file = f.read()
        at = bytes_of_file.find(b"quite ordinary 007")
        c.need(at > 4096, "the row isn't in the file")
        while at > 0: # also where it was before its page was split
            f.seek(at)
            f.write(b"quite different 07")
            at = bytes_of_file.find(b"quite ordinary 007", at + 1)
    db = sqlite3.connect("file:%s?mode=ro&immutable=1" % path, uri=True)
    c.check(db.execute("SELECT count(*) FROM odd WHERE v LIKE 'quite diff%'").fetchone() == (1,), "nothing was changed")
    db.close()
    node.command[-1:-1] = flags
    node.start()
    if ready:
        node.wait_ready(LONG)


def compare_now(node):
    """The tables that differ, by /consistency."""
    ask(node, "POST", "/consistency")
    return wait_for("it is through", LONG, lambda: [found for found in [json.loads(ask(node, "GET", "/consistency").body)] if found["state"] == "done"], 0.1)[0]["differences"]


def set_aside(node, *directory):
    store = os.path.join(node.data_dir, "store")
    return any(os.path.exists(os.path.join(place, "aside", "1", "diverged"))
               for place in [os.path.join(store, *directory), *glob.glob(os.path.join(store, "databases", "*")) * named_form.is_on])


def see_it(node):
    """A statement with another outcome where the row is another one."""
    execute(node, "DELETE FROM odd WHERE v LIKE 'quite ordinary 007%'")


def check_whole(c, cluster, load):
    acknowledged = load.end()
    c.check(not load.failed, "writes failed: %s" % load.failed[:3])
    c.check(acknowledged > 0, "no write at all")
    found = c.same_everywhere(cluster, acknowledged)
    c.check(found >= acknowledged, "%d rows of %d acknowledged writes" % (found, acknowledged))
    rows = [query(n, "SELECT count(*), sum(id), group_concat(v) FROM odd", "none") for n in cluster]
    c.check(rows.count(rows[0]) == len(rows) and rows[0][0][0] == 199, "odd: %s" % [r[0][:2] for r in rows])


# ---------------------------------------------------------------------------- tests

def noticed_and_seeded_anew(c):
    """Under load; first its log is there from the beginning, then it needs a snapshot."""
    for dropped in (False, True):
        cluster = prepare(c)
        for _ in range(20 if dropped else 0):
            fill(cluster[0], 1.5)
            if all(first_index(n) > 5 for n in cluster):
                break
        c.need(not dropped or all(first_index(n) > 5 for n in cluster), "a log has its beginning still")
        victim = next(n for n in cluster if n is not leader_of(list(cluster)))
        change_behind_its_back(c, victim)
        others = [n for n in cluster if n is not victim]
        load = Load(others)
        try:
            see_it(others[0])
            wait_for("it is set aside", LONG, lambda: set_aside(victim), 0.2)
            victim.wait_ready(LONG)
            wait_for("all are equal again", LONG, lambda: equal_everywhere(cluster), 0.3)
        finally:
            check_whole(c, cluster, load)
        c.check(re.search(r"The database (\S+ )?has diverged", victim.log()), "the node doesn't say it")
        # With a catalog, the node withdraws its marks at its own verdict, which may come before those of the others.
        c.check(any("than a majority of the nodes" in n.log() for n in (cluster if named_form.is_on else others)), "no node says it")
        c.check(not any(set_aside(n) for n in others), "another node threw its database away, too")
        c.check(("has sent its copy" if named_form.is_on else "Seeded with the database of node") in victim.log(), "the log was applied once more, as it was when it went wrong")
        c.end(False)
        c.nodes.clear()


def what_no_write_meets(c):
    """A byte that a disk changed in a row that nobody touches any more: found by comparing content."""
    cluster = prepare(c)
    wait_for("all are compared", LONG, lambda: equal_everywhere(cluster), 0.3)
    victim = next(n for n in cluster if n is not leader_of(list(cluster)))
    change_behind_its_back(c, victim)
    others = [n for n in cluster if n is not victim]
    wait_for("it is set aside", LONG, lambda: set_aside(victim), 0.2)
    victim.wait_ready(LONG)
    wait_for("all are equal again, without any write", LONG, lambda: equal_everywhere(cluster), 0.3)
    c.check(any("has other content as of index" in n.log() for n in others), "no other node says that content differs")
    rows = wait_for("all serve reads", LONG, lambda: [query(n, "SELECT v FROM odd WHERE id = 8", "none") for n in cluster])
    c.check(all(r[0][0].startswith("quite ordinary 007") for r in rows), "the row: %s" % rows)
    c.check(not any(set_aside(n) for n in others), "another node threw its database away, too")


def it_differs_again(c):
    """After the database of a healthy node: the cause is here. It stays out, names the row, and comes back when somebody has looked."""
    cluster = prepare(c)
    victim = next(n for n in cluster if n is not leader_of(list(cluster)))
    others = [n for n in cluster if n is not victim]
    change_behind_its_back(c, victim)
    wait_for("it is set aside", LONG, lambda: set_aside(victim), 0.2)
    victim.wait_ready(LONG)
    wait_for("all are equal again", LONG, lambda: equal_everywhere(cluster), 0.3)
    change_behind_its_back(c, victim, ready=False)
    wait_for("it stays out", LONG, lambda: "has diverged again" in victim.log(), 0.2)
    row = 'differs from those of a majority: table "odd", rowid 8'
    aside = os.path.join(named_form.directory(victim), "aside")
    readiness = 200 if named_form.is_on else 503    # with a catalog, only that database is out of service
    for _ in range(2):
        for level in ("none", "weak", "linearizable", "strong"):
            answer = ask(victim, "GET", "/db/query?level=%s&q=SELECT%%20count(*)%%20FROM%%20odd" % level, timeout=10.0)
            c.check(b"results" not in answer.body or b"error" in answer.body, "level %s is served: %s" % (level, answer.body[:200]))
        c.check(ask(victim, "GET", "/readyz").status == readiness, "its readiness")
        execute(others[0], "INSERT INTO ticks(v) VALUES('tick')") # the others go on, and it applies that
        if named_form.is_on:
            compare_now(others[0])
            damaged = json.loads(ask(others[0], "GET", "/consistency").body)["damaged"]
            c.check([(d["node"], d["database"]) for d in damaged] == [(victim.node_id, named_form.NAME)], "/consistency: %s" % damaged)
        else:
            wait_for("the row is named", LONG, lambda: all(row in n.log() for n in (victim, leader_of(others))), 0.3)
            c.check(compare_now(others[0]) == [{"table": "odd", "nodes": [victim.node_id], "majority": True}], "/consistency: %s" % compare_now(others[0]))
        victim.stop()
        if os.path.exists(os.path.join(aside, "2")):
            c.check(False, "it was thrown away once more")
        victim.start() # also after a restart
        wait_for("it is there", LONG, lambda: ask(victim, "GET", "/readyz").status == readiness, 0.2)
    victim.stop()
    shutil.rmtree(aside)
    victim.start()
    victim.wait_ready(LONG)
    wait_for("all are equal again", LONG, lambda: equal_everywhere(cluster), 0.3)
    c.check(not any(set_aside(n) for n in others), "another node threw its database away, too")


def a_leader_that_is_wrong(c):
    """It hands leadership over, then it is seeded. With a catalog, it repairs that database while it leads."""
    cluster = prepare(c)
    victim = next(n for n in cluster if n is not leader_of(list(cluster)))
    change_behind_its_back(c, victim)
    others = [n for n in cluster if n is not victim]

    def leads():
        ask(victim, "POST", "/leader?wait=true", {"id": victim.node_id}, timeout=10.0)
        return (raft_state(victim) or {}).get("state") == "Leader"
    wait_for("it leads", LONG, leads, 0.5)
    load = Load(others)
    try:
        see_it(others[0])    # a new leader compares content at once, so it may refuse its own clients by now
        wait_for("it is set aside", LONG, lambda: set_aside(victim), 0.2)
        victim.wait_ready(LONG)
        wait_for("all are equal again", LONG, lambda: equal_everywhere(cluster), 0.3)
    finally:
        check_whole(c, cluster, load)
    c.check(("has sent its copy" if named_form.is_on else "handing leadership over") in victim.log(), "it didn't hand leadership over")
    c.check(not any(set_aside(n) for n in others), "another node threw its database away, too")


def without_a_majority(c):
    """Of two that differ nobody knows who is right: it is told, and both are kept."""
    cluster = prepare(c, 2)
    victim = next(n for n in cluster if n is not leader_of(list(cluster)))
    other = next(n for n in cluster if n is not victim)
    change_behind_its_back(c, victim)
    see_it(other)

    def told():
        return all("no majority agrees" in n.log() for n in cluster)
    write_until(other, LONG, told)
    wait_for("verdicts", LONG, lambda: set(verdicts(other).values()) == {"undecided"})
    c.check(not any(set_aside(n) for n in cluster), "a database was thrown away")
    for node in cluster:
        node.wait_ready(LONG)
    # A third one decides.
    third = c.node("n3", "-join", other.raft_address())
    third.wait_ready(LONG)
    nodes = [other, victim, third]

    def decided():
        return any(set_aside(n) for n in nodes)
    write_until(other, LONG, decided)
    wait_for("all are equal again", LONG, lambda: write_until(other, LONG, lambda: True) and equal_everywhere(nodes), 0.5)
    c.check(sum(set_aside(n) for n in nodes) == 1, "not one of them was set aside")


def a_disputed_database_is_not_copied(c):
    """The copy would outvote the other node. The operator decides by stopping and rebuilding the one that is wrong."""
    for wrong_one_leads in (True, False):
        cluster = prepare(c)
        wrong, right, behind = cluster
        behind.kill_tree()
        led([wrong, right])
        leave_behind(c, [wrong, right], last_index(right))
        change_behind_its_back(c, wrong)
        leader = wrong if wrong_one_leads else right
        make_leader(leader)
        behind.start()
        wait_for("the refusal", LONG, lambda nodes=(wrong, right): any('Node "n3" gets no snapshot' in n.log() for n in nodes), 0.1)
        execute(right, "INSERT INTO ticks(v) VALUES('writes continue')")
        c.stays("no snapshot is sent", 1.5, lambda nodes=(wrong, right): not any("Sending a snapshot" in n.log() for n in nodes))
        if not wrong_one_leads:     # the healthy leader fails, and the other node must not use that
            refusals = wrong.log().count("gets no snapshot")
            right.kill_tree()
            wait_for("the next leader's refusal", LONG, lambda n=wrong, was=refusals: n.log().count("gets no snapshot") > was, 0.1)
            c.stays("it sends no snapshot", 1.5, lambda n=wrong: "Sending a snapshot" not in n.log())
        wrong.stop()
        if wrong_one_leads:
            right.stop()
        right.start()
        behind.wait_ready(LONG)
        subprocess.run([c.args.rqd, "recover", "--rebuild", wrong.data_dir], capture_output=True, check=True)
        wrong.start()
        wrong.wait_ready(LONG)
        wait_for("all databases are verified", LONG, lambda nodes=cluster: all(copy_of(n) is None for n in nodes), 0.1)
        rows = [row_of(n) for n in cluster]
        c.check(set(rows) == {"quite ordinary 007"} and not set_aside(right), "all have the right row: %s" % rows)
        c.end(False)
        c.nodes.clear()


def during_a_slow_comparison(c, wipe, meanwhile):
    """n3 returns with a new disk at its old address. The comparison waits for n2's stopped store, about 8 s."""
    cluster = leader, slow, receiver = c.cluster()
    make_leader(leader)
    receiver.stop()
    leave_behind(c, [leader], last_index(leader))
    wipe(receiver)
    held = processes(slow, "rq-store")
    signal_all(held, signal.SIGSTOP)
    try:
        receiver.start()
        wait_for("the comparison", LONG, lambda: COMPARING in leader.log(), 0.05)
        meanwhile(leader, receiver)
        wait_for("its end", LONG, lambda: "Sending a snapshot" in leader.log() or leader.log().count(COMPARING) > 2, 0.1)
    finally:
        signal_all(held, signal.SIGCONT)
    during = leader.log().split(COMPARING, 1)[1].split("Sending a snapshot")[0]
    c.need(COMPARING not in during, "the comparison was restarted")
    receiver.wait_ready(LONG)
    c.same_everywhere(cluster)
    return during


def a_replaced_node_stays_connected_during_a_slow_comparison(c):
    def look(leader, _):
        progress = json.loads(ask(leader, "GET", "/status?key=store.raft.progress").body)
        waiting = [p["id"] for p in progress if p.get("waits_for_comparison")]
        c.check(waiting == ["n3"] or "Sending a snapshot" in leader.log(), "the leader reports who waits: %s" % progress)
    during = during_a_slow_comparison(c, lambda node: shutil.rmtree(node.data_dir), look)
    c.check(during.count('Lost node "n3"') <= 1, "calls to the old disk broke the connection: %s" % during)  # one may be under way


def a_slow_comparison_survives_a_restart_of_the_rebuilt_node(c):
    def restart(_, receiver):
        receiver.kill_tree()
        receiver.start()
    during_a_slow_comparison(
        c, lambda node: subprocess.run([c.args.rqd, "recover", "--rebuild", node.data_dir], capture_output=True, check=True), restart)


def copy_of(node, about=None):
    return status_nodes(node)[(about or node).node_id].get("unverified_copy_of")


def make_leader(node):
    wait_for("%s leads" % node.node_id, LONG, lambda: ask(node, "POST", "/leader?wait=true", {"id": node.node_id}) and state_of(node)["state"] == "Leader", 0.3)


def row_of(node):
    return query(node, "SELECT v FROM odd WHERE id = 8", "weak")[0][0][:18]


def copy_while_the_other_is_down(c, source_is_wrong):
    """n3 gets a snapshot from n1 while n2, the only node to compare with, is stopped."""
    source, other, copy = prepare(c)
    copy.kill_tree()
    led([source, other])
    make_leader(source)
    leave_behind(c, [source], last_index(other))
    other.stop()
    if source_is_wrong:
        change_behind_its_back(c, source, ready=False)
    copy.start()
    copy.wait_ready(LONG)
    execute(copy, "INSERT INTO ticks(v) VALUES('the majority takes writes')")
    wait_for("both nodes know of the copy", LONG, lambda: copy_of(copy) == copy_of(source, copy) == "n1", 0.1)
    return source, other, copy


def unverified_copies_outvote_nobody(c):
    """Not after a restart, and not with a copy of the copy. The operator removes the wrong nodes."""
    wrong, right, copy = copy_while_the_other_is_down(c, True)
    copy.kill_tree()
    copy.start()
    copy.wait_ready(LONG)
    c.check(copy_of(copy) == "n1", "the copy is still unverified after a crash")
    found = subprocess.run([c.args.rqd, "doctor", "--quick", "--json", copy.data_dir], capture_output=True, text=True, check=False).stdout
    c.check("no independent database has confirmed" in found, "rqd doctor warns: %s" % found[:300])
    make_leader(copy)
    second = c.node("n4", "-join", copy.raft_address())
    second.wait_ready(LONG)
    wait_for("the second copy votes", LONG, lambda: copy_of(second) == "n1" and status_nodes(copy)["n4"]["suffrage"] == "voter", 0.1)
    copies = [wrong, copy, second]

    right.start()
    wait_for("a dispute or a repair", LONG, lambda: set_aside(right) or "A copy cannot outvote it" in copy.log(), 0.1)
    c.need(not set_aside(right), "the healthy database was quarantined")
    see_it(copy)                        # now the outcomes differ, too
    execute(copy, "INSERT INTO odd(id, v) VALUES(1000, 'later')")
    differences = compare_now(right)
    c.check([(d["table"], d["majority"]) for d in differences] == [("odd", False)], "/consistency: %s" % differences)
    c.stays("the healthy node keeps its database and serves", 2.5, lambda: not set_aside(right) and query(right, "SELECT count(*) FROM odd", "weak") == [(200,)])

    make_leader(right)
    for node in copies:
        wait_for("its removal", LONG, lambda n=node: ask(right, "DELETE", "/remove", {"id": n.node_id}).status == 200, 0.3)
        node.stop()
    shutil.rmtree(copy.data_dir)
    copy.start()
    copy.wait_ready(LONG)
    c.check(query(copy, "SELECT count(*) FROM odd", "weak") == [(200,)] and copy_of(copy) is None, "the node rejoins with the right rows")


def a_replica_of_the_only_voter_verifies_its_copy(c):
    """The only other database is an offline replica's, which it could not reach anyway."""
    leader, first = prepare(c, 2)
    wait_for("a single voter", LONG, lambda: ask(leader, "POST", "/demote", {"id": first.node_id}).status == 200, 0.2)
    leave_behind(c, [leader], 1)
    query(first, "SELECT 1", "linearizable")
    first.stop()
    second = c.node("r2", "-raft-non-voter", "-join", leader.raft_address())
    wait_for("the verification", LONG, lambda: "no longer an unverified copy" in second.log(), 0.2)
    c.check(copy_of(second) is None, "its status says so")


def an_unverified_copy_gets_its_vote(c):
    """It is compared when the other node returns, and then helps to repair a node."""
    source, other, copy = copy_while_the_other_is_down(c, False)
    compare_now(copy)
    c.stays("agreeing with its source verifies nothing", 1.0, lambda: copy_of(copy) == "n1")
    other.start()
    wait_for("the copy is verified", LONG, lambda: all(copy_of(n, copy) is None for n in (copy, source)), 0.1)
    c.check(not os.path.exists(os.path.join(copy.data_dir, "consensus", "origin")), "that outlasts a restart")
    change_behind_its_back(c, other, ready=False)
    wait_for("the wrong database is replaced", LONG, lambda: set_aside(other) or not ask(source, "POST", "/consistency"), 0.5)
    other.wait_ready(LONG)
    c.check(row_of(other) == "quite ordinary 007" and copy_of(other) is None, "the repaired node has a verified database")


def with_other_extensions_it_is_told_only(c):
    """Who computes with something else may be right in its way: first that is made equal (hazard 28)."""
    compiler = shutil.which("cc") or shutil.which("gcc")
    c.need(compiler, "no C compiler")
    cluster = prepare(c)
    victim = next(n for n in cluster if n is not leader_of(list(cluster)))
    others = [n for n in cluster if n is not victim]
    library = os.path.join(victim.work_dir, "rot13.so")
    subprocess.run([compiler, "-shared", "-fPIC", "-o", library, EXTENSION], check=True)
    change_behind_its_back(c, victim, "-extensions-path", library)
    see_it(others[0])

    def told():
        return all("but not the same SQLite, extensions" in n.log() for n in cluster)
    write_until(others[0], LONG, told)
    wait_for("verdicts", LONG, lambda: verdicts(others[0])[victim.node_id] == "different")
    c.check(others[0].log_says("has other extensions than this node"), "that extensions differ isn't told")
    c.check(not any(set_aside(n) for n in cluster), "a database was thrown away")
    victim.stop()
    del victim.command[-3:-1]
    victim.start()
    wait_for("it is set aside", LONG, lambda: write_until(others[0], LONG, lambda: True) and set_aside(victim), 0.3)
    victim.wait_ready(LONG)
    wait_for("all are equal again", LONG, lambda: write_until(others[0], LONG, lambda: True) and equal_everywhere(cluster), 0.3)
    c.check(not any(set_aside(n) for n in others), "another node threw its database away, too")


def nothing_else_looks_like_it(c):
    """Kills, restarts, snapshots, a load, VACUUM, failing statements: no verdict but equal."""
    cluster = prepare(c)
    copy = sqlite3.connect(":memory:")
    copy.executescript("CREATE TABLE t(id INTEGER PRIMARY KEY, v TEXT, b BLOB); CREATE TABLE ticks(id INTEGER PRIMARY KEY, v TEXT);"
                       "CREATE TABLE odd(id INTEGER PRIMARY KEY, v TEXT); CREATE TABLE seen(id INTEGER PRIMARY KEY, n INTEGER);"
                       "INSERT INTO odd(v) SELECT 'loaded'")
    loaded = leader_of(list(cluster)).client(20.0).request("POST", "/db/load", copy.serialize(), {"Content-Type": "application/octet-stream"})
    c.check(loaded.status == 200, "load: %d %s" % (loaded.status, loaded.body[:200]))
    rng = random.Random(c.args.seed)
    end = time.monotonic() + c.args.seconds
    load = Load(cluster)
    i = 0
    while time.monotonic() < end:
        i += 1
        leader, victim = leader_of(list(cluster)), rng.choice(list(cluster))
        try:
            for statement in ("INSERT OR ROLLBACK INTO odd(id, v) VALUES(1, 'twice')", "INSERT INTO odd(id, v) VALUES(1, 'twice')",
                              "INSERT INTO nope VALUES(1)", "UPDATE odd SET v = v || random() WHERE id %% 7 = %d" % (i % 7),
                              "SELEC", "INSERT INTO seen(n) SELECT changes()", "INSERT INTO seen(n) SELECT count(*) FROM odd"):
                ask(leader, "POST", "/db/execute?transaction" if i % 3 == 0 else "/db/execute", [statement], timeout=20.0)
            if i % 4 == 0:
                execute(leader, "VACUUM")
            what = rng.choice(["rq-store", "rq-consensus", "all", "stop"])
            if what == "stop":
                victim.stop()
                victim.start()
            elif what == "all":
                victim.kill_tree()
                victim.start()
            else:
                signal_all(processes(victim, what), signal.SIGKILL)
            victim.wait_ready(LONG)
        except (HttpFailure, Refused) as e:
            c.check(getattr(e, "sent", True), "refused: %s" % e)
    load.end() # a node that is killed takes answers along
    since = max(int(state_of(n)["last_log_index"]) for n in cluster)

    def equal():
        return equal_everywhere(cluster, since)
    write_until(leader_of(list(cluster)), LONG, equal)
    c.same_everywhere(cluster)
    profiles = {(n["sqlite_version"], n["profile"], n["extensions"]) for node in cluster for n in status_nodes(node).values()}
    c.check(len(profiles) == 1, "profiles: %s" % profiles)
    for node in cluster:
        text = node.log()
        c.check(not any(w in text for w in ("diverged", "other outcomes", "different outcomes", "other content", "different content", "another build of SQLite")),
                "%s says that outcomes differ" % node.node_id)
        c.check(not set_aside(node), "a database was thrown away")


TESTS = [noticed_and_seeded_anew, what_no_write_meets, it_differs_again, a_leader_that_is_wrong, without_a_majority,
         a_disputed_database_is_not_copied, unverified_copies_outvote_nobody, an_unverified_copy_gets_its_vote,
         a_replica_of_the_only_voter_verifies_its_copy,
         a_replaced_node_stays_connected_during_a_slow_comparison, a_slow_comparison_survives_a_restart_of_the_rebuilt_node,
         with_other_extensions_it_is_told_only, nothing_else_looks_like_it]


def main():
    parser = cases.arguments(__doc__)
    parser.add_argument("--seed", type=int, default=1)
    parser.add_argument("--seconds", type=float, default=6, help="of kills and restarts")
    return cases.main(TESTS, Case, parser.parse_args())


if __name__ == "__main__":
    sys.exit(main())
