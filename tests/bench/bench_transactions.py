#!/usr/bin/env python3
"""Benchmark of transactions of four statements, whose answers the client waits for one by one: of this server (/db/tx), of PostgreSQL
where it is installed, and of libSQL's server (--sqld), turn by turn. See README.md.
"""

import argparse
import json
import os
import re
import shutil
import statistics
import subprocess
import sys
import tempfile

HERE = os.path.dirname(os.path.abspath(__file__))
sys.path.insert(0, os.path.join(HERE, "../system"))
from bench import BenchError
from cluster_nodes import Cluster, Refused, execute, wait_for
from postgres import Postgres, PostgresError, programs
from rqnode import Client, Node, NodeError, exit_on_sigterm, free_port

ACCOUNTS = 100000

# A thread of wrk is a client with one connection. Its name is part of the key of what it inserts, so that ids are its own.
LUA = """
local threads = {}
function setup(thread) table.insert(threads, thread); thread:set("client", #threads) end
function init() kept, clashed, failed, step, name, n = 0, 0, 0, 0, "", 0; math.randomseed(client) end
%(protocol)s
function done(summary)
  local sums = {kept = 0, clashed = 0, failed = 0}
  for _, thread in ipairs(threads) do for key in pairs(sums) do sums[key] = sums[key] + thread:get(key) end end
  io.write(string.format("RESULT %%d %%d %%d %%d\\n", sums.kept, sums.clashed, sums.failed, summary.duration))
end
"""

# /db/tx: a request for each statement, and one for the commit.
TX = """
local function body(sql, ...)
  return '[["' .. sql .. '",' .. table.concat({...}, ",") .. ']]'
end
function request()
  local path, text = "/db/tx/" .. name, ""
  if step == 0 then
    n = n + 1; from = math.random(%(accounts)d); to = math.random(%(accounts)d); path = "/db/tx"
    text = body("SELECT money FROM account WHERE id = ?", from)
  elseif step == 1 then text = body("UPDATE account SET money = money - 1 WHERE id = ?", from)
  elseif step == 2 then text = body("UPDATE account SET money = money + 1 WHERE id = ?", to)
  elseif step == 3 then text = body("INSERT INTO history VALUES(?, ?, ?, ?)", client, n, from, to)
  else path = path .. "/commit" end
  return wrk.format("POST", path, nil, text)
end
function response(status, headers, text)
  if step == 4 then
    if status == 200 then kept = kept + 1 elseif status == 409 then clashed = clashed + 1 else failed = failed + 1 end
    step = 0
  elseif status ~= 200 then failed = failed + 1; step = 0
  else
    if step == 0 then name = string.match(text, '"transaction":"(%%x+)"') end
    step = step + 1
  end
end
"""

# Likewise, but the first statement is a write, whose answer the next one needs: each waits for its turn.
TURNS = """
function request()
  local path, text = "/db/tx/" .. name, ""
  if step == 0 then path = "/db/tx"; text = '["INSERT INTO history(client) VALUES(1) RETURNING n"]'
  elseif step == 1 then text = '[["INSERT INTO parts VALUES(?)",' .. n .. ']]'
  else path = path .. "/commit"; step = 4 end
  return wrk.format("POST", path, nil, text)
end
function response(status, headers, text)
  if step == 4 then
    if status == 200 then kept = kept + 1 elseif status == 409 then clashed = clashed + 1 else failed = failed + 1 end
    step = 0
  elseif status ~= 200 then failed = failed + 1; step = 0
  else
    if step == 0 then name = string.match(text, '"transaction":"(%%x+)"'); n = string.match(text, '"values":%%[%%[(%%d+)') end
    step = step + 1
  end
end
"""

