"""Loads are atomic: every read, and the final state, has all rows of a load or none. Otherwise a load is an addition to a set."""

import copy

from check_lists import check_sets
from history import ACKED, ADD, LOAD, LOADED, MEMBERS

ROWS = 12       # of each load


def _torn(counts, where):
    return ["%s: %s has %d rows of load %s, not %d" % ("torn" if count % ROWS else "duplicate", where, count, value, ROWS)
            for value, count in counts.items() if count != ROWS]


def check_loads(ops, final):
    """final: {key: {value: its number of rows}}. A read's `told` is such an inner dictionary."""
    problems = [problem for counts in final.values() for problem in _torn(counts, "the final state")]
    problems += [problem for op in ops if op.kind == LOADED and op.outcome == ACKED for problem in _torn(op.told, repr(op))]
    as_sets = [copy.copy(op) for op in ops]
    for op in as_sets:
        op.kind = ADD if op.kind == LOAD else MEMBERS
    return problems or check_sets(as_sets, {key: list(counts) for key, counts in final.items()})
