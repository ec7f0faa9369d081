#include "core/json_writer.h"

#include <math.h>
#include <stdlib.h>

#include "base/assert.h"
#include "base/utf8.h"
#include "core/json_time.h"
#include "core/number_text.h"
#include "core/typed_rows.h"

/* The kind of a column. Declared types are compared lower-cased and as a whole. varchar(10) is
 * textual; int and bool have no kind of their own. */
static json_column_kind kind_of_type(const char *type) {
        static const char *const times[] = { "date", "datetime", "timestamp" };
        static const char *const texts[] = { "text", "json" };
        static const char *const text_prefixes[] = {
                "varchar", "varying character", "nchar", "native character", "nvarchar", "clob",
        };
        if (strcasecmp(type, "boolean") == 0)
                return JSON_COLUMN_BOOLEAN;
        for (size_t i = 0; i < sizeof times / sizeof times[0]; i++)
                if (strcasecmp(type, times[i]) == 0)
                        return JSON_COLUMN_TIME;
        for (size_t i = 0; i < sizeof texts / sizeof texts[0]; i++)
                if (strcasecmp(type, texts[i]) == 0)
                        return JSON_COLUMN_TEXTUAL;
        for (size_t i = 0; i < sizeof text_prefixes / sizeof text_prefixes[0]; i++)
                if (strncasecmp(type, text_prefixes[i], strlen(text_prefixes[i])) == 0)
                        return JSON_COLUMN_TEXTUAL;
        return JSON_COLUMN_PLAIN;
}

static void *grown(json_writer *w, void *array, uint32_t count, size_t element_bytes) {
        void *larger = reallocarray(array, count, element_bytes);
        if (larger == NULL)
                w->failed = true;
        return larger;
}

static bool columns_grow(json_writer *w, uint32_t count) {
        if (count <= w->capacity)
                return true;
        void *larger;
        if ((larger = grown(w, w->columns, count, sizeof *w->columns)) == NULL)
                return false;
        w->columns = larger;
        if ((larger = grown(w, w->shown, count, sizeof *w->shown)) == NULL)
                return false;
        w->shown = larger;
        if ((larger = grown(w, w->cell_ends, count, sizeof *w->cell_ends)) == NULL)
                return false;
        w->cell_ends = larger;
        w->capacity = count;
        return true;
}

static void put_type(json_writer *w, const json_column *c, const char *const *first_types, uint32_t index) {
        if (c->type == NULL) {
                put_string(w, first_types != NULL ? first_types[index] : "");
                return;
        }
        /* The name is lower-cased in place. That changes neither the size nor the escapes of ASCII
         * letters. The letters of an escape (\u003c) are lower case already. */
        size_t start = w->out.size;
        put_string(w, c->type);
        for (size_t i = start; i < w->out.size; i++)
                if (w->out.data[i] >= 'A' && w->out.data[i] <= 'Z')
                        w->out.data[i] |= 0x20;
}

static int shown_compare(const void *a, const void *b) {
        const shown *left = a, *right = b;
        int order = strcmp(left->name, right->name);
        if (order != 0)
                return order;
        return left->index < right->index ? -1 : left->index > right->index;
}

/* Sorts columns by name, as Go sorts the keys of a map. Of columns with equal names the last one
 * stays. */
static void columns_sort(json_writer *w, const json_column *columns, uint32_t count) {
        for (uint32_t i = 0; i < count; i++)
                w->shown[i] = (shown) { .name = columns[i].name, .index = i };
        if (count > 1)
                qsort(w->shown, count, sizeof *w->shown, shown_compare);

        uint32_t kept = 0;
        for (uint32_t i = 0; i < count; i++) {
                if (kept > 0 && strcmp(w->shown[kept - 1].name, w->shown[i].name) == 0)
                        kept--;
                w->shown[kept++] = w->shown[i];
        }
        w->shown_count = kept;
        w->reordered = kept != count;
        for (uint32_t i = 0; i < kept; i++)
                if (w->shown[i].index != i)
                        w->reordered = true;
}

static void lead_add(json_writer *w, uint32_t index, bool first, const char *name) {
        column *c = &w->columns[index];
        c->lead_start = w->lead.size;
        if (!first)
                check(w, rq_buf_append_text(&w->lead, ","));
        break_line_in(w, &w->lead, CELL_LEVEL);
        if (name != NULL) {
                check(w, json_text_append(&w->lead, rq_bytes_text(name)));
                check(w, rq_buf_append_text(&w->lead, colon(w)));
        }
        c->lead_size = w->lead.size - c->lead_start;
}

