#!/usr/bin/env python3
"""A damaged database is repaired by itself, from any member, while its neighbors keep serving and keep their history."""

import contextlib
import itertools
import os
import pathlib
import random
import re
import shutil
import signal
import sqlite3
import subprocess
import sys
import tempfile
import threading
import time
from concurrent.futures import ThreadPoolExecutor

sys.path.insert(0, os.path.join(os.path.dirname(os.path.abspath(__file__)), ".."))
import cases
from cluster_nodes import PATIENT, Refused, led, processes, signal_all, wait_for
from http_api.base_urls import Base, refusal
from http_api.lifecycle import made
from replication import database_snapshots
from replication.bad_writes import fragile
from replication.database_snapshots import LONG, SEEDED, Churn, content, store_path
from replication.divergence import equal_everywhere
from rqnode import HttpFailure

DAMAGED = (503, "DATABASE_DAMAGED")
ROWS = "WITH RECURSIVE n(i) AS (SELECT 1 UNION ALL SELECT i + 1 FROM n WHERE i < %d) INSERT INTO t(v) SELECT %s FROM n"
SUMMARY = "SELECT count(*) || ' ' || total(length(v)) || ' ' || total(unicode(v) * id) FROM t"


def directory(node, name):
    number = Base(node).json("GET", "/databases/" + name)["id"]
    return pathlib.Path(store_path(node, "databases", number) if number else store_path(node))


def repairs(node):
    """By the name of the database. Empty while the store restarts."""
    with contextlib.suppress(Refused, HttpFailure, KeyError):
        return {d["name"]: d for d in Base(node).json("GET", "/status?key=store.repairs")["databases"]}
    return {}


def await_state(node, name, state, count=1):
    return wait_for("%s to be %s on %s" % (name, state, node.node_id), LONG,
                    lambda: [d for d in [repairs(node).get(name, {})] if d.get("state") == state and d["found"] >= count], 0.05)[0]


def read(node, name, sql=SUMMARY, level="none"):
    return Base(node, name).ask("POST", "/db/query?level=" + level, [sql])


def summary(node, name):
    def attempt():
        with contextlib.suppress(Refused, HttpFailure):
            return Base(node, name).values(SUMMARY)
    return wait_for("%s to serve %s" % (node.node_id, name), LONG, attempt, 0.1)


def flip(path, table="t"):
    """Damages the root page of the table, in the file of a stopped node."""
    with contextlib.closing(sqlite3.connect("file:%s?immutable=1" % (path / "db.sqlite"), uri=True)) as db:
        page = db.execute("SELECT rootpage FROM sqlite_master WHERE name = ?", [table]).fetchone()[0]
    with open(path / "db.sqlite", "r+b") as f:
        f.seek(page * 4096 - 1)
        byte = f.read(1)[0]
        f.seek(-1, os.SEEK_CUR)
        f.write(bytes([byte ^ 1]))


def break_schema(path):
    with open(path / "db.sqlite", "r+b") as f:
        f.write(bytes(4096))


def damage(node, name, how=flip):
    summary(node, name)
    path = directory(node, name)
    node.stop()
    how(path)
    node.start()
    return path


def lead(nodes, node):
    node.wait_ready(LONG)
    wait_for("%s to lead" % node.node_id, LONG,
             lambda: led(nodes) is node or not Base(led(nodes)).ask("POST", "/leader?wait=true", {"id": node.node_id}), 0.2)


def files_with(node, text):
    found = []
    for path in [pathlib.Path(parent, name) for parent, _, names in os.walk(store_path(node)) for name in names]:
        with contextlib.suppress(OSError):
            found += [str(path)] if text.encode() in path.read_bytes() else []
    return found


