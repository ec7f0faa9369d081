#!/usr/bin/env python3
"""rqctl migrate: each tool's directory, what it reports instead of skipping, and the histories that it adopts."""

import hashlib
import json
import os
import shlex
import sys
import zlib

sys.path.insert(0, os.path.join(os.path.dirname(os.path.abspath(__file__)), ".."))
import cases
from cli.migrate import FAMILY, REBUILD, Operator

LOG = "CREATE TABLE IF NOT EXISTS log(v);"
BREAK = "--> statement-breakpoint\n"
OWN_TABLE = "CREATE TABLE rq_migrations(id INTEGER PRIMARY KEY, version TEXT NOT NULL, name TEXT NOT NULL, sha256 TEXT NOT NULL, applied_at TEXT NOT NULL)"


def logs(value):
    return f"{LOG} INSERT INTO log VALUES('{value}');\n"


def files_that_log(*names, prefix=""):
    """Each logs its position among the names."""
    return {name: prefix + logs(position) for position, name in enumerate(names, 1)}


def journal(*tags):
    return {"meta/_journal.json": json.dumps({"entries": [{"tag": tag, "when": 1000 * position} for position, tag in enumerate(tags, 1)]})}


class Project:
    """A directory and a database, which its owner migrates."""

    def __init__(self, o, files, *statements):
        self.o, self.name = o, o.create(None, *statements)
        self.change(files)

    def change(self, files):
        self.files = files
        self.path = self.o.directory({"it's db/" + name: text for name, text in files.items()}) + "/it's db"
        return self

    def add(self, files):
        return self.change({**self.files, **files})

    def rqctl(self, status, *words):
        process = self.o.start("rqctl", *words, owner=self.name)
        out, err = process.communicate()
        self.o.c.check(process.returncode == status, f"{words} exits with {process.returncode} for {list(self.files)}: {err}{out}")
        return err + out

    def run(self, *words, status=0, says=(), log=None):
        said = self.rqctl(status, "migrate", self.path, "--database", self.name, *words)
        for text in [says] if isinstance(says, str) else says:
            self.o.c.check(text in said, f"{list(self.files)} {words}: {text!r} is not in {said}")
        if log is not None:
            exists = self.o.values(self.name, "SELECT 1 FROM sqlite_schema WHERE name = 'log'")
            found = " ".join(self.o.values(self.name, "SELECT v FROM log")) if exists else ""
            self.o.c.check(found == log, f"{list(self.files)} {words}: the log has {found!r}, expected {log!r}: {said}")
        return said

    def follow(self, said):
        """Runs the command with which a message ends."""
        command = next(line for line in said.splitlines() if "rqctl migrate" in line).split("rqctl ")[-1]
        return self.rqctl(0, *shlex.split(command))


