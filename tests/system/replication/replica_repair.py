#!/usr/bin/env python3
"""A read replica becomes a voter if the voters need its database, and only then."""

import os
import shutil
import sys
from pathlib import Path

sys.path.insert(0, os.path.join(os.path.dirname(os.path.abspath(__file__)), ".."))
import cases
from cluster_nodes import PATIENT, ask, execute, led, query, wait_for
from replication import snapshots
from replication.demotion import demoted, voters
from replication.obstacles import SOON, fragile, restarts, same_rows, writes_go_on

SHOP = "/databases/shop"


def with_replica(c, count, flags):
    nodes = list(c.started(count, flags))
    replica = c.node("r1", *flags, "-join", nodes[0].raft_address(), "-raft-non-voter")
    replica.wait_ready(SOON)
    ask(replica, "PUT", SHOP)
    execute(replica, "CREATE TABLE s AS SELECT 1 AS v", base=SHOP)
    return nodes, replica


def only_the_replica_can_apply_a_write(c):
    for count, base in ((1, ""), (3, SHOP)):
        nodes, replica = with_replica(c, count, fragile(c))
        execute(replica, "CREATE TABLE t(v)")
        execute(replica, "CREATE TABLE u AS SELECT " + " + ".join(f"fragile('{n.mark}')" for n in nodes), base=base)
        for node in nodes:
            rows = wait_for("the repair of " + node.node_id, SOON, lambda n=node, b=base: query(n, "SELECT * FROM u", "none", base=b), 0.2)
            c.check(rows == [(count,)], f"{node.node_id} has {rows}")
        c.check("r1" in voters(replica), "the replica was promoted")
        demoted(nodes[0], "r1")
        writes_go_on(c, nodes[0], 1)
        same_rows(c, [*nodes, replica], [1], "after the demotion")
        c.end(False)
        c.nodes.clear()


def the_replica_is_merely_faster(c):
    nodes, replica = with_replica(c, 3, [*fragile(c), *PATIENT])
    execute(replica, "CREATE TABLE t(v)")
    leader = led(nodes)
    gate = Path(leader.work_dir, "gate")
    for node in (leader, replica):
        Path(f"{gate}.{node.mark}").touch()
    execute(replica, f"INSERT INTO t VALUES(fragile('hold {gate}') * fragile('{leader.mark}'))")
    wait_for("the leader is stuck", SOON, lambda: restarts(leader) >= 2)
    c.check(ask(leader, "POST", "/db/execute?timeout=3s", ["DELETE FROM t WHERE 0"], timeout=SOON).status != 200, "writes wait")
    for node in nodes:
        Path(f"{gate}.{node.mark}").touch()
    same_rows(c, nodes, [1], "the write stands")
    c.check("r1" not in voters(leader), "the replica keeps its role")


def the_only_voter_loses_its_database(c):
    (voter,), replica = with_replica(c, 1, snapshots.SMALL)
    execute(voter, snapshots.TABLE)
    snapshots.leave_behind(c, [voter, replica], 5)
    rows = query(replica, "SELECT * FROM t", "strong")
    c.check(voter.stop() == 0, "a clean stop")
    shutil.rmtree(Path(voter.data_dir, "store"))
    voter.start()
    voter.wait_ready(SOON)
    c.check(rows and query(voter, "SELECT * FROM t") == rows, "the default database is complete")
    c.check("r1" in voters(voter), "the replica was promoted")
    replica.kill_tree()
    replica.start()     # still with -raft-non-voter
    replica.wait_ready(SOON)
    execute(led([voter, replica]), "INSERT INTO s VALUES(2)", base=SHOP)
    c.check(query(voter, "SELECT v FROM s", "strong", base=SHOP) == [(1,), (2,)], "so is the named one")


if __name__ == "__main__":
    sys.exit(cases.main([only_the_replica_can_apply_a_write, the_replica_is_merely_faster, the_only_voter_loses_its_database],
                        cases.Case, cases.arguments(__doc__).parse_args()))
