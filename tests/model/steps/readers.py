"""Everything that reads a copy of the data: as_of, the change stream, and the mirror."""

import base64
import datetime
import json
import sqlite3
import subprocess
from collections import Counter
from itertools import pairwise

import content
from cluster_nodes import wait_for
from content import Fault, quoted, row_difference, shown, strict
from deployment import PATIENCE
from steps import action, generator
from steps.writes import typed_rows


@action("as-of")
def as_of(trial, step):
    """of: the id of a step. With `offset`, in minutes from UTC, the state before it is requested by time, else the one after it by index."""
    node, entry = trial.node(step), trial.entry(step["of"])
    if not entry or ("offset" in step and not (trial.setup.get("timed") and entry.id)):
        return "skipped"
    wanted, latest = entry.last, entry.last
    if "offset" in step:
        wanted, latest = datetime.datetime.fromtimestamp(entry.began, datetime.timezone(datetime.timedelta(minutes=step["offset"]))).isoformat(), entry.first - 1
    reply = trial.request(node, "GET", "/db/backup", as_of=wanted)
    is_vouched = reply.status == 200 and "offset" not in step
    if reply.status == 410:
        reply = trial.request(node, "GET", "/db/backup", as_of=wanted, complete="false")
    if reply.status == 410 and (latest <= max(trial.killed_at, trial.kept_from.get(node, 0)) or trial.setup.get("short_memory")):
        return "refused: not kept"
    index = int(trial.require_done("as-of", reply, parse=False).header("X-Rq-Index"))
    if index > latest:
        raise Fault("as-of: a later state", "requested %s (index %d), got %d" % (wanted, latest, index))
    candidates, actual = trial.entries_at(index), content.of_image(reply.body)
    if not candidates:
        return "skipped"
    expected = next((c.content for c in candidates if c.content == actual), candidates[-1].content)
    content.require_same("as-of", expected, actual)
    if is_vouched and not any(c.content == actual for c in trial.entries_at(latest)):
        raise Fault("as-of: an earlier state", "requested %d, got %d" % (latest, index))
    for name, table in list(expected.tables.items())[:2]:
        if table.columns and table.columns[0] != "rowid":
            reply = trial.require_done("as-of", trial.request(node, "POST", "/db/query", ["SELECT * FROM " + quoted(name)], typed=True, as_of=index)).json()
            if reply["as_of"]["index"] == index and typed_rows(reply["results"][0]) != table.rows:
                raise Fault("as-of: wrong result", "%s: %s" % (quoted(name), row_difference(table.rows, typed_rows(reply["results"][0]))))
    return "exact" if expected is trial.entries_at(latest)[-1].content else "earlier state"


@generator(2)
def past_state(rng, trial):
    return {"do": "as-of", "of": rng.choice(trial.history).id, **({"offset": rng.choice([0, 60, -300, 330])} if trial.setup.get("timed") and rng.random() < 0.7 else {})}


def event_row(event, side, table):
    values, types = event[side], event.get(side + "_types", {})
    return tuple(base64.b64decode(values[name]) if types.get(name) == "blob" else strict(values[name]) for name in table.columns.values())


def replay(before, entry, events):
    """The events of one step must lead from the state before it to the state after it."""
    for serial, table in entry.bookmark[0].tables.items():
        if table.kind != "table":
            continue
        rows, wanted = (Counter(tuple(row[c] for c in table.columns) for row in state.tables[serial].rows.values()) for state in (before.bookmark[0], entry.bookmark[0]))
        for event in (event for event in events if event.get("table") == table.name):
            if "before" in event:
                old = event_row(event, "before", table)
                if rows[old] <= 0:
                    raise Fault("stream: an event for a row that didn't exist", "step %d, %s: %s" % (entry.id, quoted(table.name), shown(old)))
                rows[old] -= 1
            if "after" in event:
                rows[event_row(event, "after", table)] += 1
        if +rows != wanted:
            raise Fault("stream: wrong rows", "step %d, %s: %s" % (entry.id, quoted(table.name), row_difference(wanted, +rows)))


@action("stream")
def stream(trial, step):
    node = trial.node(step)
    if not trial.setup.get("stream"):
        return "skipped"
    start = max(trial.history[0].last + 1, trial.kept_from.get(node, 0))
    reply = trial.request(node, "GET", "/db/changes", from_=start, once=True)
    if reply.status == 410 and trial.setup.get("short_memory"):
        return "refused: not kept"
    lines = [json.loads(line) for line in trial.require_done("stream", reply, parse=False).body.splitlines()]
    for before, entry in pairwise(trial.history):
        events = [event for line in lines if entry.first <= line["index"] <= entry.last for event in line.get("events", [])]
        operations = {event["op"] for event in events}
        if entry.first < start or entry.kind == "opaque":
            continue
        if entry.kind in ("rows", "vacuum"):
            replay(before, entry, events)
        elif entry.content != before.content and ("RELOAD" if entry.kind == "reload" else "SCHEMA") not in operations:
            raise Fault("stream: an event is missing", "step %d has only %s" % (entry.id, sorted(operations)))
    return "exact"


@generator(3, needs="stream")
def change_stream(rng, trial):
    return {"do": "stream"}


def stop_mirror(process):
    process.kill()
    process.wait()


@action("mirror")
def mirror(trial, step):
    """Starts a mirror, which then follows the rest of the script, or waits for it. once: updates another file with --once."""
    node = trial.node()
    path = trial.directory + ("/once.db" if step.get("once") else "/mirror.db")
    if not step.get("once") and not trial.mirror:
        trial.mirror = subprocess.Popen(trial.command("rqctl", node, "mirror", path), stdin=subprocess.DEVNULL, stdout=subprocess.DEVNULL, stderr=subprocess.DEVNULL)
        trial.cleanup.callback(stop_mirror, trial.mirror)
        wait_for("the mirror's first copy", PATIENCE, lambda: trial.run("rqctl", node, "mirror", "wait", path, "1")[0] == 0, 0.05)
    status, _, errors = trial.run("rqctl", node, "mirror", *(["--once", path] if step.get("once") else ["wait", path, str(trial.history[-1].last)]))
    if status:
        raise Fault("mirror: fails", errors.strip())
    file = sqlite3.connect("file:%s?mode=ro" % path, timeout=PATIENCE, uri=True)
    try:
        image = file.serialize()
    except sqlite3.Error as e:
        raise Fault("mirror: integrity check fails", str(e)) from None
    finally:
        file.close()
    content.require_same("mirror", trial.expected(), content.of_image(image))
    return "exact"


@generator(14, needs="mirror")
def mirrored_file(rng, trial):
    return {"do": "mirror", **({"once": True} if rng.random() < 0.25 else {})}
