#!/usr/bin/env python3
"""Random tables as Python's csv module writes them: /db/load takes each as it is, or refuses it with advice, and with
the advice followed takes it. What /db/query?fmt=csv gives back is read by that module, and must be the same table.

--seed N makes the same ones again; --seconds says how long, --tables how many at most.
"""

import csv
import io
import os
import random
import re
import sys
import time
import urllib.parse

sys.path.insert(0, os.path.join(os.path.dirname(os.path.abspath(__file__)), ".."))
import cases

WORDS = ("Ann", "bread", "Zoë", "x", "new york", "o'neil", "b.c", "no", "C:")
SIGNS = (",", ";", "\t", "|", '"', '""', "\n", "\r\n", " ", "  ", ", ", "; ", "'", "-", "+", ":", "=", "\\", "€")
VALUES = ("007", "1e5", "12", "-3", "1,50", "1.234,5", "2024-01-02", "10:30", "5%", "a@example.com", "TRUE")  # in a column of texts
COMMA_NUMBERS = {"12": 12.0, "-3": -3.0, "1,50": 1.5, "1.234,5": 1234.5}  # those among them that are numbers with a decimal comma
NAMES = ("id", "name", "city", "Preis", "first name", "größe", "e-mail", "total_sum", "day", "note")
ODD_NAMES = ("Temp, C", "a;b", 'say "hi"', "x|y", "two\nlines", "tab\there")
DIALECTS = {"comma": ",", "semicolon": ";", "tab": "\t"}
# What a refusal may ask for. Each parameter decides: it is asked for once.
ASKED = re.compile(r"pass (separator|header|escape|null|decimal)=")
# Whole texts that have a meaning of their own in CSV, and are refused for it.
ODD_ADVICE = ("this is a table formatted for display", "the file begins with")
SHOWN_BYTES = 400


def text_of(rng, has_values):
    if rng.random() < 0.08:
        return ""
    if has_values and rng.random() < 0.15:
        return rng.choice(VALUES)
    return "".join(rng.choice(WORDS if rng.random() < 0.6 else SIGNS) for _ in range(rng.randrange(1, 5)))


def value_of(rng, kind, has_values):
    if kind == "text":
        return text_of(rng, has_values)
    if rng.random() < 0.1:
        return ""
    if kind == "integer":
        return rng.randrange(-5000, 5000)
    if kind == "real":
        return rng.randrange(-9999, 9999) / 8
    return "20%02d-%02d-%02d" % (rng.randrange(30), rng.randrange(1, 13), rng.randrange(1, 29))


def is_same(found, value):
    """5.0 may have become the number 5. A tuple lists the values that are right."""
    if isinstance(value, tuple):
        return any(is_same(found, one) for one in value)
    return found == str(value) or (isinstance(value, float) and found != "" and "," not in found and float(found) == value)


def difference(found, wanted):
    """The first rows that differ, and None if there are none."""
    for i, row in enumerate(wanted):
        if i >= len(found) or len(found[i]) != len(row) or not all(map(is_same, found[i], row)):
            return "line %d of %d is %s, not %s" % (i, len(wanted), found[i] if i < len(found) else "missing", row)
    return None if len(found) == len(wanted) else "%d lines, not %d" % (len(found), len(wanted))


