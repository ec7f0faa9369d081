#!/usr/bin/env python3
"""Random JSON as parameters, held against Python's json: what it reads arrives, and what it refuses is refused."""

import decimal
import json
import os
import random
import sys

sys.path.insert(0, os.path.join(os.path.dirname(os.path.abspath(__file__)), ".."))
import cases

INT64 = 1 << 63
PIECES = ["a", " ", "ä", "€", "😀", "\0", "\n", "\t", '"', "\\", "/", "'", "\x7f", "\u2028", "x" * 100]
# What people and programs damage a text with.
DAMAGE = ['"', "\\", ",", "[", "]", "{", "}", ":", "0", "-", ".", "e", "\t", "\n", "\x00", "\\u12", "\\x", "nul", "tru", "//", "NaN", "'", "+1"]


def number(rng):
    kind = rng.randrange(6)
    if kind == 0:
        return str(rng.randrange(-100, 100))
    if kind == 1:
        return str(rng.choice((-INT64, INT64 - 1, 0, -1, 2**53 + 1)) + rng.randrange(2) * rng.randrange(-3, 4))
    if kind == 2:
        return repr(rng.uniform(-1000, 1000))
    if kind == 3:
        return "%d.%0*d" % (rng.randrange(10**9), rng.randrange(1, 12), rng.randrange(10))
    if kind == 4:
        return "%d%s%s%d" % (rng.randrange(1, 10**6), rng.choice("eE"), rng.choice(("", "+", "-")), rng.randrange(300))
    return "-0" + rng.choice(("", ".0", ".5", "e5"))


def value(rng):
    kind = rng.randrange(8)
    if kind < 3:
        return number(rng)
    if kind == 3:
        return rng.choice(("null", "true", "false"))
    text = "".join(rng.choice(PIECES) for _ in range(rng.randrange(12)))
    return json.dumps(text, ensure_ascii=rng.random() < 0.5)


def blank(rng):
    return rng.choice(("", "", "", " ", "\n", "\r\n\t "))


def body(rng):
    values = [value(rng) for _ in range(rng.randrange(1, 12))]
    sql = "SELECT " + ", ".join("?%d" % (i + 1) for i in range(len(values)))
    parts = ["[", "[", json.dumps(sql)]
    for v in values:
        parts += [",", v]
    return "".join(part + blank(rng) for part in [*parts, "]", "]"])


def as_sqlite(v):
    """Its type there, and what tells it from others."""
    if v is None:
        return "", None
    if isinstance(v, bool):
        return "integer", int(v)
    if isinstance(v, int) and -INT64 <= v < INT64:
        return "integer", v
    if isinstance(v, (int, float)):
        return "real", float(v)
    return "text", v


def would_be_rounded(v):
    """An integer beyond 64 bits is accepted only if it is how results write a REAL."""
    return isinstance(v, int) and not -2 ** 63 <= v < 2 ** 63 and (abs(v) >= 10 ** 21 or decimal.Decimal(repr(float(v))) != v)


def damaged(rng, text):
    for _ in range(rng.randrange(1, 3)):
        at = rng.randrange(len(text))
        text = text[:at] + rng.choice(("", rng.choice(DAMAGE))) + text[at + rng.randrange(3):]
    return text


def whole_bodies(c):
    node = c.node("n1")
    node.wait_ready()
    client = node.client(30)
    rng = random.Random(c.args.seed)
    for _ in range(c.args.bodies):
        text = body(rng)
        answer = client.request("POST", "/db/query?level=none", text.encode())
        if any(map(would_be_rounded, json.loads(text)[0][1:])):
            c.check(answer.status == 400 and b"more than 64 bits" in answer.body, "%r: %d %r" % (text, answer.status, answer.body[:500]))
            continue
        got = json.loads(answer.body)["results"][0] if answer.status == 200 else {}
        expected = [as_sqlite(v) for v in json.loads(text)[0][1:]]
        arrived = [(kind, float(v) if kind == "real" else v) for kind, v in zip(got.get("types", ()), got.get("values", [()])[0])]
        if not c.check(expected == arrived,
                       "%r: %d %r" % (text, answer.status, answer.body[:500])):
            return


def damaged_bodies(c):
    node = c.node("n1")
    node.wait_ready()
    client = node.client(30)
    rng = random.Random(c.args.seed + 1)
    for _ in range(c.args.bodies):
        text = damaged(rng, body(rng))
        try:
            json.loads(text, parse_constant=lambda name: json.loads(""))
            good = True
        except ValueError:
            good = False
        answer = client.request("POST", "/db/query?level=none", text.encode())
        refused = answer.status == 400 and answer.body.startswith((b"invalid JSON body: line ", b"invalid JSON body: text follows"))
        # Another error may come before what isn't JSON.
        if not c.check(refused != good or (not good and answer.status == 400), "%r, which is %s: %d %r" % (text, "JSON" if good else "none", answer.status, answer.body[:500])):
            return


if __name__ == "__main__":
    parser = cases.arguments(__doc__)
    parser.add_argument("--seed", type=int, default=1)
    parser.add_argument("--bodies", type=int, default=1500)
    sys.exit(cases.main((whole_bodies, damaged_bodies), cases.Case, parser.parse_args()))
