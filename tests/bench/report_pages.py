"""Renders the results of report.py. In a page, the text between <!--NAME--> and <!--end--> is replaced by the block of that name."""

import math
import re
import statistics

import profiles
import report_plot
import schemas
from report_parts import CLIENTS, DIRECT, EMPTY, POSTGRES, PROFILED, PROXY, RATES, RQ, RQLITE, TAIL_EXTRA_S, TAILS

PAGES = (
    "README.md",
    "docs/performance.md",
    "docs/internals/speed.md",
)
PLOT = "docs/latency.svg"
SERVERS = (RQ, RQLITE, POSTGRES)
RATE, P50, P99, PAUSED, CPU = "req/s", "p50 ms", "p99 ms", "paused %", "CPU us/req"
WORKLOADS = {"insert_c1": "INSERT, 1 connection", "insert_c64": "INSERT, 64 connections", "point_weak_c1": "SELECT by key, 1 connection",
             "point_weak_c64": "SELECT by key, 64 connections", "aggregate_c4": "aggregate of 200,000 rows, 4 connections",
             "tail_queued_c64": "queued INSERT, 64 connections"}
CLUSTER_WORKLOADS = {"cluster_insert_c1": "INSERT, 1 connection", "cluster_insert_c64": "INSERT, 64 connections",
                     "cluster_linearizable_follower_c64": "`linearizable` read at a follower, 64 connections"}
PROXY_WORKLOADS = {"proxy_insert_c1": "INSERT, 1 connection", "proxy_insert_c16": "INSERT, 16 connections", "proxy_point_c16": "SELECT by key, 16 connections"}
TRANSACTIONS = {"transfer": "transfer", "tpcb": "TPC-B", "transfer_keyed": "transfer with client keys"}


def number(value):
    """Three significant digits from 100 on, and otherwise two."""
    return f"{float('%.*g' % (3 if value >= 100 else 2, value)):,g}"


def median(rounds, metric=RATE):
    return statistics.median(one[metric] for one in rounds)


def spread(rounds, metric=RATE):
    """The median, with the lowest and the highest round."""
    if not rounds:
        return "–"
    values = [one[metric] for one in rounds]
    return "%s (%s–%s)" % (number(statistics.median(values)), number(min(values)), number(max(values)))


def summary(runs):
    return "; ".join("%s %s" % (label, spread(rounds, next(iter(rounds[0])))) for label, rounds in runs.items())


def table(head, rows):
    return "\n".join(["| %s |" % " | ".join(head), "|---" * len(head) + "|", *("| %s |" % " | ".join(row) for row in rows)])


def ratio(runs, ours, theirs, metric=RATE):
    return median(runs[ours], metric) / median(runs[theirs], metric)


def machine(results):
    m = results["machine"]
    return ("The run compared rq %s (packaged build), rqlite %s and PostgreSQL %s. The machine had %s and %d cores (%s), shared with the load generator. `fdatasync` took %s ms."
            % (m[RQ], m[RQLITE], m[POSTGRES], m["system"], m["cores"], m["cpu"], number(m["fdatasync ms"])))


def run(results):
    m = results["machine"]
    return ("The run measured commit %s, in rounds of %d s (%d s for wrk's latencies), and took %.1f minutes."
            % (m["commit"], m["round seconds"], m["round seconds"] + TAIL_EXTRA_S, sum(results["seconds"].values()) / 60))


def throughput(results, workloads):
    return table(["requests per second", *SERVERS], [[title, *(spread(results[case].get(server)) for server in SERVERS)] for case, title in workloads.items()])


def memory(results):
    sizes = [number(median(results[case][server], "PSS MiB")) for case in ("idle", "idle_after") for server in (RQ, RQLITE)]
    return "An idle node uses %s MiB of memory (rqlite: %s MiB). After these workloads, it uses %s MiB (rqlite: %s MiB)." % tuple(sizes)


def all_latencies(results):
    return table(["offered per second", "server", "achieved", "median, ms", "p99, ms", "machine paused, % of the time"],
                 [[f"{rate:,}", server, number(median(rounds)), spread(rounds, P50), spread(rounds, P99), spread(rounds, PAUSED)]
                  for rate in RATES for server, rounds in results["rate_%d" % rate].items()])


def tails(results):
    return table(["INSERT latency by wrk, ms", "rq: median", "rq: p99", "rqlite: median", "rqlite: p99", "machine paused, % (rq; rqlite)"],
                 [[title, *(cell for server in (RQ, RQLITE) for cell in (number(median(results[case][server], P50)), spread(results[case][server], P99))),
                   "; ".join("%.1f" % median(results[case][server], PAUSED) for server in (RQ, RQLITE))] for case, title in TAILS.items()])


def tail_floor(results):
    return table(["INSERT, 1 connection", "per second", "median, ms", "p99, ms", "machine paused, % of the time"],
                 [["empty server" if server == EMPTY else server, *(spread(rounds, metric) for metric in (RATE, P50, P99, PAUSED))]
                  for server, rounds in results["tail_insert_c1"].items()])


def proxy(results):
    return table(["requests per second", "directly", "through `rq-proxy`", "nodes' CPU per request, µs: directly", "through `rq-proxy`"],
                 [[title, *(spread(results[case][route], metric) for metric in (RATE, CPU) for route in (DIRECT, PROXY))] for case, title in PROXY_WORKLOADS.items()])


