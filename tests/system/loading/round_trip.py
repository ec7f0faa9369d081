#!/usr/bin/env python3
"""What a node gives out, every node takes back: databases made at random with all that SQLite has, copied in each
form, loaded (also by /boot) into another node, which enforces foreign keys, and read by the sqlite3 shell, and compared by content.

--seed N makes the same ones again; --count says how many.
"""

import argparse
import contextlib
import gzip
import os
import random
import sqlite3
import subprocess
import sys

sys.path.insert(0, os.path.join(os.path.dirname(os.path.abspath(__file__)), ".."))
import cases
from loading import load_backup
from cluster_nodes import execute, query

FORMS = (("", "/db/load"), ("?vacuum", "/boot"), ("?fmt=delete", "/db/load"), ("?compress", "/boot"), ("?fmt=sql", "/db/load"), ("?fmt=sql&compress", "/db/load"))
NAMES = ("t", "Order", "a b", 'say "hi"', "it's", "[x]", "ünï", "1st", "semi;colon", "-- no comment", "new\nline", "select")
TEXTS = ("", " ", "plain", "it's", 'a "quote"', "ünïcödé 😀", "semi; colon", "-- no comment", "/* open", "cr\rlf", "cr\r\nlf\n", "\r", "\\r", "\\r\r\\r1", "nul\0inside",
         "tab\t", "\x1a", "\ufeffmark", "x'00'", "NULL", "007", "1e5", "%s", "a" * 5000)
NUMBERS = (0, 1, -1, 2 ** 31, 2 ** 53 + 1, 2 ** 62, -2 ** 63, 0.1, -0.0, 1e308, 5e-324, 1.0, 123456789.125, 1e999, -1e999, 1 / 3)


def quoted(name):
    return '"%s"' % name.replace('"', '""')


def length_of(column):
    """Versions of SQLite differ in how many digits a REAL has as text."""
    return "length(CASE typeof(%s) WHEN 'real' THEN 'x' ELSE %s END)" % (column, column)


