#include "json/json_body.h"

#include <math.h>
#include <stdio.h>
#include <stdlib.h>

#include "base/hex.h"
#include "base/integer_text.h"
#include "base/sql_scan.h"
#include "base/utf8.h"
#include "core/short_real.h"
#include "core/sql_hint.h"
#include "json/json_reader.h"
#include "messages/statement.h"

enum {
        NUMBER_BYTES       = 64,        /* longer literals take the slow way */
        IDLE_BYTES_MAX     = 64 * 1024, /* of scratch kept between bodies */
        FEW_KEYS           = 8,
        HEAVY_BYTES        = 1024 * 1024,
        HEAVY_KEYS         = 16 * 1024,
        MARK_BYTES         = 3,         /* of a byte order mark */
};

#define INVALID_JSON    "invalid JSON body"
#define INVALID_REQUEST "invalid request"
#define LIST_TYPE       "[]interface {}"
#define OBJECT_TYPE     "map[string]interface {}"

/* Where the value that comes next stands. A deeper level exists only inside
 * something that is wrong already. */
typedef enum place {
        AT_TOP,        /* before the one array */
        IN_LIST,       /* of statements */
        IN_STATEMENT,  /* ["sql", param...] */
        IN_OBJECT,     /* named parameters */
        IN_BYTES,      /* an array of bytes, positional or named */
} place;

/* A named parameter of the object being read. */
typedef struct named { uint64_t hash; size_t at, name_size; } named;

struct json_body {
        json_reader reader;
        size_t mark_bytes;             /* of a byte order mark that were read; MARK_BYTES: the body has begun */
        rq_buf *out;

        place place, before_bytes;
        size_t statement_start;
        uint32_t elements;             /* of the statement, so far */
        uint32_t values;               /* statements and parameters, of the body */
        bool complete;                 /* the array is closed: only blanks may follow */
        rq_err err;

        json_body_result result;
        /* First thing wrong in the statement being read. Told only when the
         * statement is complete: if it is no JSON, that is what is told. */
        char pending[JSON_BODY_PROBLEM_BYTES];

        rq_buf name, bytes, scratch;
        named *named;
        size_t named_count, named_capacity;
};

/* --- saying what is wrong --------------------------------------------------- */

static int stop(json_body *b, const char *problem) {
        if (b->result.problem[0] == '\0')
                (void) snprintf(b->result.problem, sizeof b->result.problem, "%s", problem);
        return 0;
}

static int fail(json_body *b, rq_err err) {
        b->err = err;
        return 0;
}

/* Notes a wrong value. In the list itself it is told at once, in a statement at the statement's
 * end. */
static int wrong(json_body *b, const char *problem) {
        if (b->place == AT_TOP || b->place == IN_LIST)
                return stop(b, problem);
        if (b->pending[0] == '\0')
                (void) snprintf(b->pending, sizeof b->pending, "%s", problem);
        return 1;
}

/* The message is rqlite's, and clients compare it. So the explanation is separate. */
static void explain_type(json_body *b, rq_bytes type) {
        const bool is_named = b->place == IN_OBJECT || b->before_bytes == IN_OBJECT,
                   is_row = rq_bytes_equal(type, rq_bytes_text(LIST_TYPE)) ||
                            rq_bytes_equal(type, rq_bytes_text(OBJECT_TYPE));
        const char *why =
                is_named ? "a named value is no object or list, except a BLOB's bytes. Send JSON as a string, and "
                           "give each value of an IN list its own name"
                : is_row ? "a statement takes the values of one row. Repeat it for each row: "
                           "[[\"SQL\", 1, \"a\"], [\"SQL\", 2, \"b\"]]"
                         : "a list among the parameters is one BLOB, of bytes from 0 to 255. Put the values directly "
                           "after the SQL, one for each ?: [[\"SQL\", 7, \"tea\"]]";
        (void) snprintf(b->result.reason, sizeof b->result.reason, "line %llu, column %llu: %s",
                        (unsigned long long) b->reader.line,
                        (unsigned long long) (b->reader.token_at - b->reader.line_at + 1), why);
}

