#!/usr/bin/env python3
"""rqd doctor: what it says of good and of broken hosts, and its exit codes."""

import argparse
import json
import os
import shutil
import socket
import subprocess
import sys
import tempfile
import time

sys.path.insert(0, os.path.join(os.path.dirname(os.path.abspath(__file__)), ".."))
from cluster_nodes import Cluster, ask, wait_for, wait_links
from rqnode import HttpFailure, Node, Tally, exit_on_sigterm, free_port

STATES = ("OK", "WARNING", "CRITICAL", "UNKNOWN")
RANK = {"OK": 0, "UNKNOWN": 1, "WARNING": 2, "CRITICAL": 3}


class Doctor:
    def __init__(self, t, rqd):
        self.t = t
        self.rqd = os.path.abspath(rqd)

    def run(self, *words, env=None, **options):
        done = subprocess.run([self.rqd, "doctor", "--json", *words], capture_output=True, text=True,
                              env={**os.environ, **(env or {})}, **options, check=False)
        try:
            result = json.loads(done.stdout)
        except ValueError:
            self.t.check(False, "JSON: %r %r" % (done.stdout, done.stderr))
            return {"state": "?", "checks": []}
        worst = max((c["state"] for c in result["checks"]), key=RANK.get)
        self.t.check(result["state"] == worst and done.returncode == STATES.index(worst) == result["exit_code"],
                     "exit code %s is the worst of %s" % (done.returncode, [c["state"] for c in result["checks"]]))
        return result

    def expect(self, result, check, state, text):
        found = [c for c in result["checks"] if c["check"] == check]
        return self.t.check(any(c["state"] == state and text in c["text"] for c in found),
                            "%s is %s and says %r: %r" % (check, state, text, found))


def ports_of(node):
    return ["-node-id", node.node_id, "-http-addr", node.address(), "-raft-addr", node.raft_address()]


def some_ports():
    return ["-http-addr", "127.0.0.1:%d" % free_port(), "-raft-addr", "127.0.0.1:%d" % free_port()]


def check_new_host(t, d, parent):
    data = os.path.join(parent, "new")
    result = d.run(*some_ports(), data)
    d.expect(result, "config", "OK", "valid")
    d.expect(result, "folders", "OK", "does not exist yet")
    d.expect(result, "ports", "OK", "is free")
    sync = next((c for c in result["checks"] if c["check"] == "disk.sync"), None)
    t.check(sync is not None and 0 < sync["values"]["p50_us"] <= sync["values"]["p99_us"] <= sync["values"]["max_us"], "times of fdatasync: %r" % sync)
    t.check({"disk.type", "disk.space", "disk.inodes", "clock", "limits", "memory"} <= {c["check"] for c in result["checks"]}, "all checks are there")
    t.check(os.listdir(parent) == [], "nothing is left behind: %r" % os.listdir(parent))
    quick = d.run("--quick", *some_ports(), data)
    t.check(not any(c["check"] == "disk.sync" for c in quick["checks"]), "--quick doesn't measure")
    text = subprocess.run([d.rqd, "doctor", "--quick", *some_ports(), data], capture_output=True, text=True, check=False).stdout
    t.check(text.startswith("rq " + quick["state"]), "the first line is the verdict: %r" % text[:80])
    done = subprocess.run([d.rqd, "doctor", "--help"], capture_output=True, text=True, check=False)
    t.check(done.returncode == 0 and "Exit codes: 0 OK" in done.stdout, "--help")
    bad = d.run("-http-adr", "x", data)
    d.expect(bad, "config", "CRITICAL", "did you mean -http-addr")
    t.check("correct the flags or the configuration file" in str(bad), "the remedy is to correct the setting: %s" % (bad,))
    done = subprocess.run([d.rqd, "doctor", "-http-adr", "x", data], capture_output=True, text=True, check=False)
    t.check("did you mean -http-addr" in done.stdout and "data in" not in done.stdout and bad["node"] == bad["data_dir"] == "?",
            "without a configuration, the text names no node: %s" % done.stdout)
    bad = d.run("-config", os.path.join(parent, "none.conf"), data)
    d.expect(bad, "config", "CRITICAL", "none.conf")
    with open(os.path.join(parent, "rq.conf"), "w") as f:
        f.write("node-id = n1 ; first\n")
    doubtful = d.run("--quick", "-config", f.name, *some_ports(), data)
    d.expect(doubtful, "config", "WARNING", "taken literally: %s:1: node-id" % f.name)
    os.unlink(f.name)
    far = d.run("--quick", "-http-addr", "192.0.2.1:4001", "-raft-addr", "127.0.0.1:%d" % free_port(), data)
    d.expect(far, "ports", "CRITICAL", "192.0.2.1:4001: Cannot assign")


