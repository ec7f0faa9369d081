#!/usr/bin/env python3
"""Clocks that are wrong by a year destroy nothing, and rqctl clock repairs the cluster's time (docs/clocks.md)."""

import calendar
import datetime
import json
import os
import sqlite3
import struct
import subprocess
import sys
import time
from dataclasses import replace

sys.path.insert(0, os.path.join(os.path.dirname(os.path.abspath(__file__)), ".."))
import cases
import rqproxy
from access import harness
from cluster_nodes import PATIENT, led, wait_for
from replication.clocks import build_clock
from rqnode import free_port

LONG, DAY, YEAR = 60.0, 86400, 365 * 86400
STORE_TICKS = 2.5   # seconds within which the store has looked for expired history


class Clocks:
    """Nodes with access control, whose wall clocks the test sets while they run."""

    def __init__(self, c, size, *flags):
        ports = [(free_port(), free_port()) for _ in range(size)]
        join = ["-bootstrap-expect", str(size), "-join", ",".join(f"127.0.0.1:{raft}" for _, raft in ports), *PATIENT] if size > 1 else []
        self.c = c
        self.nodes = [c.node(f"n{i + 1}", "-auth", "users.json", *join, *flags, start=False, ports=ports[i]) for i in range(size)]
        self.library = build_clock(self.nodes[0].work_dir)
        self.admin = harness.Caller(self.nodes[0], harness.basic(harness.ADMIN, harness.ADMIN_PASSWORD))
        for node in self.nodes:
            harness.write_users(node, harness.FILE_USERS)
        self.set(0)

    def set(self, ahead, nodes=None):
        for node in nodes or self.nodes:
            fd = os.open(os.path.join(node.work_dir, "ahead"), os.O_WRONLY | os.O_CREAT)
            os.write(fd, struct.pack("q", ahead))
            os.close(fd)

    def start(self):
        for node in self.nodes:
            os.environ.update(LD_PRELOAD=self.library, CLOCK_AHEAD_FILE=os.path.join(node.work_dir, "ahead"))
            try:
                node.start()
            finally:
                del os.environ["LD_PRELOAD"], os.environ["CLOCK_AHEAD_FILE"]
        for node in self.nodes:
            node.wait_ready(LONG)

    def restart(self, ahead):
        for node in self.nodes:
            node.kill_tree()
        self.set(ahead)
        self.start()

    def rqctl(self, *words, node=None):
        done = harness.tool(self.c, node or self.nodes[-1], "rqctl", *words)
        self.c.need(done.returncode == 0, f"rqctl {words}: {done.stdout} {done.stderr}")
        return done.stdout + done.stderr

    def alarms(self):
        return {alarm["name"] for alarm in self.admin.json("GET", "/status?key=cluster_alarms")} & {"clock_jumped", "sql_time_stands"}

    def await_alarms(self, *names):
        wait_for(f"the alarms {names}", LONG, lambda: self.alarms() == set(names), 0.1)

    def of_each(self):
        return [self.admin.on(node).json("GET", "/status?key=store.raft.clock") for node in self.nodes]

    def await_all(self, what, holds):
        wait_for(what, LONG, lambda: all(holds(clock) for clock in self.of_each()), 0.05)
        self.of_each()      # Consensus informs its gateway at the end of a loop iteration, so before these responses.

    def await_agreement(self):
        """Until a node has heard that the others' clocks were set too, it takes its own for wrong, and uses their old time."""
        self.await_all("the clocks to agree", lambda clock: clock["compared_with"] == len(self.nodes) - 1 and abs(clock["offset_us"]) < 5e6)

    def await_sql_time(self, ahead):
        def off():
            self.admin.sql("REPLACE INTO now VALUES(1, unixepoch())")
            return self.admin.rows("SELECT at FROM now")[0][0] - time.time() - ahead
        wait_for(f"SQL's time to be {ahead} s ahead", LONG, lambda: abs(off()) < 600, 0.1)

    def tenant(self):
        """Creates the database shop, a dropped one, and a revoked token. Returns the owner, and that token's Caller."""
        admin = self.admin
        wait_for("access control", LONG, lambda: admin.json("PUT", "/access"))
        admin.sql("CREATE TABLE now(id INTEGER PRIMARY KEY, at)", "CREATE TABLE t(v)")
        for name in ("shop", "old"):
            admin.json("PUT", "/databases/" + name)
            admin.within(name).sql("CREATE TABLE t(v)", f"INSERT INTO t VALUES('{name}')")
        admin.json("DELETE", "/databases/old")
        admin.role("shop", harness.grant("select,insert,update,delete,schema,past,load", "shop"))
        admin.user("shop", "shop")
        kept, revoked = admin.new_token("shop", "90d"), admin.new_token("shop", "90d")
        admin.json("DELETE", "/access/tokens/" + revoked["id"])
        return [admin.using(harness.bearer(made["token"])).within("shop") for made in (kept, revoked)]


