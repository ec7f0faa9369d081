#!/usr/bin/env python3
"""The access catalog survives restarts, snapshots, restores and recoveries, and only a manager's archive contains its hashes."""

import argparse
import base64
import json
import os
import pathlib
import re
import shutil
import signal
import subprocess
import sys

sys.path.insert(0, os.path.join(os.path.dirname(os.path.abspath(__file__)), ".."))
import cases
import database_sockets as sockets
from access import harness
from access.harness import grant
from backup import moments
from cluster_nodes import PATIENT, Cluster, processes, signal_all, state_of, wait_for
from replication import snapshots
from replication.database_snapshots import SEEDED
from replication.upgrade import RELEASED, build_released
from session.hrana_socket import OPEN, Socket

LONG = 120.0
SMALL_LOG = ("-raft-log-keep-size", "65536", "-raft-snap", "5", "-raft-snap-int", "100ms")
READ = "/db/query?level=linearizable&q=SELECT+count(*)+FROM+t"
BACKUP_USERS = [*harness.FILE_USERS, {"username": "cron", "password": "cron's", "perms": ["backup"]},
                {"username": "keeper", "password": "keeper's", "perms": ["backup", "access"]}]


def status_of(caller):
    """Of a read, once the node can decide."""
    return wait_for("a decision", LONG, lambda: [s for s in [caller.request("GET", READ).status] if s != 503], 0.1)[0]


def populated(admin):
    """A valid token, and one that will be revoked. Both have written a row."""
    admin.sql("CREATE TABLE t(x)")
    kept, revoked = (admin.member(name, grant("select,insert", table="t")) for name in ("kept", "revoked"))
    for member in (kept, revoked):
        member.sql("INSERT INTO t VALUES(1)")
    return kept, revoked


def revoke(admin, member):
    return admin.json("DELETE", "/access/tokens/" + member.token_id)["index"]


def check_refuses(c, node, *callers):
    found = [status_of(caller.on(node)) for caller in callers]
    c.check(set(found) == {401}, f"{node.node_id} responds to revoked tokens and anonymous reads with {found}")


def check_node(c, node, kept, revoked, rows=2):
    """The first requests may arrive while the node still replays its log."""
    c.at_once([(check_refuses, c, node, revoked), (check_refuses, c, node, kept.using(None)),
               (lambda: c.check(status_of(kept.on(node)) == 200, f"{node.node_id} never refuses the valid token"),)])
    c.check(kept.on(node).rows("SELECT count(*) FROM t") == [(rows,)], f"{node.node_id} has {rows} rows")
    c.check(kept.on(node).denied("DELETE FROM t"), f"{node.node_id} enforces the grants")


def the_catalog_survives_kills_snapshots_damage_and_recovery(c):
    admin = harness.started(c, flags=SMALL_LOG)
    first = admin.node
    kept, revoked = populated(admin)
    index = revoke(admin, revoked)
    first.kill_tree()
    first.start()
    first.wait_ready(LONG)
    check_node(c, first, kept, revoked)

    admin.sql("CREATE TABLE filler(x)")
    wait_for("the log to be dropped", LONG, lambda: admin.sql(["INSERT INTO filler VALUES(?)", "x" * 50000]) and
             snapshots.first_index(first) > index + 1, 0.1)
    second = harness.add_node(c, "n2", "-join", first.raft_address(), "-raft-non-voter", users=None)
    wait_for("the snapshot", LONG, lambda: SEEDED in second.log(), 0.1)
    check_node(c, second, kept, revoked)
    line = 'Access change at index %d by "admin": create user "late"' % admin.user("late")["index"]
    wait_for("both nodes to journal the change", LONG, lambda: line in first.log() and line in second.log())

    second.stop()
    path = pathlib.Path(second.data_dir, "store", "catalog")
    path.write_bytes(path.read_bytes().replace(b"revoked", b"revokee"))
    second.start()
    wait_for("the damage to be reported", LONG, lambda: "catalog: it cannot be read" in second.log(), 0.1)
    try:
        status = kept.using(None).on(second).request("GET", READ, timeout=2.0).status
    except (OSError, cases.HttpFailure):
        status = None
    c.check(status != 200, "a node with a damaged catalog and no users file doesn't open")
    second.kill_tree()
    shutil.rmtree(path.parent)
    second.start()
    wait_for("another snapshot", LONG, lambda: second.log().count(SEEDED) == 2, 0.1)
    check_node(c, second, kept, revoked)

    first.kill_tree()
    second.stop()
    done = subprocess.run([c.args.rqd, "recover", "--yes", second.data_dir], capture_output=True, text=True, timeout=LONG, check=False)
    c.need(done.returncode == 0 and "revocations of tokens" in done.stdout, f"rqd recover: {done}")
    second.start()
    check_node(c, second, kept, revoked)


