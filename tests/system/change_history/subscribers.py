#!/usr/bin/env python3
"""Programs on a node that subscribe to changes of rows by ZeroMQ, with the real library: what they get, and when. The examples of docs/changes.md.

Needs pyzmq (.venv has it).
"""

import json
import os
import re
import signal
import subprocess
import sys
import threading

import zmq

sys.path.insert(0, os.path.join(os.path.dirname(os.path.abspath(__file__)), ".."))
import cases
from change_history.changes import switch_on
from cluster_nodes import ask, execute, wait_for
from rqnode import send_signal
from sql.sql_property import empty_database

MANUAL = os.path.join(cases.ROOT, "docs/changes.md")


def figures(node):
    return json.loads(ask(node, "GET", "/status").body)["store"].get("changes", {})


class Subscriber:
    """A SUB socket, once the node knows of it."""

    def __init__(self, node, *topics, **options):
        before = wait_for("/status", 20, lambda: figures(node))["subscribers"]
        self.socket = zmq.Context.instance().socket(zmq.SUB)
        self.socket.linger, self.socket.rcvtimeo, self.socket.reconnect_ivl = 0, 60000, 20
        for name, value in options.items():
            setattr(self.socket, name, value)
        for topic in topics:    # before it connects, so that they are sent together
            self.socket.subscribe(topic)
        self.socket.connect("ipc://" + os.path.join(node.data_dir, "run", "store.sock"))
        wait_for("it to be there", 20, lambda: figures(node).get("subscribers", 0) > before)

    def __enter__(self):
        return self

    def __exit__(self, *_):
        self.socket.close()

    def next(self):
        """Topic and change."""
        topic, change = self.socket.recv_multipart()
        return topic.decode(), json.loads(change)

    def events(self, count):
        events = []
        while len(events) < count:
            topic, change = self.next()
            events += [(topic, event) for event in change["events"]]
        return events

    def is_silent(self, ms=300):
        return not self.socket.poll(ms)


def started(c, *flags):
    node = c.node("n1", *flags)
    node.wait_ready()
    switch_on(node)
    execute(node, "CREATE TABLE users(name)", "CREATE TABLE users_old(name)", "CREATE TABLE orders(x)")
    return node


def the_examples_of_the_manual(c):
    node = started(c)
    with open(MANUAL, encoding="utf-8") as f:
        examples = re.findall(r"```python\n(.*?)```", f.read(), re.S)
    c.need(len(examples) == 2 and all("/run/rq/" in code for code in examples), "two examples are in docs/changes.md")
    subscribes, asks = examples
    c.check("zmq.SUB" in subscribes and len(subscribes.strip().splitlines()) <= 10, "the first one subscribes, in ten lines")
    for number, code in enumerate((subscribes, asks)):
        code = code.replace("/run/rq/", node.data_dir + "/run/")
        with subprocess.Popen([sys.executable, "-u", "-c", code], stdout=subprocess.PIPE, stderr=subprocess.STDOUT, text=True) as program:
            timer = threading.Timer(60, program.kill)
            timer.start()
            if number == 0:
                wait_for("it to be there", 20, lambda: figures(node)["subscribers"] == 1)
            execute(node, "INSERT INTO users VALUES('fiona %d')" % number)
            lines = []
            for line in program.stdout:
                lines.append(line)
                if "fiona %d" % number in line:
                    break
            timer.cancel()
            program.kill()
            c.check(lines and "fiona %d" % number in lines[-1] and "INSERT" in lines[-1], "it prints %s" % lines[-5:])


