/* What a node reports about its damaged and repaired databases. */
#include <stdarg.h>
#include <stddef.h>
#include <setjmp.h>
#include <cmocka.h>

#include "core/repair_report.h"

static size_t encode_report(uint64_t database, raft_id source, const char *cause, rq_buf *ret_encoded) {
        repair_report report = {0};
        rq_buf list = {0};
        const report_database copy = { .database = database, .source = source };
        assert_int_equal(rq_buf_append(&list, &copy, sizeof copy), RQ_OK);
        repair_report_set_databases(&report, &list);
        repair_report_set_cause(&report, database, "tenant", 9, cause);
        assert_int_equal(repair_report_encode(&report, ret_encoded), RQ_OK);
        repair_report_done(&report);
        return ret_encoded->size;
}

static void test_reports_on_the_wire_are_strict(void **state) {
        (void) state;
        rq_buf encoded = {0};
        repair_report got;
        const size_t size = encode_report(7, 3, "page\n5", &encoded);
        for (size_t cut = 0; cut < size; cut++)
                if (cut != 4 + REPORT_DATABASE_BYTES)
                        assert_int_equal(repair_report_decode(rq_bytes_of(encoded.data, cut), &got), RQ_EPROTO);
        assert_int_equal(repair_report_decode(rq_buf_bytes(&encoded), &got), RQ_OK);
        assert_int_equal(repair_report_next_copy(&got, 0)->source, 3);
        assert_null(repair_report_next_copy(&got, 8));
        assert_string_equal(repair_report_cause(&got, 7)->text, "page?5");
        for (uint64_t database = 8; database < 8 + REPORT_CAUSES_MAX; database++)
                repair_report_set_cause(&got, database, "", 1, "index");
        assert_null(repair_report_cause(&got, 7));
        repair_report_done(&got);
        encoded.data[4 + 16] = REPORT_DISABLED + 1;
        assert_int_equal(repair_report_decode(rq_buf_bytes(&encoded), &got), RQ_EPROTO);
        rq_buf_done(&encoded);
}

static void test_the_version_follows_the_content(void **state) {
        (void) state;
        repair_report report = { .version = UINT16_MAX };
        assert_int_equal(repair_report_version(&report), 0);
        repair_report_set_cause(&report, 7, "", 1, "index");
        assert_int_equal(repair_report_version(&report), 1);
        repair_report_set_cause(&report, 8, "", 2, ""); /* a digest of an intact database */
        assert_int_equal(repair_report_version(&report), 1);
        repair_report_set_cause(&report, 7, "", 3, "index");
        assert_true(repair_report_version(&report) > 1);
        repair_report_set_checking(&report, 8);
        assert_true(repair_report_is_checking(&report, 8) && !repair_report_is_checking(&report, 7));
        assert_null(repair_report_cause(&report, 8));
        repair_report_set_cause(&report, 8, "", 4, "");
        repair_report_set_cause(&report, 7, "", 5, "");
        assert_int_equal(repair_report_version(&report), 0);
        repair_report_done(&report);
}

int main(void) {
        const struct CMUnitTest tests[] = {
                cmocka_unit_test(test_reports_on_the_wire_are_strict),
                cmocka_unit_test(test_the_version_follows_the_content),
        };
        return cmocka_run_group_tests(tests, NULL, NULL);
}
