/* The commit queue, and what it reads from statements. It also runs against a real store, in
 * tests/unit/store/test_concurrent_transactions.c. */
#include <setjmp.h>
#include <stdarg.h>
#include <stddef.h>
#include <stdint.h>

#include <cmocka.h>

#include "core/commit_queue.h"
#include "core/insert_history.h"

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

static void test_shapes_ignore_values(void **state) {
        (void) state;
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

int main(void) {
        const struct CMUnitTest tests[] = {
                cmocka_unit_test(test_inserts_are_found_in_the_text),
                cmocka_unit_test(test_shapes_ignore_values),
                cmocka_unit_test(test_only_members_that_share_a_table_wait),
                cmocka_unit_test(test_an_insert_without_a_generated_id_keeps_no_place),
        };
        return cmocka_run_group_tests(tests, NULL, NULL);
}
