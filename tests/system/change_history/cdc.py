#!/usr/bin/env python3
"""Changes of rows to a webhook: whatever it answers, and whoever is killed, all of them come, in order."""

import base64
import hashlib
import hmac
import json
import os
import random
import re
import shutil
import signal
import socket
import ssl
import struct
import subprocess
import sys
import tempfile
import threading
import time
from collections import Counter
from http.server import BaseHTTPRequestHandler, ThreadingHTTPServer

sys.path.insert(0, os.path.join(os.path.dirname(os.path.abspath(__file__)), ".."))
import cases
import named_form
from cluster_nodes import ask, execute, led, query, state_of, wait_for
from rqnode import HOST, PACE, HttpFailure, NodeError, send_signal
from sql.sql_property import empty_database

KEY = b"a key of the test"
HANG, RESET = 0, -1     # beside statuses
SEEN = b"seen \xe9 and " + "é".encode() * 400     # Latin-1, and what is cut amid a character


class Hook(BaseHTTPRequestHandler):
    protocol_version = "HTTP/1.1"
    disable_nagle_algorithm = True

    def do_POST(self):
        body = self.rfile.read(int(self.headers["Content-Length"]))
        if len(body) < int(self.headers["Content-Length"]):     # its sender was killed, and sends it again
            self.close_connection = True
            return
        status = self.server.webhook.take(self.path, self.headers, body)
        if status == HANG:
            self.server.webhook.over.wait(20)
        if status == RESET:
            self.connection.setsockopt(socket.SOL_SOCKET, socket.SO_LINGER, struct.pack("ii", 1, 0))
        if status <= 0:
            self.connection.close()
            self.close_connection = True
            return
        self.send_response(status)
        if status in (301, 307, 308):
            self.send_header("Location", "http://%s:%d/elsewhere" % self.server.server_address)
        if status == 503:
            self.send_header("Retry-After", "3")
        if status != 204:
            self.send_header("Content-Length", str(len(SEEN)))
        self.end_headers()
        if status != 204:
            self.wfile.write(SEEN)

    def log_message(self, *_):
        pass


class Server(ThreadingHTTPServer):
    daemon_threads = True

    def handle_error(self, request, client_address):
        """A client that was killed is none."""


class Webhook:
    """Answers the next requests as it was told to, and 200 after them. Remembers what it has taken, and in which order."""

    def __init__(self, tls=None):
        self.server = Server((HOST, 0), Hook)
        if tls is not None:
            self.server.socket = tls.wrap_socket(self.server.socket, server_side=True)
        self.server.webhook = self
        self.url = "http://u:secret@%s:%d/rows" % self.server.server_address
        self.lock, self.over = threading.Lock(), threading.Event()
        self.answers, self.always, self.most = [], 200, 1 << 30
        self.requests = []      # (path, headers, body, status)
        threading.Thread(target=self.server.serve_forever, daemon=True).start()

    def take(self, path, headers, body):
        with self.lock:
            status = 413 if len(body) > self.most else self.answers.pop(0) if self.answers else self.always
            self.requests.append((path, headers, body, status))
            return status

    def bodies(self):
        with self.lock:
            return [json.loads(body) for _, _, body, status in self.requests if 200 <= status < 300]

    def changes(self):
        return [change for body in self.bodies() for change in body["payload"]]

    def events(self):
        return [event for change in self.changes() for event in change["events"]]

    def values(self):
        """Of t.x, each where it came first; what came again is older than what came before it, or the same."""
        return list(dict.fromkeys(e["after"]["x"] for e in self.events() if e.get("table") == "t"))

    def close(self):
        self.over.set()
        self.server.shutdown()
        self.server.server_close()


def started_sending(start, flags):
    """Returns the nodes of start(flags). A named database is created before -cdc-config applies, or rq-cdc would report a gap."""
    if not named_form.is_on:
        return start(flags)
    at = flags.index("-cdc-config")
    nodes = start(flags[:at] + flags[at + 2:])
    for node in nodes:
        node.kill_tree()
    for node in nodes:
        node.command[-1:-1] = flags[at:at + 2]
        node.start()
    for node in nodes:
        node.wait_ready()
    return nodes


