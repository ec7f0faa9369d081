#include "core/sql_hint.h"

#include <strings.h>

#include "base/assert.h"
#include "base/sql_pragma.h"
#include "base/sql_rollback.h"
#include "base/sql_scan.h"
#include "base/sql_split.h"

static rq_bytes skip(rq_bytes s, size_t n) { return n == 0 ? s : rq_bytes_of(s.data + n, s.size - n); }

/* Skips blanks, comments and empty statements. */
static inline rq_bytes skip_nothing(rq_bytes s) {
        size_t at = 0;
        while (at < s.size && (!sql_scan_is_word(s.data[at]) || s.data[at] >= 0x80 /* a byte order mark */)) {
                const uint8_t c = s.data[at];
                const size_t end = c == ';' || sql_scan_is_space(c) ? at + 1 : sql_scan_skip_space(s, at);
                if (end == at)
                        break;
                at = end;
        }
        return skip(s, at);
}

/* Takes the word at the start. */
static inline rq_bytes take_word(rq_bytes *s) {
        const size_t n = sql_scan_skip_word(*s, 0);
        rq_bytes word = rq_bytes_of(s->data, n);
        *s = skip(*s, n);
        return word;
}

/* As sql_word_is() for a keyword in lower case, without a call: a text may have millions of statements. */
static inline bool is_keyword(rq_bytes word, const char *keyword) {
        size_t i = 0;
        if (word.size != strlen(keyword))
                return false;
        while (i < word.size && (word.data[i] | 0x20) == (uint8_t) keyword[i])
                i++;
        return i == word.size;
}

bool sql_is_empty(rq_bytes sql) { return skip_nothing(sql).size == 0; }

bool sql_may_be_read(rq_bytes sql) {
        rq_bytes rest = skip_nothing(sql);
        if (rest.size == 0)
                return true;
        rq_bytes word = take_word(&rest);
        return sql_word_is(word, "select") || sql_word_is(word, "values") || sql_word_is(word, "with") ||
               sql_word_is(word, "explain") || sql_word_is(word, "pragma");
}

bool sql_is_plain_read(rq_bytes sql) {
        rq_bytes rest = skip_nothing(sql);
        rq_bytes word = take_word(&rest);
        return word.size == 0 || is_keyword(word, "select") || is_keyword(word, "values") ||
               is_keyword(word, "explain");
}

bool sql_is_refused_pragma(rq_bytes sql) {
        sql_pragma pragma;
        return sql_pragma_read(sql, &pragma) && sql_pragma_is_disallowed(&pragma);
}

static const struct { const char *name, *text[2], *answer[2];
} settings[] = {
#define SETTING(name)                                                                                                  \
        {                                                                                                              \
                name, { "PRAGMA " name "=OFF", "PRAGMA " name "=ON" }, { "SELECT 0 AS " name, "SELECT 1 AS " name }    \
        }
        [SQL_FOREIGN_KEYS] = SETTING("foreign_keys"),
        [SQL_IGNORE_CHECKS] = SETTING("ignore_check_constraints"),
        [SQL_LEGACY_ALTER] = SETTING("legacy_alter_table"),
        [SQL_RECURSIVE_TRIGGERS] = SETTING("recursive_triggers"),
#undef SETTING
};

sql_setting sql_setting_of(rq_bytes sql, sql_setting_act *ret_act) {
        sql_pragma pragma;
        if (!sql_pragma_read(skip_nothing(sql), &pragma) || !sql_is_empty(pragma.rest) ||
            (pragma.schema.size > 0 && !sql_word_is(pragma.schema, "main")))
                return SQL_SETTINGS;
        const sql_boolean value = sql_pragma_boolean(pragma.value);
        if (pragma.has_value && value == SQL_BOOLEAN_UNKNOWN) /* it may be a syntax error */
                return SQL_SETTINGS;
        *ret_act = !pragma.has_value ? SQL_ASKS : value == SQL_BOOLEAN_ON ? SQL_SETS_ON : SQL_SETS_OFF;
        size_t i = 0;
        while (i < SQL_SETTINGS && !sql_word_is(pragma.name, settings[i].name))
                i++;
        return (sql_setting) i;
}

const char *sql_setting_text(sql_setting setting, bool on) { return settings[setting].text[on]; }
const char *sql_setting_answer(sql_setting setting, bool on) { return settings[setting].answer[on]; }

