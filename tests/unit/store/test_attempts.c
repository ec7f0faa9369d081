/* Deadlines and fences (docs/internals/retries.md#deadlines): random attempts of many requests reach the log in any
 * order, and the store must treat each entry as a model does. RQ_SEED repeats one history. */
#include "entries.h"

#include "kept_answer.h"

enum { SEEDS = 6, REQUESTS = 12, PLACES = 3, ENTRIES = 500, SECOND_US = 1000 * 1000 };

typedef enum outcome { RUNS, REPLAYED, FOREIGN, LATE, FENCED, FENCES, OUTCOMES } outcome;

/* One client request. Two neighbours share a key, and differ in their user or their deadline. */
typedef struct client {
        uint64_t user, deadline_us;
        uint32_t keep_s, fence;
        unsigned runs[PLACES];
} client;

typedef struct record {
        uint64_t user, end_us;
        unsigned row;
} record;

typedef struct model {
        client clients[REQUESTS];
        record records[REQUESTS / 2][PLACES];
        unsigned rows;
        rq_rng rng;
} model;

typedef struct event {
        unsigned client, place, attempt;
        bool fences;
} event;

static unsigned seen[OUTCOMES];

static uint64_t below(model *m, uint64_t limit) { return rq_rng_below(&m->rng, limit); }

static void begin_request(model *m, unsigned i, uint64_t clock_us) {
        const client *other = &m->clients[i ^ 1];
        client c = { .user = 1 + (below(m, 4) == 0), .deadline_us = clock_us + below(m, 4 * SECOND_US),
                     .keep_s = below(m, 4) == 0 ? 1 + (uint32_t) below(m, 5) : 0 };
        if (c.user != other->user && other->deadline_us > clock_us && other->fence == 0 && other->user != 0 &&
            other->deadline_us > m->clients[i].deadline_us)
                c.deadline_us = other->deadline_us;
        m->clients[i] = c;
}

/* Records outlive their deadline by a few milliseconds, in which either outcome is right: see avoid_margins(). */
static outcome apply_to_model(model *m, const event *e, uint64_t clock_us, bool has_deadlines) {
        client *c = &m->clients[e->client];
        record *r = &m->records[e->client / 2][e->place];
        if (!e->fences && clock_us <= r->end_us)
                return r->user != 0 && r->user != c->user ? FOREIGN : REPLAYED;
        if (has_deadlines && clock_us > c->deadline_us)
                return LATE;
        if (has_deadlines && e->attempt < c->fence)
                return FENCED;
        if (e->fences) {
                c->fence = e->attempt;
                return FENCES;
        }
        const uint64_t life_us = c->keep_s != 0 ? c->keep_s * UINT64_C(1000000) : has_deadlines ? 1 : KEPT_ANSWER_US;
        *r = (record) { .user = has_deadlines ? c->user : 0, .end_us = clock_us + life_us - 1, .row = ++m->rows };
        if (has_deadlines && r->end_us < c->deadline_us)
                r->end_us = c->deadline_us;
        c->runs[e->place]++;
        return RUNS;
}

static void avoid_margins(const model *m, const event *e, uint64_t *clock_us) {
        const uint64_t end_us = m->records[e->client / 2][e->place].end_us;
        if (*clock_us > end_us && *clock_us <= end_us + 5000)
                *clock_us = end_us + 5001;
}

static void queue_event(bench *b, const client *c, const event *e) {
        static uint8_t sql[] = "INSERT INTO t VALUES(NULL)";
        uint8_t incarnation[RQ_UUID_BYTES] = { 9 }, room[KEPT_KEY_BYTES_MAX], body[512],
                name[] = { (uint8_t) ('a' + e->client / 2), 0, 'h', (uint8_t) e->place };
        Rq__Origin origin = RQ__ORIGIN__INIT;
        Rq__Statement statement = RQ__STATEMENT__INIT, *statements[] = { &statement };
        Rq__IdempotencyKey key = RQ__IDEMPOTENCY_KEY__INIT;
        Rq__SqlEntry entry = RQ__SQL_ENTRY__INIT;
        origin.incarnation = (ProtobufCBinaryData) { sizeof incarnation, incarnation };
        statement.sql = (ProtobufCBinaryData) { sizeof sql - 1, sql };
        key.session = (ProtobufCBinaryData) { sizeof name, name };
        if (e->fences)
                key.session = (ProtobufCBinaryData) {
                        kept_fence_key(room, rq_bytes_of(name, 1), c->deadline_us, c->user).size, room
                };
        key.user = c->user;
        key.keep_s = c->keep_s;
        key.deadline_us = c->deadline_us;
        key.ends_at_deadline = c->keep_s == 0;
        key.attempt = e->attempt;
        key.fences = e->fences;
        entry.origin = &origin;
        entry.idempotency = &key;
        entry.statements = statements;
        entry.n_statements = !e->fences;
        queue_kind(b, RECORD_SQL, RECORD_CRITICAL, rq_bytes_of(body, rq__sql_entry__pack(&entry, body)));
}

static void expect(rq_buf *expected, outcome o, unsigned row) {
        static const char late[] = KEPT_LATE_TEXT, foreign[] = KEPT_OF_OTHER_USER_TEXT;
        static const char *const errors[OUTCOMES] = {
                [FOREIGN] = foreign, [LATE] = late, [FENCED] = KEPT_SUPERSEDED_TEXT
        };
        seen[o]++;
        if (errors[o] != NULL)
                assert_true(rq_buf_printf(expected, "{\"results\":[{\"error\":\"%s\"}],\"error\":\"%s\"\n", errors[o],
                                          errors[o]) >= 0);
        else if (o == FENCES)
                assert_true(rq_buf_append_text(expected, "{\"results\":[]\n") >= 0);
        else
                assert_true(rq_buf_printf(expected, "{\"results\":[{\"last_insert_id\":%u,\"rows_affected\":1}]\n",
                                          row) >= 0);
}

