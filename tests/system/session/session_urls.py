#!/usr/bin/env python3
"""A URL that is a connection: all that is sent below /session/NAME/ belongs to one session, whatever the protocol."""

import json
import os
import signal
import sys
import tempfile

sys.path.insert(0, os.path.join(os.path.dirname(os.path.abspath(__file__)), ".."))
import cases
import proxy_form
from cluster_nodes import PATIENT, execute as write, led, processes, query, signal_all, wait_for
from session.hrana import Stream, execute, ready, value
from session.hrana_socket import OPEN, Socket
from session.waits import wait_active
from rqnode import HttpTimeout

CLOSE, FREE = {"type": "close"}, {"type": "get_autocommit"}


class Url:
    """Each request has a connection of its own."""

    def __init__(self, node, headers=None):
        self.node, self.headers = node, headers
        answer = node.client().request("POST", "/session", headers=headers)
        self.path = "/session/%s/" % json.loads(answer.body)["session"]

    def ask(self, path, *statements, headers=None):
        return self.node.client().request("POST", self.path + path, json.dumps(statements), {**(self.headers or {}), **(headers or {})})

    def run(self, *statements, path="db/request", **more):
        """The values, or the error, of each."""
        answer = self.ask(path, *statements, **more)
        if answer.status != 200:
            raise ValueError("%d %r" % (answer.status, answer.body))
        return [r.get("error", r.get("values")) for r in json.loads(answer.body)["results"]]

    def stream(self, *requests):
        """As clients do it that open a stream for each statement."""
        s = Stream(self.node)
        s.path = self.path + "v3/pipeline"
        return s.send(*requests, CLOSE)[:-1]

    def end(self):
        return self.node.client().request("DELETE", self.path, headers=self.headers).status


def settings(c):
    """A tool that turns foreign keys off, and then drops a table that others refer to, each with a request of its own."""
    node = c.node("a", "-fk")
    node.wait_ready()
    for name, run in (("db", lambda url, sql: url.run(sql, path="db/query" if sql.startswith("PRAGMA") else "db/execute")), ("hrana", lambda url, sql: url.stream(execute(sql)))):
        write(node, "DROP TABLE IF EXISTS u", "DROP TABLE IF EXISTS t", "CREATE TABLE t(id INTEGER PRIMARY KEY)", "CREATE TABLE u(t REFERENCES t ON DELETE CASCADE)", "INSERT INTO t VALUES(1)", "INSERT INTO u VALUES(1)")
        url = Url(node)
        for sql in ("PRAGMA foreign_keys=OFF", "DROP TABLE t", "CREATE TABLE t(id INTEGER PRIMARY KEY, v)", "INSERT INTO t(id) VALUES(1)", "PRAGMA foreign_keys=ON"):
            run(url, sql)
        c.check(query(node, "SELECT t FROM u") == [(1,)], "%s: rows are lost: %s" % (name, query(node, "SELECT t FROM u")))
        c.check("FOREIGN KEY" in str(run(url, "INSERT INTO u VALUES(7)")), "%s: they stay off" % name)


def queries_without_a_body(c):
    node = ready(c)
    url = Url(node)
    url.run("CREATE TABLE t(v)", "BEGIN", "INSERT INTO t VALUES(1)")
    response = node.client().request("GET", url.path + "db/query?q=SELECT+v+FROM+t")
    c.check(json.loads(response.body)["results"][0]["values"] == [[1]], "GET runs in the transaction: %r" % response.body)
    c.check(url.run("COMMIT") == [None] and query(node, "SELECT v FROM t") == [(1,)], "the session continues")


