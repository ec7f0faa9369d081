"""Generators of the profile "undo": many writes and undos that concern the same few rows and values."""

import copy

import generate_migrations
import generate_sql
from content import literal
from steps import generator


class Focus:
    """Random statements for one row, for the rows that take its key, and for its children."""

    def __init__(self, rng, model, serial):
        self.rng, self.model, self.serial = rng, model, serial
        writer = self.writer()
        self.row = rng.choice(list(writer.table.rows))
        self.last = writer.table.rows[self.row]     # The row as it was last seen.
        self.columns = rng.sample(writer.free, min(len(writer.free), rng.choice([1, 1, 2])))
        self.values = {c: [self.last[c], *(writer.value(c) for _ in range(rng.choice([1, 2])))]
                       for c in writer.table.columns}

    def writer(self):
        return generate_sql.Writer(self.rng, self.model, self.model.tables[self.serial])

    def find(self, table):
        """Whether the row, or a successor with its key or its values, exists."""
        columns = table.key or table.columns
        successors = (row for row, version in table.rows.items() if all(version[c] == self.last[c] for c in columns))
        self.row = self.row if self.row in table.rows else next(successors, self.row)
        self.last = table.rows.get(self.row, self.last)
        return self.row in table.rows

    def update(self, writer, columns):
        def other_value(c):
            return self.rng.choice([value for value in self.values[c] if value != self.last[c]] or self.values[c])
        assignments = ", ".join("%s = %s" % (writer.column(c), literal(other_value(c))) for c in columns)
        return "UPDATE %s SET %s WHERE %s" % (writer.name, assignments, writer.condition(self.last))

    def child_statement(self, table):
        children = [(child, c) for child in self.model.tables.values()
                    for c, parent in child.references.items() if parent == table.name]
        if not children or len(table.key) != 1:
            return None
        child, c = self.rng.choice(children)
        writer, key = generate_sql.Writer(self.rng, self.model, child), self.last[table.key[0]]
        return self.rng.choice([
            writer.insert(given={c: key}),
            "DELETE FROM %s WHERE %s = %s" % (writer.name, writer.column(c), literal(key)),
            "UPDATE %s SET %s = %s WHERE %s" % (writer.name, writer.column(c), literal(key), writer.one_row())])

    def statement(self):
        writer, draw = self.writer(), self.rng.random()
        exists = self.find(writer.table)
        if self.rng.random() < 0.25 and (sql := self.child_statement(writer.table)):
            return sql
        if not exists or (draw < 0.15 and not writer.table.key):
            equal = self.rng.random() < 0.75
            return writer.insert(given={c: v for c, v in self.last.items() if equal or c in writer.table.key})
        if draw < 0.1 and writer.table.kind == "table":
            return self.update(writer, [self.rng.choice(sorted(writer.unique))])
        if draw < 0.7 and self.columns:
            return self.update(writer, self.rng.sample(self.columns, self.rng.randint(1, len(self.columns))))
        return "DELETE FROM %s WHERE %s" % (writer.name, writer.condition(self.last))


def filled_tables(model):
    return [serial for serial, table in model.tables.items() if table.rows]


def some_undo(rng, ids):
    """Of the newest of these steps, of any one, or of a range."""
    draw = rng.random()
    if draw < 0.85:
        return {"do": "undo", "from": ids[-1] if draw < 0.4 else rng.choice(ids)}
    first, last = sorted(rng.choices(ids, k=2))
    return {"do": "undo", "from": first, "to": last}


def branch_off(rng, trial, focus):
    yield {"do": "branch"}
    model = trial.branch and trial.branch.model
    if model and focus.serial in model.tables and model.tables[focus.serial].rows:
        # Writes to the same row nearly always conflict.
        on_branch = copy.copy(focus) if rng.random() < 0.4 else Focus(rng, model, rng.choice(filled_tables(model)))
        on_branch.model = model
        for _ in range(rng.randint(1, 3)):
            yield {"do": "branch-write", "sql": [on_branch.statement()]}


@generator(45, needs="dense")
def life_of_a_row(rng, trial):
    """Writes, undos of them and of each other, and then undos of the early writes. A branch may compete."""
    tables = filled_tables(trial.model)
    if not tables:
        return
    focus, ids = Focus(rng, trial.model, rng.choice(tables)), []
    has_branch = trial.setup.get("branches") and rng.random() < 0.4
    if has_branch:
        yield from branch_off(rng, trial, focus)
    for _ in range(rng.randint(3, 9)):
        before = trial.expected()
        if ids and rng.random() < 0.33:
            yield some_undo(rng, ids)
        else:
            yield {"do": "write", "sql": [focus.statement() for _ in range(rng.choice([1, 1, 1, 1, 2]))]}
        if trial.expected() != before:
            ids.append(trial.history[-1].id)
    if trial.setup.get("migrations") and rng.random() < 0.3:
        fields = generate_migrations.migration(rng, trial.model)
        yield {"do": "write", **fields} if fields and rng.random() < 0.7 else {"do": "vacuum"}
    for early in reversed(ids[:rng.randint(1, 2)]):
        table = trial.model.tables.get(focus.serial)
        yield {"do": "undo", "from": early, **({"tables": [table.name]} if table and rng.random() < 0.1 else {})}
    if has_branch:
        yield {"do": "apply"}


@generator(8, needs="dense")
def dependent_object(rng, trial):
    """A trigger, a full-text index, or another table, which is often a child."""
    tables = [table for table in trial.model.tables.values() if table.kind == "table"]
    if not tables or len(trial.model.tables) > 3:
        return
    add = rng.choice([generate_migrations.add_trigger, generate_migrations.add_full_text_index, None])
    if not add:
        yield {"do": "write", "sql": [generate_sql.create_table(rng, trial.model)]}
    elif fields := add(rng, trial.model, rng.choice(tables)):
        yield {"do": "write", **fields}
