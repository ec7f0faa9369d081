/* Transactions that insert into one table: when the store asks for the write lock, what it does under it, and that
 * every committed result is that of a serial execution on plain SQLite. The tests play the gateway's part. */
#include "entries.h"

#include <sqlite3.h>

#include "base/rng.h"
#include "execute/rowid_conflicts.h"
#include "rights.h"
#include "seed.h"
#include "transactions/transactions.h"

enum { CLIENTS = 8, STEPS_MAX = 8, SQL_BYTES = 200, ANSWER_BYTES = 300 };

#define UNSTATED RQ__INTERACTIVE__WRITE_LOCK__UNSTATED
#define OFFERED RQ__INTERACTIVE__WRITE_LOCK__OFFERED
#define TAKEN RQ__INTERACTIVE__WRITE_LOCK__TAKEN
#define SCHEMA                                                                                                         \
        "CREATE TABLE account(id INTEGER PRIMARY KEY, money); CREATE TABLE history(id INTEGER PRIMARY KEY, v);"        \
        "CREATE TABLE item(id INTEGER PRIMARY KEY AUTOINCREMENT, v); CREATE TABLE log(v);"                             \
        "INSERT INTO account VALUES(0, 0), (1, 0), (2, 0), (3, 0), (4, 0), (5, 0), (6, 0), (7, 0)"

typedef struct world { bench *b; transactions *all; sqlite3 *plain; } world;
typedef struct told { char sql[SQL_BYTES], answer[ANSWER_BYTES]; } told;

typedef struct client {
        world *w;
        rq_uuid id;
        uint64_t index; /* of its snapshot */
        told steps[STEPS_MAX];
        int count;
        bool open, waits;
        rq_bytes rights; /* empty: unrestricted */
} client;

static int setup(void **state) {
        const transaction_limits limits = {
                .idle_us = 3600000000u, .open_us = 3600000000u, .wal_bytes_max = UINT64_MAX / 2
        };
        world *w = *state = calloc(1, sizeof *w);
        w->b = bench_new();
        bench_open(w->b);
        entry(w->b, SCHEMA);
        assert_int_equal(run_queued(w->b, 0), RQ_OK);
        free(answers(w->b));
        assert_int_equal(transactions_new(w->b->files, w->b->applier, &limits, &w->all), RQ_OK);
        assert_int_equal(sqlite3_open(":memory:", &w->plain), SQLITE_OK);
        assert_int_equal(sqlite3_exec(w->plain, SCHEMA, NULL, NULL, NULL), SQLITE_OK);
        return 0;
}

static int teardown(void **state) {
        world *w = *state;
        (void) transactions_free(w->all);
        bench_free(w->b);
        (void) sqlite3_close(w->plain);
        free(w);
        return 0;
}

static Rq__Statement statement_of(const char *sql) {
        Rq__Statement s = RQ__STATEMENT__INIT;
        s.sql = (ProtobufCBinaryData) { strlen(sql), (uint8_t *) (uintptr_t) sql };
        return s;
}

/* The result must be given back. */
static step_outcome send_step(client *c, Rq__Interactive__Step kind, Rq__Interactive__WriteLock lock, const char *sql,
                              step_result *result) {
        static const atomic_bool never = false;
        Rq__Request query = RQ__REQUEST__INIT;
        Rq__Interactive interactive = RQ__INTERACTIVE__INIT;
        Rq__Statement statement = statement_of(sql != NULL ? sql : ""), *statements[] = { &statement };
        interactive.id = (ProtobufCBinaryData) { RQ_UUID_BYTES, c->id.bytes };
        interactive.step = kind;
        interactive.write_lock = lock;
        Rq__Principal principal = RQ__PRINCIPAL__INIT;
        principal.rights = (ProtobufCBinaryData) { c->rights.size, (uint8_t *) (uintptr_t) c->rights.data };
        query.principal = &principal;
        query.interactive = &interactive;
        query.statements = statements;
        query.n_statements = sql != NULL;
        return transactions_step(c->w->all, &query, &never, NULL, NULL, result);
}

