"""What an undo or a branch apply may do, derived from the model's timeline and from docs/undo.md and docs/branches.md.

Both move rows from a base state to a target state, in a database that others have written to since the base state. For an undo,
the base is the state after the requests, and the target the state before them. For a branch, the base is its origin.

Most rows have exactly one correct outcome. A row is "in doubt" if the outcome depends on something that the documentation leaves
open, such as the order in which two rows claim a key. Such a row may be left out, wholly or in part, but must then be named.
"""

from collections import Counter, defaultdict
from itertools import pairwise

from content import Fault, plain, quoted, row_difference, shown


class Row:
    """One row. `path` has its versions from the target to the base, `since` from the base to the present; None: it didn't exist."""

    def __init__(self, table, serial, path, since, positions, added):
        self.table, self.serial, self.path, self.since = table, serial, path, [version for version, _ in since]
        self.target, self.base, self.now = path[0], path[-1], self.since[-1]
        self.changed = any(version != self.base for version in path)
        self.keyless = lacks_key(table, path + self.since)
        self.best = self.now            # The outcome if nothing is in doubt.
        self.kept = set()               # Columns that others wrote since.
        self.overwritten = set()        # Those that no undo wrote. If they have the target's value, that is a coincidence.
        self.added = added              # Columns that were added since, which don't identify a row without a key.
        self.doubt = self.conflict = False
        self.repeated = False           # An earlier undo of some of the same requests wrote this row.
        if self.changed:
            self.decide(since, positions)

    def decide(self, since, positions):
        last, writers, existence_by_undo = self.base or next(v for v in reversed(self.path) if v), {}, None
        reverted = {}                   # The values that earlier undos of the same requests have left.
        for (before, _), (after, undone) in pairwise(since):
            self.repeated |= before != after and overlaps(undone, positions)
            if (before is None) != (after is None):
                existence_by_undo = bool(undone)
            if after is not None:
                writers.update((c, undone) for c in after if after[c] != last[c])
                reverted.update((c, after[c]) for c in after if after[c] != last[c] and overlaps(undone, positions))
                last = after
        # A value that was changed and changed back is no conflict, but a change is never reverted twice.
        origin = next(filter(None, self.since), None)
        self.kept = {c for c, undone in writers.items() if not (overlaps(undone, positions) or (origin and last[c] == origin[c] and (undone or (self.base and not self.repeated))))}
        self.kept -= {c for c, value in reverted.items() if writers[c] and last[c] == value}      # An undo has taken back the write in between.
        if positions and self.base and not any(undone and before != after for (before, _), (after, undone) in pairwise(since)):
            self.overwritten = self.kept
        there_and_back = self.target and self.base and any(self.target[c] == self.base[c] != version[c] for version in filter(None, self.path) for c in self.kept)
        self.doubt = bool(existence_by_undo or writers.keys() - self.kept or self.kept & set(self.table.key) or there_and_back)
        if self.now is None:
            restorable = self.base is None and existence_by_undo is not False
            self.best = self.target if restorable else None
            self.conflict = not restorable and self.target != self.base
        elif self.target is None:
            self.conflict = bool(self.kept)
            self.best = self.now if self.conflict else None
            self.doubt |= self.conflict and len(self.path) > 2
        elif self.kept - self.added and lacks_key(self.table, self.since):
            self.conflict = self.target != self.base
        else:
            self.doubt |= bool(self.kept and self.keyless)
            wanted = self.wanted_columns()
            self.best = {c: self.target[c] if c in wanted - self.kept else value for c, value in self.now.items()}
            self.conflict = bool(wanted & self.kept)

    def wanted_columns(self):
        return {c for c in self.target if self.base is None or self.target[c] != self.base[c]}

    def is_complete(self, outcome):
        if self.target == self.base:
            return True
        if self.target is None or outcome is None:
            return outcome is self.target
        return all(outcome[c] == self.target[c] for c in self.wanted_columns()) and not self.wanted_columns() & self.overwritten

    def may_be_absent(self):
        return self.best is None or self.now is None

    def may_be(self, outcome):
        """For a row in doubt: each value is the present one, or one on the path to the target."""
        if outcome in (self.now, self.best):
            return True
        if (self.now is None and self.best is None and not self.repeated) or (self.kept and self.keyless):
            return False
        for c, value in outcome.items():
            settled = self.now and (c in self.kept or (self.target and self.now[c] == self.target[c]))
            if value not in [version[c] for version in ([self.now] if settled else [self.now, *self.path]) if version]:
                return False
        return True

    def describe(self):
        return "%s: target %s, base %s, before the operation %s" % (quoted(self.table.name), *(shown(v and v.values()) for v in (self.target, self.base, self.now)))


