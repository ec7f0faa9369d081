#!/usr/bin/env python3
"""rqctl backup --with-access and rqctl load --with-access, and the procedure of docs/databases.md."""

import base64
import io
import os
import re
import sys
import tarfile
import textwrap
from pathlib import Path

sys.path.insert(0, os.path.join(os.path.dirname(os.path.abspath(__file__)), ".."))
import cases
import rqproxy
from access import harness
from access.credentials import Signer, status
from access.harness import Caller, basic, bearer, grant
from cli.certificates import Operator
from cluster_nodes import wait_for
from rqnode import HANG, Client, free_port


def statement(sql):
    return {"type": "execute", "stmt": {"sql": sql}}


SALE = ("POST", "/db/execute", ["INSERT INTO t VALUES('sale')"], {"Idempotency-Key": "sale"})
PIPELINE = ("POST", "/v3/pipeline", {"requests": [statement("INSERT INTO t VALUES('pipe') RETURNING rowid"), {"type": "close"}]}, {"Idempotency-Key": "pipe"})
LISTS = ("/access/export", "/access/tokens")


def secure_cluster(c, name):
    """A node from rqctl init --secure. Returns its administrator."""
    port = free_port(2)
    node = c.node(name, start=False, ports=(port, port + 1))
    c.expect(0, f"rqctl init --secure --dir {name} {name}={node.address()}")
    c.directory = c.root / name
    trust = c.trust()
    node.config = c.directory / name / "rq.conf"
    node.client = lambda timeout=HANG: Client(port, timeout, node.host, tls=trust)
    c.start([node])
    admin = Caller(node, basic("admin", (c.directory / "admin.password").read_text().strip()))
    wait_for("access control", 60, lambda: admin.json("PUT", "/access"))
    return admin


def documented_steps():
    page = Path(cases.ROOT, "docs/databases.md").read_text(encoding="utf-8")
    section = page.split("\n## Move a tenant to another cluster\n")[1].split("\n## ")[0]
    return ["set -e\n" + textwrap.dedent(block) for block in re.findall(r"^   ```sh\n(.*?)^   ```$", section, re.M | re.S)]


def the_documented_procedure(c):
    old, new = secure_cluster(c, "old"), secure_cluster(c, "new")
    create = "rqctl --profile {}/admin.profile database create {} --owner {} --size-limit 5MiB --concurrent 2>/dev/null | tail -1"
    token = c.expect(0, create.format("old", "shop-eve", "eve")).strip()
    c.expect(0, create.format("new", "shop-joe", "joe"))
    eve = old.using(bearer(token)).within("shop-eve")
    old.json("PUT", "/databases/shop-eve/db/changes")
    eve.sql("CREATE TABLE t(x)")
    for _ in range(40):     # the source's log gets longer than the destination's
        eve.sql("INSERT INTO t VALUES(1)")
    sale, piped = eve.json(*SALE), eve.json(*PIPELINE)["results"]
    baton = eve.json("POST", "/v3/pipeline", {"requests": [statement("BEGIN"), statement("INSERT INTO t VALUES('open')")]})["baton"]
    commit = ("POST", "/v3/pipeline", {"baton": baton, "requests": [statement("COMMIT")]}, {"Idempotency-Key": "commit"})
    eve.json(*commit)
    stream = eve.request("GET", "/db/changes?once&from=0")
    position = int(re.findall(rb'"index":(\d+)', stream.body)[-1]) + 1
    mirror = "rqctl --profile {}/admin.profile --database shop-eve mirror --once eve.db"
    c.expect(0, mirror.format("old"))

    copy, compare, allow, remove = documented_steps()
    c.expect(0, copy, "It is read-only until", "Consumers must reread")
    moved = eve.on(new.node)
    c.check(moved.json(*SALE) == sale, "a retry gets its first response, also while the database is read-only")
    for step in (compare, allow):
        c.expect(0, step)
    c.check(moved.json(*SALE) == sale and moved.json(*PIPELINE)["results"] == piped, "retries get their first responses")
    retried = moved.request(*commit)
    c.check(retried.status == 400 and b"may have been applied" in retried.body, f"a retried commit is not reported as failed: {retried.body}")
    c.check(moved.rows("SELECT count(*) FROM t") == [(43,)], "and write nothing")
    moved.sql("INSERT INTO t VALUES('new')")
    c.check(status(moved.within("shop-joe")) == 403, "the token reaches no neighbor")
    entry = new.json("GET", "/databases/shop-eve")
    c.check(entry["size_limit"] == 5 << 20 and entry["concurrent"], f"the settings have moved: {entry}")

    for query, wanted in ((f"from={position}", 410), (f"from={position}.1&fmt=sse", 410), ("from=2", 410),
                          (f"from={position}&min_index={stream.get('X-Rq-Epoch')}.0", 409)):
        response = moved.request("GET", "/db/changes?once&" + query)
        c.check(response.status == wanted, f"an old position, {query}: {response.status} {response.body}")
    index = int(moved.request("GET", "/db/backup").get("X-Rq-Index"))
    c.check(moved.request("GET", f"/db/changes?once&from={index + 1}").status == 200, "the newest position is valid")
    moved.sql("INSERT INTO t VALUES('streamed')")
    c.check(b"streamed" in moved.request("GET", f"/db/changes?once&from={index + 1}").body, "a new stream has the changes")
    c.expect(1, mirror.format("new"), "--replace")
    c.expect(0, mirror.format("new") + " --replace")

    c.expect(0, remove)
    c.check(status(eve) == 401 and status(moved) == 200, "the token works only at the destination")


