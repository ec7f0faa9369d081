"""Single changes of rows, and which of them are in effect."""

from collections import Counter


class Change:
    """A change to one column of a row. If `column` is None: an insertion, a deletion, or a write to a virtual table.

    table, row, column: serials. before, after: the whole row as {column: value}, or None if it doesn't exist.
    position: the index in the timeline of the state that the change led to.
    cancels: the change that this one reverted, if an undo made it.
    by_migration: a table was dropped or rebuilt, which is a schema change and not a row change of the request.
    """

    def __init__(self, table, row, column, before, after, position, cancels=None, by_migration=False):
        self.table, self.row, self.column = table, row, column
        self.before, self.after, self.position = before, after, position
        self.by_migration = by_migration
        # A change, its undo and the undo of that undo have the same origin, and the signs 1, -1 and 1.
        self.origin, self.sign = (cancels.origin, -cancels.sign) if cancels else (self, 1)


def changed_columns(before, after):
    """The `column` of each Change between two versions of a row. Writing the value that it has is no change."""
    if before is None or after is None:
        return [None]
    return [column for column, value in before.items() if after.get(column, value) != value]


def in_effect(changes):
    """The changes that remain if each is set off against its undos in the same list."""
    balance = Counter()
    for change in changes:
        balance[change.origin] += change.sign
    return [change for change in changes if balance[change.origin] * change.sign > 0]


def still_to_revert(changes, chosen):
    """Sentence 3: the chosen changes that are not as they were before the requests, oldest first, one for each origin.

    changes: all changes of one row since the start of the requests.
    """
    # A change that was undone and put back keeps its first position in the order.
    newest = {change.origin: change for change in in_effect(changes) if change in chosen}
    return list(newest.values())
