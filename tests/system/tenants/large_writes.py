#!/usr/bin/env python3
"""One tenant's large write fails alone: by its size limit, alike on all nodes, or because no disk has space for it."""

import base64
import concurrent.futures
import json
import os
import re
import subprocess
import sys
import tempfile

sys.path.insert(0, os.path.join(os.path.dirname(os.path.abspath(__file__)), ".."))
import cases
import rqproxy
from cluster_net import mounts_missing
from cluster_nodes import PATIENT, led, wait_for
from durability.full_disk_purge import Case
from http_api.base_urls import Base, refusal, started
from http_api.lifecycle import made

LONG, MIB = 60.0, 1 << 20
BUDGET = 4 * MIB + 16 * MIB
TOO_LARGE = "4 times the database's size limit"


def numbers(count):
    return "(WITH RECURSIVE n(i) AS (SELECT 1 UNION ALL SELECT i + 1 FROM n WHERE i < %d) SELECT i FROM n)" % count


def blobs(mib):
    return "INSERT INTO t(v) SELECT zeroblob(%d) FROM %s" % (MIB, numbers(mib))


def run(b, *statements, params=""):
    response = b.ask("POST", "/db/execute?" + params, list(statements))
    return response.body.decode() if response.status != 200 or b'"error"' in response.body else ""


def set_limit(node, name, limit):
    Base(node).json("PUT", "/databases/%s/size-limit" % name, {"size_limit": limit})


WIDE = "printf('%.100000c', 'x') || i"
RUNAWAYS = {
    "rows": [blobs(30)],
    "one value": ["INSERT INTO t(v) VALUES(zeroblob(900000000))"],
    "a sort": ["INSERT INTO t(v) SELECT max(length(x)) FROM (SELECT %s AS x FROM %s) GROUP BY x LIMIT 1" % (WIDE, numbers(300))],
    "DISTINCT": ["INSERT INTO t(v) SELECT count(DISTINCT %s) FROM %s" % (WIDE, numbers(300))],
    "a deletion's subquery": ["DELETE FROM who WHERE name IN (SELECT %s FROM %s)" % (WIDE, numbers(300))],
    "a temporary table": ["CREATE TEMP TABLE big AS SELECT %s FROM %s" % (WIDE, numbers(300)), "SELECT 1"],
    "a trigger": ["CREATE TRIGGER g AFTER DELETE ON who BEGIN %s; END" % blobs(30), "DELETE FROM who"],
    "an index": ["INSERT INTO t(v) SELECT i FROM %s" % numbers(300), "CREATE INDEX x ON t(printf('%.100000c', 'x') || v)"],
    "a default": ["INSERT INTO t(v) SELECT i FROM %s" % numbers(300), "ALTER TABLE t ADD w DEFAULT '%s'" % ("x" * 100000),
                  "ALTER TABLE t ALTER COLUMN w TO w DEFAULT 1"],
    "repeated updates": ["INSERT INTO t(v) VALUES(zeroblob(500000))"] + ["UPDATE t SET v = zeroblob(500000)"] * 50,
    "FTS5": ["CREATE VIRTUAL TABLE f USING fts5(x)", "INSERT INTO f SELECT %s FROM %s" % (WIDE, numbers(300))],
    "FTS4": ["CREATE VIRTUAL TABLE f USING fts4(x)", "INSERT INTO f SELECT %s FROM %s" % (WIDE, numbers(300))],
    "an FTS5 rebuild": ["CREATE VIEW endless AS SELECT i, printf('%%.10000c', 'x') || i AS x FROM %s" % numbers(6000),
                        "CREATE VIRTUAL TABLE f USING fts5(x, content=endless, content_rowid=i)", "INSERT INTO f(f) VALUES('rebuild')"],
}


