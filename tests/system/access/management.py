#!/usr/bin/env python3
"""The HTTP API that manages users, roles, tokens and JWT keys."""

import base64
import copy
import json
import os
import re
import signal
import subprocess
import sys

sys.path.insert(0, os.path.join(os.path.dirname(os.path.abspath(__file__)), ".."))
import cases
from access.harness import ADMIN, FILE_USERS, Caller, add_node, basic, bearer, grant, started, tool, write_users
from cluster_nodes import processes, signal_all, wait_for

PASSWORD = "correct horse: battery é"
LISTS = ("/access/roles", "/access/users", "/access/tokens", "/access/jwt-keys")


def refused(c, caller, status, code, text, method, path, body=None, headers=None):
    said = caller.request(method, path, body, headers)
    c.check((said.status, said.get("X-Rq-Error")) == (status, code) and text in said.body.decode(),
            "%s %s %.200r: %d %s %r" % (method, path, body, said.status, said.get("X-Rq-Error"), said.body))
    return said.body.decode()


def key_pair(algorithm="ed25519"):
    """The private and the public key, as PEM."""
    private = subprocess.run(["openssl", "genpkey", "-algorithm", algorithm], capture_output=True, text=True, check=True).stdout
    return private, subprocess.run(["openssl", "pkey", "-pubout"], input=private, capture_output=True, text=True, check=True).stdout


def raw_key(pem):
    return base64.urlsafe_b64encode(base64.b64decode("".join(pem.splitlines()[1:-1]))[-32:]).decode().rstrip("=")


def is_admitted(caller):
    said = caller.request("GET", "/access/me")
    return said.status == 200 and json.loads(said.body)["source"] == "catalog"


def objects(c):
    admin = started(c)
    admin.sql("CREATE TABLE t(x)")
    admin.role("app", grant("select", table="T"), permissions=["ui"])
    admin.json("POST", "/access/roles/app/grant", grant("insert", table="t"))
    admin.json("POST", "/access/roles/app/grant", {"permissions": ["join-read-replica"], "audit": True})
    found = admin.json("GET", "/access/roles/app")
    c.check(found == {"name": "app", "permissions": ["join-read-replica", "ui"], "audit": True, "grants": [grant("select,insert", table="t")]}, found)
    admin.user("al%40example.org", "app", password=PASSWORD)
    c.check(admin.json("GET", "/access/users") == {"users": [{"name": "al@example.org", "roles": ["app"], "has_password": True}]}, "an escaped name")
    made = admin.json("POST", "/access/tokens", {"user": "al@example.org", "expires": "2099-01-31T12:00:00+01:00", "comment": "ci"})
    token = made.pop("token")
    c.check(re.fullmatch("rq_%s_[0-9A-Za-z]{22}" % made["id"], token) and made["expires"] == "2099-01-31T11:00:00Z" and made.pop("index") > 0, made)
    c.check(admin.json("GET", "/access/users/al@example.org/tokens") == admin.json("GET", "/access/tokens") == {"tokens": [made]}, "the list has no secret")
    by_password, by_token = admin.using(basic("al@example.org", PASSWORD)), admin.using(bearer(token))
    for al in (by_password, by_token):
        found = al.json("GET", "/access/me")
        c.check(found == {"user": "al@example.org", "source": "catalog", "enabled": True, "permissions": ["join-read-replica", "ui"],
                          "grants": [grant("select,insert", table="t")]}, found)
    for method, path in [("GET", p) for p in ("/access", "/access/export", "/access/check", *LISTS)] + [
            ("PUT", "/access"), ("DELETE", "/access"), ("POST", "/access/import"), ("PUT", "/access/roles/x"), ("POST", "/access/tokens"),
            ("DELETE", "/access/roles/app")]:
        c.check([who.request(method, path).status for who in (by_token, admin.using(None))] == [403, 401], "%s %s needs access" % (method, path))
    mine = admin.json("GET", "/access/me")
    c.check((mine["user"], mine["source"]) == (ADMIN, "file") and {"all", "access", "query"} <= set(mine["permissions"]), mine)
    c.check(admin.using(None).json("GET", "/access/me")["source"] == "anonymous", "a client without credentials")
    c.check(admin.using(basic(ADMIN, "wrong")).request("GET", "/access/me").body.count(ADMIN.encode()) == 0, "a wrong password names no user")

    everything = "".join(admin.request("GET", path).body.decode() for path in (*LISTS, "/access/export", "/access/check", "/databases", "/status"))
    for secret in (PASSWORD[:13], "$y$", token[-64:], "sha256"):
        c.check(secret not in everything and secret not in admin.node.log(), "%r is in a response or in the log" % secret)

    admin.json("POST", "/access/users/al@example.org", {"password": None})
    c.check([is_admitted(by_password), is_admitted(by_token)] == [False, True], "without a password, the token remains")
    admin.json("DELETE", "/access")
    c.check(not is_admitted(by_token) and admin.json("GET", "/access")["tokens"] == 1, "disabled, the catalog is kept")
    refused(c, admin, 409, "CONFLICT", "not enabled", "PUT", "/databases/shop", {"owner": "shop"})
    c.check(admin.json("PUT", "/access") == admin.json("PUT", "/access") and is_admitted(by_token), "enabled again, twice")
    refused(c, admin, 409, "CONFLICT", "al@example.org", "DELETE", "/access/roles/app")
    c.check(admin.json("DELETE", "/access/users/al@example.org")["unconfirmed"] == [] and not is_admitted(by_token), "a user's tokens go with it")
    admin.json("DELETE", "/access/roles/app")
    c.check([admin.json("GET", "/access")[name] for name in ("users", "roles", "tokens")] == [0, 0, 0], "nothing is left")


