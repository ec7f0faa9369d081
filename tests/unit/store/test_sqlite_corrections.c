/* The patches that correct SQLite's wrong results (packaging/sqlite/29-keep-bugs.patch to 35-replace-recheck.patch).
 * Below SQL_RULES_0_7, results and step counts must stay those of version 0.6. */
#include "entries.h"

#include <stdarg.h>

#include "base/rng.h"
#include "seed.h"
#include "sqlite/keep_bugs.h"

typedef struct bug {
        const char *schema, *statement;
        const char *probe;         /* shows what the statement has done; NULL: it is a query */
        const char *right, *wrong; /* the error, which has no digits, and then the rows */
        int old_steps;             /* of the statement, measured with the SQLite of version 0.6 */
} bug;

#define EVENTS "CREATE TABLE e(day); INSERT INTO e VALUES('a'), ('B'), ('B'), ('c'), ('d');"
#define DESCENDING                                                                                                     \
        "CREATE TABLE a(x); INSERT INTO a VALUES(1), (2);"                                                             \
        "CREATE TABLE b(x); CREATE INDEX i ON b(x DESC); INSERT INTO b VALUES(1), (NULL);"
#define PAIRS                                                                                                          \
        "CREATE TABLE u(g, v, w); INSERT INTO u VALUES(1, 1, 10), (1, 1, 20), (1, 3, 30), (1, 2, 40);"                 \
        "CREATE TABLE t(a, b); INSERT INTO t VALUES(3, 30), (1, 20);"
#define REFILLED(columns)                                                                                              \
        "CREATE TABLE t(" columns "); INSERT INTO t VALUES(1, 1, 1), (2, 2, 2);"                                       \
        "CREATE TRIGGER d AFTER DELETE ON t BEGIN INSERT INTO t VALUES(3, 3, 9); END;"
#define ROWS_OF_T "SELECT k, a, b FROM t NOT INDEXED ORDER BY +k"

static const bug bugs[] = {
        { EVENTS, "SELECT day, count(*) FROM (SELECT * FROM e ORDER BY day DESC LIMIT 4) GROUP BY day ORDER BY day",
          NULL, "B,1 a,1 c,1 d,1", "d,1 c,1 a,1 B,1", 155 },
        { EVENTS, "SELECT day FROM (SELECT * FROM e ORDER BY day COLLATE NOCASE LIMIT 4) ORDER BY day",
          NULL, "B B a c", "a B B c", 72 },
        { DESCENDING, "SELECT x IN (SELECT x FROM b), x NOT IN (SELECT x FROM b) FROM a",
          NULL, "1,0 NULL,NULL", "1,0 0,1", 52 },
        { DESCENDING, "DELETE FROM a WHERE x NOT IN (SELECT x FROM b)", "SELECT x FROM a", "1 2", "1", 33 },
        { "CREATE TABLE t(price, \"false\"); INSERT INTO t VALUES(1, 1), (NULL, NULL);",
          "ALTER TABLE t ADD CONSTRAINT c CHECK(price > 0)",
          "SELECT sql LIKE '%CHECK%' FROM sqlite_schema WHERE name = 't'", "1", "constraint failed 0", 30 },
        { "CREATE TABLE t(price, \"true\"); INSERT INTO t VALUES(0, 0);", "ALTER TABLE t ADD CHECK(price > 0)",
          "SELECT sql LIKE '%CHECK%' FROM sqlite_schema WHERE name = 't'", "constraint failed 0", "1", 46 },
        { "CREATE TABLE a(v ANY) STRICT; CREATE TABLE b(v BLOB) STRICT; INSERT INTO a VALUES('text');",
          "INSERT INTO b SELECT * FROM a", "SELECT count(*) FROM b",
          "cannot store TEXT value in BLOB column b.v 0", "1", 14 },
        { PAIRS "CREATE INDEX i ON t(b);", "SELECT a FROM t WHERE (a, b) IN (SELECT max(v), w FROM u GROUP BY g)",
          NULL, "3", "", 94 },
        { PAIRS "CREATE INDEX i ON t(a);",
          "SELECT b FROM t WHERE (a, b) IN (SELECT DISTINCT v, w FROM u LIMIT 1 OFFSET 1)", NULL, "20", "", 156 },
        { REFILLED("k INTEGER PRIMARY KEY, a UNIQUE ON CONFLICT REPLACE, b UNIQUE"),
          "INSERT INTO t VALUES(4, 1, 9)",
          ROWS_OF_T, "UNIQUE constraint failed: t.b 1,1,1 2,2,2", "2,2,2 3,3,9 4,1,9", 71 },
        { REFILLED("k INTEGER PRIMARY KEY ON CONFLICT REPLACE, a, b UNIQUE"),
          "UPDATE t SET k = 1, b = 9 WHERE k = 2",
          ROWS_OF_T, "UNIQUE constraint failed: t.b 1,1,1 2,2,2", "1,2,9 3,3,9", 69 },
        { "CREATE TABLE t(k, a UNIQUE ON CONFLICT REPLACE, b UNIQUE); INSERT INTO t VALUES(1, 1, 1);"
          "CREATE TABLE c(a REFERENCES t(a) ON DELETE CASCADE); INSERT INTO c VALUES(1);"
          "CREATE TRIGGER d AFTER DELETE ON c BEGIN INSERT INTO t VALUES(3, 3, 9); END;",
          "INSERT INTO t VALUES(4, 1, 9)", ROWS_OF_T, "UNIQUE constraint failed: t.b 1,1,1", "3,3,9 4,1,9", 101 },
};

