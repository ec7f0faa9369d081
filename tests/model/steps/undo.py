"""Undo, with POST /db/undo and with rqctl."""

import datetime
import json
import re
from collections import namedtuple
from itertools import pairwise

import content
import generate_sql
import omissions
from content import Fault, plain, quoted
from oracle import Plan, claim, holder, parent_table
from steps import action, generator

LISTED_AT_MOST = 100
# refusal: why nothing was done, or None. named: (table, row, why) of skipped rows. omitted: (kind, name).
Result = namedtuple("Result", "refusal named omitted", defaults=[(), ()])


def make_plan(trial, first, last, only=None):
    timeline = trial.model.timeline
    return Plan(timeline[first.begin:last.end + 1], timeline[last.end:], (first.begin, last.end), only, timeline[:first.begin])


def reason_to_refuse(trial, node, plan, first, last):
    if first.first < trial.kept_from.get(node, 0) or (trial.setup.get("short_memory") and trial.setup.get("sizes")):
        return "not kept"
    if plan.may_be_refused() or any(entry.kind in ("schema", "opaque") for entry in trial.history if first.first <= entry.first <= last.first):
        return "migration"
    if trial.model.foreign_keys and (plan.foreign_key_doubt or trial.model.violates_foreign_keys()):
        return "foreign key"
    if plan.repeated:
        return "repeated"
    return None if plan.written else "no rows"


def require_named(plan, outcome, named):
    """named: the (table, row, why) that the product listed. Returns whether anything was left out."""
    def listed_for(serial):
        return [str(row) for table, row, _ in named if table in plan.names_of(serial) or (content.SHADOW.match(table) and content.SHADOW.match(table)[1] in plan.names_of(serial))]

    incomplete = plan.incomplete(outcome)
    if len(named) >= LISTED_AT_MOST:
        return True
    for serial in plan.lost:
        # A table that was renamed to its name can't be told from a rebuild.
        if not any(listed_for(other) for other in {serial, *plan.present.tables} if plan.names_of(other) & plan.names_of(serial)):
            raise Fault("undo: a dropped table is not named", "%s; named: %s" % (sorted(plan.names_of(serial)), named))
    for serial, rows in incomplete.items():
        texts = listed_for(serial)
        # A row that an earlier undo of these requests has handled need not be named again.
        for row in (row for row in rows if not row.repeated and (row.conflict or not plan.repeated)):
            if None in (row.target, row.base) and any((other.target, other.base) == (row.base, row.target) and {row.serial, other.serial} & outcome[serial].keys() for other in rows):
                continue        # The requests replaced a row with an identical one, which is no change.
            keys = {claim(version, row.table.key) for version in row.path + row.since} - {None} | plan.hidden_claims(serial, row, row.table.key)
            by_key = not row.keyless and serial not in plan.unfollowed and not plan.ambiguous
            if not any(not by_key or any(all(mentions(text, part) for part in key) for key in keys) for text in texts):
                raise Fault("undo: a row is left out and not named", "%s; named: %s" % (row.describe(), named))
    require_cause(plan, named)
    return bool(incomplete or plan.lost)


def require_cause(plan, named):
    by_undo = plan.written_by_undos()
    written = plan.changed_rows() + [row for rows in plan.rows.values() for row in rows if row.serial in by_undo]
    undisturbed = plan.is_clean() and all(version == row.base for row in written for version in row.since)
    # A renamed table is named if a new one has its former name.
    excused = [plan.names_of(serial) for serial in plan.written if any(table.name in plan.names_of(serial) and s not in plan.path[0].tables for s, table in plan.present.tables.items() if s != serial)]
    # The model has only the net effect of an undo, which may have inserted and deleted rows of a table that is gone now.
    if any(state.undone for state in plan.path[1:]):
        excused += [plan.names_of(serial) for serial in plan.path[-1].tables.keys() - plan.present.tables.keys()]
    if any(not any(row[0] in names for names in excused) for row in named) and undisturbed and not any(state.migrated or state.tables.keys() != plan.path[0].tables.keys() for state in plan.path[1:]):
        raise Fault("undo: names a row without cause", str(named))


