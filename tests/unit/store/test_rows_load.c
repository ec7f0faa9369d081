/* A stream of rows as a gateway sends it, and as nobody should: into a table, new or not, or refused. */
#include "store_test.h"

#include <string.h>

#include "base/rng.h"
#include "load/rows_load.h"
#include "load/sql_load.h"
#include "load_rows.h"
#include "seed.h"

typedef struct bed { place *p; obstacle obstacle; entry_context context; sql_load_outcome outcome; } bed;

static void bed_open(bed *b) {
        *b = (bed) { .p = place_new() };
        place_open(b->p);
        const entry_options options = { .spill_dir_fd = b->p->folder_fd };
        assert_int_equal(entry_context_init(&b->context, b->p->writer, b->p->files, &b->obstacle, &options), RQ_OK);
        entry_set_level(&b->context, SQL_RULES_0_2);
}

static void bed_close(bed *b) {
        entry_context_done(&b->context);
        place_free(b->p);
}

static void put(rq_buf *out, uint64_t value, size_t size) {
        uint8_t bytes[8];
        rq_put_u64(bytes, value);
        assert_int_equal(rq_buf_append(out, bytes, size), RQ_OK);
}

static void put_text(rq_buf *out, const char *text) {
        put(out, strlen(text), 4);
        assert_int_equal(rq_buf_append_text(out, text), RQ_OK);
}

/* Columns a (integer) and b (text) of table t; rows (i, 'row i'), and one without b; a line that is no row if bad. */
static rq_buf stream(int rows, bool bad, uint8_t flags) {
        rq_buf out = {0};
        assert_int_equal(rq_buf_append(&out, LOAD_ROWS_MAGIC, LOAD_ROWS_MAGIC_BYTES), RQ_OK);
        for (int i = 0; i <= rows + bad; i++) {
                size_t at = out.size;
                put(&out, 0, 4);
                put(&out, i < rows ? LOAD_ROWS_ROW : i < rows + bad ? LOAD_ROWS_BAD : LOAD_ROWS_TABLE, 1);
                if (i < rows) {
                        char text[32];
                        (void) snprintf(text, sizeof text, "row %d", i);
                        put(&out, (uint64_t) i + 2, 8);
                        put(&out, LOAD_ROWS_INTEGER, 1);
                        put(&out, (uint64_t) i, 8);
                        put(&out, i == 1 ? LOAD_ROWS_EMPTY : LOAD_ROWS_TEXT, 1);
                        if (i != 1)
                                put_text(&out, text);
                } else if (i < rows + bad) {
                        put(&out, 99, 8);
                        assert_int_equal(rq_buf_append_text(&out, "no row"), RQ_OK);
                } else {
                        put(&out, flags, 1);
                        put(&out, 2, 2);
                        put_text(&out, "t");
                        put(&out, LOAD_ROWS_OF_INTEGER, 1);
                        put_text(&out, "a");
                        put(&out, LOAD_ROWS_OF_TEXT, 1);
                        put_text(&out, "b");
                }
                rq_put_u32(out.data + at, (uint32_t) (out.size - at - 4));
                if (i == rows + bad)
                        put(&out, at, 8);
        }
        return out;
}

static void load(bed *b, rq_buf *file) {
        const record_header header = { .index = 1, .clock_us = 1767225600000000u, .seed = 5 };
        char path[] = "/tmp/rq-test-rows-load-XXXXXX";
        int fd = mkostemp(path, O_CLOEXEC);
        assert_true(fd >= 0);
        (void) unlink(path);
        assert_int_equal(write(fd, file->data, file->size), file->size);
        assert_int_equal(sql_load_run(&b->context, &header, fd, 0, &(load_demands) {0}, b->context.json, &b->outcome),
                         RQ_OK);
        assert_true(sqlite3_get_autocommit(b->p->writer));
        (void) close(fd);
}

