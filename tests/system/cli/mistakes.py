#!/usr/bin/env python3
"""Ordinary mistakes on the guide's setup: each gets a cause and a remedy, and released bodies stay. Needs --guide."""

import http.client
import json
import os
import re
import socket
import subprocess
import sys
from pathlib import Path

sys.path.insert(0, os.path.join(os.path.dirname(os.path.abspath(__file__)), ".."))
import cases
import guide_form
from cluster_nodes import wait_for
from rqnode import Client
from rqproxy import Proxy

RAFT = "(-http-addr, default 4001), not the Raft port"
NO_TABLE = '{"results":[{"error":"no such table: orders","code":"SQLITE_ERROR"}]}'


def pipeline(*statements):
    return {"requests": [*({"type": "execute", "stmt": {"sql": sql}} for sql in statements), {"type": "close"}]}


NO_PATH = "no such path below a database's base URL. A base URL is /databases/NAME/, with the final slash\n"
# Who, the request, its statement or JSON body; the status, the whole body (None: any), words of X-Rq-Reason (None: no header).
REQUESTS = [
    ("admin", "POST /db/query", "SELECT * FROM orders", 200, NO_TABLE, "went to the default database"),
    ("admin", "POST /db/execute", "INSERT INTO orders VALUES(1)", 400, None, None),
    ("admin", "POST /databases/default/db/query", "SELECT * FROM orders", 200, NO_TABLE, None),
    ("admin", "POST /db/query", "SELECT 'no such table: x' AS error", 200, None, None),
    ("owner", "POST /db/query", "SELECT 1", 403, "user shop lacks any privilege in the database default\n", "base URL"),
    ("owner", "POST /v1/execute", "SELECT 1", 403, None, "base URL"),
    ("owner", "POST /databases/blog/db/query", "SELECT 1", 403, None, "grant ROLE"),
    ("owner", "POST /databases/shpo/db/query", "SELECT 1", 404, None, "Only an administrator"),
    ("owner", "PUT /databases/more", None, 403, "user shop lacks the permission all\n", "only an administrator"),
    ("owner", "GET /metrics", None, 403, None, "rqctl grant ROLE PERMISSION"),
    ("owner", "POST /databases/shop", None, 403,
     "user shop lacks the permission all; to send SQL, add the final slash to the base URL: /databases/NAME/\n", "final slash"),
    ("admin", "POST /databases/shop", None, None, None, "final slash"),
    ("admin", "PUT /databases/shop", None, 409, None, "another name"),
    ("admin", "DELETE /access/roles/shpo", None, 404, None, "GET /access/roles"),
    ("admin", "DELETE /requests/4711", None, 404, None, "its own requests"),
    ("reader", "POST /databases/shop/db/execute", "DELETE FROM orders", None, None, "grant ROLE PRIVILEGE. That covers all tables, unless --table"),
    ("reader", "POST /databases/shop/db/execute?queue", "DELETE FROM orders", 403, None, "grant ROLE PRIVILEGE"),
    ("reader", "GET /databases/shop/db/backup", None, 403, None, "grant ROLE PRIVILEGE"),
    ("owner", "GET /databases/shop/db/execute", None, 405, "", "Allow"),
    ("owner", "POST /shop/db/query", "SELECT 1", 404, "", "/databases/NAME/db/query"),
    ("owner", "GET /databases/shop/db/query?level=strict", None, 400, None, "linearizable"),
    ("owner", "GET /databases/shop/db/query?timeout=5", None, 400, None, "5s"),
    ("owner", "POST /databases/shop/db/query", "SELECT ?", 200, None, "values after the statement"),
    ("owner", "POST /databases/shop/db/query", [["SELECT ?, ?", [7, 8]]], 200, None, "without a list of their own"),
    ("owner", "POST /databases/shop/db/execute", [["SELECT ?, ?", [7, "tea"]]], 400, "unsupported type string\n", "line 1, column 22: a list among the parameters"),
    ("owner", "POST /databases/shop/db/query", [["SELECT 1 IN (?)", [1, 300]]], 400, "unsupported type 300\n", "one for each ?"),
    ("owner", "POST /databases/shop/db/execute?queue", [["SELECT ?", [None]]], 400, "unsupported type <nil>\n", "directly after the SQL"),
    ("owner", "POST /databases/shop/db/tx", [["SELECT ?", [[1], [2]]]], 400, "unsupported type []interface {}\n", "Repeat it for each row"),
    ("owner", "POST /databases/shop/db/request?session=", [["SELECT :a", [{"a": 1}, {"a": 2}]]], 400, None, "Repeat it for each row"),
    ("owner", "POST /databases/shop/db/query", [["SELECT :a", {"a": {"b": 1}}]], 400, "unsupported type map[string]interface {}\n", "JSON as a string"),
    ("owner", "POST /databases/shop/db/query", [["SELECT 1 IN (:a)", {"a": ["x"]}]], 400, "unsupported type string\n", "its own name"),
    ("owner", "POST /databases/shop/db/query", [], 400, None, "at least one statement"),
    ("owner", "POST /databases/shop/db/execute", "INSERT INTO orders VALUES(sqlite_version())", 200, None, "pass the value as a parameter"),
    ("owner", "POST /databases/shop/db/execute", "INSERT INTO orders SELECT pgno FROM dbstat", 200, None, "in a separate request"),
    ("owner", "GET /query", None, 404, "", "/db/query"),
    ("owner", "POST /databases/shop/query", "SELECT 1", 404, NO_PATH, "/db/query"),
    ("owner", "POST /databases/v2/pipeline", None, 404, NO_PATH, "no such path"),
    ("owner", "POST /databases/shop/db/query", "DELETE FROM orders", 200, None, "/db/execute"),
    ("owner", "POST /databases/shop/db/execute", "grant select on orders to bob", 200,
     '{"results":[{"error":"near \\"grant\\": syntax error","code":"SQLITE_ERROR"}]}', "grant ROLE PRIVILEGE"),
    ("owner", "POST /databases/shop/db/request", "/* c */ CREATE\nUSER bob", 200, None, "rqctl user create"),
    ("owner", "POST /databases/shop/db/query", "SHOW TABLES", 200, None, "sqlite_schema"),
    ("owner", "POST /databases/shop/db/query", "SELECT now()", 200, None, "datetime('now')"),
    ("owner", "POST /databases/shop/db/query", "SELEC 1", 200, None, None),
    ("owner", "POST /databases/shop/db/tx", "TRUNCATE orders", 200, None, "DELETE FROM"),
    ("owner", "POST /databases/shop/db/request?session=&pretty", ["BEGIN", "SHOW TABLES", "ROLLBACK"], 200, None, "sqlite_schema"),
    ("owner", "POST /databases/shop/v1/execute", {"stmt": {"sql": "SHOW TABLES"}}, 400, None, "sqlite_schema"),
    ("owner", "POST /databases/shop/v2/pipeline", pipeline("SELECT 1", "SELECT now()", "SHOW TABLES"), 200, None, "datetime('now')"),
    ("owner", "POST /databases/shop/v2/pipeline", pipeline("BEGIN", "TRUNCATE orders"), 200, None, "DELETE FROM"),
    ("reader", "POST /databases/shop/v2/pipeline", pipeline("DELETE FROM orders"), 200, None, "grant ROLE PRIVILEGE"),
    ("owner", "POST /databases/shop/v2/pipeline", pipeline("SELEC 1"), 200, None, None),
]

