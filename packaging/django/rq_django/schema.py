"""Migrations take the write lock, because nothing retries them after a conflict."""

from types import TracebackType
from typing import Any, Self

from django.db.backends.sqlite3 import schema


class DatabaseSchemaEditor(schema.DatabaseSchemaEditor):
    """While it is open, it decides how its connection begins transactions: also those inside a non-atomic migration."""

    connection: Any

    def __enter__(self) -> Self:
        self.connection.schema_editors.append(self)
        try:
            return super().__enter__()
        except BaseException:
            self.connection.schema_editors.remove(self)
            raise

    def __exit__(self, exc_type: type[BaseException] | None, exc_value: BaseException | None, traceback: TracebackType | None) -> None:
        try:
            super().__exit__(exc_type, exc_value, traceback)
        finally:
            self.connection.schema_editors.remove(self)

    def begin(self) -> None:
        # sqlmigrate only reads. It needs no transaction, and in some databases any BEGIN takes the lock.
        if not self.collect_sql:
            self.connection.cursor().execute("BEGIN EXCLUSIVE")
