#!/usr/bin/env python3
"""More databases than a node can keep open: writes, transactions, change streams and loads hold up no other one."""

import contextlib
import glob
import http.client
import json
import os
import struct
import sys
from concurrent.futures import ThreadPoolExecutor

sys.path.insert(0, os.path.join(os.path.dirname(os.path.abspath(__file__)), ".."))
import cases
from cluster_nodes import ask, document, execute, query, wait_for

LONG = 120.0


def for_each(items, action):
    with ThreadPoolExecutor(16) as pool:
        return list(pool.map(action, items))


def crowded(c, files=None, idle="10m"):
    """A node, and the paths of its databases."""
    node = c.node("n1", "-transaction-idle-timeout", idle, "-transaction-timeout", "10m", prefix=["prlimit", "--nofile=%d" % (files or c.args.files)])
    node.wait_ready(LONG)
    bases = ["/databases/d%d" % i for i in range(c.args.databases)]
    for_each(bases, lambda base: (ask(node, "PUT", base), execute(node, "CREATE TABLE t(v)", base=base)))
    return node, bases


def crowd_out(node, base, others):
    """Returns the directory of the database, once it is closed."""
    directory = os.path.join(node.data_dir, "store/databases", str(json.loads(ask(node, "GET", base).body)["id"]))

    def is_closed():
        for_each(others, lambda other: query(node, "SELECT 1", "none", base=other))
        return os.path.exists(directory + "/closed")
    wait_for("the database to close", LONG, is_closed)
    return directory


def idle_databases_close_before_descriptors_run_out(c):
    node, bases = crowded(c)
    indexes = dict(zip(bases, for_each(bases, lambda base: execute(node, "INSERT INTO t VALUES(1)", params="raft_index", base=base)["raft_index"])))
    begun = for_each(bases, lambda base: ask(node, "POST", base + "/db/tx", ["SELECT 1"]))
    c.check({r.status < 300 for r in begun} == {True, False} and all(r.status < 300 or b"too many databases" in r.body for r in begun),
            "transactions cannot keep all databases open")
    others = [base for base, response in zip(bases, begun) if response.status >= 300]
    c.check(all(ask(node, "POST", base + "/db/branches").status < 300 for base in others[:-1][:16]), "branches keep further ones open")
    for_each(bases, lambda base: execute(node, "UPDATE t SET v = 2", base=base))
    found = for_each(bases, lambda base: query(node, "SELECT v FROM t", "weak", base=base))
    c.check(found == [[(2,)]] * len(bases), "all take writes and reads meanwhile")
    c.check(all(query(node, "SELECT v FROM t", "weak", "as_of=%d" % indexes[base], base=base) == [(1,)] for base in bases), "all have their history")
    c.check("too many open files" not in node.log(), "no file failed to open")


def begin(node, base):
    return "/db/tx/" + json.loads(ask(node, "POST", base + "/db/tx", ["SELECT count(*) FROM t"]).body)["transaction"]


def a_timeout_is_named_after_the_database_has_closed(c):
    node, (base, *others) = crowded(c, idle="1s")
    path = begin(node, base)
    crowd_out(node, base, others)
    response = ask(node, "POST", base + path, ["SELECT 1"])
    c.check(response.status == 404 and b"-transaction-idle-timeout" in response.body, "the reason: %r" % response.body)


def a_load_is_named_as_the_end_of_a_transaction(c):
    node = c.started(1)[0]
    ask(node, "PUT", "/databases/a")
    for base in ("", "/databases/a"):
        execute(node, "CREATE TABLE t AS SELECT zeroblob(20000000)", base=base)    # a small file would be copied into the open one
        path = begin(node, base)
        with contextlib.closing(node.client()) as client:
            loaded = client.request("POST", base + "/db/load", ask(node, "GET", base + "/db/backup").body, {"Content-Type": "application/octet-stream"})
        c.need(loaded.status == 200, "the load succeeds")
        response = ask(node, "POST", base + path, ["SELECT 1"])
        c.check(response.status == 404 and b"replaced the database" in response.body, "the reason: %r" % response.body)


def a_slow_backup_leaves_descriptors(c):
    node, bases = crowded(c, files=c.args.databases + 40)
    execute(node, "CREATE TABLE t AS SELECT zeroblob(40000000)")
    download = http.client.HTTPConnection(node.host, node.http_port, timeout=LONG)
    download.request("GET", "/backup")
    response = download.getresponse()
    c.need(response.status == 200, "the backup begins")
    for start in range(0, len(bases), 16):
        for_each(bases[start:start + 16], lambda base: execute(node, "INSERT INTO t VALUES(1)", base=base))
        response.read(256 * 1024)
    c.check("too many open files" not in node.log(), "writes to all databases succeed meanwhile")
    try:
        response.read()
        c.check(False, "the backup is truncated")
    except http.client.IncompleteRead:
        c.check(node.log_says("too many open files"), "the backup is truncated, and the log says why")


def subscribe(node, base):
    connection = http.client.HTTPConnection(node.host, node.http_port, timeout=LONG)
    connection.request("GET", base + "/db/changes")
    return connection.getresponse()


def next_value(stream):
    while not (line := json.loads(stream.readline())).get("events"):
        pass
    return line["events"][0]["after"]["v"]


