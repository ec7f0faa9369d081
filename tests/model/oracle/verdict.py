"""Accepts or rejects what the product did. A rejection is a Fault; an accepted outcome is returned as {Row: Option}."""

from collections import Counter

from content import Fault, quoted, shown
from oracle.constraints import Outcome, holder, named, references_set
from oracle.listing import LISTED_AT_MOST, SOME_ROW, Listing
from oracle.matching import is_unchanged, match
from oracle.rebuilds import names_in
from oracle.rows import has_key

KEYED, KEYLESS = "with a key", "without a key"


def require_same_parents(what, plan, choice):
    outcome = Outcome(plan, choice)
    for row in outcome.under_another_parent():
        raise Fault("%s: puts a row under another parent" % what, str(row))
    for row in outcome.taken_from_children():
        raise Fault("%s: takes a key from a parent with later children" % what, str(row))
    for row in outcome.adopting_children():
        raise Fault("%s: gives a row the children of another" % what, str(row))


def require_listed(what, choice, listing, entries):
    staying = [row for row, option in choice.items() if row.must_be_listed(option)]
    for row in staying:
        if not listing.has(row):
            raise Fault("%s: a row is skipped and not listed" % what, "%s; listed: %s" % (row, entries))
    for (serial, name), count in Counter((row.table_serial, row.table.name) for row in staying).items():
        if not listing.has_enough(serial, count):
            raise Fault("%s: too few rows are listed" % what, "%d of %s stay; %s" % (count, quoted(name), entries))


def require_only_skipped(what, plan, choice, listing):
    """After a migration, an entry may mean another table with this name, or a row that the migration copied."""
    skipped = {entry for row in choice if row.may_be_listed(choice[row]) for entry in listing.entries_of(row)}
    for serial, texts in listing.texts.items():
        for text in texts:
            if text not in (None, SOME_ROW) and (serial, text) not in skipped and not plan.migrations(serial):
                raise Fault("%s: lists a row that isn't skipped" % what, "%s: %s" % (plan.table(serial).name, text))


def may_warn(plan, serial):
    """The rare cases that list a whole table although it is reverted.

    One of the requests rebuilt it or dropped a column, a column may have moved, or it has a successor.
    """
    return ("rebuilt" in plan.migrations(serial, plan.path) or plan.was_narrowed(serial)
            or any(plan.may_have_moved(change) for change in plan.chosen if change.table == serial)
            or bool(plan.successors(serial, plan.names_of(serial))))


def without_warnings(plan, entries):
    """A table has one entry for all warnings, which excuses no skipped row."""
    entries = list(entries)
    for serial in plan.written:
        if plan.is_certain(serial) and may_warn(plan, serial):
            warning = next((one for one in entries if one[0] == plan.table(serial).name and one[1] is None), None)
            if warning:
                entries.remove(warning)
    return entries


def changes_table_with_successor(plan, row, option, names):
    """Whether the option changes a row of a table that has left one of these names to a newer table."""
    is_changed = row.table.kind == "table" and option.versions[-1] != row.now
    return is_changed and bool(plan.successors(row.table_serial, names) - plan.start.keys())


def require_warnings(what, plan, choice, entries):
    """The same rare cases: the newer table or column may hold copies of the wrong values."""
    listed = {name for name, text, _ in entries if text is None}
    for row, option in choice.items():
        names = {state.tables[row.table_serial].name for state in plan.path
                 if any(change in option.reverted for change in state.changes) and row.table_serial in state.tables}
        is_due = changes_table_with_successor(plan, row, option, names)
        if is_due and row.table.name not in listed and len(entries) < LISTED_AT_MOST:
            raise Fault("%s: a renamed table with a successor is not listed" % what, "%s; listed: %s" % (row, entries))
        is_due = any(map(plan.may_have_moved, option.reverted)) and plan.is_certain(row.table_serial)
        if is_due and row.table.name not in listed and len(entries) < LISTED_AT_MOST:
            raise Fault("%s: a table with a moved column is not listed" % what, "%s; listed: %s" % (row, entries))


def require_cause(what, plan, entries):
    def is_excused(entry):
        listing = Listing(plan, [entry])
        return entry[1] is not None and any(map(listing.has, excused))
    excused = plan.held_back_by([row for row in plan.rows if row.was_recorded_under_another_key()])
    if not all(map(is_excused, without_warnings(plan, entries))) and plan.is_undisturbed():
        raise Fault("%s: lists a row although nothing has disturbed it" % what, str(entries))


