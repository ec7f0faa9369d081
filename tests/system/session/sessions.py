#!/usr/bin/env python3
"""How a program's connection ends its transactions, and goes on: after clashes, restarts, idle time, lost answers and
commits that nobody can tell the outcome of. What would hold for a connection, but can't hold here, is an error at once."""

import json
import os
import signal
import subprocess
import sys
from concurrent.futures import ThreadPoolExecutor

sys.path.insert(0, os.path.join(os.path.dirname(os.path.abspath(__file__)), ".."))
import cases
import proxy_form
from cluster_nodes import PATIENT, execute as write, processes, query, signal_all, wait_for
from session.hrana import Stream, batch, execute, ready, value
from session.hrana_socket import OPEN, Socket
from session.waits import kill_service, wait_active

CLOSE, FREE = {"type": "close"}, {"type": "get_autocommit"}


def codes(answers):
    return [a.get("code") for a in answers]


def restart(node):
    node.stop()
    node.start()
    node.wait_ready()


def lost_code():
    return proxy_form.either("SQLITE_ABORT", "SQLITE_BUSY")


def lost_transactions(c):
    """Whatever has ended one: an error for each statement until its ROLLBACK, and then the same stream works."""
    node = c.node("a", "-transaction-idle-timeout", "3s")
    node.wait_ready()
    write(node, "CREATE TABLE t(v)")

    def idle():
        wait_for("its end", 30, lambda: json.loads(node.client().request("GET", "/status?key=store.queues").body)["transactions_open"] == 0)

    for why, lose in (("restart", lambda: restart(node)), ("idle time", idle)):
        s, lost = Stream(node), lost_code() if why == "restart" else "SQLITE_ABORT"
        s.send(execute("PRAGMA recursive_triggers=ON"), execute("BEGIN"), execute("INSERT INTO t VALUES('lost')"))
        lose()
        s.client = node.client()
        said = s.send(execute("INSERT INTO t VALUES('lost, too')"), execute("SELECT 1"), FREE)
        c.check(codes(said) == [lost, lost, None] and not said[2]["is_autocommit"], "%s: %s" % (why, said))
        said = s.send(execute("ROLLBACK"), FREE, execute("INSERT INTO t VALUES(?)", why), execute("PRAGMA recursive_triggers"))
        c.check(codes(said) == [None] * 4 and said[1]["is_autocommit"] and said[3]["result"]["rows"] == [[value(1)]], "%s: behind its ROLLBACK: %s" % (why, said))
        s.send(execute("BEGIN"), execute("INSERT INTO t VALUES('lost')"))
        lose()
        s.client = node.client()
        said = s.send(execute("COMMIT"), FREE, execute("ROLLBACK"))
        c.check(codes(said) == [lost, None, None] and said[1]["is_autocommit"], "%s: its COMMIT: %s" % (why, said))
    c.check(query(node, "SELECT v FROM t") == [("restart",), ("idle time",)], "what is there: %s" % query(node, "SELECT v FROM t"))


def lost_answers(c):
    """The client has an older baton only, and doesn't know what its last request did: the end of the transaction tells."""
    node = ready(c)
    write(node, "CREATE TABLE t(v)")

    def lose(s, *requests):
        baton = s.baton
        s.send(*requests)
        s.baton = baton

    for sql, kept in (("ROLLBACK", [None, "SQLITE_ERROR"]), ("COMMIT", [None, None])):
        s = Stream(node)
        s.send(execute("BEGIN"), execute("INSERT INTO t VALUES(1)"))
        lose(s, execute("INSERT INTO t VALUES(2)"))
        said = s.send(execute("SELECT 1"), execute(sql), FREE)
        c.check(codes(said) == [lost_code(), None if sql == "ROLLBACK" else lost_code(), None] and said[2]["is_autocommit"], "%s behind an INSERT: %s" % (sql, said))
        s.send(execute("BEGIN"), execute("INSERT INTO t VALUES(3)"))
        lose(s, execute("COMMIT"))
        said = s.send(FREE, execute(sql), FREE)
        c.check(codes(said)[:2] == kept and said[2]["is_autocommit"], "%s behind a COMMIT: %s" % (sql, said))
        c.check(sql == "COMMIT" or "was committed" in said[1]["message"], "it doesn't say what became of it: %s" % said)
    c.check(query(node, "SELECT v FROM t") == [(3,), (3,)], "what is there: %s" % query(node, "SELECT v FROM t"))


