#!/usr/bin/env python3
"""libSQL's protocol Hrana in Protobuf: the cases of hrana.py and hrana_socket.py, through Google's library, and what is no Protobuf."""

import base64
import os
import struct
import sys

sys.path.insert(0, os.path.join(os.path.dirname(os.path.abspath(__file__)), ".."))
import cases
from session import hrana
from session import hrana_socket
from google.protobuf import descriptor_pb2, descriptor_pool, json_format, message_factory
from session.hrana import batch, execute, ready, value

# The schema of Hrana 3. A line is a message with its fields, numbered from 1: "?" may be missing, "*" is a list, "|" is one of several.
SCHEMA = """
Nothing
Error message:string ?code:string ?extended_code:string
Value |null:Nothing |integer:sint64 |float:double |text:string |blob:bytes
NamedArg name:string value:Value
Stmt ?sql:string ?sql_id:int32 *args:Value *named_args:NamedArg ?want_rows:bool
Col ?name:string ?decltype:string
Row *values:Value
StmtResult *cols:Col *rows:Row affected_row_count:uint64 ?last_insert_rowid:sint64
CondList *conds:BatchCond
BatchCond |step_ok:uint32 |step_error:uint32 |not:BatchCond |and:CondList |or:CondList |is_autocommit:Nothing
BatchStep condition:BatchCond stmt:Stmt
Batch *steps:BatchStep
StepResult key:uint32 value:StmtResult
StepError key:uint32 value:Error
BatchResult *step_results:StepResult *step_errors:StepError
DescribeParam ?name:string
DescribeCol name:string ?decltype:string
DescribeResult *params:DescribeParam *cols:DescribeCol is_explain:bool is_readonly:bool
StepBegin step:uint32 *cols:Col
StepEnd affected_row_count:uint64 ?last_insert_rowid:sint64
StepFailed step:uint32 error:Error
CursorEntry |step_begin:StepBegin |step_end:StepEnd |step_error:StepFailed |row:Row |error:Error
OfStmt stmt:Stmt
OfBatch batch:Batch
OfSql ?sql:string ?sql_id:int32
OfText sql_id:int32 sql:string
OfId sql_id:int32
HasStmt result:StmtResult
HasBatch result:BatchResult
HasDescription result:DescribeResult
HasFlag is_autocommit:bool
StreamRequest |close:Nothing |execute:OfStmt |batch:OfBatch |sequence:OfSql |describe:OfSql |store_sql:OfText |close_sql:OfId |get_autocommit:Nothing
StreamResponse |close:Nothing |execute:HasStmt |batch:HasBatch |sequence:Nothing |describe:HasDescription |store_sql:Nothing |close_sql:Nothing |get_autocommit:HasFlag
StreamResult |ok:StreamResponse |error:Error
PipelineReqBody ?baton:string *requests:StreamRequest
PipelineRespBody ?baton:string ?base_url:string *results:StreamResult
CursorReqBody ?baton:string batch:Batch
CursorRespBody ?baton:string ?base_url:string
Stream stream_id:int32
StreamStmt stream_id:int32 stmt:Stmt
StreamBatch stream_id:int32 batch:Batch
StreamCursor stream_id:int32 cursor_id:int32 batch:Batch
StreamSql stream_id:int32 ?sql:string ?sql_id:int32
Cursor cursor_id:int32
Fetch cursor_id:int32 max_count:uint32
HasEntries *entries:CursorEntry done:bool
RequestMsg request_id:int32 |open_stream:Stream |close_stream:Stream |execute:StreamStmt |batch:StreamBatch |open_cursor:StreamCursor |close_cursor:Cursor |fetch_cursor:Fetch |sequence:StreamSql |describe:StreamSql |store_sql:OfText |close_sql:OfId |get_autocommit:Stream
ResponseOkMsg request_id:int32 |open_stream:Nothing |close_stream:Nothing |execute:HasStmt |batch:HasBatch |open_cursor:Nothing |close_cursor:Nothing |fetch_cursor:HasEntries |sequence:Nothing |describe:HasDescription |store_sql:Nothing |close_sql:Nothing |get_autocommit:HasFlag
ResponseErrorMsg request_id:int32 error:Error
HelloMsg ?jwt:string
HelloErrorMsg error:Error
ClientMsg |hello:HelloMsg |request:RequestMsg
ServerMsg |hello_ok:Nothing |hello_error:HelloErrorMsg |response_ok:ResponseOkMsg |response_error:ResponseErrorMsg
"""


