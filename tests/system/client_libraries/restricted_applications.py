#!/usr/bin/env python3
"""Unchanged applications work with a role that can't change the schema, next to a reporting token that can't see passwords.

They share three nodes behind rq-proxy, and the node in use is killed. Every result and the final content must equal those of the same
rounds on a local file.
"""

import contextlib
import os
import sys

sys.path.insert(0, os.path.join(os.path.dirname(os.path.abspath(__file__)), ".."))
import cases
import rqproxy
from access import harness
from access.harness import grant
from client_libraries import applications, shared_cluster
from client_libraries.applications import Day

PASSWORD_TABLES = {"better-auth": "account", "payload": "users"}


def check_report(c, reporter, name, tables):
    hidden = PASSWORD_TABLES[name]
    c.check(sum(reporter.rows('SELECT count(*) FROM "%s"' % table)[0][0] for table in tables) > 0, "%s: the report has rows" % name)
    for sql in ("SELECT * FROM %s" % hidden, 'SELECT count(*) FROM "%s" NATURAL JOIN %s' % (tables[0], hidden), 'DELETE FROM "%s"' % tables[0]):
        c.check(reporter.denied(sql), "%s: the reporting token ran %s" % (name, sql))
    c.check(reporter.request("GET", "/db/backup").status == 403, "%s: the reporting token has a backup" % name)


def applications_without_the_schema_privilege(c):
    admin = harness.started(c, 3)
    proxy = rqproxy.started(c, admin.nodes)
    admin, users, reports, days = admin.on(proxy), {}, {}, {}
    with contextlib.ExitStack() as stack:
        for name, hidden in PASSWORD_TABLES.items():
            admin.json("PUT", "/databases/" + name)
            users[name] = admin.member(name, grant("select,insert,update,delete,schema", name)).within(name)
            url = "%s/databases/%s/" % (proxy.url, name)
            days[name] = day = stack.enter_context(Day(os.path.join(c.args.work, name), url, users[name].token))
            day.until("the migration", lambda day=day: day.of("migrating"))
            day.work(1)
            admin.json("POST", "/access/roles/%s/revoke" % name, grant("schema", name))
            tables = [table for table, in users[name].rows("SELECT name FROM sqlite_master WHERE type = 'table' AND name NOT GLOB 'sqlite_*'")]
            tables.remove(hidden)
            reports[name] = admin.member("report-" + name, *(grant("select", name, table) for table in tables)).within(name), name, tables
        shared_cluster.one_round(days.values())
        with shared_cluster.working(days.values()):
            applications.node_in_use(proxy, admin.nodes).kill_tree()
            for report in reports.values():
                check_report(c, *report)
        shared_cluster.one_round(days.values())
        for day in days.values():
            day.finish()
    for name, day in days.items():
        c.need(not day.problem(), "%s: %s" % (name, day.problem()))
        for sql in ("DROP TABLE " + PASSWORD_TABLES[name], "CREATE TABLE more(x)", "ALTER TABLE %s ADD COLUMN x" % PASSWORD_TABLES[name]):
            c.check(users[name].denied(sql), "%s ran %s" % (name, sql))
        other = next(other for other in days if other != name)
        refusal = users[name].within(other).request("POST", "/db/query", ["SELECT * FROM sqlite_master"])
        c.check(refusal.status in (403, 404), "%s read the database of %s: %s" % (name, other, refusal.body))
        rows = applications.compare(c, name, day, "%s/databases/%s/" % (proxy.url, name), admin.member("backup-" + name, grant("select,backup", name)).token)
        print("%s: %d steps, %d tables and rows" % (name, len(day.results()), rows))


def main():
    parser = cases.arguments(__doc__)
    parser.add_argument("--work", type=os.path.abspath, default=os.path.join(cases.ROOT, "build/applications"), help="where packages are kept")
    args = parser.parse_args()
    os.environ.update(applications.QUIET)
    why = applications.missing()
    for name in () if why else PASSWORD_TABLES:
        applications.install(name, args.work)
    return cases.main([applications_without_the_schema_privilege], cases.Case, args, lambda _: why)


if __name__ == "__main__":
    sys.exit(main())
