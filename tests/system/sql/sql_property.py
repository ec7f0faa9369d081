#!/usr/bin/env python3
"""Is it SQLite? Random schemas, statements and migrations (sql_random.py) run on a node and on plain SQLite of the same
version (plain_sqlite.c): each answer and, after each seed, the whole content must be the same. Odd seeds have foreign keys.
"""

import argparse
import json
import os
import random
import sqlite3
import subprocess
import sys
import tempfile
import time

HERE = os.path.dirname(os.path.abspath(__file__))
sys.path.insert(0, os.path.join(HERE, ".."))
from rqnode import HttpFailure, Node, NodeError, Tally, exit_on_sigterm
from sql import dropped_parents
from sql.sql_random import Script, Table

ROOT = os.path.join(HERE, "../../..")
REQUESTS = 60           # of one seed
ROWID_MAX = 2 ** 63 - 1     # behind it SQLite gives new rows ids at random, up to half of it
SCHEMA = "SELECT type, name, tbl_name, sql FROM sqlite_schema WHERE name NOT LIKE 'sqlite_stat%' ORDER BY type, name"
WRITES = ("INSERT", "REPLACE", "UPDATE", "DELETE", "ALTER")
ORPHANS = "FOREIGN KEY constraint failed"
UNFORESEEN = ("cannot store ", "datatype mismatch", ORPHANS, "error in ")


class RandomIds(Exception):
    """SQLite draws the ids of new rows by now, and so does the node: the seed can't go on, and isn't wrong."""


class Answer:
    """What one text of SQL came to in plain SQLite."""

    def __init__(self):
        self.error = self.columns = None
        self.rows = []
        self.changes = self.last_id = 0
        self.open = False       # a transaction is
        self.drew = False       # a new row got its id at random

    def shown(self):
        return self.error or (self.rows if self.columns is not None else (self.changes, self.last_id))


def value_of(text):
    kind, rest = text[0], text[1:]
    if kind == "n":
        return None
    if kind == "i":
        return int(rest)
    if kind == "r":
        return float.fromhex(rest)
    try:
        return bytes.fromhex(rest) if kind == "b" else bytes.fromhex(rest).decode()
    except UnicodeDecodeError:
        return bytes.fromhex(rest)


class Plain:
    def __init__(self, program, *options):
        self.foreign_keys = "ON" if "fk" in options else "OFF"
        self.dropped = []
        self.process = subprocess.Popen([program, *options], stdin=subprocess.PIPE, stdout=subprocess.PIPE)

    def run(self, sql):
        self.process.stdin.write(sql.encode() + b"\0")
        self.process.stdin.flush()
        answer = Answer()
        for line in self.process.stdout:
            kind, rest = line[:1], line[2:-1].decode("utf-8", "replace")
            if kind == b".":
                return answer
            if kind == b"S":
                answer.columns, answer.rows = None, []
            elif kind == b"N":
                answer.columns = [bytes.fromhex(name).decode() for name in rest.split("\t")]
            elif kind == b"R":
                answer.rows.append([value_of(value) for value in rest.split("\t")])
            elif kind == b"D":
                answer.drew = True
            elif kind == b"E":
                answer.error = rest
            elif kind == b"C":
                changes, last_id, is_open = map(int, rest.split())
                answer.changes, answer.last_id, answer.open = changes, last_id, is_open != 0
        raise NodeError("plain SQLite has ended by %r" % sql)

    def run_in_transaction(self, sql):
        """SQLite may have no journal to undo a statement that fails with an UNFORESEEN error. A node undoes it."""
        self.run("SAVEPOINT statement")
        answer = self.run(sql)
        if answer.open:
            if (answer.error or "").startswith(UNFORESEEN):
                self.run("ROLLBACK TO statement")
            self.run("RELEASE statement")
        return answer

    def rows(self, sql):
        answer = self.run(sql)
        return None if answer.error else answer.rows

    def step(self, sql, in_transaction):
        """DROP TABLE runs no foreign key action, and its commit checks the children."""
        notes = self.dropped if in_transaction else []
        if sql.startswith(("COMMIT", "END")) and dropped_parents.refuses(self.rows, notes):
            return self.refused()
        checks = sql.startswith(("DROP TABLE", "ALTER TABLE")) and self.rows("PRAGMA foreign_keys") == [[1]]
        after = dropped_parents.notes_for(self.rows, notes, sql) if checks else notes
        if checks and sql.startswith("DROP"):
            self.run("SAVEPOINT dropping")
            self.run(".0")
            answer = self.run(sql)
            self.run(".1")
            if not in_transaction and dropped_parents.refuses(self.rows, after):
                return self.refused()
            answer.open = self.run("RELEASE dropping").open
        else:
            answer = self.run_in_transaction(sql) if in_transaction and sql.startswith(WRITES) else self.run(sql)
        self.dropped = notes if answer.error else after
        return answer

    def refused(self):
        answer = self.run("ROLLBACK")
        answer.error = ORPHANS
        return answer

    def request(self, statements, whole):
        """As a node does it: without `whole` each stands for itself, and what is left open is rolled back."""
        answers, self.dropped = [], []
        if whole:
            self.run("BEGIN")
        for sql in statements:
            answers.append(self.step(sql, answers[-1].open if answers else whole))
            if whole and answers[-1].error:
                break
        if whole and not answers[-1].error and self.step("COMMIT", True).open or whole and answers[-1].error or answers[-1].open and not whole:
            self.run("ROLLBACK")
        # Plans rest on statistics as they were when the schema was read. A node's readers read it anew: so does this.
        self.run("PRAGMA writable_schema = RESET; PRAGMA foreign_keys = %s" % self.foreign_keys)     # which holds for a request
        return answers

    def end(self):
        self.process.stdin.close()
        self.process.stdout.close()
        return self.process.wait(10)


