"""The console's pages SQL and Schema in a real Chromium: texts that stay, the place of a mistake, plans, questions before all rows
are deleted, and forms that change the schema. console.py runs these cases."""

from cluster_nodes import execute, query
from web_console.console_page import MARKUP, console_of
from selenium.webdriver.common.action_chains import ActionChains
from selenium.webdriver.common.keys import Keys


def texts(c):
    node = c.node("n1")
    node.wait_ready()
    execute(node, "CREATE TABLE t(id INTEGER PRIMARY KEY, name TEXT)", "INSERT INTO t WITH RECURSIVE n(i) AS (SELECT 1 UNION ALL SELECT i + 1 FROM n WHERE i < 50) SELECT i, 'row ' || i FROM n")
    console = console_of(c, node, page="sql")
    b = console.browser

    def text():
        return b.js("document.querySelector('.editor textarea')?.value")

    # A long text survives other texts, other pages and the end of the page.
    long = "-- long\nSELECT '%s';" % ("x" * 33000)
    b.one(".editor textarea").click()
    b.js("document.execCommand('insertText', false, arguments[0])", long)
    b.js("(location.hash = 'data/t')")
    b.press(".tools button", "SQL")
    b.wait("the query of the table", lambda: (text() or "").startswith("SELECT * FROM t"))
    b.driver.refresh()
    b.press(".text-tab button", "long")
    b.wait("the long text", lambda: text() == long)
    b.press("[aria-label='New query']")
    b.one(".editor textarea").send_keys("SELECT 'closed'")
    b.wait("its title", lambda: "closed" in b.text(".text-tab"))
    b.press(".text-tab:last-child .close")
    b.press(".toolbar button", "History")
    b.press("dialog .entry", "closed")
    b.wait("it is in the history", lambda: text() == "SELECT 'closed'")

    # Where a statement is wrong, and what it costs.
    console.run("SELECT 'ü';\nSELECT name,\n  nmae FROM t;")
    c.check(b.text(".paint .wrong") == "nmae" and "(line 3)" in b.text(".message"), "the mistake: %s, %s" % (b.text(".paint .wrong"), b.text(".message")))
    console.run("SELECT count(*) FROM t WHERE name = 'row 7';")
    b.press(".toolbar button", "Plan")
    c.check("full table scan" in b.one(".plan", "SCAN t").text, "the plan: %s" % b.text(".plan"))

    # All rows are a question.
    b.one(".editor textarea").click()
    b.keys(Keys.CONTROL, "a")
    b.one(".editor textarea").send_keys("DELETE FROM t")
    b.keys(Keys.CONTROL, Keys.ENTER)
    b.one("dialog", "50 rows")
    b.press("dialog button", "Cancel")
    c.check(query(node, "SELECT count(*) FROM t") == [(50,)], "who cancels deletes nothing")

    # Cells: two clicks open one, dragging selects, and sorting says what it sorts.
    console.run("SELECT id, name FROM t LIMIT 20;")
    cell = b.one(".grid [data-row='1'][data-column='1']")
    ActionChains(b.driver).double_click(cell).perform()
    b.one("dialog pre", "row 2")
    b.press("dialog button", "Close")
    ActionChains(b.driver).click_and_hold(b.one(".grid [data-row='0'][data-column='0']")).move_to_element(b.one(".grid [data-row='3'][data-column='1']")).release().perform()
    c.check(len(b.all(".grid .row [aria-selected]")) == 8, "dragging selects %d cells" % len(b.all(".grid .row [aria-selected]")))
    b.press("[data-sort='1']")
    b.one(".results footer", "20 of 50 rows")

    # Queries with a name, in the browser and in the database.
    for where, name in (("This browser", "mine"), ("The database", "everybody's")):
        b.press(".toolbar button", "Saved")
        b.one("dialog input").send_keys(name)
        b.one("dialog select").send_keys(where)
        b.press("dialog button", "Save current")
        b.wait("it is saved", lambda: not b.all("dialog"))
    c.check(query(node, "SELECT name, sql FROM rq_saved_queries") == [("everybody's", "SELECT id, name FROM t LIMIT 20;")], "the table of queries")
    console.run("SELECT 'another';")
    b.press(".toolbar button", "Saved")
    b.one("dialog", "mine")
    b.one("dialog input").send_keys("everybody's")
    b.one("dialog select").send_keys("The database")
    b.press("dialog button", "Save current")
    b.press("dialog button", "Cancel")
    b.one("dialog .error", "another name")
    c.check(query(node, "SELECT sql FROM rq_saved_queries") == [("SELECT id, name FROM t LIMIT 20;",)], "a saved query isn't replaced without a question")
    b.press("dialog .entry", "everybody's")