def generated():
    """The classes that Google's library makes of it."""
    file = descriptor_pb2.FileDescriptorProto(name="hrana.proto", package="hrana", syntax="proto3")
    kinds = descriptor_pb2.FieldDescriptorProto
    for line in SCHEMA.strip().splitlines():
        name, *fields = line.split()
        message = file.message_type.add(name=name)
        for number, field in enumerate(fields, 1):
            mark = field[0] if field[0] in "?*|" else ""
            field_name, kind = field.lstrip("?*|").split(":")
            f = message.field.add(name=field_name, number=100 if field_name == "extended_code" else number, label=kinds.LABEL_REPEATED if mark == "*" else kinds.LABEL_OPTIONAL)
            if kind[0].isupper():
                f.type, f.type_name = kinds.TYPE_MESSAGE, ".hrana." + kind
            else:
                f.type = getattr(kinds, "TYPE_" + kind.upper())
            if mark == "|" and not message.oneof_decl:
                message.oneof_decl.add(name="one")
            if mark == "|":
                f.oneof_index = 0
        for f, field in zip(message.field, fields):     # as the compiler does: behind the others
            if field[0] == "?":
                f.proto3_optional, f.oneof_index = True, len(message.oneof_decl)
                message.oneof_decl.add(name="_" + f.name)
    pool = descriptor_pool.DescriptorPool()
    pool.Add(file)
    return {m.name: message_factory.GetMessageClass(pool.FindMessageTypeByName("hrana." + m.name)) for m in file.message_type}


MESSAGES = generated()


# --- from the documents that cases send

def one_of(document):
    """{"type": t, ...} as {t: {...}}."""
    return {document["type"]: {k: v for k, v in document.items() if k != "type"}}


def of_value(v):
    content = v.get("value", v.get("base64", {}))
    return {v["type"]: str(content).replace("inf", "Infinity") if v["type"] == "float" else content}


def of_stmt(stmt):
    named = [dict(arg, value=of_value(arg["value"])) for arg in stmt.get("named_args", [])]
    return dict(stmt, args=[of_value(v) for v in stmt.get("args", [])], named_args=named)


def of_condition(c):
    if c["type"] in ("ok", "error"):
        return {"step_" + c["type"]: c["step"]}
    if c["type"] == "not":
        return {"not": of_condition(c["cond"])}
    return {c["type"]: {"conds": [of_condition(part) for part in c["conds"]]} if "conds" in c else {}}


def of_batch(document):
    steps = [{"stmt": of_stmt(s["stmt"]), **({"condition": of_condition(s["condition"])} if s["condition"] else {})} for s in document["steps"]]
    return {"steps": steps}


def of_request(request):
    request = dict(request)
    if "stmt" in request:
        request["stmt"] = of_stmt(request["stmt"])
    if "batch" in request:
        request["batch"] = of_batch(request["batch"])
    return one_of(request)


def encoded(name, document):
    return json_format.ParseDict(document, MESSAGES[name](), ignore_unknown_fields=True).SerializeToString()


# --- to the documents that they look at

def maybe(message, field):
    return getattr(message, field) if message.HasField(field) else None


def as_value(v):
    kind = v.WhichOneof("one")
    if kind == "null":
        return {"type": "null"}
    if kind == "blob":
        return {"type": "blob", "base64": base64.b64encode(v.blob).decode().rstrip("=")}
    return {"type": kind, "value": str(v.integer) if kind == "integer" else getattr(v, kind)}


def as_row(row):
    return [as_value(v) for v in row.values]


def as_cols(cols):
    return [{"name": c.name, "decltype": maybe(c, "decltype")} for c in cols]


def as_changes(r):
    row = maybe(r, "last_insert_rowid")
    return {"affected_row_count": r.affected_row_count, "last_insert_rowid": None if row is None else str(row)}


def as_result(r):
    return {"cols": as_cols(r.cols), "rows": [as_row(row) for row in r.rows], **as_changes(r)}


def as_error(e):
    return {"message": e.message, "code": maybe(e, "code"), "extended_code": maybe(e, "extended_code")}


def as_batch(r):
    results, errors = ({s.key: s.value for s in steps} for steps in (r.step_results, r.step_errors))
    places = range(max([*results, *errors], default=-1) + 1)
    return {"step_results": [as_result(results[i]) if i in results else None for i in places],
            "step_errors": [as_error(errors[i]) if i in errors else None for i in places]}


