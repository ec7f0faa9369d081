/* shell: where statements end, however their lines come. */
#include <setjmp.h>
#include <stdarg.h>
#include <stddef.h>
#include <stdint.h>
#include <stdio.h>
#include <cmocka.h>

#include "base/sql_split.h"
#include "core/statements.h"

/* Feeds text line by line, and wants the statements that are named, each without what surrounds it. */
static void expect(const char *text, const char *const *wanted) {
        char so_far[4096] = "";
        size_t start = 0, size = 0;
        sql_split scan = {0};
        while (*text != '\0') {
                const size_t line = strcspn(text, "\n") + (text[strcspn(text, "\n")] == '\n');
                memcpy(so_far + size, text, line);
                size += line;
                text += line;
                for (size_t end; (end = sql_split_next(&scan, rq_bytes_of(so_far + start, size - start))) > 0;
                     start += end) {
                        char found[4096];
                        assert_non_null(*wanted);
                        const size_t blanks = strspn(so_far + start, " \n");
                        (void) snprintf(found, sizeof found, "%.*s", (int) (end - blanks), so_far + start + blanks);
                        assert_string_equal(found, *wanted++);
                }
        }
        assert_null(*wanted);
}

#define EXPECT(text, ...) expect(text, (const char *const[]) { __VA_ARGS__ __VA_OPT__(,) NULL })

static void ends(void **state) {
        (void) state;
        EXPECT("SELECT 1;", "SELECT 1;");
        EXPECT("SELECT 1; SELECT 2;\nSELECT\n3\n;", "SELECT 1;", "SELECT 2;", "SELECT\n3\n;");
        EXPECT("SELECT 1");
        EXPECT(";;", ";", ";");
        EXPECT("SELECT 'a;b', \"c;d\", [e;f], `g;h`;", "SELECT 'a;b', \"c;d\", [e;f], `g;h`;");
        EXPECT("SELECT 'it''s;\n;', 2;", "SELECT 'it''s;\n;', 2;");
        EXPECT("SELECT 1 -- ; '\n;", "SELECT 1 -- ; '\n;");
        EXPECT("SELECT 1 /* ; ' *\n/ ; **/;", "SELECT 1 /* ; ' *\n/ ; **/;");
        EXPECT("SELECT 4 / 2 - 1;", "SELECT 4 / 2 - 1;");
        EXPECT("-- only a comment\n");
}

static void triggers(void **state) {
        static const char trigger[] = "CREATE TEMP TRIGGER r AFTER INSERT ON t BEGIN\n UPDATE t SET a = CASE b WHEN 1 "
                                      "THEN 2 END;\n DELETE FROM u; END;";
        char both[512];
        (void) state;
        EXPECT(trigger, trigger);
        (void) snprintf(both, sizeof both, "%s SELECT 1;", trigger);
        EXPECT(both, trigger, "SELECT 1;");
        EXPECT("CREATE TABLE trigger_like(a); END;", "CREATE TABLE trigger_like(a);", "END;");
        EXPECT("EXPLAIN QUERY PLAN CREATE TRIGGER x AFTER INSERT ON t BEGIN SELECT 1; END;",
               "EXPLAIN QUERY PLAN CREATE TRIGGER x AFTER INSERT ON t BEGIN SELECT 1; END;");
}

static statement_kind kind(const char *text) { return statement_kind_of(rq_bytes_text(text)); }

static void kinds(void **state) {
        (void) state;
        assert_int_equal(kind(" ;"), STATEMENT_EMPTY);
        assert_int_equal(kind("-- nothing"), STATEMENT_EMPTY);
        assert_int_equal(kind("/* now */ begin immediate;"), STATEMENT_BEGIN);
        assert_int_equal(kind("END;"), STATEMENT_COMMIT);
        assert_int_equal(kind("Commit"), STATEMENT_COMMIT);
        assert_int_equal(kind("ROLLBACK;"), STATEMENT_ROLLBACK);
        assert_int_equal(kind("ROLLBACK SAVEPOINT a;"), STATEMENT_OTHER);
        assert_int_equal(kind("ROLLBACK TRANSACTION t TO a;"), STATEMENT_OTHER);
        assert_int_equal(kind("ROLLBACK TRANSACTION TO a;"), STATEMENT_OTHER);
        assert_int_equal(kind("drop table t;"), STATEMENT_SCHEMA);
        assert_int_equal(kind("(nonsense"), STATEMENT_OTHER);
        assert_false(statement_may_write(rq_bytes_text("SELECT 'delete'")));
        assert_false(statement_may_write(rq_bytes_text("WITH c AS (SELECT 1) SELECT * FROM c")));
        assert_true(statement_may_write(rq_bytes_text("WITH c AS (SELECT 1) INSERT INTO t SELECT * FROM c")));
        assert_false(statement_may_write(rq_bytes_text("PRAGMA table_info(t)")));
        assert_true(statement_may_write(rq_bytes_text("PRAGMA user_version = 3")));
        assert_true(statement_may_write(rq_bytes_text("INSERT INTO t VALUES(1)")));
}

static void pragmas_about_files(void **state) {
        (void) state;
        assert_true(statement_tunes(rq_bytes_text("/**/ pragma JOURNAL_MODE = off;")));
        assert_false(statement_tunes(rq_bytes_text("PRAGMA case_sensitive_like=ON")));
        assert_false(statement_tunes(rq_bytes_text("SELECT journal_mode")));
}

/* wanted NULL: the text drops no table. */
static void drops(const char *text, const char *wanted) {
        rq_buf name = {0};
        assert_int_equal(statement_drops_table(rq_bytes_text(text), &name), wanted != NULL);
        assert_true(wanted == NULL || rq_bytes_equal(rq_bytes_of(name.data, name.size), rq_bytes_text(wanted)));
        rq_buf_done(&name);
}

static void dropped_tables(void **state) {
        (void) state;
        drops("drop /* it */ table orders;", "orders");
        drops("DROP TABLE IF EXISTS main . \"a \"\"b\"\"\"", "a \"b\"");
        drops("DROP TABLE [main].`x.y`", "x.y");
        drops("DROP TABLE if", "if");
        drops("DROP VIEW orders", NULL);
        drops("DROP TABLE 'open", NULL);
        drops("DROP TABLE", NULL);
}

int main(void) {
        const struct CMUnitTest tests[] = { cmocka_unit_test(ends), cmocka_unit_test(triggers),
                                            cmocka_unit_test(kinds), cmocka_unit_test(dropped_tables),
                                            cmocka_unit_test(pragmas_about_files) };
        return cmocka_run_group_tests(tests, NULL, NULL);
}