def transactions(c):
    """They go through all protocols, and end as those of a connection."""
    node = ready(c)
    write(node, "CREATE TABLE t(id INTEGER PRIMARY KEY, v)")
    url, other = Url(node), Url(node)
    url.run("BEGIN", path="db/execute")
    c.check(url.run(["INSERT INTO t(v) VALUES(?)", 5]) == [None] and url.stream(execute("SELECT last_insert_rowid(), v FROM t"), FREE)[0]["result"]["rows"] == [[value(1), value(5)]], "the next statements")
    c.check(other.run("SELECT count(*) FROM t") == [[[0]]], "another session sees it")
    socket = Socket(node, path=url.path)
    c.check(socket.hello() == {"type": "hello_ok"}, "a WebSocket")
    said = [socket.ask(OPEN, execute(sql), FREE, {"type": "close_stream"})[2] for sql in ("INSERT INTO t(v) VALUES(6)", "COMMIT")]
    c.check([a["is_autocommit"] for a in said] == [False, True], "a WebSocket ends it: %s" % said)
    c.check(query(node, "SELECT v FROM t") == [(5,), (6,)], "what was kept: %s" % query(node, "SELECT v FROM t"))
    c.check(url.run("BEGIN; INSERT INTO t(v) VALUES(7)", "INSERT INTO t(v) VALUES(8); COMMIT; SELECT count(*) FROM t", "", "SELECT 1") == [None, [[4]], [[1]]], "texts of several statements")
    url.run("SELECT 1; SAVEPOINT a; INSERT INTO t(v) VALUES(8)")
    c.check(not url.stream(FREE)[0]["is_autocommit"] and other.run("SELECT count(*) FROM t") == [[[4]]], "a savepoint in the middle of a text")
    url.run("SAVEPOINT b; DELETE FROM t; ROLLBACK TO b; RELEASE a; SELECT 1")
    c.check(url.stream(FREE)[0]["is_autocommit"] and other.run("SELECT count(*) FROM t") == [[[5]]], "its release in another one")
    url.run("DELETE FROM t WHERE id = 5", "BEGIN", "SELECT sum(v) FROM t")
    write(node, "UPDATE t SET v = 0 WHERE id = 1")
    url.run("INSERT INTO t(v) VALUES(9)")
    said = url.run("COMMIT") + url.run("ROLLBACK", "SELECT max(id) FROM t")
    c.check("database is locked" in said[0] and said[1:] == [None, [[4]]], "a clash: %s" % said)
    stream = Stream(node)
    stream.path = url.path + "v3/pipeline"
    stream.send(execute("BEGIN"), execute("DELETE FROM t"))
    stream.send(CLOSE)
    c.check(url.run("SELECT count(*) FROM t", "ROLLBACK", path="db/request?transaction=false")[0] == [[4]], "a stream that its client went on with, and closed, leaves its transaction open")


def a_stream_for_each_statement(c):
    """As execute() of @libsql/client over a WebSocket: the transaction outlives the stream that began it."""
    node = ready(c)
    write(node, "CREATE TABLE t(v)")
    socket = Socket(node, path=Url(node).path)
    socket.hello()
    for ending, kept in (("ROLLBACK", []), ("COMMIT", [(1,)])):
        said = [socket.ask(OPEN, execute(sql), {"type": "close_stream"})[1] for sql in ("BEGIN", "INSERT INTO t VALUES(1)", ending)]
        c.check(codes(said) == [None] * 3 and query(node, "SELECT v FROM t") == kept, "%s: %s" % (ending, said))


class SocketStream:
    """A stream on a WebSocket of its own, with the interface of Stream."""

    def __init__(self, url):
        self.socket = Socket(url.node, path=url.path)
        self.socket.hello()
        self.socket.ask(OPEN)

    def send(self, *requests):
        return self.socket.ask(*({"type": "close_stream"} if r is CLOSE else r for r in requests))


def http_stream(url):
    stream = Stream(url.node)
    stream.path = url.path + "v3/pipeline"
    return stream


def codes(answers):
    return [a.get("code") for a in answers]


