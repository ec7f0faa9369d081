#!/usr/bin/env python3
"""CSV and JSON into virtual tables and views, numbers with decimal commas, and missing JSON keys."""

import json
import os
import sys
import urllib.request

sys.path.insert(0, os.path.join(os.path.dirname(os.path.abspath(__file__)), ".."))
import cases
from cluster_nodes import ask, execute, led, query


def send(node, table, text, params=""):
    """Returns the status and the body."""
    client = node.client(60)
    try:
        response = client.request("POST", f"/db/load?table={table}{params}", text.encode())
    finally:
        client.close()
    return response.status, response.body.decode()


def load(c, node, table, text, params=""):
    status, body = send(node, table, text, params)
    c.check(status == 200, f"{text!r} into {table}: {status} {body}")
    return body


def expect(c, node, sql, rows):
    found = query(node, sql)
    c.check(found == rows, f"{sql}: {found}, not {rows}")


def started(c):
    node = c.node("n1")
    node.wait_ready()
    return node


def virtual_tables_and_views(c):
    """A load resets the schema, and so does a restart, so each load finds its virtual table unconnected."""
    nodes = list(c.started(3))
    execute(led(nodes), "CREATE VIRTUAL TABLE f3 USING fts3(title, body)", "CREATE VIRTUAL TABLE f4 USING fts4(title, body)",
            "CREATE VIRTUAL TABLE f5 USING fts5(title, body)", "CREATE VIRTUAL TABLE box USING rtree(id, west, east, +note)",
            "CREATE VIRTUAL TABLE area USING geopoly(note)", "CREATE TABLE base(a INTEGER, b TEXT)", "CREATE VIEW plain AS SELECT * FROM base",
            "CREATE VIEW writable AS SELECT a, b FROM base",
            "CREATE TRIGGER writes INSTEAD OF INSERT ON writable BEGIN INSERT INTO base VALUES(new.a, upper(new.b)); END")
    for turn in range(2):
        node = nodes[turn]
        for table in ("f3", "f4", "f5"):
            load(c, node, table, "title,body\njam,plums and sugar\n")
            load(c, node, table, json.dumps([{"rowid": 100 * (turn + 1), "body": "plums"}]))
            load(c, node, table, "cake,plums and flour\n", "&header=no")
        load(c, node, "box", f"id;west;east;note\n{turn + 1};2,5;3,75;1,5\n")
        load(c, node, "area", json.dumps([{"_shape": [[0, 0], [2, 0], [2, 2], [0, 0]], "note": "half"}]))
        load(c, node, "WRITABLE", "a,b\n1,x\n")
        if turn == 0:
            nodes[1].stop()
            nodes[1].start()
            nodes[1].wait_ready(60)
            led(nodes)
    for table, text, reason in (("f5", "title,nope\n1,2\n", "has no column nope"), ("plain", "a,b\n1,x\n", "because it is a view"),
                                ("writable", "a,rowid\n1,2\n", "has no column rowid"), ("box", "id,west,east\n7,1,2\n8,2,1\n", "line 3")):
        status, body = send(nodes[0], table, text)
        c.check(status == 400 and reason in body, f"{text!r} into {table}: {status} {body}")
    c.check('"rows_affected":1' in load(c, nodes[0], "box", "id,west,east\n8,2,1\n7,1,2\n", "&on-error=skip"), "a row is skipped")
    execute(nodes[0], "INSERT INTO f5(f5) VALUES('integrity-check')", "INSERT INTO f4(f4) VALUES('integrity-check')")
    for node in nodes:
        for table in ("f3", "f4", "f5"):
            expect(c, node, f"SELECT count(*), max(rowid) FROM {table} WHERE {table} MATCH 'plums'", [(6, 201)])
        expect(c, node, "SELECT * FROM box ORDER BY id", [(1, 2.5, 3.75, "1,5"), (2, 2.5, 3.75, "1,5"), (7, 1, 2, None)])
        expect(c, node, "SELECT sum(geopoly_area(_shape)) FROM area", [(4,)])
        expect(c, node, "SELECT * FROM base", [(1, "X"), (1, "X")])
        c.check("died" not in node.log(), "a service has crashed")


