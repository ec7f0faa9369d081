#!/usr/bin/env python3
"""A shop in Spring Boot, with Spring Data JPA, HikariCP, Hibernate and Flyway, configured as docs/java.md says. Pass --guide."""

import contextlib
import os
import re
import sqlite3
import subprocess
import sys
import threading
from concurrent.futures import ThreadPoolExecutor

sys.path.insert(0, os.path.join(os.path.dirname(os.path.abspath(__file__)), ".."))
import guide_form
import named_form
from client_libraries import languages, orm_programs, orm_shops, retries
from client_libraries.clients import RUN_SECONDS
from client_libraries.orm_programs import ORMS, Ledger, Program, Shop
from cluster_nodes import execute, query
from jdbc import recipes
from jdbc.http_relay import relayed
from jdbc.spring_shop import STOCK, Deployment

# A client that waits for its own write lock then fails, instead of continuing after 5 s.
LASTING_LOCK = ["-transaction-turn-timeout", "10m"]
HISTORY = "SELECT version FROM flyway_schema_history WHERE success ORDER BY installed_rank"
REBUILD = """CREATE TABLE new_orders(id INTEGER PRIMARY KEY AUTOINCREMENT, label TEXT NOT NULL UNIQUE,
    customer_id INTEGER NOT NULL REFERENCES customers, total INTEGER NOT NULL CHECK(total > 0));
INSERT INTO new_orders SELECT * FROM orders;
DROP TABLE orders;
ALTER TABLE new_orders RENAME TO orders;
"""


def one_node(c):
    node = c.node("a", *LASTING_LOCK)
    node.wait_ready()
    orm_programs.set_mode(c, node, "immediate")
    return node


def checkout(program, label, lines=2, retry=False, pause=""):
    return program.request("checkout", retry, pause, label=label, email="buyer@example.com", cart=[[1 + n, 1] for n in range(lines)])


def versions(node):
    return [int(version) for version, in query(node, HISTORY)]


def functional_tests(c):
    node = one_node(c)
    done = Deployment(c, node, guide_form.url(node)).run("org.junit.platform.console.ConsoleLauncher", "execute", "--select-class=shop.ShopTest",
                                                         "--fail-if-no-tests", "--disable-ansi-colors")
    c.need(done.returncode == 0, done.stdout[-12000:])
    print("  " + re.search(r"\d+ tests successful", done.stdout)[0])


def twelve_threads_while_leaders_are_killed(c):
    cluster, proxy = orm_programs.started(c, "immediate")
    shop = Shop(cluster, proxy, Ledger(STOCK), [])
    deployment = Deployment(c, cluster[0], guide_form.url(proxy))
    with deployment.serving(shop.ledger, "spring.datasource.hikari.maximum-pool-size=%d" % (orm_shops.WORKERS + 1)) as program:
        workers = [program] * orm_shops.WORKERS
        orm_shops.serve(c, shop, "without retries", workers, orm_shops.REQUESTS)
        c.check(any("sold_out" in outcome for _, outcome in shop.ledger.entries), "some checkouts were rolled back")
        shop.ledger.check(c, proxy)
        orm_shops.serve(c, shop, "with retries, two leaders killed", workers, 3 * orm_shops.BETWEEN_KILLS, lambda: orm_shops.kill_leaders(c, shop, program))
    shop.ledger.check(c, proxy)


def conflicts_and_faults_are_retried(c):
    cluster, proxy = orm_programs.started(c, "concurrent", LASTING_LOCK)
    shop = Shop(cluster, proxy, Ledger(STOCK), [])
    with Deployment(c, cluster[0], guide_form.url(proxy)).serving(shop.ledger) as program:
        for product in (1, 2):
            retries.expect(c, retries.order(program, product, "alone-%d" % product), 1, "an order alone")
        retries.overlap(c, program, program)
        retries.conflict(c, program, shop)

        paused = checkout(program, "not retried", pause="insert")
        execute(proxy, "UPDATE products SET stock = stock + 1 WHERE id = 1")
        shop.ledger.supply[1] += 1
        outcome = program.resume(paused)
        c.check(outcome.get("sql_state") == "40001" and outcome["error"].startswith("org.springframework.dao.CannotAcquireLockException"),
                "a conflict is a transient exception: %s" % outcome)

        retries.store_restarts(c, program, shop)
        retries.failover(c, program, shop)
    shop.ledger.check(c, proxy)


