#!/usr/bin/env python3
"""Data that a release has stored opens whole: data directories after a power cut, backups, archives and mirrors.

tests/golden/released/VERSION has the samples, and the rows that the release itself returned. Their logs hold writes that
have other outcomes today. `--record VERSION --rqd PATH` makes a new release's samples with its own programs.
"""

import json
import os
import pathlib
import sqlite3
import subprocess
import sys
import tarfile
import tempfile

sys.path.insert(0, os.path.join(os.path.dirname(os.path.abspath(__file__)), ".."))
import cases
from cluster_nodes import Cluster, ask, document, execute, led, query, state_of, wait_for
from rqnode import HANG, Node

SAMPLES = pathlib.Path(cases.ROOT, "tests/golden/released")
DATABASES = ("default", "shop", "notes")
CREDIT, DEBIT = "UPDATE account SET cents = cents + 500 WHERE id = 2", "UPDATE account SET cents = cents - 500 WHERE id = 1"
KEYED = {
    "values": ["INSERT INTO sample VALUES(-1, 157766400000, 9e999, x'ff00fe') RETURNING *"],
    "half": [CREDIT, DEBIT, CREDIT],
    "left-open": [CREDIT, "BEGIN", CREDIT],
}
STALE_INDEX = """CREATE TABLE note(body); CREATE VIRTUAL TABLE search USING fts5(body, content=note);
    INSERT INTO note VALUES('apple'), ('pear'); INSERT INTO search(rowid, body) VALUES(2, 'apple'), (3, 'pear');
    CREATE TABLE answer(question REFERENCES question_temporary(id));"""


def base(database):
    return "/databases/" + database


def post(node, target, body, key=None):
    client = node.client()
    try:
        text = body if isinstance(body, str) else json.dumps(body)
        response = client.request("POST", target, text, {"Idempotency-Key": key} if key else None)
        return [response.status, response.body.decode()]
    finally:
        client.close()


def rqctl(rqd, node, *words):
    command = [os.path.join(os.path.dirname(rqd), "rqctl"), "-H", node.host, "-p", str(node.http_port), *map(str, words)]
    subprocess.run(command, stdin=subprocess.DEVNULL, stdout=subprocess.DEVNULL, check=True, timeout=HANG)


def tables_of(run):
    """All rows, as SQL literals, which no change of the result format affects. run: returns the rows of a query."""
    tables = {}
    for name, sql in run("SELECT name, sql FROM sqlite_schema WHERE type = 'table' AND name NOT LIKE 'sqlite%' "
                         "AND name NOT LIKE 'search_%' ORDER BY name"):
        cells = " || ',' || ".join(f"CASE typeof({column}) WHEN 'real' THEN format('%.3f', {column}) ELSE quote({column}) END"
                                   for column, in run("SELECT name FROM pragma_table_info('%s')" % name))
        tables[name] = [sql, *(row for row, in run("SELECT %s FROM %s ORDER BY rowid" % (cells, name)))]
    if "search" in tables:
        tables["found"] = [row for row, in run("SELECT rowid FROM search WHERE search MATCH 'apple'")]
    return tables


def content(node, level="strong"):
    def of(database):
        def run(sql):
            return query(node, sql, level, base=base(database))
        return {"foreign keys": run("PRAGMA foreign_keys")[0][0], "tables": tables_of(run)}
    return {database: of(database) for database in DATABASES}


# ---------------------------------------------------------------------------- recording

