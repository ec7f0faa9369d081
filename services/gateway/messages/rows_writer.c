#include "messages/rows_writer.h"

#include <math.h>
#include <stdio.h>
#include <stdlib.h>
#include <strings.h>

#include "base/assert.h"
#include "base/csv_number.h"
#include "base/csv_text.h"
#include "core/numeral.h"
#include "size_limit.h"

enum {
        FRAME_BYTES        = 5,
        FAULT_BYTES        = 160,
        SHOWN_BYTES        = 32, /* of a name or a value in it */
        GROUP_DIGITS       = 3, /* between the signs that people put into 1.234.567 */
};

typedef struct column {
        char *name;
        size_t name_size;
        bool is_declared; /* as numeric */
        bool has_text, has_integer, has_long_integer, has_real, has_blob;
        bool has_code; /* NUMERAL_OR_CODE: a number only among fractions */
        bool has_plus, has_minus; /* +4930 may be a phone number, but not among fractions or negative numbers */
        bool has_inexact_integer; /* of JSON: a REAL would be another number */
        char grouped[sizeof "-123.456"]; /* one that may be 123456; empty: none */
        bool has_fraction, has_decimal_comma; /* 1.25, 1,25 */
        load_rows_notation notation;
        bool is_real_by_notation;
        const char *example;
} column;

struct rows_writer {
        uint64_t stored_bytes;
        column *columns;
        uint32_t count, expected; /* the column that is asked for next, most likely */
        bool has_notations;
        rq_bytes declared; /* see rows_writer_declare_numbers() */
        char decimal;
        /* the row being written */
        rq_buf *out;
        size_t begins_at;
        uint32_t at;
        uint64_t line;
        char fault[FAULT_BYTES]; /* why it is a bad row; "": it is none */
        rq_err err;
};

rows_writer *rows_writer_new(void) {
        rows_writer *w = calloc(1, sizeof *w);
        if (w != NULL)
                w->columns = calloc(LOAD_ROWS_COLUMNS_MAX, sizeof *w->columns);
        if (w == NULL || w->columns == NULL)
                return rows_writer_free(w);
        return w;
}

rows_writer *rows_writer_free(rows_writer *w) {
        if (w == NULL)
                return NULL;
        for (uint32_t i = 0; w->columns != NULL && i < w->count; i++)
                free(w->columns[i].name);
        free(w->columns);
        free(w);
        return NULL;
}

static bool has_name(const column *c, rq_bytes name) {
        return c->name_size == name.size && strncasecmp(c->name, (const char *) name.data, name.size) == 0;
}

/* Takes the first entry from a list with commas. */
static rq_bytes take_entry(rq_bytes *list) {
        const uint8_t *comma = memchr(list->data, ',', list->size);
        const rq_bytes entry = rq_bytes_of(list->data, comma != NULL ? (size_t) (comma - list->data) : list->size);
        const size_t taken = entry.size + (comma != NULL);
        *list = rq_bytes_of(list->data + taken, list->size - taken);
        return entry;
}

static bool is_named_by(const rows_writer *w, uint32_t i, rq_bytes entry) {
        char position[16];
        (void) snprintf(position, sizeof position, "@%u", i + 1);
        return has_name(&w->columns[i], entry) || rq_bytes_equal(entry, rq_bytes_text(position));
}

void rows_writer_declare_numbers(rows_writer *w, rq_bytes list, char decimal) {
        rq_assert(w->count == 0);
        w->declared = list;
        w->decimal = decimal;
}

bool rows_writer_is_declared(const rows_writer *w, uint32_t i) { return w->columns[i].is_declared; }

bool rows_writer_lacks_declared(const rows_writer *w, rq_bytes *ret_entry) {
        for (rq_bytes list = w->declared; list.size > 0;) {
                const rq_bytes entry = take_entry(&list);
                uint32_t i = 0;
                while (i < w->count && !is_named_by(w, i, entry))
                        i++;
                if (i == w->count) {
                        *ret_entry = entry;
                        return true;
                }
        }
        return false;
}