def bad_requests(c):
    admin = started(c)
    admin.role("r")
    admin.user("u", "r")
    private, public = key_pair()
    before = admin.json("GET", "/access")
    grants = "/access/roles/r/grant"
    for text, method, path, body in (
            ("not valid JSON at line 1", "PUT", "/access/users/x", b'{"password":"hunter2'), ("JSON object", "PUT", "/access/roles/x", []),
            ("repeats a member", "PUT", "/access/users/x", b'{"roles":[],"roles":["r"]}'), ('"role"', "PUT", "/access/users/x", {"role": "r"}),
            ("must be an array", "PUT", "/access/users/x", {"roles": "r"}), ('"password"', "PUT", "/access/users/x", {"password": ""}),
            ('"password"', "PUT", "/access/users/x", {"password": 5}), ("255", "PUT", "/access/users/x", {"password": "hunter2" * 37}),
            ("form of a token", "PUT", "/access/users/x", {"password": "rq_%s_%s" % ("0" * 16, "0" * 64)}),
            ("user name", "PUT", "/access/users/a:b", None), ("user name", "PUT", "/access/users/" + "x" * 65, None),
            ("user name", "DELETE", "/access/users/u%3Fx", None), ('"password" or "roles"', "POST", "/access/users/u", {}),
            ('"tabel"', "POST", grants, {"database": "default", "tabel": "t", "privileges": ["select"]}),
            ('"table"', "POST", grants, {**grant("select"), "table": ""}), ('"table"', "POST", grants, {**grant("select"), "table": None}),
            ("255", "POST", grants, grant("select", table="t" * 256)), ('"database"', "POST", grants, {"privileges": ["select"]}),
            ("database name", "POST", grants, grant("select", "Shop")), ("not a privilege", "POST", grants, grant("all")),
            ("whole database", "POST", grants, grant("backup", table="t")), ('needs "privileges"', "POST", grants, {**grant("select"), "privileges": []}),
            ("not a cluster permission", "POST", grants, {"permissions": ["query"]}), ("must have", "POST", grants, {}),
            ('"database"', "POST", grants, {"database": "default", "permissions": ["all"]}), ("must be true", "POST", grants, {"audit": False}),
            ('"database_id"', "POST", grants, {**grant("select"), "database_id": 5}), ("JSON object", "POST", grants, {"grants": ["select"]}),
            *(('"expires"', "POST", "/access/tokens", {"user": "u", "expires": when})
              for when in (None, 30, "", "30", "0d", "-1h", "30 days", "36501d", "2001-01-01", "2099-01-01T12:00")),
            ('"expires"', "POST", "/access/tokens", {"user": "u"}), ('"comment"', "POST", "/access/tokens", {"user": "u", "expires": "1d", "comment": 1}),
            ("16 hex digits", "DELETE", "/access/tokens/hunter2", None),
            ("private key", "PUT", "/access/jwt-keys/k", {"public_key": private, "role": "r"}),
            *(("Ed25519", "PUT", "/access/jwt-keys/k", {"public_key": key, "role": "r"}) for key in (key_pair("x25519")[1], raw_key(public)[:-4], 7)),
            ('"role"', "PUT", "/access/jwt-keys/k", {"public_key": public}), ('"jti"', "POST", "/access/jwt-keys/k/revoke", {}),
            ('"force"', "DELETE", "/access", {"force": True}), ("'hashes'", "GET", "/access/export?hashes", None),
            ("'level'", "GET", "/access/users?level=none", None), ("'queue'", "PUT", "/access/roles/x?queue", None),
            ("user name", "PUT", "/databases/shop", {"owner": "a b"}), ('"expires"', "PUT", "/databases/shop", {"expires": "1d"})):
        c.check("hunter2" not in refused(c, admin, 400, "INVALID_REQUEST", text, method, path, body), "a refusal quotes the password")
    for code, method, path, body in (
            *(("NOT_FOUND", method, path + "/0123456789abcdef", None) for path in LISTS for method in ("GET", "DELETE")),
            *(("NOT_FOUND", "DELETE", path, None) for path in ("/access/", "/access/roles", "/access/roles/", "/access/users/u/x", "/access/users/u%00")),
            ("NOT_FOUND", "GET", "/access/groups", None), ("NOT_FOUND", "GET", "/databases/default/access/users", None),
            ("NOT_FOUND", "PUT", "/access/users/x", {"roles": ["missing"]}), ("NOT_FOUND", "POST", "/access/tokens", {"user": "x", "expires": "1d"}),
            ("NO_DATABASE", "PUT", "/access/roles/x", {"grants": [grant("select"), grant("select", "missing")]})):
        refused(c, admin, 404, code, "", method, path, body)
    for path, body in (("/access/roles/r", None), ("/access/users/u", None), ("/databases/shop", {"owner": "u"})):
        refused(c, admin, 409, "CONFLICT", "exists", "PUT", path, body)
    c.check(admin.json("GET", "/access") == before and admin.request("GET", "/databases/shop").status == 404, "nothing has changed")
    c.check("hunter2" not in admin.node.log().replace("tokens/hunter2", ""), "the log has a password")
    # A name is what the escapes decode to, without a remainder of the longer text.
    c.check(admin.json("PUT", "/databases/%73hop")["name"] == "shop", "an escaped database name")


