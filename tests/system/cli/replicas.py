#!/usr/bin/env python3
"""rqctl node add for read replicas at sites, and the warnings about settings on the wrong kind of node."""

import json
import os
import re
import subprocess
import sys

sys.path.insert(0, os.path.join(os.path.dirname(os.path.abspath(__file__)), ".."))
import cases
import cluster_net
from certificates import SSH, Operator
from cluster_nodes import wait_for
from rqnode import HANG

VOTERS = "192.0.2.1:4002,192.0.2.2:4002"


def settings(c, name):
    return dict(re.findall(r"^(\S+) = (.*)", (c.directory / name / "rq.conf").read_text(), re.M))


def append(c, name, *lines):
    with (c.directory / name / "rq.conf").open("a") as f:
        f.writelines(line + "\n" for line in lines)


def only_voters_are_listed(c):
    """Its ssh command is `false`, so no machine is contacted."""
    c.expect(0, "rqctl init --secure n1=192.0.2.1 n2=192.0.2.2")
    c.expect(0, "rqctl node add a1=192.168.1.10:4031")
    c.expect(0, "rqctl node add a2=192.168.1.10:4031", "pass --replica")
    for name in ("a1", "a2"):
        append(c, name, "raft-non-voter = true", "cache-size = 4MiB")
    c.expect(0, "rqctl node add --replica a3=192.168.1.10:4031 && rqctl node add --replica a4 && rqctl node add --replica a5=192.0.2.1")
    c.expect(0, "rqctl node add n3=192.0.2.3")
    for name in ("a1", "a2", "a3", "a4", "n3"):
        c.check(settings(c, name)["join"] == VOTERS, f"{name}: {settings(c, name)}")
    c.check(settings(c, "a5")["join"] == "192.0.2.2:4002", "a replica would join with its own address")
    c.check(not {"cache-size", "raft-non-voter"} & set(settings(c, "n3")), "a voter has a replica's settings")
    for name in ("admin.profile", "n3/admin.profile", "rq-proxy/app.conf"):
        c.check(re.findall(r"https://([\d.]+|localhost)", (c.directory / name).read_text()) == ["192.0.2.1", "192.0.2.2", "192.0.2.3"], f"the nodes of {name}")
    c.check("ListenStream=127.0.0.1:4001" in (c.directory / "a4/install.sh").read_text(), "a4 listens on more than loopback")
    c.expect(1, "rqctl install --ssh false a1 a2", "its own --ssh")
    for name, host in (("a1", "192.168.1.10"), ("a4", "a4"), ("n1", "192.0.2.1")):
        c.expect(1, f"rqctl install --ssh false {name}", f"{name} ({host}): the check failed")


def settings_of_one_machine_are_not_copied(c):
    c.expect(0, "rqctl init n1=localhost:4001 n2=localhost:4011")
    append(c, "n1", "witness = true", "witness-full = stop")
    own = ["raft-priority = 10", "raft-contact-interval = 15s", "http-self-url = https://n2:4001", "auto-restore = /x.json", "run-dir = /x"]
    append(c, "n2", *own, "max-inflight = 77", "cdc-config = stdout")
    c.expect(0, "rqctl node add n3=localhost:4021 && rqctl node add --replica s1=localhost:4031")
    for name in ("n3", "s1"):
        found = settings(c, name)
        c.check(not {"witness", "witness-full", *(line.split()[0] for line in own)} & set(found), f"{name}: {found}")
        c.check(found["max-inflight"] == "77" and ("cdc-config" in found) == (name == "n3"), f"{name}: {found}")
    c.expect(0, "rqd --check-config -config cluster/s1/rq.conf data")


def a_failure_leaves_nothing_behind(c):
    c.expect(0, "rqctl init --secure n1=192.0.2.1")
    c.expect(1, "rqctl node add s1=localhost:4031", "pass --replica")
    c.expect(1, "rqctl node add --replica s1=192.0.2.1", "no voter")
    c.expect(2, "rqctl init --replica --dir other n1=192.0.2.1", "only to node add")
    append(c, "n1", "auto-backup = /etc/rq/node.pem")  # Its copy takes the name of the new node's certificate.
    c.expect(1, "rqctl node add --replica s1", "the certificates of s1")
    c.expect(0, "sed -i /auto-backup/d cluster/n1/rq.conf && rqctl node add --replica s1")
    c.expect(1, "rqctl node add --replica s1", "File exists")
    c.check(settings(c, "s1")["raft-non-voter"] == "true", "a repeated command has damaged the node's directory")


