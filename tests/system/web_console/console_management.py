"""The console's Databases page, in a real Chromium. console.py runs these cases."""

import io
import os
import tarfile

import guide_form
import rqproxy
from access.harness import ADMIN, ADMIN_PASSWORD, Caller, bearer, started
from cluster_nodes import leader_of
from selenium.webdriver.common.keys import Keys
from web_console.console_access import change, login, refused, shown
from web_console.console_page import Console, console_of

BUTTON, URL = ".databases button", "[aria-label='Connection URL']"


def look(c, b, name):
    """Nothing overflows, on a phone or a desktop."""
    for width in (380, 1200):
        b.driver.execute_cdp_cmd("Emulation.setDeviceMetricsOverride", {"width": width, "height": 700, "deviceScaleFactor": 1, "mobile": False})
        c.check(b.js("[...document.querySelectorAll('main, dialog .form')].every((e) => e.scrollWidth <= e.clientWidth)"), f"{name} overflows at {width} px")
        if c.args.pictures:
            b.driver.save_screenshot(os.path.join(c.args.pictures, f"{name}-{width}.png"))
    b.driver.execute_cdp_cmd("Emulation.clearDeviceMetricsOverride", {})


def make_mistake(caller):
    """Returns the index before it."""
    index = caller.sql("CREATE TABLE t(x)", "INSERT INTO t VALUES('right')", params="raft_index")["raft_index"]
    caller.sql("UPDATE t SET x = 'wrong'")
    return str(index)


def choose(b, name):
    b.press("nav a", "Databases")
    b.press(f".live [data-key='{name}'] a")
    b.one(".one-database h2", name)


@guide_form.plain
def database_management(c):
    admin = started(c, 3)
    admin = admin.on(rqproxy.started(c, admin.nodes))
    b = console_of(c, admin.node, login(ADMIN, ADMIN_PASSWORD), "databases").browser
    b.one(".databases h2", "1 database")
    b.press(BUTTON, "New database")
    b.one("dialog [name=database]").send_keys("shop")
    look(c, b, "create")
    b.press("dialog button", "Cancel")
    change(b, BUTTON, "New database", "Create", "token for its owner shop", database="shop", limit="5")
    token = b.one(".secret input").get_property("value")
    shop = admin.using(bearer(token)).within("shop")
    c.check(b.one(URL).get_property("value") == f"{admin.node.url}/databases/shop/" and "of 5.0 MB" in b.text(".one-database dd"), "the new database")
    c.check("shop" in b.text("select.database"), "the selector offers it")
    look(c, b, "created")
    before = make_mistake(shop)

    refused(b, BUTTON, "Restore", "Restore", "not a valid time", time="yesterday")
    refused(b, BUTTON, "Restore", "Restore", "history", time="-5h")
    change(b, BUTTON, "Restore", "Restore", "To reverse this", time=before)
    c.check(shop.rows("SELECT x FROM t") == [("right",)], "the restore")
    b.press(BUTTON, "Reverse")
    look(c, b, "restore")
    b.press("dialog button", "Cancel")
    change(b, BUTTON, "Reverse", "Restore", "Restored shop", force=True)
    c.check(shop.rows("SELECT x FROM t") == [("wrong",)], "its reversal")
    for name, time, value in (("earlier", before, "right"), ("w" * 63, "", "wrong")):
        change(b, BUTTON, "Fork", "Fork", "Forked shop", database=name, time=time)
        c.check(admin.within(name).rows("SELECT x FROM t") == [(value,)] and name in b.text(".one-database h2"), f"the fork {name}")
        choose(b, "shop")
    refused(b, BUTTON, "Fork", "Fork", "already exists", database="earlier")

    leader = leader_of(list(admin.nodes))
    leader.kill_tree()
    change(b, BUTTON, "Make read-only", "Make read-only", "shop is read-only")
    c.check(b"read-only" in shop.request("POST", "/db/execute", ["DELETE FROM t"]).body, "a write fails")
    b.one(".databases .error", "no response from " + leader.node_id)
    choose(b, "earlier")
    change(b, BUTTON, "Drop", "Drop", "Dropped earlier")
    b.press(BUTTON, "Back up all")
    with tarfile.open(fileobj=io.BytesIO(b.file(".tar"))) as archive:
        c.check(any("shop" in name for name in archive.getnames()), f"the archive has {archive.getnames()}")
    b.press(".secret button", "Done")
    look(c, b, "list")
    change(b, ".dropped button", "Undrop", "Undrop", "Undropped earlier")
    admin.json("DELETE", "/databases/earlier")
    admin.json("PUT", "/databases/earlier")
    refused(b, BUTTON, "Drop", "Drop", "no database")       # the page shows the former one
    choose(b, "shop")
    change(b, BUTTON, "Allow writes", "Allow writes", "accepts writes")
    shop.sql("DELETE FROM t")
    change(b, BUTTON, "Drop", "Drop", "Removed users: shop", with_owner=True)
    c.check(admin.json("GET", "/access/users")["users"] == [], "the owner is gone")

    change(b, BUTTON, "New database", "Create", "token for its owner ann", database="blog", owner="ann")
    b.press("nav a", "Access")
    b.one(".access")
    choose(b, "blog")
    c.check(not b.all(".secret"), "the token is shown again")
    b.press(".one-database a", "Open")
    b.wait("its data", lambda: b.js("document.title").startswith("Data · blog"))