enum { TEXT_BYTES = 2048 };
typedef struct text { char s[TEXT_BYTES]; } text;

__attribute__((format(printf, 2, 3))) static void add(text *t, const char *format, ...) {
        const size_t size = strlen(t->s);
        va_list arguments;
        va_start(arguments, format);
        assert_in_range(vsnprintf(t->s + size, TEXT_BYTES - size, format, arguments), 0, TEXT_BYTES - size - 1);
        va_end(arguments);
}

static void exec(sqlite3 *db, const char *sql) {
        if (sqlite3_exec(db, sql, NULL, NULL, NULL) != SQLITE_OK)
                fail_msg("%s: %s", sql, sqlite3_errmsg(db));
}

static sqlite3 *open_with(const char *schema) {
        sqlite3 *db;
        assert_int_equal(sqlite3_open(":memory:", &db), SQLITE_OK);
        exec(db, "PRAGMA recursive_triggers=ON; PRAGMA foreign_keys=ON");
        exec(db, schema);
        return db;
}

static sqlite3_stmt *prepare(sqlite3 *db, const char *sql) {
        sqlite3_stmt *stmt;
        if (sqlite3_prepare_v2(db, sql, -1, &stmt, NULL) != SQLITE_OK)
                fail_msg("%s: %s", sql, sqlite3_errmsg(db));
        return stmt;
}

/* Appends the rows or the error, and finalizes stmt. Returns its steps. */
static int add_result(text *t, sqlite3_stmt *stmt) {
        int code;
        while ((code = sqlite3_step(stmt)) == SQLITE_ROW)
                for (int i = 0; i < sqlite3_column_count(stmt); i++)
                        add(t, "%s%s", i > 0 ? "," : t->s[0] != '\0' ? " " : "",
                            (const char *) sqlite3_column_text(stmt, i) ?: "NULL");
        if (code != SQLITE_DONE)
                add(t, "%s", sqlite3_errmsg(sqlite3_db_handle(stmt)));
        const int steps = sqlite3_stmt_status(stmt, SQLITE_STMTSTATUS_VM_STEP, 0);
        (void) sqlite3_finalize(stmt);
        return steps;
}

static text result_of(sqlite3 *db, const char *sql) {
        text t = {0};
        (void) add_result(&t, prepare(db, sql));
        return t;
}

/* --- one example of each bug ---------------------------------------------------------------------------------- */

