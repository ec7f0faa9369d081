#include "undo_released/patch.h"

#include <inttypes.h>
#include <stdarg.h>
#include <stdio.h>
#include <stdlib.h>

enum { SHOWN_TEXT_BYTES = 64, SHOWN_BLOB_BYTES = 32 };

bool patch_continues(const patch *p) {
        return p->outcome->error >= 0 && p->outcome->code == SQLITE_OK && p->outcome->problem[0] == '\0';
}

void patch_refuse(patch *p, const char *format, ...) {
        va_list args;
        if (!patch_continues(p))
                return;
        va_start(args, format);
        (void) vsnprintf(p->outcome->problem, sizeof p->outcome->problem, format, args);
        va_end(args);
}

void patch_check(patch *p, rq_err r) {
        if (r == RQ_EPROTO)
                patch_refuse(p, "the changes arrived damaged");
        else if (r == RQ_EFULL)
                patch_refuse(p, "millions of these rows have been changed since%s",
                             patch_is_branch(p) ? "" : ". Choose fewer tables or requests");
        else if (r < 0 && p->outcome->error >= 0)
                p->outcome->error = r == RQ_ENOMEM ? r : RQ_EIO;
}

void patch_check_sqlite(patch *p, int code) {
        if (code == SQLITE_OK || !patch_continues(p))
                return;
        if (code == SQLITE_NOMEM) {
                patch_check(p, RQ_ENOMEM);
                return;
        }
        const int last = sqlite3_extended_errcode(p->db);
        const bool is_last = (last & 0xff) == (code & 0xff);
        patch_refuse(p, "%s", is_last ? sqlite3_errmsg(p->db) : sqlite3_errstr(code));
        p->outcome->code = is_last ? last : code;
}

void patch_set_fact(patch *p, unsigned kind, uint64_t hash, uint64_t value) {
        (void) facts_set(&p->facts, fact_key(kind, hash), value);
        patch_check(p, p->facts.error);
}

bool patch_learn(patch *p, unsigned kind, uint64_t hash) {
        const bool is_new = facts_set(&p->planned, fact_key(kind, hash), 1);
        patch_check(p, p->planned.error);
        return is_new;
}

/* --- reports --------------------------------------------------------------------------------- */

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
static void show_row(patch *p, const catalog_table *t, const row_image *row, undo_left *entry) {
        sqlite3_str *out = sqlite3_str_new(NULL);
        for (uint32_t i = 0; i < t->column_count && sqlite3_str_length(out) < UNDO_ROW_BYTES; i++) {
                if (row->has_key ? !t->columns[i].in_key : !row_has_value(t, row->cells, i))
                        continue;
                sqlite3_str_appendall(out, sqlite3_str_length(out) > 0 ? ", " : "");
                show_cell(out, &row->cells[i]);
        }
        patch_check_sqlite(p, sqlite3_str_errcode(out));
        char *text = sqlite3_str_finish(out);
        copy_text(entry->row, sizeof entry->row, text != NULL ? text : "?");
        sqlite3_free(text);
}

/* NULL: the list is full. A table takes the place of a row then, since it stands for more. */
static undo_left *add_entry(patch *p, const char *table, const char *why, bool is_table) {
        undo_outcome *o = p->outcome;
        uint32_t at = o->listed;
        if (o->left == NULL)
                o->left = calloc(UNDO_LISTED_MAX, sizeof *o->left);
        patch_check(p, o->left != NULL ? RQ_OK : RQ_ENOMEM);
        o->left_count++;
        p->reports++;
        if (o->left == NULL)
                return NULL;
        while (is_table && at > 0 && (at == UNDO_LISTED_MAX || (at < o->listed && o->left[at].row[0] == '\0')))
                at--;
        if (at == UNDO_LISTED_MAX)
                return NULL;
        o->listed += at == o->listed;
        undo_left *entry = &o->left[at];
        *entry = (undo_left) { .key = p->reports };
        copy_text(entry->table, sizeof entry->table, table);
        copy_text(entry->why, sizeof entry->why, why);
        return entry;
}

uint64_t patch_report_row(patch *p, const catalog_table *t, const row_image *row, const char *why) {
        undo_left *entry = add_entry(p, (t->owner != NULL ? t->owner : t)->name, why, false);
        if (entry != NULL)
                show_row(p, t, row, entry);
        return p->reports;
}

void patch_report_table(patch *p, const char *table, const char *why) { (void) add_entry(p, table, why, true); }

void patch_withdraw(patch *p, uint64_t report) {
        undo_outcome *o = p->outcome;
        uint32_t at = 0;
        while (at < o->listed && o->left[at].key != report)
                at++;
        if (at < o->listed)
                memmove(&o->left[at], &o->left[at + 1], (--o->listed - at) * sizeof *o->left);
        o->left_count--;
}
