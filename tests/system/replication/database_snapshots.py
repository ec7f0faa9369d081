#!/usr/bin/env python3
"""Named databases survive joins, interrupted transfers, damage, poison entries and recoveries, and are compared."""

import contextlib
import http.client
import itertools
import json
import os
import random
import shutil
import signal
import socket
import socketserver
import subprocess
import sys
import tempfile
import threading
import time

sys.path.insert(0, os.path.join(os.path.dirname(os.path.abspath(__file__)), ".."))
import cases
import database_sockets as sockets
from cluster_nodes import ask, execute, led, logical_damage, processes, query, signal_all, wait_for
from replication import bad_writes, clocks, snapshots
from rqnode import free_port

LONG = 120.0
SEEDED = "The database is the snapshot of another node now"
REPAIRED = 'The database "b" was repaired'
SUMMARY = "SELECT count(*), coalesce(sum(length(v)), 0), group_concat(substr(v, 1, 24)) FROM t"


def store_path(node, *names):
    return os.path.join(node.data_dir, "store", *map(str, names))


def with_client(node, action, role="cdc"):
    """Repeats the action until it succeeds. It must be idempotent."""
    def attempt():
        client = sockets.connected(node, role)
        try:
            return [action(client)]
        except (sockets.Failed, OSError):
            return None
        finally:
            client.close()
    return wait_for("%s to serve its databases" % node.node_id, LONG, attempt, 0.2)[0]


def content(node):
    """Of every live database, as of the last committed entry."""
    def read(client):
        live = client.live(sockets.LINEARIZABLE)
        return {name: client.query(number, SUMMARY, sockets.LINEARIZABLE) for name, number in live.items()}
    return with_client(node, read, "gateway")


def compared(node):
    ask(node, "POST", "/consistency")
    return wait_for("the comparison", 10 * LONG, lambda: [
        found for found in [json.loads(ask(node, "GET", "/consistency").body)] if found["state"] != "running"], 0.1)[0]


