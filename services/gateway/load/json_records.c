#include "load/json_records.h"

#include <jansson.h>
#include <math.h>
#include <stdio.h>
#include <stdlib.h>
#include <string.h>

#include "base/base64.h"
#include "load/json_around.h"
#include "json/json_row.h"
#include "load_rows.h"

struct json_records {
        rows_writer *rows;
        json_t **values; /* of the object at hand, by column; borrowed from it */
        uint64_t line;
        size_t wanted;   /* a long object isn't looked at again before so many bytes of it are there */
        bool in_array, is_over, has_row;
        bool is_inside;  /* the array is part of an object: what follows it is no row */
        rq_buf blob;     /* of the value at hand */
};

json_records *json_records_new(rows_writer *rows) {
        json_records *r = calloc(1, sizeof *r);
        if (r == NULL)
                return NULL;
        *r = (json_records) { .rows = rows, .line = 1, .values = calloc(LOAD_ROWS_COLUMNS_MAX, sizeof(json_t *)) };
        return r->values != NULL ? r : json_records_free(r);
}

json_records *json_records_free(json_records *r) {
        if (r == NULL)
                return NULL;
        free(r->values);
        rq_buf_done(&r->blob);
        free(r);
        return NULL;
}

/* Skips what stands between objects. False: something stands there that may not. */
static bool skip_between(json_records *r, rq_bytes *in) {
        while (in->size > 0 && in->data[0] != '{') {
                uint8_t c = in->data[0];
                bool opens = c == '[' && !r->in_array && !r->is_over, closes = c == ']' && r->in_array;
                r->line += c == '\n';
                r->in_array = (r->in_array || opens) && !closes;
                r->is_over |= closes;
                if (!opens && !closes && c != ',' && c != ' ' && c != '\n' && c != '\r' && c != '\t')
                        return false;
                *in = rq_bytes_of(in->data + 1, in->size - 1);
                if (r->is_over && r->is_inside)
                        *in = rq_bytes_of(in->data + in->size, 0);
        }
        return in->size == 0 || !r->is_over;
}

/* Size of the object at the beginning of text; 0: its end isn't there. */
static size_t object_size(rq_bytes text) {
        size_t depth = 0;
        bool in_string = false;
        for (size_t i = 0; i < text.size; i++) {
                uint8_t c = text.data[i];
                if (in_string) {
                        i += c == '\\';
                        in_string = c != '"';
                } else if (c == '"') {
                        in_string = true;
                } else if (c == '{' || c == '[') {
                        depth++;
                } else if ((c == '}' || c == ']') && --depth == 0) {
                        return i + 1;
                }
        }
        return 0;
}

/* Writes the number at text in the fewest digits that read back as the same: the parser's library writes 0.1 as
 * 0.10000000000000001. Returns its size, which is never larger than before. */
static size_t shorten_number(char *text, size_t size) {
        char digits[32];
        const double value = strtod(text, NULL);
        int n = 0;
        for (int precision = 15; precision <= 17; precision++) {
                n = snprintf(digits, sizeof digits, "%.*g", precision, value);
                if (strtod(digits, NULL) == value)
                        break;
        }
        if (memchr(text, '.', size) == NULL || strcspn(digits, ".e") == (size_t) n || (size_t) n >= size)
                return size; /* an integer, or as short as can be */
        memcpy(text, digits, (size_t) n);
        return (size_t) n;
}

/* The same for all numbers in a document, which is compact. */
static size_t shorten_numbers(char *text) {
        size_t from = 0, to = 0;
        bool in_string = false;
        while (text[from] != '\0') {
                const size_t size = in_string ? 0 : strspn(text + from, "+-.0123456789eE");
                if (size > 0 && text[from] != 'e') { /* else of true or false */
                        const size_t left = shorten_number(text + from, size);
                        memmove(text + to, text + from, left);
                        from += size;
                        to += left;
                        continue;
                }
                if (in_string && text[from] == '\\')
                        text[to++] = text[from++];
                else if (text[from] == '"')
                        in_string = !in_string;
                text[to++] = text[from++];
        }
        return to;
}