def directories_of_tools(c):
    o = Operator(c)
    insert = "INSERT INTO log VALUES('{}')".format
    for tool, files, log in [
            ("drizzle", {**files_that_log("0001_b.sql", "0001_a.sql", "0000_c.sql", "plain.sql"), **journal("0001_b", "0001_a", "0000_c", "plain")}, "1 2 3 4"),
            ("drizzle", {"0000_a.sql": f"{LOG}{BREAK}{insert(1)}{BREAK}{insert(2)} {BREAK.strip()} {insert(3)}"}, "1 2 3"),
            ("drizzle", {**files_that_log("20260110093000_a/migration.sql", "20260215_b/migration.sql"), "20260215_b/snapshot.json": "{}"}, "1 2"),
            ("prisma", files_that_log(*(name + "/migration.sql" for name in ("0_init", "20260110_a", "20260110_B", "20260110093000_c", "20260215_d"))), "1 2 3 4 5"),
            ("prisma", {**files_that_log("10_a/migration.sql", "9_b/migration.sql"), "migration_lock.toml": ""}, "1 2"),
            ("diesel", {**files_that_log("20170929203228_a/up.sql", "2019-08-08-042731_b/up.sql"), "20170929203228_a/down.sql": logs("x")}, "1 2"),
            ("flyway", files_that_log("V1__a.sql", "2.x/deep/V1_2__b.sql", "V1.10__c.sql", "z/R__a.sql", "R__b.sql"), "1 2 3 4 5"),
            ("flyway", files_that_log("V1__a.sql", "V2__b.sql", "B2__all.sql", "V3__c.sql"), "3 4"),
            ("goose", {"1_a.sql": "-- +goose Up\n" + "".join(f"-- +goose StatementBegin\n{sql}\n-- +goose StatementEnd\n" for sql in (LOG, insert(1), insert(2))) +
                                  "-- +goose Down\nit's not SQL"}, "1 2"),
            ("dbmate", {"20260110093000_a.sql": f"-- migrate:up\n{LOG}{insert(1)}\n-- migrate:down\n{logs('x')}-- migrate:up\n{insert(2)}\n-- migrate:down\n",
                        "20260215_b.sql": "-- migrate:up\n" + logs(3)}, "1 2 3"),
            ("atlas", {"1_a.sql": f"-- atlas:txtar\n\n-- down.sql --\n{logs('x')}-- migration.sql --\n{logs(1)}-- checks.sql --\nSELECT 1;\n",
                       "2_b.sql": f"-- atlas:delimiter \\n\\n\n\n{insert(2)}\n\n{insert(3)}"}, "1 2 3"),
            ("atlas", {**files_that_log("1_a.sql", "2_b.sql", "3_c.sql"), "2_b.sql": "-- atlas:checkpoint\n\n" + logs(2), "atlas.sum": ""}, "2 3"),
            ("wrangler", files_that_log("0001_a.sql", "0002_b.sql", "0002_c.sql", "10_d.sql", prefix="-- Migration number: 0001\n"), "1 2 3 4"),
            ("wrangler", {**files_that_log("0002_b.sql", "0002_c.sql"), "../wrangler.toml": "[[d1_databases]]"}, "1 2"),
            ("sqlx", {"1_a.sql": f"COMMIT; PRAGMA foreign_keys=OFF; BEGIN; {logs(1)} COMMIT; BEGIN;", "../Cargo.toml": 'sqlx = "0.8"'}, "1"),
            ("golang-migrate", {**files_that_log("9_a.up.sql", "10_b.up..sql"), "9_a.down.sql": logs("x")}, "1 2")]:
        p = Project(o, files)
        said = p.run(says=[f"Convention: {tool} ", f"(database: {p.name})"], log=log)
        c.check("Warning" not in said, f"{list(files)}: {said}")
        p.run("--convention", tool, says="Applied 0 ", log=log)
    p = Project(o, files_that_log("9_a/up.sql", "10_b/up.sql"))
    c.check("Convention" not in p.run(says="pass --convention diesel", log="1 2"), "short numbers speak against a tool that sorts text")
    Project(o, p.files).run("--convention", "diesel", log="2 1")
    p.run("--convention", "rails", status=1, says="choose one of drizzle, prisma,")
    said = Project(o, files_that_log("1_a.up.sql")).run("--json")
    c.check({"convention": "golang-migrate"} in [json.loads(line) for line in said.splitlines()], said)


def drizzle_keeps_foreign_keys_off(c):
    o = Operator(c)
    files = {"0_a.sql": FAMILY.format("CASCADE"), "1_b.sql": f"PRAGMA foreign_keys=OFF;{BREAK}PRAGMA foreign_keys=ON;{BREAK}{REBUILD}"}
    p = Project(o, files)
    p.run()
    c.check(o.values(p.name, "SELECT p FROM child") == [1, 2], "the second rebuild keeps the children")
    p.add({"2_c.sql": "DELETE FROM parent WHERE id = 2"}).run()
    c.check(o.values(p.name, "SELECT p FROM child") == [1], "the next file enforces foreign keys")
    Project(o, files).run("--convention", "wrangler")
    p = Project(o, {**files, "1_b.sql": REBUILD})
    p.run()
    c.check(o.values(p.name, "SELECT p FROM child") == [1, 2], "so does a rebuild with foreign keys on")
    p.add({"2_c.sql": "DELETE FROM parent"}).run("--no-foreign-keys")
    c.check(o.values(p.name, "SELECT p FROM child") == [1, 2], "--no-foreign-keys keeps the children")


