/* Random schema changes keep every value. The model is a plain SQLite connection, which rebuilds the table with
 * INSERT ... SELECT where the store runs ALTER COLUMN, DROP COLUMN or RENAME COLUMN. */
#include "entries.h"

#include "base/rng.h"
#include "seed.h"

#define PICK(t, list) ((list)[rq_rng_below(&(t)->rng, sizeof(list) / sizeof((list)[0]))])

enum { COLUMNS = 3, STEPS = 25, TEXT_BYTES = 8192 };

static const char *const types[] = { "", "TEXT", "INTEGER", "REAL", "NUMERIC", "BLOB", "DOUBLE PRECISION", "VARCHAR(9)",
                                     "FLOATING POINT", "ANY" };
static const char *const strict_types[] = { "TEXT", "INT", "REAL", "BLOB", "ANY", "ANY" };
static const char *const defaults[] = { "NULL", "2.50", "5.0", "7", "-7", "-2.50", "1e3", "0x10", "007", "'3.00'", "''",
                                        "\"active\"", "pending", "TRUE", "FALSE", "x'35'", "(-'4')",
                                        "9007199254740993", "(CAST(5 AS REAL))" };
static const char *const values[] = { "NULL", "5", "5.0", "-0.0", "2.5", "'5'", "'5.0'", "' 5'", "'2.50'", "'a'", "'A'",
                                      "'a '", "x'35'", "1e15", "1e300", "0.1 + 0.2", "140737488355328",
                                      "9007199254740993", "-9223372036854775808" };
static const char *const constraints[] = { "", "", "", "", "COLLATE NOCASE", "COLLATE RTRIM", "NOT NULL" };
static const char *const generated[] = { "NULL", "active", "typeof(active)", "active = 'a'", "active || ''" };
static const char *const names[COLUMNS][2] = { { "active", "active" }, { "fee", "price" }, { "note", "pending" } };

typedef struct column {
        const char *name, *type, *default_sql, *constraint; /* name NULL: the table lacks the column */
        int index;                                          /* 0: none; otherwise a case of append_index() */
} column;

typedef struct table {
        column columns[COLUMNS];
        const char *generated;
        bool is_stored, is_strict, has_rowid;
} table;

typedef struct trial {
        bench *b;
        sqlite3 *model;
        rq_rng rng;
        table table;
        rq_buf script; /* what the store has run, for the report of a failure */
        unsigned altered, refused;
} trial;

static char *finish(sqlite3_str *s) {
        char *text = sqlite3_str_finish(s);
        assert_non_null(text);
        return text;
}

static void append_definition(sqlite3_str *s, const column *c) {
        sqlite3_str_appendf(s, "%s %s DEFAULT %s %s", c->name, c->type, c->default_sql, c->constraint);
}

static void append_create(sqlite3_str *s, const char *name, const table *t) {
        sqlite3_str_appendf(s, "CREATE TABLE %s(id INTEGER PRIMARY KEY, g %s AS (%s) %s", name,
                            t->is_strict ? "ANY" : "", t->generated, t->is_stored ? "STORED" : "VIRTUAL");
        for (const column *c = t->columns; c < t->columns + COLUMNS; c++)
                if (c->name != NULL) {
                        sqlite3_str_appendall(s, ", ");
                        append_definition(s, c);
                }
        sqlite3_str_appendf(s, ") %s%s%s;", t->is_strict ? "STRICT" : "", t->is_strict && !t->has_rowid ? ", " : "",
                            t->has_rowid ? "" : "WITHOUT ROWID");
}

static void append_index(sqlite3_str *s, const table *t, int i) {
        const column *c = &t->columns[i];
        if (c->name == NULL || c->index == 0)
                return;
        sqlite3_str_appendf(s, "CREATE %s INDEX i%d ON t", c->index == 1 ? "UNIQUE" : "", i);
        if (c->index <= 2)
                sqlite3_str_appendf(s, "(%s);", c->name);
        else if (c->index == 3)
                sqlite3_str_appendf(s, "(g, %s DESC);", c->name);
        else if (c->index == 4)
                sqlite3_str_appendf(s, "(quote(%s));", c->name);
        else
                sqlite3_str_appendf(s, "(id) WHERE %s > 4;", c->name);
}

