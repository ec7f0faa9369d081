#!/usr/bin/env python3
"""rqsql, as scripts use it by pipes and people in a terminal: against a plain node, and one with users, HTTPS and a unix socket."""

import argparse
import contextlib
import itertools
import json
import os
import pty
import re
import select
import shlex
import signal
import socket
import subprocess
import sys
import threading
import time

sys.path.insert(0, os.path.join(os.path.dirname(os.path.abspath(__file__)), ".."))
import guide_form
import named_form
import proxy_form
from cluster_nodes import ask, wait_for
from http_api.http_tls import Bench
from rqnode import Node, Tally, exit_on_sigterm, free_port

USERS = [{"username": "ann", "password": "a:secret", "perms": ["all"]}, {"username": "bob", "password": "reads", "perms": ["query"]}]
GO_ON = ("--cmd", ".bail off")
UP, CTRL_C, CTRL_D = "\x1b[A", "\x03", "\x04"


class Shell:
    """rqsql by pipes."""

    def __init__(self, program, node, folder):
        self.program, self.node, self.folder = os.path.abspath(program), node, folder

    def place(self):
        return ["--host", guide_form.url(self.node) + "/"] if guide_form.is_on() else ["--port", str(self.node.http_port)]

    def command(self, *flags, where=True):
        return [self.program, *(self.place() if where else []), *flags]

    def environment(self, **more):
        clean = {k: v for k, v in os.environ.items() if k not in ("RQLITE_HOST", "RQSQL_PASSWORD", "RQSQL_TOKEN")}
        return {**clean, "LC_ALL": "C.UTF-8", **guide_form.owner(self.node), **more}

    def run(self, text, *flags, where=True, **env):
        """Returns exit status, output and errors."""
        data = text.encode() if isinstance(text, str) else text
        done = subprocess.run(self.command(*flags, where=where), input=data, capture_output=True, cwd=self.folder, timeout=120, start_new_session=True,
                              env=self.environment(**env), check=False)
        return done.returncode, done.stdout.decode(), done.stderr.decode()


class Terminal:
    """rqsql in a terminal: keys in, screen out."""

    def __init__(self, shell, *flags, where=True, **env):
        self.pid, self.fd = pty.fork()
        if self.pid == 0:
            os.chdir(shell.folder)
            os.execve(shell.program, shell.command(*flags, where=where),
                      shell.environment(TERM="xterm", RQSQL_HISTORY=os.path.join(shell.folder, "history"), PAGER="", **env))
        self.seen, self.gone = "", False

    def type(self, keys):
        self.seen = ""
        os.write(self.fd, keys.encode())

    def sees(self, pattern, seconds=30):
        """Whether that comes. What was seen since the last keys is in seen."""
        deadline = time.monotonic() + seconds
        while not re.search(pattern, self.seen, re.S):
            if time.monotonic() > deadline:
                return False
            if select.select([self.fd], [], [], 0.1)[0]:
                try:
                    self.seen += os.read(self.fd, 65536).decode(errors="replace")
                except OSError: # the shell has left
                    self.gone = True
                    return re.search(pattern, self.seen, re.S) is not None
        return True

    def leave(self, keys=CTRL_D):
        """Returns the exit status."""
        self.type(keys)
        self.sees("until the terminal is gone", 20)
        if not self.gone:
            os.kill(self.pid, signal.SIGKILL)
        status = os.waitstatus_to_exitcode(os.waitpid(self.pid, 0)[1])
        os.close(self.fd)
        return status


class Double(threading.Thread):
    """Stands for a node that goes away: answer(request) returns a document, or None, and whether nobody listens there from then on."""

    def __init__(self, port, answer):
        super().__init__(daemon=True)
        self.answer, self.listener = answer, socket.create_server(("127.0.0.1", port))
        self.start()

    def run(self):
        last = False
        while not last:
            connection, _ = self.listener.accept()
            with connection, connection.makefile("rb") as f:
                head = b"".join(iter(f.readline, b"\r\n"))
                size = re.search(rb"(?i)content-length: (\d+)", head)
                document, last = self.answer((head + f.read(int(size[1]) if size else 0)).decode())
                if last:
                    self.listener.close()
                if document is not None:
                    connection.sendall(b"HTTP/1.1 200 OK\r\nConnection: close\r\nContent-Length: %d\r\n\r\n%s" % (len(document), document.encode()))


