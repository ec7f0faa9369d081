#include "base/sql_scan.h"

const uint8_t sql_scan_classes[256] = {
        [' '] = SQL_SCAN_BLANK, ['\t'] = SQL_SCAN_BLANK, ['\n'] = SQL_SCAN_BLANK, ['\f'] = SQL_SCAN_BLANK,
        ['\r'] = SQL_SCAN_BLANK,
        ['a' ... 'z'] = SQL_SCAN_WORD, ['A' ... 'Z'] = SQL_SCAN_WORD, ['0' ... '9'] = SQL_SCAN_WORD,
        ['_'] = SQL_SCAN_WORD, ['$'] = SQL_SCAN_WORD, [0x80 ... 0xff] = SQL_SCAN_WORD,
        ['\''] = SQL_SCAN_QUOTE, ['"'] = SQL_SCAN_QUOTE, ['`'] = SQL_SCAN_QUOTE, ['['] = SQL_SCAN_QUOTE,
        [';'] = SQL_SCAN_DELIMITER, ['-'] = SQL_SCAN_DELIMITER, ['/'] = SQL_SCAN_DELIMITER, [0] = SQL_SCAN_DELIMITER,
};

static char closing_quote(uint8_t quote) { return (char) (quote == '[' ? ']' : quote); }

/* The value of sql_lexeme.open for a comment that begins at `at`, or 0. */
static inline char comment_at(rq_bytes sql, size_t at) {
        if (sql.data[at] == '-' && at + 1 < sql.size && sql.data[at + 1] == '-')
                return '\n';
        if (sql.data[at] == '/' && at + 1 < sql.size && sql.data[at + 1] == '*')
                return '*';
        return 0;
}

sql_lexeme sql_scan_resume(rq_bytes sql, size_t at, char open) {
        const sql_lexeme_kind kind = open == '*' || open == '\n' ? SQL_LEXEME_COMMENT : SQL_LEXEME_QUOTED;
        const uint8_t *close = open == '*' ? memmem(sql.data + at, sql.size - at, "*/", 2)
                                           : memchr(sql.data + at, open, sql.size - at);
        if (close == NULL)
                return (sql_lexeme) { .kind = kind, .open = open, .end = sql.size };
        return (sql_lexeme) { .kind = kind, .end = (size_t) (close - sql.data) + (open == '*' ? 2 : 1) };
}

sql_lexeme sql_scan(rq_bytes sql, size_t at) {
        const uint8_t c = sql.data[at];
        if (sql_scan_is_word(c))
                return (sql_lexeme) { .kind = SQL_LEXEME_WORD, .end = sql_scan_skip_word(sql, at) };
        if (sql_scan_is_quote(c))
                return sql_scan_resume(sql, at + 1, closing_quote(c));
        const char comment = comment_at(sql, at);
        if (comment != 0)
                return sql_scan_resume(sql, at + 2, comment);
        return (sql_lexeme) { .kind = sql_scan_is_blank(c) ? SQL_LEXEME_BLANK : SQL_LEXEME_SYMBOL, .end = at + 1 };
}

/* Makes no call for a comment, because a text may have millions of short ones. */
size_t sql_scan_skip_blanks(rq_bytes sql, size_t at) {
        for (;;) {
                while (at < sql.size && sql_scan_is_blank(sql.data[at]))
                        at++;
                const char comment = at < sql.size ? comment_at(sql, at) : 0;
                if (comment == 0)
                        return at;
                at += 2;
                if (comment == '*')
                        while (at < sql.size && !(sql.data[at++] == '*' && at < sql.size && sql.data[at] == '/'))
                                continue;
                else
                        while (at < sql.size && sql.data[at] != '\n')
                                at++;
                at += at < sql.size;
        }
}

size_t sql_scan_skip_space(rq_bytes sql, size_t at) {
        for (size_t size;; at += size) {
                at = sql_scan_skip_blanks(sql, at);
                if (at == sql.size || (size = sql_scan_unusual_blank_size(sql, at)) == 0)
                        return at;
        }
}

size_t sql_scan_skip_quoted(rq_bytes sql, size_t at) {
        const char close = closing_quote(sql.data[at]);
        do
                at = sql_scan_resume(sql, at + 1, close).end;
        while (close != ']' && at < sql.size && sql.data[at] == (uint8_t) close);
        return at;
}

static bool hides_sql(rq_bytes comment, bool is_open) {
        bool is_commented = true; /* the CR-terminated line at hand has had its own -- */
        for (size_t at = 0; at < comment.size; at++) {
                const uint8_t c = comment.data[at];
                is_commented = c != '\r' && (is_commented || comment_at(comment, at) == '\n');
                if (!is_commented && (c == ';' || (is_open && !sql_scan_is_blank(c))))
                        return true;
        }
        return false;
}

bool sql_scan_find_cr_comment(rq_bytes sql, size_t *ret_at) {
        if (sql.size == 0 || memchr(sql.data, '\r', sql.size) == NULL)
                return false;
        for (size_t at = 0; (at = sql_scan_skip_plain(sql, at)) < sql.size;) {
                const sql_lexeme lexeme = sql_scan(sql, at);
                if (comment_at(sql, at) == '\n' &&
                    hides_sql(rq_bytes_of(sql.data + at, lexeme.end - at), lexeme.open != 0)) {
                        *ret_at = at;
                        return true;
                }
                at = lexeme.end;
        }
        return false;
}

/* SQLite accepts a block comment without an end. That is harmless only for a remark on the last line. */
static bool open_comment_hides_sql(rq_bytes sql) {
        if (sql.size == 0 || memchr(sql.data, '/', sql.size) == NULL || memmem(sql.data, sql.size, "/*", 2) == NULL)
                return false; /* memchr() is much cheaper for a short text */
        while (sql_scan_is_blank(sql.data[sql.size - 1]))
                sql.size--;
        for (size_t at = 0; (at = sql_scan_skip_plain(sql, at)) < sql.size;) {
                const sql_lexeme lexeme = sql_scan(sql, at);
                const size_t left = sql.size - at;
                if (lexeme.open == '*')
                        return memchr(sql.data + at, ';', left) != NULL || memchr(sql.data + at, '\n', left) != NULL;
                at = lexeme.end;
        }
        return false;
}

const char *sql_scan_find_hidden(rq_bytes sql) {
        while (sql.size > 0 && sql.data[sql.size - 1] == '\0')
                sql.size--;
        if (sql.size > 0 && memchr(sql.data, '\0', sql.size) != NULL)
                return "a NUL character hides the SQL after it. Remove it, or pass the text that has it as a parameter";
        if (open_comment_hides_sql(sql))
                return "a /* comment has no end, and hides the SQL after it. Close it with */";
        return sql_scan_find_cr_comment(sql, &(size_t) {0}) ? SQL_SCAN_CR_COMMENT_TEXT : NULL;
}
