/* The quick proof that indexes fit their tables: each kind of sound index has it, no other one does. */
#include "store_test.h"

#include "compare/index_sums.h"
#include "scratch.h"
#include "seed.h"

typedef struct bed {
        char path[64];
        sqlite3 *db;
} bed;

static sqlite3 *open_file(void *arg) {
        const bed *b = arg;
        sqlite3 *db;
        return sqlite3_open_v2(b->path, &db, SQLITE_OPEN_READONLY, NULL) == SQLITE_OK ? db : NULL;
}

static const char table[] =
        "CREATE TABLE t(id INTEGER PRIMARY KEY, a, b TEXT, r REAL, g AS (a || b));"
        "INSERT INTO t(a, b, r) WITH RECURSIVE n(i) AS (SELECT 1 UNION ALL SELECT i + 1 FROM n WHERE i < 3000) "
        "SELECT CASE i % 6 WHEN 0 THEN NULL WHEN 1 THEN i * 7919 % 1000 WHEN 2 THEN i / 3.0 WHEN 3 THEN 'Text ' || i "
        "WHEN 4 THEN zeroblob(i % 9000) ELSE i * 1.0 END, "
        "CASE i % 2 WHEN 0 THEN 'ABC' ELSE 'abc  ' END || (i % 100), i FROM n";

/* index: statements behind those of the table. schema: one that changes the schema behind SQLite's
 * back, or NULL. */
static bool agree(const char *index, const char *schema) {
        bed b;
        (void) snprintf(b.path, sizeof b.path, "%s/rq-test-sums-XXXXXX", test_scratch());
        (void) close(mkostemp(b.path, O_CLOEXEC));
        assert_int_equal(sqlite3_open(b.path, &b.db), SQLITE_OK);
        sql(b.db, table);
        sql(b.db, index);
        if (schema != NULL) {
                sql(b.db, "PRAGMA writable_schema=ON");
                sql(b.db, schema);
        }
        (void) sqlite3_close(b.db);
        b.db = open_file(&b);
        const bool found = index_sums_agree(b.db, open_file, &b, NULL, NULL);

        /* The connection looks each row up again afterwards. */
        sqlite3_stmt *stmt;
        assert_int_equal(sqlite3_prepare_v2(b.db, "PRAGMA integrity_check(1)", -1, &stmt, NULL), SQLITE_OK);
        assert_int_equal(sqlite3_step(stmt), SQLITE_ROW);
        const bool sound = strcmp((const char *) sqlite3_column_text(stmt, 0), "ok") == 0;
        (void) sqlite3_finalize(stmt);
        (void) sqlite3_close(b.db);
        (void) unlink(b.path);
        if (sound != (schema == NULL))
                fail_msg("integrity_check has another opinion of %s", index);
        return found;
}

static void test_sound_indexes(void **state) {
        static const char *const indexes[] = {
                "CREATE INDEX i ON t(a)",
                "CREATE INDEX i ON t(a DESC, r)",
                "CREATE INDEX i ON t(r, b COLLATE NOCASE)",
                "CREATE INDEX i ON t(b COLLATE RTRIM DESC)",
                "CREATE INDEX i ON t(a) WHERE r > 100 AND b LIKE 'abc%'",
                "CREATE INDEX i ON t(length(a), lower(b))",
                "CREATE INDEX i ON t(g)",
                "CREATE UNIQUE INDEX i ON t(id)",
                "CREATE UNIQUE INDEX i ON t(a, r); CREATE INDEX j ON t(r); CREATE INDEX k ON t(b); "
                "CREATE INDEX l ON t(a, b)",
                "CREATE INDEX i ON t(r); UPDATE t SET b = 'x'; UPDATE t SET r = 5.0 WHERE id % 3 = 0",
                "CREATE INDEX i ON t(r); ALTER TABLE t ADD COLUMN n INT DEFAULT 7; CREATE INDEX j ON t(n)",
                "CREATE TABLE w(x, y, z, PRIMARY KEY(y, x)) WITHOUT ROWID; INSERT INTO w SELECT id, a, b FROM t "
                "WHERE a IS NOT NULL; CREATE INDEX j ON w(z); CREATE UNIQUE INDEX k ON w(x)",
                "CREATE TABLE empty(x UNIQUE)",
        };
        (void) state;
        for (size_t i = 0; i < sizeof indexes / sizeof indexes[0]; i += SHORT_OR(2, 1))
                if (!agree(indexes[i], NULL))
                        fail_msg("nothing is known of %s", indexes[i]);
}

/* The index was made for another schema than the one that the file then has. */
static void test_others(void **state) {
        static const char *const cases[][2] = {
                { "CREATE INDEX i ON t(a)", "CREATE INDEX i ON t(b)" },
                { "CREATE INDEX i ON t(r)", "CREATE INDEX i ON t(r DESC)" },
                { "CREATE INDEX i ON t(b)", "CREATE INDEX i ON t(b COLLATE NOCASE)" },
                { "CREATE INDEX i ON t(b)", "CREATE UNIQUE INDEX i ON t(b)" },
                { "CREATE INDEX i ON t(a, b)", "CREATE INDEX i ON t(a)" },
                { "CREATE INDEX i ON t(a)", "CREATE INDEX i ON t(a, b)" },
                { "CREATE INDEX i ON t(a) WHERE r > 100", "CREATE INDEX i ON t(a) WHERE r > 99" },
                { "CREATE INDEX i ON t(a) WHERE r > 100", "CREATE INDEX i ON t(a)" },
        };
        (void) state;
        char schema[256];
        for (size_t i = 0; i < sizeof cases / sizeof cases[0]; i++) {
                (void) snprintf(schema, sizeof schema, "UPDATE sqlite_schema SET sql = '%s' WHERE name = 'i'",
                                cases[i][1]);
                if (agree(cases[i][0], schema))
                        fail_msg("%s was taken for %s", cases[i][0], cases[i][1]);
        }
}

int main(void) {
        const struct CMUnitTest tests[] = {
                cmocka_unit_test(test_sound_indexes),
                cmocka_unit_test(test_others),
        };
        return cmocka_run_group_tests_name("index_sums", tests, NULL, NULL);
}
