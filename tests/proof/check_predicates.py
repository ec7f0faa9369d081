"""Whether transactions that insert rows and read ranges are strictly serializable.

Rows are never changed or deleted. So a read comes after the writer of each row that it returned, and before the writer of each other
row in its range. A cycle of these dependencies is a phantom (Adya's G2), even if no two transactions touched the same row.
"""

from collections import defaultdict

from check_transactions import check_order, check_writes
from history import ACKED, APPEND, READ

VALUES = 8      # A row's value is below this.


def value_of(number):
    """number: the row's id, which is 100 * a client's counter + the client."""
    return number // 100 % VALUES


def _matches(number, bounds):
    return bounds[0] <= value_of(number) <= bounds[1]


def _reads(op):
    """For each read: its key, its bounds, the ids that it returned, and the transaction's own earlier rows in the range."""
    for n, ((kind, key, bounds), (_, _, told)) in enumerate(zip(op.value, op.told or ())):
        if kind == READ:
            yield key, bounds, told, {number for step, at, number in op.value[:n] if step == APPEND and at == key and _matches(number, bounds)}


def _check_reads(op, there):
    for key, bounds, told, own in _reads(op):
        where = "%r (%s) read %s in %s of %s" % (op, op.how, told, bounds, key)
        mine = {number for step, _, number in op.value if step == APPEND}
        if len(set(told)) < len(told) or not all(_matches(number, bounds) for number in told):
            yield "wrong rows: " + where
        elif mine.intersection(told) != own:
            yield "own write missed: " + where
        elif any((key, number) not in there for number in set(told) - own):
            yield "dirty: " + where


def check_predicates(ops, final):
    """A step is (APPEND, key, id) or (READ, key, (low, high)). final: {key: [id, ...]} after everything has ended."""
    writers = {(key, number): op for op in ops for step, key, number in op.value if step == APPEND}
    there = {(key, number): 1 for key, numbers in final.items() for number in numbers}
    problems = check_writes(ops, writers, there) + [problem for op in ops for problem in _check_reads(op, there)]
    if problems:
        return problems
    before = defaultdict(set)
    for op in (op for op in ops if op.outcome == ACKED):
        for key, bounds, told, _ in _reads(op):
            for number in final.get(key, ()):
                writer = writers[key, number]
                if writer is not op and _matches(number, bounds):
                    first, second = (writer, op) if number in told else (op, writer)
                    before[second].add(first)
    return check_order(before, ops, "phantom")
