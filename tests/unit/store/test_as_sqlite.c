/* Statements of a schema's life, run here and by a plain connection of SQLite: the same errors, in the same words, and
 * the same end. */
#include "entries.h"

static const char *const statements[] = {
        "CREATE TABLE t(a INTEGER PRIMARY KEY, b TEXT, c, CONSTRAINT k CHECK(c IS NOT 7))",
        "INSERT INTO t VALUES(1, 'x', 2), (2, 'y', NULL)",
        "CREATE INDEX i ON t(b)",
        "CREATE VIEW v AS SELECT a, b FROM t",
        "CREATE TRIGGER r AFTER INSERT ON t BEGIN UPDATE t SET c = 1 WHERE a = new.a; END",
        /* since 3.53 */
        "ALTER TABLE t ALTER COLUMN b SET NOT NULL", "ALTER TABLE t ALTER COLUMN c SET NOT NULL",
        "ALTER TABLE t ALTER b DROP NOT NULL",
        "ALTER TABLE t ADD CONSTRAINT small CHECK(a < 100)", "ALTER TABLE t ADD CONSTRAINT tiny CHECK(a < 2)",
        "ALTER TABLE t ADD CHECK(a < 1000)",
        "ALTER TABLE t DROP CONSTRAINT small", "ALTER TABLE t DROP CONSTRAINT nope", "ALTER TABLE t DROP CONSTRAINT k",
        "ALTER TABLE t ADD CONSTRAINT u UNIQUE(b)",
        "ALTER TABLE t RENAME COLUMN b TO bb", "ALTER TABLE t RENAME b TO x", "ALTER TABLE t DROP COLUMN bb",
        "ALTER TABLE t DROP COLUMN a",
        "ALTER TABLE t ADD COLUMN d NOT NULL", "ALTER TABLE t ADD COLUMN d UNIQUE",
        "ALTER TABLE t ADD COLUMN d DEFAULT (random())",
        "ALTER TABLE t ADD COLUMN d DEFAULT 5 CHECK(d > 5)", "ALTER TABLE t ADD COLUMN a",
        "ALTER TABLE t ADD COLUMN g AS (a * 2) STORED", "ALTER TABLE t ADD COLUMN g AS (a * 2)",
        "ALTER TABLE t ADD COLUMN n NOT NULL AS (c + 1)", "ALTER TABLE nope RENAME TO x", "ALTER TABLE v RENAME TO w",
        "ALTER TABLE t RENAME TO v", "ALTER TABLE t RENAME TO sqlite_x",
        "ALTER TABLE sqlite_schema RENAME TO x", "ALTER TABLE t RENAME TO u", "DROP TABLE nope", "DROP VIEW u",
        "DROP TABLE v", "DROP INDEX nope", "DROP TRIGGER nope",
        "CREATE TABLE u(a)", "CREATE INDEX i ON u(a)", "CREATE INDEX j ON u(nope)", "CREATE INDEX j ON u(\"nope\")",
        "CREATE TABLE x(a, a)", "CREATE TABLE x(a PRIMARY KEY, b PRIMARY KEY)",
        "CREATE TABLE x(a TEXT PRIMARY KEY AUTOINCREMENT)", "CREATE TABLE x(a) WITHOUT ROWID",
        "CREATE TABLE x(a FOO) STRICT", "CREATE TABLE x(a INT, b AS (c))", "CREATE TABLE x",
        "CREATE TABLE sqlite_y(a)", "CREATE VIEW bad AS SELECT * FROM nope", "ALTER TABLE u RENAME TO uu",
        "DROP VIEW bad", "ALTER TABLE u RENAME TO uu",
        "CREATE TRIGGER q AFTER INSERT ON nope BEGIN SELECT 1; END",
        "CREATE TRIGGER q AFTER INSERT ON uu BEGIN SELECT nope; END", "INSERT INTO uu(a) VALUES(9)", "DROP TRIGGER q",
        "INSERT INTO uu(nope) VALUES(9)", "INSERT INTO uu VALUES(1)", "INSERT INTO v VALUES(1, 2)",
        "UPDATE uu SET g = 1", "SELECT * FROM uu, nope", "SELECT a FROM uu, uu AS b",
        "SELECT nope(1)", "SELECT abs(1, 2)", "SELECT sqlite_rename_table(1, 2, 3, 4, 5, 6, 7)",
        "CREATE TABLE p(id INTEGER PRIMARY KEY)", "CREATE TABLE ch(p REFERENCES p(nope))",
        "INSERT INTO ch VALUES(1)", "REINDEX nope", "ANALYZE nope", "SELECT 1 +", "CREATE TABLE IF NOT EXISTS p(x)",
        "DROP TABLE IF EXISTS nope", "INSERT INTO p VALUES(1, 2)",
        "INSERT OR FAIL INTO p VALUES(5), (6), (5), (7)", "INSERT INTO p VALUES(8), (5)",
        "INSERT OR IGNORE INTO p VALUES(9), (5)", "INSERT OR REPLACE INTO p VALUES(9), (5)",
};