class Requests:
    """/db/request?session."""

    def __init__(self, node):
        self.node, self.text = node, ""

    def send(self, *statements, more=""):
        """The status, or the errors."""
        answer = self.node.client().request("POST", "/db/request?session=" + self.text + more, json.dumps(statements))
        if answer.status != 200:
            return answer.status
        document = json.loads(answer.body)
        self.text = document["session"]
        return [r["error"] for r in document["results"] if "error" in r]


def refusals(c):
    """A request that is refused as a whole ends no transaction, and a node that is drained lets one end."""
    node = ready(c)
    write(node, "CREATE TABLE t(v)")
    s = Requests(node)
    s.send("BEGIN", "INSERT INTO t VALUES(1)")
    c.check(s.send("INSERT INTO t VALUES(2)", more="&transaction") == 400 and s.send("INSERT INTO t VALUES(3)") == [], "it goes on behind a 400")
    node.client().request("POST", "/drain")
    wait_for("refusals", 60, lambda: Requests(node).send("SELECT 1") == 503)
    c.check(s.send("INSERT INTO t VALUES(4)") == [] and s.send("COMMIT") == [] and s.send("SELECT 1") == 503, "it ends at a drained node")
    node.client().request("DELETE", "/drain")
    c.check(query(node, "SELECT v FROM t") == [(1,), (3,), (4,)], "what is there: %s" % query(node, "SELECT v FROM t"))


def by_name(c):
    """Where /db/tx differs from a session, as it was released (docs/internals/sessions.md#protocols)."""
    node = ready(c)
    write(node, "CREATE TABLE t(v UNIQUE)")

    def step(method, path, *statements):
        answer = node.client().request(method, "/db/tx" + path, json.dumps(statements) if statements else None)
        return answer.status, answer.body.decode()

    def begin():
        return "/" + json.loads(step("POST", "", "SELECT 1")[1])["transaction"], Requests(node)

    name, s = begin()
    step("POST", name, "INSERT INTO t VALUES(1)")
    s.send("BEGIN", "SELECT 1", "INSERT INTO t VALUES(2)")
    kill_service(node, "rq-gateway")
    node.wait_ready()
    c.check(step("POST", name + "/commit")[0] == 200 and proxy_form.either("nothing", "none of it") in s.send("COMMIT")[0], "only the name outlives the gateway")
    c.check(step("POST", name + "/commit")[0] == 200 and "no transaction" in s.send("COMMIT")[0], "a second commit")
    status, text = step("DELETE", name)
    c.check(status == 404 and "rolled back" not in text, "a rollback behind the commit isn't done: %d %s" % (status, text))
    name, s = begin()
    status, text = step("POST", name, "INSERT INTO t VALUES(3)", "COMMIT")
    c.check(status == 200 and '"error"' in text and '"ended"' not in text, "COMMIT as a statement: %d %s" % (status, text))
    status, text = step("POST", name, "INSERT OR ROLLBACK INTO t VALUES(1)", "INSERT INTO t VALUES(4)")
    c.check('"ended":true' in text and step("POST", name, "INSERT INTO t VALUES(5)")[0] == 404, "nothing runs behind OR ROLLBACK: %s" % text)
    c.check(len(s.send("BEGIN", "INSERT OR ROLLBACK INTO t VALUES(1)", "INSERT INTO t VALUES(6)", more="&transaction=false")) == 1, "in a session it does, as in SQLite")
    c.check(query(node, "SELECT v FROM t") == [(1,), (6,)], "what is there: %s" % query(node, "SELECT v FROM t"))


