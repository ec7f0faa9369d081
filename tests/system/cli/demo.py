#!/usr/bin/env python3
"""rqctl demo: failovers, an audit that can fail, and nothing left behind."""

import json
import os
import pty
import re
import select
import shlex
import shutil
import signal
import subprocess
import sys
import tempfile
import time
import urllib.request
from contextlib import suppress
from pathlib import Path

sys.path.insert(0, os.path.join(os.path.dirname(os.path.abspath(__file__)), ".."))
import cases
from cluster_nodes import wait_for
from rqnode import HANG

AUDIT = r"Checked (\d+) acknowledged writes: (\d+) lost, (\d+) applied twice"
fetch = urllib.request.build_opener(urllib.request.ProxyHandler({})).open


class Demo:
    """Runs the demo on its own terminal, in an empty temporary directory."""

    def __init__(self, c, programs=None, stdin=None, **env):
        self.c, self.text = c, ""
        self.directory = Path(tempfile.mkdtemp(prefix="rqtest demo ", dir=c.args.dir)).resolve()
        self.terminal, other = pty.openpty()
        self.process = subprocess.Popen([*(["setsid", "--ctty"] if stdin is None else []), Path(programs or Path(c.args.rqd).parent, "rqctl"), "demo"],
                                        stdin=other if stdin is None else stdin, stdout=other, stderr=other, cwd=self.directory,
                                        env={**os.environ, "TMPDIR": str(self.directory), **env})
        os.close(other)

    def __enter__(self):
        return self

    def __exit__(self, *_):
        self.process.kill()
        self.process.wait()
        os.close(self.terminal)
        shutil.rmtree(self.directory, ignore_errors=True)

    def expect(self, pattern):
        deadline = time.monotonic() + HANG
        with suppress(OSError):
            while not re.search(pattern, self.text) and time.monotonic() < deadline:
                if select.select([self.terminal], [], [], 1)[0]:
                    self.text += os.read(self.terminal, 65536).decode()
        found = re.search(pattern, self.text)
        self.c.need(found, f"{pattern} is not in {self.text[-1500:]!r}")
        self.text = self.text[found.end():]
        return found

    def line(self, label):
        return self.expect(label + r" +(.*?)\r\n")[1]

    def press(self, key):
        os.write(self.terminal, key.encode())

    def processes(self):
        """The command lines of the demo's nodes, services and proxy, by pid."""
        found = {}
        for entry in Path("/proc").glob("[0-9]*"):
            with suppress(OSError):
                if os.readlink(entry / "cwd").startswith(f"{self.directory}/"):
                    found[int(entry.name)] = (entry / "cmdline").read_text().split("\0")
        return found

    def check_end(self, status):
        self.c.check(self.process.wait(HANG) == status, f"exit status {self.process.returncode}, expected {status}")
        left = [*self.processes().values(), *self.directory.iterdir()]
        self.c.check(not left, f"left behind: {left}")


def sql(url, *statements):
    return json.load(fetch(url + "db/request", json.dumps(statements).encode(), HANG))["results"]


