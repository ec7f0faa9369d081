"""Lists and sets: nothing is lost, nothing is there twice, and no read is older than its level allows. Also changes and past states."""

import bisect
import itertools
from collections import Counter

from history import ACKED, ADD, APPEND, CURRENT, FAILED, LIST, MEMBERS, PAST, by_key


def check_lists(ops, final):
    """final: {key: [(rowid, value), ...]} in the order of rowid, after everything has ended."""
    problems = [problem for key, own in by_key(ops) for problem in _check_list(key, own, final.get(key, []))]
    return problems + ["another answer: list %s: %r (%s) was told rowid %s, and then %s" % (op.key, op, op.how, *op.rowids)
                       for op in ops if op.rowids and op.rowids[0] != op.rowids[1]]


def _check_list(key, ops, rows):
    """Elements are only appended, in the order of the log: any answer of any node at any level is
    the beginning of the final list; a current one is as long as it must be, and not longer."""
    final = [value for _, value in rows]
    place = {}
    problems = []
    for n, value in enumerate(final):
        if value in place:
            problems.append("duplicate: list %s: %s is there twice" % (key, value))
        place.setdefault(value, n)
    appends = {op.value: op for op in ops if op.kind == APPEND}
    rowids = {value: rowid for rowid, value in rows}
    for value in final:
        if value not in appends:
            problems.append("unasked: list %s: %s was never sent" % (key, value))
    for op in appends.values():
        if op.outcome == ACKED and op.value not in place:
            problems.append("lost: list %s: %r is absent" % (key, op))
        elif op.outcome == FAILED and op.value in place:
            problems.append("ghost: list %s: %r (%s) is there" % (key, op, op.text))
        elif op.outcome == ACKED and op.told is not None and rowids[op.value] != op.told:
            problems.append("wrong answer: list %s: %r was told rowid %s, has %s"
                            % (key, op, op.told, rowids[op.value]))
    if problems:
        return problems
    return _check_list_order(key, appends.values(), place) + _check_list_reads(key, ops, final, place)


def _check_list_order(key, appends, place):
    """What was acknowledged before another began comes first."""
    there = sorted((op for op in appends if op.value in place), key=lambda op: op.begin)
    ended = sorted((op for op in there if op.outcome == ACKED), key=lambda op: op.end)
    problems, highest, n = [], None, 0
    for op in there:
        while n < len(ended) and ended[n].end < op.begin:
            if highest is None or place[ended[n].value] > place[highest.value]:
                highest = ended[n]
            n += 1
        if highest is not None and place[highest.value] > place[op.value]:
            problems.append("order: list %s: %r comes after %r" % (key, highest, op))
    return problems


def _check_list_reads(key, ops, final, place):
    problems = []
    begun = {op.value: op for op in ops if op.kind == APPEND}
    reads = sorted((op for op in ops if op.kind == LIST and op.outcome == ACKED),
                   key=lambda op: op.begin)
    # What must be there at a time: the highest of what had been acknowledged or read until then.
    known = [(op.end, place[op.value] + 1, op) for op in begun.values() if op.outcome == ACKED]
    known += [(op.end, len(op.told), op) for op in reads if op.level in CURRENT]
    known.sort(key=lambda k: k[:2])
    n, least, source = 0, 0, None
    for op in reads:
        while n < len(known) and known[n][0] < op.begin:
            if known[n][1] > least:
                least, source = known[n][1:]
            n += 1
        if op.told != final[:len(op.told)]:
            problems.append("diverged: list %s: %s answer at %s, %.4f to %.4f, is no beginning of the "
                            "final list: %s" % (key, op.level, op.node, op.begin, op.end,
                                                _difference(op.told, final)))
        elif any(begun[value].begin > op.end for value in op.told):
            problems.append("future: list %s: %s answer at %s" % (key, op.level, op.node))
        elif op.level in CURRENT and len(op.told) < least:
            problems.append("stale: list %s: %s answer at %s, %.4f to %.4f, has %d elements, %d were "
                            "known by %r" % (key, op.level, op.node, op.begin, op.end, len(op.told),
                                             least, source))
        elif op.expected is not None and op.expected not in op.told:
            problems.append("own write missed: list %s: answer at %s, asked with %s, lacks %s"
                            % (key, op.node, op.how, op.expected))
    return problems


def _difference(told, final):
    for n, value in enumerate(told):
        if n >= len(final) or final[n] != value:
            return "element %d is %s, not %s" % (n, value, final[n] if n < len(final) else "there")
    return ""


