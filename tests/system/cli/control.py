#!/usr/bin/env python3
"""rqctl: an administrator's tasks, from a new cluster of three with certificates on."""

import argparse
import contextlib
import http.server
import json
import os
import re
import shlex
import signal
import socket
import ssl
import subprocess
import sys
import tempfile
import threading
import time
import types
import xml.etree.ElementTree as ET
from concurrent.futures import ThreadPoolExecutor

sys.path.insert(0, os.path.join(os.path.dirname(os.path.abspath(__file__)), ".."))
from cli.doctor import make_old_certificate, own_mounts
from session.hrana import execute
from session.hrana_socket import OPEN, Socket
from cluster_nodes import PATIENT
from rqnode import Tally, exit_on_sigterm, free_port
from cli.shell import Double, Shell, Terminal


class Control:
    def __init__(self, program, folder):
        self.program, self.folder, self.where = os.path.abspath(program), folder, []
        self.rate = []    # of each bench

    def run(self, *words, text="", where=True):
        clean = {k: v for k, v in os.environ.items() if k not in ("RQLITE_HOST", "RQSQL_PASSWORD")}
        done = subprocess.run([self.program, *(self.where if where else []), *words], input=text, capture_output=True, cwd=self.folder, timeout=120,
                              start_new_session=True, text=True, env={**clean, "LC_ALL": "C.UTF-8"}, check=False)
        return done.returncode, done.stdout, done.stderr

    def nodes(self):
        code, out, err = self.run("status", "--json")
        return code, {n["node"]: n for n in json.loads(out)} if out else {}, err


def wait_for(probe, seconds=60):
    deadline = time.monotonic() + seconds
    while not probe():
        if time.monotonic() > deadline:
            return False
        time.sleep(0.2)
    return True


def words(t, c):
    """What is asked for wrongly changes nothing."""
    for line, wanted in (("", "missing command"), ("nonsense", "unknown command"), ("node", "subcommands: add, remove"), ("backup", "Usage: rqctl backup"), ("status x", "Usage"), ("--bogus", "lists"),
                         ("init", "Usage")):
        code, out, err = c.run(*line.split(), where=False)
        t.check(code == 2 and wanted in err and not out, "rqctl %s: %d %r" % (line, code, err))
    for line, wanted in (("init n1", "is written as"), ("init ../n1=10.0.0.1", "is written as"), ("init n1=10.0.0.1 n1=10.0.0.2", "same name"),
                         ("init n1=127.0.0.1:4001 n2=127.0.0.1:4002", "two apart"), ("node remove n1", "--yes"), ("load x", "--yes"), ("--yes load /nowhere", "No such file")):
        code, out, err = c.run(*line.split(), where=False)
        t.check(code == 1 and wanted in err and not out, "rqctl %s: %d %r" % (line, code, err))
    code, out, err = c.run("bench", "--help", where=False)
    t.check(code == 0 and out.startswith("Usage: rqctl [options] bench [WORKLOAD]\n") and "--rate" in out and "--watch" not in out, "help of one command: %r" % out)
    for line in ("recover x", "restore"):
        code, out, err = c.run("--json", *line.split(), where=False)
        t.check(code == 2 and "has no --json: " in err and not out, "rqctl --json %s: %d %r" % (line, code, err))
    t.check(os.listdir(c.folder) == [], "nothing was written: %s" % os.listdir(c.folder))


def help_and_typos(t, c):
    _, out, _ = c.run("--help", where=False)
    listed = re.findall(r"^ +(?:-\w, )?(--[a-z-]+)(?: [A-Z][A-Z:,.]*)?(?:  | [a-z]+ |$)", out, re.M)
    t.check(len(listed) > 30 and len(listed) == len(set(listed)), "each option is listed once: %s" % listed)
    t.check("\nMonitoring:\n  status " in out and "\nBackup and restore:\n" in out and max(map(len, out.splitlines())) <= 80, "groups, in 80 columns: %s" % out)
    t.check(c.run("help", "undo", where=False) == c.run("undo", "--help", where=False), "rqctl help COMMAND")
    for line, meant in (("stauts", "rqctl status"), ("node remvoe n1", "rqctl node remove"), ("ndoe drain", "rqctl node drain"), ("remove n1", "rqctl node remove"),
                        ("Backup x", "rqctl backup"), ("--jsno status", "--json"), ("--pasword-file=secret status", "--password-file")):
        code, out, err = c.run(*line.split(), where=False)
        t.check(code == 2 and not out and err.endswith("Did you mean %s?\n" % meant) and "secret" not in err, "rqctl %s: %d %r" % (line, code, err))
    for line, meant in (("help stauts", "rqctl status"), ("help node remvoe", "rqctl node remove")):
        code, out, err = c.run(*line.split(), where=False)
        t.check(code == 0 and out.startswith("Usage:") and err.endswith(f"Did you mean {meant}?\n"), f"rqctl {line}: {code} {err!r}")
    t.check(c.run("help", "node", where=False)[2] == "", "a group of commands is no typo")
    t.check(c.run("migrate", "-dry-run", where=False) == c.run("migrate", "--dry-run", where=False), "a long option with one dash")
    t.check("Did you mean" not in c.run("xyzzy", where=False)[2], "no suggestion for an unrelated word")


