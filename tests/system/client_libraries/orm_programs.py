"""Runs the shops in tests/clients/orms, and checks their data. Their connection setup and retry helpers come from docs/languages.md.

A shop reads one JSON request per line, and prints its outcome with the same `id`: a `result`, `sold_out` or an `error`.

  checkout  gets or creates the customer `email`, reads the products in `cart`, inserts an order with its lines, and writes the stocks and
            the customer's counter that it has computed. The result is the ids of the customer, the order and the lines
  cancel    puts the lines of the order `label` back in stock, and deletes the order. The result says whether it existed
  register  gets or creates a customer, and returns the id
  view      increments a product's counter, and returns it

With `retry`, the shop uses the manual's helper. `pause` stops a checkout's first attempt after the order's "insert" or before the "commit",
until `resume` arrives.
"""

import collections
import contextlib
import dataclasses
import itertools
import json
import os
import queue
import shutil
import subprocess
import threading
from collections.abc import Callable, Iterator, Sequence
from typing import Any

import cases
import guide_form
import named_form
import rqproxy
from client_libraries import languages
from client_libraries.clients import RUN_SECONDS, run
from cluster_nodes import PATIENT, Cluster, ask, execute, led, query, wait_for
from rqnode import Node, NodeError

SOURCES = os.path.join(cases.ROOT, "tests/clients/orms")
PRODUCTS = range(1, 201)
SCHEMA = ["CREATE TABLE products(id INTEGER PRIMARY KEY, price INTEGER NOT NULL, stock INTEGER NOT NULL, views INTEGER NOT NULL DEFAULT 0)",
          "CREATE TABLE customers(id INTEGER PRIMARY KEY AUTOINCREMENT, email TEXT NOT NULL UNIQUE, checkouts INTEGER NOT NULL DEFAULT 0)",
          "CREATE TABLE orders(id INTEGER PRIMARY KEY AUTOINCREMENT, label TEXT NOT NULL UNIQUE, customer_id INTEGER NOT NULL REFERENCES customers, total INTEGER NOT NULL)",
          "CREATE TABLE lines(id INTEGER PRIMARY KEY, order_id INTEGER NOT NULL REFERENCES orders ON DELETE CASCADE, product_id INTEGER NOT NULL REFERENCES products,"
          " quantity INTEGER NOT NULL)",
          "CREATE INDEX lines_of_order ON lines(order_id)"]
# A dozen processes that each serve a hundred requests would spend much of their time in the optimizing compilers.
SHORT_LIVED = ["--no-opt", "--liftoff-only"]
Message = dict[str, Any]


@dataclasses.dataclass(frozen=True)
class Orm:
    title: str                          # in the manual
    install: Callable[[str], Any]
    setup_ends: str = ""                # where its example stops connecting and starts working. Empty if the setup is a module of its own
    setup_suffix: str = ""              # makes a module of that part

    @property
    def name(self) -> str:
        return self.title.lower()

    @property
    def is_python(self) -> bool:
        return self.title in ("Django", "SQLAlchemy")

    @property
    def is_go(self) -> bool:
        return self.title in ("GORM", "Go")


ORMS = [Orm("Django", languages.django, "from django.db import"),
        Orm("SQLAlchemy", languages.sqlalchemy),
        Orm("Drizzle", languages.drizzle, "await db.run(", "export { db };\n"),
        Orm("Prisma", languages.prisma_packages, "await prisma.$executeRaw", "export { prisma };\n"),
        Orm("GORM", languages.gorm, "\tif err := db.AutoMigrate", "\treturn db\n}\n"),
        Orm("TypeORM", languages.typeorm),
        Orm("Sequelize", languages.sequelize)]
# Only its checkout exists. It uses the connection pool of GORM's setup.
DATABASE_SQL = dataclasses.replace(ORMS[4], title="Go")


