#!/usr/bin/env python3
"""Types docs/k3s.md on three machines under a real systemd, with the packages. Needs root.

With --k3s it runs that program on both servers, without agents, and pulls the plug of one server after the other.
"""

import argparse
import glob
import os
import shutil
import subprocess
import sys
import tempfile
import time

from kine_programs import MODULE, ROOT, go_missing

sys.path.insert(0, os.path.join(ROOT, "tests", "systemd"))
import handbook
import units
from machines import Failure, Machine, run
from rqnode import Tally, exit_on_sigterm

NETWORK = os.path.join(ROOT, "tests", "systemd", "network.sh")
KUBECTL = "/packages/kubectl --request-timeout 20s "
SWAPPED = ("10.0.0.1:4001,https://10.0.0.2", "10.0.0.2:4001,https://10.0.0.1")


def typed(machine, word, *changes, section="Setup"):
    return machine.sh("set -e; cd\n" + handbook.put(handbook.block("docs/k3s.md", section, word), *changes), timeout=600)


def set_up(machines, tally):
    servers = machines[:2]
    for machine in machines:
        machine.boot()
        machine.sh("dpkg -i /packages/rq-server_*.deb" + " /packages/rq-kine_*.deb" * (machine in servers), timeout=600)
    tally.check(servers[0].show("rq-kine", "ActiveState") == "inactive", "the package starts nothing")
    typed(servers[0], "rqctl init", ("rqctl install\n", ""))
    for machine in reversed(machines):  # they have no sshd, so this is the guide's installation without SSH
        run("cp", "-rL", os.path.join(servers[0].root, "root", "cluster", machine.name), os.path.join(machine.root, "root", "node"))
        machine.sh("sh ~/node/install.sh", timeout=600)
    tally.check(servers[0].wait("cd; rqctl access enable", 120), "access control is enabled")
    typed(servers[0], "role create")
    for machine in servers:
        run("cp", "-a", os.path.join(servers[0].root, "root", "k3s"), os.path.join(machine.root, "root", "rq"))
    for machine in servers:
        typed(machine, "rq-kine.conf", *[SWAPPED] * (machine is servers[1]))
        typed(machine, "config.yaml")
        tally.check(machine.show("rq-kine", "ActiveState") == "active", "rq-kine runs: " + machine.journal("-u rq-kine"))
        tally.check(not machine.ok("setpriv --reuid 65534 --regid 65534 --clear-groups cat /etc/rq-kine/k3s.secret"), "others can't read the password")
    status = typed(servers[0], " status")
    tally.check("witness" in status, "rqctl status: " + status)


def etcdctl(words):
    return "ETCDCTL_API=3 /packages/etcdctl --endpoints https://127.0.0.1:2379 --cacert /var/lib/rq-kine/cert.pem --command-timeout 60s " + words


def etcd_answers(servers, tally):
    key = "--cert /var/lib/rq-kine/cert.pem --key /var/lib/rq-kine/key.pem "
    servers[0].sh(etcdctl(key + "put /tried yes"))
    tally.check(servers[1].sh(etcdctl(key + "get --print-value-only /tried")) == "yes", "the other server reads it")
    tally.check(not servers[0].ok(etcdctl("--command-timeout 2s get /tried")), "nobody reads without the key")
    servers[1].sh("systemctl kill -s KILL rq-kine")
    tally.check(servers[1].wait(etcdctl(key + "get /tried | grep -q yes")), "rq-kine comes back")


def start_k3s(machine):
    machine.sh("ip route replace default dev host0; systemd-run -u k3s -p Restart=always -E PATH=$PATH:/packages /packages/k3s server --disable-agent"
               " --node-ip %s --advertise-address %s --egress-selector-mode disabled --disable traefik,metrics-server,servicelb" % (machine.ip, machine.ip))
    if not machine.wait(KUBECTL + "get --raw /readyz", 600):
        raise Failure("k3s isn't ready: " + machine.journal("-u k3s -n 40"))