class Maker:
    """A database from a seed."""

    def __init__(self, rng, path):
        self.rng, self.db, self.count = rng, sqlite3.connect(path), 0
        self.db.execute("PRAGMA page_size=%d" % rng.choice((512, 4096, 65536)))
        self.db.execute("PRAGMA auto_vacuum=%d" % rng.randrange(3))

    def name(self):
        self.count += 1
        return "%s %d" % (self.rng.choice(NAMES), self.count)

    def value(self):
        kind = self.rng.randrange(5)
        if kind == 0:
            return None
        if kind == 1:
            return self.rng.choice(TEXTS)
        if kind == 2:
            return self.rng.choice(NUMBERS)
        if kind == 3:
            return self.rng.randbytes(self.rng.choice((0, 1, 20, 3000)))
        return json_of(self.rng)

    def fill(self, table, columns, tries=30):
        into = "INSERT OR IGNORE INTO %s(%s) VALUES(%s)" % (quoted(table), ",".join(map(quoted, columns)), ",".join("?" * len(columns)))
        for _ in range(self.rng.randrange(tries)):
            try:
                self.db.execute(into, [self.value() for _ in columns])
            except sqlite3.Error: # a type, or a text that is no JSON: others are left
                pass

    def table(self):
        rng, name, a, b, c = self.rng, self.name(), self.name(), self.name(), self.name()
        form = rng.randrange(7)
        q, qa, qb, qc = map(quoted, (name, a, b, c))
        column = "%s INTEGER PRIMARY KEY%s" % (qa, rng.choice(("", " AUTOINCREMENT", " DESC")))
        more = ""
        if form == 0:
            column, more = "%s TEXT PRIMARY KEY" % qa, " WITHOUT ROWID"
        elif form == 1:
            column, more = "%s ANY PRIMARY KEY" % qa, " STRICT"
        elif form == 2:
            column = "%s COLLATE NOCASE UNIQUE" % qa
        extra = rng.choice(("", ", CHECK(%s IS NOT 'never')" % qb, ", CHECK(json_valid(%s) IS NOT 2)" % qb, ", UNIQUE(%s, %s) ON CONFLICT IGNORE" % (qa, qb)))
        typed = " ANY" if form == 1 else rng.choice(("", " TEXT", " NUMERIC", " BLOB", " VARCHAR(9) DEFAULT 'd''x'"))
        last = " ANY" if form == 1 else rng.choice((" DEFAULT (7 + 1)", " AS (%s) STORED" % length_of(qb), " AS (typeof(%s)) VIRTUAL" % qb))
        self.db.execute("CREATE TABLE %s(%s, %s%s, %s%s%s)%s" % (q, column, qb, typed, qc, last, extra, more))
        self.fill(name, (a, b))
        for on in rng.sample((qb, "%s DESC, %s" % (qb, qc), length_of(qb), "json_type(CASE WHEN json_valid(%s) THEN %s END)" % (qb, qb),
                              "%s) WHERE (%s IS NOT NULL" % (qc, qb)), rng.randrange(4)):
            self.db.execute("CREATE INDEX %s ON %s(%s)" % (quoted(self.name()), q, on))
        if rng.random() < 0.5:
            self.db.execute("CREATE VIEW %s AS SELECT %s AS x, (SELECT count(*) FROM %s) FROM %s WHERE %s > 'it''s'" % (quoted(self.name()), qb, q, q, qb))
        if rng.random() < 0.5:
            self.db.execute("CREATE TRIGGER %s AFTER DELETE ON %s BEGIN UPDATE %s SET %s = 'x;'; SELECT CASE WHEN 1 THEN 2 END; END" % (quoted(self.name()), q, q, qb))
        if rng.random() < 0.3:
            self.db.execute("DELETE FROM %s WHERE %s > 5" % (q, qa))

    def family(self):
        """Two tables of which one refers to the other, made in any order."""
        rng, parent, child = self.rng, self.name(), self.name()
        makes = ["CREATE TABLE %s(id INTEGER PRIMARY KEY, up REFERENCES %s)" % (quoted(parent), quoted(parent)),
                 "CREATE TABLE %s(p INT REFERENCES %s(id) ON DELETE %s DEFERRABLE INITIALLY DEFERRED)"
                 % (quoted(child), quoted(parent), rng.choice(("CASCADE", "SET NULL", "RESTRICT")))]
        for sql in rng.sample(makes, 2):
            self.db.execute(sql)
        ids = rng.sample(range(-50, 99999), rng.randrange(1, 40))
        self.db.executemany("INSERT INTO %s VALUES(?, ?)" % quoted(parent), [(i, rng.choice((None, *ids))) for i in ids])
        self.db.executemany("INSERT INTO %s VALUES(?)" % quoted(child), [(rng.choice((None, *ids)),) for _ in range(30)])

    def virtual(self):
        rng, q = self.rng, quoted(self.name())
        kind = rng.choice(("fts5(a, b, tokenize='porter')", "fts5(a, b, prefix='2 3', detail=column)", "fts4(a, b)", "rtree(id, a, b)"))
        self.db.execute("CREATE VIRTUAL TABLE %s USING %s" % (q, kind))
        for i in range(rng.randrange(40)):
            if kind.startswith("rtree"):
                self.db.execute("INSERT INTO %s VALUES(?, ?, ?)" % q, (i, i / 3, i))
            else:
                self.db.execute("INSERT INTO %s(a, b) VALUES(?, ?)" % q, (rng.choice(TEXTS).replace("\0", " "), "word%d of many" % i))

    def make(self):
        for _ in range(self.rng.randrange(1, 7)):
            self.rng.choice((*[self.table] * 7, self.family, self.virtual, self.virtual))()
        self.db.execute("PRAGMA user_version=%d" % self.rng.randrange(-9, 9))
        self.db.execute("PRAGMA application_id=%d" % self.rng.randrange(99))
        self.db.commit()
        if self.rng.random() < 0.5:
            self.db.executescript(load_backup.ANALYZE)
        self.db.commit()
        if self.rng.random() < 0.5:
            self.db.execute("VACUUM")
        self.db.close()


