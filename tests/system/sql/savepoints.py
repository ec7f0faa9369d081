#!/usr/bin/env python3
"""Memory limits savepoints, not their number. Those that share one of SQLite's behave as in SQLite."""

import json
import os
import random
import sqlite3
import sys

sys.path.insert(0, os.path.join(os.path.dirname(os.path.abspath(__file__)), ".."))
import cases
from http_api.base_urls import Base, started

TABLE, ROWS = "CREATE TABLE u(a UNIQUE)", "SELECT a FROM u ORDER BY a"


def on_stream(b: Base, texts: list[str]) -> list[bool]:
    """Whether each statement has failed."""
    return [result["type"] == "error" for result in json.loads(b.pipeline(*texts, close=True).body)["results"][:-1]]


def in_request(b: Base, texts: list[str], params: str = "") -> list[bool]:
    return ["error" in result for result in json.loads(b.ask("POST", "/db/request?transaction=false&" + params, texts).body)["results"]]


def as_in_sqlite(c: cases.Case) -> None:
    rng, b = random.Random(c.args.seed), Base(started(c))
    b.execute(TABLE)
    plain = sqlite3.connect(":memory:", isolation_level=None)
    plain.execute(TABLE)

    def fails(sql: str) -> bool:
        try:
            plain.execute(sql)
        except sqlite3.Error:
            return True
        return False
    forms = ["SAVEPOINT s{0}"] * 6 + ["ROLLBACK TO S{0}", "RELEASE s{0}", "INSERT INTO u VALUES({1})", "INSERT INTO u VALUES({1})", "SELECT 1"]
    for send in (in_request, on_stream) * 4:
        texts = [rng.choice(("BEGIN", "SAVEPOINT outermost")), *["SAVEPOINT deep"] * 70,
                 *(rng.choice(forms).format(rng.randrange(4), rng.randrange(300)) for _ in range(300)), "COMMIT"]
        c.check(send(b, texts) == [fails(sql) for sql in texts], f"{send.__name__}: the errors of {texts}")
        c.check(b.values(ROWS) == [a for a, in plain.execute(ROWS)], f"{send.__name__}: the rows after {texts}")


def skipped_duplicates(c: cases.Case) -> None:
    """SQLAlchemy sends no RELEASE after ROLLBACK TO."""
    b = Base(started(c))
    b.execute(TABLE, "INSERT INTO u VALUES(0)")
    branch = "branch=" + b.json("POST", "/db/branches")["branch"]

    def texts(count: int, value: int) -> list[str]:
        return ["BEGIN", *(sql for i in range(count) for sql in (f"SAVEPOINT sp_{i}", "INSERT INTO u VALUES(0)", f"ROLLBACK TO sp_{i}")),
                f"INSERT INTO u VALUES({value})", "COMMIT"]
    c.check(sum(in_request(b, texts(c.args.count, 1))) == c.args.count, "in a request")
    c.check(sum(on_stream(b, texts(c.args.count // 10, 2))) == c.args.count // 10, "on a stream")
    c.check(sum(in_request(b, texts(100, 3), branch)) == 100, "on a branch")
    c.check(b.values(ROWS) == [0, 1, 2], "both have committed")
    c.check("error" not in b.json("POST", "/db/query", ["BEGIN", *["SAVEPOINT s"] * 100, "COMMIT"]), "in a query")


def open_savepoints_count_as_read_memory(c: cases.Case) -> None:
    node = c.node("n1", "-max-read-memory", "16MiB")
    node.wait_ready(60)
    response = Base(node).ask("POST", "/db/tx", ["SAVEPOINT s; SELECT abs(1);" * 50_000])
    c.check(response.status == 404 and b"-max-read-memory" in response.body, f"{response.status} {response.body}")
    c.check("transaction" in Base(node).json("POST", "/db/tx", ["SAVEPOINT s; SELECT abs(1);" * 5000]), "the memory is free again")


if __name__ == "__main__":
    parser = cases.arguments(__doc__)
    parser.add_argument("--seed", type=int, default=1)
    parser.add_argument("--count", type=int, default=10_000, help="savepoints that stay open")
    sys.exit(cases.main([as_in_sqlite, skipped_duplicates, open_savepoints_count_as_read_memory], cases.Case, parser.parse_args()))
