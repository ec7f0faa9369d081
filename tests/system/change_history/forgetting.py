#!/usr/bin/env python3
"""Data that must go: after `rqctl history forget`, and beyond -history-time, no file of any node has a byte of it."""

import os
import random
import subprocess
import sys
import threading
import time

sys.path.insert(0, os.path.join(os.path.dirname(os.path.abspath(__file__)), ".."))
import cases
from cluster_nodes import PATIENT, Cluster, ask, execute, led, query, state_of, wait_for
from change_history.past import read, seen, started, write
from change_history.undo import rqctl, take_back

SECRET = "Fiona-4711"
LONG = 90.0
MANY = "WITH RECURSIVE n(i) AS (SELECT 1 UNION ALL SELECT i + 1 FROM n LIMIT %d) SELECT %s FROM n"


def plain(content):
    """Decompresses a segment. One that is still being written has no header yet."""
    first_frame = content.find(b"\x28\xb5\x2f\xfd")
    if content[:8] not in (b"RQZSTD\0\0", bytes(8)) or first_frame < 0:
        return content
    return content + subprocess.run(["zstd", "-dc"], input=content[first_frame:], capture_output=True, check=False).stdout


def files_with(node, text=SECRET):
    found = []
    for parent, _, names in os.walk(node.data_dir):
        for path in (os.path.join(parent, name) for name in names):
            try:
                if os.path.isfile(path):
                    with open(path, "rb") as file:
                        found += [os.path.relpath(path, node.data_dir)] if text.encode() in plain(file.read()) else []
            except FileNotFoundError:
                pass
    return found


def becomes_clean(c, node):
    """A file that is renamed meanwhile may be missed, so it looks twice."""
    deadline = time.monotonic() + LONG
    while (found := files_with(node) or files_with(node)) and time.monotonic() < deadline:
        time.sleep(0.3)
    c.need(not found, "%s still has it in %s" % (node.node_id, found))


def damage(node, name):
    path = os.path.join(node.data_dir, name)
    with open(path, "r+b") as file:
        file.write(b"x" * os.path.getsize(path))


def all_nodes_forget(c):
    """Also what recycled segments have, what was set aside, and a node that is down."""
    cluster = c.started(3, [*PATIENT, "-raft-log-keep-size", "4194304"])
    nodes = cluster.nodes
    write(nodes[0], "CREATE TABLE t(x)", "CREATE TABLE kept(x)", "INSERT INTO kept VALUES(1)")
    for _ in range(30):
        index = write(nodes[0], ["INSERT INTO t VALUES(?)", SECRET * 10000])
    for node in nodes:
        c.check(seen(node, "SELECT count(*) FROM t", index)[0] == [[30]], "each node has the past")
        ask(node, "POST", "/snapshot")
    wait_for("a spare that was a segment", LONG, lambda: any("spare" in name for name in files_with(nodes[0])), 0.1)
    nodes[1].stop()
    damage(nodes[1], "store/state")
    damage(nodes[1], "consensus/hardstate")
    nodes[1].start()
    wait_for("it is a voter again", LONG, lambda: (s := state_of(nodes[1]))["latest_configuration"].count("Suffrage:") == 3 and s["voter"] and
             query(nodes[1], "SELECT count(*) FROM t") == [(30,)], 0.1)
    c.check({name.split("/")[0] for name in files_with(nodes[1]) if "/aside/" in name} == {"store", "consensus"}, "both folders have set it aside")
    write(nodes[0], "DELETE FROM t")
    nodes[2].stop()
    led(nodes[:2])
    code, out, err = rqctl(c, nodes[1], "--yes", "history", "forget")
    c.check(code == 0 and "backups" in out + err and "\\n" not in out, "rqctl history forget: %s %s" % (out, err))
    nodes[0].kill_tree()
    cluster.start([nodes[0], nodes[2]])
    cluster.wait_ready()
    for node in nodes:
        becomes_clean(c, node)
        c.check(read(node, "SELECT 1", index).status == 410, "the state is gone")
    c.check("begins anew behind" not in nodes[2].log(), "the node that was down has got the log, and no snapshot")
    cluster.kill()
    cluster.start()
    cluster.wait_ready()
    later = write(nodes[0], "INSERT INTO kept VALUES(2)")
    c.check(seen(nodes[2], "SELECT * FROM kept", later)[0] == [[1], [2]] and take_back(nodes[0], later) == (1, []), "the cluster and its history go on")


