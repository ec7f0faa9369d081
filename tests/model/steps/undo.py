"""Undo, with POST /db/undo and with rqctl."""

import datetime
import json
import re
from collections import namedtuple
from itertools import pairwise

import content
import omissions
from content import Fault
from oracle import verdict
from oracle.plan import plan_undo
from oracle.rebuilds import has_false_rebuild
from steps import action, generator

# refusal: why nothing was done, or None. named: (table, row, why) of skipped rows. omitted: (kind, name).
Result = namedtuple("Result", "refusal named omitted rows_affected", defaults=[(), (), None])


def may_lack_changes(trial, node, index):
    is_overflowing = trial.setup.get("short_memory") and trial.setup.get("sizes")
    return index < trial.kept_from.get(node, 0) or is_overflowing


def reason_to_refuse(trial, node, plan, first):
    if may_lack_changes(trial, node, first.first):
        return "not kept"
    if plan.may_fail_on_foreign_keys() or plan.skipping_leaves_orphans():
        return "foreign key"
    return None if plan.chosen else "no rows"


def judge(trial, step, first, last, only, result):
    """Compares the database after an undo with what the oracle allows. Returns the outcome."""
    actual = trial.observe()
    refusal, named, omitted, rows_affected = result
    steps = [(before, entry) for before, entry in pairwise(trial.history) if first.first <= entry.first <= last.first]
    if any(entry.kind == "reload" and entry.first >= first.first for entry in trial.history):
        content.require_same("undo across a load", trial.expected(), actual)
        if not refusal and any(entry.begin != entry.end and entry.content != before.content for before, entry in steps):
            raise Fault("undo across a load: not refused", "named: %s" % named)
        return "refused: load"
    plan = plan_undo(trial.model, first.begin, last.end, only)
    breaks_strict = step.get("strict") and (named or any(kind != "autoincrement" for kind, _ in omitted))
    if refusal:
        content.require_same("refused undo", trial.expected(), actual)
    if refusal and not breaks_strict:
        reason = reason_to_refuse(trial, trial.node(step), plan, first)
        if not reason:
            raise Fault("undo: refused without cause", refusal)
        return "refused: " + reason
    skipped_tables = {table for table, row, _ in verdict.without_warnings(plan, named) if row is None}
    omissions.check(plan, only, steps, omitted, skipped_tables)
    if all(entry.kind in ("rows", "vacuum") for _, entry in steps):
        verdict.require_cause("undo", plan, named)
    if refusal:
        return "refused: strict"
    if breaks_strict:
        raise Fault("undo: a strict undo is partial", str(result))
    content.require_same_schema("undo", trial.expected(), actual)
    choice = verdict.judge_undo("undo", plan, actual, named, rows_affected)
    verdict.require_warnings("undo", plan, choice, named)
    omissions.check_counters(choice, actual.sequences, omitted)
    trial.world.rows += verdict.count_rows(plan, choice)
    adopt(trial, step, choice, actual)
    return "rows left out" if named else "exact" if any(row.pending for row in plan.rows) else "nothing to do"


def adopt(trial, step, choice, actual, removed=()):
    """Makes an accepted outcome the model's state. removed: rows that a restore has loaded and then removed."""
    model = trial.model
    was_sound = model.foreign_keys and not model.violates_foreign_keys()
    model.adopt((choice | {row: row.complete for row in removed}).values(), actual.sequences)
    if removed:
        loaded = [[c for c in reversed(model.timeline[-1].changes) if c.row == row.serial] for row in removed]
        model.adopt(zip(loaded, (row.complete.versions[::-1] for row in removed), strict=True), actual.sequences)
    if was_sound and model.violates_foreign_keys():
        violations = model.db.execute("PRAGMA foreign_key_check").fetchall()
        raise Fault("%s: violates a foreign key" % step["do"], str(violations))
    trial.record(step, "rows", actual=actual)


def result_of(document):
    done, *skipped = document["results"]
    omitted = [(one["kind"], one["name"]) for one in document.get("omitted", [])]
    return Result(done.get("error"), skipped[0]["values"] if skipped else [], omitted, done.get("rows_affected", 0))


def is_refused_for_loss(trial, said):
    """Such a refusal changes nothing, and names a request that has removed something."""
    found = re.search(r"may be the last copy: request (\d+) (dropped|rebuilt|removed)", said)
    if not found:
        return False
    kinds = {entry.kind for entry in trial.history if entry.first <= int(found[1]) <= entry.last}
    if not kinds or (found[2] != "removed" and not kinds & {"schema", "opaque"}):
        raise Fault("undo: refused for a loss without cause", said)
    content.require_same("undo that is refused for a loss", trial.expected(), trial.observe())
    return True