def limits(c):
    admin = started(c)
    roles, public = ["r%d" % i for i in range(33)], key_pair()[1]

    def export(revoked):
        return {"format": 1, "roles": [{"name": name} for name in roles], "users": [],
                "jwt_keys": [{"name": "k", "role": "r0", "public_key": public, "revoked": ["%05d" % i for i in range(revoked)]}]}

    for what, limit, status, request in (
            ("revoked JWTs", 10000, 409, lambda n: ("POST", "/access/import", export(n))),
            ("an import", 32 << 20, 413, lambda n: ("POST", "/access/import", json.dumps(export(0)).ljust(n).encode())),
            ("roles", 32, 400, lambda n: ("PUT", "/access/users/u%d" % n, {"roles": roles[:n]})),
            ("claims", 64, 400, lambda n: ("PUT", "/access/jwt-keys/k%d" % n, {"public_key": key_pair()[1], "role": "r0", "claims": [str(i) for i in range(n)]})),
            ("a name", 64, 400, lambda n: ("PUT", "/access/users/" + "n" * n, None)),
            ("a password", 255, 400, lambda n: ("POST", "/access/users/" + "n" * 64, {"password": "p" * n})),
            ("a table", 255, 400, lambda n: ("POST", "/access/roles/r0/grant", grant("select", table="t" * n))),
            ("a comment", 255, 400, lambda n: ("POST", "/access/tokens", {"user": "u32", "expires": "1d", "comment": "c" * n})),
            ("a lifetime", 36500, 400, lambda n: ("POST", "/access/tokens", {"user": "u32", "expires": "%dd" % n}))):
        found = [admin.request(*request(n)).status for n in (limit, limit + 1)]
        c.check(found[0] in (200, 201) and found[1] == status, "%s at and above %d: %s" % (what, limit, found))
    c.check(is_admitted(admin.using(basic("n" * 64, "p" * 255))), "the longest name and password")


