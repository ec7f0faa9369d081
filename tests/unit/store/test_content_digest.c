/* The same rows give the same digests, wherever they lie in the file; another byte gives another one; and pieces
 * of any size cover all of it once. */
#include <setjmp.h>
#include <stdarg.h>
#include <stddef.h>
#include <stdint.h>
#include <stdio.h>
#include <string.h>
#include <cmocka.h>

#include "base/clock.h"
#include "compare/content_digest.h"
#include "seed.h"

static const char schema[] = "CREATE TABLE a(id INTEGER PRIMARY KEY, v, w AS (v || 'x'), s AS (v || 'y') STORED);"
                             "CREATE TABLE b(v);"
                             "CREATE TABLE \"odd \"\" name\"(\"a b\" TEXT, c INT, d, PRIMARY KEY(\"a b\" COLLATE "
                             "NOCASE, c DESC)) WITHOUT ROWID;"
                             "CREATE TABLE c(rowid, _rowid_ TEXT, x);"
                             "CREATE TABLE taken(rowid, _rowid_, oid);"
                             "CREATE TABLE n(k BLOB PRIMARY KEY DESC, v) WITHOUT ROWID;"
                             "CREATE VIRTUAL TABLE f USING fts5(t);"
                             "CREATE VIEW v1 AS SELECT * FROM a; CREATE INDEX i ON a(v);";

static const char rows[] = "WITH c(n) AS (SELECT 1 UNION ALL SELECT n + 1 FROM c WHERE n < 60) INSERT INTO a(id, v) "
                           "SELECT n * 7 - 200, 'text ' || n FROM c;"
                           "INSERT INTO b SELECT CASE id % 5 WHEN 0 THEN NULL WHEN 1 THEN id WHEN 2 THEN id / 3.0 WHEN "
                           "3 THEN 'x' || id ELSE CAST(id AS BLOB) END FROM a;"
                           "INSERT INTO \"odd \"\" name\" SELECT 'K' || (id % 17), id, v FROM a;"
                           "INSERT INTO c(rowid, _rowid_, x) SELECT 1, 'same', id FROM a;"
                           "INSERT INTO n SELECT CAST(id AS BLOB), 1 FROM a; INSERT INTO f SELECT v FROM a;";

static void run(sqlite3 *db, const char *sql) {
        char *error = NULL;
        if (sqlite3_exec(db, sql, NULL, NULL, &error) != SQLITE_OK)
                fail_msg("%s: %s", sql, error);
}

static sqlite3 *make(const char *before) {
        sqlite3 *db;
        assert_int_equal(sqlite3_open(":memory:", &db), SQLITE_OK);
        run(db, before);
        run(db, schema);
        run(db, rows);
        return db;
}

static content_piece piece(sqlite3 *db, rq_bytes from, uint64_t rows_max, uint64_t bytes_max) {
        content_piece p;
        run(db, "BEGIN");
        assert_int_equal(content_digest(db, from, rows_max, bytes_max, UINT64_MAX, &p), RQ_OK);
        run(db, "COMMIT");
        assert_int_not_equal(p.hash, 0);
        return p;
}

/* Both alike, piece by piece; returns how many rows there are, *ret_different: the first row of the first piece that
 * differs. */
static uint64_t compare(sqlite3 *x, sqlite3 *y, uint64_t rows_max, uint64_t bytes_max,
                        char ret_different[static CONTENT_NAME_BYTES_MAX]) {
        rq_buf at = {0};
        uint64_t count = 0;
        ret_different[0] = '\0';
        for (unsigned i = 0; i < 10000; i++) {
                content_piece p = piece(x, rq_buf_bytes(&at), rows_max, bytes_max),
                              q = piece(y, rq_buf_bytes(&at), rows_max, bytes_max);
                if (p.hash != q.hash && ret_different[0] == '\0')
                        (void) snprintf(ret_different, CONTENT_NAME_BYTES_MAX, "%s", p.first);
                count += p.rows;
                rq_buf_done(&at);
                at = p.next;
                content_piece_done(&q);
                if (p.end) {
                        rq_buf_done(&at);
                        return count;
                }
        }
        fail_msg("it never ends");
        return 0;
}

static void test_the_same_rows(void **state) {
        static const uint64_t sizes[][2] = { { 1, 1000000 }, { 7, 1000000 }, { 1000000, 500 }, { 1000000, 1000000 } };
        char different[CONTENT_NAME_BYTES_MAX];
        (void) state;
        sqlite3 *x = make("PRAGMA page_size=512"), *y = make("PRAGMA page_size=4096; CREATE TABLE z(a); DROP TABLE z;");
        uint64_t count = compare(x, y, 1000000, 1000000, different);
        assert_true(count > 5 * 60);
        for (size_t i = 0; i < sizeof sizes / sizeof sizes[0]; i++) {
                assert_int_equal(compare(x, y, sizes[i][0], sizes[i][1], different), count);
                assert_string_equal(different, "");
        }
        (void) sqlite3_close(x);
        (void) sqlite3_close(y);
}