def profile(results):
    return table(["workload, connections", *PROFILED.values()],
                 [[row, *("%.0f" % median(results["profile_" + case][RQ], row) for case in PROFILED)] for row in profiles.ROWS])


def transaction_cases(results):
    cases = [("%s_n%d_c%d" % (case, nodes, clients), title, nodes, clients) for case, title in TRANSACTIONS.items() for nodes in (1, 3) for clients in CLIENTS]
    return [(results[case], *rest) for case, *rest in cases if case in results]


def transactions(results):
    return table(["transactions per second", "nodes, clients", "HTTP", "WebSocket", "HTTP through `rq-proxy`", POSTGRES],
                 [[title, "%d, %d" % (nodes, clients), *(spread(runs[server]) for server in (DIRECT, "websocket, direct", PROXY, POSTGRES))]
                  for runs, title, nodes, clients in transaction_cases(results)])


def failover(results):
    return table(["time to the next write, ms", RQ, RQLITE],
                 [[title, *(spread(results[case][server], "write after ms") for server in (RQ, RQLITE))]
                  for case, title in (("kill_leader_3", "the leader's processes are killed"), ("freeze_leader_3", "the leader stops responding"))])


def floor(results):
    cases = [("SELECT by key", results["point_weak_c1"], RQ), ("INSERT", results["insert_c1"], RQ), ("transfer", results["transfer_n1_c1"], DIRECT)]
    return table(["one connection", "rq, µs", "empty server, µs", "PostgreSQL, µs", "empty server's rate compared with PostgreSQL"],
                 [[title, *(number(1e6 / median(runs[server])) for server in (ours, EMPTY, POSTGRES)), "%.2f" % ratio(runs, EMPTY, POSTGRES)] for title, runs, ours in cases])


def targets(results):
    def at_least(title, case, ours, theirs, target):
        value = math.floor(100 * ratio(results[case], ours, theirs)) / 100      # a miss must not be rounded up to its target
        return ["%s: throughput compared with %s" % (title, theirs), "%.2f" % value, "≥ %g" % target, "met" if value >= target else "**missed**"]

    def at_most(title, value, target):
        return [title, "%.2f" % value, "≤ %.2g" % target, "met" if value <= target else "**missed**"]

    rows = [at_most("INSERT through the proxy, 16 connections: the nodes' CPU compared with a direct one", ratio(results["proxy_insert_c16"], PROXY, DIRECT, CPU), 1.3)]
    rows += [at_least(WORKLOADS[case], case, RQ, theirs, target) for case, theirs, target in (
        ("insert_c1", POSTGRES, 0.65), ("insert_c64", POSTGRES, 3), ("point_weak_c1", POSTGRES, 0.8), ("point_weak_c64", POSTGRES, 2.5),
        ("insert_c1", RQLITE, 1.7), ("aggregate_c4", RQLITE, 1.2))]
    rows += [at_most("INSERT, %s: p99 compared with rqlite" % title, ratio(results[case], RQ, RQLITE, P99), 1) for case, title in TAILS.items()]
    rows += [at_most("%s, in the throughput rounds: p99 compared with rqlite" % WORKLOADS[case], ratio(results[case], RQ, RQLITE, P99), 1)
             for case in ("insert_c1", "insert_c64")]
    large, small = str(schemas.LARGE), str(schemas.SMALL)
    rows += [at_most("`%s`: CPU with 2,000 tables compared with 200" % sql, ratio(results["schemas"], large, small, sql), 1.5)
             for sql in schemas.STATEMENTS]
    rows.append(at_most("opening a further transaction with 2,000 tables: CPU in ms, once warm", median(results["schemas"][large], "warm"), 1))
    return table(["case", "measured", "target", "result"], rows)


def headline(results):
    rows = [[WORKLOADS[case], *(number(median(results[case][server])) for server in SERVERS)] for case in ("insert_c64", "insert_c1", "point_weak_c64")]
    m = results["machine"]
    pauses = [number(median(results[case][RQ], "write after ms") / 1000) for case in ("kill_leader_3", "freeze_leader_3")]
    return (table(["per second", RQ, "rqlite " + m[RQLITE], "PostgreSQL " + m[POSTGRES]], rows) +
            "\n\nThe values are medians. One node shared %d cores with its clients. With three nodes, failover took %s s after the leader was killed, and %s s after it stopped responding."
            " Through `rq-proxy`, small INSERTs on 16 connections cost the nodes %.1f times the CPU."
            % (m["cores"], *pauses, ratio(results["proxy_insert_c16"], PROXY, DIRECT, CPU)))


BLOCKS = {"one_node": lambda results: throughput(results, WORKLOADS) + "\n\n" + memory(results), "three_nodes": lambda results: throughput(results, CLUSTER_WORKLOADS),
          **{block.__name__: block for block in (machine, run, all_latencies, tails, tail_floor, proxy, profile, transactions, failover, floor, targets, headline)}}


def write(root, results):
    def render(found):
        return "<!--%s-->\n\n%s\n\n<!--end-->" % (found[1], BLOCKS[found[1]](results))

    pages = {name: re.sub(r"<!--(\w+)-->.*?<!--end-->", render, (root / name).read_text(encoding="utf-8"), flags=re.S) for name in PAGES}
    pages[PLOT] = report_plot.draw({rate: results["rate_%d" % rate] for rate in RATES})
    for name, text in pages.items():
        (root / name).write_text(text, encoding="utf-8")
        print("wrote " + name)
