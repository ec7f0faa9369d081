"""What an edit on the console's page Data must never do: be written twice, meet another row or column, or lose a type, a digit
or a byte. console.py runs these cases."""

import contextlib
import os
import random
import sqlite3
import struct

from cluster_nodes import ask, document, execute, query
from web_console.console_page import console_below, console_of
from web_console.console_rows import PAGES, Rows
from selenium.webdriver.common.keys import Keys
from selenium.webdriver.support.select import Select

# How many rows of a table the console's own conditions find as they were read.
FOUND_AGAIN = """
const [root, name, done] = arguments;
(async () => {
  const { readPage, readChanged, FIRST } = await import(root + "data/query.js"), { readCatalog, tableNamed } = await import(root + "schema/catalog.js");
  await readCatalog();
  const table = tableNamed(name), { rows } = await readPage(table, { filters: [], sort: "", down: false }, FIRST, new AbortController().signal);
  return (await readChanged(rows.map((row) => ({ table, row })))).filter((now) => now === undefined).length;
})().then(done, (error) => done(String(error)));
"""


def lost_answers(c):
    node = c.node("n1")
    node.wait_ready()
    execute(node, "CREATE TABLE t(id INTEGER PRIMARY KEY, a)", "INSERT INTO t VALUES(1, 'one')")
    console, proxy = console_below(c, node, "/rq")
    b, view = console.browser, Rows(console)
    view.open("t")
    b.press(".tools button", "Add row")
    view.type(0, 1, "new")
    proxy.loses = 1
    view.commit()
    b.one(".message", "outcome of the commit is unknown")
    # One more change would make it another request, with the new row in it again.
    b.press(".tools button", "Add row")
    view.pick(1, 1)
    b.keys(Keys.DELETE)
    c.check("1 change sent, outcome unknown" in b.text(".pending"), "nothing is changed meanwhile: %s" % b.text(".pending"))
    view.commit()
    b.one(".message", "1 change committed")
    c.check(query(node, "SELECT a FROM t ORDER BY id") == [("one",), ("new",)], "it was written once")

    # The node keeps no long answer.
    execute(node, "INSERT INTO t(a) WITH RECURSIVE n(i) AS (SELECT 1 UNION ALL SELECT i + 1 FROM n WHERE i < 198) SELECT i FROM n")
    b.press(".tools button", "Reload")
    b.one(".pager", "of 200")
    for copies in (200, 600):
        view.pick_all()
        b.press(".tools button", "Duplicate row")
        b.one(".pending", "%d changes" % copies)
    proxy.loses = 1
    view.commit()
    b.one(".message", "outcome of the commit is unknown")
    view.commit()
    b.one(".message", "too large to keep")
    c.check(query(node, "SELECT count(*) FROM t") == [(800,)] and not b.text(".pending"), "many rows were written once, and can't be sent again")


def tables_made_for_a_load(c):
    """The console drops the table that it has created only if nothing was loaded for certain."""
    node = c.node("n1")
    node.wait_ready()
    console, proxy = console_below(c, node, "/rq")
    b = console.browser
    console.page("Load & backup")

    def load(table, last_line, loses):
        path = os.path.join(node.work_dir, table + ".csv")
        with open(path, "w", encoding="utf-8") as f:
            f.write("code,%s\n%s%s" % (table, "7,1\n" * 200000 if last_line else "7,1\n", last_line))
        b.nth("#load-file").send_keys(path)
        b.one(".first-rows", table)
        Select(b.one(".first-rows select")).select_by_value("TEXT")
        b.one(".first-rows td.text", "7")
        proxy.loses = loses
        b.press(".choice button", "Load")

    load("kept", "", 1)
    b.one(".progress", "Bad Gateway")
    load("refused", "1,2,3\n", 0)
    b.one(".progress", "line 200002")
    b.wait("only the refused load's table is dropped", lambda: query(node, "SELECT name FROM sqlite_schema") == [("kept",)])
    c.check(query(node, "SELECT * FROM kept") == [("7", 1)], "the load whose response was lost")

    path = os.path.join(node.work_dir, "keys.db")
    with contextlib.closing(sqlite3.connect(path)) as db:
        db.executescript("CREATE TABLE child(parent REFERENCES parent)")
    for is_enforced in (True, False):
        document(ask(node, "PUT" if is_enforced else "DELETE", "/db/foreign-keys"))
        b.js("document.querySelector('#load-file').value = ''")    # as a click does, so that the same file can be chosen again
        b.nth("#load-file").send_keys(path)
        b.wait("the last load's outcome is gone", lambda: not b.nth(".progress").is_displayed())
        b.one(".choice", "keys.db")
        b.press(".choice button", "Load")
        b.one("dialog", "-wal file")
        b.press("dialog button", "Replace")
        b.one(".progress", "a foreign key cannot work" if is_enforced else "Loaded")