def same_value(mine, theirs):
    """Is `theirs` how the node shows the value in JSON (docs/http-api.md)? What is exactly there, content() asks."""
    if isinstance(mine, float):
        return theirs == json.dumps(mine) if mine in (float("inf"), float("-inf")) else isinstance(theirs, (int, float)) and float(theirs) == mine
    if isinstance(mine, bytes):
        return mine == (bytes(theirs) if isinstance(theirs, list) else isinstance(theirs, str) and theirs.encode())
    return type(mine) is type(theirs) and mine == theirs


def difference(mine, theirs):
    """None, or in a word what differs."""
    if mine.error is not None or "error" in theirs:
        said = theirs.get("error", "")
        return None if mine.error == (said.partition(": ")[0] if mine.error == ORPHANS else said) else "error"
    if mine.columns is None:
        return None if theirs.get("rows_affected", 0) in (0, mine.changes) else "rows_affected"
    if not mine.rows and "columns" not in theirs:
        return None     # ALTER TABLE looks for rows that break a constraint, and SQLite shows that query's column
    if theirs.get("columns") != mine.columns:
        return "columns"
    rows = theirs.get("values", [])
    same = len(rows) == len(mine.rows) and all(same_value(a, b) for row, other in zip(mine.rows, rows) for a, b in zip(row, other))
    return None if same else "rows"


