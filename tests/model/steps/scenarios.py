"""Sequences that independent draws would rarely produce. They use the actions of the other modules."""

import generate_migrations
import generate_sql
import omissions
from content import literal, quoted
from steps import generator


def write(*statements):
    return {"do": "write", "sql": list(statements)}


def next_id(trial):
    return len(trial.steps) + 1


@generator(8, needs="sizes")
def largest_value_comes_back(rng, trial):
    if "film" in trial.expected().tables or trial.model.size() > max(trial.setup["sizes"]):
        return None
    second = next_id(trial) + 1
    return [write('CREATE TABLE "film"("id" INTEGER PRIMARY KEY, "content" BLOB)', "INSERT INTO film VALUES(1, zeroblob(%d))" % max(trial.setup["sizes"])), *rng.choice([
        [write("DROP TABLE film"), {"do": "undo-drop", "of": second}],
        [write("DELETE FROM film"), {"do": "undo", "from": second}],
        [{"do": "backup", "format": "sql"}, {"do": "restore", "of": second}]])]


@generator(8, needs="branches")
def short_lived_branch(rng, trial):
    """Long-lived branches of small tables mostly end in a conflict."""
    on_branch = generate_sql.writes(rng, trial.model)
    if not on_branch or (trial.branch and not trial.branch.applied and rng.random() < 0.5):
        return None
    meanwhile = rng.choice([None, {"sql": generate_sql.writes(rng, trial.model)}, generate_migrations.migration(rng, trial.model)])
    return [{"do": "branch"}, {"do": "branch-write", "sql": on_branch}, *([{"do": "write", **meanwhile}] if meanwhile else []), {"do": "apply"}]


def family(rng, trial):
    """A writer for a parent table, the key of one of its rows as {column serial: value}, and the table of a child of that row."""
    tables = trial.model.tables.values()
    found = [(parent, row[c], child) for child in tables for c, name in child.references.items() for parent in tables if parent.name == name and len(parent.key) == 1
             for row in child.rows.values() if row[c] is not None]
    if not found:
        return None
    parent, value, child = rng.choice(found)
    return generate_sql.Writer(rng, trial.model, parent), {parent.key[0]: value}, child


def deletion(writer, key):
    return "DELETE FROM %s WHERE %s" % (writer.name, " AND ".join("%s = %s" % (writer.column(c), literal(value)) for c, value in key.items()))


@generator(1.5)
def parent_is_replaced_before_undo(rng, trial):
    if not (found := family(rng, trial)):
        return None
    parent, key, child = found
    children, replacement = "DELETE FROM " + quoted(child.name), parent.insert(given=key)
    writes = rng.choice([[write(children, deletion(parent, key)), write(replacement)], [write(children), write(deletion(parent, key), replacement)]])
    return [*writes, {"do": "undo", "from": next_id(trial)}]


@generator(0.5, needs="migrations")
def parent_is_deleted_before_undo_of_a_drop(rng, trial):
    found = family(rng, trial)
    if not found or generate_sql.schema_of(trial.model.db, found[2].name, ["trigger"]):
        return None
    parent, key, child = found
    return [write("DROP TABLE " + quoted(child.name)), write(deletion(parent, key)), {"do": "undo-drop", "of": next_id(trial)}]


@generator(1.5)
def row_is_replaced_before_undo(rng, trial):
    """The new row has the value that the mistake wrote, and often the rowid of the old row."""
    tables = [table for table in trial.model.tables.values() if table.kind == "table" and table.key and table.rows]
    writer = tables and generate_sql.Writer(rng, trial.model, rng.choice(tables))
    if not writer or not writer.free:
        return None
    c, last = rng.choice(writer.free), list(writer.table.rows.values())[-1]
    mistake = "UPDATE %s SET %s = %s" % (writer.name, writer.column(c), literal(value := writer.value(c)))
    key = {k: last[k] if rng.random() < 0.5 else writer.value(k) for k in writer.table.key}
    return [write(mistake), write(deletion(writer, {k: last[k] for k in key}), writer.insert(given={**key, c: value})), {"do": "undo", "from": next_id(trial)}]


@generator(1.5)
def value_returns_or_column_goes_before_undo(rng, trial):
    tables = [table for table in trial.model.tables.values() if table.kind == "table" and table.key and table.rows]
    writer = tables and generate_sql.Writer(rng, trial.model, rng.choice(tables))
    if not writer or not writer.free or trial.setup.get("sizes"):
        return None
    c = rng.choice(writer.free)
    mistake, later = ("UPDATE %s SET %s = %s" % (writer.name, writer.column(c), literal(value)) for value in (writer.value(c), rng.choice(list(writer.table.rows.values()))[c]))
    if trial.setup.get("migrations") and not trial.expected().objects and rng.random() < 0.5:
        later = "ALTER TABLE %s DROP COLUMN %s" % (writer.name, writer.column(c))
    return [write(mistake), write(later), {"do": "undo", "from": next_id(trial), "by_rqctl": True}]


@generator(1)
def mistake_reaches_outside_tables(rng, trial):
    if trial.expected().sequences and rng.random() < 0.5:
        statements = ["DELETE FROM sqlite_sequence WHERE seq > 0"]
    else:
        statements = [*(generate_sql.writes(rng, trial.model) or ()), "PRAGMA %s = %d" % (rng.choice(omissions.PRAGMAS), rng.randrange(1, 1 << 30))]
    return [write(*statements), {"do": "undo", "from": next_id(trial), "strict": rng.random() < 0.3}]
