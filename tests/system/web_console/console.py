#!/usr/bin/env python3
"""The web console in a real Chromium: each page as a person uses it, names and values that look like markup, a
user who may only read, HTTPS, a cluster without a leader, the switch that turns it off; and the types of its scripts.
"""

import base64
import hashlib
import json
import os
import sqlite3
import subprocess
import re
import sys
import threading

sys.path.insert(0, os.path.join(os.path.dirname(os.path.abspath(__file__)), ".."))
sys.path.append(os.path.join(os.path.dirname(os.path.abspath(__file__)), "../../lint"))
import guide_form
import node_tools
from cases import HERE, arguments, main
from web_console.console_access import access_management, activity_through_rq_proxy, database_owner, mirrors, new_owner, restricted_users, single_privileges
from web_console.console_databases import named_databases, the_database_is_named, the_times_of_backups
from web_console.console_edits import exact_values, failed_commits, lost_answers, tables_made_for_a_load, the_right_cell
from web_console.console_management import an_owners_database, database_management, many_databases
from web_console.console_origins import origins_over_plain_http
from web_console.console_page import MARKUP, BrowserCase, Console, console_of
from web_console.console_past import changed_rows_of_a_whole_table, the_past_of_a_table, undo_of_a_request
from web_console.console_rows import changes_of_rows, hostile_rows, long_values, pages_of_rows
from web_console.console_sql import new_tables, schema_forms, texts
from cluster_nodes import ask, execute, led, query, wait_for
from http_api.http_tls import Https, make_certificates
from loading.interfaces import FILES
from selenium.webdriver.common.keys import Keys
from selenium.webdriver.support.ui import Select

VALUE = "<script>document.title=2</script>"


# A text, and how many statements it has.
TEXTS = [("", 0), (" ; -- nothing;", 0), ("SELECT ';' ; SELECT 2", 2), ("SELECT \"a;b\" /* ; */;", 1), ("SELECT [a;b], `;`", 1),
         ("CREATE TEMP TRIGGER t AFTER INSERT ON a BEGIN SELECT CASE 1 WHEN 1 THEN 2 END; DELETE FROM a; END; SELECT 1;", 2),
         ("EXPLAIN CREATE TRIGGER t AFTER INSERT ON a BEGIN SELECT 1; END", 1), ("BEGIN; SELECT 1; END;", 3)]


