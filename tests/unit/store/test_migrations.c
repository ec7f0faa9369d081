/* What tools that change a schema send: rebuilt tables, PRAGMAs around them, ALTER TABLE. */
#include "entries.h"

#define SHELVES                                                                                                        \
        "CREATE TABLE shelf(id INTEGER PRIMARY KEY, label TEXT)", "INSERT INTO shelf VALUES(1, 'low')",                \
                "CREATE TABLE jar(id INTEGER PRIMARY KEY, shelf INTEGER REFERENCES shelf(id) ON DELETE CASCADE)",      \
                "INSERT INTO jar VALUES(10, 1)"
#define REBUILD                                                                                                        \
        "CREATE TABLE n(id INTEGER PRIMARY KEY, label TEXT NOT NULL)", "INSERT INTO n SELECT * FROM shelf",            \
                "DROP TABLE shelf", "ALTER TABLE n RENAME TO shelf"
#define JARS    "SELECT (SELECT count(*) FROM jar) AS jars, (SELECT count(*) FROM shelf) AS shelves"
#define COUNTED(jars, shelves)                                                                                         \
        "{\"results\":[{\"columns\":[\"jars\",\"shelves\"],\"types\":[\"integer\",\"integer\"],\"values\":[[" #jars    \
        "," #shelves "]]}]\n"

static bench *bench_with(bool foreign_keys, uint32_t level) {
        bench *b = bench_new();
        b->foreign_keys = foreign_keys;
        b->feature_level = level;
        bench_open(b);
        return b;
}

/* Runs what is queued; the answers are of no interest. */
static void run_silently(bench *b, size_t batch) {
        assert_int_equal(run_queued(b, batch), RQ_OK);
        free(answers(b));
}

static void test_a_table_is_rebuilt_with_foreign_keys_off(void **state) {
        (void) state;
        uint64_t hash[2];
        for (size_t batch = 0; batch < 2; batch++) { /* as one transaction, and each by itself */
                bench *b = bench_with(true, 0);
                entry(b, SHELVES);
                entry(b, "PRAGMA foreign_keys=OFF", "BEGIN", REBUILD, "COMMIT", "PRAGMA foreign_keys=ON");
                entry(b, "PRAGMA foreign_keys=OFF; INSERT INTO jar VALUES(11, 99)", "INSERT INTO jar VALUES(12, 99)");
                run_silently(b, batch);
                request(b, JARS);
                request(b, "INSERT INTO jar VALUES(13, 99)"); /* to the next request all is as before */
                assert_answers(b, COUNTED(3, 1) "{\"results\":[{\"error\":\"FOREIGN KEY constraint failed\"}]\n");
                hash[batch] = applier_state(b->applier)->outcome_hash;
                bench_free(b);
        }
        assert_int_equal(hash[0], hash[1]);
}

/* SQLite would pass over the pragma there, and DROP TABLE would take the jars with it. */
static void test_also_within_a_transaction(void **state) {
        (void) state;
        bench *b = bench_with(true, 0);
        entry(b, SHELVES);
        transaction(b, "PRAGMA foreign_keys=OFF", REBUILD, "PRAGMA foreign_keys=ON");
        entry(b, "BEGIN", "PRAGMA foreign_keys=OFF", "DELETE FROM shelf", "COMMIT");
        run_silently(b, 0);
        request(b, JARS);
        request(b, "BEGIN", "PRAGMA defer_foreign_keys=ON", "INSERT INTO jar VALUES(14, 5)", "PRAGMA foreign_keys=OFF",
                "ROLLBACK");
        assert_answers(b, COUNTED(1, 0) "{\"results\":[{},{},{\"last_insert_id\":14,\"rows_affected\":1},"
                                        "{\"error\":\"PRAGMA foreign_keys=OFF can't be done while a row misses the one "
                                        "that it refers to\"},{}]\n");
        bench_free(b);
}

