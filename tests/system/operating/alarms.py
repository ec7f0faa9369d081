#!/usr/bin/env python3
"""What rqd doctor calls critical on a node that runs is also in rqctl status, the console's list and the metrics.

Each test makes faults beside a running node, and mends them. A node looks at its files every 5 s, so the tests run side by side.
"""

import argparse
import concurrent.futures
import contextlib
import json
import os
import re
import shutil
import signal
import subprocess
import sys
import tempfile

sys.path.insert(0, os.path.join(os.path.dirname(os.path.abspath(__file__)), ".."))
from cluster_nodes import Cluster, ask, wait_for
from cli.doctor import make_certificate, make_old_certificate
from rqnode import Node, Tally, exit_on_sigterm, free_port, send_signal

LONG = 60
LOOPBACK = ("-addext", "subjectAltName=IP:127.0.0.1")


def replace(path, *sources):
    with open(path + ".new", "wb") as new:
        for source in sources:
            with open(source, "rb") as f:
                new.write(f.read())
    os.chmod(new.name, 0o600)
    os.rename(new.name, path)


class Case:
    def __init__(self, t, rqd, folder):
        self.t, self.rqd, self.folder = t, os.path.abspath(rqd), folder
        self.conf = os.path.join(folder, "rq.conf")

    def configure(self, text):
        with open(self.conf + ".new", "w", encoding="utf-8") as f:
            f.write(text)
        os.rename(f.name, self.conf)

    @contextlib.contextmanager
    def node(self, *flags):
        """Its Raft address stands in the file, as self.address."""
        node = Node(self.rqd, self.folder, flags=["-config", self.conf, *flags])
        at = node.command.index("-raft-addr")
        del node.command[at:at + 2]
        self.address = "raft-addr = %s\n" % node.raft_address()
        self.configure(self.address)
        node.start()
        try:
            node.wait_ready(LONG)
            yield node
        finally:
            node.stop()

    def doctor(self, node, state="CRITICAL"):
        # Without -config it takes the settings of the node's start.
        named = node.command[1:-1] if "-config" in node.command else []
        done = subprocess.run([self.rqd, "doctor", "--json", "--quick", *named, node.data_dir], capture_output=True, text=True, check=False)
        return [c["text"] for c in json.loads(done.stdout)["checks"] if c["state"] == state]

    @staticmethod
    def raised(node, alarm):
        return next((a for a in json.loads(ask(node, "GET", "/status?key=alarms").body) if a["name"] == alarm), None)

    def all_say(self, node, alarm, words, of_doctor):
        found = wait_for("%s: %s" % (alarm, words), LONG, lambda: (a := self.raised(node, alarm)) and words in a["text"] and a, 0.3)
        self.t.check(found["level"] == "critical" and found["remedy"], "critical, with what to do: %r" % found)
        said = self.doctor(node)
        self.t.check(any(of_doctor in text for text in said), "%s: rqd doctor: %r" % (alarm, said))
        done = self.status(node)
        self.t.check(done.returncode == 1 and done.stdout.startswith("CRITICAL - ") and words in done.stderr, "%s: rqctl status: %r" % (alarm, done))
        console = json.loads(ask(node, "GET", "/status?key=cluster_alarms").body)
        self.t.check(any(a["name"] == alarm and a["level"] == "critical" for a in console), "%s: the console's list: %r" % (alarm, console))
        metrics = ask(node, "GET", "/metrics").body.decode()
        self.t.check('rq_alarm{alarm="%s"} 1' % alarm in metrics and 'rq_alarm_raised{alarm="%s",level="critical"' % alarm in metrics, "%s: the metrics" % alarm)

    def status(self, node):
        return subprocess.run([os.path.join(os.path.dirname(self.rqd), "rqctl"), "-H", node.address(), "status"], capture_output=True, text=True, check=False)

    def is_over(self, node, alarm):
        wait_for("the end of %s" % alarm, LONG, lambda: not self.raised(node, alarm), 0.3)