def prepare(orm: Orm, folder: str, url: str) -> list[str]:
    """Installs the shop for the database at this URL, and returns its command."""
    os.makedirs(folder, exist_ok=True)
    example, (interpreter, *_) = orm.install(folder)
    suffix = os.path.splitext(example)[1]
    shutil.copytree(SOURCES, folder, dirs_exist_ok=True)
    languages.write(folder, "retry" + suffix, languages.example("Retries in " + ("Go" if orm.is_go else orm.title)))
    setup = languages.addressed(languages.example("GORM" if orm.is_go else orm.title), url)
    if orm.setup_ends:
        setup = setup[:setup.index(orm.setup_ends)].replace("func main()", "func connect() *gorm.DB") + orm.setup_suffix
    languages.write(folder, ("connection" if orm.setup_ends else "database") + suffix, setup)
    if orm.is_go:
        # The shop compiles only here, next to the manual's code, so it is also vetted here. Without cgo, the build skips GORM's SQLite library.
        os.replace(os.path.join(folder, "go_shop.go.in"), os.path.join(folder, "go_shop.go"))
        for step in (["vet"], ["build", "-o", "shop"]):
            run(["env", "CGO_ENABLED=0", "go", *step, "go_shop.go", "connection.go", "retry.go"], folder)
        return ["./shop", "sql" if orm is DATABASE_SQL else "gorm"]
    if orm.title == "Prisma":
        run(["npx", "prisma", "generate", "--schema", "schema.prisma"], folder)
    return [interpreter, *([] if orm.is_python else SHORT_LIVED), orm.name + "_shop" + suffix]


def price(product: int) -> int:
    return 100 + 7 * product


class Ledger:
    """What the shop has told its clients. check() derives from it what the database must contain."""

    def __init__(self, stock: int) -> None:
        self.supply = dict.fromkeys(PRODUCTS, stock)
        self.entries: list[tuple[Message, Message]] = []    # request, outcome

    def succeeded(self, action: str) -> list[tuple[Message, Any]]:
        return [(request, outcome["result"]) for request, outcome in self.entries if request["action"] == action and "result" in outcome]

    def check(self, c: cases.Case, proxy: rqproxy.Proxy) -> None:
        def same(what: str, found: list[Any], wanted: list[Any]) -> None:
            extra, absent = collections.Counter(found) - collections.Counter(wanted), collections.Counter(wanted) - collections.Counter(found)
            c.check(not extra and not absent, "%s: unexpected %s, missing %s" % (what, list(extra)[:5], list(absent)[:5]))

        placed, cancels = self.succeeded("checkout"), self.succeeded("cancel")
        cancelled = {request["label"] for request, _ in cancels}
        same("one cancellation of each order succeeds", [request["label"] for request, existed in cancels if existed], list(cancelled))
        kept = [(request, ids) for request, ids in placed if request["label"] not in cancelled]
        same("orders", query(proxy, "SELECT label, customer_id, id, total FROM orders"),
             [(request["label"], *ids[:2], sum(price(p) * n for p, n in request["cart"])) for request, ids in kept])
        same("lines", query(proxy, "SELECT order_id, id, product_id, quantity FROM lines"),
             [(ids[1], line, *item) for request, ids in kept for line, item in zip(ids[2:], request["cart"], strict=True)])
        checkouts = collections.Counter(request["email"] for request, _ in placed)
        customers = {(request["email"], ids[0]) for request, ids in placed} | {(request["email"], told) for request, told in self.succeeded("register")}
        same("customers", query(proxy, "SELECT email, id, checkouts FROM customers"), [(email, told, checkouts[email]) for email, told in customers])
        views, sold = collections.Counter(request["product"] for request, _ in self.succeeded("view")), quantities(kept)
        same("products", query(proxy, "SELECT id, price, stock, views FROM products"), [(p, price(p), self.supply[p] - sold[p], views[p]) for p in PRODUCTS])
        c.check(all(sold[p] <= self.supply[p] for p in PRODUCTS), "nothing is oversold")
        c.check(all(1 <= count <= views[request["product"]] for request, count in self.succeeded("view")), "each view sees itself counted")
        ever = quantities(placed)
        refused = [(outcome["sold_out"], dict(request["cart"])) for request, outcome in self.entries if "sold_out" in outcome]
        c.check(all(ever[p] + cart[p] > self.supply[p] for p, cart in refused), "only products that ran short were sold out")


def quantities(orders: list[tuple[Message, Any]]) -> collections.Counter[int]:
    return collections.Counter(product for request, _ in orders for product, quantity in request["cart"] for _ in range(quantity))


