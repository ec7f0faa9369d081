#!/usr/bin/env python3
"""rqsql's results in files and programs, and rows from there, as people who know sqlite3 and psql type it."""

import concurrent.futures
import contextlib
import os
import sqlite3
import subprocess
import sys
import time

sys.path.insert(0, os.path.join(os.path.dirname(os.path.abspath(__file__)), ".."))
import cases
import named_form
from cli.shell import GO_ON, Shell, Terminal
from cluster_nodes import raft_state

ROWS = "INSERT INTO t VALUES(1, 'a,b', 'x', x'00ff'), (2, NULL, '', NULL), (3, 'tab' || char(9) || 'line' || char(10) || 'back\\slash \"q\"', '\\N', 'x''00''');\n"
TEXT = "1\ta,b\tx\tx'00FF'\n2\t\\N\t\t\\N\n3\ttab\\tline\\nback\\\\slash \"q\"\t\\\\N\t\\x'00'\n"
CSV = "id,name,v,b\n1,\"a,b\",x,x'00FF'\n2,,\"\",\n3,\"tab\tline\nback\\slash \"\"q\"\"\",\\N,\"x'00'\"\n"


def shell_of(case, *flags):
    node = case.node("n1", *flags)
    node.wait_ready()
    s = Shell(os.path.join(os.path.dirname(case.args.rqd), "rqsql"), node, node.work_dir)
    s.run("CREATE TABLE t(id INTEGER, name TEXT, v TEXT, b BLOB);\n" + ROWS)
    return s


def copied(rows):
    """The result of loading rows with \\copy."""
    return f"COPY {rows} (database: {named_form.NAME})\n" if named_form.is_on else f"COPY {rows}\n"


def has(s, name, text):
    with open(os.path.join(s.folder, name), encoding="utf-8", newline="") as f:
        found = f.read()
    return found == text or found


def once_and_output(case):
    s = shell_of(case)
    code, out, err = s.run(".once first\n.mode csv\nSELECT 1 AS a; SELECT 2 AS b;\nSELECT 3 AS c;\n.once names\n.tables\n.once |tr a-z A-Z\nSELECT 'x' AS d;\n.once\nSELECT 4 AS e;\n")
    case.check((code, out, err) == (0, "c\n3\nD\nX\ne\n4\n", ""), "the next result only: %d %r %r" % (code, out, err))
    case.check(has(s, "first", "a\n1\nb\n2\n") is True and has(s, "names", "t\n") is True, "all of a line, and of a command: %r %r" % (has(s, "first", ""), has(s, "names", "")))
    code, out, err = s.run(".mode csv\n.once late\nBEGIN;\nSELECT 1 AS a;\nCOMMIT;\nSELECT 2 AS b;\n")
    case.check(out == "b\n2\n" and has(s, "late", "a\n1\n") is True, "of a transaction that answers at COMMIT: %r %r" % (out, err))
    code, out, err = s.run(".mode csv\n.output |sort -r >sorted\nVALUES(1), (2), (3);\n.output\nSELECT 5 AS n;\n.output same\nSELECT 1 AS a;\n.output same\nSELECT 2 AS a;\n")
    case.check((code, out) == (0, "n\n5\n") and has(s, "sorted", "column1\n3\n2\n1\n") is True and has(s, "same", "a\n2\n") is True, "a program and files: %r %r %r" % (out, err, has(s, "sorted", "")))
    code, out, err = s.run(".mode csv\n.once /nowhere/x\nSELECT 1 AS a;\n.once |exit 3\nSELECT 2 AS b;\n", *GO_ON)
    case.check(code == 1 and out == "a\n1\n" and "/nowhere/x: No such file" in err and "has failed" in err, "what can't be written: %d %r %r" % (code, out, err))


