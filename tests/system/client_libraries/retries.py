"""The retry helpers of docs/languages.md, as written there, with the published ORMs and a database with the setting `concurrent`.

languages.py runs these tests. Each program in tests/clients/retry places an order for each line of its input, and prints the outcome.
An order reads a product, inserts a row and two lines, and writes the stock that it has computed.
"""

import contextlib
import json
import os
import shutil
import subprocess
from collections.abc import Callable
from typing import Any

import cases
import guide_form
import rqproxy
from client_libraries import languages
from client_libraries.clients import run
from cluster_nodes import PATIENT, ask, execute, led, query, wait_for

PROGRAMS = os.path.join(cases.ROOT, "tests/clients/retry")
PRODUCTS, STOCK, CLIENTS, ORDERS = 6, 1000, 3, 15
SCHEMA = ["CREATE TABLE products(id INTEGER PRIMARY KEY, stock INTEGER NOT NULL)",
          "CREATE TABLE orders(id INTEGER PRIMARY KEY AUTOINCREMENT, label TEXT NOT NULL UNIQUE)",
          "CREATE TABLE lines(id INTEGER PRIMARY KEY, order_id INTEGER NOT NULL REFERENCES orders)",
          *(["INSERT INTO products VALUES(?, ?)", n, STOCK] for n in range(PRODUCTS))]
# The heading in the manual, and what installs the packages.
ORMS = {"Django": languages.django, "SQLAlchemy": languages.sqlalchemy, "Drizzle": languages.drizzle, "Prisma": languages.prisma_packages}


class Program:
    def __init__(self, process: subprocess.Popen[str]) -> None:
        self.process = process
        self.placed: dict[str, tuple[int, list[int]]] = {}      # label: (product, ids)
        self.request: dict[str, Any] = {}

    def _exchange(self, message: dict[str, Any]) -> dict[str, Any]:
        print(json.dumps(message), file=self.process.stdin, flush=True)
        outcome = json.loads(self.process.stdout.readline())
        if "ids" in outcome:
            self.placed[self.request["label"]] = (self.request["product"], outcome["ids"])
        return outcome

    def order(self, product: int, label: str, waits: bool = False) -> dict[str, Any]:
        """waits: the first attempt stops after the insert of the order, until resume()."""
        self.request = {"product": product, "label": label, "waits": waits}
        return self._exchange(self.request)

    def resume(self) -> dict[str, Any]:
        return self._exchange({})


def prepare(orm: str, folder: str) -> list[str]:
    """Returns the command."""
    os.makedirs(folder, exist_ok=True)
    example, (interpreter, _) = ORMS[orm](folder)
    suffix = os.path.splitext(example)[1]
    shutil.copytree(PROGRAMS, folder, dirs_exist_ok=True)
    languages.write(folder, "retry" + suffix, languages.example("Retries in " + orm))
    if orm == "Prisma":
        run(["npx", "prisma", "generate", "--schema", "schema.prisma"], folder)
    return [interpreter, orm.lower() + "_orders" + suffix]


def expect(c: cases.Case, outcome: dict[str, Any], attempts: int, what: str) -> None:
    c.need("ids" in outcome and outcome["attempts"] == attempts, "%s: expected a commit at attempt %d, got %s" % (what, attempts, outcome))


def overlap(c: cases.Case, first: Program, second: Program) -> None:
    """Both have an id before either commits. Under the write lock, the second would wait, or conflict."""
    first.order(0, "first", waits=True)
    second.order(1, "second", waits=True)
    for program in (first, second):
        expect(c, program.resume(), 1, "an order that overlaps another")


def conflict(c: cases.Case, program: Program, proxy: rqproxy.Proxy) -> None:
    program.order(0, "conflict", waits=True)
    execute(proxy, "UPDATE products SET stock = stock + 1 WHERE id = 0")
    expect(c, program.resume(), 2, "a conflict at the commit")
    outcome = program.order(0, "conflict")
    c.check("UNIQUE" in outcome.get("error", ""), "another error is passed on: %s" % outcome)
    expect(c, program.order(0, "after errors"), 1, "the next order")


def place_many(c: cases.Case, program: Program, number: int) -> None:
    for n in range(ORDERS):
        outcome = program.order(n * (number + 1) % PRODUCTS, "%d-%d" % (number, n))
        c.check("ids" in outcome, "one of many orders: %s" % outcome)


def verify(c: cases.Case, programs: list[Program], proxy: rqproxy.Proxy) -> None:
    placed = {label: order for program in programs for label, order in program.placed.items()}
    stored = query(proxy, "SELECT label, o.id, l.id FROM orders o LEFT JOIN lines l ON l.order_id = o.id")
    told = [(label, ids[0], line) for label, (_, ids) in placed.items() for line in ids[1:]]
    c.check(sorted(stored) == sorted(told), "the rows differ from what the programs were told: %s" % (set(stored) ^ set(told)))
    wanted = [(n, STOCK + (n == 0) - 2 * sum(product == n for product, _ in placed.values())) for n in range(PRODUCTS)]
    stocks = query(proxy, "SELECT id, stock FROM products ORDER BY id")
    c.check(stocks == wanted, "the stocks are %s, not %s" % (stocks, wanted))


def test_of(orm: str) -> Callable[[cases.Case], None]:
    def test(c: cases.Case) -> None:
        folder = os.path.join(c.args.work, orm.lower())
        command = prepare(orm, folder)
        cluster = c.started(3, [*PATIENT, "-transaction-turn-timeout", "60s"])     # A busy machine must not cost a program its place.
        c.need(ask(cluster[0], "PUT", "/db/concurrent").status == 200, "the setting is changed")
        execute(cluster[0], *SCHEMA)
        proxy = rqproxy.started(c, cluster, "-probe-timeout", "10s")
        wait_for("the proxy uses the leader", 30, lambda: proxy.current(cluster) is led(cluster))
        with contextlib.ExitStack() as stack:
            programs = []
            for _ in range(CLIENTS):
                process = stack.enter_context(subprocess.Popen([*command, guide_form.url(proxy)], cwd=folder, env=guide_form.environment(cluster[0]),
                                                               stdin=subprocess.PIPE, stdout=subprocess.PIPE, text=True))
                stack.callback(process.kill)
                programs.append(Program(process))
            for number, program in enumerate(programs):
                expect(c, program.order(number, "alone-%d" % number), 1, "an order alone")
            overlap(c, *programs[:2])
            conflict(c, programs[0], proxy)
            programs[0].order(0, "failover", waits=True)
            led(cluster).kill_tree()
            outcome = programs[0].resume()
            c.need("ids" in outcome and outcome["attempts"] > 1, "a statement fails, since its node is lost: %s" % outcome)
            c.at_once((place_many, c, program, number) for number, program in enumerate(programs))
        verify(c, programs, proxy)
    test.__name__ = orm.lower() + "_retries"
    return test


TESTS = [test_of(orm) for orm in ORMS]
