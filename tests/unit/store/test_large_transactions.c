/* Transactions much larger than the cache, with savepoints undone and pages written again and again
 * (packaging/sqlite/11-large-wal.patch), beside the same in memory; and sqlite3_backup_step() over a database that has
 * other content. */
#include "seed.h"
#include "store_test.h"

#include <sqlite3.h>
#include <stdarg.h>
#include <string.h>

enum { TRANSACTIONS = 12, STEPS = 200, PART_BYTES = 4096 * (1024 + 24) /* of the WAL, for one part of its index */ };

static uint32_t state = 1;
static uint32_t draw(uint32_t below) {
        state = state * 1103515245u + 12345u;
        return (state >> 8) % below;
}

static void run(sqlite3 *db, const char *text) {
        char *problem = NULL;
        if (sqlite3_exec(db, text, NULL, NULL, &problem) != SQLITE_OK)
                fail_msg("%s: %s", text, problem);
}

static void on_both(sqlite3 *a, sqlite3 *b, const char *text) {
        run(a, text);
        run(b, text);
}

static int append(void *arg, int count, char **values, char **names) {
        rq_buf *out = arg;
        (void) names;
        for (int i = 0; i < count; i++)
                assert_int_equal(rq_buf_append(out, values[i] != NULL ? values[i] : "-",
                                               values[i] != NULL ? strlen(values[i]) + 1 : 1),
                                 RQ_OK);
        return 0;
}

static void assert_same(sqlite3 *a, sqlite3 *b) {
        sqlite3 *both[] = { a, b };
        rq_buf content[2] = {0};
        for (size_t i = 0; i < 2; i++) {
                assert_int_equal(sqlite3_exec(both[i],
                                              "PRAGMA integrity_check; SELECT id, v, length(x) FROM t ORDER BY v, id",
                                              append, &content[i], NULL),
                                 SQLITE_OK);
                assert_string_equal((const char *) content[i].data, "ok");
        }
        assert_int_equal(content[0].size, content[1].size);
        assert_memory_equal(content[0].data, content[1].data, content[0].size);
        rq_buf_done(&content[0]);
        rq_buf_done(&content[1]);
}

/* By a connection that was there all the time, and whose cache is small. */
static void assert_reads_same(sqlite3 *reader, sqlite3 *memory) {
        static const char sums[] = "SELECT count(*), sum(id), sum(v), sum(length(x)) FROM t; SELECT sum(v * (SELECT "
                                   "count(*) FROM t AS o WHERE o.id = t.v)) FROM t WHERE id % 7 = 0";
        sqlite3 *both[] = { reader, memory };
        rq_buf content[2] = {0};
        for (size_t i = 0; i < 2; i++)
                assert_int_equal(sqlite3_exec(both[i], sums, append, &content[i], NULL), SQLITE_OK);
        assert_int_equal(content[0].size, content[1].size);
        assert_memory_equal(content[0].data, content[1].data, content[0].size);
        rq_buf_done(&content[0]);
        rq_buf_done(&content[1]);
}

static void step(sqlite3 *a, sqlite3 *b, int *depth) {
        char text[256];
        const unsigned from = draw(3000), kind = draw(10);
        if (kind < 4)
                (void) snprintf(text, sizeof text,
                                "INSERT INTO t(v, x) WITH n(i) AS (SELECT 1 UNION ALL SELECT i + 1 FROM n WHERE i < "
                                "%u) SELECT i * %u %% 1009, zeroblob(%u) FROM n",
                                1 + draw(100), from + 1, draw(4000));
        else if (kind < 6)
                (void) snprintf(text, sizeof text, "UPDATE t SET v = v + 1 WHERE id BETWEEN %u AND %u", from,
                                from + draw(100));
        else if (kind < 7)
                (void) snprintf(text, sizeof text, "DELETE FROM t WHERE id BETWEEN %u AND %u", from, from + draw(80));
        else if (kind < 8 || *depth == 0)
                (void) snprintf(text, sizeof text, "SAVEPOINT s%d", ++*depth);
        else
                (void) snprintf(text, sizeof text, "%s s%d", draw(3) == 0 ? "RELEASE" : "ROLLBACK TO", *depth);
        if (strncmp(text, "RELEASE", 7) == 0)
                --*depth;
        on_both(a, b, text);
}