class Table:
    """A table and the file that it is written to."""

    def __init__(self, rng):
        count = rng.randrange(1, 9)
        self.has_header = rng.random() < 0.7
        kinds = [rng.choice(("text", "text", "integer", "real", "day")) for _ in range(count)]
        # A text above numbers or addresses is a name: without a header a column of texts has none.
        self.rows = [[value_of(rng, kind, self.has_header) for kind in kinds] for _ in range(rng.choice((1, 2, 3, 5, 30)))]
        self.rows = [row for row in self.rows if count == 1 or any(v != "" for v in row)] or [["x"] * count]  # ",," is no row
        self.names = rng.sample(NAMES, count)
        if count > 1 and rng.random() < 0.15:
            self.names[rng.randrange(count)] = rng.choice(ODD_NAMES)
        if count > 1 and rng.random() < 0.15:
            self.names[0] = ""  # the index of pandas
        self.separator = rng.choice(list(DIALECTS))
        self.quoting = rng.choice((csv.QUOTE_MINIMAL, csv.QUOTE_ALL, csv.QUOTE_NONNUMERIC))
        self.end = rng.choice(("\n", "\r\n"))
        if self.separator == "tab" and self.is_also_a_table_without_quotes():
            self.separator = "comma"
        self.file = self.text().encode(rng.choice(("utf-8", "utf-8-sig")))
        # What each parameter says of this file, once it is asked for.
        self.truth = {"separator": self.separator, "header": "yes" if self.has_header else "no", "escape": "none", "null": "", "decimal": "point"}
        self.told = {}
        if rng.random() < 0.3:
            self.told["header"] = self.truth["header"]
        # A column of "a|b" is the same file as two columns with | between.
        if rng.random() < 0.2 or (count == 1 and not self.has_header):
            self.told["separator"] = self.separator

    def text(self):
        out = io.StringIO()
        writer = csv.writer(out, delimiter=DIALECTS[self.separator], quoting=self.quoting, lineterminator=self.end)
        if self.has_header:
            writer.writerow(self.names)
        writer.writerows(self.rows)
        return out.getvalue()

    def is_also_a_table_without_quotes(self):
        """A value has a line end and tabs in such places that each line has as many tabs. A program that knows no
        quotes writes the same file for another table, so no reader can tell which is meant."""
        is_broken = any("\n" in v and "\t" in v for row in self.rows for v in map(str, row))
        return is_broken and len({line.count("\t") for line in self.text().splitlines() if line.strip()}) == 1

    def wanted(self):
        names = [name or "c1" for name in self.names] if self.has_header else ["c%d" % (i + 1) for i in range(len(self.names))]
        return [names, *zip(*map(self.stored, zip(*self.rows)))]

    def stored(self, column):
        """A column of nothing but numbers with decimal commas is numeric. An empty value in quotes may keep it a column of texts."""
        values = set(column) - {""}
        shows_comma = "1.234,5" in values or ("1,50" in values and self.separator == "semicolon")
        if self.told.keys() & {"decimal", "ask"} or not shows_comma or not values <= COMMA_NUMBERS.keys():
            return column
        return [value and ((value, COMMA_NUMBERS[value]) if "" in column else COMMA_NUMBERS[value]) for value in column]


def load(client, table):
    """Follows the advice of refusals. None: it is loaded; else the last refusal."""
    while True:
        answer = client.request("POST", "/db/load?" + urllib.parse.urlencode({"table": "t", **table.told}), table.file)
        text = answer.body.decode()
        if answer.status == 200 and '"error"' not in text:
            return None
        asked = [name for name in ASKED.findall(text) if name not in table.told]
        if not asked and "To keep the text, pass ask=no" in text and "ask" not in table.told:
            table.told |= {"ask": "no", **table.truth}
            del table.told["decimal"]
            continue
        if not asked:
            return text
        table.told[asked[0]] = table.truth[asked[0]]


def exported(client):
    answer = client.request("GET", "/db/query?fmt=csv&q=SELECT%20*%20FROM%20t%20ORDER%20BY%20rowid")
    rows = list(csv.reader(io.StringIO(answer.body.decode(), newline="")))
    return [[("" if v == "\\N" else v) for v in row] for row in rows]  # a row of NULLs begins so


def tables_of_python(case):
    node = case.node("n1")
    node.wait_ready()
    client = node.client(30)
    seed, loaded, at_once, refused = case.args.seed, 0, 0, 0
    end = time.monotonic() + case.args.seconds
    while seed < case.args.seed + case.args.tables and time.monotonic() < end:
        table = Table(random.Random(seed))
        told = dict(table.told)
        refusal = load(client, table)
        if refusal is not None:
            refused += 1
            expected = ODD_ADVICE if table.file.decode("utf-8-sig").strip() else ("the file is empty",)
            case.check(any(advice in refusal for advice in expected), "seed %d: refused without advice, told %s: %s\n%r" % (seed, table.told, refusal, table.file[:SHOWN_BYTES]))
        else:
            loaded, at_once = loaded + 1, at_once + (table.told == told)
            wrong = difference(exported(client), table.wanted())
            case.check(wrong is None, "seed %d: told %s: %s\n%r" % (seed, table.told, wrong, table.file[:SHOWN_BYTES]))
            client.request("POST", "/db/execute", b'["DROP TABLE t"]')
        seed += 1
    print("%d tables: %d loaded, %d of them without a question, %d refused" % (seed - case.args.seed, loaded, at_once, refused))
    case.check(at_once * 2 > loaded > refused * 20, "most are loaded")


if __name__ == "__main__":
    parser = cases.arguments(__doc__)
    parser.add_argument("--seed", type=int, default=1)
    parser.add_argument("--seconds", type=float, default=3600)
    parser.add_argument("--tables", type=int, default=1500)
    sys.exit(cases.main([tables_of_python], cases.Case, parser.parse_args()))