def values_that_a_table_would_not_store(c):
    node = started(c)
    execute(node, "CREATE VIRTUAL TABLE box USING rtree(id, a, b)", "CREATE VIRTUAL TABLE grid USING rtree_i32(id, a, b)",
            "CREATE VIRTUAL TABLE words USING fts5(title)", "CREATE TABLE once(e UNIQUE ON CONFLICT IGNORE)")
    for table, text, reason in (("box", "id,a,b\n1,abc,5\n", "line 2: column a"), ("box", "id,a,b\n1,,5\n", "needs a number"), ("box", "id,a,b\nA7,1,5\n", "needs an integer"),
                                ("box", '[{"id": 1, "a": 1, "b": 2}, {"id": 2, "b": 2}]', "needs a number"), ("box", "id,b\n1,5\n", "lacks the coordinate a"),
                                ("grid", "id,a,b\n1,1,5000000000\n", "32-bit"), ("grid", "id,a,b\n1,1.5,2\n", "32-bit"),
                                ("words", "title,rank\na,3\n", "no column rank"), ("words", "title,words\na,delete-all\n", "no column words")):
        status, body = send(node, table, text, "" if text[0] == "[" else "&header=yes")
        c.check(status == 400 and reason in body, f"{text!r} into {table}: {status} {body}")
    c.check("needs a number" in load(c, node, "box", "id,a,b\n1,x,2\n2,1,2.5\n", "&header=yes&on-error=skip"), "the skipped row is named")
    expect(c, node, "SELECT * FROM box UNION ALL SELECT * FROM grid", [(2, 1, 2.5)])
    c.check('"rows_affected":1}' in load(c, node, "once", "e\na\na\n", "&header=yes"), "an ignored row is not counted")


ASKS = "a question"
REFUSED = "text among numbers"
# The separator, the values of a column, and what a new table and a REAL column hold. None: the texts as they are.
NUMBERS = [
    (";", ["12,5", "1300,25", "7", "-0,75"], [12.5, 1300.25, 7, -0.75], [12.5, 1300.25, 7, -0.75]),
    (";", ["1,200", "12,5 "], [1.2, 12.5], [1.2, 12.5]),
    (";", ["1.234,50", "1.200", "1 000"], [1234.5, 1200, 1000], [1234.5, 1200, 1000]),
    (";", ["1,200", "3,500"], ASKS, ASKS),
    (";", ["12,5", "1.200"], ASKS, ASKS),
    (";", ["12,5", "3.75"], ASKS, ASKS),
    (";", ["3,1", "3,10"], [3.1, 3.1], [3.1, 3.1]),
    (";", ["1,2", "3,4,5"], None, REFUSED),
    (";", ["007,5", "1,5"], REFUSED, [7.5, 1.5]),
    (";", ["1234567890,1234567", "1,5"], [1234567890.1234567, 1.5], [1234567890.1234567, 1.5]),
    (";", ["1234567890,1234568", "1,5"], REFUSED, [1234567890.1234567, 1.5]),
    ("\t", ["10,20", "3,4"], REFUSED, [10.2, 3.4]),
    ("\t", ["10,20", "3,05"], [10.2, 3.05], [10.2, 3.05]),
    (",", ["1,234.50", "1,200", "7.25"], [1234.5, 1200, 7.25], [1234.5, 1200, 7.25]),
    (",", ["1,234,567", "5"], REFUSED, [1234567, 5]),
    (",", ["1,200", "7.25"], REFUSED, ASKS),
    (",", ["1,200", "999"], REFUSED, ASKS),
]


def previewed(c, node, text):
    """What a new table would hold by the preview."""
    shown = json.loads(load(c, node, "t", text, "&preview=whole"))
    column, cells = shown["columns"][1], [row[1] for row in shown["rows"]]
    if column["type"] == "TEXT":
        return [cell["value"] for cell in cells]
    return ASKS if "ambiguous" in column else [float(cell.get("number", cell["value"])) for cell in cells]


def numbers_with_commas(c):
    node = started(c)
    for number, (separator, values, in_new, in_real) in enumerate(NUMBERS):
        text = f"id{separator}amount\n" + "".join(f'{i}{separator}"{value}"\n' for i, value in enumerate(values))
        execute(node, f"CREATE TABLE real{number}(id, amount REAL)", f"CREATE TABLE text{number}(id, amount TEXT)")
        for table, params, wanted in (("new", "", in_new), ("real", "", in_real), ("text", "", None), ("raw", "&ask=no", None)):
            status, body = send(node, f"{table}{number}", text, params)
            if status == 400:
                found = ASKS if "pass decimal=comma or decimal=point" in body else REFUSED if "To keep the text, pass ask=no" in body else body
            else:
                found = [row[0] for row in query(node, f"SELECT amount FROM {table}{number}")]
            c.check(found == (wanted or values), f"{values} into {table}: {found}")
        c.check(previewed(c, node, text) == (values if in_new in (None, REFUSED) else in_new), f"the preview of {values}")
    expect(c, node, "SELECT count(*) FROM sqlite_schema WHERE name = 'new3'", [(0,)])
    load(c, node, "answered", "id;amount\n1;1,200\n", "&decimal=point")
    load(c, node, "weights", "price;kg\n12,5;1,200\n")
    execute(node, "CREATE TABLE other(place POINT, tags JSON, price DECIMAL(8, 2))")
    load(c, node, "other", "place;tags;price\n12,5;1,2;9,99\n")
    expect(c, node, "SELECT answered.amount, kg, other.* FROM answered, weights, other", [(1200, 1.2, "12,5", "1,2", 9.99)])
    load(c, node, "late", "id;amount\n" + "1;1,200\n" * 20000 + "2;0,5\n")
    expect(c, node, "SELECT round(sum(amount), 1) FROM late", [(24000.5,)])