def lacks_key(table, versions):
    return not table.key or any(version[c] is None for version in versions if version for c in table.key)


def overlaps(a, b):
    """Whether two ranges of a timeline, each (begin, end) or None, have a state in common."""
    return bool(a and b) and a[0] < b[1] and b[0] < a[1]


def undone_ranges(since, positions):
    """What each later state has undone. To undo the undo of a repetition is to repeat the requests at `positions`."""
    effects, ranges = {}, []
    for position, state in enumerate(since[1:], positions[1] + 1) if positions else ():
        reverted = sum(effect for at, effect in effects.items() if state.undone and state.undone[0] < at <= state.undone[1])
        effects[position] = 1 if overlaps(state.undone, positions) else (reverted < 0) - (reverted > 0)
        ranges.append(positions if effects[position] > 0 else state.undone)
    return [since[0].undone, *ranges] if positions else [state.undone for state in since]


def claim(version, columns):
    """The value of a unique or foreign key, folded as far as any collation in use does. None if it claims nothing."""
    if version is None or (columns and any(version[c] is None for c in columns)):
        return None
    return tuple(v.lower() if isinstance(v, str) else plain(v) for v in (version[c] for c in columns or version))


def claims(versions, columns):
    return {claim(version, columns) for version in versions}


def parent_table(state, name):
    return next(((serial, table) for serial, table in state.tables.items() if table.name == name and len(table.key) == 1), (None, None))


def holder(table, rows, value):
    return next((serial for serial, row in rows.items() if row[table.key[0]] == value), None)


def replacements(states):
    """Serials of the first state's tables that were renamed to the name of a dropped one, as the copy in a rebuild is."""
    dropped, found = set(), set()
    for a, b in pairwise(states):
        dropped |= {table.name for serial, table in a.tables.items() if serial not in b.tables}
        found |= {serial for serial in states[0].tables.keys() & a.tables.keys() & b.tables.keys()
                  if b.tables[serial].name != a.tables[serial].name and b.tables[serial].name in dropped}
    return found


