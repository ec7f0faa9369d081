#!/usr/bin/env python3
"""goose and golang-migrate rebuild a parent table through libSQL's Go client, and the child rows survive. The programs are those of
docs/languages.md. Packages are kept in --work."""

import os
import shutil
import sys

sys.path.insert(0, os.path.join(os.path.dirname(os.path.abspath(__file__)), ".."))
import cases
import guide_form
import named_form
from access.harness import Caller
from client_libraries import languages
from client_libraries.clients import run
from proxying.hrana_case import Case
from session.safeguards import is_intact, session_path, shop

REBUILD = """PRAGMA foreign_keys = off;
CREATE TABLE IF NOT EXISTS new(id INTEGER PRIMARY KEY, name, city);
INSERT OR IGNORE INTO new(id, name) SELECT * FROM cascading;
DROP TABLE cascading;
ALTER TABLE new RENAME TO cascading;
PRAGMA foreign_keys = on;
"""
GOOSE_FILE = "1_rebuild.sql", "-- +goose NO TRANSACTION\n-- +goose Up\n" + REBUILD
POOLED_GOOSE = """package main

import (
	"database/sql"
	"log"
	"os"

	"github.com/pressly/goose/v3"
	_ "github.com/tursodatabase/libsql-client-go/libsql"
)

func main() {
	db, err := sql.Open("libsql", os.Args[1]+"?authToken="+os.Getenv("DATABASE_TOKEN"))
	if err == nil {
		err = goose.SetDialect("turso")
	}
	if err == nil {
		err = goose.Up(db, "migrations")
	}
	if err != nil {
		log.Fatal(err)
	}
}
"""


def documented(title):
    """The page's program, with the URL as its argument."""
    return languages.example(title).replace('"http://%s/' % languages.DOCUMENTED, 'os.Args[1]+"')


def compiled(c, prepare, name, code, migration):
    """Returns a function that runs the program on a Caller's URL, and returns its error; None if it succeeds."""
    folder = os.path.join(c.args.work, prepare.__name__)
    prepare(folder)
    shutil.rmtree(os.path.join(folder, "migrations"))
    languages.write(folder, "migrations/" + migration[0], migration[1])
    languages.write(folder, "main.go", code)
    run(["go", "build", "-o", name, "main.go"], folder)

    def migrate(who, url):
        done = languages.finished(["./" + name, url], folder, who.node)
        return (done.stdout or "failed") if done.returncode != 0 else None
    return migrate


def expect_rebuilt(c, who, error, where):
    c.check(error is None and is_intact(who) and who.rows("SELECT count(city) FROM cascading") == [(0,)], "%s: %s" % (where, error))


def targets(c):
    """Yields a description, a Caller and a URL, each for a new database."""
    nodes = list(c.started(3))
    if guide_form.is_on():
        yield "the guide's setup", shop(Caller(nodes[0]), named_form.NAME), guide_form.url(nodes[0]) + "/"
        return
    with languages.Balancer(nodes) as balancer:
        addresses = {"node": nodes[0].address(), "proxy": c.front(nodes).address(), "balancer": "127.0.0.1:%d" % balancer.server_port}
        for name, address in addresses.items():
            yield name, shop(Caller(nodes[0]), name), "http://%s/databases/%s/" % (address, name)
        balancer.shutdown()


def goose_with_a_pool_is_refused(c):
    pooled = compiled(c, languages.goose, "pooled", POOLED_GOOSE, GOOSE_FILE)
    provider = compiled(c, languages.goose, "provider", documented("goose"), GOOSE_FILE)
    for where, who, url in targets(c):
        if where == "balancer":     # goose creates this table in a transaction, which needs one node
            who.sql("CREATE TABLE goose_db_version(id INTEGER PRIMARY KEY, version_id, is_applied, tstamp TIMESTAMP)",
                    "INSERT INTO goose_db_version VALUES(1, 0, 1, datetime('now'))")
        error = pooled(who, url)
        c.check("drop and replace it in one transaction" in (error or "") and is_intact(who), "%s: %s" % (where, error))
        if where == "node":
            expect_rebuilt(c, who, pooled(who, "http://%s%s/" % (who.node.address(), session_path(who))), "then at a session URL")
        else:
            expect_rebuilt(c, who, provider(who, url), where + ", then with a provider")


def golang_migrate_keeps_the_pragma(c):
    migrate = compiled(c, languages.golang_migrate, "migrate", documented("golang-migrate"), ("1_rebuild.up.sql", REBUILD))
    for where, who, url in targets(c):
        if where != "balancer":     # its own transactions need one node
            expect_rebuilt(c, who, migrate(who, url), where)
            who.sql("DELETE FROM cascading WHERE id = 1")
            c.check(not is_intact(who), where + ": cascades work afterwards")


def main():
    parser = cases.arguments(__doc__)
    parser.add_argument("--work", default=os.path.join(cases.ROOT, "build", "go-migrations"))
    args = parser.parse_args()
    args.work = os.path.abspath(args.work)
    return cases.main(guide_form.also_plain(goose_with_a_pool_is_refused, golang_migrate_keeps_the_pragma), Case, args, languages.missing)


if __name__ == "__main__":
    sys.exit(main())