@proxy_form.direct_only(proxy_form.RETRIES)
def unknown_commits(c):
    """Nobody answers in time. Whether it happened is told by the next COMMIT or ROLLBACK."""
    node = ready(c)
    write(node, "CREATE TABLE t(v)")
    for i, (sql, dies) in enumerate((("ROLLBACK", False), ("COMMIT", False), ("ROLLBACK", True), ("COMMIT", True))):
        s = Stream(node)
        s.send(execute("BEGIN"), execute("INSERT INTO t VALUES(?)", i))
        s.path += "?timeout=1s"
        consensus = processes(node, "rq-consensus")
        signal_all(consensus, signal.SIGSTOP)
        said = s.send(execute("COMMIT"), execute("SELECT 1"), FREE)
        signal_all(consensus, signal.SIGKILL if dies else signal.SIGCONT)
        c.check(codes(said) == ["OUTCOME_UNKNOWN", "SQLITE_ABORT", None] and not said[2]["is_autocommit"], "%s, %s: %s" % (sql, dies, said))

        def ends(stream=s, end=sql):
            answer = stream.send(execute(end))[0]
            return None if answer.get("code") in ("SQLITE_BUSY", "OUTCOME_UNKNOWN") else answer
        node.wait_ready()
        answer = wait_for("an end that tells", 30, ends)
        kept = query(node, "SELECT v FROM t WHERE v = %d" % i) == [(i,)]
        c.check(("code" in answer) == (kept == (sql == "ROLLBACK")), "%s, dies: %s, kept: %s: %s" % (sql, dies, kept, answer))
        c.check(kept or dies, "it wasn't kept")
        c.check(s.send(FREE)[0]["is_autocommit"], "it stays open")
    s = Stream(node)
    s.send(execute("BEGIN"), execute("INSERT INTO t VALUES(9)"))
    s.path += "?timeout=1s"
    consensus = processes(node, "rq-consensus")
    signal_all(consensus, signal.SIGSTOP)
    said = s.send(execute("COMMIT"))
    signal_all(consensus, signal.SIGCONT)
    s.path = Stream(node).path
    c.check(codes(said + s.send(execute("BEGIN"), execute("SELECT 1"), execute("ROLLBACK"))) == ["OUTCOME_UNKNOWN", None, None, None], "a client that doesn't ask begins the next one")


@proxy_form.direct_only(proxy_form.RETRIES)
def unknown_writes(c):
    """Nobody knows whether a write outside of a transaction was done. An old last_insert_rowid() would be a wrong reference."""
    node = ready(c)
    write(node, "CREATE TABLE t(id INTEGER PRIMARY KEY)")
    s = Stream(node)
    s.send(execute("INSERT INTO t VALUES(1)"))
    path, consensus = s.path, processes(node, "rq-consensus")
    s.path += "?timeout=1s"
    signal_all(consensus, signal.SIGSTOP)
    said = s.send(execute("INSERT INTO t VALUES(2)"))
    signal_all(consensus, signal.SIGCONT)
    s.path = path
    said += s.send(execute("SELECT changes()"), execute("INSERT INTO t VALUES(last_insert_rowid() + 10)"), execute("INSERT INTO t VALUES(3)"))
    c.check(codes(said) == ["OUTCOME_UNKNOWN", "SQLITE_ERROR", "SQLITE_ERROR", None] and "not known" in said[1]["message"], "its numbers: %s" % said)
    c.check(s.rows("SELECT last_insert_rowid(), changes()") == [["3", "1"]], "behind the next write")


