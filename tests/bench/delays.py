#!/usr/bin/env python3
"""Compares three rq nodes with PostgreSQL and one synchronous standby, under the same network and disk delays.

Every connection between a client and a server, or between two servers, passes a delaying relay. rq-proxy is next to the
clients. Each sync of a log is replaced by a sleep. All programs share this machine's cores, so a case whose "CPU" is
near 100% shows the cost of its work, and not the delays. On a small or busy machine, --slow-motion shows the delays
alone. Needs Linux 5.11, a C compiler, and Debian's PostgreSQL. See README.md.
"""

import argparse
import contextlib
import json
import os
import pathlib
import re
import statistics
import subprocess
import sys
import tempfile
from collections.abc import Callable, Sequence
from typing import Any

HERE = os.path.dirname(os.path.abspath(__file__))
sys.path.insert(0, os.path.join(HERE, "../system"))
from bench import BenchError
from cluster_nodes import Refused, ask, execute, led, query
from delays_workloads import CASES, INVARIANTS, ROUTES, WORKLOADS, Workload, schema
from postgres import Postgres, PostgresError, programs
from rqnode import HOST, HttpFailure, Node, NodeError, exit_on_sigterm, free_port
from rqproxy import Proxy

NODES = 3
# Offsets from --port. A server's relay listens DELAYED above the server's own port.
HTTP, RAFT, PRIMARY, PROXY, DELAYED, PORTS = 0, 3, 6, 7, 8, 15

Result = dict[str, Any]


def run(*command: object) -> str:
    done = subprocess.run(list(map(str, command)), capture_output=True, text=True, check=False)
    if done.returncode != 0:
        raise BenchError("%s: %s%s" % (command[0], done.stdout, done.stderr))
    return done.stdout


class Bench:
    """The scratch directory, the programs in C, and the relay. Its stack stops every process."""

    def __init__(self, args: argparse.Namespace, stack: contextlib.ExitStack) -> None:
        self.args, self.stack = args, stack
        self.first_port = args.port or free_port(PORTS)
        self.warm_up_s = 1 + args.slow_motion // 20
        scratch = tempfile.TemporaryDirectory(prefix="rqbench-", dir=args.dir)
        self.directory = pathlib.Path(stack.enter_context(scratch)).resolve()
        for name, flags in (("delay_relay", []), ("hrana_load", ["-pthread"]), ("slow_sync", ["-shared", "-fPIC"])):
            run("cc", "-O2", *flags, "-o", self.directory / name, os.path.join(HERE, name + ".c"))
        self.server_environment = {"LD_PRELOAD": str(self.directory / "slow_sync"),
                                   "SLOW_SYNC_US": str(args.sync_us * args.slow_motion)}
        pairs = ["%d:%d" % (self.port(i + DELAYED), self.port(i)) for i in range(PROXY)]
        relay = subprocess.Popen([self.directory / "delay_relay", str(args.round_trip_us * args.slow_motion), *pairs])
        stack.enter_context(relay)
        stack.callback(relay.kill)

    def port(self, offset: int) -> int:
        return self.first_port + offset

    def delayed_address(self, offset: int) -> str:
        return "%s:%d" % (HOST, self.port(offset + DELAYED))

    def script(self, workload: Workload) -> str:
        return re.sub(r"(\d+)_US", lambda us: str(int(us[1]) * self.args.slow_motion), workload.script)

    def start(self, node: Node) -> Node:
        self.stack.callback(node.kill_tree)
        node.start()
        return node


