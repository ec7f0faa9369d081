#!/usr/bin/env python3
"""What one write and one read cost: instructions and system calls of all of a node's processes, held against tests/bench/costs.

callgrind counts instructions and strace system calls, so another machine finds the same. Each is counted for many and for a few requests of one
connection, of nodes that live equally long: the difference has neither start and stop nor what a node does by the clock, which a busy machine would add.
A cost of more than 3 % above its line in the file fails, if it is so three times: on a busy machine, messages travel alone that else go together.
A change that makes a request dearer writes the new figure there (--write), and its commit says why.
"""

import argparse
import pathlib
import re
import shutil
import sys
import tempfile
import time

HERE = pathlib.Path(__file__).resolve().parent
sys.path.insert(0, str(HERE.parent / "system"))
from cluster_nodes import wait_for
from rqnode import Node, Tally, exit_on_sigterm

BUDGETS = HERE / "costs"
TOLERANCE = 1.03
FEW, MANY, TRIES = 200, 1200, 3
REQUESTS = {"INSERT": ("/db/execute", '[["INSERT INTO t(v) VALUES(?)", "a value"]]'),
            "SELECT by key": ("/db/query?level=none", '[["SELECT v FROM t WHERE id = ?", 1]]')}


def instructions(folder: str) -> int:
    """Of each process that callgrind has written a file of."""
    total = 0
    for path in pathlib.Path(folder).glob("callgrind.*"):
        found = re.findall(r"^(?:summary|totals): (\d+)", path.read_text(encoding="utf-8", errors="replace"), re.M)
        total += int(found[-1]) if found else 0
    return total


def system_calls(folder: str) -> int:
    rows = re.findall(r"^ *100\.00 .*? (\d+)(?: +\d+)? total$", pathlib.Path(folder, "strace").read_text(encoding="utf-8"), re.M)
    return int(rows[-1])


# On one processor: who waits for whom, and so wakes whom, is the same each time.
TOOLS = {"instructions": (["taskset", "-c", "0", "valgrind", "-q", "--tool=callgrind", "--trace-children=yes", "--callgrind-out-file=%s/callgrind.%%p"], instructions),
         "system calls": (["taskset", "-c", "0", "strace", "-D", "-f", "-c", "-o", "%s/strace"], system_calls)}


def count(rqd: str, tool: str, request: str, times: int, life: float = 0.0, history: bool = True, read=None) -> tuple[int, float]:
    """All that a node does from its start to its end, with so many requests between, and the seconds that it lived: `life` at least."""
    command, read = TOOLS[tool][0], read or TOOLS[tool][1]
    with tempfile.TemporaryDirectory(prefix="rq-costs-") as folder:
        node = Node(rqd, prefix=[word % folder if "%s" in word else word for word in command])
        try:
            begin = time.monotonic()
            node.start()
            client = node.client(60.0)
            wait_for("a ready node", 120.0, lambda: client.request("GET", "/readyz").status == 200, 1.0)    # seldom: each request counts
            if not history:
                client.request("DELETE", "/db/history")
            target, body = REQUESTS[request]
            for path, text in (("/db/execute", '["CREATE TABLE t(id INTEGER PRIMARY KEY, v TEXT)", "INSERT INTO t(v) VALUES(1)"]'), *[(target, body)] * times):
                answer = client.request("POST", path, text)
                if answer.status != 200 or b"error" in answer.body:
                    raise SystemExit("%s: %d %r" % (path, answer.status, answer.body))
            client.close()
            time.sleep(max(0.0, begin + life - time.monotonic()))
            lived = time.monotonic() - begin
            node.stop(120.0)
            wait_for("the counts", 60.0, lambda: list(pathlib.Path(folder).glob("[cs]*")))
            return read(folder), lived
        finally:
            node.remove()


def main() -> int:
    parser = argparse.ArgumentParser(description=__doc__.splitlines()[0])
    parser.add_argument("--rqd", default=str(HERE.parents[1] / "build-package/bin/rqd"))
    parser.add_argument("--write", action="store_true", help="what is found becomes the budget")
    args = parser.parse_args()
    exit_on_sigterm()
    tally = Tally()
    missing = [tool for tool in ("valgrind", "strace") if shutil.which(tool) is None]
    if missing:
        print("SKIP costs of requests: not installed: %s" % ", ".join(missing))
        return tally.finish(1)
    lines = BUDGETS.read_text(encoding="utf-8").splitlines() if BUDGETS.exists() else []
    budgets = dict(line.rsplit(": ", 1) for line in lines if line and not line.startswith("#"))
    found = {}
    for request in REQUESTS:
        for tool in TOOLS:
            name = "%s, %s" % (request, tool)
            budget, cost = float(budgets.get(name, "0")), float("inf")
            for _ in range(TRIES):
                many, life = count(args.rqd, tool, request, MANY)
                few, _ = count(args.rqd, tool, request, FEW, life)
                cost = min(cost, (many - few) / (MANY - FEW))
                if cost <= budget * TOLERANCE:
                    break
            found[name] = cost
            print("%-30s %10.1f, budget %.1f" % (name, cost, budget), flush=True)
            tally.check(args.write or cost <= budget * TOLERANCE, "%s: %.1f, and the budget is %.1f (tests/bench/costs)" % (name, cost, budget))
    if args.write:
        head = [line for line in lines if line.startswith("#")]
        BUDGETS.write_text("\n".join([*head, *("%s: %.1f" % item for item in found.items())]) + "\n", encoding="utf-8")
    return tally.finish()


if __name__ == "__main__":
    sys.exit(main())
