#!/usr/bin/env python3
"""A damaged page fails only the requests that meet it, with DATABASE_DAMAGED. Clients then use another node."""

import json
import os
import subprocess
import sys
from typing import Any

sys.path.insert(0, os.path.join(os.path.dirname(os.path.abspath(__file__)), ".."))
import cases
import rqproxy
from cluster_nodes import led, wait_for
from http_api.base_urls import WRITE, Base, refusal
from http_api.lifecycle import made
from rqnode import HttpFailure, Node, Response

LONG, DAMAGED, ROWS = 120.0, (503, "DATABASE_DAMAGED"), 3000
FILL = ("INSERT INTO orders WITH RECURSIVE n(i) AS (SELECT 1 UNION ALL SELECT i + 1 FROM n LIMIT %d) "
        "SELECT i, printf('item-%%06d-%%.200c', i, 'x') FROM n" % ROWS)
BAD_ID = 2900  # so late that a scan has begun its response
BAD, GOOD, SCAN = "SELECT item FROM orders WHERE id = %d" % BAD_ID, "SELECT id FROM orders WHERE id = 7", "SELECT * FROM orders"
BAD_WRITE = "UPDATE orders SET item = 'changed' WHERE id = %d" % BAD_ID
LEVELS = ("none", "weak", "linearizable", "strong")


def filled(b: Base) -> Base:
    b.execute("CREATE TABLE orders(id INTEGER PRIMARY KEY, item)", FILL)
    return b


def file_of(b: Base) -> str:
    directory = "databases/%d" % Base(b.node).json("GET", "/databases/" + b.name)["id"] if b.prefix else ""
    return os.path.join(b.node.data_dir, "store", directory, "db.sqlite")


def restart_damaged(b: Base, *texts: bytes) -> None:
    """Changes the first byte of each text, so that SQLite alone would notice nothing."""
    path = file_of(b)
    b.node.stop(LONG)
    with open(path, "r+b") as f:
        data = f.read()
        for text in texts or (b"item-%06d" % BAD_ID,):
            f.seek(data.index(text))
            f.write(b"I")
    b.node.start()
    b.node.wait_ready(LONG)


def alone(c: cases.Case, *flags: str) -> Node:
    node = c.node("n1", *flags)
    node.wait_ready(LONG)
    return node


def query(b: Base, sql: str, params: str = "") -> Response:
    return b.ask("POST", "/db/query?" + params, [sql])


def first_value(response: Response) -> Any:
    return json.loads(response.body)["results"][0]["values"][0][0]


def check_fails(c: cases.Case, what: str, b: Base, method: str, target: str, body: Any = None) -> None:
    """A response that has begun is aborted."""
    try:
        response = b.ask(method, target, body)
    except HttpFailure as e:
        c.check(e.sent, "%s: %s" % (what, e))
        return
    c.check(refusal(response) == DAMAGED, "%s: %s %r" % (what, refusal(response), response.body[:300]))


def scrub_of(node: Node) -> dict[str, Any]:
    return Base(node).json("GET", "/status?key=store.scrub")


# --- a single node -------------------------------------------------------------------------------------------------

def check_queries(c: cases.Case, b: Base) -> None:
    for level in LEVELS:
        c.check(first_value(query(b, GOOD, "level=" + level)) == 7, "an intact page at level " + level)
        c.check(refusal(query(b, BAD, "level=" + level)) == DAMAGED, "the damaged page at level " + level)
    text = query(b, BAD).body.decode()
    c.check(all(part in text for part in ('"%s"' % b.name, "checksum", "another node", "salvage")), "the text: " + text)
    for row in [*range(1, 20), BAD_ID]:  # a statement that has been quick runs on the loop
        response = b.ask("POST", "/db/query", [["SELECT item FROM orders WHERE id = ?", row]])
    c.check(refusal(response) == DAMAGED, "a quick read: %r" % response.body)
    c.check(refusal(b.ask("POST", "/db/request", [GOOD, BAD, GOOD])) == DAMAGED, "one of several statements")
    c.check(refusal(query(b, "PRAGMA integrity_check")) == DAMAGED, "a statement that turns errors into rows")
    c.check(refusal(query(b, "SELECT * FROM texts WHERE texts MATCH 'needle'")) == DAMAGED, "a virtual table")
    check_fails(c, "a scan", b, "POST", "/db/query", [SCAN])


def check_files(c: cases.Case, b: Base) -> None:
    for target in ("/db/backup", "/db/backup?fmt=sql", "/db/backup?fmt=delete", "/db/backup?vacuum", "/db/backup?compress", "/dump"):
        check_fails(c, target, b, "GET", target)
    check_fails(c, "CSV", b, "POST", "/db/query?fmt=csv", [SCAN])
    check_fails(c, "a mirror", b, "POST", "/db/pages", b"")
    check_fails(c, "an archive", Base(b.node), "GET", "/backup")
    check_fails(c, "a vacuumed archive", Base(b.node), "GET", "/backup?vacuum")