# Who, the program and its arguments; words of stderr. A word after ! must be absent.
SHOP = ["rqsql", "--database", "shop"]
COMMANDS = [
    ("admin", ["rqsql", "SELECT * FROM orders"], ["Error: no such table: orders\nHint: you are in the database default", "--database shop"]),
    ("admin", ["rqsql", "INSERT INTO orders VALUES(1)"], ["names no database", "--database NAME"]),
    ("admin", ["rqsql", "SELECT * FROM nowhere"], ["you are in the database default. .tables"]),
    ("admin", [*SHOP, "SELECT * FROM posts"], ["--database blog"]),
    ("owner", [*SHOP, "SELECT * FROM posts"], ["no such table", "!blog"]),
    ("owner", ["rqsql", "SELECT * FROM orders"], ["(403)", "\nHint: you have privileges in shop. Pass --database shop", "!blog"]),
    ("owner", ["rqsql", "--database", "blog", "SELECT 1"], ["--database shop"]),
    ("owner", ["rqsql", "--database", "shpo", "SELECT 1"], ["rqctl database list"]),
    ("reader", [*SHOP, "DELETE FROM orders"], ["grant ROLE PRIVILEGE"]),
    *[("owner", [*SHOP, sql], ["Hint: ", words]) for sql, words in (
        ("GRANT ALL ON orders TO bob", "grant ROLE"), ("REVOKE ALL ON orders FROM bob", "revoke ROLE"), ("ALTER USER bob", "user password"),
        ("DROP ROLE r", "role drop"), ("CREATE DATABASE d", "database create"), ("DROP DATABASE d", "database drop"), ("USE blog", "--database"),
        ("show databases", ".databases"), ("SHOW TABLES", ".tables"), ("DESCRIBE orders", ".schema"), ("TRUNCATE orders", "DELETE FROM"),
        ("SELECT 1::text", "CAST"), ("SET NAMES utf8", "pragmas"), ("CREATE EXTENSION v", "-extensions-path"), ("ALTER TABLE orders MODIFY id", "new table"),
        ("START TRANSACTION", "BEGIN"), ("INSERT IGNORE INTO orders VALUES(1)", "OR IGNORE"), ("SELECT 1 WHERE 'a' ILIKE 'A'", "LIKE already"),
        ("CREATE TABLE a(id INTEGER PRIMARY KEY AUTO_INCREMENT)", "numbers its rows"), ("SELECT * FROM information_schema.tables", "sqlite_schema"),
        ("INSERT INTO orders VALUES(1) ON DUPLICATE KEY UPDATE id = 2", "ON CONFLICT"))],
    ("owner", ["rqctl", "database", "create", "more"], ["only an administrator"]),
    ("owner", ["rqctl", "--json", "database", "create", "more"], ['{"error":', "!Hint"]),
    ("owner", ["rqctl", "dump", "-"], ["pass --database NAME"]),
    ("owner", ["rqsql", "http://{proxy}/shop", "SELECT 1"], ["ends in /databases/NAME/"]),
    ("owner", ["rqctl", "user", "list"], ["rqctl grant ROLE PERMISSION"]),
    ("admin", ["rqctl", "--database", "shop", "grant", "shpo", "select"], ["rqctl role list"]),
    ("admin", ["rqctl", "--database", "shop", "grant", "ann", "select"], ["ann is a user", "!role create"]),
    ("admin", ["rqctl", "database", "urls", "--databases", "shop-ann.token", "shop-bob.token"], ["Quote it"]),
    ("admin", ["rqctl", "--databases", "shop-ann.token", "shop-bob.token", "database", "urls"], ["Quote it"]),
    ("admin", ["rqsql", "--databases", "shop-ann.token", "shop-bob.token", "SELECT 1"], ["Quote it"]),
    ("admin", ["rqctl", "backup-now"], ["rqctl backups now"]),
    ("admin", ["rqctl", "verify-backup"], ["rqctl backups verify"]),
    ("admin", ["rqctl", "token", "create", "nobody", "--expires", "1d"], ["rqctl user list"]),
    ("admin", ["rqctl", "database", "create", "shop"], ["rqctl database list"]),
    ("admin", ["rqctl", "database", "undrop", "shop2"], ["rqctl database list"]),
    ("admin", ["rqctl", "role", "create", "reader"], ["rqctl grant"]),
    ("admin", ["rqctl", "user", "create", "reader", "--no-password"], ["rqctl user roles"]),
    ("admin", ["rqctl", "token", "revoke", "0123456789abcdef"], ["rqctl token list"]),
    ("admin", ["rqctl", "jwt-key", "remove", "web"], ["rqctl jwt-key list"]),
    ("owner", ["rqsql", "http://{node}", "SELECT 1"], ["https://"]),
    ("owner", ["rqsql", "libsql://{proxy}/databases/shop/", "SELECT 1"], ["begins with libsql://", "http://HOST:PORT"]),
    ("owner", ["rqsql", "postgres://u:secret@{proxy}/shop", "SELECT 1"], ["http://HOST:PORT", "!secret"]),
    ("owner", ["rqsql", "http://{closed}", "SELECT 1"], ["no node listens there\nHint: check the host and port"]),
    ("owner", ["rqsql", "https://{node}", "SELECT 1"], ["--ca-cert", "!Raft"]),
    ("owner", ["rqsql", "http://{raft}", "SELECT 1"], [RAFT]),
    ("owner", ["rqsql", "https://{raft}", "SELECT 1"], [RAFT, "!--ca-cert"]),
    ("owner", ["rqsql", "--insecure", "https://{raft}", "SELECT 1"], [RAFT, "!--client-cert"]),
]