def placeholders_checks_and_repeats(c):
    o = Operator(c)
    p = Project(o, {"V1__a.sql": "-- ${unused}\n" + logs("${a-b}$5") + "INSERT INTO ${table} VALUES('x')"})
    p.run(status=1, says="V1__a.sql:2: the placeholder a-b has no value", log="")
    p.run("--placeholder", "a-b=c=d", "--placeholder", "table=log", log="c=d$5 x")
    p.run(says="Applied 0 ")
    p.add({"R__v.sql": logs("r")}).run(log="c=d$5 x r")
    p.add({"R__v.sql": logs("s"), "V2__b.sql": logs(2)}).run(says="at version 2.", log="c=d$5 x r 2 s")
    p.add({"R__v.sql": logs("r"), "B2__all.sql": logs("b")}).run(log="c=d$5 x r 2 s r")
    p.run(says="Applied 0 ")
    Project(o, {"V1__a.sql": logs("${a}")}).run("--convention", "plain", log="${a}")
    os.environ["RQ_TEST_REGION"] = "eu"
    p = Project(o, {"1_a.sql": "-- +goose Up\n-- +goose ENVSUB ON\n" + logs("$RQ_TEST_REGION,${RQ_TEST_UNSET:-d},${RQ_TEST_GIVEN},$$,\\$x,$.a") +
                               "-- +goose ENVSUB OFF\n" + logs("${x}")})
    p.run(status=1, says="RQ_TEST_GIVEN has no value")
    p.run("--placeholder", "RQ_TEST_GIVEN=g", log="eu,d,g,$,$x,$.a ${x}")
    p = Project(o, {"1_a.sql": logs(1), "2_b.sql": "-- atlas:txtar\n-- migration.sql --\nDELETE FROM log;\n-- checks.sql --\nSELECT 1;\nSELECT count(*) = 0 FROM log;"})
    p.run(status=1, says="2_b.sql:6: this check is not true", log="1")


def nothing_is_silent(c):
    o = Operator(c)
    first = files_that_log("1_a.sql")
    for name in ("2_b.slq", "2_b", "2_b.kt", "2_b.sql.tmpl", "schema.sql", "old/2_b.sql", "init/migration.sql"):
        Project(o, {**first, name: logs("x")}).run(says=f"Warning: {name} is ignored", log="1")
    Project(o, {**files_that_log("0_a.sql", "1_b.sql"), **journal("0_a")}).run(says="1_b.sql is ignored: meta/_journal.json does not list it", log="1")
    Project(o, {**first, **journal("1_a", "2_b")}).run(status=1, says="2_b.sql: the journal lists this file", log="")
    Project(o, {**first, "meta/_journal.json": "<<<<<<< HEAD"}).run(status=1, says="Repair it", log="")
    p = Project(o, files_that_log("1_a.sql", "seed.sql", prefix="-- Migration number: 1\n"))
    p.run(says="seed.sql is ignored", log="1")
    p.run("--convention", "wrangler", log="1 2")
    p = Project(o, {**first, "2_b.sql": "-- later\n"})
    p.run(says="2_b.sql is empty")
    c.check("Warning" not in p.run(), "an applied file gets no more warnings")
    p.add({"3_c.sql": ""}).run(says="3_c.sql is empty")
    p.add({"3_c.sql": logs(3)}).run(status=1, says="It was empty then")

    for up, down in (("UP:", "DOWN:"), ("==== UP ====", "==== DOWN ===="), ("+micrate Up", "+micrate Down")):
        Project(o, {"1.sql": f"-- {up}\n{logs(1)}-- {down}\nDROP TABLE log;"}).run(log="1")
    for comment in ("-- Rollback", "/* DOWN */", "-- down.sql --", "-- To revert:", "--- Undo migration ---", "-- +goose Dwon", "-- Teardown",
                    "-- Down (run manually)", "SELECT 1; -- migrate:down"):
        p = Project(o, {"1.sql": f"{logs(1)}{comment}\nDROP TABLE log;{logs(2)}"})
        p.run("--convention", "plain", status=1, says="1.sql:2: this comment may begin a down section", log="")
        p.run("--convention", "plain", "--allow", "1.sql", says="1.sql:2: this comment looks like", log="2")
    Project(o, {"1.sql": f"{logs(1)}-- Rollback: not possible\n{logs(2)}"}).run(says="1.sql:2: this comment looks like", log="1 2")
    Project(o, {"1.sql": f"-- Revert\nDROP TABLE IF EXISTS old;{logs(1)}-- Down\n-- DROP TABLE log;"}).run(log="1")

    Project(o, {"1.sql": f"{logs(1)}-- CR\r{logs(2)}"}).run(status=1, says="1.sql:2: its lines end in CR", log="")
    Project(o, {"1_a.sql": f"{logs(1)}-- +goose Up\n{logs(2)}"}).run(says="1_a.sql:2: the SQL before this comment runs too")
    Project(o, {**first, "2_b.down.sql": ""}).run(says="there is no 2_b.up.sql")
    Project(o, {**first, "2_b.down.sqlite.sql": "DELETE FROM log"}).run(status=1, says="may revert", log="")
    Project(o, files_that_log("1_a.up.sql", "1_b.up.sql")).run("--allow", "1_b.up.sql", log="1 2")
    Project(o, {**files_that_log("1_a.sql", "2_b.sql", prefix="-- +goose Up\n"), "3_c.sql": ""}).run(says="Convention: goose")
    p = Project(o, files_that_log("V1__a.sql", "V2__b.sql", "V3_c.sql"))
    p.run("--placeholder", "a=b", status=1, says=["flyway, which would not run V3_c.sql", "has no placeholders"], log="")

    p = Project(o, {**files_that_log("V1__a.sql", "V3__c.sql"), "V2__b.kt": ""})
    p.run(status=1, says="--skip V2__b.kt", log="")
    p.run("--skip", "*.go", status=1, says="no migration has this name", log="")
    p.run("--skip", "*.kt", says=["V2__b.kt is recorded without running", "Applied 2 "], log="1 2")
    p.add({"V2__b.kt": "refactored"}).run(says="1 at version 3.", log="1 2")
    Project(o, {"1.sql": logs(1) + "VACUUM;"}).run("--allow", "1.sql", log="1")
    p = Project(o, {"1.sql": FAMILY.format("NO ACTION") + "CREATE VIEW v AS SELECT id FROM parent",
                    "2.sql": "PRAGMA foreign_keys=OFF; ALTER TABLE parent RENAME TO old; CREATE TABLE parent(id PRIMARY KEY); DROP TABLE old"})
    p.run(status=1, says="--allow 2.sql")
    for words in (["--dry-run"], []):
        p.run("--allow", "2.sql", *words, says="the view v still names the dropped table old")


