#include "core/copy_line.h"

#include <ctype.h>
#include <stdio.h>
#include <strings.h>

/* A name stands in double quotes, a text in single ones. */
typedef enum token_kind { TOKEN_END, TOKEN_WORD, TOKEN_NAME, TOKEN_TEXT, TOKEN_SIGN } token_kind;
typedef struct token { token_kind kind; rq_bytes text; } token;

typedef struct reader {
        uint8_t *at, *end;
        char *problem;
} reader;

static rq_err refuse(const reader *r, const char *why, rq_bytes what) {
        (void) snprintf(r->problem, COPY_PROBLEM_BYTES, "%s%.*s", why, (int) (what.size < 60 ? what.size : 60),
                        what.size > 0 ? (const char *) what.data : "");
        return RQ_EINVAL;
}

static bool is_word(uint8_t c) { return isalnum(c) || c == '_' || c == '$' || c >= 0x80; }

static void skip_blanks(reader *r) {
        while (r->at < r->end && isspace(*r->at))
                r->at++;
}

static uint8_t unescaped(uint8_t c) {
        static const char letters[] = "bfnrtv", meanings[] = "\b\f\n\r\t\v";
        const char *found = c != '\0' ? strchr(letters, c) : NULL;
        return found != NULL ? (uint8_t) meanings[found - letters] : c;
}

/* A text in quotes, without them and in its place: it only becomes shorter. has_escapes: E'\t'. */
static token take_quoted(reader *r, bool has_escapes) {
        const uint8_t quote = *r->at++;
        uint8_t *const from = r->at, *to = from;
        while (r->at < r->end && (*r->at != quote || (r->at + 1 < r->end && r->at[1] == quote))) {
                const bool is_escape = has_escapes && *r->at == '\\' && r->at + 1 < r->end;
                r->at += is_escape || *r->at == quote;
                *to++ = is_escape ? unescaped(*r->at) : *r->at;
                r->at++;
        }
        if (r->at == r->end)
                return (token) { .kind = TOKEN_END, .text = rq_bytes_text("'") }; /* it is open */
        r->at++;
        return (token) { quote == '\'' ? TOKEN_TEXT : TOKEN_NAME, rq_bytes_of(from, (size_t) (to - from)) };
}

static token next(reader *r) {
        skip_blanks(r);
        if (r->at == r->end)
                return (token) { .kind = TOKEN_END };
        const bool has_escapes = (*r->at | 0x20) == 'e' && r->at + 1 < r->end && r->at[1] == '\'';
        r->at += has_escapes;
        if (*r->at == '\'' || *r->at == '"')
                return take_quoted(r, has_escapes);
        uint8_t *const from = r->at;
        while (r->at < r->end && is_word(*r->at))
                r->at++;
        if (r->at > from)
                return (token) { TOKEN_WORD, rq_bytes_of(from, (size_t) (r->at - from)) };
        r->at++;
        return (token) { TOKEN_SIGN, rq_bytes_of(from, 1) };
}

static token peek(const reader *r) {
        reader ahead = *r;
        skip_blanks(&ahead);
        if (ahead.at < ahead.end && (*ahead.at == '\'' || *ahead.at == '"')) /* looking must not change it */
                return (token) { *ahead.at == '\'' ? TOKEN_TEXT : TOKEN_NAME, {0} };
        return ahead.at < ahead.end && is_word(*ahead.at) && ahead.at + 1 < ahead.end && ahead.at[1] == '\''
                       ? (token) { TOKEN_TEXT, {0} }
                       : next(&ahead);
}

static bool is(token t, const char *word) {
        return t.kind == TOKEN_WORD && t.text.size == strlen(word) &&
               strncasecmp((const char *) t.text.data, word, t.text.size) == 0;
}
static bool is_sign(token t, char sign) { return t.kind == TOKEN_SIGN && t.text.data[0] == (uint8_t) sign; }
static bool is_name(token t) { return (t.kind == TOKEN_WORD || t.kind == TOKEN_NAME) && t.text.size > 0; }

/* --- what is copied ---------------------------------------------------------------- */

