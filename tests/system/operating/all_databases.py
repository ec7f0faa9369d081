#!/usr/bin/env python3
"""Metrics, the status and rqctl cover all databases, open or closed."""

import os
import re
import sys

sys.path.insert(0, os.path.join(os.path.dirname(os.path.abspath(__file__)), ".."))
import cases
from cli.databases import Tools
from cluster_nodes import wait_for
from http_api.base_urls import WRITE, Base, create, started
from rqnode import HANG
from rqproxy import Proxy

FILL = "WITH RECURSIVE n(i) AS (SELECT 1 UNION ALL SELECT i + 1 FROM n LIMIT %d) INSERT INTO t(v) SELECT randomblob(1000) FROM n"
COUNTERS = "rq_store_writes_total", "rq_store_write_errors_total", "rq_store_checkpoints_total", 'rq_stage_duration_seconds_count{stage="apply"}'
CHANGES = 'rq_disk_used_bytes{of="changes"}'


def metrics(node):
    lines = Base(node).ask("GET", "/metrics").body.decode().splitlines()
    return {name: float(value) for name, value in (line.rsplit(" ", 1) for line in lines if line.startswith("rq_"))}


def counters_never_fall(c):
    node = started(c)
    root, shop = Base(node), create(node, "shop")
    seen = [metrics(node)]
    shop.ask("POST", "/db/execute", [WRITE] * 10 + ["INSERT INTO missing VALUES(1)"])
    root.ask("POST", "/snapshot")
    wait_for("every counter to rise", HANG, lambda: all(metrics(node)[name] > seen[0][name] for name in COUNTERS))
    seen.append(metrics(node))
    writes = seen[1][COUNTERS[0]]
    c.check(writes >= seen[0][COUNTERS[0]] + 10 and root.json("GET", "/debug/vars")["db"]["executions"] == writes, "%d writes" % writes)
    is_open = root.json("GET", "/status")["store"]["databases"]["open"]
    root.json("DELETE", "/databases/shop")
    root.json("POST", "/databases/shop/purge")
    wait_for("it to close", HANG, lambda: seen.append(metrics(node)) or root.json("GET", "/status")["store"]["databases"]["open"] < is_open)
    seen.append(metrics(node))
    for name in COUNTERS:
        values = [one[name] for one in seen]
        c.check(values == sorted(values), "%s: %s" % (name, values))


def closed_databases_are_covered(c):
    node = started(c)
    t, root, shop = Tools(c, node), Base(node), create(node, "shop")
    for words in (["foreign-keys", "on"], ["--database", "shop", "foreign-keys", "off"]):
        t.expect(0, "", "rqctl", "--yes", *words)
    shop.ask("PUT", "/db/changes")
    shop.execute(FILL % 2000, "CREATE TABLE child(a REFERENCES t)")
    shop.execute("DELETE FROM t")   # Free pages count.

    def check():
        wait_for("the sizes", HANG, lambda: all(metrics(node).get(name, 0) > 2e6 for name in ("rq_database_size_bytes", "rq_changes_size_bytes", CHANGES)))
        c.check(root.json("GET", "/status")["store"]["dir_size"] > 4e6, "dir_size")
        shown = t.expect(0, "not enforced in shop. To enforce them, run rqctl --database shop foreign-keys on", "rqctl", "status")
        c.check(re.search(r"changes +\d\.\d MB", shown) and "most disk space is shop" in shown, shown)
        doctor = " ".join(t.run("rqd", "doctor", *node.command[1:])[1].split())
        c.check("not enforced in 1 database" in doctor, doctor)
    check()
    root.ask("POST", "/snapshot")
    node.stop()
    node.start()
    node.wait_ready(HANG)
    check()
    c.check(root.json("GET", "/status")["store"]["databases"]["open"] == 0, "monitoring has opened the database")
    listed = t.expect(0, "", "rqctl", "database", "list")
    c.check(re.search(r"default .* kB", listed), listed)
    t.expect(0, "--database NAME: shop", "rqctl", "history")
    c.check("--database NAME" not in t.run("rqctl", "--database", "shop", "history")[1], "a hint although the database was chosen")
    proxy = Proxy(c.args.rqd, [node], flags=["-database", "shop"])
    try:
        proxy.start()
        proxy.wait_ready(HANG)
        shown = t.expect(0, "not enforced. To enforce them", "rqctl", "status", host="http://" + proxy.address())
        c.check("changes" in shown and "most disk space" not in shown, "through its proxy: %s" % shown)
    finally:
        proxy.remove()
    root.json("DELETE", "/databases/shop")
    c.check("not enforced" not in t.run("rqctl", "status")[1], "a warning for a dropped database")


def caches_share_the_budget(c):
    node = started(c, "-cache-size", "8MiB")
    for name in "ab":
        create(node, name).execute(FILL % 6000)
        found = metrics(node)
        c.check(found["rq_cache_size_bytes"] < 1.1 * found["rq_cache_size_limit_bytes"] == 1.1 * 2**23, "%s: %d bytes" % (name, found["rq_cache_size_bytes"]))
        c.check(found["rq_cache_size_bytes"] > 6e6 if name == "a" else found["rq_cache_evictions_total"] > 0, "%s: one database may use the budget, and two share it" % name)
    c.check([Base(node, name).values("SELECT sum(length(v)) FROM t") for name in "ab"] == [[6e6]] * 2, "the rows")


def outcomes_do_not_depend_on_the_budget(c):
    small = started(c, "-cache-size", "1MiB")
    large = c.node("n2", "-join", small.raft_address())
    large.wait_ready(HANG)
    shop = create(small, "shop")
    for sql in (FILL % 2000, "CREATE INDEX i ON t(v)", "DELETE FROM t WHERE id % 3 = 0", "CREATE TABLE u AS SELECT group_concat(id), max(v) FROM t GROUP BY id % 7", "VACUUM"):
        shop.execute(sql)
    bases = shop, Base(large, "shop")
    found = [base.values("SELECT * FROM u") for base in bases]
    wait_for("equal outcomes", HANG, lambda: len({base.json("GET", "/status")["store"]["outcome_hash"] for base in bases}) == 1)
    c.check(found[0] == found[1] and metrics(small)["rq_cache_evictions_total"] > metrics(large)["rq_cache_evictions_total"], "the nodes differ, or none has evicted")


TESTS = [counters_never_fall, closed_databases_are_covered, caches_share_the_budget, outcomes_do_not_depend_on_the_budget]

if __name__ == "__main__":
    sys.exit(cases.main(TESTS, cases.Case, cases.arguments(__doc__).parse_args()))