def late_files(c):
    o = Operator(c)
    for pattern, is_applied in (("{}_a/migration.sql", True), ("{}_a/up.sql", True), ("V{}__a.sql", False), ("{}_a.up.sql", False), ("{}.sql", False)):
        p = Project(o, files_that_log(pattern.format(1), pattern.format(3)))
        p.run()
        p.add({pattern.format(2): logs("late")})
        if not is_applied:
            p.run(status=1, says="--out-of-order", log="1 2")
        p.run(*["--out-of-order"] * (not is_applied), says="runs out of order", log="1 2 late")
        p.run(says="1 at version 3.", log="1 2 late")
    p = Project(o, {**files_that_log("1_a.sql"), **journal("1_a")})
    p.run()
    p.add({"1_b.sql": logs(2), **journal("1_b", "1_a")}).run(status=1, says="--out-of-order", log="1")


def migrated_by_version_0_6(c):
    """Its rows are in numeric order, and include files that the tool would not run."""
    o = Operator(c)

    def project(files, **versions):
        rows = [f"INSERT INTO rq_migrations VALUES(NULL, '{version}', '{name}', '{hashlib.sha256(files[name].encode()).hexdigest()}', '')"
                for name, version in versions.items()]
        return Project(o, files, OWN_TABLE, *rows)

    old, new = "20170929203228_a/up.sql", "2019-08-08-042731_b/up.sql"
    p = project(files_that_log(old, new, "2020-01-01-000000_c/up.sql"), **{new: "2019.8.8.42731", old: "20170929203228"})
    p.run(says="Applied 1 ", log="3")
    project(files_that_log(old, new), **{new: "2019.8.8.42731"}).run(says="out of order", log="1")
    project({**files_that_log("1_a.sql", "10_b.sql", "2_c.sql"), "atlas.sum": ""}, **{"1_a.sql": "1", "2_c.sql": "2"}).run(log="2")
    project({**files_that_log("0_a.sql", "1_b.sql", "2_c.sql"), **journal("0_a", "2_c")}, **{"0_a.sql": "0", "1_b.sql": "1"}).run(log="3")
    p = project({**files_that_log("V1__a.sql", "x/V2__b.sql", "V3__c.sql", "V4__d.sql"), "V1__a.sql": logs("${a}")}, **{"V1__a.sql": "1", "V3__c.sql": "3"})
    p.run(says=["x/V2__b.sql is not applied", "1 pending"], log="4")
    p.run("--out-of-order", says="1 at version 4.", log="4 2")


