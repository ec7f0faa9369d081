/* What stays of a statement that fails after it has written rows: nothing, unless its conflict algorithm is FAIL.
 * Inside a transaction, where the store runs every statement, SQLite by itself keeps more than that. */
#include "entries.h"

#include <string.h>

#define STRICT "CREATE TABLE t(a INT) STRICT;"
#define UNIQUE "CREATE TABLE t(a UNIQUE);"

typedef struct failure {
        const char *schema, *statement, *error;
        const char *rows;        /* the values of t afterwards */
        const char *rows_of_0_4; /* outside a transaction, as old logs must reproduce them */
} failure;

static const failure failures[] = {
        { STRICT, "INSERT INTO t VALUES(1), ('x')", "cannot store TEXT", "", "1" },
        { STRICT, "INSERT INTO t VALUES(1), ('x') RETURNING a", "cannot store TEXT", "", "1" },
        { STRICT, "INSERT OR FAIL INTO t VALUES(1), ('x')", "cannot store TEXT", "", "1" },
        { STRICT "INSERT INTO t VALUES(1), (2)", "UPDATE t SET a = a + 1.0 / a", "cannot store REAL", "1,2", "2,2" },
        { "CREATE TABLE t(a); CREATE TABLE log(a INT) STRICT;"
          "CREATE TRIGGER r AFTER INSERT ON t BEGIN INSERT INTO log VALUES(new.a); END",
          "INSERT INTO t VALUES('x')", "cannot store TEXT", "", "x" },
        { "CREATE TABLE t(a INTEGER PRIMARY KEY)", "INSERT OR IGNORE INTO t VALUES(1), ('x')", "mismatch", "", "" },
        /* Both parents match the child, but the child matches only the second. */
        { "CREATE TABLE t(a TEXT PRIMARY KEY); CREATE TABLE child(a REAL REFERENCES t ON DELETE CASCADE);"
          "INSERT INTO t VALUES('1e2'), ('100.0'); INSERT INTO child VALUES(100)",
          "DELETE FROM t WHERE 1", "FOREIGN KEY", "100.0,1e2", "" },
        /* SQLite finds the broken trigger after it has changed the table's definition. */
        { "CREATE TABLE t(a, b); INSERT INTO t VALUES(1, 2);"
          "CREATE TRIGGER r AFTER UPDATE ON t BEGIN SELECT new.a; END",
          "ALTER TABLE t DROP a", "error in trigger", "1", "1" },
        { UNIQUE, "INSERT INTO t VALUES(1), (1)", "UNIQUE", "", "" },
        { UNIQUE, "INSERT OR FAIL INTO t VALUES(1), (1)", "UNIQUE", "1", "1" },
        { UNIQUE, "INSERT OR FAIL INTO t VALUES(1), (1) RETURNING a", "UNIQUE", "1", "1" },
        { "CREATE TABLE t(a UNIQUE ON CONFLICT FAIL)", "INSERT INTO t VALUES(1), (1)", "UNIQUE", "1", "1" },
        { UNIQUE "CREATE TABLE u(a);"
                 "CREATE TRIGGER r BEFORE INSERT ON u BEGIN INSERT INTO t VALUES(1); SELECT RAISE(FAIL, 'stop'); END",
          "INSERT INTO u VALUES(1)", "stop", "1", "1" },
};

static void expect(bench *b, const failure *f, const char *part) {
        assert_int_equal(run_queued(b, 0), RQ_OK);
        char *got = answers(b);
        if (strstr(got, part) == NULL)
                fail_msg("%s: %s lacks %s", f->statement, got, part);
        free(got);
}

/* The statement shares its batch, or its transaction, with two writes that must stay. */
static void run_failure(const failure *f, uint32_t level, bool in_transaction, const char *rows) {
        static const char before[] = "INSERT INTO other VALUES(1)", after[] = "INSERT INTO other VALUES(2)";
        char wanted[64];
        bench *b = bench_new();
        b->feature_level = level;
        b->foreign_keys = true;
        bench_open(b);
        entry(b, f->schema, "CREATE TABLE other(a)");
        if (in_transaction) {
                entry(b, "BEGIN", before, f->statement, after, "COMMIT");
        } else {
                entry(b, before);
                entry(b, f->statement);
                entry(b, after);
        }
        expect(b, f, f->error);
        request(b, "SELECT coalesce(group_concat(a ORDER BY a), ''), (SELECT count(*) FROM other) FROM t");
        (void) snprintf(wanted, sizeof wanted, "[[\"%s\",2]]", rows);
        expect(b, f, wanted);
        bench_free(b);
}

static void test_only_fail_keeps_rows(void **state) {
        (void) state;
        for (size_t i = 0; i < sizeof failures / sizeof failures[0]; i++) {
                run_failure(&failures[i], SQL_RULES_0_5, false, failures[i].rows);
                run_failure(&failures[i], SQL_RULES_0_5, true, failures[i].rows);
        }
}

static void test_old_entries_keep_their_outcome(void **state) {
        (void) state;
        for (size_t i = 0; i < sizeof failures / sizeof failures[0]; i++)
                run_failure(&failures[i], SQL_RULES_0_4, false, failures[i].rows_of_0_4);
}

int main(void) {
        files_prepare_process();
        const struct CMUnitTest tests[] = { cmocka_unit_test(test_only_fail_keeps_rows),
                                            cmocka_unit_test(test_old_entries_keep_their_outcome) };
        return cmocka_run_group_tests_name("failed_statements", tests, NULL, NULL);
}
