#include "core/sql_3_40.h"

#include <stdbool.h>
#include <string.h>
#include <strings.h>

#include "core/sql_text.h"

enum { DEPTH_MAX = 128 }; /* the parser of 3.40.1 gave up at 100 */

typedef struct call {
        bool is_function; /* name(...), not a subquery or a window */
        bool is_raise;
        int arguments_wanted; /* 0: any */
        int commas;
        int tokens; /* since the last comma */
} call;

typedef struct reader {
        rq_bytes sql;
        size_t at;
        sql_token token, before;
        bool quoted, before_quoted; /* it was '...', "..." or the like */
        bool joined;                /* there is no blank between the two */
} reader;

static void next(reader *r) {
        r->before = r->token;
        r->before_quoted = r->quoted;
        const size_t begin = sql_scan_skip_blanks(r->sql, r->at);
        r->joined = begin == r->at;
        r->token = sql_text_next_token(r->sql, &r->at);
        r->quoted = r->token.kind == SQL_TOKEN_WORD && r->token.text.data != r->sql.data + begin;
}

static bool is_sign(sql_token t, char sign) { return t.kind == SQL_TOKEN_OTHER && t.text.data[0] == (uint8_t) sign; }

static bool is_keyword(const reader *r, const char *word) { return !r->quoted && sql_token_is(r->token, word); }

static bool is_any_of(const reader *r, const char *const *words) {
        for (; *words != NULL; words++)
                if (is_keyword(r, *words))
                        return true;
        return false;
}

static bool begins_with_digit(sql_token t) {
        return t.kind == SQL_TOKEN_WORD && t.text.size > 0 && t.text.data[0] >= '0' && t.text.data[0] <= '9';
}

static bool contains(rq_bytes text, const char *part) {
        return memmem(text.data, text.size, part, strlen(part)) != NULL;
}

/* Whether the token is a number such as 1_000. ?1_000, :1_000 and 0x1_0 had another meaning before. */
static bool is_number_with_underscore(const reader *r) {
        const bool variable = r->joined && r->before.kind == SQL_TOKEN_OTHER &&
                              strchr("?:@#", r->before.text.data[0]) != NULL;
        return !r->quoted && !variable && begins_with_digit(r->token) && contains(r->token.text, "_") &&
               !(r->token.text.size > 1 && (r->token.text.data[1] | 0x20) == 'x');
}

/* ALTER TABLE: ADD CONSTRAINT, ADD CHECK, DROP CONSTRAINT, ALTER COLUMN. */
static bool is_new_alter(reader r) {
        static const char *const added[] = { "constraint", "check", NULL };
        next(&r); /* TABLE */
        next(&r);
        next(&r);
        if (is_sign(r.token, '.')) {
                next(&r);
                next(&r);
        }
        if (is_keyword(&r, "alter"))
                return true;
        const bool adds = is_keyword(&r, "add"), drops = is_keyword(&r, "drop");
        next(&r);
        return (adds && is_any_of(&r, added)) || (drops && is_keyword(&r, "constraint"));
}

static bool is_reindex_expressions(reader r) {
        next(&r);
        const bool expressions = is_keyword(&r, "expressions");
        next(&r);
        return expressions && (r.token.kind == SQL_TOKEN_END || r.token.kind == SQL_TOKEN_SEMICOLON);
}

/* CREATE VIRTUAL TABLE ... USING fts5(..., locale = 1) */
static bool has_new_fts5_option(reader r) {
        static const char *const options[] = { "contentless_delete", "contentless_unindexed", "locale", "tokendata",
                                               NULL };
        bool fts5 = false;
        for (next(&r); r.token.kind != SQL_TOKEN_END && r.token.kind != SQL_TOKEN_SEMICOLON; next(&r)) {
                fts5 |= is_keyword(&r, "fts5") && sql_token_is(r.before, "using");
                if (fts5 && is_any_of(&r, options)) {
                        reader after = r;
                        next(&after);
                        if (is_sign(after.token, '='))
                                return true;
                }
                if (fts5 && r.quoted && contains(r.token.text, "trigram") &&
                    contains(r.token.text, "remove_diacritics"))
                        return true;
        }
        return false;
}