static int64_t count(bench *b, const char *sql) {
        sqlite3 *db;
        sqlite3_stmt *stmt;
        assert_int_equal(files_open_reader(b->files, &db), RQ_OK);
        assert_int_equal(sqlite3_prepare_v2(db, sql, -1, &stmt, NULL), SQLITE_OK);
        assert_int_equal(sqlite3_step(stmt), SQLITE_ROW);
        const int64_t found = sqlite3_column_int64(stmt, 0);
        (void) sqlite3_finalize(stmt);
        assert_int_equal(sqlite3_close(db), SQLITE_OK);
        return found;
}

static void compare(bench *b, rq_buf *expected) {
        assert_int_equal(rq_buf_append(expected, "", 1), RQ_OK);
        assert_answers(b, (const char *) expected->data);
        expected->size = 0;
}

static void advance(model *m, const event *e, bench *b) {
        const uint64_t edge_us = m->clients[e->client].deadline_us + below(m, 2);
        if (below(m, 25) == 0 && edge_us > b->clock_us) /* the last microsecond in time, or the first late one */
                b->clock_us = edge_us;
        else
                b->clock_us += below(m, below(m, 100) == 0 ? 6 * SECOND_US : 20000);
        avoid_margins(m, e, &b->clock_us);
}

static void run_history(uint64_t seed, uint32_t level) {
        const bool has_deadlines = level >= SQL_RULES_0_4;
        model m = { .rng = rq_rng_seeded(seed) };
        rq_buf expected = {0};
        bench *b = bench_new();
        print_message("seed %llu, level %u\n", (unsigned long long) seed, (unsigned) level);
        b->feature_level = level;
        bench_open(b);
        entry(b, "CREATE TABLE t(id INTEGER PRIMARY KEY)");
        assert_answers(b, "{\"results\":[{}]\n");
        for (unsigned i = 0; i < ENTRIES; i++) {
                const event e = { .client = (unsigned) below(&m, REQUESTS), .place = (unsigned) below(&m, PLACES),
                                  .attempt = 1 + (unsigned) below(&m, 4),
                                  .fences = has_deadlines && below(&m, 4) == 0 };
                const client *c = &m.clients[e.client];
                if (c->user == 0 || (b->clock_us > c->deadline_us && below(&m, 2) == 0))
                        begin_request(&m, e.client, b->clock_us);
                advance(&m, &e, b);
                const outcome o = apply_to_model(&m, &e, b->clock_us, has_deadlines);
                expect(&expected, o, m.records[e.client / 2][e.place].row);
                assert_true(!has_deadlines || c->runs[e.place] <= 1);
                queue_event(b, c, &e);
                if (below(&m, 60) > 0)
                        continue;
                compare(b, &expected);
                bench_close(b);
                bench_open(b);
        }
        compare(b, &expected);
        assert_int_equal(count(b, "SELECT count(*) FROM t"), m.rows);

        b->clock_us += 20 * SECOND_US;
        for (unsigned place = 0; place < PLACES && has_deadlines; place++)
                queue_event(b, &(client) { .deadline_us = b->clock_us + SECOND_US },
                            &(event) { .client = REQUESTS, .place = place });
        assert_int_equal(run_queued(b, 0), RQ_OK);
        assert_true(!has_deadlines || count(b, "SELECT count(*) FROM sqlite_rq_answers") == PLACES);
        free(answers(b));
        rq_buf_done(&expected);
        bench_free(b);
}

static void test_store_follows_the_model(void **state) {
        const char *only = getenv("RQ_SEED");
        (void) state;
        for (uint64_t seed = 1; seed <= (only != NULL ? 1 : SEEDS); seed++)
                run_history(only != NULL ? strtoull(only, NULL, 10) : seed, SQL_RULES_0_4);
        for (size_t o = 0; o < OUTCOMES && only == NULL; o++)
                assert_true(seen[o] >= 20);
}

static void test_older_entries_have_no_deadline(void **state) {
        (void) state;
        run_history(1, SQL_RULES_0_3);
}

/* A retry that finds its fence relies on finding every record of its request, however many there are. */
static void test_a_fence_is_removed_first(void **state) {
        enum { WRITES = 200 };
        bench *b = bench_new();
        const client c = { .user = 1, .deadline_us = b->clock_us + SECOND_US };
        (void) state;
        bench_open(b);
        entry(b, "CREATE TABLE t(id INTEGER PRIMARY KEY)");
        for (unsigned place = 0; place < WRITES; place++)
                queue_event(b, &c, &(event) { .place = place, .attempt = 1 });
        queue_event(b, &c, &(event) { .attempt = 2, .fences = true });
        b->clock_us += 10 * SECOND_US;
        queue_event(b, &(client) { .deadline_us = b->clock_us }, &(event) { .client = 2 });
        assert_int_equal(run_queued(b, 0), RQ_OK);
        assert_in_range(count(b, "SELECT count(*) FROM sqlite_rq_answers"), 2, WRITES);
        assert_int_equal(count(b, "SELECT count(*) FROM sqlite_rq_answers WHERE substr(key, 2, 2) = x'0066'"), 0);
        free(answers(b));
        bench_free(b);
}

int main(void) {
        const struct CMUnitTest tests[] = {
                cmocka_unit_test(test_store_follows_the_model),
                cmocka_unit_test(test_older_entries_have_no_deadline),
                cmocka_unit_test(test_a_fence_is_removed_first),
        };
        return cmocka_run_group_tests(tests, NULL, NULL);
}
