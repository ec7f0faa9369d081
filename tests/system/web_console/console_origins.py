"""Pages of other origins in a real Chromium, over plain HTTP and WebSockets, and the console behind a proxy that changes Host."""

import http.server
import os
import threading

import guide_form
from cluster_nodes import query
from web_console.console_page import Console
from web_console.path_proxy import PathProxy
from rqnode import free_port

POST = "const done = arguments[2]; fetch(arguments[0], { method: 'POST', mode: 'no-cors', body: arguments[1] }).then(() => done(), () => done())"
SOCKET = """
const [url, sql, done] = arguments, socket = new WebSocket(url, "hrana2"), send = message => socket.send(JSON.stringify(message));
socket.onclose = () => done(false);
socket.onmessage = event => JSON.parse(event.data).request_id === 2 && done(true);
socket.onopen = () => {
  send({ type: "hello", jwt: null });
  send({ type: "request", request_id: 1, request: { type: "open_stream", stream_id: 1 } });
  send({ type: "request", request_id: 2, request: { type: "execute", stream_id: 1, stmt: { sql } } });
};
"""


class EmptyPage(http.server.BaseHTTPRequestHandler):
    def do_GET(self):
        self.send_response(200)
        self.send_header("Content-Type", "text/html")
        self.end_headers()
        self.wfile.write(b"<!doctype html><title>An application</title>")

    def log_message(self, *_):
        pass


class Site(http.server.ThreadingHTTPServer):
    def __init__(self):
        super().__init__(("127.0.0.1", free_port()), EmptyPage)
        threading.Thread(target=self.serve_forever, daemon=True).start()

    def close(self):
        self.shutdown()
        self.server_close()


@guide_form.plain
def origins_over_plain_http(c):
    site, browser = Site(), c.browser()
    c.browsers.append(site)
    port = site.server_address[1]
    node = c.node("n1", "-http-allow-origin", "http://app.test:%d" % port)
    node.wait_ready()
    named, local = "db.test:%d" % node.http_port, "localhost:%d" % node.http_port
    for number, (page, target, admitted) in enumerate([("other.test:%d" % port, named, False), ("other.test:%d" % port, local, False),
                                                       ("db.test:%d" % port, named, False), ("localhost:%d" % port, local, False),
                                                       ("app.test:%d" % port, named, True), (named + "/readyz", named, True)]):
        browser.open("http://" + page)
        browser.driver.execute_async_script(POST, "http://%s/db/execute" % target, "CREATE TABLE post_%d(a)" % number)
        answered = browser.driver.execute_async_script(SOCKET, "ws://%s/" % target, "CREATE TABLE socket_%d(a)" % number)
        made = query(node, "SELECT name FROM sqlite_schema WHERE name GLOB '*_%d'" % number)
        c.check(answered == admitted and len(made) == 2 * admitted, "a page of %s asks %s: WebSocket %s, tables %s" % (page, target, answered, made))

    # A file of plain text is the only thing that the console sends and that a form could send, too.
    proxy = PathProxy(node, "/rq")
    c.browsers.append(proxy)
    Console(browser, "http://" + proxy.address.replace("127.0.0.1", "tools.test")).page("Load & backup")
    path = os.path.join(node.work_dir, "towns.txt")
    with open(path, "w", encoding="utf-8") as f:
        f.write("name,people\nGalway,85000\nLisboa,545000\n")
    browser.nth("#load-file").send_keys(path)
    browser.one(".first-rows", "545000")
    browser.press(".choice button", "Load")
    browser.one(".progress", "Loaded 2 rows")