class Plan:
    """path: the states from the target to the base. since: from the base to the present.

    positions: the range of the timeline that an undo reverts; None for a branch. only: serials of the selected tables.
    earlier: the states before the path.
    """

    def __init__(self, path, since, positions=None, only=None, earlier=()):
        self.path, self.since, self.present, self.positions, self.earlier = path, since, since[-1], positions, earlier
        # Tables whose migrations need not be followed: the operation may be refused, or name the table as a whole.
        self.unfollowed = {serial for state in since[1:] for serial, followed in state.migrated.items() if not followed}
        if positions:
            self.unfollowed |= {serial for state in path[1:] for serial in state.migrated}
            # The requests created it and it has taken the name of another table, or it is an R*Tree that they created.
            self.unfollowed |= {serial for serial, table in path[-1].tables.items() if serial not in path[0].tables
                                and (table.kind == "rtree" or any(old.name in self.names_of(serial) and s != serial for state in path for s, old in state.tables.items()))}
        self.unfollowed |= replacements(path + since[1:] if positions else since)
        self.only = only
        self.repeated = any(overlaps(state.undone, positions) for state in since[1:])
        self.rows = {serial: self.rows_of(serial, table) for serial, table in self.present.tables.items()}
        self.written = {serial for a, b in pairwise(path) for serial, table in b.tables.items() if self.selects(serial) and table.rows != (a.tables[serial].rows if serial in a.tables else {})}
        self.lost = {serial for serial in self.written - self.present.tables.keys() if serial in path[-1].tables and self.differs_between_ends(serial)}
        self.foreign_key_doubt = self.ambiguous = False
        self.mark_doubts()
        while self.spread_doubts():
            pass

    def selects(self, serial):
        return self.only is None or serial in self.only

    def differs_between_ends(self, serial):
        ends = [state.tables[serial].rows if serial in state.tables else {} for state in (self.path[0], self.path[-1])]
        return ends[0].keys() != ends[1].keys() or any(row[c] != ends[1][s][c] for s, row in ends[0].items() for c in row.keys() & ends[1][s].keys())

    def rows_of(self, serial, table):
        def versions(states, ranges):
            found, last = [], False
            for state, undone in zip(states, ranges, strict=True):
                old = state.tables.get(serial)
                if old is not last:
                    rows = old.rows if old else {}
                    if old and list(old.columns) != list(table.columns):
                        rows = {s: {c: row.get(c, table.defaults[c]) for c in table.columns} for s, row in rows.items()}
                    found.append((rows, undone))
                last = old
            return found
        path, since = versions(self.path, [None] * len(self.path)), versions(self.since, undone_ranges(self.since, self.positions))
        every = sorted({s for rows, _ in path + since for s in rows})
        added = table.columns.keys() - self.since[0].tables.get(serial, table).columns.keys()
        return [Row(table, s, distinct(rows.get(s) for rows, _ in path), [(rows.get(s), undone) for rows, undone in since], self.positions, added) for s in every]

    def changed_rows(self):
        return [row for serial, rows in self.rows.items() if self.selects(serial) for row in rows if row.changed]

    def written_by_undos(self):
        """Serials of the rows that an undo on the path has changed and changed back."""
        return {serial for state in self.path[1:] if state.undone for serial in state.touched}

    def hidden_claims(self, serial, row, columns):
        """The values that a row may have had during an undo on the path: its steps pass through earlier versions."""
        earlier = (state.tables[serial].rows.get(row.serial) for state in self.earlier if serial in state.tables)
        return claims((v for v in earlier if v and v.keys() >= set(columns)), columns) - {None} if any(state.undone for state in self.path[1:]) else set()

    def mark_doubts(self):
        rewritten = set()       # Rows that were updated without a visible change.
        cleared = set()         # Those whose last update was such an undo: it has reverted a change and its reversal.
        for a, b in pairwise(self.since):
            rewritten |= b.retouched
            for serial, table in b.tables.items() if b.touched else ():
                unchanged = {s for s in b.touched & table.rows.keys() if table.rows[s] == a.tables[serial].rows.get(s)}
                rewritten |= unchanged
                cleared = (cleared - (b.touched & table.rows.keys())) | (unchanged if b.undone else set())
        for serial, rows in self.rows.items():
            if self.present.tables[serial].kind == "rtree" and (self.only or any(len(distinct(row.since)) > 1 for row in rows)):
                self.unfollowed.add(serial)
            for row in rows:
                row.doubt |= row.changed and None in row.path[1:-1] and len(distinct(row.since)) > 1
                row.repeated |= any(row.serial in state.touched and overlaps(state.undone, self.positions) for state in self.since[1:])
                if row.changed and row.serial in cleared and row.target is None and row.now == row.base:
                    row.best, row.conflict = None, False
                if not self.selects(serial):
                    row.best, row.doubt, row.conflict = row.now, False, row.changed
                elif row.changed and (serial in self.unfollowed or row.serial in rewritten or self.repeated):
                    row.doubt = True

    def spread_doubts(self):
        """One round. Returns whether it put another row in doubt."""
        doubted, contested = [], {}
        for serial, rows in self.rows.items():
            table = self.present.tables[serial]
            for columns in {table.key, *table.uniques, ()}:        # (): the whole content, which identifies a row without a key.
                owners = contested[serial, columns] = defaultdict(set)
                concerned = [row for row in rows if columns or row.keyless]
                for row in concerned:
                    moves = row.changed and len(claims(row.path, columns)) > 1
                    # Unfolded: 'Ann' and 'ann' are different keys unless the collation ignores case.
                    rekeyed = columns and len({tuple(version[c] for c in columns) for version in row.since if version}) > 1
                    if rekeyed or len(claims(row.since, columns)) > 1 or (moves and (row.doubt or row.conflict)):
                        for value in claims(row.path + row.since if moves else row.since, columns) - {None}:
                            owners[value].add(row.serial)
                doubted += [row for row in concerned if row.changed and self.selects(serial) and len(claims(row.path, columns)) > 1
                            and any(owners.get(value, set()) - {row.serial} for value in claims(row.path, columns))]
        for serial, table in self.present.tables.items():
            for column, name in table.references.items():
                related = self.related_doubts(serial, column, name, contested)
                self.foreign_key_doubt |= bool(related)
                doubted += related
        doubted = [row for row in doubted if not row.doubt]
        for row in doubted:
            row.doubt = True
        return bool(doubted)

    def related_doubts(self, serial, column, name, contested):
        """Children whose parent may be missing or another row, and parents that give up a key that a child may still need."""
        parent_serial, parent = parent_table(self.present, name)
        doubted, needed = [], set()
        for row in self.rows[serial]:
            moves = row.changed and len(claims(row.path, (column,))) > 1
            values = claims(row.path[:-1], (column,)) - {None} if moves and self.selects(serial) else set()
            if values and (parent is None or parent_serial in self.unfollowed or any(contested[parent_serial, parent.key].get(value) for value in values)
                           or any(None in self.parents(serial, row, column, value, parent_serial) for value, in claims(row.path[:-1], (column,)) - {None})):
                doubted.append(row)
            # The model has only the net effect of an undo, whose steps may have passed through any parent.
            if row.changed and parent and any(state.undone for state in self.path[1:]) and (
                    any(other.doubt for other in self.rows[parent_serial]) or any(map(contested[parent_serial, parent.key].get, self.hidden_claims(serial, row, (column,))))):
                doubted.append(row)
            if len(claims(row.since, (column,))) > 1 or (moves and (row.doubt or row.conflict)):
                needed |= claims(row.path + row.since, (column,))
            elif not moves and parent and row.now and row.now[column] is not None and None in self.parents(serial, row, column, row.now[column], parent_serial):
                needed.add(claim(row.now, (column,)))
        for row in self.rows[parent_serial] if parent and self.selects(parent_serial) else ():
            if row.changed and len(claims(row.path, parent.key)) > 1 and claims(row.path[1:], parent.key) & needed - {None}:
                doubted.append(row)
        return doubted

    def parents(self, serial, row, column, value, parent_serial=None):
        """The rows that this child referred to with `value` on the path. None among them: the reference was dangling."""
        found = set()
        for state in self.path:
            table = state.tables.get(serial)
            if table and row.serial in table.rows and claim({0: table.rows[row.serial].get(column)}, (0,)) == claim({0: value}, (0,)):
                then, parent = parent_table(state, table.references.get(column))
                found.add(holder(parent, parent.rows, table.rows[row.serial][column]) if parent and parent_serial in (None, then) else None)
        return found

    def is_clean(self):
        """Nobody has interfered: the operation must be exact."""
        return not self.may_be_refused() and not any(row.doubt or row.conflict for row in self.changed_rows())

    def may_be_refused(self):
        """An affected table, or its parent, was migrated in a way that need not be followed."""
        parents = {parent_table(state, name)[0] for state in self.path + self.since for serial in self.written & state.tables.keys() for name in state.tables[serial].references.values()}
        touched = {serial for state in self.path[1:] for serial, table in state.tables.items() if state.touched & table.rows.keys()}
        return bool(self.unfollowed & (self.written | touched | parents))

    def match(self, what, actual):
        """Identifies each row of the product's content. Returns {table serial: rows}, or raises Fault."""
        outcome = {}
        for serial, table in self.present.tables.items():
            found, rows = actual.tables[table.name], self.rows[serial]
            positions = [found.columns.index(name) for name in table.columns.values()]
            left = Counter(tuple(row[p] for p in positions) for row in found.rows.elements())
            outcome[serial] = {row.serial: row.best for row in rows if not row.doubt and row.best is not None}
            certain = Counter(tuple(row[c] for c in table.columns) for row in outcome[serial].values())
            matched = None if certain - left else self.match_doubtful([row for row in rows if row.doubt], [dict(zip(table.columns, row)) for row in (left - certain).elements()])
            if matched is None:
                best = Counter(tuple(row.best[c] for c in table.columns) for row in rows if row.best)
                kind = "wrong rows" if any(row.changed for row in rows) else "changes an unrelated table"
                raise Fault("%s: %s" % (what, kind), "%s %s: %s" % (quoted(table.name), tuple(table.columns.values()), row_difference(best, left)))
            outcome[serial].update(matched)
        if not self.ambiguous:
            self.check_parents(what, outcome)
        return outcome

    def match_doubtful(self, rows, candidates):
        """A bipartite matching that covers every candidate, and every row that must exist."""
        fits = {row: sorted((i for i, found in enumerate(candidates) if row.may_be(found)), key=lambda i: candidates[i] != row.best) for row in rows}
        owner = {}

        def assign(row, seen):
            for i in sorted(fits[row], key=lambda i: i in owner):
                if i not in seen:
                    seen.add(i)
                    if i not in owner or assign(owner[i], seen):
                        owner[i] = row
                        return True
            return False
        for row in sorted(rows, key=lambda row: (row.may_be_absent(), row.best is None)):
            if not assign(row, set()) and not row.may_be_absent():
                return None
        if len(owner) < len(candidates):
            return None
        self.ambiguous |= any(owner[i] is not row and (owner[i].may_be_absent() or len(fits[owner[i]]) > 1) for row in rows for i in fits[row])
        return {row.serial: candidates[i] for i, row in owner.items()}

    def check_parents(self, what, outcome):
        for serial, table in self.present.tables.items():
            for column, name in table.references.items():
                parent_serial, parent = parent_table(self.present, name)
                for row in self.rows[serial] if parent else ():
                    value = outcome[serial].get(row.serial, {}).get(column)
                    if value is None or (row.now and row.now[column] == value):
                        continue
                    found, allowed = holder(parent, outcome[parent_serial], value), self.parents(serial, row, column, value)
                    if found is not None and not allowed & {found, None}:
                        raise Fault("%s: a child is attached to another parent" % what, "%s now refers to %s" % (row.describe(), shown(outcome[parent_serial][found].values())))

    def incomplete(self, outcome):
        """{table serial: the rows that didn't reach their target}."""
        found = {serial: [row for row in rows if row.changed and not row.is_complete(outcome[serial].get(row.serial))] for serial, rows in self.rows.items() if self.selects(serial)}
        return {serial: rows for serial, rows in found.items() if rows}

    def names_of(self, serial):
        return {state.tables[serial].name for state in self.path + self.since if serial in state.tables}


def distinct(versions):
    found = []
    for version in versions:
        if not found or found[-1] != version:
            found.append(version)
    return found