def sql(c):
    node = c.node("n1")
    node.wait_ready()
    execute(node, 'CREATE TABLE "%s"(id INTEGER PRIMARY KEY, "%s" TEXT, data BLOB, amount REAL)' % (MARKUP.replace('"', '""'), VALUE),
            ['INSERT INTO "%s" VALUES(?, ?, ?, ?)' % MARKUP.replace('"', '""'), 9007199254740993, VALUE, [0, 255], 2.0],
            ['INSERT INTO "%s" VALUES(?, ?, ?, ?)' % MARKUP.replace('"', '""'), -9223372036854775808, "=1+1", None, 1.5],
            "CREATE TABLE customers(id INTEGER PRIMARY KEY, name TEXT, city TEXT)")
    console = console_of(c, node, page="sql")
    b = console.browser

    # Text stays text, numbers stay exact.
    said = console.run('SELECT * FROM "%s" ORDER BY id DESC;' % MARKUP.replace('"', '""'))
    wanted = [["9007199254740993", VALUE, "x'00ff'", "2.0"], ["-9223372036854775808", "=1+1", "NULL", "1.5"]]
    c.check(said.startswith("2 rows") and console.rows() == wanted, "values: %s, %s" % (said, console.rows()))
    for ending, check in (("csv", lambda text: b"'=1+1" in text and b"9007199254740993" in text),
                          ("json", lambda text: json.loads(text)[0]["id"] == 9007199254740993), ("sql", loads_again)):
        b.press(".files button", ending.upper())
        text = b.file(ending)
        c.check(check(text), "saved as %s: %r" % (ending, text))

    # Statements together, one by one, with parameters, wrong ones.
    console.run("INSERT INTO customers(name, city) VALUES('Fiona', 'Galway');\nINSERT INTO nowhere VALUES(1);")
    c.check("no such table: nowhere" in b.text(".message") and query(node, "SELECT count(*) FROM customers") == [(0,)], "an error undoes the others: %s" % b.text(".result"))
    console.run("CREATE TRIGGER t AFTER INSERT ON customers BEGIN UPDATE customers SET city = upper(city) WHERE id = new.id; END;\n"
                "INSERT INTO customers(name, city) VALUES('Fiona', 'Galway');\nSELECT city FROM customers;")
    c.check(console.rows() == [["GALWAY"]] and len(b.all(".results [role=tab]")) == 3, "three results: %s" % console.rows())
    b.one(".editor textarea").click()
    b.keys(Keys.CONTROL, "a")
    b.one(".editor textarea").send_keys("SELECT :a + 1, typeof(:b), typeof(:c), 7 / :d, 7 / :e")
    b.wait("fields for the parameters", lambda: len(b.all(".parameters input")) == 5)
    for field, text in zip(b.all(".parameters input"), ("9007199254740992", "'7'", "", "2.0", "2")):
        field.send_keys(text)
    b.one(".editor textarea").click()
    console.result((Keys.CONTROL, Keys.ENTER))
    c.check(console.rows() == [["9007199254740993", "text", "null", "3.5", "3"]], "parameters: %s" % console.rows())

    value = b.js("document.querySelector('script').src").replace("main.js", "sql/parameters.js")
    typed = ["1e999", "-.5e400", "+1.e3", "007", "-0.50", "1e", "Infinity"]
    found = b.driver.execute_async_script("const [value, texts, done] = arguments; import(value).then(m => done(texts.map(t => m.valueOf(t))))", value, typed)
    wanted = [("1.0e999", "too large"), ("-0.5e400", "too large"), ("1.0e3", "REAL"), ("7", "INTEGER"), ("-0.50", "REAL"), ('"1e"', "TEXT"), ('"Infinity"', "TEXT")]
    c.check([(f["json"], f["type"]) for f in found] == wanted and all(json.loads(f["json"]) is not None for f in found), "values as JSON: %s" % found)

    # Several runs are one connection.
    console.run("BEGIN;")
    console.run("INSERT INTO customers(name, city) VALUES('Una', 'Sligo');\nINSERT INTO customers(name, city) VALUES('Ida', 'Cork');")
    open_before = b.js("[...document.querySelectorAll('.toolbar span')].some(s => !s.hidden && s.textContent === 'A transaction is open')")
    c.check(open_before and query(node, "SELECT count(*) FROM customers WHERE name IN ('Una', 'Ida')") == [(0,)], "nobody sees them before COMMIT: %s" % b.text(".result"))
    console.run("COMMIT;")
    c.check(query(node, "SELECT count(*) FROM customers WHERE name IN ('Una', 'Ida')") == [(2,)], "COMMIT in another run: %s" % b.text(".result"))
    console.run("CREATE TEMP TABLE kept AS SELECT 7 AS seven;")
    console.run("SELECT seven FROM kept;")
    c.check(console.rows() == [["7"]], "a temporary table lasts: %s" % b.text(".result"))
    console.run("DROP TABLE kept;")
    console.run("DELETE FROM customers WHERE name IN ('Una', 'Ida');")

    # Completion knows the columns of the table; the key takes one.
    b.keys(Keys.CONTROL, "a")
    b.one(".editor textarea").send_keys("SELECT * FROM customers WHERE ci")
    c.check("city" in b.one(".completion").text, "completion: %s" % b.text(".completion"))
    b.keys(Keys.TAB)
    c.check(b.js("document.querySelector('textarea').value").endswith("WHERE city"), "the completed word")

    scan = b.js("document.querySelector('script').src").replace("main.js", "sql/scan.js")
    counts = b.driver.execute_async_script("const [scan, texts, done] = arguments; import(scan).then(m => done(texts.map(t => m.statements(t).length)))", scan, [t for t, _ in TEXTS])
    c.check(counts == [n for _, n in TEXTS], "statements in texts: %s" % counts)

    # A long result: few elements, and its last row at once.
    said = console.run("WITH RECURSIVE n(i) AS (SELECT 1 UNION ALL SELECT i + 1 FROM n WHERE i < 100000) SELECT i, 'row ' || i AS name, i * 1.5 AS x FROM n;")
    b.one(".grid").click()
    b.keys(Keys.CONTROL, Keys.END)
    c.check(said.startswith("100,000 rows") and console.rows()[-1] == ["100000", "row 100000", "150000.0"], "the last row: %s %s" % (said, console.rows()[-1:]))
    c.check(len(console.rows()) < 100, "%d rows are in the page" % len(console.rows()))
    took = b.js("(() => { const g = document.querySelector('.grid'), begin = performance.now(); for (let i = 0; i < 50; i++) { g.scrollTop = i * 50000; "
                "g.dispatchEvent(new Event('scroll')); g.getBoundingClientRect(); } return performance.now() - begin })()")
    c.check(took < 5000, "50 jumps take %.0f ms" % took)

    # The schema shows the same names, and nothing ran.
    console.page("Schema")
    b.press(".names a", MARKUP)
    c.check(VALUE in b.one(".detail", VALUE).text and b.js("document.title").startswith("Schema"), "the schema: %s" % b.text(".detail"))
    b.press(".detail a", "Show rows")
    b.wait("its rows", lambda: len(console.rows()) == 2)
    c.check(b.js("document.querySelectorAll('main img, main script').length") == 0, "markup became elements")
    origins = b.js("[...new Set(performance.getEntriesByType('resource').map(e => new URL(e.name).origin))]")
    c.check(origins == ["http://" + node.address()], "who was asked: %s" % origins)
    c.check(not [m for m in b.complaints() if "favicon" not in m], "the browser complains")


