/* Concurrent transactions on a real store, with the gateway's commit queue. Whatever commits must equal a serial run on
 * plain SQLite, which is given the ids that the clients were told. No id may be below SQLite's own choice there. */
#include "entries.h"

#include <inttypes.h>
#include <sqlite3.h>

#include "base/rng.h"
#include "core/commit_queue.h"
#include "seed.h"
#include "transactions/transactions.h"

enum { CLIENTS = 8, STEPS_MAX = 8, SQL_BYTES = 200, ANSWER_BYTES = 300, ROWS_MAX = 3 };

#define SCHEMA                                                                                                         \
        "CREATE TABLE account(id INTEGER PRIMARY KEY, v); CREATE TABLE orders(id INTEGER PRIMARY KEY, v);"             \
        "CREATE TABLE lines(id INTEGER PRIMARY KEY AUTOINCREMENT, v); CREATE TABLE \"no\"\"te\"(v);"                   \
        "CREATE TABLE audit(v); CREATE TRIGGER t AFTER INSERT ON orders BEGIN INSERT INTO audit VALUES(new.id); END;"  \
        "INSERT INTO account VALUES(0, 0), (1, 0), (2, 0), (3, 0), (4, 0), (5, 0), (6, 0), (7, 0)"

static const char *const tables[] = { "orders", "lines", "\"no\"\"te\"", "audit", "account" };
enum { ORDERS, LINES, NOTE, AUDIT };

typedef struct told {
        char sql[SQL_BYTES], answer[ANSWER_BYTES];
        int table, rows, value; /* of an insert; rows 0: it is none */
} told;

typedef struct client {
        rq_uuid id;
        queue_member *member; /* NULL: it is idle */
        bool is_plain, is_ready;
        told steps[STEPS_MAX];
        int count;
        rq_buf entry;
} client;

/* In percent. */
typedef struct odds { unsigned plain, unqueued, schema, rollback, wrong_floor, overtaken, disorder; } odds;
typedef struct tally { int committed, conflicts, gaps, overlaps; } tally;

typedef struct world {
        bench *b, *replica;
        transactions *all;
        commit_queue *queue;
        sqlite3 *plain;
        rq_rng rng;
        odds odds;
        tally tally;
        client clients[CLIENTS];
        client *log[CLIENTS]; /* proposed, and not yet applied */
        size_t log_count;
        uint64_t last_key;
} world;

static bool chance(world *w, unsigned percent) { return rq_rng_below(&w->rng, 100) < percent; }
static int below(world *w, int limit) { return (int) rq_rng_below(&w->rng, (uint64_t) limit); }

/* Applies the queued record on both nodes. */
static error_code apply(world *w) {
        assert_int_equal(rq_buf_append_bytes(&w->replica->records, rq_buf_bytes(&w->b->records)), RQ_OK);
        assert_int_equal(run_queued(w->replica, 0), RQ_OK);
        assert_int_equal(run_queued(w->b, 0), RQ_OK);
        assert_int_equal(w->b->out.count, 1);
        const error_code error = w->b->out.results[0].status.error;
        free(answers(w->b));
        free(answers(w->replica));
        return error;
}

static void write_directly(world *w, const char *sql) {
        entry(w->b, sql);
        assert_int_equal(apply(w), ERROR_NONE);
        assert_int_equal(sqlite3_exec(w->plain, sql, NULL, NULL, NULL), SQLITE_OK);
}

static int setup(void **state) {
        const transaction_limits limits = {
                .idle_us = 3600000000U, .open_us = 3600000000U, .wal_bytes_max = UINT64_MAX / 2
        };
        world *w = *state = calloc(1, sizeof *w);
        bench_open(w->b = bench_new());
        bench_open(w->replica = bench_new());
        assert_int_equal(sqlite3_open(":memory:", &w->plain), SQLITE_OK);
        write_directly(w, SCHEMA);
        assert_int_equal(transactions_new(w->b->files, w->b->applier, &limits, &w->all), RQ_OK);
        w->queue = commit_queue_new();
        return 0;
}

