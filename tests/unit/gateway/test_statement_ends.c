/* The statement splitter and the gateway's walk, against SQLite itself, on generated text. */
#include <setjmp.h>
#include <stdarg.h>
#include <stddef.h>
#include <stdint.h>
#include <cmocka.h>
#include <sqlite3.h>

#include "base/cleanup.h"
#include "base/rng.h"
#include "base/sql_split.h"
#include "core/sql_hint.h"
#include "seed.h"

#define COUNT(array) (sizeof(array) / sizeof((array)[0]))
#define PICK(rng, array) ((array)[rq_rng_below(rng, COUNT(array))])

static void append(rq_buf *text, const char *more) { assert_int_equal(rq_buf_printf(text, "%s", more), RQ_OK); }

/* The text arrives in chunks of random sizes. */
static size_t split_in_chunks(rq_rng *rng, rq_bytes text) {
        sql_split split = {0};
        size_t end = 0;
        for (size_t given = 0; end == 0 && given < text.size;) {
                given += 1 + rq_rng_below(rng, text.size - given < 5 ? text.size - given : 5);
                end = sql_split_next(&split, rq_bytes_of(text.data, given));
        }
        return end;
}

/* The shortest prefix that sqlite3_complete() accepts; 0: none. */
static size_t complete_size(char *text) {
        for (char *end = strchr(text, ';'); end != NULL; end = strchr(end + 1, ';')) {
                const char next = RQ_TAKE(end[1], '\0');
                const bool is_complete = sqlite3_complete(text) != 0;
                end[1] = next;
                if (is_complete)
                        return (size_t) (end + 1 - text);
        }
        return 0;
}

static void test_any_text_ends_as_in_sqlite3_complete(void **state) {
        static const char *const starts[] = { "", "", "CREATE ", "create trigger ", "CREATE TEMP TRIGGER",
                                              "EXPLAIN CREATE ", "explain query plan create temporary trigger " };
        static const char *const pieces[] = { ";", ";", ";", "; END", ";end;", " ", "\n", "END", "create ", "temp ",
                                              "trigger ", "x", "1", "$", "\xc3\xa9", "(", "'", "''", "\"", "`", "[",
                                              "]", "-", "--", "/", "*", "/*", "*/", "/*;*/", "';'" };
        rq_rng rng = rq_rng_seeded(test_seed());
        uint64_t after_inner_count = 0, open_count = 0;
        (void) state;
        for (uint64_t i = 0; i < test_rounds(20000, 3000000); i++) {
                RQ_CLEANUP(rq_buf_done) rq_buf text = {0};
                append(&text, PICK(&rng, starts));
                for (uint64_t count = 1 + rq_rng_below(&rng, 14); count > 0; count--)
                        append(&text, PICK(&rng, pieces));
                const size_t size = complete_size((char *) text.data);
                if (split_in_chunks(&rng, rq_buf_bytes(&text)) != size ||
                    sql_split_first(rq_buf_bytes(&text)) != (size ?: text.size))
                        fail_msg("SQLite ends this after %zu bytes: %s", size, text.data);
                after_inner_count += size > 0 && memchr(text.data, ';', size - 1) != NULL;
                open_count += size == 0;
        }
        assert_true(after_inner_count > 0 && open_count > 0);
}

/* Each space becomes random blanks. */
static const struct valid { const char *sql; sql_move move; } valid[] = {
        { "SELECT ';' , 'a'';' , 4/2-1 AS \"b;\"", SQL_STAYS },
        { "SELECT CASE WHEN 1 THEN 2 END AS [;] FROM t AS `;end;`", SQL_STAYS },
        { "INSERT INTO t VALUES ( ';END;' )", SQL_STAYS },
        { "CREATE TABLE trigger ( end )", SQL_STAYS },
        { "CREATE TEMP VIEW trigger AS SELECT 1 AS end", SQL_STAYS },
        { "CREATE TRIGGER a AFTER INSERT ON t BEGIN SELECT 1 ; END", SQL_STAYS },
        { "create temp trigger end delete on t begin select case when 1 then 2 end ; delete from t ; end", SQL_STAYS },
        { "EXPLAIN CREATE TRIGGER a AFTER INSERT ON t BEGIN SELECT 1 ; END", SQL_STAYS },
        { "EXPLAIN QUERY PLAN CREATE TEMPORARY TRIGGER a AFTER INSERT ON t BEGIN SELECT 1 ; END", SQL_STAYS },
        { "EXPLAIN COMMIT", SQL_STAYS },
        { "BEGIN IMMEDIATE TRANSACTION", SQL_BEGIN },
        { "BEGIN TRANSACTION vacuum", SQL_BEGIN },
        { "COMMIT TRANSACTION 'insert'", SQL_COMMIT },
        { "END", SQL_COMMIT },
        { "SAVEPOINT release", SQL_SAVEPOINT },
        { "RELEASE SAVEPOINT end", SQL_RELEASE },
        { "ROLLBACK TRANSACTION a", SQL_ROLLBACK },
        { "ROLLBACK TRANSACTION a TO SAVEPOINT replace", SQL_ROLLBACK_TO },
};

