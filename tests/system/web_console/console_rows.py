"""The console's page Data in a real Chromium: pages of rows in every order, filters, foreign keys, long values, changes that are
written together, and what happens when somebody else was quicker. console.py runs these cases."""

from cluster_nodes import execute, query
from web_console.console_page import MARKUP, console_of
from selenium.webdriver.common.keys import Keys
from selenium.webdriver.support.ui import Select

# Reads all pages of a table to the end, and back to the beginning. Returns the keys both ways.
PAGES = """
const [root, name, sort, down, done] = arguments;
async function keys(backward) {
  const { readPage } = await import(root + "data/query.js"), { readCatalog, tableNamed } = await import(root + "schema/catalog.js"), all = [];
  await readCatalog();
  for (let row = null; ;) {
    const page = await readPage(tableNamed(name), { filters: [], sort, down }, { row, backward, skip: 0 }, new AbortController().signal);
    const found = page.rows.map((r) => r.key.map((cell) => cell.value).join());
    if (backward) all.unshift(...found);
    else all.push(...found);
    if (!page.hasMore) return all;
    row = backward ? page.rows[0] : page.rows.at(-1);
  }
}
Promise.all([keys(false), keys(true)]).then(done, (error) => done(String(error)));
"""
# Of every type, many of them equal; the texts are a comparison's worst.
VALUES = """CASE i % 9 WHEN 0 THEN NULL WHEN 1 THEN i % 4 WHEN 2 THEN i / 7.0 WHEN 3 THEN 'text' WHEN 4 THEN '''; --' || i % 3 WHEN 5 THEN x'00ff'
            WHEN 6 THEN 9007199254740993 + i % 2 WHEN 7 THEN '' ELSE -1e300 * i END"""


class Rows:
    """The rows on the page Data."""

    def __init__(self, console):
        self.console, self.browser = console, console.browser

    def open(self, table):
        self.browser.js("(location.hash = 'data/' + encodeURIComponent(arguments[0]))", table)
        self.browser.one(".sheet h2", table)
        self.settled()

    def settled(self):
        """The page is read, and what it costs is known."""
        self.browser.wait("a page of rows", lambda: self.browser.js("document.querySelector('.pager span')?.textContent.match(/rows?$|of|^\\d/i) && !!document.querySelector('.grid .cell')"))

    def cell(self, row, column):
        return self.browser.one(".grid [data-row='%d'][data-column='%d']" % (row, column))

    def pick(self, row, column):
        self.browser.wait("a click", lambda: self.cell(row, column).click() is None)

    def pick_all(self):
        self.browser.js("document.querySelector('.grid').focus()")
        self.browser.keys(Keys.CONTROL, "a")

    def type(self, row, column, text):
        """Over what is in the cell."""
        self.pick(row, column)
        self.browser.keys(Keys.ENTER)
        field = self.browser.one(".edit input")
        self.browser.keys(Keys.CONTROL, "a")
        field.send_keys(text or Keys.DELETE)
        self.browser.keys(Keys.ENTER)

    def commit(self):
        """Returns the SQL that was shown."""
        b = self.browser
        b.press(".pending button", "Commit")
        sql = b.one("dialog pre").text
        b.press("dialog button", "Commit")
        return sql


