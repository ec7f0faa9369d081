#!/usr/bin/env python3
"""A request for one database never reaches another: every endpoint below /databases/NAME/ and with X-Namespace."""

import json
import os
import re
import sys
from concurrent.futures import ThreadPoolExecutor

sys.path.insert(0, os.path.join(os.path.dirname(os.path.abspath(__file__)), ".."))
import cases
import database_sockets as sockets
import proxy_form
from cluster_nodes import Refused, document, wait_for
from database_sockets import pack
from session.hrana_socket import Socket

READ, WRITE = "SELECT name FROM who", "INSERT INTO t(v) VALUES('written')"
LOCK_FLAGS = ["-transaction-turn-timeout", "1h", "-transaction-idle-timeout", "1h"]


class Base:
    """A database at a node, named by its base URL or by the header. Without a name: the default one, as ever."""

    def __init__(self, node, name=None, by_header=False):
        self.node, self.name = node, name or "default"
        self.prefix = "/databases/" + name if name and not by_header else ""
        self.headers = {"X-Namespace": name} if by_header else {}
        self.secret = "secret-of-" + self.name

    def ask(self, method, target, body=None, **headers):
        is_json = not isinstance(body, (bytes, str, type(None)))
        client = self.node.client(120)
        try:
            return client.request(method, self.prefix + target, json.dumps(body) if is_json else body,
                                  {**self.headers, **({"Content-Type": "application/json"} if is_json else {}),
                                   **{k.replace("_", "-"): v for k, v in headers.items()}})
        finally:
            client.close()

    def json(self, method, target, body=None):
        return document(self.ask(method, target, body))

    def execute(self, *statements, params=""):
        return self.json("POST", "/db/execute?" + params, list(statements))

    def values(self, sql):
        return [row[0] for row in self.json("POST", "/db/query?level=linearizable", [sql])["results"][0].get("values", [])]

    def fill(self):
        named = self if self.prefix or self.headers else Base(self.node, "default")    # next to others, its first table needs the name
        named.execute("CREATE TABLE who(name)", "CREATE TABLE t(id INTEGER PRIMARY KEY, v)", ["INSERT INTO who VALUES(?)", self.secret],
                      'INSERT INTO t(v) SELECT 1 AS "%s" WHERE 0' % self.secret)  # for the statistics
        return self

    def pipeline(self, *statements, baton=None, close=False):
        requests = [{"type": "execute", "stmt": {"sql": sql}} for sql in statements] + [{"type": "close"}] * close
        return self.ask("POST", "/v2/pipeline", {"baton": baton, "requests": requests})

    def socket(self):
        return Socket(self.node, path=self.prefix or "/", headers=self.headers)

    def state(self):
        """All that a request could change. Any write would show in the database's last index."""
        keys = self.json("GET", "/db/foreign-keys?level=linearizable")
        return keys["enforced"], self.ask("GET", "/db/backup?fmt=sql").body, self.values("SELECT count(*) FROM t"), \
            self.ask("GET", "/db/changes?once").status, self.json("GET", "/db/stats")["since"], self.secret.encode() in self.ask("GET", "/db/stats").body, \
            keys["index"] if self.name != "default" else 0, Base(self.node).json("GET", "/databases/" + self.name).get("concurrent")


def refusal(response):
    return response.status, response.get("X-Rq-Error")


def change(node, operation, name):
    link = sockets.connected(node)
    try:
        link.change(operation, name)
    finally:
        link.close()


def create(node, name):
    change(node, sockets.CREATE, name)
    return Base(node, name).fill()


def drop(node, name):
    change(node, sockets.DROP, name)


def started(c, *flags):
    node = c.node("n1", *flags)
    node.wait_ready()
    Base(node).fill()
    return node


# --- every endpoint ------------------------------------------------------------------------------------------------

def stmt(sql):
    return {"sql": sql}


def both(b):
    return {"steps": [{"stmt": stmt(WRITE)}, {"stmt": stmt(READ)}]}


def protobuf_batch():
    return b"".join(pack(_1=pack(_2=pack(_1=sql))) for sql in (WRITE, READ))


