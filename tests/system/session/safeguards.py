#!/usr/bin/env python3
"""A safeguard that a client asks for holds, or its request fails: PRAGMA foreign_keys=OFF, and read-only transactions."""

import json
import os
import sys

sys.path.insert(0, os.path.join(os.path.dirname(os.path.abspath(__file__)), ".."))
import cases
import proxy_form
from access.harness import FILE_USERS, Caller, basic, grant, started
from cluster_nodes import led, wait_for
from proxying.hrana_case import Case, node_in_use
from session.hrana import Stream, batch, execute, ready
from session.hrana_socket import OPEN, Socket

OFF, ON, CLOSE = "PRAGMA foreign_keys = off", "PRAGMA foreign_keys = on", {"type": "close"}
READONLY = "BEGIN TRANSACTION READONLY"
ACTIONS = {"cascading": "CASCADE", "nulling": "SET NULL", "defaulting": "SET DEFAULT"}
CASCADE = "DELETE FROM cascading WHERE id = 1"


def stream(who):
    s = Stream(who.node)
    s.path = who.base + s.path
    s.headers = {"Authorization": who.authorization} if who.authorization else None
    return s


def error_of(result):
    return result.get("message")


def pooled(who, sql):
    """db.Exec() of libSQL's Go client: a new stream, which a later request closes. Returns the error."""
    s = stream(who)
    result = s.send(execute(sql))[0]
    s.send(CLOSE)
    return error_of(result)


def session_path(who):
    return who.json("POST", "/session")["path"].rstrip("/")


def is_guarded(error):
    return all(words in (error or "") for words in ("PRAGMA foreign_keys=OFF went unused", "5 minutes", "rerun correctly", "db.Conn", "with the statement"))


def shop(admin, name="shop"):
    """A database with a parent and a child table for each foreign key action. Returns a Caller for it."""
    wait_for("the database", 60, lambda: admin.request("PUT", "/databases/" + name).status in (200, 201, 409))
    who = admin.within(name)
    for table, action in ACTIONS.items():
        who.sql(f"CREATE TABLE {table}(id INTEGER PRIMARY KEY, name UNIQUE)",
                f"CREATE TABLE {table}_child(parent DEFAULT 9 REFERENCES {table} ON DELETE {action} ON UPDATE {action})",
                f"INSERT INTO {table} VALUES(1, 'a'), (2, 'b'), (3, 'c'), (8, 'childless'), (9, 'default')",
                f"INSERT INTO {table}_child VALUES(1), (2), (3)")
    return who


def is_intact(who):
    return all(who.rows(f"SELECT parent FROM {table}_child") == [(1,), (2,), (3,)] and
               who.rows(f"SELECT count(*) FROM {table} WHERE id <= 3") == [(3,)] for table in ACTIONS)


def a_lost_pragma_never_cascades(c):
    admin = Caller(ready(c))
    who, other = shop(admin), shop(admin, "other")
    who.sql("CREATE TABLE requests(id)", "CREATE TRIGGER t AFTER INSERT ON requests BEGIN DELETE FROM cascading WHERE id = new.id; END")
    c.check(pooled(who, OFF) is None, "the pragma is accepted")
    for table in ACTIONS:
        for sql in (f"DELETE FROM {table} WHERE id = 1", f"DELETE FROM {table} WHERE id < 3 RETURNING id", f"REPLACE INTO {table} VALUES(7, 'a')",
                    f"UPDATE {table} SET id = 7 WHERE id = 1", f"UPDATE OR REPLACE {table} SET name = 'a' WHERE id = 8",
                    f"UPDATE OR FAIL {table} SET id = 7 WHERE id < 3", f"INSERT INTO {table} VALUES(1, 'x') ON CONFLICT DO UPDATE SET id = 7"):
            error = pooled(who, sql)
            c.check(is_guarded(error), f"{sql}: {error}")
        c.check(pooled(who, "DROP TABLE " + table), "DROP TABLE " + table)
    c.check(is_guarded(pooled(who, "INSERT INTO requests VALUES(1)")), "a trigger")
    results = stream(who).send(execute("BEGIN"), execute(CASCADE), execute("INSERT INTO requests VALUES(5)"), execute("COMMIT"))
    c.check([is_guarded(error_of(r)) for r in results] == [False, True, False, False] and who.rows("SELECT id FROM requests") == [(5,)],
            "in a transaction, only that statement fails: %s" % results)
    c.check(is_guarded(who.json("POST", "/db/execute", [CASCADE])["results"][0].get("error")), "/db/execute")
    who.request("POST", "/db/execute?queue&wait", [CASCADE])
    c.check(pooled(who, ON) is None and is_guarded(pooled(who, CASCADE)), "another connection's pragma ends nothing")
    who.node.stop()
    who.node.start()
    who.node.wait_ready()
    c.check(is_guarded(pooled(who, CASCADE)), "nor does a restart")
    c.check(is_intact(who), "no row has changed")
    c.check(pooled(who, "DELETE FROM cascading WHERE id = 8") is None, "a statement that cascades to no row works")
    c.check(pooled(other, CASCADE) is None and not is_intact(other), "another database is not affected")
    results = stream(who).send(execute(ON), execute(CASCADE))
    c.check(who.rows("SELECT parent FROM cascading_child") == [(2,), (3,)], "an intended cascade works: %s" % results)


