"""The measurements of report.py. A part yields (case, runs), where runs has a list of rounds for each server, and a round maps metrics to values."""

import argparse
import contextlib
import functools
import os
import pathlib
import platform
import re
import subprocess
import tempfile
import time

import bench
import bench_cluster
import bench_hrana
import bench_latency
import pauses
import profiles
import schemas
from postgres import Postgres, programs
from rqproxy import Proxy

HERE = pathlib.Path(__file__).resolve().parent
RQ, RQLITE, POSTGRES, EMPTY = "rq", "rqlite", "PostgreSQL", "empty"
RATES = (1000, 2000, 4000, 8000)
CONNECTIONS = 64
CLIENTS = (1, 32)
ROUTES = [("http", "direct"), ("websocket", "direct"), ("http", "proxy")]
DIRECT, PROXY = "http, direct", "http, proxy"
FEW_ROUNDS = 3
NOISY = {"insert_c1", "insert_c64", "point_weak_c1", "proxy_insert_c16"}   # only these get more rounds, so that the run takes under 25 minutes
TAILS = {"tail_insert_c1": "1 connection", "tail_insert_c64": "64 connections", "tail_queued_c64": "64 connections, queued", "tail_follower_c64": "64 connections at a follower"}
TAIL_EXTRA_S = 2
PROFILED = {"point_weak_c1": "SELECT, 1", "point_weak_c64": "SELECT, 64", "insert_c1": "INSERT, 1", "insert_c64": "INSERT, 64", "aggregate_c4": "aggregate, 4",
            "proxy_insert_c16": "INSERT by proxy, 16", "transfer_n1_c1": "transfer, 1", "transfer_n1_c32": "transfer, 32", "transfer_keyed_n1_c32": "client keys, 32"}
PROXY_CASES = {"proxy_insert_c16": ("/db/execute", "insert", 16), "proxy_insert_c1": bench.WRK_CASES["insert_c1"], "proxy_point_c16": ("/db/query", "point", 16)}
RECORD_LIFE_S = 40      # of the proxy's idempotency records, at most

# The threads on rq's path: gateway, consensus, its log writer, store, its writer. A star is a sync.
PATHS = {"point_weak_c1": "gsg", "insert_c1": "gcl*cswsg", "transfer": "gsg,gsg,gsg,gsg,gsgcl*cswsg"}


def output_of(*command):
    done = subprocess.run(command, capture_output=True, text=True, check=False)
    return done.stdout + done.stderr


def describe_machine(args):
    def version(*command):
        return re.search(r"\d+(\.\d+)+", output_of(*command))[0]

    return {"cores": os.cpu_count(), "cpu": re.search(r"model name\s*: (.*)|$", pathlib.Path("/proc/cpuinfo").read_text(encoding="utf-8"))[1] or platform.machine(),
            "system": platform.freedesktop_os_release()["PRETTY_NAME"], "fdatasync ms": bench.fsync_ms(args.dir or "/tmp"),
            "commit": output_of("git", "-C", HERE, "rev-parse", "--short=8", "HEAD").strip(), "round seconds": args.seconds,
            RQ: version(args.rqd, "-version"), RQLITE: version(args.rqlited, "-version"), POSTGRES: version(programs() + "/postgres", "--version")}


def rounds_of(args, case):
    return args.rounds if case in NOISY else min(args.rounds, FEW_ROUNDS)


def in_turn(rounds, calls):
    """Servers take turns in each round, so that a slow period of the machine affects all of them."""
    runs = {label: [] for label in calls}
    for _ in range(rounds):
        for label, call in calls.items():
            runs[label].append(call())
    return runs


def with_control(call):
    """Adds the share of the time for which the machine was paused."""
    with pauses.watched() as paused:
        begin, result, end = time.monotonic(), call(), time.monotonic()
    return result | {"paused %": 100 * pauses.share(paused, begin, end)}


