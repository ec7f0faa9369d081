/* By which rules entries are run: the level of the log rises, and never falls. */
#include "entries.h"
#include "sqlite/bundled_functions.h"
#include "sqlite/connection.h"
#include "storage/view.h"

static void write_at(bench *b, uint32_t level) {
        b->feature_level = level;
        entry(b, "INSERT INTO t VALUES(1)");
        assert_int_equal(run_queued(b, 0), RQ_OK);
        free(answers(b));
}

static void test_the_level_rises_and_stays(void **state) {
        (void) state;
        bench *b = bench_new();
        bench_open(b);
        b->feature_level = 1;
        entry(b, "CREATE TABLE t(v)");
        write_at(b, 1);
        assert_int_equal(applier_state(b->applier)->feature_level, 1);
        write_at(b, SQL_RULES_0_2);
        write_at(b, 1); /* of a leader that hasn't met all members */
        assert_int_equal(applier_state(b->applier)->feature_level, SQL_RULES_0_2);
        bench_close(b);
        bench_open(b);
        assert_int_equal(applier_state(b->applier)->feature_level, SQL_RULES_0_2);
        bench_free(b);
}

/* What a later build brings isn't guessed. */
static void test_a_later_level_is_not_applied(void **state) {
        (void) state;
        bench *b = bench_new();
        bench_open(b);
        b->feature_level = RECORD_FEATURE_LEVEL + 1;
        entry(b, "CREATE TABLE t(v)");
        assert_int_equal(run_queued(b, 0), RQ_EVERSION);
        assert_int_equal(applier_state(b->applier)->index, 0);
        bench_free(b);
}

static void answers_at(bench *b, uint32_t level, const char *sql, const char *expected) {
        b->feature_level = level;
        entry(b, sql);
        assert_answers(b, expected);
}

static void test_functions_of_a_newer_sqlite(void **state) {
        (void) state;
        bench *b = bench_new();
        bench_open(b);
        answers_at(b, 1, "CREATE TABLE t(v)", "{\"results\":[{}]\n");
        answers_at(b, 1, "INSERT INTO t VALUES(concat('a', 'b'))",
                   "{\"results\":[{\"error\":\"no such function: concat, until all nodes of the cluster have version "
                   "0.2\"}]\n");
        answers_at(b, 1, "CREATE VIRTUAL TABLE g USING geopoly()",
                   "{\"results\":[{\"error\":\"no such module: geopoly\"}]\n");
        answers_at(b, SQL_RULES_0_2,
                   "INSERT INTO t VALUES(concat('a', 'b')), (jsonb('[1]')), (unistr('\\0041')), (string_agg('x', ','))",
                   "{\"results\":[{\"last_insert_id\":4,\"rows_affected\":4}]\n");
        answers_at(b, SQL_RULES_0_2, "CREATE VIRTUAL TABLE g USING geopoly()", "{\"results\":[{}]\n");
        bench_free(b);
}

/* Version 0.5 lost U+0100 to U+017E of this class, because of the five characters that follow. */
#define FIVE  "\\x{1F300}\\x{1F302}\\x{1F304}\\x{1F306}\\x{1F308}"
#define CLASS "[a-zÀ-ž" FIVE "]"
/* It added all lower characters to this one. */
#define HIGH_CLASS "[Ā-ž" FIVE "]"

static void assert_reads(bench *b, const char *sql, const char *expected) {
        sqlite3 *db;
        sqlite3_stmt *stmt;
        assert_int_equal(files_open_reader(b->files, &db), RQ_OK);
        assert_int_equal(sqlite3_prepare_v2(db, sql, -1, &stmt, NULL), SQLITE_OK);
        assert_int_equal(sqlite3_step(stmt), SQLITE_ROW);
        assert_string_equal((const char *) sqlite3_column_text(stmt, 0), expected);
        assert_int_equal(sqlite3_finalize(stmt), SQLITE_OK);
        assert_int_equal(sqlite3_close(db), SQLITE_OK);
}

static void assert_transaction_matches(bench *b, bool expected) {
        view *v;
        assert_int_equal(view_new(b->files, &v), RQ_OK);
        assert_int_equal(bundled_functions_install(view_connection(v), NULL), RQ_OK);
        assert_int_equal(connection_get_number(view_connection(v), "SELECT 'Ł' REGEXP '" CLASS "'"), expected);
        (void) view_free(v);
}

static void run_at(bench *b, uint32_t level, const char *sql) {
        b->feature_level = level;
        entry(b, sql);
        assert_int_equal(run_queued(b, 0), RQ_OK);
        char *said = answers(b);
        assert_null(strstr(said, "error"));
        free(said);
}

/* first: the entry that brings the level. */
static void correct_regexp_with(const char *first) {
        static const char state[] = "SELECT concat_ws(' ', 'Ł' REGEXP '" CLASS "', 'xa' REGEXP 'x" HIGH_CLASS "',"
                                    " (SELECT group_concat(s || g) FROM t),"
                                    " (SELECT count(*) FROM t INDEXED BY p WHERE v REGEXP '" CLASS "'),"
                                    " (SELECT count(*) FROM log), (SELECT count(*) FROM outside))";
        bench *b = bench_new();
        bench_open(b);
        run_at(b, SQL_RULES_0_5,
               "CREATE TABLE t(v, s AS (v REGEXP '" CLASS "') STORED, g AS (regexp_like(v, '" CLASS "')));"
               "CREATE INDEX p ON t(v) WHERE v REGEXP '" CLASS "'; CREATE INDEX s ON t(s); CREATE INDEX g ON t(g);"
               "CREATE UNIQUE INDEX u ON t(v REGEXP '" CLASS "'); CREATE TABLE log(v);"
               "CREATE TRIGGER logs AFTER UPDATE ON t BEGIN INSERT INTO log VALUES(1); END;"
               "CREATE TABLE inside(v CHECK(v REGEXP '" CLASS "'));"
               "CREATE TABLE outside(v CHECK(v NOT REGEXP '" CLASS "'));"
               "INSERT INTO t VALUES('é'), ('Ł'); INSERT INTO outside VALUES('Ł'); VACUUM");
        answers_at(b, SQL_RULES_0_5, "INSERT OR IGNORE INTO inside VALUES('Ł')", "{\"results\":[{}]\n");
        bench_close(b);
        bench_open(b);
        assert_reads(b, state, "0 1 11,00 1 0 1");
        assert_reads(b, "PRAGMA integrity_check(t)", "ok");
        assert_transaction_matches(b, false);

        run_at(b, SQL_RULES_0_6, first);
        assert_reads(b, state, "1 0 11,11 2 0 1");
        assert_reads(b, "PRAGMA integrity_check(t)", "ok");
        assert_transaction_matches(b, true);
        run_at(b, SQL_RULES_0_5, "INSERT INTO inside VALUES('Ł'); UPDATE t SET v = '1'; DELETE FROM t");
        bench_free(b);
}

static void test_regexp_is_corrected_with_the_level(void **state) {
        (void) state;
        correct_regexp_with("INSERT INTO inside VALUES('Ł')");
        correct_regexp_with("VACUUM"); /* runs alone */
}

int main(void) {
        const struct CMUnitTest tests[] = {
                cmocka_unit_test(test_the_level_rises_and_stays),
                cmocka_unit_test(test_a_later_level_is_not_applied),
                cmocka_unit_test(test_functions_of_a_newer_sqlite),
                cmocka_unit_test(test_regexp_is_corrected_with_the_level),
        };
        return cmocka_run_group_tests(tests, NULL, NULL);
}
