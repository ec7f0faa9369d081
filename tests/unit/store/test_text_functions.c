/* instr() and replace() against SQLite's own, with values of all kinds. */
#include <setjmp.h>
#include <stdarg.h>
#include <stddef.h>
#include <stdint.h>
#include <string.h>
#include <cmocka.h>

#include "base/rng.h"
#include "sqlite/text_functions.h"

enum { ROUNDS = 4000 };

static sqlite3 *connection(text_functions *t) {
        sqlite3 *db;
        assert_int_equal(sqlite3_open(":memory:", &db), SQLITE_OK);
        if (t != NULL)
                assert_int_equal(text_functions_install(db, t), RQ_OK);
        return db;
}

/* Few bytes of few kinds, so that one is often found in the other: whole characters, parts of them, and NUL. */
static char *value(rq_rng *rng) {
        static const char *const pieces[] = { "a", "b", "ab", "\xc3\xa4", "\xe2\x82\xac", "1" };
        static const char *const bytes[] = { "61", "62", "c3", "a4", "c3a4", "00", "ff" };
        char text[64] = "", hex[64] = "";
        for (uint64_t n = rq_rng_next(rng) % 5; n > 0; n--) {
                (void) strcat(text, pieces[rq_rng_next(rng) % (sizeof pieces / sizeof pieces[0])]);
                (void) strcat(hex, bytes[rq_rng_next(rng) % (sizeof bytes / sizeof bytes[0])]);
        }
        switch (rq_rng_next(rng) % 8) {
        case 0:
                return sqlite3_mprintf("NULL");
        case 1:
                return sqlite3_mprintf("%d", (int) (rq_rng_next(rng) % 200));
        case 2:
                return sqlite3_mprintf("1.%d", (int) (rq_rng_next(rng) % 20));
        case 3:
        case 4:
                return sqlite3_mprintf("x'%s'", hex);
        default:
                return sqlite3_mprintf("'%q'", text);
        }
}

static char *answer(sqlite3 *db, const char *sql) {
        sqlite3_stmt *stmt;
        assert_int_equal(sqlite3_prepare_v2(db, sql, -1, &stmt, NULL), SQLITE_OK);
        assert_int_equal(sqlite3_step(stmt), SQLITE_ROW);
        char *text = sqlite3_mprintf("%s", sqlite3_column_text(stmt, 0));
        (void) sqlite3_finalize(stmt);
        return text;
}

/* A constant beside a column of several rows: what a call does to its arguments is seen by the next one. */
static void test_they_are_sqlites(void **state) {
        (void) state;
        uint64_t steps = 0;
        text_functions t = { .steps = &steps };
        sqlite3 *ours = connection(&t), *plain = connection(NULL);
        rq_rng rng = rq_rng_seeded(14);
        for (int i = 0; i < ROUNDS; i++) {
                char *v[4];
                for (size_t k = 0; k < 4; k++)
                        v[k] = value(&rng);
                char *type = sqlite3_mprintf("typeof(replace(%s, x, '-'))", v[3]);
                char *sql = sqlite3_mprintf("WITH r(x) AS (VALUES(%s),(%s),(%s)) SELECT group_concat(quote(instr(%s, "
                                            "x)) || quote(instr(x, %s)) || quote(replace(x, %s, %s) || '')"
                                            " || %s || typeof(x)) FROM r",
                                            v[0], v[1], v[2], v[3], v[3], v[3], v[2], type);
                char *got = answer(ours, sql), *want = answer(plain, sql);
                if (strcmp(got, want) != 0)
                        fail_msg("%s\nis %s\nnot %s", sql, want, got);
                sqlite3_free(got);
                sqlite3_free(want);
                sqlite3_free(sql);
                sqlite3_free(type);
                for (size_t k = 0; k < 4; k++)
                        sqlite3_free(v[k]);
        }
        (void) sqlite3_close(ours);
        (void) sqlite3_close(plain);
}

int main(void) {
        const struct CMUnitTest tests[] = { cmocka_unit_test(test_they_are_sqlites) };
        return cmocka_run_group_tests(tests, NULL, NULL);
}
