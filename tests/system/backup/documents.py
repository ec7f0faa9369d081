"""A table of JSON documents with one index, and writes to it, for measuring what a mirror transfers.

100,000 rows take about 22.5 MB, and 7.9 MB with zstd -3. An insert changes two or three pages.
"""

import contextlib
import json
import os
import random
import sqlite3

from cluster_nodes import document, execute

_letters = random.Random(0)
WORDS = ["".join(_letters.choices("eeeaaiioouttnnssrrlldchmpgbf", k=_letters.randint(3, 8))) for _ in range(1500)]
INSERT = "INSERT INTO doc(customer, revision, body) VALUES(?, 2, ?)"


def row(rng):
    body = {"order": "%08x" % rng.getrandbits(32), "time": 1_790_000_000 + rng.randrange(30_000_000), "state": rng.choice(("open", "paid", "sent")),
            "amount": rng.randrange(100_000) / 100, "currency": "EUR", "note": " ".join(rng.choices(WORDS, k=13))}
    return "c%07d" % rng.randrange(10_000_000), json.dumps(body, separators=(",", ":"))


def load(node, rows, base=""):
    """Replaces the database."""
    path, rng = os.path.join(node.work_dir, "documents.db"), random.Random(1)
    with contextlib.closing(sqlite3.connect(path)) as db:
        db.execute("CREATE TABLE doc(id INTEGER PRIMARY KEY, customer TEXT, revision INTEGER, body TEXT)")
        db.execute("CREATE INDEX doc_customer ON doc(customer)")
        db.executemany(INSERT, (row(rng) for _ in range(rows)))
        db.commit()
    with open(path, "rb") as f, contextlib.closing(node.client()) as client:
        document(client.request("POST", base + "/db/load", f.read(), {"Content-Type": "application/octet-stream"}))
    os.unlink(path)


def write(node, *statements, **options):
    """Returns the log index."""
    return execute(node, *statements, params="transaction&raft_index", **options)["raft_index"]


def insert(node, rng, **options):
    return write(node, [INSERT, *row(rng)], **options)


def scatter(node, rng, count, rows, **options):
    """Alternates between inserts and updates of random rows. Returns the last log index."""
    for number in range(count):
        if number % 2:
            index = write(node, ["UPDATE doc SET revision = revision + 1, body = json_set(body, '$.state', 'done') WHERE id = ?", rng.randint(1, rows)], **options)
        else:
            index = insert(node, rng, **options)
    return index
