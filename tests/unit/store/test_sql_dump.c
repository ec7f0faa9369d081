/* What of a dump is done in another way than it says. */
#include <stdarg.h>
#include <stddef.h>
#include <setjmp.h>
#include <cmocka.h>

#include "core/sql_dump.h"
#include "feature_levels.h"

static void test_parts(void **state) {
        static const struct { const char *sql; dump_part part;
        } cases[] = {
                { "BEGIN TRANSACTION;", DUMP_BEGIN },
                { "-- head\n begin;", DUMP_BEGIN },
                { "COMMIT", DUMP_COMMIT },
                { "END TRANSACTION;", DUMP_COMMIT },
                { "ROLLBACK; -- due to errors", DUMP_ROLLBACK },
                { "ROLLBACK TRANSACTION", DUMP_ROLLBACK },
                { "ROLLBACK TO a", DUMP_STATEMENT },
                { "ROLLBACK TRANSACTION TO SAVEPOINT a", DUMP_STATEMENT },
                { "ROLLBACK SAVEPOINT a", DUMP_ROLLBACK },
                { "COMMIT WORK; INSERT", DUMP_COMMIT },
                { "PRAGMA encoding=UTF-8;", DUMP_SETTING },
                { "PRAGMA journal_mode=DELETE;", DUMP_SETTING },
                { "PRAGMA writable_schema=RESET;", DUMP_SCHEMA_WRITTEN },
                { "SAVEPOINT a", DUMP_STATEMENT },
                { "SELECT 'BEGIN'", DUMP_STATEMENT },
                { "PRAGMA foreign_keys=OFF;", DUMP_SETTING },
                { "PRAGMA main.\"page_size\" = '4096'", DUMP_SETTING },
                { "PRAGMA user_version=3", DUMP_STATEMENT },
                { "PRAGMA writable_schema=ON", DUMP_SETTING },
                { "PRAGMA writable_schema = off", DUMP_SCHEMA_WRITTEN },
                { "PRAGMA writable_schema(0)", DUMP_SCHEMA_WRITTEN },
                { "CREATE TABLE t(sqlite_sequence)", DUMP_STATEMENT },
                { "CREATE TABLE IF NOT EXISTS sqlite_sequence(name,seq);", DUMP_SEQUENCE_TABLE },
                { "CREATE TABLE main.sqlite_sequence(name,seq);", DUMP_SEQUENCE_TABLE },
                { "CREATE TABLE sqlite_stat1(tbl,idx,stat)", DUMP_STATISTICS_TABLE },
                { "CREATE TABLE main(a)", DUMP_STATEMENT },
                { "DELETE FROM \"sqlite_sequence\"", DUMP_SEQUENCE },
                { "INSERT INTO sqlite_sequence VALUES('a',1)", DUMP_SEQUENCE },
                { "INSERT OR IGNORE INTO main.sqlite_stat4 VALUES(1)", DUMP_STATISTICS },
                { "REPLACE INTO sqlite_stat1 VALUES(1)", DUMP_STATISTICS },
                { "INSERT INTO sqlite_schema(type,name,tbl_name,rootpage,sql)VALUES('table','a','a',0,'CREATE VIRTUAL "
                  "TABLE a USING b');",
                  DUMP_VIRTUAL_TABLE },
                { "INSERT INTO \"sqlite_master\" VALUES('table','a','a',0,'CREATE VIRTUAL TABLE a USING b')",
                  DUMP_VIRTUAL_TABLE },
                { "INSERT INTO sqlite_schema(type,name)VALUES('table','a')", DUMP_STATEMENT },
                { "DELETE FROM sqlite_schema", DUMP_STATEMENT },
                { "INSERT INTO sqlite_schema VALUES('table','a','b',0,'CREATE VIRTUAL TABLE a USING b')",
                  DUMP_STATEMENT },
                { "INSERT INTO sqlite_schema VALUES('table','a','a',5,'CREATE VIRTUAL TABLE a USING b')",
                  DUMP_STATEMENT },
                { "INSERT INTO sqlite_schema VALUES('table','a','a',0,'CREATE TABLE a(b)                 ')",
                  DUMP_STATEMENT },
                { "INSERT INTO sqlite_schema VALUES('table','a','a',0,'CREATE VIRTUAL TABLE a USING b'",
                  DUMP_STATEMENT },
                { "INSERT", DUMP_STATEMENT },
                { "PRAGMA", DUMP_STATEMENT },
                { "CREATE", DUMP_STATEMENT },
                { "", DUMP_STATEMENT },
                { "(", DUMP_STATEMENT },
        };
        (void) state;
        for (size_t i = 0; i < sizeof cases / sizeof cases[0]; i++) {
                dump_table table = {0};
                for (uint32_t level = SQL_RULES_0_6; level <= SQL_RULES_0_7; level++)
                        if (sql_dump_judge(rq_bytes_text(cases[i].sql), level, &table) != cases[i].part)
                                fail_msg("%s", cases[i].sql);
                if (cases[i].part == DUMP_VIRTUAL_TABLE)
                        assert_true(rq_bytes_equal(table.name, rq_bytes_text("a")) &&
                                    rq_bytes_equal(table.sql, rq_bytes_text("CREATE VIRTUAL TABLE a USING b")));
        }
}

