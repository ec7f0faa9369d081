#!/usr/bin/env python3
"""Read replicas behind long, thin and broken links (slow_link.py)."""

import base64
import contextlib
import json
import os
import re
import sys
import time

sys.path.insert(0, os.path.join(os.path.dirname(os.path.abspath(__file__)), ".."))
import cases
from cluster_nodes import Refused, ask, execute, led, query, state_of, wait_for
from replication.snapshots import SMALL, first_index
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


SENDING = 'Sending a snapshot to node "%s"'


def leader_without_its_first_entries(c, megabytes):
    leader = leader_with_table(c, *SMALL)
    execute(leader, "CREATE TABLE big(v)", "CREATE TABLE filler(v)", *["INSERT INTO big VALUES(randomblob(1000000))"] * megabytes)

    def has_dropped():
        execute(leader, ["REPLACE INTO filler(rowid, v) VALUES(1, ?)", "x" * 300_000])
        return first_index(leader) > 1
    wait_for("the log is compacted", LONG, has_dropped)
    return leader


def thin_replicas_block_no_other_snapshot(c):
    leader = leader_without_its_first_entries(c, 12)
    with contextlib.ExitStack() as stack:
        links = [stack.enter_context(SlowLink(bytes_per_s=32_000)) for _ in range(4)]       # six minutes for a copy
        for i, link in enumerate(links):
            link.replica(c, "thin%d" % i, [leader])
        wait_for("all are copying", LONG, lambda: all(link.carried > 50_000 for link in links))
        for name, flags in (("near", ["-raft-non-voter"]), ("voter", [])):
            wait_rows(c.node(name, "-join", leader.raft_address(), *flags), 0)
        c.check(leader.log().count("is postponed") == 1, "only one thin replica lost its slot")


def a_snapshot_continues_after_a_long_outage(c):
    leader = leader_without_its_first_entries(c, 4)
    with SlowLink(round_trip_ms=100, bytes_per_s=4 * THIN) as link:
        replica = link.replica(c, "r1", [leader])
        rows = 0
        for carried, seconds in ((1_000_000, 2), (2_500_000, c.args.outage)):
            wait_for("the copy is under way", LONG, lambda carried=carried: link.carried > carried)
            link.cut()
            for _ in range(2 * seconds):
                execute(leader, random_row(4))
                rows += 1
                time.sleep(0.5)
            link.heal(new_address=True)
        wait_rows(replica, rows)
        c.check(leader.log().count(SENDING % "r1") == 1, "one snapshot was enough")
        c.check(link.carried < 6_500_000, "4 MB and two outages cost %d bytes" % link.carried)


def a_snapshot_crosses_a_very_thin_link_once(c):
    leader = leader_without_its_first_entries(c, 2)
    with SlowLink(round_trip_ms=600, bytes_per_s=32_000) as link:       # a chunk takes 8 s
        replica = link.replica(c, "r1", [leader])
        wait_for("the first chunk", LONG, lambda: link.carried > 330_000)
        link.bytes_per_s = 0
        wait_rows(replica, 0)
        c.check(link.carried < 2_400_000, "2 MB cost %d bytes" % link.carried)
        c.check(replica.log().count("Receiving a snapshot") <= 2, "the offer was repeated")


TESTS = [a_replica_catches_up_after_outages, a_large_write_crosses_a_thin_link_once, a_large_forward_adds_no_barriers,
         a_strict_read_never_misses_an_old_write, a_strict_read_needs_no_leader_within_its_bound, a_distant_replica_serves_every_request,
         a_metered_replica_stays_a_healthy_member, thin_replicas_block_no_other_snapshot, a_snapshot_continues_after_a_long_outage,
         a_snapshot_crosses_a_very_thin_link_once]

if __name__ == "__main__":
    parser = cases.arguments(__doc__)
    parser.add_argument("--outage", type=int, default=5, help="seconds of the longest outage during a snapshot")
    sys.exit(cases.main(TESTS, cases.Case, parser.parse_args()))
