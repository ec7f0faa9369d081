#!/usr/bin/env python3
"""Clusters of released versions are upgraded node by node, under load and without a failed request.

The log of version 0.1 has entries that its SQLite refused and a newer one knows: they come to the same where the new programs
apply them. Another cluster has stopped for good, at writes that no node of version 0.1 gets past: with the new programs it
goes on. The log of version 0.3 has undos, branch applies, loads and vectors whose rules changed in 0.4: they keep their outcome,
and its history stays usable. Version 0.4 has named databases, and no access control. upgrade_databases.py upgrades versions 0.5
and 0.6, and upgrade_undo.py replays logs with undos. The released versions are built once, in ~/.cache/rq.
"""

import argparse
import contextlib
import glob
import json
import os
import shutil
import signal
import subprocess
import sys
import tempfile

sys.path.insert(0, os.path.join(os.path.dirname(os.path.abspath(__file__)), ".."))
from access import harness
from replication import bad_writes
from change_history import cdc
from backup import moments
from http_api import statement_codes
from cluster_nodes import Cluster, Refused, ask, document, execute, led, query, raft_state, state_of, wait_for, wait_links
from replication.graceful import Client
from session.hrana import Stream, execute as step
from rqnode import Client as Connection, Node, Tally, exit_on_sigterm, send_signal
from sql import extensions

ROOT = os.path.dirname(os.path.dirname(os.path.dirname(os.path.dirname(os.path.abspath(__file__)))))
RELEASED = {"0.1": "2e36da3", "0.2": "776b435e", "0.3": "90f0cd72", "0.4": "3315c63f", "0.5": "ead696f2", "0.6": "a1fbd78e",
            "0.7": "2507c92f"}
CORE_SERVICES = ("rq-consensus", "rq-gateway", "rq-store")
SIDE_SERVICES = ("rq-backup", "rq-cdc")

# Each was refused, or answered so, by SQLite 3.40.
OLD_SQL = [
    "INSERT INTO old(v) VALUES(json_extract('{a:1}', '$.a'))", "INSERT INTO old(v) VALUES(json('[1,]'))",
    "INSERT INTO old(v) VALUES(iif(1, 2))", "INSERT INTO old(v) VALUES(json_valid('{}', 6))", "INSERT INTO old(v) VALUES(1_000)",
    "INSERT INTO old(v) SELECT group_concat(v ORDER BY v DESC) FROM old", "INSERT INTO old(v) VALUES(concat('a', 'b'))",
    "INSERT INTO old(v) VALUES(unhex('41'))", "INSERT INTO old(v) VALUES(hex(jsonb('[1]')))", "ALTER TABLE old ADD CONSTRAINT c CHECK(v <> 7)",
    "ALTER TABLE old ALTER COLUMN v SET NOT NULL", "CREATE VIRTUAL TABLE new_options USING fts5(x, locale = 1)",
    "CREATE VIRTUAL TABLE shapes USING geopoly()", "INSERT INTO old(v) VALUES(%s1%s)" % ("(" * 120, ")" * 120),
    "CREATE TRIGGER g BEFORE INSERT ON old BEGIN SELECT raise(ABORT, 'no ' || new.v); END",
    "INSERT INTO old(v) VALUES(CAST(0.1 + 0.2 AS TEXT))", "INSERT INTO old(v) VALUES(json_set('{\"a\":1}', '$.b', json('[2]')))",
]


# The first one stops version 0.1, and the others wait behind it: they end the store, fail like a damaged file, never end.
STOPPING = ["INSERT INTO t VALUES(fragile(13))", "CREATE VIEW IF NOT EXISTS IF AS SELECT null", "INSERT INTO t VALUES(fragile(14))",
            bad_writes.ENDLESS_BY_SIZE.replace("bad", "t")]


def build_released(commit):
    """The programs of a released commit, or None if this clone doesn't have it."""
    cache = os.path.join(os.environ.get("XDG_CACHE_HOME") or os.path.expanduser("~/.cache"), "rq", "released-" + commit)
    programs = ("rqd", *CORE_SERVICES, *(SIDE_SERVICES if commit not in (RELEASED["0.1"], RELEASED["0.2"]) else ()),
                *(("rqctl",) if commit not in (RELEASED["0.1"], RELEASED["0.2"], RELEASED["0.3"]) else ()))
    missing = [name for name in programs if not os.path.exists(os.path.join(cache, "bin", name))]
    if missing:
        if subprocess.run(["git", "-C", ROOT, "cat-file", "-e", commit + "^{commit}"], stderr=subprocess.DEVNULL, check=False).returncode != 0:
            return None
        with tempfile.TemporaryDirectory() as work:
            archive = subprocess.run(["git", "-C", ROOT, "archive", commit], stdout=subprocess.PIPE, check=True)
            subprocess.run(["tar", "x", "-C", work], input=archive.stdout, check=True)
            build = os.path.join(work, "build")
            # With a name of the system the build takes itself for one across machines, and compiles SQLite once instead of twice.
            subprocess.run(["cmake", "-G", "Ninja", "-S", work, "-B", build, "-DCMAKE_BUILD_TYPE=Release", "-DCMAKE_SYSTEM_NAME=Linux",
                            "-DCMAKE_C_COMPILER=" + os.path.join(ROOT, "tests/system/quick-cc")], stdout=subprocess.DEVNULL, check=True)
            subprocess.run(["cmake", "--build", build, "--target", *missing], stdout=subprocess.DEVNULL, check=True)
            os.makedirs(os.path.join(cache, "bin"), exist_ok=True)
            for name in missing:
                os.rename(shutil.copy(os.path.join(build, "bin", name), cache), os.path.join(cache, "bin", name))
    return os.path.join(cache, "bin")


def outcome(node, statement):
    """What can be compared: did it fail, and how many rows did it change?"""
    answer = json.loads(ask(node, "POST", "/db/execute", [statement], 30.0).body)["results"][0]
    return ("error" in answer, answer.get("rows_affected", 0))


def with_keys(node):
    """What writes with an Idempotency-Key come to: a queued one, a load, and one of libSQL's protocol."""
    insert = "INSERT INTO t(v) VALUES('with a key')"
    pipeline = {"requests": [{"type": "execute", "stmt": {"sql": insert}}]}
    found = []
    for target, body in (("/db/execute?queue&wait", json.dumps([insert])), ("/db/load", insert), ("/v3/pipeline", json.dumps(pipeline))):
        answer = node.client(30.0).request("POST", target, body, {"Idempotency-Key": node.node_id + target})
        result = json.loads(answer.body)["results"] if answer.status == 200 else []
        found.append(503 if result and result[0].get("error", {}).get("code") == "SQLITE_BUSY" else answer.status)
    return found


