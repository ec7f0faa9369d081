"""Clients of two API servers that create, change and delete objects, and check what their watches and lists say."""

import http.client
import itertools
import json
import threading
import time

from kine_programs import LONG, NodeError, wait_for
from slow_writes import SLOW

FAILURES = (OSError, http.client.HTTPException)
STEPS = ("ADDED", "MODIFIED", "DELETED")


class Api:
    """An API server on loopback. Each thread has its own connection."""

    def __init__(self, port, context, token=None):
        self.port, self.context, self.local = port, context, threading.local()
        self.headers = {"Content-Type": "application/json", **({"Authorization": "Bearer " + token} if token else {})}

    def connect(self):
        return http.client.HTTPSConnection("127.0.0.1", self.port, context=self.context, timeout=LONG)

    def ask(self, method, path, body=None):
        """Status and answer. The status is 0 if there was none."""
        if not getattr(self.local, "connection", None):
            self.local.connection = self.connect()
        try:
            self.local.connection.request(method, path, body and json.dumps(body), self.headers)
            response = self.local.connection.getresponse()
            text = response.read()
            return response.status, json.loads(text) if text.startswith(b"{") else text
        except FAILURES as e:
            self.local.connection.close()
            return 0, str(e)

    def insist(self, method, path, body=None):
        """Asks again while the server fails. Also returns whether it has."""
        for attempt in range(int(LONG * 10)):
            status, answer = self.ask(method, path, body)
            if 0 < status < 500 and status != 429:
                return status, answer, attempt > 0
            time.sleep(0.1)
        raise NodeError("%s %s: %s %s" % (method, path, status, answer))

    def wait_ready(self):
        wait_for("the API server is ready", 5 * LONG, lambda: self.ask("GET", "/readyz")[0] == 200, 1.0)


def version(thing):
    return int(thing["metadata"]["resourceVersion"])


class Watch:
    """It goes on from its last event when it breaks, and never lists again."""

    def __init__(self, api, path, begin, count):
        self.events, self.problem = [], None
        threading.Thread(target=self.run, args=(api, path, begin, count), daemon=True).start()

    def run(self, api, path, last, count):
        while len(self.events) < count:
            connection = api.connect()
            try:
                connection.request("GET", "%s?watch=1&labelSelector=load&resourceVersion=%d" % (path, last), headers=api.headers)
                response = connection.getresponse()
                while response.status == 200 and len(self.events) < count and (line := response.readline()).endswith(b"\n"):
                    event = json.loads(line)
                    if event["type"] == "ERROR":
                        self.problem = event["object"]["message"]
                        return
                    last = version(event["object"])
                    self.events.append((last, event["type"], event["object"]["metadata"]["name"], event["object"]["data"]["step"]))
            except FAILURES:
                pass
            connection.close()
            time.sleep(0.1)


class Round:
    """All objects are created, then changed, then deleted. `done` counts the writes."""

    def __init__(self, c, apis, name, count):
        self.c, self.apis, self.count = c, apis, count
        self.path = "/api/v1/namespaces/%s/configmaps" % name
        self.done, self.repeated, self.lists, self.acknowledged, self.stale = 0, 0, 0, set(), []
        self.longest, self.slow = 0.0, []   # side, begin and end of each slow write
        apis[0].insist("POST", "/api/v1/namespaces", {"metadata": {"name": name}})
        begin = version(apis[0].insist("GET", self.path)[1])
        self.watches = [Watch(api, self.path, begin, 3 * count + 1) for api in apis]
        self.thread = threading.Thread(target=self.run, daemon=True)
        self.thread.start()

    def run(self):
        for step in STEPS:
            numbers = itertools.count()
            self.c.at_once([(self.work, step, numbers)] * 8)
        self.write("ADDED", "last", self.apis[0])   # an event that came twice would come before this one

    def work(self, step, numbers):
        while (number := next(numbers)) < self.count:
            name, side = "o%d" % number, (number // 3 + STEPS.index(step)) % 2
            self.write(step, name, self.apis[side])
            self.done += 1
            if number % 50 == 0:
                listed = self.apis[1 - side].insist("GET", self.path + "?labelSelector=load")[1]["items"]
                found = next((o["data"]["step"] for o in listed if o["metadata"]["name"] == name), "DELETED")
                self.lists += 1
                if found != step:
                    self.stale.append((name, step, found))

    def write(self, step, name, api):
        thing = {"metadata": {"name": name, "labels": {"load": "yes"}}, "data": {"step": step, "filler": "x" * 500}}
        method, path, if_done = {"ADDED": ("POST", self.path, 409), "MODIFIED": ("PUT", self.path + "/" + name, 200),
                                 "DELETED": ("DELETE", self.path + "/" + name, 404)}[step]
        begin = time.monotonic()
        status, answer, repeated = api.insist(method, path, None if step == "DELETED" else thing)
        end = time.monotonic()
        self.longest = max(self.longest, end - begin)
        if end - begin > SLOW:
            self.slow.append((self.apis.index(api), begin, end))
        self.repeated += repeated
        if status < 300 and step != "DELETED":
            self.acknowledged.add((version(answer), step, name, step))
        elif status >= 300 and not (repeated and status == if_done):
            raise NodeError("%s %s: %d %s" % (method, name, status, answer))

    def reach(self, share):
        wait_for("the writes go on", 10 * LONG, lambda: self.done >= share * 3 * self.count or not self.thread.is_alive(), 0.02)

    def check(self):
        c = self.c
        self.thread.join()
        c.need(self.done == 3 * self.count, "%d writes were done" % self.done)
        c.check(not self.stale, "lists lacked the write before them: %s" % self.stale)
        for watch in self.watches:
            wait_for("all events", LONG, lambda: watch.problem or len(watch.events) > 3 * self.count, 0.1)
            c.need(not watch.problem, "a watch ended: %s" % watch.problem)
            versions, told = [e[0] for e in watch.events], {}
            for _, kind, name, step in watch.events:
                told.setdefault(name, []).append((kind, step))
            whole = [("ADDED", "ADDED"), ("MODIFIED", "MODIFIED"), ("DELETED", "MODIFIED")]
            c.check(versions == sorted(set(versions)), "the events are in order")
            c.check(told == {"last": whole[:1], **{"o%d" % n: whole for n in range(self.count)}}, "each event came once")
            c.check(self.acknowledged <= set(watch.events), "each acknowledged write is there, with its version")
        c.check(self.watches[0].events == self.watches[1].events, "both servers told the same")


def controllers_work(c, api, namespace):
    """A Deployment gets its pods."""
    labels = {"app": "web"}
    api.insist("POST", "/apis/apps/v1/namespaces/%s/deployments" % namespace, {"metadata": {"name": "web"}, "spec": {
        "replicas": 3, "selector": {"matchLabels": labels},
        "template": {"metadata": {"labels": labels}, "spec": {"containers": [{"name": "web", "image": "web"}]}}}})
    c.check(wait_for("three pods", 3 * LONG, lambda: len(api.insist("GET", "/api/v1/namespaces/%s/pods" % namespace)[1]["items"]) == 3, 0.5), "three pods")
