#!/usr/bin/env python3
"""The checkers of tests/prove must see each kind of damage, and none where there is none."""

import itertools
import os
import random
import sqlite3
import sys
import time
import unittest

sys.path.insert(1, os.path.join(os.path.dirname(os.path.abspath(__file__)), "../system"))
from check_alarms import DAMAGED, DIVERGED, Cause, check_alarms
from check_availability import PROXY, STREAM_ENDED, check_availability, outages
from check_backups import Restore, check_backups, check_restores
from check_bank import check_bank
from check_forks import SUMMARY, Fork, check_forks
from check_lists import check_changes, check_lists, check_past, check_sets
from check_loads import ROWS, check_loads
from check_orders import check_orders, overlapping
from check_predicates import check_predicates
from check_recovery import check_consumer, check_survival
from check_registers import check_registers
from check_tokens import DENIED, Revocation, Use, check_tokens
from check_transactions import check_transactions
from history import ACKED, ADD, APPEND, CHANGES, FAILED, LIST, LOAD, LOADED, MEMBERS, ORDER, PAST, POLL, READ, SWAP, TOTAL, TRANSACTION, TRANSFER, UNKNOWN, WRITE, Op
from trial import compare_dumps

BANK = (2, 200)


def op(kind, begin, end, value=None, told=None, outcome=ACKED, expected=None, level="linearizable",
       key=0):
    made = Op(kind, key, value, expected, level)
    made.begin, made.end, made.outcome, made.told = begin, end, outcome, told
    return made


def write(begin, end, value, outcome=ACKED):
    return op(WRITE, begin, end, value, outcome=outcome)


def read(begin, end, told, level="linearizable"):
    return op(READ, begin, end, told=told, level=level)


def swap(begin, end, expected, value, told, outcome=ACKED):
    return op(SWAP, begin, end, value, told, outcome, expected)


def append(begin, end, value, outcome=ACKED, told=None):
    return op(APPEND, begin, end, value, told, outcome)


def seen(begin, end, told, level="linearizable", expected=None):
    return op(LIST, begin, end, told=told, level=level, expected=expected)


def transfer(value, parties, outcome=ACKED):
    return op(TRANSFER, 0, 1, value, outcome=outcome, expected=parties)


class CheckerTest(unittest.TestCase):
    def find(self, ops, register=None, rows=(), accounts=None, transfers=(), bank=BANK):
        def of(*kinds):
            return [o for o in ops if o.kind in kinds]
        return {"registers": check_registers(of(WRITE, SWAP, READ), {0: register}),
                "lists": check_lists(of(APPEND, LIST), {0: list(enumerate(rows, 1))}),
                "bank": check_bank(of(TRANSFER, TOTAL), {1: 100, 2: 100} if accounts is None else accounts, list(transfers), bank)}

    def good(self, *args, **more):
        found = self.find(*args, **more)
        self.assertFalse(any(found.values()), found)

    def bad(self, name, word, *args, **more):
        found = self.find(*args, **more)
        for key, problems in found.items():
            if key == name:
                self.assertEqual(len(problems), 1, problems)
                self.assertTrue(problems[0].startswith(word), problems)
            else:
                self.assertEqual(problems, [], key)


