#!/usr/bin/env python3
"""One change stream, and one webhook, for all databases."""

import http.client
import json
import os
import random
import shutil
import signal
import sys
import threading

sys.path.insert(0, os.path.join(os.path.dirname(os.path.abspath(__file__)), ".."))
import cases
import rqproxy
from access.harness import FILE_USERS, Caller, basic, grant, started
from change_history.cdc import Case
from cluster_nodes import leader_of, processes, signal_all, wait_for

TABLE = "CREATE TABLE t(id INTEGER PRIMARY KEY, x)"


class Follower(threading.Thread):
    """Collects the lines of an endless stream."""

    def __init__(self, caller, query=""):
        super().__init__(daemon=True)
        self.connection = http.client.HTTPConnection(caller.node.address(), timeout=300)
        self.connection.request("GET", "/changes?" + query, headers={"Authorization": caller.authorization} if caller.authorization else {})
        self.response, self.lines = self.connection.getresponse(), []
        self.start()

    def run(self):
        try:
            for line in self.response:
                self.lines.append(json.loads(line))
        except (OSError, ValueError, http.client.HTTPException):
            pass    # the node was killed

    def wait(self, expected):
        wait_for(f"the event {expected}", 120, lambda: expected in brief(self.lines))


def read(caller, query="from=0"):
    return [json.loads(line) for line in caller.request("GET", "/changes?once&" + query, timeout=300).body.splitlines()]


def now(caller):
    return "from=" + read(caller, "")[-1]["position"]


def flat(lines):
    return [(line["index"], line.get("database"), event) for line in list(lines) for event in line.get("events", [])]


def brief(lines):
    return [(name, event["after"]["x"] if event["op"] == "INSERT" else event.get("reason", event["op"])) for _, name, event in flat(lines)]


def create(admin, *names):
    for name in names:
        admin.json("PUT", "/databases/" + name)
        admin.within(name).sql(TABLE)


def insert(admin, name, value):
    admin.within(name).sql(["INSERT INTO t(x) VALUES(?)", value])


def purge(admin, name):
    admin.json("DELETE", "/databases/" + name)
    admin.json("POST", f"/databases/{name}/purge")


def close_all(admin):
    admin.request("POST", "/snapshot")
    admin.node.stop()
    admin.node.start()
    admin.node.wait_ready()


def same(c, found, expected, what):
    at = next((i for i, (a, b) in enumerate(zip(found, expected, strict=False)) if a != b), min(len(found), len(expected)))
    c.check(found == expected, f"{what}: from element {at} on, {str(found[at:at + 6])[:600]} instead of {str(expected[at:at + 6])[:600]}")


def life_of_databases(c):
    admin = started(c)
    live = Follower(admin, "databases=shop-*")
    create(admin, "shop-a", "other")
    admin.sql(TABLE)
    insert(admin, "shop-a", 1)
    admin.json("POST", "/databases/shop-a/fork/shop-b")
    insert(admin, "shop-b", 2)
    admin.json("POST", f"/databases/shop-a/fork/shop-c?as_of={read(admin, 'from=0&databases=shop-a')[-2]['index']}")
    insert(admin, "shop-c", 3)
    admin.json("DELETE", "/databases/shop-a")
    admin.json("POST", "/databases/shop-a/undrop")
    admin.within("shop-a").json("POST", "/db/load", admin.within("shop-b").request("GET", "/db/backup").body)
    insert(admin, "shop-a", 4)
    admin.json("DELETE", "/databases/shop-b")
    create(admin, "shop-b")
    insert(admin, "shop-b", 5)
    expected = [("shop-" + name, what) for name, events in (
        ("a", ["CREATE", "SCHEMA", 1]), ("b", ["CREATE", "RELOAD", 2]), ("c", ["CREATE", "RELOAD", 3]),
        ("a", ["DROP", "CREATE", "RELOAD", "RELOAD", 4]), ("b", ["DROP", "CREATE", "SCHEMA", 5])) for what in events]
    live.wait(expected[-1])
    same(c, brief(live.lines), expected, "live")
    close_all(admin)
    for i, line in enumerate(live.lines):
        same(c, flat(read(admin, "databases=shop-[a-c]&from=" + line["position"])), flat(live.lines[i + 1:]), "resumed")
    same(c, [e for e in brief(read(admin)) if e not in expected], [("other", "CREATE"), ("other", "SCHEMA"), ("default", "SCHEMA")], "without a pattern")
    same(c, brief(read(admin, "from=0&tables=u&databases=shop-c")), [("shop-c", "CREATE"), ("shop-c", "RELOAD")], "with tables")
    for target in ("/changes?databases=Shop", "/changes?databases=a,b", "/changes?databases=[a", "/changes?databases=", "/changes?database=other",
                   "/changes?databases=" + "a" * 129, "/changes?from=x", "/changes?position=5.0", "/db/changes?databases=*", "/db/undo?from=1&databases=other"):
        c.check(admin.request("GET", target + "&once").status == 400, f"{target} is refused")
    ahead = admin.request("GET", "/changes?once&from=999999")
    c.check(ahead.status == 503 and b"beyond this node's log" in ahead.body, f"another cluster's position: {ahead.body}")
    c.check(b"PUT /databases/other/db/changes" in admin.within("other").request("GET", "/db/changes").body, "the remedy names the database")


