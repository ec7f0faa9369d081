#!/usr/bin/env python3
"""The shell and /db/load read a file alike, and both restore the exports of HTTP, the shell and the console.

web_console/console.py loads FILES in a browser.
"""

import math
import os
import pathlib
import random
import shutil
import struct
import subprocess
import sys

sys.path.insert(0, os.path.join(os.path.dirname(os.path.abspath(__file__)), ".."))
import cases
import rqproxy
from loading.round_trip import NAMES, TEXTS, quoted
from loading.targets import Target
from rqnode import HANG

# The delimiter, the values of a column, and what a new table stores. None: the same texts.
COLUMNS = [
    (";", ["12,50", "1.234,75"], [12.5, 1234.75]),
    (";", ["0,30000000000000004", "2"], [0.1 + 0.2, 2]),
    (";", ["1,5E-03", "2,25E+05", "3,5"], [0.0015, 225000, 3.5]),
    (";", ["1E+05", "-0,5"], [100000, -0.5]),
    (",", ['"1,234.50"', "1.5E+05"], [1234.5, 150000]),
    *((";", ["0,5", odd], None) for odd in ("1,5E-", "1,E+05", "1,5E+05x")),
    (",", ['"1,234.50"', "7"], [1234.5, 7]),
    (",", ["1", "NULL", "3"], [1, None, 3]),
    (",", ["0.5", "3.2e-05", "1E-05", "-1.5E10", "1e+22"], [0.5, 3.2e-05, 1e-05, -1.5e10, 1e22]),
    (",", ["1.000000000000000056e-01", "0.000000000000000000e+00"], [0.1, 0]),
    (",", ["9223372036854775807", "-9223372036854775808"], [2 ** 63 - 1, -2 ** 63]),
    (",", ["3E-12", "101"], None),
    *((",", ["0.5", odd], None) for odd in ("1e5", "1.5e-400", "1.5e+400", "1.5e-", "0.12345678901234567891")),
]
FILES = [(f"id{sign}amount\n" + "".join(f"{i}{sign}{value}\n" for i, value in enumerate(values)), stored or values) for sign, values, stored in COLUMNS]


def by_http(db, content, table, options=""):
    """Returns the error, or None."""
    status, body = db.http("POST", f"/db/load?table={table}&{options}" if table else "/db/load", content)
    return None if status == 200 and b'"error"' not in body else body.decode()


def by_shell(db, content, table, options=""):
    db.file("input", content)
    status, _, errors = db.shell(f".import input {table} {options}\n" if table else ".read input\n")
    return None if status == 0 else errors


def files_are_read_alike(c):
    db = Target(c, rqproxy.started(c, list(c.started(1))), "shop")
    for load in (by_http, by_shell):
        for text, stored in FILES:
            db.sql("DROP TABLE IF EXISTS t")
            found = load(db, text.encode(), "t") or [row[0] for row in db.sql("SELECT amount FROM t")]
            c.check(found == stored, f"{load.__name__}: {text!r}: {found}")
        for odd in ("1e5", "1,5E+400"):
            error = load(db, f"id;amount\n0;0,5\n1;{odd}\n".encode(), "other")
            c.check("would become TEXT" in (error or ""), f"{load.__name__}: {odd}: {error}")
        db.sql("DROP TABLE t", "CREATE TABLE t(id, amount REAL)")
        errors = [load(db, b"id;amount\n1;1.200\n", "t", options) for options in ("", "decimal=comma", "ask=no")]
        load(db, FILES[0][0].encode(), "t")
        c.check("decimal=" in errors[0] and db.sql("SELECT amount FROM t") == [[1200], [1.2], [12.5], [1234.75]], f"{load.__name__}: {errors}")
        for options in ("", "decimal=comma"):
            db.sql("DELETE FROM t")
            found = load(db, b"id;amount\na;1,5E-03\nb;-2,250e5\nc;3,5\nd;1.500E+03\ne;1E+05\n", "t", options) or db.sql("SELECT amount FROM t")
            c.check(found == [[0.0015], [-225000], [3.5], [1500], [100000]], f"{load.__name__}: exponents with {options!r}: {found}")