def authorities(c):
    cert, key = make_certificate(c.folder, "own", 365, *LOOPBACK)
    old, both, chain = make_old_certificate(c.folder, "old", -2)[0], os.path.join(c.folder, "ca.pem"), os.path.join(c.folder, "chain.pem")
    replace(both, cert)
    replace(chain, cert)
    with c.node("-node-cert", chain, "-node-key", key, "-node-ca-cert", both) as node:
        c.t.check(not c.raised(node, "authority_expires"), "an authority that is valid")
        for path in (both, chain):
            replace(path, cert, old)
            c.all_say(node, "authority_expires", 'the certificate of the CA "old" in %s has expired' % path, "/CN=old expired")
            replace(path, cert)
            c.is_over(node, "authority_expires")


def another_address(c):
    """Connections that stand go on, so the cluster seems well until the next restart."""
    good, wrong = make_certificate(c.folder, "good", 365, *LOOPBACK), make_certificate(c.folder, "wrong", 365, "-addext", "subjectAltName=IP:10.0.9.1")
    own = [os.path.join(c.folder, name) for name in ("own.crt", "own.key")]
    cluster = Cluster(c.rqd, 2, c.folder, ["-node-cert", good[0], "-node-key", good[1], "-node-ca-cert", good[0]])
    cluster[0].command[-1:-1] = ["-node-cert", own[0], "-node-key", own[1]]

    def use(pair):
        for path, source in zip(own, pair):
            replace(path, source)
    use(good)
    cluster.start()
    try:
        cluster.wait_ready()
        c.t.check(not c.raised(cluster[0], "node_certificate_misfit"), "a certificate that fits")
        use(wrong)
        c.all_say(cluster[0], "node_certificate_misfit", "not valid for 127.0.0.1", "not valid for 127.0.0.1")
        use(good)
        c.is_over(cluster[0], "node_certificate_misfit")
    finally:
        cluster.stop()


def lines_of_the_file(c):
    gone = os.path.join(c.folder, "gone.so")
    with c.node() as node:
        for text, words, of_doctor in ((c.address + "join = 127.0.0.1:%d\n" % free_port(), "has a cluster of its own", "has its own cluster"),
                                       (c.address + "extensions-path = %s\n" % gone, gone, gone),
                                       ("raft-addr = 192.0.2.1:4002\n", "this machine has no such address", "Cannot assign")):
            c.configure(text)
            c.all_say(node, "config_invalid", words, of_doctor)
        c.configure("raft-addr = 127.0.0.1:%d\n" % free_port())
        c.is_over(node, "config_invalid")
        c.t.check(not c.doctor(node) and any("will open it at its next start" in text for text in c.doctor(node, "WARNING")),
                  "an address that only waits for a restart: %r" % c.doctor(node))


def folders(c):
    with c.node() as node:
        store = os.path.join(node.data_dir, "store")
        os.rename(store, store + ".away")
        c.all_say(node, "folder_unusable", "store no longer exists", "has consensus/ but not store/")
        os.rename(store + ".away", store)
        c.is_over(node, "folder_unusable")
        for folder in (store, os.path.join(node.data_dir, "consensus")) if os.geteuid() == 0 else ():
            os.chown(folder, 65534, -1)
            c.all_say(node, "folder_unusable", "has a different owner than its directory", "belongs to root, but its directory to")
            os.chown(folder, 0, -1)
            c.is_over(node, "folder_unusable")
        if os.geteuid() != 0:
            os.chmod(store, 0o500)
            c.all_say(node, "folder_unusable", "is not writable", "is not writable by its owner")
            os.chmod(store, 0o700)


def sockets(c):
    local = os.path.join(c.folder, "s.sock")
    node = Node(c.rqd, c.folder)
    node.command[node.command.index("-http-addr") + 1] += ",unix:" + local
    node.start()
    try:
        node.wait_ready(LONG)
        c.t.check(not c.raised(node, "socket_missing"), "all sockets are there")
        for path, of_doctor in ((os.path.join(node.data_dir, "run/store.sock"), "store.sock: No such file"), (local, "nothing listens on unix:")):
            os.unlink(path)
            c.all_say(node, "socket_missing", os.path.basename(path), of_doctor)
    finally:
        node.stop()


