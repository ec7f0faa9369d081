#!/usr/bin/env python3
"""Vector indexes refuse vectors of the wrong size or type, and databases that already hold some stay usable."""

import json
import os
import sqlite3
import struct
import sys

sys.path.insert(0, os.path.join(os.path.dirname(os.path.abspath(__file__)), ".."))
import cases
from cluster_nodes import PATIENT, ask, execute, led, query
from loading.table_loads import expect, load, send, started

FOUR = "vector index(insert): dimensions are different: 4 != 3"
DOUBLES = "vector index(insert): vector type differs from column type: 2 != 1"
GOOD, BAD = "vector32('[1,0,0]')", "vector32('[0,1,0,0]')"


def errors(node, *statements, params=""):
    answer = json.loads(ask(node, "POST", "/db/request" + (params or "?transaction=false"), list(statements), timeout=60).body)
    return [result["error"] for result in answer["results"] if "error" in result]


def refuses(c, node, message, *statements, params=""):
    found = errors(node, *statements, params=params)
    c.check(len(found) == 1 and message in found[0], f"{statements}: {found}")


def upload(node, data):
    client = node.client(60)
    try:
        response = client.request("POST", "/db/load", data)
    finally:
        client.close()
    return response.status, response.body.decode()


def writes(c):
    nodes = list(c.started(3, PATIENT))
    node = led(nodes)
    execute(node, "CREATE TABLE note(id INTEGER PRIMARY KEY, twice AS (2 * id), e F32_BLOB(3))", "CREATE INDEX near ON note(libsql_vector_idx(e))",
            "CREATE TABLE inbox(e)", "CREATE TRIGGER copies AFTER INSERT ON inbox BEGIN INSERT INTO note(e) VALUES(new.e); END",
            "CREATE TABLE staged(id INTEGER PRIMARY KEY, twice AS (2 * id), e F32_BLOB(3))", f"INSERT INTO staged VALUES(9, {BAD})",
            f"INSERT INTO note VALUES(1, {GOOD}), (2, NULL), (3, '[0,0,1]')")
    for sql in (f"INSERT INTO note(e) VALUES({GOOD}), ({BAD})", f"INSERT OR IGNORE INTO note(e) VALUES({BAD})", f"REPLACE INTO note VALUES(1, {BAD})",
                f"UPDATE note SET e = {BAD} WHERE id = 2", f"INSERT INTO note VALUES(1, NULL) ON CONFLICT DO UPDATE SET e = {BAD}",
                f"INSERT INTO inbox VALUES({BAD})", "INSERT INTO note(e) VALUES('[1,2,3,4]') RETURNING id", "INSERT INTO note SELECT id, e FROM staged"):
        refuses(c, node, FOUR, sql)
    refuses(c, node, DOUBLES, "INSERT INTO note(e) VALUES(vector64('[1,2,3]'))")
    refuses(c, node, "vector index(insert): a vector is a BLOB", "INSERT INTO note(e) VALUES(7)")
    refuses(c, node, "UNIQUE", f"INSERT OR FAIL INTO note VALUES(7, {BAD}), (1, NULL)")
    refuses(c, node, FOUR, f"INSERT INTO note VALUES(8, {GOOD})", f"INSERT INTO note(e) VALUES({BAD})", params="?transaction")
    refuses(c, node, FOUR, "BEGIN", f"INSERT INTO note VALUES(4, {GOOD})", f"INSERT INTO note(e) VALUES({BAD})", "COMMIT")
    branch = json.loads(ask(node, "POST", "/db/branches").body)["branch"]
    refuses(c, node, FOUR, f"INSERT INTO note(e) VALUES({BAD})", params="?branch=" + branch)

    c.check(FOUR in upload(node, f"INSERT INTO note VALUES(5, NULL);\nINSERT INTO note(e) VALUES({BAD});".encode())[1], "a load of SQL")
    rows = '{"id":5,"e":[1,1,1]}\n{"id":6,"e":[1,1,1,1]}\n'
    c.check("line 2: " + FOUR in send(node, "note", rows)[1], "a load of JSON")
    c.check(FOUR in load(c, node, "note", rows, "&on-error=skip"), "the skipped row is listed")

    execute(node, "ALTER TABLE note RENAME COLUMN e TO v", "ALTER TABLE note RENAME TO memo", "VACUUM")
    nodes[1].stop()
    nodes[1].start()
    nodes[1].wait_ready(60)
    node = led(nodes)
    refuses(c, nodes[1], FOUR, f"INSERT INTO memo(v) VALUES({BAD})")
    refuses(c, node, "3 != 4, in the row of memo with rowid 1", "ALTER TABLE memo ALTER COLUMN v TO v F32_BLOB(4)")
    refuses(c, node, FOUR, "BEGIN", "DROP INDEX near", f"INSERT INTO memo(v) VALUES({BAD})", "ROLLBACK", f"INSERT INTO memo(v) VALUES({BAD})")
    for each in nodes:
        expect(c, each, "SELECT (SELECT group_concat(id) FROM memo), (SELECT count(*) FROM inbox)", [("1,2,3,4,5", 0)])
    execute(node, "UPDATE memo SET v = NULL", "ALTER TABLE memo ALTER COLUMN v TO v F32_BLOB(4)", f"UPDATE memo SET v = {BAD}", "DELETE FROM memo")