def use_tx(b):
    name = b.json("POST", "/db/tx", [WRITE])["transaction"]
    read = b.ask("POST", "/db/tx/" + name, [READ])
    b.json("POST", "/db/tx/%s/commit" % name)
    return read


def use_session(b):
    path = b.json("POST", "/session")["path"]
    at = Base(b.node)  # the path is complete
    at.json("POST", path + "db/request", ["BEGIN", WRITE])
    read = at.ask("POST", path + "db/request", [READ, "COMMIT"])
    at.json("POST", path + "db/query", [READ])
    return read


def use_socket(b):
    s = b.socket()
    if b" 101 " not in s.head[0]:
        raise Refused(int(s.head[0].split()[1]), "")
    hello = s.hello()
    if proxy_form.is_on() and hello.get("error", {}).get("extended_code") == "NO_DATABASE":
        raise Refused(404, "")
    text = json.dumps(s.ask({"type": "open_stream"}, {"type": "batch", "batch": both(b)}))
    s.socket.close()
    return text.encode()


def branch(b):
    name = b.json("POST", "/db/branches")["branch"]
    b.execute("INSERT INTO t(v) SELECT name FROM who", params="branch=" + name)
    return name


def touched(b):
    return b.execute("INSERT INTO t(v) SELECT name FROM who", params="raft_index")["raft_index"]


def switch(path):
    def use(b):
        b.json("DELETE", path)
        return b.ask("PUT", path)
    return use


def use_undo(b):
    index = touched(b)
    b.json("POST", "/db/undo?from=%d" % index)
    return b.ask("POST", "/db/query?as_of=%d" % index, ["SELECT v FROM t"])


def plain(method, target, body=None):
    return lambda b: b.ask(method, target, body)


