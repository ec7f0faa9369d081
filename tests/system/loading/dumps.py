#!/usr/bin/env python3
"""Files that others wrote, loaded into real nodes: dumps of the sqlite3 shell and of Python, cut-off ones, every encoding and
packing, and what is said of a file that can't be loaded. Content is compared with what SQLite makes of the same file."""

import contextlib
import csv
import gzip
import io
import json
import os
import sqlite3
import subprocess
import sys

sys.path.insert(0, os.path.join(os.path.dirname(os.path.abspath(__file__)), ".."))
import cases
from loading import gui_dumps
from loading import load_backup
from loading import sheets
from cluster_nodes import execute, query, wait_for

RICH = """
CREATE TABLE "odd ""name'"(a, b); INSERT INTO "odd ""name'" VALUES(1, 'x''y' || char(10) || 'z'), (-0.0, 1e999), (x'00ff', 'ä' || char(13));
CREATE VIRTUAL TABLE words USING fts5(body, tokenize='porter ascii'); INSERT INTO words VALUES('the quick brown fox'), ('jumps');
CREATE VIRTUAL TABLE "old words's" USING fts4(body); INSERT INTO "old words's" VALUES('the lazy dog');
CREATE VIRTUAL TABLE boxes USING rtree(id, x0, x1); INSERT INTO boxes VALUES(1, 0, 1), (2, 5, 6);
CREATE TABLE seq(id INTEGER PRIMARY KEY AUTOINCREMENT, v); INSERT INTO seq(v) VALUES('a'), ('b'); DELETE FROM seq WHERE id = 2;
CREATE INDEX seq_v ON seq(v); CREATE VIEW vw AS SELECT * FROM words;
CREATE TRIGGER tr AFTER INSERT ON seq BEGIN INSERT INTO words VALUES(new.v); END;
"""


def write(path, data):
    with open(path, "wb") as f:
        f.write(data)
    return path


def made(path, script):
    with contextlib.closing(sqlite3.connect(path)) as db:
        db.executescript(script)
    return path


def shell_dump(path):
    return subprocess.run(["sqlite3", path, ".dump"], capture_output=True, check=True).stdout


def loads(case, node, data, text, target="/db/load"):
    status, body = case.load(node, data, target)
    return case.check(status == 200 and b"error" not in body, "%s is loaded: %d %s" % (text, status, body.decode()[:300]))


def refuses(case, node, data, words, text, target="/db/load"):
    """All of the words are in the answer, and nothing was done."""
    status, body = case.load(node, data, target)
    answer = body.decode()
    case.check(status == 400 and all(w in answer for w in words), "%s: %d %s" % (text, status, answer[:300]))
    found = query(node, "SELECT count(*) FROM sqlite_schema WHERE name = 'hat'")
    case.check(found == [(0,)], "%s leaves nothing behind" % text)


def empty(case, node):
    load_backup.make_empty(case.path("empty.db"))
    loads(case, node, load_backup.read(case.path("empty.db")), "an empty database")


