"""rq's rule for DROP TABLE (docs/sql.md#drop-table), for the models that run plain SQLite.

A model drops the table with foreign keys off, and asks `refuses` before it commits. `rows(sql)` returns the rows of a
query on its connection, or None after an error.
"""

import re
from typing import NamedTuple

NAME = r'''(?:main\.|temp\.)?("(?:[^"]|"")+"|\w+)'''
DROP = re.compile(r"DROP TABLE (?:IF EXISTS )?" + NAME)
RENAME = re.compile(r"ALTER TABLE %s RENAME TO %s" % (NAME, NAME))


class Children(NamedTuple):
    tables: int
    orphans: int
    mismatches: int


class Note(NamedTuple):
    name: str
    before: Children | None = None      # of a drop
    old_name: str = ""                  # of a rename


def unquoted(name):
    return (name[1:-1].replace('""', '"') if name[0] == '"' else name).lower()


def literal(text):
    return "'%s'" % text.replace("'", "''")


def children(rows, parent):
    tables = rows("""SELECT DISTINCT s.name FROM sqlite_master s, pragma_foreign_key_list(s.name) k
                     WHERE s.type = 'table' AND lower(k."table") = %s""" % literal(parent))
    checks = [rows("PRAGMA foreign_key_check(%s)" % literal(table)) for table, in tables]
    return Children(len(tables), sum(row[2].lower() == parent for found in checks for row in found or ()), checks.count(None))


def notes_for(rows, notes, sql):
    """The transaction's notes after this statement, if it succeeds. Call before it runs, and only with foreign keys on."""
    drops = {note.name: note for note in notes if note.before}
    if (found := DROP.search(sql)) and (name := unquoted(found[1])) not in drops and (before := children(rows, name)).tables:
        return [*notes, Note(name, before)]
    if found := RENAME.search(sql):
        old_name, name = map(unquoted, found.groups())
        return [*notes, *([Note(name, drops[old_name].before)] if old_name in drops else ()), Note(name, old_name=old_name)]
    return notes


def refuses(rows, notes):
    if not notes:
        return False
    existing = {name for name, in rows("SELECT lower(name) FROM sqlite_master WHERE type = 'table'")}
    for name, before, _ in (note for note in notes if note.before):
        now = children(rows, name)
        old_name = next((note.old_name for note in notes if note.name == name and note.old_name), None)
        if now.orphans > before.orphans or now.mismatches > before.mismatches or (now.tables and name not in existing and old_name in existing):
            return True
    return False