READS, WRITES, NEITHER = 1, 2, 0
# By the name of the row in the gateway's table: what it must do to its own database, and its uses.
SERVED = {
    "execute": (WRITES, plain("POST", "/db/execute", [WRITE]), plain("POST", "/db/execute?queue&wait", [WRITE]), plain("POST", "/db/execute?session", [WRITE])),
    "query": (READS, plain("POST", "/db/query", [READ]), plain("GET", "/db/query?q=SELECT+*+FROM+who&level=none"), plain("POST", "/db/query?level=strong", [READ]),
              plain("POST", "/db/query?fmt=csv", [READ]), lambda b: b.ask("POST", "/db/query?as_of=%d" % touched(b), [READ])),
    "request": (READS | WRITES, plain("POST", "/db/request", [WRITE, READ]),
                plain("POST", "/db/request?session", ["CREATE TEMP TABLE x AS " + READ, "SELECT * FROM x", "DROP TABLE x", WRITE])),
    "tx": (READS | WRITES, use_tx),
    "session": (READS | WRITES, use_session),
    "session_end": (NEITHER, lambda b: b.ask("DELETE", "/session/" + b.json("POST", "/session")["session"])),
    "history": (NEITHER, switch("/db/history")),
    "forget": (NEITHER, plain("POST", "/db/history/forget")),
    "access_me": (NEITHER, plain("GET", "/access/me")),
    "console_rights": (NEITHER, plain("GET", "/console/rights")),
    "changes_switch": (NEITHER, switch("/db/changes")),
    "changes": (READS, lambda b: b.ask("GET", "/db/changes?once&from=%d" % touched(b))),
    "foreign_keys": (NEITHER, plain("GET", "/db/foreign-keys")),
    "foreign_keys_switch": (NEITHER, switch("/db/foreign-keys")),
    "catalog_switch": (NEITHER, switch("/db/concurrent"), lambda b: b.json("PUT", "/db/read-only") and b.ask("DELETE", "/db/read-only")),
    "restore": (NEITHER, lambda b: b.ask("POST", "/db/restore?as_of=%d" % touched(b))),
    "usage": (NEITHER, plain("GET", "/usage")),
    "mirrors": (NEITHER, plain("GET", "/mirrors")),
    "foreign_keys_check": (NEITHER, plain("GET", "/db/foreign-keys/check")),
    "branch": (READS, lambda b: b.ask("POST", "/db/query?branch=" + branch(b), ["SELECT v FROM t"])),
    "branch_changes": (READS, lambda b: b.ask("GET", "/db/branches/%s/changes" % branch(b))),
    "branch_apply": (WRITES, lambda b: b.ask("POST", "/db/branches/%s/apply" % branch(b))),
    "branch_list": (NEITHER, plain("GET", "/db/branches")),
    "branch_end": (NEITHER, lambda b: b.ask("DELETE", "/db/branches/" + branch(b))),
    "undo_look": (NEITHER, lambda b: b.ask("GET", "/db/undo?from=%d" % touched(b))),
    "undo": (READS, use_undo),
    "sql": (NEITHER, plain("POST", "/db/sql", [WRITE])),
    "hrana_pipeline": (READS | WRITES, lambda b: b.pipeline(WRITE, READ, close=True),
                       lambda b: b.ask("POST", "/v3/pipeline", {"requests": [{"type": "batch", "batch": both(b)}]})),
    "hrana_cursor": (READS | WRITES, lambda b: b.ask("POST", "/v3/cursor", {"batch": both(b)})),
    "hrana_execute": (READS, plain("POST", "/v1/execute", {"stmt": stmt(READ)})),
    "hrana_batch": (READS | WRITES, lambda b: b.ask("POST", "/v1/batch", {"batch": both(b)})),
    "hrana_protobuf_pipeline": (READS | WRITES, plain("POST", "/v3-protobuf/pipeline", pack(_2=pack(_3=pack(_1=protobuf_batch()))))),
    "hrana_protobuf_cursor": (READS | WRITES, plain("POST", "/v3-protobuf/cursor", pack(_2=protobuf_batch()))),
    "hrana_statements": (READS | WRITES, plain("POST", "/", {"statements": [WRITE, READ]})),
    "hrana_socket": (READS | WRITES, use_socket),
    "backup": (READS, plain("GET", "/db/backup"), plain("GET", "/db/backup?fmt=sql"), plain("GET", "/db/backup?vacuum&noleader")),
    "pages": (READS, plain("POST", "/db/pages", b"")),
    "load": (WRITES, plain("POST", "/db/load", WRITE + ";"), plain("POST", "/db/load?table=t&header=yes", "v\nwritten\n")),
    "boot": (NEITHER, lambda b: b.ask("POST", "/boot", b.ask("GET", "/db/backup").body)),
    "stats": (READS, lambda b: b.values('SELECT 1 AS "%s"' % b.secret) and b.ask("GET", "/db/stats")),
    "stats_reset": (NEITHER, plain("DELETE", "/db/stats")),
    "status": (NEITHER, plain("GET", "/status")),
    "nodes": (NEITHER, plain("GET", "/nodes?nonvoters&ver=2")),
    "readyz": (NEITHER, plain("GET", "/readyz"), plain("GET", "/readyz?sync")),
    "leader": (NEITHER, plain("GET", "/leader")),
}
PATH_ENDS = {"session_end": "/1", "branch_changes": "0" * 36 + "/changes", "branch_apply": "0" * 36 + "/apply", "branch_end": "0" * 36}
# They serve the console or say which protocols the server speaks, before any database is looked up.
CONSTANT = {"health", "hrana_version", "server_version", "embedded_info", "embedded_export", "home", "console_bare", "console"}
# With the header they are served, since their paths name their databases.
CATALOG = {"database_list", "database_show", "database_change", "namespaces"}


def rows():
    """(name, path, methods) of each row of the gateway's table."""
    with open(os.path.join(cases.ROOT, "proto/http_routes.h")) as source:
        found = re.findall(r'ROW\((\w+),\s*"([^"]*)",\s*\w+,\s*([A-Z |&~]+),', source.read())
    return [(name, path, ["GET", "PUT", "DELETE"] if "ANY" in methods else re.findall(r"\w+", methods)) for name, path, methods in found]


def outcome(use, b):
    try:
        result = use(b)
        return (200, result) if isinstance(result, bytes) else (result.status, result.body)
    except Refused as e:
        return e.status, str(e).encode()


