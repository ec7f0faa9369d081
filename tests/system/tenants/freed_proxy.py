#!/usr/bin/env python3
"""As freed.py, for what rq-proxy holds."""

import os
import sys
from collections.abc import Callable
from dataclasses import replace

sys.path.insert(0, os.path.join(os.path.dirname(os.path.abspath(__file__)), ".."))
import cases
import rqproxy
from access import harness, streams
from cluster_nodes import wait_for
from tenants.exhaust import LONG, new_proxy, new_tenant, refusal
from tenants.exhausters import CLOSE, execute
from tenants.freed import PATIENT
from tenants.tenant import MIB, Tenant, rows_of

OWNER = "select,insert,update,delete,schema,past,branch,backup,load"
COUNTED = ("proxy_routes", "proxy_idle_transactions", "proxy_streams")


def used(proxy: rqproxy.Proxy, *names: str) -> list[int]:
    resources = proxy.status()["resources"]
    return [resources[name]["used"] for name in names]


class Holder:
    """A client that holds one of everything, and reads nothing."""

    def __init__(self, tenant: Tenant) -> None:
        self.tenant = tenant
        self.session = "/session/" + tenant.post("/session")["session"]
        self.transaction = "/db/tx/" + tenant.post("/db/tx", ["SELECT v FROM t"])["transaction"]
        self.baton = tenant.pipeline({"type": "store_sql", "sql_id": 1, "sql": "SELECT v FROM t"}, execute("BEGIN"))["baton"]
        self.socket = streams.opened(harness.Caller(tenant.front, harness.bearer(tenant.token), tenant.base))
        self.unread = [tenant.begin(method, path, body, stalls=True) for method, path, body in (
            ("POST", "/db/query", [rows_of(2 * MIB)]), ("POST", "/db/query", [rows_of(200_000)]), ("GET", "/db/backup", b""),
            ("POST", "/v2/pipeline", {"requests": [execute(rows_of(2 * MIB)), CLOSE]}))]
        for connection in self.unread:
            connection.sock.recv(1)
        self.stalled = tenant.websocket(stalls=True)
        self.stalled.open_streams(1)
        self.stalled.send([{**execute(rows_of(2 * MIB)), "stream_id": 0}])
        self.stalled.input.read(1)
        self.arriving = tenant.begin("POST", "/db/query", b" " * MIB, unsent=1)
        tenant.client.close()

    def check_intact(self, c: cases.Case) -> None:
        c.check("result" in streams.run(self.socket, "SELECT 1"), "the WebSocket")
        self.tenant.post(self.transaction + "/commit")
        self.tenant.pipeline({"type": "execute", "stmt": {"sql_id": 1}}, CLOSE, baton=self.baton)
        size = 0
        while size < 2 * MIB and (piece := self.unread[0].sock.recv(MIB)):
            size += len(piece)
        c.check(size >= 2 * MIB, "the unread response")


def with_table(admin: harness.Caller, name: str, proxy: rqproxy.Proxy, has_users: bool) -> Tenant:
    if has_users:
        tenant = new_tenant(admin, name, proxy)
    else:
        admin.json("PUT", "/databases/" + name)
        tenant = Tenant(proxy, name, "none")
        tenant.post("/db/execute", ["CREATE TABLE t(v)", "INSERT INTO t VALUES(1)"])
    tenant.post("/db/execute", ["CREATE TABLE large AS SELECT randomblob(2000000)"])
    return tenant


