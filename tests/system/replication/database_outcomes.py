#!/usr/bin/env python3
"""Write outcomes are compared in every database, without waiting for the comparison of rows."""

import os
import pathlib
import random
import sys
import tempfile
import time
from concurrent.futures import ThreadPoolExecutor

sys.path.insert(0, os.path.join(os.path.dirname(os.path.abspath(__file__)), ".."))
import cases
from cluster_nodes import PATIENT, led, wait_for
from http_api.base_urls import WRITE, Base
from http_api.lifecycle import made
from replication.bad_writes import fragile
from replication.divergence import LONG, equal_everywhere, set_aside, status_nodes


def a_last_write_differs_during_long_writes(c):
    with tempfile.TemporaryDirectory(prefix="rqtest-", dir=c.args.dir) as directory, ThreadPoolExecutor(8) as pool:
        cluster = c.started(3, [*PATIENT, *fragile(directory)])
        leader = led(cluster)
        victim = next(node for node in cluster if node is not leader)
        root, slow = Base(leader).fill(), made(leader, "slow")
        list(pool.map(lambda i: made(leader, "d%d" % i), range(c.args.databases)))
        shop = made(leader, "shop")
        number = root.json("GET", "/databases/shop")["id"]
        wait_for("all databases to be compared", LONG, lambda: equal_everywhere(cluster), 0.2)
        releases = [os.path.join(directory, b.name) for b in (root, slow)]
        try:
            for b, release in zip((root, slow), releases):
                pool.submit(b.execute, "INSERT INTO t(v) VALUES(fragile('hold %s'))" % release)
                wait_for("the long write", LONG, lambda path="%s.%s.running" % (release, victim.mark): os.path.exists(path))
            shop.execute(WRITE)
            index = shop.execute("DELETE FROM t WHERE fragile('not %s')" % victim.mark, params="raft_index")["raft_index"]
            began, seen = time.monotonic(), status_nodes(leader)[victim.node_id]
            c.check(seen["outcomes"] != "equal" or seen["outcomes_index"] < index, "the status claims too much: %s" % seen)
            wait_for("the detection", LONG, lambda: 'The database "shop" has diverged on this node: the outcomes' in victim.log())
            print("detected after %.1f s" % (time.monotonic() - began))
        finally:
            for path in ("%s.%s" % (release, node.mark) for release in releases for node in cluster):
                pathlib.Path(path).touch()
        wait_for("the quarantine", LONG, lambda: set_aside(victim, "databases", str(number)), 0.2)
        wait_for("the repair", 5 * LONG, lambda: equal_everywhere(cluster, index), 0.2)
        victim.wait_ready(LONG)
        c.check(Base(victim, "shop").values("SELECT count(*) FROM t") == [0], "the node has the majority's rows")
        c.check(sum(set_aside(node, "databases", str(number)) + set_aside(node) for node in cluster) == 1, "nothing else is quarantined")


def lifecycle_steps_and_restarts_are_no_difference(c):
    cluster, rng = c.started(3, PATIENT), random.Random(c.args.seed)
    leader = led(cluster)
    root, live = Base(leader).fill(), [made(leader, "first")]
    for i in range(4):
        down = rng.choice([node for node in cluster if node is not leader])
        (down.kill_tree if i % 2 else down.stop)()
        live += [made(leader, "new%d" % i), Base(leader, "fork%d" % i)]
        c.need(root.ask("POST", "/databases/%s/fork/fork%d" % (rng.choice([root, *live[:-1]]).name, i)).status == 201, "a fork")
        rng.choice([root, *live]).json("POST", "/db/load", root.ask("GET", "/db/backup").body)
        root.json("DELETE", live.pop(rng.randrange(len(live))).prefix)
        if i % 2:
            root.json("POST", "/db/history/forget")
        down.start()
        for b in rng.choices([root, *live], k=30):
            b.ask("POST", "/db/execute", ["INSERT OR ROLLBACK INTO t VALUES(1, random())"])
            index = b.execute(WRITE, params="raft_index")["raft_index"]
        down.wait_ready(LONG)
    nodes = [*cluster, c.node("n4", "-join", leader.raft_address())]
    nodes[-1].wait_ready(LONG)
    wait_for("all databases to be compared", LONG, lambda: equal_everywhere(nodes, index - 1), 0.2)
    for node in nodes:
        c.check(not any(words in node.log() for words in ("diverged", "other outcomes", "different outcomes")), node.node_id + " reports a difference")


if __name__ == "__main__":
    parser = cases.arguments(__doc__)
    parser.add_argument("--databases", type=int, default=70)
    parser.add_argument("--seed", type=int, default=1)
    sys.exit(cases.main([a_last_write_differs_during_long_writes, lifecycle_steps_and_restarts_are_no_difference], cases.Case, parser.parse_args()))