def as_description(r):
    return {"params": [{"name": maybe(p, "name")} for p in r.params], "cols": as_cols(r.cols), "is_explain": r.is_explain, "is_readonly": r.is_readonly}


def as_entry(entry):
    kind = entry.WhichOneof("one")
    e = getattr(entry, kind)
    if kind == "row":
        return {"type": kind, "row": as_row(e)}
    if kind == "error":
        return {"type": kind, "error": as_error(e)}
    more = as_changes(e) if kind == "step_end" else {"step": e.step, **({"cols": as_cols(e.cols)} if kind == "step_begin" else {"error": as_error(e.error)})}
    return {"type": kind, **more}


def as_response(response):
    kind = response.WhichOneof("one")
    r = getattr(response, kind)
    more = {"execute": lambda: {"result": as_result(r.result)}, "batch": lambda: {"result": as_batch(r.result)},
            "describe": lambda: {"result": as_description(r.result)}, "get_autocommit": lambda: {"is_autocommit": r.is_autocommit},
            "fetch_cursor": lambda: {"entries": [as_entry(e) for e in r.entries], "done": r.done}}.get(kind, dict)()
    return {"type": kind, **more}


class Protobuf:
    """In the place of hrana.Json."""
    folder = "/v3-protobuf"

    @staticmethod
    def pipeline(document):
        return encoded("PipelineReqBody", {"baton": document["baton"], "requests": [of_request(r) for r in document["requests"]]})

    @staticmethod
    def cursor(document):
        return encoded("CursorReqBody", {"baton": document["baton"], "batch": of_batch(document["batch"])})

    @staticmethod
    def results(body):
        answer = MESSAGES["PipelineRespBody"].FromString(body)
        return {"baton": maybe(answer, "baton"), "base_url": maybe(answer, "base_url"),
                "results": [{"response": as_response(r.ok)} if r.HasField("ok") else {"error": as_error(r.error)} for r in answer.results]}

    @staticmethod
    def error(body):
        return as_error(MESSAGES["Error"].FromString(body))

    @staticmethod
    def entries(body):
        parts = []
        while body:
            size = shift = 0
            while True:
                byte, body = body[0], body[1:]
                size |= (byte & 127) << shift
                shift += 7
                if byte < 128:
                    break
            parts.append(body[:size])
            body = body[size:]
        head = MESSAGES["CursorRespBody"].FromString(parts[0])
        return [{"baton": maybe(head, "baton"), "base_url": maybe(head, "base_url")}, *(as_entry(MESSAGES["CursorEntry"].FromString(p)) for p in parts[1:])]


class Socket(hrana_socket.Socket):
    """One that speaks Protobuf."""

    def __init__(self, node):
        super().__init__(node, "hrana3, hrana3-protobuf")

    def tell(self, message):
        if message["type"] == "hello":
            document = {"hello": {"jwt": message["jwt"]}}
        else:
            document = {"request": {"request_id": message["request_id"], **of_request(message["request"])}}
        self.frame(2, encoded("ClientMsg", document))

    def told(self):
        opcode, data = self.hear()
        if opcode != 2:
            raise ValueError("a frame of kind %d: %r" % (opcode, data))
        message = MESSAGES["ServerMsg"].FromString(data)
        kind = message.WhichOneof("one")
        m = getattr(message, kind)
        answer = {"type": kind}
        if kind.startswith("response"):
            answer["request_id"] = m.request_id
        if kind.endswith("error"):
            answer["error"] = as_error(m.error)
        elif kind == "response_ok":
            answer["response"] = as_response(m)
        return answer


def streams_of_a_socket(c):
    hrana_socket.streams(c, Socket, b"hrana3-protobuf")