static int teardown(void **state) {
        world *w = *state;
        (void) commit_queue_free(w->queue);
        (void) transactions_free(w->all);
        bench_free(w->b);
        bench_free(w->replica);
        (void) sqlite3_close(w->plain);
        free(w);
        return 0;
}

/* --- the model ------------------------------------------------------------------------------ */

/* first_id: 0 lets SQLite choose. */
static void write_insert(const told *t, int64_t first_id, char sql[static SQL_BYTES]) {
        int n = snprintf(sql, SQL_BYTES, "INSERT INTO %s(rowid, v) VALUES", tables[t->table]);
        for (int i = 0; i < t->rows; i++) {
                char id[24] = "NULL";
                if (first_id != 0)
                        (void) snprintf(id, sizeof id, "%" PRId64, first_id + i);
                n += snprintf(sql + n, (size_t) (SQL_BYTES - n), "%s(%s, %d)", i > 0 ? ", " : "", id, t->value);
        }
}

static int64_t last_id_in(const told *t) {
        static const char key[] = "\"last_insert_id\":";
        const char *at = strstr(t->answer, key);
        return at != NULL ? strtoll(at + strlen(key), NULL, 10) : 0;
}

static void check_insert(world *w, const told *t) {
        char sql[SQL_BYTES];
        const int64_t last_id = last_id_in(t);
        assert_int_equal(sqlite3_exec(w->plain, "SAVEPOINT own_choice", NULL, NULL, NULL), SQLITE_OK);
        assert_int_equal(sqlite3_exec(w->plain, t->sql, NULL, NULL, NULL), SQLITE_OK);
        const int64_t own_choice = sqlite3_last_insert_rowid(w->plain);
        assert_int_equal(sqlite3_exec(w->plain, "ROLLBACK TO own_choice; RELEASE own_choice", NULL, NULL, NULL),
                         SQLITE_OK);
        assert_true(last_id >= own_choice);
        w->tally.gaps += last_id > own_choice;
        write_insert(t, last_id - t->rows + 1, sql);
        assert_int_equal(sqlite3_exec(w->plain, sql, NULL, NULL, NULL), SQLITE_OK);
}

/* Every other statement has a single integer as its result, or none. */
static void check_other(world *w, const told *t) {
        sqlite3_stmt *stmt;
        char expected[100] = "[{}]";
        assert_int_equal(sqlite3_prepare_v2(w->plain, t->sql, -1, &stmt, NULL), SQLITE_OK);
        if (sqlite3_step(stmt) == SQLITE_ROW)
                (void) snprintf(expected, sizeof expected, "\"values\":[[%lld]]", sqlite3_column_int64(stmt, 0));
        else if ((t->sql[0] == 'U' || t->sql[0] == 'D') && sqlite3_changes(w->plain) > 0)
                (void) snprintf(expected, sizeof expected, "[{\"rows_affected\":%d}]", sqlite3_changes(w->plain));
        assert_int_equal(sqlite3_finalize(stmt), SQLITE_OK);
        if (strstr(t->answer, expected) == NULL)
                fail_msg("%s: %s, but SQLite has %s", t->sql, t->answer, expected);
}

static void check_serially(world *w, const client *c) {
        sqlite3_set_last_insert_rowid(w->plain, 0);
        assert_int_equal(sqlite3_exec(w->plain, "BEGIN", NULL, NULL, NULL), SQLITE_OK);
        for (int i = 0; i < c->count; i++)
                (c->steps[i].rows > 0 ? check_insert : check_other)(w, &c->steps[i]);
        assert_int_equal(sqlite3_exec(w->plain, "COMMIT", NULL, NULL, NULL), SQLITE_OK);
}

static char *rows_of(sqlite3 *db, const char *sql) {
        sqlite3_stmt *stmt;
        assert_int_equal(sqlite3_prepare_v2(db, sql, -1, &stmt, NULL), SQLITE_OK);
        assert_int_equal(sqlite3_step(stmt), SQLITE_ROW);
        char *text = strdup((const char *) sqlite3_column_text(stmt, 0) ?: "");
        (void) sqlite3_finalize(stmt);
        return text;
}

