/* psql's \copy: the line itself, and rows as PostgreSQL writes them. */
#include <setjmp.h>
#include <stdarg.h>
#include <stddef.h>
#include <stdint.h>
#include <stdio.h>
#include <cmocka.h>

#include "base/cleanup.h"
#include "client/core/copy_line.h"
#include "core/copy_rows.h"

static int size_of(rq_bytes text) { return (int) text.size; }
static const char *at(rq_bytes text) { return text.size > 0 ? (const char *) text.data : ""; }

/* The meaning of the line, or why it is refused. */
static void says(const char *text, const char *expected) {
        char problem[COPY_PROBLEM_BYTES], found[512] = "";
        copy_line line;
        if (copy_line_read(rq_bytes_text(text), &line, problem) < 0) {
                assert_string_equal(problem, expected);
                return;
        }
        const copy_format *f = &line.format;
        for (size_t i = 0; i < line.columns.size; i++)
                line.columns.data[i] = line.columns.data[i] == '\0' ? '+' : line.columns.data[i];
        (void) snprintf(found, sizeof found, "%.*s%.*s%s%.*s %s %d:%.*s %s %c%c%c %.*s%s%.*s", size_of(line.table),
                        at(line.table), size_of(line.query), at(line.query), line.columns.size > 0 ? "+" : "",
                        (int) line.columns.size, at(rq_buf_bytes(&line.columns)), line.from ? "from" : "to",
                        (int) line.place, size_of(line.name), at(line.name), f->csv ? "csv" : "text",
                        f->separator == '\t' ? 'T' : f->separator, f->quote, f->escape, size_of(f->null), at(f->null),
                        f->header ? " header" : "", size_of(f->encoding), at(f->encoding));
        assert_string_equal(found, expected);
        copy_line_done(&line);
}

static void lines(void **state) {
        (void) state;
        says(" t to 'a b.csv' csv header", "t to 0:a b.csv csv ,\"\"  header");
        says("t from a.txt", "t from 0:a.txt text T\"\" \\N");
        says("t from a.txt;", "t from 0:a.txt text T\"\" \\N");
        says("main.\"My \"\"T\"\"\"(id, \"a,b\") FROM STDIN WITH (FORMAT csv, DELIMITER ';', NULL 'NA', HEADER false)",
             "My \"T\"+id+a,b+ from 2:STDIN csv ;\"\" NA");
        says("(select ')' as \"(\", (1)) to program 'sort -n' delimiter as e'\\t' null as ''",
             "select ')' as \"(\", (1) to 1:sort -n text T\"\" ");
        says("t to pstdout csv quote '''' escape '\\' encoding 'latin1'", "t to 3:pstdout csv ,'\\ latin1");
        says("t to stdin csv", "t to 0:stdin csv ,\"\" ");
        says("t to 'a' delimiter '\\t'", "t to 0:a text T\"\" \\N");
        /* mistakes */
        says("", "usage: \\copy TABLE [(COLUMN,...)] from|to FILE [csv] [header] [delimiter ';'] [null 'TEXT']");
        says("t", "from or to is missing before ");
        says("t into 'a'", "from or to is missing before into");
        says("t from", "the name of the file is missing");
        says("t from 'a", "a quote is open");
        says("t from program ls", "the program stands in quotes: 'sort -n'");
        says("(select 1 to 'a'", "the parenthesis of the query has no end");
        says("(select 1) from 'a'", "a query can only be copied to a file");
        says("public.t to 'a'", "there is no schema but main, and so none of the name public");
        says("t(a b) to 'a'", "names of columns stand in parentheses, with commas between them");
        says("t to 'a' delimiter 'ab'", "a single character is wanted behind delimiter");
        says("t to 'a' csv delimiter '\"'", "quote and delimiter must differ");
        says("t to 'a' quote '\"'", "quote and escape are options of csv");
        says("t to 'a' null", "a text in quotes is missing behind null");
        says("t to 'a' binary",
             "\\copy takes csv, text, header, delimiter, null, quote, escape and encoding here, not binary");
        says("t to 'a' csv null 'x", "a text in quotes is missing behind null");
}

/* Rows, each with its line ends shown as $. */
static void gives(const char *file, const char *options, const char *expected) {
        char line_text[128], problem[COPY_PROBLEM_BYTES], found[1024];
        RQ_CLEANUP(rq_buf_done) rq_buf out = {0};
        copy_line line;
        (void) snprintf(line_text, sizeof line_text, "t from stdin %s", options);
        assert_int_equal(copy_line_read(rq_bytes_text(line_text), &line, problem), RQ_OK);
        FILE *in = fmemopen((void *) (uintptr_t) file, strlen(file), "r");
        copy_rows rows = { .in = in, .format = &line.format };
        while (copy_rows_next(&rows, &out))
                ;
        for (size_t i = 0; i < out.size; i++)
                out.data[i] = out.data[i] == '\n' ? '$' : out.data[i];
        (void) snprintf(found, sizeof found, "%.*s%s", (int) out.size, at(rq_buf_bytes(&out)), rows.problem);
        assert_string_equal(found, expected);
        (void) fclose(in);
        copy_line_done(&line);
}

static void text_rows(void **state) {
        (void) state;
        gives("1\ta\n2\t\\N\n3\t\n", "", "\"1\",\"a\"$\"2\",\\N$\"3\",\"\"$");
        gives("a\\tb\\nc\\\\d\"\\101\\x42\\q\r\nlast", "", "\"a\tb\\nc\\\\d\\\"ABq\"$\"last\"$");
        gives("a\\\nb\tc\nd\te\n", "", "\"a\\nb\",\"c\"$$\"d\",\"e\"$"); /* lines stay where they are */
        gives("\\\\N\tx'00ff'\t\\x'00ff'\n", "", "\"\\\\N\",x'00ff',\"x'00ff'\"$");
        gives("1\n\\.\nselect 1;\n", "", "\"1\"$");
        gives("\n", "", "\"\"$");
        gives("a|-|NULL\n", "delimiter '|' null '-'", "\"a\",\\N,\"NULL\"$");
}

static void csv_rows(void **state) {
        (void) state;
        gives("1,\"a, \"\"b\"\"\nc\",\n2,\"\",\\N\r\n", "csv", "\"1\",\"a, \\\"b\\\"\\nc\",\\N$$\"2\",\"\",\"\\\\N\"$");
        gives("a;'it\\'s \\\\ \\n'\n", "csv delimiter ';' quote '''' escape '\\'", "\"a\",\"it's \\\\ \\\\n\"$");
        gives("x\"a,b\"y,NA,\"NA\"\n", "csv null 'NA'", "\"xa,by\",\\N,\"NA\"$");
        gives("1\n\\.\n2\n", "csv", "\"1\"$");
        gives("\"\\.\"\n2\n", "csv", "\"\\\\.\"$\"2\"$");
        gives("\xef\xbb\xbf\"1\",\xef\xbb\xbf\n\xef\xbb\xbf,2\n", "csv", /* Excel's "CSV UTF-8" */
              "\"1\",\"\xef\xbb\xbf\"$\"\xef\xbb\xbf\",\"2\"$");
        gives("1\n2,\"a\nb\n", "csv", "\"1\"$line 2: a quote opens a value, and none closes it");
}

int main(void) {
        const struct CMUnitTest tests[] = {
                cmocka_unit_test(lines), cmocka_unit_test(text_rows), cmocka_unit_test(csv_rows)
        };
        return cmocka_run_group_tests(tests, NULL, NULL);
}
