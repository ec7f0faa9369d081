#!/usr/bin/env python3
"""Clusters of versions 0.4 to 0.7 are upgraded node by node, while clients write and read every named database.

No request through rq-proxy may fail, and a direct request only while its own node restarts.
"""

import itertools
import os
import re
import sys
import time

sys.path.insert(0, os.path.join(os.path.dirname(os.path.abspath(__file__)), ".."))
import cases
import rqproxy
from access import harness
from access.credentials import Signer
from cluster_nodes import PATIENT, Cluster, ask, document, execute, query, state_of, wait_for, wait_links
from replication.divergence import compare_now, equal_everywhere, make_leader, set_aside, status_nodes, verdicts
from replication.graceful import Client
from replication.upgrade import RELEASED, WithHeaders, build_released, check_clients, manage, rows_of, upgrade

LONG = 120.0
BUSY = ("default", "shop", "blog", "fork")
IDLE = "archive"    # only the old version writes to it, until the upgrade is complete
# Version 0.5 misses the letter, and so must every node while one of that version is a member.
WRONG_IN_0_5 = (r"INSERT INTO matches VALUES('Ł' REGEXP '[A-Za-zÀ-ž\x{FE0F}\x{1F1E6}-\x{1F1FF}\x{1F300}-\x{1F5FF}\x{1F600}-\x{1F64F}"
                r"\x{1F680}-\x{1F6FF}\x{1F900}-\x{1F9FF}\x{1FA70}-\x{1FAFF}]')")
DIVERGENCE = re.compile(r"diverged|refuted|differs? from|(?:other|different) (?:outcomes|content)|Seeded with")


def old_cluster(c, version, with_users=False):
    flags = [*PATIENT, *c.args.flag, *["-auth", "users.json"] * with_users]
    cluster = Cluster(os.path.join(build_released(RELEASED[version]), "rqd"), 3, c.args.dir, flags)
    c.nodes.extend(cluster)
    for node in cluster if with_users else ():
        harness.write_users(node, harness.FILE_USERS)
        node.headers = {"Authorization": harness.basic(harness.ADMIN, harness.ADMIN_PASSWORD)}
    cluster.start()
    cluster.wait_ready()
    wait_links(cluster)
    for name in ("default", "shop", "blog", IDLE):
        if name != "default":
            manage(cluster[0], "PUT", name)
        execute(cluster[0], "CREATE TABLE t(id INTEGER PRIMARY KEY, v, r DEFAULT (random()))", "INSERT INTO t(v) VALUES('first')",
                base="/databases/" + name)
    manage(cluster[0], "POST", "shop/fork/fork")
    return cluster


def agree(c, cluster, index):
    """Version 0.4 reports only the default database's outcomes, so upgraded nodes may say "unknown" while it is a member."""
    old = [node for node in cluster if node.binary != c.args.rqd]
    if not old:
        return equal_everywhere(cluster, index)
    seen = {verdict for node in cluster for verdict in verdicts(node).values()}
    c.need(seen <= {"equal", "unknown", None}, "verdicts in the mixed cluster: %s" % seen)
    return all(member.get("outcomes") == "equal" and member["outcomes_index"] > index for node in old for member in status_nodes(node).values())


def expect_agreement(c, cluster, clients, when):
    """Every client makes progress. Then the nodes compare the outcomes of those writes, and all content."""
    before = {client: len(client.done) for client in clients}
    wait_for("requests of every client " + when, LONG, lambda: all(len(client.done) >= count + 10 for client, count in before.items()))
    index = max(int(state_of(node)["commit_index"]) for node in cluster)
    wait_for("equal outcomes " + when, LONG, lambda: agree(c, cluster, index), 0.3)
    differences = compare_now(cluster.leader())
    c.check(differences == [], "/consistency %s: %s" % (when, differences))


def expect_equal_content(c, cluster, clients):
    for name in (*BUSY, IDLE):
        first, *others = (rows_of(node, "t", [name]) for node in cluster)
        c.check(all(rows == first for rows in others), "the nodes have different rows in " + name)
    for client, name in clients.items():
        if client.level is not None:
            continue
        ((rows, distinct),) = query(cluster[0], ["SELECT count(*), count(DISTINCT v) FROM t WHERE v LIKE ?", client.node.node_id + "-%"],
                                    base="/databases/" + name)
        # A node that stops may not acknowledge its last write.
        c.check(rows == distinct and (rows >= len(client.done) if client.node in cluster else rows == len(client.done)),
                "%s acknowledged %d writes to %s, which has %d, %d distinct" % (client.node.node_id, len(client.done), name, rows, distinct))


def expect_no_divergence(c, cluster):
    for node in cluster:
        reports = [line for line in node.log().splitlines() if DIVERGENCE.search(line)]
        c.check(not reports and not set_aside(node), "%s reports a divergence: %s" % (node.node_id, reports[:2]))