static void begin_as(client *c, world *w, rq_bytes encoded) {
        step_result result;
        *c = (client) { .w = w, .id = rq_uuid_random(), .open = true, .rights = encoded };
        assert_int_equal(send_step(c, RQ__INTERACTIVE__STEP__BEGIN, UNSTATED, NULL, &result), STEP_DONE);
        c->index = result.index;
        transactions_give_back(w->all, &result);
}

static void begin(client *c, world *w) {
        begin_as(c, w, (rq_bytes) {0});
}

/* Returns the answer, or NULL if the store asks for the lock. */
static const char *run(client *c, Rq__Interactive__WriteLock lock, const char *sql) {
        step_result result;
        told *t = &c->steps[c->count];
        assert_true(c->count < STEPS_MAX);
        const step_outcome outcome = send_step(c, RQ__INTERACTIVE__STEP__RUN, lock, sql, &result);
        if (sql != t->sql)
                (void) snprintf(t->sql, sizeof t->sql, "%s", sql);
        if (outcome != STEP_NEEDS_LOCK) {
                assert_int_equal(outcome, STEP_DONE);
                (void) snprintf(t->answer, sizeof t->answer, "%.*s", (int) result.answer.size, result.answer.data);
                c->index = result.index;
                c->count++;
        }
        transactions_give_back(c->w->all, &result);
        return outcome == STEP_DONE ? t->answer : NULL;
}

/* False: a conflict. */
static bool commit(client *c) {
        static const uint8_t origin[2 + 2 + RQ_UUID_BYTES] = { 0x0a, 2 + RQ_UUID_BYTES, 0x0a, RQ_UUID_BYTES, 9 };
        step_result result;
        rq_buf body = {0};
        c->open = false;
        assert_int_equal(send_step(c, RQ__INTERACTIVE__STEP__COMMIT, UNSTATED, NULL, &result), STEP_ENDED);
        assert_int_equal(result.status.transaction, TX_PREPARED);
        assert_int_equal(rq_buf_append(&body, origin, sizeof origin), RQ_OK);
        assert_int_equal(rq_buf_append_bytes(&body, result.answer), RQ_OK);
        transactions_give_back(c->w->all, &result);
        queue_kind(c->w->b, RECORD_SQL, RECORD_CRITICAL, rq_buf_bytes(&body));
        rq_buf_done(&body);
        assert_int_equal(run_queued(c->w->b, 0), RQ_OK);
        assert_int_equal(c->w->b->out.count, 1);
        const error_code error = c->w->b->out.results[0].status.request_error;
        free(answers(c->w->b));
        assert_true(error == ERROR_NONE || error == ERROR_TRANSACTION_CONFLICT);
        return error == ERROR_NONE;
}

static void write_directly(world *w, const char *sql) {
        entry(w->b, sql);
        assert_int_equal(run_queued(w->b, 0), RQ_OK);
        free(answers(w->b));
        assert_int_equal(sqlite3_exec(w->plain, sql, NULL, NULL, NULL), SQLITE_OK);
}

static void conflict_in_history(world *w) {
        client c;
        begin(&c, w);
        assert_non_null(run(&c, OFFERED, "INSERT INTO history(v) VALUES(0)"));
        write_directly(w, "INSERT INTO history(v) VALUES(0)");
        assert_false(commit(&c));
}

#define assert_says(answer, part) assert_non_null(strstr(answer, part))

