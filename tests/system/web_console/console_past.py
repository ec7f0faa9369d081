"""A table's history in the console, in a real Chromium: comparisons, reverted rows and undone requests. console.py runs these cases."""

import datetime
import json
import time
import zoneinfo

import guide_form
from cluster_nodes import ask, execute, query
from web_console.console_page import MARKUP, console_below, console_of
from web_console.console_rows import Rows
from selenium.webdriver.common.keys import Keys


def slide(b, which, key, said):
    b.one(".timeline[aria-busy=false]")
    b.nth(".timeline input[type=range]", which).send_keys(key)
    b.one(".timeline[aria-busy=false] [role=status]", said)


def type_time(b, label, text, said):
    b.one(".timeline input[aria-label=%s]" % label).send_keys(Keys.CONTROL, "a", Keys.NULL, text, Keys.ENTER)
    b.one(".timeline[aria-busy=false] [role=status]", said)


def write(node, *statements):
    """Returns the index of the request. It doesn't share its state in the history with the next one."""
    response = json.loads(ask(node, "POST", "/db/execute?transaction&raft_index", statements).body)
    if any("error" in result for result in response["results"]):
        raise ValueError(response)
    time.sleep(0.05)
    return response["raft_index"]


@guide_form.plain
def the_past_of_a_table(c):
    """Only the default database's history begins after its first write, so that the table exists at the slider's start."""
    node = c.node("n1")
    node.wait_ready()
    execute(node, "CREATE TABLE t(id INTEGER PRIMARY KEY, name TEXT, twice AS (id * 2))", ["INSERT INTO t(name) VALUES('stays'), ('old'), (?)", MARKUP])
    before = query(node, "SELECT * FROM t")
    execute(node, "UPDATE t SET name = 'new' WHERE id = 2", "INSERT INTO t(name) VALUES('added')", "DELETE FROM t WHERE id = 3")
    view = Rows(console_of(c, node))
    b = view.browser
    view.open("t")
    b.press(".tools button", "History")
    slide(b, 0, Keys.HOME, "1 changed, 1 deleted, 1 added")
    c.check(b.text(".timeline td.other").split() == ["old", "new"] and "added" in b.text(".timeline tr.added"), "what has changed is marked: %s" % b.text(".timeline table"))
    slide(b, 1, Keys.HOME, "0 changed, 0 deleted, 0 added")
    slide(b, 1, Keys.END, "1 changed, 1 deleted, 1 added")
    for kind in ("changed", "deleted", "added"):
        b.press(".timeline tr.%s button" % kind, "Revert")
    view.commit()
    b.one(".message", "3 changes committed")
    c.check(query(node, "SELECT * FROM t") == before, "the rows are as they were")
    b.one(".timeline [role=status]", "0 changed, 0 deleted, 0 added")

    ask(node, "DELETE", "/db/history")
    b.js("(location.hash = 'data/t?up=name')")
    b.one(".no-history", "rqctl history on")
    b.one(".timeline [role=status]", "no history is kept")


# The kinds and keys of the rows that differ between two states.
SEARCH = """
const [root, name, filters, states, done] = arguments;
(async () => {
  const { changedRows, kindOf } = await import(root + "data/compare.js"), { readCatalog, tableNamed } = await import(root + "schema/catalog.js"), found = [];
  await readCatalog();
  for await (const { pairs } of changedRows({ table: tableNamed(name), view: { filters, sort: "", down: false }, states, signal: new AbortController().signal }))
    found.push(...pairs.map((pair) => [kindOf(pair), ...(pair.after ?? pair.before).key.map((cell) => cell.value)].join(" ")));
  return found.sort();
})().then(done, (error) => done(String(error)));
"""
NUMBERS = "WITH RECURSIVE n(i) AS (SELECT 1 UNION ALL SELECT i + 1 FROM n WHERE i < %d) SELECT"