def rqctl(c, admin, *words, code=0, says=(), **more):
    done = harness.tool(c, admin.node, "rqctl", "--yes", *map(str, words), **more)
    said = done.stdout + done.stderr
    c.check(done.returncode == code and all(text in said for text in says), f"expected {code} and {says}: {done}")
    return said


def tenant(admin, name, **settings):
    admin.json("PUT", "/databases/" + name, settings)
    admin.within(name).sql("CREATE TABLE t(x)", f"INSERT INTO t VALUES('row of {name}')")
    return admin.member(name, grant("schema", name)).within(name)


def saved(c, admin, name="shop", says=()):
    file = Path(admin.node.work_dir, name + ".tar")
    rqctl(c, admin, "--database", name, "backup", "--with-access", file, says=says)
    return file


def catalog_in(archive):
    with tarfile.open(fileobj=io.BytesIO(archive)) as tar:
        return base64.b64encode(tar.extractfile("access.catalog").read()).decode()


def state(admin):
    return [admin.json("GET", path) for path in LISTS], [d["name"] for d in admin.json("GET", "/databases")["databases"]]


def add_key(admin, name, signer, role):
    admin.json("PUT", "/access/jwt-keys/" + name, {"public_key": signer.public, "role": role})


def only_its_own_users_move(c):
    source = harness.started(c)
    shop, neighbor = tenant(source, "shop"), tenant(source, "neighbor")
    source.within("shop").sql("CREATE TABLE cards(n)")
    source.role("reader", grant("select", "shop", "t"), audit=True)
    source.user("carol", "reader", password="carol's password")
    source.user("two-shops", "reader", "neighbor")
    source.user("roleless")
    left = [neighbor, source.member("wide", grant("select", "shop"), grant("select", "neighbor")),
            source.member("operator", grant("select", "shop"), permissions=["status"]), source.using(bearer(source.new_token("two-shops")["token"]))]
    revoked, brief = source.new_token("shop"), source.new_token("shop", "1s")
    source.json("DELETE", "/access/tokens/" + revoked["id"])
    own, shared = Signer(source.node.work_dir, "own"), Signer(source.node.work_dir, "shared")
    add_key(source, "own-key", own, "shop")
    add_key(source, "shared-key", shared, "wide")
    source.json("POST", "/access/jwt-keys/own-key/revoke", {"jti": "stolen"})
    signed = shop.using(own.sign({"sub": "ann"}))
    sale, before = signed.json(*SALE), state(source)
    file = saved(c, source, says=["database: operator, wide.", "database: operator, two-shops, wide.", "database: shared-key.", "still accepts writes"])
    leaked = [name for name in (b"neighbor", b"two-shops", b"wide", b"operator", b"roleless", b"shared-key") if name in file.read_bytes()]
    c.check(not leaked and file.stat().st_mode & 0o777 == 0o600, f"the archive is private, and names nobody else: {leaked}")
    c.check(state(source) == before, "the source is unchanged")

    admin = harness.started(c, 3)
    resident = tenant(admin, "resident")
    (exported, tokens), _ = state(admin)
    rqctl(c, admin.on(rqproxy.started(c, admin.nodes)), "load", "--with-access", file, says=["Restored the database shop."])
    (now_exported, now_tokens), _ = state(admin)
    c.check([[item["name"] for item in now_exported[kind]] for kind in ("roles", "users", "jwt_keys")] ==
            [["reader", "resident", "shop"], ["carol", "resident", "shop"], ["own-key"]], now_exported)
    c.check(exported["roles"][0] in now_exported["roles"] and tokens["tokens"][0] in now_tokens["tokens"], "the resident is unchanged")
    for node in admin.nodes:
        carol = shop.on(node).using(basic("carol", "carol's password"))
        c.check(status(shop.on(node)) == status(resident.on(node)) == status(carol) == 200, "tokens and passwords work on every node")
        c.check(carol.denied("SELECT * FROM cards") and status(resident.on(node).within("shop")) == 403, "with the same grants")
        c.check(signed.on(node).json(*SALE) == sale, "a JWT's retry gets its first response")
    there = shop.on(admin.node)
    for who in (*left, *map(there.using, (bearer(revoked["token"]), own.sign({"jti": "stolen"}), shared.sign({})))):
        c.check(status(there.using(who.authorization)) == 401, f"{who.authorization} is refused")
    wait_for("the token's expiry", 60, lambda: status(there.using(bearer(brief["token"]))) == 401)
    rqctl(c, admin, "consistency")