class Case(cases.Case):
    """Has a webhook, and a folder for what configures the nodes."""

    def __init__(self, *arguments):
        super().__init__(*arguments)
        self.folder = tempfile.mkdtemp(prefix="rqtest-")
        self.webhook = Webhook()

    def end(self, failed):
        super().end(failed)
        self.webhook.close()
        shutil.rmtree(self.folder, ignore_errors=True)

    def write(self, name, data):
        with open(os.path.join(self.folder, name), "wb") as f:
            f.write(data)
        return f.name

    def flags(self, **more):
        config = {"endpoint": self.webhook.url, "max_batch_delay": "20ms", "high_watermark_interval": "100ms", "transmit_timeout": "1m",
                  "transmit_min_backoff": "20ms", "transmit_max_backoff": "100ms", **named_form.field(), **more}
        return ["-cdc-config", self.write("cdc.json", json.dumps(config).encode())]

    def sending(self, *flags):
        """A node of which all changes come, from the first write on."""
        def start(flags):
            node = self.node("n1", *flags)
            node.wait_ready()
            return [node]
        return started_sending(start, flags)[0]

    def three_sending(self, flags):
        return started_sending(lambda flags: self.started(3, flags), flags)

    def all_came(self, node):
        """What the table has is what the webhook got, in the same order."""
        expected = [x for x, in query(node, "SELECT x FROM t ORDER BY rowid")]
        try:
            wait_for("the last change", 15, lambda: expected[-1] in self.webhook.values())
        except NodeError:
            pass
        got = self.webhook.values()
        missing = [x for x in expected if x not in got]
        return self.check(got == expected, "%d of %d came, missing: %s, out of order: %s"
                          % (len(got), len(expected), missing[:20], [(a, b) for a, b in zip(got, expected) if a != b][:5]))


    def all_is_told(self):
        """Each entry came, or is named as missing."""
        changes = self.webhook.changes()
        gaps = [re.fullmatch(r"changes from index (\d+) to (\d+) are missing: read the tables anew", c["events"][0]["error"]) for c in changes if "error" in c["events"][0]]
        self.need(gaps and all(gaps), "gaps are told: %s" % changes)
        named = [i for gap in gaps for i in range(int(gap[1]), int(gap[2]) + 1)]
        came = [c["index"] for c in changes if "error" not in c["events"][0]]
        self.check(not set(came) & set(named), "what came isn't named as missing: %s, came: %s" % (named, came))
        self.check([c["index"] for c in changes] == sorted(c["index"] for c in changes), "each gap is in its place: %s" % [c["index"] for c in changes])
        return named, came


def status(node):
    """/status omits the part of a service that is slow to respond."""
    return wait_for("the status of rq-cdc", 60, lambda: json.loads(ask(node, "GET", "/status").body)["cdc"])


def figures(node):
    return {name: float(value) for name, value in (line.rsplit(" ", 1) for line in ask(node, "GET", "/metrics").body.decode().splitlines() if line.startswith("rq_cdc_"))}


def insert(node, values):
    for x in values:
        execute(node, "INSERT INTO t(x) VALUES(%d)" % x)


# ---------------------------------------------------------------------------- what is configured

