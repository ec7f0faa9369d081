/* Random undos in a table without a key, whose rows have few values. A column that is added after the mistake labels
 * each row with the value that it had before. The undo must give a labelled row that value, or leave it alone. */
#include "patch_bench.h"

#include "base/rng.h"
#include "seed.h"

enum { ROWIDS = 4, VALUES = 3, MISTAKES_MAX = 4, LATER_MAX = 6, SQL_BYTES = 128 };

/* A label is a serial number times LABEL_STEP, plus the row's old value, or who has inserted it. */
enum { LABEL_STEP = 10, BY_MISTAKE = 8, BY_LATER_WRITE = 9, LABELS = LABEL_STEP * (ROWIDS + LATER_MAX), NO_ROW = -1 };

typedef struct history {
        bench *bench;
        rq_rng rng;
        sqlite3_str *script;
        int old_values[ROWIDS + 1]; /* by rowid, until the column is added: a value, BY_MISTAKE or NO_ROW */
        int serial;
} history;

static int below(history *h, int bound) { return (int) rq_rng_below(&h->rng, (uint64_t) bound); }
static int new_label(history *h, int old_value) { return h->serial++ * LABEL_STEP + old_value; }

/* Returns the index of the request. */
__attribute__((format(printf, 2, 3))) static uint64_t execute(history *h, const char *format, ...) {
        const uint64_t index = h->bench->next_index;
        char sql[SQL_BYTES];
        va_list arguments;
        va_start(arguments, format);
        (void) vsnprintf(sql, sizeof sql, format, arguments);
        va_end(arguments);
        sqlite3_str_appendf(h->script, "%llu: %s\n", (unsigned long long) index, sql);
        entry(h->bench, sql);
        char *response = respond(h->bench);
        assert_null(strstr(response, "\"error\""));
        free(response);
        return index;
}

/* Whether it names no row as skipped. */
static bool revert(history *h, uint64_t first, uint64_t last) {
        char *response = undo(h->bench, first, last, "");
        sqlite3_str_appendf(h->script, "undo %llu to %llu: %s", (unsigned long long) first, (unsigned long long) last,
                            response);
        assert_null(strstr(response, "\"error\""));
        const bool is_complete = strstr(response, "\"values\"") == NULL;
        free(response);
        return is_complete;
}

static uint64_t make_mistake(history *h) {
        const int rowid = 1 + below(h, ROWIDS), value = below(h, VALUES), kind = below(h, 3);
        if (h->old_values[rowid] == NO_ROW) {
                h->old_values[rowid] = BY_MISTAKE;
                return execute(h, "INSERT INTO t(rowid, a) VALUES(%d, %d)", rowid, value);
        }
        if (kind == 0) {
                h->old_values[rowid] = NO_ROW;
                return execute(h, "DELETE FROM t WHERE rowid = %d", rowid);
        }
        return execute(h, "UPDATE t SET a = %d WHERE rowid %s %d", value, kind == 1 ? "=" : "<=", rowid);
}

static void write_later(history *h) {
        uint64_t requests[LATER_MAX];
        for (int i = 0, count = below(h, LATER_MAX + 1); i < count; i++) {
                const int rowid = 1 + below(h, ROWIDS), value = below(h, VALUES), kind = below(h, i > 0 ? 7 : 5);
                requests[i] = h->bench->next_index;
                if (kind == 0) {
                        (void) execute(h, "DELETE FROM t WHERE rowid = %d", rowid);
                } else if (kind == 1) {
                        (void) execute(h, "DELETE FROM t WHERE a = %d", value);
                } else if (kind == 2) {
                        (void) execute(h, "UPDATE t SET a = %d WHERE rowid = %d", value, rowid);
                } else if (kind == 3) {
                        (void) execute(h, "UPDATE OR IGNORE t SET rowid = %d WHERE a = %d", rowid, value);
                } else if (kind == 4) {
                        (void) execute(h, "INSERT INTO t VALUES(%d, %d)", value, new_label(h, BY_LATER_WRITE));
                } else {
                        const uint64_t index = requests[below(h, i)];
                        (void) revert(h, index, index);
                }
        }
}