def check_running(t, d, parent):
    node = Node(d.rqd, parent)
    node.start()
    node.wait_ready()
    flags = ports_of(node) + [node.data_dir]
    result = d.run("--quick", *flags)
    d.expect(result, "ports", "OK", "is in use by this node")
    d.expect(result, "cluster", "OK", "1 of 1 members respond, and there is a leader")
    d.expect(result, "running", "OK", "this node is ready")
    d.expect(result, "versions", "OK", "n1 0.")
    d.expect(result, "sockets", "OK", "run")
    d.expect(result, "undo", "OK", "history is on")
    t.check(result["node"] == "n1" and result["data_dir"] == node.data_dir, "the head")
    own = d.run("--quick", node.data_dir)
    d.expect(own, "ports", "OK", "-http-addr %s is in use by this node" % node.address())
    d.expect(own, "ports", "OK", "-raft-addr %s is in use by this node" % node.raft_address())
    t.check(own["node"] == "n1", "the data directory alone tells which node it is: %r" % own["node"])
    other = "127.0.0.1:%d" % free_port()
    d.expect(d.run("--quick", "-raft-addr", other, node.data_dir), "ports", "CRITICAL", other)
    check_not_running(d, node)
    d.expect(d.run("--quick", node.data_dir), "ports", "OK", "-http-addr %s is free" % node.address())

    result = d.run("--quick", *flags)
    d.expect(result, "ports", "OK", "is free")
    store = os.path.join(node.data_dir, "store")
    os.chmod(store, 0o755)
    result = d.run("--quick", *flags)
    t.check(not any("other users can read" in c["text"] for c in result["checks"]), "nobody gets through the folder above: %r" % result["checks"])
    for folder in (parent, node.work_dir, node.data_dir):
        os.chmod(folder, 0o755)
    d.expect(d.run("--quick", *flags), "folders", "WARNING", "has mode 0755: other users can read")
    for folder in (parent, node.work_dir, node.data_dir, store):
        os.chmod(folder, 0o700)
    if os.geteuid() == 0:
        os.chown(store, 65534, -1) # as after a start as root: the files are root's
        d.expect(d.run("--quick", *flags), "folders", "CRITICAL", "but its directory to")
        os.chown(store, 0, -1)
        os.chmod(parent, 0o755)
        os.chmod(node.work_dir, 0o755)
        with tempfile.TemporaryDirectory(prefix="rqtest-") as public:    # the build may lie where only root can look
            os.chmod(public, 0o755)
            for name in ("rqd", "rqd-doctor"):
                shutil.copy(os.path.join(os.path.dirname(d.rqd), name), public)
            stranger = Doctor(d.t, os.path.join(public, "rqd")).run("--quick", *flags, user=65534, group=65534, cwd="/")
        d.expect(stranger, "folders", "UNKNOWN", "")
    os.rename(store, store + ".away")
    d.expect(d.run("--quick", *flags), "folders", "CRITICAL", "has consensus/ but not store/")
    node.remove()


def check_not_running(d, node):
    """What a monitoring system must learn first: a node that was killed, or can't serve. It is left stopped."""
    node.kill_tree()
    d.expect(d.run("--quick", node.data_dir), "running", "CRITICAL", "is not running")
    node.start()
    node.wait_ready()
    d.expect(d.run("--quick", node.data_dir), "running", "OK", "ready")
    node.stop()
    d.expect(d.run("--quick", node.data_dir), "running", "WARNING", "the node is stopped")


def check_taken_port(t, d, parent):
    with socket.socket() as taken:
        taken.bind(("127.0.0.1", 0))
        taken.listen()
        address = "127.0.0.1:%d" % taken.getsockname()[1]
        for flag, other in (("-http-addr", "-raft-addr"), ("-raft-addr", "-http-addr")):
            result = d.run("--quick", flag, address, other, "127.0.0.1:%d" % free_port(), os.path.join(parent, "x"))
            d.expect(result, "ports", "CRITICAL", "is in use, but not by a responding node")