def unknown_outcome_is_not_retried(c):
    node = one_node(c)
    with relayed(node) as relay, Deployment(c, node, guide_form.url(relay)).serving(Ledger(STOCK)) as program:
        relay.loses_response = lambda body: b"COMMIT" in body
        outcome = program.request("view", retry=True, product=1)
        c.check(outcome.get("sql_state") == "08007" and outcome["attempts"] == 1, "the helper passes the error on: %s" % outcome)
        c.check(outcome.get("error", "").startswith("org.springframework.dao.DataAccessResourceFailureException"), "it isn't transient: %s" % outcome)
        relay.loses_response = lambda body: False
        outcome = program.request("view", retry=False, product=1)
        c.check(outcome.get("result") == 2, "the lost commit was applied once, and the pool has recovered: %s" % outcome)


def round_trips(c, relay, program, name):
    """Of checkouts with one to four lines, by a known customer."""
    counts = []
    for lines in range(5):
        before = len(relay.requests)
        outcome = checkout(program, "%s %d" % (name, lines), max(lines, 1))
        c.need("result" in outcome, "%s: %s" % (name, outcome))
        counts.append(len(relay.requests) - before)
    print("  %s: %s" % (name, counts[1:]))
    return counts[1:]


def no_more_round_trips_than_drizzle(c):
    node, ledger = one_node(c), Ledger(STOCK)
    # With one connection, the pool opens no others during the count.
    properties = ["spring.datasource.hikari.maximum-pool-size=1", re.search(r"`-D(com.zaxxer.*?)`", recipes.section("Spring Boot"))[1]]
    with relayed(node) as relay, Deployment(c, node, guide_form.url(relay)).serving(ledger, *properties) as program:
        spring = round_trips(c, relay, program, "Spring")
    folder = os.path.join(c.args.work, "drizzle")
    with relayed(node) as relay:
        command = orm_programs.prepare(next(orm for orm in ORMS if orm.title == "Drizzle"), folder, guide_form.url(relay))
        with subprocess.Popen(command, cwd=folder, env=guide_form.environment(node), stdin=subprocess.PIPE, stdout=subprocess.PIPE, text=True) as process:
            try:
                drizzle = round_trips(c, relay, Program(process, ledger), "Drizzle")
            finally:
                process.kill()
    c.check(all(0 < ours <= theirs for ours, theirs in zip(spring, drizzle, strict=True)), "Spring takes %s, and Drizzle %s" % (spring, drizzle))
    ledger.check(c, node)


def two_instances_migrate_at_once(c):
    node = one_node(c)
    steps = range(4, 24)
    migrations = {"V%d__view.sql" % n: "UPDATE products SET views = views + 1 WHERE id = 1;" for n in steps}
    # Flyway runs these callbacks on a second connection.
    migrations |= {name + ".sql": "CREATE TABLE %s(a); DROP TABLE %s;" % (name, name) for name in ("afterMigrate", "afterMigrateApplied")}
    both, waited = threading.Barrier(2, timeout=RUN_SECONDS), set()

    def migrate(number):
        def meet(body):
            if b"BEGIN" in body and number not in waited:
                waited.add(number)
                both.wait()
        with relayed(node) as relay:
            relay.before = meet
            return deployments[number].run("-Drq.url=jdbc:rq:%s/" % guide_form.url(relay), "shop.Application")
    deployments = [Deployment(c, node, guide_form.url(node), migrations) for _ in range(2)]
    with ThreadPoolExecutor(2) as threads:
        for done in threads.map(migrate, range(2)):
            c.check(done.returncode == 0, done.stdout[-6000:])
    c.check(len(waited) == 2 and not both.broken, "both began their first transaction at the same time")
    c.check(versions(node) == [1, 2, 3, *steps], "the history: %s" % versions(node))
    c.check(query(node, "SELECT views FROM products WHERE id = 1") == [(len(steps),)], "each migration ran once")


