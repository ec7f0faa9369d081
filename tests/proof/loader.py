"""Loads of SQL, CSV and NDJSON into one table. Some span several log entries, and some must fail at their last row."""

import gzip
import json

from check_loads import ROWS
from connection import NoResult
from history import ACKED, FAILED, UNKNOWN

SCHEMA = ["CREATE TABLE loaded(id INTEGER PRIMARY KEY, k INTEGER, client INTEGER, seq INTEGER CHECK(seq > 0))", "CREATE INDEX loaded_k ON loaded(k)"]
COUNTS = "SELECT client, seq, count(*) FROM loaded WHERE k = ? GROUP BY client, seq"
PADDING_BYTES = 200_000     # after each statement of a long load; a comment, so that the database stays small


def _file(how, rows):
    """Returns the query string and the text."""
    if how == "CSV":
        return "?table=loaded&header=yes", "k,client,seq\n" + "".join("%d,%d,%d\n" % row for row in rows)
    if how == "NDJSON":
        return "?table=loaded", "".join(json.dumps(dict(zip(("k", "client", "seq"), row))) + "\n" for row in rows)
    padding = "-- %s\n" % ("x" * PADDING_BYTES) if how == "long SQL" else ""
    return "", "".join("INSERT INTO loaded(k, client, seq) VALUES(%d, %d, %d);\n" % row + padding for row in rows)


def send(connections, node, op, rng):
    """Sets the outcome."""
    op.how, breaks = rng.choice(("SQL", "long SQL", "CSV", "NDJSON")), rng.random() < 0.2
    params, text = _file(op.how, [(op.key, *op.value)] * ROWS + [(op.key, op.client, 0)] * breaks)
    body = gzip.compress(text.encode(), 1) if rng.random() < 0.3 else text.encode()
    try:
        results = connections.post(node, "/db/load" + params, body, {"Content-Type": "application/octet-stream"}, (400,) * breaks)["results"]
    except NoResult as e:
        e.tell(op, FAILED if breaks else None)
        op.hung = False     # A load has no timeout, so the server may wait longer than the client.
        return
    errors = [result["error"] for result in results if "error" in result]
    op.outcome, op.text = (FAILED, "200 " + errors[0]) if errors else (UNKNOWN, "an invalid load succeeded") if breaks else (ACKED, "")
    if op.text and not (breaks and "CHECK" in op.text):
        connections.surprises[op.text] += 1
