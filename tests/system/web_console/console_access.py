"""The console's Access page, and what users with few grants see, in a real Chromium. console.py runs these cases."""

import json
from urllib.parse import quote

import guide_form
import named_form
import rqproxy
from access.harness import ADMIN, ADMIN_PASSWORD, basic, bearer, grant, started, tool
from cluster_nodes import ask
from selenium.webdriver.common.keys import Keys
from selenium.webdriver.support.ui import Select
from web_console.console_page import MARKUP, Console, console_of
from web_console.console_past import type_time
from web_console.console_rows import Rows

QUOTED_MARKUP = '"%s"' % MARKUP.replace('"', '""')


def login(user, password):
    return f"{quote(user, safe='')}:{quote(password, safe='')}@"


def shown(b, selector):
    """The first line of each visible element."""
    return b.js("[...document.querySelectorAll(arguments[0])].filter((e) => e.checkVisibility()).map((e) => e.innerText.split('\\n')[0])", selector)


def fill_in(b, opener, text, action, **fields):
    """Opens a form and sends it. A field's value is a text, a choice, or True to click a checkbox."""
    b.press(opener, text)
    for name, value in fields.items():
        field = b.one(f"dialog [name='{name.replace('_', '-')}']")
        if value is True:
            field.click()
        elif field.tag_name == "select":
            Select(field).select_by_value(value)
        else:
            field.clear()
            field.send_keys(value)
    b.press("dialog .buttons button", action)


def change(b, opener, text, action, said, **fields):
    """Also waits until the lists are drawn again."""
    fill_in(b, opener, text, action, **fields)
    b.wait(said, lambda: not b.all("dialog") and said in b.js("document.activeElement.closest('.message')?.textContent ?? ''"))


def refused(b, opener, text, action, said, **fields):
    fill_in(b, opener, text, action, **fields)
    b.one("dialog .error", said)
    b.press("dialog button", "Cancel")


@guide_form.plain
def access_management(c):
    admin = started(c, enable=False)
    admin.sql("CREATE TABLE orders(id INTEGER PRIMARY KEY)", f"CREATE TABLE {QUOTED_MARKUP}(a)")
    b = console_of(c, admin.node, login(ADMIN, ADMIN_PASSWORD), "access").browser
    role, user = ".roles [data-key=app] button", ".users [data-key='ann@example.com'] button"
    change(b, ".access button", "Enable", "Enable", "Enabled access control")

    change(b, ".roles button", "New role", "Create", "Created the role app", name="app", ui=True)
    refused(b, role, "Grant", "Grant", "Select at least one")
    refused(b, role, "Grant", "Grant", "nowhere", database="nowhere", select=True)
    change(b, role, "Grant", "Grant", "Granted select, insert", scope="table", table=MARKUP, select=True, insert=True)
    change(b, role, "Grant", "Grant", "on the cluster", scope="cluster", status=True)
    change(b, ".rights li:last-child button", "Revoke", "Revoke", "Revoked insert on table " + MARKUP, select=True)
    change(b, role, "Audit", "Start auditing", "Auditing of app is on")
    app = admin.json("GET", "/access/roles/app")
    c.check((sorted(app["permissions"]), app["audit"], app["grants"]) == (["status", "ui"], True, [grant("select", table=MARKUP)]), f"the role: {app}")

    change(b, ".users button", "New user", "Create", "Created the user", name="ann@example.com", password="first pässword", app=True)
    ann = admin.using(basic("ann@example.com", "first pässword"))
    c.check(ann.rows(f"SELECT * FROM {QUOTED_MARKUP}") == [] and ann.denied("SELECT * FROM orders"), "the new user has the role's rights")
    refused(b, ".users button", "New user", "Create", "exists", name="ann@example.com")
    refused(b, role, "Delete", "Delete", "ann@example.com")

    b.press(user, "New token")
    b.one("dialog input").send_keys(MARKUP, Keys.ENTER)
    secret = b.one(".secret input").get_attribute("value")
    b.one(".tokens td", MARKUP)
    with_token = admin.using(bearer(secret))
    c.check(with_token.json("GET", "/access/me")["user"] == "ann@example.com", "the token that was shown works")
    c.check(not b.all("main img") and b.js("document.title").startswith("Access"), "markup became elements")
    b.js("(location.hash = 'sql')")
    b.one(".editor")
    b.js("history.back()")
    b.one(".tokens td", MARKUP)
    c.check(not b.all(".secret") and secret not in b.driver.page_source, "a token is shown only once")

    b.one(".access input[type=search]").send_keys("ONERROR")
    b.one(".users", "No matching user")
    c.check(shown(b, "tbody th") == ["app", "ann@example.com"], f"the filter finds a grant and a comment: {shown(b, 'tbody th')}")
    b.keys(Keys.ESCAPE)
    b.driver.execute_cdp_cmd("Emulation.setDeviceMetricsOverride", {"width": 400, "height": 800, "deviceScaleFactor": 1, "mobile": False})
    outside = b.js("[...document.querySelectorAll('main button')].filter((e) => e.getBoundingClientRect().right > innerWidth).map((e) => e.textContent)")
    c.check(not outside, f"out of sight on a narrow screen: {outside}")

    change(b, ".tokens td button", "Revoke", "Revoke", "Revoked the token")
    c.check(with_token.request("GET", "/access/me").status == 401, "the revoked token is refused")
    admin.role("other")
    admin.json("POST", "/access/users/ann@example.com", {"roles": ["app", "other"]})
    change(b, user, "Edit", "Save", "Saved the user", password="second password")
    c.check(admin.using(basic("ann@example.com", "second password")).request("GET", "/access/me").status == 200, "the new password works")
    c.check(admin.json("GET", "/access/users/ann@example.com")["roles"] == ["app", "other"], "a new password keeps roles that were added meanwhile")
    change(b, user, "Edit", "Save", "Saved the user", remove_password=True, app=True)
    edited = admin.json("GET", "/access/users/ann@example.com")
    c.check((edited["roles"], edited["has_password"]) == (["other"], False), f"the edited user: {edited}")
    change(b, user, "Delete", "Delete", "Deleted the user")
    change(b, role, "Delete", "Delete", "Deleted the role")
    change(b, ".access button", "Disable", "Disable", "Disabled access control")
    left = admin.json("GET", "/access")
    c.check([left[name] for name in ("enabled", "users", "roles", "tokens")] == [False, 0, 1, 0], f"at the end: {left}")