def every_endpoint(c):
    node = started(c)
    others = [Base(node), create(node, "other")]
    # These names are also parts of paths.
    for b in (Base(node, create(node, "session").name), Base(node, create(node, "db").name, by_header=True)):
        before = [other.state() for other in others]
        for name, (effect, *uses) in SERVED.items():
            for i, use in enumerate(uses):
                what, count = "%s %d of %s" % (name, i, b.name), b.values("SELECT count(*) FROM t")
                status, body = outcome(use, b)
                c.check(status in (200, 204), "%s: %s %s" % (what, status, body[:200]))
                c.check(set(re.findall(rb"secret-of-(default|other|session|db)", body)) == ({b.name.encode()} if effect & READS else set()),
                        "%s: whose rows it returns: %s" % (what, body[:200]))
                c.check(not effect & WRITES or b.values("SELECT count(*) FROM t") > count, what + ": wrote nothing")
            c.check([other.state() for other in others] == before, "%s of %s changed another database" % (name, b.name))
        others.append(b)
    before = [other.state() for other in others]
    for by_header in (False, True):
        b, missing = Base(node, "other", by_header), Base(node, "missing", by_header)
        for name, path, methods in rows():
            for method in methods:
                what = "%s %s, %s" % (method, path, "by header" if by_header else "below the base URL")
                if name in CONSTANT or (name in CATALOG and by_header) or path == "":
                    continue
                if name in SERVED:
                    is_parsed = proxy_form.is_on() and path.endswith(("/pipeline", "/cursor"))
                    body = [WRITE] if not is_parsed else None if "protobuf" in path else {"requests": [], "batch": {"steps": []}}
                    found = refusal(missing.ask(method, path + PATH_ENDS.get(name, ""), body))
                    c.check(found == (404, "NO_DATABASE"), "%s, of an unknown database: %s" % (what, found))
                else:
                    found = refusal(b.ask(method, path, [WRITE]))
                    c.check(found == (404, "NOT_FOUND"), "%s is neither refused nor listed in SERVED: %s" % (what, found))
        c.check(outcome(use_socket, missing)[0] == 404, "a WebSocket of an unknown database")
    c.check({name for name, _, _ in rows()} >= {*SERVED, *CONSTANT, *CATALOG}, "the gateway's table is not found any more")
    c.check([other.state() for other in others] == before, "a refused request changed a database")


def unclear_requests(c):
    node = started(c)
    default, shop = Base(node), create(node, "shop")
    before = default.state(), shop.state()
    for target, header, status in (
            ("/databases/Shop/db/execute", None, 400), ("/databases//db/execute", None, 400), ("/databases/../db/execute", None, 400),
            ("/databases/shop%00/db/execute", None, 400), ("/databases/shop/../../db/execute", None, 404), ("//databases/shop/db/execute", None, 404),
            ("/databases/db/execute", None, 404), ("/databases/v2/pipeline", None, 404), ("/databases/shop", None, 404),
            ("/databases/shop/databases/default/db/execute", None, 404), ("/session/1/databases/shop/db/execute", None, 404),
            ("/databases/shop/db/execute", "default", 400), ("/databases/default/db/execute", "shop", 400),
            ("/db/execute", "", 400), ("/db/execute", "shop\r\nX-Namespace: default", 400), ("/db/execute", "s" * 300, 400),
            ("/databases/shop/db/execute?transacton", None, 400), ("/db/execute?level=wek", "shop", 400),
            ("/databases/shop/db/execute?transaction=perhaps", None, 400), ("/databases/default/db/execute?timeout=1s&timeout=2s", None, 400)):
        response = default.ask("POST", target, [WRITE], **({} if header is None else {"X_Namespace": header}))
        c.check(response.status == status, "%s with %r: %s %s" % (target, header, response.status, response.body))
    for path in ("/databases", "/databases/", "//databases/shop/", "/session/1/databases/shop/"):
        c.check(b" 400 " in Socket(node, path=path).head[0], "a WebSocket at " + path)
    c.check((default.state(), shop.state()) == before, "a refused request changed a database")
    c.check(b"did you mean 'transaction'" in shop.ask("POST", "/db/execute?transacton", [WRITE]).body, "the refusal suggests the parameter")
    c.check(default.ask("POST", "/db/query?foo", [READ], X_Namespace="default").status == 400, "the default database is as strict")
    for b in (Base(node, "default"), Base(node, "default", by_header=True)):
        c.check(b.values(READ) == [default.secret], "the name default")
    c.check(shop.secret.encode() in shop.ask("POST", "//db/query", [READ]).body, "a base URL to which the client adds a slash")


