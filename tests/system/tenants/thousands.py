#!/usr/bin/env python3
"""More databases and owners than version 0.5 allowed, through every operation that covers all of them."""

import os
import pathlib
import subprocess
import sys
from concurrent.futures import ThreadPoolExecutor

sys.path.insert(0, os.path.join(os.path.dirname(os.path.abspath(__file__)), ".."))
import cases
from access import harness
from cluster_nodes import wait_for

LONG = 3600


def for_each(action, items):
    with ThreadPoolExecutor(8) as pool:
        return list(pool.map(action, items))


def rqctl(c, node, *words):
    credentials = {"RQLITE_HOST": f"http://{harness.ADMIN}@{node.address()}", "RQSQL_PASSWORD": harness.ADMIN_PASSWORD}
    done = subprocess.run([pathlib.Path(c.args.rqd).with_name("rqctl"), *words], env={**os.environ, **credentials},
                          capture_output=True, text=True, timeout=LONG, check=False)
    c.need(done.returncode == 0, f"rqctl {words}: {done.stderr[-500:]}")


def listed(caller):
    return sorted(d["name"] for d in caller.json("GET", "/databases")["databases"])


def check_listings(c, admin, owners):
    """A user with grants in 256 databases or more gets its listing from the whole catalog."""
    names = sorted(owners)
    c.check(listed(admin) == ["default", *names], "the administrator sees all")
    c.check(listed(owners[names[-1]]) == names[-1:], "an owner sees its own")
    for count in (255, 256):
        reader = admin.member(f"reader{count}", *(harness.grant("select", name) for name in names[:count]))
        c.check(listed(reader) == names[:count], f"a user with {count} grants sees these")
        c.check(len(reader.json("GET", "/access/me")["grants"]) == count, "also in /access/me")


def check_data(c, node, owners, when):
    found = for_each(lambda name: owners[name].on(node).within(name).rows("SELECT v FROM t"), owners)
    c.check(found == [[(name,)] for name in owners], f"each owner reads its row {when}")


def every_operation_on_all(c):
    def create(name):
        owner = admin.using(harness.bearer(admin.json("PUT", "/databases/" + name, {"owner": name})["owner"]["token"]))
        owner.within(name).sql("CREATE TABLE t(v)", ["INSERT INTO t VALUES(?)", name])
        return name, owner

    admin = harness.started(c)
    node = admin.node
    owners = dict(for_each(create, (f"shop-{i:058}" for i in range(c.args.databases))))
    some = dict(list(owners.items())[::-20])
    check_listings(c, admin, owners)
    export = admin.json("GET", "/access/export")
    admin.json("POST", "/access/import", export)
    c.check(admin.json("GET", "/access/export") == export, "importing the export changes nothing")

    admin.json("POST", "/db/history/forget")
    check_data(c, node, some, "while the histories are erased")
    directories = list(pathlib.Path(node.data_dir, "store", "databases").iterdir())
    wait_for("all histories to be erased", LONG, lambda: all((d / "forgotten").exists() for d in directories), 1)

    archive = os.path.join(node.work_dir, "all.tar")
    rqctl(c, node, "backup", "--all", archive)
    node.kill_tree()
    node.start()
    node.wait_ready(LONG)
    check_data(c, node, some, "after a crash")
    node.stop()

    copy = harness.started(c)
    rqctl(c, copy.node, "load", "--all", archive, "--yes")
    check_data(c, copy.node, owners, "in the restored cluster")


def databases_that_close_together_return_their_memory(c):
    admin = harness.started(c)
    names = [f"shop-{i}" for i in range(240)]    # all stay open
    before = admin.node.pss_kib()
    for name in names:
        admin.json("PUT", "/databases/" + name)
    for name in names:
        admin.within(name).sql("CREATE TABLE t(v)")
    admin.json("POST", "/db/history/forget")    # uses all at the same moment
    grown = admin.node.pss_kib() - before
    c.check(grown > 32 * 1024, f"open databases take memory: {grown} KiB")
    wait_for("all databases to close", 120, lambda: admin.json("GET", "/status?key=store.databases")["open"] == 0, 1)
    wait_for("their memory to be returned", 10, lambda: admin.node.pss_kib() - before < grown / 2)


if __name__ == "__main__":
    parser = cases.arguments(__doc__)
    parser.add_argument("--databases", type=int, default=1100, help="at least 256")
    sys.exit(cases.main([every_operation_on_all, databases_that_close_together_return_their_memory], cases.Case, parser.parse_args()))