def misplaced_settings_are_reported(c):
    join = "-join localhost:1"
    for flags, name in ((f"-raft-priority 1 -raft-non-voter {join}", "raft-priority"), (f"-raft-priority 1 -witness {join}", "raft-priority"),
                        ("-raft-contact-interval 15s", "raft-contact-interval"), ("-read-freshness 1m", "read-freshness"),
                        ("-read-freshness 1m -read-level linearizable", "read-freshness")):
        said = c.expect(0, f"rqd --check-config {flags} data")
        c.check(said.count(f"-{name} applies only") == 1, f"{flags}: {said}")
    for flags in ("-raft-priority 1 -read-freshness 1m -read-level auto", f"-raft-contact-interval 15s -raft-non-voter {join}"):
        c.check("applies only" not in c.expect(0, f"rqd --check-config {flags} data"), f"a warning about {flags}")
    for level, warns in (("-read-level weak", True), ("-read-level none", False), ("", False)):
        said = c.expect(0, f"rq-proxy --check-config -nodes localhost:1 -read-freshness 1m {level}")
        c.check(("-read-freshness applies only" in said) == warns, f"rq-proxy {level}: {said}")
    node = c.node("n1", "-raft-contact-interval", "15s")
    node.wait_ready()
    c.check(node.log().count("-raft-contact-interval applies only") == 1, "the log has no single warning")
    c.expect(None, "rqd doctor " + " ".join(node.command[1:]), "-raft-contact-interval applies only")


class Machine:
    """A network namespace, with a node's files where its install.sh would put them."""

    def __init__(self, c, net, number, name, host):
        self.c, self.prefix = c, net.prefix(number)
        etc = c.root / host / "etc/rq"
        for service, names in (("consensus", "node.pem node-key.pem nodes-ca.pem"), ("gateway", "http-cert.pem http-key.pem users.json"), ("admin", "clients-ca.pem")):
            c.expect(0, f"cd cluster/{name}; install -D -m 0600 -t {etc}/credentials/{service} {names}")
        (etc / "rq.conf").write_text((c.directory / name / "rq.conf").read_text().replace("/etc/rq", str(etc)))
        (c.root / host / "namespace").write_text(net.name(number))
        self.node = self.start(name, c.args.rqd, "-config", str(etc / "rq.conf"), str(c.root / host / "data"))

    def start(self, name, *command):
        process = self.c.node(name, start=False)
        process.command = [*self.prefix, *command]
        process.start()
        return process

    def run(self, *command):
        return subprocess.run([*self.prefix, *command], capture_output=True, text=True, timeout=300, check=False).stdout

    def post(self, token, path, body, *options, server="http://localhost:4000"):
        """Through the site's proxy. Returns the body, and then the status."""
        return self.run("curl", "-s", "--noproxy", "*", "-w", " %{http_code}", "-H", "Authorization: Bearer " + token, "-H", "Content-Type: application/json",
                        "-d", json.dumps(body), *options, f"{server}/databases/shop{path}")

    def post_to_replica(self, token, path, body):
        return self.post(token, path, body, "--cacert", str(self.c.directory / "clients-ca.pem"), server="https://localhost:4001")


# Runs certificates.py's ssh in the host's namespace. The machines are already installed.
SITE_SSH = r"""#!/bin/sh
for word; do [ "$last" = -- ] && host=$word; last=$word; done
case "$*" in *-W*) exec ip netns exec "$(cat "$host/namespace")" ./machine-ssh "$@" ;; esac
script=$(cat)
case $script in
  *'sh install.sh --check'*) exit 11 ;;
  *'sh install.sh'*) exit 0 ;;
esac
printf '%s\n' "$script" | ./machine-ssh "$@"
"""