def loads_that_swap_the_file(c):
    """The database is closed for that, so the stream reads its files."""
    admin = started(c)
    create(admin, "a")
    index = admin.within("a").sql("CREATE TABLE large AS SELECT zeroblob(12e6)", params="raft_index")["raft_index"]
    file, start = admin.within("a").request("GET", "/db/backup").body, now(admin)
    live, expected = Follower(admin, start), []
    for name, path, body in (("a", f"/db/restore?as_of={index}", None), ("default", "/db/load", file), ("a", "/db/load", file)):
        admin.within(name).json("POST", path, body)
        insert(admin, name, len(expected))
        expected += [(name, "RELOAD"), (name, len(expected))]
    c.check(admin.node.log_says("finished the replacement of the database file"), "the file is large enough")
    live.wait(expected[-1])
    same(c, brief(live.lines), expected, "live")
    admin.within("a").json("POST", "/db/load", file)
    admin.request("POST", "/snapshot")
    admin.node.kill_tree()
    admin.node.start()
    admin.node.wait_ready(120)
    same(c, brief(read(admin, start)), [*expected, ("a", "RELOAD")], "after a crash")


def large_loads_between_failovers(c):
    """As loads_that_swap_the_file, through the proxy and the webhook."""
    cluster = c.started(3, c.flags(databases="*"))
    front = Caller(rqproxy.started(c, list(cluster)))
    create(front, "a")
    index = front.within("a").sql("CREATE TABLE large AS SELECT zeroblob(12e6)", params="raft_index")["raft_index"]
    file = front.within("a").request("GET", "/db/backup").body
    live, expected = Follower(front, now(front)), []
    for path, body in ((f"/db/restore?as_of={index}", None), ("/db/load", file)):
        leader = cluster.leader()
        front.within("a").json("POST", path, body)
        leader.kill_tree()
        insert(front, "a", len(expected))
        expected += [("a", "RELOAD"), ("a", len(expected))]
        leader.start()
        leader.wait_ready(120)
    c.check(any(node.log_says("finished the replacement of the database file") for node in cluster), "the file is large enough")
    live.wait(expected[-1])
    same(c, brief(live.lines), expected, "through the proxy")

    def delivered():
        return brief({line["index"]: line for line in c.webhook.changes() if line["index"] > index}.values())
    wait_for("the webhook", 120, lambda: expected[-1] in delivered(), pause=1)
    same(c, delivered(), expected, "the webhook")


def first_write_of_a_cluster(c):
    for write, expected in ((lambda admin: None, []), (lambda admin: admin.sql(TABLE), [("default", "missing")])):
        admin = started(c, enable=False)
        live = Follower(admin)
        write(admin)
        create(admin, "a")
        live.wait(("a", "SCHEMA"))
        same(c, brief(live.lines), [*expected, ("a", "CREATE"), ("a", "SCHEMA")], "the stream")


