#include "undo_released/patch_table.h"

#include <stdlib.h>

enum { INDEX_ROWS_MAX = 8 * 1000 * 1000 }; /* 384 MiB. Rows beyond that are not found by content */

typedef struct index_entry { int64_t rowid; size_t older; } index_entry;

typedef enum statement {
        BY_KEY, BY_ROWID, HAS_DEFAULTS, SCAN, INSERT, INSERT_AT, DELETE, UPDATE, SET_ROWID, STATEMENTS
} statement;

/* Column i is result column i and parameter i + 1. The rowid follows, and then the values that locate the row. */
struct patch_table {
        writer_functions *functions;
        row_layout layout;
        const catalog_table *table;
        content_index *index;
        sqlite3_stmt *statements[STATEMENTS];
        bool *inserted, *updated;  /* the columns that INSERT and UPDATE were prepared for */
        change_cell *scanned;
        const change_cell *sought; /* during a search. All rows of a layout lack the same columns */
        bool has_scanned;          /* for patch_table_compare() */
        /* The current row. */
        sqlite3_stmt *cursor;
        const change_cell *key;    /* locates it; NULL: the rowid does */
        int64_t rowid, expected_rowid; /* the latter: of SET_ROWID */
        bool writes_by_rowid;      /* what DELETE, UPDATE and SET_ROWID were prepared for */
};

void content_index_done(content_index *index) {
        rq_table_done(&index->newest);
        rq_buf_done(&index->entries);
        index->is_complete = false;
}

patch_table *patch_table_new(writer_functions *functions, row_layout *take_layout, content_index *index) {
        patch_table *t = calloc(1, sizeof *t);
        if (t == NULL) {
                row_layout_done(take_layout);
                return NULL;
        }
        const size_t count = (size_t) take_layout->table->column_count + 1;
        *t = (patch_table) { .functions = functions, .layout = *take_layout, .table = take_layout->table,
                             .index = index, .inserted = calloc(count, sizeof(bool)),
                             .updated = calloc(count, sizeof(bool)), .scanned = calloc(count, sizeof(change_cell)) };
        return t->inserted != NULL && t->updated != NULL && t->scanned != NULL ? t : patch_table_free(t);
}

patch_table *patch_table_free(patch_table *t) {
        if (t == NULL)
                return NULL;
        for (int i = 0; i < STATEMENTS; i++)
                (void) sqlite3_finalize(t->statements[i]);
        row_layout_done(&t->layout);
        free(t->inserted);
        free(t->updated);
        free(t->scanned);
        free(t);
        return NULL;
}

const row_layout *patch_table_layout(const patch_table *t) { return &t->layout; }

/* --- statements ------------------------------------------------------------------------------ */

static int rowid_parameter(const patch_table *t) { return (int) t->table->column_count + 1; }
static int where_parameter(const patch_table *t) { return rowid_parameter(t) + 1; }

static void put_where(const patch_table *t, bool by_rowid, sqlite3_str *sql) {
        const char *word = "WHERE";
        int number = where_parameter(t);
        if (by_rowid)
                sqlite3_str_appendf(sql, " WHERE %s = ?%d", t->table->rowid_name, number);
        for (uint32_t i = 0; !by_rowid && i < t->table->column_count; i++) {
                const catalog_column *c = &t->table->columns[i];
                if (!c->in_key)
                        continue;
                sqlite3_str_appendf(sql, " %s \"%w\" = ?%d", word, c->name, number++);
                if (c->key_collation != NULL)
                        sqlite3_str_appendf(sql, " COLLATE \"%w\"", c->key_collation);
                word = "AND";
        }
}

/* Generated columns aren't read: computing one may fail. */
static void put_select(const patch_table *t, sqlite3_str *sql) {
        for (uint32_t i = 0; i < t->table->column_count; i++) {
                sqlite3_str_appendall(sql, i == 0 ? "SELECT " : ", ");
                sqlite3_str_appendf(sql, t->table->columns[i].generated ? "NULL" : "\"%w\"", t->table->columns[i].name);
        }
        sqlite3_str_appendf(sql, " FROM main.\"%w\"", t->table->name);
}