class Program:
    """One process of a shop. Threads may share it, unless it is in Python."""

    def __init__(self, process: subprocess.Popen[str], ledger: Ledger) -> None:
        self.process, self.ledger = process, ledger
        self.ids, self.lock = itertools.count(1), threading.Lock()
        self.pending: dict[int, tuple[Message, queue.SimpleQueue[Message | None]]] = {}
        threading.Thread(target=self._read, daemon=True).start()

    def _read(self) -> None:
        try:
            for outcome in map(json.loads, self.process.stdout):
                self.pending[outcome["id"]][1].put(outcome)
        finally:
            for _, outcomes in list(self.pending.values()):
                outcomes.put(None)

    def _exchange(self, message: Message) -> Message:
        request, outcomes = self.pending[message["id"]]
        with self.lock:
            print(json.dumps(message), file=self.process.stdin, flush=True)
        try:
            outcome = outcomes.get(timeout=RUN_SECONDS)
        except queue.Empty:
            outcome = None
        if outcome is None:
            raise NodeError("the shop has exited or hangs: %s" % request)
        if "paused" not in outcome:
            self.ledger.entries.append((request, outcome))
        return outcome

    def request(self, action: str, retry: bool, pause: str = "", **arguments: Any) -> Message:
        request = {"id": next(self.ids), "action": action, "retry": retry, "pause": pause, **arguments}
        self.pending[request["id"]] = request, queue.SimpleQueue()
        return self._exchange(request)

    def resume(self, paused: Message) -> Message:
        if "paused" not in paused:
            raise NodeError("the checkout ended before its pause: %s" % paused)
        return self._exchange({"id": paused["id"], "resume": True})


@dataclasses.dataclass
class Shop:
    cluster: Cluster
    proxy: rqproxy.Proxy
    ledger: Ledger
    programs: list[Program]


def leader_in_use(cluster: Cluster, proxy: rqproxy.Proxy) -> Node:
    """The leader, once the proxy sends requests to it."""
    return wait_for("the proxy uses the leader", 30, lambda: proxy.current(cluster) is (leader := led(cluster)) and leader)


def set_mode(c: cases.Case, node: Node, transactions: str) -> None:
    response = ask(node, "PUT", named_form.base() + "/db/transactions", {"transactions": transactions})
    c.need(response.status == 200, "the setting is changed: %r" % response.body)


def started(c: cases.Case, transactions: str, flags: Sequence[str] = ()) -> tuple[Cluster, rqproxy.Proxy]:
    """Three nodes behind a proxy, and a database with this value of the setting `transactions`."""
    cluster = c.started(3, [*PATIENT, *flags])
    set_mode(c, cluster[0], transactions)
    proxy = rqproxy.started(c, cluster, "-probe-timeout", "10s")
    leader_in_use(cluster, proxy)
    return cluster, proxy


@contextlib.contextmanager
def opened(c: cases.Case, orm: Orm, transactions: str, *, processes: int, stock: int, flags: Sequence[str] = ()) -> Iterator[Shop]:
    """A running shop. Its data is checked at the end."""
    cluster, proxy = started(c, transactions, flags)
    execute(proxy, *SCHEMA, *(["INSERT INTO products(id, price, stock) VALUES(?, ?, ?)", p, price(p), stock] for p in PRODUCTS))
    folder = os.path.join(c.args.work, orm.name)
    command = prepare(orm, folder, guide_form.url(proxy))
    shop = Shop(cluster, proxy, Ledger(stock), [])
    with contextlib.ExitStack() as stack:
        for _ in range(processes):
            process = stack.enter_context(subprocess.Popen(command, cwd=folder, env=guide_form.environment(cluster[0]), stdin=subprocess.PIPE, stdout=subprocess.PIPE, text=True))
            stack.callback(process.kill)
            shop.programs.append(Program(process, shop.ledger))
        yield shop
    shop.ledger.check(c, proxy)


def main(doc: str, tests: list[Callable[[cases.Case], None]]) -> int:
    parser = cases.arguments(doc)
    parser.add_argument("--work", default=os.path.join(cases.ROOT, "build/orms"), help="where packages are kept")
    parser.add_argument("--seed", type=int, default=1)
    args = parser.parse_args()
    args.work = os.path.abspath(args.work)
    return cases.main(tests, cases.Case, args, languages.missing)
