#include "core/copy_rows.h"

#include <ctype.h>

#include "base/hex.h"

/* A value as it stands in the file. */
typedef struct value {
        rq_buf raw;             /* of text: with its backslashes; of CSV: without quotes */
        bool was_quoted;
} value;

static void refuse(copy_rows *r, const char *why) {
        (void) snprintf(r->problem, sizeof r->problem, "line %llu: %s", (unsigned long long) r->lines, why);
        r->ended = true;
}

static void put(copy_rows *r, rq_buf *to, uint8_t c) {
        if (rq_buf_append(to, &c, 1) < 0)
                refuse(r, "out of memory");
}

/* --- what a value is ---------------------------------------------------------------- */

static bool is_blob(rq_bytes text) {
        if (text.size < 3 || text.size % 2 == 0 || memcmp(text.data, "x'", 2) != 0 || text.data[text.size - 1] != '\'')
                return false;
        for (size_t i = 2; i + 1 < text.size; i++)
                if (rq_hex_digit(text.data[i]) < 0)
                        return false;
        return true;
}

/* Each in quotes, and a line end as \n. */
static void put_text(copy_rows *r, rq_buf *out, rq_bytes text) {
        put(r, out, '"');
        for (size_t i = 0; i < text.size; i++) {
                const uint8_t c = text.data[i];
                const char *sign = c == '\n' ? "\\n" : c == '\r' ? "\\r" : c == '\0' ? "\\0" : NULL;
                if (sign != NULL) {
                        put(r, out, (uint8_t) sign[0]);
                        put(r, out, (uint8_t) sign[1]);
                        continue;
                }
                if (c == '"' || c == '\\')
                        put(r, out, '\\');
                put(r, out, c);
        }
        put(r, out, '"');
}

/* \t, \101, \x41, and a backslash before anything else, which stands for itself. */
static size_t unescape(rq_bytes raw, size_t at, uint8_t *ret_c) {
        static const char letters[] = "bfnrtv", meanings[] = "\b\f\n\r\t\v";
        const uint8_t c = raw.data[at];
        const char *found = c != '\0' ? strchr(letters, c) : NULL;
        unsigned number = 0;
        size_t i = at;
        *ret_c = found != NULL ? (uint8_t) meanings[found - letters] : c;
        while (i < raw.size && i < at + 3 && raw.data[i] >= '0' && raw.data[i] <= '7')
                number = number * 8 + (unsigned) (raw.data[i++] - '0');
        if (i == at && c == 'x') {
                for (i = at + 1; i < raw.size && i < at + 3 && rq_hex_digit(raw.data[i]) >= 0; i++)
                        number = number * 16 + (unsigned) rq_hex_digit(raw.data[i]);
                i = i > at + 1 ? i : at;
        }
        if (i == at)
                return at + 1;
        *ret_c = (uint8_t) number;
        return i;
}

static void put_value(copy_rows *r, rq_buf *out, const value *v) {
        const rq_bytes raw = rq_buf_bytes(&v->raw);
        if (!v->was_quoted && rq_bytes_equal(raw, r->format->null)) {
                put(r, out, '\\');
                put(r, out, 'N');
        } else if (!v->was_quoted && is_blob(raw)) {
                if (rq_buf_append_bytes(out, raw) < 0)
                        refuse(r, "out of memory");
        } else if (r->format->csv || raw.size == 0 || memchr(raw.data, '\\', raw.size) == NULL) {
                put_text(r, out, raw);
        } else {
                rq_buf text = {0};
                for (size_t i = 0; i < raw.size;) {
                        uint8_t c = raw.data[i++];
                        if (c == '\\' && i < raw.size)
                                i = unescape(raw, i, &c);
                        put(r, &text, c);
                }
                put_text(r, out, rq_buf_bytes(&text));
                rq_buf_done(&text);
        }
}

/* --- where it ends ------------------------------------------------------------------- */

static int get(copy_rows *r) {
        const int c = getc_unlocked(r->in);
        r->lines += c == '\n';
        return c;
}

static int look(copy_rows *r) {
        const int c = getc_unlocked(r->in);
        if (c != EOF)
                (void) ungetc(c, r->in);
        return c;
}

/* Returns the sign that ends the value: a separator, '\n' or EOF. */
static int take_text(copy_rows *r, value *v) {
        int c;
        while ((c = get(r)) != r->format->separator && c != '\n' && c != EOF && !r->ended) {
                if (c == '\r' && look(r) == '\n')
                        continue;
                put(r, &v->raw, (uint8_t) c);
                if (c == '\\' && (c = get(r)) != EOF) /* also a line end, which is part of the value then */
                        put(r, &v->raw, (uint8_t) c);
        }
        return c;
}

static int take_csv(copy_rows *r, value *v) {
        const copy_format *f = r->format;
        const uint64_t begins = r->lines;
        bool in_quotes = false;
        for (int c = get(r); !r->ended; c = get(r)) {
                if (in_quotes && c == EOF) {
                        r->lines = begins + 1;
                        refuse(r, "a quote opens a value, and none closes it");
                        return EOF;
                }
                if (!in_quotes && (c == f->separator || c == '\n' || c == EOF))
                        return c;
                if (!in_quotes && c == '\r' && look(r) == '\n')
                        continue;
                const bool is_escape = in_quotes && c == f->escape && (look(r) == f->quote || look(r) == f->escape);
                if (is_escape) {
                        put(r, &v->raw, (uint8_t) get(r));
                } else if (c == f->quote) {
                        in_quotes = !in_quotes;
                        v->was_quoted = true;
                } else {
                        put(r, &v->raw, (uint8_t) c);
                }
        }
        return EOF;
}

/* Windows puts a byte order mark at the beginning of a file. It is no part of the first value. */
static void drop_mark(rq_buf *raw) {
        static const uint8_t mark[] = { 0xEF, 0xBB, 0xBF };
        if (raw->size >= sizeof mark && memcmp(raw->data, mark, sizeof mark) == 0)
                rq_buf_consume(raw, sizeof mark);
}

bool copy_rows_next(copy_rows *r, rq_buf *out) {
        const uint64_t begins = r->lines;
        const size_t before = out->size;
        int end = r->format->separator;
        for (size_t count = 0; end == r->format->separator && !r->ended; count++) {
                value v = {0};
                end = r->format->csv ? take_csv(r, &v) : take_text(r, &v);
                if (begins == 0 && count == 0)
                        drop_mark(&v.raw);
                const bool is_last = count == 0 && end != r->format->separator && !v.was_quoted;
                if (is_last && (rq_bytes_equal(rq_buf_bytes(&v.raw), rq_bytes_text("\\.")) ||
                                (end == EOF && v.raw.size == 0)))
                        r->ended = true;
                if (!r->ended && count > 0)
                        put(r, out, ',');
                if (!r->ended)
                        put_value(r, out, &v);
                rq_buf_done(&v.raw);
        }
        if (ferror(r->in) && r->problem[0] == '\0')
                refuse(r, "reading stopped");
        if (r->ended) {
                out->size = before;
                return false;
        }
        r->lines += end == EOF; /* the last line lacks its end */
        for (uint64_t i = begins; i < r->lines; i++)
                put(r, out, '\n');
        return !r->ended;
}