/* By the writer, since nothing else may commit. */
static void change(bed *b, const char *text) {
        rq_buf file = {0};
        assert_int_equal(rq_buf_append_text(&file, text), RQ_OK);
        load(b, &file);
        assert_string_equal(b->outcome.problem, "");
        rq_buf_done(&file);
}

static void loads(bed *b, int rows, bool bad, uint8_t flags, const char *problem) {
        rq_buf file = stream(rows, bad, flags);
        load(b, &file);
        assert_string_equal(b->outcome.problem, problem);
        rq_buf_done(&file);
}

static void test_into_a_table(void **state) {
        bed b;
        (void) state;
        bed_open(&b);
        loads(&b, 4, false, LOAD_ROWS_NAMED | LOAD_ROWS_UNSURE,
              "the first line may be the names of the columns or a row: pass header=yes or header=no");
        entry_set_level(&b.context, SQL_RULES_0_3);
        loads(&b, 4, false, LOAD_ROWS_NAMED | LOAD_ROWS_UNSURE,
              "the first line may be the names of the columns or a row: pass header=yes or header=no. "
              "header=yes loads a: a number, b: row 0 first, header=no loads c1: a, c2: b");
        entry_set_level(&b.context, SQL_RULES_0_2);
        loads(&b, 100000, false, LOAD_ROWS_NAMED, ""); /* is made */
        assert_int_equal(number(b.p->writer, "SELECT count(*) FROM t WHERE typeof(a) = 'integer' AND (b = 'row ' || a "
                                             "OR (a = 1 AND b IS NULL))"),
                         100000);
        loads(&b, 3, true, 0, "line 99: no row");
        assert_int_equal(number(b.p->writer, "SELECT count(*) FROM t"), 100000);
        change(&b, "DROP TABLE t; CREATE TABLE t(b TEXT NOT NULL, a INTEGER PRIMARY KEY, c DEFAULT 7); INSERT INTO t "
                   "VALUES('x', 2, 0)");
        loads(&b, 4, false, LOAD_ROWS_NAMED, "line 4: UNIQUE constraint failed: t.a");
        loads(&b, 4, true, LOAD_ROWS_NAMED | LOAD_ROWS_SKIPS, "");
        assert_int_equal(
                number(b.p->writer, "SELECT count(*) FROM t WHERE c = 7 AND (b = 'row ' || a OR (a = 1 AND b = ''))"),
                3);
        rq_bytes json = json_bytes(b.context.json);
        static const char expected[] = "{\"results\":[{\"rows_affected\":3},{\"columns\":[\"line\",\"error\"],"
                                       "\"types\":[\"integer\",\"text\"],"
                                       "\"values\":[[4,\"UNIQUE constraint failed: t.a\"],[99,\"no row\"]]}]";
        assert_int_equal(json.size, sizeof expected - 1);
        assert_memory_equal(json.data, expected, json.size);
        change(&b, "DROP TABLE t; CREATE TABLE t(a, x)");
        loads(&b, 1, false, LOAD_ROWS_NAMED,
              "table t has no column b: correct the header, or pass header=no if the first line is data");
        loads(&b, 1, false, 0, "");
        assert_int_equal(number(b.p->writer, "SELECT count(*) FROM t WHERE x = 'row 0'"), 1);
        entry_set_level(&b.context, SQL_RULES_0_2 - 1);
        rq_buf file = stream(1, false, 0);
        load(&b, &file);
        rq_buf_done(&file);
        assert_non_null(strstr(b.outcome.problem, "once all nodes run version 0.2"));
        bed_close(&b);
}