def scripts(t, s):
    code, out, err = s.run("CREATE TABLE t(id INTEGER PRIMARY KEY, name TEXT,\n  b BLOB);\nINSERT INTO t(name) VALUES('a;b'), ('日本'), (NULL); -- ;\nSELECT id, name\nFROM t;")
    t.check((code, err) == (0, "") and out == "3 rows affected\n+----+------+\n| id | name |\n+----+------+\n|  1 | a;b  |\n|  2 | 日本 |\n|  3 | NULL |\n+----+------+\n",
            "statements over several lines: %d %r %r" % (code, out, err))
    code, out, err = s.run("SELECT 1;\nSELECT nope;\nSELECT 2;\n", "--mode", "csv", *GO_ON)
    t.check(code == 1 and out == "1\n1\n2\n2\n" and err == "stdin:2: Error: no such column: nope\n  SELECT nope;\n         ^--- here\n", "an error has its line, and the rest runs: %d %r %r" % (code, out, err))
    code, out, err = s.run("SELECT 1;\nSELECT nope;\nSELECT 2;\n", "--mode", "csv")
    t.check(code == 1 and out == "1\n1\n" and "nope" in err, "a script stops at its first error: %d %r %r" % (code, out, err))
    code, out, err = s.run("SELECT CAST(x'61ff' AS TEXT) AS v;\n.mode json\nSELECT CAST(x'61ff' AS TEXT) AS v;\n", "-m", "insert")
    t.check(code == 0 and "CAST(x'61FF' AS TEXT)" in out and '"\\u0059f8="' in out, "text that isn't UTF-8: %d %r %r" % (code, out, err))
    code, out, err = s.run("CREATE TEMP TABLE kept AS SELECT * FROM t;\nDELETE FROM t;\nINSERT INTO t SELECT * FROM kept;\nDROP TABLE kept;\n")
    t.check((code, err) == (0, ""), "a copy in a temporary table: %d %r" % (code, err))
    refused = "VACUUM INTO 'other.db';\nDELETE FROM t;\n", "ATTACH 'other.db' AS other;\nDELETE FROM t;\n"
    for text in refused:
        code, out, err = s.run(text, *GO_ON)
        t.check(code == 1 and "stdin:1: Error: stopped here" in err, "what sqlite3 would have done ends a script: %d %r" % (code, err))
    code, out, err = s.run("PRAGMA journal_mode=OFF;\nSELECT count(*) FROM t;\n", "-m", "csv", *GO_ON)
    t.check(code == 1 and out == "count(*)\n3\n", "a pragma that only tunes doesn't, and nothing was deleted: %d %r %r" % (code, out, err))
    code, out, err = s.run("", "-m", "ndjson", "-e", "SELECT 9223372036854775807 AS big, x'00ff' AS b; SELECT 1.5 AS r", "-e", "SELECT 'x' AS t")
    t.check(code == 0 and [json.loads(line) for line in out.splitlines()] == [{"big": 9223372036854775807, "b": "AP8="}, {"r": 1.5}, {"t": "x"}], "--execute: %d %r %r" % (code, out, err))
    code, out, err = s.run(b"\xef\xbb\xbfSELECT 1 AS a;\r\nSELECT 'na\xefve';\r\n.mode line\r\nSELECT 2 AS b;\r\n", "-m", "csv", *GO_ON)
    t.check(code == 1 and out == "a\n1\nb = 2\n" and "isn't UTF-8" in err and "stdin:2" in err, "a BOM, Windows' line ends, another encoding: %d %r %r" % (code, out, err))
    code, out, err = s.run(b"\xef\xbb\xbfBEGIN;\nSELECT 1 AS a;\nCOMMIT;\n\xef\xbb\xbfBEGIN;\nSELECT '\xef\xbb\xbf' AS b;\nCOMMIT;\n", "-m", "csv")
    t.check((code, out, err) == (0, "a\n1\nb\n\ufeff\n", ""), "two files with a BOM, joined by cat: %d %r %r" % (code, out, err))
    code, out, err = s.run("SELECT char(27) || '[2J' || char(155) AS bad, 'x' AS \"\x1b[31m\";")
    t.check(code == 0 and "\x1b" not in out and "\\x1b[2J" in out and "\x9b" not in out, "what steers a terminal is shown: %r" % out)
    code, out, err = s.run(".mode csv\nSELECT 'x' || char(27) AS v;\n.output to.csv\nSELECT 2 AS v;\n.output\nSELECT 3 AS v;\n")
    with open(os.path.join(s.folder, "to.csv"), encoding="utf-8") as f:
        t.check(out == 'v\n"x\x1b"\nv\n3\n' and f.read() == "v\n2\n", "CSV in a file is what the database has; .output: %r" % out)
    code, out, err = s.run("CREATE TABLE v(a, b BOOLEAN, c DATETIME);\nINSERT INTO v VALUES(2.0, 1, '2024-01-02'), (1e999, 0, 5), (x'00ff', 7, NULL);\n.mode csv\nSELECT * FROM v;\n.mode json\nSELECT * FROM v WHERE b < 2;\n.mode insert v\n.headers off\nSELECT * FROM v;\n.mode line\nSELECT b FROM v WHERE b < 2;\nDROP TABLE v;")
    t.check((code, out) == (0, "3 rows affected\na,b,c\n2.0,1,2024-01-02\n1e999,0,5\nx'00FF',7,\n[{\"a\":2.0,\"b\":true,\"c\":\"2024-01-02\"},\n{\"a\":1e999,\"b\":false,\"c\":5}]\n"
                               "INSERT INTO \"v\"(\"a\",\"b\",\"c\") VALUES(2.0,1,'2024-01-02');\nINSERT INTO \"v\"(\"a\",\"b\",\"c\") VALUES(1e999,0,5);\nINSERT INTO \"v\"(\"a\",\"b\",\"c\") VALUES(x'00FF',7,NULL);\nb = true\n\nb = false\n"), "values as they are stored: %d %s %r" % (code, out, err))
    code, out, err = s.run("SELECT 'open")
    t.check(code == 1 and "unrecognized token" in err, "the last statement may lack its semicolon, not its quote: %d %r" % (code, err))
    code, out, err = s.run(".mode csv\n.headers off\nSELECT 1 AS a;\n.print --  'a  b' c\n.mode table\nSELECT 1 AS a;\n.headers\n.headers on\nSELECT 1 AS a;\n")
    t.check(out == "1\n-- a  b c\n+---+\n| 1 |\n+---+\noff\n+---+\n| a |\n+---+\n| 1 |\n+---+\n" and err == "", "without names of columns: %r %r" % (out, err))
    code, out, err = s.run(".nonsense\n.mode nonsense\n.read\n.read /nowhere\n.timer maybe\n", *GO_ON)
    t.check(code == 1 and len(err.splitlines()) == 5 and out == "", "commands with mistakes: %r" % err)
    done = subprocess.run("%s -m csv -e 'WITH RECURSIVE c(x) AS (SELECT 1 UNION ALL SELECT x+1 FROM c LIMIT 99999) SELECT x FROM c' | head -n 1" %
                          shlex.join(s.command()), shell=True, env=s.environment(), capture_output=True, check=False)
    t.check(done.stdout == b"x\n" and not done.stderr, "a reader that leaves: %r" % done.stderr)
    with open("/dev/full", "w", encoding="utf-8") as full:
        done = subprocess.run(s.command("-e", "SELECT 1"), env=s.environment(), stdout=full, stderr=subprocess.PIPE, check=False)
    t.check(done.returncode == 1 and b"can't be written" in done.stderr, "a full disk is no success: %d %r" % (done.returncode, done.stderr))


def transactions(t, s):
    code, out, err = s.run("CREATE TABLE tx(a UNIQUE);\nBEGIN;\nINSERT INTO tx VALUES(1);\nINSERT INTO tx VALUES(1);\nINSERT INTO tx VALUES(3);\nCOMMIT;\nSELECT count(*) AS n FROM tx;", "-m", "csv", *GO_ON)
    t.check(code == 1 and out == "n\n0\n" and "stdin:4: Error: UNIQUE" in err and "nothing of the transaction was done" in err, "all or nothing: %d %r %r" % (code, out, err))
    code, out, err = s.run("BEGIN;\nINSERT INTO tx VALUES(1);\nROLLBACK;\nBEGIN;\nINSERT INTO tx VALUES(2);\nEND;\nSELECT a FROM tx;", "-m", "csv")
    t.check(code == 0 and out == "a\n2\n" and "were not run" in err, "ROLLBACK and END: %d %r %r" % (code, out, err))
    code, out, err = s.run("BEGIN;\nINSERT INTO tx VALUES(7);\n")
    t.check(code == 1 and "no COMMIT" in err and s.run("SELECT count(*) AS n FROM tx", "-m", "csv")[1] == "n\n1\n", "without COMMIT nothing is done: %d %r" % (code, err))
    for text in ("BEGIN\nDELETE FROM tx;\nCOMMIT;\n", "BEGIN;\nCOMMIT\nDELETE FROM tx;\n", "BEGIN;\nCOMMIT\nDELETE FROM tx;\nCOMMIT;\n", "BEGIN;\nCOMMIT\n.read x.sql\n",
                 "BEGIN;\nCOMMIT\nUPDTE tx SET a=2;\n", "BEGIN;\nCOMMIT\nBEGIN;\nROLLBACK;\n", "PRAGMA foreign_keys=OFF\nBEGIN;\nDELETE FROM tx;\nCOMMIT;\n",
                 "BEGIN;\nCOMMIT AND CHAIN;\nDELETE FROM tx;\nROLLBACK;\n"):
        code, out, err = s.run(text)
        t.check(code == 1 and "semicolon missing" in err and s.run("SELECT count(*) AS n FROM tx", "-m", "csv")[1] == "n\n1\n",
                "a missing semicolon hides no statement: %r %d %r" % (text, code, err))
    code, out, err = s.run(b"BEGIN;\nINSERT INTO tx VALUES(8);\nINSERT INTO tx VALUES('\xff');\nCOMMIT;\n")
    t.check(code == 1 and "nothing of it was done" in err and s.run("SELECT count(*) AS n FROM tx", "-m", "csv")[1] == "n\n1\n", "nor with a statement that can't be sent: %r" % err)
    for name, text in (("delete.sql", "DELETE FROM tx;\n"), ("add.sql", "INSERT INTO tx VALUES(3);\n")):
        with open(os.path.join(s.folder, name), "w", encoding="utf-8") as f:
            f.write(text)
    for flags, wanted in ((["-e", "BEGIN", "-e", "DELETE FROM tx", "-e", "ROLLBACK"], (0, "2")), (["-e", "BEGIN", "-f", "delete.sql", "-e", "ROLLBACK"], (0, "2")),
                          (["-e", "BEGIN", "-f", "delete.sql"], (1, "2")), (["-e", "BEGIN", "-f", "delete.sql", "-f", "nowhere.sql", "-e", "COMMIT"], (1, "2")),
                          (["-e", "BEGIN; DELETE FROM tx", "-f", "add.sql", "-e", "COMMIT"], (0, "3"))):
        code, out, err = s.run("", *flags)
        t.check((code, s.run("SELECT a FROM tx", "-m", "csv")[1]) == (wanted[0], "a\n%s\n" % wanted[1]), "a transaction over several options, %s: %d %r %r" % (flags, code, out, err))


