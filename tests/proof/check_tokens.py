"""A token works from its creation until its revocation, and never afterwards. docs/access.md has the promises."""

import math
from collections import Counter, namedtuple

from check_availability import PROXY
from history import ACKED, CURRENT, FAILED

DENIED = "denied"       # one more outcome: status 401
STALENESS = 11.0        # seconds that a node may serve old rights: -access-staleness, and one more for its timer
# Of one token. begin: of the first attempt. end, index and unconfirmed: of the one that was acknowledged.
Revocation = namedtuple("Revocation", "begin end index unconfirmed", defaults=(math.inf, math.inf, ()))
# One request with a token. how: a consistency level, or a kind of write. value: the row that a write inserts. index: in the log.
Use = namedtuple("Use", "token how node begin end outcome value index")


def _must_fail(use, revocation):
    if use.index and use.node != PROXY and use.index > revocation.index:     # The proxy may report the index of its retry.
        return True
    is_unconfirmed = revocation.unconfirmed if use.node == PROXY else use.node in revocation.unconfirmed
    may_be_stale = is_unconfirmed and not use.value and use.how not in CURRENT
    return use.begin > revocation.end + STALENESS * bool(may_be_stale)


def check_tokens(uses, revocations, rows):
    """revocations: by token, for those whose revocation was requested. rows: the values in the table in the end."""
    problems, count = [], Counter(rows)
    for use in uses:
        revocation = revocations.get(use.token, Revocation(math.inf))
        is_stored = use.value in count
        if (use.outcome == ACKED or is_stored) and _must_fail(use, revocation):
            problems.append("revoked: %s succeeded after %s" % (use, revocation))
        elif use.outcome == DENIED and use.end < revocation.begin:
            problems.append("denied: %s, before any revocation" % (use,))
        elif use.outcome in (DENIED, FAILED) and is_stored:
            problems.append("ghost: the row of %s is there" % (use,))
        elif use.value and use.outcome == ACKED and not is_stored:
            problems.append("lost: the row of %s" % (use,))
    return problems + ["duplicate: %s" % (value,) for value, times in count.items() if times > 1]
