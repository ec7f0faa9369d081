#include "base/sql_split.h"

#include "base/assert.h"
#include "base/sql_scan.h"

/* A trigger is [EXPLAIN [QUERY PLAN]] CREATE [TEMP | TEMPORARY] TRIGGER ... ; END ;
 * Any other statement ends at its first semicolon. */
typedef enum phase { AT_START, AFTER_EXPLAIN, AFTER_CREATE, IN_OTHER, IN_TRIGGER, AFTER_SEMICOLON, AFTER_END } phase;

static bool is_query_plan(rq_bytes word) { return sql_word_is(word, "query") || sql_word_is(word, "plan"); }
static bool is_temporary(rq_bytes word) { return sql_word_is(word, "temp") || sql_word_is(word, "temporary"); }

/* token: not a semicolon. */
static inline phase phase_after(phase before, rq_bytes token) {
        switch (before) {
        case AT_START:
                return sql_word_is(token, "create") ? AFTER_CREATE : sql_word_is(token, "explain") ? AFTER_EXPLAIN
                                                                                                   : IN_OTHER;
        case AFTER_EXPLAIN:
                return sql_word_is(token, "create") ? AFTER_CREATE : is_query_plan(token) ? before : IN_OTHER;
        case AFTER_CREATE: return sql_word_is(token, "trigger") ? IN_TRIGGER : is_temporary(token) ? before : IN_OTHER;
        case IN_OTHER: return IN_OTHER;
        case AFTER_SEMICOLON: return sql_word_is(token, "end") ? AFTER_END : IN_TRIGGER;
        case IN_TRIGGER:
        case AFTER_END: break;
        }
        return IN_TRIGGER;
}

static phase phase_in_0_6(phase before, rq_bytes token) {
        if (before >= IN_OTHER)
                return phase_after(before, token);
        const bool may_precede = sql_word_is(token, "explain") || sql_word_is(token, "create") || is_query_plan(token);
        return may_precede ? AFTER_CREATE : phase_after(AFTER_CREATE, token);
}

/* Whether more text could extend the lexeme, or turn it into a comment. */
static bool may_continue(rq_bytes text, size_t at, sql_lexeme lexeme) {
        return lexeme.end == text.size &&
               (lexeme.kind == SQL_LEXEME_WORD ||
                (lexeme.kind == SQL_LEXEME_SYMBOL && (text.data[at] == '-' || text.data[at] == '/')));
}

/* Moves past a lexeme whose content begins at `content`. The final * of an open comment is read again. */
static void pass(sql_split *s, rq_bytes text, size_t content, sql_lexeme lexeme) {
        s->open = lexeme.open;
        s->at = lexeme.end - (lexeme.open == '*' && lexeme.end > content && text.data[lexeme.end - 1] == '*');
}

/* For phases in which only a semicolon matters. Stops at one, or at the end, or at a lexeme that reaches the end. */
static size_t skip_to_semicolon(rq_bytes text, size_t at) {
        while ((at = sql_scan_skip_plain(text, at)) < text.size && text.data[at] != ';') {
                const size_t end = sql_scan(text, at).end;
                if (end == text.size)
                        break;
                at = end;
        }
        return at;
}

/* Reads the lexeme at s->at, which is no semicolon. False: more text is needed. */
static bool take_lexeme(sql_split *s, rq_bytes text) {
        const size_t at = s->at;
        s->is_ahead = false;
        if (!s->has_rules_of_0_6 && (s->at += sql_scan_unusual_blank_size(text, at)) > at)
                return true;
        const sql_lexeme lexeme = sql_scan(text, at);
        s->is_ahead = may_continue(text, at, lexeme);
        if (s->is_ahead)
                return false;
        pass(s, text, at + strlen("/*"), lexeme);
        const rq_bytes token = rq_bytes_of(text.data + at, lexeme.end - at);
        if (lexeme.kind != SQL_LEXEME_BLANK && lexeme.kind != SQL_LEXEME_COMMENT)
                s->phase = (uint8_t) (s->has_rules_of_0_6 ? phase_in_0_6(s->phase, token)
                                                          : phase_after(s->phase, token));
        return s->open == 0;
}

