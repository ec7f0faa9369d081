/* Hazard 1: an outcome may not depend on where batches begin and end, nor on
 * restarts between entries. Random logs from a seed, applied with batches of 1,
 * of 7, of all, and with restarts: content, answers and running hash must be
 * the same. RQ_TEST_SEED and RQ_TEST_WORLDS choose others. */
#include "entries.h"

#include <inttypes.h>

#include "base/cleanup.h"

#include "base/rng.h"
#include "log/log.h"
#include "seed.h"

enum { ENTRIES = 60, STATEMENTS_MAX = 5, SERIES_MAX = 8 };

static const char *const schema[] = {
        "CREATE TABLE t(id INTEGER PRIMARY KEY, k UNIQUE, v DEFAULT (random()), at DEFAULT CURRENT_TIMESTAMP)",
        "CREATE TABLE a(id INTEGER PRIMARY KEY AUTOINCREMENT, k UNIQUE ON CONFLICT ROLLBACK, v)",
        "CREATE TABLE p(id INTEGER PRIMARY KEY)",
        "CREATE TABLE c(id INTEGER PRIMARY KEY, p REFERENCES p(id) DEFERRABLE INITIALLY DEFERRED)",
        "CREATE VIRTUAL TABLE f USING fts5(body)",
        "CREATE TABLE log(n, ch, li)",
        "CREATE TRIGGER g AFTER INSERT ON t BEGIN INSERT INTO log VALUES(new.id, changes(), last_insert_rowid()); END",
        "CREATE TRIGGER h BEFORE DELETE ON t WHEN old.k % 7 = 3 BEGIN SELECT RAISE(ROLLBACK, 'seven'); END",
};

/* %d: a small random number. */
static const char *const shapes[] = {
        "INSERT INTO t(k) VALUES(%d)",
        "INSERT OR ROLLBACK INTO t(k) VALUES(%d)",
        "INSERT OR FAIL INTO t(k) SELECT value FROM json_each('[%d, 1, 2, 3]')",
        "INSERT OR REPLACE INTO t(k) VALUES(%d) RETURNING id, v",
        "INSERT INTO t(k, v) VALUES(%d, 'u') ON CONFLICT DO UPDATE SET v = v || 'x'",
        "INSERT INTO a(k, v) VALUES(%d, randomblob(5))",
        "UPDATE t SET v = random(), k = k + 1 WHERE id %% 3 = %d %% 3",
        "UPDATE OR ROLLBACK t SET k = %d",
        "DELETE FROM t WHERE k = %d",
        "DELETE FROM t WHERE id > %d",
        "INSERT INTO c(p) VALUES(%d)",
        "INSERT OR IGNORE INTO p VALUES(%d)",
        "DELETE FROM p WHERE id = %d",
        "INSERT INTO f VALUES('word%d common text')",
        "UPDATE f SET body = body || ' more' WHERE rowid = %d",
        "DELETE FROM f WHERE f MATCH 'word%d'",
        "INSERT INTO log SELECT count(*), changes(), total_changes() + %d FROM t",
        "INSERT INTO log WITH RECURSIVE r(n) AS (SELECT 1 UNION ALL SELECT n + 1 FROM r WHERE n < %d * 4000) SELECT n, "
        "0, 0 FROM r WHERE n %% 50000 = 0",
        "CREATE TABLE IF NOT EXISTS x%d(v)",
        "DROP TABLE IF EXISTS x%d",
        "INSERT INTO x%d VALUES(datetime('now'))",
        "CREATE INDEX IF NOT EXISTS i%d ON t(v, at)",
        "ANALYZE",
        "SELECT nope%d FROM t",
        "SELECT id, k, v FROM t ORDER BY id LIMIT %d",
        "INSERT INTO t(id, k) VALUES(9223372036854775807, %d)",
        "INSERT INTO t(k) SELECT k + 1000 FROM t ORDER BY random() LIMIT %d; INSERT INTO p VALUES(%d)",
        "BEGIN",
        "BEGIN",
        "COMMIT",
        "COMMIT",
        "ROLLBACK",
        "SAVEPOINT a",
        "SAVEPOINT a; INSERT INTO t(k) VALUES(%d)",
        "ROLLBACK TO a",
        "RELEASE a",
        "ANALYZE; INSERT INTO nope VALUES(%d)",
        "UPDATE f_data SET block = x'00' WHERE rowid = %d",
        "INSERT INTO log SELECT rowid, %d, 0 FROM t WHERE k > 3 AND v > 0 LIMIT 4",
        "ALTER TABLE log ADD COLUMN c%d",
        "PRAGMA foreign_keys=OFF",
        "PRAGMA recursive_triggers=ON",
        "PRAGMA ignore_check_constraints=ON",
};