/* "1,5" is a number where the column is for numbers, and else the text that it was; by name or by place. */
static void test_numbers_and_blobs(void **state) {
        static const char *const types[] = { "", " REAL", " INT", " DECIMAL(9,2)", " TEXT", " VARCHAR(9)", " BLOB" },
                                 *const wanted[] = { "text", "real", "real", "real", "text", "text", "text" };
        bed b;
        (void) state;
        bed_open(&b);
        for (size_t i = 0; i < 2 * sizeof types / sizeof types[0]; i++) {
                const bool is_named = i % 2 == 1;
                char text[200];
                rq_buf file = {0};
                (void) snprintf(text, sizeof text, "DROP TABLE IF EXISTS t; CREATE TABLE t(a%s, b)", types[i / 2]);
                change(&b, text);
                assert_int_equal(rq_buf_append(&file, LOAD_ROWS_MAGIC, LOAD_ROWS_MAGIC_BYTES), RQ_OK);
                put(&file, 1 + 8 + 1 + 4 + 3 + 4 + 3 + 1 + 4 + 2, 4);
                put(&file, LOAD_ROWS_ROW, 1);
                put(&file, 1, 8);
                put(&file, LOAD_ROWS_NUMBER, 1);
                put_text(&file, "1,5");
                put_text(&file, "1.5");
                put(&file, LOAD_ROWS_BLOB, 1);
                put_text(&file, "\xff\x01");
                const size_t at = file.size;
                put(&file, 1 + 1 + 2 + 4 + 1 + 2 * (1 + 4 + 1), 4);
                put(&file, LOAD_ROWS_TABLE, 1);
                put(&file, is_named ? LOAD_ROWS_NAMED : 0, 1);
                put(&file, 2, 2);
                put_text(&file, "t");
                put(&file, LOAD_ROWS_OF_REAL, 1);
                put_text(&file, "a");
                put(&file, LOAD_ROWS_OF_ANY, 1);
                put_text(&file, "b");
                put(&file, at, 8);
                load(&b, &file);
                assert_string_equal(b.outcome.problem, "");
                (void) snprintf(text, sizeof text,
                                "SELECT count(*) FROM t WHERE typeof(a) = '%s' AND a IN ('1,5', 1.5) AND b = x'ff01'",
                                wanted[i / 2]);
                assert_int_equal(number(b.p->writer, text), 1);
                rq_buf_done(&file);
        }
        bed_close(&b);
}

/* A generated column of the table may be in the file. Members of version 0.2 refuse it. */
static void test_generated_columns(void **state) {
        bed b;
        (void) state;
        bed_open(&b);
        change(&b, "CREATE TABLE t(a INTEGER, b AS ('own ' || a) STORED)");
        loads(&b, 1, false, LOAD_ROWS_NAMED, "cannot INSERT into generated column \"b\"");
        loads(&b, 1, false, 0, "table main.t has 1 columns but 2 values were supplied");
        entry_set_level(&b.context, SQL_RULES_0_3);
        loads(&b, 3, false, LOAD_ROWS_NAMED, "");
        loads(&b, 3, false, 0, "");
        assert_int_equal(number(b.p->writer, "SELECT count(*) FROM t WHERE b = 'own ' || a"), 6);
        change(&b, "DROP TABLE t; CREATE TABLE t(b AS (a || '.'), a, c AS (a + 1))");
        loads(&b, 3, false, LOAD_ROWS_NAMED, "");
        assert_int_equal(number(b.p->writer, "SELECT count(*) FROM t WHERE b = a || '.' AND c = a + 1"), 3);
        loads(&b, 1, false, 0, "table main.t has 1 columns but 2 values were supplied");
        change(&b, "DROP TABLE t; CREATE TABLE t(x, a AS (x), b AS (x))");
        loads(&b, 1, false, LOAD_ROWS_NAMED, "table t computes all of these columns");
        bed_close(&b);
}

