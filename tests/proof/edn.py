"""Histories as Jepsen writes them: one map a line, an invocation and a completion for each operation.

history.edn has everything, with the faults. The others have what one published checker can judge, in the form that it expects:

  registers.edn     [key value], for a register with compare-and-set for each key; without reads that may be stale
  transactions.edn  Elle's list-append, with a last transaction for each list that reads it
"""

import itertools
import json
import os

from history import ACKED, ADD, APPEND, CHANGES, CURRENT, FAILED, LOAD, LOADED, ORDER, PAST, POLL, READ, SWAP, TRANSACTION, TRANSFER, UNKNOWN, WRITE, Op

TYPES = {ACKED: "ok", FAILED: "fail", UNKNOWN: "info"}
PROCESSES = 1000    # more than there are clients


class Keyword(str):
    pass


def text(value):
    if isinstance(value, Keyword):
        return ":" + value
    if isinstance(value, dict):
        return "{%s}" % ", ".join(":%s %s" % (key, text(item)) for key, item in value.items())
    if isinstance(value, (list, tuple)):
        return "[%s]" % " ".join(map(text, value))
    return "nil" if value is None else json.dumps(value, ensure_ascii=False)


def _steps(steps):
    return [(Keyword("append" if kind == APPEND else "r"), key, value) for kind, key, value in steps]


def _values(op):
    """The function's name, and the values of invocation and completion."""
    done = op.outcome == ACKED
    if op.kind == TRANSACTION:
        return "txn", _steps(op.value), _steps(op.told if done else op.value)
    if op.kind == SWAP:
        return "cas", *[(op.key, (op.expected, op.value))] * 2
    if op.kind in (WRITE, APPEND, ADD, LOAD):
        return op.kind, *[(op.key, op.value)] * 2
    if op.kind == TRANSFER:
        return op.kind, *[dict(zip(("from", "to", "amount", "id"), (*op.expected, op.value)))] * 2
    if op.kind == ORDER:
        return op.kind, {"id": op.value, "lines": op.expected}, {"id": op.value, "lines": op.expected, "rowids": sorted((op.told or {}).items())}
    if op.kind == LOADED:
        return "read", (op.key, None), (op.key, list(op.told.items()) if done else None)
    asked = {CHANGES: op.value, PAST: {"key": op.key, "as-of": op.value}, POLL: {"table": op.key, "after": op.value}}.get(op.kind, op.key)
    return "read", (asked, None), (asked, op.told if done else None)


def _events(ops):
    """(time, map). A client whose operation has an unknown outcome goes on as another process, as in Jepsen."""
    processes = {}
    for op in sorted(ops, key=lambda op: op.begin):
        process = processes.setdefault(op.client, op.client)
        name, asked, told = _values(op)
        common = {"process": process, "f": Keyword(name)}
        details = {key: value for key, value in (("workload", op.workload), ("node", op.node), ("level", op.level), ("how", op.how), ("begins", op.begins)) if value}
        outcome, error = TYPES[op.outcome], op.text
        if op.kind == SWAP and op.outcome == ACKED and not op.told:
            outcome, error = "fail", Keyword("another-value")
        yield op.begin, {"type": Keyword("invoke"), **common, "value": asked, **details}
        yield op.end, {"type": Keyword(outcome), **common, "value": told, **({"error": error} if error else {}), **({"log-index": op.index} if op.index else {})}
        processes[op.client] += PROCESSES * (op.outcome == UNKNOWN)


def _write(path, events, begin):
    lines = sorted(((at, text(event)) for at, event in events), key=lambda line: line[0])
    with open(path, "w", encoding="utf-8") as f:
        f.writelines("%s, :time %d, :index %d}\n" % (line[:-1], 1e9 * (at - begin), index) for index, (at, line) in enumerate(lines))


def _last_reads(history, registers, lists):
    """What the database held in the end, as reads behind everything else."""
    ops = [(Op(READ, key, level="strong"), value) for key, value in registers.items()]
    ops += [(Op(TRANSACTION, value=[(READ, key, None)]), [(READ, key, value)]) for key, value in lists.items()]
    end = max(op.end for op in history)
    for n, (op, told) in enumerate(ops, 1):
        op.client, op.outcome, op.told, op.begin, op.end = PROCESSES - 1, ACKED, told, end + n * 1e-4, end + (n + 0.5) * 1e-4
    return [op for op, _ in ops]


def write_histories(folder, history, faults, begin, registers, lists):
    """registers, lists: {key: value} in the end, of the workloads "registers" and "transactions"."""
    ops = history + _last_reads(history, registers, lists)
    struck = [(at, {"type": Keyword("info"), "process": Keyword("nemesis"), "f": Keyword(word + fault.kind.replace(" ", "-")), "value": fault.text})
              for fault in faults for at, word in ((fault.struck, "start-"), (fault.end, "stop-"))]
    _write(os.path.join(folder, "history.edn"), itertools.chain(_events(ops), struck), begin)
    _write(os.path.join(folder, "registers.edn"), _events(op for op in ops if op.kind in (WRITE, SWAP) or op.kind == READ and op.level in CURRENT), begin)
    _write(os.path.join(folder, "transactions.edn"), _events(op for op in ops if op.kind == TRANSACTION and op.workload != "predicates"), begin)
