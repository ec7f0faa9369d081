"""Random schemas and writes for the tables that a model has.

No statement depends on hidden rowids or on the order of a scan, because an undo may change both. Values come from small
domains, so that keys are reused and different rows have equal values.
"""

from content import kinds_of_tables, listed, literal, quoted

TABLE_NAMES = ["member", "orders", "item", "stock", "note", "jar", "select", "two words", 'qu"ote', "Größe", "a.b", "it's"]
COLUMN_NAMES = ["name", "role", "price", "amount", "state", "body", "extra", "label", "order", "two words", 'qu"ote', "naïve", "rowid", "oid", "a,b"]
WORDS = ["ann", "bob", "cy", "dee", "eve", "fay"]
ODD_VALUES = {
    "INTEGER": [0, -1, 2**53 + 1, 2**63 - 1, -2**63 + 1],
    "REAL": [0.0, 0.1, -2.25, 1e15],
    "TEXT": ["", "it's", 'a "b", c', "line\nbreak", "日本語", "007", "NULL"],
    "BLOB": [b"", b"\0", b"\xff\xfe"],
    "": [1, 1.0, "1", b"1"],
}
KEYS = ["integer"] * 4 + ["autoincrement", "text", "text", "text", "nocase", "composite", "composite", "none", "none"]


def fresh_name(rng, names, taken):
    free = [name for name in names if name not in taken]
    return rng.choice(free[:6] if rng.random() < 0.6 else free) if free else "n%d" % rng.randrange(10**6)


def object_name(rng, prefix):
    return "%s_%d" % (prefix, rng.randrange(10**6))


def schema_of(db, table, types=("index", "trigger")):
    return [sql for kind, sql in db.execute("SELECT type, sql FROM main.sqlite_master WHERE tbl_name = ? AND sql IS NOT NULL ORDER BY type != 'table'", (table,)) if kind in types]


def full_text_indexes(model, table):
    """The external-content FTS5 tables that index this one."""
    return [name for name, kind in kinds_of_tables(model.db).items() if kind == "index" and "content=%s" % literal(table.name) in schema_of(model.db, name, ["table"])[0]]


def column_types(model, table):
    declared = {c[1]: c[2] for c in model.db.execute("PRAGMA main.table_info(%s)" % quoted(table.name))}
    if table.kind != "table":
        return {c: "INTEGER" if c in table.key or table.kind == "rtree" else "TEXT" for c in table.columns}
    return {c: declared[name] if declared[name] in ODD_VALUES else "TEXT" for c, name in table.columns.items()}


def has_rowid_key(model, table):
    return table.kind != "table" or (len(table.key) == 1 and column_types(model, table)[table.key[0]] == "INTEGER" and "_rowid_" in table.locator)


def common_value(rng, declared):
    number = rng.randrange(1, 5)
    return {"INTEGER": number, "REAL": number + 0.5, "BLOB": bytes([number])}.get(declared, WORDS[number])


def column_definition(rng, name, declared=None):
    declared = rng.choice(["INTEGER", "INTEGER", "TEXT", "TEXT", "REAL", "BLOB", ""]) if declared is None else declared
    default = " DEFAULT %s" % literal(common_value(rng, declared)) if rng.random() < 0.35 else ""
    return ("%s %s" % (quoted(name), declared)).strip() + default


def create_table(rng, model, name=None):
    taken = kinds_of_tables(model.db)
    name = name or fresh_name(rng, TABLE_NAMES, taken)
    if rng.random() < 0.12:
        return "CREATE VIRTUAL TABLE %s USING %s" % (quoted(name), rng.choice(["fts5(title, body)", "fts5(title, body)", "rtree(id, low, high)"]))
    key = rng.choice(KEYS)
    definitions = {
        "integer": ['"id" INTEGER PRIMARY KEY'], "autoincrement": ['"id" INTEGER PRIMARY KEY AUTOINCREMENT'], "text": ['"code" TEXT PRIMARY KEY'],
        "nocase": ['"code" TEXT COLLATE NOCASE PRIMARY KEY'], "composite": ['"part" INTEGER', '"code" TEXT'], "none": [],
    }[key]
    names = []
    for declared in ["TEXT"] + [None] * rng.randint(1, 3):
        names.append(fresh_name(rng, COLUMN_NAMES, names))
        definitions.append(column_definition(rng, names[-1], declared))
    if rng.random() < 0.15:
        definitions.append('"email" TEXT UNIQUE')
    if rng.random() < 0.2:
        definitions.insert(rng.randint(1, len(definitions)), '"derived" AS (length(%s)) %s' % (quoted(names[0]), rng.choice(["STORED", "VIRTUAL"])))
    parents = [(t.name, column_types(model, t)[t.key[0]]) for t in model.tables.values()
               if t.kind == "table" and len(t.key) == 1 and t.name != name and "NOCASE" not in schema_of(model.db, t.name, ["table"])[0]]
    if parents and rng.random() < 0.55:
        parent, declared = rng.choice(parents)
        actions = rng.choice(["", " ON DELETE CASCADE", " ON DELETE CASCADE ON UPDATE CASCADE", " ON DELETE SET NULL"])
        definitions.append('"parent" %s REFERENCES %s%s' % (declared, quoted(parent), actions))
    elif key == "integer" and rng.random() < 0.1:
        definitions.append('"parent" INTEGER REFERENCES %s ON DELETE CASCADE' % quoted(name))
    if key == "composite":
        definitions.append('PRIMARY KEY("code", "part")')
    without_rowid = key not in ("none", "autoincrement") and rng.random() < 0.25
    return "CREATE TABLE %s(%s)%s" % (quoted(name), ", ".join(definitions), " WITHOUT ROWID" if without_rowid else "")