def read_only_transactions(t, s):
    s.run("CREATE TABLE ro(a); INSERT INTO ro VALUES(1);")
    script = "BEGIN TRANSACTION READONLY; DELETE FROM ro; COMMIT"
    for text, flags in (("", [script]), (script, []), (".forcewrites on\n" + script, []), ("", ["--branch", "new", script]),
                        ("begin /* */ read only; PRAGMA user_version(7); end", []), ("", ["-e", "BEGIN IMMEDIATE READONLY", "-e", "DROP TABLE ro", "-e", "END"])):
        code, out, err = s.run(text, *flags)
        t.check(code == 1 and "the transaction is read-only" in err, "%r %s: %d %r %r" % (text, flags, code, out, err))
    w = Terminal(s)
    w.sees(r"> $")
    for keys, wanted in (("BEGIN TRANSACTION READONLY;", r"\*> "), ("DELETE FROM ro;", r"is read-only.*\*> "), ("SELECT a + 41 FROM ro;", r"42.*\*> "),
                         ("COMMIT;", r"\w> $"), ("UPDATE ro SET a = a;", "1 row affected")):
        w.type(keys + "\n")
        t.check(w.sees(wanted), "at the prompt, %s: %r" % (keys, w.seen))
    w.leave()
    code, out, err = s.run("BEGIN READONLY; SAVEPOINT s; SELECT a FROM ro; RELEASE s; COMMIT; BEGIN; DROP TABLE ro; COMMIT;", "-m", "csv")
    t.check((code, out) == (0, "a\n1\n"), "it reads, nothing was deleted, and the next one writes: %d %r %r" % (code, out, err))


def around_transactions(t, s):
    """What isn't part of a transaction says so, and what holds others back does."""
    with open(os.path.join(s.folder, "tx.csv"), "w", encoding="utf-8") as f:
        f.write("a\n77\n")
    code, out, err = s.run("BEGIN;\n.import tx.csv tx\nINSERT INTO tx VALUES(78);\nCOMMIT;\nSELECT count(*) AS n FROM tx WHERE a > 70;\n", "-m", "csv", *GO_ON)
    t.check(code == 1 and out == "n\n0\n" and "stdin:2: Error: rows and files are loaded on their own" in err, "a load within a transaction: %d %r %r" % (code, out, err))
    code, out, err = s.run(".param set ? 10115\nSELECT 1 AS a;\n", "-m", "csv", *GO_ON)
    t.check(code == 1 and out == "a\n1\n" and "needs a name" in err, "a parameter needs a name: %d %r %r" % (code, out, err))
    code, out, err = s.run(".param set $1 5\n.param set 2 6\n.param set :_a 7\nSELECT $2 AS a, $1 AS b, :_a AS c;\n.param clear\n"
                           ".param set ?1 8\nSELECT ?1 AS d;\n.param list\n", "-m", "csv")
    t.check((code, out) == (0, "a,b,c\n6,5,7\nd\n8\n?1 8\n"), "names that begin with no letter: %d %r %r" % (code, out, err))
    sql = ("CREATE TABLE pa(id INTEGER PRIMARY KEY);\nCREATE TABLE ch(p REFERENCES pa);\n.mode csv\nPRAGMA foreign_keys = on;\nPRAGMA foreign_keys;\nINSERT INTO ch VALUES(1);\nPRAGMA user_version = 5; VACUUM;\n"
           "BEGIN;\nINSERT INTO pa VALUES(2);\nINSERT INTO ch VALUES(3);\nCOMMIT;\nPRAGMA foreign_keys(0);\nINSERT INTO ch VALUES(4);\nSELECT p FROM ch;\nSELECT count(*) AS n FROM pa;\nDROP TABLE ch; DROP TABLE pa;\n")
    code, out, err = s.run(sql, *GO_ON)
    t.check(code == 1 and out == "foreign_keys\n1\np\n4\nn\n0\n" and re.findall(r"stdin:(\d+): Error: FOREIGN", err) == ["6", "10"] and err.count("Error") == 3, "a pragma of a connection holds for the session: %d %r %r" % (code, out, err))
    w = Terminal(s)
    w.sees("> $")
    w.type("create table pa(id integer primary key); create table ch(p references pa); pragma foreign_keys=on;\n")
    w.sees("OK.*OK.*> $")
    w.type("begin;\n")
    w.sees(r"\*> $")
    for _ in range(2):
        w.type("insert into ch values(1);\n")
        t.check(w.sees(r"FOREIGN KEY.*\*> $"), "also in a transaction on the node: %r" % w.seen)
    w.type("rollback;\n")
    w.sees(r"\w> $")
    w.type("drop table ch; drop table pa;\n")
    w.sees(r"\w> $")
    w.type("begin; insert into tx values(555); insert into tx values(555); commit;\n")
    t.check(w.sees(r"UNIQUE.*Not run: commit;.*\*> $"), "an error skips the rest of the line: %r" % w.seen)
    w.type("rollback;\n")
    t.check(w.sees(r"\w> $") and s.run("SELECT count(*) AS n FROM tx WHERE a = 555", "-m", "csv")[1] == "n\n0\n", "and commits nothing")
    w.type("begin; delete from tx where a = 79;\n")
    w.sees(r"\*> $")
    t.check(s.run("DELETE FROM tx WHERE a = 79", "--http-timeout", "30s")[0] == 0, "nobody waits for a plain BEGIN")
    w.type("rollback;\n")
    w.sees(r"\w> $")
    w.type("begin immediate;\n")
    w.sees(r"\*> $")
    other = subprocess.Popen(s.command("-e", "DELETE FROM tx WHERE a = 79"), env=s.environment(), stdout=subprocess.DEVNULL)
    time.sleep(1.0)
    t.check(other.poll() is None, "BEGIN IMMEDIATE holds the writes of others back")
    w.type("rollback;\n")
    w.sees(r"\w> $")
    t.check(other.wait(60) == 0, "until its end")
    w.leave()


def concurrent_transactions(t, s):
    code, out, err = s.run("CREATE TABLE co(id INTEGER PRIMARY KEY);\nBEGIN CONCURRENT TRANSACTION;\nINSERT INTO co VALUES(NULL);\nCOMMIT;\n"
                           "begin concurrent;\nINSERT INTO co VALUES(NULL);\nROLLBACK;\nSELECT id FROM co;", "-m", "csv")
    t.check((code, out) == (0, "id\n1\n"), "BEGIN CONCURRENT in a script: %d %r %r" % (code, out, err))
    first, second = Terminal(s, "-m", "csv"), Terminal(s, "-m", "csv")
    for w, rowid in ((first, 2), (second, 3)):
        w.sees("> $")
        w.type("begin conc\t;\n")
        t.check(w.sees(r"urrent .*\*> $"), "CONCURRENT is completed, and begins a transaction: %r" % w.seen)
        w.type("insert into co values(null) returning id + 40 as n;\n")
        t.check(w.sees(r"\n4%d\r.*\*> $" % rowid), "each open transaction gets its own id: %r" % w.seen)
    for w in (first, second):
        w.type("commit;\n")
        t.check(w.sees(r"\w> $") and "Error" not in w.seen, "both commit: %r" % w.seen)
    second.leave()
    t.check(ask(s.node, "PUT", "/db/concurrent").status == 200, "the setting is switched on")
    first.type("begin exclusiv; delete from co;\n")
    t.check(first.sees(r'near "exclusiv": syntax error.*not sent.*> $'), "a mistyped mode: %r" % first.seen)
    first.type("rollback;\n")
    first.sees(r"\w> $")
    t.check(s.run("SELECT count(*) AS n FROM co", "-m", "csv")[1] == "n\n3\n", "the statement after it has not run")
    first.type("begin exclusive;\n")
    first.sees(r"\*> $")
    t.check(ask(s.node, "POST", "/db/execute?timeout=200ms", ["DELETE FROM co"]).status == 503, "with the setting, BEGIN EXCLUSIVE takes the write lock")
    first.type("rollback;\n")
    first.sees(r"\w> $")
    t.check(ask(s.node, "PUT", "/db/transactions", {"transactions": "immediate"}).status == 200, "the mode immediate")
    for begin, status in (("begin", 503), ("begin read only", 200)):
        first.type(begin + ";\n")
        first.sees(r"\*> $")
        found = ask(s.node, "POST", "/db/execute?timeout=" + ("200ms" if status == 503 else "4s"), ["DELETE FROM co"]).status
        t.check(found == status, "a write during %s: %d" % (begin, found))
        first.type("rollback;\n")
        first.sees(r"\w> $")
    first.leave()
    t.check(ask(s.node, "PUT", "/db/transactions", {"transactions": "deferred"}).status == 200 and s.run("DROP TABLE co")[0] == 0, "the mode deferred")


