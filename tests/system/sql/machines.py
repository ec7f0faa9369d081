#!/usr/bin/env python3
"""The same writes (machines.sql) come to the same content on unlike machines, compared to the last bit.

usage: machines.py --rqd build-package/bin/rqd    a node, and one without the CPU's newer instructions and with another time zone and locale
tests/packaging/mixed_cluster.py compares amd64 with arm64.
"""

import json
import os
import sqlite3
import sys

HERE = os.path.dirname(os.path.abspath(__file__))
sys.path.insert(0, os.path.join(HERE, ".."))
import cases

OTHER = ("env", "GLIBC_TUNABLES=glibc.cpu.hwcaps=-AVX2,-FMA,-FMA4,-AVX2_Usable,-FMA_Usable,-FMA4_Usable", "TZ=Asia/Tokyo", "LC_ALL=C")
with open(os.path.join(HERE, "machines.sql"), encoding="utf-8") as script:
    WRITES = script.read().splitlines()


def lines_of(backup):
    """Each row as a line. Columns that are computed when they are read would be this program's."""
    db = sqlite3.connect(":memory:")
    db.deserialize(backup[:18] + b"\1\1" + backup[20:])
    lines = []
    for name, sql in db.execute("SELECT name, sql FROM sqlite_schema WHERE type = 'table'").fetchall():
        lines.append(sql)
        columns = ['"%s"' % c.replace('"', '""') for c, in db.execute("SELECT name FROM pragma_table_xinfo(?) WHERE hidden IN (0, 3)", (name,))]
        lines += ["%s %s" % (name, [v.hex() if isinstance(v, float) else v for v in row])
                  for row in db.execute('SELECT %s FROM "%s"' % (", ".join(columns), name)).fetchall()]
    return lines


def compare(check, one, other, what):
    unlike = [pair for pair in zip(one, other) if pair[0] != pair[1]]
    check(len(one) > 100000 and len(one) == len(other) and not unlike,
          "%s: %d and %d lines, %d differ, first %s" % (what, len(one), len(other), len(unlike), unlike[:1]))


def hidden_instructions(c):
    contents = []
    for name, prefix in (("n1", ()), ("n2", OTHER)):
        node = c.node(name, prefix=prefix)
        node.wait_ready()
        client = node.client(300.0)
        answer = client.request("POST", "/db/execute", json.dumps(WRITES).encode())
        errors = [r["error"] for r in json.loads(answer.body)["results"] if "error" in r]
        c.need(not errors, "writes: %s" % errors)
        contents.append(lines_of(client.request("GET", "/db/backup").body))
        # An index on an expression serves a reader, who computes the expression itself.
        found = client.request("POST", "/db/query", b'["SELECT count(*) FROM number a JOIN number b INDEXED BY number_grown ON b.grown = exp(a.x / 9000) AND b.id = a.id",'
                               b'"PRAGMA integrity_check"]')
        contents[-1].append(found.body.decode())
        c.check('"ok"' in contents[-1][-1], "indexes: %s" % contents[-1][-1])
        node.stop()
    compare(c.check, *contents, "with and without newer instructions")


def main():
    sys.exit(cases.main([hidden_instructions], cases.Case, cases.arguments(__doc__).parse_args()))


if __name__ == "__main__":
    main()
