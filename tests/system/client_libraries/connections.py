#!/usr/bin/env python3
"""Programs that keep one connection, by the published clients: behind a clash, a restart, idle time, a commit that nobody can tell
the outcome of, and a change of leader, they roll back, and the same connection works on. A client whose tools aren't installed is
skipped, and said so. languages.py runs them, too, with the same packages. For one client: --only of_go --only all."""

import json
import os
import shutil
import signal
import subprocess
import sys
import threading

sys.path.insert(0, os.path.join(os.path.dirname(os.path.abspath(__file__)), ".."))
import cases
import guide_form
from client_libraries import languages
from client_libraries.clients import needs_go, needs_node, needs_rust, why_skipped
from cluster_nodes import execute as write, processes, query, signal_all, wait_for
from rqnode import NodeError

PROGRAMS = os.path.join(cases.HERE, "../clients/connection")


class Program:
    """One that has a connection, and a table of its own. It answers each line."""

    def __init__(self, name, command, folder, url, node):
        """node: has the token."""
        self.process = subprocess.Popen([*command, url], cwd=folder, env=guide_form.environment(node), stdin=subprocess.PIPE, stdout=subprocess.PIPE,
                                        stderr=subprocess.DEVNULL, text=True)
        self.name, self.count, self.refused = name, 0, ""
        self.begin = "begin", "SELECT count(*) FROM %s" % name

    def ask(self, line):
        """The value, or None and what went wrong."""
        self.process.stdin.write(line + "\n")
        self.process.stdin.flush()
        answer = self.process.stdout.readline().strip()
        if not answer.startswith(("ok", "error")):
            raise ValueError("%s ended behind %s: %r" % (self.name, line, answer))
        if answer.startswith("ok"):
            return answer[3:], ""
        self.refused = "%s: %s" % (line, answer)
        return None, answer

    def runs(self, *lines):
        """Whether all went well; the rest isn't sent."""
        return all(self.ask(line)[0] is not None for line in lines)

    def insert(self, value):
        return "INSERT INTO %s VALUES('%s')" % (self.name, value)

    def works_on(self):
        """As programs do: what failed is rolled back, and begun again."""
        self.count += 1

        def again():
            if self.runs(*self.begin, self.insert("on %d" % self.count), "commit"):
                return True
            refused = self.refused
            self.ask("rollback")
            self.refused = refused
            return False
        try:
            wait_for("a transaction of %s on the same connection" % self.name, 90, again, pause=0.2)
        except NodeError as e:
            raise NodeError("%s; %s" % (e, self.refused)) from e

    def end(self):
        self.process.stdin.close()
        self.process.stdout.close()
        try:
            self.process.wait(20)
        except subprocess.TimeoutExpired:
            self.process.kill()
            self.process.wait()


def lost(c, programs, why, lose):
    """Their transactions end without their doing. That is told, and the connections work on."""
    for p in programs:
        c.check(p.runs(*p.begin, p.insert(why)), "%s: a transaction before: %s" % (p.name, why))
    lose()
    for p in programs:
        c.check(not p.runs(p.insert(why), "commit"), "%s: a commit is told that can't be: %s" % (p.name, why))
        p.ask("rollback")
        p.works_on()


@guide_form.plain
def all_of_them(c):
    """Each has one connection to the same node."""
    cluster = c.started(3, ["-transaction-idle-timeout", "4s"])
    node = next(n for n in cluster if n is not cluster.leader())
    programs = [Program(name, command, folder, "%s://%s" % (scheme, node.address()), node) for name, command, folder, scheme in READY]
    write(node, *("CREATE TABLE %s(v)" % p.name for p in programs))

    def clash():
        write(node, *(p.insert("other") for p in programs))

    def restart():
        node.stop()
        node.start()
        node.wait_ready(60.0)

    def idle():
        wait_for("their end", 60, lambda: json.loads(node.client().request("GET", "/status?key=store.queues").body)["transactions_open"] == 0)

    try:
        for why, lose in (("clash", clash), ("restart", restart), ("idle time", idle)):
            lost(c, programs, why, lose)
        consensus, told = processes(node, "rq-consensus"), {}
        for p in programs:
            c.check(p.runs(*p.begin, p.insert("unknown")), "%s: a transaction before a commit without an answer" % p.name)
        signal_all(consensus, signal.SIGSTOP)
        waiting = [threading.Thread(target=lambda p=p: told.update({p.name: p.runs("commit")})) for p in programs]
        for thread in waiting:
            thread.start()
        for thread in waiting:    # until the node gives up waiting, or the client does
            thread.join(60)
        signal_all(consensus, signal.SIGCONT)
        for thread in waiting:
            thread.join()
        for p in programs:
            p.ask("rollback")
            p.works_on()
        cluster.leader().kill_tree()
        for p in programs:
            p.works_on()
            rows = [v for v, in query(node, "SELECT v FROM %s WHERE v NOT LIKE 'on %%' ORDER BY v" % p.name)]
            c.check(rows == ["other", "unknown"] or (rows == ["other"] and not told[p.name]), "%s: %s, and the commit was told as done: %s" % (p.name, rows, told[p.name]))
    finally:
        for p in programs:
            p.end()


def session_url(node):
    return "http://%s%s" % (node.address(), json.loads(node.client().request("POST", "/session").body)["path"])


