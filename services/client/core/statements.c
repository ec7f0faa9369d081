#include "core/statements.h"

#include <strings.h>

#include "base/sql_pragma.h"
#include "base/sql_rollback.h"
#include "base/sql_scan.h"

/* The next word at *at, or an empty one if something else comes. */
static rq_bytes next_word(rq_bytes text, size_t *at) {
        const size_t start = sql_scan_skip_space(text, *at);
        *at = sql_scan_skip_word(text, start);
        return rq_bytes_of(text.data + start, *at - start);
}

statement_kind statement_kind_of(rq_bytes text) {
        size_t at = 0;
        const rq_bytes word = next_word(text, &at);
        if (word.size == 0)
                return at == text.size || (text.data[at] == ';' && at + 1 == text.size) ? STATEMENT_EMPTY
                                                                                        : STATEMENT_OTHER;
        if (sql_word_is(word, "begin"))
                return STATEMENT_BEGIN;
        if (sql_word_is(word, "commit") || sql_word_is(word, "end"))
                return STATEMENT_COMMIT;
        if (sql_word_is(word, "create") || sql_word_is(word, "alter") || sql_word_is(word, "drop"))
                return STATEMENT_SCHEMA;
        if (!sql_word_is(word, "rollback"))
                return STATEMENT_OTHER;
        rq_bytes rest = rq_bytes_of(text.data + at, text.size - at);
        return sql_rollback_read(&rest) == SQL_ROLLBACK_IS_WHOLE ? STATEMENT_ROLLBACK : STATEMENT_OTHER;
}

bool statement_tunes(rq_bytes text) {
        sql_pragma p;
        return sql_pragma_read(text, &p) && (sql_word_is(p.name, "journal_mode") ||
                                             sql_word_is(p.name, "locking_mode") || sql_word_is(p.name, "encoding"));
}

bool statement_adds_rows(rq_bytes text) {
        size_t at = 0;
        const rq_bytes word = next_word(text, &at);
        return sql_word_is(word, "insert") || sql_word_is(word, "replace");
}

/* Makes *name the name at *at, which may be in quotes. */
static bool next_name(rq_bytes text, size_t *at, rq_buf *name) {
        const rq_bytes word = next_word(text, at);
        name->size = 0;
        if (word.size > 0)
                return rq_buf_append_bytes(name, word) >= 0;
        if (*at == text.size || !sql_scan_is_quote(text.data[*at]))
                return false;
        const uint8_t end = text.data[*at] == '[' ? ']' : text.data[*at];
        while (++*at < text.size) {
                if (text.data[*at] == end && (++*at == text.size || text.data[*at] != end || end == ']'))
                        return true;
                if (rq_buf_append(name, text.data + *at, 1) < 0)
                        return false;
        }
        return false;
}

static bool skip_symbol(rq_bytes text, size_t *at, char symbol) {
        *at = sql_scan_skip_space(text, *at);
        const bool is_there = *at < text.size && text.data[*at] == symbol;
        *at += is_there;
        return is_there;
}

/* Drops the schema of schema.name. */
static bool next_qualified_name(rq_bytes text, size_t *at, rq_buf *name) {
        return next_name(text, at, name) && (!skip_symbol(text, at, '.') || next_name(text, at, name));
}

bool statement_drops_table(rq_bytes text, rq_buf *name) {
        size_t at = 0;
        if (!sql_word_is(next_word(text, &at), "drop") || !sql_word_is(next_word(text, &at), "table"))
                return false;
        size_t behind = at;
        if (sql_word_is(next_word(text, &behind), "if") && sql_word_is(next_word(text, &behind), "exists"))
                at = behind;
        return next_qualified_name(text, &at, name);
}

bool statement_may_write(rq_bytes text) {
        static const char *const writes[] = { "insert", "update", "delete", "replace" };
        size_t at = 0;
        const rq_bytes word = next_word(text, &at);
        if (sql_word_is(word, "pragma")) /* one that sets nothing */
                return memchr(text.data, '=', text.size) != NULL;
        if (sql_word_is(word, "select") || sql_word_is(word, "values") || sql_word_is(word, "explain"))
                return false;
        if (!sql_word_is(word, "with"))
                return true;
        for (; at < text.size; at++)
                for (size_t i = 0; i < sizeof writes / sizeof writes[0]; i++)
                        if (text.size - at >= strlen(writes[i]) &&
                            strncasecmp((const char *) text.data + at, writes[i], strlen(writes[i])) == 0)
                                return true;
        return false;
}
