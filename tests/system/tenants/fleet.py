#!/usr/bin/env python3
"""An operator's tasks on three nodes behind rq-proxy, while all tenants write with their tokens and leaders are killed.

No write may fail, except in a read-only or dropped database. At the end, every node, the change stream and the
webhook must have exactly the acknowledged writes.
"""

import errno
import http.client
import itertools
import json
import os
import re
import socket
import sys
import tempfile
import threading
from collections import defaultdict
from concurrent.futures import ThreadPoolExecutor
from contextlib import ExitStack, closing, suppress
from http.server import BaseHTTPRequestHandler, ThreadingHTTPServer
from pathlib import Path

sys.path.insert(0, os.path.join(os.path.dirname(os.path.abspath(__file__)), ".."))
import cases
from access.harness import bearer
from cli.migrate import Operator
from cluster_nodes import Refused, leader_of, wait_for
from rqnode import HANG, HOST
from tenants.exhaust import new_proxy

SHOPS, WRITERS = "shop-*", 4
RESTORED, LEAVING, BROKEN = "shop-1", "shop-2", "shop-3"
FIRST = {"001_orders.sql": """CREATE TABLE customers(id INTEGER PRIMARY KEY); INSERT INTO customers VALUES(1);
CREATE TABLE orders(item TEXT, customer DEFAULT 1 REFERENCES customers ON DELETE CASCADE);
CREATE TABLE coupons(id INTEGER PRIMARY KEY); CREATE TABLE uses(coupon REFERENCES coupons ON DELETE CASCADE);"""}
ALL = {**FIRST, "002_rebuild.sql": """PRAGMA foreign_keys=OFF;
BEGIN;
CREATE TABLE new_customers(id INTEGER PRIMARY KEY, name TEXT NOT NULL);
INSERT INTO new_customers SELECT id, 'unknown' FROM customers;
DROP TABLE customers;
ALTER TABLE new_customers RENAME TO customers;
PRAGMA foreign_key_check;
COMMIT;""", "003_price.sql": "ALTER TABLE orders ADD COLUMN price REAL;\nDROP TABLE coupons;"}


class Changes:
    """What a consumer has received, by database."""

    def __init__(self):
        self.items, self.versions, self.others = defaultdict(list), defaultdict(list), defaultdict(list)

    def take(self, line):
        name = line.get("database")
        for event in line["events"]:
            if event.get("op") == "INSERT" and event["table"] == "orders":
                self.items[name].append(event["after"]["item"])
            elif event.get("op") == "INSERT" and event["table"] == "rq_migrations":
                self.versions[name].append(event["after"]["version"])
            elif event.get("op") != "SCHEMA" and "table" not in event:
                self.others[name].append(event.get("op", event))


class Webhook(BaseHTTPRequestHandler):
    """Discards duplicates by their index, as the manual advises."""

    def do_POST(self):
        size = int(self.headers["Content-Length"])
        body = self.rfile.read(size)
        if len(body) < size:    # the sender was killed
            return
        with self.server.lock:
            for line in json.loads(body)["payload"]:
                if line["index"] > self.server.index or any(event.get("op") == "GAP" for event in line["events"]):
                    self.server.index = max(self.server.index, line["index"])
                    self.server.changes.take(line)
        with suppress(OSError):
            self.send_response(204)
            self.end_headers()

    def log_message(self, *_):
        pass