def json_errors(t, c):
    """With --json, stderr is one JSON object, wherever the option is. The exit status is the same as without it."""
    closed = "--host=127.0.0.1:%d" % free_port()
    for words, wanted in ((["sta\"tus"], 2), (["--bogus", "status"], 2), (["--port", "x", "status"], 2), (["backup"], 2), (["bench", "--rate", "0"], 2),
                          ([closed, "load", "x"], 1), (["init", "n1"], 1), ([closed, "status"], 1), ([closed, "nodes"], 1), ([closed, "backup", "x.db"], 1)):
        plain = c.run(*words, where=False)
        for line in (["--json", *words], [*words, "--json"]):
            code, out, err = c.run(*line, where=False)
            error = json.loads(err)["error"]
            t.check(code == plain[0] == wanted and not out and error[:15] in plain[2], "rqctl %s: %d %r %r" % (line, code, out, err))


def restore_options(t, c):
    """rqctl restore takes the options of rqd restore. Other commands refuse them: undo --to-time would undo too much."""
    out = c.run("restore", "--help", where=False)[1]
    t.check(all(option in out for option in ("--from CONFIG", "--to FILE", "--to-time TIME", "--replace")), "the help of restore: %s" % out)
    code, _, err = c.run("undo", "--from", "-1h", "--to-time", "16:05", where=False)
    t.check(code == 2 and "only to restore" in err, "undo --to-time: %d %r" % (code, err))


def passwords(t, c, s):
    code, out, err = c.run("user", "hash-password", text="sécret\n", where=False)
    t.check(code == 0 and out.startswith("$y$") and out.count("\n") == 1, "a hash: %d %r %r" % (code, out, err))
    code, out, err = c.run("--json", "user", "hash-password", text="x\n", where=False)
    t.check(code == 0 and json.loads(out)["hash"].startswith("$y$"), "a hash as JSON: %d %r %r" % (code, out, err))
    w = Terminal(Shell(c.program, None, c.folder), "user", "hash-password", where=False)
    t.check(w.sees("Password: "), "asks: %r" % w.seen)
    w.type("one\n")
    w.sees("Repeat the password: ")
    w.type("two\n")
    t.check(w.sees("differ") and s is None, "two that differ: %r" % w.seen)
    os.waitpid(w.pid, 0)
    os.close(w.fd)


def other_machines(t, c):
    """Folders for machines with the package, whose script sh takes."""
    code, out, err = c.run("init", "--dir", "far", "n1=10.0.0.1", "n2=db2.example.org:7001", "n3=[fd00::3]:5001", where=False)
    t.check("has no authentication" in out, "init warns that the cluster is open: %r" % out)
    t.check(code == 0 and "scp -r far/n2 root@db2.example.org:" in out, "init for other machines: %d %r %r" % (code, out, err))
    for name, line in (("n1", "http-addr = 10.0.0.1:4001"), ("n2", "raft-adv-addr = db2.example.org:7002"), ("n3", "raft-addr = [fd00::3]:5002")):
        with open(os.path.join(c.folder, "far", name, "rq.conf"), encoding="utf-8") as f:
            text = f.read()
        t.check(line + "\n" in text and "join = 10.0.0.1:4002,db2.example.org:7002,[fd00::3]:5002\n" in text, "%s: %s" % (name, text))
        script = os.path.join(c.folder, "far", name, "install.sh")
        with open(script, encoding="utf-8") as f:
            t.check("ListenStream=%s\\n" % {"n1": "10.0.0.1:4001", "n2": "7001", "n3": "[fd00::3]:5001"}[name] in f.read(), "%s listens there" % name)
        t.check(subprocess.run(["sh", "-n", script], check=False).returncode == 0, "%s is a script" % script)
        mode = os.stat(os.path.join(c.folder, "far", name, "http-key.pem")).st_mode & 0o777
        t.check(mode == 0o600, "others can't read its key: %o" % mode)
    add_elsewhere(t, c)
    code, out, err = c.run("init", "--dir", "far", "n1=10.0.0.1", where=False)
    t.check(code == 1 and "exists" in err, "it is not written over: %r" % err)
    code, out, err = c.run("--json", "init", "--dir", "json", "n1=10.0.0.1", where=False)
    said = json.loads(out) if code == 0 else {}
    t.check(said.get("folder") == os.path.realpath(os.path.join(c.folder, "json")) and [line.split()[0] for line in said["next"]] == ["scp", "rqctl"], "init as JSON: %r %r" % (out, err))


