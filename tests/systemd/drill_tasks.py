"""The tasks of the drill. Each types the handbook's commands, and says in its first line what its row is called."""

import json
import os
import shutil
import time

from handbook import block, put
from machines import HERE, Failure, run

STOP = "systemctl stop rq.target rq-gateway rq-consensus rq-store"
HOME = "/srv/operator/"   # where commands are typed
PACKAGE = block("docs/install.md", "Packages", "apt install").split()[2]


# --- one machine -----------------------------------------------------------------

def first_node(d):
    """Install a node, give it a name, and let it serve other machines."""
    machine = d.machine(1)
    install_on(d, machine, "new")
    d.types(machine, block("docs/operations.md", "One node", "node-id = db1"))
    d.types(machine, block("docs/operations.md", "One node", "http-addr = 10.0.0.1:4001"))
    d.ready(machine)
    d.machines.append(machine)
    status, body = machine.execute("CREATE TABLE t(id INTEGER PRIMARY KEY)")
    if status != 200 or "error" in body:
        raise Failure("the first table: %d %s" % (status, body))
    d.load.add(machine)


def second_node(d):
    """Run a second node on the same machine."""
    machine = d.machines[0]
    d.types(machine, block("docs/operations.md", "One node", "two.conf"))
    d.types(machine, "curl -fsS --retry 60 --retry-delay 1 --retry-all-errors --unix-socket /run/rq-two/http.sock http://rq/readyz")
    text = machine.sh("rqd doctor --quick -config /etc/rq/two.conf -run-dir /run/rq-two /var/lib/rq-two", check=False)
    if "this node is ready" not in text or "CRITICAL" in text:
        raise Failure("rqd doctor of the second node: %s" % text)


# --- members ---------------------------------------------------------------------

def install_on(d, machine, version):
    d.types(machine, put(block("docs/install.md", "Packages", "apt install"), (PACKAGE, d.package(version))))


def form(d, version):
    for number in (1, 2, 3):
        machine = d.machine(number)
        install_on(d, machine, version)
        d.machines.append(machine)
    for number, machine in enumerate(d.machines, 1):
        d.types(machine, put(block("docs/members.md", "Three nodes", "bootstrap-expect = 3"), ("id=n1 ip=10.0.0.1", "id=n%d ip=10.0.0.%d" % (number, number))))
    for machine in d.machines:
        d.ready(machine)
    status, body = d.machines[0].execute("CREATE TABLE t(id INTEGER PRIMARY KEY)")
    if status != 200 or "error" in body:
        raise Failure("the first table: %d %s" % (status, body))
    for machine in d.machines:
        d.load.add(machine)


def cluster(d):
    """Install three machines, and make a cluster."""
    form(d, "new")


def older_cluster(d):
    """Install three machines with the version before, and make a cluster."""
    form(d, "old")


def upgrade(d):
    """Upgrade."""
    for machine in d.machines:
        d.types(machine, put(block("docs/upgrading.md", "Rolling upgrade", "apt install"), (PACKAGE, d.package("new"))))


def services_restarted(d):
    """Restart the services, node by node."""
    for machine in d.machines:
        d.types(machine, "systemctl restart rq.target")
        d.ready(machine)


def machines_restarted(d):
    """Restart the machines, one by one."""
    for machine in d.machines:
        with d.away(machine):
            d.typed += 1 # reboot
            machine.stop()
            machine.boot()
            d.ready(machine)


def power_lost(d):
    """The leader's machine loses its power, and comes back."""
    leader = next(m for m in d.machines if m.show("rq-consensus", "StatusText").startswith("leader of"))
    with d.away(leader):
        leader.kill()
        other = next(m for m in d.machines if m is not leader)
        d.sees(other, None, leader.name)
        leader.boot()
        d.ready(leader)


def member_added(d):
    """Add a member."""
    machine = d.machine(4)
    install_on(d, machine, "new")
    d.types(machine, put(block("docs/members.md", "Three nodes", "bootstrap-expect = 3"), ("id=n1 ip=10.0.0.1", "id=n4 ip=10.0.0.4"), ("bootstrap-expect = 3\n", "")))
    d.ready(machine)
    d.machines.append(machine)
    d.load.add(machine)


