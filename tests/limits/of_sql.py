"""Limits of single statements, and of extensions."""

import bisect
import json
import os
import shutil
import subprocess
import zipfile

from limit_case import MIB, REFUSAL, error_of, finish, numbers, post, row, write


def step_budget(c):
    def counting(count):
        return ["INSERT INTO t(v) SELECT count(*) FROM " + numbers(count)]

    small = c.single("-write-step-budget", "500000")
    rows = 1000 * bisect.bisect(range(100000), False, key=lambda count: error_of(post(small, "/db/execute", counting(count))) is not None)
    node = c.single()
    c.accepted("98 % of the budget", post(node, "/db/execute", counting(rows * 98 // 100)))
    c.refused("102 % of the budget", post(node, "/db/execute?transaction", ["DELETE FROM t", *counting(rows * 102 // 100)]), 200,
              "statement exceeded the step budget of a write")
    c.equal("rows", row(node, "SELECT count(*), v FROM t"), [1, rows * 98 // 100])


def rows_and_bytes_of_a_response(c):
    node = c.single("-max-answer-rows", "100000", "-max-answer-size", "16MiB")
    c.accepted("100,000 rows", post(node, "/db/query", ["SELECT i FROM " + numbers(100000)]))
    response = post(node, "/db/query", ["SELECT i FROM " + numbers(100001)])
    c.refused("100,001 rows", response, 200, "the answer has more rows than -max-answer-rows allows: use LIMIT")
    c.equal("the rows before the error", json.loads(response.body)["results"][0].get("values", [])[:100000], [[i + 1] for i in range(100000)])
    select = "SELECT hex(zeroblob(%d)) FROM " % (MIB // 32)
    c.accepted("just under 16 MiB", post(node, "/db/query", [select + numbers(255)]))
    c.refused("just over 16 MiB", post(node, "/db/query", [select + numbers(258)]), 200, "the answer is larger than -max-answer-size allows: use LIMIT")


def memory_of_reads(c):
    def sorting(mebibytes):
        return "SELECT i, zeroblob(%d) || '' AS v FROM %s ORDER BY -i LIMIT -1" % (MIB // 16, numbers(16 * mebibytes))

    def total(mebibytes):
        return "SELECT sum(length(CAST(v AS BLOB))) FROM (%s)" % sorting(mebibytes)

    node = c.single()
    c.equal("a sort of 240 MiB", row(node, total(240)), [240 * MIB])
    c.refused("a sort of 260 MiB", post(node, "/db/query", [total(260)]), 200, "the read needs more memory than half of -max-read-memory")
    c.accepted("the same in a write", post(node, "/db/execute", ["INSERT INTO t(v) " + total(260)]))
    # A read keeps its sorted rows in memory until its client has taken them.
    held = [c.begin(node, "POST", "/db/query?timeout=20m", json.dumps([sorting(240)])) for _ in range(2)]
    for response in [connection.getresponse() for connection in held]:
        c.check(b"error" not in response.read(MIB), "one of two sorts of 240 MiB is refused")
    c.refused("a third sort", post(node, "/db/query", [total(60)]), 200, "the reads under way need more memory than -max-read-memory")


def concurrent_reads(c):
    node = c.single()
    sent = [c.begin(node, "POST", "/db/query?timeout=20m", json.dumps(["SELECT %d, count(*) FROM %s" % (i, numbers(50000))])) for i in range(300)]
    c.equal("of 300 reads, those without their own result", [i for i, connection in enumerate(sent) if b"[[%d,50000]]" % i not in finish(connection).body], [])


def like_comparisons(c):
    def search(size):    # compares about 1000 characters at each position
        return "SELECT printf('%%.*c', %d, 'a') LIKE '%%%sb'" % (size, "a" * 999)

    node = c.single()
    c.equal("2.9e9 comparisons", row(node, search(2900000)), [0])
    c.refused("3.3e9 comparisons", post(node, "/db/query", [search(3300000)]), 200, "LIKE or GLOB pattern too complex")


def savepoints(c):
    node = c.single()
    # A call counts as a write, so each savepoint takes 634 bytes.
    for what, name, count, beyond in (("64 MiB of savepoints", "s", 105_000, "SAVEPOINT s; SELECT abs(1);" * 106_000), ("a name of 128 bytes", "s" * 128, 1, "SAVEPOINT " + "s" * 129)):
        c.accepted(what, post(node, "/db/execute", ["BEGIN", f"SAVEPOINT {name}; SELECT abs(1);" * count, "INSERT INTO t(v) VALUES(1)", "COMMIT"]))
        c.refused("more than " + what, post(node, "/db/execute", ["BEGIN", beyond, "ROLLBACK"]), 200, "savepoint")
    c.equal("rows", row(node, "SELECT count(*) FROM t"), [2])


def limits_of_sqlite(c):
    """Reads and writes use different connections, so each limit is tried on both."""
    node = c.single()
    for limit, select, result, error in (
            (10**9, lambda n: ["SELECT length(zeroblob(%d))" % n], 10**9, "string or blob too big"),
            (32766, lambda n: ["SELECT sum(column1) FROM (VALUES%s)" % ",".join(["(?)"] * n), *[1] * n], 32766, "too many SQL variables"),
            (2000, lambda n: ["SELECT count(*) FROM (SELECT %s)" % ",".join(["1"] * n)], 1, "too many columns"),
            (1000, lambda n: ["SELECT " + "+".join(["1"] * n)], 1000, "Expression tree is too large"),
            (500, lambda n: ["SELECT count(*) FROM (%s)" % " UNION ALL ".join(["SELECT 1"] * n)], 500, "too many terms in compound SELECT"),
            (50000, lambda n: ["SELECT ?1 LIKE ?1", "x" * n], 1, "LIKE or GLOB pattern too complex")):
        def insert(n):
            sql, *parameters = select(n)
            return ["REPLACE INTO result " + sql, *parameters]

        write(node, "DROP TABLE IF EXISTS result", "CREATE TABLE result(v)", insert(limit))
        c.equal("a read and a write at %d" % limit, (row(node, select(limit)), row(node, "SELECT v FROM result")), ([result], [result]))
        c.refused("a read at %d" % (limit + 1), post(node, "/db/query", [select(limit + 1)]), 200, error)
        c.refused("a write at %d" % (limit + 1), post(node, "/db/execute", [insert(limit + 1)]), 200, error)


def trigger_depth(c):
    node = c.single()
    write(node, "CREATE TRIGGER deeper AFTER INSERT ON t WHEN new.v > 1 BEGIN INSERT INTO t(v) VALUES(new.v - 1); END")
    c.accepted("1000 levels", post(node, "/db/execute?session", ["PRAGMA recursive_triggers = 1", "INSERT INTO t(v) VALUES(1000)"]))
    c.refused("1001 levels", post(node, "/db/execute?session", ["PRAGMA recursive_triggers = 1", "INSERT INTO t(v) VALUES(1001)"]), 200,
              "too many levels of trigger recursion")
    c.equal("rows", row(node, "SELECT count(*) FROM t"), [1000])


def vector_elements(c):
    node = c.single()
    c.accepted("65,536 elements", post(node, "/db/execute", [["INSERT INTO t(v) VALUES(vector32(?))", json.dumps(list(range(65536)))]]))
    c.check(json.loads(row(node, "SELECT vector_extract(v) FROM t")[0]) == list(range(65536)), "the vector is damaged")
    c.refused("65,537 elements", post(node, "/db/query", [["SELECT vector32(?)", json.dumps([1] * 65537)]]), 200, "a vector has at most 65536 elements")


def extensions(c):
    paths = [os.path.join(c.directory, "e%d.so" % i) for i in range(65)]
    subprocess.run(["cc", "-shared", "-fPIC", "-o", paths[0], c.file("empty.c", "int sqlite3_extension_init(void) { return 0; }\n")], check=True)
    for path in paths[1:]:
        shutil.copy(paths[0], path)

    def does_not_start(what, names, text):
        node = c.node("refused", "-extensions-path", ",".join(names))
        c.check(node.root.wait(REFUSAL) != 0 and text in node.log(), "%s: %s" % (what, node.log()[-500:]))

    does_not_start("65 extensions", paths, "e64")
    c.single("-extensions-path", ",".join(paths[:64]))

    def archive_of(size):
        os.truncate(paths[0], size)
        with zipfile.ZipFile(os.path.join(c.directory, "%d.zip" % size), "w", zipfile.ZIP_DEFLATED, compresslevel=1) as archive:
            archive.write(paths[0], "e0.so")
        return archive.filename

    c.single("-extensions-path", archive_of(256 * MIB))
    does_not_start("an archive that unpacks to more than 256 MiB", [archive_of(256 * MIB + 1)], ".zip")


TESTS = [step_budget, rows_and_bytes_of_a_response, memory_of_reads, concurrent_reads, like_comparisons, savepoints, limits_of_sqlite, trigger_depth,
         vector_elements, extensions]