def every_kind_of_write_is_bounded(c):
    node = started(c)
    for number, (name, statements) in enumerate(RUNAWAYS.items()):
        b = made(node, "db%d" % number, size_limit=MIB)
        before = b.ask("GET", "/db/backup?fmt=sql").body
        c.check(TOO_LARGE in run(b, *statements, params="transaction"), name)
        c.check(TOO_LARGE in b.ask("POST", "/db/load", ";\n".join(statements) + ";").body.decode(), name + " in a load")
        c.check(b.ask("GET", "/db/backup?fmt=sql").body == before, name + " leaves nothing")
    b = made(node, "shop", size_limit=MIB)
    results = json.loads(b.ask("POST", "/db/execute?transaction=false", ["INSERT INTO t(v) VALUES(1)", "INSERT OR FAIL" + blobs(30)[6:], "INSERT INTO t(v) VALUES(2)"]).body)["results"]
    c.check(results[1].get("code") == "WRITE_TOO_LARGE" and b.values("SELECT v FROM t") == [1, 2], "the statement fails alone: %s" % results)
    c.check(node.log_says('too large for the size limit (database "shop")'), "the log names the database")
    c.check(TOO_LARGE in b.ask("POST", "/db/execute?queue&wait", [blobs(30)]).body.decode(), "a queued write")
    c.check(b"SQLITE_FULL" in b.pipeline(blobs(30), close=True).body, "libSQL")
    b.execute("CREATE TABLE u(v)", "CREATE TRIGGER g AFTER INSERT ON u BEGIN %s; END" % blobs(8))
    c.check(TOO_LARGE in b.ask("POST", "/db/load?table=u", "v\n1\n2\n3\n").body.decode() and not b.values("SELECT v FROM u"), "a load of rows")
    tx = "/db/tx/" + b.json("POST", "/db/tx", [blobs(12)])["transaction"]
    c.check(TOO_LARGE in b.ask("POST", tx, [blobs(12)]).body.decode(), "the steps of a transaction count together")
    c.check(b"error" not in b.ask("POST", tx + "/commit").body and b.values("SELECT count(*) FROM t") == [14], "its other steps can be committed")
    c.check(not run(made(node, "free"), blobs(30)) and not run(Base(node), blobs(30)), "databases without a limit")


def freed_temporary_space_does_not_count(c):
    b = made(started(c), "shop", size_limit=MIB)
    b.execute("INSERT INTO t(v) SELECT printf('%%.2000c', 'x') || i FROM %s" % numbers(200))
    c.check(not run(b, "UPDATE t SET v = v WHERE (SELECT count(DISTINCT o.v || t.id) FROM t AS o) > 0"), "a correlated DISTINCT")
    c.check(not run(b, "UPDATE t SET v = v WHERE (SELECT count(*) FROM (SELECT 1 FROM t AS o GROUP BY o.v || t.id)) > 0"), "a correlated sort")
    c.check(not run(b, "WITH RECURSIVE n(i, v) AS (SELECT 1, zeroblob(10000) UNION ALL SELECT i + 1, v FROM n WHERE i < 5000) "
                       "INSERT INTO t(v) SELECT count(*) FROM n"), "the queue of a recursive query")


def a_database_far_above_its_limit_can_be_maintained(c):
    node = started(c)
    b = made(node, "shop")
    b.execute("CREATE TABLE w(k PRIMARY KEY, v) WITHOUT ROWID", "INSERT INTO w SELECT printf('%%.800c', 'x') || i, i FROM %s" % numbers(30000),
              blobs(90), "DELETE FROM t")
    set_limit(node, "shop", MIB)
    for name, statements in (("an index", ["CREATE INDEX x ON w(v, k)", "DROP INDEX x"]),
                             ("a rebuild", ["CREATE TABLE n(k PRIMARY KEY, v) WITHOUT ROWID", "INSERT INTO n SELECT * FROM w", "DROP TABLE w", "ALTER TABLE n RENAME TO w"]),
                             ("DROP COLUMN", ["ALTER TABLE w DROP COLUMN v"])):
        problem = run(b, *statements, params="transaction&timeout=60s")
        c.check(not problem, name + ": " + problem)
    c.check(not run(b, "VACUUM"), "VACUUM")
    c.check(TOO_LARGE in run(b, "DELETE FROM w WHERE k IN (SELECT %s FROM %s)" % (WIDE, numbers(1500))), "it still has a budget")
    tx = b.json("POST", "/db/tx", ["DELETE FROM w WHERE k IN (SELECT k || '' FROM w)"])["transaction"]
    c.check(b"error" not in b.ask("POST", "/db/tx/%s/commit" % tx).body and b.values("SELECT count(*) FROM w") == [0], "a deletion in a transaction")


