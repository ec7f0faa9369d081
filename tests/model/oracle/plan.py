"""What the rule prescribes for one undo or one branch apply."""

from collections import defaultdict
from functools import cached_property

from changes import Change, in_effect
from oracle.constraints import Outcome, can_be_parent, key_of, named
from oracle.rebuilds import REBUILT, got_former_name, names_in
from oracle.rows import Row, is_alike

COPIED = {"rebuilt", "reshaped", "dropped"}     # Migrations after which the rows of a table are copies.


class Plan:
    def __init__(self, path, since, chosen, enforced, earlier=()):
        """path: the states from before the requests to after them. since: those from after them to the present.

        chosen: the changes to revert. enforced: foreign keys. earlier: changes that precede those of the states.
        """
        self.path, self.since, self.chosen, self.enforced = path, since, set(chosen), enforced
        self.states = path + since[1:]
        self.start, self.present = path[0].tables, since[-1].tables
        self.by_row = defaultdict(list)
        for change in [*earlier, *changes_of(self.states)]:
            self.by_row[change.row].append(change)
        self.written = {change.table for change in chosen}
        rows = (Row(self.table(table), self.by_row[row], self.chosen, self.old_columns(table), table in self.present)
                for table, row in dict.fromkeys((change.table, change.row) for change in chosen))
        self.rows = [row for row in rows if row.wanted]
        self.prescribed, self.leaves_orphans = self.prescribe()

    def table(self, serial):
        """As it is now, or was last."""
        return next(state.tables[serial] for state in reversed(self.states) if serial in state.tables)

    def old_columns(self, serial):
        return set(self.start[serial].columns) if serial in self.start else set()

    def was_narrowed(self, serial):
        """Whether the requests dropped a column that the table had before."""
        after = self.path[-1].tables.get(serial)
        return bool(after and self.old_columns(serial) - after.columns.keys())

    def names_of(self, serial):
        return names_in(self.states, serial)

    def prescribe(self, skipped=()):
        """Reverts all unprotected values, except in `skipped`, and then takes rows out until sentences 8 and 9 hold.

        Returns the choice, and whether it had to avoid orphans, for which rq may refuse if foreign keys are enforced.
        """
        choice = {row: row.untouched if row in skipped else row.complete for row in self.rows}
        leaves_orphans = False
        while True:
            outcome = Outcome(self, choice)
            blocked = outcome.collisions() + outcome.blocked_on_the_way() + outcome.under_another_parent()
            if self.enforced and not blocked:
                blocked = outcome.orphans()     # These had no parent before the requests either, or lost its table.
                leaves_orphans |= bool(blocked) or outcome.refers_to_dropped_table()
            if self.enforced and not blocked:
                blocked = outcome.leaving_orphans()
                leaves_orphans |= bool(blocked)
            blocked = blocked or outcome.taken_from_children() + outcome.adopting_children()
            if not blocked:
                return choice, leaves_orphans
            choice.update((row, row.untouched) for row in blocked)

    def is_complete(self):
        """Whether no change is protected or blocked."""
        return all(len(option.reverted) == len(row.pending) for row, option in self.prescribed.items())

    def migrations(self, serial, states=None):
        return {state.migrated[serial] for state in (states or self.states)[1:] if serial in state.migrated}

    def may_skip_table(self, serial):
        """The cases in which the manual says that a whole table is skipped."""
        if serial not in self.present:
            return True
        if "created" in self.migrations(serial, self.path) and got_former_name(self.states, serial):
            return True
        if serial in self.path[-1].tables and "dropped" in self.migrations(serial, self.path):
            return True         # rqctl re-created it, but not after the requests.
        table = self.present[serial]
        if table.kind == "rtree":
            return serial not in self.start or any(change.table == serial for change in changes_of(self.since))
        columns = [state.tables[serial].columns.keys() for state in self.states if serial in state.tables]
        if any(change.table == serial and not (change.before or change.after).keys() & columns[-1]
               for change in self.chosen if change.before or change.after):
            return True         # None of the former columns remains.
        is_reshaped = columns[0] - columns[-1] and columns[-1] - columns[0] and "rebuilt" in self.migrations(serial)
        dropped = {other for state in self.states[1:] for other, how in state.migrated.items() if how == "dropped"}
        replaces_another = any(self.names_of(other) & self.names_of(serial) for other in dropped - {serial})
        return bool(is_reshaped or replaces_another or "reshaped" in self.migrations(serial))

    def is_ambiguous(self, row):
        """Whether the manual lets rq skip a row without a key, because its values don't identify it with certainty."""
        if row.is_keyed or not row.now:
            return False
        serial, columns = row.table_serial, row.old_columns
        later = {change for change in changes_of(self.since) if change.table == serial and change.row != row.serial}
        if row.was_inserted and any(c.row < row.serial and not c.after and is_alike(c.before, row.now) for c in later):
            return True         # An equal, older row was deleted.
        for at, state in enumerate(self.since[1:], 1):
            if state.migrated.get(serial) in REBUILT:
                if row.serial not in state.tables[serial].rows:
                    return True     # The rebuild didn't copy it, so an undo has written a row with its values since.
                written = [change.after for change in changes_of(self.since[at:]) if change in later]
                twins = [version for other, version in state.tables[serial].rows.items() if other != row.serial
                         and not is_alike(version, row.now) and columns and is_alike(version, row.now, columns)]
                if twins or any(is_alike(version, row.now) for version in written):
                    return True
        return False

    @cached_property
    def skippable(self):
        """What the manual lets rq skip although the rule reverts it, as sets of rows: whole tables, and single rows."""
        tables = {serial for serial in self.written if self.may_skip_table(serial)}
        passing = Outcome(self, self.prescribed).passing_lost_parent()
        single = [{row} for row in self.rows if row.free and row.table_serial not in tables
                  and (row.was_changed_by_rebuild() or row.was_recorded_under_another_key()
                       or row.was_changed_without_key() or self.is_ambiguous(row) or row in passing)]
        return [{row for row in self.rows if row.table_serial == serial} for serial in tables] + single

    def held_back_by(self, skipped):
        """These rows, and those that sentences 8 and 9 keep from being reverted if these are skipped."""
        choice = self.prescribe(skipped)[0] if skipped else self.prescribed
        return {*skipped, *(row for row in self.rows if self.prescribed[row].reverted and not choice[row].reverted)}

    def revertible(self):
        """The rows that the rule changes, and for which the manual names no reason to skip them."""
        excused = self.held_back_by(set().union(*self.skippable))
        return [row for row in self.rows if self.prescribed[row].versions[-1] != row.now and row not in excused]

    def skipping_leaves_orphans(self):
        """Whether a skip that the manual allows keeps a child whose parent the undo deletes or gives another key."""
        return self.enforced and any(self.prescribe(rows)[1] for rows in [set().union(*self.skippable), *self.skippable])

    def is_certain(self, serial):
        """Sentences 7 and 9: only a migration makes the identity of a table's rows uncertain."""
        return not (self.may_skip_table(serial) or self.migrations(serial) & COPIED)

    def may_be_uncertain(self):
        return not all(map(self.is_certain, self.written))

    def successors(self, serial, names):
        """The tables that now have one of a table's former names, if created or copied since the requests began."""
        others = {named(self.present, name) for name in names} - {None, serial}
        return {other for other in others if self.migrations(other) & {"created", *COPIED}}

    def may_have_moved(self, change):
        """Whether a column was added, and then one was dropped whose value an undo of this change would restore."""
        columns = [state.tables[change.table].columns.keys() for state in self.states if change.table in state.tables]
        in_row = {column for column, value in (change.before or {}).items() if value is not None}
        restored = {change.column} if change.column else in_row
        return any(then - columns[0] and (restored & then) - columns[-1] for then in columns)

    def is_undisturbed(self):
        """Whether the requests only changed rows, and no later change to their tables or children is in effect."""
        names = {self.table(serial).name for serial in self.written}
        related = self.written | {serial for serial, t in self.present.items() if names & set(t.references.values())}
        later = in_effect([change for change in changes_of(self.since) if change.table in related])
        origins = {change.origin for change in self.chosen}
        return (self.is_complete() and not self.may_be_uncertain() and all(c.origin in origins for c in later)
                and not any(state.migrated for state in self.path[1:])
                and not Outcome(self, self.prescribed).passing_lost_parent())

    def has_violation_in_the_way(self):
        """Whether a row that already violates a foreign key is changed by the undo, or is in a WITHOUT ROWID table."""
        affected = {row.serial for row in self.rows}
        for table in self.present.values():
            for column, name in table.references.items():
                parent = self.present.get(named(self.present, name))
                keys = {None} | {key_of(parent, version) for version in (parent.rows.values() if parent else ())}
                orphans = {row for row, version in table.rows.items() if version[column] not in keys}
                if orphans & affected or (orphans and "_rowid_" not in table.locator):
                    return True
        return False

    def has_unusable_parent(self):
        """Whether the undo changes the child or the ordinary parent of a foreign key that is a mismatch."""
        names = {name for row in self.rows for name in row.table.references.values()}
        referenced = {name for table in self.present.values() for name in table.references.values()}
        names |= referenced & {row.table.name for row in self.rows if row.table.kind == "table" and row.free}
        parents = [self.present.get(named(self.present, name)) for name in names]
        return not all(can_be_parent(parent) for parent in parents if parent)

    def may_fail_on_foreign_keys(self):
        return self.enforced and (self.leaves_orphans or self.has_unusable_parent() or self.has_violation_in_the_way())