static void test_any_difference_is_found_and_named(void **state) {
        static const struct { const char *sql, *found; } changes[] = {
                { "UPDATE a SET v = 'text 7 ' WHERE id = 7 * 7 - 200", "table \"a\", rowid -151" },
                { "UPDATE b SET v = 1 WHERE rowid = 50", "table \"b\", rowid 50" },
                { "UPDATE \"odd \"\" name\" SET d = 'k' WHERE c = 10", "table \"odd \"\" name\", key K10 10" },
                { "UPDATE c SET x = x + 0.5 WHERE oid = 3", "table \"c\", rowid 3" },
                { "UPDATE n SET v = 1.0 WHERE k = CAST(10 AS BLOB)", "table \"n\", key (bytes)" },
        };
        char different[CONTENT_NAME_BYTES_MAX];
        (void) state;
        for (size_t i = 0; i < sizeof changes / sizeof changes[0]; i++) {
                sqlite3 *x = make(""), *y = make("");
                run(y, changes[i].sql);
                assert_int_equal(sqlite3_changes(y), 1);
                (void) compare(x, y, 1, 1000000, different);
                assert_string_equal(different, changes[i].found);
                (void) sqlite3_close(x);
                (void) sqlite3_close(y);
        }
        sqlite3 *x = make(""), *y = make("");
        run(y, "DROP INDEX i");
        (void) compare(x, y, 1000000, 1000000, different);
        assert_string_not_equal(different, "");
        (void) sqlite3_close(x);
        (void) sqlite3_close(y);
}

/* Nodes put other numbers of entries into one transaction. */
static void test_the_same_writes_in_other_transactions(void **state) {
        static const char index[] = "CREATE VIRTUAL TABLE g USING fts4(t); INSERT INTO g(g) VALUES('automerge=4')";
        char different[CONTENT_NAME_BYTES_MAX], insert[256];
        sqlite3 *dbs[2] = { make(index), make(index) };
        (void) state;
        for (int k = 0; k < 2; k++) {
                for (int i = 0; i < SHORT_OR(100, 300); i++) {
                        if (k == 1 && i % 100 == 0)
                                run(dbs[k], "BEGIN");
                        (void) snprintf(insert, sizeof insert,
                                        "SAVEPOINT unit; INSERT INTO g SELECT group_concat('w' || (id * %d %% 997), ' "
                                        "') FROM a; RELEASE unit",
                                        i + 1);
                        run(dbs[k], insert);
                        if (k == 1 && i % 100 == 99)
                                run(dbs[k], "COMMIT");
                }
        }
        (void) compare(dbs[0], dbs[1], 1000000, 1000000, different);
        assert_string_equal(different, "");
        run(dbs[1], "UPDATE g_content SET c0t = 'other' WHERE docid = 7");
        (void) compare(dbs[0], dbs[1], 1, 1000000, different);
        assert_string_equal(different, "table \"g_content\", rowid 7");
        (void) sqlite3_close(dbs[0]);
        (void) sqlite3_close(dbs[1]);
}

/* A piece for each table, after the schema, however much would fit: so a difference is that of one table. */
static void test_table_by_table(void **state) {
        static const char *const names[] = { "", "a", "b", "c" };
        sqlite3 *x = make(""), *y = make("");
        rq_buf at = {0};
        (void) state;
        run(y, "UPDATE b SET v = 1 WHERE rowid = 50");
        for (size_t i = 0; i < sizeof names / sizeof names[0]; i++) {
                content_piece p, q;
                assert_int_equal(content_digest_of_table(x, rq_buf_bytes(&at), 100000, 1000000, UINT64_MAX, &p), RQ_OK);
                assert_int_equal(content_digest_of_table(y, rq_buf_bytes(&at), 100000, 1000000, UINT64_MAX, &q), RQ_OK);
                assert_string_equal(p.table, names[i]);
                assert_int_equal(p.hash == q.hash, strcmp(names[i], "b") != 0);
                assert_false(p.end);
                rq_buf_done(&at);
                at = p.next;
                content_piece_done(&q);
        }
        rq_buf_done(&at);
        (void) sqlite3_close(x);
        (void) sqlite3_close(y);
}

static void test_what_is_no_position(void **state) {
        static const uint8_t bad[][8] = {
                { 9, 0, 1, 0, 'a' }, { 1, 1, 9, 0, 'a' }, { 1, 200, 1, 0, 'a' }, { 0, 0, 0, 0, 'a' }
        };
        sqlite3 *db = make("");
        content_piece p;
        (void) state;
        for (size_t i = 0; i < 4; i++)
                assert_int_equal(content_digest(db, rq_bytes_of(bad[i], 5), 10, 10, UINT64_MAX, &p), RQ_EPROTO);
        static const uint8_t short_key[] = { 1, 1, 1, 0, 'a', 1, 8, 0, 0, 0, 1 };
        assert_int_equal(content_digest(db, rq_bytes_of(short_key, sizeof short_key), 10, 10, UINT64_MAX, &p),
                         RQ_EPROTO);
        content_piece_done(&p);
        (void) sqlite3_close(db);
}

int main(void) {
        const struct CMUnitTest tests[] = {
                cmocka_unit_test(test_the_same_rows),
                cmocka_unit_test(test_any_difference_is_found_and_named),
                cmocka_unit_test(test_table_by_table),
                cmocka_unit_test(test_what_is_no_position),
                cmocka_unit_test(test_the_same_writes_in_other_transactions),
        };
        return cmocka_run_group_tests(tests, NULL, NULL);
}
