#!/usr/bin/env python3
"""The most that one connection can get: rq and PostgreSQL beside servers that do nothing but pass each request through as many
processes, turn by turn. See README.md.
"""

import argparse
import contextlib
import json
import os
import statistics
import subprocess
import sys
import tempfile

HERE = os.path.dirname(os.path.abspath(__file__))
sys.path.insert(0, os.path.join(HERE, "../system"))
from bench import LUA, WRK_CASES, PostgresServer, Server
from bench_transactions import Ours, Theirs
from postgres import programs
from rqnode import exit_on_sigterm

# Gateway, consensus, its log writer, store, its writer, a reader; a star is a sync.
PATHS = {"point_weak_c1": {"gsg": "rq's path", "g": "one process"},
         "insert_c1": {"gcl*cswsg": "rq's path", "gc*sg": "no threads", "g*": "one process"},
         "transaction": {"gsg,gsrsg,gsrsg,gsrsg,gsgcl*cswsg": "rq's path", "g,g,g,g,g*": "one process"}}


class Relay:
    def __init__(self, program, path, folder, stack):
        process = stack.enter_context(subprocess.Popen([program, path, os.path.join(folder, path + ".log")], stdout=subprocess.PIPE))
        stack.callback(process.kill)
        self.port = int(process.stdout.readline())
        self.requests = path.count(",") + 1

    def run(self, name, args, folder):
        script = os.path.join(folder, "relay.lua")
        with open(script, "w", encoding="ascii") as f:
            f.write(LUA % dict(zip(("path", "kind"), WRK_CASES.get(name, WRK_CASES["insert_c1"])[:2], strict=True)))
        said = subprocess.run(["wrk", "-t1", "-c1", "-d%ds" % args.seconds, "-s", script, "http://127.0.0.1:%d" % self.port], capture_output=True, text=True, check=True).stdout
        result = json.loads(said.partition("RESULT ")[2])
        return {"req/s": result["requests"] * 1e6 / result["us"] / self.requests}


class Transactions:
    def __init__(self, server, stack):
        self.server = server
        stack.callback(server.stop)

    def run(self, _, args, __):
        return {"req/s": self.server.run(1, args.seconds)[0]}


def real_servers(case, args, folder, stack):
    programs_of_rq = {"rq": args.rqd} | {peer[-30:]: peer for peer in args.peer}
    if case == "transaction":
        return {"PostgreSQL": Transactions(Theirs(folder), stack)} | {label: Transactions(Ours(rqd, folder), stack) for label, rqd in programs_of_rq.items()}
    servers = {"PostgreSQL": PostgresServer(folder)}
    stack.callback(servers["PostgreSQL"].stop, False)
    for label, rqd in programs_of_rq.items():
        servers[label] = Server(label, rqd, folder)
        stack.callback(servers[label].node.kill_tree)
        servers[label].load()
    return servers


def main():
    exit_on_sigterm()
    parser = argparse.ArgumentParser(description=__doc__)
    parser.add_argument("--rqd", default=os.path.join(HERE, "../../build-package/bin/rqd"))
    parser.add_argument("--peer", action="append", default=[], help="another rqd; may be given again")
    parser.add_argument("--rounds", type=int, default=9)
    parser.add_argument("--seconds", type=int, default=1)
    parser.add_argument("--dir", help="parent of the data directories (default: temporary)")
    args = parser.parse_args()
    if not programs():
        sys.exit("bench_floor.py compares with PostgreSQL: install Debian's package postgresql")
    for case, paths in PATHS.items():
        with contextlib.ExitStack() as stack:
            folder = stack.enter_context(tempfile.TemporaryDirectory(prefix="rq-floor-", dir=args.dir))
            program = os.path.join(folder, "empty_relay")
            subprocess.run(["cc", "-O2", "-o", program, os.path.join(HERE, "empty_relay.c")], check=True)
            servers = real_servers(case, args, folder, stack) | {"empty, " + label: Relay(program, path, folder, stack) for path, label in paths.items()}
            rounds = [{label: server.run(case, args, folder)["req/s"] for label, server in servers.items()} for _ in range(args.rounds)]
            print("%-30s %6s  beside PostgreSQL: median, least, most" % (case, "µs"))
            for label in servers:
                ratios = [one[label] / one["PostgreSQL"] for one in rounds]
                print("%-30s %6.0f  %.2f %.2f %.2f" % (label, 1e6 / statistics.median(one[label] for one in rounds), statistics.median(ratios), min(ratios), max(ratios)), flush=True)


if __name__ == "__main__":
    main()