static void test_parts_by_level(void **state) {
        static const struct { const char *sql; dump_part now, in_0_6; } cases[] = {
                { "BEGIN TRANSACTION\nINSERT INTO t VALUES(1);", DUMP_STATEMENT, DUMP_BEGIN },
                { "COMMIT DROP TABLE t;", DUMP_STATEMENT, DUMP_COMMIT },
                { "PRAGMA foreign_keys=OFF\nDELETE FROM t;", DUMP_STATEMENT, DUMP_SETTING },
                { "PRAGMA foreign_keys = OFF\nUPDTE t SET a=2;", DUMP_STATEMENT, DUMP_SETTING },
                { "PRAGMA encoding = UTF-8;", DUMP_SETTING, DUMP_SETTING },
                { "PRAGMA writable_schema=0x0", DUMP_SCHEMA_WRITTEN, DUMP_SETTING },
                { "ROLLBACK TRANSACTION t TO a", DUMP_STATEMENT, DUMP_ROLLBACK },
        };
        (void) state;
        for (size_t i = 0; i < sizeof cases / sizeof cases[0]; i++) {
                const rq_bytes sql = rq_bytes_text(cases[i].sql);
                assert_int_equal(sql_dump_judge(sql, SQL_RULES_0_7, &(dump_table) {0}), cases[i].now);
                assert_int_equal(sql_dump_judge(sql, SQL_RULES_0_6, &(dump_table) {0}), cases[i].in_0_6);
        }
}

static void test_names(void **state) {
        rq_buf out = {0};
        (void) state;
        assert_int_equal(sql_dump_unquote(rq_bytes_text("it''s ''''"), &out), RQ_OK);
        assert_true(rq_bytes_equal(rq_buf_bytes(&out), rq_bytes_text("it's ''")));
        rq_buf_done(&out);
        assert_true(sql_dump_makes(rq_bytes_text("CREATE VIRTUAL TABLE a USING b"), rq_bytes_text("a")));
        assert_true(
                sql_dump_makes(rq_bytes_text("CREATE VIRTUAL TABLE \"a \"\"b'\" USING b"), rq_bytes_text("a \"b'")));
        assert_true(sql_dump_makes(rq_bytes_text("CREATE VIRTUAL TABLE [a b] USING b"), rq_bytes_text("a b")));
        assert_false(sql_dump_makes(rq_bytes_text("CREATE VIRTUAL TABLE ab USING b"), rq_bytes_text("a")));
        assert_false(sql_dump_makes(rq_bytes_text("CREATE VIRTUAL TABLE a USING b"), rq_bytes_text("ab")));
        assert_false(sql_dump_makes(rq_bytes_text("CREATE VIRTUAL TABLE "), rq_bytes_text("ab")));
}

int main(void) {
        const struct CMUnitTest tests[] = { cmocka_unit_test(test_parts), cmocka_unit_test(test_parts_by_level),
                                            cmocka_unit_test(test_names) };
        return cmocka_run_group_tests_name("sql_dump", tests, NULL, NULL);
}