def dumps_of_others(case):
    node = case.started(1)[0]
    path = made(case.path("rich.db"), RICH)
    for name, more in (("the shell's dump", ""), ("after a VACUUM", "VACUUM"), ("with statistics", load_backup.ANALYZE)):
        made(path, more)
        text = shell_dump(path)
        with contextlib.suppress(FileNotFoundError):
            os.unlink(case.path("shell.db"))
        subprocess.run(["sqlite3", case.path("shell.db")], input=text, check=True)
        wanted = load_backup.digest(case.path("shell.db"))
        empty(case, node)
        loads(case, node, text, name)
        load_backup.backup_to(node, case.path("back.db"))
        case.check(load_backup.digest(case.path("back.db")) == wanted, "%s comes to the same" % name)
        execute(node, "INSERT INTO seq(v) VALUES('jumping')")
        case.check(query(node, "SELECT rowid FROM words WHERE words MATCH 'jump' ORDER BY rowid") == [(2,), (3,)], "%s: full text goes on" % name)
        case.check(query(node, "SELECT max(id) FROM seq") == [(3,)], "%s: so do ids" % name)

    plain = made(case.path("plain.db"), "CREATE TABLE a(id INTEGER PRIMARY KEY AUTOINCREMENT, v); INSERT INTO a(v) VALUES(1), ('x''y'), (x'00'), (0.1);"
                 "CREATE INDEX i ON a(v); ANALYZE;")
    with contextlib.closing(sqlite3.connect(plain)) as db:
        text = "\n".join(db.iterdump())
    empty(case, node)
    loads(case, node, text.encode(), "Python's iterdump")
    load_backup.backup_to(node, case.path("back.db"))
    with contextlib.closing(sqlite3.connect(plain)) as a, contextlib.closing(sqlite3.connect(case.path("back.db"))) as b:
        case.check(a.execute("SELECT * FROM a").fetchall() == b.execute("SELECT * FROM a").fetchall(), "iterdump: the rows")

    made(plain, "PRAGMA writable_schema=ON; CREATE TABLE IF NOT EXISTS sqlite_stat4(tbl,idx,neq,nlt,ndlt,sample);"
         "INSERT INTO sqlite_stat4 VALUES('a','i','1 1','0 0','0 0',X'03011901')")
    loads(case, node, load_backup.read(plain), "a file from a build with STAT4")
    load_backup.backup_to(node, case.path("back.sql"), "?fmt=sql")
    done = subprocess.run(["sqlite3", "-bail", ":memory:"], input=load_backup.read(case.path("back.sql")), capture_output=True, check=False)
    case.check(done.returncode == 0 and b"sqlite_stat1" in load_backup.read(case.path("back.sql")), "any sqlite3 reads its dump: %s" % done.stderr)


def exports_of_programs_with_windows(case):
    """Also where they take the tables behind a virtual table for ordinary ones: the sqlite3 shell reads these with errors."""
    node = case.started(1)[0]
    path = made(case.path("rich.db"), RICH + "CREATE VIRTUAL TABLE bare USING fts5(x); INSERT INTO \"odd \"\"name'\" VALUES(NULL, 9223372036854775807);"
                "CREATE TABLE many(a, b REAL); INSERT INTO many WITH RECURSIVE n(i) AS (SELECT 1 UNION ALL SELECT i + 1 FROM n WHERE i < 2000) SELECT 'row ' || i, i / 4.0 FROM n;"
                "UPDATE \"odd \"\"name'\" SET b = 1.5 WHERE b = 1e999")
    tables = ['"odd ""name\'"', "words", '"old words\'s"', "boxes", "seq", "many", "bare", "vw"]
    with contextlib.closing(sqlite3.connect(path)) as db:
        wanted = {table: db.execute("SELECT * FROM " + table).fetchall() for table in tables}
    wanted[tables[0]][2] = ("AP8=", wanted[tables[0]][2][1]) # as JSON has it
    for name, text in (("DB Browser", gui_dumps.db_browser(path)), ("DB Browser, other choices", gui_dumps.db_browser(path, True, True, False)),
                       ("DBeaver", gui_dumps.dbeaver(path))):
        empty(case, node)
        loads(case, node, text.encode(), name)
        for table in tables:
            found = query(node, "SELECT * FROM " + table)
            case.check(found == wanted[table], "%s: %s: %r" % (name, table, found[:5]))
        execute(node, "INSERT INTO seq(v) VALUES('jumping')")
        case.check(query(node, "SELECT count(*) FROM words WHERE words MATCH 'jump'") == [(2,)], "%s: full text goes on" % name)
        execute(node, "INSERT INTO words(words) VALUES('integrity-check')", "INSERT INTO \"old words's\"(\"old words's\") VALUES('integrity-check')",
                "INSERT INTO bare VALUES('more')", "INSERT INTO bare(bare) VALUES('integrity-check')")
        found = query(node, "SELECT integrity_check FROM pragma_integrity_check")
        case.check(found == [("ok",)], "%s: it is sound: %s" % (name, found[:3]))


def the_same_table_by_many(case):
    node = case.started(1)[0]
    for name, text in gui_dumps.SAME_TABLE.items():
        for form in (text, text.replace("\n", "\r\n").replace("b\r\nc", "b\nc")):
            empty(case, node)
            loads(case, node, form.encode("utf-8-sig"), name)
            execute(node, "INSERT INTO t(v) VALUES('next')")
            found = query(node, "SELECT id, v FROM t ORDER BY id")
            case.check(found == [(1, "a;b\nc"), (2, 0.1), (8, "next")], "%s: %s" % (name, found))