def mentions(text, value):
    return any(re.search(r"(?<!\w)%s(?!\w)" % re.escape(form), text.lower()) for form in (str(plain(value)), str(plain(value)).replace("'", "''")))


def judge(trial, step, first, last, only, result):
    """Compares the database after an undo with what the oracle allows. Returns the outcome."""
    node, actual = trial.node(step), trial.observe()
    refusal, named, omitted = result
    is_partial = named or any(kind != "autoincrement" for kind, _ in omitted)
    if any(entry.kind == "reload" and entry.first >= first.first for entry in trial.history):
        content.require_same("undo across a load", trial.expected(), actual)
        if not refusal and any(entry.begin != entry.end and entry.content != before.content for before, entry in zip(trial.history, trial.history[1:]) if first.first <= entry.first <= last.first):
            raise Fault("undo across a load: not refused", "named: %s" % named)
        return "refused: load"
    plan = make_plan(trial, first, last, only)
    if refusal:
        content.require_same("refused undo", trial.expected(), actual)
    if refusal and not (step.get("strict") and is_partial):
        reason = reason_to_refuse(trial, node, plan, first, last)
        if not reason:
            raise Fault("undo: refused without cause", refusal)
        return "refused: " + reason
    steps = [(before, entry) for before, entry in pairwise(trial.history) if first.first <= entry.first <= last.first]
    omissions.check(plan, steps, omitted, {table for table, row, _ in named if row is None})
    # The model has no table for a full-text index over external content, which the requests may have created.
    indexes = {name for entry in trial.history if entry.kind == "schema" and first.first <= entry.first <= last.first for name, table in entry.content.tables.items() if not table.columns}
    named = [row for row in named if not (row[0] in indexes and "dropped this table" in row[2])]
    opaque = any(entry.kind == "opaque" for entry in trial.history if first.first <= entry.first <= last.first)
    named = [row for row in named if not opaque or any(row[0] in plan.names_of(serial) for serial in plan.written)]
    if refusal:
        require_cause(plan, named)
        return "refused: strict"
    if step.get("strict") and is_partial:
        raise Fault("undo: a strict undo is partial", str(result))
    content.require_same_schema("undo", trial.expected(), actual)
    outcome = plan.match("undo", actual)
    left_out = require_named(plan, outcome, named)
    changes = any(rows != trial.model.tables[serial].rows for serial, rows in outcome.items())
    adopt(trial, step, plan, outcome, actual)
    return "rows left out" if left_out else "exact" if changes else "nothing to do"


def adopt(trial, step, plan, outcome, actual):
    """Makes an accepted outcome the model's state."""
    sound = trial.model.foreign_keys and not trial.model.violates_foreign_keys()
    there_and_back = {row.serial for row in plan.changed_rows() if row.target == row.base} | plan.written_by_undos()
    trial.model.adopt(outcome, actual.sequences, plan.positions, there_and_back)
    if sound and trial.model.violates_foreign_keys():
        raise Fault("%s: violates a foreign key" % step["do"], str(trial.model.db.execute("PRAGMA foreign_key_check").fetchall()))
    trial.record(step, "rows", actual=actual)
    if plan.ambiguous:
        trial.identity_known_from = trial.index + 1


def rows_named_by_rqctl(output):
    lines = [[cell.strip() for cell in line.strip("|").split(" | ")] for line in output.splitlines() if line.startswith("|")]
    header = ["table", "row", "why"]
    return [line for line in lines[lines.index(header) + 1:] if len(line) == 3] if header in lines else []


def result_of(document):
    done, *skipped = document["results"]
    return Result(done.get("error"), skipped[0]["values"] if skipped else [], [(one["kind"], one["name"]) for one in document.get("omitted", [])])