def json_of(rng):
    return rng.choice(('{"a":1}', "[1,2]", '"x"', "null", '{"a":{"b":[1.5,"ü"]}}'))


def versions(path):
    with sqlite3.connect(path) as db:
        return [db.execute("PRAGMA " + name).fetchone()[0] for name in ("user_version", "application_id")]


def round_trips(case):
    giver, taker = case.started(1, ["-fk=false"])[0], case.started(1, ["-fk"])[0]
    empty = load_backup.make_empty(case.path("empty.db"))
    shell, back, source = case.path("shell.db"), case.path("back.db"), case.path("source.db")
    for seed in range(case.args.seed, case.args.seed + case.args.count):
        for path in (shell, source):
            if os.path.exists(path):
                os.unlink(path)
        Maker(random.Random(seed), source).make()
        wanted, numbers = load_backup.digest(source), versions(source)
        status, body = case.load(giver, load_backup.read(source))
        if not case.check((status, body) == (200, load_backup.RESULTS), "seed %d: the file is loaded: %d %s" % (seed, status, body[:300])):
            continue
        for form, target in FORMS:
            status, _, copy = load_backup.ask(giver, "GET", "/db/backup" + form)
            case.check(status == 200, "seed %d: backup%s: %d" % (seed, form, status))
            case.load(taker, empty)
            status, body = case.load(taker, copy, target)
            case.check(status == 200 and b"error" not in body, "seed %d: backup%s is loaded: %d %s" % (seed, form, status, body[:300]))
            load_backup.backup_to(taker, back)
            case.check(load_backup.digest(back) == wanted, "seed %d: backup%s comes to the same" % (seed, form))
            case.check(versions(back) == numbers, "seed %d: backup%s: user_version, application_id" % (seed, form))
            case.check(query(taker, "SELECT group_concat(integrity_check) FROM pragma_integrity_check") == [("ok",)], "seed %d: backup%s is sound" % (seed, form))
            if form == "?fmt=sql":
                said = subprocess.run(["sqlite3", "-bail", shell], input=copy, capture_output=True, check=False)
                case.check(said.returncode == 0 and load_backup.digest(shell) == wanted, "seed %d: sqlite3 reads the dump as the same: %s" % (seed, said.stderr[:300]))
            if "compress" in form:
                case.check(len(gzip.decompress(copy)) > 0, "seed %d: backup%s is gzip" % (seed, form))


def index_of_another_version(case):
    """Older versions of SQLite write 1.0/3 with fewer digits: an index on its length is built anew, not taken for damage."""
    node = case.started(1)[0]
    with contextlib.closing(sqlite3.connect(case.path("old.db"))) as db:
        db.executescript("CREATE TABLE t(a); INSERT INTO t VALUES(1.0 / 3), (0.1), ('x'); CREATE INDEX i ON t(length(a)); CREATE UNIQUE INDEX u ON t(a || '.');")
    case.check(case.load(node, load_backup.read(case.path("old.db"))) == (200, load_backup.RESULTS), "the file is loaded")
    case.check(query(node, "SELECT a FROM t INDEXED BY i WHERE length(a) = length(1.0 / 3)") == [(1 / 3,)], "the index finds the row")
    case.check(query(node, "SELECT integrity_check FROM pragma_integrity_check") == [("ok",)], "and is sound")