def broken_off(t, s):
    """A terminal whose other side has gone gives what was written, and then an error, as a file of a server that goes away does."""
    for text in ("DELETE FROM tx\n", "BEGIN;\nDELETE FROM tx;\n"):
        reader, writer = pty.openpty()
        os.write(writer, text.encode())
        os.close(writer)
        done = subprocess.run(s.command("-f", "-", "-e", "COMMIT"), env=s.environment(), stdin=reader, capture_output=True, text=True, check=False, timeout=120)
        os.close(reader)
        t.check(done.returncode == 1 and "reading stopped" in done.stderr and s.run("SELECT a FROM tx", "-m", "csv")[1] == "a\n3\n", "half of %r isn't run: %s" % (text, done))


def groups(t, s):
    """INSERT statements travel together, and each stands for itself."""
    lines = ["INSERT INTO many VALUES(%d);" % i for i in range(25000)]
    lines[11999] = "INSERT INTO many VALUES(0);"
    lines[15000] = "INSERT INTO many VALUES(-1) RETURNING a;"
    code, out, err = s.run("\n".join(["CREATE TABLE many(a INTEGER PRIMARY KEY);", *lines, "SELECT count(*) AS n FROM many;"]), "-m", "csv", *GO_ON)
    t.check((code, out) == (1, "a\n-1\nn\n24999\n") and err.startswith("stdin:12001: Error: UNIQUE constraint failed: many.a\n") and err.count("Error") == 1,
            "an error has its line, and the others are there: %d %r %r" % (code, out[:200], err[:200]))
    with subprocess.Popen(s.command(), env=s.environment(), stdin=subprocess.PIPE, stdout=subprocess.DEVNULL, stderr=subprocess.PIPE, bufsize=0) as shell:
        def write():
            with contextlib.suppress(BrokenPipeError):
                for i in itertools.count(1000001, 1000):
                    shell.stdin.write(b"".join(b"INSERT INTO many VALUES(%d);\n" % a for a in range(i, i + 1000)))
        writer = threading.Thread(target=write, daemon=True)
        writer.start()
        count = "SELECT count(*) AS n FROM many WHERE a > 1000000"
        wait_for("the first rows", 60.0, lambda: int(s.run(count, "-m", "csv")[1].split()[1]) > 0)
        shell.send_signal(signal.SIGINT)
        err = shell.stderr.read().decode()
        code = shell.wait(60)
        writer.join(60)
    rows = int(s.run(count, "-m", "csv")[1].split()[1])
    unsure, unsent = re.search(r"stdin:(\d+): Error: cancelled; a write may still have been applied", err), re.search(r"stdin:(\d+): Error: from here on nothing was sent", err)
    t.check(code == 130 and unsent is not None and rows in {int(at[1]) - 1 for at in (unsure, unsent) if at is not None},
            "Ctrl-C: %d rows, exit code %d, %r" % (rows, code, err))
    s.run("DROP TABLE many")


def data(t, s):
    file = lambda name: os.path.join(s.folder, name)
    rows = s.run("SELECT * FROM t", "-m", "csv")[1]
    code, out, err = s.run(".backup kept.sqlite\n.dump kept.sql\n.dump only.sql tx\nDROP TABLE t;\n.restore kept.sqlite\n")
    t.check(code == 0 and s.run("SELECT * FROM t", "-m", "csv")[1] == rows, "backup and restore: %d %r %r" % (code, out, err))
    with open(file("only.sql"), encoding="utf-8") as f:
        text = f.read()
    t.check("CREATE TABLE tx" in text and "CREATE TABLE t(" not in text, "a dump of one table: %r" % text[:200])
    s.run("DROP TABLE t; DROP TABLE tx;")
    code, out, err = s.run(".read kept.sql\n")
    t.check(code == 0 and s.run("SELECT * FROM t", "-m", "csv")[1] == rows, "a dump is read: %d %r %r" % (code, out, err))
    t.check(s.run(".dump")[1].startswith("PRAGMA foreign_keys=OFF;\nBEGIN TRANSACTION;"), "a dump on standard output")
    before = os.stat(file("kept.sqlite"))
    code, out, err = s.run(".backup kept.sqlite\n", "--port", str(free_port()), where=False)
    t.check(code == 1 and os.stat(file("kept.sqlite")) == before and not [n for n in os.listdir(s.folder) if n.startswith("kept.sqlite.")],
            "a backup that fails leaves the old one, and nothing else: %d %r" % (code, err))
    with open(file("in.csv"), "w", encoding="utf-8") as f:
        f.write("id;name\n1;x\n2;\"y;z\"\nthree\n")
    code, out, err = s.run(".import in.csv new\n")
    t.check(code == 1 and "line 4" in err, "a bad row has its line: %r" % err)
    code, out, err = s.run(".import in.csv new on-error=skip separator=;\n.mode csv\nSELECT * FROM new;\n")
    t.check(code == 0 and out == 'id,name\n1,x\n2,"y;z"\n' and "in.csv:4: left out" in err, "import: %d %r %r" % (code, out, err))
    code, out, err = s.run(".tables\n.indexes tx\n.schema new\n")
    t.check(out.split("\n")[:4] == ["new", "t", "tx", "sqlite_autoindex_tx_1"] and "CREATE TABLE" in out and out.endswith(";\n"), "tables and schema: %r" % out)