def check_sets(ops, final):
    """final: {key: [value, ...]} after everything has ended."""
    return [problem for key, own in by_key(ops) for problem in _check_set(key, own, final.get(key, []))]


def _check_set(key, ops, final):
    there = Counter(final)
    adds = {op.value: op for op in ops if op.kind == ADD}
    problems = ["duplicate: set %s: %s was added %d times" % (key, value, n) for value, n in there.items() if n > 1]
    problems += ["unasked: set %s: %s was never sent" % (key, value) for value in there if value not in adds]
    problems += ["lost: set %s: %r is absent" % (key, op) for op in adds.values() if op.outcome == ACKED and op.value not in there]
    problems += ["ghost: set %s: %r (%s) is there" % (key, op, op.text) for op in adds.values() if op.outcome == FAILED and op.value in there]
    if problems:
        return problems
    reads = [op for op in ops if op.kind == MEMBERS and op.outcome == ACKED]
    known = {op.value: op.end for op in adds.values() if op.outcome == ACKED}       # from when on it must be there
    for op in reads:
        for value in op.told if op.level in CURRENT else ():
            known[value] = min(op.end, known.get(value, op.end))
    for op in reads:
        told = set(op.told)
        missed = [value for value, since in known.items() if since < op.begin and value not in told]
        if told - there.keys():
            problems.append("dirty: set %s: %r has %s, which isn't there in the end" % (key, op, min(told - there.keys())))
        elif any(adds[value].begin > op.end for value in told):
            problems.append("future: set %s: %r" % (key, op))
        elif missed and op.level in CURRENT:
            problems.append("stale: set %s: %r lacks %s" % (key, op, missed[0]))
    return problems


def check_past(ops, final):
    """A read asks for the state as of the index `value`. It is told that of `index`, which may be earlier, and has exactly the writes up to there.

    final: as for check_lists(), which judges the appends.
    """
    problems = check_lists([op for op in ops if op.kind != PAST], final)
    for key, own in by_key(ops):
        values = [value for _, value in final.get(key, [])]
        placed = [op for op in own if op.kind == APPEND and op.outcome == ACKED and op.index]
        for op in (op for op in own if op.kind == PAST and op.outcome == ACKED):
            told = set(op.told)
            wrong = next((write for write in placed if (write.index <= op.index) != (write.value in told)), None)
            if op.index > op.value:
                problems.append("too late: %r was told the state of index %d" % (op, op.index))
            elif op.told != values[:len(op.told)]:
                problems.append("diverged: %r is no beginning of the final list: %s" % (op, _difference(op.told, values)))
            elif wrong:
                problems.append("wrong state: %r, as of index %d, %s the write at index %d" % (op, op.index, "has" if wrong.value in told else "lacks", wrong.index))
    return problems


def check_changes(reads, appends, final):
    """Readers of /db/changes get each row of the lists once, in order, under the index that its writer was told.

    A read asks from the index `value` on, and gets all up to `index`. `told` is [(index, rowid, key, value), ...].
    final: as for check_lists(). Rows are only appended, so their rowids rise. Concurrent transactions leave gaps.
    """
    rows = {rowid: (key, value) for key, own in final.items() for rowid, value in own}
    follows = dict(itertools.pairwise(sorted(rows)))
    acked = sorted((op.index, op.told) for op in appends if op.kind == APPEND and op.outcome == ACKED and op.index and op.told)
    places = {}     # client: (index, rowid) up to which it has read
    problems = []
    for op in sorted((op for op in reads if op.outcome == ACKED), key=lambda op: op.begin):
        index, last = places.get(op.client, (None, None))
        last = last if index == op.value - 1 else None      # else no node had the changes in between any more
        for _, rowid, key, value in op.told:
            if rows.get(rowid) != (key, value):
                problems.append("wrong event: %r has %s as row %d, the table has %s" % (op, (key, value), rowid, rows.get(rowid)))
            elif last is not None and rowid != follows.get(last):
                problems.append("%s: %r has row %d after row %d" % ("missed" if rowid > last else "twice", op, rowid, last))
            last = rowid
        due = acked[bisect.bisect_left(acked, (op.value,)):bisect.bisect_left(acked, (op.index + 1,))]
        told = {event[:2] for event in op.told}
        problems += ["missed: %r lacks the write at index %d, row %d" % (op, *one) for one in due if one not in told]
        places[op.client] = (op.index, last)
    return problems
