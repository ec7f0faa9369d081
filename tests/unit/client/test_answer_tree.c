/* shell: answers of nodes, and what only looks like one. */
#include <setjmp.h>
#include <stdarg.h>
#include <stddef.h>
#include <stdint.h>
#include <cmocka.h>

#include "core/answer_tree.h"

typedef struct answer { rq_buf text; answer_tree tree; const json_value *root; } answer;

static rq_err read_text(answer *a, const char *text, unsigned blob_depth) {
        *a = (answer) {0};
        assert_int_equal(rq_buf_append_text(&a->text, text), RQ_OK);
        return answer_tree_read(&a->tree, &a->text, blob_depth, &a->root);
}

static void done(answer *a) {
        answer_tree_done(&a->tree);
        rq_buf_done(&a->text);
}

static void is(const json_value *value, json_kind kind, const char *text, size_t size) {
        assert_non_null(value);
        assert_int_equal(value->kind, kind);
        assert_int_equal(value->text.size, size);
        assert_memory_equal(value->text.data, text, size);
}

static void rows(void **state) {
        answer a;
        (void) state;
        assert_int_equal(read_text(&a,
                                   "{\"results\":[{\"columns\":[\"a\"],\"values\":[[9223372036854775807,"
                                   "\"\\u00e9\\n\\ud83d\\ude00\\u0000x\", [0, 255,7],[],null,1e+300,true]]}]}\n",
                                   JSON_BLOBS_IN_ROWS),
                         RQ_OK);
        const json_value *value = json_member(json_member(a.root, "results")->first, "values")->first->first;
        is(value, JSON_NUMBER, "9223372036854775807", 19);
        is(value = value->next, JSON_STRING, "\xC3\xA9\n\xF0\x9F\x98\x80\0x", 9);
        is(value = value->next, JSON_BYTES, "\0\xFF\x07", 3);
        is(value = value->next, JSON_BYTES, "", 0);
        is(value = value->next, JSON_NULL, "null", 4);
        is(value = value->next, JSON_NUMBER, "1e+300", 6);
        is(value = value->next, JSON_TRUE, "true", 4);
        assert_null(value->next);
        assert_null(json_member(a.root, "result"));
        assert_null(json_member(NULL, "result"));
        done(&a);
}

static void typed_values(void **state) {
        static const char text[] =
                "{\"results\":[\n{\"cols\":[{\"name\":\"a\",\"decltype\":\"BOOLEAN\"},"
                "{\"name\":\"\",\"decltype\":null}],\"rows\":[\n"
                "[{\"type\":\"integer\",\"value\":\"-9223372036854775808\"},{\"type\":\"float\",\"value\":2.0},"
                "{\"value\":-1e999,\"type\":\"float\"},{\"type\":\"text\",\"value\":\"\\u0000\"},{\"type\":\"null\"},"
                "{\"type\":\"blob\",\"base64\":\"AP8\"},{\"type\":\"blob\",\"base64\":\"\"}]\n]}\n]}";
        answer a;
        const json_value *columns = NULL;
        (void) state;
        assert_int_equal(read_text(&a, text, JSON_BLOBS_IN_ROWS), RQ_OK);
        const json_value *result = json_member(a.root, "results")->first,
                         *value = json_member(result, "rows")->first->first;
        is(value, JSON_NUMBER, "-9223372036854775808", 20);
        is(value = value->next, JSON_NUMBER, "2.0", 3);
        is(value = value->next, JSON_NUMBER, "-1e999", 6);
        is(value = value->next, JSON_STRING, "\0", 1);
        is(value = value->next, JSON_NULL, "null", 4);
        is(value = value->next, JSON_BYTES, "\0\xFF", 2);
        is(value = value->next, JSON_BYTES, "", 0);
        assert_null(value->next);
        assert_int_equal(answer_tree_columns(&a.tree, result, &columns), RQ_OK);
        assert_int_equal(columns->count, 2);
        is(columns->first, JSON_STRING, "a", 1);
        assert_true(rq_bytes_equal(columns->first->name, rq_bytes_text("BOOLEAN")));
        is(columns->first->next, JSON_STRING, "", 0);
        assert_int_equal(answer_tree_columns(&a.tree, json_member(result, "rows"), &columns), RQ_OK);
        assert_null(columns);
        done(&a);
}

static void many_values(void **state) {
        answer a;
        rq_buf text = {0};
        (void) state;
        for (int i = 0; i < 5 * JSON_BLOCK_VALUES; i++)
                assert_int_equal(rq_buf_printf(&text, "%c%d", i == 0 ? '[' : ',', i), RQ_OK);
        assert_int_equal(rq_buf_append_text(&text, "]"), RQ_OK);
        a = (answer) { .text = text };
        assert_int_equal(answer_tree_read(&a.tree, &a.text, JSON_NO_BLOBS, &a.root), RQ_OK);
        assert_int_equal(a.root->count, 5 * JSON_BLOCK_VALUES);
        done(&a);
}

static void no_json(void **state) {
        static const char *const texts[] = {
                "", " ", "{", "[1", "[1,]", "{\"a\"}", "{\"a\":}", "{a:1}", "\"x", "\"\\", "\"\\u12", "\"\\ud83d\\u",
                "\"\\x\"", "nope", "<html>", "[1]]", "[1 2]", "{\"a\":1,}",
                "[[[[[[256]]]]]]", "[[[[[[\"a\"]]]]]]", "[[[[[[1,]]]]]]", "[[[[[[99999999999]]]]]]",
                "[[[[[{}]]]]]", "[[[[[{\"type\":\"integer\",\"value\":\"1; DROP\"}]]]]]",
                "[[[[[{\"type\":\"integer\",\"value\":\"-\"}]]]]]",
                "[[[[[{\"type\":\"text\",\"value\":[]}]]]]]", "[[[[[{\"type\":\"blob\",\"base64\":\"*\"}]]]]]",
        };
        char deep[200];
        answer a;
        (void) state;
        for (size_t i = 0; i < sizeof texts / sizeof texts[0]; i++) {
                const rq_err r = read_text(&a, texts[i], JSON_BLOBS_IN_ROWS);
                if (r != RQ_EPROTO)
                        fail_msg("%s is taken", texts[i]);
                done(&a);
        }
        memset(deep, '[', sizeof deep - 1);
        deep[sizeof deep - 1] = '\0';
        assert_int_equal(read_text(&a, deep, JSON_NO_BLOBS), RQ_EPROTO);
        done(&a);
}

int main(void) {
        const struct CMUnitTest tests[] = { cmocka_unit_test(rows), cmocka_unit_test(typed_values),
                                            cmocka_unit_test(many_values),
                                            cmocka_unit_test(no_json) };
        return cmocka_run_group_tests(tests, NULL, NULL);
}