/* The texts of a CSV file stand for what the column is declared for. */
static void test_values_of_other_databases(void **state) {
        static const struct { const char *type, *text, *value; } cases[] = {
                { "BOOLEAN", "t", "1" }, { "bool", "FALSE", "0" }, { "BOOLEAN", "x", "'x'" }, { "INTEGER", "t", "'t'" },
                { "TEXT", "true", "'true'" }, { "BLOB", "\\x00fF", "X'00FF'" }, { "BLOB", "\\x", "X''" },
                { "BLOB", "\\x0", "'\\x0'" }, { "BLOB", "\\x0g", "'\\x0g'" }, { "TEXT", "\\x00", "'\\x00'" },
                { "DATETIME", "0000-00-00 00:00:00.000", "NULL" }, { "DATE", "0000-00-00", "NULL" },
                { "DATE NOT NULL", "0000-00-00", "'0000-00-00'" }, { "DATE", "0000-00-001", "'0000-00-001'" },
                { "TEXT", "0000-00-00", "'0000-00-00'" },
        };
        bed b;
        (void) state;
        bed_open(&b);
        for (size_t i = 0; i < 3 * sizeof cases / sizeof cases[0]; i++) { /* now, for JSON, and by version 0.2 */
                char text[200];
                rq_buf file = {0};
                const size_t size = strlen(cases[i / 3].text);
                (void) snprintf(text, sizeof text, "DROP TABLE IF EXISTS t; CREATE TABLE t(a %s)", cases[i / 3].type);
                entry_set_level(&b.context, i % 3 == 2 ? SQL_RULES_0_2 : SQL_RULES_0_3);
                change(&b, text);
                assert_int_equal(rq_buf_append(&file, LOAD_ROWS_MAGIC, LOAD_ROWS_MAGIC_BYTES), RQ_OK);
                put(&file, 1 + 8 + 1 + 4 + size, 4);
                put(&file, LOAD_ROWS_ROW, 1);
                put(&file, 1, 8);
                put(&file, LOAD_ROWS_TEXT, 1);
                put_text(&file, cases[i / 3].text);
                const size_t at = file.size;
                put(&file, 1 + 1 + 2 + 4 + 1 + 1 + 4 + 1, 4);
                put(&file, LOAD_ROWS_TABLE, 1);
                put(&file, LOAD_ROWS_NAMED | (i % 3 == 1 ? 0 : LOAD_ROWS_UNTYPED), 1);
                put(&file, 1, 2);
                put_text(&file, "t");
                put(&file, LOAD_ROWS_OF_TEXT, 1);
                put_text(&file, "a");
                put(&file, at, 8);
                load(&b, &file);
                assert_string_equal(b.outcome.problem, "");
                if (i % 3 == 0)
                        (void) snprintf(text, sizeof text, "SELECT quote(a) = quote(%s) FROM t", cases[i / 3].value);
                else
                        (void) snprintf(text, sizeof text, "SELECT a = '%s' FROM t", cases[i / 3].text);
                if (number(b.p->writer, text) != 1)
                        fail_msg("%zu: %s", i, text);
                rq_buf_done(&file);
        }
        bed_close(&b);
}

/* The file is hostile: whatever is wrong with it is an outcome, and nothing is left of it. */
static void test_damaged(void **state) {
        rq_rng rng = rq_rng_seeded(3);
        bed b;
        (void) state;
        bed_open(&b);
        for (int i = 0; i < SHORT_OR(300, 3000); i++) {
                rq_buf file = stream(3, true, LOAD_ROWS_NAMED | LOAD_ROWS_SKIPS);
                for (uint64_t n = rq_rng_below(&rng, 4); n > 0; n--)
                        file.data[LOAD_ROWS_MAGIC_BYTES + rq_rng_below(&rng, file.size - LOAD_ROWS_MAGIC_BYTES)] =
                                (uint8_t) rq_rng_below(&rng, 256);
                if (i % 3 == 0)
                        file.size = LOAD_ROWS_MAGIC_BYTES + rq_rng_below(&rng, file.size - LOAD_ROWS_MAGIC_BYTES);
                load(&b, &file);
                rq_buf_done(&file);
        }
        bed_close(&b);
}

