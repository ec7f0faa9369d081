#include "sqlite/vector_guard.h"

#include <stdio.h>
#include <string.h>

#include "sqlite/vector_functions.h"

enum { SUSPECTS_MAX = 65536 }; /* rows of one statement that are checked by key; with more, the table is scanned */

/* A suspect is a row that was written with a wrong vector, or with one that the hook cannot see. It is looked up after
 * the statement, because only SQL can tell whether a partial index covers it. */
typedef struct suspect {
        sqlite3_int64 rowid;
        sqlite3_value *key; /* in a table WITHOUT ROWID */
} suspect;

typedef struct guarded_index {
        vector_index index;
        suspect *suspects;
        size_t suspect_count, suspect_capacity;
        bool needs_scan;
} guarded_index;

vector_watch vector_watch_of(const statement *st) {
        return st->makes_vector_index ? VECTOR_WATCH_INDEXES
               : st->changes_rows     ? VECTOR_WATCH_ROWS
                                      : VECTOR_WATCH_NOTHING;
}

/* Keeps the first failure. The connection's message is read at once, before another call replaces it. */
static void note(vector_guard *g, int code) {
        if (code == SQLITE_OK || code == SQLITE_DONE || g->code != SQLITE_OK)
                return;
        const bool is_last = (sqlite3_errcode(g->db) & 0xff) == (code & 0xff);
        g->code = is_last ? sqlite3_extended_errcode(g->db) : code;
        (void) snprintf(g->problem, sizeof g->problem, "%s", is_last ? sqlite3_errmsg(g->db) : sqlite3_errstr(code));
}

/* --- the list of indexes ------------------------------------------------------------------ */

static void clear_suspects(guarded_index *x) {
        for (size_t i = 0; i < x->suspect_count; i++)
                sqlite3_value_free(x->suspects[i].key);
        sqlite3_free(x->suspects);
        *x = (guarded_index) { .index = x->index };
}

static void free_indexes(guarded_index *indexes, size_t count) {
        for (size_t i = 0; i < count; i++) {
                clear_suspects(&indexes[i]);
                vector_index_done(&indexes[i].index);
        }
        sqlite3_free(indexes);
}

/* row: the name, table and SQL of an index. */
static int add_index(vector_guard *g, sqlite3_stmt *row) {
        guarded_index *indexes = sqlite3_realloc64(g->indexes, (g->count + 1) * sizeof *indexes);
        if (indexes == NULL)
                return SQLITE_NOMEM;
        g->indexes = indexes;
        guarded_index *x = &indexes[g->count];
        *x = (guarded_index) {0};
        const int code = vector_index_read(g->db, (const char *) sqlite3_column_text(row, 0),
                                           (const char *) sqlite3_column_text(row, 1),
                                           (const char *) sqlite3_column_text(row, 2), &x->index);
        if (code == SQLITE_OK)
                g->count++;
        else
                vector_index_done(&x->index);
        return code == SQLITE_NOTFOUND ? SQLITE_OK : code;
}

static void read_indexes(vector_guard *g) {
        static const char sql[] = "SELECT name, tbl_name, sql FROM main.sqlite_schema WHERE type = 'index' AND "
                                  "instr(lower(sql), 'libsql_vector_idx') ORDER BY rowid";
        sqlite3_stmt *stmt = NULL;
        free_indexes(g->indexes, g->count);
        g->indexes = NULL;
        g->count = 0;
        int code = sqlite3_prepare_v2(g->db, sql, -1, &stmt, NULL);
        while (code == SQLITE_OK && (code = sqlite3_step(stmt)) == SQLITE_ROW)
                code = add_index(g, stmt);
        note(g, code);
        (void) sqlite3_finalize(stmt);
        g->is_current = g->code == SQLITE_OK;
}

/* The schema cookie would not do: after a rollback, a different schema can get the same one. */
static void refresh(vector_guard *g) {
        g->code = SQLITE_OK;
        if (g->probe == NULL)
                note(g, sqlite3_prepare_v3(g->db, "SELECT 1 FROM main.sqlite_schema LIMIT 0", -1,
                                           SQLITE_PREPARE_PERSISTENT, &g->probe, NULL));
        if (g->code != SQLITE_OK)
                return;
        note(g, sqlite3_step(g->probe));
        (void) sqlite3_reset(g->probe);
        if (sqlite3_stmt_status(g->probe, SQLITE_STMTSTATUS_REPREPARE, 1) > 0)
                g->is_current = false;
        if (g->code == SQLITE_OK && !g->is_current)
                read_indexes(g);
}

/* --- values --------------------------------------------------------------------------------- */

