"""Limits of loads, backups, changes, history and mirrors, and the largest values through all of them."""

import base64
import contextlib
import hashlib
import http.server
import json
import os
import pathlib
import sqlite3
import subprocess
import threading

from cluster_nodes import document, wait_for
from limit_case import KIB, MIB, PATIENCE, REFUSAL, error_of, fill, finish, get, numbers, post, readable, row, text_of, write


def enable_changes(c, node):
    c.need(finish(c.begin(node, "PUT", "/db/changes")).status == 200, "changes can't be enabled")


def events(body):
    return [event for line in body.splitlines() for event in json.loads(line)["events"]]


def file_row(path, statement):
    with contextlib.closing(sqlite3.connect("file:%s?mode=ro" % path, uri=True)) as db:
        return db.execute(statement).fetchone()


def follow(c, node, path):
    """Starts a mirror that runs until the end of the test. Returns its process."""
    with open(path + ".log", "wb") as log:
        process = c.resources.enter_context(subprocess.Popen(c.rqctl_command(node, "mirror", path), stdout=log, stderr=log))
    c.resources.callback(process.kill)
    wait_for("the mirror's first copy", REFUSAL, lambda: os.path.exists(path))
    return process


def wait_for_mirror(c, node, path, index):
    c.rqctl(node, "mirror", "wait", path, str(index), "-t", "%ds" % PATIENCE)


def concurrent_loads(c):
    node = c.single()
    # Larger than one chunk, so that the load is under way in the cluster while the last byte is missing.
    body = "INSERT INTO t(v) VALUES('%s');\n" % ("x" * KIB) * 8192
    first = c.begin(node, "POST", "/db/load", body[:-1], {"Content-Length": len(body)})
    second = wait_for("the refusal of a second load", REFUSAL, lambda: (r := post(node, "/db/load", body.replace("INSERT INTO t(v) VALUES", "SELECT "))).status != 200 and r)
    c.refused("a second load", second, 503, "another load is under way")
    first.send(b"\n")
    c.accepted("the first load", finish(first))

    body = "INSERT INTO t(v) VALUES(1);"
    waiting = c.one_too_many([c.begin(node, "POST", "/db/load", body[:-1], {"Content-Length": len(body)}) for _ in range(9)], "too many loads are under way")
    for connection in waiting:
        connection.send(b";")
        c.accepted("one of 8 loads", finish(connection))
    c.equal("rows", row(node, "SELECT count(*) FROM t"), [8192 + 8])


def loaded_statements_and_rows(c):
    node = c.single()
    for what, target, frame, size in (("a statement", "/db/load", "INSERT INTO t(v) VALUES('%s');", 64 * MIB - 28),
                                      ("a CSV row", "/db/load?table=t&header=yes", "v\n%s\n", 64 * MIB - 100),
                                      ("a JSON object", "/db/load?table=t", '{"v":"%s"}', 64 * MIB - 100)):
        value = "x" + text_of(size - 1)
        c.accepted(what + " of 64 MiB", post(node, target, frame % value))
        error = error_of(post(node, target, frame % (value + "x" * (1 if target == "/db/load" else 101))))
        c.check(error and "64 MiB" in error and (what != "a CSV row" or "line 2:" in error), "%s above 64 MiB: %s" % (what, error))
        c.check(row(node, "SELECT count(*) FROM t") + row(node, "SELECT v FROM t") == [1, value], "%s is damaged" % what)
        write(node, "DELETE FROM t")

    def csv(columns):
        return "%s\n%s\n" % (",".join("c%d" % i for i in range(columns)), ",".join(map(str, range(columns))))
    c.accepted("2000 CSV columns", post(node, "/db/load?table=wide&header=yes", csv(2000)))
    c.equal("their values", row(node, "SELECT * FROM wide"), list(range(2000)))
    error = error_of(post(node, "/db/load?table=wider&header=yes", csv(2001)))
    c.check(error and "2000" in error, "2001 CSV columns: %s" % error)


def widest_table(c):
    """2000 columns through changes, undo, dump and load."""
    node = c.single()
    enable_changes(c, node)
    write(node, "CREATE TABLE wide(%s)" % ",".join("c%d" % i for i in range(2000)), "INSERT INTO wide VALUES(%s)" % ",".join(map(str, range(2000))))
    for mistake in ("UPDATE wide SET " + ",".join("c%d = -1" % i for i in range(2000)), "DELETE FROM wide"):
        index = write(node, mistake)
        c.equal("the change", [list(e["before"].values()) for e in events(get(node, "/db/changes?once&from=%d" % index).body)], [list(range(2000))])
        c.accepted("the undo of %.6s" % mistake, post(node, "/db/undo?from=%d" % index))
        c.need(row(node, "SELECT count(*), sum(c1999) FROM wide") == [1, 1999], "the undo of %.6s didn't restore the row" % mistake)
    copy = c.single()
    write(copy, "DROP TABLE t")
    c.accepted("the load of the dump", post(copy, "/db/load", get(node, "/db/backup?fmt=sql").body))
    c.equal("the loaded row", row(copy, "SELECT * FROM wide"), list(range(2000)))


