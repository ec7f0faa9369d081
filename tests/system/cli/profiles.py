#!/usr/bin/env python3
"""rqctl init --secure, rqctl install and client profiles, on one machine. tests/systemd/secure_install.py uses a real sshd."""

import json
import os
import pathlib
import shlex
import subprocess
import sys

sys.path.insert(0, os.path.join(os.path.dirname(os.path.abspath(__file__)), ".."))
import cases
from cluster_nodes import ask, wait_for
from rqnode import HANG, free_port


class Operator(cases.Case):
    def __init__(self, name, args, tally):
        super().__init__(name, args, tally)
        self.port = free_port(2)
        self.member = self.node("n1", start=False, ports=(self.port, self.port + 1))
        self.root = pathlib.Path(self.member.work_dir)

    def expect(self, code, text, line, cwd=".", **environment):
        program, *words = shlex.split(line)
        clean = {name: value for name, value in os.environ.items() if not name.startswith(("RQSQL_", "RQLITE_"))}
        done = subprocess.run([pathlib.Path(self.args.rqd).with_name(program), *words], cwd=self.root / cwd, env=clean | environment,
                              stdin=subprocess.DEVNULL, capture_output=True, text=True, start_new_session=True, timeout=300, check=False)
        self.check(done.returncode == code and text in done.stdout + done.stderr, f"{line} {environment}: {done}")
        return done.stdout + done.stderr

    def start(self):
        """Returns the token of the database shop."""
        start, install, create = json.loads(self.expect(0, "", f"rqctl --json init --secure n1=127.0.0.1:{self.port}"))["next"]
        self.expect(1, "rqd -config cluster/n1/rq.conf", install + " --wait 1ms")
        self.member.command = [self.args.rqd, *shlex.split(start)[1:-1]]
        self.member.start()
        self.expect(0, "Access control is enabled", install, RQSQL_PROFILE="missing")
        return self.expect(0, f"https://127.0.0.1:{self.port}/databases/shop/", create.replace("NAME", "shop")).split()[-1]


def which_profile_applies(c):
    token = c.start()
    profile = c.root / "cluster/admin.profile"
    for options in ("", f"-H 127.0.0.1:{c.port}", f"-c cluster/clients-ca.pem -p {c.port}"):
        c.expect(0, "admin (file)", f"rqctl {options} whoami")
    c.expect(0, "admin (file)", "rqctl whoami", cwd="cluster/n1", RQSQL_PROFILE=str(profile))
    c.expect(1, "this directory has no profile", f"rqctl -H 127.0.0.1:{c.port} status", cwd="cluster/n1")
    c.expect(0, "admin (file)", "rqctl --dir .. whoami", cwd="cluster/n1", RQSQL_PROFILE="missing", RQLITE_HOST=f"http://127.0.0.1:{c.port}")
    c.expect(0, "admin (file)", f"rqctl --profile {profile} -H localhost:{c.port} whoami")
    c.expect(0, "proxy (file)", "rqctl -u proxy --password-file cluster/rq-proxy/proxy.password whoami")
    c.expect(0, "42", "rqsql --database shop 'SELECT 42'", RQSQL_TOKEN=token)
    c.expect(1, "shop", "rqsql 'SELECT 42'", RQSQL_TOKEN=token)
    # The node would accept the administrator, so each 401 shows that the password was not sent.
    other, own = f"https://localhost:{c.port}", f"https://127.0.0.1:{c.port}"
    for options, environment in ((other, {}), (f"{own} -a {other}", {}), (f"{own} -i", {}), ("", {"RQLITE_HOST": other}),
                                 (other, {"RQSQL_PROFILE": str(profile)}), (own, {"RQSQL_PROFILE": ""}), ("", {"RQSQL_TOKEN": ""})):
        c.expect(1, "requires authentication", f"rqsql -c cluster/clients-ca.pem {options} 'SELECT 1'", **environment)
    c.check(token not in c.expect(2, "not the token itself", f"rqsql --token {token} 'SELECT 1'"), "a message shows the token")
    c.check("null" not in c.expect(0, "(anonymous)", "rqctl whoami", RQSQL_TOKEN=""), "an anonymous client has a name")
    c.expect(2, "does not exist", "rqctl --dir clsuter whoami")
    profile.chmod(0o644)
    c.expect(2, "mode 0600", "rqctl whoami")
    profile.chmod(0o600)
    c.expect(0, "", "rqctl --yes access disable")
    c.expect(0, "stays so", "rqctl install")
    c.expect(1, "401", "rqsql --database shop 'SELECT 1'", RQSQL_TOKEN=token)
    (c.root / "cluster/admin.password").write_text("wrong\n")
    c.expect(1, "the profile cluster/admin.profile", "rqctl nodes")