def gaps_stop_no_other_database(c):
    admin = started(c, flags=["-changes-limit", "1MiB"])
    create(admin, "fine", "trimmed", "erased", "off", "purged")
    start = now(admin)
    admin.within("off").json("DELETE", "/db/history")
    for name in ("fine", "trimmed", "erased", "off", "purged", "off"):
        insert(admin, name, 1)
    middle = now(admin)
    for _ in range(40):
        insert(admin, "trimmed", "x" * 50000)
    admin.within("erased").json("POST", "/db/history/forget")
    purge(admin, "purged")
    for name in ("erased", "trimmed", "fine"):
        insert(admin, name, 2)
    for state in ("open", "closed"):
        found = [e for e in brief(read(admin, start)) if len(str(e[1])) < 100]
        same(c, sorted(found[:4], key=str), [("erased", "missing"), ("off", "off"), ("purged", "purged"), ("trimmed", "missing")], f"{state}: gaps come first")
        same(c, found[4:], [("fine", 1), ("purged", "DROP"), ("erased", 2), ("trimmed", 2), ("fine", 2)], f"{state}: the rest")
        c.check(("trimmed", "missing") in brief(read(admin, middle)), f"{state}: a position inside a gap reports it again")
        close_all(admin)
    live = Follower(admin)
    for value in (3, 4):
        insert(admin, "off", value)
        insert(admin, "fine", value)
        live.wait(("fine", value))
    admin.within("off").json("PUT", "/db/changes")
    insert(admin, "off", 5)
    live.wait(("off", 5))
    same(c, brief(live.lines), [("off", "off"), ("fine", 3), ("fine", 4), ("off", "missing"), ("off", 5)], "a gap without an end")


def more_drops_than_the_catalog_keeps(c):
    admin = started(c)
    create(admin, "a")
    start = now(admin)
    for _ in range(2050):
        admin.json("DELETE", "/databases/a")
        admin.json("POST", "/databases/a/undrop")
    same(c, brief(read(admin, start)), [(None, "databases")] + [("a", "DROP"), ("a", "CREATE"), ("a", "RELOAD")] * 2048, "the stream")


def access_and_limits(c):
    admin = started(c, users=[*FILE_USERS, {"username": "q", "password": "p", "perms": ["query"]}, {"username": "qp", "password": "p", "perms": ["query", "past"]}])
    create(admin, "a")
    tenant, operator = admin.member("tenant", grant("select,past", "a")), admin.member("operator", permissions=["all"])
    statuses = [who.request("GET", "/changes?once&databases=a").status for who in (tenant, admin.using(basic("q", "p")), admin.using(basic("qp", "p")))]
    same(c, statuses, [403, 401, 200], "statuses")
    confined = admin.on(rqproxy.started(c, admin.nodes, "-database", "a"))
    for caller in (admin.within("a"), confined):
        c.check(caller.request("GET", "/changes?once").status in (400, 403, 404), "one database's address has no such stream")
    live = Follower(operator)
    insert(admin, "a", 1)
    live.wait(("a", 1))
    admin.json("DELETE", "/access/tokens/" + operator.token_id)
    insert(admin, "a", 2)
    live.join(60)
    c.check(brief(live.lines) == [("a", 1)] and "error" in live.lines[-1], f"a revocation ends the stream: {live.lines}")
    many = [Follower(admin) for _ in range(16)]
    wait_for("the limit", 30, lambda: b"limit of 16" in admin.request("GET", "/changes?once").body)
    insert(admin, "a", 3)
    for follower in many:
        follower.wait(("a", 3))


def write_randomly(caller, names, seed, count):
    rng = random.Random(seed)
    for _ in range(count):
        rows = rng.choice([1] * 30 + [20, 20, 3000])
        add = f"WITH n(i) AS (VALUES(1) UNION ALL SELECT i + 1 FROM n WHERE i < {rows}) INSERT INTO t(x) SELECT hex(randomblob(40)) FROM n"
        statements = rng.choice([[add]] * 4 + [[add, "INSERT INTO absent VALUES(1)"], ["DELETE FROM t WHERE id % 3 = 0"], ["UPDATE t SET x = random() WHERE id < 9"]])
        caller.within(rng.choice(names[:rng.choice([2, len(names)])])).json("POST", "/db/execute?transaction", statements)


def replay(c, lines):
    """The tables that these events build. Each event must fit the state before it."""
    tables = {}
    for _, name, event in flat(lines):
        rows = tables.setdefault(name, {})
        if event["op"] == "GAP" or ("before" in event and rows.pop(event["old_row_id"]) != event["before"]["x"]) or event.get("new_row_id") in rows:
            c.need(False, f"{name}: unexpected {event}")
        if "after" in event:
            rows[event["new_row_id"]] = event["after"]["x"]
    return tables