static void put_defaults(const patch_table *t, sqlite3_str *sql) {
        for (uint32_t i = 0; i < t->table->column_count; i++) {
                const catalog_column *c = &t->table->columns[i];
                /* Without the plus sign, IS TRUE would accept any number other than 0. */
                if (c->default_literal != NULL && row_lacks_value(t->table, t->sought, i))
                        sqlite3_str_appendf(sql, " AND \"%w\" COLLATE BINARY IS +(%s)", c->name, c->default_literal);
        }
}

static void put_insert(const patch_table *t, bool with_rowid, sqlite3_str *sql) {
        sqlite3_str_appendf(sql, "INSERT OR ABORT INTO main.\"%w\"", t->table->name);
        for (int is_values = 0; is_values < 2; is_values++) {
                const char *separator = is_values ? ") VALUES(" : "(";
                for (uint32_t i = 0; i <= t->table->column_count; i++) {
                        const bool is_rowid = i == t->table->column_count;
                        if (is_rowid ? !with_rowid : !t->inserted[i])
                                continue;
                        if (is_values)
                                sqlite3_str_appendf(sql, "%s?%u", separator, i + 1);
                        else
                                sqlite3_str_appendf(sql, "%s\"%w\"", separator,
                                                    is_rowid ? t->table->rowid_name : t->table->columns[i].name);
                        separator = ", ";
                }
        }
        sqlite3_str_appendall(sql, ")");
}

static void put_update(const patch_table *t, bool of_rowid, sqlite3_str *sql) {
        const char *separator = "SET";
        sqlite3_str_appendf(sql, "UPDATE OR ABORT main.\"%w\"", t->table->name);
        if (of_rowid)
                sqlite3_str_appendf(sql, " SET %s = ?%d", t->table->rowid_name, rowid_parameter(t));
        for (uint32_t i = 0; !of_rowid && i < t->table->column_count; i++) {
                if (!t->updated[i])
                        continue;
                sqlite3_str_appendf(sql, " %s \"%w\" = ?%u", separator, t->table->columns[i].name, i + 1);
                separator = ",";
        }
}

static int prepare(patch_table *t, statement which) {
        if (t->statements[which] != NULL)
                return SQLITE_OK;
        sqlite3_str *sql = sqlite3_str_new(NULL);
        if (which == SCAN) /* the order decides which of several equal rows is found */
                sqlite3_str_appendf(sql, "SELECT %s FROM main.\"%w\" ORDER BY 1", t->table->rowid_name, t->table->name);
        else if (which == BY_KEY || which == BY_ROWID)
                put_select(t, sql);
        else if (which == HAS_DEFAULTS)
                sqlite3_str_appendf(sql, "SELECT 1 FROM main.\"%w\"", t->table->name);
        else if (which == INSERT || which == INSERT_AT)
                put_insert(t, which == INSERT_AT, sql);
        else if (which == DELETE)
                sqlite3_str_appendf(sql, "DELETE FROM main.\"%w\"", t->table->name);
        else
                put_update(t, which == SET_ROWID, sql);
        if (which != SCAN && which != INSERT && which != INSERT_AT)
                put_where(t, t->key == NULL, sql);
        if (which == SET_ROWID)
                sqlite3_str_appendf(sql, " AND %s = ?1", t->table->rowid_name);
        if (which == HAS_DEFAULTS)
                put_defaults(t, sql);
        char *text = sqlite3_str_finish(sql);
        const int code = text == NULL ? SQLITE_NOMEM
                                      : sqlite3_prepare_v3(t->functions->db, text, -1, SQLITE_PREPARE_PERSISTENT,
                                                           &t->statements[which], NULL);
        sqlite3_free(text);
        return code;
}

static void forget(patch_table *t, statement which) {
        (void) sqlite3_finalize(t->statements[which]);
        t->statements[which] = NULL;
}

static int bind_cell(sqlite3_stmt *stmt, int number, const change_cell *cell) {
        const void *data = cell->bytes.size > 0 ? (const void *) cell->bytes.data : "";
        switch (cell->kind) {
        case VALUE_INTEGER: return sqlite3_bind_int64(stmt, number, cell->integer);
        case VALUE_REAL: return sqlite3_bind_double(stmt, number, cell->real);
        case VALUE_TEXT: return sqlite3_bind_text64(stmt, number, data, cell->bytes.size, SQLITE_STATIC, SQLITE_UTF8);
        case VALUE_BLOB: return sqlite3_bind_blob64(stmt, number, data, cell->bytes.size, SQLITE_STATIC);
        default: return sqlite3_bind_null(stmt, number);
        }
}