def compare(args, case, calls, profiled=RQ):
    """Yields the case, and for some cases the profile of a further round."""
    yield case, in_turn(rounds_of(args, case), calls)
    if case in PROFILED:
        yield "profile_" + case, {RQ: [profiles.profile(calls[profiled])]}


def empty_server(case, args, folder, stack):
    """Starts a server that only forwards requests along rq's path and syncs. Returns the call that measures it."""
    program, path = os.path.join(folder, "empty_relay"), PATHS[case]
    if not os.path.exists(program):
        subprocess.run(["cc", "-O2", "-o", program, HERE / "empty_relay.c"], check=True)
    process = stack.enter_context(subprocess.Popen([program, path, os.path.join(folder, case + ".log")], stdout=subprocess.PIPE))
    stack.callback(process.kill)
    address = "127.0.0.1:%d" % int(process.stdout.readline())

    def run():
        result = bench.call_wrk(address, case, bench.WRK_CASES.get(case, bench.WRK_CASES["insert_c1"]), args.seconds, folder)
        return {"req/s": result["requests"] * 1e6 / result["us"] / (path.count(",") + 1), "p50 ms": result["p50"] / 1e3, "p99 ms": result["p99"] / 1e3}
    return run


def one_node(args, folder, stack):
    servers = {}
    for label, binary in ((RQ, args.rqd), (RQLITE, args.rqlited)):
        servers[label] = bench.Server(label, binary, folder)
        stack.callback(servers[label].stop, False)
        servers[label].load()
    memory = {label: functools.partial(bench.run_idle, server, 1) for label, server in servers.items()}
    yield "idle", in_turn(1, memory)
    servers[POSTGRES] = bench.PostgresServer(folder)
    stack.callback(servers[POSTGRES].stop, False)
    for case in ("insert_c1", "point_weak_c1", "point_weak_c64", "aggregate_c4", "insert_c64"):
        calls = {label: functools.partial(server.run, case, args, folder) for label, server in servers.items()}
        if case in PATHS:
            calls[EMPTY] = empty_server(case, args, folder, stack)
        yield from compare(args, case, calls)
    yield "idle_after", in_turn(1, memory)


def alone(args, starts):
    """Each round starts one server, and removes it. An idle peer's checkpoint can block the disk for 200 ms, which would set the p99.

    A start takes a directory and an ExitStack, and returns a call for each case.
    """
    cases = {}
    for _ in range(min(args.rounds, FEW_ROUNDS)):
        for label, start in starts.items():
            with contextlib.ExitStack() as stack:
                folder = stack.enter_context(tempfile.TemporaryDirectory(prefix="rq-report-", dir=args.dir))
                for case, call in start(folder, stack).items():
                    os.sync()
                    bench.fsync_ms(folder)      # the first flush after a sync may have to write all of it
                    cases.setdefault(case, {}).setdefault(label, []).append(with_control(call))
    return cases.items()


def tails(args, _folder, _stack):
    longer = argparse.Namespace(seconds=args.seconds + TAIL_EXTRA_S)

    def start_node(label, binary, folder, stack):
        server = bench.Server(label, binary, folder)
        stack.callback(server.stop, False)
        server.load()
        return {"tail_" + case: functools.partial(server.run, case, longer, folder) for case in ("insert_c1", "insert_c64", "queued_c64")}

    def start_cluster(label, binary, folder, stack):
        servers = bench_cluster.Servers(label, binary, folder, [])
        stack.callback(servers.kill)
        servers.cluster(3)
        return {"tail_follower_c64": functools.partial(bench_cluster.run_case, servers, "insert_follower_c64", longer, folder)}

    def start_empty(folder, stack):
        return {"tail_insert_c1": empty_server("insert_c1", longer, folder, stack)}

    for start, controls in ((start_node, {EMPTY: start_empty}), (start_cluster, {})):
        yield from alone(args, {label: functools.partial(start, label, binary) for label, binary in ((RQ, args.rqd), (RQLITE, args.rqlited))} | controls)