class RegisterTest(CheckerTest):
    def test_one_after_the_other(self):
        self.good([write(0, 1, "a"), read(2, 3, "a"), write(4, 5, "b"), read(6, 7, "b")], "b")

    def test_beside_each_other(self):
        self.good([write(0, 9, "a"), write(1, 8, "b"), read(2, 3, "a"), read(4, 5, "b")], "b")
        self.good([write(0, 9, "a"), write(1, 8, "b"), read(2, 3, "b"), read(4, 5, "a")], "a")

    def test_stale_read(self):
        self.bad("registers", "not linearizable",
                 [write(0, 1, "a"), write(2, 3, "b"), read(4, 5, "a")], "b")

    def test_stale_read_of_nothing(self):
        self.bad("registers", "not linearizable", [write(0, 1, "a"), read(2, 3, None)], "a")

    def test_stale_read_at_lower_levels(self):
        for level in ("none", "weak"):
            self.good([write(0, 1, "a"), write(2, 3, "b"), read(4, 5, "a", level)], "b")

    def test_strong_read_counts(self):
        self.bad("registers", "not linearizable",
                 [write(0, 1, "a"), write(2, 3, "b"), read(4, 5, "a", "strong")], "b")

    def test_back_and_forth(self):
        self.bad("registers", "not linearizable",
                 [write(0, 9, "a"), write(1, 8, "b"), read(2, 3, "a"), read(4, 5, "b"),
                  read(6, 7, "a")], "b")

    def test_lost_write(self):
        self.bad("registers", "not linearizable", [write(0, 1, "a"), write(2, 3, "b")], "a")

    def test_unknown_may_happen_late(self):
        self.good([write(0, 1, "a", UNKNOWN), write(2, 3, "b"), read(4, 5, "b"), read(6, 7, "a")], "a")

    def test_unknown_may_never_happen(self):
        self.good([write(0, 1, "a"), write(2, 3, "b", UNKNOWN), read(4, 5, "a")], "a")

    def test_unknown_happens_once(self):
        self.bad("registers", "not linearizable",
                 [write(0, 1, "a", UNKNOWN), read(2, 3, "a"), write(4, 5, "b"), read(6, 7, "a")], "a")

    def test_unknown_was_seen_in_the_end_only(self):
        self.good([write(0, 1, "a"), write(2, 3, "b", UNKNOWN), read(4, 5, "a")], "b")

    def test_ghost(self):
        self.bad("registers", "ghost",
                 [write(0, 1, "a"), write(2, 3, "b", FAILED), read(4, 5, "b", "none")], "a")

    def test_ghost_in_the_end(self):
        self.bad("registers", "ghost", [write(0, 1, "a"), write(2, 3, "b", FAILED)], "b")

    def test_unasked(self):
        self.bad("registers", "unasked", [write(0, 1, "a"), read(2, 3, "z", "none")], "a")

    def test_future(self):
        self.bad("registers", "future", [read(0, 1, "a", "none"), write(2, 3, "a")], "a")

    def test_swap(self):
        self.good([write(0, 1, "a"), swap(2, 3, "a", "b", True), swap(4, 5, "a", "c", False)], "b")

    def test_two_swaps_of_one_value(self):
        self.bad("registers", "not linearizable",
                 [write(0, 1, "a"), swap(2, 5, "a", "b", True), swap(3, 6, "a", "c", True)], "c")

    def test_swap_not_done_without_reason(self):
        self.bad("registers", "not linearizable",
                 [write(0, 1, "a"), swap(2, 3, "a", "b", False)], "a")

    def test_swap_spoiled_by_an_unknown_write(self):
        self.good([write(0, 1, "a"), write(1, 2, "x", UNKNOWN), swap(3, 4, "a", "b", False),
                   write(5, 6, "c")], "c")

    def test_unknown_swaps_in_a_chain(self):
        self.good([write(0, 1, "a"), swap(2, 3, "a", "b", None, UNKNOWN),
                   swap(4, 5, "b", "c", None, UNKNOWN), read(6, 7, "c")], "c")

    def test_unknown_swap_of_a_value_replaced_before(self):
        self.bad("registers", "not linearizable",
                 [write(0, 1, "a"), write(2, 3, "d"), swap(4, 5, "a", "b", None, UNKNOWN),
                  read(6, 7, "b")], "b")

    def test_long_history(self):
        rng, ops, value, now = random.Random(1), [], None, 0.0
        for n in range(3000):
            now += 1
            begin, end = now - rng.uniform(0, 8), now + rng.uniform(0, 8)
            if rng.random() < 0.5:
                value = n
                ops.append(write(begin, end, n, ACKED if rng.random() < 0.9 else UNKNOWN))
            else:
                ops.append(read(begin, end, value))
        before = time.process_time()
        self.good(ops, value)
        ops.append(read(2000.0, 2000.1, None))
        self.bad("registers", "not linearizable", ops, value)
        self.assertLess(time.process_time() - before, 20)


def brute_force(ops):
    """All orders of all choices of what happened; for a handful of operations."""
    ops = [o for o in ops if o.outcome != FAILED]
    ends = {o: o.end if o.outcome == ACKED else float("inf") for o in ops}
    unknown = [o for o in ops if o.outcome == UNKNOWN]
    for count in range(len(unknown) + 1):
        for without in itertools.combinations(unknown, count):
            if _some_order([o for o in ops if o not in without], ends, None):
                return True
    return False


def _some_order(left, ends, state):
    if not left:
        return True
    first_end = min(ends[o] for o in left)
    for o in left:
        if o.begin > first_end:
            continue
        fits, after = True, state
        if o.kind == READ:
            fits = o.told == state
        elif o.kind == WRITE:
            after = o.value
        elif o.outcome == UNKNOWN or o.told:
            fits, after = o.expected == state, o.value
        else:
            fits = o.expected != state
        if fits and _some_order([x for x in left if x is not o], ends, after):
            return True
    return False


class SearchTest(CheckerTest):
    def history(self, rng):
        ops, value = [], 0
        for _ in range(rng.randrange(2, 7)):
            begin = rng.randrange(0, 12)
            end = begin + rng.randrange(1, 6)
            kind = rng.choice((WRITE, READ, SWAP))
            told = rng.choice((None, 1, 2, 3)[:value + 1])
            if kind == READ:
                ops.append(read(begin, end, told))
                continue
            value += 1
            outcome = ACKED if rng.random() < 0.7 else UNKNOWN
            if kind == WRITE:
                ops.append(write(begin, end, value, outcome))
            else:
                ops.append(swap(begin, end, told, value, rng.random() < 0.6, outcome))
        return ops

    def test_against_all_orders(self):
        rng = random.Random(7)
        count = {True: 0, False: 0}
        for _ in range(6000):
            ops = self.history(rng)
            final = rng.choice([None] + [o.value for o in ops if o.kind != READ])
            end = read(100, 101, final)
            expected = brute_force(ops + [end])
            found = not self.find(ops, final)["registers"]
            spoiled = any(o.outcome == UNKNOWN for o in ops) and any(
                o.kind == SWAP and o.outcome == ACKED and not o.told for o in ops)
            if not spoiled or expected:         # there it may be content with less, see its head
                self.assertEqual(found, expected, (ops, final))
            count[expected] += 1
        self.assertGreater(min(count.values()), 500, count)


