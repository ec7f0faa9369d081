#!/usr/bin/env python3
"""What atomic requests, the rule for DROP TABLE and the checks of SQL and loads cost, compared with a peer. See README.md."""

import argparse
import contextlib
import json
import os
import statistics
import sys
import tempfile
import time

HERE = os.path.dirname(os.path.abspath(__file__))
sys.path.insert(0, os.path.join(HERE, "../system"))
from bench import BenchError, numbers, report
from rqnode import Node, exit_on_sigterm
from rqproxy import Proxy

ROWS = "CREATE TABLE t(id INTEGER PRIMARY KEY, name TEXT, price REAL)"
INSERT = "INSERT INTO t(name, price) VALUES(?, ?)"
PARENTS = "CREATE TABLE %s(id INTEGER PRIMARY KEY, name TEXT)"


def post(client, target, body):
    response = client.request("POST", target, body if isinstance(body, bytes) else json.dumps(body), timeout=600)
    if response.status != 200 or b'"error":"' in response.body or b'"message"' in response.body:
        raise BenchError("%s: %d %r" % (target, response.status, response.body[:300]))
    return json.loads(response.body)


def batches(size):
    """Of `size` statements each, and 100,000 in all, but at most 500 requests."""
    return [json.dumps([[INSERT, f"row {n}", n + 0.5] for n in range(size)]).encode()] * min(500, 100000 // size)


def request(client, size, is_peer):
    """The peer needs `transaction` for the same guarantee."""
    bodies = batches(size)
    return lambda: [post(client, "/db/execute" + "?transaction" * is_peer, body) for body in bodies]


def transaction(client, size, _):
    bodies = batches(size)
    return lambda: [post(client, "/db/tx/%s/commit" % post(client, "/db/tx", body)["transaction"], b"") for body in bodies]


def hrana(client, size, _):
    """CRLF makes the gateway look for hidden SQL."""
    sql = "INSERT INTO t(name, price) VALUES -- rows\r\n" + ",\r\n".join(f"('row {n}', {n}.5)" for n in range(size))
    body = json.dumps({"requests": [{"type": "execute", "stmt": {"sql": sql}}, {"type": "close"}]}).encode()
    return lambda: [post(client, "/v2/pipeline", body) for _ in range(min(500, 100000 // size))]


def csv(client, size, _):
    body = ("id,name,price\n" + "".join(f"{10**15 + n},row {n},{n}.5\n" for n in range(size))).encode()
    return lambda: post(client, "/db/load?table=t", body)


def rebuild(client, size, is_peer):
    """The peer follows SQLite's procedure: it turns foreign keys off, and checks them at the end."""
    post(client, "/db/execute", [PARENTS % "p", "CREATE TABLE c(p REFERENCES p ON DELETE CASCADE)", numbers(0, size // 100) + "INSERT INTO p SELECT i, i FROM n",
                                 numbers(1, size) + "INSERT INTO c SELECT i / 100 FROM n"])
    steps = ["BEGIN", PARENTS % "new", "INSERT INTO new SELECT * FROM p", "DROP TABLE p", "ALTER TABLE new RENAME TO p", "COMMIT"]
    return lambda: post(client, "/db/request", ["PRAGMA foreign_keys=OFF", *steps[:-1], "PRAGMA foreign_key_check(c)", "COMMIT"] if is_peer else steps)


CASES = {f"{case.__name__}_{size}": (case, size) for case, sizes in ((request, (2, 1000)), (transaction, (2, 1000)), (hrana, (2, 10000)),
                                                                     (csv, (100, 500000)), (rebuild, (100, 2000000))) for size in sizes}


def measure(servers, name, is_peer):
    case, size = CASES[name]
    with contextlib.closing(servers[-1].client(600)) as client:
        post(client, "/db/execute", [*(f"DROP TABLE IF EXISTS {table}" for table in "cpt"), ROWS])
        run = case(client, size, is_peer)
        cpu, begun = sum(server.cpu_seconds_exact() for server in servers), time.monotonic()
        run()
        return {"ms": (time.monotonic() - begun) * 1e3, "CPU ms": (sum(server.cpu_seconds_exact() for server in servers) - cpu) * 1e3}


def start(stack, server):
    stack.callback(server.kill_tree)
    server.start()
    server.wait_ready(60)
    return server


def main():
    parser = argparse.ArgumentParser(description=__doc__)
    parser.add_argument("--rqd", default=os.path.join(HERE, "../../build-package/bin/rqd"))
    parser.add_argument("--peer", required=True, help="another rqd. rqlited has only the cases request and rebuild")
    parser.add_argument("--cases", default=",".join(CASES), help="of: " + ", ".join(CASES))
    parser.add_argument("--rounds", type=int, default=5)
    parser.add_argument("--proxy", action="store_true", help="send the requests through each server's rq-proxy")
    parser.add_argument("--dir", help="parent of the data directories (default: temporary)")
    args = parser.parse_args()
    exit_on_sigterm()
    with tempfile.TemporaryDirectory(dir=args.dir) as directory, contextlib.ExitStack() as stack:
        servers, medians = {}, {}
        for label, rqd in (("rq", args.rqd), ("peer", args.peer)):
            node = start(stack, Node(rqd, directory, flags=["-fk"]))
            servers[label] = [node, start(stack, Proxy(rqd, [node], directory))] if args.proxy else [node]
        for name in args.cases.split(","):
            rounds = [{label: measure(own, name, label == "peer") for label, own in servers.items()} for _ in range(args.rounds)]
            medians[name] = {label: {key: statistics.median(r[label][key] for r in rounds) for key in rounds[0][label]} for label in servers}
        report(medians, list(servers))


if __name__ == "__main__":
    main()