def misspelled_keys(c):
    """The node starts and reloads with them, but says so until they are corrected."""
    place = {"type": "file", "sub": {"dir": os.path.join(c.folder, "backups"), "name": "db"}}
    files = (("-auto-backup", "rq-backup", {**place, "interval": "1h"}, "continous"),
             ("-auto-restore", "rq-backup", {**place, "continue_on_failure": True}, "timeot"),
             ("-cdc-config", "rq-cdc", {"endpoint": "http://127.0.0.1:%d" % free_port()}, "table_filtr"))

    def write(flag, content):
        with open(os.path.join(c.folder, flag[1:] + ".json"), "w", encoding="utf-8") as f:
            json.dump(content, f)
        return f.name

    def names(key):
        wait_for("the alarm about " + key, LONG, lambda: '"%s" (did you mean' % key in (c.raised(node, "config_misspelled") or {}).get("text", ""), 0.2)

    with c.node(*(word for flag, _, content, key in files for word in (flag, write(flag, {**content, key: "x"})))) as node:
        backups = os.path.join(c.folder, "auto-backup.json")
        c.t.check(ask(node, "POST", "/db/execute", ["CREATE TABLE t(v)"]).status == 200, "the node works")
        wait_for("a backup", LONG, lambda: subprocess.run([c.rqd, "backup-now", node.data_dir], capture_output=True, check=False).returncode == 0, 0.2)
        done = subprocess.run([c.rqd, "verify-backup", backups], capture_output=True, text=True, check=False)
        c.t.check(done.returncode == 0 and "passed" not in done.stdout and "continous" in done.stdout.splitlines()[-1], "verify-backup: %r" % done)
        c.t.check(sum("did you mean" in text for text in c.doctor(node, "WARNING")) == len(files), "rqd doctor warns of each file once")
        for flag, service, content, key in files:
            names(key)
            done = c.status(node)
            c.t.check(done.returncode == 1 and key in done.stderr, "rqctl status: %r" % done)
            write(flag, {**content, key + "_": "x"})
            send_signal(node.find(service)[0], signal.SIGHUP)
            names(key + "_")
            write(flag, content)
            send_signal(node.find(service)[0], signal.SIGHUP)
        c.is_over(node, "config_misspelled")


def a_nearly_full_database(c):
    cluster = Cluster(c.rqd, 2, c.folder)
    cluster.start()
    try:
        cluster.wait_ready()
        wait_for("the database", LONG, lambda: ask(cluster[0], "PUT", "/databases/shop", {"size_limit": 1_000_000}).status == 201, 0.2)
        ask(cluster[0], "POST", "/databases/shop/db/execute", ["CREATE TABLE t AS SELECT zeroblob(920000) AS v"])
        wait_for("the alarm on both nodes", LONG, lambda: all(c.raised(cluster[i], "database_near_limit") for i in range(2)), 0.2)
        text, done = "database shop: at least 90 % of the size limit is used", c.status(cluster[1])
        c.t.check(done.returncode == 1 and done.stdout.startswith("WARNING - " + text) and done.stderr.count("size limit") == 1, "it is listed once: %r" % done)
        c.t.check(len(re.findall(r" 9\d\d kB .* ready", done.stdout)) == 2, "both nodes are ready, and their size includes it: %r" % done)
        console = json.loads(ask(cluster[1], "GET", "/status?key=cluster_alarms").body)
        c.t.check([a["text"] for a in console if a["name"] == "database_near_limit"] == [text], "the console's list: %r" % console)
    finally:
        cluster.stop()


def main():
    parser = argparse.ArgumentParser()
    parser.add_argument("--rqd", required=True)
    args = parser.parse_args()
    exit_on_sigterm()
    t = Tally()

    def run(test):
        folder = tempfile.mkdtemp(prefix="rqtest-")
        try:
            test(Case(t, args.rqd, folder))
        finally:
            shutil.rmtree(folder, ignore_errors=True)
    tests = (authorities, another_address, lines_of_the_file, folders, sockets, misspelled_keys, a_nearly_full_database)
    with concurrent.futures.ThreadPoolExecutor(len(tests)) as pool:
        for test, done in [(test, pool.submit(run, test)) for test in tests]:
            t.check(done.exception() is None, "%s: %r" % (test.__name__, done.exception()))
    return t.finish()


if __name__ == "__main__":
    sys.exit(main())