/* Returns the statement's steps. */
static int check_bug(const bug *g, bool keeps_at_prepare, bool keeps) {
        sqlite3 *db = open_with(g->schema);
        text t = {0};
        rq_sqlite_keep_bugs(db, keeps_at_prepare);
        sqlite3_stmt *stmt = prepare(db, g->statement);
        rq_sqlite_keep_bugs(db, keeps);
        const int steps = add_result(&t, stmt);
        if (g->probe != NULL)
                (void) add_result(&t, prepare(db, g->probe));
        assert_string_equal(t.s, keeps ? g->wrong : g->right);
        assert_int_equal(sqlite3_close(db), SQLITE_OK);
        return steps;
}

static void test_the_switch_selects_results_and_steps(void **state) {
        (void) state;
        for (size_t i = 0; i < sizeof bugs / sizeof bugs[0]; i++) {
                (void) check_bug(&bugs[i], false, false);
                assert_int_equal(check_bug(&bugs[i], true, true), bugs[i].old_steps);
        }
}

static void test_the_switch_expires_prepared_statements(void **state) {
        (void) state;
        for (size_t i = 0; i < sizeof bugs / sizeof bugs[0]; i++) {
                (void) check_bug(&bugs[i], true, false);
                (void) check_bug(&bugs[i], false, true);
        }
}

static void test_a_maximum_per_group_still_uses_an_index(void **state) {
        (void) state;
        sqlite3 *db = open_with(PAIRS "CREATE INDEX i ON t(a)");
        const text plan = result_of(db, "EXPLAIN QUERY PLAN SELECT * FROM t"
                                        " WHERE (a, b) IN (SELECT g, max(v) FROM u GROUP BY g)");
        assert_non_null(strstr(plan.s, "SEARCH t USING INDEX i"));
        assert_int_equal(sqlite3_close(db), SQLITE_OK);
}

/* --- in the store --------------------------------------------------------------------------------------------- */

/* Returns whether a statement has failed. */
static bool apply_at(bench *b, uint32_t level, const char *sql) {
        b->feature_level = level;
        entry(b, "PRAGMA recursive_triggers=ON", sql);
        assert_int_equal(run_queued(b, 0), RQ_OK);
        char *said = answers(b);
        const bool has_failed = strstr(said, "\"error\"") != NULL;
        free(said);
        return has_failed;
}

static void assert_reads(bench *b, const char *sql, const char *expected) {
        sqlite3 *db;
        assert_int_equal(files_open_reader(b->files, &db), RQ_OK);
        const text got = result_of(db, sql);
        assert_string_equal(got.s, expected);
        assert_int_equal(sqlite3_close(db), SQLITE_OK);
}

static void test_writes_follow_the_level_of_their_entry(void **state) {
        (void) state;
        for (size_t i = 0; i < sizeof bugs / sizeof bugs[0]; i++)
                for (uint32_t level = SQL_RULES_0_6; bugs[i].probe != NULL && level <= SQL_RULES_0_7; level++) {
                        const char *expected = level < SQL_RULES_0_7 ? bugs[i].wrong : bugs[i].right;
                        bench *b = bench_new();
                        b->foreign_keys = true;
                        bench_open(b);
                        assert_false(apply_at(b, SQL_RULES_0_6, bugs[i].schema));
                        const size_t error_bytes = strcspn(expected, "0123456789");
                        assert_int_equal(apply_at(b, level, bugs[i].statement), error_bytes > 0);
                        assert_reads(b, bugs[i].probe, expected + error_bytes);
                        bench_free(b);
                }
}