def run(c, node, environment, program, *words):
    return subprocess.run([os.path.join(os.path.dirname(c.args.rqd), program), *words], capture_output=True, text=True, timeout=120, check=False,
                          stdin=subprocess.DEVNULL, cwd=node.work_dir, env={**os.environ, "RQLITE_HOST": "http://" + node.address(), **environment})


def set_up(c):
    """Returns the node, and the tokens of the owner of shop and of a user who may only read there."""
    node = c.started(1)[0]
    created = json.loads(run(c, node, guide_form.administrator(node), "rqctl", "--json", "database", "create", "shop", "--owner", "shop").stdout)
    for command in (["rqctl", "database", "create", "blog"], [*SHOP, "CREATE TABLE orders(id INTEGER PRIMARY KEY)"],
                    ["rqsql", "--database", "blog", "CREATE TABLE posts(x)"], ["rqctl", "role", "create", "reader"],
                    ["rqctl", "--database", "shop", "grant", "reader", "select"], ["rqctl", "user", "create", "reader", "--role", "reader", "--no-password"],
                    ["rqctl", "user", "create", "ann", "--role", "reader", "--no-password"],
                    ["rqctl", "--json", "token", "create", "reader", "--expires", "1d"]):
        done = run(c, node, guide_form.administrator(node), *command)
        c.need(done.returncode == 0, f"{command}: {done.stderr}")
    for name in ("shop-ann.token", "shop-bob.token"):  # what a shell expands shop-* to
        Path(node.work_dir, name).touch()
    return node, {"owner": created["owner"]["token"], "reader": json.loads(done.stdout)["token"]}