def whole_or_not(case):
    """A SQLite file whose newest commits are beside it; names that mean something else than people think."""
    s = shell_of(case)
    live = sqlite3.connect(os.path.join(s.folder, "live.db"))
    live.execute("PRAGMA journal_mode = WAL")
    live.execute("CREATE TABLE late(a)")
    live.commit()
    for command in (".restore live.db", ".boot live.db"):
        code, out, err = s.run(command + "\nSELECT count(*) AS n FROM t;\n", "-m", "csv", *GO_ON)
        case.check(code == 1 and out == "n\n3\n" and "live.db-wal may hold recent commits" in err and "wal_checkpoint" in err, "%s: %d %r %r" % (command, code, out, err))
    os.symlink("live.db", os.path.join(s.folder, "link.db"))
    code, out, err = s.run(".restore link.db\n")
    case.check(code == 1 and "live.db-wal may hold recent commits" in err, f"through a symbolic link: {code} {out!r} {err!r}")
    os.symlink(s.program, os.path.join(s.folder, "rqlite"))
    code, out, err = Shell(os.path.join(s.folder, "rqlite"), s.node, s.folder).run(".restore live.db\n")
    case.check("Warning: live.db may be incomplete" in err, f"as rqlite's shell: {code} {out!r} {err!r}")
    live.execute("PRAGMA wal_checkpoint(TRUNCATE)")
    for command, wanted in ((".backup main main.db", ""), (".dump all.sql", ""), (".dump some.sql t", ""), (".dump t", ""), (".dump x.sql t,nope", "no table nope"), (".backup a b", "usage"),
                            (".dump a b c", "usage"), (".restore live.db", "")):
        code, out, err = s.run(command + "\n")
        case.check(code == (1 if wanted else 0) and wanted in err, "%s: %d %r %r" % (command, code, out, err))
    case.check(sorted(n for n in os.listdir(s.folder) if n in ("main", "main.db", "a", "t", "x.sql", "some.sql")) == ["main.db", "some.sql"] and s.run(".tables\n")[1] == "late\n", "only what was meant is there")
    live.close()


def a_file_that_changes_during_its_load(case):
    s = shell_of(case)
    s.run(".backup busy.db\n")
    with concurrent.futures.ThreadPoolExecutor() as pool:
        load = pool.submit(s.run, ".restore busy.db\n")
        while not load.done():
            os.utime(os.path.join(s.folder, "busy.db"), ns=(time.time_ns(),) * 2)
            time.sleep(0.0001)
    case.check("busy.db was modified during the load" in load.result()[2], load.result())
    case.check("Warning" not in s.run(".restore busy.db\n")[2], "a file at rest")


def dumps_of_sqlite(case):
    """What sqlite3's .dump writes is loaded as a whole, with what statements may not do, and added to the database."""
    s = shell_of(case)
    old = os.path.join(s.folder, "old.db")
    subprocess.run(["sqlite3", old, "CREATE TABLE jar(id INTEGER PRIMARY KEY, label TEXT); CREATE INDEX jar_label ON jar(label); INSERT INTO jar VALUES(1, 'plum' || char(10) || 'COMMIT;'), (2, 'fig'); ANALYZE"], check=True)
    dump = subprocess.run(["sqlite3", old, ".dump"], capture_output=True, text=True, check=True).stdout
    case.check("sqlite_stat1" in dump, "the dump has statistics")
    lines = dump.count("\n")
    code, out, err = s.run("\ufeffSELECT 1 AS a;\n" + dump + "SELECT (SELECT count(*) FROM jar) AS jars, (SELECT count(*) FROM t) AS others;\nSELECT nope;\n", "-m", "csv")
    case.check(code == 1 and out == "a\n1\njars,others\n2,3\n" and "stdin:%d: Error: no such column" % (lines + 3) in err and err.count("Error") == 1, "between other statements: %d %r %r" % (code, out, err))
    code, out, err = s.run("\n" + dump + "SELECT count(*) AS n FROM jar;\n", "-m", "csv", *GO_ON)
    case.check(code == 1 and out == "n\n2\n" and "stdin:4: Error: nothing of the dump was loaded: table jar already exists" in err, "it replaces nothing: %d %r %r" % (code, out, err))
    code, out, err = s.run("DROP TABLE jar;\n" + dump[:dump.index("CREATE INDEX")], "-m", "csv")
    case.check(code == 1 and s.run(".tables\n")[1] == "t\n", "half of it: %d %r %r" % (code, out, err))
    code, out, err = s.run("PRAGMA foreign_keys=OFF;\nBEGIN TRANSACTION;\nCREATE TABLE u(a);\nINSERT INTO u VALUES(7);\nSELECT a FROM u;\nCOMMIT;\n", "-m", "csv")
    case.check((code, out, err) == (0, "a\n7\n", ""), "a migration with the same head answers its queries: %d %r %r" % (code, out, err))