static void test_a_setting_that_nothing_heeds_is_an_error(void **state) {
        (void) state;
        bench *b = bench_with(true, 0);
        entry(b, "PRAGMA foreign_keys=OFF");
        entry(b, "PRAGMA foreign_keys=OFF; PRAGMA journal_mode=WAL", "PRAGMA busy_timeout=1;");
        entry(b, "PRAGMA foreign_keys=ON", "PRAGMA recursive_triggers=OFF", "PRAGMA defer_foreign_keys=ON");
        assert_answers(b, "{\"results\":[{\"error\":\"PRAGMA foreign_keys=OFF holds until its request ends: send it in "
                          "one request with the statements that it is for, or use the parameter 'session'\"}]\n"
                          "{\"results\":[{\"error\":\"PRAGMA foreign_keys=OFF holds until its request ends: send it in "
                          "one request with the statements that it is for, or use the parameter 'session'\"},{}]\n"
                          "{\"results\":[{},{},{}]\n");
        bench_free(b);
        b = bench_with(false, 0);
        entry(b, "PRAGMA foreign_keys=ON");
        entry(b, "PRAGMA foreign_keys=OFF", "CREATE TABLE t(v)", "PRAGMA foreign_keys=ON");
        entry(b, "PRAGMA foreign_keys=ON", "CREATE TABLE c(t REFERENCES t(v))", "CREATE UNIQUE INDEX i ON t(v)",
              "INSERT INTO c VALUES(1)");
        entry(b, "INSERT INTO c VALUES(1)");
        assert_answers(b, "{\"results\":[{\"error\":\"PRAGMA foreign_keys=ON holds until its request ends: send it in "
                          "one request with the statements that it is for, or use the parameter 'session';"
                          " or run rqctl foreign-keys on\"}]\n"
                          "{\"results\":[{},{},{}]\n"
                          "{\"results\":[{},{},{},{\"error\":\"FOREIGN KEY constraint failed\"}]\n"
                          "{\"results\":[{\"last_insert_id\":1,\"rows_affected\":1}]\n");
        bench_free(b);
}

static void test_other_settings_hold_for_the_request(void **state) {
        (void) state;
        bench *b = bench_with(true, 0);
        entry(b, "CREATE TABLE p(id INTEGER PRIMARY KEY)", "CREATE TABLE c(p REFERENCES p(id))",
              "CREATE TABLE k(n CHECK(n < 3))",
              "CREATE TRIGGER r AFTER INSERT ON k WHEN new.n > -3 BEGIN INSERT INTO k VALUES(new.n - 1); END");
        run_silently(b, 0);
        transaction(b, "PRAGMA defer_foreign_keys=ON", "INSERT INTO c VALUES(1)", "INSERT INTO p VALUES(1)");
        entry(b, "PRAGMA defer_foreign_keys=ON; BEGIN; INSERT INTO c VALUES(2); INSERT INTO p VALUES(2); COMMIT",
              "BEGIN; INSERT INTO c VALUES(3)", "ROLLBACK");
        entry(b, "PRAGMA ignore_check_constraints=1", "INSERT INTO k VALUES(9)");
        entry(b, "INSERT INTO k VALUES(9)", "DELETE FROM k", "PRAGMA recursive_triggers=ON", "INSERT INTO k VALUES(0)");
        request(b, "SELECT count(*) AS n FROM k");
        assert_answers(b, "{\"results\":[{},{\"last_insert_id\":1,\"rows_affected\":1},{\"last_insert_id\":1,\"rows_"
                          "affected\":1}]\n"
                          "{\"results\":[{},{\"error\":\"FOREIGN KEY constraint failed\"},{}]\n"
                          "{\"results\":[{},{\"last_insert_id\":1,\"rows_affected\":1}]\n"
                          "{\"results\":[{\"error\":\"CHECK constraint failed: n \\u003c "
                          "3\"},{\"rows_affected\":2},{},{\"last_insert_id\":1,\"rows_affected\":1}]\n"
                          "{\"results\":[{\"columns\":[\"n\"],\"types\":[\"integer\"],\"values\":[[4]]}]\n");
        bench_free(b);
}

