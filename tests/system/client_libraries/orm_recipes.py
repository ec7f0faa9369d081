#!/usr/bin/env python3
"""The recipes for ORMs in docs/languages.md, with the published packages: values, locks, migrations, and recovery from failures."""

import os
import shutil
import subprocess
import sys
import threading

sys.path.insert(0, os.path.join(os.path.dirname(os.path.abspath(__file__)), ".."))
import cases
import guide_form
from client_libraries import languages, orm_programs
from client_libraries.clients import RUN_SECONDS, run, tool
from cluster_nodes import execute, led, query
from rqnode import Node

ORMS = {orm.title: orm for orm in orm_programs.ORMS}
ENTITIES = """import { EntitySchema } from "typeorm";
const id = { type: Number, primary: true, generated: true };
export const entities = [
    new EntitySchema({ name: "items", columns: { id, name: { type: String, nullable: true }, stock: { type: Number, nullable: %s } } }),
    new EntitySchema({ name: "reviews", columns: { id }, relations: { item: { type: "many-to-one", target: "items", onDelete: "CASCADE" } } }),
];
"""


class Project:
    """An ORM's directory, set up for the database behind a proxy, without migrations."""

    def __init__(self, c: cases.Case, title: str, server: Node, node: Node) -> None:
        self.c, self.server, self.node = c, server, node
        self.folder = os.path.join(c.args.work, title.lower())
        orm_programs.prepare(ORMS[title], self.folder, guide_form.url(server))
        shutil.rmtree(os.path.join(self.folder, "migrations"), ignore_errors=True)

    def run(self, command: str, *arguments: str, fails_with: str = "") -> None:
        done = languages.finished([*command.split(), *arguments], self.folder, self.node)
        self.c.need((done.returncode != 0) == bool(fails_with) and fails_with in done.stdout, "%s: exit code %d\n%s" % (command, done.returncode, done.stdout[-3000:]))

    def add_rows(self) -> None:
        execute(self.server, "INSERT INTO items(id, stock) VALUES(1, 3)", "INSERT INTO reviews(id, itemId) VALUES(1, 1), (2, 1)")

    def expect(self, after: str, required_columns: list[str]) -> None:
        """The rows of add_rows() are intact, and these columns of `items` are NOT NULL."""
        rows = query(self.server, "SELECT r.id, stock FROM reviews r JOIN items ON items.id = itemId ORDER BY 1")
        self.c.check(rows == [(1, 3), (2, 3)], "after %s, the reviews are %s" % (after, rows))
        required = [name for name, in query(self.server, """SELECT name FROM pragma_table_info('items') WHERE "notnull" AND NOT pk""")]
        self.c.check(required == required_columns, "after %s, these columns are NOT NULL: %s" % (after, required))

    def expect_cascades(self, after: str) -> None:
        """rq would refuse one if it had taken the ORM's PRAGMA foreign_keys=OFF for lost."""
        execute(self.server, "INSERT INTO items(id, stock) VALUES(2, 0)", "INSERT INTO reviews(id, itemId) VALUES(3, 2)")
        execute(self.server, "DELETE FROM items WHERE id = 2")
        self.c.check(not query(self.server, "SELECT id FROM reviews WHERE id = 3"), "a delete cascades after " + after)


def on_one_node(c: cases.Case, title: str) -> Project:
    node = c.node("a")
    node.wait_ready()
    return Project(c, title, node, node)


def typeorm_migrations(c: cases.Case) -> None:
    project = on_one_node(c, "TypeORM")
    languages.write(project.folder, "migrations.mjs", languages.example("TypeORM migrations"))
    generate, migrate = languages.example("TypeORM migrations", 1).splitlines()
    languages.write(project.folder, "entities.mjs", ENTITIES % "true")
    project.run(generate)
    project.run(migrate)
    project.add_rows()
    project.expect_cascades("the first migration")
    languages.write(project.folder, "entities.mjs", ENTITIES % "false")
    project.run(generate)
    project.run(migrate)
    project.expect("a rebuild of the referenced table", ["stock"])
    project.run(generate, fails_with="No changes")
    languages.write(project.folder, "entities.mjs", ENTITIES % "true")
    project.run(generate)
    project.run(migrate)
    project.expect("a migration that reverses it", [])
    project.expect_cascades("the reversal")


def sequelize_migrations(c: cases.Case) -> None:
    project = on_one_node(c, "Sequelize")
    project.run("node sequelize_schema.mjs sync")
    project.add_rows()
    project.run("node sequelize_schema.mjs fail", fails_with="NOT NULL")
    project.expect("a failed change", [])
    c.check(not query(project.server, "SELECT name FROM sqlite_schema WHERE name LIKE '%backup'"), "the failed change leaves no table")
    languages.write(project.folder, "migrations/1-stock.js", languages.example("Sequelize migrations"))
    for _ in range(2):
        project.run("npx sequelize-cli db:migrate --config database.mjs")
    project.expect("sequelize-cli's rebuild of the referenced table", ["stock"])
    project.expect_cascades("that rebuild")
    project.run("node sequelize_schema.mjs alter")
    project.run("node sequelize_schema.mjs umzug")
    rows = query(project.server, "SELECT r.id, title, color, stock FROM reviews r JOIN items ON items.id = itemId ORDER BY 1")
    c.check(rows == [(1, None, None, 3), (2, None, None, 3)], "after sync({ alter: true }) and Umzug: %s" % rows)
    applied = query(project.server, "SELECT name FROM SequelizeMeta ORDER BY 1")
    c.check(applied == [("1-stock.js",), ("rename",)], "the applied migrations: %s" % applied)