static int wrong_type(json_body *b, const char *type, size_t size) {
        char text[JSON_BODY_PROBLEM_BYTES];
        (void) snprintf(text, sizeof text, "unsupported type %.*s", (int) (size > 100 ? 100 : size), type);
        explain_type(b, rq_bytes_of(type, size));
        return wrong(b, text);
}

/* It is JSON, but no list of statements. */
static int wrong_place(json_body *b) {
        char text[JSON_BODY_PROBLEM_BYTES];
        const char *wanted = b->place == AT_TOP    ? "a list of statements is expected here, such as [\"SELECT 1\"]"
                             : b->place == IN_LIST ? "a statement is a string, or a list of its SQL and its parameters"
                                                   : "a statement's list begins with its SQL, a string";
        (void) snprintf(text, sizeof text, INVALID_REQUEST ": line %llu, column %llu: %s",
                        (unsigned long long) b->reader.line,
                        (unsigned long long) (b->reader.token_at - b->reader.line_at + 1), wanted);
        return wrong(b, text);
}

/* Whether this value is not looked at, or is the first of a statement, which must be its SQL. True:
 * *ret is what the callback returns. */
static bool is_misplaced(json_body *b, const char *type, int *ret) {
        if (b->pending[0] != '\0')
                *ret = 1;
        else if (b->place == AT_TOP || b->place == IN_LIST || (b->place == IN_STATEMENT && b->elements == 0))
                *ret = wrong_place(b);
        else if (b->place == IN_BYTES)
                *ret = wrong_type(b, type, strlen(type));
        else
                return false;
        b->elements++;
        return true;
}

/* --- statements ------------------------------------------------------------- */

/* False: problem is the text of a 400. */
static bool is_utf8(rq_bytes text, char problem[static JSON_BODY_PROBLEM_BYTES]) {
        char shown[UTF8_SHOWN_BYTES];
        size_t valid = utf8_valid_prefix(text);
        if (valid == text.size)
                return true;
        utf8_show(rq_bytes_of(text.data + valid, text.size - valid), shown);
        (void) snprintf(problem, JSON_BODY_PROBLEM_BYTES, "the text of the request isn't UTF-8: it has the bytes%s; "
                                                          "send text as UTF-8, other bytes as x'HEX'", shown);
        return false;
}

/* Whether the string that was just read can be stored as it was meant. False: that has been said,
 * and *ret is what the callback returns. */
static bool is_text(json_body *b, rq_bytes text, int *ret) {
        char problem[JSON_BODY_PROBLEM_BYTES], placed[JSON_BODY_PROBLEM_BYTES];
        if (!b->reader.string.is_broken && is_utf8(text, problem))
                return true;
        (void) snprintf(placed, sizeof placed, "%.150s (string at line %llu, column %llu)",
                        b->reader.string.is_broken ? "a string has half a character: an escape \\ud800 to \\udfff "
                                                     "without the other one of its pair"
                                                   : problem,
                        (unsigned long long) b->reader.line,
                        (unsigned long long) (b->reader.token_at - b->reader.line_at + 1));
        *ret = wrong(b, placed);
        return false;
}

/* Checks the limit before anything that would exceed it is copied. */
static rq_err check_room(const json_body *b, size_t more) {
        return more > STATEMENTS_BYTES_MAX || b->out->size > STATEMENTS_BYTES_MAX - more ? RQ_ETOOBIG : RQ_OK;
}

/* Counts a statement or parameter. Each costs the store far more memory than its bytes. */
static rq_err count_element(json_body *b) { return ++b->values > ELEMENTS_MAX ? RQ_ETOOBIG : RQ_OK; }