static void test_tables_are_found_in_the_text(void **state) {
        static const struct { const char *sql; bool expected; } cases[] = {
                { "insert into HISTORY values(1)", true },
                { "REPLACE INTO main . \"history\"(v) VALUES(1)", true },
                { "WITH n AS (SELECT 1) INSERT OR IGNORE INTO /* x */ [history] SELECT * FROM n", true },
                { "INSERT INTO other VALUES(1); INSERT INTO history DEFAULT VALUES", true },
                { "INSERT INTO other SELECT * FROM history", false },
                { "SELECT 'into' history -- INTO history", false },
                { "INSERT INTO", false },
                { "INSERT INTO main.", false },
        };
        const uint64_t now_us = UINT64_C(1767225600000000), keep_us = ROWID_CONFLICT_KEEP_S * UINT64_C(1000000);
        rowid_conflicts c = {0};
        Rq__Statement s = statement_of("INSERT INTO history VALUES(1)"), *list = &s;
        (void) state;
        assert_false(rowid_conflicts_expected(&c, &list, 1, now_us));
        rowid_conflicts_note(&c, &list, 1, now_us);
        assert_true(rowid_conflicts_expected(&c, &list, 1, now_us + keep_us - 1));
        assert_false(rowid_conflicts_expected(&c, &list, 1, now_us + keep_us));
        assert_false(rowid_conflicts_expected(&c, &list, 1, now_us - keep_us));
        for (size_t i = 0; i < sizeof cases / sizeof cases[0]; i++) {
                s = statement_of(cases[i].sql);
                assert_int_equal(rowid_conflicts_expected(&c, &list, 1, now_us), cases[i].expected);
        }
        for (int i = 0; i < ROWID_CONFLICT_TABLES; i++) { /* the last one replaces the oldest */
                char sql[40];
                s = statement_of(cases[0].sql);
                assert_true(rowid_conflicts_expected(&c, &list, 1, now_us));
                (void) snprintf(sql, sizeof sql, "INSERT INTO t%d", i);
                s = statement_of(sql);
                rowid_conflicts_note(&c, &list, 1, now_us + 1000000);
                assert_true(rowid_conflicts_expected(&c, &list, 1, now_us));
        }
        s = statement_of(cases[0].sql);
        assert_false(rowid_conflicts_expected(&c, &list, 1, now_us));
}

static void test_the_lock_is_asked_for_once_and_only_after_a_conflict(void **state) {
        world *w = *state;
        client c;
        begin(&c, w); /* this conflict is about a read */
        assert_non_null(run(&c, OFFERED, "SELECT money FROM account WHERE id = 1"));
        assert_non_null(run(&c, OFFERED, "INSERT INTO history(v) VALUES(0)"));
        write_directly(w, "UPDATE account SET money = 1");
        assert_false(commit(&c));
        conflict_in_history(w);
        begin(&c, w);
        assert_non_null(run(&c, OFFERED, "INSERT INTO log VALUES(0)"));
        assert_says(run(&c, UNSTATED, "INSERT INTO history(v) VALUES(1)"), "\"last_insert_id\":2,");
        assert_null(run(&c, OFFERED, "INSERT INTO history(v) VALUES(2)"));
        assert_says(run(&c, OFFERED, "INSERT INTO history(v) VALUES(2)"), "\"last_insert_id\":3,");
        assert_true(commit(&c));
}

static void test_it_moves_with_its_savepoints_clock_and_random_numbers(void **state) {
        world *w = *state;
        client c;
        conflict_in_history(w);
        begin(&c, w);
        assert_non_null(run(&c, OFFERED, "INSERT INTO log VALUES(random() || julianday())"));
        const char *before = run(&c, OFFERED, "SELECT v FROM log");
        assert_non_null(run(&c, OFFERED, "SAVEPOINT s; DELETE FROM log"));
        write_directly(w, "INSERT INTO history(v) VALUES(0)");
        assert_says(run(&c, TAKEN, "INSERT INTO history(v) VALUES(changes()) RETURNING id, v"), "[[3,1]]");
        assert_non_null(run(&c, UNSTATED, "ROLLBACK TO s"));
        assert_string_equal(run(&c, UNSTATED, "SELECT v FROM log"), before);
        assert_true(commit(&c));
}

