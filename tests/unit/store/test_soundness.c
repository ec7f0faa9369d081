/* The check of an open database finds damaged indexes and b-trees, and accepts whatever SQL can legitimately store. */
#include "store_test.h"

#include <string.h>

#include "compare/soundness.h"
#include "disk/damage.h"
#include "feature_levels.h"
#include "sqlite/math_functions.h"

static const char table[] =
        "CREATE TABLE t(id INTEGER PRIMARY KEY, a, b);"
        "INSERT INTO t(a, b) WITH RECURSIVE n(i) AS (SELECT 1 UNION ALL SELECT i + 1 FROM n WHERE i < 2000) "
        "SELECT i * 7919 % 1000, 'secret ' || i FROM n;";

static void on_twice(sqlite3_context *context, int count, sqlite3_value **values) {
        (void) count;
        sqlite3_result_int64(context, 2 * sqlite3_value_int64(values[0]));
}

/* schema: changes the schema without SQLite's checks, or is NULL. */
static place *filled(const char *statements, const char *schema) {
        static const uint32_t level = SQL_RULES_0_2;
        place *p = place_new();
        place_open(p);
        assert_int_equal(math_functions_install(p->writer, &level, NULL), RQ_OK);
        (void) sqlite3_create_function(p->writer, "twice", 1, SQLITE_UTF8 | SQLITE_DETERMINISTIC, NULL, on_twice, NULL,
                                       NULL);
        entry(p, table);
        entry(p, statements);
        if (schema != NULL) {
                (void) sqlite3_db_config(p->writer, SQLITE_DBCONFIG_DEFENSIVE, 0, NULL);
                sql(p->writer, "PRAGMA writable_schema=ON");
                entry(p, schema);
        }
        return p;
}

static void test_legitimate_content(void **state) {
        static const char *const cases[][2] = {
                { "SELECT 1" },
                { "CREATE INDEX i ON t(a); CREATE UNIQUE INDEX j ON t(b) WHERE a > 5" },
                { "CREATE INDEX i ON t(exp(id / 77.0), sin(id), pow(id, 0.37), ln(id), instr(b, '1'))" },
                { "CREATE INDEX i ON t(twice(a)); CREATE TABLE u(x UNIQUE); INSERT INTO u VALUES(1)" },
                { "CREATE INDEX i ON t(a); ALTER TABLE t ADD COLUMN g AS (json(b))" },
                { "CREATE TABLE c(x CHECK(x > 0) UNIQUE); PRAGMA ignore_check_constraints=ON; "
                  "INSERT INTO c VALUES(0)" },
                { "CREATE TABLE c(x, y UNIQUE); INSERT INTO c(y) SELECT id FROM t",
                  "UPDATE sqlite_schema SET sql = 'CREATE TABLE c(x NOT NULL, y UNIQUE)' WHERE name = 'c'" },
                { "CREATE VIRTUAL TABLE f USING fts4(b, content='t'); INSERT INTO f(docid, b) VALUES(1, 'other')" },
                { "CREATE VIRTUAL TABLE f USING fts5(b, content=''); INSERT INTO f(rowid, b) VALUES(1, 'x'), (2, 'y');"
                  "INSERT INTO f(f, rowid, b) VALUES('delete', 1, 'z')" },
                { "CREATE INDEX i ON t(a)", "INSERT INTO sqlite_schema VALUES('table', 'v', 'v', 0, "
                                            "'CREATE VIRTUAL TABLE v USING unknown(x)')" },
        };
        (void) state;
        for (size_t i = 0; i < sizeof cases / sizeof cases[0]; i++) {
                place *p = filled(cases[i][0], cases[i][1]);
                damage_report(files_damage(p->files), DAMAGE_SUSPECTED, "a statement failed");
                if (soundness_check(p->files, NULL) != RQ_OK)
                        fail_msg("false alarm: %s", cases[i][0]);
                assert_int_equal(damage_get(files_damage(p->files), NULL), DAMAGE_NONE);
                place_free(p);
        }
}

#define WRONG_INDEX "UPDATE sqlite_schema SET sql = 'CREATE INDEX i ON t(b)' WHERE name = 'i'"

static void test_damage(void **state) {
        static const char *const cases[][3] = {
                { "CREATE INDEX i ON t(a)", WRONG_INDEX, "index \"i\" doesn't match its table" },
                { "CREATE TABLE a(x); CREATE INDEX e ON a(twice(x)); CREATE TABLE z(x); CREATE INDEX f ON z(twice(x));"
                  "CREATE INDEX i ON t(a)", WRONG_INDEX, "index \"i\" doesn't match its table" },
                { "CREATE INDEX i ON t(a)",
                  "UPDATE sqlite_schema SET sql = 'CREATE UNIQUE INDEX i ON t(a)' WHERE name = 'i'",
                  "index \"i\" has a duplicate entry" },
                { "CREATE INDEX i ON t(a)", "DELETE FROM sqlite_schema WHERE name = 'i'",
                  "a b-tree or the list of free pages is malformed" },
                { "CREATE INDEX i ON t(a)", "UPDATE sqlite_schema SET sql = 'CREATE INDEX (' WHERE name = 'i'",
                  "a record or the schema is malformed" },
        };
        (void) state;
        for (size_t i = 0; i < sizeof cases / sizeof cases[0]; i++) {
                char text[DAMAGE_TEXT_BYTES];
                place *p = filled(cases[i][0], cases[i][1]);
                assert_int_equal(soundness_check(p->files, NULL), RQ_ECORRUPT);
                assert_int_equal(damage_get(files_damage(p->files), text), DAMAGE_STRUCTURE);
                assert_string_equal(text, cases[i][2]);
                place_free(p);
        }
}

static int write_meanwhile(void *arg) {
        place *p = arg;
        entry(p, "UPDATE t SET a = a + 1 WHERE id % 50 = 0");
        assert_int_equal(files_checkpoint(p->files, &p->at, true), RQ_OK);
        return 0;
}

static void test_checks_one_state(void **state) {
        place *p = filled("CREATE INDEX i ON t(a); CREATE INDEX j ON t(b, a)", NULL);
        (void) state;
        assert_int_equal(soundness_check_paced(p->files, write_meanwhile, p), RQ_OK);
        assert_true(p->at.index > 10);
        place_free(p);
}

static void test_cancelled_check_decides_nothing(void **state) {
        const atomic_bool stop = true;
        place *p = filled("CREATE INDEX i ON t(a)", WRONG_INDEX);
        (void) state;
        damage_report(files_damage(p->files), DAMAGE_SUSPECTED, "a statement failed");
        assert_int_equal(soundness_check(p->files, &stop), RQ_ECANCELED);
        assert_int_equal(damage_get(files_damage(p->files), NULL), DAMAGE_SUSPECTED);
        place_free(p);
}

int main(void) {
        const struct CMUnitTest tests[] = {
                cmocka_unit_test(test_legitimate_content),
                cmocka_unit_test(test_damage),
                cmocka_unit_test(test_checks_one_state),
                cmocka_unit_test(test_cancelled_check_decides_nothing),
        };
        return cmocka_run_group_tests(tests, NULL, NULL);
}
