/* The decisions behind concurrent transactions and the write lock, without I/O. The commit queue also runs against a
 * real store, in tests/unit/store/test_concurrent_transactions.c. */
#include <setjmp.h>
#include <stdarg.h>
#include <stddef.h>
#include <stdint.h>

#include <cmocka.h>

#include "core/commit_queue.h"
#include "core/conflict_debts.h"
#include "core/insert_history.h"
#include "core/lock_machine.h"

static uint32_t table(const char *name) { return table_name_hash(rq_bytes_text(name)); }

static insert_plan plan_of(const char *sql) {
        insert_plan plan = {0};
        insert_plan_add(&plan, rq_bytes_text(sql));
        return plan;
}

static void test_inserts_are_found_in_the_text(void **state) {
        static const struct { const char *sql, *table; uint32_t rows; } cases[] = {
                { "insert into T values(1)", "t", 1 },
                { "/* x */ REPLACE INTO main . \"a\"\"b\"(v, w) VALUES(f(1), (2)), (3, ')('),(4, 4)", "a\"b", 3 },
                { "INSERT INTO [t](v) VALUES(1), (2) ON CONFLICT(v) DO UPDATE SET v = (3) RETURNING (id)", "t", 2 },
                { "WITH n(i) AS (VALUES(1), (2)) INSERT INTO `t` SELECT * FROM n", "t", 1 },
                { "INSERT INTO t DEFAULT VALUES; SELECT (1); INSERT INTO t VALUES(1), (2)", "t", 3 },
                { "UPDATE u SET v = 1; INSERT INTO t VALUES(1)", "t", 1 },
                { "SELECT 'into t' -- INTO t", NULL, 0 },
                { "CREATE TRIGGER x AFTER INSERT ON u BEGIN INSERT INTO t VALUES(1); END", NULL, 0 },
                { "INSERT INTO", NULL, 0 },
        };
        (void) state;
        for (size_t i = 0; i < sizeof cases / sizeof cases[0]; i++) {
                const insert_plan plan = plan_of(cases[i].sql);
                assert_int_equal(plan.count, cases[i].table != NULL);
                assert_int_equal(plan.inserts[0].table, cases[i].table != NULL ? table(cases[i].table) : 0);
                assert_int_equal(plan.inserts[0].rows, cases[i].rows);
                assert_int_equal(plan.changes_schema, cases[i].sql[0] == 'C');
        }
        const insert_plan many = plan_of("INTO a; INTO b; INTO c; INTO d; INTO e; INTO f; INTO g; INTO h; INTO i");
        assert_int_equal(many.count, ID_FLOORS_MAX);
        assert_int_equal(table("Orders"), 0x325e96ec); /* log entries contain it */
}

static void test_modes_and_shapes(void **state) {
        (void) state;
        assert_int_equal(sql_begin_mode_of(rq_bytes_text("begin /**/ Concurrent TRANSACTION")), SQL_BEGINS_CONCURRENT);
        assert_int_equal(sql_begin_mode_of(rq_bytes_text("BEGIN TRANSACTION concurrent")), SQL_BEGINS_CONCURRENT);
        static const char *const mistakes[][2] = {
                { "BEGIN EXCLUSIV", "EXCLUSIV" },       { "begin concurent transaction", "concurent" },
                { "BEGIN IMMEDIATE CONCURRENT", "CONCURRENT" },
                { "BEGIN TRANSACTION immediat", "" },   { "BEGIN DEFERRED READ ONLY", "" },
                { "BEGIN WORK ISOLATION LEVEL SERIALIZABLE", "" },
        };
        for (size_t i = 0; i < sizeof mistakes / sizeof mistakes[0]; i++)
                assert_true(rq_bytes_equal(sql_begin_mistake(rq_bytes_text(mistakes[i][0])),
                                           rq_bytes_text(mistakes[i][1])));
        assert_int_equal(sql_begin_mode_of(rq_bytes_text("BEGIN EXCLUSIVE")), SQL_BEGINS_EXCLUSIVE);
        const uint32_t shape = sql_shape_hash(rq_bytes_text("SELECT v FROM \"a\" WHERE id = 12 AND w = 'x'"));
        assert_int_equal(sql_shape_hash(rq_bytes_text("select v from \"a\"\nwhere id=3.5 and w='y''z'")), shape);
        assert_int_not_equal(sql_shape_hash(rq_bytes_text("SELECT v FROM \"b\" WHERE id = 12 AND w = 'x'")), shape);
}