def content(node):
    return [query(node, sql, "none") for sql in ("SELECT id, v FROM t ORDER BY id", "SELECT rowid, typeof(v), v FROM old ORDER BY rowid",
                                                 "SELECT type, name, sql FROM sqlite_schema ORDER BY name, type")]


def upgrade(node, new, clients):
    for client in clients:
        client.away = client.node is node
    code = node.stop()
    node.command[node.command.index(node.binary)] = new
    node.binary = new
    node.start()
    node.wait_ready(60.0)
    wait_links([node])
    for client in clients:
        client.away = False
    return code


def check_clients(clients, tally):
    for client in clients:
        client.stop()
        tally.check(not client.failed and client.done, "%s, %s: %d requests failed: %s" % (
            client.node.node_id, client.level or "writes", len(client.failed), client.failed[:3]))


def check_equal(cluster, clients, tally):
    whole = wait_for("all nodes are equal", 30.0, lambda: content(cluster[0]) == content(cluster[1]) == content(cluster[2]) and content(cluster[0]))
    tally.check(len(whole[0]) >= sum(len(c.done) for c in clients if c.level is None), "acknowledged writes are missing")
    for node in cluster:
        text = node.log()
        tally.check("refuted" not in text and "differ from" not in text, "%s found a difference" % node.node_id)


def from_0_1(old, args, tally):
    cluster = Cluster(os.path.join(old, "rqd"), 3, args.dir)
    clients = []
    try:
        cluster.start()
        cluster.wait_ready()
        leader = led(cluster.nodes)
        execute(leader, "CREATE TABLE t(id INTEGER PRIMARY KEY, v)", "CREATE TABLE old(v)", "INSERT INTO old VALUES(1), (2)")

        # One node is behind: its store is as it was before the entries, and the new programs read them in the log.
        behind = next(n for n in cluster if n is not leader)
        tally.check(behind.stop() == 0, "a follower doesn't stop")
        store = os.path.join(behind.data_dir, "store")
        tally.check(os.path.isdir(store), "no folder %s" % store)
        shutil.copytree(store, store + ".before")
        behind.start()
        behind.wait_ready()
        seen = [outcome(leader, sql) for sql in OLD_SQL]
        tally.check([failed for failed, _ in seen] == [True] * (len(OLD_SQL) - 2) + [False] * 2, "version 0.1 answers otherwise: %s" % seen)
        wait_for("all have the entries", 30.0, lambda: content(behind) == content(leader))
        behind.stop()
        shutil.rmtree(store)
        os.rename(store + ".before", store)

        clients = [Client(n, level) for n in cluster if n is not behind for level in (None, "weak")]
        rest = sorted((n for n in cluster if n is not behind), key=lambda n: n is leader)
        for node in [behind, *rest]:
            code = upgrade(node, args.rqd, clients)
            tally.check(code == 0 or node is behind, "%s ended with %s" % (node.node_id, code))
            if node is not rest[-1]:
                again = [outcome(node, sql) for sql in OLD_SQL]
                tally.check(again == seen, "after %s is new, while a node is old: %s instead of %s" % (node.node_id, again, seen))
                keyed = with_keys(node)
                tally.check(keyed == [503] * 3, "%s, while a node is old: writes with keys are answered %s" % (node.node_id, keyed))
        check_clients(clients, tally)

        leader = led(cluster.nodes)
        wait_for("the feature level rises", 30.0, lambda: (raft_state(leader) or {}).get("feature_level", 0) >= 3)
        tally.check(outcome(leader, "INSERT INTO old(v) VALUES(concat('a', 1_000)), (json('{a:1}'))") == (False, 2), "newer SQL doesn't work after the upgrade")
        tally.check(with_keys(leader) == [200] * 3, "writes with keys don't work after the upgrade")
        check_equal(cluster, clients, tally)
    except BaseException:
        cluster.dump_logs()
        raise
    finally:
        for client in clients:
            client.quit.set()
        cluster.remove()


def transaction(node, value):
    """Writes a row by a transaction of several requests. Returns what went wrong, or None."""
    client = node.client(30.0)
    answer = client.request("POST", "/db/tx?write", "[]")
    name = json.loads(answer.body).get("transaction", "")
    for target, body in (("/db/tx/" + name, json.dumps([["INSERT INTO old VALUES(?)", value]])), ("/db/tx/%s/commit" % name, "")):
        if answer.status == 200 and b"error" not in answer.body:
            answer = client.request("POST", target, body)
    return None if answer.status == 200 and b"error" not in answer.body else "%s %s" % (answer.status, answer.body)


def go_on(node, baton):
    """Two statements of a client's connection, whose last ones went to another node. Returns its next baton, and the answers."""
    stream = Stream(node)
    stream.baton = baton
    said = stream.send(step("INSERT INTO t(v) VALUES('by a stream')"), step("SELECT last_insert_rowid() = max(id) FROM t"))
    return stream.baton, [a.get("code") or a["result"]["rows"] for a in said]


def loses(node):
    """A client's connection whose transaction is lost, and which goes on. Returns the codes of its errors, and its baton."""
    stream = Stream(node)
    stream.send(step("BEGIN"), step("INSERT INTO old VALUES('lost')"))
    baton = stream.baton
    stream.send(step("SELECT 1"))
    stream.baton = baton
    said = stream.send(step("SELECT 1"), step("ROLLBACK")) + stream.send(step("INSERT INTO t(v) VALUES('behind it')"))
    return [a.get("code") for a in said], stream.baton


def vectors(node):
    """SQL of libSQL that version 0.2 lacks."""
    answer = node.client(30.0).request("POST", "/db/execute", """["ALTER TABLE t ALTER COLUMN v TO v DEFAULT NULL", "INSERT INTO old VALUES(vector32('[1]'))"]""")
    return answer.status, answer.body.decode()


def undone(node):
    """A write is taken back. Returns the status, and whether its row is gone."""
    index = execute(node, "INSERT INTO wrong VALUES(1)", params="raft_index")["raft_index"]
    answer = node.client(30.0).request("POST", "/db/undo?from=%d" % index, "")
    gone = query(node, "SELECT count(*) FROM wrong") == [(0,)]
    execute(node, "DELETE FROM wrong")
    return answer.status, gone


