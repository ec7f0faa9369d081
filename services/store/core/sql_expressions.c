#include "core/sql_expressions.h"

#include "core/sql_text.h"

static bool is_symbol(sql_token t, uint8_t symbol) { return t.kind == SQL_TOKEN_OTHER && t.text.data[0] == symbol; }

static bool opens_at(rq_bytes sql, size_t at) { return is_symbol(sql_text_next_token(sql, &at), '('); }

/* Moves *at from an opening parenthesis past its partner. Returns whether REGEXP is between them. */
static bool skip_group(rq_bytes sql, size_t *at) {
        bool has_regexp = false;
        size_t depth = 0;
        do {
                const sql_token t = sql_text_next_token(sql, at);
                if (t.kind == SQL_TOKEN_END)
                        return false;
                has_regexp |= sql_token_is(t, "regexp") || sql_token_is(t, "regexp_like");
                depth += is_symbol(t, '(');
                depth -= is_symbol(t, ')');
        } while (depth > 0);
        return has_regexp;
}

bool sql_expressions_next_regexp(rq_bytes sql, size_t *at, sql_expression *ret_expression) {
        while ((*at = sql_scan_skip_blanks(sql, *at)) < sql.size) {
                const bool is_quoted = sql_scan_is_quote(sql.data[*at]);
                const sql_token t = sql_text_next_token(sql, at);
                const bool is_check = sql_token_is(t, "CHECK");
                if (t.kind == SQL_TOKEN_END)
                        break;
                if (is_quoted || !(is_check || sql_token_is(t, "AS")) || !opens_at(sql, *at))
                        continue;
                const size_t from = sql_scan_skip_blanks(sql, *at);
                if (skip_group(sql, at)) {
                        *ret_expression = (sql_expression) { is_check, rq_bytes_of(sql.data + from, *at - from) };
                        return true;
                }
        }
        return false;
}

bool sql_expressions_call(rq_bytes sql, const char *function) {
        size_t at = 0;
        for (sql_token t; (t = sql_text_next_token(sql, &at)).kind != SQL_TOKEN_END;)
                if (sql_token_is(t, function) && opens_at(sql, at))
                        return true;
        return false;
}