def check_history(c: cases.Case, b: Base, index: int) -> None:
    c.check(first_value(query(b, GOOD, "as_of=%d" % index)) == 7, "an intact page of a past state")
    c.check(refusal(query(b, BAD, "as_of=%d" % index)) == DAMAGED, "a past state")
    check_fails(c, "a past backup", b, "GET", "/db/backup?as_of=%d" % index)
    check_fails(c, "a past fork", Base(b.node), "POST", "/databases/%s/fork/copy?as_of=%d" % (b.name, index))
    response = b.ask("POST", "/db/undo?from=%d" % index)
    c.check(refusal(response) == DAMAGED, "an undo: %r" % response.body)
    for endpoint, sql in (("query", BAD), ("execute", BAD_WRITE)):
        branch = b.json("POST", "/db/branches")["branch"]
        response = b.ask("POST", "/db/%s?branch=%s" % (endpoint, branch), [sql])
        c.check(refusal(response) == DAMAGED, "%s on a branch: %r" % (endpoint, response.body))


def check_transactions(c: cases.Case, b: Base) -> None:
    c.check(refusal(b.ask("POST", "/db/tx", [BAD_WRITE])) == DAMAGED, "the first step of a transaction")
    for _ in range(2):  # the second time, its steps begin on the loop
        step = "/db/tx/" + b.json("POST", "/db/tx", [WRITE])["transaction"]
        for row in (1, 2, 3, BAD_ID):
            response = b.ask("POST", step, [["SELECT item FROM orders WHERE id = ?", row]])
        c.check(refusal(response) == (503, "NOT_COMMITTED") and b"is damaged" in response.body, "a later step: %r" % response.body)
        c.check(refusal(b.ask("POST", step + "/commit")) == (404, "NOT_COMMITTED"), "its transaction has ended")
    c.check(b.values("SELECT count(*) FROM t") == [0], "nothing was kept")


def check_hrana(c: cases.Case, b: Base) -> None:
    c.check(refusal(b.pipeline(GOOD, BAD, close=True)) == DAMAGED, "a pipeline")
    c.check(refusal(b.ask("POST", "/v1/execute", {"stmt": {"sql": BAD}})) == DAMAGED, "Hrana 1")
    c.check(refusal(b.ask("POST", "/v3/cursor", {"batch": {"steps": [{"stmt": {"sql": SCAN}}]}})) == DAMAGED, "a cursor")
    results = json.loads(b.pipeline(WRITE, BAD, close=True).body)["results"]
    c.check(results[0]["type"] == "ok" and results[1]["error"]["extended_code"] == "DATABASE_DAMAGED", "after a write: %s" % results)
    socket = b.socket()
    socket.hello()
    said = json.dumps(socket.ask({"type": "open_stream"}, {"type": "execute", "stmt": {"sql": SCAN}}))
    c.check("DATABASE_DAMAGED" in said and "item-" not in said, "a WebSocket: " + said[:400])
    socket.socket.close()


def every_read_of_the_page_fails(c: cases.Case) -> None:
    node = alone(c)
    shop, other = filled(made(node, "shop")), filled(made(node, "other"))
    shop.execute("CREATE VIRTUAL TABLE texts USING fts5(body)", "INSERT INTO texts VALUES('a needle in a HAYSTACK')")
    index = shop.execute("DELETE FROM orders WHERE id = %d" % (BAD_ID + 1), params="raft_index")["raft_index"]
    shop.execute("INSERT INTO orders VALUES(%d, 'new')" % (BAD_ID + 1))  # so the plan of an undo must read the page
    restart_damaged(shop, b"item-%06d" % BAD_ID, b"a needle in a HAYSTACK")
    check_queries(c, shop)
    check_files(c, shop)
    check_history(c, shop, index)
    check_transactions(c, shop)
    check_hrana(c, shop)
    c.check(len(other.values(SCAN)) == ROWS and Base(node).ask("GET", "/readyz").status == 200, "the other database, and the node")


