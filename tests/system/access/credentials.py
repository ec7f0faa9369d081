#!/usr/bin/env python3
"""Passwords, tokens and JWTs of the access catalog: how they are sent, what they allow, and when they end."""

import base64
import contextlib
import json
import os
import signal
import subprocess
import sys
import time

sys.path.insert(0, os.path.join(os.path.dirname(os.path.abspath(__file__)), ".."))
import cases
import rqproxy
from access import streams
from access.harness import ADMIN, FILE_USERS, Caller, add_node, basic, bearer, grant, started, tool, write_users
from cluster_nodes import processes, signal_all, wait_for

READ = ["SELECT * FROM t"]


def status(who):
    return who.request("POST", "/db/query", READ).status


def passwords_and_tokens(c):
    admin = started(c)
    admin.sql("CREATE TABLE t(x)")
    alice = admin.member("alice", grant("select"))
    admin.user("bob", "alice", password="bob's password")
    admin.user(ADMIN, "alice", password="of the catalog")
    token, wrong = alice.token, alice.token[:-1] + "01"[alice.token[-1] == "0"]
    c.check(len(basic("x" * 14, token)) <= len("Basic ") + 76, "pyrqlite would break the header's line")
    for header, expected in ((bearer(token), 200), ("bearer  " + token, 200), (basic("alice", token), 200), (basic("bob", "bob's password"), 200),
                             (basic("bob", "bob's password").replace("Basic", "Bearer"), 200), (basic("bob", token), 401), (basic("alice", ""), 401),
                             (basic("", token), 200), (basic("", wrong), 401), (basic("", "bob's password"), 401),
                             (bearer(wrong), 401), (bearer(token + "0"), 401), (bearer(token.upper()), 401), (basic("bob", "wrong"), 401),
                             (basic("nobody", "bob's password"), 401), ("Basic " + token, 401), (bearer("a.b.c"), 401), (None, 401),
                             (basic(ADMIN, "of the catalog"), 401)):
        found = [status(admin.using(header)) for _ in range(2)]     # the second time from the cache
        c.check(found == [expected] * 2, f"{header}: {found}")
    for header, expected in ((bearer(token), "hello_ok"), (basic("bob", "bob's password").replace("Basic", "Bearer"), "hello_ok"), (bearer(wrong), "hello_error")):
        c.check(streams.hello(admin.using(header))[1]["type"] == expected, f"a WebSocket with {header}")

    bob = admin.using(basic("bob", "bob's password").replace("Basic", "Bearer"))
    socket = streams.opened(bob)
    admin.json("POST", "/access/users/bob", {"password": "wrong"})
    c.check([status(bob), status(admin.using(basic("bob", "wrong")))] == [401, 200], "after a change of the password")
    c.check(streams.close_of(socket) == (1000, "these credentials were revoked"), "a WebSocket after a change of the password")
    write_users(admin.node, [*FILE_USERS, {"username": "bob", "password": "of the file", "perms": ["query"]}])
    wait_for("the new file", 30, lambda: status(admin.using(basic("bob", "wrong"))) == 401)
    c.check(status(admin.using(basic("bob", "of the file"))) == 200, "the file decides for its names")

    admin.json("DELETE", "/access")
    c.check([status(alice), status(admin)] == [401, 200], "while access control is disabled")
    admin.json("PUT", "/access")
    c.check(status(alice) == 200, "after it is enabled again")
    admin.json("DELETE", "/access/users/alice")
    admin.user("alice", "alice")
    c.check(status(alice) == 401, "a token of an earlier user with this name")
    found = {status(admin.using(basic("alice", str(i)))) for i in range(40)}
    c.check(found == {401, 429}, f"guessed passwords: {found}")


