#!/usr/bin/env python3
"""libSQL's protocol Hrana: what its specification says, request by request."""

import base64
import json
import os
import re
import sys
import tempfile
import time

sys.path.insert(0, os.path.join(os.path.dirname(os.path.abspath(__file__)), ".."))
import cases
import proxy_form
from session.waits import disconnect_during

ODD = ["ä€😀", "a\0b", "</script>", "\u2028", "line\nline", '"', ""]


def value(v):
    """A Python value as the protocol has it."""
    if v is None:
        return {"type": "null"}
    if isinstance(v, int):
        return {"type": "integer", "value": str(v)}
    if isinstance(v, float):
        return {"type": "float", "value": v}
    return {"type": "text", "value": v}


def execute(sql, *args, **more):
    return {"type": "execute", "stmt": dict({"sql": sql, "args": [value(a) for a in args]}, **more)}


def batch(*steps):
    return {"type": "batch", "batch": {"steps": [{"stmt": {"sql": sql}, "condition": condition} for sql, condition in steps]}}


class Json:
    """Documents as the protocol describes them; hrana_protobuf.py has another encoding of the same."""
    folder = "/v{}"

    @staticmethod
    def pipeline(document):
        return json.dumps(document)

    cursor = pipeline

    @staticmethod
    def results(body):
        return json.loads(body)

    error = results

    @staticmethod
    def entries(body):
        return [json.loads(line) for line in body.decode().splitlines()]


class Stream:
    """A stream of one client, over HTTP."""
    encoding = Json

    def __init__(self, node, version=3):
        self.client, self.baton, self.headers = node.client(), None, None
        self.path = self.encoding.folder.format(version) + "/pipeline"

    def answer(self, *requests):
        return self.client.request("POST", self.path, self.encoding.pipeline({"baton": self.baton, "requests": requests}), headers=self.headers)

    def send(self, *requests):
        """The response or the error of each."""
        answer = self.answer(*requests)
        if answer.status != 200:
            raise ValueError("%d %r" % (answer.status, answer.body))
        document = self.encoding.results(answer.body)
        self.baton = document["baton"]
        return [r.get("response") or r["error"] for r in document["results"]]

    def rows(self, sql, *args):
        result = self.send(execute(sql, *args))[0]
        if "result" not in result:
            raise ValueError("%s: %s" % (sql, result))
        return [[v.get("value", v.get("base64")) for v in row] for row in result["result"]["rows"]]


def ready(c):
    node = c.node("a")
    node.wait_ready()
    return node


def values_and_errors(c):
    node = ready(c)
    for version in (2, 3):
        c.check(node.client().request("GET", "/v%d" % version).status == 200, "version %d isn't spoken" % version)
    s = Stream(node, 2)
    s.send(execute("CREATE TABLE t(id INTEGER PRIMARY KEY, v UNIQUE, d DATE, b BOOLEAN)"))
    made = s.send(execute("INSERT INTO t(v, d, b) VALUES(?, ?, ?)", "x", "2024-01-02", 1))[0]["result"]
    c.check(made["affected_row_count"] == 1 and made["last_insert_rowid"] == "1" and made["rows"] == [], "an insert: %s" % made)
    read = s.send(execute("SELECT * FROM t"))[0]["result"]
    c.check([col["decltype"] for col in read["cols"]] == ["INTEGER", None, "DATE", "BOOLEAN"], "columns: %s" % read["cols"])
    c.check(read["rows"] == [[value(1), value("x"), value("2024-01-02"), value(1)]], "values are changed on their way: %s" % read["rows"])
    for v in [None, 0, -2**63, 2**63 - 1, 1.0, 0.1, -1e300, *ODD]:
        back = s.send(execute("SELECT ?", v))[0]["result"]["rows"][0][0]
        c.check(back == value(v) and type(back.get("value")) is type(value(v).get("value")), "%r comes back as %s" % (v, back))
    blob = s.send(execute("SELECT x'00ff'"))[0]["result"]["rows"][0][0]
    c.check(blob == {"type": "blob", "base64": "AP8"}, "a blob: %s" % blob)
    returned = s.send(execute("INSERT INTO t(v) VALUES('y') RETURNING id"))[0]["result"]
    c.check(returned["rows"] == [[value(2)]] and returned["affected_row_count"] == 1 and returned["last_insert_rowid"] == "2", "RETURNING: %s" % returned)
    for lowest in (-2**63, -2**63 + 1):
        s.send(execute("CREATE TABLE low(id INTEGER PRIMARY KEY, v)"))
        made = s.send(execute("INSERT INTO low VALUES(?, 1)", lowest), execute("INSERT INTO t(v) VALUES(last_insert_rowid()) RETURNING v"),
                      execute("UPDATE low SET v = 2"), execute("DROP TABLE low"))
        c.check(made[0]["result"]["last_insert_rowid"] == str(lowest) and made[1]["result"]["rows"] == [[value(lowest)]] and
                made[2]["result"]["last_insert_rowid"] is None, "the id %d: %s" % (lowest, made))
    c.check(s.send(execute("SELECT * FROM t", want_rows=False))[0]["result"]["rows"] == [], "rows that nobody wants are sent")
    for sql, code in (("INSERT INTO t(v) VALUES('x')", "SQLITE_CONSTRAINT"), ("SELEC", "SQLITE_ERROR"), ("COMMIT", "SQLITE_ERROR"),
                      ("SELECT abs(-9223372036854775807 - 1)", "SQLITE_ERROR"), ("PRAGMA journal_mode=DELETE", "SQLITE_ERROR")):
        error = s.send(execute(sql))[0]
        c.check(error.get("code") == code and error.get("message"), "%s: %s" % (sql, error))
    for sql, code in (("INSERT INTO t(v) VALUES('x')", "SQLITE_CONSTRAINT_UNIQUE"), ("PRAGMA journal_mode=DELETE", "SQLITE_AUTH")):
        error = s.send(execute(sql))[0]
        c.check(error.get("extended_code") == code, "the extended code of %s: %s" % (sql, error))


