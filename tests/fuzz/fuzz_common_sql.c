/* SQL text for the readers that all programs share. The ends of statements and the parts of a PRAGMA are compared with
 * SQLite's. Results don't depend on how the text arrives, and a shape for the log has no string literal. */
#include <sqlite3.h>

#include "base/sql_pragma.h"
#include "base/sql_scan.h"
#include "base/sql_shape.h"
#include "base/sql_split.h"
#include "fuzz.h"
#include "size_limit.h"

static void check_split(rq_bytes sql, bool has_rules_of_0_6) {
        sql_split whole = { .has_rules_of_0_6 = has_rules_of_0_6 }, cut = whole;
        const size_t end = sql_split_next(&whole, sql);
        size_t end_if_cut = 0;
        for (size_t size = 0; size <= sql.size && end_if_cut == 0; size++)
                end_if_cut = sql_split_next(&cut, rq_bytes_of(sql.data, size));
        rq_assert(end_if_cut == end && (end == 0 || sql.data[end - 1] == ';'));
}

typedef struct seen_pragma { char *name, *value; } seen_pragma;

static int note_pragma(void *arg, int action, const char *name, const char *value, const char *schema,
                       const char *trigger) {
        seen_pragma *seen = arg;
        (void) schema;
        (void) trigger;
        if (action != SQLITE_PRAGMA)
                return SQLITE_OK;
        seen->name = fuzz_string(rq_bytes_text(name));
        seen->value = value != NULL ? fuzz_string(rq_bytes_text(value)) : NULL;
        return SQLITE_IGNORE; /* some pragmas act when they are prepared */
}

/* SQLite undoubles the quotes in a name or value, and removes the underscores of a number. */
static bool is_same_word(rq_bytes ours, const char *theirs) {
        for (size_t i = 0; i < ours.size; i++)
                if (sql_scan_is_quote(ours.data[i]) || ours.data[i] == '_')
                        return ours.size >= strlen(theirs);
        return rq_bytes_equal(ours, rq_bytes_text(theirs));
}

static void compare_pragma(rq_bytes sql, const seen_pragma *seen) {
        sql_pragma ours;
        if (!sql_pragma_read(sql, &ours))
                return;
        rq_assert(seen->name != NULL && is_same_word(ours.name, seen->name) && ours.has_value == (seen->value != NULL));
        rq_assert(ours.value.size == 0 || ours.value.data[0] == '-' || is_same_word(ours.value, seen->value));
}

/* SQLite skips the empty statements before the first one. */
static size_t end_of_first_statement(rq_bytes sql) {
        size_t at = sql_scan_skip_space(sql, 0);
        while (at < sql.size && sql.data[at] == ';')
                at = sql_scan_skip_space(sql, at + 1);
        return at + sql_split_first(rq_bytes_of(sql.data + at, sql.size - at));
}

/* Three things are known to differ. SQLite ends a text at a NUL, skips a byte order mark before any token, and accepts
 * quotes and semicolons in the names of Tcl's parameters, as in $a(;). */
static void compare_with_sqlite(rq_bytes sql) {
        static sqlite3 *db;
        seen_pragma seen = {0};
        sqlite3_stmt *statement = NULL;
        const char *tail;
        char *text = fuzz_string(sql);
        if (db == NULL)
                rq_assert(sqlite3_open(":memory:", &db) == SQLITE_OK &&
                          sqlite3_exec(db, "CREATE TABLE t(a, b)", NULL, NULL, NULL) == SQLITE_OK);
        (void) sqlite3_set_authorizer(db, note_pragma, &seen);
        if (strlen(text) == sql.size && strstr(text, "\xef\xbb\xbf") == NULL &&
            strchr(strpbrk(text, "$@:#") ?: "", '(') == NULL &&
            sqlite3_prepare_v2(db, text, -1, &statement, &tail) == SQLITE_OK) {
                rq_assert(end_of_first_statement(sql) == (size_t) (tail - text));
                compare_pragma(sql, &seen);
        }
        (void) sqlite3_finalize(statement);
        free(seen.name);
        free(seen.value);
        free(text);
}

static void check_pragma(rq_bytes sql) {
        sql_pragma pragma;
        if (!sql_pragma_read(sql, &pragma))
                return;
        rq_assert(fuzz_is_inside(pragma.name, sql) && fuzz_is_inside(pragma.value, sql));
        rq_assert(fuzz_is_inside(pragma.rest, sql) && sql_pragma_boolean(pragma.value) <= SQL_BOOLEAN_UNKNOWN);
        (void) sql_pragma_is_disallowed(&pragma);
}

static void check_shape(rq_bytes sql) {
        char shape[SQL_SHAPE_BYTES_MAX];
        sql_shape(sql, shape);
        const size_t size = strlen(shape);
        rq_assert(strchr(shape, '\'') == NULL || strpbrk(shape, "\"`[") != NULL); /* or it is part of a name */
        rq_assert(sql_shape_fold(shape) == strlen(shape) && strlen(shape) <= size + size / 2);
}

static void check_growth(rq_bytes sql) {
        sql_growth whole = {0}, cut = {0};
        size_t at = 0;
        rq_assert(sql_growth_read(&whole, sql, true) == sql.size && whole.bytes <= 4 * sql.size);
        for (size_t end = 7; end < sql.size; end += 7)
                at += sql_growth_read(&cut, rq_bytes_of(sql.data + at, end - at), false);
        (void) sql_growth_read(&cut, rq_bytes_of(sql.data + at, sql.size - at), true);
        rq_assert(cut.may_grow == whole.may_grow);
}

int LLVMFuzzerTestOneInput(const uint8_t *data, size_t size) {
        const rq_bytes sql = rq_bytes_of(data, size);
        size_t at;
        check_split(sql, false);
        check_split(sql, true);
        check_pragma(sql);
        compare_with_sqlite(sql);
        check_shape(sql);
        check_growth(sql);
        rq_assert(!sql_scan_find_cr_comment(sql, &at) || at < size);
        return 0;
}