def exact_values(c):
    node = c.node("n1")
    node.wait_ready()
    lots = random.Random(44)
    reals = [r for r in (struct.unpack("d", lots.randbytes(8))[0] for _ in range(1500)) if abs(r) < float("inf")][:1000] + [lots.random() * 10 ** lots.randint(-5, 20) for _ in range(1000)]
    execute(node, "CREATE TABLE reals(%s)" % ", ".join("r%d" % i for i in range(10)), *[["INSERT INTO reals VALUES(%s)" % ",".join("?" * 10), *reals[i:i + 10]] for i in range(0, 2000, 10)],
            "CREATE TABLE bytes(k TEXT PRIMARY KEY, v) WITHOUT ROWID",
            "INSERT INTO bytes WITH RECURSIVE n(i) AS (SELECT 0 UNION ALL SELECT i + 1 FROM n WHERE i < 499) SELECT CAST(unhex(printf('ff%02x%02x', 128 + i / 50, 128 + i % 50)) AS TEXT), i FROM n",
            "CREATE TABLE t(id INTEGER PRIMARY KEY, a, b TEXT, n INTEGER)",
            "INSERT INTO t VALUES(1, NULL, 'NULL', 1), (2, 'x', 'y', 2), (3, CAST(x'41ff' AS TEXT), 'one' || char(13, 10) || 'two', 3), (4, 4, hex(zeroblob(9000)), 4)")
    console = console_of(c, node)
    b, view = console.browser, Rows(console)
    root = b.js("document.querySelector('script').src").replace("main.js", "")
    found = b.driver.execute_async_script(FOUND_AGAIN, root, "reals")
    c.check(found == 200, "every bit of a REAL comes back: %s of 200 rows" % found)

    # Keys that aren't UTF-8 look alike, and are told apart.
    found = b.driver.execute_async_script(PAGES, root, "bytes", "", False)
    c.check([len(keys) for keys in found] == [500, 500], "pages of such keys: %.100s" % str(found))
    view.open("bytes")
    view.type(2, 1, "third")

    view.open("t")
    view.pick(0, 1)
    b.keys(Keys.SHIFT, Keys.RIGHT)
    b.keys(Keys.CONTROL, "c")
    view.pick(1, 1)
    b.keys(Keys.CONTROL, "v")
    view.pick(3, 2)
    b.keys(Keys.CONTROL, "c")
    b.one(".message", "Nothing was copied")
    view.type(0, 3, "9223372036854775808")
    c.check(b.all(".edit [aria-invalid]"), "an integer beyond 64 bits isn't rounded")
    b.keys(Keys.ESCAPE)
    view.pick(3, 1)
    b.keys(Keys.ENTER)
    b.keys(Keys.ALT, Keys.DOWN)
    b.keys(Keys.ALT, Keys.DOWN)
    b.keys("007\n")
    view.pick(2, 2)
    b.keys(Keys.ENTER)
    b.one(".panel textarea").send_keys(Keys.CONTROL, Keys.END)
    b.keys("\n3")
    b.press(".panel button", "Apply")
    b.press(".tools button", "Duplicate row")
    b.one(".pending", "5 changes")
    view.commit()
    b.one(".message", "5 changes committed")
    found = query(node, "SELECT typeof(a), hex(a), b FROM t WHERE id IN (2, 3, 5) ORDER BY id")
    c.check(found == [("null", "", "NULL"), *[("text", "41FF", "one\r\ntwo\r\n3")] * 2], "pasted, edited and copied: %s" % found)
    c.check(query(node, "SELECT a FROM t WHERE id = 4") == [("007",)], "a type that was chosen stays")
    c.check(query(node, "SELECT hex(k) FROM bytes WHERE v = 'third'") == [("FF8082",)], "the row that was meant")