def search_in_another_table(case):
    """An index for full-text search refers to the rows of its table by ids that no column shows."""
    giver, taker = case.started(1)[0], case.started(1)[0]
    empty = load_backup.make_empty(case.path("empty.db"))
    execute(giver, "CREATE TABLE note(id TEXT PRIMARY KEY, body)", "CREATE VIRTUAL TABLE found USING fts5(body, content='note')",
            "CREATE TRIGGER added AFTER INSERT ON note BEGIN INSERT INTO found(rowid, body) VALUES(new.rowid, new.body); END",
            "CREATE TRIGGER gone AFTER DELETE ON note BEGIN INSERT INTO found(found, rowid, body) VALUES('delete', old.rowid, old.body); END",
            "INSERT INTO note VALUES('a', 'apple'), ('b', 'bread'), ('c', 'cheese')", "DELETE FROM note WHERE id = 'a'")
    for form, target in FORMS:
        _, _, copy = load_backup.ask(giver, "GET", "/db/backup" + form)
        case.load(taker, empty)
        status, body = case.load(taker, copy, target)
        found = query(taker, "SELECT id FROM note JOIN found ON found.rowid = note.rowid WHERE found MATCH 'bread'")
        case.check(status == 200 and found == [("b",)], "backup%s: the row is found: %d %s %s" % (form, status, body[:300], found))


SHELL = """CREATE TABLE %(to)s(id INTEGER PRIMARY KEY, i INTEGER, r REAL, x TEXT, u NUMERIC, n);
.mode %(mode)s %(to)s
%(write)s
%(read)s
.mode list
SELECT '%(to)s', id, quote(%(from)s.%(column)s), quote(%(to)s.%(column)s) FROM %(from)s LEFT JOIN %(to)s USING(id)
  WHERE typeof(%(from)s.%(column)s) <> typeof(%(to)s.%(column)s) OR quote(%(from)s.%(column)s) IS NOT quote(%(to)s.%(column)s) OR hex(%(from)s.%(column)s) <> hex(%(to)s.%(column)s);
"""


def values_of_the_shell(case):
    """What rqsql writes as a file has the same values and types when it reads it again."""
    node = case.started(1)[0]
    program = [os.path.join(os.path.dirname(os.path.abspath(case.args.rqd)), "rqsql"), "http://127.0.0.1:%d" % node.http_port, "-list", "-noheader"]
    once = ".once file\n.headers on\nSELECT * FROM %s;\n.headers off"
    # CSV has no types, so only columns with one are compared. JSON has no BLOBs.
    ways = [("insert", "v", once, ".read file", "irxun"), ("csv", "v", once, ".import --csv file %s ask=no", "irxu"), ("json", "v_json", once, ".import file %s ask=no", "irxun"), ("ndjson", "v_json", once, ".import file %s ask=no", "irxun"),
            ("list", "v_typed", "\\copy %s to file", "\\copy %s from file", "irxu"), ("list", "v_typed", "\\copy %s to file csv header", "\\copy %s from file csv header", "irxu")]
    for seed in range(case.args.seed, case.args.seed + 4):
        rng = random.Random(seed)
        maker = Maker(rng, ":memory:")
        rows = [tuple(maker.value() for _ in range(5)) for _ in range(200)]
        with contextlib.closing(sqlite3.connect(case.path("values%d.db" % seed))) as db:
            for table in ("v", "v_json", "v_typed"):
                db.execute("CREATE TABLE %s(id INTEGER PRIMARY KEY, i INTEGER, r REAL, x TEXT, u NUMERIC, n)" % table)
                db.executemany("INSERT INTO %s VALUES(?, ?, ?, ?, ?, ?)" % table, [(i, *(v if table != "v_json" or not isinstance(v, bytes) else v.hex() for v in row)) for i, row in enumerate(rows)])
            for column in "iru":    # As in PostgreSQL, \copy refuses text for a numeric column.
                db.execute(f"UPDATE v_typed SET {column} = NULL WHERE typeof({column}) = 'text'")
            db.commit()
        text = ".restore %s\n" % case.path("values%d.db" % seed)
        for i, (mode, source, write, read, columns) in enumerate(ways):
            to = "w%d" % i
            parts = [SHELL % {"from": source, "to": to, "mode": mode, "write": write % source, "read": read % to if "%s" in read else read, "column": c} for c in columns]
            text += parts[0] + "".join(p[p.index("SELECT '"):] for p in parts[1:])
        done = subprocess.run(program, input=text.encode(), capture_output=True, cwd=os.path.dirname(case.path("x")), check=False, timeout=300)
        case.check((done.returncode, done.stdout) == (0, b""), "seed %d: %d %s %s" % (seed, done.returncode, done.stdout[:2000], done.stderr[:2000]))


