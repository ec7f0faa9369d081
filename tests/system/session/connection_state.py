#!/usr/bin/env python3
"""What a connection keeps from one request to the next, and what a commit checks."""

import os
import sys

sys.path.insert(0, os.path.join(os.path.dirname(os.path.abspath(__file__)), ".."))
import cases
from access.harness import Caller
from cluster_nodes import led, wait_for
from proxying.hrana_case import Case, node_in_use
from session.hrana import batch, execute, ready
from session.hrana_socket import OPEN, Socket
from session.safeguards import CLOSE, OFF, ON, error_of, session_path, stream

KEYS, DEFER = "PRAGMA foreign_keys", "PRAGMA defer_foreign_keys"
ORPHAN = "INSERT INTO posts VALUES(3, 2)"
FAILING_SCRIPT = "BEGIN; INSERT INTO users VALUES(2, 'bob'); INSERT INTO users VALUES(3, 'ann'); COMMIT"


def blog(admin, name="blog"):
    """Creates the database, or resets it."""
    wait_for("the database", 60, lambda: admin.request("PUT", "/databases/" + name).status in (200, 201, 409))
    who = admin.within(name)
    who.sql(*(f"DROP TABLE IF EXISTS {table}" for table in ("posts", "users", "log", "added")), "PRAGMA user_version = 0",
            "CREATE TABLE users(id INTEGER PRIMARY KEY, name TEXT UNIQUE)", "CREATE TABLE log(x)",
            "CREATE TABLE posts(id INTEGER PRIMARY KEY, author REFERENCES users ON DELETE CASCADE)",
            "INSERT INTO users VALUES(1, 'ann')", "INSERT INTO posts VALUES(1, 1), (2, 1)", "INSERT INTO log VALUES(1)")
    return who


def count(who, table):
    return who.rows("SELECT count(*) FROM " + table)[0][0]


def hrana(send):
    """A connection: a function that runs one text, and returns "error", the first value of its result, or None."""
    def run(sql):
        result = send({"type": "sequence", "sql": sql} if ";" in sql else execute(sql))[0]
        rows = result.get("result", {}).get("rows")
        return "error" if error_of(result) else rows[0][0].get("value") if rows else None
    return run


def on_socket(who):
    socket = Socket(who.node, path=who.base + "/")
    socket.hello()
    socket.ask(OPEN)
    return hrana(socket.ask)


def with_token(who):
    token = ""

    def run(sql):
        nonlocal token
        response = who.json("POST", "/db/request?session=" + token, [sql])
        token, result = response["session"], response["results"][0]
        return "error" if "error" in result else str(result["values"][0][0]) if result.get("values") and ";" not in sql else None
    return run


HRANA = {"HTTP": lambda who: hrana(stream(who).send), "WebSocket": on_socket,
         "session URL": lambda who: hrana(stream(Caller(who.node, base=session_path(who))).send)}
CONNECTIONS = {**HRANA, "?session": with_token}


def check_sessions(c, sessions, connections=CONNECTIONS):
    """sessions: each is a list of texts, or of (text, result) where the result is not None."""
    admin = Caller(ready(c))
    for route, connect in connections.items():
        for session in sessions:
            run = connect(blog(admin))
            steps = [step if isinstance(step, tuple) else (step, None) for step in session]
            got = [(sql, run(sql)) for sql, _ in steps]
            c.check(got == steps, f"{route}: {got}")


def state_that_follows_a_read(c):
    check_sessions(c, [
        ["SELECT 1; " + OFF, "DROP TABLE users", ("SELECT count(*) FROM posts", "2")],
        ["WITH new(name) AS (VALUES('bob')) INSERT INTO users(name) SELECT name FROM new", ("SELECT last_insert_rowid() || changes()", "21")],
        ["SELECT 1; CREATE TEMP TABLE log(x); SELECT 2", "DELETE FROM log", ("SELECT count(*) FROM main.log", "1")],
        ["PRAGMA temp_store=MEMORY; CREATE TEMP TABLE saved AS SELECT * FROM posts; DELETE FROM posts", ("SELECT count(*) FROM saved", "2")],
        ["PRAGMA recursive_triggers=ON; CREATE TABLE added(x)", ("PRAGMA recursive_triggers", "1")],
        ["PRAGMA foreign_keys=-1", (KEYS, "0"), "PRAGMA foreign_keys=0x1", (KEYS, "1"), ("PRAGMA foreign_keys=NULL", "error"), (KEYS, "1")],
    ])


