/* An extension for the tests: rot13(text), which is deterministic, and dice(),
 * which isn't, nor are the aggregate tally() and run(sql); virtual tables of module abc, with the rows a, b, c.
 * Compiled with -DBROKEN its start fails. */
#include <sqlite3ext.h>
#include <string.h>
#include <stddef.h>
#include <stdlib.h>
SQLITE_EXTENSION_INIT1

static void rot13(sqlite3_context *context, int argc, sqlite3_value **argv) {
        const unsigned char *in = sqlite3_value_text(argv[0]);
        (void) argc;
        char out[256];
        int n = 0;
        for (; in != NULL && in[n] != '\0' && n < 255; n++) {
                unsigned char c = in[n], base = c >= 'a' && c <= 'z' ? 'a' : 'A';
                out[n] = (char) ((c >= 'a' && c <= 'z') || (c >= 'A' && c <= 'Z') ? base + (c - base + 13) % 26 : c);
        }
        sqlite3_result_text(context, out, n, SQLITE_TRANSIENT);
}

static void dice(sqlite3_context *context, int argc, sqlite3_value **argv) {
        (void) argc;
        (void) argv;
        sqlite3_result_int(context, 4);
}

static void run(sqlite3_context *context, int argc, sqlite3_value **argv) {
        (void) argc;
        sqlite3_result_int(context, sqlite3_exec(sqlite3_context_db_handle(context),
                                                 (const char *) sqlite3_value_text(argv[0]), NULL, NULL, NULL));
}

static void tally_step(sqlite3_context *context, int argc, sqlite3_value **argv) {
        int *count = sqlite3_aggregate_context(context, sizeof *count);
        (void) argc;
        (void) argv;
        if (count != NULL)
                ++*count;
}

static void tally_end(sqlite3_context *context) {
        const int *count = sqlite3_aggregate_context(context, 0);
        sqlite3_result_int(context, count != NULL ? *count : 0);
}

typedef struct abc_cursor { sqlite3_vtab_cursor base; int row; } abc_cursor;

static int abc_connect(sqlite3 *db, void *data, int argc, const char *const *argv, sqlite3_vtab **table,
                       char **problem) {
        (void) data;
        (void) argc;
        (void) argv;
        (void) problem;
        *table = calloc(1, sizeof **table);
        return *table == NULL ? SQLITE_NOMEM : sqlite3_declare_vtab(db, "CREATE TABLE x(letter)");
}

static int abc_disconnect(sqlite3_vtab *table) {
        free(table);
        return SQLITE_OK;
}

static int abc_best_index(sqlite3_vtab *table, sqlite3_index_info *info) {
        (void) table;
        info->estimatedCost = 3;
        return SQLITE_OK;
}

static int abc_open(sqlite3_vtab *table, sqlite3_vtab_cursor **cursor) {
        (void) table;
        *cursor = calloc(1, sizeof(abc_cursor));
        return *cursor == NULL ? SQLITE_NOMEM : SQLITE_OK;
}

static int abc_close(sqlite3_vtab_cursor *cursor) {
        free(cursor);
        return SQLITE_OK;
}

static int abc_filter(sqlite3_vtab_cursor *cursor, int number, const char *text, int argc, sqlite3_value **argv) {
        (void) number;
        (void) text;
        (void) argc;
        (void) argv;
        ((abc_cursor *) cursor)->row = 0;
        return SQLITE_OK;
}

static int abc_next(sqlite3_vtab_cursor *cursor) {
        ((abc_cursor *) cursor)->row++;
        return SQLITE_OK;
}

static int abc_eof(sqlite3_vtab_cursor *cursor) { return ((abc_cursor *) cursor)->row == 3; }

static int abc_column(sqlite3_vtab_cursor *cursor, sqlite3_context *context, int column) {
        (void) column;
        sqlite3_result_text(context, &"abc"[((abc_cursor *) cursor)->row], 1, SQLITE_STATIC);
        return SQLITE_OK;
}

static int abc_rowid(sqlite3_vtab_cursor *cursor, sqlite3_int64 *rowid) {
        *rowid = ((abc_cursor *) cursor)->row;
        return SQLITE_OK;
}

static const sqlite3_module abc = {
        .xCreate = abc_connect, .xConnect = abc_connect, .xBestIndex = abc_best_index, .xDisconnect = abc_disconnect,
        .xDestroy = abc_disconnect,
        .xOpen = abc_open, .xClose = abc_close, .xFilter = abc_filter, .xNext = abc_next, .xEof = abc_eof,
        .xColumn = abc_column, .xRowid = abc_rowid,
};

/* Shorter texts first. */
static int by_length(void *context, int a_size, const void *a, int b_size, const void *b) {
        (void) context;
        return a_size != b_size ? a_size - b_size : memcmp(a, b, (size_t) a_size);
}

int sqlite3_extension_init(sqlite3 *db, char **problem, const sqlite3_api_routines *api);
int sqlite3_extension_init(sqlite3 *db, char **problem, const sqlite3_api_routines *api) {
        SQLITE_EXTENSION_INIT2(api)
        int rc = sqlite3_create_function(db, "rot13", 1, SQLITE_UTF8 | SQLITE_DETERMINISTIC, 0, rot13, 0, 0);
        if (rc == SQLITE_OK)
                rc = sqlite3_create_function(db, "dice", 0, SQLITE_UTF8, 0, dice, 0, 0);
        if (rc == SQLITE_OK)
                rc = sqlite3_create_function(db, "run", 1, SQLITE_UTF8, 0, run, 0, 0);
        if (rc == SQLITE_OK)
                rc = sqlite3_create_function(db, "tally", 0, SQLITE_UTF8, 0, 0, tally_step, tally_end);
        if (rc == SQLITE_OK)
                rc = sqlite3_create_module(db, "abc", &abc, 0);
        if (rc == SQLITE_OK)
                rc = sqlite3_create_collation(db, "by_length", SQLITE_UTF8, 0, by_length);
#ifdef BROKEN
        *problem = sqlite3_mprintf("no luck today");
        rc = SQLITE_ERROR;
#else
        (void) problem;
#endif
        return rc;
}