/* SQLITE_ERROR: the value is neither NULL nor a vector of the column's shape, and problem says why. */
static int check_value(vector_shape shape, sqlite3_value *value, char problem[static VECTOR_INDEX_PROBLEM_BYTES]) {
        vector_value v;
        const char *cause;
        if (sqlite3_value_type(value) == SQLITE_NULL)
                return SQLITE_OK;
        if (vector_value_read(value, shape.type, &v, &cause) < 0)
                return SQLITE_NOMEM;
        if (cause != NULL)
                (void) snprintf(problem, VECTOR_INDEX_PROBLEM_BYTES, "vector index(insert): %s", cause);
        const bool fits = cause == NULL && vector_index_accepts(shape, &v.view, "insert", problem);
        sqlite3_free(v.own);
        return fits ? SQLITE_OK : SQLITE_ERROR;
}

/* --- while the statement runs ------------------------------------------------------------------ */

static bool is_same(sqlite3_value *a, sqlite3_value *b) {
        const int type = sqlite3_value_type(a);
        if (type != sqlite3_value_type(b))
                return false;
        if (type == SQLITE_INTEGER)
                return sqlite3_value_int64(a) == sqlite3_value_int64(b);
        if (type == SQLITE_FLOAT)
                return sqlite3_value_double(a) == sqlite3_value_double(b);
        const void *x = sqlite3_value_blob(a), *y = sqlite3_value_blob(b);
        const int size = sqlite3_value_bytes(a);
        return size == sqlite3_value_bytes(b) &&
               (size == 0 || (x != NULL && y != NULL && memcmp(x, y, (size_t) size) == 0));
}

static bool changes_inputs(sqlite3 *db, const vector_index *index) {
        for (int i = 0; i < index->column_count; i++) {
                sqlite3_value *before = NULL, *after = NULL;
                if (index->is_input[i] &&
                    (sqlite3_preupdate_old(db, i, &before) != SQLITE_OK ||
                     sqlite3_preupdate_new(db, i, &after) != SQLITE_OK || !is_same(before, after)))
                        return true;
        }
        return false;
}

static bool is_suspect(sqlite3 *db, const vector_index *index, bool is_same_row) {
        char ignored[VECTOR_INDEX_PROBLEM_BYTES];
        sqlite3_value *value = NULL;
        if (index->is_computed || sqlite3_preupdate_new(db, index->column_number, &value) != SQLITE_OK)
                return true;
        return check_value(index->shape, value, ignored) != SQLITE_OK && (!is_same_row || changes_inputs(db, index));
}

static int add_suspect(sqlite3 *db, guarded_index *x, sqlite3_int64 rowid) {
        sqlite3_value *key = NULL;
        x->needs_scan |= x->index.key == NULL || x->suspect_count == SUSPECTS_MAX;
        if (x->needs_scan)
                return SQLITE_OK;
        if (x->suspect_count == x->suspect_capacity) {
                const size_t capacity = x->suspect_capacity > 0 ? 2 * x->suspect_capacity : 16;
                suspect *suspects = sqlite3_realloc64(x->suspects, capacity * sizeof *suspects);
                if (suspects == NULL)
                        return SQLITE_NOMEM;
                x->suspects = suspects;
                x->suspect_capacity = capacity;
        }
        if (!x->index.has_rowid) {
                const int code = sqlite3_preupdate_new(db, x->index.key_number, &key);
                if (code != SQLITE_OK)
                        return code;
                key = sqlite3_value_dup(key);
                if (key == NULL)
                        return SQLITE_NOMEM;
        }
        x->suspects[x->suspect_count++] = (suspect) { rowid, key };
        return SQLITE_OK;
}

static void on_row(void *arg, sqlite3 *db, int op, const char *schema, const char *table, sqlite3_int64 old_id,
                   sqlite3_int64 new_id) {
        vector_guard *g = arg;
        if (op == SQLITE_DELETE || strcmp(schema, "main") != 0)
                return;
        for (size_t i = 0; i < g->count; i++) {
                guarded_index *x = &g->indexes[i];
                const bool is_same_row = op == SQLITE_UPDATE && (!x->index.has_rowid || old_id == new_id);
                if (x->index.shape.count > 0 && !x->needs_scan && sqlite3_stricmp(table, x->index.table) == 0 &&
                    is_suspect(db, &x->index, is_same_row))
                        note(g, add_suspect(db, x, new_id));
        }
}

/* --- after the statement --------------------------------------------------------------------- */

