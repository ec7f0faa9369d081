/* The modes of BEGIN, and the mistakes that are refused. */
#include <setjmp.h>
#include <stdarg.h>
#include <stddef.h>
#include <stdint.h>

#include <cmocka.h>

#include "base/sql_begin.h"

static void test_modes(void **state) {
        static const struct { const char *sql; sql_begin_mode mode; } cases[] = {
                { "BEGIN", SQL_BEGINS_DEFERRED },
                { "begin /**/ Concurrent TRANSACTION", SQL_BEGINS_CONCURRENT },
                { "BEGIN TRANSACTION concurrent", SQL_BEGINS_CONCURRENT },
                { "BEGIN TRANSACTION \"concurrent\"", SQL_BEGINS_DEFERRED },
                { "; BEGIN EXCLUSIVE;", SQL_BEGINS_EXCLUSIVE },
                { "BEGIN IMMEDIATE READONLY", SQL_BEGINS_READ_ONLY },
        };
        (void) state;
        for (size_t i = 0; i < sizeof cases / sizeof cases[0]; i++)
                assert_int_equal(sql_begin_mode_of(rq_bytes_text(cases[i].sql)), cases[i].mode);
}

static void test_mistakes(void **state) {
        static const char *const cases[][2] = {
                { "BEGIN EXCLUSIV", "near \"EXCLUSIV\":" },
                { "begin concurent transaction", "near \"concurent\":" },
                { "BEGIN IMMEDIATE CONCURRENT", "near \"CONCURRENT\":" },
                { "BEGIN TRANSACTION immediat", NULL },
                { "BEGIN DEFERRED READ ONLY", NULL },
                { "BEGIN WORK ISOLATION LEVEL SERIALIZABLE", NULL },
        };
        char message[SQL_BEGIN_ERROR_BYTES];
        (void) state;
        for (size_t i = 0; i < sizeof cases / sizeof cases[0]; i++) {
                assert_int_equal(sql_begin_has_error(rq_bytes_text(cases[i][0]), message), cases[i][1] != NULL);
                if (cases[i][1] != NULL)
                        assert_memory_equal(message, cases[i][1], strlen(cases[i][1]));
        }
}

int main(void) {
        const struct CMUnitTest tests[] = {
                cmocka_unit_test(test_modes),
                cmocka_unit_test(test_mistakes),
        };
        return cmocka_run_group_tests(tests, NULL, NULL);
}