static const char schema[] =
        "SELECT group_concat(type || ' ' || name || ' ' || coalesce(sql, ''), '; ' ORDER BY name) FROM sqlite_schema";

static sqlite3 *plain(void) {
        sqlite3 *db;
        assert_int_equal(sqlite3_open(":memory:", &db), SQLITE_OK);
        (void) sqlite3_db_config(db, SQLITE_DBCONFIG_DQS_DDL, 0, NULL); /* docs/sql.md */
        return db;
}

/* The error of an answer, or its only value, in its own words; "": none. */
static void read_answer(sqlite3 *db, const char *json, char text[static 4096]) {
        sqlite3_stmt *stmt;
        assert_int_equal(sqlite3_prepare_v2(db,
                                            "SELECT coalesce(json_extract(?1 || '}', '$.results[0].error'), "
                                            "json_extract(?1 || '}', '$.results[0].values[0][0]'), '')",
                                            -1, &stmt, NULL),
                         SQLITE_OK);
        assert_int_equal(sqlite3_bind_text(stmt, 1, json, (int) strcspn(json, "\n"), SQLITE_STATIC), SQLITE_OK);
        assert_int_equal(sqlite3_step(stmt), SQLITE_ROW);
        (void) snprintf(text, 4096, "%s", (const char *) sqlite3_column_text(stmt, 0));
        (void) sqlite3_finalize(stmt);
}

static void ask_here(bench *b, sqlite3 *db, const char *sql, char text[static 4096]) {
        request(b, sql);
        assert_int_equal(run_queued(b, 0), RQ_OK);
        char *got = answers(b);
        read_answer(db, got, text);
        free(got);
}

static int take_value(void *arg, int count, char **values, char **names) {
        (void) count;
        (void) names;
        (void) snprintf(arg, 4096, "%s", values[0] != NULL ? values[0] : "");
        return 0;
}

static void test_statements_end_as_in_sqlite(void **state) {
        (void) state;
        static const char *const ends[] = { schema, "SELECT group_concat(id) FROM p", "SELECT count(*) FROM uu" };
        char got[4096], wanted[4096];
        bench *b = bench_new();
        bench_open(b);
        sqlite3 *db = plain();
        for (size_t i = 0; i < sizeof statements / sizeof statements[0]; i++) {
                char *problem = NULL;
                (void) sqlite3_exec(db, statements[i], NULL, NULL, &problem);
                ask_here(b, db, statements[i], got);
                if (strcmp(got, problem != NULL ? problem : "") != 0)
                        fail_msg("%s: \"%s\" instead of \"%s\"", statements[i], got, problem != NULL ? problem : "");
                sqlite3_free(problem);
        }
        for (size_t i = 0; i < sizeof ends / sizeof ends[0]; i++) {
                assert_int_equal(sqlite3_exec(db, ends[i], take_value, wanted, NULL), SQLITE_OK);
                ask_here(b, db, ends[i], got);
                assert_string_equal(got, wanted);
        }
        (void) sqlite3_close(db);
        bench_free(b);
}

int main(void) {
        const struct CMUnitTest tests[] = { cmocka_unit_test(test_statements_end_as_in_sqlite) };
        return cmocka_run_group_tests(tests, NULL, NULL);
}
