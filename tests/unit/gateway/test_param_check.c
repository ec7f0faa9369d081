/* core/param_check.h: what is refused, and that no byte of a request reaches the message unescaped. */
#include <setjmp.h>
#include <stdarg.h>
#include <stddef.h>
#include <stdint.h>
#include <stdio.h>
#include <cmocka.h>

#include "core/param_check.h"

/* For a route that takes everything except `force`. "": the query is accepted. */
static const char *problem_of(const char *query) {
        static char problem[PARAMS_PROBLEM_BYTES];
        char text[1024];
        params p;
        (void) snprintf(text, sizeof text, "%s", query);
        assert_int_equal(params_parse(text, strlen(text), &p, problem), RQ_OK);
        assert_true(params_check(&p, PARAM_ANY, problem));
        if (params_check(&p, PARAM_BIT(PARAM_COUNT) - 1 - PARAM_BIT(PARAM_FORCE), problem))
                return "";
        for (const char *at = problem; *at != '\0'; at++)
                assert_true(*at >= ' ' && *at < 0x7f && *at != '"' && *at != '\\');
        return problem;
}

static void names_the_mistake(void **state) {
        static const char *const rows[][2] = {
                { "db_timout=1s", "unknown parameter 'db_timout'; did you mean 'db_timeout'?" },
                { "as-of=1", "unknown parameter 'as-of'; did you mean 'as_of'?" },
                { "wiat", "unknown parameter 'wiat'; did you mean 'wait'?" },
                { "froce", "unknown parameter 'froce'" },
                { "DB=shop", "unknown parameter 'DB'; use the base URL /databases/NAME/" },
                { "=1", "unknown parameter ''" },
                { "force=false", "this request does not take the parameter 'force'" },
                { "queue&queue=OFF", "parameter 'queue' has several values; give it once" },
                { "ver=3", "unknown value '3' of parameter 'ver'; use 1 or 2" },
                { "level=STRONG&wait=false&transaction=true&noparse&ver=2&fmt=csv&table=t&header=no", "" },
                { "level=weak&level=weak&&q%5BuseLeader%5D=true&q%5Bretries%5D=2", "" },
        };
        (void) state;
        for (size_t i = 0; i < sizeof rows / sizeof rows[0]; i++)
                assert_string_equal(problem_of(rows[i][0]), rows[i][1]);
}

static void escapes_every_byte(void **state) {
        (void) state;
        for (unsigned byte = 0; byte < 256; byte++) {
                char query[sizeof "level=" + 3 * 64] = "level=", *text = query + strlen(query);
                for (size_t i = 0; i < 64; i++)
                        (void) snprintf(text + 3 * i, 4, "%%%02x", (uint8_t) byte);
                assert_string_not_equal(problem_of(query), "");
                assert_string_not_equal(problem_of(text), "");
        }
}

int main(void) {
        const struct CMUnitTest tests[] = { cmocka_unit_test(names_the_mistake), cmocka_unit_test(escapes_every_byte) };
        return cmocka_run_group_tests(tests, NULL, NULL);
}
