#include "core/sql_text.h"

#include <strings.h>

sql_token sql_text_next_token(rq_bytes sql, size_t *at) {
        size_t from = *at = sql_scan_skip_blanks(sql, *at);
        if (from >= sql.size || sql.data[from] == '\0') /* SQLite stops there, too */
                return (sql_token) { .kind = SQL_TOKEN_END };

        uint8_t c = sql.data[from];
        if (c == ';') {
                (*at)++;
                return (sql_token) { SQL_TOKEN_SEMICOLON, rq_bytes_of(sql.data + from, 1) };
        }
        if (sql_scan_is_quote(c)) {
                *at = sql_scan_skip_quoted(sql, from);
                size_t size = *at - from;
                return (sql_token) { SQL_TOKEN_WORD, rq_bytes_of(sql.data + from + 1, size >= 2 ? size - 2 : 0) };
        }
        if (sql_scan_is_word(c)) {
                *at = sql_scan_skip_word(sql, from);
                return (sql_token) { SQL_TOKEN_WORD, rq_bytes_of(sql.data + from, *at - from) };
        }
        (*at)++;
        return (sql_token) { SQL_TOKEN_OTHER, rq_bytes_of(sql.data + from, 1) };
}

bool sql_token_is(sql_token t, const char *word) {
        return t.kind == SQL_TOKEN_WORD && sql_word_is(t.text, word);
}

bool sql_text_blank(rq_bytes sql) {
        size_t at = 0;
        sql_token t;
        do
                t = sql_text_next_token(sql, &at);
        while (t.kind == SQL_TOKEN_SEMICOLON);
        return t.kind == SQL_TOKEN_END;
}

bool sql_text_ends_in_comment(rq_bytes sql, size_t *ret_at) {
        for (size_t at = 0; (at = sql_scan_skip_plain(sql, at)) < sql.size;) {
                const sql_lexeme lexeme = sql_scan(sql, at);
                if (lexeme.open == '*') {
                        *ret_at = at;
                        return true;
                }
                at = lexeme.end;
        }
        return false;
}

static bool mentions_pragma(rq_bytes sql) {
        for (size_t i = 0; i + 6 <= sql.size; i++)
                if ((sql.data[i] | 0x20) == 'p' && strncasecmp((const char *) sql.data + i, "pragma", 6) == 0)
                        return true;
        return false;
}

/* Whether the pragma is disallowed. at: the place behind the word PRAGMA. */
static bool pragma_disallowed(rq_bytes sql, size_t at) {
        static const char *const with_value[] = { "journal_mode", "wal_autocheckpoint", "synchronous", "query_only" };
        sql_token name = sql_text_next_token(sql, &at);
        sql_token next = sql_text_next_token(sql, &at);
        if (next.kind == SQL_TOKEN_OTHER && next.text.data[0] == '.') {
                name = sql_text_next_token(sql, &at);
                next = sql_text_next_token(sql, &at);
        }
        if (sql_token_is(name, "wal_checkpoint"))
                return true;
        bool has_value = next.kind == SQL_TOKEN_OTHER && (next.text.data[0] == '=' || next.text.data[0] == '(');
        for (size_t i = 0; has_value && i < sizeof with_value / sizeof with_value[0]; i++)
                if (sql_token_is(name, with_value[i]))
                        return true;
        return false;
}

bool sql_text_pragma_disallowed(rq_bytes sql) {
        if (!mentions_pragma(sql))
                return false; /* nearly every text ends here */

        bool begins = true;
        for (size_t at = 0;;) {
                sql_token t = sql_text_next_token(sql, &at);
                if (t.kind == SQL_TOKEN_END)
                        return false;
                /* Even behind EXPLAIN a pragma has its effect when it is prepared. */
                if (begins && (sql_token_is(t, "explain") || sql_token_is(t, "query") || sql_token_is(t, "plan")))
                        continue;
                if (begins && sql_token_is(t, "pragma") && pragma_disallowed(sql, at))
                        return true;
                begins = t.kind == SQL_TOKEN_SEMICOLON;
        }
}

rq_bytes sql_text_first_word(rq_bytes sql) {
        size_t at = 0;
        sql_token t = sql_text_next_token(sql, &at);
        return t.kind == SQL_TOKEN_WORD ? t.text : (rq_bytes) {0};
}

/* Whether the statement ends at `at`, or after one optional word. */
static bool ends_after(rq_bytes sql, size_t at, const char *optional, rq_bytes *ret_rest) {
        sql_token t = sql_text_next_token(sql, &at);
        if (sql_token_is(t, optional))
                t = sql_text_next_token(sql, &at);
        if (t.kind != SQL_TOKEN_END && t.kind != SQL_TOKEN_SEMICOLON)
                return false;
        *ret_rest = t.kind == SQL_TOKEN_END ? (rq_bytes) {0} : rq_bytes_of(sql.data + at, sql.size - at);
        return true;
}

bool sql_text_is_vacuum(rq_bytes sql, rq_bytes *ret_rest) {
        size_t at = 0;
        return sql_token_is(sql_text_next_token(sql, &at), "vacuum") && ends_after(sql, at, "main", ret_rest);
}

bool sql_text_is_begin_concurrent(rq_bytes sql, rq_bytes *ret_rest) {
        size_t at = 0;
        return sql_token_is(sql_text_next_token(sql, &at), "begin") &&
               sql_token_is(sql_text_next_token(sql, &at), "concurrent") &&
               ends_after(sql, at, "transaction", ret_rest);
}

bool sql_text_has_word(rq_bytes sql, const char *word) {
        size_t at = 0;
        for (sql_token t; (t = sql_text_next_token(sql, &at)).kind != SQL_TOKEN_END;)
                if (sql_token_is(t, word))
                        return true;
        return false;
}
