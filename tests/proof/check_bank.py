"""Transfers between accounts: each happens as a whole or not at all, and no read sees half of one."""

from collections import Counter

from history import ACKED, FAILED, TOTAL


def check_bank(ops, accounts, transfers, bank):
    """accounts, {number: balance}, and transfers, [value, ...]: after everything has ended. bank: (number of accounts, sum of balances)."""
    problems = []
    there = Counter(transfers)
    balance = {}
    count, total = bank
    for op in ops:
        if op.kind == TOTAL:
            if op.outcome == ACKED and op.told != bank:
                problems.append("torn: %s answer at %s, %.4f to %.4f: %s accounts with %s, not %s"
                                % (op.level, op.node, op.begin, op.end, *op.told, bank))
            continue
        n = there.pop(op.value, 0)
        if n > 1:
            problems.append("duplicate: %r happened %d times" % (op, n))
        if op.outcome == ACKED and n == 0:
            problems.append("lost: %r is absent" % op)
        elif op.outcome == FAILED and n:
            problems.append("ghost: %r (%s) happened" % (op, op.text))
        for _ in range(n):
            source, target, amount = op.expected
            balance[source] = balance.get(source, 0) - amount
            balance[target] = balance.get(target, 0) + amount
    problems += ["unasked: transfer %s was never sent" % (value,) for value in there]
    if len(accounts) != count or sum(accounts.values()) != total:
        problems.append("torn: %d accounts with %d are there, not %s"
                        % (len(accounts), sum(accounts.values()), bank))
    elif count:
        each = total // count
        for number, money in sorted(accounts.items()):
            if money != each + balance.get(number, 0):
                problems.append("torn: account %s has %d, by its transfers %d"
                                % (number, money, each + balance.get(number, 0)))
    return problems
