/* Pragmas that make a setting: their syntax and values against SQLite itself, and their outcomes at each level. */
#include "entries.h"

#include "base/rng.h"
#include "base/sql_pragma.h"
#include "seed.h"
#include "sqlite/connection.h"
#include "sqlite/sqlite_memory.h"

#define PICK(rng, ...)                                                       \
        ({                                                                   \
                static const char *const choices[] = { __VA_ARGS__ };        \
                choices[rq_rng_below(rng, sizeof choices / sizeof *choices)]; \
        })

static const char *blank(rq_rng *rng) { return PICK(rng, "", "", "", " ", "\n\t", "/* = ; */", "-- x\n"); }

static void random_value(rq_rng *rng, char text[static 64]) {
        const unsigned long long number = rq_rng_next(rng) >> rq_rng_below(rng, 64) << 8 * rq_rng_below(rng, 2);
        const char *zeros = PICK(rng, "", "", "0", "00000000000");
        switch (rq_rng_below(rng, 3)) {
        case 0:
                (void) snprintf(text, 64, "%s%llu%s", zeros, number,
                                PICK(rng, "", "", ".", ".5", "e3", "e+", "x", "_0"));
                break;
        case 1:
                (void) snprintf(text, 64, "0%s%s%llx%s", PICK(rng, "x", "X"), zeros, number, PICK(rng, "", "", "g"));
                break;
        default:
                (void) snprintf(text, 64, "%s",
                                PICK(rng, "on", "ON", "Off", "yes", "no", "tRUE", "false", "full", "extra", "o", "onn",
                                     "", "0", "1", ".5", "0x", "2147483647", "2147483649", "0x7fffffff", "0x80000001"));
        }
}

static void random_pragma(rq_rng *rng, char sql[static 256]) {
        char value[64];
        random_value(rng, value);
        const char *quotes = PICK(rng, "  ", "  ", "  ", "''", "\"\"", "[]", "``"),
                   *around = PICK(rng, "= ", "= ", "= ", "()", "( ", "  ");
        (void) snprintf(sql, 256, "%spragma %s%s%s%c%s%s%c%s%c%s%c%s", blank(rng),
                        PICK(rng, "", "", "main.", "[main] . "),
                        PICK(rng, "recursive_triggers", "'RECURSIVE_TRIGGERS'", "`recursive_triggers`"), blank(rng),
                        around[0], PICK(rng, "", "", "", "", "=", "-", "+"), blank(rng), quotes[0], value, quotes[1],
                        blank(rng), around[1], PICK(rng, "", "", ";", " ; SELECT 1", " 1"));
}

static void test_pragmas_are_read_as_by_sqlite(void **state) {
        rq_rng rng = rq_rng_seeded(test_seed());
        uint64_t on_count = 0, invalid_count = 0;
        sqlite3 *db;
        (void) state;
        assert_int_equal(sqlite3_open(":memory:", &db), SQLITE_OK);
        for (uint64_t i = 0; i < test_rounds(20000, 2000000); i++) {
                char sql[256];
                sql_pragma pragma;
                random_pragma(&rng, sql);
                assert_int_equal(sqlite3_exec(db, "PRAGMA recursive_triggers=0", NULL, NULL, NULL), SQLITE_OK);
                const bool is_valid = sqlite3_exec(db, sql, NULL, NULL, NULL) == SQLITE_OK,
                           is_on = connection_get_number(db, "PRAGMA recursive_triggers") == 1;
                if (sql_pragma_read(rq_bytes_text(sql), &pragma) != is_valid)
                        fail_msg("%s: valid in SQLite: %d", sql, is_valid);
                if (is_valid && (sql_pragma_boolean(pragma.value) == SQL_BOOLEAN_ON) != is_on)
                        fail_msg("%s: on in SQLite: %d", sql, is_on);
                on_count += is_valid && is_on;
                invalid_count += !is_valid;
        }
        assert_true(on_count > 0 && invalid_count > 0);
        assert_int_equal(sqlite3_close(db), SQLITE_OK);
}

/* The last value of the last result, after a request of these statements in a database that enforces foreign keys. */
static int value_at(uint32_t level, const request *q) {
        bench *b = bench_new();
        b->foreign_keys = true;
        b->feature_level = level;
        bench_open(b);
        entry(b, "CREATE TABLE t(v UNIQUE); INSERT INTO t VALUES(1)");
        entry_of(b, q);
        assert_int_equal(run_queued(b, 0), RQ_OK);
        char *said = answers(b);
        const int value = strrchr(said, '[')[1] - '0';
        free(said);
        bench_free(b);
        return value;
}

#define KEYS "PRAGMA foreign_keys"
#define DEFER "PRAGMA defer_foreign_keys"

static void test_older_entries_keep_their_outcomes(void **state) {
        static const struct {
                int before, since;
                request q;
        } cases[] = {
                { 1, 0, { .sql = { KEYS "=OFF", "BEGIN", KEYS "=ON", "COMMIT", KEYS } } },
                { 0, 0, { .sql = { "BEGIN", KEYS "=OFF", "COMMIT", KEYS } } },
                { 0, 1, { .sql = { "BEGIN", KEYS "=OFF", "ROLLBACK", KEYS } } },
                { 0, 1, { .sql = { "BEGIN", KEYS "=OFF", "INSERT OR ROLLBACK INTO t VALUES(1)", KEYS } } },
                { 1, 0, { .sql = { "BEGIN", KEYS "=OFF", "SAVEPOINT a", KEYS "=ON", "ROLLBACK TO a", "END", KEYS } } },
                { 0, 1, { .sql = { KEYS "=0x1", "SELECT 1", KEYS } } },
                { 1, 0, { .sql = { KEYS "=-1", "SELECT 1", KEYS } } },
                { 1, 0, { .sql = { "EXPLAIN " KEYS "=OFF", "SELECT 1", KEYS } } },
                { 1, 1, { .sql = { "BEGIN", "EXPLAIN " KEYS "=OFF", "COMMIT", KEYS } } },
                { 0, 1, { .sql = { DEFER "=ON", "SELECT 1", DEFER } } },
                { 0, 0, { .sql = { DEFER "=ON", "SELECT * FROM t", DEFER } } },
                /* The parent also adopts an old orphan, which made SQLite's count of violations negative. */
                { 1, 0, { .sql = { "CREATE TABLE c(v REFERENCES t(v) DEFERRABLE INITIALLY DEFERRED)", KEYS "=OFF",
                                   "INSERT INTO c VALUES(9)", KEYS "=ON",
                                   "BEGIN; INSERT INTO c VALUES(9); INSERT INTO t VALUES(9); COMMIT", "ROLLBACK",
                                   "INSERT INTO c VALUES(7)", "SELECT count(*) FROM c WHERE v = 7" } } },
        };
        (void) state;
        for (size_t i = 0; i < sizeof cases / sizeof cases[0]; i++) {
                request q = cases[i].q;
                q.request_mode = true;
                const int before = value_at(SQL_RULES_0_6, &q), since = value_at(SQL_RULES_0_7, &q);
                if (before != cases[i].before || since != cases[i].since)
                        fail_msg("case %zu: %d in 0.6, and %d since", i, before, since);
        }
}

int main(void) {
        const struct CMUnitTest tests[] = {
                cmocka_unit_test(test_pragmas_are_read_as_by_sqlite),
                cmocka_unit_test(test_older_entries_keep_their_outcomes),
        };
        (void) sqlite_memory_prepare();
        return cmocka_run_group_tests(tests, NULL, NULL);
}