static int put_sql(json_body *b, rq_bytes sql) {
        int stopped;
        if (!is_text(b, sql, &stopped))
                return stopped;
        const char *hidden = sql_scan_find_hidden(sql);
        if (hidden != NULL) {
                char problem[JSON_BODY_PROBLEM_BYTES];
                (void) snprintf(problem, sizeof problem, "statement %llu: %s",
                                (unsigned long long) b->result.statement_count + 1, hidden);
                return wrong(b, problem);
        }
        rq_err r = count_element(b);
        if (r >= 0)
                r = check_room(b, sql.size);
        if (r >= 0)
                r = statement_put_sql(b->out, sql);
        if (r < 0)
                return fail(b, r);
        b->result.all_may_be_read &= sql_may_be_read(sql);
        b->result.refused_pragma |= sql_is_refused_pragma(sql);
        b->result.statement_count++;
        return 1;
}

static int begin_statement(json_body *b) {
        rq_err r = statement_begin(b->out, &b->statement_start);
        return r < 0 ? fail(b, r) : 1;
}

static int end_statement(json_body *b) {
        rq_err r = statement_finish(b->out, b->statement_start);
        return r < 0 ? fail(b, r) : 1;
}

static uint64_t hash_name(rq_bytes name) {
        uint64_t hash = UINT64_C(14695981039346656037); /* FNV-1a */
        for (size_t i = 0; i < name.size; i++)
                hash = (hash ^ name.data[i]) * UINT64_C(1099511628211);
        return hash;
}

static rq_err remember_named(json_body *b, size_t at) {
        if (b->named_count == b->named_capacity) {
                size_t capacity = b->named_capacity == 0 ? FEW_KEYS : b->named_capacity * 2;
                named *grown = reallocarray(b->named, capacity, sizeof *grown);
                if (grown == NULL)
                        return RQ_ENOMEM;
                b->named = grown;
                b->named_capacity = capacity;
        }
        b->named[b->named_count++] = (named) {
                .hash = hash_name(rq_buf_bytes(&b->name)),
                .at = at,
                .name_size = b->name.size,
        };
        return RQ_OK;
}

static int put_value(json_body *b, const value *v) {
        bool has_name = b->place == IN_OBJECT;
        size_t at = b->out->size;
        rq_err r = count_element(b);
        if (r >= 0)
                r = check_room(b, v->bytes.size);
        if (r >= 0)
                r = statement_put_parameter(b->out, has_name ? rq_buf_bytes(&b->name) : (rq_bytes) {0}, v);
        if (r >= 0 && has_name)
                r = remember_named(b, at);
        if (r < 0)
                return fail(b, r);
        b->elements++;
        return 1;
}

/* --- the same key twice in an object ---------------------------------------- */

static int by_hash_and_place(const void *a, const void *b) {
        const named *x = a, *y = b;
        if (x->hash != y->hash)
                return x->hash < y->hash ? -1 : 1;
        return x->at < y->at ? -1 : x->at > y->at;
}

/* Whether two parameters have the same name. Both names stand in what was written: behind tag and
 * length of the parameter, then tag and length of the name. */
static bool same_name(const json_body *b, const named *x, const named *y) {
        if (x->hash != y->hash || x->name_size != y->name_size)
                return false;
        rq_bytes run = rq_buf_bytes(b->out);
        const named *pair[2] = { x, y };
        const uint8_t *names[2];
        for (int i = 0; i < 2; i++) {
                const uint8_t *p = run.data + pair[i]->at + 1;
                for (int varint = 0; varint < 2; varint++) {
                        while (*p++ >= 0x80)
                                ;
                        p += varint == 0; /* tag of the name */
                }
                names[i] = p;
        }
        return x->name_size == 0 || memcmp(names[0], names[1], x->name_size) == 0;
}

static bool repeats_a_name(json_body *b) {
        if (b->named_count > FEW_KEYS)
                qsort(b->named, b->named_count, sizeof *b->named, by_hash_and_place);
        for (size_t i = 0; i < b->named_count; i++) {
                const size_t end = b->named_count > FEW_KEYS && i + 2 < b->named_count ? i + 2 : b->named_count;
                for (size_t j = i + 1; j < end; j++)
                        if (same_name(b, &b->named[i], &b->named[j]))
                                return true;
        }
        return false;
}

