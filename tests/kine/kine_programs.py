"""rq-kine for tests: Go, the build, a running program, and the cluster below it."""

import os
import re
import shutil
import signal
import socket
import subprocess
import sys
import time

ROOT = os.path.dirname(os.path.dirname(os.path.dirname(os.path.abspath(__file__))))
sys.path.insert(0, os.path.join(ROOT, "tests", "system"))
import cases
from cluster_nodes import Cluster, led, state_of, wait_for
from rqnode import NodeError, free_port

MODULE = os.path.join(ROOT, "services", "kine")
BUILD = os.path.join(ROOT, "build-kine")
LONG = 120.0


def go(*words, folder=MODULE, **settings):
    """What it prints. The options are those of build-package, so all builds share Go's cache."""
    environment = {**os.environ, "CGO_ENABLED": "0", "GOTOOLCHAIN": "local", "GOFLAGS": "-trimpath -buildvcs=false " + os.environ.get("GOFLAGS", ""), **settings}
    done = subprocess.run(["go", *words], cwd=folder, env=environment, capture_output=True, text=True, check=False)
    if done.returncode:
        raise NodeError("go %s: %s" % (" ".join(words), (done.stdout + done.stderr)[-3000:]))
    return done.stdout


def go_missing(_test=None):
    """Why the module can't be built here, or None."""
    with open(os.path.join(MODULE, "go.mod"), encoding="utf-8") as f:
        wanted = re.search(r"^go (\S+)", f.read(), re.M)[1]
    if not shutil.which("go"):
        return "no Go"
    found = go("env", "GOVERSION", folder="/").strip()
    older = [int(n) for n in re.findall(r"\d+", found)[:3]] < [int(n) for n in wanted.split(".")]
    return "kine needs Go %s, and this is %s" % (wanted, found) if older else None


def build(name="rq-kine", package="."):
    go("build", "-o", os.path.join(BUILD, name), package)
    return os.path.join(BUILD, name)


class Program:
    """A process with a log. It is killed when the test ends, however that ends."""

    def __init__(self, log_path, command):
        self.log_path, self.command, self.process = log_path, command, None

    def start(self):
        with open(self.log_path, "ab") as log:
            self.process = subprocess.Popen(["setpriv", "--pdeathsig", "KILL", *self.command], stdin=subprocess.DEVNULL, stdout=log, stderr=log)
        return self

    def stop(self, sent=signal.SIGKILL):
        self.process.send_signal(sent)
        return self.process.wait(LONG)

    def log(self):
        with open(self.log_path, encoding="utf-8", errors="replace") as f:
            return f.read()

    def cpu_seconds(self):
        with open("/proc/%d/stat" % self.process.pid, encoding="utf-8") as f:
            return sum(map(int, f.read().rsplit(")", 1)[1].split()[11:13])) / os.sysconf("SC_CLK_TCK")


class Kine(Program):
    def __init__(self, program, nodes, flags=()):
        self.address, self.starts, self.listening_at = "127.0.0.1:%d" % free_port(), 0, None
        self.folder = os.path.join(nodes[0].work_dir, "kine-" + self.address.split(":")[1])
        self.certificate, self.key = os.path.join(self.folder, "cert.pem"), os.path.join(self.folder, "key.pem")
        self.url = ("http://" if "-plain" in flags else "https://") + self.address
        super().__init__(self.folder + ".log", [program, "-nodes", ",".join(n.address() for n in nodes), "-listen", self.address,
                                                "-cert-dir", self.folder, *flags])

    def is_listening(self):
        with socket.socket() as probe:
            return probe.connect_ex(("127.0.0.1", int(self.address.split(":")[1]))) == 0

    def start(self):
        super().start()
        self.starts += 1
        wait_for("rq-kine listens", LONG, lambda: self.process.poll() is not None or self.is_listening(), 0.02)
        self.listening_at = time.monotonic()
        wait_for("rq-kine is ready", LONG, lambda: self.process.poll() is not None or self.log().count(" is ready at ") == self.starts, 0.02)
        if self.process.poll() is not None:
            raise NodeError("rq-kine ended: " + self.log()[-1000:])
        return self


class Case(cases.Case):
    def __init__(self, name, args, tally):
        super().__init__(name, args, tally)
        self.programs = []

    def run(self, program):
        self.programs.append(program)
        return program.start()

    def two_and_a_witness(self):
        """The two full nodes, and the witness."""
        cluster = Cluster(self.args.rqd, 3, self.args.dir, self.args.flag)
        self.nodes.extend(cluster)
        cluster[2].command.insert(-1, "-witness")
        cluster.start()
        cluster.wait_ready(LONG, cluster[:2])
        whole(cluster[:2])
        return cluster[:2], cluster[2]

    def end(self, failed):
        for program in self.programs:
            if program.process:
                program.stop()
                if failed:
                    print("--- %s\n%s" % (program.log_path, program.log()[-2000:]))
        super().end(failed)


def whole(full):
    """Waits until the cluster bears the loss of any member. Returns the leader."""
    def look():
        leader = led(full, LONG)
        state = state_of(leader)
        there = state["witness"]["writes"] == "full_nodes" and not state["witness"]["away"]
        return there and state["latest_configuration"].count("Suffrage:Voter") == 3 and all(p["state"] == "stream" for p in state["progress"]) and leader
    return wait_for("both full nodes and the witness", LONG, look, 0.05)