def upgrade_under_load(c, cluster, headers_for, while_mixed):
    """headers_for(name): of the clients of a database. while_mixed(): runs under each leader of a mixed cluster."""
    proxy = rqproxy.started(c, cluster, "-probe-timeout", "10s")
    proxy.headers = cluster[0].headers
    clients = {Client(server, level, WithHeaders(server, {"X-Namespace": name, **headers_for(name)})): name
               for i, name in enumerate(BUSY)
               for server, level in ((proxy, None), (proxy, "linearizable"), (cluster[i % 3], None), (cluster[(i + 1) % 3], "weak"))}
    try:
        expect_agreement(c, cluster, clients, "before the upgrade")
        *others, last = cluster
        for node in others:
            c.check(upgrade(node, c.args.rqd, clients) == 0, "%s doesn't stop cleanly" % node.node_id)
            for leader in (node, last):     # both versions lead, as the majority and as the minority
                make_leader(leader)
                while_mixed()
                expect_agreement(c, cluster, clients, "after the upgrade of %s, under %s" % (node.node_id, leader.node_id))
        c.check(upgrade(last, c.args.rqd, clients) == 0, "the last node doesn't stop cleanly")
        wait_for("feature level 9", LONG, lambda: all(state_of(node)["feature_level"] >= 9 for node in cluster))
        execute(proxy, "INSERT INTO t(v) VALUES('last')", base="/databases/" + IDLE)
        expect_agreement(c, cluster, clients, "after the upgrade")
    finally:
        check_clients(clients, c)
    expect_equal_content(c, cluster, clients)
    expect_no_divergence(c, cluster)
    print("       %d requests" % sum(len(client.done) for client in clients))


def from_0_4(c):
    upgrade_under_load(c, old_cluster(c, "0.4"), lambda _: {}, lambda: None)


def check_jwts(c: cases.Case, cluster: Cluster, valid: harness.Caller, revoked: harness.Caller) -> None:
    """Version 0.6 sends a hash of the claim jti with a request's rights, where version 0.5 has only the ids of tokens."""
    insert, count = "INSERT INTO signed VALUES(1)", "SELECT count(*) FROM signed"
    ((expected,),) = valid.rows(count)
    for node in cluster:
        who = valid.on(node)
        who.sql(insert)
        who.sql(insert, params="queue&wait")
        path = "/db/tx/" + document(who.request("POST", "/db/tx?write", [insert]))["transaction"]
        document(who.request("POST", path, [insert]))
        document(who.request("POST", path + "/commit"))
        expected += 4
        found = [valid.on(reader).rows(count, "level=" + level) for reader in cluster for level in ("linearizable", "strong", "weak", "none")]
        c.check(found == [[(expected,)]] * 12, "after writes with a JWT at %s, %d rows are expected: %s" % (node.node_id, expected, found))
        c.check(who.denied("DELETE FROM signed"), "a JWT exceeds its role at " + node.node_id)
        c.check(revoked.on(node).request("POST", "/db/execute", [insert]).status == 401, "a revoked JWT at " + node.node_id)


def from_0_5_with_tokens(c):
    cluster = old_cluster(c, "0.5", with_users=True)
    admin = harness.Caller(cluster[0])
    wait_for("access control", LONG, lambda: admin.json("PUT", "/access"))
    owners = {name: admin.member(name, harness.grant("select,insert", name)) for name in BUSY}
    revoked = admin.member("revoked", harness.grant("select"))
    admin.json("DELETE", "/access/tokens/" + revoked.token_id)
    manage(cluster[0], "POST", "shop/fork/dropped")
    manage(cluster[0], "DELETE", "dropped")
    execute(cluster[0], "CREATE TABLE matches(found)")
    execute(cluster[0], "CREATE TABLE signed(v)", base="/databases/shop")
    signer, serial = Signer(cluster[0].work_dir, "web"), itertools.count()
    admin.json("PUT", "/access/jwt-keys/web", {"public_key": signer.public, "role": "shop"})

    def jwt(jti):
        return admin.using(signer.sign({"sub": "ann", "jti": jti, "exp": int(time.time()) + 3600})).within("shop")

    def check_tokens():
        found = [caller.on(node).request("POST", "/db/query", ["SELECT 1"]).status for node in cluster for caller in (owners["default"], revoked)]
        c.check(found == [200, 401] * 3, "a token, and a revoked one, at each node: %s" % found)
        jti = "stolen-%d" % next(serial)
        jwt(jti).sql("INSERT INTO signed VALUES(0)")
        admin.json("POST", "/access/jwt-keys/web/revoke", {"jti": jti})
        check_jwts(c, cluster, jwt("valid"), jwt(jti))

    def while_mixed():
        check_tokens()
        for node in cluster:
            c.check(state_of(node)["feature_level"] == 6, "the feature level of %s has risen too early" % node.node_id)
            said = ask(node, "POST", "/clock/reset")
            c.check(said.status == (409 if node.binary == c.args.rqd else 404), "a reset of the clock: %d %r" % (said.status, said.body))
            execute(node, WRONG_IN_0_5)

    upgrade_under_load(c, cluster, lambda name: {"Authorization": owners[name].authorization}, while_mixed)
    check_tokens()
    admin.json("POST", "/clock/reset")
    execute(cluster[0], WRONG_IN_0_5)
    manage(cluster[0], "POST", "dropped/undrop")
    for node in cluster:
        found = query(node, "SELECT found, count(*) FROM matches GROUP BY 1", "linearizable")
        c.check(found == [(0, 12), (1, 1)], "%s has these results of REGEXP: %s" % (node.node_id, found))
        c.check(len(rows_of(node, "t", ["dropped"])[0]) == 1, "a database that version 0.5 has dropped")