/* The statements that turn the table `from` into `to`. */
static char *rebuild(const table *from, const table *to) {
        sqlite3_str *s = sqlite3_str_new(NULL);
        append_create(s, "rebuilt", to);
        sqlite3_str_appendall(s, "INSERT INTO rebuilt SELECT id");
        for (int i = 0; i < COLUMNS; i++)
                if (to->columns[i].name != NULL)
                        sqlite3_str_appendf(s, ", %s", from->columns[i].name);
        sqlite3_str_appendall(s, " FROM t; DROP TABLE t; ALTER TABLE rebuilt RENAME TO t;");
        for (int i = 0; i < COLUMNS; i++)
                append_index(s, to, i);
        return finish(s);
}

static void first_value(sqlite3 *db, const char *sql, char text[static TEXT_BYTES]) {
        sqlite3_stmt *stmt = NULL;
        assert_int_equal(sqlite3_prepare_v2(db, sql, -1, &stmt, NULL), SQLITE_OK);
        assert_int_equal(sqlite3_step(stmt), SQLITE_ROW);
        (void) snprintf(text, TEXT_BYTES, "%s", (const char *) sqlite3_column_text(stmt, 0) ?: "");
        (void) sqlite3_finalize(stmt);
}

static void expect_same(trial *t, const char *found, const char *wanted) {
        if (strcmp(found, wanted) != 0) /* cmocka would truncate it */
                (void) fwrite(t->script.data, 1, t->script.size, stderr);
        assert_string_equal(found, wanted);
}

static void compare(trial *t) {
        char found[TEXT_BYTES], wanted[TEXT_BYTES];
        sqlite3_str *s = sqlite3_str_new(NULL);
        sqlite3_str_appendall(s, "SELECT group_concat(id || ':' || quote(g)");
        for (const column *c = t->table.columns; c < t->table.columns + COLUMNS; c++)
                if (c->name != NULL)
                        sqlite3_str_appendf(s, " || ',' || quote(%s)", c->name);
        sqlite3_str_appendall(s, ", ' ' ORDER BY id) FROM t NOT INDEXED");
        char *sql = finish(s);
        sqlite3 *reader = NULL;
        assert_int_equal(files_open_reader(t->b->files, &reader), RQ_OK);
        first_value(reader, sql, found);
        first_value(t->model, sql, wanted);
        expect_same(t, found, wanted);
        first_value(reader, "PRAGMA integrity_check", found);
        expect_same(t, found, "ok");
        assert_int_equal(sqlite3_close(reader), SQLITE_OK);
        sqlite3_free(sql);
}

/* Both succeed, and the table is then `after`, or both fail and change nothing. take_model_sql NULL: the same SQL. */
static bool step(trial *t, const table *after, char *take_sql, char *take_model_sql) {
        assert_int_equal(sqlite3_exec(t->model, "BEGIN", NULL, NULL, NULL), SQLITE_OK);
        const bool succeeds = sqlite3_exec(t->model, take_model_sql ?: take_sql, NULL, NULL, NULL) == SQLITE_OK;
        assert_int_equal(sqlite3_exec(t->model, succeeds ? "COMMIT" : "ROLLBACK", NULL, NULL, NULL), SQLITE_OK);
        transaction(t->b, take_sql);
        assert_int_equal(run_queued(t->b, 0), RQ_OK);
        char *response = answers(t->b);
        assert_int_equal(rq_buf_printf(&t->script, "%s\n", take_sql), RQ_OK);
        if ((strstr(response, "\"error\"") == NULL) != succeeds)
                expect_same(t, response, succeeds ? "success" : "an error");
        free(response);
        sqlite3_free(take_sql);
        sqlite3_free(take_model_sql);
        if (succeeds)
                t->table = *after;
        compare(t);
        return succeeds;
}