static void check_rows(world *w, const char *table, const char *columns) {
        char sql[SQL_BYTES];
        (void) snprintf(sql, sizeof sql, "SELECT group_concat(%s) FROM %s NOT INDEXED", columns, table);
        char *expected = rows_of(w->plain, sql);
        for (int node = 0; node < 2; node++) {
                sqlite3 *reader;
                assert_int_equal(files_open_reader((node == 0 ? w->b : w->replica)->files, &reader), RQ_OK);
                char *found = rows_of(reader, sql);
                assert_string_equal(found, expected);
                free(found);
                (void) sqlite3_close(reader);
        }
        free(expected);
}

/* --- the gateway's part --------------------------------------------------------------------- */

/* The result must be given back. */
static step_outcome send_step(world *w, client *c, Rq__Interactive *step, const char *sql, step_result *result) {
        static const atomic_bool never = false;
        Rq__Request query = RQ__REQUEST__INIT;
        Rq__Statement statement = RQ__STATEMENT__INIT, *statements[] = { &statement };
        step_outcome outcome;
        statement.sql = (ProtobufCBinaryData) { sql != NULL ? strlen(sql) : 0, (uint8_t *) (uintptr_t) sql };
        step->id = (ProtobufCBinaryData) { RQ_UUID_BYTES, c->id.bytes };
        query.interactive = step;
        query.statements = statements;
        query.n_statements = sql != NULL;
        if (chance(w, 50) && transactions_try(w->all, &query, &outcome, result))
                return outcome;
        return transactions_step(w->all, &query, &never, NULL, NULL, result);
}

static step_outcome send_command(world *w, client *c, Rq__Interactive__Step kind, step_result *result) {
        Rq__Interactive step = RQ__INTERACTIVE__INIT;
        step.step = kind;
        return send_step(w, c, &step, NULL, result);
}

static void admit(world *w, client *c) {
        *c = (client) { .id = rq_uuid_random(), .member = commit_queue_admit(w->queue, ++w->last_key, 0) };
}

static void begin(world *w, client *c) {
        step_result result;
        admit(w, c);
        assert_int_equal(send_command(w, c, RQ__INTERACTIVE__STEP__BEGIN, &result), STEP_DONE);
        transactions_give_back(w->all, &result);
}

static void end(world *w, client *c, member_outcome outcome) {
        commit_queue_end(w->queue, c->member, outcome);
        rq_buf_done(&c->entry);
        c->member = NULL;
}

static void roll_back(world *w, client *c) {
        step_result result;
        assert_int_equal(send_command(w, c, RQ__INTERACTIVE__STEP__ROLLBACK, &result), STEP_ENDED);
        end(w, c, MEMBER_ABORTED);
}

static void spoil(world *w, Rq__IdFloor *floor) {
        static const int64_t extremes[] = { INT64_MIN, -1, 1, INT64_C(2) * ID_GAP_MAX, INT64_MAX };
        floor->id = chance(w, 50) ? extremes[below(w, 5)] : floor->id + below(w, 20) - 10;
        floor->skip = chance(w, 20) ? UINT32_MAX : (uint32_t) below(w, 3);
}

static void run(world *w, client *c) {
        told *t = &c->steps[c->count++];
        Rq__Interactive step = RQ__INTERACTIVE__INIT;
        Rq__IdFloor floor = RQ__ID_FLOOR__INIT, *list = &floor;
        id_floor floors[ID_FLOORS_MAX];
        insert_plan plan = {0};
        step_result result;
        insert_plan_add(&plan, rq_bytes_text(t->sql));
        if (plan.count > 0 && c->member->state != MEMBER_OVERTAKEN) {
                if (commit_queue_reserve(w->queue, c->member, &plan, 0, floors))
                        step.write_lock = RQ__INTERACTIVE__WRITE_LOCK__TAKEN;
                floor.table = floors[0].table;
                floor.id = floors[0].id;
                floor.skip = floors[0].skip;
                if (chance(w, w->odds.wrong_floor))
                        spoil(w, &floor);
                step.floors = &list;
                step.n_floors = 1;
                w->tally.overlaps += commit_queue_first(w->queue) != c->member;
        }
        assert_int_equal(send_step(w, c, &step, t->sql, &result), STEP_DONE);
        assert_int_equal(result.status.error, ERROR_NONE);
        assert_int_equal(result.status.floor_count, step.n_floors);
        (void) snprintf(t->answer, sizeof t->answer, "%.*s", (int) result.answer.size, result.answer.data);
        if (step.n_floors > 0)
                commit_queue_note(w->queue, c->member, floors, result.status.generated, 1);
        transactions_give_back(w->all, &result);
}