def parameter_names(c):
    """Every name that SQLite accepts, in reads, writes and transactions."""
    s = Stream(ready(c))
    s.send(execute("CREATE TABLE t(a, b)"))
    for first, second, names in (("$2", "$1", None), (":1", "@1", None), ("?2", "?1", None), ("$_x", "$$_x", None), (":a", "$a", None), ("@é", "#b", None),
                                 ("$2", "$1", ("2", "1")), ("?1", "?2", ("1", "2")), ("$a", "@_b", (":a", "_b")), (":" + "n" * 300, ":m", None)):
        named = [{"name": name, "value": value(v)} for v, name in enumerate(names or (first, second))][::-1]
        read, write = (execute(sql % (first, second), named_args=named) for sql in ("SELECT %s, %s", "INSERT INTO t VALUES(%s, %s)"))
        said = s.send(read, write, execute("BEGIN"), read, write, execute("COMMIT"), execute("DELETE FROM t RETURNING *"))
        row = [value(0), value(1)]
        c.check([r.get("result", {}).get("rows") for r in said] == [[row], [], [], [row], [], [], [row, row]], "%s, %s: %s" % (first, second, said))


def rollback_without_transaction(c):
    """It succeeds only as the first statement of a new stream, where TypeORM sends it after a failed COMMIT."""
    node = ready(c)
    Stream(node).send(execute("CREATE TABLE t(v)"))
    rollback, write = execute("ROLLBACK"), [execute("BEGIN"), execute("INSERT INTO t VALUES(1)"), execute("COMMIT")]

    def succeeds(*bodies, base=""):
        s = Stream(node)
        s.path = base + s.path
        last = [s.send(*requests) for requests in bodies][-1][-1]
        return "message" not in last and not any(last.get("result", {}).get("step_errors", ()))
    for requests in ([rollback], [batch(("ROLLBACK TRANSACTION;", None))], [{"type": "sequence", "sql": "ROLLBACK"}],
                     [{"type": "describe", "sql": "ROLLBACK"}, {"type": "get_autocommit"}, rollback]):
        c.check(succeeds(requests), "it fails: %s" % requests)
    describe, store = {"type": "describe", "sql": "ROLLBACK"}, {"type": "store_sql", "sql_id": 1, "sql": "ROLLBACK"}
    c.check(succeeds([describe], [rollback]), "it fails as the npm package libsql sends it")
    c.check(succeeds([store, describe], [execute("BEGIN"), {"type": "execute", "stmt": {"sql_id": 1}}]), "its description has ended a stream with stored SQL")
    for bodies in ([write, [describe], [rollback]], [[{**describe, "sql": "SELECT 1"}], [rollback]]):
        c.check(not succeeds(*bodies), "it succeeds with a baton: %s" % bodies)
    for bodies in ([[rollback, rollback]], [[*write, rollback]], [write, [rollback]], [write[1:2], [rollback]], [[], [rollback]], [[execute("SELEC"), rollback]],
                   [[batch(("INSERT INTO t VALUES(1)", None), ("ROLLBACK", None))]], [[execute("COMMIT")]], [[execute("ROLLBACK TO a")]]):
        c.check(not succeeds(*bodies), "it succeeds: %s" % bodies)
    url = json.loads(node.client().request("POST", "/session").body)["path"].rstrip("/")
    c.check(not succeeds([rollback], base=url), "it succeeds at a session URL")
    c.check(node.client().request("POST", "/v1/execute", json.dumps(rollback)).status == 400, "it succeeds in Hrana 1, which has no streams")

    s = Stream(node)
    s.send(*write[:2])
    before_commit = s.baton
    s.send(write[2], {"type": "close"})
    s.baton = before_commit
    said = s.send(rollback)[0]
    c.check(said.get("extended_code") == "ALREADY_APPLIED", "after a commit whose response was lost: %s" % said)


