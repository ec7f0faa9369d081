#!/usr/bin/env python3
"""Dropping a database or revoking a credential frees what it held, although its clients send nothing."""

import contextlib
import json
import os
import re
import socket
import sys
import time
from collections.abc import Callable
from dataclasses import replace

sys.path.insert(0, os.path.join(os.path.dirname(os.path.abspath(__file__)), ".."))
import cases
from access import streams
from access.credentials import Signer
from access.harness import Caller, basic, bearer, grant, started
from cluster_nodes import Refused, wait_for
from session.hrana import execute
from tenants.records import ENDLESS, OWNER, listed, tenant

PATIENT = ["-http-idle-timeout", "1h", "-transaction-idle-timeout", "1h", "-transaction-timeout", "1h", "-transaction-turn-timeout", "1h"]
LARGE = "SELECT zeroblob(1000000) FROM json_each('%s')" % ([0] * 8)
NO_LIMIT = "?timeout=1h&db_timeout=1h"


def post(who: Caller, target: str, body: object, missing_bytes: int = 0) -> socket.socket:
    """Sends a request, and reads nothing."""
    data = body if isinstance(body, bytes) else json.dumps(body).encode()
    client = socket.socket()
    client.setsockopt(socket.SOL_SOCKET, socket.SO_RCVBUF, 1 << 16)
    client.settimeout(60)
    client.connect((who.node.host, who.node.http_port))
    client.sendall(f"POST {who.base}{target} HTTP/1.1\r\nHost: x\r\nAuthorization: {who.authorization}\r\n"
                   f"Content-Length: {len(data) + missing_bytes}\r\n\r\n".encode() + data)
    return client


def head_of(client: socket.socket) -> str:
    return client.recv(4096).decode(errors="replace")


def hrana(*texts: str) -> dict:
    return {"requests": [execute(text) for text in texts]}


def metric(admin: Caller, series: str) -> float:
    return float(re.search(rf"^{re.escape(series)} (\S+)$", admin.request("GET", "/metrics").body.decode(), re.M)[1])


class Holder:
    """A tenant's client that holds one of everything."""

    def __init__(self, admin: Caller, who: Caller) -> None:
        self.who = who
        admin.within("shop").json("PUT", "/db/changes")
        self.branch = who.json("POST", "/db/branches")["branch"]
        self.session_text = who.json("POST", "/db/request?session=", ["CREATE TEMP TABLE own(x)"])["session"]
        self.url = "/session/" + who.json("POST", "/session")["session"]
        self.baton = who.json("POST", "/v3/pipeline", {"requests": [{"type": "store_sql", "sql_id": 1, "sql": "SELECT 1"}]})["baton"]
        who.json("POST", "/v3/pipeline", hrana("BEGIN", "SELECT * FROM t"))
        who.json("POST", self.url + "/db/request", ["BEGIN", "SELECT * FROM t"])
        self.unread = post(who, "/v3/pipeline", hrana(LARGE))
        self.unread.recv(1)
        self.download = streams.Download(who, "/db/query?fmt=csv&q=" + LARGE.replace(" ", "+"), "1.1")
        self.feed = streams.Download(who, "/db/changes")
        self.socket = streams.opened(who)
        streams.run(self.socket, "BEGIN")
        streams.run(self.socket, "SELECT * FROM t")
        self.clients = {"a load": post(who, "/db/load", b"INSERT INTO t VALUES('loaded');", 100)}
        listed(admin, path="/db/load")
        self.arriving = post(who, "/db/request", b'["SELECT', 100)
        listed(admin, path="/db/request", state="receiving")
        who.json("POST", "/db/tx?write", ["INSERT INTO t VALUES('uncommitted')"])
        for name, target, body, state in (("a read", "/db/query" + NO_LIMIT, [ENDLESS], "running"), ("a step", "/db/tx" + NO_LIMIT, [ENDLESS], "running"),
                                          ("a read of libSQL", "/v2/pipeline" + NO_LIMIT, hrana(ENDLESS), "running"),
                                          ("a write behind the lock", "/db/execute" + NO_LIMIT, ["INSERT INTO t VALUES('late')"], "waiting")):
            self.clients[name] = post(who, target, body)
            listed(admin, path=target.partition("?")[0], state=state)


def check_freed(c: cases.Case, admin: Caller, holder: Holder, code: str) -> None:
    """Nothing that is checked here has a time limit that ends it within the test."""
    for name, client in holder.clients.items():
        head = head_of(client)
        c.check(code in head or "SQLITE_AUTH" in head, f"{name}: {head}")
    head = head_of(holder.arriving)
    c.check(code in head or "was dropped while" in head, f"a request whose body stalls: {head}")
    c.check(streams.close_of(holder.socket)[0] == 1000, "the WebSocket")
    c.check(holder.feed.rest()[-1].get("code") == code, "the change stream")
    wait_for("the end of all requests", 60, lambda: not [r for r in admin.json("GET", "/requests")["requests"] if r.get("database") == "shop"])
    for kind in ("reads", "transactions"):
        wait_for(f"the end of the {kind}", 60, lambda kind=kind: metric(admin, f'rq_work_in_progress{{kind="{kind}"}}') == 0)
    c.check(holder.download.is_cut(), "the download")
    try:
        size = sum(iter(lambda: len(holder.unread.recv(1 << 20)), 0))
    except ConnectionError:
        size = 0
    c.check(size < 8_000_000, "the unread response was kept")