def separators(case):
    s = shell_of(case)
    code, out, err = s.run(".mode csv\n.separator ;\nSELECT 1 AS a, 'x;y' AS b, 'x,y' AS c;\n.separator \"\\t\" \"\\r\\n\"\nSELECT 1 AS a, 2 AS b;\n.mode csv\nSELECT 1 AS a, 2 AS b;\n")
    case.check((code, out, err) == (0, 'a;b;c\n1;"x;y";"x,y"\na\tb\r\n1\t2\r\na,b\n1,2\n', ""), "in CSV: %d %r %r" % (code, out, err))
    code, out, err = s.run(".mode list\nSELECT 1 AS a, NULL AS b, 'x|y' AS c;\n.mode table\n.headers off\n.separator ', '\nSELECT 1, 'x', x'0a';\n")
    case.check((code, out, err) == (0, "a|b|c\n1||x|y\n1, x, x'0A'\n", ""), "in a list: %d %r %r" % (code, out, err))
    with open(os.path.join(s.folder, "in.csv"), "w", encoding="utf-8") as f:
        f.write("id~name\n1~x\n")
    code, out, err = s.run(".separator ~\n.import in.csv new\n.separator ~~\n.import in.csv new\n.mode csv\nSELECT * FROM new;\n.separator\n", *GO_ON)
    case.check(code == 1 and out == "id,name\n1,x\n" and "more than one character" in err and "usage: .separator" in err, "of a file that is loaded: %d %r %r" % (code, out, err))


def files_of_windows(case):
    s = shell_of(case)
    with open(os.path.join(s.folder, "excel.csv"), "w", encoding="utf-8-sig") as f:
        f.write("1,Zoë\r\n2,Ann\r\n")
    with open(os.path.join(s.folder, "old.csv"), "w", encoding="latin-1") as f:
        f.write("id,name\n1,Zoë\n")
    code, out, err = s.run("CREATE TABLE x(id INTEGER, name TEXT);\n\\copy x from excel.csv csv\nSELECT name FROM x WHERE id = 1;\n", "-m", "csv")
    case.check((code, out, err) == (0, "name\nZoë\n", copied(2)), "\\copy leaves out the byte order mark: %d %r %r" % (code, out, err))
    code, out, err = s.run(".import old.csv old\n")
    case.check(code == 1 and " encoding=latin1 " in err, "advice that can be typed: %d %r" % (code, err))
    code, out, err = s.run(".import --csv old.csv old encoding=latin1\nSELECT * FROM old;\n.import --skip x old.csv old\n.import --ascii old.csv old\n.import --csv old.csv\n", "-m", "csv", *GO_ON)
    case.check(code == 1 and out == "id,name\n1,Zoë\n" and "--skip takes a number" in err and "no option --ascii" in err and "usage: .import" in err, "options of sqlite3: %d %r %r" % (code, out, err))


def imports(case):
    """The header for a new table is detected. An existing table gets each line that isn't its names."""
    s = shell_of(case)
    for name, text in (("words.csv", "first,second\nplum,fig\nNULL,\\n\n"), ("jar.csv", 'Name of the fruit,"Weight,\nin g"\nplum,20\nfig,x\n'), ("ids.csv", "ID;Name\n4;x\n"), ("late.csv", "A report\n\nid,name\n5,y\n")):
        with open(os.path.join(s.folder, name), "w", encoding="utf-8") as f:
            f.write(text)
    code, out, err = s.run(".import '|printf \"5.1,3.5,rose\\n4.9,3.25,rose\\n4.7,3.2,tulip\\n\"' flowers\nSELECT count(*) AS n FROM flowers;\n", "-m", "csv")
    case.check((code, out) == (0, "n\n3\n"), "a file without a header keeps its first row: %d %r %r" % (code, out, err))
    code, out, err = s.run(".import words.csv words\n")
    case.check(code == 1 and "header=yes or header=no" in err, "the first line may be either: %d %r %r" % (code, out, err))
    code, out, err = s.run(".import words.csv words header=yes\nSELECT first, quote(second) AS q FROM words;\n.import words.csv words\nSELECT count(*) AS n FROM words;\n", "-m", "csv")
    case.check(code == 0 and out == "first,q\nplum,'fig'\n\"NULL\",'\\n'\nn\n4\n", "texts only: %d %r %r" % (code, out, err))
    code, out, err = s.run("CREATE TABLE jar(label TEXT, weight);\n.import --csv --skip 1 jar.csv jar\n.import jar.csv jar\nSELECT * FROM jar;\nCREATE TABLE k(a INTEGER PRIMARY KEY, b);\n.import -skip 1 jar.csv k\n", "-m", "csv")
    case.check(code == 1 and out == 'label,weight\nplum,20\nfig,x\nName of the fruit,"Weight,\nin g"\nplum,20\nfig,x\n' and "line 3: " in err, "with and without the first row, which has a line end: %d %r %r" % (code, out, err))
    code, out, err = s.run("DELETE FROM t;\n.import ids.csv t\n.import late.csv t\nSELECT id, name FROM t;\n", "-m", "csv")
    case.check(code == 0 and out == "id,name\n4,x\n5,y\n", "the names of the table's own columns are no row: %d %r %r" % (code, out, err))
    for name, text in (("renamed.csv", "id,title,price\n1,tea,4.5\n"), ("word.csv", "1,name,4.5\n")):
        with open(os.path.join(s.folder, name), "w", encoding="utf-8") as f:
            f.write(text)
    code, out, err = s.run("CREATE TABLE products(id INTEGER, name TEXT, price REAL);\n.import word.csv products\n.import renamed.csv products\n")
    out = s.run("SELECT * FROM products;\n", "-m", "csv")[1]
    case.check(code == 1 and out == "id,name,price\n1,name,4.5\n" and "no column title" in err, "a header with one wrong name is no row either: %d %r %r" % (code, out, err))