def the_right_cell(c):
    node = c.node("n1")
    node.wait_ready()
    execute(node, "CREATE TABLE t(id INTEGER PRIMARY KEY, a, b, c)", "INSERT INTO t VALUES(1, 'a', 'b', 'c')",
            "CREATE TABLE twins(a, b, c)", "INSERT INTO twins VALUES(1, 2, 3), (1, 2, 3)",
            "CREATE TABLE r(code TEXT UNIQUE ON CONFLICT REPLACE)", "INSERT INTO r VALUES('x'), ('y')",
            "CREATE TABLE long(id INTEGER PRIMARY KEY, v)", "INSERT INTO long VALUES(1, 'one' || hex(zeroblob(9000))), (2, 'two' || hex(zeroblob(9000)))",
            "CREATE VIEW seen AS SELECT * FROM long", 'CREATE TABLE "Ä"(large)', 'CREATE TABLE "ä"(small)')
    console = console_of(c, node)
    b, view = console.browser, Rows(console)

    # Columns move while changes are gathered.
    view.open("t")
    b.press(".tools button", "Add row")
    view.type(0, 2, "for b")
    execute(node, "ALTER TABLE t DROP COLUMN a")
    b.press(".tools button", "Reload")
    b.wait("the value stays in its column", lambda: console.rows()[:1] == [["auto", "for b", "NULL"]])
    view.type(0, 2, "for c")
    view.type(1, 1, "taken back")
    b.keys(Keys.CONTROL, "z")
    view.commit()
    b.one(".message", "1 change committed")
    c.check(query(node, "SELECT b, c FROM t") == [("b", "c"), ("for b", "for c")], "the columns that were meant")

    # Columns that are hidden and moved, in rows that only their rowid tells apart.
    view.open("twins")
    b.press(".tools button", "Columns")
    b.press("dialog li[data-name=a] input")
    b.press("dialog [aria-label='Move c up']")
    b.press("dialog button", "Apply")
    b.wait("c before b", lambda: console.rows() == [["3", "2"]] * 2)
    view.type(1, 0, "30")
    view.commit()
    b.one(".message", "1 change committed")
    c.check(query(node, "SELECT * FROM twins") == [(1, 2, 3), (1, 2, 30)], "one of two equal rows")

    view.open("r")
    view.type(0, 0, "y")
    view.commit()
    b.one(".message", "UNIQUE constraint failed")
    c.check(query(node, "SELECT count(*) FROM r") == [(2,)], "no other row is replaced")
    b.press(".pending button", "Discard")

    # A long value that somebody has changed, without a change of its size.
    view.open("long")
    view.pick(1, 1)
    b.keys(Keys.ENTER)
    b.one(".panel textarea").send_keys("mine")
    b.press(".panel button", "Apply")
    execute(node, "UPDATE long SET v = replace(v, 'two', 'TWO')")
    view.commit()
    b.one("dialog", "Conflict")
    b.press("dialog button", "Keep theirs")
    b.one(".message", "Nothing was committed")

    # A long value can't be replaced unseen, and its row isn't deleted if the part that was seen has changed.
    view.open("r")      # closes the panel, which loads each value that the cursor meets
    view.open("long")
    view.pick(0, 1)
    b.keys(Keys.DELETE)
    b.one(".message", "Nothing was changed: a selected value is truncated")
    b.press(".tools button", "Delete row")
    execute(node, "UPDATE long SET v = replace(v, 'one', 'ONE')")
    view.commit()
    b.one("dialog", "Conflict")
    b.press("dialog button", "Keep theirs")
    b.one(".message", "Nothing was committed")
    view.pick(0, 1)
    b.keys(Keys.SPACE)
    b.one(".panel pre", "ONE")
    view.pick(0, 1)
    b.keys(Keys.DELETE)
    view.commit()
    b.one(".message", "1 change committed")
    c.check(query(node, "SELECT v FROM long WHERE id = 1") == [(None,)], "a long value that was loaded can be replaced")
    view.open("seen")
    view.pick(1, 1)
    b.keys(Keys.SPACE)
    c.check(b.one(".panel pre").text.startswith("TWO"), "a view's long value is that of its own row")

    b.js("(location.hash = 'schema/ä')")
    c.check("small" in b.one(".detail tbody").text, "ä isn't Ä: %s" % b.text(".detail"))


def failed_commits(c):
    node = c.node("n1", "-fk")
    node.wait_ready()
    execute(node, "CREATE TABLE parent(id INTEGER PRIMARY KEY)", "INSERT INTO parent VALUES(1)",
            """CREATE TABLE t(id INTEGER PRIMARY KEY, "a, b" TEXT UNIQUE NOT NULL, n INTEGER CHECK(n > 0), note, parent REFERENCES parent,
                              late REFERENCES parent DEFERRABLE INITIALLY DEFERRED)""", "INSERT INTO t VALUES(1, 'a', 1, '', 1, 1), (2, 'b', 1, '', 1, 1)")
    view = Rows(console_of(c, node))
    b = view.browser

    def marked():
        return b.js("[...document.querySelectorAll('.grid [aria-invalid]')].map((e) => [+e.dataset.row, +e.dataset.column])")

    view.open("t")
    view.type(0, 3, "valid")
    view.type(1, 3, "valid")
    for column, wrong, right, error in ((1, "a", "b", "UNIQUE"), (2, "0", "1", "CHECK"), (4, "9", "1", "FOREIGN KEY"), (5, "9", "1", "may have caused it")):
        view.type(1, column, wrong)
        view.pick(0, 0)
        view.commit()
        b.one(".message", error)
        c.check(marked() == [[1, column]] and b.all(".active[aria-invalid][title*=failed]"), "%s: marked are %s" % (error, marked()))
        view.type(1, column, right)
        c.check(marked() == [], "an edit clears the mark")

    # The cell is in another table, and was never edited.
    b.press(".tools button", "Add row")
    c.check(view.cell(0, 1).text == "Required", "a column without a default: %s" % view.cell(0, 1).text)
    view.open("parent")
    view.commit()
    b.press(".message a", "Show the row")
    b.wait("the required cell", lambda: marked() == [[0, 1]])
    view.type(0, 1, "c")
    view.commit()
    b.one(".message", "3 changes committed")