def backed_up(c, **more):
    c.write_config(**more)
    admin = harness.started(c, flags=("-auto-backup", c.config), enable=False, users=BACKUP_USERS)
    wait_for("a base copy", LONG, lambda: c.stored_index() > 0)
    return admin


def restored(c, name, *target, flags=()):
    """A running node, by default without -auth, and what the restore printed."""
    node = c.node(name, *flags, start=False)
    harness.write_users(node, harness.FILE_USERS)
    code, said = c.command(*target, node.data_dir)
    c.need(code == 0, f"restore {target}: {said}")
    node.start()
    return node, said


def a_restore_takes_the_newest_catalog(c):
    admin = backed_up(c, encryption_key_file=c.new_key("key"))
    node = admin.node
    before = admin.sql("CREATE TABLE early(x)", params="raft_index")["raft_index"]
    admin.json("PUT", "/access")
    kept, revoked = populated(admin)
    point = kept.sql("INSERT INTO t VALUES(3)", params="raft_index")["raft_index"]
    kept.sql("INSERT INTO t VALUES(4)")
    last = revoke(admin, revoked)
    wait_for("the log", LONG, lambda: c.stored_index() >= last)
    copy, said = restored(c, "point", "--to-index", str(point))
    c.check("(users: 2, tokens: 1)" in said and "Warning" not in said, said)
    check_node(c, copy, kept, revoked, rows=3)
    copy.stop()

    node.stop()     # a restored cluster begins another chain, whose base copy has the catalog
    node, _ = restored(c, "successor", flags=("-auth", "users.json", "-auto-backup", c.config))
    admin = admin.on(node)
    check_node(c, node, kept, revoked, rows=4)
    wait_for("a second base copy", LONG, lambda: len(c.copies()) == 2)
    late = admin.member("late", grant("select"))
    last = revoke(admin, kept)
    wait_for("the log", LONG, lambda: c.stored_index() >= last)
    node.stop()
    copy, said = restored(c, "before", "--to-index", str(before))
    check_refuses(c, copy, kept.using(None), kept, revoked)
    c.check("Access control is enabled" in said and "Warning" not in said, f"a point before access control is protected: {said}")
    c.check(late.on(copy).rows("SELECT name FROM sqlite_schema") == [("early",)], "it has the data of that point")
    copy.stop()

    newest = pathlib.Path(c.objects, "db.sqlite.gz.continuous", "base", c.copies()[-1])
    newest.write_bytes(newest.read_bytes()[:200])
    copy, said = restored(c, "damaged", "--to-index", str(point))
    c.check("Warning: the backup cannot be read after entry" in said, said)
    check_node(c, copy, kept, revoked, rows=3)


def a_purged_database_gets_its_grants_back(c):
    admin = backed_up(c)
    admin.json("PUT", "/access")
    admin.json("POST", "/access/import", {"format": 1, "roles": [{"name": f"r{i}"} for i in range(1001)], "users": [], "jwt_keys": []})  # beyond 0.5's limit
    admin.json("PUT", "/databases/shop")
    kept, revoked, shared, reused = (admin.member(name, grant("select", "shop")) for name in ("kept", "revoked", "shared", "reused"))
    point = admin.within("shop").sql("CREATE TABLE t(x)", params="raft_index")["raft_index"]
    admin.json("POST", "/access/roles/revoked/revoke", grant("select", "shop"))
    admin.json("DELETE", "/databases/shop")
    admin.json("POST", "/databases/shop/purge")
    admin.user("newcomer", "shared")
    admin.json("PUT", "/databases/shop")
    last = admin.json("POST", "/access/roles/reused/grant", grant("select", "shop"))["index"]
    wait_for("the log", LONG, lambda: c.stored_index() >= last)
    copy, said = restored(c, "point", "--to-index", str(point))
    found = [status_of(member.on(copy).within("shop")) for member in (kept, revoked, shared, reused)]
    c.check(found == [200, 403, 403, 403], f"only the grant that nobody has revoked or inherited returns: {found}")
    for text in ('Restored the grant of role "kept"', 'not restore the grant of role "shared"', 'not restore the grant of role "reused"'):
        c.check(text + ', which a later purge deleted: select on the database "shop"' in said and '"revoked"' not in said, said)
    code, said = c.command("--to", os.path.join(copy.work_dir, "shop.db"), "--database", "shop", "--to-index", str(point))
    c.check(code == 0 and "these roles access again: kept, reused, revoked, shared" in said, said)
    c.check("Access change" not in said, "the replay prints old audit records: " + said)