static int wrong_repetition(json_body *b) {
        char text[JSON_BODY_PROBLEM_BYTES];
        (void) snprintf(text, sizeof text, INVALID_REQUEST ": line %llu, column %llu: the object that ends here has "
                                           "two values with the same name",
                        (unsigned long long) b->reader.line,
                        (unsigned long long) (b->reader.token_at - b->reader.line_at + 1));
        return wrong(b, text);
}

/* --- callbacks of the parser: 0 stops it ------------------------------------ */

static int on_null(void *arg) {
        json_body *b = arg;
        int r;
        return is_misplaced(b, "<nil>", &r) ? r : put_value(b, &(value) { .kind = VALUE_NULL });
}

static int on_boolean(void *arg, bool set) {
        json_body *b = arg;
        int r;
        return is_misplaced(b, "bool", &r) ? r : put_value(b, &(value) { .kind = VALUE_INTEGER, .integer = set });
}

/* Reads an integer literal. False: it doesn't fit int64. */
static bool read_integer(const char *text, size_t size, int64_t *ret_value) {
        bool negative = text[0] == '-';
        int64_t v = 0;
        for (size_t i = negative; i < size; i++) {
                int digit = text[i] - '0';
                if (digit < 0 || digit > 9 || __builtin_mul_overflow(v, 10, &v) ||
                    (negative ? __builtin_sub_overflow(v, digit, &v) : __builtin_add_overflow(v, digit, &v)))
                        return false;
        }
        *ret_value = v;
        return true;
}

static rq_err read_real(json_body *b, const char *text, size_t size, double *ret_value) {
        char small[NUMBER_BYTES], *copy = small;
        if (short_real_read(text, size, ret_value))
                return RQ_OK;
        if (size >= sizeof small) {
                b->scratch.size = 0;
                rq_err r = rq_buf_reserve(&b->scratch, size + 1);
                if (r < 0)
                        return r;
                copy = (char *) b->scratch.data;
        }
        memcpy(copy, text, size);
        copy[size] = '\0';
        *ret_value = strtod(copy, NULL);
        return RQ_OK;
}

static int put_byte(json_body *b, const char *text, size_t size) {
        int64_t v;
        if (!read_integer(text, size, &v) || v < 0 || v > 255)
                return wrong_type(b, text, size);
        uint8_t byte = (uint8_t) v;
        rq_err r = rq_buf_append(&b->bytes, &byte, 1);
        return r < 0 ? fail(b, r) : 1;
}

static int on_number(void *arg, const char *text, size_t size) {
        json_body *b = arg;
        value v = { .kind = VALUE_INTEGER };
        int stopped;
        if (b->place == IN_BYTES && b->pending[0] == '\0')
                return put_byte(b, text, size);
        if (is_misplaced(b, "", &stopped))
                return stopped;
        if (read_integer(text, size, &v.integer))
                return put_value(b, &v);

        v.kind = VALUE_REAL;
        rq_err r = read_real(b, text, size, &v.real);
        if (r < 0)
                return fail(b, r);
        if (isinf(v.real)) {
                char problem[JSON_BODY_PROBLEM_BYTES];
                (void) snprintf(problem, sizeof problem, "invalid number %.*s", (int) (size > 100 ? 100 : size), text);
                (void) snprintf(b->result.reason, sizeof b->result.reason,
                                "it is too large for a REAL. For infinity, write 9e999 in the SQL");
                return wrong(b, problem);
        }
        if (fabs(v.real) >= 0x1p63 && integer_text_is_rounded(rq_bytes_of(text, size), false)) {
                char problem[JSON_BODY_PROBLEM_BYTES];
                (void) snprintf(problem, sizeof problem, "the integer %.*s has more than 64 bits: send it as a string "
                                "into a TEXT column, or add .0 to round it to a REAL",
                                (int) (size > 40 ? 40 : size), text);
                return wrong(b, problem);
        }
        return put_value(b, &v);
}

