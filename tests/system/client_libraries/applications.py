#!/usr/bin/env python3
"""Unchanged applications work through rq-proxy while the node in use is killed, paused and cut off.

Each application (tests/clients/applications) then repeats the same rounds on a local file. Every result and the final content must be
equal. No autocommit request may fail. A transaction may end with SQLITE_BUSY if it leaves nothing behind.
"""

import collections
import filecmp
import json
import os
import random
import shutil
import signal
import subprocess
import sys
import tempfile
import threading
import time
import urllib.request

sys.path.insert(0, os.path.join(os.path.dirname(os.path.abspath(__file__)), ".."))
import cases
import cluster_net
import guide_form
import rqproxy
from client_libraries.clients import needs_node, run, why_skipped
from client_libraries.content import content
from cluster_nodes import Cluster, ask, led, processes, signal_all, wait_for, wait_links
from rqnode import NodeError

SOURCES = os.path.join(cases.ROOT, "tests/clients/applications")
USERS = 4
PATIENCE_SECONDS = 600
QUIET = {"DO_NOT_TRACK": "1", "BETTER_AUTH_TELEMETRY": "0", "MASTRA_TELEMETRY_DISABLED": "1", "NPM_CONFIG_UPDATE_NOTIFIER": "false"}

# The arguments of content(): the columns with generated IDs, and the references that the schema doesn't declare.
APPLICATIONS = {
    "better-auth": (r".*\.id|session\.token", {"account.accountId": ("user", "id"), "session.activeOrganizationId": ("organization", "id")}),
    "payload": (r".*\.(id|_uuid)", {}),
    "mastra": (r"mastra_workflow_run_owners\.(ownerId|generation|updatedAt)", {}),    # a random UUID, and two clock readings
    "serverless": (r".*\.id", {}),
}


def install(name, work):
    directory, lock = os.path.join(work, name), os.path.join(SOURCES, name, "package-lock.json")
    installed = os.path.join(directory, "installed.json")
    shutil.copytree(os.path.join(SOURCES, name), directory, dirs_exist_ok=True)
    shutil.copy(os.path.join(SOURCES, "day.mjs"), directory)
    if not (os.path.exists(installed) and filecmp.cmp(lock, installed, shallow=False)):
        run(["npm", "ci", "--no-audit", "--no-fund", "--ignore-scripts", "--loglevel", "error"], directory)
        shutil.copy(lock, installed)


class Day:
    """A running day.mjs, and the events that it has reported."""

    def __init__(self, directory, url, token=""):
        self.events, self.other_output = [], collections.deque(maxlen=40)
        self.process = subprocess.Popen(["node", "day.mjs", url, str(USERS)], cwd=directory, stdin=subprocess.PIPE, stdout=subprocess.PIPE,
                                        stderr=subprocess.STDOUT, text=True, env={**os.environ, "DATABASE_TOKEN": token})
        self.reader = threading.Thread(target=self._read)
        self.reader.start()

    def __enter__(self):
        return self

    def __exit__(self, *_):
        self.process.kill()
        self.process.wait()
        self.reader.join()

    def _read(self):
        for line in self.process.stdout:
            if line.startswith('{"event":'):
                self.events.append(json.loads(line))
            elif line.strip():
                self.other_output.append(line)

    def of(self, kind):
        return [event for event in self.events if event["event"] == kind]

    def results(self):
        return {event["what"]: event["value"] for event in self.of("result")}

    def until(self, what, probe):
        """Raises if the application ends first."""
        wait_for(what, PATIENCE_SECONDS, lambda: probe() or not self.reader.is_alive())
        if not probe():
            raise NodeError("before %s: %s" % (what, self.problem()))

    def proceed(self):
        """Starts the rest of the migration, or a round. Returns the function that waits for its end."""
        before = len(self.of("idle"))
        print(file=self.process.stdin, flush=True)
        return lambda: self.until("the end of a round", lambda: len(self.of("idle")) > before)

    def work(self, rounds):
        for _ in range(rounds):
            self.proceed()()

    def finish(self):
        self.process.stdin.close()
        self.until("the end of the day", lambda: self.of("done"))

    def problem(self):
        """What went wrong, or an empty string."""
        if failed := self.of("failed"):
            return "%d failures:\n%s" % (len(failed), "\n".join("%(what)s: %(error).1500s" % event for event in failed[:3]))
        return "" if self.of("done") else "it ended early:\n" + "".join(self.other_output)