@proxy_form.direct_only(proxy_form.CHOOSES_NODE)
def no_commit_after_an_unknown_outcome(c):
    """The statement fills the socket of a paused store, so the gateway can't hand over the rollback."""
    node = ready(c)
    write(node, "CREATE TABLE t(v)")

    def step(path, *statements):
        answer = node.client().request("POST", "/db/tx" + path, json.dumps(statements) if statements else None)
        return answer.status, answer.get("X-Rq-Error"), answer.body

    name = "/" + json.loads(step("", "INSERT INTO t VALUES(1)")[2])["transaction"]
    signal_all(store := processes(node, "rq-store"), signal.SIGSTOP)
    try:
        lost = step(name + "?timeout=300ms", ["INSERT INTO t VALUES(?)", "x" * 8_000_000])
        early = step(name + "/commit?timeout=2s")
    finally:
        signal_all(store, signal.SIGCONT)
    c.check((lost[1], early[0]) == ("OUTCOME_UNKNOWN", 503), "the commit is held back: %s %s" % (lost, early))
    wait_for("the refusal of the commit", 60, lambda: step(name + "/commit")[1] == "NOT_COMMITTED")
    c.check(query(node, "SELECT count(*) FROM t") == [(0,)], "nothing was committed")


@proxy_form.direct_only("the proxy holds a request until its node is ready")
def new_gateway(c):
    """One that doesn't know the cluster yet takes requests, and what they begin is a session all the same."""
    node = ready(c)
    write(node, "CREATE TABLE t(id INTEGER PRIMARY KEY)", "INSERT INTO t VALUES(5)")
    consensus = processes(node, "rq-consensus")
    signal_all(consensus, signal.SIGSTOP)
    kill_service(node, "rq-gateway")
    s = Stream(node)
    wait_for("the new gateway", 60, lambda: node.client().request("GET", "/readyz?noleader"))
    with ThreadPoolExecutor(1) as pool:
        sent = pool.submit(s.answer, execute("INSERT INTO t DEFAULT VALUES"))
        wait_active(node, "INSERT")
        signal_all(consensus, signal.SIGCONT)
        answer = sent.result()
    s.baton = json.loads(answer.body)["baton"]
    c.check(s.rows("SELECT last_insert_rowid(), max(id) FROM t") == [["6", "6"]], "its last row is forgotten: %r" % answer.body)


@proxy_form.direct_only(proxy_form.CHOOSES_NODE)
def at_another_node(c):
    """A load balancer may send its requests anywhere."""
    cluster = c.started(3, PATIENT)
    a, b = cluster[0], cluster[1]
    write(a, "CREATE TABLE t(v)")
    s = Stream(a)
    s.send(execute("BEGIN"), execute("INSERT INTO t VALUES(1)"))
    baton = s.baton
    s.send(execute("COMMIT"))
    s.client, s.baton = b.client(), baton
    said = s.send(execute("SELECT 1"), execute("ROLLBACK"))
    c.check(codes(said) == ["SQLITE_ABORT", "SQLITE_ERROR"] and "was committed" in said[1]["message"], "a committed one: %s" % said)
    s = Stream(a)
    s.send(execute("BEGIN"), execute("INSERT INTO t VALUES(2)"))
    baton, s.client = s.baton, b.client()
    c.check(codes(s.send(execute("ROLLBACK"), FREE)) == [None, None], "an open one")
    s.client, s.baton = a.client(), baton
    said = s.send(execute("COMMIT"), FREE)
    c.check(said[0].get("code") == "SQLITE_ABORT" and said[1]["is_autocommit"], "it was rolled back elsewhere, and is committed here: %s" % said)
    c.check(query(a, "SELECT v FROM t") == [(1,)], "what is there: %s" % query(a, "SELECT v FROM t"))