/* More rows than the budget has steps; the trigger changes others. */
#define ENDLESS                                                                                                     \
        "INSERT INTO t(k) WITH RECURSIVE r(n) AS (SELECT 5000 UNION ALL SELECT n + 1 FROM r WHERE n < 99999) SELECT " \
        "n FROM r"
#define TOLD "INSERT INTO log(n, ch, li) VALUES(total_changes(), changes(), last_insert_rowid())"

/* What is left behind a statement that uses the budget up. It takes a series of statements to see that. */
static const char *const series[][SERIES_MAX] = {
        { "UPDATE p SET id = id + 100", ENDLESS, TOLD },
        { "INSERT INTO p SELECT max(id) + 1 FROM p", "BEGIN", "INSERT INTO a(v) VALUES(1)", ENDLESS,
          "INSERT INTO a(v) VALUES(2)", ENDLESS, "COMMIT", TOLD },
        { "INSERT OR ROLLBACK INTO a(k) VALUES(1), (1)", ENDLESS, TOLD, "INSERT INTO a(v) SELECT sum(n) FROM log",
          ENDLESS, TOLD },
        { "WITH RECURSIVE r(n) AS (SELECT 1 UNION ALL SELECT n + 1 FROM r) SELECT n FROM r WHERE n % 1000 = 0", TOLD,
          "INSERT OR ROLLBACK INTO a(k) VALUES(1), (1)", TOLD },
};

/* Settings that a session has, and numbers, some of which are lost. */
static const char *const sessions[] = { NULL, "-1-2-0-0-0-0-0-0", "-1-2-29-3-9-0-0-0", "-1-2-29-3-9-0-0-7",
                                        "-1-2-5-1-2-2-0-0", "-1-2-5-0-2-2-2-0", "-1-2-5-0-2-3a-3a-5" };

static void make_log(bench *b, uint64_t seed) {
        rq_rng rng = rq_rng_seeded(seed);
        char texts[STATEMENTS_MAX][256];
        b->step_budget = 150000;
        for (size_t i = 0; i < sizeof schema / sizeof schema[0]; i++)
                entry(b, schema[i]);
        for (int i = 0; i < ENTRIES; i++) {
                request q = { .transaction = rq_rng_below(&rng, 3) == 0, .request_mode = rq_rng_below(&rng, 2) == 0 };
                uint64_t count = 1 + rq_rng_below(&rng, STATEMENTS_MAX);
                for (uint64_t k = 0; k < count; k++) {
                        int number = (int) rq_rng_below(&rng, 25);
#pragma GCC diagnostic push
#pragma GCC diagnostic ignored "-Wformat-nonliteral"
                        (void) snprintf(texts[k], sizeof texts[k],
                                        shapes[rq_rng_below(&rng, sizeof shapes / sizeof shapes[0])], number, number);
#pragma GCC diagnostic pop
                        q.sql[k] = texts[k];
                }
                /* Now and then several clients' requests in one entry. */
                for (uint32_t left = rq_rng_below(&rng, 4) == 0 ? (uint32_t) count : 0, g = 0; left > 0; g++) {
                        uint32_t some = g == 3 ? left : 1 + (uint32_t) rq_rng_below(&rng, left);
                        q.groups[g].statements = some;
                        q.groups[g].transaction = rq_rng_below(&rng, 2) == 0;
                        left -= some;
                }
                const size_t session = rq_rng_below(&rng, sizeof sessions / sizeof sessions[0]);
                q.session = q.groups[0].statements == 0 ? sessions[session] : NULL;
                if (rq_rng_below(&rng, 5) == 0) /* so that more entries are marked than the first */
                        b->clock_us += 3 * 1000 * 1000;
                entry_of(b, &q);
                if (rq_rng_below(&rng, 8) == 0) {
                        request several = { .request_mode = rq_rng_below(&rng, 2) == 0, .session = sessions[session] };
                        memcpy(several.sql, series[rq_rng_below(&rng, sizeof series / sizeof series[0])],
                               sizeof series[0]);
                        entry_of(b, &several);
                }
        }
}