def hints(c):
    node = c.node("n1")
    node.wait_ready()
    console = console_of(c, node, page="sql")
    b = console.browser
    for statement, hint in (("SHOW TABLES;", "Hint: use SELECT name FROM sqlite_schema WHERE type = 'table'"), ("SELEC 1;", None), ("BEGIN;", None),
                            ("TRUNCATE t;", "Hint: SQLite has no TRUNCATE: use DELETE FROM TABLE"), ("ROLLBACK;", None)):
        console.run(statement)
        c.check([e.text for e in b.all(".message .remedy")] == ([hint] if hint else []), "%s: %s" % (statement, b.text(".result")))
    for status, body in ((200, '{"results":[\n{"error":"wrong"}\n]}'), (403, "wrong")):
        b.driver.execute_script("const [body, status, hint] = arguments; window.realFetch ??= fetch; window.fetch = (url, options) => url.includes('session=') ? "
                                "Promise.resolve(new Response(body, {status, headers: {'X-Rq-Reason': hint}})) : realFetch(url, options)", body, status, MARKUP)
        console.run("SELECT %d;" % status)
        c.check("Hint: " + MARKUP in b.text(".result .message"), "with status %d, a hint is shown as text: %s" % (status, b.text(".result")))


def loads_again(text):
    db = sqlite3.connect(":memory:")
    db.execute('CREATE TABLE "%s"(id INTEGER PRIMARY KEY, "%s" TEXT, data BLOB, amount REAL)' % (MARKUP.replace('"', '""'), VALUE))
    db.executescript(text.decode())
    return db.execute("SELECT * FROM \"%s\" ORDER BY id DESC" % MARKUP.replace('"', '""')).fetchall() == [
        (9007199254740993, VALUE, b"\0\xff", 2.0), (-9223372036854775808, "=1+1", None, 1.5)]


@guide_form.plain
def unenforced_foreign_keys(c):
    node = c.node("n1", "-fk=false")
    node.wait_ready()
    execute(node, "CREATE TABLE parent(id INTEGER PRIMARY KEY)", "CREATE TABLE child(parent REFERENCES parent)")
    b = console_of(c, node).browser
    b.one(".notice", "Foreign keys are declared but not enforced. To enforce them, run rqctl foreign-keys on")
    c.need(ask(node, "PUT", "/db/foreign-keys").status == 200, "the switch")
    wait_for("the notice to go", 60, lambda: not b.nth(".notice").is_displayed(), 0.2)


