"""What rq must do: a SQLite connection, plus the differences of differences.py.

Each method gets rq's outcome as `actual`. It looks at it only where rq has a choice, which is whether to refuse a statement.
"""

import functools
import re

from like_sqlite import differences as d
from like_sqlite.plain import Connection, Error, Result
from like_sqlite.vocabulary import SCHEMA
from like_sqlite.words import CHANGES_ROWS, ends_transaction, words
from sql import dropped_parents

ANY_RESULT = Result()
ORPHANED = Error("SQLITE_CONSTRAINT_FOREIGNKEY", None)
ABORTED = Error("SQLITE_ABORT", None)
# SQLite keeps a statement journal only for errors that it foresees.
UNFORESEEN = ("cannot store ", "datatype mismatch", "error in ")


@functools.cache
def is_on(value):
    """Lets SQLite parse a pragma's value."""
    db = Connection()
    db.must("PRAGMA foreign_keys=" + value)
    on = db.foreign_keys()
    db.close()
    return on


def statements_from(start, texts):
    """From a (text, position) on; none if that text is not among these."""
    text, i = start
    at = next((n for n, candidate in enumerate(texts) if candidate is text), None)
    return [] if at is None else [*text.statements[i:], *(sql for other in texts[at + 1:] for sql in other.statements)]