def conflicts_change_nothing(c):
    source = harness.started(c)
    shop, signer = tenant(source, "shop"), Signer(source.node.work_dir, "key")
    spare = shop.using(bearer(source.new_token("shop")["token"]))
    add_key(source, "web", signer, "shop")
    file, admin = saved(c, source), harness.started(c, enable=False)
    load = ("load", "--with-access", file)

    def refused(*words, says):
        before = state(admin)
        rqctl(c, admin, *words, code=1, says=["nothing was loaded", says])
        c.check(state(admin) == before, f"{says}: nothing has changed")

    refused(*load, says="rqctl access enable")
    admin.json("PUT", "/access")
    admin.role("other")
    for path, body, says in (("roles/shop", {}, 'role "shop" already exists'), ("users/shop", {"roles": []}, 'user "shop" already exists'),
                             ("jwt-keys/site", {"public_key": signer.public, "role": "other"}, "same public key"),
                             ("jwt-keys/web", {"public_key": Signer(source.node.work_dir, "second").public, "role": "other"}, 'key "web" already exists')):
        admin.json("PUT", "/access/" + path, body)
        refused(*load, says=says)
        admin.json("DELETE", "/access/" + path)

    admin.json("PUT", "/databases/shop")
    admin.within("shop").sql("CREATE TABLE t(x)", "INSERT INTO t VALUES('of a stranger')")
    stranger = admin.member("stranger", grant("select", "shop")).within("shop")
    refused(*load, "--replace", says='the role "stranger" has a grant')
    body = {"catalog": catalog_in(file.read_bytes()), "database": "shop"}
    c.check(admin.request("POST", "/access/restore", body).status == 409, "the log refuses that, too")
    rqctl(c, admin, *load, "--database", "renamed", says=["Restored the database renamed."])
    there = shop.on(admin.node)
    c.check(there.within("renamed").rows("SELECT x FROM t") == [("row of shop",)] and status(there) == 403, "the grants follow the new name")
    c.check(stranger.rows("SELECT x FROM t") == [("of a stranger",)], "the other tenant is untouched")

    there.within("renamed").sql("DELETE FROM t")
    admin.json("DELETE", "/access/tokens/" + shop.token_id)
    refused(*load, "--database", "renamed", "--replace", says="that load is complete")
    refused(*load, "--database", "third", says="already exists")
    c.check(status(there) == 401 and spare.on(admin.node).within("renamed").rows("SELECT x FROM t") == [], "later changes remain")


