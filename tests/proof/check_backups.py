"""A backup is the state at one log index, has every write acknowledged before its request, and restores to the same content."""

from collections import namedtuple

from check_forks import check_forks
from history import ACKED, APPEND, TRANSFER, UNKNOWN

# backup: a Fork. found: the target's summary after the request, or None if it wasn't read.
Restore = namedtuple("Restore", "backup outcome found")


def check_backups(backups, ops, rows, balance):
    """backups: Forks, with the index of their X-Rq-Index header. The rest is as for check_forks()."""
    writes = [op for op in ops if op.kind in (APPEND, TRANSFER) and op.outcome == ACKED and op.index]
    problems = check_forks(backups, ops, rows, balance, "backup")
    for backup in backups:
        missed = next((op for op in writes if op.end < backup.begin and op.index > backup.index), None)
        if missed:
            problems.append("stale: backup %s has index %d, but %r had index %d" % (backup.name, backup.index, missed, missed.index))
    return problems


def check_restores(restores):
    """restores: into one database, in order. One with an unknown outcome may take effect at any later time."""
    problems, last, pending = [], None, []
    for backup, outcome, found in restores:
        if outcome == ACKED:
            last = backup.summary
        elif outcome == UNKNOWN:
            pending.append(backup.summary)
        if last is not None and found is not None and found not in (last, *pending):
            problems.append("not restored: after the %s load of backup %s: expected %s, got %s" % (outcome, backup.name, last, found))
    return problems