HAT = "CREATE TABLE hat(name TEXT);\r\nINSERT INTO hat VALUES('Zoë');\r\n"


def encodings_and_packings(case):
    node = case.started(1)[0]
    forms = [("UTF-8", HAT.encode(), ""), ("a byte order mark", HAT.encode("utf-8-sig"), ""), ("UTF-16", HAT.encode("utf-16"), ""),
             ("UTF-16, big", b"\xfe\xff" + HAT.encode("utf-16-be"), ""), ("UTF-16 without a mark", HAT.encode("utf-16-le"), ""),
             ("Latin-1", HAT.encode("latin-1"), "?encoding=latin1"), ("UTF-16 in gzip", gzip.compress(HAT.encode("utf-16")), ""),
             ("zstd", subprocess.run(["zstd", "-q"], input=HAT.encode(), capture_output=True, check=True).stdout, "")]
    for name, data, params in forms:
        loads(case, node, data, name, "/db/load" + params)
        case.check(query(node, "SELECT name FROM hat") == [("Zoë",)], "%s: the same name" % name)
        execute(node, "DROP TABLE hat")
    status, _, body = load_backup.ask(node, "PUT", "/db/load", HAT.encode())
    case.check(status == 200 and query(node, "SELECT count(*) FROM hat") == [(1,)], "PUT is as POST: %s" % body)
    execute(node, "DROP TABLE hat")
    refuses(case, node, HAT.encode("latin-1"), ["line 2", "Latin-1", "encoding=latin1"], "Latin-1 that nobody told of")
    refuses(case, node, HAT.encode(), ["unknown encoding"], "an encoding that doesn't exist", "/db/load?encoding=klingon")
    for packer in ("xz", "bzip2"):
        data = subprocess.run([packer, "-c"], input=HAT.encode(), capture_output=True, check=True).stdout
        refuses(case, node, data, [packer, "unpack"], packer)
    refuses(case, node, os.urandom(8192), ["encrypted"], "an encrypted file")
    refuses(case, node, b"", ["empty"], "an empty file")
    refuses(case, node, b" \n;\n", ["no statement"], "a file without a statement")
    for text in (b"\n-- nothing came of it\n", b"/* nothing */"):
        case.check(case.load(node, text) == (200, b'{"results":[]}'), "a file of comments only")
    loads(case, node, b"-- a migration\n.bail on\n.mode csv\nCREATE TABLE hat(name TEXT);\n", "commands of the shell that change nothing")
    execute(node, "DROP TABLE hat")
    refuses(case, node, b"\n.read other.sql\nCREATE TABLE hat(x);\n", ["line 2", ".read other.sql", "rqsql"], "one that does")
    refuses(case, node, b"CREATE TABLE hat(x);\n.read other.sql\n", ["line 2", "sqlite3 shell", "rqsql"], "one further down")


