"""rq-proxy's promise: no autocommit request fails while at most one node is faulty and a majority is up."""

import bisect
import math
from collections import defaultdict

from history import ACKED, CHANGES, CURRENT, LOAD, PAST

PROXY = "proxy"     # the `node` of an operation that went through it
# Errors that the workloads cause themselves.
INTENDED = ("CHECK constraint failed", "NOT NULL constraint failed")
# Why the proxy closes a WebSocket when a client uses a stream after one of its requests has failed as a whole.
STREAM_ENDED = "the only stream has ended"


def outages(faults, history, heard=()):
    """(node, begin, end) for each fault, given as (nodes, begin, end). A node stays faulty until it has served a later request
    that needs the leader. A witness serves none, so `heard` has (node, begin, end) of the times when a leader reported it as present."""
    served = defaultdict(list)
    for node, begin, end in heard:
        served[node].append((begin, end))
    for op in history:
        if op.outcome == ACKED and op.kind != CHANGES and op.level in ("", *CURRENT):
            served[op.node].append((op.begin, op.end))
    for times in served.values():
        times.sort()

    def recovered(node, since):
        at = bisect.bisect_left(served[node], (since,))
        return min((end for _, end in served[node][at:at + 10]), default=math.inf)
    return [(node, begin, recovered(node, end)) for nodes, begin, end in faults for node in nodes]


def has_failed(op):
    if op.kind in (PAST, CHANGES) and (op.text.startswith("410") or "no such table" in op.text):    # it is not kept
        return False
    if op.kind == PAST and op.text.startswith("503") and "is damaged on this node" in op.text:     # Only the damaged node may have had it.
        return False
    return STREAM_ENDED in op.text or bool(op.text) and not any(text in op.text for text in INTENDED)


def check_availability(history, faulty, tolerated, away=()):
    """faulty: as outages() returns it. tolerated: 0 or 1 nodes. away: (begin, end) of the times without a proxy process.
    Returns the problems, and how many requests were judged while a node was faulty."""
    problems, judged = [], 0
    for op in history:
        # The proxy retries no load and no interactive transaction, but a lost transaction keeps its stream.
        if op.node != PROXY or op.kind == LOAD or (op.begins and STREAM_ENDED not in op.text):
            continue
        nodes = {node for node, begin, end in faulty if begin < op.end and op.begin < end}
        if len(nodes) > tolerated or any(begin < op.end and op.begin < end for begin, end in away):
            continue
        judged += bool(nodes)
        if has_failed(op):
            problems.append("failed: %r (%s), with %s faulty: %s" % (op, op.how or op.workload, ", ".join(nodes) or "no node", op.text))
    return problems, judged
