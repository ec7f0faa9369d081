"""Follows the guide word for word, east of UTC: one node with three databases moves to three nodes, all machines are
lost, and every database returns as it was just before a wrong DELETE.

Only the package's path, the time and the cluster ID are replaced, the last two by what earlier commands printed.
"""

import contextlib
import json
import os
import re
import shlex

from handbook import block, put
from machines import HERE, Failure, Machine, run

PACKAGES = ("curl", "openssh-client", "openssh-server", "tzdata", "sudo", "strace")
THREE_NODES = ("docs/guide/2-cluster.md", "On three machines")
MOVE = ("docs/members.md", "Move a single node's data")
RECOVERY = ("docs/backup.md", "Disaster recovery after losing all machines")
DATABASES = ("default", "shop", "blog")
LOCAL = "curl -fsS --unix-socket /run/rq/http.sock http://rq"
AS_ADMIN = 'password=$(cat /etc/rq/credentials/admin/admin.password 2>/dev/null); ' + LOCAL.replace("curl", "curl -u admin:$password")
MACHINES = 4


def make_image(tree, image):
    """A system in India's time zone, whose root can log in to its copies."""
    run("cp", "-a", tree, image)
    run("ln", "-sf", "/usr/share/zoneinfo/Asia/Kolkata", image + "/etc/localtime")
    run("chroot", image, "sh", "-ec", """mkdir -p ~root/.ssh; cd ~root/.ssh; ssh-keygen -q -t ed25519 -N '' -f id_ed25519
        cp id_ed25519.pub authorized_keys; echo "10.0.0.* $(cat /etc/ssh/ssh_host_ed25519_key.pub)" >known_hosts""")


def types(machine, text):
    """On a terminal, and answers the first question with yes."""
    return machine.sh(f"cd; echo y | script -qec {shlex.quote('set -e; ' + text)} /dev/null", timeout=300)


def wait(machine, command):
    if not machine.wait("cd; " + command):
        raise Failure(f"{machine.name}: {command}: {machine.sh('cd; ' + command, check=False)}")


def install(machine, package):
    """A boot discards everything that the machine had."""
    machine.boot()
    command = block("docs/install.md", "Packages", "apt install")
    types(machine, re.sub(r"\./rq-server_\S+\.deb", "/packages/" + os.path.basename(package), command))
    wait(machine, LOCAL + "/readyz")


def wait_for_cluster(operator):
    wait(operator, "rqctl status")


def write_everywhere(node, item):
    for name in DATABASES:
        node.sh(f"""rqsql --database {name} "CREATE TABLE IF NOT EXISTS orders(id INTEGER PRIMARY KEY, item);
                    INSERT INTO orders(item) VALUES('{item} in {name}')" """)


def state(node):
    listed = json.loads(node.sh(AS_ADMIN + "/databases"))["databases"]
    return {d["name"]: (node.sh(f"rqctl --database {d['name']} dump - orders"), d.get("size_limit"),
                        json.loads(node.sh(f"{AS_ADMIN}/databases/{d['name']}/db/foreign-keys"))["enforced"]) for d in listed}


def move_to_three_nodes(operator, nodes, tally):
    nodes[0].sh("rqctl foreign-keys on && rqctl database create shop --size-limit 2GiB && rqctl database create blog --no-foreign-keys")
    write_everywhere(nodes[0], "before the move")
    wanted = state(nodes[0])
    types(nodes[0], block(*THREE_NODES, "rqctl init").splitlines()[0])  # the new cluster's profile must not divert the backup
    types(operator, block(*MOVE, "backup --all"))
    nodes[0].sh("cd; rm -r cluster")
    types(operator, block(*THREE_NODES, "rqctl init").splitlines()[0])
    types(operator, block(*MOVE, "--replace"))
    types(operator, block(*MOVE, "--replace").splitlines()[0])  # it is safe to repeat
    wait_for_cluster(operator)
    for node in nodes:
        tally.check(tuple(wanted) == DATABASES and state(node) == wanted, f"after the move, {node.name} has {state(node)}, not {wanted}")


