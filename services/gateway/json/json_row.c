#include "json/json_row.h"

#include <stdarg.h>
#include <stdio.h>
#include <stdlib.h>
#include <string.h>

#include "base/cleanup.h"
#include "base/hex.h"
#include "load_rows.h"

enum {
        FLAGS = JSON_REJECT_DUPLICATES | JSON_ALLOW_NUL,
        ESCAPE_BYTES = 6, /* \u0041 */
};

/* 1e999 is what rqsql and others write for infinity. The parser's library takes no number that is too large for a
 * double, so an object with this key stands for it, and for a BLOB. */
static const char special[] = "1e999";

/* The object is written anew, with what the library takes. */
typedef struct rewriter {
        rq_bytes text;
        rq_buf copy;
        size_t done;      /* so much of the text is in the copy, or replaced */
        json_t *names;    /* of the columns so far, as JSON has them; each with the last number that it was given */
        rq_err err;
} rewriter;

/* Puts what was printed in the place of text[from..to). */
__attribute__((format(printf, 4, 5)))
static void replace(rewriter *w, size_t from, size_t to, const char *format, ...) {
        char *with = NULL;
        va_list args;
        va_start(args, format);
        if (vasprintf(&with, format, args) < 0)
                with = NULL;
        va_end(args);
        if (w->err >= 0)
                w->err = with != NULL ? rq_buf_append(&w->copy, w->text.data + w->done, from - w->done) : RQ_ENOMEM;
        if (w->err >= 0)
                w->err = rq_buf_append_text(&w->copy, with);
        free(with);
        w->done = to;
}

/* The second column with the name id becomes id_2, as in CSV. */
static void take_name(rewriter *w, size_t from, size_t to) {
        RQ_CLEANUP(rq_freep) char *name = NULL;
        const int size = (int) (to - from);
        const char *text = (const char *) w->text.data + from;
        if (json_object_size(w->names) == LOAD_ROWS_COLUMNS_MAX) /* who counts the columns refuses them */
                return;
        name = strndup(text, (size_t) size);
        json_t *last = json_object_get(w->names, name);
        unsigned number = last != NULL ? (unsigned) json_integer_value(last) : 1;
        while (json_object_get(w->names, name) != NULL) {
                free(name);
                if (asprintf(&name, "%.*s_%u", size, text, ++number) < 0)
                        name = NULL;
        }
        (void) json_integer_set(last, number);
        if (json_object_set_new_nocheck(w->names, name, json_integer(1)) != 0)
                w->err = RQ_ENOMEM;
        else if (number > 1)
                replace(w, to, to, "_%u", number);
}

static bool is_base64(uint8_t c) {
        return (c >= '0' && c <= '9') || ((c | 0x20) >= 'a' && (c | 0x20) <= 'z') || c == '+' || c == '/';
}

/* Our own NDJSON writes the first character of a BLOB's base64 as \u0041: everybody reads the same text, and a load
 * knows it from one. No program escapes letters, digits or a slash so; .NET writes + as \u002B, in capitals. */
static bool is_marked_blob(rq_bytes text, uint8_t *ret_first) {
        if (text.size < ESCAPE_BYTES + 3 || memcmp(text.data, "\\u00", 4) != 0 ||
            (text.size - ESCAPE_BYTES) % 4 != 3 || (text.data[5] >= 'A' && text.data[5] <= 'F'))
                return false;
        const int high = rq_hex_digit(text.data[4]), low = rq_hex_digit(text.data[5]);
        if (high < 0 || low < 0)
                return false;
        *ret_first = (uint8_t) (high << 4 | low);
        size_t end = text.size;
        while (end > text.size - 2 && text.data[end - 1] == '=')
                end--;
        for (size_t i = ESCAPE_BYTES; i < end; i++)
                if (!is_base64(text.data[i]))
                        return false;
        return is_base64(*ret_first);
}

