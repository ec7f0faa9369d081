"""A node reports damage only where the trial has caused it. A repair would otherwise hide a missing sync, or a wrong checksum."""

import math
import re

DAMAGED, DIVERGED, QUARANTINED, SEEDED = "damaged", "diverged", "quarantined", "seeded"
# A message without a name is about the default database.
MESSAGES = ((DAMAGED, re.compile(r'The database "(?P<name>[^"]*)" is damaged on this node|Cannot open the default database')),
            (DIVERGED, re.compile(r'The database (?:"(?P<name>[^"]*)" has diverged on this node|has diverged:)')),
            (QUARANTINED, re.compile(r"Cannot use the database(?!.*of a majority of the nodes)")),
            (SEEDED, re.compile(r"Seeded with the database of node")))


class Cause:
    """What the trial has done to one database of a node. It explains messages of these kinds, in this range of the node's log."""

    def __init__(self, database, kinds, log_from, needs_no_snapshot):
        self.database, self.kinds, self.needs_no_snapshot = database, kinds, needs_no_snapshot
        self.log_from, self.log_to = log_from, math.inf

    def allow_snapshot(self):
        """Another fault begins, for which the node may need one."""
        self.needs_no_snapshot &= self.log_to < math.inf


def messages(log):
    """(offset, kind, database, line) for each of MESSAGES in these bytes."""
    offset = 0
    for raw in log.splitlines(keepends=True):
        line = raw.decode(errors="replace").rstrip()
        for kind, pattern in MESSAGES:
            if match := pattern.search(line):
                yield offset, kind, match.groupdict().get("name") or "default", line
        offset += len(raw)


def check_alarms(log, causes, ancestors):
    """Of one node. ancestors(name): the databases that it may be a fork of, directly or not."""
    problems = []
    for offset, kind, database, line in messages(log):
        begun = [cause for cause in causes if cause.log_from <= offset]
        current = [cause for cause in begun if offset < cause.log_to]
        if kind == SEEDED:
            problems += ["needless snapshot: " + line] * any(cause.needs_no_snapshot for cause in current)
            continue
        is_own = any(cause.database == database and kind in cause.kinds for cause in current)
        # A fork fails if its source is halted during the copy. One that has copied wrong rows keeps them until it is compared.
        is_inherited = any(cause.database in ancestors(database) for cause in (current if kind == DAMAGED else [c for c in begun if kind in c.kinds]))
        if not is_own and not is_inherited:
            problems.append("false alarm: " + line)
    return problems
