"""Limits of undo and branches."""

import json

from cluster_nodes import document
from limit_case import MIB, error_of, fill, finish, numbers, post, row, write


def value(key):
    """Nearly 1 MiB that differs from row to row."""
    return "CAST(%s || zeroblob(%d) AS BLOB)" % (key, MIB - 10)


def intact(node, params=""):
    return row(node, "SELECT count(*), total(v = %s) FROM t" % value("id"), params)


def branch_of(node):
    return document(post(node, "/db/branches"))["branch"]


def number_of_branches(c):
    node = c.single()
    branches = [branch_of(node) for _ in range(16)]
    c.refused("branch 17", post(node, "/db/branches"), 503, "nothing was done: this node has 16 branches")
    for branch in branches:
        write(node, ["INSERT INTO t(v) VALUES(?)", branch], params="&branch=" + branch)
    c.equal("their rows", [row(node, "SELECT group_concat(v) FROM t", "branch=" + branch)[0] for branch in branches], branches)

    # The first request occupies the branch until its client reads the response.
    target = "/db/request?timeout=20m&branch=" + branches[0]
    first = c.begin(node, "POST", target, json.dumps(["SELECT hex(zeroblob(32768)) FROM " + numbers(512)])).getresponse()
    waiting = c.one_too_many([c.begin(node, "POST", target, '["INSERT INTO t(v) VALUES(1)"]') for _ in range(17)], "")
    first.read()
    c.equal("errors of the 16 requests that waited", {error_of(finish(connection)) for connection in waiting}, {None})
    c.equal("their rows", row(node, "SELECT count(*) FROM t", "branch=" + branches[0]), [17])


def pages_of_a_branch(c):
    node = c.single()
    branch = "branch=" + branch_of(node)
    write(node, fill(4000, value("i")), params="&" + branch)
    c.equal("rows of 4000 MiB", intact(node, branch), [4000, 4000])
    c.check(error_of(post(node, "/db/execute?" + branch, [fill(100)])), "4100 MiB are accepted")
    c.refused("the next request", post(node, "/db/query?" + branch, ["SELECT 1"]), 404, "more than 4 GiB")


def temporary_files_of_a_branch(c):
    def materialize(mebibytes):
        return "WITH big AS MATERIALIZED (SELECT zeroblob(%d) AS v FROM %s) INSERT INTO t(v) SELECT sum(length(v)) FROM big" % (MIB, numbers(mebibytes))

    node = c.single()
    branch = "branch=" + branch_of(node)
    write(node, materialize(4000), params="&" + branch)
    c.equal("the result", row(node, "SELECT v FROM t", branch), [4000 * MIB])
    c.check(error_of(post(node, "/db/execute?" + branch, [materialize(4100)])), "4100 MiB are accepted")
    c.refused("the next request", post(node, "/db/query?" + branch, ["SELECT 1"]), 404, "temporary files")


def largest_branch_apply(c):
    node = c.single()
    branch = branch_of(node)
    write(node, fill(1040, value("i")), params="&branch=" + branch)
    c.refused("1040 MiB of changes", post(node, "/db/branches/%s/apply" % branch), 409)
    c.equal("rows", row(node, "SELECT count(*) FROM t"), [0])
    branch = branch_of(node)
    write(node, fill(1020, value("i")), params="&branch=" + branch)
    c.accepted("1020 MiB of changes", post(node, "/db/branches/%s/apply" % branch))
    c.equal("rows", intact(node), [1020, 1020])


def largest_undo(c):
    node = c.single("-history-limit", "4GiB")
    write(node, fill(1040, value("i")))
    c.accepted("the undo of 1020 MiB", post(node, "/db/undo?from=%d" % write(node, "DELETE FROM t WHERE id > 20")))
    c.equal("rows", intact(node), [1040, 1040])
    c.refused("the undo of 1040 MiB", post(node, "/db/undo?from=%d" % write(node, "DELETE FROM t")), 410)
    c.equal("rows", row(node, "SELECT count(*) FROM t"), [0])


def rows_that_an_undo_skips(c):
    for changed in (1000000, 12010000):
        node = c.single()
        index = write(node, "INSERT INTO t SELECT i, 0 FROM " + numbers(changed + 1))
        write(node, "UPDATE t SET v = 1 WHERE id <= %d" % changed)
        response = post(node, "/db/undo?from=%d" % index)
        if changed <= 1000000:
            c.accepted("an undo that skips %d rows" % changed, response)
        else:
            c.refused("an undo that skips %d rows" % changed, response, 409, "million")
        c.equal("rows", row(node, "SELECT count(*), sum(v) FROM t"), [changed + (changed > 1000000), changed])


TESTS = [number_of_branches, pages_of_a_branch, temporary_files_of_a_branch, largest_branch_apply, largest_undo, rows_that_an_undo_skips]