def check_sessions_are_gone(c: cases.Case, holder: Holder, again: Caller) -> None:
    """again: the same user."""
    c.check(again.request("POST", holder.url + "/db/query", ["SELECT 1"]).status == 404, "the session URL")
    said = again.request("POST", "/v3/pipeline", {"baton": holder.baton, "requests": [{"type": "execute", "stmt": {"sql_id": 1}}]})
    c.check(b'"rows"' not in said.body, f"the stream: {said.body}")
    again.sql("INSERT INTO t VALUES('next')")
    c.check(again.rows("SELECT x FROM t") == [("next",)], f"rows: {again.rows('SELECT x FROM t')}")


def await_lost_tables(holder: Holder, admin: Caller) -> None:
    """The administrator looks, because a use by their user would keep them."""
    wait_for("the end of the temporary tables", 60,
             lambda: b"are gone" in admin.within("shop").request("POST", "/db/query?session=" + holder.session_text, ["SELECT * FROM own"]).body)


def await_no_branch(admin: Caller) -> None:
    wait_for("the end of the branch", 60, lambda: admin.within("shop").json("GET", "/status")["store"]["history"]["branches"] == 0)


def with_new_token(admin: Caller, who: Caller, expires: str = "1h") -> Caller:
    made = admin.new_token("shop", expires)
    return replace(who, authorization=bearer(made["token"]), token=made["token"], token_id=made["id"])


def a_database_is_dropped_and_restored(c: cases.Case) -> None:
    admin = started(c, flags=PATIENT)
    shop, blog = tenant(admin, "shop"), tenant(admin, "blog")
    holder = Holder(admin, shop)
    neighbor = streams.opened(blog)
    while shop.request("POST", "/db/branches").status == 200:
        pass
    admin.json("DELETE", "/databases/shop")
    check_freed(c, admin, holder, "NO_DATABASE")
    made = []
    wait_for("all 16 branches for the neighbor", 60, lambda: (blog.request("POST", "/db/branches").status == 200 and made.append(1)) or len(made) == 16, 0.01)
    c.check("result" in streams.run(neighbor, "SELECT 1"), "the neighbor's WebSocket")
    admin.json("POST", "/databases/shop/undrop")
    check_sessions_are_gone(c, holder, shop)
    await_lost_tables(holder, admin)
    c.check("result" in streams.run(streams.opened(shop), "SELECT 1"), "a WebSocket after the undrop")


def a_database_is_dropped_at_another_node(c: cases.Case) -> None:
    """Without access control."""
    admin = started(c, 2, flags=PATIENT, enable=False)
    wait_for("the database", 60, lambda: admin.json("PUT", "/databases/shop"))
    shop = admin.on(admin.nodes[1]).within("shop").using(admin.authorization.replace("Basic", "Bearer"))
    shop.sql("CREATE TABLE t(x)")
    holder = Holder(replace(shop, base=""), shop)
    admin.json("DELETE", "/databases/shop")
    check_freed(c, replace(shop, base=""), holder, "NO_DATABASE")


def a_token_is_revoked(c: cases.Case) -> None:
    admin = started(c, flags=PATIENT)
    shop = tenant(admin, "shop")
    again = with_new_token(admin, shop)
    rotated = "/session/" + shop.json("POST", "/session")["session"] + "/db/request"
    shop.json("POST", rotated, ["CREATE TEMP TABLE kept(x)"])
    again.json("POST", rotated, ["INSERT INTO kept VALUES(7)"])
    holder = Holder(admin, shop)
    admin.json("DELETE", "/access/tokens/" + shop.token_id)
    check_freed(c, admin, holder, "UNAUTHORIZED")
    check_sessions_are_gone(c, holder, again)
    await_lost_tables(holder, admin)
    c.check(again.json("POST", rotated, ["SELECT * FROM kept"])["results"][0].get("values") == [[7]], "a session that has moved to the new token")
    c.check(again.rows("SELECT count(*) FROM t", "branch=" + holder.branch) == [(0,)], "the user's branch")


def a_user_is_dropped(c: cases.Case) -> None:
    admin = started(c, flags=PATIENT)
    holder = Holder(admin, tenant(admin, "shop"))
    admin.json("DELETE", "/access/users/shop")
    check_freed(c, admin, holder, "UNAUTHORIZED")
    await_lost_tables(holder, admin)
    await_no_branch(admin)


def a_user_loses_the_database(c: cases.Case) -> None:
    admin = started(c, flags=PATIENT)
    holder = Holder(admin, tenant(admin, "shop"))
    admin.json("POST", "/access/roles/shop/revoke", grant(OWNER, "shop"))
    check_freed(c, admin, holder, "SQLITE_AUTH")
    await_lost_tables(holder, admin)