def what_is_sent(case):
    key = case.write("key", KEY + b"\n")
    node = case.sending(*case.flags(service_id="shop", table_filter="^(t|u)$", signature_key_file=key))
    execute(node, "CREATE TABLE t(x)", "CREATE TABLE u(a, b, c, d)", "CREATE TABLE other(x)")
    execute(node, "INSERT INTO t VALUES(1)", "INSERT INTO other VALUES(1)", "INSERT INTO t VALUES(2)", "INSERT INTO t VALUES(3)")
    execute(node, "INSERT INTO other VALUES(2)")
    execute(node, "INSERT INTO u VALUES(x'00ff', 9007199254740993, 2.5, 'é'), (NULL, -1e999, 1.0, CAST(x'61ff' AS TEXT))")
    execute(node, "UPDATE t SET x = 4 WHERE x = 3", "DELETE FROM t WHERE x = 1")
    events = wait_for("all of it", 10, lambda: len(case.webhook.events()) >= 7 and case.webhook.events())
    case.check([(e["op"], e["table"], e.get("after", {}).get("x")) for e in events if e["table"] != "u"]
               == [("INSERT", "t", 1), ("INSERT", "t", 2), ("INSERT", "t", 3), ("UPDATE", "t", 4), ("DELETE", "t", None)], "the events: %s" % events)
    case.check([e["after"] for e in events if e["table"] == "u"] == [{"a": "AP8=", "b": 9007199254740993, "c": 2.5, "d": "é"}, {"a": None, "b": "-Infinity", "c": 1.0, "d": [97, 255]}],
               "values: %s" % events)
    case.check(all(change["index"] > 0 and change["commit_timestamp"] > 1e12 for change in case.webhook.changes()), "each has its index and its time")
    path, headers, body, _ = case.webhook.requests[0]
    case.check(path == "/rows" and headers["Content-Type"] == "application/json"
               and headers["Authorization"] == "Basic " + base64.b64encode(b"u:secret").decode(), "the request: %s %s" % (path, headers))
    case.check(headers["X-Rq-Signature-256"] == "sha256=" + hmac.new(KEY, body, hashlib.sha256).hexdigest(), "the signature: %s" % headers)
    case.check(all((b["service_id"], b["node_id"]) == ("shop", "n1") for b in case.webhook.bodies()), "who sends")
    told = wait_for("/status", 10, lambda: status(node)["highwater_mark"] >= case.webhook.changes()[-1]["index"] and status(node))
    case.check(told["is_leader"] and told["service_id"] == "shop" and told["node_id"] == "n1" and told["sink"] == case.webhook.url.replace("secret", "xxxxx")
               and told["fifo"] == {"has_next": False, "length": 0} and told["lag_entries"] <= 1 and told["last_error"] == "", "/status: %s" % told)


def a_change_of_the_configuration(case):
    node = case.sending(*case.flags(service_id="before"))
    execute(node, "CREATE TABLE t(x)")
    insert(node, [1])
    wait_for("the first change", 10, case.webhook.bodies)
    case.flags(service_id="behind")
    wait_for("the place to be noted", 10, lambda: status(node)["highwater_mark"] >= case.webhook.changes()[-1]["index"])
    case.check(send_signal(node.find("rq-cdc")[0], signal.SIGHUP), "rq-cdc is told to read it")
    insert(node, [2])
    case.check(wait_for("the next change", 10, lambda: 2 in case.webhook.values() and case.webhook.bodies())[-1]["service_id"] == "behind", "it has")


def a_wrong_configuration(case):
    """Whoever mistypes something goes on with what was right before, and corrects it without a restart of the node."""
    node = case.sending(*case.flags(service_id="before"))
    execute(node, "CREATE TABLE t(x)")
    insert(node, [1])
    wait_for("the first change", 15, case.webhook.bodies)
    before = node.find("rq-cdc")[0].pid
    case.write("cdc.json", b'{"endpoint": "http')
    send_signal(node.root_proc(), signal.SIGHUP)
    case.check(node.log_says("The configuration stays as it was: "), "it is told what is wrong")
    insert(node, [2])
    case.check(wait_for("the second change", 15, lambda: 2 in case.webhook.values() and case.webhook.bodies())[-1]["service_id"] == "before", "it goes on as before")
    case.check([p.pid for p in node.find("rq-cdc")] == [before], "it is the same process")
    case.flags(service_id="behind")
    send_signal(node.root_proc(), signal.SIGHUP)
    wait_for("another process", 15, lambda: any(p.pid != before for p in node.find("rq-cdc")))
    insert(node, [3])
    case.check(wait_for("the third change", 15, lambda: 3 in case.webhook.values() and case.webhook.bodies())[-1]["service_id"] == "behind", "corrected, it is used")


def a_service_that_refused_its_configuration(case):
    """A crash while the file is wrong, or a start: SIGHUP starts it once the file is right."""
    node = case.sending(*case.flags())
    execute(node, "CREATE TABLE t(x)")
    insert(node, [1])
    wait_for("the first change", 15, case.webhook.bodies)
    case.write("cdc.json", b'{"endpoint": "http')
    send_signal(node.find("rq-cdc")[0], signal.SIGKILL)
    case.need(node.log_says("rq-cdc refuses its configuration"), "it is told that it doesn't run")
    insert(node, [2])
    case.flags()
    send_signal(node.root_proc(), signal.SIGHUP)
    case.all_came(node)


