"""The schema, the scripts in pgbench's language, and the default cases of delays.py."""

from typing import NamedTuple

ACCOUNTS, TELLERS, BRANCHES, PRODUCTS = 100000, 100, 10, 10000
SHOP_PRODUCTS, SHOP_LINES = 5000, 4
THINK = "\\set think random(200_US, 800_US)\n"  # an ORM's time between two statements; slow motion scales each N_US


def schema(generated_key: str, without_rowid: str) -> list[str]:
    def fill(table: str, count: int, columns: str) -> str:
        return ("INSERT INTO %s WITH RECURSIVE n(i) AS (SELECT 1 UNION ALL SELECT i + 1 FROM n WHERE i < %d) "
                "SELECT i, %s FROM n" % (table, count, columns))
    balance = "0, '%s'" % (" " * 84)
    return ["CREATE TABLE branches(bid INTEGER PRIMARY KEY, bbalance BIGINT, filler TEXT)",
            "CREATE TABLE tellers(tid INTEGER PRIMARY KEY, tbalance BIGINT, filler TEXT)",
            "CREATE TABLE accounts(aid INTEGER PRIMARY KEY, abalance BIGINT, filler TEXT)",
            "CREATE TABLE history(tid INTEGER, bid INTEGER, aid INTEGER, delta INTEGER, mtime TIMESTAMP)",
            "CREATE TABLE transfers(id %s, a INTEGER, b INTEGER)" % generated_key,
            "CREATE TABLE keyed_transfers(id BIGINT PRIMARY KEY, a INTEGER, b INTEGER) %s" % without_rowid,
            "CREATE TABLE products(id INTEGER PRIMARY KEY, price INTEGER, stock BIGINT)",
            "CREATE TABLE orders(id %s, customer INTEGER)" % generated_key,
            "CREATE TABLE lines(id %s, order_id BIGINT, product INTEGER)" % generated_key,
            "CREATE TABLE shop_products(id INTEGER PRIMARY KEY, price INTEGER, stock BIGINT)",
            "CREATE TABLE shop_orders(id %s, line_count INTEGER)" % generated_key,
            "CREATE TABLE shop_lines(id %s, order_id BIGINT, product INTEGER)" % generated_key,
            fill("shop_products", SHOP_PRODUCTS, "100, 0"),
            fill("branches", BRANCHES, balance), fill("tellers", TELLERS, balance),
            fill("accounts", ACCOUNTS, balance), fill("products", PRODUCTS, "100, 0")]


# Each of these is zero after any number of complete transactions.
INVARIANTS = """SELECT
    (SELECT sum(abalance) FROM accounts) - (SELECT coalesce(sum(delta), 0) FROM history),
    (SELECT sum(bbalance) FROM branches) - (SELECT coalesce(sum(delta), 0) FROM history),
    (SELECT sum(stock) FROM products) + (SELECT count(*) FROM orders),
    (SELECT count(*) FROM lines JOIN orders ON orders.id = order_id) - 2 * (SELECT count(*) FROM orders),
    (SELECT count(*) FROM shop_products LEFT JOIN (SELECT product, count(*) AS n FROM shop_lines GROUP BY product) AS sold
        ON product = id WHERE stock + coalesce(n, 0) <> 0),
    (SELECT count(*) FROM shop_orders LEFT JOIN (SELECT order_id, count(*) AS n FROM shop_lines GROUP BY order_id) AS found
        ON order_id = id WHERE line_count <> coalesce(n, 0))"""