/* Takes the next word, behind blanks and comments. A quoted text is one word. */
static rq_bytes next_word(rq_bytes *rest) {
        *rest = skip_nothing(*rest);
        if (rest->size == 0 || !sql_scan_is_quote(rest->data[0]))
                return take_word(rest);
        const rq_bytes word = rq_bytes_of(rest->data, sql_scan_skip_quoted(*rest, 0));
        *rest = skip(*rest, word.size);
        return word;
}

static rq_bytes take_savepoint_name(rq_bytes *rest) {
        const rq_bytes word = next_word(rest);
        return sql_word_is(word, "savepoint") ? next_word(rest) : word;
}

/* Returns what follows the statement at the start. SQLite stops at a NUL. */
static rq_bytes skip_statement(rq_bytes sql) {
        const size_t size = sql_split_first(sql);
        return skip(sql, size > 0 && memchr(sql.data, '\0', size) != NULL ? sql.size : size);
}

/* Whether the text holds no other statement. */
static bool is_alone(rq_bytes sql) { return sql_is_empty(skip_statement(skip_nothing(sql))); }

/* Takes the words that say what a statement does to its transaction. */
static inline sql_move take_move(rq_bytes *rest, rq_bytes *ret_name) {
        const rq_bytes word = take_word(rest);
        if (is_keyword(word, "begin"))
                return SQL_BEGIN;
        if (is_keyword(word, "commit") || is_keyword(word, "end"))
                return SQL_COMMIT;
        if (is_keyword(word, "savepoint") || is_keyword(word, "release")) {
                *ret_name = take_savepoint_name(rest);
                return is_keyword(word, "savepoint") ? SQL_SAVEPOINT : SQL_RELEASE;
        }
        if (!is_keyword(word, "rollback"))
                return SQL_STAYS;
        const sql_rollback_form form = sql_rollback_read(rest);
        if (form != SQL_ROLLBACK_IS_PARTIAL)
                return form == SQL_ROLLBACK_IS_WHOLE ? SQL_ROLLBACK : SQL_STAYS;
        *ret_name = take_savepoint_name(rest);
        return SQL_ROLLBACK_TO;
}

/* at: the text from the statement's first word on. */
static inline sql_move move_of(rq_bytes at, rq_bytes *ret_name) {
        rq_bytes name = {0};
        const sql_move move = take_move(&at, &name);
        const bool moves = move != SQL_STAYS && !sql_hides_statement(at);
        *ret_name = moves ? name : (rq_bytes) {0};
        return moves ? move : SQL_STAYS;
}

sql_move sql_move_of(rq_bytes sql, rq_bytes *ret_name) {
        const rq_bytes at = skip_nothing(sql);
        const sql_move move = move_of(at, ret_name);
        if (move == SQL_STAYS || is_alone(at))
                return move;
        *ret_name = (rq_bytes) {0};
        return SQL_STAYS;
}

/* The rows after VALUES, or 1. Moves *at to the end of the statement. */
static uint32_t count_rows(rq_bytes sql, size_t *at) {
        uint32_t rows = 0, depth = 0;
        bool in_values = false;
        while (*at < sql.size && sql.data[*at] != ';') {
                const uint8_t c = sql.data[*at];
                const sql_lexeme lexeme = sql_scan(sql, *at);
                if (depth == 0 && lexeme.kind == SQL_LEXEME_WORD)
                        in_values = sql_word_is(rq_bytes_of(sql.data + *at, lexeme.end - *at), "values");
                rows += c == '(' && depth == 0 && in_values;
                depth += c == '(';
                depth -= c == ')' && depth > 0;
                *at = lexeme.end;
        }
        return rows > 0 ? rows : 1;
}

void insert_plan_add(insert_plan *plan, rq_bytes sql) {
        rq_bytes rest = skip_nothing(sql);
        const rq_bytes word = take_word(&rest);
        if (sql_word_is(word, "create") || sql_word_is(word, "alter") || sql_word_is(word, "drop")) {
                plan->changes_schema = true;
                return;
        }
        if ((sql_word_is(word, "select") || sql_word_is(word, "update")) && memchr(sql.data, ';', sql.size) == NULL)
                return;
        size_t at = 0;
        for (uint32_t table; (table = sql_next_insert_table(sql, &at)) != 0;) {
                size_t i = 0;
                while (i < plan->count && plan->inserts[i].table != table)
                        i++;
                if (i == ID_FLOORS_MAX)
                        continue;
                plan->count += i == plan->count;
                plan->inserts[i].table = table;
                plan->inserts[i].rows += count_rows(sql, &at);
        }
}