static int bind_where(const patch_table *t, statement which) {
        int number = where_parameter(t), code = SQLITE_OK;
        if (t->key == NULL)
                return sqlite3_bind_int64(t->statements[which], number, t->rowid);
        for (uint32_t i = 0; i < t->table->column_count && code == SQLITE_OK; i++)
                if (t->table->columns[i].in_key)
                        code = bind_cell(t->statements[which], number++, &t->key[i]);
        return code;
}

/* --- finding a row ------------------------------------------------------------------------------ */

static change_cell read_cell(sqlite3_stmt *row, uint32_t column) {
        const int at = (int) column, type = sqlite3_column_type(row, at);
        if (type == SQLITE_INTEGER)
                return (change_cell) { .kind = VALUE_INTEGER, .integer = sqlite3_column_int64(row, at) };
        if (type == SQLITE_FLOAT)
                return (change_cell) { .kind = VALUE_REAL, .real = sqlite3_column_double(row, at) };
        if (type == SQLITE_NULL)
                return (change_cell) { .kind = VALUE_NULL };
        const void *data = sqlite3_column_blob(row, at);
        return (change_cell) { .kind = type == SQLITE_TEXT ? VALUE_TEXT : VALUE_BLOB,
                               .bytes = rq_bytes_of(data, data != NULL ? (size_t) sqlite3_column_bytes(row, at) : 0) };
}

bool patch_table_has(const patch_table *t, uint32_t column, const change_cell *value) {
        const change_cell now = read_cell(t->cursor, column);
        return row_cells_match(&now, value);
}

uint64_t patch_table_hash(const patch_table *t) {
        uint64_t hash = 0;
        for (uint32_t i = 0; i < t->table->column_count; i++) {
                const change_cell now = read_cell(t->cursor, i);
                hash = row_cell_hash(hash, &now);
        }
        return hash >> 1 | (CANDIDATES_DIFFER + 1);
}

int64_t patch_table_rowid(const patch_table *t) { return t->rowid; }

void patch_table_release(patch_table *t) {
        (void) sqlite3_reset(t->cursor);
        t->cursor = NULL;
}

static int move_cursor(patch_table *t, statement which) {
        int code = prepare(t, which);
        if (code == SQLITE_OK)
                code = bind_where(t, which);
        t->cursor = t->statements[which];
        return code == SQLITE_OK ? sqlite3_step(t->cursor) : code;
}

/* SQL's comparison only narrows the search: it takes 'a' for 'A', or 1 for 1.0. */
static int look_up(patch_table *t, const row_image *row, bool needs_defaults) {
        int code = SQLITE_ROW;
        t->sought = row->cells;
        if (needs_defaults && (code = move_cursor(t, HAS_DEFAULTS)) == SQLITE_ROW)
                patch_table_release(t);
        if (code == SQLITE_ROW)
                code = move_cursor(t, row->has_key ? BY_KEY : BY_ROWID);
        for (uint32_t i = 0; code == SQLITE_ROW && i < t->table->column_count; i++)
                if ((row->has_key ? t->table->columns[i].in_key : row_has_value(t->table, row->cells, i)) &&
                    !patch_table_has(t, i, &row->cells[i]))
                        code = SQLITE_DONE;
        if (code != SQLITE_ROW)
                patch_table_release(t);
        return code == SQLITE_DONE ? SQLITE_NOTFOUND : code;
}

static int set_newest(content_index *index, uint64_t hash, size_t position) {
        if (position == 0) {
                (void) rq_table_remove(&index->newest, hash);
                return SQLITE_OK;
        }
        /* NOLINTNEXTLINE(performance-no-int-to-ptr): the table never dereferences its values */
        return rq_table_put(&index->newest, hash, (void *) position) >= 0 ? SQLITE_OK : SQLITE_NOMEM;
}

static int add_to_index(content_index *index, uint64_t hash, int64_t rowid) {
        const index_entry entry = { rowid, (size_t) rq_table_get(&index->newest, hash) };
        if (index->entries.size / sizeof entry >= INDEX_ROWS_MAX)
                return SQLITE_OK;
        if (rq_buf_append(&index->entries, &entry, sizeof entry) < 0)
                return SQLITE_NOMEM;
        return set_newest(index, hash, index->entries.size / sizeof entry);
}

