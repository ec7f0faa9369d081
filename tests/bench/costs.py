#!/usr/bin/env python3
"""What one write and one read cost: instructions and system calls of all of a node's processes, held against tests/bench/costs.

callgrind counts instructions and strace system calls, so another machine finds the same. Each is counted for many and for a few requests of one
connection, of nodes that live equally long: the difference has neither start and stop nor what a node does by the clock, which a busy machine would add.
A cost of more than 3 % above its line in the file fails, if it is so three times: on a busy machine, messages travel alone that else go together.
A change that makes a request dearer writes the new figure there (--write), and its commit says why.

What an Idempotency-Key adds, as a proxy sends it, is a ratio: the instructions of a request with the key, divided by those without it.
"""

import argparse
import json
import pathlib
import re
import shutil
import subprocess
import sys
import tempfile
import time
import uuid

HERE = pathlib.Path(__file__).resolve().parent
sys.path.insert(0, str(HERE.parent / "system"))
from cluster_nodes import wait_for
from rqnode import Node, Tally, exit_on_sigterm

BUDGETS = HERE / "costs"
TOLERANCE = 1.03
FEW, MANY, TRIES = 200, 1200, 3
REQUESTS = {"INSERT": ("/db/execute", '[["INSERT INTO t(v) VALUES(?)", "a value"]]'),
            "SELECT by key": ("/db/query?level=none", '[["SELECT v FROM t WHERE id = ?", 1]]')}


def pipeline(sql: str, kind: str, value: str) -> tuple[str, str]:
    statement = {"sql": sql, "args": [{"type": kind, "value": value}]}
    return "/v3/pipeline", json.dumps({"requests": [{"type": "execute", "stmt": statement}, {"type": "close"}]})


# Reads come first, so that no work that writes have left counts for them.
KEYED = {"SELECT": ("/db/request", REQUESTS["SELECT by key"][1]), "Hrana SELECT": pipeline("SELECT v FROM t WHERE id = ?", "integer", "1"),
         "INSERT": REQUESTS["INSERT"], "Hrana INSERT": pipeline("INSERT INTO t(v) VALUES(?)", "text", "a value")}
KEYED_TIMES, DEADLINE_S = 600, 2.0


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


def send(client, request: str, times: int, keyed: bool) -> None:
    for _ in range(times):
        now_us = time.time_ns() // 1000
        key = {"Idempotency-Key": "%012x-%s" % (now_us // 1000, uuid.uuid4().hex[:23]), "X-Rq-Attempt": 1, "X-Rq-Deadline": now_us + int(DEADLINE_S * 1e6)}
        answer = client.request("POST", *KEYED[request], key if keyed else None)
        if (answer.status != 200 or b"error" in answer.body) and answer.get("X-Rq-Error") != "DEADLINE_PASSED":
            raise SystemExit("%s: %d %r" % (request, answer.status, answer.body))


def key_costs(rqd: str) -> dict[str, tuple[float, float]]:
    """The instructions of each request without a key and with one, including the removal of its record. All are counted in one node."""
    with tempfile.TemporaryDirectory(prefix="rq-costs-") as folder:
        node = Node(rqd, prefix=[word % folder if "%s" in word else word for word in TOOLS["instructions"][0]])
        totals = [0]

        def since_last() -> int:
            dumps = [subprocess.Popen(["vgdb", "--pid=%d" % process.pid, "dump"], stdout=subprocess.DEVNULL, stderr=subprocess.DEVNULL) for process in node.members()]
            if max(abs(dump.wait(120)) for dump in dumps) != 0:
                raise SystemExit("vgdb could not make callgrind write its counts")
            totals.append(instructions(folder))
            return totals[-1] - totals[-2]

        def cost(request: str, keyed: bool) -> float:
            """In steady state a write removes one record. Here the last writes remove what is left."""
            last = KEYED_TIMES // 50 if keyed and "INSERT" in request else 0
            send(client, request, KEYED_TIMES - last, keyed)
            if "INSERT" in request:
                client.request("POST", "/snapshot")    # the checkpoint belongs to these writes
            spent = since_last()
            if last > 0:
                time.sleep(DEADLINE_S + 1.1)
                since_last()
                send(client, request, last, keyed)
                spent += since_last()
            return spent / KEYED_TIMES

        def least_cost(request: str, keyed: bool) -> float:
            """Once a minute, the gateway's charts add up to a tenth to one count of reads. Writes change the table, so they are counted once."""
            return min(cost(request, keyed) for _ in range(1 if "INSERT" in request else 2))
        try:
            node.start()
            client = node.client(60.0)
            wait_for("a ready node", 120.0, lambda: client.request("GET", "/readyz").status == 200, 1.0)
            client.request("POST", "/db/execute", '["CREATE TABLE t(id INTEGER PRIMARY KEY, v TEXT)", "INSERT INTO t(v) VALUES(1)"]')
            for request in KEYED:
                send(client, request, 20, True)
            client.request("POST", "/snapshot")
            since_last()
            return {request: (least_cost(request, False), least_cost(request, True)) for request in KEYED}
        finally:
            node.remove()


def check_key_costs(args: argparse.Namespace, budgets: dict[str, str], tally: Tally) -> dict[str, float]:
    """Returns each ratio, in percent."""
    found: dict[str, float] = {}
    for _ in range(TRIES):
        for request, (plain, keyed) in key_costs(args.rqd).items():
            name = "%s with a key, percent" % request
            found[name] = min(found.get(name, float("inf")), 100 * keyed / plain)
            print("%-36s %6.1f, budget %s: %.0f and %.0f instructions" % (name, 100 * keyed / plain, budgets.get(name), plain, keyed), flush=True)
        over = [name for name, percent in found.items() if percent > float(budgets.get(name, "0")) * TOLERANCE]
        if args.write or not over:
            break
    tally.check(args.write or not over, "above the budget (tests/bench/costs): %s" % ", ".join(over))
    return found


def main() -> int:
    parser = argparse.ArgumentParser(description=__doc__.splitlines()[0])
    parser.add_argument("--rqd", default=str(HERE.parents[1] / "build-package/bin/rqd"))
    parser.add_argument("--write", action="store_true", help="what is found becomes the budget")
    args = parser.parse_args()
    exit_on_sigterm()
    tally = Tally()
    missing = [tool for tool in ("valgrind", "vgdb", "strace") if shutil.which(tool) is None]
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
    found.update(check_key_costs(args, budgets, tally))
    if args.write:
        head = [line for line in lines if line.startswith("#")]
        BUDGETS.write_text("\n".join([*head, *("%s: %.1f" % item for item in found.items())]) + "\n", encoding="utf-8")
    return tally.finish()


if __name__ == "__main__":
    sys.exit(main())