def requests_of_a_stream(c):
    node = ready(c)
    s = Stream(node)
    store, stored = {"type": "store_sql", "sql_id": 7, "sql": "SELECT ? + 1"}, {"type": "execute", "stmt": {"sql_id": 7, "args": [value(1)]}}
    said = s.send(store, stored, store, {"type": "get_autocommit"}, {"type": "nonsense"})
    c.check(said[1]["result"]["rows"] == [[value(2)]], "a stored text: %s" % said[1])
    c.check("message" in said[2] and said[3]["is_autocommit"] and "message" in said[4], "others beside it: %s" % said[2:])
    c.check(s.send(stored)[0]["result"]["rows"] == [[value(2)]], "it is gone with the next request")
    used = s.baton
    said = s.send({"type": "close_sql", "sql_id": 7}, stored)
    c.check("message" in said[1], "a text that was closed: %s" % said[1])
    c.check(s.baton != used, "the baton stays the same")
    s.baton = used
    answer = s.answer(stored)
    c.check(answer.status == 404 and s.encoding.error(answer.body)["code"] == "STREAM_EXPIRED", "a baton that was used: %d %r" % (answer.status, answer.body))
    s.baton = None
    said = s.send({"type": "sequence", "sql": "CREATE TABLE t(v); INSERT INTO t VALUES(1); INSERT INTO t VALUES(2)"}, execute("SELECT sum(v) FROM t"))
    c.check(said[0] == {"type": "sequence"} and said[1]["result"]["rows"] == [[value(3)]], "a sequence: %s" % said)
    said = s.send({"type": "sequence", "sql": "INSERT INTO t VALUES(3); INSERT INTO nowhere VALUES(1); INSERT INTO t VALUES(4)"}, execute("SELECT sum(v) FROM t"))
    c.check("message" in said[0] and said[1]["result"]["rows"] == [[value(6)]], "a sequence that fails: %s" % said)
    said = s.send({"type": "sequence", "sql": "BEGIN; INSERT INTO t VALUES(10); INSERT INTO t VALUES(20); COMMIT"}, {"type": "get_autocommit"}, execute("SELECT sum(v) FROM t"),
                  {"type": "sequence", "sql": "BEGIN; INSERT INTO t VALUES(40)"}, {"type": "get_autocommit"})
    c.check(said[:2] == [{"type": "sequence"}, {"type": "get_autocommit", "is_autocommit": True}] and said[2]["result"]["rows"] == [[value(36)]], "a transaction in a sequence: %s" % said)
    c.check(said[3] == {"type": "sequence"} and not said[4]["is_autocommit"], "a sequence that leaves a transaction open: %s" % said)
    said = s.send(execute("SELECT sum(v) FROM t"), execute("ROLLBACK"), execute("SELECT sum(v) FROM t"), {"type": "sequence", "sql": "BEGIN; INSERT INTO t VALUES(50); COMMIT; BEGIN"},
                  {"type": "get_autocommit"}, {"type": "sequence", "sql": "INSERT INTO t VALUES(1); COMMIT; INSERT INTO t VALUES(2)"}, {"type": "get_autocommit"}, execute("SELECT sum(v) FROM t"))
    c.check([a["result"]["rows"] for a in (said[0], said[2], said[7])] == [[[value(76)]], [[value(36)]], [[value(89)]]], "the same goes on: %s" % said)
    c.check(said[3] == said[5] == {"type": "sequence"} and [a["is_autocommit"] for a in (said[4], said[6])] == [False, True], "texts that begin or end one in their middle: %s" % said)
    said = s.send({"type": "close"}, execute("SELECT 1"))
    c.check(said[0] == {"type": "close"} and "message" in said[1] and s.baton is None, "after its end: %s" % said)


def bad_bodies(c):
    node = ready(c)
    for body in ("", "{", "[]", "{}", '{"requests":5}'):
        answer = node.client().request("POST", "/v3/pipeline", body)
        c.check(answer.status == 400 and json.loads(answer.body)["message"], "%s: %d %r" % (body, answer.status, answer.body))


def version_one(c):
    """Each request is alone. Clients such as libsql-client of Python speak it."""
    node = ready(c)

    def ask(path, body, headers=None):
        answer = node.client().request("POST", "/v1/" + path, json.dumps(body), headers)
        return answer.status, json.loads(answer.body)
    one = execute("CREATE TABLE t(v UNIQUE)")
    c.check(ask("execute", one)[0] == 200, "a statement")
    status, said = ask("execute", execute("INSERT INTO t VALUES(?) RETURNING v", 2**62))
    c.check(status == 200 and said["result"]["rows"] == [[value(2**62)]] and said["result"]["affected_row_count"] == 1, "its result: %s" % said)
    for body, code in ((execute("INSERT INTO t VALUES(?)", 2**62), "SQLITE_CONSTRAINT"), ({}, "HRANA_PROTO_ERROR"), ({"stmt": 5}, "SQLITE_ERROR")):
        status, said = ask("execute", body)
        c.check(status == 400 and said["code"] == code and said["message"], "%s: %d %s" % (body, status, said))
    status, said = ask("batch", batch(("INSERT INTO t VALUES(1)", None), ("INSERT INTO t VALUES(1)", None), ("SELECT count(*) FROM t", {"type": "error", "step": 1})))
    c.check(status == 200 and said["result"]["step_results"][2]["rows"] == [[value(2)]] and said["result"]["step_errors"][1]["code"] == "SQLITE_CONSTRAINT", "a batch: %s" % said)
    status, said = ask("execute?timeout=100ms", execute("WITH RECURSIVE c(n) AS (SELECT 1 UNION ALL SELECT n + 1 FROM c) SELECT count(*) FROM c"))
    c.check(status == 504 and said["message"], "a statement without end: %d %s" % (status, said))
    status, said = ask("batch", {"batch": {}})
    c.check(status == 400 and "steps" in said["message"], "a batch of nothing: %s" % said)
    ask("batch", batch(("BEGIN", None), ("INSERT INTO t VALUES(7)", None)))
    again = [ask("execute", execute("INSERT INTO t VALUES(8)"), {"Idempotency-Key": "eight"}) for _ in range(2)]
    c.check(again[0] == again[1] and again[0][0] == 200, "the same key: %s" % again)
    c.check(ask("execute", execute("SELECT count(*) FROM t"))[1]["result"]["rows"] == [[value(3)]], "what was left open is gone, what was sent twice is there once")


