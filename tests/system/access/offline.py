#!/usr/bin/env python3
"""How long a read replica that restarts without its leader still accepts tokens (-access-staleness)."""

import os
import pathlib
import struct
import sys

sys.path.insert(0, os.path.join(os.path.dirname(os.path.abspath(__file__)), ".."))
import cases
from access import harness
from cluster_nodes import ask, wait_for
from replication.clocks import another_clock

LONG = 90.0
HOUR = 3600


class Site:
    """A replica whose leader has stopped."""

    def __init__(self, c, staleness):
        admin = harness.started(c)
        self.clock = another_clock(c)
        admin.member("alice", harness.grant("select"))
        self.user = admin.using(harness.bearer(admin.new_token("alice", "720h")["token"]))
        self.node = harness.add_node(c, "r1", "-raft-non-voter", "-join", admin.node.raft_address(), "-access-staleness", staleness)
        self.command = self.node.command
        self.path = pathlib.Path(self.node.data_dir, "gateway/allowance")
        wait_for("the token works", LONG, self.accepts)
        wait_for("the allowance is stored", LONG, lambda: self.path.exists() and self.path.stat().st_size > 0)
        wait_for("the log is known to be committed that far", LONG, self.would_replay_the_token)
        admin.node.stop()

    def would_replay_the_token(self):
        """A crash may cost the last second of the log: docs/internals/disk-format-consensus.md#hardstate"""
        slots = pathlib.Path(self.node.data_dir, "consensus/hardstate").read_bytes()
        return max(struct.unpack_from("<Q", slots, at + 32)[0] for at in (0, 4096)) >= struct.unpack_from("<Q", self.path.read_bytes(), 16)[0]

    def accepts(self):
        return self.user.on(self.node).request("GET", "/db/query?level=none&q=SELECT+1").status == 200

    def left(self):
        """In seconds: docs/internals/disk-format.md#the-allowance"""
        return struct.unpack_from("<Q", self.path.read_bytes(), 40)[0] / 1e6

    def restart(self, clock_ahead=0, staleness=None, end=None):
        (end or self.node.stop)()
        self.node.command = ["env", "LD_PRELOAD=" + self.clock, "ASAN_OPTIONS=verify_asan_link_order=0", f"CLOCK_AHEAD={clock_ahead}", *self.command]
        if staleness:
            self.node.command[self.node.command.index("-access-staleness") + 1] = staleness
        self.node.start()
        wait_for("the node is up", LONG, lambda: ask(self.node, "GET", "/readyz?noleader").get("X-Rq-Role") == "replica")

    def is_refusing(self):
        wait_for("the node is not ready", LONG, lambda: b"-access-staleness" in ask(self.node, "GET", "/readyz?local").body)
        return not self.accepts()


def downtime_counts_by_the_clock(c):
    site = Site(c, "10h")
    site.restart(clock_ahead=9 * HOUR)
    wait_for("the token works", LONG, site.accepts)
    c.check(0 < site.left() < HOUR, f"nine hours are gone: {site.left()}")
    site.restart(clock_ahead=11 * HOUR)
    c.check(site.is_refusing(), "after eleven hours, tokens are refused")
    site.restart(clock_ahead=-HOUR)
    c.check(site.is_refusing(), "setting the clock back does not help")


def nothing_refills_it(c):
    site = Site(c, "10h")
    for name, changes in (("a crash", {"end": site.node.kill_tree}), ("a clock that went back", {"clock_ahead": -1000 * HOUR}),
                          ("a higher setting", {"staleness": "720h"})):
        before = site.left()
        site.restart(**changes)
        c.check(9 * HOUR < site.left() <= before - 2, f"{name} costs a lease: {before}, then {site.left()}")
    wait_for("the token works", LONG, site.accepts)

    def damage():
        site.node.stop()
        site.path.write_bytes(site.path.read_bytes()[:40] + b"\xff" + bytes(11))
    site.restart(end=damage)
    c.check(site.is_refusing(), "a damaged file allows nothing")


def uptime_counts_without_a_clock(c):
    site = Site(c, "12s")
    site.restart(clock_ahead=-1000 * HOUR)
    wait_for("the allowance runs out", LONG, lambda: site.left() == 0)
    site.restart(clock_ahead=-2000 * HOUR)
    c.check(site.is_refusing(), "and stays used up")


TESTS = [downtime_counts_by_the_clock, nothing_refills_it, uptime_counts_without_a_clock]

if __name__ == "__main__":
    sys.exit(cases.main(TESTS, cases.Case, cases.arguments(__doc__).parse_args()))