def foreign_keys_and_transactions(c):
    check_sessions(c, [
        [OFF, "BEGIN", ON, "DROP TABLE users", "COMMIT", ("SELECT count(*) FROM posts", "2"), (KEYS, "0")],
        [OFF, "SAVEPOINT a", ON, (KEYS, "0"), "RELEASE a", ON, (KEYS, "1")],
        ["BEGIN", OFF, ORPHAN, ON, (KEYS, "1"), OFF, "COMMIT", (KEYS, "0")],
        ["BEGIN", OFF, "COMMIT", (KEYS, "0")],
        ["BEGIN", OFF, "ROLLBACK", (ORPHAN, "error")],
        ["BEGIN", OFF, ("INSERT OR ROLLBACK INTO users VALUES(1, 'x')", "error"), (ORPHAN, "error")],
        ["BEGIN", "SAVEPOINT a", OFF, "ROLLBACK TO a", (ORPHAN, "error"), "COMMIT"],
        [f"BEGIN; {OFF}; ROLLBACK", (ORPHAN, "error")],
        [DEFER + "=ON", ("SELECT 1", "1"), (DEFER, "1"), "BEGIN", ORPHAN, "INSERT INTO users VALUES(2, 'bob')", "COMMIT", (DEFER, "0")],
        [DEFER + "=ON", ("SELECT x FROM log", "1"), "BEGIN", (ORPHAN, "error"), "ROLLBACK"],
        [DEFER + "=ON", "BEGIN", "COMMIT", (DEFER, "0")],
        ["BEGIN", DEFER + "=ON", "ROLLBACK", (DEFER, "0")],
        [f"DELETE FROM log; {DEFER}=ON; SELECT * FROM pragma_foreign_keys; SELECT 1", (DEFER, "0")],
    ])


def foreign_keys_after_a_commit_without_writes(c):
    who = blog(Caller(ready(c)))
    for sql, expected in ((OFF, 0), ("SELECT 1", 1)):
        begun = who.json("POST", "/db/tx?session", [sql])
        committed = who.json("POST", f"/db/tx/{begun['transaction']}/commit")
        token = committed.get("session", begun["session"])
        c.check(who.rows(KEYS, "session=" + token) == [(expected,)] and ("session" in committed) == (sql == OFF), f"{sql}: {committed}")


def foreign_keys_in_the_batch_of_a_migration(c):
    """As libSQL's migrate() sends a file of Drizzle."""
    who = blog(Caller(ready(c)))
    texts = (OFF, "BEGIN DEFERRED", OFF, "DROP TABLE log", ON, "DROP TABLE users", "COMMIT")
    steps = [(sql, {"type": "ok", "step": i - 1} if i > 1 else None) for i, sql in enumerate(texts)]
    steps += [("ROLLBACK", {"type": "not", "cond": {"type": "ok", "step": len(texts) - 1}}), (ON, None)]
    errors = stream(who).send(batch(*steps), CLOSE)[0]["result"]["step_errors"]
    c.check(not any(errors) and count(who, "posts") == 2, f"the posts remain: {errors}")


def a_failed_script_awaits_its_rollback(c):
    failed, intact = (FAILING_SCRIPT, "error"), ("SELECT count(*) FROM posts JOIN users", "2")
    check_sessions(c, [
        [failed, ("DELETE FROM posts", "error"), ("BEGIN", "error"), "ROLLBACK", intact],
        [failed, ("COMMIT", "error"), intact],
        [("SELECT 1; BEGIN; SELECT nothing; COMMIT", "error"), ("DELETE FROM posts", "error"), "ROLLBACK; SELECT 1", intact],
        [("BEGIN; COMMIT; SELECT nothing", "error"), intact],
    ], HRANA)
    s = stream(blog(Caller(c.node("a"))))
    results = s.send({"type": "sequence", "sql": FAILING_SCRIPT}, {"type": "get_autocommit"})
    c.check("UNIQUE" in error_of(results[0]) and results[1]["is_autocommit"] is False, f"the script's own error, and a transaction: {results}")


