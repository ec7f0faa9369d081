/* ALTER TABLE ... ALTER COLUMN ... TO, as libSQL has it. */
#include "entries.h"

#include "core/sql_alter.h"
#include "feature_levels.h"

static int setup(void **state) {
        bench *b = bench_new();
        bench_open(b);
        *state = b;
        return 0;
}

static int setup_with_keys(void **state) {
        bench *b = bench_new();
        b->foreign_keys = true;
        bench_open(b);
        *state = b;
        return 0;
}

static int teardown(void **state) {
        bench_free(*state);
        return 0;
}

static void expect_definition(const char *create, const char *column, const char *wanted) {
        rq_bytes found;
        size_t body;
        const bool is_there = sql_alter_find(rq_bytes_text(create), column, &found, &body);
        assert_int_equal(is_there, wanted != NULL);
        if (is_there)
                assert_true(create[body] == '(' && rq_bytes_equal(found, rq_bytes_text(wanted)));
}

static void test_the_text_of_a_table(void **state) {
        static const char create[] = "CREATE TABLE \"a(b\"(id INTEGER PRIMARY KEY, -- x, (\n "
                                     "\"q\"\"r, )\" DECIMAL(5,2) "
                                     "/* y */, [last one] TEXT CHECK(id IN (1,2)) , CHECK (id > 0)) STRICT";
        (void) state;
        expect_definition(create, "ID", "id INTEGER PRIMARY KEY");
        expect_definition(create, "q\"r, )", "\"q\"\"r, )\" DECIMAL(5,2)");
        expect_definition(create, "last one", "[last one] TEXT CHECK(id IN (1,2))");
        expect_definition(create, "b", NULL);
        expect_definition("CREATE TABLE t(a)", "a", "a");
        expect_definition("CREATE TABLE t", "a", NULL);
}

static void test_rows_stay_what_they_are(void **state) {
        bench *b = *state;
        entry(b, "CREATE TABLE t(id INTEGER PRIMARY KEY, a TEXT)", "CREATE INDEX i ON t(a)",
              "INSERT INTO t(a) VALUES('7')", "ALTER TABLE t ADD COLUMN n INT DEFAULT 1");
        entry(b, "ALTER TABLE t ALTER COLUMN n TO n INT NOT NULL DEFAULT 2; INSERT INTO t(a) VALUES('8')",
              "ALTER TABLE t ALTER COLUMN a TO a INTEGER",
              "UPDATE t SET a = a + 1 WHERE a > 6 RETURNING typeof(a), n",
              "ALTER TABLE t ALTER COLUMN a TO a NOT NULL");
        assert_answers(b, "{\"results\":[{},{},{\"last_insert_id\":1,\"rows_affected\":1},{}]\n"
                          "{\"results\":[{\"last_insert_id\":2,\"rows_affected\":1},{},"
                          "{\"columns\":[\"typeof(a)\",\"n\"],\"types\":[\"text\",\"int\"],"
                          "\"values\":[[\"integer\",1],[\"integer\",2]]},{}]\n");
}

/* Whatever fails leaves the schema as it was, on disk and in memory. */
static void test_what_is_refused(void **state) {
        static const struct { const char *definition, *problem; } cases[] = {
                { "a TO a TEXT NOT NULL", "breaks the new definition of \\\"a\\\": NULL value in t.a" },
                { "b TO b INT CHECK(b > 1)", "definition of \\\"b\\\": CHECK constraint failed in t" },
                { "b TO b INT UNIQUE", "ALTER COLUMN can't change keys, UNIQUE" },
                { "id TO id INT PRIMARY KEY", "ALTER COLUMN can't change keys, UNIQUE" },
                { "b TO b INT, c INT", "isn't that of one column" },
                { "b TO b INT) STRICT --", "isn't that of one column" },
                { "b TO c INT", "ALTER COLUMN doesn't rename" },
                { "c TO c INT", "no such column" },
                { "b TO b 1 2", "syntax error" },
        };
        bench *b = *state;
        entry(b, "CREATE TABLE t(id INTEGER PRIMARY KEY, a TEXT, b INT)", "INSERT INTO t(b) VALUES(1)");
        assert_int_equal(run_queued(b, 0), RQ_OK);
        for (size_t i = 0; i < sizeof cases / sizeof cases[0]; i++) {
                char sql[128];
                (void) snprintf(sql, sizeof sql, "ALTER TABLE t ALTER COLUMN %s", cases[i].definition);
                entry(b, sql, "INSERT INTO t(b) VALUES(1)");
                assert_int_equal(run_queued(b, 0), RQ_OK);
                char *got = answers(b);
                const char *last = got;
                for (const char *next = got; (next = strstr(next, "\n{")) != NULL;)
                        last = ++next;
                if (strstr(last, cases[i].problem) == NULL || strstr(last, "\"rows_affected\":1") == NULL)
                        print_error("%s: %s\n", sql, last);
                assert_true(strstr(last, cases[i].problem) != NULL && strstr(last, "\"rows_affected\":1") != NULL);
                free(got);
        }
}

