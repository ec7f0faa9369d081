"""The console's database selector, in a real Chromium. console.py runs this case."""

import json
import os
import re
import tempfile

import guide_form
from cluster_nodes import led
from http_api.base_urls import READ, WRITE, Base, create, started
from web_console.console_page import console_of
from web_console.console_past import type_time
from web_console.console_rows import Rows
from selenium.webdriver.support.ui import Select


def choose(b, name):
    Select(b.one("select.database")).select_by_value(name)
    search = ["?database=" + name, *[""] * (name == "default")]
    b.wait("the page of " + name, lambda: b.js("arguments[0].includes(location.search) && document.querySelector('select.database')?.value === arguments[1]", search, name))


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
    b.one("main", "committed to the database shop")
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
    b.one(".progress", "Loaded 1 row into the database shop")
    b.press(".choice button", "Back up")
    copy = b.file(".sqlite")
    c.check(b"Galway" in copy and root.secret.encode() not in copy, "the backup")
    rows.open("t")
    b.press("button", "History")
    b.one(".timeline[aria-busy=false]")
    c.check("history starts at" not in b.text(".timeline"), "the timeline begins with this database's history")
    type_time(b, "From", str(created), "1 added")
    b.press("[data-request] button")
    b.one("dialog h2", "in the database shop?")
    b.press("dialog button", "Undo")
    b.one("dialog", "was undone in the database shop")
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


@guide_form.plain
def the_database_is_named(c):
    """Settings, prompts and alarms are those of the selected database, and times have their zone."""
    work = tempfile.mkdtemp(dir=c.args.dir)
    config, rows, script = (os.path.join(work, name) for name in ("backup.json", "prices.csv", "old.sql"))
    for path, text in ((config, json.dumps({"version": 1, "type": "file", "interval": "1s", "vacum": True, "sub": {"dir": work, "name": "db.sqlite"}})),
                       (rows, "Größe\n$4.50\n"), (script, "-- rows\rDELETE FROM t;\r")):
        with open(path, "w", encoding="utf-8", newline="") as f:
            f.write(text)
    nodes = c.started(2, ["-auto-backup", config])
    led(nodes)
    node = nodes.leader()
    root = Base(node).fill()
    c.need(root.ask("PUT", "/databases/shop", {}).status == 201, "the database")
    Base(node, "shop").execute("CREATE TABLE prices(Größe REAL)")
    console = console_of(c, node, page="sql", size=(1200, 800))
    b = console.browser
    b.driver.execute_cdp_cmd("Emulation.setTimezoneOverride", {"timezoneId": "Asia/Kolkata"})
    console.run(WRITE)
    b.one(".results", "changed in the database default")

    choose(b, "shop")
    console.page("Load & backup")
    b.one(".last-backup", "Last automatic backup: 20")
    for path, said in ((rows, "line 2: column Größe is numeric, but got the text '$4.50'"), (script, "Convert the line endings")):
        b.nth("#load-file").send_keys(path)
        b.one(".choice", os.path.basename(path))
        b.press(".choice button", "Load")
        b.one(".progress", said)
    console.page("Cluster")
    b.one(".settings [data-key=foreign_keys] dd", "on")
    b.one(".settings [data-key=read_only] dd", "off")
    Base(node, "shop").json("PUT", "/db/read-only")
    b.one(".settings [data-key=read_only] dd", "on")
    b.one(".last-backup", "Last verification: 20")
    c.check(re.search(r"Last automatic backup: \S+ \S+\+05:30\. Last verification: \S+ \S+\+05:30\.", b.text(".last-backup")) and "+05:30" in b.text("[data-title=Since]"), b.text("main"))

    Base(node, "shop").json("DELETE", "/db/read-only")
    root.json("PUT", "/databases/shop/size-limit", {"size_limit": 4096})
    b.one(".notice p", "shop: at least 90 %")
    b.one(".notice p", "n1, n2: ")      # both report the misspelled key
    c.check(len(b.all(".notice p")) == 2, b.text(".notice"))


@guide_form.plain
def the_times_of_backups(c):
    """A follower shows them too, and keeps them when the leader that made the backup is lost."""
    work = tempfile.mkdtemp(dir=c.args.dir)
    config = os.path.join(work, "backup.json")
    with open(config, "w", encoding="utf-8") as f:
        json.dump({"type": "file", "interval": "24h", "continuous": True, "sub": {"dir": work, "name": "db.sqlite"}}, f)
    nodes = c.started(3, ["-auto-backup", config])
    led(nodes)
    leader = nodes.leader()
    b = console_of(c, next(node for node in nodes if node is not leader), page="cluster").browser
    b.one(".last-backup", "Last verification: 20")
    shown = re.match(r"Last automatic backup: .*?\. Last verification: .*?\.", b.text(".last-backup"))
    c.need(shown, b.text(".last-backup"))
    leader.kill_tree()
    b.one("td.error", "unreachable")
    c.check(b.text(".last-backup").startswith(shown[0]), b.text(".last-backup"))

    plain = c.started(1)[0]
    b.open("http://%s/console/#cluster" % plain.address())
    b.one(".last-backup", "not configured")