static bool is_blank(uint8_t c) { return c == ' ' || (c >= '\t' && c <= '\r'); }

/* Reads a string that stands for a BLOB: x'HEX', with blanks around it allowed. It is decoded into
 * b->bytes. */
static bool read_hex_blob(json_body *b, rq_bytes s) {
        while (s.size > 0 && is_blank(s.data[0]))
                s = rq_bytes_of(s.data + 1, s.size - 1);
        if (s.size < 3 || (s.data[0] | 0x20) != 'x' || s.data[1] != '\'')
                return false;
        while (is_blank(s.data[s.size - 1]))
                s.size--;
        if (s.size < 3 || s.data[s.size - 1] != '\'' || (s.size - 3) % 2 != 0)
                return false;

        b->bytes.size = 0;
        if (rq_buf_reserve(&b->bytes, s.size / 2) < 0) {
                b->err = RQ_ENOMEM;
                return false;
        }
        for (size_t i = 2; i + 1 < s.size; i += 2) {
                int high = rq_hex_digit(s.data[i]), low = rq_hex_digit(s.data[i + 1]);
                if (high < 0 || low < 0)
                        return false;
                b->bytes.data[b->bytes.size++] = (uint8_t) (high << 4 | low);
        }
        return true;
}

static int put_text(json_body *b, rq_bytes text) {
        if (read_hex_blob(b, text))
                return put_value(b, &(value) { .kind = VALUE_BLOB, .bytes = rq_buf_bytes(&b->bytes) });
        if (b->err < 0)
                return 0;
        int stopped;
        return !is_text(b, text, &stopped) ? stopped : put_value(b, &(value) { .kind = VALUE_TEXT, .bytes = text });
}

static int on_string(void *arg) {
        json_body *b = arg;
        rq_bytes text = json_quoted_value(&b->reader.string);
        int r;
        if (b->place == IN_LIST)
                return begin_statement(b) && put_sql(b, text) && end_statement(b);
        if (b->place == IN_STATEMENT && b->elements == 0 && b->pending[0] == '\0') {
                b->elements++;
                return put_sql(b, text);
        }
        return is_misplaced(b, "string", &r) ? r : put_text(b, text);
}

static int on_key(void *arg) {
        json_body *b = arg;
        if (b->place != IN_OBJECT)
                return 1;
        rq_bytes name = json_quoted_value(&b->reader.string);
        int stopped;
        if (!is_text(b, name, &stopped))
                return stopped;
        b->name.size = 0;
        rq_err r = rq_buf_append_bytes(&b->name, name);
        return r < 0 ? fail(b, r) : 1;
}

static int on_open_object(void *arg) {
        json_body *b = arg;
        int r;
        if (b->place == IN_STATEMENT && b->elements > 0 && b->pending[0] == '\0') {
                b->place = IN_OBJECT;
                b->named_count = 0;
                return 1;
        }
        if (b->place == IN_OBJECT && b->pending[0] == '\0')
                return wrong_type(b, OBJECT_TYPE, strlen(OBJECT_TYPE));
        return is_misplaced(b, OBJECT_TYPE, &r) ? r : 1;
}

static int on_open_array(void *arg) {
        json_body *b = arg;
        int r;
        if (b->place == AT_TOP) {
                b->place = IN_LIST;
                return 1;
        }
        if (b->place == IN_LIST) {
                b->place = IN_STATEMENT;
                b->elements = 0;
                return begin_statement(b);
        }
        if (is_misplaced(b, LIST_TYPE, &r))
                return r;
        b->before_bytes = b->place;
        b->place = IN_BYTES;
        b->bytes.size = 0;
        return 1;
}

