#!/usr/bin/env python3
"""Large inputs are parsed off the gateway's loop, with the same results as small ones. No test measures elapsed time."""

import contextlib
import gzip
import json
import os
import pathlib
import signal
import socket
import struct
import sys
import time

sys.path.insert(0, os.path.join(os.path.dirname(os.path.abspath(__file__)), ".."))
import cases
from access import harness
from rqnode import HANG
from tenants.exhaust import new_tenant
from tenants.exhausters import CLOSE, execute
from tenants.tenant import MIB, numbers

PADDING = [[1, 2.5, "three"]] * 70_000    # ignored by libSQL's protocol, and slow to parse


@contextlib.contextmanager
def off_the_loop(c, pid):
    def cpu_ns():
        threads = {int(task.name): int((task / "schedstat").read_text().split()[0]) for task in pathlib.Path("/proc/%d/task" % pid).iterdir()}
        return threads.pop(pid), sum(threads.values())
    before = cpu_ns()
    yield
    loop, others = (now - then for now, then in zip(cpu_ns(), before))
    c.check(others > loop / 2, "the loop has used %d ns, and other threads %d" % (loop, others))


def gateway_of(admin):
    return admin.node.find("rq-gateway")[0].pid


def started(c):
    admin = harness.started(c)
    return admin, new_tenant(admin, "a")


def value_of(result):
    return result["rows"][0][0]["value"]


def a_large_pipeline(c):
    admin, tenant = started(c)
    with off_the_loop(c, gateway_of(admin)):
        results = json.loads(tenant.request("POST", "/v2/pipeline", {"padding": PADDING, "requests": [
            execute("SELECT 1"), {"type": "nonsense"}, execute("SELECT 3"), CLOSE, execute("SELECT 5")]}).body)["results"]
    c.check([value_of(results[i]["response"]["result"]) for i in (0, 2)] == ["1", "3"], results)
    c.check("isn't known" in results[1]["error"]["message"] and "closed" in results[4]["error"]["message"], results)
    c.check(value_of(tenant.post("/v1/execute", {"padding": PADDING, "stmt": {"sql": "SELECT 7"}})["result"]) == "7", "a single request")
    c.check(tenant.request("POST", "/v2/pipeline", json.dumps({"padding": PADDING}).encode()[:-1]).status == 400, "a truncated body")


def many_steps_without_a_call(c):
    """The gateway pauses among them, and continues where it was."""
    _, tenant = started(c)
    skipped = [{"condition": {"type": "error", "step": 0}, "stmt": {"sql": "SELECT 0"}}] * 100_000
    steps = [{"stmt": {"sql": "BEGIN"}}, *skipped, {"stmt": {"sql": "SELECT 2"}}]
    results = tenant.pipeline({"type": "batch", "batch": {"steps": steps}}, *[{"type": "get_autocommit"}] * 100_000, execute("SELECT 3"), CLOSE)["results"]
    batch = results[0]["response"]["result"]["step_results"]
    c.check(batch[1:-1] == [None] * len(skipped) and value_of(batch[-1]) == "2", "the batch")
    c.check([r["response"]["is_autocommit"] for r in results[1:-2]] == [False] * 100_000 and value_of(results[-2]["response"]["result"]) == "3", "the requests")


def a_large_socket_message_keeps_its_place(c):
    admin, tenant = started(c)
    s = tenant.websocket()
    s.open_streams(1)
    large = json.dumps({"type": "request", "request_id": 9, "padding": PADDING, "request": {**execute("UPDATE t SET v = v || 'b'"), "stream_id": 0}}).encode()
    with off_the_loop(c, gateway_of(admin)):
        s.send([{**execute("UPDATE t SET v = 'a'"), "stream_id": 0}])
        s.sock.sendall(struct.pack(">BBQI", 0x81, 0xff, len(large), 0) + large)
        s.send([{**execute("UPDATE t SET v = v || 'c'"), "stream_id": 0}])
        s.results(3)
    c.check(admin.within("a").rows("SELECT v FROM t") == [("abc",)], "the order")


