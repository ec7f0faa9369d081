#!/usr/bin/env python3
"""Runs the examples of the README and of the guide's single-node pages, in order, on one node and its proxy.

Output must match the "# " lines of each block. The pages that need several machines are run by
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
import rqproxy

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

    def start_proxy(self, flags):
        """With exactly the page's flags, but under the harness, which stops it."""
        proxy = rqproxy.Proxy(self.node.binary, [], self.c.args.dir)
        self.addresses["localhost:4000"] = proxy.address()
        proxy.command = [proxy.binary, *self.localized(flags).split()]
        self.c.nodes.append(proxy)
        proxy.start()
        proxy.wait_ready()

    def run(self, code, interpreter=("bash", "-e", "-o", "pipefail")):
        if line := re.search(r"^rq-proxy (.*) &$", code, re.M):
            self.start_proxy(line[1])
            code = code.replace(line[0], "")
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


def readme(reader):
    for _, block in blocks("README.md"):
        reader.run_block(block)


def load_a_file(reader):
    for _, block in blocks("docs/guide/load-a-file.md"):
        if "mysql2sqlite" in block or "psql" in block:  # these need another database server
            continue
        outputs = reader.run_block(block)
        if ".sha3sum" in block:
            reader.c.check(outputs[-1] == outputs[-2], f"the checksums match: {outputs}")


def connect_from_a_program(reader):
    printed = None
    for language, block in blocks("docs/guide/connect-from-a-program.md"):
        if language == "python":
            printed = reader.run(block, (sys.executable,))
        elif not language:
            reader.c.check(printed == block.strip(), f"the program prints {printed!r}")
        elif " mirror " in block:  # would run until interrupted
            reader.run(block.replace(" mirror ", " mirror --once "))
            reader.c.check(reader.run("sqlite3 'file:app.db?mode=ro' 'SELECT stock FROM items'") == "10", "the mirror has the last write")
        else:
            reader.run_block(block)


def undo(reader):
    request = re.search(r'"raft_index":(\d+)', reader.run("""curl 'localhost:4000/databases/shop/db/execute?raft_index' -d '["DELETE FROM orders"]'"""))[1]
    for language, block in blocks("docs/guide/undo.md"):
        if language:
            reader.run(re.sub(r"undo \d+", f"undo {request} --yes", block))
    reader.c.check(reader.run("rqsql --database shop -list -noheader 'SELECT count(*) FROM orders'") == str(ORDERS), "undo restores the deleted rows")


def restore_a_dropped_table(reader):
    page = (ROOT / "docs/guide/backup-and-restore.md").read_text()
    content = 'rqsql --database shop -list "SELECT sql FROM sqlite_schema WHERE tbl_name = \'orders\' ORDER BY 1; SELECT * FROM orders"'
    reader.run("""rqsql --database shop 'CREATE UNIQUE INDEX prices ON orders(price, id);
                      CREATE TRIGGER doubles AFTER INSERT ON orders BEGIN UPDATE orders SET price = 2 * price WHERE id = new.id; END'
                  rqctl --database shop backup old.db""")
    before = reader.run(content)
    reader.run("rqsql --database shop 'DROP TABLE orders'")
    reader.run(re.search(r'^    sqlite3 old.db ".dump orders" .*\n.*', page, re.M)[0])
    reader.c.check(reader.run(content) == before and "TRIGGER" in before, "the table has its rows, its index and its trigger again")


def ten_limits(reader):
    for _, block in blocks("docs/guide/ten-limits.md"):
        reader.run_block(block)
    reader.c.check(reader.run("rqsql --database shop -list -noheader 'SELECT min(id) FROM t'") == "30001", "the loop deletes every batch")


def databases(reader):
    reader.c.check(reader.run("rqsql .tables").split() == ["pets"], "the guide leaves the default database alone")
    reader.run("rqctl database drop shop --yes")
    for _, block in blocks("docs/databases.md"):
        reader.run(block)
    columns = [reader.run(f"rqsql --database {name} -list 'PRAGMA table_info(orders)'").count("price") for name in ("shop", "rehearsal")]
    reader.c.check(columns == [0, 1], f"the migration changes only the fork: {columns}")


def the_pages_in_order(c):
    node = c.node("n1")
    node.wait_ready()
    reader = Reader(c, node)
    write_inputs(reader.directory)
    for page in (readme, connect_from_a_program, load_a_file, undo, restore_a_dropped_table, ten_limits, databases):
        page(reader)


if __name__ == "__main__":
    sys.exit(cases.main([the_pages_in_order], cases.Case, cases.arguments(__doc__).parse_args()))
