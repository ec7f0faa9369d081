#!/usr/bin/env python3
"""rqctl's commands for access control, and tokens in rqctl and rqsql."""

import json
import os
import re
import signal
import subprocess
import sys
from pathlib import Path

sys.path.insert(0, os.path.join(os.path.dirname(os.path.abspath(__file__)), ".."))
import cases
from access.harness import ADMIN, ADMIN_PASSWORD, basic, bearer, grant, started, tool
from access.management import is_admitted, key_pair, raw_key
from cluster_nodes import processes, signal_all

TOKEN = r"rq_[0-9a-f]{16}_[0-9A-Za-z]{22}"


class Terminal:
    def __init__(self, c, admin):
        self.c, self.node = c, admin.node

    def expect(self, status, text, line, *more, program="rqctl", **options):
        """Returns stdout. text: in stdout or stderr, whatever the blanks and the frames of tables."""
        done = tool(self.c, self.node, program, *line.split(), *more, **options)
        said = " ".join(re.sub(r"[|│]", " ", done.stdout + done.stderr).split())
        self.c.check(done.returncode == status and text in said, "%s %s: %d %s" % (line, more, done.returncode, done.stdout + done.stderr))
        return done.stdout

    def write(self, name, text):
        path = Path(self.node.work_dir, name)
        path.write_text(text)
        path.chmod(0o600)


def roles(c):
    admin = started(c)
    t = Terminal(c, admin)
    t.expect(0, "", "database create shop")
    t.expect(0, "Created the role app", "role create app")
    t.expect(1, "CONFLICT", "role create app --json")
    t.expect(0, "Granted select,insert on a,B in the database shop to the role app", "grant app select,insert --database shop --table a,B")
    t.expect(0, '"index"', "grant app schema --database default --json")
    t.expect(0, "", "grant app ui,audit,status")
    expected = {"name": "app", "permissions": ["status", "ui"], "audit": True,
                "grants": [grant("schema"), grant("select,insert", "shop", "a"), grant("select,insert", "shop", "b")]}
    c.check(json.loads(t.expect(0, "", "role list app --json")) == expected, "the role")
    t.expect(0, "app (cluster) audit,status,ui app default schema app shop a select,insert app shop b", "role list")

    # None of these may grant more than was typed, or reach another path.
    in_shop = {"RQLITE_HOST": "http://%s@%s/databases/shop/" % (ADMIN, admin.node.address()), "RQSQL_PASSWORD": ADMIN_PASSWORD}
    t.expect(2, "need --database", "grant app delete", env=in_shop)
    t.expect(2, "need --database", "grant app all --table a")
    t.expect(1, "not a privilege", "grant app all --database shop")
    t.expect(1, '"table"', "grant app delete --database shop --table", "")
    t.expect(1, '"table"', "grant app delete --database shop --table a,")
    t.expect(2, "only once", "revoke app select --database shop --table a --table b")
    t.expect(2, "neither --database", "user create bob --role app --database shop")
    t.expect(2, "--table applies only", "token create bob --expires 1d --table a")
    for words in ("database restore shop --as-of -1s --yes --table a", "dump - --table a", "mirror --once copy.db --table a"):
        t.expect(2, "--table applies only to history, undo, grant and revoke", words)
    t.expect(2, "--to applies only to restore, history and undo", "history forget --yes --to -1h")
    t.expect(2, "--from applies only", "history forget --yes --from -1h")
    t.expect(2, "--expires applies only", "user create bob --expires 1d")
    t.expect(2, "--role applies only", "token create bob --expires 1d --role app")
    t.expect(2, "--owner applies only", "database fork shop copy --owner x")
    for name in ("..", "", "app/../.."):
        t.expect(1, "invalid name", "role drop", name)
    c.check(admin.json("GET", "/access/roles/app") == expected and admin.json("GET", "/access")["enabled"], "nothing has changed")

    t.expect(1, 'grant on "a", but the database shop has no such table', "access check")
    t.expect(1, '"no_table"', "access check --json")
    t.expect(0, "Warning: the role still has select", "revoke app select --database default")
    t.expect(0, "", "revoke app audit,ui")
    t.write("access.json", t.expect(0, '"audit": false', "access export"))
    t.expect(0, "", "role drop app")
    t.expect(1, "needs confirmation", "access import access.json")
    t.expect(1, "No such file", "access import missing.json --yes")
    t.expect(0, "Imported", "access import - --yes", stdin=Path(admin.node.work_dir, "access.json").read_text())
    c.check(admin.json("GET", "/access/roles/app") == {**expected, "permissions": ["status"], "audit": False}, "the imported role")
    t.expect(0, "disabled", "access disable --yes")
    t.expect(0, "Access control is disabled. Users: 0, roles: 1", "access status")