static void prepare_commit(world *w, client *c) {
        static const uint8_t origin[2 + 2 + RQ_UUID_BYTES] = { 0x0a, 2 + RQ_UUID_BYTES, 0x0a, RQ_UUID_BYTES, 9 };
        step_result result;
        assert_int_equal(send_command(w, c, RQ__INTERACTIVE__STEP__COMMIT, &result), STEP_ENDED);
        c->is_ready = result.status.transaction == TX_PREPARED;
        assert_int_equal(rq_buf_append(&c->entry, origin, sizeof origin), RQ_OK);
        assert_int_equal(rq_buf_append_bytes(&c->entry, result.answer), RQ_OK);
        transactions_give_back(w->all, &result);
        if (!c->is_ready)
                end(w, c, MEMBER_ABORTED);
}

static bool is_in_log(const world *w, const client *c) {
        for (size_t i = 0; i < w->log_count; i++)
                if (w->log[i] == c)
                        return true;
        return false;
}

static void propose(world *w, client *c) {
        if (!member_is_queued(c->member) || chance(w, w->odds.disorder) || commit_queue_propose(w->queue, c->member))
                w->log[w->log_count++] = c;
}

static void apply_next(world *w) {
        client *c = w->log[0];
        memmove((void *) w->log, (void *) (w->log + 1), --w->log_count * sizeof(client *));
        if (c->is_plain) {
                write_directly(w, c->steps[0].sql);
                end(w, c, MEMBER_ABORTED);
                return;
        }
        queue_kind(w->b, RECORD_SQL, RECORD_CRITICAL, rq_buf_bytes(&c->entry));
        const error_code error = apply(w);
        assert_true(error == ERROR_NONE || error == ERROR_TRANSACTION_CONFLICT);
        ++*(error == ERROR_NONE ? &w->tally.committed : &w->tally.conflicts);
        if (error == ERROR_NONE)
                check_serially(w, c);
        end(w, c, MEMBER_FINISHED);
}

/* --- workloads ------------------------------------------------------------------------------ */

static void plan_insert(told *t, int table, int rows, int value) {
        *t = (told) { .table = table, .rows = rows, .value = value };
        write_insert(t, 0, t->sql);
}

static int last_id_told(const client *c) {
        for (int i = c->count - 1; i >= 0; i--)
                if (c->steps[i].rows > 0)
                        return (int) last_id_in(&c->steps[i]);
        return 0;
}

/* Writes the client's next statement. False: it commits. */
typedef bool workload(world *w, const client *c, told *t);

static bool orders(world *w, const client *c, told *t) {
        if (c->count == 0)
                (void) snprintf(t->sql, SQL_BYTES, "SELECT v FROM account WHERE id = %d", (int) (c - w->clients));
        else
                plan_insert(t, c->count == 1 ? ORDERS : LINES, c->count == 1 ? 1 : 2, last_id_told(c));
        return c->count < 3;
}

static bool has_savepoint(const client *c) {
        for (int i = 0; i < c->count; i++)
                if (strcmp(c->steps[i].sql, "SAVEPOINT s") == 0)
                        return true;
        return false;
}

