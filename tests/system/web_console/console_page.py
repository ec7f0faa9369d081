"""The web console as somebody sees it who sits before a browser: what the cases about it share."""

import atexit

import guide_form
import named_form
from browser import Browser
from cases import Case
from web_console.path_proxy import PathProxy
from selenium.webdriver.common.keys import Keys

MARKUP = '<img src=x onerror="document.title=1">'


class Console:
    """The console of a node, as somebody sees it who sits before it."""

    def __init__(self, browser, url, page=""):
        self.browser = browser
        browser.open(url + "/console/" + (page and "#" + page))
        browser.one("nav")

    def page(self, name):
        """The click returns before the browser tells the console of the new address."""
        self.browser.press("nav a", name)
        self.browser.one("nav a[aria-current]", name)

    def run(self, sql, keys=(Keys.CONTROL, Keys.SHIFT, Keys.ENTER)):
        """Types it in place of what is there, and runs all of it. Returns what the foot of the results says."""
        b = self.browser
        field = b.one(".editor textarea")
        field.click()
        b.keys(Keys.CONTROL, "a")
        field.send_keys(sql)
        return self.result(keys)

    def result(self, keys):
        b = self.browser
        b.js("(document.querySelector('.results footer span').textContent = '')")
        b.keys(*keys)
        return b.wait("a result", lambda: next((t for t in [b.text(".results footer span")] if t and not t.startswith("Running")), None))

    def rows(self):
        """The texts of the rows that are drawn. The rows of a new grid have no cells until the browser has laid it out."""
        def drawn():
            found = self.browser.js("[...document.querySelectorAll('.grid .row')].map(r => [...r.querySelectorAll('.cell')].map(c => c.textContent))")
            return [found] if all(found) else None
        return self.browser.wait("the cells of the rows", drawn)[0]


def url_of(node, address, login):
    """login: name:password@. On the guide's setup, the default is the owner, at the database's URL."""
    if login or not guide_form.is_on():
        return "http://" + login + address
    return f"http://{guide_form.OWNER}:{guide_form.token(node)}@{address}{named_form.base()}"


def console_of(c, node, login="", page="", **options):
    return Console(c.browser(**options), url_of(node, node.address(), login), page)


def console_below(c, node, path, login=""):
    """The console through a proxy, and that proxy."""
    proxy = PathProxy(node, path)
    c.browsers.append(proxy)
    return Console(c.browser(), url_of(node, proxy.address, login)), proxy


class BrowserCase(Case):
    # Starting Chromium is expensive, so cases reuse one. Each node is another origin, with its own storage.
    idle = []

    def __init__(self, *arguments_):
        super().__init__(*arguments_)
        self.browsers = []
        self.reused = []

    def browser(self, **options):
        if options:
            self.browsers.append(Browser(**options))
            return self.browsers[-1]
        self.reused.append(self.idle.pop() if self.idle else Browser())
        return self.reused[-1]

    def end(self, failed):
        for browser in self.reused:
            if failed:
                browser.close()
            else:
                self.idle.append(browser)
                browser.reset()
        for browser in self.browsers:
            browser.close()
        super().end(failed)


@atexit.register
def close_idle_browsers():
    for browser in BrowserCase.idle:
        browser.close()
