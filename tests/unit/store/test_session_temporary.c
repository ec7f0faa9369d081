/* Sessions with temporary tables. The store that a client asks has them. Other stores, with other restarts and other
 * borders of batches, come to the same database by the log alone. RQ_TEST_SEED (printed) chooses the statements. */
#include "entries.h"

#include <inttypes.h>

#include "disk/files_io.h"
#include "execute/temporaries.h"
#include "base/clock.h"
#include "base/rng.h"
#include "session_notes.h"
#include "transactions/session_tables.h"
#include "transactions/spares.h"
#include "transactions/transactions.h"
#include "seed.h"

typedef struct client {
        bench *b;
        transactions *all;
        char notes[SESSION_NOTES_BYTES];
        rq_buf answer;
        rq_buf log;        /* all records so far */
        size_t in_log;     /* entries of the session among them, */
        size_t with_image; /* and those that had its temporary tables */
} client;

static client *client_new(void) {
        const transaction_limits limits = {
                .idle_us = 3600000000u, .open_us = 3600000000u, .wal_bytes_max = UINT64_MAX / 2
        };
        client *c = calloc(1, sizeof *c);
        assert_non_null(c);
        c->b = bench_new();
        c->b->temporaries = temporaries_new();
        bench_open(c->b);
        assert_int_equal(transactions_new(c->b->files, c->b->applier, &limits, &c->all), RQ_OK);
        return c;
}

static void client_free(client *c) {
        temporaries *t = c->b->temporaries;
        (void) transactions_free(c->all);
        rq_buf_done(&c->answer);
        rq_buf_done(&c->log);
        bench_free(c->b);
        (void) temporaries_free(t);
        free(c);
}

/* Applies what is queued, and notes it for other stores. */
static void apply(client *c) {
        assert_int_equal(rq_buf_append_bytes(&c->log, rq_buf_bytes(&c->b->records)), RQ_OK);
        assert_int_equal(run_queued(c->b, 0), RQ_OK);
}

static void set_answer(client *c, rq_bytes text) {
        static const char before[] = "\"session\":\"";
        c->answer.size = 0;
        assert_int_equal(rq_buf_append_bytes(&c->answer, text), RQ_OK);
        assert_int_equal(rq_buf_append(&c->answer, "", 1), RQ_OK);
        char *notes = strstr((char *) c->answer.data, before);
        if (notes == NULL)
                return;
        notes += sizeof before - 1;
        (void) snprintf(c->notes, sizeof c->notes, "%.*s", (int) strcspn(notes, "\""), notes);
}

/* As the gateway proposes it. */
static void propose(client *c, Rq__Request *query, rq_bytes temporary) {
        uint8_t incarnation[RQ_UUID_BYTES] = { 9 };
        Rq__Origin origin = RQ__ORIGIN__INIT;
        Rq__SqlEntry entry = RQ__SQL_ENTRY__INIT;
        rq_buf body = {0};
        origin.incarnation = (ProtobufCBinaryData) { sizeof incarnation, incarnation };
        origin.request_id = c->b->next_index;
        entry.origin = &origin;
        entry.session = query->session;
        entry.mode = RQ__SQL_MODE__SQL_REQUEST;
        entry.statements = query->statements;
        entry.n_statements = query->n_statements;
        assert_int_equal(rq_buf_reserve(&body, rq__sql_entry__get_packed_size(&entry) + 1), RQ_OK);
        body.size = rq__sql_entry__pack(&entry, body.data);
        assert_int_equal(rq_buf_append_bytes(&body, temporary), RQ_OK);
        queue_kind(c->b, RECORD_SQL, RECORD_CRITICAL, rq_buf_bytes(&body));
        rq_buf_done(&body);
        apply(c);
        char *answer = answers(c->b);
        set_answer(c, rq_bytes_text(answer));
        free(answer);
        c->in_log++;
        c->with_image += temporary.size > 0;
}