def large_values_in_sql(c):
    """From such a value on, the body is parsed on the thread."""
    admin, tenant = started(c)
    text, blob = "é" * MIB, "x'%s'" % ("ab" * MIB)
    names = {"a%d" % (i % 30_000): i for i in range(40_000)}
    repeated = json.dumps([["SELECT :a0, :a29999", names]]).replace('{"a0"', '{"a0": "dropped", "a29999": "dropped", "a0"').encode()
    with off_the_loop(c, gateway_of(admin)):
        for _ in range(6):    # A shared processor's speed can halve between the two threads' parts of one request.
            results = tenant.post("/db/request", ["DELETE FROM t", ["INSERT INTO t VALUES(?)", text], ["INSERT INTO t VALUES(?)", blob],
                                                  "/**/" * MIB + "SELECT length(v), typeof(v) FROM t"])["results"]
    c.check(results[3]["values"] == [[MIB, "text"], [MIB, "blob"]], "%.300r" % results)
    c.check(tenant.post("/db/query", [["SELECT :a0, :a29999", names]])["results"][0]["values"] == [[30_000, 29_999]], "many names")
    c.check(b"the same name" in tenant.request("POST", "/db/query", repeated).body, "equal names are refused")
    name = tenant.post("/db/tx", [["INSERT INTO t VALUES(?)", text]])["transaction"]
    c.check(tenant.post("/db/tx/" + name, [["SELECT count(*) FROM t WHERE v = ?", text]])["results"][0]["values"] == [[2]], "a transaction")
    tenant.post("/db/tx/%s/commit" % name)
    for end in (b'", nonsense]', b'\\ud800"]', b'\xff"]', b'", ["SELECT ?", {"a": {}}]]', b""):
        small, large = (tenant.request("POST", "/db/query", b'["SELECT 1' + b" " * size + end) for size in (1, 2 * MIB))
        c.check(small.status == large.status == 400 and without_digits(small.body) == without_digits(large.body), "%s and %s" % (small.body, large.body))
    script = b"INSERT INTO t VALUES(1);" + b"-- a comment\n" * 20_000 + b"INSERT INTO t VALUES(2)"
    for body, status in ((script, 200), (script + b"\xff", 400)):
        c.check(tenant.client.request("POST", tenant.base + "/db/execute", body, {"Content-Type": "text/plain"}).status == status, "plain text")
    c.check(admin.within("a").rows("SELECT count(*) FROM t") == [(5,)], "each row once")


def many_savepoints(c):
    """Each RELEASE once searched all of them, which took hours."""
    _, tenant = started(c)
    script = "SELECT nonsense;" + "SAVEPOINT a;" * 300_000 + "RELEASE b;" * 300_000 + "ROLLBACK TO a;" * 300_000 + "COMMIT"
    c.check(b"no such column" in tenant.request("POST", "/db/request?session", [script]).body, "the script has reached the store")


SCRIPTS = [    # each @ becomes a comment, and each list is one request
    [["@INSERT INTO t VALUES(1); BEGIN@; INSERT INTO t VALUES(2)@"], ["INSERT INTO t VALUES(3)@; COMMIT; @BEGIN; DELETE FROM t"], ["ROLLBACK@"]],
    [["SAVEPOINT @a; INSERT INTO t VALUES(1); SAVEPOINT b@"], ["INSERT INTO t VALUES(2)@; RELEASE @A; INSERT INTO t VALUES(3)"], ["ROLLBACK"]],
    [["INSERT INTO t VALUES(1)@", "@SELECT 2", "BEGIN@", "@", "SELECT 3@", "INSERT INTO t VALUES(4)@", "SAVEPOINT a@", "DELETE FROM t", "ROLLBACK TO @a"], ["@COMMIT"]],
    [["BEGIN @EXCLUSIV", "INSERT INTO t VALUES(1)@", "SELECT 2", "SAVEPOINT a", "INSERT INTO t VALUES(3)@", "RELEASE a", "BEGIN@", "DELETE FROM t"], ["ROLLBACK"]],
    [["BEGIN@; INSERT INTO t VALUES(1); SELECT nonsense; COMMIT@"], ["@COMMIT"]],
    [["@CREATE TEMP TABLE n(v); INSERT INTO n VALUES(1)@"], ["INSERT INTO t SELECT * FROM n@"]],
    [["PRAGMA recursive_triggers=ON@"], ["@PRAGMA recursive_triggers"]],
]