def every_database_can_have_a_change_stream(c):
    node, (plain, *bases) = crowded(c)
    for_each(bases, lambda base: ask(node, "PUT", base + "/db/changes"))
    streams = for_each(bases, lambda base: subscribe(node, base))
    c.need({stream.status for stream in streams} == {200}, "all streams begin")
    for turn in ("first", "second"):
        for_each(bases, lambda base, turn=turn: execute(node, ["INSERT INTO t VALUES(?)", turn + base], base=base))
        c.check([next_value(stream) for stream in streams] == [turn + base for base in bases], "each gets its %s change once" % turn)
        mistake = execute(node, "INSERT INTO t VALUES(1)", params="raft_index", base=plain)["raft_index"]
        document(ask(node, "POST", plain + "/db/undo?from=%d" % mistake))
        c.check(query(node, "SELECT * FROM t", base=plain) == [], "undo works in another database")
    c.check(all(not json.loads(stream.readline()).get("events") for stream in streams), "idle streams report their position")
    ask(node, "DELETE", bases[0])
    try:
        rest = streams[0].read()
    except http.client.IncompleteRead as e:
        rest = e.partial
    c.check(b'"op"' not in rest, "the stream of a dropped database ends")


def a_change_stream_notices_damage_of_a_closed_database(c):
    node, (base, *others) = crowded(c)
    ask(node, "PUT", base + "/db/changes")
    index = execute(node, "INSERT INTO t VALUES(1)", params="raft_index", base=base)["raft_index"]
    target = "%s/db/changes?once&timeout=1s&from=%d" % (base, index + 1)
    c.need(ask(node, "GET", target).status == 200, "a reader has all changes")
    os.unlink(crowd_out(node, base, others) + "/state")
    ask(node, "POST", base + "/db/execute?timeout=300ms", ["INSERT INTO t VALUES(2)"])
    c.need(node.log_says("is damaged on this node"), "the next write finds the damage")
    c.check(ask(node, "GET", target).status == 503, "the reader is sent to another node")


def mirrors_follow_databases_that_close(c):
    node, bases = crowded(c)

    def take(answer, pages):
        size, at = struct.unpack_from("<I", answer, 4)[0], 48
        while number := struct.unpack_from("<I", answer, at)[0]:
            pages[number] = answer[at + 8 + (100 if number == 1 else 0):at + 8 + size]  # a copy has a header of its own
            at += 8 + size
        c.need(struct.unpack_from("<I", answer, at + 4)[0] == len(pages), "the mirror need not compare all pages")
        return pages

    def post(base, after=None, params=""):
        with contextlib.closing(node.client()) as client:
            return client.request("POST", base + "/db/pages" + params, b"rqPF" + after[4:16] + after[32:48] if after else b"")

    def closed():
        return set(glob.glob(os.path.join(node.data_dir, "store/databases/*/closed")))
    last = {base: post(base).body for base in bases}
    copies = {base: take(last[base], {}) for base in bases}
    before = wait_for("closed databases", LONG, closed)
    for base in bases:
        wait = "?timeout=20ms&min_index=%d" % (struct.unpack_from("<Q", last[base], 8)[0] + 1)
        c.need(post(base, last[base], wait).status == 204, "an idle mirror waits")
        take(post(base, last[base]).body, copies[base])
    c.check(before <= closed(), "idle mirrors open no database")
    for base in bases:
        execute(node, "INSERT INTO t VALUES(randomblob(9000))", base=base)
        c.need(take(post(base, last[base]).body, copies[base]) == take(post(base).body, {}), "a mirror gets the changed pages")


def a_drop_ends_a_load(c):
    node = c.started(1)[0]
    rows = b"INSERT INTO t VALUES('%s');\n" % (b"x" * 1000) * 6000

    def is_loading():
        return glob.glob(os.path.join(node.data_dir, "store/databases/*/*load*"))
    for then in ("purge", "undrop"):
        ask(node, "PUT", "/databases/a")
        execute(node, "CREATE TABLE t(v)", base="/databases/a")
        upload = http.client.HTTPConnection(node.host, node.http_port, timeout=LONG)
        upload.request("POST", "/databases/a/db/load", rows, {"Content-Type": "text/plain", "Content-Length": str(len(rows) + 1)})
        wait_for("the load to begin", LONG, is_loading)
        c.need(ask(node, "DELETE", "/databases/a").status < 300, "the drop succeeds")
        c.check(ask(node, "POST", "/snapshot?timeout=50s", timeout=LONG).status in (200, 204), "the node makes a checkpoint")
        c.need(ask(node, "POST", "/databases/a/" + then).status < 300, then)
        upload.send(b"\n")
        c.check(upload.getresponse().status >= 400, "the load fails after the " + then)
        wait_for("its file to be deleted", LONG, lambda: not is_loading())
    node.kill_tree()
    node.start()
    node.wait_ready(LONG)
    c.check(query(node, "SELECT count(*) FROM t", base="/databases/a") == [(0,)], "nothing was loaded")


TESTS = [idle_databases_close_before_descriptors_run_out, a_slow_backup_leaves_descriptors, every_database_can_have_a_change_stream,
         a_change_stream_notices_damage_of_a_closed_database, mirrors_follow_databases_that_close, a_drop_ends_a_load,
         a_timeout_is_named_after_the_database_has_closed, a_load_is_named_as_the_end_of_a_transaction]

if __name__ == "__main__":
    parser = cases.arguments(__doc__)
    parser.add_argument("--databases", type=int, default=160)
    parser.add_argument("--files", type=int, default=1024, help="the node's limit on open files")
    sys.exit(cases.main(TESTS, cases.Case, parser.parse_args()))