class Faults:
    """Each fault returns the function that ends it."""

    def __init__(self, cluster):
        self.cluster = cluster

    def kill(self, node):
        node.kill_tree()
        return node.start

    def pause(self, node, name="all"):
        stopped = processes(node, name)
        signal_all(stopped, signal.SIGSTOP)
        return lambda: signal_all(stopped, signal.SIGCONT)

    def cut_off(self, node):
        """Clients still reach the node, but the other nodes don't. Without root, a paused rq-consensus has that effect."""
        if self.cluster.network is None:
            return self.pause(node, "rq-consensus")
        self.cluster.network.cut(cluster_net.both_ways([self.cluster.index(node)], [self.cluster.index(n) for n in self.cluster if n is not node]))
        return self.cluster.network.heal

    def during_requests(self, fault, node):
        """Holds the node's store until requests wait there. Their writes reach the log, so a careless retry would double them."""
        resume, deadline, waiting = self.pause(node, "rq-store"), time.monotonic() + 0.3, 0
        while waiting < USERS - 1 and time.monotonic() < deadline:
            time.sleep(0.01)
            waiting = sum(request["path"].endswith(("/pipeline", "/cursor")) for request in json.loads(ask(node, "GET", "/requests").body)["requests"])
        undo = fault(node)
        if fault != self.pause:
            resume()
        return waiting > 0, undo

    def end(self, undo):
        undo()
        self.cluster.wait_ready(PATIENCE_SECONDS)
        wait_links(self.cluster)
        led(self.cluster)


def started(c):
    if c.args.network:
        c.args.network.heal()
    cluster = Cluster(c.args.rqd, 3, c.args.dir, c.args.flag, c.args.network)
    c.nodes.extend(cluster)
    cluster.start()
    cluster.wait_ready()
    return cluster


def node_in_use(proxy, cluster):
    return wait_for("a node in use", PATIENCE_SECONDS, lambda: proxy.current(cluster))