def expiry(c):
    admin = started(c)
    admin.sql("CREATE TABLE t(x)")
    admin.json("PUT", "/db/changes")
    alice = admin.member("alice", grant("select"))
    proxy = rqproxy.started(c, [admin.node])
    for lifetime in ("2s", "6s", "20s"):    # on a busy machine the first may expire before it is used
        brief = admin.using(bearer(admin.new_token("alice", lifetime)["token"]))
        renewed = streams.hello(brief.on(proxy))[0]
        with contextlib.suppress(ConnectionError, ValueError):
            renewed.hello(alice.token)
        clients = [(who.node.node_id, *streams.hello(who), streams.Download(who, "/db/changes")) for who in (brief, brief.on(proxy))]
        if clients[-1][-1].status != 401:
            break
    for where, socket, greeting, stream in clients:
        c.need(greeting == {"type": "hello_ok"} and stream.status == 200, f"{where}, before the expiry: {greeting}, {stream.status}")
        c.check(streams.close_of(socket) == (1000, "the token has expired"), f"{where}: an idle WebSocket")
        c.check(stream.rest() == [{"error": "the token has expired", "code": "UNAUTHORIZED"}], f"{where}: an idle stream")
    renewed.ask(streams.OPEN)
    c.check("result" in streams.run(renewed, READ[0]), "a WebSocket that has sent another token in time")
    response = brief.request("POST", "/db/query", READ)
    c.check((response.status, response.body) == (401, b"the token has expired\n"), f"a request: {response.status} {response.body}")
    revoked = admin.member("bob")
    admin.json("DELETE", "/access/tokens/" + revoked.token_id)
    status(revoked)
    c.check(admin.node.log_says("revoked, expired or unknown"), "a record is missing in the log")
    log = admin.node.log()
    c.check('the token has expired: "token ' in log and f'revoked, expired or unknown: "token {revoked.token_id}"' in log and "Wrong user" not in log, "the log")


def without_a_file(c):
    """A node that joins without a file finds access control off, until it has the log."""
    admin = started(c)
    admin.sql("CREATE TABLE t(x)")
    alice = admin.member("alice", grant("select"))
    leader = processes(admin.node, "rq-consensus")
    signal_all(leader, signal.SIGSTOP)
    node = add_node(c, "n2", "-join", admin.node.raft_address(), "-raft-non-voter", users=None)
    anonymous = Caller(node)

    def greeted():
        socket = streams.Socket(node)
        return socket if socket.hello() == {"type": "hello_ok"} else None
    wait_for("the gateway", 60, lambda: anonymous.request("GET", "/readyz?noleader").status == 200)
    socket = wait_for("an anonymous WebSocket", 60, greeted)
    anonymous.json("POST", "/db/execute?queue&noleader", ["INSERT INTO t VALUES('queued')"])

    def keep_trying(target, sql):
        found = set()
        wait_for("a refusal", 90, lambda: found.add(anonymous.request("POST", target, [sql]).status) or 401 in found, 0.001)
        c.check(200 not in found, f"{target} at a node that catches up: {found}")

    def with_a_token():
        found = set()
        wait_for("a result", 90, lambda: found.add(status(alice.on(node))) or 200 in found, 0.001)
        c.check(found <= {200, 503, 504}, f"a valid token at a node that catches up: {found}")
    c.at_once([(with_a_token,), (keep_trying, "/db/execute", "INSERT INTO t VALUES('anonymous')"), (keep_trying, "/db/query?level=linearizable", READ[0]),
               (signal_all, leader, signal.SIGCONT)])
    c.check(streams.close_of(socket)[0] == 1013, "an anonymous WebSocket")
    c.check(node.log_says("is refused: its credentials"), "a record is missing in the log")
    c.check([status(who.on(node)) for who in (anonymous, admin, alice)] == [401, 401, 200], "only users of the catalog")
    allowed = anonymous.request("OPTIONS", "/db/query").get("Access-Control-Allow-Headers")
    c.check("Authorization" in allowed, f"CORS: {allowed}")

    store, gateway = processes(node, "rq-store"), processes(node, "rq-gateway")
    signal_all(store, signal.SIGSTOP)
    signal_all(gateway, signal.SIGKILL)
    wait_for("the new gateway", 60, lambda: anonymous.request("GET", "/readyz?noleader").status == 200)
    c.check([status(anonymous), status(alice.on(node))] == [503, 503], "before the store has said whether there are users")
    signal_all(store, signal.SIGCONT)
    found = [wait_for("a decision", 60, lambda who=who: {status(who)} - {503}) for who in (anonymous, alice.on(node))]
    c.check(found == [{401}, {200}], f"after a restart of the gateway: {found}")
    c.check(admin.rows(READ[0]) == [], f"anonymous writes: {admin.rows(READ[0])}")