@guide_form.plain
def restricted_users(c):
    """The nodes also admit anonymous clients, to /status. The console must not mistake their rights for the user's."""
    admin = started(c)
    for name in ("shop", "wiki", "payroll"):
        admin.json("PUT", "/databases/" + name)
    shop = admin.within("shop")
    shop.sql("CREATE TABLE secrets(id INTEGER PRIMARY KEY)", "CREATE TABLE Orders(id INTEGER PRIMARY KEY, item TEXT, secret REFERENCES secrets)",
             "CREATE TABLE prices(item TEXT)", "CREATE TABLE notes(text TEXT)", "CREATE TABLE drafts(text TEXT)", "CREATE TABLE inbox(text TEXT)",
             "INSERT INTO secrets VALUES(1)", "INSERT INTO orders VALUES(1, 'pen', 1)", *(f"INSERT INTO {t} VALUES('old')" for t in ("prices", "notes", "drafts")))
    clerk = admin.member("clerk", grant("select,update", "shop", "orders"), grant("select", "shop", "prices"), grant("select,insert", "shop", "notes"),
                         grant("schema", "shop", "drafts"), grant("insert", "shop", "inbox"), grant("select,past,backup", "wiki"), permissions=["ui"])
    admin.within("wiki").sql("CREATE TABLE pages(title TEXT)", "INSERT INTO pages VALUES('home')")

    # A token is the password. The user has no grant on the default database.
    console = console_of(c, admin.node, login("clerk", clerk.token))
    b, rows = console.browser, Rows(console)
    b.one(".names a", "Orders")
    c.check("clerk" in b.text(".user") and b.js("location.search") == "?database=shop", "the first granted database opens")
    c.check(shown(b, "nav a") == ["Data", "SQL", "Schema", "Databases"], f"pages: {shown(b, 'nav a')}")
    c.check([o.text for o in Select(b.one("select.database")).options] == ["shop", "wiki"], "databases")
    c.check(shown(b, ".names a") == ["drafts", "notes", "Orders", "prices"] and not b.all(".new-table"), f"tables: {shown(b, '.names a')}")
    for table, wanted in (("prices", []), ("drafts", ["Add row", "Duplicate row", "Delete row"]), ("notes", ["Add row", "Duplicate row"]), ("Orders", [])):
        rows.open(table)
        buttons = shown(b, ".tools button")
        c.check(buttons == [*wanted, "Filter", "Columns", "Value", "Reload", "SQL"], f"the buttons of {table}: {buttons}")
    c.check(not b.all(".grid a.go"), "a foreign key leads to a table that the user can't read")
    rows.type(0, 1, "ink")
    rows.open("notes")
    rows.pick(0, 0)
    b.keys(Keys.ENTER)
    b.one(".panel", "requires the update privilege")
    b.press(".tools button", "Add row")
    rows.type(0, 0, "new")
    rows.commit()
    b.one(".message", "2 changes committed")
    c.check(shop.rows("SELECT item FROM orders UNION ALL SELECT text FROM notes") == [("ink",), ("old",), ("new",)], "the permitted edits")
    b.js("(location.hash = 'data/secrets')")
    b.one(".empty", "You can't read this table")

    console.page("Schema")
    for table, wanted in (("drafts", ["Add column …", "Add index …", "Show rows"]), ("inbox", []), ("prices", ["Show rows"])):
        b.press(".names a", table)
        b.one(".detail h2", table)
        buttons = shown(b, ".detail header :is(button, a)")
        c.check(buttons == wanted and "Show sizes" not in b.text(".detail"), f"the schema buttons of {table}: {buttons}")
    c.check("secrets" not in b.text(".names"), "a table without a grant is listed")
    console.page("SQL")
    console.run("SELECT * FROM secrets;")
    b.one(".result .message.error", "select")
    b.js("(location.hash = 'access')")
    b.one(".empty", "requires the access permission")

    b.js("(location.hash = 'data')")
    Select(b.one("select.database")).select_by_value("wiki")
    b.one(".grid .cell", "home")
    b.press(".tools button", "History")
    b.one(".timeline[aria-busy=false]")
    c.check(not [text for text in shown(b, "main button") if text.startswith(("Revert", "Undo", "Add row"))], f"a reader's buttons: {shown(b, 'main button')}")
    console.page("Load & backup")
    c.check(shown(b, ".transfer h2") == ["Backup"], "only the backup is offered")
    b.press(".choice button", "Back up")
    c.check(b"home" in b.file(".sqlite"), "the backup")
    complaints = [text for text in b.complaints() if "favicon" not in text]
    c.check(not complaints, f"the console sent a request that was refused: {complaints}")

    # Managing access needs no grant on any database.
    manager = admin.member("manager", permissions=["ui", "access", "status"])
    console = Console(b, f"http://{login('manager', manager.token)}localhost:{admin.node.http_port}", "access")  # another origin has another login
    change(b, ".roles [data-key=clerk] button", "Grant", "Grant", "on database payroll", database="payroll", select=True)
    c.check(shown(b, "nav a") == ["Cluster", "Activity", "Access"], f"the pages of a manager: {shown(b, 'nav a')}")
    console.page("Activity")
    c.check(not b.all(".statistics"), "statement statistics need select on the database")
    console.page("Cluster")
    b.one(".cluster tbody", "n1")
    c.check(not shown(b, "main button") and not b.complaints(), f"the buttons of the cluster: {shown(b, 'main button')}")


