#include "base/sql_shape.h"

#include <stdbool.h>
#include <strings.h>

#include "base/cleanup.h"
#include "base/sql_scan.h"

static const char more[] = "...";
static const char console_tag[] = " /* rq console */ ";

typedef struct shape {
        char *out;
        size_t used;
        bool full;
        sql_shape_context context;
} shape;

/* Adds the text whole or not at all, so that no part of a literal shows. */
static void put(shape *s, const uint8_t *text, size_t size) {
        if (s->full)
                return;
        if (s->used + size + sizeof more > SQL_SHAPE_BYTES_MAX) {
                memcpy(s->out + s->used, more, sizeof more - 1);
                s->used += sizeof more - 1;
                s->full = true;
                return;
        }
        memcpy(s->out + s->used, text, size);
        s->used += size;
}

static void put_mark(shape *s) { put(s, (const uint8_t *) "?", 1); }

static bool is_digit(uint8_t c) { return c >= '0' && c <= '9'; }

static bool is_any(rq_bytes word, const char *const *words, size_t count) {
        for (size_t i = 0; i < count; i++)
                if (word.size == strlen(words[i]) && strncasecmp((const char *) word.data, words[i], word.size) == 0)
                        return true;
        return false;
}

static void note_word(shape *s, rq_bytes word) {
        static const char *const begin[] = { "values", "set", "where", "on", "having", "then", "else", "limit" };
        static const char *const end[] = { "select", "from", "into", "returning", "order", "group", "by", "join" };
        static const char *const set[] = { "set" };
        static const char *const after_set[] = { "where", "from", "returning", "order", "limit" };
        sql_shape_context *c = &s->context;
        if (is_any(word, begin, sizeof begin / sizeof begin[0]))
                c->values = true;
        else if (is_any(word, end, sizeof end / sizeof end[0]))
                c->values = false;
        if (c->depth == 0 && is_any(word, set, 1))
                c->assignments = c->column_follows = true;
        else if (c->depth == 0 && is_any(word, after_set, sizeof after_set / sizeof after_set[0]))
                c->assignments = false;
}

static void note_punctuation(sql_shape_context *c, uint8_t mark) {
        if (mark == ';')
                *c = (sql_shape_context) {0};
        c->depth += (mark == '(') - (mark == ')');
        c->column_follows = mark == ',' && c->assignments && c->depth == 0;
}

static uint8_t at_or_nul(rq_bytes sql, size_t at) { return at < sql.size ? sql.data[at] : 0; }

/* The place behind the number at `at`: 12, 0x1f, 1_000, 1.5, .5e-3. */
static size_t skip_number(rq_bytes sql, size_t at) {
        bool hex = sql.data[at] == '0' && (at_or_nul(sql, at + 1) | 0x20) == 'x';
        for (; at < sql.size; at++) {
                uint8_t c = sql.data[at];
                bool sign = (c == '+' || c == '-') && !hex && (sql.data[at - 1] | 0x20) == 'e';
                if (!sql_scan_is_word(c) && c != '.' && !sign)
                        break;
        }
        return at;
}

static size_t take_word(shape *s, rq_bytes sql, size_t at) {
        size_t from = at;
        while (at < sql.size && sql_scan_is_word(sql.data[at]))
                at++;
        rq_bytes word = rq_bytes_of(sql.data + from, at - from);
        if (word.size == 1 && (word.data[0] | 0x20) == 'x' && at_or_nul(sql, at) == '\'') {
                put_mark(s);
                return sql_scan_skip_quoted(sql, at);
        }
        note_word(s, word);
        put(s, word.data, word.size);
        return at;
}

static size_t take_quoted(shape *s, rq_bytes sql, size_t at, bool may_be_column) {
        size_t end = sql_scan_skip_quoted(sql, at);
        const bool is_column = may_be_column && at_or_nul(sql, sql_scan_skip_blanks(sql, end)) == '=';
        bool dotted = at_or_nul(sql, end) == '.' || (at > 0 && sql.data[at - 1] == '.');
        if (sql.data[at] == '\'' || (sql.data[at] == '"' && s->context.values && !dotted && !is_column))
                put_mark(s);
        else
                put(s, sql.data + at, end - at);
        return end;
}