def changes_of(states):
    """The changes that lead from the first state to the last."""
    return [change for state in states[1:] for change in state.changes]


def plan_undo(model, begin, end, only=None, restored=()):
    """Undoes the timeline from `begin` to `end`. only: table serials. restored: dropped tables that are back, empty."""
    path = model.timeline[begin:end + 1]
    # The rows that an earlier restore has left out come back with any undo that includes the drop.
    is_back = model.tables.keys() - path[-1].tables.keys()
    left_out = {change for change in in_effect(changes_of(model.timeline[begin:]))
                if change.table in is_back and model.timeline[change.position].migrated.get(change.table) == "dropped"}
    chosen = [change for change in changes_of(path) if (not only or change.table in only)
              and (not change.by_migration or change.table in restored or change in left_out)]
    return Plan(path, model.timeline[end:], chosen, model.foreign_keys)


def way_back(branch, origin):
    """Changes that would lead from a branch's model back to its origin. To apply the branch is to undo them."""
    return [Change(change.table, change.row, change.column, change.after, change.before, origin)
            for change in reversed(changes_of(branch.timeline))]


def plan_apply(model, branch, origin, back):
    path = [branch.timeline[-1], model.timeline[origin]._replace(changes=(), migrated={})]
    return Plan(path, model.timeline[origin:], back, model.foreign_keys, back)