def what_is_none(c):
    """It is refused, and the connection or the node goes on."""
    node = ready(c)
    c.check(node.client().request("GET", "/v3-protobuf").status == 200, "the version isn't spoken")
    good = encoded("PipelineReqBody", {"requests": [of_request(execute("SELECT ?, ?", "text", 1))]})
    for i, body in enumerate((b"{}", b"\xff" * 20, good[:-1], b"\x12\x7f", b"\x00\x00")):
        answer = node.client().request("POST", "/v3-protobuf/pipeline", body)
        c.check(answer.status == 400 and Protobuf.error(answer.body)["message"], "body %d: %d %r" % (i, answer.status, answer.body))
    c.check(node.client().request("POST", "/v3-protobuf/pipeline", b"").status == 200, "no requests are requests, too")

    def refused(text, requests):
        """What is wrong with a single request is said in its place."""
        answer = node.client().request("POST", "/v3-protobuf/pipeline", b"".join(b"\x12" + size(r) + r for r in requests) + good)
        said = Protobuf.results(answer.body)["results"]
        c.check(text in said[0].get("error", {}).get("message", "") and "response" in said[-1], "%s: %s" % (text, said[0]))

    def size(data):
        n, out = len(data), b""
        while n > 127:
            out, n = out + bytes([n & 127 | 128]), n >> 7
        return out + bytes([n])

    def nested(depth):
        condition = b"\x32\x00"
        for _ in range(depth):
            condition = b"\x1a" + size(condition) + condition
        step = b"\x0a" + size(condition) + condition
        steps = b"\x0a" + size(step) + step
        of = b"\x0a" + size(steps) + steps
        return b"\x1a" + size(of) + of

    refused("UTF-8", [b"\x12\x06\x0a\x04\x0a\x02\xff\xff"])
    refused("isn't Protobuf", [b"\x12\x04\x0a\x02\x0a\x09"])
    refused("isn't known", [b""])
    refused("too deep", [nested(2000)])
    many = b"\x1a\x00" * 1100000
    stmt = b"\x0a" + size(many) + many
    refused("1000000", [b"\x12" + size(stmt) + stmt])

    for opcode, data in ((2, b"\xff"), (1, b"{}"), (2, b"")):
        s = Socket(node)
        s.frame(opcode, data)
        kind, said = s.hear()
        c.check(kind == 8 and said[:2] == struct.pack(">H", 1002), "%d %r: %r" % (opcode, data, said))


def floats(c):
    """All that a REAL can be comes back as it was."""
    s = hrana.Stream(ready(c))
    for v in (1e999, -1e999, 5e-324, 1.7976931348623157e308, -0.0, 3.0):
        back = s.send(execute("SELECT ?", v))[0]["result"]["rows"][0][0]
        c.check(back == value(v), "%r: %s" % (v, back))
    said = s.send(batch(("SELECT 1.5, typeof(1e999)", None)))[0]["result"]["step_results"][0]["rows"]
    c.check(said == [[value(1.5), value("real")]], "in a batch: %s" % said)


def values_never_change(c):
    """Python's drivers send large integers as rounded floats, and no string can hold text that isn't UTF-8."""
    s = hrana.Stream(ready(c))
    s.send(execute("CREATE TABLE t(id INTEGER PRIMARY KEY)"), execute("INSERT INTO t VALUES(?)", 2 ** 53))
    c.check(s.rows("SELECT CAST(x'61ff62' AS TEXT)") == [["Yf9i"]], "text that isn't UTF-8 comes as its bytes")
    c.check(s.rows("SELECT count(*) FROM t WHERE id = ?", 2.0 ** 53) == [["1"]], "other drivers mean a float")
    s.headers = {"x-libsql-client-version": "libsql-remote-libsql-python-rpc-0.1.11"}
    for number in (2.0 ** 53, -2.0 ** 63):
        said = s.send(execute("DELETE FROM t WHERE id = ?", number))[0]
        c.check("this driver rounds" in said.get("message", ""), "%r: %s" % (number, said))
    done = [{"type": "ok", "step": step} for step in range(3)]
    transaction = batch(("BEGIN", None), ("DELETE FROM t WHERE id = ?", done[0]), ("COMMIT", done[1]), ("ROLLBACK", {"type": "not", "cond": done[2]}))
    transaction["batch"]["steps"][1]["stmt"]["args"] = [value(2.0 ** 53)]
    c.check("this driver rounds" in str(s.send(transaction)), "in a transaction")
    c.check(s.rows("SELECT count(*) FROM t WHERE id > ? AND id < ?", 2.0 ** 53 - 1, 1e19) == [["1"]], "the row is there, and other floats pass")


if __name__ == "__main__":
    hrana.Stream.encoding = Protobuf
    sys.exit(cases.main((*hrana.OF_ANY_ENCODING, streams_of_a_socket, what_is_none, floats, values_never_change), cases.Case, cases.arguments(__doc__).parse_args()))