def of_psql(t, s):
    """Commands of psql, and what sqlite3 says besides results."""
    code, out, err = s.run("CREATE TABLE p(a INTEGER PRIMARY KEY, b);\nCREATE INDEX p_b ON p(b);\nCREATE VIEW pv AS SELECT 1 AS one;\n.mode list\n\\dv\n\\di p\n\\d+ p\n\\x\nSELECT 1 AS a;\n\\x\nSELECT 1 AS a;\n\\conninfo\n.databases\n\\e\n")
    place = guide_form.url(s.node)
    t.check(code == 1 and out.startswith("pv\np_b\ncolumn|type|") and "CREATE TABLE p" in out and out.endswith("a = 1\na\n1\nConnected to %s.\nmain: %s r/w\n" % (place, place)) and "for people" in err, "psql's: %d %r %r" % (code, out, err))
    code, out, err = s.run("SELECT id,\n  näme, nope FROM (SELECT 1 AS id, 2 AS näme);\nBEGIN;\nSELECT 1;\nSELECT 1 FRM x y;\nCOMMIT;\n.param set :a 1\nSELECT :a + nope(2);\n", "-m", "csv", *GO_ON)
    t.check("nope\n  näme, nope FROM" in err and "\n        ^--- here\n" in err and "\n  SELECT 1 FRM x y;\n               ^--- here\n" in err and "\n  SELECT :a + nope(2);\n              ^--- here\n" in err, "the place of a mistake: %s" % err)
    code, out, err = s.run("EXPLAIN QUERY PLAN SELECT * FROM p WHERE b = 1;\n.eqp on\nSELECT a FROM p WHERE a = 1;\n.eqp off\n.width 3 -4\nSELECT 'abcdef' AS a, 'x' AS b;\nDROP VIEW pv; DROP TABLE p;\n")
    t.check(code == 0 and out == "QUERY PLAN\n`--SEARCH p USING COVERING INDEX p_b (b=?)\nQUERY PLAN\n`--SEARCH p USING INTEGER PRIMARY KEY (rowid=?)\n+---+\n| a |\n+---+\n+---+\n"
                                 "+-----+------+\n| a   |    b |\n+-----+------+\n| abc |    x |\n| def |      |\n+-----+------+\n", "plans and widths: %s %s" % (out, err))


def large(t, s):
    """Results come through in 60 MB of memory, however large they are."""
    sql = "WITH RECURSIVE c(x) AS (SELECT 1 UNION ALL SELECT x + 1 FROM c LIMIT 300000) SELECT x, 'a text of forty bytes in each of the rows' AS t FROM c"
    for mode, lines in (("csv", 300001), ("box", 300004)):
        done = subprocess.run(["prlimit", "--data=60000000", *s.command("-m", mode, "-e", sql)], capture_output=True, check=False,
                              env=s.environment(), timeout=120)
        t.check(done.returncode == 0 and done.stdout.count(b"\n") == lines, "%s: %d, %d lines, %r" % (mode, done.returncode, done.stdout.count(b"\n"), done.stderr[:200]))


def cluster_as_owner(t, s):
    code, out, err = s.run(".ready\n.nodes\n.status\n.help\n.show\n")
    t.check(code == 0 and out.startswith("ready\n") and err == "", "what an owner may ask: %d %r %r" % (code, out[:300], err))
    for command in (".leader", ".expvar", ".reap", ".stepdown", ".remove n1", ".extensions"):
        code, out, err = s.run(command + "\n")
        t.check(code == 1 and "lacks the permission" in err and "administrator can do this" in err, "%s: %d %r %r" % (command, code, out, err))


def cluster(t, s):
    code, out, err = s.run(".ready\n.leader\n.nodes\n.status store.dir\n.expvar http\n%s.reap\n.extensions\n.sysdump dump\n.help\n.show\n" % proxy_form.either(".snapshot\n", ""))
    t.check(code == 0 and out.startswith("ready\nid: n1\n") and "snapshots_reaped: 0" in out and err == "", "questions about the node: %d %r" % (code, err))
    with open(os.path.join(s.folder, "dump"), encoding="utf-8") as f:
        t.check(f.read().count("Status: 200") == 4, "a dump of the system has four documents")
    code, out, err = s.run(".stepdown nobody\n")
    t.check(code == 1 and "node not found" in err, "the node's own words: %r" % err)
    code, out, err = s.run(".stepdown\n")
    t.check(code == 1 and "the only voter" in err and "-join" in err, "nobody else can lead: %r" % err)


def hosts(t, s):
    port = s.node.http_port
    code, out, err = s.run("SELECT 1 AS a", "-m", "csv", "--port", str(free_port()), "-a", "127.0.0.1:%d" % port)
    t.check(code == 0 and out == "a\n1\n" and "Connection refused" in err, "the next host is tried: %d %r %r" % (code, out, err))
    code, out, err = s.run("SELECT 1", "--port", str(free_port()))
    t.check(code == 1 and "no node listens there" in err, "nobody is there: %d %r" % (code, err))
    for value in ("http://127.0.0.1:%d", "//127.0.0.1:%d", "127.0.0.1:%d", "http://127.0.0.1:%d/"):
        code, out, err = s.run("SELECT 1 AS a", "-m", "csv", where=False, RQLITE_HOST=value % port)
        t.check(out == "a\n1\n", "RQLITE_HOST=%s: %r" % (value, err))
    url = "http://127.0.0.1:%d" % port
    for flags, wanted in (([url, "SELECT 1 AS a", "SELECT 2 AS a"], "a\n1\na\n2\n"), (["-H", url, "-noheader", "-e", "SELECT 1"], "1\n"), ([url + "/", "-cmd", ".headers off", "-e", "SELECT 1"], "1\n"),
                          (["127.0.0.1:%d" % port, "-separator", ";", "SELECT 1, 2"], "1;2\n1;2\n"), ([url, ".print x"], "x\n"), (["-H", "127.0.0.1", "-p%d" % port, "--", "SELECT 3 AS a"], "a\n3\n"),
                          ([url, "-cmd", ".headers off"], "7\n"), ([url, "-init", "/dev/null", "SELECT 1 AS a"], "a\n1\n")):
        code, out, err = s.run("SELECT 7", "-csv", *flags, where=False)
        t.check((code, out, err) == (0, wanted, ""), "as people know it from sqlite3 and psql, %s: %d %r %r" % (flags, code, out, err))
    code, out, err = s.run("", url, "-csv", "SELECT nope; SELECT 1", "SELECT 2", where=False)
    t.check(code == 1 and out == "" and err.count("Error") == 1, "an error in an argument ends it: %d %r %r" % (code, out, err))
    for word, shown in (("-json", '[{"a":1}]\n'), ("-quote", "'a'\n1\n"), ("-tabs", "a\n1\n"), ("-box", "a")):
        t.check(shown in s.run("SELECT 1 AS a", word)[1], word)
    for flags in (["--bogus"], ["-s", "ftp"], ["-p", "x"], ["-m", "x"], ["-t", "x"], ["nowhere"], ["-c", "SELECT 1"], ["-P", "x"]):
        code, out, err = s.run("SELECT 1", *flags)
        t.check(code == 2 and err and not out, "%s: %d %r" % (flags, code, err))
    code, out, err = s.run("", "--help")
    t.check(code == 0 and "--http-timeout" in out, "--help")
    code, out, err = s.run("", "--exeucte", "SELECT 1")
    t.check(code == 2 and "Did you mean --execute?" in err, "a mistyped option: %d %r" % (code, err))
    code, out, err = s.run(".tabels\n")
    t.check(code == 1 and "Did you mean .tables?" in err, "a mistyped command: %d %r" % (code, err))


def of_the_package(t, s, local):
    """The package's node may have no port on this machine: on a machine of its own, with a node's socket (or none) where the package has it."""
    ask = ["-m", "csv", "-u", "bob:reads", "-e", "SELECT 1 AS a"]
    prepare = 'mount -t tmpfs tmpfs /run && mkdir /run/rq && ip link set lo up && ln -s "$0" /run/rq/http.sock && exec "$@"'
    unshare = ["unshare", "--mount", "--net", "--propagation", "private"] + ([] if os.geteuid() == 0 else ["--map-root-user"])
    if subprocess.run([*unshare, "mount", "-t", "tmpfs", "tmpfs", "/run"], capture_output=True, check=False).returncode != 0:
        print("SKIP the package's node without a port: no file system may be mounted here")
        return
    for place, flags, wanted in ((local, [], (0, "a\n1\n", [])), (local, ["-c", "/dev/null"], (0, "a\n1\n", [])),
                                 (local, ["-H", "127.0.0.1"], (1, "", ["http://127.0.0.1:4001: Connection refused", "no node listens there\n"])),
                                 ("/dev/null", [], (1, "", ["http://127.0.0.1:4001: Connection refused", "; /run/rq/http.sock: Connection refused"]))):
        done = subprocess.run([*unshare, "sh", "-c", prepare, place, s.program, *flags, *ask], capture_output=True, text=True, check=False,
                              env={k: v for k, v in os.environ.items() if k != "RQLITE_HOST"})
        code, out, words = wanted
        t.check((done.returncode, done.stdout) == (code, out) and all(w in done.stderr for w in words) and bool(words) == bool(done.stderr),
                "without a port, %s %s: %r" % (place, flags, done))