def outcomes(admin, tenant, script, protocol, comment):
    """The results of its statements, without counters, and the rows that it leaves."""
    tenant.post("/db/execute", ["DELETE FROM t"])
    token, seen = None, []
    url = "/session/" + tenant.post("/session")["session"] if protocol == "url" else ""
    for texts in script:
        texts = [text.replace("@", comment) for text in texts]
        if protocol == "libsql":
            requests = [*({"type": "sequence", "sql": text} for text in texts), {"type": "get_autocommit"}]
            response = json.loads(tenant.request("POST", "/v3/pipeline", {"baton": token, "requests": requests}).body)
            token = response["baton"]
        else:
            response = json.loads(tenant.request("POST", url + "/db/request?transaction=false" + ("" if url else "&session=" + (token or "")), texts).body)
            token = response.get("session")
        seen.append([result.get("error") or result.get("response") or result.get("values") for result in response["results"]])
    return seen, admin.within("a").rows("SELECT v FROM t")


def large_scripts_in_sessions(c):
    """Above 256 KiB they are scanned on the thread."""
    admin, tenant = started(c)
    rows = [[1, 2, 3], [1, 2, 3], [1, 4], [1, 3], [], [1], []]
    for script, expected in zip(SCRIPTS, rows):
        for protocol in ("token", "url", "libsql"):
            small, large = (outcomes(admin, tenant, script, protocol, " /*%s*/ " % (" " * size)) for size in (1, 300_000))
            c.check(small == large and [row[0] for row in large[1]] == expected, "%s, %s: %.500r and %.500r" % (script, protocol, small, large))
    with off_the_loop(c, gateway_of(admin)):
        tenant.request("POST", "/db/request?session", ["SELECT nonsense;" + "SAVEPOINT a;RELEASE a;" * 200_000])


def many_refused_statements(c):
    """Each once caused a scan of all that follow, which took hours."""
    _, tenant = started(c)
    results = json.loads(tenant.request("POST", "/db/request?session&timeout=10m&transaction=false", ["BEGIN EXCLUSIV"] * 200_000 + ["SELECT 1"]).body)["results"]
    c.check(len(results) == 200_001 and "syntax error" in results[-2]["error"] and results[-1]["values"] == [[1]], results[-2:])
    batch = {"type": "batch", "batch": {"steps": [{"stmt": {"sql": "PRAGMA recursive_triggers=ON"}}] * 100_000}}
    c.check(len(tenant.pipeline(batch, CLOSE)["results"][0]["response"]["result"]["step_results"]) == 100_000, "settings")


def long_texts_in_a_batch(c):
    """A long COMMIT ends the transaction as a short one does, so the failure after it undoes nothing."""
    admin, tenant = started(c)
    padding = "/*%s*/" % (" " * 300_000)
    for middle, count in (("COMMIT" + padding, 1), (padding + "COMMIT", 1), ("SELECT 1" + padding, 0), (padding + "SELECT 1", 0)):
        texts = ["DELETE FROM t", "BEGIN", "INSERT INTO t VALUES(1)", middle, "SELECT nonsense", "COMMIT"]
        steps = [{"stmt": {"sql": sql}, "condition": {"type": "ok", "step": i - 1} if i > 0 else None} for i, sql in enumerate(texts)]
        steps.append({"stmt": {"sql": "ROLLBACK"}, "condition": {"type": "not", "cond": {"type": "ok", "step": 5}}})
        tenant.request("POST", "/v2/pipeline", {"requests": [{"type": "batch", "batch": {"steps": steps}}, CLOSE]})
        c.check(admin.within("a").rows("SELECT count(*) FROM t") == [(count,)], middle.replace(padding, "@"))


