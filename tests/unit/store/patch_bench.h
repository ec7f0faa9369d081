/* Undos that are planned and executed on one store. */
#ifndef RQ_TEST_PATCH_BENCH_H
#define RQ_TEST_PATCH_BENCH_H

#include "undo_bench.h"

#include "undo/planner.h"

static inline rq_buf make_plan(bench *b, uint64_t first, uint64_t last, const char *table) {
        const rq_bytes name = rq_bytes_text(table);
        const change_filter filter = { .tables = &name, .table_count = name.size > 0, .bytes_max = 4096 };
        planner *p = planner_new(&(planner_request) { .files = b->files, .database = applier_changes(b->applier),
                                                      .first = first, .last = last });
        planner_state state = PLANNER_WORKING;
        bool has_lock = false;
        rq_buf plan = {0}, part = {0};
        assert_int_equal(rq_buf_append(&plan, LOAD_PLAN_MAGIC, LOAD_CHANGES_MAGIC_BYTES), RQ_OK);
        while (state < PLANNER_FINISHED) {
                part.size = 0;
                state = planner_step(p, &filter, has_lock, &part);
                has_lock |= state == PLANNER_CAUGHT_UP;
                assert_int_equal(rq_buf_append_bytes(&plan, rq_buf_bytes(&part)), RQ_OK);
        }
        assert_int_equal(state, PLANNER_FINISHED);
        rq_buf_done(&part);
        (void) planner_free(p);
        return plan;
}

static inline char *respond(bench *b) {
        assert_int_equal(run_queued(b, 0), RQ_OK);
        return answers(b);
}

static inline char *undo(bench *b, uint64_t first, uint64_t last, const char *table) {
        rq_buf plan = make_plan(b, first, last, table);
        load(b, &plan);
        rq_buf_done(&plan);
        return respond(b);
}

#endif