/* For table t: a row with this value for a, in a column with decimal commas, and no value for b. */
static rq_buf stream_of_0_4(const char *value) {
        rq_buf out = {0};
        assert_int_equal(rq_buf_append(&out, LOAD_ROWS_MAGIC, LOAD_ROWS_MAGIC_BYTES), RQ_OK);
        put(&out, 1 + 8 + 1 + 4 + strlen(value), 4);
        put(&out, LOAD_ROWS_ROW, 1);
        put(&out, 2, 8);
        put(&out, LOAD_ROWS_TEXT, 1);
        put_text(&out, value);
        const size_t at = out.size;
        put(&out, 0, 4);
        put(&out, LOAD_ROWS_TABLE, 1);
        put(&out, LOAD_ROWS_NAMED | LOAD_ROWS_DEFAULTS, 1);
        put(&out, 2, 2);
        put_text(&out, "t");
        for (int i = 0; i < 2; i++) {
                put(&out, LOAD_ROWS_OF_TEXT, 1);
                put_text(&out, i == 0 ? "a" : "b");
        }
        for (int i = 0; i < 2; i++) {
                put(&out, i == 0 ? LOAD_ROWS_COMMA : LOAD_ROWS_PLAIN, 1);
                put(&out, i == 0 ? LOAD_ROWS_OF_REAL : LOAD_ROWS_OF_TEXT, 1);
                put_text(&out, "");
        }
        rq_put_u32(out.data + at, (uint32_t) (out.size - at - 4));
        put(&out, at, 8);
        return out;
}

/* During an upgrade, a stream from a newer gateway must give what a store of version 0.3 makes of it. */
static void test_rules_of_0_3(void **state) {
        rq_buf file = stream_of_0_4("1,5");
        (void) state;
        for (uint32_t level = SQL_RULES_0_3; level <= SQL_RULES_0_4; level++) {
                const bool is_new = level == SQL_RULES_0_4;
                bed b;
                bed_open(&b);
                entry_set_level(&b.context, level);
                load(&b, &file);
                assert_int_equal(number(b.p->writer, "SELECT typeof(a) = 'real' FROM t"), is_new);
                change(&b, "DROP TABLE t; CREATE TABLE t(a REAL, b DEFAULT 7)");
                load(&b, &file);
                assert_int_equal(number(b.p->writer, "SELECT (a IS 1.5) + (b IS 7) FROM t"), 2 * is_new);
                change(&b, "DROP TABLE t; CREATE VIRTUAL TABLE t USING fts5(a, b)");
                load(&b, &file);
                assert_string_equal(b.outcome.problem, "");
                change(&b, "DROP TABLE t; CREATE VIEW t(a, b) AS SELECT 1, 2; "
                           "CREATE TRIGGER i INSTEAD OF INSERT ON t BEGIN SELECT 1; END");
                load(&b, &file);
                assert_string_equal(b.outcome.problem, is_new ? "" : "view \"t\" already exists");
                bed_close(&b);
        }
        rq_buf_done(&file);
}

static void test_exponents_need_rules_of_0_5(void **state) {
        rq_buf file = stream_of_0_4("1,5E+03");
        (void) state;
        for (uint32_t level = SQL_RULES_0_4; level <= SQL_RULES_0_5; level++) {
                bed b;
                bed_open(&b);
                entry_set_level(&b.context, level);
                load(&b, &file);
                assert_int_equal(number(b.p->writer, "SELECT a IS 1500 FROM t"), level == SQL_RULES_0_5);
                bed_close(&b);
        }
        rq_buf_done(&file);
}

int main(void) {
        files_prepare_process();
        const struct CMUnitTest tests[] = { cmocka_unit_test(test_into_a_table),
                                            cmocka_unit_test(test_numbers_and_blobs),
                cmocka_unit_test(test_generated_columns), cmocka_unit_test(test_rules_of_0_3),
                cmocka_unit_test(test_exponents_need_rules_of_0_5),
                cmocka_unit_test(test_values_of_other_databases), cmocka_unit_test(test_damaged) };
        return cmocka_run_group_tests_name("rows_load", tests, NULL, NULL);
}