/* Levels of what is well-formed: list 1, statement 2, object or bytes 3, bytes
 * in an object 4. A close above the current one belongs to something wrong. */
static int on_close_object(void *arg) {
        json_body *b = arg;
        if (b->place == IN_OBJECT && b->reader.depth == 2) {
                b->place = IN_STATEMENT;
                if (b->pending[0] == '\0' && repeats_a_name(b))
                        return wrong_repetition(b);
        }
        return 1;
}

static int on_close_array(void *arg) {
        json_body *b = arg;
        if (b->reader.depth == 0) {
                b->complete = true;
                return 0;
        }
        if (b->reader.depth == 1) {
                if (b->elements == 0)
                        (void) wrong_place(b);
                b->place = IN_LIST;
                if (b->pending[0] != '\0')
                        return stop(b, b->pending);
                return end_statement(b);
        }
        if (b->place == IN_BYTES && b->reader.depth == (b->before_bytes == IN_OBJECT ? 3u : 2u)) {
                b->place = b->before_bytes;
                if (b->pending[0] == '\0')
                        return put_value(b, &(value) { .kind = VALUE_BLOB, .bytes = rq_buf_bytes(&b->bytes) });
        }
        return 1;
}

static const json_events events = {
        .null = on_null,
        .boolean = on_boolean,
        .number = on_number,
        .string = on_string,
        .key = on_key,
        .open_object = on_open_object,
        .close_object = on_close_object,
        .open_array = on_open_array,
        .close_array = on_close_array,
};

/* --- one body --------------------------------------------------------------- */

static bool is_over(const json_body *b) { return b->complete || b->err < 0 || b->result.problem[0] != '\0'; }

/* Stops with what the reader found, or with an end that came too early. */
static void stop_invalid(json_body *b) {
        char text[JSON_BODY_PROBLEM_BYTES];
        const size_t size = sizeof INVALID_JSON ": " - 1;
        memcpy(text, INVALID_JSON ": ", size);
        json_reader_explain(&b->reader, text + size, sizeof text - size);
        const size_t used = strlen(text);
        if (b->place == AT_TOP && b->reader.problem != NULL) /* probably plain SQL */
                (void) snprintf(text + used, sizeof text - used, ". Send an array of statements: [\"SELECT 1\"]");
        b->result.reason[0] = '\0';
        (void) stop(b, text);
}

rq_err json_body_new(json_body **ret_body) {
        json_body *b = calloc(1, sizeof *b);
        if (b == NULL)
                return RQ_ENOMEM;
        *ret_body = b;
        return RQ_OK;
}

json_body *json_body_free(json_body *b) {
        if (b == NULL)
                return NULL;
        rq_buf_done(&b->name);
        rq_buf_done(&b->bytes);
        rq_buf_done(&b->scratch);
        json_reader_done(&b->reader);
        free(b->named);
        free(b);
        return NULL;
}

rq_err json_body_begin(json_body *b, rq_buf *out) {
        json_body_abandon(b);
        b->out = out;
        b->place = AT_TOP;
        b->values = 0;
        b->elements = 0;
        b->complete = false;
        b->err = RQ_OK;
        b->pending[0] = '\0';
        b->result = (json_body_result) { .all_may_be_read = true };
        b->mark_bytes = 0;
        json_reader_begin(&b->reader, &events, b);
        return RQ_OK;
}

/* Skips a byte order mark, with which editors and programs on Windows begin a file. The result may not depend on how
 * the body is cut into pieces. */
static rq_bytes skip_mark(json_body *b, rq_bytes piece) {
        static const uint8_t mark[MARK_BYTES] = { 0xEF, 0xBB, 0xBF };
        while (b->mark_bytes < MARK_BYTES && piece.size > 0 && piece.data[0] == mark[b->mark_bytes]) {
                piece = rq_bytes_of(piece.data + 1, piece.size - 1);
                b->mark_bytes++;
        }
        if (b->mark_bytes == MARK_BYTES || piece.size == 0)
                return piece;
        const bool is_utf16 = b->mark_bytes == 0 && (piece.data[0] >= 0xFE || piece.data[0] == 0);
        if (b->mark_bytes > 0 || is_utf16)
                (void) stop(b, is_utf16 ? "the body is UTF-16, JSON is UTF-8"
                                        : INVALID_JSON ": line 1, column 1: no byte EF is expected here");
        b->mark_bytes = MARK_BYTES;
        return piece;
}