def a_client_leaves_within_a_script(c):
    """Whenever it does, a COMMIT keeps all of the request or nothing."""
    admin, tenant = started(c)
    url = "/session/" + tenant.post("/session")["session"]
    script = ["INSERT INTO t VALUES('begun')", "BEGIN", "INSERT INTO t VALUES('first')", "SAVEPOINT a", "/**/" * (2 * MIB) + "INSERT INTO t VALUES('last')"]
    tenant.begin("POST", url + "/db/request", script).sock.setsockopt(socket.SOL_SOCKET, socket.SO_LINGER, struct.pack("ii", 1, 0))
    deadline = time.monotonic() + HANG
    while not admin.within("a").rows("SELECT 1 FROM t WHERE v = 'begun'"):
        c.need(time.monotonic() < deadline, "the script has not begun")
    time.sleep(0.01)    # most likely, its last statement is being scanned then
    tenant.close()
    tenant.request("POST", url + "/db/request", ["COMMIT"])
    c.check(admin.within("a").rows("SELECT count(*) FROM t WHERE v IN ('first', 'last')") in ([(0,)], [(2,)]), "a part was committed")


def without_digits(text):
    return bytes(text).translate(None, b"0123456789")


def large_responses(c):
    _, tenant = started(c)
    sql, expected = "SELECT i, 'some text' FROM " + numbers(100_000), [[i + 1, "some text"] for i in range(100_000)]
    for headers in ({}, {"Accept-Encoding": "gzip"}):
        def post(path, body, headers=headers):
            response = tenant.client.request("POST", tenant.base + path, json.dumps(body), headers)
            return gzip.decompress(response.body) if headers else bytes(response.body)
        results = json.loads(post("/v2/pipeline", {"requests": [execute("SELECT 1"), execute(sql), execute("SELECT 3"), CLOSE]}))["results"]
        c.check([len(r["response"]["result"]["rows"]) for r in results[:3]] == [1, len(expected), 1], "a pipeline")
        c.check(len(json.loads(post("/v1/execute", {"stmt": {"sql": sql}}))["result"]["rows"]) == len(expected), "a single request")
        indented = post("/db/request?session&pretty", ["BEGIN", sql])
        c.check(json.loads(indented)["results"][1]["values"] == expected and b"\n    " in indented, "a session")
        c.check(json.loads(post("/db/tx", [sql]))["results"][0]["values"] == expected, "a transaction")


def long_rows_are_loaded(c):
    admin, tenant = started(c)
    rows = [{"v": "first"}, {"v": PADDING}, {"v": "last"}]
    with off_the_loop(c, gateway_of(admin)):
        tenant.post("/db/load?table=j", rows)
    c.check([row[0] for row in admin.within("a").rows("SELECT v FROM j")] == ["first", json.dumps(PADDING, separators=(",", ":")), "last"], "JSON")
    tenant.post("/db/load?table=c&header=yes", b'n,v\n1,"%s"\n2,x\n' % (b"y" * (3 * MIB)))
    c.check(admin.within("a").rows("SELECT n, length(v) FROM c") == [(1, 3 * MIB), (2, 1)], "CSV")
    c.check(tenant.request("POST", "/db/load?table=p&preview=whole&header=yes", b'n,v\n1,"%s"\n' % (b"y" * (3 * MIB))).status == 200, "a preview")
    response = tenant.request("POST", "/db/load?table=w", json.dumps(rows).encode().replace(b'"last"', b"last"))
    c.check(response.status == 400 and b"invalid token" in response.body, "an error after a long row: %s" % response.body)


def equal_names_are_numbered(c):
    """2000 of them once took seconds for each row."""
    admin, tenant = started(c)
    tenant.post("/db/load?table=few", b'{"a":1,"a_3":2,"a":3,"a":4,"a_2":5}\n')
    c.check(admin.within("a").rows("SELECT group_concat(name) FROM pragma_table_info('few')") == [("a,a_3,a_2,a_4,a_2_2",)], "the names")
    tenant.post("/db/load?table=many", (b"{%s}\n" % b",".join([b'"c":1'] * 2000)) * 30)
    c.check(admin.within("a").rows("SELECT sum(c_2000) FROM many") == [(30,)], "the rows")