def a_load_names_databases_with_new_grants(c):
    admin = backed_up(c)
    admin.json("PUT", "/access")
    for name in ("crm", "same", "wider"):
        admin.json("PUT", "/databases/" + name)
    admin.role("alice", grant("schema", "crm"))
    admin.role("steady", grant("schema", "same"), grant("select", "wider", table="t"), grant("select"))
    point = admin.within("crm").sql("CREATE TABLE t(x)", params="raft_index")["raft_index"]
    admin.json("DELETE", "/databases/crm")
    admin.json("POST", "/databases/crm/purge")
    admin.json("PUT", "/databases/crm")
    admin.role("bob")
    last = admin.json("POST", "/access/roles/bob/grant", grant("schema", "crm"))["index"]
    wait_for("the log", LONG, lambda: c.stored_index() >= last)
    file = os.path.join(admin.node.work_dir, "all.tar")
    code, said = c.command("--all", "--to", file, "--to-index", str(point))
    c.need(code == 0, said)
    for added in (grant("insert", "same", table="t"), grant("select", "wider")):
        admin.json("POST", "/access/roles/steady/grant", added)
    expected = [("crm", "bob"), ("wider", "steady")]
    for words, code, named in (((), 1, expected), (("--yes",), 0, expected), (("--yes", "--access", "skip"), 0, expected), (("--yes", "--access", "replace"), 0, [])):
        done = harness.tool(c, admin.node, "rqctl", "load", "--all", file, *words)
        c.check(done.returncode == code and sorted(re.findall(r'"(\w+)" may have changed owners.*: (.*)', done.stderr)) == named, done)


def secrets_of(node):
    """Each hash in the node's access catalog, in the encodings that a leak would have."""
    client = sockets.connected(node, "gateway")
    access = sockets.unpack(sockets.first(sockets.unpack(client.request(sockets.pack(_21=5, _30=sockets.pack(_2=True)), sockets.LINEARIZABLE, None)), 4))
    client.close()
    hashes = [h for item in access[4] + access[5] for h in sockets.unpack(item).get(3, [])]
    return [form for h in hashes for form in (h, h.hex().encode(), base64.b64encode(h)[:40])]


def no_download_has_a_hash(c):
    admin = backed_up(c)
    admin.json("PUT", "/access")
    kept, _ = populated(admin)
    admin.user("carol", password="carol's password")
    admin.json("PUT", "/databases/shop")
    secrets = [*secrets_of(admin.node), kept.token.encode(), b"carol's password"]
    c.need(len(secrets) == 3 * 3 + 2, "there are two tokens and a password")
    found = {path: admin.request("GET", path) for path in (
        "/db/backup", "/db/backup?fmt=sql", "/databases/shop/db/backup", "/databases", "/status", "/metrics", "/access/users",
        "/access/tokens", "/access/export")}
    c.need(all(response.status == 200 for response in found.values()), str({p: r.status for p, r in found.items()}))
    found = {path: response.body for path, response in found.items()}
    for name, words in (("mirror.db", ("mirror", "--once")), ("bundle.txt", ("debug", "bundle"))):
        done = harness.tool(c, admin.node, "rqctl", *words, name)
        c.need(done.returncode == 0, str(done))
        found[name] = pathlib.Path(admin.node.work_dir, name).read_bytes()
    found["a backup user's archive"] = admin.using(harness.basic("cron", "cron's")).request("GET", "/backup").body
    c.check(b'"users_omitted":true' in found["a backup user's archive"], "its manifest says that users are omitted")
    c.check(secrets[0] in admin.using(harness.basic("keeper", "keeper's")).request("GET", "/backup").body, "`access` adds the users")
    found["the journal"] = admin.node.log().encode()
    for name, content in found.items():
        c.check(not any(secret in content for secret in secrets), name + " has no secret")
    catalog = pathlib.Path(admin.node.data_dir, "store", "catalog")
    wait_for("the search to find a hash where there is one", LONG, lambda: secrets[0] in catalog.read_bytes())

    pathlib.Path(c.objects, "manual.tar").write_bytes(found["a backup user's archive"])
    code, said = c.command("--object", "manual.tar", c.node("full", start=False).data_dir)
    c.check(code == 0 and "access control is now disabled" in said, said)