class Run:
    """One seed."""

    def __init__(self, node, program, empty, seed, verbose, foreign_keys):
        self.empty = empty
        self.client = node.client(60.0)
        self.plain = Plain(program, *["fk"] * foreign_keys)
        self.script = Script(random.Random(seed), foreign_keys)
        self.seed, self.verbose = seed, verbose
        self.statements = self.errors = 0

    def ask(self, statements, whole=False):
        target = "/db/request?blob_array" + ("&transaction" if whole else "&transaction=false")
        response = self.client.request("POST", target, json.dumps(statements), {"Content-Type": "application/json"})
        if response.status != 200:
            raise NodeError("%s %r" % (response.status, response.body[:500]))
        return json.loads(response.body.decode("utf-8", "replace"))

    def draws_ids(self):
        tables = [table for table in self.script.tables if table.kind == "table"]
        return any(self.plain.run('SELECT 1 FROM "%s" WHERE rowid = %d' % (table.name.replace('"', '""'), ROWID_MAX)).rows for table in tables)

    def compare(self, statements, whole=False):
        """None, or a text that says what isn't the same."""
        if self.verbose:
            print(json.dumps({"whole": whole, "sql": statements}), flush=True)
        expected = self.plain.request(statements, whole)
        answer = self.ask(statements, whole)
        results = answer.get("results", [])
        self.statements += len(expected)
        self.errors += sum(e.error is not None for e in expected)
        for i, mine in enumerate(expected):
            theirs = results[i] if i < len(results) else {"error": answer.get("error", "no result")}
            if mine.drew:
                raise RandomIds
            what = difference(mine, theirs)
            if what and self.draws_ids():       # a constraint may have refused the id that one of them drew
                raise RandomIds
            if what:
                return "%s of\n  %s\n  SQLite: %.600s\n  node:   %.600s" % (what, statements[i], mine.shown(), json.dumps(theirs, ensure_ascii=False))
        return None

    def learn(self):
        """What there is now, for the next request."""
        tables = []
        for kind, name in self.plain.run("SELECT type, name FROM sqlite_schema WHERE type IN ('table', 'view') AND name NOT LIKE 'sqlite_%'").rows:
            columns = self.plain.run("SELECT name FROM pragma_table_info('%s')" % name.replace("'", "''")).rows
            if columns:
                tables.append(Table(name, kind, tuple(c for c, in columns)))
        self.script.tables = tables

    def content(self):
        found = self.compare([SCHEMA])
        for table in self.script.tables:
            if table.kind == "table":
                found = found or self.compare(["SELECT %s FROM \"%s\"" % (", ".join('quote("%s")' % c.replace('"', '""') for c in table.columns), table.name.replace('"', '""'))])
        return found or self.compare(["PRAGMA integrity_check"])

    def go(self):
        """None, or what isn't the same."""
        try:
            response = self.client.request("POST", "/db/load", self.empty)
            if response.status != 200 or b"error" in response.body:
                return "an empty database isn't loaded: %r" % response.body
            for _ in range(REQUESTS):
                found = self.compare(*self.script.request())
                if found:
                    return found
                self.learn()
                found = self.content() if self.verbose else None
                if found:
                    return found
            return self.content()
        except RandomIds:
            return None
        finally:
            self.client.close()
            self.plain.end()


def empty_database():
    """A file that, loaded, leaves nothing of the seed before."""
    with tempfile.TemporaryDirectory() as folder:
        path = os.path.join(folder, "empty")
        db = sqlite3.connect(path)
        db.execute("PRAGMA user_version = 1")
        db.close()
        with open(path, "rb") as file:
            return file.read()


def main():
    parser = argparse.ArgumentParser(description=__doc__.splitlines()[0])
    parser.add_argument("--rqd", default=os.path.join(ROOT, "build-package/bin/rqd"))
    parser.add_argument("--plain", default=os.path.join(ROOT, "build-check/tests/plain_sqlite"), help="the program of plain_sqlite.c, of the node's SQLite")
    parser.add_argument("--seconds", type=float, default=40.0, help="begin no seed after so long")
    parser.add_argument("--seed", type=int, default=1, help="the first one")
    parser.add_argument("--seeds", type=int, default=1000000, help="at most so many")
    parser.add_argument("--verbose", action="store_true", help="print each request, and compare all of the content behind it")
    args = parser.parse_args()
    exit_on_sigterm()
    tally = Tally()
    begin, statements, errors, seeds = time.monotonic(), 0, 0, 0
    nodes, empty = [Node(args.rqd, flags=["-fk=false"]), Node(args.rqd, flags=["-fk"])], empty_database()
    try:
        for node in nodes:
            node.start()
            node.wait_ready()
        for seed in range(args.seed, args.seed + args.seeds):
            if time.monotonic() - begin > args.seconds:
                break
            run = Run(nodes[seed % 2], args.plain, empty, seed, args.verbose, seed % 2 == 1)
            found = run.go()
            tally.check(found is None, "seed %d: not the same: %s" % (seed, found))
            statements, errors, seeds = statements + run.statements, errors + run.errors, seeds + 1
    except (NodeError, HttpFailure, OSError) as e:
        tally.check(False, "stopped: %s" % e)
        for node in nodes:
            node.dump_log(20)
    finally:
        for node in nodes:
            node.remove()
    print("%d seeds, %d statements, of them %d errors of both" % (seeds, statements, errors))
    return tally.finish()


if __name__ == "__main__":
    sys.exit(main())