def retries(c):
    admin = started(c)

    def twice(method, path, body=None):
        key = {"Idempotency-Key": "the same for all"}
        first, second = (admin.request(method, path, body, key) for _ in range(2))
        return json.loads(first.body), second

    for request in (("PUT", "/access/roles/r"), ("PUT", "/access/users/u", {"password": PASSWORD}), ("POST", "/access/roles/r/grant", grant("select"))):
        first, second = twice(*request)
        c.check(second.status in (200, 201) and json.loads(second.body) == first, "%s: %s, then %r" % (request, first, second.body))
    admin.json("POST", "/access/roles/r/revoke", grant("select"))
    twice("POST", "/access/roles/r/grant", grant("select"))
    c.check(admin.json("GET", "/access/roles/r")["grants"] == [], "a late copy of a grant doesn't undo its revocation")
    for request in (("POST", "/access/tokens", {"user": "u", "expires": "1d"}), ("PUT", "/databases/shop", {"owner": "shop"})):
        first, second = twice(*request)
        made = first.get("owner", first)
        c.check(second.get("X-Rq-Error") == "ALREADY_APPLIED" and made["id"].encode() in second.body, "%s again: %r" % (request, second.body))
        c.check(is_admitted(admin.using(bearer(made["token"]))), "the first token works")
    c.check(admin.json("GET", "/access")["tokens"] == 2, "no retry has made a token")
    first, second = twice("DELETE", "/access/tokens/" + made["id"])
    c.check(json.loads(second.body) == first, "a revocation again: %r" % second.body)


def revocations_and_problems(c):
    admin = started(c)
    admin.json("PUT", "/databases/shop")
    admin.within("shop").sql("CREATE TABLE Orders(x)", "CREATE VIEW recent AS SELECT 1")
    admin.role("r", grant("select", "shop"), *(grant("select,insert", "shop", t) for t in ("orders", "recent", "odrers")), grant("load"), grant("select", table="orders"))
    admin.user("idle")
    c.check("also in this node's -auth file" in admin.user(ADMIN, "r")["warnings"][0], "a name that the file has, too")
    short = admin.new_token("idle", "1s")
    wait_for("the expiry", 30, lambda: admin.json("GET", "/access/tokens/" + short["id"])["expired"], 0.2)

    def problems():
        return sorted((p["kind"], p.get("database", ""), p.get("table") or p.get("token") or "") for p in admin.json("GET", "/access/check")["problems"])

    found = problems()
    c.check(found == [("also_in_file", "", ""), ("expired_token", "", short["id"]), ("no_effect", "default", ""), ("no_roles", "", ""), ("no_table", "default", "orders"),
                      ("no_table", "shop", "odrers")], found)
    for body, text in ((grant("select", "shop", "ORDERS"), "still has select, through its grant of select on the whole database"),
                       (grant("delete", "shop", "orders"), "had no grant of delete on table orders"), ({"permissions": ["ui"]}, "did not have ui"),
                       (grant("select", "shop"), "through its grant of select on table odrers"), (grant("insert", "shop", "orders"), None)):
        found = admin.json("POST", "/access/roles/r/revoke", body)["warnings"]
        c.check(len(found) == 1 and text in found[0] if text else found == [], "%s: %s" % (body, found))

    # A grant stays with its database, not with the name.
    number = admin.json("DELETE", "/databases/shop")["id"]
    admin.json("PUT", "/databases/shop")
    admin.json("POST", "/access/import", admin.json("GET", "/access/export"))
    left = [g for g in admin.json("GET", "/access/roles/r")["grants"] if g["database"] == "shop"]
    c.check([g.get("database_id") for g in left] == [number] * 2 and problems().count(("no_database", "", "")) == 2, left)
    admin.json("POST", "/access/roles/r/revoke", {"grants": left})
    c.check(("no_database", "", "") not in problems(), "grants on a dropped database can be revoked")