def with_tls_both_ways(case):
    """The receiver has a certificate of its own making, of another name than its address, and wants one of rq."""
    certificate, key = (os.path.join(case.folder, name) for name in ("cert.pem", "key.pem"))
    subprocess.run(["openssl", "req", "-x509", "-newkey", "ec", "-pkeyopt", "ec_paramgen_curve:P-256", "-nodes", "-days", "2", "-subj", "/CN=hook",
                    "-addext", "subjectAltName=DNS:hook.example", "-keyout", key, "-out", certificate], check=True, capture_output=True)
    tls = ssl.create_default_context(ssl.Purpose.CLIENT_AUTH, cafile=certificate)
    tls.load_cert_chain(certificate, key)
    tls.verify_mode = ssl.CERT_REQUIRED
    case.webhook.close()
    case.webhook = Webhook(tls)
    url = case.webhook.url.replace("http:", "https:")
    files = {"ca_cert_file": certificate, "cert_file": certificate, "key_file": key}
    node = case.sending(*case.flags(endpoint=url, tls=files))
    execute(node, "CREATE TABLE t(x)")
    insert(node, [1])
    wait_for("the wrong name to be told", 10, lambda: "127.0.0.1" in status(node)["last_error"] and "subject name" in status(node)["last_error"])
    case.check(not case.webhook.requests, "nothing is sent there")
    case.flags(endpoint=url, tls={**files, "server_name": "hook.example"})
    send_signal(node.find("rq-cdc")[0], signal.SIGHUP)
    wait_for("the change", 10, lambda: case.webhook.values() == [1])
    case.check(case.webhook.requests[0][1]["Host"] == url.split("@")[1].split("/")[0], "the host: %s" % case.webhook.requests[0][1])


def a_load_takes_the_place_away(case):
    """Up to where all was delivered stands in the database."""
    node = case.sending(*case.flags())
    execute(node, "CREATE TABLE t(x)")
    insert(node, range(5))
    wait_for("the last change", 10, lambda: 4 in case.webhook.values())
    noted = "SELECT 1 FROM sqlite_rq_answers WHERE key = x'00636463' AND CAST(answer AS TEXT) LIKE '%% %d.%%'"
    wait_for("the place to be noted", 15, lambda: query(node, noted % (case.webhook.changes()[-1]["index"] + 1)))
    response = node.client(60).request("POST", "/db/load", empty_database())
    case.check(response.status == 200 and b"error" not in response.body, "another database is loaded: %r" % response.body)
    wait_for("the place to be noted again", 15, lambda: query(node, "SELECT 1 FROM sqlite_rq_answers WHERE key = x'00636463'"))
    before = len(case.webhook.requests)
    send_signal(node.find("rq-cdc")[0], signal.SIGKILL)
    execute(node, "CREATE TABLE t(x)")
    insert(node, [5])
    wait_for("the next change", 10, lambda: 5 in case.webhook.values())
    case.check(len(case.webhook.requests) == before + 1, "nothing comes again: %s" % [r[2] for r in case.webhook.requests[before:]])


def a_restart_of_another_service_repeats_little(case):
    """No more than the body whose answer may not have come: the place was noted long before."""
    node = case.sending(*case.flags(high_watermark_interval="1h"))
    execute(node, "CREATE TABLE t(x)")
    for x, name in ((0, "rq-store"), (10, "rq-consensus"), (20, "rq-store")):
        for value in range(x, x + 5):
            insert(node, [value])
            wait_for("the change", 10, lambda value=value: value in case.webhook.values())
        send_signal(node.find(name)[0], signal.SIGKILL)
        wait_for("the node works", 20, lambda x=x: execute(node, "INSERT INTO t(x) VALUES(%d)" % (x + 5)), 0.05)
        wait_for("the next change", 10, lambda x=x: x + 5 in case.webhook.values())
    came = [e["after"]["x"] for e in case.webhook.events()]
    case.check(all(came.count(x + i) == 1 for x in (0, 10, 20) for i in range(4)), "each comes once: %s" % came)