def missing_keys_take_defaults(c):
    nodes = list(c.started(3))
    execute(led(nodes), "CREATE TABLE jar(id INTEGER PRIMARY KEY, state TEXT DEFAULT 'closed', label TEXT, size INT NOT NULL DEFAULT (2 + 3), "
            "tag DEFAULT (hex(randomblob(8))), twice AS (2 * size))")
    rows = [{"state": "open", "label": "plum", "size": 1, "tag": "a", "twice": 0}, {"label": "fig"}, {"state": None, "size": 2}, {}, {"tag": None}]
    load(c, nodes[0], "jar", json.dumps(rows))
    load(c, nodes[1], "jar", '{"size":7}\n{}\n{"size":null}\n', "&on-error=skip")
    for node in nodes:
        expect(c, node, "SELECT state, label, twice, length(tag) FROM jar ORDER BY id",
               [("open", "plum", 2, 1), ("closed", "fig", 10, 16), (None, None, 4, 16), ("closed", None, 10, 16), ("closed", None, 10, None),
                ("closed", None, 14, 16), ("closed", None, 10, 16)])
        expect(c, node, "SELECT * FROM jar", query(nodes[0], "SELECT * FROM jar"))
    load(c, nodes[0], "fresh", '[{"a":1,"b":null},{"b":2},{"a":null}]')
    expect(c, nodes[0], "SELECT a, b, (SELECT group_concat(type) FROM pragma_table_info('fresh')) FROM fresh",
           [(1, None, "INTEGER,INTEGER"), (None, 2, "INTEGER,INTEGER"), (None, None, "INTEGER,INTEGER")])
    shown = json.loads(load(c, nodes[0], "jar", '[{"state":null,"label":"a"},{"label":"b"}]', "&preview=whole"))["rows"]
    c.check([row[0] for row in shown] == [{"type": "null"}, {"type": "null", "missing": True}], f"the preview: {shown}")


def a_skipped_row_leaves_nothing(c):
    """Also if a trigger fails after the row was written."""
    node = started(c)
    execute(node, "CREATE TABLE item(id INTEGER PRIMARY KEY, amount)", "CREATE TABLE log(amount INT) STRICT",
            "CREATE TRIGGER logged AFTER INSERT ON Item BEGIN INSERT INTO log VALUES(new.amount); SELECT RAISE(FAIL, 'negative') WHERE new.amount < 0; END")
    body = load(c, node, "item", '[{"id":1,"amount":5},{"id":2,"amount":"many"},{"id":3,"amount":-1},{"id":4,"amount":6}]', "&on-error=skip")
    c.check('"rows_affected":2' in body and "cannot store TEXT" in body and "negative" in body, f"two rows are skipped: {body}")
    expect(c, node, "SELECT id FROM item", [(1,), (4,)])
    expect(c, node, "SELECT amount FROM log", [(5,), (6,)])


def a_new_table_is_in_the_change_stream(c):
    node = started(c)
    ask(node, "PUT", "/db/changes")
    first = execute(node, "CREATE TABLE marker(x)", params="raft_index")["raft_index"]
    load(c, node, "t", '{"a":1}')
    events = []
    with urllib.request.urlopen(f"http://{node.address()}/db/changes?from={first + 1}", timeout=60) as stream:
        while not events:
            events = json.loads(stream.readline()).get("events", [])
    c.check([event["op"] for event in events] == ["SCHEMA", "INSERT"], f"the events: {events}")


TESTS = [virtual_tables_and_views, values_that_a_table_would_not_store, numbers_with_commas, missing_keys_take_defaults, a_skipped_row_leaves_nothing, a_new_table_is_in_the_change_stream]

if __name__ == "__main__":
    sys.exit(cases.main(TESTS, cases.Case, cases.arguments(__doc__).parse_args()))