def add_elsewhere(t, c):
    """One more machine: with the settings and files of a member."""
    far = os.path.join(c.folder, "far")
    with open(os.path.join(far, "n1", "rq.conf"), "a", encoding="utf-8") as f:
        f.write("auth = /etc/rq/credentials/gateway/users.json\nauto-backup = /etc/rq/backup.json # daily\nmax-inflight=77\n")
    with open(os.path.join(far, "n1", "users.json"), "w", encoding="utf-8") as f:
        json.dump([{"username": "a", "password": "$6$x$y", "perms": ["all"]}, {"username": "joiner", "password": "x", "perms": ["join"]}], f)
    code, out, err = c.run("node", "add", "--dir", "far", "n4=10.0.0.4", where=False)
    t.check(code == 0 and "scp -r far/n4 root@10.0.0.4:" in out and "/etc/rq/backup.json" in err, "node add: %d %r %r" % (code, out, err))
    with open(os.path.join(far, "n4", "rq.conf"), encoding="utf-8") as f:
        text = f.read()
    for line in ("node-id = n4", "http-addr = 10.0.0.4:4001", "join = 10.0.0.1:4002,db2.example.org:7002,[fd00::3]:5002", "join-as = joiner", "max-inflight=77", "auto-backup = /etc/rq/backup.json # daily"):
        t.check(line + "\n" in text, "its rq.conf lacks %s: %s" % (line, text))
    t.check("bootstrap-expect" not in text, "it founds no cluster: %s" % text)
    with open(os.path.join(far, "n4", "install.sh"), encoding="utf-8") as f:
        t.check("install -D -o rq-gateway -m 0600 users.json /etc/rq/credentials/gateway/users.json\n" in f.read(), "the users are installed")
    t.check(os.path.exists(os.path.join(far, "n4", "users.json")) and subprocess.run(["sh", "-n", os.path.join(far, "n4", "install.sh")], check=False).returncode == 0, "and are there")
    t.check(c.run("node", "add", "--dir", "far", "n4=10.0.0.4", where=False)[0] == 1 and "contains no CA" in c.run("node", "add", "--dir", "nowhere", "n4", where=False)[2], "twice; elsewhere")


def alarms(t, c, rqd, started):
    """Of a node whose certificate ends soon, and whose backups have no place."""
    port = free_port(2)
    cert, key = make_old_certificate(c.folder, "127.0.0.1", 5)
    with open(os.path.join(c.folder, "backup.json"), "w", encoding="utf-8") as f:
        json.dump({"version": 1, "type": "file", "interval": "1s", "sub": {"dir": os.path.join(cert, "b"), "name": "db.sqlite"}}, f)
    with open(os.path.join(c.folder, "log-%d" % len(started)), "w", encoding="utf-8") as log:
        started.append(subprocess.Popen([rqd, "-http-addr", "127.0.0.1:%d" % port, "-raft-addr", "127.0.0.1:%d" % (port + 1), "-http-cert", cert, "-http-key", key,
                                         "-auto-backup", "backup.json", "alarms"], cwd=c.folder, stdout=log, stderr=log))
    where = ["-s", "https", "-c", cert, "-H", "127.0.0.1:%d" % port, "status"]
    shell = [os.path.join(os.path.dirname(c.program), "rqsql"), *where[:-1], "-e", "CREATE TABLE t(a)"]
    t.check(wait_for(lambda: subprocess.run(shell, cwd=c.folder, capture_output=True, check=False).returncode == 0), "a write, which is to be backed up")
    t.check(wait_for(lambda: "automatic backup failed: " in c.run(*where, where=False)[2]), "a backup that fails: %s" % (c.run(*where, where=False),))
    code, out, err = c.run(*where, where=False)
    t.check(code == 1 and "the certificate for HTTPS expires in 4 days" in err and "No automatic backup is known" in out, "the others: %d %r %r" % (code, out, err))
    t.check(out.startswith("CRITICAL - ") and "the certificate for HTTPS" in out.splitlines()[0] and " certificate expires |" in out, "the worst is the first line, and in the table: %r" % out)
    t.check(err.index("the certificate") < err.index("automatic backup failed") and "  -> replace the certificate file" in err, "the worst first, with what to do: %r" % err)


