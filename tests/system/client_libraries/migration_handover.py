#!/usr/bin/env python3
"""The published goose, dbmate and drizzle-kit apply half of a history, and rqctl migrate the rest. The result must equal the tool's own.
Packages are kept in --work."""

import os
import shutil
import sqlite3
import sys
from contextlib import closing
from pathlib import Path

sys.path.insert(0, os.path.join(os.path.dirname(os.path.abspath(__file__)), ".."))
import cases
from cli.migrate import Operator
from client_libraries import languages
from client_libraries.clients import run
from client_libraries.go_migrations import POOLED_GOOSE

# Each of these changes the result if it runs twice.
STEPS = ["CREATE TABLE IF NOT EXISTS org(id INTEGER PRIMARY KEY, price INTEGER);\nINSERT INTO org(price) VALUES(19);",
         "UPDATE org SET price = price * 100;",
         "DROP TABLE IF EXISTS post;\nCREATE TABLE post(org REFERENCES org ON DELETE CASCADE);\nINSERT INTO post SELECT id FROM org;",
         "UPDATE org SET price = price + 1;"]
DRIZZLE_SCHEMA = """const {{ integer, sqliteTable, check }} = require("drizzle-orm/sqlite-core");
const {{ sql }} = require("drizzle-orm");
const parent = name => sqliteTable(name, {{ id: integer().primaryKey(), price: integer() }}, () => [{checks}]);
exports.org = parent("org");
exports.user = parent("user");
const key = table => integer().references(() => table.id, {{ onDelete: "cascade" }});
exports.post = sqliteTable("post", {{ org: key(exports.org), user: key(exports.user) }});
"""
CONTENT = ["SELECT json_array(type, name, sql) FROM sqlite_master WHERE name NOT LIKE '%migrations%' AND name NOT LIKE 'goose%' ORDER BY name",
           "SELECT json_array(id, price) FROM org", "SELECT count(*) FROM post"]


def workplace(c, name):
    folder = Path(c.args.work, name)
    shutil.rmtree(folder / "migrations", ignore_errors=True)
    (folder / "migrations").mkdir(parents=True)
    (folder / "local.db").unlink(missing_ok=True)
    return folder


def hand_over(o, name, folder, tool, expected):
    arguments = "rqctl", "migrate", str(folder / "migrations"), "--database", name
    o.expect(0, "Convention: " + tool, *arguments, "--dry-run", owner=name)
    o.expect(0, "Applied 2 migrations", *arguments, owner=name)
    found = [o.values(name, sql) for sql in CONTENT]
    o.c.check(found == expected and found[1:] == [["[1,1901]"], [1]], f"{tool} has {expected}, and rqctl {found}")


def loaded(o, folder):
    name = o.create()
    o.expect(0, "", "rqctl", "load", str(folder / "local.db"), "--database", name, "--yes")
    return name


def local_content(folder):
    with closing(sqlite3.connect(folder / "local.db")) as db:
        return [[row[0] for row in db.execute(sql)] for sql in CONTENT]


def goose(c):
    o, folder = Operator(c), workplace(c, "goose")
    languages.go(str(folder), "github.com/pressly/goose/v3@v3.30.2")
    (folder / "main.go").write_text(POOLED_GOOSE)
    run(["go", "build", "-o", "goose", "main.go"], str(folder))
    half, whole = o.create(), o.create()
    for number, sql in enumerate(STEPS, 1):
        (folder / f"migrations/{number:05}_step.sql").write_text(f"-- +goose Up\n{sql}\n\n-- +goose Down\nDROP TABLE org;\n")
        for name in [half] * (number <= 2) + [whole]:
            run(["env", "DATABASE_TOKEN=" + o.tokens[name], "./goose", f"http://{o.admin.node.address()}/databases/{name}/"], str(folder))
    hand_over(o, half, folder, "goose", [o.values(whole, sql) for sql in CONTENT])


def dbmate(c):
    o, folder = Operator(c), workplace(c, "dbmate")
    languages.npm(str(folder), "dbmate@2.36.0")
    up = ["node_modules/.bin/dbmate", "--url", "sqlite:local.db", "--migrations-dir", "migrations", "--no-dump-schema", "up"]
    for number, (version, sql) in enumerate(zip(["20260110093000", "20260215", "20260301120000", "20260302"], STEPS, strict=True), 1):
        (folder / f"migrations/{version}_step.sql").write_text(f"-- migrate:up\n{sql}\n\n-- migrate:down\nDROP TABLE org;\n")
        run(up, str(folder))
        if number == 2:
            name = loaded(o, folder)
    hand_over(o, name, folder, "dbmate", local_content(folder))


def drizzle(c):
    """The third file rebuilds two tables that have child rows."""
    o, folder = Operator(c), workplace(c, "drizzle")
    languages.npm(str(folder), "@libsql/client@0.18.0", "drizzle-orm@0.45.4", "drizzle-kit@0.31.11")
    (folder / "drizzle.config.js").write_text('module.exports = { dialect: "sqlite", schema: "schema.js", out: "migrations", dbCredentials: { url: "file:local.db" } };')

    def kit(*words):
        run(["node", "node_modules/drizzle-kit/bin.cjs", *words], str(folder))

    def generate(checks):
        (folder / "schema.js").write_text(DRIZZLE_SCHEMA.format(checks=checks))
        kit("generate")

    def custom(*statements):
        kit("generate", "--custom")
        max((folder / "migrations").glob("*.sql")).write_text(";--> statement-breakpoint\n".join(statements))
        kit("migrate")

    generate("")
    custom("INSERT INTO org(price) VALUES(1900)", "INSERT INTO user(price) VALUES(1)", "INSERT INTO post VALUES(1, 1)")
    name = loaded(o, folder)
    generate('check(name + "_price", sql`price > 0`)')
    custom(STEPS[3])
    hand_over(o, name, folder, "drizzle", local_content(folder))


if __name__ == "__main__":
    parser = cases.arguments(__doc__)
    parser.add_argument("--work", default=os.path.join(cases.ROOT, "build", "migration-handover"), type=os.path.abspath)
    sys.exit(cases.main([goose, dbmate, drizzle], cases.Case, parser.parse_args(),
                        lambda test: languages.missing(languages.goose if test is goose else languages.drizzle)))