def from_0_2(old, args, tally):
    """What version 0.2 has works on old and new nodes all the while, also where the two do it together."""
    cluster = Cluster(os.path.join(old, "rqd"), 3, args.dir)
    clients = []
    try:
        cluster.start()
        cluster.wait_ready()
        leader = led(cluster.nodes)
        execute(leader, "CREATE TABLE t(id INTEGER PRIMARY KEY, v)", "CREATE TABLE old(v)", "CREATE VIRTUAL TABLE words USING fts5(x)",
                "INSERT INTO words VALUES('one two'), ('two three')", "CREATE TABLE wrong(x)")
        ask(leader, "PUT", "/db/changes", timeout=30.0)
        clients = [Client(n, level) for n in cluster for level in (None, "weak")]
        baton = None
        order = sorted(cluster, key=lambda n: n is led(cluster.nodes))
        for node in order:
            code = upgrade(node, args.rqd, clients)
            tally.check(code == 0, "%s ended with %s" % (node.node_id, code))
            codes, next_baton = loses(node)
            tally.check(codes == ["SQLITE_ABORT", None, None], "a stream of %s that loses its transaction: %s" % (node.node_id, codes))
            older = order[order.index(node) + 1:]
            if older:
                status, said = vectors(node)
                tally.check(status == 503 and any('"%s"' % n.node_id in said for n in older), "vectors while a node is old: %d %s" % (status, said))
                tally.check(undone(node) == (400, False), "an undo while a node is old")
            for one in cluster:
                go_on(one, next_baton)
                baton, said = go_on(one, baton)
                tally.check(isinstance(said[0], list) and isinstance(said[1], list), "after %s is new: a stream that goes on at %s: %s" % (node.node_id, one.node_id, said))
                tally.check(with_keys(one) == [200] * 3, "after %s is new: writes with keys don't work at %s" % (node.node_id, one.node_id))
                problem = transaction(one, one.node_id)
                tally.check(problem is None, "after %s is new: a transaction at %s: %s" % (node.node_id, one.node_id, problem))
                tally.check(query(one, "SELECT count(*) FROM words WHERE words MATCH 'two'", "strong") == [(2,)], "%s: full-text search" % one.node_id)
        check_clients(clients, tally)
        wait_for("the stream is a session", 30.0, lambda: go_on(cluster[1], baton)[1][1] == [[{"type": "integer", "value": "1"}]])
        status, said = vectors(cluster[0])
        tally.check(status == 200 and "error" not in said, "vectors when all nodes are new: %d %s" % (status, said))
        tally.check(undone(cluster[0]) == (200, True), "an undo when all nodes are new")
        check_equal(cluster, clients, tally)
    except BaseException:
        cluster.dump_logs()
        raise
    finally:
        for client in clients:
            client.quit.set()
        cluster.remove()


SCHEMA_0_3 = [
    "CREATE TABLE t(id INTEGER PRIMARY KEY, v)", "CREATE TABLE old(v)", "CREATE TABLE wrong(x)",
    "CREATE TABLE member(name TEXT PRIMARY KEY, role)", "INSERT INTO member VALUES('ann', 'user'), ('bob', 'admin')",
    "CREATE TABLE stock(id INTEGER PRIMARY KEY, n)", "INSERT INTO stock VALUES(1, 10), (2, 20)",
    "CREATE TABLE jar(label TEXT, state TEXT DEFAULT 'closed')",
    "CREATE TABLE note(id INTEGER PRIMARY KEY, e F32_BLOB(3))", "CREATE INDEX note_near ON note(libsql_vector_idx(e))",
    "CREATE TABLE price(id INTEGER PRIMARY KEY, cents)", "INSERT INTO price VALUES(1, 100), (2, 200), (3, 300)",
]
SPARSE_JSON = '[{"label":"plum","state":"open"},{"label":"fig"}]'
WRONG_VECTOR = "INSERT INTO note(e) VALUES(vector32('[0,1,0,0]'))"


def post(node, target, body=""):
    """Returns the error of a request, or None."""
    response = node.client(60.0).request("POST", target, body)
    if response.status != 200:
        return "%d %s" % (response.status, response.body.decode())
    result = json.loads(response.body)
    return result.get("error") or next((r["error"] for r in result["results"] if "error" in r), None)


def written(node, *statements):
    return execute(node, *statements, params="raft_index")["raft_index"]


def branch_with(node, statement):
    branch = document(ask(node, "POST", "/db/branches", timeout=30.0))["branch"]
    execute(node, statement, params="branch=" + branch)
    return branch


def tables(node, params=""):
    """Rows and rowids of all tables except t, which the clients keep writing to."""
    # From version 0.5 on, rq's own table is listed only if the statement names it.
    names = query(node, "SELECT name FROM sqlite_schema WHERE type = 'table' AND name <> 't' OR name = 'sqlite_rq_answers' ORDER BY name", "linearizable", params)
    return {name: query(node, 'SELECT rowid, * FROM "%s" ORDER BY rowid' % name, "linearizable", params) for name, in names}


def change_events(node, first, last):
    response = ask(node, "GET", "/db/changes?once&from=%d" % first, timeout=30.0)
    if response.status != 200:
        raise Refused(response.status, response.body.decode())
    return [(line["index"], event) for line in map(json.loads, response.body.splitlines()) if line["index"] <= last for event in line["events"]]


def write_entries_of_0_3(node, tally):
    """Each of these has another outcome, or another encoding, in version 0.4."""
    demotion = written(node, "UPDATE member SET role = 'user' WHERE name = 'bob'")
    execute(node, "DELETE FROM member WHERE name = 'bob'", "INSERT INTO member VALUES('eve', 'user')")    # reuses the rowid
    branch = branch_with(node, "UPDATE stock SET n = n - 1")
    execute(node, "UPDATE stock SET n = n - 1 WHERE id = 1")    # the same value on both sides
    for target, body in (
            ("/db/undo?from=%d" % demotion, ""),
            ("/db/undo?from=%d" % written(node, "DELETE FROM price WHERE id = 3"), ""),
            ("/db/branches/%s/apply" % branch, ""),
            ("/db/load?table=sale", "id;name;amount\n1;Anna;12,5\n2;Bert;1300,25\n"),
            ("/db/load?table=jar", SPARSE_JSON),
            ("/db/execute", json.dumps(["INSERT INTO note(e) VALUES(vector32('[1,0,0]'))", WRONG_VECTOR])),
            ("/db/request?session", json.dumps(["CREATE TEMP TABLE picked AS SELECT name FROM member", "INSERT INTO old SELECT * FROM picked"]))):
        error = post(node, target, body)
        tally.check(error is None, "version 0.3 refuses %s: %s" % (target, error))


def check_undo_while_mixed(node, is_upgraded, tally):
    """An older member performs an undo and a branch's apply. An upgraded one refuses both, and changes nothing."""
    for by_undo in (True, False):
        index = written(node, "INSERT INTO wrong VALUES(1)")
        tally.check(ask(node, "GET", "/db/undo?from=%d" % index).status == 200, "the preview of an undo at " + node.node_id)
        target = "/db/undo?from=%d" % index if by_undo else "/db/branches/%s/apply" % branch_with(node, "DELETE FROM wrong")
        said = ask(node, "POST", target)
        found = said.status, said.get("X-Rq-Error"), query(node, "SELECT count(*) FROM wrong")
        tally.check(found == ((503, "UPGRADE_PENDING", [(1,)]) if is_upgraded else (200, None, [(0,)])),
                    "%s at %s: %s, %r" % (target, node.node_id, found, said.body))
        execute(node, "DELETE FROM wrong")