class ListTest(CheckerTest):
    def test_sound(self):
        self.good([append(0, 1, "a"), append(2, 3, "b", UNKNOWN), append(2, 4, "c"),
                   append(5, 6, "d", FAILED), seen(5, 6, ["a", "c"]), seen(0, 9, [], "none"),
                   seen(7, 8, ["a"], "weak"), append(7, 9, "e", UNKNOWN)], rows=["a", "c", "b"])

    def test_lost(self):
        self.bad("lists", "lost", [append(0, 1, "a"), append(2, 3, "b")], rows=["a"])

    def test_duplicate(self):
        for outcome in (ACKED, UNKNOWN):
            self.bad("lists", "duplicate", [append(0, 1, "a", outcome)], rows=["a", "a"])

    def test_ghost(self):
        self.bad("lists", "ghost", [append(0, 1, "a", FAILED)], rows=["a"])

    def test_unasked(self):
        self.bad("lists", "unasked", [append(0, 1, "a")], rows=["a", "z"])

    def test_wrong_rowid(self):
        self.bad("lists", "wrong answer", [append(0, 1, "a", told=7)], rows=["a"])

    def test_order(self):
        self.bad("lists", "order", [append(0, 1, "a"), append(2, 3, "b")], rows=["b", "a"])

    def test_order_of_an_unknown_one(self):
        self.bad("lists", "order", [append(0, 1, "a"), append(2, 3, "b", UNKNOWN)], rows=["b", "a"])
        self.good([append(0, 1, "a", UNKNOWN), append(2, 3, "b")], rows=["b", "a"])

    def test_stale_after_an_append(self):
        for level in ("linearizable", "strong"):
            self.bad("lists", "stale", [append(0, 1, "a"), append(2, 3, "b"),
                                        seen(4, 5, ["a"], level)], rows=["a", "b"])
        for level in ("none", "weak"):
            self.good([append(0, 1, "a"), append(2, 3, "b"), seen(4, 5, ["a"], level)],
                      rows=["a", "b"])

    def test_stale_after_a_read(self):
        self.bad("lists", "stale", [append(0, 9, "a"), seen(1, 2, ["a"]), seen(3, 4, [])], rows=["a"])

    def test_diverged_at_every_level(self):
        for level in ("none", "weak", "linearizable"):
            self.bad("lists", "diverged", [append(0, 9, "a"), append(0, 9, "b"),
                                           seen(10, 11, ["b"], level) if level == "none" else
                                           seen(1, 2, ["b"], level)], rows=["a", "b"])

    def test_read_of_something_that_vanished(self):
        self.bad("lists", "diverged", [append(0, 1, "a"), append(2, 9, "b", UNKNOWN),
                                       seen(4, 5, ["a", "b"], "none")], rows=["a"])

    def test_future(self):
        self.bad("lists", "future", [seen(0, 1, ["a"], "none"), append(2, 3, "a")], rows=["a"])

    def test_own_write_missed(self):
        self.bad("lists", "own write", [append(0, 1, "a"),
                                        seen(2, 3, [], "none", expected="a")], rows=["a"])

    def test_two_answers_to_one_write(self):
        again = append(0, 1, "a", told=1)
        again.rowids = (1, 1)
        self.good([again], rows=["a"])
        again.rowids = (1, 2)
        self.bad("lists", "another answer", [again], rows=["a"])


def words(problems):
    return sorted({problem.split(":")[0] for problem in problems})


class SetTest(unittest.TestCase):
    def test_each_kind(self):
        a, b, c = op(ADD, 0, 1, "a"), op(ADD, 2, 3, "b", outcome=UNKNOWN), op(ADD, 2, 3, "c", outcome=FAILED)

        def members(begin, told, level="linearizable"):
            return op(MEMBERS, begin, begin + 0.5, told=list(told), level=level)
        for wanted, reads, final in (
                ([], [members(4, "a"), members(5, "ba"), members(6, "", "none")], "ba"), ([], [members(4, "a")], "a"),
                (["lost"], [], "b"), (["duplicate"], [], "aa"), (["ghost"], [], "ac"), (["unasked"], [], "az"),
                (["stale"], [members(4, "")], "a"), (["stale"], [members(4, "ab"), members(5, "a")], "ab"),
                (["dirty"], [members(4, "ab", "none")], "a"), (["future"], [members(1.1, "ab", "none")], "ab")):
            self.assertEqual(words(check_sets([a, b, c, *reads], {0: list(final)})), wanted, (reads, final))


class ChangesTest(unittest.TestCase):
    def test_each_kind(self):
        """Rows 1, 2 and 3 were written at the indexes 10, 20 and 30. Only the writer of row 2 was told so."""
        written = append(0, 1, "b", told=2)
        written.index = 20
        a, b, c = (10, 1, 0, "a"), (20, 2, 0, "b"), (30, 3, 0, "c")

        def events(first, last, *told):
            made = op(CHANGES, first, last, first, list(told))
            made.index = last
            return made
        for wanted, reads in (
                ([], [events(1, 15, a), events(16, 19), events(20, 35, b, c)]), ([], [events(1, 15, a), events(25, 35, c)]),
                (["missed"], [events(1, 25, a)]), (["missed"], [events(1, 35, a, c)]), (["missed"], [events(1, 25, a, (21, 2, 0, "b"))]),
                (["twice"], [events(1, 15, a), events(16, 19, a)]), (["wrong event"], [events(1, 15, (10, 1, 0, "z"))])):
            self.assertEqual(words(check_changes(reads, [written], {0: [(1, "a"), (2, "b"), (3, "c")]})), wanted, reads)
        self.assertFalse(check_changes([events(1, 35, a, c)], [], {0: [(1, "a"), (3, "c")]}))     # a gap between rowids


