"""The part of Python's sqlite3 interface that Django uses, on a Hrana stream. It shares that module's exceptions, adapters and converters."""

import base64
import itertools
import math
import re
import sqlite3
from collections.abc import Iterable, Iterator, Mapping, Sequence
from typing import Any

from .stream import Json, Stream

Parameters = Sequence[Any] | Mapping[str, Any]
Row = tuple[Any, ...]
Value = int | float | str | bytes | None

BATCH_STATEMENTS = 500
BEGINS = re.compile(r"BEGIN(?: (?:DEFERRED|IMMEDIATE|EXCLUSIVE|CONCURRENT)?)?")  # as Django and this module write it
MODIFIES_ROWS = re.compile(r"(?:\s|--[^\n]*\n|/\*(?:[^*]|\*(?!/))*\*/)*(?:INSERT|UPDATE|DELETE|REPLACE)\b", re.I)


def adapt(value: Any) -> Value:
    """The value that SQLite stores for a parameter."""
    value = sqlite3.adapt(value, sqlite3.PrepareProtocol, value)
    if value is None or isinstance(value, str):
        return value
    if isinstance(value, int):
        if not -2**63 <= value < 2**63:
            raise OverflowError("Python int too large to convert to SQLite INTEGER")
        return int(value)
    if isinstance(value, float):
        return None if math.isnan(value) else float(value)
    try:
        return bytes(memoryview(value))
    except TypeError:
        raise sqlite3.ProgrammingError(f"Error binding parameter: type '{type(value).__name__}' is not supported") from None


def encode(parameter: Any) -> Json:
    match value := adapt(parameter):
        case None:
            return {"type": "null"}
        case int():
            return {"type": "integer", "value": str(value)}
        case bytes():
            return {"type": "blob", "base64": base64.b64encode(value).decode()}
        case _:
            return {"type": "float" if isinstance(value, float) else "text", "value": value}


def decode(value: Json) -> Value:
    match value["type"]:
        case "null":
            return None
        case "integer":
            return int(value["value"])
        case "float":
            return float(value["value"])
        case "blob":
            return base64.b64decode(value["base64"] + "==")
        case _:
            return str(value["value"])


def rows_of(result: Json) -> Iterator[Row]:
    """Converts values by the first word of their column's declared type, like sqlite3.PARSE_DECLTYPES."""
    converters = [sqlite3.converters.get(re.split(r"[ (]", column.get("decltype") or "")[0].upper()) for column in result["cols"]]
    for row in result["rows"]:
        yield tuple(value if convert is None or value is None else convert(value if isinstance(value, bytes) else str(value).encode())
                    for value, convert in zip(map(decode, row), converters, strict=True))


def statement(sql: str, parameters: Parameters) -> Json:
    if isinstance(parameters, Mapping):
        used = set(re.findall(r"[:@$?]([\w$\x80-\U0010ffff]+)", sql))
        return {"sql": sql, "named_args": [{"name": ":" + name, "value": encode(parameters[name])} for name in parameters if name in used]}
    if len(parameters) > sql.count("?"):  # the exception that sqlite3 raises
        raise sqlite3.ProgrammingError(f"Incorrect number of bindings supplied: {len(parameters)} is more than the statement uses.")
    return {"sql": sql, "args": [encode(value) for value in parameters]}


class Connection:
    def __init__(self, stream: Stream) -> None:
        self._stream: Stream | None = stream
        self._isolation_level: str | None = None

    @property
    def stream(self) -> Stream:
        if self._stream is None:
            raise sqlite3.ProgrammingError("Cannot operate on a closed database.")
        return self._stream

    @property
    def in_transaction(self) -> bool:
        return self.stream.in_transaction

    @property
    def isolation_level(self) -> str | None:
        """None means autocommit. Otherwise, the first statement that modifies rows begins a transaction."""
        return self._isolation_level

    @isolation_level.setter
    def isolation_level(self, level: str | None) -> None:
        if level is None:
            self.commit()
        self._isolation_level = level

    def cursor(self) -> "Cursor":
        return Cursor(self)

    def execute(self, sql: str, parameters: Parameters = ()) -> "Cursor":
        return self.cursor().execute(sql, parameters)

    def commit(self) -> None:
        self.stream.end("COMMIT")

    def rollback(self) -> None:
        self.stream.end("ROLLBACK")

    def close(self) -> None:
        if self._stream is not None:
            self._stream.close()
            self._stream = None


class Cursor:
    """Holds the whole result in memory."""

    def __init__(self, connection: Connection) -> None:
        self.connection = connection
        self.arraysize = 1
        self.description: tuple[Row, ...] | None = None
        self.lastrowid: int | None = None
        self.rowcount = -1
        self._rows: Iterator[Row] = iter(())
        self._closed = False

    def execute(self, sql: str, parameters: Parameters = ()) -> "Cursor":
        modifies = self._start(sql)
        if BEGINS.fullmatch(sql) and not parameters:
            self.connection.stream.begin(sql)
            return self
        result = self.connection.stream.execute(statement(sql, parameters))
        self.description = tuple((column["name"], *[None] * 6) for column in result["cols"]) or None
        self._rows = rows_of(result)
        if modifies:
            self.rowcount = result["affected_row_count"]
        if result.get("last_insert_rowid") is not None:
            self.lastrowid = int(result["last_insert_rowid"])
        return self

    def executemany(self, sql: str, parameter_sets: Iterable[Parameters]) -> "Cursor":
        """Stops at the first error."""
        self._start(sql)
        self.rowcount = 0
        remaining = iter(parameter_sets)
        while statements := [statement(sql, parameters) for parameters in itertools.islice(remaining, BATCH_STATEMENTS)]:
            self.rowcount += sum(result["affected_row_count"] for result in self.connection.stream.execute_all(statements))
        return self

    def fetchone(self) -> Row | None:
        return next(iter(self), None)

    def fetchmany(self, size: int | None = None) -> list[Row]:
        return list(itertools.islice(self, self.arraysize if size is None else size))

    def fetchall(self) -> list[Row]:
        return list(self)

    def close(self) -> None:
        self._closed = True
        self._rows = iter(())

    def __iter__(self) -> Iterator[Row]:
        self._check_open()
        return self._rows

    def _check_open(self) -> None:
        if self._closed:
            raise sqlite3.ProgrammingError("Cannot operate on a closed cursor.")

    def _start(self, sql: str) -> bool:
        """Returns whether the statement modifies rows."""
        self._check_open()
        self.description, self.rowcount, self._rows = None, -1, iter(())
        modifies = MODIFIES_ROWS.match(sql) is not None
        if modifies and self.connection.isolation_level is not None and not self.connection.in_transaction:
            self.connection.execute("BEGIN " + self.connection.isolation_level)
        return modifies
