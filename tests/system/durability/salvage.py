#!/usr/bin/env python3
"""Damaged pages on a single node: rqd doctor, rqd accept-damage, and the manual's steps for salvage."""

import json
import os
import re
import subprocess
import sys
from pathlib import Path

sys.path.insert(0, os.path.join(os.path.dirname(os.path.abspath(__file__)), ".."))
import cases
from cluster_nodes import ask, execute, query

PAGE, ROWS, LONG = 4096, 6000, 60.0
FILL = (f"WITH c(i) AS (VALUES(1) UNION ALL SELECT i + 1 FROM c WHERE i < {ROWS}) "
        "INSERT INTO t SELECT i, printf('row %d %.100c', i, 'x') FROM c")
BASES = {"default": "", "shop": "/databases/shop"}


def filled(c):
    """A stopped node, and the directory of each database."""
    node = c.node("n1")
    node.wait_ready(LONG)
    number = json.loads(ask(node, "PUT", BASES["shop"]).body)["id"]
    for base in BASES.values():
        execute(node, "CREATE TABLE t(id INTEGER PRIMARY KEY, v)", FILL, base=base)
    node.stop()
    store = Path(node.data_dir, "store")
    return node, {"default": store, "shop": store / "databases" / str(number)}


def tear(directory, row):
    """Returns the number of the damaged page."""
    with (directory / "db.sqlite").open("r+b") as file:
        page = file.read().index(b"row %d " % row) // PAGE
        file.seek(page * PAGE)
        file.write(b"\xff" * 64)
    return page + 1


def rqd(c, *words):
    return subprocess.run([c.args.rqd, *words], capture_output=True, text=True, timeout=LONG, check=False)


def findings(c, node):
    checks = json.loads(rqd(c, "doctor", "--json", node.data_dir).stdout)["checks"]
    return [f"{check['state']} {check['text']}" for check in checks if check["check"] == "pages"]


def contents(node):
    return {path: path.read_bytes() for path in Path(node.data_dir, "store").rglob("*") if path.is_file()}


def doctor_names_the_database_and_its_pages(c):
    node, directories = filled(c)
    pages = [tear(directories["shop"], row) for row in (1000, 5000)]
    (directories["default"] / "sums").unlink()
    before = contents(node)
    found = findings(c, node)
    c.check(len(found) == 2 and found[0].startswith(f'CRITICAL database "shop" is damaged: pages {pages[0]}, {pages[1]} of '), str(found))
    c.check(found[-1].startswith("OK ") and "have none until the node has run" in found[-1], f"missing checksums are no damage: {found}")
    c.check(contents(node) == before, "the doctor changes nothing")

    for words, text in ((["--database", "nowhere", node.data_dir], "Cannot find"), ([], "Usage"), ([node.work_dir], "Cannot open")):
        done = rqd(c, "accept-damage", *words)
        c.check(done.returncode != 0 and text in done.stderr, str(done))
    for name in ("default", directories["shop"].name):
        c.check(rqd(c, "accept-damage", f"--database={name}", node.data_dir).returncode == 0, f"{name} is accepted")
    found = findings(c, node)
    c.check(len(found) == 1 and found[0].endswith("in 2 databases match their checksums"), str(found))

    with (directories["default"] / "db.sqlite").open("r+b") as file:
        file.write(b"no header")
    node.start()
    node.wait_ready(LONG)
    node.stop()
    c.check("quarantined" in findings(c, node)[0], "the empty database in its place doesn't pass for the damaged one")
    done = rqd(c, "accept-damage", node.data_dir)
    c.check(done.returncode == 1 and "store/aside" in done.stderr, str(done))


def the_manual_salvages_the_other_rows(c):
    manual = Path(cases.ROOT, "docs/troubleshooting.md").read_text().split("### Salvaging a database", 1)[1]
    accept, export, load = re.findall(r"```sh\n(.*?)```", manual, re.S)[:3]
    node, directories = filled(c)
    programs = os.path.dirname(os.path.abspath(c.args.rqd))

    def shell(script, name):
        script = script.replace("/var/lib/rq", node.data_dir).replace("shop", name).replace("rqctl ", f"rqctl -H {node.address()} ")
        return subprocess.run(["sh", "-c", script], cwd=node.work_dir, capture_output=True, text=True, timeout=LONG, check=False,
                              env={**os.environ, "PATH": programs + os.pathsep + os.environ["PATH"]})

    for name, base in BASES.items():
        page = tear(directories[name], 1000)
        node.start()
        node.wait_ready(LONG)
        c.check(ask(node, "POST", base + "/db/execute?timeout=200ms", ["UPDATE t SET v = 'new' WHERE id = 1000"]).status in (503, 504),
                "a write to the page waits in the log, or is refused")
        c.check(rqd(c, "accept-damage", node.data_dir).returncode == 1, "it is refused while the node runs")
        node.stop()
        done = shell(accept, name)
        c.need(done.returncode == 0 and f"page {page} of" in done.stdout, str(done))
        node.start()
        node.wait_ready(LONG)
        shell(export, name)
        done = shell(load.replace(" load ", " load --yes "), name)
        c.need(done.returncode == 0, str(done))
        execute(node, "INSERT INTO t VALUES(1000, 'again')", base=base)
        count = query(node, "SELECT count(*) FROM t WHERE v = printf('row %d %.100c', id, 'x')", base=base)[0][0]
        c.check(ROWS - PAGE // 100 <= count < ROWS, f"{count} rows are left")
        c.check(query(node, "PRAGMA integrity_check", base=base) == [("ok",)], "the database is sound")
        node.stop()
        subprocess.run("rm -rf damaged.db* salvaged.db data.damaged", shell=True, cwd=node.work_dir, check=True)


TESTS = [doctor_names_the_database_and_its_pages, the_manual_salvages_the_other_rows]

if __name__ == "__main__":
    sys.exit(cases.main(TESTS, cases.Case, cases.arguments(__doc__).parse_args()))