static rq_err put_blob(json_records *r, rq_bytes base64) {
        r->blob.size = 0;
        if (rq_buf_reserve(&r->blob, base64.size) < 0)
                return RQ_ENOMEM;
        (void) base64_decode(base64, r->blob.data, base64.size, &r->blob.size); /* json_row has checked it */
        rows_writer_blob(r->rows, rq_buf_bytes(&r->blob));
        return RQ_OK;
}

static rq_err put_value(json_records *r, const json_t *value) {
        const int sign = json_row_infinity(value);
        rq_bytes base64;
        if (sign != 0) {
                rows_writer_real(r->rows, sign > 0 ? (double) INFINITY : -(double) INFINITY);
                return RQ_OK;
        }
        if (json_row_is_blob(value, &base64))
                return put_blob(r, base64);
        switch (json_typeof(value)) {
        case JSON_STRING:
                rows_writer_text(r->rows, rq_bytes_of(json_string_value(value), json_string_length(value)), false);
                return RQ_OK;
        case JSON_INTEGER:
                rows_writer_integer(r->rows, json_integer_value(value));
                return RQ_OK;
        case JSON_REAL:
                rows_writer_real(r->rows, json_real_value(value));
                return RQ_OK;
        case JSON_TRUE:
        case JSON_FALSE:
                rows_writer_integer(r->rows, json_is_true(value));
                return RQ_OK;
        case JSON_NULL:
                rows_writer_explicit_null(r->rows);
                return RQ_OK;
        default: {
                char *text = json_dumps(value, JSON_COMPACT);
                if (text == NULL)
                        return RQ_ENOMEM;
                rows_writer_text(r->rows, rq_bytes_of(text, shorten_numbers(text)), false);
                free(text);
                return RQ_OK;
        }
        }
}

static rq_err put_bad(json_records *r, uint32_t count, rq_buf *out, const char *why) {
        memset(r->values, 0, count * sizeof *r->values);
        return rows_writer_bad(r->rows, out, r->line, why);
}

static rq_err put_object(json_records *r, json_t *object, rq_buf *out) {
        const char *key;
        json_t *value;
        uint32_t count = 0;
        rq_err e = RQ_OK;
        json_object_foreach(object, key, value) {
                uint32_t i = rows_writer_column(r->rows, rq_bytes_text(key));
                if (i == UINT32_MAX)
                        return put_bad(r, count, out, "more than 2000 columns");
                if (r->values[i] != NULL) /* "id" and "ID" */
                        return put_bad(r, count, out,
                                       "two values for the same column, whose names differ in case only");
                r->values[i] = value;
                count = i >= count ? i + 1 : count;
        }
        rows_writer_begin(r->rows, out, r->line);
        for (uint32_t i = 0; i < count; i++) {
                if (r->values[i] == NULL)
                        rows_writer_null(r->rows);
                else if (e >= 0)
                        e = put_value(r, r->values[i]);
                r->values[i] = NULL;
        }
        rq_err end = rows_writer_end(r->rows);
        return e < 0 ? e : end;
}

__attribute__((format(printf, 3, 4)))
static rq_err refuse(const json_records *r, char problem[static JSON_RECORDS_PROBLEM_BYTES], const char *format, ...) {
        va_list args;
        int used = snprintf(problem, JSON_RECORDS_PROBLEM_BYTES, "line %llu: ", (unsigned long long) r->line);
        va_start(args, format);
        (void) vsnprintf(problem + used, JSON_RECORDS_PROBLEM_BYTES - (size_t) used, format, args);
        va_end(args);
        return RQ_EINVAL;
}

/* Looks at the first object, at the beginning of *in, which may stand around the rows. Then *in goes on with their
 * array. *ret_waits: only what follows tells. */