def credentials(c):
    admin = started(c)
    t = Terminal(c, admin)
    admin.sql("CREATE TABLE t(x)", "INSERT INTO t VALUES(4711)")
    admin.role("reader", grant("select", table="t"))
    admin.role("other")
    password = 'a "quoted\\ pässword'
    t.expect(1, "no password", "user create al")
    t.expect(0, "Created the user al", "user create al --role reader,other", stdin=password + "\n")
    t.expect(0, "al other,reader yes", "user list")
    t.expect(0, "al (catalog)", "whoami -u al", env={"RQSQL_PASSWORD": password})
    t.expect(0, "", "user password al", stdin="second\n")
    c.check([is_admitted(admin.using(basic("al", p))) for p in (password, "second")] == [False, True], "the new password")

    t.expect(2, "needs --expires", "token create al")
    t.expect(1, '"expires"', "token create al --expires soon")
    token = t.expect(0, "", "token create al --expires never --comment", "for reports").strip()
    c.check(re.fullmatch(TOKEN, token), "stdout has only the token: %r" % token)
    c.check(token[-64:] not in t.expect(0, "never no for reports", "token list al"), "the list has the secret")
    t.expect(1, "no such user", "token list nobody")
    t.write("token", token + "\n")
    t.expect(0, "4711", "--token-file token", "SELECT x FROM t", program="rqsql", env={})
    t.expect(1, "lacks the privilege delete", "", "DELETE FROM t", program="rqsql", env={"RQSQL_TOKEN": token})
    t.expect(0, "default t select", "whoami", env={"RQSQL_TOKEN": token})
    t.expect(1, "access", "user list --token-file token", env={})
    t.expect(0, "admin (file)", "whoami -u admin", env={"RQSQL_TOKEN": token, "RQSQL_PASSWORD": ADMIN_PASSWORD})
    t.expect(2, "cannot be combined", "whoami --token-file token")
    t.expect(2, "not a token", "whoami", env={"RQSQL_TOKEN": token + "\r\nX-Namespace: other"})
    t.expect(0, "", "user password al --no-password")
    t.expect(0, "are now: none", "user roles al", "")
    c.check(admin.json("GET", "/access/users/al") == {"name": "al", "roles": [], "has_password": False}, "no roles, and no password")
    t.expect(0, "Revoked the token " + token[3:19], "token revoke", token)
    t.expect(1, "401", "", "SELECT 1", program="rqsql", env={"RQSQL_TOKEN": token})
    c.check(token[-64:] not in admin.node.log(), "the log has the secret")
    t.expect(0, "", "user drop al --yes")

    private, public = key_pair()
    t.write("private.pem", private)
    t.write("public.txt", raw_key(public) + "\n")
    t.expect(1, "was not sent", "jwt-key add web private.pem --role reader")
    t.expect(2, "needs --role", "jwt-key add web public.txt")
    t.expect(0, "", "jwt-key add web public.txt --role reader --claims aud,email")
    t.expect(0, "", "jwt-key revoke web j1")
    t.expect(0, "web reader %s aud,email j1" % raw_key(public), "jwt-key list")
    t.expect(0, "", "jwt-key remove web")
    c.check([admin.json("GET", "/access")[name] for name in ("users", "jwt_keys")] == [0, 0], "nothing is left")


def owners(c):
    admin = started(c, 3)
    t = Terminal(c, admin)
    made = json.loads(t.expect(0, "", "database create shop --owner shop --expires 2099-01-01 --json"))["owner"]
    c.check(made["expires"] == "2099-01-01T00:00:00Z", made)
    t.expect(0, "", "database create blog --owner blog")
    for node in admin.nodes:
        shop = admin.on(node).using(bearer(made["token"]))
        shop.within("shop").sql("CREATE TABLE %s(x)" % node.node_id)
        found = [who.request("POST", "/db/query", ["SELECT 1"]).status for who in (shop, shop.within("blog"))]
        c.check(found == [403, 403], "other databases: %s" % found)
        found = [who.request("PUT", "/db/concurrent").status for who in (shop.within("shop"), shop, shop.within("blog"))]
        c.check(found == [200, 403, 403], "an owner switches only its own database: %s" % found)
    before = admin.json("GET", "/access")
    for text in ('role "shop" already exists', "rqctl user drop shop and rqctl role drop shop"):
        t.expect(1, text, "database create second --owner shop")
    t.expect(1, "DATABASE_EXISTS", "database create shop --owner second --json")
    c.check(admin.json("GET", "/access") == before and admin.request("GET", "/databases/second").status == 404, "all or nothing")

    with open("/dev/full", "w") as full:
        done = subprocess.run([os.path.join(os.path.dirname(c.args.rqd), "rqctl"), "-H", admin.node.address(), "-u", ADMIN, "database", "create", "lost",
                               "--owner", "lost"], stdout=full, stderr=subprocess.PIPE, text=True, timeout=60, check=False,
                              env={**os.environ, "RQSQL_PASSWORD": ADMIN_PASSWORD})
    c.check(done.returncode == 1 and "rqctl token create lost" in done.stderr, "a token that could not be printed: %s" % done)

    paused = processes(admin.nodes[2], "rq-gateway")
    signal_all(paused, signal.SIGSTOP)
    try:
        t.expect(1, "committed, but these nodes have not confirmed it: n3", "token revoke", made["id"])
    finally:
        signal_all(paused, signal.SIGCONT)


def doctor(c):
    """An unverified Raft port changes the exit status only once access control is enabled."""
    admin = started(c, enable=False)
    node = admin.node

    def peers():    # only the doctor is told that the port is public
        done = subprocess.run([c.args.rqd, "doctor", "--json", "--quick", "-node-id", node.node_id, "-http-addr", node.address(),
                               "-raft-addr", "0.0.0.0:" + node.raft_address().split(":")[1], "-raft-adv-addr", node.raft_address(), node.data_dir],
                              capture_output=True, text=True, timeout=120, check=False)
        found = next(one for one in json.loads(done.stdout)["checks"] if one["check"] == "peers")
        c.check("verifies no peer" in found["text"] and found["remedy"], found)
        return found["state"]
    c.check(peers() == "OK", "without access control")
    admin.json("PUT", "/access")
    c.check(peers() == "WARNING", "with access control")


TESTS = (roles, credentials, owners, doctor)

if __name__ == "__main__":
    sys.exit(cases.main(TESTS, cases.Case, cases.arguments(__doc__).parse_args()))