def skipped_tables(plan, actual, listing, rows_affected):
    """The tables that are listed as a whole, other than as a warning. None of their changes was reverted.

    If the manual allows both for a table, it was a warning if the undo counts rows that no other table accounts for.
    """
    unchanged = {serial for serial, table in plan.present.items() if is_unchanged(table, actual)}
    listed = {serial for serial in unchanged if None in listing.texts[serial]}
    counted = {row.table_serial for row, option in plan.prescribed.items()
               if option.reverted and row.table.kind == "table"}
    warned = {serial for serial in listed if may_warn(plan, serial)}
    either = {serial for serial in warned if plan.may_skip_table(serial)}
    is_unaccounted = rows_affected and counted <= either | (listed - warned)
    return (listed - warned) | (either - counted if is_unaccounted else either)


def judge_undo(what, plan, actual, entries, rows_affected=None):
    """entries: the (table, row, why) that the undo listed. rows_affected: its count, if known."""
    listing = Listing(plan, without_warnings(plan, entries))
    skipped = skipped_tables(plan, actual, listing, rows_affected)
    expected = {entry for row, option in plan.prescribed.items() if len(option.reverted) < len(row.pending)
                for entry in listing.entries_of(row)}

    def cost(row, option):
        """Reverting and skipping can give equal tables, as with a row replaced by its equal. The list then decides."""
        if row.must_be_listed(option) and not listing.has(row):
            return 10_000
        if row.table_serial in skipped:
            return bool(option.reverted)
        is_meant = row.is_keyed or rows_affected == 0       # Otherwise, an entry may mean another row without a key.
        if option.reverted and is_meant and listing.entries_of(row) - expected - {(row.table_serial, None)}:
            return 100
        return option.reverted != plan.prescribed[row].reverted
    choice = match(what, plan, actual, cost)
    require_same_parents(what, plan, choice)
    require_listed(what, choice, listing, entries)
    require_only_skipped(what, plan, choice, listing)
    return choice


def count_rows(plan, choice):
    """{(KEYED or KEYLESS, "reverted" or "skipped"): revertible rows}"""
    def is_skipped(row):
        return row.staying(choice[row]) and not set(plan.prescribed[row].reverted) <= set(choice[row].reverted)
    return Counter((KEYED if row.table.key else KEYLESS, "skipped" if is_skipped(row) else "reverted")
                   for row in plan.revertible())


def lost_values(plan, changes):
    """The values that a branch wrote to columns which the database no longer has."""
    return [change.before[column] for change in changes if change.before
            for column in change.before.keys() - plan.table(change.table).columns.keys()
            if change.column in (None, column)]


def judge_apply(plan, actual):
    """An apply that isn't refused applies every change."""
    choice = match("apply", plan, actual, lambda row, option: option is not row.complete)
    for row, option in choice.items():
        if any(change.before != change.after for change in row.staying(option)):
            raise Fault("apply: ignores a conflict or drops a change", str(row))
    # A write to a dropped column is a conflict even if it was applied before.
    kept = [change for change in plan.chosen
            if change.table in plan.present and change.row in plan.start[change.table].rows]
    if lost := [value for value in lost_values(plan, kept) if value is not None]:
        raise Fault("apply: drops the value of a dropped column", shown(lost[:4]))
    for row, option in choice.items():
        names = names_in(plan.path, row.table_serial)
        if changes_table_with_successor(plan, row, option, names):
            raise Fault("apply: writes to a renamed table with a successor", str(row))
    require_same_parents("apply", plan, choice)
    return choice


def had_lost_parent(plan, row):
    """Whether the branch made the row a child of a parent that the database no longer has, if only for a while."""
    origin = plan.path[-1].tables
    for column, name in origin.get(row.table_serial, row.table).references.items():
        serial = named(origin, name)
        then, now = origin.get(serial), plan.present.get(serial)
        keys = references_set(row.complete, column)
        if then and any(holder(then, then.rows, key) != (now and holder(now, now.rows, key)) for key in keys):
            return True
    return False


def was_written_without_key(row):
    """A rare case: the branch changed the row while its key was NULL, and the database has changed another column."""
    # These changes lead back from the branch, so `after` is the row that the branch found.
    return any(other.column in row.old_columns for change in row.pending
               if change.after and not has_key(row.table, change.after) for other in row.later_changes(change))


def may_conflict(plan):
    return (not plan.is_complete() or plan.may_be_uncertain()
            or any(was_written_without_key(row) or row.was_recorded_under_another_key() for row in plan.rows)
            or any(plan.successors(serial, plan.names_of(serial)) for serial in plan.written)
            or bool(Outcome(plan, plan.prescribed).passing_lost_parent())
            or bool(lost_values(plan, plan.chosen)) or any(had_lost_parent(plan, row) for row in plan.rows))