@proxy_form.direct_only(proxy_form.CHOOSES_NODE)
def commits_with_a_key(c):
    """Who knows the transaction, but not the Idempotency-Key of its COMMIT, learns what became of it, too, at any node."""
    cluster = c.started(3, PATIENT)
    a, b = cluster[0], cluster[1]
    write(a, "CREATE TABLE t(v)")
    for i, (node, sql) in enumerate(((a, "ROLLBACK"), (b, "ROLLBACK"), (a, "COMMIT"), (b, "COMMIT"))):
        s = Stream(a)
        s.send(execute("BEGIN"), execute("INSERT INTO t VALUES(?)", i))
        baton, s.headers = s.baton, {"Idempotency-Key": "order %d" % i}
        s.send(execute("COMMIT"))
        s.client, s.baton, s.headers = node.client(), baton, None
        said = s.send(execute(sql), FREE)
        c.check(said[1]["is_autocommit"] and ("was committed" in said[0].get("message", "")) == (sql == "ROLLBACK"), "%d, %s: %s" % (i, sql, said))
    s = Stream(a)
    s.send(execute("BEGIN"), execute("INSERT INTO t VALUES(9)"))
    baton, s.client = s.baton, b.client()
    s.send(execute("ROLLBACK"))
    s.client, s.baton, s.headers = a.client(), baton, {"Idempotency-Key": "order 9"}
    c.check("message" in s.send(execute("COMMIT"))[0], "it was rolled back elsewhere, and is committed under a key")
    c.check(query(a, "SELECT v FROM t ORDER BY v") == [(i,) for i in range(4)], "what is there: %s" % query(a, "SELECT v FROM t"))


def sequences_with_a_key(c):
    """Each part of a text that ends a transaction is a write of its own."""
    node = ready(c)
    write(node, "CREATE TABLE t(v)")
    for i, (before, within, end) in enumerate((([], [execute("BEGIN")], "COMMIT"), ([execute("BEGIN")], [], "COMMIT"), ([], [execute("SAVEPOINT a")], "RELEASE a"),
                                               ([execute("SAVEPOINT a")], [], "RELEASE a"))):
        s = Stream(node)
        s.send(*before)
        s.headers = {"Idempotency-Key": "sequence %d" % i}
        text = {"type": "sequence", "sql": "INSERT INTO t VALUES(1); %s; INSERT INTO t VALUES(2); BEGIN; INSERT INTO t VALUES(3)" % end}
        first, again = ([r.get("error", {}).get("code") for r in json.loads(s.answer(*within, text, execute("COMMIT")).body)["results"]] for _ in range(2))
        c.check(not any(first) and (again[0] == "OUTCOME_UNKNOWN" if i == 3 else again == first), "case %d: %s, then %s" % (i, first, again))
        c.check(query(node, "SELECT v FROM t") == [(1,), (2,), (3,)], "case %d: %s" % (i, query(node, "SELECT v FROM t")))
        write(node, "DELETE FROM t")


@proxy_form.direct_only(proxy_form.CHOOSES_NODE)
def another_leader(c):
    """What a session remembers outlives the leader, and so does a transaction that is open at another node."""
    cluster = c.started(3, PATIENT)
    leader = cluster.leader()
    node = next(n for n in cluster if n is not leader)
    write(node, "CREATE TABLE t(id INTEGER PRIMARY KEY, v)", "CREATE TABLE u(v)")
    s, other = Stream(node), Stream(node)
    s.send(execute("INSERT INTO t VALUES(7, 'a')"))
    other.send(execute("BEGIN"), execute("SELECT count(*) FROM u"), execute("INSERT INTO u VALUES(1)"))
    leader.kill_tree()

    def done(stream, sql):
        """A write waits for a leader, or is refused and may be sent again."""
        return wait_for(sql, 60, lambda: (lambda said: said if said.get("code") != "SQLITE_BUSY" else None)(stream.send(execute(sql))[0]))
    c.check("result" in done(s, "INSERT INTO t(v) VALUES(last_insert_rowid())"), "the next statement")
    c.check("result" in done(other, "COMMIT"), "the transaction")
    c.check(query(node, "SELECT id, v FROM t") == [(7, "a"), (8, 7)] and query(node, "SELECT v FROM u") == [(1,)], "what is there: %s" % query(node, "SELECT id, v FROM t"))