def streams_own_their_transactions(c):
    """Other requests never run in the transaction of an open stream: reads run outside of it, and writes wait."""
    node = c.node("a", "-http-self-url", "http://localhost:1")
    node.wait_ready()
    write(node, "CREATE TABLE t(v)")
    url = Url(node)
    url.run("CREATE TEMP TABLE k AS SELECT 1 AS v")
    for opened in (http_stream, SocketStream):
        for ending, kept in (([execute("ROLLBACK")], []), ([CLOSE], []), ([execute("COMMIT"), CLOSE], [("own",)])):
            write(node, "DELETE FROM t")
            owner, what = opened(url), "%s, %s" % (opened.__name__, ending)
            owner.send(execute("BEGIN IMMEDIATE"))
            c.check(codes(owner.send(execute("INSERT INTO t SELECT 'own' FROM k"))) == [None], what)
            count = "SELECT count(*) FROM t, k"
            reads = [url.run(count)[0][0][0], *(int(other(url).send(execute(count), CLOSE)[0]["result"]["rows"][0][0]["value"]) for other in (http_stream, SocketStream))]
            c.check(reads == [0, 0, 0], "%s: reads of others: %s" % (what, reads))
            for sql in ("INSERT INTO t VALUES('refused')", "SELECT 1; COMMIT", "ROLLBACK"):
                answer = url.ask("db/request?timeout=50ms", sql)
                c.check(answer.status == 503 and b"another stream" in answer.body, "%s: %s: %d %r" % (what, sql, answer.status, answer.body))
            waiting = Socket(node, path=url.path)
            waiting.hello()
            waiting.ask(OPEN)
            waiting.tell({"type": "request", "request_id": 99, "request": {"stream_id": 1, **execute("INSERT INTO t VALUES('other')")}})
            waiting.ask({**OPEN, "stream_id": 2})  # the INSERT has arrived by now
            c.check(codes(owner.send(*ending)) == [None] * len(ending) and "response" in waiting.told(), what)
            c.check(query(node, "SELECT v FROM t") == [*kept, ("other",)], "%s: %s" % (what, query(node, "SELECT v FROM t")))
    c.check(json.loads(http_stream(url).answer(execute("SAVEPOINT a")).body)["base_url"] is None, "base_url leads out of the session")

    url = Url(node)
    url.run("BEGIN", "DELETE FROM t")
    for opened in (http_stream, SocketStream):
        guest = opened(url)
        guest.send(execute("SELECT 1"), execute("SELECT 2"))
        guest.send(CLOSE)
    c.check(url.run("COMMIT") == [None] and query(node, "SELECT v FROM t") == [], "closing a stream rolled back a shared transaction")

    def transfer(i):
        stream = (http_stream, SocketStream)[i % 2](url)
        for step in range(5):
            said = [stream.send(execute(sql))[0] for sql in ("BEGIN IMMEDIATE", "INSERT INTO t VALUES(%d)" % (step % 2), ("ROLLBACK", "COMMIT")[step % 2])]
            c.check(codes(said + url.stream(execute("INSERT INTO t VALUES(1)"))) == [None] * 4, "client %d: %s" % (i, said))

    c.at_once([(transfer, i) for i in range(4)])
    c.check(query(node, "SELECT count(*), sum(v) FROM t") == [(28, 28)], "concurrent clients: %s" % query(node, "SELECT count(*), sum(v) FROM t"))


def owners_that_go_away(c):
    """The others continue, and the owner's later statements never run outside of its transaction."""
    node = c.node("a", "-transaction-idle-timeout", "1s")
    node.wait_ready()
    write(node, "CREATE TABLE t(v)")
    url = Url(node)
    begin, late = (execute("BEGIN"), execute("INSERT INTO t VALUES('lost')")), execute("INSERT INTO t VALUES('late')")
    for opened in (http_stream, SocketStream):
        owner = opened(url)
        owner.send(*begin)
        c.check(url.run("INSERT INTO t VALUES('other')") == [None], "after the idle timeout")
        said = owner.send(late, execute("COMMIT"))
        c.check(codes(said) == ["SQLITE_ABORT"] * 2 and codes(owner.send(execute("SELECT 1"))) == [None], "%s: %s" % (opened.__name__, said))
    owner = http_stream(url)
    owner.send(*begin)
    baton = owner.baton
    owner.send(execute("SELECT 1"))
    owner.baton = baton
    c.check(codes(owner.send(late, execute("ROLLBACK"))) == ["SQLITE_ABORT", None], "after a lost response")
    owner = SocketStream(url)
    owner.send(*begin)
    owner.socket.socket.shutdown(2)
    url.run("INSERT INTO t VALUES('other')")
    c.check(query(node, "SELECT v FROM t") == [("other",)] * 3, "the rows: %s" % query(node, "SELECT v FROM t"))