def rqctl(c, admin, *words, code=0, says="", **more):
    done = harness.tool(c, admin.node, "rqctl", "--yes", *words, **more)
    c.check(done.returncode == code and says in done.stdout + done.stderr, f"expected {code} and {says!r}: {done}")


def an_archive_moves_users_to_a_new_cluster(c):
    source = harness.started(c)
    kept, revoked = populated(source)
    revoke(source, revoked)
    source.json("PUT", "/databases/shop")
    source.within("shop").sql("CREATE TABLE t(x)")
    source.role("shop", grant("select", "shop"), audit=True)
    source.user("carol", "shop", password="carol's password")
    root = source.member("root", permissions=["all"])
    keyed = ("POST", "/db/execute", ["CREATE TABLE once(x)"], {"Idempotency-Key": "once"})
    first = root.json(*keyed)
    file, redirected = (pathlib.Path(source.node.work_dir, name) for name in ("all.tgz", "redirected.tar"))
    rqctl(c, source, "backup", "--all", file, says="with users")
    with redirected.open("wb") as output:
        redirected.chmod(0o644)
        subprocess.run([pathlib.Path(c.args.rqd).with_name("rqctl"), "backup", "--all", "-"], stdout=output, stderr=subprocess.DEVNULL, check=True,
                       env={**os.environ, "RQLITE_HOST": "http://" + source.node.address(), "RQSQL_TOKEN": root.token}, timeout=LONG)
    c.check([path.stat().st_mode & 0o777 for path in (file, redirected)] == [0o600] * 2, "archives with hashes are private")

    admin = harness.started(c)
    node, load = admin.node, ("load", "--all", file)
    rqctl(c, admin, *load, "--access", "merge", code=2, says="replace or skip")
    rqctl(c, admin, *load, "--access", "skip")
    check_refuses(c, node, kept)
    rqctl(c, admin, *load, says="repeat any later revocations")
    check_node(c, node, kept, revoked)
    c.check(root.on(node).json(*keyed) == first, "a retry gets its first response")
    c.check(status_of(admin.using(harness.basic("carol", "carol's password")).within("shop")) == 200, "passwords and grants work")
    c.check(admin.json("GET", "/databases/shop")["id"] != source.json("GET", "/databases/shop")["id"], "although the number differs")
    for path in ("/access/export", "/access/users", "/access/tokens"):
        c.check(admin.json("GET", path) == source.json("GET", path), path + " is as in the source")
    c.check(kept.on(node).request("POST", "/access/restore", {}).status == 403, "a restore needs `access`")
    for body in ({}, {"catalog": 1}, {"catalog": "AAAA"}, {"catalog": "?"}):
        c.check(admin.request("POST", "/access/restore", body).status == 400, f"{body} is refused")

    late = admin.member("late", grant("select"))
    revoke(admin, kept)
    rqctl(c, admin, *load, says="pass --access replace")
    check_node(c, node, late, kept)
    rqctl(c, admin, "--json", "load", "--all", redirected, "--access", "replace", says="later revocations", env={"RQSQL_TOKEN": root.token})
    check_node(c, node, kept, late)
    revoke(admin, kept)
    rqctl(c, admin, *load, "--access", "replace", says='+ user "kept": the token ' + kept.token_id)
    wait_for("the journal", LONG, lambda: 'by "root": replace all roles' in node.log())