class Writer:
    """Statements for one table."""

    def __init__(self, rng, model, table, sizes=()):
        """sizes: the lengths that a large value may have."""
        self.rng, self.model, self.table, self.sizes = rng, model, table, sizes
        self.types = column_types(model, table)
        self.name = quoted(table.name)
        self.unique = {c for columns in table.uniques for c in columns} | set(table.key)
        self.free = [c for c in table.columns if c not in self.unique]

    def column(self, c):
        return quoted(self.table.columns[c])

    def value(self, c):
        rng, declared = self.rng, self.types[c]
        if c in self.table.references:
            keys = [row[t.key[0]] for t in self.model.tables.values() if t.name == self.table.references[c] and t.key for row in t.rows.values()]
            return rng.choice(keys[-4:]) if keys and rng.random() < 0.93 else None
        if c in self.table.key:
            if declared == "TEXT" and "_rowid_" in self.table.locator and rng.random() < 0.03:
                return None
            return rng.randrange(1, 12) if declared == "INTEGER" else rng.choice(WORDS + ["Ann", "gus", "hal", "ida", "jo", "o'k"])
        if c in self.unique:
            return "%s@%d" % (rng.choice(WORDS), rng.randrange(3)) if rng.random() < 0.8 else None
        if self.table.kind == "rtree":
            return rng.randrange(1000) + (1000 if self.table.columns[c] == "high" else 0)
        draw = rng.random()
        if self.table.kind == "fts" or (draw < 0.3 and declared in ("TEXT", "")):
            return "%s w%d" % (rng.choice(WORDS), rng.randrange(10**6))
        if draw < 0.3 and declared == "INTEGER":
            return rng.randrange(1000)
        return None if draw > 0.93 else rng.choice(ODD_VALUES[declared]) if draw > 0.83 else common_value(rng, declared)

    def expression(self, c, few=False):
        """few: few rows get the value, so it may be large."""
        sizes = self.sizes if few and self.model.size() < 2 * max(self.sizes, default=0) else ()
        if self.table.kind == "table" and c in self.free and c not in self.table.references and self.types[c] in ("TEXT", "BLOB") and self.rng.random() < (0.6 if sizes else 0.02):
            size = self.rng.choice(sizes or [5000]) + self.rng.randrange(100)
            return "zeroblob(%d)" % size if self.types[c] == "BLOB" else "printf('%%.*c', %d, '%s')" % (min(size, 3_000_000), self.rng.choice("xyz"))
        return literal(self.value(c))

    def one_row(self):
        """A condition for one row, or for equal rows. The last row is likelier, since SQLite reuses its rowid."""
        rows = list(self.table.rows.values())
        if not rows:
            return "0"
        return self.condition(rows[-1] if self.rng.random() < 0.35 else self.rng.choice(rows))

    def condition(self, row):
        columns = self.table.key if self.table.key and all(row[c] is not None for c in self.table.key) else self.table.columns
        return " AND ".join("%s IS %s" % (self.column(c), literal(row[c])) for c in columns if not isinstance(row[c], (str, bytes)) or len(row[c]) < 100) or "0"

    def some_rows(self):
        draw = self.rng.random()
        if draw < 0.7 or not self.free:
            return " WHERE " + self.one_row()
        c = self.rng.choice(self.free)
        return "" if draw > 0.85 else " WHERE %s %s %s" % (self.column(c), self.rng.choice(["IS", "IS NOT"]), literal(common_value(self.rng, self.types[c])))

    def insert(self, count=1, verb="INSERT", given=None):
        """given: {column serial: value}, including the primary key."""
        automatic = has_rowid_key(self.model, self.table) and verb != "REPLACE" and not given and self.rng.random() < 0.7
        columns = [c for c in self.table.columns if not (automatic and c in self.table.key) and (self.table.defaults[c] is None or c in (given or ()) or self.rng.random() < 0.7)] or list(self.table.columns)
        rows = ["(%s)" % ", ".join(literal(given[c]) if c in (given or ()) else self.expression(c, count == 1) for c in columns) for _ in range(count)]
        if not self.table.key and self.rng.random() < 0.2:
            rows.append(rows[0])
        return "%s INTO %s(%s) VALUES%s" % (verb, self.name, listed(self.table.columns[c] for c in columns), ", ".join(rows))

    def populate(self):
        return self.insert(self.rng.randint(3, 6), "INSERT OR IGNORE" if self.table.kind == "table" else "INSERT")

    def update(self):
        if not self.free:
            return self.delete()
        changes = []
        for c in self.rng.sample(self.free, min(len(self.free), self.rng.choice([1, 1, 2]))):
            counts = self.types[c] == "INTEGER" and self.table.kind == "table" and c not in self.table.references and self.rng.random() < 0.4
            changes.append("%s = %s" % (self.column(c), "%s %% 1000 - 1" % self.column(c) if counts else self.expression(c, len(self.table.rows) < 4)))
        return "UPDATE %s SET %s%s" % (self.name, ", ".join(changes), self.some_rows())

    def update_key(self):
        c = self.rng.choice(sorted(self.unique))
        return "UPDATE %s SET %s = %s WHERE %s" % (self.name, self.column(c), literal(self.value(c)), self.one_row())

    def delete(self):
        return "DELETE FROM %s%s" % (self.name, self.some_rows())

    def is_misread_in_upsert(self, c):
        """SQLite 3.40.1 turns an integer in `excluded.c` into a REAL if c is stored at a REAL column's declared index.

        The two orders differ after a virtual column.
        """
        declared = self.model.db.execute("PRAGMA main.table_xinfo(%s)" % self.name).fetchall()
        stored = [column[1] for column in declared if column[6] != 2]       # 2: a virtual generated column
        return self.types[c] in ("INTEGER", "") and declared[stored.index(self.table.columns[c])][2] == "REAL"

    def upsert(self):
        c = self.rng.choice(self.free)
        value = self.expression(c) if self.is_misread_in_upsert(c) else "excluded." + self.column(c)
        key = ", ".join(map(self.column, self.table.key))
        return "%s ON CONFLICT(%s) DO UPDATE SET %s = %s" % (self.insert(), key, self.column(c), value)

    def bulk(self, count):
        """Inserts rows of 1 kB."""
        start = self.rng.randrange(1, 1000) * 10000
        values = ["NULL" if c in self.table.references else "i" if self.types[c] in ("INTEGER", "REAL") else "'k' || i" for c in self.table.columns]
        wide = next((i for i, c in enumerate(self.table.columns) if c in self.free and self.types[c] == "TEXT" and c not in self.table.references), None)
        if wide is not None:
            values[wide] = "printf('%.*c', 1000, 'x') || i"
        return "INSERT INTO %s(%s) WITH RECURSIVE n(i) AS (SELECT %d UNION ALL SELECT i + 1 FROM n LIMIT %d) SELECT %s FROM n" % (
            self.name, listed(self.table.columns.values()), start, count, ", ".join(values))

    def statements(self):
        draw, ordinary = self.rng.random(), self.table.kind == "table"
        if len(self.table.rows) < 2 and draw < 0.8:
            return [self.populate()]
        if draw < 0.07 and ordinary and self.unique:
            return [self.update_key()]
        if 0.07 <= draw < 0.12 and ordinary and self.table.key and not full_text_indexes(self.model, self.table):      # REPLACE skips delete triggers.
            return [self.insert(verb="REPLACE")]
        if 0.12 <= draw < 0.16 and ordinary and self.table.key and self.free:
            return [self.upsert()]
        if 0.16 <= draw < 0.24:
            return ["DELETE FROM %s WHERE %s" % (self.name, self.one_row()), self.insert()]
        return [self.rng.choice([self.update, self.update, self.update, self.delete, self.delete, self.insert, self.insert])()]


def writes(rng, model, sizes=()):
    """The statements of one request."""
    tables = list(model.tables.values())
    return [sql for _ in range(rng.choice([1, 1, 1, 2, 3])) for sql in Writer(rng, model, rng.choice(tables), sizes).statements()] if tables else []
