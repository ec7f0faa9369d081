"""The reference: plain SQLite, plus a record of which table, column and row is which.

Each of them gets a serial number when it is created, and keeps it through updates, renames, rebuilds and undos.
Temporary triggers report every change of a row. After each statement, the model appends an immutable State to its
timeline.
"""

import re
import sqlite3
from collections import defaultdict, namedtuple
from itertools import count, pairwise

import content
from changes import Change, changed_columns
from content import listed, plain, quoted, strict
from sql import dropped_parents

# columns: {serial: name} of stored columns. key, uniques: tuples of column serials. references: {column serial: parent's name}.
# rows: {serial: {column serial: value}}. locator: the expression that finds a row in SQLite, with {0} for the row's prefix.
# nocase: the key ignores case. parents: {column serial: parent's serial} at the drop, if the table was restored.
Table = namedtuple("Table", "name kind columns defaults key uniques references locator nocase parents rows")
# changes: those that led to this state. migrated: {table serial: how}, which is "created", "altered", "dropped",
# "rebuilt", or "reshaped" for a rebuild that renamed a column. request: the serial of the request that led to this state.
State = namedtuple("State", "tables changes migrated request")
# A virtual table can't have triggers, but this shadow table has a row for each of its rows.
SHADOW_OF = {"fts": "_content", "rtree": "_rowid"}
DDL = re.compile(r"(CREATE|DROP|ALTER) (?!TEMP|.*\btemp\.)")
COPY = re.compile(r"INSERT INTO .*? SELECT (.*)", re.S)     # The statement that fills the new table of a rebuild.
serials = count(1)