def automatic_full_backups_have_the_users(c):
    c.write_config(continuous=False, interval="1s", no_compress=True)
    admin = harness.started(c, flags=("-auto-backup", c.config))
    kept, revoked = populated(admin)
    full = pathlib.Path(c.objects, "db.sqlite.gz")
    for label in ("alone", "named"):
        if label == "named":
            admin.json("PUT", "/databases/shop")
            admin.within("shop").sql("CREATE TABLE t(x)")
            admin.json("POST", "/access/roles/kept/grant", grant("select", "shop"))
        revoked = admin.member(label, grant("select"))
        token_id = revoked.token_id.encode()
        wait_for("a backup with the token", LONG, lambda t=token_id: full.exists() and t in full.read_bytes(), 0.1)
        revoke(admin, revoked)
        wait_for("a revocation to cause a backup", LONG, lambda t=token_id: t not in full.read_bytes(), 0.1)
        manual, said = restored(c, label)
        c.check("access control is enabled" in said and "later revocations" in said, said)
        check_node(c, manual, kept, revoked)
        config = pathlib.Path(manual.work_dir, "restore.json")
        config.write_text(json.dumps({"version": 1, "type": "file", "sub": {"dir": c.objects, "name": full.name}}))
        automatic = harness.add_node(c, label + "-automatic", "-auto-restore", str(config), users=None)
        check_refuses(c, automatic, kept.using(None))
        wait_for("the restore", LONG, lambda n=automatic: "later revocations" in n.log())
        check_node(c, automatic, kept, revoked)
        for node in (manual, automatic):
            c.check(label == "alone" or status_of(kept.on(node).within("shop")) == 200, "grants follow the name")
            node.stop()


def an_archive_of_a_past_state_has_the_newest_users(c):
    admin = backed_up(c)
    admin.json("PUT", "/access")
    kept, revoked = populated(admin)
    point = kept.sql("INSERT INTO t VALUES(3)", params="raft_index")["raft_index"]
    users = [{"name": f"user{i:060}", "roles": []} for i in range(1000)]       # more than a chunk of a download
    export = admin.json("GET", "/access/export")
    roles = [{"name": f"r{i}", "grants": [grant("select", table=f"{k:0250}") for k in range(15)]} for i in range(300)]
    admin.json("POST", "/access/import", {**export, "users": export["users"] + users, "roles": export["roles"] + roles})
    last = revoke(admin, revoked)
    wait_for("the log", LONG, lambda: c.stored_index() >= last)
    file = pathlib.Path(admin.node.work_dir, "past.tar")
    code, said = c.command("--all", "--to", str(file), "--to-index", str(point))
    c.need(code == 0 and file.stat().st_mode & 0o777 == 0o600, said)
    target = harness.started(c, enable=False)
    rqctl(c, target, "load", "--all", file, says="run rqctl access enable")
    wait_for("access control", LONG, lambda: target.json("PUT", "/access"))
    check_node(c, target.node, kept, revoked, rows=3)
    c.check(target.json("GET", "/access/export") == admin.json("GET", "/access/export"), "a large catalog is complete")
    rqctl(c, target, "backup", "--all", file, says="with users")


def an_older_member_prevents_enabling(c):
    cluster = Cluster(c.args.rqd, 2, c.args.dir, ["-auth", "users.json", *PATIENT])
    c.nodes.extend(cluster)
    old = cluster[1]
    old.command[0] = os.path.join(build_released(RELEASED["0.4"]), "rqd")
    for node in cluster:
        harness.write_users(node, harness.FILE_USERS)
    cluster.start()
    cluster.wait_ready(LONG)
    admin = harness.Caller(cluster[0], harness.basic(harness.ADMIN, harness.ADMIN_PASSWORD))
    for path in ("/access", "/access/roles/app"):
        response = admin.request("PUT", path)
        c.check(response.status == 503 and b"n2" in response.body, f"PUT {path}: {response.status} {response.body}")
    admin.sql("CREATE TABLE t(x)")
    c.check(admin.on(old).rows("SELECT count(*) FROM t") == [(0,)], "the older member still applies the log")


def check_serves_nothing(c, node, reason):
    """The node has no -auth file, so release 0.4 would admit everybody."""
    def has_refused():
        try:
            body = harness.Caller(node).request("GET", "/db/query?level=none&timeout=1s&q=SELECT+x+FROM+t").body
        except (OSError, cases.HttpFailure):
            body = b""
        c.need(b"values" not in body, f"{node.node_id} serves data without a login: {body}")
        return reason in node.log()
    wait_for(f"{node.node_id} to log {reason!r}", LONG, has_refused, 0.1)
    has_refused()