def seconds_of(timestamp):
    return calendar.timegm(time.strptime(timestamp[:19], "%Y-%m-%dT%H:%M:%S"))


def status(caller):
    return caller.request("POST", "/db/query", ["SELECT 1"]).status


def write_once(caller, value, deadline=None, path="/db/execute"):
    headers = {"Idempotency-Key": value, **({"X-Rq-Deadline": str(deadline)} if deadline else {})}
    insert = f"INSERT INTO t VALUES('{value}')"
    body = {"/db/load": insert.encode(), "/v2/pipeline": {"requests": [{"type": "execute", "stmt": {"sql": insert}}]}}.get(path, [insert])
    return caller.request("POST", path, body, headers).status


def write_in_all_ways(callers):
    return {write_once(caller, f"once{i}", path=path) for caller in callers
            for i, path in enumerate(("/db/execute", "/db/execute?queue&wait", "/db/load", "/v2/pipeline"))}


def repeated(caller):
    return caller.rows("SELECT v FROM t GROUP BY v HAVING count(*) > 1")


def cluster_time(caller):
    return int(caller.request("GET", "/readyz").get("x-rq-clock"))


def a_year_ahead_and_back(c):
    k = Clocks(c, 3)
    k.start()
    owner, revoked = k.tenant()
    writers = (k.admin, k.admin.within("shop"))
    before = cluster_time(k.admin)      # before the last write: a jump also takes in the idle time since then
    c.check(write_in_all_ways(writers) == {200}, "writes with keys")
    proxy = rqproxy.started(c, k.nodes)

    k.set(YEAR)
    k.await_agreement()
    k.await_sql_time(YEAR)
    k.await_alarms("clock_jumped")
    k.await_all("all nodes to apply the jump", lambda clock: clock["jumps"])
    c.check(status(owner) == 401, "the token has expired by that date")
    c.check("jumped from" in k.rqctl("clock"), "rqctl clock shows the jump")
    passed = cluster_time(k.admin) - before
    c.check(0 < passed < 3600e6, f"cluster time has moved by {passed} us")
    c.check(write_in_all_ways(writers) == {200}, "their retries")

    # This write's record is deleted while the clock is ahead. Its deadline must stay passed after the reset.
    deadline = wait_for("a write in time", LONG, lambda: write_once(writers[1], "late", d := cluster_time(k.admin) + 500000) == 200 and d)
    wait_for("its record to go", LONG, lambda: write_once(writers[1], str(time.time()), cluster_time(k.admin) + 20000000) == 200 and
             not writers[1].rows("SELECT 1 FROM sqlite_rq_answers WHERE key = CAST('late' AS BLOB)"), 0.3)

    k.set(0)
    wait_for("the token to work again", LONG, lambda: status(owner) == 200)
    c.check(status(owner.using(harness.bearer(k.admin.new_token("shop", "1h")["token"]))) == 200, "a new token works")
    k.await_alarms("sql_time_stands")
    c.check("rqctl clock reset" in k.rqctl("clock"), "rqctl clock names the remedy")
    k.rqctl("clock", "reset", "--yes", node=proxy)
    replace(owner, node=proxy).sql("INSERT INTO t VALUES('proxied')")
    k.await_sql_time(0)
    k.await_alarms()

    for restarts in (False, True):
        if restarts:
            k.restart(0)
            led(k.nodes)
        for node in k.nodes:
            c.check(write_once(writers[1].on(node), "late", deadline) == 504, "a late copy is refused")
            c.check(write_in_all_ways([caller.on(node) for caller in writers]) == {200}, "retries after the reset")
            c.check((status(owner.on(node)), status(revoked.on(node))) == (200, 401), "only the revoked token is refused")
        c.check(not repeated(writers[0]) and not repeated(writers[1]), "no write ran twice")
    k.admin.json("POST", "/databases/old/undrop")
    c.check(k.admin.within("old").rows("SELECT v FROM t") == [("old",)], "the dropped database is whole")
    k.rqctl("consistency")


