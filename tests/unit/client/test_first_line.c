/* shell: whether a file begins with the names of a table's columns, and what is left of it without its first rows. */
#include <setjmp.h>
#include <stdarg.h>
#include <stddef.h>
#include <stdint.h>
#include <errno.h>
#include <stdlib.h>
#include <unistd.h>
#include <cmocka.h>

#include "core/first_line.h"

static char path[] = "/tmp/rq-first-line.XXXXXX";

static void write_file(const char *text, size_t size) {
        FILE *file = fopen(path, "we");
        assert_non_null(file);
        assert_int_equal(fwrite(text, 1, size, file), size);
        assert_int_equal(fclose(file), 0);
}

static void looks(const char *text, first_line wanted) {
        rq_buf names = {0};
        answer_tree tree = {0};
        const json_value *root;
        assert_int_equal(rq_buf_append_text(&names, "[[\"id\"],[\"Full name\"],[\"a,b\"]]"), RQ_OK);
        assert_int_equal(answer_tree_read(&tree, &names, JSON_NO_BLOBS, &root), RQ_OK);
        write_file(text, strlen(text));
        assert_int_equal(first_line_look(path, root), wanted);
        answer_tree_done(&tree);
        rq_buf_done(&names);
}

static void names(void **state) {
        (void) state;
        looks("id,full name\n1,x\n", FIRST_LINE_IS_NAMES);
        looks("\xEF\xBB\xBF\"ID\"; \"Full name\";\r\n1;x\r\n", FIRST_LINE_IS_NAMES);
        looks("id", FIRST_LINE_IS_NAMES);
        looks("id,name\n1,x\n", FIRST_LINE_IS_ROW);
        looks("1,x\n2,y\n", FIRST_LINE_IS_ROW);
        looks("", FIRST_LINE_IS_ROW);
        looks(",,\n", FIRST_LINE_IS_ROW);
        looks("A report\n\nid|full name\n1|x\n", FIRST_LINE_UNKNOWN); /* a title, which the node passes over */
        looks("\x1f\x8b" "id\n", FIRST_LINE_UNKNOWN);
        looks("\xff\xfei", FIRST_LINE_UNKNOWN);
}

static void leaves(const char *text, unsigned long rows, const char *wanted) {
        char left[200];
        write_file(text, strlen(text));
        FILE *file = first_lines_skip(path, rows);
        assert_non_null(file);
        const size_t size = fread(left, 1, sizeof left - 1, file);
        left[size] = '\0';
        assert_int_equal(fclose(file), 0);
        assert_string_equal(left, wanted);
}

static void without_first_rows(void **state) {
        (void) state;
        leaves("a\nb\nc\n", 1, "\nb\nc\n");
        leaves("\xEF\xBB\xBF" "a\nb\n", 1, "\nb\n");
        leaves("\"a\nx\"\"\n\",1\nb\n", 1, "\n\n\nb\n");
        leaves("a\nb\n", 9, "\n\n");
        write_file("\x1f\x8b..", 4);
        assert_null(first_lines_skip(path, 1));
        assert_int_equal(errno, EILSEQ);
        assert_null(first_lines_skip("/nowhere/x", 1));
}

int main(void) {
        const struct CMUnitTest tests[] = { cmocka_unit_test(names), cmocka_unit_test(without_first_rows) };
        const int fd = mkstemp(path);
        if (fd < 0)
                return 1;
        (void) close(fd);
        const int result = cmocka_run_group_tests(tests, NULL, NULL);
        (void) unlink(path);
        return result;
}