def with_a_file(c):
    """Clients take a 401 as final, so a node that is yet to get the log must not send one for a valid token."""
    admin = started(c)
    admin.sql("CREATE TABLE t(x)")
    alice = admin.member("alice", grant("select"))
    leader = processes(admin.node, "rq-consensus")
    signal_all(leader, signal.SIGSTOP)
    alice = alice.on(add_node(c, "n2", "-join", admin.node.raft_address(), "-raft-non-voter"))
    found = {wait_for("the gateway", 60, lambda: status(alice)) for _ in range(2)}
    signal_all(leader, signal.SIGCONT)
    wait_for("a result", 90, lambda: found.add(status(alice)) or 200 in found, 0.001)
    c.check(found <= {200, 503, 504}, f"a valid token: {found}")


def encode(data):
    return base64.urlsafe_b64encode(data if isinstance(data, bytes) else json.dumps(data).encode()).rstrip(b"=").decode()


class Signer:
    def __init__(self, directory, name):
        self.key, self.message = os.path.join(directory, name + ".pem"), os.path.join(directory, "message")
        self.openssl("genpkey", "-algorithm", "ed25519", "-out", self.key)
        self.public = self.openssl("pkey", "-pubout", "-in", self.key).decode()

    @staticmethod
    def openssl(*words):
        return subprocess.run(["openssl", *words], check=True, capture_output=True).stdout

    def sign(self, claims, header=None):
        text = encode(header or {"alg": "EdDSA", "typ": "JWT"}) + "." + encode(claims)
        with open(self.message, "w") as f:
            f.write(text)
        return bearer(text + "." + encode(self.openssl("pkeyutl", "-sign", "-rawin", "-inkey", self.key, "-in", self.message)))


def reach(who):
    """For each database: "w" if it can write, "r" if it can only read, "-" if neither."""
    found = ""
    for name in ("default", "shop", "other"):
        there = who.within(name)
        found += "-" if status(there) != 200 else "r" if there.denied("INSERT INTO t VALUES(1)") else "w"
    return found