def programs(case):
    """Rows, statements and dumps from and to programs and other folders, as in sqlite3."""
    s = shell_of(case)
    code, out, err = s.run(".import '|printf \"7,x\\n8,y\\n\"' n\n.import '|printf \"id,v\\n7,x\\n\"' t2\nSELECT * FROM t2;\n.read '|echo SELECT 5 AS a'\n.read '|exit 3'\n.import '|exit 3' t\n.cd /\n.once |cat\n.shell pwd\n.cd nowhere\n", "-m", "csv", *GO_ON)
    case.check(code == 1 and out == "id,v\n7,x\na\n5\n/\n" and err.count("has failed") == 2 and "nowhere: No such" in err, "programs: %d %r %r" % (code, out, err))
    code, out, err = s.run("CREATE TABLE w(a);\n.mode csv\n.dump w\n.dump t w\n")
    case.check(code == 0 and out.count("CREATE TABLE w") == 2 and out.count("CREATE TABLE t(") == 1 and not os.path.exists(os.path.join(s.folder, "t")), "tables by their names: %d %r %r" % (code, out, err))


def schemas(case):
    """What .schema and .dump write can run again."""
    s = shell_of(case)
    s.run("CREATE VIEW v AS SELECT id FROM t;\nCREATE TRIGGER a_first AFTER INSERT ON t BEGIN SELECT 1; END;\nCREATE VIRTUAL TABLE notes USING fts5(body);\nCREATE TABLE auto(id INTEGER PRIMARY KEY AUTOINCREMENT);\n")
    code, schema, err = s.run(".schema\n")
    case.check(code == 0 and "notes_" not in schema and "sqlite_" not in schema and schema.index("CREATE TABLE t") < schema.index("CREATE TRIGGER"), "the schema: %r %r" % (schema, err))
    db = sqlite3.connect(":memory:")
    db.executescript(schema)
    db.close()
    code, out, err = s.run(".dump one.sql t\nDROP TABLE t;\n.read one.sql\nSELECT count(*) AS n FROM v;\n.dump - t\n", "-m", "csv")
    case.check(code == 0 and out.startswith("n\n3\nPRAGMA foreign_keys=OFF;") and "VIEW" not in out and "CREATE TRIGGER" in out, "one table goes out and comes back: %d %r %r" % (code, out[:300], err))