def settings(t, c, rqd, started):
    """What was written into the file since the start: it waits for a restart, or would prevent one."""
    port, conf = free_port(2), os.path.join(c.folder, "settings.conf")

    def write(more):
        with open(conf, "w", encoding="utf-8") as f:
            f.write("node-id = s\nhttp-addr = 127.0.0.1:%d\nraft-addr = 127.0.0.1:%d\n%s" % (port, port + 1, more))
    write("")
    with open(os.path.join(c.folder, "log-%d" % len(started)), "w", encoding="utf-8") as log:
        started.append(subprocess.Popen([rqd, "-config", conf, "settings"], cwd=c.folder, stdout=log, stderr=log))

    def says(code, words):
        return wait_for(lambda: (lambda got: got[0] == code and words in got[1])(c.run("-H", "127.0.0.1:%d" % port, "status", where=False)))
    t.check(says(0, "| ready |"), "it is well")
    write("max-inflight = 77\nlog-level = debug\n")
    t.check(says(0, "s needs a restart to apply these settings: max-inflight\n"), "settings that wait for a restart: %s" % (c.run("-H", "127.0.0.1:%d" % port, "status", where=False),))
    write("max-inflight = many\n")
    t.check(says(1, "CRITICAL - s: the next start will fail: "), "a start that would fail: %s" % (c.run("-H", "127.0.0.1:%d" % port, "status", where=False),))


def new_cluster(t, c, rqd, started):
    """By the lines that init prints."""
    names = {name: free_port(2) for name in ("n1", "n2", "n3")}
    code, out, err = c.run("init", *("%s=127.0.0.1:%d" % pair for pair in names.items()), where=False)
    t.check(code == 0 and not err, "init: %d %r" % (code, err))
    lines = [line for line in out.splitlines() if line.startswith("rqd ")]
    t.check(len(lines) == 3 and "rqctl -s https -c cluster/clients-ca.pem -H 127.0.0.1:%d status" % names["n1"] in out, "what comes next: %r" % out)
    local = os.path.join(c.folder, "n1.sock")
    for line in lines:
        arguments = [*PATIENT, *shlex.split(line.removesuffix(" &"))[1:]]
        if line is lines[0]:
            arguments[-1:-1] = ["-http-addr", "127.0.0.1:%d,unix:%s" % (names["n1"], local)]
        with open(os.path.join(c.folder, "log-%d" % len(started)), "w", encoding="utf-8") as log:
            started.append(subprocess.Popen([rqd, *arguments], cwd=c.folder, stdout=log, stderr=log))
    c.where = ["-s", "https", "-c", "cluster/clients-ca.pem", "-H", "127.0.0.1:%d" % names["n1"]]
    t.check(wait_for(lambda: c.run("status")[0] == 0), "the cluster is well: %s" % (c.run("status"),))
    by_socket = c.run("--socket", local, "-c", "cluster/clients-ca.pem", "status", where=False)
    t.check(by_socket[0] == 0, "the same by the socket, behind which is no HTTPS: %s" % (by_socket,))
    code, out, err = c.run("--socket", local, "bench", "insert", "--json", "--seconds", "1", "--connections", "2", *c.rate, where=False)
    t.check(code == 0 and json.loads(out)[0]["requests/s"] > 0, "a bench by the socket: %d %r %r" % (code, out, err))


