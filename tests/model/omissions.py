"""What an undo must list as omitted, derived from the model's history and docs/undo.md. An omission is (kind, name)."""

from contextlib import closing
from itertools import pairwise

import content
from content import Fault

PRAGMAS = ("user_version", "application_id")


def outside_tables(entry):
    """{omission: value} after a step. A statement's text is not compared, so the name of a schema change is None."""
    with closing(content.opened(entry.image)) as db:
        found = {("pragma", name): db.execute("PRAGMA " + name).fetchone() for name in PRAGMAS}
    schema = entry.content.objects, {name: table.columns for name, table in entry.content.tables.items()}
    return {**found, ("setting", "foreign_keys"): entry.foreign_keys, ("schema", None): schema}


def changed_tables(entry):
    """Serials of the tables whose rows a step has written."""
    states = entry.model.timeline[entry.begin:entry.end + 1]
    return {serial for a, b in pairwise(states) for serial, table in b.tables.items() if serial in a.tables and serial not in b.migrated and table.rows != a.tables[serial].rows}


def lost_columns(plan):
    """Yields the possible names of each column that is gone, and whose values the requests changed or deleted."""
    for serial in plan.written & plan.present.keys() & plan.path[0].tables.keys() & plan.path[-1].tables.keys():
        before, after = plan.path[0].tables[serial], plan.path[-1].tables[serial]
        for c in (before.columns.keys() & after.columns.keys()) - plan.present[serial].columns.keys():
            if any(row[c] != after.rows.get(s, {}).get(c) for s, row in before.rows.items()):
                columns = {state.tables[serial].columns.get(c) for state in plan.path + plan.since if serial in state.tables}
                yield serial, {("column", "%s.%s" % (table, column)) for table in plan.names_of(serial) for column in columns}


def required(plan, only, steps, skipped_tables):
    """Yields sets of omissions, of which one each must be listed. steps: (entry before, entry) of the undone steps."""
    for before, entry in steps:
        changed = changed_tables(entry)
        if entry.kind == "opaque" or (only and not (changed & only and entry.first == entry.last)):
            continue
        old, new = outside_tables(before), outside_tables(entry)
        is_restored = (entry.model.timeline[entry.begin].tables.keys() - entry.model.timeline[entry.end].tables.keys()) & {s for state in entry.model.timeline[entry.end:] for s in state.tables}
        yield from ({key} for key in old if old[key] != new[key] and not (key[0] == "schema" and is_restored))
        if entry.kind == "rows":
            yield from ({("sequence", name)} for name, value in before.content.sequences.items() if entry.content.sequences.get(name, 0) < value)
        yield from ({("table", name) for name in plan.names_of(serial)} for serial in changed if only and serial not in only)
    yield from (names for serial, names in lost_columns(plan) if not plan.names_of(serial) & skipped_tables)


def has_cause(plan, only, steps, kind, name):
    if kind in ("pragma", "setting"):
        return any(outside_tables(before)[kind, name] != outside_tables(entry)[kind, name] for before, entry in steps)
    if kind == "table":
        return bool(only)
    if kind == "column":
        return any(state.migrated for state in plan.states[1:])
    is_migration = any(entry.kind in ("schema", "opaque") for _, entry in steps)
    if kind == "sequence":
        return is_migration or any(before.content.sequences.get(name) != entry.content.sequences.get(name) for before, entry in steps)
    return kind == "autoincrement" or is_migration


def check(plan, only, steps, omitted, skipped_tables):
    """only: the serials of the selected tables, or None. skipped_tables: the names of the tables that the undo has named as a whole."""
    listed = {(kind, None if kind == "schema" else name) for kind, name in omitted}
    for names in required(plan, only, steps, skipped_tables):
        if not names & listed:
            raise Fault("undo: a change is omitted and not named", "%s; named: %s" % (names, omitted))
    for kind, name in omitted:
        if not has_cause(plan, only, steps, kind, name):
            raise Fault("undo: names an omission without cause", "%s %s" % (kind, name))


def check_counters(choice, sequences, omitted):
    """An AUTOINCREMENT table is named if the undo has deleted a row that a statement inserted."""
    for row, option in choice.items():
        is_insert_undone = row.now and any(change.origin is change and not change.before for change in option.reverted)
        if is_insert_undone and row.table.name in sequences and ("autoincrement", row.table.name) not in omitted:
            raise Fault("undo: an AUTOINCREMENT table is not named", "%s; named: %s" % (row, omitted))
