"""Whether transactions that append to lists and read them are strictly serializable.

The method is Elle's (Kingsbury and Alvaro, "Elle: inferring isolation anomalies from experimental observations", 2020). Each
number is appended once, so a list says in which order its writers came, and a read says between which two of them it stands.
If these orders and that of real time make a circle, no order of the transactions explains what the clients saw.
"""

import bisect
import graphlib
import itertools
from collections import Counter, defaultdict

from history import ACKED, APPEND, FAILED, READ

CIRCLE_SHOWN = 6


def check_transactions(ops, final):
    """final: {key: [number, ...]} after everything has ended."""
    writers = {(key, number): op for op in ops for step, key, number in op.value if step == APPEND}
    there = Counter((key, number) for key, numbers in final.items() for number in numbers)
    problems = check_writes(ops, writers, there) + [problem for op in ops for problem in _check_reads(op, final, there)]
    if problems:
        return problems
    return check_order(_dependencies(ops, final, writers), ops, "not serializable")


def check_order(before, ops, word):
    """before: {transaction: those that must come before it}, to which real time is added. word: for a cycle without real time."""
    problems = _circle(word, before)
    if not problems:
        _add_real_time(before, ops)
        problems = _circle("not strictly serializable", before)
    return problems


def check_writes(ops, writers, there):
    problems = ["duplicate: list %s has %s twice" % element for element, n in there.items() if n > 1]
    problems += ["unasked: list %s has %s, which was never sent" % element for element in there if element not in writers]
    for op in ops:
        found = [(key, number) in there for step, key, number in op.value if step == APPEND]
        if op.outcome == ACKED and not all(found):
            problems.append("lost: %r (%s)" % (op, op.how))
        elif op.outcome == FAILED and any(found):
            problems.append("ghost: %r (%s: %s) is there" % (op, op.how, op.text))
        elif any(found) and not all(found):
            problems.append("torn: a part of %r (%s) is there" % (op, op.how))
    return problems


def _reads(op):
    """For each read: key, what it was told, and what the transaction had appended to that list before."""
    own = defaultdict(list)
    for step, key, value in op.told or ():
        if step == READ:
            yield key, value, own[key][:]
        else:
            own[key].append(value)


def _check_reads(op, final, there):
    """A transaction that isn't kept in the end may see nothing wrong either."""
    for key, told, own in _reads(op):
        others = told[:len(told) - len(own)]
        kept = told if op.outcome == ACKED else others
        if told[len(others):] != own:
            yield "own write missed: %r (%s) read %s of list %s" % (op, op.how, told, key)
        elif any((key, number) not in there for number in others):
            yield "dirty: %r (%s) read %s of list %s, which is %s in the end" % (op, op.how, told, key, final.get(key))
        elif kept != final.get(key, [])[:len(kept)]:
            yield "diverged: %r (%s) read %s of list %s, which is %s in the end" % (op, op.how, told, key, final.get(key))


def _dependencies(ops, final, writers):
    """{transaction: those that must come before it}"""
    before = defaultdict(set)

    def order(first, second):
        if first is not second:
            before[second].add(first)
    for key, numbers in final.items():
        for first, second in itertools.pairwise(numbers):
            order(writers[key, first], writers[key, second])
    for op in ops:
        for key, told, own in _reads(op) if op.outcome == ACKED else ():
            seen, numbers = len(told) - len(own), final.get(key, [])
            if seen:
                order(writers[key, numbers[seen - 1]], op)
            if seen < len(numbers):
                order(op, writers[key, numbers[seen]])
    return before


def _add_real_time(before, ops):
    """By way of a chain of moments, which are numbers: that takes three edges for a transaction, not one for each pair."""
    ended = sorted((op for op in ops if op.outcome == ACKED), key=lambda op: op.end)
    ends = [op.end for op in ended]
    for moment, op in enumerate(ended):
        before[moment].update((op, moment - 1))
    for op in ops:
        before[op].add(bisect.bisect_left(ends, op.begin) - 1)


def _circle(word, before):
    try:
        graphlib.TopologicalSorter(before).prepare()
    except graphlib.CycleError as e:
        circle = [op for op in e.args[1][1:] if not isinstance(op, int)]
        return ["%s: each of %d transactions must come before the next, and the last before the first: %s"
                % (word, len(circle), "; ".join("%r (%s)" % (op, op.how) for op in circle[:CIRCLE_SHOWN]))]
    return []