/* Gives each part of the definition a new value, with a chance of one in `odds`. */
static void draw_definition(trial *t, column *c, uint64_t odds) {
        if (rq_rng_below(&t->rng, odds) == 0)
                c->type = t->table.is_strict ? PICK(t, strict_types) : PICK(t, types);
        if (rq_rng_below(&t->rng, odds) == 0)
                c->default_sql = PICK(t, defaults);
        if (rq_rng_below(&t->rng, odds) == 0)
                c->constraint = PICK(t, constraints);
}

static void random_step(trial *t) {
        const int i = (int) rq_rng_below(&t->rng, COLUMNS);
        const uint64_t draw = rq_rng_below(&t->rng, 10);
        table after = t->table;
        column *c = &after.columns[i];
        const char *name = c->name;
        sqlite3_str *s = sqlite3_str_new(NULL);
        bool rebuilds = false, alters = false;
        if (name == NULL) {
                *c = (column) { .name = names[i][0] };
                draw_definition(t, c, 1);
                sqlite3_str_appendall(s, "ALTER TABLE t ADD COLUMN ");
                append_definition(s, c);
        } else if (draw < 3) {
                for (int n = 0; n < 2; n++)
                        sqlite3_str_appendf(s, "INSERT INTO t(id, %s) SELECT count(*), %s FROM t;", name,
                                            PICK(t, values));
        } else if (draw < 5) {
                c->index = 1 + (int) rq_rng_below(&t->rng, 5);
                sqlite3_str_appendf(s, "DROP INDEX IF EXISTS i%d;", i);
                append_index(s, &after, i);
        } else if (draw == 5 && i > 0 && rq_rng_below(&t->rng, 2) == 0) {
                c->name = names[i][name == names[i][0]];
                sqlite3_str_appendf(s, "ALTER TABLE t RENAME COLUMN %s TO %s", name, c->name);
                rebuilds = true;
        } else if (draw == 5 && i > 0) {
                c->name = NULL;
                sqlite3_str_appendf(s, "DROP INDEX IF EXISTS i%d; ALTER TABLE t DROP COLUMN %s", i, name);
                rebuilds = true;
        } else {
                draw_definition(t, c, 2);
                sqlite3_str_appendf(s, "ALTER TABLE t ALTER COLUMN %s TO ", name);
                append_definition(s, c);
                rebuilds = alters = true;
        }
        const bool succeeded = step(t, &after, finish(s), rebuilds ? rebuild(&t->table, &after) : NULL);
        t->altered += alters && succeeded;
        t->refused += alters && !succeeded;
}

static void new_table(trial *t) {
        t->script.size = 0;
        t->table = (table) { .generated = PICK(t, generated) };
        t->table.is_stored = rq_rng_below(&t->rng, 2) == 0;
        t->table.is_strict = rq_rng_below(&t->rng, 4) == 0;
        t->table.has_rowid = rq_rng_below(&t->rng, 3) != 0;
        t->table.columns[0] = (column) { .name = names[0][0], .type = "ANY", .default_sql = "NULL", .constraint = "" };
        sqlite3_str *s = sqlite3_str_new(NULL);
        sqlite3_str_appendall(s, "DROP TABLE IF EXISTS t;");
        append_create(s, "t", &t->table);
        sqlite3_str_appendall(s, "INSERT INTO t(id) VALUES(0)");
        assert_true(step(t, &t->table, finish(s), NULL));
}

static void test_random_schema_changes(void **state) {
        (void) state;
        trial t = { .b = bench_new(), .rng = rq_rng_seeded(test_seed()) };
        bench_open(t.b);
        assert_int_equal(sqlite3_open(":memory:", &t.model), SQLITE_OK);
        for (uint64_t round = test_rounds(60, 3000); round > 0; round--) {
                new_table(&t);
                for (int n = 0; n < STEPS; n++)
                        random_step(&t);
        }
        assert_true(t.refused > 0 && t.altered > t.refused);
        assert_int_equal(sqlite3_close(t.model), SQLITE_OK);
        rq_buf_done(&t.script);
        bench_free(t.b);
}

int main(void) {
        const struct CMUnitTest tests[] = { cmocka_unit_test(test_random_schema_changes) };
        return cmocka_run_group_tests(tests, NULL, NULL);
}