def sites_without_an_address(c):
    net = cluster_net.Network(4)
    c.expect(0, f"rqctl init --secure n1={net.host(0)} n2={net.host(1)}")
    for name in ("s1", "s2"):
        c.expect(0, f"rqctl node add --replica {name}", f"rqctl install {name}")
        append(c, name, "access-staleness = 1h")
    for name, text in (("ssh", SITE_SSH), ("machine-ssh", SSH)):
        (c.root / name).write_text(text)
        (c.root / name).chmod(0o755)
    for i in range(2):
        Machine(c, net, i, f"n{i + 1}", net.host(i))
    c.expect(0, "rqctl install --ssh ./ssh n1 n2", "Access control is enabled")
    token = c.expect(0, "rqctl database create shop --owner shop 2>/dev/null").split()[-1]
    c.expect(0, "rqsql --database shop 'CREATE TABLE t(a)'")
    sites = [Machine(c, net, 2 + i, name, name) for i, name in enumerate(("s1", "s2"))]
    c.expect(0, "rqctl install --ssh ./ssh s1 s2", "s1 has joined", "s2 has joined")
    for site in sites:
        site.start("proxy", str(c.bin / "rq-proxy"), "-listen", "localhost:4000", "-nodes", "https://localhost:4001", "-read-level", "none",
                   "-ca-cert", str(c.directory / "clients-ca.pem"), "-user", "proxy", "-password-file", str(c.directory / "rq-proxy/proxy.password"))

    def write_everywhere(total):
        for site in sites:
            wait_for("a site's write", HANG, lambda site=site: "rows_affected" in site.post(token, "/db/execute?timeout=3s", [f"INSERT INTO t VALUES('{site.node.node_id}{total}')"]))
        for site in sites:
            # The proxy may read from the leader while its replica lags.
            for ask in (site.post, site.post_to_replica):
                wait_for("all rows at a site", HANG, lambda ask=ask: f"[[{total}]]" in ask(token, "/db/query?level=none", ["SELECT count(DISTINCT a) FROM t"]))

    write_everywhere(2)
    c.expect(0, "rqctl certificates renew --ssh ./ssh", "s1 serves new", "s2 serves new")
    c.expect(1, "rqctl certificates renew --ssh './machine-ssh -- s1' s2", "runs another node")

    c.expect(0, f"ip -n {net.name(2)} addr flush dev eth0 && ip -n {net.name(2)} addr add {net.host(76)}{net.MASK} dev eth0")
    first = sites[0].post(token, "/db/execute", ["INSERT INTO t SELECT min(a) FROM t"])
    c.check("rows_affected" in first, f"the first write from the new address: {first}")
    write_everywhere(4)

    c.expect(0, f"ip -n {net.name(2)} link set eth0 down")
    c.check("[[4]]" in sites[0].post(token, "/db/query", ["SELECT count(DISTINCT a) FROM t"]), "no local read without the uplink")
    stale = sites[0].post(token, "/db/query?freshness=1ns", ["SELECT 1"])
    c.check('"error":"stale read"' in stale and stale.endswith(" 200"), f"a stale read: {stale}")
    stale = sites[0].post(token, "/v2/pipeline", {"requests": [{"type": "execute", "stmt": {"sql": "SELECT * FROM t"}}, {"type": "close"}]},
                          "-H", "X-Rq-Read-Level: none", "-H", "X-Rq-Read-Freshness: 1ms")
    c.check('"message":"stale read","code":"SQLITE_ERROR"' in stale, f"a libSQL client's stale read: {stale}")


if __name__ == "__main__":
    arguments = cases.arguments(__doc__).parse_args()
    why_not = cluster_net.enter_for([sites_without_an_address], arguments.only)
    if cluster_net.inside():
        subprocess.run(["ip", "link", "set", "lo", "up"], check=True)
    sys.exit(cases.main([only_voters_are_listed, settings_of_one_machine_are_not_copied, a_failure_leaves_nothing_behind, misplaced_settings_are_reported,
                         sites_without_an_address], Operator, arguments, lambda test: why_not if test is sites_without_an_address else None))
