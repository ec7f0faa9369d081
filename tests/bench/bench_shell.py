#!/usr/bin/env python3
"""Benchmark of the shell: a million rows in and out of a node, as people move them; alone or beside rqlite's shell and
node, turn by turn. See README.md.
"""

import argparse
import csv
import json
import os
import shutil
import sqlite3
import statistics
import subprocess
import sys
import tempfile
import time

HERE = os.path.dirname(os.path.abspath(__file__))
sys.path.insert(0, os.path.join(HERE, "../system"))
from bench import BenchError, report
from rqnode import HttpFailure, Node, NodeError, exit_on_sigterm

ROWS = 1000000
CASES = {                       # what is typed; {} is the file
    "import_file": ".restore {}.db",
    "dump_sql": ".dump {}.sql",
    "select_csv": ".mode csv\n.output {}.out\nSELECT * FROM t;",
    "import_sql": ".restore {}.text",
    "import_csv": ".import {}.csv t",
}
OURS = {"import_csv"}           # rqlite's shell has no such command


def make_files(base, rows):
    """The same rows as a SQLite file, as SQL, and as CSV."""
    db = sqlite3.connect(base + ".db")
    db.execute("PRAGMA journal_mode=OFF")
    db.execute("CREATE TABLE t(id INTEGER PRIMARY KEY, name TEXT, v REAL)")
    db.executemany("INSERT INTO t VALUES(?, ?, ?)", ((i, "the name of row %d" % i, i / 7) for i in range(1, rows + 1)))
    db.commit()
    with open(base + ".text", "w", encoding="utf-8") as f:
        f.writelines(line + "\n" for line in db.iterdump())
    with open(base + ".csv", "w", encoding="utf-8", newline="") as f:
        writer = csv.writer(f)
        writer.writerow(("id", "name", "v"))
        writer.writerows(db.execute("SELECT * FROM t"))
    db.close()


class Side:
    def __init__(self, label, server, shell, folder):
        self.label, self.server, self.shell, self.folder, self.node = label, server, shell, folder, None
        self.start()

    def start(self):
        if self.node is not None:
            self.node.kill_tree()
            self.node.remove()
        self.node = Node(self.server, self.folder)
        self.node.start()
        self.node.wait_ready(30)

    def ask(self, path, sql):
        answer = json.loads(self.node.client(120).request("POST", path, json.dumps([sql])).body)
        if "error" in str(answer):
            raise BenchError("%s: %s" % (sql, str(answer)[:200]))
        return answer

    def count(self):
        return self.ask("/db/query?level=strong", "SELECT count(*) FROM t")["results"][0]["values"][0][0]

    def run(self, typed, timeout):
        """Seconds, and the most memory that the shell took."""
        peak = 0
        begin = time.monotonic()
        with tempfile.TemporaryFile("w+") as output:
            shell = subprocess.Popen([self.shell, "-H", "127.0.0.1", "-p", str(self.node.http_port)], stdin=subprocess.PIPE, stdout=output,
                                     stderr=output, text=True)
            shell.stdin.write(typed + "\n.quit\n")
            shell.stdin.close()
            while shell.poll() is None:
                try:
                    with open("/proc/%d/status" % shell.pid, encoding="ascii") as f:
                        peak = max([peak, *(int(line.split()[1]) for line in f if line.startswith("VmHWM"))])
                except OSError:
                    pass
                if time.monotonic() - begin > timeout:
                    shell.kill()
                    shell.wait()
                    raise BenchError("not done within %.0f s" % timeout)
                time.sleep(0.01)
            seconds = time.monotonic() - begin
            output.seek(0)
            said = output.read()
        if "ERR" in said or "Error" in said:
            raise BenchError(said[:300])
        return {"seconds": seconds, "shell MiB": peak / 1024}


def lines_of(path):
    with open(path, "rb") as f:
        return sum(piece.count(b"\n") for piece in iter(lambda: f.read(1 << 20), b""))


def measure(side, case, base, args):
    mine = "%s-%s" % (base, side.label)
    if case in ("import_sql", "import_csv", "import_file"):
        side.ask("/db/execute", "DROP TABLE IF EXISTS t")
        if case == "import_csv":
            side.ask("/db/execute", "CREATE TABLE t(id INTEGER PRIMARY KEY, name TEXT, v REAL)")
        found = side.run(CASES[case].format(base), args.timeout)
        if side.count() != args.rows:
            raise BenchError("%s: %d rows" % (case, side.count()))
        return found
    found = side.run(CASES[case].format(mine), args.timeout)
    written = mine + (".sql" if case == "dump_sql" else ".out")
    if lines_of(written) < args.rows:
        raise BenchError("%s: %d lines" % (case, lines_of(written)))
    os.unlink(written)
    return found


def main():
    parser = argparse.ArgumentParser(description=__doc__.splitlines()[0])
    parser.add_argument("--rqd", default=os.path.join(HERE, "../../build-package/bin/rqd"), help="the shell lies beside it")
    parser.add_argument("--peer", help="rqlited, with rqlite beside it")
    parser.add_argument("--cases", default=",".join(CASES), help="of: " + ", ".join(CASES))
    parser.add_argument("--rounds", type=int, default=3)
    parser.add_argument("--rows", type=int, default=ROWS)
    parser.add_argument("--timeout", type=float, default=120.0, help="seconds for one case")
    parser.add_argument("--dir", help="parent of the data directories (default: temporary)")
    args = parser.parse_args()
    cases = args.cases.split(",")
    if set(cases) - set(CASES):
        parser.error("unknown cases: %s" % ", ".join(sorted(set(cases) - set(CASES))))
    exit_on_sigterm()
    temp = tempfile.mkdtemp(prefix="rqbench-", dir=args.dir)
    base, sides, figures, failed, given_up = os.path.join(temp, "rows"), [], {case: {} for case in cases}, 0, set()
    try:
        make_files(base, args.rows)
        for label, server, shell in (("rq", args.rqd, "rqsql"), ("rqlite", args.peer, "rqlite")):
            if server:
                sides.append(Side(label, server, os.path.join(os.path.dirname(os.path.abspath(server)), shell), temp))
        for number in range(1, args.rounds + 1):
            for case in cases:
                for side in sides:
                    if (side.label, case) in given_up or (side.label == "rqlite" and case in OURS):
                        continue
                    try:
                        found = measure(side, case, base, args)
                    except (BenchError, HttpFailure, NodeError, KeyError, ValueError, OSError) as e:
                        print("FAIL %s %s: %s" % (side.label, case, e), flush=True)
                        failed += side.label == "rq"
                        given_up.add((side.label, case))
                        side.start()
                        side.run(CASES["import_file"].format(base), args.timeout)
                        continue
                    figures[case].setdefault(side.label, []).append(found)
                    print("round %d %-12s %-7s %s" % (number, case, side.label, "  ".join("%s %.1f" % item for item in found.items())), flush=True)
        print()
        report({case: {label: {m: statistics.median(r[m] for r in results) for m in results[0]} for label, results in by.items()}
                for case, by in figures.items() if "rq" in by}, [s.label for s in sides])
    finally:
        for side in sides:
            side.node.kill_tree()
            side.node.remove()
        shutil.rmtree(temp, ignore_errors=True)
    return 1 if failed else 0


if __name__ == "__main__":
    sys.exit(main())