def files_are_read_alike(c):
    node = c.node("n1")
    node.wait_ready()
    console = console_of(c, node)
    b = console.browser
    console.page("Load & backup")
    for i, (text, stored) in enumerate(FILES):
        path = os.path.join(node.work_dir, f"amounts{i}.csv")
        with open(path, "w", encoding="utf-8") as f:
            f.write(text)
        b.nth("#load-file").send_keys(path)
        b.one(".choice", f"amounts{i}.csv")
        b.one(".first-rows", "amount")
        b.press(".choice button", "Load")
        wait_for("the table", 60, lambda i=i: query(node, f"SELECT 1 FROM sqlite_schema WHERE name = 'amounts{i}'"))
        b.one(".progress", f"Loaded {len(stored)} rows")
        c.check(query(node, f"SELECT amount FROM amounts{i}") == [(value,) for value in stored], f"read as by /db/load: {text!r}")


def data_in_and_out(c):
    node = c.node("n1")
    node.wait_ready()
    console = console_of(c, node)
    b = console.browser
    console.page("Load & backup")
    path = os.path.join(node.work_dir, "towns.csv")
    with open(path, "w", encoding="utf-8") as f:
        f.write("name,people\nGalway,85000\nLisboa,545000\n")
    b.nth("#load-file").send_keys(path)
    b.one(".first-rows", "545000")
    c.check(query(node, "SELECT count(*) FROM sqlite_schema") == [(0,)], "a look at the file stores nothing")
    b.press(".choice button", "Load")
    b.one(".progress", "Loaded 2 rows")
    c.check(query(node, "SELECT sum(people) FROM towns") == [(630000,)], "the rows of the file")
    path = os.path.join(node.work_dir, "people.csv")
    with open(path, "w", encoding="utf-8") as f:
        f.write("guest,home\nAnn,Galway\n")
    b.nth("#load-file").send_keys(path)
    b.one(".preview .message", "Is the first line a header")
    b.one(".preview select[name=header]").send_keys("yes")
    b.one(".first-rows", "guest")
    b.press(".choice button", "Load")
    b.one(".progress", "Loaded 1 row")
    c.check(query(node, "SELECT guest, home FROM people") == [("Ann", "Galway")], "the question of a load is answered")
    path = os.path.join(node.work_dir, "prices.csv")
    with open(path, "w", encoding="utf-8") as f:
        f.write("code;price\n7;3,50\n8;1,25\n")
    b.nth("#load-file").send_keys(path)
    detected = b.one(".first-rows", "price")  # it already shows the same numbers
    Select(b.one(".preview select[name=decimal]")).select_by_value("comma")
    b.wait("the next preview", lambda: b.one(".first-rows", "price") != detected)
    b.one(".first-rows td.float", "3.5")
    Select(b.one(".first-rows select")).select_by_value("TEXT")
    b.one(".first-rows td.text", "7")
    b.press(".choice button", "Load")
    b.one(".progress", "Loaded 2 rows")
    c.check(query(node, "SELECT * FROM prices") == [("7", 3.5), ("8", 1.25)], "the rows are stored as they were shown")
    for name, numbers, shown in (("stock", "", "column qty would become TEXT"), ("counted", "qty,price", "Loaded 2 rows")):
        path = os.path.join(node.work_dir, name + ".csv")
        with open(path, "w", encoding="utf-8") as f:
            f.write(f'item,qty,price\n{name},3,4.5\ncups,"1,500",n/a\n')
            f.write("" if numbers else "pens,2,1\n")  # so that the next load cannot be mistaken for this one
        b.nth("#load-file").send_keys(path)
        b.one(".first-rows", name)
        b.one(".preview input[name=numbers]").send_keys(numbers + "\t")
        b.one(".first-rows td.integer" if numbers else ".first-rows td.text", "1500" if numbers else "1,500")
        b.press(".choice button", "Load")
        b.one(".progress", shown)
    c.check(query(node, "SELECT sum(qty), count(price) FROM counted") == [(1503, 1)], "the columns are read as numbers")
    path = os.path.join(node.work_dir, "weights.csv")
    with open(path, "w", encoding="utf-8") as f:
        f.write("id;price;kg\n1;12,5;1,200\n2;7,75;2.5\n")
    b.nth("#load-file").send_keys(path)
    b.one(".first-rows td.float", "12.5")
    b.one(".preview .message", "Numbers such as 1,200")
    b.press(".choice button", "Back up")
    b.one(".progress", "Saved")
    copy = os.path.join(node.work_dir, "copy.sqlite")
    with open(copy, "wb") as f:
        f.write(b.file("sqlite"))
    c.check(sqlite3.connect(copy).execute("SELECT name FROM towns ORDER BY people").fetchall() == [("Galway",), ("Lisboa",)], "the backup")
    execute(node, "DELETE FROM towns")
    b.nth("#load-file").send_keys(copy)
    b.press(".choice button", "Load")
    b.press("dialog button", "Replace")
    b.wait("the backup is back", lambda: query(node, "SELECT count(*) FROM towns") == [(2,)])


