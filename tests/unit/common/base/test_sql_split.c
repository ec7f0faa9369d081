/* base/sql_split: the same ends, however the text comes. */
#include <setjmp.h>
#include <stdarg.h>
#include <stddef.h>
#include <stdint.h>
#include <stdlib.h>
#include <cmocka.h>

#include "base/sql_split.h"

/* Statements end at the '|'s, which aren't part of the text. */
static const char *const texts[] = {
        "SELECT 1;|",
        "SELECT 1;| SELECT 2;|",
        "INSERT INTO t VALUES('a;b''c;');|",
        "SELECT \"a;b\", `c;d`, [e;f];| -- g;h\n/* i;j */ SELECT 2;|",
        ";|;|",
        "SELECT 1 -- no end;\n|",
        "CREATE TRIGGER a AFTER INSERT ON t BEGIN SELECT 1; SELECT CASE WHEN 1 THEN 2 END; END;| SELECT 3;|",
        "create /* c */ temp trigger x delete on t begin delete from t; end ;|",
        "EXPLAIN QUERY PLAN CREATE TEMPORARY TRIGGER a AFTER INSERT ON t BEGIN SELECT 1; END;|",
        "CREATE TABLE trigger_like(a);|INSERT INTO trigger_like VALUES('END;');|",
        "CREATE TABLE t(\"trigger\");|",
        "SELECT 'open; literal|",
        "SELECT 1 /* open; comment|",
        "SELECT 'x'';y', '';|SELECT 4|",
        "CREATE TRIGGER a AFTER INSERT ON t BEGIN INSERT INTO log VALUES('; END;'); END;|-- last\n|",
        "END;|END;|",
        "SELECT 1 /*/;**/;|SELECT 2 /***/;|",
};

/* Loads in old logs must be split as they were. */
static const struct { const char *now, *in_0_6; } changed[] = {
        { "\xef\xbb\xbf" "CREATE TRIGGER a; END;|", "\xef\xbb\xbf" "CREATE TRIGGER a;| END;|" },
        { "CREATE \vTRIGGER a; END;|", "CREATE \vTRIGGER a;| END;|" },
        { "CREATE TRIGGER a; \vEND;|END;|", "CREATE TRIGGER a; \vEND;END;|" },
        { "TRIGGER a;| END;|", "TRIGGER a; END;|" },
        { ";|temp plan create create trigger;| END;|", ";|temp plan create create trigger; END;|" },
};

/* Given in pieces of `step` bytes. */
static void split_all(const char *marked, size_t step, bool has_rules_of_0_6) {
        char text[512], found[600];
        size_t size = 0, from = 0, given = 0, used = 0;
        for (const char *p = marked; *p != '\0'; p++)
                if (*p != '|')
                        text[size++] = *p;
        sql_split s = { .has_rules_of_0_6 = has_rules_of_0_6 };
        while (from < size) {
                const size_t end =
                        sql_split_next(&s, rq_bytes_of(text + from, given - from)) ?: given == size ? size - from : 0;
                if (end > 0) {
                        memcpy(found + used, text + from, end);
                        used += end;
                        found[used++] = '|';
                        from += end;
                } else {
                        given = given + step < size ? given + step : size;
                }
        }
        found[used] = '\0';
        assert_string_equal(found, marked);
}

static void test_ends(void **state) {
        (void) state;
        for (size_t step = 1; step < 70; step = step * 2 + 1) {
                for (size_t i = 0; i < sizeof texts / sizeof texts[0]; i++) {
                        split_all(texts[i], step, false);
                        split_all(texts[i], step, true);
                }
                for (size_t i = 0; i < sizeof changed / sizeof changed[0]; i++) {
                        split_all(changed[i].now, step, false);
                        split_all(changed[i].in_0_6, step, true);
                }
        }
}

static void test_without_an_end(void **state) {
        static const struct { const char *text; bool has_begun, is_open; } cases[] = {
                { "", false, false },        { " /**/ -- a\n", false, false }, { "/* a", false, true },
                { "COMMIT", true, true },    { "SELECT 1\n", true, true },     { "'a", true, true },
                { "-", true, true },         { "\xef\xbb\xbf\n", false, false },
        };
        (void) state;
        for (size_t i = 0; i < sizeof cases / sizeof cases[0]; i++) {
                const rq_bytes text = rq_bytes_text(cases[i].text);
                sql_split s = {0};
                assert_int_equal(sql_split_next(&s, text), 0);
                assert_int_equal(sql_split_first(text), text.size);
                assert_int_equal(sql_split_has_begun(&s), cases[i].has_begun);
                assert_int_equal(sql_split_is_open(&s), cases[i].is_open);
        }
}

int main(void) {
        const struct CMUnitTest tests[] = { cmocka_unit_test(test_ends), cmocka_unit_test(test_without_an_end) };
        return cmocka_run_group_tests(tests, NULL, NULL);
}
