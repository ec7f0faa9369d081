/* shell: an answer that comes in pieces, cut anywhere, gives the same rows and results. */
#include <setjmp.h>
#include <stdarg.h>
#include <stddef.h>
#include <stdint.h>
#include <cmocka.h>

#include "core/answer_tree.h"
#include "core/result_stream.h"

static const char answer[] =
        "{\"results\": [{\"columns\":[\"values\",\"b\"],\"types\":[\"text\",\"\"],\"values\":[ [\"]},{\\\"[\",[1,2]] , "
        "[\"\\\\\",null],[\"values\",{\"a\":[3]}]],\"time\":0.5},{\"error\":\"\\\"values\\\":[[1]]\"},{},"
        "{\"columns\":[\"a\"],\"types\":[\"integer\"]},{\"columns\":[\"a\"],\"values\":[[7]],\"error\":\"late\"}],"
        "\"time\":1.5,\"values\":[[1]]}";

static const char expected[] =
        "head {\"columns\":[\"values\",\"b\"],\"types\":[\"text\",\"\"],\"values\":[]}\n"
        "rows [\"]},{\\\"[\",[1,2]]\nrows [\"\\\\\",null]\nrows [\"values\",{\"a\":[3]}]\n"
        "end {\"columns\":[\"values\",\"b\"],\"types\":[\"text\",\"\"],\"values\":[],\"time\":0.5}\n"
        "end {\"error\":\"\\\"values\\\":[[1]]\"}\nend {}\nend {\"columns\":[\"a\"],\"types\":[\"integer\"]}\n"
        "head {\"columns\":[\"a\"],\"values\":[]}\nrows [7]\n"
        "end {\"columns\":[\"a\"],\"values\":[],\"error\":\"late\"}\n";

static rq_err on_rows(void *arg, rq_buf *head, rq_buf *rows) {
        if (head != NULL)
                assert_int_equal(rq_buf_printf(arg, "head %.*s\n", (int) head->size, (char *) head->data), RQ_OK);
        /* Without the brackets around all of them. */
        return rq_buf_printf(arg, "rows %.*s\n", (int) rows->size - 2, (char *) rows->data + 1);
}

static rq_err on_end(void *arg, rq_buf *result) {
        return rq_buf_printf(arg, "end %.*s\n", (int) result->size, (char *) result->data);
}

static void take_in_pieces(size_t size, size_t rows_bytes, rq_buf *seen, rq_buf *ret_rest) {
        result_stream s = { .events = { .on_rows = on_rows, .on_end = on_end, .arg = seen }, .rows_bytes = rows_bytes };
        for (size_t at = 0; at < sizeof answer - 1; at += size) {
                const size_t left = sizeof answer - 1 - at;
                assert_int_equal(result_stream_take(&s, rq_bytes_of(answer + at, left < size ? left : size)), RQ_OK);
        }
        *ret_rest = s.text;
        s.text = (rq_buf) {0};
        result_stream_done(&s);
}

static void cut_anywhere(void **state) {
        (void) state;
        for (size_t size = 1; size < sizeof answer; size++) {
                rq_buf seen = {0}, rest = {0};
                take_in_pieces(size, 1, &seen, &rest);
                assert_int_equal(seen.size, sizeof expected - 1);
                assert_memory_equal(seen.data, expected, seen.size);
                assert_int_equal(rq_buf_append(&rest, "", 1), RQ_OK);
                assert_string_equal(rest.data, "{\"results\": [0,0,0,0,0],\"time\":1.5,\"values\":[[1]]}");
                rq_buf_done(&seen);
                rq_buf_done(&rest);
        }
}

static void rows_together(void **state) {
        rq_buf seen = {0}, rest = {0};
        (void) state;
        take_in_pieces(100, 1000, &seen, &rest);
        assert_non_null(memmem(seen.data, seen.size, ",[1,2]],[\"\\\\\",null],[", 21));
        rq_buf_done(&seen);
        rq_buf_done(&rest);
}

static void with_types(void **state) {
        static const char typed[] = "{\"results\":[\n{\"cols\":[{\"name\":\"rows\"}],\"rows\":[\n"
                                    "[{\"type\":\"null\"}]\n],\"affected_row_count\":0}\n]}";
        rq_buf seen = {0};
        result_stream s = { .events = { .on_rows = on_rows, .on_end = on_end, .arg = &seen } };
        (void) state;
        assert_int_equal(result_stream_take(&s, rq_bytes_text(typed)), RQ_OK);
        assert_int_equal(rq_buf_append(&seen, "", 1), RQ_OK);
        assert_string_equal(seen.data, "head {\"cols\":[{\"name\":\"rows\"}],\"rows\":[]}\nrows [{\"type\":\"null\"}]\n"
                                       "end {\"cols\":[{\"name\":\"rows\"}],\"rows\":[],\"affected_row_count\":0}\n");
        rq_buf_done(&seen);
        result_stream_done(&s);
}

/* The server that answers may be no node at all. */
static void no_answer_of_a_node(void **state) {
        static const char *const texts[] = { "<html>[[[[", "]]]]}}}}{{{{[[[[",
                                              "[[[[[[\"values\":[[[", "{\"results\":[{\"" };
        (void) state;
        for (size_t i = 0; i < sizeof texts / sizeof texts[0]; i++) {
                rq_buf seen = {0};
                result_stream s = { .events = { .on_rows = on_rows, .on_end = on_end, .arg = &seen } };
                assert_int_equal(result_stream_take(&s, rq_bytes_text(texts[i])), RQ_OK);
                assert_int_equal(seen.size, 0);
                result_stream_done(&s);
        }
}

int main(void) {
        const struct CMUnitTest tests[] = {
                cmocka_unit_test(cut_anywhere),
                cmocka_unit_test(rows_together),
                cmocka_unit_test(with_types),
                cmocka_unit_test(no_answer_of_a_node),
        };
        return cmocka_run_group_tests(tests, NULL, NULL);
}
