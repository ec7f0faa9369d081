/* The warning about a --to-time without a time zone. */
#include <setjmp.h>
#include <stdarg.h>
#include <stddef.h>
#include <stdint.h>
#include <stdlib.h>
#include <cmocka.h>

#include "base/cleanup.h"
#include "base/time_text.h"
#include "time/restore_time.h"

#define BERLIN "CET-1CEST,M3.5.0,M10.5.0/3"
#define LONDON "GMT0BST,M3.5.0/1,M10.5.0"

static void both_readings(void **state) {
        static const struct { const char *zone, *text, *warning; } cases[] = {
                { "UTC0", "2026-01-31 12:00", NULL },
                { LONDON, "2026-01-31 12:00", NULL },
                { BERLIN, "2026-01-31 12:00Z", NULL },
                { LONDON, "2026-07-31 12:00", "pass 2026-07-31T12:00:00+01:00 (2026-07-31T11:00:00Z)" },
                { BERLIN, "2026-01-31T12:00:00", "UTC: 2026-01-31T12:00:00Z (locally 2026-01-31T13:00:00+01:00)" },
                { BERLIN, "2026-07-31", "pass 2026-07-31T00:00:00+02:00 (2026-07-30T22:00:00Z)" },
                { BERLIN, "2026-03-29 01:30", "pass 2026-03-29T01:30:00+01:00" },
                { BERLIN, "2026-03-29 02:30", "skipped" },
                { BERLIN, "2026-10-25 02:30", "pass 2026-10-25T02:30:00+02:00 (2026-10-25T00:30:00Z) or" },
                { BERLIN, "2026-10-25 02:30", "back, 2026-10-25T02:30:00+01:00 (2026-10-25T01:30:00Z)" },
                { "NST3:30", "2026-01-31 12:00:00.5", "pass 2026-01-31T12:00:00.500000-03:30 (2026-01-31T15:30:00Z)" },
        };
        (void) state;
        for (size_t i = 0; i < sizeof cases / sizeof cases[0]; i++) {
                RQ_CLEANUP(rq_buf_done) rq_buf warning = {0};
                time_text utc = {0};
                uint64_t us = 0;
                assert_int_equal(setenv("TZ", cases[i].zone, 1), 0);
                assert_true(restore_time_read(cases[i].text, &us, &warning) && time_text_read(cases[i].text, &utc));
                assert_int_equal(us, utc.us);
                const char *said = warning.size > 0 ? (const char *) warning.data : "";
                if (cases[i].warning == NULL ? warning.size > 0 : strstr(said, cases[i].warning) == NULL)
                        fail_msg("%s in %s: \"%s\"", cases[i].text, cases[i].zone, said);
        }
}

int main(void) {
        const struct CMUnitTest tests[] = { cmocka_unit_test(both_readings) };
        return cmocka_run_group_tests(tests, NULL, NULL);
}
