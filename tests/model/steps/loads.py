"""Loads in every format, backups, and restores."""

import csv
import gzip
import io
import json
import sqlite3

import content
import generate_sql
from content import Fault, listed, literal, quoted
from model import Model, failed
from steps import action, generator
from steps.foreign_keys import expected_problems
from trial import empty_image

SEPARATORS = {"csv": ",", "tsv": "\t", "csv-decimal-comma": ";"}
BACKUP_FORMATS = {"wal": {}, "delete": {"fmt": "delete"}, "vacuum": {"vacuum": True}, "sql": {"fmt": "sql"}}


def post(trial, step, body, **parameters):
    return trial.request(trial.node(step), "POST", "/db/load", gzip.compress(body, 1) if step.get("gzip") else body, **parameters)


def encode(form, rows):
    if form in ("json", "ndjson"):
        return json.dumps(rows) if form == "json" else "".join(json.dumps(row) + "\n" for row in rows)
    text = io.StringIO()
    writer = csv.writer(text, delimiter=SEPARATORS[form], lineterminator="\n")
    writer.writerow(rows[0])
    writer.writerows([str(v).replace(".", ",") if isinstance(v, float) and form == "csv-decimal-comma" else v for v in row.values()] for row in rows)
    return text.getvalue()


def run_as_load(trial, step, statements, reply, kind):
    """A load is one transaction. It checks foreign keys at the end, and runs none of their actions."""
    model = trial.model
    violated = model.foreign_keys and model.violates_foreign_keys()
    if reply.error() and violated:
        trial.verify("refused load")
        return "refused: foreign key"
    expected = model.request(statements, transaction=True, unchecked=True, accept=lambda: violated or not model.foreign_keys or not model.violates_foreign_keys())
    trial.deployment.require_no_crash()
    if failed(expected) != bool(reply.error()):
        raise Fault("%s: SQLite's outcome differs" % step["do"], "expected %s, got %s" % (expected[-1] or "success", reply.error() or "success"))
    trial.record(step, kind)
    return "SQL error" if failed(expected) else "exact"


@action("load-rows")
def load_rows(trial, step):
    """table, format, rows: objects. In JSON, a missing key gets the column's default."""
    name, rows = step["table"], step["rows"]
    statements = ["INSERT INTO %s(%s) VALUES(%s)" % (quoted(name), listed(row), ", ".join(map(literal, row.values()))) for row in rows]
    new = name not in trial.expected().tables
    if new and not step.get("creates"):
        return "skipped"
    if new:
        types = {int: "INTEGER", float: "REAL", str: "TEXT"}
        statements.insert(0, "CREATE TABLE %s(%s)" % (quoted(name), ", ".join("%s %s" % (quoted(column), types[type(value)]) for column, value in rows[0].items())))
    reply = post(trial, step, encode(step["format"], rows).encode(), table=name, header="yes" if step["format"] in SEPARATORS else None)
    if "To keep the text" in (reply.error() or "") and any(isinstance(value, str) for row in rows for value in row.values()):
        trial.verify("refused load")
        return "refused: text among numbers"
    if step["format"] == "csv-decimal-comma" and "decimal" in (reply.error() or ""):
        trial.verify("refused load")
        return "refused: asks"
    return run_as_load(trial, step, statements, reply, "schema" if new else "rows")


@generator(9, needs="loads")
def rows_file(rng, trial):
    form = rng.choice([*SEPARATORS, "json", "ndjson"])
    step = {"do": "load-rows", "format": form, **({"gzip": True} if rng.random() < 0.2 else {})}
    if not trial.model.tables or (len(trial.model.tables) < 5 and rng.random() < 0.2):
        rows = [{"number": i, "name": rng.choice(generate_sql.WORDS), "amount": rng.randrange(2000) + rng.choice([0.5, 0.25])} for i in range(1, rng.randint(3, 5))]
        return {**step, "table": generate_sql.fresh_name(rng, generate_sql.TABLE_NAMES, trial.expected().tables), "creates": True, "rows": rows}
    table = rng.choice(list(trial.model.tables.values()))
    writer = generate_sql.Writer(rng, trial.model, table)
    automatic = generate_sql.has_rowid_key(trial.model, table) and table.kind != "rtree"
    columns = [c for c in table.columns if writer.types[c] != "BLOB" and not (automatic and c in table.key)]

    def value(c):
        """Only values that CSV can express without a hint."""
        if c in writer.unique or c in table.references or table.kind != "table":
            return writer.value(c)
        return generate_sql.common_value(rng, writer.types[c])
    rows = [{table.columns[c]: value(c) for c in columns if form in SEPARATORS or table.defaults[c] is None or rng.random() < 0.6} for _ in range(rng.randint(1, 3))]
    usable = len(columns) > 1 and all(any(v is not None for v in row.values()) and not any(isinstance(v, (bytes, tuple)) for v in row.values()) for row in rows)
    return {**step, "table": table.name, "rows": rows} if usable else None