def copies(case):
    s = shell_of(case)
    code, out, err = s.run("\\copy t to stdout\n\\copy t to stdout csv header\n\\copy t (v, id) to stdout (format csv, delimiter ';', null 'NULL')\n\\copy (select id from t where id > (1)) to stdout\n")
    case.check((code, out, err) == (0, TEXT + CSV + 'x;1\n;2\n\\N;3\n2\n3\n', ""), "as psql writes it: %d %r %r" % (code, out, err))
    code, out, err = s.run("\\copy t to 'rows.csv' csv header\n\\copy t to rows.txt\n\\copy t(id) to program 'sort -r >ids'\n")
    case.check((code, out, err) == (0, "", "COPY 3\n" * 3) and has(s, "rows.csv", CSV) is True and has(s, "rows.txt", TEXT) is True and has(s, "ids", "3\n2\n1\n") is True, "into files: %d %r %r" % (code, out, err))
    for line in ("rows.csv csv header", "'rows.txt'", "program 'cat rows.txt'"):
        code, out, err = s.run("DROP TABLE IF EXISTS u;\nCREATE TABLE u(id INTEGER, name TEXT, v TEXT, b BLOB);\n\\copy u from %s\n"
                               "SELECT count(*) AS n FROM (SELECT id, quote(name), quote(v), quote(b) FROM t INTERSECT SELECT id, quote(name), quote(v), quote(b) FROM u);\n" % line, "-m", "csv")
        case.check((code, out, err) == (0, "n\n3\n", copied(3)), "the same rows from %s: %d %r %r" % (line, code, out, err))
    code, out, err = s.run("CREATE TABLE d(a INTEGER PRIMARY KEY, b TEXT DEFAULT 'none', c);\n\\copy d(c, a) from stdin\nx\t7\n\\N\t8\n\\.\n\\copy d(a) from stdin csv header\nanything\n9\n\\.\nSELECT * FROM d;\nSELECT nope;\n", "-m", "csv")
    case.check(code == 1 and out == "a,b,c\n7,none,x\n8,none,\n9,none,\n" and "stdin:11: Error: no such column: nope" in err, "columns, from the lines behind the command: %d %r %r" % (code, out, err))


def wrong_copies(case):
    s = shell_of(case)
    with open(os.path.join(s.folder, "bad"), "w", encoding="utf-8") as f:
        f.write("5\n6\n5\n")
    with open(os.path.join(s.folder, "kept"), "w", encoding="utf-8") as f:
        f.write("before")
    s.run("CREATE TABLE k(a INTEGER PRIMARY KEY, b);\n")
    for line, words in (("k(a) from bad", "line 3: UNIQUE"), ("k from bad", "has 2 columns but 1 values"), ("nope from bad", "no table nope"), ("k from /nowhere", "/nowhere: No such file"),
                        ("k(a) from program 'exit 3'", "has failed"), ("k(a) from bad csv quote '6'", "bad: line 2: a quote opens"), ("k(nope) from bad", "no column nope"),
                        ("k(nope) to kept", "no such column"), ("nope to kept", "no such table"), ("k", "from or to"), ("", "usage: \\copy")):
        code, out, err = s.run("\\copy %s\n" % line)
        case.check(code == 1 and words in err and out == "", "\\copy %s: %d %r %r" % (line, code, out, err))
    code, out, err = s.run("CREATE TABLE prices(n REAL);\n\\copy prices from stdin\nn/a\n\\.\n")
    case.check(code == 1 and "Hint: these options belong to .import" in err, "text among numbers: %d %r" % (code, err))
    case.check(s.run("SELECT count(*) AS n FROM k", "-m", "csv")[1] == "n\n0\n" and has(s, "kept", "before") is True, "nothing of it was loaded, and the old file stays")
    code, out, err = s.run("\\copy nope from stdin\nDROP TABLE k;\n\\.\nSELECT count(*) AS n FROM k;\n", "-m", "csv", *GO_ON)
    case.check(code == 1 and out == "n\n0\n", "rows for no table aren't taken for statements: %d %r %r" % (code, out, err))
    code, out, err = s.run("BEGIN;\nINSERT INTO k VALUES(1, 1);\n\\copy k(a) from stdin\nDROP TABLE k;\n\\.\nCOMMIT;\nSELECT count(*) AS n FROM k;\n", "-m", "csv", *GO_ON)
    case.check(code == 1 and out == "n\n0\n" and "not within a transaction" in err, "nor is a load part of a transaction: %d %r %r" % (code, out, err))


def typed(case):
    """In a terminal a transaction is open at the node, and its rows are those that are copied."""
    s = shell_of(case)
    w = Terminal(s)
    w.sees("> $")
    for line, seen in (("create table k(a);", "OK"), ("\\copy k from stdin", "Type the rows"), ("1", ""), ("2", ""), ("\\.", "COPY 2.*> $"), ("begin;", r"\*> $"), ("insert into k values(3);", r"affected.*\*> $"),
                       ("\\copy k to 'inner'", r"COPY 3.*\*> $"), ("\\copy k from 'inner'", r"not within a transaction.*\*> $"), ("rollback;", r"\w> $"), (".once outer", "> $"), (".mode list", "> $"),
                       ("select * from k;", "> $")):
        w.type(line + "\n")
        case.check(w.sees(seen), "%s: %r" % (line, w.seen))
    case.check(w.leave() == 0 and has(s, "inner", "1\n2\n3\n") is True and has(s, "outer", "a\n1\n2\n") is True, "files: %r %r" % (has(s, "inner", ""), has(s, "outer", "")))


