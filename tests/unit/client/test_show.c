/* shell: what reaches a terminal, and that columns are straight. */
#include <locale.h>
#include <setjmp.h>
#include <stdarg.h>
#include <stddef.h>
#include <stdint.h>
#include <stdlib.h>
#include <cmocka.h>

#include "show/place.h"
#include "show/rows.h"
#include "show/text.h"

static void shown(const char *text, const char *wanted, size_t width) {
        rq_buf out = {0};
        assert_int_equal(text_append_shown(&out, rq_bytes_text(text)), width);
        assert_int_equal(out.size, strlen(wanted));
        assert_memory_equal(out.data, wanted, out.size);
        rq_buf_done(&out);
}

static void harmless_text(void **state) {
        (void) state;
        shown("plain", "plain", 5);
        shown("日本", "日本", 4);
        shown("e\xCC\x81", "e\xCC\x81", 1);                /* an accent of its own */
        shown("\x1b[2J\a", "\\x1b[2J\\x07", 11);
        shown("a\nb\tc\r", "a\\nb\\tc\\r", 9);
        shown("\xC2\x9B" "31m", "\\x9b31m", 7);            /* CSI as one character */
        shown("\xE2\x80\xAE" "abc", "\\u{202e}abc", 11);   /* would turn the line round */
        shown("\xFFx\xC3", "\\xffx\\xc3", 9);              /* no UTF-8 */
        shown("\x7F", "\\x7f", 4);
}

static const char answer[] =
        "{\"columns\":[\"id\",\"na|me\"],\"values\":[[1,\"日\"],[22,null],[3,\"a\\\"b,\\u001b\"],[4,[0,171]]]}";

static void put_text(const char *answer_text, size_t count, const row_style *style, const char *wanted) {
        rq_buf text = {0};
        answer_tree tree = {0};
        const json_value *root;
        char *out = NULL;
        size_t size = 0;
        FILE *file = open_memstream(&out, &size);
        assert_int_equal(rq_buf_append_text(&text, answer_text), RQ_OK);
        assert_int_equal(answer_tree_read(&tree, &text, 3, &root), RQ_OK);
        assert_int_equal(rows_count(root), count);
        assert_int_equal(rows_put(file, style, root), RQ_OK);
        assert_int_equal(fclose(file), 0);
        assert_string_equal(out, wanted);
        free(out);
        answer_tree_done(&tree);
        rq_buf_done(&text);
}

static void put(row_form form, bool terminal, const char *wanted) {
        const row_style style = { .form = form, .null_text = "NULL", .table = "t", .terminal = terminal };
        put_text(answer, 4, &style, wanted);
}

static void forms(void **state) {
        (void) state;
        put(ROWS_TABLE, false,
            "+----+----------+\n| id | na|me    |\n+----+----------+\n|  1 | 日       |\n| 22 | NULL     |\n|  3 | "
            "a\"b,\\x1b |\n|  4 | x'00ab'  |\n+----+----------+\n");
        put(ROWS_BOX, false,
            "┌────┬──────────┐\n│ id │ na|me    │\n├────┼──────────┤\n│  1 │ 日       │\n│ 22 │ NULL     │\n│  3 │ "
            "a\"b,\\x1b │\n│  4 │ x'00ab'  │\n└────┴──────────┘\n");
        put(ROWS_MARKDOWN, false,
            "| id | na\\|me   |\n|----|----------|\n|  1 | 日       |\n| 22 | NULL     |\n|  3 | a\"b,\\x1b |\n|  4 | "
            "x'00ab'  |\n");
        put(ROWS_LINE, false,
            "   id = 1\nna|me = 日\n\n   id = 22\nna|me = NULL\n\n   id = 3\nna|me = a\"b,\\x1b\n\n   id = 4\nna|me = "
            "x'00ab'\n");
        put(ROWS_CSV, false, "id,\"na|me\"\n1,日\n22,\n3,\"a\"\"b,\x1b\"\n4,x'00AB'\n");
        put(ROWS_CSV, true, "id,\"na|me\"\n1,日\n22,\n3,\"a\"\"b,\\x1b\"\n4,x'00AB'\n");
        put(ROWS_JSON, false,
            "[{\"id\":1,\"na|me\":\"日\"},\n{\"id\":22,\"na|me\":null},\n{\"id\":3,\"na|me\":\"a\\\"b,\\u001b\"},\n{"
            "\"id\":4,\"na|me\":\"\\u0041Ks=\"}]\n");
        put(ROWS_NDJSON, false,
            "{\"id\":1,\"na|me\":\"日\"}\n{\"id\":22,\"na|me\":null}\n{\"id\":3,\"na|me\":\"a\\\"b,\\u001b\"}\n{\"id\":"
            "4,\"na|me\":\"\\u0041Ks=\"}\n");
        put(ROWS_INSERT, false,
            "INSERT INTO \"t\"(\"id\",\"na|me\") VALUES(1,'日');\nINSERT INTO \"t\"(\"id\",\"na|me\") "
            "VALUES(22,NULL);\n"
            "INSERT INTO \"t\"(\"id\",\"na|me\") VALUES(3,CAST(x'6122622C1B' AS TEXT));\nINSERT INTO "
            "\"t\"(\"id\",\"na|me\") VALUES(4,x'00AB');\n");
}