def schema_forms(c):
    node = c.node("n1")
    node.wait_ready()
    execute(node, "CREATE TABLE parent(id INTEGER PRIMARY KEY)", "CREATE TABLE child(id INTEGER PRIMARY KEY, parent REFERENCES parent)", "CREATE VIRTUAL TABLE found USING fts5(body)",
            "INSERT INTO parent VALUES(1)", "INSERT INTO child(parent) VALUES(1)",
            "CREATE INDEX child_parent ON child(parent)", "CREATE TRIGGER deleted AFTER DELETE ON child BEGIN SELECT 1; END")
    console = console_of(c, node)
    b = console.browser
    console.page("Schema")
    b.one(".names a", "parent")
    c.check([e.text.split("\n")[0] for e in b.all(".names a")] == ["child", "found", "parent"], "the inside of a full-text index isn't listed: %s" % b.text(".names"))
    b.press(".names a[title=child]")
    b.press("tbody a", "parent")
    b.press(".detail p a", "child(parent)")
    b.one(".detail td.numeric", "kB")
    c.check("deleted" in b.text(".detail summary"), "the trigger")

    b.press(".detail button", "Add column")
    name, kind = b.nth("dialog input"), b.nth("dialog input", 1)
    name.send_keys("order")
    kind.send_keys(Keys.CONTROL, "a")
    kind.send_keys("REAL")
    b.one("dialog pre", 'ALTER TABLE child ADD COLUMN "order" REAL;')
    b.press("dialog button", "Run")
    b.one(".detail tbody th", "order")
    b.press(".detail button", "Add index")
    b.press("dialog .proposed button", "order")
    b.nth("dialog input", 2).send_keys("nonsense = 1")
    b.press("dialog button", "Run")
    b.one("dialog .error", "no such column")
    b.nth("dialog input", 2).send_keys(Keys.CONTROL, "a")
    b.nth("dialog input", 2).send_keys("id > 0")
    b.press("dialog button", "Run")
    b.one(".detail tbody th", "child_order")
    c.check(query(node, "SELECT sql FROM sqlite_schema WHERE name = 'child_order'") == [('CREATE INDEX child_order ON child("order") WHERE id > 0',)], "the index")
    b.press(".detail tr[data-name=child_order] button", "Drop")
    b.press("dialog button", "Run")
    b.wait("the index is gone", lambda: "child_order" not in b.text(".detail tbody"))


def new_tables(c):
    node = c.node("n1")
    node.wait_ready()
    b = console_of(c, node).browser

    def field(row, label):
        return b.nth("dialog tbody [aria-label^='%s']" % label, row)

    b.one("nav a[aria-current]", "Data")
    b.press(".empty button", "New table")
    b.one("dialog .field input").send_keys(MARKUP)
    b.press("dialog button", "Run")
    c.check(b.all("dialog input:invalid") and query(node, "SELECT name FROM sqlite_schema") == [], "a column needs a name")
    field(1, "Column").send_keys("order")
    field(1, "Required").click()
    field(1, "Unique").click()
    field(1, "Default").send_keys("'it''s")
    b.press("dialog button", "Run")
    b.one("dialog .error", "unrecognized token")
    field(1, "Default").send_keys("'\n")
    b.one(".sheet h2", MARKUP)
    found = query(node, ["SELECT name, type, \"notnull\", dflt_value, pk FROM pragma_table_info(?)", MARKUP])
    c.check(found == [("id", "INTEGER", 0, None, 1), ("order", "TEXT", 1, "'it''s'", 0)], "the columns: %s" % found)
    c.check(query(node, ["SELECT origin FROM pragma_index_list(?)", MARKUP]) == [("u",)], "the unique column")

    # A composite key, part of which is a foreign key.
    b.press(".tables button", "New table")
    b.one("dialog .field input").send_keys("lines")
    b.press("dialog button", "Add column")
    b.press("dialog [aria-label='Remove this column']")
    for row, name in enumerate(("parent", "line")):
        field(row, "Column").send_keys(name)
        field(row, "Primary key").click()
    field(0, "References").send_keys(Keys.DOWN)
    b.press("dialog button", "Run")
    b.one(".grid .head .foreign", "key → " + MARKUP)
    found = query(node, "SELECT name, type, \"notnull\", pk FROM pragma_table_info('lines')")
    c.check(found == [("parent", "INTEGER", 1, 1), ("line", "TEXT", 1, 2)], "the composite key: %s" % found)
    c.check(query(node, "SELECT \"table\", \"to\" FROM pragma_foreign_key_list('lines')") == [(MARKUP, "id")] and not b.all("img"), "the foreign key")