def keyed_failures(node, name):
    """Their errors become idempotency records, which nodes of both versions must write alike."""
    sql = "INSERT INTO price VALUES(1, 0)"
    for target, body in (("/db/execute", [sql]), ("/db/execute?typed", [sql]), ("/db/execute?queue&wait", [sql]), ("/db/request", ["BEGIN", sql]),
                         ("/v3/pipeline", {"requests": [step(sql)]})):
        statement_codes.post(node, target, body, "%s %s %s" % (name, node.node_id, target))


def retry_in_protobuf(first, second):
    """Sends a Hrana request with a failing read and a write, and repeats it with its key at another node. Returns what went wrong, or None."""
    def field(number, data):
        return bytes([number << 3 | 2, len(data)]) + data
    key = "%s, then %s, %s" % (first.node_id, second.node_id, os.urandom(4).hex())
    body = b"".join(field(2, field(2, field(1, field(1, sql.encode())))) for sql in ("SELECT * FROM absent", "INSERT INTO old VALUES('%s')" % key))
    for node in (first, second):
        response = node.client(30.0).request("POST", "/v3-protobuf/pipeline", body, {"Idempotency-Key": key})
        if response.status != 200 or b"no such table: absent" not in response.body:
            return "%s responds %d %r" % (node.node_id, response.status, response.body)
    count = query(second, "SELECT count(*) FROM old WHERE v = '%s'" % key)
    return None if count == [(1,)] else "rows: %s" % count


def deadline_is_ignored(node, name):
    """While a member has version 0.3, a write runs after its deadline, and its record stays. Returns what went wrong, or None."""
    key = "%s %s" % (name, node.node_id)
    for attempt in (1, 2):
        for target, body in (("/db/execute", ["INSERT INTO old VALUES('%s')" % key]), ("/v3/pipeline", {"requests": [step("INSERT INTO old VALUES('%s')" % key)]})):
            response = node.client(30.0).request("POST", target, json.dumps(body), {"Idempotency-Key": key, "X-Rq-Attempt": attempt, "X-Rq-Deadline": 1})
            if response.status != 200:
                return "%s responds %d %r" % (target, response.status, response.body)
    found = query(node, "SELECT count(*) FROM old WHERE v = '%s'" % key), ask(node, "GET", "/readyz?noleader").get("X-Rq-Features")
    return None if found == ([(2,)], None) else "rows and features: %s %s" % found


def idempotency_records(node):
    return query(node, "SELECT * FROM sqlite_rq_answers ORDER BY 1", "linearizable")


def from_0_3(old, args, tally):
    """Entries of version 0.3 keep their outcome, and its history, changes and sessions stay usable."""
    cluster = Cluster(os.path.join(old, "rqd"), 3, args.dir)
    clients = []
    try:
        cluster.start()
        cluster.wait_ready()
        leader = led(cluster.nodes)
        wait_for("feature level 4", 30.0, lambda: state_of(leader)["feature_level"] == 4)
        ask(leader, "PUT", "/db/changes", timeout=30.0)
        first = written(leader, *SCHEMA_0_3)
        at_first = tables(leader)
        execute(leader, "CREATE TABLE after_first(x)")    # a schema change never shares its past state with earlier writes

        # This node misses the entries, so the new programs apply them.
        behind = next(n for n in cluster if n is not leader)
        tally.check(tables(behind) == tables(leader) and behind.stop() == 0, "a follower doesn't stop")
        write_entries_of_0_3(leader, tally)
        last = written(leader, "INSERT INTO old VALUES('last')")
        at_last, events = tables(leader), change_events(leader, first, last)
        execute(leader, "CREATE TABLE after_last(x)")
        mistakes = [written(leader, "UPDATE price SET cents = 0 WHERE id = 1"), written(leader, "DELETE FROM price WHERE id = 2")]
        session = execute(leader, "INSERT INTO old(rowid, v) VALUES(77, 'session')", params="session")["session"]
        expected = tables(leader)
        tally.check(len(expected["note"]) == 2 and expected["jar"][1] == (2, "fig", None) and len(events) > 15, "version 0.3 wrote %s" % expected)

        clients = [Client(n, level) for n in cluster if n is not behind for level in (None, "weak")]
        order = [behind, *sorted((n for n in cluster if n is not behind), key=lambda n: n is leader)]
        for node in order:
            code = upgrade(node, args.rqd, clients)
            tally.check(code == 0, "%s ended with %s" % (node.node_id, code))
            tally.check(tables(node) == expected, "%s has %s after its upgrade, expected %s" % (node.node_id, tables(node), expected))
            for one in cluster if node is not order[-1] else ():
                check_undo_while_mixed(one, one.binary == args.rqd, tally)
                keyed_failures(one, node.node_id)
                if one is node:
                    said = ask(node, "PUT", "/databases/shop", timeout=30.0)
                    tally.check(said.get("X-Rq-Error") == "UPGRADE_PENDING" and
                                any(b'node "%s"' % n.node_id.encode() in said.body for n in order[order.index(node) + 1:]),
                                "a new database is refused, and a member of version 0.3 is named: %d %r" % (said.status, said.body))
                    said = ask(node, "PUT", "/db/foreign-keys", timeout=30.0)
                    tally.check(said.status == 503 and any(b'node "%s"' % n.node_id.encode() in said.body for n in order[order.index(node) + 1:]),
                                "a switch of foreign keys names a member of version 0.3: %d %r" % (said.status, said.body))
                problem = deadline_is_ignored(one, node.node_id)
                tally.check(problem is None, "after %s is new, a deadline at %s: %s" % (node.node_id, one.node_id, problem))
                for pair in ((node, one), (one, node)):
                    problem = retry_in_protobuf(*pair)
                    tally.check(problem is None, "after %s is new, a retry from %s to %s: %s" % (node.node_id, pair[0].node_id, pair[1].node_id, problem))
                errors = [post(one, "/db/load?table=jar", SPARSE_JSON), post(one, "/db/load?table=sale", "id,name,amount\n3,Cleo,7\n"),
                          post(one, "/db/execute", json.dumps([WRONG_VECTOR]))]
                tally.check(errors == [None] * 3, "after %s is new, the rules of version 0.3 don't hold at %s: %s" % (node.node_id, one.node_id, errors))
            expected = tables(node)
            for one in cluster:
                tally.check(tables(one) == expected, "after %s is new, %s differs from it" % (node.node_id, one.node_id))
                tally.check(idempotency_records(one) == idempotency_records(node), "after %s is new, %s has other idempotency records" % (node.node_id, one.node_id))
                found = query(one, "SELECT last_insert_rowid()", params="session=" + session)
                tally.check(found == [(77,)], "after %s is new, the session at %s: %s" % (node.node_id, one.node_id, found))
        check_clients(clients, tally)

        wait_for("feature level 7", 30.0, lambda: all(state_of(n)["feature_level"] >= 7 for n in cluster))
        for node in cluster:
            tally.check(query(node, "PRAGMA foreign_keys") == [(0,)], "the upgrade has switched foreign keys on %s" % node.node_id)
            # A node that had received a snapshot, instead of applying the entries, would lack these states.
            tally.check(tables(node, "as_of=%d" % first) == at_first, "%s: the state as of %d" % (node.node_id, first))
            tally.check(tables(node, "as_of=%d" % last) == at_last, "%s: the state as of %d" % (node.node_id, last))
            found = change_events(node, first, last)
            tally.check(found == events, "%s has the changes %s, version 0.3 had %s" % (node.node_id, found, events))
        # One undo reads changes that version 0.3 recorded, the other changes that were recorded during the replay.
        for node, index in zip((leader, behind), mistakes, strict=True):
            error = post(node, "/db/undo?from=%d" % index)
            tally.check(error is None, "%s can't undo a write of version 0.3: %s" % (node.node_id, error))
        for node in cluster:
            tally.check(tables(node) == {**expected, "price": at_first["price"]}, "%s after the undos: %s" % (node.node_id, tables(node)))
        check_equal(cluster, clients, tally)
    except BaseException:
        cluster.dump_logs()
        raise
    finally:
        for client in clients:
            client.quit.set()
        cluster.remove()