def disturb(c, day, cluster, proxy):
    """Returns how many faults there were. Each is repeated until it meets a request in flight, and causes a retry or loses a transaction."""
    faults, count = Faults(cluster), 1

    def affected():
        return proxy.status()["retries"] + len(day.of("busy"))

    # The application waits in the middle of its migration, so that its next statement is certain to meet the dying node.
    day.until("the migration", lambda: day.of("migrating"))
    node, before = node_in_use(proxy, cluster), affected()
    faults.pause(node)
    finished = day.proceed()
    day.until("a retry in the migration", lambda: affected() > before or day.of("idle"))
    undo = faults.kill(node)
    finished()
    before = len(day.of("result"))
    day.work(1)
    steps = len(day.of("result")) - before
    faults.end(undo)

    chance = random.Random(c.args.seed)
    for fault in (faults.kill, faults.pause, faults.cut_off) * c.args.repeat:
        for _ in range(10):
            step, ended = len(day.of("result")) + chance.randrange(steps * 2 // 3), len(day.of("idle"))
            finished = day.proceed()
            day.until("a random step", lambda: len(day.of("result")) >= step or len(day.of("idle")) > ended)
            before = affected()
            in_flight, undo = faults.during_requests(fault, node_in_use(proxy, cluster))
            begin = time.monotonic()
            finished()
            hit, seconds = in_flight and affected() > before, time.monotonic() - begin
            faults.end(undo)
            print("%s %s: the round ended after %.1f s, and the node was back after %.1f s"
                  % (fault.__name__, "hit" if hit else "missed", seconds, time.monotonic() - begin), flush=True)
            count += 1
            if hit:
                break
        c.check(hit, "%s never met a request in flight" % fault.__name__)
    return count


def compare(c, name, day, url, token):
    """Repeats the day on a file, and compares it with the database at this base URL."""
    with tempfile.TemporaryDirectory(dir=c.args.dir) as top:
        with Day(os.path.join(c.args.work, name), "file:%s/local.db" % top) as local:
            local.until("the migration on a file", lambda: local.of("idle"))
            local.work(len(day.of("idle")) - 1)
            local.finish()
        c.need(not local.problem(), "on a file: " + local.problem())
        ours, theirs = day.results(), local.results()
        different = [(what, ours.get(what), theirs.get(what)) for what in sorted(ours | theirs) if ours.get(what, ...) != theirs.get(what, ...)]
        c.check(ours and not different, "%d results differ (step, rq, file): %s" % (len(different), different[:3]))
        request = urllib.request.Request(url.rstrip("/") + "/db/backup", headers={"Authorization": "Bearer " + token} if token else {})
        with urllib.request.urlopen(request, timeout=PATIENCE_SECONDS) as backup, open(top + "/rq.db", "wb") as f:
            shutil.copyfileobj(backup, f)
        ours, theirs = (content("%s/%s.db" % (top, side), *APPLICATIONS[name]) for side in ("rq", "local"))
        c.check(ours == theirs, "the content differs\nonly on rq: %.3000s\nonly in the file: %.3000s" % (ours - theirs, theirs - ours))
        return ours.total()


def work_a_day(c, name, url, token, meanwhile):
    """Runs the application on the empty database at a base URL, until meanwhile(day) returns its number of faults."""
    with Day(os.path.join(c.args.work, name), url, token) as day:
        faults = meanwhile(day)
        day.finish()
    c.need(not day.problem(), day.problem())
    rows = compare(c, name, day, url, token)
    print("%s: %d faults, %d steps, %d tables and rows; SQLITE_BUSY in transactions %d times, %d steps repeated, %d failed commits hidden by the application"
          % (name, faults, len(day.results()), rows, len(day.of("busy")), len(day.of("repeated")), len(day.of("hidden"))))


def undisturbed(day):
    day.until("the migration", lambda: day.of("migrating"))
    day.work(4)    # the rest of the migration, and three rounds
    return 0


def test_of(name):
    def test(c):
        if c.args.url:
            work_a_day(c, name, c.args.url, "", undisturbed)
            return
        cluster = started(c)
        proxy = rqproxy.started(c, cluster)
        work_a_day(c, name, guide_form.url(proxy) + "/", guide_form.token(cluster[0]), lambda day: disturb(c, day, cluster, proxy))
    test.__name__ = name.replace("-", "_")
    return test


@guide_form.plain
def fails_without_the_proxy(c):
    """Shows that the test can fail."""
    node = started(c).leader()
    with Day(os.path.join(c.args.work, c.args.application[0]), "http://" + node.address()) as day:
        undisturbed(day)
        c.need(not day.of("failed"), "before the fault: " + day.problem())
        node.kill_tree()
        day.proceed()
        day.until("an error", lambda: any(event["what"].startswith("autocommit") for event in day.of("failed")))


def missing():
    return why_skipped(needs_node)


def main():
    parser = cases.arguments(__doc__)
    parser.add_argument("application", nargs="+", choices=APPLICATIONS)
    parser.add_argument("--work", default=os.path.join(cases.ROOT, "build/applications"), help="where packages are kept")
    parser.add_argument("--repeat", type=int, default=1, help="faults of each kind")
    parser.add_argument("--seed", type=int, default=1, help="chooses the steps at which faults begin")
    parser.add_argument("--control", action="store_true", help="also check that the first application fails without the proxy")
    parser.add_argument("--url", help="run one application without faults, on the empty database at this base URL")
    args = parser.parse_args()
    if args.url and (len(args.application) > 1 or args.control):
        parser.error("--url takes one application, and no --control")
    args.work = os.path.abspath(args.work)
    os.environ.update(QUIET)
    why = missing()
    if not why and not cluster_net.inside():
        for name in args.application:
            install(name, args.work)
        if not args.url and cluster_net.missing() is None:
            cluster_net.enter()
    args.network = cluster_net.Network(3) if cluster_net.inside() else None
    return cases.main([*map(test_of, args.application), *[fails_without_the_proxy] * args.control], cases.Case, args, lambda _: why)


if __name__ == "__main__":
    sys.exit(main())