static void test_it_keeps_its_snapshot_if_a_result_has_changed(void **state) {
        world *w = *state;
        client c;
        begin(&c, w);
        assert_says(run(&c, OFFERED, "SELECT money FROM account WHERE id = 1"), "[[0]]");
        write_directly(w, "UPDATE account SET money = 1; INSERT INTO history(v) VALUES(0)");
        assert_says(run(&c, TAKEN, "INSERT INTO history(v) VALUES(1)"), "\"last_insert_id\":1,");
        assert_says(run(&c, UNSTATED, "SELECT money FROM account WHERE id = 2"), "[[0]]");
        assert_false(commit(&c));
        begin(&c, w); /* the digest doesn't cover this result */
        assert_non_null(run(&c, OFFERED, "PRAGMA table_info(log)"));
        write_directly(w, "ALTER TABLE log ADD more; INSERT INTO history(v) VALUES(0)");
        assert_says(run(&c, TAKEN, "INSERT INTO history(v) VALUES(1)"), "\"last_insert_id\":2,");
}

static void test_it_moves_with_its_own_rights(void **state) {
        world *w = *state;
        rq_buf none = {0};
        step_result result;
        client c, other;
        assert_int_equal(rights_encode(&(const rights_source) { .user = rq_bytes_text("guest") }, &none), RQ_OK);
        begin(&c, w);
        assert_says(run(&c, OFFERED, "SELECT money FROM account WHERE id = 1"), "[[0]]");
        begin_as(&other, w, rq_buf_bytes(&none)); /* leaves the only spare connection */
        assert_says(run(&other, OFFERED, "SELECT money FROM account WHERE id = 1"), "not authorized");
        assert_int_equal(send_step(&other, RQ__INTERACTIVE__STEP__ROLLBACK, UNSTATED, NULL, &result), STEP_ENDED);
        write_directly(w, "INSERT INTO history(v) VALUES(0)");
        assert_says(run(&c, TAKEN, "INSERT INTO history(v) VALUES(1)"), "\"last_insert_id\":2,");
        assert_true(commit(&c));
        rq_buf_done(&none);
}

static void test_what_is_expensive_to_repeat_takes_no_lock(void **state) {
        static const char *const earlier[] = {
                "CREATE TABLE new(v)",
                "CREATE TEMP TABLE new(v)",
                "WITH RECURSIVE n(i) AS (SELECT 1 UNION ALL SELECT i + 1 FROM n LIMIT 100000) SELECT sum(i) FROM n",
        };
        world *w = *state;
        conflict_in_history(w);
        for (size_t i = 0; i < sizeof earlier / sizeof earlier[0]; i++) {
                client c;
                begin(&c, w);
                assert_null(strstr(run(&c, OFFERED, earlier[i]), "error"));
                assert_non_null(run(&c, OFFERED, "INSERT INTO history(v) VALUES(0)"));
        }
}

/* --- at random ---------------------------------------------------------------------------- */

/* Every statement has a single integer as its result, or none. */
static void check_on_plain(sqlite3 *db, const told *t) {
        sqlite3_stmt *stmt;
        char expected[100] = "[{}]";
        assert_int_equal(sqlite3_prepare_v2(db, t->sql, -1, &stmt, NULL), SQLITE_OK);
        if (sqlite3_step(stmt) == SQLITE_ROW) {
                (void) snprintf(expected, sizeof expected, "\"values\":[[%lld]]", sqlite3_column_int64(stmt, 0));
                assert_int_equal(sqlite3_step(stmt), SQLITE_DONE);
        } else if (strncmp(t->sql, "INSERT", 6) == 0) {
                (void) snprintf(expected, sizeof expected, "[{\"last_insert_id\":%lld,\"rows_affected\":1}]",
                                sqlite3_last_insert_rowid(db));
        } else if (sqlite3_changes(db) > 0) {
                (void) snprintf(expected, sizeof expected, "[{\"rows_affected\":%d}]", sqlite3_changes(db));
        }
        assert_int_equal(sqlite3_finalize(stmt), SQLITE_OK);
        if (strstr(t->answer, expected) == NULL)
                fail_msg("%s: %s, but SQLite has %s", t->sql, t->answer, expected);
}