typedef struct end { char *content, *answers; uint64_t hash; outcome_marks marks; } end;

/* restarts: close (cleanly) and open again between batches, now and then. */
static end apply_log(uint64_t seed, size_t batch, bool restarts, bool foreign_keys) {
        bench *b = bench_new();
        b->foreign_keys = foreign_keys;
        bench_open(b);
        make_log(b, seed);

        rq_rng rng = rq_rng_seeded(seed ^ 0xabcdef);
        rq_buf text = {0};
        outcome_marks marks = {0};
        rq_buf all = RQ_TAKE(b->records, (rq_buf) {0});
        for (size_t at = 0; at < all.size;) {
                /* `batch` entries, or all of them */
                size_t to = at;
                for (size_t n = 0; to < all.size && (batch == 0 || n < batch); n++) {
                        record_header header;
                        assert_int_equal(record_header_decode(all.data + to, &header), RQ_OK);
                        to += RECORD_HEADER_BYTES + header.body_bytes;
                }
                assert_int_equal(rq_buf_append(&b->records, all.data + at, to - at), RQ_OK);
                assert_int_equal(run_queued(b, 0), RQ_OK);
                for (size_t i = 0; i < b->out.marks.count; i++)
                        outcome_marks_add(&marks, b->out.marks.v[i]);
                char *got = answers(b);
                assert_int_equal(rq_buf_append_text(&text, got), RQ_OK);
                free(got);
                at = to;
                if (restarts && rq_rng_below(&rng, 4) == 0) {
                        bench_close(b);
                        bench_open(b);
                }
        }
        assert_int_equal(rq_buf_append(&text, "", 1), RQ_OK);
        end e = { content(b), (char *) text.data, applier_state(b->applier)->outcome_hash, marks };
        rq_buf_done(&all);
        bench_free(b);
        return e;
}

static void first_difference(const char *what, const char *got, const char *expected) {
        size_t i = 0, line = 0;
        for (; got[i] == expected[i] && got[i] != '\0'; i++)
                if (got[i] == '\n')
                        line = i + 1;
        if (got[i] != expected[i])
                print_error("%s: %.400s\n expected: %.400s\n", what, got + line, expected + line);
}

static void test_outcomes_do_not_depend_on_batches_or_restarts(void **state) {
        (void) state;
        const char *wanted = getenv("RQ_TEST_WORLDS");
        uint64_t first = test_seed();
        uint64_t worlds = wanted != NULL ? strtoull(wanted, NULL, 10) : SHORT_OR(1, test_rounds(8, 100));
        static const struct { size_t batch; bool restarts; const char *name; } ways[] = {
                { 0, false, "all at once" }, { 1, false, "one by one" }, { 7, false, "seven at a time" },
                { 1, true, "one by one with restarts" }, { 7, true, "seven with restarts" },
        };
        for (uint64_t seed = first; seed < first + worlds; seed++) {
                end expected = {0};
                for (size_t i = 0; i < sizeof ways / sizeof ways[0]; i += SHORT_OR(3, 1)) {
                        end got = apply_log(seed, ways[i].batch, ways[i].restarts, seed % 2 == 0);
                        if (i == 0) {
                                expected = got;
                                assert_true(got.marks.count > 3);
                                continue;
                        }
                        if (strcmp(got.content, expected.content) != 0 || strcmp(got.answers, expected.answers) != 0 ||
                            got.hash != expected.hash || got.marks.count != expected.marks.count ||
                            memcmp(got.marks.v, expected.marks.v, got.marks.count * sizeof got.marks.v[0]) != 0) {
                                first_difference("content", got.content, expected.content);
                                first_difference("answers", got.answers, expected.answers);
                                fail_msg("seed %" PRIu64 ": %s differs from all at once", seed, ways[i].name);
                        }
                        free(got.content);
                        free(got.answers);
                }
                free(expected.content);
                free(expected.answers);
        }
}

