"""Random schemas, statements and migrations, from a seed: what people write to SQLite, with the values that hurt.

A Script makes requests, each a list of statements. It looks at the schema that the last one left (tables), so that most
statements mean something; some don't, and must fail in the same way everywhere. Nothing here draws on clock or chance
but that of the seed.
"""

from collections import namedtuple

Table = namedtuple("Table", "name kind columns")    # kind: table, view, fts; columns: names

NAMES = ("item", "Order", "pet owner", "note", "tag", "log", "naïve")
COLUMNS = ("a", "b", "c", "name", "Value", "group", "x y", "qty")
TYPES = ("", "INTEGER", "INT", "TEXT", "REAL", "BLOB", "NUMERIC", "VARCHAR(20)", "DECIMAL(10,2)")
LITERALS = ("NULL", "0", "1", "-1", "2", "7", "42", "1.5", "-0.0", "0.1", "1e10", "1e308", "9223372036854775807", "-9223372036854775808",
            "9007199254740993", "''", "'a'", "'A'", "'abc'", "'b'", "'12'", "'12abc'", "' 3 '", "'0x1F'", "'1e2'", "'é'", "'a''b'", "'100%'",
            "x''", "x'00ff'", "x'616263'", "'2024-02-29'", "'[1,2,{\"a\":3}]'", "'{\"a\":{\"b\":[1,null]}}'", "TRUE", "'ǆ'", "char(0)")
CALLS = ("abs(%s)", "length(%s)", "upper(%s)", "lower(%s)", "hex(%s)", "typeof(%s)", "quote(%s)", "round(%s)", "trim(%s)", "ltrim(%s)", "unicode(%s)",
         "json_quote(%s)", "json_valid(%s)", "CAST(%s AS INTEGER)", "CAST(%s AS TEXT)", "CAST(%s AS REAL)", "CAST(%s AS BLOB)", "CAST(%s AS NUMERIC)", "sign(%s)", "soundex(%s)",
         "coalesce(%s, %s)", "ifnull(%s, %s)", "nullif(%s, %s)", "min(%s, %s)", "max(%s, %s)", "instr(%s, %s)", "substr(%s, %s)", "round(%s, 2)", "printf('%%s|%%05d', %s, %s)",
         "replace(%s, %s, %s)", "substr(%s, %s, %s)", "iif(%s, %s, %s)", "json_array(%s, %s)", "json_object('k', %s)", "date(%s)", "strftime('%%Y-%%j', %s)", "julianday(%s)",
         "CASE %s WHEN %s THEN %s END", "CASE WHEN %s THEN %s ELSE %s END", "json_extract('{\"a\":[1,2.5,\"x\"]}', '$.a[' || abs(%s %% 4) || ']')",
         "'{\"a\":5}' ->> %s", "likely(%s)", "char(%s)", "zeroblob(abs(%s %% 9))")
OPERATORS = ("+", "-", "*", "/", "%", "||", "&", "|", "<<", ">>", "=", "<>", "<", "<=", ">", ">=", "IS", "IS NOT", "AND", "OR", "LIKE", "GLOB",
             "IS DISTINCT FROM", "NOT LIKE")
AGGREGATES = ("count(*)", "count(%s)", "count(DISTINCT %s)", "sum(%s)", "total(%s)", "avg(%s)", "min(%s)", "max(%s)", "group_concat(%s)", "group_concat(%s, '-')",
              "json_group_array(%s)", "sum(%s) FILTER (WHERE %s)")