/* INSERT INTO docs(docs, rank) VALUES('secure-delete', 1) */
static bool is_new_fts5_command(reader r) {
        sql_token name = {0};
        for (next(&r); r.token.kind != SQL_TOKEN_END && !is_sign(r.token, '('); next(&r))
                name = r.token;
        next(&r);
        if (name.kind != SQL_TOKEN_WORD || r.token.kind != SQL_TOKEN_WORD || name.text.size != r.token.text.size ||
            strncasecmp((const char *) name.text.data, (const char *) r.token.text.data, name.text.size) != 0)
                return false;
        for (; r.token.kind != SQL_TOKEN_END && r.token.kind != SQL_TOKEN_SEMICOLON; next(&r))
                if (r.quoted && (sql_token_is(r.token, "secure-delete") || sql_token_is(r.token, "insttoken")))
                        return true;
        return false;
}

static const char *of_statement(reader r) {
        next(&r);
        if (is_keyword(&r, "alter") && is_new_alter(r))
                return "this form of ALTER TABLE";
        if (is_keyword(&r, "reindex") && is_reindex_expressions(r))
                return "REINDEX EXPRESSIONS";
        if (is_keyword(&r, "create") && has_new_fts5_option(r))
                return "this option of FTS5";
        if ((is_keyword(&r, "insert") || is_keyword(&r, "replace")) && is_new_fts5_command(r))
                return "this command of FTS5";
        return NULL;
}

/* Begins a call. r is at the parenthesis. */
static call begin_call(reader r) {
        static const char *const other[] = { "select", "with", "values", NULL };
        const bool word = r.before.kind == SQL_TOKEN_WORD, keyword = word && !r.before_quoted;
        const bool window = keyword && (sql_token_is(r.before, "over") || sql_token_is(r.before, "as"));
        const sql_token name = r.before;
        next(&r);
        return (call) {
                .is_function = word && !window && !is_any_of(&r, other),
                .is_raise = keyword && sql_token_is(name, "raise"),
                .arguments_wanted = !word                              ? 0
                                    : sql_token_is(name, "iif")        ? 3
                                    : sql_token_is(name, "json_valid") ? 1
                                                                       : 0,
        };
}

static const char *of_call(const call *c) {
        if (c->arguments_wanted > 0 && c->commas + 1 != c->arguments_wanted)
                return "this number of arguments";
        return c->is_raise && c->commas == 1 && c->tokens > 1 ? "an expression in RAISE()" : NULL;
}

const char *sql_3_40_refuses(rq_bytes sql) {
        call calls[DEPTH_MAX] = {0};
        size_t depth = 0;
        reader r = { .sql = sql };
        const char *refused = of_statement(r);
        for (next(&r); refused == NULL && r.token.kind != SQL_TOKEN_END; next(&r)) {
                if (is_number_with_underscore(&r))
                        return "a number with underscores";
                if (is_keyword(&r, "order") && calls[depth].is_function)
                        return "ORDER BY in the arguments of a function";
                if (is_sign(r.token, ')') && depth > 0) {
                        refused = of_call(&calls[depth--]);
                } else if (is_sign(r.token, ',')) {
                        calls[depth].commas++;
                        calls[depth].tokens = 0;
                        continue;
                }
                calls[depth].tokens++;
                if (calls[depth].is_raise && calls[depth].commas == 1 && begins_with_digit(r.token) && !r.quoted)
                        return "an expression in RAISE()";
                if (is_sign(r.token, '(')) {
                        if (++depth == DEPTH_MAX)
                                return "such deep nesting";
                        calls[depth] = begin_call(r);
                }
        }
        return refused;
}
