/* Which texts of a CSV file are numbers. */
#include <setjmp.h>
#include <stdarg.h>
#include <stddef.h>
#include <stdint.h>
#include <cmocka.h>

#include "core/numeral.h"

static void test_kinds(void **state) {
        static const char *const texts[][16] = {
                [NUMERAL_NONE] = { "", "-", "+", ".", "007", "1e5", "1.5e", "1.5e-", "1.5e-3x", "1e-400",
                                   "1e+400", "9223372036854775808", "0.30000000000000005",
                                   "0.1111111111111111111111111111111111111111111111111111111111111111111111" },
                [NUMERAL_INTEGER] = { "0", "-0", "-5", "999999999999999" },
                [NUMERAL_LONG_INTEGER] = { "1000000000000000", "9223372036854775807", "-9223372036854775808" },
                [NUMERAL_DECIMAL] = { "-0.0", "1.50", "1.", ".5", "+1.5", "0.30000000000000004",
                                      "100000000000000000000.0" },
                [NUMERAL_SCIENTIFIC] = { "3.2e-05", "1.5E10", "5e-324", "-1e999", "5.684341886080802e-14" },
                [NUMERAL_OR_CODE] = { "3E-12", "12e-4" },
                [NUMERAL_WITH_PLUS] = { "+4930" },
        };
        (void) state;
        for (size_t kind = 0; kind < sizeof texts / sizeof texts[0]; kind++)
                for (const char *const *text = texts[kind]; *text != NULL; text++)
                        if (numeral_of(rq_bytes_text(*text)) != kind)
                                fail_msg("%s is not of kind %zu", *text, kind);
}

int main(void) {
        const struct CMUnitTest tests[] = { cmocka_unit_test(test_kinds) };
        return cmocka_run_group_tests(tests, NULL, NULL);
}