@action("load-sql")
def load_sql(trial, step):
    return run_as_load(trial, step, step["sql"], post(trial, step, "".join(sql + ";\n" for sql in step["sql"]).encode()), "rows")


@generator(3, needs="loads")
def sql_file(rng, trial):
    statements = generate_sql.writes(rng, trial.model)
    return statements and {"do": "load-sql", "sql": statements}


@action("load-file")
def load_file(trial, step):
    """Another database replaces this one. sql builds it; with `similar`, from a copy of the present one."""
    source = Model(False, trial.history[-1].image if step.get("similar") else None)
    source.request(step["sql"])
    path = "%s/load-%d.db" % (trial.directory, step["id"])
    source.unwatch()
    source.db.execute("PRAGMA page_size = %d" % step["page_size"])
    source.db.execute("PRAGMA auto_vacuum = %s" % step["auto_vacuum"])
    source.db.execute("VACUUM INTO ?", (path,))
    copy = sqlite3.connect(path, isolation_level=None)
    copy.executescript("PRAGMA synchronous = OFF; PRAGMA auto_vacuum = %s; VACUUM; CREATE TABLE padding AS SELECT zeroblob(%d); DROP TABLE padding" % (step["auto_vacuum"], step["free_bytes"]))
    content.rebuild_indexes(copy)       # SQLite's VACUUM renumbers hidden rowids.
    copy.close()
    with open(path, "rb") as file:
        image = file.read()
    is_refused = trial.model.foreign_keys and bool(expected_problems(source)[1])
    if is_refused and "cannot work" not in (post(trial, step, image).error() or ""):
        raise Fault("load-file: accepted", "a foreign key cannot work")
    trial.require_done("load-file", post(trial, step, image, force=is_refused or None))
    trial.replace_model(image)
    trial.record(step, "reload")
    return "exact"


def other_database(rng, trial):
    step = {"do": "load-file", "page_size": rng.choice([4096, 4096, 1024, 8192]), "auto_vacuum": rng.choice(["NONE", "FULL", "INCREMENTAL"]), "free_bytes": rng.choice([0, 40000, 400000])}
    if rng.random() < 0.7:
        return {**step, "similar": True, "sql": generate_sql.writes(rng, trial.model)}
    source = Model(False)
    create = generate_sql.create_table(rng, source)
    source.request([create])
    return {**step, "sql": [create, *generate_sql.writes(rng, source)]}


generator(1, needs="loads")(other_database)
generator(6, needs="mirror")(other_database)


@action("backup")
def backup(trial, step):
    """A SQL dump is checked when it is restored."""
    reply = trial.require_done("backup", trial.request(trial.node(step), "GET", "/db/backup", compress=step.get("gzip"), **BACKUP_FORMATS[step["format"]]), parse=False)
    body = gzip.decompress(reply.body) if step.get("gzip") else reply.body
    if step["format"] != "sql":
        content.require_same("backup", trial.expected(), content.of_image(body))
    trial.backups[step["id"]] = (step["format"], body, trial.history[-1].image)
    return "exact"


@action("restore")
def restore(trial, step):
    """of: the id of a backup step."""
    if step["of"] not in trial.backups:
        return "skipped"
    form, body, image = trial.backups[step["of"]]
    if form == "sql":
        if trial.model.foreign_keys and Model(True, image).violates_foreign_keys():
            return "skipped"
        trial.require_done("restore", post(trial, step, empty_image()))
    trial.require_done("restore", post(trial, step, body, force=True))
    trial.replace_model(image)
    trial.record(step, "reload")
    return "exact"


@action("restore-in-place")
def restore_in_place(trial, step):
    """as_of: the id of the step whose state returns."""
    node, entry = trial.node(step), trial.entry(step["as_of"])
    if not entry:
        return "skipped"
    past = trial.request(node, "GET", "/db/query", q="SELECT 1", as_of=entry.last, complete="false")
    reply = trial.request(node, "POST", "/db/restore", as_of=entry.last)
    if reply.status == 410 and (past.status == 410 or "incomplete" in past.json()["as_of"] or trial.setup.get("short_memory")):
        trial.verify("refused restore")
        return "refused: not kept"
    trial.require_done("restore-in-place", reply)
    trial.replace_model(entry.image)
    trial.record(step, "reload")
    return "exact"


@generator(3, needs="backups")
def past_state(rng, trial):
    return {"do": "restore-in-place", "as_of": rng.choice(trial.history).id}


@generator(5, needs="backups")
def backup_or_restore(rng, trial):
    if trial.backups and rng.random() < 0.5:
        return {"do": "restore", "of": rng.choice(list(trial.backups))}
    return {"do": "backup", "format": rng.choice([*BACKUP_FORMATS, "sql"]), **({"gzip": True} if rng.random() < 0.2 else {})}