uint32_t rows_writer_column(rows_writer *w, rq_bytes name) {
        uint32_t i = w->expected < w->count && has_name(&w->columns[w->expected], name) ? w->expected : 0;
        while (i < w->count && !has_name(&w->columns[i], name))
                i++;
        w->expected = i + 1;
        if (i < w->count)
                return i;
        char *copy = w->count < LOAD_ROWS_COLUMNS_MAX ? malloc(name.size + 1) : NULL;
        if (copy == NULL)
                return UINT32_MAX;
        memcpy(copy, name.data, name.size);
        w->columns[w->count] = (column) { .name = copy, .name_size = name.size };
        for (rq_bytes list = w->declared; list.size > 0;)
                w->columns[w->count].is_declared |= is_named_by(w, w->count, take_entry(&list));
        return w->count++;
}

uint32_t rows_writer_column_count(const rows_writer *w) { return w->count; }

/* --- values ------------------------------------------------------------------------ */

static void put(rows_writer *w, const void *data, size_t size) {
        if (w->err >= 0)
                w->err = rq_buf_append(w->out, data, size);
}

static void put_number(rows_writer *w, uint64_t value, size_t size) {
        uint8_t bytes[8];
        rq_put_u64(bytes, value);
        put(w, bytes, size);
}

static void put_tag(rows_writer *w, load_rows_tag tag) { put_number(w, tag, 1); }

static void put_bytes(rows_writer *w, rq_bytes bytes) {
        put_number(w, bytes.size, 4);
        put(w, bytes.data, bytes.size);
}

static void begin_record(rows_writer *w, rq_buf *out, load_rows_kind kind) {
        w->out = out;
        w->begins_at = out->size;
        w->err = RQ_OK;
        put_number(w, 0, 4);
        put_number(w, kind, 1);
}

static rq_err end_record(rows_writer *w) {
        size_t size = w->out->size - w->begins_at - 4;
        if (w->err >= 0 && size > LOAD_ROWS_RECORD_MAX)
                w->err = RQ_ETOOBIG;
        if (w->err >= 0)
                rq_put_u32(w->out->data + w->begins_at, (uint32_t) size);
        return w->err;
}

void rows_writer_begin(rows_writer *w, rq_buf *out, uint64_t line) {
        w->at = 0;
        w->line = line;
        w->fault[0] = '\0';
        begin_record(w, out, LOAD_ROWS_ROW);
        put_number(w, line, 8);
}

void rows_writer_null(rows_writer *w) {
        w->at++;
        put_tag(w, LOAD_ROWS_NULL);
}

void rows_writer_empty(rows_writer *w, bool has_null) {
        w->at++;
        put_tag(w, has_null ? LOAD_ROWS_NO_TEXT : LOAD_ROWS_EMPTY);
}

/* Whether it is a number with a comma, which is not followed by exactly three digits. */
static bool is_decimal_comma(rq_bytes text) {
        size_t comma = 0;
        for (size_t i = text.size > 0 && text.data[0] == '-'; i < text.size; i++) {
                if (text.data[i] == ',' && comma == 0 && i > 0)
                        comma = i;
                else if ((text.data[i] < '0' || text.data[i] > '9') && (text.data[i] != '.' || comma > 0))
                        return false;
        }
        return comma > 0 && comma + 1 < text.size && text.size - comma - 1 != GROUP_DIGITS;
}

/* 1.200 may be 1200, unless the decimal sign is known. */
static void look_at_decimal(column *c, rq_bytes text, bool is_sign_unknown) {
        const size_t from = text.data[0] == '-' || text.data[0] == '+';
        const size_t point = (size_t) ((const uint8_t *) memchr(text.data, '.', text.size) - text.data);
        const size_t digits = point - from, decimals = text.size - point - 1;
        const bool may_be_group = decimals == GROUP_DIGITS && digits > 0 && digits <= GROUP_DIGITS &&
                                  text.data[from] != '0';
        c->has_fraction |= !may_be_group;
        if (may_be_group && is_sign_unknown && c->grouped[0] == '\0')
                (void) snprintf(c->grouped, sizeof c->grouped, "%.*s", (int) text.size, (const char *) text.data);
        c->has_real = true;
}

static rq_bytes without_spaces(rq_bytes text) {
        while (text.size > 0 && text.data[0] == ' ')
                text = rq_bytes_of(text.data + 1, text.size - 1);
        while (text.size > 0 && text.data[text.size - 1] == ' ')
                text.size--;
        return text;
}