class Model:
    def __init__(self, foreign_keys, is_hrana):
        self.db, self.is_hrana = Connection(), is_hrana
        self.db.must(SCHEMA)
        self.used = set()           # the rows of the table that made a difference
        self.refused = []           # (row, sql)
        self.db.define("changes", self.changes)
        self.db.define("total_changes", lambda: self.db.total_changes() - self.uncounted)
        self.db.foreign_keys(foreign_keys)
        self.db.set_rowid(0)
        self.uncounted = self.db.total_changes()
        self.kept_changes = 0       # replaces SQLite's changes() until a statement changes rows
        self.turned_off = False     # the client has turned foreign keys off
        self.marks = []             # of the open transaction and its savepoints: (name, foreign keys, turned_off, dropped)
        self.dropped = []           # its notes of dropped_parents.py
        self.begun = (None, 0)      # the text that began that transaction, and the statement's position in it
        self.broken = (None, 0)     # the same for the last transaction that an error has rolled back
        self.has_local_value = False    # that transaction has read a value of one node
        self.is_aborted = False     # a failed script has rolled it back
        self.has_commit_failed = False      # the last statement was the COMMIT of an aborted transaction
        self.is_new_stream = False  # of Hrana, without a session URL, and it has run no text

    def close(self):
        self.db.close()

    def in_transaction(self):
        return self.is_aborted or self.db.in_transaction()

    def switches_keys(self, said):
        return said.name == "foreign_keys" and said.value is not None and is_on(said.value) != self.db.foreign_keys()

    def changes(self):
        return self.db.changes() if self.kept_changes is None else self.kept_changes

    def text(self, text, actual, may_be_stray):
        """The outcome of the last statement, or the first error. may_be_stray: ending no transaction may succeed."""
        is_first, self.is_new_stream = self.is_new_stream, False
        if is_first and [words(sql).verb for sql in text.statements] == ["ROLLBACK"]:
            self.used.add(d.FIRST_ROLLBACK)
            return Result([], [])
        outcomes = []
        for i, sql in enumerate(text.statements):
            if not (was_open := self.in_transaction()):
                self.begun = (text, i)
            outcome = self.statement(sql, text.args, actual)
            if was_open and isinstance(outcome, Error) and not self.in_transaction():
                self.broken = self.begun
            if may_be_stray and self._is_stray(sql, outcome) and outcome != actual:
                self.used.add(d.STRAY_END)
                outcome = Result([], [])
            if isinstance(outcome, Error):
                return outcome
            outcomes.append(outcome)
        if len(outcomes) > 1 and self.is_hrana:
            return ANY_RESULT
        # SQLite defines no result for a script. One that only reads returns that of its last query.
        if len(outcomes) > 1 and not outcome.columns and isinstance(actual, Result) and actual.columns and all(o.changes is None for o in outcomes):
            return next((o for o in reversed(outcomes) if o.columns != []), outcome)
        return outcome

    def abandon(self, texts, later=None):
        """Rolls back a transaction that these texts began, and would have ended without an error. Returns whether there was one.
        With `later`, the rest of the request, it rolls back one that a script with parameters began, and that nothing ends."""
        text = self.begun[0]
        if not statements_from(self.begun, texts) or not self.db.in_transaction():
            return False
        own, outer = (statements_from(start, [*texts, *(later or ())]) for start in (self.begun, self.broken))
        # Without the error, its first statement would have been a savepoint within the broken transaction.
        is_ended = ends_transaction(own) or (ends_transaction(outer) and not ends_transaction(outer[:-len(own)]))
        if later is None and is_ended:
            self.used.add(d.FAILED_SCRIPT_HRANA if self.is_hrana else d.FAILED_SCRIPT_HTTP)
        elif later is not None and not is_ended and text.args and len(text.statements) > 1:
            self.used.add(d.SCRIPT_WITH_PARAMETERS)
        else:
            return False
        self.statement("ROLLBACK")
        self.is_aborted = self.is_hrana and is_ended
        return True

    def statement(self, sql, args=None, actual=None):
        said = words(sql)
        follows_failed_commit, self.has_commit_failed = self.has_commit_failed, self.is_aborted and said.verb == "COMMIT"
        if follows_failed_commit and said.verb == "ROLLBACK":
            return ANY_RESULT
        if self.is_aborted:
            self.is_aborted = said.verb not in ("COMMIT", "ROLLBACK")
            return ANY_RESULT if said.verb == "ROLLBACK" else ABORTED
        if isinstance(actual, Error):
            for refusal in d.REFUSALS:
                if re.match(refusal.message, actual.message) and refusal.applies(self, sql, args):
                    self.used.add(refusal.row)
                    self.refused.append((refusal.row, sql))
                    if refusal.row == d.COPIED_NAME:    # it fails while it runs, as on a constraint
                        self.kept_changes = 0
                    return actual
        if said.verb == "PRAGMA":
            return self._pragma(sql, said)
        was_open = self.db.in_transaction()
        outcome = self._keeping_children(sql, args, said)
        self._follow_transaction(said, was_open, isinstance(outcome, Result))
        self.has_local_value = self.db.in_transaction() and (self.has_local_value or bool(d.LOCAL_VALUES.search(sql)))
        return outcome

    def _rows(self, sql):
        outcome = self.db.run(sql)
        return None if isinstance(outcome, Error) else outcome.rows

    def _keeping_children(self, sql, args, said):
        db, was_open = self.db, self.db.in_transaction()
        names = [mark[0] for mark in self.marks]
        commits = said.verb == "COMMIT" or (said.verb == "RELEASE" and names[:1] == [said.name] and names.count(said.name) == 1)
        if was_open and commits and not db.has_violation() and dropped_parents.refuses(self._rows, self.dropped):
            return ORPHANED
        if said.verb not in ("DROP", "ALTER") or not db.foreign_keys() or not db.can_prepare(sql):
            return self._counted(sql, args, said.verb)
        was_deferred = self._rows("PRAGMA defer_foreign_keys") == [[1]]
        notes = dropped_parents.notes_for(self._rows, self.dropped, sql)
        table = (found := dropped_parents.DROP.search(sql)) and found[1]
        is_parent = table and dropped_parents.children(self._rows, table).tables > 0
        if was_deferred and not was_open:   # those queries have ended it
            db.must("PRAGMA defer_foreign_keys=ON")
        outcome = self._drop_parent(sql, table, notes, was_deferred) if is_parent else self._counted(sql, args, said.verb)
        if isinstance(outcome, Result) and db.in_transaction():
            self.dropped = notes
        return outcome

    def _drop_parent(self, sql, table, notes, was_deferred):
        db, was_open = self.db, self.db.in_transaction()
        self.used.add(d.DROPPED_PARENT)
        self.kept_changes = self.changes()
        definition = str(self._rows("SELECT sql FROM sqlite_master WHERE name = '%s'" % table))
        if db.has_violation() and ("REFERENCES" if was_deferred else "DEFERRED") in definition:
            # The table's own violations end with it.
            total, count = db.total_changes(), self._rows("SELECT count(*) FROM " + table)[0][0]
            db.triggers(False)
            db.run("DELETE FROM %s WHERE rowid IN (SELECT rowid FROM pragma_foreign_key_check('%s'))" % (table, table))
            db.triggers(True)
            self.uncounted += db.total_changes() - total - count
        db.foreign_keys(False)
        db.must("SAVEPOINT statement")
        outcome = db.run(sql)
        if not was_open and dropped_parents.refuses(self._rows, notes):
            outcome = ORPHANED
            db.must("ROLLBACK TO statement")
        db.must("RELEASE statement")
        db.foreign_keys(True)
        return outcome

    def _is_stray(self, sql, outcome):
        is_end = words(sql).verb in ("COMMIT", "ROLLBACK", "RELEASE", "ROLLBACK TO")
        return is_end and isinstance(outcome, Error) and outcome.code == "SQLITE_ERROR" and not self.in_transaction()

    def _pragma(self, sql, said):
        if said.name in d.IGNORED:
            self.used.add(d.IGNORED_PRAGMAS)
            return ANY_RESULT
        if said.name == "defer_foreign_keys":
            # SQLite ends this setting if it happens to have to read the schema again, as after a failed DROP TABLE. So it reads it now.
            self.db.can_prepare("SELECT * FROM sqlite_master")
        outcome = self.db.run(sql)
        if said.name == "foreign_keys" and said.value is not None:
            on = is_on(said.value)
            if not self.marks or not (self.marks[0][2] or said.explain):
                if self.db.foreign_keys() != on:
                    self.used.add(d.KEYS_IN_TRANSACTION)
                    self.db.foreign_keys(on)
                self.turned_off = not on
        return ANY_RESULT if said.explain and isinstance(outcome, Result) else outcome     # bytecode is no interface

    def _counted(self, sql, args, verb):
        db = self.db
        changes, rowid = self.changes(), db.rowid()
        outcome = self._undone_on_error(sql, args) if db.in_transaction() and verb in (*CHANGES_ROWS, "ALTER") else db.run(sql, args)
        if verb in CHANGES_ROWS:
            if isinstance(outcome, Result) or outcome.code != "SQLITE_ERROR":     # else it was not even prepared
                self.kept_changes = None
            if isinstance(outcome, Result):
                inserted = verb in ("INSERT", "REPLACE") and db.changes() > 0 and db.rowid() != rowid
                return outcome._replace(changes=db.changes(), rowid=db.rowid() if inserted else None)
        elif verb in ("DROP", "VACUUM"):
            if (changes, rowid) != (self.changes(), db.rowid()):
                self.used.add(d.COUNTERS)
            self.kept_changes = changes
            db.set_rowid(rowid)
        elif verb == "REINDEX" and not db.in_transaction() and db.run("PRAGMA defer_foreign_keys").rows == [[1]]:
            self.used.add(d.COUNTERS)
            db.must("PRAGMA defer_foreign_keys=OFF")
        return ANY_RESULT if verb == "ALTER" and isinstance(outcome, Result) else outcome     # it has the column of its internal check

    def _undone_on_error(self, sql, args):
        self.db.must("SAVEPOINT statement")
        outcome = self.db.run(sql, args)
        if self.db.in_transaction():
            if isinstance(outcome, Error) and (outcome.message.startswith(UNFORESEEN) or words(sql).verb == "ALTER"):
                self.used.add(d.FAILED_STATEMENT)
                self.db.must("ROLLBACK TO statement")
            self.db.must("RELEASE statement")
        return outcome

    def _follow_transaction(self, said, was_open, succeeded):
        """A rollback reverts PRAGMA foreign_keys."""
        if not self.db.in_transaction():
            if was_open and not (succeeded and said.verb in ("COMMIT", "RELEASE")):
                self._revert(self.marks[0])
            self.marks, self.dropped = [], []
        elif succeeded and said.verb in ("BEGIN", "SAVEPOINT"):
            self.marks.append((said.name, self.db.foreign_keys(), self.turned_off, self.dropped))
        elif succeeded and said.verb in ("RELEASE", "ROLLBACK TO"):
            at = max(i for i, mark in enumerate(self.marks) if mark[0] == said.name)
            if said.verb == "ROLLBACK TO":
                self._revert(self.marks[at])
            del self.marks[at + (said.verb == "ROLLBACK TO"):]

    def _revert(self, mark):
        _, on, self.turned_off, self.dropped = mark
        if on != self.db.foreign_keys():
            self.db.foreign_keys(on)
