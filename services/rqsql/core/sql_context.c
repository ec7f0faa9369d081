#include "core/sql_context.h"

#include "base/sql_scan.h"

typedef enum token_kind { TOKEN_END, TOKEN_WORD, TOKEN_NAME /* in quotes */, TOKEN_TEXT /* or a comment */,
                          TOKEN_SIGN } token_kind;
typedef struct token { token_kind kind; size_t at, end; rq_bytes text; } token;

static token next_token(rq_bytes text, size_t at) {
        while (at < text.size && sql_scan_is_space(text.data[at]))
                at++;
        if (at >= text.size)
                return (token) { .kind = TOKEN_END, .at = text.size, .end = text.size };
        const sql_lexeme lexeme = sql_scan(text, at);
        /* The end of the text lies inside an open lexeme. */
        token t = { .kind = TOKEN_SIGN, .at = at, .end = lexeme.end + (lexeme.open != 0) };
        if (lexeme.kind == SQL_LEXEME_COMMENT || text.data[at] == '\'') {
                t.kind = TOKEN_TEXT;
        } else if (lexeme.kind == SQL_LEXEME_QUOTED) {
                t.kind = TOKEN_NAME;
                if (lexeme.open == 0)
                        t.text = rq_bytes_of(text.data + at + 1, t.end - at - 2);
        } else if (lexeme.kind == SQL_LEXEME_WORD) {
                t.kind = TOKEN_WORD;
                t.text = rq_bytes_of(text.data + at, t.end - at);
        }
        return t;
}

static bool is_before_table(const token *t) {
        static const char *const words[] = { "from", "join", "into", "update", "table" };
        for (size_t i = 0; t->kind == TOKEN_WORD && i < sizeof words / sizeof words[0]; i++)
                if (sql_word_is(t->text, words[i]))
                        return true;
        return false;
}

static bool is_name(const token *t) { return t->kind == TOKEN_WORD || t->kind == TOKEN_NAME; }

static void add_table(sql_context *c, rq_bytes text, const token *table) {
        token next = next_token(text, table->end);
        if (next.kind == TOKEN_WORD && sql_word_is(next.text, "as"))
                next = next_token(text, next.end);
        if (c->table_count == SQL_CONTEXT_TABLES)
                return;
        c->tables[c->table_count].name = table->text;
        c->tables[c->table_count++].other = is_name(&next) ? next.text : (rq_bytes) {0};
}

sql_context sql_context_at(rq_bytes text, size_t at) {
        sql_context c = {0};
        token before = {0}, last = {0}, t; /* last: the one before that */
        for (size_t from = 0; (t = next_token(text, from)).kind != TOKEN_END; from = t.end) {
                const bool is_behind = t.at >= at;
                if (t.kind == TOKEN_TEXT || t.kind == TOKEN_NAME)
                        c.is_text |= t.at < at && at < t.end;
                if (t.kind == TOKEN_TEXT)
                        continue;
                if (t.kind == TOKEN_SIGN && text.data[t.at] == ';') {
                        if (is_behind)
                                break;
                        c = (sql_context) {0};
                        before = last = (token) {0};
                        continue;
                }
                const bool is_listed = before.kind == TOKEN_SIGN && text.data[before.at] == ',';
                if (is_name(&t) && t.at != at && (is_before_table(&before) || is_listed))
                        add_table(&c, text, &t);
                if (is_behind) {
                        before = t;
                        continue;
                }
                last = before;
                before = t;
                c.wants_table = is_before_table(&t);
                const bool is_point = t.kind == TOKEN_SIGN && text.data[t.at] == '.' && t.end == at;
                c.owner = is_point && is_name(&last) && last.end == t.at ? last.text : (rq_bytes) {0};
        }
        return c;
}