def secured(t, args):
    """Users, HTTPS, client certificates and a unix socket."""
    b = Bench(args, t, "shell")
    path = os.path.join(b.node.work_dir, "users.json")
    with open(path, "w", encoding="utf-8") as f:
        json.dump([*USERS, {"username": "*", "perms": ["ready"]}], f)
    os.chmod(path, 0o600)
    local = os.path.join(b.node.work_dir, "http.sock")
    b.node.command[b.node.command.index("-http-addr") + 1] += ",unix:" + local
    b.node.command[-1:-1] = ["-auth", path]
    b.node.start()
    try:
        b.wait_ready()
        s = Shell(args.rqsql, b.node, b.node.work_dir)
        secret = os.path.join(s.folder, "secret")
        with open(secret, "w", encoding="utf-8") as f:
            f.write("a:secret\n")
        os.chmod(secret, 0o600)
        tls, ask = ["--ca-cert", b.ca, "-H", "localhost"], ["-m", "csv", "-e", "SELECT 1 AS a"]
        good = (0, "a\n1\n", "")
        t.check(s.run("", *tls, *ask, "-u", "ann", "--password-file", secret) == good, "a password from a file")
        t.check(s.run("", *tls, *ask, "-u", "ann", RQSQL_PASSWORD="a:secret") == good, "a password from the environment")
        t.check(s.run("", *tls, *ask, "-u", "bob:reads") == good, "rqlite's way to give it")
        t.check(s.run("", "--socket", local, *ask, "-u", "bob:reads") == good, "the unix socket")
        of_the_package(t, s, local)
        for flags, words in ((["-u", "ann:wrong"], "wrong user name or password"), ([], "requires authentication"), (["-u", "bob:reads", "-e", "CREATE TABLE x(a)"], "lacks the permission")):
            code, _, err = s.run("", *tls, *ask, *flags)
            t.check(code == 1 and words in err, "%s: %d %r" % (flags, code, err))
        code, _, err = s.run("", *ask, "-s", "https", "-u", "bob:reads")
        t.check(code == 1 and "--ca-cert" in err, "an unknown authority: %r" % err)
        t.check(s.run("", *ask, "-s", "https", "-i", "-u", "bob:reads") == good, "--insecure")
        code, _, err = s.run("", *ask, "-u", "bob:reads")
        t.check(code == 1 and "HTTPS" in err, "plain HTTP: %r" % err)
        terminal = Terminal(s, *tls, "-u", "ann")
        t.check(terminal.sees("Password of ann: "), "the password is asked for: %r" % terminal.seen)
        terminal.type("a:secret\n")
        t.check(terminal.sees("version .*> ") and "secret" not in terminal.seen, "it isn't shown: %r" % terminal.seen)
        t.check(terminal.leave(".quit\n") == 0, "leaving")
        terminal = Terminal(s, "--socket", local, "-u", "bob:reads")
        t.check(terminal.sees("> $") and "Error" not in terminal.seen, "who may only query isn't scolded: %r" % terminal.seen)
        terminal.type("begin; select 6 * 7; commit;\n")
        t.check(terminal.sees(r"42.*OK.*rq> $") and "Error" not in terminal.seen and "wait here" not in terminal.seen, "and has transactions: %r" % terminal.seen)
        terminal.leave()
        b.node.stop()
        b.node.command[-1:-1] = ["-http-verify-client", "-http-ca-cert", b.ca]
        b.client = (b.file("app-cert.pem"), b.file("app-key.pem"))
        b.node.start()
        b.wait_ready()
        t.check(s.run("", *tls, *ask, "-u", "bob:reads", "-d", b.client[0], "-k", b.client[1]) == good, "a client's certificate")
        code, _out, err = s.run("", *tls, *ask, "-u", "bob:reads")
        t.check(code == 1 and "--client-cert" in err, "and without it: %r" % err)
    finally:
        b.node.remove()


AS_RQLITE = """Welcome to the rqlite CLI.
Enter ".help" for usage hints.
Connected to URL running version 10
127.0.0.1:PORT> 0 row affected
127.0.0.1:PORT> 2 rows affected
127.0.0.1:PORT> +----+-------+
| id | v     |
+----+-------+
| 1  | ä,b   |
+----+-------+
| 2  | <nil> |
+----+-------+
127.0.0.1:PORT> Error: no such table: nope
127.0.0.1:PORT> ERR! invalid mode 'x'. Use 'column', 'csv', 'json', or 'line'
127.0.0.1:PORT> 127.0.0.1:PORT> id,v
1,"ä,b"
2,NULL
127.0.0.1:PORT> 127.0.0.1:PORT> [
  {
    "id": 1,
    "v": "ä,b"
  }
]
127.0.0.1:PORT> bye~
"""


def as_rqlite(t, s):
    """Under that name the output is what scripts for rqlite's shell read; it was compared with that shell."""
    link = os.path.join(s.folder, "rqlite")
    os.symlink(s.program, link)
    code, out, err = Shell(link, s.node, s.folder).run(
        "CREATE TABLE old(id INTEGER PRIMARY KEY, v TEXT)\nINSERT INTO old(v) VALUES('ä,b'), (NULL)\nSELECT * FROM old\nSELECT * FROM nope\n.mode x\n.mode csv\n"
        "SELECT * FROM old;\n.MODE json\nSELECT * FROM old WHERE id = 1")
    t.check((code, out, err) == (1, AS_RQLITE.replace("URL", guide_form.url(s.node)).replace("PORT", str(s.node.http_port)), ""), "as rqlite's shell: %d %s %r" % (code, out, err))
    code, out, err = Shell(link, s.node, s.folder).run("BEGIN TRANSACTION READONLY; DELETE FROM old; COMMIT\nBEGIN TRANSACTION READONLY")
    t.check(out.count("ERR!") + out.count("Error") == 2 and s.run("SELECT count(*) AS n FROM old", "-m", "csv")[1] == "n\n2\n", "READONLY holds or fails: %r" % out)
    code, out, err = Shell(link, s.node, s.folder).run("SELECT 1", "--port", str(free_port()), where=False)
    t.check((code, out) == (1, "ERR! no host available to perform the request\n"), "nobody is there: %d %r %r" % (code, out, err))