def foreign_tokens(c):
    node = started(c, *LOCK_FLAGS)
    everyone = [Base(node), create(node, "a"), create(node, "b")]
    for own in everyone[:2]:
        def baton(*statements, own=own):
            return document(own.pipeline(*statements))["baton"]

        def text(*statements, own=own):
            return own.json("POST", "/db/request?session", list(statements))["session"]

        idle, texts = baton(READ), [text(READ), text("PRAGMA foreign_keys=ON"), text("CREATE TEMP TABLE t(v)"), text("BEGIN", READ)]
        open_baton, url, copy = baton("BEGIN", READ), own.json("POST", "/session")["session"], branch(own)
        tx = own.json("POST", "/db/tx", [WRITE])["transaction"]
        for other in (b for b in everyone if b is not own):
            before = other.state()
            tried = {"baton": other.pipeline(WRITE, baton=idle), "open baton": other.pipeline(WRITE, "COMMIT", baton=open_baton),
                     "session URL": other.ask("POST", "/session/%s/db/execute" % url, [WRITE]), "its end": other.ask("DELETE", "/session/" + url),
                     "its Hrana": other.ask("POST", "/session/%s/v1/execute" % url, {"stmt": stmt(WRITE)}),
                     "tx": other.ask("POST", "/db/tx/" + tx, [WRITE]), "commit": other.ask("POST", "/db/tx/%s/commit" % tx),
                     "rollback": other.ask("DELETE", "/db/tx/" + tx), "branch": other.ask("POST", "/db/query?branch=" + copy, [READ]),
                     "branch apply": other.ask("POST", "/db/branches/%s/apply" % copy), "branch end": other.ask("DELETE", "/db/branches/" + copy),
                     "branch changes": other.ask("GET", "/db/branches/%s/changes" % copy),
                     **{"session " + t: other.ask("POST", "/db/request?session=" + t, [WRITE]) for t in texts}}
            for what, response in tried.items():
                c.check(response.status in (400, 404) and response.get("X-Rq-Error") != "NOT_COMMITTED" and b"secret" not in response.body,
                        "%s of %s at %s: %s %s" % (what, own.name, other.name, response.status, response.body))
            c.check(other.state() == before, "a token of %s changed %s" % (own.name, other.name))
        own.json("POST", "/db/tx/%s/commit" % tx)
        c.check(own.values("SELECT count(*) FROM t") == [1], "the transaction is unharmed")
        for response in (own.pipeline(READ, baton=idle), own.pipeline(READ, "COMMIT", baton=open_baton), own.ask("POST", "/db/query?branch=" + copy, [READ]),
                         own.ask("POST", "/session/%s/db/query" % url, [READ]), *(own.ask("POST", "/db/query?session=" + t, [READ]) for t in texts)):
            c.check(own.secret.encode() in response.body, "a token at its own database: %s" % response.body)


