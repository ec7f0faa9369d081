#include "read/rows_text.h"

#include <math.h>
#include <stdio.h>
#include <stdlib.h>

#include "base/csv_text.h"
#include "base/json_text.h"
#include "base/utf8.h"
#include "core/number_text.h"

enum { FLUSH_BYTES = 60 * 1024, NUMBER_ROOM = 40 };

typedef struct rows_text { rq_buf out; rows_text_form form; rq_err err; } rows_text;

static void put(rows_text *t, const void *data, size_t size) {
        if (t->err >= 0)
                t->err = rq_buf_append(&t->out, data, size);
}

static void put_text(rows_text *t, const char *text) { put(t, text, strlen(text)); }

/* --- CSV --------------------------------------------------------------------------- */

static void put_csv_text(rows_text *t, rq_bytes text, bool needs_quotes) {
        const bool is_formula = t->form == ROWS_TEXT_SPREADSHEET && csv_text_is_formula(text);
        if (!is_formula && !needs_quotes) {
                put(t, text.data, text.size);
                return;
        }
        put_text(t, is_formula ? "\"'" : "\"");
        while (text.size > 0) {
                const uint8_t *quote = memchr(text.data, '"', text.size);
                size_t n = quote != NULL ? (size_t) (quote - text.data) + 1 : text.size;
                put(t, text.data, n);
                if (quote != NULL)
                        put_text(t, "\"");
                text = rq_bytes_of(text.data + n, text.size - n);
        }
        put_text(t, "\"");
}

static void put_hex(rows_text *t, rq_bytes bytes) {
        static const char digits[] = "0123456789abcdef";
        put_text(t, "x'");
        for (size_t i = 0; i < bytes.size; i++)
                put(t, (const char[]) { digits[bytes.data[i] >> 4], digits[bytes.data[i] & 15] }, 2);
        put_text(t, "'");
}

/* --- values ------------------------------------------------------------------------ */

static void put_real(rows_text *t, double value) {
        uint8_t number[NUMBER_ROOM];
        if (isinf(value)) /* as SQLite's shell writes it */
                put_text(t, value > 0 ? "1e999" : "-1e999");
        else
                put(t, number, (size_t) (json_real_put(number, value) - number));
        /* Written in full and without a point, it would be loaded as another integer, or as none. */
        if (fabs(value) >= 1e15 && fabs(value) < 1e21 && value == trunc(value))
                put_text(t, ".0");
}

static void put_value(rows_text *t, sqlite3_stmt *row, int i) {
        uint8_t number[NUMBER_ROOM];
        int type = sqlite3_column_type(row, i);
        bool is_json = t->form == ROWS_TEXT_NDJSON;
        if (type == SQLITE_NULL) {
                put_text(t, is_json ? "null" : "");
        } else if (type == SQLITE_INTEGER) {
                put(t, number, (size_t) (json_integer_put(number, sqlite3_column_int64(row, i)) - number));
        } else if (type == SQLITE_FLOAT) {
                put_real(t, sqlite3_column_double(row, i));
        } else {
                const void *data = type == SQLITE_TEXT ? (const void *) sqlite3_column_text(row, i)
                                                       : sqlite3_column_blob(row, i);
                rq_bytes bytes = rq_bytes_of(data, (size_t) sqlite3_column_bytes(row, i));
                if (data == NULL && bytes.size > 0)
                        t->err = RQ_ENOMEM;
                if (t->err < 0)
                        return;
                if (is_json && type == SQLITE_TEXT && utf8_valid_prefix(bytes) == bytes.size)
                        t->err = json_text_append(&t->out, bytes);
                else if (is_json)
                        t->err = json_blob_append(&t->out, bytes);
                else if (type == SQLITE_TEXT)
                        put_csv_text(t, bytes, csv_text_needs_quotes(bytes));
                else
                        put_hex(t, bytes);
        }
}

static void put_name(rows_text *t, sqlite3_stmt *stmt, int i, bool in_quotes) {
        const char *name = sqlite3_column_name(stmt, i);
        if (name == NULL)
                t->err = RQ_ENOMEM;
        else if (t->form != ROWS_TEXT_NDJSON)
                put_csv_text(t, rq_bytes_text(name), in_quotes || csv_name_needs_quotes(rq_bytes_text(name)));
        else if (t->err >= 0)
                t->err = json_text_append(&t->out, rq_bytes_text(name));
}

static bool has_nulls_only(sqlite3_stmt *row, int count) {
        int i = 0;
        while (i < count && sqlite3_column_type(row, i) == SQLITE_NULL)
                i++;
        return i == count;
}

static void put_row(rows_text *t, sqlite3_stmt *row, int count) {
        bool is_json = t->form == ROWS_TEXT_NDJSON;
        if (t->form == ROWS_TEXT_CSV && has_nulls_only(row, count))
                put_text(t, "\\N"); /* a load skips lines without any value, as many readers do with empty ones */
        for (int i = 0; i < count; i++) {
                put_text(t, i > 0 ? "," : is_json ? "{" : "");
                if (is_json) {
                        put_name(t, row, i, true);
                        put_text(t, ":");
                }
                put_value(t, row, i);
        }
        put_text(t, is_json ? "}\n" : "\r\n");
}

/* Names in quotes tell that the line is no row, where what stands below wouldn't: a single column, or NULLs. */
static void put_header(rows_text *t, sqlite3_stmt *stmt, int count, bool is_above_row) {
        const bool in_quotes = count == 1 || (t->form == ROWS_TEXT_CSV && is_above_row && has_nulls_only(stmt, count));
        if (t->form == ROWS_TEXT_SPREADSHEET)
                put_text(t, "\xEF\xBB\xBF");
        for (int i = 0; i < count; i++) {
                put_text(t, i > 0 ? "," : "");
                put_name(t, stmt, i, in_quotes);
        }
        put_text(t, "\r\n");
}

int rows_text_run(sqlite3_stmt *stmt, rows_text_form form, rows_text_send send, void *arg) {
        rows_text t = { .form = form };
        /* The first step prepares a statement anew if the schema has changed. Then it may have other columns. */
        int code = sqlite3_step(stmt);
        const int count = sqlite3_column_count(stmt);
        if (form != ROWS_TEXT_NDJSON && (code == SQLITE_ROW || code == SQLITE_DONE))
                put_header(&t, stmt, count, code == SQLITE_ROW);
        for (; t.err >= 0 && code == SQLITE_ROW; code = sqlite3_step(stmt)) {
                put_row(&t, stmt, count);
                if (t.out.size < FLUSH_BYTES)
                        continue;
                if (t.err >= 0 && !send(arg, rq_buf_bytes(&t.out))) {
                        code = SQLITE_ABORT;
                        break;
                }
                t.out.size = 0;
        }
        if (code == SQLITE_DONE && t.err >= 0 && t.out.size > 0 && !send(arg, rq_buf_bytes(&t.out)))
                code = SQLITE_ABORT;
        rq_buf_done(&t.out);
        return t.err < 0 ? SQLITE_NOMEM : code;
}
