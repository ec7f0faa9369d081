"""Finds the rows of a plan in the list of skipped rows that an undo returns."""

import re
from collections import defaultdict

from content import SHADOW, literal
from oracle.rows import has_key

LISTED_AT_MOST = 100
SOME_ROW = "(some row)"     # The `row` of an entry whose key is unreadable.
LITERAL = re.compile(r"'(?:[^']|'')*'|[^\s,()]+")


class Listing:
    def __init__(self, plan, entries):
        """entries: (table, row, why). The row is its key in SQL literals, or None for a whole table."""
        self.is_full = len(entries) >= LISTED_AT_MOST
        self.texts = defaultdict(list)      # {table serial: the `row` of each of its entries}
        for serial in plan.written:
            names, is_virtual = plan.names_of(serial), plan.table(serial).kind != "table"
            for name, text, _ in entries:
                if name in names or (is_virtual and SHADOW.match(name) and SHADOW.match(name)[1] in names):
                    self.texts[serial].append(text)

    def entries_of(self, row):
        """The entries that may mean this row. The manual doesn't say how a row without a key is written."""
        keys = [sorted(literal(version[column]) for column in row.table.key)
                for version in row.versions if has_key(row.table, version)]
        return {(row.table_serial, text) for text in self.texts[row.table_serial]
                if text in (None, SOME_ROW) or not row.is_keyed or sorted(LITERAL.findall(text)) in keys}

    def has(self, row):
        return self.is_full or bool(self.entries_of(row))

    def has_enough(self, serial, count):
        return self.is_full or None in self.texts[serial] or len(self.texts[serial]) >= count