def values_of(title: str, driver: str):
    """The script checks the same results on rq, and on a SQLite file with the ORM's usual driver."""
    def test(c: cases.Case) -> None:
        project = on_one_node(c, title)
        script = "node %s_values.mjs" % title.lower()
        project.run(script)
        folder = os.path.join(c.args.work, driver.partition("@")[0])
        languages.npm(folder, driver)
        if not os.path.exists(os.path.join(folder, "node_modules/.built")):
            # Compiles with Node's own headers, since prebuilt binaries aren't in the registry.
            headers = os.path.dirname(os.path.dirname(os.path.realpath(tool("node"))))
            run(["env", "CFLAGS=-O0", "CXXFLAGS=-O0", "npm_config_build_from_source=true", "npm_config_nodedir=" + headers, "npm", "rebuild"], folder)
            languages.write(folder, "node_modules/.built", "")
        project.run(script, os.path.join(folder, "node_modules", os.path.basename(folder)))
    test.__name__ = title.lower() + "_values"
    return test


def sqlalchemy_values(c: cases.Case) -> None:
    project = on_one_node(c, "SQLAlchemy")
    languages.pandas(project.folder)
    languages.write(project.folder, "int64.py", languages.example("Large integers"))
    project.run("venv/bin/python sqlalchemy_values.py")


def python_large_integers(c: cases.Case) -> None:
    """Also fails once the driver stops rounding, so that the refusal is removed."""
    folder, node = os.path.join(c.args.work, "python"), c.node("a")
    os.makedirs(folder, exist_ok=True)
    file, command = languages.python(folder)
    node.wait_ready()
    languages.write(folder, file, languages.addressed(languages.example("Python"), guide_form.url(node))
                    + 'try:\n    db.execute("SELECT ?", (2**53 + 1,))\nexcept ValueError as e:\n    print("this driver rounds" in str(e))\n'
                    + 'print(db.execute("SELECT CAST(? AS INTEGER), CAST(? AS INTEGER)", (2**53 - 1, str(2**53 + 1))).fetchone())')
    output = languages.finished(command, folder, node).stdout
    c.check(output.endswith("True\n(%d, %d)\n" % (2**53 - 1, 2**53 + 1)), output[-3000:])


def in_mode(title: str, transactions: str, name: str, command: str):
    def test(c: cases.Case) -> None:
        project = on_one_node(c, title)
        orm_programs.set_mode(c, project.node, transactions)
        execute(project.node, *orm_programs.SCHEMA)
        project.run(command)
    test.__name__ = "%s_%s" % (title.lower(), name)
    return test


def run_with_faults(c: cases.Case, title: str, script: str) -> None:
    """The script checks its own results, and asks for faults as tests/clients/orms/faults.mjs does."""
    cluster, proxy = orm_programs.started(c, "deferred")
    project = Project(c, title, proxy, cluster[0])

    def kill_the_leader() -> None:
        leader = led(cluster)
        leader.kill_tree()
        leader.start()
        cluster.wait_ready()
        orm_programs.leader_in_use(cluster, proxy)

    def start_the_proxy() -> None:
        proxy.start()
        proxy.wait_ready()
    faults = {"fault: kill the leader\n": kill_the_leader, "fault: stop the proxy\n": proxy.kill_tree, "fault: start the proxy\n": start_the_proxy}
    with subprocess.Popen(["node", script], cwd=project.folder, env=guide_form.environment(cluster[0]), stdin=subprocess.PIPE, stdout=subprocess.PIPE,
                          stderr=subprocess.STDOUT, text=True) as process:
        watchdog, output = threading.Timer(RUN_SECONDS, process.kill), ""
        watchdog.start()
        try:
            for line in process.stdout:
                output += line
                if line in faults:
                    faults[line]()
                    print(file=process.stdin, flush=True)
            c.check(process.wait() == 0, output[-3000:])
        finally:
            watchdog.cancel()
            process.kill()


def typeorm_recovers(c: cases.Case) -> None:
    run_with_faults(c, "TypeORM", "typeorm_recovery.mjs")


def sequelize_driver(c: cases.Case) -> None:
    run_with_faults(c, "Sequelize", "sequelize_driver.mjs")


def example_of(title: str):
    def test(c: cases.Case) -> None:
        project = on_one_node(c, title)
        languages.try_example(c, title, project.folder, "example.mjs", ["node", "example.mjs"], project.node, "the example")
    test.__name__ = title.lower() + "_example"
    return test


if __name__ == "__main__":
    sys.exit(orm_programs.main(__doc__, [
        example_of("TypeORM"), values_of("TypeORM", "better-sqlite3@13.3.0"), typeorm_migrations, typeorm_recovers,
        in_mode("TypeORM", "concurrent", "unique_race", "node typeorm_race.mjs"),
        example_of("Sequelize"), values_of("Sequelize", "sqlite3@6.0.1"), sequelize_migrations, sequelize_driver,
        in_mode("Sequelize", "immediate", "read_only", "node sequelize_read_only.mjs"),
        sqlalchemy_values, in_mode("SQLAlchemy", "immediate", "read_only", "venv/bin/python sqlalchemy_read_only.py"),
        python_large_integers, in_mode("Prisma", "concurrent", "unique_race", "node prisma_race.mjs")]))