def failovers(c):
    # Settings for another node or cluster must not reach the demo.
    with Demo(c, RQ_RAFT_NON_VOTER="true", RQ_PROXY_DATABASE="other", RQSQL_TOKEN="rq_other") as demo:
        url, console, shell, status = map(demo.line, ("Database", "Console", "Shell", "Status"))
        c.check(b"<html" in fetch(console).read(), "the console's URL")
        said = subprocess.check_output([*shlex.split(shell), "SELECT count(*) FROM orders JOIN products p ON p.id = product_id"], text=True)
        c.check("200" in said, "the sample: " + said)
        said = subprocess.run(shlex.split(status), capture_output=True, text=True, check=False).stdout
        c.check(all(name in said for name in ("n1", "n2", "n3", "leader")), "the status: " + said)
        for _ in range(3):
            demo.expect("Press Enter to kill the leader")
            demo.press("\n")
            killed = demo.expect(r"Killing the leader, (n\d)")[1]
            c.check(demo.expect(r"Writes paused for [1-9]\d* ms. The new leader is (n\d)")[1] != killed, "the leader changed")
            count, *faults = map(int, demo.expect(AUDIT).groups())
            rows = sql(url, "SELECT number FROM demo_writes ORDER BY id")[0]["values"]
            c.check(faults == [0, 0] and len(rows) >= count > 0 and rows == [[n + 1] for n in range(len(rows))], f"{count} writes, {faults}: {rows}")
            running = {name for words in demo.processes().values() for name in ("n1", "n2", "n3") if name in words}
            c.check(running == {"n1", "n2", "n3"} - {killed}, f"{killed} was killed, and {running} run")
            demo.expect("Press Enter to restart " + killed)
            demo.press("\n")
            demo.expect(killed + " is back, and has caught up")
        demo.press("\x03")
        c.check(demo.expect(AUDIT).groups()[1:] == ("0", "0"), "the last audit")
        demo.check_end(0)


def the_audit_reads_the_database(c):
    with Demo(c) as demo:
        url = demo.line("Database")
        demo.expect(r"\b5 writes acknowledged")
        sql(url, "ALTER TABLE demo_writes RENAME TO other")
        demo.expect("Writes are failing: no such table")
        sql(url, "DELETE FROM other WHERE number < 3", "INSERT INTO other(number) VALUES(4)", "ALTER TABLE other RENAME TO demo_writes")
        demo.expect("Writes succeed again")
        demo.press("\x03")
        c.check(demo.expect(AUDIT).groups()[1:] == ("2", "1"), "two rows are missing, and one is repeated")
        demo.check_end(1)


def processes_that_the_user_kills(c):
    with Demo(c) as demo:
        demo.expect("writes acknowledged")
        for name, start in (("n2", ["rqd", "-node-id", "n2"]), ("proxy", ["rq-proxy"])):
            os.kill(next(pid for pid, words in demo.processes().items() if words[:len(start)] == start), signal.SIGKILL)
            demo.expect("Press Enter to restart " + name)
            demo.press("\n")
            demo.expect(name + " is back")
        demo.press("\x03")
        demo.check_end(0)


def signals(c):
    """Two demos also run side by side, and one has no input."""
    with Demo(c, stdin=subprocess.DEVNULL) as other:
        for number, moment in ((signal.SIGINT, "Starting"), (signal.SIGTERM, "writes acknowledged"), (signal.SIGHUP, "writes acknowledged")):
            with Demo(c) as demo:
                demo.expect(moment)
                demo.process.send_signal(number)
                demo.check_end(0)
        other.expect(r"\b5 writes acknowledged")
        c.need(len(other.processes()) >= 13, "three nodes with three services each, and the proxy")
        other.process.kill()
        wait_for("the processes of a killed demo end", HANG, lambda: not other.processes())


def incomplete_installations(c):
    with Demo(c, TMPDIR="/nonexistent") as demo:
        demo.expect("cannot create a directory in /nonexistent.*Set TMPDIR")
        demo.check_end(1)
    with tempfile.TemporaryDirectory(dir=c.args.dir) as root:
        for added, message in (("bin/rqctl", "Install the package rq-server"), ("sbin/rqd", "Install the package rq-proxy"),
                               ("sbin/rq-proxy", r"(?s)n\d did not start.*The log of n\d ends with.*rq-(consensus|store|gateway)")):
            path = Path(root, added)
            path.parent.mkdir(exist_ok=True)
            shutil.copy(Path(c.args.rqd).with_name(path.name), path)
            with Demo(c, Path(root, "bin")) as demo:
                demo.expect(message)
                demo.check_end(1)


if __name__ == "__main__":
    sys.exit(cases.main([failovers, the_audit_reads_the_database, processes_that_the_user_kills, signals, incomplete_installations],
                        cases.Case, cases.arguments(__doc__).parse_args()))
