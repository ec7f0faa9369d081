#!/usr/bin/env python3
"""Change streams and mirrors of closed databases miss nothing when their node fails or installs a snapshot."""

import contextlib
import glob
import json
import os
import signal
import sqlite3
import subprocess
import sys

sys.path.insert(0, os.path.join(os.path.dirname(os.path.abspath(__file__)), ".."))
import cases
import rqproxy
from cluster_nodes import ask, execute, led, query, signal_all, wait_for
from replication import database_snapshots, snapshots
from replication.database_slots import LONG, for_each, next_value, subscribe

NAMES = ["d%d" % i for i in range(12)]


def base(name):
    return "/databases/" + name


def write_all(node, turn):
    for_each(NAMES, lambda name: execute(node, ["INSERT INTO t VALUES(?)", turn + name], base=base(name)))


def wait_until_some_are_closed(node):
    wait_for("closed databases", LONG, lambda: len(glob.glob(os.path.join(node.data_dir, "store/databases/*/closed"))) >= 3)


def crowded(c):
    """Three nodes that can keep few databases open, and a proxy."""
    nodes = []
    for name in ("n1", "n2", "n3"):
        nodes.append(c.node(name, *(["-join", nodes[0].raft_address()] if nodes else []), prefix=["prlimit", "--nofile=300"]))
        nodes[-1].wait_ready(LONG)
    proxy = rqproxy.started(c, nodes)
    execute(proxy, snapshots.TABLE)
    for name in NAMES:
        ask(proxy, "PUT", base(name))
        execute(proxy, "CREATE TABLE t(v)", base=base(name))
        ask(proxy, "PUT", base(name) + "/db/changes")
    return nodes, proxy


@contextlib.contextmanager
def mirrors(c, node):
    """Yields a function that waits until each mirror has the rows of the given turns."""
    paths = {name: os.path.join(node.work_dir, name + ".sqlite") for name in NAMES}
    rqctl = os.path.join(os.path.dirname(c.args.rqd), "rqctl")
    running = [subprocess.Popen([rqctl, "-H", "http://" + node.address() + base(name), "mirror", path],
                                stdout=subprocess.DEVNULL, stderr=subprocess.DEVNULL) for name, path in paths.items()]

    def rows(name):
        with contextlib.suppress(sqlite3.OperationalError), contextlib.closing(sqlite3.connect("file:%s?mode=ro" % paths[name], uri=True)) as db:
            return db.execute("SELECT v FROM t").fetchall()

    def expect(*turns):
        wait_for("the mirrors to have " + turns[-1], LONG, lambda: all(rows(name) == [(turn + name,) for turn in turns] for name in NAMES), 0.2)
    try:
        yield expect
    finally:
        for process in running:
            process.kill()
            process.wait()


def readers_follow_a_failover_through_the_proxy(c):
    nodes, proxy = crowded(c)
    serving, streams = proxy.at_one_node(nodes, lambda: [subscribe(proxy, base(name)) for name in NAMES])
    turns = ["before", "during", "after"]
    with mirrors(c, proxy) as expect_mirrored:
        for i, turn in enumerate(turns):
            if turn == "during":
                wait_until_some_are_closed(serving)
                serving.kill_tree()
            write_all(proxy, turn)
            c.check([next_value(stream) for stream in streams] == [turn + name for name in NAMES], "each stream has one change %s the failover" % turn)
            expect_mirrored(*turns[:i + 1])


def readers_notice_a_snapshot(c):
    nodes, proxy = crowded(c)
    away = next(node for node in nodes if node is not led(nodes))
    others = [node for node in nodes if node is not away]
    write_all(proxy, "before")
    for_each(NAMES, lambda name: query(away, "SELECT * FROM t", "linearizable", base=base(name)))
    position = snapshots.last_index(away) + 1

    def changes(name):
        return ask(away, "GET", "%s/db/changes?once&timeout=100ms&from=%d" % (base(name), position))
    with mirrors(c, away) as expect_mirrored:
        expect_mirrored("before")
        c.need({response.status for response in for_each(NAMES, changes)} == {200}, "the readers have all changes")
        wait_until_some_are_closed(away)
        store, = away.find("rq-store")
        signal_all([away.root_proc()], signal.SIGSTOP)  # so that it doesn't restart the service yet
        signal_all(away.find("rq-consensus"), signal.SIGKILL)
        write_all(led(others), "missed")
        c.drop_log(others)
        signal_all([away.root_proc()], signal.SIGCONT)
        expect_mirrored("before", "missed")
        c.need([process.pid for process in away.find("rq-store")] == [store.pid], "the store kept running")
        for name, response in zip(NAMES, for_each(NAMES, changes)):
            c.check(response.status == 410 and json.loads(response.body)["oldest"] > position, "%s reports the gap: %s" % (name, response.body))
        write_all(proxy, "after")
        expect_mirrored("before", "missed", "after")


TESTS = [readers_follow_a_failover_through_the_proxy, readers_notice_a_snapshot]

if __name__ == "__main__":
    sys.exit(cases.main(TESTS, database_snapshots.Case, cases.arguments(__doc__).parse_args()))
