/* Transactions that stay open between requests: what they see, what becomes of them, and that those that are kept came
 * to the answers that their clients were told. */
#include "entries.h"

#include <errno.h>
#include <malloc.h>
#include <pthread.h>
#include <sqlite3.h>

#include "base/rng.h"
#include "counted_clock.h"
#include "disk/damage.h"
#include "disk/files_io.h"
#include "compat_0_3.h"
#include "seed.h"
#include "transactions/transactions.h"

typedef struct client {
        bench *b;
        transactions *all;
        rq_uuid id;
        uint64_t clock_start_us; /* 0: the machine's clock is right */
        uint32_t feature_level;  /* of the cluster; 0: unknown */
        char answer[4096]; /* of the last step */
        rq_buf entry;      /* of the commit */
} client;

static int setup(void **state) {
        bench *b = bench_new();
        bench_open(b);
        *state = b;
        return 0;
}

static int teardown(void **state) {
        bench_free(*state);
        return 0;
}

static transactions *transactions_of(bench *b) {
        const transaction_limits limits = {
                .idle_us = 3600000000u, .open_us = 3600000000u, .wal_bytes_max = UINT64_MAX / 2
        };
        transactions *all;
        assert_int_equal(transactions_new(b->files, b->applier, &limits, &all), RQ_OK);
        return all;
}

static bool keep(void *arg, uint64_t index, rq_bytes json) {
        (void) arg;
        (void) index;
        (void) json;
        return true;
}

static step_outcome step_of(client *c, Rq__Interactive__Step kind, const char *sql, const char *second) {
        static const atomic_bool never = false;
        Rq__Request query = RQ__REQUEST__INIT;
        Rq__Interactive interactive = RQ__INTERACTIVE__INIT;
        Rq__Statement statement = RQ__STATEMENT__INIT, next = RQ__STATEMENT__INIT,
                      *statements[] = { &statement, &next };
        interactive.id = (ProtobufCBinaryData) { RQ_UUID_BYTES, c->id.bytes };
        interactive.step = kind;
        interactive.clock_start_us = c->clock_start_us;
        interactive.feature_level = c->feature_level;
        interactive.step_budget = c->b->step_budget;
        query.interactive = &interactive;
        query.statements = statements;
        if (sql != NULL) {
                statement.sql = (ProtobufCBinaryData) { strlen(sql), (uint8_t *) (uintptr_t) sql };
                query.n_statements = 1;
        }
        if (second != NULL) {
                next.sql = (ProtobufCBinaryData) { strlen(second), (uint8_t *) (uintptr_t) second };
                query.n_statements = 2;
        }
        step_result result;
        (void) damage_was_met(true); /* as each job does */
        step_outcome outcome = transactions_step(c->all, &query, &never, keep, NULL, &result);
        if (outcome == STEP_DONE || outcome == STEP_ENDED) { /* the state is what a gateway derives for version 0.3 */
                const result_header old = { .ended = outcome == STEP_ENDED };
                assert_int_equal(result.status.transaction,
                                 compat_0_3_status(&old, result.answer, (int) kind).transaction);
        }
        rq_bytes answer = result.answer.size > 0 || outcome == STEP_ENDED ? result.answer
                                                                          : rq_bytes_text(result.problem);
        if (kind == RQ__INTERACTIVE__STEP__COMMIT && outcome == STEP_ENDED) {
                c->entry.size = 0;
                assert_int_equal(rq_buf_append_bytes(&c->entry, answer), RQ_OK);
        } else {
                (void) snprintf(c->answer, sizeof c->answer, "%.*s", (int) answer.size, (const char *) answer.data);
        }
        transactions_give_back(c->all, &result);
        return outcome;
}

static step_outcome step(client *c, Rq__Interactive__Step kind, const char *sql) { return step_of(c, kind, sql, NULL); }

/* As the service's loop tries it, which waits for nothing. */
static bool is_begun_at_once(client *c, const char *sql) {
        Rq__Request query = RQ__REQUEST__INIT;
        Rq__Interactive interactive = RQ__INTERACTIVE__INIT;
        Rq__Statement statement = RQ__STATEMENT__INIT, *statements[] = { &statement };
        step_outcome outcome;
        step_result result;
        interactive.id = (ProtobufCBinaryData) { RQ_UUID_BYTES, c->id.bytes };
        interactive.step = RQ__INTERACTIVE__STEP__BEGIN;
        statement.sql = (ProtobufCBinaryData) { strlen(sql), (uint8_t *) (uintptr_t) sql };
        query.interactive = &interactive;
        query.statements = statements;
        query.n_statements = 1;
        (void) damage_was_met(true); /* as each job does */
        if (!transactions_try(c->all, &query, &outcome, &result))
                return false;
        assert_int_equal(outcome, STEP_DONE);
        (void) snprintf(c->answer, sizeof c->answer, "%.*s", (int) result.answer.size,
                        (const char *) result.answer.data);
        transactions_give_back(c->all, &result);
        return true;
}

static client begin(bench *b, transactions *all) {
        client c = { .b = b, .all = all, .id = rq_uuid_random() };
        assert_int_equal(step(&c, RQ__INTERACTIVE__STEP__BEGIN, NULL), STEP_DONE);
        return c;
}

#define run(c, sql, expected)                                                          \
        do {                                                                           \
                assert_int_equal(step(c, RQ__INTERACTIVE__STEP__RUN, sql), STEP_DONE); \
                assert_string_equal((c)->answer, expected);                            \
        } while (0)