@guide_form.plain
def activity(c):
    """What runs is shown, and can be ended."""
    node = c.node("n1")
    node.wait_ready()
    execute(node, "CREATE TABLE towns(people)")
    query(node, "SELECT sum(people) FROM towns")
    console = console_of(c, node)
    b = console.browser
    b.one(".names a", "towns")
    answers = []
    endless = "WITH RECURSIVE n(i) AS (SELECT 1 UNION ALL SELECT i + 1 FROM n) SELECT count(*) FROM n"
    asked = threading.Thread(target=lambda: answers.append(ask(node, "POST", "/db/query?level=none", [endless], 60)))
    asked.start()
    console.page("Activity")
    b.one(".statements", "RECURSIVE")
    c.check("default" in b.text(".statements"), "the running request's database: %s" % b.text(".statements"))
    b.press(".statements button", "Plan")
    b.one("dialog .plan", "RECURSIVE STEP")
    b.press("dialog button", "Close")
    b.press(".statements button", "Stop")
    asked.join()
    c.check(answers[0].status == 500, "the ended query: %d %s" % (answers[0].status, answers[0].body))
    b.one(".statistics", "SELECT sum(people) FROM towns")
    c.check("pragma_table" not in b.text(".statistics") and "rq console" not in b.text(".statistics"), "the console's queries are listed: %s" % b.text(".statistics"))
    b.press(".activity label", "own queries")
    b.one(".statistics", "SELECT /* rq console */")
    b.wait("the lag, well before the first minute ends", lambda: "this node 0" in b.text(".charts"), 40)
    # The node remembers what it did while nobody looked.
    b.wait("the charts", lambda: len(b.all(".chart path[d^=M]")) >= 4)

    def has_all_figures():
        past = json.loads(ask(node, "GET", "/console/figures/0").body)
        places = [past["figures"].index(name) + 1 for name in ("reads", "writes", "requests")]
        return all(any(sample[place] > 0 for sample in past["samples"]) for place in places)
    wait_for("a sample of the node's reads, writes and requests", 60, has_all_figures, 0.5)    # it takes one every five seconds


@guide_form.plain
def cluster(c):
    nodes = c.started(3)
    led(nodes)
    first, others = nodes[0], list(nodes)[1:]
    if nodes.leader() is not first:
        ask(first, "POST", "/leader?wait", {"id": "n1"}, 30)
    console = console_of(c, first)
    b = console.browser
    console.page("Cluster")
    b.one(".figures dd", "none yet")
    b.one(".settings [data-key=concurrent] dd", "off")
    ask(first, "PUT", "/db/concurrent")
    b.one(".settings [data-key=concurrent] dd", "on")
    b.press("tr:nth-child(2) button", "Make leader")
    b.press("dialog button", "Make leader")
    b.one(".message", "is now the leader")
    c.check(b.wait("the new leader", lambda: "leader" in b.one("tbody tr:nth-child(2)").text), "the table names it")

    # A follower shows every member's lag, even that of one that is down.
    def lags():
        return b.js("[...document.querySelectorAll('[data-title=Lag]')].map((e) => e.textContent)")
    b.wait("no lag", lambda: lags() == ["0 entries"] * 3)
    others[1].kill_tree()
    for n in range(3):
        execute(first, "CREATE TABLE missed_%d(a)" % n)
    b.wait("the lag of n3", lambda: lags()[:2] == ["0 entries"] * 2 and int(lags()[2].split()[0]) >= 3)
    b.press("tr:nth-child(3) button", "Remove")
    b.press("dialog button", "Cancel")
    c.check(len(json.loads(ask(first, "GET", "/nodes?ver=2").body)["nodes"]) == 3, "who cancels removes nobody")
    b.press("tr:nth-child(3) button", "Remove")
    b.press("dialog button", "Remove n3")
    b.one(".message", "was removed")
    wait_for("two members", 30, lambda: len(json.loads(ask(first, "GET", "/nodes?ver=2").body)["nodes"]) == 2)

    # Nobody leads: the console says so, and still reads.
    execute(first, "CREATE TABLE t(a)", "INSERT INTO t VALUES(7)")
    others[0].kill_tree()
    b.one(".notice", "There is no leader: writes are blocked. Start the members that are down")
    for page in ("SQL", "Schema", "Activity"):
        console.page(page)
        c.check(b.one(".notice p").value_of_css_property("color") == "rgba(177, 40, 31, 1)", "it stands in red above the page %s" % page)
    b.open("http://%s/console/" % first.address())
    console.page("SQL")
    b.one(".sql select").send_keys("none")
    console.run("SELECT a FROM t;")
    c.check(console.rows() == [["7"]], "a read without a leader: %s" % console.rows())