def each_way_to_lose_the_pragma(c):
    admin = Caller(ready(c))

    def over_a_socket(who):
        socket = Socket(who.node, path=who.base + "/")
        socket.hello()
        socket.ask(OPEN, execute(OFF))

    def with_another_stream_that_uses_its_own(who):
        pooled(who, OFF)
        stream(who).send(execute(OFF), execute("DELETE FROM nulling WHERE id = 8"), execute(ON))

    def before(*statements):
        return lambda who: stream(who).send(execute(OFF), *map(execute, statements))

    ways = {"before statements that do nothing": before("DROP TABLE IF EXISTS np", "DELETE FROM cascading WHERE id = 77",
                                                        "INSERT INTO cascading VALUES(1, 'fails')", "EXPLAIN DROP TABLE cascading"),
            "before other tables": before("CREATE TABLE cascading_new(v)", "INSERT INTO cascading_new VALUES('cascading')",
                                          "UPDATE cascading_new SET v = (SELECT 1 FROM cascading)", "DROP TABLE IF EXISTS cascading_new"),
            "before a temporary table": before("CREATE TEMP TABLE nulling(v)", "INSERT INTO nulling VALUES(1)", "DROP TABLE nulling"),
            "never closed": lambda who: stream(who).send(execute(OFF)),
            "after other pragmas": lambda who: stream(who).send({"type": "sequence", "sql": "PRAGMA cache_size = 9; " + OFF}),
            "in another spelling": lambda who: pooled(who, 'PRAGMA /* */ "foreign_keys"(0)'),
            "before a read": lambda who: stream(who).send(execute(OFF), execute("SELECT 1"), CLOSE),
            "before the copy": lambda who: stream(who).send(batch((OFF, None), ("CREATE TABLE new(id, name)", None),
                                                                  ("INSERT INTO new SELECT * FROM cascading", None))),
            "in a session": lambda who: who.sql(OFF, params="session"),
            "queued": lambda who: who.request("POST", "/db/execute?queue&wait", [OFF]),
            "over a WebSocket": over_a_socket, "next to another stream": with_another_stream_that_uses_its_own}
    for number, (name, lose) in enumerate(ways.items()):
        who = shop(admin, "d%d" % number)
        lose(who)
        c.check(is_guarded(pooled(who, CASCADE)) and is_intact(who), name)