class PastTest(unittest.TestCase):
    def test_each_kind(self):
        writes = [append(0, 1, "a"), append(2, 3, "b", UNKNOWN), append(4, 5, "c")]
        writes[0].index, writes[2].index = 10, 30
        for wanted, asked, index, told in (([], 30, 30, "abc"), ([], 30, 29, "a"), ([], 29, 29, "ab"), ([], 10, 9, ""), (["too late"], 29, 30, "abc"),
                                           (["wrong state"], 30, 30, "ab"), (["wrong state"], 29, 29, "abc"), (["diverged"], 30, 30, "ac")):
            past = op(PAST, 6, 7, asked, list(told))
            past.index = index
            self.assertEqual(words(check_past([*writes, past], {0: [(1, "a"), (2, "b"), (3, "c")]})), wanted, (asked, index, told))


def transaction(begin, end, *steps, outcome=ACKED):
    """Steps: (key, number) appends, (key, [numbers]) reads."""
    told = [(READ if isinstance(value, list) else APPEND, key, value) for key, value in steps]
    return op(TRANSACTION, begin, end, [(kind, key, None if kind == READ else value) for kind, key, value in told], told, outcome)


class TransactionTest(unittest.TestCase):
    def finds(self, wanted, *ops, **final):
        self.assertEqual(words(check_transactions(ops, final)), [wanted] if wanted else [])

    def test_sound(self):
        self.finds("", transaction(0, 1, ("x", 1), ("x", [1])), transaction(2, 9, ("x", [1]), ("y", 2)), transaction(3, 4, ("y", []), ("x", 3), outcome=UNKNOWN),
                   transaction(5, 6, ("x", [1]), ("x", 4), ("x", [1, 4]), outcome=FAILED), transaction(5, 6, ("y", 5), outcome=UNKNOWN), x=[1, 3], y=[2])

    def test_writes(self):
        self.finds("lost", transaction(0, 1, ("x", 1)))
        self.finds("duplicate", transaction(0, 1, ("x", 1)), x=[1, 1])
        self.finds("unasked", x=[1])
        self.finds("ghost", transaction(0, 1, ("x", 1), outcome=FAILED), x=[1])
        self.finds("torn", transaction(0, 1, ("x", 1), ("y", 2), outcome=UNKNOWN), x=[1])

    def test_reads(self):
        self.finds("dirty", transaction(0, 9, ("x", 1), outcome=FAILED), transaction(1, 2, ("x", [1]), outcome=FAILED))
        self.finds("own write missed", transaction(0, 1, ("x", 1), ("x", [])), x=[1])
        self.finds("diverged", transaction(0, 9, ("x", 1)), transaction(0, 9, ("x", 2)), transaction(0, 9, ("x", [2])), x=[1, 2])

    def test_circles(self):
        self.finds("not serializable", transaction(0, 9, ("x", 1), ("y", 2)), transaction(0, 9, ("x", 3), ("y", 4)), x=[1, 3], y=[4, 2])
        self.finds("not serializable", transaction(0, 9, ("x", 1), ("x", 2)), transaction(0, 9, ("x", [1])), x=[1, 2])
        self.finds("not serializable", transaction(0, 9, ("x", []), ("x", 1)), transaction(0, 9, ("x", []), ("x", 2)), x=[1, 2])
        self.finds("not serializable", transaction(0, 9, ("x", []), ("y", 1)), transaction(0, 9, ("y", []), ("x", 2)), x=[2], y=[1])

    def test_real_time(self):
        self.finds("not strictly serializable", transaction(0, 1, ("x", 1)), transaction(1.2, 1.5, ("y", [])), transaction(2, 3, ("x", [])), x=[1])
        self.finds("not strictly serializable", transaction(0, 1, ("x", [1])), transaction(2, 3, ("x", 1), outcome=UNKNOWN), x=[1])
        self.finds("", transaction(0, 2.5, ("x", 1)), transaction(2, 3, ("x", [])), x=[1])
        self.finds("", transaction(0, 1, ("x", 1), outcome=UNKNOWN), transaction(2, 3, ("x", [])), x=[1])