/* A query to the parenthesis that closes it. */
static rq_err read_query(reader *r, copy_line *line) {
        uint8_t *const from = r->at;
        size_t depth = 1;
        while (r->at < r->end && depth > 0) {
                const uint8_t c = *r->at++;
                depth += c == '(';
                depth -= c == ')';
                if (c != '\'' && c != '"')
                        continue;
                const uint8_t *close = memchr(r->at, c, (size_t) (r->end - r->at));
                r->at = close != NULL ? r->at + (close - r->at) + 1 : r->end;
        }
        line->query = rq_bytes_of(from, (size_t) (r->at - from) - (depth == 0));
        return depth == 0 ? RQ_OK : refuse(r, "the parenthesis of the query has no end", (rq_bytes) {0});
}

static rq_err read_columns(reader *r, copy_line *line) {
        for (;;) {
                const token name = next(r), sign = next(r);
                if (!is_name(name) || !(is_sign(sign, ',') || is_sign(sign, ')')))
                        return refuse(r, "names of columns stand in parentheses, with commas between them",
                                      (rq_bytes) {0});
                if (rq_buf_append_bytes(&line->columns, name.text) < 0 || rq_buf_append(&line->columns, "", 1) < 0)
                        return RQ_ENOMEM;
                if (is_sign(sign, ')'))
                        return RQ_OK;
        }
}

static rq_err read_target(reader *r, copy_line *line) {
        token t = next(r);
        if (is_sign(t, '('))
                return read_query(r, line);
        if (is_name(t) && is_sign(peek(r), '.')) {
                if (!is(t, "main"))
                        return refuse(r, "there is no schema but main, and so none of the name ", t.text);
                (void) next(r);
                t = next(r);
        }
        if (!is_name(t))
                return refuse(r, "usage: \\copy TABLE [(COLUMN,...)] from|to FILE [csv] [header] [delimiter ';'] "
                                 "[null 'TEXT']", (rq_bytes) {0});
        line->table = t.text;
        if (!is_sign(peek(r), '('))
                return RQ_OK;
        (void) next(r);
        return read_columns(r, line);
}

/* --- from where, or to where --------------------------------------------------------- */

/* The name of a file may stand there without quotes, up to a blank. */
static rq_err read_place(reader *r, copy_line *line) {
        const token direction = next(r);
        if (!is(direction, "from") && !is(direction, "to"))
                return refuse(r, "from or to is missing before ", direction.text);
        line->from = is(direction, "from");
        skip_blanks(r);
        if (r->at < r->end && *r->at == '\'') {
                const token name = next(r);
                line->name = name.text;
                return name.kind == TOKEN_TEXT ? RQ_OK : refuse(r, "a quote is open", (rq_bytes) {0});
        }
        uint8_t *const from = r->at;
        while (r->at < r->end && !isspace(*r->at) && *r->at != ';')
                r->at++;
        const token word = { TOKEN_WORD, rq_bytes_of(from, (size_t) (r->at - from)) };
        line->name = word.text;
        if (is(word, "program")) {
                const token command = next(r);
                line->place = COPY_PROGRAM;
                line->name = command.text;
                return command.kind == TOKEN_TEXT
                               ? RQ_OK
                               : refuse(r, "the program stands in quotes: 'sort -n'", (rq_bytes) {0});
        }
        if (is(word, line->from ? "stdin" : "stdout"))
                line->place = COPY_STREAM;
        else if (is(word, line->from ? "pstdin" : "pstdout"))
                line->place = COPY_OWN_STREAM;
        return word.text.size > 0 ? RQ_OK : refuse(r, "the name of the file is missing", (rq_bytes) {0});
}

/* --- how the rows are written ---------------------------------------------------------- */

/* "as" may stand before the value. */
static rq_err read_value(reader *r, token option, rq_bytes *ret_value) {
        if (is(peek(r), "as"))
                (void) next(r);
        const token value = next(r);
        if (value.kind != TOKEN_TEXT)
                return refuse(r, "a text in quotes is missing behind ", option.text);
        *ret_value = value.text;
        return RQ_OK;
}