/* As Rails rebuilds one. */
static void test_a_table_is_copied_through_a_temporary_one(void **state) {
        (void) state;
        bench *b = bench_with(true, 0);
        entry(b, SHELVES);
        entry(b, "BEGIN", "PRAGMA defer_foreign_keys=ON", "PRAGMA foreign_keys=OFF",
              "CREATE TEMPORARY TABLE a(id INTEGER PRIMARY KEY, label)", "INSERT INTO a SELECT * FROM shelf",
              "DROP TABLE shelf", "CREATE TABLE shelf(id INTEGER PRIMARY KEY, label NOT NULL)",
              "INSERT INTO shelf SELECT * FROM a", "DROP TABLE a", "PRAGMA foreign_keys=ON", "COMMIT");
        entry(b, "CREATE TEMP TABLE jar AS SELECT 1 AS a", "CREATE TEMP TABLE s(a INTEGER PRIMARY KEY AUTOINCREMENT)",
              "INSERT INTO s VALUES(7)", "DELETE FROM jar");
        run_silently(b, 0);
        request(b, JARS);
        request(b, "SELECT * FROM s");
        assert_answers(b, COUNTED(1, 1) "{\"results\":[{\"error\":\"no such table: s\"}]\n");
        bench_free(b);
}

/* A statement from the cache is prepared anew by SQLite itself when a setting has changed. */
static void test_a_pragma_that_is_passed_over_is_never_done(void **state) {
        (void) state;
        bench *b = bench_with(true, 0);
        for (int i = 0; i < 3; i++)
                entry(b, "PRAGMA cache_size=7", "PRAGMA temp_store=MEMORY; PRAGMA wal_autocheckpoint=5",
                      "PRAGMA foreign_keys=OFF", "PRAGMA cache_size=7", "SELECT 1", "ANALYZE");
        run_silently(b, 0);
        request(b, "PRAGMA cache_size", "PRAGMA temp_store", "PRAGMA wal_autocheckpoint");
        assert_answers(b, "{\"results\":[{\"columns\":[\"cache_size\"],\"types\":[\"integer\"],\"values\":[[-16384]]},"
                          "{\"columns\":[\"temp_store\"],\"types\":[\"integer\"],\"values\":[[1]]},"
                          "{\"columns\":[\"wal_autocheckpoint\"],\"types\":[\"integer\"],\"values\":[[0]]}]\n");
        bench_free(b);
}

static void test_fail_keeps_what_was_done(void **state) {
        (void) state;
        uint64_t hash[2];
        for (size_t batch = 0; batch < 2; batch++) {
                bench *b = bench_with(true, 0);
                entry(b, "CREATE TABLE t(n UNIQUE)", "INSERT OR FAIL INTO t VALUES(1), (2), (1), (3)",
                      "INSERT INTO t VALUES(4), (2)", "CREATE TABLE c(n)", "INSERT INTO c VALUES(changes())");
                entry(b,
                      "CREATE TRIGGER five BEFORE INSERT ON t WHEN new.n = 5 BEGIN SELECT RAISE(FAIL, 'no five'); END",
                      "INSERT INTO t VALUES(6), (5), (7)", "INSERT INTO c VALUES(changes())",
                      "INSERT OR ROLLBACK INTO t VALUES(8), (8)");
                transaction(b, "INSERT OR FAIL INTO t VALUES(9), (9)");
                run_silently(b, batch);
                request(b, "SELECT group_concat(n) AS n, (SELECT group_concat(n) FROM c) AS c FROM t");
                assert_answers(b, "{\"results\":[{\"columns\":[\"n\",\"c\"],\"types\":[\"text\",\"text\"],\"values\":[["
                                  "\"1,2,6\",\"0,1\"]]}]\n");
                hash[batch] = applier_state(b->applier)->outcome_hash;
                bench_free(b);
        }
        assert_int_equal(hash[0], hash[1]);
}

static void test_what_stands_before_a_statement_changes_nothing(void **state) {
        (void) state;
        bench *b = bench_with(false, 0);
        entry(b, "CREATE TABLE t(v)", ";INSERT INTO t VALUES(1)", "\xef\xbb\xbfINSERT INTO t VALUES(2)",
              "-- x\n; /* y */ INSERT INTO t VALUES(3);\xef\xbb\xbf\n", ";VACUUM", "\xef\xbb\xbf;");
        assert_answers(b, "{\"results\":[{},{\"last_insert_id\":1,\"rows_affected\":1},{\"last_insert_id\":2,\"rows_"
                          "affected\":1},"
                          "{\"last_insert_id\":3,\"rows_affected\":1},{},{}]\n");
        bench_free(b);
}