/* The full-text table keeps a statement that reads the view. */
static void test_cached_statements_follow_the_level(void **state) {
        (void) state;
        static const char log[] = "INSERT INTO log SELECT (SELECT count(*) FROM v), (SELECT count(*) FROM f)";
        static const char rebuild[] = "INSERT INTO f(f) VALUES('rebuild')";
        static const char indexed[] = "SELECT count(*) FROM f_docsize";
        bench *b = bench_new();
        bench_open(b);
        assert_false(apply_at(b, SQL_RULES_0_6,
                              DESCENDING "CREATE VIEW v AS SELECT x AS id, x FROM a WHERE x NOT IN (SELECT x FROM b);"
                              "CREATE VIRTUAL TABLE f USING fts5(x, content = v, content_rowid = id);"
                              "CREATE TABLE log(direct, virtual)"));
        assert_false(apply_at(b, SQL_RULES_0_6, log) || apply_at(b, SQL_RULES_0_6, rebuild));
        assert_reads(b, indexed, "1");
        assert_reads(b, "SELECT count(*) FROM v", "0"); /* a read doesn't wait for the level */
        entry(b, log); /* the level rises in the middle of a batch */
        assert_false(apply_at(b, SQL_RULES_0_7, log) || apply_at(b, SQL_RULES_0_7, rebuild));
        assert_reads(b, indexed, "0");
        assert_false(apply_at(b, SQL_RULES_0_6, log)); /* the level never falls */
        assert_reads(b, "SELECT * FROM log", "1,1 1,1 0,0 0,0");
        bench_free(b);
}

/* --- generated statements ------------------------------------------------------------------------------------- */

/* The two queries must agree. The oracle is written so that the optimization in question cannot apply. */
typedef struct sample {
        text schema;
        text write; /* statements that run first, one per line; they may fail */
        text query, oracle;
} sample;

static const char *pick_of(rq_rng *rng, const char *const *choices) {
        size_t count = 0;
        while (choices[count] != NULL)
                count++;
        return choices[rq_rng_below(rng, count)];
}
#define PICK(...) pick_of(rng, (const char *[]) { __VA_ARGS__, NULL })
#define NUMBER    PICK("0", "1", "2", "3")
#define DIRECTION PICK("", " DESC")

static void add_rows(rq_rng *rng, sample *s, const char *table, int rows, int columns, bool is_mixed) {
        for (int i = 0; i < rows; i++) {
                add(&s->schema, "INSERT OR IGNORE INTO %s VALUES(", table);
                for (int k = 0; k < columns; k++)
                        add(&s->schema, "%s%s", is_mixed ? PICK("NULL", "1", "2", "'a'", "'B'", "'c'") : NUMBER,
                            k + 1 < columns ? "," : ");");
        }
}

static void generate_order(rq_rng *rng, sample *s) {
        const bool has_two = rq_rng_below(rng, 2), is_grouped = rq_rng_below(rng, 2);
        const char *columns = has_two ? "a, b" : "a";
        text inner = {0}, outer = {0};
        add(&s->schema, "CREATE TABLE t(a, b);");
        add_rows(rng, s, "t", 8, 2, true);
        add(&inner, "SELECT * FROM t %s ORDER BY a", PICK("", "UNION ALL SELECT * FROM t"));
        add(&inner, "%s", PICK("", " COLLATE NOCASE"));
        add(&inner, "%s", DIRECTION);
        add(&inner, "%s", PICK("", "", " NULLS FIRST", " NULLS LAST"));
        add(&inner, ", b%s LIMIT 6", DIRECTION);
        add(&outer, "SELECT %s%s FROM s %s%s ORDER BY a%s", columns, is_grouped ? ", count(*)" : "",
            is_grouped ? "GROUP BY " : "", is_grouped ? columns : "", DIRECTION);
        if (has_two)
                add(&outer, ", b%s", DIRECTION);
        add(&s->schema, "CREATE TABLE s AS %s", inner.s);
        add(&s->query, "WITH s AS %s (%s) %s", PICK("", "MATERIALIZED"), inner.s, outer.s);
        s->oracle = outer;
}