def cluster(t, c, started):
    wait_for(lambda: [(n["state"], n["behind"]) for n in c.nodes()[1].values()] == [("ready", 0)] * 3)
    code, nodes, err = c.nodes()
    t.check(code == 0 and sorted(nodes) == ["n1", "n2", "n3"] and sorted(n["role"] for n in nodes.values()) == ["follower", "follower", "leader"], "status: %d %s %r" % (code, nodes, err))
    t.check(all(n["state"] == "ready" and n["behind"] == 0 and n["database"] > 0 and n["address"].startswith("https://") for n in nodes.values()), "each is ready: %s" % nodes)
    listed = json.loads(c.run("nodes", "--json")[1])
    t.check([(n["node"], n["reachable"]) for n in listed] == [("n1", True), ("n2", True), ("n3", True)], "nodes: %s" % listed)
    t.check(re.search("Raft address.*HTTP address.*reachable", c.run("nodes")[1]), "the headings of nodes")
    code, _, err = c.run("--json", "leader", "transfer", "n9")
    t.check(code == 1 and json.loads(err).get("code") == "NOT_FOUND", "a JSON error has the node's code: %d %r" % (code, err))
    t.check(json.loads(c.run("snapshot", "--json")[1]) == {"done": True}, "what has no result says that it is done")
    target = next(name for name, n in nodes.items() if n["role"] == "follower")
    t.check(c.run("leader", "transfer", target)[0] == 0 and wait_for(lambda: c.nodes()[1].get(target, {}).get("role") == "leader"), "leader transfer")
    with open(os.path.join(c.folder, "in.sql"), "w", encoding="utf-8") as f:
        f.write("CREATE TABLE t(a); INSERT INTO t VALUES(1), (2);")
    loaded = c.run("load", "in.sql", "--yes")
    t.check("affected" not in loaded[1] + loaded[2], "the last statement's count is not shown as the file's: %r" % (loaded,))
    t.check(loaded[0] == 0 and c.run("backup", "out.db")[0] == 0 and c.run("dump", "out.sql")[0] == 0 and c.run("snapshot")[0] == 0, "load, backup, dump, snapshot")
    with open(os.path.join(c.folder, "out.sql"), encoding="utf-8") as f:
        t.check("VALUES(2)" in f.read(), "the dump has the rows")
    t.check(c.run("debug", "bundle", "bundle.txt")[0] == 0 and os.path.getsize(os.path.join(c.folder, "bundle.txt")) > 10000, "debug bundle")
    started[2].send_signal(signal.SIGTERM)
    started[2].wait(60)
    t.check(wait_for(lambda: c.nodes()[1].get("n3", {}).get("state") == "?"), "a node that is down is seen: %s" % (c.nodes(),))
    code, nodes, err = c.nodes()
    problems = [json.loads(line) for line in err.splitlines()]
    t.check(code == 1 and any(p["level"] == "critical" and "n3" in p["node"] + p["error"] and "reach" in p["error"] and p["remedy"] for p in problems),
            "and told, by the exit status, too: %d %r" % (code, err))
    t.check(wait_for(lambda: "n3 cannot be reached by the leader" in c.run("status")[2]) and c.run("status")[2].count("n3") == 1, "it is one problem: %s" % (c.run("status"),))
    code, _, err = c.run("leader", "transfer", "n3")
    t.check(code == 1 and "the leader cannot reach n3" in err, "a transfer to a node that is down is refused: %d %r" % (code, err))
    t.check(c.run("node", "remove", "n33", "--yes") == (1, "", "Error: the cluster has no node n33\n"), "node remove with a typing error")
    t.check(c.run("node", "remove", "n3", "--yes")[0] == 0 and wait_for(lambda: c.run("status")[0] == 0) and sorted(c.nodes()[1]) == ["n1", "n2"], "node remove: %s" % (c.nodes(),))


def add(t, c, rqd, started):
    """One more node, by the line that node add prints."""
    code, out, err = c.run("node", "add", "n4=127.0.0.1:%d" % free_port(2), where=False)
    line = next((line for line in out.splitlines() if line.startswith("rqd ")), "")
    t.check(code == 0 and line and not err, "node add: %d %r %r" % (code, out, err))
    with open(os.path.join(c.folder, "log-%d" % len(started)), "w", encoding="utf-8") as log:
        started.append(subprocess.Popen([rqd, *PATIENT, *shlex.split(line.removesuffix(" &"))[1:]], cwd=c.folder, stdout=log, stderr=log))
    t.check(wait_for(lambda: c.nodes()[1].get("n4", {}).get("role") == "follower" and c.run("status")[0] == 0), "it is a member: %s" % (c.nodes(),))


def drain(t, c):
    """The leader has no work any more, and another one leads, and no request of its clients fails; then it is back."""
    nodes = {name: n["address"].removeprefix("https://") for name, n in c.nodes()[1].items()}
    leader = next(name for name, n in c.nodes()[1].items() if n["role"] == "leader")
    load = subprocess.Popen([c.program, *c.where, "-H", nodes[leader], "-a", ",".join(a for name, a in nodes.items() if name != leader),
                             "bench", "mixed", "--json", "--seconds", "13", "--connections", "2", *c.rate], cwd=c.folder, stdout=subprocess.PIPE, text=True)
    host, port = nodes[leader].rsplit(":", 1)
    tls = ssl.create_default_context(cafile=os.path.join(c.folder, "cluster", "clients-ca.pem"))
    idle, busy = (Socket(types.SimpleNamespace(host=host, http_port=int(port)), wrap=lambda plain: tls.wrap_socket(plain, server_hostname=host)) for _ in range(2))
    for one in (idle, busy):
        one.hello()
        one.ask(OPEN)
    busy.ask(execute("BEGIN"), execute("SELECT 1"))
    ender = threading.Timer(12, lambda: busy.ask(execute("COMMIT")))
    begin = time.monotonic()
    ender.start()
    code, out, err = c.run("node", "drain", leader)
    t.check(time.monotonic() - begin > 11.5, "it waits for a transaction over a WebSocket")
    ender.join()
    for one in (idle, busy):
        t.check(one.hear() == (8, b"\x03\xe9this node is about to be stopped, ask another one"), "WebSockets without work end with 1001")
    t.check(code == 0 and out == "%s can be stopped now.\n" % leader, "node drain: %d %r %r" % (code, out, err))
    node = c.nodes()[1][leader]
    t.check((node["role"], node["state"]) == ("follower", "drained"), "the drained leader: %s" % node)
    seen = json.loads(load.communicate(timeout=120)[0])[0]
    t.check(seen["requests/s"] > 0 and seen["errors"] == 0, "its clients go on elsewhere: %s" % seen)
    shell = [os.path.join(os.path.dirname(c.program), "rqsql"), *c.where, "-H", node["address"].removeprefix("https://"), "-e", "SELECT 17"]
    refused = subprocess.run(shell, cwd=c.folder, capture_output=True, text=True, check=False)
    t.check(refused.returncode == 1 and "is drained, nothing was done" in refused.stderr, "new work is refused: %s" % refused)
    others = ",".join(n["address"].removeprefix("https://") for n in c.nodes()[1].values() if n["state"] == "ready")
    other = subprocess.run([*shell, "-a", others], cwd=c.folder, capture_output=True, text=True, check=False)
    t.check(other.returncode == 0 and "17" in other.stdout, "another node is asked: %s" % other)
    t.check(c.run("node", "undrain", leader)[0] == 0 and c.nodes()[1][leader]["state"] == "ready", "node undrain")
    t.check(c.run("node", "drain", "n9")[2] == "Error: the cluster has no node n9\n", "a node that isn't there")