static bool anything(world *w, const client *c, told *t) {
        const int account = below(w, 8), id = last_id_told(c), table = below(w, 3);
        switch (below(w, c->count < 2 ? 12 : 17)) {
        case 0: (void) snprintf(t->sql, SQL_BYTES, "UPDATE account SET v = v + 1 WHERE id = %d", account); break;
        case 1: (void) snprintf(t->sql, SQL_BYTES, "SELECT v FROM account WHERE id = %d", account); break;
        case 2: (void) snprintf(t->sql, SQL_BYTES, "SELECT last_insert_rowid()"); break;
        case 3: (void) snprintf(t->sql, SQL_BYTES, "UPDATE %s SET v = -v WHERE rowid = %d", tables[table], id); break;
        case 4:
                (void) snprintf(t->sql, SQL_BYTES, "DELETE FROM %s WHERE rowid BETWEEN %d AND %d", tables[table],
                                id - 2 * below(w, 3), id);
                break;
        case 5: (void) snprintf(t->sql, SQL_BYTES, "%s", has_savepoint(c) ? "ROLLBACK TO s" : "SAVEPOINT s"); break;
        case 6:
                if (chance(w, 30))
                        (void) snprintf(t->sql, SQL_BYTES, "SELECT count(*) FROM %s", tables[below(w, 4)]);
                else
                        plan_insert(t, AUDIT, 1, id);
                break;
        case 7: case 8: case 9: case 10: case 11: plan_insert(t, table, 1 + below(w, ROWS_MAX), id); break;
        default: return false;
        }
        return true;
}

static void change_schema(world *w) {
        char sql[SQL_BYTES];
        const int number = (int) ++w->last_key;
        switch (below(w, 4)) {
        case 0: (void) snprintf(sql, sizeof sql, "CREATE INDEX i%d ON lines(v)", number); break;
        case 1: (void) snprintf(sql, sizeof sql, "ALTER TABLE orders ADD c%d", number); break;
        case 2: (void) snprintf(sql, sizeof sql, "DROP TABLE %s; CREATE TABLE [no\"te](v)", tables[NOTE]); break;
        default: (void) snprintf(sql, sizeof sql, "DELETE FROM orders WHERE id > (SELECT max(id) - 3 FROM orders)");
        }
        write_directly(w, sql);
}

/* One from another node joins no queue. */
static void start_plain(world *w, client *c) {
        insert_plan plan = {0};
        admit(w, c);
        c->is_plain = c->is_ready = true;
        plan_insert(&c->steps[0], below(w, 2), 1 + below(w, ROWS_MAX), -1);
        insert_plan_add(&plan, rq_bytes_text(c->steps[0].sql));
        if (!chance(w, w->odds.unqueued))
                commit_queue_place(w->queue, c->member, &plan, 0);
        propose(w, c);
}

static void take_turn(world *w, client *c, workload *next, bool may_start) {
        if (c->member == NULL && may_start)
                (chance(w, w->odds.plain) ? start_plain : begin)(w, c);
        else if (c->member == NULL || is_in_log(w, c))
                return;
        else if (c->is_ready)
                propose(w, c);
        else if (chance(w, w->odds.rollback))
                roll_back(w, c);
        else if (c->member->state == MEMBER_PLACED && chance(w, w->odds.overtaken))
                commit_queue_overtake(w->queue, c->member);
        else if (c->count < STEPS_MAX && next(w, c, &c->steps[c->count]))
                run(w, c);
        else
                prepare_commit(w, c);
}

static bool is_idle(const world *w) {
        for (int i = 0; i < CLIENTS; i++)
                if (w->clients[i].member != NULL)
                        return false;
        return true;
}

static tally play(world *w, uint64_t seed, workload *next, int clients, odds chances, int total) {
        w->rng = rq_rng_seeded(seed);
        w->odds = chances;
        w->tally = (tally) {0};
        for (bool may_start = true; may_start || !is_idle(w);
             may_start = w->tally.committed + w->tally.conflicts < total) {
                if (w->log_count > 0 && chance(w, 20))
                        apply_next(w);
                else if (chance(w, 10) && chance(w, w->odds.schema))
                        change_schema(w);
                else
                        take_turn(w, &w->clients[below(w, clients)], next, may_start);
        }
        for (size_t i = 0; i < sizeof tables / sizeof tables[0]; i++)
                check_rows(w, tables[i], "rowid || ':' || v");
        check_rows(w, "sqlite_sequence", "name || ':' || seq");
        print_message("seed %" PRIu64 ": %d committed, %d conflicts, %d gaps, %d overlaps\n", seed, w->tally.committed,
                      w->tally.conflicts, w->tally.gaps, w->tally.overlaps);
        return w->tally;
}