static step_outcome run(client *c, const char *sql) {
        static const atomic_bool never = false;
        Rq__Request query = RQ__REQUEST__INIT;
        Rq__Interactive interactive = RQ__INTERACTIVE__INIT;
        Rq__Session session = RQ__SESSION__INIT;
        Rq__Statement statement = RQ__STATEMENT__INIT, *statements[] = { &statement };
        step_result result;
        if (c->notes[0] == '\0')
                session_notes_write(&(session_notes) {0}, c->notes);
        session.notes = (ProtobufCBinaryData) { strlen(c->notes), (uint8_t *) c->notes };
        interactive.step = RQ__INTERACTIVE__STEP__ONCE;
        statement.sql = (ProtobufCBinaryData) { strlen(sql), (uint8_t *) (uintptr_t) sql };
        query.interactive = &interactive;
        query.session = &session;
        query.statements = statements;
        query.n_statements = 1;
        const step_outcome outcome = transactions_step(c->all, &query, &never, NULL, NULL, &result);
        if (outcome == STEP_ENDED)
                propose(c, &query, result.answer);
        else
                set_answer(c, outcome == STEP_DONE ? result.answer : rq_bytes_text(result.problem));
        transactions_give_back(c->all, &result);
        return outcome;
}

#define assert_run(c, sql, wanted)                                                            \
        do {                                                                                  \
                (void) run(c, sql);                                                           \
                if (strstr((const char *) (c)->answer.data, wanted) == NULL)                  \
                        fail_msg("%s: %s, and not %s", sql, (const char *) (c)->answer.data, wanted); \
        } while (0)

/* Another store gets the log, in pieces of any size, and is opened anew between some of them. */
static void assert_same_elsewhere(client *c, rq_rng *rng) {
        bench *other = bench_new();
        bench_open(other);
        for (size_t at = 0; at < c->log.size;) {
                const size_t records = 1 + rq_rng_below(rng, 9);
                for (size_t i = 0; i < records && at < c->log.size; i++) {
                        record_header header;
                        assert_int_equal(record_header_decode(c->log.data + at, &header), RQ_OK);
                        const size_t size = RECORD_HEADER_BYTES + header.body_bytes;
                        assert_int_equal(rq_buf_append(&other->records, c->log.data + at, size), RQ_OK);
                        at += size;
                }
                assert_int_equal(run_queued(other, 0), RQ_OK);
                apply_output_done(&other->out);
                if (rq_rng_below(rng, 4) == 0) {
                        assert_int_equal(files_checkpoint(other->files, applier_state(other->applier), true), RQ_OK);
                        bench_close(other);
                        bench_open(other);
                }
        }
        char *here = content(c->b), *there = content(other);
        assert_string_equal(here, there);
        assert_true(applier_state(c->b->applier)->outcome_hash == applier_state(other->applier)->outcome_hash);
        free(here);
        free(there);
        bench_free(other);
}

static void test_rows_come_and_go(void **state) {
        (void) state;
        client *c = client_new();
        rq_rng rng = rq_rng_seeded(1);
        entry(c->b, "CREATE TABLE jar(id INTEGER PRIMARY KEY, label)",
              "INSERT INTO jar(label) VALUES('plum'), ('fig')");
        apply(c);
        assert_run(c, "CREATE TEMP TABLE kept AS SELECT * FROM jar", "{\"results\":[{}]");
        assert_int_equal(c->in_log, 0);
        assert_run(c, "DROP TABLE jar", "{\"results\":[{}]");
        assert_run(c, "CREATE TABLE jar(id INTEGER PRIMARY KEY, label NOT NULL, shelf)", "{\"results\":[{}]");
        assert_run(c, "INSERT INTO jar(id, label) SELECT * FROM kept", "\"rows_affected\":2");
        assert_int_equal(c->in_log, 3);
        assert_run(c, "SELECT count(*) AS n FROM kept JOIN jar USING(id, label)", "[[2]]");
        assert_true(session_has_temporary(rq_bytes_text(c->notes)));
        assert_run(c, "DROP TABLE kept", "{\"results\":[{}]");
        assert_false(session_has_temporary(rq_bytes_text(c->notes)));
        assert_same_elsewhere(c, &rng);
        client_free(c);
}