# libSQL's protocol, as its clients speak it: likewise, with BEGIN before the first statement.
HRANA = """
local function execute(sql, ...)
  local args = {}
  for i, v in ipairs({...}) do args[i] = string.format('{"type":"integer","value":"%%d"}', v) end
  return '{"type":"execute","stmt":{"sql":"' .. sql .. '","args":[' .. table.concat(args, ",") .. ']}}'
end
function request()
  local text
  if step == 0 then
    n = n + 1; from = math.random(%(accounts)d); to = math.random(%(accounts)d); name = "null"
    text = execute("BEGIN IMMEDIATE") .. "," .. execute("SELECT money FROM account WHERE id = ?", from)
  elseif step == 1 then text = execute("UPDATE account SET money = money - 1 WHERE id = ?", from)
  elseif step == 2 then text = execute("UPDATE account SET money = money + 1 WHERE id = ?", to)
  elseif step == 3 then text = execute("INSERT INTO history VALUES(?, ?, ?, ?)", client, n, from, to)
  else text = execute("COMMIT") .. ',{"type":"close"}' end
  return wrk.format("POST", "/v2/pipeline", {["Content-Type"] = "application/json"}, '{"baton":' .. name .. ',"requests":[' .. text .. ']}')
end
function response(status, headers, text)
  local wrong = string.find(text, '"type":"error"', 1, true)
  if status ~= 200 then failed = failed + 1; step = 0
  elseif wrong then
    if string.find(text, "SQLITE_BUSY", 1, true) then clashed = clashed + 1 else failed = failed + 1 end
    step = 0
  elseif step == 4 then kept = kept + 1; step = 0
  else name = string.match(text, '"baton":("[^"]+")'); step = step + 1 end
end
"""

PGBENCH = """\\set a random(1, %(accounts)d)
\\set b random(1, %(accounts)d)
BEGIN;
SELECT money FROM account WHERE id = :a;
UPDATE account SET money = money - 1 WHERE id = :a;
UPDATE account SET money = money + 1 WHERE id = :b;
INSERT INTO history VALUES(:client_id, nextval('number'), :a, :b);
COMMIT;
"""


TABLES = ("CREATE TABLE account(id INTEGER PRIMARY KEY, money INTEGER)",
          "INSERT INTO account WITH RECURSIVE n(i) AS (SELECT 1 UNION ALL SELECT i + 1 FROM n LIMIT %d) SELECT i, 1000 FROM n" % ACCOUNTS,
          "CREATE TABLE history(client INTEGER, n INTEGER, a INTEGER, b INTEGER, PRIMARY KEY(client, n)) WITHOUT ROWID")


class OverHttp:
    """Clients are threads of wrk, which speak one of the protocols above."""

    def __init__(self, name, protocol, folder, host, port):
        self.host, self.port = host, port
        self.script = os.path.join(folder, name + ".lua")
        with open(self.script, "w", encoding="ascii") as f:
            f.write(LUA % {"protocol": protocol % {"accounts": ACCOUNTS}})

    def begin(self, clients, seconds):
        return subprocess.Popen(["wrk", "-t%d" % clients, "-c%d" % clients, "-d%ds" % seconds, "--timeout", "30s", "-s", self.script,
                                 "http://%s:%d" % (self.host, self.port)], stdout=subprocess.PIPE, stderr=subprocess.STDOUT, text=True)

    def run(self, clients, seconds):
        self.forget()
        return outcome([self.begin(clients, seconds)])

    def forget(self):
        raise NotImplementedError


def outcome(running):
    """Transactions a second, and the part that clashed, of all."""
    rate = kept = clashed = 0
    for process in running:
        text = process.communicate()[0]
        match = re.search(r"RESULT (\d+) (\d+) (\d+) (\d+)", text)
        if match is None or int(match[3]) > 0:
            raise BenchError("wrk: %s" % text)
        rate += int(match[1]) * 1e6 / int(match[4])
        kept, clashed = kept + int(match[1]), clashed + int(match[2])
    return rate, clashed / max(1, kept + clashed)