def changed_rows_of_a_whole_table(c):
    node = c.node("n1")
    node.wait_ready()
    write(node, "CREATE TABLE orders(id INTEGER PRIMARY KEY, status TEXT, note TEXT)", "CREATE TABLE w(a TEXT COLLATE NOCASE, b INTEGER, v, PRIMARY KEY(a, b DESC)) WITHOUT ROWID")
    first = write(node, "INSERT INTO orders " + NUMBERS % 2500 + " i, 'open', iif(i = 1700, hex(zeroblob(9000)) || 'a', NULL) FROM n",
                  "INSERT INTO w " + NUMBERS % 1500 + " char(65 + i % 3 + i % 2 * 32), i, i % 5 FROM n")
    between = datetime.datetime.now(zoneinfo.ZoneInfo("Asia/Kolkata"))
    time.sleep(0.05)
    old = {(a, b): v for a, b, v in query(node, "SELECT * FROM w")}
    second = write(node, "UPDATE orders SET status = 'paid' WHERE id = 2400", "UPDATE orders SET note = replace(note, 'a', 'b') WHERE id = 1700",
                   "INSERT INTO w " + NUMBERS % 1000 + " 'a', -i, 1 FROM n", "DELETE FROM w WHERE a = 'b' AND b < 1200", "UPDATE w SET v = (v + 1) % 5 WHERE b % 97 = 0")
    new = {(a, b): v for a, b, v in query(node, "SELECT * FROM w")}
    view = Rows(console_of(c, node))
    b = view.browser
    b.driver.execute_cdp_cmd("Emulation.setTimezoneOverride", {"timezoneId": "Asia/Kolkata"})

    root = b.js("document.querySelector('script').src").replace("main.js", "")
    for filters in ([], [{"column": "v", "is": "=", "value": "1"}]):
        wanted = sorted("%s %s %d" % ("added" if key not in old else "deleted" if key not in new else "changed", *key) for key in old.keys() | new.keys()
                        if old.get(key) != new.get(key) and (not filters or 1 in (old.get(key), new.get(key))))
        found = b.driver.execute_async_script(SEARCH, root, "w", filters, [str(first), str(second)])
        c.check(found == wanted, "with the filters %s, %d of %d differences: %.200s" % (filters, len(found), len(wanted), found))

    view.open("orders")
    b.press(".tools button", "History")
    type_time(b, "From", str(first), "This page: 0 changed")
    b.press(".timeline label", "Changed rows only")
    b.one(".timeline [role=status]", "Whole table: 2 changed, 0 deleted, 0 added")
    c.check(b.text(".compared td:nth-child(3)") == "1700 2400", "a long value and a late row: %s" % b.text(".compared td:nth-child(3)"))
    type_time(b, "From", "25:00", "From is not a valid time")
    type_time(b, "From", between.strftime("%Y-%m-%d %H:%M:%S.%f")[:-3], "Whole table: 2 changed")
    type_time(b, "From", (between + datetime.timedelta(days=2)).strftime("%Y-%m-%d %H:%M"), "From is in the future")
    elsewhere = between.astimezone(datetime.timezone(datetime.timedelta(hours=-9, minutes=-30)))
    type_time(b, "From", elsewhere.isoformat(" ", "milliseconds"), "Whole table: 2 changed")
    type_time(b, "From", "16:05+1", "From is not a valid time")
    type_time(b, "From", between.strftime("%Y-%m-%d %I:%M:%S.%f")[:-3] + (" AM" if between.hour < 12 else " PM"), "Whole table: 2 changed")
    b.one("tr[data-request='%d']" % second, between.strftime("%Y-%m-"))
    type_time(b, "From", "-0s", "Whole table: 0 changed")
    type_time(b, "To", str(first), "From must not be later than To")
    type_time(b, "To", "now", "Whole table: 0 changed")

    write(node, "DELETE FROM orders WHERE id % 10 = 1")
    type_time(b, "From", str(second), "This page: 0 changed, 200 deleted")
    b.press(".timeline button", "Next page")
    b.one(".timeline [role=status]", "This page: 0 changed, 50 deleted")
    c.check("Next page" not in b.text(".timeline button"), "the last page")

    write(node, "ALTER TABLE orders ADD COLUMN paid")
    b.driver.refresh()
    b.press(".tools button", "History")
    type_time(b, "From", str(second), "The table's columns have changed since then")


