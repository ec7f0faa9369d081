/* The lexical structure of SQL (sqlite.org/lang.html): blanks, comments, quotes and words. Knows no grammar, and
 * treats NUL as a symbol. All offsets are in bytes.
 *
 * The store scans log entries with these functions, so a change of their results needs a new feature level. */
#ifndef RQ_BASE_SQL_SCAN_H
#define RQ_BASE_SQL_SCAN_H

#include <stdbool.h>
#include <strings.h>

#include "base/bytes.h"

typedef enum sql_lexeme_kind {
        SQL_LEXEME_BLANK,   /* one space, tab, line feed, form feed or carriage return */
        SQL_LEXEME_COMMENT, /* a line comment includes its line feed */
        SQL_LEXEME_QUOTED,  /* in ', ", ` or []; a doubled quote ends it and begins the next */
        SQL_LEXEME_WORD,    /* a keyword, a name or digits */
        SQL_LEXEME_SYMBOL,  /* any other byte */
} sql_lexeme_kind;

typedef struct sql_lexeme {
        sql_lexeme_kind kind;
        /* 0, or the text ends inside the lexeme: the missing quote, '\n' for a line comment, '*' for a block comment */
        char open;
        size_t end;
} sql_lexeme;

enum { SQL_SCAN_BLANK = 1, SQL_SCAN_WORD = 2, SQL_SCAN_QUOTE = 4, SQL_SCAN_DELIMITER = 8 };
extern const uint8_t sql_scan_classes[256];

static inline bool sql_scan_is_blank(uint8_t c) { return (sql_scan_classes[c] & SQL_SCAN_BLANK) != 0; }
static inline bool sql_scan_is_word(uint8_t c) { return (sql_scan_classes[c] & SQL_SCAN_WORD) != 0; }
static inline bool sql_scan_is_quote(uint8_t c) { return (sql_scan_classes[c] & SQL_SCAN_QUOTE) != 0; }

/* A blank or a vertical tab. SQLite accepts a vertical tab only after a blank, and the store's rules do not count it.
 * Code that only classifies statements uses this wider test. */
static inline bool sql_scan_is_space(uint8_t c) { return sql_scan_is_blank(c) || c == '\v'; }

/* The size of a vertical tab or byte order mark at the start of a token, which are blanks for SQLite; or 0. */
static inline size_t sql_scan_unusual_blank_size(rq_bytes sql, size_t at) {
        if (sql.data[at] == 0xef && sql.size - at >= 3 && sql.data[at + 1] == 0xbb && sql.data[at + 2] == 0xbf)
                return 3;
        return sql.data[at] == '\v';
}

/* The lexeme that begins at `at`, which is less than sql.size. */
sql_lexeme sql_scan(rq_bytes sql, size_t at);

/* Continues an open lexeme at `at` after the text has grown. The text must not have ended between '*' and '/'. */
sql_lexeme sql_scan_resume(rq_bytes sql, size_t at, char open);

/* Each of these returns the offset after what it skips. An unterminated comment or quote extends to the end. */
size_t sql_scan_skip_blanks(rq_bytes sql, size_t at); /* and comments */
size_t sql_scan_skip_space(rq_bytes sql, size_t at);  /* the same, and unusual blanks */
size_t sql_scan_skip_quoted(rq_bytes sql, size_t at); /* from its opening quote, including doubled quotes */

static inline size_t sql_scan_skip_word(rq_bytes sql, size_t at) {
        while (at < sql.size && sql_scan_is_word(sql.data[at]))
                at++;
        return at;
}

/* The word or quoted name at `at`. Empty if anything else is there. */
static inline rq_bytes sql_scan_name(rq_bytes sql, size_t at) {
        const bool is_quoted = at < sql.size && sql_scan_is_quote(sql.data[at]);
        const size_t end = is_quoted ? sql_scan_skip_quoted(sql, at) : sql_scan_skip_word(sql, at);
        return rq_bytes_of(sql.data + at, end - at);
}

/* Skips to the next byte that may end a statement (a semicolon or NUL), or begin a quote or a comment. */
static inline size_t sql_scan_skip_plain(rq_bytes sql, size_t at) {
        while (at < sql.size && (sql_scan_classes[sql.data[at]] & (SQL_SCAN_QUOTE | SQL_SCAN_DELIMITER)) == 0)
                at++;
        return at;
}

/* Only a line feed ends a line comment, so in a file with CR line endings, the first one hides all that follows.
 * Finds a line comment in which a CR precedes SQL: a semicolon, or any other text if no line feed follows. */
bool sql_scan_find_cr_comment(rq_bytes sql, size_t *ret_at);
#define SQL_SCAN_CR_COMMENT_TEXT \
        "a -- comment hides the SQL after it, because its line ends in CR. Convert the line endings to LF or CRLF"
/* Why SQLite would ignore a part of the SQL, such as the WHERE of a DELETE. NULL: it reads all of it. */
const char *sql_scan_find_hidden(rq_bytes sql);

/* Compares a word with a keyword, ignoring case. */
static inline bool sql_word_is(rq_bytes word, const char *keyword) {
        return word.size == strlen(keyword) && (word.size == 0 || ((word.data[0] ^ keyword[0]) & ~0x20) == 0) &&
               strncasecmp((const char *) word.data, keyword, word.size) == 0;
}

#endif
