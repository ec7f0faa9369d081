#!/usr/bin/env python3
"""A load refuses or repairs wrong data, says what its schema means differently in rq, and its remedies work."""

import json
import os
import re
import sys
from urllib.parse import quote

sys.path.insert(0, os.path.join(os.path.dirname(os.path.abspath(__file__)), ".."))
import cases
import rqproxy
from access import harness
from cluster_nodes import document, execute, query
from http_api.base_urls import Base
from session.hrana import Stream, batch
from session.hrana import execute as step
from sql.bundled_functions import as_file, load

POSTS = """CREATE TABLE posts(id TEXT PRIMARY KEY, body TEXT);
INSERT INTO posts VALUES('a', 'apple'), ('b', 'banana'), ('c', 'cherry');
CREATE VIRTUAL TABLE search USING %s;
INSERT INTO search(search) VALUES('rebuild');"""
BLOB_IDS = "CREATE TABLE documents(id BLOB PRIMARY KEY DEFAULT (uuid7()));"
PHONES = "CREATE TABLE contact(phone CHECK(phone REGEXP '^[0-9]+$'));"
TWO_COLUMNS = b'id,qty,price\n1,3,4.5\n2,"1,500",n/a\n3,20,1\n'


def warnings(c, response):
    found = json.loads(response.body).get("warnings", [])
    c.check(response.status == (400 if b'"error"' in response.body else 200) and [w.encode("latin-1").decode() for w in response.all("X-Rq-Warning")] == found, "the headers differ from %s" % response.body)
    return found


def refusal(response):
    """The text, or "" if it was loaded."""
    assert response.status in (200, 400), response.body
    return response.body.decode() if response.status == 400 else ""


def schema_warnings(c, node, sql):
    """Loads the SQL as a dump, then as a SQLite file. Returns the warnings, which must be the same."""
    document(load(node, as_file("CREATE TABLE empty(a)")))
    of_dump, of_file = load(node, sql.encode()), load(node, as_file(sql))
    c.check(document(of_dump) and warnings(c, of_dump) == warnings(c, of_file), "%s: %s and %s" % (sql, of_dump.body, of_file.body))
    return " | ".join(warnings(c, of_file))


def full_text_indexes(c):
    node = c.started(1)[0]
    for module in ("fts5(body, content='posts')", "FTS5(body, content = posts, columnsize=0, detail=none)", 'fts4(body, content="posts")'):
        c.check(schema_warnings(c, node, POSTS % module) == "", "a sound index: %s" % module)
        for change in ("UPDATE posts SET rowid = rowid - 1", "UPDATE posts SET body = 'plum' WHERE id = 'b'", "DELETE FROM posts WHERE id = 'a'"):
            sql, what = POSTS % module + change + ";", f"{module}, {change}"
            document(load(node, as_file("CREATE TABLE empty(a)")))
            c.check("""INSERT INTO "search"("search") VALUES('rebuild')""" in refusal(load(node, as_file(sql))), "a file: " + what)
            document(load(node, sql.encode()))
            for word in ("apple", "banana", "cherry", "plum"):
                c.check(query(node, f"SELECT rowid FROM search('{word}')" if "fts4" not in module else f"SELECT rowid FROM search WHERE search MATCH '{word}'") ==
                        query(node, f"SELECT rowid FROM posts WHERE body = '{word}'"), f"{word} in a dump: {what}")
            document(load(node, as_file(sql), "?force"))
    partial = (POSTS % "fts5(body, content=posts)" + "INSERT INTO posts VALUES('d', 'draft');").encode()
    document(load(node, as_file("CREATE TABLE empty(a)")))
    c.check("does not match" in refusal(load(node, partial)), "an index of only some rows")
    document(load(node, partial, "?force"))
    document(load(node, b"CREATE TABLE more(a);"))
    c.check(query(node, "SELECT rowid FROM search('draft')") == [], "a later load has rebuilt an index that it did not create")
    for module in ("fts5(body, content='')", "fts4(body, content='')", "fts5(content, tokenize=porter)"):
        sql = "CREATE VIRTUAL TABLE search USING %s; INSERT INTO search(rowid) VALUES(7);" % module
        c.check(schema_warnings(c, node, sql) == "", "no external content: %s" % module)