def url_is_a_connection(c, command, folder, scheme):
    """The client opens a stream for each statement."""
    node = c.node("a", "-fk")
    node.wait_ready()
    write(node, "CREATE TABLE t(id INTEGER PRIMARY KEY)", "CREATE TABLE u(t REFERENCES t ON DELETE CASCADE)", "INSERT INTO t VALUES(1)", "INSERT INTO u VALUES(1)")
    program = Program("t", command, folder, guide_form.url(node, scheme) + "/", node)
    said = program.ask("PRAGMA foreign_keys=OFF"), program.ask("DELETE FROM u WHERE t = 9")
    c.check(any("foreign_keys=OFF" in why for _, why in said), "without a session it isn't told that the setting is for nothing: %s" % (said,))
    program.end()
    program = Program("t", command, folder, session_url(node).replace("http", scheme, 1), node)
    c.check(program.runs("PRAGMA foreign_keys=OFF", "BEGIN", "DROP TABLE t", "CREATE TABLE t(id INTEGER PRIMARY KEY, v)", "INSERT INTO t(id) VALUES(1)", "COMMIT", "PRAGMA foreign_keys=ON"), "a migration: " + program.refused)
    c.check(program.runs("BEGIN", "DELETE FROM t", "ROLLBACK") and program.ask("SELECT last_insert_rowid() + count(*) FROM t, u") == ("2", ""), "what it remembers: %s" % (program.ask("SELECT last_insert_rowid() + count(*) FROM t, u"),))
    program.end()


SCHEMA = """import { sqliteTable, integer, text } from "drizzle-orm/sqlite-core";
export const authors = sqliteTable("authors", { id: integer().primaryKey(), name: %s });
export const books = sqliteTable("books", { id: integer().primaryKey(), author: integer().references(() => authors.id, { onDelete: "cascade" }) });
"""


def drizzle_kit(c):
    """Its push sends each statement by itself: the rows of children stay, and with a session's URL it works."""
    folder = os.path.join(c.args.work, "drizzle_kit")
    os.makedirs(folder, exist_ok=True)
    try:
        languages.npm(folder, "drizzle-kit@0.31.11", "drizzle-orm@0.45.4", "@libsql/client@0.18.0")
    except (NodeError, subprocess.SubprocessError) as e:
        c.check(False, "not ready: %s" % e)
        return
    node = c.node("a", "-fk")
    node.wait_ready()

    def push(url, name):
        languages.write(folder, "schema.ts", SCHEMA % name)
        languages.write(folder, "drizzle.config.ts", 'export default { dialect: "sqlite", schema: "./schema.ts", dbCredentials: { url: "%s?authToken=%s" } };'
                        % (url, guide_form.token(node)))
        return languages.finished(["node", "node_modules/drizzle-kit/bin.cjs", "push", "--force"], folder, node).stdout

    push(guide_form.url(node) + "/", "text()")
    write(node, "INSERT INTO authors VALUES(1, 'ida')", "INSERT INTO books VALUES(1, 1)")
    for url, changed in ((guide_form.url(node) + "/", 0), (session_url(node), 1)):
        said = push(url, 'text().notNull().default("?")')
        c.check(query(node, "SELECT count(*) FROM books") == [(1,)] and query(node, "SELECT \"notnull\" FROM pragma_table_info('authors') WHERE name = 'name'") == [(changed,)],
                "%s: %s" % (url, said[-600:]))


def compiled_go(folder):
    languages.go(folder)
    shutil.copy(os.path.join(PROGRAMS, "main.go"), folder)
    languages.run(["go", "build", "-o", "connection", "."], folder)
    return ["./connection"]


def compiled_rust(folder):
    languages.rust_packages(folder)
    shutil.copy(os.path.join(PROGRAMS, "main.rs"), os.path.join(folder, "src"))
    languages.run(["cargo", "build", "--quiet"], folder)
    return ["target/debug/example"]


def script(prepare, name):
    def ready(folder):
        command = prepare(folder)[1]
        shutil.copy(os.path.join(PROGRAMS, name), folder)
        return [*command[:-1], name]
    return ready


# Name, what makes it ready, its protocol, and the check for its tools.
CLIENTS = (("javascript", script(languages.javascript, "javascript.mjs"), "http", needs_node),
           ("javascript_by_websocket", script(languages.javascript, "javascript.mjs"), "ws", needs_node),
           ("python", script(languages.python, "python.py"), "http", languages.needs_libsql),
           ("sqlalchemy", script(languages.sqlalchemy, "sqlalchemy_engine.py"), "http", languages.needs_sqlalchemy_libsql),
           ("django", script(languages.django, "django_engine.py"), "http", languages.needs_nothing),
           ("go", compiled_go, "http", needs_go), ("go_by_websocket", compiled_go, "ws", needs_go),
           ("rust", compiled_rust, "http", needs_rust))


def missing(test):
    if test is all_of_them:
        return None if READY else "no client is ready"
    *_, needs = next((client for client in CLIENTS if test.__name__ == "connection_of_" + client[0]), CLIENTS[0])
    return why_skipped(needs)


READY = []    # name, command, its folder, protocol


def test_of(name, prepare, scheme):
    def test(c):
        folder = os.path.join(c.args.work, name.split("_")[0])
        os.makedirs(folder, exist_ok=True)
        try:
            READY.append((name, prepare(folder), folder, scheme))
        except (NodeError, subprocess.SubprocessError) as e:
            c.check(False, "not ready: %s" % e)
            return
        if name.startswith("javascript"):
            url_is_a_connection(c, *READY[-1][1:])
    test.__name__ = "connection_of_" + name
    return test


TESTS = [*(test_of(*client[:3]) for client in CLIENTS), all_of_them, drizzle_kit]


def main():
    parser = cases.arguments(__doc__)
    parser.add_argument("--work", default=os.path.join(cases.ROOT, "build/languages"), help="where packages and programs are kept")
    args = parser.parse_args()
    args.work = os.path.abspath(args.work)
    return cases.main(TESTS, cases.Case, args, missing)


if __name__ == "__main__":
    sys.exit(main())
