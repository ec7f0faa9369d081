#include "core/sql_alter.h"

#include <strings.h>

#include "base/cleanup.h"
#include "core/sql_start.h"
#include "core/sql_text.h"

/* The next token as it stands there, quotes and all. */
static rq_bytes next_raw(rq_bytes sql, size_t *at, sql_token *ret) {
        const size_t from = sql_scan_skip_blanks(sql, *at);
        *ret = sql_text_next_token(sql, at);
        return rq_bytes_of(sql.data + from, *at - from);
}

static bool takes(rq_bytes sql, size_t *at, const char *word) {
        size_t look = *at;
        if (!sql_token_is(sql_text_next_token(sql, &look), word))
                return false;
        *at = look;
        return true;
}

static bool is_other(sql_token t, char c) { return t.kind == SQL_TOKEN_OTHER && t.text.data[0] == (uint8_t) c; }

/* Takes what is up to a comma or the end. Returns how deep it is in parentheses then; -1: it closes one too many. */
static int take_definition(rq_bytes sql, size_t *at, rq_bytes *ret, sql_token *ret_end) {
        const size_t from = *at = sql_scan_skip_blanks(sql, *at);
        size_t end = from;
        int depth = 0;
        for (;;) {
                size_t look = *at;
                const sql_token t = *ret_end = sql_text_next_token(sql, &look);
                if (t.kind == SQL_TOKEN_END || t.kind == SQL_TOKEN_SEMICOLON || (depth == 0 && is_other(t, ',')))
                        break;
                depth += is_other(t, '(') - is_other(t, ')');
                if (depth < 0)
                        break;
                *at = end = look;
        }
        *ret = rq_bytes_of(sql.data + from, end - from);
        return depth;
}

static rq_bytes take_table(rq_bytes sql, size_t *at, rq_bytes *ret_schema) {
        sql_token t;
        const rq_bytes name = next_raw(sql, at, &t);
        size_t look = *at;
        if (!is_other(sql_text_next_token(sql, &look), '.'))
                return name;
        *ret_schema = name;
        *at = look;
        return next_raw(sql, at, &t);
}

/* A name may be spelled like a keyword, if it is quoted. */
static bool takes_keyword(rq_bytes sql, size_t *at, const char *word) {
        const size_t from = sql_scan_skip_blanks(sql, *at);
        return from < sql.size && !sql_scan_is_quote(sql.data[from]) && takes(sql, at, word);
}

bool sql_table_change_read(rq_bytes sql, sql_table_change *ret) {
        rq_bytes schema;
        sql_token t;
        size_t at = 0;
        sql = sql_start(sql);
        const bool drops = takes(sql, &at, "DROP");
        if ((!drops && !takes(sql, &at, "ALTER")) || !takes(sql, &at, "TABLE"))
                return false;
        if (drops && takes_keyword(sql, &at, "IF"))
                (void) takes(sql, &at, "EXISTS");
        *ret = (sql_table_change) { .kind = SQL_DROPS_TABLE, .table = take_table(sql, &at, &schema) };
        if (drops)
                return true;
        ret->kind = takes(sql, &at, "ADD") ? SQL_ADDS_COLUMN : SQL_RENAMES_TABLE;
        if (ret->kind == SQL_ADDS_COLUMN)
                return !takes_keyword(sql, &at, "CONSTRAINT") && !takes_keyword(sql, &at, "CHECK");
        if (!takes(sql, &at, "RENAME") || !takes_keyword(sql, &at, "TO"))
                return false;
        ret->new_name = next_raw(sql, &at, &t);
        return true;
}

bool sql_alter_read(rq_bytes sql, sql_alter *ret, rq_bytes *ret_rest) {
        const int first = sql.size > 0 ? sql.data[0] | 0x20 : 0;
        size_t at = 0;
        sql_token t;
        if (first > 'a' && first <= 'z') /* nearly all statements */
                return false;
        *ret = (sql_alter) {0};
        if (!takes(sql, &at, "ALTER") || !takes(sql, &at, "TABLE"))
                return false;
        ret->table = take_table(sql, &at, &ret->schema);
        if (!takes(sql, &at, "ALTER") || !takes(sql, &at, "COLUMN"))
                return false;
        ret->column = next_raw(sql, &at, &t);
        if (t.kind != SQL_TOKEN_WORD || !takes(sql, &at, "TO"))
                return false;
        size_t look = at;
        ret->new_name = next_raw(sql, &look, &t);
        if (t.kind != SQL_TOKEN_WORD)
                return false;
        ret->is_closed = take_definition(sql, &at, &ret->definition, &t) == 0 &&
                         (t.kind == SQL_TOKEN_END || t.kind == SQL_TOKEN_SEMICOLON);
        while (t.kind != SQL_TOKEN_END && t.kind != SQL_TOKEN_SEMICOLON)
                t = sql_text_next_token(sql, &at);
        ret->text = rq_bytes_of(sql.data, at);
        if (t.kind == SQL_TOKEN_SEMICOLON)
                (void) sql_text_next_token(sql, &at);
        *ret_rest = rq_bytes_of(sql.data + at, sql.size - at);
        return true;
}

rq_err sql_alter_name(rq_bytes name, rq_buf *out) {
        const uint8_t quote = name.size >= 2 && memchr("\"'`[", name.data[0], 4) != NULL ? name.data[0] : 0;
        rq_err r = rq_buf_reserve(out, name.size + 1);
        for (size_t i = quote != 0; i < name.size - (quote != 0) && r >= 0; i++) {
                out->data[out->size++] = name.data[i];
                i += name.data[i] == quote && quote != '['; /* it stands there twice */
        }
        if (r >= 0)
                out->data[out->size++] = '\0';
        return r;
}

bool sql_alter_find(rq_bytes create, const char *column, rq_bytes *ret_definition, size_t *ret_body) {
        size_t at = 0;
        sql_token t;
        do
                t = sql_text_next_token(create, &at);
        while (t.kind != SQL_TOKEN_END && !is_other(t, '('));
        *ret_body = at - 1;
        while (t.kind != SQL_TOKEN_END) {
                RQ_CLEANUP(rq_buf_done) rq_buf name = {0};
                size_t look = at;
                const rq_bytes raw = next_raw(create, &look, &t);
                const bool is_it = t.kind == SQL_TOKEN_WORD && sql_alter_name(raw, &name) >= 0 &&
                                   strcasecmp((const char *) name.data, column) == 0;
                (void) take_definition(create, &at, ret_definition, &t);
                if (is_it)
                        return true;
                if (!is_other(t, ','))
                        return false;
                (void) sql_text_next_token(create, &at);
        }
        return false;
}