def table(name, columns, *rows):
    return [f"CREATE TABLE {name}({columns})", *(f"INSERT INTO {name} VALUES({row})" for row in rows)]


def flyway(*rows):
    return table("flyway_schema_history", "installed_rank, version, description, type, checksum, success",
                 *(f"{rank}, {row}" for rank, row in enumerate(rows)))


def histories_of_tools(c):
    """Each history has the first two files."""
    o = Operator(c)
    flat, nested = files_that_log("01_a.sql", "02_b.sql", "03_c.sql"), files_that_log(*(f"2026010100000{n}_a/migration.sql" for n in (1, 2, 3)))
    checksum = int.from_bytes(zlib.crc32(logs("r").strip().encode()).to_bytes(4, "big"), "big", signed=True)
    for files, history in [
            (flat, table("d1_migrations", "id, name", "1, '01_a.sql'", "2, '02_b.sql'")),
            (nested, table("d1_migrations", "id, name", *(f"1, '{name}'" for name in list(nested)[:2]))),
            ({**flat, **journal("01_a", "02_b", "03_c")}, table("__drizzle_migrations", "id, hash, created_at", "1, 'edited', 1000", "2, 'edited', 2000")),
            (nested, table("__drizzle_migrations", "id, hash, created_at", "1, 'edited', 1767225601000", f"2, '{hashlib.sha256(logs(2).encode()).hexdigest()}', 0")),
            (nested, table("_prisma_migrations", "migration_name, finished_at, rolled_back_at, checksum", "'20260101000001_a', 1, NULL, ''",
                           "'20260101000002_a', 1, NULL, ''", "'20260101000003_a', NULL, 1, ''")),
            (flat, table("goose_db_version", "id, version_id, is_applied", "1, 0, 1", "2, 1, 1", "3, 2, 1", "4, 3, 1", "5, 3, 0")),
            (flat, table("schema_migrations", "version", "'01'", "'02'")),
            (flat, table("schema_migrations", "version, dirty", "2, 0")),
            (flat, table("_sqlx_migrations", "version, success, checksum", "1, 1, x''", "2, 1, x''")),
            (flat, table("atlas_schema_revisions", "version, type, applied, total", "'02', 1, 0, 0", "'.atlas_cloud_identifier', 2, 0, 0")),
            (files_that_log(*(f"2026-01-0{n}-000000_a/up.sql" for n in (1, 2, 3))), table("__diesel_schema_migrations", "version", "'20260101000000'", "'20260102000000'")),
            ({**files_that_log("V1__a.sql", "V1_5__b.sql", "V3__c.sql"), "R__v.sql": logs("r")},
             flyway("'1.2', '', 'BASELINE', NULL, 1", "'1.5', 'b', 'SQL', 1, 1", "'2', 'java', 'JDBC', NULL, 1", "'3', 'c', 'SQL', 1, 1", "'3', 'c', 'UNDO_SQL', 1, 1",
                    f"NULL, 'v', 'SQL', {checksum}, 1"))]:
        p = Project(o, files, LOG, *history)
        c.check('"pending":1,' in p.run("--status", "--json"), f"the status with {history}")
        p.run("--dry-run", says="would apply 1 ", log="")
        c.check(o.values(p.name, "SELECT name FROM sqlite_schema WHERE name = 'rq_migrations'") == [], "nothing is recorded yet")
        p.run(says=["as applied", "Applied 1 "], log="3")
        c.check("Warning" not in p.run(says="Applied 0 ", log="3"), f"the second run with {history}")


