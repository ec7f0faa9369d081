#!/usr/bin/env python3
"""The UUID functions and REGEXP, and the warning of a load about other functions."""

import contextlib
import json
import os
import re
import sqlite3
import subprocess
import sys
import uuid

sys.path.insert(0, os.path.join(os.path.dirname(os.path.abspath(__file__)), ".."))
import cases
import named_form
import rqproxy
from cluster_nodes import ask, document, execute, led, query
from session.transactions import Transaction

SAMPLE = "017f22e2-79b0-7cc3-98c4-dc0c0c07398f"
SCHEMA = r"""CREATE TABLE t(id TEXT PRIMARY KEY DEFAULT (uuid4()), v NOT NULL CHECK(v REGEXP '^\w+$'), bytes AS (uuid_blob(id)));
CREATE INDEX numbers ON t(uuid_str(id)) WHERE v REGEXP '\d';
CREATE TABLE log(id UNIQUE, at);
CREATE TRIGGER logs AFTER INSERT ON t BEGIN INSERT INTO log VALUES(uuid7(), unixepoch()); END;"""
MANY = "WITH RECURSIVE n(i) AS (SELECT 1 UNION ALL SELECT i + 1 FROM n LIMIT %d) "


def result(node, *statement, path="/db/query"):
    found = json.loads(ask(node, "POST", path, [list(statement)]).body)["results"][0]
    return found.get("error") or found.get("values", [[None]])[0][0]


def load(node, body, params=""):
    with contextlib.closing(node.client()) as client:
        return client.request("POST", "/db/load" + params, body)


def as_file(sql):
    with contextlib.closing(sqlite3.connect(":memory:")) as db:
        db.create_function("theirs", 1, lambda v: v, deterministic=True)
        db.create_function("regexp", 2, lambda _, text: None if text is None else text.isascii(), deterministic=True)
        db.executescript(sql)
        return db.serialize()


