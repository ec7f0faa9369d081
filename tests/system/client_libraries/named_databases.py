#!/usr/bin/env python3
"""The published clients of rqlite and libSQL on named databases, directly and through rq-proxy.

Most of rqlite's clients take only a host and a port, and get their database from rq-proxy -database. The packages are
those of clients.py and connections.py. A language whose tools are missing is skipped.
"""

import os
import shutil
import sys

sys.path.insert(0, os.path.join(os.path.dirname(os.path.abspath(__file__)), ".."))
import cases
import rqproxy
from client_libraries import clients, connections
from http_api.base_urls import Base, create

TABLES = "SELECT name FROM sqlite_schema WHERE name NOT LIKE 'sqlite%'"


def ready(c):
    node = c.node("n1")
    node.wait_ready()
    return node


def of_rqlite(language, takes_path):
    def test(c):
        folder = os.path.join(c.args.build, "clients", language.__name__)
        shutil.copytree(os.path.join(clients.SOURCES, language.__name__), folder, dirs_exist_ok=True)
        try:
            command = language(folder)
        except clients.Skip as e:
            print("SKIP %s: %s" % (c.name, e))
            return
        node = ready(c)
        create(node, "bound")
        addresses = {"bound": rqproxy.started(c, [node], "-probe-timeout", "3s", "-database", "bound").address()}
        if takes_path:
            for name, server in (("direct", node), ("proxied", rqproxy.started(c, [node], "-probe-timeout", "3s"))):
                create(node, name)
                addresses[name] = "%s/databases/%s" % (server.address(), name)
        for name, address in addresses.items():
            clients.check_scenario(c.tally, name, language.__name__, command, [address], node)
            c.check(len(Base(node, name).values(TABLES)) > 2, name + ": its tables are in its database")
        c.check(Base(node).values(TABLES) == [], "the default database has tables")
    test.__name__ = "rqlite_" + language.__name__
    return test


def of_libsql(name, prepare, scheme):
    def test(c):
        folder = os.path.join(c.args.build, "languages", name.split("_")[0])
        os.makedirs(folder, exist_ok=True)
        command, node = prepare(folder), ready(c)
        for database, server in (("direct", node), ("proxied", rqproxy.started(c, [node], "-probe-timeout", "3s"))):
            b = create(node, database)
            program = connections.Program("t", command, folder, "%s://%s/databases/%s/" % (scheme, server.address(), database), node)
            try:
                c.check(program.runs("begin") and program.ask("SELECT name FROM who") == (b.secret, ""), "%s: a read: %s" % (database, program.refused))
                c.check(program.runs("INSERT INTO t(v) VALUES(1)", "commit", "begin", "INSERT INTO t(v) VALUES(2)", "rollback"),
                        "%s: transactions: %s" % (database, program.refused))
            finally:
                program.end()
            c.check(b.values("SELECT v FROM t") == [1], database + ": its rows")
        c.check(Base(node).values(TABLES) == [], "the default database has tables")
    test.__name__ = "connection_of_" + name
    return test


RQLITE = [of_rqlite(clients.go, False), of_rqlite(clients.python, False), of_rqlite(clients.javascript, True)]
TESTS = [*RQLITE, *(of_libsql(*client[:3]) for client in connections.CLIENTS if client[0] != "rust")]

if __name__ == "__main__":
    parser = cases.arguments(__doc__)
    parser.add_argument("--build", type=os.path.abspath, default=os.path.join(cases.ROOT, "build"), help="where packages and programs are kept")
    sys.exit(cases.main(TESTS, cases.Case, parser.parse_args(), lambda test: None if test in RQLITE else connections.missing(test)))