def member_removed(d):
    """Remove a member."""
    machine = d.machines.pop()
    with d.away(machine):
        d.types(d.machines[0], block("docs/members.md", "Removing a node", "node remove"))
        d.types(machine, block("docs/members.md", "Removing a node", "systemctl disable"))
    d.load.away.add(machine)


def rebuilt(d):
    """Copy a node anew from the others."""
    machine = d.machines[1]
    with d.away(machine):
        text = d.types(machine, put(block("docs/members.md", "Rebuild a damaged node", "node rebuild"), ("rqctl", "rqctl --yes")))
        if "Start the node" in text or "The node has started" not in text:
            raise Failure("rqctl node rebuild says: %s" % text)
        d.ready(machine)


def replaced(d):
    """A machine dies, another one takes its name, and the first one comes back."""
    old = d.machines.pop()
    d.load.away.add(old)
    old.kill()
    new = d.machine(5)
    install_on(d, new, "new")
    d.types(new, put(block("docs/members.md", "Three nodes", "bootstrap-expect = 3"), ("id=n1 ip=10.0.0.1", "id=n3 ip=10.0.0.5"), ("bootstrap-expect = 3\n", "")))
    d.ready(new)
    d.machines.append(new)
    d.load.add(new)
    d.well()
    old.boot()
    if not old.wait("rqctl --socket /run/rq/http.sock status 2>&1 | grep -q 'If another machine now has its node ID, disable this one'"):
        raise Failure("the old machine isn't told to stay off: %s" % d.status(old))
    d.types(old, "systemctl disable --now rq.target")


def moved(d):
    """Move a node to another address."""
    machine = d.machines[0]
    with d.away(machine):
        run("ip", "-n", "%s-n1" % d.prefix, "addr", "add", "10.0.9.1/16", "dev", "host0")
        d.types(machine, block("docs/members.md", "Changing a node's address", "sed -i"))
        machine.ip = "10.0.9.1"
        d.ready(machine)
    for other in d.machines[1:]:
        d.types(other, "sed -i 's/10.0.0.1:4002/10.0.9.1:4002/' /etc/rq/rq.conf")
        d.types(other, "systemctl restart rq.target")
        d.ready(other)


def all_off(d):
    """All machines lose their power at once, and come back."""
    with d.away(*d.machines):
        for machine in d.machines:
            machine.kill()
        for machine in d.machines:
            machine.boot()
        for machine in d.machines:
            d.ready(machine)


def package_removed(d):
    """Remove the package from a node, and install it again."""
    machine = d.machines[2]
    with d.away(machine):
        d.types(machine, "apt-get -y remove rq-server")
        install_on(d, machine, "new")
        d.ready(machine)


# --- certificates and backups ------------------------------------------------------

def scp(d, source, target, names):
    d.typed += 1
    for name in names:
        shutil.copy(source.root + HOME + name, target.root + HOME + name)


def encrypted(d):
    """Encrypt the traffic between nodes, while clients work."""
    first = d.machines[0]
    d.types(first, block("docs/security.md", "Certificates", "rq nodes CA"))
    for number, machine in enumerate(d.machines, 1):
        if machine is not first:
            scp(d, first, machine, ("ca.pem", "n%d.pem" % number, "n%d-key.pem" % number))
        d.types(machine, put(block("docs/security.md", "Enable node TLS", "install -m 0600"), ("n1", "n%d" % number),
                             ("node-verify-client = true\n", "node-verify-client = true\nnode-tls-transition = true\n")))
        d.types(machine, "systemctl restart rq.target")
        d.ready(machine)
    for machine in d.machines:
        d.types(machine, "sed -i /node-tls-transition/d /etc/rq/rq.conf")
        d.types(machine, "systemctl restart rq.target")
        d.ready(machine)


