"""The console's database selector, in a real Chromium. console.py runs this case."""

import os

import guide_form
from http_api.base_urls import READ, WRITE, Base, create, started
from web_console.console_page import console_of
from web_console.console_past import type_time
from web_console.console_rows import Rows
from selenium.webdriver.support.ui import Select


def choose(b, name):
    Select(b.one("select.database")).select_by_value(name)
    search = "" if name == "default" else "?database=" + name
    b.wait("the page of " + name, lambda: b.js("location.search === arguments[0] && document.querySelector('select.database')?.value === arguments[1]", search, name))


@guide_form.plain
def named_databases(c):
    node = started(c)
    root, console = Base(node), console_of(c, node, page="sql")
    b, rows = console.browser, Rows(console)
    console.run("CREATE TEMP TABLE who AS SELECT 'temporary' AS name")
    c.check(b.js("document.querySelector('select.database').hidden"), "no selector without named databases")
    shop = create(node, "shop")
    created = shop.execute("PRAGMA user_version = 1", params="raft_index")["raft_index"]
    b.driver.refresh()
    b.wait("the kept text", lambda: "temporary" in b.one(".editor textarea").get_attribute("value"))
    rows.open("who")
    rows.type(0, 0, "staged")
    b.one(".pending button", "Commit")
    before = root.state()

    choose(b, "shop")
    rows.open("who")
    c.check(console.rows() == [[shop.secret]] and "Commit" not in b.text(".pending"), "no staged edit follows")
    rows.type(0, 0, "edited")
    rows.commit()
    b.wait("the commit", lambda: shop.values(READ) == ["edited"])
    console.page("SQL")
    c.check(b.one(".editor textarea").get_attribute("value") == "", "no tab follows")
    console.run(WRITE)
    console.run(READ)
    c.check(console.rows() == [["edited"]], "a session of its own")
    console.page("Load & backup")
    path = os.path.join(node.work_dir, "towns.csv")
    with open(path, "w", encoding="utf-8") as f:
        f.write("name,people\nGalway,85000\n")
    b.nth("#load-file").send_keys(path)
    b.one(".first-rows", "85000")
    b.press(".choice button", "Load")
    b.one(".progress", "Loaded 1 row")
    b.press(".choice button", "Back up")
    copy = b.file(".sqlite")
    c.check(b"Galway" in copy and root.secret.encode() not in copy, "the backup")
    rows.open("t")
    b.press("button", "History")
    b.one(".timeline[aria-busy=false]")
    c.check("history starts at" not in b.text(".timeline"), "the timeline begins with this database's history")
    type_time(b, "From", str(created), "1 added")
    b.press("[data-request] button")
    b.press("dialog button", "Undo")
    b.one("dialog", "was undone")
    b.press("dialog button", "Close")
    c.check(shop.values("SELECT count(*) FROM t") == [0], "the undo")

    choose(b, "default")
    console.page("SQL")
    b.wait("the default database's tab", lambda: "temporary" in b.one(".editor textarea").get_attribute("value"))
    b.open("http://%s/console/?database=nope#sql" % node.address())
    console.run(WRITE)
    b.one("main", "nope")
    b.open("http://%s/console/?database=..#sql" % node.address())
    b.one(".empty", "not a database name")
    c.check(root.state() == before, "the default database was changed")
