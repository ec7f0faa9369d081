/* Values as Go's fmt prints them, since that is what rqlite's shell does. */
#include <ctype.h>
#include <stdlib.h>
#include <string.h>

#include "as_rqlite/as_rqlite.h"
#include "base/cleanup.h"
#include "base/json_text.h"

static int by_name(const void *a, const void *b) {
        const json_value *const *x = a, *const *y = b;
        const rq_bytes m = (*x)->name, n = (*y)->name;
        const int order = memcmp(m.data, n.data, m.size < n.size ? m.size : n.size);
        return order != 0 ? order : (m.size > n.size) - (m.size < n.size);
}

/* The members of an object, sorted; to be freed. NULL: there are none, or no memory. */
static const json_value **sorted(const json_value *object) {
        const json_value **all = object->count > 0 ? calloc(object->count, sizeof(json_value *)) : NULL;
        size_t count = 0;
        for (const json_value *m = object->first; all != NULL && m != NULL; m = m->next)
                all[count++] = m;
        if (all != NULL)
                qsort(all, count, sizeof(json_value *), by_name);
        return all;
}

static rq_err append_value(rq_buf *to, const json_value *v, const char *null_text) {
        rq_err r = RQ_OK;
        switch (v->kind) {
        case JSON_NULL: return rq_buf_append_text(to, null_text);
        case JSON_TRUE: return rq_buf_append_text(to, "true");
        case JSON_FALSE: return rq_buf_append_text(to, "false");
        case JSON_NUMBER:
        case JSON_STRING:
        case JSON_BYTES: return rq_buf_append_bytes(to, v->text);
        case JSON_ARRAY:
                r = rq_buf_append_text(to, "[");
                for (const json_value *e = v->first; e != NULL && r == RQ_OK; e = e->next) {
                        r = append_value(to, e, null_text);
                        if (r == RQ_OK && e->next != NULL)
                                r = rq_buf_append_text(to, " ");
                }
                return r < 0 ? r : rq_buf_append_text(to, "]");
        case JSON_OBJECT: {
                RQ_CLEANUP(rq_freep) const json_value **all = sorted(v);
                r = rq_buf_append_text(to, "map[");
                for (uint32_t i = 0; all != NULL && i < v->count && r == RQ_OK; i++) {
                        r = rq_buf_printf(to, "%s%.*s:", i > 0 ? " " : "", (int) all[i]->name.size,
                                          (const char *) all[i]->name.data);
                        if (r == RQ_OK)
                                r = append_value(to, all[i], null_text);
                }
                return r < 0 ? r : rq_buf_append_text(to, "]");
        }
        }
        return r;
}

static size_t characters(rq_bytes text) {
        size_t count = 0;
        for (size_t i = 0; i < text.size; i++)
                count += (text.data[i] & 0xC0) != 0x80;
        return count;
}

/* Widths are counted in bytes, and padding in characters, as there. */
static void put_padded(FILE *out, rq_bytes text, size_t width) {
        const size_t size = characters(text);
        (void) fwrite(text.data != NULL ? text.data : (const uint8_t *) "", 1, text.size, out);
        (void) fprintf(out, "%*s", size < width ? (int) (width - size) : 0, "");
}

static void put_border(FILE *out, const size_t *widths, size_t columns) {
        (void) fputc('+', out);
        for (size_t i = 0; i < columns; i++) {
                for (size_t k = 0; k < widths[i] + 2; k++)
                        (void) fputc('-', out);
                (void) fputc('+', out);
        }
        (void) fputc('\n', out);
}

static rq_err measure(const json_value *columns, const json_value *values, size_t *widths) {
        RQ_CLEANUP(rq_buf_done) rq_buf cell = {0};
        size_t i = 0;
        for (const json_value *c = columns->first; c != NULL; c = c->next)
                widths[i++] = c->text.size;
        for (const json_value *row = values != NULL ? values->first : NULL; row != NULL; row = row->next) {
                i = 0;
                for (const json_value *v = row->first; v != NULL && i < columns->count; v = v->next, i++) {
                        cell.size = 0;
                        if (append_value(&cell, v, "<nil>") < 0)
                                return RQ_ENOMEM;
                        widths[i] = cell.size > widths[i] ? cell.size : widths[i];
                }
        }
        return RQ_OK;
}