def raft_bytes(nodes):
    """What they have sent on their present connections to each other."""
    ports = " or ".join("%s = :%s" % (end, node.raft_address().rpartition(":")[2]) for node in nodes for end in ("sport", "dport"))
    listing = subprocess.run(["ss", "-Htin", "state", "established", "( %s )" % ports], capture_output=True, text=True, check=True)
    return sum(map(int, re.findall(r"bytes_sent:(\d+)", listing.stdout)))


class Writer(threading.Thread):
    """Inserts rows through one node, and counts those that it has acknowledged."""

    def __init__(self, node, name, value="'w'"):
        super().__init__(daemon=True)
        self.base, self.value, self.ending, self.count, self.failure = Base(node, name), value, False, 0, None
        self.start()

    def run(self):
        try:
            while not self.ending:
                self.base.execute("INSERT INTO t(v) VALUES(%s)" % self.value)
                self.count += 1
                time.sleep(0.005)
        except (Refused, HttpFailure) as e:
            self.failure = e

    def end(self, c):
        self.ending = True
        self.join()
        c.check(self.failure is None, "a write to %s failed: %s" % (self.base.name, self.failure))
        return self.count


class Case(database_snapshots.Case):
    def tenants(self, names, rows=200, flags=(), value="hex(randomblob(50))", size=3):
        cluster = self.started(size, [*PATIENT, *flags])
        for name in names:
            base = Base(led(cluster)).fill() if name == "default" else made(led(cluster), name)
            base.execute(ROWS % (rows, value))
        return cluster

    def equal(self, nodes, name):
        found = {summary(node, name)[0] for node in nodes}
        self.check(len(found) == 1, "%s differs: %s" % (name, found))
        return int(found.pop().split()[0])

    def without_snapshots(self, nodes):
        self.check(not any(SEEDED in node.log() for node in nodes), "a snapshot has replaced all databases")