class BankTest(CheckerTest):
    def test_sound(self):
        self.good([transfer("t", (1, 2, 30)), transfer("u", (2, 1, 5), UNKNOWN),
                   transfer("v", (1, 2, 1), FAILED), op(TOTAL, 0, 1, told=BANK, level="none")],
                  accounts={1: 70, 2: 130}, transfers=["t"])

    def test_torn_answer(self):
        for level in ("none", "weak", "linearizable", "strong"):
            self.bad("bank", "torn", [op(TOTAL, 0, 1, told=(2, 170), level=level)])

    def test_torn_in_the_end(self):
        self.bad("bank", "torn", [transfer("t", (1, 2, 30))], accounts={1: 70, 2: 100},
                 transfers=["t"])

    def test_balances_of_another_history(self):
        found = self.find([transfer("t", (1, 2, 30))], accounts={1: 60, 2: 140}, transfers=["t"])
        self.assertEqual(len(found["bank"]), 2, found)

    def test_lost(self):
        self.bad("bank", "lost", [transfer("t", (1, 2, 30))])

    def test_ghost(self):
        self.bad("bank", "ghost", [transfer("t", (1, 2, 30), FAILED)], accounts={1: 70, 2: 130},
                 transfers=["t"])

    def test_duplicate(self):
        self.bad("bank", "duplicate", [transfer("t", (1, 2, 30), UNKNOWN)],
                 accounts={1: 40, 2: 160}, transfers=["t", "t"])

    def test_unasked(self):
        self.bad("bank", "unasked", [], transfers=["z"])

    def test_account_missing(self):
        self.bad("bank", "torn", [], accounts={1: 200})


class AvailabilityTest(unittest.TestCase):
    def problems(self, faults, begin=10, end=11, text="503 no leader", kind=WRITE, begins="", away=()):
        """A request through the proxy fails. The nodes serve requests at the times 5 and 20."""
        failed = op(kind, begin, end, outcome=FAILED, level="")
        failed.node, failed.text, failed.begins = PROXY, text, begins
        history = [failed]
        for node, at in itertools.product(("n1", "n2", "n3"), (5, 20)):
            history.append(op(WRITE, at, at + 1, level=""))
            history[-1].node = node
        return check_availability(history, outages(faults, history), 1, away)[0]

    def test_at_most_one_faulty_node(self):
        self.assertTrue(self.problems([]))
        self.assertTrue(self.problems([(["n1"], 9, 12), (["n1"], 10, 11)]))
        self.assertTrue(self.problems([(["n1"], 9, 12), (["n2"], 1, 2), (["n3"], 12, 13)]))

    def test_two_faulty_nodes(self):
        self.assertFalse(self.problems([(["n1", "n2"], 9, 12)]))

    def test_a_node_is_faulty_until_it_serves(self):
        faults = [(["n1"], 9, 30), (["n2"], 6, 7)]
        self.assertFalse(self.problems(faults))
        self.assertTrue(self.problems(faults, 22, 23))

    def test_a_witness_is_faulty_until_it_is_heard(self):
        self.assertEqual(outages([(["w"], 1, 2)], [], [("w", 1.5, 1.6), ("w", 3, 4), ("w", 8, 9)]), [("w", 1, 4)])

    def test_only_while_the_proxy_runs(self):
        self.assertFalse(self.problems([], away=[(10.5, 12)]))
        self.assertTrue(self.problems([], away=[(1, 9.9), (11.1, 12)]))

    def test_only_autocommit(self):
        self.assertFalse(self.problems([], kind=TRANSACTION, begins="BEGIN"))
        self.assertTrue(self.problems([], kind=TRANSACTION))

    def test_a_stream_ends_only_with_two_faulty_nodes(self):
        ended = {"kind": TRANSACTION, "begins": "BEGIN", "text": "CHECK constraint failed; " + STREAM_ENDED}
        self.assertTrue(self.problems([(["n1"], 9, 12)], **ended))
        self.assertFalse(self.problems([(["n1", "n2"], 9, 12)], **ended))

    def test_intended_errors(self):
        self.assertFalse(self.problems([], text="200 CHECK constraint failed: bal >= 0"))
        self.assertTrue(self.problems([], text="200 no such table: lst"))


class ForkTest(unittest.TestCase):
    """The source has appends at the indexes 10 and 30, and a transfer of 5 at 20."""

    def kinds(self, index, appends, transfers, balances, is_exact=True):
        ops = [append(0, 1, (1, 1)), op(TRANSFER, 1, 2, (1, 2), expected=(0, 1, 5)), append(2, 3, (1, 3))]
        ops[0].index, ops[1].index, ops[2].index = 10, 20, 30
        db = sqlite3.connect(":memory:")
        db.executescript("CREATE TABLE lst(id, client, seq); CREATE TABLE xfer(id, client, seq); CREATE TABLE acct(id, bal)")
        db.executemany("INSERT INTO lst VALUES(?, 1, ?)", enumerate(appends, 1))
        db.executemany("INSERT INTO xfer VALUES(?, 1, ?)", enumerate(transfers, 1))
        db.executemany("INSERT INTO acct VALUES(?, ?)", enumerate(balances))
        fork = Fork("x", "default", index, is_exact, 0, 1, db.execute(SUMMARY).fetchall())
        rows = {"lst": [(1, 1, 0, 1, 1), (2, 2, 0, 1, 3)], "xfer": [(1, 1, 1, 2)]}
        return {problem.split(":")[0] for problem in check_forks([fork], ops, rows, 100)}

    def test_exact(self):
        self.assertFalse(self.kinds(5, [], [], [100, 100]))
        self.assertFalse(self.kinds(20, [1], [2], [95, 105]))
        self.assertFalse(self.kinds(35, [1, 3], [2], [95, 105]))

    def test_lost(self):
        self.assertEqual(self.kinds(25, [1], [], [100, 100]), {"lost"})
        self.assertFalse(self.kinds(25, [1], [], [100, 100], is_exact=False))

    def test_late(self):
        self.assertEqual(self.kinds(25, [1, 3], [2], [95, 105]), {"late"})

    def test_foreign(self):
        self.assertEqual(self.kinds(25, [3], [2], [95, 105]), {"foreign"})
        self.assertEqual(self.kinds(35, [1, 3, 4], [2], [95, 105]), {"foreign"})

    def test_torn(self):
        self.assertEqual(self.kinds(25, [1], [2], [100, 100]), {"torn"})