def what_a_subscriber_gets(c):
    node = started(c)
    with Subscriber(node, "users") as users, Subscriber(node, "") as everything, Subscriber(node, "orders", "users") as two:
        index = execute(node, "INSERT INTO users VALUES('fiona')", "INSERT INTO orders VALUES(1.0), (x'00')", "UPDATE users SET name = 'Fiona'",
                        "INSERT INTO users_old VALUES(1)", params="transaction&raft_index")["raft_index"]
        expected = [("users", "INSERT"), ("orders", "INSERT"), ("orders", "INSERT"), ("users", "UPDATE"), ("users_old", "INSERT")]
        c.check([(t, e["op"]) for t, e in everything.events(5)] == expected, "all of it, in order")
        c.check([(t, e["op"]) for t, e in two.events(5)] == expected, "two topics, in order")
        topic, change = users.next()
        c.check(topic == "users" and change["index"] == index and change["commit_timestamp"] > 1e12 and "sequence" not in change
                and change["events"][0] == {"op": "INSERT", "table": "users", "new_row_id": 1, "after": {"name": "fiona"}}
                and change["events"][1]["before"] == {"name": "fiona"}, "a message: %s %s" % (topic, change))
        topic, change = users.next()
        c.check((topic, change["index"], change["sequence"], change["events"][0]["after"]) == ("users_old", index, 4, {"name": 1}) and users.is_silent(),
                "what begins like the topic, and nothing else: %s %s" % (topic, change))
        two.socket.unsubscribe("users")
        users.socket.subscribe("orders")
        wait_for("the subscription takes effect", 20, lambda: execute(node, "INSERT INTO orders VALUES(0)") and not users.is_silent())
        last = execute(node, "INSERT INTO orders VALUES(0)", params="raft_index")["raft_index"]
        for subscriber in (users, two):
            while subscriber.next()[1]["index"] < last:
                pass
        execute(node, "INSERT INTO users VALUES('x')", "INSERT INTO orders VALUES(2)")
        c.check(two.events(1)[0][0] == "orders", "a topic less")
        c.check([t for t, _ in users.events(2)] == ["users", "orders"], "a topic more")
        node.client(60).request("POST", "/db/load", empty_database())
        c.check([s.events(1)[0] for s in (users, two)] == [("users", {"op": "RELOAD"}), ("orders", {"op": "RELOAD"})], "all hear that another database was loaded")
    wait_for("them to be forgotten", 20, lambda: figures(node)["subscribers"] == 0)
    for name in ("oldest_index", "size_bytes", "size_limit_bytes"):
        wait_for("the metric " + name, 20, lambda: "\nrq_changes_%s " % name in ask(node, "GET", "/metrics").body.decode())


def switched_off_and_on(c):
    node = started(c)
    with Subscriber(node, "users") as users:
        ask(node, "DELETE", "/db/changes")
        error = users.events(1)[0][1]["error"]
        c.check("PUT /db/changes" in error, "it is told: %s" % error)
        wait_for("/status says so", 20, lambda: figures(node) == {"on": False, "subscribers": 1})
        execute(node, "INSERT INTO users VALUES(1)")
        switch_on(node)
        execute(node, "INSERT INTO users VALUES(2)")
        c.check(users.events(1)[0][1]["after"] == {"name": 2}, "it goes on by itself")


def who_reads_slowly(c):
    """Nothing is lost to it before the changes go from the disk; then it is told which."""
    node = started(c, "-changes-limit", "24MiB")
    rows, before = 150, node.pss_kib()
    with Subscriber(node, "orders", rcvhwm=1) as slow, Subscriber(node, "orders") as fast:
        for i in range(rows):
            execute(node, "INSERT INTO orders VALUES('%d' || hex(zeroblob(50000)))" % i)
        c.check([int(e["after"]["x"][:-100000]) for _, e in fast.events(rows)] == list(range(rows)), "who reads has all")
        grown = node.pss_kib() - before
        c.check(grown < 48 * 1024, "little is kept in memory for the other: %d KiB" % grown)
        c.check([int(e["after"]["x"][:-100000]) for _, e in slow.events(rows)] == list(range(rows)), "who reads later has all, too")
        fast.socket.close()
        for i in range(500):
            execute(node, "INSERT INTO orders VALUES('%d' || hex(zeroblob(50000)))" % i)
        came, gaps = [], []
        while not came or came[-1] != 499:
            _, change = slow.next()
            for event in change["events"]:
                if "error" in event:
                    gaps.append([int(n) for n in re.findall(r"\d+", event["error"])])
                else:
                    came.append(int(event["after"]["x"][:-100000]))
        missing = sum(last - first + 1 for first, last in gaps)
        c.check(gaps and missing + len(came) == 500 and came == sorted(came), "what went is named: %s, %d came" % (gaps, len(came)))


def the_store_is_killed(c):
    """libzmq comes back by itself, and gets what is new. It subscribes again once its program reads."""
    node = started(c)
    with Subscriber(node, "users") as users:
        for i in range(3):
            send_signal(node.find("rq-store")[0], signal.SIGKILL)
            wait_for("it to be there again", 30, lambda: users.is_silent(10) and figures(node).get("subscribers") == 1)
            execute(node, "INSERT INTO users VALUES(%d)" % i)
            c.check(users.events(1)[0][1]["after"] == {"name": i}, "it goes on")


def too_many_topics(c):
    node = started(c)
    with Subscriber(node, "users") as users, Subscriber(node, "orders") as greedy:
        for i in range(100):
            greedy.socket.subscribe("%d" % i + "x" * 1000)
        c.check(node.log_says("Closing the connection to a ZeroMQ client", 20), "who subscribes to very much is hung up on")
        execute(node, "INSERT INTO users VALUES(1)")
        c.check(users.events(1)[0][1]["after"] == {"name": 1}, "others aren't disturbed")


TESTS = [the_examples_of_the_manual, what_a_subscriber_gets, switched_off_and_on, who_reads_slowly, the_store_is_killed, too_many_topics]

if __name__ == "__main__":
    sys.exit(cases.main(TESTS, cases.Case, cases.arguments(__doc__).parse_args()))