static void test_orders_commit_without_conflicts_or_gaps(void **state) {
        const tally t = play(*state, 1, orders, CLIENTS, (odds) {0}, 100);
        assert_true(t.conflicts == 0 && t.gaps == 0 && t.overlaps > 100);
}

static void test_rollbacks_and_plain_inserts_cause_no_conflict(void **state) {
        (void) play(*state, 2, orders, 1, (odds) {0}, 1); /* it learns what an order inserts */
        const tally t = play(*state, 2, orders, CLIENTS, (odds) { .plain = 40, .rollback = 8 }, 100);
        assert_true(t.conflicts == 0 && t.gaps > 0);
}

static void test_commits_out_of_order_conflict(void **state) {
        assert_true(play(*state, 3, orders, CLIENTS, (odds) { .disorder = 100 }, 60).conflicts > 10);
}

static void test_a_lone_client_gets_the_ids_of_sqlite(void **state) {
        const tally t = play(*state, 4, anything, 1, (odds) { .plain = 20, .rollback = 8 }, 200);
        assert_true(t.conflicts == 0 && t.gaps == 0);
}

static void test_what_commits_is_serial_on_plain_sqlite(void **state) {
        static const odds chances[] = {
                { .plain = 20, .unqueued = 30, .schema = 10, .rollback = 4, .overtaken = 2 },
                { .plain = 10, .schema = 10, .rollback = 4, .wrong_floor = 30, .disorder = 10 },
        };
        for (uint64_t seed = 1; seed <= SHORT_OR(2, 20); seed++) {
                const tally t = play(*state, seed, anything, CLIENTS, chances[seed % 2], 150);
                assert_true(t.committed > 20 && t.conflicts > 10 && t.gaps > 5);
        }
}

static size_t read_sample(const char *path, uint8_t *to, size_t size_max) {
        FILE *f = fopen(path, "rb");
        assert_non_null(f);
        const size_t size = fread(to, 1, size_max, f);
        (void) fclose(f);
        return size;
}

/* The sample inserts an order under the floor 2. Version 0.5 ignores floors, so below their level all nodes must. */
static void test_the_golden_entry_by_level(void **state) {
        uint8_t sample[256];
        const size_t size = read_sample(RQ_GOLDEN_DIR "/sql-entry-floors-v1.bin", sample, sizeof sample);
        (void) state;
        for (uint32_t level = ID_FLOORS_LEVEL - 1; level <= ID_FLOORS_LEVEL; level++) {
                const bool knows = level == ID_FLOORS_LEVEL;
                bench *b = bench_new();
                bench_open(b);
                b->feature_level = level;
                entry(b, SCHEMA);
                entry(b, "BEGIN CONCURRENT; INSERT INTO lines(v) VALUES(1); COMMIT");
                queue_kind(b, RECORD_SQL, RECORD_CRITICAL, rq_bytes_of(sample, size));
                request(b, "SELECT max(id) FROM orders");
                assert_int_equal(run_queued(b, 0), RQ_OK);
                assert_int_equal(b->out.results[1].status.error, knows ? ERROR_NONE : ERROR_SQLITE_ERROR);
                assert_int_equal(b->out.results[2].status.error, knows ? ERROR_NONE : ERROR_TRANSACTION_CONFLICT);
                char *text = answers(b);
                assert_non_null(strstr(text, knows ? "[[2]]" : "[[null]]"));
                free(text);
                bench_free(b);
        }
}

/* Its step updates an account, and then inserts the account 8. */
#define WRITES_SAMPLE RQ_GOLDEN_DIR "/sql-entry-writes-v1.bin"