/* As the gateway does: with an origin, through the log. */
static void propose(client *c) {
        uint8_t incarnation[RQ_UUID_BYTES] = { 9 };
        Rq__Origin origin = RQ__ORIGIN__INIT;
        origin.incarnation = (ProtobufCBinaryData) { sizeof incarnation, incarnation };
        origin.request_id = c->b->next_index;
        Rq__SqlEntry head = RQ__SQL_ENTRY__INIT;
        head.origin = &origin;
        uint8_t packed[64];
        size_t size = rq__sql_entry__pack(&head, packed);
        rq_buf body = {0};
        assert_int_equal(rq_buf_append(&body, packed, size), RQ_OK);
        assert_int_equal(rq_buf_append_bytes(&body, rq_buf_bytes(&c->entry)), RQ_OK);
        queue_kind(c->b, RECORD_SQL, RECORD_CRITICAL, rq_buf_bytes(&body));
        rq_buf_done(&body);
}

static void commit(client *c) {
        assert_int_equal(step(c, RQ__INTERACTIVE__STEP__COMMIT, NULL), STEP_ENDED);
        propose(c);
        rq_buf_done(&c->entry);
}

#define ROWS(name, type, values)                                                                                       \
        "{\"results\":[{\"columns\":[\"" name "\"],\"types\":[\"" type "\"],\"values\":[" values "]}]"
#define WROTE(id) "{\"results\":[{\"last_insert_id\":" #id ",\"rows_affected\":1}]"
#define KEPT "{\"results\":[{}]"
/* The gateway closes the document. */
static const char clash[] = "{\"results\":[],\"error\":\"database is locked: another write has changed what this "
                            "transaction has read or written, nothing of it was done, try it again\"\n";

static void test_it_is_seen_by_nobody_until_it_is_kept(void **state) {
        bench *b = *state;
        entry(b, "CREATE TABLE t(id INTEGER PRIMARY KEY, v)", "INSERT INTO t(v) VALUES('a')");
        assert_int_equal(run_queued(b, 0), RQ_OK);
        free(answers(b));
        transactions *all = transactions_of(b);
        client c = begin(b, all);
        run(&c, "INSERT INTO t(v) VALUES('b')", WROTE(2));
        run(&c, "SELECT count(*) AS n FROM t", ROWS("n", "integer", "[2]"));
        run(&c, "SELECT last_insert_rowid() AS n", ROWS("n", "integer", "[2]"));
        request(b, "SELECT count(*) AS n FROM t");
        assert_answers(b, ROWS("n", "integer", "[1]") "\n");
        commit(&c);
        assert_answers(b, KEPT "\n");
        request(b, "SELECT count(*) AS n FROM t");
        assert_answers(b, ROWS("n", "integer", "[2]") "\n");
        all = transactions_free(all);
}

/* The others' clocks say that it is the year 2040. */
static void test_the_time_where_the_clock_is_off(void **state) {
        bench *b = *state;
        entry(b, "CREATE TABLE t(v)");
        assert_int_equal(run_queued(b, 0), RQ_OK);
        free(answers(b));
        transactions *all = transactions_of(b);
        client c = begin(b, all);
        c.clock_start_us = UINT64_C(2208988800000000);
        run(&c, "INSERT INTO t VALUES(strftime('%Y', 'now'))", WROTE(1));
        commit(&c);
        assert_answers(b, KEPT "\n");
        request(b, "SELECT v FROM t");
        assert_answers(b, ROWS("v", "text", "[\"2040\"]") "\n");
        all = transactions_free(all);
}

static void test_what_it_saw_has_changed(void **state) {
        bench *b = *state;
        entry(b, "CREATE TABLE account(id INTEGER PRIMARY KEY, money)", "INSERT INTO account VALUES(1, 100), (2, 0)");
        assert_int_equal(run_queued(b, 0), RQ_OK);
        free(answers(b));
        transactions *all = transactions_of(b);
        client first = begin(b, all), second = begin(b, all);
        run(&first, "SELECT money FROM account WHERE id = 1", ROWS("money", "integer", "[100]"));
        run(&second, "SELECT money FROM account WHERE id = 1", ROWS("money", "integer", "[100]"));
        assert_int_equal(step(&first, RQ__INTERACTIVE__STEP__RUN, "UPDATE account SET money = 20 WHERE id = 1"),
                         STEP_DONE);
        assert_int_equal(step(&second, RQ__INTERACTIVE__STEP__RUN, "UPDATE account SET money = 10 WHERE id = 1"),
                         STEP_DONE);
        commit(&first);
        commit(&second);
        entry(b, "INSERT INTO account VALUES(3, 0)"); /* a neighbour in its batch loses nothing */
        assert_int_equal(run_queued(b, 0), RQ_OK);
        char *got = answers(b);
        char expected[1024];
        (void) snprintf(expected, sizeof expected, KEPT "\n%s" WROTE(3) "\n", clash);
        assert_string_equal(got, expected);
        free(got);
        request(b, "SELECT group_concat(money) AS m FROM account");
        assert_answers(b, ROWS("m", "text", "[\"20,0,0\"]") "\n");
        all = transactions_free(all);
}