@guide_form.plain
def database_owner(c):
    admin = started(c)
    token = json.loads(tool(c, admin.node, "rqctl", "database", "create", "shop", "--owner", "shop", "--json").stdout)["owner"]["token"]
    b, url = c.browser(), f"http://{login('shop', token)}{admin.node.address()}"
    console = Console(b, url)
    b.one(".empty button", "New table")
    c.check(shown(b, "nav a") == ["Data", "SQL", "Schema", "Mirrors", "Load & backup", "Databases"], f"pages: {shown(b, 'nav a')}")
    console.page("SQL")
    console.run("CREATE TABLE orders(id INTEGER PRIMARY KEY, item TEXT);")
    shop = admin.within("shop")
    first, mistake = (shop.sql(sql, params="raft_index")["raft_index"] for sql in ("INSERT INTO orders VALUES(1, 'pen')", "UPDATE orders SET item = 'wrong'"))
    Rows(console).open("orders")
    b.press(".tools button", "History")
    type_time(b, "From", str(first), "1 changed")
    b.press(f"[data-request='{mistake}'] button")
    b.one("dialog", "Undo request")
    b.press("dialog button", "Undo")
    b.wait("the undo", lambda: shop.rows("SELECT item FROM orders") == [("pen",)])
    b.one("body", "undone")
    b.keys(Keys.ESCAPE)
    console.page("Schema")
    b.one(".detail", "Table size")
    console.page("Load & backup")
    b.press(".choice button", "Back up")
    c.check(b"pen" in b.file(".sqlite"), "the backup")
    complaints = [text for text in b.complaints() if "favicon" not in text]
    c.check(not complaints, f"the console sent a request that was refused: {complaints}")


