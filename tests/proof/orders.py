"""Orders: a parent row and its children, all with generated ids. check_orders.py says what must hold."""

import random
import time
from collections.abc import Callable

import transactor
from connection import Connections, NoResult
from history import ACKED, FAILED, Op
from rqnode import Node

SCHEMA = ["CREATE TABLE orders(id INTEGER PRIMARY KEY AUTOINCREMENT, client INTEGER, seq INTEGER)",
          "CREATE TABLE lines(id INTEGER PRIMARY KEY, client INTEGER, seq INTEGER, parent INTEGER, n INTEGER)",
          "CREATE TABLE audit(id INTEGER PRIMARY KEY, client INTEGER, seq INTEGER, parent INTEGER, position INTEGER)",
          "CREATE TABLE counter AS SELECT 0 AS n",
          "CREATE TRIGGER audited AFTER INSERT ON orders BEGIN UPDATE counter SET n = n + 1; "
          "INSERT INTO audit(client, seq, parent, position) SELECT new.client, new.seq, new.id, n FROM counter; END"]
LINE_COUNTS = {0: 10, 1: 30, 2: 40, 3: 19, 12: 1}      # with their weights; the last one exceeds a reserved range


def _insert_order(op: Op) -> str:
    return "INSERT INTO orders(client, seq) VALUES(%d, %d)" % op.value


def _insert_lines(op: Op, parent: int | str, numbers: list[int]) -> str:
    return "INSERT INTO lines(client, seq, parent, n) VALUES" + ", ".join("(%d, %d, %s, %d)" % (*op.value, parent, n) for n in numbers)


def _generated_id(transaction: transactor.Way, insert: str, rng: random.Random) -> int:
    """Runs the insert, and learns its id in one of the three ways that programs use."""
    way = rng.choice(("response", "response", "RETURNING", "function"))
    rows = transaction.run(insert + " RETURNING id" * (way == "RETURNING"))
    if way == "function":
        rows = transaction.run("SELECT last_insert_rowid()")
    return int(transaction.last_id if way == "response" else rows[0][0])


def interactive(connections: Connections, node: Node, op: Op, rng: random.Random, think: Callable[[], None], keeps: bool, is_unique: bool) -> None:
    """Sets the outcome. think() is called before the commit. is_unique: no other transaction has a similar first statement, so
    earlier conflicts don't make it fall back to the write lock."""
    def work(transaction: transactor.Way) -> None:
        if is_unique:
            transaction.run("SELECT 1 AS order_%d_%d" % op.value)
        parent = op.told[0] = _generated_id(transaction, _insert_order(op), rng)
        since, numbers = time.monotonic(), list(range(1, op.expected + 1))
        if rng.random() < 0.1:
            for sql in ("SAVEPOINT s", _insert_lines(op, parent, [-1]), "ROLLBACK TO s"):
                transaction.run(sql)
        if len(numbers) > 3 or numbers and rng.random() < 0.5:
            op.told.update((int(n), int(rowid)) for n, rowid in transaction.run(_insert_lines(op, parent, numbers) + " RETURNING n, id"))
        else:
            op.told.update((n, _generated_id(transaction, _insert_lines(op, parent, [n]), rng)) for n in numbers)
        think()
        op.open = (since, time.monotonic())
    op.told = {}
    transactor.interact(connections, node, op, work, keeps)


def plain(connections: Connections, node: Node, op: Op) -> None:
    """Sends the order as one request, which never conflicts. Sets the outcome."""
    lines = [_insert_lines(op, "(SELECT max(id) FROM orders)", [n]) for n in range(1, op.expected + 1)]
    try:
        results = connections.post(node, "/db/execute?timeout=" + connections.timeout + "&transaction" * bool(lines), [_insert_order(op), *lines])["results"]
    except NoResult as e:
        e.tell(op)
        return
    if errors := [result["error"] for result in results if "error" in result]:
        op.outcome, op.text = FAILED, "200 " + errors[0]
        connections.surprises[op.text] += 1
    else:
        op.outcome, op.told = ACKED, {n: result["last_insert_id"] for n, result in enumerate(results)}
