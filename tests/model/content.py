"""The schema and rows of a SQLite database, in a form that can be compared. Hidden rowids are not part of it."""

import re
import sqlite3
from collections import Counter, namedtuple

# tables: {name: Rows}. objects: {(type, name, table)} of indexes, triggers and views. problems: failed integrity checks.
Content = namedtuple("Content", "tables objects sequences problems")
Rows = namedtuple("Rows", "columns rows")
SHADOW = re.compile(r"(.*)_(data|idx|content|docsize|config|node|parent|rowid)$", re.S)


class Fault(Exception):
    """The product broke the rule. Shrinking preserves `kind`."""

    def __init__(self, kind, detail):
        super().__init__("%s: %s" % (kind, detail))
        self.kind = kind
        self.detail = detail


def quoted(name):
    return '"%s"' % name.replace('"', '""')


def listed(names):
    return ", ".join(map(quoted, names))


def strict(value):
    """Wraps a REAL in a tuple, because Python considers 1 and 1.0 equal."""
    return (value,) if isinstance(value, float) else value


def plain(value):
    return value[0] if isinstance(value, tuple) else value


def literal(value):
    value = plain(value)
    if value is None:
        return "NULL"
    if isinstance(value, bytes):
        return "x'%s'" % value.hex()
    if isinstance(value, str):
        return "'%s'" % value.replace("'", "''")
    return repr(value)


def shown(row):
    """A row for a message, with long values abbreviated."""
    if row is None:
        return "no row"
    return "(%s)" % ", ".join("%s... [%d]" % (literal(v[:12]), len(v)) if isinstance(v, (str, bytes)) and len(v) > 40 else literal(v) for v in row)


def opened(image=None):
    """An in-memory database with the bytes of a SQLite file."""
    db = sqlite3.connect(":memory:", isolation_level=None)
    if image:
        db.deserialize(image[:18] + b"\1\1" + image[20:])       # An in-memory database can't be in WAL mode.
    return db


def kinds_of_tables(db):
    """{name: "table", "fts", "rtree", or "index" for an external-content FTS5 table}, without shadow tables."""
    kinds = {}
    for name, sql in db.execute(r"SELECT name, sql FROM main.sqlite_master WHERE type = 'table' AND name NOT LIKE 'sqlite\_%' ESCAPE '\' ORDER BY name"):
        if not sql.startswith("CREATE VIRTUAL"):
            kinds[name] = "table"
        else:
            kinds[name] = "rtree" if "USING rtree" in sql else "index" if "content=" in sql else "fts"
    return {name: kind for name, kind in kinds.items() if not (SHADOW.match(name) and kinds.get(SHADOW.match(name)[1], "table") != "table")}


def rebuild_indexes(db):
    for name, kind in kinds_of_tables(db).items():
        if kind == "index":
            db.execute("INSERT INTO main.%s(%s) VALUES('rebuild')" % (quoted(name), quoted(name)))


def sequences_of(db):
    counted = db.execute("SELECT 1 FROM main.sqlite_master WHERE name = 'sqlite_sequence'").fetchall()
    return dict(db.execute("SELECT name, seq FROM main.sqlite_sequence WHERE seq > 0")) if counted else {}


def read(db):
    tables, problems = {}, []
    for name, kind in kinds_of_tables(db).items():
        if kind in ("fts", "index"):
            try:
                db.execute("INSERT INTO main.%s(%s, rank) VALUES('integrity-check', 1)" % (quoted(name), quoted(name)))
            except sqlite3.Error as e:
                problems.append("full-text index %s: %s" % (name, e))
        if kind == "index":
            tables[name] = Rows((), Counter())
            continue
        cursor = db.execute("SELECT %s* FROM main.%s" % ("rowid AS rowid, " if kind == "fts" else "", quoted(name)))
        tables[name] = Rows(tuple(d[0] for d in cursor.description), Counter(tuple(map(strict, row)) for row in cursor))
    objects = set(db.execute("SELECT type, name, tbl_name FROM main.sqlite_master WHERE type != 'table' AND sql IS NOT NULL"))
    return Content(tables, objects, sequences_of(db), problems)


def of_image(image):
    """The content of a file that the product wrote."""
    db = opened(image)
    try:
        damage = [text for text, in db.execute("PRAGMA integrity_check(3)") if text != "ok"]
        found = read(db)
        return found._replace(problems=damage + found.problems)
    except sqlite3.DatabaseError as e:
        return Content({}, set(), {}, [str(e)])
    finally:
        db.close()


def row_difference(expected, actual):
    return "missing %s; unexpected %s" % tuple(" ".join(map(shown, list(rows.elements())[:4])) or "nothing" for rows in (expected - actual, actual - expected))


def require_same_schema(what, expected, actual):
    if actual.problems:
        raise Fault("%s: integrity check fails" % what, "; ".join(actual.problems))
    schemas = [{(name, table.columns) for name, table in c.tables.items()} | c.objects for c in (expected, actual)]
    if schemas[0] != schemas[1]:
        raise Fault("%s: wrong schema" % what, "missing %s; unexpected %s" % (schemas[0] - schemas[1] or "nothing", schemas[1] - schemas[0] or "nothing"))


def require_same(what, expected, actual):
    require_same_schema(what, expected, actual)
    for name, table in expected.tables.items():
        if table.rows != actual.tables[name].rows:
            raise Fault("%s: wrong rows" % what, "%s %s: %s" % (quoted(name), table.columns, row_difference(table.rows, actual.tables[name].rows)))
    if expected.sequences != actual.sequences:
        raise Fault("%s: wrong AUTOINCREMENT counters" % what, "expected %s, got %s" % (expected.sequences, actual.sequences))