def clocks_that_are_set_in_turn(c):
    """The first one is off until the others follow. As soon as its node has heard of that, it uses the new date."""
    k = Clocks(c, 3)
    k.start()
    owner, _ = k.tenant()
    k.await_agreement()
    for first, ahead, expected in zip(k.nodes, (YEAR, 0, YEAR), (401, 200, 401), strict=True):
        logged = len(first.log())
        k.set(ahead, [first])
        wait_for("it to notice", LONG, lambda node=first, at=logged: "it doesn't lead until it is set" in node.log()[at:], 0.05)
        k.set(ahead)
        k.await_agreement()
        found = [status(owner.on(node)) for node in k.nodes]
        c.check(found == [expected] * 3, f"{ahead} s ahead, the token gets {found}")


def history_outlives_a_jump_until_it_is_confirmed(c):
    k = Clocks(c, 1, "-history-time", "10m")
    k.start()
    k.tenant()
    callers = (k.admin, k.admin.within("shop"))
    indexes = [caller.sql("INSERT INTO t VALUES('first')", params="raft_index")["raft_index"] for caller in callers]
    for caller in callers:
        caller.sql("DELETE FROM t")
    k.nodes[0].stop()       # so that a checkpoint moves the old states into the history's files

    def past():
        return [caller.request("POST", f"/db/query?as_of={index}", ["SELECT v FROM t"]) for caller, index in zip(callers, indexes, strict=True)]

    def tokens():
        return k.admin.json("GET", "/access/tokens")["tokens"]
    k.restart(YEAR)
    k.await_sql_time(YEAR)
    k.await_alarms("clock_jumped")
    c.stays("the history is deleted", STORE_TICKS, lambda: all(b"first" in response.body for response in past()))
    c.check(callers[1].request("GET", f"/db/undo?from={indexes[1] + 1}&to={indexes[1] + 2}").status == 200, "the DELETE can still be undone")
    dropped = k.admin.json("GET", "/databases")["dropped"]
    c.check(len(tokens()) == 1 and len(dropped) == 1, "the token and the dropped database are kept")
    c.check(abs(seconds_of(dropped[0]["expires"]) - time.time() - YEAR - DAY) < DAY, f"its deferred expiry is shown: {dropped}")
    c.check("clock has jumped" in k.nodes[0].log(), "the jump is logged")

    c.check(harness.tool(c, k.nodes[0], "rqctl", "clock", "confirm").returncode != 0, "it asks first")
    k.rqctl("clock", "confirm", "--yes")
    k.await_alarms()
    k.await_sql_time(YEAR)
    c.check(not tokens() and not k.admin.json("GET", "/databases")["dropped"], "what has expired is deleted")
    c.check(json.loads(k.rqctl("clock", "--json"))["jumps"] == [], "no jump is left")
    k.restart(YEAR)
    wait_for("the history to go", LONG, lambda: past()[0].status == 410, 0.2)


def a_year_behind(c):
    """An edge device boots with an old date, takes writes, and then gets the time."""
    k = Clocks(c, 1)
    k.start()
    owner, _ = k.tenant()
    k.restart(-YEAR)
    c.check(write_in_all_ways([owner]) == {200}, "writes with keys")
    index = owner.sql("INSERT INTO t VALUES('behind')", params="raft_index")["raft_index"]
    owner.sql("DELETE FROM t WHERE v = 'behind'")
    k.await_sql_time(0)
    k.set(0)
    k.await_alarms()
    c.check(write_in_all_ways([owner]) == {200} and not repeated(owner), "no retry runs twice")
    c.check(("behind",) in owner.rows("SELECT v FROM t", f"as_of={index}"), "the history is kept")
    c.check(len(k.admin.json("GET", "/databases")["dropped"]) == 1, "the dropped database is kept")