class Fleet(Operator):
    def __init__(self, c, stack):
        self.pool = stack.enter_context(ThreadPoolExecutor(WRITERS + 8))
        self.streamed, self.posted = Changes(), Changes()
        super().__init__(c, 3, ["-cdc-config", self.start_webhook(stack)])
        self.nodes, self.proxy = self.admin.nodes, new_proxy(c, self.admin, None)
        self.connect(self.proxy)
        self.await_nodes()
        self.names = [f"shop-{n}" for n in range(c.args.tenants)]
        self.acknowledged = {name: [] for name in self.names}
        self.may_refuse, self.refused = {}, set()    # by database: a pattern of the expected error
        self.stopping, self.writers = threading.Event(), []
        stack.callback(self.stopping.set)
        self.follow("")
        stack.callback(self.unfollow)

    def start_webhook(self, stack):
        server = stack.enter_context(ThreadingHTTPServer((HOST, 0), Webhook))
        server.lock, server.index, server.changes = threading.Lock(), 0, self.posted
        self.pool.submit(server.serve_forever)
        stack.callback(server.shutdown)
        config = Path(stack.enter_context(tempfile.TemporaryDirectory())) / "cdc.json"
        config.write_text(json.dumps({"endpoint": f"http://{HOST}:{server.server_port}/", "databases": SHOPS}))
        return str(config)

    def follow(self, parameters):
        """One request, which the proxy must keep alive through each failover."""
        connection = http.client.HTTPConnection(self.proxy.host, self.proxy.http_port, timeout=HANG)
        connection.request("GET", f"/changes?databases={SHOPS}{parameters}", headers={"Authorization": self.admin.authorization})
        self.socket, response = connection.sock, connection.getresponse()
        self.c.need(response.status == 200, f"the stream begins with {response.status}")

        def read():
            position = None
            with closing(connection), suppress(OSError, http.client.IncompleteRead):
                while (text := response.readline()).endswith(b"\n"):
                    line = json.loads(text)
                    self.c.need("events" in line, f"the stream says {line}")
                    self.streamed.take(line)
                    position = line["position"]
            return position
        self.reader = self.pool.submit(read)

    def unfollow(self):
        """Returns the position."""
        self.c.check(not self.reader.done(), "the stream has ended by itself")
        with suppress(OSError):
            self.socket.shutdown(socket.SHUT_RDWR)
        return self.reader.result()

    def tenant(self, name):
        return self.admin.using(bearer(self.tokens[name])).within(name)

    def write(self, names):
        for number, name in enumerate(itertools.cycle(names)):
            if self.stopping.wait(0.05):
                return
            item, expected = f"order of {name} #{number}", self.may_refuse.get(name)
            try:
                self.tenant(name).sql(["INSERT INTO orders(item) VALUES(?)", item])
                self.acknowledged[name].append(item)
            except Refused as error:
                expected = self.may_refuse.get(name, expected)
                self.c.need(expected and re.search(expected, str(error)), f"a write to {name}: {error}")
                self.refused.add(name)

    def await_writes(self):
        counts = {name: len(self.acknowledged[name]) for name in self.names if name not in self.may_refuse}
        wait_for("every tenant writes", HANG, lambda: any(w.result() for w in self.writers if w.done()) or
                 all(len(self.acknowledged[name]) > count for name, count in counts.items()))

    def await_changes(self, names):
        for what, changes in (("the stream", self.streamed), ("the webhook", self.posted)):
            wait_for(what, HANG, lambda changes=changes: all(self.acknowledged[name][-1] in changes.items[name] for name in names))

    def await_nodes(self):
        wait_for("the proxy knows all nodes", HANG, lambda: list(self.proxy.states().values()) == ["healthy"] * 3)

    def restart(self, node):
        node.start()
        node.wait_ready(HANG)
        self.await_nodes()

    def database(self, *words, status=0, text="", **options):
        return self.expect(status, text, "rqctl", "database", *words, "--yes", **options)

    def freeze(self, name):
        self.may_refuse[name] = "the database is read-only"
        self.database("read-only", name, "on")
        wait_for("a write is refused", HANG, lambda: name in self.refused)

    def orders(self):
        found = defaultdict(list)
        for row in json.loads(self.expect(0, "", "rqsql", "--databases", SHOPS, "-json", "SELECT item FROM orders ORDER BY rowid")):
            found[row["database"]].append(row["item"])
        return found


def onboard(f):
    def create(name):
        f.tokens[name] = json.loads(f.database("create", name, "--owner", name, "--json"))["owner"]["token"]
    leader = leader_of(f.nodes)
    creations = f.pool.map(create, f.names)
    next(creations)
    leader.kill_tree()
    list(creations)
    f.restart(leader)
    f.c.check(len(f.admin.json("GET", "/access/tokens")["tokens"]) == len(f.names), "each owner has one token")
    f.create("unrelated", "CREATE TABLE orders(item)", "INSERT INTO orders VALUES(1)")
    f.migrate(0, f"{len(f.names)} at version 1", FIRST, SHOPS)
    f.writers = [f.pool.submit(f.write, f.names[i::WRITERS]) for i in range(WRITERS)]