static void test_other_stores_come_to_the_same(void **state) {
        static const char *const statements[] = {
                "CREATE TEMP TABLE t(id INTEGER PRIMARY KEY, v)", "CREATE TEMP TABLE t AS SELECT id, v FROM p",
                "DROP TABLE t", "INSERT INTO t(v) VALUES(random()), ('x')", "INSERT INTO t(v) SELECT v FROM p",
                "DELETE FROM t WHERE rowid % 3 = 1", "INSERT INTO p(v) SELECT v FROM t",
                "INSERT INTO p(v) SELECT count(*) FROM t; DELETE FROM t WHERE rowid > 4",
                "UPDATE p SET v = (SELECT max(rowid) FROM t) WHERE id % 2 = 0",
                "CREATE TEMP TRIGGER g AFTER INSERT ON p BEGIN INSERT INTO t(v) VALUES(new.id); END", "DROP TRIGGER g",
                "CREATE TEMP TABLE p(id, v)", "DROP TABLE temp.p", "INSERT INTO main.p(v) VALUES(changes())",
                "CREATE TEMP VIEW w AS SELECT v FROM t", "INSERT INTO p(v) SELECT v FROM w LIMIT 2", "DROP VIEW w",
                "DELETE FROM main.p WHERE id > 40", "SELECT count(*) FROM t", "ANALYZE temp.t",
        };
        enum { STATEMENTS = sizeof statements / sizeof statements[0], WORLDS = 6, LENGTH = 120 };
        const uint64_t seed = test_seed();
        size_t in_log = 0;
        (void) state;
        for (uint64_t world = 0; world < WORLDS; world++) {
                rq_rng rng = rq_rng_seeded(seed + world);
                client *c = client_new();
                entry(c->b, "CREATE TABLE p(id INTEGER PRIMARY KEY, v)", "INSERT INTO p(v) VALUES(1), (2)");
                for (int i = 0; i < LENGTH; i++) {
                        for (uint64_t others = rq_rng_below(&rng, 3); others > 0; others--) /* they share batches */
                                entry(c->b, "INSERT INTO p(v) VALUES(random())");
                        apply(c);
                        apply_output_done(&c->b->out);
                        (void) run(c, statements[rq_rng_below(&rng, STATEMENTS)]);
                }
                in_log += c->in_log;
                assert_same_elsewhere(c, &rng);
                client_free(c);
        }
        assert_true(in_log > WORLDS * 10);
}

/* An entry that brings temporary tables along, as version 0.3 wrote it. */
static void test_golden_entry(void **state) {
        (void) state;
        uint8_t golden[2048];
        FILE *f = fopen(RQ_GOLDEN_DIR "/sql-entry-temporary-v1.bin", "rb");
        assert_non_null(f);
        const size_t size = fread(golden, 1, sizeof golden, f);
        (void) fclose(f);
        bench *b = bench_new();
        bench_open(b);
        entry(b, "CREATE TABLE jar(id INTEGER PRIMARY KEY, label NOT NULL, shelf)");
        queue_kind(b, RECORD_SQL, RECORD_CRITICAL, rq_bytes_of(golden, size));
        request(b, "SELECT group_concat(label) AS labels FROM jar", "SELECT count(*) FROM sqlite_temp_schema");
        assert_int_equal(run_queued(b, 0), RQ_OK);
        char *got = answers(b);
        assert_non_null(strstr(got, "\"rows_affected\":2"));
        assert_non_null(strstr(got, "[[\"plum,fig\"]]"));
        assert_non_null(strstr(got, "[[0]]")); /* they have ended with their entry */
        free(got);
        bench_free(b);
}