def before_hrana(c):
    """POST / of libSQL's server, which DBeaver speaks."""
    node = ready(c)

    def ask(*statements, body=None):
        answer = node.client().request("POST", "/", json.dumps({"statements": statements}) if body is None else body)
        return answer.status, json.loads(answer.body)

    def result(columns, rows, written=0):
        return {"results": {"columns": columns, "rows": rows, "rows_written": written}}
    values = [1, -2.5, 1e300, None, 'tä"\\x\n', {"base64": "AP8"}, 2**63 - 1]
    names = ["?%d" % i for i in range(1, 8)]
    said = ask("CREATE TABLE t(a UNIQUE, b DATE)", {"q": "INSERT INTO t VALUES(?, ?), (2, 3)", "params": [True, "x"]}, "SELECT * FROM t",
               {"q": "SELECT " + ", ".join(names), "params": values}, {"q": "SELECT :a, $b", "params": {":a": 1, "b": "z"}})
    c.check(said == (200, [result([], []), result([], [], 2), result(["a", "b"], [[1, "x"], [2, 3]]), result(names, [values]),
                           result([":a", "$b"], [[1, "z"]])]), "statements: %s" % (said,))
    status, said = ask("INSERT INTO t(a) VALUES(4)", "INSERT INTO t(a) VALUES(1)", "DELETE FROM t")
    c.check(status == 200 and said[0] == result([], [], 1) and "UNIQUE" in said[1]["error"] and said[2] is None, "one that fails: %s" % said)
    status, said = ask("BEGIN", "DELETE FROM t", "INSERT INTO nowhere VALUES(1)", "COMMIT")
    c.check(status == 200 and "nowhere" in said[2]["error"] and said[3] is None, "a transaction that fails: %s" % said)
    status, said = ask("BEGIN", "DELETE FROM t")
    c.check(status == 400 and "COMMIT" in said["error"], "one that is left open: %s" % said)
    c.check(ask("SELECT count(*) FROM t") == (200, [result(["count(*)"], [[3]])]), "nothing of both is kept")
    c.check(ask("BEGIN", "DELETE FROM t WHERE a = 4", "COMMIT")[1][1] == result([], [], 1), "one that is committed")
    for body in ("", "{", "[]", '{"statements":5}', '{"statements":[5]}', '{"statements":[{"q":"SELECT ?","params":[[1]]}]}', '{"statements":[{"q":"SELECT ?","params":7}]}'):
        status, said = ask(body=body)
        c.check(status == 400 and said["error"], "%r: %d %s" % (body, status, said))
    version = node.client().request("GET", "/version")
    c.check(version.status == 200 and re.fullmatch(rb"rq [\d.]+ .+\n", version.body), "the version: %r" % version.body)


def batches(c):
    s = Stream(ready(c))
    s.send(execute("CREATE TABLE t(v UNIQUE)"))

    def ok(step):
        return {"type": "ok", "step": step}

    def refused(cond):
        return {"type": "not", "cond": cond}

    def outcome(*steps):
        """A letter for each: done, error, skipped."""
        result = s.send(batch(*steps))[0]["result"]
        letters = "".join("d" if r else "e" if e else "s" for r, e in zip(result["step_results"], result["step_errors"]))
        return letters.ljust(len(steps), "s")   # Protobuf says nothing of steps that were skipped

    free = outcome(("INSERT INTO t VALUES(1)", None), ("INSERT INTO t VALUES(1)", ok(0)), ("INSERT INTO t VALUES(2)", ok(1)),
                   ("INSERT INTO t VALUES(3)", {"type": "error", "step": 1}), ("INSERT INTO t VALUES(4)", {"type": "or", "conds": [ok(1), ok(3)]}),
                   ("INSERT INTO t VALUES(5)", {"type": "and", "conds": [ok(3), {"type": "is_autocommit"}]}), ("INSERT INTO t VALUES(6)", ok(99)))
    c.check(free == "desddds", "conditions: %s" % free)

    def transaction(*statements):
        last = len(statements)
        steps = [("BEGIN IMMEDIATE", None), *((sql, ok(i)) for i, sql in enumerate(statements)), ("COMMIT", ok(last)), ("ROLLBACK", refused(ok(last + 1)))]
        return outcome(*steps)

    c.check(transaction("INSERT INTO t VALUES(10)", "SELECT * FROM t", "INSERT INTO t VALUES(11)") == "ddddds", "a transaction isn't done")
    said = transaction("INSERT INTO t VALUES(12)", "INSERT INTO t VALUES(10)", "INSERT INTO t VALUES(13)")
    c.check(said == "ddessd", "a transaction that fails: %s" % said)
    c.check(transaction() == "dds", "an empty one")
    c.check([v for v, in s.rows("SELECT v FROM t ORDER BY v")] == ["1", "3", "4", "5", "10", "11"], "the table: %s" % s.rows("SELECT v FROM t"))