def check_cluster(t, d, parent):
    nodes = [Node(d.rqd, parent, node_id="n%d" % i) for i in (1, 2, 3)]
    join = ",".join(n.raft_address() for n in nodes)
    for node in nodes:
        node.command[-1:-1] = ["-bootstrap-expect", "3", "-join", join]
        node.start()
    for node in nodes:
        node.wait_ready()
    wait_links(nodes)
    flags = ports_of(nodes[0]) + ["-bootstrap-expect", "3", "-join", join, nodes[0].data_dir]
    result = d.run("--quick", *flags)
    d.expect(result, "cluster", "OK", "3 of 3 members respond, and there is a leader")
    d.expect(result, "versions", "OK", "n3 ")
    nodes[2].stop()
    wait_for("it is missed", 60, lambda: not json.loads(nodes[0].client().request("GET", "/nodes").body)["n3"]["reachable"], 0.1)
    result = d.run("--quick", *flags)
    d.expect(result, "nodes", "CRITICAL", "n3 at %s cannot be reached" % nodes[2].raft_address())
    nodes[1].kill_tree()
    deadline = time.monotonic() + 60
    while time.monotonic() < deadline and nodes[0].client().request("GET", "/readyz").status == 200:
        time.sleep(0.1)
    d.expect(d.run("--quick", *flags), "running", "CRITICAL", "this node is not ready: leader")
    for node in nodes:
        if node.root.poll() is None:
            node.stop()
        node.remove()


def own_mounts(folder):
    """Words before a command that may mount what only it sees; None: no file system may be mounted here."""
    unshare = ["unshare", "--mount", "--propagation", "private"] + ([] if os.geteuid() == 0 else ["--map-root-user"])
    return unshare if subprocess.run(unshare + ["mount", "-t", "tmpfs", "tmpfs", folder], capture_output=True, check=False).returncode == 0 else None


def check_file_systems(t, d, parent):
    """False: no file system may be mounted here."""
    mount = os.path.join(parent, "small")
    os.makedirs(mount)
    inside = ("mount -t tmpfs -o size=48m tmpfs %s && exec %s doctor --json --quick %s %s/data" %
              (mount, d.rqd, " ".join(some_ports()), mount))
    unshare = own_mounts(mount)
    if unshare is None:
        return False
    done = subprocess.run(unshare + ["sh", "-c", inside], capture_output=True, text=True, check=False)
    result = json.loads(done.stdout)
    d.expect(result, "disk.type", "WARNING", "is on tmpfs: it is memory")
    d.expect(result, "disk.space", "CRITICAL", "are free")
    t.check(done.returncode == 2, "a full disk is critical")
    return True


def check_users(t, d, parent):
    """False: there are no users yet."""
    users, credentials = os.path.join(parent, "users.json"), os.path.join(parent, "credentials")
    for path, text in ((users, '[{"username": "watch", "password": "open sesame", "perms": ["status", "ready"]}]'), (credentials, "nothing\n")):
        with open(path, "w") as f:
            f.write(text)
        os.chmod(path, 0o600)
    result = d.run("--quick", "--credentials", credentials, *some_ports(), os.path.join(parent, "x"))
    d.expect(result, "files", "CRITICAL", "expected a line name:password")
    with open(credentials, "w") as f:
        f.write("watch:open sesame\n")
    os.chmod(credentials, 0o644)
    result = d.run("--quick", "--credentials=" + credentials, *some_ports(), os.path.join(parent, "x"))
    d.expect(result, "files", "CRITICAL", "other users can read the password")
    t.check("sesame" not in json.dumps(result), "the password isn't shown")
    os.chmod(credentials, 0o600)
    if any("not available yet" in c["text"] for c in d.run("-auth", users, *some_ports(), parent)["checks"]):
        return False
    node = Node(d.rqd, parent, flags=["-auth", users])
    node.start()
    deadline = time.monotonic() + 60
    client = node.client(2)
    while time.monotonic() < deadline:
        try:
            if client.request("GET", "/readyz").status == 401:
                break
        except HttpFailure:
            time.sleep(0.05)
    flags = ports_of(node) + ["-auth", users, node.data_dir]
    d.expect(d.run("--quick", *flags), "nodes", "UNKNOWN", "requires a user")
    deadline = time.monotonic() + 60 # until it leads
    while time.monotonic() < deadline:
        result = d.run("--quick", "--credentials", credentials, *flags)
        if any(c["check"] == "cluster" and c["state"] == "OK" for c in result["checks"]):
            break
    d.expect(result, "cluster", "OK", "1 of 1 members respond")
    d.expect(result, "files", "OK", "-auth %s has mode 0600" % users)
    node.stop()
    node.remove()
    return True


def make_certificate(folder, name, days, *more):
    cert, key = os.path.join(folder, name + ".crt"), os.path.join(folder, name + ".key")
    subprocess.run(["openssl", "req", "-x509", "-newkey", "ec", "-pkeyopt", "ec_paramgen_curve:P-256", "-nodes", "-subj", "/CN=" + name,
                    "-days", str(days), "-keyout", key, "-out", cert, *more], check=True, capture_output=True)
    os.chmod(key, 0o600)
    return cert, key


