"""The nodes under test. A deployment serves many scripts, unless one has changed its membership or has failed."""

import json
import os
import subprocess
import threading
import time
from urllib.parse import quote, urlencode

from cluster_nodes import PATIENT, Cluster, led
from content import Fault
from rqnode import HttpFailure, Node

PATIENCE = 120                      # Seconds for anything that must end.
RUNAWAY_BYTES = 600 << 20           # No operation of this test needs as much disk space.
# The log and the changes are truncated early, so that a new node needs a snapshot and old requests can't be undone.
SHORT_MEMORY = ["-raft-log-keep-size", "2097152", "-raft-snap-wal-size", "524288", "-raft-snap-int", "200ms", "-changes-limit", "2MiB"]


class Reply:
    def __init__(self, response):
        self.status, self.body, self.header = response.status, response.body, response.get

    def json(self):
        return json.loads(self.body)

    def error(self):
        """Why the request was refused, or None."""
        if self.status not in (200, 201):
            return "%d %s" % (self.status, self.body.decode(errors="replace").strip()[:400])
        document = self.json()
        return document.get("error") or next((result["error"] for result in document.get("results", []) if "error" in result), None)


class Deployment:
    def __init__(self, rqd, directory, setup):
        self.rqd, self.directory = rqd, directory
        self.flags = ["-fk" if setup.get("fk") else "-fk=false"] + (SHORT_MEMORY if setup.get("short_memory") else [])
        size = setup.get("nodes", 1)
        self.nodes = list(Cluster(rqd, size, directory, self.flags + PATIENT)) if size > 1 else [Node(rqd, directory, self.flags)]
        self.clients, self.log_offsets = {}, {}
        self.reusable = not setup.get("short_memory")
        self.scripts = 0
        self.foreign_keys, self.switched = bool(setup.get("fk")), False
        self.start(self.nodes)

    def start(self, nodes):
        for node in nodes:
            node.start()
        for node in nodes:
            node.wait_ready(PATIENCE)
        led(self.nodes, PATIENCE)

    def add_replica(self):
        """After a switch of foreign keys, its -fk differs from the other nodes'."""
        other_fk = ["-fk=%s" % str("-fk" not in self.flags).lower()] if self.switched else []
        node = Node(self.rqd, self.directory, [*self.flags, *other_fk, "-raft-non-voter", "-join", self.nodes[0].raft_address()], "n%d" % (len(self.nodes) + 1))
        self.nodes.append(node)
        self.reusable = False
        self.start([node])
        return node

    def remove(self):
        for client in self.clients.values():
            client.close()
        for node in self.nodes:
            node.remove()

    def request(self, node, method, path, body=None, headers=None, **parameters):
        """Retries after 503, which means that nothing was done. A parameter that is True has no value; None omits it."""
        parameters = {name.rstrip("_"): "" if value is True else value for name, value in parameters.items() if value is not None and value is not False}
        target = path + ("?" + urlencode(parameters, quote_via=quote) if parameters else "")
        if isinstance(body, (list, dict)):
            body, headers = json.dumps(body), {"Content-Type": "application/json", **(headers or {})}
        client = self.clients.setdefault(node, node.client(PATIENCE))
        deadline = time.monotonic() + PATIENCE
        while True:
            try:
                reply = Reply(client.request(method, target, b"" if body is None and method != "GET" else body, headers))
            except HttpFailure as e:
                self.require_no_crash()
                raise Fault("no response", "%s %s: %s" % (method, target, e)) from None
            if reply.status != 503 or time.monotonic() > deadline:
                return reply
            self.require_no_crash()
            time.sleep(0.05)

    def bounded(self, what, node, call):
        """Returns call(), but kills the node if its data directory grows without bound meanwhile."""
        def size():
            """None if du reports nothing, as when the directory is gone."""
            words = subprocess.run(["du", "-sB1", node.data_dir], capture_output=True, check=False).stdout.split()
            return int(words[0]) if words else None

        def guard():
            first = None
            while not done.wait(0.5):
                now = size()
                first = now if first is None else first
                if now is not None and now > first + RUNAWAY_BYTES:
                    killed.set()
                    node.kill_tree()
                    return
        done, killed, thread = threading.Event(), threading.Event(), threading.Thread(target=guard)
        thread.start()
        try:
            return call()
        finally:
            done.set()
            thread.join()
            if killed.is_set():
                raise Fault("%s: fills the disk" % what, "the data directory grew by more than %d MiB" % (RUNAWAY_BYTES >> 20))

    def command(self, program, node, *words):
        return [os.path.join(os.path.dirname(self.rqd), program), "-H", node.host, "-p", str(node.http_port), *words]

    def require_no_crash(self):
        for node in self.nodes:
            with open(node.log_path, "rb") as log:
                log.seek(self.log_offsets.get(node, 0))
                lines = log.read().decode(errors="replace").splitlines()
                self.log_offsets[node] = log.tell()
            crashes = [line for line in lines if " died: " in line or "Sanitizer" in line or "runtime error" in line]
            if crashes:
                raise Fault("a service crashes", crashes[0])


class Pool:
    """One running deployment for each kind of setup."""

    LIFETIME = 200      # Scripts. It bounds the disk space of the history.

    def __init__(self, rqd, directory):
        self.rqd, self.directory, self.idle = rqd, directory, {}

    @staticmethod
    def kind(setup):
        return setup.get("nodes", 1), bool(setup.get("fk")), bool(setup.get("short_memory")), bool(setup.get("databases"))

    def take(self, setup):
        return self.idle.pop(self.kind(setup), None) or Deployment(self.rqd, self.directory, setup)

    def give_back(self, setup, deployment):
        deployment.scripts += 1
        if deployment.reusable and deployment.scripts < self.LIFETIME:
            self.idle[self.kind(setup)] = deployment
        else:
            deployment.remove()

    def close(self):
        while self.idle:
            self.idle.popitem()[1].remove()