static void test_errors_and_savepoints_leave_it_open(void **state) {
        bench *b = *state;
        entry(b, "CREATE TABLE t(v UNIQUE)", "INSERT INTO t VALUES(1)");
        assert_int_equal(run_queued(b, 0), RQ_OK);
        free(answers(b));
        transactions *all = transactions_of(b);
        client c = begin(b, all);
        run(&c, "INSERT INTO t VALUES(1)", "{\"results\":[{\"error\":\"UNIQUE constraint failed: t.v\"}]");
        run(&c, "SAVEPOINT a", "{\"results\":[{}]");
        run(&c, "INSERT INTO t VALUES(2)", WROTE(2));
        run(&c, "ROLLBACK TO a", "{\"results\":[{}]");
        run(&c, "INSERT INTO t VALUES(3)", WROTE(2));
        run(&c, "COMMIT",
            "{\"results\":[{\"error\":\"cannot commit - a transaction of several requests is ended by a request of its "
            "own\"}]");
        commit(&c);
        assert_answers(b, KEPT "\n");
        request(b, "SELECT group_concat(v) AS v FROM t");
        assert_answers(b, ROWS("v", "text", "[\"1,3\"]") "\n");
        all = transactions_free(all);
}

static void test_a_statement_may_end_it(void **state) {
        bench *b = *state;
        entry(b, "CREATE TABLE t(v UNIQUE)", "INSERT INTO t VALUES(1)");
        assert_int_equal(run_queued(b, 0), RQ_OK);
        free(answers(b));
        transactions *all = transactions_of(b);
        client c = begin(b, all);
        run(&c, "INSERT INTO t VALUES(2)", WROTE(2));
        assert_int_equal(step(&c, RQ__INTERACTIVE__STEP__RUN, "INSERT OR ROLLBACK INTO t VALUES(1)"), STEP_ENDED);
        assert_string_equal(c.answer, "{\"results\":[{\"error\":\"UNIQUE constraint failed: t.v\"}]");
        assert_int_equal(step(&c, RQ__INTERACTIVE__STEP__RUN, "SELECT 1"), STEP_MISSING);
        c = begin(b, all); /* the connection is good for the next one */
        run(&c, "SELECT count(*) AS n FROM t", ROWS("n", "integer", "[1]"));
        assert_int_equal(step(&c, RQ__INTERACTIVE__STEP__COMMIT, NULL), STEP_ENDED);
        assert_int_equal(c.entry.size, 0); /* nothing was changed */
        all = transactions_free(all);
}

/* Page numbers and counts are each node's own: what was told of them is nobody's business at the commit. */
static void test_what_differs_between_nodes_does_not_count(void **state) {
        bench *b = *state;
        entry(b, "CREATE TABLE t(v)");
        assert_int_equal(run_queued(b, 0), RQ_OK);
        free(answers(b));
        transactions *all = transactions_of(b);
        client c = begin(b, all);
        assert_int_equal(step(&c, RQ__INTERACTIVE__STEP__RUN, "PRAGMA page_count"), STEP_DONE);
        assert_int_equal(step(&c, RQ__INTERACTIVE__STEP__RUN, "SELECT * FROM sqlite_master WHERE name = 't'"),
                         STEP_DONE);
        run(&c, "INSERT INTO t VALUES(1)", WROTE(1));
        entry(b, "CREATE TABLE u AS WITH RECURSIVE n(i) AS (SELECT 1 UNION ALL SELECT i + 1 FROM n LIMIT 10000) SELECT "
                 "i FROM n");
        assert_int_equal(run_queued(b, 0), RQ_OK);
        free(answers(b));
        commit(&c);
        assert_answers(b, KEPT "\n");
        all = transactions_free(all);
}

/* Also where its entry runs again, because a neighbour has ended the batch's transaction. */
static void test_a_read_may_use_its_budget_up(void **state) {
        bench *b = *state;
        b->step_budget = 20000;
        entry(b, "CREATE TABLE t(v UNIQUE)", "INSERT INTO t VALUES(1)");
        assert_int_equal(run_queued(b, 0), RQ_OK);
        free(answers(b));
        transactions *all = transactions_of(b);
        client c = begin(b, all);
        run(&c, "INSERT INTO t VALUES(2)", WROTE(2));
        assert_int_equal(step(&c, RQ__INTERACTIVE__STEP__RUN,
                              "WITH RECURSIVE r(n) AS (SELECT 1 UNION ALL SELECT n + 1 FROM r) SELECT n FROM r WHERE n "
                              "% 500 = 0"),
                         STEP_DONE);
        assert_non_null(strstr(c.answer, "[500]"));
        assert_non_null(strstr(c.answer, "exceeded the step budget"));
        commit(&c);
        entry(b, "INSERT OR ROLLBACK INTO t VALUES(1)");
        assert_answers(b, KEPT "\n{\"results\":[{\"error\":\"UNIQUE constraint failed: t.v\"}]\n");
        all = transactions_free(all);
}

/* What follows a statement that ends the transaction is not kept without it, neither on the view nor when it runs
 * again. */