class WithHeaders(Connection):
    """A connection whose requests carry these headers."""

    def __init__(self, node, extra):
        super().__init__(node.http_port, 30.0, node.host)
        self.extra = extra

    def request(self, method, target, body=None, headers=None, timeout=None):
        return super().request(method, target, body, {**(headers or {}), **self.extra}, timeout)


# Version 0.4 runs it, although it reads the idempotency records. From feature level 6 on it is refused.
JOINS_RECORDS = "INSERT INTO old SELECT count(*) FROM sqlite_rq_answers AS a NATURAL JOIN sqlite_rq_answers AS b"
DATABASES = ("default", "shop")


def manage(node, method, path):
    response = ask(node, method, "/databases/" + path, timeout=30.0)
    if response.status not in (200, 201):
        raise Refused(response.status, "%s %s: %r" % (method, path, response.body))


def key_outlives_purge(node, cluster):
    """For each member, whether it has skipped a repeated creation."""
    name = "purged-" + node.node_id
    keyed = WithHeaders(node, {"Idempotency-Key": name})
    keyed.request("PUT", "/databases/" + name)
    manage(node, "DELETE", name)
    manage(node, "POST", name + "/purge")
    keyed.request("PUT", "/databases/" + name)
    return [ask(n, "GET", "/databases/" + name, timeout=30.0).status == 404 for n in cluster]


def joins_records(node):
    """For each database, whether JOINS_RECORDS has run."""
    return ["error" not in json.loads(ask(node, "POST", "/databases/%s/db/execute" % name, [JOINS_RECORDS], 30.0).body)["results"][0]
            for name in DATABASES]


def rows_of(node, table, names=DATABASES):
    return [query(node, "SELECT * FROM %s ORDER BY 1" % table, "linearizable", base="/databases/" + name) for name in names]


def undo_and_switch_among_0_4(node, older, tally):
    """A new node refuses an undo, and executes an older member's by the rules of version 0.4. A transaction conflicts with a switch on all nodes."""
    execute(node, "CREATE TABLE counter(id INTEGER PRIMARY KEY, n)", "INSERT INTO counter VALUES(1, 2)")
    index = written(node, "UPDATE counter SET n = 1; PRAGMA user_version = 1")
    execute(node, "UPDATE counter SET n = 2")
    for params in ("", "&strict"):
        said = ask(node, "POST", "/db/undo?from=%d%s" % (index, params))
        tally.check((said.status, said.get("X-Rq-Error")) == (503, "UPGRADE_PENDING"), "an undo%s at a new node: %r" % (params, said.body))
    said = wait_for("an undo", 60.0, lambda: (r := ask(older, "POST", "/db/undo?from=%d" % index)).status != 503 and r)
    tally.check(json.loads(said.body) == {"results": [{}]}, "an undo at an older member: %r" % said.body)
    name = statement_codes.post(node, "/db/tx", ["SELECT 1"])["transaction"]
    statement_codes.post(node, "/db/tx/" + name, ["INSERT INTO old VALUES('conflict')"])
    ask(node, "PUT", "/db/foreign-keys")
    said = ask(node, "POST", "/db/tx/%s/commit" % name)
    tally.check(b"database is locked" in said.body, "a commit after a switch: %r" % said.body)
    ask(node, "DELETE", "/db/foreign-keys")
    execute(node, "DROP TABLE counter")


def from_0_4(old, args, tally):
    """Named databases stay available, and the entries of feature level 5 keep their outcome."""
    cluster = Cluster(os.path.join(old, "rqd"), 3, args.dir)
    clients = {}
    try:
        cluster.start()
        cluster.wait_ready()
        leader = led(cluster.nodes)
        manage(leader, "PUT", "shop")
        for name in DATABASES:
            execute(leader, "CREATE TABLE t(id INTEGER PRIMARY KEY, v)", "CREATE TABLE old(v)",
                    client=WithHeaders(leader, {"X-Namespace": name, "Idempotency-Key": "schema"}))

        # This node misses the entries, so the new programs apply them.
        behind = next(n for n in cluster if n is not leader)
        tally.check(rows_of(behind, "old") == [[], []] and behind.stop() == 0, "a follower doesn't stop")
        tally.check(joins_records(leader) == [True, True], "version 0.4 refuses the join")
        manage(leader, "POST", "shop/fork/dropped")
        manage(leader, "DELETE", "dropped")

        clients = {Client(n, level, WithHeaders(n, {"X-Namespace": name})): name
                   for n in cluster if n is not behind for level in (None, "linearizable") for name in DATABASES}
        order = [behind, *sorted((n for n in cluster if n is not behind), key=lambda n: n is leader)]
        for node in order[:-1]:
            tally.check(upgrade(node, args.rqd, clients) == 0, "%s doesn't stop" % node.node_id)
            manage(node, "POST", "shop/fork/" + node.node_id)
            undo_and_switch_among_0_4(node, leader, tally)
            for one in cluster:
                tally.check(joins_records(one) == [True, True], "after %s is new, %s refuses the join" % (node.node_id, one.node_id))
                keyed_failures(one, node.node_id)
                problem = transaction(one, one.node_id) or retry_in_protobuf(node, one) or retry_in_protobuf(one, node)
                tally.check(problem is None, "after %s is new, at %s: %s" % (node.node_id, one.node_id, problem))
            tally.check(idempotency_records(node) == idempotency_records(leader), "%s has other idempotency records" % node.node_id)
            tally.check(state_of(node)["feature_level"] == 5, "the feature level of %s has risen too early" % node.node_id)
            ask(node, "POST", "/leader?wait", {"id": node.node_id}, 30.0)    # both versions lead the mixed cluster
            tally.check(not any(key_outlives_purge(node, cluster)), "a new node keeps a receipt that the old ones lack")
        tally.check(upgrade(leader, args.rqd, clients) == 0, "the last node doesn't stop")
        wait_for("feature level 6", 30.0, lambda: all(state_of(n)["feature_level"] >= 6 for n in cluster))
        tally.check(joins_records(leader) == [False, False], "the join still runs after the upgrade")
        tally.check(all(key_outlives_purge(leader, cluster)), "a purge still deletes keys after the upgrade")
        check_clients(clients, tally)

        manage(leader, "POST", "dropped/undrop")
        tally.check(rows_of(behind, "old", ["dropped"]) == [[(1,)]], "a database that version 0.4 has dropped")
        names = [*DATABASES, *(n.node_id for n in order[:-1])]
        for table in ("t", "old"):
            tally.check(all(rows_of(n, table, names) == rows_of(leader, table, names) for n in cluster), "the nodes differ in " + table)
        acknowledged = sum(len(c.done) for c, name in clients.items() if name == "shop" and c.level is None)
        tally.check(len(rows_of(leader, "t")[1]) >= acknowledged, "acknowledged writes are missing in a named database")
        check_equal(cluster, [c for c, name in clients.items() if name == "default"], tally)
    except BaseException:
        cluster.dump_logs()
        raise
    finally:
        for client in clients:
            client.quit.set()
        cluster.remove()