def drain_ends(t, c):
    """The node restarts meanwhile, or somebody gives it work again."""
    port = free_port()
    Double(port, lambda request: ('{"draining":%s,"drained":false}' % ("true" if request.startswith("POST") else "false"), request.startswith("GET")))
    code, out, err = c.run("-H", "127.0.0.1:%d" % port, "node", "drain", where=False)
    t.check(code == 1 and out == "" and "is accepting requests again" in err, "a node in full work can't be stopped: %d %r %r" % (code, out, err))


class Kubernetes(Double):
    """Says how many pods a set is to have, to who shows the account's token."""

    def __init__(self, context, scale):
        threading.Thread.__init__(self, daemon=True)
        self.port, self.asked, self.scale = free_port(), [], scale
        self.listener = context.wrap_socket(socket.create_server(("127.0.0.1", self.port)), server_side=True)
        self.start()

    def answer(self, request):   # pylint: disable=method-hidden
        self.asked.append(request.splitlines()[0])
        return (self.scale if "Authorization: Bearer the-token" in request else None), False


def pods(t, c):
    """The node of a pod that stops leaves the cluster only if the pod goes for good. Returns whether that could be tried."""
    account = os.path.join(c.folder, "account")
    os.mkdir(account)
    unshare = own_mounts(account)
    if unshare is None:
        print("SKIP node drain --pod: mount namespaces are not available")
        return False
    subprocess.run(["openssl", "req", "-x509", "-newkey", "ec", "-pkeyopt", "ec_paramgen_curve:prime256v1", "-nodes", "-days", "2", "-subj", "/CN=k",
                    "-addext", "subjectAltName=IP:127.0.0.1", "-keyout", "k.key", "-out", "account/ca.crt"], cwd=c.folder, check=True, capture_output=True)
    for name, text in (("token", "the-token"), ("namespace", "shop")):
        with open(os.path.join(account, name), "w", encoding="utf-8") as f:
            f.write(text)
    context = ssl.SSLContext(ssl.PROTOCOL_TLS_SERVER)
    context.load_cert_chain(os.path.join(account, "ca.crt"), os.path.join(c.folder, "k.key"))
    inside = 'mount -t tmpfs tmpfs /run && mkdir -p /run/secrets/kubernetes.io && cp -r "$1" /run/secrets/kubernetes.io/serviceaccount && shift && exec "$@"'

    def stop(case):
        pod, scale = case
        kubernetes, port, asked = Kubernetes(context, scale), free_port(), []

        def answer(request):
            asked.append(request.split()[0] + " " + "".join(request.partition("{")[1:]))
            return '{"draining":true,"leader":false,"drained":true}', False
        Double(port, answer)
        begin = time.monotonic()
        done = subprocess.run([*unshare, "sh", "-c", inside, "sh", account, c.program, "-H", "127.0.0.1:%d" % port, "node", "drain", "--pod"],
                              env={**os.environ, "POD_NAME": pod, "KUBERNETES_SERVICE_HOST": "127.0.0.1", "KUBERNETES_SERVICE_PORT": str(kubernetes.port)},
                              capture_output=True, text=True, timeout=120, check=False)
        return done, asked, kubernetes.asked, time.monotonic() - begin
    cases = [("rq-2", '{"spec":{"replicas":2}}'), ("rq-1", '{"spec":{"replicas":2}}'), ("rq-2", '{"spec":{}}'), ("rq-2", None), ("rq", None)]
    with ThreadPoolExecutor(len(cases)) as pool:
        gone, stays, nothing, silent, strange = pool.map(stop, cases)
    t.check(gone[0].returncode == 0 and gone[1] == ["POST ", 'DELETE {"id":"rq-2"}'] and gone[3] > 9.5 and "rq-2 has left the cluster" in gone[0].stdout and
            gone[2] == ["GET /apis/apps/v1/namespaces/shop/statefulsets/rq/scale HTTP/1.1"], "a pod that goes for good: %s" % (gone,))
    for name, one in (("a pod that comes back", stays), ("a set without pods", nothing)):
        t.check(one[0].returncode == 0 and one[1] == ["POST "] and one[3] > 9.5, "%s: %s" % (name, one))
    t.check(silent[0].returncode == 1 and silent[1] == ["POST "] and "stays a member" in silent[0].stderr, "Kubernetes says nothing: %s" % (silent,))
    t.check(strange[0].returncode == 1 and not strange[1] and "POD_NAME is rq" in strange[0].stderr, "no pod of a set: %s" % (strange,))
    return True


