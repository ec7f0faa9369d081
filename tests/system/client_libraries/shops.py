#!/usr/bin/env python3
"""A small shop application for each of several ORMs and drivers, with migrations, by the ORM's own tool where it has one: customers
buy things on three nodes while leaders are killed. What the database has confirmed is there, once, and the stock fits the orders. One whose tools aren't
installed is skipped, and said so. Packages are kept in --work."""

import os
import subprocess
import sys
import time

sys.path.insert(0, os.path.join(os.path.dirname(os.path.abspath(__file__)), ".."))
import cases
from client_libraries import languages
from client_libraries.clients import RUN_SECONDS, needs_go, needs_node, needs_rust, run, why_skipped
from cluster_nodes import execute, led, query
from rqnode import NodeError

SOURCES = os.path.join(cases.HERE, "../clients/shop")
CUSTOMERS, SECONDS, KILLS, IN_STOCK, ORDERS_MIN = 3, 20, 3, 500000, 10


# Each makes its packages ready, and returns the command that runs it. The folder has all of SOURCES.

def drizzle(folder):
    return [languages.drizzle(folder)[1][0], "drizzle_shop.mjs"]


def prisma(folder):
    languages.prisma_packages(folder)
    run(["npx", "prisma", "generate", "--schema", "schema.prisma"], folder)
    return ["node", "prisma_shop.mjs"]


def sqlalchemy(folder):
    return [languages.pip(folder, "sqlalchemy-libsql", "SQLAlchemy", "alembic")[1][0], "alembic_shop.py"]


def django(folder):
    return [languages.django(folder)[1][0], "django_shop.py"]


def golang(folder):
    languages.go(folder)
    run(["go", "build", "-o", "shop", "shop.go"], folder)
    return ["./shop"]


def rust(folder):
    languages.rust_packages(folder)
    os.replace(os.path.join(folder, "shop.rs"), os.path.join(folder, "src/main.rs"))
    run(["cargo", "build", "--quiet"], folder)
    return ["target/debug/example"]


NEEDS = {drizzle: needs_node, prisma: needs_node, sqlalchemy: languages.needs_sqlalchemy_libsql, django: languages.needs_nothing, golang: needs_go, rust: needs_rust}


def missing(test):
    return why_skipped(next(needs for shop, needs in NEEDS.items() if shop.__name__ == test.__name__))


def customers(folder, shop, nodes, seconds):
    """What they say: names of confirmed orders, and what went wrong."""
    command = [*shop, ",".join(n.address() for n in nodes), str(seconds)]
    return [subprocess.Popen(command, cwd=folder, stdin=subprocess.DEVNULL, stdout=subprocess.PIPE, stderr=subprocess.PIPE, text=True) for _ in range(CUSTOMERS)]


def judge(c, where, node, told):
    confirmed = [line for out, _ in told for line in out.splitlines()]
    wrong = [line for _, err in told for line in err.splitlines()]
    there = {name for name, in query(node, "SELECT name FROM orders")}
    c.check(len(confirmed) > ORDERS_MIN, "%s: only %d orders: %s" % (where, len(confirmed), wrong[-5:]))
    c.check(set(confirmed) <= there, "%s: confirmed and lost: %s" % (where, sorted(set(confirmed) - there)[:5]))
    sums = query(node, "SELECT (SELECT sum(stock) FROM items), (SELECT sum(count) FROM orders)")[0]
    c.check(sum(sums) == IN_STOCK, "%s: in stock and sold: %s" % (where, sums))
    print("  %s: %d orders confirmed, %d there, %d attempts failed" % (where, len(confirmed), len(there), len(wrong)), flush=True)


def test_of(shop):
    def test(c):
        folder = os.path.join(c.args.work, shop.__name__)
        os.makedirs(folder, exist_ok=True)
        for name in os.listdir(SOURCES):
            with open(os.path.join(SOURCES, name), encoding="utf-8") as f:
                languages.write(folder, name, f.read())
        try:
            command = shop(folder)
        except (NodeError, subprocess.SubprocessError) as e:
            c.check(False, "not ready: %s" % e)
            return
        for size in (1, 3):
            cluster = c.started(size)
            done = subprocess.run([*command, ",".join(n.address() for n in cluster), "migrate"], cwd=folder, capture_output=True, text=True, timeout=RUN_SECONDS, check=False)
            c.need(done.returncode == 0, "migrations: exit code %d\n%s" % (done.returncode, done.stderr[-3000:]))
            running = customers(folder, command, cluster, SECONDS if size > 1 else 5)
            for _ in range(KILLS if size > 1 else 0):
                time.sleep(SECONDS / (KILLS + 1))
                leader = led(cluster.nodes)
                leader.kill_tree()
                time.sleep(1)
                leader.start()
                cluster.wait_ready()
            told = [p.communicate(timeout=RUN_SECONDS) for p in running]
            if sum(out.count("\n") for out, _ in told) <= ORDERS_MIN:  # on a busy machine, a slow start takes most of the time
                more = customers(folder, command, cluster, 3 * SECONDS)
                told += [p.communicate(timeout=RUN_SECONDS) for p in more]
                running += more
            c.check(not any(p.returncode for p in running), "exit codes: %s" % [(p.returncode, t[1][-1000:]) for p, t in zip(running, told)])
            cluster.wait_ready()
            judge(c, "one node" if size == 1 else "three nodes, %d leaders killed" % KILLS, led(cluster.nodes), told)
            execute(cluster[0], "DELETE FROM orders")
    test.__name__ = shop.__name__
    return test


def main():
    parser = cases.arguments(__doc__)
    parser.add_argument("--work", default=os.path.join(cases.ROOT, "build/shops"), help="where packages are kept")
    args = parser.parse_args()
    args.work = os.path.abspath(args.work)
    return cases.main([test_of(shop) for shop in NEEDS], cases.Case, args, missing)


if __name__ == "__main__":
    sys.exit(main())