def cut_off_and_wrong(case):
    node = case.started(1)[0]
    dump = "PRAGMA foreign_keys=OFF;\nBEGIN TRANSACTION;\nCREATE TABLE hat(name TEXT);\n" + "INSERT INTO hat VALUES('a;b');\n" * 3 + "COMMIT;\n"
    for size in range(dump.index("CREATE"), dump.index("COMMIT") + 6, 5):
        refuses(case, node, dump[:size].encode(), ["cut off", "line 2"], "a dump of %d bytes of %d" % (size, len(dump)))
    for wrong, words in (("INSRT INTO hat VALUES(1)", ["line 7", "syntax error", "INSRT INTO hat"]),
                         ("INSERT INTO hta VALUES(1)", ["line 7", "no such table: hta"]), ("ROLLBACK", ["line 7", "ROLLBACK"])):
        refuses(case, node, dump.replace("COMMIT", wrong + ";\nCOMMIT").encode(), words, wrong)
    loads(case, node, dump.encode(), "the whole one")
    form = b'--x\r\nContent-Disposition: form-data; name="file"; filename="hat.sql"\r\n\r\n' + dump.encode() + b"\r\n--x--\r\n"
    status, _, body = load_backup.ask(node, "POST", "/db/load", form, {"Content-Type": "multipart/form-data; boundary=x"})
    case.check(status == 400 and b"curl -T" in body, "curl -F: %d %r" % (status, body))
    insert = b"INSERT INTO hat VALUES('--');"
    for target, data, wanted in (("", b"-- rows" + insert, 400), ("", insert + b"-- more" + insert * 50000, 400), ("?table=cap", b"id,name1,a2,b", 400),
                                 ("", insert, 200), ("", b"-- rows\n" + insert, 200), ("", gzip.compress(b"-- rows\n" + insert, mtime=0), 200),
                                 ("?table=cap", b"id,name\n1,a", 200), ("?table=cap", b' [{"id":2,"name":"b"}]', 200)):
        status, _, body = load_backup.ask(node, "POST", "/db/load" + target, data, {"Content-Type": "application/x-www-form-urlencoded"})
        case.check(status == wanted and (b"--data-binary" in body) == (wanted == 400), "curl -d %r: %d %r" % (data[:60], status, body))
    case.check(query(node, "SELECT (SELECT count(*) FROM hat), count(*) FROM cap") == [(6, 2)], "a refused body has written")
    answer = json.loads(case.load(node, b"SELECT name FROM hat")[1])
    case.check("error" not in answer["results"][0], "a SELECT does no harm")


def csv_and_json(case):
    """What Python writes, and spreadsheets: the same rows, on all nodes."""
    cluster = case.started(3)
    node = cluster.followers()[0]
    rows = [(i, "name %d, \"x\"\r\n%s" % (i, "é" * (i % 9)), i / 4) for i in range(1, 20001)]
    text = io.StringIO()
    writer = csv.writer(text)
    writer.writerow(["id", "name", "part"])
    writer.writerows(rows)
    plain = text.getvalue()
    keyed = [dict(zip(("id", "name", "part"), row)) for row in rows]
    forms = [("CSV", plain.encode(), ""), ("CSV of Excel", b"\xff\xfe" + plain.replace(",", "\t").encode("utf-16-le"), "\t"), ("packed CSV", gzip.compress(plain.encode()), ""),
             ("JSON", json.dumps(keyed).encode(), ""), ("NDJSON", "\n".join(map(json.dumps, keyed)).encode(), "")]
    for name, data, separator in forms:
        execute(node, "DROP TABLE IF EXISTS hat")
        status, body = case.load(node, data, "/db/load?table=hat")
        case.check((status, body) == (200, b'{"results":[{"rows_affected":20000}]}'), "%s is loaded: %d %s" % (name, status, body[:200]))
        found = query(node, "SELECT id, name, part FROM hat ORDER BY id")
        same = [(i, n.replace(",", "\t") if separator else n, p) for i, n, p in rows]
        case.check(found == same, "%s: the same rows" % name)
    execute(node, "DROP TABLE hat")
    case.load(node, b"id,name\n1,a\n2,b\n", "/db/load?table=cap")
    refuses(case, node, b"id,nme\n3,a\n", ["no column nme"], "a column that isn't there", "/db/load?table=cap")
    refuses(case, node, b"id,name\n3,a,b\n", ["line 2", "3 values"], "a value too many", "/db/load?table=cap")
    refuses(case, node, b'[{"id":1}]', ["table=NAME"], "JSON for no table")
    backups = set()
    for one in cluster:
        one_path = case.path("one.db")
        wait_for("all to have it", 30, lambda: query(one, "SELECT count(*) FROM cap", level="none") == [(2,)])
        load_backup.backup_to(one, one_path, "?noleader")
        backups.add(load_backup.digest(one_path))
    case.check(len(backups) == 1, "the same on all nodes")