def regexp_and_null(c):
    node = c.started(1)[0]
    for columns, differs in (("a CHECK(a REGEXP 'x')", True), ("a, CONSTRAINT named CHECK(regexp('x', lower(t.a)))", True), ("a, b AS (a REGEXP 'x')", True),
                             ("a NOT NULL CHECK(a REGEXP 'x')", False), ("a CHECK(a IS NULL OR a REGEXP 'x')", False), ("a CHECK(a NOT REGEXP 'x')", False),
                             ("a CHECK(iif(a IS NULL, NULL, a REGEXP 'x'))", False), ("regexp CHECK(regexp > 0)", False)):
        said = schema_warnings(c, node, "CREATE TABLE t(%s);" % columns)
        advice = "will be rejected by a CHECK of t; write v IS NULL OR v REGEXP x" if "CHECK" in columns else "column of t; write iif(v IS NULL, NULL, v REGEXP x)"
        c.check("NULL REGEXP x is 0" in said and said.endswith(advice) if differs else said == "", "%s: %s" % (columns, said))
    for constraints, explains in (("CHECK(a REGEXP 'x')", True), ("""CONSTRAINT "digits" CHECK (a REGEXP 'x')""", True),
                                  ("CONSTRAINT given CHECK(a NOT NULL), CHECK(a IS NULL OR a REGEXP 'x')", False)):
        failed = load(node, ("CREATE TABLE contact(a, %s); INSERT INTO contact VALUES(NULL);" % constraints).encode())
        c.check(b"CHECK constraint failed" in failed.body and ("IS NULL OR" in "".join(warnings(c, failed))) == explains, failed.body)


def uuids_as_blobs(c):
    node = c.started(1)[0]
    for sql, differs in (("(id BLOB DEFAULT (uuid7()))", True), ("(id DEFAULT (( UUID4 () ))); INSERT INTO t VALUES(x'00')", True),
                         ("(id TEXT DEFAULT (uuid4())); INSERT INTO t VALUES('a')", False), ("(id BLOB DEFAULT (uuid_blob(uuid7())))", False),
                         ("(id BLOB DEFAULT (uuid7_str()))", False)):
        said = schema_warnings(c, node, "CREATE TABLE t%s;" % sql)
        c.check("t.id" in said and "uuid_blob(uuid7())" in said if differs else said == "", "%s: %s" % (sql, said))
    for default, row, explains in (("uuid7()", "DEFAULT VALUES", True), ("x'00'", "VALUES(uuid4())", True), ("uuid_blob(uuid7())", "VALUES('a')", False)):
        failed = load(node, ("CREATE TABLE s(id BLOB PRIMARY KEY DEFAULT (%s)) STRICT; INSERT INTO s %s;" % (default, row)).encode())
        c.check(b"cannot store TEXT" in failed.body and ("uuid_blob(uuid7())" in "".join(warnings(c, failed))) == explains, failed.body)


