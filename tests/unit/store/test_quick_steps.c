/* Steps that are tried on the loop's thread: a client cannot tell whether a try succeeded or was abandoned. */
#include "entries.h"

#include <errno.h>

#include "base/rng.h"
#include "counted_clock.h"
#include "disk/damage.h"
#include "disk/files_io.h"
#include "rights.h"
#include "transactions/transactions.h"

#define BEGIN RQ__INTERACTIVE__STEP__BEGIN
#define RUN RQ__INTERACTIVE__STEP__RUN
#define COMMIT RQ__INTERACTIVE__STEP__COMMIT
#define ROLLBACK RQ__INTERACTIVE__STEP__ROLLBACK
#define COUNT_TO(limit) "WITH RECURSIVE n(i) AS (SELECT 1 UNION ALL SELECT i + 1 FROM n LIMIT " limit ") "
#define SCHEMA                                                                                                         \
        "CREATE TABLE t(id INTEGER PRIMARY KEY, v INTEGER CHECK(v < 1000000), pad); CREATE INDEX by_v ON t(v);"        \
        "CREATE TABLE log(id INTEGER PRIMARY KEY AUTOINCREMENT, v);"                                                   \
        "CREATE TRIGGER logs AFTER DELETE ON t BEGIN INSERT INTO log(v) VALUES(old.v); END;"                           \
        COUNT_TO("200") "INSERT INTO t SELECT i, i, zeroblob(900) FROM n"
#define RAISE "UPDATE t SET v = v + 1 WHERE id = ?1"
#define READ "SELECT v FROM t WHERE id = ?1"

enum { ROWS = 200, ANSWER_BYTES = 400 };

typedef struct world {
        bench *b;
        transactions *all;
        files_io io;
        int cached_reads;   /* before one would wait for the disk; negative: none would */
        bool disk_fails;
        int tried, waits;   /* successful tries; reads that would have waited */
        rq_uuid id;
        rq_bytes rights;
        rq_buf result;      /* ends in a NUL, which is not counted */
} world;

static ssize_t read_cached(void *context, int fd, void *data, size_t size, off_t offset) {
        world *w = context;
        if (w->cached_reads-- != 0)
                return files_io_kernel.pread(NULL, fd, data, size, offset);
        w->waits++;
        errno = EAGAIN;
        return -1;
}

static ssize_t read_or_fail(void *context, int fd, void *data, size_t size, off_t offset) {
        errno = EIO;
        return ((const world *) context)->disk_fails ? -1 : files_io_kernel.pread(NULL, fd, data, size, offset);
}

static void write_directly(world *w, const char *sql) {
        entry(w->b, sql);
        assert_int_equal(run_queued(w->b, 0), RQ_OK);
        free(answers(w->b));
}

static void open_transactions(world *w) {
        const transaction_limits limits = {
                .idle_us = 3600000000u, .open_us = 3600000000u, .wal_bytes_max = UINT64_MAX / 2
        };
        (void) transactions_free(w->all);
        assert_int_equal(transactions_new(w->b->files, w->b->applier, &limits, &w->all), RQ_OK);
}

static int setup(void **state) {
        world *w = *state = calloc(1, sizeof *w);
        *w = (world) { .b = bench_new(), .io = files_io_kernel, .cached_reads = -1 };
        w->io.context = w;
        w->io.pread_cached = read_cached;
        w->io.pread = read_or_fail;
        w->b->io = &w->io;
        bench_open(w->b);
        write_directly(w, SCHEMA);
        open_transactions(w);
        counted_clock_begin();
        clock_is_counted = true; /* also with RQ_TEST_TIMED: nothing here is about elapsed time */
        return 0;
}

static int teardown(void **state) {
        world *w = *state;
        counted_clock_end();
        (void) transactions_free(w->all);
        bench_free(w->b);
        rq_buf_done(&w->result);
        free(w);
        return 0;
}