def expiry(machine):
    return json.loads(machine.client().request("GET", "/status?key=store.raft.tls.valid_from_s").body)


def certificates(d):
    """Replace the certificates between nodes."""
    first = d.machines[0]
    before = [expiry(m) for m in d.machines]
    time.sleep(1.1) # the new ones are told by their dates, which have seconds
    d.types(first, "for" + block("docs/security.md", "Certificates", "rq nodes CA").split("\nfor", 1)[1])
    for number, machine in enumerate(d.machines, 1):
        if machine is not first:
            scp(d, first, machine, ("n%d.pem" % number, "n%d-key.pem" % number))
        d.types(machine, put(block("docs/security.md", "Other certificates", "node.pem.new"), ("n1", "n%d" % number)))
    deadline = time.monotonic() + 60
    while any(expiry(m) == b for m, b in zip(d.machines, before)):
        if time.monotonic() > deadline:
            raise Failure("the new certificates aren't used")
        time.sleep(0.2)


def backups(d):
    """Make automatic backups, of each write, too."""
    for machine in d.machines:
        d.types(machine, put(block("docs/members.md", "Backups", "install -d"), ('"interval": "24h"', '"interval": "5s"')))
        d.ready(machine)
    d.types(d.machines[0], "rqd backup-now -run-dir /run/rq /var/lib/rq")


def leader_of(d):
    return next(m for m in d.machines if m.show("rq-consensus", "StatusText").startswith("leader of"))


def moment(d):
    """Restore the state of a moment, on a machine beside the cluster."""
    leader = leader_of(d)
    time.sleep(3)
    before = d.load.acknowledged()
    time.sleep(1.1)
    at = leader.sh("date -u +%Y-%m-%dT%H:%M:%SZ")
    time.sleep(1.1)
    later = d.load.next_id + 20
    time.sleep(5)
    d.types(leader, put(block("docs/backup.md", "Point-in-time recovery", "--to-time").splitlines()[0],
                        ("backup.json", "/etc/rq/credentials/backup/backup.json"), ("2026-12-21T16:05:02Z", at)))
    leader.sh("cd " + HOME + "; rqd -node-id restored -http-addr localhost:5001 -raft-addr localhost:5002 new-data >restored.log 2>&1 & echo $! >restored.pid")
    text = leader.sh("curl -sf --retry 60 --retry-delay 1 --retry-all-errors localhost:5001/readyz >/dev/null; curl -s 'localhost:5001/db/query?q=SELECT%20id%20FROM%20t'; "
                     "kill $(cat " + HOME + "restored.pid)")
    there = {row[0] for row in json.loads(text)["results"][0]["values"]}
    if before - there or max(there) >= later:
        raise Failure("the state of %s lacks %s, and has %d rows of later" % (at, sorted(before - there)[:5], sum(i >= later for i in there)))


# --- faults ------------------------------------------------------------------------

def typo(d):
    """A wrong line in rq.conf, corrected 5 s later."""
    machine = d.machines[1]
    with d.away(machine):
        d.types(machine, "echo 'raft-adr = 10.0.0.2:4002' >>/etc/rq/rq.conf")
        d.sees(d.machines[0], None, "n2: the next start will fail")
        machine.sh("systemctl restart rq.target", check=False)
        time.sleep(5)
        d.types(machine, "sed -i '$d' /etc/rq/rq.conf")
        d.types(machine, "systemctl start rq.target")
        d.ready(machine)
        machine.wait_ready()


def stray_files(d):
    """Root leaves a file among the data, and removes a socket."""
    machine = d.machines[1]
    machine.sh("touch /var/lib/rq/store/db.sqlite-copy")
    d.sees(d.machines[0], "folder_unusable", "n2: /var/lib/rq/store/db.sqlite-copy has a different owner", of=machine)
    checks = json.loads(machine.sh("rqd doctor --quick --json", check=False))["checks"]
    d.types(machine, next(c["remedy"] for c in checks if c["remedy"].startswith("chown")))
    d.well()
    machine.sh("rm /run/rq/http.sock")
    d.sees(d.machines[0], "socket_missing", "n2: a socket was deleted", of=machine)
    alarms = json.loads(machine.client().request("GET", "/status?key=alarms").body)
    with d.away(machine):
        d.types(machine, next(a["remedy"] for a in alarms if a["name"] == "socket_missing").split(": ")[-1])
        d.ready(machine)