def pages_of_rows(c):
    node = c.node("n1")
    node.wait_ready()
    rows = "WITH RECURSIVE n(i) AS (SELECT 1 UNION ALL SELECT i + 1 FROM n WHERE i < 900) SELECT"
    execute(node, "CREATE TABLE a(id INTEGER PRIMARY KEY, v, w TEXT COLLATE NOCASE)", "INSERT INTO a %s i * 3, %s, char(65 + i %% 2 * 32) FROM n" % (rows, VALUES),
            "CREATE TABLE b(x, y TEXT, v, PRIMARY KEY(x, y)) WITHOUT ROWID", "INSERT INTO b %s i %% 7, 'y' || i, %s FROM n" % (rows, VALUES),
            "CREATE TABLE c(rowid TEXT, v)", "INSERT INTO c %s 'r', %s FROM n" % (rows, VALUES), "CREATE INDEX a_w ON a(w)",
            "CREATE VIEW d AS SELECT * FROM a", "CREATE TABLE gone(a)", "CREATE VIEW broken AS SELECT * FROM gone", "DROP TABLE gone")
    console = console_of(c, node)
    b, view = console.browser, Rows(console)
    root = b.js("document.querySelector('script').src").replace("main.js", "")
    for table, key, sorts in (("a", ["id"], ["", "id", "v", "w"]), ("b", ["x", "y"], ["", "y", "v"]), ("c", ["_rowid_"], ["", "v"])):
        for sort in sorts:
            for down in (False, True):
                direction = " DESC" if down else ""
                order = ", ".join(name + direction for name in ([sort] if sort else []) + [k for k in key if k != sort])
                wanted = [",".join(map(str, row)) for row in query(node, "SELECT %s FROM %s ORDER BY %s" % (", ".join(key), table, order))]
                found = b.driver.execute_async_script(PAGES, root, table, sort, down)
                c.check(found == [wanted, wanted], "%s by %s%s: %d and %d rows: %s" % (table, sort, direction, len(found[0]), len(found[1]), found if isinstance(found, str) else ""))

    view.open("a")
    c.check("1–200 of 900" in b.one(".pager", "of 900").text and not b.one(".pager").text.count("Count all"), "the first page: %s" % b.text(".pager"))
    b.press("[aria-label='Last page']")
    b.one(".pager", "701–900 of 900")
    c.check(b.one(".grid .row .cell").text == "2103", "the first of the last 200 rows")
    b.press("[aria-label^='Previous page']")
    b.one(".pager", "501–700 of 900")
    view.pick(0, 0)
    b.keys(Keys.PAGE_UP)
    b.one(".pager", "301–500 of 900")

    # Another order reads all rows: it says so, and an index ends that.
    b.press("[data-sort='1']")
    b.press(".advice button", "Add an index")
    c.check("CREATE INDEX a_v ON a(v);" in b.one("dialog pre").text, "the index: %s" % b.text("dialog pre"))
    b.press("dialog button", "Run")
    b.wait("no more advice", lambda: not b.text(".advice") and b.text(".pager").count("of 900"))
    c.check(query(node, "SELECT count(*) FROM sqlite_schema WHERE name = 'a_v'") == [(1,)], "the index is there")
    view.open("d")
    b.one(".pager", "1–200")
    b.press("[aria-label^='Next page']")
    b.one(".pager", "201–400")
    c.check(not b.one(".tools button", "Add row").is_enabled(), "a view can't be changed here")
    c.check("broken" in b.text(".names"), "a broken view hides nothing: %s" % b.text(".names"))


def hostile_rows(c):
    """Names and values that look like markup and SQL, foreign keys both ways, filters."""
    node = c.node("n1")
    node.wait_ready()
    name = 'select "a", \'b\'\n' + MARKUP
    quoted = '"%s"' % name.replace('"', '""')
    execute(node, "CREATE TABLE %s(%s INTEGER PRIMARY KEY, \"order\" TEXT)" % (quoted, quoted), ["INSERT INTO %s VALUES(?, ?)" % quoted, 9007199254740993, MARKUP],
            "INSERT INTO %s VALUES(9007199254740992, '%%_*?[\\')" % quoted,
            "CREATE TABLE child(id INTEGER PRIMARY KEY, \"group\" INTEGER REFERENCES %s, code TEXT REFERENCES codes(code))" % quoted, "CREATE TABLE codes(code TEXT PRIMARY KEY, n)",
            "INSERT INTO codes VALUES('007', 1), ('7', 2), (NULL, 3)", "INSERT INTO child VALUES(1, 9007199254740993, '007'), (2, 9007199254740992, '7'), (3, NULL, NULL)")
    console = console_of(c, node)
    b, view = console.browser, Rows(console)
    view.open("child")
    marked = b.js("[...document.querySelectorAll('.grid .go')].filter((e) => e.checkVisibility({ opacityProperty: true })).length")
    c.check(marked == 4 and b.text(".grid .head .foreign").endswith(MARKUP + " → codes"), "foreign keys are marked: %d, %s" % (marked, b.text(".grid .head")))
    view.pick(0, 1)
    b.press(".grid .active .go")
    b.wait("the row that it refers to", lambda: console.rows() == [["9007199254740993", MARKUP]])
    b.driver.back()
    b.wait("back", lambda: len(console.rows()) == 3)
    view.pick(0, 2)
    b.press(".grid .active .go")
    b.wait("007 isn't 7", lambda: [r[0] for r in console.rows()] == ["007"])
    view.pick(0, 0)
    b.press(".tools button", "Value")
    b.press(".links a", "child with this code")
    b.wait("who refers to it", lambda: console.rows() == [["1", "9007199254740993", "007"]])

    b.js("(location.hash = 'data/' + encodeURIComponent(arguments[0]))", name)
    b.wait("both rows", lambda: len(console.rows()) == 2)
    for comparison, text, wanted in (("contains", "_*?[\\", "9007199254740992"), ("begins with", "%_*?[", "9007199254740992"), ("contains", "onerror=", "9007199254740993"),
                                     ("=", MARKUP, "9007199254740993")):
        b.press(".tools button", "Filter")
        for choice, value in enumerate(("order", comparison)):
            Select(b.nth(".filter select", choice)).select_by_value(value)
        b.one(".filter input").send_keys(text + "\n")
        b.wait("%s %s" % (comparison, text), lambda wanted=wanted: [r[0] for r in console.rows()] == [wanted])
        b.press(".filter button")
        b.wait("both rows again", lambda: len(console.rows()) == 2)
    b.press(".tools button", "Filter")
    for comparison, rows in (("is NULL", 0), ("=", 2)):
        b.wait(comparison, lambda comparison=comparison: Select(b.nth(".filter select", 1)).select_by_value(comparison) is None)
        b.one(".pager", "1–2" if rows else "No rows")
    c.check(b.one(".filter input").is_enabled(), "a filter stays while it is filled in")
    c.check(b.js("document.querySelectorAll('main img, main script').length") == 0 and b.js("document.title").startswith("Data"), "markup became elements")


