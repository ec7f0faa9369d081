/* Values that a client gives its statements, by place and by name. */
#include <setjmp.h>
#include <stdarg.h>
#include <stddef.h>
#include <stdint.h>
#include <stdio.h>
#include <string.h>
#include <cmocka.h>

#include "sqlite/parameters.h"
#include "record.h"

enum { GIVEN_MAX = 4 };

typedef struct given { const char *name; int64_t value; } given; /* name "": by place */

/* What each statement of sql answers, with commas between, or the first problem. */
static const char *answers(uint32_t level, const char *sql, const given values[GIVEN_MAX + 1]) {
        static char text[512];
        Rq__Parameter parameters[GIVEN_MAX], *list[GIVEN_MAX];
        Rq__Value numbers[GIVEN_MAX];
        parameter_cursor cursor = { .parameters = list };
        sqlite3 *db;
        assert_int_equal(sqlite3_open(":memory:", &db), SQLITE_OK);
        for (; values[cursor.count].name != NULL; cursor.count++) {
                const size_t i = cursor.count;
                rq__parameter__init(&parameters[i]);
                rq__value__init(&numbers[i]);
                numbers[i].kind_case = RQ__VALUE__KIND_INTEGER;
                numbers[i].integer = values[i].value;
                parameters[i].name = (ProtobufCBinaryData) { strlen(values[i].name),
                                                            (uint8_t *) (uintptr_t) values[i].name };
                parameters[i].value = &numbers[i];
                list[i] = &parameters[i];
        }
        text[0] = '\0';
        while (*sql != '\0') {
                sqlite3_stmt *stmt;
                char problem[PARAMETER_PROBLEM_BYTES];
                assert_int_equal(sqlite3_prepare_v2(db, sql, -1, &stmt, &sql), SQLITE_OK);
                assert_int_equal(parameters_bind(stmt, &cursor, sql_rules_at(level), problem), RQ_OK);
                if (problem[0] != '\0') {
                        (void) snprintf(text, sizeof text, "%s", problem);
                        (void) sqlite3_finalize(stmt);
                        break;
                }
                assert_int_equal(sqlite3_step(stmt), SQLITE_ROW);
                for (int i = 0; i < sqlite3_column_count(stmt); i++) {
                        size_t used = strlen(text);
                        const unsigned char *cell = sqlite3_column_text(stmt, i);
                        (void) snprintf(text + used, sizeof text - used, "%s%s", used > 0 ? "," : "",
                                        cell != NULL ? (const char *) cell : "null");
                }
                (void) sqlite3_finalize(stmt);
        }
        (void) sqlite3_close(db);
        return text;
}

#define assert_gives(expected, sql, ...)                                                                               \
        do {                                                                                                           \
                assert_gives_at(SQL_RULES_0_2, expected, sql, __VA_ARGS__);                                            \
                assert_gives_at(SQL_RULES_0_7, expected, sql, __VA_ARGS__);                                            \
        } while (0)
#define assert_gives_at(level, expected, sql, ...)                                                                     \
        assert_string_equal(answers(level, sql, (const given[GIVEN_MAX + 1]) { __VA_ARGS__ }), expected)

static void test_by_place_and_by_name(void **state) {
        (void) state;
        assert_gives("1,2", "SELECT ?, ?", { "", 1 }, { "", 2 });
        assert_gives("2,1", "SELECT ?2, ?1", { "", 1 }, { "", 2 });
        assert_gives("1,2,3", "SELECT ?, ?; SELECT ?", { "", 1 }, { "", 2 }, { "", 3 });
        assert_gives("1,2", "SELECT :a, $b", { "b", 2 }, { "a", 1 });
        assert_gives("1,2", "SELECT ?, :a", { "a", 2 }, { "", 1 });
        assert_gives("7,8", "SELECT :a, @b", { "", 7 }, { "", 8 }); /* names without one are places */
        assert_gives("1", "SELECT :a", { "a", 1 }, { "other", 2 });
        assert_gives("5,5,6", "SELECT :guest; SELECT :guest, ?", { "guest", 5 }, { "", 6 });
}