def check_peers(t, d, parent):
    cert, key = make_certificate(parent, "node", 365)
    tls = ["-node-cert", cert, "-node-key", key]
    mutual = [*tls, "-node-ca-cert", cert, "-node-verify-client"]
    for host, flags, text in (("localhost", [], "only from this machine"), ("0.0.0.0", [], "verifies no peer: it has no TLS"),
                              ("0.0.0.0", ["-witness"], "it has no TLS"), ("[::]", [], "it has no TLS"), ("", [], "it has no TLS"),
                              ("0.0.0.0", tls, "-node-verify-client is off"), ("0.0.0.0", mutual, "requires a certificate"),
                              ("0.0.0.0", [*tls, "-node-verify-client"], "any CA that the system trusts"),
                              ("0.0.0.0", [*mutual, "-node-tls-transition"], "also admits peers without TLS")):
        port = free_port()
        result = d.run("--quick", "-node-id", "n1", "-http-addr", "127.0.0.1:%d" % free_port(), "-raft-addr", "%s:%d" % (host, port),
                       "-raft-adv-addr", "127.0.0.1:%d" % port, "-join", "127.0.0.1:%d" % free_port(), *flags, os.path.join(parent, "data"))
        d.expect(result, "peers", "OK", text)    # a warning only with access control: tests/system/access/commands.py
        remedy = next(c["remedy"] for c in result["checks"] if c["check"] == "peers")
        t.check(("-node-verify-client" in remedy) == (host != "localhost" and flags != mutual), "the remedy for %s: %r" % (flags, remedy))


def make_old_certificate(folder, name, days):
    """One of a year that has so many days left; below 0: it has expired."""
    cert, key = make_certificate(folder, name, 1)
    place = lambda ending: os.path.join(folder, name + ending)
    with open(place(".cnf"), "w") as f:
        f.write("[ca]\ndefault_ca=a\n[a]\ndatabase=%s\nserial=%s\nnew_certs_dir=%s\ndefault_md=sha256\npolicy=p\nx509_extensions=e\n[p]\ncommonName=supplied\n"
                "[e]\nsubjectAltName=IP:127.0.0.1\n"
                % (place(".db"), place(".serial"), folder))
    open(place(".db"), "w").close()
    date = lambda ahead: time.strftime("%Y%m%d%H%M%SZ", time.gmtime(time.time() + ahead * 86400))
    subprocess.run(["openssl", "req", "-new", "-key", key, "-subj", "/CN=" + name, "-out", place(".csr")], check=True, capture_output=True)
    subprocess.run(["openssl", "ca", "-batch", "-selfsign", "-rand_serial", "-notext", "-config", place(".cnf"), "-keyfile", key, "-in", place(".csr"),
                    "-startdate", date(days - 365), "-enddate", date(days), "-out", cert], check=True, capture_output=True)
    return cert, key


def check_what_a_start_refuses(t, d, parent):
    """A node that runs goes on with what it has; the next start would not work."""
    folder = os.path.join(parent, "start")
    os.makedirs(folder)
    users, (cert, key) = os.path.join(folder, "users.json"), make_certificate(folder, "used", 300)
    with open(users, "w") as f:
        f.write('[{"username": "*", "perms": ["all"]}]')
    os.chmod(users, 0o600)
    node = Node(d.rqd, parent, flags=["-auth", users, "-http-cert", cert, "-http-key", key])
    node.start()
    wait_for("the node is ready", 60, lambda: any(c["check"] == "running" and c["state"] == "OK" for c in d.run("--quick", node.data_dir)["checks"]))
    result = d.run("--quick", node.data_dir)
    d.expect(result, "start", "OK", "accept the current configuration, users and certificates")
    with open(users, "w") as f:
        f.write('[{"username": "*", "perms": ["al"]}]')
    shutil.copy(make_certificate(folder, "other", 200)[0], cert)
    replaced = time.monotonic()
    result = d.run("--quick", node.data_dir)
    d.expect(result, "start", "CRITICAL", 'the next start will fail: %s: entry 1 (*): there is no permission "al"' % users)
    d.expect(result, "running", "OK", "this node is ready")
    d.expect(d.run("--quick", "-node-id", "n7", node.data_dir), "start", "CRITICAL", 'is "n1", not "n7"')
    time.sleep(max(0, replaced + 17 - time.monotonic()))
    d.expect(d.run("--quick", node.data_dir), "certificates", "WARNING", "the node still uses another certificate")
    node.stop()
    node.remove()