def a_large_transaction_has_one_index(case):
    """Receivers of rqlite's events leave out what has an index that they know."""
    node = case.sending(*case.flags(transmit_timeout="20s"))
    execute(node, "CREATE TABLE t(x)")
    execute(node, "INSERT INTO t(x) WITH RECURSIVE n(i) AS (SELECT 0 UNION ALL SELECT i + 1 FROM n LIMIT 60000) SELECT i FROM n")
    insert(node, [60000])
    wait_for("the last change", 20, lambda: case.webhook.requests and b'"x":60000}' in case.webhook.requests[-1][2])
    changes = case.webhook.changes()
    case.check([len(change["events"]) for change in changes] == [60000, 1] and case.webhook.values() == list(range(60001)),
               "it is one: %s" % [(change["index"], len(change["events"])) for change in changes])


def into_a_file(case):
    path = os.path.join(case.folder, "changes")
    with open(path, "w", encoding="utf-8") as f:
        f.write('{"node_id":"n1","payload":[]}\n{"node_id":"n1","payl')      # a process was killed while it wrote
    node = case.sending(*case.flags(endpoint="file://" + path, row_ids_only=True))
    execute(node, "CREATE TABLE t(x)")
    insert(node, range(5))

    def lines():
        with open(path, encoding="utf-8") as f:
            return [json.loads(line) for line in f]
    wait_for("the file", 10, lambda: sum(len(line["payload"]) for line in lines()) == 5)
    case.check([c["events"] for line in lines() for c in line["payload"]] == [[{"op": "INSERT", "table": "t", "new_row_id": i + 1}] for i in range(5)], "ids only: %s" % lines())


def all_events_to_standard_output(case):
    node = case.sending(*case.flags(endpoint="stdout", all_events=True))
    execute(node, "CREATE TABLE t(x)", "INSERT INTO t VALUES(x'00')")
    node.client(60).request("POST", "/db/load", empty_database())

    def told():
        lines = [json.loads(line) for line in node.log().splitlines() if line.startswith('{"node_id"')]
        return [e for line in lines for change in line["payload"] for e in change["events"]]
    wait_for("the load to be told", 10, lambda: told() and told()[-1]["op"] == "RELOAD")
    case.check(told() == [{"op": "SCHEMA", "sql": "CREATE TABLE t(x)"}, {"op": "INSERT", "table": "t", "new_row_id": 1, "after": {"x": "AA=="}, "after_types": {"x": "blob"}},
                          {"op": "RELOAD"}], "all of it: %s" % told())


# ---------------------------------------------------------------------------- a webhook in trouble

def whatever_it_answers(case):
    node = case.sending(*case.flags(max_batch_size=3, transmit_timeout="500ms"))
    execute(node, "CREATE TABLE t(x)")
    case.webhook.answers = [200, 204, 301, 500, HANG, RESET, 202, 500, 301, RESET, 204]
    insert(node, range(40))
    case.all_came(node)
    case.check(not any(path != "/rows" for path, *_ in case.webhook.requests), "nothing goes where a redirect points to")
    case.check(not case.webhook.answers, "it was in all these kinds of trouble")
    bodies = [body for _, _, body, _ in case.webhook.requests]
    case.check(all(a == b for (_, _, a, s), b in zip(case.webhook.requests, bodies[1:]) if not 200 <= s < 300), "what failed comes again as it was")
    case.webhook.always = 500
    insert(node, range(40, 45))
    told = wait_for("/status to say so", 10, lambda: status(node)["last_error"] and status(node)["fifo"]["length"] == 5 and status(node))
    wait_for("the lag to grow", 10, lambda: figures(node).get("rq_cdc_lag_seconds", 0) >= 1 and figures(node)["rq_cdc_lag_entries"] >= 5)
    case.check("answers 500: seen ? and éé" in told["last_error"] and "secret" not in told["last_error"] and told["lag_entries"] > 0, "/status: %s" % told)
    case.check(node.log_says("Changes can't be delivered", 5), "so does the journal")
    case.webhook.always = 200
    case.all_came(node)
    case.check(node.log_says("Changes are delivered again", 5), "and when it is over")


