"""Sessions such as ORMs and migration tools send. A session depends only on its seed, and knows no protocol."""

import random
from collections import namedtuple

from like_sqlite import vocabulary as v

# One string of SQL. With several statements it is a script.
Text = namedtuple("Text", "statements args", defaults=(None,))
# The forms of a request:
#   each      every text runs, whatever happens to the others
#   batch     the same, as a Hrana batch
#   chain     a Hrana batch that stops at the first error
#   atomic    a transaction: batch() of libSQL's clients, or the parameter `transaction`
#   migrate   the same with foreign keys off, as migrate() of libSQL's clients sends it
Request = namedtuple("Request", "form texts")
# ending: COMMIT or ROLLBACK, which is sent last, whether or not a transaction is open.
Session = namedtuple("Session", "proxy concurrent foreign_keys requests ending")


def single(sql):
    return Text((sql,))


def sql_of(text):
    return ";\n".join(text.statements)


def ordinary(rng):
    """A few statements that neither begin nor end a transaction. Each is SQL, or (sql, args)."""
    kinds = (
        (18, lambda: [v.fill(rng, v.READS)]),
        (28, lambda: [v.fill(rng, v.WRITES)]),
        (7, lambda: [v.fill(rng, v.FAILURES)]),
        (6, lambda: [v.fill(rng, v.SCHEMA_CHANGES)]),
        (3, lambda: v.rebuild(rng)),
        (6, lambda: [v.fill(rng, v.TEMPORARY_OBJECTS), v.fill(rng, v.TEMPORARY_USES)]),
        (3, lambda: [v.fill(rng, v.TEMPORARY_USES)]),
        (12, lambda: [v.setting(rng)]),
        (5, lambda: ["PRAGMA " + rng.choice(v.SETTINGS)]),
        (3, lambda: [rng.choice(v.DRIVER_SETUP)]),
        (7, lambda: [v.with_parameters(rng)]),
    )
    return rng.choices([make for _, make in kinds], [weight for weight, _ in kinds])[0]()


def body(rng, depth=0):
    """The inside of a transaction."""
    statements = []
    for _ in range(rng.randint(1, 3)):
        statements += savepoint(rng, depth + 1) if depth < 2 and rng.random() < 0.15 else ordinary(rng)
    return statements


def savepoint(rng, depth=0):
    name = rng.choice(v.SAVEPOINTS)
    undo = [rng.choice(("ROLLBACK TO ", "ROLLBACK TRANSACTION TO SAVEPOINT ")) + name, *ordinary(rng)[:rng.randrange(2)]]
    release = [rng.choice(("RELEASE ", "RELEASE SAVEPOINT ")) + name]
    return ["SAVEPOINT " + name, *body(rng, depth), *undo * (rng.random() < 0.4), *release * (rng.random() < 0.9)]


def transaction(rng, inside):
    return [rng.choice(v.BEGINS), *inside, rng.choice(v.COMMITS if rng.random() < 0.7 else v.ROLLBACKS)]


def migration(rng):
    """Tools put the pragmas before BEGIN, after it, or both."""
    off, on = v.setting(rng, "foreign_keys", False), v.setting(rng, "foreign_keys", True)
    inside = [*[off] * rng.randrange(2), *v.rebuild(rng), *[on] * rng.randrange(2), *rng.choice((v.rebuild, ordinary))(rng)]
    return [*[off] * rng.randrange(2), *transaction(rng, inside), *[on] * rng.randrange(2)]


def deferral(rng):
    """A child before its parent."""
    pragma = v.setting(rng, "defer_foreign_keys", True)
    inside = ["INSERT INTO posts(author) VALUES(50)", rng.choice(("INSERT INTO users(id) VALUES(50)", v.fill(rng, v.WRITES)))]
    between = ordinary(rng)[:rng.randrange(2)]      # in SQLite, a statement that uses the database resets the pragma
    return [pragma, *between, *transaction(rng, inside)] if rng.random() < 0.6 else transaction(rng, [pragma, *inside])


def stray(rng):
    return [rng.choice((*v.BEGINS[:2], "COMMIT", "ROLLBACK", "RELEASE a", "ROLLBACK TO a", "SAVEPOINT a"))]


def text_of(rng, statement):
    if isinstance(statement, tuple):
        return Text(statement[:1], statement[1])
    return single(rng.choice(("/* BEGIN; */ ", "-- SELECT\n", "\n ")) + statement if rng.random() < 0.05 else statement)


def script(rng, texts):
    """Many begin like a read. The statements share the first named parameters; those with other parameters are left out."""
    first = [v.fill(rng, v.READS)] * (rng.random() < 0.35)
    args = next((text.args for text in texts if isinstance(text.args, dict) and all(name[1].isalpha() for name in text.args)), None)
    return Text((*first, *(text.statements[0] for text in texts if text.args in (None, args))) or ("SELECT 1",), args)


def pack(rng, statements):
    """Divides the statements into requests."""
    texts, requests = [text_of(rng, s) for s in statements], []
    style = rng.choice(("single", "single", "mixed", "mixed", "whole"))
    while texts:
        count = {"single": 1, "mixed": rng.randint(1, 4), "whole": len(texts)}[style]
        part, texts = texts[:count], texts[count:]
        form = "each" if style == "single" else rng.choice(("script", "script", "script", "scripts", "each", "batch", "chain"))
        if form == "scripts" and len(part) > 1:
            cut = rng.randrange(1, len(part))
            requests.append(Request("each", [script(rng, part[:cut]), script(rng, part[cut:])]))
        else:
            requests.append(Request("each", [script(rng, part)]) if form.startswith("script") else Request(form, part))
    return requests


def episode(rng):
    """The requests of one task."""
    if rng.random() < 0.15:
        form = rng.choice(("atomic", "atomic", "migrate"))
        inside = [*v.rebuild(rng), v.setting(rng, "foreign_keys"), *v.rebuild(rng)] if form == "migrate" and rng.random() < 0.5 else body(rng)
        return [Request(form, [text_of(rng, s) for s in inside])]
    kinds = (ordinary, lambda r: ordinary(r) + ordinary(r) + ordinary(r), lambda r: transaction(r, body(r)), savepoint, migration, deferral, stray)
    return pack(rng, rng.choices(kinds, (16, 24, 28, 9, 9, 8, 6))[0](rng))


def session(seed):
    rng = random.Random(seed)
    requests = [request for _ in range(rng.randint(1, 4)) for request in episode(rng)]
    return Session(rng.random() < 0.35, rng.random() < 0.4, rng.random() < 0.75, requests, rng.choice(("COMMIT", "ROLLBACK")))