def an_older_node_never_serves_protected_data(c):
    old = os.path.join(build_released(RELEASED["0.4"]), "rqd")
    admin = harness.started(c, flags=SMALL_LOG)
    kept, revoked = populated(admin)
    revoke(admin, revoked)
    join = ("-join", admin.node.raft_address())
    for name, flags in (("voter", ()), ("replica", ("-raft-non-voter",))):
        node = c.node(name, *join, *flags, start=False)
        node.command[0] = old
        node.start()
        check_serves_nothing(c, node, "too old for this cluster")
        node.kill_tree()
    c.check(list(admin.json("GET", "/nodes?nonvoters")) == ["n1"], "neither has become a member")

    def drop_log():
        index = admin.sql("CREATE TABLE IF NOT EXISTS filler(x)", params="raft_index")["raft_index"]
        wait_for("the log to be dropped", LONG, lambda: admin.sql(["INSERT INTO filler VALUES(?)", "x" * 50000]) and
                 snapshots.first_index(admin.node) > index + 1, 0.1)
    drop_log()      # 0.4 cannot read the first entry of a new cluster, and would not start at all
    member = harness.add_node(c, "downgraded", *join, "-raft-non-voter", users=None)
    check_node(c, member, kept, revoked)
    member.stop()
    new, member.command[0] = member.command[0], old
    member.start()
    check_serves_nothing(c, member, "version not supported")
    member.kill_tree()

    shutil.rmtree(pathlib.Path(member.data_dir, "store"))       # it now starts, connects, and gets a snapshot
    drop_log()
    member.start()
    check_serves_nothing(c, member, "The snapshot cannot be installed")
    c.check(state_of(admin.node)["feature_level"] == 9, "a lower feature level would admit older nodes, and block revocations")
    admin.user("late")
    member.kill_tree()
    member.command[0] = new
    member.start()
    check_node(c, member, kept, revoked)


def a_socket_outlives_a_store_that_replays_its_user(c):
    admin = harness.started(c, 2, flags=["-raft-snap-int", "1h", "-access-staleness", "10m"])
    admin.request("POST", "/snapshot")    # the store restarts with access control, but without this user
    token = admin.json("PUT", "/databases/shop", {"owner": "shop"})["owner"]["token"]
    owner = admin.using(harness.bearer(token)).within("shop")
    owner.sql("CREATE TABLE t(x)")
    socket = Socket(admin.node, timeout=LONG, path="/databases/shop/")
    socket.hello(token)
    socket.ask(OPEN)
    admin.nodes[1].kill_tree()    # without a majority, the replay cannot begin
    signal_all(processes(admin.node, "rq-consensus") + processes(admin.node, "rq-store"), signal.SIGKILL)
    wait_for("the new store", LONG, lambda: admin.rows("SELECT 1", "level=none"))
    admin.nodes[1].start()
    c.check(status_of(owner) == 200, "the token is never refused")
    found = socket.ask({"type": "execute", "stream_id": 1, "stmt": {"sql": "SELECT 7"}})[0]
    c.check(found["result"]["rows"] == [[{"type": "integer", "value": "7"}]], f"its WebSocket stays open: {found}")


def why_not(test):
    if test.__name__.startswith("an_older") and build_released(RELEASED["0.4"]) is None:
        return "this clone lacks the commit of version 0.4"
    return None


TESTS = [the_catalog_survives_kills_snapshots_damage_and_recovery, a_restore_takes_the_newest_catalog, a_purged_database_gets_its_grants_back,
         no_download_has_a_hash, an_archive_moves_users_to_a_new_cluster, automatic_full_backups_have_the_users,
         an_archive_of_a_past_state_has_the_newest_users, a_load_names_databases_with_new_grants, a_socket_outlives_a_store_that_replays_its_user,
         an_older_member_prevents_enabling, an_older_node_never_serves_protected_data]

if __name__ == "__main__":
    sys.exit(cases.main(TESTS, moments.Case, cases.arguments(__doc__).parse_args(namespace=argparse.Namespace(seed=0)), why_not))