def undo_by_rqctl(trial, step, *words):
    """Also checks the exit status."""
    options = ["--table", ",".join(step["tables"])] if step.get("tables") else []
    status, output, errors = trial.run("rqctl", trial.node(step), "undo", "--yes", "--json", *words, *options, *(["--strict"] if step.get("strict") else []))
    if status and not output:
        return Result(errors)
    document = json.loads(output)
    result = result_of(document)
    has_reverted = document["results"][0].get("rows_affected") or document.get("virtual_only")
    if not has_reverted:
        content.require_same("undo that reports no change", trial.expected(), trial.observe())
    has_skipped = result.named or any(kind == "column" for kind, _ in result.omitted)
    if status != bool(result.refusal or any(table and row is None for table, row, _ in result.named) or (has_skipped and not has_reverted)):
        raise Fault("undo: wrong exit status", "%d: %s" % (status, output))
    return result


@action("undo")
def undo(trial, step):
    """from, to: ids of steps. tables: only these. strict. by_rqctl. by_time: rqctl undoes everything since the time when step `from` began."""
    first, last = trial.entry(step["from"]), trial.history[-1] if step.get("by_time") else trial.entry(step.get("to", step["from"]))
    if not first or not last or first.first > last.last or first.first < trial.identity_known_from or (step.get("by_time") and not trial.setup.get("timed")):
        return "skipped"
    node, names = trial.node(step), step.get("tables")
    only = names and {trial.model.serial_of(name) for name in names}
    states = trial.model.timeline[first.begin if first.model is trial.model else 0:]
    if names and any((table.name in names) != (serial in only) for state in states for serial, table in state.tables.items()):
        return "skipped"        # The name has meant different tables.
    if step.get("by_time"):
        if any(entry.kind in ("schema", "opaque") for entry in trial.history if entry.first >= first.first):
            return "skipped"
        since = datetime.datetime.fromtimestamp(first.began, datetime.UTC).strftime("%Y-%m-%dT%H:%M:%S.%fZ")
        return judge(trial, step, first, last, only, undo_by_rqctl(trial, step, "--from", since))
    if step.get("by_rqctl") and not names and all(entry.kind == "rows" for entry in trial.history if first.first <= entry.first <= last.first):
        return judge(trial, step, first, last, only, undo_by_rqctl(trial, step, "--from", str(first.first), "--to", str(last.last)))
    reply = trial.deployment.bounded("undo", node, lambda: trial.request(node, "POST", "/db/undo", from_=first.first, to=last.last, tables=names and ",".join(name.replace(",", "%2C") for name in names), strict=step.get("strict")))
    if reply.status >= 500:
        raise Fault("undo: server error", reply.error())
    return judge(trial, step, first, last, only, result_of(reply.json()) if reply.status == 200 else Result(reply.error()))


def recent(rng, entries):
    return entries[-1 - min(len(entries) - 1, int(rng.expovariate(0.3)))]


@generator(15)
def undo_requests(rng, trial):
    entries = trial.history[1:]
    if rng.random() < 0.9:
        entries = [entry for before, entry in zip(trial.history, entries) if entry.kind == "rows" and entry.content != before.content and (entry.model is trial.model or rng.random() < 0.2)]
    if not entries:
        return None
    first = recent(rng, entries)
    step = {"do": "undo", "from": first.id}
    if rng.random() < 0.25:
        step["to"] = rng.choice([entry for entry in entries if entry.first >= first.first][:4]).id
    if trial.model.tables and rng.random() < 0.1:
        step["tables"] = [rng.choice(list(trial.model.tables.values())).name]
    return {**step, **{option: True for option in ("strict", "by_rqctl") if rng.random() < 0.2}}


@generator(5, needs="timed")
def undo_since_a_time(rng, trial):
    entries = []
    for entry in reversed(trial.history):
        if entry.kind not in ("rows", "vacuum"):
            break
        entries.append(entry)
    return {"do": "undo", "from": rng.choice(entries).id, "by_time": True} if entries else None


def losses(entry):
    """{serial: table} of the tables that a step has dropped, or has dropped a column of, as they were before."""
    before, after = entry.model.timeline[entry.begin].tables, entry.model.timeline[entry.end].tables
    return {serial: table for serial, table in before.items() if table.rows and (serial not in after or table.columns.keys() - after[serial].columns.keys())}