def random_writes_and_a_failover(c):
    cluster = c.started(3, c.flags(databases="db*"))
    front = Caller(rqproxy.started(c, list(cluster)))
    live, names = Follower(front, "databases=db*"), [f"db{i}" for i in range(c.args.databases)]
    create(front, *names)
    leader = cluster.leader()

    def kill():
        write_randomly(front, names, c.args.seed, 50)
        leader.kill_tree()
    c.at_once([(kill,), *[(write_randomly, front, names, f"{c.args.seed}/{i}", 120) for i in range(6)]])
    insert(front, "db0", "end")
    live.wait(("db0", "end"))
    c.check(replay(c, live.lines) == {name: dict(front.within(name).rows("SELECT * FROM t")) for name in names}, "the events rebuild all tables")
    wait_for("the webhook", 120, lambda: ("db0", "end") in brief(c.webhook.changes()), pause=1)
    same(c, flat({line["index"]: line for line in c.webhook.changes()}.values()), flat(live.lines), "the webhook")
    leader.start()
    leader.wait_ready(120)
    rng = random.Random(c.args.seed)
    partial = [i for i, line in enumerate(live.lines) if not line["position"].endswith(".0")]
    for node in cluster:
        for i in (0, rng.randrange(len(live.lines)), rng.choice(partial)):
            query = f"databases=db*&from={live.lines[i]['position']}&min_index={flat(live.lines)[-1][0]}"
            same(c, flat(read(Caller(node), query)), flat(live.lines[i + 1:]), f"{node.node_id} {query}")


def every_kind_of_write_and_crashes(c):
    """Each database's own stream, which opens it, is the reference."""
    rng, admin, names = random.Random(c.args.seed), started(c), ["a", "b", "c"]
    create(admin, *names)
    admin.within("a").sql("CREATE TABLE large AS SELECT zeroblob(12e6)")
    files = [admin.within(name).request("GET", "/db/backup").body for name in "ab"]
    for name in names:
        admin.within(name).json("PUT", "/db/changes")
    start = now(admin)
    live = Follower(admin, start)

    def written(base, params="raft_index"):
        return base.sql("INSERT INTO t(x) VALUES(random())", params=params).get("raft_index")

    def transaction(base):
        base.json("POST", f"/db/tx/{base.json('POST', '/db/tx', ['UPDATE t SET x = random()'])['transaction']}/commit")

    def crash(base):
        signal_all(processes(admin.node, "rq-store"), signal.SIGKILL)
        wait_for("the store", 120, lambda: base.rows("SELECT 1"))
    steps = [written, transaction, crash, lambda base: written(base, "queue&wait"), lambda base: base.sql("VACUUM"),
             lambda base: base.json("POST", "/db/load", rng.choice(files)), lambda base: base.json("POST", "/db/load?table=t", b"x\n5\n"),
             lambda base: base.json("POST", f"/db/restore?as_of={written(base)}"), lambda base: base.json("POST", f"/db/undo?from={written(base)}"),
             lambda _: admin.request("POST", "/snapshot")]
    for step in [*rng.sample(steps * 4, 4 * len(steps)), lambda base: insert(admin, "a", "end")]:
        step(admin.within(rng.choice(names)))
    live.wait(("a", "end"))
    close_all(admin)
    same(c, flat(read(admin, start)), flat(live.lines), f"seed {c.args.seed}: closed")
    for name in names:
        own = map(json.loads, admin.within(name).request("GET", "/db/changes?once&" + start).body.splitlines())
        same(c, [(i, e) for i, of, e in flat(live.lines) if of == name], [(i, e) for i, _, e in flat(own)], f"seed {c.args.seed}: {name}")


def closed_databases_stay_closed(c):
    admin = started(c)
    names = [f"db{i}" for i in range(c.args.databases)]
    create(admin, *names)
    c.at_once([(write_randomly, admin, names, f"{c.args.seed}/{i}", 60) for i in range(6)])
    expected = {name: dict(admin.within(name).rows("SELECT * FROM t")) for name in names}
    close_all(admin)
    before = admin.json("GET", "/status?key=store.databases")["open"]
    c.check(replay(c, read(admin)) == expected, "the events rebuild all tables")
    after = admin.json("GET", "/status?key=store.databases")["open"]
    c.check(after <= before < len(names) / 2, f"open databases: {before}, then {after}")