def check_freed(c: cases.Case, cause: Callable[[harness.Caller, Tenant], object], reasons: tuple[str, ...], has_users: bool = True) -> None:
    admin = harness.started(c, flags=PATIENT, enable=has_users, users=harness.FILE_USERS if has_users else None)
    proxy = new_proxy(c, admin, None)
    neighbor = Holder(with_table(admin, "blog", proxy, has_users))
    wait_for("the neighbor's body", LONG, lambda: used(proxy, "proxy_memory")[0] > 7 * MIB)
    counts, memory = used(proxy, *COUNTED), used(proxy, "proxy_memory")[0]
    holder = Holder(with_table(admin, "shop", proxy, has_users))
    c.need(used(proxy, *COUNTED) == [2 * count for count in counts] and all(counts), f"what is counted: {counts}")

    cause(admin, holder.tenant)
    code, reason = streams.close_of(holder.socket)
    c.check(code == 1000 and reason in reasons, f"the WebSocket: {code} {reason}")
    response = holder.arriving.getresponse()
    c.check(response.status in (401, 403, 404) and b"nothing was done" in response.read(), f"the arriving request: {response.status}")
    wait_for("the end of routes, transactions and streams", LONG, lambda: used(proxy, *COUNTED) == counts)
    wait_for("the end of the connections", LONG, lambda: holder.arriving.close() or used(proxy, "proxy_connections")[0] <= len(neighbor.unread) + 4)
    c.check(used(proxy, "proxy_memory")[0] < memory + MIB, "the memory")
    neighbor.check_intact(c)
    for tenant in (holder.tenant, neighbor.tenant):
        tenant.close()
    c.check(proxy.stop() == 0 and "Sanitizer" not in proxy.log(), "the stop")


def a_database_is_dropped(c: cases.Case) -> None:
    check_freed(c, lambda admin, tenant: admin.json("DELETE", tenant.base), ("the database was dropped", "the users have changed: say hello again"))


def a_database_is_dropped_without_users(c: cases.Case) -> None:
    check_freed(c, lambda admin, tenant: admin.json("DELETE", tenant.base), ("the database was dropped",), has_users=False)


def a_token_is_revoked(c: cases.Case) -> None:
    def revoke(admin: harness.Caller, tenant: Tenant) -> None:
        token = next(t for t in admin.json("GET", "/access/tokens")["tokens"] if t["user"] == tenant.name)
        admin.json("DELETE", "/access/tokens/" + token["id"])
    check_freed(c, revoke, ("these credentials were revoked",))


def a_user_loses_the_database(c: cases.Case) -> None:
    check_freed(c, lambda admin, _: admin.json("POST", "/access/roles/shop/revoke", harness.grant(OWNER, "shop")), ("the users have changed: say hello again",))


def a_socket_does_not_follow_the_name(c: cases.Case) -> None:
    admin = harness.started(c, enable=False, users=None)
    admin.json("PUT", "/databases/shop")
    socket = streams.opened(replace(admin, node=new_proxy(c, admin, None), authorization="Bearer none").within("shop"))
    admin.json("DELETE", "/databases/shop")
    admin.json("PUT", "/databases/shop")
    c.check(streams.close_of(socket) == (1000, "the database was dropped"), "the WebSocket")


def a_backup_needs_no_query(c: cases.Case) -> None:
    """A node refuses the proxy's check for this user, although the user's request is permitted."""
    admin = harness.started(c, users=[*harness.FILE_USERS, {"username": "copier", "password": "its password", "perms": ["backup"]}])
    proxy = new_proxy(c, admin, None)
    tenant = with_table(admin, "shop", proxy, True)
    copier = Tenant(proxy, "shop", "")
    copier.headers = {"Authorization": harness.basic("copier", "its password")}
    response = copier.begin("GET", "/db/backup", stalls=True).getresponse()
    socket = tenant.websocket()
    admin.json("DELETE", "/access/users/shop")
    c.check(refusal(socket.results, 1) is not None, "the WebSocket is closed")
    c.check(response.status == 200 and len(response.read()) > 2_000_000, "the backup is complete")
    for client in (tenant, copier):
        client.close()


TESTS = [a_database_is_dropped, a_database_is_dropped_without_users, a_token_is_revoked, a_user_loses_the_database, a_socket_does_not_follow_the_name,
         a_backup_needs_no_query]

if __name__ == "__main__":
    sys.exit(cases.main(TESTS, cases.Case, cases.arguments(__doc__).parse_args()))