def kinds_of(problems):
    return {problem.split(":")[0] for problem in problems}


class PredicateTest(unittest.TestCase):
    """The row with the id 100 * n has the value n."""

    def txn(self, *steps, begin=0, end=1, outcome=ACKED):
        """A step is an id to insert, or (low, high, the ids that were read)."""
        asked = [(APPEND, 0, step) if isinstance(step, int) else (READ, 0, step[:2]) for step in steps]
        told = [(APPEND, 0, step) if isinstance(step, int) else (READ, 0, step[2]) for step in steps]
        return op(TRANSACTION, begin, end, asked, told, outcome)

    def kinds(self, final, *ops):
        return kinds_of(check_predicates(ops, {0: final}))

    def test_serial(self):
        self.assertFalse(self.kinds([100, 200], self.txn((0, 7, []), 100), self.txn((0, 7, [100]), 200, (2, 2, [200]))))

    def test_write_skew(self):
        self.assertEqual(self.kinds([100, 200], self.txn((1, 2, []), 100), self.txn((1, 2, []), 200)), {"phantom"})

    def test_rows_outside_the_range(self):
        self.assertFalse(self.kinds([100, 200], self.txn((0, 1, []), 100), self.txn((1, 2, []), 200)))

    def test_a_repeated_read_grows(self):
        self.assertEqual(self.kinds([100], self.txn(100), self.txn((0, 7, []), (0, 7, [100]))), {"phantom"})

    def test_half_of_a_transaction(self):
        self.assertEqual(self.kinds([100, 200], self.txn(100, 200), self.txn((0, 7, [200]))), {"phantom"})

    def test_a_failed_transaction_orders_nothing(self):
        self.assertFalse(self.kinds([100], self.txn((1, 2, []), 100), self.txn((1, 2, []), 200, outcome=FAILED)))

    def test_real_time(self):
        late = self.txn((0, 7, []), begin=2, end=3)
        self.assertEqual(self.kinds([100], self.txn(100), late), {"not strictly serializable"})
        self.assertFalse(self.kinds([100], self.txn(100, outcome=UNKNOWN), late))

    def test_wrong_reads(self):
        self.assertEqual(self.kinds([100], self.txn(100), self.txn((2, 3, [100]))), {"wrong rows"})
        self.assertEqual(self.kinds([100], self.txn(100), self.txn((0, 3, [100, 100]))), {"wrong rows"})
        self.assertEqual(self.kinds([100], self.txn(100, (0, 3, []))), {"own write missed"})
        self.assertEqual(self.kinds([], self.txn(100, outcome=FAILED), self.txn((0, 3, [100]))), {"dirty"})

    def test_lost(self):
        self.assertEqual(self.kinds([], self.txn(100)), {"lost"})


class LoadTest(unittest.TestCase):
    def kinds(self, outcome, final, told=None):
        """One load, and one read after it. final, told: their numbers of its rows."""
        def counts(n):
            return {"a": n} if n else {}
        ops = [op(LOAD, 0, 1, "a", outcome=outcome), op(LOADED, 2, 3, told=counts(final if told is None else told))]
        return kinds_of(check_loads(ops, {0: counts(final)}))

    def test_all_or_nothing(self):
        for outcome, final in ((ACKED, ROWS), (FAILED, 0), (UNKNOWN, ROWS), (UNKNOWN, 0)):
            self.assertFalse(self.kinds(outcome, final))

    def test_torn(self):
        self.assertEqual(self.kinds(UNKNOWN, ROWS - 1, 0), {"torn"})
        self.assertEqual(self.kinds(ACKED, ROWS, 1), {"torn"})

    def test_outcomes(self):
        self.assertEqual(self.kinds(ACKED, 2 * ROWS), {"duplicate"})
        self.assertEqual(self.kinds(ACKED, 0), {"lost"})
        self.assertEqual(self.kinds(FAILED, ROWS), {"ghost"})
        self.assertEqual(self.kinds(ACKED, ROWS, 0), {"stale"})


