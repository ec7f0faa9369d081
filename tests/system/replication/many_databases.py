#!/usr/bin/env python3
"""Named databases in real nodes, through the services' sockets: replication, restarts, isolation and limits."""

import os
import shutil
import signal
import sys
import tempfile

sys.path.insert(0, os.path.join(os.path.dirname(os.path.abspath(__file__)), ".."))
import cases
import database_sockets as sockets
from cluster_nodes import PATIENT, ask, execute, led, processes, query, signal_all, wait_for
from replication import bad_writes

LONG = 120.0


def refusal(action):
    try:
        action()
    except sockets.Failed as e:
        return e.reason
    return None


def every_node_has_every_database_after_kills(c):
    cluster = c.started(3)
    leader = led(cluster)
    wait_for("a table", LONG, lambda: execute(leader, "CREATE TABLE IF NOT EXISTS t(v)"))
    client = sockets.connected(next(node for node in cluster if node is not leader))
    numbers = {name: client.create(name) for name in ("a", "b")}
    for name, number in numbers.items():
        client.execute(number, "CREATE TABLE t(v)", "INSERT INTO t VALUES('%s')" % name)
    numbers["c"] = client.fork("a", "c")
    calls = [client.begin_execute(number, "UPDATE t SET v = v || '+'") for _ in range(5) for number in numbers.values()]
    for call in calls:
        call.wait(LONG)
    client.change(sockets.DROP, "b")
    c.check(refusal(lambda: client.execute(numbers["b"], "DELETE FROM t")) == "NO_DATABASE", "a dropped database takes no write")
    client.change(sockets.UNDROP, "b")
    execute(leader, "INSERT INTO t VALUES('default')")
    client.close()
    for when in ("at first", "after all nodes were killed"):
        led(cluster)
        for node in cluster:
            wait_for("the default database", LONG, lambda node=node: query(node, "SELECT v FROM t") == [("default",)])
            client = sockets.connected(node, "gateway")
            found = {name: client.query(number, "SELECT v FROM t", sockets.LINEARIZABLE)[0][0]
                     for name, number in client.live(sockets.LINEARIZABLE).items()}
            c.check(found == {"a": "a+++++", "b": "b+++++", "c": "a+++++"}, "%s has %s %s" % (node.node_id, found, when))
            client.close()
        if when == "at first":
            cluster.kill()
            cluster.start()
            cluster.wait_ready(LONG)


def a_slow_database_gets_only_its_share(c):
    directory = tempfile.mkdtemp(prefix="rqtest-", dir=c.args.dir)
    try:
        node = c.started(1, [*bad_writes.fragile(directory), "-slow-statement", "10ms"])[0]
        client = sockets.connected(node)
        slow, other = client.create("slow"), client.create("other")
        for number in (slow, other):
            client.execute(number, "CREATE TABLE t(v)")
        release = os.path.join(directory, "release")
        held = client.begin_execute(slow, "INSERT INTO t VALUES(fragile('hold %s'))" % release)
        behind = [client.begin_execute(slow, "INSERT INTO t VALUES(1)") for _ in range(5000)]
        c.check(refusal(behind[-1].wait) == sockets.OVERLOADED, "the 5,001st write that waits for one database is refused")
        # More proposals than a node holds at a time, and more bytes than the stream's window.
        for _ in range(6):
            calls = [client.begin_execute(other, "INSERT INTO t VALUES(1) -- " + "x" * 800) for _ in range(3500)]
            for call in calls:
                call.wait(LONG)
            wait_for("the places to be free", LONG, lambda: client.execute(other, "SELECT 1"))
        c.check(client.query(other, "SELECT count(*) FROM t") == [[21000]] and not held.done.is_set(), "the other database continues")
        c.check(execute(node, "CREATE TABLE t(v)") is not None, "so does the default one")
        open("%s.%s" % (release, node.mark), "w").close()
        behind[-2].wait(LONG)
        c.check(client.query(slow, "SELECT count(*) FROM t") == [[5000]], "the slow one has all that was accepted")
        slow_writes = [line for line in node.log().splitlines() if "A write took" in line and "fragile" in line]
        c.check(len(slow_writes) == 1 and "RQ_DATABASE_ID=%d " % slow in slow_writes[0], "the log names the database: %s" % slow_writes)
        client.close()
    finally:
        shutil.rmtree(directory)