def a_failed_script_at_a_session_url(c):
    """Each call of libSQL's JavaScript client has a stream of its own."""
    who = blog(Caller(ready(c)))
    url = Caller(who.node, base=session_path(who))
    socket = Socket(who.node, path=url.base + "/")
    socket.hello()
    for route, send in (("HTTP", lambda request: stream(url).send(request, CLOSE)),
                        ("WebSocket", lambda request: socket.ask(OPEN, request, {"type": "close_stream"})[1:])):
        results = [hrana(send)(sql) for sql in (FAILING_SCRIPT, "DELETE FROM posts", "ROLLBACK", "SELECT count(*) FROM posts")]
        c.check(results == ["error", "error", None, "2"], f"{route}: {results}")


def a_failed_script_ends_an_atomic_request(c):
    who = blog(Caller(ready(c)))
    for path, count_of_results in (("/db/request", 1), ("/db/query", 2)):
        results = who.json("POST", path + "?transaction", ["WITH x AS (SELECT 1) DELETE FROM nowhere", "SELECT 1"])["results"]
        c.check(len(results) == count_of_results and "error" in results[0], f"{path}: {results}")


def savepoints_in_scripts(c):
    kept = ("SELECT count(*) FROM log", "1")
    check_sessions(c, [
        ["SAVEPOINT a", "DELETE FROM log; SAVEPOINT a", "RELEASE a", "ROLLBACK", kept],
        ["SAVEPOINT a", ("DELETE FROM log; SAVEPOINT a; SELECT nothing", "error"), "RELEASE a", "ROLLBACK", kept],
        ["SAVEPOINT A", "SAVEPOINT a", "ROLLBACK TO a; RELEASE a; RELEASE A", ("COMMIT", "error")],
        ["SAVEPOINT a", "SAVEPOINT b; SELECT 1", "SAVEPOINT a", "RELEASE b", "RELEASE a", ("COMMIT", "error")],
    ])
    who = blog(Caller(c.node("a")))
    results = stream(who).send(execute("SAVEPOINT a"), execute("DELETE FROM log WHERE x = ?; RELEASE a", 1), CLOSE)
    c.check("separately" in (error_of(results[1]) or ""), f"a RELEASE that cannot commit is not reported as done: {results}")
    results = stream(who).send(execute("SELECT ?; SAVEPOINT a", 1))
    c.check("left a transaction open" in (error_of(results[0]) or ""), f"nor is a SAVEPOINT that cannot begin a transaction: {results}")


CREATE, ALTER = "CREATE TABLE added(x)", "ALTER TABLE users ADD COLUMN age"
# A read, a write of another client that changes its result, and one that doesn't.
CHECKED = (
    ("PRAGMA user_version", "PRAGMA user_version = 7", CREATE),
    ("PRAGMA main.application_id", "PRAGMA application_id = 7", CREATE),
    ("PRAGMA foreign_key_check", f"{OFF}; {ORPHAN}", "INSERT INTO posts VALUES(3, 1)"),
    ("PRAGMA table_info(users)", ALTER, CREATE),
    ("PRAGMA table_xinfo(added)", CREATE, ALTER),
    ("PRAGMA index_list(posts)", "CREATE INDEX i ON posts(author)", CREATE),
    ("PRAGMA index_info(i)", "CREATE INDEX i ON posts(author)", CREATE),
    ("PRAGMA foreign_key_list(users)", ALTER + " REFERENCES posts", CREATE),
    *((read, CREATE, "INSERT INTO posts VALUES(3, 1)") for read in (
        "PRAGMA table_list", "PRAGMA schema_version", "SELECT * FROM sqlite_master", "SELECT * FROM sqlite_master WHERE name LIKE 'add%'",
        "SELECT sqlite_version(), name FROM sqlite_master", "SELECT name FROM sqlite_master WHERE rootpage > 0")),
    ("SELECT * FROM sqlite_master WHERE name = 'users'", ALTER, CREATE),
    ("SELECT sqlite_version(), * FROM pragma_user_version", "PRAGMA user_version = 7", "INSERT INTO posts VALUES(3, 1)"),
    ("SELECT * FROM sqlite_master, posts", "INSERT INTO posts VALUES(3, 1)", "UPDATE users SET name = 'bob'"),
    *((read, None, "CREATE TABLE added AS SELECT zeroblob(100000)") for read in (
        "PRAGMA page_count", "PRAGMA freelist_count", "PRAGMA data_version", "SELECT sqlite_version()")),
)