@guide_form.plain
def with_an_offline_replica(c):
    leader = c.node("n1", "-raft-priority", "3")
    leader.wait_ready()
    replicas = [c.node(name, "-raft-non-voter", "-join", leader.raft_address()) for name in ("a1", "a2")]
    for replica in replicas:
        replica.wait_ready()
    replicas[1].stop()
    console = console_of(c, replicas[0])
    b = console.browser
    console.page("Cluster")
    b.one("p.replicas", "2 read replicas, 1 offline.")
    b.one(".notice p[data-level=warning]", "Read replicas are offline: a2")
    c.check("priority 3" in b.one("tbody tr:nth-child(1)").text and "offline" in b.one("tbody tr:nth-child(2)").text,
            "the voter comes first, and then the offline replica")


@guide_form.plain
def with_a_witness(c):
    full = c.node("n1")
    full.wait_ready(60)
    c.node("w", "-witness", "-join", full.raft_address())
    console = console_of(c, full)
    b = console.browser
    console.page("Cluster")
    execute(full, "CREATE TABLE t(a)")
    execute(full, "INSERT INTO t VALUES(zeroblob(3000000))")
    b.wait("the size and the expiry of the changes", lambda: re.search(r"3\.0 MB\s+.*\d:\d\d", b.one("table.disk tr[data-key=Changes]").text))
    c.check("at entry" not in b.one("tr[data-key=rq-store]", "applying").text, "a service's row shows an index that may be a minute old")
    row = b.one("tbody tr", "witness").text
    c.check("Make leader" not in row, "the row of a witness: %s" % row)
    said = b.one("p.writes", "Writes are on n1 alone since")
    c.check(said.value_of_css_property("color") == "rgba(177, 40, 31, 1)", "writes on one disk aren't said in red")
    ask(full, "PUT", "/db/changes")
    b.one("table.disk tr[data-key=Changes]", "at 1.1 GB (-changes-limit)")
    ask(full, "PUT", "/databases/shop")
    b.one("table.disk tr[data-key=Changes]", "1 d after each write; change streams at 1.1 GB")