static void test_a_duplicate_key_by_level(void **state) {
        static const struct { uint32_t level; const char *other; error_code error; } cases[] = {
                { SQL_RULES_0_7, "DELETE FROM account WHERE id = 2", ERROR_NONE },
                { SQL_RULES_0_7, "INSERT INTO account VALUES(8, 1)", ERROR_SQLITE_CONSTRAINT_PRIMARYKEY },
                { SQL_RULES_0_6, "INSERT INTO account VALUES(8, 1)", ERROR_TRANSACTION_CONFLICT },
                { SQL_RULES_0_7, "UPDATE account SET id = 8 WHERE id = 1", ERROR_TRANSACTION_CONFLICT },
        };
        uint8_t sample[256];
        const size_t size = read_sample(WRITES_SAMPLE, sample, sizeof sample);
        (void) state;
        for (size_t i = 0; i < sizeof cases / sizeof cases[0]; i++) {
                bench *b = bench_new();
                bench_open(b);
                b->feature_level = cases[i].level;
                entry(b, SCHEMA);
                entry(b, cases[i].other);
                queue_kind(b, RECORD_SQL, RECORD_CRITICAL, rq_bytes_of(sample, size));
                request(b, "SELECT count(*) FROM account WHERE id = 1 AND v = 1");
                assert_int_equal(run_queued(b, 0), RQ_OK);
                assert_int_equal(b->out.results[2].status.request_error, cases[i].error);
                char *text = answers(b);
                assert_non_null(strstr(text, cases[i].error == ERROR_NONE ? "[[1]]" : "[[0]]"));
                free(text);
                bench_free(b);
        }
}

/* A follower may propose an entry twice. The first one leaves a record only under the transaction's own key. */
static void test_a_lost_race_is_not_applied_the_second_time(void **state) {
        static const uint8_t keys[] = { 0x12, 10, 0x0a, 1, 'k', 0x1a, 1, 'b', 0x22, 2, 0, 't' }; /* with `before` */
        static const uint8_t codes[] = { 0xd0, 0x01, 1 };
        static const struct { const char *other; error_code error; } cases[] = {
                { "INSERT INTO account VALUES(8, 1)", ERROR_SQLITE_CONSTRAINT_PRIMARYKEY },
                { "DELETE FROM account", ERROR_TRANSACTION_CONFLICT },
        };
        uint8_t body[256];
        (void) state;
        memcpy(body, keys, sizeof keys);
        memcpy(body + sizeof keys, codes, sizeof codes);
        const size_t head = sizeof keys + sizeof codes;
        const size_t size = head + read_sample(WRITES_SAMPLE, body + head, sizeof body - head);
        for (size_t i = 0; i < sizeof cases / sizeof cases[0]; i++) {
                bench *b = bench_new();
                bench_open(b);
                b->feature_level = SQL_RULES_0_7;
                entry(b, SCHEMA);
                entry(b, cases[i].other);
                queue_kind(b, RECORD_SQL, RECORD_CRITICAL, rq_bytes_of(body, size));
                queue_kind(b, RECORD_SQL, RECORD_CRITICAL, rq_bytes_of(body, size));
                assert_int_equal(run_queued(b, 0), RQ_OK);
                assert_int_equal(b->out.results[2].status.request_error, cases[i].error);
                assert_int_equal(b->out.results[3].status.request_error, cases[i].error);
                free(answers(b));
                bench_free(b);
        }
}

int main(void) {
#define IN_WORLD(f) cmocka_unit_test_setup_teardown(f, setup, teardown)
        const struct CMUnitTest tests[] = {
                IN_WORLD(test_orders_commit_without_conflicts_or_gaps),
                IN_WORLD(test_rollbacks_and_plain_inserts_cause_no_conflict),
                IN_WORLD(test_commits_out_of_order_conflict),
                IN_WORLD(test_a_lone_client_gets_the_ids_of_sqlite),
                IN_WORLD(test_what_commits_is_serial_on_plain_sqlite),
                cmocka_unit_test(test_the_golden_entry_by_level),
                cmocka_unit_test(test_a_duplicate_key_by_level),
                cmocka_unit_test(test_a_lost_race_is_not_applied_the_second_time),
        };
        return cmocka_run_group_tests(tests, NULL, NULL);
}