def failed_migration_leaves_nothing(c):
    node = one_node(c)
    changes = "CREATE TABLE coupons(code TEXT NOT NULL); UPDATE products SET views = 7; INSERT INTO coupons VALUES(%s);"
    deployment = Deployment(c, node, guide_form.url(node), {"V4__coupons.sql": changes % "NULL"})
    done = deployment.run()
    c.check(done.returncode != 0 and "NOT NULL constraint failed" in done.stdout, done.stdout[-6000:])
    left = query(node, "SELECT (SELECT count(*) FROM flyway_schema_history), max(views), (SELECT count(*) FROM sqlite_schema WHERE name = 'coupons') FROM products")
    c.check(left == [(3, 0, 0)], "only the earlier migrations are applied: %s" % left)

    deployment.add("V4__coupons.sql", changes % "'spring'")
    deployment.add("V5__rename.sql", "ALTER TABLE products RENAME COLUMN views TO visits;")
    done = deployment.run()
    c.check(versions(node) == [1, 2, 3, 4, 5], "the corrected file runs without a repair: %s" % versions(node))
    c.check(done.returncode != 0 and "missing column [views]" in done.stdout, "Hibernate validates the schema: %s" % done.stdout[-6000:])


def table_rebuild_keeps_referencing_rows(c):
    node, ledger = one_node(c), Ledger(STOCK)
    deployment = Deployment(c, node, guide_form.url(node))
    with deployment.serving(ledger) as program:
        for label in ("kept", "cancelled"):
            c.need("result" in checkout(program, label), "an order is placed")
    deployment.add("V4__rebuild.sql", REBUILD)
    with deployment.serving(ledger) as program:
        c.check(versions(node) == [1, 2, 3, 4], "the rebuild is applied")
        c.check(program.request("cancel", False, label="cancelled").get("result") is True, "the application's deletions still cascade")
    ledger.check(c, node)

    deployment.add("V5__rebuild.sql", REBUILD)
    done = deployment.run("-Dspring.flyway.url=${rq.url}", "shop.Application")
    c.check(done.returncode == 0 and versions(node) == [1, 2, 3, 4, 5], "without the recipe's property, too: %s" % done.stdout[-3000:])
    ledger.check(c, node)


def file_of_sqlite_jdbc_is_loaded(c):
    node, ledger = one_node(c), Ledger(STOCK)
    deployment = Deployment(c, node, guide_form.url(node))
    file = os.path.join(deployment.folder, "shop.db")
    with deployment.serving(ledger, "rq.url=jdbc:sqlite:" + file, *("spring.%s.driver-class-name=org.sqlite.JDBC" % part for part in ("datasource", "flyway"))) as program:
        written = program.request("write samples", False)
        c.need(len(written.get("result", ())) == 3 and "result" in checkout(program, "in the file"), "the file is written: %s" % written)
    rqctl = [os.path.join(os.path.dirname(c.args.rqd), "rqctl"), "--database", named_form.NAME, "load", file, "--yes"]
    done = languages.finished(rqctl, deployment.folder, node, RQLITE_HOST="http://" + node.address(), **guide_form.owner(node))
    c.need(done.returncode == 0, done.stdout)

    with deployment.serving(ledger) as program, contextlib.closing(sqlite3.connect(file)) as db:
        read = program.request("read samples", False)
        c.check(read.get("result") == written["result"], "the entities are %s, not %s" % (read, written))
        c.check(program.request("cancel", False, label="in the file").get("result") is True and "result" in checkout(program, "in rq"), "the shop continues")
        execute(node, "DELETE FROM samples")
        program.request("write samples", False)
        for column, in db.execute("SELECT name FROM pragma_table_info('samples')").fetchall():
            stored = "SELECT typeof(%s), hex(%s) FROM samples ORDER BY id" % (column, column)
            c.check(query(node, stored) == db.execute(stored).fetchall(), "both drivers store the same %s" % column)
    ledger.check(c, node)


def missing(test):
    return recipes.missing(test) or (languages.missing(languages.drizzle) if test is no_more_round_trips_than_drizzle else None)


if __name__ == "__main__":
    sys.exit(recipes.main(__doc__, [functional_tests, twelve_threads_while_leaders_are_killed, conflicts_and_faults_are_retried, unknown_outcome_is_not_retried,
                                    no_more_round_trips_than_drizzle, two_instances_migrate_at_once, failed_migration_leaves_nothing,
                                    table_rebuild_keeps_referencing_rows, file_of_sqlite_jdbc_is_loaded], "spring", missing))
