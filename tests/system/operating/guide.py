#!/usr/bin/env python3
"""Runs the examples of the README on an open node, and those of the topic pages with a token and a proxy.

Output must match the "# " lines of each block. The guide itself is run by
tutorial.py and tests/systemd.
"""

import os
import re
import sqlite3
import subprocess
import sys
from contextlib import closing
from pathlib import Path

sys.path.insert(0, os.path.join(os.path.dirname(os.path.abspath(__file__)), ".."))
import cases
from access import harness
from tenants.exhaust import new_proxy

ROOT = Path(cases.HERE).parents[1]
TIMEOUT_S = 120
ORDERS = 2500


def blocks(page):
    """The fenced blocks of a page, as (language, text)."""
    return re.findall(r"^```(\w*)\n(.*?)^```$", (ROOT / page).read_text(encoding="utf-8"), re.M | re.S)


def write_inputs(directory):
    """Creates the files that the pages expect the reader to have."""
    with closing(sqlite3.connect(directory / "shop.db")) as db, db:
        db.execute("CREATE TABLE orders(id INTEGER PRIMARY KEY, price REAL)")
        db.executemany("INSERT INTO orders(price) VALUES(?)", [(n / 4,) for n in range(ORDERS)])
    with closing(sqlite3.connect(directory / "blog.db")) as db:
        db.executescript("CREATE TABLE posts(title TEXT); INSERT INTO posts VALUES('a'), ('b'), ('c')")
    (directory / "products.csv").write_text("id,name,price\n1,pen,1.5\n2,ink,4.25\n3,pad,2.75\n")
    (directory / "rows.csv").write_text("id,v\n" + "".join(f"{n},{n}\n" for n in range(1, 200001)))


class Reader:
    """Types the examples in one directory, with the test node's address."""

    def __init__(self, c, node):
        self.c, self.node, self.address = c, node, node.address()
        self.addresses = {"localhost:4001": self.address, "127.0.0.1:4001": self.address}
        self.directory = Path(node.work_dir) / "reader"
        self.directory.mkdir()
        (self.directory / ".curlrc").write_text("no-progress-meter\n")
        self.env = {**os.environ, "RQLITE_HOST": f"http://{self.address}", "no_proxy": "*", "CURL_HOME": str(self.directory),
                    "PATH": os.path.dirname(node.binary) + os.pathsep + os.environ["PATH"]}
        self.transaction = "NAME"

    def localized(self, text):
        return re.sub("|".join(self.addresses), lambda found: self.addresses[found[0]], text)

    def run(self, code, interpreter=("bash", "-e", "-o", "pipefail")):
        done = subprocess.run([*interpreter, "-c", self.localized(code)], cwd=self.directory, env=self.env,
                              stdin=subprocess.DEVNULL, stdout=subprocess.PIPE, stderr=subprocess.STDOUT, text=True, timeout=TIMEOUT_S, check=False)
        self.c.need(done.returncode == 0, f"{code} exits with {done.returncode}: {done.stdout}")
        return done.stdout.strip()

    def run_block(self, block):
        """Runs each command and compares its output with the comment after it. Returns the outputs."""
        outputs = []
        for command, shown in re.findall(r"^((?:[^#\n].*\n)+)((?:# .*\n)*)", block, re.M):
            output = self.run(command.replace("/tx/NAME", f"/tx/{self.transaction}"))
            outputs.append(output)
            if begun := re.search(r'"transaction":"([^"]+)"', output):
                self.transaction = begun[1]
            pattern = re.escape(re.sub(r"^# ", "", self.localized(shown), flags=re.M).strip()).replace("NAME", re.escape(self.transaction))
            pattern = re.sub(r"[0-9a-f]{56}", "[0-9a-f]{56}", pattern)  # a checksum of the reader's own data
            pattern = re.sub(r'(?<="index":)[0-9]+', "[0-9]+", pattern)
            self.c.check(re.fullmatch(pattern, output), f"{command} prints {output!r}, but the page shows {shown!r}")
        return outputs


def administrator(c):
    """Starts a node with access control, and its proxy. Returns the administrator's Caller and Reader."""
    admin = harness.started(c)
    proxy = new_proxy(c, admin, None)
    reader = Reader(c, admin.node)
    reader.addresses["localhost:4000"] = proxy.address()
    reader.env.update(RQLITE_HOST=f"http://{harness.ADMIN}@{proxy.address()}", RQSQL_PASSWORD=harness.ADMIN_PASSWORD)
    return admin, reader