class OrderTest(unittest.TestCase):
    """Two orders overlap, and commit. The first has id 1 and the lines 1 and 2; the second has id 3 and the line 5."""

    def setUp(self):
        self.first, self.second = op(ORDER, 0, 4, (1, 1), {0: 1, 1: 1, 2: 2}, expected=2), op(ORDER, 1, 5, (2, 1), {0: 3, 1: 5}, expected=1)
        self.first.open, self.second.open = (1, 3), (2, 4)
        self.final = {"orders": [(1, 1, 1), (3, 2, 1)], "lines": [(1, 1, 1, 1, 1), (2, 1, 1, 1, 2), (5, 2, 1, 3, 1)], "audit": [(1, 1, 1, 1, 1), (2, 2, 1, 3, 2)]}

    def kinds(self, *more, **tables):
        return kinds_of(check_orders([self.first, self.second, *more], self.final | tables))

    def test_outcomes(self):
        without_second = {table: rows[:-1] for table, rows in self.final.items()}
        for outcome, if_there, if_absent in ((ACKED, set(), {"lost"}), (FAILED, {"ghost"}, set()), (UNKNOWN, set(), set())):
            self.second.outcome = outcome
            self.assertEqual((self.kinds(), self.kinds(**without_second)), (if_there, if_absent), outcome)

    def test_a_part_of_a_failed_order(self):
        failed = op(ORDER, 0, 1, (3, 1), outcome=FAILED, expected=1)
        self.assertEqual(self.kinds(failed, lines=[*self.final["lines"], (6, 3, 1, 4, 1)]), {"ghost"})
        self.assertEqual(self.kinds(failed, audit=[*self.final["audit"], (3, 3, 1, 4, 3)]), {"ghost"})

    def test_rows(self):
        for table, rows in self.final.items():
            self.assertEqual(self.kinds(**{table: rows[:-1]}), {"torn"}, table)
            self.assertEqual(self.kinds(**{table: [*rows, (9, *rows[-1][1:])]}), {"torn"}, table)
        self.assertEqual(self.kinds(orders=[*self.final["orders"], (9, 9, 9)]), {"unasked"})

    def test_told_ids(self):
        for outcome, told in itertools.product((ACKED, UNKNOWN), ({0: 2, 1: 5}, {0: 3, 1: 4})):
            self.second.outcome, self.second.told = outcome, told
            self.assertEqual(self.kinds(), {"wrong id"})

    def test_parents(self):
        self.assertEqual(self.kinds(lines=[*self.final["lines"][:2], (5, 2, 1, 1, 1)]), {"wrong parent"})
        self.assertEqual(self.kinds(audit=[(1, 1, 1, 1, 1), (2, 2, 1, 1, 2)]), {"wrong parent"})

    def test_commit_order(self):
        self.assertEqual(self.kinds(audit=[(1, 2, 1, 3, 1), (2, 1, 1, 1, 2)]), {"out of order"})
        self.first.told = self.second.told = None
        self.assertEqual(self.kinds(lines=[(1, 1, 1, 1, 1), (2, 2, 1, 3, 1), (5, 1, 1, 1, 2)]), {"out of order"})

    def test_real_time(self):
        self.first.open, self.first.end = (1, 6), 7
        self.assertEqual(self.kinds(), {"against real time"})

    def test_polls(self):
        for wanted, after, told, begin, level in (
                (None, 0, [1, 2, 5], 6, "strong"), (None, 2, [5], 6, "strong"), (None, 5, [], 6, "strong"), (None, 0, [1, 2], 4.5, "strong"),
                (None, 0, [], 6, "none"), ("stale", 0, [1, 2], 6, "strong"), ("missed", 0, [5], 6, "none"), ("missed", 1, [5], 6, "none"),
                ("dirty", 0, [1, 2, 3], 6, "none"), ("dirty", 2, [5, 5], 6, "none")):
            self.assertEqual(self.kinds(op(POLL, begin, 7, after, told, level=level, key="lines")), {wanted} - {None}, (after, told, begin, level))

    def test_overlap(self):
        self.assertEqual(overlapping([self.second, self.first]), [self.second])
        for outcome, times in ((FAILED, (2, 4)), (ACKED, (3.5, 4)), (ACKED, None)):
            self.second.outcome, self.second.open = outcome, times
            self.assertFalse(overlapping([self.first, self.second]))


class BackupTest(unittest.TestCase):
    def kinds(self, index, begin, summary=(("lst", 0, 0), ("xfer", 0, 0))):
        """By default the backup is empty. An append at index 10 was acknowledged at time 1."""
        write = append(0, 1, (1, 1))
        write.index = 10
        return kinds_of(check_backups([Fork("1", "default", index, True, begin, 5, summary)], [write], {"lst": [(1, 1, 0, 1, 1)], "xfer": []}, 100))

    def test_state(self):
        self.assertFalse(self.kinds(9, 0.5))
        self.assertEqual(self.kinds(10, 0.5), {"lost"})
        self.assertEqual(self.kinds(9, 0.5, "file is not a database"), {"unreadable"})

    def test_stale(self):
        self.assertEqual(self.kinds(9, 2), {"stale"})

    def restored(self, *restores):
        return not check_restores([Restore(Fork("1", "default", 1, True, 0, 1, summary), outcome, found) for summary, outcome, found in restores])

    def test_restores(self):
        self.assertTrue(self.restored(("a", ACKED, "a"), ("b", FAILED, "a"), ("c", ACKED, None), ("d", UNKNOWN, "c"), ("e", ACKED, "d")))
        self.assertFalse(self.restored(("a", ACKED, "a"), ("b", ACKED, "a")))
        self.assertFalse(self.restored(("a", ACKED, "a"), ("b", FAILED, "b")))