def a_start_finishes_it(c):
    """The store was killed when the entry was applied and nothing was deleted yet."""
    node = started(c)
    index = write(node, "CREATE TABLE t(x)", "INSERT INTO t VALUES('%s')" % SECRET)
    ask(node, "POST", "/snapshot")
    last = write(node, "DELETE FROM t")
    node.stop()
    with open(os.path.join(node.data_dir, "store", "forgotten"), "w", encoding="ascii") as file:
        file.write("%020d %020d\n" % (last, time.time() * 1e6))
    node.start()
    node.wait_ready()
    becomes_clean(c, node)
    c.check(read(node, "SELECT 1", index).status == 410, "the state is gone")
    later = write(node, "INSERT INTO t VALUES(1)")
    write(node, "DELETE FROM t")
    node.stop()
    node.start()
    node.wait_ready()
    c.check(seen(node, "SELECT x FROM t", later)[0] == [[1]], "the next start keeps what is newer")


def the_past_ages_without_writes(c):
    """And without a VACUUM: rows are moved among pages, and pages are freed and used again."""
    nodes, chance = c.started(3, [*PATIENT, "-history-time", "3s"]).nodes, random.Random(c.args.seed)
    write(nodes[0], "CREATE TABLE t(id INTEGER PRIMARY KEY, x)", "CREATE INDEX by_x ON t(x)", "CREATE TABLE w(x PRIMARY KEY) WITHOUT ROWID")

    def insert(word):
        sizes = "iif(i %% 50 = 0, 900, 1 + abs(random() %% %d))" % chance.choice((3, 30))
        text = "hex(randomblob(3)) || replace(hex(zeroblob(%s)), '00', '%s')" % (sizes, word)
        write(nodes[0], "INSERT OR REPLACE INTO t " + MANY % (400, "random() % 50000, " + text), "INSERT OR IGNORE INTO w " + MANY % (400, text))
    for number in range(12):
        insert(SECRET if number % 2 else "another one")
        write(nodes[0], "DELETE FROM t WHERE id %% 7 = %d" % chance.randrange(7), "DELETE FROM w WHERE x LIKE '%X%%'" % chance.randrange(16))
        if number == 5:
            write(nodes[0], "VACUUM")
    write(nodes[0], "CREATE TABLE dropped AS SELECT * FROM t", "CREATE TABLE emptied AS SELECT * FROM t")
    index = write(nodes[0], "DROP TABLE dropped", "DELETE FROM emptied", "UPDATE t SET x = 1 WHERE x LIKE '%Fiona%' AND id % 3 = 0",
                  "DELETE FROM t WHERE x LIKE '%Fiona%'", "DELETE FROM w WHERE x LIKE '%Fiona%'")
    began = time.monotonic()
    insert("another one")
    rows = query(nodes[0], "SELECT count(*), sum(length(x)) FROM t")
    a_second_old = time.monotonic() + 1.1
    for node in nodes:
        becomes_clean(c, node)
        c.check(time.monotonic() - began > 1 and read(node, "SELECT 1", index - 1).status == 410, "it is gone, and not at once")
    time.sleep(max(0.0, a_second_old - time.monotonic()))
    for node in nodes:
        c.check(seen(node, "SELECT count(*), sum(length(x)) FROM t", "-1s")[0] == [list(rows[0])], "what is young enough is there")
        c.check(query(node, "PRAGMA integrity_check") == [("ok",)], "the database is whole")


def free_pages_beside_writes(c):
    """Each of them changes the list of free pages."""
    node, done = started(c, "-history-time", "1s"), threading.Event()
    write(node, "CREATE TABLE busy(x)", "CREATE TABLE t AS " + MANY % (1800, "printf('%%.3000c', 'x') || '%s' AS x" % SECRET))
    write(node, "DROP TABLE t")

    def churn():
        while not done.is_set():
            write(node, "INSERT INTO busy VALUES(zeroblob(9000))", "DELETE FROM busy")

    def look():
        try:
            becomes_clean(c, node)
        except cases.Unfit:
            pass
        done.set()
    c.at_once([(churn,), (look,)])