def long_values(c):
    node = c.node("n1")
    node.wait_ready()
    png = bytes.fromhex("89504e470d0a1a0a0000000d49484452000000010000000108060000001f15c4890000000d49444154789c626001000000ffff03000006000557bfabd40000000049454e44ae426082")
    execute(node, "CREATE TABLE t(id INTEGER PRIMARY KEY, a, photo BLOB)", "INSERT INTO t VALUES(1, 'begin ' || hex(zeroblob(20000)) || ' end', x'%s')" % png.hex(),
            ["INSERT INTO t(a) VALUES(?)", '{"id":9007199254740993,"list":[1.10,{"deep":"needle"}]}'])
    console = console_of(c, node)
    b, view = console.browser, Rows(console)
    view.open("t")
    view.pick(0, 1)
    b.keys(Keys.SPACE)
    b.wait("all of a long text", lambda: len(b.js("document.querySelector('.panel pre')?.textContent ?? ''")) == 40010)
    view.pick(1, 1)
    b.one(".panel pre", '  "id": 9007199254740993,\n  "list": [\n    1.10,')
    b.one(".panel input").send_keys("NEEDLE")
    b.one(".panel .find small", "1 of 1")
    view.pick(0, 1)
    b.keys(Keys.RIGHT)
    c.check(b.wait("the picture", lambda: b.js("document.querySelector('.panel img')?.naturalWidth")) == 1, "the picture is drawn")
    b.keys(Keys.LEFT)
    b.press(".panel button", "Edit")
    b.one(".panel textarea").send_keys(Keys.CONTROL, Keys.END)
    b.one(".panel textarea").send_keys("\n!")
    b.keys(Keys.TAB)
    view.pick(1, 1)
    view.commit()
    b.one(".message", "1 change committed")
    c.check(query(node, "SELECT length(a), substr(a, -6) FROM t WHERE id = 1") == [(40012, " end\n!")], "the end of the long text")