def a_name_that_moves(c):
    """The gateway's cache still has the number of a database that was dropped, and whose name is in use again."""
    node = started(c)
    b = create(node, "shop")
    for name in ("execute", "query", "request", "tx", "session", "hrana_pipeline", "hrana_cursor", "hrana_execute", "hrana_socket", "load", "backup", "immediate"):
        effect, *uses = SERVED.get(name) or (READS | WRITES, lambda b: b.pipeline("BEGIN IMMEDIATE", WRITE, READ, "COMMIT", close=True))
        for i, use in enumerate(uses[:3]):
            b.values(READ)
            drop(node, "shop")
            link = sockets.connected(node)
            link.execute(link.create("shop"), "CREATE TABLE who AS SELECT 'second' AS name; CREATE TABLE t(id INTEGER PRIMARY KEY, v)")
            link.close()
            status, body = outcome(use, b)
            c.check(status == 200 and (not effect & READS or b"second" in body), "%s %d: %s %s" % (name, i, status, body[:200]))
            c.check(b.values("SELECT count(*) FROM t") == [1 if effect & WRITES else 0], "%s %d: what it wrote" % (name, i))
    for recreate in (True, False):
        tx, baton, s = b.json("POST", "/db/tx", [READ])["transaction"], document(b.pipeline("BEGIN", READ))["baton"], b.socket()
        text, url = b.json("POST", "/db/query?session", [READ])["session"], b.json("POST", "/session")["session"]
        s.hello()
        s.ask({"type": "open_stream"}, {"type": "execute", "stmt": stmt("BEGIN")})
        drop(node, "shop")
        if recreate:
            create(node, "shop")
        for what, response in (("Hrana", b.pipeline(WRITE, baton=baton)), ("tx", b.ask("POST", "/db/tx/" + tx, [WRITE])), ("commit", b.ask("POST", "/db/tx/%s/commit" % tx)),
                               ("session", b.ask("POST", "/db/execute?session=" + text, [WRITE])), ("URL", b.ask("POST", "/session/%s/db/execute" % url, [WRITE]))):
            c.check(response.status in (400, 404), "%s after the drop: %s %s" % (what, response.status, response.body))
        c.check(s.hear() == (8, b"\x03\xe8the database was dropped"), "the drop closes a WebSocket")
        c.check(not recreate or b.values("SELECT count(*) FROM t") == [0], "a session of the dropped database wrote to the new one")
    for use in (plain("POST", "/db/execute", [WRITE]), plain("POST", "/db/execute?queue", [WRITE]), lambda b: b.pipeline(READ, close=True), plain("GET", "/readyz")):
        create(node, "shop")
        drop(node, "shop")
        c.check(refusal(use(b)) == (404, "NO_DATABASE"), "a cached name that was dropped")
    c.check(Base(node).values("SELECT count(*) FROM t") == [0], "the default database was written to")


def new_streams():
    """Ways to begin a stream or a session with some statements. Each returns a function that continues it."""
    def pipeline(b, *statements, first=(), **headers):
        requests = [*first, *({"type": "execute", "stmt": stmt(sql)} for sql in statements)]
        baton = document(b.ask("POST", "/v3/pipeline", {"requests": requests}, **headers))["baton"]
        return lambda *more: b.pipeline(*more, baton=baton, close=True)

    def cursor(b, *statements):
        response = b.ask("POST", "/v3/cursor", {"batch": {"steps": [{"stmt": stmt(sql)} for sql in statements]}})
        baton = json.loads(response.body.splitlines()[0])["baton"]
        return lambda *more: b.pipeline(*more, baton=baton, close=True)

    def session(b, *statements):
        text = b.json("POST", "/db/request?session", list(statements))["session"]
        return lambda *more: b.ask("POST", "/db/request?session=" + text, list(more))

    return {"pipeline": pipeline, "cursor": cursor, "session": session,
            "keyed": lambda b, *statements: pipeline(b, *statements, Idempotency_Key=os.urandom(8).hex()),
            "describe": lambda b, *statements: pipeline(b, *statements, first=[{"type": "describe", "sql": "SELECT 1"}])}


@proxy_form.direct_only(proxy_form.OWN_CONNECTIONS)
def the_first_call_confirms_the_name(c):
    node = started(c)
    default, shop = Base(node), create(node, "shop")

    def store_reads(begin, b, statements):
        before = int(default.ask("GET", "/status?key=store.counters.queries").body)
        c.check(b.secret.encode() in begin(b, *statements)(READ, *["COMMIT"] * (statements[0] == "BEGIN")).body, "the stream continues")
        return int(default.ask("GET", "/status?key=store.counters.queries").body) - before

    for name, begin in new_streams().items():
        for statements in (["BEGIN", READ], ["BEGIN", WRITE], [READ], ["BEGIN"]):
            # A read that the node makes for itself only adds to a count.
            named, plain_reads = (min(store_reads(begin, b, statements) for _ in range(3)) for b in (shop, default))
            is_checked = name == "describe" or (statements == ["BEGIN"] and name != "keyed")  # looking up a key is a call
            c.check(named - plain_reads == is_checked, "%s, %s: %d reads of the catalog" % (name, statements, named - plain_reads))