def write(node):
    """Returns the responses to the writes with keys."""
    for database in DATABASES[1:]:
        created = ask(node, "PUT", base(database), {})
        assert created.status == 201, created.body
    for database in DATABASES[:2]:
        url = base(database)
        execute(node, "CREATE TABLE account(id INTEGER PRIMARY KEY, cents INTEGER CHECK(cents >= 0))",
                "INSERT INTO account VALUES(1, 100), (2, 100)", "CREATE TABLE book(id INTEGER PRIMARY KEY, title TEXT)",
                "CREATE TABLE review(book REFERENCES book ON DELETE CASCADE)", "CREATE TABLE loan(book REFERENCES book ON DELETE SET NULL)",
                "INSERT INTO book VALUES(1, 'Atlas')", "INSERT INTO review VALUES(1), (1)", "INSERT INTO loan VALUES(1)",
                "CREATE TABLE sample(flag BOOLEAN, born DATETIME, ceiling REAL, token TEXT)", "CREATE TABLE item(price REAL)", base=url)
        for statements in ([DEBIT, CREDIT], [CREDIT + "; " + DEBIT], ["BEGIN", DEBIT, CREDIT, "COMMIT"],
                           ["INSERT OR FAIL INTO account VALUES(3, 1), (4, -1)"], ["INSERT INTO loan VALUES(9)"],
                           ["ALTER TABLE account ADD COLUMN rate REAL DEFAULT 9007199254740993"]):
            post(node, url + "/db/execute", statements)
        post(node, url + "/db/execute?queue&wait", [DEBIT, CREDIT])
        execute(node, "CREATE TABLE new_book(id INTEGER PRIMARY KEY, title TEXT NOT NULL)", "INSERT INTO new_book SELECT * FROM book",
                "DROP TABLE book", "ALTER TABLE new_book RENAME TO book", params="transaction", base=url)
        post(node, url + "/db/load?table=item", "price\n$4.50\n$2.00\n")
        post(node, url + "/db/load?table=product", "id,price\n1,9.5\n2,9.60\n3,10.25\n")
    post(node, base("notes") + "/db/load", STALE_INDEX)
    responses = {key: post(node, base("shop") + "/db/request", statements, key) for key, statements in KEYED.items()}
    post(node, base("shop") + "/db/request", [CREDIT], "half")
    return responses


def pack(path, members):
    def cleaned(member):
        if member.name.endswith(("/run", "/store.runtime")):    # a reboot invalidates these, so the log is replayed
            return None
        return member.replace(uid=0, gid=0, uname="", gname="", deep=False)
    with tarfile.open(path, "w:xz") as archive:
        for name, source in members.items():
            archive.add(source, name, filter=cleaned)


def backup_settings(directory):
    path = directory / "backup.json"
    path.write_text(json.dumps({"type": "file", "interval": "24h", "continuous": True,
                                "sub": {"dir": str(directory / "backup"), "name": "db.sqlite.gz"}}))
    return path


def is_archived(rqd, settings, index):
    listed = subprocess.run([rqd, "restore", "--from", settings, "--list"], capture_output=True, text=True, check=False)
    return any(line.endswith(" to %d" % index) for line in listed.stdout.splitlines())


def record(rqd, to, work):
    to.mkdir(parents=True)
    (work / "backup").mkdir()
    (work / "mirror").mkdir()
    settings = backup_settings(work)
    node = Node(rqd, work, ["-auto-backup", str(settings)])
    node.start()
    node.wait_ready()
    execute(node, "CREATE TABLE first(x)")
    wait_for("a base backup, so that the writes are replayed", HANG, lambda: is_archived(rqd, settings, state_of(node)["applied_index"]))
    responses = write(node)
    expected = content(node, "weak")
    rqctl(rqd, node, "backup", "--all", to / "archive.tar.gz")
    rqctl(rqd, node, "--database", "shop", "mirror", "--once", work / "mirror/shop.db")
    wait_for("the continuous backup", HANG, lambda: is_archived(rqd, settings, state_of(node)["applied_index"]))
    node.kill_tree()
    pack(to / "one-node.tar.xz", {"n1": node.data_dir})
    pack(to / "continuous-backup.tar.xz", {"backup": work / "backup"})
    pack(to / "mirror.tar.xz", {"mirror": work / "mirror"})

    cluster = Cluster(rqd, 3, work)
    cluster.start()
    cluster.wait_ready()
    execute(led(cluster), "CREATE TABLE first(x)")
    cluster.followers()[0].kill_tree()      # it gets the writes from the next version
    assert write(cluster.leader()) == responses and content(cluster.leader(), "weak") == expected
    cluster.kill()
    pack(to / "three-nodes.tar.xz", {node.node_id: node.data_dir for node in cluster})
    (to / "expected.json").write_text(json.dumps({"content": expected, "responses": responses}, indent=1) + "\n")


