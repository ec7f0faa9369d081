#!/usr/bin/env python3
"""Read replicas behind long, thin and broken links (slow_link.py)."""

import base64
import json
import os
import re
import sys
import time

sys.path.insert(0, os.path.join(os.path.dirname(os.path.abspath(__file__)), ".."))
import cases
from cluster_nodes import Refused, ask, execute, led, query, state_of, wait_for
from slow_link import SlowLink

LONG = 90.0
THIN = 125_000      # bytes a second: 1 Mbit/s
STRICT = "freshness=1s&freshness_strict&timeout=1s"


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


def random_row(size):
    return ["INSERT INTO t(v) VALUES(?)", base64.b64encode(os.urandom(size * 3 // 4)).decode()]


def ready_replica(c, link, members, *flags):
    replica = link.replica(c, "r1", members, *flags)
    replica.wait_ready(LONG)
    wait_rows(replica, 0)
    return replica


def a_large_write_crosses_a_thin_link_once(c):
    leader = leader_with_table(c)
    with SlowLink(round_trip_ms=100, bytes_per_s=THIN) as link:
        replica = ready_replica(c, link, [leader])
        before = link.carried
        execute(leader, random_row(500_000))
        execute(leader, random_row(4))
        wait_rows(replica, 2)
        c.check(link.carried - before < 650_000, "500 kB cost %d bytes" % (link.carried - before))


def a_large_forward_adds_no_barriers(c):
    leader = leader_with_table(c)
    with SlowLink(round_trip_ms=100, bytes_per_s=THIN) as link:
        replica = ready_replica(c, link, [leader])
        before, first = link.carried, int(state_of(leader)["last_log_index"])
        execute(replica, random_row(300_000), params="timeout=60s")
        added = int(state_of(leader)["last_log_index"]) - first
        c.check(added <= 2, "the write added %d entries" % added)      # a comparison may add one
        c.check(link.carried - before < 800_000, "300 kB there and back cost %d bytes" % (link.carried - before))


def strict_count(node):
    """The number of rows, or None if the read is refused."""
    try:
        return query(node, "SELECT count(*) FROM t", "none", STRICT)[0][0]
    except Refused:
        return None


def a_strict_read_never_misses_an_old_write(c):
    leader = leader_with_table(c)
    with SlowLink(round_trip_ms=40, bytes_per_s=THIN) as link:
        replica = ready_replica(c, link, [leader])
        execute(leader, random_row(1_000_000))
        time.sleep(2.0)     # longer than the freshness bound
        counts = set()
        wait_for("a strict read succeeds", LONG, lambda: counts.add(strict_count(replica)) or counts != {None})
        c.check(counts - {None} == {1}, "strict reads saw %s rows" % counts)


def a_strict_read_needs_no_leader_within_its_bound(c):
    leader = leader_with_table(c)
    with SlowLink() as link:
        replica = ready_replica(c, link, [leader])
        wait_for("a strict read", LONG, lambda: strict_count(replica) == 0)
        link.cut()
        wait_for("a stale read is refused", LONG, lambda: strict_count(replica) is None)
        c.check(query(replica, "SELECT count(*) FROM t", "none", "freshness=1h&freshness_strict") == [(0,)], "a wide bound is served offline")


def a_distant_replica_serves_every_request(c):
    leader = leader_with_table(c)
    with SlowLink(round_trip_ms=600, bytes_per_s=THIN) as link:
        replica = ready_replica(c, link, [leader])

        def read(level, least):
            c.check(query(replica, "SELECT count(*) FROM t", level, "timeout=60s")[0][0] >= least, "a %s read at %d ms" % (level, link.round_trip_ms))

        for rows, link.round_trip_ms in ((2, 600), (4, 2000)):
            execute(replica, random_row(4), params="timeout=60s")
            execute(leader, random_row(400_000))        # the reads find the link busy
            c.at_once([(read, level, rows) for level in ("weak", "linearizable", "strong")])


def a_metered_replica_stays_a_healthy_member(c):
    voters = list(c.started(3))
    execute(voters[0], "CREATE TABLE t(id INTEGER PRIMARY KEY, v)")
    with SlowLink(round_trip_ms=40) as link:
        replica = ready_replica(c, link, voters, "-raft-contact-interval", "10m")
        wait_for("heartbeats pause for 3 s", LONG, lambda: re.fullmatch(r"[3-9](\.\d+)?s", state_of(replica)["last_contact"]), 0.2)
        c.check(ask(replica, "GET", "/readyz").status == 200, "it is ready while the leader is silent")
        members = json.loads(ask(led(voters), "GET", "/nodes?ver=2&nonvoters").body)["nodes"]
        c.check(all(m["reachable"] for m in members), "the leader counts it as reachable: %s" % members)
        execute(led(voters), random_row(4))
        wait_rows(replica, 1)
        execute(replica, random_row(4))
        c.check(query(replica, "SELECT count(*) FROM t", "linearizable") == [(2,)], "it writes and reads")

        gone = led(voters)
        gone.kill_tree()
        execute(led([v for v in voters if v is not gone]), random_row(4))
        wait_rows(replica, 3)


TESTS = [a_replica_catches_up_after_outages, a_large_write_crosses_a_thin_link_once, a_large_forward_adds_no_barriers,
         a_strict_read_never_misses_an_old_write, a_strict_read_needs_no_leader_within_its_bound, a_distant_replica_serves_every_request,
         a_metered_replica_stays_a_healthy_member]

if __name__ == "__main__":
    sys.exit(cases.main(TESTS, cases.Case, cases.arguments(__doc__).parse_args()))