def recovered(c):
    """Behind a forced recovery the last write may be lost, and its id be somebody else's."""
    cluster = c.started(3, PATIENT)
    node = cluster[0]
    write(node, "CREATE TABLE t(id INTEGER PRIMARY KEY, v)")
    s = Stream(node)
    s.send(execute("PRAGMA recursive_triggers=ON"), execute("INSERT INTO t(v) VALUES(1)"))
    for n in cluster:
        n.kill_tree()
    subprocess.run([node.binary, "recover", "--yes", node.data_dir], stdout=subprocess.DEVNULL, check=True, timeout=60)
    node.start()
    node.wait_ready(60.0)
    s.client = node.client()
    said = s.send(execute("SELECT last_insert_rowid()"), execute("INSERT INTO t(v) VALUES(last_insert_rowid())"), execute("SELECT count(*) FROM t"),
                  execute("INSERT INTO t(v) VALUES(2)"), execute("INSERT INTO t(v) VALUES(last_insert_rowid())"), execute("SELECT v FROM t ORDER BY id DESC LIMIT 1"), execute("PRAGMA recursive_triggers"))
    c.check(["message" in a for a in said[:5]] == [True, True, False, False, False], "the id of a row that may be lost is used: %s" % said)
    c.check(said[5]["result"]["rows"] == [[value(2)]] and said[6]["result"]["rows"] == [[value(1)]], "it goes on: %s" % said[5:])


def what_nothing_heeds(c):
    """A stream for each statement, as many programs have: a setting or a BEGIN would be forgotten in silence."""
    node = c.node("a", "-fk")
    node.wait_ready()
    write(node, "CREATE TABLE t(id INTEGER PRIMARY KEY)", "CREATE TABLE u(t REFERENCES t ON DELETE CASCADE)", "INSERT INTO t VALUES(1)", "INSERT INTO u VALUES(1)")
    off, on = execute("PRAGMA foreign_keys=OFF"), execute("PRAGMA foreign_keys=ON")
    other, back = execute("PRAGMA legacy_alter_table=ON"), execute("PRAGMA legacy_alter_table=OFF")
    sequence, steps = {"type": "sequence", "sql": "PRAGMA foreign_keys=OFF"}, batch(("PRAGMA foreign_keys=OFF", None))

    left_open = {"type": "sequence", "sql": "BEGIN; INSERT INTO t VALUES(9)"}

    def refused(*requests):
        return [i for i, a in enumerate(Stream(node).send(*requests)) if "message" in a]

    for requests, wanted in (((off, CLOSE), [0]), ((off, FREE, CLOSE), [0]), ((sequence, CLOSE), [0]), ((off, other, CLOSE), [0, 1]), ((other, CLOSE), [0]),
                             ((on, CLOSE), []), ((back, CLOSE), []), ((off,), []), ((off, execute("SELECT 1"), CLOSE), []), ((off, execute("SELECT 1"), on, CLOSE), []),
                             ((execute("BEGIN"), CLOSE), [0]), ((execute("SAVEPOINT a"), FREE, CLOSE), [0]), ((execute("BEGIN"),), []),
                             ((left_open, CLOSE), [0]), ((left_open, execute("SELECT 1"), CLOSE), []), ((execute("BEGIN"), execute("SELECT 1"), CLOSE), []), ((execute("BEGIN"), execute("ROLLBACK"), CLOSE), [])):
        found = refused(*requests)
        c.check(found == wanted, "%s: refused are %s" % ([r.get("stmt", r) for r in requests], found))
    errors = Stream(node).send(steps, CLOSE)[0]["result"]["step_errors"]
    c.check(errors[0] and "foreign_keys" in errors[0]["message"], "a batch: %s" % errors)
    alone = node.client().request("POST", "/v1/execute", json.dumps(off))
    c.check(alone.status == 400 and "foreign_keys=OFF" in json.loads(alone.body)["message"], "version 1: %d %r" % (alone.status, alone.body))

    s = Socket(node)
    s.hello()

    def each(*requests):
        return [s.ask(OPEN, request, {"type": "close_stream"})[1] for request in requests]

    said = each(off, execute("SELECT 1"), execute("DROP TABLE t"), execute("INSERT INTO t VALUES(2)"))
    c.check(["message" in a for a in said] == [False, False, True, False] and "foreign_keys=OFF" in said[2]["message"], "a WebSocket: %s" % said)
    said = each(on, execute("INSERT INTO t VALUES(3)"))
    c.check(not any("message" in a for a in said), "a WebSocket, and ON: %s" % said)
    said = each(left_open, execute("SELECT 1"), execute("INSERT INTO t VALUES(5)"), execute("INSERT INTO t VALUES(6)"))
    c.check(["message" in a for a in said] == [False, False, True, False] and "nothing of it" in said[2]["message"], "a transaction that a text left open: %s" % said)
    said = s.ask(OPEN, off, execute("DELETE FROM t WHERE id = 1"), {"type": "close_stream"}) + each(execute("INSERT INTO t VALUES(4)"))
    c.check(not any("message" in a for a in said) and query(node, "SELECT t FROM u") == [(1,)], "one that is heeded: %s" % said)