def all_nodes_count_the_same(c):
    """Values of falling sizes use up the rest of a budget, so the rows that fit show the count to the byte. One node applies
    the entries one by one, one restarts in between, and one gets all of them at once."""
    nodes = c.started(3, PATIENT)
    leader = led(nodes)
    restarted, late = (node for node in nodes if node is not leader)
    b = made(leader, "shop", size_limit=MIB)
    b.execute("CREATE VIRTUAL TABLE f5 USING fts5(x)", "CREATE VIRTUAL TABLE f4 USING fts4(x)", "CREATE TABLE fitted(round, bytes)", "CREATE INDEX x ON t(v)")
    late.stop()
    for number in range(6):
        for i in range(20):
            b.execute(*("INSERT INTO %s VALUES('word%d %d')" % (table, i, number) for table in ("f4", "f5")))
        if number == 2:
            restarted.stop()
            restarted.start()
            restarted.wait_ready(LONG)
        if number == 4:  # from here on, the budget follows from the records
            set_limit(leader, "shop", 0)
            b.execute(blobs(1), blobs(70).replace("INTO t(v)", "INTO who"), "DELETE FROM who")
            set_limit(leader, "shop", MIB // 2)
        work = ["CREATE TABLE p%d(v)" % number, "INSERT INTO f4(f4) VALUES('optimize')", "INSERT INTO f5(f5) VALUES('rebuild')",
                "INSERT INTO f4 SELECT x FROM f5 ORDER BY x LIMIT 30", "INSERT INTO t(v) SELECT DISTINCT x FROM f4 WHERE x MATCH 'word1*'"]
        rest = ["INSERT INTO p%d VALUES(zeroblob(%d))" % (number, 1 << bit) for bit in range(24, -1, -1)]
        script = [*work, "INSERT INTO p%d VALUES(zeroblob(%d))" % (number, 10 * MIB), *rest]
        c.check(TOO_LARGE in run(b, *script, params="transaction=false"), "round %d reaches the budget" % number)
        set_limit(leader, "shop", 0)
        b.execute("INSERT INTO fitted SELECT %d, length(v) FROM p%d" % (number, number), "DROP TABLE p%d" % number)
        set_limit(leader, "shop", MIB if number < 4 else MIB // 2)
    late.start()
    late.wait_ready(LONG)
    fitted = [Base(node, "shop").values("SELECT total(bytes) FROM fitted GROUP BY round") for node in nodes]
    c.check(fitted[0] == fitted[1] == fitted[2] and len(fitted[0]) == 6, "the same rows fit on all nodes: %s" % fitted)
    c.check(all(BUDGET - MIB < total < BUDGET for total in fitted[0][:4]) and min(fitted[0][4:]) > BUDGET, "the budgets: %s" % fitted[0])
    c.check(not any("diverged" in node.log() or "Receiving a snapshot" in node.log() for node in nodes), "no node was repaired")


def the_log_names_the_user(c):
    users = os.path.join(c.args.dir or tempfile.gettempdir(), "users-%d.json" % os.getpid())
    with open(users, "w", encoding="utf-8", opener=lambda path, flags: os.open(path, flags, 0o600)) as f:
        json.dump([{"username": "root", "password": "pw", "perms": ["all"]}, {"username": "*", "perms": ["ready"]}], f)
    node = c.node("n1", "-auth", users)
    node.wait_ready()
    os.remove(users)
    root = {"Authorization": "Basic " + base64.b64encode(b"root:pw").decode()}
    ctl = [os.path.join(os.path.dirname(c.args.rqd), "rqctl"), "-H", node.own_url(), "-u", "root"]
    for words in (["access", "enable"], ["database", "create", "shop", "--owner", "ann", "--size-limit", "1MiB"]):
        said = subprocess.run(ctl + words, env={**os.environ, "RQSQL_PASSWORD": "pw", "RQSQL_PROFILE": ""}, capture_output=True, text=True, check=True).stdout
    for user, headers in (("ann", {"Authorization": "Bearer " + said.split()[-1]}), ("root", root)):
        Base(node, "shop").ask("POST", "/db/execute", ["CREATE TABLE IF NOT EXISTS t(v)", blobs(30)], **headers)
        c.check(node.log_says('(database "shop", user "%s")' % user, 10), user)


def fill_disk(c, size_limit):
    """Returns the neighbor's failed writes."""
    nodes = c.on_small_disks(3)
    proxy = rqproxy.started(c, nodes)
    made(nodes[0], "ann", size_limit=size_limit)
    bob = made(nodes[0], "bob")
    index = bob.execute("INSERT INTO t(v) VALUES('tea')", params="raft_index")["raft_index"]
    for node in nodes:
        Base(node, "bob").values("SELECT 1")
    bob.execute("DELETE FROM t")
    for node in nodes:
        Base(node, "bob").values("SELECT 1")
        Base(node).ask("POST", "/snapshot")
    failures = []
    with concurrent.futures.ThreadPoolExecutor() as pool:
        large = pool.submit(Base(proxy, "ann").ask, "POST", "/db/execute?timeout=60s", [blobs(250)], Idempotency_Key="large")
        while not large.done():
            failures += filter(None, [run(bob, "INSERT INTO t(v) VALUES(1)")])
            Base(nodes[0]).ask("POST", "/snapshot")
            concurrent.futures.wait([large], 0.05)
    c.check(b"enough free disk" in large.result().body, "the write is skipped: %s" % large.result().body)
    again = Base(proxy, "ann").ask("POST", "/db/execute", [blobs(250)], Idempotency_Key="large")
    c.check(b"enough free disk" in again.body, "a retry gets that error: %s" % again.body)
    load = Base(proxy, "ann").ask("POST", "/db/load", blobs(250) + ";")
    c.check(refusal(load) == (503, "WRITE_SKIPPED"), "a load is skipped: %s %s" % (refusal(load), load.body))
    wait_for("writes", LONG, lambda: not run(bob, "INSERT INTO t(v) VALUES(1)"), 0.2)
    for node in nodes:
        Base(node, "ann").values("SELECT 1")
        c.check(node.log().count('none can apply it (database "ann")') == 2, "neither was sent again, and the log names the database")
        past = Base(node, "bob").ask("POST", "/db/query?level=none&as_of=%d" % index, ["SELECT v FROM t"])
        c.check(b"tea" in past.body, "the neighbor has its history: %s" % past.body)
    return failures


def a_full_disk_without_a_limit(c):
    fill_disk(c, 0)


def a_full_disk_below_a_large_limit(c):
    failures = fill_disk(c, 1 << 30)
    c.check(not failures, "the neighbor's writes succeed: %s" % failures[:3])


def a_full_disk_by_journals(c):
    """The budget doesn't count deletions, but each one saves its pages for the savepoint."""
    node, = c.on_small_disks(1)
    ann, bob = made(node, "ann", size_limit=8 * MIB), made(node, "bob")
    ann.execute("INSERT INTO t(v) SELECT zeroblob(50) FROM %s" % numbers(110000))
    script = [sql for i in range(60) for sql in ("SAVEPOINT s%d" % i, "DELETE FROM t WHERE id %% 64 = %d" % i)] + ["RELEASE s0"]
    for path in ("/db/tx", "/db/execute?timeout=60s"):
        with concurrent.futures.ThreadPoolExecutor() as pool:
            large, problems = pool.submit(ann.ask, "POST", path, script), []
            while not large.done():
                problems += filter(None, [run(bob, "INSERT INTO t(v) VALUES(1)")])
        c.check(re.search(b"free disk|rolled back", large.result().body), "%s fails: %s" % (path, large.result().body[-160:]))
        c.check(not problems, "the neighbor's writes succeed during %s: %s" % (path, problems[:3]))


TESTS = [every_kind_of_write_is_bounded, freed_temporary_space_does_not_count, a_database_far_above_its_limit_can_be_maintained,
         all_nodes_count_the_same, the_log_names_the_user, a_full_disk_without_a_limit, a_full_disk_below_a_large_limit,
         a_full_disk_by_journals]

if __name__ == "__main__":
    sys.exit(cases.main(TESTS, Case, cases.arguments(__doc__).parse_args(), lambda test: mounts_missing() if "full_disk" in test.__name__ else None))
