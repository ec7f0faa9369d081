/* The summary of recorded changes that GET /db/undo returns. */
#include "undo_bench.h"

#include "changes/change_sums.h"

#define T(counts) "{\"table\":\"t\"," counts "}"
#define REQUEST(index, ms, rows, counts)                                                              \
        "{\"index\":" index ",\"commit_timestamp\":176722560000" ms ",\"rows\":" rows ",\"tables\":[" T(counts) "]}"

static void test_sums(void **state) {
        bench *b = started_at(RECORD_FEATURE_LEVEL);
        change_filter filter = {0};
        change_cursor cursor = { .index = 2 };
        change_place place = {0}, next;
        change_span span;
        rq_buf piece = {0}, out = {0};
        (void) state;
        entry(b, "CREATE TABLE t(id INTEGER PRIMARY KEY, a)");
        entry(b, "INSERT INTO t VALUES(1, 1), (2, 2), (3, 3)");
        entry(b, "DELETE FROM t WHERE id < 3", "UPDATE t SET a = 2");
        entry(b, "INSERT INTO t VALUES(7, 1)");
        run(b);
        change_sums *sums = change_sums_new();
        while (change_log_read(applier_changes(b->applier), cursor.index, &place, &next, &piece, &span) == RQ_OK) {
                assert_int_equal(change_sums_add(sums, rq_buf_bytes(&piece), span.goes_on, &filter, &cursor), RQ_OK);
                place = next;
                piece.size = 0;
        }
        assert_int_equal(change_sums_write(sums, &out), RQ_OK);
        assert_int_equal(rq_buf_append(&out, "", 1), RQ_OK);
        assert_string_equal((char *) out.data,
                            "{\"from\":2,\"to\":5,\"from_timestamp\":1767225600001,\"to_timestamp\":1767225600004,"
                            "\"requests\":3,\"tables\":[" T("\"inserted\":4,\"updated\":1,\"deleted\":2") "],"
                            "\"largest\":[" REQUEST("4", "3", "3", "\"updated\":1,\"deleted\":2") ","
                            REQUEST("3", "2", "3", "\"inserted\":3") "," REQUEST("5", "4", "1", "\"inserted\":1")
                            "],\"schema_changes\":1,\"schema\":[{\"index\":2,\"sql\":"
                            "\"CREATE TABLE t(id INTEGER PRIMARY KEY, a)\"}]");
        (void) change_sums_free(sums);
        rq_buf_done(&piece);
        rq_buf_done(&out);
        bench_free(b);
}

int main(void) {
        const struct CMUnitTest tests[] = { cmocka_unit_test(test_sums) };
        return cmocka_run_group_tests_name("change sums", tests, NULL, NULL);
}