static rq_err look_around(json_records *r, json_t *object, size_t size, rq_bytes *in, bool last, bool *ret_waits,
                          char problem[static JSON_RECORDS_PROBLEM_BYTES]) {
        const char *first = NULL, *second = NULL;
        const json_around around = json_around_find(object, &first, &second);
        size_t behind = size;
        while (behind < in->size && in->data[behind] <= ' ')
                behind++;
        *ret_waits = around == JSON_AROUND_ROWS && behind == in->size && !last;
        if (around == JSON_AROUND_COLUMNS)
                return refuse(r, problem,
                              "the JSON is organized by column: export rows instead (pandas: "
                              "to_json(orient=\"records\"))");
        if (around == JSON_AROUND_ANSWER)
                return refuse(r, problem, "this is a response of /db/query: request the rows with fmt=ndjson");
        if (around == JSON_AROUND_TWO)
                return refuse(r, problem,
                              "the rows may be in \"%.40s\" or in \"%.40s\": extract them (jq '.[\"%.40s\"]')", first,
                              second, first);
        if (around == JSON_AROUND_NOTHING || *ret_waits)
                return RQ_OK;
        const size_t at = around == JSON_AROUND_ROWS && behind == in->size
                                  ? json_around_place(rq_bytes_of(in->data, size), first)
                                  : 0;
        if (at == 0)
                return refuse(r, problem,
                              "the rows are in \"%.40s\": extract them (jq '.[\"%.40s\"]'). If the whole object is a "
                              "row, put [ ] around it", first, first);
        for (size_t i = 0; i < at; i++)
                r->line += in->data[i] == '\n';
        *in = rq_bytes_of(in->data + at, in->size - at);
        r->is_inside = true;
        return RQ_OK;
}

rq_err json_records_read(json_records *r, rq_bytes *in, bool last, rq_buf *out, size_t out_max,
                         char ret_problem[static JSON_RECORDS_PROBLEM_BYTES]) {
        json_error_t error;
        rq_err e;
        while (out->size < out_max) {
                if (!skip_between(r, in))
                        return refuse(r, ret_problem, "expected an object, {\"column\": value, ...}");
                if (in->size == 0 || (in->size < r->wanted && !last))
                        break;
                size_t size = object_size(*in);
                if (size == 0 && !last && in->size <= LOAD_ROWS_RECORD_MAX) {
                        r->wanted = in->size + in->size / 2;
                        return RQ_OK;
                }
                r->wanted = 0;
                if (size == 0)
                        return refuse(r, ret_problem, "the file is cut off, or an object is larger than 64 MiB");
                json_t *object = json_row_read(rq_bytes_of(in->data, size), &error);
                if (object == NULL) {
                        r->line += (uint64_t) (error.line > 1 ? error.line - 1 : 0);
                        const char *remedy = json_error_code(&error) == json_error_numeric_overflow
                                                     ? ": write it as a string"
                                             : strstr(error.text, "'NaN'") != NULL ||
                                                             strstr(error.text, "'Infinity'") != NULL ||
                                                             strstr(error.text, "'-Infinity'") != NULL
                                                     ? ", which JSON doesn't have: write null"
                                                     : "";
                        return refuse(r, ret_problem, "%s%s", error.text, remedy);
                }
                if (!r->in_array && !r->has_row) {
                        bool waits;
                        e = look_around(r, object, size, in, last, &waits, ret_problem);
                        if (e < 0 || waits || r->is_inside)
                                json_decref(object);
                        if (e < 0 || waits) {
                                r->wanted = in->size + in->size / 2;
                                return e;
                        }
                        if (r->is_inside)
                                continue;
                }
                r->has_row = true;
                e = put_object(r, object, out);
                json_decref(object);
                if (e < 0)
                        return e == RQ_ETOOBIG ? refuse(r, ret_problem, "a row of more than 64 MiB") : e;
                for (size_t i = 0; i < size; i++)
                        r->line += in->data[i] == '\n';
                *in = rq_bytes_of(in->data + size, in->size - size);
        }
        if (last && in->size == 0 && r->in_array)
                return refuse(r, ret_problem, "the file is cut off: the array has no end");
        return RQ_OK;
}