def a_long_write_leaves_all_nodes_ready_and_other_databases_readable(c):
    directory = tempfile.mkdtemp(prefix="rqtest-", dir=c.args.dir)
    try:
        cluster = c.started(3, [*bad_writes.fragile(directory), *PATIENT])
        leader = led(cluster)
        wait_for("a table", LONG, lambda: execute(leader, "CREATE TABLE IF NOT EXISTS t(v)"))
        clients = [sockets.connected(node, "gateway") for node in cluster]
        slow, other = clients[0].create("slow"), clients[0].create("other")
        for number in (slow, other):
            clients[0].execute(number, "CREATE TABLE t(v)")
        releases = ["%s/release.%s" % (directory, node.mark) for node in cluster]
        held = clients[0].begin_execute(slow, "INSERT INTO t VALUES(fragile('hold %s/release'))" % directory)
        wait_for("the write to run on all nodes", LONG, lambda: all(os.path.exists(path + ".running") for path in releases))
        for count, (node, client) in enumerate(zip(cluster, clients, strict=True), 1):
            clients[-1].execute(other, "INSERT INTO t VALUES(1)")
            execute(leader, "INSERT INTO t VALUES(1)")
            c.check(ask(node, "GET", "/readyz?timeout=60s", timeout=LONG).status == 200, node.node_id + " is ready")
            for name, level in (("weak", sockets.WEAK), ("linearizable", sockets.LINEARIZABLE), ("strong", sockets.STRONG)):
                found = client.query(other, "SELECT count(*) FROM t", level)[0][0], query(node, "SELECT count(*) FROM t", name)[0][0]
                c.check(found == (count, count), "%s reads on %s see %s rows" % (name, node.node_id, found))
            c.check(client.query(slow, "SELECT count(*) FROM t", min_index=0) == [[0]], "level none reads the slow database")
        c.check(not held.done.is_set(), "the write has been running all along")
        for path in releases:
            open(path, "w").close()
        held.wait(LONG)
        for client in clients:
            c.check(client.query(slow, "SELECT count(*) FROM t", sockets.LINEARIZABLE) == [[1]], "each node has it in the end")
            client.close()
    finally:
        shutil.rmtree(directory)


def large_writes_through_three_nodes_delay_no_other_database(c):
    directory = tempfile.mkdtemp(prefix="rqtest-", dir=c.args.dir)
    try:
        cluster = c.started(3, [*bad_writes.fragile(directory), *PATIENT])
        wait_for("a table", LONG, lambda: execute(led(cluster), "CREATE TABLE IF NOT EXISTS t(v)"))
        clients = [sockets.connected(node) for node in cluster]
        slow, other = clients[0].create("slow"), clients[0].create("other")
        for number in (slow, other):
            clients[0].execute(number, "CREATE TABLE t(v)")
        clients[0].begin_execute(slow, "INSERT INTO t VALUES(fragile('hold %s/release'))" % directory)
        releases = ["%s/release.%s" % (directory, node.mark) for node in cluster]
        wait_for("the write to run on all nodes", LONG, lambda: all(os.path.exists(path + ".running") for path in releases))
        large = "INSERT INTO t VALUES(1) -- " + "x" * (33 << 20)
        calls = []
        for client in clients[1:]:
            calls.append(client.begin_execute(slow, large))
            c.check(refusal(lambda client=client: client.execute(slow, "SELECT 1")) == sockets.OVERLOADED, "the node refuses more for it")
            client.begin_execute(other, "INSERT INTO t VALUES(1)").wait(2 * LONG)
        for client in clients:
            client.begin_execute(other, "INSERT INTO t VALUES(1)").wait(2 * LONG)
        c.check(clients[-1].query(other, "SELECT count(*) FROM t") == [[5]], "the other database continues on all nodes")
        c.check(not any(call.done.is_set() for call in calls), "the large writes have been waiting all along")
        for path in releases:
            open(path, "w").close()
        for call in calls:
            call.wait(LONG)
        c.check(clients[-1].query(slow, "SELECT count(*) FROM t") == [[3]], "they are applied in the end")
        for client in clients:
            client.close()
    finally:
        shutil.rmtree(directory)


def a_crash_is_blamed_on_its_own_entry(c):
    directory = tempfile.mkdtemp(prefix="rqtest-", dir=c.args.dir)
    try:
        node = c.started(1, bad_writes.fragile(directory))[0]
        client = sockets.connected(node)
        slow, bad = client.create("slow"), client.create("bad")
        execute(node, "CREATE TABLE t(v)")
        release = "%s/release.%s" % (directory, node.mark)
        for number in (slow, bad):
            client.execute(number, "CREATE TABLE t(v)")
        for number in (slow, 0):
            client.begin_execute(number, "INSERT INTO t VALUES(fragile('hold %s/release'))" % directory)
        wait_for("a write that is held", LONG, lambda: os.path.exists(release + ".running"))
        for _ in range(2):
            client.begin_execute(bad, "INSERT INTO t VALUES(fragile(13))")
        client.begin_execute(bad, "INSERT INTO t VALUES('later')")
        wait_for("the store to stop before the entry", LONG, lambda: "has ended this service twice" in node.log())
        open(release, "w").close()
        wait_for("the default database's write", LONG, lambda: query(node, "SELECT count(*) FROM t") == [(1,)])
        wait_for("both entries to be left out", LONG, lambda: node.log().count("is left out, on all nodes") >= 2)
        client.close()
        client = sockets.connected(node)
        client.execute(bad, "SELECT 1")
        c.check(client.query(bad, "SELECT v FROM t") == [["later"]], "the database continues after its poison entries")
        c.check(client.query(slow, "SELECT count(*) FROM t") == [[1]], "a write that ran during the crashes is applied")
        client.close()
    finally:
        shutil.rmtree(directory)


