#include "sqlite/stmt_rows.h"

#include <stdio.h>
#include <stdlib.h>

#include "base/json_text.h"
#include "sqlite/sqlite_memory.h"

enum { LARGE_CELL_BYTES = 16 * 1024 };

json_options stmt_rows_options(const Rq__Render *render, bool codes) {
        static const Rq__Render plain = RQ__RENDER__INIT;
        const Rq__Render *r = render != NULL ? render : &plain;
        return (json_options) {
                .associative = r->associative,
                .timings = r->timings,
                .pretty = r->pretty,
                .blob_array = r->blob_array,
                .typed = r->typed,
                .codes = codes,
                .repeats_error = true,
        };
}

static const char *class_name(int type) {
        switch (type) {
        case SQLITE_INTEGER:
                return "integer";
        case SQLITE_FLOAT:
                return "real";
        case SQLITE_TEXT:
                return "text";
        case SQLITE_BLOB:
                return "blob";
        default:
                return "";
        }
}

/* The name as table.column, with the column's alias but the table's own name. A column that comes
 * from no table keeps its name. */
static const char *qualified_name(sqlite3_stmt *stmt, int i, const char *name, char **ret_owned) {
        const char *table = sqlite3_column_table_name(stmt, i);
        *ret_owned = NULL;
        if (table == NULL)
                return name;
        *ret_owned = sqlite3_mprintf("%s.%s", table, name);
        return *ret_owned;
}

/* Begins the rows. has_row: the statement is on its first row. To be called after the first step,
 * since that may prepare the statement anew, with other columns. */
static int rows_begin(sqlite3_stmt *stmt, json_writer *w, bool qualify, bool has_row, int count) {
        size_t size = (size_t) count;
        json_column *columns = calloc(size, sizeof *columns);
        const char **types = calloc(size, sizeof *types);
        char **owned = calloc(size, sizeof *owned);
        int r = columns != NULL && types != NULL && owned != NULL ? SQLITE_OK : SQLITE_NOMEM;

        for (int i = 0; r == SQLITE_OK && i < count; i++) {
                columns[i].type = sqlite3_column_decltype(stmt, i);
                columns[i].name = sqlite3_column_name(stmt, i);
                if (has_row)
                        types[i] = class_name(sqlite3_column_type(stmt, i));
                if (columns[i].name != NULL && qualify)
                        columns[i].name = qualified_name(stmt, i, columns[i].name, &owned[i]);
                if (columns[i].name == NULL)
                        r = SQLITE_NOMEM;
        }
        if (r == SQLITE_OK)
                json_rows_begin(w, columns, (uint32_t) count, has_row ? types : NULL);

        for (int i = 0; owned != NULL && i < count; i++)
                sqlite3_free(owned[i]);
        free(owned);
        free(types);
        free(columns);
        return r;
}

/* Counts a large cell to the read that it belongs to, until its row was sent, since one value can
 * be in many columns. It counts twice its JSON, since buffers grow in steps. Base64 counts no more
 * than text, so that every value that version 0.4 returned stays within the limit. */
static bool claim(rq_bytes value, bool is_base64, size_t *claimed) {
        if (value.size < LARGE_CELL_BYTES)
                return true;
        const size_t as_text = json_text_room(value), as_base64 = value.size + value.size / 3;
        const size_t bytes = 2 * (is_base64 && as_base64 < as_text ? as_base64 : as_text);
        if (!sqlite_memory_claim(bytes))
                return false;
        *claimed += bytes;
        return true;
}

/* False: there is no memory to convert the value, or for its JSON. */
static bool write_cell(sqlite3_stmt *stmt, json_writer *w, int i, size_t *claimed) {
        switch (sqlite3_column_type(stmt, i)) {
        case SQLITE_INTEGER:
                json_cell_integer(w, sqlite3_column_int64(stmt, i));
                return true;
        case SQLITE_FLOAT:
                json_cell_real(w, sqlite3_column_double(stmt, i));
                return true;
        case SQLITE_TEXT: {
                /* The text is asked for before its size, which is that of the last conversion. */
                const void *text = sqlite3_column_text(stmt, i);
                if (text == NULL)
                        return false;
                rq_bytes value = rq_bytes_of(text, (size_t) sqlite3_column_bytes(stmt, i));
                if (!claim(value, false, claimed))
                        return false;
                json_cell_text(w, value);
                return true;
        }
        case SQLITE_BLOB: {
                const void *blob = sqlite3_column_blob(stmt, i);
                int size = sqlite3_column_bytes(stmt, i);
                if (blob == NULL && size > 0)
                        return false;
                rq_bytes value = rq_bytes_of(blob, (size_t) size);
                if (!claim(value, json_cell_blob_is_base64(w), claimed))
                        return false;
                json_cell_blob(w, value);
                return true;
        }
        default:
                json_cell_null(w);
                return true;
        }
}

int stmt_rows_run(sqlite3_stmt *stmt, json_writer *w, bool qualify, stmt_rows_flush flush, void *arg, bool *ret_begun) {
        bool begun = false;
        int count = 0;
        int r;

        /* The columns of RETURNING aren't qualified. */
        qualify = qualify && sqlite3_stmt_readonly(stmt);
        for (;;) {
                r = sqlite3_step(stmt);
                if (r != SQLITE_ROW && r != SQLITE_DONE)
                        break;
                if (!begun) {
                        count = sqlite3_column_count(stmt);
                        if (count == 0)
                                break;
                        int begin = rows_begin(stmt, w, qualify, r == SQLITE_ROW, count);
                        if (begin != SQLITE_OK) {
                                r = begin;
                                break;
                        }
                        begun = true;
                }
                if (r == SQLITE_DONE)
                        break;

                json_row(w);
                bool complete = true;
                size_t claimed = 0;
                for (int i = 0; complete && i < count; i++)
                        complete = write_cell(stmt, w, i, &claimed);
                if (!complete || json_failed(w))
                        r = SQLITE_NOMEM;
                else if (flush != NULL && !flush(arg, w))
                        r = SQLITE_ABORT;
                sqlite_memory_unclaim(claimed);
                if (r != SQLITE_ROW)
                        break;
        }
        *ret_begun = begun;
        return r;
}