def typing(t, s):
    s.run("CREATE TABLE IF NOT EXISTS customers(id INTEGER PRIMARY KEY, surname TEXT);")
    w = Terminal(s, VISUAL="sed -i 's/nope/42 as edited/'")
    t.check(w.sees(r"Connected to http://127.0.0.1:\d+%s, version .*127.0.0.1:\d+\S*> " % named_form.base()), "greeting and prompt: %r" % w.seen)
    w.type("sel\t")
    t.check(w.sees("sel.*ect "), "a word of SQL is completed: %r" % w.seen)
    w.type("surn\t, 'x\n")
    t.check(w.sees(r"surn.*ame .*\.\.\.> "), "a column is, and a statement may go on: %r" % w.seen)
    w.type("y' as v from cust\t;\n")
    t.check(w.sees("omers .*│ .*surname.* │ .*v.* │.*> "), "a table is, and the result has a frame: %r" % w.seen)
    for keys, seen in (("select * from customers c where c.sur\t", "c.sur.*name $"), ("select id from cust\t", "from cust.*omers $"), (".import x cust\t", "cust.*omers $"), ("\\conn\t", "conn.*info $")):
        w.type(keys)
        t.check(w.sees(seen), "what belongs there: %r" % w.seen)
        w.type(CTRL_C)
        w.sees("> $")
    w.type(UP)
    t.check(w.sees("select surname .*y' as v from customers ;"), "the whole statement comes back: %r" % w.seen)
    w.type(CTRL_C)
    t.check(w.sees(r"\^C.*> "), "Ctrl-C leaves the line: %r" % w.seen)
    w.type("help\n")
    t.check(w.sees(r"\.backup FILE.*> "), "help: %r" % w.seen)
    w.type("select nope;\n")
    t.check(w.sees(r"no such column: nope.* \^--- here.*> "), "an error: %r" % w.seen)
    s.run("CREATE TABLE a_table(a);")
    w.type(".tables\n")
    t.check(w.sees(r"a_table +\S.*> "), "names in columns: %r" % w.seen)
    w.type("\\e\n")
    t.check(w.sees(r"edited.*│ +42 │.*> "), "an editor, and what was saved there: %r" % w.seen)
    s.run("DROP TABLE a_table;")
    w.type("select 'ä' || char(27) || ']0;title' || char(7) as v;\n")
    t.check(w.sees(r"ä\\x1b]0;title\\x07.*> ") and "\x1b]0;" not in w.seen, "the database doesn't steer the terminal: %r" % w.seen)
    for mode in ("csv", "json", "insert", "line"):
        w.type(".mode %s\n" % mode)
        w.sees("> $")
        w.type("select char(27) || ']0;title' as v;\n")
        t.check(w.sees("title.*title.*> ") and "\x1b]0;" not in w.seen if mode != "insert" else w.sees("5D303B.*> "), "nor in mode %s: %r" % (mode, w.seen))
    w.type("\x1b[200~create table pasted(\n\ta,\n\tb\n);\x1b[201~")
    t.check(w.sees(r"\);") and "OK" not in w.seen, "pasted text waits: %r" % w.seen)
    w.type("\n")
    t.check(w.sees("OK.*> "), "for Enter: %r" % w.seen)
    cancel(t, s, w)
    with open(os.path.join(s.folder, "two.sql"), "w", encoding="utf-8") as f:
        f.write("select nope;\nselect 'after' || 'wards' as v;\n")
    w.type(".read two.sql\n")
    t.check(w.sees("nope.*> ") and "afterwards" not in w.seen, "a file ends at its first error, and the shell stays: %r" % w.seen)
    w.type("select nope; select 'after' || 'wards' as v;\n")
    t.check(w.sees("nope.*afterwards.*> "), "a typed line continues: %r" % w.seen)
    w.type(".bail off\n")
    w.sees("> $")
    w.type(".read two.sql\n")
    t.check(w.sees("two.sql:1: .*nope.*afterwards.*> "), "after .bail off, so does a file: %r" % w.seen)
    w.type(".bail on\n")
    w.sees("> $")
    w.type(".read two.sql\n")
    t.check(w.sees("nope.*> ") and "afterwards" not in w.seen, "with .bail it ends, and the shell stays: %r" % w.seen)
    typed_transactions(t, s, w)
    t.check(w.leave() == 0, "Ctrl-D")
    mode = os.stat(os.path.join(s.folder, "history")).st_mode & 0o777
    t.check(mode == 0o600, "others can't read the history: %o" % mode)
    w = Terminal(s)
    w.sees("> $")
    w.type(UP)
    t.check(w.sees("rollback;"), "the history outlives the shell: %r" % w.seen)
    w.type(CTRL_C)
    w.sees("> $")
    t.check(w.leave("quit\n") == 0, "quit")


def typed_transactions(t, s, w):
    """They are open on the node: people see answers before they decide."""
    count = lambda: s.run("SELECT count(*) AS n FROM customers", "-m", "csv")[1]
    for end, rows in (("rollback", "n\n0\n"), ("commit", "n\n1\n")):
        w.type("begin;\n")
        t.check(w.sees(r"\*> "), "the prompt tells of a transaction: %r" % w.seen)
        w.type("insert into customers values(1, 'x');\n")
        t.check(w.sees(r"1 row affected.*\*> "), "a statement of it answers at once: %r" % w.seen)
        w.type("insert into customers values(1, 'y');\n")
        t.check(w.sees(r"UNIQUE.*\*> "), "after an error it goes on: %r" % w.seen)
        w.type("select surname || '!' from customers;\n")
        t.check(w.sees(r"x!.*\*> ") and count() == "n\n0\n", "only it sees what it did: %r" % w.seen)
        w.type(end + ";\n")
        t.check(w.sees(r"\w> $") and count() == rows, "%s: %r" % (end, w.seen))
    w.type("begin;\n")
    w.sees(r"\*> ")
    w.type("insert or rollback into customers values(1, 'z');\n")
    t.check(w.sees(r"has ended.*\*> "), "a statement ends it: %r" % w.seen)
    with open(os.path.join(s.folder, "within.sql"), "w", encoding="utf-8") as f:
        f.write("insert into customers values(8, 'z');\n")
    w.type(".read within.sql\n")
    t.check(w.sees(r"not sent.*\*> "), "nor does a file: %r" % w.seen)
    w.type("insert into customers values(9, 'z');\n")
    t.check(w.sees(r"not sent.*\*> "), "what follows doesn't run by itself: %r" % w.seen)
    w.type("rollback;\n")
    t.check(w.sees(r"\w> $") and count() == "n\n1\n", "until ROLLBACK: %r" % w.seen)
    w.type("begin;\n")
    w.sees(r"\*> ")
    w.type("select surname from customers; insert into customers values(2, 'z');\n")
    w.sees(r"1 row affected.*\*> ")
    s.run("UPDATE customers SET surname = 'b'")
    w.type("commit;\n")
    t.check(w.sees(r"Error.*another write.*nothing of it was done.*\w> $"), "others were quicker: %r" % w.seen)
    before = count()
    for line in (".forcewrites on", "begin;", ".read within.sql"):
        w.type(line + "\n")
        w.sees("> $")
    t.check(w.seen.endswith("*> ") and count() == before, "a file belongs to the transaction that waits here: %r" % w.seen)
    w.type("rollback;\n")
    t.check(w.sees(r"\w> $") and count() == before, "and is forgotten with it: %r" % w.seen)
    w.type(".forcewrites off\n")
    w.sees("> $")
    w.type("rollback;\n")
    t.check(w.sees(r"no transaction.*> $"), "without a transaction: %r" % w.seen)


def deferred_keys(t, args):
    """A commit that fails on a deferred foreign key leaves the transaction open: what lacks can be added. A restart ends it."""
    node = Node(args.rqd, flags=["-fk"])
    node.start()
    node.wait_ready()
    s = Shell(args.rqsql, node, node.work_dir)
    s.run("CREATE TABLE owner(id INTEGER PRIMARY KEY);\nCREATE TABLE dog(owner INTEGER REFERENCES owner DEFERRABLE INITIALLY DEFERRED);\n")
    w = Terminal(s)
    w.sees("> $")
    for last, dogs in (("insert into owner values(7);\ncommit;", "n\n1\n"), ("rollback;", "n\n1\n")):
        w.type("begin;\n")
        w.sees(r"\*> $")
        w.type("insert into dog values(%d);\n" % (7 if "7" in last else 8))
        w.sees(r"affected.*\*> $")
        w.type("commit;\n")
        t.check(w.sees(r"FOREIGN KEY.*still open.*\*> $"), "it is still open, and the prompt says so: %r" % w.seen)
        for line in last.split("\n"):
            w.type(line + "\n")
            w.sees("> $")
        found = s.run("SELECT count(*) AS n FROM dog", "-m", "csv")[1]
        t.check(re.search(r"\w> $", w.seen) and "Error" not in w.seen and found == dogs, "%r ends it: %r, %r" % (last, w.seen, found))
    for first in ("begin", "savepoint a"):
        w.type(first + "; delete from dog;\n")
        w.sees(r"affected.*\*> $")
        node.stop()
        node.start()
        node.wait_ready()
        w.type("insert into dog values(7);\n")
        t.check(w.sees(r"Error.*%s.*\*> $" % proxy_form.either("is over", "was lost")), "%s, and a restart: nothing runs by itself: %r" % (first, w.seen))
        w.type("commit; select count(*) || ' left' from dog;\n")
        t.check(w.sees(proxy_form.either("nothing of this transaction was kept", "none of it was committed") + r".*1 left.*\w> $"), "its COMMIT says so, and the shell goes on: %r" % w.seen)
    w.leave()
    node.remove()