uint32_t sql_shape_hash(rq_bytes sql) {
        enum { HASHED_BYTES_MAX = 1024, HASHED_WORDS_MAX = 32 };
        uint32_t hash = 1;
        sql.size = sql.size < HASHED_BYTES_MAX ? sql.size : HASHED_BYTES_MAX;
        for (size_t at = 0, words = 0; at < sql.size && words < HASHED_WORDS_MAX;) {
                const uint8_t c = sql.data[at];
                const sql_lexeme lexeme = sql_scan(sql, at);
                if ((lexeme.kind == SQL_LEXEME_WORD && (c < '0' || c > '9')) ||
                    (lexeme.kind == SQL_LEXEME_QUOTED && c != '\'')) {
                        hash = hash * 31 + table_name_hash(rq_bytes_of(sql.data + at, lexeme.end - at));
                        words++;
                }
                at = lexeme.end;
        }
        return hash;
}

bool sql_next_statement(sql_walk *w, rq_bytes *ret_at, sql_move *ret_move, rq_bytes *ret_name) {
        const rq_bytes at = w->rest = skip_nothing(w->rest);
        if (at.size == 0)
                return false;
        w->rest = skip_statement(at);
        *ret_at = at;
        *ret_move = move_of(at, ret_name);
        return true;
}

/* holds: gets the text from a statement on. */
static bool any_statement(rq_bytes sql, bool (*holds)(rq_bytes at)) {
        sql_walk walk = { .rest = sql };
        rq_bytes at, name;
        sql_move move;
        while (sql_next_statement(&walk, &at, &move, &name))
                if (holds(at))
                        return true;
        return false;
}

static bool is_more_than_read(rq_bytes at) { return !sql_is_plain_read(at); }

bool sql_only_reads(rq_bytes sql) { return !any_statement(sql, is_more_than_read); }

static bool changes_rows(rq_bytes verb) {
        return sql_word_is(verb, "insert") || sql_word_is(verb, "replace") || sql_word_is(verb, "update") ||
               sql_word_is(verb, "delete");
}

/* The verb of WITH is the first word that follows a closing parenthesis at the top level, other than AS. */
static bool is_write(rq_bytes at) {
        rq_bytes rest = at;
        if (!is_keyword(take_word(&rest), "with"))
                return !sql_may_be_read(at);
        size_t depth = 0;
        for (size_t i = 0; i < rest.size && rest.data[i] != ';'; i = sql_scan(rest, i).end) {
                depth += rest.data[i] == '(';
                if (rest.data[i] != ')' || --depth > 0)
                        continue;
                rq_bytes after = skip(rest, sql_scan_skip_space(rest, i + 1));
                const rq_bytes word = take_word(&after);
                if (word.size > 0 && !is_keyword(word, "as"))
                        return changes_rows(word);
        }
        return false;
}

bool sql_has_write(rq_bytes sql) { return any_statement(sql, is_write); }

bool sql_ends_transaction(rq_bytes sql) {
        rq_bytes name;
        const sql_move move = sql_move_of(sql, &name);
        return move == SQL_COMMIT || move == SQL_ROLLBACK;
}

bool sql_only_changes_rows(rq_bytes sql) {
        rq_bytes rest = skip_nothing(sql);
        if (!changes_rows(take_word(&rest)))
                return false;
        const uint8_t *semicolon = memchr(rest.data, ';', rest.size);
        return semicolon == NULL || semicolon + 1 == rest.data + rest.size || is_alone(sql);
}

static bool can_make_temporary(rq_bytes at) {
        sql_pragma pragma;
        if (sql_pragma_read(at, &pragma))
                return pragma.has_value && sql_word_is(pragma.schema, "temp");
        const rq_bytes verb = take_word(&at);
        return verb.size == 0 || is_keyword(verb, "create") || is_keyword(verb, "analyze");
}

bool sql_may_make_temporary(rq_bytes sql) {
        return sql.size > 0 && !sql_only_changes_rows(sql) && sql_mentions(sql, "temp") &&
               any_statement(sql, can_make_temporary);
}

bool sql_mentions(rq_bytes sql, const char *word) {
        const uint32_t lower = 0x20202020;
        const size_t size = strlen(word);
        uint32_t start, here;
        rq_assert(size >= sizeof start);
        memcpy(&start, word, sizeof start);
        for (size_t i = 0; i + size <= sql.size; i++) {
                memcpy(&here, sql.data + i, sizeof here);
                if ((here | lower) == (start | lower) && strncasecmp((const char *) sql.data + i, word, size) == 0)
                        return true;
        }
        return false;
}