def uuids_are_equal_on_all_nodes(c):
    cluster = c.started(3)
    leader = led(cluster.nodes)
    late = next(n for n in cluster if n is not leader)
    late.kill_tree()
    shown = []
    document(load(leader, (SCHEMA + "INSERT INTO t(v) VALUES('load');" * 3).encode()))
    document(load(leader, b"v\ncsv\ncsv\n", "?table=t"))
    for door in (leader, rqproxy.started(c, [leader])):
        execute(door, MANY % 100 + "INSERT INTO t(v) SELECT i FROM n")
        execute(door, *["INSERT INTO t(v) VALUES('queued')"] * 2, params="queue&wait")
        tx = Transaction(door, None)
        for _ in range(2):
            shown += [r["values"][0][0] for r in tx.run(*["INSERT INTO t(v) VALUES(abs(random())) RETURNING id"] * 2)]
        c.check(tx.commit()[0] == 200, "the commit")
    execute(leader, "VACUUM")
    late.start()
    late.wait_ready()
    rows = [[query(n, "SELECT * FROM " + table, "linearizable") for table in ("t", "log")] for n in cluster]
    c.check(rows[0] == rows[1] == rows[2], "the nodes differ")
    ids = [row[0] for row in rows[0][0]]
    c.check(len(ids) == 217 and set(shown) < set(ids) and all(uuid.UUID(i).version == 4 for i in ids), "the ids: %s" % ids[:3])
    c.check(all(uuid.UUID(i).version == 7 and (uuid.UUID(i).int >> 80) // 1000 == at for i, at in rows[0][1]), "uuid7() has another time")
    for form in ("", "?vacuum", "?fmt=sql"):
        backup = ask(leader, "GET", "/db/backup" + form).body
        execute(leader, "DROP TABLE t", "DROP TABLE log")
        c.check("warnings" not in document(load(leader, backup)) and query(leader, "SELECT * FROM t") == rows[0][0], "a backup%s" % form)


def uuid_values(c):
    node = c.started(1)[0]
    first = Transaction(node, None, ["CREATE TABLE first AS SELECT random(), uuid4()", "SELECT * FROM first"])
    c.check(first.commit()[0] == 200 and [list(query(node, "SELECT * FROM first")[0])] == first.results[1]["values"], "a database's first write")
    index = execute(node, SCHEMA, params="raft_index")["raft_index"]
    for path in ("/db/query", "/db/query?as_of=%d" % index):
        for name, version in (("uuid", 4), ("uuid4", 4), ("uuid4_str", 4), ("gen_random_uuid", 4), ("uuid7", 7), ("uuid7_str", 7)):
            two = result(node, MANY % 2 + "SELECT group_concat(DISTINCT %s()) FROM n" % name, path=path).split(",")
            c.check([uuid.UUID(i).version for i in two] == [version] * 2, "%s(): %s" % (name, two))
    for sql, wanted in (("uuid_str(uuid_blob(x))", SAMPLE), ("uuid_str('{' || upper(x) || '}')", SAMPLE), ("uuid_str(replace(x, '-', ''))", SAMPLE),
                        ("uuid7_timestamp_ms(x)", 1645557742000), ("uuid7_timestamp_ms(uuid7(5))", 5000), ("uuid7_timestamp_ms(uuid4())", None),
                        ("uuid_str(x || '0')", None), ("uuid_str(substr(x, 1, 35))", None), ("uuid_blob('')", None), ("uuid_blob(x'00')", None),
                        ("uuid_str(NULL)", None), ("uuid7(-1)", None), ("uuid7(1 << 62)", None), ("uuid7(1 << 40)", None), ("uuid7('a')", None),
                        ("uuid_str()", "wrong number of arguments to function uuid_str()")):
        found = result(node, "SELECT %s FROM (SELECT ? AS x)" % sql, SAMPLE)
        c.check(found == wanted, "%s: %s" % (sql, found))
    c.check("non-deterministic" in result(node, "CREATE INDEX i ON t(uuid4())", path="/db/execute"), "an index on uuid4()")


def regexp_matches(c):
    node = c.started(1)[0]
    execute(node, "CREATE TABLE t(v)")
    texts = ["", "a", "b", "xb", "ab\n", "a\nb", "\u00c9cole", "a.b@c-d.org", "a\0b", "abab", "12-345", "(*"]
    for pattern in ("", "^a|b", "b$", "a.b", "(?s)a.b", "^a+?$", r"^\w+$", "(?i)\u00e9COLE", r"^[\w.]+@[\w-]+\.[a-z]{2,}$", r"(ab)\1", r"(?<!a)b",
                    r"\b\d{3}\b", "[(*]", r"\(*b", "(?-i:a)", "(?i)^[a-\u0800]+$"):
        found = query(node, ["SELECT value REGEXP ?1, regexp_like(value, ?1) FROM json_each(?2)", pattern, json.dumps(texts)])
        c.check(found == [(bool(re.search(pattern, text)),) * 2 for text in texts], "%s: %s" % (pattern, found))
    for pattern in ("(", "a{2,1}", r"\C", r"a\X", "(a)(?1)", "(a)(?-1)", "a(?R)?", "a(*SKIP)b", "(*CRLF)a", "(a(*sr:b))", "a" * 8193):
        found = result(node, "SELECT 'ab' REGEXP ?", pattern)
        c.check("invalid REGEXP pattern at offset" in str(found), "%.20s: %s" % (pattern, found))
    for sql, wanted in (("NULL REGEXP ''", "0"), ("12 REGEXP 2", "1"), ("x'' REGEXP '^$'", "1"), ("'a' REGEXP NULL", "is NULL"), ("x'ff' REGEXP 'a'", "UTF-8")):
        c.check(wanted in str(result(node, "SELECT " + sql)), sql)


def regexp_classes_are_complete(c):
    node = c.started(1)[0]
    execute(node, "CREATE TABLE t(v)")
    edges = [0x41, 0xfe, 0xff, 0x100, 0x101, 0x17e, 0x7ffe, 0x7fff, 0x8000, 0x8001, 0xd7ff, 0xfffe, 0xffff, 0x10000, 0x10001, 0x1f300]
    texts = [chr(edge + step) for edge in edges for step in (-1, 0, 1) if edge + step != 0xd800]
    for first in edges[:4]:
        for last in (edge for edge in edges if edge >= first):
            for others in (0x200, 0x9000, 0x1f300):
                inside = "%c-%c" % (first, last) + "".join(chr(others + 2 * i) for i in range(7))
                found = query(node, ["SELECT value REGEXP ?, value REGEXP ? FROM json_each(?)", "[%s]" % inside, "[^%s]" % inside, json.dumps(texts)])
                wanted = [bool(re.match("[%s]" % inside, text)) for text in texts]
                c.check(found == [(one, not one) for one in wanted], "the class %a" % inside)
    # A file of version 0.5, whose indexes were computed without the letter.
    letters = "[\u00c0-\u017e%s]" % "".join(chr(0x1f300 + 2 * i) for i in range(5))
    for index in ("(v REGEXP '%s')", "(v) WHERE v REGEXP '%s'", "(v) WHERE v NOT REGEXP '%s'"):
        document(load(node, as_file("CREATE TABLE t(v); CREATE INDEX i ON t%s; INSERT INTO t VALUES('\u0141')" % (index % letters))))
        c.check(result(node, "PRAGMA integrity_check") == "ok" and query(node, "SELECT v FROM t") == [("\u0141",)], index)


def costly_patterns_end(c):
    node = c.started(1)[0]
    execute(node, "CREATE TABLE t(v)")
    for pattern in ("^(0+)+$", "(0|1)*$", "0*[ab]", "0{60000}[ab]", r"(0*)\1[ab]", "(?<=0{60000})0[ab]", "(?i)" + r"[\x{100}-\x{10ffff}]" * 400):
        for sql, path in (("", "/db/query"), ("INSERT INTO t ", "/db/execute")):
            found = result(node, sql + "SELECT hex(zeroblob(500000)) || '!' REGEXP ?", pattern, path=path)
            c.check("REGEXP pattern too complex" in str(found), "%.20s: %s" % (pattern, found))
    c.check(result(node, r"SELECT hex(zeroblob(5000000)) REGEXP '^\d+$'") == 1, "a simple pattern on a long text")


def regexp_counts_as_steps(c):
    node = c.started(1, ["-write-step-budget", "100000"])[0]
    execute(node, "CREATE TABLE t(v)")
    insert = MANY % 100 + "INSERT INTO t SELECT 'aaaaaaaaaaaa' || i REGEXP ? FROM n"
    execute(node, [insert, "^a+$"])
    found = result(node, insert, "^(a+)+$", path="/db/execute")
    c.check("step" in str(found), "backtracking is free: %s" % found)


def a_load_names_missing_functions(c):
    node = c.started(1)[0]
    accepted = """CREATE TABLE t(a DEFAULT (f1(f2())), b DEFAULT (uuid4() || 'quoted()'), c DEFAULT (vector32('[1]')));
        CREATE VIEW v AS SELECT f3(a) AS a FROM t;
        CREATE TRIGGER i AFTER INSERT ON t WHEN f4() BEGIN SELECT f1(); END;
        CREATE TRIGGER u AFTER UPDATE OF c ON t BEGIN SELECT f5(); END;
        CREATE TRIGGER d BEFORE DELETE ON t BEGIN SELECT f6(); END;
        CREATE TRIGGER w INSTEAD OF UPDATE ON v BEGIN SELECT f7(); END;"""
    for door, body in ((node, accepted.encode()), (node, as_file(accepted)), (rqproxy.started(c, [node]), as_file(accepted))):
        response = load(door, body)
        warning = response.get("X-Rq-Warning") or ""
        c.check(sorted(re.findall(r"(\w+)\(\)", warning)) == ["f%d" % i for i in range(1, 8)] and document(response)["warnings"] == [warning], response.body)
    c.check("warnings" not in document(load(node, b"SELECT 1;")), "a load that leaves the schema alone")
    for sql in ("(a CHECK(theirs(a)))", "(a, b AS (theirs(a)))", "(a, b AS (theirs(a)) STORED)", "(a); CREATE INDEX x ON s(theirs(a))", "(a); CREATE INDEX x ON s(a) WHERE theirs(a)"):
        for body in (b"DROP TABLE IF EXISTS s; CREATE TABLE s%s;" % sql.encode(), as_file("CREATE TABLE s" + sql)):
            said = load(node, body).body
            c.check(re.search(rb"function[a-z :]* theirs", said), "%s: %s" % (sql, said))
    many = "CREATE VIEW many AS SELECT %s;" % ", ".join('"f""%d"()' % i for i in range(50))
    c.check("and others" in document(load(node, many.encode()))["warnings"][0], "a long list")


def a_load_by_the_shell_warns(c):
    node = c.started(1)[0]
    execute(node, "CREATE TABLE first(a)")
    path = os.path.join(node.work_dir, "dump.sql")
    with open(path, "w", encoding="utf-8") as file:
        file.write("PRAGMA foreign_keys=OFF;\nBEGIN TRANSACTION;\nCREATE TABLE t(a DEFAULT (theirs()));\nCOMMIT;\n")
    database = ["--database", named_form.NAME] * named_form.is_on
    for program, *words in (("rqctl", "load", "--yes", path), ("rqsql", ".read " + path)):
        done = subprocess.run([os.path.join(os.path.dirname(c.args.rqd), program), "-H", node.address(), *database, *words],
                              stdin=subprocess.DEVNULL, capture_output=True, text=True, check=False)
        c.check(done.returncode == 0 and "theirs()" in done.stderr, "%s: %s" % (program, done))
        execute(node, "DROP TABLE t")


if __name__ == "__main__":
    sys.exit(cases.main([uuids_are_equal_on_all_nodes, uuid_values, regexp_matches, regexp_classes_are_complete, costly_patterns_end,
                         regexp_counts_as_steps, a_load_names_missing_functions, a_load_by_the_shell_warns], cases.Case, cases.arguments(__doc__).parse_args()))
