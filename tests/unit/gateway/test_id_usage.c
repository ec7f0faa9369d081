/* Random clients on a commit queue and a model of the tables: how many ids they use up, and how often ids conflict. */
#include <setjmp.h>
#include <stdarg.h>
#include <stddef.h>
#include <stdint.h>

#include <cmocka.h>

#include "core/commit_queue.h"
#include "seed.h"

enum { ORDERS = 1, LINES, TABLES, CLIENTS_MAX = 12, IMPORT_ROWS_MIN = 200, IMPORT_ROWS_MAX = 2000 };

typedef enum import_form { ONE_STATEMENT, ROW_BY_ROW, PLAIN_REQUEST, IMPORT_FORMS } import_form;

typedef struct job {
        uint32_t orders, lines; /* each order is followed by that many lines; without orders, they come once */
        bool in_bulk;           /* one statement for each table */
} job;

typedef struct client {
        job job;
        queue_member *member;
        uint32_t done[TABLES];
        int64_t first[TABLES], last[TABLES]; /* last: at first, the highest id of its snapshot */
} client;

typedef struct world {
        commit_queue *queue;
        unsigned short random[3];
        uint64_t last_key;
        int64_t top[TABLES]; /* the highest committed ids */
} world;

typedef struct usage { int64_t rows, ids, commits, conflicts; } usage;

/* The small transactions. */
typedef struct workload { uint32_t clients, lines_min, lines_max; bool has_orders, in_bulk; } workload;

static uint32_t between(world *w, uint32_t low, uint32_t high) {
        return low + (uint32_t) nrand48(w->random) % (high - low + 1);
}

static world new_world(uint64_t round) {
        const uint64_t seed = (test_seed() + (round << 32)) * 0x9e3779b97f4a7c15;
        world w = { .queue = commit_queue_new(),
                    .random = { (uint16_t) (seed >> 16), (uint16_t) (seed >> 32), (uint16_t) (seed >> 48) } };
        assert_non_null(w.queue);
        return w;
}

static uint32_t rows_of(const job *j, uint32_t table) {
        return table == ORDERS ? j->orders : j->lines * (j->orders > 0 ? j->orders : 1);
}

static void begin(world *w, client *c, job j) {
        *c = (client) { .job = j, .member = commit_queue_admit(w->queue, ++w->last_key, 0),
                        .last = { [ORDERS] = w->top[ORDERS], [LINES] = w->top[LINES] } };
}

/* Runs the next statement. False: none is left. */
static bool insert(world *w, client *c) {
        const bool has_all_lines = c->job.in_bulk || c->done[LINES] == c->done[ORDERS] * c->job.lines;
        const uint32_t table = c->done[ORDERS] < c->job.orders && has_all_lines ? ORDERS : LINES;
        const uint32_t left = rows_of(&c->job, table) - c->done[table], rows = c->job.in_bulk ? left : 1;
        if (left == 0)
                return false;
        const insert_plan plan = { .count = 1, .inserts = { { .table = table, .rows = rows } } };
        id_floor floors[ID_FLOORS_MAX];
        if (commit_queue_reserve(w->queue, c->member, &plan, 0, floors))
                c->last[table] = w->top[table];
        const int64_t own = c->last[table] + 1 + floors[0].skip;
        const id_range ids = { floors[0].id > own ? floors[0].id : own, rows };
        commit_queue_note(w->queue, c->member, floors, &ids, 1);
        c->first[table] = c->first[table] ?: ids.first;
        c->last[table] = ids.first + rows - 1;
        c->done[table] += rows;
        return true;
}

static void finish(world *w, client *c, usage *u) {
        bool conflicts = false;
        for (uint32_t table = ORDERS; table < TABLES; table++)
                conflicts |= c->done[table] > 0 && c->first[table] <= w->top[table];
        for (uint32_t table = ORDERS; !conflicts && table < TABLES; table++) {
                if (c->done[table] == 0)
                        continue;
                u->rows += c->done[table];
                u->ids += c->last[table] - w->top[table];
                w->top[table] = c->last[table];
        }
        u->conflicts += conflicts;
        u->commits += !conflicts;
        commit_queue_end(w->queue, c->member, MEMBER_FINISHED);
        c->member = NULL;
}

static job small_job(world *w, const workload *l) {
        return (job) { l->has_orders, between(w, l->lines_min, l->lines_max), l->in_bulk };
}

static job import_job(world *w, const workload *l, bool in_bulk) {
        const uint32_t rows = between(w, IMPORT_ROWS_MIN, IMPORT_ROWS_MAX);
        const uint32_t orders = !l->has_orders ? 0 : between(w, 0, 1) == 0 ? 1 : rows;
        return (job) { orders, orders > 1 ? 2 : rows, in_bulk };
}

/* Runs that many small transactions, interleaved at random with each other and with the importer, if there is one. */
static void run(world *w, const workload *l, uint32_t count, client *importer, usage *u) {
        client clients[CLIENTS_MAX] = {0};
        for (uint32_t open = importer != NULL; count > 0 || open > 0;) {
                const uint32_t i = between(w, 0, l->clients - (importer == NULL));
                client *c = importer != NULL && i == l->clients ? importer : &clients[i];
                if (c->member == NULL && c != importer && count > 0) {
                        begin(w, c, small_job(w, l));
                        count--;
                        open++;
                } else if (c->member != NULL && (c->member->state == MEMBER_COMMITTING || !insert(w, c)) &&
                           commit_queue_propose(w->queue, c->member)) {
                        finish(w, c, c == importer ? &(usage) {0} : u);
                        open--;
                }
        }
}

