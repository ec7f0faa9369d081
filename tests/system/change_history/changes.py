#!/usr/bin/env python3
"""Changes of rows: a consumer that rebuilds the tables from events alone ends equal to the database, whatever happens to
the nodes that it reads from. Schemas and writes are random (sql_random.py), the copies are plain SQLite (change_copies.py).

Hundreds of seeds: changes.py --only rebuilt --seeds 300 --seconds 1800. One again: --seed N --seeds 1
"""

import json
import os
import random
import re
import resource
import signal
import sqlite3
import sys
import tempfile
import threading
import time
from collections import Counter

sys.path.insert(0, os.path.join(os.path.dirname(os.path.abspath(__file__)), ".."))
import cases
import named_form
from change_history.cdc import HANG, RESET, started_sending
from change_history.change_copies import Hook, Reader, Stream
from cluster_nodes import ask, execute, led, query, wait_for
from rqnode import HttpFailure, NodeError, send_signal
from sql.sql_property import empty_database
from sql.sql_random import Script, Table, quoted

SERVICES = ("rq-store", "rq-gateway", "rq-consensus", "rq-cdc")
REQUESTS = 60       # of one seed
TABLES = "SELECT name, sql FROM sqlite_schema WHERE type = 'table' AND name NOT LIKE 'sqlite_%' ORDER BY name"
COLUMNS = ("SELECT s.type, s.name, c.name FROM sqlite_schema AS s, pragma_table_info(s.name) AS c "
           "WHERE s.type IN ('table', 'view') AND s.name NOT LIKE 'sqlite_%' AND s.name <> 'marker' ORDER BY s.rowid, c.cid")


# ---------------------------------------------------------------------------- copies, from events alone

class Trouble(threading.Thread):
    """Kills services and whole nodes, has leaders give way, and the webhook answer anything."""

    def __init__(self, nodes, hook, chance):
        super().__init__(daemon=True)
        self.nodes, self.hook, self.chance, self.over, self.done = nodes, hook, chance, threading.Event(), Counter()

    def run(self):
        while not self.over.wait(self.chance.uniform(0.02, 0.4)):
            node, what = self.chance.choice(self.nodes), self.chance.choice((*SERVICES, "rq-store", "hook", "hook", "leader", "node"))
            if what == "hook":
                self.hook.answers = [self.chance.choice((200, 204, 301, 500, HANG, RESET)) for _ in range(self.chance.randrange(8))]
            elif what == "leader":
                try:
                    ask(node, "POST", "/leader", timeout=2)
                except HttpFailure:
                    pass
            elif what == "node":
                node.kill_tree()
                self.over.wait(self.chance.uniform(0, 0.5))
                node.start()
            else:
                send_signal((node.find(what) or [None])[0], signal.SIGKILL)
            self.done[what] += 1


class LargeScript(Script):
    """Some of its requests have many rows, or long ones: they take several pieces of the log of changes."""

    def request(self):
        statements, whole = super().request()
        if self.tables and self.chance.random() < 0.1:
            table = self.table()
            rows, size = self.pick(((300, 1500), (2, 300000), (1500, 10)))
            statements.insert(self.chance.randrange(len(statements) + 1),
                              "INSERT OR IGNORE INTO %s(%s) WITH RECURSIVE n(i) AS (SELECT 1 UNION ALL SELECT i + 1 FROM n LIMIT %d) SELECT printf('%%d%%.*c', i, %d, 'x') FROM n"
                              % (quoted(table.name), self.column(table), rows, size))
            statements.append("DELETE FROM %s WHERE length(%s) > 9" % (quoted(table.name), self.column(table)))
        return statements, whole


def learn(node, timeout=5):
    columns = {}
    for kind, table, column in query(node, COLUMNS, "weak", timeout=timeout):
        columns.setdefault((table, kind), []).append(column)
    return [Table(name, kind, tuple(names)) for (name, kind), names in columns.items()]


def write(nodes, script, chance, requests):
    """What isn't answered may have been done: the copies show what was."""
    for _ in range(requests):
        node = chance.choice(nodes)
        statements, whole = script.request()
        try:
            node.client(5).request("POST", "/db/request" + ("?transaction" if whole else ""), json.dumps(statements), {"Content-Type": "application/json"})
            script.tables = learn(node)
        except (HttpFailure, KeyError, cases.Refused) as e:
            if isinstance(e, HttpFailure) and not e.sent:       # it is down
                time.sleep(0.02)


