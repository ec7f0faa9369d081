"""Switches the enforcement of foreign keys, and compares the report on violations with SQLite's."""

import sqlite3
from collections import Counter

from content import Fault, quoted
from steps import action, generator


def expected_problems(model):
    """({(table, parent): rows}, names of the tables whose keys cannot work)"""
    violations, malformed = Counter(), set()
    for name, in model.db.execute("SELECT name FROM main.sqlite_master WHERE type = 'table' AND rootpage > 0").fetchall():
        try:
            violations.update((name, row[2]) for row in model.db.execute("PRAGMA main.foreign_key_check(%s)" % quoted(name)))
        except sqlite3.OperationalError:
            malformed.add(name)
        if model.db.execute("SELECT 1 FROM pragma_foreign_key_list(?, 'main') WHERE lower(\"table\") NOT IN (SELECT lower(name) FROM main.sqlite_master)", (name,)).fetchall():
            malformed.add(name)
    return violations, malformed


@action("check-keys")
def check_keys(trial, step):
    report = trial.require_done("check-keys", trial.request(trial.node(step), "GET", "/db/foreign-keys/check")).json()
    violations = Counter()
    for key in report["violated_keys"]:
        violations[key["table"], key["parent"]] += key["rows"]
    actual = report["enforced"], violations, {table["table"] for table in report["malformed_tables"]}
    expected = trial.model.foreign_keys, *expected_problems(trial.model)
    if actual != expected or report["violations"] != sum(violations.values()):
        raise Fault("check-keys: wrong result", "expected %s, got %s" % (expected, report))
    return "exact"


@action("switch-keys")
def switch_keys(trial, step):
    """on: whether they are enforced afterwards. An open branch follows the database."""
    trial.switch_foreign_keys(trial.node(step), step["on"])
    trial.model.foreign_keys = step["on"]
    if trial.branch:
        trial.branch.model.foreign_keys = step["on"]
    trial.record(step, "rows")
    return check_keys(trial, step)


@generator(8, needs="switches")
def switch(rng, trial):
    return {"do": "switch-keys", "on": trial.model.foreign_keys != (rng.random() < 0.9)} if rng.random() < 0.7 else {"do": "check-keys"}