def consistency(t, c):
    code, out, err = c.run("consistency")
    t.check(code == 0 and out.startswith("All nodes have the same content: "), "consistency: %d %r %r" % (code, out, err))
    code, out, err = c.run("consistency", "--json")
    found = json.loads(out)
    t.check(code == 0 and found["state"] == "done" and not found["differences"] and not found["silent"], "as JSON: %d %r" % (code, out))


def requests(t, c):
    """A query that takes too long is seen, and ended."""
    slow = "WITH RECURSIVE c(x) AS (SELECT 1 UNION ALL SELECT x + 1 FROM c) SELECT count(*) FROM c"
    shell = subprocess.Popen([os.path.join(os.path.dirname(c.program), "rqsql"), *c.where, "-e", slow], cwd=c.folder, stdout=subprocess.PIPE, stderr=subprocess.PIPE, text=True)

    def found():
        code, out, _err = c.run("queries", "--json")
        return [r for r in json.loads(out) if r["first statement"] == slow and r["state"] == "running"] if code == 0 else []
    t.check(wait_for(found), "queries: %s" % (c.run("queries"),))
    _code, out, err = c.run("queries")
    t.check("Only the requests at " in err and "-H" in err and "Only" not in out, "queries names its node: %r" % err)
    for request, code in ((found()[0]["request"], 0), ("1", 1), ("nonsense", 1)):
        t.check(c.run("cancel", request)[0] == code, "cancel %s" % request)
    out, err = shell.communicate(timeout=60)
    t.check(shell.returncode == 1 and "administrator" in err and not out, "its client is told: %d %r %r" % (shell.returncode, out, err))
    t.check(not found(), "it has ended")


def bench(t, c):
    code, out, err = c.run("bench", "--json", "--seconds", "1", "--connections", "4", *c.rate)
    rows = json.loads(out) if out else []
    t.check(code == 0 and [r["workload"] for r in rows] == ["insert", "queue", "read", "mixed"] and all(r["requests/s"] > 0 and r["errors"] == 0 for r in rows),
            "bench: %d %r %r" % (code, out, err))
    code, out, err = c.run("bench", "read", "--json", "--seconds", "2", "--rate", "50", "--batch", "3", "--plot", "times.svg")
    t.check(code == 0 and 0 < json.loads(out)[0]["requests/s"] <= 55, "at a fixed rate: %r %r" % (out, err))
    with open(os.path.join(c.folder, "times.svg"), encoding="utf-8") as f:
        t.check(ET.fromstring(f.read()).find("{http://www.w3.org/2000/svg}polyline") is not None, "the picture")
    code, out, err = c.run("bench", "nonsense")
    t.check(code == 1 and "unknown workload" in err and c.run("bench", "--rate", "x")[0] == 2, "wrong words: %r" % err)


class OtherServer(http.server.BaseHTTPRequestHandler):
    """Answers the INSERTs of a bench in each way that HTTP has, and every fifth one not at all."""

    protocol_version = "HTTP/1.1"
    ANSWERS = (b"HTTP/1.1 100 Continue\r\n\r\nHTTP/1.1 200 OK\r\nContent-Length: 2\r\n\r\n{}", b"HTTP/1.1 200 OK\r\nTransfer-Encoding: chunked\r\n\r\n2\r\n{}\r\n0\r\n\r\n",
               b"HTTP/1.1 200 OK\r\nConnection: close\r\nContent-Length: 2\r\n\r\n{}", b"HTTP/1.0 200 OK\r\n\r\n{}", b"")

    def do_POST(self):
        kind = 0
        if b"VALUES(?)" in self.rfile.read(int(self.headers["Content-Length"])):
            kind = len(self.server.inserts) % len(self.ANSWERS)
            self.server.inserts.append((self.path, self.headers["Authorization"]))
        self.wfile.write(self.ANSWERS[kind])
        self.close_connection = kind >= 2


