#include "sqlite/data_version.h"

#include <stdio.h>
#include <string.h>

typedef struct version_table {
        sqlite3_vtab base;
        const uint64_t *changed_index;
} version_table;

typedef struct version_cursor {
        sqlite3_vtab_cursor base;
        bool is_at_end;
} version_cursor;

/* Like SQLite's, it is never 0, which programs use for "not read yet". */
static long long version_of(uint64_t changed_index) { return (long long) changed_index + 1; }

static int on_connect(sqlite3 *db, void *arg, int count, const char *const *words, sqlite3_vtab **ret, char **problem) {
        (void) count;
        (void) words;
        (void) problem;
        const int code = sqlite3_declare_vtab(db, "CREATE TABLE x(data_version)");
        version_table *table = code == SQLITE_OK ? sqlite3_malloc(sizeof *table) : NULL;
        if (table == NULL)
                return code ?: SQLITE_NOMEM;
        *table = (version_table) { .changed_index = arg };
        *ret = &table->base;
        return SQLITE_OK;
}

static int on_disconnect(sqlite3_vtab *table) {
        sqlite3_free(table);
        return SQLITE_OK;
}

static int on_best_index(sqlite3_vtab *table, sqlite3_index_info *info) {
        (void) table;
        info->estimatedCost = 1;
        return SQLITE_OK;
}

static int on_open(sqlite3_vtab *table, sqlite3_vtab_cursor **ret) {
        version_cursor *cursor = sqlite3_malloc(sizeof *cursor);
        if (cursor == NULL)
                return SQLITE_NOMEM;
        *cursor = (version_cursor) { .base.pVtab = table };
        *ret = &cursor->base;
        return SQLITE_OK;
}

static int on_close(sqlite3_vtab_cursor *cursor) {
        sqlite3_free(cursor);
        return SQLITE_OK;
}

static int on_filter(sqlite3_vtab_cursor *cursor, int plan, const char *plan_text, int count, sqlite3_value **values) {
        (void) plan;
        (void) plan_text;
        (void) count;
        (void) values;
        ((version_cursor *) cursor)->is_at_end = false;
        return SQLITE_OK;
}

static int on_next(sqlite3_vtab_cursor *cursor) {
        ((version_cursor *) cursor)->is_at_end = true;
        return SQLITE_OK;
}

static int on_eof(sqlite3_vtab_cursor *cursor) { return ((version_cursor *) cursor)->is_at_end; }

static int on_column(sqlite3_vtab_cursor *cursor, sqlite3_context *context, int column) {
        (void) column;
        sqlite3_result_int64(context, version_of(*((version_table *) cursor->pVtab)->changed_index));
        return SQLITE_OK;
}

static int on_rowid(sqlite3_vtab_cursor *cursor, sqlite3_int64 *ret) {
        (void) cursor;
        *ret = 1;
        return SQLITE_OK;
}

int data_version_install(sqlite3 *db, uint64_t *changed_index) {
        static const sqlite3_module module = {
                .xConnect = on_connect, .xDisconnect = on_disconnect, .xBestIndex = on_best_index, .xOpen = on_open,
                .xClose = on_close, .xFilter = on_filter, .xNext = on_next, .xEof = on_eof, .xColumn = on_column,
                .xRowid = on_rowid,
        };
        return sqlite3_create_module(db, "pragma_data_version", changed_index != NULL ? &module : NULL, changed_index);
}

bool data_version_is_asked(sqlite3_stmt *pragma) {
        return strcmp(sqlite3_column_name(pragma, 0) ?: "", "data_version") == 0;
}

int data_version_prepare(sqlite3 *db, uint64_t changed_index, sqlite3_stmt **ret_stmt) {
        char sql[64];
        (void) snprintf(sql, sizeof sql, "SELECT %lld AS data_version", version_of(changed_index));
        return sqlite3_prepare_v2(db, sql, -1, ret_stmt, NULL);
}
