#!/usr/bin/env python3
"""Read replicas behind long, thin and broken links (slow_link.py)."""

import os
import sys

sys.path.insert(0, os.path.join(os.path.dirname(os.path.abspath(__file__)), ".."))
import cases
from cluster_nodes import execute, query, wait_for
from slow_link import SlowLink

LONG = 90.0


def leader_with_table(c, *flags):
    leader = c.node("n1", *flags)
    leader.wait_ready()
    execute(leader, "CREATE TABLE t(id INTEGER PRIMARY KEY, v)")
    return leader


def wait_rows(node, count):
    wait_for("%d rows at %s" % (count, node.node_id), LONG, lambda: query(node, "SELECT count(*) FROM t", "none") == [(count,)], 0.05)


def a_replica_catches_up_after_outages(c):
    leader = leader_with_table(c)
    with SlowLink(round_trip_ms=40) as link:
        replica = link.replica(c, "r1", [leader])
        wait_rows(replica, 0)
        for rows, outage in enumerate((link.cut, link.stall)):
            outage()
            execute(leader, "INSERT INTO t(v) VALUES(1)")
            c.stays("nothing arrives during the outage", 0.5, lambda rows=rows: query(replica, "SELECT count(*) FROM t", "none") == [(rows,)])
            link.heal(new_address=True)
            wait_rows(replica, rows + 1)


TESTS = [a_replica_catches_up_after_outages]

if __name__ == "__main__":
    sys.exit(cases.main(TESTS, cases.Case, cases.arguments(__doc__).parse_args()))
