"""A connection to rq over each protocol.

A protocol turns a session's requests into calls, sends a call, and runs it on the model. Both return one outcome per text:
a Result, an Error, or None if the text did not run.
"""

import json
import socket
import zlib
from collections import namedtuple

from like_sqlite.generator import Text, single, sql_of
from like_sqlite.plain import Error, Result
from like_sqlite.vocabulary import SETTINGS
from like_sqlite.words import WRITES, words
from session import hrana, hrana_socket

# form: each, batch or atomic. conditions: of a Hrana batch, one per text.
Call = namedtuple("Call", "form texts conditions", defaults=(None,))
LEFT_OPEN = Error("SQLITE_ERROR", "the request left a transaction open, and it was rolled back: end it in the same request, or use the parameter "
                                  "'transaction' or 'session'")
NESTED = Error(400, "a transaction is open in this session: `transaction` can't begin another one")     # as BEGIN fails in SQLite
KEYS_OFF, KEYS_ON = single("PRAGMA foreign_keys=off"), single("PRAGMA foreign_keys=on")


def plain_value(value):
    kind = value["type"]
    return int(value["value"]) if kind == "integer" else float(value["value"]) if kind == "float" else value.get("value")


def result_of(document):
    rowid = document.get("last_insert_rowid")
    return Result([column["name"] for column in document.get("cols", ())], [[plain_value(v) for v in row] for row in document.get("rows", ())],
                  document.get("affected_row_count", 0), None if rowid is None else int(rowid))


def error_of(document):
    code, extended = document.get("code"), document.get("extended_code") or ""
    return Error(extended if extended.startswith("SQLITE_CONSTRAINT") else code, document.get("message") or document["error"])


def accepted(response):
    if response.status not in (200, 201, 204):
        raise ValueError("status %d: %r" % (response.status, response.body))
    return response.body


def toss(call, sides):
    """True for one call in so many, and always for the same ones."""
    return zlib.crc32(sql_of(call.texts[-1]).encode()) % sides == 0


def in_one_list(requests):
    texts = []
    for form, inside in requests:
        whole = [single("BEGIN"), *inside, single("COMMIT")]
        texts += {"atomic": whole, "migrate": [KEYS_OFF, *whole, KEYS_ON]}.get(form, inside)
    return [Call("each", texts, [None] * len(texts))]


class Protocol:
    """endpoint: see databases.py. base: the database's path."""
    is_hrana = has_url = False

    def __init__(self, endpoint, base):
        self.client, self.base = endpoint.client, base
        self.in_transaction = None      # after the last call, if the protocol has told

    def close(self):
        pass


# --- Hrana

def step_ok(step):
    return {"type": "ok", "step": step}


def holds(condition, outcomes):
    if condition is None:
        return True
    return not holds(condition["cond"], outcomes) if condition["type"] == "not" else isinstance(outcomes[condition["step"]], Result)


def statement_of(text):
    if isinstance(text.args, dict):
        return {"sql": sql_of(text), "named_args": [{"name": name, "value": hrana.value(v)} for name, v in text.args.items()]}
    return {"sql": sql_of(text), "args": [hrana.value(v) for v in text.args or ()]}


def batch_of(call):
    return {"steps": [{"stmt": statement_of(text), "condition": condition} for text, condition in zip(call.texts, call.conditions)]}


def outcomes_of_cursor(entries, count):
    outcomes, step, result = [None] * count, None, None
    for entry in entries:
        if entry["type"] == "step_begin":
            step, result = entry["step"], {"cols": entry["cols"], "rows": []}
        elif entry["type"] == "row":
            result["rows"].append(entry["row"])
        elif entry["type"] == "step_end":
            outcomes[step] = result_of({**result, **entry})
        else:
            outcomes[entry["step"]] = error_of(entry["error"])
    return outcomes