static rq_err read_sign(reader *r, token option, char *ret_sign) {
        rq_bytes value;
        const rq_err e = read_value(r, option, &value);
        if (e < 0)
                return e;
        if (rq_bytes_equal(value, rq_bytes_text("\\t"))) /* who writes that means E'\t' */
                value = rq_bytes_text("\t");
        if (value.size != 1 || value.data[0] >= 0x80 || value.data[0] == '\n' || value.data[0] == '\r')
                return refuse(r, "a single character is wanted behind ", option.text);
        *ret_sign = (char) value.data[0];
        return RQ_OK;
}

static bool read_switch(reader *r) {
        static const char *const words[] = { "true", "on", "1", "false", "off", "0" };
        for (size_t i = 0; i < sizeof words / sizeof words[0]; i++)
                if (is(peek(r), words[i])) {
                        (void) next(r);
                        return i < 3;
                }
        return true;
}

static rq_err read_option(reader *r, token t, copy_format *f, bool *has_null) {
        if (is(t, "format"))
                t = next(r);
        if (is(t, "csv") || is(t, "text")) {
                f->csv = is(t, "csv");
                return RQ_OK;
        }
        if (is(t, "header")) {
                f->header = read_switch(r);
                return RQ_OK;
        }
        if (is(t, "delimiter") || is(t, "delimiters"))
                return read_sign(r, t, &f->separator);
        if (is(t, "quote"))
                return read_sign(r, t, &f->quote);
        if (is(t, "escape"))
                return read_sign(r, t, &f->escape);
        if (is(t, "encoding"))
                return read_value(r, t, &f->encoding);
        if (is(t, "null")) {
                *has_null = true;
                return read_value(r, t, &f->null);
        }
        return refuse(r, "\\copy takes csv, text, header, delimiter, null, quote, escape and encoding here, not ",
                      t.text);
}

static rq_err read_format(reader *r, copy_format *f) {
        bool has_null = false;
        for (token t = next(r); t.kind != TOKEN_END || t.text.size > 0; t = next(r)) {
                if (is(t, "with") || is_sign(t, '(') || is_sign(t, ')') || is_sign(t, ',') || is_sign(t, ';'))
                        continue;
                const rq_err e = t.kind == TOKEN_END ? refuse(r, "a quote is open", (rq_bytes) {0})
                                                     : read_option(r, t, f, &has_null);
                if (e < 0)
                        return e;
        }
        if (!f->csv && (f->quote != '\0' || f->escape != '\0'))
                return refuse(r, "quote and escape are options of csv", (rq_bytes) {0});
        if (f->separator == '\0')
                f->separator = f->csv ? ',' : '\t';
        if (f->quote == '\0')
                f->quote = '"';
        if (f->escape == '\0')
                f->escape = f->quote;
        if (!has_null)
                f->null = rq_bytes_text(f->csv ? "" : "\\N");
        return f->separator != f->quote ? RQ_OK
                                        : refuse(r, "quote and delimiter must differ", (rq_bytes) {0});
}

rq_err copy_line_read(rq_bytes text, copy_line *ret_line, char ret_problem[static COPY_PROBLEM_BYTES]) {
        copy_line line = {0};
        rq_err e = rq_buf_append_bytes(&line.own, text);
        if (e >= 0)
                e = rq_buf_append_text(&line.own, " "); /* never empty */
        reader r = { .at = line.own.data, .end = line.own.data + line.own.size, .problem = ret_problem };
        if (e >= 0)
                e = read_target(&r, &line);
        if (e >= 0)
                e = read_place(&r, &line);
        if (e >= 0 && line.from && line.query.data != NULL)
                e = refuse(&r, "a query can only be copied to a file", (rq_bytes) {0});
        if (e >= 0)
                e = read_format(&r, &line.format);
        if (e < 0)
                copy_line_done(&line);
        else
                *ret_line = line;
        return e;
}

void copy_line_done(copy_line *line) {
        rq_buf_done(&line->own);
        rq_buf_done(&line->columns);
}