static void run_plain_import(world *w, job j) {
        const insert_plan plan = { .count = 1 + (j.orders > 0),
                                   .inserts = { { .table = LINES, .rows = rows_of(&j, LINES) },
                                                { .table = ORDERS, .rows = j.orders } } };
        queue_member *m = commit_queue_admit(w->queue, ++w->last_key, 0);
        commit_queue_place(w->queue, m, &plan, 0);
        assert_true(commit_queue_propose(w->queue, m));
        for (uint32_t table = ORDERS; table < TABLES; table++)
                w->top[table] += rows_of(&j, table);
        commit_queue_end(w->queue, m, MEMBER_ABORTED);
}

static void run_import(world *w, const workload *l, import_form form, uint32_t small_count) {
        const job j = import_job(w, l, form != ROW_BY_ROW);
        client importer;
        if (form == PLAIN_REQUEST) {
                run_plain_import(w, j);
                return;
        }
        begin(w, &importer, j);
        run(w, l, small_count, &importer, &(usage) {0});
}

static workload random_workload(world *w, uint32_t lines_min, uint32_t lines_max) {
        const uint32_t clients = between(w, 2, CLIENTS_MAX), form = between(w, 0, 3);
        return (workload) { clients, lines_min, lines_max, .has_orders = form & 1, .in_bulk = form & 2 };
}

/* Imports come first, rarely or often, alone or in the middle of small transactions. */
static void test_imports_do_not_make_later_transactions_use_up_ids(void **state) {
        static const uint32_t lines_max[] = { 1, 4, 12 };
        (void) state;
        for (uint64_t round = 0; round < test_rounds(150, 5000); round++) {
                world w = new_world(round);
                const workload l = random_workload(&w, 1, lines_max[round % 3]);
                const uint32_t period = between(&w, 4, 150), overlapping = between(&w, 0, 1) * l.clients;
                usage u = {0};
                run(&w, &l, between(&w, 0, 1) * 200, NULL, &(usage) {0});
                while (u.commits < 400) {
                        run_import(&w, &l, (import_form) between(&w, 0, IMPORT_FORMS - 1), overlapping);
                        run(&w, &l, period, NULL, &u);
                }
                /* Each reserves the largest small size, which is less than twice the mean. Conflicts leave gaps too. */
                if (u.ids > (l.lines_max == 1 ? u.rows : 5 * u.rows / 2))
                        fail_msg("round %" PRIu64 ": %" PRId64 " rows used %" PRId64 " ids", round, u.rows, u.ids);
                (void) commit_queue_free(w.queue);
        }
}

static void test_ids_are_dense_soon_after_a_series_of_imports(void **state) {
        (void) state;
        for (uint64_t round = 0; round < test_rounds(10, 500); round++) {
                world w = new_world(round);
                const workload l = random_workload(&w, 1, 1);
                usage u = {0};
                for (int i = 0; i < 50; i++)
                        run_import(&w, &l, ONE_STATEMENT, 0);
                run(&w, &l, 4, NULL, &(usage) {0});
                run(&w, &l, 200, NULL, &u);
                assert_int_equal(u.ids, u.rows);
                (void) commit_queue_free(w.queue);
        }
}

static void test_varying_sizes_rarely_conflict(void **state) {
        static const uint32_t ranges[][2] = { { 1, 4 }, { 1, 20 }, { 1, 50 }, { 100, 100 }, { 50, 200 } };
        enum { RANGES = sizeof ranges / sizeof ranges[0], COUNT = 2000 };
        (void) state;
        for (uint64_t round = 0; round < test_rounds(25, 1000); round++) {
                world w = new_world(round);
                const uint32_t *range = ranges[round % RANGES];
                const workload l = random_workload(&w, range[0], range[1]);
                usage u = {0};
                run(&w, &l, 50, NULL, &(usage) {0});
                while (u.commits + u.conflicts < COUNT) {
                        if (between(&w, 0, 1) == 0)
                                run_import(&w, &l, ONE_STATEMENT, 0);
                        run(&w, &l, COUNT / 10, NULL, &u);
                }
                if (u.conflicts > (range[1] <= 20 ? COUNT / 200 : COUNT / 30))
                        fail_msg("round %" PRIu64 ": %" PRId64 " conflicts with %u to %u lines", round, u.conflicts,
                                 range[0], range[1]);
                (void) commit_queue_free(w.queue);
        }
}

int main(void) {
        const struct CMUnitTest tests[] = {
                cmocka_unit_test(test_imports_do_not_make_later_transactions_use_up_ids),
                cmocka_unit_test(test_ids_are_dense_soon_after_a_series_of_imports),
                cmocka_unit_test(test_varying_sizes_rarely_conflict),
        };
        return cmocka_run_group_tests(tests, NULL, NULL);
}