def a_pragma_that_is_used_leaves_cascades_alone(c):
    admin = Caller(ready(c))
    rebuild = ("CREATE TABLE new(id INTEGER PRIMARY KEY, name)", "INSERT INTO new SELECT * FROM cascading", "DROP TABLE cascading",
               "ALTER TABLE new RENAME TO cascading")

    def on_one_stream(who, *statements):
        s = stream(who)
        return not any(error_of(s.send(execute(sql))[0]) for sql in statements)

    def at_a_session_url(who):
        url = Caller(who.node, base=session_path(who))
        return pooled(url, OFF) is None

    def after_a_script(who):
        results = stream(who).send({"type": "sequence", "sql": OFF + ";" + rebuild[0]}, *map(execute, rebuild[1:]))
        return not any(map(error_of, results))

    ways = {"a script": after_a_script, "a rebuild": lambda who: on_one_stream(who, OFF, *rebuild),
            "in a transaction": lambda who: on_one_stream(who, OFF, "BEGIN", *rebuild, "COMMIT"),
            "an update": lambda who: on_one_stream(who, OFF, 'WITH n AS (SELECT 8) UPDATE OR FAIL main."NULLING" SET id = 7 WHERE id IN n'),
            "a delete": lambda who: on_one_stream(who, OFF, "DELETE FROM [nulling] WHERE id = 8"),
            "turned on again": lambda who: on_one_stream(who, OFF, OFF, "SELECT 1", ON),
            "turned on again, with a temporary table": lambda who: on_one_stream(who, OFF, "CREATE TEMP TABLE x(a)", ON),
            "one request": lambda who: who.sql(OFF, *rebuild), "a session URL": at_a_session_url}
    for number, (name, use) in enumerate(ways.items()):
        who = shop(admin, "d%d" % number)
        c.check(use(who) and is_intact(who), name + " keeps the rows")
        error = pooled(who, CASCADE)
        c.check(error is None and not is_intact(who), f"a cascade after {name}: {error}")
    holder = stream(who)
    holder.send(execute("BEGIN IMMEDIATE"), execute("DELETE FROM nulling WHERE id = 8"))
    c.check(on_one_stream(who, OFF, ON) and not error_of(holder.send(execute("COMMIT"))[0]), "the pragma disturbs no transaction")


def other_users_are_not_affected(c):
    admin = started(c, users=[*FILE_USERS, {"username": "app", "password": "secret", "perms": ["all"]}])
    who = shop(admin)
    users = [admin.member(name, grant("schema", "shop")).within("shop") for name in ("owner", "colleague")]
    users += [who.using(basic("app", "secret")), who]
    for number, user in enumerate(users[:-1]):
        cascade = "DELETE FROM cascading WHERE id = %d" % (number + 1)
        pooled(user, OFF)
        user.request("POST", "/db/execute?queue&wait", [cascade])
        in_transaction = error_of(stream(user).send(execute("BEGIN"), execute(cascade), execute("COMMIT"))[1])
        c.check(is_guarded(pooled(user, cascade)) and is_guarded(in_transaction), "user %d is refused" % number)
        c.check(len(who.rows("SELECT * FROM cascading_child")) == 3 - number, "its queued write too")
        c.check(pooled(users[number + 1], cascade) is None and len(who.rows("SELECT * FROM cascading_child")) == 2 - number, "the next user is not")


@proxy_form.direct_only(proxy_form.CHOOSES_NODE)
def at_another_node_and_after_a_failover(c):
    nodes = list(c.started(3))
    who = shop(Caller(nodes[0]))
    front = c.front(nodes)
    c.check(pooled(who.on(front), OFF) is None, "the pragma is accepted through the proxy")
    c.check(all(is_guarded(pooled(who.on(node), CASCADE)) for node in (*nodes, front)), "every node refuses")
    reader = stream(who.on(front))
    reader.send(execute(READONLY))
    dead = node_in_use(front, nodes)
    dead.kill_tree()
    led([node for node in nodes if node is not dead])
    c.check(is_guarded(pooled(who.on(front), CASCADE)), "so does the proxy after a failover")
    result = reader.send(execute("DELETE FROM cascading_child"), execute("COMMIT"))[0]
    c.check(result.get("code") == "SQLITE_READONLY", "a transaction that moves to another node stays read-only: %s" % result)
    c.check(is_intact(who.on(front)), "no row has changed")


WRITES = ("DELETE FROM t", "WITH n(v) AS (VALUES(3)) INSERT INTO t SELECT v FROM n", "UPDATE t SET x = 0 RETURNING x", "DROP TABLE t",
          "SELECT 1; DELETE FROM t", "COMMIT; DELETE FROM t", "PRAGMA user_version = 7", "ALTER TABLE t ALTER COLUMN x TO x TEXT")