class Ours:
    """A cluster, and a proxy in front of it."""

    def __init__(self, bench: Bench) -> None:
        self.bench = bench
        self.nodes = [bench.start(self.new_node(i)) for i in range(NODES)]
        for node in self.nodes:
            node.wait_ready()
        self.databases = 0
        urls = ["http://" + bench.delayed_address(HTTP + i) for i in range(NODES)]
        bench.start(Proxy(bench.args.rqd, urls, bench.directory, port=bench.port(PROXY))).wait_ready()

    @property
    def base(self) -> str:
        return "/databases/shop%d" % self.databases

    def use_new_database(self) -> None:
        """The leader remembers a database's conflicts and inserts, which must not affect the next case."""
        self.databases += 1
        leader = led(self.nodes)
        created = ask(leader, "PUT", self.base, {"concurrent": True} if self.bench.args.concurrent else None)
        if created.status != 201:
            raise BenchError("PUT %s: %r" % (self.base, created.body))
        execute(leader, *schema("INTEGER PRIMARY KEY AUTOINCREMENT", "WITHOUT ROWID"), base=self.base)

    def new_node(self, i: int) -> Node:
        bench = self.bench
        join = ",".join(bench.delayed_address(RAFT + other) for other in range(NODES))
        flags = ["-bootstrap-expect", str(NODES), "-join", join,
                 "-http-adv-addr", bench.delayed_address(HTTP + i), "-raft-adv-addr", bench.delayed_address(RAFT + i),
                 "-transaction-turn-timeout", "%ds" % (5 * bench.args.slow_motion)]
        return Node(bench.args.rqd, bench.directory, flags, str(i), ports=(bench.port(HTTP + i), bench.port(RAFT + i)),
                    prefix=["env", *("%s=%s" % pair for pair in bench.server_environment.items())])

    def ports(self, route: str) -> list[int]:
        if route == "proxy":
            return [self.bench.port(PROXY)]
        leader = self.nodes.index(led(self.nodes))
        chosen = {"leader": [leader], "follower": [(leader + 1) % NODES], "spread": range(NODES)}[route]
        return [self.bench.port(HTTP + DELAYED + i) for i in chosen]

    def row(self, sql: str) -> tuple[int, ...]:
        return query(self.nodes[0], sql, base=self.base)[0]

    def fallbacks(self) -> int:
        metrics = ask(led(self.nodes), "GET", "/metrics").body.decode()
        return sum(map(int, re.findall(r"^rq_concurrent_fallbacks_total\S* (\d+)", metrics, re.M)))

    def measure(self, workload: Workload, clients: int, route: str) -> Result:
        bench, script = self.bench, self.bench.directory / "script.sql"
        text = bench.script(workload)
        script.write_text(text.replace("BEGIN;", "BEGIN IMMEDIATE;") if workload.immediate else text, encoding="ascii")
        before, ports = self.fallbacks(), self.ports(route)
        result = checked(self.row, workload, lambda: json.loads(run(
            bench.directory / "hrana_load", "http", script, clients, bench.warm_up_s, bench.args.seconds, HOST, self.base, *ports)))
        return {**result, "fallbacks": self.fallbacks() - before}


class Theirs:
    """PostgreSQL with one synchronous standby."""

    def __init__(self, bench: Bench) -> None:
        self.bench = bench
        self.server = Postgres(bench.directory, ";".join(schema("BIGSERIAL PRIMARY KEY", "")), standbys=1,
                               ports=(bench.port(PRIMARY), bench.port(PRIMARY + DELAYED)),
                               environment=bench.server_environment)
        bench.stack.callback(self.server.stop)
        self.server.sql("VACUUM ANALYZE")
        if bench.args.serializable:
            self.server.sql("ALTER DATABASE postgres SET default_transaction_isolation = serializable")
        if self.server.sql("SELECT sync_state FROM pg_stat_replication").strip() != "quorum":
            raise BenchError("PostgreSQL's standby is not synchronous")

    def row(self, sql: str) -> tuple[int, ...]:
        return tuple(map(int, self.server.sql(sql).split("|")))

    def measure(self, workload: Workload, clients: int) -> Result:
        bench = self.bench
        return checked(self.row, workload, lambda: self.server.load(bench.script(workload), clients, bench.warm_up_s,
                                                                    bench.args.seconds, threads=min(clients, 4)))


def checked(row: Callable[[str], tuple[int, ...]], workload: Workload, load: Callable[[], Result]) -> Result:
    """Runs the load, and compares the database with its commits."""
    def count() -> int:
        return row("SELECT count(*) FROM " + workload.table)[0] if workload.table else 0
    before, result = count(), with_cpu_share(load)
    added, invariants = count() - before, row(INVARIANTS)
    if (workload.table and added != workload.rows * result["committed"]) or any(invariants):
        raise BenchError("%d runs of the script added %d rows, and these values should be zero: %s"
                         % (result["committed"], added, invariants))
    return result


def with_cpu_share(load: Callable[[], Result]) -> Result:
    """Adds how busy the whole machine was, in percent."""
    def ticks() -> tuple[int, int]:
        fields = list(map(int, pathlib.Path("/proc/stat").read_text(encoding="ascii").split()[1:9]))
        return sum(fields), fields[3] + fields[4]
    (total_before, idle_before), result, (total, idle) = ticks(), load(), ticks()
    return {**result, "cpu": 100 - 100 * (idle - idle_before) / (total - total_before)}