def clock(d):
    """A clock that is 15 minutes ahead."""
    machine = d.machines[1]
    library = machine.tree + "/usr/lib/clock_ahead.so"
    run("gcc", "-shared", "-fPIC", "-o", library, os.path.join(HERE, "../system/replication/clock_ahead.c"))
    with d.away(machine):
        machine.sh("""for s in rq-store rq-consensus rq-gateway; do
            mkdir -p /run/systemd/system/$s.service.d
            printf '[Service]\\nEnvironment=LD_PRELOAD=/usr/lib/clock_ahead.so CLOCK_AHEAD=900\\n' >/run/systemd/system/$s.service.d/clock.conf
            done; systemctl daemon-reload; systemctl restart rq.target""")
        d.ready(machine)
    d.sees(d.machines[0], "clock_off", "n2: the clock is 15m", of=machine)
    machine.sh("rm /run/systemd/system/rq-*.service.d/clock.conf; systemctl daemon-reload") # timedatectl set-ntp true
    d.types(machine, "systemctl restart rq.target")
    d.ready(machine)


def copies(d):
    """Copies of all machines are started beside them, and become a staging cluster."""
    made = []
    for number, machine in enumerate(d.machines, 6):
        disk = os.path.join(d.work, "copy%d" % number)
        run("cp", "-a", machine.tree, disk)
        run("rm", "-r", disk + "/var/lib/rq")
        with machine.frozen():
            run("cp", "-a", machine.tree + "/var/lib/rq", disk + "/var/lib/")
        for path in ("etc/rq/rq.conf", "etc/systemd/system/rq-gateway.socket.d/address.conf"):
            run("sed", "-i", "; ".join("s/10\\.0\\.0\\.%d:/10.0.0.%d:/g" % (i, i + 5) for i in (1, 2, 3)), os.path.join(disk, path))
        made.append(d.machine(number, disk))
    for machine in made:
        if not machine.wait("rqctl --socket /run/rq/http.sock status 2>&1 | grep -q 'copy of'"):
            raise Failure("a copy doesn't say what it is: %s" % d.status(machine))
    peers = json.dumps([{"id": "n%d" % i, "address": "10.0.0.%d:4002" % (i + 5)} for i in (1, 2, 3)])
    for machine in reversed(made): # the one that was copied last has most of the log
        d.types(machine, "echo '%s' >peers.json" % peers)
        d.types(machine, block("docs/members.md", "Recovering from quorum loss", "install -o rq-consensus"))
    for machine in made:
        d.ready(machine)
    made[0].execute("DELETE FROM t")
    for machine in made:
        machine.kill()


def majority_lost(d):
    """Two of three machines are lost for good, and come back all the same."""
    last, lost = d.machines[0], d.machines[1:]
    with d.away(*d.machines):
        time.sleep(1) # what only the lost ones had is lost with them
        known = d.load.acknowledged()
        time.sleep(2)
        for machine in lost:
            machine.kill()
        d.sees(last, "no_leader", "there is no leader")
        d.types(last, STOP)
        d.types(last, "rqd recover /var/lib/rq")
        d.types(last, block("docs/members.md", "Recovering from quorum loss", "recover --yes /var/lib/rq\n"))
        d.types(last, "systemctl start rq.target")
        d.ready(last)
        missing = d.load.lost(last, known)
        if missing:
            raise Failure("the recovered node lacks %s" % missing[:10])
        d.load.written &= known
    d.load.away.update(lost)
    for machine in lost:
        machine.boot()
    for machine in lost:
        if not machine.wait("rqctl --socket /run/rq/http.sock status 2>&1 | grep -q 'recovered without this node'"):
            raise Failure("%s doesn't say that it was left behind: %s" % (machine.name, d.status(machine)))
        d.types(machine, block("docs/members.md", "Recovering from quorum loss", "recover --rejoin"))
        d.ready(machine)
    d.load.away.difference_update(lost)