def profiles_that_people_write(c):
    (c.root / "a token").write_text(c.start() + "\r\n")
    nodes = f"nodes = https://127.0.0.1:{free_port()}/ , HTTPS://localhost:{c.port}"
    lines = [nodes + " # the first is down", "", "\tca-cert=cluster/clients-ca.pem\u00a0", 'token-file = "a token"']
    (c.root / "cluster/link").symlink_to("../mine")
    for end, encoding in (("\n", "utf-8"), ("\r\n", "utf-8-sig"), ("\r", "utf-8")):
        (c.root / "mine").write_bytes(end.join(lines).encode(encoding))
        c.expect(0, "shop (", "rqctl --profile link whoami", cwd="cluster")
    c.expect(1, "name the node", "rqctl --profile mine node drain")
    for text, wanted in ((nodes + "\r\npassword = s3cret", "line 2: unknown setting"), ("s3cret", "line 1: expected"), ("", "set nodes"),
                         (nodes + "\n" + nodes, "twice"), ("nodes = https://a:s3cret@localhost:1", "HOST:PORT"),
                         (nodes + "/databases/shop", "HOST:PORT"), (nodes + ",http://localhost:1", "same scheme"),
                         (nodes + "\nuser = a\ntoken-file = b", "either"), ("n\0o\0", "UTF-8")):
        (c.root / "mine").write_text(text)
        c.check("s3cret" not in c.expect(2, wanted, "rqctl --profile mine whoami"), "a message shows a password")


def a_refusal_is_not_hidden_by_nodes_that_are_down(c):
    survivor, lost = c.started(2).nodes
    lost.kill_tree()
    wait_for("the survivor to have no leader", HANG,
             lambda: ask(survivor, "POST", "/db/query?level=linearizable&timeout=1s", ["SELECT 1"]).get("X-Rq-Error") == "NO_LEADER")
    for order in ((survivor, lost), (lost, survivor)):
        (c.root / "mine").write_text("nodes = " + ",".join(f"http://{node.host}:{node.http_port}" for node in order))
        for line in ("rqsql --profile mine 'CREATE TABLE t(a)'", "rqctl --profile mine backup --all now.tar"):
            said = c.expect(1, "Connection refused", line)
            c.check("leader not found" in said.splitlines()[-1], f"the error is the survivor's: {said}")


def the_cluster_directory(c):
    """Its ssh command is `false`, so no machine is contacted."""
    said = c.expect(0, "rqctl --dir 'a [b]' install", "rqctl init --secure --dir 'a [b]' n1=192.0.2.1 n2=192.0.2.2")
    directory, rqctl = c.root / "a [b]", "rqctl --dir 'a [b]' "
    c.expect(0, "install n3", rqctl + "node add n3=[2001:db8::3]:5001")
    for name in ("admin.profile", "n3/admin.profile", "rq-proxy/app.conf"):
        c.check("https://192.0.2.1:4001,https://192.0.2.2:4001,https://[2001:db8::3]:5001\n" in (directory / name).read_text(), f"{name} lacks n3")
    for name in ("admin.password", "rq-proxy/proxy.password"):
        password = (directory / name).read_text().strip()
        c.check(len(password) == 48 and password not in said + (directory / "n3/users.json").read_text(), f"{name} is weak or exposed")
    exposed = [p for pattern in ("*.password", "*.profile", "*.json", "*-key.pem") for p in directory.rglob(pattern) if p.stat().st_mode & 0o077]
    c.check(not exposed, f"others can read {exposed}")
    install = rqctl + "install --ssh false"
    c.expect(1, "No machine was changed", install)
    c.expect(1, "has no node n9", install + " n1 n9")
    c.expect(1, "where rqctl init ran", "rqctl install")
    c.expect(2, "only to init", rqctl + "node add --secure n4=192.0.2.4")
    c.expect(0, "", rqctl + "node add n4=192.0.2.1:5001")
    c.expect(1, "only one node", install + " n4")
    (directory / "n1/install.sh").write_text("#!/bin/sh\n")
    c.expect(1, "0.4 or earlier", install)


if __name__ == "__main__":
    sys.exit(cases.main([which_profile_applies, profiles_that_people_write, a_refusal_is_not_hidden_by_nodes_that_are_down, the_cluster_directory],
                        Operator, cases.arguments(__doc__).parse_args()))