def a_repair_among_many_transfers_little(c):
    """All traffic between the nodes counts, until the copy is confirmed. The rows don't compress."""
    cluster = c.tenants(["shop"], rows=300, value="randomblob(1000)")
    leader, victim = led(cluster), cluster.followers()[0]
    with ThreadPoolExecutor(8) as pool:
        list(pool.map(lambda i: made(leader, "d%d" % i), range(c.args.databases)))
    index = Base(leader, "shop").execute("INSERT INTO t(v) VALUES(1)", params="raft_index")["raft_index"]
    summary(victim, "shop")
    Base(victim).ask("POST", "/snapshot")
    wait_for("the comparison", LONG, lambda: equal_everywhere(cluster, index - 1), 0.2)
    path, before = directory(victim, "shop"), raft_bytes(cluster)
    size = (path / "db.sqlite").stat().st_size
    flip(path, "who")
    read(victim, "shop", "SELECT * FROM who")
    await_state(victim, "shop", "repaired")
    wait_for("the copy to be confirmed", LONG, lambda: repairs(victim)["shop"]["last_repair"]["confirmed"], 0.2)
    wait_for("the comparison", LONG, lambda: equal_everywhere(cluster, index - 1), 0.2)
    sent = raft_bytes(cluster) - before
    print("%d bytes were sent for a database of %d, among %d" % (sent, size, c.args.databases))
    c.check(size // 2 < sent <= 2 * size + 1_000_000, "the transfer: %d bytes for %d" % (sent, size))


def a_leader_repairs_one_database(c):
    cluster = c.tenants(["shop", "neighbor"], rows=5000)
    victim, other = cluster[0], cluster[1]
    mistake = Base(other, "neighbor").execute("DELETE FROM who", params="raft_index")["raft_index"]
    path = damage(victim, "shop", lambda path: flip(path, "who"))
    lead(cluster, victim)
    size, inode = (path / "db.sqlite").stat().st_size, (directory(victim, "neighbor") / "db.sqlite").stat().st_ino
    writers = [Writer(other, "shop"), Writer(victim, "neighbor")]
    first = read(victim, "shop", "SELECT * FROM who")
    c.check(refusal(first) == DAMAGED or b"secret-of-shop" in first.body, "the read: %s %s" % (first.status, first.body))
    found = await_state(victim, "shop", "repaired")
    wait_for("more writes", LONG, lambda until=writers[0].count + 20: writers[0].count > until or writers[0].failure)
    counts = [writer.end(c) for writer in writers]
    c.check([c.equal(cluster, name) - 5000 for name in ("shop", "neighbor")] == counts, "writes are applied once: %s" % counts)
    c.check(Base(victim, "shop").values("SELECT * FROM who") == ["secret-of-shop"], "the damaged row")
    c.check(led(cluster) is victim, "the leader has stayed")
    c.check(found["cause"] == "page" and found["last_repair"]["source"] in ("n2", "n3"), "the status: %s" % found)
    c.check(0 < found["last_repair"]["bytes"] <= 2 * size, "the transfer: %s of %d bytes" % (found, size))
    c.check('The database "shop" was repaired' in victim.log() and (path / "aside/1/db.sqlite").exists(), "the log and the quarantine")
    c.check((directory(victim, "neighbor") / "db.sqlite").stat().st_ino == inode, "the neighbor's file has stayed")
    undone = Base(victim, "neighbor").ask("POST", "/db/undo?from=%d&to=%d" % (mistake, mistake))
    c.check(undone.status == 200, "the neighbor's history: %s %s" % (undone.status, undone.body))
    wait_for("the copy to be confirmed", LONG, lambda: repairs(victim)["shop"]["last_repair"]["confirmed"], 0.2)
    c.without_snapshots(cluster)

    Base(other).json("DELETE", "/databases/shop")
    Base(other).json("POST", "/databases/shop/purge")
    wait_for("the purge to delete the quarantine", LONG, lambda: not files_with(victim, "secret-of-shop") and not repairs(victim), 0.3)


def three_nodes_with_different_damage_all_heal(c):
    faults = {"a": flip, "b": shutil.rmtree, "c": lambda path: (path / "state").write_bytes(b"rotten")}
    cluster = c.tenants(faults)
    wanted = {name: summary(node, name) for node in cluster for name in faults}
    paths = [directory(node, name) for node, name in zip(cluster, faults, strict=True)]
    cluster.stop()
    for path, how in zip(paths, faults.values(), strict=True):
        how(path)
    cluster.start()
    cluster.wait_ready(LONG)
    c.check(all(summary(node, name) == wanted[name] for node in cluster for name in faults), "all rows are back")
    for node, name in zip(cluster, faults, strict=True):
        await_state(node, name, "repaired")
        wait_for("the copy to be confirmed", LONG, lambda node=node, name=name: repairs(node)[name]["last_repair"]["confirmed"], 0.2)
    c.all_agree(led(cluster))
    c.without_snapshots(cluster)


def two_copies_of_one_voter_wait_for_the_replica(c):
    cluster = c.tenants(["shop"])
    replica = c.node("r1", *PATIENT, "-join", cluster[0].raft_address(), "-raft-non-voter")
    victims = cluster.followers()
    paths = [directory(node, "shop") for node in victims]
    for node in (replica, *victims):
        summary(node, "shop")
    for node in (replica, *victims):
        node.stop()
    for node, path in zip(victims, paths, strict=True):
        break_schema(path)
        node.start()
    for node in victims:
        summary(node, "shop")
        await_state(node, "shop", "repaired")
    c.check(not any(repairs(node)["shop"]["last_repair"]["confirmed"] for node in victims), "one lineage has confirmed itself")
    replica.start()
    wait_for("both copies to be confirmed", LONG, lambda: all(repairs(node)["shop"]["last_repair"]["confirmed"] for node in victims), 0.2)


def files_that_vanish_under_a_running_node_are_repaired(c):
    faults = {"a": lambda path: (path / "db.sqlite").unlink(), "b": shutil.rmtree}
    cluster = c.tenants(faults)
    victim = cluster.followers()[0]
    for name, how in faults.items():
        summary(victim, name)
        Base(victim).ask("POST", "/snapshot")
        how(directory(victim, name))
        Base(led(cluster), name).execute("INSERT INTO t(v) VALUES(1)")
        Base(victim).ask("POST", "/snapshot")
        await_state(victim, name, "repaired")
        c.check(c.equal(cluster, name) == 201 and (directory(victim, name) / "db.sqlite").exists(), "the files are back")
    c.check("restarting" not in victim.log(), "the other databases were not interrupted")


def the_default_database_is_repaired_by_itself(c):
    """First a page of a table, and then the schema, without which its files don't open."""
    cluster = c.tenants(["default", "neighbor"])
    victim, other = cluster.followers()
    inode = (directory(victim, "neighbor") / "db.sqlite").stat().st_ino
    for count, how in enumerate((flip, break_schema), 1):
        writers = [Writer(other, "default"), Writer(other, "neighbor")]
        lead(cluster, other)
        damage(victim, "default", how)
        summary(victim, "default")
        await_state(victim, "default", "repaired", count)
        victim.wait_ready(LONG)
        for writer in writers:
            writer.end(c)
            c.equal(cluster, writer.base.name)
    c.check((directory(victim, "neighbor") / "db.sqlite").stat().st_ino == inode, "the neighbor's file has stayed")
    c.all_agree(other)
    c.without_snapshots(cluster)


def a_single_node_keeps_its_neighbors_without_the_default_database(c):
    node = c.tenants(["default", "neighbor"], size=1)[0]
    wanted = summary(node, "neighbor")
    path = damage(node, "default", break_schema)
    for _ in range(2):
        c.check(summary(node, "neighbor") == wanted, "the neighbor is served")
        await_state(node, "default", "damaged")
        c.check(refusal(read(node, "default", "SELECT count(*) FROM sqlite_schema")) == DAMAGED, "the placeholder is not served")
        Base(node, "neighbor").execute("INSERT INTO who VALUES(1)")
        node.kill_tree()
        node.start()
    c.check(b"secret-of-default" in (path / "aside/1/db.sqlite").read_bytes(), "its file is kept")
    node.stop()
    (path / "placeholder").unlink()
    node.start()
    node.wait_ready(LONG)
    await_state(node, "default", "resolved")
    c.check(Base(node).fill().values("SELECT count(*) FROM t") == [0] and Base(node, "neighbor").values("SELECT count(*) FROM who") == [3],
            "the operator continues with an empty one")


def a_damaged_source_is_passed_over(c):
    """Until the healthy node returns, both others serve their intact pages."""
    cluster = c.tenants(["shop"])
    c.equal(cluster, "shop")
    wanted = summary(cluster[0], "shop")
    paths = [directory(node, "shop") for node in cluster]
    cluster.stop()
    flip(paths[0], "t")
    flip(paths[1], "who")
    cluster.start(cluster[:2])
    cluster.wait_ready(LONG, cluster[:2])
    c.check(refusal(read(cluster[0], "shop")) == DAMAGED, "the damaged page is refused")
    wait_for("the attempt to fail", LONG, lambda: "damaged too" in repairs(cluster[0]).get("shop", {}).get("problem", ""), 0.1)
    await_state(cluster[1], "shop", "damaged")
    c.check(Base(cluster[0], "shop").values("SELECT * FROM who") == ["secret-of-shop"] and summary(cluster[1], "shop") == wanted, "intact pages")
    cluster[0].stop()
    cluster.start([cluster[0], cluster[2]])
    for node in cluster[:2]:
        await_state(node, "shop", "repaired")
    c.check(c.equal(cluster, "shop") == 200, "all rows are back")
    c.without_snapshots(cluster)


def a_large_repair_outlasts_kills(c):
    """Of the receiver, and of the source's consensus, which loses chunks. Writes overflow the spool's memory."""
    rng = random.Random(c.args.seed)
    cluster = c.tenants(["shop"], rows=400, value="randomblob(50000)")
    leader = led(cluster)
    victim, source = cluster.followers()
    for count, (node, service) in enumerate([(victim, "rq-store"), (source, "rq-consensus"), (victim, "all")] * c.args.rounds, 1):
        path = damage(victim, "shop", lambda path: flip(path, "who"))
        writer = Writer(leader, "shop", "'%s'" % ("w" * 20000))
        victim.wait_ready(LONG)
        read(victim, "shop", "SELECT * FROM who")
        wait_for("the transfer", LONG, lambda path=path, count=count: (path / "repair").exists() or (path / "aside" / str(count)).exists(), 0.002)
        time.sleep(rng.random() * 0.2)
        if service == "all":
            node.kill_tree()
            node.start()
        else:
            signal_all(processes(node, service), signal.SIGKILL)
        await_state(victim, "shop", "repaired", count)
        writer.end(c)
        c.equal(cluster, "shop")
        c.check(Base(victim, "shop").values("SELECT * FROM who") == ["secret-of-shop"], "the damaged row")
        c.check(not (path / "repair").exists() and not (path / "repaired").exists(), "the staged files are gone")
    c.all_agree(leader)
    c.without_snapshots(cluster)


def a_fork_during_a_repair_holds_no_checkpoints(c):
    """The repaired source applies the fork's entry, but the fork is repaired by itself."""
    cluster = c.tenants(["shop"], rows=400, value="randomblob(50000)")
    leader, victim = led(cluster), cluster.followers()[0]
    root = Base(leader)
    path = damage(victim, "shop", break_schema)
    wait_for("the transfer", LONG, lambda: any(file.stat().st_size for file in path.glob("repair/*")) or (path / "aside/1").exists(), 0.002)
    receiver, sources = processes(victim, "rq-store"), [proc for node in cluster if node is not victim for proc in processes(node, "rq-store")]
    try:    # The transfer must last until the receiver has given up copying the fork.
        signal_all(receiver, signal.SIGSTOP)
        c.need(root.ask("POST", "/databases/shop/fork/copy").status == 201, "a fork")
        signal_all(sources, signal.SIGSTOP)
        signal_all(receiver, signal.SIGCONT)
        wait_for("the fork to fail", LONG, lambda: "is a fork of a database that is damaged" in victim.log() or (path / "aside/1").exists(), 0.05)
    finally:
        signal_all(receiver + sources, signal.SIGCONT)
    await_state(victim, "shop", "repaired")
    c.equal(cluster, "copy")
    path = directory(victim, "copy")
    Base(leader, "shop").execute("INSERT INTO t(v) VALUES(1)")
    root.json("DELETE", "/databases/copy")
    root.json("POST", "/databases/copy/purge")
    wait_for("the purge, which needs a checkpoint of all databases", LONG, lambda: not path.exists(), 0.2)
    c.equal(cluster, "shop")


def repairs_during_forks_and_purges(c):
    rng = random.Random(c.args.seed)
    cluster, numbers = c.filled(["a", "b", "c"], flags=PATIENT, row_bytes=100_000)
    leader = led(cluster)
    victim = cluster.followers()[0]
    churn = Churn(leader, numbers)
    try:
        for _ in range(3 * c.args.rounds):
            time.sleep(1.5)
            victim.stop()
            for path in pathlib.Path(store_path(victim, "databases")).iterdir():
                if rng.random() < 0.5:
                    shutil.rmtree(path)
            victim.start()
            victim.wait_ready(LONG)
    finally:
        churn.end()
    c.need(churn.failure is None, "a change failed: %s" % churn.failure)
    wanted = content(leader)
    c.check({name: rows[0][0] for name, rows in wanted.items()} == churn.rows, "rows: %s" % churn.rows)
    c.all_have(cluster, wanted)
    c.check("was repaired" in victim.log(), "nothing was repaired")


def a_second_divergence_stops_only_that_database(c):
    with tempfile.TemporaryDirectory(prefix="rqtest-", dir=c.args.dir) as extension:
        cluster = c.tenants(["shop", "neighbor"], flags=fragile(extension))
        leader, victim = led(cluster), cluster.followers()[0]
        for name, state, count in (("shop", "repaired", 1), ("neighbor", "repaired", 1), ("shop", "out_of_service", 2)):
            Base(leader, name).execute("INSERT INTO who VALUES(1)", "DELETE FROM who WHERE fragile('not %s')" % victim.mark)
            c.check(await_state(victim, name, state, count)["cause"] == "diverged", "the cause")
            wait_for("the copy to be confirmed", LONG, lambda name=name: repairs(victim)[name]["last_repair"]["confirmed"], 0.2)
        Base(leader).ask("POST", "/databases/shop/fork/copy")
        c.check(await_state(victim, "copy", "repaired")["cause"] == "diverged", "a fork of the diverged database is repaired")
        Base(leader).ask("POST", "/leader", {"id": victim.node_id})
        time.sleep(2)
        wait_for("a node that can send snapshots to lead", LONG, lambda: led(cluster) is not victim, 0.2)
        for restarts in range(2):
            c.check(refusal(read(victim, "shop")) == DAMAGED, "the diverged database is refused")
            c.check(refusal(Base(victim, "shop").ask("POST", "/db/execute", ["DELETE FROM t"])) == DAMAGED, "and so are its writes")
            Base(victim, "neighbor").execute("INSERT INTO t(v) VALUES(1)")
            path = directory(victim, "shop")
            victim.stop()
            if restarts:
                shutil.rmtree(path / "aside")
            victim.start()
            victim.wait_ready(LONG)
        await_state(victim, "shop", "repaired", 2)
        c.all_agree(leader)
        c.without_snapshots(cluster)


def forks_of_wrong_rows_are_repaired(c):
    """No outcome shows the wrong row. The ballast keeps the background comparison from the forks."""
    for source, mishap in (("default", None), ("shop", "restart"), ("shop", "purge")):
        with tempfile.TemporaryDirectory(prefix="rqtest-", dir=c.args.dir) as extension:
            cluster = c.tenants(["default", "ballast", "shop"], flags=fragile(extension))
            leader, victim = led(cluster), cluster.followers()[0]
            root = Base(leader)
            Base(leader, "ballast").execute(ROWS % (300_000, "i"))
            forks = [(source, "early"), (source, "child"), ("child", "grandchild"), (source, "sibling"), (source, "dropped")]
            for parent, fork in forks:
                c.need(root.ask("POST", "/databases/%s/fork/%s" % (parent, fork)).status == 201, "a fork")
                if fork == "early":
                    Base(leader, source).execute("INSERT INTO t(id, v) VALUES(0, fragile('not %s'))" % victim.mark)
            for name in ("child", "dropped"):
                root.json("DELETE", "/databases/" + name)
            root.json("POST", "/databases/child/purge")
            Base(leader, source).execute("DELETE FROM who WHERE fragile('not %s')" % victim.mark)
            wait_for("the divergence", LONG, lambda: source in repairs(victim), 0.01)
            if mishap:
                victim.kill_tree()
                if mishap == "purge":
                    root.json("DELETE", "/databases/" + source)
                    root.json("POST", "/databases/%s/purge" % source)
                victim.start()
                lead(cluster, next(node for node in cluster if node not in (leader, victim)))
            wrong = {"grandchild", "sibling", "dropped"} | (set() if mishap == "purge" else {source})
            for name in wrong:
                c.check(await_state(victim, name, "repaired")["cause"] == "diverged", "the cause of " + name)
            root.json("POST", "/databases/dropped/undrop")
            for name in wrong:
                summary(victim, name)
                c.check(Base(victim, name).values("SELECT v FROM t WHERE id = 0") == [1], "the row of " + name)
            wait_for("all copies to be confirmed", LONG, lambda: all(d.get("last_repair", {}).get("confirmed") for d in repairs(victim).values()), 0.2)
            wait_for("a status with only these databases", LONG, lambda: repairs(victim).keys() == wrong, 0.2)
            notes = pathlib.Path(store_path(victim, "repairs"))
            wait_for("all suspicions to end", LONG, lambda: not any(notes.read_bytes()[24::520]), 0.2)
            c.check(not any("broke the message contract" in node.log() for node in cluster), "the nodes have rejected each other's messages")
            c.without_snapshots(cluster)
            for node in cluster:
                node.stop()


def an_erasure_reaches_the_quarantine(c):
    """Also one that the damaged database has missed."""
    cluster = c.tenants(["shop"])
    leader, victim = led(cluster), cluster.followers()[0]
    summary(victim, "shop")
    path = directory(victim, "shop")
    victim.stop()
    flip(path, "who")
    Base(leader, "shop").execute("DELETE FROM who")
    Base(leader, "shop").json("POST", "/db/history/forget")
    victim.start()
    await_state(victim, "shop", "repaired")
    wait_for("the erasure", LONG, lambda: (path / "aside/1").exists() and not files_with(victim, "secret-of-sho"), 0.3)
    c.equal(cluster, "shop")


def a_purge_reaches_a_quarantine_of_all_databases(c):
    cluster = c.tenants(["default", "shop", "neighbor"])
    victim = cluster.followers()[0]
    summary(victim, "neighbor")
    summary(victim, "shop")
    damage(victim, "default", lambda path: (path / "state").write_bytes(b"rotten"))
    c.equal(cluster, "shop")
    c.need(any("aside" in path for path in files_with(victim, "secret-of-shop")), "all databases were quarantined")
    Base(victim).json("DELETE", "/databases/shop")
    Base(victim).json("POST", "/databases/shop/purge")
    wait_for("the purge", LONG, lambda: not files_with(victim, "secret-of-shop"), 0.3)
    c.check(any("aside" in path for path in files_with(victim, "secret-of-neighbor")), "the neighbor's copy is kept")


def a_lone_default_database_gets_a_snapshot(c):
    """Without a catalog, that is the same."""
    cluster = c.tenants(["default"])
    nodes = itertools.cycle(cluster)
    for is_leader in (False, True):
        victim = next(nodes)
        wanted = summary(victim, "default")
        path = pathlib.Path(store_path(victim))
        victim.stop()
        flip(path)
        victim.start()
        victim.wait_ready(LONG)
        Base(led(cluster)).ask("POST", "/leader?wait=true", {"id": (victim if is_leader else cluster[2]).node_id})
        c.check(summary(victim, "default") == wanted, "all rows are back")
        c.check(await_state(victim, "default", "repaired")["cause"] == "page", "the status")


if __name__ == "__main__":
    parser = cases.arguments(__doc__)
    parser.add_argument("--databases", type=int, default=20)
    parser.add_argument("--rounds", type=int, default=1)
    parser.add_argument("--seed", type=int, default=1)
    sys.exit(cases.main([a_repair_among_many_transfers_little, a_leader_repairs_one_database, three_nodes_with_different_damage_all_heal,
                         two_copies_of_one_voter_wait_for_the_replica, files_that_vanish_under_a_running_node_are_repaired,
                         the_default_database_is_repaired_by_itself, a_single_node_keeps_its_neighbors_without_the_default_database,
                         a_damaged_source_is_passed_over, a_large_repair_outlasts_kills, a_fork_during_a_repair_holds_no_checkpoints,
                         repairs_during_forks_and_purges, a_second_divergence_stops_only_that_database, forks_of_wrong_rows_are_repaired,
                         an_erasure_reaches_the_quarantine, a_purge_reaches_a_quarantine_of_all_databases,
                         a_lone_default_database_gets_a_snapshot], Case, parser.parse_args()))