# --- disks -------------------------------------------------------------------------

# A container has no disks: a file system in memory is one. Its folders are layers of what is mounted, which fails without them.
DISK = "mkdir -p /disk; mount -t tmpfs -o size=1g tmpfs /disk; mkdir /disk/rq /disk/lower /disk/work"


def own_disk(d):
    """Give the data a disk of its own."""
    machine = d.machines[2]
    machine.sh(DISK)
    text = block("docs/operations.md", "A separate data disk", "/dev/sdb1")
    with d.away(machine):
        d.types(machine, put(text, ("mount /dev/sdb1 /mnt", "mount --bind /disk/rq /mnt"),
                             ("UUID=$(blkid -s UUID -o value /dev/sdb1) /var/lib/rq ext4 nofail 0 2",
                              "overlay /var/lib/rq overlay lowerdir=/disk/lower,upperdir=/disk/rq,workdir=/disk/work,nofail 0 0")))
        d.ready(machine)


def disk_full(d):
    """A disk is full, and somebody makes room."""
    machine = d.machines[2]
    with d.away(machine):
        machine.sh("cat /dev/zero >/disk/filler 2>/dev/null", check=False)
        d.sees(d.machines[0], None, ("n3: the log disk", "n3: the database disk"))
        d.types(machine, "rm /disk/filler")
        d.ready(machine)
        d.well()


def starts_fail(d):
    """A service fails at each start, as with a dead disk, until somebody mends that."""
    machine, drop_in = d.machines[2], "/run/systemd/system/rq-store.service.d/fails.conf"
    with d.away(machine):
        machine.sh("mkdir -p %s; printf '[Service]\\nExecStart=\\nExecStart=/bin/false\\n' >%s; systemctl daemon-reload" % (os.path.dirname(drop_in), drop_in))
        machine.sh("systemctl restart --no-block rq-store")
        d.sees(d.machines[0], "service_down", "n3: rq-store is not responding", of=machine)
        begin, before = time.monotonic(), int(machine.show("rq-store", "NRestarts"))
        time.sleep(30)
        starts, seconds = int(machine.show("rq-store", "NRestarts")) - before, time.monotonic() - begin
        if not 0 < starts < seconds / 2:
            raise Failure("%d starts in %.0f s" % (starts, seconds))
        d.types(machine, "rm %s; systemctl daemon-reload" % drop_in)
        d.ready(machine)


def disk_lost(d):
    """A data disk is gone at boot, and a new one takes its place."""
    machine = d.machines[2]
    with d.away(machine):
        machine.stop()
        machine.boot()
        d.sees(d.machines[0], None, "n3") # only who leads has the metric
        text = machine.sh("rqd doctor --quick", check=False)
        if not text.startswith("rq CRITICAL - running: the node is waiting for its disk"):
            raise Failure("rqd doctor of a missing disk: %s" % text)
        machine.sh(DISK)
        d.types(machine, "mount /var/lib/rq")
        d.types(machine, put(block("docs/members.md", "Three nodes", "bootstrap-expect = 3"), ("id=n1 ip=10.0.0.1", "id=n3 ip=10.0.0.3"),
                             ("bootstrap-expect = 3\n", ""), (",10.0.0.3:4002", "")))
        d.ready(machine)


CHAPTERS = {
    "one": (first_node, second_node),
    "members": (older_cluster, upgrade, services_restarted, machines_restarted, power_lost, member_added, member_removed, package_removed, all_off, moved),
    "replacing": (cluster, rebuilt, replaced),
    "keys": (cluster, encrypted, certificates, backups, moment),
    "faults": (cluster, typo, stray_files, clock, copies, majority_lost),
    "disks": (cluster, own_disk, disk_full, starts_fail, disk_lost),
}