class Hrana(Protocol):
    """Over HTTP, with batons."""
    is_hrana = True
    encoding = hrana.Json
    baton = None

    @staticmethod
    def calls(requests):
        return [Hrana.call(*request) for request in requests]

    @staticmethod
    def call(form, texts):
        if form in ("each", "batch"):
            return Call(form, texts, [None] * len(texts))
        if form == "chain":
            return Call("batch", texts, [None, *map(step_ok, range(len(texts) - 1))])
        before, after = ([KEYS_OFF], [KEYS_ON]) if form == "migrate" else ([], [])
        commit = len(before) + len(texts) + 1
        conditions = [*[None] * (len(before) + 1), *map(step_ok, range(len(before), commit)), {"type": "not", "cond": step_ok(commit)}, *[None] * len(after)]
        return Call("batch", [*before, single("BEGIN DEFERRED" if before else "BEGIN IMMEDIATE"), *texts, single("COMMIT"), single("ROLLBACK"), *after], conditions)

    @staticmethod
    def expect(model, call, actual):
        outcomes = []
        for text, condition, outcome in zip(call.texts, call.conditions, actual):
            may_be_stray = len(text.statements) > 1 or condition is not None and condition["type"] == "not"
            outcomes.append(model.text(text, outcome, may_be_stray) if holds(condition, outcomes) else None)
            model.abandon([text])
            if model.abandon([text], []):
                model.is_aborted = isinstance(outcomes[-1], Error)
                outcomes[-1] = outcomes[-1] if model.is_aborted else LEFT_OPEN
        return outcomes

    def send(self, call):
        if call.form == "batch":
            requests = [{"type": "batch", "batch": batch_of(call)}]
        else:
            requests = [{"type": "sequence", "sql": sql_of(t)} if len(t.statements) > 1 and not t.args else {"type": "execute", "stmt": statement_of(t)}
                        for t in call.texts]
        responses = self.exchange(requests + [{"type": "get_autocommit"}] * (not toss(call, 3)))
        self.in_transaction = not responses.pop()["is_autocommit"] if len(responses) > len(requests) else None
        if call.form == "each" or "message" in responses[0]:
            return [error_of(r) if "message" in r else result_of(r.get("result", {})) for r in responses]
        missing, batch = [None] * len(call.texts), responses[0]["result"]
        steps = zip(batch["step_results"] + missing, batch["step_errors"] + missing, missing)
        return [error_of(error) if error else result and result_of(result) for result, error, _ in steps]

    def exchange(self, requests):
        body = self.encoding.pipeline({"baton": self.baton, "requests": requests})
        document = self.encoding.results(accepted(self.client.request("POST", self.base + self.encoding.folder.format(3) + "/pipeline", body)))
        self.baton = document["baton"]
        return [r.get("response") or r["error"] for r in document["results"]]

    def close(self):
        if self.baton is not None:
            self.exchange([{"type": "close"}])


class Cursor(Hrana):
    """Everything but scripts goes through /cursor."""

    def send(self, call):
        if any(len(text.statements) > 1 for text in call.texts):
            return super().send(call)
        body = self.encoding.cursor({"baton": self.baton, "batch": batch_of(call)})
        head, *entries = self.encoding.entries(accepted(self.client.request("POST", self.base + self.encoding.folder.format(3) + "/cursor", body)))
        self.baton, self.in_transaction = head["baton"], None
        return outcomes_of_cursor(entries, len(call.texts))


class Protobuf(Cursor):
    """Uses both /pipeline and /cursor."""

    def __init__(self, endpoint, base):
        from session import hrana_protobuf      # only this protocol needs Google's library
        super().__init__(endpoint, base)
        self.encoding = hrana_protobuf.Protobuf

    def send(self, call):
        return super().send(call) if toss(call, 2) else Hrana.send(self, call)


class WebSocket(Hrana):
    """Each session has its own socket, since a stream with an unused pragma fails the socket's next write."""

    def __init__(self, endpoint, base):
        super().__init__(endpoint, base)
        self.socket = hrana_socket.Socket(endpoint.server, path=base + "/v3/socket")
        self.socket.socket.setsockopt(socket.IPPROTO_TCP, socket.TCP_NODELAY, 1)
        self.socket.hello()
        self.exchange([{"type": "open_stream"}])

    def exchange(self, requests):
        return self.socket.ask(*requests)

    def close(self):
        with self.socket.socket, self.socket.file:
            self.exchange([{"type": "close_stream"}])


class SessionUrl:
    has_url = True

    def __init__(self, endpoint, base):
        super().__init__(endpoint, base)
        self.base = json.loads(accepted(self.client.request("POST", base + "/session")))["path"].rstrip("/")

    def close(self):
        accepted(self.client.request("DELETE", self.base))


class ShortStreams(Hrana):
    """Each request has its own stream."""

    def exchange(self, requests):
        return super().exchange([*requests, {"type": "close"}])[:-1]


class HranaUrl(SessionUrl, ShortStreams):
    pass


class OnePipeline(ShortStreams):
    """The whole session is one request."""
    calls = staticmethod(in_one_list)


# --- the HTTP API

def has_write(call):
    return any(words(sql).verb in WRITES for text in call.texts for sql in text.statements)


def route(call):
    """rqlite's clients send queries to /db/query, and what returns no rows to /db/execute."""
    said = [words(sql) for text in call.texts for sql in text.statements]
    if toss(call, 2) and call.form == "each":
        if all(s.verb == "SELECT" for s in said):
            return "/db/query"
        if all(s.name in SETTINGS and s.value if s.verb == "PRAGMA" else s.verb not in ("SELECT", "VALUES") for s in said):
            return "/db/execute"
    return "/db/request"


def named_values(call, args):
    """Half of the calls leave out the prefixes, if the names differ without them."""
    bare = {name[1:]: v for name, v in args.items()}
    return bare if toss(call, 2) and len(bare) == len(args) and not bare.keys() & args.keys() else args