def a_node_that_got_a_snapshot(c):
    cluster = c.started(3, c.flags(databases="*"))
    admin, late = Caller(cluster.leader()), cluster.followers()[0]
    create(admin, "a", "idle")
    wait_for("the webhook", 60, lambda: ("idle", "SCHEMA") in brief(c.webhook.changes()))
    c.webhook.always, start = 500, now(admin)
    insert(admin, "a", 1)
    for node in cluster:
        Caller(node).within("a").rows("SELECT 1")
        Caller(node).request("POST", "/snapshot")
    late.stop()
    shutil.rmtree(os.path.join(late.data_dir, "store", "databases"))
    late.start()
    late.wait_ready(120)
    wait_for("the repair", 120, lambda: Caller(late).within("a").rows("SELECT * FROM t", "level=none"))
    insert(Caller(late), "a", 2)
    same(c, brief(read(Caller(late), start + "&databases=[ai]*")), [("a", "missing"), ("a", 2)], "that node")
    Caller(leader_of(list(cluster))).request("POST", "/leader?wait", {"id": late.node_id})
    c.check(late.log_says("handing leadership"), "it lets a node with the changes deliver them")
    c.webhook.always = 200
    wait_for("the webhook", 60, lambda: ("a", 2) in brief(c.webhook.changes()))
    same(c, brief(c.webhook.changes())[-2:], [("a", 1), ("a", 2)], "the webhook")


def large_rows_and_server_sent_events(c):
    admin = started(c)
    create(admin, "a", "b")
    start, expected = now(admin), [("a", 2), ("b", 20000000), ("a", 9000000), ("b", 4), ("a", 6)]
    for name, size in expected:
        admin.within(name).sql(f"INSERT INTO t(x) VALUES(hex(zeroblob({size // 2})))")
    close_all(admin)
    same(c, [(name, len(x)) for name, x in brief(read(admin, start))], expected, "sizes")

    def events(headers):
        text = admin.request("GET", "/changes?once&row_ids_only&fmt=sse&" + start, headers=headers).body.decode()
        return [dict(line.split(": ", 1) for line in block.splitlines()) for block in text.split("\n\n") if '"op"' in block]
    first = events({})
    c.need(len(first) == len(expected), f"events: {first}")
    for i, event in enumerate(first):
        same(c, events({"Last-Event-ID": event["id"]}), first[i + 1:], "resumed")


def a_database_that_cannot_continue(c):
    admin = started(c)
    number = admin.json("PUT", "/databases/broken")["id"]
    create(admin, "fine")
    close_all(admin)
    shutil.rmtree(os.path.join(admin.node.data_dir, "store", "databases", str(number)))
    start = now(admin)
    admin.within("broken").request("POST", "/db/execute?timeout=1s", [TABLE])
    insert(admin, "fine", 1)
    c.check("database broken" in read(admin, start)[-1].get("error", ""), "the stream names it")
    same(c, brief(read(admin, start + "&databases=f*")), [("fine", 1)], "a stream without it")
    purge(admin, "broken")
    same(c, brief(read(admin, start)), [("broken", "purged"), ("fine", 1), ("broken", "DROP")], "after its purge")


def webhook_reports_gaps(c):
    admin = Caller(c.sending(*c.flags(databases="shop-*", table_filter="^t$")))
    create(admin, "shop-a", "shop-b", "other")
    wait_for("the webhook", 60, lambda: ("shop-b", "SCHEMA") in brief(c.webhook.changes()))
    admin.within("shop-a").json("DELETE", "/db/history")
    for name in ("shop-a", "other", "shop-b"):
        insert(admin, name, 1)
    admin.json("DELETE", "/databases/shop-b")
    wait_for("the webhook", 60, lambda: ("shop-b", "DROP") in brief(c.webhook.changes()))
    same(c, brief(c.webhook.changes())[4:], [("shop-a", "off"), ("shop-b", 1), ("shop-b", "DROP")], "the webhook")
    for wrong, text in (({"databases": "A"}, "one pattern"), ({"databases": "*", "database": "a"}, "cannot be combined"), ({"databases": "*", "all_events": False}, "cannot be false")):
        c.check(c.node("wrong", *c.flags(**wrong)).log_says(text), f"{wrong} is refused")


TESTS = [life_of_databases, first_write_of_a_cluster, gaps_stop_no_other_database, more_drops_than_the_catalog_keeps, access_and_limits, random_writes_and_a_failover,
         loads_that_swap_the_file, large_loads_between_failovers, every_kind_of_write_and_crashes, closed_databases_stay_closed,
         a_node_that_got_a_snapshot, large_rows_and_server_sent_events, a_database_that_cannot_continue, webhook_reports_gaps]


def main():
    parser = cases.arguments(__doc__)
    parser.add_argument("--seed", type=int, default=1)
    parser.add_argument("--databases", type=int, default=20, help="that get random writes")
    return cases.main(TESTS, Case, parser.parse_args())


if __name__ == "__main__":
    sys.exit(main())