WINDOWS = ("row_number()", "rank()", "dense_rank()", "lag(%s)", "lead(%s, 2, 'none')", "first_value(%s)", "sum(%s)", "count(%s)", "ntile(3)", "nth_value(%s, 2)")
FRAMES = ("", "ROWS BETWEEN 1 PRECEDING AND CURRENT ROW", "ROWS UNBOUNDED PRECEDING", "GROUPS 1 PRECEDING", "RANGE BETWEEN UNBOUNDED PRECEDING AND UNBOUNDED FOLLOWING EXCLUDE TIES")
STRICT_TYPES = ("INT", "REAL", "TEXT", "ANY", "ANY")
CONFLICTS = ("", "", "", "", "OR IGNORE", "OR REPLACE", "OR FAIL", "OR ABORT", "OR ROLLBACK")
ACTIONS = ("", "ON DELETE CASCADE", "ON DELETE SET NULL ON UPDATE CASCADE", "ON DELETE RESTRICT", "DEFERRABLE INITIALLY DEFERRED", "ON UPDATE SET DEFAULT")


def quoted(name):
    return '"%s"' % name.replace('"', '""')


class Script:
    def __init__(self, chance, foreign_keys=False):
        self.chance = chance
        self.foreign_keys = foreign_keys
        self.tables = []
        self.number = 0

    # -- parts

    def pick(self, things):
        return things[int(self.chance.random() * len(things))]

    def maybe(self, share, text, other=""):
        return text if self.chance.random() < share else other

    def table(self, kinds=("table",)):
        return self.pick([t for t in self.tables if t.kind in kinds] or [Table("missing", "table", ("a",))])

    def column(self, table):
        return quoted(self.pick(table.columns))

    def value(self, columns, depth=2):
        """An expression over these columns."""
        way = self.chance.random()
        if depth == 0 or way < 0.3:
            return self.pick(columns) if columns and self.chance.random() < 0.7 else self.pick(LITERALS)
        if way < 0.6:
            call = self.pick(CALLS)
            return call % tuple(self.value(columns, depth - 1) for _ in range(call.replace("%%", "").count("%s")))
        if way < 0.9:
            return "(%s %s %s)" % (self.value(columns, depth - 1), self.pick(OPERATORS), self.value(columns, depth - 1))
        return self.pick(("(%s IN (%s, %s))", "(%s BETWEEN %s AND %s)", "(%s, %s) = (1, %s)")) % tuple(self.value(columns, depth - 1) for _ in range(3))

    def condition(self, table, share=0.8):
        return self.maybe(share, " WHERE %s" % self.value([quoted(c) for c in table.columns]))

    # -- reads

    def select(self):
        table = self.table(("table", "table", "view"))
        columns = [quoted(c) for c in table.columns]
        name = quoted(table.name)
        way = self.pick((self.plain_select, self.grouped, self.joined, self.windowed, self.nested, self.compound))
        return way(table, name, columns)

    def plain_select(self, table, name, columns):
        return "SELECT %s%s FROM %s%s%s%s" % (
            self.maybe(0.2, "DISTINCT "), self.maybe(0.3, "*", ", ".join(self.value(columns) for _ in range(3))), name, self.condition(table),
            self.maybe(0.6, " ORDER BY %s%s%s, 1" % (self.value(columns, 1), self.maybe(0.2, " COLLATE NOCASE"), self.maybe(0.4, " DESC", self.maybe(0.3, " NULLS LAST")))),
            self.maybe(0.3, " LIMIT %d OFFSET %d" % (self.chance.randrange(9), self.chance.randrange(3))))

    def call(self, pattern, columns):
        return pattern % tuple(self.value(columns, 1) for _ in range(pattern.count("%s")))

    def grouped(self, table, name, columns):
        key = self.value(columns, 1)
        return "SELECT %s, %s, %s FROM %s%s GROUP BY 1%s ORDER BY 1" % (
            key, self.call(self.pick(AGGREGATES), columns), self.call(self.pick(AGGREGATES), columns), name, self.condition(table, 0.4), self.maybe(0.3, " HAVING count(*) > 1"))

    def joined(self, table, name, columns):
        other = self.table(("table", "view"))
        mine, theirs = "l." + self.pick(columns), "r." + self.column(other)
        return "SELECT l.*, %s FROM %s AS l %sJOIN %s AS r ON %s = %s%s ORDER BY %s LIMIT 50" % (
            theirs, name, self.pick(("", "LEFT ", "CROSS ", "RIGHT ", "FULL ")), quoted(other.name), mine, theirs, self.maybe(0.4, " WHERE %s" % self.value([mine, theirs])),
            ", ".join("l." + c for c in columns) + ", " + theirs)

    def windowed(self, _table, name, columns):
        order = ", ".join(columns)
        return "SELECT %s, %s OVER (%sORDER BY %s %s) FROM %s ORDER BY %s, 2" % (
            columns[0], self.call(self.pick(WINDOWS), columns), self.maybe(0.5, "PARTITION BY %s " % self.pick(columns)), order, self.pick(FRAMES), name, order)

    def nested(self, table, name, columns):
        other = self.table(("table", "view"))
        inner = quoted(other.name)
        return self.pick((
            "SELECT %s, (SELECT count(*) FROM %s AS i WHERE i.%s = o.%s) FROM %s AS o ORDER BY 1, 2" % ("o." + columns[0], inner, self.column(other), columns[-1], name),
            "SELECT * FROM %s WHERE %s IN (SELECT %s FROM %s) ORDER BY %s" % (name, self.pick(columns), self.column(other), inner, ", ".join(columns)),
            "WITH RECURSIVE n(i) AS (SELECT 1 UNION ALL SELECT i + 1 FROM n WHERE i < 6) SELECT i, %s FROM n LEFT JOIN %s ON i = %s ORDER BY 1, 2" % (
                columns[0], name, self.pick(columns)),
            "SELECT key, value, type FROM %s, json_each(json_array(%s, %s)) ORDER BY 1, 2, 3 LIMIT 20" % (name, columns[0], columns[-1]),
            "SELECT EXISTS (SELECT 1 FROM %s%s)" % (name, self.condition(table)),
        ))

    def compound(self, _table, name, columns):
        other = self.table(("table", "view"))
        return "SELECT %s FROM %s %s SELECT %s FROM %s ORDER BY 1" % (
            self.pick(columns), name, self.pick(("UNION", "UNION ALL", "EXCEPT", "INTERSECT")), self.column(other), quoted(other.name))

    # -- writes

    def row(self, count):
        return "(%s)" % ", ".join(self.value([], 1) for _ in range(count))

    def insert(self):
        table = self.table()
        chosen = [c for c in table.columns if self.chance.random() < 0.8] or [table.columns[0]]
        head = "%s INTO %s(%s) " % (self.maybe(0.1, "REPLACE", "INSERT " + self.pick(CONFLICTS)), quoted(table.name), ", ".join(map(quoted, chosen)))
        returning = self.maybe(0.2, " RETURNING *, %s" % self.value([quoted(c) for c in table.columns], 1))
        if self.chance.random() < 0.2:
            other = self.table(("table", "view"))
            return head + "SELECT %s FROM %s LIMIT 20" % (", ".join(self.value([quoted(c) for c in other.columns], 1) for _ in chosen), quoted(other.name)) + returning
        upsert = ""
        if self.chance.random() < 0.2 and not head.startswith("REPLACE"):
            upsert = " ON CONFLICT%s DO %s" % (self.maybe(0.6, "(%s)" % quoted(chosen[0])),
                                               self.maybe(0.3, "NOTHING", "UPDATE SET %s = excluded.%s" % (quoted(chosen[-1]), quoted(chosen[-1]))))
        return head + "VALUES" + ", ".join(self.row(len(chosen)) for _ in range(self.pick((1, 1, 2, 5)))) + upsert + returning

    def update(self):
        table = self.table()
        columns = [quoted(c) for c in table.columns]
        text = "UPDATE %s %s SET %s = %s" % (self.pick(CONFLICTS), quoted(table.name), self.pick(columns), self.value(columns))
        if self.chance.random() < 0.15:
            return "%s FROM (SELECT 1 AS one) AS f WHERE %s > one" % (text, self.pick(columns))
        return text + self.condition(table) + self.maybe(0.15, " RETURNING *")

    def delete(self):
        table = self.table()
        return "DELETE FROM %s%s%s" % (quoted(table.name), self.condition(table, 0.97), self.maybe(0.3, " RETURNING %s" % self.column(table)))

    def write(self):
        return self.pick((self.insert, self.insert, self.insert, self.update, self.delete))()

    # -- schema

    def new_name(self):
        self.number += 1
        return "%s %d" % (self.pick(NAMES), self.number)

    def column_definition(self, name, others, types=TYPES):
        text = "%s %s" % (quoted(name), self.pick(types))
        text += self.maybe(0.15, " NOT NULL%s" % self.maybe(0.5, " ON CONFLICT %s" % self.pick(("IGNORE", "FAIL", "REPLACE", "ROLLBACK"))))
        text += self.maybe(0.25, " DEFAULT %s" % self.pick(("0", "'new'", "NULL", "(1 + 1)", "(upper('d'))", "-1.5", "x'00'")))
        text += self.maybe(0.1, " UNIQUE%s" % self.maybe(0.4, " ON CONFLICT %s" % self.pick(("IGNORE", "FAIL", "REPLACE"))))
        text += self.maybe(0.1, " CHECK (%s IS NOT 7)" % quoted(name))
        text += self.maybe(0.15, " COLLATE %s" % self.pick(("NOCASE", "RTRIM", "BINARY")))
        if others and self.chance.random() < 0.15:
            text = "%s %s AS (%s) %s" % (quoted(name), self.pick(types), self.value([quoted(o) for o in others], 1), self.pick(("STORED", "VIRTUAL")))
        return text

    def create_table(self, name=None):
        columns = self.chance.sample(COLUMNS, self.pick((2, 3, 4, 5)))
        parts = []
        key = self.pick(("", "id INTEGER PRIMARY KEY", "id INTEGER PRIMARY KEY", "id INTEGER PRIMARY KEY AUTOINCREMENT", "id TEXT PRIMARY KEY"))
        if key:
            parts.append(key)
        strict = self.chance.random() < 0.1
        parts += [self.column_definition(column, columns[:i], STRICT_TYPES if strict else TYPES) for i, column in enumerate(columns)]
        if self.tables and self.chance.random() < 0.3:
            parent = self.table()
            parts.append("FOREIGN KEY (%s) REFERENCES %s%s %s" % (quoted(columns[0]), quoted(parent.name), self.maybe(0.5, "(%s)" % self.column(parent)), self.pick(ACTIONS)))
        without = " WITHOUT ROWID" if "PRIMARY KEY" in key and "AUTO" not in key and self.chance.random() < 0.2 else ""
        options = ",".join(filter(None, (without, " STRICT" * strict)))
        return "CREATE TABLE %s(%s)%s" % (quoted(name or self.new_name()), ", ".join(parts), options)

    def create_index(self):
        table = self.table()
        columns = [quoted(c) for c in table.columns]
        return "CREATE %sINDEX %s ON %s(%s%s)%s" % (
            self.maybe(0.15, "UNIQUE "), quoted(self.new_name()), quoted(table.name), self.maybe(0.7, self.pick(columns), self.value(columns, 1)),
            self.maybe(0.4, ", %s DESC" % self.pick(columns)), self.maybe(0.2, " WHERE %s IS NOT NULL" % self.pick(columns)))

    def create_view(self):
        table = self.table()
        columns = [quoted(c) for c in table.columns]
        return "CREATE VIEW %s(one, two) AS SELECT %s, %s FROM %s%s" % (
            quoted(self.new_name()), self.value(columns, 1), self.pick(columns), quoted(table.name), self.condition(table, 0.5))

    def create_trigger(self):
        table, log = self.table(), self.table()
        event = self.pick(("INSERT", "UPDATE", "DELETE"))
        row = "old" if event == "DELETE" else "new"
        body = self.pick((
            "INSERT OR IGNORE INTO %s(%s) VALUES(%s.%s)" % (quoted(log.name), self.column(log), row, self.column(table)),
            # not of a certain rowid: SQLite's VACUUM gives others, a node's keeps them
            "UPDATE OR IGNORE %s SET %s = %s.%s WHERE rowid = (SELECT min(rowid) FROM %s)" % (
                quoted(log.name), self.column(log), row, self.column(table), quoted(log.name)),
            "SELECT RAISE(%s) WHERE %s.%s = 42" % (self.pick(("IGNORE", "ABORT, 'no 42'", "FAIL, 'no 42'", "ROLLBACK, 'no 42'")), row, self.column(table)),
        ))
        return "CREATE TRIGGER %s %s %s ON %s%s BEGIN %s; END" % (
            quoted(self.new_name()), self.pick(("BEFORE", "AFTER")), event, quoted(table.name), self.maybe(0.3, " WHEN %s.%s IS NOT NULL" % (row, self.column(table))), body)

    def migrate(self):
        """A list: some take more than one statement."""
        table = self.table()
        name, column = quoted(table.name), self.column(table)
        way = self.chance.randrange(12)
        if way == 0:
            return ["ALTER TABLE %s RENAME TO %s" % (name, quoted(self.new_name()))]
        if way <= 2:
            return ["ALTER TABLE %s RENAME COLUMN %s TO %s" % (name, column, quoted(self.new_name()))]
        if way <= 4:
            return ["ALTER TABLE %s ADD COLUMN %s" % (name, self.column_definition(self.new_name(), table.columns))]
        if way == 5:
            return ["ALTER TABLE %s DROP COLUMN %s" % (name, column)]
        if way == 6:
            return ["DROP TABLE %s" % name] if len(self.tables) > 5 else ["REINDEX"]
        if way == 7:
            return [self.pick(("ANALYZE", "REINDEX", "VACUUM", "ANALYZE " + name))]
        if way == 8:        # as Alembic, Django and others do where ALTER TABLE can't
            kept = ", ".join(map(quoted, table.columns))
            around = (["PRAGMA foreign_keys=OFF"], ["PRAGMA foreign_keys=ON"]) if self.foreign_keys and self.chance.random() < 0.7 else ([], [])
            return [*around[0], "CREATE TABLE \"_new\"(%s)" % ", ".join("%s %s" % (quoted(c), self.pick(TYPES)) for c in table.columns),
                    "INSERT INTO \"_new\"(%s) SELECT %s FROM %s" % (kept, kept, name), "DROP TABLE %s" % name, "ALTER TABLE \"_new\" RENAME TO %s" % name, *around[1]]
        return [self.pick((self.create_index, self.create_view, self.create_trigger, self.create_table))()]

    # -- requests

    def request(self):
        """(statements, whether all or nothing)."""
        if len(self.tables) < 3:
            return [self.create_table()], False
        way = self.chance.random()
        if way < 0.25:
            return self.migrate(), self.chance.random() < 0.3
        if way < 0.5:
            return [self.select() for _ in range(8)], False
        writes = [self.write() if self.chance.random() < 0.8 else self.select() for _ in range(self.pick((3, 6, 12)))]
        if way < 0.85:
            return writes, self.chance.random() < 0.2
        for word in ("BEGIN", "SAVEPOINT s") if way < 0.95 else ("BEGIN",):
            end = self.pick(("COMMIT", "ROLLBACK")) if word == "BEGIN" else self.pick(("RELEASE s", "ROLLBACK TO s"))
            at = self.chance.randrange(len(writes))
            writes = [word, *writes[:at], *([self.migrate()[0]] if self.chance.random() < 0.2 else []), *writes[at:], end]
        if self.chance.random() < 0.2:
            return ["; ".join(writes)], False
        return writes, False