def file_users(old, args, tally):
    """The users of an -auth file lose no request and gain no right, during the upgrade and when access control is enabled."""
    hashed = subprocess.run(["openssl", "passwd", "-6", "-stdin"], input="app's", capture_output=True, text=True, check=True).stdout.strip()
    users = [*harness.FILE_USERS, {"username": "app", "password": hashed, "perms": ["execute", "query"]},
             {"username": "report", "password": "report's", "perms": ["query"]}]
    app, report = harness.basic("app", "app's"), harness.basic("report", "report's").replace("Basic", "Bearer")
    cluster = Cluster(os.path.join(old, "rqd"), 3, args.dir, ["-auth", "users.json"])
    admin = harness.Caller(cluster[0], harness.basic(harness.ADMIN, harness.ADMIN_PASSWORD))
    clients = []

    def check_refusals(when):
        found = [admin.on(node).using(who).request("POST", "/db/execute", ["DELETE FROM t"]).status
                 for node in cluster for who in (report, None, harness.basic("app", "wrong"))]
        tally.check(found == [401] * 9, "%s, writes without the permission: %s" % (when, found))

    try:
        for node in cluster:
            harness.write_users(node, users)
        cluster.start()
        cluster.wait_ready()
        admin.sql("CREATE TABLE t(id INTEGER PRIMARY KEY, v)", "CREATE TABLE secret(x)")
        clients = [Client(n, level, WithHeaders(n, {"Authorization": who})) for n in cluster for level, who in ((None, app), ("weak", report))]
        order = sorted(cluster, key=lambda n: n is led(cluster.nodes))
        for done, node in enumerate(order, 1):
            tally.check(upgrade(node, args.rqd, clients) == 0, "%s doesn't stop" % node.node_id)
            check_refusals("after %s is new" % node.node_id)
            for path in ("/access", "/access/roles/early") if order[done:] else ():
                said = admin.on(node).request("PUT", path)
                tally.check(said.get("X-Rq-Error") == "UPGRADE_PENDING" and any(b'node "%s"' % n.node_id.encode() in said.body for n in order[done:]),
                            "PUT %s names an older member: %d %r" % (path, said.status, said.body))
        wait_for("feature level 6", 30.0, lambda: all(state_of(n)["feature_level"] >= 6 for n in cluster))
        tally.check(admin.json("PUT", "/access")["unconfirmed"] == [], "a node has not confirmed that access control is enabled")
        alice = admin.member("alice", harness.grant("select", table="t"))
        for node in cluster:
            tally.check(alice.on(node).rows("SELECT count(*) > 0 FROM t") == [(1,)] and alice.on(node).denied("SELECT * FROM secret"),
                        "%s doesn't enforce a grant" % node.node_id)
        check_refusals("with access control")
        counts = [len(client.done) for client in clients]
        wait_for("each client continues", 30.0, lambda: all(len(c.done) > count for c, count in zip(clients, counts, strict=True)))
        check_clients(clients, tally)
        written = sum(len(c.done) for c in clients if c.level is None)
        tally.check(admin.rows("SELECT count(*) FROM t")[0][0] >= written, "acknowledged writes are missing")
    except BaseException:
        cluster.dump_logs()
        raise
    finally:
        for client in clients:
            client.quit.set()
        cluster.remove()


def without_codes(value):
    """A response without what version 0.4 adds to errors, and without session state."""
    if isinstance(value, dict):
        return {k: without_codes(v) for k, v in value.items()
                if k not in ("extended_code", "session") and v not in ("SQLITE_CONSTRAINT_UNIQUE", "TRANSACTION_CONFLICT")}
    return [without_codes(v) for v in value] if isinstance(value, list | tuple) else value


def one_of_each_request(node):
    """Responses to requests of every kind between the gateway and the store."""
    post = statement_codes.post
    execute(node, *statement_codes.SCHEMA)
    found = {"errors": statement_codes.errors_by_route(node, statement_codes.DUPLICATE), "conflict": statement_codes.conflict(node)}
    name = post(node, "/db/tx", ["INSERT INTO parent(u) VALUES(2)"])["transaction"]
    found["commits"] = [post(node, "/db/tx/%s/commit" % name) for _ in range(2)]
    name = post(node, "/db/tx", ["SELECT 1"])["transaction"]
    found["commit without changes"] = post(node, "/db/tx/%s/commit" % name)
    name = post(node, "/db/tx", [])["transaction"]
    found["ended by a statement"] = post(node, "/db/tx/" + name, ["INSERT OR ROLLBACK INTO parent(u) VALUES(1)"])
    found["commit after that"] = ask(node, "POST", "/db/tx/%s/commit" % name).status
    stream = Stream(node)
    found["temporary tables"] = [stream.send(step(sql)) for sql in (
        "CREATE TEMP TABLE seen(v)", "INSERT INTO seen VALUES(5)", "INSERT INTO parent(u) SELECT v FROM seen", "SELECT last_insert_rowid()")]
    branch = branch_with(node, "DELETE FROM child")
    found["branch"] = query(node, "SELECT count(*) FROM child", params="branch=" + branch), query(node, "SELECT count(*) FROM child")
    for target in ("/db/query?fmt=csv&q=SELECT+u+FROM+parent", "/db/query?fmt=ndjson&q=SELECT+u+FROM+parent", "/db/backup?fmt=sql&tables=child"):
        response = ask(node, "GET", target)
        found[target] = response.status, response.body
    found["backup"] = ask(node, "GET", "/db/backup").body[:16]
    return without_codes(found)