def numbers_that_became_text(c):
    node = c.started(1)[0]

    def csv(*values):
        return ("id,qty\n" + "".join('%d,"%s"\n' % row for row in enumerate(values))).encode()

    def ndjson(*values):
        return ("\n" + "".join(json.dumps({"id": i, "qty": v}) + "\n" for i, v in enumerate(values))).encode()

    for form, values, wanted in ((csv, (3, "1,500", 20), (3, 1500, 20)), (csv, (3, "1 500", "1 000 000"), (3, 1500, 10**6)), (csv, (3, "n/a", "-"), (3, None, None)),
                                 (csv, (3, "12,5"), (3.0, 12.5)), (ndjson, (3, "1,500", "N/A", None), (3, 1500, None, None)),
                                 (ndjson, (3, "15"), (3, 15)), (ndjson, (2.5, ""), (2.5, None))):
        said = refusal(load(node, form(*values), "?table=t&header=yes"))
        c.need("line 3: column qty would become TEXT because of '%s'" % values[1] in said, "%s: %s" % (values, said))
        document(load(node, form(*values), "?table=t&header=yes&ask=no"))
        c.check(query(node, "SELECT qty FROM t") == [(v if v is None else str(v),) for v in values], "ask=no: %s" % (values,))
        execute(node, "DROP TABLE t")
        options = re.search(r"pass ([^(.]*)", said)[1].strip().replace(" and ", "&")
        document(load(node, form(*values), "?table=t&header=yes&" + options))
        c.check(query(node, "SELECT qty, typeof(qty) FROM t") == [(v, {int: "integer", float: "real"}.get(type(v), "null")) for v in wanted], "%s, %s" % (values, options))
        execute(node, "DROP TABLE t")
    for body, declared in ((csv(1, 2, ""), "INTEGER"), (csv("007", 12, "n/a"), "TEXT"), (csv("9.5", "9.60", "10.25"), "REAL"), (csv(3, ".5", "5.", "+1.5", "+2", "-0"), "REAL"),
                           (b"id;qty\n1;9,5\n2;9,60\n", "REAL"), (csv("+4930", "+4940"), "TEXT"), (csv("+4", "-4"), "INTEGER"), (csv("a", "b", 3), "TEXT"), (csv("n/a", "n/a"), "TEXT"),
                           (ndjson("1", "2"), "TEXT"), (ndjson(1, None), "INTEGER")):
        said = refusal(load(node, body.replace(b'""', b""), "?table=t&header=yes"))
        c.need(said == "" and query(node, "SELECT type FROM pragma_table_info('t') WHERE name = 'qty'") == [(declared,)], "%s: %s" % (body, said))
        execute(node, "DROP TABLE t")

    execute(node, "CREATE TABLE n(id, qty INTEGER)", "CREATE TABLE s(id, qty TEXT)")
    c.check("line 3: column qty is numeric, but got the text 'n/a'" in refusal(load(node, csv(3, "n/a"), "?table=n")), "an existing numeric column")
    said = refusal(load(node, json.dumps([{"qty": v} for v in (1, 2, "n/a", 4)]).encode(), "?table=n"))
    c.check("record 3: column qty" in said, "an array on one line: %s" % said)
    c.check(b"got the text 'n/a'" in load(node, csv(3, "n/a", 4), "?table=n&on-error=skip").body and query(node, "SELECT qty FROM n") == [(3,), (4,)], "on-error=skip")
    c.check(refusal(load(node, csv(3, "1 500", "+5"), "?table=n")) + refusal(load(node, csv(3, "n/a"), "?table=s")) == "", "converted values, and TEXT")
    c.check("numbers=@2" in refusal(load(node, 'id,"gr\u00f6\u00dfe ""x"""\n1,2\n2,n/a\n'.encode(), "?table=odd")), "a name that needs escapes")
    said = refusal(load(node, b"a,b,c,d,e,f\n1,1,1,1,1,1\n-,-,-,-,-,-\n", "?table=wide"))
    c.check("numbers=a,b,c,d,e,f." in said, said)

    for value, error in (("many", b"line 3: column qty: cannot read 'many'"), ("12,5", b"decimal=comma"), ("9" * 20, b"as an exact number"), ("--1", b"cannot read")):
        refused = load(node, csv(3, value), "?table=t&header=yes&numbers=@2")
        c.check(error in refused.body and b"nothing was loaded" in refused.body, refused.body)
    c.check(b"no column 'qyt'" in load(node, csv(3), "?table=t&numbers=id,qyt").body, "a misspelled column")
    document(load(node, csv("007", "many", "+5", " -1,200 ", "3.9", "3.10"), "?table=t&header=yes&numbers=QTY&on-error=skip"))
    c.check(query(node, "SELECT qty FROM t") == [(7,), (5,), (-1200,), (3.9,), (3.1,)], "on-error=skip")


def text_in_declared_columns(c):
    """A load is refused exactly if SQLite would store text, and the type isn't meant for text."""
    node = c.started(1)[0]
    values = ("$4.50", "Yes", "true", "F", "n/a", "12%", "2026-12-20", "0x10", "1e", "e1", "+1e5", ".5E-3", "5.", "\t7 ", "007", "1,234.50", "+1 500")
    for declared, said in (("REAL", "numeric"), ("INTEGER", "numeric"), ("DECIMAL(9,2)", "numeric"), ("BOOLEAN", "boolean"),
                           *((other, None) for other in ("DATE", "DATETIME", "TIMESTAMP", "INTERVAL", "ENUM", "JSON", "TEXT", ""))):
        execute(node, "DROP TABLE IF EXISTS t", f"CREATE TABLE t(v {declared})")
        for value in values if said else ("2026-12-20",):
            for options, body in (("&header=yes", f'v\n"{value}"\n"{value}"\n'), ("", json.dumps([{"v": value}]))):
                found = refusal(load(node, body.encode(), "?table=t" + options))
                if found:
                    document(load(node, body.encode(), "?table=t&ask=no" + options))
                is_text = query(node, "SELECT typeof(v) FROM t ORDER BY rowid DESC LIMIT 1") == [("text",)]
                c.check(f"column v is {said}, but got the text" in found if said and is_text else found == "", f"{declared}, {body!r}: {found}")
    execute(node, "CREATE TABLE p(größe REAL, active BOOL)")
    found = refusal(load(node, f"größe,active\nx'00',1\n{'€' * 9},Yes\n".encode(), "?table=p"))
    c.check("line 3: column größe is numeric, but got the text '€€€€€...'. To read numbers, remove words and symbols, and pass numbers=@1. To keep the text, pass ask=no" in found, found)
    found = refusal(load(node, json.dumps([{"active": "Yes"}]).encode(), "?table=p"))
    c.check("is boolean, but got the text 'Yes'. Change such values to 1 or 0" in found and query(node, "SELECT * FROM p") == [], found)
    found = schema_warnings(c, node, 'CREATE TABLE "a\r\n\\\x85\u202eb"(id BLOB DEFAULT (uuid7()));')
    c.check("a?????b.id" in found, found)