/* rows: from vector_index_prepare_rows(). names_row: the statement itself does not tell which row is meant. */
static void check_rows(vector_guard *g, const vector_index *index, sqlite3_stmt *rows, bool names_row) {
        int code = SQLITE_OK;
        while (g->code == SQLITE_OK && (code = sqlite3_step(rows)) == SQLITE_ROW) {
                sqlite3_value *value = sqlite3_value_dup(sqlite3_column_value(rows, 1));
                const int verdict = value != NULL ? check_value(index->shape, value, g->problem) : SQLITE_NOMEM;
                sqlite3_value_free(value);
                if (verdict != SQLITE_ERROR) {
                        note(g, verdict);
                        continue;
                }
                const size_t used = strlen(g->problem);
                if (names_row && index->key != NULL && sqlite3_column_type(rows, 0) != SQLITE_BLOB)
                        (void) snprintf(g->problem + used, sizeof g->problem - used,
                                        ", in the row of %.60s with %.40s %.60s", index->table, index->key,
                                        (const char *) sqlite3_column_text(rows, 0) ?: "?");
                g->code = SQLITE_ERROR;
        }
        note(g, code);
        (void) sqlite3_reset(rows);
}

static void check_index(vector_guard *g, const guarded_index *x) {
        sqlite3_stmt *rows = NULL;
        if (g->code != SQLITE_OK || (x->suspect_count == 0 && !x->needs_scan))
                return;
        note(g, vector_index_prepare_rows(g->db, &x->index, !x->needs_scan, &rows));
        if (x->needs_scan)
                check_rows(g, &x->index, rows, true);
        for (size_t i = 0; i < x->suspect_count && !x->needs_scan && g->code == SQLITE_OK; i++) {
                const suspect *s = &x->suspects[i];
                note(g, s->key != NULL ? sqlite3_bind_value(rows, 1, s->key) : sqlite3_bind_int64(rows, 1, s->rowid));
                check_rows(g, &x->index, rows, false);
        }
        (void) sqlite3_finalize(rows);
}

static const vector_index *find_index(const guarded_index *indexes, size_t count, const char *name) {
        for (size_t i = 0; i < count; i++)
                if (strcmp(indexes[i].index.name, name) == 0)
                        return &indexes[i].index;
        return NULL;
}

/* Reads the indexes again, and marks those for a scan that are new or have another shape. */
static void find_changed_indexes(vector_guard *g) {
        guarded_index *old = g->indexes;
        const size_t old_count = g->count;
        g->indexes = NULL;
        g->count = 0;
        read_indexes(g);
        for (size_t i = 0; i < g->count && g->code == SQLITE_OK; i++) {
                const vector_index *index = &g->indexes[i].index, *before = find_index(old, old_count, index->name);
                if (before == NULL && !index->has_rowid && index->key == NULL) {
                        g->code = SQLITE_ERROR;
                        (void) snprintf(g->problem, sizeof g->problem,
                                        "vector index: unsupported for tables without ROWID and composite primary key");
                }
                g->indexes[i].needs_scan = index->shape.count > 0 &&
                                           (before == NULL || before->shape.type != index->shape.type ||
                                            before->shape.count != index->shape.count);
        }
        free_indexes(old, old_count);
        g->is_current = false; /* the caller may undo the statement */
}

bool vector_guard_is_needed(vector_guard *g) {
        if (!g->is_on)
                return false;
        refresh(g);
        return g->count > 0 || g->code != SQLITE_OK;
}

void vector_guard_begin(vector_guard *g, vector_watch watch) {
        g->code = SQLITE_OK;
        g->watch = g->is_on ? watch : VECTOR_WATCH_NOTHING;
        if (g->watch == VECTOR_WATCH_NOTHING)
                return;
        refresh(g);
        if (watch != VECTOR_WATCH_ROWS)
                return;
        if (g->count == 0) {
                g->watch = VECTOR_WATCH_NOTHING;
                return;
        }
        g->hook = (row_hook) { .call = on_row, .arg = g };
        row_hook_add(g->db, &g->hook);
}

int vector_guard_end(vector_guard *g) {
        if (g->watch == VECTOR_WATCH_INDEXES && g->code == SQLITE_OK)
                find_changed_indexes(g);
        for (size_t i = 0; i < g->count; i++)
                check_index(g, &g->indexes[i]);
        (void) vector_guard_cancel(g);
        return g->code;
}

bool vector_guard_cancel(vector_guard *g) {
        bool has_suspects = g->code != SQLITE_OK;
        if (g->watch == VECTOR_WATCH_ROWS)
                row_hook_remove(g->db, &g->hook);
        for (size_t i = 0; i < g->count && g->watch != VECTOR_WATCH_NOTHING; i++) {
                has_suspects |= g->indexes[i].suspect_count > 0 || g->indexes[i].needs_scan;
                clear_suspects(&g->indexes[i]);
        }
        g->watch = VECTOR_WATCH_NOTHING;
        return has_suspects;
}

void vector_guard_done(vector_guard *g) {
        (void) sqlite3_finalize(g->probe);
        free_indexes(g->indexes, g->count);
        *g = (vector_guard) {0};
}