static rq_err put_columns(FILE *out, const json_value *columns, const json_value *values) {
        RQ_CLEANUP(rq_freep) size_t *widths = calloc(columns->count + 1, sizeof *widths);
        RQ_CLEANUP(rq_buf_done) rq_buf cell = {0};
        if (widths == NULL || measure(columns, values, widths) < 0)
                return RQ_ENOMEM;
        if (columns->count == 0)
                return RQ_OK;
        put_border(out, widths, columns->count);
        const json_value *row = columns, *next = values != NULL ? values->first : NULL;
        while (row != NULL) {
                size_t i = 0;
                (void) fputc('|', out);
                for (const json_value *v = row->first; v != NULL && i < columns->count; v = v->next, i++) {
                        cell.size = 0;
                        if (append_value(&cell, v, "<nil>") < 0)
                                return RQ_ENOMEM;
                        (void) fputc(' ', out);
                        put_padded(out, rq_buf_bytes(&cell), widths[i] + 1);
                        (void) fputc('|', out);
                }
                (void) fputc('\n', out);
                put_border(out, widths, columns->count);
                row = next;
                next = next != NULL ? next->next : NULL;
        }
        return RQ_OK;
}

static void put_field(FILE *out, rq_bytes field, bool first) {
        const bool quoted = field.size > 0 && (memchr(field.data, ',', field.size) != NULL ||
                                               memchr(field.data, '"', field.size) != NULL ||
                                               memchr(field.data, '\r', field.size) != NULL ||
                                               memchr(field.data, '\n', field.size) != NULL ||
                                               isspace(field.data[0]) || rq_bytes_equal(field, rq_bytes_text("\\.")));
        (void) fputs(first ? "" : ",", out);
        (void) fputs(quoted ? "\"" : "", out);
        for (size_t i = 0; i < field.size; i++) {
                (void) fputs(field.data[i] == '"' ? "\"" : "", out);
                (void) fputc(field.data[i], out);
        }
        (void) fputs(quoted ? "\"" : "", out);
}

static rq_err put_csv(FILE *out, const json_value *columns, const json_value *values) {
        RQ_CLEANUP(rq_buf_done) rq_buf cell = {0};
        const json_value *row = columns, *next = values != NULL ? values->first : NULL;
        while (row != NULL) {
                for (const json_value *v = row->first; v != NULL; v = v->next) {
                        cell.size = 0;
                        if (append_value(&cell, v, "NULL") < 0)
                                return RQ_ENOMEM;
                        put_field(out, rq_buf_bytes(&cell), v == row->first);
                }
                (void) fputc('\n', out);
                row = next;
                next = next != NULL ? next->next : NULL;
        }
        return RQ_OK;
}

static rq_err put_json_value(FILE *out, const json_value *v) {
        RQ_CLEANUP(rq_buf_done) rq_buf text = {0};
        const rq_err r = v->kind == JSON_STRING ? json_text_append(&text, v->text) : append_value(&text, v, "null");
        (void) fwrite(text.data != NULL ? text.data : (const uint8_t *) "", 1, text.size, out);
        return r;
}

