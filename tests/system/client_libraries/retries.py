#!/usr/bin/env python3
"""The retry helpers of docs/languages.md, as written there, with the published ORMs and concurrent transactions.

The shops are those of orm_programs.py. An ORM whose tools aren't installed is skipped.
"""

import os
import sys
from collections.abc import Callable

sys.path.insert(0, os.path.join(os.path.dirname(os.path.abspath(__file__)), ".."))
import cases
from client_libraries import orm_programs
from client_libraries.orm_programs import DATABASE_SQL, ORMS, Message, Orm, Program, Shop, leader_in_use
from cluster_nodes import execute
from session.waits import kill_service

PRODUCTS, STOCK, CLIENTS, ORDERS = 6, 1000, 3, 15


def order(program: Program, product: int, label: str, pause: str = "") -> Message:
    """Two lines. Orders share rows only if they have the same product."""
    return program.request("checkout", retry=True, pause=pause, label=label, email="%d@example.com" % product, cart=[[product, 2], [product + PRODUCTS, 1]])


def expect(c: cases.Case, outcome: Message, attempts: int, what: str) -> None:
    c.need("result" in outcome and outcome["attempts"] == attempts, "%s: expected a commit at attempt %d, got %s" % (what, attempts, outcome))


def overlap(c: cases.Case, first: Program, second: Program) -> None:
    """Both have an id before either commits. Under the write lock, the second would wait, or conflict."""
    paused = order(first, 1, "first", "insert"), order(second, 2, "second", "insert")
    for program, checkout in zip((first, second), paused, strict=True):
        expect(c, program.resume(checkout), 1, "an order that overlaps another")


def conflict(c: cases.Case, program: Program, shop: Shop) -> None:
    paused = order(program, 1, "conflict", "insert")
    execute(shop.proxy, "UPDATE products SET stock = stock + 1 WHERE id = 1")
    shop.ledger.supply[1] += 1
    expect(c, program.resume(paused), 2, "a conflict at the commit")
    outcome = order(program, 1, "conflict")
    c.check("UNIQUE" in outcome.get("error", ""), "another error is passed on: %s" % outcome)
    expect(c, order(program, 1, "after errors"), 1, "the next order")


def store_restarts(c: cases.Case, program: Program, shop: Shop) -> None:
    """The node stays, but its transactions are gone. The error is SQLITE_ABORT."""
    for point in ("insert", "commit"):
        leader = leader_in_use(shop.cluster, shop.proxy)
        paused = order(program, 1, "restart at " + point, point)
        kill_service(leader, "rq-store")
        shop.cluster.wait_ready()
        outcome = program.resume(paused)
        c.need("result" in outcome and outcome["attempts"] > 1, "the store restarts at the %s: %s" % (point, outcome))


def failover(c: cases.Case, program: Program, shop: Shop) -> None:
    leader = leader_in_use(shop.cluster, shop.proxy)
    paused = order(program, 1, "failover", "insert")
    leader.kill_tree()
    outcome = program.resume(paused)
    c.need("result" in outcome and outcome["attempts"] > 1, "a statement fails, since its node is lost: %s" % outcome)


def place_many(c: cases.Case, program: Program, number: int) -> None:
    for n in range(ORDERS):
        outcome = order(program, 1 + n * (number + 1) % PRODUCTS, "%d-%d" % (number, n))
        c.check("result" in outcome, "one of many orders: %s" % outcome)


def test_of(orm: Orm) -> Callable[[cases.Case], None]:
    def test(c: cases.Case) -> None:
        flags = ["-transaction-turn-timeout", "60s"]    # A busy machine must not cost a program its place.
        with orm_programs.opened(c, orm, "concurrent", processes=CLIENTS, stock=STOCK, flags=flags) as shop:
            for number, program in enumerate(shop.programs):
                expect(c, order(program, 1 + number, "alone-%d" % number), 1, "an order alone")
            overlap(c, *shop.programs[:2])
            conflict(c, shop.programs[0], shop)
            store_restarts(c, shop.programs[0], shop)
            failover(c, shop.programs[0], shop)
            c.at_once((place_many, c, program, number) for number, program in enumerate(shop.programs))
    test.__name__ = orm.name + "_retries"
    return test


if __name__ == "__main__":
    sys.exit(orm_programs.main(__doc__, [test_of(orm) for orm in (*ORMS, DATABASE_SQL)]))