/* STEP_REFUSED: only_try was set, and the step needs a thread. */
static step_outcome send_step(world *w, Rq__Interactive__Step kind, const char *sql, int64_t value, bool only_try) {
        static const atomic_bool never = false;
        Rq__Request query = RQ__REQUEST__INIT;
        Rq__Interactive interactive = RQ__INTERACTIVE__INIT;
        Rq__Principal principal = RQ__PRINCIPAL__INIT;
        Rq__Statement statement = RQ__STATEMENT__INIT, *statements[] = { &statement };
        Rq__Parameter parameter = RQ__PARAMETER__INIT, *parameters[] = { &parameter };
        Rq__Value number = RQ__VALUE__INIT;
        step_outcome outcome;
        step_result result;
        if (kind == BEGIN)
                w->id = rq_uuid_random();
        number.kind_case = RQ__VALUE__KIND_INTEGER;
        number.integer = value;
        parameter.value = &number;
        statement.sql = (ProtobufCBinaryData) { strlen(sql), (uint8_t *) (uintptr_t) sql };
        statement.parameters = parameters;
        statement.n_parameters = strchr(sql, '?') != NULL;
        interactive.id = (ProtobufCBinaryData) { RQ_UUID_BYTES, w->id.bytes };
        interactive.step = kind;
        principal.rights = (ProtobufCBinaryData) { w->rights.size, (uint8_t *) (uintptr_t) w->rights.data };
        query.principal = &principal;
        query.interactive = &interactive;
        query.statements = statements;
        query.n_statements = sql[0] != '\0';
        (void) damage_was_met(true); /* as each job does */
        if (transactions_try(w->all, &query, &outcome, &result))
                w->tried += kind == RUN;
        else if (only_try)
                return STEP_REFUSED;
        else
                outcome = transactions_step(w->all, &query, &never, NULL, NULL, &result);
        w->result.size = 0;
        assert_int_equal(rq_buf_append_bytes(&w->result, result.answer), RQ_OK);
        assert_int_equal(rq_buf_printf(&w->result, "%s", ""), RQ_OK);
        transactions_give_back(w->all, &result);
        return outcome;
}

static void begin(world *w) { assert_int_equal(send_step(w, BEGIN, "", 0, false), STEP_DONE); }
static void roll_back(world *w) { assert_int_equal(send_step(w, ROLLBACK, "", 0, false), STEP_ENDED); }
static bool try(world *w, const char *sql, int64_t value) { return send_step(w, RUN, sql, value, true) == STEP_DONE; }

static const char *run(world *w, const char *sql, int64_t value) {
        assert_int_equal(send_step(w, RUN, sql, value, false), STEP_DONE);
        return (const char *) w->result.data;
}

static void commit(world *w) {
        static const uint8_t origin[2 + 2 + RQ_UUID_BYTES] = { 0x0a, 2 + RQ_UUID_BYTES, 0x0a, RQ_UUID_BYTES, 9 };
        assert_int_equal(send_step(w, COMMIT, "", 0, false), STEP_ENDED);
        if (w->result.size == 0)
                return;
        assert_int_equal(rq_buf_append(&w->result, origin, sizeof origin), RQ_OK);
        queue_kind(w->b, RECORD_SQL, RECORD_CRITICAL, rq_buf_bytes(&w->result));
        assert_int_equal(run_queued(w->b, 0), RQ_OK);
        assert_int_equal(w->b->out.results[0].status.request_error, ERROR_NONE);
        free(answers(w->b));
}

#define assert_says(answer, part) assert_non_null(strstr(answer, part))

/* Leaves row 1 raised twice, and row 150 as it was. */
static void abandon_a_write(world *w) {
        (void) run(w, RAISE, 1);
        assert_true(try(w, RAISE, 1));
        w->cached_reads = 0;
        assert_false(try(w, RAISE, 150));
        assert_int_equal(w->waits, 1);
}

static void test_clock_and_random_numbers_are_restored(void **state) {
        world *w = *state;
        begin(w);
        (void) run(w, "INSERT INTO log(v) VALUES(random() || julianday())", 0);
        char *before = strdup(run(w, "SELECT v FROM log", 0));
        abandon_a_write(w);
        assert_string_equal(run(w, "SELECT v FROM log", 0), before);
        commit(w);
        free(before);
}

static void test_long_functions_are_left_to_a_thread(void **state) {
        static const char trims[] = "SELECT length(trim(printf('%.*c', ?1, 'a'), printf('%.*c', ?1, 'b') || 'a'))",
                          matches[] = "SELECT ?1 REGEXP '1'";
        world *w = *state;
        begin(w);
        (void) run(w, RAISE, 1);
        (void) run(w, matches, 1);
        assert_false(try(w, matches, 1));
        (void) run(w, trims, 1);
        assert_true(try(w, trims, 1));
        assert_false(try(w, trims, 9000));
        assert_says(run(w, READ, 1), "[[2]]");
        commit(w);
}