@proxy_form.direct_only(proxy_form.CHOOSES_NODE)
def a_new_stream_finds_the_successor(c):
    """The name moves through another node, so this node's cache keeps the old number."""
    cluster = c.started(2)
    leader, (follower,) = cluster.leader(), cluster.followers()
    create(leader, "shop")
    for b, other in ((Base(follower, "shop"), leader), (Base(leader, "shop"), follower)):
        for name, begin in new_streams().items():
            for statements in (["BEGIN", WRITE], ["BEGIN"], [WRITE, "BEGIN"], ["PRAGMA recursive_triggers=ON", "BEGIN"]):
                b.values(READ)
                drop(other, "shop")
                create(other, "shop")
                response = begin(b, *statements)(WRITE, "COMMIT")
                c.check(response.status == 200 and b.values("SELECT count(*) FROM t") == [1 + statements.count(WRITE)],
                        "%s, %s: %s %s" % (name, statements, response.status, response.body))
    for statements in (["BEGIN"], ["BEGIN", READ]):
        for use in (lambda: b.pipeline(*statements), lambda: b.ask("POST", "/db/request?session", statements)):
            b.values(READ)
            drop(other, "shop")
            response = use()
            c.check(refusal(response) == (404, "NO_DATABASE"), "%s without a successor: %s %s" % (statements, response.status, response.body))
            create(other, "shop")


def waits(node, count):
    wait_for("%d requests wait" % count, 60, lambda: len(Base(node).json("GET", "/requests")["requests"]) >= count)


@proxy_form.direct_only(proxy_form.CHOOSES_NODE)
def locks_and_queues(c):
    cluster = c.started(3, LOCK_FLAGS)
    leader, (one, two) = cluster.leader(), cluster.followers()
    Base(leader).fill()
    for name in ("a", "b"):
        create(leader, name)
    with ThreadPoolExecutor() as pool:
        for locked, free in (("a", ("b", None)), (None, ("a", "b"))):
            holder = Base(one, locked)
            tx = holder.json("POST", "/db/tx?write", [READ])["transaction"]
            held = [pool.submit(Base(two, locked).execute, WRITE, params="timeout=5m"), pool.submit(Base(two, locked).execute, WRITE, params="queue&wait&timeout=5m")]
            waits(two, 2)
            for name in free:
                for node in cluster:
                    b = Base(node, name)
                    b.execute(WRITE)
                    b.execute(WRITE, params="queue&wait")
                    b.json("POST", "/db/tx/%s/commit" % b.json("POST", "/db/tx", [WRITE])["transaction"])
            create(two, "c" if locked else "d")
            c.check(not any(f.done() for f in held), "writes to %s wait for its lock" % holder.name)
            holder.json("POST", "/db/tx/" + tx, [WRITE])
            holder.json("POST", "/db/tx/%s/commit" % tx)
            for f in held:
                f.result()
    c.check([Base(leader, name).values("SELECT count(*) FROM t") for name in (None, "a", "b")] == [[12], [12], [18]], "each write is in its database")

    b = Base(two, "b")
    tx = b.json("POST", "/db/tx?write", [READ])["transaction"]
    b.execute(WRITE, params="queue")
    drop(leader, "b")
    create(leader, "b")
    b.execute(WRITE, params="queue&wait")
    c.check(b.values("SELECT count(*) FROM t") == [1], "the lock and the queue of a dropped database are not those of its successor")

    for b in (Base(one, "a"), Base(one, "a", by_header=True)):
        location = b.ask("POST", "/db/execute?redirect", [WRITE]).get("Location")
        c.check(location == "http://%s/databases/a/db/execute?redirect" % leader.address(), "a redirect keeps the database: %s" % location)
    Base(one, "a").execute(WRITE, params="queue")
    c.check(one.stop() == 0, "a node stops")
    c.check(Base(two, "a").values("SELECT count(*) FROM t") == [13], "a node empties the queues of named databases before it stops")
    leader.kill_tree()
    c.check(b"secret-of-c" in wait_for("a read without a leader", 60, lambda: (r := Base(two, "c").ask("POST", "/db/query?level=none", [READ])).status == 200 and r.body),
            "level none needs no leader")