static void read_values(history *h, int ret_values[static LABELS]) {
        sqlite3 *db;
        sqlite3_stmt *row;
        for (int label = 0; label < LABELS; label++)
                ret_values[label] = NO_ROW;
        assert_int_equal(files_open_reader(h->bench->files, &db), RQ_OK);
        assert_int_equal(sqlite3_prepare_v2(db, "SELECT b, a FROM t WHERE b < 1000", -1, &row, NULL), SQLITE_OK);
        while (sqlite3_step(row) == SQLITE_ROW)
                ret_values[sqlite3_column_int(row, 0)] = sqlite3_column_int(row, 1);
        assert_int_equal(sqlite3_finalize(row), SQLITE_OK);
        assert_int_equal(sqlite3_close(db), SQLITE_OK);
}

/* Returns how many labelled rows the undo has reverted. */
static int check_history(history *h) {
        static const char *const defaults[] = { "", "DEFAULT 1000", "DEFAULT 1e3" };
        int before[LABELS], after[LABELS], reverted = 0;
        (void) execute(h, "DROP TABLE IF EXISTS t; CREATE TABLE t(a)");
        for (int rowid = 1; rowid <= ROWIDS; rowid++) {
                h->old_values[rowid] = below(h, VALUES);
                (void) execute(h, "INSERT INTO t VALUES(%d)", h->old_values[rowid]);
        }
        const int count = 1 + below(h, MISTAKES_MAX);
        uint64_t mistakes[MISTAKES_MAX] = {0};
        for (int i = 0; i < count; i++)
                mistakes[i] = make_mistake(h);
        (void) execute(h, "ALTER TABLE t ADD b %s", defaults[below(h, 3)]);
        for (int rowid = 1; rowid <= ROWIDS; rowid++)
                if (h->old_values[rowid] != NO_ROW && below(h, 4) > 0)
                        (void) execute(h, "UPDATE t SET b = %d WHERE rowid = %d", new_label(h, h->old_values[rowid]),
                                       rowid);
        write_later(h);
        read_values(h, before);
        /* In two undos, newest first, a row may stay between the two. It must then be named, unless the mistake
         * has inserted it in place of an identical row, which is no change. */
        const int split = below(h, 2) == 0 ? below(h, count) : 0;
        bool is_complete = revert(h, mistakes[split], mistakes[count - 1]);
        if (split > 0)
                is_complete &= revert(h, mistakes[0], mistakes[split - 1]);
        read_values(h, after);
        for (int label = 0; label < LABELS; label++) {
                const int origin = label % LABEL_STEP;
                const bool may_be_between = split > 0 && after[label] != NO_ROW && origin != BY_LATER_WRITE &&
                                            (!is_complete || origin == BY_MISTAKE);
                if (after[label] != before[label] && after[label] != origin && !may_be_between)
                        fail_msg("row %d had %d, and has %d:\n%s", label, before[label], after[label],
                                 sqlite3_str_value(h->script));
                reverted += after[label] != before[label];
        }
        return reverted;
}

static void test_labelled_rows_get_no_value_of_another_row(void **state) {
        const uint64_t rounds = test_rounds(300, 10000);
        history h = { .rng = rq_rng_seeded(test_seed()), .script = sqlite3_str_new(NULL) };
        uint64_t reverted = 0;
        (void) state;
        for (uint64_t round = 0; round < rounds; round++) {
                if (round % 50 == 0) {
                        if (h.bench != NULL)
                                bench_free(h.bench);
                        h.bench = started_at(RECORD_FEATURE_LEVEL);
                }
                h.serial = 0;
                sqlite3_str_reset(h.script);
                reverted += (uint64_t) check_history(&h);
        }
        assert_true(reverted > rounds / 10); /* skipping every row would pass otherwise */
        sqlite3_free(sqlite3_str_finish(h.script));
        bench_free(h.bench);
}

int main(void) {
        const struct CMUnitTest tests[] = { cmocka_unit_test(test_labelled_rows_get_no_value_of_another_row) };
        return cmocka_run_group_tests_name("patch_equal", tests, NULL, NULL);
}
