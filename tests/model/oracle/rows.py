"""Sentences 1 to 5: what an undo may do to one row, regardless of other rows."""

from collections import namedtuple
from itertools import combinations

from changes import in_effect, still_to_revert
from content import quoted, shown

# One thing that an undo may do to a row. reverted: changes, newest first. versions: the row before the first of them
# is reverted, and after each.
Option = namedtuple("Option", "reverted versions")


def has_key(table, version):
    return bool(table.key) and all(version.get(column) is not None for column in table.key)


def is_alike(version, other, columns=None):
    """Whether two versions have equal values in the columns that both have, or in those of `columns`."""
    return bool(version) and all(version[c] == other[c] for c in columns or other if c in version and c in other)


def came_and_went(changes):
    """Whether these changes of a full-text rowid only concern rows that took it while it was free, and are gone."""
    held = None
    for change in changes:
        before, after = (change.origin.before, change.origin.after)[::change.sign]
        if before != held:
            return False
        held = after
    return not held


class Row:
    """A row that the chosen requests changed."""

    def __init__(self, table, changes, chosen, old_columns, table_exists):
        """changes: all that happened to the row since the start of the requests. old_columns: the table's, then."""
        self.table, self.changes, self.chosen, self.old_columns = table, changes, chosen, old_columns
        self.table_serial, self.serial = changes[0].table, changes[0].row
        self.now = table.rows.get(self.serial) if table_exists else None
        self.versions = [version for change in changes for version in (change.before, change.after) if version]
        self.is_keyed = all(has_key(table, version) for version in self.versions)
        self.wanted = still_to_revert(changes, chosen)
        # The values of dropped columns are not restored.
        self.pending = [change for change in self.wanted if change.column in (None, *table.columns)]
        if table.kind == "fts":     # Different rows share a rowid, so a change that was put back has a new position.
            self.pending.sort(key=changes.index)

        whole = [change for change in self.pending if change.column is None]
        self.was_inserted = bool(whole) and whole[0].before is None
        self.was_deleted = bool(whole) and whole[-1].after is None
        self.is_one_value = self.was_inserted or self.was_deleted or table.kind != "table"
        # A value never stops halfway, so its changes form a group that is reverted completely or not at all.
        groups = {}
        for change in self.pending:
            groups.setdefault(None if self.is_one_value else change.column, []).append(change)
        self.free = [group for column, group in groups.items() if table_exists and not self.is_protected(column, group)]
        self.untouched, self.complete = self.option([]), self.option(self.free)

    def later_changes(self, change):
        """Those in effect that this undo doesn't revert. To cancel or restore an older change counts as one.

        Sentence 3: if a change is undone and put back, it is the first one that is in effect, not a new one.
        """
        reverted = {other.origin for other in self.pending}
        later = {}
        for other in in_effect(self.changes[self.changes.index(change) + 1:]):
            later.setdefault(other.origin, other)
        return [other for other in later.values() if other not in self.chosen and other.origin not in reverted
                and other.column in (None, *self.table.columns)]

    def was_left_free(self):
        """Whether the requests left a full-text rowid free, by a statement or by an undo."""
        return not [change for change in self.changes if change in self.chosen][-1].after

    def is_protected(self, column, group):
        if self.table.kind == "fts":
            is_gone = self.was_inserted and not self.was_deleted    # Sentence 10: no row is left to delete.
            if self.was_left_free() and not self.now and not is_gone:
                return False
            writes = [self.later_changes(change) for change in group]   # An undo may have cancelled some between these.
            if self.was_left_free() and self.now:       # A later undo may have put the requests' own row back.
                return not all(map(came_and_went, writes))
            return any(writes)
        later = self.later_changes(group[0])
        if self.table.kind == "rtree":      # Only in a full-text table does a write of the same values protect.
            later = [change for change in later if change.before != change.after]
        changed = {change.column for change in later}
        if column is None:
            return bool(changed)                                                        # 4
        if column in changed or None in changed or changed & set(self.table.key):
            return True                                                                 # 2, 4
        # A rare case: a key change between two changes of the value was undone, which protects the second one.
        if any(other.column in self.table.key for change in group[1:] for other in self.later_changes(change)):
            return True
        return not has_key(self.table, self.now) and bool(changed & self.old_columns)   # 5

    def option(self, groups):
        """Sentence 1. A restored row gets the defaults of added columns, and loses dropped columns."""
        reverted = [change for change in reversed(self.pending) if any(change in group for group in groups)]
        versions = [self.now]
        for change in reverted:
            if change.column is None:
                versions.append(change.before and {c: change.before.get(c, v) for c, v in self.table.defaults.items()})
            else:
                versions.append({**versions[-1], change.column: change.before[change.column]})
        if reverted and self.table.kind == "fts" and self.was_undone_out_of_order():
            versions[-1] = self.changes[0].before
        return Option(reverted, versions)

    def was_undone_out_of_order(self):
        """Whether the requests undid their own deletion of a full-text row after other writes to its rowid."""
        earlier = in_effect(self.changes[:self.changes.index(self.pending[0])])
        lasting = in_effect([change for change in self.changes if change in self.chosen])
        undone = {change.origin for change in lasting} - {change.origin for change in self.pending}
        return bool(earlier) and undone.isdisjoint(change.origin for change in earlier)

    def was_recorded_under_another_key(self):
        """A rare case: an undo after the requests cancelled or put back their key change, and other changes remain."""
        of_key = [change for change in self.changes if change.column in self.table.key]
        newest = {change.origin: change for change in of_key if change in self.chosen}
        undone = {newest[change.origin] for change in of_key if change not in self.chosen and change.origin in newest}
        return any(change is not key_change for key_change in undone for change in self.pending)

    def references_put_back(self, column):
        """The parent keys that the requests removed from a column, by a change that they undid themselves."""
        chosen = [change for change in self.changes if change in self.chosen]
        return {change.before.get(column) for at, change in enumerate(chosen)
                if change.before and (change.column == column or not change.after)
                and any(other.origin is change.origin for other in chosen[at + 1:])} - {None}

    def was_changed_by_rebuild(self):
        return any(change.by_migration and change.column for change in self.changes)

    def was_changed_without_key(self):
        """A rare case: the requests changed the row while its key was NULL, and another column was changed since."""
        return any(other.column in self.old_columns for change in self.pending
                   if change.before and not has_key(self.table, change.before) for other in self.later_changes(change))

    def invisible(self):
        """The values that look the same whether reverted or not, as when the requests changed them and back."""
        return [group for group in self.free if self.option([group]).versions[-1] == self.now]

    def options(self):
        """Each unprotected value is reverted or skipped. Invisible ones go with the rest of the row."""
        invisible = self.invisible()
        visible = [group for group in self.free if group not in invisible]
        subsets = [subset for size in range(len(visible) - 1, 0, -1) for subset in combinations(visible, size)]
        partial = [self.option([*subset, *invisible]) for subset in subsets]
        return [self.complete, *partial, self.untouched] if self.free else [self.untouched]

    def staying(self, option):
        return [change for change in self.pending if change not in option.reverted]

    def must_be_listed(self, option):
        """Sentence 10."""
        if self.was_inserted and any(not c.after for c in [self.pending[-1], *self.later_changes(self.pending[0])]):
            return False
        return any(change.before != change.after for change in self.staying(option))

    def may_be_listed(self, option):
        if self.was_inserted and not self.now and self.table.kind == "table" and not self.free:
            return False
        return len(option.reverted) < len(self.pending) or bool(self.invisible())

    def __str__(self):
        def text(version):
            return shown(version and version.values())
        return "%s: the row was %s before the requests, is %s, and may become %s" % (
            quoted(self.table.name), text(self.changes[0].before), text(self.now), text(self.complete.versions[-1]))