def check_stall(c: cases.Case, b: Base, other: Base) -> None:
    restart_damaged(b)
    store = [p.pid for p in b.node.find("rq-store")]
    b.execute(WRITE)
    response = b.ask("POST", "/db/execute?timeout=1h", [BAD_WRITE])
    c.check(refusal(response) == (504, "OUTCOME_UNKNOWN") and b"damaged" in response.body, "the write: %r" % response.body)
    response = b.ask("POST", "/db/execute?timeout=1h", [WRITE])
    c.check(refusal(response) in (DAMAGED, (504, "OUTCOME_UNKNOWN")) and b"damaged" in response.body, "the next: %r" % response.body)
    other.execute(WRITE)
    for level in LEVELS[:-1]:
        response = query(b, "SELECT count(*) FROM t", "level=" + level)
        c.check(response.status == 200 and first_value(response) == 1, "level %s: %r" % (level, response.body))
    c.check(refusal(query(b, GOOD, "level=strong")) == DAMAGED, "level strong promises every committed write")
    c.check(b"secret-of" in b.ask("GET", "/db/backup?fmt=sql&noleader&only&tables=who").body, "a dump of an intact table")
    for target in ("/readyz", "/readyz?sync", "/readyz?local"):
        c.check(Base(b.node).ask("GET", target).status == 200, target)
    c.check([p.pid for p in b.node.find("rq-store")] == store and "Cannot apply" not in b.node.log(), "the store continues")

    b.node.stop(LONG)
    b.node.start()
    b.node.wait_ready(LONG)
    c.check(first_value(query(b, GOOD, "level=none")) == 7, "level none after a restart")
    c.check(refusal(query(b, GOOD, "level=linearizable")) == DAMAGED, "a client may have seen the write before the restart")
    other.execute(WRITE)
    c.check(other.values("SELECT count(*) FROM t") == [2], "the other database")


def a_write_stalls_only_its_database(c: cases.Case) -> None:
    node = alone(c)
    check_stall(c, filled(made(node, "shop")), made(node, "other"))


def a_write_stalls_only_the_default_database(c: cases.Case) -> None:
    node = alone(c)
    check_stall(c, filled(Base(node).fill()), made(node, "other"))


# --- the scrub -----------------------------------------------------------------------------------------------------

def the_scrub_reads_closed_databases_and_remembers_its_pass(c: cases.Case) -> None:
    node = alone(c)
    paths = [file_of(filled(made(node, name))) for name in ("a", "b", "c")] + [file_of(Base(node))]
    c.check(scrub_of(node) == {"interval_seconds": 86400, "running": False, "database": "", "pages": 0}, "before: %s" % scrub_of(node))
    node.stop(LONG)
    pages, command = sum(os.path.getsize(path) for path in paths) // 4096, list(node.command)
    node.command[1:1] = ["-scrub-interval", "1s"]
    node.start()
    wait_for("a complete pass", LONG, lambda: (s := scrub_of(node))["pages"] == pages and "last_completed" in s)
    node.stop(LONG)
    node.command[:] = command
    node.start()
    node.wait_ready(LONG)
    c.check(0 <= scrub_of(node)["age_seconds"] < 3600, "after a restart: %s" % scrub_of(node))


def the_scrub_finds_what_no_request_reads(c: cases.Case) -> None:
    node = alone(c, "-scrub-interval", "1s")
    restart_damaged(filled(made(node, "shop")))
    wait_for("the log's message", LONG, lambda: any('"shop"' in line and "checksum" in line for line in node.log().splitlines()))
    c.check(Base(node).ask("GET", "/readyz").status == 200, "the node stays ready")


def missing_checksums_wait_for_no_pass(c: cases.Case) -> None:
    node = alone(c, "-scrub-interval", "0s", "-log-level", "info")
    shop = filled(made(node, "shop"))
    sums = os.path.join(os.path.dirname(file_of(shop)), "sums")
    node.stop(LONG)
    os.remove(sums)
    node.start()
    wait_for("the checksums", LONG, lambda: shop.values(GOOD) and "Added the missing page checksums" in node.log())
    c.check("last_completed" not in scrub_of(node), "there was no pass")
    restart_damaged(shop)
    c.check(refusal(query(shop, BAD)) == DAMAGED, "later damage is found")


# --- a cluster -----------------------------------------------------------------------------------------------------

def lead(nodes: list[Node], node: Node) -> None:
    wait_for("the leadership", LONG, lambda: led(nodes) is node or Base(led(nodes)).ask("POST", "/leader", {"id": node.node_id}) is None)


def rqsql(c: cases.Case, nodes: list[Node], database: str, *arguments: str) -> subprocess.CompletedProcess[str]:
    command = [os.path.join(os.path.dirname(c.args.rqd), "rqsql"), "--host", nodes[0].own_url(), "--alternatives", nodes[1].address()]
    return subprocess.run([*command, "--database", database, *arguments], capture_output=True, text=True, timeout=LONG, check=False,
                          env={**os.environ, "RQSQL_PROFILE": ""})