/* The step was refused or cancelled before a thread ran it. */
static void test_a_commit_may_follow_an_abandoned_try(void **state) {
        world *w = *state;
        begin(w);
        abandon_a_write(w);
        commit(w);
        begin(w);
        assert_says(run(w, READ, 1), "[[3]]");
        assert_says(run(w, READ, 150), "[[150]]");
}

static void test_a_failed_replay_ends_the_transaction(void **state) {
        world *w = *state;
        begin(w);
        abandon_a_write(w);
        w->disk_fails = true;
        assert_int_equal(send_step(w, COMMIT, "", 0, false), STEP_BROKEN);
        w->disk_fails = false;
        assert_int_equal(send_step(w, COMMIT, "", 0, false), STEP_MISSING);
        begin(w);
        assert_says(run(w, READ, 1), "[[1]]");
}

static void test_a_replay_does_not_lend_its_rights(void **state) {
        world *w = *state;
        rq_buf all = {0}, none = {0};
        rights_source source = { .user = rq_bytes_text("guest") };
        assert_int_equal(rights_encode(&source, &none), RQ_OK);
        source.database = PRIVILEGE_SELECT | PRIVILEGE_UPDATE;
        assert_int_equal(rights_encode(&source, &all), RQ_OK);
        w->rights = rq_buf_bytes(&all);
        begin(w);
        abandon_a_write(w);
        w->rights = rq_buf_bytes(&none);
        assert_says(run(w, READ, 1), "not authorized");
        w->rights = rq_buf_bytes(&all);
        assert_says(run(w, READ, 1), "[[3]]");
        roll_back(w);
        rq_buf_done(&all);
        rq_buf_done(&none);
}

static void test_time_memory_pages_and_results_are_bounded(void **state) {
        static const struct { const char *sql; int64_t too_much; } cases[] = {
                { "UPDATE t SET v = (" COUNT_TO("?1") "SELECT count(*) FROM n) WHERE id = 9", INT64_MAX },
                { "WITH RECURSIVE n(s) AS (SELECT 'a' UNION ALL SELECT s || s FROM n LIMIT ?1) SELECT count(s) FROM n",
                  23 },
                { "SELECT count(pad) FROM t WHERE id <= ?1", ROWS },
                { "UPDATE t SET v = v + 1 WHERE id > 4 AND id <= ?1", 90 }, /* its journal needs a file */
                { COUNT_TO("?1") "SELECT i FROM n", 7000 },
        };
        world *w = *state;
        for (size_t i = 0; i < sizeof cases / sizeof cases[0]; i++) {
                open_transactions(w);
                begin(w);
                (void) run(w, RAISE, 1);
                (void) run(w, cases[i].sql, 1);
                assert_true(try(w, cases[i].sql, 1));
                assert_false(try(w, cases[i].sql, cases[i].too_much));
                assert_says(run(w, READ, 1), "[[2]]");
                roll_back(w);
                begin(w);
                assert_false(try(w, cases[i].sql, 1)); /* it must earn the trust again */
        }
}

static void test_only_what_can_be_restored_is_tried(void **state) {
        static const char *const earlier[] = {
                "INSERT INTO f VALUES('words')", "CREATE TEMP TABLE new(v)", "CREATE TABLE new(v)", "ANALYZE",
                "SELECT * FROM missing",
        };
        world *w = *state;
        write_directly(w, "CREATE VIRTUAL TABLE f USING fts5(body)");
        for (size_t i = 0; i < sizeof earlier / sizeof earlier[0]; i++) {
                begin(w);
                (void) run(w, READ, 1);
                assert_true(try(w, READ, 1));
                (void) run(w, earlier[i], 0);
                (void) run(w, READ, 1);
                assert_false(try(w, READ, 1));
                roll_back(w);
        }
}

/* --- at random ---------------------------------------------------------------------------- */