static void append_statement(rq_rng *rng, const struct valid *v, rq_buf *text) {
        static const char *const blanks[] = { " ", " ", " ", "\n", "\t\r\f", " \v", "/**/", "/*;'*/", "--;\"\n",
                                              " \xef\xbb\xbf" };
        append(text, PICK(rng, blanks));
        for (const char *c = v->sql; *c != '\0'; c++)
                append(text, *c == ' ' ? PICK(rng, blanks) : (char[]) { *c, '\0' });
        append(text, PICK(rng, blanks));
        append(text, ";");
}

static void test_valid_scripts_end_as_in_sqlite3_prepare(void **state) {
        rq_rng rng = rq_rng_seeded(test_seed());
        sqlite3 *db;
        (void) state;
        assert_int_equal(sqlite3_open(":memory:", &db), SQLITE_OK);
        assert_int_equal(sqlite3_exec(db, "CREATE TABLE t(x)", NULL, NULL, NULL), SQLITE_OK);
        for (uint64_t i = 0; i < test_rounds(500, 100000); i++) {
                RQ_CLEANUP(rq_buf_done) rq_buf text = {0};
                const struct valid *chosen[4];
                for (size_t k = 0; k < COUNT(chosen); k++)
                        append_statement(&rng, chosen[k] = &PICK(&rng, valid), &text);
                sql_walk walk = { .rest = rq_buf_bytes(&text) };
                for (size_t k = 0; k < COUNT(chosen); k++) {
                        const char *sql = (const char *) walk.rest.data, *tail;
                        sqlite3_stmt *stmt;
                        rq_bytes at, name;
                        sql_move move;
                        if (sqlite3_prepare_v2(db, sql, -1, &stmt, &tail) != SQLITE_OK)
                                fail_msg("%s: %s", sqlite3_errmsg(db), sql);
                        (void) sqlite3_finalize(stmt);
                        if (split_in_chunks(&rng, walk.rest) != (size_t) (tail - sql) ||
                            !sql_next_statement(&walk, &at, &move, &name) || (const char *) walk.rest.data != tail ||
                            move != chosen[k]->move)
                                fail_msg("SQLite ends this after %td bytes: %s", tail - sql, sql);
                }
                assert_int_equal(walk.rest.size, 0);
        }
        assert_int_equal(sqlite3_close(db), SQLITE_OK);
}

/* Without a semicolon between them, SQLite rejects two statements. The gateway must not run only the first. */
static void test_a_missing_semicolon_hides_no_statement(void **state) {
        rq_bytes name;
        (void) state;
        for (size_t i = 0; i < COUNT(valid); i++) {
                for (size_t k = 0; k < COUNT(valid); k++) {
                        RQ_CLEANUP(rq_buf_done) rq_buf text = {0};
                        assert_int_equal(rq_buf_printf(&text, "%s\n%s", valid[i].sql, valid[k].sql), RQ_OK);
                        const bool is_name = strcmp((char *) text.data, "BEGIN IMMEDIATE TRANSACTION\nEND") == 0;
                        if ((sql_move_of(rq_buf_bytes(&text), &name) != SQL_STAYS) != is_name)
                                fail_msg("%s", text.data);
                }
        }
        static const char *const malformed[] = { "BEGIN TRANSACTION COMMIT", "COMMIT\nUPDTE t SET a=2", "END\n.dump",
                                                 "BEGIN TRANSACTION\n.read x", "ROLLBACK\n\\copy t from x",
                                                 "SAVEPOINT a TRUNCATE TABLE t", "COMMIT AND CHAIN",
                                                 "end work and/**/chain;", "ROLLBACK AND CHAIN" };
        for (size_t i = 0; i < COUNT(malformed); i++)
                assert_int_equal(sql_move_of(rq_bytes_text(malformed[i]), &name), SQL_STAYS);
        assert_int_equal(sql_move_of(rq_bytes_text("BEGIN TRAN 'a''b' READ WRITE, NOT DEFERRABLE"), &name), SQL_BEGIN);
        assert_int_equal(sql_move_of(rq_bytes_text("BEGIN ISOLATION LEVEL SERIALIZABLE READ ONLY"), &name), SQL_BEGIN);
        assert_int_equal(sql_move_of(rq_bytes_text("COMMIT WORK AND NO CHAIN RELEASE;"), &name), SQL_COMMIT);
}

int main(void) {
        const struct CMUnitTest tests[] = {
                cmocka_unit_test(test_any_text_ends_as_in_sqlite3_complete),
                cmocka_unit_test(test_valid_scripts_end_as_in_sqlite3_prepare),
                cmocka_unit_test(test_a_missing_semicolon_hides_no_statement),
        };
        return cmocka_run_group_tests(tests, NULL, NULL);
}
