"""Writes, migrations and VACUUM, and sessions with temporary tables."""

import base64
import sqlite3
from collections import Counter

import generate_migrations
import generate_sql
from content import Fault, listed, quoted, row_difference, strict
from model import DDL, failed
from steps import action, generator
from trial import Unsound


def typed_value(value):
    if value["type"] == "blob":
        return base64.b64decode(value["base64"] + "==")
    return strict({"null": lambda _: None, "integer": int, "float": float, "text": str}[value["type"]](value.get("value")))


def typed_rows(result):
    return Counter(tuple(map(typed_value, row)) for row in result.get("rows", []))


def compare_results(what, statements, expected, reply):
    """The same statements fail, and the others return the same rows."""
    results = reply.json()["results"] if reply.status == 200 else []
    if len(expected) > len(statements) and not reply.error():
        raise Fault("%s: SQLite's outcome differs" % what, "expected a failed commit")
    if len(results) < len(expected[:len(statements)]):
        raise Fault("%s: refused without cause" % what, reply.error())
    for sql, rows, result in zip(statements, expected, results):
        if isinstance(rows, sqlite3.Error) != ("error" in result):
            raise Fault("%s: SQLite's outcome differs" % what, "%s: expected %s, got %s" % (sql, rows or "success", result.get("error", "success")))
        if "error" not in result and (wanted := Counter(tuple(map(strict, row)) for row in rows)) != typed_rows(result):
            raise Fault("%s: wrong result" % what, "%s: %s" % (sql, row_difference(wanted, typed_rows(result))))


def send(trial, node, step, statements, transaction=False, **parameters):
    """Returns the reply without the result of the pragma that switches foreign keys off. transaction=None sends no such parameter."""
    parameters["transaction"] = "false" if transaction is False else transaction
    prefix = "PRAGMA foreign_keys = OFF; " if step.get("unchecked") and trial.model.foreign_keys else ""
    return trial.request(node, "POST", "/db/request", [prefix + statements[0], *statements[1:]], typed=True, raft_index=True, timeout="120s", **parameters)


@action("write")
def write(trial, step):
    """sql, transaction. unchecked: foreign keys are off. rebuild: see Model.record_migration. separately: one request for each statement."""
    statements, transaction = step["sql"], bool(step.get("transaction"))
    expected = trial.model.request(statements, transaction, step.get("unchecked"), step.get("rebuild"))
    if step.get("separately") and not failed(expected):
        replies = [trial.require_done("write", send(trial, trial.node(step), step, [sql])) for sql in statements]
    elif transaction and step["id"] % 2:    # A request is atomic by default, too.
        replies = [send(trial, trial.node(step), step, statements, transaction=None)]
        compare_results("write", statements, [expected[-1]] * len(statements) if failed(expected) else expected, replies[0])
    else:
        replies = [send(trial, trial.node(step), step, statements, transaction=transaction)]
        compare_results("write", statements, expected, replies[0])
    indexes = [reply.json().get("raft_index") for reply in replies]
    trial.record(step, "schema" if any(map(DDL.match, statements)) else "rows", (indexes[0], indexes[-1]) if all(indexes) else None)
    return "SQL error" if failed(expected) else "exact"


@generator(34)
def rows(rng, trial):
    statements = generate_sql.writes(rng, trial.model, trial.setup.get("sizes", ()))
    return statements and {"do": "write", "sql": statements, **({"transaction": True} if len(statements) > 1 and rng.random() < 0.4 else {})}


@generator(4)
def reuse_of_a_key(rng, trial):
    """Inserts a row with the key of one that was deleted recently."""
    tables = trial.model.tables
    deleted = [(tables[serial], row) for state in trial.model.timeline[-8:] for serial, table in state.tables.items() if serial in tables and table.key and table.key == tables[serial].key
               for identity, row in table.rows.items() if identity not in tables[serial].rows]
    if not deleted:
        return None
    table, row = rng.choice(deleted)
    return {"do": "write", "sql": [generate_sql.Writer(rng, trial.model, table).insert(given={c: row[c] for c in table.key})]}


@generator(6, needs="sizes")
def many_rows(rng, trial):
    tables = [table for table in trial.model.tables.values() if table.kind == "table"]
    if not tables or sum(len(table.rows) for table in tables) > 200:
        return None
    return {"do": "write", "sql": [generate_sql.Writer(rng, trial.model, rng.choice(tables)).bulk(rng.choice([150, 1500]))]}


@generator(1)
def new_table(rng, trial):
    return {"do": "write", "sql": [generate_sql.create_table(rng, trial.model)]} if len(trial.model.tables) < 5 else None


@generator(14, needs="migrations")
def migration(rng, trial):
    fields = generate_migrations.migration(rng, trial.model)
    return fields and {"do": "write", **fields}


@action("vacuum")
def vacuum(trial, step):
    """The model has nothing to do: rq's VACUUM changes neither content nor rowids."""
    trial.require_done("vacuum", trial.request(trial.node(step), "POST", "/db/execute", ["VACUUM"], timeout="120s"))
    trial.branch_may_end()
    trial.record(step, "vacuum")
    return "exact"


@generator(1.5, needs="migrations")
def compaction(rng, trial):
    return {"do": "vacuum"}


@action("session")
def session(trial, step):
    """sql: each statement is a request of the script's session."""
    for sql in step["sql"]:
        if DDL.match(sql):
            raise Unsound("a session step changes only the temporary schema")
        reply = send(trial, trial.node(), step, [sql], session=trial.session or True)
        compare_results("session", [sql], trial.model.request([sql]), reply)
        trial.session = reply.json()["session"]
    trial.record(step, "rows")
    return "exact"


@generator(10, needs="sessions")
def temporary_tables(rng, trial):
    existing = {name for name, in trial.model.db.execute("SELECT name FROM temp.sqlite_master")}
    word = rng.choice(generate_sql.WORDS)
    if rng.random() < 0.35:
        statements = [] if "found" in existing else ["CREATE VIRTUAL TABLE temp.found USING fts5(body)"]
        statements += [rng.choice(["INSERT INTO found VALUES('%s w%d')" % (word, rng.randrange(1000))] * 3 + ["DELETE FROM found WHERE found MATCH '%s'" % rng.choice(generate_sql.WORDS)]),
                       "SELECT body FROM found('%s')" % word, "INSERT INTO found(found) VALUES('integrity-check')"]
        return {"do": "session", "sql": statements}
    tables = [table for table in trial.model.tables.values() if table.kind == "table" and len(table.rows) < 50]
    if not tables or trial.setup.get("sizes"):
        return None
    table = rng.choice(tables)
    writer, columns = generate_sql.Writer(rng, trial.model, table), listed(table.columns.values())
    if "saved" not in existing:
        return {"do": "session", "sql": ["CREATE TEMP TABLE saved AS SELECT %s FROM %s%s" % (columns, writer.name, writer.some_rows()), *writer.statements(), "SELECT * FROM saved"]}
    saved = [column[1] for column in trial.model.db.execute("PRAGMA temp.table_info(saved)")]
    target = next((t for t in tables if list(t.columns.values()) == saved and not t.references), None)
    copy = ["INSERT OR IGNORE INTO %s(%s) SELECT * FROM saved ORDER BY %s" % (quoted(target.name), listed(saved), listed(saved))] if target and (target.key or len(target.rows) < 10) else []
    return {"do": "session", "sql": ["SELECT * FROM saved", *copy, "DROP TABLE temp.saved"]}