def jwts(c):
    admin = started(c)
    for name in ("shop", "other"):
        admin.json("PUT", "/databases/" + name)
    for name in ("default", "shop", "other"):
        admin.within(name).sql("CREATE TABLE t(x)")
    admin.role("app", grant("schema"), grant("select,insert", "shop", "t"), permissions=["snapshot"])
    web, unknown = Signer(admin.node.work_dir, "web"), Signer(admin.node.work_dir, "unknown")
    admin.json("PUT", "/access/jwt-keys/web", {"public_key": web.public, "role": "app", "claims": ["email"]})
    now, every = int(time.time()), {"ns": ["default", "shop", "other"]}

    for claims, expected in (({}, "ww-"), ({"a": "rw", "exp": now + 3600, "nbf": now + 50, "iat": now, "iss": "i", "sub": "s", "email": [1]}, "ww-"),
                             ({"a": "ro"}, "rr-"), ({"id": "shop"}, "-w-"), ({"id": "shop", "a": "ro"}, "-r-"), ({"id": "other"}, "---"),
                             ({"id": ""}, "---"), ({"p": {}}, "---"), ({"p": {"rw": {"tags": ["shop"]}}}, "---"), ({"p": {"rw": every}}, "ww-"),
                             ({"p": {"roa": every, "rwa": {"ns": ["shop"]}}}, "rw-"), ({"p": {"ddl": {"ns": ["default"]}}}, "w--"),
                             ({"a": "rw", "id": "default", "p": {"ro": {"ns": ["shop"]}}}, "-r-"),
                             ({"p": {"ro": {"ns": [f"tenant-{i}" for i in range(190)] + ["shop"]}}}, "-r-")):
        found = reach(admin.using(web.sign(claims)))
        c.check(found == expected, f"{str(claims)[:100]}: {found}")
    found = [admin.using(web.sign(claims)).request("POST", "/reap").status for claims in ({}, {"a": "ro"}, {"id": "default"})]
    c.check(found == [200, 403, 403], f"a narrowed token and the role's cluster permissions: {found}")
    c.check(admin.using(web.sign({"a": "ro"})).denied("CREATE TABLE u(x)") and not admin.using(web.sign({"a": "rw"})).denied("CREATE TABLE u(x)"), "DDL")

    for claims, named in (({"A": "ro"}, '"A"'), ({"a": "r0"}, '"a"'), ({"a": None}, '"a"'), ({"ID": "shop"}, '"ID"'), ({"id": ["shop"]}, '"id"'),
                          ({"p": None}, '"p"'), ({"p": {"readonly": every}}, '"p.readonly"'), ({"p": {"ro": ["shop"]}}, '"p.ro"'),
                          ({"p": {"ro": {"namespaces": []}}}, '"p.ro.namespaces"'), ({"p": {"ro": {"ns": "shop"}}}, '"p.ro.ns"'),
                          ({"p": {"ro": {"ns": [1]}}}, '"p.ro.ns"'), ({"expires": now}, '"expires"'), ({"exp": str(now)}, '"exp"'),
                          ({"exp": now * 1000}, '"exp"'), ({"exp": -1}, '"exp"'), ({"aud": "another service"}, '"aud"'), ({"jti": 1}, '"jti"'),
                          ({"exp": 0}, "expired"), ({"exp": now - 1}, "expired"), ({"nbf": now + 3600}, "not valid yet"),
                          (b'{"a":"ro","a":"rw"}', "payload"), (b'{"id":"shop\\u0000"}', "payload"), (b"[]", "payload")):
        response = admin.using(web.sign(claims)).request("POST", "/db/query", READ)
        c.check(response.status == 401 and named in response.body.decode(), f"{claims}: {response.status} {response.body}")
    head, _, signature = web.sign({"a": "ro"}).split(".")
    for what, header in (("another key", unknown.sign({})), ("other claims", f"{head}.{encode({})}.{signature}"), ("no signature", f"{head}.{encode({})}."),
                         ("alg none", web.sign({}, {"alg": "none"})), ("HS256", web.sign({}, {"alg": "HS256"})),
                         ("crit", web.sign({}, {"alg": "EdDSA", "crit": ["b64"]})), ("too long", web.sign({"sub": "x" * 2894}))):
        c.check(status(admin.using(header)) == 401, what)
    longest = web.sign({"sub": "x" * 2893})
    c.check(len(longest) == len("Bearer ") + 4000 and status(admin.using(longest)) == 200, f"the longest JWT: {len(longest)}")

    first, second = (admin.using(web.sign({"sub": name, "jti": name, "p": {"ro": {"ns": ["default"] + ["x" * 60] * 20}}})) for name in ("first", "second"))
    c.check(second.request("POST", first.json("POST", "/session")["path"] + "db/query", READ).status == 404, "a session of another sub")
    admin.role("boss", grant("select"), permissions=["access"], audit=True)
    admin.json("PUT", "/access/jwt-keys/office", {"public_key": unknown.public, "role": "boss"})
    ann = admin.using(unknown.sign({"sub": "ann"}))
    ann.denied("DELETE FROM t")
    ann.role("made")
    admin.using(unknown.sign({"sub": "x" + "é" * 200})).role("long")
    for text in ("Statement of office/ann (JWT)", "Denied to office/ann (JWT)", "office/ann requested PUT", 'by "office/ann"', 'by "office/x' + "é" * 63 + '"'):
        c.check(admin.node.log_says(text, 10), f"no record with {text}")
    proxy = rqproxy.started(c, [admin.node])
    c.check("result" in streams.run(streams.opened(first.on(proxy)), READ[0]), "a long JWT in a WebSocket through rq-proxy")
    socket = streams.opened(first)
    admin.json("POST", "/access/jwt-keys/web/revoke", {"jti": "first"})
    c.check([status(first), status(second), streams.close_of(socket)[0]] == [401, 200, 1000], "a revoked jti")
    admin.json("DELETE", "/access/jwt-keys/web")
    c.check(status(second) == 401, "a key that was removed")