def clients_use_another_node(c: cases.Case) -> None:
    nodes = list(c.started(3))
    names = ["weak", "linearizable", "hrana", "socket", "session", "token", "stream", "transaction", "write", "backup", "shell"]
    paths = [file_of(filled(made(nodes[0], name))) for name in names]
    for name in names:
        Base(nodes[0], name).values(GOOD)
    nodes[0].stop(LONG)
    for path in paths:
        with open(path, "r+b") as f:
            f.seek(f.read().index(b"item-000007"))
            f.write(b"I")
    nodes[0].start()
    nodes[0].wait_ready(LONG)
    lead(nodes, nodes[0])
    proxy = rqproxy.started(c, nodes)
    wait_for("the proxy at the leader", LONG, lambda: proxy.current(nodes) is nodes[0] or Base(proxy).values("SELECT 1") is None)
    read, item = "SELECT substr(item, 1, 11) FROM orders WHERE id = 7", "item-000007"

    for level in ("weak", "linearizable"):
        c.check(first_value(query(Base(proxy, level), read, "level=" + level)) == item, level)
    c.check(item.encode() in Base(proxy, "hrana").pipeline(read, close=True).body, "Hrana")
    socket = Base(proxy, "socket").socket()
    socket.hello()
    c.check(item in json.dumps(socket.ask({"type": "open_stream"}, {"type": "execute", "stmt": {"sql": read}})), "a WebSocket")
    socket.socket.close()
    c.check(first_value(Base(proxy, "session").ask("POST", "/db/request?session", [read])) == item, "a session")
    b = Base(proxy, "token")
    bodies = [b.ask("POST", "/db/request?session=" + b.json("POST", "/db/request?session", ["BEGIN", WRITE])["session"], [read]).body
              for _ in range(2)]
    c.check(item.encode() in bodies[1], "the second attempt of a session's transaction: %s" % bodies)
    b = Base(proxy, "stream")
    bodies = [b.pipeline(read, baton=json.loads(b.pipeline("BEGIN", GOOD.replace("7", "2000")).body)["baton"], close=True).body for _ in range(2)]
    c.check(item.encode() in bodies[1], "the second attempt of a Hrana transaction: %s" % bodies)
    b = Base(proxy, "transaction")
    responses = [b.ask("POST", "/db/tx/" + b.json("POST", "/db/tx", [])["transaction"], [read]) for _ in range(2)]
    c.check(responses[0].status == 200 or refusal(responses[0]) == (503, "NOT_COMMITTED"), "a transaction: %r" % responses[0].body)
    c.check(first_value(responses[1]) == item, "its second attempt")
    b = Base(proxy, "write")
    c.check(b.execute("UPDATE orders SET id = -id WHERE abs(id) = 7")["results"][0]["rows_affected"] == 1, "a write")
    c.check(b.values("SELECT min(id) FROM orders") == [-7], "it was applied once")
    c.check(item.encode() in Base(proxy, "backup").ask("GET", "/db/backup?fmt=sql").body, "a dump")
    c.check(item in (said := rqsql(c, nodes, "shell", read)).stdout, "rqsql: %s" % said)


def another_node_has_the_history(c: cases.Case) -> None:
    nodes = list(c.started(3))
    shop = made(nodes[0], "shop")
    index = shop.execute(WRITE, params="raft_index")["raft_index"]
    for node in nodes:
        Base(node, "shop").values("SELECT 1")
    shop.execute(WRITE)
    directory = os.path.dirname(file_of(shop))
    nodes[0].stop(LONG)
    for part in ("history", "changes"):
        subprocess.run(["rm", "-r", os.path.join(directory, part)], check=True)
    nodes[0].start()
    nodes[0].wait_ready(LONG)
    lead(nodes, nodes[0])
    count, past = "SELECT count(*) FROM t", "as_of=%d" % index
    c.need(query(shop, count, past).status == 410 and shop.ask("POST", "/db/undo?from=%d" % index).status == 410, "the leader lacks it")
    proxy = rqproxy.started(c, nodes)
    b = Base(proxy, "shop")
    c.check(first_value(query(b, count, past)) == 1, "a past state")
    c.check(b.ask("GET", "/db/backup?" + past).status == 200, "a past backup")
    response = Base(proxy).ask("POST", "/databases/shop/fork/copy?" + past)
    c.check(response.status == 201 and Base(proxy, "copy").values(count) == [1], "a past fork: %r" % response.body)
    c.check(b.json("POST", "/db/undo?from=%d" % index)["results"][0]["rows_affected"] == 1, "an undo")
    c.check(query(b, count, "as_of=-1000h").status == 410, "a state that no node has")
    c.check("1" in (said := rqsql(c, nodes, "shop", "--as-of", str(index), count)).stdout and said.returncode == 0, "rqsql: %s" % said)


TESTS = [every_read_of_the_page_fails, a_write_stalls_only_its_database, a_write_stalls_only_the_default_database,
         the_scrub_reads_closed_databases_and_remembers_its_pass, the_scrub_finds_what_no_request_reads, missing_checksums_wait_for_no_pass,
         clients_use_another_node, another_node_has_the_history]

if __name__ == "__main__":
    sys.exit(cases.main(TESTS, cases.Case, cases.arguments(__doc__).parse_args()))