def keep_busy(admin, tenant):
    """Leaves work of each kind running or waiting, in the gateway and the store."""
    rows = execute("SELECT i FROM " + numbers(100_000))
    sequence = {"type": "sequence", "sql": "BEGIN;" + "SAVEPOINT a;" * 50_000}
    for path, body in (("/db/query", [["SELECT 1", *range(300_000)]]), ("/v2/pipeline", {"requests": [rows]}),
                       ("/db/request?session&pretty", ["BEGIN", rows["stmt"]["sql"]]), ("/v2/pipeline", {"padding": PADDING, "requests": []}),
                       ("/db/load?table=j", [{"v": PADDING}]), ("/db/query", ["/**/" * MIB]),
                       ("/db/request?session", ["BEGIN", "SAVEPOINT a;" * 50_000]), ("/v2/pipeline", {"requests": [sequence]})):
        data = json.dumps(body).encode()
        for _ in range(3):
            tenant.begin("POST", path, data).sock.setsockopt(socket.SOL_SOCKET, socket.SO_LINGER, struct.pack("ii", 1, 0))
    data = json.dumps({"format": 1, "jwt_keys": [], "roles": [], "users": [{"name": "u%d" % i, "roles": []} for i in range(4000)]})
    tenant.connect().sendall(("POST /access/diff HTTP/1.1\r\nHost: rq\r\nAuthorization: %s\r\nContent-Length: %d\r\n\r\n%s"
                              % (admin.authorization, len(data), data)).encode())


def clients_leave_meanwhile(c):
    admin, tenant = started(c)
    before = gateway_of(admin), admin.node.find("rq-store")[0].pid
    keep_busy(admin, tenant)
    tenant.close()
    c.check(value_of(tenant.post("/v1/execute", {"padding": PADDING, "stmt": {"sql": "SELECT 7"}})["result"]) == "7", "the next request")
    c.check((gateway_of(admin), admin.node.find("rq-store")[0].pid) == before and admin.node.stop() == 0, "the services have stayed, and stop cleanly")


def the_node_stops_meanwhile(c):
    admin, tenant = started(c)
    keep_busy(admin, tenant)
    os.kill(admin.node.root.pid, signal.SIGTERM)
    tenant.close()
    c.check(admin.node.root.wait(HANG) == 0, "it stops cleanly")


def an_import_is_refused_while_it_arrives(c):
    admin, _ = started(c)
    head = "POST /access/import HTTP/1.1\r\nHost: rq\r\nAuthorization: %s\r\nContent-Length: %d\r\n\r\n" % (admin.authorization, 30 * MIB)
    for items in ('{"name":"u"},' * 101_000, "1," * 1_100_000):
        with contextlib.closing(admin.node.client()) as client:
            response = client.raw((head + '{"format":1,"users":[' + items).encode(), time.monotonic() + 60)
        c.check(response.status == 400 and b"at most 100000 operations" in response.body, "%d %s" % (response.status, response.body))
    document = {"format": 1, "jwt_keys": [], "roles": [], "users": [{"name": "u%d" % i, "roles": []} for i in range(40_001)]}
    c.check(admin.request("POST", "/access/import", document).status == 409, "one user too many")
    document["users"].pop()
    key = {"Idempotency-Key": "k"}
    c.check(admin.json("POST", "/access/import", document, key)["index"] == admin.json("POST", "/access/import", document, key)["index"], "a repetition")


if __name__ == "__main__":
    sys.exit(cases.main([a_large_pipeline, many_steps_without_a_call, a_large_socket_message_keeps_its_place, large_values_in_sql,
                         many_savepoints, large_scripts_in_sessions, many_refused_statements, a_client_leaves_within_a_script,
                         long_texts_in_a_batch, large_responses, long_rows_are_loaded, equal_names_are_numbered,
                         clients_leave_meanwhile, the_node_stops_meanwhile, an_import_is_refused_while_it_arrives],
                        cases.Case, cases.arguments(__doc__).parse_args()))