@guide_form.plain
def single_privileges(c):
    """With any one privilege, no page that is offered sends a request that is refused."""
    admin, b = started(c), c.browser()
    admin.json("PUT", "/databases/shop")
    user = admin.member("user", permissions=["ui", "status"])
    for database in ("default", "shop"):
        admin.within(database).sql("CREATE TABLE orders(id INTEGER PRIMARY KEY)", "INSERT INTO orders VALUES(1)")
        for i, (privilege, table) in enumerate((("select", "orders"), ("insert", "orders"), *((name, None) for name in ("select", "delete", "schema", "past", "backup", "load", "branch")))):
            b.open("about:blank")       # The last page polls with the former privilege.
            admin.role(f"{database}{i}", grant(privilege, database, table))
            admin.json("POST", "/access/users/user", {"roles": ["user", f"{database}{i}"]})
            console = Console(b, f"http://{login('user', user.token)}{admin.node.address()}")
            for page in shown(b, "nav a"):
                console.page(page)
                b.driver.execute_async_script("fetch(`${location.origin}/console/rights`).then(() => requestIdleCallback(arguments[0]))")
                faults = shown(b, "main .error") + [text for text in b.complaints() if "favicon" not in text]
                c.check(not faults, f"{page} with {privilege} on {table or 'all'} of {database}: {faults}")


@guide_form.plain
def activity_through_rq_proxy(c):
    """The proxy refuses requests about one node, and the page must say so."""
    admin = started(c)
    b = console_of(c, rqproxy.started(c, [admin.node]), login(ADMIN, ADMIN_PASSWORD), "activity").browser
    b.one(".activity", "To see the running requests, open the console at a node's own address")
    b.press(".statistics button", "Reset statistics")
    b.press("dialog button", "Reset")
    b.one(".statistics .error", "Cannot reset the statistics")


@guide_form.plain
def mirrors(c):
    """A mirror chooses its own name."""
    admin = started(c)
    admin.sql("CREATE TABLE t(x)")
    for name in (MARKUP, "till 7"):
        admin.request("POST", "/db/pages?mirror=" + quote(name, safe=""), b"")
    b = console_of(c, rqproxy.started(c, [admin.node]), login(ADMIN, ADMIN_PASSWORD), "mirrors").browser
    b.one("main", "2 mirrors: 2 first copy.")
    c.check(sorted(shown(b, "main td:first-child")) == sorted([MARKUP, "till 7"]), f"the names: {shown(b, 'main td:first-child')}")
    b.one("main input[type=search]").send_keys("TILL")
    b.wait("the filter", lambda: shown(b, "main td:first-child") == ["till 7"])


def new_owner(c):
    """On the guide's setup, each address of the database leads to its console. Nothing there fails, or names another database."""
    node = c.node("n1")
    node.wait_ready()
    c.need(ask(node, "PUT", "/databases/payroll", {"owner": "payroll"}).status == 201, "another tenant")
    b, own = c.browser(), rqproxy.started(c, [node], "-database", named_form.NAME)
    for address in (node.address() + named_form.base(), node.address(), own.address()):
        b.open("about:blank")
        b.open(f"http://{login(guide_form.OWNER, guide_form.token(node))}{address}/")
        b.one(".empty button", "New table")
        c.check(shown(b, "nav a") == ["Data", "SQL", "Schema", "Mirrors", "Load & backup", "Databases"], f"pages at {address}: {shown(b, 'nav a')}")
        c.check([o.text for o in Select(b.one("select.database")).options] == [named_form.NAME], f"databases at {address}")
        for page in shown(b, "nav a"):
            b.press("nav a", page)
            b.one("nav a[aria-current]", page)
            b.driver.execute_async_script("fetch(`${location.origin}/console/rights`).then(() => requestIdleCallback(arguments[0]))")
            faults = shown(b, "main .error, .notice") + [text for text in b.complaints() if "favicon" not in text]
            c.check(not faults and "payroll" not in b.driver.page_source, f"{page} at {address}: {faults}")
        b.press("nav a", "Load & backup")
        c.check("--all" not in b.one(".transfer", "Saves only").text, "an administrator's command is suggested")
