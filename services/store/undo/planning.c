#include "undo/planning.h"

#include <stdio.h>

enum { SHOWN_TEXT_BYTES = 64, SHOWN_BLOB_BYTES = 32 };

/* The longest beginning of the text that has at most `limit` bytes and ends with a whole character. */
static int fitting(rq_bytes text, size_t limit) {
        size_t size = text.size < limit ? text.size : limit;
        while (size < text.size && size > 0 && (text.data[size] & 0xC0) == 0x80)
                size--;
        return (int) size;
}

static void copy_text(char *to, size_t size, const char *text) {
        (void) snprintf(to, size, "%.*s", fitting(rq_bytes_text(text), size - 1), text);
}

/* As an SQL literal. */
static void show_cell(sqlite3_str *out, const change_cell *cell) {
        if (cell->kind == VALUE_INTEGER) {
                sqlite3_str_appendf(out, "%lld", (long long) cell->integer);
        } else if (cell->kind == VALUE_REAL) {
                sqlite3_str_appendf(out, "%!.15g", cell->real);
        } else if (cell->kind == VALUE_TEXT) {
                const int size = fitting(cell->bytes, SHOWN_TEXT_BYTES);
                sqlite3_str_appendf(out, "'%.*q%s'", size, size > 0 ? (const char *) cell->bytes.data : "",
                                    (size_t) size < cell->bytes.size ? "..." : "");
        } else if (cell->kind == VALUE_BLOB) {
                sqlite3_str_appendall(out, "X'");
                for (size_t i = 0; i < cell->bytes.size && i < SHOWN_BLOB_BYTES; i++)
                        sqlite3_str_appendf(out, "%02X", cell->bytes.data[i]);
                sqlite3_str_appendall(out, cell->bytes.size > SHOWN_BLOB_BYTES ? "...'" : "'");
        } else {
                sqlite3_str_appendall(out, "NULL");
        }
}

/* The values that identify it. */
static void show_row(const catalog_table *t, const row_image *row, undo_left *entry) {
        sqlite3_str *out = sqlite3_str_new(NULL);
        for (uint32_t i = 0; i < t->column_count && sqlite3_str_length(out) < UNDO_ROW_BYTES; i++) {
                if (row->has_key ? !t->columns[i].in_key : !row_has_value(t, row->cells, i))
                        continue;
                sqlite3_str_appendall(out, sqlite3_str_length(out) > 0 ? ", " : "");
                show_cell(out, &row->cells[i]);
        }
        char *text = sqlite3_str_finish(out);
        copy_text(entry->row, sizeof entry->row, text != NULL ? text : "?");
        sqlite3_free(text);
}

/* In a full list, a table takes the place of a row, since it stands for more. */
uint64_t planning_report(planning *p, const char *table, const catalog_table *t, const row_image *row,
                         const char *why) {
        undo_outcome *o = &p->outcome;
        uint32_t at = o->listed;
        o->left_count++;
        p->reports++;
        while (row == NULL && at > 0 && (at == UNDO_LISTED_MAX || (at < o->listed && o->left[at].row[0] == '\0')))
                at--;
        if (at == UNDO_LISTED_MAX)
                return p->reports;
        o->listed += at == o->listed;
        undo_left *entry = &o->left[at];
        *entry = (undo_left) { .key = p->reports };
        copy_text(entry->table, sizeof entry->table, table);
        copy_text(entry->why, sizeof entry->why, why);
        if (row != NULL)
                show_row(t, row, entry);
        return p->reports;
}

void planning_withdraw(planning *p, uint64_t report) {
        undo_outcome *o = &p->outcome;
        uint32_t at = 0;
        while (at < o->listed && o->left[at].key != report)
                at++;
        if (at < o->listed)
                memmove(&o->left[at], &o->left[at + 1], (--o->listed - at) * sizeof *o->left);
        o->left_count--;
}