static void test_a_rollback_takes_it_back(void **state) {
        bench *b = *state;
        entry(b, "CREATE TABLE t(a DEFAULT 1)", "BEGIN", "ALTER TABLE t ALTER COLUMN a TO a DEFAULT 2", "ROLLBACK",
              "INSERT INTO t DEFAULT VALUES RETURNING a");
        entry(b, "BEGIN", "SAVEPOINT s", "ALTER TABLE t ALTER COLUMN a TO a DEFAULT 3; ROLLBACK TO s",
              "INSERT INTO t DEFAULT VALUES RETURNING a", "COMMIT");
        assert_answers(b, "{\"results\":[{},{},{},{},{\"columns\":[\"a\"],\"types\":[\"integer\"],\"values\":[[1]]}]\n"
                          "{\"results\":[{},{},{},{\"columns\":[\"a\"],\"types\":[\"integer\"],"
                          "\"values\":[[1]]},{}]\n");
}

/* Runs the statements as one entry, whose response must contain the text. */
#define expect_in_response(b, text, ...)                         \
        do {                                                     \
                request(b, __VA_ARGS__);                         \
                check_response(b, text);                         \
        } while (0)

static void check_response(bench *b, const char *text) {
        assert_int_equal(run_queued(b, 0), RQ_OK);
        char *got = answers(b);
        if (strstr(got, text) == NULL || (strstr(got, "\"error\"") == NULL) != (strstr(text, "\"error\"") == NULL))
                fail_msg("expected %s in %s", text, got);
        free(got);
}

static void expect_values(bench *b, const char *fee, const char *version) {
        expect_in_response(b, fee, "CREATE TABLE t(id INTEGER PRIMARY KEY, version REAL); INSERT INTO t VALUES(1, 5.0)",
                           "ALTER TABLE t ADD COLUMN fee TEXT DEFAULT 2.50",
                           "ALTER TABLE t ALTER COLUMN fee TO fee TEXT DEFAULT '3.00'", "SELECT fee FROM t");
        expect_in_response(b, version, "ALTER TABLE t ALTER COLUMN version TO version TEXT", "SELECT version FROM t");
}

static void test_values_are_kept(void **state) {
        bench *b = *state;
        expect_values(b, "[[\"2.50\"]]", "[[\"5.0\"]]");
        expect_in_response(b, "[[\"pending\"]]", "ALTER TABLE t ADD COLUMN s DEFAULT pending",
                           "CREATE TRIGGER never AFTER UPDATE ON t BEGIN SELECT raise(ABORT, 'fired'); END",
                           "ALTER TABLE t ALTER COLUMN s TO s DEFAULT CURRENT_TIME", "SELECT s FROM t");
        expect_in_response(b, "\"error\":\"ALTER COLUMN can't change a generated column",
                           "ALTER TABLE t ADD COLUMN g AS (id + 1)", "ALTER TABLE t ALTER COLUMN g TO g AS (id + 2)");
}

/* Only a database of 0.7 has such a default. */
static void test_a_rounded_default_stays_in_its_index(void **state) {
        bench *b = *state;
        b->feature_level = SQL_RULES_0_7;
        expect_in_response(b, "results", "CREATE TABLE t(s DEFAULT 0); INSERT INTO t VALUES(1)",
                           "ALTER TABLE t ADD COLUMN big REAL DEFAULT 9007199254740993");
        b->feature_level = 0;
        expect_in_response(b, "[[1]]", "CREATE INDEX i ON t(big)", "ALTER TABLE t ALTER COLUMN s TO s DEFAULT 1",
                           "SELECT count(*) FROM t INDEXED BY i WHERE big = 9007199254740992.0");
}

static void test_old_entries_keep_their_outcomes(void **state) {
        bench *b = *state;
        b->feature_level = SQL_RULES_0_6;
        expect_values(b, "[[\"3.00\"]]", "[[\"5\"]]");
        expect_in_response(b, "\"error\":\"no such column: pending", "ALTER TABLE t ADD COLUMN s DEFAULT pending",
                           "ALTER TABLE t ALTER COLUMN s TO s DEFAULT 1");
        expect_in_response(b, "\"error\":\"cannot UPDATE generated column", "ALTER TABLE t ADD COLUMN g AS (id + 1)",
                           "ALTER TABLE t ALTER COLUMN g TO g AS (id + 2)");
}

static void test_a_violated_check_can_be_removed(void **state) {
        bench *b = *state;
        expect_in_response(b, "[[1]]", "CREATE TABLE t(a, b CHECK(b > 1))",
                           "PRAGMA ignore_check_constraints = 1; INSERT INTO t VALUES(1, 1)", "SELECT b FROM t");
        expect_in_response(b, "[[1]]", "ALTER TABLE t ALTER COLUMN b TO b DEFAULT 2", "SELECT b FROM t");
        expect_in_response(b, "\"error\":\"CHECK constraint failed", "ALTER TABLE t ALTER COLUMN b TO b CHECK(b < 5)",
                           "INSERT INTO t VALUES(1, 9)");
}

