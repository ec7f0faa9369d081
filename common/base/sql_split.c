#include "base/sql_split.h"

#include "base/sql_scan.h"

/* Whether more text could extend the lexeme at `at`, or turn it into a comment. */
static bool may_continue(rq_bytes text, size_t at, sql_lexeme lexeme) {
        if (lexeme.open != 0)
                return true;
        return lexeme.end == text.size &&
               (lexeme.kind == SQL_LEXEME_WORD ||
                (lexeme.kind == SQL_LEXEME_SYMBOL && (text.data[at] == '-' || text.data[at] == '/')));
}

/* [EXPLAIN [QUERY PLAN]] CREATE [TEMP | TEMPORARY] TRIGGER */
static void judge_word(sql_split *s, rq_bytes word) {
        static const char *const before[] = { "explain", "query", "plan", "create", "temp", "temporary" };
        if (s->is_other || s->is_trigger)
                return;
        s->is_trigger = sql_word_is(word, "trigger");
        bool may_be = s->is_trigger;
        for (size_t i = 0; i < sizeof before / sizeof before[0]; i++)
                may_be |= sql_word_is(word, before[i]);
        s->is_other = !may_be;
}

static void note_token(sql_split *s, sql_lexeme_kind kind, rq_bytes token) {
        uint8_t c = token.data[0];
        if (kind == SQL_LEXEME_COMMENT || kind == SQL_LEXEME_BLANK)
                return;
        if (kind == SQL_LEXEME_WORD)
                judge_word(s, token);
        else if (c != ';')
                s->is_other |= !s->is_trigger;
        s->behind_end = s->behind_semicolon && sql_word_is(token, "end");
        s->behind_semicolon = c == ';';
}

bool sql_split_next(sql_split *s, rq_bytes text, bool whole, size_t *ret_size, bool *ret_open) {
        while (s->at < text.size) {
                if (s->is_other && (s->at = sql_scan_skip_plain(text, s->at)) == text.size)
                        break;
                const sql_lexeme lexeme = sql_scan(text, s->at);
                const size_t end = lexeme.end;
                if (!whole && may_continue(text, s->at, lexeme))
                        return false;
                bool ends = text.data[s->at] == ';' && (!s->is_trigger || s->behind_end);
                note_token(s, lexeme.kind, rq_bytes_of(text.data + s->at, end - s->at));
                s->at = end;
                if (!ends)
                        continue;
                *s = (sql_split) {0};
                *ret_size = end;
                *ret_open = false;
                return true;
        }
        if (!whole || text.size == 0)
                return false;
        *s = (sql_split) {0};
        *ret_size = text.size;
        *ret_open = true;
        return true;
}