def forgetting(c):
    node = started(c)
    default, shop = Base(node), create(node, "shop")
    for named, other in ((Base(node, "default"), shop), (Base(node, "default", by_header=True), shop), (shop, default)):
        index = touched(other)
        other.execute("DELETE FROM t")
        named.json("POST", "/db/history/forget")
        other.execute(WRITE)
        found = other.ask("POST", "/db/query?as_of=%d" % index, ["SELECT v FROM t"])
        c.check(other.secret.encode() in found.body, "%s has forgotten the history of %s: %s" % (named.name, other.name, found.body))


@proxy_form.direct_only(proxy_form.HIDES_NODES)
def own_urls(c):
    node = started(c, "-http-self-url", "http://node.example")
    create(node, "shop")
    for b in (Base(node, "shop"), Base(node, "shop", by_header=True)):
        url = document(b.pipeline("BEGIN", READ))["base_url"]
        c.check(url == "http://node.example/databases/shop/", "Hrana's base_url: %s" % url)
        url = b.json("POST", "/session")["url"]
        c.check(url.startswith("http://node.example/databases/shop/session/"), "a session's URL: %s" % url)


def status_describes_the_database(c):
    node = started(c)
    default, shop = Base(node), create(node, "shop")
    shop.json("PUT", "/db/changes")
    shop.execute("INSERT INTO t(v) VALUES(zeroblob(1000000))")
    default.json("DELETE", "/db/history")

    def look(b):
        store = b.json("GET", "/status")["store"]
        c.check("named_database" not in store and "raft" in store, "the sections of %s: %s" % (b.name, list(store)))
        return b.json("GET", "/status?key=store.changes")["on"], store["history"]["on"], store["sqlite3"]["mem_stats"]["page_count"] > 100

    def is_described():
        return look(shop) == look(Base(node, "shop", by_header=True)) == (True, True, True)

    c.check(is_described(), "the status of shop")
    c.check(look(default) == look(Base(node, "default")) == (False, False, False), "the status of the default database")
    c.check(default.ask("POST", "/snapshot").status < 300, "a checkpoint, so that a restart does not open shop")
    node.stop()
    node.start()
    node.wait_ready()
    c.need(default.json("GET", "/status?key=store.databases")["open"] == 0, "shop is closed")
    c.check(is_described(), "the status of a database that was closed")


def a_session_at_a_node_that_is_behind(c):
    """The node knows no leader, and lacks the entry that created the session's database."""
    voter = c.node("n1")
    voter.wait_ready(60)
    behind = c.node("n2", "-raft-non-voter", "-join", voter.raft_address())
    behind.wait_ready(60)
    behind.stop()
    session = create(voter, "shop").execute(WRITE, params="session")["session"]
    voter.stop()
    behind.start()
    b = Base(behind, "shop")
    wait_for("its own word", 60, lambda: Base(behind, "default").ask("POST", "/db/query?level=none", ["SELECT 1"]).status == 200, 0.1)
    c.check(b.ask("POST", "/db/query?level=none", [READ]).status == 503, "it doesn't call the database missing")
    response = b.ask("POST", "/db/query?level=none&timeout=200ms&session=" + session, [READ])
    c.check(response.status == 504, "it waits for the session's database: %d %s" % (response.status, response.body))
    voter.start()
    behind.wait_ready(60)
    c.check(b.ask("POST", "/db/query?level=none&session=" + session, [READ]).status == 200, "the session continues")


TESTS = [a_session_at_a_node_that_is_behind, status_describes_the_database, every_endpoint, unclear_requests, foreign_tokens, a_name_that_moves,
         the_first_call_confirms_the_name, a_new_stream_finds_the_successor, locks_and_queues, forgetting, own_urls]

if __name__ == "__main__":
    sys.exit(cases.main(TESTS, cases.Case, cases.arguments(__doc__).parse_args()))