def export_and_import(c):
    admin = started(c)
    public = key_pair()[1]
    alice = admin.member("alice", grant("select", table="t"), permissions=["status"])
    admin.json("POST", "/access/users/alice", {"password": PASSWORD})
    lost = admin.new_token("alice")
    admin.json("PUT", "/access/jwt-keys/web", {"public_key": public, "role": "alice", "claims": ["email"]})
    export = admin.json("GET", "/access/export")
    c.check(export == {"format": 1, "roles": [admin.json("GET", "/access/roles/alice")], "users": [{"name": "alice", "roles": ["alice"]}],
                       "jwt_keys": [{"name": "web", "role": "alice", "public_key": raw_key(public), "claims": ["email"], "revoked": []}]}, export)
    refused(c, admin, 400, "INVALID_REQUEST", 'the key "web" has the same', "PUT", "/access/jwt-keys/again", {"public_key": public, "role": "alice"})
    bob = admin.member("bob", grant("schema"))
    admin.json("POST", "/access/roles/alice/grant", grant("schema"))
    admin.json("DELETE", "/access/tokens/" + lost["id"])
    admin.json("POST", "/access/jwt-keys/web/revoke", {"jti": "stolen"})

    before = admin.json("GET", "/access")
    for status, text, change in ((400, '"format"', lambda d: d.update(format=2)), (400, 'lacks "users"', lambda d: d.pop("users")),
                                 (400, "twice", lambda d: d["roles"].append({"name": "alice"})), (400, 'item 2 of "users"', lambda d: d["users"].append({})),
                                 (400, 'user "alice": "password_hash"', lambda d: d["users"][0].update(password_hash="$y$x")),
                                 (400, 'role "alice": "slect"', lambda d: d["roles"][0]["grants"].append(grant("slect"))),
                                 (400, "has the same", lambda d: d["jwt_keys"].append({**d["jwt_keys"][0], "name": "again"})),
                                 (404, "missing", lambda d: d["roles"][0]["grants"].append(grant("select", "missing"))),
                                 (409, "alice", lambda d: d["roles"].clear())):
        changed = copy.deepcopy(export)
        change(changed)
        said = admin.request("POST", "/access/import", changed)
        c.check(said.status == status and text in said.body.decode(), "%s: %d %r" % (text, said.status, said.body))
    c.check(admin.json("GET", "/access") == before, "a refused import changes nothing")

    admin.json("POST", "/access/import", export)
    expected = copy.deepcopy(export)
    expected["jwt_keys"][0]["revoked"] = ["stolen"]
    c.check(admin.json("GET", "/access/export") == expected, "the import keeps revoked JWTs, and nothing else")
    found = [is_admitted(who) for who in (alice, admin.using(basic("alice", PASSWORD)), bob, admin.using(bearer(lost["token"])))]
    c.check(found == [True, True, False, False], "credentials after the import: %s" % found)
    export["jwt_keys"][0].update(name="renamed", claims=[])
    admin.json("POST", "/access/import", export)
    c.check(admin.json("GET", "/access/jwt-keys/renamed")["revoked"] == ["stolen"], "revoked JWTs follow their public key")
    admin.json("POST", "/access/import", {"format": 1, "roles": [], "users": [], "jwt_keys": []})
    admin.json("POST", "/access/import", expected)
    c.check(admin.json("GET", "/access/export") == expected and not is_admitted(alice), "into an empty catalog, without credentials")