@proxy_form.direct_only(proxy_form.CHOOSES_NODE)
def across_a_failover(c):
    """The leader dies while a stream owns a transaction that uses a temporary full-text table."""
    nodes = c.started(3, PATIENT)
    leader = led(nodes)
    others = [node for node in nodes if node is not leader]
    write(leader, "CREATE TABLE t(v)")
    url = Url(others[0])
    url.run("CREATE VIRTUAL TABLE temp.note USING fts5(body)")
    url.run("INSERT INTO note VALUES('ripe plums')")
    owner = http_stream(url)
    owner.send(execute("BEGIN"), execute("SELECT 1"), execute("INSERT INTO note VALUES('dried plums')"))
    leader.kill_tree()
    led(others)
    c.check(url.run("SELECT count(*) FROM note('plums')") == [[[1]]], "another client does not see the transaction")
    said = owner.send(execute("INSERT INTO t SELECT count(*) FROM note('plums')"), execute("COMMIT"), CLOSE)
    c.check(codes(said) == [None] * 3 and url.run("INSERT INTO t SELECT count(*) FROM note('plums')") == [None], "the commit: %s" % said)
    c.check([query(node, "SELECT v FROM t") for node in others] == [[(2,), (2,)]] * 2, "the rows on both nodes")


def refusals(c):
    """What can't belong to a session says so, and nothing is done."""
    node = ready(c)
    write(node, "CREATE TABLE t(v)")
    url = Url(node)
    insert = "INSERT INTO t VALUES(1)"
    for path, statement, status in (("db/execute?queue", insert, 400), ("db/query?fmt=csv", "SELECT 1", 400), ("db/tx", insert, 404), ("nowhere", insert, 404)):
        answer = url.ask(path, statement)
        c.check(answer.status == status, "%s: %d %r" % (path, answer.status, answer.body))
    c.check(node.client().request("POST", "/db/execute?session&queue", json.dumps([insert])).status == 400, "a queued write of a session")
    c.check("error" in json.loads(url.ask("db/query", insert).body)["results"][0], "a write by /db/query")
    key = {"Idempotency-Key": "one"}
    c.check([url.run(insert, headers=key) for _ in range(2)] == [[None], [None]] and query(node, "SELECT count(*) FROM t") == [(1,)], "a key")
    url.run("BEGIN")
    c.check(url.ask("db/request", insert, headers=key).status == 400 and url.ask("db/request?transaction", insert).status == 400, "a key, or another transaction, within one")
    url.run("COMMIT")
    c.check(query(node, "SELECT count(*) FROM t") == [(1,)], "what was refused was done")
    c.check(url.end() == 200 and url.end() == 404, "its end")
    for path in (url.path, "/session/x/", "/session/%s/" % ("0" * 32)):
        answer = node.client().request("POST", path + "db/execute", json.dumps([insert]))
        c.check(answer.status == 404 and b"POST /session" in answer.body, "%s: %d %r" % (path, answer.status, answer.body))
        said = node.client().request("POST", path + "v2/pipeline", json.dumps({"requests": [execute(insert)]}))
        c.check(said.status == 404 and json.loads(said.body)["code"] == "SESSION_EXPIRED", "%s: %d %r" % (path, said.status, said.body))
    c.check(Socket(node, path=url.path).hello()["error"]["code"] == "SESSION_EXPIRED", "a WebSocket to one that has ended")
    many = [node.client().request("POST", "/session").status for _ in range(1001)]
    c.check(many[:999] == [200] * 999 and many[-1] == 503, "their number: %d" % many.count(200))