def it_goes_where_it_is_sent(case):
    """307 and 308 name another place for the same body. And a receiver that wants a pause gets it."""
    node = case.sending(*case.flags(max_batch_size=3))
    execute(node, "CREATE TABLE t(x)")
    case.webhook.answers = [307, 200, 308, 308, 200, 308]
    insert(node, range(10))
    case.all_came(node)
    moved = [(path, headers["Authorization"]) for path, headers, _, _ in case.webhook.requests if path == "/elsewhere"]
    case.check(len(moved) == 4 and len(set(moved)) == 1 and moved[0][1], "the body went on, with name and password: %s" % moved)
    case.check(not status(node)["last_error"], "that is no error: %s" % status(node))
    case.webhook.answers, begun = [503], time.monotonic()
    insert(node, range(10, 12))
    case.all_came(node)
    case.check(time.monotonic() - begun >= 3, "Retry-After is heeded: %.1f s" % (time.monotonic() - begun))
    case.webhook.always = 307
    insert(node, range(12, 13))
    wait_for("an end of a circle", 30, lambda: "answers 307" in status(node)["last_error"])
    case.webhook.always = 200
    case.all_came(node)


def changes_that_went_are_named(case):
    case.webhook.always = 500
    node = case.sending(*case.flags(), "-changes-limit", "1MiB")
    execute(node, "CREATE TABLE t(x)")
    insert(node, [1])
    wait_for("the first attempt", 10, lambda: case.webhook.requests)
    written = [execute(node, "INSERT INTO t(x) VALUES(hex(randomblob(500000)))", params="raft_index")["raft_index"] for _ in range(14)]
    insert(node, [2])
    case.webhook.always = 200
    wait_for("the last change", 15, lambda: 2 in case.webhook.values())
    named, came = case.all_is_told()
    case.check(set(written) <= {*came, *named}, "what is missing is named: %s, came: %s, written: %s" % (named, came, written))


def a_receiver_that_takes_little_at_once(case):
    case.webhook.always = 500
    node = case.sending(*case.flags(max_batch_size=20))
    execute(node, "CREATE TABLE t(x)")
    insert(node, range(200))    # so the next request waits behind each that is refused
    case.webhook.most = 1000
    case.webhook.always = 200
    case.all_came(node)
    case.check(len(case.webhook.events()) == 200, "each comes once: %d" % len(case.webhook.events()))


def switched_off_by_hand(case):
    node = case.sending(*case.flags())
    execute(node, "CREATE TABLE t(x)")
    insert(node, [1])
    wait_for("the first change", 10, case.webhook.bodies)
    for x in (2, 5):
        case.check(ask(node, "DELETE", "/db/changes").status == 200, "changes are switched off")
        insert(node, [x])
        wait_for("them to be kept again", 10, lambda: ask(node, "GET", "/db/changes?once").status == 200)
        insert(node, [x + 1, x + 2])
        wait_for("the last change", 10, lambda x=x: x + 2 in case.webhook.values())
    case.all_is_told()


def a_stop_while_it_hangs(case):
    case.webhook.answers = [HANG]
    node = case.sending(*case.flags(transmit_timeout="1m"))
    execute(node, "CREATE TABLE t(x)")
    insert(node, [1])
    wait_for("a body on its way", 10, lambda: case.webhook.requests)
    begin = time.monotonic()
    case.check(node.stop() == 0 and time.monotonic() - begin < 5, "the node stops at once: %.1f s" % (time.monotonic() - begin))
    node.start()
    node.wait_ready()
    case.all_came(node)


