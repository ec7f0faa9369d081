"""One connection of unpatched SQLite, of the version that rq embeds."""

import ctypes
import functools
from collections import namedtuple
from ctypes import POINTER, byref, c_char_p, c_double, c_int, c_int64, c_void_p

from like_sqlite import plain_library

ROW, DONE = 100, 101
ENABLE_FKEY, ENABLE_TRIGGER, DEFERRED_FKS = 1002, 1003, 10
CODES = {1: "SQLITE_ERROR", 4: "SQLITE_ABORT", 6: "SQLITE_LOCKED", 8: "SQLITE_READONLY", 11: "SQLITE_CORRUPT", 19: "SQLITE_CONSTRAINT", 20: "SQLITE_MISMATCH"}
CONSTRAINTS = {1: "CHECK", 3: "FOREIGNKEY", 5: "NOTNULL", 6: "PRIMARYKEY", 7: "TRIGGER", 8: "UNIQUE", 10: "ROWID", 12: "DATATYPE"}
FUNCTION = ctypes.CFUNCTYPE(None, c_void_p, c_int, c_void_p)
TRANSIENT = c_void_p(-1)
SIGNATURES = {
    "open": (c_int, c_char_p, POINTER(c_void_p)), "close": (c_int, c_void_p), "errmsg": (c_char_p, c_void_p), "extended_errcode": (c_int, c_void_p),
    "prepare_v2": (c_int, c_void_p, c_char_p, c_int, POINTER(c_void_p), c_void_p), "step": (c_int, c_void_p), "finalize": (c_int, c_void_p),
    "exec": (c_int, c_void_p, c_char_p, c_void_p, c_void_p, c_void_p), "get_autocommit": (c_int, c_void_p),
    "column_count": (c_int, c_void_p), "column_name": (c_char_p, c_void_p, c_int), "column_type": (c_int, c_void_p, c_int),
    "column_int64": (c_int64, c_void_p, c_int), "column_double": (c_double, c_void_p, c_int), "column_text": (c_char_p, c_void_p, c_int),
    "bind_parameter_index": (c_int, c_void_p, c_char_p), "bind_int64": (c_int, c_void_p, c_int, c_int64),
    "bind_double": (c_int, c_void_p, c_int, c_double), "bind_text": (c_int, c_void_p, c_int, c_char_p, c_int, c_void_p),
    "changes64": (c_int64, c_void_p), "total_changes64": (c_int64, c_void_p), "last_insert_rowid": (c_int64, c_void_p),
    "set_last_insert_rowid": (None, c_void_p, c_int64), "result_int64": (None, c_void_p, c_int64),
    "create_function": (c_int, c_void_p, c_char_p, c_int, c_int, c_void_p, FUNCTION, c_void_p, c_void_p),
    "db_status": (c_int, c_void_p, c_int, POINTER(c_int), POINTER(c_int), c_int),
}

# The outcome of a statement, on either side. A field that is None was not reported, or is not compared.
Result = namedtuple("Result", "columns rows changes rowid", defaults=(None,) * 4)
Error = namedtuple("Error", "code message")


@functools.cache
def library():
    lib = ctypes.PyDLL(plain_library.build())
    for name, (result, *arguments) in SIGNATURES.items():
        function = getattr(lib, "sqlite3_" + name)
        function.restype, function.argtypes = result, arguments
    return lib


class Connection:
    """To a new database in memory."""

    def __init__(self):
        self.lib, self.db, self.functions = library(), c_void_p(), []
        self.lib.sqlite3_open(b":memory:", byref(self.db))

    def close(self):
        self.lib.sqlite3_close(self.db)

    def run(self, sql, args=None):
        """One statement. args: a list, or a dictionary whose names have their prefixes."""
        lib, statement = self.lib, c_void_p()
        if lib.sqlite3_prepare_v2(self.db, sql.encode(), -1, byref(statement), None) != 0:
            return self._error()
        for key, value in args.items() if isinstance(args, dict) else enumerate(args or (), 1):
            self._bind(statement, lib.sqlite3_bind_parameter_index(statement, key.encode()) if isinstance(key, str) else key, value)
        rows, code = [], lib.sqlite3_step(statement)
        columns = range(lib.sqlite3_column_count(statement))
        while code == ROW:
            rows.append([self._value(statement, i) for i in columns])
            code = lib.sqlite3_step(statement)
        outcome = Result([lib.sqlite3_column_name(statement, i).decode() for i in columns], rows) if code == DONE else self._error()
        lib.sqlite3_finalize(statement)
        return outcome

    def must(self, script):
        if self.lib.sqlite3_exec(self.db, script.encode(), None, None, None) != 0:
            raise ValueError("%s: %s" % (script, self._error()))

    def can_prepare(self, sql):
        statement = c_void_p()
        code = self.lib.sqlite3_prepare_v2(self.db, sql.encode(), -1, byref(statement), None)
        self.lib.sqlite3_finalize(statement)
        return code == 0

    def in_transaction(self):
        return not self.lib.sqlite3_get_autocommit(self.db)

    def changes(self):
        return self.lib.sqlite3_changes64(self.db)

    def total_changes(self):
        return self.lib.sqlite3_total_changes64(self.db)

    def rowid(self):
        return self.lib.sqlite3_last_insert_rowid(self.db)

    def set_rowid(self, rowid):
        self.lib.sqlite3_set_last_insert_rowid(self.db, rowid)

    def foreign_keys(self, on=-1):
        """Returns the setting, after changing it if `on` is given. Unlike the pragma, this works in a transaction."""
        now = c_int()
        self.lib.sqlite3_db_config(self.db, ENABLE_FKEY, int(on), byref(now))
        return bool(now.value)

    def triggers(self, on):
        self.lib.sqlite3_db_config(self.db, ENABLE_TRIGGER, int(on), None)

    def has_violation(self):
        """Whether a deferred foreign key would fail the commit."""
        now, highest = c_int(), c_int()
        self.lib.sqlite3_db_status(self.db, DEFERRED_FKS, byref(now), byref(highest), 0)
        return bool(now.value)

    def define(self, name, function):
        """Replaces a SQL function that has no arguments and returns an integer."""
        self.functions.append(FUNCTION(lambda context, _count, _values: self.lib.sqlite3_result_int64(context, function())))
        self.lib.sqlite3_create_function(self.db, name.encode(), 0, 1, None, self.functions[-1], None, None)

    def _bind(self, statement, index, value):
        if isinstance(value, int):
            self.lib.sqlite3_bind_int64(statement, index, value)
        elif isinstance(value, float):
            self.lib.sqlite3_bind_double(statement, index, value)
        elif value is not None:
            self.lib.sqlite3_bind_text(statement, index, value.encode(), -1, TRANSIENT)

    def _value(self, statement, i):
        kind = self.lib.sqlite3_column_type(statement, i)
        if kind == 1:
            return self.lib.sqlite3_column_int64(statement, i)
        if kind == 2:
            return self.lib.sqlite3_column_double(statement, i)
        return None if kind == 5 else self.lib.sqlite3_column_text(statement, i).decode()

    def _error(self):
        detail, primary = divmod(self.lib.sqlite3_extended_errcode(self.db), 256)
        code = CODES.get(primary, str(primary)) + ("_" + CONSTRAINTS[detail] if primary == 19 and detail else "")
        return Error(code, self.lib.sqlite3_errmsg(self.db).decode())
