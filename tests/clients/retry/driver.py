"""The protocol of tests/system/client_libraries/retries.py, for the programs in Python."""

import json
import sys
from collections.abc import Callable

Pause = Callable[[], None]


def serve(place: Callable[[int, str, Pause], list[int]]) -> None:
    """place(product, label, pause) returns the ids of the order and its lines. It calls pause() after each insert of the order."""
    for line in sys.stdin:
        request, pauses = json.loads(line), []

        def pause() -> None:
            pauses.append(True)
            if request["waits"] and len(pauses) == 1:
                print("{}", flush=True)
                sys.stdin.readline()
        try:
            outcome = {"ids": place(request["product"], request["label"], pause)}
        except Exception as e:  # noqa: BLE001 - The test judges it.
            outcome = {"error": repr(e)}
        print(json.dumps({**outcome, "attempts": len(pauses)}), flush=True)