def delete_by_mistake(node, token):
    """Returns the local time that rqctl history shows for it, once it and some later writes are archived."""
    node.sh("sleep 1; rqsql --database shop 'DELETE FROM orders'")  # that time has whole seconds
    when = max(re.findall(r"\d{4}-\d\d-\d\d \d\d:\d\d:\d\d", node.sh("rqctl --database shop history")))
    write_everywhere(node, "after the mistake")
    node.sh(f"rqctl token revoke {token} && rqctl database create later")
    wait(node, block(*RECOVERY, "--list").splitlines()[0] + " | grep -q later")
    return when


def recover(operator, nodes, when, tally):
    types(operator, "rqctl install")
    wait_for_cluster(operator)
    wait(nodes[0], block(*RECOVERY, "--list").splitlines()[0] + " | grep -q empty")
    clusters = re.findall(r"Cluster (\w{8}).*?Databases: +([^\r\n]+)", types(nodes[0], block(*RECOVERY, "--list")), re.S)
    tally.check([names for _, names in clusters] == ["default, shop, blog, later", "default (empty)"], f"--list shows {clusters}")
    said = types(nodes[0], put(block(*RECOVERY, "--to-time"), ("3f2a9c1e", clusters[0][0]), ("2026-12-23 08:32:42", when)))
    tally.check("Databases: default, shop, blog" in said and "time zone" not in said, f"the restore says: {said}")
    said = types(nodes[0], block(*RECOVERY, "rqctl load"))
    shown = [line[2:].removesuffix(" y") for line in block(*RECOVERY, "rqctl load").splitlines() if line.startswith("# ")]
    tally.check(all(line in said for line in shown), f"the load says {said}, but the guide shows {shown}")


def follow_the_guide(operator, nodes, package, tally):
    for machine in (operator, *nodes):
        install(machine, package)
    tally.check(nodes[0].sh("date +%z") == "+0530", "the machines are not in UTC")
    move_to_three_nodes(operator, nodes, tally)
    operator.sh("""cd; set -e; umask 077; rqctl role create reader; rqctl grant reader select --database blog
        rqctl user create reader --role reader --no-password; for t in kept revoked; do rqctl token create reader --expires 1d >$t; done""")
    wait(nodes[1], block(*RECOVERY, "--list").splitlines()[0] + " | grep -q Continuous")
    types(nodes[1], "rqctl backups now")
    write_everywhere(nodes[1], "after the full backup")
    wanted = state(nodes[2])
    when = delete_by_mistake(nodes[2], operator.sh("cd; cat revoked"))
    for node in nodes:
        node.kill()
    for node in nodes:
        install(node, package)
    recover(operator, nodes, when, tally)
    for node in nodes:
        tally.check(state(node) == wanted, f"after the disaster, {node.name} has {state(node)}, not {wanted}")
    for token, database, text in (("kept", "blog", "before the move"), ("kept", "shop", "lacks"), ("revoked", "blog", "401")):
        said = operator.sh(f"cd; rqsql --token-file {token} --database {database} 'SELECT * FROM orders'", check=False)
        tally.check(text in said, f"after the disaster, the {token} token in {database} gets: {said}")


@contextlib.contextmanager
def network(tree, work, package):
    """Yields the operator's machine and those of three nodes, not yet booted. Each has the package's directory as /packages."""
    prefix, image, storage = f"rqg{os.getpid()}", os.path.join(work, "image"), os.path.join(work, "storage")
    make_image(tree, image)
    os.mkdir(storage)
    binds = ((os.path.dirname(package), "/packages", False), (storage, "/srv/backups", True))
    machines = [Machine(f"n{i}", image, work, f"/run/netns/{prefix}-n{i}", f"10.0.0.{i}", binds) for i in range(1, MACHINES + 1)]
    run(os.path.join(HERE, "network.sh"), "up", prefix, str(MACHINES), "10.0.0")
    try:
        yield machines[-1], machines[:-1]
    finally:
        for machine in machines:
            machine.kill()
        run(os.path.join(HERE, "network.sh"), "down", prefix, str(MACHINES), check=False)


def test(tree, work, package, tally):
    with network(tree, work, package) as (operator, nodes):
        follow_the_guide(operator, nodes, package, tally)
