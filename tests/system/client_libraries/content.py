"""Compares the content of two SQLite files whose generated IDs and times differ."""

import collections
import contextlib
import re
import sqlite3

TIME = re.compile(r"\d{4}-\d\d-\d\d[T ]\d\d:\d\d:\d\d(\.\d+)?Z?")
JSONB_TIME = re.compile(rb"\xc3\r\d{13}")    # an integer of 13 digits: milliseconds since 1970


def content(path, ids, references):
    """Counts the tables and rows of a file.

    ids matches the "table.column" names that hold generated values, which are left out. A reference is replaced with the row that
    it leads to. references maps "table.column" to (table, column) for references that the schema doesn't declare.
    """
    with contextlib.closing(sqlite3.connect(path)) as db:
        db.row_factory = sqlite3.Row
        # libSQL keeps a vector index in shadow tables; rq doesn't.
        schema = dict(db.execute("SELECT name, sql FROM sqlite_schema WHERE type = 'table' AND name NOT GLOB 'sqlite_*' AND name NOT GLOB '*_shadow'"))
        rows, parents = {}, dict(references)
        for table in schema:
            rows[table] = db.execute('SELECT * FROM "%s"' % table).fetchall()
            for key in db.execute("SELECT * FROM pragma_foreign_key_list(?)", (table,)):
                parents["%s.%s" % (table, key["from"])] = key["table"], key["to"] or "id"
        by_key = {(table, column): {row[column]: row for row in rows[table]} for table, column in set(parents.values())}

        def normal(name, value):
            if value is not None and name in parents:
                parent = by_key[parents[name]].get(value)
                return "dangling" if parent is None else describe(parents[name][0], parent)
            if isinstance(value, bytes):
                return JSONB_TIME.sub(b"TIME", value)
            return TIME.sub("TIME", value) if isinstance(value, str) else value

        def describe(table, row):
            columns = (("%s.%s" % (table, column), row[column]) for column in dict(row))
            return tuple((name, normal(name, value)) for name, value in columns if name in parents or not re.fullmatch(ids, name))

        return collections.Counter([*schema.values(), *(describe(table, row) for table in rows for row in rows[table])])