static void test_what_is_missing_is_named(void **state) {
        (void) state;
        assert_gives("the parameter :name has no value", "SELECT :name, :seat", { "nmae", 1 }, { "seat", 4 });
        assert_gives("the parameter @name has no value", "SELECT :seat, @name", { "seat", 4 });
        assert_gives("the parameter :name has no value", "SELECT :name", { NULL, 0 });
        assert_gives("not enough args to execute query: want 2 got 1", "SELECT ?, ?", { "", 4 });
}

#define TEN "abcdefghij"
#define LONG_NAME TEN TEN TEN TEN TEN TEN TEN TEN TEN TEN TEN TEN "1234567"

static void test_every_name_of_sqlite(void **state) {
        static const struct { const char *sql, *expected; given values[GIVEN_MAX + 1]; } cases[] = {
                { "SELECT $2, $1", "2,1", { { "$1", 1 }, { "$2", 2 } } },
                { "SELECT $2, :1, @1", "2,1,1", { { "1", 1 }, { "2", 2 } } },
                { "SELECT ?2, ?1", "2,1", { { "?1", 1 }, { "2", 2 } } },
                { "SELECT ?2, $1", "not enough args to execute query: want 3 got 2", { { ":1", 1 }, { ":2", 2 } } },
                { "SELECT ?1, $2", "1,2", { { ":1", 1 }, { ":2", 2 } } }, /* as rq-proxy 0.6 renames them */
                { "SELECT ?1, $1", "5,1", { { "", 5 }, { "$1", 1 } } },
                { "SELECT $_x, #y, @é, $a::b(c)", "1,2,3,4",
                  { { "_x", 1 }, { "y", 2 }, { "@é", 3 }, { "a::b(c)", 4 } } },
                { "SELECT :a, $a, @a", "1,2,3", { { ":a", 1 }, { "$a", 2 }, { "a", 3 } } },
                { "SELECT $a, $$a", "1,2", { { "$a", 1 }, { "$$a", 2 } } },
                { "SELECT :a, :$a", "1,2", { { "a", 1 }, { "$a", 2 } } },
                { "SELECT :" LONG_NAME, "1", { { LONG_NAME, 1 } } },
                { "SELECT $1, $2", "the parameter $1 has no value", { { "$2", 2 }, { "$", 1 } } },
        };
        (void) state;
        for (size_t i = 0; i < sizeof cases / sizeof cases[0]; i++)
                assert_string_equal(answers(SQL_RULES_0_7, cases[i].sql, cases[i].values), cases[i].expected);
        assert_gives("2,2", "SELECT :a, $a", { "a", 1 }, { "a", 2 });
}

static void test_names_of_version_0_6(void **state) {
        (void) state;
        assert_gives_at(SQL_RULES_0_6, "name \"1a\" does not begin with a letter", "SELECT ?", { "1a", 4 });
        assert_gives_at(SQL_RULES_0_6, "name \":a\" does not begin with a letter", "SELECT :a", { ":a", 4 });
        assert_gives_at(SQL_RULES_0_6, "the parameter #a has no value", "SELECT #a", { "a", 4 });
        assert_gives_at(SQL_RULES_0_6, "2", "SELECT :" LONG_NAME, { LONG_NAME, 1 }, { "", 2 });
}

/* A log that version 0.1 wrote. */
static void test_an_old_entry_comes_to_the_same(void **state) {
        (void) state;
        const given misspelt[GIVEN_MAX + 1] = { { "nmae", 1 }, { "seat", 4 } }, one[GIVEN_MAX + 1] = { { "guest", 5 } };
        assert_string_equal(answers(1, "SELECT :name, :seat", misspelt), "null,4");
        assert_string_equal(answers(1, "SELECT :guest; SELECT :guest", one),
                            "not enough args to execute query: want 1 got 0");
}

int main(void) {
        const struct CMUnitTest tests[] = {
                cmocka_unit_test(test_by_place_and_by_name),
                cmocka_unit_test(test_what_is_missing_is_named),
                cmocka_unit_test(test_every_name_of_sqlite),
                cmocka_unit_test(test_names_of_version_0_6),
                cmocka_unit_test(test_an_old_entry_comes_to_the_same),
        };
        return cmocka_run_group_tests(tests, NULL, NULL);
}
