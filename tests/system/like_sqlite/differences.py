"""The differences from SQLite that rq is allowed. Each is a row of the table in docs/sqlite-differences.md."""

import os
import re
from collections import namedtuple

from cases import ROOT
from like_sqlite.words import WRITES, words

PAGE = "docs/sqlite-differences.md"

# model.py reproduces these.
KEYS_IN_TRANSACTION = "Foreign keys in a transaction"
DROPPED_PARENT = "Dropped parent"
FAILED_SCRIPT_HRANA = "Failed script, Hrana"
FAILED_SCRIPT_HTTP = "Failed script, HTTP API"
FAILED_STATEMENT = "Failed statement"
STRAY_END = "End without a transaction"
FIRST_ROLLBACK = "Rollback on a new stream"
COUNTERS = "Side effects of schema changes"
IGNORED_PRAGMAS = "Ignored pragmas"
SCRIPT_WITH_PARAMETERS = "Script with parameters"
MODELED = (SCRIPT_WITH_PARAMETERS, KEYS_IN_TRANSACTION, FAILED_SCRIPT_HRANA, FAILED_SCRIPT_HTTP, FAILED_STATEMENT, STRAY_END, FIRST_ROLLBACK,
           COUNTERS, IGNORED_PRAGMAS, DROPPED_PARENT)

IGNORED = ("temp_store", "synchronous", "busy_timeout", "cache_size", "journal_mode", "optimize")
ALWAYS_OFF = ("case_sensitive_like", "writable_schema")
LOCAL_NAMES = ("sqlite_version", "pragma_ignore_check_constraints", "pragma_foreign_keys")
LOCAL_VALUES = re.compile("|".join(LOCAL_NAMES))
COPIED_NAME = "Double-quoted name in a rebuild"
NEW_REFUSALS = (COPIED_NAME,)       # intended, although version 0.6 ran the statement as SQLite does


def copies_name(model, sql, _args):
    """Whether SQLite takes one of the selected names for a string."""
    copy = re.search(r"INSERT INTO \w+\(.*\) SELECT (.*) FROM (\w+)", sql)
    return copy and any(model.db.run('SELECT DISTINCT "%s" AS e FROM %s' % (name, copy[2]))[:2] == (["e"], [[name]]) for name in re.findall(r'"(\w+)"', copy[1]))


def writes_after_local_value(model, sql, _args):
    verb, name, value, _ = words(sql)
    return model.has_local_value and (verb in WRITES or name in ("user_version", "application_id") and value)


# rq may refuse a statement with this message if applies(model, sql, args). The model then skips the statement.
Refusal = namedtuple("Refusal", "row message applies")
REFUSALS = (
    Refusal("Foreign keys with a violation pending", r"PRAGMA foreign_keys=\w+ can't be done while a row misses",
            lambda model, sql, args: model.switches_keys(words(sql)) and model.db.has_violation()),
    Refusal("Unavailable pragmas", r"PRAGMA \w+=\w+ is not available",
            lambda model, sql, args: words(sql).name in ALWAYS_OFF and words(sql).value != "OFF"),
    *(Refusal("Values of one node", r"(function )?%s is not available in a write: its \w+ may differ between nodes" % name,
              lambda model, sql, args, name=name: name in sql) for name in LOCAL_NAMES),
    Refusal("Values of one node", r"attempt to write in a transaction that has used a value which may differ", writes_after_local_value),
    Refusal(SCRIPT_WITH_PARAMETERS, r"cannot \w+ - a transaction of several requests is ended by a request of its own",
            lambda model, sql, args: args and words(sql).verb in ("COMMIT", "ROLLBACK") and model.db.in_transaction()),
    Refusal(SCRIPT_WITH_PARAMETERS, r"this text of several statements would end the transaction that SAVEPOINT has begun",
            lambda model, sql, args: args and model.marks and model.marks[0][0] is not None),
    Refusal(COUNTERS, r"no such (table|column)",
            lambda model, sql, args: "table_info(saved)" in sql and model.db.can_prepare("DROP VIEW temp.saved") and not model.db.can_prepare("SELECT * FROM saved")),
    Refusal(COPIED_NAME, r'no such column: "\w+" in the source of INSERT', copies_name),
)


def rules():
    return {*MODELED, *(refusal.row for refusal in REFUSALS)}


def rows():
    """The first column of the manual's table."""
    with open(os.path.join(ROOT, PAGE), encoding="utf-8") as f:
        return set(re.findall(r"^\| \*\*(.+?)\*\* \|", f.read(), re.MULTILINE))