def descriptions(c):
    s = Stream(ready(c))
    s.send(execute("CREATE TABLE t(id INTEGER PRIMARY KEY, v TEXT)"))

    def describe(sql):
        answer = s.send({"type": "describe", "sql": sql})[0]
        found = answer.get("result")
        if found is None:
            return answer["message"]
        return ([p["name"] for p in found["params"]], [(col["name"], col["decltype"]) for col in found["cols"]], found["is_explain"], found["is_readonly"])

    for sql, wanted in (
            ("SELECT *, 1 AS one FROM t WHERE id = ? OR v = :v", ([None, ":v"], [("id", "INTEGER"), ("v", "TEXT"), ("one", None)], False, True)),
            ("INSERT INTO t(v) VALUES(?2) RETURNING id", ([None, "?2"], [("id", "INTEGER")], False, False)),
            ("DROP TABLE t", ([], [], False, False)), ("BEGIN", ([], [], False, True)), ("", ([], [], False, False)),
            ("SELECT * FROM nowhere", "no such table: nowhere")):
        found = describe(sql)
        c.check(found == wanted, "%s: %s" % (sql, found))
    c.check(describe("EXPLAIN SELECT 1")[2], "EXPLAIN isn't one")
    c.check(s.rows("SELECT count(*) FROM t") == [["0"]], "what was described was done")


def cursors(c):
    node, encoding = ready(c), Stream.encoding
    Stream(node).send(execute("CREATE TABLE t(v UNIQUE)"), execute("INSERT INTO t VALUES(1), ('x')"))

    def entries(*steps):
        path = Stream(node).path.replace("pipeline", "cursor")
        lines = encoding.entries(node.client().request("POST", path, encoding.cursor({"baton": None, "batch": batch(*steps)["batch"]})).body)
        c.check("baton" in lines[0] and "base_url" in lines[0], "the first line: %s" % lines[0])
        return lines[1:]

    got = entries(("SELECT v FROM t", None), ("SELECT 1", {"type": "error", "step": 0}), ("INSERT INTO t VALUES(1)", None), ("INSERT INTO t VALUES(2)", None))
    c.check([e["type"] for e in got] == ["step_begin", "row", "row", "step_end", "step_error", "step_begin", "step_end"], "entries: %s" % got)
    c.check([e["step"] for e in got if "step" in e] == [0, 2, 3] and got[0]["cols"] == [{"name": "v", "decltype": None}], "steps: %s" % got)
    c.check([e["row"] for e in got if "row" in e] == [[value(1)], [value("x")]] and got[4]["error"]["code"] == "SQLITE_CONSTRAINT", "what they say: %s" % got)
    c.check(got[6]["affected_row_count"] == 1 and got[6]["last_insert_rowid"] == "3", "the last: %s" % got[6])