INSERT = "INSERT INTO transfers(a, b) VALUES(:a, :b);\n"
TWO_ACCOUNTS = "\\set a random(1, %d)\n\\set b random(1, %d)\n" % (ACCOUNTS, ACCOUNTS)
TRANSFER = TWO_ACCOUNTS + """\\set key random(1, 4000000000000000000)
BEGIN;
SELECT abalance FROM accounts WHERE aid = :a;
UPDATE accounts SET abalance = abalance - 1 WHERE aid = :a;
UPDATE accounts SET abalance = abalance + 1 WHERE aid = :b;
%sCOMMIT;
"""
ORDER = THINK + """\\set p random(1, %d)
\\set q random(1, %d)
BEGIN;
SELECT id, price, stock FROM products WHERE id = :p;
\\sleep :think us
INSERT INTO orders(customer) VALUES(:q) RETURNING id \\gset
\\sleep :think us
INSERT INTO lines(order_id, product) VALUES(:id, :p), (:id, :q);
\\sleep :think us
UPDATE products SET stock = stock - 1 WHERE id = :p;
\\sleep :think us
COMMIT;
""" % (PRODUCTS, PRODUCTS)
TPCB = """\\set aid random(1, %d)
\\set tid random(1, %d)
\\set bid random(1, %d)
\\set delta random(-5000, 5000)
BEGIN;
UPDATE accounts SET abalance = abalance + :delta WHERE aid = :aid;
SELECT abalance FROM accounts WHERE aid = :aid;
UPDATE tellers SET tbalance = tbalance + :delta WHERE tid = :tid;
UPDATE branches SET bbalance = bbalance + :delta WHERE bid = :bid;
INSERT INTO history VALUES(:tid, :bid, :aid, :delta, CURRENT_TIMESTAMP);
COMMIT;
""" % (ACCOUNTS, TELLERS, BRANCHES)
UPDATE = """\\set p random(1, %d)
\\set price random(1, 1000)
BEGIN;
UPDATE products SET price = :price WHERE id = :p;
COMMIT;
""" % PRODUCTS
SECOND_LINE = ";\n\\sleep :think us\nINSERT INTO lines(order_id, product) VALUES(:id, :q);"
CHECKOUT = THINK + """\\set lines random(1, {most})
\\set shift random(1, {most})
\\set pause random({pause_us}_US, {pause_us}_US)
BEGIN;
INSERT INTO shop_orders(line_count) VALUES(:lines) RETURNING id \\gset
\\sleep :think us
{lines}COMMIT;
"""
CHECKOUT_LINE = """\\set p{i} random({low}, {high})
\\if (:shift + {i}) % {most} < :lines
SELECT id, price, stock FROM shop_products WHERE id = :p{i};
\\sleep :think us
\\sleep :pause us
UPDATE shop_products SET stock = stock - 1 WHERE id = :p{i};
\\sleep :think us
INSERT INTO shop_lines(order_id, product) VALUES(:id, :p{i});
\\sleep :think us
\\endif
"""


def checkout(products: int, pause_us: int) -> str:
    """Each line takes its product from another quarter of the ids, in ascending order, so that PostgreSQL never
    deadlocks. :shift chooses the quarters, which makes all products equally popular."""
    size = products // SHOP_LINES
    lines = (CHECKOUT_LINE.format(i=i, low=i * size + 1, high=(i + 1) * size, most=SHOP_LINES) for i in range(SHOP_LINES))
    return CHECKOUT.format(most=SHOP_LINES, pause_us=pause_us, lines="".join(lines))


class Workload(NamedTuple):
    script: str
    table: str = ""          # each run of the script adds `rows` rows to it
    rows: int = 1
    immediate: bool = False  # rq gets BEGIN IMMEDIATE


WORKLOADS = {
    "select": Workload(TWO_ACCOUNTS + "SELECT abalance FROM accounts WHERE aid = :a;\n"),
    "insert": Workload(TWO_ACCOUNTS + INSERT, "transfers"),
    "update": Workload(UPDATE),
    "transfer": Workload(TRANSFER % INSERT, "transfers"),
    "transfer-keyed": Workload(TRANSFER % "INSERT INTO keyed_transfers VALUES(:key, :a, :b);\n", "keyed_transfers"),
    "mixed": Workload(TRANSFER % INSERT + INSERT, "transfers", rows=2),
    "order": Workload(ORDER, "orders"),
    "order-immediate": Workload(ORDER, "orders", immediate=True),
    "order-by-row": Workload(ORDER.replace(", (:id, :q);", SECOND_LINE), "orders"),
    "order-hot": Workload(ORDER.replace("p random(1, %d)" % PRODUCTS, "p random(1, 10)"), "orders", immediate=True),
    "tpcb": Workload(TPCB, "history"),
    "shop": Workload(checkout(200, 0), "shop_orders", immediate=True),
    "shop-slow": Workload(checkout(200, 30000), "shop_orders", immediate=True),
    "shop-large": Workload(checkout(SHOP_PRODUCTS, 0), "shop_orders", immediate=True),
    "shop-large-slow": Workload(checkout(SHOP_PRODUCTS, 30000), "shop_orders", immediate=True),
}
ROUTES = "leader", "follower", "spread", "proxy"

# WORKLOAD:CLIENTS:ROUTE
CASES = """select:1:leader select:1:follower insert:1:leader insert:1:follower insert:16:leader
           update:1:leader update:16:leader transfer:1:leader transfer:1:follower transfer:16:leader transfer:16:proxy
           transfer:16:spread transfer-keyed:16:leader mixed:16:leader order:16:leader order-immediate:16:leader
           order-hot:16:leader tpcb:16:leader""".split()
