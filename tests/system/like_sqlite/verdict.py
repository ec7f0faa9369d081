"""How outcomes are compared and shown."""

from collections import namedtuple

from like_sqlite.plain import Error, Result

# difference: None, or (where, the model's outcome, rq's outcome). used: what the report counts, such as rows of the manual's table.
# refused: (row, sql) for each accepted refusal. log: (title, texts, outcomes) for each call.
Verdict = namedtuple("Verdict", "difference used refused log")


def agree(expected, actual):
    if type(expected) is not type(actual):
        return False
    if isinstance(expected, Error):
        return expected.code == actual.code and expected.message in (None, actual.message)
    return expected is None or all(e is None or repr(e) == repr(a) for e, a in zip(expected, actual))   # 1 is not 1.0


def shown(outcome):
    if isinstance(outcome, Result):
        return " ".join(["ok", *("%s=%s" % field for field in outcome._asdict().items() if field[1])])
    return "%s: %s" % outcome if isinstance(outcome, Error) else "not run" if outcome is None else str(outcome)


def report(verdict):
    lines = []
    for title, texts, outcomes in verdict.log:
        for i, (sql, outcome) in enumerate(zip([*texts, "(the end of the request)"], outcomes)):
            lines.append("    %-9s %s  =>  %s" % ("" if i else title, sql.replace("\n", " "), shown(outcome)))
    if verdict.difference:
        where, expected, actual = verdict.difference
        lines += ["  at:       " + where.replace("\n", " "), "  expected: " + shown(expected), "  rq:       " + shown(actual)]
    return "\n".join(lines)