def tables_of_a_backup(c):
    node = c.single()
    names = ["t%d" % i for i in range(1001)]
    write(node, *("CREATE TABLE %s AS SELECT 1 AS x" % name for name in names), params="&transaction")
    dump = get(node, "/db/backup?fmt=sql&tables=" + ",".join(names[:1000]))
    c.equal("tables and rows in the dump", (dump.body.count(b"CREATE TABLE"), dump.body.count(b"INSERT INTO")), (1000, 1000))
    c.refused("1001 tables", get(node, "/db/backup?fmt=sql&tables=" + ",".join(names)), 503, "at most 1000 tables: split the list")


def retained_changes(c):
    node = c.single()
    enable_changes(c, node)
    indexes = [write(node, fill(20), "DELETE FROM t") for _ in range(25)]    # 40 MiB each
    c.equal("events of 1000 MiB of changes", len(events(get(node, "/db/changes?once&row_ids_only&from=%d" % indexes[0]).body)), 1000)
    indexes += [write(node, fill(20), "DELETE FROM t") for _ in range(3)]
    c.refused("the oldest of 1120 MiB", get(node, "/db/changes?once&row_ids_only&from=%d" % indexes[0]), 410)
    c.refused("its undo", post(node, "/db/undo?from=%d" % indexes[0]), 410)
    c.equal("events of the last 880 MiB", len(events(get(node, "/db/changes?once&row_ids_only&from=%d" % indexes[-22]).body)), 880)


def readers_of_changes(c):
    node = c.single()
    enable_changes(c, node)
    index = write(node, "INSERT INTO t(v) VALUES('first')")
    for what, names, beyond in (("256 names", ["t", *map(str, range(255))], ["t", *map(str, range(256))]),
                                ("32 KiB of names", ["t", "x" * (32 * KIB - 2)], ["t", "x" * (32 * KIB - 1)])):
        c.equal("events with " + what, len(events(get(node, "/db/changes?once&from=%d&tables=%s" % (index, ",".join(names))).body)), 1)
        c.refused("more than " + what, get(node, "/db/changes?once&tables=" + ",".join(beyond)), 400, "name fewer tables")
    streams = [c.begin(node, "GET", "/db/changes?from=%d" % (index + 1)).getresponse() for _ in range(1000)]
    c.need({stream.status for stream in streams} == {200}, "one of 1000 readers is refused")
    c.refused("reader 1001", get(node, "/db/changes?once"), 503, "1000 clients")
    write(node, "INSERT INTO t(v) VALUES('second')")
    c.equal("readers that get the change", sum(any(b"second" in line for line in stream) for stream in streams), 1000)


def change_larger_than_a_link(c):
    """The old and new values together exceed the 128 MiB that rq-store may queue for rq-gateway."""
    node = c.single()
    enable_changes(c, node)
    write(node, "INSERT INTO t VALUES(1, zeroblob(%d))" % (50 * MIB))
    index = write(node, "UPDATE t SET v = zeroblob(%d)" % (50 * MIB + 1))
    with contextlib.closing(node.client(REFUSAL)) as client:
        event, = events(client.request("GET", "/db/changes?once&from=%d" % index).body)
    c.check([base64.b64decode(event[side]["v"]) for side in ("before", "after")] == [bytes(50 * MIB), bytes(50 * MIB + 1)], "the values are damaged")
    c.check("Lost the connection" not in node.log(), "the services lost their link")