def check_what_the_data_refuses(t, d, parent):
    """Each time, a start says the same as doctor before it."""
    new = os.path.join(parent, "new")
    nowhere = "127.0.0.1:%d" % free_port()
    d.expect(d.run("--quick", "-raft-non-voter", *some_ports(), new), "start", "CRITICAL", "has no cluster to join")
    node = Node(d.rqd, parent)
    command = list(node.command)
    empty = os.path.join(parent, "empty.conf") # else the flags of the last start count, too
    open(empty, "w").close()

    def refused(flags, text):
        result = d.run("--quick", "-config", empty, *ports_of(node), *flags, node.data_dir)
        d.expect(result, "start", "CRITICAL", text)
        node.command = [*command[:-1], *flags, node.data_dir]
        node.start()
        t.check(node.root.wait(30) == 78, "%s: exit code %s" % (flags, node.root.returncode))

    node.start()
    node.wait_ready()
    t.check(not any(c["check"] == "start" and c["state"] != "OK" for c in d.run("--quick", node.data_dir)["checks"]), "a start as before")
    node.stop()
    t.check(not any("was created with" in c["text"] for c in d.run("--quick", "-fk", node.data_dir)["checks"]), "-fk matters although the log has set foreign keys")
    refused(["-join", nowhere], "has its own cluster")
    node.remove()

    node = Node(d.rqd, parent, flags=["-join", nowhere, "-fk"])
    command = [word for word in node.command if word not in ("-join", nowhere)]
    node.start()
    wait_for("it is joining", 60, lambda: any("not joined a cluster yet" in c["text"] for c in d.run("--quick", node.data_dir)["checks"]))
    result = d.run("--quick", node.data_dir)
    d.expect(result, "running", "CRITICAL", "this node has not joined a cluster yet: ")
    t.check(not any(c["check"] in ("ports", "start", "cluster") and c["state"] != "OK" for c in result["checks"]), "joining is all there is: %r" % result["checks"])
    node.stop()
    d.expect(d.run("--quick", "-fk=false", node.data_dir), "start", "CRITICAL", "was created with -fk=true, not false")
    refused(["-fk=false", "-join", nowhere], "was created with -fk=true, not false")
    refused([], "has not joined a cluster yet, and -join is not set")
    node.remove()


def check_closed_ports(t, d, parent):
    """The gateway answers, but what others call isn't open."""
    node = Node(d.rqd, parent, flags=["-join", "127.0.0.1:%d" % free_port(), "-join-attempts", "1", "-join-interval", "1s"])
    node.start() # rq-consensus gives up, and is started again, ever later

    def between_two_starts():
        """rq-consensus may end or start between two of the doctor's questions: then its own answer is among the findings."""
        checks = d.run("--quick", node.data_dir)["checks"]
        said = " ".join(c["text"] for c in checks)
        return checks if "is closed: rq-consensus is starting" in said and "rq-consensus is not responding" in said and "not joined a cluster yet" not in said else None

    wrong = [c for c in wait_for("it is between two starts", 60, between_two_starts) if c["check"] in ("ports", "running", "cluster") and c["state"] != "OK"]
    t.check([(c["check"], c["state"]) for c in wrong] == [("ports", "WARNING"), ("running", "CRITICAL")] and all(c["remedy"] for c in wrong),
            "rq-consensus is missing, and that is all: %r" % wrong)
    node.stop()
    node.remove()
    node = Node(d.rqd, parent) # the socket that a unit has
    tcp = node.address()
    node.command[node.command.index("-http-addr") + 1] = "unix:%s/run/http.sock" % node.data_dir
    node.command[-1:-1] = ["-http-adv-addr", tcp]
    node.start()
    wait_for("it is ready", 60, lambda: any(c["check"] == "running" and c["state"] == "OK" for c in d.run("--quick", node.data_dir)["checks"]))
    result = d.run("--quick", "-http-addr", tcp, node.data_dir)
    d.expect(result, "ports", "WARNING", "-http-addr %s is closed: the node listens at unix:" % tcp)
    t.check(all(c["remedy"] for c in result["checks"] if c["check"] == "ports" and c["state"] != "OK"), "with a remedy: %r" % result["checks"])
    node.stop()
    node.remove()


