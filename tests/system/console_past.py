"""The console's sliders of time in a real Chromium. console.py runs this case."""

from cluster_nodes import ask, execute, query
from console_page import MARKUP, console_of
from console_rows import Rows
from selenium.webdriver.common.keys import Keys


def slide(b, which, key, said):
    b.one(".timeline[aria-busy=false]")
    b.nth(".timeline input[type=range]", which).send_keys(key)
    b.one(".timeline[aria-busy=false] [role=status]", said)


def the_past_of_a_table(c):
    node = c.node("n1")
    node.wait_ready()
    execute(node, "CREATE TABLE t(id INTEGER PRIMARY KEY, name TEXT, twice AS (id * 2))", ["INSERT INTO t(name) VALUES('stays'), ('old'), (?)", MARKUP])
    before = query(node, "SELECT * FROM t")
    execute(node, "UPDATE t SET name = 'new' WHERE id = 2", "INSERT INTO t(name) VALUES('added')", "DELETE FROM t WHERE id = 3")
    view = Rows(console_of(c, node))
    b = view.browser
    view.open("t")
    b.press(".tools button", "Past")
    slide(b, 0, Keys.HOME, "1 changed, 1 deleted, 1 added")
    c.check(b.text(".timeline td.other").split() == ["old", "new"] and "added" in b.text(".timeline tr.added"), "what has changed is marked: %s" % b.text(".timeline table"))
    slide(b, 1, Keys.HOME, "0 changed, 0 deleted, 0 added")
    slide(b, 1, Keys.END, "1 changed, 1 deleted, 1 added")
    for kind in ("changed", "deleted", "added"):
        b.press(".timeline tr.%s button" % kind, "Take back")
    view.commit()
    b.one(".message", "3 changes written")
    c.check(query(node, "SELECT * FROM t") == before, "the rows are as they were")
    b.one(".timeline [role=status]", "0 changed, 0 deleted, 0 added")

    ask(node, "DELETE", "/db/history")
    b.js("(location.hash = 'data/t?up=name')")
    b.one(".no-history", "rqctl history on")
    b.one(".timeline [role=status]", "no history is kept")