def a_purge_releases_a_damaged_database(c):
    cluster = c.started(1)
    node = cluster[0]
    client = sockets.connected(node)
    lost, other = client.create("lost"), client.create("other")
    for number in (lost, other):
        client.execute(number, "CREATE TABLE t(v)")
    client.close()
    cluster.stop()
    directory = os.path.join(node.data_dir, "store", "databases", str(lost))
    os.remove(os.path.join(directory, "db.sqlite"))
    cluster.start()
    cluster.wait_ready(LONG)

    def alarms():
        return ask(node, "GET", "/status?key=alarms").body

    client = sockets.connected(node)
    client.begin_execute(lost, "INSERT INTO t VALUES(1)")
    wait_for("the alarm", LONG, lambda: b"database_damaged" in alarms(), 0.2)
    c.check(b"database lost: damaged on this node" in alarms(), "the alarm names it: %s" % alarms())
    c.check(node.log_says("drop and purge the database"), "the log names the remedy")
    client.change(sockets.DROP, "lost")
    client.change(sockets.PURGE, "lost")
    wait_for("the floor to pass the purge, which deletes the directory", LONG, lambda: not os.path.exists(directory), 0.2)
    wait_for("the end of the alarms", LONG, lambda: b"database_damaged" not in alarms() and b"apply_stopped" not in alarms(), 0.2)
    client.execute(other, "INSERT INTO t VALUES(1)")
    c.check(client.query(other, "SELECT count(*) FROM t") == [[1]], "the other database continues")
    client.close()


def a_full_database_takes_only_deletions(c):
    client = sockets.connected(c.started(1)[0])
    small, other = client.create("small", size_limit=100_000), client.create("other")
    for number in (small, other):
        client.execute(number, "CREATE TABLE t AS SELECT zeroblob(200000) AS v")
    wait_for("a refusal", LONG, lambda: refusal(lambda: client.execute(small, "INSERT INTO t VALUES(1)")) == sockets.DATABASE_FULL)
    c.check(refusal(lambda: client.execute(small, "DELETE FROM t WHERE v = ';'; /**/ update t SET v = 1")) == sockets.DATABASE_FULL,
            "a write after a deletion is refused, too")
    c.check(refusal(lambda: client.execute(other, "INSERT INTO t VALUES(1)")) is None, "another database takes writes")
    client.execute(small, "-- insert\ndelete FROM t WHERE v <> '; INSERT';")
    wait_for("writes again", LONG, lambda: refusal(lambda: client.execute(small, "INSERT INTO t VALUES(1)")) is None)
    client.close()


def writes_are_applied_once_across_kills_of_a_service(c):
    node = c.started(1)[0]
    client = sockets.connected(node)
    numbers = [client.create("d%d" % i) for i in range(4)]
    for number in numbers:
        client.execute(number, "CREATE TABLE t(v)")
    for turn, service in enumerate(("rq-store", "rq-consensus", "rq-store")):
        calls = {(number, turn * 100 + i): client.begin_execute(number, "INSERT INTO t VALUES(%d)" % (turn * 100 + i))
                 for i in range(50) for number in numbers}
        next(iter(calls.values())).wait(LONG)
        victims = processes(node, service)
        signal_all(victims, signal.SIGKILL)
        wait_for("another " + service, LONG, lambda service=service, victims=victims: processes(node, service) not in ([], victims))
        wait_for("a write", LONG, lambda: execute(node, "CREATE TABLE IF NOT EXISTS t(v)"))
        client.close()
        client = sockets.connected(node)
        for number in numbers:
            client.execute(number, "SELECT 1")
            values = [row[0] for row in client.query(number, "SELECT v FROM t ORDER BY rowid")]
            acknowledged = {v for (of, v), call in calls.items() if of == number and call.done.is_set() and not call.failure}
            c.check(values == sorted(set(values)) and acknowledged <= set(values), "after a kill of %s: %s" % (service, values))
    client.close()


TESTS = [every_node_has_every_database_after_kills, a_slow_database_gets_only_its_share, a_crash_is_blamed_on_its_own_entry,
         a_long_write_leaves_all_nodes_ready_and_other_databases_readable, a_full_database_takes_only_deletions,
         large_writes_through_three_nodes_delay_no_other_database, a_purge_releases_a_damaged_database,
         writes_are_applied_once_across_kills_of_a_service]

if __name__ == "__main__":
    sys.exit(cases.main(TESTS, cases.Case, cases.arguments(__doc__).parse_args()))