def mixed_programs(directory, rqd, old, outdated):
    """Returns an rqd that starts the outdated services from `old`, and the others of this version."""
    for name in (*CORE_SERVICES, *SIDE_SERVICES):
        os.symlink(os.path.join(old if name in outdated else os.path.dirname(rqd), name), os.path.join(directory, name))
    return shutil.copy(rqd, directory)    # it starts the services that are next to it


def services_of_0_3(old, args, tally):
    """The services of a node restart one by one. With a gateway or a store of version 0.3 the responses are the same."""
    found = {}
    for outdated in ((), ("rq-gateway",), ("rq-store", "rq-consensus")):    # a new rq-consensus would raise the feature level beyond an old store
        with tempfile.TemporaryDirectory() as programs:
            node = Node(mixed_programs(programs, args.rqd, old, outdated), args.dir)
            try:
                node.start()
                node.wait_ready(60.0)
                found[outdated] = one_of_each_request(node)
                said = ask(node, "POST", "/databases/shop/db/execute?timeout=200ms", ["CREATE TABLE stray(x)"], timeout=30.0)
                tally.check(said.status != 200 and not query(node, "SELECT 1 FROM sqlite_schema WHERE name = 'stray'"),
                            "with old %s, a write to a named database: %d %r" % (outdated, said.status, said.body))
            finally:
                node.remove()
        for name, expected in found[()].items() if outdated else ():
            tally.check(found[outdated][name] == expected, "%s with old %s: %s, expected %s" % (name, outdated, found[outdated][name], expected))


def services_of_0_4(old, args, tally):
    """With services of version 0.4 the responses are the same, and no change of access control reaches the log."""
    found = {}
    for outdated in ((), ("rq-gateway",), ("rq-consensus",), ("rq-store", "rq-consensus")):
        with tempfile.TemporaryDirectory() as programs:
            node = Node(mixed_programs(programs, args.rqd, old, outdated), args.dir)
            try:
                node.start()
                node.wait_ready(60.0)
                found[outdated] = one_of_each_request(node)
                tally.check(found[outdated] == found[()], "with old %s: %s, expected %s" % (outdated, found[outdated], found[()]))
                manage(node, "PUT", "shop")
                execute(node, "CREATE TABLE t AS SELECT 1", base="/databases/shop")
                tally.check(rows_of(node, "t", ["shop"]) == [[(1,)]], "with old %s, a named database" % (outdated,))
                said = ask(node, "PUT", "/access/roles/early", timeout=60.0)
                expected = 503 if "rq-consensus" in outdated else 404 if outdated else 201
                tally.check(said.status == expected, "with old %s, a new role: %d %r" % (outdated, said.status, said.body))
            finally:
                node.remove()


def write_json(directory, name, value):
    with open(os.path.join(directory, name), "w", encoding="utf-8") as f:
        json.dump(value, f)
    return f.name


def back_up_and_stream(node, webhook, objects):
    """Writes while each service restarts once, and waits until the backup and the webhook have every row. Returns the rows."""
    execute(node, "CREATE TABLE t(x PRIMARY KEY)")
    for x, killed in enumerate((None, "rq-store", "rq-consensus", *SIDE_SERVICES)):
        if killed:
            send_signal(node.find(killed)[0], signal.SIGKILL)
        index = wait_for("a write after killing %s" % killed, 120.0, lambda x=x: written(node, "INSERT OR IGNORE INTO t VALUES(%d)" % x), 0.05)
        wait_for("its change after killing %s" % killed, 120.0, lambda x=x: x in webhook.values())
        wait_for("its backup after killing %s" % killed, 120.0, lambda index=index: moments.stored_index(objects) >= index, 0.05)
        wait_for("a base copy", 120.0, lambda: glob.glob(os.path.join(objects, "*.continuous/base/*")))
        wait_for("the recorded position of rq-cdc", 120.0, lambda: idempotency_records(node), 0.05)
    return query(node, "SELECT x FROM t ORDER BY rowid")


def side_services(old, args, tally):
    """rq-backup and rq-cdc work with the other services of a released version, and the reverse. This version restores the backups."""
    for outdated in (CORE_SERVICES, SIDE_SERVICES):
        with tempfile.TemporaryDirectory() as work, contextlib.closing(cdc.Webhook()) as webhook:
            objects = os.path.join(work, "objects")
            backup = write_json(work, "backup.json", {"version": 1, "type": "file", "interval": "1h", "continuous": True,
                                                      "sub": {"dir": objects, "name": "db.sqlite.gz"}})
            changes = write_json(work, "cdc.json", {"endpoint": webhook.url, "max_batch_delay": "20ms", "high_watermark_interval": "100ms"})
            node = Node(mixed_programs(work, args.rqd, old, outdated), args.dir, ["-auto-backup", backup, "-cdc-config", changes])
            restored = Node(args.rqd, args.dir)
            try:
                node.start()
                node.wait_ready(60.0)
                rows = back_up_and_stream(node, webhook, objects)
                events = webhook.events()
                tally.check(len(rows) == 5 and webhook.values() == [x for x, in rows] and not any("error" in e for e in events),
                            "with old %s the webhook got %s for the rows %s" % (outdated, events, rows))
                tally.check(node.stop() == 0, "with old %s the node doesn't stop" % (outdated,))
                subprocess.run([args.rqd, "restore", "--from", backup, restored.data_dir], stdout=subprocess.DEVNULL, check=True)
                restored.start()
                restored.wait_ready(60.0)
                found = query(restored, "SELECT x FROM t ORDER BY rowid")
                tally.check(found == rows, "with old %s the backup has %s, expected %s" % (outdated, found, rows))
            except BaseException:
                node.dump_log()
                raise
            finally:
                node.remove()
                restored.remove()