def literal(rng, kind):
    if rng.random() < 0.15:
        return "NULL"
    if kind == "INTEGER":
        return str(rng.choice((0, -2 ** 63, 2 ** 63 - 1, rng.randrange(-99, 99), rng.getrandbits(rng.randrange(1, 64)))))
    if kind == "REAL":
        value = rng.choice((struct.unpack("d", rng.randbytes(8))[0], rng.uniform(-1, 1) * 10.0 ** rng.randrange(-9, 24),
                            2.0 ** rng.randrange(-1074, 1024), rng.choice((7.0, 1.125, 1e-7, 1e15, 1e21, 2.0 ** -44, math.inf, -math.inf))))
        return repr(value).replace("inf", "1e999").replace("nan", "NULL")
    if kind == "BLOB":
        return f"x'{rng.randbytes(rng.randrange(5)).hex()}'"
    text = rng.choice((*TEXTS, "\\N", "a|b", "1,5", "C:\\new", "a\\\\b", "# no", "\n.quit\n", "AP8="))
    return f"CAST(x'{('a' + text if text.startswith(('-', chr(13))) else text).encode().hex()}' AS TEXT)"  # no formulas


# The first row has values by which a new table gets the same types.
TYPICAL = {"INTEGER": "1", "REAL": "0.5", "TEXT": "'word'", "BLOB": "x'00'"}


def exports_of(db):
    """{(interface, format): file}"""
    rows = "/db/query?q=SELECT+*+FROM+t&"
    files = {("http", form): db.http("GET", rows + "fmt=" + form)[1] for form in ("csv", "ndjson")}
    files["http", "dump"] = db.http("GET", "/dump?tables=t")[1]
    files["shell", "dump"] = db.shell(".dump t\n")[1]
    for form, mode in (("csv", "csv"), ("json", "json"), ("ndjson", "ndjson"), ("sql", "insert t")):
        files["shell", form] = db.shell(f".mode {mode}\n.headers on\nSELECT * FROM t;\n")[1]
    if shutil.which("node"):
        work = pathlib.Path(db.server.work_dir)
        db.file("typed", db.http("GET", rows + "typed")[1])
        subprocess.run(["node", os.path.join(cases.HERE, "loading/console_export.mjs"), (work / "console/table/export.js").as_uri(), "typed"],
                       cwd=work, check=True, timeout=HANG)
        files.update({("console", form): (work / f"console.{form}").read_bytes() for form in ("csv", "json", "sql")})
    return files


def exports_reload_unchanged(c):
    db = Target(c, c.started(1)[0], "shop")
    if not shutil.which("node"):
        print("SKIP the console's exports: Node.js is not installed")
    shutil.copytree(os.path.join(cases.ROOT, "services/gateway/console"), os.path.join(db.server.work_dir, "console"))
    db.file("console/package.json", b'{"type": "module"}')
    for seed in range(c.args.seed, c.args.seed + c.args.count):
        rng = random.Random(seed)
        kinds = rng.sample(list(TYPICAL), 4 if seed % 2 else rng.randrange(1, 4))
        names = [quoted(name) for name in rng.sample([name for name in (*NAMES, "#", "a,b") if name[0] != "-"], len(kinds))]
        create = "CREATE TABLE t(%s)" % ",".join(f"{name} {kind}" for name, kind in zip(names, kinds, strict=True))
        rows = [[TYPICAL[kind] for kind in kinds], *([literal(rng, kind) for kind in kinds] for _ in range(rng.choice((3, 60, 60)))), ["NULL"] * len(kinds)]
        content = "SELECT %s FROM t" % ",".join(f"quote(t.{name}), hex(t.{name})" for name in names)
        wanted = db.sql("DROP TABLE IF EXISTS t", create, "INSERT INTO t VALUES" + ",".join(f"({','.join(row)})" for row in rows), content)
        for (interface, form), file in exports_of(db).items():
            for load in (by_http, by_shell):
                for is_new in {"dump": [True], "sql": [False]}.get(form, [False, True]):
                    db.sql("DROP TABLE IF EXISTS t", *([] if is_new else [create]))
                    error = load(db, file, None if form in ("dump", "sql") else "t", "header=yes" if is_new and load is by_http else "")
                    try:
                        found = [error] if error else db.sql(content)
                    except ValueError as e:
                        found = [str(e)]
                    first = next(((a, b) for a, b in zip(found, wanted, strict=False) if a != b), len(found))
                    c.check(found == wanted, f"seed {seed}: {interface} {form} {load.__name__}, new={is_new}: {file[:40]}: {first!r:.400}")


if __name__ == "__main__":
    parser = cases.arguments(__doc__)
    parser.add_argument("--seed", type=int, default=1)
    parser.add_argument("--count", type=int, default=20)
    sys.exit(cases.main([files_are_read_alike, exports_reload_unchanged], cases.Case, parser.parse_args()))