static int complete_index(patch_table *t) {
        int code = prepare(t, SCAN);
        sqlite3_stmt *scan = t->statements[SCAN];
        content_index_done(t->index);
        t->index->is_complete = true;
        while (code == SQLITE_OK && (code = sqlite3_step(scan)) == SQLITE_ROW) {
                t->rowid = sqlite3_column_int64(scan, 0);
                code = move_cursor(t, BY_ROWID);
                for (uint32_t i = 0; code == SQLITE_ROW && i < t->table->column_count; i++)
                        t->scanned[i] = read_cell(t->cursor, i);
                if (code == SQLITE_ROW)
                        code = add_to_index(t->index, row_content_hash(&t->layout, t->scanned), t->rowid);
                patch_table_release(t);
        }
        (void) sqlite3_reset(scan);
        return code == SQLITE_DONE ? SQLITE_OK : code;
}

/* Entries that no longer match are dropped, so that many equal rows take linear time. With needs_defaults they are set
 * aside instead, for a search without it. */
static int look_in_index(patch_table *t, const row_image *row, uint64_t hash, bool needs_defaults) {
        int code = SQLITE_NOTFOUND;
        size_t position;
        while (code == SQLITE_NOTFOUND && (position = (size_t) rq_table_get(&t->index->newest, hash)) != 0) {
                index_entry *entry = (index_entry *) (void *) t->index->entries.data + position - 1;
                t->rowid = entry->rowid;
                code = look_up(t, row, needs_defaults);
                if (code == SQLITE_NOTFOUND && set_newest(t->index, hash, entry->older) != SQLITE_OK)
                        code = SQLITE_NOMEM;
                if (code != SQLITE_NOTFOUND || !needs_defaults)
                        continue;
                entry->older = (size_t) rq_table_get(&t->index->newest, ~hash);
                if (set_newest(t->index, ~hash, position) != SQLITE_OK)
                        code = SQLITE_NOMEM;
        }
        return code;
}

static int find_by_content(patch_table *t, const row_image *row, bool needs_defaults) {
        t->rowid = row->rowid;
        int code = look_up(t, row, needs_defaults);
        if (code == SQLITE_NOTFOUND)
                code = look_in_index(t, row, row->identity, needs_defaults);
        if (code == SQLITE_NOTFOUND && !needs_defaults)
                code = look_in_index(t, row, ~row->identity, false);
        if (code != SQLITE_NOTFOUND || t->index->is_complete)
                return code;
        code = complete_index(t);
        return code == SQLITE_OK ? look_in_index(t, row, row->identity, needs_defaults) : code;
}

int patch_table_find(patch_table *t, const row_image *row, bool needs_defaults) {
        t->key = row->has_key ? row->cells : NULL;
        if (row->has_key)
                return look_up(t, row, false);
        return t->table->rowid_name != NULL ? find_by_content(t, row, needs_defaults) : SQLITE_NOTFOUND;
}

int patch_table_find_at(patch_table *t, const row_image *row, int64_t rowid) {
        t->key = NULL;
        t->rowid = rowid;
        return look_up(t, row, false);
}

static int compare_entries(patch_table *t, const row_image *row, uint64_t hash, bool needs_defaults, uint64_t *common) {
        const index_entry *entries = (const index_entry *) (const void *) t->index->entries.data;
        size_t position = (size_t) rq_table_get(&t->index->newest, hash);
        for (; position != 0 && *common != CANDIDATES_DIFFER; position = entries[position - 1].older) {
                t->rowid = entries[position - 1].rowid;
                const int code = look_up(t, row, needs_defaults);
                if (code == SQLITE_NOTFOUND)
                        continue;
                if (code != SQLITE_ROW)
                        return code;
                const uint64_t values = patch_table_hash(t);
                *common = *common == CANDIDATES_NONE || *common == values ? values : CANDIDATES_DIFFER;
                patch_table_release(t);
        }
        return SQLITE_OK;
}

int patch_table_compare(patch_table *t, const row_image *row, bool needs_defaults, uint64_t *ret_common) {
        t->key = NULL;
        /* Searches with the columns of another layout may have dropped entries that match this one. */
        int code = t->index->is_complete && t->has_scanned ? SQLITE_OK : complete_index(t);
        t->has_scanned = true;
        *ret_common = CANDIDATES_NONE;
        if (code == SQLITE_OK)
                code = compare_entries(t, row, row->identity, needs_defaults, ret_common);
        return code == SQLITE_OK && !needs_defaults ? compare_entries(t, row, ~row->identity, false, ret_common) : code;
}