class Case(snapshots.Case):
    def filled(self, names, size=3, flags=(), row_bytes=0):
        """A cluster, and the numbers of its databases."""
        cluster = self.cluster(size, flags)
        client = sockets.connected(led(cluster))
        for call in [client.begin_change(sockets.CREATE, name) for name in names]:
            call.wait(LONG)
        numbers = client.live()
        for call in [client.begin_execute(numbers[name], "CREATE TABLE t(v)",
                                          "INSERT INTO t VALUES('ordinary row of %s'), (hex(randomblob(%d)))" % (name, row_bytes // 2))
                     for name in names]:
            call.wait(LONG)
        client.close()
        return cluster, numbers

    def drop_log(self, nodes):
        """Until none of these has the entries so far."""
        index = snapshots.last_index(led(nodes))
        wait_for("the log to be dropped", LONG, lambda: snapshots.fill(led(nodes), 0.5) or all(snapshots.first_index(n) > index + 1 for n in nodes))

    def joiner(self, name, member):
        return self.node(name, "-join", member.raft_address())

    def all_have(self, nodes, wanted):
        for node in nodes:
            found = content(node)
            self.check(found == wanted, "%s differs in %s" % (node.node_id, [n for n in {*found, *wanted} if found.get(n) != wanted.get(n)]))

    def all_agree(self, node):
        found = wait_for("all nodes to be compared", LONG, lambda: [f for f in [compared(node)] if f["state"] == "done" and not f["silent"]])[0]
        self.check(not found["differences"] and not found["unread"], "the comparison: %s" % found)
        return found

    def recover(self, node, option):
        done = subprocess.run([self.args.rqd, "recover", option, node.data_dir], capture_output=True, text=True, timeout=LONG, check=False)
        self.need(done.returncode == 0, "rqd recover %s: %s" % (option, done))


class Churn(threading.Thread):
    """Writes, creates, forks, drops and purges, and knows how many rows each database must have."""

    def __init__(self, node, numbers):
        super().__init__(daemon=True)
        self.client, self.ending, self.failure = sockets.connected(node), False, None
        self.numbers, self.rows = dict(numbers), dict.fromkeys(numbers, 2)
        self.start()

    def step(self, rng, new):
        name = rng.choice(sorted(self.numbers))
        kind = rng.choice(["write"] * 4 + (["create", "fork", "fork"] if len(self.numbers) < 8 else ["drop", "purge", "purge"]))
        if kind == "write":
            self.client.execute(self.numbers[name], "INSERT INTO t VALUES('%s')" % new)
            self.rows[name] += 1
        elif kind == "create":
            self.numbers[new], self.rows[new] = self.client.create(new), 0
            self.client.execute(self.numbers[new], "CREATE TABLE t(v)")
        elif kind == "fork":
            self.numbers[new], self.rows[new] = self.client.fork(name, new), self.rows[name]
        else:
            self.client.change(sockets.DROP, name)
            del self.numbers[name], self.rows[name]
            if kind == "purge":
                self.client.change(sockets.PURGE, name)

    def run(self):
        rng, count = random.Random(1), 0
        try:
            while not self.ending:
                count += 1
                self.step(rng, "new-%d" % count)
                time.sleep(0.01)
        except sockets.Failed as e:
            self.failure = e

    def end(self):
        self.ending = True
        self.join()
        self.client.close()


def a_join_during_writes_creates_drops_and_forks(c):
    cluster, numbers = c.filled(["a", "b", "c", "undone"], size=1, row_bytes=400_000)
    first = cluster[0]
    with_client(first, lambda client: client.change(sockets.DROP, "undone"))
    del numbers["undone"]
    c.drop_log(cluster)
    churn = Churn(first, numbers)
    try:
        nodes = [first]
        for name in ("n2", "n3"):
            nodes.append(c.joiner(name, first))
            nodes[-1].wait_ready(LONG)
            c.check(SEEDED in nodes[-1].log(), "%s joined without a snapshot" % name)
        c.all_agree(first)
    finally:
        churn.end()
    c.need(churn.failure is None, "a change failed: %s" % churn.failure)
    with_client(first, lambda client: client.change(sockets.UNDROP, "undone"))
    wanted = content(first)
    c.check({name: rows[0][0] for name, rows in wanted.items()} == {**churn.rows, "undone": 2}, "rows: %s" % churn.rows)
    c.all_have(nodes, wanted)
    c.check(not any("is damaged on this node" in node.log() for node in nodes), "a set lacked a database")


def a_transfer_is_killed_at_each_step(c):
    cluster, numbers = c.filled(["d%d" % i for i in range(6)], row_bytes=2_000_000)
    late, others = cluster[2], cluster[:2]
    content(late)
    late.stop()
    with_client(led(others), lambda client: client.execute(numbers["d0"], "INSERT OR REPLACE INTO t(rowid, v) VALUES(9, 'late')"))
    wanted = content(others[0])
    c.drop_log(others)
    middle, last = (store_path(late, "incoming", "databases", numbers[name]) for name in ("d2", "d5"))
    steps = [(store_path(late, "incoming"), lambda: late, "rq-store"), (middle, lambda: late, "rq-consensus"),
             (middle, lambda: sender, "rq-store"), (last, lambda: late, "all"), (store_path(late, "installing"), lambda: late, "all")]
    for path, victim, service in steps:
        sender = led(others)
        seeded = late.log().count(SEEDED)
        shutil.rmtree(store_path(late, "incoming"), ignore_errors=True)
        late.start()
        wait_for(path, LONG, lambda path=path, seeded=seeded: os.path.exists(path) or late.log().count(SEEDED) > seeded, 0.001)
        signal_all(processes(victim(), service), signal.SIGKILL)
        late.kill_tree()
        if late.log().count(SEEDED) > seeded:   # the kill came too late, and the next step needs a transfer
            c.drop_log(others)
    late.start()
    late.wait_ready(LONG)
    c.all_have(cluster, wanted)
    c.all_agree(late)
    c.check(not {"incoming", "installing"} & set(os.listdir(store_path(late))), "staged files are left")


class CuttingRelay(socketserver.BaseRequestHandler):
    """Stands in front of a Raft port, and breaks each connection after 1.5 MB."""

    def handle(self):
        with contextlib.suppress(OSError), socket.create_connection(self.server.target) as onward:
            threading.Thread(target=self.copy, args=(onward, self.request), daemon=True).start()
            self.copy(self.request, onward)
            onward.shutdown(socket.SHUT_RDWR)

    def copy(self, source, target):
        passed = 0
        with contextlib.suppress(OSError):
            while passed < 1_500_000 and (data := source.recv(65536)):
                target.sendall(data)
                passed += len(data)
        self.server.cuts += passed >= 1_500_000


def a_transfer_resumes_after_broken_connections(c):
    cluster, _ = c.filled(["d%d" % i for i in range(6)], size=1, row_bytes=1_000_000)
    wanted = content(cluster[0])
    c.drop_log(cluster)
    with socketserver.ThreadingTCPServer(("127.0.0.1", free_port()), CuttingRelay) as relay:
        second = c.node("n2", "-join", cluster[0].raft_address(), "-raft-adv-addr", "%s:%d" % relay.server_address, start=False)
        relay.target, relay.cuts, relay.daemon_threads = ("127.0.0.1", second.raft_port), 0, True
        threading.Thread(target=relay.serve_forever, daemon=True).start()
        try:
            second.start()
            second.wait_ready(LONG)
            c.check(relay.cuts >= 2 and SEEDED in second.log(), "the snapshot got through %d cuts" % relay.cuts)
            c.all_have([second], wanted)
        finally:
            relay.shutdown()


def a_changed_row_is_named_and_repaired(c):
    cluster, numbers = c.filled(["a", "b", "c"])
    leader = led(cluster)
    victim = next(node for node in cluster if node is not leader)
    wanted = content(victim)
    victim.stop()
    with logical_damage(store_path(victim, "databases", numbers["b"])) as f:
        f.seek(f.read().index(b"ordinary row of b"))
        f.write(b"different")
    victim.start()
    victim.wait_ready(LONG)
    told = subprocess.run([os.path.join(os.path.dirname(c.args.rqd), "rqctl"), "-H", leader.address(), "consistency"],
                          capture_output=True, text=True, timeout=LONG, check=False)
    named = ["b", "t", victim.node_id] in [line.replace("|", " ").replace("│", " ").split() for line in told.stdout.splitlines()]
    c.check(named or "has diverged" in victim.log(), "rqctl consistency: %s" % (told,))    # the background check may be first
    wait_for("the repair", LONG, lambda: REPAIRED in victim.log(), 0.1)
    c.all_have(cluster, wanted)
    c.check(c.all_agree(leader)["databases"] == 4, "all databases are counted")
    c.check(os.path.exists(store_path(victim, "databases", numbers["b"], "aside", 1, "db.sqlite")), "the differing database is kept")


def the_background_check_finds_a_deleted_directory(c):
    """On the leader. Nobody reads or writes the database."""
    cluster, numbers = c.filled(["a", "b"])
    wanted = content(cluster[0])
    c.all_have(cluster, wanted)
    cluster.stop()
    victim = cluster[0]
    shutil.rmtree(store_path(victim, "databases", numbers["b"]))
    cluster.start()
    cluster.wait_ready(LONG)
    ask(led(cluster), "POST", "/leader", {"id": victim.node_id})
    wait_for("the repair", LONG, lambda: REPAIRED in victim.log(), 0.1)
    c.check('The database "b" is damaged' in victim.log(), "the log names the database")
    c.all_have(cluster, wanted)


def the_background_check_returns_while_databases_are_created(c):
    """They come faster than it compares them."""
    def replace_database(number):
        created.append(ask(cluster[0], "PUT", "/databases/d%d" % number).status)
        if number >= 2:
            ask(cluster[0], "DELETE", "/databases/d%d" % (number - 2))
            ask(cluster[0], "POST", "/databases/d%d/purge" % (number - 2))
        time.sleep(0.1)
    with tempfile.TemporaryDirectory(prefix="rqtest-", dir=c.args.dir) as directory:
        cluster = c.cluster(3, bad_writes.fragile(directory))
        victim, numbers, created, begin = cluster.followers()[0], itertools.count(), [], time.monotonic()
        while time.monotonic() < begin + 15:    # A pass begins every 10 s. This one has left the default database by then.
            replace_database(next(numbers))
        execute(cluster[0], "INSERT INTO t(v) VALUES(fragile('not %s'))" % victim.mark)
        wait_for("the difference to be found", LONG, lambda: replace_database(next(numbers)) or "has diverged on this node" in victim.log())
    c.check(created.count(201) > 15, "more databases were created than a pass compares meanwhile: %s" % created)


def a_single_node_serves_its_other_databases(c):
    cluster, numbers = c.filled(["a", "b"], size=1)
    node = cluster[0]
    node.stop()
    shutil.rmtree(store_path(node, "databases", numbers["a"]))
    node.start()
    node.wait_ready(LONG)
    client = sockets.connected(node)
    try:
        c.check(False, "a lost database is read as %s" % client.query(numbers["a"], "SELECT count(*) FROM sqlite_schema"))
    except sockets.Failed:
        wait_for("the alarm", LONG, lambda: b"database_damaged" in ask(node, "GET", "/status?key=alarms").body, 0.2)
    client.execute(numbers["b"], "INSERT INTO t VALUES('more')")
    c.check(client.query(numbers["b"], "SELECT count(*) FROM t") == [[3]], "the other database continues")
    client.close()


def a_recovery_keeps_every_database(c):
    cluster, _ = c.filled(["a", "b"])
    survivor, other = cluster[0], cluster[1]
    c.drop_log(cluster)
    with_client(survivor, lambda client: client.fork("a", "c"))
    wanted = content(survivor)
    cluster.kill()
    c.recover(survivor, "--yes")
    survivor.start()
    survivor.wait_ready(LONG)
    other.start()
    wait_for("it hears of the recovery", LONG, lambda: b"--rejoin" in ask(other, "GET", "/readyz").body, 0.1)
    other.stop()
    c.recover(other, "--rejoin")
    other.start()
    other.wait_ready(LONG)
    c.all_have([survivor, other], wanted)


def make_databases_ahead(nodes, node, number):
    """Leaves the stopped node with a write in a database that its log and its catalog lack, as just after a snapshot."""
    node.stop()
    with tempfile.TemporaryDirectory(dir=node.work_dir) as saved:
        shutil.copytree(os.path.join(node.data_dir, "consensus"), os.path.join(saved, "consensus"))
        shutil.copy(store_path(node, "catalog"), saved)
        node.start()
        node.wait_ready(LONG)
        led(nodes)
        with_client(node, lambda client: client.execute(number, "INSERT OR REPLACE INTO t(rowid, v) VALUES(9, 'ahead')"))
        node.stop()
        shutil.rmtree(os.path.join(node.data_dir, "consensus"))
        shutil.move(os.path.join(saved, "consensus"), node.data_dir)
        shutil.copy(os.path.join(saved, "catalog"), store_path(node))


def an_outdated_log_catches_up_with_its_databases(c):
    cluster, numbers = c.filled(["a", "b"])
    make_databases_ahead(cluster, cluster[2], numbers["a"])
    cluster[2].start()
    cluster[2].wait_ready(LONG)
    wanted = content(cluster[0])
    c.check(wanted["a"][0][0] == 3, "the write is there once")
    c.all_have(cluster, wanted)


def a_log_that_contradicts_a_database_is_not_applied(c):
    cluster, numbers = c.filled(["a", "b"], size=1)
    node = cluster[0]
    make_databases_ahead(cluster, node, numbers["a"])
    node.start()
    wait_for("the refusal", LONG, lambda: "which the log has lost" in node.log(), 0.1)
    wait_for("reads to be refused", LONG, lambda: ask(node, "POST", "/db/query?level=none", ["SELECT 1"]).status == 503, 0.1)
    with open(store_path(node, "databases", numbers["a"], "db.sqlite"), "rb") as f:
        c.check(b"ahead" in f.read(), "the database's file is kept")


def a_crash_after_a_recovery_that_lowers_the_clock(c):
    cluster, numbers = c.filled(["a"], size=1, flags=("-raft-snap-int", "1h"))
    node = cluster[0]

    def insert(value):
        with_client(node, lambda client: client.execute(numbers["a"], "INSERT OR REPLACE INTO t(rowid, v) VALUES(%d, 'x')" % value))

    node.stop()
    clocks.start_with_clock(node, clocks.another_clock(c), 86400)
    insert(10)
    node.kill_tree()
    clocks.recover([node])
    node.start()
    insert(11)
    node.kill_tree()
    node.start()
    node.wait_ready(LONG)
    c.check(content(node)["a"][0][0] == 4, "both writes are there")


def poison_entries_in_a_named_database(c):
    directory = tempfile.mkdtemp(prefix="rqtest-", dir=c.args.dir)
    try:
        cluster, numbers = c.filled(["a", "b"], flags=bad_writes.fragile(directory))
        victim = cluster[2]
        for value, argument in (("left out", "13"), ("stands", "'%s'" % victim.mark)):
            client = sockets.connected(cluster[0])
            client.begin_execute(numbers["a"], "INSERT INTO t SELECT '%s' WHERE fragile(%s) IS NOT 'x'" % (value, argument))
            client.begin_execute(numbers["b"], "INSERT INTO t VALUES('after %s')" % value)
            wait_for("the decision", LONG, lambda value=value: SEEDED in victim.log() if value == "stands" else
                     any("all leave it out" in node.log() for node in cluster), 0.1)
            client.close()
            wait_for("a write", LONG, lambda: execute(cluster[0], "INSERT INTO t(v) VALUES(1)") and query(victim, "SELECT 1"))
        wanted = content(cluster[0])
        c.check(wanted["a"][0][0] == 3 and wanted["a"][0][2].endswith("stands") and wanted["b"][0][0] == 4, "the rows: %s" % wanted)
        c.all_have(cluster, wanted)
        c.all_agree(cluster[0])
    finally:
        shutil.rmtree(directory)


def a_witness_cluster_seeds_its_other_node(c):
    cluster, _ = c.filled(["a", "b"], size=1)
    first = cluster[0]
    wanted = content(first)
    c.drop_log(cluster)
    second = c.joiner("n2", first)
    second.wait_ready(LONG)
    c.node("w", "-witness", "-join", first.raft_address())
    wait_for("three voters", LONG, lambda: sum(n["voter"] for n in json.loads(ask(first, "GET", "/nodes?ver=2&nonvoters").body)["nodes"]) == 3, 0.2)
    second.stop()
    shutil.rmtree(store_path(second))
    second.start()
    second.wait_ready(LONG)
    c.all_have([first, second], wanted)
    first.kill_tree()
    c.all_have([second], wanted)


def a_join_with_many_databases(c):
    cluster, numbers = c.filled(["d%d" % i for i in range(c.args.databases)], size=1)
    c.drop_log(cluster)
    began = time.monotonic()
    second = c.joiner("n2", cluster[0])
    second.wait_ready(10 * LONG)
    print("%d databases: joined in %.1f s" % (len(numbers), time.monotonic() - began), flush=True)
    c.check(second.log().count(SEEDED) == 1, "one snapshot is installed")
    rows = {name: found[0][2].split(",")[0] for name, found in content(second).items()}
    c.check(rows == {name: "ordinary row of " + name for name in numbers}, "each database has its own row")
    if not c.args.compare:
        return
    found = c.all_agree(cluster[0])
    print("%d databases: compared in %.1f s" % (len(numbers), found["seconds"]), flush=True)
    c.check(found["databases"] == len(numbers) + 1 == found["tables"], "all are compared: %s" % found)


def a_silent_load_does_not_delay_a_join(c):
    """An open load prevents the checkpoint that the new member's snapshot needs. The first round has no named database."""
    cluster = c.cluster(3, ["-http-idle-timeout", "1h"])
    script = b"INSERT INTO t(v) VALUES('%s');\n" % (b"loaded" * 1000) * 1000
    for name, base in (("n4", ""), ("n5", "/databases/shop")):
        if base:
            c.need(ask(cluster[0], "PUT", base).status == 201, "a named database")
            execute(cluster[0], snapshots.TABLE, base=base)
        c.drop_log(cluster.nodes)
        before = snapshots.last_index(led(cluster))
        with contextlib.closing(http.client.HTTPConnection(cluster[0].host, cluster[0].http_port, timeout=LONG)) as upload:
            upload.request("POST", base + "/db/load", script[:-100], {"Content-Length": str(len(script))})
            wait_for("the load's first chunks", LONG, lambda: snapshots.last_index(led(cluster)) > before + 2, 0.1)
            c.need(c.joiner(name, cluster[0]).log_says(SEEDED, LONG), "%s gets its snapshot" % name)
            upload.send(script[-100:])
            response = upload.getresponse()
            text = response.read().decode()
        c.check(response.status == 503 and "nothing was loaded" in text and "waiting for a snapshot" in text, "the load: %d %s" % (response.status, text))
        c.check(query(cluster[0], "SELECT count(*) FROM t WHERE v LIKE 'loaded%'", base=base) == [(0,)], "no row of it is kept")


def a_slow_load_outlasts_a_join(c):
    """It takes longer than a silent load may, but its chunks keep coming."""
    cluster, pieces = c.cluster(), 12
    piece = b"INSERT INTO t(v) VALUES('%s');\n" % (b"loaded" * 1000) * 300
    c.drop_log(cluster.nodes)
    with contextlib.closing(http.client.HTTPConnection(cluster[0].host, cluster[0].http_port, timeout=LONG)) as upload:
        upload.request("POST", "/db/load", 2 * piece, {"Content-Length": str(pieces * len(piece))})
        joiner = c.joiner("n4", cluster[0])
        for _ in range(pieces - 2):
            time.sleep(2)
            upload.send(piece)
        response = upload.getresponse()
        text = response.read().decode()
    c.check(response.status == 200 and "error" not in text, "the load: %d %s" % (response.status, text[:200]))
    joiner.wait_ready(LONG)
    c.check(query(joiner, "SELECT count(*) FROM t WHERE v LIKE 'loaded%'") == [(300 * pieces,)], "the new member has its rows")


TESTS = [a_silent_load_does_not_delay_a_join, a_slow_load_outlasts_a_join,
         a_join_during_writes_creates_drops_and_forks, a_transfer_is_killed_at_each_step,
         a_transfer_resumes_after_broken_connections, a_changed_row_is_named_and_repaired,
         the_background_check_finds_a_deleted_directory, the_background_check_returns_while_databases_are_created,
         a_single_node_serves_its_other_databases, a_recovery_keeps_every_database,
         an_outdated_log_catches_up_with_its_databases, a_log_that_contradicts_a_database_is_not_applied,
         a_crash_after_a_recovery_that_lowers_the_clock, poison_entries_in_a_named_database,
         a_witness_cluster_seeds_its_other_node, a_join_with_many_databases]

if __name__ == "__main__":
    parser = cases.arguments(__doc__)
    parser.add_argument("--databases", type=int, default=300, help="for the join with many databases")
    parser.add_argument("--compare", action="store_true", help="compare them after that join")
    sys.exit(cases.main(TESTS, Case, parser.parse_args()))