size_t sql_split_next(sql_split *s, rq_bytes text) {
        rq_assert(s->at <= text.size);
        if (s->open != 0 && s->at < text.size)
                pass(s, text, s->at, sql_scan_resume(text, s->at, s->open));
        for (bool continues = s->open == 0; continues;) {
                if (s->phase == IN_OTHER || s->phase == IN_TRIGGER)
                        s->at = skip_to_semicolon(text, s->at);
                if (s->at == text.size)
                        break;
                if (text.data[s->at] != ';') {
                        continues = take_lexeme(s, text);
                } else if (s->phase == IN_TRIGGER || s->phase == AFTER_SEMICOLON) {
                        s->phase = AFTER_SEMICOLON;
                        s->at++;
                } else {
                        const size_t size = s->at + 1;
                        *s = (sql_split) { .has_rules_of_0_6 = s->has_rules_of_0_6 };
                        return size;
                }
        }
        return 0;
}

/* A switch and not a table, because a text may have millions of words. */
static bool begins_statement(rq_bytes word) {
        switch (word.data[0] | 0x20) {
        case 'a': return sql_word_is(word, "alter") || sql_word_is(word, "analyze") || sql_word_is(word, "attach");
        case 'b': return sql_word_is(word, "begin");
        case 'c': return sql_word_is(word, "commit") || sql_word_is(word, "create");
        case 'd': return sql_word_is(word, "delete") || sql_word_is(word, "detach") || sql_word_is(word, "drop");
        case 'e': return sql_word_is(word, "end") || sql_word_is(word, "explain");
        case 'i': return sql_word_is(word, "insert");
        case 'p': return sql_word_is(word, "pragma");
        case 'r':
                return sql_word_is(word, "reindex") || sql_word_is(word, "release") || sql_word_is(word, "replace") ||
                       sql_word_is(word, "rollback");
        case 's': return sql_word_is(word, "savepoint") || sql_word_is(word, "select");
        case 'u': return sql_word_is(word, "update");
        case 'v': return sql_word_is(word, "vacuum") || sql_word_is(word, "values");
        default: return false;
        }
}

static bool is_statement_end(rq_bytes text, size_t at) {
        return at == text.size || text.data[at] == ';' || text.data[at] == '\0';
}

/* Of BEGIN and COMMIT, in SQLite and in other databases. */
static bool is_transaction_word(rq_bytes word) {
        static const char *const words[] = {
                "transaction", "deferred", "immediate", "exclusive", "concurrent", "readonly", "read", "only", "write",
                "work", "tran", "isolation", "level", "serializable", "repeatable", "committed", "uncommitted",
                "deferrable", "not", "and", "no", "chain", "release",
        };
        for (size_t i = 0; i < sizeof words / sizeof words[0]; i++)
                if (sql_word_is(word, words[i]))
                        return true;
        return false;
}

static bool is_joining(rq_bytes token) { return token.size == 1 && strchr("=(),", token.data[0]) != NULL; }

/* An item is a name, or a pragma's name with its value: tokens that touch, or are joined by a symbol. */
bool sql_hides_statement(rq_bytes rest) {
        rq_bytes before = {0};
        unsigned unknown_items = 0;
        for (size_t at = sql_scan_skip_space(rest, 0); !is_statement_end(rest, at);) {
                const rq_bytes token = rq_bytes_of(rest.data + at, sql_scan(rest, at).end - at);
                const bool begins_item = !is_joining(token) && !is_joining(before) &&
                                         (before.size == 0 || before.data + before.size < token.data);
                at = sql_scan_skip_space(rest, at + token.size);
                /* The last word may be the transaction's name, or that of MySQL's COMMIT RELEASE. */
                const bool may_be_last = sql_word_is(token, "release") ||
                                         (sql_word_is(before, "transaction") && !sql_word_is(token, "commit"));
                if (begins_statement(token) && !(may_be_last && is_statement_end(rest, at)))
                        return true;
                if (sql_word_is(before, "and") && sql_word_is(token, "chain")) /* it implies a BEGIN */
                        return true;
                const bool is_shell_command = token.data[0] == '.' || token.data[0] == '\\';
                if (begins_item && !is_transaction_word(token) && (is_shell_command || ++unknown_items > 1))
                        return true;
                before = token;
        }
        return false;
}