/* Output that can be read again has the same values and types then. */
static void exact_values(void **state) {
        static const char numbers[] = "{\"columns\":[\"r\"],\"values\":[[2.0],[-1e999],[1e+21],[9223372036854775807]]}";
        static const char *const wanted[] = {
                [ROWS_LIST] = "2.0\n-Inf\n1e+21\n9223372036854775807\n",
                [ROWS_CSV] = "2.0\n-1e999\n1e+21\n9223372036854775807\n",
                [ROWS_JSON] = "[{\"r\":2.0},\n{\"r\":-1e999},\n{\"r\":1e+21},\n{\"r\":9223372036854775807}]\n",
                [ROWS_INSERT] = "INSERT INTO \"t\"(\"r\") VALUES(2.0);\nINSERT INTO \"t\"(\"r\") VALUES(-1e999);\n"
                                "INSERT INTO \"t\"(\"r\") VALUES(1e+21);\n"
                                "INSERT INTO \"t\"(\"r\") VALUES(9223372036854775807);\n",
                [ROWS_QUOTE] = "2.0\n-1e999\n1e+21\n9223372036854775807\n",
        };
        (void) state;
        for (size_t i = 0; i < sizeof wanted / sizeof wanted[0]; i++) {
                const row_style style = { .form = (row_form) i, .null_text = "", .table = "t", .without_names = true };
                if (wanted[i] != NULL)
                        put_text(numbers, 4, &style, wanted[i]);
        }
}

/* A reader of CSV takes an empty line for no row. But a script that asks for one value expects nothing. */
static void rows_of_nulls(void **state) {
        const row_style csv = { .form = ROWS_CSV, .null_text = "NULL" };
        (void) state;
        put_text("{\"columns\":[\"a\"],\"values\":[[null]]}", 1, &csv, "a\n\n");
        put_text("{\"columns\":[\"a\",\"b\"],\"values\":[[null,null]]}", 1, &csv, "a,b\n,\n");
        put_text("{\"columns\":[\"a\",\"b\"],\"values\":[[null,null],[null,1],[null,null]]}", 3, &csv,
                 "a,b\n\\N,\n,1\n\\N,\n");
        put_text("{\"columns\":[\"a\"],\"values\":[[1],[null]]}", 2, &csv, "a\n1\n\\N\n");
}

static void plans(void **state) {
        static const char plan[] = "{\"columns\":[\"id\",\"parent\",\"notused\",\"detail\"],\"values\":"
                                   "[[2,0,0,\"SCAN a\"],[5,2,0,\"x\"],"
                                   "[6,5,0,\"y\"],[7,2,0,\"z\"],[9,0,0,\"B-TREE\"],[11,9,0,\"\\n\"]]}";
        (void) state;
        put_text(plan, 6, &(row_style) { .form = ROWS_TABLE, .null_text = "" },
                 "QUERY PLAN\n|--SCAN a\n|  |--x\n|  |  `--y\n|  `--z\n`--B-TREE\n   `--\\n\n");
        put_text("{\"columns\":[\"id\",\"parent\",\"notused\",\"detail\"],\"values\":[[2,0,0,\"SCAN a\"]]}", 1,
                 &(row_style) { .form = ROWS_CSV }, "id,parent,notused,detail\n2,0,0,SCAN a\n");
}

static void mark(const char *sql, size_t offset, const char *wanted) {
        char *out = NULL;
        size_t size = 0;
        FILE *file = open_memstream(&out, &size);
        place_put(file, rq_bytes_text(sql), offset);
        assert_int_equal(fclose(file), 0);
        assert_string_equal(out, wanted);
        free(out);
}

static void places(void **state) {
        char sql[300];
        (void) state;
        mark("SELECT 1,\r\n  日本 nope\r\nFROM t", 20, "  日本 nope\n       ^--- here\n");
        mark("", 0, "  \n  ^--- here\n");
        mark("x", 5, "");
        mark("SELECT\t\x1b", 7, "  SELECT\\t\\x1b\n          ^--- here\n");
        memset(sql, 'a', sizeof sql - 1);
        sql[sizeof sql - 1] = '\0';
        mark(sql, 200, "  aaaaaaaaaaaaaaaaaaaaaaaaaaaaaaaaaaaaaaaaaaaaaaaaaaaaaaaaaaaaaaaaaaaaaaaaaaaa\n"
                       "                                                    ^--- here\n");
}

static void names(void **state) {
        row_form form;
        (void) state;
        assert_int_equal(row_form_named("Column", &form), RQ_OK); /* rqlite's word */
        assert_int_equal(form, ROWS_TABLE);
        assert_int_equal(row_form_named("ndjson", &form), RQ_OK);
        assert_int_equal(form, ROWS_NDJSON);
        assert_int_equal(row_form_named("", &form), RQ_ENOENT);
}

int main(void) {
        const struct CMUnitTest tests[] = { cmocka_unit_test(harmless_text), cmocka_unit_test(forms),
                                            cmocka_unit_test(exact_values), cmocka_unit_test(rows_of_nulls),
                                            cmocka_unit_test(plans), cmocka_unit_test(places),
                                            cmocka_unit_test(names) };
        (void) setlocale(LC_CTYPE, "C.UTF-8");
        return cmocka_run_group_tests(tests, NULL, NULL);
}