# ---------------------------------------------------------------------------- opening

class Case(cases.Case):
    def __init__(self, name, args, tally):
        super().__init__(name, args, tally)
        self.work = tempfile.TemporaryDirectory(dir=args.dir)

    def samples(self, *names):
        """For each release: its directory of samples, and a new directory with these of them unpacked."""
        for release in sorted(SAMPLES.iterdir()):
            directory = pathlib.Path(self.work.name, release.name)
            for name in names:
                with tarfile.open(release / (name + ".tar.xz")) as archive:
                    archive.extractall(directory, filter="tar")
            yield release, directory

    def opened(self, directory):
        node = self.node("n1", data_dir=str(directory))
        node.wait_ready()
        return node

    def check_node(self, release, node, level="strong"):
        expected = json.loads((release / "expected.json").read_text())
        for database, found in content(node, level).items():
            self.check(found == expected["content"][database], "%s of %s at %s: %s" % (database, release.name, node.node_id, found))
        for key, statements in KEYED.items():
            response = post(node, base("shop") + "/db/request", statements, key)
            self.check(response == expected["responses"][key], "the retry of %s from %s: %s" % (key, release.name, response))

    def end(self, failed):
        super().end(failed)
        self.work.cleanup()


def one_node_and_its_mirror(c):
    for release, directory in c.samples("one-node", "mirror"):
        node = c.opened(directory / "n1")
        c.check_node(release, node)
        expected = json.loads((release / "expected.json").read_text())["content"]["shop"]["tables"]
        execute(node, "INSERT INTO loan VALUES(1)", base=base("shop"))
        expected["loan"].append("1")
        rqctl(c.args.rqd, node, "--database", "shop", "mirror", "--once", directory / "mirror/shop.db")
        db = sqlite3.connect("file:%s/mirror/shop.db?mode=ro" % directory, uri=True)
        found = tables_of(lambda sql, db=db: db.execute(sql).fetchall())
        db.close()
        c.check(found == expected, "the mirror of %s continues: %s" % (release.name, found))


def three_nodes(c):
    for release, directory in c.samples("three-nodes"):
        cluster = Cluster(c.args.rqd, 3, c.args.dir, data_dirs={i: str(directory / ("n%d" % (i + 1))) for i in range(3)})
        c.nodes.extend(cluster)
        cluster.start()
        cluster.wait_ready()
        for node in cluster:
            c.check_node(release, node)
        document(ask(cluster[0], "POST", base("shop") + "/db/execute", ["INSERT INTO loan VALUES(1)"]))
        rqctl(c.args.rqd, cluster[0], "consistency")


def a_continuous_backup(c):
    for release, directory in c.samples("continuous-backup"):
        subprocess.run([c.args.rqd, "restore", "--from", backup_settings(directory), "--latest", directory / "data"],
                       stdout=subprocess.DEVNULL, check=True, timeout=HANG)
        c.check_node(release, c.opened(directory / "data"))


def an_archive(c):
    for release, directory in c.samples():
        node = c.opened(directory)
        rqctl(c.args.rqd, node, "load", "--all", "--yes", release / "archive.tar.gz")
        c.check_node(release, node)


def main():
    parser = cases.arguments(__doc__)
    parser.add_argument("--record", metavar="VERSION", help="record the samples of this release, whose program --rqd is")
    args = parser.parse_args()
    if not args.record:
        return cases.main([one_node_and_its_mirror, three_nodes, a_continuous_backup, an_archive], Case, args)
    with tempfile.TemporaryDirectory() as work:
        record(os.path.abspath(args.rqd), SAMPLES / args.record, pathlib.Path(work))
    return 0


if __name__ == "__main__":
    sys.exit(main())