static void check_serially(const client *c, const char *end) {
        sqlite3 *db = c->w->plain;
        sqlite3_set_last_insert_rowid(db, 0);
        assert_int_equal(sqlite3_exec(db, "BEGIN", NULL, NULL, NULL), SQLITE_OK);
        for (int i = 0; i < c->count; i++)
                check_on_plain(db, &c->steps[i]);
        assert_int_equal(sqlite3_exec(db, end, NULL, NULL, NULL), SQLITE_OK);
}

/* Writes the client's next statement. False: it commits. */
typedef bool workload(rq_rng *rng, const client *c, int number, char sql[static SQL_BYTES]);

static bool own_rows(rq_rng *rng, const client *c, int number, char sql[static SQL_BYTES]) {
        (void) rng;
        (void) snprintf(sql, SQL_BYTES, c->count == 0   ? "SELECT money FROM account WHERE id = %d"
                                        : c->count == 1 ? "UPDATE account SET money = money + 1 WHERE id = %d"
                                                        : "INSERT INTO history(v) VALUES(%d)", number);
        return c->count < 3;
}

static int last_id_told(const client *c) {
        static const char key[] = "\"last_insert_id\":";
        for (int i = c->count - 1; i >= 0; i--)
                if (strstr(c->steps[i].answer, key) != NULL)
                        return (int) strtol(strstr(c->steps[i].answer, key) + strlen(key), NULL, 10);
        return 0;
}

static bool any_rows(rq_rng *rng, const client *c, int number, char sql[static SQL_BYTES]) {
        const int account = (int) rq_rng_below(rng, 8), id = last_id_told(c);
        switch (c->count == 0 ? 0 : rq_rng_below(rng, 12)) {
        case 0: (void) snprintf(sql, SQL_BYTES, "UPDATE account SET money = money + 1 WHERE id = %d", account); break;
        case 1: (void) snprintf(sql, SQL_BYTES, "SELECT money FROM account WHERE id = %d", account); break;
        case 2:
        case 3: (void) snprintf(sql, SQL_BYTES, "INSERT INTO history(v) VALUES(%d)", number); break;
        case 4: (void) snprintf(sql, SQL_BYTES, "INSERT INTO item(v) VALUES(%d) RETURNING id", id); break;
        case 5: (void) snprintf(sql, SQL_BYTES, "INSERT INTO log VALUES(last_insert_rowid())"); break;
        case 6: (void) snprintf(sql, SQL_BYTES, "SELECT last_insert_rowid()"); break;
        case 7: (void) snprintf(sql, SQL_BYTES, "SELECT count(*) FROM history"); break;
        case 8: (void) snprintf(sql, SQL_BYTES, "UPDATE history SET v = v + 10 WHERE id = %d", id); break;
        case 9: (void) snprintf(sql, SQL_BYTES, "DELETE FROM history WHERE id = %d", id); break;
        default: return false;
        }
        return c->count < STEPS_MAX;
}

typedef struct tally { int committed, conflicts, moved; } tally;

static void run_under_lock(client *c, tally *t) {
        const uint64_t before = c->index;
        c->waits = false;
        assert_non_null(run(c, TAKEN, c->steps[c->count].sql));
        t->moved += c->index != before;
        if (c->index != before) /* even if it never commits, it has seen a single state */
                check_serially(c, "ROLLBACK");
}

