/* Which requests count as those of a foreign web page. */
#include <setjmp.h>
#include <stdarg.h>
#include <stddef.h>
#include <stdint.h>
#include <cmocka.h>

#include "server/origin.h"

static void pages_are_told_apart(void **state) {
        static const struct {
                const char *origin, *fetch_site, *host, *forwarded_host, *allowed;
                bool foreign;
        } cases[] = {
                { "", "", "db:4001", "", "", false },
                { "", "", "", "", "", false },
                { "http://db:4001", "", "db:4001", "", "", false },
                { "http://db:4001", "", "DB:4001", "", "", false },
                { "http://[::1]:4001", "", "[::1]:4001", "", "", false },
                { "http://[::1]", "", "[::1]", "", "", false },
                { "https://db", "", "db:443", "", "", false },
                { "wss://db", "", "db:443", "", "", false },
                { "http://db", "", "db:80", "", "", false },
                { "http://db", "", "db:4001", "", "", true },
                { "http://db:3000", "", "db:4001", "", "", true },
                { "http://db:3000", "same-site", "db:4001", "", "", true },
                { "http://db.other:4001", "", "db:4001", "", "", true },
                { "http://otherdb:4001", "", "db:4001", "", "", true },
                { "http://[::2]", "", "[::1]", "", "", true },
                { "http://10.0.0.2", "", "10.0.0.1", "", "", true },
                { "http://other", "", "", "", "", true },
                { "null", "", "null", "", "", true },
                { "file://", "", "db", "", "", true },
                { "", "cross-site", "db", "", "", true },
                { "http://db", "cross-site", "db", "", "", true },
                /* behind a proxy */
                { "https://tools:8443", "", "tools", "", "", false },
                { "https://tools", "same-origin", "db:4001", "", "", false },
                { "https://tools", "", "db:4001", "tools", "", false },
                { "https://tools", "", "db:4001", "tools, inner:8080", "", false },
                { "https://other", "", "db:4001", "tools", "", true },
                /* -http-allow-origin */
                { "https://app", "cross-site", "db", "", "https://app", false },
                { "http://app", "", "db", "", "https://app", true },
                { "null", "", "db", "", "*", false },
        };
        (void) state;
        for (size_t i = 0; i < sizeof cases / sizeof cases[0]; i++) {
                const origin_fields fields = { rq_bytes_text(cases[i].origin), rq_bytes_text(cases[i].fetch_site),
                                               rq_bytes_text(cases[i].host), rq_bytes_text(cases[i].forwarded_host) };
                if (origin_is_foreign(&fields, cases[i].allowed) != cases[i].foreign)
                        fail_msg("case %zu: Origin %s, Host %s", i, cases[i].origin, cases[i].host);
        }
        assert_true(origin_is_foreign(&(origin_fields) { .origin = rq_bytes_text("http://other") }, ""));
}

static void types_without_a_preflight(void **state) {
        (void) state;
        assert_true(origin_skips_preflight((rq_bytes) {0}));
        assert_true(origin_skips_preflight(rq_bytes_text("Text/Plain; charset=UTF-8")));
        assert_true(origin_skips_preflight(rq_bytes_text("multipart/form-data;boundary=x")));
        assert_true(origin_skips_preflight(rq_bytes_text("text/ping")));
        assert_false(origin_skips_preflight(rq_bytes_text("application/json")));
        assert_false(origin_skips_preflight(rq_bytes_text("application/octet-stream")));
}

int main(void) {
        const struct CMUnitTest tests[] = {
                cmocka_unit_test(pages_are_told_apart),
                cmocka_unit_test(types_without_a_preflight),
        };
        return cmocka_run_group_tests(tests, NULL, NULL);
}
