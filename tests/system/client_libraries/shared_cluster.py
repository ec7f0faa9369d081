#!/usr/bin/env python3
"""Unchanged applications share one cluster behind rq-proxy, each in its own database.

They all work while nodes are killed, a node is replaced, and one database is restored from the continuous backup. As in
applications.py, every result and the final content must equal those of the same rounds on a local file.
"""

import contextlib
import json
import os
import shutil
import sys
import time

sys.path.insert(0, os.path.join(os.path.dirname(os.path.abspath(__file__)), ".."))
import cases
import guide_form
import rqproxy
from backup import moments
from client_libraries import applications
from client_libraries.applications import PATIENCE_SECONDS, Day, Faults
from cluster_nodes import ask, document, execute, led, state_of, wait_for


@contextlib.contextmanager
def working(days):
    """Each application works one round, which begins with the block."""
    ends = [day.proceed() for day in days]
    yield
    for end in ends:
        end()


def one_round(days):
    with working(days):
        pass


def kill_nodes(c, days, cluster, proxy):
    faults = Faults(cluster)
    for choose in (lambda: applications.node_in_use(proxy, cluster), lambda: led(cluster)) * c.args.repeat:
        with working(days):
            _, undo = faults.during_requests(faults.kill, choose())
        with working(days):
            faults.end(undo)


def replace_node(days, cluster, proxy):
    """The new node has an empty data directory. The log is truncated, so it needs a snapshot of all databases."""
    node = applications.node_in_use(proxy, cluster)
    others = [other for other in cluster if other is not node]
    with working(days):
        node.kill_tree()
    shutil.rmtree(node.data_dir)

    def truncated():
        execute(proxy, "PRAGMA user_version = 0 /* %s */" % ("x" * 300000))
        return all(int(state_of(other, PATIENCE_SECONDS)["first_log_index"]) > 2 for other in others)
    wait_for("a truncated log", PATIENCE_SECONDS, truncated, 0.1)
    at = node.command.index("-bootstrap-expect")
    node.command[at:at + 4] = ["-join", ",".join(other.raft_address() for other in others)]
    with working(days):
        node.start()
        node.wait_ready(PATIENCE_SECONDS)
    wait_for("three voters", PATIENCE_SECONDS, lambda: sum(member["voter"] for member in json.loads(ask(node, "GET", "/nodes?ver=2&nonvoters").body)["nodes"]) == 3, 0.1)
    Faults(cluster).end(lambda: None)
    return node


def restore_one(c, name, other_days, proxy):
    """A mistake empties one database. It is restored to the time before, while the other applications work."""
    base, path = "/databases/" + name, c.config + ".db"
    time.sleep(0.01)
    before = moments.utc(time.time())
    time.sleep(0.01)
    with working(other_days):
        tables = document(ask(proxy, "POST", base + "/db/query", ["SELECT name FROM pragma_table_list WHERE schema = 'main' AND type = 'table' AND name NOT GLOB 'sqlite_*'"]))
        mistake = "PRAGMA foreign_keys = OFF; " + "".join('DROP TABLE "%s"; ' % table for table, in tables["results"][0]["values"])
        index = document(ask(proxy, "POST", base + "/db/execute?raft_index", [mistake], PATIENCE_SECONDS))["raft_index"]
        wait_for("the backup of the mistake", PATIENCE_SECONDS, lambda: c.stored_index() >= index, 0.1)
        code, said = c.command("--to-time", before, "--database", name, "--to", path)
        c.need(code == 0, "rqd restore: " + said)
    with working(other_days), open(path, "rb") as f, contextlib.closing(proxy.client(PATIENCE_SECONDS)) as client:
        document(client.request("POST", base + "/db/load", f.read()))


def kills_a_replacement_and_a_restore(c):
    cluster = c.cluster(3, moments.SMALL)
    proxy = rqproxy.started(c, cluster)
    urls = {name: "%s/databases/%s/" % (proxy.url, name) for name in c.args.application}
    tokens = {}
    with contextlib.ExitStack() as stack:
        for name in urls:
            response = ask(proxy, "PUT", "/databases/" + name, {"owner": name} if guide_form.is_on() else None, PATIENCE_SECONDS)
            c.need(response.status == 201, "PUT %s: %s" % (name, response.body))
            tokens[name] = json.loads(response.body).get("owner", {}).get("token", "")
        days = [stack.enter_context(Day(os.path.join(c.args.work, name), url, tokens[name])) for name, url in urls.items()]
        for day in days:
            day.until("the migration", lambda: day.of("migrating"))
        one_round(days)
        kill_nodes(c, days, cluster, proxy)
        new = replace_node(days, cluster, proxy)
        restore_one(c, c.args.application[0], days[1:], proxy)
        with working(days):     # The new node is now part of every majority.
            next(node for node in cluster if node is not new).kill_tree()
        one_round(days)
        for day in days:
            day.finish()
    for (name, url), day in zip(urls.items(), days):
        c.need(not day.problem(), "%s: %s" % (name, day.problem()))
        rows = applications.compare(c, name, day, url.replace(proxy.address(), new.address()), tokens[name])
        print("%s: %d steps, %d tables and rows; %d steps repeated after SQLITE_BUSY" % (name, len(day.results()), rows, len(day.of("repeated"))))
    c.check(proxy.status()["retries"], "no fault met a request")


def main():
    parser = cases.arguments(__doc__)
    parser.add_argument("application", nargs="+", choices=applications.APPLICATIONS, help="the first one is restored")
    parser.add_argument("--work", type=os.path.abspath, default=os.path.join(cases.ROOT, "build/applications"), help="where packages are kept")
    parser.add_argument("--repeat", type=int, default=1, help="kills of each kind")
    parser.set_defaults(seed=1)
    args = parser.parse_args()
    os.environ.update(applications.QUIET)
    why = applications.missing()
    for name in () if why else args.application:
        applications.install(name, args.work)
    return cases.main([kills_a_replacement_and_a_restore], moments.Case, args, lambda _: why)


if __name__ == "__main__":
    sys.exit(main())