/* --- writing --------------------------------------------------------------------------------------- */

/* columns: those to bind, or NULL. */
static int run(patch_table *t, statement which, const row_image *row, const bool *columns) {
        patch_table_release(t);
        if (which != INSERT && which != INSERT_AT && t->writes_by_rowid != (t->key == NULL)) {
                t->writes_by_rowid = t->key == NULL;
                forget(t, DELETE);
                forget(t, UPDATE);
                forget(t, SET_ROWID);
        }
        int code = prepare(t, which);
        sqlite3_stmt *stmt = t->statements[which];
        for (uint32_t i = 0; columns != NULL && i < t->table->column_count && code == SQLITE_OK; i++)
                if (columns[i])
                        code = bind_cell(stmt, (int) i + 1, &row->cells[i]);
        if (code == SQLITE_OK && (which == INSERT_AT || which == SET_ROWID))
                code = sqlite3_bind_int64(stmt, rowid_parameter(t), row->rowid);
        if (code == SQLITE_OK && which != INSERT && which != INSERT_AT)
                code = bind_where(t, which);
        if (code == SQLITE_OK && which == SET_ROWID)
                code = sqlite3_bind_int64(stmt, 1, t->expected_rowid);
        if (code != SQLITE_OK)
                return code;
        t->functions->steps = 0; /* each row has the whole step budget */
        writer_functions_begin_statement(t->functions, stmt, false);
        (void) sqlite3_step(stmt);
        writer_functions_end_statement(t->functions);
        return sqlite3_reset(stmt) == SQLITE_OK ? SQLITE_OK : sqlite3_extended_errcode(t->functions->db);
}

/* The row has been written at t->rowid. */
static int remember(patch_table *t, const row_image *row) {
        const bool is_at_hint = t->layout.has_rowids && t->rowid == row->rowid;
        return row->has_key || (is_at_hint && !t->index->is_complete) ? SQLITE_OK
                                                                      : add_to_index(t->index, row->identity, t->rowid);
}

int patch_table_insert(patch_table *t, const row_image *row, bool *ret_moved) {
        const bool has_hidden_rowid = t->layout.has_rowids && t->table->rowid_name != NULL && !t->table->rowid_is_key;
        bool is_prepared = true;
        for (uint32_t i = 0; i < t->table->column_count; i++) {
                is_prepared &= t->inserted[i] == row_has_value(t->table, row->cells, i);
                t->inserted[i] = row_has_value(t->table, row->cells, i);
        }
        if (!is_prepared) {
                forget(t, INSERT);
                forget(t, INSERT_AT);
        }
        int code = run(t, has_hidden_rowid ? INSERT_AT : INSERT, row, t->inserted);
        const bool moves = code == SQLITE_CONSTRAINT_ROWID;
        if (moves)
                code = run(t, INSERT, row, t->inserted);
        if (code != SQLITE_OK)
                return code;
        *ret_moved = moves;
        t->rowid = sqlite3_last_insert_rowid(t->functions->db);
        return remember(t, row);
}

int patch_table_delete(patch_table *t) { return run(t, DELETE, NULL, NULL); }

int patch_table_update(patch_table *t, const row_image *to, const bool *columns) {
        if (memcmp(t->updated, columns, t->table->column_count * sizeof *columns) != 0) {
                memcpy(t->updated, columns, t->table->column_count * sizeof *columns);
                forget(t, UPDATE);
        }
        const int code = run(t, UPDATE, to, t->updated);
        if (code != SQLITE_OK)
                return code;
        if (t->key == NULL)
                return remember(t, to);
        t->key = to->cells;
        t->index->is_complete &= to->has_key; /* its rowid is unknown */
        return SQLITE_OK;
}

int patch_table_set_rowid(patch_table *t, const row_change *c) {
        t->expected_rowid = c->from.rowid;
        const int code = t->table->rowid_name != NULL ? run(t, SET_ROWID, &c->to, NULL) : SQLITE_NOTFOUND;
        if (code != SQLITE_OK || sqlite3_changes64(t->functions->db) == 0)
                return code != SQLITE_OK ? code : SQLITE_NOTFOUND;
        t->rowid = c->to.rowid;
        return remember(t, &c->to);
}