static void test_what_is_lost_is_said(void **state) {
        (void) state;
        client *c = client_new();
        char before[SESSION_NOTES_BYTES];
        assert_run(c, "CREATE TEMP TABLE t(v)", "{\"results\":[{}]");
        (void) snprintf(before, sizeof before, "%s", c->notes);
        c->b->temporaries = temporaries_free(c->b->temporaries); /* as if the store had ended */
        c->all = transactions_free(c->all);
        bench_close(c->b);
        c->b->temporaries = temporaries_new();
        bench_open(c->b);
        const transaction_limits limits = {0};
        assert_int_equal(transactions_new(c->b->files, c->b->applier, &limits, &c->all), RQ_OK);
        for (int i = 0; i < 2; i++) {
                assert_int_equal(run(c, "SELECT * FROM t"), STEP_BROKEN);
                assert_non_null(strstr((const char *) c->answer.data, "are gone"));
        }
        assert_string_equal(before, c->notes);
        client_free(c);
}

static void test_a_table_too_large_fails_as_it_grows(void **state) {
        (void) state;
        client *c = client_new();
        assert_run(c, "CREATE TEMP TABLE t(v)", "{\"results\":[{}]");
        assert_run(c, "INSERT INTO t VALUES(zeroblob(9000000))", "\"rows_affected\":1");
        assert_run(c, "INSERT INTO t VALUES(zeroblob(9000000))", "may take 16 MiB");
        assert_run(c, "CREATE TABLE m AS SELECT count(*) AS n FROM t", "{\"results\":[{}]");
        assert_run(c, "SELECT n FROM m", "[[1]]");
        client_free(c);
}

/* --- connections that hold a session's tables --------------------------------------------- */

/* Another session of the same store. */
static client beside(const client *c) { return (client) { .b = c->b, .all = c->all }; }

static void leave(client *c) {
        rq_buf_done(&c->answer);
        rq_buf_done(&c->log);
}

/* Counts the pages of the schema that are read. It is larger than a view's cache, so each pass reads them again. */
static _Thread_local size_t schema_reads;

static ssize_t counted_pread(void *context, int fd, void *data, size_t size, off_t offset) {
        const ssize_t done = files_io_kernel.pread(context, fd, data, size, offset);
        schema_reads += done > 0 && memmem(data, (size_t) done, "CREATE TABLE wide", 17) != NULL;
        return done;
}

static void test_the_schema_is_not_read_for_each_statement(void **state) {
        enum { TABLES = 700, PADDING = 3500 };
        const transaction_limits limits = {0};
        static files_io io; /* the store's threads outlive a failed test */
        rq_buf schema = {0};
        client *c = client_new();
        (void) state;
        io = files_io_kernel;
        io.pread = counted_pread;
        c->all = transactions_free(c->all);
        bench_close(c->b);
        c->b->io = &io;
        bench_open(c->b);
        assert_int_equal(transactions_new(c->b->files, c->b->applier, &limits, &c->all), RQ_OK);
        for (int i = 0; i < TABLES; i++)
                assert_int_equal(rq_buf_printf(&schema, "CREATE TABLE wide%d(v %*s);", i, PADDING, ""), RQ_OK);
        assert_int_equal(rq_buf_append(&schema, "", 1), RQ_OK);
        transaction(c->b, (const char *) schema.data);
        apply(c);
        apply_output_done(&c->b->out);
        /* A later checkpoint would read those pages, too. */
        assert_int_equal(files_checkpoint(c->b->files, applier_state(c->b->applier), true), RQ_OK);
        schema_reads = 0;
        client other = beside(c);
        for (int round = 0; round < 4; round++) {
                if (round == 2) {
                        assert_true(schema_reads > TABLES);
                        schema_reads = 0;
                }
                for (client *s = c; s != NULL; s = s == c ? &other : NULL) {
                        assert_run(s, round == 0 ? "CREATE TEMP TABLE t(v)" : "INSERT INTO t VALUES(1)", "results");
                        assert_run(s, "INSERT INTO wide7 VALUES(1)", "\"rows_affected\":1");
                        assert_run(s, "SELECT count(*) > 0 FROM t, wide7", round == 0 ? "[[0]]" : "[[1]]");
                }
        }
        assert_int_equal(schema_reads, 0);
        leave(&other);
        rq_buf_done(&schema);
        client_free(c);
}