/* Every statement has a single integer as its result, or none. */
static void run_on_both(world *w, sqlite3 *plain, const char *sql, int64_t value) {
        char expected[ANSWER_BYTES] = "";
        sqlite3_stmt *stmt;
        assert_int_equal(sqlite3_prepare_v2(plain, sql, -1, &stmt, NULL), SQLITE_OK);
        (void) sqlite3_bind_int64(stmt, 1, value);
        while (sqlite3_step(stmt) == SQLITE_ROW)
                (void) snprintf(expected, sizeof expected, "[[%lld]]", sqlite3_column_int64(stmt, 0));
        const bool failed = sqlite3_finalize(stmt) != SQLITE_OK;
        const char *answer = run(w, sql, value);
        if (strstr(answer, expected) == NULL || (strstr(answer, "\"error\"") != NULL) != failed)
                fail_msg("%s: %s, but SQLite has %s", sql, answer, failed ? sqlite3_errmsg(plain) : expected);
}

static void play_transaction(world *w, sqlite3 *plain, rq_rng *rng) {
        static const char *const texts[] = {
                RAISE, READ, "DELETE FROM t WHERE id = ?1", "REPLACE INTO t VALUES(?1, changes(), 0) RETURNING v",
                "INSERT INTO log(v) VALUES(last_insert_rowid()) RETURNING id + v",
                "UPDATE OR FAIL t SET v = id * 5500 WHERE id BETWEEN ?1 AND ?1 + 9", "SAVEPOINT s", "ROLLBACK TO s",
        };
        static const char others[] = "UPDATE t SET v = v / 2 + 7";
        const uint64_t steps = 8, others_at = rq_rng_below(rng, 4 * steps);
        begin(w);
        assert_int_equal(sqlite3_exec(plain, "BEGIN", NULL, NULL, NULL), SQLITE_OK);
        run_on_both(w, plain, "INSERT INTO log(v) VALUES(0)", 0);
        run_on_both(w, plain, "SAVEPOINT s", 0);
        w->cached_reads = (int) rq_rng_below(rng, 6);
        for (uint64_t i = 0; i < steps; i++) {
                if (i == others_at) { /* the snapshot must outlive this */
                        write_directly(w, others);
                        assert_int_equal(files_checkpoint(w->b->files, applier_state(w->b->applier), true), RQ_OK);
                }
                const char *sql = texts[rq_rng_below(rng, sizeof texts / sizeof texts[0])];
                run_on_both(w, plain, sql, (int64_t) rq_rng_below(rng, ROWS));
        }
        w->cached_reads = -1;
        run_on_both(w, plain, "SELECT sum(id * v) FROM (SELECT id, v FROM t UNION ALL SELECT id, v FROM log)", 0);
        (others_at < steps ? roll_back : commit)(w);
        assert_int_equal(sqlite3_exec(plain, others_at < steps ? "ROLLBACK" : "COMMIT", NULL, NULL, NULL), SQLITE_OK);
        if (others_at < steps)
                assert_int_equal(sqlite3_exec(plain, others, NULL, NULL, NULL), SQLITE_OK);
}

static void test_results_are_those_of_plain_sqlite(void **state) {
        world *w = *state;
        rq_rng rng = rq_rng_seeded(test_seed());
        const int count = (int) test_rounds(500, 10000);
        sqlite3 *plain;
        assert_int_equal(sqlite3_open(":memory:", &plain), SQLITE_OK);
        assert_int_equal(sqlite3_exec(plain, SCHEMA, NULL, NULL, NULL), SQLITE_OK);
        for (int i = 0; i < count; i++) {
                if (i % 5 == 0) /* new connections, whose statements have lost no trust */
                        open_transactions(w);
                play_transaction(w, plain, &rng);
        }
        print_message("%d steps on the loop, %d would have waited\n", w->tried, w->waits);
        assert_true(w->tried > count && w->waits > count / 20);
        (void) sqlite3_close(plain);
}

int main(void) {
#define IN_WORLD(f) cmocka_unit_test_setup_teardown(f, setup, teardown)
        const struct CMUnitTest tests[] = {
                IN_WORLD(test_clock_and_random_numbers_are_restored),
                IN_WORLD(test_a_commit_may_follow_an_abandoned_try),
                IN_WORLD(test_a_failed_replay_ends_the_transaction),
                IN_WORLD(test_a_replay_does_not_lend_its_rights),
                IN_WORLD(test_time_memory_pages_and_results_are_bounded),
                IN_WORLD(test_long_functions_are_left_to_a_thread),
                IN_WORLD(test_only_what_can_be_restored_is_tried),
                IN_WORLD(test_results_are_those_of_plain_sqlite),
        };
        return cmocka_run_group_tests(tests, NULL, NULL);
}
