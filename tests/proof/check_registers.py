"""Whether each register is linearizable.

The search is that of Wing and Gong ("Testing and verifying concurrent objects", 1993), with Lowe's memory of states seen
("Testing for linearizability", 2017). Written values are unique, so writes of unknown outcome need no search of their own. One
that was seen happened before the first to see it ended. One that was never seen may count as not happened, if swaps that it
may have spoiled don't count either.
"""

from history import ACKED, CURRENT, FAILED, READ, SWAP, UNKNOWN, WRITE, Op, by_key

STEPS_MAX = 2000000


def check_registers(ops, final):
    """final: {key: value} after everything has ended. Each register begins as None."""
    return [problem for key, own in by_key(ops) for problem in _check_register(key, own, final.get(key))]


def _check_register(key, ops, final):
    last = max(op.end for op in ops)
    end = Op(READ, key, level="strong", node="the end", client=-1)
    end.outcome, end.told, end.begin, end.end = ACKED, final, last + 1, last + 2
    ops = ops + [end]
    problems = _check_values(key, ops)
    return problems or _search(key, _definite(ops))


def _check_values(key, ops):
    """What was read, at any level, had been asked for, not refused, and not in the future."""
    writes = {op.value: op for op in ops if op.kind in (WRITE, SWAP)}
    problems = []
    for op in ops:
        if op.kind != READ or op.outcome != ACKED or op.told is None:
            continue
        source = writes.get(op.told)
        if source is None:
            problems.append("unasked: register %s: %r saw a value that nobody wrote" % (key, op))
        elif source.outcome == FAILED:
            problems.append("ghost: register %s: %r saw a write that was refused: %r (%s)"
                            % (key, op, source, source.text))
        elif source.kind == SWAP and source.outcome == ACKED and not source.told:
            problems.append("ghost: register %s: %r saw a swap that was not done: %r"
                            % (key, op, source))
        elif source.begin > op.end:
            problems.append("future: register %s: %r saw %r" % (key, op, source))
    return problems


def _definite(ops):
    """Without those that don't count; unknown ones become definite (see above)."""
    seen_until = {}
    for op in ops:
        value = op.told if op.kind == READ else op.expected if op.kind == SWAP else None
        if op.outcome == ACKED and value is not None and (op.kind == READ or op.told):
            seen_until[value] = min(op.end, seen_until.get(value, op.end))
    # An unknown swap that was seen has seen what it replaced: also through several of them.
    changed = True
    while changed:
        changed = False
        for op in ops:
            if op.kind == SWAP and op.outcome == UNKNOWN and op.value in seen_until:
                limit = seen_until[op.value]
                if seen_until.get(op.expected, limit + 1) > limit:
                    seen_until[op.expected] = limit
                    changed = True
    unseen = min((op.begin for op in ops if op.kind != READ and op.outcome == UNKNOWN
                  and op.value not in seen_until), default=float("inf"))
    definite = []
    for op in ops:
        if op.kind == SWAP and op.outcome == ACKED and not op.told and unseen < op.end:
            continue
        if op.kind == READ:
            if op.outcome == ACKED and op.level in CURRENT:
                definite.append((op.begin, op.end, op, True))
        elif op.outcome == ACKED:
            definite.append((op.begin, op.end, op, op.kind == WRITE or bool(op.told)))
        elif op.outcome == UNKNOWN and op.value in seen_until:
            definite.append((op.begin, seen_until[op.value], op, True))
    return definite


class _Event:
    """A call (with its return) or a return, in a list linked both ways."""
    __slots__ = ("op", "bit", "done", "match", "previous", "next")

    def __init__(self, op, bit, done, match):
        self.op, self.bit, self.done, self.match = op, bit, done, match
        self.previous = self.next = None


def _events(definite):
    moments = []
    for bit, (begin, end, op, done) in enumerate(definite):
        back = _Event(op, bit, done, None)
        # At the same moment calls come first: then the two overlap.
        moments.append((begin, 0, bit, _Event(op, bit, done, back)))
        moments.append((max(begin, end), 1, bit, back))
    moments.sort(key=lambda m: m[:3])
    head = _Event(None, -1, False, None)
    previous = head
    for moment in moments:
        previous.next, moment[3].previous = moment[3], previous
        previous = moment[3]
    return head


def _lift(call):
    call.previous.next = call.next
    if call.next is not None:
        call.next.previous = call.previous
    back = call.match
    back.previous.next = back.next
    if back.next is not None:
        back.next.previous = back.previous


def _unlift(call):
    back = call.match
    back.previous.next = back
    if back.next is not None:
        back.next.previous = back
    call.previous.next = call
    if call.next is not None:
        call.next.previous = call


def _apply(event, state):
    """(may happen in this state, the state after it)"""
    op = event.op
    if op.kind == WRITE:
        return True, op.value
    if op.kind == READ:
        return op.told == state, state
    if event.done:
        return op.expected == state, op.value
    return op.expected != state, state


def _search(key, definite):
    head = _events(definite)
    state, done_bits = None, 0
    seen, stack = set(), []
    best, stuck_at, steps = 0, None, 0
    entry = head.next
    while head.next is not None:
        steps += 1
        if steps > STEPS_MAX:
            return ["undecided: register %s: %d operations are too many to order" % (key, len(definite))]
        if entry.match is not None:
            possible, after = _apply(entry, state)
            bits = done_bits | 1 << entry.bit
            if possible and (bits, after) not in seen:
                seen.add((bits, after))
                stack.append((entry, state))
                state, done_bits = after, bits
                _lift(entry)
                entry = head.next
            else:
                entry = entry.next
            continue
        # A return that nothing may follow: something before it was chosen wrongly.
        if len(stack) >= best:
            best, stuck_at = len(stack), (entry.op, state)
        while stack:
            entry, state = stack.pop()
            done_bits &= ~(1 << entry.bit)
            _unlift(entry)
            # What fits and changes nothing: to do it later can't be better.
            if entry.op.kind != READ and entry.done:
                break
        else:
            return ["not linearizable: register %s: after %d of %d operations the value is %s, which "
                    "doesn't allow %r" % (key, best, len(definite), stuck_at[1], stuck_at[0])]
        entry = entry.next
    return []