/* More sessions than connections may hold tables, each with a model of what it should see. */
static void test_sessions_see_only_their_own(void **state) {
        enum { SESSIONS = SESSION_TABLES_HELD_MAX + 8, STEPS = 900 };
        client *c = client_new(), *sessions = calloc(SESSIONS, sizeof *sessions);
        int rows[SESSIONS] = {0};
        rq_rng rng = rq_rng_seeded(test_seed());
        char sql[120], wanted[60];
        (void) state;
        entry(c->b, "CREATE TABLE t(v)", "INSERT INTO t VALUES(-1)", "CREATE TABLE m(v)");
        apply(c);
        apply_output_done(&c->b->out);
        for (int i = 0; i < SESSIONS; i++) {
                sessions[i] = beside(c);
                assert_run(&sessions[i], "CREATE TEMP TABLE t(v NOT NULL)", "{\"results\":[{}]");
        }
        for (int step = 0; step < SHORT_OR(90, STEPS); step++) {
                const int i = (int) rq_rng_below(&rng, step % 3 == 0 ? SESSIONS : 3);
                client *s = &sessions[i], stranger = beside(c);
                const uint64_t kind = rq_rng_below(&rng, 7);
                (void) snprintf(sql, sizeof sql, kind == 0   ? "INSERT INTO t VALUES(%d); INSERT INTO m VALUES(1)"
                                                 : kind == 1 ? "INSERT OR ROLLBACK INTO t VALUES(%d), (NULL)"
                                                 : kind == 2 ? "PRAGMA recursive_triggers=ON; SELECT %d"
                                                 : kind == 3 ? "CREATE TABLE IF NOT EXISTS m%d(v)"
                                                             : "INSERT INTO t VALUES(%d)", i);
                assert_run(s, sql, kind == 1 ? "NOT NULL" : "results");
                rows[i] += kind == 0 || kind > 3;
                (void) snprintf(wanted, sizeof wanted, "[[%d,%d,%d]]", rows[i], rows[i] * i, rows[i]);
                assert_run(s, "SELECT count(*), ifnull(sum(v), 0), ifnull(max(rowid), 0) FROM t", wanted);
                assert_run(&stranger, "SELECT v, last_insert_rowid(), total_changes(), "
                                      "(SELECT count(*) FROM temp.sqlite_schema) FROM t", "[[-1,0,0,0]]");
                assert_run(&stranger, "PRAGMA recursive_triggers", "[[0]]");
                leave(&stranger);
        }
        for (int i = 0; i < SESSIONS; i++)
                leave(&sessions[i]);
        free(sessions);
        client_free(c);
}

static void test_a_write_takes_the_tables_along_if_it_may_see_them(void **state) {
        static const struct { const char *sql; bool with_image; } writes[] = {
                { "INSERT INTO m VALUES(1);", false },
                { "UPDATE m SET v = (SELECT count(*) FROM m AS tt)", false },
                { "INSERT INTO m SELECT count(*) FROM \"T\"", true },
                { "INSERT INTO m SELECT count(*) FROM 't'", true },
                { "INSERT INTO m SELECT count(*) FROM temp.sqlite_master", true },
                { "INSERT INTO m SELECT n FROM columns_of_t", true },
                { "INSERT INTO m VALUES(2); CREATE TEMP TABLE u(v)", true },
                { "CREATE TABLE other(v)", true },
        };
        client *c = client_new();
        rq_rng rng = rq_rng_seeded(1);
        (void) state;
        entry(c->b, "CREATE TABLE m(v)", "CREATE VIEW columns_of_t AS SELECT count(*) n FROM pragma_table_info('t')");
        apply(c);
        apply_output_done(&c->b->out);
        assert_run(c, "CREATE TEMP TABLE t(a, b, c)", "{\"results\":[{}]");
        for (size_t i = 0; i < sizeof writes / sizeof writes[0]; i++) {
                c->with_image = 0;
                assert_int_equal(run(c, writes[i].sql), STEP_ENDED);
                assert_null(strstr((const char *) c->answer.data, "error"));
                assert_int_equal(c->with_image, writes[i].with_image);
        }
        assert_run(c, "SELECT group_concat(v) FROM m", "[[\"1,0,0,1,3,2\"]]");
        assert_run(c, "CREATE TEMP TRIGGER g AFTER DELETE ON m BEGIN INSERT INTO u VALUES(old.v); END", "[{}]");
        assert_run(c, "DELETE FROM m WHERE v = 3", "\"rows_affected\":1");
        assert_run(c, "SELECT v FROM u", "[[3]]");
        assert_same_elsewhere(c, &rng);
        client_free(c);
}

