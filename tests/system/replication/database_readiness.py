#!/usr/bin/env python3
"""/readyz of a node with named databases: it waits for one that catches up, but not for a tenant's long write. A node that
doesn't know yet whether a database or a user exists responds with 503."""

import json
import os
import signal
import subprocess
import sys

sys.path.insert(0, os.path.join(os.path.dirname(os.path.abspath(__file__)), ".."))
import cases
from access.harness import ADMIN, ADMIN_PASSWORD, Caller, add_node, basic, bearer, started
from cluster_nodes import ask, execute, led, query, signal_all, wait_for
from replication.long_writes import LONG, Case, LongWrite, named_database, readiness, why_not
from rqnode import free_port
from session.hrana_socket import Socket

READ = "/db/query?q=SELECT+1"
STRANGERS = (bearer("rq_%016d_%064d" % (1, 2)), basic("tenant", "its password"))
LOOKUPS = [("GET", "/databases/shop" + path, None) for path in
           ("", "?level=none", READ, READ + "&level=none", READ + "&level=auto", "/readyz?noleader", "/status", "/db/backup", "/db/changes")]
LOOKUPS += [("POST", "/databases/shop/db/execute", ["SELECT 1"]), ("POST", "/databases/shop/db/execute?queue", ["SELECT 1"]),
            ("POST", "/databases/shop/v2/pipeline", {"requests": []}), ("POST", "/databases/shop/session", None),
            ("POST", "/databases/shop/fork/copy", None), ("DELETE", "/databases/shop", None)]


def unready_rows(c, node):
    shown = subprocess.run([os.path.join(os.path.dirname(c.args.rqd), "rqctl"), "-H", node.address(), "status", "--json"],
                           capture_output=True, text=True, check=False).stdout
    return {row["node"]: row for row in json.loads(shown) if row["state"] == "not ready"}


def expect_unready_until_released(c, write, away, other):
    for target in ("/readyz?timeout=500ms", "/readyz?sync&timeout=500ms"):
        def names_the_cause(target=target):
            response = ask(away, "GET", target, timeout=LONG)
            c.need(response.status == 503, "%s fails while the database is behind" % target)
            return b"catching up with the database" in response.body
        wait_for("the cause", LONG, names_the_cause, 0.1)
    c.check(ask(away, "GET", write.base + "/readyz?timeout=500ms").status == 503, "the database isn't ready")
    c.check(wait_for("another", LONG, lambda: ask(away, "GET", other + "/readyz").status == 200), "another database is")
    write.release([away])
    wait_for("/readyz", LONG, lambda: readiness([away]) == [200])
    c.check(write.rows(away, "none") == 1, "a ready node has the row")
    c.check(b"\nrq_ready 1" in ask(away, "GET", "/metrics").body, "the metrics agree")


def a_returning_node_waits_for_each_database(c):
    nodes = c.three()
    bases = [named_database(c, nodes[0], name) for name in "abc"]
    for base, restarts in zip(bases, (False, True)):
        away = next(node for node in nodes if node is not led(nodes))
        others = [node for node in nodes if node is not away]
        if restarts:
            away.kill_tree()
        else:
            signal_all(away.members(), signal.SIGSTOP)
        write = LongWrite(c, others[0], others, base=base)
        write.finish()
        c.need(write.acknowledged, "the others have finished the write")
        if restarts:
            away.start()
        else:
            signal_all(away.members(), signal.SIGCONT)
        wait_for("the write to run", LONG, lambda write=write, away=away: os.path.exists(write.file_of(away) + ".running"))
        row = wait_for("rqctl status to show it", LONG, lambda away=away, via=others[0]: unready_rows(c, via).get(away.node_id), 0.2)
        c.check(row["behind"] > 0, "rqctl status shows the lag, although nobody has asked /readyz: %s" % row)
        c.check(b"\nrq_ready 0" in ask(away, "GET", "/metrics").body, "so do the metrics")
        expect_unready_until_released(c, write, away, bases[2])


def a_node_that_is_slower_with_a_long_write_stays_ready(c):
    nodes = c.three()
    first, slow, _ = nodes
    write = LongWrite(c, first, nodes, base=named_database(c, first, "a"))
    for params in ("", "?sync"):
        c.check(wait_for("/readyz", LONG, lambda params=params: readiness(nodes, params) == [200] * 3), "all pass /readyz" + params)
    write.release([first])
    write.thread.join(LONG)
    c.check(readiness([slow], "?sync&timeout=500ms") == [503], "sync waits for an acknowledged write")
    wait_for("the database to turn unready", LONG, lambda: ask(slow, "GET", write.base + "/readyz?timeout=1s").status == 503, 0.2)
    c.check(wait_for("/readyz", LONG, lambda: readiness(nodes) == [200] * 3), "the nodes stay ready")
    c.check(not unready_rows(c, first), "rqctl status agrees")
    write.finish()