/* Takes the token at `at`, which isn't a blank. Returns the place behind it. */
static size_t take(shape *s, rq_bytes sql, size_t at) {
        static const char real[] = "CAST(? AS REAL)"; /* so sql_insert.c writes a literal */
        const bool may_be_column = RQ_TAKE(s->context.column_follows, false);
        uint8_t c = sql.data[at];
        if (c == 'C' && sql.size - at >= sizeof real - 1 && memcmp(sql.data + at, real, sizeof real - 1) == 0) {
                put_mark(s);
                return at + sizeof real - 1;
        }
        if (c == '\'' || c == '"' || c == '`' || c == '[')
                return take_quoted(s, sql, at, may_be_column);
        if (is_digit(c) || (c == '.' && is_digit(at_or_nul(sql, at + 1)))) {
                put_mark(s);
                return skip_number(sql, at + (c == '.'));
        }
        if (c == '?') { /* ?5 */
                put_mark(s);
                for (at++; at < sql.size && is_digit(sql.data[at]);)
                        at++;
                return at;
        }
        if (sql_scan_is_word(c))
                return take_word(s, sql, at);
        note_punctuation(&s->context, c);
        put(s, &c, 1);
        return at + 1;
}

bool sql_shape_next(rq_bytes sql, sql_shape_cursor *cursor, char ret_shape[static SQL_SHAPE_BYTES_MAX]) {
        shape s = { .out = ret_shape, .context = cursor->context };
        for (size_t at = cursor->at; !s.full;) {
                size_t next = sql_scan_skip_blanks(sql, at);
                if (next >= sql.size || sql.data[next] == '\0')
                        break;
                const bool is_first = s.used == 0; /* if that token doesn't fit, it is left out */
                if (rq_bytes_equal(rq_bytes_of(sql.data + at, next - at), rq_bytes_text(console_tag)))
                        put(&s, sql.data + at, next - at);
                else if (next > at && s.used > 0)
                        put(&s, (const uint8_t *) " ", 1);
                at = take(&s, sql, next);
                if (!s.full || is_first)
                        *cursor = (sql_shape_cursor) { at, s.context };
        }
        ret_shape[s.used] = '\0';
        return s.used > 0;
}

void sql_shape(rq_bytes sql, char ret_shape[static SQL_SHAPE_BYTES_MAX]) {
        (void) sql_shape_next(sql, &(sql_shape_cursor) {0}, ret_shape);
}

/* --- lists ------------------------------------------------------------------------ */

static const char *behind_comma(const char *at) {
        while (*at == ' ')
                at++;
        if (*at != ',')
                return NULL;
        do
                at++;
        while (*at == ' ');
        return at;
}

/* The place behind all that repeats what is between from and end, with commas between; NULL: nothing does. */
static const char *behind_repeats(const char *from, const char *end) {
        const size_t size = (size_t) (end - from);
        const char *last = NULL, *next = end;
        while ((next = behind_comma(next)) != NULL && strncmp(next, from, size) == 0)
                last = next += size;
        return last;
}

static size_t fold(char *text, bool rows) {
        static const char many[] = ", ...";
        char *out = text;
        for (const char *in = text; *in != '\0';) {
                const char *end = *in != (rows ? '(' : '?') ? NULL : rows ? strchr(in, ')') : in, *behind;
                if (end == NULL || (behind = behind_repeats(in, end + 1)) == NULL ||
                    (size_t) (behind - end) < sizeof many) {
                        *out++ = *in++;
                        continue;
                }
                const size_t size = (size_t) (end + 1 - in);
                memmove(out, in, size);
                memcpy(out + size, many, sizeof many - 1);
                out += size + sizeof many - 1;
                in = behind;
        }
        *out = '\0';
        return (size_t) (out - text);
}

size_t sql_shape_fold(char *text) {
        (void) fold(text, false);
        return fold(text, true);
}
