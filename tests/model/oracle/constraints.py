"""Sentences 8 and 9: the rows that other rows keep from being reverted.

A choice is {Row: Option}, with an option for each row of a plan.
"""

from itertools import pairwise

from changes import in_effect
from oracle.rebuilds import REBUILT


def claims(table, version):
    """The primary key and the UNIQUE values that a version of a row occupies."""
    found = set()
    for columns in (table.key, *table.uniques) if version else ():
        values = [version.get(column) for column in columns]
        if values and None not in values:
            ignores_case = table.nocase and columns == table.key
            found.add((columns, *(v.lower() if ignores_case and isinstance(v, str) else v for v in values)))
    return found


def can_be_parent(table):
    """The scripts' foreign keys have one column, and refer to the primary key."""
    return table.kind == "table" and len(table.key) == 1


def key_of(table, version):
    return version[table.key[0]] if version and can_be_parent(table) else None


def holder(table, rows, key):
    return next((row for row, version in rows.items() if key_of(table, version) == key), None)


def named(tables, name):
    return next((serial for serial, table in tables.items() if table.name == name), None)


def references_set(option, column):
    """The parent keys that an option gives to a row, even for a while or on the way back to the one that it has."""
    keys = [version and version[column] for version in option.versions]
    return {new for old, new in pairwise(keys) if new not in (None, old)}