static sqlite3 *open_in_wal_mode(const char *folder, const char *name) {
        char path[128];
        sqlite3 *db;
        (void) snprintf(path, sizeof path, "%s/%s", folder, name);
        assert_int_equal(sqlite3_open(path, &db), SQLITE_OK);
        run(db, "PRAGMA page_size=1024; PRAGMA journal_mode=WAL; PRAGMA cache_size=10; PRAGMA wal_autocheckpoint=0; "
                "PRAGMA synchronous=OFF");
        return db;
}

static void copy(sqlite3 *to, sqlite3 *from, int pages, int expected) {
        sqlite3_backup *backup = sqlite3_backup_init(to, "main", from, "main");
        assert_non_null(backup);
        assert_int_equal(sqlite3_backup_step(backup, pages), expected);
        assert_int_equal(sqlite3_backup_finish(backup), SQLITE_OK);
}

static void test_content_is_the_same(void **unused) {
        char folder[64];
        int fd;
        sqlite3 *memory, *other;
        (void) unused;
        place_make_folder(folder, sizeof folder, &fd);
        sqlite3 *db = open_in_wal_mode(folder, "a.db");
        assert_int_equal(sqlite3_open(":memory:", &memory), SQLITE_OK);
        on_both(db, memory, "CREATE TABLE t(id INTEGER PRIMARY KEY, v INT, x); CREATE INDEX i ON t(v)");
        sqlite3 *reader = open_in_wal_mode(folder, "a.db");
        const int transactions = SHORT_OR(4, TRANSACTIONS);
        for (int i = 0; i < transactions; i++) {
                int depth = 0;
                on_both(db, memory, "BEGIN");
                for (int k = 0; k < STEPS; k++)
                        step(db, memory, &depth);
                on_both(db, memory, i % 4 == 3 ? "ROLLBACK" : "COMMIT");
                assert_reads_same(reader, memory);
                if (i == transactions / 2)
                        run(db, "PRAGMA wal_checkpoint(RESTART)");
        }
        assert_same(db, memory);
        struct stat wal;
        assert_int_equal(fstatat(fd, "a.db-wal", &wal, 0), 0);
        assert_true(wal.st_size > SHORT_OR(1, 3) * PART_BYTES);

        /* Over another database: all of it, or none. */
        other = open_in_wal_mode(folder, "b.db");
        run(other, "CREATE TABLE t(id INTEGER PRIMARY KEY, v INT, x); INSERT INTO t(v, x) WITH n(i) AS (SELECT 1 UNION "
                   "ALL SELECT i + 1 FROM n WHERE i < 2000)"
                   " SELECT i, zeroblob(500) FROM n; CREATE TABLE kept(a); INSERT INTO kept VALUES(1)");
        copy(other, db, 300, SQLITE_OK);
        run(other, "INSERT INTO kept SELECT count(*) FROM t WHERE length(x) = 500");
        rq_buf content = {0};
        assert_int_equal(sqlite3_exec(other, "PRAGMA integrity_check; SELECT max(a) FROM kept", append, &content, NULL),
                         SQLITE_OK);
        assert_memory_equal(content.data, "ok\0002000", 8);
        rq_buf_done(&content);
        copy(other, db, -1, SQLITE_DONE);
        assert_same(other, memory);

        assert_int_equal(sqlite3_close(reader), SQLITE_OK);
        assert_int_equal(sqlite3_close(other), SQLITE_OK);
        assert_int_equal(sqlite3_close(db), SQLITE_OK);
        assert_int_equal(sqlite3_close(memory), SQLITE_OK);
        place_remove_folder(folder, fd);
}

int main(void) {
        const struct CMUnitTest tests[] = { cmocka_unit_test(test_content_is_the_same) };
        return cmocka_run_group_tests(tests, NULL, NULL);
}