/* Prepares what is written around cells and rows. */
static void frames_prepare(json_writer *w, const json_column *columns) {
        bool associative = w->options.associative;
        const char *open = associative ? "{" : "[", *close = associative ? "}" : "]";

        w->lead.size = w->row_start.size = w->row_end.size = w->row_next.size = 0;
        if (associative) {
                for (uint32_t i = 0; i < w->shown_count; i++)
                        lead_add(w, w->shown[i].index, i == 0, columns[w->shown[i].index].name);
        } else {
                for (uint32_t i = 0; i < w->column_count; i++)
                        lead_add(w, i, i == 0, NULL);
        }
        check(w, rq_buf_reserve(&w->lead, SHORT_COPY));
        if (!w->failed)
                memset(w->lead.data + w->lead.size, 0, SHORT_COPY); /* they are copied, but never shown */

        break_line_in(w, &w->row_start, ROW_LEVEL);
        if (w->options.typed)
                check(w, rq_buf_append_text(&w->row_start, "\n"));
        check(w, rq_buf_append_text(&w->row_start, open));
        check(w, rq_buf_append_text(&w->row_next, ","));
        check(w, rq_buf_append_bytes(&w->row_next, rq_buf_bytes(&w->row_start)));
        if (w->column_count > 0)
                break_line_in(w, &w->row_end, ROW_LEVEL);
        check(w, rq_buf_append_text(&w->row_end, close));
}

static void typed_columns(json_writer *w, const json_column *columns, uint32_t count) {
        put(w, "\"cols\":[");
        for (uint32_t i = 0; i < count; i++) {
                if (i > 0)
                        put(w, ",");
                check(w, typed_column(&w->out, columns[i].name, columns[i].type));
        }
        put(w, "]");
}

void json_described(json_writer *w, const json_description *d) {
        json_result_begin(w);
        put(w, "\"params\":[");
        for (uint32_t i = 0; i < d->parameter_count; i++) {
                put(w, i > 0 ? ",{\"name\":" : "{\"name\":");
                if (d->parameters[i] != NULL)
                        put_string(w, d->parameters[i]);
                else
                        put(w, "null");
                put(w, "}");
        }
        put(w, "],");
        typed_columns(w, d->columns, d->column_count);
        put(w, d->explains ? ",\"is_explain\":true" : ",\"is_explain\":false");
        put(w, d->reads ? ",\"is_readonly\":true}" : ",\"is_readonly\":false}");
}

void json_rows_begin(json_writer *w, const json_column *columns, uint32_t column_count,
                     const char *const *first_types) {
        json_result_begin(w);
        w->in_rows = true;
        w->row_count = 0;
        w->next_cell = w->column_count = column_count;
        w->reordered = false;
        if (w->failed || !columns_grow(w, column_count))
                return;

        for (uint32_t i = 0; i < column_count; i++)
                w->columns[i].kind = columns[i].type != NULL ? kind_of_type(columns[i].type) : JSON_COLUMN_PLAIN;

        if (w->options.typed) {
                typed_columns(w, columns, column_count);
                put(w, ",\"rows\":[");
                frames_prepare(w, columns);
                return;
        }
        uint32_t count = column_count;
        if (w->options.associative) {
                columns_sort(w, columns, column_count);
                count = w->shown_count;
        } else {
                json_result_key(w, "columns");
                put(w, "[");
                for (uint32_t i = 0; i < column_count; i++) {
                        if (i > 0)
                                put(w, ",");
                        break_line(w, ROW_LEVEL);
                        put_string(w, columns[i].name);
                }
                if (column_count > 0)
                        break_line(w, KEY_LEVEL);
                put(w, "]");
        }

        json_result_key(w, "types");
        put(w, w->options.associative ? "{" : "[");
        for (uint32_t i = 0; i < count; i++) {
                uint32_t index = w->options.associative ? w->shown[i].index : i;
                if (i > 0)
                        put(w, ",");
                break_line(w, ROW_LEVEL);
                if (w->options.associative) {
                        put_string(w, columns[index].name);
                        put(w, colon(w));
                }
                if (!w->failed)
                        put_type(w, &columns[index], first_types, index);
        }
        if (count > 0)
                break_line(w, KEY_LEVEL);
        put(w, w->options.associative ? "}" : "]");

        frames_prepare(w, columns);
}