def patiently(seconds, call):
    """What was answered by nobody may have been done: the copy shows what was."""
    deadline = time.monotonic() + seconds
    while True:
        try:
            return call()
        except (HttpFailure, NodeError, OSError, KeyError, cases.Refused):
            if time.monotonic() > deadline:
                raise
            time.sleep(0.05)


def definitions(sql):
    """The tokens of each column and constraint in a CREATE TABLE."""
    found, depth = [], 0
    for token in re.findall(r"""'(?:[^']|'')*'|"(?:[^"]|"")*"|\w+|\S""", sql):
        depth -= token == ")"
        if (depth, token) in ((0, "("), (1, ",")):
            found.append([])
        elif depth > 0:
            found[-1].append(token)
        depth += token == "("
    return found


def json_dependent(sql):
    """The generated columns that pass another column to a JSON function, and those computed from them. SQLite lets such a
    function see whether a text came from another one, which the stored row doesn't tell."""
    def name_of(token):
        return token.strip('"').replace('""', '"').lower()
    columns = {name_of(tokens[0]): tokens[tokens.index("AS"):] if "AS" in tokens else [] for tokens in definitions(sql)}
    uses = {name: {name_of(token) for token in expression} for name, expression in columns.items()}
    found = {name for name, used in uses.items() if used & {"json_array", "json_object", "json_quote"} and used & columns.keys()}
    while more := {name for name, used in uses.items() if used & found} - found:
        found |= more
    return found


def content(run, computed_again=False):
    """Without virtual columns, which may fail. computed_again: also without the stored columns of json_dependent()."""
    found = [tuple(row) for row in run(TABLES)]
    for name, sql in list(found):
        skipped = json_dependent(sql) if computed_again else ()
        names = [c for c, hidden in run("SELECT name, hidden FROM pragma_table_xinfo('%s') WHERE hidden != 2" % name.replace("'", "''"))
                 if hidden != 3 or c.lower() not in skipped]
        rowid = "" if "WITHOUT ROWID" in sql.rpartition(")")[2].upper() else "_rowid_, "
        rows = run("SELECT %s%s FROM %s ORDER BY 1, 2" % (rowid, ", ".join("hex(quote(%s))" % quoted(c) for c in names), quoted(name)))
        found.append((name, [tuple(row) for row in rows]))
    return found


def load_empty(node):
    response = node.client(60).request("POST", "/db/load", empty_database())
    if response.status != 200 or b"error" in response.body:
        raise NodeError("%d %r" % (response.status, response.body))