def a_restored_cluster_says_that_changes_are_missing(case):
    """The place in its database is that of the lost cluster, which had still changes to send."""
    config = case.write("backup.json", json.dumps({"version": 1, "type": "file", "interval": "1h", "continuous": True,
                                                   "sub": {"dir": os.path.join(case.folder, "objects"), "name": "b.sqlite"}}).encode())
    lost = case.sending(*case.flags())
    execute(lost, "CREATE TABLE t(x)")
    insert(lost, [1])
    wait_for("the first change", 10, lambda: case.webhook.values() == [1])
    wait_for("the place to be noted", 15, lambda: query(lost, "SELECT 1 FROM sqlite_rq_answers WHERE key = x'00636463'"))
    case.webhook.always = 500
    insert(lost, [2])
    lost.stop()
    lost.command[1:1] = ["-auto-backup", config]
    lost.start()
    case.need(lost.log_says("a base backup at entry"), "it is backed up")
    lost.stop()
    case.webhook.always = 200
    node = case.node("n2", *case.flags(), start=False)
    done = subprocess.run([case.args.rqd, "restore", "--from", config, "--latest", node.data_dir], capture_output=True, text=True, timeout=60, check=False)
    case.need(done.returncode == 0, "restored: %s" % done)
    node.start()
    node.wait_ready()
    insert(node, [3])
    wait_for("the next change", 10, lambda: 3 in case.webhook.values())
    events = [e.get("error") or e["after"]["x"] for e in case.webhook.events()]
    case.check(len(events) == 3 and re.fullmatch(r"changes from index \d+ to \d+ are missing: read the tables anew", str(events[1])), "it is told first, and once: %s" % events)
    indexes = [change["index"] for change in case.webhook.changes()]
    case.check(indexes[0] + 2 ** 32 < indexes[1] < indexes[2], "no receiver takes that notice for a duplicate: %s" % indexes)
    wait_for("the metric", 10, lambda: figures(node)["rq_cdc_missing_entries_total"] > 0)


# ---------------------------------------------------------------------------- services and nodes that are killed

def services_are_killed(case):
    node = case.sending(*case.flags(max_batch_size=5))
    execute(node, "CREATE TABLE t(x)")
    at = 0
    for name in ("rq-cdc", "rq-store", "rq-cdc", "rq-consensus"):
        insert(node, range(at, at + 30))
        found = wait_for(name, 20, lambda: node.find(name))
        case.check(send_signal(found[0], signal.SIGKILL), "%s is killed" % name)
        at += 30
        wait_for("the node works", 20, lambda a=at: execute(node, "INSERT INTO t(x) SELECT %d EXCEPT SELECT x FROM t" % a), 0.05)
        at += 1
    insert(node, range(at, at + 10))
    case.all_came(node)


def the_leader_is_killed(case):
    cluster = case.three_sending(case.flags(max_batch_size=5))
    execute(cluster[0], "CREATE TABLE t(x)")
    at, left = 0, list(cluster.nodes)
    for wait in (False, True):
        leader = led(left)
        over = threading.Event()

        def write(nodes=tuple(n for n in cluster if n is not leader), begin=at, over=over):
            x = begin
            while not over.wait(PACE):
                try:
                    execute(nodes[x % 2], "INSERT INTO t(x) VALUES(%d)" % x)
                except (HttpFailure, cases.Refused, OSError):
                    pass        # it may have been done: the table says so
                x += 1
        writer = threading.Thread(target=write, daemon=True)
        writer.start()
        wait_for("changes of this leader", 10, lambda n=leader: any(b["node_id"] == n.node_id for b in case.webhook.bodies()))
        if wait:
            case.webhook.answers = [HANG]       # it is killed while a body is on its way
            wait_for("a body on its way", 10, lambda: not case.webhook.answers)
        leader.kill_tree()
        others = [n for n in cluster if n is not leader]
        after = led(others)
        wait_for("changes of the next leader", 15, lambda n=after: sum(b["node_id"] == n.node_id for b in case.webhook.bodies()) >= 10)
        over.set()
        writer.join()
        at += 100000
        leader.start()
        cluster.wait_ready()
        case.all_came(after)
    values, again = case.webhook.values(), [e["after"]["x"] for e in case.webhook.events()]
    print("       %d changes, %d came again" % (len(values), len(again) - len(values)))