@guide_form.plain
def without_a_mouse(c):
    """By keyboard alone, and on a narrow screen: what has the focus keeps it, and no button is out of sight."""
    node = c.node("n1")
    node.wait_ready()
    execute(node, 'CREATE TABLE " "(a)', 'CREATE TABLE "b\n\u202ec"(a)', "CREATE TABLE customers(id INTEGER PRIMARY KEY, name)", "INSERT INTO customers(name) VALUES('Fiona')")
    console = console_of(c, node, page="sql")
    b = console.browser
    b.driver.execute_cdp_cmd("Emulation.setDeviceMetricsOverride", {"width": 400, "height": 800, "deviceScaleFactor": 1, "mobile": False})

    def focus():
        return b.js("document.activeElement === document.body ? '' : document.activeElement.textContent")

    def tab_to(text):
        b.wait("the focus on " + text, lambda: text in focus() or b.keys(Keys.TAB))

    b.one(".editor textarea").send_keys("SELECT 'a draft'")
    b.driver.refresh()
    b.wait("the draft is kept", lambda: b.js("document.querySelector('.editor textarea')?.value") == "SELECT 'a draft'")
    b.keys(Keys.TAB)
    c.check("Skip" in focus(), "the first stop: %s" % focus())
    tab_to("Schema")
    b.keys(Keys.ENTER)
    b.one(".names a", "customers")
    names = [e.text.split("\n")[0] for e in b.all(".names a")]
    c.check(names == ["␣", "b↵·c", "customers"], "names that nobody would see: %s" % names)
    tab_to("customers")
    b.keys(Keys.ENTER)
    b.one(".detail h2", "customers")
    c.check("customers" in focus(), "the focus stays where it was: %s" % focus())
    tab_to("Show rows")
    b.keys(Keys.ENTER)
    b.wait("its rows", lambda: console.rows() == [["1", "Fiona"]])
    for page, there in (("Cluster", "Remove"), ("Activity", "Reset statistics"), ("Load & backup", "Back up")):
        console.page(page)
        b.one("main button", there)
        outside = b.js("[...document.querySelectorAll('main button')].filter(e => e.getBoundingClientRect().right > innerWidth).map(e => e.textContent)")
        c.check(not outside, "%s: out of sight on a narrow screen: %s" % (page, outside))

    # What an outage had said goes with it; a file that misses its place doesn't take the console's.
    console.page("Cluster")
    port = node.http_port
    node.kill_tree()
    b.one(".message", "can't be reached")
    node.start()
    b.wait("the message is gone", lambda: not b.one(".cluster").text.count("can't be reached"))
    c.check(node.http_port == port and b.js("!document.querySelector('main').dispatchEvent(Object.assign(new Event('drop', { bubbles: true, cancelable: true }), "
                                            "{ dataTransfer: { types: ['Files'] } }))"), "a dropped file")


@guide_form.plain
def who_may_only_read(c):
    node = c.node("n1", start=False)
    file = make_certificates(os.path.join(node.work_dir, "tls"))
    users = os.path.join(node.work_dir, "users.json")
    with open(users, "w", encoding="utf-8") as f:
        json.dump([{"username": "reader", "password": "secret", "perms": ["ui", "query"]}, {"username": "*", "perms": ["ready"]}], f)
    os.chmod(users, 0o600)
    node.command[-1:-1] = ["-auth", users, "-http-cert", file("http-cert.pem"), "-http-key", file("http-key.pem")]
    node.start()
    wait_for("the node", 60, lambda: ready(node, file("http-ca.pem")))
    key = subprocess.run("openssl x509 -in %s -pubkey -noout | openssl pkey -pubin -outform der" % file("http-cert.pem"), shell=True, check=True, capture_output=True)
    browser = c.browser(trusted_key=base64.b64encode(hashlib.sha256(key.stdout).digest()).decode())
    console = Console(browser, "https://reader:secret@" + node.address(), "sql")
    c.check("reader" in browser.text(".user"), "who is logged in: %s" % browser.text(".user"))
    console.run("SELECT 6 * 7;")
    c.check(console.rows() == [["42"]], "a query: %s" % console.rows())
    console.run("CREATE TABLE t(a);")
    c.check("error" in browser.nth(".result .message").get_attribute("class"), "a write is refused")
    status = browser.driver.execute_async_script("fetch(location.origin + '/console/figures/0').then(r => arguments[0](r.status), arguments[0])")
    c.check(status == 403, "what the node did takes the permission status: %s" % status)
    c.check(browser.text("nav a") == "Data SQL Schema", "only pages that work are offered: %s" % browser.text("nav a"))
    for page, permission in (("cluster", "status"), ("activity", "status"), ("transfer", "load"), ("access", "access")):
        title = browser.js("[document.title, location.hash = arguments[0]][0]", page)
        browser.wait(page, lambda title=title: browser.js("document.title") != title)
        c.check(permission in browser.one(".empty", "Permission denied").text, "%s: %s" % (page, browser.text("main")))


def ready(node, ca):
    try:
        h = Https(node, ca)
        status = h.ask(target="/readyz")[0]
        h.close()
        return status == 200
    except OSError:
        return False


@guide_form.plain
def turned_off(c):
    node = c.node("n1", "-http-console=false")
    node.wait_ready()
    for path in ("/console/", "/console/rights"):
        answer = ask(node, "GET", path)
        c.check(answer.status == 404 and b"turned off" in answer.body, "%s: %d %r" % (path, answer.status, answer.body))