def bench_of_another_server(t, c):
    with http.server.ThreadingHTTPServer(("127.0.0.1", 0), OtherServer) as server:
        server.inserts = []
        threading.Thread(target=server.serve_forever, daemon=True).start()
        words = ["-H", "127.0.0.1:%d" % server.server_port, "-P", "/behind", "-u", "ann:secret", "bench", "insert", "--json"]
        code, out, err = c.run(*words, "--seconds", "2", "--rate", "50", "--connections", "1", where=False)
        t.check(len(server.inserts) >= 5 and set(server.inserts) == {("/behind/db/execute", "Basic YW5uOnNlY3JldA==")}, "prefix and password: %r" % server.inserts[:6])
        t.check(code == 1 and json.loads(out)[0]["errors"] == len(server.inserts) // 5, "only requests without an answer fail, and none is repeated: %d %r %r" % (len(server.inserts), out, err))
        server.inserts.clear()
        slow = subprocess.Popen([c.program, *words, "--seconds", "600", "--rate", "1", "--connections", "8"], stdout=subprocess.DEVNULL)
        wait_for(lambda: server.inserts)
        slow.send_signal(signal.SIGINT)
        t.check(wait_for(lambda: slow.poll() is not None) and 0 < len(server.inserts) < 8, "Ctrl-C ends the waits for the next requests: %d were sent" % len(server.inserts))
        slow.kill()
        slow.wait()
        server.shutdown()


class BadServer(http.server.BaseHTTPRequestHandler):
    """Answers the INSERTs of a bench with `server.head`, and then with `server.piece` until the client leaves."""

    def do_POST(self):
        if b"VALUES(?)" not in self.rfile.read(int(self.headers["Content-Length"])):
            self.wfile.write(b"HTTP/1.0 200 OK\r\n\r\n{}")
            return
        self.server.asked.set()
        with contextlib.suppress(ConnectionError):
            self.wfile.write(self.server.head)
            while True:
                self.wfile.write(self.server.piece)
                time.sleep(0.005)


def bench_of_a_bad_server(t, c):
    with http.server.ThreadingHTTPServer(("127.0.0.1", 0), BadServer) as server:
        server.asked = threading.Event()
        threading.Thread(target=server.serve_forever, daemon=True).start()
        words = ["-H", "127.0.0.1:%d" % server.server_port, "bench", "insert", "--json", "--connections", "1", "--rate", "1", "--seconds"]
        endless = b"HTTP/1.0 200 OK\r\n\r\n"
        for server.head, server.piece, why in ((b"220 no HTTP\r\n", b"x", "Weird server reply"), (endless, bytes(1 << 20), "size exceeded")):
            code, out, err = c.run(*words, "2", where=False)
            t.check(code == 1 and why in err, "%s: %d %r %r" % (why, code, out, err))
        server.head, server.piece = endless, b"x"
        server.asked.clear()
        held = subprocess.Popen([c.program, *words, "600"], stdout=subprocess.DEVNULL, stderr=subprocess.DEVNULL)
        t.check(server.asked.wait(60) and held.poll() is None, "the bench waits for its answer")
        held.send_signal(signal.SIGINT)
        t.check(wait_for(lambda: held.poll() is not None), "Ctrl-C ends an answer that trickles without end")
        held.kill()
        held.wait()
        server.shutdown()


def main():
    exit_on_sigterm()
    parser = argparse.ArgumentParser()
    parser.add_argument("--rqd", required=True)
    parser.add_argument("--light", action="store_true", help="limit benches to 20 requests per second, and omit the test that needs a minimum rate")
    args = parser.parse_args()
    rqd = os.path.abspath(args.rqd)
    t = Tally()
    started = []
    with tempfile.TemporaryDirectory(prefix="rqtest-") as folder:
        c = Control(os.path.join(os.path.dirname(rqd), "rqctl"), folder)
        c.rate = ["--rate", "20"] if args.light else []
        try:
            words(t, c)
            help_and_typos(t, c)
            json_errors(t, c)
            restore_options(t, c)
            passwords(t, c, None)
            other_machines(t, c)
            drain_ends(t, c)
            can_mount = pods(t, c)
            new_cluster(t, c, rqd, started)
            alarms(t, c, rqd, started)
            settings(t, c, rqd, started)
            requests(t, c)
            bench(t, c)
            if not args.light:
                bench_of_another_server(t, c)
            bench_of_a_bad_server(t, c)
            consistency(t, c)
            drain(t, c)
            cluster(t, c, started)
            add(t, c, rqd, started)
        finally:
            for node in started:
                node.send_signal(signal.SIGTERM)
            for number, node in enumerate(started):
                node.wait(60)
                if t.failed:
                    with open(os.path.join(folder, "log-%d" % number), encoding="utf-8") as f:
                        print(f.read()[-1500:])
    return t.finish(None if can_mount else 1)


if __name__ == "__main__":
    sys.exit(main())