/* Narrows the types that a new column can have. */
static void look_at(column *c, rq_bytes text, bool is_sign_unknown) {
        text = without_spaces(text); /* SQLite skips them */
        c->has_minus |= text.size > 0 && text.data[0] == '-';
        switch (numeral_of(text)) {
        case NUMERAL_INTEGER: c->has_integer = true; break;
        case NUMERAL_LONG_INTEGER: c->has_long_integer = true; break;
        case NUMERAL_DECIMAL: look_at_decimal(c, text, is_sign_unknown); break;
        case NUMERAL_SCIENTIFIC: c->has_real = true; break;
        case NUMERAL_OR_CODE: c->has_code = true; break;
        case NUMERAL_WITH_PLUS: c->has_plus = true; break;
        case NUMERAL_NONE:
                c->has_text = true;
                c->has_decimal_comma = is_decimal_comma(text);
        }
}

/* Also reads +5, 007 and .5, which would be text in any other column. False: it is no number, or would lose digits. */
static bool read_declared(rq_bytes text, char decimal, char ret_number[static CSV_NUMBER_BYTES]) {
        char normal[CSV_NUMBER_BYTES];
        const bool is_negative = text.data[0] == '-';
        size_t at = is_negative || text.data[0] == '+';
        while (at + 1 < text.size && text.data[at] == '0' && text.data[at + 1] >= '0' && text.data[at + 1] <= '9')
                at++;
        if (text.size + 1 >= sizeof normal || at == text.size || text.data[at] == '-' ||
            memchr(text.data, '\0', text.size) != NULL)
                return false;
        (void) snprintf(normal, sizeof normal, "%s%s%.*s", is_negative ? "-" : "",
                        text.data[at] == (uint8_t) decimal ? "0" : "", (int) (text.size - at),
                        (const char *) text.data + at);
        return csv_number_read(rq_bytes_text(normal), decimal, ret_number) &&
               numeral_of(rq_bytes_text(ret_number)) != NUMERAL_NONE;
}

/* How much of a text an error shows, without splitting a character. */
static int shown_size(rq_bytes text) {
        size_t size = text.size < SHOWN_BYTES ? text.size : SHOWN_BYTES;
        while (size > 0 && size < text.size && (text.data[size] & 0xc0) == 0x80)
                size--;
        return (int) size;
}

static void put_declared(rows_writer *w, rq_bytes text) {
        column *c = &w->columns[w->at];
        const rq_bytes value = without_spaces(text);
        char number[CSV_NUMBER_BYTES];
        if (value.size == 0 || csv_text_is_nothing(value)) {
                rows_writer_explicit_null(w);
                return;
        }
        w->at++;
        if (read_declared(value, w->decimal == ',' ? ',' : '.', number)) {
                look_at(c, rq_bytes_text(number), w->decimal == '\0');
                put_tag(w, LOAD_ROWS_NUMBER);
                put_bytes(w, text);
                put_bytes(w, rq_bytes_text(number));
        } else if (w->fault[0] == '\0') {
                (void) snprintf(w->fault, sizeof w->fault, "column %.*s: cannot read '%.*s' as an exact number: %s",
                                shown_size(rq_bytes_of(c->name, c->name_size)), c->name, shown_size(value),
                                (const char *) value.data,
                                w->decimal == '\0' && read_declared(value, ',', number)
                                        ? "pass decimal=comma"
                                        : "correct it, or pass on-error=skip");
        }
}

void rows_writer_text(rows_writer *w, rq_bytes text, bool may_be_number) {
        if (w->columns[w->at].is_declared) {
                put_declared(w, text);
                return;
        }
        column *c = &w->columns[w->at++];
        if (!may_be_number)
                c->has_text = true;
        else if (!c->has_text)
                look_at(c, text, true);
        w->stored_bytes += stored_text_bytes(text);
        put_tag(w, LOAD_ROWS_TEXT);
        put_bytes(w, text);
}

void rows_writer_number(rows_writer *w, rq_bytes text, rq_bytes number) {
        column *c = &w->columns[w->at++];
        if (!c->has_text)
                look_at(c, number, false);
        put_tag(w, LOAD_ROWS_NUMBER);
        put_bytes(w, text);
        put_bytes(w, number);
}

bool rows_writer_has_groups(const rows_writer *w, bool likely, rq_bytes *ret_column, const char **ret_value) {
        const column *found = NULL;
        for (uint32_t i = 0; i < w->count; i++) {
                const column *c = &w->columns[i];
                likely |= c->has_decimal_comma;
                if (found == NULL && c->grouped[0] != '\0' && !c->has_fraction && !c->has_text)
                        found = c;
        }
        if (!likely || found == NULL)
                return false;
        *ret_column = rq_bytes_of(found->name, found->name_size);
        *ret_value = found->grouped;
        return true;
}

