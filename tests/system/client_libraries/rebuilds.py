#!/usr/bin/env python3
"""Migration tools rebuild a referenced table with their default settings: the rows stay and the keys work, or rq refuses. Pass --guide."""

import os
import shutil
import sys

sys.path.insert(0, os.path.join(os.path.dirname(os.path.abspath(__file__)), ".."))
import cases
import guide_form
from client_libraries import languages
from cluster_nodes import Refused, execute, query
from jdbc import recipes

SOURCES = os.path.join(cases.ROOT, "tests/clients/rebuilds")
SCHEMA = ["CREATE TABLE book(id INTEGER PRIMARY KEY, title TEXT)",
          "CREATE TABLE review(id INTEGER PRIMARY KEY, book INTEGER REFERENCES book(id) ON DELETE CASCADE)",
          "CREATE TABLE loan(id INTEGER PRIMARY KEY, book INTEGER REFERENCES book(id) ON DELETE SET NULL)",
          "INSERT INTO book VALUES(1, 'Atlas')"]
CHILDREN = ["INSERT INTO review VALUES(1, 1), (2, 1)", "INSERT INTO loan VALUES(1, 1)"]
COUNTS = "SELECT (SELECT count(*) FROM book), (SELECT count(*) FROM review), (SELECT count(book) FROM loan)"
LIQUIBASE = "<dependency><groupId>org.liquibase</groupId><artifactId>liquibase-core</artifactId><version>4.33.0</version></dependency>"


def folder_of(c, name):
    return shutil.copytree(SOURCES, os.path.join(c.args.work, name), dirs_exist_ok=True)


def rebuild(c, folder, command, *, refusal="", has_children=True, prepare=lambda url: None):
    """The command makes book.title NOT NULL in the database at $DATABASE_URL, or is refused and leaves the column as it is."""
    node = c.node("a")
    node.wait_ready()
    execute(node, *SCHEMA, *(CHILDREN if has_children else ()))
    prepare(guide_form.url(node))
    done = languages.finished(command, folder, node, DATABASE_URL=guide_form.url(node))
    c.check((done.returncode != 0) == bool(refusal) and refusal in done.stdout, "exit code %d\n%s" % (done.returncode, done.stdout[-3000:]))
    required = query(node, """SELECT "notnull" FROM pragma_table_info('book') WHERE name = 'title'""")
    c.check(required == [(0 if refusal else 1,)], "title is NOT NULL: %s" % required)
    if not has_children:
        execute(node, *CHILDREN)
    c.check(query(node, COUNTS) == [(1, 2, 1)], "the rows stay: %s" % query(node, COUNTS))
    try:
        execute(node, "INSERT INTO review VALUES(3, 9)")
        c.check(False, "an orphan is refused")
    except Refused as e:
        c.check("FOREIGN KEY constraint failed" in e.text, "an orphan is refused: " + e.text)
    execute(node, "DELETE FROM book")
    c.check(query(node, COUNTS) == [(0, 0, 0)], "a delete cascades: %s" % query(node, COUNTS))


def knex(c):
    folder = folder_of(c, "knex")
    languages.knex(folder)
    rebuild(c, folder, ["node", "knex.mjs"])


def alembic(c):
    folder = folder_of(c, "alembic")
    _, (python, _) = languages.pip(folder, "sqlalchemy-libsql", "SQLAlchemy", "alembic")
    rebuild(c, folder, [python, "alembic_batch.py"])


def sequelize(c):
    folder = folder_of(c, "sequelize")
    languages.sequelize(folder)

    def prepare(url):
        languages.write(folder, "database.mjs", languages.addressed(languages.example("Sequelize"), url))
    rebuild(c, folder, ["node", "sequelize.mjs"], refusal="drop and replace it in one transaction", prepare=prepare)
    rebuild(c, folder, ["node", "sequelize.mjs", "transaction"], prepare=prepare)
    rebuild(c, folder, ["node", "sequelize.mjs"], has_children=False, prepare=prepare)


def flyway(c):
    folder = folder_of(c, "flyway")
    rebuild(c, folder, [*recipes.JAVA, "-cp", recipes.libraries(folder, "Flyway"), "WithFlyway.java"])


def liquibase(c):
    folder = folder_of(c, "liquibase")
    recipes.install_driver()
    class_path = os.pathsep.join([recipes.resolved(folder, recipes.code("Get the driver", "xml") + LIQUIBASE), "."])
    for has_children in (True, False):
        rebuild(c, folder, [*recipes.JAVA, "-Dliquibase.analytics.enabled=false", "-cp", class_path, "WithLiquibase.java"],
                refusal="create the new one under another name", has_children=has_children)


def missing(test):
    return recipes.missing(test) if test in (flyway, liquibase) else languages.missing(languages.sqlalchemy if test is alembic else test)


if __name__ == "__main__":
    sys.exit(recipes.main(__doc__, [knex, alembic, sequelize, flyway, liquibase], "rebuilds", missing))
