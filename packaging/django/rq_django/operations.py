"""Replaces the SQL for which Django's SQLite backend needs Python functions or extra queries."""

from collections.abc import Sequence
from typing import Any

from django.conf import settings
from django.core.management.color import Style
from django.db.backends.sqlite3 import operations

from . import dbapi, temporal
from .temporal import Sql, fill

REFERENCES = """SELECT t.name, k."table" FROM sqlite_schema AS t, pragma_foreign_key_list(t.name) AS k WHERE t.type = 'table'"""


def literal(parameter: Any) -> str:
    match value := dbapi.adapt(parameter):
        case None:
            return "NULL"
        case str():
            return "'" + value.replace("'", "''") + "'"
        case bytes():
            return f"X'{value.hex().upper()}'"
        case _:
            return repr(value)


class DatabaseOperations(operations.DatabaseOperations):
    compiler_module = "rq_django.compiler"

    def _local(self, sql: str, params: Any, tzname: str | None) -> Sql:
        return temporal.local_time((sql, params), self.connection.timezone_name, tzname if settings.USE_TZ else None)

    def date_extract_sql(self, lookup_type: str, sql: Any, params: Any) -> Any:
        return self.datetime_extract_sql(lookup_type, sql, params, None)

    def time_extract_sql(self, lookup_type: str, sql: str, params: Any) -> Any:
        return self.datetime_extract_sql(lookup_type, sql, params, None)

    def datetime_extract_sql(self, lookup_type: str, sql: str, params: Any, tzname: str | None) -> Any:
        return temporal.extract(lookup_type.lower(), self._local(sql, params, tzname))

    def datetime_trunc_sql(self, lookup_type: str, sql: str, params: Any, tzname: str | None) -> Any:
        return temporal.truncate(lookup_type.lower(), self._local(sql, params, tzname))

    def date_trunc_sql(self, lookup_type: str, sql: str, params: Any, tzname: str | None = None) -> Any:
        return fill("date({x})", x=self.datetime_trunc_sql(lookup_type, sql, params, tzname))

    def time_trunc_sql(self, lookup_type: str, sql: str, params: Any, tzname: str | None = None) -> Any:
        return fill("time({x})", x=self.datetime_trunc_sql(lookup_type, sql, params, tzname))

    def datetime_cast_date_sql(self, sql: str, params: Any, tzname: str | None) -> Any:
        return fill("date({x})", x=self._local(sql, params, tzname))

    def datetime_cast_time_sql(self, sql: str, params: Any, tzname: str | None) -> Any:
        return fill("(time({local}) || substr({x}, 20, 7))", local=self._local(sql, params, tzname), x=(sql, params))

    def subtract_temporals(self, internal_type: Any, lhs: Any, rhs: Any) -> Any:
        return fill("({a} - {b})", a=temporal.microseconds(lhs, internal_type), b=temporal.microseconds(rhs, internal_type))

    def force_group_by(self) -> list[str]:
        return []

    def _quote_params_for_last_executed_query(self, params: Sequence[Any]) -> tuple[str, ...]:
        return tuple(map(literal, params))

    def sql_flush(self, style: Style, tables: Sequence[str], *, reset_sequences: bool = False, allow_cascade: bool = False) -> list[str]:
        tables = list(tables)
        if tables and allow_cascade:
            with self.connection.cursor() as cursor:
                references = cursor.execute(REFERENCES).fetchall()
            for table in tables:  # grows until it has every table that refers to one in it
                tables += {child for child, parent in references if parent.lower() == table.lower() and child not in tables}
        return super().sql_flush(style, tables, reset_sequences=reset_sequences)