def an_import_names_its_changes(c):
    admin = started(c)
    admin.sql("CREATE TABLE t(x)")
    former = admin.using(bearer(admin.json("PUT", "/databases/portal", {"owner": "former"})["owner"]["token"]))
    export = admin.json("GET", "/access/export")
    c.check(admin.json("POST", "/access/diff", export) == {"added": [], "removed": []}, "an export equals the catalog")
    c.check(admin.json("POST", "/databases/portal/fork/copy")["warnings"] == ["these roles have grants on the source, but not on the fork: former"], "fork")
    admin.json("DELETE", "/databases/portal")
    said = tool(c, admin.node, "rqctl", "database", "undrop", "portal")
    c.check("apply again: former" in said.stderr, said)
    admin.json("DELETE", "/databases/portal")
    created = admin.json("PUT", "/databases/portal", {"owner": "current"})
    c.check("dropped database of this name" in created["warnings"][0], created)
    for path in ("/access/diff", "/access/import"):
        refused(c, admin, 400, "INVALID_REQUEST", 'earlier database "portal", but the present one belongs to role "current"', "POST", path, export)

    # After a purge, nothing tells the two databases apart.
    admin.json("POST", "/databases/portal/purge")
    export["roles"][0].update(permissions=["ui"], grants=[grant("select,insert", "portal"), grant("update", table="t")])
    expected = {"added": ['role "former": the permission ui', 'role "former": update on the table "t" of the database "default"',
                          'role "former": select, insert on the database "portal"'],
                "removed": ['role "current"', 'role "current": select, insert, update, delete, schema, past, branch, backup, load on the database "portal"',
                            'user "current"', 'user "current": the role "current"', 'user "current": the token ' + created["owner"]["id"]]}
    lines = ["- " + line for line in expected["removed"]] + ["+ " + line for line in expected["added"]]
    c.check(admin.json("POST", "/access/diff", export) == expected, admin.json("POST", "/access/diff", export))
    for words, status in ((("access", "diff", "-"), 403), (("--yes", "access", "import", "-"), 200)):
        said = tool(c, admin.node, "rqctl", *words, stdin=json.dumps(export))
        c.check(said.returncode == 0 and said.stdout.splitlines()[:len(lines)] == lines, said)
        c.check(("may have been revoked" in said.stderr) == ("import" in words), said)
        c.check(former.within("portal").request("GET", "/db/query?q=SELECT+1&level=linearizable").status == status, words)
    said = tool(c, admin.node, "rqctl", "--yes", "access", "import", "-", stdin=json.dumps(export))
    c.check(said.returncode == 0 and "revoked" not in said.stderr, f"an import that adds nothing: {said}")
    export["roles"][0]["grants"] = [grant("select", "missing")]
    refused(c, admin, 400, "INVALID_REQUEST", 'no database "missing"', "POST", "/access/diff", export)


def a_key_file_with_several_keys(c):
    admin = started(c)
    admin.role("app")
    old, new, newer = (key_pair()[1] for _ in range(3))

    def keys():
        return {key["name"]: key["public_key"] for key in admin.json("GET", "/access/jwt-keys")["jwt_keys"]}

    for second in (key_pair("ed448")[1], new[:-30]):
        refused(c, admin, 400, "INVALID_REQUEST", "PEM block 2", "PUT", "/access/jwt-keys/web", {"public_key": old + second, "role": "app"})
    for _ in range(2):
        said = admin.json("PUT", "/access/jwt-keys/web", {"public_key": old + "# next\n" + new + old, "role": "app"}, {"Idempotency-Key": "k"})
        c.check(keys() == {"web": raw_key(old), "web.2": raw_key(new)} and '"web.2"' in said["warnings"][0], said)
    said = admin.json("PUT", "/access/jwt-keys/next", {"public_key": new + newer, "role": "app"})
    c.check(keys()["next"] == raw_key(newer) and 'already registered as "web.2"' in said["warnings"][0], said)
    refused(c, admin, 400, "INVALID_REQUEST", "has the same", "PUT", "/access/jwt-keys/again", {"public_key": old + new, "role": "app"})
    for said in (admin.json("POST", "/access/jwt-keys/web/revoke", {"jti": "x"}), admin.json("DELETE", "/access/jwt-keys/web")):
        c.check(said["warnings"] == ['this does not apply to the JWTs of the key "web.2"'], said)
    export = admin.json("GET", "/access/export")
    export["jwt_keys"][0]["public_key"] = newer + old
    refused(c, admin, 400, "INVALID_REQUEST", "several keys", "POST", "/access/import", export)