static void test_nothing_of_it_outlives_its_end(void **state) {
        bench *b = *state;
        entry(b, "CREATE TABLE a(id INTEGER PRIMARY KEY, money)", "INSERT INTO a VALUES(1, 100), (2, 0)",
              "CREATE TRIGGER g BEFORE UPDATE ON a WHEN new.money < 0 BEGIN SELECT RAISE(ROLLBACK, 'no money'); END");
        assert_int_equal(run_queued(b, 0), RQ_OK);
        free(answers(b));
        transactions *all = transactions_of(b);
        client first = begin(b, all), second = begin(b, all);
        for (int i = 0; i < 2; i++)
                assert_int_equal(step_of(i == 0 ? &first : &second, RQ__INTERACTIVE__STEP__RUN,
                                         "UPDATE a SET money = money - 90 WHERE id = 1",
                                         "UPDATE a SET money = money + 90 WHERE id = 2"),
                                 STEP_DONE);
        commit(&first);
        commit(&second);
        assert_int_equal(run_queued(b, 0), RQ_OK);
        free(answers(b));
        request(b, "SELECT group_concat(money) AS m FROM a");
        assert_answers(b, ROWS("m", "text", "[\"10,90\"]") "\n");
        client third = begin(b, all);
        assert_int_equal(step_of(&third, RQ__INTERACTIVE__STEP__RUN, "UPDATE a SET money = -1 WHERE id = 1",
                                 "UPDATE a SET money = 7 WHERE id = 2"),
                         STEP_ENDED);
        assert_string_equal(third.answer, "{\"results\":[{\"error\":\"no money\"}]");
        all = transactions_free(all);
}

/* A batch that one of its entries ends runs again: the settings of that entry are nothing to the others. */
static void test_its_settings_end_with_it(void **state) {
        bench *b = *state;
        entry(b, "CREATE TABLE p(id INTEGER PRIMARY KEY)", "CREATE TABLE c(p REFERENCES p(id))");
        assert_int_equal(run_queued(b, 0), RQ_OK);
        free(answers(b));
        transactions *all = transactions_of(b);
        client c = begin(b, all);
        assert_int_equal(step(&c, RQ__INTERACTIVE__STEP__RUN,
                              "PRAGMA foreign_keys=ON; CREATE TEMP TABLE x(a); INSERT INTO p VALUES(1)"),
                         STEP_DONE);
        assert_int_equal(step(&c, RQ__INTERACTIVE__STEP__COMMIT, NULL), STEP_ENDED);
        entry(b, "INSERT INTO c VALUES(7)"); /* without foreign keys it may */
        propose(&c);
        rq_buf_done(&c.entry);
        assert_answers(b, WROTE(1) "\n" KEPT "\n");
        all = transactions_free(all);
}

/* More than a cache holds, while the WAL moves on and begins anew. */
static void test_much_is_changed_while_others_write(void **state) {
        bench *b = *state;
        entry(b, "CREATE TABLE t(id INTEGER PRIMARY KEY, v)", "CREATE TABLE u(v)");
        assert_int_equal(run_queued(b, 0), RQ_OK);
        free(answers(b));
        transactions *all = transactions_of(b);
        client c = begin(b, all);
        for (int i = 0; i < 20; i++) {
                assert_int_equal(step(&c, RQ__INTERACTIVE__STEP__RUN,
                                      "INSERT INTO t(v) WITH RECURSIVE n(i) AS (SELECT 1 UNION ALL SELECT i + 1 FROM n "
                                      "LIMIT 1000) SELECT hex(randomblob(200)) FROM n"),
                                 STEP_DONE);
                entry(b, "INSERT INTO u WITH RECURSIVE n(i) AS (SELECT 1 UNION ALL SELECT i + 1 FROM n LIMIT 1000) "
                         "SELECT hex(randomblob(200)) FROM n");
                assert_int_equal(run_queued(b, 0), RQ_OK);
                assert_true(files_checkpoint(b->files, applier_state(b->applier), true) != RQ_EIO);
        }
        run(&c, "SELECT count(*) AS n FROM t", ROWS("n", "integer", "[20000]"));
        run(&c, "SELECT count(*) AS n FROM u", ROWS("n", "integer", "[0]"));
        run(&c, "PRAGMA integrity_check", ROWS("integrity_check", "text", "[\"ok\"]"));
        free(answers(b));
        assert_int_equal(step(&c, RQ__INTERACTIVE__STEP__COMMIT, NULL), STEP_ENDED);
        propose(&c);
        rq_buf_done(&c.entry);
        assert_int_equal(run_queued(b, 0), RQ_OK);
        char *got = answers(b);
        assert_string_equal(got, clash); /* u isn't empty any more */
        free(got);
        all = transactions_free(all);
}

/* --- at random -------------------------------------------------------------------------- */

enum { CLIENTS = 4, STEPS = 8 };

typedef struct told { char sql[120], answer[600]; } told;
typedef struct player { client c; bool open; told steps[STEPS]; int count; } player;

static void make_statement(rq_rng *rng, char sql[static 120]) {
        const unsigned id = (unsigned) rq_rng_below(rng, 5), v = (unsigned) rq_rng_below(rng, 100);
        switch (rq_rng_below(rng, 8)) {
        case 0: (void) snprintf(sql, 120, "INSERT INTO t(v) VALUES(%u)", v); return;
        case 1: (void) snprintf(sql, 120, "INSERT INTO t VALUES(%u, %u)", id, v); return;
        case 2: (void) snprintf(sql, 120, "DELETE FROM t WHERE id = %u", id); return;
        case 3: (void) snprintf(sql, 120, "SELECT count(*) AS n, sum(v) AS s FROM t"); return;
        case 4: (void) snprintf(sql, 120, "SELECT v FROM t WHERE id = %u", id); return;
        case 5: (void) snprintf(sql, 120, "INSERT INTO u(v) SELECT v FROM t WHERE id < %u RETURNING id, v", id); return;
        case 6: (void) snprintf(sql, 120, "SELECT id, v FROM u ORDER BY id DESC LIMIT 3"); return;
        default: (void) snprintf(sql, 120, "UPDATE t SET v = v + 1 WHERE id = %u", id); return;
        }
}