static void row_end(json_writer *w) {
        if (w->reordered && !w->failed) {
                for (uint32_t i = 0; i < w->shown_count; i++) {
                        uint32_t index = w->shown[i].index;
                        const column *c = &w->columns[index];
                        size_t start = index > 0 ? w->cell_ends[index - 1] : 0;
                        check(w, rq_buf_append(&w->out, w->lead.data + c->lead_start, c->lead_size));
                        check(w, rq_buf_append(&w->out, w->row.data + start, w->cell_ends[index] - start));
                }
                w->row.size = 0;
        }
        check(w, rq_buf_append_bytes(&w->out, rq_buf_bytes(&w->row_end)));
}

void json_row(json_writer *w) {
        if (w->failed)
                return;
        rq_assert(w->in_rows && w->next_cell == w->column_count);
        if (w->row_count++ == 0) {
                if (!w->options.typed) {
                        json_result_key(w, w->options.associative ? "rows" : "values");
                        put(w, "[");
                }
                check(w, rq_buf_append_bytes(&w->out, rq_buf_bytes(&w->row_start)));
        } else {
                check(w, rq_buf_append_bytes(&w->out, rq_buf_bytes(&w->row_next)));
        }
        w->next_cell = 0;
        w->row.size = 0;
        if (w->column_count == 0)
                row_end(w);
}

/* Makes room for size bytes of the next cell, behind its lead. The caller writes the cell there,
 * and calls cell_end with its end. NULL: memory is out. */
static inline uint8_t *cell_begin(json_writer *w, size_t size) {
        if (__builtin_expect(w->failed, 0))
                return NULL;
        rq_assert(w->next_cell < w->column_count);
        rq_buf *to = w->reordered ? &w->row : &w->out;
        const column *c = &w->columns[w->next_cell];
        size_t lead = w->reordered ? 0 : c->lead_size;
        if (__builtin_expect(to->capacity - to->size < lead + SHORT_COPY + size, 0)) {
                check(w, rq_buf_reserve(to, lead + SHORT_COPY + size));
                if (w->failed)
                        return NULL;
        }
        uint8_t *p = to->data + to->size;
        if (w->reordered)
                return p;
        if (lead <= SHORT_COPY)
                memcpy(p, w->lead.data + c->lead_start, SHORT_COPY);
        else
                memcpy(p, w->lead.data + c->lead_start, lead);
        return p + lead;
}

static inline void cell_end(json_writer *w, const uint8_t *end) {
        rq_buf *to = w->reordered ? &w->row : &w->out;
        to->size = (size_t) (end - to->data);
        if (w->reordered)
                w->cell_ends[w->next_cell] = to->size;
        if (++w->next_cell == w->column_count)
                row_end(w);
}

/* For cells of any size. Keeps what cell_begin has written, and returns the buffer to which the
 * value is appended. */
static inline rq_buf *cell_buffer(json_writer *w) {
        uint8_t *p = cell_begin(w, 0);
        if (p == NULL)
                return NULL;
        rq_buf *to = w->reordered ? &w->row : &w->out;
        to->size = (size_t) (p - to->data);
        return to;
}

static inline void cell_buffer_end(json_writer *w, rq_buf *to, rq_err r) {
        check(w, r);
        if (!w->failed)
                cell_end(w, to->data + to->size);
}

static void cell_word(json_writer *w, const char *word, size_t size) {
        uint8_t *p = cell_begin(w, size);
        if (p == NULL)
                return;
        memcpy(p, word, size);
        cell_end(w, p + size);
}

/* written: a call of a typed_ function that appends to the buffer `to`. */
#define TYPED_CELL(w, written) \
        do { \
                rq_buf *to = cell_buffer(w); \
                if (to != NULL) \
                        cell_buffer_end(w, to, written); \
        } while (false)

void json_cell_null(json_writer *w) {
        if (w->options.typed)
                TYPED_CELL(w, typed_null(to));
        else
                cell_word(w, "null", 4);
}

static uint8_t *put_time_cell(uint8_t *p, uint8_t *end) {
        if (end == NULL)
                return NULL;
        *p = '"';
        *end = '"';
        return end + 1;
}

void json_cell_integer(json_writer *w, int64_t value) {
        if (w->options.typed) {
                TYPED_CELL(w, typed_integer(to, value));
                return;
        }
        uint8_t *p = cell_begin(w, JSON_TIME_ROOM + 2);
        if (p == NULL)
                return;
        json_column_kind kind = w->columns[w->next_cell].kind;
        const bool is_lossy = w->options.is_lossy;
        uint8_t *end = NULL;

        if (kind == JSON_COLUMN_BOOLEAN && (value == 0 || value == 1 || is_lossy)) {
                memcpy(p, value > 0 ? "true" : "false", 5);
                end = p + (value > 0 ? 4 : 5);
        } else if (kind == JSON_COLUMN_TIME && (json_time_has_clear_unit(value) || is_lossy)) {
                end = put_time_cell(p, json_time_put_integer(p + 1, value));
        }
        cell_end(w, end != NULL ? end : json_integer_put(p, value));
}