def lost_commit(t, s):
    """A transaction is open at one node: no other one is asked about it, whatever happens to that."""
    port, document = free_port(), '{"version":"1","results":[{"rows_affected":1}],"session":"tname"}'
    Double(port, lambda request: (document, "insert" in request))
    w = Terminal(s, "-H", "127.0.0.1:%d" % port, "-a", "127.0.0.1:%d" % s.node.http_port, where=False)
    w.sees("> $")
    for line in ("begin;", "insert into t values(1);"):
        w.type(line + "\n")
        w.sees(r"\*> $")
    w.type(".ready\n")
    t.check(w.sees(r"Connection refused.*ready\r\n.*\*> $"), "another node answers what is no part of it: %r" % w.seen)
    Double(port, lambda request: (None, True) if "COMMIT" in request else (document, False))
    w.type("commit;\n")
    if t.check(w.sees("doesn't say yet"), "the node gets the commit and goes: %r" % w.seen):
        Double(port, lambda request: (document.replace("tname", "-0"), "COMMIT" in request))
        t.check(w.sees(r"1 row affected.*\w> $"), "it is asked again when it is back: %r" % w.seen)
    w.leave()


def without_sessions(t, s):
    """A node of rqlite would keep a lone BEGIN for all its clients: it gets none."""
    port, got = free_port(), []
    Double(port, lambda request: (got.append(request) or (None if "delete" in request else '{"results":[{"rows_affected":1}]}'), "insert" in request))
    w = Terminal(s, "-H", "127.0.0.1:%d" % port, where=False)
    w.sees("> $")
    w.type("delete from t;\n")
    w.sees(r"it is unknown whether.*> $")
    w.type("begin;\n")
    t.check(w.sees(r"wait here.*\*> $"), "the statements wait: %r" % w.seen)
    w.type("insert into t values(1); commit;\n")
    t.check(w.sees(r"1 row affected.*\w> $") and "&transaction" in got[-1] and not any("BEGIN" in request.upper() for request in got), "and go together: %r" % got)
    w.leave()


def repeated(t, s):
    """Parameters, and a statement that runs again."""
    code, out, err = s.run(".param set :a 'x y'\n.param set $b \"'5'\"\n.parameter set c 5\n.param set @d NULL\n.param set e \"x'00ff'\"\n.mode csv\n"
                           "SELECT :a AS a, typeof($b) AS b, typeof(:c) AS c, typeof(@d) AS d, hex(:e) AS e;\n.param unset a\n.param list\nSELECT :a;\n.param clear\n.param\n")
    t.check(code == 1 and out == 'a,b,c,d,e\nx y,text,integer,null,00FF\n:b "5"\n:c 5\n:d null\n:e "x\'00ff\'"\n' and "has no value" in err, "parameters: %d %r %r" % (code, out, err))
    for text, kind, shown in (("2024-01-02", "text", "2024-01-02"), ("'2024-01-02'", "text", "2024-01-02"), ("01067", "text", "01067"), ("10.0.0.1", "text", "10.0.0.1"), ("-", "text", "-"),
                              ("3f2504e0-4f89-11d3-9a0c-0305e82c3301", "text", "3f2504e0-4f89-11d3-9a0c-0305e82c3301"), ("1.", "text", "1."), ("-0.5e+3", "real", "-500.0"), ("0", "integer", "0"),
                              ("x'0041'", "blob", "x'0041'"), ("X''", "blob", "x''"), ("\"x'0041'\"", "blob", "x'0041'"), ("'a'' b'", "text", "a' b"), ("\"'a'' b'\"", "text", "a' b"), ("''", "text", "")):
        code, out, err = s.run(".param set :v %s\nSELECT typeof(:v) AS kind, :v AS v;\n" % text, "-m", "line")
        t.check(out == "kind = %s\n   v = %s\n" % (kind, shown), "a parameter written as %s: %d %r %r" % (text, code, out, err))
    code, out, err = s.run(".param set 1\n.param set ? 5\n.param unset x\n.watch\n.watch x\n", *GO_ON)
    t.check(code == 1 and len(err.splitlines()) == 5 and out == "", "mistakes with them: %r" % err)
    code, out, err = s.run("SELECT 7 AS n;\n.watch 0.1 3\n", "-m", "ndjson")
    t.check(code == 0 and out == '{"n":7}\n' * 4, ".watch: %d %r %r" % (code, out, err))


def cancel(t, s, w):
    """Ctrl-C ends the statement on the node, too."""
    w.type("with recursive c(x) as (select 1 union all select x + 1 from c) select count(*) from c;\n")
    before, deadline = s.node.cpu_seconds(), time.monotonic() + 30
    while s.node.cpu_seconds() < before + 0.2 and time.monotonic() < deadline:
        time.sleep(0.1)
    w.type(CTRL_C)
    t.check(w.sees("cancelled.*> ") and "may still have been applied" not in w.seen, "Ctrl-C ends a statement: %r" % w.seen)
    deadline = time.monotonic() + 60
    busy = 1.0
    while busy > 0.5 and time.monotonic() < deadline:
        before = s.node.cpu_seconds()
        time.sleep(1)
        busy = s.node.cpu_seconds() - before
    t.check(busy <= 0.5, "the node is quiet afterwards: %.2f s of CPU in a second" % busy)


def on_a_node(t, args, *parts):
    node = Node(args.rqd, flags=["-transaction-turn-timeout", "60s"])
    try:
        node.start()
        node.wait_ready()
        for part in parts:
            part(t, Shell(args.rqsql, node, node.work_dir))
        if t.failed:
            node.dump_log()
    finally:
        node.remove()


@guide_form.plain
def direct_connections(t, args):
    on_a_node(t, args, cluster, hosts, lost_commit, without_sessions)
    if not proxy_form.is_on():  # proxying/traffic.py has the proxy's own TLS
        secured(t, args)


def main():
    exit_on_sigterm()
    parser = argparse.ArgumentParser()
    parser.add_argument("--rqd", required=True)
    parser.add_argument("--rqsql", help="default: beside rqd")
    proxy_form.add_switch(parser)
    guide_form.add_switch(parser)
    args = parser.parse_args()
    args.rqsql = args.rqsql or os.path.join(os.path.dirname(args.rqd), "rqsql")
    t = Tally()
    on_a_node(t, args, scripts, transactions, read_only_transactions, around_transactions, concurrent_transactions, broken_off, groups, repeated, data, of_psql,
              large, as_rqlite, typing, *([cluster_as_owner] if guide_form.is_on() else []))
    deferred_keys(t, args)
    with guide_form.form_of(direct_connections):
        direct_connections(t, args)
    return t.finish()


if __name__ == "__main__":
    sys.exit(main())