static void test_children_keep_their_parents(void **state) {
        bench *b = *state;
        expect_in_response(b, "[[2]]", "PRAGMA foreign_keys = OFF", "CREATE TABLE p(code TEXT COLLATE NOCASE UNIQUE)",
                           "CREATE TABLE c(code REFERENCES p(code) ON UPDATE SET NULL)", "INSERT INTO p VALUES('a')",
                           "INSERT INTO c VALUES('A'), ('an orphan')", "SELECT count(*) FROM c");
        expect_in_response(b, "\"error\":\"FOREIGN KEY constraint failed: with the new definition",
                           "ALTER TABLE p ALTER COLUMN code TO code TEXT UNIQUE");
        expect_in_response(b, "[[\"A\"],[\"an orphan\"]]",
                           "ALTER TABLE p ALTER COLUMN code TO code CLOB COLLATE NOCASE UNIQUE", "SELECT * FROM c");
        expect_in_response(b, "[[\"a\"]]", "CREATE TABLE mismatch(x REFERENCES p(code), y REFERENCES p(missing))",
                           "ALTER TABLE p ALTER COLUMN code TO code TEXT COLLATE NOCASE UNIQUE", "SELECT * FROM p");
}

static void test_a_rebuild_that_copies_a_missing_column(void **state) {
        static const char copy[] = "INSERT INTO n(\"id\", \"email\") SELECT \"id\", \"email\" FROM t";
        static const char *const refused[] = {
                copy,
                "INSERT OR IGNORE INTO n SELECT id, \"email\" FROM t",
                "INSERT INTO n SELECT *, \"email\" FROM t RETURNING id",
                "WITH old AS (SELECT id FROM t) REPLACE INTO n(email) SELECT DISTINCT \"email\" FROM old",
        }, *const allowed[] = {
                "INSERT INTO n(email) VALUES(\"email\"), (\"email\")",
                "INSERT INTO n(email) SELECT \"email\"",
                "INSERT INTO n(email) SELECT 'email' FROM t",
                "INSERT INTO n(email) SELECT \"none\" FROM t",
                "INSERT INTO n(email) SELECT \"Email\" FROM t",
                "INSERT INTO n(email) SELECT \"email\" AS kind FROM t",
                "INSERT INTO n(email) SELECT \"email\" || id FROM t",
                "INSERT INTO n(email) SELECT \"phone\" FROM t UNION SELECT \"email\" FROM t",
                "INSERT INTO n(email) SELECT \"email\" FROM (SELECT \"email\" AS email FROM t)",
                "INSERT INTO n(email) SELECT \"email\" FROM n",
                "CREATE TRIGGER r AFTER UPDATE ON t BEGIN INSERT INTO n(email) SELECT \"email\" FROM t; END; "
                "UPDATE t SET id = 2",
        };
        bench *b = *state;
        b->feature_level = SQL_RULES_0_6;
        expect_in_response(b, "[[\"email\"]]", "CREATE TABLE t(id); CREATE TABLE n(id, g AS (1), email)",
                           "INSERT INTO t VALUES(1)", copy, "SELECT email FROM n");
        b->feature_level = SQL_RULES_0_7;
        for (size_t i = 0; i < sizeof refused / sizeof refused[0]; i++)
                expect_in_response(b, "\"error\":\"no such column: \\\"email\\\" in the source of INSERT", refused[i]);
        expect_in_response(b, "[[1]]", "SELECT count(*) FROM n");
        for (size_t i = 0; i < sizeof allowed / sizeof allowed[0]; i++)
                expect_in_response(b, "rows_affected", allowed[i]);
        expect_in_response(b, "[[0]]", "DELETE FROM t; DELETE FROM n", copy, "SELECT count(*) FROM n");
}

int main(void) {
        const struct CMUnitTest tests[] = {
                cmocka_unit_test(test_the_text_of_a_table),
                cmocka_unit_test_setup_teardown(test_rows_stay_what_they_are, setup, teardown),
                cmocka_unit_test_setup_teardown(test_what_is_refused, setup, teardown),
                cmocka_unit_test_setup_teardown(test_a_rollback_takes_it_back, setup, teardown),
                cmocka_unit_test_setup_teardown(test_values_are_kept, setup, teardown),
                cmocka_unit_test_setup_teardown(test_a_rounded_default_stays_in_its_index, setup, teardown),
                cmocka_unit_test_setup_teardown(test_old_entries_keep_their_outcomes, setup, teardown),
                cmocka_unit_test_setup_teardown(test_a_violated_check_can_be_removed, setup, teardown),
                cmocka_unit_test_setup_teardown(test_children_keep_their_parents, setup_with_keys, teardown),
                cmocka_unit_test_setup_teardown(test_a_rebuild_that_copies_a_missing_column, setup, teardown),
        };
        return cmocka_run_group_tests(tests, NULL, NULL);
}
