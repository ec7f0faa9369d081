#!/usr/bin/env python3
"""The manual's site in a Chromium without a network, and the console of rqctl demo.

--pictures DIR keeps screenshots. Its console.png is the one in the README.
"""

import functools
import http.server
import os
import sys
import threading
from pathlib import Path

sys.path.insert(0, os.path.join(os.path.dirname(os.path.abspath(__file__)), ".."))
import cases
from cli.demo import Demo, sql
from cluster_nodes import wait_for
from rqnode import HANG
from selenium.webdriver.common.keys import Keys
from web_console.console_page import BrowserCase, Console
from web_console.console_rows import Rows

SITE = Path(cases.ROOT, "build-site/html").resolve()
PHONE_WIDTH = 360
IN_SEARCH = "[...document.querySelectorAll('body > *')].flatMap((e) => [...e.shadowRoot?.querySelectorAll(arguments[0]) ?? []])"
# What people type, and a page that must be among the first five results.
SEARCHES = {"restore backup": "backup", "-max-connections": "reference/settings", "rqctl debug bundle": "reference/commands", "rq_ready": "reference/metrics",
            "prisma": "languages", "replace failed machine": "members", "rolling upgrade": "upgrading", "/db/execute": "reference/http-api",
            "rotate certificates": "security", "How do I replace a dead node?": "members", "duplicate writes retry": "http-api", "disaster recovery": "backup",
            "firewall ports xylophone": "production", "database is locked": "troubleshooting"}


def picture(c, b, name):
    if c.args.pictures:
        b.wait("the end of animations", lambda: b.js("document.getAnimations().length === 0 && %s.every((e) => !e.getAnimations().length)" % IN_SEARCH, "*"))
        b.driver.save_screenshot(os.path.join(c.args.pictures, name + ".png"))


def search(c, b, base, words, button=".md-search__button"):
    b.open(base + "/guide/1-demo.html")
    b.press(button)
    b.wait("the search field", lambda: b.js(IN_SEARCH, "input:focus"))
    b.driver.execute_cdp_cmd("Input.insertText", {"text": words})
    found = b.wait("results for " + words, lambda: b.js(IN_SEARCH + ".map((a) => a.href)", "a[role=option]"))
    c.check(f"{base}/{SEARCHES[words]}.html" in [url.partition("#")[0] for url in found[:5]], f"{words}: {found[:5]}")
    c.check(not any("/internals/" in url for url in found), f"{words}: contributors' pages among {found}")
    return found


def from_files(c):
    b = c.browser(size=(1400, 1000))
    b.open(SITE.as_uri() + "/index.html")
    picture(c, b, "home")
    b.press(".md-nav--primary a", "How it works")
    b.wait("the diagram", lambda: b.js("document.querySelector('article img')?.naturalWidth"))
    picture(c, b, "diagram")
    for words in SEARCHES:
        found = search(c, b, SITE.as_uri(), words)
    picture(c, b, "search")
    b.keys(Keys.ENTER)
    b.wait("the first result", lambda: b.driver.current_url == found[0])
    picture(c, b, "reference")
    c.check(not (said := b.complaints()), f"the browser's log: {said}")


def from_a_server_below_a_path(c):
    class Files(http.server.SimpleHTTPRequestHandler):
        def log_message(self, *_):
            pass

    with http.server.ThreadingHTTPServer(("127.0.0.1", 0), functools.partial(Files, directory=SITE.parent)) as server:
        threading.Thread(target=server.serve_forever, daemon=True).start()
        b = c.browser()
        search(c, b, f"http://127.0.0.1:{server.server_port}/{SITE.name}", "restore backup")
        c.check(not (said := b.complaints()), f"the browser's log: {said}")
        server.shutdown()


def on_a_phone(c):
    b = c.browser(size=(600, 900))
    b.driver.execute_cdp_cmd("Emulation.setDeviceMetricsOverride", {"width": PHONE_WIDTH, "height": 760, "deviceScaleFactor": 1, "mobile": True})
    b.driver.execute_cdp_cmd("Emulation.setEmulatedMedia", {"features": [{"name": "prefers-color-scheme", "value": "dark"}]})
    search(c, b, SITE.as_uri(), "restore backup", "[data-md-component=search-toggle]")
    picture(c, b, "phone-search")
    for page in sorted(SITE.rglob("*.html")):
        b.open(page.as_uri())
        width = b.js("Math.max(document.documentElement.scrollWidth, document.querySelector('.md-content').scrollWidth)")
        c.check(width <= PHONE_WIDTH, f"{page.relative_to(SITE)} is {width} pixels wide")
        picture(c, b, "phone-" + "-".join(page.relative_to(SITE).with_suffix("").parts))
    b.press(".md-header__button[data-md-component=drawer]")
    picture(c, b, "phone-menu")
    b.press(".md-nav--primary a", "Production checklist")
    b.one("h1", "Production checklist")
    c.check(not (said := b.complaints()), f"the browser's log: {said}")


def the_demos_console_survives_a_failover(c):
    with Demo(c) as demo:
        url, address = demo.line("Database"), demo.line("Console")
        b = c.browser(size=(1280, 700))
        rows = Rows(Console(b, url.rstrip("/")))
        b.open(address)
        b.one(".names a", "orders")
        rows.open("orders")
        rows.pick(8, 0)
        b.press("button", "Delete row")
        rows.type(2, 2, "12")
        rows.type(5, 3, "shipped")
        picture(c, b, "console")
        demo.press("\n")
        demo.expect("Writes paused")
        rows.commit()
        wait_for("the commit", HANG, lambda: sql(url, "SELECT count(*) FROM orders WHERE id = 9")[0]["values"] == [[0]])
        c.check(sql(url, "SELECT id, quantity, status FROM orders WHERE id IN (3, 6, 9)")[0]["values"] == [[3, 12, "shipped"], [6, 2, "shipped"]], "the edits")


if __name__ == "__main__":
    parser = cases.arguments(__doc__)
    parser.add_argument("--pictures", help="a directory for screenshots")
    sys.exit(cases.main([from_files, from_a_server_below_a_path, on_a_phone, the_demos_console_survives_a_failover], BrowserCase, parser.parse_args()))