def transactions(c):
    """Whose answers the program looks at."""
    node = ready(c)
    s, other = Stream(node), Stream(node)
    s.send(execute("CREATE TABLE t(id INTEGER PRIMARY KEY, v UNIQUE)"), execute("INSERT INTO t VALUES(1, 10)"))

    def free(stream):
        return stream.send({"type": "get_autocommit"})[0]["is_autocommit"]

    def fails(code, stream, sql):
        error = stream.send(execute(sql))[0]
        return c.check(error.get("code") == code, "%s: %s isn't said, but %s" % (sql, code, error))

    s.send(execute("BEGIN IMMEDIATE"))
    c.check(s.rows("SELECT v FROM t") == [["10"]] and not free(s), "it hasn't begun")
    c.check(s.send(execute("UPDATE t SET v = v + 1"))[0]["result"]["affected_row_count"] == 1, "a write in it")
    fails("SQLITE_ERROR", s, "BEGIN")
    fails("SQLITE_CONSTRAINT", s, "INSERT INTO t VALUES(1, 5)")
    s.send(execute("SAVEPOINT a"), execute("DELETE FROM t"), execute("ROLLBACK TO a"), execute("RELEASE a"))
    c.check(s.rows("SELECT v FROM t") == [["11"]] and other.rows("SELECT v FROM t") == [["10"]], "who sees what")
    columns = s.send(execute("ALTER TABLE t ADD w"), {"type": "describe", "sql": "SELECT * FROM t"})[1]["result"]["cols"]
    c.check(len(columns) == 3, "a description doesn't see its schema: %s" % columns)
    s.send(execute("END TRANSACTION"))
    c.check(free(s) and other.rows("SELECT v FROM t") == [["11"]], "it wasn't kept")
    s.send(execute("BEGIN"), execute("DELETE FROM t"), execute("ROLLBACK"))
    c.check(free(s) and s.rows("SELECT v FROM t") == [["11"]], "it wasn't rolled back")

    s.send(execute("SAVEPOINT a"), execute("UPDATE t SET v = 12"), execute("SAVEPOINT A"), execute("RELEASE a"))
    c.check(not free(s) and other.rows("SELECT v FROM t") == [["11"]], "the inner savepoint has committed")
    s.send(execute("RELEASE a"))
    c.check(free(s) and other.rows("SELECT v FROM t") == [["12"]], "the outer savepoint hasn't")

    for v, sql in (("13", 'SAVEPOINT a; UPDATE t SET v = 13; RELEASE "a"'), ("14", 'SAVEPOINT "a"; UPDATE t SET v = 14; SAVEPOINT b; SAVEPOINT [A]; RELEASE b; RELEASE a'),
                   ("15", "SAVEPOINT a; SAVEPOINT b; ROLLBACK TO a; UPDATE t SET v = 15; RELEASE `a`")):
        s.send(*(execute(one) for one in sql.split("; ")))
        c.check(free(s) and other.rows("SELECT v FROM t") == [[v]], "not kept: %s" % sql)

    s.send(execute("SAVEPOINT a"), {"type": "describe", "sql": "SAVEPOINT a"}, execute("RELEASE a"))
    c.check(free(s), "a savepoint that was only described is open")
    fails("SQLITE_ERROR", s, 'SAVEPOINT "a')
    c.check(free(s), "a savepoint that can't be has begun a transaction")

    s.send(execute("BEGIN"), execute("SELECT v FROM t"))
    other.send(execute("UPDATE t SET v = 20"))
    s.send(execute("UPDATE t SET v = 13"))
    fails("SQLITE_BUSY", s, "COMMIT")
    c.check(free(s), "a clash leaves it open")
    c.check("result" in s.send(execute("ROLLBACK"))[0], "a ROLLBACK behind a clash is an error")
    fails("SQLITE_ERROR", s, "ROLLBACK")
    c.check(s.rows("SELECT v FROM t") == [["20"]], "after a clash")

    s.send(execute("BEGIN"), execute("UPDATE t SET v = 15"))
    used, s.baton = s.baton, None
    c.check(s.rows("SELECT v FROM t") == [["20"]], "another stream sees it")
    s.baton = used
    said = s.send(execute("INSERT OR ROLLBACK INTO t(id) VALUES(1)"), {"type": "get_autocommit"})
    c.check(said[0]["code"] == "SQLITE_CONSTRAINT" and said[1]["is_autocommit"], "OR ROLLBACK: %s" % said)
    s.send(execute("BEGIN"), execute("UPDATE t SET v = 16"), {"type": "close"})
    c.check(other.rows("SELECT v FROM t") == [["20"]], "a stream that was closed has kept it")

    batched = other.send(batch(("BEGIN", None), ("UPDATE t SET v = v + 1", None), ("SELECT v FROM t", {"type": "not", "cond": {"type": "is_autocommit"}}), ("COMMIT", None)))[0]["result"]
    c.check(batched["step_results"][2]["rows"] == [[value(21)]] and other.rows("SELECT v FROM t") == [["21"]], "a batch without the usual conditions: %s" % batched)


@proxy_form.direct_only(proxy_form.HIDES_NODES)
def where_a_transaction_goes_on(c):
    """Behind a load balancer the client is told, as long as it matters."""
    url = "https://db1.example:4001"
    node = c.node("a", "-http-self-url", url)
    node.wait_ready()
    s = Stream(node)

    def told(*requests):
        document = json.loads(s.answer(*requests).body)
        s.baton = document["baton"]
        return document["base_url"]

    said = [told(execute("SELECT 1")), told(execute("BEGIN")), told(execute("SELECT 1")), told(execute("COMMIT")),
            told({"type": "store_sql", "sql_id": 1, "sql": "SELECT 1"}), told({"type": "close"})]
    c.check(said == [None, url, url, None, url, None], "base_url: %s" % said)