def check_without_authorities(t, d, parent):
    """HTTPS and users, on a machine without the package ca-certificates. False: no file system may be mounted here."""
    roots = "/etc/ssl/certs"
    unshare = own_mounts(parent)
    if unshare is None or not os.path.isdir(roots):
        return False
    users, credentials = os.path.join(parent, "users.json"), os.path.join(parent, "credentials")
    for path, text in ((users, '[{"username": "watch", "password": "open sesame", "perms": ["all"]}]'), (credentials, "watch:open sesame\n")):
        with open(path, "w") as f:
            f.write(text)
        os.chmod(path, 0o600)
    cluster, certificates = Cluster(d.rqd, 2, parent, ["-auth", users]), []
    for node in cluster:
        cert, key = make_certificate(parent, node.node_id, 365, "-addext", "subjectAltName=IP:127.0.0.1")
        node.command[-1:-1] = ["-http-cert", cert, "-http-key", key]
        certificates.append(cert)
    cluster.start()

    def asked(*words):
        inside = 'mount -t tmpfs tmpfs %s && exec "$@"' % roots
        done = subprocess.run([*unshare, "sh", "-c", inside, "sh", d.rqd, "doctor", "--json", "--quick", "--credentials", credentials, *words, cluster[0].data_dir],
                              capture_output=True, text=True, check=False)
        return json.loads(done.stdout)

    wait_for("the cluster has formed", 60, lambda: any("2 of 2 members respond, and there is a leader" in c["text"] for c in asked("--ca-cert", certificates[1])["checks"]))
    result = asked()
    d.expect(result, "nodes", "OK", "its certificate is not trusted here")
    t.check(any("--ca-cert FILE" in c["remedy"] for c in result["checks"]), "what to do: %r" % result["checks"])
    for flag in ("--ca-cert", "--client-cert"):
        d.expect(asked(flag, os.path.join(parent, "none")), "nodes", "UNKNOWN", "cannot be queried: ")
    cluster.stop()
    cluster.remove()
    return True


def check_lost_members(t, d, parent):
    """One that moved, with a certificate for its old address; one that was removed."""
    cert, key = make_certificate(parent, "nodes", 365, "-addext", "subjectAltName=IP:127.0.0.1")
    cluster = Cluster(d.rqd, 3, parent, ["-node-cert", cert, "-node-key", key, "-node-ca-cert", cert])
    cluster.start()
    cluster.wait_ready()
    result = d.run("--quick", cluster[0].data_dir)
    t.check(not any(c["check"] == "certificates" and c["state"] != "OK" for c in result["checks"]), "certificates of a cluster: %r" % result["checks"])
    leader = cluster.leader()
    moved, removed = [node for node in cluster if node is not leader]
    moved.stop()
    there = "127.0.0.2:%d" % moved.raft_port
    moved.command[-1:-1] = ["-raft-addr", there, "-bootstrap-expect", "0"]
    moved.start()
    result = wait_for("the others know the leader", 60, lambda: next(
        (r for r in [d.run("--quick", moved.data_dir)] if any(", according to " in c["text"] for c in r["checks"])), None))
    d.expect(result, "cluster", "CRITICAL", "but it cannot reach this node")
    d.expect(result, "certificates", "CRITICAL", "not valid for 127.0.0.2, this node's Raft host")
    moved.stop()
    moved.command[-5:-1] = []
    moved.start()
    moved.wait_ready()
    # Refused until the leader hears the moved one again: with two away there would be no majority.
    wait_for("it is removed", 60, lambda: ask(cluster.leader(), "DELETE", "/remove", {"id": removed.node_id}).status == 200, 0.1)
    wait_for("it knows", 60, lambda: any("this node was removed from its cluster" in c["text"] for c in d.run("--quick", removed.data_dir)["checks"]))
    result = d.run("--quick", removed.data_dir)
    wrong = [c for c in result["checks"] if c["state"] == "CRITICAL"]
    t.check(len(wrong) == 1 and "restart it with -join" in wrong[0]["remedy"], "that is all, and what to do: %r" % wrong)
    cluster.stop()
    cluster.remove()


def check_discovery(t, d, parent):
    """What the directory says, and files of -disco-config as people and editors write them."""
    path, ports = os.path.join(parent, "disco.json"), some_ports()

    def look(mode, text):
        with open(path, "w", encoding="utf-8", newline="") as f:
            f.write(text)
        return d.run("--quick", "-disco-mode", mode, "-disco-config", path, "-bootstrap-expect", "3" if mode == "dns" else "0", *ports, os.path.join(parent, "x"))

    d.expect(look("dns", '\ufeff{\r\n  "name": "localhost",\r\n  "port": 4002\r\n}\r\n'), "discovery", "OK", "127.0.0.1:4002")
    for text, what in (('{\n  // ours\n  "name": "localhost"\n}', ":2: not valid JSON: comments are not allowed"),
                       ("{'name': 'localhost'}", ":1: not valid JSON: strings need plain double quotes"),
                       ('{\r\n  "name": "localhost",\r\n}', ":3: not valid JSON: no comma before a closing bracket"),
                       ('{"port": "many"}', '"port" must be a whole number')):
        result = look("dns", text)
        d.expect(result, "start", "CRITICAL", what)
        t.check(not any(c["check"] == "discovery" for c in result["checks"]), "it is said once: %r" % result["checks"])
    nowhere = "127.0.0.1:%d" % free_port()
    result = look("etcd-kv", '{"endpoints": ["%s"], "user": "me"}' % nowhere)
    d.expect(result, "discovery", "WARNING", nowhere)
    d.expect(result, "discovery", "WARNING", "unknown keys: user")


