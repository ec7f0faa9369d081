#!/usr/bin/env python3
"""Nothing in a request is ignored: one with a stray parameter, a stray body or a reused key is refused, and changes nothing."""

import json
import os
import subprocess
import sys

sys.path.insert(0, os.path.join(os.path.dirname(os.path.abspath(__file__)), ".."))
import cases
import proxy_form
from cluster_nodes import execute, led, query
from session.hrana import execute as step
from session.hrana import ready

REUSED = "Idempotency-Key was first used with a different request"


def send(node, target, body=None, key=None, method=None):
    text = body if body is None or isinstance(body, str) else json.dumps(body)
    return node.client(60.0).request(method or ("GET" if body is None else "POST"), target, text, {"Idempotency-Key": key} if key else None)


def warnings(response):
    return response.all("X-Rq-Warning")


def parameters(c):
    node = ready(c)
    execute(node, "CREATE TABLE t(v)")
    insert, url = ["INSERT INTO t VALUES(1)"], json.loads(send(node, "/session", "").body)["path"]
    for target in ("/db/execute?", "/db/request?session&", "/db/execute?queue&wait&", url + "db/request?", "/db/query?"):
        response = send(node, target + "transacton", insert)
        c.check((response.status, response.body) == (400, b"unknown parameter 'transacton'; did you mean 'transaction'?\n"), "%s: %r" % (target, response.body))
    for target, body, wanted in (
            ("/db/execute?branch_id=1", insert, "unknown parameter 'branch_id'"),
            ("/db/execute?tables=t", insert, "does not take the parameter 'tables'"),
            ("/db/execute?queue=never", insert, "queue must be true or false"),
            ("/db/execute?queue&queue=false", insert, "'queue' has several values"),
            ("/db/query?level=stong", ["SELECT 1"], "unknown value 'stong' of parameter 'level'"),
            ("/db/load?tables=t", insert[0], "does not take the parameter 'tables'"),
            ("/db/load?table=", insert[0], "table is empty"),
            ("/db/load?header=no", insert[0], "add table=NAME"),
            ("/boot?table=t", "v\n1\n", "does not take the parameter 'table'"),
            ("/db/backup?fmt=SQL", None, "use binary, delete or sql"),
            ("/db/backup?tables=t", None, "add fmt=sql"),
            ("/dump?fmt=binary", None, "does not take the parameter 'fmt'"),
            ("/db/undo?from=1&tables=", "", "tables is empty"),
            ("/status?password=secret", None, "unknown parameter 'password'\n"),
            ("/v3/pipeline?x", {"requests": [step(insert[0])]}, "unknown parameter 'x'"),
            ("/db/query?a%0D%0AX-B:%22%5C%27%00%FF", ["SELECT 1"], "'a%0D%0AX-B%3A%22%5C%27%00%FF'")):
        response = send(node, target, body)
        c.check(response.status == 400 and wanted in response.body.decode(), "%s: %d %r" % (target, response.status, response.body))
    c.check(b"no such table" in send(node, "/db/execute?queue=false", ["DELETE FROM missing"]).body, "queue=false queues nothing")
    c.check(query(node, "SELECT count(*) FROM t") == [(0,)], "a refused request wrote")


def bodies(c):
    node = ready(c)
    execute(node, "CREATE TABLE t(v)")
    insert = '["INSERT INTO t VALUES(1)"]'
    tx = "/db/tx/" + json.loads(send(node, "/db/tx", insert).body)["transaction"]
    for method, target, body in (("POST", "/db/execute", insert + insert), ("POST", "/db/execute", insert + " " * 100000 + insert),
                                 ("POST", "/db/execute", '[["INSERT INTO t VALUES(:v)", {"v": 1, "v": 2}]]'), ("POST", "/db/query?q=SELECT+1", '["SELECT 2"]'),
                                 ("GET", "/db/query?q=SELECT+1", '["SELECT 2"]'), ("POST", tx + "/commit", insert), ("POST", tx + "?write", insert),
                                 ("POST", "/db/branches", '{"as_of": 1}'), ("GET", "/db/backup", "tables=t"), ("PUT", "/db/foreign-keys", "false"),
                                 ("DELETE", "/remove", '{"id": "x"} {"id": "y"}')):
        response = send(node, target, body, method=method)
        c.check(response.status == 400, "%s %s: %d %r" % (method, target, response.status, response.body[:200]))
    for target, body in (("/db/tx", insert), (tx, insert), (tx + "/commit", "")):
        c.check(send(node, target, body, "key").status == 400, target + " ignores an Idempotency-Key")
    commit = "/db/tx/%s/commit?timings&raft_index&token" % json.loads(send(node, "/db/tx", '["CREATE TABLE other(v)"]').body)["transaction"]
    c.check({"time", "raft_index", "token"} <= set(json.loads(send(node, commit, "").body)), "a commit ignores a parameter")
    c.check(send(node, tx, method="DELETE").status == 200 and query(node, "SELECT count(*) FROM t") == [(0,)], "a refused request wrote")
    c.check(send(node, "/session", "{}").status == 200, "an empty object is no body")


def json_as_text(c):
    node = ready(c)
    for target in ("/db/execute", "/db/query", "/db/request?session"):
        for body, count in (('["SELECT 1"]', 1), ("SELECT 1", 0)):
            response = node.client(60.0).request("POST", target, body, {"Content-Type": "text/plain;charset=UTF-8"})
            c.check(response.status == 200 and len(warnings(response)) == response.body.count(b"application/json") == count, "%s: %r" % (target, response.body))


