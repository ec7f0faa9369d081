#!/usr/bin/env python3
"""A request that reaches a node without its transaction, stream, session or branch is served, or its error names the remedy."""

import json
import os
import sys

sys.path.insert(0, os.path.join(os.path.dirname(os.path.abspath(__file__)), ".."))
import cases
from cluster_nodes import PATIENT, ask, document, execute, query

HINT = "Behind a load balancer, use sticky sessions or rq-proxy"
INSERT = "INSERT INTO t VALUES(1)"


def statement(sql):
    return {"type": "execute", "stmt": {"sql": sql}}


def pipeline(node, baton, *requests):
    return ask(node, "POST", "/v2/pipeline", {"baton": baton, "requests": list(requests)})


def baton_after(node, *requests):
    return document(pipeline(node, None, *requests))["baton"]


def session_after(node, *statements):
    return document(ask(node, "POST", "/db/request?session", list(statements)))["session"]


def errors_name_the_remedy(c):
    home, other, _ = c.started(3, [*PATIENT, "-transaction-turn-timeout", "10ms"])
    execute(home, "CREATE TABLE t(v)")

    def hints(what, response, matched, self_url=False):
        text = response.body.decode()
        c.check(matched in text and HINT in text and ("-http-self-url" in text) >= self_url, "%s: %d %s" % (what, response.status, text))

    for sql, matched in (("SELECT 1", "this transaction is over"), ("COMMIT", "nothing of this transaction was kept")):
        baton = baton_after(home, statement("BEGIN"), statement(INSERT))
        hints("Hrana, " + sql, pipeline(other, baton, statement(sql)), matched, True)
        hints("?session, " + sql, ask(other, "POST", "/db/request?session=" + session_after(home, "BEGIN", INSERT), [sql]), matched)
    baton = baton_after(home, {"type": "store_sql", "sql_id": 1, "sql": "SELECT 1"})
    hints("stored SQL", pipeline(other, baton, {"type": "execute", "stmt": {"sql_id": 1}}), "STREAM_EXPIRED", True)
    baton = baton_after(home, statement("CREATE TEMP TABLE own(v)"))
    hints("temporary tables", pipeline(other, baton, statement("SELECT * FROM own")), "temporary tables of this session are gone")

    path = "/db/tx/" + document(ask(home, "POST", "/db/tx", [INSERT]))["transaction"]
    hints("/db/tx", ask(other, "POST", path, [INSERT]), "open at another node")
    hints("/db/tx, commit", ask(other, "POST", path + "/commit"), "transaction")
    path = json.loads(ask(home, "POST", "/session").body)["path"]
    hints("a session URL", ask(other, "POST", path.rstrip("/") + "/db/request", [INSERT]), "at another node", True)

    c.need(ask(home, "PUT", "/db/history").status == 200, "history is enabled")
    execute(home, "CREATE TABLE later(v)")
    branch = document(ask(home, "POST", "/db/branches"))["branch"]
    for method, target, body in (("POST", "/db/query?branch=%s", ["SELECT 1"]), ("POST", "/db/execute?branch=%s", [INSERT]),
                                 ("GET", "/db/branches/%s/changes", None), ("POST", "/db/branches/%s/apply", None), ("DELETE", "/db/branches/%s", None)):
        hints(target, ask(other, method, target % branch, body), "no such branch")
    c.check(query(home, "SELECT v FROM t") == [], "nothing was written")

    response = pipeline(other, baton_after(home, statement(INSERT)), statement("SELECT last_insert_rowid()"))
    c.check(document(response)["results"][0]["response"]["result"]["rows"][0][0]["value"] == "1", "a stream without a transaction is served")


if __name__ == "__main__":
    sys.exit(cases.main([errors_name_the_remedy], cases.Case, cases.arguments(__doc__).parse_args()))