static void generate_in(rq_rng *rng, sample *s) {
        const bool is_pair = rq_rng_below(rng, 3) == 0;
        const char *before = PICK("SELECT", "SELECT rowid FROM t WHERE", "SELECT rowid FROM t WHERE NULL IS");
        text test = {0};
        add(&s->schema, "CREATE TABLE t(a, b); CREATE TABLE u(x, y); CREATE %s INDEX i ON u(", PICK("", "UNIQUE"));
        add(&s->schema, "%s);", PICK("x", "x DESC", "x DESC, y", "x, y DESC", "y DESC, x", "x DESC, y DESC"));
        add_rows(rng, s, "t", 6, 2, true);
        add_rows(rng, s, "u", (int) rq_rng_below(rng, 6), 2, true);
        add(&test, "%s (%s %s IN (SELECT %s FROM u", before, is_pair ? "(a, b)" : "a", PICK("", "NOT"),
            is_pair ? "x, y" : "x");
        const char *after = strcmp(before, "SELECT") == 0 ? "FROM t" : "";
        add(&s->query, "%s)) %s", test.s, after);
        add(&s->oracle, "%s NOT INDEXED LIMIT 99)) %s", test.s, after);
}

static void generate_row_value(rq_rng *rng, sample *s) {
        const char *subquery = PICK("max(v), w FROM u GROUP BY g", "w, min(v) FROM u", "g, max(v) FROM u GROUP BY g",
                                    "g, max(v) FROM u GROUP BY g HAVING w > 1", "count(*), 1 FROM u",
                                    "g, min(v) FROM u GROUP BY g ORDER BY w, g LIMIT 2",
                                    "(SELECT w), max(v) FROM u GROUP BY g", "sum(w), max(v) FROM u GROUP BY g",
                                    "DISTINCT v, w FROM u ORDER BY v, w LIMIT 2 OFFSET 2");
        add(&s->schema, "CREATE TABLE t(a, b); CREATE TABLE u(g, v, w); CREATE INDEX i ON t(%s);",
            PICK("a", "b", "a, b", "b, a"));
        add_rows(rng, s, "t", 14, 2, false);
        add_rows(rng, s, "u", 8, 3, false);
        add(&s->query, "SELECT rowid FROM t WHERE (a, b) IN (SELECT %s) ORDER BY +rowid", subquery);
        add(&s->oracle, "SELECT rowid FROM t NOT INDEXED WHERE (a, b) IN (SELECT %s) ORDER BY rowid", subquery);
}

/* The oracle is a table that has had the constraint from the start. */
static void generate_check(rq_rng *rng, sample *s) {
        const char *check = PICK("a > 1", "a", "a < b", "a IS NOT NULL", "a IN (1, b)", "a OR b", "NOT a", "NULL");
        add(&s->schema, "CREATE TABLE t(a, b); CREATE TABLE u(a, b, CHECK(%s));", check);
        add_rows(rng, s, "t", 2, 2, true);
        add(&s->schema, "INSERT OR IGNORE INTO u SELECT a, b FROM t");
        add(&s->write, "ALTER TABLE t ADD %s CHECK(%s)", PICK("", "CONSTRAINT c", "COLUMN c"), check);
        add(&s->query, "SELECT sql LIKE '%%CHECK%%' FROM sqlite_schema WHERE name = 't'");
        add(&s->oracle, "SELECT count(*) = 2 FROM u");
}

#define TYPE PICK("ANY", "ANY", "BLOB", "BLOB", "INT", "INTEGER", "REAL", "TEXT")

static void generate_transfer(rq_rng *rng, sample *s) {
        const char *type = TYPE, *options = PICK("STRICT", "STRICT", "");
        add(&s->schema, "CREATE TABLE b(v %s) %s; CREATE TABLE c(v %s) %s;", type, options, type, options);
        add(&s->schema, "CREATE TABLE a(v %s)", TYPE);
        add(&s->schema, " %s;", PICK("STRICT", "STRICT", ""));
        const char *value = PICK("1", "1.5", "'1'", "'a'", "x'61'", "NULL");
        add(&s->write, "INSERT INTO a VALUES(%s)\n", value);
        add(&s->write, "INSERT INTO b SELECT * FROM a\nINSERT INTO c SELECT +v FROM a");
        add(&s->query, "SELECT quote(v) FROM b");
        add(&s->oracle, "SELECT quote(v) FROM c");
}