@proxy_form.direct_only(proxy_form.RETRIES)
def transactions_that_cannot_begin(c):
    node = c.node("a", "-max-transactions", "1")
    node.wait_ready()
    s, other = Stream(node), Stream(node)
    s.send(execute("CREATE TABLE t(v)"))
    other.send(execute("BEGIN"), execute("SELECT 1"))
    said = s.send(execute("BEGIN"), execute("INSERT INTO t VALUES(1)"), execute("INSERT INTO t VALUES(2)"), {"type": "get_autocommit"}, execute("ROLLBACK"), {"type": "get_autocommit"})
    c.check([a.get("code") for a in said] == [None, "SQLITE_BUSY", "SQLITE_ABORT", None, None, None], "what follows a BEGIN whose transaction can't begin: %s" % said)
    c.check(not said[3].get("is_autocommit") and said[5].get("is_autocommit"), "it is over before its ROLLBACK, or not with it: %s" % said)
    said = s.send(execute("SAVEPOINT a"), {"type": "get_autocommit"})
    c.check(said[0].get("code") == "SQLITE_BUSY" and said[1]["is_autocommit"], "a savepoint that can't begin one: %s" % said)
    other.send(execute("ROLLBACK"))
    said = s.send(execute("SAVEPOINT b"), execute("INSERT INTO t VALUES(3)"), execute("RELEASE b"), {"type": "get_autocommit"})
    c.check(said[3]["is_autocommit"] and other.rows("SELECT v FROM t") == [["3"]], "the next savepoint isn't released: %s" % said)


def large_answers(c):
    """Those that are sent together have a limit."""
    node = ready(c)
    s = Stream(node)
    s.client = node.client(timeout=60.0)
    s.send(execute("CREATE TABLE t(v)"))
    large, insert = "SELECT hex(zeroblob(12500000))", "INSERT INTO t VALUES(1)"
    said = s.send(*[execute(large)] * 3, execute(large), execute(insert), {"type": "get_autocommit"})
    c.check([a.get("code") for a in said] == [None] * 3 + ["SQLITE_TOOBIG"] * 2 + [None] and "64 MiB" in said[3]["message"], "a pipeline: %s" % [a.get("code") for a in said])
    result = s.send(batch(("BEGIN", None), *[(large, None)] * 3, (insert, None), ("COMMIT", {"type": "ok", "step": 4}), ("ROLLBACK", {"type": "not", "cond": {"type": "ok", "step": 5}})))[0]["result"]
    c.check([e and e["code"] for e in result["step_errors"]] == [None] * 4 + ["SQLITE_TOOBIG", None, None] and result["step_results"][6], "a batch: %s" % result["step_errors"])
    c.check(s.rows("SELECT count(*) FROM t") == [["0"]], "what was refused was done")


def endless_answers(c):
    """A query stops as soon as its result passes the limit. This one would never end."""
    node = ready(c)
    s = Stream(node)
    s.client = node.client(timeout=120.0)
    s.path += "?timeout=100s"
    endless = execute("WITH RECURSIVE n(i) AS (SELECT 1 UNION ALL SELECT i + 1 FROM n) SELECT printf('%.*c', 1000000, 'x') FROM n")
    said = s.send(endless, execute("SELECT 1"))
    c.check([a.get("code") for a in said] == ["SQLITE_TOOBIG", None], "by itself: %s" % said)
    said = s.send(execute("BEGIN"), execute("SELECT 1"), endless, execute("COMMIT"), execute("SELECT 1"))
    c.check([a.get("code") for a in said] == [None, None, "SQLITE_TOOBIG", "SQLITE_ABORT", None], "in a transaction: %s" % said)


def settings(c):
    """PRAGMAs that hold for a connection hold for a stream."""
    node = ready(c)
    node.client().request("DELETE", "/db/foreign-keys")
    s = Stream(node)
    s.send(execute("CREATE TABLE a(id INTEGER PRIMARY KEY)"), execute("CREATE TABLE b(a REFERENCES a)"))
    c.check(s.rows("PRAGMA foreign_keys") == [["0"]], "at first")
    for sql in ("PRAGMA foreign_keys = 1", "BEGIN"):
        s.send(execute(sql))
        c.check(s.rows("PRAGMA foreign_keys") == [["1"]], "after %s" % sql)
        error = s.send(execute("INSERT INTO b VALUES(5)"))[0]
        c.check(error.get("code") == "SQLITE_CONSTRAINT", "after %s: %s" % (sql, error))
    s.send(execute("ROLLBACK"), execute("PRAGMA foreign_keys(off)"))
    c.check("result" in s.send(execute("INSERT INTO b VALUES(5)"))[0], "it is still set")


READER = {"Authorization": "Bearer " + base64.b64encode(b"reader:r").decode()}


