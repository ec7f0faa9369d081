/* Table and column names in schema changes, as people write them. */
#include <stdarg.h>
#include <stddef.h>
#include <setjmp.h>
#include <cmocka.h>

#include "core/sql_ddl.h"

static void assert_name(const char *got, const char *expected) {
        assert_string_equal(got != NULL ? got : "(none)", expected != NULL ? expected : "(none)");
}

static void test_statements(void **state) {
        static const struct { const char *sql; sql_ddl_kind kind; const char *table, *column, *new_name; } cases[] = {
                { "CREATE TABLE t(a)", DDL_CREATE_TABLE, "t", NULL, NULL },
                { "/* c */ ; create virtual table if not exists main.[a b] using fts5(x)", DDL_CREATE_TABLE, "a b",
                  NULL, NULL },
                { "CREATE TABLE if(a)", DDL_CREATE_TABLE, "if", NULL, NULL },
                { "DROP TABLE IF EXISTS \"main\" . \"say \"\"hi\"\"\"", DDL_DROP_TABLE, "say \"hi\"", NULL, NULL },
                { "DROP TABLE \"\"", DDL_DROP_TABLE, "", NULL, NULL },
                { "ALTER TABLE `a``b` RENAME TO 'it''s'", DDL_RENAME_TABLE, "a`b", NULL, "it's" },
                { "ALTER TABLE t RENAME \"to\" TO \"column\"", DDL_RENAME_COLUMN, "t", "to", "column" },
                { "ALTER TABLE t -- why\n RENAME COLUMN a TO [b[[]", DDL_RENAME_COLUMN, "t", "a", "b[[" },
                { "ALTER TABLE t ADD \"check\" TEXT", DDL_ADD_COLUMN, "t", "check", NULL },
                { "ALTER TABLE t DROP COLUMN größe", DDL_DROP_COLUMN, "t", "größe", NULL },
                { "ALTER TABLE t ADD CONSTRAINT c CHECK(a > 0)", DDL_OTHER, "t", NULL, NULL },
                { "ALTER TABLE t DROP CONSTRAINT c", DDL_OTHER, "t", NULL, NULL },
                { "ALTER TABLE t ALTER COLUMN a TO a TEXT", DDL_OTHER, "t", NULL, NULL },
                { "CREATE INDEX \"table\" ON t(a)", DDL_OTHER, NULL, NULL, NULL },
                { "DROP VIEW v", DDL_OTHER, NULL, NULL, NULL },
                { "", DDL_OTHER, NULL, NULL, NULL },
        };
        (void) state;
        for (size_t i = 0; i < sizeof cases / sizeof cases[0]; i++) {
                sql_ddl ddl;
                assert_int_equal(sql_ddl_read(rq_bytes_text(cases[i].sql), &ddl), RQ_OK);
                assert_int_equal(ddl.kind, cases[i].kind);
                assert_name(ddl.table, cases[i].table);
                assert_name(ddl.column, cases[i].column);
                assert_name(ddl.new_name, cases[i].new_name);
                sql_ddl_done(&ddl);
        }
}

static void test_columns(void **state) {
        static const struct { const char *sql, *columns[4]; } cases[] = {
                { "CREATE TABLE t(a)", { "a" } },
                { "CREATE TABLE t ( /* x, */ \"check\" DECIMAL(9, 2) DEFAULT ',)', [b,(] CHECK(f(a, (1))), -- y,\n"
                  "'c' AS (1), PRIMARY KEY(a, b), UNIQUE(c)) STRICT, WITHOUT ROWID", { "check", "b,(", "c" } },
                { "CREATE TABLE t(key,b,constraint k unique(b))", { "key", "b" } },
                { "CREATE TABLE t(a, b, FOREIGN KEY(a) REFERENCES p)", { "a", "b" } },
                { "CREATE TABLE t AS SELECT (1), 2", { NULL } },
                { "CREATE VIRTUAL TABLE t USING fts5(a, b)", { NULL } },
        };
        (void) state;
        for (size_t i = 0; i < sizeof cases / sizeof cases[0]; i++) {
                const rq_bytes sql = rq_bytes_text(cases[i].sql);
                sql_ddl ddl;
                assert_int_equal(sql_ddl_read(sql, &ddl), RQ_OK);
                for (const char *const *name = cases[i].columns; *name != NULL; name++) {
                        assert_int_equal(sql_ddl_next_column(sql, &ddl), RQ_OK);
                        assert_name(ddl.column, *name);
                }
                assert_int_equal(sql_ddl_next_column(sql, &ddl), RQ_ENOENT);
                sql_ddl_done(&ddl);
        }
}

int main(void) {
        const struct CMUnitTest tests[] = { cmocka_unit_test(test_statements), cmocka_unit_test(test_columns) };
        return cmocka_run_group_tests_name("sql ddl", tests, NULL, NULL);
}