def a_damaged_database_is_unready_alone(c):
    node = c.started(1)[0]
    base = named_database(c, node, "a")
    ask(node, "POST", "/snapshot", timeout=LONG)
    node.stop()
    directory = os.path.join(node.data_dir, "store", "databases")
    os.unlink(os.path.join(directory, os.listdir(directory)[0], "state"))
    node.start()
    node.wait_ready(LONG)
    ask(node, "POST", base + "/db/execute?timeout=300ms", ["INSERT INTO t VALUES(1, 1)"])
    execute(node, "CREATE TABLE t(v)")
    c.check(ask(node, "GET", base + "/readyz").status == 503, "the database isn't ready")
    c.check(readiness([node]) + readiness([node], "?sync") == [200, 200] and query(node, "SELECT * FROM t") == [], "the node is")


def expect_statuses(c, admin, when, of_lookups, of_strangers):
    def expect(wanted, who, *request):
        response = who.request(*request)
        c.check(response.status == wanted, "%s, %s %s: %d %r" % (when, *request[:2], response.status, response.body))
    c.at_once([(expect, of_lookups, admin, *request) for request in LOOKUPS] +
              [(expect, of_strangers, admin.using(stranger), "GET", READ + "&level=none") for stranger in STRANGERS])


def expect_unknown(c, admin, when):
    expect_statuses(c, admin, when, 503, 503)


def expect_missing(c, admin, when):
    expect_statuses(c, admin, when, 404, 401)


def a_new_node_calls_nothing_missing(c):
    def check(name, ports, members, *flags):
        node = add_node(c, name, "-join", ",".join("127.0.0.1:%d" % port for port in members), "-join-attempts", "1000", *flags, ports=ports)
        wait_for("its gateway", LONG, lambda: ask(node, "GET", "/readyz"))
        expect_unknown(c, Caller(node, basic(ADMIN, ADMIN_PASSWORD)), name)
        head = Socket(node, path="/databases/shop/").head[0]
        c.check(b" 503 " in head, "%s, a WebSocket that names a database: %r" % (name, head))
    forming = (free_port(), free_port())
    c.at_once([(check, "joining", (free_port(), free_port()), [free_port()]),
               (check, "forming", forming, [forming[1], free_port(), free_port()], "-bootstrap-expect", "3")])


def a_replica_without_a_leader_says_what_it_knows(c):
    admin = started(c, enable=False)
    for name in ("at-once", "later"):
        admin.json("PUT", "/databases/" + name)
    replica = admin.on(add_node(c, "replica", "-raft-non-voter", "-join", "127.0.0.1:%d" % admin.node.raft_port))
    wait_for("the replica", LONG, lambda: replica.request("GET", "/readyz?sync").status == 200)
    expect_missing(c, replica, "with a leader")
    admin.node.kill_tree()
    c.check(replica.within("at-once").rows("SELECT 1", "level=auto") == [(1,)], "it reads while it still believes in its leader")
    wait_for("the loss of the leader", LONG, lambda: replica.request("GET", "/leader").status == 503)
    c.check(replica.within("later").rows("SELECT 1", "level=auto") == [(1,)], "it reads without a leader")
    c.check(replica.within("shop").request("GET", READ + "&level=auto").status == 404, "it had caught up, so a name is missing")
    c.check(replica.using(STRANGERS[0]).request("GET", READ + "&level=auto").status == 503, "a token may be new")
    replica.node.stop()
    replica.node.start()
    wait_for("a read after a restart", LONG, lambda: replica.within("later").rows("SELECT 1", "level=auto"))
    expect_unknown(c, replica, "after a restart")


TESTS = [a_new_node_calls_nothing_missing, a_replica_without_a_leader_says_what_it_knows, a_returning_node_waits_for_each_database, a_node_that_is_slower_with_a_long_write_stays_ready, a_damaged_database_is_unready_alone]

if __name__ == "__main__":
    sys.exit(cases.main(TESTS, Case, cases.arguments(__doc__).parse_args(), why_not))