def a_member_stays_away(c):
    nodes = c.started(3, [*PATIENT, "-history-time", "2s"]).nodes
    leader = led(nodes)
    away = next(node for node in nodes if node is not leader)
    write(leader, "CREATE TABLE t(x)", "INSERT INTO t VALUES('%s')" % SECRET)
    query(away, "SELECT 1")
    away.stop()
    write(leader, "UPDATE t SET x = '%s!'" % SECRET, "UPDATE t SET x = 1")
    for node in nodes:
        if node is not away:
            becomes_clean(c, node)
    away.start()
    c.check(wait_for("it is back", LONG, lambda: query(away, "SELECT x FROM t"), 0.1) == [(1,)], "it gets a snapshot")
    becomes_clean(c, away)


def the_only_copy_stays(c):
    node = started(c, "-history-time", "1s")
    write(node, "CREATE TABLE t(x)", "INSERT INTO t VALUES('%s')" % SECRET)
    wait_for("the log has lost it", LONG, lambda: not any(name.startswith("consensus") for name in files_with(node)), 0.2)
    node.stop()
    damage(node, "store/state")
    node.start()
    c.need(node.log_says("moved it to"), "the database is set aside")
    c.stays("nothing else has its rows", 3, lambda: "store/aside/1/db.sqlite" in files_with(node))


def a_witness_keeps_the_second_copy(c):
    cluster = Cluster(c.args.rqd, 3, c.args.dir, [*c.args.flag, *PATIENT, "-history-time", "1s"])
    c.nodes.extend(cluster)
    full, witness = cluster[:2], cluster[2]
    witness.command[-1:-1] = ["-witness"]
    cluster.start()
    cluster.wait_ready(LONG, full)
    wait_for("a write", LONG, lambda: execute(full[0], "CREATE TABLE IF NOT EXISTS t(x)"))
    wait_for("all three", LONG, lambda: (w := state_of(led(full))["witness"])["writes"] == "full_nodes" and not w["away"], 0.05)
    leader = led(full)
    away = next(node for node in full if node is not leader)
    away.stop()
    index = write(leader, "INSERT INTO t VALUES('%s')" % SECRET, "UPDATE t SET x = 1")
    ask(leader, "POST", "/db/history/forget")

    def oldest(node):
        return min(int(name[:-4]) for name in os.listdir(os.path.join(node.data_dir, "consensus")) if name.endswith(".log"))
    c.stays("both logs keep what the other full node lacks", 4, lambda: max(oldest(leader), oldest(witness)) <= index)
    leader.kill_tree()
    away.start()
    c.check(wait_for("it leads", LONG, lambda: query(away, "SELECT x FROM t"), 0.1) == [(1,)], "it has the write from the witness")
    leader.start()
    for node in full:
        becomes_clean(c, node)
    wait_for("the witness has dropped it, too", LONG, lambda: oldest(witness) > index, 0.1)


def writes_go_on_meanwhile(c):
    """Entries behind the command's own lie in the same segment of the log. No timer brings their checkpoint."""
    node = c.node("n1", "-raft-snap-int", "1h", "-raft-snap", "100000000", "-raft-snap-wal-size", "0")
    node.wait_ready()
    write(node, "CREATE TABLE t(x)", "CREATE TABLE kept(x)", ["INSERT INTO t VALUES(?)", SECRET], "DELETE FROM t")
    stop = threading.Event()

    def trickle():
        while not stop.wait(0.002):
            execute(node, "INSERT INTO kept VALUES(1)")

    def forget():
        try:
            code, out, err = rqctl(c, node, "--yes", "history", "forget")
            c.check(code == 0, "rqctl history forget: %s %s" % (out, err))
            wait_for("the log's purge", LONG, lambda: "The log entries from before the history was erased" in node.log(), 0.2)
        finally:
            stop.set()

    c.at_once([(trickle,), (forget,)])
    becomes_clean(c, node)


TESTS = [all_nodes_forget, writes_go_on_meanwhile, a_start_finishes_it, the_past_ages_without_writes, free_pages_beside_writes, a_member_stays_away,
         the_only_copy_stays, a_witness_keeps_the_second_copy]


def main():
    parser = cases.arguments(__doc__)
    parser.add_argument("--seed", type=int, default=1)
    args = parser.parse_args()
    args.flag += ["-raft-snap-int", "200ms"]
    return cases.main(TESTS, cases.Case, args)


if __name__ == "__main__":
    sys.exit(main())