class Http(Protocol):
    """With the parameter `session`."""
    token = ""

    @staticmethod
    def calls(requests):
        calls = []
        for form, texts in requests:
            call = Call("atomic" if form in ("atomic", "migrate") else "each", texts)
            calls += [Call("each", [KEYS_OFF]), call, Call("each", [KEYS_ON])] if form == "migrate" else [call]
        return calls

    def expect(self, model, call, actual):
        if call.form == "atomic":
            return self.expect_atomic(model, call, actual)
        outcomes, is_left_open = [], False
        for i, (text, outcome) in enumerate(zip(call.texts, actual)):
            outcomes.append(model.text(text, outcome, len(text.statements) > 1))
            is_left_open |= model.abandon([text], call.texts[i + 1:])
        if model.abandon(call.texts):   # a request without writes may report only the statement's error
            is_left_open |= LEFT_OPEN in actual or has_write(call)
        return outcomes + [LEFT_OPEN] * is_left_open

    def expect_atomic(self, model, call, actual):
        """The last outcome is that of the commit."""
        if model.in_transaction():
            return [NESTED]
        model.statement("BEGIN")
        outcomes = []
        for text, outcome in zip([*call.texts, single("COMMIT")], actual):
            outcomes.append(model.text(text, outcome, False))
            if isinstance(outcomes[-1], Error):
                model.statement("ROLLBACK")
                break
        return outcomes

    def send(self, call):
        return self.post(route(call) + "?typed&session=" + self.token, call)[0]

    def post(self, target, call):
        """(outcomes, the whole response)"""
        body = [[sql_of(t), named_values(call, t.args)] if isinstance(t.args, dict) else [sql_of(t), *(t.args or ())] for t in call.texts]
        scope = "&atomic=false" if target.startswith("/db/tx") else "&transaction" if call.form == "atomic" else "&transaction=false"
        response = self.client.request("POST", self.base + target + scope, json.dumps(body))
        if response.status != 200:
            return [Error(response.status, response.body.decode().strip())] + [None] * (len(body) - 1), {}
        document = json.loads(response.body)
        self.token = document.get("session", self.token)
        outcomes = [error_of(r) if "error" in r else result_of(r) for r in document["results"]]
        if "error" in document:
            outcomes.append(error_of(document))
        elif call.form == "atomic" and all(isinstance(outcome, Result) for outcome in outcomes):
            outcomes.append(Result([], []))
        return outcomes + [None] * (len(call.texts) + (call.form == "atomic") - len(outcomes)), document


class HttpUrl(SessionUrl, Http):
    def send(self, call):
        return self.post(route(call) + "?typed", call)[0]


class Stateless(Http):
    """The whole session is one request."""
    calls = staticmethod(in_one_list)

    def send(self, call):
        return self.post("/db/request?typed", call)[0]


class Tx(Http):
    """A session whose BEGIN, COMMIT and ROLLBACK are requests to /db/tx."""
    name = None
    is_inside = False       # the last call ran in a transaction of /db/tx, which has no atomic requests

    @staticmethod
    def calls(requests):
        """Gives each BEGIN, COMMIT and ROLLBACK a call of its own."""
        calls = []
        for call in Http.calls(requests):
            if any(words(sql).verb in ("BEGIN", "COMMIT", "ROLLBACK") for text in call.texts for sql in text.statements):
                calls += [Call("each", [Text((sql,), text.args)]) for text in call.texts for sql in text.statements]
            else:
                calls.append(call)
        return calls

    def expect(self, model, call, actual):
        return super().expect(model, call._replace(form="each") if self.is_inside else call, actual)

    def send(self, call):
        sql = call.texts[0].statements[0]
        verb, self.is_inside = words(sql).verb, self.name is not None
        if self.name is None and verb == "BEGIN" and not self.token.startswith("t"):
            mode = "&write" if "IMMEDIATE" in sql else "&exclusive" if "EXCLUSIVE" in sql else ""
            return self.step("POST", "?session=" + self.token + mode)
        if self.name is None:
            return super().send(call)
        if verb in ("COMMIT", "ROLLBACK"):
            return self.step("POST", "/%s/commit" % self.name) if verb == "COMMIT" else self.step("DELETE", "/" + self.name)
        outcomes, document = self.post("/db/tx/%s?typed" % self.name, call._replace(form="each"))
        if document.get("ended"):
            self.name = None
            if None in outcomes:    # the client sends the rest again
                done = outcomes.index(None)
                outcomes[done:] = self.send(Call("each", call.texts[done:]))
                self.is_inside = True
        return outcomes

    def step(self, method, target):
        response = self.client.request(method, self.base + "/db/tx" + target)
        document = json.loads(response.body)
        self.token = document.get("session", self.token)
        failure = next((r for r in (document, *document.get("results", ())) if "error" in r), None)
        if failure is None or "FOREIGN KEY" not in failure["error"]:
            self.name = document.get("transaction")
        return [error_of(failure) if failure else Result([], [])]


PROTOCOLS = {"hrana": Hrana, "cursor": Cursor, "protobuf": Protobuf, "websocket": WebSocket, "url-hrana": HranaUrl, "url-http": HttpUrl,
             "session": Http, "tx": Tx, "stateless-http": Stateless, "stateless-hrana": OnePipeline}