def k3s_outlives_a_server(servers, tally):
    for machine in servers:
        start_k3s(machine)
    print("   " + servers[0].sh("/packages/k3s --version | head -n 1"), flush=True)
    for dying, living in (servers, servers[::-1]):
        dying.sh(KUBECTL + "create secret generic of-%s --from-literal a=b" % dying.name)
        with dying.frozen():    # as without power: it closes no connection
            begin = time.monotonic()
            living.sh(KUBECTL + "create deployment after-%s --image web --replicas 3" % dying.name)
            wrote = time.monotonic()
            tally.check(living.ok(KUBECTL + "get secret of-" + dying.name), "the last write of the dead server is there")
            tally.check(living.wait("test $(%s get pods -l app=after-%s -o name | wc -l) = 3" % (KUBECTL, dying.name), 300), "the controllers go on")
        print("   without %s: a write after %.1f s, its pods after %.0f s" % (dying.name, wrote - begin, time.monotonic() - begin), flush=True)
        tally.check(living.show("k3s", "NRestarts") == "0", "the other k3s has kept running: " + living.journal("-u k3s -n 20"))
        dying.kill()
        dying.boot()
        dying.sh("dpkg -i /packages/rq-server_*.deb /packages/rq-kine_*.deb && systemctl start rq.target rq-kine", timeout=600)   # /usr isn't kept
        start_k3s(dying)
        tally.check(dying.ok(KUBECTL + "get deployment after-" + dying.name), "the server is back, and has what it missed")
    for machine in servers:
        machine.sh("systemctl stop k3s")


def upgrade_and_removal(machine, tally):
    before = machine.show("rq-kine", "MainPID")
    machine.sh("dpkg -i /packages/rq-kine_*.deb")
    tally.check(machine.wait("systemctl is-active rq-kine && test $(systemctl show -P MainPID rq-kine) != " + before), "an upgrade restarts it")
    machine.sh("dpkg --purge rq-kine")
    tally.check(not machine.ok("pgrep -x rq-kine || test -e /var/lib/rq-kine"), "a purge ends it, and deletes its key")
    machine.sh("rpm -i --nodeps --force-debian --replacefiles /packages/rq-kine-*.rpm")
    typed(machine, "rq-kine.conf")
    tally.check(machine.show("rq-kine", "ActiveState") == "active", "it runs from the rpm")
    machine.sh("rpm -e rq-kine")
    tally.check(not machine.ok("pgrep -x rq-kine"), "removing the rpm ends it")


def test(args, work, tally):
    packages = os.path.join(work, "packages")
    run(os.path.join(MODULE, "build-package"), packages, timeout=3600)
    if args.rq_server:
        shutil.copy(args.rq_server, packages)
    else:
        units.build(packages, os.path.join(ROOT, "build-package"))
    shutil.copy(shutil.which("etcdctl"), packages)
    if args.k3s:
        shutil.copy(args.k3s, os.path.join(packages, "k3s"))
        os.symlink("k3s", os.path.join(packages, "kubectl"))
        for plugin in glob.glob(os.path.join(os.path.dirname(args.k3s), "host-local")):
            shutil.copy(plugin, packages)
    tree, prefix, machines = units.prepare_tree(args, packages, more=["openssl"]), "rqk%d" % os.getpid(), []
    try:
        run(NETWORK, "up", prefix, "3", "10.0.0")
        for i, name in enumerate(("s1", "s2", "w"), 1):
            kept = [(os.path.join(work, name + folder.replace("/", "-")), folder, True) for folder in ("/etc", "/var", "/root")]
            for copy, folder, _ in kept:
                run("cp", "-a", tree + folder, copy)
            machines.append(Machine(name, tree, work, "/run/netns/%s-n%d" % (prefix, i), "10.0.0.%d" % i, [*kept, (packages, "/packages", False)]))
        set_up(machines, tally)
        etcd_answers(machines[:2], tally)
        if args.k3s:
            k3s_outlives_a_server(machines[:2], tally)
        upgrade_and_removal(machines[0], tally)
    except Failure:
        for machine in machines:
            print("--- %s\n%s" % (machine.name, machine.journal("-n 25") if machine.booted else ""))
        raise
    finally:
        for machine in machines:
            machine.kill()
        run(NETWORK, "down", prefix, "3", check=False)


def main():
    parser = argparse.ArgumentParser(description=__doc__.splitlines()[0])
    parser.add_argument("--rq-server", help="the deb (default: it is built)")
    parser.add_argument("--k3s", help="the program. One that was built by go build needs CNI's host-local beside it")
    parser.add_argument("--trees", default=os.path.join(ROOT, "build-trees"), help="where Debian trees are kept between runs")
    args, tally = parser.parse_args(), Tally()
    exit_on_sigterm()
    reason = units.forbidden() or go_missing() or (not shutil.which("etcdctl") and "no etcdctl (Debian's etcd-client)")
    if reason:
        print("SKIP the package rq-kine: " + reason)
        return tally.finish(skipped=1)
    with tempfile.TemporaryDirectory(prefix="rq-kine-") as work:
        try:
            test(args, work, tally)
        except (Failure, subprocess.TimeoutExpired) as e:
            tally.check(False, str(e))
    return tally.finish()


if __name__ == "__main__":
    sys.exit(main())