/* A column whose name another one has, too: the last one counts. */
static rq_err put_object(FILE *out, const json_value *columns, const json_value *row) {
        json_value *cells = calloc(columns->count + 1, sizeof *cells);
        json_value object = { .kind = JSON_OBJECT };
        size_t i = 0;
        if (cells == NULL)
                return RQ_ENOMEM;
        const json_value *v = row->first;
        for (const json_value *c = columns->first; c != NULL; c = c->next) {
                size_t at = 0;
                while (at < i && !rq_bytes_equal(cells[at].name, c->text))
                        at++;
                cells[at] = v != NULL ? *v : (json_value) {0};
                cells[at].name = c->text;
                i = at == i ? i + 1 : i;
                v = v != NULL ? v->next : NULL;
        }
        for (size_t k = 0; k < i; k++)
                cells[k].next = k + 1 < i ? &cells[k + 1] : NULL;
        object.first = i > 0 ? cells : NULL;
        object.count = (uint32_t) i;
        RQ_CLEANUP(rq_freep) const json_value **all = sorted(&object);
        rq_err r = all != NULL || i == 0 ? RQ_OK : RQ_ENOMEM;
        (void) fputs("  {", out);
        for (size_t k = 0; k < i && r == RQ_OK; k++) {
                (void) fputs(k > 0 ? ",\n    " : "\n    ", out);
                r = put_json_value(out, &(json_value) { .kind = JSON_STRING, .text = all[k]->name });
                (void) fputs(": ", out);
                if (r == RQ_OK)
                        r = put_json_value(out, all[k]);
        }
        (void) fputs(i > 0 ? "\n  }" : "}", out);
        free(cells);
        return r;
}

static rq_err put_json(FILE *out, const json_value *columns, const json_value *values) {
        if (values == NULL || values->first == NULL) {
                (void) fputs("[]\n", out);
                return RQ_OK;
        }
        rq_err r = RQ_OK;
        (void) fputs("[\n", out);
        for (const json_value *row = values->first; row != NULL && r == RQ_OK; row = row->next) {
                r = put_object(out, columns, row);
                (void) fputs(row->next != NULL ? ",\n" : "\n", out);
        }
        (void) fputs("]\n", out);
        return r;
}

static rq_err put_lines(FILE *out, const json_value *columns, const json_value *values) {
        RQ_CLEANUP(rq_buf_done) rq_buf cell = {0};
        size_t widest = 0;
        for (const json_value *c = columns->first; c != NULL; c = c->next)
                widest = c->text.size > widest ? c->text.size : widest;
        for (const json_value *row = values != NULL ? values->first : NULL; row != NULL; row = row->next) {
                (void) fputs(row != values->first ? "\n" : "", out);
                const json_value *v = row->first;
                for (const json_value *c = columns->first; c != NULL && v != NULL; c = c->next, v = v->next) {
                        const size_t size = characters(c->text);
                        cell.size = 0;
                        if (append_value(&cell, v, "NULL") < 0)
                                return RQ_ENOMEM;
                        (void) fprintf(out, "%*s%.*s = %.*s\n", size < widest ? (int) (widest - size) : 0, "",
                                       (int) c->text.size, (const char *) c->text.data, (int) cell.size,
                                       cell.data != NULL ? (const char *) cell.data : "");
                }
        }
        return RQ_OK;
}

rq_err table_put(FILE *out, const json_value *result, table_form form) {
        static const json_value none = { .kind = JSON_ARRAY };
        const json_value *columns = json_member(result, "columns"), *values = json_member(result, "values");
        columns = columns != NULL ? columns : &none;
        switch (form) {
        case TABLE_CSV: return put_csv(out, columns, values);
        case TABLE_JSON: return put_json(out, columns, values);
        case TABLE_LINE: return put_lines(out, columns, values);
        case TABLE_COLUMN: break;
        }
        return put_columns(out, columns, values);
}

void document_put(FILE *out, const json_value *object, int depth) {
        RQ_CLEANUP(rq_freep) const json_value **all = sorted(object);
        for (uint32_t i = 0; all != NULL && i < object->count; i++) {
                RQ_CLEANUP(rq_buf_done) rq_buf text = {0};
                if (all[i]->kind == JSON_NULL)
                        continue;
                (void) fprintf(out, "%*s%.*s:", 2 * depth, "", (int) all[i]->name.size,
                               (const char *) all[i]->name.data);
                if (all[i]->kind == JSON_OBJECT) {
                        (void) fputc('\n', out);
                        document_put(out, all[i], depth + 1);
                } else {
                        (void) append_value(&text, all[i], "<nil>");
                        (void) fprintf(out, " %.*s\n", (int) text.size,
                                       text.data != NULL ? (const char *) text.data : "");
                }
        }
}