static void take_text(rewriter *w, size_t from, size_t to) {
        const rq_bytes text = rq_bytes_of(w->text.data + from, to - from);
        uint8_t first;
        if (text.size == 0 && to + 1 < w->text.size && w->text.data[to + 1] == '\t') /* an empty one has a tab behind */
                replace(w, from - 1, to + 1, "{\"%s\":\"\"}", special);
        else if (is_marked_blob(text, &first))
                replace(w, from - 1, to + 1, "{\"%s\":\"%c%.*s\"}", special, first, (int) (text.size - ESCAPE_BYTES),
                        (const char *) text.data + ESCAPE_BYTES);
}

/* Returns the size of what was replaced, or 0. */
static size_t take_infinity(rewriter *w, size_t from) {
        const bool is_negative = w->text.data[from] == '-';
        const size_t at = from + is_negative, end = at + sizeof special - 1;
        if (memchr(": \t\r\n", w->text.data[from - 1], 5) == NULL || end >= w->text.size ||
            memcmp(w->text.data + at, special, sizeof special - 1) != 0 ||
            memchr(",} \t\r\n", w->text.data[end], 6) == NULL)
                return 0;
        replace(w, from, end, "{\"%s\":%s}", special, is_negative ? "-1" : "1");
        return end - from;
}

static void rewrite(rewriter *w) {
        size_t depth = 0;
        bool is_name = false; /* what comes next, if it is a string */
        for (size_t i = 0; i < w->text.size && w->err >= 0; i++) {
                const uint8_t c = w->text.data[i];
                if (c == '"') {
                        const size_t from = i + 1;
                        for (i = from; i < w->text.size && w->text.data[i] != '"'; i++)
                                i += w->text.data[i] == '\\';
                        if (depth == 1 && i < w->text.size)
                                (is_name ? take_name : take_text)(w, from, i);
                        continue;
                }
                depth += (c == '{' || c == '[') - (size_t) (c == '}' || c == ']');
                is_name = c == '{' || c == ',' || (is_name && c != ':');
                const size_t size = depth == 1 && !is_name && (c == '-' || c == '1') ? take_infinity(w, i) : 0;
                i += size > 0 ? size - 1 : 0;
        }
        if (w->err >= 0)
                w->err = rq_buf_append(&w->copy, w->text.data + w->done, w->text.size - w->done);
}

json_t *json_row_read(rq_bytes text, json_error_t *error) {
        const bool may_have_blobs = memmem(text.data, text.size, "\"\\u00", 5) != NULL ||
                                    memmem(text.data, text.size, "\"\"\t", 3) != NULL;
        json_t *object = may_have_blobs ? NULL : json_loadb((const char *) text.data, text.size, FLAGS, error);
        if (object != NULL || (!may_have_blobs && json_error_code(error) != json_error_numeric_overflow &&
                               json_error_code(error) != json_error_duplicate_key))
                return object;
        rewriter w = { .text = text, .names = json_object() };
        if (w.names != NULL)
                rewrite(&w);
        if (w.names != NULL && w.err >= 0)
                object = json_loadb((const char *) w.copy.data, w.copy.size, FLAGS, error);
        else
                *error = (json_error_t) { .text = "out of memory" };
        json_decref(w.names);
        rq_buf_done(&w.copy);
        return object;
}

static json_t *special_of(const json_t *value) {
        return json_is_object(value) && json_object_size(value) == 1 ? json_object_get(value, special) : NULL;
}

int json_row_infinity(const json_t *value) {
        const json_t *sign = special_of(value);
        return json_is_integer(sign) ? (json_integer_value(sign) > 0) - (json_integer_value(sign) < 0) : 0;
}

bool json_row_is_blob(const json_t *value, rq_bytes *ret_base64) {
        const json_t *text = special_of(value);
        if (!json_is_string(text))
                return false;
        *ret_base64 = rq_bytes_of(json_string_value(text), json_string_length(text));
        return true;
}