KINDS = {"INTEGER": int, "REAL": float, "TEXT": str, "BLOB": bytes}


def rows_as_files(case):
    """The rows of a random table as CSV and NDJSON, back into that table and into a new one."""
    node = case.started(1)[0]
    for seed in range(case.args.seed, case.args.seed + 4 * case.args.count):
        rng = random.Random(seed)
        maker = Maker(rng, ":memory:")
        columns = [(maker.name(), rng.choice(list(KINDS))) for _ in range(rng.randrange(1, 7))]
        rows = [[next(v for v in iter(maker.value, object()) if v is None or isinstance(v, KINDS[kind])) for _, kind in columns] for _ in range(rng.choice((1, 2, 40)))]
        declared = ["%s %s" % (quoted(name), kind) for name, kind in columns]
        declared.insert(rng.randrange(len(declared) + 1), "computed AS (typeof(%s))" % quoted(columns[0][0]))
        values = ["(%s)" % ",".join("x'%s'" % v.hex() if isinstance(v, bytes) else "CAST(x'%s' AS TEXT)" % v.encode().hex() if isinstance(v, str)
                                    else "NULL" if v is None else repr(v).replace("inf", "1e999") for v in row) for row in rows]
        execute(node, "DROP TABLE IF EXISTS t", "CREATE TABLE t(%s)" % ", ".join(declared), "INSERT INTO t VALUES" + ",".join(values))
        quotes = "SELECT " + ", ".join("quote(%s)" % quoted(name) for name, _ in columns)
        stored = query(node, quotes + " FROM t")
        execute(node, "CREATE TABLE kept AS SELECT %s FROM t" % ", ".join(quoted(name) for name, _ in columns))
        for form in ("csv", "ndjson"):
            wanted = stored
            _, _, file = load_backup.ask(node, "GET", "/db/query?fmt=%s&q=SELECT%%20*%%20FROM%%20t" % form)
            execute(node, "DELETE FROM t", "DROP TABLE IF EXISTS new")
            for table in ("t", "new"):
                status, body = case.load(node, file, "/db/load?table=%s%s" % (table, "&header=yes" if form == "csv" else ""))
                case.check(status == 200 and b"error" not in body, "seed %d: %s into %s: %d %s %s" % (seed, form, table, status, body, file[:300]))
                found = query(node, "%s FROM %s" % (quotes, table))
                if table == "new": # nothing tells it that 7.0 isn't 7; and CSV, that a text of digits is none
                    found, wanted = ([tuple(v.removesuffix(".0") for v in row) for row in rows] for rows in (found, wanted))
                case.check(found == wanted or (form, table) == ("csv", "new"), "seed %d: %s into %s: %s, not %s" % (seed, form, table, found[:3], wanted[:3]))
            execute(node, "DELETE FROM t", "INSERT INTO t SELECT * FROM kept")
        execute(node, "DROP TABLE kept")


TESTS = [round_trips, rows_as_files, values_of_the_shell, index_of_another_version, search_in_another_table]


if __name__ == "__main__":
    parser = cases.arguments(__doc__)
    assert isinstance(parser, argparse.ArgumentParser)
    parser.add_argument("--seed", type=int, default=1)
    parser.add_argument("--count", type=int, default=12)
    sys.exit(cases.main(TESTS, load_backup.Case, parser.parse_args()))
