"""`manage.py dbshell` starts rqsql."""

from collections.abc import Iterable
from typing import Any

from django.db.backends.base.client import BaseDatabaseClient


class DatabaseClient(BaseDatabaseClient):
    executable_name = "rqsql"

    @classmethod
    def settings_to_cmd_args_env(cls, settings_dict: dict[str, Any], parameters: Iterable[str]) -> tuple[list[str], dict[str, str] | None]:
        arguments = [cls.executable_name]
        if ca_file := settings_dict["OPTIONS"].get("ca_file"):
            arguments += ["--ca-cert", str(ca_file)]
        if user := settings_dict["USER"]:
            arguments += ["-u", user]
        return [*arguments, settings_dict["NAME"], *parameters], {"RQSQL_PASSWORD": settings_dict["PASSWORD"]} if user else None