def members(c):
    admin = started(c, 3, enable=False)
    n1, n2, n3 = admin.nodes

    def problems():
        return [(p["kind"], p["node"]) for p in admin.json("GET", "/access/check")["problems"]]

    def set_users(node, users, expected):
        write_users(node, users)
        signal_all(processes(node, "rq-gateway"), signal.SIGHUP)
        wait_for("the problems %s" % expected, 30, lambda: problems() == expected, 0.1)

    for users, kind, text in ((FILE_USERS[1:], "no_file_admin", 'node "n2" has no -auth file with a user'),
                              ([FILE_USERS[0], {"username": "*", "perms": ["ready", "backup"]}], "open_to_everybody", 'node "n2", the user * of the -auth file has backup')):
        set_users(n2, users, [(kind, "n2")])
        refused(c, admin, 409, "CONFLICT", text, "PUT", "/access")
    set_users(n2, FILE_USERS, [])
    add_node(c, "w", "-witness", "-join", n1.raft_address(), users=None)
    wait_for("the witness joins", 60, lambda: "w" in admin.json("GET", "/nodes?nonvoters"), 0.1)
    c.check(admin.on(n3).json("PUT", "/access")["unconfirmed"] == [], "a witness needs no users, and is not waited for")

    alice = admin.member("alice")
    c.check(all(is_admitted(alice.on(node)) for node in admin.nodes), "a new token works on every node")
    c.check(admin.on(n2).json("DELETE", "/access/tokens/" + alice.token_id)["unconfirmed"] == [], "all confirm")
    c.check(not any(is_admitted(alice.on(node)) for node in admin.nodes), "once confirmed, no node accepts it")

    # Its consensus replicates the entry, but that does not enforce it.
    paused = processes(n3, "rq-gateway")
    signal_all(paused, signal.SIGSTOP)
    try:
        c.at_once([(lambda: c.check(admin.json("DELETE", "/access/users/alice")["unconfirmed"] == ["n3"], "the silent node is named"),),
                   (lambda: c.check(problems() == [("silent_member", "n3")], "check names it"),),
                   (refused, c, admin, 503, "UNAVAILABLE", 'node "n3" does not respond', "DELETE", "/access")])
    finally:
        signal_all(paused, signal.SIGCONT)
    set_users(n3, FILE_USERS[1:], [("no_file_admin", "n3")])
    refused(c, admin, 409, "CONFLICT", 'node "n3"', "DELETE", "/access")


def without_a_users_file(c):
    node = add_node(c, "n1", users=None)
    node.wait_ready()
    anybody = Caller(node)
    refused(c, anybody, 409, "CONFLICT", 'node "n1" has no -auth file', "PUT", "/access")
    mine = anybody.json("GET", "/access/me")
    c.check((mine["user"], mine["enabled"]) == (None, False) and "all" in mine["permissions"], mine)
    c.check(anybody.json("GET", "/access") == {"enabled": False, "index": 0, "roles": 0, "users": 0, "tokens": 0, "jwt_keys": 0}, "an empty catalog")
    said = anybody.json("POST", "/access/import", {"format": 1, "roles": [{"name": "app"}], "users": [], "jwt_keys": []})
    c.check((said["added"], said["removed"]) == (['role "app"'], []), said)


def grants_on_missing_tables(c):
    admin = started(c)
    admin.json("PUT", "/databases/shop")
    admin.within("shop").sql("CREATE TABLE orders(x)", "CREATE VIEW recent AS SELECT 1")
    grants = [grant("select", "shop", name) for name in ("ORDERS", "recent", "ordres")]
    said = [admin.role("app", *grants), admin.json("POST", "/access/roles/app/grant", grant("insert", "shop", "ordres"))]
    export = admin.json("GET", "/access/export")
    said += [admin.json("POST", "/access/" + action, export) for action in ("diff", "import")]
    c.check(all(len(s.get("warnings", [])) == 1 and '"ordres", but the database shop has no such' in s["warnings"][0] for s in said), said)
    c.check(len(admin.json("GET", "/access/roles/app")["grants"]) == 3, "a grant was left out")
    c.check("warnings" not in admin.json("POST", "/access/roles/app/grant", grant("insert", "shop", "orders")), "a table that exists")
    response = admin.request("PUT", "/access/roles/large", b" " * 65537)
    c.check((response.status, response.body) == (413, b"request body too large: the limit for this path is 65536 bytes\n"), response.body)


TESTS = (objects, bad_requests, limits, retries, revocations_and_problems, export_and_import, an_import_names_its_changes,
         a_key_file_with_several_keys, members, without_a_users_file, grants_on_missing_tables)

if __name__ == "__main__":
    sys.exit(cases.main(TESTS, cases.Case, cases.arguments(__doc__).parse_args()))