def doubtful_histories(c):
    o = Operator(c)
    files = files_that_log("1_a.sql", "2_b.sql", "3_c.sql")
    for history, message in [(table("schema_migrations", "version, dirty", "3, 1"), "migration 3 has failed"),
                             (table("_sqlx_migrations", "version, success, checksum", "1, 1, x''", "2, 1, x''", "3, 0, x''"), "migration 3 has failed"),
                             (table("d1_migrations", "name", "'0_squashed.sql'", "'1_a.sql'", "'2_b.sql'"), "0_squashed.sql, which the directory lacks"),
                             (table("schema_migrations", "version, applied_at", "2, 0"), "1_a.sql: schema_migrations lacks this file"),
                             (table("schema_migrations", "version", 1) + table("d1_migrations", "name", "'1_a.sql'", "'2_b.sql'"), "both ")]:
        p = Project(o, files, LOG, *history)
        p.follow(p.run(status=1, says=message, log=""))
        p.run(log="3")
    Project(o, files, LOG, *table("d1_migrations", "name", "'2_b.sql'")).run("--out-of-order", log="1 3")
    sums = [f"{n}, {int(n != 2)}, x'{hashlib.sha384(logs(n).encode()).hexdigest()}'" for n in (1, 2, 3)]
    p = Project(o, files, LOG, *table("_sqlx_migrations", "version, success, checksum", *sums))
    c.check("--baseline" not in p.run(status=1, says="delete that row"), "no baseline covers the failed file")
    o.admin.within(p.name).sql("DELETE FROM _sqlx_migrations WHERE version = 2")
    p.add({"3_c.sql": logs("edited")}).run("--out-of-order", says=["3_c.sql has changed since", "(changed files: 1)"], log="2")
    Project(o, files, LOG, *table("schema_migrations", "version", 1)).run("--baseline", "2", says="schema_migrations does not list 2_b.sql")
    Project(o, files, LOG, *table("_sqlx_migrations", "version, success", "1, 1")).run("--baseline", "1", says="Recorded 1 ")
    p = Project(o, files, LOG, *table("goose_db_version", "id, version_id, is_applied", "1, 1, 1", "2, 7, 1"))
    p.run("--baseline", "none")
    p.run(log="1 2 3")

    p = Project(o, files, LOG)
    for words in (["--dry-run"], []):
        said = p.run(*words)
        c.check(0 <= said.find("has tables but no migration history") < said.find("3 migrations"), said)
    o.admin.within(p.name).sql("DELETE FROM rq_migrations")
    p.run("--dry-run", says="has tables but no migration history")

    p = Project(o, files_that_log("1_a.sql"), LOG, *table("d1_migrations", "name", "'1_a.sql'"))
    p.run()
    o.admin.within(p.name).sql("INSERT INTO d1_migrations VALUES('2_b.sql')")
    p.change(files).run(says="lists 1 file as applied", log="3")


def baselines(c):
    o = Operator(c)
    old = {"1_a.sql": "VACUUM", "2_b.go": "", "2_c.sql": "SELECT 1".encode("utf-16"), "2_d.sql": "-- Down\nDROP TABLE log"}
    p = Project(o, {**old, "3_e.sql": logs(3)}, LOG)
    p.run("--baseline", "2", says="Recorded 4 ", log="")
    p.run(log="3")
    p = Project(o, files_that_log("20260110093000_a/migration.sql", "20260215_b/migration.sql"), LOG)
    p.run("--baseline", "20260110093000_a", says="Recorded 1 ")
    p.run(log="2")

    files = {**files_that_log("1_a.sql", "2_b.sql", "3_c.sql"), "2_b.sql": "CREATE TABLE t(v)"}
    p = Project(o, files, "CREATE TABLE t(v)")
    p.run(status=1, says="already exists", log="1")
    p.run("--baseline", "2", says="Recorded 1 ")
    p.run(log="1 3")
    behind = Project(o, files_that_log("1_a.sql"))
    behind.run()
    said = behind.change(files).run("--baseline", "2", says=["Recorded 0 ", "nothing is recorded"])
    c.check("Recorded 1 " in behind.follow(said), "--force extends the history")
    behind.run("--force", status=2, says="only with --baseline")
    behind.run("--stat", "--sk", "--pl=plot.svg", says="1 pending")     # abbreviations of version 0.6


if __name__ == "__main__":
    sys.exit(cases.main([directories_of_tools, drizzle_keeps_foreign_keys_off, placeholders_checks_and_repeats, nothing_is_silent, late_files,
                         migrated_by_version_0_6, histories_of_tools, doubtful_histories, baselines], cases.Case, cases.arguments(__doc__).parse_args()))