def webhook_parts(c):
    parts = []

    class Receiver(http.server.BaseHTTPRequestHandler):
        def do_POST(self):
            body = json.loads(self.rfile.read(int(self.headers["Content-Length"])))
            parts.extend((part["index"], [e["after"]["id"] for e in part["events"] if e["after"]["v"] == "0" * MIB]) for part in body["payload"])
            self.send_response(204)
            self.end_headers()

        def log_message(self, *_):
            pass

    server = c.resources.enter_context(http.server.ThreadingHTTPServer(("127.0.0.1", 0), Receiver))
    threading.Thread(target=server.serve_forever, daemon=True).start()
    c.resources.callback(server.shutdown)
    node = c.single("-cdc-config", "http://127.0.0.1:%d/" % server.server_port)
    enable_changes(c, node)
    within, beyond = (write(node, fill(count, "hex(zeroblob(%d))" % (MIB // 2))) for count in (63, 65))
    wait_for("the last row", PATIENCE, lambda: any(128 in ids for _, ids in parts), 0.2)
    distinct = sorted({(index, tuple(ids)) for index, ids in parts})    # a request may be repeated
    c.equal("parts", [index for index, _ in distinct], [within, beyond, beyond])
    c.equal("rows", [i for _, ids in distinct for i in ids], list(range(1, 129)))


def concurrent_past_reads(c):
    node = c.single()
    index = write(node, "INSERT INTO t(v) VALUES(hex(zeroblob(32768)))")
    write(node, "DROP TABLE t")
    # Each response is larger than the buffers between the store and a client that isn't reading yet.
    statement = json.dumps(["SELECT v FROM t, " + numbers(256)])
    held = [c.begin(node, "POST", "/db/query?timeout=20m&as_of=%d" % index, statement) for _ in range(32)]
    wait_for("32 responses", REFUSAL, lambda: len(readable(held)) == 32)
    c.refused("read 33", post(node, "/db/query?as_of=%d" % index, ["SELECT 1"]), 503, "32 past states")
    c.equal("rows of each", {len(document(finish(connection))["results"][0]["values"]) for connection in held}, {256})


def large_value(c, size, expression, *parameters):
    """Writes and deletes a BLOB, and compares it everywhere that it is copied to."""
    def digest(value):
        return len(value), hashlib.sha1(value).hexdigest()

    node = c.single()
    enable_changes(c, node)
    mirror, backup = (os.path.join(c.directory, name) for name in ("mirror", "backup"))
    follow(c, node, mirror)
    index = write(node, ["INSERT INTO t VALUES(1, %s)" % expression, *parameters])
    wait_for_mirror(c, node, mirror, index)
    expected = digest(file_row(mirror, "SELECT v FROM t")[0])
    c.equal("size in the mirror", expected[0], size)
    c.rqctl(node, "backup", backup)
    c.equal("the backup", digest(file_row(backup, "SELECT v FROM t")[0]), expected)
    response = get(node, "/db/changes?once&from=%d" % index)
    c.need(response.status == 200, "the change: %d %.300r" % (response.status, response.body))
    c.equal("the change", [digest(base64.b64decode(e["after"]["v"])) for e in events(response.body)], [expected])
    del response

    write(node, "CREATE TABLE later(x)")    # keeps the next write out of this past state
    deletion = write(node, "DELETE FROM t")
    os.unlink(backup)
    c.rqctl(node, "backup", backup, "--as-of", str(index))
    c.equal("the backup of the past", digest(file_row(backup, "SELECT v FROM t")[0]), expected)
    c.need(c.accepted("the undo of its deletion", post(node, "/db/undo?from=%d" % deletion)), "no undo")
    wait_for_mirror(c, node, mirror, write(node, "DROP TABLE later"))
    c.equal("the mirror after the undo", digest(file_row(mirror, "SELECT v FROM t")[0]), expected)
    return node, expected


def largest_value_of_a_request(c):
    value = text_of(64 * MIB - 100)
    node, found = large_value(c, len(value), "CAST(? AS BLOB)", value)
    c.equal("the value", found[1], hashlib.sha1(value.encode()).hexdigest())
    c.check(base64.b64decode(row(node, "SELECT v FROM t")[0]) == value.encode(), "the value in a response is damaged")


def largest_value_of_sqlite(c):
    size = 10**9 - 100    # the limit applies to the whole row
    node, _ = large_value(c, size, "randomblob(%d)" % size)
    c.refused("a row above 10^9 bytes", post(node, "/db/execute", ["INSERT INTO t VALUES(2, zeroblob(1000000000))"]), 200, "string or blob too big")


def mirror_wal(c):
    node = c.single("-history-limit", "64MiB")
    mirror = os.path.join(c.directory, "mirror")
    follow(c, node, mirror)
    wait_for_mirror(c, node, mirror, write(node, "INSERT INTO t(v) VALUES(1)"))
    reader = c.resources.enter_context(contextlib.closing(sqlite3.connect("file:%s?mode=ro" % mirror, uri=True)))
    reader.execute("BEGIN")
    c.equal("the reader's rows", reader.execute("SELECT count(*) FROM t").fetchone(), (1,))
    for count in [100] * 10 + [40]:
        wait_for_mirror(c, node, mirror, write(node, fill(count)))
    index = write(node, fill(1))
    wait_for("the mirror's notice", REFUSAL, lambda: "updates wait" in pathlib.Path(mirror + ".log").read_text(), 0.1)
    c.stays("updates wait", 2.0, lambda: file_row(mirror, "SELECT max(id) FROM t") == (1041,))
    c.equal("the reader's rows", reader.execute("SELECT count(*) FROM t").fetchone(), (1,))
    reader.rollback()
    wait_for_mirror(c, node, mirror, index)
    c.equal("the mirror's rows", file_row(mirror, "SELECT count(*), sum(length(v)) FROM t"), (1042, 1041 * MIB + 1))


def checksums_of_a_mirror(c):
    """The request that a mirror of 32 GB sends, against a small database."""
    node = c.single()
    question = b"rqPQ" + (4096).to_bytes(4, "little") + bytes(16 + 8 * 8000000)
    response = post(node, "/db/pages", question)
    c.equal("8 million checksums that all differ", (response.status, response.body[48:]), (200, post(node, "/db/pages").body[48:]))
    c.refused("one more", post(node, "/db/pages", question + bytes(8)), 413)


TESTS = [concurrent_loads, loaded_statements_and_rows, widest_table, tables_of_a_backup, retained_changes, readers_of_changes,
         change_larger_than_a_link, webhook_parts, concurrent_past_reads, largest_value_of_a_request, largest_value_of_sqlite, mirror_wal, checksums_of_a_mirror]