def jwts_and_passwords_are_revoked(c: cases.Case) -> None:
    admin = started(c, flags=PATIENT)
    shop = tenant(admin, "shop")
    signer = Signer(admin.node.work_dir, "web")
    admin.json("PUT", "/access/jwt-keys/web", {"public_key": signer.public, "role": "shop"})
    admin.user("ann", "shop", password="the first password")
    first, second = (shop.using(signer.sign({"sub": "ann", "jti": "j" * 200 + jti})) for jti in "12")
    callers = {"first": first, "rotated": first, "second": second, "no jti": shop.using(signer.sign({"sub": "bob"})), "token": shop,
               "password": shop.using(basic("ann", "the first password"))}
    texts = {name: who.json("POST", "/db/request?session=", ["CREATE TEMP TABLE own(x)"])["session"] for name, who in callers.items()}
    second.rows("SELECT * FROM own", "session=" + texts["rotated"])

    def lost() -> set[str]:
        return {name for name, text in texts.items() if b"are gone" in admin.within("shop").request("POST", "/db/query?session=" + text, ["SELECT * FROM own"]).body}

    admin.json("POST", "/access/jwt-keys/web/revoke", {"jti": "j" * 200 + "1"})
    wait_for("the end of the revoked JWT's tables", 60, lambda: "first" in lost())
    c.check(lost() == {"first"}, f"after a JWT was revoked: {lost()}")
    admin.json("POST", "/access/users/ann", {"password": "the second password"})
    wait_for("the end of the old password's tables", 60, lambda: "password" in lost())
    c.check(lost() == {"first", "password"}, f"after a password was changed: {lost()}")


def a_token_is_revoked_while_an_access_body_arrives(c: cases.Case) -> None:
    """A small body, and one that is checked chunk by chunk. The rest is sent whether or not the node has responded."""
    admin = started(c, flags=PATIENT)
    exported = admin.json("GET", "/access/export")
    admin.user("victim")
    for i, (target, body) in enumerate((("/access/tokens", {"user": "victim", "expires": "1h"}), ("/access/diff", exported), ("/access/import", exported))):
        operator = admin.member(f"operator{i}", permissions=["all"])
        data = json.dumps(body).encode()
        with post(operator, target, data[:-1], 1) as client:
            listed(admin, user=f"operator{i}", state="receiving")
            admin.json("DELETE", "/access/tokens/" + operator.token_id)
            before = admin.json("GET", "/access/export"), admin.json("GET", "/access/tokens")["tokens"]
            with contextlib.suppress(ConnectionError):
                client.sendall(data[-1:])
            c.check(" 401 " in (head := head_of(client)), f"{target}: {head}")
        c.check((admin.json("GET", "/access/export"), admin.json("GET", "/access/tokens")["tokens"]) == before, f"{target} has changed something")


def a_node_stops_meanwhile(c: cases.Case) -> None:
    """A sanitized build finds what is used after it was freed, or never freed."""
    admin = started(c, flags=PATIENT)
    holder = Holder(admin, tenant(admin, "shop"))
    c.check(admin.node.stop() == 0 and "Sanitizer" not in admin.node.log(), f"the stop, with {len(holder.clients)} requests in progress")


def until_it_expires(make: Callable[[int], Caller], hold: Callable[[Caller], object]) -> object:
    """Holds something with a credential of so many seconds. A slow machine needs a longer one."""
    for seconds in (2, 8, 32):
        try:
            return hold(make(seconds))
        except Refused as e:
            if e.status != 401:
                raise
    raise ValueError("no credential lasted long enough")


def credentials_expire(c: cases.Case) -> None:
    admin = started(c, flags=PATIENT)
    shop = tenant(admin, "shop")
    signer = Signer(admin.node.work_dir, "web")
    admin.json("PUT", "/access/jwt-keys/web", {"public_key": signer.public, "role": "shop"})

    def jwt(seconds: int) -> Caller:
        return shop.using(signer.sign({"sub": "ann", "exp": int(time.time()) + 1 + seconds}))

    def hold(who: Caller) -> str:
        url = "/session/" + who.json("POST", "/session")["session"] + "/db/query"
        who.json("POST", "/db/tx?write", ["INSERT INTO t VALUES('uncommitted')"])
        return url

    for make, status in ((lambda seconds: with_new_token(admin, shop, f"{seconds}s"), 404), (jwt, 200)):
        url = until_it_expires(make, hold)
        shop.sql("INSERT INTO t VALUES(1)", params="timeout=1m")    # it waits for the write lock
        found = make(3600).request("POST", url, ["SELECT 1"]).status
        c.check(found == status, f"the session URL with the next credential: {found}, not {status}")
    c.check(shop.rows("SELECT x FROM t") == [(1,), (1,)], "a transaction was committed")


TESTS = [a_database_is_dropped_and_restored, a_database_is_dropped_at_another_node, a_token_is_revoked, a_user_is_dropped, a_user_loses_the_database,
         a_node_stops_meanwhile, credentials_expire, jwts_and_passwords_are_revoked, a_token_is_revoked_while_an_access_body_arrives]

if __name__ == "__main__":
    sys.exit(cases.main(TESTS, cases.Case, cases.arguments(__doc__).parse_args()))