def turns(c):
    """One request after the other; those who wait have a limit, and a client that leaves makes room."""
    node = ready(c)
    write(node, "CREATE TABLE t(v)")
    url = Url(node)
    consensus = processes(node, "rq-consensus")
    signal_all(consensus, signal.SIGSTOP)
    statuses, waiting = [], []

    def insert(i):
        statuses.append(url.ask("db/execute", "INSERT INTO t SELECT %d + count(*) * 1000 FROM t" % i).status)

    def leave():
        wait_active(node, "INSERT")
        for _ in range(5):
            client = node.client(timeout=0.2)
            try:
                client.request("POST", url.path + "db/execute", '["INSERT INTO t VALUES(-1)"]')
            except HttpTimeout:
                pass
            client.close()
        c.check(url.ask("db/execute?timeout=200ms", "SELECT 1").status == 503, "one that doesn't get its turn in time")
        signal_all(consensus, signal.SIGCONT)

    waiting = [(insert, i) for i in range(20)]
    c.at_once([*waiting, (leave,)])
    rows = [v for v, in query(node, "SELECT v FROM t ORDER BY rowid")]
    c.check(statuses == [200] * 20 and [v // 1000 for v in rows if v >= 0] == sorted(v // 1000 for v in rows if v >= 0), "in order: %s %s" % (statuses, rows))


def owners(c):
    """To others it doesn't exist."""
    with tempfile.NamedTemporaryFile("w", suffix=".json") as users:
        json.dump([{"username": "*", "perms": ["ready"]}, *({"username": name, "password": "p", "perms": ["all"]} for name in ("ida", "otto"))], users)
        users.flush()
        node = c.node("a", "-auth", users.name)
        node.wait_ready()
        ida, otto, token = ({"Authorization": h} for h in ("Basic aWRhOnA=", "Basic b3R0bzpw", "Bearer aWRhOnA="))
        url = Url(node, ida)
        c.check(url.run("SELECT 1") == [[[1]]] and url.run("SELECT 1", headers=token) == [[[1]]], "its owner, by password and token")
        c.check(url.ask("db/query", "SELECT 1", headers=otto).status == 404, "another user")
        c.check(node.client().request("DELETE", url.path, headers=otto).status == 404 and url.run("SELECT 1") == [[[1]]], "its end by another user")
        for name, wanted in (("aWRhOnA=", "hello_ok"), ("b3R0bzpw", "hello_error")):
            c.check(Socket(node, path=url.path).hello(name)["type"] == wanted, "a WebSocket of %s" % name)


@proxy_form.direct_only(proxy_form.CHOOSES_NODE)
def other_nodes(c):
    """Another node, a node that was restarted, and one that is drained, say what to do."""
    cluster = c.started(3, PATIENT)
    a, b = cluster[0], cluster[1]
    write(a, "CREATE TABLE t(v)")
    url = Url(a)
    answer = b.client().request("POST", url.path + "db/query", '["SELECT 1"]')
    c.check(answer.status == 421, "another node: %d %r" % (answer.status, answer.body))
    url.run("BEGIN", "INSERT INTO t VALUES(1)")
    idle = Url(a)
    a.client().request("POST", "/drain")
    answer = wait_for("refusals", 60, lambda: (lambda said: said if said.status == 503 else None)(idle.ask("db/query", "SELECT 1")))
    c.check(b"another" in answer.body and a.client().request("POST", "/session").status == 503, "a drained node: %r" % answer.body)
    c.check(url.run("INSERT INTO t VALUES(2)", "COMMIT") == [None, None], "an open transaction goes on")
    a.stop()
    a.start()
    a.wait_ready()
    answer = url.ask("db/query", "SELECT 1")
    c.check(answer.status == 404 and b"restarted" in answer.body, "a restarted node: %d %r" % (answer.status, answer.body))
    c.check(query(b, "SELECT v FROM t") == [(1,), (2,)], "what was kept")


if __name__ == "__main__":
    sys.exit(cases.main((settings, queries_without_a_body, transactions, a_stream_for_each_statement, streams_own_their_transactions, owners_that_go_away, across_a_failover, refusals, turns, owners, other_nodes), cases.Case, cases.arguments(__doc__).parse_args()))