def large_groups(case):
    """Many INSERT statements are tried as one transaction, and come to the same as in sqlite3 all the same."""
    s = shell_of(case)
    ask = "SELECT count(*) AS n, sum(a) AS sum, last_insert_rowid() AS id, changes() AS changed, total_changes() AS total FROM many;"
    key = "CREATE %sTABLE many(a INTEGER PRIMARY KEY, b REFERENCES many DEFERRABLE INITIALLY DEFERRED);"
    plain = "CREATE %sTABLE many(a INTEGER PRIMARY KEY, b);"
    for schema, own, wrong in ((plain % "", True, "INTO many VALUES(1, 1)"), (plain % "", True, "OR ROLLBACK INTO many VALUES(1, 1)"),
                               (plain % "", True, "OR FAIL INTO many VALUES(-5, 1), (1, 1)"), (plain % "TEMP ", True, "INTO many VALUES(1, 1)"),
                               (key % "", False, "INTO many VALUES(-5, 2000)"), (key % "", True, "INTO many VALUES(-5, 2000)")):
        lines = ["PRAGMA foreign_keys=ON;", schema if own else "", *("INSERT INTO many VALUES(%d, 1);" % i for i in range(1, 2500))]
        lines[1500] = "INSERT %s;" % wrong
        db = sqlite3.connect(":memory:", isolation_level=None)
        for line in lines if own else [schema, *lines]:
            with contextlib.suppress(sqlite3.IntegrityError):
                db.execute(line)
        if not own:
            s.run(schema)
        code, out, err = s.run("\n".join([*lines, ask, "DROP TABLE many;"]), "-m", "csv", "-noheader", *GO_ON)
        case.check((code, out) == (1, "%d,%d,%d,%d,%d\n" % db.execute(ask).fetchone()) and err.startswith("stdin:1501: Error: ") and err.count("Error") == 1,
                   "%s %s: %d %r %r, SQLite %s" % (schema, wrong, code, out[:200], err[:200], db.execute(ask).fetchone()))


def groups_stop_at_an_error(case):
    """INSERT statements share log entries, and yet exactly those before the first error are applied."""
    s = shell_of(case)
    s.run("CREATE TABLE many(a INTEGER PRIMARY KEY, b REFERENCES many DEFERRABLE INITIALLY DEFERRED);")
    for place, wrong, kept in ((1, "INTO many VALUES(NULL, 'x', 3)", 0), (2, "INTO many VALUES(1, 1)", 1), (1000, "OR ROLLBACK INTO many VALUES(1, 1)", 999),
                               (1501, "OR FAIL INTO many VALUES(-5, 1), (1, 1)", 1501), (1777, "INTO many VALUES(-5, 9999)", 1776), (2499, "INTO many VALUES(1, 1) RETURNING a", 2498)):
        lines = ["PRAGMA foreign_keys=ON;", *("INSERT INTO many VALUES(%d, 1);" % i for i in range(1, 2500)), "DROP TABLE many;"]
        lines[place] = "INSERT %s;" % wrong
        before = raft_state(s.node, 60)["commit_index"]
        code, _, err = s.run("\n".join(lines), "-m", "csv")
        entries, out = raft_state(s.node, 60)["commit_index"] - before, s.run("SELECT count(*) FROM many; DELETE FROM many;", "-m", "csv", "-noheader")[1]
        case.check((code, out) == (1, "%d\n" % kept) and err.startswith("stdin:%d: Error: " % (place + 1)) and err.count("Error") == 1 and entries < 60,
                   "%s: %d, %r rows in %d entries, %r" % (wrong, code, out, entries, err[:200]))
    dump = "PRAGMA foreign_keys=OFF;\nBEGIN TRANSACTION;\nCREATE TABLE later(a);\nCOMMIT;\n"
    code, _, err = s.run("INSERT INTO nowhere VALUES(1);\n" + dump)
    case.check(code == 1 and "later" not in s.run(".tables")[1], "a dump after the error isn't loaded: %r" % err)


TESTS = [once_and_output, whole_or_not, a_file_that_changes_during_its_load, dumps_of_sqlite, imports, programs, schemas, separators, files_of_windows, copies, wrong_copies, typed, large_groups,
         groups_stop_at_an_error]


if __name__ == "__main__":
    sys.exit(cases.main(TESTS, cases.Case, cases.arguments(__doc__).parse_args()))