class Model:
    def __init__(self, foreign_keys, image=None, origin=None):
        """origin: the `bookmark()` of the model that wrote `image`. Without it, every row is new."""
        self.foreign_keys = foreign_keys
        self.db = content.opened(image)
        self.is_enforcing = False
        self.moves = moves = []
        self.db.create_function("moved", -1, lambda *move: moves.append(move))       # A function that refers to self is never collected.
        state, places = origin or (State({}, (), {}, None), {})
        self.places = dict(places)      # {table serial: {locator's value: row serial}}. A copy: several branches may share one origin.
        self.timeline = [state]
        self.request_serial = next(serials)
        if origin is None:
            self.record_migration()
        self.watch()

    @property
    def tables(self):
        return self.timeline[-1].tables

    def serial_of(self, name):
        return next((serial for serial, table in self.tables.items() if table.name == name), None)

    def bookmark(self):
        return self.timeline[-1], dict(self.places)

    def size(self):
        return self.db.execute("PRAGMA page_count").fetchone()[0] * self.db.execute("PRAGMA page_size").fetchone()[0]

    def image(self):
        return self.db.serialize() if self.size() else b""

    def violates_foreign_keys(self):
        try:
            return bool(self.db.execute("PRAGMA main.foreign_key_check").fetchall())
        except sqlite3.Error:
            return True

    # Running SQL

    def enforce(self, on):
        if on != self.is_enforcing:     # The pragma makes SQLite compile every statement again.
            self.db.execute("PRAGMA foreign_keys = %d" % on)
            self.is_enforcing = on

    def request(self, statements, transaction=False, unchecked=False, rebuild=None, accept=None):
        """Runs statements as /db/request does. Returns the rows, or the sqlite3.Error, of each one that ran.

        unchecked: foreign keys are off. rebuild: the statements are one migration, described as in `record_migration`.
        accept: a last condition for the commit.
        """
        length, places, results, sources = len(self.timeline), dict(self.places), [], []
        self.request_serial = next(serials)
        self.enforce(self.foreign_keys and not unchecked)
        if transaction:
            self.db.execute("BEGIN")
        self.dropped = []
        for sql in statements:
            results.append(self.run(sql, record=not rebuild))
            if transaction and isinstance(results[-1], sqlite3.Error):
                break
            if rebuild and (copy := COPY.match(sql)) and not failed(results):
                sources += self.selected(rebuild["table"], copy[1])
        if transaction:
            if not failed(results) and (dropped_parents.refuses(self.rows_or_none, self.dropped) or (accept and not accept())):
                results.append(sqlite3.IntegrityError("the commit was refused"))
            self.db.execute("ROLLBACK" if failed(results) else "COMMIT")
        if transaction and failed(results):
            self.timeline[length:], self.places = [], places
        elif rebuild:
            self.record_migration(rebuild, sources)
        self.watch()
        return results

    def rows_or_none(self, sql):
        try:
            return self.db.execute(sql).fetchall()
        except sqlite3.Error:
            return None

    def migrate(self, sql):
        """DROP TABLE runs no foreign key action, and its commit checks the children."""
        is_alone = not self.db.in_transaction
        notes = dropped_parents.notes_for(self.rows_or_none, [] if is_alone else self.dropped, sql)
        self.db.setconfig(sqlite3.SQLITE_DBCONFIG_ENABLE_FKEY, not dropped_parents.DROP.match(sql))
        self.db.execute("SAVEPOINT migration")
        try:
            rows = self.db.execute(sql).fetchall()
            if is_alone and dropped_parents.refuses(self.rows_or_none, notes):
                self.db.execute("ROLLBACK TO migration")
                raise sqlite3.IntegrityError("FOREIGN KEY constraint failed")
        finally:
            self.db.execute("RELEASE migration")
            self.db.setconfig(sqlite3.SQLITE_DBCONFIG_ENABLE_FKEY, True)
        self.dropped = notes
        return rows

    def run(self, sql, record):
        migrates = DDL.match(sql)
        if migrates:
            self.unwatch()
        elif record:
            self.watch()
        self.moves.clear()
        try:
            rows = self.migrate(sql) if migrates and self.is_enforcing else self.db.execute(sql).fetchall()
        except sqlite3.Error as e:
            return e
        if record and migrates:
            self.record_migration()
        elif record:
            self.record_write()
        return rows

    def watchers(self):
        return [name for name, in self.db.execute("SELECT name FROM temp.sqlite_master WHERE name GLOB 'watch_*'")]

    def watch(self):
        if self.watchers():
            return
        for serial, table in self.tables.items():
            old, new = table.locator.format("old."), table.locator.format("new.")
            if table.kind == "table":
                new += "".join(", new." + quoted(name) for name in table.columns.values())
            watched = quoted(table.name + SHADOW_OF.get(table.kind, ""))
            for event, move in (("INSERT", ("NULL", new)), ("UPDATE", (old, new)), ("DELETE", (old, "NULL"))):
                self.db.execute("CREATE TEMP TRIGGER watch_%d_%s AFTER %s ON main.%s " % (serial, event, event, watched)
                                + "BEGIN SELECT moved(%d, %s, %s); END" % (serial, *move))

    def unwatch(self):
        for name in self.watchers():
            self.db.execute("DROP TRIGGER temp.%s" % name)

    # Recording

    def scan(self, table):
        """{locator's value: row}"""
        columns = table.locator.format(""), listed(table.columns.values())
        found = self.db.execute("SELECT %s, %s FROM main.%s" % (*columns, quoted(table.name)))
        return {row[0]: dict(zip(table.columns, map(strict, row[1:]))) for row in found}

    def selected(self, name, select):
        """The serials of a table's rows that `SELECT select` reads, in order. Adding the locator keeps the query plan."""
        serial = self.serial_of(name)
        found = self.db.execute("SELECT %s, %s" % (self.tables[serial].locator.format(""), select))
        return [self.places[serial][row[0]] for row in found]

    def with_rows(self, serial, table, places, scanned=None):
        """A row of a virtual table is identified by its rowid alone."""
        scanned = self.scan(table) if scanned is None else scanned
        self.places[serial] = {place: (places.get(place) or next(serials)) if table.kind == "table" else (serial, place)
                               for place in scanned}
        return table._replace(rows={self.places[serial][place]: row for place, row in scanned.items()})

    def changes(self, serial, steps, by_migration=False):
        """steps: (row serial, version before, version after)"""
        return [Change(serial, row, column, before, after, len(self.timeline), by_migration=by_migration)
                for row, before, after in steps for column in changed_columns(before, after)]

    def record_write(self):
        tables, changes = dict(self.tables), []
        for serial, table in self.tables.items():
            moves = [move[1:] for move in self.moves if move[0] == serial]
            if moves:
                follow = self.follow_moves if table.kind == "table" else self.follow_virtual_moves
                tables[serial], made = follow(serial, table, moves)
                changes += made
        self.timeline.append(State(tables, changes, {}, self.request_serial))

    def follow_moves(self, serial, table, moves):
        """moves: (old place, new place, *new values). Returns the table after them, and their changes."""
        places, rows, steps = dict(self.places[serial]), dict(table.rows), []
        for old, new, *values in moves:
            row = next(serials) if old is None else places.pop(old)
            after = None if new is None else dict(zip(table.columns, map(strict, values)))
            steps.append((row, rows.get(row), after))
            rows[row] = after
            if after:
                places[new] = row
        written = self.with_rows(serial, table, places)
        assert all(rows[row] == version for row, version in written.rows.items()), "the triggers missed a change"
        # REPLACE deletes rows without running triggers.
        replaced = [(row, version, None) for row, version in rows.items() if version and row not in written.rows]
        return written, self.changes(serial, replaced + steps)

    def follow_virtual_moves(self, serial, table, moves):
        written = self.with_rows(serial, table, {})
        rows = dict.fromkeys((serial, place) for move in moves for place in move if place is not None)
        return written, [Change(serial, row, None, table.rows.get(row), written.rows.get(row), len(self.timeline))
                         for row in rows]

    def record_migration(self, rebuild=None, sources=()):
        """rebuild: {"table": its name, "renamed": {new column name: old one}}. sources: the rows that it copied."""
        kinds = {name: kind for name, kind in content.kinds_of_tables(self.db).items() if kind != "index"}
        known = follow_rename({table.name: serial for serial, table in self.tables.items()}, kinds)
        tables, changes, migrated = {}, [], {}
        for name, kind in kinds.items():
            serial = known.get(name) or next(serials)
            old = self.tables.get(serial)
            rebuilt = old is not None and rebuild is not None and rebuild["table"] == name
            table = self.describe(name, kind, old, rebuild.get("renamed", {}) if rebuilt else None)
            scanned = self.scan(table)
            places = copied(old, table, scanned, sources) if rebuilt else self.places.get(serial, {})
            tables[serial] = table = self.with_rows(serial, table, places, scanned)
            if old is None:
                migrated[serial] = "created"
                continue
            steps = [(row, old.rows.get(row), table.rows.get(row)) for row in {**old.rows, **table.rows}]
            changes += self.changes(serial, steps, rebuilt)
            if rebuilt:
                migrated[serial] = "reshaped" if rebuild.get("renamed") else "rebuilt"
            elif table._replace(rows=None) != old._replace(rows=None):
                migrated[serial] = "altered"
        for serial in self.tables.keys() - tables.keys():
            changes += self.changes(serial, [(*item, None) for item in self.tables[serial].rows.items()], True)
            migrated[serial] = "dropped"
        self.timeline.append(State(tables, changes, migrated, self.request_serial))

    def describe(self, name, kind, old, renamed):
        def pragma(which, of):
            return self.db.execute("PRAGMA main.%s(%s)" % (which, quoted(of))).fetchall()
        info = ([(-1, "rowid", "", 0, None, 1)] if kind == "fts" else []) + pragma("table_info", name)
        known = {column: serial for serial, column in old.columns.items()} if old else {}
        known = follow_rename(known, [c[1] for c in info]) if renamed is None else {c[1]: known.get(renamed.get(c[1], c[1])) for c in info}
        serial = {c[1]: known.get(c[1]) or next(serials) for c in info}
        key = [c[1] for c in sorted(info, key=lambda c: c[5]) if c[5]] if kind != "rtree" else [info[0][1]]
        uniques = sorted(tuple(serial[c[2]] for c in pragma("index_info", index[1])) for index in pragma("index_list", name) if index[2] and index[3] != "pk")
        locator = "{0}_rowid_"
        if any(table[4] for table in pragma("table_list", name)):
            locator = " || ',' || ".join("quote({0}%s)" % quoted(column) for column in key)
        defaults = {serial[c[1]]: c[4] and strict(self.db.execute("SELECT " + c[4]).fetchone()[0]) for c in info}
        references = {serial[reference[3]]: reference[2] for reference in pragma("foreign_key_list", name)}
        nocase = any(column[4] == "NOCASE" for index in pragma("index_list", name) if index[3] == "pk"
                     for column in pragma("index_xinfo", index[1]))
        columns, key = {s: column for column, s in serial.items()}, tuple(serial[c] for c in key)
        return Table(name, kind, columns, defaults, key, uniques, references, locator, nocase, old.parents if old else {}, {})

    # Undo and branch apply

    def adopt(self, options, sequences):
        """Carries out the options that the oracle has accepted, without triggers and foreign key actions."""
        changes = [Change(change.table, change.row, change.column, before, after, len(self.timeline), cancels=change)
                   for reverted, versions in options for change, (before, after) in zip(reverted, pairwise(versions))]
        outcome = {serial: dict(self.tables[serial].rows) for serial in {change.table for change in changes}}
        for change in changes:
            outcome[change.table][change.row] = change.after
        counters = content.sequences_of(self.db)      # Filling a table would raise them to ids that an UPDATE had set.
        self.enforce(False)
        triggers = self.db.execute("SELECT name, sql FROM main.sqlite_master WHERE type = 'trigger'").fetchall()
        for name, _ in triggers:
            self.db.execute("DROP TRIGGER main.%s" % quoted(name))
        tables = dict(self.tables)
        for serial, rows in outcome.items():
            tables[serial] = self.fill(serial, tables[serial], {row: values for row, values in rows.items() if values})
        for _, sql in triggers:
            self.db.execute(sql)
        content.rebuild_indexes(self.db)
        for name in content.sequences_of(self.db).keys() - counters.keys():       # A statement had deleted its counter.
            self.db.execute("DELETE FROM main.sqlite_sequence WHERE name = ?", (name,))
        for name, value in sequences.items():
            if not self.db.execute("UPDATE main.sqlite_sequence SET seq = ? WHERE name = ?", (max(value, counters.get(name, 0)), name)).rowcount:
                self.db.execute("INSERT INTO main.sqlite_sequence VALUES(?, ?)", (name, value))
        self.timeline.append(State(tables, changes, {}, next(serials)))
        self.watch()

    def fill(self, serial, table, rows):
        self.db.execute("DELETE FROM main.%s" % quoted(table.name))
        insert = "INSERT INTO main.%s(%s) VALUES(%s)" % (quoted(table.name), listed(table.columns.values()), ", ".join("?" * len(table.columns)))
        self.db.executemany(insert, ([plain(row[c]) for c in table.columns] for row in rows.values()))
        scanned = self.scan(table)
        return self.with_rows(serial, table, relocated(table._replace(rows=rows), table, scanned), scanned)

    def revive(self, serial, tables, schema):
        """Brings a dropped table back, empty, with the identity that it had. tables: those before the drop."""
        table, known = tables[serial], {table.name: other for other, table in tables.items()}
        parents = {column: known[name] for column, name in table.references.items() if name in known}
        table = table._replace(parents=table.parents | parents)
        self.unwatch()
        for sql in schema:
            self.db.execute(sql)
        self.places[serial] = {}
        self.timeline.append(State({**self.tables, serial: table._replace(rows={})}, (), {serial: "created"}, next(serials)))


