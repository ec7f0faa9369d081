#!/usr/bin/env python3
"""A shop in each of seven ORMs, set up as docs/languages.md says, has no failed request.

Twelve workers use a database with the setting `immediate`: first without retries, and then with the manual's helpers while leaders are
killed. An ORM whose tools aren't installed is skipped.
"""

import itertools
import os
import random
import sys
import threading
import time
from collections.abc import Callable

sys.path.insert(0, os.path.join(os.path.dirname(os.path.abspath(__file__)), ".."))
import cases
from client_libraries import orm_programs
from client_libraries.clients import RUN_SECONDS
from client_libraries.orm_programs import ORMS, PRODUCTS, Message, Orm, Program, Shop
from cluster_nodes import led, wait_for

WORKERS, REQUESTS, SHARED_REQUESTS = 12, 1000, 120
BETWEEN_KILLS = 36                          # requests before, between and after the kills
SHARING = 4                                 # workers per process, in languages whose servers overlap requests
STOCK, POPULAR = 40, PRODUCTS[:8]           # Popular products sell out.
PLENTIFUL = PRODUCTS[-1]                    # Only the checkout that meets a failover buys it.


def next_request(shop: Shop, seed: int, number: int) -> Message:
    """Neighboring requests race for the same new email, and for the cancellation of the same order."""
    draw = random.Random("%d %d" % (seed, number))
    action = draw.choices(["checkout", "cancel", "register", "view"], [55, 15, 15, 15])[0]
    email = "customer%d@example.com" % (number // 6 if draw.random() < 0.7 else draw.randrange(20))
    products = list(dict.fromkeys(draw.choice(POPULAR if draw.random() < 0.2 else PRODUCTS[:-1]) for _ in range(draw.randint(1, 4))))
    if action == "cancel" and (recent := shop.ledger.succeeded("checkout")[-5:]):
        return {"action": action, "label": draw.choice(recent)[0]["label"]}
    if action == "checkout":
        return {"action": action, "label": "order %d" % number, "email": email, "cart": [[product, draw.randint(1, 3)] for product in products]}
    return {"action": "view", "product": products[0]} if action == "view" else {"action": "register", "email": email}


def serve(c: cases.Case, shop: Shop, what: str, programs: list[Program], count: int, faults: Callable[[], None] | None = None) -> None:
    """One worker for each of the programs sends requests, until there have been `count` and faults() has returned. Only faults justify retries."""
    first, begin = len(shop.ledger.entries), time.monotonic()
    numbers, is_calm = itertools.count(first), threading.Event()

    def work(program: Program) -> None:
        while (number := next(numbers)) < first + count or (faults and not is_calm.is_set()):
            program.request(retry=faults is not None, **next_request(shop, c.args.seed, number))

    def disturb() -> None:
        try:
            if faults:
                faults()
        finally:
            is_calm.set()
    c.at_once([(disturb,), *((work, program) for program in programs)])
    outcomes = [outcome for _, outcome in shop.ledger.entries[first:]]
    errors = [outcome["error"] for outcome in outcomes if "error" in outcome]
    print("  %s: %d requests in %.1f s, %d failed, %d sold out" % (what, len(outcomes), time.monotonic() - begin, len(errors), sum("sold_out" in o for o in outcomes)), flush=True)
    c.need(len(outcomes) >= count and not errors, "%s: %d of %d requests failed: %s" % (what, len(errors), len(outcomes), sorted(set(errors))[:3]))


def kill_leaders(c: cases.Case, shop: Shop, program: Program) -> None:
    """The first dies just before a COMMIT, so that a transaction is certainly lost. The second dies wherever the workers happen to be."""
    def wait_for_requests() -> None:
        wanted = len(shop.ledger.entries) + BETWEEN_KILLS
        wait_for("the workers make progress", RUN_SECONDS, lambda: len(shop.ledger.entries) >= wanted)
    wait_for_requests()
    leader = led(shop.cluster)
    paused = program.request("checkout", retry=True, pause="commit", label="failover", email="failover@example.com", cart=[[PLENTIFUL, 1]])
    leader.kill_tree()
    leader.start()
    outcome = program.resume(paused)
    c.check("result" in outcome and outcome["attempts"] > 1, "the lost checkout is repeated: %s" % outcome)
    wait_for_requests()
    shop.cluster.wait_ready()
    led(shop.cluster).kill_tree()
    wait_for_requests()


def test_of(orm: Orm) -> Callable[[cases.Case], None]:
    def test(c: cases.Case) -> None:
        with orm_programs.opened(c, orm, "immediate", processes=WORKERS + 1, stock=STOCK) as shop:
            spare, *programs = shop.programs
            serve(c, shop, "without retries", programs, REQUESTS)
            c.check(any("sold_out" in outcome for _, outcome in shop.ledger.entries), "some checkouts were rolled back")
            shop.ledger.check(c, shop.proxy)
            if not orm.is_python:
                programs = programs[:WORKERS // SHARING] * SHARING
                serve(c, shop, "without retries, in shared processes", programs, SHARED_REQUESTS)
            serve(c, shop, "with retries, two leaders killed", programs, 3 * BETWEEN_KILLS, lambda: kill_leaders(c, shop, spare))
    test.__name__ = orm.name + "_shop"
    return test


if __name__ == "__main__":
    sys.exit(orm_programs.main(__doc__, [test_of(orm) for orm in ORMS]))