class TokenTest(unittest.TestCase):
    def kinds(self, how, begin, outcome=ACKED, node="n1", index=None, is_stored=None, unconfirmed=()):
        """One request of a second. The token's revocation lasts from time 10 to 12, and has index 50."""
        value = 7 if how == "write" else None
        rows = [7] * bool(value and (outcome == ACKED if is_stored is None else is_stored))
        return kinds_of(check_tokens([Use("a", how, node, begin, begin + 1, outcome, value, index)], {"a": Revocation(10, 12, 50, unconfirmed)}, rows))

    def test_before_and_during(self):
        for how, outcome in itertools.product(("write", "none"), (ACKED, FAILED, UNKNOWN)):
            self.assertFalse(self.kinds(how, 1, outcome) or self.kinds(how, 11, outcome))
        self.assertFalse(self.kinds("write", 9.5, DENIED))
        self.assertEqual(self.kinds("write", 1, DENIED), {"denied"})

    def test_after(self):
        for how in ("write", "linearizable", "none"):
            self.assertFalse(self.kinds(how, 13, DENIED))
            self.assertEqual(self.kinds(how, 13), {"revoked"})
        self.assertEqual(self.kinds("write", 13, UNKNOWN, is_stored=True), {"revoked"})

    def test_order_of_the_log(self):
        self.assertFalse(self.kinds("write", 11, index=49) or self.kinds("write", 11, node=PROXY, index=51))
        self.assertEqual(self.kinds("write", 11, index=51), {"revoked"})

    def test_unconfirmed(self):
        for node in ("n1", PROXY):
            self.assertFalse(self.kinds("none", 13, node=node, unconfirmed=("n1",)))
        for how, begin, node in (("none", 13, "n2"), ("none", 24, "n1"), ("strong", 13, "n1"), ("write", 13, "n1")):
            self.assertEqual(self.kinds(how, begin, node=node, unconfirmed=("n1",)), {"revoked"})

    def test_rows(self):
        self.assertEqual(self.kinds("write", 11, DENIED, is_stored=True), {"ghost"})
        self.assertEqual(self.kinds("write", 1, is_stored=False), {"lost"})
        self.assertEqual(kinds_of(check_tokens([], {}, [7, 7])), {"duplicate"})


class AlarmTest(unittest.TestCase):
    DAMAGE = b'error: The database "%s" is damaged on this node: page 7\n'
    DIVERGENCE = b'error: The database "%s" has diverged on this node: the rows\n'

    def kinds(self, log, *causes):
        return kinds_of(check_alarms(log, causes, lambda name: ["shop"] * (name == "fork")))

    def test_without_a_cause(self):
        for line in (self.DAMAGE % b"shop", self.DIVERGENCE % b"shop", b"The database has diverged: the rows", b"Cannot use the database in /store",
                     b"Cannot open the default database in /store"):
            self.assertEqual(self.kinds(line), {"false alarm"})

    def test_only_its_database_and_kind(self):
        cause = Cause("shop", {DAMAGED}, 0, False)
        self.assertFalse(self.kinds(self.DAMAGE % b"shop" + self.DAMAGE % b"fork", cause))
        for line in (self.DAMAGE % b"other", self.DIVERGENCE % b"shop", self.DIVERGENCE % b"fork"):
            self.assertEqual(self.kinds(line, cause), {"false alarm"})

    def test_only_meanwhile(self):
        line, cause = self.DAMAGE % b"shop", Cause("shop", {DAMAGED, DIVERGED}, 1, False)
        self.assertEqual(self.kinds(line, cause), {"false alarm"})
        self.assertFalse(self.kinds(b"\n" + line, cause))
        cause.log_to = 2
        self.assertEqual(self.kinds(b"\n\n" + line, cause), {"false alarm"})
        self.assertFalse(self.kinds(b"\n\n" + self.DIVERGENCE % b"fork", cause))

    def test_snapshot(self):
        line, cause = b'Seeded with the database of node "n1"', Cause("shop", {DAMAGED}, 0, True)
        self.assertEqual(self.kinds(line, cause), {"needless snapshot"})
        cause.allow_snapshot()
        self.assertFalse(self.kinds(line, cause) or self.kinds(line))


class RecoveryTest(unittest.TestCase):
    ACKNOWLEDGED = ((3, "of an earlier cluster"), (10, "a"), (11, "b"), (12, "never archived"))

    def test_survival(self):
        self.assertEqual(check_survival(self.ACKNOWLEDGED, ["a", "b"], 5, 11), [])
        for rows, kind in ((["a"], "lost"), (["a", "b", "b"], "twice")):
            self.assertEqual([problem.split(":")[0] for problem in check_survival(self.ACKNOWLEDGED, rows, 5, 11)], [kind])

    def test_consumer(self):
        self.assertEqual(check_consumer(["a", "b"], ["a", "b"]), [])
        for copy, kind in ((["b"], "skipped"), (["a", "x", "b"], "kept a lost change"), (["b", "a"], "out of order")):
            self.assertEqual([problem.split(":")[0] for problem in check_consumer(copy, ["a", "b"])], [kind])


class DumpTest(unittest.TestCase):
    def test_equal(self):
        self.assertEqual(compare_dumps({"n1": {"t": [(1,)]}, "n2": {"t": [(1,)]}}), [])

    def test_different(self):
        for rows in ([(2,)], [], [(1,), (2,)], None):
            found = compare_dumps({"n1": {"t": [(1,)]}, "n2": {} if rows is None else {"t": rows}})
            self.assertEqual(len(found), 1, found)


if __name__ == "__main__":
    result = unittest.main(exit=False).result
    bad = len(result.failures) + len(result.errors)
    print("%d passed, %d failed" % (result.testsRun - bad, bad))
    sys.exit(1 if bad or result.testsRun == 0 else 0)
