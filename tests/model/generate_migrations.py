"""Random changes of the schema. Each generator returns the fields of a "write" step, or None if it doesn't fit the table."""

import re

from content import kinds_of_tables, listed, literal, quoted
from generate_sql import COLUMN_NAMES, TABLE_NAMES, Writer, column_definition, column_types, create_table, fresh_name, full_text_indexes, has_rowid_key, object_name, schema_of

TOKEN = re.compile(r"""'(?:[^']|'')*'|"(?:[^"]|"")*"|.""", re.S)


def split_definitions(sql):
    """The column and constraint definitions of a CREATE TABLE statement, and its options."""
    definitions, depth = [""], 0
    for token in TOKEN.finditer(sql):
        depth -= token[0] == ")"
        if token[0] == ")" and depth == 0:
            return [definition.strip() for definition in definitions], sql[token.end():]
        if token[0] == "," and depth == 1:
            definitions.append("")
        elif depth:
            definitions[-1] += token[0]
        depth += token[0] == "("
    raise ValueError(sql)


def unused_columns(model, table):
    """Names of the columns that no key, index, trigger or generated column uses."""
    schema = " ".join(schema_of(model.db, table.name, ["table", "index", "trigger"]))
    used = {*table.key, *table.references, *(c for columns in table.uniques for c in columns)}
    return [name for c, name in table.columns.items() if c not in used and schema.count(quoted(name)) == 1 + (name == table.name)] if len(table.columns) > 2 else []


def new_column_name(rng, model, table):
    """Often a name that the table had before. External-content indexes need the name "rowid" for themselves."""
    return fresh_name(rng, COLUMN_NAMES, [*table.columns.values(), *(["rowid"] if full_text_indexes(model, table) else [])])


def rename_table(rng, model, table):
    if full_text_indexes(model, table):
        return None
    others = [t for t in model.tables.values() if t is not table and not full_text_indexes(model, t)]
    if others and rng.random() < 0.2:
        other = rng.choice(others).name
        return {"sql": ["ALTER TABLE %s RENAME TO %s" % (quoted(a), quoted(b)) for a, b in ((table.name, "swap"), (other, table.name), ("swap", other))], "transaction": True}
    return {"sql": ["ALTER TABLE %s RENAME TO %s" % (quoted(table.name), quoted(fresh_name(rng, TABLE_NAMES, kinds_of_tables(model.db))))]}


def rename_column(rng, model, table):
    names = unused_columns(model, table) if full_text_indexes(model, table) else list(table.columns.values())
    if not names:
        return None
    renames = [(rng.choice(names), new_column_name(rng, model, table))]
    if len(names) > 1 and rng.random() < 0.2:
        a, b = rng.sample(names, 2)
        renames = [(a, "swap"), (b, a), ("swap", b)]
    return {"sql": ["ALTER TABLE %s RENAME COLUMN %s TO %s" % (quoted(table.name), quoted(a), quoted(b)) for a, b in renames], "transaction": True}


def add_column(rng, model, table):
    return {"sql": ["ALTER TABLE %s ADD COLUMN %s" % (quoted(table.name), column_definition(rng, new_column_name(rng, model, table)))]}


def drop_column(rng, model, table):
    names = unused_columns(model, table)
    if not names:
        return None
    name = rng.choice(names)
    again = ["ALTER TABLE %s ADD COLUMN %s" % (quoted(table.name), column_definition(rng, name))] if rng.random() < 0.3 else []
    return {"sql": ["ALTER TABLE %s DROP COLUMN %s" % (quoted(table.name), quoted(name)), *again], "transaction": True}


def computed_value(rng, model, table):
    """An expression that never equals a default. It reads no REAL value, whose text depends on SQLite's version."""
    sources = [table.columns[c] for c, declared in column_types(model, table).items() if declared not in ("REAL", "")]
    return "'was ' || hex(substr(%s, 1, 6))" % quoted(rng.choice(sources)) if sources else "'filled'"


def rebuild(rng, model, table):
    """SQLite's general procedure for ALTER TABLE: create, copy, drop, rename."""
    definitions, options = split_definitions(schema_of(model.db, table.name, ["table"])[0])
    if any(quoted(table.name) in sql for t in model.tables.values() if t is not table for sql in schema_of(model.db, t.name, ["trigger"])):
        return None
    copied = {name: quoted(name) for name in table.columns.values()}
    about, condition, unused = {"table": table.name}, "", unused_columns(model, table)
    change = rng.choice(["nothing", "nothing", "reorder", "reorder", "add", "add", "drop", "rename", "compute", "filter"])
    if change == "reorder":
        constraints = [d for d in definitions if d.startswith("PRIMARY")]
        definitions = rng.sample(definitions[:len(definitions) - len(constraints)], len(definitions) - len(constraints)) + constraints
    elif change == "add":
        name = new_column_name(rng, model, table)
        definitions.insert(1, column_definition(rng, name))
        if rng.random() < 0.6:
            copied[name] = computed_value(rng, model, table)
    elif change == "filter":
        condition = " WHERE NOT (%s)" % Writer(rng, model, table).one_row()
    elif change != "nothing" and unused:
        name = rng.choice(unused)
        at = next(i for i, d in enumerate(definitions) if d.startswith(quoted(name)))
        if change == "compute":
            copied[name] = "nullif(%s, %s)" % (quoted(name), literal(rng.choice(["bob", 2])))
        elif change == "drop":
            del definitions[at], copied[name]
        else:
            new = new_column_name(rng, model, table)
            definitions[at] = quoted(new) + definitions[at][len(quoted(name)):]
            copied[new], about["renamed"] = copied.pop(name), {new: name}
    old, new = quoted(table.name), quoted("new_" + table.name)
    sql = ["CREATE TABLE %s(%s)%s" % (new, ", ".join(definitions), options),
           "INSERT INTO %s(%s) SELECT %s FROM %s%s" % (new, listed(copied), ", ".join(copied.values()), old, condition),
           "DROP TABLE %s" % old, "ALTER TABLE %s RENAME TO %s" % (new, old), *schema_of(model.db, table.name),
           *("INSERT INTO %s(%s) VALUES('rebuild')" % (index, index) for index in full_text_indexes(model, table))]
    step = {"sql": sql, "transaction": True, "unchecked": True, "rebuild": about}
    if rng.random() < 0.15:
        step["separately"] = True
    return step