def summary(rounds: Sequence[Result], slow_motion: int) -> dict[str, float]:
    def total(key: str) -> int:
        return sum(one.get(key, 0) for one in rounds)
    median = sorted(rounds, key=lambda one: one["rate"])[len(rounds) // 2]
    return {"rate": median["rate"] * slow_motion, "cpu": median["cpu"],
            "conflict_percent": 100 * total("conflicts") / max(1, total("conflicts") + total("measured")),
            "fallback_percent": 100 * total("fallbacks") / max(1, total("attempts")),
            "most_attempts": max(one["most_attempts"] for one in rounds)}


def compare(ours: Ours, theirs: Theirs, case: str, args: argparse.Namespace) -> dict[str, float]:
    """Prints a line, and returns its figures."""
    name, clients, route = case.split(":")
    ours.use_new_database()
    pairs = [(ours.measure(WORKLOADS[name], int(clients), route), theirs.measure(WORKLOADS[name], int(clients)))
             for _ in range(args.rounds)]
    rq, postgres = (summary(rounds, args.slow_motion) for rounds in zip(*pairs))
    ratios = [a["rate"] / b["rate"] for a, b in pairs]
    requests = " ".join("%.2f" % (ms / args.slow_motion) for ms in pairs[-1][0]["requests_ms"])
    print("%-27s rq %5.0f/s   PostgreSQL %5.0f/s   ratio %.2f (%.2f to %.2f)   conflicts %4.1f%%, %4.1f%%   "
          "most attempts %d, %d   fallbacks %3.0f%%   CPU %3.0f%%, %3.0f%%%s"
          % (case, rq["rate"], postgres["rate"], statistics.median(ratios), min(ratios), max(ratios),
             rq["conflict_percent"], postgres["conflict_percent"], rq["most_attempts"], postgres["most_attempts"],
             rq["fallback_percent"], rq["cpu"], postgres["cpu"], "   rq's requests, ms: " + requests if args.verbose else ""),
          flush=True)
    return {"rq": rq.pop("rate"), "postgres": postgres["rate"], "ratio": statistics.median(ratios), **rq,
            "postgres_conflict_percent": postgres["conflict_percent"], "postgres_most_attempts": postgres["most_attempts"]}


def arguments(words: list[str] | None = None) -> argparse.Namespace:
    parser = argparse.ArgumentParser(description=__doc__, formatter_class=argparse.RawDescriptionHelpFormatter)
    add = parser.add_argument
    add("rqd", type=os.path.abspath, help="rq-proxy must be in the same directory")
    add("--cases", nargs="+", default=CASES, metavar="WORKLOAD:CLIENTS:ROUTE",
        help="workloads: %s; routes: %s" % (", ".join(WORKLOADS), ", ".join(ROUTES)))
    add("--round-trip-us", type=int, default=1000, help="default: %(default)s")
    add("--sync-us", type=int, default=1500, help="default: %(default)s")
    add("--slow-motion", type=int, default=1, metavar="FACTOR", help="multiplies all delays, and scales the rates back")
    add("--seconds", type=int, default=1, help="measured in each round; default: %(default)s")
    add("--rounds", type=int, default=3, help="the median is shown; default: %(default)s")
    add("--concurrent", action="store_true", help="creates rq's database with that setting")
    add("--serializable", action="store_true", help="for PostgreSQL, in place of READ COMMITTED")
    add("--port", type=int, help="the first of %d free ports; default: chosen at random" % PORTS)
    add("--dir", help="parent of the scratch directory; default: the system's")
    add("--verbose", action="store_true", help="adds the median time of each of rq's requests")
    args = parser.parse_args(words)
    for case in args.cases:
        if not re.fullmatch(r"(%s):[1-9]\d*:(%s)" % ("|".join(WORKLOADS), "|".join(ROUTES)), case):
            parser.error("no such case: " + case)
    if programs() is None:
        parser.error("PostgreSQL's server is not installed: apt-get install postgresql")
    return args


def main() -> int:
    exit_on_sigterm()
    args = arguments()
    try:
        with contextlib.ExitStack() as stack:
            bench = Bench(args, stack)
            ours, theirs = Ours(bench), Theirs(bench)
            for case in args.cases:
                compare(ours, theirs, case, args)
    except (BenchError, HttpFailure, NodeError, OSError, PostgresError, Refused) as e:
        print("stopped: %s" % e, file=sys.stderr)
        return 1
    return 0


if __name__ == "__main__":
    sys.exit(main())
