#!/usr/bin/env python3
"""What access control adds to one read and one write: instructions of all of a node's processes, counted by callgrind.

One node serves an anonymous client, a user of the -auth file, and tokens of the catalog with grants on the database, on one table and
on 20. The checks are the difference between a token and the user of the file, who both send an Authorization header. They may cost 3 %.
The cheapest round counts, because timers add instructions to slower rounds.
"""

import argparse
import pathlib
import subprocess
import sys
import tempfile

HERE = pathlib.Path(__file__).resolve().parent
sys.path.insert(0, str(HERE.parent / "system"))
from access.harness import ADMIN, ADMIN_PASSWORD, FILE_USERS, Caller, basic, grant, write_users
from cluster_nodes import wait_for
from costs import REQUESTS, TOOLS, instructions
from rqnode import Node, Tally, exit_on_sigterm

TIMES, ROUNDS, PERCENT_MAX = 500, 5, 3.0


def measure(node: Node, folder: str, request: str, caller: Caller) -> float:
    def total() -> int:
        """Since the last call."""
        for process in node.members():
            subprocess.run(["vgdb", f"--pid={process.pid}", "dump"], capture_output=True, check=True, timeout=120)
        count = instructions(folder)
        for dump in pathlib.Path(folder).glob("callgrind.*.*"):     # reading them again would make each round longer
            dump.unlink()
        return count - instructions(folder)     # what is left is of processes that have exited

    client = node.client(60.0)
    headers = {"Authorization": caller.authorization} if caller.authorization else {}

    def send(times: int) -> None:
        for _ in range(times):
            response = client.request("POST", *REQUESTS[request], headers)
            if response.status != 200 or b"error" in response.body:
                raise SystemExit(f"{request}: {response.status} {response.body!r}")

    if request == "INSERT":     # each round starts with the same table, and with no checkpoint due
        admin = caller.using(basic(ADMIN, ADMIN_PASSWORD))
        admin.sql("DELETE FROM t WHERE id > 1")
        admin.request("POST", "/snapshot")
    send(20)
    total()
    send(TIMES)
    return total() / TIMES


def main() -> int:
    parser = argparse.ArgumentParser(description=__doc__.splitlines()[0])
    parser.add_argument("--rqd", default=str(HERE.parents[1] / "build-package/bin/rqd"))
    args = parser.parse_args()
    exit_on_sigterm()
    tally = Tally()
    with tempfile.TemporaryDirectory(prefix="rq-costs-") as folder:
        node = Node(args.rqd, flags=["-auth", "users.json"], prefix=[word.replace("%s", folder).replace("%%", "%") for word in TOOLS["instructions"][0]])
        try:
            write_users(node, FILE_USERS)
            node.start()
            admin = Caller(node, basic(ADMIN, ADMIN_PASSWORD))
            wait_for("a ready node", 300.0, lambda: admin.request("GET", "/readyz").status == 200, 1.0)
            admin.json("PUT", "/access")
            admin.sql("CREATE TABLE t(id INTEGER PRIMARY KEY, v TEXT)", "INSERT INTO t(v) VALUES(1)")
            scopes = {"the database": [None], "1 table": ["t"], "20 tables": ["t", *(f"table_{i}" for i in range(19))]}
            tokens = [admin.member(f"user{i}", *(grant("select,insert", table=t) for t in tables)) for i, tables in enumerate(scopes.values())]
            for request in sorted(REQUESTS, reverse=True):
                write_users(node, FILE_USERS)
                wait_for("a closed node", 60.0, lambda: admin.using(None).request("POST", "/db/query", ["SELECT 1"]).status == 401, 0.5)
                # The clients take turns after a warm-up.
                _, *rounds = ([measure(node, folder, request, who) for who in (admin, *tokens)] for _ in range(ROUNDS + 1))
                of_file, *of_tokens = map(min, zip(*rounds, strict=True))
                write_users(node, [{"username": "*", "perms": ["all"]}])
                wait_for("an open node", 60.0, lambda: admin.using(None).request("POST", "/db/query", ["SELECT 1"]).status == 200, 0.5)
                anonymous = min(measure(node, folder, request, admin.using(None)) for _ in range(ROUNDS))
                print(f"{request}: anonymous {anonymous:.0f}, user of the file {of_file:.0f}")
                for scope, of_token in zip(scopes, of_tokens, strict=True):
                    percent = 100 * (of_token - of_file) / of_file
                    print(f"{request}: token for {scope} {of_token:.0f}: {percent:+.1f} %", flush=True)
                    tally.check(percent <= PERCENT_MAX, f"{request}, grants on {scope}: the checks cost {percent:.1f} %")
        finally:
            node.kill_tree()
            node.remove()
    return tally.finish()


if __name__ == "__main__":
    sys.exit(main())
