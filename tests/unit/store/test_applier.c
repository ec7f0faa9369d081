/* Applying entries. Many tests name the hazard whose rule they guard:
 * docs/internals/hazards.md. */
#include "entries.h"

#include <sys/wait.h>

#include "core/allowed.h"
#include "core/sql_text.h"
#include "base/rng.h"
#include "sqlite/statements.h"
#include "sqlite/writer_functions.h"
#include "log/log.h"
#include "seed.h"

static int setup(void **state) {
        bench *b = bench_new();
        bench_open(b);
        *state = b;
        return 0;
}

static int setup_foreign_keys(void **state) {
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

static void test_changes_and_ids(void **state) {
        bench *b = *state;
        entry(b, "CREATE TABLE t(id INTEGER PRIMARY KEY, v)");
        entry(b, "INSERT INTO t(v) VALUES('a'), ('b')");
        entry(b, "UPDATE t SET v = 'c'");
        entry(b, "DELETE FROM t WHERE id = 99");
        entry(b, "INSERT OR IGNORE INTO t(id) VALUES(1)");
        entry(b, "INSERT INTO t(id) VALUES(1) ON CONFLICT DO UPDATE SET v = 'd'");
        entry(b, "SELECT * FROM t");
        entry(b, "INSERT INTO nope VALUES(1)", "INSERT INTO t(v) VALUES(3)");
        assert_answers(b,
                "{\"results\":[{}]\n"
                "{\"results\":[{\"last_insert_id\":2,\"rows_affected\":2}]\n"
                "{\"results\":[{\"rows_affected\":2}]\n"
                "{\"results\":[{}]\n"
                "{\"results\":[{}]\n"
                "{\"results\":[{\"rows_affected\":1}]\n"
                "{\"results\":[{}]\n"
                "{\"results\":[{\"error\":\"no such table: nope\"},{\"last_insert_id\":3,\"rows_affected\":1}]\n");
}

/* Whatever the connection has done before, and however entries are put together in batches. */
static void test_a_session_begins_with_its_notes(void **state) {
        bench *b = *state;
        entry(b, "CREATE TABLE t(id INTEGER PRIMARY KEY, v, n, total)", "INSERT INTO t(id) VALUES(7), (8)");
        const request inserts = { .sql = { "INSERT INTO t(v, n, total) VALUES(last_insert_rowid(), changes(), "
                                           "total_changes()) RETURNING v, n, total", "PRAGMA recursive_triggers=ON" },
                                  .session = "-1-2-29-3-9-0-0-0" },
                      unknown = { .sql = { "UPDATE t SET v = last_insert_rowid()", "DELETE FROM t WHERE id = 7",
                                           "SELECT changes()" },
                                  .session = "-1-2-29-3-9-0-0-7" },
                      wrong = { .sql = { "DELETE FROM t" }, .session = "-1" };
        entry_of(b, &inserts);
        entry_of(b, &unknown);
        entry_of(b, &wrong);
        assert_answers(b, "{\"results\":[{},{\"last_insert_id\":8,\"rows_affected\":2}]\n"
                          "{\"results\":[{\"columns\":[\"v\",\"n\",\"total\"],\"types\":[\"integer\","
                          "\"integer\",\"integer\"],\"values\":[[41,3,9]]},{}],\"session\":\"-1-2-9-1-a-20-20-0\"\n"
                          "{\"results\":[{\"error\":\"not known, since the last write or its answer was lost\"},"
                          "{\"rows_affected\":1},{}],\"session\":\"-1-3-29-1-a-0-0-5\"\n"
                          "{\"results\":[{\"error\":\"the notes of this session can't be read: begin a new one\"}],"
                          "\"error\":\"the notes of this session can't be read: begin a new one\"\n");
}

/* SQLite's own number is that of the entry before, and another one after a restart. */
static void test_changes_of_a_session_behind_a_trigger(void **state) {
        bench *b = *state;
        const request one = { .sql = { "UPDATE t SET v = changes()" }, .session = "-1-2-0-3-3-0-0-0" };
        entry(b, "CREATE TABLE t(v)", "CREATE TABLE seen(v)", "INSERT INTO t VALUES(0), (0), (0)",
              "CREATE TRIGGER g AFTER UPDATE ON t BEGIN INSERT INTO seen VALUES(new.v); END");
        entry(b, "INSERT INTO seen VALUES(0), (0), (0)");
        entry_of(b, &one);
        entry(b, "INSERT INTO seen VALUES(0)");
        entry_of(b, &one);
        assert_int_equal(run_queued(b, 0), RQ_OK);
        free(answers(b));
        request(b, "SELECT group_concat(v) AS v FROM seen");
        assert_answers(b, "{\"results\":[{\"columns\":[\"v\"],\"types\":[\"text\"],\"values\":[["
                          "\"0,0,0,3,3,3,0,3,3,3\"]]}]\n");
}

static void test_rows_of_returning_and_of_requests(void **state) {
        bench *b = *state;
        entry(b, "CREATE TABLE t(id INTEGER PRIMARY KEY, v TEXT)", "INSERT INTO t(v) VALUES('a') RETURNING\nid, v");
        request(b, "SELECT v FROM t", "INSERT INTO t(v) VALUES('b')", "SELECT nope FROM t");
        assert_answers(b, "{\"results\":[{},{\"columns\":[\"id\",\"v\"],\"types\":[\"integer\",\"text\"],\"values\":[["
                          "1,\"a\"]]}]\n"
                          "{\"results\":[{\"columns\":[\"v\"],\"types\":[\"text\"],\"values\":[[\"a\"]]},{\"last_"
                          "insert_id\":2,\"rows_affected\":1},"
                          "{\"error\":\"no such column: nope\"}]\n");
}

static void test_columns_are_qualified_if_asked(void **state) {
        bench *b = *state;
        entry(b, "CREATE TABLE t(id INTEGER PRIMARY KEY, v TEXT)");
        const request one = { .sql = { "INSERT INTO t(v) VALUES('a') RETURNING id",
                                       "SELECT x.id, v AS w, 1 AS n FROM t AS x" },
                              .request_mode = true,
                              .qualify = true };
        entry_of(b, &one);
        assert_answers(b, "{\"results\":[{}]\n"
                          "{\"results\":[{\"columns\":[\"id\"],\"types\":[\"integer\"],\"values\":[[1]]},"
                          "{\"columns\":[\"t.id\",\"t.w\",\"n\"],\"types\":[\"integer\",\"text\",\"integer\"],"
                          "\"values\":[[1,\"a\",1]]}]\n");
}

static void test_texts_with_several_statements(void **state) {
        bench *b = *state;
        entry(b, "CREATE TABLE t(v); INSERT INTO t VALUES(1); INSERT INTO t VALUES(2); -- end", "", "  ", "-- only");
        entry(b, "INSERT INTO t VALUES(3) RETURNING v; INSERT INTO t VALUES(4), (5)");
        entry(b, "INSERT INTO t VALUES(6); INSERT INTO nope VALUES(1); INSERT INTO t VALUES(7)");
        request(b, "SELECT group_concat(v) AS v FROM t");
        assert_answers(b,
                "{\"results\":[{\"last_insert_id\":2,\"rows_affected\":1},{},{}]\n"
                "{\"results\":[{\"last_insert_id\":5,\"rows_affected\":2}]\n"
                "{\"results\":[{\"error\":\"no such table: nope\"}]\n"
                "{\"results\":[{\"columns\":[\"v\"],\"types\":[\"text\"],\"values\":[[\"1,2,3,4,5,6\"]]}]\n");
}

static void test_a_transaction_is_all_or_nothing(void **state) {
        bench *b = *state;
        entry(b, "CREATE TABLE t(v UNIQUE)");
        transaction(b, "INSERT INTO t VALUES(1)", "INSERT INTO t VALUES(1)", "INSERT INTO t VALUES(2)");
        transaction(b, "INSERT INTO t VALUES(3)", "SELECT * FROM nope", "INSERT INTO t VALUES(4)"); /* http-api 11.2 */
        transaction(b, "INSERT INTO t VALUES(5)", "INSERT INTO t VALUES(6)");
        request(b, "SELECT group_concat(v) AS v FROM t");
        assert_answers(
                b,
                "{\"results\":[{}]\n"
                "{\"results\":[{\"last_insert_id\":1,\"rows_affected\":1},{\"error\":\"UNIQUE constraint failed: "
                "t.v\"}]\n"
                "{\"results\":[{\"last_insert_id\":1,\"rows_affected\":1},{\"error\":\"no such table: nope\"}]\n"
                "{\"results\":[{\"last_insert_id\":1,\"rows_affected\":1},{\"last_insert_id\":2,\"rows_affected\":1}]\n"
                "{\"results\":[{\"columns\":[\"v\"],\"types\":[\"text\"],\"values\":[[\"5,6\"]]}]\n");
}

/* Hazard 1: OR ROLLBACK ends the batch's transaction; neighbours must not lose. */
static void test_a_rollback_spares_its_neighbours(void **state) {
        bench *b = *state;
        entry(b, "CREATE TABLE t(v UNIQUE)");
        entry(b, "INSERT INTO t VALUES(1)");
        entry(b, "INSERT INTO t VALUES(2)", "INSERT OR ROLLBACK INTO t VALUES(1)", "INSERT INTO t VALUES(3)");
        transaction(b, "INSERT INTO t VALUES(4)", "INSERT OR ROLLBACK INTO t VALUES(1)", "INSERT INTO t VALUES(5)");
        entry(b, "CREATE TRIGGER g BEFORE INSERT ON t WHEN new.v < 0 BEGIN SELECT RAISE(ROLLBACK, 'negative'); END");
        entry(b, "INSERT INTO t VALUES(-1)", "INSERT INTO t VALUES(6)");
        entry(b, "INSERT INTO t VALUES(7)");
        request(b, "SELECT group_concat(v) AS v FROM t");
        assert_answers(b, "{\"results\":[{}]\n"
                          "{\"results\":[{\"last_insert_id\":1,\"rows_affected\":1}]\n"
                          "{\"results\":[{\"last_insert_id\":2,\"rows_affected\":1},{\"error\":\"UNIQUE constraint "
                          "failed: t.v\"},"
                          "{\"last_insert_id\":3,\"rows_affected\":1}]\n"
                          "{\"results\":[{\"last_insert_id\":4,\"rows_affected\":1},{\"error\":\"UNIQUE constraint "
                          "failed: t.v\"}]\n"
                          "{\"results\":[{}]\n"
                          "{\"results\":[{\"error\":\"negative\"},{\"last_insert_id\":4,\"rows_affected\":1}]\n"
                          "{\"results\":[{\"last_insert_id\":5,\"rows_affected\":1}]\n"
                          "{\"results\":[{\"columns\":[\"v\"],\"types\":[\"text\"],\"values\":[[\"1,2,3,6,7\"]]}]\n");
}

/* DROP reads the schema anew amid the batch. When the batch is undone, that schema is none any more. */
static void test_a_rollback_undoes_the_schema(void **state) {
        bench *b = *state;
        entry(b, "CREATE TABLE t(v UNIQUE)", "INSERT INTO t VALUES(1)", "CREATE TABLE x(v)");
        assert_answers(b, "{\"results\":[{},{\"last_insert_id\":1,\"rows_affected\":1},{}]\n");
        entry(b, "ALTER TABLE t ADD COLUMN w");
        entry(b, "DROP TABLE x");
        entry(b, "INSERT OR ROLLBACK INTO t(v) VALUES(1)");
        assert_answers(b, "{\"results\":[{}]\n{\"results\":[{}]\n{\"results\":[{\"error\":\"UNIQUE constraint failed: "
                          "t.v\"}]\n");
}

/* What the schema takes isn't the statement's. It is read anew behind a DROP, and at a start. */
static void test_a_large_schema_leaves_room_to_prepare(void **state) {
        enum { TABLES = 20, COLUMNS = 1900, NAME_BYTES = 1000 };
        bench *b = *state;
        rq_buf sql = {0};
        for (int i = 0; i < TABLES; i++) {
                sql.size = 0;
                assert_int_equal(rq_buf_printf(&sql, "CREATE TABLE t%d(v", i), RQ_OK);
                for (int k = 0; k < COLUMNS; k++) /* SQLite compares the names in pairs, so they differ early */
                        assert_int_equal(rq_buf_printf(&sql, ",c%04d%0*d", k, NAME_BYTES - 4, 0), RQ_OK);
                assert_int_equal(rq_buf_append(&sql, ")", 2), RQ_OK);
                entry(b, (const char *) sql.data);
                assert_answers(b, "{\"results\":[{}]\n");
        }
        rq_buf_done(&sql);
        entry(b, "CREATE TABLE x(v)", "DROP TABLE x");
        entry(b, "INSERT INTO t0(v) VALUES(1)");
        assert_answers(b, "{\"results\":[{},{}]\n{\"results\":[{\"last_insert_id\":1,\"rows_affected\":1}]\n");
}

/* Hazard 2: the last id of AUTOINCREMENT is an ordinary outcome, not a full disk. */
static void test_autoincrement_at_its_end_is_an_outcome(void **state) {
        bench *b = *state;
        entry(b, "CREATE TABLE t(id INTEGER PRIMARY KEY AUTOINCREMENT, v)");
        entry(b, "INSERT INTO t(id) VALUES(9223372036854775807)");
        entry(b, "INSERT INTO t(v) VALUES(1)");
        entry(b, "CREATE TABLE u(v)");
        assert_answers(b,
                "{\"results\":[{}]\n"
                "{\"results\":[{\"last_insert_id\":9223372036854775807,\"rows_affected\":1}]\n"
                "{\"results\":[{\"error\":\"database or disk is full\"}]\n"
                "{\"results\":[{}]\n");
}

/* Hazard 8. */
static void test_the_largest_rowid_needs_autoincrement_in_an_old_cluster(void **state) {
        bench *b = *state;
        b->feature_level = SQL_RULES_0_2 - 1;
        entry(b, "CREATE TABLE t(id INTEGER PRIMARY KEY, v)");
        entry(b, "INSERT INTO t(id) VALUES(9223372036854775807)");
        entry(b, "INSERT INTO t(v) VALUES(1)");
        assert_answers(b, "{\"results\":[{}]\n"
                          "{\"results\":[{\"error\":\"rowid 9223372036854775807 needs a table with AUTOINCREMENT: ids "
                          "after it would be random\"}]\n"
                          "{\"results\":[{\"last_insert_id\":1,\"rows_affected\":1}]\n");
}

/* That they are the same whenever the log is applied is seen in test_batch_borders.c. */
static void test_ids_behind_the_largest_rowid(void **state) {
        bench *b = *state;
        entry(b, "CREATE TABLE t(id INTEGER PRIMARY KEY, v)", "INSERT INTO t(id) VALUES(9223372036854775807)");
        assert_answers(b, "{\"results\":[{},{\"last_insert_id\":9223372036854775807,\"rows_affected\":1}]\n");
        entry(b, "INSERT INTO t(v) VALUES(1), (2)");
        entry(b, "INSERT INTO t(v) VALUES(3)");
        assert_int_equal(run_queued(b, 0), RQ_OK);
        free(answers(b));
        request(b, "SELECT count(*) AS n, min(id) > 0 AS positive FROM t");
        assert_answers(b, "{\"results\":[{\"columns\":[\"n\",\"positive\"],\"types\":[\"integer\",\"integer\"],"
                          "\"values\":[[4,1]]}]\n");
}

/* Hazard 3: an endless statement ends by its budget, and nothing else suffers. */
static void test_the_step_budget_is_an_outcome(void **state) {
        bench *b = *state;
        b->step_budget = 200000;
        entry(b, "CREATE TABLE t(v)");
        entry(b, "INSERT INTO t VALUES(1)");
        entry(b, "INSERT INTO t WITH RECURSIVE r(n) AS (SELECT 1 UNION ALL SELECT n + 1 FROM r) SELECT n FROM r");
        entry(b, "INSERT INTO t VALUES(2)");
        request(b, "SELECT group_concat(v) AS v FROM t");
        assert_answers(b,
                "{\"results\":[{}]\n"
                "{\"results\":[{\"last_insert_id\":1,\"rows_affected\":1}]\n"
                "{\"results\":[{\"error\":\"statement exceeded the step budget of a write (-write-step-budget)\"}]\n"
                "{\"results\":[{\"last_insert_id\":2,\"rows_affected\":1}]\n"
                "{\"results\":[{\"columns\":[\"v\"],\"types\":[\"text\"],\"values\":[[\"1,2\"]]}]\n");
}

static void test_the_size_limit_bounds_a_write_from_its_level_on(void **state) {
        bench *b = *state;
        b->size_limit = 1024 * 1024;
        b->feature_level = WRITE_BUDGET_LEVEL - 1;
        entry(b, "CREATE TABLE t(v)", "INSERT INTO t VALUES(zeroblob(22000000))", "DELETE FROM t");
        b->feature_level = WRITE_BUDGET_LEVEL;
        entry(b, "INSERT INTO t VALUES(zeroblob(22000000))", "INSERT INTO t VALUES(2)");
        assert_answers(b,
                "{\"results\":[{},{\"last_insert_id\":1,\"rows_affected\":1},{\"rows_affected\":1}]\n"
                "{\"results\":[{\"error\":\"the write stores or sorts more than 4 times the database's size limit "
                "plus 16 MiB: split it into smaller requests, or raise the limit\"},"
                "{\"last_insert_id\":1,\"rows_affected\":1}]\n");
}

/* Some thousand steps, each with a value of 1 MB. The entries of version 0.1 were counted without. */
/* Full-text tables have statements of their own, whose steps count, too. How many those have taken
 * in their life differs between nodes. */
static void test_behind_the_budget_full_text_tables_work(void **state) {
        bench *b = *state;
        b->step_budget = 2000;
        entry(b, "CREATE VIRTUAL TABLE f USING fts5(body)", "CREATE TABLE t(v)");
        assert_int_equal(run_queued(b, 0), RQ_OK);
        free(answers(b));
        for (int i = 0; i < SHORT_OR(40, 200); i++) {
                entry(b,
                      "INSERT INTO t WITH RECURSIVE r(n) AS (SELECT 1 UNION ALL SELECT n + 1 FROM r) SELECT n FROM r",
                      "INSERT INTO f VALUES('some words')");
                assert_int_equal(run_queued(b, 0), RQ_OK);
                char *got = answers(b);
                if (strstr(got, "\"rows_affected\":1}") == NULL)
                        fail_msg("row %d: %s", i, got);
                free(got);
        }
}

/* Writes rows to the full-text table, and rolls them back. */
static bool full_text_fits(bench *b, int rows, uint64_t step_budget) {
        char sql[256];
        (void) snprintf(sql, sizeof sql,
                        "INSERT INTO f WITH RECURSIVE r(n) AS (SELECT 1 UNION ALL SELECT n + 1 FROM r LIMIT %d) "
                        "SELECT 'word' || n FROM r", rows);
        b->step_budget = step_budget;
        transaction(b, sql, "INSERT INTO missing VALUES(1)");
        assert_int_equal(run_queued(b, 0), RQ_OK);
        char *got = answers(b);
        const bool fits = strstr(got, "step budget") == NULL;
        free(got);
        return fits;
}

/* A node that has just started and one that has been running agree on a write that needs nearly all of its budget. */
static void test_full_text_steps_ignore_the_connections_history(void **state) {
        static const int sizes[] = { 200, 6000 }; /* below and above the applier's margin */
        bench *b = *state;
        entry(b, "CREATE VIRTUAL TABLE f USING fts5(body)");
        assert_answers(b, "{\"results\":[{}]\n");
        for (size_t i = 0; i < sizeof sizes / sizeof sizes[0]; i++) {
                uint64_t too_few = 0, enough = 1024;
                while (enough - too_few > 1) {
                        const uint64_t thousands = (too_few + enough) / 2;
                        bench_close(b);
                        bench_open(b);
                        *(full_text_fits(b, sizes[i], thousands * 1000) ? &enough : &too_few) = thousands;
                }
                assert_in_range(enough, i == 0 ? 2 : 201, i == 0 ? 199 : 1023);
                for (int history = 1; history < 100; history += SHORT_OR(51, 17)) {
                        assert_true(full_text_fits(b, history, 0));
                        assert_true(full_text_fits(b, sizes[i], enough * 1000));
                        assert_true(full_text_fits(b, history, 0));
                        assert_false(full_text_fits(b, sizes[i], too_few * 1000));
                }
        }
}

static void test_the_budget_counts_large_values(void **state) {
        static const char *const large[] = {
                "INSERT INTO t SELECT sum(length(v || i)) FROM big, n",
                "INSERT INTO t SELECT sum(length(upper(v)) + i) FROM big, n",
                "INSERT INTO t SELECT sum(v LIKE '%x' || i) FROM big, n",
                "INSERT INTO t SELECT sum(length(lower((SELECT v FROM big))) + i) FROM n",
                "INSERT INTO t SELECT sum(length(w)) FROM (SELECT group_concat(v) AS w FROM big, n GROUP BY i)",
        };
        bench *b = *state;
        for (uint32_t level = 1; level <= SQL_RULES_0_2; level += SQL_RULES_0_2 - 1) {
                b->feature_level = level;
                b->step_budget = 0;
                entry(b, "CREATE TABLE IF NOT EXISTS t(v)", "CREATE TABLE IF NOT EXISTS big(v)",
                      "CREATE TABLE IF NOT EXISTS n(i)", "DELETE FROM big", "DELETE FROM n",
                      "INSERT INTO big VALUES(hex(zeroblob(500000)))",
                      "INSERT INTO n WITH RECURSIVE r(n) AS (SELECT 1 UNION ALL SELECT n + 1 FROM r LIMIT 300) SELECT "
                      "n FROM r");
                if (test_short())
                        entry(b, "DELETE FROM n WHERE i > 15");
                b->step_budget = SHORT_OR(50000, 1000000);
                for (size_t i = 0; i < sizeof large / sizeof large[0]; i++) {
                        entry(b, large[i]);
                        assert_int_equal(run_queued(b, 0), RQ_OK);
                        char *got = answers(b);
                        if ((strstr(got, "step budget") != NULL) != (level == SQL_RULES_0_2))
                                fail_msg("level %u: %s\n%s", level, large[i], got);
                        free(got);
                }
        }
}

/* Patterns of LIKE and GLOB are as long as SQLite takes them, since what they compare counts. Entries of version 0.2
 * keep its limit, and are counted as it did. */
static void test_long_patterns(void **state) {
        static const char slow[] = "INSERT INTO t SELECT printf('%.*c', 20000, 'a') LIKE "
                                   "'%' || printf('%.*c', 900, 'a') || 'b'";
        static const struct { uint32_t level; int longest; const char *slow; } rules[] = {
                { SQL_RULES_0_2, 1000, "rows_affected" }, { SQL_RULES_0_3, 50000, "step budget" }
        };
        bench *b = *state;
        for (size_t i = 0; i < sizeof rules / sizeof rules[0]; i++) {
                b->feature_level = rules[i].level;
                b->step_budget = 0;
                entry(b, "CREATE TABLE IF NOT EXISTS t(v)");
                assert_int_equal(run_queued(b, 0), RQ_OK);
                free(answers(b));
                for (int more = 0; more < 2; more++) {
                        char sql[128];
                        (void) snprintf(sql, sizeof sql,
                                        "INSERT INTO t SELECT x LIKE x FROM (SELECT printf('%%.*c', %d, 'a') AS x)",
                                        rules[i].longest + more);
                        entry(b, sql);
                        assert_int_equal(run_queued(b, 0), RQ_OK);
                        char *got = answers(b);
                        assert_non_null(strstr(got, more ? "LIKE or GLOB pattern too complex" : "rows_affected"));
                        free(got);
                }
                b->step_budget = 300000;
                entry(b, slow);
                assert_int_equal(run_queued(b, 0), RQ_OK);
                char *got = answers(b);
                if (strstr(got, rules[i].slow) == NULL)
                        fail_msg("level %u: %s", rules[i].level, got);
                free(got);
        }
}

/* Hazard 5: A's deferred violation must not be healed by B, nor fall on it. */
static void test_deferred_foreign_keys_belong_to_their_unit(void **state) {
        bench *b = *state;
        entry(b, "CREATE TABLE p(id INTEGER PRIMARY KEY)",
              "CREATE TABLE c(p REFERENCES p(id) DEFERRABLE INITIALLY DEFERRED)");
        entry(b, "INSERT INTO c VALUES(1)", "INSERT INTO p VALUES(1)");
        entry(b, "INSERT INTO c VALUES(2)");
        entry(b, "INSERT INTO p VALUES(2)");
        transaction(b, "INSERT INTO c VALUES(3)", "INSERT INTO p VALUES(3)");
        transaction(b, "INSERT INTO c VALUES(4)");
        entry(b, "INSERT INTO c VALUES(5) RETURNING p", "INSERT INTO p VALUES(7) RETURNING id");
        request(b, "SELECT count(*) AS n FROM c");
        assert_answers(
                b,
                "{\"results\":[{},{}]\n"
                "{\"results\":[{\"error\":\"FOREIGN KEY constraint "
                "failed\"},{\"last_insert_id\":1,\"rows_affected\":1}]\n"
                "{\"results\":[{\"error\":\"FOREIGN KEY constraint failed\"}]\n"
                "{\"results\":[{\"last_insert_id\":2,\"rows_affected\":1}]\n"
                "{\"results\":[{\"last_insert_id\":1,\"rows_affected\":1},{\"last_insert_id\":3,\"rows_affected\":1}]\n"
                "{\"results\":[{\"last_insert_id\":2,\"rows_affected\":1},{\"error\":\"FOREIGN KEY constraint "
                "failed\"}],\"error\":\"FOREIGN KEY constraint failed\"\n"
                "{\"results\":[{\"columns\":[\"p\"],\"types\":[\"integer\"],\"values\":[[5]],\"error\":\"FOREIGN KEY "
                "constraint failed\"},"
                "{\"columns\":[\"id\"],\"types\":[\"integer\"],\"values\":[[7]]}]\n"
                "{\"results\":[{\"columns\":[\"n\"],\"types\":[\"integer\"],\"values\":[[1]]}]\n");
}

/* Outside a transaction SQLite undoes all of it, whatever it expected of the statement. */
static void test_what_fails_half_way_is_undone(void **state) {
        bench *b = *state;
        entry(b, "CREATE TABLE t(id INTEGER PRIMARY KEY)",
              "INSERT OR IGNORE INTO t SELECT value FROM json_each('[5,\"x\"]')");
        request(b, "SELECT count(*) AS n FROM t");
        assert_answers(b, "{\"results\":[{},{\"error\":\"datatype mismatch\"}]\n"
                          "{\"results\":[{\"columns\":[\"n\"],\"types\":[\"integer\"],\"values\":[[0]]}]\n");
}

/* Hazard 6. */
static void test_functions_of_the_connection_are_relative_to_the_entry(void **state) {
        bench *b = *state;
        entry(b, "CREATE TABLE t(v)", "INSERT INTO t VALUES(1), (2), (3)");
        request(b, "SELECT changes() AS c, total_changes() AS t, last_insert_rowid() AS r");
        request(b, "INSERT INTO t VALUES(4)", "SELECT changes() AS c, total_changes() AS t, last_insert_rowid() AS r",
                "INSERT INTO t VALUES(last_insert_rowid())", "SELECT max(rowid) AS m, v FROM t");
        assert_answers(b, "{\"results\":[{},{\"last_insert_id\":3,\"rows_affected\":3}]\n"
                          "{\"results\":[{\"columns\":[\"c\",\"t\",\"r\"],\"types\":[\"integer\",\"integer\","
                          "\"integer\"],\"values\":[[0,0,0]]}]\n"
                          "{\"results\":[{\"last_insert_id\":4,\"rows_affected\":1},"
                          "{\"columns\":[\"c\",\"t\",\"r\"],\"types\":[\"integer\",\"integer\",\"integer\"],\"values\":"
                          "[[1,1,4]]},"
                          "{\"last_insert_id\":5,\"rows_affected\":1},"
                          "{\"columns\":[\"m\",\"v\"],\"types\":[\"integer\",\"integer\"],\"values\":[[5,4]]}]\n");
}

/* Hazard 36: time and chance come from the entry, also in defaults and triggers. */
static void test_time_and_chance_come_from_the_entry(void **state) {
        bench *one = *state, *two = bench_new();
        bench_open(two);
        bench *both[] = { one, two };
        char *got[2];
        for (int i = 0; i < 2; i++) {
                bench *b = both[i];
                if (i == 1) /* other borders, and real time passes */
                        (void) usleep(20000);
                entry(b, "CREATE TABLE t(at DEFAULT CURRENT_TIMESTAMP, r DEFAULT (random()), b DEFAULT "
                         "(randomblob(8)), j)");
                entry(b, "CREATE TABLE log(r)",
                      "CREATE TRIGGER g AFTER INSERT ON t BEGIN INSERT INTO log VALUES(random()); END");
                entry(b, "INSERT INTO t(j) VALUES(julianday('now')), (strftime('%s'))",
                      "INSERT INTO t(j) VALUES(datetime('now', 'localtime'))");
                entry(b,
                      "INSERT INTO t(j) SELECT v FROM (SELECT 1 AS v UNION SELECT 2 UNION SELECT 3) ORDER BY random()");
                assert_int_equal(run_queued(b, i == 1 ? 1 : 0), RQ_OK);
                got[i] = content(b);
        }
        assert_string_equal(got[0], got[1]);
        assert_non_null(strstr(got[0], "3:323032362d30312d30312030303a30303a3030")); /* 2026-01-01 00:00:00 */
        assert_true(applier_state(one->applier)->outcome_hash == applier_state(two->applier)->outcome_hash);
        free(got[0]);
        free(got[1]);
        bench_free(two);
}

static void test_random_differs_by_row_statement_and_entry(void **state) {
        bench *b = *state;
        entry(b, "CREATE TABLE t(r)");
        entry(b, "INSERT INTO t VALUES(random()), (random())", "INSERT INTO t VALUES(random())");
        entry(b, "INSERT INTO t VALUES(random())");
        assert_int_equal(run_queued(b, 0), RQ_OK);
        free(answers(b));
        request(b, "SELECT count(DISTINCT r) AS n FROM t");
        assert_answers(b, "{\"results\":[{\"columns\":[\"n\"],\"types\":[\"integer\"],\"values\":[[4]]}]\n");
}

/* Hazards 5, 7, 9, 10, 11: refused, with a text that says what to do. */
static void test_what_is_not_the_same_everywhere_is_refused(void **state) {
        bench *b = *state;
        static const struct { const char *sql, *text;
        } refused[] = {
                { "ATTACH 'x' AS y", "ATTACH is not available: query each database at its own URL" },
                { "DETACH y", "DETACH is not available: no database can be attached" },
                { "CREATE TEMP TABLE x(a)", "what is temporary lasts until its request ends: send it in one request "
                                            "with the statements that use it, or in a session" },
                { "CREATE TABLE temp.x(a)", "what is temporary lasts until its request ends: send it in one request "
                                            "with the statements that use it, or in a session" },
                { "/* c */ VACUUM INTO 'x'",
                  "VACUUM INTO is not available: a client has no files, use /db/backup?vacuum" },
                { "INSERT INTO t VALUES(sqlite_version())",
                  "function sqlite_version is not available in a write: its result may differ between nodes" },
                { "INSERT INTO t SELECT file FROM pragma_database_list",
                  "pragma_database_list is not available in a write: its content may differ between nodes" },
                { "INSERT INTO t SELECT pgno FROM dbstat", "no such table: dbstat" },
                { "INSERT INTO t SELECT data FROM sqlite_dbpage", "no such table: sqlite_dbpage" },
                { "INSERT INTO t VALUES(load_extension('x'))",
                  "function load_extension is not available in a write: its result may differ between nodes" },
                { "CREATE VIRTUAL TABLE v USING dbstat", "virtual table module dbstat is not available" },
                { "DELETE FROM sqlite_stat1", "statistics can't be written: run ANALYZE" },
        };
        entry(b, "CREATE TABLE t(v)", "CREATE INDEX i ON t(v)", "INSERT INTO t VALUES(1)", "ANALYZE",
              "ANALYZE sqlite_schema");
        assert_answers(b, "{\"results\":[{},{},{\"last_insert_id\":1,\"rows_affected\":1},{},{}]\n");
        for (size_t i = 0; i < sizeof refused / sizeof refused[0]; i++) {
                entry(b, refused[i].sql);
                assert_int_equal(run_queued(b, 0), RQ_OK);
                char *got = answers(b), expected[512];
                (void) snprintf(expected, sizeof expected, "{\"results\":[{\"error\":\"%s\"}]\n", refused[i].text);
                assert_string_equal(got, expected);
                free(got);
        }
        /* A default that would tell nodes apart fails where it is used. */
        entry(b, "CREATE TABLE d(a, v DEFAULT (sqlite_version()))", "INSERT INTO d(a) VALUES(1)");
        assert_int_equal(run_queued(b, 0), RQ_OK);
        char *got = answers(b);
        assert_non_null(strstr(got, "error"));
        free(got);
        request(b, "SELECT count(*) AS n FROM t");
        assert_answers(b, "{\"results\":[{\"columns\":[\"n\"],\"types\":[\"integer\"],\"values\":[[1]]}]\n");
}

/* Nothing is stored of it. A function could fail by the number, on one node. */
static void test_what_only_reads_sees_page_numbers(void **state) {
        bench *b = *state;
        entry(b, "CREATE TABLE t(v)");
        for (int i = 0; i < 2; i++)
                request(b, "SELECT rootpage IS NULL AS hidden FROM sqlite_schema",
                        "SELECT abs(rootpage) IS NULL AS hidden FROM sqlite_schema", "DROP TABLE IF EXISTS x");
        static const char answer[] =
                "{\"results\":[{\"columns\":[\"hidden\"],\"types\":[\"integer\"],\"values\":[[0]]},"
                "{\"columns\":[\"hidden\"],\"types\":[\"integer\"],\"values\":[[1]]},{}]\n";
        char expected[512];
        (void) snprintf(expected, sizeof expected, "{\"results\":[{}]\n%s%s", answer, answer);
        assert_answers(b, expected);
}

/* Also when SQLite prepares the statement anew by itself, for another pattern. */
static void test_a_write_sees_no_page_numbers(void **state) {
        bench *b = *state;
        entry(b, "CREATE TABLE t(name, page)", "CREATE TABLE u AS SELECT * FROM sqlite_schema",
              "CREATE VIEW v AS SELECT rootpage AS page FROM sqlite_master",
              "INSERT INTO t SELECT name, rootpage FROM sqlite_schema", "INSERT INTO t SELECT 'v', page FROM v");
        for (int i = 0; i < 3; i++)
                entry_of(b, &(const request) { .sql = { "INSERT INTO t SELECT name, rootpage FROM sqlite_schema WHERE "
                                                       "name NOT LIKE ?" },
                                              .has_argument = true,
                                              .argument = i });
        request(b, "SELECT count(*) > 9 AS many, count(page) AS pages FROM t", "SELECT count(rootpage) AS pages FROM u",
                "DROP TABLE t", "DROP TABLE u", "PRAGMA integrity_check");
        assert_int_equal(run_queued(b, 0), RQ_OK);
        char *got = answers(b);
        assert_non_null(strstr(got, "[[1,0]]"));
        assert_non_null(strstr(got, "[[0]]"));
        assert_non_null(strstr(got, "[[\"ok\"]]"));
        assert_null(strstr(got, "error"));
        free(got);
}

static void test_allowed_things_work(void **state) {
        bench *b = *state;
        entry(b, "PRAGMA user_version = 7", "PRAGMA foreign_keys = OFF", "ANALYZE",
              "CREATE VIRTUAL TABLE f USING fts5(body)", "INSERT INTO f VALUES('quick brown fox')",
              "CREATE VIRTUAL TABLE r USING rtree(id, a, b)", "INSERT INTO r VALUES(1, 2, 3)");
        request(b, "SELECT rowid, snippet(f, 0, '[', ']', '', 5) AS s FROM f WHERE f MATCH 'brown'",
                "PRAGMA user_version", "SELECT json_extract('{\"a\":5}', '$.a') AS a, sin(0.0) AS s",
                "PRAGMA table_info(f)", "REINDEX");
        assert_answers(b, "{\"results\":[{},{},{},{},{\"last_insert_id\":1,\"rows_affected\":1},{},{\"last_insert_id\":"
                          "1,\"rows_affected\":1}]\n"
                          "{\"results\":[{\"columns\":[\"rowid\",\"s\"],\"types\":[\"integer\",\"text\"],\"values\":[["
                          "1,\"quick [brown] fox\"]]},"
                          "{\"columns\":[\"user_version\"],\"types\":[\"integer\"],\"values\":[[7]]},"
                          "{\"columns\":[\"a\",\"s\"],\"types\":[\"integer\",\"real\"],\"values\":[[5,0]]},"
                          "{\"columns\":[\"cid\",\"name\",\"type\",\"notnull\",\"dflt_value\",\"pk\"],\"types\":["
                          "\"integer\",\"text\",\"text\",\"integer\",\"\",\"integer\"],"
                          "\"values\":[[0,\"body\",\"\",0,null,0]]},{}]\n");
}

static void test_a_disallowed_pragma_refuses_the_whole_request(void **state) {
        bench *b = *state;
        entry(b, "CREATE TABLE t(v)", "PRAGMA journal_mode(DELETE)");
        entry(b, "SELECT 1; /* x */ pragma main . \"query_only\" = 1");
        entry(b, "CREATE TABLE t(v)");
        assert_answers(b,
                "{\"results\":[{\"error\":\"disallowed pragma\"}],\"error\":\"disallowed pragma\"\n"
                "{\"results\":[{\"error\":\"disallowed pragma\"}],\"error\":\"disallowed pragma\"\n"
                "{\"results\":[{}]\n");
        static const char *const disallowed[] = {
                "PRAGMA journal_mode=WAL",
                "pragma journal_mode = 'wal'",
                "PRAGMA main.journal_mode(off)",
                "PRAGMA wal_checkpoint",
                "PRAGMA wal_checkpoint(TRUNCATE)",
                " -- c\nPRAGMA synchronous=0",
                "EXPLAIN QUERY PLAN PRAGMA query_only=0",
                "SELECT ';'; PRAGMA [wal_autocheckpoint]=3",
                "/**/pragma/**/\"main\"/**/./**/query_only/**/(1)",
        };
        static const char *const allowed[] = {
                "PRAGMA journal_mode",
                "PRAGMA synchronous;",
                "SELECT 'PRAGMA journal_mode=WAL'",
                "SELECT 1 -- ; PRAGMA wal_checkpoint",
                "INSERT INTO t VALUES('; PRAGMA wal_checkpoint')",
                "CREATE TABLE pragma(wal_checkpoint)",
                "",
                "PRAGMA",
                "PRAGMA main.",
        };
        for (size_t i = 0; i < sizeof disallowed / sizeof disallowed[0]; i++)
                assert_true(sql_text_pragma_disallowed(rq_bytes_text(disallowed[i])));
        for (size_t i = 0; i < sizeof allowed / sizeof allowed[0]; i++)
                assert_false(sql_text_pragma_disallowed(rq_bytes_text(allowed[i])));
}

/* By the operator's word: nothing of it is done, its neighbours in the batch are, and the hash is the same however
 * batches fall. */
static void test_a_skipped_write_is_not_done(void **state) {
        uint64_t hash[2] = {0};
        (void) state;
        for (size_t batch = 0; batch < 2; batch++) {
                bench *b = bench_new();
                b->skip_index = 2;
                bench_open(b);
                entry(b, "CREATE TABLE t(v)");
                entry(b, "INSERT INTO t VALUES(1)",
                      "INSERT INTO t WITH RECURSIVE c(x) AS (SELECT 1 UNION ALL SELECT x FROM c) SELECT x FROM c");
                entry(b, "INSERT INTO t VALUES(3)");
                assert_int_equal(run_queued(b, batch), RQ_OK);
                assert_int_equal(applier_running_index(b->applier), 0);
                char *got = answers(b);
                assert_string_equal(
                        got,
                        "{\"results\":[{}]\n"
                        "{\"results\":[{\"error\":\"not done: the operator has skipped this write (-skip-entry)\"}],"
                        "\"error\":\"not done: the operator has skipped this write (-skip-entry)\"\n"
                        "{\"results\":[{\"last_insert_id\":1,\"rows_affected\":1}]\n");
                free(got);
                hash[batch] = applier_state(b->applier)->outcome_hash;
                bench_free(b);
        }
        assert_true(hash[0] == hash[1]);
        /* Queued writes: each request is told. */
        bench *b = bench_new();
        b->skip_index = 2;
        bench_open(b);
        entry(b, "CREATE TABLE t(v)");
        const request two = { .sql = { "INSERT INTO t VALUES(1)", "INSERT INTO t VALUES(2)" },
                              .groups = { { .statements = 1 }, { .statements = 1 } } };
        entry_of(b, &two);
        assert_answers(b, "{\"results\":[{}]\n"
                          "{\"results\":[{\"error\":\"not done: the operator has skipped this write (-skip-entry)\"},"
                          "{\"error\":\"not done: the operator has skipped this write (-skip-entry)\"}]\n");
        bench_free(b);
}

static void test_too_few_parameters_are_an_error(void **state) {
        bench *b = *state;
        entry(b, "CREATE TABLE t(v)", "INSERT INTO t VALUES(?)");
        const request one = { .sql = { "INSERT INTO t VALUES(?)", "INSERT INTO t VALUES(?1 + ?2)" },
                              .argument = 7,
                              .has_argument = true };
        entry_of(b, &one);
        assert_answers(b, "{\"results\":[{},{\"error\":\"not enough args to execute query: want 1 got 0\"}]\n"
                          "{\"results\":[{\"last_insert_id\":1,\"rows_affected\":1},{\"error\":\"not enough args to "
                          "execute query: want 2 got 1\"}]\n");
}

/* Rows of a write leave by a file when they are many. */
static void test_many_rows_spill(void **state) {
        bench *b = *state;
        request(b,
                "WITH RECURSIVE r(n) AS (SELECT 1 UNION ALL SELECT n + 1 FROM r LIMIT 300000) SELECT n, 'padding' FROM "
                "r",
                "CREATE TABLE t(v)");
        assert_int_equal(run_queued(b, 0), RQ_OK);
        assert_int_equal(b->out.count, 1);
        const apply_result *result = &b->out.results[0];
        assert_true(result->spill_fd >= 0);
        assert_true(result->size > 4000000);
        char tail[17] = {0};
        assert_int_equal(pread(result->spill_fd, tail, 16, (off_t) result->size - 16), 16);
        assert_string_equal(tail, "\"padding\"]]},{}]");
}

static void test_records_must_fit(void **state) {
        bench *b = *state;
        size_t applied, bytes;
        entry(b, "CREATE TABLE t(v)");
        assert_int_equal(run_queued(b, 0), RQ_OK);
        b->next_index++; /* a gap */
        entry(b, "CREATE TABLE u(v)");
        assert_int_equal(run_queued(b, 0), RQ_EPROTO);
        b->next_index = 2;
        queue_kind(b, 77, RECORD_CRITICAL, rq_bytes_text("?"));
        assert_int_equal(run_queued(b, 0), RQ_EVERSION);
        b->next_index = 2;
        queue_kind(b, 77, 0, rq_bytes_text("?")); /* not critical: passed over */
        queue_kind(b, RECORD_NOOP, 0, (rq_bytes) {0});
        queue_kind(b, RECORD_BARRIER, 0, (rq_bytes) {0});
        queue_kind(b, RECORD_SQL, RECORD_CRITICAL, rq_bytes_text("\xff\xff not protobuf"));
        assert_int_equal(run_queued(b, 0), RQ_OK);
        assert_int_equal(applier_state(b->applier)->index, 5);
        entry(b, "CREATE TABLE v(v)");
        b->records.data[b->records.size - 1] ^= 1;
        assert_int_equal(applier_run(b->applier, rq_buf_bytes(&b->records), NULL, NULL, &b->out, &applied, &bytes),
                         RQ_ECORRUPT);
}

#define MANY_ROWS "WITH RECURSIVE c(x) AS (SELECT 1 UNION ALL SELECT x + 1 FROM c LIMIT 3000) SELECT x FROM c"

/* Returns the outcome hash, and in *ret_content the rows. */
static uint64_t run_long_entry(const request *q, bool abandons, char **ret_content) {
        bench *b = bench_new();
        bench_open(b);
        entry(b, "CREATE TABLE t(v)", "CREATE VIRTUAL TABLE f USING fts5(v)");
        assert_int_equal(run_queued(b, 0), RQ_OK);
        free(answers(b));
        if (abandons) {
                const uint64_t clock_us = b->clock_us;
                entry_of(b, q);
                applier_abandon_at(b->applier, 1);
                assert_int_equal(run_queued(b, 0), RQ_ETIMEOUT);
                assert_true(applier_has_abandoned(b->applier) && b->out.count == 0 && !files_broken(b->files));
                assert_int_equal(files_checkpoint(b->files, applier_state(b->applier), true), RQ_OK);
                bench_close(b);
                bench_open(b);
                assert_int_equal(b->next_index, 2);
                b->clock_us = clock_us;
        }
        entry_of(b, q);
        assert_int_equal(run_queued(b, 0), RQ_OK);
        const uint64_t hash = applier_state(b->applier)->outcome_hash;
        *ret_content = content(b);
        bench_free(b);
        return hash;
}

static void test_an_abandoned_entry_leaves_no_trace(void **state) {
        const request requests[] = {
                { .sql = { "INSERT INTO t VALUES(0)", "INSERT INTO t " MANY_ROWS, "INSERT INTO t VALUES(1)" } },
                { .sql = { "INSERT INTO t VALUES(0)", "INSERT INTO f " MANY_ROWS }, .transaction = true },
                { .sql = { MANY_ROWS, "INSERT INTO t VALUES(1)" }, .request_mode = true },
        };
        (void) state;
        for (size_t i = 0; i < sizeof requests / sizeof requests[0]; i++) {
                char *repeated, *direct;
                assert_int_equal(run_long_entry(&requests[i], true, &repeated),
                                 run_long_entry(&requests[i], false, &direct));
                assert_string_equal(repeated, direct);
                free(repeated);
                free(direct);
        }
}

static void test_a_partly_committed_entry_is_not_abandoned(void **state) {
        bench *b = *state;
        entry(b, "CREATE TABLE t(v)", "VACUUM", "INSERT INTO t " MANY_ROWS);
        applier_abandon_at(b->applier, 1);
        assert_answers(b, "{\"results\":[{},{},{\"last_insert_id\":3000,\"rows_affected\":3000}]\n");
}

static void test_allow_lists_are_sorted_and_known(void **state) {
        (void) state;
        assert_true(allowed_function("ABS") && allowed_function("zeroblob") && allowed_function("->>"));
        assert_false(allowed_function("load_extension") || allowed_function("sqlite_version") || allowed_function(""));
        assert_false(allowed_function("concat") || allowed_function("unhex") || allowed_function("jsonb_set") ||
                     allowed_is_newer_function("abs"));
        assert_true(allowed_is_newer_function("CONCAT") && allowed_is_newer_function("unhex") &&
                    allowed_is_newer_function("json_error_position"));
        assert_true(allowed_module("FTS5") && allowed_module("json_each"));
        assert_false(allowed_module("dbstat"));
        /* Every built-in that isn't about this very build or connection is there. */
        sqlite3 *db;
        sqlite3_stmt *stmt;
        assert_int_equal(sqlite3_open(":memory:", &db), SQLITE_OK);
        assert_int_equal(
                sqlite3_prepare_v2(
                        db,
                        "SELECT DISTINCT name FROM pragma_function_list WHERE builtin AND name NOT LIKE 'sqlite_%'"
                        " AND name NOT IN ('load_extension', 'fts3_tokenizer', 'subtype')",
                        -1, &stmt, NULL),
                SQLITE_OK);
        while (sqlite3_step(stmt) == SQLITE_ROW) {
                const char *name = (const char *) sqlite3_column_text(stmt, 0);
                if (!allowed_function(name) && !allowed_is_newer_function(name))
                        fail_msg("%s is not on the list", name);
        }
        (void) sqlite3_finalize(stmt);
        (void) sqlite3_close(db);
}

static void test_a_nul_ends_the_text(void **state) {
        bench *b = *state;
        entry(b, "CREATE TABLE t(v)");
        Rq__Statement s = RQ__STATEMENT__INIT, *list[] = { &s };
        Rq__SqlEntry e = RQ__SQL_ENTRY__INIT;
        uint8_t body[256];
        s.sql = (ProtobufCBinaryData) { sizeof "INSERT INTO t VALUES(1);\0INSERT INTO t VALUES(2)" - 1,
                                        (uint8_t *) (uintptr_t) "INSERT INTO t VALUES(1);\0INSERT INTO t VALUES(2)" };
        e.statements = list;
        e.n_statements = 1;
        queue_kind(b, RECORD_SQL, RECORD_CRITICAL, rq_bytes_of(body, rq__sql_entry__pack(&e, body)));
        s.sql = (ProtobufCBinaryData) { 1, (uint8_t *) (uintptr_t) "\0" };
        queue_kind(b, RECORD_SQL, RECORD_CRITICAL, rq_bytes_of(body, rq__sql_entry__pack(&e, body)));
        request(b, "SELECT count(*) AS n FROM t");
        assert_answers(
                b,
                "{\"results\":[{}]\n{\"results\":[{\"columns\":[\"n\"],\"types\":[\"integer\"],\"values\":[[1]]}]\n");
}

/* A full-text table writes what it holds back when the unit ends: that is ours,
 * and an exhausted budget must not stop it. */
static void test_the_budget_spares_the_end_of_a_unit(void **state) {
        bench *b = *state;
        b->step_budget = 400000;
        entry(b, "CREATE VIRTUAL TABLE f USING fts5(x)", "CREATE TABLE t(v)");
        entry(b, "INSERT INTO f SELECT 'word' || value FROM json_each('[1,2,3,4,5,6,7,8,9]')",
              "INSERT INTO t WITH RECURSIVE r(n) AS (SELECT 1 UNION ALL SELECT n + 1 FROM r) SELECT n FROM r",
              "INSERT INTO f VALUES('more')");
        request(b, "SELECT count(*) AS n FROM f");
        assert_int_equal(run_queued(b, 0), RQ_OK);
        char *got = answers(b);
        assert_non_null(strstr(got, "step budget"));
        free(got);
}

/* Broken by its own statements: an outcome, and the node goes on. */
static void test_what_statements_can_break_is_an_outcome(void **state) {
        bench *b = *state;
        entry(b, "CREATE VIRTUAL TABLE f USING fts5(x)", "INSERT INTO f VALUES('one two'), ('three')",
              "CREATE TABLE t(v)");
        entry(b, "UPDATE f_data SET block = x'00'", "UPDATE f_config SET v = 99");
        entry(b, "INSERT INTO f VALUES('four')", "DELETE FROM f", "INSERT INTO t VALUES(1)");
        transaction(b, "INSERT INTO f VALUES('five')", "INSERT INTO t VALUES(2)");
        entry(b, "CREATE TABLE d(a)", "INSERT INTO d VALUES(1), (2)", "CREATE INDEX i ON d(a) WHERE \"foo\" = \"bar\"",
              "ALTER TABLE d ADD COLUMN foo DEFAULT 'bar'", "DELETE FROM d WHERE a = 1");
        request(b, "SELECT 1 AS n FROM t WHERE v = 1");
        assert_int_equal(run_queued(b, 0), RQ_OK);
        char *got = answers(b);
        assert_non_null(strstr(got, "\"values\":[[1]]"));
        free(got);
}

/* SQLite reads a new piece of the schema back, and says SQLITE_CORRUPT of text that it can't read: nothing is damaged.
 */
static void test_a_schema_that_cannot_be_read_back_is_an_outcome(void **state) {
        bench *b = *state;
        entry(b, "CREATE TABLE t(v)", "CREATE VIEW IF NOT EXISTS IF AS SELECT null", "INSERT INTO t VALUES(1)");
        transaction(b, "INSERT INTO t VALUES(2)", "CREATE VIEW IF NOT EXISTS IF AS SELECT null");
        request(b, "SELECT group_concat(v) AS v FROM t");
        assert_answers(b, "{\"results\":[{},{\"error\":\"malformed database schema (IF) - near \\\"AS\\\": syntax "
                          "error\"},{\"last_insert_id\":1,\"rows_affected\":1}]\n"
                          "{\"results\":[{\"last_insert_id\":2,\"rows_affected\":1},{\"error\":\"malformed database "
                          "schema (IF) - near \\\"AS\\\": syntax error\"}]\n"
                          "{\"results\":[{\"columns\":[\"v\"],\"types\":[\"text\"],\"values\":[[\"1\"]]}]\n");
}

/* Views of views: preparing must end, in time and memory, with an error. */
static void test_preparing_is_bounded(void **state) {
        bench *b = *state;
        char sql[256];
        entry(b, "CREATE TABLE e0(a)", "CREATE TABLE t(a)");
        for (int i = 1; i <= 30; i++) {
                (void) snprintf(sql, sizeof sql, "CREATE VIEW e%d AS SELECT a FROM e%d UNION ALL SELECT a FROM e%d", i,
                                i - 1, i - 1);
                entry(b, sql);
        }
        assert_int_equal(run_queued(b, 0), RQ_OK);
        free(answers(b));
        entry(b, "INSERT INTO t SELECT a FROM e30", "INSERT INTO t SELECT a FROM e3");
        assert_answers(b,
                       "{\"results\":[{\"error\":\"statement too complex: preparing it takes too much memory\"},{}]\n");
}

static void test_temporary_virtual_tables_last_for_a_request(void **state) {
        bench *b = *state;
        entry(b, "CREATE VIRTUAL TABLE temp.v USING fts5(x)");
        assert_answers(b, "{\"results\":[{\"error\":\"what is temporary lasts until its request ends: send it in one "
                          "request with the statements that use it, or in a session\"}]\n");
        entry(b, "CREATE TEMP TABLE x(a)", "PRAGMA table_info(x)"); /* is a use, too */
        assert_answers(b, "{\"results\":[{},{}]\n");
}

/* Hazard 7: statistics that were rolled back must not stay in memory. */
static void test_a_rolled_back_analyze_leaves_no_trace(void **state) {
        bench *b = *state;
        static const char plan[] = "EXPLAIN QUERY PLAN SELECT * FROM t WHERE a = 1 AND b = 1";
        entry(b, "CREATE TABLE t(a, b)", "CREATE INDEX ia ON t(a)", "CREATE INDEX ib ON t(b)",
              "INSERT INTO t WITH RECURSIVE r(n) AS (SELECT 1 UNION ALL SELECT n + 1 FROM r LIMIT 200) SELECT 1, n "
              "FROM r",
              "ANALYZE");
        request(b, plan);
        assert_int_equal(run_queued(b, 0), RQ_OK);
        char *before = answers(b);
        assert_non_null(strstr(before, "INDEX ib"));
        free(before);
        entry(b, "DELETE FROM t",
              "INSERT INTO t WITH RECURSIVE r(n) AS (SELECT 1 UNION ALL SELECT n + 1 FROM r LIMIT 200) SELECT n, 1 "
              "FROM r");
        transaction(b, "ANALYZE", "INSERT INTO nope VALUES(1)");
        request(b, plan);
        assert_int_equal(run_queued(b, 0), RQ_OK);
        char *after = answers(b);
        assert_non_null(strstr(after, "INDEX ib"));
        free(after);
}

/* Ours against SQLite's, on random texts and blobs of few different bytes. */
static void test_instr_and_replace_are_sqlites(void **state) {
        bench *b = *state;
        sqlite3 *db, *own;
        sqlite3_stmt *theirs, *ours;
        const char *sql = "SELECT instr(?1, ?2), replace(?1, ?2, ?3), typeof(replace(?1, ?2, ?3))";
        static writer_functions functions;
        rq_rng rng = rq_rng_seeded(test_seed());
        (void) b;
        assert_int_equal(sqlite3_open(":memory:", &db), SQLITE_OK);
        assert_int_equal(sqlite3_open(":memory:", &own), SQLITE_OK);
        assert_int_equal(writer_functions_install(&functions, own, true), RQ_OK);
        assert_int_equal(sqlite3_prepare_v2(db, sql, -1, &theirs, NULL), SQLITE_OK);
        assert_int_equal(sqlite3_prepare_v2(own, sql, -1, &ours, NULL), SQLITE_OK);
        for (uint64_t round = 0; round < test_rounds(10000, 100000); round++) {
                static const char bytes[] = { 'a',         'b',         (char) 0xc3, (char) 0xa4,
                                              (char) 0xe2, (char) 0x82, (char) 0xac, '\0' };
                for (int i = 1; i <= 3; i++) {
                        char value[12];
                        int size = (int) rq_rng_below(&rng, i == 1 ? 12 : 4), kind = (int) rq_rng_below(&rng, 12);
                        for (int k = 0; k < size; k++)
                                value[k] = bytes[rq_rng_below(&rng, rq_rng_below(&rng, 4) == 0 ? 8 : 2)];
                        sqlite3_stmt *both[] = { theirs, ours };
                        for (int k = 0; k < 2; k++)
                                (void) (kind == 0   ? sqlite3_bind_null(both[k], i)
                                        : kind == 1 ? sqlite3_bind_int(both[k], i, size)
                                        : kind < 5  ? sqlite3_bind_blob(both[k], i, value, size, SQLITE_TRANSIENT)
                                                    : sqlite3_bind_text(both[k], i, value, size, SQLITE_TRANSIENT));
                }
                assert_int_equal(sqlite3_step(theirs), SQLITE_ROW);
                assert_int_equal(sqlite3_step(ours), SQLITE_ROW);
                for (int i = 0; i < 3; i++) {
                        assert_int_equal(sqlite3_column_type(ours, i), sqlite3_column_type(theirs, i));
                        int size = sqlite3_column_bytes(theirs, i);
                        assert_int_equal(sqlite3_column_bytes(ours, i), size);
                        if (size > 0)
                                assert_memory_equal(sqlite3_column_blob(ours, i), sqlite3_column_blob(theirs, i),
                                                    (size_t) size);
                }
                (void) sqlite3_reset(theirs);
                (void) sqlite3_reset(ours);
        }
        (void) sqlite3_finalize(theirs);
        (void) sqlite3_finalize(ours);
        writer_functions_done(&functions);
        (void) sqlite3_close(db);
        (void) sqlite3_close(own);
}

/* Also behind a start that went on with it, before any entry: readers know their index by the writer's. */
static void test_a_large_wal_is_given_back(void **state) {
        bench *b = *state;
        int status;
        bench_close(b);
        const pid_t pid = fork();
        if (pid == 0) { /* as if it was killed */
                bench_open(b);
                entry(b, "CREATE TABLE t(x)", "INSERT INTO t VALUES(zeroblob(10000000))");
                _exit(run_queued(b, 0) == RQ_OK ? 0 : 1);
        }
        assert_int_equal(waitpid(pid, &status, 0), pid);
        assert_int_equal(status, 0);
        bench_open(b);
        const store_state at = *applier_state(b->applier);
        assert_int_equal(at.index, 1);
        assert_int_equal(files_checkpoint(b->files, &at, true), RQ_OK);
        assert_true(files_wal_is_large(b->files) && files_wal_may_begin_anew(b->files));
        applier_rest(b->applier);
        assert_false(files_wal_is_large(b->files));
        assert_int_equal(applier_hi(b->applier), at.index);
}

int main(void) {
        (void) setenv("TZ", "UTC", 1);
        rq_log_open("test_applier", RQ_LOG_PLAIN, LOG_ERR);
        files_prepare_process();
        const struct CMUnitTest tests[] = {
                cmocka_unit_test_setup_teardown(test_changes_and_ids, setup, teardown),
                cmocka_unit_test_setup_teardown(test_a_session_begins_with_its_notes, setup, teardown),
                cmocka_unit_test_setup_teardown(test_changes_of_a_session_behind_a_trigger, setup, teardown),
                cmocka_unit_test_setup_teardown(test_rows_of_returning_and_of_requests, setup, teardown),
                cmocka_unit_test_setup_teardown(test_columns_are_qualified_if_asked, setup, teardown),
                cmocka_unit_test_setup_teardown(test_texts_with_several_statements, setup, teardown),
                cmocka_unit_test_setup_teardown(test_a_transaction_is_all_or_nothing, setup, teardown),
                cmocka_unit_test_setup_teardown(test_a_rollback_spares_its_neighbours, setup, teardown),
                cmocka_unit_test_setup_teardown(test_a_rollback_undoes_the_schema, setup, teardown),
                cmocka_unit_test_setup_teardown(test_a_large_schema_leaves_room_to_prepare, setup, teardown),
                cmocka_unit_test_setup_teardown(test_autoincrement_at_its_end_is_an_outcome, setup, teardown),
                cmocka_unit_test_setup_teardown(test_the_largest_rowid_needs_autoincrement_in_an_old_cluster, setup,
                                                teardown),
                cmocka_unit_test_setup_teardown(test_ids_behind_the_largest_rowid, setup, teardown),
                cmocka_unit_test_setup_teardown(test_the_step_budget_is_an_outcome, setup, teardown),
                cmocka_unit_test_setup_teardown(test_the_size_limit_bounds_a_write_from_its_level_on, setup, teardown),
                cmocka_unit_test_setup_teardown(test_behind_the_budget_full_text_tables_work, setup, teardown),
                cmocka_unit_test_setup_teardown(test_full_text_steps_ignore_the_connections_history, setup, teardown),
                cmocka_unit_test_setup_teardown(test_the_budget_counts_large_values, setup, teardown),
                cmocka_unit_test_setup_teardown(test_long_patterns, setup, teardown),
                cmocka_unit_test_setup_teardown(test_deferred_foreign_keys_belong_to_their_unit, setup_foreign_keys,
                                                teardown),
                cmocka_unit_test_setup_teardown(test_what_fails_half_way_is_undone, setup, teardown),
                cmocka_unit_test_setup_teardown(test_functions_of_the_connection_are_relative_to_the_entry, setup,
                                                teardown),
                cmocka_unit_test_setup_teardown(test_time_and_chance_come_from_the_entry, setup, teardown),
                cmocka_unit_test_setup_teardown(test_random_differs_by_row_statement_and_entry, setup, teardown),
                cmocka_unit_test_setup_teardown(test_what_is_not_the_same_everywhere_is_refused, setup, teardown),
                cmocka_unit_test_setup_teardown(test_what_only_reads_sees_page_numbers, setup, teardown),
                cmocka_unit_test_setup_teardown(test_a_write_sees_no_page_numbers, setup, teardown),
                cmocka_unit_test_setup_teardown(test_allowed_things_work, setup, teardown),
                cmocka_unit_test_setup_teardown(test_a_disallowed_pragma_refuses_the_whole_request, setup, teardown),
                cmocka_unit_test(test_a_skipped_write_is_not_done),
                cmocka_unit_test_setup_teardown(test_too_few_parameters_are_an_error, setup, teardown),
                cmocka_unit_test_setup_teardown(test_many_rows_spill, setup, teardown),
                cmocka_unit_test_setup_teardown(test_records_must_fit, setup, teardown),
                cmocka_unit_test_setup_teardown(test_a_nul_ends_the_text, setup, teardown),
                cmocka_unit_test_setup_teardown(test_the_budget_spares_the_end_of_a_unit, setup, teardown),
                cmocka_unit_test_setup_teardown(test_what_statements_can_break_is_an_outcome, setup, teardown),
                cmocka_unit_test_setup_teardown(test_a_schema_that_cannot_be_read_back_is_an_outcome, setup, teardown),
                cmocka_unit_test_setup_teardown(test_preparing_is_bounded, setup, teardown),
                cmocka_unit_test_setup_teardown(test_temporary_virtual_tables_last_for_a_request, setup, teardown),
                cmocka_unit_test_setup_teardown(test_a_rolled_back_analyze_leaves_no_trace, setup, teardown),
                cmocka_unit_test_setup_teardown(test_instr_and_replace_are_sqlites, setup, teardown),
                cmocka_unit_test_setup_teardown(test_a_large_wal_is_given_back, setup, teardown),
                cmocka_unit_test(test_an_abandoned_entry_leaves_no_trace),
                cmocka_unit_test_setup_teardown(test_a_partly_committed_entry_is_not_abandoned, setup, teardown),
                cmocka_unit_test(test_allow_lists_are_sorted_and_known),
        };
        return cmocka_run_group_tests_name("applier", tests, NULL, NULL);
}