static void test_alter_table(void **state) {
        (void) state;
        bench *b = bench_with(false, 0);
        entry(b, "CREATE TABLE t(a, b, c)", "INSERT INTO t VALUES(1, 2, 3)", "CREATE VIEW v AS SELECT b FROM t",
              "ALTER TABLE t RENAME TO u", "ALTER TABLE u RENAME COLUMN b TO d", "ALTER TABLE u DROP COLUMN a");
        request(b, "ALTER TABLE u ADD COLUMN e CHECK(e > 0)", "ALTER TABLE u ADD COLUMN f NOT NULL",
                "ALTER TABLE u ADD COLUMN g CHECK(c > 3)", "SELECT sqlite_rename_test(1,2,3,4,5,6,7)",
                "SELECT group_concat(sql, '; ') AS s FROM sqlite_schema");
        assert_answers(b,
                       "{\"results\":[{},{\"last_insert_id\":1,\"rows_affected\":1},{},{},{},{}]\n"
                       "{\"results\":[{},{\"error\":\"Cannot add a NOT NULL column with default value "
                       "NULL\"},{\"error\":\"CHECK constraint failed\"},"
                       "{\"error\":\"no such function: sqlite_rename_test\"},{\"columns\":[\"s\"],\"types\":[\"text\"],"
                       "\"values\":[[\"CREATE TABLE \\\"u\\\"(d, c, e CHECK(e \\u003e 0)); CREATE VIEW v AS SELECT d "
                       "FROM \\\"u\\\"\"]]}]\n");
        bench_free(b);
}

/* A log that version 0.1 wrote, and a cluster that has such a member. */
static void test_old_entries_come_to_what_they_came_to(void **state) {
        (void) state;
        bench *b = bench_with(true, 1);
        entry(b, SHELVES);
        entry(b, "PRAGMA foreign_keys=OFF", REBUILD, "PRAGMA busy_timeout=5", ";INSERT INTO n VALUES(20, 'x')");
        entry(b, "PRAGMA synchronous=OFF");
        entry(b, "CREATE TABLE u(n UNIQUE)", "INSERT OR FAIL INTO u VALUES(1), (1)");
        request(b, "SELECT count(*) AS n FROM u",
                "SELECT instr(x'aabb', x) AS n FROM (SELECT 'text' AS x UNION ALL SELECT x'bb')");
        assert_answers(
                b, "{\"results\":[{},{\"last_insert_id\":1,\"rows_affected\":1},{},{\"last_insert_id\":10,\"rows_"
                   "affected\":1}]\n"
                   "{\"results\":[{\"error\":\"PRAGMA foreign_keys is fixed when a cluster is founded, and this one "
                   "was with -fk: found another one without it and load the data there (/db/backup, /db/load)\"},"
                   "{},{\"last_insert_id\":1,\"rows_affected\":1},{},{\"error\":\"function sqlite_rename_table is not "
                   "available in a write: its result may differ between nodes\"},"
                   "{\"error\":\"PRAGMA busy_timeout is not available in a write: it is not "
                   "replicated\"},{\"rows_affected\":1}]\n"
                   "{\"results\":[],\"error\":\"disallowed pragma\"\n"
                   "{\"results\":[{},{\"error\":\"UNIQUE constraint failed: u.n\"}]\n"
                   "{\"results\":[{\"columns\":[\"n\"],\"types\":[\"integer\"],\"values\":[[0]]},{\"columns\":[\"n\"],"
                   "\"types\":[\"integer\"],\"values\":[[0],[0]]}]\n");
        bench_free(b);
}

int main(void) {
        const struct CMUnitTest tests[] = {
                cmocka_unit_test(test_a_table_is_rebuilt_with_foreign_keys_off),
                cmocka_unit_test(test_also_within_a_transaction),
                cmocka_unit_test(test_a_setting_that_nothing_heeds_is_an_error),
                cmocka_unit_test(test_other_settings_hold_for_the_request),
                cmocka_unit_test(test_a_table_is_copied_through_a_temporary_one),
                cmocka_unit_test(test_a_pragma_that_is_passed_over_is_never_done),
                cmocka_unit_test(test_fail_keeps_what_was_done),
                cmocka_unit_test(test_what_stands_before_a_statement_changes_nothing),
                cmocka_unit_test(test_alter_table),
                cmocka_unit_test(test_old_entries_come_to_what_they_came_to),
        };
        return cmocka_run_group_tests(tests, NULL, NULL);
}
