"""rqctl undo of a request that dropped a table or a column."""

import re

import content
import generate_sql
from content import Fault, quoted
from oracle import verdict
from oracle.listing import LISTED_AT_MOST, SOME_ROW
from oracle.plan import plan_undo
from oracle.rebuilds import has_false_rebuild
from steps import action, generator
from steps.undo import adopt, run_rqctl


def losses(entry):
    """{serial: table} of the tables that a step has dropped, or has dropped a column of, as they were before."""
    before, after = entry.model.timeline[entry.begin].tables, entry.model.timeline[entry.end].tables
    return {serial: table for serial, table in before.items()
            if table.rows and (serial not in after or table.columns.keys() - after[serial].columns.keys())}


def rows_listed_by_rqctl(output):
    """(table, row, why). A cell of rqctl's table may be cut or span lines, so keys are not compared."""
    lines = [[cell.strip() for cell in line.strip("|").split(" | ")] for line in output.splitlines() if line[:1] == "|"]
    header = ["table", "row", "why"]
    listed = lines[lines.index(header) + 1:] if header in lines else []
    return [(line[0], SOME_ROW if line[1] else None, line[2]) for line in listed if len(line) == 3]


def has_renamed_parent(plan, table):
    return any(parent.name in table.references.values() and plan.present[serial].name != parent.name
               for serial, parent in plan.start.items() if serial in plan.present)


def judge_restore(plan, restored, actual, status, entries):
    """A restored table whose parent was renamed must be listed as a whole. That entry excuses no skipped row."""
    due = {table.name for table in map(plan.table, restored) if has_renamed_parent(plan, table)}
    warnings = {entry[0]: entry for entry in entries if entry[0] in due and entry[1] is None}
    is_full = len(entries) >= LISTED_AT_MOST
    others = [entry for entry in entries if is_full or entry not in warnings.values()]
    choice = verdict.judge_undo("undo-drop", plan, actual, others)
    if due and not is_full and (due != warnings.keys() or status != 1):
        raise Fault("undo-drop: a table with a renamed parent is not reported",
                    "%s: exit status %d; listed: %s" % (sorted(due), status, entries))
    return choice


def is_testable(trial, entry):
    if not entry or entry.model is not trial.model or entry.first != entry.last or not losses(entry):
        return False
    if entry.first < max([trial.killed_at + 1, *trial.kept_from.values()]):
        return False
    if has_false_rebuild(trial.model.timeline[entry.begin:]):
        return False
    before = trial.history[trial.history.index(entry) - 1]
    lost, states = losses(entry), trial.model.timeline[entry.end:]
    if before.content.tables.keys() - entry.content.tables.keys() - {table.name for table in lost.values()}:
        return False        # It dropped a full-text index, too.
    if any(serial in state.tables for serial in lost.keys() - states[0].tables.keys() for state in states):
        return False        # The table has been restored already.
    rebuilt = {serial for state in trial.model.timeline[entry.begin + 1:entry.end + 1]
               for serial, how in state.migrated.items() if how in ("rebuilt", "reshaped")}
    if (lost.keys() & rebuilt) - trial.model.tables.keys():
        return False        # The copy is gone, so the original comes back. The model takes the two for one table.
    # If the table was renamed since, its old state may come back next to it.
    return all(serial not in trial.model.tables or trial.model.serial_of(table.name) for serial, table in lost.items())


@action("undo-drop", often_refused=True)
def undo_drop(trial, step):
    """of: the id of a step that dropped a table or a column. rqctl brings the data back, or says how to get it."""
    entry = trial.entry(step["of"])
    if not is_testable(trial, entry):
        return "skipped"
    status, output, errors = run_rqctl(trial, step, str(entry.first))
    said, actual, restored = output + errors, trial.observe(), set()
    old = content.opened(trial.history[trial.history.index(entry) - 1].image)
    for serial, table in losses(entry).items():
        if serial not in trial.model.tables and table.name in actual.tables.keys() - trial.expected().tables.keys():
            schema = generate_sql.schema_of(old, table.name, ["table", "index", "trigger"])
            trial.model.revive(serial, trial.model.timeline[entry.begin].tables, schema)
            restored.add(serial)
        elif not re.search("as.of", said) or '{"results"' in said:
            raise Fault("undo-drop: the data neither comes back nor is its place named",
                        "%s: exit status %d: %s" % (quoted(table.name), status, said.strip()))
    content.require_same_schema("undo-drop", content.read(trial.model.db), actual)
    if status and not restored:
        content.require_same("refused undo-drop", trial.expected(), actual)
        choice = {}
    else:
        plan = plan_undo(trial.model, entry.begin, entry.end, restored=restored)
        choice = judge_restore(plan, restored, actual, status, rows_listed_by_rqctl(output))
        skipped = {row for rows in plan.skippable for row in rows
                   if row.table_serial not in restored and not choice[row].reverted}
        for row, due in plan.prescribe(skipped)[0].items():
            if row.table_serial in restored and due.reverted and not choice[row].reverted:
                raise Fault("undo-drop: a row doesn't come back", "%s; %s" % (row, said))
    removed = [row for row, option in choice.items()
               if row.table_serial in restored and not option.reverted and row.complete.versions[-1]]
    adopt(trial, step, choice, actual, removed)
    trial.history[-1] = trial.history[-1]._replace(kind="opaque")
    return "exact" if restored else "refused: as_of is named"


@generator(3, needs="migrations")
def undo_a_drop(rng, trial):
    entries = [one for one in trial.history if one.kind == "schema" and one.model is trial.model and losses(one)]
    return {"do": "undo-drop", "of": entries[-1].id} if entries and trial.history[-1].kind != "opaque" else None
