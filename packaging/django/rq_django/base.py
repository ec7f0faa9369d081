"""The module that Django loads: its SQLite backend, with a connection to rq."""

import sqlite3
from collections.abc import Iterable, Mapping
from typing import Any
from urllib.parse import urlsplit

from django.core.exceptions import ImproperlyConfigured
from django.db.backends.sqlite3 import base, features, introspection
from django.utils.asyncio import async_unsafe

from . import dbapi
from .client import DatabaseClient
from .creation import DatabaseCreation
from .operations import DatabaseOperations
from .schema import DatabaseSchemaEditor
from .stream import Stream

OPTIONS = ("ca_file", "init_command", "timeout", "transaction_mode")
# By alias. Read on the first connection: Django asks while it compiles queries, but rq refuses sqlite_version() in a write transaction.
SQLITE_VERSIONS: dict[str, tuple[int, ...]] = {}


class Cursor(dbapi.Cursor):
    """Accepts Django's placeholders, %s and %(name)s."""

    def execute(self, sql: str, parameters: dbapi.Parameters | None = None) -> dbapi.Cursor:
        if parameters is None:
            return super().execute(sql)
        return super().execute(self._convert(sql, parameters), parameters)

    def executemany(self, sql: str, parameter_sets: Iterable[dbapi.Parameters]) -> dbapi.Cursor:
        sets = list(parameter_sets)
        return super().executemany(self._convert(sql, sets[0] if sets else ()), sets)

    @staticmethod
    def _convert(sql: str, parameters: dbapi.Parameters) -> str:
        if isinstance(parameters, Mapping):
            return sql % {name: ":" + name for name in parameters}
        return "%".join(part.replace("%s", "?") for part in sql.split("%%"))


class DatabaseFeatures(features.DatabaseFeatures):
    can_clone_databases = False
    test_db_allows_multiple_connections = True
    supports_bit_aggregations = False
    # Django derives these from Python and its SQLite library, which rq doesn't use.
    can_alter_table_drop_column = True
    can_return_columns_from_insert = True
    max_query_params = 32766
    supports_aggregate_order_by_clause = True
    supports_json_field = True
    supports_uuid7_function = True


class DatabaseIntrospection(introspection.DatabaseIntrospection):
    def get_table_list(self, cursor: Any) -> Any:
        """Leaves out internal tables, such as rq's idempotency records."""
        return [table for table in super().get_table_list(cursor) if not table.name.startswith("sqlite_")]


class DatabaseWrapper(base.DatabaseWrapper):
    # The vendor stays "sqlite", so that Django and other packages generate SQLite's SQL.
    display_name = "rq"
    client_class = DatabaseClient  # type: ignore[assignment]
    creation_class = DatabaseCreation  # type: ignore[assignment]
    features_class = DatabaseFeatures
    introspection_class = DatabaseIntrospection
    ops_class = DatabaseOperations
    SchemaEditorClass = DatabaseSchemaEditor
    transaction_modes = frozenset(["CONCURRENT", "DEFERRED", "EXCLUSIVE", "IMMEDIATE"])

    init_commands: list[str]
    is_migrating = False

    def __init__(self, *arguments: Any, **keywords: Any) -> None:
        super().__init__(*arguments, **keywords)
        self.schema_editors: list[DatabaseSchemaEditor] = []  # the open ones

    def get_connection_params(self) -> dict[str, Any]:
        settings, place = self.settings_dict, f"settings.DATABASES[{self.alias!r}]"
        try:
            url = urlsplit(str(settings["NAME"]))
            valid = url.scheme in ("http", "https") and url.hostname and url.port != 0 and url.username is None
        except ValueError:
            valid = False
        if not valid:
            raise ImproperlyConfigured(f"{place}['NAME'] must be an http:// or https:// URL, such as http://localhost:4001. "
                                       "Put credentials in USER and PASSWORD.")
        if unknown := sorted(set(settings["OPTIONS"]) - set(OPTIONS)):
            raise ImproperlyConfigured(f"{place}['OPTIONS'] has the unknown key {unknown[0]!r}. Use {', '.join(OPTIONS)}.")
        options = super().get_connection_params()  # checks and stores transaction_mode and init_command
        return {"url": settings["NAME"], "user": settings["USER"], "password": settings["PASSWORD"],
                "timeout": options.get("timeout"), "ca_file": options.get("ca_file")}

    @async_unsafe
    def get_new_connection(self, conn_params: dict[str, Any]) -> dbapi.Connection:
        connection = dbapi.Connection(Stream(**conn_params))
        if self.is_migrating:
            connection.stream.ignore_read_level()
        try:
            if self.alias not in SQLITE_VERSIONS:
                (version,), = connection.execute("SELECT sqlite_version()")
                SQLITE_VERSIONS[self.alias] = tuple(map(int, version.split(".")))
            for command in filter(str.strip, ["PRAGMA foreign_keys = ON", *self.init_commands]):
                connection.execute(command)
        except BaseException:
            connection.close()
            raise
        return connection

    def prepare_database(self) -> None:
        """migrate calls this first. With a stale list of applied migrations, it would run one twice."""
        self.is_migrating = True
        if self.connection is not None:
            self.connection.stream.ignore_read_level()

    def _start_transaction_under_autocommit(self) -> None:
        if self.schema_editors:
            self.schema_editors[-1].begin()
        else:
            super()._start_transaction_under_autocommit()  # type: ignore[misc]

    def create_cursor(self, name: str | None = None) -> Cursor:
        return Cursor(self.connection)

    def get_database_version(self) -> tuple[int, ...]:
        self.ensure_connection()
        return SQLITE_VERSIONS[self.alias]

    def is_usable(self) -> bool:
        try:
            self.connection.execute("SELECT 1")
        except sqlite3.Error:
            return False
        return True

    def is_in_memory_db(self) -> bool:
        return False

    # Django relies on SQLite ignoring PRAGMA foreign_keys inside a transaction. rq would obey it.

    def disable_constraint_checking(self) -> bool:
        self.ensure_connection()
        if not self.connection.in_transaction:
            return super().disable_constraint_checking()
        with self.cursor() as cursor:
            cursor.execute("PRAGMA foreign_keys")
            return not cursor.fetchone()[0]

    def enable_constraint_checking(self) -> None:
        self.ensure_connection()
        if not self.connection.in_transaction:
            super().enable_constraint_checking()