/* Takes at least 0.25 s, since the test replaces unicode(). */
#define LONG_QUERY "WITH RECURSIVE r(n) AS (SELECT 1 UNION ALL SELECT n + 1 FROM r WHERE n < 500) " \
                   "SELECT sum(unicode(n)), max(random()) FROM r"

static void slow_function(sqlite3_context *context, int count, sqlite3_value **values) {
        (void) count;
        (void) usleep(500);
        sqlite3_result_value(context, values[0]);
}

static int add_slow_function(sqlite3 *db, char **error, const void *api) {
        (void) error;
        (void) api;
        return sqlite3_create_function(db, "unicode", 1, SQLITE_UTF8, NULL, slow_function, NULL, NULL);
}

static end apply_beside_long_entry(const char *statement, size_t batch, size_t *ret_first_applied) {
        bench *b = bench_new();
        size_t bytes;
        bench_open(b);
        entry(b, "CREATE TABLE t(a, b)", "CREATE VIRTUAL TABLE f USING fts5(body)");
        assert_int_equal(run_queued(b, 0), RQ_OK);
        entry(b, "INSERT INTO f VALUES('earlier')");
        const size_t first_bytes = b->records.size;
        request(b, "INSERT INTO f VALUES('before')", statement, "INSERT INTO t SELECT count(*), changes() FROM f");
        const rq_bytes given = rq_bytes_of(b->records.data, batch == 1 ? first_bytes : b->records.size);
        assert_int_equal(applier_run(b->applier, given, NULL, NULL, &b->out, ret_first_applied, &bytes), RQ_OK);
        memmove(b->records.data, b->records.data + bytes, b->records.size - bytes);
        b->records.size -= bytes;
        assert_int_equal(run_queued(b, 0), RQ_OK);
        const end e = { .content = content(b), .answers = answers(b), .hash = applier_state(b->applier)->outcome_hash };
        bench_free(b);
        return e;
}

static void test_a_long_entry_lets_earlier_ones_commit_first(void **state) {
        static const char *const statements[] = { "INSERT INTO t " LONG_QUERY, LONG_QUERY };
        (void) state;
        assert_int_equal(sqlite3_auto_extension((void (*)(void)) add_slow_function), SQLITE_OK);
        for (size_t i = 0; i < sizeof statements / sizeof statements[0]; i++) {
                size_t applied;
                end expected = apply_beside_long_entry(statements[i], 1, &applied);
                end got = apply_beside_long_entry(statements[i], 0, &applied);
                assert_int_equal(applied, 1);
                assert_string_equal(got.content, expected.content);
                assert_string_equal(got.answers, expected.answers);
                assert_int_equal(got.hash, expected.hash);
                free(got.content);
                free(got.answers);
                free(expected.content);
                free(expected.answers);
        }
        (void) sqlite3_cancel_auto_extension((void (*)(void)) add_slow_function);
}

int main(void) {
        (void) setenv("TZ", "UTC", 1);
        rq_log_open("test_batch_borders", RQ_LOG_PLAIN, LOG_ERR);
        files_prepare_process();
        const struct CMUnitTest tests[] = {
                cmocka_unit_test(test_outcomes_do_not_depend_on_batches_or_restarts),
                cmocka_unit_test(test_a_long_entry_lets_earlier_ones_commit_first),
        };
        return cmocka_run_group_tests_name("batch borders", tests, NULL, NULL);
}