@guide_form.plain
def an_owners_database(c):
    admin, b = started(c), c.browser()
    token = admin.json("PUT", "/databases/shop", {"owner": "shop"})["owner"]["token"]
    admin.json("PUT", "/databases/payroll")
    before = make_mistake(admin.within("shop"))
    for node, path in ((admin.node, "/databases/shop/"), (rqproxy.started(c, admin.nodes, "-database", "shop"), "/")):
        admin.within("shop").sql("DELETE FROM t")
        Console(b, f"http://{login('shop', token)}{node.address()}", "databases")
        c.check(b.one(URL).get_property("value") == f"http://{node.address()}{path}", "the URL")
        c.check(shown(b, ".databases :is(button, a)") == ["Reload", "Open", "Restore …", "Copy"], f"actions: {shown(b, '.databases :is(button, a)')}")
        change(b, BUTTON, "Restore", "Restore", "Restored shop", time=before)
        c.check(admin.within("shop").rows("SELECT x FROM t") == [("right",)], "the restore")
        faults = shown(b, "main .error") + [text for text in b.complaints() if "favicon" not in text]
        c.check(not faults and "payroll" not in b.driver.page_source, f"at {path}: {faults}")
    look(c, b, "owner")


@guide_form.plain
def many_databases(c):
    admin, total = Caller(c.node("n1")), c.args.databases
    admin.node.wait_ready()
    c.at_once([(lambda first: [admin.json("PUT", f"/databases/shop-{i}") for i in range(first, total, 4)], first) for first in range(4)])
    admin.within("shop-99").sql("CREATE TABLE t AS SELECT zeroblob(3000000)")
    for _ in range(5):
        admin.within("shop-77").rows("SELECT 1")
    b = console_of(c, admin.node, page="databases").browser
    b.one(".databases h2", f"{total + 1:,} databases")
    c.check(shown(b, ".live a") == ["default"] + [f"shop-{i}" for i in range(49)], "the first rows, by name")
    b.press(BUTTON, "Show more")
    c.check(len(shown(b, ".live a")) == 100, "more rows")
    for column, first in (("Name", f"shop-{total - 1}"), ("Reads", "shop-77"), ("Size", "shop-99")):
        b.press(".live thead button", column)
        c.check(shown(b, ".live a")[0] == first, f"sorted by {column}: {shown(b, '.live a')[:3]}")
    look(c, b, "many")
    for text, found in (("shop-?", 10), (" FAUL ", 1), ("*p-11", 1), ("(*", 0)):
        b.one(".databases [type=search]").send_keys(Keys.CONTROL, "a", Keys.NULL, text)
        c.check(len(shown(b, ".live a")) == found, f"{text!r} finds {shown(b, '.live a')}")
    change(b, BUTTON, "New database", "Create", "Created the database plain.", database="plain")