def interactive_transactions(c):
    node = started(c)
    execute(node, "CREATE TABLE t(id INTEGER PRIMARY KEY, e F32_BLOB(3))", f"INSERT INTO t VALUES(1, {GOOD})", "CREATE INDEX near ON t(libsql_vector_idx(e))")
    baton = None
    for sql in ("BEGIN", f"INSERT INTO t VALUES(2, {GOOD})", f"INSERT INTO t VALUES(3, {GOOD}), (4, {BAD})", "COMMIT"):
        answer = json.loads(ask(node, "POST", "/v2/pipeline", {"baton": baton, "requests": [{"type": "execute", "stmt": {"sql": sql}}]}, timeout=60).body)
        baton = answer["baton"]
        c.check(answer["results"][0].get("error", {}).get("message") == (FOUR if BAD in sql else None), f"{sql}: {answer}")
    expect(c, node, "SELECT id, length(e) FROM t", [(1, 12), (2, 12)])


def undo(c):
    node = started(c)
    execute(node, "CREATE TABLE t(id INTEGER PRIMARY KEY, e F32_BLOB(3))", f"INSERT INTO t VALUES(1, {BAD})")
    repaired = execute(node, f"UPDATE t SET e = {GOOD}", params="raft_index")["raft_index"]
    execute(node, "CREATE INDEX near ON t(libsql_vector_idx(e))")
    answer = ask(node, "POST", f"/db/undo?from={repaired}", timeout=60)
    c.check(answer.status != 200 and FOUR.encode() in answer.body, f"undo: {answer.status} {answer.body}")
    expect(c, node, "SELECT length(e) FROM t", [(12,)])