class Turns:
    """Three nodes, which share the clients."""

    def __init__(self, rqd, folder):
        self.cluster = Cluster(rqd, 3, folder)
        self.cluster.start()
        self.cluster.wait_ready()
        execute(self.cluster[0], "CREATE TABLE history(n INTEGER PRIMARY KEY, client INTEGER)", "CREATE TABLE parts(n INTEGER)")
        self.nodes = [OverHttp("turns", TURNS, folder, n.host, n.http_port) for n in self.cluster]

    def run(self, clients, seconds):
        parts = [(clients + i) // 3 for i in range(3)]
        return outcome([node.begin(part, seconds) for node, part in zip(self.nodes, parts) if part > 0])

    def stop(self):
        self.cluster.stop()
        self.cluster.remove()


class Ours(OverHttp):
    def __init__(self, rqd, folder, protocol=TX):
        self.node = Node(rqd, folder)
        self.node.start()
        self.node.wait_ready()
        execute(self.node, *TABLES)
        super().__init__("rq-%d" % self.node.http_port, protocol, folder, self.node.host, self.node.http_port)

    def forget(self):
        execute(self.node, "DELETE FROM history")

    def stop(self):
        self.node.stop()
        self.node.remove()


class Sqld(OverHttp):
    """libSQL's server, with its defaults."""

    def __init__(self, program, folder):
        super().__init__("sqld", HRANA, folder, "127.0.0.1", free_port())
        with open(os.path.join(folder, "sqld.log"), "wb") as log:
            self.process = subprocess.Popen([program, "--db-path", os.path.join(folder, "sqld"), "--http-listen-addr", "%s:%d" % (self.host, self.port)],
                                            cwd=folder, stdin=subprocess.DEVNULL, stdout=log, stderr=log)
        try:
            wait_for("sqld", 60, lambda: self.execute("SELECT 1") is None)
            self.execute(*TABLES)
        except (NodeError, Refused):
            self.stop()
            raise

    def execute(self, *statements):
        requests = [{"type": "execute", "stmt": {"sql": sql}} for sql in statements] + [{"type": "close"}]
        client = Client(self.port, 60.0, self.host)
        try:
            answer = client.request("POST", "/v2/pipeline", json.dumps({"requests": requests}), {"Content-Type": "application/json"})
        finally:
            client.close()
        if answer.status != 200 or b'"type":"error"' in answer.body:
            raise Refused(answer.status, answer.body.decode())

    def forget(self):
        self.execute("DELETE FROM history")

    def stop(self):
        self.process.kill()
        self.process.wait()


class Theirs:
    def __init__(self, folder):
        self.server = Postgres(
            folder, "CREATE TABLE account(id int PRIMARY KEY, money bigint); INSERT INTO account SELECT i, 1000 FROM generate_series(1, %d) i;"
            "CREATE SEQUENCE number; CREATE TABLE history(client int, n bigint, a int, b int, PRIMARY KEY(client, n))" % ACCOUNTS)

    def run(self, clients, seconds):
        return self.server.rate(PGBENCH % {"accounts": ACCOUNTS}, clients, seconds, threads=2), 0.0

    def stop(self):
        self.server.stop()


def main():
    exit_on_sigterm()
    parser = argparse.ArgumentParser(description=__doc__)
    parser.add_argument("--rqd", default=os.path.join(HERE, "../../build-package/bin/rqd"))
    parser.add_argument("--sqld", help="libSQL's server, if it is to be compared: then this one speaks its protocol, too")
    parser.add_argument("--turns", action="store_true", help="only transactions that begin with a write and wait for their turn, at three nodes")
    parser.add_argument("--clients", default="1,32")
    parser.add_argument("--rounds", type=int, default=5)
    parser.add_argument("--seconds", type=int, default=5)
    parser.add_argument("--dir", help="parent of the data directories (default: temporary)")
    parser.add_argument("--json", help="write the figures to this file")
    args = parser.parse_args()
    folder = tempfile.mkdtemp(prefix="rqbench-", dir=args.dir)
    servers, figures = {}, {}
    try:
        if args.turns:
            servers["rq, turns"] = Turns(args.rqd, folder)
        else:
            servers["rq"] = Ours(args.rqd, folder)
        if programs and not args.turns:
            servers["PostgreSQL"] = Theirs(folder)
        if args.sqld and not args.turns:
            servers["rq, Hrana"] = Ours(args.rqd, folder, HRANA)
            servers["sqld"] = Sqld(os.path.abspath(args.sqld), folder)
        for clients in map(int, args.clients.split(",")):
            rates = {name: [] for name in servers}
            for _ in range(args.rounds):
                for name, server in servers.items():
                    rates[name].append(server.run(clients, args.seconds))
            figures[clients] = {name: [statistics.median(column) for column in zip(*runs)] for name, runs in rates.items()}
            for name, (rate, clashes) in figures[clients].items():
                print("%3d clients  %-10s  %7.0f transactions/s  %.1f %% clashed" % (clients, name, rate, 100 * clashes), flush=True)
    except (BenchError, NodeError, PostgresError, Refused) as e:
        print("stopped: %s" % e, file=sys.stderr)
        return 1
    finally:
        for server in servers.values():
            server.stop()
        shutil.rmtree(folder, ignore_errors=True)
    if args.json:
        with open(args.json, "w", encoding="ascii") as f:
            json.dump(figures, f)
    return 0


if __name__ == "__main__":
    sys.exit(main())
