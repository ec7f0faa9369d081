"""The guide's commands, word for word, for three machines that have no rq and share a backup directory."""

import re

from copied_install import has
from disaster import THREE_NODES, network, types, wait_for_cluster
from handbook import block, count

APPLICATION = "docs/guide/3-application.md"
BACKUPS = "docs/guide/4-backups.md"
STEPS = ((THREE_NODES[0], "2. Create a secure cluster", "rqd links"), (*THREE_NODES, "rqctl init"),
         (APPLICATION, "Create a database and a token", "--save-token"), (APPLICATION, "Run an application", "shop.py"),
         (APPLICATION, "Test failover", "--leader"), (BACKUPS, "Test a restore", "backups restore"))


def follow(operator, tally):
    """The first step puts the programs on the PATH, and is not one of the ten commands."""
    blocks = [block(*step) for step in STEPS]
    tally.check(count("".join(blocks[1:])) <= 10, f"the guide has {count(''.join(blocks[1:]))} commands")
    for commands in blocks:
        said = types(operator, commands)
        shown = re.findall(r"^# (.*)", commands, re.M)
        tally.check(all(line in said for line in shown), f"the guide shows {shown}, but the commands print: {said}")


def test(tree, work, program, tally):
    with network(tree, work, program) as (operator, nodes):
        for machine in (operator, *nodes):
            machine.boot()
        operator.sh("umount /srv/backups; mkdir /opt/rq; cp /packages/rqd /opt/rq; ln -s /opt/rq/rqd ~/rqd")
        follow(operator, tally)
        wait_for_cluster(operator)
        said = operator.sh("cd; rqsql --database shop-copy --mode list --noheader 'SELECT item FROM orders'")
        tally.check(said.split() == ["tea", "cups", "sugar"], f"the restored database has: {said}")
        tally.check(all(has(node, "rqd") for node in nodes), "a node does not run the one file")
        tally.check("401" in operator.sh("cd; rqsql http://localhost:4000/databases/shop/ 'SELECT 1'", check=False), "the proxy needs no token")
        said = types(operator, "rqctl backups now; rqctl backups; rqctl backups verify; rqctl stop")
        tally.check("Verification passed" in said and not operator.ok("pgrep rq-proxy"), said)