def usual_requests(c):
    """What rqlite's clients and our own programs send is accepted."""
    node = ready(c)
    for target in ("/db/request?transaction=true&timings=true&timeout=5s&wait=false&level=linearizable&linearizable_timeout=5s&freshness=5s&freshness_strict=false",
                   "/db/request?level=WEAK&pretty=false&associative&blob_array&redirect&retries=2&norwrandom&norwtime&noparse&", "/db/request?level=&timings&timings=true",
                   "/db/query?queue=true&wait=true&atomic=true&errors=v1&associative=yes", "/db/execute?timings&level=weak&freshness_strict=false"):
        response = send(node, target, ["SELECT 1"])
        c.check(response.status == 200 and warnings(response) == [] and "warnings" not in json.loads(response.body), "%s: %r" % (target, response.body))
    for target in ("/db/backup?fmt=binary", "/db/backup?fmt=sql", "/db/query?fmt=csv&q=SELECT+1", "/nodes?nonvoters&ver=2", "/readyz?noleader", "/status?q%5BuseLeader%5D=true",
                   "/console/?from=elsewhere&x", "/nodes?level=weak&blob_array=true&ver=2", "/readyz?level=weak&norwrandom=true"):
        c.check(send(node, target).status == 200, target)
    folder, address = os.path.dirname(c.args.rqd), ["-H", "127.0.0.1", "-p", str(node.http_port)]
    script = "CREATE TABLE t(v);\nBEGIN;\nINSERT INTO t VALUES(1);\nCOMMIT;\n.import '|echo 2' t\n.consistency strong\nSELECT 1;\n.dump\n.nodes\n.status\n.ready\n.backup /dev/null\n"
    shell = subprocess.run([os.path.join(folder, "rqsql"), *address], input=script, capture_output=True, text=True, timeout=120, check=False)
    for command in (["status"], *proxy_form.either([["requests"]], []), ["history"]):
        done = subprocess.run([os.path.join(folder, "rqctl"), *address, *command], capture_output=True, timeout=120, check=False)
        c.check(done.stdout != b"" or done.returncode == 0, "rqctl: %s" % done)
    c.check("parameter" not in shell.stderr and query(node, "SELECT count(*) FROM t") == [(2,)], shell.stderr)


def reused_keys(c):
    """On every route and every node: the same request is repeated silently, and a different one is refused."""
    nodes = c.started(3)
    first, other = led(nodes), next(n for n in nodes if n is not led(nodes))
    execute(first, "CREATE TABLE t(v)")

    def statements(v):
        return [["INSERT INTO t VALUES(?)", v]]

    def requests(v):
        return {"requests": [step("INSERT INTO t VALUES(?)", v), {"type": "close"}]}

    def transaction(v):
        return {"requests": [step("BEGIN"), step("INSERT INTO t VALUES(?)", v), step("COMMIT"), {"type": "close"}]}

    routes = (("/db/execute", statements), ("/db/request", statements), ("/db/execute?session", statements), ("/db/execute?queue&wait", statements),
              ("/db/execute?queue", statements), ("URL", statements),
              ("/v2/pipeline", requests), ("/v3/pipeline", transaction), ("/v1/execute", lambda v: {"stmt": requests(v)["requests"][0]["stmt"]}),
              ("/v3/cursor", lambda v: {"batch": {"steps": [{"stmt": requests(v)["requests"][0]["stmt"]}]}}), ("/", lambda v: {"statements": ["INSERT INTO t VALUES(%d)" % v]}),
              ("/db/load", lambda v: "INSERT INTO t VALUES(%d);" % v), ("/db/load?table=t", lambda v: "v\n%d\n" % v),
              ("/db/load", lambda v: "-- %s\n" % ("x" * 1000) * 2500 + "INSERT INTO t VALUES(%d);" % v))
    for number, (route, body) in enumerate(routes):
        said = []
        for node, v in ((first, 1), (other, 1), (other, 2), (first, 1)):
            target = json.loads(send(node, "/session", "").body)["path"] + "db/execute" if route == "URL" else route
            response = send(node, target, body(v), "key %d" % number)
            said.append((response.status, REUSED in response.body.decode()))
        rows = query(first, "SELECT count(*), sum(v) FROM t")
        c.check(said == [(200, False), (200, False), (422, True), (200, False)] and rows == [(number + 1, number + 1)], "%s: %s, %s" % (route, said, rows))
    c.check(send(first, "/db/execute", [], "key 0").status == 200, "asking for the outcome is no reuse")


def reused_keys_in_a_batch(c):
    """Only the queued write that reused its key is refused."""
    node = c.node("a", "-write-queue-batch-size", "3", "-write-queue-timeout", "10m")
    node.wait_ready()
    execute(node, "CREATE TABLE t(v)")
    for key in "ab":
        send(node, "/db/execute", ["INSERT INTO t VALUES(1)"], key)
    said = {}

    def write(key, v):
        said[key] = send(node, "/db/execute?queue&wait&timeout=2m", ["INSERT INTO t VALUES(%d)" % v], key).status

    c.at_once([(write, "a", 1), (write, "b", 2), (write, "c", 3)])
    c.check(said == {"a": 200, "b": 422, "c": 200} and query(node, "SELECT sum(v) FROM t") == [(5,)], "%s" % said)


if __name__ == "__main__":
    sys.exit(cases.main((parameters, bodies, json_as_text, usual_requests, reused_keys, reused_keys_in_a_batch), cases.Case, cases.arguments(__doc__).parse_args()))