void json_cell_real(json_writer *w, double value) {
        if (w->options.typed) {
                TYPED_CELL(w, typed_real(to, value));
                return;
        }
        if (w->options.is_lossy && isinf(value)) {
                json_cell_null(w);
                return;
        }
        uint8_t *p = cell_begin(w, JSON_REAL_ROOM);
        if (p != NULL)
                cell_end(w, json_real_put(p, value));
}

static rq_err byte_array_append(json_writer *w, rq_buf *to, rq_bytes bytes) {
        rq_err r = rq_buf_append_text(to, "[");
        size_t one = 4 + (w->options.pretty ? 1 + BYTE_LEVEL * INDENT : 0);
        for (size_t i = 0; i < bytes.size && r == RQ_OK; i++) {
                r = rq_buf_reserve(to, one);
                if (r < 0)
                        break;
                if (i > 0)
                        to->data[to->size++] = ',';
                break_line_in(w, to, BYTE_LEVEL);
                uint8_t *end = json_integer_put(to->data + to->size, bytes.data[i]);
                to->size = (size_t) (end - to->data);
        }
        if (bytes.size > 0)
                break_line_in(w, to, CELL_LEVEL);
        return r < 0 ? r : rq_buf_append_text(to, "]");
}

/* Bytes that aren't UTF-8 fit no JSON string, so they are written as an array, or in typed form as a BLOB. An error
 * instead would come too late for RETURNING, whose write is applied. */
static rq_err text_append(json_writer *w, rq_buf *to, rq_bytes text) {
        if (w->options.is_lossy || utf8_valid_prefix(text) == text.size)
                return w->options.typed ? typed_text(to, text) : json_text_append(to, text);
        return w->options.typed ? typed_text_bytes(to, text) : byte_array_append(w, to, text);
}

void json_cell_text(json_writer *w, rq_bytes value) {
        if (w->failed)
                return;
        if (!w->options.typed && w->columns[w->next_cell].kind == JSON_COLUMN_TIME) {
                uint8_t text[JSON_TIME_ROOM + 2];
                uint8_t *end = put_time_cell(text, json_time_put_text(text + 1, value, w->options.is_lossy));
                if (end != NULL) {
                        cell_word(w, (const char *) text, (size_t) (end - text));
                        return;
                }
        }
        rq_buf *to = cell_buffer(w);
        if (to != NULL)
                cell_buffer_end(w, to, text_append(w, to, value));
}

bool json_cell_blob_is_base64(const json_writer *w) {
        return w->options.typed ||
               (!w->failed && w->columns[w->next_cell].kind != JSON_COLUMN_TEXTUAL && !w->options.blob_array);
}

void json_cell_blob(json_writer *w, rq_bytes value) {
        if (w->options.typed) {
                TYPED_CELL(w, typed_blob(to, value));
                return;
        }
        rq_buf *to = cell_buffer(w);
        if (to == NULL)
                return;
        rq_err r;
        if (w->columns[w->next_cell].kind == JSON_COLUMN_TEXTUAL)
                r = text_append(w, to, value);
        else if (w->options.blob_array)
                r = byte_array_append(w, to, value);
        else
                r = json_base64_append(to, value);
        cell_buffer_end(w, to, r);
}

static void rows_close(json_writer *w) {
        rq_assert(w->in_rows);
        w->in_rows = false;
        if (w->options.typed) {
                put(w, "\n],");
        } else if (w->row_count > 0) {
                break_line(w, KEY_LEVEL);
                put(w, "]");
        } else if (w->options.associative) {
                json_result_key(w, "rows");
                put(w, "[]");
        }
}

void json_rows_end(json_writer *w, uint64_t elapsed_ns) {
        rq_assert(w->failed || w->next_cell == w->column_count);
        rows_close(w);
        if (w->options.typed) {
                json_typed_end(w);
                return;
        }
        json_result_time(w, elapsed_ns);
        json_result_end(w);
}

void json_rows_failed(json_writer *w, const char *text) {
        rq_assert(w->in_rows);
        /* The statement may have failed within a row. */
        while (!w->failed && w->next_cell < w->column_count)
                json_cell_null(w);
        rows_close(w);
        if (w->options.typed) {
                json_typed_end_failed(w, text);
                return;
        }
        json_result_error(w, text);
        json_result_end(w);
}
