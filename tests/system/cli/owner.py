#!/usr/bin/env python3
"""rqctl and rqsql for a database's owner, who has only its URL at rq-proxy and a token. Always runs with --guide."""

import os
import sys

sys.path.insert(0, os.path.join(os.path.dirname(os.path.abspath(__file__)), ".."))
import cases
import guide_form
import rqproxy
from cli.databases import COUNT, Tools
from cluster_nodes import ask
from http_api.base_urls import READ, WRITE, Base


def owner_at_url(c):
    """Returns the tools, the owner's database, and expect() for an owner who has only the database's URL and a token."""
    node = c.node("n1")
    node.wait_ready()
    t = Tools(c, node)

    def expect(status, text, program, *words):
        return t.expect(status, text, program, "-H", guide_form.url(node) + "/", *words, env=guide_form.owner(node))
    return t, Base(node, guide_form.OWNER).fill(), expect


def tasks_of_an_owner(c):
    t, own, expect = owner_at_url(c)
    index = own.execute(WRITE, params="raft_index")["raft_index"]
    expect(0, own.name + " (catalog)", "rqctl", "whoami")
    expect(0, "n1", "rqctl", "nodes")
    expect(0, own.name, "rqctl", "database", "list")
    expect(0, "t: 1 inserted", "rqctl", "history")
    expect(0, f"rqctl -H {guide_form.url(t.node)}/ undo REQUEST", "rqctl", "history")
    expect(0, "1 row change", "rqctl", "undo", str(index), "--yes")
    expect(0, "written", "rqctl", "dump", "-", "--as-of", str(index))
    expect(0, "written", "rqsql", "--as-of", str(index), "-e", "SELECT v FROM t")
    expect(0, "Changes stay in this branch", "rqsql", "--branch", "new", "-e", WRITE)
    expect(0, "", "rqctl", "backup", "copy.db")
    expect(0, "", "rqctl", "mirror", "mirror.db", "--once")
    c.check([t.owner("copy.db"), t.owner("mirror.db")] == [own.secret] * 2, "a backup and a mirror")
    own.execute(WRITE)
    expect(0, f"(database: {own.name})", "rqctl", "load", "copy.db", "--yes")
    bound = rqproxy.started(c, [t.node], "-database", own.name).url
    t.expect(0, f"(database: {own.name})", "rqctl", "load", "copy.db", "--yes", host=bound, env=guide_form.owner(t.node))
    c.check(own.values(COUNT) == [0], "a load")
    for state in ("off", "on"):
        expect(0, "", "rqctl", "foreign-keys", state, "--yes")
        c.check(own.json("GET", "/db/foreign-keys")["enforced"] == (state == "on"), "foreign keys " + state)
    expect(0, "No violations", "rqctl", "foreign-keys", "check")
    expect(0, "", "rqctl", "database", "concurrent", own.name, "on")
    expect(2, "takes neither --database", "rqctl", "database", "concurrent", "default", "on")
    c.check(Base(t.node).json("GET", own.prefix).get("concurrent") is True, "the setting concurrent")
    expect(0, "insert", "rqctl", "bench", "insert", "--seconds", "1", "--rate", "20", "--connections", "1")


def refusals_of_an_owner(c):
    t, own, expect = owner_at_url(c)
    owner, administrator = guide_form.owner(t.node), guide_form.administrator(t.node)
    expect(2, "Pass only the address", "rqctl", "status")
    status = ask(t.node, "GET", f"/databases/{own.name}/proxy/status").body
    c.check(b'"nodes"' in status and b'"resources"' not in status, f"the proxy's status below a base URL: {status}")
    t.expect(1, "Pass --database " + own.name, "rqsql", "-e", READ, env=owner)
    for command in ("status", "debug bundle report", "clock", "leader transfer", "node remove n1", "backup --all all.tar", "history off", "history forget", "database create x",
                    f"database fork {own.name} x", f"database limit {own.name} 1GB", f"database drop {own.name}", "token list", "user list"):
        said = t.expect(1, "lacks the permission", "rqctl", "--yes", *command.split(), host=guide_form.url(t.node), env=owner)
        c.check("administrator can do this" in said, f"the remedy for {command}: {said}")
    t.expect(0, "", "rqctl", "database", "fork", own.name, "x", env=administrator)


if __name__ == "__main__":
    sys.exit(cases.main([tasks_of_an_owner, refusals_of_an_owner], cases.Case, cases.arguments(__doc__).parse_args([*sys.argv[1:], "--guide"])))