rq_err json_body_of_text(rq_bytes sql, rq_buf *out, json_body_result *ret_result) {
        *ret_result = (json_body_result) {
                .statement_count = 1,
                .all_may_be_read = sql_may_be_read(sql),
                .refused_pragma = sql_is_refused_pragma(sql),
        };
        if (!is_utf8(sql, ret_result->problem))
                return RQ_OK;
        const char *hidden = sql_scan_find_hidden(sql);
        if (hidden != NULL)
                (void) snprintf(ret_result->problem, sizeof ret_result->problem, "%s", hidden);
        return hidden != NULL ? RQ_OK : statement_put(out, sql);
}

void json_body_take_text(json_body *b, rq_bytes sql) {
        b->complete = true;
        b->err = json_body_of_text(sql, b->out, &b->result);
}

bool json_body_is_heavy(const json_body *b) {
        return !is_over(b) && (b->reader.string.text.size > HEAVY_BYTES || b->name.size > HEAVY_BYTES ||
                               (b->place == IN_OBJECT && b->named_count > HEAVY_KEYS) ||
                               (b->place == IN_BYTES && b->bytes.size > HEAVY_BYTES));
}

void json_body_move(json_body *b, rq_buf *out) { b->out = out; }

static void check_rest(json_body *b, rq_bytes rest) {
        for (size_t i = 0; i < rest.size && b->result.problem[0] == '\0'; i++)
                if (!is_blank(rest.data[i]))
                        (void) stop(b, INVALID_JSON ": text follows the list of statements. Put them all in one list");
}

rq_err json_body_feed(json_body *b, rq_bytes piece) {
        if (b->mark_bytes < MARK_BYTES)
                piece = skip_mark(b, piece);
        if (b->complete)
                check_rest(b, piece);
        if (is_over(b))
                return b->err;
        json_reader_state state;
        rq_err r = json_reader_feed(&b->reader, piece, &state);
        if (r < 0)
                (void) fail(b, r);
        else if (state == JSON_READER_BAD)
                stop_invalid(b);
        if (b->complete) { /* the reader has stopped at the bracket */
                const size_t used = (size_t) (b->reader.token_at - b->reader.at) + 1;
                check_rest(b, rq_bytes_of(piece.data + used, piece.size - used));
        }
        return b->err;
}

rq_err json_body_end(json_body *b, json_body_result *ret_result) {
        if (!is_over(b) && json_reader_end(&b->reader) != JSON_READER_STOPPED)
                stop_invalid(b);
        b->result.is_empty = b->complete && b->result.statement_count == 0 && b->result.problem[0] == '\0';
        if (b->result.is_empty)
                (void) stop(b, "no statements");
        rq_err r = b->err;
        if (r >= 0)
                *ret_result = b->result;
        json_body_abandon(b);
        return r;
}

void json_body_abandon(json_body *b) {
        if (b->name.capacity > IDLE_BYTES_MAX)
                rq_buf_done(&b->name);
        if (b->bytes.capacity > IDLE_BYTES_MAX)
                rq_buf_done(&b->bytes);
        if (b->scratch.capacity > IDLE_BYTES_MAX)
                rq_buf_done(&b->scratch);
        if (b->reader.string.text.capacity > IDLE_BYTES_MAX)
                json_reader_done(&b->reader);
        if (b->named_capacity > IDLE_BYTES_MAX / sizeof *b->named) {
                free(b->named);
                b->named = NULL;
                b->named_capacity = 0;
        }
        b->out = NULL;
}
