#!/usr/bin/env python3
"""Named databases against their targets. Takes about 50 minutes, and 6 GB of disk. Exits with 1 if a target is missed.

costs.py checks the remaining target: the instruction budgets of the default database.
"""

import argparse
import os
import statistics
import subprocess
import sys
import time
from concurrent.futures import ThreadPoolExecutor

HERE = os.path.dirname(os.path.abspath(__file__))
sys.path.insert(0, os.path.join(HERE, "../system"))
from cluster_nodes import ask, document, wait_for
from database_fleet import Fleet
from database_neighbors import RESOURCES, Neighbors
from rqnode import Node, exit_on_sigterm

PATIENCE = 300
IDLE_SECONDS = 32       # An unused database is closed after 30 s.
TABLE, INSERT, SELECT = "CREATE TABLE t(id INTEGER PRIMARY KEY, v)", "INSERT INTO t(v) VALUES('fiona')", "SELECT v FROM t WHERE id = 1"
HEAVY = "WITH RECURSIVE n(i) AS (SELECT 1 UNION ALL SELECT i + 1 FROM n WHERE i < %d) INSERT INTO t(v) SELECT sum(i) FROM n"
NUMBERS = "WITH RECURSIVE n(i) AS (SELECT 1 UNION ALL SELECT i + 1 FROM n LIMIT %d) "
FILL = NUMBERS % 320 + "INSERT INTO t(v) SELECT zeroblob(3900) FROM n"     # 1.3 MB
SCAN = NUMBERS % 150 + "SELECT sum(length(v) + i) FROM n, t"               # long enough for four to overlap


def report(name, value, unit, target, more="", at_least=False):
    is_met = value >= target if at_least else value <= target
    print("%-52s %8.2f %-5s (target %s %g)%s %s" % (name, value, unit, "at least" if at_least else "at most", target, "" if is_met else " MISSED", more), flush=True)
    return is_met