def integers_that_would_be_rounded(c):
    node = c.node("a")
    node.wait_ready()
    execute(node, "CREATE TABLE n(id, i INTEGER, r REAL, d DECIMAL(30), t TEXT)")
    for column, value, is_rounded in (
            ("r", "9007199254740993", True), ("r", " -9007199254740993", True), ("i", "9223372036854775809", True), ("d", "+12345678901234567890123", True),
            ("d", "012345678901234567891", True), ("r", '"9,007,199,254,740,993"', True), ("i", "9007199254740993", False), ("i", "-9223372036854775808", False),
            ("r", "1152921504606846976", False), ("r", "12345678901234567000", False), ("r", "9007199254740993.0", False), ("t", "12345678901234567891", False)):
        said = refusal(load(node, f"id,{column}\n1,1\n2,{value}\n".encode(), "?table=n&header=true"))
        c.check(f"line 3: column {column} would round" in said if is_rounded else said == "", f"{value} in {column}: {said}")
    c.check(query(node, "SELECT count(*) FROM n") == [(12,)], "a refused load has changed the table")
    for params in ("", "&ask=false"):
        c.check("would round" in refusal(load(node, b'{"r": 9007199254740993}', "?table=n" + params)), "JSON with %r" % params)
    skipped = load(node, b"7,7,9007199254740993,7,7\n8,8,8,8,8\n", "?table=n&header=false&on-error=skip").body
    c.check(b"would round" in skipped and query(node, "SELECT r FROM n WHERE i IN (7, 8)") == [(8.0,)], "on-error=skip: %s" % skipped)