def reasons(c):
    admin = started(c)
    admin.sql("CREATE TABLE t(x)")
    token = admin.member("alice", grant("select")).token
    wrong = token[:-1] + "01"[token[-1] == "0"]
    web, unknown = Signer(admin.node.work_dir, "web"), Signer(admin.node.work_dir, "unknown")
    admin.json("PUT", "/access/jwt-keys/web", {"public_key": web.public, "role": "alice"})
    places = [admin, admin.on(rqproxy.started(c, [admin.node]))]

    def expect(header, words):
        for who in (place.using(header) for place in places):
            what = f"{str(header)[:40]} at {who.node.node_id}"
            for path, body in (("/db/query", READ), ("/v2/pipeline", {"requests": []})):
                response = who.request("POST", path, body)
                reason, text = response.get("X-Rq-Reason") or "", response.body.decode().strip()
                has_body = header is not None and not header.startswith("Basic")
                c.check(response.status == 401 and words in reason and (text and reason.startswith(text) if has_body else not text),
                        f"{what}, {path}: {response.status} {reason!r} {text!r}")
            if header is not None and header.startswith("Bearer "):
                said = streams.hello(who)[1]
                c.check(words in said["error"]["message"] and said["error"]["code"] == "AUTH_JWT_INVALID", f"{what}, a WebSocket: {said}")

    for header, words in ((None, "no credentials"), (token, "neither Bearer nor Basic"), ("Token " + token, "neither Bearer nor Basic"), ("Bearer", "is empty"),
                          (bearer("undefined"), "neither a token"), (bearer(token[:-3]), "truncated"), (bearer(wrong), "rqctl token list"),
                          ("Basic " + token, "USER:PASSWORD"), ("Basic rq_d36d916f28638d6d_" + "Ojo6" * 5 + "Oj", "USER:PASSWORD"),
                          (basic("alice", token[:-3]), "truncated"), (basic("alice", web.sign({})[7:]), "cannot be a password"),
                          *[(basic(name, password), words) for name in (ADMIN, "nobody")
                            for password, words in (("x", "wrong user name or password"), (token, "another user's"))],
                          (web.sign({"sub": "x" * 2900}), "4000 bytes"), (web.sign({})[:-4], "truncated"), (unknown.sign({}), "jwt-key add"),
                          (web.sign({}, {"alg": "HS256"}), "EdDSA"), (web.sign({"aud": "x"}), "audience"), (web.sign({"x": 1}), "--claims"),
                          (web.sign({"exp": 1}), "expired. Get"), (web.sign({"nbf": int(time.time()) + 3600}), "clocks")):
        expect(header, words)
    for who in places:
        c.check(status(who.using(bearer(f'"{token}"'))) == 200, "a token in quotes")
        c.check(streams.hello(who.using(bearer(f" '{token}'\r\n")))[1] == {"type": "hello_ok"}, "a WebSocket's token with whitespace")
    for program, words in (("rqsql", READ), ("rqctl", ["whoami"])):
        said = tool(c, admin.node, program, *words, env={"RQSQL_TOKEN": token[:-3]}).stderr
        c.check("truncated or mistyped. Copy it again" in said, f"{program}: {said}")
    admin.json("DELETE", "/access")
    for header in (bearer(token), web.sign({}), basic("alice", token)):
        expect(header, "rqctl access enable")


TESTS = [passwords_and_tokens, expiry, without_a_file, with_a_file, jwts, reasons]

if __name__ == "__main__":
    sys.exit(cases.main(TESTS, cases.Case, cases.arguments(__doc__).parse_args()))