def check_unknown_keys(t, d, parent):
    def written(name, content):
        with open(os.path.join(parent, name), "w", encoding="utf-8") as f:
            json.dump(content, f)
        return f.name

    os.makedirs(os.path.join(parent, "data", "raft"))
    written("data/raft/peers.json", [{"id": "n1", "address": "localhost:4002", "nonvoter": True}])
    nowhere, place = "127.0.0.1:%d" % free_port(), {"dir": parent, "name": "db"}
    words = ["-auto-backup", written("backup.json", {"type": "file", "interval": "1h", "continous": True, "sub": {**place, "pth": "x"}}),
             "-auto-restore", written("restore.json", {"type": "file", "timeot": "1m", "sub": place}),
             "-cdc-config", written("cdc.json", {"endpoint": "https://" + nowhere, "tls": {"ca": "x"}}),
             "-disco-mode", "etcd-kv", "-disco-config", written("disco.json", {"endpoints": [nowhere], "usr": "me"}), *some_ports(), os.path.join(parent, "data")]
    done = subprocess.run([d.rqd, "--check-config", *words], capture_output=True, text=True, check=False)
    result = d.run("--quick", *words)
    t.check(done.returncode == 78 and done.stdout == "", "a misspelled key fails --check-config: %s" % done)
    for name, keys, meant in (("backup", "sub.pth, continous", "continuous"), ("restore", "timeot", "timeout"), ("cdc", "tls.ca", None),
                              ("disco", "usr", None), ("peers", "nonvoter", "non_voter")):
        text = "%s.json: unknown keys: %s" % (name, keys)
        if meant:
            text += '; probably misspelled: "%s" (did you mean "%s"?)' % (keys.split()[-1], meant)
        t.check(text + "\n" in done.stderr, "--check-config says %r: %s" % (text, done))
        d.expect(result, "config", "WARNING" if meant else "OK", text)
    t.check(not any("next start" in c["text"] for c in result["checks"]), "the next start is not in doubt: %r" % result["checks"])
    for service in ("rq-backup", "rq-consensus"):       # as ExecReload of their units does
        done = subprocess.run([os.path.join(os.path.dirname(d.rqd), service), "--check-config", *words], capture_output=True, text=True, check=False)
        t.check(done.returncode == 0 and "did you mean" in done.stderr, "the check before a reload only warns: %s" % done)
    for key, is_misspelled in (("noCompress", True), ("Timestmap", True), ("retentions", True), ("tpye", True), ("comment", False),
                               ("_vacuum", False), ("old_interval", False), ("Continuous", False), ("timeout", False)):
        file = written("one.json", {"type": "file", "interval": "1h", key: True, "sub": place})
        done = subprocess.run([d.rqd, "--check-config", "-auto-backup", file, os.path.join(parent, "other")], capture_output=True, text=True, check=False)
        t.check(done.returncode == (78 if is_misspelled else 0), "the key %s: %s" % (key, done))
    file = written("one.json", {"type": "file", "interval": "1h", "sub": {**place, "continuous": True}})
    done = subprocess.run([d.rqd, "--check-config", "-auto-backup", file, os.path.join(parent, "other")], capture_output=True, text=True, check=False)
    t.check(done.returncode == 78 and 'it belongs outside "sub"' in done.stderr, "a misplaced key: %s" % done)
    users = written("users.json", [{"username": "a", "password": "b", "prems": []}])
    d.expect(d.run("--quick", "-auth", users, *some_ports(), os.path.join(parent, "data")), "start", "CRITICAL", "prems")