static void test_spares_are_bounded_and_expire(void **state) {
        enum { SURPLUS = 3 };
        const uint64_t idle_us = SPARES_IDLE_S * UINT64_C(1000000);
        atomic_uint surplus = 0, held = 0;
        client *c = client_new();
        open_transaction *one;
        spares pool;
        (void) state;
        spares_init(&pool, &surplus);
        for (uint64_t i = 0; i < SPARES_AT_REST + SURPLUS + 2; i++) {
                assert_int_equal(open_transaction_new(c->b->files, c->b->applier, &held, &one), RQ_OK);
                spares_put(&pool, one, SURPLUS, i);
        }
        assert_true(spares_count(&pool) == SPARES_AT_REST + SURPLUS && surplus == SURPLUS);
        entry(c->b, "CREATE TABLE t(v)"); /* no spare pins the state before this */
        apply(c);
        assert_int_equal(files_checkpoint(c->b->files, applier_state(c->b->applier), true), RQ_OK);
        assert_false(files_have_old_pages(c->b->files));
        assert_null(spares_take_expired(&pool, idle_us - 1));
        for (uint64_t i = 0; i < SURPLUS; i++) {
                assert_non_null(one = spares_take_expired(&pool, idle_us + i));
                (void) open_transaction_free(one);
                assert_null(spares_take_expired(&pool, idle_us + i));
        }
        assert_null(spares_take_expired(&pool, 10 * idle_us));
        assert_true(spares_count(&pool) == SPARES_AT_REST && surplus == 0);
        spares_done(&pool);
        client_free(c);
}

static void test_versions(void **state) {
        (void) state;
        temporaries *t = temporaries_new();
        uint64_t version = 0, now = 0;
        rq_buf image = {0};
        const uint64_t id = temporaries_add(t, DEFAULT_DATABASE, (rq_bytes) {0}, &version);
        assert_int_equal(temporaries_set(t, id, version, 7, rq_bytes_text("one")), RQ_OK);
        assert_int_equal(temporaries_set(t, id, version, 7, rq_bytes_text("two")), RQ_OK); /* the entry came again */
        assert_int_equal(temporaries_get(t, id, &image, &now), RQ_OK);
        assert_true(now == 7 && rq_bytes_equal(rq_buf_bytes(&image), rq_bytes_text("two")));
        assert_int_equal(temporaries_set(t, id, version, 8, rq_bytes_text("late")), RQ_OK);
        assert_false(temporaries_has(t, id)); /* nobody knows what its client expects */
        for (int i = 0; i <= 4096; i++)
                assert_true(temporaries_add(t, DEFAULT_DATABASE, (rq_bytes) {0}, &version) != 0);
        rq_buf_done(&image);
        (void) temporaries_free(t);
}

int main(void) {
        const struct CMUnitTest tests[] = {
                cmocka_unit_test(test_rows_come_and_go),
                cmocka_unit_test(test_other_stores_come_to_the_same),
                cmocka_unit_test(test_golden_entry),
                cmocka_unit_test(test_what_is_lost_is_said),
                cmocka_unit_test(test_a_table_too_large_fails_as_it_grows),
                cmocka_unit_test(test_the_schema_is_not_read_for_each_statement),
                cmocka_unit_test(test_sessions_see_only_their_own),
                cmocka_unit_test(test_a_write_takes_the_tables_along_if_it_may_see_them),
                cmocka_unit_test(test_spares_are_bounded_and_expire),
                cmocka_unit_test(test_versions),
        };
        return cmocka_run_group_tests(tests, NULL, NULL);
}
