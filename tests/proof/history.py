"""What clients asked for and what they were told. A history is a list of Op, with times of one monotonic clock.

Outcomes:
  acked    the server confirmed it: it happened between begin and end
  failed   the server said that nothing happened, or was never reached: it never happened
  unknown  anything else: it happened at most once, at some time after begin

The checkers are pure: they get a history and what the database holds in the end, and return a list of problems in words.
"""

from collections import defaultdict

ACKED, FAILED, UNKNOWN = "acked", "failed", "unknown"
# Of a register. write: value. swap: expected, value; `told` says whether it was done. read: `told` is the value.
WRITE, SWAP, READ = "write", "swap", "read"
# append: value is (client, seq), `told` its rowid. list: `told` is a list of values, among which `expected` must be.
APPEND, LIST = "append", "list"
# Of a set, in the same way.
ADD, MEMBERS = "add", "members"
# transfer: value is (client, seq), expected is (from, to, amount). total: `told` is (count, sum).
TRANSFER, TOTAL = "transfer", "total"
# value is a list of steps: (APPEND, key, number) and (READ, key, None). `told` has the steps that were answered, with what was read.
TRANSACTION = "txn"
# Of the lists: see check_changes() and check_past().
CHANGES, PAST = "changes", "past"
# load: value is (client, seq), which all its rows have. loaded: `told` is {value: its number of rows}.
LOAD, LOADED = "load", "loaded"
# order: value is (client, seq), expected its number of lines, `told` is {0: its id, n: the id of its nth line}.
# poll: key is a table, value the highest id that the client has seen, `told` the ids above that.
ORDER, POLL = "order", "poll"
CURRENT = ("linearizable", "strong")     # levels whose answers are never stale


class Op:
    __slots__ = ("kind", "key", "value", "expected", "told", "level", "node", "client", "begin", "end", "outcome", "text", "hung",
                 "workload", "how", "index", "rowids", "begins", "open")

    def __init__(self, kind, key=None, value=None, expected=None, level="", client=0, node=""):
        self.kind = kind
        self.key = key
        self.value = value
        self.expected = expected
        self.level = level
        self.client = client
        self.node = node
        self.told = None
        self.begin = self.end = 0.0
        self.outcome = None
        self.text = ""          # of an answer that is no success
        self.hung = False       # the server had the request, and didn't answer in time
        self.workload = ""
        self.how = ""           # by which part of the API
        self.begins = ""        # the statement that begins it, if it is an interactive transaction
        self.open = None        # of an interactive order: (when it had its id, when it sent its commit)
        self.index = None       # in the log, if the answer says it
        self.rowids = None      # (the rowid that a write was told, the one that a later request was told of the same write)

    def __repr__(self):
        what = {WRITE: "write %s" % (self.value,), READ: "read %s" % (self.told,),
                SWAP: "swap %s for %s (%s)" % (self.expected, self.value, "done" if self.told else "not done")}
        return "%s%s %s%s at %s client %d, %.4f to %.4f" % (
            self.outcome, " " + self.level if self.level else "", what.get(self.kind, "%s %s" % (self.kind, self.value or "")).strip(),
            "" if self.key is None else " of %s" % self.key, self.node, self.client, self.begin, self.end)


def by_key(ops):
    """Pairs of a key and its operations."""
    found = defaultdict(list)
    for op in ops:
        found[op.key].append(op)
    return found.items()