def rows_as_files(case):
    """Out as CSV or NDJSON, and in again: the same rows."""
    node = case.started(1)[0]
    execute(node, "CREATE TABLE hat(id INTEGER PRIMARY KEY, name TEXT, part REAL)",
            "INSERT INTO hat WITH RECURSIVE n(i) AS (SELECT 1 UNION ALL SELECT i + 1 FROM n WHERE i < 50000)"
            " SELECT i, CASE i % 4 WHEN 0 THEN NULL WHEN 1 THEN '' WHEN 2 THEN 'a \"b\",' || char(13, 10) || i ELSE '=x' END, i / 7.0 FROM n")
    wanted = query(node, "SELECT * FROM hat ORDER BY id")
    for form in ("text/csv", "application/x-ndjson"):
        status, headers, body = load_backup.ask(node, "GET", "/db/query?q=SELECT%20*%20FROM%20hat", headers={"Accept": form})
        case.check(status == 200 and headers["Content-Type"].startswith(form), "%s: %d" % (form, status))
        execute(node, "CREATE TABLE cap(id INTEGER PRIMARY KEY, name TEXT, part REAL)")
        loads(case, node, body, form, "/db/load?table=cap")
        case.check(query(node, "SELECT * FROM cap ORDER BY id") == wanted, "%s: the same rows" % form)
        execute(node, "DROP TABLE cap")
    # What a reader may skip, split or take for something else.
    for name, columns, values in (("rows of NULLs", "email", "('x'), (NULL), ('y'), ('')"), ("rows of NULLs in two columns", "id, path", "(1, 'a\\\\b, c'), (NULL, NULL), (2, 'd\\\\e, f')"),
                                  ("signs in one column", "comment", "('a|b'), ('c|d'), ('e;f'), ('g' || char(9) || 'h')")):
        execute(node, "CREATE TABLE cap(%s)" % columns, "INSERT INTO cap VALUES" + values)
        for form in ("csv", "ndjson"):
            _, _, body = load_backup.ask(node, "GET", "/db/query?fmt=%s&q=SELECT%%20*%%20FROM%%20cap" % form)
            header = "&header=yes" if (name, form) == ("signs in one column", "csv") else ""  # all of it is in quotes
            loads(case, node, body, "%s as %s" % (name, form), "/db/load?table=cup" + header)
            found = query(node, "SELECT * FROM cup")
            case.check(found == query(node, "SELECT * FROM cap"), "%s: the same as %s: %s" % (name, form, found))
            execute(node, "DROP TABLE cup")
        execute(node, "DROP TABLE cap")
    _, headers, _ = load_backup.ask(node, "GET", "/db/query?q=SELECT%201", headers={"Accept": "application/json, text/csv;q=0.5"})
    case.check(headers["Content-Type"].startswith("application/json"), "who takes JSON, too, gets that: %s" % headers["Content-Type"])
    status, _, body = load_backup.ask(node, "GET", "/db/query?fmt=csv&q=SELECT%20nope")
    case.check((status, body) == (400, b"invalid request: no such column: nope\n"), "an error: %d %s" % (status, body))


def tables_of_programs(case):
    """Each gives the same rows, which come out as CSV and JSON and go in again. What isn't meant for a load is refused with advice."""
    node = case.started(1)[0]
    for name, (data, params) in sheets.SAME_ROWS.items():
        execute(node, "DROP TABLE IF EXISTS hat", "CREATE TABLE hat(id INTEGER PRIMARY KEY, name TEXT, amount REAL, day TEXT)")
        loads(case, node, data, name, "/db/load?table=hat" + params)
        found = query(node, "SELECT * FROM hat")
        case.check(found == sheets.ROWS, "%s: the same rows: %s" % (name, found))
        for form in ("csv", "ndjson"):
            _, _, body = load_backup.ask(node, "GET", "/db/query?fmt=%s&q=SELECT%%20*%%20FROM%%20hat" % form)
            execute(node, "DELETE FROM hat")
            loads(case, node, body, "%s as %s" % (name, form), "/db/load?table=hat")
            case.check(query(node, "SELECT * FROM hat") == found, "%s: the same as %s" % (name, form))
    execute(node, "DROP TABLE hat")
    for name, (data, params, words) in sheets.NO_ROWS.items():
        refuses(case, node, data, words, name, "/db/load" + params)


TESTS = [dumps_of_others, exports_of_programs_with_windows, the_same_table_by_many, encodings_and_packings, cut_off_and_wrong, csv_and_json, rows_as_files, tables_of_programs]


if __name__ == "__main__":
    sys.exit(cases.main(TESTS, load_backup.Case, cases.arguments(__doc__).parse_args()))
