"""The protocol of tests/system/client_libraries/orm_programs.py, for the shops in Python. They serve one request at a time."""

import json
import sys
from collections.abc import Callable
from typing import Any


class SoldOut(Exception):
    """Rolls a checkout back. Its argument is the product's id."""


class Request:
    def __init__(self, fields: dict[str, Any]) -> None:
        self.__dict__.update(fields)
        self.attempts = 0

    def reached(self, point: str) -> None:
        """Lets the test stop a checkout's first attempt."""
        self.attempts += point == "insert"
        if self.attempts == 1 and self.pause == point:
            print(json.dumps({"id": self.id, "paused": True}), flush=True)
            sys.stdin.readline()


def serve(*handlers: Callable[[Request], Any]) -> None:
    by_name = {handler.__name__: handler for handler in handlers}
    for line in sys.stdin:
        request = Request(json.loads(line))
        try:
            outcome = {"result": by_name[request.action](request)}
        except SoldOut as e:
            outcome = {"sold_out": e.args[0]}
        except Exception as e:  # noqa: BLE001 - The test judges it.
            outcome = {"error": repr(e)}
        print(json.dumps({**outcome, "id": request.id, "attempts": request.attempts}), flush=True)