def users_who_only_read(c):
    """They get what they may see, and a clear word for the rest; the stream goes on."""
    with tempfile.NamedTemporaryFile("w", suffix=".json") as users:
        json.dump([{"username": "reader", "password": "r", "perms": ["query"]}, {"username": "app", "password": "a", "perms": ["execute"]},
                   {"username": "*", "perms": ["ready"]}], users)
        users.flush()
        node = c.node("a", "-auth", users.name)
        node.wait_ready()
        client, baton = node.client(), None

        def send(*requests):
            nonlocal baton
            answer = client.request("POST", "/v3/pipeline", json.dumps({"baton": baton, "requests": requests}), headers=READER)
            document = json.loads(answer.body)
            baton = document["baton"]
            return [r["response"].get("result", r["response"]) if "response" in r else r["error"] for r in document["results"]]

        app = {"Authorization": "Basic " + base64.b64encode(b"app:a").decode()}
        c.check(client.request("POST", "/db/execute", '["CREATE TABLE t(v)", "INSERT INTO t VALUES(1)"]', headers=app).status == 200, "another user writes")
        c.check(client.request("POST", "/v3/pipeline", '{"requests":[]}', headers=app).status == 401, "who may not read gets in")
        one, write = [[value(1)]], execute("INSERT INTO t VALUES(2)")
        for around in ((), (execute("BEGIN"),), (execute("BEGIN IMMEDIATE"),), (execute("SAVEPOINT s"),)):
            said = send(*around, execute("SELECT v FROM t"), write, execute("WITH n(v) AS (VALUES(3)) INSERT INTO t SELECT v FROM n"),
                        execute("CREATE TABLE u(v)"), execute("SELECT v FROM t"), *[execute("ROLLBACK")] * len(around))[len(around):]
            c.check(said[0]["rows"] == said[4]["rows"] == one, "%s: reads: %s" % (around, said))
            for refused in said[1:4]:
                c.check(refused.get("code") == "SQLITE_AUTH" and "permission execute" in refused["message"], "%s: a write: %s" % (around, refused))
            if around:
                c.check("rows" in said[5], "%s: its end: %s" % (around, said[5]))
        said = send(execute("PRAGMA foreign_keys=ON"), execute("BEGIN"), execute("SELECT v FROM t"), execute("COMMIT"), execute("SELECT v FROM t"))
        c.check(said[2]["rows"] == said[4]["rows"] == one and "rows" in said[3], "with a setting: %s" % said)
        ok = {"type": "ok", "step": 0}
        both = {"type": "and", "conds": [{"type": "ok", "step": 1}, {"type": "not", "cond": {"type": "is_autocommit"}}]}
        undo = {"type": "not", "cond": {"type": "ok", "step": 2}}
        for sql, good in (("SELECT v FROM t", True), ("DELETE FROM t", False)):
            said = send(batch(("BEGIN", None), (sql, ok), ("COMMIT", both), ("ROLLBACK", undo)))[0]
            c.check((said["step_errors"][1] is None) == good and (good or said["step_errors"][1]["code"] == "SQLITE_AUTH"), "a batch of %s: %s" % (sql, said))
        begun = json.loads(client.request("POST", "/db/tx", '["SELECT v FROM t", "DELETE FROM t"]', headers=READER).body)
        c.check(begun["results"][0].get("values") == [[1]] and "permission execute" in begun["results"][1].get("error", ""), "/db/tx: %s" % begun)
        ended = client.request("POST", "/db/tx/%s/commit" % begun["transaction"], headers=READER)
        c.check(ended.status == 200, "its commit: %d %r" % (ended.status, ended.body))
        again = client.request("POST", "/db/tx/%s/commit" % begun["transaction"], headers=READER)
        c.check(again.status == 404, "and once more: %d %r" % (again.status, again.body))
        c.check(send(execute("SELECT v FROM t"))[0]["rows"] == one, "something was written")


def clients_that_leave(c):
    """Their reads and transactions end, and the node stops as if they had never been there."""
    node = ready(c)
    cancelled = "reads_cancelled"
    for i, before in enumerate(([], [], [execute("BEGIN IMMEDIATE"), execute("CREATE TABLE left_open(a)")])):
        endless = "WITH RECURSIVE c(n) AS (SELECT %d UNION ALL SELECT n + 1 FROM c) SELECT count(*) FROM c" % i
        disconnect_during(node, "/v3/pipeline", {"requests": [*before, execute(endless)]}, endless)
    node.client().request("GET", "/readyz")
    deadline = time.monotonic() + 60
    while json.loads(node.client().request("GET", "/debug/vars").body)["gateway"][cancelled] < 3 and time.monotonic() < deadline:
        time.sleep(0.05)
    c.check(time.monotonic() < deadline, "their reads go on")
    while json.loads(node.client().request("GET", "/status?key=store.queues").body)["transactions_open"] > 0 and time.monotonic() < deadline:
        time.sleep(0.05)
    c.check(time.monotonic() < deadline, "their transaction stays open")
    c.check(node.stop() == 0 and "assertion" not in node.log(), "it doesn't stop in order")


class Padded(Json):
    @staticmethod
    def pipeline(document):
        return " " * (4 << 20) + json.dumps(document)

    cursor = pipeline


def large_bodies(c):
    """Their requests and steps are parsed one at a time."""
    Stream.encoding = Padded
    try:
        for test in (values_and_errors, requests_of_a_stream, batches, cursors):
            test(c)
    finally:
        Stream.encoding = Json


OF_ANY_ENCODING = (values_and_errors, parameter_names, rollback_without_transaction, requests_of_a_stream, batches, descriptions, cursors, transactions, large_answers)

if __name__ == "__main__":
    sys.exit(cases.main((*OF_ANY_ENCODING, version_one, before_hrana, bad_bodies, large_bodies, endless_answers, where_a_transaction_goes_on, transactions_that_cannot_begin, settings, users_who_only_read, clients_that_leave), cases.Case, cases.arguments(__doc__).parse_args()))