/* lost_percent: how often a client acts as if nobody held the lock. */
static tally play(world *w, uint64_t seed, workload *next, Rq__Interactive__WriteLock offer, unsigned lost_percent,
                  int total) {
        client *clients = calloc(CLIENTS, sizeof *clients), *holder = NULL;
        rq_rng rng = rq_rng_seeded(seed);
        tally t = {0};
        while (t.committed + t.conflicts < total) {
                client *c = &clients[rq_rng_below(&rng, CLIENTS)];
                const bool blocked = holder != NULL && holder != c && rq_rng_below(&rng, 100) >= lost_percent;
                char sql[SQL_BYTES];
                if (!c->open) {
                        begin(c, w);
                } else if (c->waits) {
                        if (!blocked)
                                run_under_lock(holder = c, &t);
                } else if (next(&rng, c, (int) (c - clients), sql)) {
                        c->waits = run(c, holder == c ? UNSTATED : offer, sql) == NULL;
                } else if (!blocked) {
                        const bool kept = commit(c);
                        ++*(kept ? &t.committed : &t.conflicts);
                        if (kept)
                                check_serially(c, "COMMIT");
                        holder = holder == c ? NULL : holder;
                }
        }
        for (client *c = clients; c < clients + CLIENTS; c++) {
                step_result result;
                if (c->open)
                        assert_int_equal(send_step(c, RQ__INTERACTIVE__STEP__ROLLBACK, UNSTATED, NULL, &result),
                                         STEP_ENDED);
        }
        free(clients);
        return t;
}

static void check_content(world *w) {
        static const char sql[] =
                "SELECT group_concat(k || ':' || v) FROM (SELECT id AS k, money AS v FROM account UNION ALL "
                "SELECT * FROM history UNION ALL SELECT * FROM item UNION ALL SELECT rowid, v FROM log)";
        sqlite3 *reader;
        sqlite3_stmt *ours, *theirs;
        assert_int_equal(files_open_reader(w->b->files, &reader), RQ_OK);
        assert_int_equal(sqlite3_prepare_v2(reader, sql, -1, &ours, NULL), SQLITE_OK);
        assert_int_equal(sqlite3_prepare_v2(w->plain, sql, -1, &theirs, NULL), SQLITE_OK);
        assert_true(sqlite3_step(ours) == SQLITE_ROW && sqlite3_step(theirs) == SQLITE_ROW);
        assert_string_equal((const char *) sqlite3_column_text(ours, 0), (const char *) sqlite3_column_text(theirs, 0));
        (void) sqlite3_finalize(ours);
        (void) sqlite3_finalize(theirs);
        (void) sqlite3_close(reader);
}

static void test_transactions_on_different_rows_commit(void **state) {
        const tally with = play(*state, 1, own_rows, OFFERED, 0, 160);
        const tally without = play(*state, 1, own_rows, UNSTATED, 0, 160);
        print_message("conflicts in 160: %d with the lock, %d without\n", with.conflicts, without.conflicts);
        assert_true(with.conflicts < CLIENTS && without.conflicts > 80);
        check_content(*state);
}

static void test_what_commits_is_serial_on_plain_sqlite(void **state) {
        for (uint64_t seed = SHORT_OR(3, 1); seed <= 3; seed++) {
                const tally t = play(*state, seed, any_rows, OFFERED, (unsigned) (seed - 1) * 20, 250);
                assert_true(t.committed > 50 && t.conflicts > 10 && t.moved > 30);
                check_content(*state);
        }
}

int main(void) {
#define IN_WORLD(f) cmocka_unit_test_setup_teardown(f, setup, teardown)
        const struct CMUnitTest tests[] = {
                cmocka_unit_test(test_tables_are_found_in_the_text),
                IN_WORLD(test_the_lock_is_asked_for_once_and_only_after_a_conflict),
                IN_WORLD(test_it_moves_with_its_savepoints_clock_and_random_numbers),
                IN_WORLD(test_it_keeps_its_snapshot_if_a_result_has_changed),
                IN_WORLD(test_it_moves_with_its_own_rights),
                IN_WORLD(test_what_is_expensive_to_repeat_takes_no_lock),
                IN_WORLD(test_transactions_on_different_rows_commit),
                IN_WORLD(test_what_commits_is_serial_on_plain_sqlite),
        };
        return cmocka_run_group_tests(tests, NULL, NULL);
}