def drop_table(rng, model, table):
    if any(quoted(table.name) in sql for t in model.tables.values() if t is not table for sql in schema_of(model.db, t.name, ["trigger"])):
        return None
    sql = ["DROP TABLE %s" % quoted(name) for name in [*full_text_indexes(model, table), table.name]]
    if rng.random() < 0.6:
        is_parent = any(table.name in t.references.values() for t in model.tables.values())
        same = is_parent or rng.random() < 0.7
        sql.append(schema_of(model.db, table.name, ["table"])[0] if same else create_table(rng, model, table.name))
        if same and rng.random() < 0.6:
            sql.append(Writer(rng, model, table).populate())
    return {"sql": sql, "transaction": True}


def add_index(rng, model, table):
    return {"sql": ["CREATE INDEX %s ON %s(%s)" % (object_name(rng, "by"), quoted(table.name), quoted(rng.choice(list(table.columns.values()))))]}


def add_trigger(rng, model, table):
    """An audit trail in a table without a key, or a counter of updates in the row itself."""
    name, free = quoted(table.name), unused_columns(model, table)
    if table.key and free and "edits" not in table.columns.values() and rng.random() < 0.4:
        row = " AND ".join("%s = new.%s" % (quoted(table.columns[c]), quoted(table.columns[c])) for c in table.key)
        return {"sql": ['ALTER TABLE %s ADD COLUMN "edits" INTEGER DEFAULT 0' % name,
                        'CREATE TRIGGER %s AFTER UPDATE OF %s ON %s BEGIN UPDATE %s SET "edits" = "edits" %% 1000 + 1 WHERE %s; END' % (object_name(rng, "count"), quoted(rng.choice(free)), name, name, row)],
                "transaction": True}
    audit = object_name(rng, "audit")
    event, row = rng.choice([("INSERT", "new"), ("UPDATE", "new"), ("DELETE", "old")])
    column = quoted(table.columns[(table.key or list(table.columns))[0]])
    if table.name.startswith("audit") or len(model.tables) > 4:
        return None
    return {"sql": ['CREATE TABLE "%s"("event" TEXT, "subject")' % audit,
                    "CREATE TRIGGER %s AFTER %s ON %s BEGIN INSERT INTO \"%s\"(%s) VALUES('%s', %s.%s); END" % (object_name(rng, "log"), event, name, audit, '"event", "subject"', event, row, column)],
            "transaction": True}


def add_full_text_index(rng, model, table):
    """An external-content FTS5 table, with the triggers that SQLite's manual recommends."""
    texts = [table.columns[c] for c, declared in column_types(model, table).items() if declared == "TEXT" and c not in table.key]
    if not texts or "_rowid_" not in table.locator or "rowid" in table.columns.values() or "edits" in table.columns.values() or full_text_indexes(model, table):
        return None
    index, column = object_name(rng, "search"), quoted(rng.choice(texts))
    key = table.columns[table.key[0]] if has_rowid_key(model, table) else "rowid"
    add = "INSERT INTO %s(rowid, %s) VALUES(new.%s, new.%s);" % (index, column, quoted(key), column)
    remove = "INSERT INTO %s(%s, rowid, %s) VALUES('delete', old.%s, old.%s);" % (index, index, column, quoted(key), column)
    if '"' in key:
        return None
    return {"sql": ["CREATE VIRTUAL TABLE %s USING fts5(%s, content=%s, content_rowid=%s)" % (index, column, literal(table.name), literal(key)),
                    *("CREATE TRIGGER %s_%s AFTER %s ON %s BEGIN %s END" % (index, event.lower(), event, quoted(table.name), body)
                      for event, body in (("INSERT", add), ("DELETE", remove), ("UPDATE", remove + " " + add))),
                    "INSERT INTO %s(%s) VALUES('rebuild')" % (index, index)], "transaction": True}


MIGRATIONS = {rename_table: 3, rename_column: 4, add_column: 3, drop_column: 2, rebuild: 6, drop_table: 2, add_index: 1, add_trigger: 3, add_full_text_index: 3}


def migration(rng, model):
    if not model.tables:
        return None
    table = rng.choice(list(model.tables.values()))
    choose = rng.choices(list(MIGRATIONS), list(MIGRATIONS.values()))[0]
    return choose(rng, model, table) if table.kind == "table" or choose in (rename_table, drop_table) else None
