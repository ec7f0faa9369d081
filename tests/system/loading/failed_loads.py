#!/usr/bin/env python3
"""What the user and the audit log are told when a load, a backup or a restore fails."""

import os
import pathlib
import socket
import struct
import subprocess
import sys

sys.path.insert(0, os.path.join(os.path.dirname(os.path.abspath(__file__)), ".."))
import cases
import rqproxy
from loading.targets import Target
from rqnode import HANG


def audit_log_has_outcome_table_and_client(c):
    node = c.started(1)[0]
    db = Target(c, node, "shop")
    status, body = db.http("POST", "/db/load", b"INSERT INTO nope VALUES(1);")
    c.check(status == 400 and body.startswith(b'{"results":[{"error":"line 1: no such table'), f"a failed statement: {status} {body}")
    db.http("POST", "/db/load?table=prices", b"name,price\na,1\n")
    c.check(node.log_says("/databases/shop/db/load?table=prices: status 200"), "the table is logged")
    c.check(node.log().count("/db/load: ") == node.log().count("/db/load: status 400") == 1, "the failure is logged, once")
    with socket.create_connection((node.host, node.http_port), HANG) as client:
        port = client.getsockname()[1]
        client.sendall(b"POST /databases/shop/db/load HTTP/1.1\r\nHost: rq\r\nContent-Length: 99\r\nExpect: 100-continue\r\n\r\n")
        client.recv(100)
        client.setsockopt(socket.SOL_SOCKET, socket.SO_LINGER, struct.pack("ii", 1, 0))
    c.need(node.log_says("disconnected before"), "a reset is logged")
    line = next(line for line in node.log().splitlines() if "disconnected before" in line)
    c.check(f":{port}" in line, f"with the client's address: {line}")


def errors_name_a_remedy(c):
    node = c.started(1)[0]
    db = Target(c, node, "shop")
    db.sql("CREATE TABLE t(a COLLATE nocase UNIQUE)")
    url = rqproxy.started(c, [node], "-database", "shop").url
    db.file("orphan.sql", b"CREATE TABLE p(id PRIMARY KEY); CREATE TABLE c(p REFERENCES p); INSERT INTO c VALUES(1);")
    db.file("rows.csv", b"n;v\na;1\n")
    db.file("rows.json", b'[{"a":1}]')
    file = db.http("GET", "/db/backup")[1]
    db.file("stripped.db", file.replace(b"\0", b""))
    db.file("collation.db", file.replace(b"nocase", b"custom"))
    load = ("rqctl", "--host", url, "load", "--yes")
    for (program, *words), wanted in (
            ((*load, "."), ["nothing was loaded", "is a directory"]),
            (("rqsql", url, ".import . t"), ["is a directory"]),
            ((*load, "orphan.sql"), ["Error: FOREIGN KEY", "Nothing was loaded", "--no-foreign-keys"]),
            ((*load, "rows.csv"), [".import FILE TABLE"]),
            ((*load, "rows.json"), [".import FILE TABLE"]),
            ((*load, "stripped.db"), ["curl -T"]),
            ((*load, "collation.db"), ["collation custom, which rq does not provide"]),
            (("rqsql", url, "--as-of", "-0s", "DELETE FROM t"), ["history is read-only"]),
            (("rqctl", "--host", url, "backup", "--all", "all.tar"), ["rq-proxy with -database"]),
            (("rqd", "restore", "--from", ".", "--to", "copy.db"), ["is a directory", "JSON file"])):
        done = subprocess.run([pathlib.Path(c.args.rqd).absolute().with_name(program), *words], cwd=node.work_dir,
                              stdin=subprocess.DEVNULL, capture_output=True, text=True, timeout=HANG, check=False)
        c.check(done.returncode != 0 and all(text in done.stderr for text in wanted), f"{program} {words}: {done.stderr}")
    refusal = db.http("GET", "/db/backup?fmt=csv")[1]
    c.check(b"use binary, delete or sql" in refusal, f"the backup formats are listed: {refusal[:200]}")


if __name__ == "__main__":
    sys.exit(cases.main([audit_log_has_outcome_table_and_client, errors_name_a_remedy], cases.Case, cases.arguments(__doc__).parse_args()))
