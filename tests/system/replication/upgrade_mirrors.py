#!/usr/bin/env python3
"""Mirrors and nodes of version 0.6 work with current ones, and their updates stay incremental."""

import os
import random
import sys

sys.path.insert(0, os.path.join(os.path.dirname(os.path.abspath(__file__)), ".."))
import cases
from backup import documents, mirror_devices
from backup.mirror import LONG
from cluster_nodes import ask
from replication.upgrade import RELEASED, build_released
from rqnode import Node

ROWS = 20_000               # 1,100 pages
UPDATE_BYTES = 100_000      # for a few writes and a comparison. A copy takes 1.6 MB, or 4.5 MB without compression
COMPARISON_BYTES = 4000     # a request with the checksums of all pages is larger
BASE = "/databases/shop"


def old(program):
    return os.path.join(build_released(RELEASED["0.6"]), program)


def loaded_node(c, rqd):
    node = Node(rqd, c.args.dir, c.args.flag, prefix=mirror_devices.FEW_FILES)
    c.nodes.append(node)
    node.start()
    node.wait_ready()
    ask(node, "PUT", BASE)
    documents.load(node, ROWS, BASE)
    return node


def restart(node, rqd):
    node.stop()
    node.command[node.command.index(node.binary)] = node.binary = rqd
    node.start()
    node.wait_ready(LONG)


def stays_incremental(c, device, node, what, event):
    before = device.link.carried
    event()
    device.wait(documents.scatter(node, random.Random(what), 2, ROWS, base=BASE))
    c.at_most(device.link.carried - before, UPDATE_BYTES, "bytes after " + what)
    c.is_equal(device, node)


def follows(c, rqd, rqctl):
    node, rng = loaded_node(c, rqd), random.Random(1)
    device = c.device([node], database="shop", rqctl=rqctl)
    device.catch_up(documents.insert(node, rng, base=BASE))
    c.is_equal(device, node)
    device.wait(documents.insert(node, rng, base=BASE))
    before = len(device.requests)
    for _ in range(10):
        device.wait(documents.insert(node, rng, base=BASE))
    c.at_most(max(device.requests[before:]), COMPARISON_BYTES, "the largest request while it follows")
    stays_incremental(c, device, node, "the database was closed", lambda: c.close_database(node))
    stays_incremental(c, device, node, "a restart of the node", lambda: restart(node, rqd))
    documents.write(node, "DELETE FROM doc WHERE id % 2 = 0", base=BASE)
    ask(node, "POST", BASE + "/db/execute", ["VACUUM"])
    device.wait(documents.insert(node, rng, base=BASE))
    c.is_equal(device, node)


def an_old_mirror_follows_a_new_node(c):
    follows(c, c.args.rqd, old("rqctl"))


def a_new_mirror_follows_an_old_node(c):
    follows(c, old("rqd"), None)


def mirrors_take_over_each_others_files(c):
    for rqd in (c.args.rqd, old("rqd")):
        node = loaded_node(c, rqd)
        device = c.device([node], database="shop")
        new = device.rqctl
        device.catch_up(documents.insert(node, random.Random(2), base=BASE))
        for what, rqctl in (("a downgrade of the mirror", old("rqctl")), ("an upgrade of the mirror", new)):
            device.kill()
            device.rqctl = rqctl
            documents.insert(node, random.Random(3), base=BASE)
            stays_incremental(c, device, node, what, device.start)


def partial_files_outlive_a_downgrade(c):
    """The old mirror ignores them and updates the file. The new one must not apply them to that file."""
    node = loaded_node(c, c.args.rqd)
    device = c.device([node], database="shop")
    new = device.rqctl
    for what in ("first copy", "catch-up"):
        index = documents.write(node, "UPDATE doc SET body = hex(randomblob(length(body) / 2))", base=BASE)
        device.link.stall_at = device.link.carried + 1_200_000
        device.start()
        c.need(not device.wait(index, or_stall=True), "the %s ended before it was interrupted" % what)
        for device.rqctl in (old("rqctl"), new):
            device.kill()
            device.link.cut()
            device.link.heal()
            device.catch_up(documents.write(node, "UPDATE doc SET revision = revision + 1 WHERE id % 100 = 0", base=BASE))
            c.is_equal(device, node)
        device.kill()


def a_node_is_upgraded_under_its_mirrors(c):
    node, rng = loaded_node(c, old("rqd")), random.Random(4)
    devices = [c.device([node], database="shop", rqctl=rqctl) for rqctl in (old("rqctl"), None)]
    index = documents.insert(node, rng, base=BASE)
    before = [device.catch_up(index) for device in devices]
    restart(node, c.args.rqd)
    index = documents.insert(node, rng, base=BASE)
    for device, carried in zip(devices, before):
        device.wait(index)
        c.at_most(device.link.carried - carried, UPDATE_BYTES, "bytes for the upgrade")
        c.is_equal(device, node)
    new = devices[1]
    carried = new.link.carried
    new.wait(documents.write(node, "UPDATE doc SET revision = revision + 1 WHERE id % 20 = 0", base=BASE))
    c.at_most(new.link.carried - carried, 2_000_000, "bytes for 4 MB of pages, which the new protocol compresses")


TESTS = [an_old_mirror_follows_a_new_node, a_new_mirror_follows_an_old_node, mirrors_take_over_each_others_files, partial_files_outlive_a_downgrade,
         a_node_is_upgraded_under_its_mirrors]

if __name__ == "__main__":
    sys.exit(cases.main(TESTS, mirror_devices.Case, mirror_devices.arguments(__doc__).parse_args(),
                        lambda _: None if build_released(RELEASED["0.6"]) else "this clone lacks the released commit"))
