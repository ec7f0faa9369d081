#!/usr/bin/env python3
"""A client that reads slowly gets the whole response. One that pauses for more than 30 s doesn't."""

import contextlib
import hashlib
import http.client
import json
import os
import sys
import time
from concurrent.futures import ThreadPoolExecutor

sys.path.insert(0, os.path.join(os.path.dirname(os.path.abspath(__file__)), ".."))
import cases
import rqproxy
from cluster_nodes import execute

SLOW_SECONDS, HANG = 45, 300
ROWS = 24_000  # of 1 KB: more than the buffers between the store and a client hold
REQUESTS = {"a backup": ("GET", "/db/backup", None),
            "a dump": ("GET", "/db/backup?fmt=sql", None),
            "a query": ("POST", "/db/query", ["SELECT v FROM t"]),
            "a write": ("POST", "/db/execute", ["INSERT INTO one VALUES(1) ON CONFLICT DO UPDATE SET id = 1 RETURNING (SELECT group_concat(v) FROM t)"])}


def download(server, request, seconds=0, bytes_per_second=0):
    """Reads at that speed for so long, and then the rest at once. Returns the body's digest, or None if it is truncated."""
    method, target, body = request
    digest = hashlib.sha256()
    with contextlib.closing(http.client.HTTPConnection(server.address(), timeout=HANG)) as connection:
        connection.request(method, target, body and json.dumps(body), {"Content-Type": "application/json"})
        response = connection.getresponse()
        try:
            for _ in range(seconds):
                digest.update(response.read(bytes_per_second))
                time.sleep(1)
            digest.update(response.read())
        except (http.client.IncompleteRead, ConnectionResetError):
            return None
    return response.status, digest.hexdigest()


def only_a_pause_truncates_a_response(c):
    nodes = c.started(1)
    node, proxy = nodes[0], rqproxy.started(c, nodes)
    execute(node, "CREATE TABLE one(id INTEGER PRIMARY KEY)", "INSERT INTO one VALUES(1)", "CREATE TABLE t(v)",
            f"WITH RECURSIVE n(i) AS (SELECT 1 UNION ALL SELECT i + 1 FROM n WHERE i < {ROWS}) INSERT INTO t SELECT hex(randomblob(500)) FROM n")
    wanted = {name: download(node, request) for name, request in REQUESTS.items()}
    with ThreadPoolExecutor(16) as pool:
        slow = {(name, way): pool.submit(download, server, request, SLOW_SECONDS, c.args.speed << 10)
                for name, request in REQUESTS.items() for way, server in (("directly", node), ("through the proxy", proxy))}
        paused = pool.submit(download, node, REQUESTS["a backup"], SLOW_SECONDS)
    for (name, way), result in slow.items():
        c.check(wanted[name][0] == 200 and result.result() == wanted[name], f"{name}, read {way}: {result.result()} instead of {wanted[name]}")
    c.check(paused.result() is None, "a client that pauses keeps its backup")


if __name__ == "__main__":
    parser = cases.arguments(__doc__)
    parser.add_argument("--speed", type=int, default=32, help="of the slow clients, in KiB/s")
    sys.exit(cases.main([only_a_pause_truncates_a_response], cases.Case, parser.parse_args()))