def check_certificates(t, d, parent):
    """False: HTTPS isn't available yet."""
    folder = os.path.join(parent, "certificates")
    os.makedirs(folder)
    good, old = make_certificate(folder, "good", 365), make_old_certificate(folder, "old", 3)
    flags = ["--quick", *some_ports(), os.path.join(folder, "data")]
    result = d.run("-node-cert", good[0], "-node-key", good[1], "-node-ca-cert", old[0], *flags)
    d.expect(result, "certificates", "OK", "-node-cert %s: /CN=good is valid for 36" % good[0])
    d.expect(result, "certificates", "OK", "good.key matches its certificate")
    d.expect(result, "certificates", "CRITICAL", "-node-ca-cert %s: /CN=old" % old[0])
    result = d.run("-node-cert", old[0], "-node-key", good[1], "-node-ca-cert", good[0], *flags)
    d.expect(result, "certificates", "CRITICAL", "/CN=old is valid for")
    d.expect(result, "certificates", "CRITICAL", "good.key belongs to another certificate")
    os.chmod(good[1], 0o644)
    link = os.path.join(folder, "link.key")
    os.symlink(good[1], link)
    result = d.run("-node-cert", good[0], "-node-key", link, *flags)
    d.expect(result, "files", "OK", "link.key has mode 0644") # only its owner gets into the folder above
    os.chmod(parent, 0o755)
    result = d.run("-node-cert", good[0], "-node-key", link, *flags)
    d.expect(result, "files", "CRITICAL", "every user can read it")
    os.chmod(parent, 0o700)
    with open(os.path.join(folder, "empty.crt"), "w") as f:
        f.write("nothing\n")
    result = d.run("-node-cert", f.name, "-node-key", old[1], "-node-ca-cert", f.name, *flags)
    d.expect(result, "certificates", "CRITICAL", "contains no certificate")
    os.chmod(good[1], 0o600)
    result = d.run("-http-cert", good[0], "-http-key", good[1], *flags)
    if any("not available yet" in c["text"] for c in result["checks"]):
        return False
    d.expect(result, "certificates", "OK", "-http-cert %s: /CN=good is valid for 36" % good[0])
    return True


def check_ways_to_it(t, d, parent):
    """The address that it tells others leads nowhere from here; it has only a unix socket; it wants a certificate."""
    for address in ("unix:%s/s.sock" % parent, "127.0.0.1:%d" % free_port(), "0.0.0.0:%d" % free_port()):
        node = Node(d.rqd, parent)
        node.command[node.command.index("-http-addr") + 1] = address
        node.command[-1:-1] = ["-http-adv-addr", "db1.example.invalid:4001"]
        node.start()
        deadline = time.monotonic() + 60
        while time.monotonic() < deadline:
            result = d.run("--quick", node.data_dir)
            if any(c["check"] == "running" and c["state"] == "OK" for c in result["checks"]):
                break
        d.expect(result, "running", "OK", "this node is ready")
        d.expect(result, "cluster", "OK", "1 of 1 members respond, and there is a leader")
        t.check(not any(c["check"] in ("nodes", "ports") and c["state"] != "OK" for c in result["checks"]), "%s: %s" % (address, result["checks"]))
        node.stop()
        node.remove()
    cert, key = make_certificate(parent, "both", 365)
    node = Node(d.rqd, parent, flags=["-http-cert", cert, "-http-key", key, "-http-ca-cert", cert, "-http-verify-client"])
    node.start()
    shown = ["--client-cert", cert, "--client-key=" + key, node.data_dir]
    deadline = time.monotonic() + 60
    while time.monotonic() < deadline:
        result = d.run("--quick", *shown)
        if any(c["check"] == "running" and c["state"] == "OK" for c in result["checks"]):
            break
    d.expect(result, "running", "OK", "this node is ready")
    d.expect(result, "cluster", "OK", "1 of 1 members respond, and there is a leader")
    result = d.run("--quick", node.data_dir)
    d.expect(result, "running", "UNKNOWN", "requires a client certificate")
    t.check(not any(c["state"] == "CRITICAL" for c in result["checks"]), "without a certificate it isn't known, not wrong: %s" % result["checks"])
    node.stop()
    node.remove()


def main():
    parser = argparse.ArgumentParser()
    parser.add_argument("--rqd", required=True)
    parser.add_argument("--only", action="append", default=[], help="a check's name, without check_")
    args = parser.parse_args()
    exit_on_sigterm()
    t, skipped = Tally(), 0
    d = Doctor(t, args.rqd)
    checks = (check_new_host, check_running, check_taken_port, check_cluster, check_file_systems, check_users, check_what_a_start_refuses, check_what_the_data_refuses,
              check_closed_ports, check_without_authorities, check_lost_members, check_discovery, check_unknown_keys, check_certificates, check_peers, check_ways_to_it)
    by_name = {check.__name__.removeprefix("check_"): check for check in checks}
    for check in [by_name[name] for name in args.only] or checks:
        folder = tempfile.mkdtemp(prefix="rqtest-")
        if check(t, d, folder) is False:
            print("SKIPPED: %s: not possible here" % check.__name__, flush=True)
            skipped += 1
        shutil.rmtree(folder, ignore_errors=True)
    return t.finish(skipped=skipped)


if __name__ == "__main__":
    sys.exit(main())