def migrate_and_query(f):
    failure = f"database {BROKEN}: 003_price.sql:2: FOREIGN KEY constraint failed: dropping"
    f.tenant(BROKEN).sql("INSERT INTO coupons VALUES(1)", "INSERT INTO uses VALUES(1)")
    f.migrate(1, failure, ALL, SHOPS, "--dry-run")
    f.migrate(0, f"{len(f.names)} pending", ALL, SHOPS, "--status")
    leader = leader_of(f.nodes)
    runs = [f.start("rqctl", "migrate", f.directory(ALL), "--databases", SHOPS, "--json", "--jobs", str(min(8, len(f.names) // 6))) for _ in range(2)]
    wait_for("the migration begins", HANG, lambda: "2" in f.streamed.versions[f.names[0]])
    leader.kill_tree()
    before = {name: list(items) for name, items in f.acknowledged.items()}
    found = f.orders()
    f.c.check(all(found[name][:len(items)] == items for name, items in before.items()), "a query during the failover has all earlier writes")
    for run in runs:
        behind = [(r["database"], r["version"]) for r in json.loads(f.finish(run, 1, failure)) if r["state"] != "current"]
        f.c.check(behind == [(BROKEN, "2")], f"only one database fails: {behind}")
    rows = f.expect(1, f"database {BROKEN}: no such column", "rqsql", "--databases", SHOPS, "-ndjson", "SELECT sum(price) FROM orders")
    f.c.check(len(rows.splitlines()) == len(f.names) - 1, "the report has all other databases")
    f.database("usage", status=1, text=f"node {leader.node_id} has not responded")
    f.restart(leader)
    for node in f.nodes:
        found = f.tenant(BROKEN).on(node).rows("SELECT count(*), (SELECT count(*) FROM rq_migrations) FROM uses")
        f.c.check(found == [(1, 2)], f"the file has failed on {node.node_id} too: {found}")
    f.tenant(BROKEN).sql("DELETE FROM coupons")
    f.migrate(0, "Applied 1 migration in 1 database", ALL, SHOPS, owner=BROKEN)


def restore(f):
    def items():
        return [row[0] for row in f.tenant(RESTORED).rows("SELECT item FROM orders ORDER BY rowid")]
    position = f.unfollow()
    mark = f.tenant(RESTORED).sql("UPDATE customers SET name = 'ann' RETURNING (SELECT count(*) FROM orders)", params="raft_index")
    f.await_writes()
    f.await_writes()
    f.freeze(RESTORED)
    f.database("read-only", RESTORED, "off", status=1, text="lacks", owner=RESTORED)
    printed = f.database("restore", RESTORED, "--as-of", str(mark["raft_index"]))
    f.c.check(items() == f.acknowledged[RESTORED][:mark["results"][0]["values"][0][0]] != f.acknowledged[RESTORED], "the token reads the past state")
    leader = leader_of(f.nodes)
    leader.kill_tree()
    f.follow("&from=" + position)
    f.await_writes()
    f.database(*re.search("rqctl database (restore .*)", printed)[1].split())
    f.c.check(items() == f.acknowledged[RESTORED], "the printed command reverses the restore, also after a failover")
    f.database("read-only", RESTORED, "off")
    del f.may_refuse[RESTORED]
    f.restart(leader)


def see_usage(f):
    def usage(*words, **options):
        return {row["name"]: row for row in json.loads(f.database("usage", "--json", *words, **options))}
    name = f.names[-1]
    before = usage(owner=name)
    f.c.check(list(before) == [name], "an owner sees only its database")
    for node in f.nodes * 20:
        f.tenant(name).on(node).rows("SELECT 1")
    after = usage("--databases", SHOPS, "--sort", "reads")
    f.c.check(next(iter(after)) == name and after[name]["reads"] - before[name]["reads"] == 60, f"reads are summed over the nodes: {before}, {after[name]}")
    idle = [row for row in after.values() if not (row["writes"] and row["bytes"] and row["seconds"])]
    f.c.check(set(after) == set(f.names) and not idle and after[RESTORED]["refusals"] > 0, f"usage: {idle}, {after[RESTORED]}")


def extents(path):
    """Skips the holes of sparse files, which add up to gigabytes."""
    with open(path, "rb", buffering=0) as file:
        end = 0
        while True:
            try:
                start = file.seek(end, os.SEEK_DATA)
                end = file.seek(start, os.SEEK_HOLE)
            except OSError as error:
                if error.errno == errno.ENXIO:
                    return
                raise
            yield os.pread(file.fileno(), end - start, start)


def files_with(node, text):
    found = []
    for directory, _, names in os.walk(node.data_dir):
        for path in (Path(directory, name) for name in names):
            with suppress(FileNotFoundError):
                if path.is_file() and any(text.encode() in extent for extent in extents(path)):
                    found.append(path)
    return found


def offboard(f):
    secret = f"order of {LEAVING} "
    index = f.tenant(BROKEN).sql("UPDATE customers SET name = 'bob'", params="raft_index")["raft_index"]
    f.c.check(all(files_with(node, secret) for node in f.nodes), "the search finds the rows before the purge")
    f.may_refuse[LEAVING] = "^40[134] |not authorized"
    f.database("drop", LEAVING, "--with-owner")
    wait_for("both consumers see the drop", HANG, lambda: all("DROP" in changes.others[LEAVING] for changes in (f.streamed, f.posted)))
    f.c.check(f'"{LEAVING}"' not in f.expect(0, BROKEN, "rqctl", "access", "export"), "its user and role are gone")
    f.expect(1, "401", "rqctl", "whoami", owner=LEAVING)
    f.database("purge", LEAVING)
    for node in f.nodes:
        wait_for(f"{node.node_id} erases its log", 2 * HANG, lambda node=node: not f.admin.on(node).json("GET", "/status?key=store.erasure")["pending"], pause=0.2)
        wait_for(f"no file of {node.node_id} has the rows", HANG, lambda node=node: not files_with(node, secret), pause=1)
    f.c.check(f.tenant(BROKEN).rows("SELECT name FROM customers", f"as_of={index - 1}") == [("unknown",)], "a neighbor keeps its history")


def check_nothing_is_lost(f):
    f.stopping.set()
    for writer in f.writers:
        writer.result()
    f.await_changes(f.names)
    for what, changes in (("the stream", f.streamed), ("the webhook", f.posted)):
        f.c.check(set(changes.others) == set(f.names), f"{what} has other databases")
        for name in f.names:
            found = changes.items[name], changes.versions[name], changes.others[name]
            others = ["CREATE", *{RESTORED: ["RELOAD"] * 2, LEAVING: ["DROP"]}.get(name, [])]
            f.c.check(found == (f.acknowledged[name], ["1", "2", "3"], others), f"{what} of {name}: {found[1:]}, {len(found[0])} of {len(f.acknowledged[name])} orders")
    for node in f.nodes:
        f.connect(node)
        f.migrate(0, f"Databases: {len(f.names) - 1} at version 3.", ALL, SHOPS, "--status")
        f.c.check(f.orders() == {name: items for name, items in f.acknowledged.items() if name != LEAVING}, f"{node.node_id} has exactly the acknowledged writes")
    print(f"{len(f.names)} tenants, {sum(map(len, f.acknowledged.values()))} acknowledged writes")


def operating_a_fleet(c):
    c.need(c.args.tenants >= 6, "--tenants must be at least 6")
    with ExitStack() as stack:
        f = Fleet(c, stack)
        for task in (onboard, migrate_and_query, restore, see_usage, offboard):
            print(task.__name__, flush=True)
            task(f)
            f.await_writes()
        check_nothing_is_lost(f)


if __name__ == "__main__":
    parser = cases.arguments(__doc__)
    parser.add_argument("--tenants", type=int, default=300)
    sys.exit(cases.main([operating_a_fleet], cases.Case, parser.parse_args()))
