"""Runs one session on rq and on the model, and compares them."""

from contextlib import closing
from itertools import zip_longest

from like_sqlite.databases import content_difference
from like_sqlite.differences import NEW_REFUSALS, SCRIPT_WITH_PARAMETERS
from like_sqlite.generator import Request, Session, Text, single, sql_of
from like_sqlite.model import Model
from like_sqlite.plain import Error
from like_sqlite.protocols import KEYS_ON
from like_sqlite.verdict import Verdict, agree
from like_sqlite.vocabulary import COUNTERS, ODD_VALUES, SETTINGS
from like_sqlite.words import words

STATE = [single(sql) for sql in (COUNTERS, *("PRAGMA " + name for name in SETTINGS), "SELECT type, name, sql FROM sqlite_temp_master ORDER BY name")]


def call_difference(connection, model, call, log):
    actual = connection.send(call)
    expected = connection.expect(model, call, actual)
    texts = [sql_of(text) + (" with %s" % text.args if text.args else "") for text in call.texts]
    log.append((call.form, texts, actual))
    for sql, mine, theirs in zip_longest(texts, expected, actual):
        if not agree(mine, theirs):
            return sql or "the end of the request", mine, theirs
    if connection.in_transaction not in (None, model.in_transaction()):
        return "whether a transaction is open", model.in_transaction(), connection.in_transaction
    return None


def run(databases, protocol, session):
    """If an earlier session has left a cascade guard (docs/internals/sessions.md), this one runs again in a new database."""
    verdict = run_once(databases, protocol, session)
    if verdict.difference and "went unused on another connection" in str(verdict.log):
        databases.discard()
        verdict = run_once(databases, protocol, session)
    return verdict


def run_once(databases, protocol, session):
    base = databases.prepare(session.concurrent, session.foreign_keys)
    # The last pragma ends a cascade guard, which would affect the next session.
    ending = [Request("each", [single(sql)]) for sql in (session.ending, "ROLLBACK")]
    epilogue = [*ending, Request("each", [*STATE, KEYS_ON, single("SELECT 1")])]
    difference, log = None, []
    with closing(Model(session.foreign_keys, protocol.is_hrana)) as model:
        model.is_new_stream = protocol.is_hrana and not protocol.has_url
        with closing(protocol(databases.endpoint(session.proxy), base)) as connection:
            for call in protocol.calls([*session.requests, *epilogue]):
                if difference := call_difference(connection, model, call, log):
                    for cleanup in protocol.calls(epilogue[1:]):
                        connection.send(cleanup)
                    break
        return Verdict(difference or content_difference(databases, base, model.db), model.used, model.refused, log)


def smaller(session):
    """Variants with one thing less."""
    requests = session.requests

    def replaced(i, *new):
        return session._replace(requests=[*requests[:i], *new, *requests[i + 1:]])
    for i in reversed(range(len(requests))):
        yield replaced(i)
    for i, (form, texts) in enumerate(requests):
        for j, text in enumerate(texts):
            if len(texts) > 1:
                yield replaced(i, Request(form, texts[:j] + texts[j + 1:]))
            for k in range(len(text.statements) if len(text.statements) > 1 else 0):
                yield replaced(i, Request(form, [*texts[:j], Text(text.statements[:k] + text.statements[k + 1:], text.args), *texts[j + 1:]]))
        if form != "each" or len(texts) > 1 or len(texts[0].statements) > 1:
            yield replaced(i, *(Request("each", [Text((sql,), text.args)]) for text in texts for sql in text.statements))
    for field, simple in (("proxy", False), ("concurrent", False), ("foreign_keys", True)):
        if getattr(session, field) != simple:
            yield session._replace(**{field: simple})


def from_json(fields):
    session = Session(*fields)
    return session._replace(requests=[Request(form, [Text(tuple(statements), args) for statements, args in texts]) for form, texts in session.requests])


def new_refusal(verdict, released):
    """A refusal of a statement that the released version ran, in a session that it got right."""
    if released.difference is None:
        failed = [text for _, texts, outcomes in released.log for text, outcome in zip(texts, outcomes) if isinstance(outcome, Error)]
        not_run = [text for _, texts, outcomes in released.log for text, outcome in zip(texts, outcomes) if outcome is None]
        undone = [text for form, texts, outcomes in released.log if form == "atomic" and any(isinstance(o, Error) for o in outcomes) for text in texts]
        has_parted = any(row in NEW_REFUSALS for row, _ in verdict.refused)     # so the released version may lack a table
        for row, sql in verdict.refused:
            was_misread = words(sql).name == "foreign_keys" and (words(sql).value or "").strip() in ODD_VALUES     # by version 0.6
            # The released version has failed that atomic request or statement too, or that script before its end.
            never_ended = any(sql in text for text in undone + failed * (row == SCRIPT_WITH_PARAMETERS or has_parted) + not_run * has_parted)
            if (row, sql) not in released.refused and row not in NEW_REFUSALS and not was_misread and not never_ended:
                return sql, "no refusal, as in the released version", "refused: " + row
    return None
