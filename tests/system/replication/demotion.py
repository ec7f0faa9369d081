#!/usr/bin/env python3
"""Voters become read replicas, and voters again."""

import base64
import json
import os
import sys
import tempfile

sys.path.insert(0, os.path.join(os.path.dirname(os.path.abspath(__file__)), ".."))
import cases
import rqproxy
from cluster_nodes import ask, execute, led, query, wait_for
from replication.membership import FAST, LONG, Case, control, join_list, members, promote, wait_voters, write


def demote(node, name):
    response = ask(node, "POST", "/demote", {"id": name}, LONG)
    return response.status, response.body.decode().strip()


def demoted(node, name):
    """A leader refuses while a voter seems to be down, as one can on a busy machine."""
    wait_for("the demotion of " + name, LONG, lambda: demote(node, name) == (200, ""))


def refused(node, name, words, status=409):
    wait_for("a refusal with: " + words, LONG, lambda: (said := demote(node, name))[0] == status and words in said[1])


def voters(node):
    return set(members(node, nonvoters=False))


def down_to_one_voter_and_back(c):
    nodes = c.grown(3)
    first = led(nodes)
    ask(first, "PUT", "/databases/shop")
    demoted(first, first.node_id)
    last = led([n for n in nodes if n is not first])
    second = next(n for n in nodes if n not in (first, last))
    demoted(rqproxy.started(c, nodes), second.node_id)
    said = control(c, first, "node", "demote", second.node_id)
    c.check(said[0] == 0 and "is a read replica" in said[1], "a repeated demotion: %s" % (said,))
    c.check("tolerates no voter failure (voters: 1" in said[2], "no warning: %s" % (said,))
    refused(first, last.node_id, "only voter")
    refused(first, "nobody", "no node", 404)
    refused(last, "n" * 1000, "no such node", 404)
    c.check(promote(first, "nobody")[0] == 500, "the status of /promote has changed")
    write(first, "through a replica")
    for node in nodes:
        node.kill_tree()
    last.start()
    last.wait_ready(LONG)
    write(last, "alone")
    execute(last, "CREATE TABLE s AS SELECT 1", base="/databases/shop")
    for node in (first, second):
        node.start()
        node.wait_ready(LONG)
        c.check(query(node, "SELECT * FROM s", "linearizable", base="/databases/shop") == [(1,)], "a named database")
    c.check(voters(last) == {last.node_id}, "a restart has promoted a node")
    for node in (first, second):
        wait_for("a promotion", LONG, lambda n=node: promote(n, n.node_id)[0] == 200)
    wait_voters(nodes)
    last.kill_tree()
    write(led([first, second]), "after a failover")
    c.same_everywhere([first, second], ["through a replica", "alone", "after a failover"])


def a_voter_that_is_down(c):
    n1, n2, n3 = c.started(3)
    wait_voters([n1, n2, n3])
    execute(n1, "CREATE TABLE t(id INTEGER PRIMARY KEY, v)")
    n3.kill_tree()
    leader = led([n1, n2])
    wait_for("n3 is down", LONG, lambda: not members(leader)["n3"]["reachable"])
    refused(n1, "n2", "lose its quorum")
    demoted(n1, "n3")
    n3.start()
    n3.wait_ready(LONG)
    write(n3, "a")
    c.check(voters(n3) == {"n1", "n2"}, "the voters: %s" % voters(n3))


def a_leader_that_it_never_met(c):
    """Nobody calls a read replica, and this one knows neither its role nor the leader."""
    n1, n2, n3 = c.grown(3)
    n3.kill_tree()
    demoted(led([n1, n2]), "n3")
    c.joined("n4", n1, n2)
    wait_for("n4 leads", LONG, lambda: ask(n1, "POST", "/leader?wait", {"id": "n4"}, LONG).status == 200)
    n3.start()
    n3.wait_ready(LONG)
    write(n3, "a")
    c.check(voters(n3) == {"n1", "n2", "n4"}, f"the voters: {voters(n3)}")


def with_a_witness(c):
    nodes = c.grown(2)
    c.node("w", "-witness", "-join", join_list(nodes), *FAST)
    wait_for("the witness votes", LONG, lambda: all("w" in voters(n) for n in nodes))
    first = led(nodes)
    other = next(n for n in nodes if n is not first)
    refused(first, "w", "is a witness")
    demoted(other, first.node_id)
    refused(first, other.node_id, "only voter with a database")
    write(first, "a")
    c.check(promote(other, first.node_id)[0] == 200, "the promotion")
    write(first, "b")
    other.kill_tree()
    write(led([first]), "c")
    c.same_everywhere([first], ["a", "b", "c"])


def permissions_of_rqlite(c):
    allowed = {"promote": ["/promote"], "join": ["/promote"], "demote": ["/demote"], "remove": [], "cdc-hwm-update": []}
    users = [{"username": name, "password": "p", "perms": [name]} for name in allowed]
    with tempfile.NamedTemporaryFile("w") as file:
        json.dump([*users, {"username": "*", "perms": ["ready", "status"]}], file)
        file.flush()
        client = c.started(1, ["-auth", file.name, "-http-pprof", "-cdc-as", "cdc-hwm-update"])[0].client()
    for name, paths in allowed.items():
        header = {"Authorization": "Basic " + base64.b64encode(name.encode() + b":p").decode()}
        for path in ("/promote", "/demote"):
            status = client.request("POST", path, b"{}", header).status
            c.check(status == (400 if path in paths else 401), "%s at %s: %d" % (name, path, status))


if __name__ == "__main__":
    sys.exit(cases.main([down_to_one_voter_and_back, a_voter_that_is_down, a_leader_that_it_never_met, with_a_witness, permissions_of_rqlite], Case, cases.arguments(__doc__).parse_args()))