/* Runs an insert whose own choice of id would be `own`. Returns its first id. */
static int64_t insert(commit_queue *q, queue_member *m, const char *sql, int64_t own, bool needs_current) {
        const insert_plan plan = plan_of(sql);
        id_floor floors[ID_FLOORS_MAX];
        assert_int_equal(commit_queue_reserve(q, m, &plan, 0, floors), needs_current);
        const id_range ids = { floors[0].id > own ? floors[0].id : own + floors[0].skip, plan.inserts[0].rows };
        commit_queue_note(q, m, floors, &ids, 1);
        return ids.first;
}

static void test_only_members_that_share_a_table_wait(void **state) {
        commit_queue *q = commit_queue_new();
        queue_member *a = commit_queue_admit(q, 1, 0), *b = commit_queue_admit(q, 2, 0);
        queue_member *c = commit_queue_admit(q, 3, 0);
        (void) state;
        assert_int_equal(insert(q, a, "INSERT INTO t VALUES(1)", 10, true), 10);
        assert_int_equal(insert(q, b, "INSERT INTO t VALUES(1)", 7, false), 11);
        assert_int_equal(insert(q, c, "INSERT INTO other VALUES(1)", 1, true), 1);
        assert_int_equal(insert(q, b, "INSERT INTO u VALUES(1), (2)", 5, true), 7); /* a will need as many */
        assert_int_equal(insert(q, a, "INSERT INTO u VALUES(1), (2)", 5, true), 5);
        assert_true(commit_queue_propose(q, c));
        assert_false(commit_queue_propose(q, b));
        b->waiter = 1;
        assert_null(commit_queue_next_ready(q));
        assert_ptr_equal(commit_queue_next_due(q), a);
        commit_queue_overtake(q, a);
        assert_ptr_equal(commit_queue_next_ready(q), b);
        assert_true(commit_queue_propose(q, b));
        assert_null(commit_queue_first(q));
        assert_false(commit_queue_sweep(q, 1));
        assert_true(commit_queue_find(q, 1) == NULL && commit_queue_find(q, 2) == b);
        (void) commit_queue_free(q);
}

static void test_an_insert_without_a_generated_id_keeps_no_place(void **state) {
        commit_queue *q = commit_queue_new();
        queue_member *m = commit_queue_admit(q, 1, 0);
        const insert_plan plan = plan_of("INSERT INTO t VALUES(1)");
        id_floor floors[ID_FLOORS_MAX];
        (void) state;
        for (int i = 0; i <= INSERT_KEYED_STEPS; i++) {
                assert_int_equal(commit_queue_reserve(q, m, &plan, 0, floors), i < INSERT_KEYED_STEPS);
                commit_queue_note(q, m, floors, &(id_range) {0}, 1);
                assert_true(m->state == MEMBER_OPEN && commit_queue_first(q) == NULL);
        }
        (void) commit_queue_free(q);
}

static void test_a_large_transaction_is_forgotten(void **state) {
        insert_history h = {0};
        (void) state;
        insert_history_note(&h, 1, 2, 100000);
        for (int i = 0; i < 2 * INSERT_PERIOD_COMMITS; i++) {
                assert_int_equal(insert_history_rows(&h, 1, 2), INSERT_ROWS_MAX);
                insert_history_age(&h, 1);
                insert_history_note(&h, 1, 2, 3);
        }
        assert_int_equal(insert_history_rows(&h, 1, 2), 3);
        for (uint32_t i = 0; i < INSERT_RECORDS_MAX; i++)
                insert_history_note(&h, 5, i, 1);
        assert_int_equal(insert_history_rows(&h, 1, 2), 0);
}