def from_0_6(c):
    """SQL whose outcome changes at feature level 8 keeps that of version 0.6 on every node until the last one is upgraded."""
    cluster = old_cluster(c, "0.6")
    serial = itertools.count()

    def outcomes():
        table = "versions_%d" % next(serial)
        execute(cluster[0], f"CREATE TABLE {table}(v REAL)", f"INSERT INTO {table} VALUES(5.0)", f"ALTER TABLE {table} ALTER COLUMN v TO v TEXT")
        ask(cluster[0], "POST", "/db/execute", [f'INSERT INTO {table}("v") SELECT "v" FROM (SELECT 1)'])
        for node in cluster:    # An open transaction must get the results that its commit will get.
            path = "/db/tx/" + document(ask(node, "POST", "/db/tx?write", ["CREATE TABLE scratch AS SELECT CAST(5 AS REAL) v"]))["transaction"]
            document(ask(node, "POST", path, ["ALTER TABLE scratch ALTER COLUMN v TO v TEXT", "SELECT v FROM scratch", "DROP TABLE scratch"]))
            response = ask(node, "POST", path + "/commit")
            c.check(response.status == 200 and b"error" not in response.body, "a commit at %s: %r" % (node.node_id, response.body))
        return [query(node, "SELECT v FROM " + table, "linearizable") for node in cluster]

    def while_mixed():
        for node in cluster:
            c.check(state_of(node)["feature_level"] == 7, "the feature level of %s has risen too early" % node.node_id)
        c.check((found := outcomes()) == [[("5",), ("v",)]] * 3, "in the mixed cluster: %s" % found)

    upgrade_under_load(c, cluster, lambda _: {}, while_mixed)
    c.check((found := outcomes()) == [[("5.0",)]] * 3, "after the upgrade: %s" % found)


def from_0_7(c):
    """Half a request is kept, and a drop cascades, on every node alike until the last one is upgraded."""
    cluster, shop = old_cluster(c, "0.7"), "/databases/shop"

    def outcomes():
        found = []
        for node in cluster:
            execute(node, "DROP TABLE IF EXISTS child", "DROP TABLE IF EXISTS parent", "CREATE TABLE parent(id INTEGER PRIMARY KEY)",
                    "CREATE TABLE child(parent REFERENCES parent ON DELETE CASCADE)", "INSERT INTO parent VALUES(1)", "INSERT INTO child VALUES(1)", base=shop)
            execute(node, "DROP TABLE parent", "CREATE TABLE parent(id INTEGER PRIMARY KEY)", "INSERT INTO parent VALUES(1)", params="transaction", base=shop)
            ask(node, "POST", shop + "/db/execute", ["INSERT INTO parent VALUES(2)", "INSERT INTO parent VALUES(1)"])
            found += [query(reader, "SELECT (SELECT count(*) FROM parent), count(*) FROM child", base=shop)[0] for reader in cluster]
        return set(found)

    def while_mixed():
        c.check((found := outcomes()) == {(2, 0)}, "in the mixed cluster: %s" % found)

    upgrade_under_load(c, cluster, lambda _: {}, while_mixed)
    c.check((found := outcomes()) == {(1, 1)}, "after the upgrade: %s" % found)
    c.check(query(cluster[0], "PRAGMA foreign_keys") == [(0,)], "the default database keeps its setting of foreign keys")


if __name__ == "__main__":
    sys.exit(cases.main([from_0_4, from_0_5_with_tokens, from_0_6, from_0_7], cases.Case, cases.arguments(__doc__).parse_args(),
                        lambda _: None if all(build_released(RELEASED[v]) for v in ("0.4", "0.5", "0.6", "0.7")) else "this clone lacks the released commits"))