@guide_form.plain
def pages_of_other_sites(c):
    """Chromium calls localhost and 127.0.0.1 two sites: a page of one can't write to the other."""
    node, open_node, any_node = c.node("n1"), c.node("n2", "-http-allow-origin", "https://app.example"), c.node("n3", "-http-allow-origin", "*")
    write = "CREATE TABLE stolen(a)"    # a browser sends it as plain text
    foreign = {"Sec-Fetch-Site": "cross-site", "Origin": "https://app.example"}
    asked = {**foreign, "Content-Type": "application/json"}     # before this the browser asks
    for n, path, headers, wanted in ((node, "/db/execute", foreign, 403), (node, "/db/execute", {**foreign, "Content-Type": "Text/Plain; a=b"}, 403),
                                     (node, "/db/execute", {"Sec-Fetch-Site": "cross-site"}, 403),
                                     (node, "/db/execute", asked, 200), (node, "/db/query", foreign, 200),
                                     (node, "/db/execute", {"Sec-Fetch-Site": "same-origin"}, 200), (open_node, "/db/execute", foreign, 200),
                                     (open_node, "/db/execute", {**foreign, "Origin": "https://other.example"}, 403)):
        n.wait_ready()
        answer = n.client().request("POST", path, '["SELECT 1"]', headers)
        c.check(answer.status == wanted, "%s%s with %s: %d %r" % (n.node_id, path, headers, answer.status, answer.body))
    browser = c.browser()
    browser.open("http://localhost:%d/readyz" % open_node.http_port)
    any_node.wait_ready()
    for n, stolen in ((node, 0), (any_node, 1)):
        browser.driver.execute_async_script(
            "const done = arguments[2]; fetch(arguments[0], { method: 'POST', mode: 'no-cors', body: arguments[1] }).then(done, done)",
            "http://%s/db/execute" % n.address(), write)
        c.check(query(n, "SELECT count(*) FROM sqlite_schema WHERE name = 'stolen'") == [(stolen,)], "a page of another site writes to %s" % n.node_id)
    begun = json.loads(any_node.client().request("POST", "/db/tx", '["INSERT INTO stolen VALUES(1)"]').body)["transaction"]
    status = browser.driver.execute_async_script(
        "const done = arguments[1]; fetch(arguments[0], { method: 'DELETE', headers: { 'Idempotency-Key': 'k' } }).then(r => done(r.status), e => done(String(e)))",
        "http://%s/db/tx/%s" % (any_node.address(), begun))
    c.check(status == 200, "a page that is let in rolls a transaction back: %s" % status)


def types(c):
    """TypeScript's checker finds names, types and places of calls that don't fit in JavaScript, too."""
    done = subprocess.run([node_tools.install() / "node_modules/.bin/tsc", "-p", os.path.join(HERE, "../lint/tsconfig.json")], capture_output=True, text=True, timeout=300, check=False)
    c.check(done.returncode == 0, done.stdout)


def lacks(test):
    return node_tools.missing() if test is types else None


if __name__ == "__main__":
    parser = arguments(__doc__)
    parser.add_argument("--databases", type=int, default=120, help="in many_databases")
    parser.add_argument("--pictures", help="a directory for screenshots of the Databases page")
    args = parser.parse_args()
    sys.exit(main([sql, hints, texts, schema_forms, new_tables, pages_of_rows, hostile_rows, long_values, changes_of_rows, failed_commits,
                   the_past_of_a_table, changed_rows_of_a_whole_table, undo_of_a_request, tables_made_for_a_load, lost_answers, exact_values, the_right_cell,
                   named_databases, the_database_is_named, the_times_of_backups,
                   unenforced_foreign_keys, files_are_read_alike, data_in_and_out, activity, cluster, with_an_offline_replica, with_a_witness, without_a_mouse, who_may_only_read,
                   access_management, restricted_users, database_owner, *([new_owner] if guide_form.is_on() else []), single_privileges, activity_through_rq_proxy, mirrors,
                   database_management, an_owners_database, many_databases, turned_off, pages_of_other_sites, origins_over_plain_http, types], BrowserCase, args, lacks))