/* What the client was told, told again at the place in the log that its transaction has: by requests that go through
 * the applier of a second store, which has seen nothing but what was kept. */
static void tell_again(bench *serial, const player *p) {
        for (int i = 0; i < p->count; i++) {
                char expected[700];
                request(serial, p->steps[i].sql);
                (void) snprintf(expected, sizeof expected, "%s\n", p->steps[i].answer);
                assert_answers(serial, expected);
        }
}

static void test_what_is_kept_is_serial(void **state) {
        bench *b = *state, *serial = bench_new();
        rq_rng rng = rq_rng_seeded(7);
        player players[CLIENTS] = {0};
        int kept = 0, lost = 0;
        bench_open(serial);
        bench *both[] = { b, serial };
        for (int i = 0; i < 2; i++) {
                entry(both[i], "CREATE TABLE t(id INTEGER PRIMARY KEY, v)",
                      "CREATE TABLE u(id INTEGER PRIMARY KEY, v)");
                assert_int_equal(run_queued(both[i], 0), RQ_OK);
                free(answers(both[i]));
        }
        transactions *all = transactions_of(b);
        for (int turn = 0; turn < 3000; turn++) {
                player *p = &players[rq_rng_below(&rng, CLIENTS)];
                char sql[120];
                make_statement(&rng, sql);
                if (!p->open) {
                        p->c = begin(b, all);
                        p->open = true;
                        p->count = 0;
                } else if (p->count == STEPS || rq_rng_below(&rng, 4) == 0) {
                        p->open = false;
                        assert_int_equal(step(&p->c, RQ__INTERACTIVE__STEP__COMMIT, NULL), STEP_ENDED);
                        if (p->c.entry.size == 0) { /* it only read: as of its begin */
                                rq_buf_done(&p->c.entry);
                                continue;
                        }
                        propose(&p->c);
                        rq_buf_done(&p->c.entry);
                        assert_int_equal(run_queued(b, 0), RQ_OK);
                        char *got = answers(b);
                        if (strcmp(got, KEPT "\n") == 0) {
                                tell_again(serial, p);
                                kept++;
                        } else {
                                assert_string_equal(got, clash);
                                lost++;
                        }
                        free(got);
                } else {
                        assert_int_equal(step(&p->c, RQ__INTERACTIVE__STEP__RUN, sql), STEP_DONE);
                        told *said = &p->steps[p->count++];
                        memcpy(said->sql, sql, sizeof said->sql);
                        assert_true(strlen(p->c.answer) < sizeof said->answer);
                        memcpy(said->answer, p->c.answer, strlen(p->c.answer) + 1);
                }
        }
        assert_true(kept > 50 && lost > 50);
        char *one = content(b), *other = content(serial);
        assert_string_equal(one, other);
        free(one);
        free(other);
        all = transactions_free(all);
        bench_free(serial);
}

/* Its BEGIN was on its way through consensus, which waited for a leader. The ROLLBACK of a client that is gone doesn't
 * wait. */
/* The gateway reports the rollback before a thread has run it. */
static void test_no_step_overtakes_a_rollback(void **state) {
        bench *b = *state;
        transactions *all = transactions_of(b);
        client c = begin(b, all);
        Rq__Request query = RQ__REQUEST__INIT;
        Rq__Interactive interactive = RQ__INTERACTIVE__INIT;
        interactive.id = (ProtobufCBinaryData) { RQ_UUID_BYTES, c.id.bytes };
        interactive.step = RQ__INTERACTIVE__STEP__ROLLBACK;
        query.interactive = &interactive;
        transactions_note_arrival(all, &query);
        assert_int_equal(step(&c, RQ__INTERACTIVE__STEP__RUN, "SELECT 1"), STEP_MISSING);
        assert_int_equal(step(&c, RQ__INTERACTIVE__STEP__COMMIT, NULL), STEP_MISSING);
        assert_int_equal(step(&c, RQ__INTERACTIVE__STEP__ROLLBACK, NULL), STEP_ENDED);
        all = transactions_free(all);
}

static void test_what_is_rolled_back_does_not_begin(void **state) {
        bench *b = *state;
        transactions *all = transactions_of(b);
        transactions_stats stats;
        client c = { .b = b, .all = all, .id = rq_uuid_random() };
        assert_int_equal(step(&c, RQ__INTERACTIVE__STEP__ROLLBACK, NULL), STEP_MISSING);
        assert_int_equal(step(&c, RQ__INTERACTIVE__STEP__BEGIN, NULL), STEP_REFUSED);
        client other = begin(b, all);
        transactions_stats_get(all, &stats);
        assert_int_equal(stats.open, 1);
        assert_int_equal(step(&other, RQ__INTERACTIVE__STEP__ROLLBACK, NULL), STEP_ENDED);
        assert_int_equal(step(&other, RQ__INTERACTIVE__STEP__ROLLBACK, NULL), STEP_MISSING);
        assert_string_equal(other.answer, "it was rolled back");
        all = transactions_free(all);
}