/* Waves of `clients` transactions begin together. Of those without the lock, every n-th conflicts. */
static void count_outcomes(unsigned clients, unsigned nth, unsigned total, unsigned *ret_locked,
                           unsigned *ret_conflicts) {
        conflict_debts debts = {0};
        *ret_locked = *ret_conflicts = 0;
        for (unsigned begun = 0, unlocked = 0; begun < total; begun += clients) {
                transaction_run run = { .shape = 7, .begun_us = begun };
                unsigned wave = 0;
                for (run.statement = 100 + begun; run.statement < 100 + begun + clients; run.statement++)
                        ++*(conflict_debts_need_lock(&debts, &run) ? ret_locked : &wave);
                assert_false(conflict_debts_need_lock(&debts, &(transaction_run) { 8, 9, begun }));
                for (; wave > 0; wave--, run.statement--) {
                        const bool conflicts = ++unlocked % nth == 0;
                        *ret_conflicts += conflicts;
                        conflict_debts_note(&debts, &run, conflicts, begun + clients);
                }
        }
}

/* One transaction always conflicts, while many others of its shape commit. Returns the attempt that gets the lock. */
static unsigned attempts_until_locked(unsigned took_us, bool repeats_values) {
        conflict_debts debts = {0};
        uint64_t now_us = 1;
        for (unsigned attempt = 1; attempt < 10; attempt++) {
                const transaction_run victim = { 7, repeats_values ? 50 : 50 + attempt, now_us };
                if (conflict_debts_need_lock(&debts, &victim))
                        return attempt;
                conflict_debts_note(&debts, &victim, true, now_us += took_us);
                for (uint32_t i = 0; i < 2 * CONFLICT_COST; i++) { /* during its pause */
                        const transaction_run other = { 7, 1000 + i, now_us };
                        if (!conflict_debts_need_lock(&debts, &other))
                                conflict_debts_note(&debts, &other, false, now_us + 100);
                }
                now_us += 200;
        }
        return 0;
}

static void test_no_transaction_starves(void **state) {
        (void) state;
        assert_int_equal(attempts_until_locked(100, true), CONFLICT_STREAK + 1);
        assert_int_equal(attempts_until_locked(10000, false), CONFLICT_STREAK + 1);
}

static void test_conflicts_stay_rare_and_rare_ones_cost_nothing(void **state) {
        unsigned locked, conflicts;
        (void) state;
        for (unsigned clients = 1; clients <= 256; clients *= 4) {
                for (unsigned nth = 1; nth <= 16; nth *= 2) {
                        count_outcomes(clients, nth, 50000, &locked, &conflicts);
                        assert_true(conflicts < 50000 / 25);
                }
                count_outcomes(clients, 100, 50000, &locked, &conflicts);
                assert_int_equal(locked, 0);
        }
}

static void test_the_lock_can_always_become_free(void **state) {
        (void) state;
        for (lock_state s = LOCK_FREE; s < LOCK_STATES; s++) {
                assert_int_equal(lock_state_after(lock_state_after(s, LOCK_ON_CANCEL), LOCK_ON_RELEASE), LOCK_FREE);
                assert_int_equal(lock_state_after(lock_state_after(s, LOCK_ON_RELEASE), LOCK_ON_CANCEL), LOCK_FREE);
                for (lock_event e = 0; e < LOCK_EVENTS; e++) {
                        const lock_state next = lock_state_after(s, e);
                        if (next == LOCK_HELD && s != LOCK_HELD) /* no holder runs before the queue is drained */
                                assert_true(s == LOCK_DRAINING && e == LOCK_ON_DRAINED);
                        if (next != LOCK_INVALID && lock_blocks_writes(s) && !lock_blocks_writes(next))
                                assert_true(e == LOCK_ON_RELEASE || e == LOCK_ON_KEEP);
                }
        }
}

int main(void) {
        const struct CMUnitTest tests[] = {
                cmocka_unit_test(test_inserts_are_found_in_the_text),
                cmocka_unit_test(test_modes_and_shapes),
                cmocka_unit_test(test_only_members_that_share_a_table_wait),
                cmocka_unit_test(test_an_insert_without_a_generated_id_keeps_no_place),
                cmocka_unit_test(test_a_large_transaction_is_forgotten),
                cmocka_unit_test(test_conflicts_stay_rare_and_rare_ones_cost_nothing),
                cmocka_unit_test(test_no_transaction_starves),
                cmocka_unit_test(test_the_lock_can_always_become_free),
        };
        return cmocka_run_group_tests(tests, NULL, NULL);
}