def read_batch(sql):
    """As @libsql/client sends it."""
    def ok(step):
        return {"type": "ok", "step": step}
    return batch((READONLY, None), (sql, ok(0)), ("COMMIT", ok(1)), ("ROLLBACK", {"type": "not", "cond": ok(2)}))


def read_only_transactions(c):
    node = ready(c)
    who = Caller(node)
    who.sql("CREATE TABLE t(x)", "INSERT INTO t VALUES(1), (2)")

    def state():
        return [who.rows(sql) for sql in ("SELECT * FROM t", "SELECT sql FROM sqlite_schema", "PRAGMA user_version")]
    before = state()
    socket = Socket(node)
    socket.hello()
    socket.ask(OPEN)
    url = Caller(node, base=session_path(who))
    for route, send in (("HTTP", stream(who).send), ("WebSocket", socket.ask), ("session URL", stream(url).send)):
        for sql in WRITES:
            errors = send(read_batch(sql))[0]["result"]["step_errors"]
            c.check(errors[1] is not None, f"{route}: {sql} in a batch: {errors}")
            results = [send(execute(text))[0] for text in (READONLY, "SELECT * FROM t", sql, "SELECT * FROM t", "COMMIT")]
            c.check([bool(error_of(r)) for r in results] == [False, False, True, False, False], f"{route}: {sql}: {results}")
        codes = [send(read_batch(WRITES[0]))[0]["result"]["step_errors"][1]["code"]]
        for begin in (READONLY, "begin readonly", "BEGIN IMMEDIATE TRANSACTION /* */ READONLY;", "BEGIN READ ONLY"):
            codes.append(send(execute(begin), execute(WRITES[0]), execute("COMMIT"))[1].get("code"))
        codes.append(send({"type": "sequence", "sql": READONLY + "; DELETE FROM t; COMMIT"})[0].get("code"))
        c.check(set(codes) == {"SQLITE_READONLY"}, f"{route}: {codes}")
        c.check(error_of(send(execute("ROLLBACK"))[0]) is None, route + ": ROLLBACK ends the failed script's transaction")
        c.check(len(send(read_batch("SELECT * FROM t"))[0]["result"]["step_results"][1]["rows"]) == 2, route + ": a batch reads")
        results = send(*map(execute, (READONLY, "ROLLBACK", "BEGIN", "UPDATE t SET x = x", "COMMIT")))
        c.check(not any(map(error_of, results)), f"{route}: the next transaction writes: {results}")
    for path in ("/db/execute?", "/db/request?", "/db/request?session&"):
        results = who.json("POST", path + "transaction=false", [READONLY, "DELETE FROM t", "COMMIT", "UPDATE t SET x = x"])["results"]
        c.check([r.get("code") for r in results] == [None, "SQLITE_READONLY", None, None], f"{path}: {results}")
    for sql in ("PRAGMA query_only = 1", "PRAGMA main.query_only(yes)", "PRAGMA /* */ query_only = 'on'", "PRAGMA max_page_count = 9",
                "PRAGMA query_only=0x1", "PRAGMA query_only = +0X0000000000000000a"):
        c.check(pooled(who, sql) and "error" in who.request("POST", "/db/execute", [sql]).body.decode().replace("disallowed", "error"), sql + " fails")
    who.request("POST", "/db/execute", ["PRAGMA query_only=0x1", "DELETE FROM t"])
    c.check(pooled(who, "PRAGMA query_only=0x0") is None, "query_only can be turned off")
    opened = who.json("POST", "/db/tx", [READONLY])
    c.check("error" in opened["results"][0], "/db/tx refuses BEGIN: %s" % opened)
    c.check(state() == before, "nothing was written: %s" % json.dumps(state()))


TESTS = [a_lost_pragma_never_cascades, each_way_to_lose_the_pragma, a_pragma_that_is_used_leaves_cascades_alone,
         other_users_are_not_affected, at_another_node_and_after_a_failover, read_only_transactions]

if __name__ == "__main__":
    sys.exit(cases.main(TESTS, Case, cases.arguments(__doc__).parse_args()))
