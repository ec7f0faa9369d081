"""rqctl install and install --upgrade on machines without rq. Other versions are copies of the one file with changed bytes."""

import base64
import os
import re
import ssl
import tempfile

from disaster import network, wait
from machines import Load, run
from replication.upgrade import RELEASED, build_released
from secure_install import refuses

HOME = "/usr/local/lib/rq"
INIT = "rqctl init --secure n1=10.0.0.1 n2=10.0.0.2 n3=10.0.0.3"
UPGRADE = "rqctl install --upgrade"


def write_variants(program):
    with open(program, "rb") as f:
        content = f.read()
    version = re.search(rb"\nversion=[0-9.]+\n", content)[0]
    machine = {62: 183, 183: 62}[content[18]]
    variants = {
        "next": content + b"next",
        "third": content + b"third",
        "old": content.replace(version, re.sub(rb"\d", b"0", version)),
        "foreign": content[:18] + bytes([machine]) + content[19:],
        "truncated": content[:len(content) // 2],
        "new-glibc": content.replace(b"oldest_glibc=2.34", b"oldest_glibc=9.34"),
        "new-systemd": content.replace(b"oldest_systemd=249", b"oldest_systemd=949"),
        "broken": content.replace(b"ExecStart=" + HOME.encode() + b"/bin/rq-store", b"ExecStart=" + HOME.encode() + b"/bin/rq-stare"),
    }
    for name, changed in variants.items():
        assert changed != content, name
        with open(os.path.join(os.path.dirname(program), name), "wb") as f:
            f.write(changed)


def give_rqctl(operator, program="/packages/rqd"):
    operator.boot()
    operator.sh(f"cp {program} /usr/local/bin/rqd && rqd links")


def has(node, name):
    """Whether the node's running log service is that file."""
    return node.ok(f"cmp /packages/{name} /proc/$(systemctl show -P MainPID rq-consensus)/exe")


def pids(nodes):
    return [node.show("rq-consensus", "MainPID") for node in nodes]


def a_failed_check_changes_nothing(operator, nodes, tally):
    for name, text in (("truncated", "not rq's one file"), ("new-glibc", "needs 9.34"), ("new-systemd", "needs 949")):
        refuses(operator, tally, f"rqctl install --program /packages/{name}", text)
    nodes[2].sh("printf '#!/bin/sh\\necho riscv64\\n' >/usr/local/bin/uname; chmod +x /usr/local/bin/uname")
    refuses(operator, tally, "rqctl install", "n3 (10.0.0.3): its architecture is riscv64", "No machine was changed")
    nodes[2].sh("rm /usr/local/bin/uname; systemd-run --unit by-hand /packages/rqd /var/lib/by-hand")
    wait(nodes[2], "curl -fsS localhost:4001/readyz")
    refuses(operator, tally, "rqctl install --replace", "n3 (10.0.0.3): it runs a node that was installed by other means")
    nodes[2].sh("systemctl stop by-hand; mv /var/lib/by-hand /var/lib/rq")
    refuses(operator, tally, "rqctl install --replace", "n3 (10.0.0.3): it has data in /var/lib/rq")
    nodes[2].sh("rm -r /var/lib/rq")
    refuses(operator, tally, UPGRADE, "not installed there")
    tally.check(not any(node.ok(f"test -e {HOME} -o -e /etc/rq") for node in nodes), "a refused installation has changed a machine")


def an_interrupted_installation_continues(operator, nodes, tally):
    """The option names the file for another architecture, so rqctl copies itself."""
    command = "rqctl install --program /packages/foreign"
    nodes[1].sh(f"mkdir -p {HOME} && mount -t tmpfs -o size=1m tmpfs {HOME}")
    refuses(operator, tally, command, "n2 (10.0.0.2): cannot copy the program", "Run this command again")
    nodes[1].sh(f"umount {HOME}; touch /usr/local/lib/tmpfiles.d")
    refuses(operator, tally, command, "Starting n1", "n2 (10.0.0.2): the installation failed")
    nodes[1].sh("rm /usr/local/lib/tmpfiles.d; useradd -m -p '*' deploy && cp -r ~root/.ssh ~deploy && chown -R deploy ~deploy\n"
                "echo 'deploy ALL=(ALL) NOPASSWD: ALL' >/etc/sudoers.d/deploy")
    operator.sh("cd; printf 'Host 10.0.0.2\\nUser deploy\\n' >.ssh/config")
    said = operator.sh("cd; " + command, timeout=300)
    tally.check(said.count("Copying rq") == 2 and "Access control is enabled" in said, said)
    before = pids(nodes)
    said = operator.sh("cd; rqctl install --program /packages/next; rqsql 'CREATE TABLE t(id INTEGER PRIMARY KEY)'")
    tally.check(said.count("only --upgrade replaces") == 3 and pids(nodes) == before, f"a repetition: {said}")


def the_nodes_are_complete(nodes, tally):
    for node in nodes:
        users = node.sh("for s in store consensus gateway; do ps -o user:20=,comm= -p $(systemctl show -P MainPID rq-$s); done").split()
        tally.check(users[::2] == users[1::2] == ["rq-store", "rq-consensus", "rq-gateway"], f"users and names on {node.name}: {users}")
        tally.check(has(node, "rqd") and node.wait("rqctl status && rqsql 'SELECT * FROM t'"), f"{node.name} does not work")
        tally.check(node.sh("systemctl is-enabled rq.target; systemctl --failed --no-legend") == "enabled", f"the units on {node.name}")
    doctor = nodes[0].sh("rqctl doctor -- --quick", check=False)
    tally.check("3 of 3 members respond" in doctor and "UNKNOWN" not in doctor, f"the doctor: {doctor}")
    said = nodes[0].sh(f"systemd-analyze verify --man=no $(ls /usr/local/lib/systemd/system/* | grep -v @); {HOME}/setup check", check=False)
    tally.check(said == "", f"the units: {said}")
    nodes[0].sh("systemctl stop rq.target; systemctl start multi-user.target")
    tally.check(nodes[0].wait("rqctl status"), "the boot target does not start the node")


def the_proxy_runs(operator, node, tally):
    operator.sh(f"cd; scp -r cluster/rq-proxy {node.ip}:")
    node.sh("cd; install -g rq-proxy -m 0640 rq-proxy/* /etc/rq-proxy/ && systemctl enable --now rq-proxy@app.socket")
    tally.check(node.wait("curl -fsS localhost:4000/proxy/readyz"), "the proxy's unit: " + node.journal("-u rq-proxy@app"))


def upgrade_under_load(operator, nodes, name, tally):
    """The clients connect to the nodes, and never retry. Returns the order of the nodes."""
    password = operator.sh("cd; cat cluster/admin.password")
    load = Load(nodes, operator.network, tls=ssl.create_default_context(cadata=operator.sh("cd; cat cluster/clients-ca.pem")),
                headers={"Authorization": "Basic " + base64.b64encode(f"admin:{password}".encode()).decode()})
    operator.sh("cd; rqsql 'DELETE FROM t'")
    load.start()
    try:
        said = operator.sh(f"cd; {UPGRADE} --program /packages/{name}", timeout=300)
    finally:
        load.stop()
    print(f"   upgrade to {name}: {load}", flush=True)
    tally.check(load.written and load.reads and not load.failures and load.lost(nodes[0]) == ([], []), f"during the upgrade: {load}")
    order = re.findall(r"^(\w+) is upgraded and healthy", said, re.M)
    tally.check(re.findall(r"^(\w+) has transferred the leadership", said, re.M) == order[-1:], f"the leader is not last: {said}")
    return order


def an_upgrade_fails_no_request(operator, nodes, tally):
    order = upgrade_under_load(operator, nodes, "next", tally)
    tally.check(len(order) == 3 and all(has(node, "next") for node in nodes), f"upgraded: {order}")
    tally.check(nodes[0].ok("cmp /packages/next /proc/$(systemctl show -P MainPID rq-proxy@app)/exe"), "the proxy is not upgraded")
    before = pids(nodes)
    said = operator.sh(f"cd; {UPGRADE} --program /packages/next")
    tally.check(said.count("already has") == 3 and pids(nodes) == before, f"a repetition: {said}")
    nodes[1].sh(f"cd {HOME}/bin; cp rqd new; mv new rqd")
    said = operator.sh(f"cd; {UPGRADE} --program /packages/next")
    tally.check([a == b for a, b in zip(before, pids(nodes))] == [True, False, True], f"a node that runs a replaced file: {said}")


def an_upgrade_is_refused(operator, nodes, tally):
    before = pids(nodes)
    refuses(operator, tally, UPGRADE + " --program /packages/old", "cannot read its data", "No machine was changed")
    nodes[2].sh("cp /usr/local/lib/systemd/system/rq.target /etc/systemd/system/")
    refuses(operator, tally, UPGRADE, "n3 (10.0.0.3): its rq is from a package, or was installed by other means", "No machine was changed")
    nodes[2].sh("rm /etc/systemd/system/rq.target; systemctl stop rq.target rq-gateway.socket rq-gateway rq-consensus rq-store")
    refuses(operator, tally, UPGRADE + " --wait 5s", "n3 is not healthy", "Not upgraded: n1, n2, n3.")
    refuses(operator, tally, UPGRADE + " --wait 5s n1", "n3 is not healthy", "Not upgraded: n1.")
    tally.check(pids(nodes)[:2] == before[:2], "a refused upgrade has restarted a node")
    operator.sh(f"cd; {UPGRADE} n3", timeout=300)
    tally.check(has(nodes[2], "rqd"), "the stopped node is not upgraded and started")


def a_bad_version_reaches_one_node(operator, nodes, tally):
    said = operator.sh(f"cd; {UPGRADE} --program /packages/broken --wait 10s; echo exit $?", timeout=300)
    changed = re.findall(r"not confirmed as healthy: n(\d)\. Not upgraded: n\d, n\d\.", said)
    tally.check(said.endswith("exit 1") and len(changed) == 1, f"a bad version: {said}")
    refuses(operator, tally, f"{UPGRADE} --program /packages/broken --wait 5s", f"n{changed[0]} is not healthy")
    tally.check(sum(node.ok(f"cmp /packages/broken {HOME}/bin/rqd") for node in nodes) == 1, "the bad version has spread")
    broken, other = (f"10.0.0.{i}" for i in (changed[0], int(changed[0]) % 3 + 1))
    said = operator.sh(f"cd; rqsql --profile cluster/admin.profile -H https://{broken}:4001 -a {other}:4001 'DELETE FROM t'; echo exit $?")
    tally.check(said.endswith("exit 0"), f"a write that tries the broken node first: {said}")
    operator.sh(f"cd; {UPGRADE} --program /packages/next n{changed[0]}", timeout=300)
    wait(operator, "rqctl status")


def uninstalling_keeps_the_data(operator, node, tally):
    operator.sh("cd; rqsql 'INSERT INTO t VALUES(-42)'")
    node.sh(HOME + "/setup uninstall")
    left = node.sh("find /usr/local /etc/systemd /etc/needrestart -name '*rq*' ! -name '*.d' ! -name rq-test.conf; pgrep -l ^rq; ss -Hltn '! sport 22'")
    tally.check(left == "", f"left after uninstalling: {left}")
    operator.sh("cd; " + INIT + " --dir other")
    refuses(operator, tally, f"rqctl install --dir other {node.name}", "a cluster that was installed from other files")
    said = operator.sh("cd; rqctl install", timeout=300)
    tally.check(said.count("Copying") == 1 and "Installing" not in said and "-42" in node.sh("rqsql 'SELECT * FROM t'"), f"after uninstalling: {said}")


def init_with(version, operator):
    """Replaces the cluster directory with one that a released rqctl has written."""
    operator.sh("cd; rm -r cluster")
    programs = build_released(RELEASED[version])
    if programs is None:
        print(f"NOTE: rq {version} is not in this clone: this version writes the cluster directory", flush=True)
        operator.sh("cd; " + INIT)
        return
    with tempfile.TemporaryDirectory() as directory:
        run("sh", "-ec", f'cd "$0"; "$1"/{INIT}; cp -a cluster "$2"', directory, programs, operator.root + operator.sh("echo $HOME"))


def an_old_directory_is_installed(operator, nodes, tally):
    for node in nodes:
        node.kill()
        node.boot()
    operator.sh("cd; rm .ssh/config")
    init_with("0.6", operator)
    said = operator.sh("cd; rqctl install", timeout=300)
    tally.check(said.count("Copying") == 3 and "Access control is enabled" in said, f"a directory of 0.6: {said}")


def a_witness_and_a_replica(operator, nodes, tally):
    """The operator's machine becomes the replica, and keeps its own rqctl."""
    init_with("0.5", operator)
    nodes[0].sh(HOME + "/setup uninstall")
    operator.sh("cd; echo 'witness = true' >>cluster/n3/rq.conf; rqctl node add --replica r1=10.0.0.4")
    said = operator.sh("cd; rqctl install --replace --yes && rqsql 'CREATE TABLE t(id INTEGER PRIMARY KEY)'", timeout=300)
    tally.check("/usr/local/bin/rqctl was installed by other means, and stays" in said, said)
    order = upgrade_under_load(operator, [*nodes[:2], operator], "third", tally)
    tally.check(order[:2] == ["r1", "n3"] and all(has(node, "third") for node in (*nodes, operator)), f"upgraded: {order}")


def test(tree, work, program, tally):
    write_variants(program)
    with network(tree, work, program) as (operator, nodes):
        give_rqctl(operator)
        for node in nodes:
            node.boot()
        operator.sh("cd; " + INIT)
        a_failed_check_changes_nothing(operator, nodes, tally)
        an_interrupted_installation_continues(operator, nodes, tally)
        the_nodes_are_complete(nodes, tally)
        the_proxy_runs(operator, nodes[0], tally)
        an_upgrade_fails_no_request(operator, nodes, tally)
        an_upgrade_is_refused(operator, nodes, tally)
        a_bad_version_reaches_one_node(operator, nodes, tally)
        uninstalling_keeps_the_data(operator, nodes[0], tally)
        an_old_directory_is_installed(operator, nodes, tally)
        a_witness_and_a_replica(operator, nodes, tally)