def undo_of_a_request(c):
    node = c.node("n1")
    node.wait_ready()
    name = "a,b " + MARKUP
    quoted = '"%s"' % name.replace('"', '""')
    write(node, "CREATE TABLE %s(k TEXT PRIMARY KEY, v)" % quoted, "CREATE TABLE other(id INTEGER PRIMARY KEY, v)")
    first = write(node, ["INSERT INTO %s VALUES('x', 1), ('y', 2), (?, 3)" % quoted, MARKUP], "INSERT INTO other VALUES(1, 'right')")
    mistake = write(node, "DELETE FROM " + quoted, "UPDATE other SET v = 'wrong'", "CREATE INDEX stays ON other(v)", "PRAGMA user_version = 2")
    write(node, ["INSERT INTO %s VALUES(?, 'later')" % quoted, MARKUP])
    console, proxy = console_below(c, node, "/rq")
    b, view = console.browser, Rows(console)

    def undo(button):
        b.press("[data-request='%d'] button" % mistake)
        preview = b.one("dialog", "Undo request").text
        b.press("dialog button", button)
        return preview

    view.open(name)
    b.press(".tools button", "History")
    type_time(b, "From", str(first), "1 changed, 2 deleted")
    preview = undo("Cancel")
    c.check(all(part in preview for part in (name + " 2 0 0", "other 0 1 0", "another row has its key now", "CREATE INDEX stays", "user_version")), "the preview has all tables: %s" % preview)
    c.check(query(node, "SELECT v FROM other") == [("wrong",)], "Cancel undoes nothing")
    undo("Undo")
    outcome = b.one("dialog", "partly undone").text
    c.check("3 row changes reverted" in outcome and MARKUP in b.text("dialog td:nth-child(2)") and not b.all("img"), "the row that was left out: %s" % outcome)
    c.check("CREATE INDEX stays" in outcome and "user_version it was 0" in outcome, "what else was left out: %s" % outcome)
    c.check(query(node, "SELECT v FROM %s UNION ALL SELECT v FROM other ORDER BY 1" % quoted) == [(1,), (2,), ("later",), ("right",)], "the later write stays")
    b.press("dialog button", "Close")
    b.one(".timeline [role=status]", "1 changed, 0 deleted, 0 added")    # though the restored rows have other rowids
    b.press(".timeline tr.changed button", "Revert")
    b.one(".pending", "1 change")
    view.commit()
    b.one(".timeline [role=status]", "0 changed, 0 deleted, 0 added")

    write(node, ["DELETE FROM %s WHERE k = ?" % quoted, MARKUP])
    b.press("[data-request='%d'] button" % mistake)
    b.one("dialog", "Undo request")
    proxy.loses = 1
    b.press("dialog button", "Undo")
    b.one("dialog", "outcome of the undo is unknown")
    b.press("dialog button", "Close")
    undo("Undo")
    b.one("dialog", "0 row changes reverted")
    c.check(query(node, "SELECT v FROM %s ORDER BY 1" % quoted) == [(1,), (2,), (3,)], "a repeated undo restores the rest")
    b.press("dialog button", "Close")

    mistake = write(node, "UPDATE %s SET v = (SELECT v FROM other)" % quoted, "ALTER TABLE other RENAME TO gone", "DROP TABLE gone")
    type_time(b, "From", str(mistake - 1), "3 changed")
    c.check("may be the last copy" in undo("Undo and lose these values"), "the preview warns of a loss")
    b.one("dialog", "3 row changes reverted")
