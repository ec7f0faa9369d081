/* options.h: what people type, and what they are told when it can't be meant. */
#include <setjmp.h>
#include <stdarg.h>
#include <stddef.h>
#include <stdint.h>
#include <cmocka.h>

#include "restore/options.h"

static rq_err read_words(restore_options *o, rq_buf *problem, const char *const *words) {
        int count = 0;
        while (words[count] != NULL)
                count++;
        problem->size = 0;
        *o = (restore_options) {0};
        return restore_options_read(count, (char **) (uintptr_t) words, o, problem);
}
#define READ(...) read_words(&o, &problem, (const char *const[]) { __VA_ARGS__, NULL })

static void test_taken(void **state) {
        restore_options o;
        rq_buf problem = {0};
        (void) state;
        assert_int_equal(READ("restore", "--from", "b.json", "node"), RQ_OK);
        assert_string_equal(o.from, "b.json");
        assert_string_equal(o.data_dir, "node");
        assert_true(!o.verify && o.to == NULL && o.object == NULL);
        assert_int_equal(READ("restore", "-from=b.json", "--latest", "--to=x.db"), RQ_OK);
        assert_string_equal(o.to, "x.db");
        assert_int_equal(READ("restore", "node", "--to-time", "2026-01-31T12:00:00Z", "--from", "b.json"), RQ_OK);
        assert_string_equal(o.to_time, "2026-01-31T12:00:00Z");
        assert_true(!o.replace);
        assert_int_equal(READ("restore", "--from", "b.json", "--replace", "node"), RQ_OK);
        assert_true(o.replace && strcmp(o.data_dir, "node") == 0);
        assert_int_equal(READ("restore", "--from", "b.json", "--to-index=7", "--to=x.db", "-extensions-path="), RQ_OK);
        assert_string_equal(o.extensions_path, "");
        assert_int_equal(READ("verify-backup", "b.json", "--object", "k"), RQ_OK);
        assert_true(o.verify);
        assert_string_equal(o.from, "b.json");
        assert_int_equal(READ("verify-backup", "--help"), RQ_OK);
        assert_true(o.help);
        rq_buf_done(&problem);
}

static void test_refused(void **state) {
        restore_options o;
        rq_buf problem = {0};
        (void) state;
        assert_int_equal(READ("restore"), RQ_ECONFIG);
        assert_non_null(strstr((char *) problem.data, "--from is missing"));
        assert_int_equal(READ("restore", "--from"), RQ_ECONFIG);
        assert_int_equal(READ("restore", "--from", "b.json"), RQ_ECONFIG);
        assert_int_equal(READ("restore", "--from", "b.json", "a", "b"), RQ_ECONFIG);
        assert_non_null(strstr((char *) problem.data, "unexpected argument \"b\""));
        assert_int_equal(READ("restore", "--from", "b.json", "a", "--to", "x.db"), RQ_ECONFIG);
        assert_int_equal(READ("restore", "--from", "b.json", "a", "--object", "x", "--to-index", "7"), RQ_ECONFIG);
        assert_int_equal(READ("restore", "--from", "b.json", "a", "--latest", "--to-index", "7"), RQ_ECONFIG);
        assert_int_equal(READ("restore", "--form", "b.json", "a"), RQ_ECONFIG);
        assert_non_null(strstr((char *) problem.data, "--form"));
        assert_int_equal(READ("restore", "--from", "b.json", "--to", "x.db", "--replace"), RQ_ECONFIG);
        assert_int_equal(READ("verify-backup", "b.json", "--replace"), RQ_ECONFIG);
        assert_int_equal(READ("restore", "--from", "b.json", "--extensions-path", "x.so", "a"), RQ_ECONFIG);
        assert_int_equal(READ("restore", "--from", "b.json", "--list", "a"), RQ_ECONFIG);
        assert_int_equal(READ("restore", "--from", "b.json", "--cluster", "3f", "--object", "x", "a"), RQ_ECONFIG);
        assert_int_equal(READ("verify-backup"), RQ_ECONFIG);
        assert_int_equal(READ("verify-backup", "b.json", "--to", "x"), RQ_ECONFIG);
        rq_buf_done(&problem);
}

int main(void) {
        const struct CMUnitTest tests[] = { cmocka_unit_test(test_taken), cmocka_unit_test(test_refused) };
        return cmocka_run_group_tests(tests, NULL, NULL);
}
