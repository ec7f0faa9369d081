"""rqctl init --backup for a running cluster on three machines: what install checks, copies, restarts and keeps."""

import json
import shlex

from copied_install import INIT, give_rqctl, pids
from disaster import network
from secure_install import refuses

NODE_DIR = "/etc/rq/credentials/backup"
DIRECTORY = "/srv/backups/100% of $it's"


def edit(operator, **changes):
    plan = json.loads(operator.sh("cd; cat cluster/backup.json")) | changes
    operator.write_file(operator.sh("cd; pwd") + "/cluster/backup.json", json.dumps({key: value for key, value in plan.items() if value is not None}))


def the_directory_must_be_shared(operator, nodes, tally):
    before = pids(nodes)
    operator.sh("cd; rqctl init --backup /srv/local")
    refuses(operator, tally, "rqctl install", "n2 (10.0.0.2): the machines do not share")
    operator.sh(f"cd; rm cluster/backup.json; rqctl init --backup {shlex.quote(DIRECTORY)}; chmod 755 /srv/backups")
    uid = nodes[2].sh("id -u rq-backup")
    nodes[2].sh("usermod -u 777 rq-backup")
    refuses(operator, tally, "rqctl install", "n3 (10.0.0.3)", "the same UID")
    nodes[2].sh(f"usermod -u {uid} rq-backup")
    tally.check(pids(nodes) == before and not any(node.ok("grep auto-backup /etc/rq/rq.conf") for node in nodes), "a refusal has changed a node")


def backups_begin(operator, nodes, tally):
    said = operator.sh("cd; rqctl install", timeout=300)
    tally.check(said.count("Restarting") == 3 and "first backup" in said, said)
    files = operator.sh(f"ls -A {shlex.quote(DIRECTORY)}")
    tally.check("db.sqlite.gz" in files and ".probe" not in files, f"the directory has {files}")
    before = pids(nodes)
    said = operator.sh("cd; rqctl install")
    tally.check("backup" not in said and pids(nodes) == before, f"a repetition: {said}")


def keys_travel_and_old_ones_stay(operator, nodes, tally):
    before, keys = pids(nodes), []
    edit(operator, encryption_key_file="/srv/my key")
    for _ in range(2):
        keys.append(operator.sh("head -c 32 /dev/urandom | base64 | tee '/srv/my key'"))
        said = operator.sh("cd; rqctl install", timeout=300)
        tally.check(said.count("Giving") == 3 and "first backup" in said, said)
    for node in nodes:
        tally.check(node.sh(f"cat {NODE_DIR}.before-*/'my key' '{NODE_DIR}/my key'").split() == keys, f"the keys on {node.name}")
    tally.check(pids(nodes) == before, "a node has restarted for a new key")
    operator.sh("cd; rqctl backups restore shop --as copy && rqsql --database copy 'SELECT x FROM t' | grep 42", timeout=300)


def nothing_is_overwritten_by_mistake(operator, nodes, tally):
    edit(operator, continous=True)
    refuses(operator, tally, "rqctl install", "continous", "n1 (10.0.0.1): rq-backup rejects")
    tally.check(not nodes[0].ok(f"grep continous {NODE_DIR}/backup.json"), "a rejected file was installed")
    edit(operator, continous=None, interval="12h")
    nodes[1].sh(f"sed -i s/30d/90d/ {NODE_DIR}/backup.json")
    refuses(operator, tally, "rqctl install", "n2 (10.0.0.2): its backup settings were made or edited on the machine")
    tally.check(not any(node.ok(f"grep 12h {NODE_DIR}/backup.json") for node in nodes), "a refusal has changed a machine")
    nodes[1].sh("sed -i /^auto-backup/d /etc/rq/rq.conf")
    operator.sh("cd; rqctl install", timeout=300)
    tally.check(all(node.ok(f"cmp {NODE_DIR}/backup.json /run/rq/credentials/backup/backup.json && grep 12h {NODE_DIR}/backup.json")
                    for node in nodes), "the machines lack the edit")


def new_members(operator, tally):
    operator.sh("cd; rqctl node add --replica n4=10.0.0.4 && rqctl install", timeout=300)
    tally.check(not operator.ok(f"test -e {NODE_DIR}/backup.json"), "a replica has the backup settings")
    operator.sh("cd; rqctl node remove n4 --yes && rqctl node add n5=10.0.0.4")
    said = operator.sh("cd; rqctl install n5 --replace --yes", timeout=300)
    tally.check(said.count("Giving") == 1 and operator.wait("cd; rqctl status"), f"a new voter: {said}")


def test(tree, work, program, tally):
    with network(tree, work, program) as (operator, nodes):
        give_rqctl(operator)
        for node in nodes:
            node.boot()
        operator.sh(f"cd; {INIT} && rqctl install && rqctl database create shop", timeout=300)
        operator.sh("cd; rqsql --database shop 'CREATE TABLE t(x)' 'INSERT INTO t VALUES(42)'")
        the_directory_must_be_shared(operator, nodes, tally)
        backups_begin(operator, nodes, tally)
        keys_travel_and_old_ones_stay(operator, nodes, tally)
        nothing_is_overwritten_by_mistake(operator, nodes, tally)
        new_members(operator, tally)
