#!/usr/bin/env python3
"""sqld's /health and /dump, and dumps of Turso and D1 in the shell."""

import os
import sys

sys.path.insert(0, os.path.join(os.path.dirname(os.path.abspath(__file__)), ".."))
import cases
import rqproxy
from loading.targets import Target

D1_HEAD = "PRAGMA defer_foreign_keys=TRUE;\n"
CONTENT = """CREATE TABLE IF NOT EXISTS loan(id INTEGER PRIMARY KEY AUTOINCREMENT,
  reader REFERENCES reader(id) ON DELETE CASCADE);
INSERT INTO "loan" ("id","reader") VALUES(1,5);
CREATE TABLE reader(id INTEGER PRIMARY KEY, note);
INSERT INTO "reader" VALUES(5,replace('a\\nb%s','\\n',char(10)));
ANALYZE sqlite_schema;
INSERT INTO "sqlite_stat1" VALUES('loan','by_reader','1 1');
DELETE FROM sqlite_sequence;
INSERT INTO "sqlite_sequence" VALUES('loan',9);
CREATE UNIQUE INDEX by_reader ON loan(reader);
CREATE TRIGGER lent AFTER INSERT ON loan BEGIN
  UPDATE reader SET note = 'lent';
END;
CREATE VIEW summary AS SELECT count(*), (SELECT seq FROM sqlite_sequence) FROM loan JOIN reader ON reader = reader.id;
"""
DUMPS = {"d1": D1_HEAD + CONTENT, "turso": "PRAGMA foreign_keys=OFF;\nBEGIN TRANSACTION;\n" + CONTENT + "COMMIT;\n"}
LONG = "x" * 300_000  # more than the shell reads ahead


def routes_of_sqld(c):
    node = c.started(1)[0]
    proxy = rqproxy.started(c, [node])
    for server, name in ((node, None), (node, "shop"), (proxy, "blog")):
        db = Target(c, server, name)
        c.check(db.http("GET", "/health") == db.http("HEAD", "/health") == (200, b""), f"{name}: /health")
        db.sql("CREATE TABLE t(a)", f"INSERT INTO t(rowid, a) VALUES(7, '{name}')")
        dump = db.http("GET", "/dump")
        c.check(dump == db.http("GET", "/db/backup?fmt=sql") and f"'{name}'".encode() in dump[1], f"{name}: {dump}")
        c.check(Target(c, server).http("GET", "/dump", headers={"X-Namespace": name or "default"}) == dump, f"{name}: by header")
        for value, rowid in (("true", 7), ("false", 1)):
            dump = db.http("GET", "/dump?preserve_row_ids=" + value)[1]
            c.check(db.shell(f"DROP TABLE t;\n{dump.decode()}SELECT rowid FROM t;") == (0, b"%d\n" % rowid, ""), f"{name}: {dump}")
        c.check(db.http("GET", "/dump?preserve_row_ids=maybe")[0] == 400, "an unknown value is refused")


def whole_or_nothing(c):
    node = c.started(1)[0]
    for kind, template in DUMPS.items():
        for server, padding in ((node, ""), (rqproxy.started(c, [node]), LONG)):
            name, dump = f"{kind}-{len(padding)}", template % padding
            db = Target(c, server, name)
            for fault, broken in (("an orphan", dump.replace("(1,5)", "(1,6)")), ("a late error", dump.replace("loan(reader)", "nope(a)")),
                                  ("cut in a value", dump[:dump.index("',9")]), ("cut in a keyword", dump[:dump.index("ATE VIEW")])):
                status, _, errors = db.shell(broken)
                c.need(status == 1 and db.sql("SELECT name FROM sqlite_schema WHERE name = 'loan'") == [], f"{name}, {fault}: {errors}")
            db.file("dump.sql", ("\ufeff-- exported\n" + dump).replace("\n", "\r\n").rstrip().encode())
            found = db.shell(".read dump.sql\nSELECT * FROM summary;")
            c.check(found == (0, b"1|9\n", ""), f"{name}: {found}")


def other_statements_stay_a_script(c):
    db = Target(c, c.started(1)[0], "library")
    found = db.shell(DUMPS["d1"] % LONG + "SELECT *\nFROM summary;\nSELECT nope;\n")
    c.check(found[1] == b"1|9\n" and "stdin:18:" in found[2], f"statements after a long export: {found}")
    found = db.shell(D1_HEAD + "\nINSERT INTO nope VALUES(1);\n")
    c.check("stdin:3:" in found[2], f"an error names its line: {found}")
    found = db.shell(D1_HEAD + "DELETE FROM reader")
    c.check(found[0] == 0 and db.sql("SELECT * FROM loan") == [], f"a migration with the same first line cascades: {found}")


if __name__ == "__main__":
    sys.exit(cases.main([routes_of_sqld, whole_or_nothing, other_statements_stay_a_script], cases.Case, cases.arguments(__doc__).parse_args()))