def is_for_customers(block):
    """Whether this example of docs/databases.md is left to tenants/guide.py."""
    return "shop-" in block or "database usage" in block


def readme(c):
    node = c.node("n1")
    node.wait_ready()
    reader = Reader(c, node)
    for _, block in blocks("README.md"):
        reader.run_block(block)


def load_a_file(reader):
    for _, block in blocks("docs/import-export.md"):
        if "mysql2sqlite" in block or "psql" in block:  # these need another database server
            continue
        outputs = reader.run_block(block)
        if ".sha3sum" in block:
            reader.c.check(outputs[-1] == outputs[-2], f"the checksums match: {outputs}")


def http_api(reader):
    for _, block in blocks("docs/http-api.md"):
        reader.run_block(block)


def mirror(reader):
    (_, command), (_, program), *_ = blocks("docs/read-locally.md")
    reader.run(command.replace(" mirror ", " mirror --once "))  # would run until interrupted
    stock = reader.run(program + "print(*db.execute('SELECT stock FROM items'))", (sys.executable,))
    reader.c.check(stock == "(10,) (1,)", f"the mirror has the last write: {stock}")


def concurrent_transactions(reader):
    reader.run(dict(blocks("docs/transactions.md"))["sh"])


def undo(reader):
    response = reader.run("""curl -u "shop:$DATABASE_TOKEN" 'localhost:4000/databases/shop/db/execute?raft_index' -d '["DELETE FROM orders"]'""")
    request = re.search(r'"raft_index":(\d+)', response)[1]
    for language, block in blocks("docs/undo.md"):
        if language:
            reader.run(re.sub(r"undo \d+", f"undo {request} --yes", block))
    reader.c.check(reader.run("rqsql --database shop -list -noheader 'SELECT count(*) FROM orders'") == str(ORDERS), "undo restores the deleted rows")


def restore_a_dropped_table(reader):
    page = (ROOT / "docs/backup.md").read_text()
    content = 'rqsql --database shop -list "SELECT sql FROM sqlite_schema WHERE tbl_name = \'orders\' ORDER BY 1; SELECT * FROM orders"'
    reader.run("""rqsql --database shop 'CREATE UNIQUE INDEX prices ON orders(price, id);
                      CREATE TRIGGER doubles AFTER INSERT ON orders BEGIN UPDATE orders SET price = 2 * price WHERE id = new.id; END'
                  rqctl --database shop backup old.db""")
    before = reader.run(content)
    reader.run("rqsql --database shop 'DROP TABLE orders'")
    reader.run(re.search(r'^    sqlite3 old.db ".dump orders" .*\n.*', page, re.M)[0])
    reader.c.check(reader.run(content) == before and "TRIGGER" in before, "the table has its rows, its index and its trigger again")


def common_limits(reader):
    for _, block in blocks("docs/troubleshooting.md"):
        reader.run_block(block)
    reader.c.check(reader.run("rqsql --database shop -list -noheader 'SELECT min(id) FROM t'") == "30001", "the loop deletes every batch")


def databases(reader):
    reader.c.check(reader.run("rqsql .tables") == "", "the manual leaves the default database alone")
    for _, block in blocks("docs/databases.md"):
        if not is_for_customers(block):
            reader.run(block)
    columns = [reader.run(f"rqsql --database {name} -list 'PRAGMA table_info(posts)'").count("author") for name in ("blog", "rehearsal")]
    reader.c.check(columns == [0, 1], f"the migration changes only the fork: {columns}")


def the_pages_in_order(c):
    _, reader = administrator(c)
    reader.env["DATABASE_TOKEN"] = reader.run("rqctl database create shop --owner shop 2>/dev/null | tail -1")
    write_inputs(reader.directory)
    for page in (http_api, mirror, load_a_file, undo, restore_a_dropped_table, common_limits, concurrent_transactions, databases):
        page(reader)


if __name__ == "__main__":
    sys.exit(cases.main([readme, the_pages_in_order], cases.Case, cases.arguments(__doc__).parse_args()))