/* A disk whose calls fail from one on, and are good again later: those of the test's thread, and not of checkpoints. */
typedef struct faulty_disk {
        files_io io;
        pthread_t thread;
        int calls, fails_at; /* fails_at 0: none */
        pthread_t cut_by;    /* who has emptied a file last */
} faulty_disk;

static bool fails(void *context) {
        faulty_disk *disk = context;
        if (!pthread_equal(disk->thread, pthread_self()))
                return false;
        errno = EIO;
        return ++disk->calls >= disk->fails_at && disk->fails_at > 0;
}

static ssize_t faulty_pread(void *context, int fd, void *data, size_t size, off_t offset) {
        return fails(context) ? -1 : files_io_kernel.pread(NULL, fd, data, size, offset);
}

static ssize_t faulty_pread_cached(void *context, int fd, void *data, size_t size, off_t offset) {
        return fails(context) ? -1 : files_io_kernel.pread_cached(NULL, fd, data, size, offset);
}

static ssize_t faulty_pwrite(void *context, int fd, const void *data, size_t size, off_t offset) {
        return fails(context) ? -1 : files_io_kernel.pwrite(NULL, fd, data, size, offset);
}

static int noted_truncate(void *context, int fd, off_t size) {
        faulty_disk *disk = context;
        if (size == 0)
                disk->cut_by = pthread_self();
        return files_io_kernel.truncate(NULL, fd, size);
}

static bench *bench_on(faulty_disk *disk) {
        bench *b = bench_new();
        *disk = (faulty_disk) { .io = files_io_kernel, .thread = pthread_self() };
        disk->io.context = disk;
        disk->io.pread = faulty_pread;
        disk->io.pread_cached = faulty_pread_cached;
        disk->io.pwrite = faulty_pwrite;
        disk->io.truncate = noted_truncate;
        b->io = &disk->io;
        bench_open(b);
        return b;
}

/* A full-text table takes counts that it couldn't read for zero, as long as its connection lives. */
static void test_a_failure_ends_the_connection(void **state) {
        enum { CALLS_MAX = 200 };
        faulty_disk disk;
        int failed = 0;
        (void) state;
        bench *b = bench_on(&disk);
        entry(b, "CREATE VIRTUAL TABLE f USING fts5(body)", "CREATE TABLE t(v)",
              "INSERT INTO t WITH RECURSIVE r(n) AS (SELECT 1 UNION ALL SELECT n + 1 FROM r LIMIT 3000) SELECT "
              "zeroblob(900) FROM r",
              "INSERT INTO f SELECT 'some words' FROM t LIMIT 100");
        assert_int_equal(run_queued(b, 0), RQ_OK);
        for (int at = 1; at < CALLS_MAX; at += SHORT_OR(4, 1)) {
                transactions *all = transactions_of(b);
                client c = begin(b, all);
                assert_int_equal(step(&c, RQ__INTERACTIVE__STEP__RUN, "UPDATE t SET v = randomblob(900)"), STEP_DONE);
                disk.calls = 0;
                disk.fails_at = at;
                const step_outcome outcome = step(&c, RQ__INTERACTIVE__STEP__RUN, "INSERT INTO f VALUES('more words')");
                disk.fails_at = 0;
                failed += outcome == STEP_BROKEN;
                if (outcome == STEP_DONE)
                        assert_int_equal(step(&c, RQ__INTERACTIVE__STEP__ROLLBACK, NULL), STEP_ENDED);
                c = begin(b, all);
                run(&c, "DELETE FROM f WHERE rowid = 7", "{\"results\":[{\"rows_affected\":1}]");
                all = transactions_free(all);
                if (outcome == STEP_DONE)
                        break;
        }
        assert_in_range(failed, 1, CALLS_MAX - 2);
        bench_free(b);
}

/* To a full-text table, a page that can't be had at once is a failure like any other. */
static void test_a_write_to_a_virtual_table_is_not_tried(void **state) {
        enum { CALLS = 12, TRIES = 30 };
        static const char insert[] = "INSERT INTO f VALUES('more words')";
        faulty_disk disk;
        (void) state;
        bench *b = bench_on(&disk);
        entry(b, "CREATE VIRTUAL TABLE f USING fts5(body)", "INSERT INTO f VALUES('some words')");
        assert_int_equal(run_queued(b, 0), RQ_OK);
        transactions *all = transactions_of(b);
        counted_clock_begin();
        for (int i = 0; i < CALLS * SHORT_OR(4, TRIES); i++) {
                client c = { .b = b, .all = all, .id = rq_uuid_random() };
                assert_int_equal(step(&c, RQ__INTERACTIVE__STEP__BEGIN, insert), STEP_DONE);
                assert_int_equal(step(&c, RQ__INTERACTIVE__STEP__ROLLBACK, NULL), STEP_ENDED);
                entry(b, "INSERT INTO f VALUES('other words')");
                assert_int_equal(run_queued(b, 0), RQ_OK);
                c.id = rq_uuid_random();
                disk.calls = 0;
                disk.fails_at = 1 + i % CALLS;
                assert_false(is_begun_at_once(&c, insert));
                assert_int_equal(disk.calls, 0);
                disk.fails_at = 0;
                c = begin(b, all);
                run(&c, "DELETE FROM f WHERE rowid = 1", "{\"results\":[{\"rows_affected\":1}]");
                assert_int_equal(step(&c, RQ__INTERACTIVE__STEP__ROLLBACK, NULL), STEP_ENDED);
        }
        counted_clock_end();
        all = transactions_free(all);
        bench_free(b);
}