def backups_of_a_release(old, args, tally):
    """This version restores a continuous backup of that version, with its named databases."""
    with tempfile.TemporaryDirectory() as work:
        objects = os.path.join(work, "objects")
        backup = write_json(work, "backup.json", {"version": 1, "type": "file", "interval": "1h", "continuous": True,
                                                  "sub": {"dir": objects, "name": "db.sqlite.gz"}})
        node, restored = Node(os.path.join(old, "rqd"), args.dir), Node(args.rqd, args.dir)
        try:
            node.start()
            node.wait_ready(60.0)
            manage(node, "PUT", "shop")
            execute(node, "CREATE TABLE t AS SELECT 'base copy'", base="/databases/shop")
            node.stop()
            node.command[-1:-1] = ["-auto-backup", backup]
            node.start()
            node.wait_ready(60.0)
            execute(node, "CREATE TABLE t(x)")
            wait_for("a base copy", 120.0, lambda: glob.glob(os.path.join(objects, "*.continuous/base/*")))
            manage(node, "POST", "shop/fork/copy")
            execute(node, "INSERT INTO t VALUES('log')", base="/databases/shop")
            index = written(node, "INSERT INTO t VALUES(1)")
            wait_for("the backup of the log", 120.0, lambda: moments.stored_index(objects) >= index, 0.05)
            node.stop()
            subprocess.run([args.rqd, "restore", "--from", backup, restored.data_dir], stdout=subprocess.DEVNULL, check=True)
            restored.start()
            restored.wait_ready(60.0)
            found = rows_of(restored, "t", [*DATABASES, "copy"])
            tally.check(found == [[(1,)], [("base copy",), ("log",)], [("base copy",)]], "the restored databases have %s" % found)
        finally:
            node.remove()
            restored.remove()


def stopped_0_1(old, args, tally):
    if not bad_writes.has_compiler():
        return
    flags = bad_writes.fragile(args.dir)
    cluster = Cluster(os.path.join(old, "rqd"), 3, args.dir, flags)
    try:
        cluster.start()
        cluster.wait_ready()
        leader = led(cluster.nodes)
        execute(leader, "CREATE TABLE t(v)", "INSERT INTO t VALUES(1)")
        for sql in [*STOPPING, "INSERT INTO t VALUES(2)"]:
            status = ask(leader, "POST", "/db/execute?timeout=2s", [sql], 30.0).status    # time enough to get into the log
            tally.check(status == 504, "version 0.1 answers %s to: %s" % (status, sql))
        cluster.kill()
        for node in cluster:
            node.command[node.command.index(node.binary)] = args.rqd
            node.binary = args.rqd
            node.command[-1:-1] = ["-write-time-limit", "5s"]
        cluster.start()
        for node in cluster:
            found = wait_for("%s goes on" % node.node_id, 120.0, lambda n=node: query(n, "SELECT v FROM t ORDER BY v"), 0.3)
            tally.check(found == [(1,), (2,)], "%s has %s" % (node.node_id, found))
    except BaseException:
        cluster.dump_logs()
        raise
    finally:
        cluster.remove()
        shutil.rmtree(os.path.dirname(flags[1]), ignore_errors=True)


def sql_of_0_4(old, args, tally):
    """The bundled functions, the hidden table, the new random() and demotion wait for feature level 6, also on replay."""
    writes = ["INSERT INTO t DEFAULT VALUES", "INSERT INTO t VALUES('a' REGEXP 'a')", "INSERT INTO t SELECT count(*) || ' ' || random() FROM sqlite_master"]
    indirect = ["INSERT INTO thrown DEFAULT VALUES", "INSERT INTO t SELECT v FROM f"]
    own = os.path.join(os.path.abspath(ROOT), "build-extensions", "upgrade")
    extensions.build_own(own, "cc")

    def write(node, is_new):
        results = statement_codes.post(node, "/db/execute", writes)["results"]
        tally.check(["error" not in r for r in results] == [is_new, is_new, True], "at %s: %s" % (node.node_id, results))
        results = statement_codes.post(node, "/db/execute", indirect)["results"]
        tally.check(["error" in r for r in results] == [is_new] * 2, "indirect calls at %s: %s" % (node.node_id, results))
        name = statement_codes.post(node, "/db/tx", [writes[2] + " RETURNING v"])["transaction"]
        said = ask(node, "POST", "/db/tx/%s/commit" % name)
        tally.check(said.status == 200 and b"error" not in said.body, "a commit at %s: %r" % (node.node_id, said.body))

    cluster = Cluster(os.path.join(old, "rqd"), 3, args.dir, ["-extensions-path", own])
    try:
        cluster.start()
        cluster.wait_ready()
        execute(cluster[0], "CREATE TABLE thrown(v DEFAULT (dice()))", "CREATE VIEW sizes AS SELECT 1 AS id, page_size AS v FROM pragma_page_size",
                "CREATE VIRTUAL TABLE f USING fts5(v, content=sizes, content_rowid=id)")
        execute(cluster[0], "CREATE TABLE t(v DEFAULT (uuid4()))", client=WithHeaders(cluster[0], {"Idempotency-Key": "schema"}))
        for node in cluster:
            node.stop()
            write(led([n for n in cluster if n is not node]), False)
            node.command[0] = args.rqd
            node.start()
            cluster.wait_ready()
            if node is cluster[2]:
                wait_for("feature level 6", 60.0, lambda: state_of(led(cluster.nodes))["feature_level"] >= 6)
            write(node, node is cluster[2])
            said = ask(node, "POST", "/demote", {"id": node.node_id})
            tally.check(said.status == 200 if node is cluster[2] else b"upgrade" in said.body, "a demotion: %r" % said.body)
            rows = [query(n, "SELECT v FROM t", "linearizable") for n in cluster]
            tally.check(rows[0] == rows[1] == rows[2], "the nodes differ: %s" % rows)
    except BaseException:
        cluster.dump_logs()
        raise
    finally:
        cluster.remove()


TESTS = ((side_services, "0.7"), (backups_of_a_release, "0.7"), (side_services, "0.6"), (backups_of_a_release, "0.6"), (side_services, "0.5"), (backups_of_a_release, "0.5"),
         (from_0_4, "0.4"), (sql_of_0_4, "0.4"), (file_users, "0.4"), (services_of_0_4, "0.4"), (side_services, "0.4"), (backups_of_a_release, "0.4"),
         (from_0_3, "0.3"), (file_users, "0.3"), (services_of_0_3, "0.3"), (side_services, "0.3"),
         (from_0_2, "0.2"), (from_0_1, "0.1"), (stopped_0_1, "0.1"))


def main():
    parser = argparse.ArgumentParser(description=__doc__.splitlines()[0])
    parser.add_argument("--rqd", default=os.path.join(ROOT, "build-package/bin/rqd"))
    parser.add_argument("--only", choices=[*sorted(RELEASED), *sorted({test.__name__ for test, _ in TESTS})], help="from this version, or one test")
    parser.add_argument("--build-only", action="store_true", help="build the released versions, and test nothing")
    parser.add_argument("--dir", help="where the nodes' folders are")
    args = parser.parse_args()
    exit_on_sigterm()
    args.rqd = os.path.abspath(args.rqd)
    tally, skipped = Tally(), 0
    for test, version in TESTS:
        if args.only not in (None, version, test.__name__):
            continue
        old = build_released(RELEASED[version])
        if old is None:
            print("SKIP %s: commit %s is not in this clone" % (test.__name__, RELEASED[version]))
            skipped += 1
        elif not args.build_only:
            test(old, args, tally)
    return tally.finish(skipped)


if __name__ == "__main__":
    sys.exit(main())
