#!/usr/bin/env python3
"""The examples of docs/java.md, each with only the dependencies that its section lists. Pass --guide."""

import os
import re
import shutil
import sys

sys.path.insert(0, os.path.join(os.path.dirname(os.path.abspath(__file__)), ".."))
import cases
import guide_form
from client_libraries.languages import addressed, finished, write
from cluster_nodes import query
from jdbc import programs, recipes
from jdbc.recipes import code

DBEAVER = "<dependency><groupId>com.dbeaver.jdbc</groupId><artifactId>com.dbeaver.jdbc.driver.libsql</artifactId><version>1.0.6</version></dependency>"
JOOQ = "<dependency><groupId>org.jooq</groupId><artifactId>jooq</artifactId><version>3.21.10</version></dependency>"
LEGACY_CLIENT = os.path.join(cases.ROOT, "tests/clients/connection/LegacyApi.java")


def run_example(c, title, main_class, stock, prepare):
    """prepare(url) returns the example's classes, and its resources by name."""
    node = c.node("a")
    node.wait_ready()
    folder = os.path.join(c.args.work, title.replace(" ", "-").lower())
    shutil.rmtree(folder, ignore_errors=True)
    classes, resources = prepare(guide_form.url(node))
    for name, text in resources.items():
        write(folder, name, text)
    class_path = recipes.compiled(folder, recipes.libraries(folder, title), classes)
    done = finished([*recipes.JAVA, "-cp", class_path, main_class], folder, node)
    c.need(done.returncode == 0, done.stdout[-6000:])
    left = query(node, "SELECT name, stock FROM items")
    c.check(left == [("pen", stock)], "the items are %s" % left)


def migration():
    return {"db/migration/V1__items.sql": code("Spring Boot", "sql")}


def plain_jdbc(c):
    run_example(c, "Plain JDBC", "example.Shop", 1, lambda url: ([addressed(code("Plain JDBC", "java"), url)], {}))


def spring_boot(c):
    run_example(c, "Spring Boot", "example.Shop", 1, lambda url: (
        [code("Hibernate", "java"), code("Spring Boot", "java")], {"application.properties": addressed(code("Spring Boot", "properties"), url), **migration()}))


def hibernate(c):
    run_example(c, "Hibernate", "example.Shop", 1, lambda url: ([code("Hibernate", "java"), addressed(code("Hibernate", "java", 1), url)], {}))


def flyway(c):
    run_example(c, "Flyway", "example.Migrate", 3, lambda url: ([addressed(code("Flyway", "java"), url)], migration()))


def all_properties_are_listed(c):
    with open(os.path.join(cases.ROOT, "packaging/jdbc/src/main/java/rq/jdbc/Setting.java"), encoding="utf-8") as f:
        declared = [name.lower() for name in re.findall(r"^    ([A-Z_]+)\(", f.read(), re.M)]
    listed = re.findall(r"^\| `(\w+)`", recipes.section("Properties"), re.M)
    c.check(declared and listed == declared, "the page has %s, and the driver %s" % (listed, declared))


def jooq_chooses_its_sqlite_dialect(c):
    """Its default dialect would store the date as a number."""
    folder = os.path.join(c.args.work, "jooq")
    class_path = os.pathsep.join([recipes.resolved(folder, JOOQ), programs.jar()])
    node = c.node("a")
    node.wait_ready()
    done = finished([*recipes.JAVA, "-cp", class_path, os.path.join(cases.ROOT, "tests/clients/connection/JooqDates.java"), guide_form.url(node)], folder, node)
    c.need(done.returncode == 0, done.stdout[-3000:])
    stored = query(node, "SELECT at FROM events")
    c.check(stored == [("2024-01-02 03:04:05.0",)], "it stores %s" % stored)


def dbeavers_libsql_driver(c):
    """It uses the legacy API: on one node, and on three whose leader has just died."""
    folder = os.path.join(c.args.work, "dbeaver")
    class_path = recipes.resolved(folder, DBEAVER)
    alone = c.node("a")
    alone.wait_ready()
    cluster = c.started(3)
    dead = cluster.leader()
    dead.kill_tree()
    for node in (alone, next(n for n in cluster if n is not dead)):
        done = finished([*recipes.JAVA, "-cp", class_path, LEGACY_CLIENT, guide_form.url(node) + "/"], folder, node)
        c.need(done.returncode == 0 and "stock INTEGER" in done.stdout, done.stdout[-3000:])
        c.check(query(node, "SELECT name, stock FROM items") == [("pen", 1)], "one purchase is applied")


if __name__ == "__main__":
    sys.exit(recipes.main(__doc__, [plain_jdbc, spring_boot, hibernate, flyway, all_properties_are_listed, jooq_chooses_its_sqlite_dialect, dbeavers_libsql_driver], "java-examples"))