/* A gateway resends BEGIN when it gets no response. The first copy may still be waiting for its turn. */
static void test_a_late_begin_keeps_the_statements(void **state) {
        bench *b = *state;
        entry(b, "CREATE TABLE t(v)");
        assert_int_equal(run_queued(b, 0), RQ_OK);
        transactions *all = transactions_of(b);
        client c = begin(b, all);
        assert_int_equal(step(&c, RQ__INTERACTIVE__STEP__BEGIN, NULL), STEP_DONE);
        assert_int_equal(step(&c, RQ__INTERACTIVE__STEP__RUN, "INSERT INTO t VALUES('kept')"), STEP_DONE);
        assert_int_equal(step(&c, RQ__INTERACTIVE__STEP__BEGIN, NULL), STEP_REFUSED);
        assert_int_equal(step(&c, RQ__INTERACTIVE__STEP__RUN, "SELECT v FROM t"), STEP_DONE);
        assert_non_null(strstr(c.answer, "kept"));
        all = transactions_free(all);
}

/* The thread that looks for them is the service's loop, which has no time to roll much back. */
static void test_a_large_one_that_is_overdue_ends_beside(void **state) {
        static const transaction_limits limits = { .wal_bytes_max = UINT64_MAX / 2 };
        static const char *const changes[] = { "INSERT INTO t VALUES(1)", "INSERT INTO t VALUES(zeroblob(6000000))" };
        faulty_disk disk;
        (void) state;
        bench *b = bench_on(&disk);
        entry(b, "CREATE TABLE t(v)");
        assert_int_equal(run_queued(b, 0), RQ_OK);
        for (int large = 0; large < 2; large++) {
                transactions *all;
                assert_int_equal(transactions_new(b->files, b->applier, &limits, &all), RQ_OK);
                client c = begin(b, all);
                disk.cut_by = pthread_self();
                assert_int_equal(step(&c, RQ__INTERACTIVE__STEP__RUN, changes[large]), STEP_DONE);
                (void) usleep(1000);
                transactions_tend(all, &(database_catalog) {0}, DEFAULT_DATABASE);
                assert_int_equal(step(&c, RQ__INTERACTIVE__STEP__RUN, changes[0]), STEP_MISSING);
                assert_string_equal(c.answer, "it was idle for longer than -transaction-idle-timeout");
                all = transactions_free(all);
                assert_int_equal(pthread_equal(disk.cut_by, pthread_self()) != 0, large == 0);
        }
        bench_free(b);
}

/* What AddressSanitizer's allocator, or else the system's, has given out. */
size_t __sanitizer_get_current_allocated_bytes(void) __attribute__((weak));
static size_t memory_used(void) {
        return __sanitizer_get_current_allocated_bytes != NULL ? __sanitizer_get_current_allocated_bytes()
                                                               : mallinfo2().uordblks + mallinfo2().hblkhd;
}

static void test_an_idle_connection_keeps_little(void **state) {
        enum { BYTES = 32 * 1024 * 1024 };
        bench *b = *state;
        entry(b, "CREATE TABLE t(v)");
        assert_int_equal(run_queued(b, 0), RQ_OK);
        transactions *all = transactions_of(b);
        client c = begin(b, all);
        char *sql = malloc(BYTES + 64);
        assert_non_null(sql);
        const int head = sprintf(sql, "INSERT INTO t VALUES('");
        memset(sql + head, 'x', BYTES);
        (void) strcpy(sql + head + BYTES, "')");
        const size_t before = memory_used();
        assert_int_equal(step(&c, RQ__INTERACTIVE__STEP__RUN, sql), STEP_DONE);
        assert_int_equal(step(&c, RQ__INTERACTIVE__STEP__COMMIT, NULL), STEP_ENDED);
        rq_buf_done(&c.entry);
        assert_in_range(memory_used(), 0, before + BYTES / 2);
        free(sql);
        all = transactions_free(all);
}

static void test_ended_transactions_leave_their_connections(void **state) {
        enum { OPEN = 16 };
        transactions *all = transactions_of(*state);
        transactions_stats stats;
        client clients[OPEN];
        for (int round = 0; round < 2; round++) {
                for (int i = 0; i < OPEN; i++)
                        clients[i] = begin(*state, all);
                transactions_stats_get(all, &stats);
                assert_int_equal(stats.spares, 0);
                for (int i = 0; i < OPEN; i++) {
                        run(&clients[i], "CREATE TABLE t(v)", "{\"results\":[{}]"); /* each was rolled back */
                        assert_int_equal(step(&clients[i], RQ__INTERACTIVE__STEP__ROLLBACK, NULL), STEP_ENDED);
                }
                transactions_stats_get(all, &stats);
                assert_int_equal(stats.spares, OPEN);
        }
        all = transactions_free(all);
}

/* Some file systems, such as tmpfs, cannot tell what is cached. */
static ssize_t pread_cached_anywhere(void *context, int fd, void *data, size_t size, off_t offset) {
        const ssize_t n = files_io_kernel.pread_cached(context, fd, data, size, offset);
        return n < 0 && errno == EOPNOTSUPP ? files_io_kernel.pread(context, fd, data, size, offset) : n;
}