def parents_since(trial, entry, table, row):
    """For each foreign key of a dropped table's row: the rows that have had its parent's key, from the drop until now."""
    for column, name in table.references.items():
        states = [parent_table(state, name)[1] for state in trial.model.timeline[entry.begin:]]
        if row[column] is not None:
            yield [parent and holder(parent, parent.rows, row[column]) for parent in states]


@action("undo-drop", often_refused=True)
def undo_drop(trial, step):
    """of: the id of a step that dropped a table or a column. rqctl brings the data back, or says how to get it."""
    entry = trial.entry(step["of"])
    if not entry or entry.model is not trial.model or entry.first != entry.last or entry.first < max(trial.identity_known_from, trial.killed_at + 1, *trial.kept_from.values()) or not losses(entry):
        return "skipped"
    before = trial.history[trial.history.index(entry) - 1]
    if before.content.tables.keys() - entry.content.tables.keys() - {table.name for table in losses(entry).values()} or losses(entry).keys() - entry.model.timeline[entry.end].tables.keys() & trial.model.tables.keys():
        return "skipped"        # It dropped a full-text index, too, or the table is back already.
    timeline = trial.model.timeline
    if any((losses(entry).keys() - timeline[entry.end].tables.keys()) & state.tables.keys() for state in timeline[entry.end:]):
        return "skipped"        # The table was back, and has been dropped again.
    if any(serial in trial.model.tables and trial.model.serial_of(table.name) is None for serial, table in losses(entry).items()):
        return "skipped"        # The table was renamed since, so its old state may come back next to it.
    status, output, errors = trial.run("rqctl", trial.node(step), "undo", "--yes", str(entry.first))
    said, actual, old = output + errors, trial.observe(), content.opened(before.image)
    revived = False
    for serial, table in losses(entry).items():
        if serial not in trial.model.tables and table.name in actual.tables and table.name not in trial.expected().tables:
            trial.model.revive(serial, table, generate_sql.schema_of(old, table.name, ["table", "index", "trigger"]), (entry.begin, entry.end))
            revived = True
        elif not re.search("as.of", said) or '{"results"' in said:
            raise Fault("undo-drop: the data neither comes back nor is its place named", "%s: exit status %d: %s" % (quoted(table.name), status, said.strip()))
    content.require_same_schema("undo-drop", content.read(trial.model.db), actual)
    plan = make_plan(trial, entry, entry)
    for row in plan.changed_rows():
        row.doubt |= bool(status) and row.table.name not in {table.name for table in losses(entry).values() if revived}
    for serial in losses(entry).keys() & trial.model.tables.keys() if revived else ():
        for row in plan.rows[serial]:
            parents = list(parents_since(trial, entry, row.table, row.now)) if row.now else []
            is_adopted = any(None not in (held[0], held[-1]) and held[0] != held[-1] for held in parents)
            may_be_orphan = any(len(set(held)) > 1 for held in parents)
            row.best, row.doubt = None if may_be_orphan else row.now, may_be_orphan and not is_adopted
    outcome = plan.match("undo-drop", actual)
    for serial in losses(entry).keys() & outcome.keys() if revived else ():
        if len(outcome[serial]) < len(trial.model.tables[serial].rows) and not any(row[0] == trial.model.tables[serial].name for row in rows_named_by_rqctl(output)):
            raise Fault("undo-drop: a row is left out and not named", said)
    adopt(trial, step, plan, outcome, actual)
    trial.history[-1] = trial.history[-1]._replace(kind="opaque")
    return "exact" if revived else "refused: as_of is named"


@generator(3, needs="migrations")
def undo_a_drop(rng, trial):
    entries = [entry for entry in trial.history if entry.kind == "schema" and entry.model is trial.model and losses(entry)]
    return {"do": "undo-drop", "of": entries[-1].id} if entries and trial.history[-1].kind != "opaque" else None
