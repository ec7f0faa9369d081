#!/usr/bin/env python3
"""The install.sh of rqctl init never moves a member's data unasked. It runs in a directory that stands for a machine."""

import os
import pathlib
import re
import shutil
import subprocess
import sys

sys.path.insert(0, os.path.join(os.path.dirname(os.path.abspath(__file__)), ".."))
import cases


class Machine(cases.Case):
    """Has the package's single node, and a systemctl that only records its arguments."""

    def __init__(self, name, args, tally):
        super().__init__(name, args, tally)
        self.root = pathlib.Path(self.node("machine", start=False).work_dir)
        self.put("bin/systemctl", '#!/bin/sh\necho "$@" >>%s/calls\n' % self.root).chmod(0o755)
        self.put("etc/rq/rq.conf", "# join = example:4002\n")
        for service in ("consensus", "gateway"):
            (self.root / "etc/rq/credentials" / service).mkdir(parents=True)
        self.fill("single")
        (self.root / "bin/rqctl").symlink_to(pathlib.Path(args.rqd).resolve().with_name("rqctl"))
        self.init("n1=192.0.2.1", "n2=192.0.2.2")

    def init(self, *words):
        shutil.rmtree(self.root / "cluster", ignore_errors=True)
        subprocess.run([self.root / "bin/rqctl", "init", *words], cwd=self.root, capture_output=True, check=True)

    def put(self, name, text):
        path = self.root / name
        path.parent.mkdir(parents=True, exist_ok=True)
        path.write_text(text)
        return path

    def fill(self, text):
        for part in ("store", "consensus"):
            self.put("var/lib/rq/%s/data" % part, text)

    def files(self):
        return {path: path.read_bytes() for top in ("etc", "var") for path in (self.root / top).rglob("*") if path.is_file()}

    def moved(self):
        return sorted(path.read_text() for path in self.root.glob("var/lib/rq/before-*/store/data"))

    def install(self, node, *words):
        """Returns the exit code, the output, and the calls of systemctl."""
        text = (self.root / "cluster" / node / "install.sh").read_text()
        script = self.put("cluster/%s/relocated.sh" % node, re.sub(r"/(etc|var)/", str(self.root) + r"\g<0>", text))
        calls = self.put("calls", "")
        done = subprocess.run(["sh", script, *words], env={"PATH": "%s/bin:%s" % (self.root, os.environ["PATH"])}, capture_output=True, text=True, check=False)
        return done.returncode, done.stdout + done.stderr, calls.read_text()


def a_member_keeps_its_data(m):
    code, said, _ = m.install("n1")
    m.need(code == 0 and m.moved() == ["single"] and "before-" in said, "the first run: " + said)
    m.fill("member")
    m.put("etc/rq/rq.conf", (m.root / "etc/rq/rq.conf").read_text() + "fk = true\n")
    before = m.files()
    code, said, calls = m.install("n1")
    m.check(code == 0 and m.files() == before and calls == "start rq.target\n", "a second run only starts the node: " + said + calls)
    code, said, calls = m.install("n2")
    m.check(code == 1 and m.files() == before and not calls and "--replace" in said, "another node's script: " + said + calls)
    m.put("etc/rq/credentials/consensus/node.pem", "renewed")
    before = m.files()
    m.check(m.install("n1")[0] == 0 and m.install("n1", "--help")[0] == 2 and m.files() == before, "after a certificate was renewed")
    m.init("n1=192.0.2.1", "n2=192.0.2.2")
    m.put("etc/rq/credentials/consensus/node.pem", (m.root / "cluster/n1/node.pem").read_text())
    before = m.files()
    m.check(m.install("n1")[0] == 0 and m.files() == before, "after the certificate of a new directory was installed by hand")
    code, said, _ = m.install("n2", "--replace")
    m.check(code == 0 and m.moved() == ["member", "single"], "--replace: " + said)


def a_failed_run_can_be_repeated(m):
    key = m.root / "cluster/n1/http-key.pem"
    hidden = key.rename(m.root / "hidden")
    m.check(m.install("n1")[0] != 0, "a file is missing")
    hidden.rename(key)
    code, said, calls = m.install("n1")
    m.check(code == 0 and m.moved() == ["single"] and "restart rq-gateway.socket" in calls, said + calls)


def a_lost_connection_does_not_interrupt_it(m):
    m.install("n1", "--help")
    reader, writer = os.pipe()
    os.close(reader)
    done = subprocess.run(["sh", m.root / "cluster/n1/relocated.sh"], env={"PATH": "%s/bin:%s" % (m.root, os.environ["PATH"])},
                          stdout=writer, stderr=writer, check=False)
    os.close(writer)
    m.check(done.returncode == 0 and len(list(m.root.glob("var/lib/rq/before-*/*/data"))) == 2, f"it stopped halfway: {done}")


def only_public_addresses_open_the_sandbox(m):
    drop_in = m.root / "etc/systemd/system/rq-consensus.service.d/public.conf"
    for hosts, is_public in (("172.31.0.1 192.168.0.1 100.127.0.1 [fd00::3]:5001 localhost", False), ("172.32.0.1", True), ("2001:db8::1", True)):
        m.init("--secure", "own=10.0.0.1", *(f"n{i}={host}" for i, host in enumerate(hosts.split())))
        code, said, _ = m.install("own")
        m.check(code == 0 and drop_in.exists() == is_public == ("public addresses" in said), f"{hosts}: {said}")
        drop_in.unlink(missing_ok=True)


def a_wrong_program_reaches_no_machine(m):
    rqctl = (m.root / "bin/rqctl").read_bytes()
    far_sections = rqctl[:40] + b"\xff" * 8 + rqctl[48:]
    for content in (b"", b"#!/bin/sh\n" * 20, rqctl[:63], rqctl[:4096], far_sections, pathlib.Path("/bin/sh").read_bytes()):
        (m.root / "a $program").write_bytes(content)
        done = subprocess.run([m.root / "bin/rqctl", "install", "--program", "a $program", "--ssh", "touch called #"], cwd=m.root,
                              capture_output=True, text=True, check=False)
        m.check(done.returncode == 1 and "a $program is not rq's one file" in done.stderr and not (m.root / "called").exists(), str(done))


if __name__ == "__main__":
    sys.exit(cases.main([a_member_keeps_its_data, a_failed_run_can_be_repeated, a_lost_connection_does_not_interrupt_it,
                         only_public_addresses_open_the_sandbox, a_wrong_program_reaches_no_machine],
                        Machine, cases.arguments(__doc__).parse_args()))