/* Also when what it reads is in the WAL of others. A machine may be too slow for it once, but not always. */
static void test_a_quick_one_begins_at_once(void **state) {
        enum { TRIES = 200 };
        bench *b = *state;
        static files_io io;
        io = files_io_kernel;
        io.pread_cached = pread_cached_anywhere;
        bench_close(b);
        b->io = &io;
        bench_open(b);
        transactions *all = transactions_of(b);
        int at_once = 0;
        entry(b, "CREATE TABLE t(id INTEGER PRIMARY KEY, v)", "INSERT INTO t VALUES(1, 0)");
        counted_clock_begin();
        for (int i = 0; i < TRIES && at_once == 0; i++) {
                static const char read[] = "SELECT v FROM t WHERE id = 1";
                char expected[96];
                client c = { .b = b, .all = all, .id = rq_uuid_random() };
                entry(b, "UPDATE t SET v = v + 1");
                assert_int_equal(run_queued(b, 0), RQ_OK);
                (void) snprintf(expected, sizeof expected,
                                "{\"results\":[{\"columns\":[\"v\"],\"types\":[\"integer\"],\"values\":[[%d]]}]",
                                i + 1);
                if (is_begun_at_once(&c, read))
                        at_once++;
                else
                        assert_int_equal(step(&c, RQ__INTERACTIVE__STEP__BEGIN, read), STEP_DONE);
                assert_string_equal(c.answer, expected);
                assert_int_equal(step(&c, RQ__INTERACTIVE__STEP__ROLLBACK, NULL), STEP_ENDED);
        }
        counted_clock_end();
        assert_int_equal(at_once, 1);
        free(answers(b));
        all = transactions_free(all);
}

/* The commit checks what the steps have read, so they need SQLite's bugs exactly if the commit's level has them. */
static void test_steps_have_the_corrections_of_their_commit(void **state) {
        static const char read[] = "SELECT count(*) AS n FROM t WHERE 2 NOT IN (SELECT x FROM t)";
        static const struct { uint32_t cluster, commit; const char *rows; bool is_kept; } cases[] = {
                { SQL_RULES_0_6, SQL_RULES_0_6, ROWS("n", "integer", "[2]"), true },
                { SQL_RULES_0_7, SQL_RULES_0_6, ROWS("n", "integer", "[0]"), false },
                { SQL_RULES_0_6, SQL_RULES_0_6, ROWS("n", "integer", "[2]"), true },
                { SQL_RULES_0_7, SQL_RULES_0_7, ROWS("n", "integer", "[0]"), true }, /* the first write at that level */
                { SQL_RULES_0_6, SQL_RULES_0_6, ROWS("n", "integer", "[0]"), true }, /* the level never falls */
        };
        bench *b = *state;
        b->feature_level = SQL_RULES_0_6;
        entry(b, "CREATE TABLE t(x); CREATE INDEX i ON t(x DESC); INSERT INTO t VALUES(1), (NULL); CREATE TABLE u(v)");
        assert_int_equal(run_queued(b, 0), RQ_OK);
        free(answers(b));
        transactions *all = transactions_of(b);
        for (size_t i = 0; i < sizeof cases / sizeof cases[0]; i++) {
                client c = { .b = b, .all = all, .id = rq_uuid_random(), .feature_level = cases[i].cluster };
                assert_int_equal(step(&c, RQ__INTERACTIVE__STEP__BEGIN, NULL), STEP_DONE);
                run(&c, read, cases[i].rows);
                run(&c, "REPLACE INTO u(rowid) VALUES(1)", WROTE(1));
                b->feature_level = cases[i].commit;
                commit(&c);
                assert_answers(b, cases[i].is_kept ? KEPT "\n" : clash);
        }
        all = transactions_free(all);
}

int main(void) {
#define APPLIED(f) cmocka_unit_test_setup_teardown(f, setup, teardown)
        const struct CMUnitTest tests[] = {
                APPLIED(test_it_is_seen_by_nobody_until_it_is_kept),
                APPLIED(test_the_time_where_the_clock_is_off),
                APPLIED(test_what_it_saw_has_changed),
                APPLIED(test_steps_have_the_corrections_of_their_commit),
                APPLIED(test_what_is_rolled_back_does_not_begin),
                APPLIED(test_no_step_overtakes_a_rollback),
                APPLIED(test_a_quick_one_begins_at_once),
                APPLIED(test_ended_transactions_leave_their_connections),
                cmocka_unit_test(test_a_failure_ends_the_connection),
                cmocka_unit_test(test_a_write_to_a_virtual_table_is_not_tried),
                cmocka_unit_test(test_a_large_one_that_is_overdue_ends_beside),
                APPLIED(test_a_late_begin_keeps_the_statements),
                APPLIED(test_an_idle_connection_keeps_little),
                APPLIED(test_errors_and_savepoints_leave_it_open),
                APPLIED(test_a_statement_may_end_it),
                APPLIED(test_a_read_may_use_its_budget_up),
                APPLIED(test_what_differs_between_nodes_does_not_count),
                APPLIED(test_nothing_of_it_outlives_its_end),
                APPLIED(test_its_settings_end_with_it),
                APPLIED(test_much_is_changed_while_others_write),
                APPLIED(test_what_is_kept_is_serial),
        };
        return cmocka_run_group_tests(tests, NULL, NULL);
}