def new_nodes_come_to_lead(case):
    """They got their databases from another one, without the changes that wait: one hands on to the other, and that to a node that has them."""
    flags = [*case.flags(table_filter="^t$"), "-raft-log-keep-size", "2097152", "-raft-snap", "200", "-raft-snap-wal-size", "524288", "-raft-snap-int", "200ms"]
    cluster = case.three_sending(flags)
    execute(cluster[0], "CREATE TABLE t(x)", "CREATE TABLE other(x)")
    insert(cluster[0], range(5))
    wait_for("the first changes", 15, lambda: 4 in case.webhook.values())
    wait_for("the place to be noted", 15, lambda: status(led(cluster.nodes))["highwater_mark"] >= case.webhook.changes()[-1]["index"])
    case.webhook.always = 500
    last = next(execute(cluster[0], "INSERT INTO t(x) VALUES(%d)" % x, params="raft_index")["raft_index"] for x in range(5, 20))
    for _ in range(100):
        execute(cluster[0], ["INSERT INTO other VALUES(?)", "x" * 200000])
        if state_of(led(cluster.nodes))["first_log_index"] > last:
            break
    new = []
    for name in ("n0", "n4"):
        node = case.node(name, *flags, "-join", cluster[0].raft_address())
        node.wait_ready(60)
        wait_for("it to vote", 30, lambda node=node: any(n["id"] == node.node_id and n["voter"] for n in json.loads(ask(node, "GET", "/nodes?nonvoters&ver=2").body)["nodes"]))
        kept = json.loads(ask(node, "GET", named_form.base() + "/status").body)["store"]["changes"]
        case.need(kept["oldest_index"] > last, "it lacks what waits: %s, %d" % (kept, last))
        new.append(node)
    wait_for("one to lead", 30, lambda: ask(cluster[0], "POST", "/leader?wait", {"id": "n4"}, timeout=20).status == 200)
    case.check(all(node.log_says("others may have them: handing leadership over", 30) for node in reversed(new)), "they hand on")
    case.check(wait_for("another one to lead", 20, lambda: led([*cluster.nodes, *new]) not in new), "another one leads")
    case.webhook.always = 200
    insert(cluster[0], [20])
    case.all_came(cluster[0])
    case.check(not any("error" in e for e in case.webhook.events()), "nothing is told as missing")


def anything_at_any_time(case):
    """A webhook in trouble, services that are killed, and leaders that give way, as the seed has it."""
    chance = random.Random(case.args.seed)
    cluster = case.three_sending(case.flags(max_batch_size=chance.choice((1, 5, 50)), transmit_timeout="200ms"))
    execute(cluster[0], "CREATE TABLE t(x)")
    over = threading.Event()

    def write():
        x = 0
        while not over.is_set():
            try:
                execute(cluster[x % 3], *("INSERT INTO t(x) VALUES(%d)" % (x * 10 + i) for i in range(1 + x % 4)), timeout=5)
            except (HttpFailure, cases.Refused, OSError):
                time.sleep(0.01)    # it may have been done: the table says so
            x += 1
    writer = threading.Thread(target=write)
    writer.start()
    begin, done = time.monotonic(), Counter()
    try:
        while time.monotonic() - begin < case.args.seconds:
            node, what = chance.choice(cluster.nodes), chance.choice(("webhook", "webhook", "leader", "rq-cdc", "rq-cdc", "rq-store", "rq-consensus"))
            if what == "webhook":
                case.webhook.answers = [chance.choice((200, 500, 301, HANG, RESET)) for _ in range(chance.randrange(10))]
            elif what == "leader":
                ask(node, "POST", "/leader", timeout=5)
            else:
                send_signal((node.find(what) or [None])[0], signal.SIGKILL)
            done[what] += 1
            time.sleep(chance.uniform(0.05, 0.8))
    finally:
        over.set()
        writer.join()
    case.webhook.answers = []
    case.all_came(led(cluster.nodes))
    values, again = case.webhook.values(), [e["after"]["x"] for e in case.webhook.events()]
    print("       %s; %d changes, %d came again" % (dict(done), len(values), len(again) - len(values)))


TESTS = [what_is_sent, a_change_of_the_configuration, a_wrong_configuration, a_service_that_refused_its_configuration, a_load_takes_the_place_away, a_restart_of_another_service_repeats_little, with_tls_both_ways, a_large_transaction_has_one_index, into_a_file, all_events_to_standard_output, whatever_it_answers, it_goes_where_it_is_sent, changes_that_went_are_named, a_restored_cluster_says_that_changes_are_missing,
         a_receiver_that_takes_little_at_once, switched_off_by_hand,
         a_stop_while_it_hangs, services_are_killed, the_leader_is_killed, new_nodes_come_to_lead,
         anything_at_any_time]


def main():
    parser = cases.arguments(__doc__)
    parser.add_argument("--seed", type=int, default=1, help="of anything_at_any_time")
    parser.add_argument("--seconds", type=float, default=6.0, help="for how long it makes trouble")
    return cases.main(TESTS, Case, parser.parse_args())


if __name__ == "__main__":
    sys.exit(main())