def kinds_of_indexes(c):
    node = started(c)
    execute(node, "CREATE TABLE t(kind, e F32_BLOB(3))", f"INSERT INTO t VALUES('a', {GOOD}), ('b', {BAD})")
    refuses(c, node, FOUR + ", in the row of t with rowid 2", "CREATE INDEX whole ON t(libsql_vector_idx(e))")
    execute(node, "CREATE INDEX part ON t(libsql_vector_idx(e)) WHERE kind = 'a'",
            f"WITH RECURSIVE n(i) AS (SELECT 1 UNION ALL SELECT i + 1 FROM n LIMIT 70000) INSERT INTO t SELECT 'b', {BAD} FROM n")
    refuses(c, node, FOUR, "UPDATE t SET kind = 'a' WHERE rowid = 2")
    refuses(c, node, FOUR, "UPDATE t SET kind = iif(rowid = 70000, 'a', 'c')")
    expect(c, node, "SELECT name FROM sqlite_schema WHERE type = 'index'", [("part",)])

    execute(node, "CREATE TABLE computed(source, e F32_BLOB(3) AS (vector32(source)))", "CREATE INDEX c ON computed(libsql_vector_idx(e))",
            "INSERT INTO computed VALUES('[1,2,3]')")
    refuses(c, node, FOUR, "UPDATE computed SET source = '[1,2,3,4]'")
    execute(node, "CREATE TABLE pairs(a, b, e F32_BLOB(3), PRIMARY KEY(a, b)) WITHOUT ROWID")
    refuses(c, node, "unsupported for tables without ROWID and composite primary key", "CREATE INDEX p ON pairs(libsql_vector_idx(e))")

    execute(node, "CREATE TABLE keyed(e FLOAT64 ( 2 ), note, name TEXT PRIMARY KEY) WITHOUT ROWID", "CREATE INDEX k ON keyed(libsql_vector_idx(e, 'metric=l2'))",
            "INSERT INTO keyed(name, e) VALUES('pear', vector64('[1,1]')), ('fig', vector64('[5,5]')), ('lime', '[1,1]'), ('plum', vector64('[2,2]'))")
    refuses(c, node, "differs from column type: 1 != 2", "INSERT INTO keyed(name, e) VALUES('kiwi', vector32('[1,1]'))")
    refuses(c, node, "dimensions are different: 1 != 2", "UPDATE keyed SET name = 'date', e = vector64('[1]') WHERE name = 'fig'")
    for name in ("k", "MAIN.k"):
        expect(c, node, f"SELECT name FROM vector_top_k('{name}', '[0,0]', 3) JOIN keyed ON name = id", [("lime",), ("pear",), ("plum",)])
    refuses(c, node, "vector index(search): dimensions are different: 3 != 2", "SELECT id FROM vector_top_k('k', '[0,0,0]', 3)")
    refuses(c, node, "vector index(search): vector type differs", "INSERT INTO t(kind) SELECT id FROM vector_top_k('k', vector32('[0,0]'), 3)")

    execute(node, "CREATE TABLE untyped(e BLOB)", "CREATE INDEX u ON untyped(libsql_vector_idx(e))", f"INSERT INTO untyped VALUES({GOOD})")
    expect(c, node, "SELECT id FROM vector_top_k('u', '[1,1,1]', 3)", [(1,)])
    refuses(c, node, "vector index(search): dimensions are different: 2 != 3", "SELECT id FROM vector_top_k('u', '[1,1]', 3)")


def rows_from_an_earlier_release(c):
    node = started(c)
    path = os.path.join(node.work_dir, "old.db")
    db = sqlite3.connect(path)
    db.executescript("CREATE TABLE note(id INTEGER PRIMARY KEY, title, e F32_BLOB(3)); CREATE INDEX near ON note(e) WHERE 'libsql_vector_idx' = 'cosine'")
    db.executemany("INSERT INTO note(e) VALUES(?)", [(struct.pack("<3f", 1, 0, 0),), (struct.pack("<4f", 1, 0, 0, 0),), (7,)])
    db.commit()
    db.close()
    with open(path, "rb") as f:
        c.need(upload(node, f.read())[0] == 200, "the file is loaded")
    for _ in range(2):
        execute(node, "VACUUM", "REINDEX", "UPDATE note SET title = 'kept', e = e", "ALTER TABLE note ALTER COLUMN title TO title TEXT",
                "CREATE INDEX IF NOT EXISTS near ON note(libsql_vector_idx(e))")
        refuses(c, node, FOUR, f"INSERT INTO note(e) VALUES({BAD})")
        expect(c, node, "SELECT id FROM vector_top_k('near', '[1,0,0]', 5)", [(1,)])
        rows, dump = query(node, "SELECT * FROM note"), ask(node, "GET", "/db/backup?fmt=sql").body
        execute(node, "DROP TABLE note")
        status, body = upload(node, dump)
        c.check(status == 200 and "error" not in body and len(rows) == 3, f"the dump is loaded: {body}")
        expect(c, node, "SELECT * FROM note", rows)
    execute(node, f"UPDATE note SET e = {GOOD} WHERE id = 2", "DELETE FROM note WHERE id = 3")


if __name__ == "__main__":
    sys.exit(cases.main([writes, undo, interactive_transactions, kinds_of_indexes, rows_from_an_earlier_release], cases.Case, cases.arguments(__doc__).parse_args()))
