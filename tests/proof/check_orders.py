"""Generated ids: each is the one that its client was told, they rise in commit order, and a poller misses none.

An order is one row of `orders` and its rows of `lines`. A trigger on `orders` increments a counter and copies it to `audit`.
That position gives the commit order without relying on any generated id.
"""

import bisect
import itertools
from collections import defaultdict
from collections.abc import Iterator
from dataclasses import dataclass, field

from history import ACKED, CURRENT, FAILED, ORDER, POLL, Op

TABLES = ("orders", "lines", "audit")
Rows = dict[str, list[tuple[int, ...]]]


@dataclass
class Stored:
    """The rows of one order in the final state."""
    ids: dict[str, list[int]] = field(default_factory=lambda: defaultdict(list))    # by table
    numbered: list[tuple[int, int]] = field(default_factory=list)      # (0, the order's id), and (n, the id of its nth line)
    parents: set[int] = field(default_factory=set)
    position: int = 0


def _gather(final: Rows) -> dict[tuple[int, int], Stored]:
    stored: dict[tuple[int, int], Stored] = defaultdict(Stored)
    for table in TABLES:
        for rowid, client, seq, *rest in final[table]:
            one = stored[client, seq]
            one.ids[table].append(rowid)
            one.parents.add(rest[0] if rest else rowid)
            if table == "audit":
                one.position = rest[1]
            else:
                one.numbered.append((rest[1] if rest else 0, rowid))
    return dict(stored)


def _check_order(op: Op, one: Stored | None) -> Iterator[str]:
    what = "%r (%s, %s)" % (op, op.how, op.begins or "autocommit")
    if one is None:
        if op.outcome == ACKED:
            yield "lost: " + what
    elif op.outcome == FAILED:
        yield "ghost: %s is there, after: %s" % (what, op.text)
    elif [n for n, _ in one.numbered] != list(range(op.expected + 1)) or len(one.ids["audit"]) != 1:
        yield "torn: %s has %d lines, but these rows: %s" % (what, op.expected, dict(one.ids))
    elif not (op.told or {}).items() <= set(one.numbered):
        yield "wrong id: %s was told %s, but has %s" % (what, op.told, dict(one.numbered))
    elif len(one.parents) != 1:
        yield "wrong parent: the rows of %s refer to the orders %s" % (what, sorted(one.parents))


def _check_commit_order(ops: list[Op], stored: dict[tuple[int, int], Stored]) -> Iterator[str]:
    committed = sorted((op for op in ops if op.value in stored), key=lambda op: stored[op.value].position)
    for table in TABLES:
        for (first, low), (second, high) in itertools.pairwise((op, rowid) for op in committed for rowid in stored[op.value].ids[table]):
            if low >= high:
                yield "out of order: %r has id %d in %s, and %r committed later with id %d" % (first, low, table, second, high)
    latest = None       # of the earlier commits, the one that was sent last
    for op in committed:
        if latest and op.outcome == ACKED and op.end < _commit_sent(latest):
            yield "against real time: %r precedes %r" % (latest, op)
        latest = max(latest or op, op, key=_commit_sent)


def _commit_sent(op: Op) -> float:
    return op.open[1] if op.open else op.begin


def _check_polls(polls: list[Op], orders: list[Op], stored: dict[tuple[int, int], Stored], final: Rows) -> Iterator[str]:
    acked = sorted((op for op in orders if op.outcome == ACKED and op.value in stored), key=lambda op: op.end)
    ends = [op.end for op in acked]
    for table in TABLES:
        ids = sorted(row[0] for row in final[table])
        highest = [0, *itertools.accumulate((max(stored[op.value].ids[table], default=0) for op in acked), max)]
        for op in (op for op in polls if op.key == table):
            reached = max([op.value, *op.told])
            due = ids[bisect.bisect_right(ids, op.value):bisect.bisect_right(ids, reached)]
            if missed := sorted(set(due) - set(op.told)):
                yield "missed: %r returned id %d, but not %s" % (op, reached, missed[:5])
            elif op.told != due:
                yield "dirty: %r returned %s, but the table has %s" % (op, op.told[:20], due[:20])
            elif op.level in CURRENT and reached < (needed := highest[bisect.bisect_left(ends, op.begin)]):
                yield "stale: %r ends at id %d, but id %d was acknowledged before" % (op, reached, needed)


def check_orders(ops: list[Op], final: Rows) -> list[str]:
    """final: the rows of orders (id, client, seq), lines (id, client, seq, parent, n) and audit (id, client, seq, parent, position)."""
    orders, stored = [op for op in ops if op.kind == ORDER], _gather(final)
    problems = ["unasked: order %s was never sent" % (value,) for value in stored.keys() - {op.value for op in orders}]
    problems += [problem for op in orders for problem in _check_order(op, stored.get(op.value))]
    problems = problems or list(_check_commit_order(orders, stored))
    return problems + list(_check_polls([op for op in ops if op.kind == POLL and op.outcome == ACKED], orders, stored, final))


def overlapping(ops: list[Op]) -> list[Op]:
    """The committed orders that got their id while another one had its id, and had not sent its commit.

    Under the write lock there are none. Without the lock and without reserved ids, both get the same id, and one of them conflicts."""
    found, open_until = [], 0.0
    for op in sorted((op for op in ops if op.kind == ORDER and op.outcome == ACKED and op.open), key=lambda op: op.open):
        if op.open[0] < open_until:
            found.append(op)
        open_until = max(open_until, op.open[1])
    return found