def over_http(c, node, tokens):
    """Returns the hints that it got."""
    front, hints = node.front, set()
    for who, request, sql, status, body, reason in REQUESTS:
        headers = {"Content-Type": "application/json", "Authorization": "Bearer " + tokens[who] if who in tokens else front.secrets.authorization}
        # The harness's client would add a base URL.
        client = (http.client.HTTPSConnection(front.node_host, front.node_port, timeout=60, context=front.node_tls) if re.search("/metrics|/requests", request)
                  else http.client.HTTPConnection(front.host, front.port, timeout=60))
        client.request(*request.split(), None if sql is None else json.dumps([sql] if isinstance(sql, str) else sql), headers)
        response = client.getresponse()
        text, said = response.read().decode(), response.getheader("X-Rq-Reason")
        client.close()
        c.check(status in (None, response.status) and body in (None, text) and (said is None if reason is None else reason in (said or "")),
                f"{who}: {request} {sql}: {response.status} {text!r}, {said}")
        hints.add(said)
    return hints


def expect_types(c, node, tokens):
    """@libsql/client shows a refusal's text only if its type has no charset."""
    bare, usual = "text/plain", "text/plain; charset=utf-8"
    for token, path, status, wanted in (
            ("wrong", "shop/v2/pipeline", 401, bare), ("wrong", "shop/v3/cursor", 401, bare), ("wrong", "shop/db/query/pipeline", 401, usual),
            (tokens["owner"], "shpo/v3-protobuf/pipeline", 404, bare), (tokens["owner"], "shpo/v1/execute", 404, bare),
            (tokens["owner"], "shpo/db/query", 404, usual), (tokens["owner"], "v2/pipeline", 404, bare)):
        client = http.client.HTTPSConnection(node.front.node_host, node.front.node_port, timeout=60, context=node.front.node_tls)
        client.request("POST", "/databases/" + path, "{}", {"Content-Type": "application/json", "Authorization": "Bearer " + token})
        response = client.getresponse()
        found = (response.status, response.getheader("Content-Type"))
        client.close()
        c.check(found == (status, wanted), f"{path}: {found}")