def an_interrupted_load_can_be_repeated(c):
    source = harness.started(c)
    shop = tenant(source, "shop", size_limit=1 << 20)
    source.json("PUT", "/databases/shop/db/read-only")
    file, admin = saved(c, source), harness.started(c)
    admin.json("PUT", "/databases/shop", {"size_limit": 4096})     # as a load leaves it before it adds the users
    admin.within("shop").sql("CREATE TABLE partial(x)")
    admin.json("PUT", "/databases/shop/db/read-only")
    rqctl(c, admin, "load", "--with-access", file, code=1, says=["pass --replace"])
    rqctl(c, admin, "load", "--with-access", "--replace", file)
    c.check(shop.on(admin.node).rows("SELECT x FROM t") == [("row of shop",)], "the tenant is complete")
    entry = admin.json("GET", "/databases/shop")
    c.check(entry["read_only"] and entry["size_limit"] == 1 << 20, entry)


def misuse_is_refused(c):
    admin = harness.started(c)
    shop = tenant(admin, "shop")
    admin.role("wide", grant("select", "shop"), grant("select"))
    file, whole, plain = saved(c, admin), Path(admin.node.work_dir, "all.tar"), Path(admin.node.work_dir, "shop.db")
    rqctl(c, admin, "backup", "--all", whole)
    rqctl(c, admin, "--database", "shop", "backup", plain)
    admin.json("PUT", "/databases/empty")
    before = state(admin)
    for words, code, says in ((("backup", "--with-access", "x"), 2, "needs --database"), (("backup", "--with-access", "--all", "x"), 2, "either"),
                              (("backup", "--with-access", "--database", "default", "x"), 2, "named database"),
                              (("backup", "--with-access", "--database", "shop", "--as-of", "-1m", "x"), 2, "--as-of"),
                              (("backup", "--with-access", "--database", "missing", "x"), 1, "no such database"),
                              (("load", "--all", "--access", "replace", file), 1, "load --with-access"), (("--database", "empty", "load", file), 1, "load --with-access"),
                              (("load", "--with-access", whole), 1, "load --all"), (("load", "--with-access", plain), 1, "not an archive of one")):
        rqctl(c, admin, *words, code=code, says=[says])
    for words in (("backup", "--with-access", "--database", "shop", "x"), ("load", "--with-access", file)):
        rqctl(c, admin, *words, code=1, says=["permission"], env={"RQSQL_TOKEN": shop.token})
    c.check(admin.using(shop.authorization).request("GET", "/backup?databases=shop").status == 403, "an owner gets no hashes")
    for name, wanted in (("", 400), ("default", 400), ("shop*", 400), ("missing", 404)):
        c.check(admin.request("GET", "/backup?databases=" + name).status == wanted, f"databases={name}")
    own = catalog_in(file.read_bytes())
    for body, wanted in (({"catalog": catalog_in(whole.read_bytes()), "database": "empty"}, 400), ({"catalog": own, "database": "default"}, 400),
                         ({"catalog": own, "database": "empty", "replace": True}, 400), ({"catalog": own, "database": ""}, 400),
                         ({"catalog": own, "database": "missing"}, 404)):
        response = admin.request("POST", "/access/restore", body)
        c.check(response.status == wanted, f"{body['database']}: {response.status} {response.body}")
    c.check(state(admin) == before and not Path(admin.node.work_dir, "x").exists(), "nothing has changed")

    shop.json(*SALE)
    admin.json("DELETE", "/access/users/shop")
    admin.user("shop", "shop")
    error = shop.using(bearer(admin.new_token("shop")["token"])).json(*SALE)["error"]
    c.check("may already have been applied" in error and "new key" not in error, "a recreated user is not told to write again: " + error)


TESTS = [the_documented_procedure, only_its_own_users_move, conflicts_change_nothing, an_interrupted_load_can_be_repeated, misuse_is_refused]

if __name__ == "__main__":
    sys.exit(cases.main(TESTS, Operator, cases.arguments(__doc__).parse_args()))
