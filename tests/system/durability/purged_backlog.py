#!/usr/bin/env python3
"""A purge ends a database's backlog of writes, also across restarts. A stopping node doesn't wait for a backlog."""

import glob
import os
import sys
from concurrent.futures import Future, ThreadPoolExecutor

sys.path.insert(0, os.path.join(os.path.dirname(os.path.abspath(__file__)), ".."))
import cases
from cluster_nodes import led, wait_for
from http_api.base_urls import WRITE, Base, refusal
from http_api.lifecycle import made
from rqnode import Node, Response

LONG, GONE = 120.0, (404, "NO_DATABASE")
COUNT = "INSERT INTO t(v) WITH RECURSIVE c(x) AS (SELECT 1 UNION ALL SELECT x + 1 FROM c LIMIT %d) SELECT count(*) FROM c"
ENDLESS = COUNT % -1
FLAGS = ["-write-step-budget", "1000000000000", "-write-time-limit", "1h"]
POOL = ThreadPoolExecutor(16)


def committed(node: Node) -> int:
    return Base(node).json("GET", "/status")["store"]["raft"]["commit_index"]


def backlog(b: Base, *statements: str) -> list[Future[Response]]:
    """Returns when the writes are in the log, in this order."""
    waiting = []
    for sql in statements:
        before = committed(b.node)
        waiting.append(POOL.submit(b.ask, "POST", "/db/execute?timeout=2m", [sql]))
        wait_for("the write's commit", LONG, lambda before=before: committed(b.node) > before)
    return waiting


def purge(node: Node, name: str, reuses_name: bool = False) -> str:
    """Returns a pattern for its directory."""
    number = Base(node).json("DELETE", "/databases/" + name)["id"]
    if reuses_name:
        made(node, name)
    Base(node).json("POST", "/databases/%s/purge" % name)
    return "store/databases/%d*" % number


def check_released(c: cases.Case, node: Node, directory: str) -> None:
    wait_for("the directory's deletion", LONG, lambda: not glob.glob(os.path.join(node.data_dir, directory)))
    c.check(node.client(LONG).request("POST", "/snapshot").status in (200, 204), "a snapshot")
    c.check("is damaged" not in node.log() and "Cannot apply" not in node.log(), "no damage is reported")


def alone(c: cases.Case) -> Node:
    node = c.node("n1", *FLAGS)
    node.wait_ready(LONG)
    return node


def crash(node: Node) -> None:
    node.kill_tree()
    node.start()


def clients_get_an_error_and_no_write_reaches_the_next_database(c: cases.Case) -> None:
    node = alone(c)
    shop = made(node, "shop")
    waiting = backlog(shop, ENDLESS, WRITE, ENDLESS)
    directory = purge(node, "shop", reuses_name=True)
    seen = [refusal(w.result()) for w in waiting]
    c.check(seen == [GONE] * 3, "the responses: %s" % seen)
    c.check(shop.values("SELECT count(*) FROM t") == [0], "the new database is empty")
    check_released(c, node, directory)


def a_crash_before_the_floor_has_passed_the_purge(c: cases.Case) -> None:
    node = alone(c)
    first, second, kept = made(node, "first"), made(node, "second"), made(node, "kept")
    backlog(second, ENDLESS)  # it holds the floor
    waiting = backlog(first, ENDLESS, WRITE)
    directories = [purge(node, "first")]
    c.check([refusal(w.result()) for w in waiting] == [GONE] * 2, "the purge doesn't wait for another database")
    kept.execute(WRITE)
    c.check(glob.glob(os.path.join(node.data_dir, directories[0])), "the files stay until the floor passes")
    crash(node)
    wait_for("the other database", LONG, lambda: kept.values("SELECT count(*) FROM t") == [1])
    directories.append(purge(node, "second"))
    for directory in directories:
        check_released(c, node, directory)
    crash(node)
    node.wait_ready(LONG)
    c.check(kept.values("SELECT count(*) FROM t") == [1], "the other database is intact")


def a_fork_gets_the_writes_before_it(c: cases.Case) -> None:
    node = alone(c)
    shop = made(node, "shop")
    waiting = backlog(shop, COUNT % 10_000_000, WRITE)
    before = committed(node)
    POOL.submit(Base(node).ask, "POST", "/databases/shop/fork/copy")
    wait_for("the fork's commit", LONG, lambda: committed(node) > before)
    waiting += backlog(shop, ENDLESS)
    directory = purge(node, "shop")
    seen = [refusal(w.result()) for w in waiting]
    c.check(seen == [(200, None), (200, None), GONE], "the responses: %s" % seen)
    crash(node)
    node.wait_ready(LONG)
    c.check(Base(node, "copy").values("SELECT v FROM t") == [10_000_000, "written"], "the fork's rows")
    check_released(c, node, directory)


def a_purged_fork_needs_nothing(c: cases.Case) -> None:
    node = alone(c)
    waiting = backlog(made(node, "shop"), ENDLESS)
    POOL.submit(Base(node).ask, "POST", "/databases/shop/fork/copy")
    wait_for("the fork", LONG, lambda: Base(node).ask("GET", "/databases/copy").status == 200)
    waiting += backlog(Base(node, "copy"), WRITE)
    for directory in [purge(node, "shop"), purge(node, "copy")]:
        check_released(c, node, directory)
    c.check([refusal(w.result()) for w in waiting] == [GONE] * 2, "both clients get an error")


def a_node_that_was_down_agrees(c: cases.Case) -> None:
    nodes = c.started(3, FLAGS)
    leader = led(list(nodes))
    follower, down = (node for node in nodes if node is not leader)
    kept = made(leader, "kept")
    made(leader, "shop")
    waiting = backlog(Base(leader, "shop"), ENDLESS) + backlog(Base(follower, "shop"), WRITE)
    down.kill_tree()
    directory = purge(leader, "shop")
    c.check([refusal(w.result()) for w in waiting] == [GONE] * 2, "the clients of both nodes get an error")
    kept.execute(WRITE)
    down.start()
    down.wait_ready(LONG)
    for node in nodes:
        check_released(c, node, directory)
        c.check(Base(node, "kept").values("SELECT count(*) FROM t") == [1], "the other database")
    wait_for("equal outcomes", LONG, lambda: len({Base(node).json("GET", "/status")["store"]["outcome_hash"] for node in nodes}) == 1)


def a_stop_leaves_the_backlog_to_the_log(c: cases.Case) -> None:
    node = alone(c)
    shop = made(node, "shop")
    shop.execute(WRITE)
    backlog(shop, ENDLESS, WRITE)
    node.stop(LONG)
    c.check("did not stop" not in node.log() and "Cannot apply" not in node.log(), "the store has stopped by itself")
    node.start()
    wait_for("a leader", LONG, lambda: Base(node, "default").execute("CREATE TABLE IF NOT EXISTS t(v)"))
    waiting = backlog(shop, WRITE)
    directory = purge(node, "shop")
    c.check(refusal(waiting[0].result()) == GONE, "the interrupted write has run again, ahead of this one")
    check_released(c, node, directory)


TESTS = [clients_get_an_error_and_no_write_reaches_the_next_database, a_crash_before_the_floor_has_passed_the_purge, a_fork_gets_the_writes_before_it,
         a_purged_fork_needs_nothing, a_node_that_was_down_agrees, a_stop_leaves_the_backlog_to_the_log]

if __name__ == "__main__":
    sys.exit(cases.main(TESTS, cases.Case, cases.arguments(__doc__).parse_args()))