class Seeds:
    """One after the other in one cluster; each begins with an empty database. Every third one has a single writer, and no trouble."""

    def __init__(self, c, folder):
        self.c, self.hook = c, Hook(c.args.plain)
        config = os.path.join(folder, "cdc.json")
        with open(config, "w", encoding="ascii") as f:
            json.dump({"endpoint": self.hook.url, "all_events": True, "max_batch_delay": "20ms", "high_watermark_interval": "100ms", "transmit_timeout": "300ms",
                       "transmit_min_backoff": "20ms", **named_form.field()}, f)
        self.nodes = started_sending(lambda flags: c.started(3, flags),
                                     ["-cdc-config", config, "-fk", "-raft-heartbeat-timeout", "250ms", "-raft-snap", "200", "-raft-snap-int", "500ms"]).nodes
        self.first = patiently(60, lambda: switch_on(self.nodes[0])) + 1
        self.seeds = self.lines = self.connections = self.again = 0
        self.done = Counter()

    def go(self, seed):
        chance, calm = random.Random(seed), seed % 3 == 0
        patiently(60, lambda: load_empty(chance.choice(self.nodes)))
        patiently(60, lambda: execute(chance.choice(self.nodes), "CREATE TABLE IF NOT EXISTS marker(n)"))
        reader = Reader(self.nodes, self.c.args.plain, random.Random(seed + 1), self.first)
        reader.start()
        trouble = Trouble(self.nodes, self.hook, random.Random(seed + 2))
        if not calm:
            trouble.start()
        self.write(seed, 1 if calm else 3)
        trouble.over.set()
        if not calm:
            trouble.join()
        self.hook.answers = []
        try:
            self.compare(seed, reader)
        finally:
            reader.stop()
        self.first, self.seeds = reader.place, self.seeds + 1
        self.lines, self.connections = self.lines + reader.lines, self.connections + reader.connections
        self.done += trouble.done

    def write(self, seed, count):
        scripts = [LargeScript(random.Random("%d/%d" % (seed, i)), seed % 2 == 1) for i in range(count)]
        self.c.at_once([(write, self.nodes, script, random.Random("%d:%d" % (seed, i)), REQUESTS // count) for i, script in enumerate(scripts)])

    def compare(self, seed, reader):
        last = seed + 1
        patiently(60, lambda: execute(self.nodes[seed % 3], "INSERT INTO marker VALUES(%d)" % last, timeout=5))
        theirs = patiently(30, lambda: content(lambda sql: query(self.nodes[seed % 3], sql)))
        for who, name in ((reader, "/db/changes"), (self.hook, "the webhook")):
            wait_for("the copy of %s has seen all of seed %d" % (name, seed), 90, lambda who=who: who.copy.marker == last or who.problem is not None)
            self.c.need(who.problem is None, "seed %d: %s" % (seed, who.problem))
            mine = content(who.copy.run)
            wrong = [(a, b) for a, b in zip(mine, theirs) if a != b]
            self.c.need(mine == theirs, "seed %d: the copy of %s isn't equal: %.1500s" % (seed, name, wrong or (len(mine), len(theirs))))


def rebuilt_from_events_alone(c):
    with tempfile.TemporaryDirectory() as folder:
        seeds = Seeds(c, folder)
        begin = time.monotonic()
        try:
            for seed in range(c.args.seed, c.args.seed + c.args.seeds):
                if seed > c.args.seed and time.monotonic() - begin > c.args.seconds:
                    break
                seeds.go(seed)
        finally:
            seeds.hook.close()
            print("       %d seeds in %.0f s, %d and %d lines of changes, %d connections, %d events came again; %s"
                  % (seeds.seeds, time.monotonic() - begin, seeds.lines, seeds.hook.lines, seeds.connections, seeds.hook.again, dict(seeds.done)))


# ---------------------------------------------------------------------------- the endpoint

def switch_on(node):
    response = ask(node, "PUT", "/db/changes", timeout=30)
    if response.status != 200:
        raise NodeError("%d %r" % (response.status, response.body))
    return json.loads(response.body)["index"]


def read(node, target):
    response = ask(node, "GET", target, timeout=30)
    return response.status, [json.loads(line) for line in response.body.splitlines() if line]


def load(node, size):
    """A file with a row of this size. One of some MB takes the place of the database."""
    with tempfile.TemporaryDirectory() as folder:
        db = sqlite3.connect(os.path.join(folder, "db"))
        db.execute("CREATE TABLE t(id INTEGER PRIMARY KEY, x)")
        db.execute("INSERT INTO t(x) VALUES(zeroblob(?))", (size,))
        db.commit()
        db.close()
        with open(os.path.join(folder, "db"), "rb") as file:
            return node.client(60).request("POST", "/db/load", file.read())


def what_a_client_is_told(c):
    node = c.node("n1", "-changes-limit", "1MiB")
    node.wait_ready()
    c.check(read(node, "/db/changes")[0] == 404, "they are off at first")
    first = switch_on(node) + 1
    c.check(switch_on(node) > first - 1, "to switch them on again changes nothing")
    execute(node, "CREATE TABLE t(id INTEGER PRIMARY KEY, x)", "CREATE TABLE u(x)")
    execute(node, "INSERT INTO t(x) VALUES(9007199254740993), ('é'), (x'00'), (1.0), (1e999)", "INSERT INTO u VALUES(1)")
    status, changes = read(node, "/db/changes?once&from=%d&tables=t" % first)
    values = [e.get("after", {}).get("x") for change in changes for e in change["events"] if e["op"] == "INSERT"]
    c.check(status == 200 and values == [9007199254740993, "é", "AA==", 1.0, "Infinity"] and isinstance(values[3], float), "values are exact: %s" % values)
    c.check([e["sql"] for e in changes[0]["events"]] == ["CREATE TABLE t(id INTEGER PRIMARY KEY, x)", "CREATE TABLE u(x)"], "the schema is told")
    stream = Stream(node, "/db/changes", "Accept: text/event-stream\r\nAccept-Encoding: gzip\r\nLast-Event-ID: %d\r\n" % changes[0]["index"])
    lines = stream.lines()
    event = next(line for line in lines if line.startswith(b"data: "))
    c.check(json.loads(event[6:])["index"] == changes[1]["index"] and next(lines) == b"id: %d\n" % changes[1]["index"], "server-sent events go on: %r" % event)
    stream.close()
    status, answer = read(node, "/db/changes?from=1")
    c.check(status == 410 and answer[0]["oldest"] <= first, "what was never kept is gone: %s" % answer)
    for _ in range(12):
        execute(node, "INSERT INTO t(x) VALUES(randomblob(200000))")
    status, answer = read(node, "/db/changes?from=%d" % first)
    c.check(status == 410 and answer[0]["oldest"] > first, "beyond the limit the oldest go: %s" % answer)
    status, changes = read(node, "/db/changes?once&from=%d" % answer[0]["oldest"])
    c.check(status == 200 and changes[0]["index"] >= answer[0]["oldest"], "and from there on all is there")
    newest = read(node, "/db/changes?once&from=%d" % answer[0]["oldest"])[1][-1]["index"]
    for size in (10, 6000000):
        loaded = load(node, size)
        c.check(loaded.status == 200 and b"error" not in loaded.body, "a file of %d bytes is loaded: %r" % (size, loaded.body[:200]))
        wait_for("the node works", 30, lambda: execute(node, "INSERT INTO t(x) VALUES(1)"))
        status, changes = read(node, "/db/changes?once&from=%d" % (newest + 1))
        c.check(status == 200 and [e["op"] for change in changes for e in change["events"]] == ["RELOAD", "INSERT"], "that is told, and changes go on: %.300s" % changes)
        newest = changes[-1]["index"]
    c.check(ask(node, "DELETE", "/db/changes", timeout=30).status == 200 and read(node, "/db/changes")[0] == 404, "they can be switched off")
    c.check(ask(node, "GET", "/db/changes?from=x").status == 400, "what is no index is refused")
    for names in ("a" * 70000, "a," * 256):
        c.check(ask(node, "GET", "/db/changes?tables=" + names).status == 400, "too many names are refused")
    c.check("Lost the connection to rq-store" not in node.log(), "and nobody else is disturbed")


def a_row_that_is_too_large_for_memory(c):
    """The write needs no memory, but recording it does. Writes continue, and consumers learn that changes are missing."""
    node = c.node("n1")
    node.wait_ready()
    execute(node, "CREATE TABLE t(x)", "INSERT INTO t VALUES(zeroblob(100000000))", timeout=120)
    first = switch_on(node) + 1
    pid = node.find("rq-store")[0].pid
    with open("/proc/%d/status" % pid, encoding="ascii") as f:
        used = int(re.search(r"VmData:\s+(\d+)", f.read()).group(1)) << 10
    if used > 1 << 40:
        print("SKIPPED %s: a sanitizer reserves its memory in advance" % c.name)
        return
    resource.prlimit(pid, resource.RLIMIT_DATA, (used + (60 << 20), resource.RLIM_INFINITY))
    large = execute(node, "DELETE FROM t WHERE rowid = 1", params="raft_index&timeout=60s", timeout=90)["raft_index"]
    execute(node, "INSERT INTO t VALUES('later')")
    c.check(query(node, "SELECT x FROM t") == [("later",)], "both writes are applied")
    c.check(node.log_says("Not enough memory to record the changes"), "the log says what is missing")
    status, answer = read(node, "/db/changes?once&from=%d" % first)
    c.check(status == 410 and answer[0]["oldest"] == large + 1, "a consumer is told: %d %.200s" % (status, answer))
    status, changes = read(node, "/db/changes?once&from=%d" % (large + 1))
    c.check(status == 200 and [e["op"] for change in changes for e in change["events"]] == ["INSERT"], "later changes are kept: %.200s" % changes)


def who_is_ahead_of_the_node_keeps_its_place(c):
    """It has a part of an entry from another node. That this one is alive mustn't send it back to the beginning of the entry."""
    node = c.node("n1")
    node.wait_ready()
    ahead = "%d.3" % (switch_on(node) + 1000)
    events, lines = (Stream(node, "/db/changes?from=%s&fmt=%s" % (ahead, fmt)) for fmt in ("sse", "ndjson"))
    c.check(load(node, 6000000).status == 200, "another database is loaded")       # and who waits is answered
    told = next(line for line in events.lines() if line.startswith(b"id:"))
    c.check(told == b"id: %s\n" % ahead.encode(), "its id stays: %r" % told)
    lines.socket.settimeout(1)
    try:
        c.check(False, "there is nothing to tell: %r" % next(lines.lines(), None))
    except TimeoutError:
        pass


def a_node_that_is_behind_does_not_say_that_none_are_kept(c):
    """Its consensus sleeps while changes are switched on. A client that was told 404 would stop following them."""
    nodes = list(c.started(3))
    leader = led(nodes)
    behind = next(node for node in nodes if node is not leader)
    wait_for("404, before they are switched on", 60, lambda: read(behind, "/db/changes?once&from=1")[0] == 404)
    (consensus,) = behind.find("rq-consensus")
    send_signal(consensus, signal.SIGSTOP)
    try:
        target = "/db/changes?once&timeout=1s&from=%d" % wait_for("the switch", 60, lambda: switch_on(leader) + 1)
        response = ask(behind, "GET", target)
    finally:
        send_signal(consensus, signal.SIGCONT)
    c.check(response.status != 404, "while it is behind: %d %s" % (response.status, response.body))
    wait_for("a write", 60, lambda: execute(leader, "CREATE TABLE IF NOT EXISTS t(v)"))
    wait_for("its changes", 60, lambda: any(line.get("events") for line in read(behind, target)[1]))


def a_restart_and_a_new_member_change_nothing(c):
    cluster = c.started(3)
    first = switch_on(cluster.nodes[0]) + 1
    execute(cluster.nodes[1], "CREATE TABLE t(x)")
    for i in range(30):
        execute(cluster.nodes[i % 3], "INSERT INTO t VALUES(%d)" % i)
    target = "/db/changes?once&from=%d" % first
    index = [led(cluster.nodes) is not None and read(n, target)[1][-1]["index"] for n in cluster.nodes]
    told = [wait_for("all is told", 30, lambda n=n: (lambda a: a[1] if a[1] and a[1][-1]["index"] == max(index) else None)(read(n, target))) for n in cluster.nodes]
    c.check(told[0] == told[1] == told[2] and len(told[0]) == 31, "each node tells the same")
    for node in cluster.nodes:
        node.stop()
    cluster.start()
    cluster.wait_ready()
    c.check(all(read(n, target)[1] == told[0] for n in cluster.nodes), "and does so after a restart")


def a_browser_comes_back_to_a_drained_node(c):
    """An EventSource that gets another status than 200 gives up for ever. Proxies aren't to keep what comes."""
    node = c.node("n1")
    node.wait_ready()
    execute(node, "CREATE TABLE t(x)")
    switch_on(node)

    def events(accept="text/event-stream"):
        return node.client().request("GET", "/db/changes?once", None, {"Accept": accept})
    c.check(events().get("X-Accel-Buffering") == "no", "nginx is told to pass changes on at once")
    ask(node, "POST", "/drain")
    wait_for("a refusal", 30, lambda: ask(node, "GET", "/db/query?q=SELECT%201").status == 503, 0.2)
    answer = events()
    c.check((answer.status, answer.body, answer.get("Content-Type")) == (200, b"retry: 1000\n\n", "text/event-stream; charset=utf-8"), "a browser: %s %s" % (answer.status, answer.body))
    c.check(events("application/json").status == 503, "a program is told that the node is drained")


TESTS = [a_browser_comes_back_to_a_drained_node, what_a_client_is_told, who_is_ahead_of_the_node_keeps_its_place, a_node_that_is_behind_does_not_say_that_none_are_kept,
         a_row_that_is_too_large_for_memory, a_restart_and_a_new_member_change_nothing, rebuilt_from_events_alone]


def main():
    parser = cases.arguments(__doc__)
    parser.add_argument("--plain", default=os.path.join(cases.ROOT, "build-check/tests/plain_sqlite"), help="the program of plain_sqlite.c")
    parser.add_argument("--seed", type=int, default=1, help="the first one")
    parser.add_argument("--seeds", type=int, default=6, help="at most so many")
    parser.add_argument("--seconds", type=float, default=30.0, help="begin no seed after so long; with --seeds of your own give more")
    return cases.main(TESTS, cases.Case, parser.parse_args())


if __name__ == "__main__":
    sys.exit(main())
