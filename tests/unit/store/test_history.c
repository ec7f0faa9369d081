/* What a write comes to doesn't depend on what the writer's connection has seen before: a node that was started anew
 * between any two entries gets the same rows in the same order. */
#include "base/rng.h"
#include "entries.h"
#include "seed.h"

enum { SEEDS = 12, STEPS = 40 };

/* Tables and indexes come and go; statistics are taken. */
static void draw_change(rq_rng *rng, char sql[static 160]) {
        const unsigned table = (unsigned) (rq_rng_next(rng) % 12), index = (unsigned) (rq_rng_next(rng) % 6);
        switch (rq_rng_next(rng) % 8) {
        case 0: case 1: case 2: (void) snprintf(sql, 160, "CREATE TABLE t%u(a, b, c)", table); break;
        case 3: (void) snprintf(sql, 160, "DROP TABLE t%u", table); break;
        case 4:
                (void) snprintf(sql, 160, "CREATE INDEX i%u ON t%u(%s)", index, table, index % 2 ? "b, c" : "a, b");
                break;
        case 5: (void) snprintf(sql, 160, "DROP INDEX i%u", index); break;
        case 6: (void) snprintf(sql, 160, "ANALYZE"); break;
        default:
                (void) snprintf(sql, 160,
                                "WITH RECURSIVE n(x) AS (SELECT 1 UNION ALL SELECT x + 1 FROM n LIMIT %u) INSERT INTO "
                                "t%u SELECT x %% 3, x * 7 %% 5, x FROM n",
                                index * 20 + 5, table);
        }
}

/* Orders that nobody asked for become content. */
static char *all_of(bench *b) {
        entry(b, "CREATE TABLE seen(name)");
        entry(b, "INSERT INTO seen SELECT name FROM pragma_table_list WHERE schema = 'main'");
        assert_int_equal(run_queued(b, 0), RQ_OK);
        free(answers(b));
        return content(b);
}

static void test_a_restart_changes_nothing(void **state) {
        (void) state;
        for (uint64_t seed = 1; seed <= SHORT_OR(1, SEEDS); seed++) {
                bench *stays = bench_new(), *restarts = bench_new();
                rq_rng rng = rq_rng_seeded(seed);
                bench_open(stays);
                bench_open(restarts);
                for (int i = 0; i < STEPS; i++) {
                        char sql[160];
                        draw_change(&rng, sql);
                        entry(stays, sql);
                        entry(restarts, sql);
                        if (i % 3 != 0)
                                continue; /* so that batches have several, too */
                        assert_int_equal(run_queued(stays, 0), RQ_OK);
                        assert_int_equal(run_queued(restarts, 0), RQ_OK);
                        bench_close(restarts);
                        bench_open(restarts);
                }
                free(answers(stays));
                free(answers(restarts));
                char *one = all_of(stays), *other = all_of(restarts);
                assert_string_equal(one, other);
                free(one);
                free(other);
                bench_free(stays);
                bench_free(restarts);
        }
}

/* The content after a statement has run twice, and a plan has then decided an order of rows. */
static char *ordered_after(const char *sql, bool restart) {
        bench *b = bench_new();
        bench_open(b);
        entry(b, "CREATE TABLE t(a, b, c)", "CREATE INDEX i ON t(b) WHERE c IS NOT NULL", "CREATE TABLE other(x, y)",
              "INSERT INTO t VALUES(0, 3, 1), (0, 2, 2), (0, 1, 3)", "ANALYZE");
        entry(b, sql);
        entry(b, sql);
        assert_int_equal(run_queued(b, 0), RQ_OK);
        if (restart) {
                bench_close(b);
                bench_open(b);
        }
        entry(b, "CREATE TABLE ordered AS SELECT c FROM t WHERE c");
        char *found = all_of(b);
        bench_free(b);
        return found;
}

/* Whenever SQLite parses a CREATE INDEX, it takes a small table for one of 1,000 rows. ALTER TABLE parses all. */
static void test_a_parsed_index_leaves_no_trace(void **state) {
        static const char *const statements[] = {
                "ALTER TABLE other RENAME COLUMN x TO x", "ALTER TABLE other RENAME TO another",
                "ALTER TABLE other DROP COLUMN y", "CREATE UNIQUE INDEX fails ON t(a)",
        };
        (void) state;
        for (size_t i = 0; i < sizeof statements / sizeof statements[0]; i++) {
                char *stays = ordered_after(statements[i], false), *restarts = ordered_after(statements[i], true);
                if (strcmp(stays, restarts) != 0)
                        fail_msg("after %s:\n%s\nbut after a restart:\n%s", statements[i], stays, restarts);
                free(stays);
                free(restarts);
        }
}

int main(void) {
        const struct CMUnitTest tests[] = {
                cmocka_unit_test(test_a_restart_changes_nothing),
                cmocka_unit_test(test_a_parsed_index_leaves_no_trace),
        };
        return cmocka_run_group_tests(tests, NULL, NULL);
}