def latency(args, _folder, _stack):
    def run(generator, rate):
        (p50, _, p99), achieved = generator.measure(rate, CONNECTIONS, args.seconds)
        return {"p99 ms": p99, "p50 ms": p50, "req/s": achieved}

    def start(label, binary, folder, stack):
        server = bench_latency.Http(label, binary, folder, None, 1) if binary else bench_latency.Pgbench(folder, 1)
        stack.callback(server.stop)
        generator = bench_latency.Vegeta(args.vegeta, server) if binary else server
        return {"rate_%d" % rate: functools.partial(run, generator, rate) for rate in RATES}

    return alone(args, {label: functools.partial(start, label, binary) for label, binary in ((RQ, args.rqd), (RQLITE, args.rqlited), (POSTGRES, None))})


def three_nodes(args, folder, stack):
    def run_postgres(connections):
        return {"req/s": postgres.rate(bench.POSTGRES_SCRIPTS["insert"], connections, args.seconds)}

    def calls_of(case):
        return {servers.label: functools.partial(bench_cluster.run_case, servers, case.removeprefix("cluster_"), args, folder) for servers in clusters}

    clusters = [bench_cluster.Servers(RQ, args.rqd, folder, []), bench_cluster.Servers(RQLITE, args.rqlited, folder, [])]
    for servers in clusters:
        stack.callback(servers.kill)
    for case in ("kill_leader_3", "freeze_leader_3"):
        yield from compare(args, case, calls_of(case))
    postgres = Postgres(folder, bench.POSTGRES_SCHEMA, standbys=2)
    stack.callback(postgres.stop)
    os.sync()
    for connections in (1, CONNECTIONS):
        case = "cluster_insert_c%d" % connections
        yield from compare(args, case, calls_of(case) | {POSTGRES: functools.partial(run_postgres, connections)})
    case = "cluster_linearizable_follower_c64"
    yield from compare(args, case, calls_of(case))


def through_proxy(args, folder, stack):
    servers = bench_cluster.Servers(RQ, args.rqd, folder, [])
    stack.callback(servers.kill)
    proxy = Proxy(args.rqd, list(servers.cluster(3)), folder)
    stack.callback(proxy.stop)
    proxy.start()
    proxy.wait_ready()
    routes = {label: bench_cluster.Whole(servers.cluster(3), bench_cluster.LEADER) for label in (DIRECT, PROXY)}
    routes[PROXY].asked = proxy
    warm_at = time.monotonic() + RECORD_LIFE_S      # from then on, writes also remove expired records
    for case, load in PROXY_CASES.items():
        calls = {label: functools.partial(bench.run_wrk, route, case, load, args.seconds, folder) for label, route in routes.items()}
        while time.monotonic() < warm_at:
            in_turn(1, calls)
        yield from compare(args, case, calls, PROXY)


def transactions(size, args, folder, stack):
    ours, theirs = bench_hrana.Ours(args, size, folder, stack), bench_hrana.Theirs(args, size, folder, stack)
    os.sync()
    for case in ("transfer", "tpcb", "transfer_keyed") if size == 1 else ("transfer", "tpcb"):
        for clients in CLIENTS:
            calls = {"%s, %s" % way: functools.partial(ours.run, case, clients, *way) for way in ROUTES}
            calls[POSTGRES] = functools.partial(theirs.run, case, clients)
            if (case, size, clients) == ("transfer", 1, 1):
                calls[EMPTY] = empty_server(case, args, folder, stack)
            yield from compare(args, "%s_n%d_c%d" % (case, size, clients), calls, DIRECT)


def large_schemas(args, _folder, _stack):
    yield "schemas", {str(tables): [schemas.measure(args, tables)] for tables in (schemas.SMALL, schemas.LARGE)}


PARTS = {"one_node": one_node, "tails": tails, "latency": latency, "three_nodes": three_nodes, "proxy": through_proxy,
         "transactions_1": functools.partial(transactions, 1), "transactions_3": functools.partial(transactions, 3), "schemas": large_schemas}