def cr_line_endings(c):
    node = c.started(1)[0]
    execute(node, "CREATE TABLE t(v)")
    cause = "Convert the line endings"
    os.symlink(os.path.abspath(os.path.join(os.path.dirname(c.args.rqd), "rqsql")), os.path.join(node.work_dir, "rqlite"))

    def outcomes(sql):
        """Whether each way in has refused the file, and what it said."""
        with open(os.path.join(node.work_dir, "f.sql"), "wb") as file:
            file.write(sql.encode())
        response = load(node, sql.encode())
        yield response.status == 400, response.body.decode()
        for words in (("rqctl", "load", "--yes", "f.sql"), ("rqsql", ".read f.sql"), ("rqsql", "-f", "f.sql"), ("rqsql",)):
            done = harness.tool(c, node, *words, stdin=sql, env={})
            yield done.returncode == 1, done.stderr

    row = "INSERT INTO t VALUES(1)"
    for sql in (f"-- rows\r{row};\r", f"{row}; -- one\r{row}\r", f"-- rows\r{row};\r\n", f".headers on\r{row};\r", f"{row} -- one\r, (2);"):
        for is_refused, said in outcomes(sql):
            c.check(is_refused and cause in said, f"{sql!r}: {said}")
    c.check(query(node, "SELECT count(*) FROM t") == [(0,)], "a refused file has written")
    harmless = (f"{row};\r/* one\r; */\r-- the\r-- end;\r", f"-- a stray\rCR\n{row};\n", f"-- rows\r\r\n{row};\r\n", "INSERT INTO t VALUES('-- \r;');\r")
    for sql in harmless:
        for is_refused, said in outcomes(sql):
            c.check(not is_refused, f"{sql!r}: {said}")
    c.check(query(node, "SELECT count(*) FROM t") == [(5 * len(harmless),)], "the rows of harmless files")
    hidden = f"-- rows\r{row};\r"
    c.check(cause in harness.tool(c, node, "rqsql", "--databases", "*", stdin="SELECT 1 -- a\r, 2", env={}).stderr, "rqsql --databases")
    with open(os.path.join(node.work_dir, "f.sql"), "wb") as file:
        file.write(hidden.encode())
    c.check(cause in harness.tool(c, node, os.path.join(node.work_dir, "rqlite"), stdin=".read f.sql\n", env={}).stdout, "as rqlite's shell")
    c.check(cause in Base(node).ask("POST", "/db/execute", hidden, Content_Type="text/plain").body.decode(), "a plain text request")
    for sql, words in (("DELETE FROM t -- only one\rWHERE v = 2", cause), ("DELETE FROM t\0 WHERE v = 2", "a NUL character"),
                       ("DELETE FROM t /* only one\nWHERE v = 2", "comment has no end")):
        for statement in (sql, [sql], [sql + " OR v = ?", 3]):
            for target in ("/db/execute", "/db/request", "/db/execute?queue&wait", "/db/tx"):
                response = Base(node).ask("POST", target, [row, statement])
                said = response.body.decode()
                c.check(response.status == 400 and "statement 2: " in said and words in said, f"{target} {statement!r}: {said}")
        c.check(words in Base(node).ask("POST", "/db/execute", sql, Content_Type="text/plain").body.decode(), f"{sql!r} as plain text")
        c.check(words in Base(node).ask("GET", "/db/query?q=" + quote(sql.replace("DELETE", "SELECT *"))).body.decode(), f"{sql!r} in the URL")
        done = {"type": "ok", "step": 2}
        whole = batch(("BEGIN", None), (row, {"type": "ok", "step": 0}), (sql, {"type": "ok", "step": 1}), ("COMMIT", done),
                      ("ROLLBACK", {"type": "not", "cond": {"type": "ok", "step": 3}}))
        for request in (step(sql), {"type": "sequence", "sql": f"{row}; {sql}"}, whole):
            said = str(Stream(node).send(request, {"type": "close"}))
            c.check(words in said, f"{request}: {said}")
    execute(node, row + " -- trailing NULs\r\0\0", "SELECT '/*;', /* a;\n */ 1 /* a remark\n")
    c.check(query(node, "SELECT count(*) FROM t") == [(5 * len(harmless) + 1,)], "only the request with trailing NULs has written")


def warnings_reach_an_owner(c):
    admin = harness.started(c, 3)
    admin.json("PUT", "/databases/shop", {})
    owner = admin.member("shop", harness.grant("select,insert,update,delete,schema,load", "shop")).within("shop")
    proxy = rqproxy.started(c, list(admin.nodes))
    schema = BLOB_IDS + PHONES + "CREATE VIEW v AS SELECT theirs();"
    c.check(len(warnings(c, owner.on(proxy).request("POST", "/db/load", as_file(schema)))) == 3, "through the proxy")
    c.check("numbers=qty,price" in refusal(owner.on(proxy).request("POST", "/db/load?table=one", TWO_COLUMNS)), "rows through the proxy")
    node = admin.nodes[1]
    for name, content in (("app.db", as_file(schema)), ("rows.csv", TWO_COLUMNS)):
        with open(os.path.join(node.work_dir, name), "wb") as file:
            file.write(content)
    for count, program, *words in ((3, "rqctl", "load", "--yes", "app.db"), (0, "rqsql", ".import rows.csv three numbers=qty,price")):
        done = harness.tool(c, node, program, "--database", "shop", *words)
        c.check(done.returncode == 0 and done.stderr.count("Warning:") == count, done)
    with open(os.path.join(node.work_dir, "sizes.csv"), "w", encoding="utf-8") as file:
        file.write("Größe,active\n4 €,Yes\n")
    done = harness.tool(c, node, "rqsql", "-H", "http://" + proxy.address(), "-u", harness.ADMIN, "--database", "shop", "CREATE TABLE sizes(Größe REAL, active BOOLEAN)", ".import sizes.csv sizes")
    c.check(done.returncode == 1 and "column Größe is numeric, but got the text '4 €'" in done.stderr, done)
    for member in admin.nodes:
        c.check(owner.on(member).rows("SELECT sum(qty) FROM three") == [(1523,)], "the rows on %s" % member.address())


if __name__ == "__main__":
    sys.exit(cases.main([full_text_indexes, regexp_and_null, uuids_as_blobs, numbers_that_became_text, text_in_declared_columns, cr_line_endings,
                         integers_that_would_be_rounded, warnings_reach_an_owner],
                        cases.Case, cases.arguments(__doc__).parse_args()))