void rows_writer_blob(rows_writer *w, rq_bytes bytes) {
        w->columns[w->at++].has_blob = true;
        w->stored_bytes += bytes.size;
        put_tag(w, LOAD_ROWS_BLOB);
        put_bytes(w, bytes);
}

void rows_writer_integer(rows_writer *w, int64_t value) {
        const double real = (double) value;
        column *c = &w->columns[w->at++];
        c->has_integer = true;
        c->has_inexact_integer |= real >= 0x1p63 || (int64_t) real != value;
        put_tag(w, LOAD_ROWS_INTEGER);
        put_number(w, (uint64_t) value, 8);
}

static void put_real(rows_writer *w, double value) {
        uint64_t bits;
        memcpy(&bits, &value, sizeof bits);
        put_tag(w, LOAD_ROWS_REAL);
        put_number(w, bits, 8);
}

void rows_writer_real(rows_writer *w, double value) {
        w->columns[w->at++].has_real = true;
        put_real(w, value);
}

void rows_writer_explicit_null(rows_writer *w) {
        w->at++;
        put_real(w, (double) NAN);
}

rq_err rows_writer_end(rows_writer *w) {
        if (w->fault[0] != '\0' && w->err >= 0) {
                w->out->size = w->begins_at;
                return rows_writer_bad(w, w->out, w->line, w->fault);
        }
        w->stored_bytes += STORED_ROW_BYTES + (uint64_t) w->at * STORED_VALUE_BYTES;
        return end_record(w);
}

uint64_t rows_writer_stored_bytes(const rows_writer *w) { return w->stored_bytes; }

rq_err rows_writer_bad(rows_writer *w, rq_buf *out, uint64_t line, const char *why) {
        begin_record(w, out, LOAD_ROWS_BAD);
        put_number(w, line, 8);
        put(w, why, strlen(why));
        return end_record(w);
}

/* --- the table --------------------------------------------------------------------- */

static load_rows_type type_of(const column *c) {
        bool has_number = c->has_integer || c->has_long_integer || c->has_real;
        if (c->has_blob || (c->has_inexact_integer && c->has_real && !c->has_text))
                return LOAD_ROWS_OF_ANY;
        if (c->is_declared && !c->has_text && !(c->has_long_integer && c->has_real))
                return c->has_real || c->has_code ? LOAD_ROWS_OF_REAL : LOAD_ROWS_OF_INTEGER;
        if (c->has_text || !has_number || (c->has_long_integer && c->has_real) || (c->has_code && !c->has_real) ||
            (c->has_plus && !c->has_real && !c->has_minus))
                return LOAD_ROWS_OF_TEXT;
        return c->has_real ? LOAD_ROWS_OF_REAL : LOAD_ROWS_OF_INTEGER;
}

void rows_writer_set_notation(rows_writer *w, uint32_t i, load_rows_notation notation, bool is_real,
                              const char *example) {
        column *c = &w->columns[i];
        c->notation = notation;
        c->is_real_by_notation = is_real && !c->has_blob;
        c->example = example;
        w->has_notations = true;
}

rq_err rows_writer_finish(rows_writer *w, rq_buf *out, uint64_t at, rq_bytes table, unsigned flags) {
        begin_record(w, out, LOAD_ROWS_TABLE);
        put_number(w, flags, 1);
        put_number(w, w->count, 2);
        put_bytes(w, table);
        for (uint32_t i = 0; i < w->count; i++) {
                put_number(w, type_of(&w->columns[i]), 1);
                put_bytes(w, rq_bytes_of(w->columns[i].name, w->columns[i].name_size));
        }
        for (uint32_t i = 0; w->has_notations && i < w->count; i++) {
                const column *c = &w->columns[i];
                put_number(w, c->notation, 1);
                put_number(w, c->is_real_by_notation ? LOAD_ROWS_OF_REAL : type_of(c), 1);
                put_bytes(w, rq_bytes_text(c->example != NULL ? c->example : ""));
        }
        rq_err r = end_record(w);
        put_number(w, at, 8);
        return r < 0 ? r : w->err;
}