class Outcome:
    """The database after a choice."""

    def __init__(self, plan, choice):
        self.plan, self.tables = plan, plan.present
        self.moved = {row: option for row, option in choice.items() if option.reverted}
        self.reverted = {change for option in self.moved.values() for change in option.reverted}
        self.rows = {serial: dict(table.rows) for serial, table in self.tables.items()}
        for row, option in self.moved.items():
            self.rows[row.table_serial][row.serial] = option.versions[-1]
            if not option.versions[-1]:
                del self.rows[row.table_serial][row.serial]

    def staying(self, changes):
        return in_effect([change for change in changes if change not in self.reverted])

    def holder(self, serial, key):
        return holder(self.tables[serial], self.rows[serial], key) if serial else None

    def collisions(self):
        """Rows that would get, or pass through, a key or a UNIQUE value that another row keeps."""
        versions = {row.serial: option.versions for row, option in self.moved.items()}
        keepers = {}
        for serial in {row.table_serial for row in self.moved}:
            table = self.tables[serial]
            for row, now in table.rows.items():
                kept = set.intersection(*(claims(table, version) for version in versions.get(row, [now])))
                keepers.update(dict.fromkeys(kept, row))
        return [row for row, option in self.moved.items() for version in option.versions
                for claim in claims(row.table, version) if keepers.get(claim, row.serial) != row.serial
                and (claim in claims(row.table, option.versions[-1])
                     or not self.yields(row.table, keepers[claim], claim))]

    def blocked_on_the_way(self):
        """A rare case: rows that need a value before the undo takes it from a row that got it after the requests."""
        later = {change for state in self.plan.since[1:] for change in state.changes}
        taken = {}      # {claim: (the row that has it, when the change was made whose reversal frees it)}
        for row, option in self.moved.items():
            for change in in_effect([change for change in row.changes if change in later]):
                for claim in claims(row.table, change.after) - claims(row.table, change.before):
                    freeing = [reverted for reverted, version in zip(option.reverted, option.versions[1:], strict=True)
                               if claim not in claims(row.table, version)]
                    if freeing and claim in claims(row.table, row.now):
                        taken[claim] = row, freeing[0].position
        return [row for row, option in self.moved.items()
                for change, version in zip(option.reverted, option.versions[1:], strict=True)
                for claim in claims(row.table, version) & taken.keys()
                if taken[claim][0] is not row and taken[claim][1] < change.position]

    def yields(self, table, keeper, claim):
        """Whether the keeper got the value within the requests, by a change that the undo can pass through."""
        changes, chosen = self.plan.by_row.get(keeper, []), self.plan.chosen
        for at, change in reversed(list(enumerate(changes))):
            if change in chosen and claim in claims(table, change.after) - claims(table, change.before):
                later = {other.column for other in in_effect(changes[at + 1:]) if other not in chosen}
                return not (later if change.column is None else later & {None, change.column, *table.key})
        return False

    def restored_references(self):
        """Yields (row, column, parent key)."""
        for row, option in self.moved.items():
            for column in row.table.references if option.versions[-1] else ():
                key = option.versions[-1][column]
                if key is not None and not (row.now and row.now[column] == key):
                    yield row, column, key

    def usable(self, serial):
        return serial if serial in self.tables and can_be_parent(self.tables[serial]) else None

    def named_parent(self, row, column):
        """The serial of the table in which SQLite looks for a column's parent key."""
        return self.usable(named(self.tables, row.table.references[column]))

    def parent_tables(self, row, column):
        """The serials of the table that a column referred to before the requests, and of the one it refers to now.

        A restored table may refer to its parent by a former name, and then no undo checks it against the renamed table.
        If that table has got its name back, it was the parent all along.
        """
        then = self.plan.start.get(row.table_serial, row.table).references.get(column)
        old, new = named(self.plan.start, then), self.named_parent(row, column)
        if not old and new in self.plan.start and new == row.table.parents.get(column):
            old = new
        return old, new

    def has_replaced_parent(self, row, column):
        old, new = self.parent_tables(row, column)
        return bool(old and new) and old not in self.tables

    def lacks_rebuilt_parent(self, row, column, key):
        new = self.parent_tables(row, column)[1]
        return not self.plan.migrations(new, self.plan.since).isdisjoint(REBUILT) and not self.holder(new, key)

    def has_unknown_parent(self, row, column, key):
        """Two rare cases: another table has replaced the parent table, or a rebuild may have left the parent out."""
        return self.has_replaced_parent(row, column) or self.lacks_rebuilt_parent(row, column, key)

    def has_another_parent(self, row, column, key):
        """The first half of sentence 8. References to a name that no parent table has are restored unchecked."""
        old, new = self.parent_tables(row, column)
        former = holder(self.plan.start[old], self.plan.start[old].rows, key) if old in self.tables else None
        return bool(new) and (self.has_unknown_parent(row, column, key) or former != self.holder(new, key))

    def passing_lost_parent(self):
        """Rows that would refer to an unknown parent for a while, or leave a lost parent and then return to it.

        The requests may have done the latter themselves, which counts only if the parent table was rebuilt.
        """
        def is_lost(row, column, key, last):
            is_final = last and last[column] == key
            return (self.has_another_parent if is_final else self.has_unknown_parent)(row, column, key)
        return [row for row, option in self.moved.items() for column in row.table.references
                if any(is_lost(row, column, key, option.versions[-1]) for key in references_set(option, column))
                or any(self.lacks_rebuilt_parent(row, column, key) for key in row.references_put_back(column))]

    def under_another_parent(self):
        return [row for row, column, key in self.restored_references() if self.has_another_parent(row, column, key)]

    def refers_to_dropped_table(self):
        return any(serial not in self.tables for row, column, _ in self.restored_references()
                   for serial in self.parent_tables(row, column))

    def orphans(self):
        return [row for row, column, key in self.restored_references()
                if not self.holder(self.named_parent(row, column), key)]

    def adopting_children(self):
        """A rare case: rows that would get back a key that another row has had, and that children came to refer to."""
        found = []
        for parent, option in self.moved.items():
            key = key_of(parent.table, option.versions[-1])
            if key is None or key == key_of(parent.table, parent.now):
                continue
            came = any(self.staying([c for c in self.plan.by_row[child] if c.column in (None, column)])
                       for child, column in self.children(parent.table.name, key))
            tables = (state.tables.get(parent.table_serial) for state in self.plan.since)
            if came and any(holder(t, t.rows, key) not in (None, parent.serial) for t in tables if t):
                found.append(parent)
        return found

    def left_children(self):
        """Yields (parent, whether the child came later) for each child that keeps a key which its parent gives up."""
        for parent, option in self.moved.items():
            key = key_of(parent.table, parent.now)
            if key is None or key == key_of(parent.table, option.versions[-1]):
                continue
            since = max(change.position for change in option.reverted if change.column in (None, *parent.table.key))
            for child, column in self.children(parent.table.name, key):
                changes = [c for c in self.plan.by_row[child] if c.column in (None, column)]
                later = self.staying([c for c in changes if c.position >= since])
                # Sentence 3: a child that is as it was before the requests wasn't added.
                yield parent, bool(set(later) & set(self.staying(changes)))

    def children(self, name, key):
        """The (row, column) that refer to a key both before and after the undo."""
        return [(row, column) for serial, table in self.tables.items()
                for column, parent in table.references.items() if parent == name
                for row, now in table.rows.items() if now[column] == key == self.rows[serial].get(row, {}).get(column)]

    def taken_from_children(self):
        """The second half of sentence 8, and "Child rows were added" in the table after it."""
        return [parent for parent, came_later in self.left_children() if came_later]

    def leaving_orphans(self):
        return [parent for parent, _ in self.left_children()
                if not self.holder(parent.table_serial, key_of(parent.table, parent.now))]