def failed(results):
    return any(isinstance(result, sqlite3.Error) for result in results)


def follow_rename(known, names):
    """{name: serial} after one statement: if one name disappeared and one appeared, it was a rename."""
    gone, new = known.keys() - set(names), set(names) - known.keys()
    return {**known, new.pop(): known[gone.pop()]} if len(gone) == len(new) == 1 else known


def copied(old, new, scanned, sources):
    """{locator's value: row serial} after a rebuild, which may have changed the values of a row without a key.

    A copy is the row that it was made from, unless it has got the values of a row that has no unchanged copy:
    sentence 7 takes it for that row.
    """
    if new.key and all(row[c] is not None for row in scanned.values() for c in new.key):
        return relocated(old, new, scanned)
    source = dict(zip(sorted(scanned), sources, strict=True))       # SQLite assigns hidden rowids in ascending order.
    places = {place: row for place, row in source.items() if not changed_columns(old.rows[row], scanned[place])}
    others = old._replace(rows={row: version for row, version in old.rows.items() if row not in places.values()})
    places |= relocated(others, new, {place: version for place, version in scanned.items() if place not in places})
    return {place: row for place, row in source.items() if row not in places.values()} | places


def relocated(old, new, scanned):
    """{locator's value: row serial} after rows were copied: they are recognized by key, or else by content."""
    shared = [c for c in new.columns if c in old.columns]

    def mark(row):
        return tuple(row[c] for c in (new.key if new.key and all(row[c] is not None for c in new.key) else shared))
    candidates = defaultdict(list)
    for serial, row in old.rows.items():
        candidates[mark(row)].append(serial)
    return {place: candidates[mark(row)].pop() for place, row in scanned.items() if candidates[mark(row)]}