def an_undo_by_time_reverts_what_it_shows(c):
    k = Clocks(c, 1)
    k.start()
    k.admin.sql("CREATE TABLE t(v)")
    k.admin.sql("INSERT INTO t VALUES('before')")
    k.set(YEAR)
    k.admin.sql("INSERT INTO t VALUES('ahead')")
    k.set(0)
    wait_for("a refusal while the clock is frozen", LONG, lambda: k.admin.request("GET", "/db/undo?from=-1s").status == 409)
    c.check(k.admin.request("GET", "/db/undo").status == 200, "the requests are still listed")
    k.rqctl("clock", "reset", "--yes")
    k.admin.sql("INSERT INTO t VALUES('good')")
    since = datetime.datetime.now(datetime.UTC).strftime("%Y-%m-%dT%H:%M:%S.%fZ")
    k.admin.sql("INSERT INTO t VALUES('mistake')")
    k.rqctl("undo", "--from", since, "--yes")
    found = k.admin.rows("SELECT v FROM t ORDER BY rowid")
    c.check(found == [("before",), ("ahead",), ("good",)], f"only the mistake is reverted: {found}")
    c.check(k.admin.json("GET", "/db/undo")["requests"] == 5, "the last hour has all requests")


def one_wrong_clock_spares_its_node(c):
    """The cluster's clock doesn't jump, so the log has nothing to say about it."""
    k = Clocks(c, 3, "-history-time", "2h")
    k.start()
    owner, _ = k.tenant()
    index = k.admin.sql("INSERT INTO t VALUES('first')", params="raft_index")["raft_index"]
    k.admin.sql("DELETE FROM t")
    victim = next(node for node in k.nodes if node is not led(k.nodes))
    k.admin.on(victim).rows("SELECT 1")
    for node in k.nodes:
        node.stop()
    k.set(YEAR, [victim])
    k.start()
    c.stays("its history is deleted", STORE_TICKS, lambda: k.admin.on(victim).rows("SELECT v FROM t", f"as_of={index}") == [("first",)])
    wait_for("it to accept a token by the others' date", LONG, lambda: status(owner.on(victim)) == 200)
    expires = k.admin.on(victim).new_token("shop", "1h")["expires"]
    c.check(abs(seconds_of(expires) - time.time()) < DAY, f"a token that it creates expires at {expires}")


def a_restore_replays_writes_with_deadlines(c):
    """Their outcomes depend on the jumps before them."""
    k = Clocks(c, 1, "-auto-backup", "backup.json")
    node = k.nodes[0]
    config = os.path.join(node.work_dir, "backup.json")
    os.mkdir(os.path.join(node.work_dir, "backups"))
    with open(config, "w", encoding="utf-8") as f:
        json.dump({"type": "file", "interval": "24h", "continuous": True, "sub": {"dir": os.path.join(node.work_dir, "backups"), "name": "db.gz"}}, f)
    k.start()
    k.admin.sql("CREATE TABLE now(id INTEGER PRIMARY KEY, at)", "CREATE TABLE t(v)")

    def restored(index, name):
        path = os.path.join(node.work_dir, name)
        command = [c.args.rqd, "restore", "--from", config, "--to-index", str(index), "--to", path]
        wait_for(f"entry {index} in the backup", LONG, lambda: subprocess.run(command, capture_output=True, check=False).returncode == 0, 0.3)
        with sqlite3.connect(path) as db:
            return [v for v, in db.execute("SELECT v FROM t ORDER BY rowid")]
    written = []
    for ahead in (0, 3 * 3600, YEAR, 0):
        k.set(ahead)
        if written and ahead == 0:
            k.rqctl("clock", "reset", "--yes")
        k.await_sql_time(ahead)
        written.append(f"write{len(written)}")
        c.check(write_once(k.admin, written[-1], cluster_time(k.admin) + 60000000) == 200, "a write with a deadline")
        index = k.admin.sql("DELETE FROM now", params="raft_index")["raft_index"]
        found = restored(index, written[-1] + ".db")
        c.check(found == written, f"{ahead} s ahead, the restored rows are {found}")


def main():
    return cases.main([a_year_ahead_and_back, clocks_that_are_set_in_turn, history_outlives_a_jump_until_it_is_confirmed, a_year_behind,
                       an_undo_by_time_reverts_what_it_shows, one_wrong_clock_spares_its_node, a_restore_replays_writes_with_deadlines],
                      cases.Case, cases.arguments(__doc__).parse_args())


if __name__ == "__main__":
    sys.exit(main())