def changes_of_rows(c):
    node = c.node("n1")
    node.wait_ready()
    execute(node, "CREATE TABLE t(id INTEGER PRIMARY KEY, name TEXT COLLATE NOCASE, n INTEGER, r REAL, any, twice AS (n * 2))",
            "INSERT INTO t(id, name, n, r, any) VALUES(1, 'Ann', 1, 0.1, x'00'), (2, 'Bob', 2, 1e300, 'x'), (3, 'Cid', 3, 0.30000000000000004, 7), (4, 'Dot', 4, -5e-324, NULL), (5, 'Eve', 5, 5.5, 5.5)",
            "CREATE TABLE w(a TEXT, b, n, PRIMARY KEY(a, b)) WITHOUT ROWID", "INSERT INTO w VALUES('it''s', 1, 1), ('it''s', '1', 2)")
    console = console_of(c, node)
    b, view = console.browser, Rows(console)
    view.open("t")
    view.type(0, 1, "")
    view.type(0, 2, "-9223372036854775808")
    view.type(0, 3, "3")
    view.type(1, 2, "9223372036854775807")
    view.type(1, 4, "x'00ff'")
    view.pick(2, 1)
    b.keys(Keys.DELETE)
    view.pick(3, 0)
    b.press(".tools button", "Delete")
    view.pick(4, 0)
    b.press(".tools button", "Duplicate")
    b.press(".tools button", "Add row")
    view.type(1, 1, "it's \"new\"")
    c.check("6 changes" in b.text(".pending"), "what is gathered: %s" % b.text(".pending"))
    c.check(query(node, "SELECT count(*) FROM t") == [(5,)], "nothing is written before")
    view.open("w")
    view.type(1, 2, "3")
    sql = view.commit()
    b.one(".message", "7 changes committed")
    c.check("SET name = '', n = -9223372036854775808, r = 3.0 WHERE id = 1 AND name IS 'Ann' COLLATE BINARY AND n IS 1 AND r IS 0.1" in sql, "the SQL: %s" % sql)
    found = query(node, "SELECT id, name, n, typeof(r), r, typeof(any), hex(any) FROM t ORDER BY id", params="&blob_array")
    wanted = [(1, "", -9223372036854775808, "real", 3, "blob", "00"), (2, "Bob", 9223372036854775807, "real", 1e300, "text", "782730306666" + "27"), (3, None, 3, "real", 0.30000000000000004, "integer", "37"),
              (5, "Eve", 5, "real", 5.5, "real", "352E35"), (6, "Eve", 5, "real", 5.5, "real", "352E35"), (7, 'it\'s "new"', None, "null", None, "null", "")]
    c.check(sorted(found, key=str) == sorted(wanted, key=str), "what was written: %s" % found)
    c.check(query(node, "SELECT a, typeof(b), n FROM w ORDER BY b") == [("it's", "integer", 1), ("it's", "text", 3)], "a table without rowid")

    # Somebody else is quicker: nothing is overwritten, and he is shown.
    view.open("t")
    view.type(0, 1, "mine")
    view.type(1, 1, "Rob")
    execute(node, "UPDATE t SET name = 'theirs' WHERE id = 1")
    view.commit()
    c.check("theirs" in b.one("dialog", "Conflict").text, "the other change: %s" % b.text("dialog"))
    c.check(query(node, "SELECT name FROM t WHERE id < 3 ORDER BY id") == [("theirs",), ("Bob",)], "nothing was written")
    b.press("dialog button", "Keep theirs")
    b.one(".message", "1 change committed")
    c.check(query(node, "SELECT name FROM t WHERE id < 3 ORDER BY id") == [("theirs",), ("Rob",)], "only the other row")
    view.type(0, 1, "mine")
    execute(node, "UPDATE t SET name = 'THEIRS' WHERE id = 1")
    view.commit()
    b.one("dialog", "Conflict")
    c.check("committed" not in b.text(".message"), "the previous commit's outcome is no longer shown: %s" % b.text(".message"))
    b.press("dialog button", "Overwrite with mine")
    b.one(".message", "1 change committed")
    c.check(query(node, "SELECT name FROM t WHERE id = 1") == [("mine",)], "who wants it writes over it")
    view.pick(1, 0)
    b.press(".tools button", "Delete")
    execute(node, "DELETE FROM t WHERE id = 2")
    view.commit()
    b.press("dialog button", "Keep theirs")
    b.one(".message", "Nothing was committed")

    # What SQLite refuses is said, and stays to be mended.
    execute(node, "CREATE TABLE u(id INTEGER PRIMARY KEY, code TEXT UNIQUE NOT NULL)", "INSERT INTO u VALUES(1, 'a'), (2, 'b')")
    view.open("u")
    view.type(1, 1, "a")
    view.commit()
    b.one(".message", "UNIQUE constraint failed: u.code")
    view.type(1, 1, "c")
    view.commit()
    b.one(".message", "1 change committed")
    c.check(query(node, "SELECT code FROM u") == [("a",), ("c",)], "the mended change")