def p99(values):
    return sorted(values)[len(values) * 99 // 100]


def milliseconds(call, *arguments):
    begin = time.monotonic()
    call(*arguments)
    return (time.monotonic() - begin) * 1000


class Client:
    def __init__(self, node):
        self.node, self.connection = node, node.client(PATIENCE)

    def run(self, name, *statements, route="execute"):
        return document(ask(self.node, "POST", "/databases/%s/db/%s?timeout=%ds" % (name, route, PATIENCE), list(statements), PATIENCE, self.connection))

    def read(self, name):
        self.run(name, SELECT, route="query")

    def create(self, name):
        """Includes the first write, because the files are made after the response to PUT."""
        response = ask(self.node, "PUT", "/databases/" + name, None, PATIENCE, self.connection)
        if response.status != 201:
            raise SystemExit("PUT /databases/%s: %d %s" % (name, response.status, response.body))
        self.run(name, TABLE, INSERT)


def started(args, nodes, *flags):
    nodes.append(Node(args.rqd, args.dir, list(flags)))
    nodes[-1].start()
    nodes[-1].wait_ready(PATIENCE)
    return nodes[-1]


def restart_seconds(node, name):
    """From the start of the process to the first result."""
    node.stop(PATIENCE)
    begin = time.monotonic()
    node.start()
    wait_for("a read", PATIENCE, lambda: Client(node).run(name, SELECT, route="query"), 0.005)
    return time.monotonic() - begin


def measure_idle(args, nodes):
    """A node with a tenth of the databases idles at the same time, for comparison."""
    counts = args.databases // 10, args.databases
    pair = [started(args, nodes) for _ in counts]
    names = [["d%d" % i for i in range(count)] for count in counts]
    creations = [[milliseconds(client.create, name) for name in own] for client, own in zip(map(Client, pair), names)]
    yield report("create a database and write to it, median", statistics.median(creations[1]), "ms", 20, "p99 %.1f ms" % p99(creations[1]))
    print("  median of each tenth, in ms:", *("%.1f" % statistics.median(creations[1][i:i + counts[0]]) for i in range(0, counts[1], counts[0])))
    time.sleep(IDLE_SECONDS)
    before = [node.cpu_seconds_exact() for node in pair]
    time.sleep(5)
    cpu = [(node.cpu_seconds_exact() - then) / 5 * 100 for node, then in zip(pair, before)]
    memory = [node.pss_kib() / 1024 for node in pair]
    yield report("%d idle databases: memory (PSS)" % counts[1], memory[1], "MiB", 150, "RSS %.0f MiB" % (pair[1].rss_kib() / 1024))
    yield report("%d idle databases: CPU" % counts[1], cpu[1], "%", 0.5, "%d databases: %.2f %%" % (counts[0], cpu[0]))
    client = Client(pair[1])
    reads = [milliseconds(client.read, name) for name in names[1][::5]]
    yield report("first read of a closed database, median", statistics.median(reads), "ms", 5, "p99 %.1f ms" % p99(reads))
    restarts = [restart_seconds(node, own[-1]) for node, own in zip(pair, names)]
    yield report("%d databases: restart" % counts[1], restarts[1], "s", 2)
    for name, (few, many) in (("memory", memory), ("restart", restarts)):
        yield report("%d compared with %d: %s" % (counts[1], counts[0], name), many / few, "times", 10)


def measure_creation(args, nodes):
    """Both counts are created in turn on new nodes, three times. The medians are compared."""
    def seconds(count):
        client = Client(started(args, nodes))
        cpu = client.node.cpu_seconds_exact()
        elapsed = sum(milliseconds(client.create, "d%d" % i) for i in range(count)) / 1000
        cpu = client.node.cpu_seconds_exact() - cpu
        client.node.stop(PATIENCE)
        return elapsed, cpu
    runs = [seconds(args.databases // 10) + seconds(args.databases) for _ in range(3)]
    few, few_cpu, many, many_cpu = map(statistics.median, zip(*runs))
    yield report("%d compared with %d: time to create all" % (args.databases, args.databases // 10), many / few, "times", 11,
                 "%.2f s and %.2f s; CPU %.2f s and %.2f s" % (many, few, many_cpu, few_cpu))


def measure_active(args, nodes):
    """In each of two rounds, every database is written, and then scanned by four clients at once."""
    node = started(args, nodes)
    clients, names = [Client(node) for _ in range(4)], ["d%d" % i for i in range(args.databases)]
    for name in names:
        clients[0].create(name)
    with ThreadPoolExecutor(len(clients)) as pool:
        for write in (FILL, "UPDATE t SET v = randomblob(3900) WHERE id % 100 = 0 AND length(v) > 0"):
            for name in names:
                clients[0].run(name, write)
                for scan in [pool.submit(client.run, name, SCAN, route="query") for client in clients]:
                    scan.result()
    with open("/proc/%d/status" % node.find("rq-store")[0].pid, encoding="ascii") as status:
        peak = next(int(line.split()[1]) for line in status if line.startswith("VmHWM:"))
    is_open = document(ask(node, "GET", "/status?key=store.databases"))["open"]
    yield report("%d active databases: peak RSS of rq-store" % len(names), peak / 1024, "MiB", 400, "%d are open" % is_open)


def prepared(args, nodes):
    """A node with the databases a and b, and the rows that HEAVY counts in a second."""
    client = Client(started(args, nodes, "-write-step-budget", str(10**12)))
    for name in "ab":
        client.create(name)
    return client.node, 2_000_000 * 1000 / milliseconds(client.run, "a", HEAVY % 2_000_000)


def writes(node, name, sql, is_over):
    """The latency of each of one client's writes."""
    client, times = Client(node), []
    while not times or not is_over():
        times.append(milliseconds(client.run, name, sql))
    return times


def after(seconds):
    deadline = time.monotonic() + seconds
    return lambda: time.monotonic() > deadline


def measure_isolation(args, nodes):
    node, rate = prepared(args, nodes)
    alone = writes(node, "b", INSERT, after(args.seconds))
    with ThreadPoolExecutor() as pool:
        long_write = pool.submit(milliseconds, Client(node).run, "a", HEAVY % (rate * args.long_write))
        during = writes(node, "b", INSERT, long_write.done)
    yield report("p99 of writes to B during a %.0f s write to A" % (long_write.result() / 1000), p99(during) / p99(alone), "times", 3,
                 "%.2f ms instead of %.2f ms; maximum %.1f ms" % (p99(during), p99(alone), max(during)))
    with subprocess.Popen([sys.executable, "-c", "while True: pass"]) as busy:
        try:
            control = writes(node, "b", INSERT, after(args.long_write / 2))
        finally:
            busy.kill()
    print("  control, with a busy loop instead of the write to A: %.2f times, %.2f ms" % (p99(control) / p99(alone), p99(control)))


def measure_own_write(args, nodes):
    """One client for each consistency level reads every 10 ms. A read that takes longer also counts for those that it delayed."""
    node, rate = prepared(args, nodes)

    def reads(level):
        client, times = node.client(PATIENCE), []
        while not times or not long_write.done():
            took = milliseconds(lambda: document(ask(node, "POST", "/databases/a/db/query?timeout=%ds&level=%s" % (PATIENCE, level), [SELECT], PATIENCE, client)))
            times += [took - late for late in range(0, int(took) + 1, 10)]
            time.sleep(max(0, 10 - took) / 1000)
        return times
    levels = "none", "weak", "linearizable"
    with ThreadPoolExecutor(1 + len(levels)) as pool:
        long_write = pool.submit(milliseconds, Client(node).run, "a", HEAVY % (rate * args.long_write))
        for level, times in zip(levels, pool.map(reads, levels)):
            yield report("p99 of reads (%s) during their %.0f s write" % (level, long_write.result() / 1000), p99(times), "ms", 100, "maximum %.1f ms" % max(times))


def measure_throughput(args, nodes):
    node, rate = prepared(args, nodes)

    def per_second(names):
        """Four clients send writes of 20 ms."""
        begin, is_over = time.monotonic(), after(args.seconds)
        with ThreadPoolExecutor(len(names)) as pool:
            count = sum(pool.map(lambda name: len(writes(node, name, HEAVY % (rate / 50), is_over)), names))
        return count / (time.monotonic() - begin)
    one, two = per_second("aaaa"), per_second("aabb")
    yield report("CPU-heavy writes, two databases compared with one", two / one, "times", 1.5, "%.0f instead of %.0f per second" % (two, one), at_least=True)


def measure_neighbors(args, nodes):
    """A quiet database's requests while another one exhausts a resource, compared with those next to two busy loops."""
    bench = Neighbors(args, nodes)
    controls = sorted(p99(bench.next_to_busy_loops().times) for _ in range(3))    # one slow run would excuse every scenario
    control = controls[1]
    print("%-52s p99 %.1f, %.1f and %.1f ms" % ("control: two busy loops", *controls), flush=True)
    for name in args.resource or RESOURCES:
        run = bench.next_to_exhauster(RESOURCES[name]())
        yield report(name + ": p99 compared with the control", p99(run.times) / control, "times", 3,
                     "%.1f ms, and %.1f ms once it is full; %s" % (p99(run.times), p99(run.times_once_full), run.usage))
        yield report("  failed requests of %d" % len(run.times), len(run.failures), "", 0, "".join(run.failures[:1])[:200])
        yield report("  elections", run.elections, "", 0)


def measure_fleet(args, nodes):
    """Two clusters, one with a tenth of the other's databases. Short measurements alternate between them."""
    pair = [Fleet(args, nodes, count) for count in (args.fleet // 10, args.fleet)]
    print("%d databases with owners, compared with %d" % (args.fleet, args.fleet // 10))

    def compare(name, few, many, unit, target):
        return report(name, many / few, "times", target, "%.3f and %.3f %s" % (many, few, unit))

    def compare_medians(name, rounds, unit, target):
        return compare(name + ", median", *map(statistics.median, zip(*rounds)), unit, target)

    def compare_task(name, task):
        few, many = (fleet.cost_of(task) for fleet in pair)
        yield compare(name, few.seconds, many.seconds, "s", 12)
        yield compare("  CPU", few.cpu_seconds, many.cpu_seconds, "s", 12)
        yield report("  peak memory of a node (PSS)", many.peak_mib, "MiB", 500, "and %.0f MiB" % few.peak_mib)

    def selects(positions):
        clients = [fleet.node.client(PATIENCE) for fleet in pair]
        return [[milliseconds(fleet.as_owner, client, fleet.active[i], "query", SELECT) for fleet, client in zip(pair, clients)] for i in positions]

    yield compare("CPU to create them", *(fleet.cost_of(Fleet.create).cpu_seconds for fleet in pair), "s", 12)
    yield report("idle memory (PSS)", pair[1].node.pss_kib() / 1024, "MiB", 100, "and %.0f MiB" % (pair[0].node.pss_kib() / 1024))
    yield from compare_task("migration", Fleet.migrate)
    yield report("memory under load (PSS)", pair[1].cost_of(Fleet.load).peak_mib, "MiB", 500, "and %.0f MiB" % pair[0].cost_of(Fleet.load).peak_mib)
    yield compare_medians("SELECT by key in each active database", selects(list(range(len(pair[0].active))) * 2), "ms", 1.1)
    yield compare_medians("SELECT by key in one database", selects([0] * 5000), "ms", 1.1)
    for fleet in pair:
        fleet.wait_until_closed()
    few, many = (fleet.cost_of(lambda _: time.sleep(5)) for fleet in pair)
    yield report("idle memory after that (PSS)", many.peak_mib, "MiB", 100, "and %.0f MiB; CPU %.1f %%" % (few.peak_mib, 100 * many.cpu_seconds / many.seconds))
    yield from compare_task("backup --all", Fleet.back_up)
    yield compare_medians("restart", [[fleet.restart_seconds() for fleet in pair] for _ in range(7)], "s", 3)
    for fleet in pair:
        fleet.drop_log()
    yield from compare_task("a new node's snapshot", Fleet.join)
    yield from compare_task("a third node's, which follows a comparison", Fleet.join)
    yield compare_medians("failover", [[fleet.failover_seconds() for fleet in pair] for _ in range(7)], "s", 1.5)


def main():
    parts = {"idle": measure_idle, "creation": measure_creation, "active": measure_active, "own-write": measure_own_write,
             "isolation": measure_isolation, "throughput": measure_throughput, "neighbors": measure_neighbors, "fleet": measure_fleet}
    parser = argparse.ArgumentParser(description=__doc__.splitlines()[0])
    parser.add_argument("--rqd", default=os.path.join(HERE, "../../build-package/bin/rqd"))
    parser.add_argument("--dir", help="parent of the data directories (default: temporary)")
    parser.add_argument("--only", choices=parts, action="append")
    parser.add_argument("--databases", type=int, default=1000)
    parser.add_argument("--fleet", type=int, default=10000, metavar="COUNT", help="databases in the part fleet, of which a tenth are active")
    parser.add_argument("--seconds", type=float, default=4, help="of each load")
    parser.add_argument("--long-write", type=float, default=20, metavar="SECONDS")
    parser.add_argument("--resource", choices=RESOURCES, action="append", metavar="NAME", help="for neighbors (default: all): " + ", ".join(RESOURCES))
    parser.add_argument("--exhaust", type=float, default=30, metavar="SECONDS", help="for how long each resource stays exhausted")
    args = parser.parse_args()
    exit_on_sigterm()
    met = []
    for name in args.only or parts:
        nodes = []
        try:
            met += parts[name](args, nodes)
        finally:
            for node in nodes:
                node.remove()
    return 0 if all(met) else 1


if __name__ == "__main__":
    sys.exit(main())