def run_rqctl(trial, step, *words):
    """The oracle judges the forced undo, if rq asks for that. A restore of dropped tables may precede the refusal."""
    status, output, errors = trial.run("rqctl", trial.node(step), "undo", "--yes", *words)
    if (" is back." in errors and "may be the last copy" in errors) or is_refused_for_loss(trial, errors):
        return trial.run("rqctl", trial.node(step), "undo", "--yes", "--force", *words)
    return status, output, errors


def undo_by_rqctl(trial, step, *words):
    """Also checks the exit status."""
    options = ["--table", ",".join(step["tables"])] if step.get("tables") else []
    options += ["--strict"] if step.get("strict") else []
    status, output, errors = run_rqctl(trial, step, "--json", *words, *options)
    if status and not output:
        return Result(errors)
    document = json.loads(output)
    result = result_of(document)
    has_reverted = result.rows_affected or document.get("virtual_only")
    if not has_reverted:
        content.require_same("undo that reports no change", trial.expected(), trial.observe())
    has_skipped = result.named or any(kind == "column" for kind, _ in result.omitted)
    has_skipped_table = any(table and row is None for table, row, _ in result.named)
    if status != bool(result.refusal or has_skipped_table or (has_skipped and not has_reverted)):
        raise Fault("undo: wrong exit status", "%d: %s" % (status, output))
    return result


def ask_undo(trial, node, method, **parameters):
    reply = trial.deployment.bounded("undo", node, lambda: trial.request(node, method, "/db/undo", **parameters))
    if reply.status >= 500:
        raise Fault("undo: server error", reply.error())
    if reply.status != 200:
        return Result(reply.error()), None
    return result_of(reply.json()), reply.json()


def undo_as_previewed(trial, node, **parameters):
    if not trial.setup.get("previews", True):
        return ask_undo(trial, node, "POST", **parameters)[0]
    preview, document = ask_undo(trial, node, "GET", plan=True, **parameters)
    result, _ = ask_undo(trial, node, "POST", **parameters)
    is_refused_in_log = preview.refusal and result.refusal == "400 nothing was undone: " + preview.refusal
    if preview != result and not is_refused_in_log:
        raise Fault("undo: the preview differs from the result", "%s\n%s" % (preview, result))
    if not result.refusal:
        counts = [table.get(kind, 0) for table in document["plan"] for kind in ("restores", "reverts", "deletes")]
        if sum(counts) != result.rows_affected:
            raise Fault("undo: the preview's tables don't add up", str(document))
    return result


def undo_by_http(trial, step, first, last):
    node, tables = trial.node(step), ",".join(name.replace(",", "%2C") for name in step.get("tables", ()))
    parameters = {"from_": first.first, "to": last.last, "tables": tables or None, "strict": step.get("strict")}
    result = undo_as_previewed(trial, node, **parameters)
    if is_refused_for_loss(trial, result.refusal or ""):
        return undo_as_previewed(trial, node, force=True, **parameters)
    return result


@action("undo")
def undo(trial, step):
    """from, to: ids of steps. tables: only these. strict. by_rqctl.

    by_time: rqctl undoes everything since the time when step `from` began.
    """
    by_time, names, first = step.get("by_time"), step.get("tables"), trial.entry(step["from"])
    last = trial.history[-1] if by_time else trial.entry(step.get("to", step["from"]))
    if not first or not last or first.first > last.last:
        return "skipped"
    kinds = {entry.kind for entry in trial.history if first.first <= entry.first <= last.first}
    only = names and {trial.model.serial_of(name) for name in names}
    tables = [item for state in trial.model.timeline[first.begin if first.model is trial.model else 0:]
              for item in state.tables.items()]
    if names and any((table.name in names) != (serial in only) for serial, table in tables):
        return "skipped"        # The name has meant different tables.
    if first.model is trial.model and has_false_rebuild(trial.model.timeline[first.begin:]):
        return "skipped"
    if by_time and (not trial.setup.get("timed") or kinds & {"schema", "opaque"}):
        return "skipped"
    if by_time:
        since = datetime.datetime.fromtimestamp(first.began, datetime.UTC).strftime("%Y-%m-%dT%H:%M:%S.%fZ")
        result = undo_by_rqctl(trial, step, "--from", since)
    elif step.get("by_rqctl") and not names and kinds <= {"rows"}:
        result = undo_by_rqctl(trial, step, "--from", str(first.first), "--to", str(last.last))
    else:
        result = undo_by_http(trial, step, first, last)
    return judge(trial, step, first, last, only, result)


def recent(rng, entries):
    return entries[-1 - min(len(entries) - 1, int(rng.expovariate(0.3)))]


@generator(15)
def undo_requests(rng, trial):
    entries = trial.history[1:]
    if rng.random() < 0.9:
        entries = [entry for before, entry in pairwise(trial.history) if entry.kind == "rows"
                   and entry.content != before.content and (entry.model is trial.model or rng.random() < 0.2)]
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