def with_tools(c, node, tokens):
    """Returns the hints that they printed."""
    front, hints = node.front, set()
    with socket.socket() as closed:
        closed.bind((front.host, 0))
        places = {"node": f"{front.node_host}:{front.node_port}", "raft": f"{front.node_host}:{node.raft_port}", "proxy": node.address(),
                  "closed": "%s:%d" % closed.getsockname()}
        for who, command, words in COMMANDS:
            environment = {"RQSQL_TOKEN": tokens[who]} if who in tokens else guide_form.administrator(node)
            done = run(c, node, environment, *(word.format(**places) for word in command))
            c.check(done.returncode != 0 and done.stdout == "" and all((w.removeprefix("!") in done.stderr) != w.startswith("!") for w in words),
                    f"{who}: {command}: {done.returncode} {done.stdout!r} {done.stderr!r}")
            hints.update(re.findall(r"^Hint: (.*)", done.stderr, re.MULTILINE))
    return hints


def rows_that_match_texts():
    """The table `messages` of proto/hints.c: each pattern, with its hints."""
    with open(os.path.join(cases.ROOT, "proto/hints.c"), encoding="utf-8") as f:
        table = f.read().split("messages[] = {\n")[1].split("\n};")[0]
    joined = re.sub(r'"\n +"', "", table)
    rows = [[json.loads(text) for text in re.findall(r'"(?:[^"\\]|\\.)*"', row)] for row in joined.split("        { ")[1:]]
    return {pattern: set(hints) - {""} for pattern, *hints in rows}


def expect_every_row(c, hints):
    rows = rows_that_match_texts()
    texts = [text for row in rows.values() for text in row]
    c.check(len(rows) > 20 and len(texts) == len(set(texts)), "proto/hints.c was read, and no two rows have the same hint")
    missed = [pattern for pattern, row in rows.items() if not row & hints]
    c.check(not missed, f"no mistake reaches these rows of proto/hints.c. Correct the pattern, or add a mistake here: {missed}")


def expect_unready(c, proxy, words):
    c.nodes.append(proxy)
    proxy.start()
    wait_for("the proxy listens", 10, proxy.status)
    client = Client(proxy.port, host=proxy.host)
    wait_for("/proxy/readyz says: " + words, 30, lambda: words in client.request("GET", "/proxy/readyz").body.decode())
    client.close()


def expect_raft_port(c, host, port):
    client = Client(port, host=host)
    response = client.request("GET", "/status")
    client.close()
    c.check(response.status == 400 and RAFT in response.body.decode(), f"HTTP at the Raft port: {response.status} {response.body!r}")


def on_the_guides_setup(c):
    node, tokens = set_up(c)
    expect_every_row(c, over_http(c, node, tokens) | with_tools(c, node, tokens))
    expect_types(c, node, tokens)
    expect_raft_port(c, node.front.node_host, node.raft_port)
    expect_unready(c, Proxy(c.args.rqd, [node.front.node_url], c.args.dir), "-ca-cert FILE")


@guide_form.plain
def raft_port_without_tls(c):
    node = c.started(1)[0]
    expect_raft_port(c, node.host, node.raft_port)
    for first_bytes in (b"", b"\x16\x03\x01"):  # as before version 0.6, a silent peer and one with TLS get HELLO
        with socket.create_connection((node.host, node.raft_port), 30) as s:
            s.sendall(first_bytes)
            c.check(s.recv(4) == b"rqP1", f"HELLO after {first_bytes!r}")
    said = run(c, node, {}, "rqsql", f"https://{node.host}:{node.raft_port}", "SELECT 1").stderr
    c.check(RAFT in said, "rqsql with https://: " + said)
    expect_unready(c, Proxy(c.args.rqd, [f"http://{node.host}:{node.raft_port}"], c.args.dir), RAFT)
    c.check("Bootstrapped cluster" in node.log(), "the first startup is logged")


if __name__ == "__main__":
    parser = cases.arguments(__doc__)
    arguments = parser.parse_args()
    if not guide_form.is_on():
        parser.error("--guide is required")
    sys.exit(cases.main([on_the_guides_setup, raft_port_without_tls], cases.Case, arguments))