def check_commit(c, who, read, meanwhile, commits):
    s = stream(who)
    results = s.send(execute("BEGIN"), execute(read))
    who.sql(meanwhile)
    results += s.send(execute("UPDATE log SET x = 2"), execute("COMMIT"), CLOSE)
    codes = [result.get("code") for result in results[:4]]
    c.check(codes == [None, None, None, None if commits else "SQLITE_BUSY"] and who.rows("SELECT x FROM log") == [(2 if commits else 1,)],
            f"{read}, and meanwhile {meanwhile}: {results}")


def what_a_commit_checks(c):
    admin = Caller(ready(c))
    for read, changing, harmless in CHECKED:
        if changing:
            check_commit(c, blog(admin), read, changing, False)
        check_commit(c, blog(admin), read, harmless, True)


def on_three_nodes_and_after_a_failover(c):
    nodes = list(c.started(3))
    front = c.front(nodes)
    who = blog(Caller(front))
    who.sql(*(f"CREATE TABLE t{i}(p REFERENCES users); {OFF}; INSERT INTO t{i} VALUES({i + 5}); {ON}" for i in range(30)))
    restarted = next(node for node in nodes if node is not node_in_use(front, nodes))
    restarted.kill_tree()  # its connections read the schema again, and may list tables in another order
    restarted.start()
    led(nodes)
    writer = hrana(stream(who.on(restarted)).send)
    results = [writer(sql) for sql in ("BEGIN", *(read for read, _, _ in CHECKED), "UPDATE log SET x = 2", "COMMIT")]
    c.check("error" not in results, f"the transaction commits: {results}")
    for node in nodes:
        wait_for("the commit on each node", 60, lambda node=node: who.on(node).rows("SELECT x FROM log", "level=none") == [(2,)])

    failed, lost, deferring = (hrana(stream(who).send) for _ in range(3))
    c.check([failed(FAILING_SCRIPT), lost("BEGIN"), lost(OFF), deferring(DEFER + "=ON")] == ["error", None, None, None], "before the failover")
    dead = node_in_use(front, nodes)
    dead.kill_tree()
    led([node for node in nodes if node is not dead])
    c.check([failed("DELETE FROM posts"), failed("ROLLBACK")] == ["error", None], "a failed script still awaits its rollback")
    c.check([lost("ROLLBACK"), lost(ORPHAN)] == [None, "error"], "a lost transaction's pragma is reverted")
    results = [deferring(sql) for sql in ("BEGIN", ORPHAN, "INSERT INTO users VALUES(2, 'bob')", "COMMIT")]
    c.check(results == [None] * 4 and count(who, "posts") == 3, f"keys are still deferred: {results}")


TESTS = [state_that_follows_a_read, foreign_keys_and_transactions, foreign_keys_after_a_commit_without_writes, foreign_keys_in_the_batch_of_a_migration,
         a_failed_script_awaits_its_rollback, a_failed_script_at_a_session_url, a_failed_script_ends_an_atomic_request,
         savepoints_in_scripts, what_a_commit_checks, on_three_nodes_and_after_a_failover]

if __name__ == "__main__":
    sys.exit(cases.main(TESTS, Case, cases.arguments(__doc__).parse_args()))
