"""A fork equals the state of its source at one log index. The compared tables only grow, so that state is a prefix of the last one."""

import itertools
from collections import Counter, namedtuple

from check_availability import PROXY
from history import ACKED, APPEND, TRANSFER

# index: it has no later write. is_exact: it has all earlier ones. summary: its result of SUMMARY.
Fork = namedtuple("Fork", "name source index is_exact begin end summary")
MODULUS = 1000000007
TABLES = {"lst": APPEND, "xfer": TRANSFER}
SUMMARY = " UNION ALL ".join([*("SELECT '%s', count(*), coalesce(sum(id * (seq * 100 + client) %% %d), 0) FROM %s" % (table, MODULUS, table) for table in TABLES),
                              "SELECT 'acct', id, bal FROM acct"])


def _check_table(fork, table, written, sums, indexes, noun):
    _, count, checksum = next(row for row in fork.summary if row[0] == table)
    if count >= len(sums) or sums[count] != checksum:
        return ["foreign: the %d rows of %s in %s %s are no prefix of its source's %d" % (count, table, noun, fork.name, len(written))]
    late = [value for value in written[:count] if indexes.get(value, 0) > fork.index]
    lost = [value for value in written[count:] if fork.is_exact and indexes.get(value, fork.index + 1) <= fork.index]
    return ["%s: %s %s at index %d %s %s of %s, written at %d" % (word, noun, fork.name, fork.index, verb, values[0], table, indexes[values[0]])
            for word, verb, values in (("late", "has", late), ("lost", "lacks", lost)) if values]


def _check_balances(fork, written, transfers, balance, noun):
    change = Counter()
    for value in written[:next(row[1] for row in fork.summary if row[0] == "xfer")]:
        source, target, amount = transfers.get(value, (0, 0, 0))
        change[source] -= amount
        change[target] += amount
    return ["torn: account %d of %s %s has %d, by its transfers %d" % (number, noun, fork.name, money, balance + change[number])
            for table, number, money in fork.summary if table == "acct" and money != balance + change[number]]


def check_forks(forks, ops, rows, balance, noun="fork"):
    """ops, rows: the source's history and its last dump. balance: of each account at the start."""
    written = {"lst": [row[3:5] for row in rows["lst"]], "xfer": [row[2:4] for row in rows["xfer"]]}
    sums = {table: [0, *itertools.accumulate(row[0] * (seq * 100 + client) % MODULUS for row, (client, seq) in zip(rows[table], written[table]))] for table in TABLES}
    # The proxy may report the index of its retry.
    indexes = {op.value: op.index for op in ops if op.kind in TABLES.values() and op.outcome == ACKED and op.index and op.node != PROXY}
    transfers = {op.value: op.expected for op in ops if op.kind == TRANSFER}
    problems = []
    for fork in forks:
        if isinstance(fork.summary, str):
            problems.append("unreadable: %s %s: %s" % (noun, fork.name, fork.summary))
            continue
        for table in TABLES:
            problems += _check_table(fork, table, written[table], sums[table], indexes, noun)
        problems += _check_balances(fork, written["xfer"], transfers, balance, noun)
    return problems
