/* Changes of rows begin and end with the transaction that switches them. */
#include "apply/row_changes.h"
#include "entries.h"

typedef struct fixture {
        bench *b;
        store_state state;
        row_changes changes;
} fixture;

static void open_changes(fixture *f) {
        rq_buf problem = {0};
        const files_options options = {0};
        store_state ignored;
        const change_log_options keeping = { .io = &files_io_kernel, .store_fd = f->b->dir_fd };
        assert_int_equal(files_open_with(&options, f->b->dir_fd, f->b->dir, f->b->dir_fd, &f->b->files, &ignored,
                                         &problem), RQ_OK);
        f->changes = (row_changes) {0};
        assert_int_equal(row_changes_open(&f->changes, f->b->files, &f->state, &keeping), RQ_OK);
}

static void close_changes(fixture *f) {
        row_changes_close(&f->changes, f->state.index);
        f->b->files = files_free(f->b->files);
}

/* One transaction, which leads to the next entry. */
static bool commit(fixture *f, uint64_t changes_from) {
        store_state next = f->state;
        next.index++;
        next.changes_from = changes_from;
        assert_int_equal(row_changes_write(&f->changes, &f->state, &next), RQ_OK);
        f->state = next;
        return row_changes_committed(&f->changes, &f->state);
}

static void assert_kept(const fixture *f, uint64_t oldest) {
        const change_log_span span = change_log_span_get(f->changes.log);
        assert_int_equal(span.on, oldest != 0);
        assert_true((f->changes.capture != NULL) == (oldest != 0));
        assert_int_equal(faccessat(f->b->dir_fd, "changes", F_OK, 0), oldest != 0 ? 0 : -1);
        if (oldest != 0)
                assert_int_equal(span.oldest, oldest);
}

static void test_switching(void **state) {
        fixture f = { .b = bench_new(), .state = { .database_id = { { 1 } } } };
        (void) state;
        open_changes(&f);
        assert_kept(&f, 0);
        assert_false(commit(&f, 0));
        assert_true(commit(&f, 2));
        assert_kept(&f, 3);
        assert_false(commit(&f, 2));
        close_changes(&f);
        open_changes(&f); /* goes on where it was */
        assert_kept(&f, 3);
        row_changes_drop(&f.changes, &f.state);
        assert_kept(&f, 4);
        assert_true(commit(&f, 0));
        assert_kept(&f, 0);
        close_changes(&f);
        bench_free(f.b);
}

/* The commit fails, and is done again. */
static void test_a_commit_that_fails(void **state) {
        fixture f = { .b = bench_new(), .state = { .database_id = { { 1 } } } };
        (void) state;
        open_changes(&f);
        store_state next = f.state;
        next.index = next.changes_from = 1;
        assert_int_equal(row_changes_write(&f.changes, &f.state, &next), RQ_OK);
        row_changes_failed(&f.changes);
        assert_null(f.changes.capture);
        assert_true(commit(&f, 1));
        assert_kept(&f, 2);
        close_changes(&f);
        bench_free(f.b);
}

int main(void) {
        const struct CMUnitTest tests[] = {
                cmocka_unit_test(test_switching),
                cmocka_unit_test(test_a_commit_that_fails),
        };
        return cmocka_run_group_tests_name("row_changes", tests, NULL, NULL);
}