def lost_words_in_a_rollback(c):
    """Only a whole ROLLBACK ends the transaction. Otherwise its writes would vanish, and the later ones commit by themselves."""
    node = c.node("a")
    node.wait_ready()
    write(node, "CREATE TABLE t(v)")
    for text, code in (("ROLLBACK TRANSACTION mine TO a", None), ("ROLLBACK a", "SQLITE_ERROR"), ("ROLLBACK SAVEPOINT a", "SQLITE_ERROR")):
        said = Stream(node).send(execute("BEGIN"), execute("INSERT INTO t VALUES(?)", text), execute("SAVEPOINT a"), execute(text), execute("COMMIT"))
        c.check(codes(said) == [None, None, None, code, None], "%s: %s" % (text, said))
    c.check(query(node, "SELECT count(*) FROM t") == [(3,)], "all three transactions have committed")


def a_missing_semicolon(c):
    """The gateway runs BEGIN, COMMIT and savepoints itself. It must not drop a statement that follows without a semicolon."""
    node = c.node("a")
    node.wait_ready()
    write(node, "CREATE TABLE t(v)")
    for before, text in (("SELECT 1", "BEGIN"), ("SELECT 1", "SAVEPOINT a"), ("BEGIN", "COMMIT"), ("SAVEPOINT a", "RELEASE a"), ("SAVEPOINT a", "ROLLBACK TO a")):
        said = Stream(node).send(execute(before), execute(text + "\nINSERT INTO t VALUES(1)"), execute("INSERT INTO t VALUES(?)", text), execute("COMMIT"))
        c.check(codes(said)[:3] == [None, "SQLITE_ERROR", None] and (codes(said)[3] is None) == (before != "SELECT 1"), "%s: %s" % (text, said))
    c.check(query(node, "SELECT count(*) FROM t") == [(5,)], "the errors have neither begun nor ended a transaction")
    said = Stream(node).send(execute("PRAGMA foreign_keys=ON\nBEGIN"), execute("PRAGMA foreign_keys=OFF\nBEGIN"))
    c.check(str(said).count("syntax error") == 2, "a pragma without its semicolon: %s" % said)
    said = Stream(node).send(*(execute("\ufeff" + sql) for sql in ("BEGIN", "SAVEPOINT a", "INSERT INTO t VALUES(1)", "RELEASE a", "ROLLBACK")))
    c.check(codes(said) == [None] * 5 and query(node, "SELECT count(*) FROM t") == [(5,)], "a byte order mark is a blank: %s" % said)


if __name__ == "__main__":
    sys.exit(cases.main((lost_transactions, lost_answers, refusals, by_name, unknown_commits, unknown_writes, no_commit_after_an_unknown_outcome, new_gateway, at_another_node, commits_with_a_key, sequences_with_a_key, another_leader, recovered, what_nothing_heeds, lost_words_in_a_rollback, a_missing_semicolon), cases.Case, cases.arguments(__doc__).parse_args()))