#define ON_CONFLICT PICK("", "ON CONFLICT REPLACE", "ON CONFLICT REPLACE", "ON CONFLICT IGNORE")

static void generate_replace(rq_rng *rng, sample *s) {
        add(&s->schema, "CREATE TABLE t(k INTEGER, a UNIQUE %s,", ON_CONFLICT);
        add(&s->schema, " b UNIQUE %s, c,", ON_CONFLICT);
        add(&s->schema, " PRIMARY KEY(%s)", PICK("k", "k", "k, c"));
        add(&s->schema, " %s)", ON_CONFLICT);
        add(&s->schema, " %s;", PICK("", "WITHOUT ROWID"));
        add(&s->schema, "%s", PICK("", "CREATE UNIQUE INDEX p ON t(c) WHERE a > 1;"));
        add_rows(rng, s, "t", 4, 4, false);
        add(&s->schema, "CREATE TRIGGER d AFTER DELETE ON t WHEN old.k < 9 BEGIN INSERT INTO t VALUES(9, %s);END",
            PICK("7, 8, 8", "8, 7, 8", "8, 8, 7", "8, 8, 8"));
        const bool is_update = rq_rng_below(rng, 2);
        add(&s->write, "%s %s ", is_update ? "UPDATE" : "INSERT", PICK("", "", "OR REPLACE"));
        add(&s->write, "%s(%s", is_update ? "t SET (k, a, b, c) = " : "INTO t VALUES", NUMBER);
        for (int i = 0; i < 3; i++)
                add(&s->write, ", %s", PICK("1", "2", "7"));
        add(&s->write, ")%s", is_update ? " WHERE k = (SELECT max(k) FROM t)" : "");
        add(&s->query, "PRAGMA integrity_check");
        add(&s->oracle, "SELECT 'ok'");
}

static bool agrees(const sample *s, bool keeps_bugs) {
        sqlite3 *db = open_with(s->schema.s);
        text write = s->write;
        char *rest;
        rq_sqlite_keep_bugs(db, keeps_bugs);
        for (char *line = strtok_r(write.s, "\n", &rest); line != NULL; line = strtok_r(NULL, "\n", &rest))
                (void) result_of(db, line);
        const text got = result_of(db, s->query.s), expected = result_of(db, s->oracle.s);
        assert_int_equal(sqlite3_close(db), SQLITE_OK);
        return strcmp(got.s, expected.s) == 0;
}

/* Each generator must also find its bug once the corrections are off. */
static void test_generated_statements_agree_with_their_oracles(void **state) {
        (void) state;
        static void (*const generators[])(rq_rng *, sample *) = {
                generate_order, generate_in, generate_row_value, generate_check, generate_transfer, generate_replace,
        };
        for (size_t g = 0; g < sizeof generators / sizeof generators[0]; g++) {
                rq_rng rng = rq_rng_seeded(test_seed());
                const uint64_t rounds = test_rounds(500, 20000);
                bool has_found_bug = false;
                for (uint64_t i = 0; i < rounds || !has_found_bug; i++) {
                        sample s = {0};
                        assert_true(i < rounds + 10000);
                        generators[g](&rng, &s);
                        if (!agrees(&s, false))
                                fail_msg("%s\n%s\n%s\n%s", s.schema.s, s.write.s, s.query.s, s.oracle.s);
                        has_found_bug = has_found_bug || !agrees(&s, true);
                }
        }
}

int main(void) {
        const struct CMUnitTest tests[] = {
                cmocka_unit_test(test_the_switch_selects_results_and_steps),
                cmocka_unit_test(test_the_switch_expires_prepared_statements),
                cmocka_unit_test(test_a_maximum_per_group_still_uses_an_index),
                cmocka_unit_test(test_writes_follow_the_level_of_their_entry),
                cmocka_unit_test(test_cached_statements_follow_the_level),
                cmocka_unit_test(test_generated_statements_agree_with_their_oracles),
        };
        return cmocka_run_group_tests(tests, NULL, NULL);
}
