#include "core/statements.h"

#include <ctype.h>
#include <strings.h>

/* CREATE TRIGGER holds statements of its own: it ends with "; END ;". */
enum { FIRST_WORD, AFTER_EXPLAIN, AFTER_CREATE, PLAIN, IN_TRIGGER, TRIGGER_SEMICOLON, TRIGGER_END };

static bool is_word_byte(uint8_t c) { return isalnum(c) || c == '_' || c == '$' || c >= 0x80; }

static bool is(rq_bytes word, const char *name) {
        return word.size == strlen(name) && strncasecmp((const char *) word.data, name, word.size) == 0;
}

static int after_word(int state, rq_bytes word) {
        if ((state == FIRST_WORD || state == AFTER_EXPLAIN) && is(word, "create"))
                return AFTER_CREATE;
        if (state == FIRST_WORD && is(word, "explain"))
                return AFTER_EXPLAIN;
        if (state == AFTER_EXPLAIN && (is(word, "query") || is(word, "plan")))
                return AFTER_EXPLAIN;
        if (state == AFTER_CREATE && (is(word, "temp") || is(word, "temporary")))
                return AFTER_CREATE;
        if (state == AFTER_CREATE && is(word, "trigger"))
                return IN_TRIGGER;
        if (state == TRIGGER_SEMICOLON && is(word, "end"))
                return TRIGGER_END;
        return state >= IN_TRIGGER ? IN_TRIGGER : PLAIN;
}

/* Goes behind the end of the quote or comment that is open, or to the end of the text. */
static void leave(statement_scan *scan, rq_bytes text) {
        const char wanted = scan->inside == '-' ? '\n' : scan->inside;
        const uint8_t *found = memchr(text.data + scan->at, wanted, text.size - scan->at);
        while (found != NULL && wanted == '*' && (found + 1 == text.data + text.size || found[1] != '/'))
                found = memchr(found + 1, '*', (size_t) (text.data + text.size - found - 1));
        scan->at = found != NULL ? (size_t) (found - text.data) + 1 + (wanted == '*') : text.size;
        if (found != NULL)
                scan->inside = 0;
}

/* Goes to the next byte that may end the statement, or begin a quote or a comment. */
static void skip_plain(statement_scan *scan, rq_bytes text) {
        static const bool matters[256] = { [';'] = true, ['\''] = true, ['"'] = true, ['`'] = true,
                                           ['['] = true, ['-'] = true,  ['/'] = true };
        size_t at = scan->at;
        while (at < text.size && !matters[text.data[at]])
                at++;
        scan->at = at;
}

size_t statement_end(statement_scan *scan, rq_bytes text) {
        while (scan->at < text.size) {
                if (scan->inside != 0) {
                        leave(scan, text);
                        continue;
                }
                if (scan->trigger == PLAIN)
                        skip_plain(scan, text);
                if (scan->at == text.size)
                        break;
                const uint8_t c = text.data[scan->at], next = scan->at + 1 < text.size ? text.data[scan->at + 1] : 0;
                if (isspace(c)) {
                        scan->at++;
                } else if ((c == '-' && next == '-') || (c == '/' && next == '*')) {
                        scan->inside = c == '-' ? '-' : '*';
                        scan->at += 2;
                } else if (c == ';') {
                        scan->at++;
                        if (scan->trigger == IN_TRIGGER || scan->trigger == TRIGGER_SEMICOLON) {
                                scan->trigger = TRIGGER_SEMICOLON;
                                continue;
                        }
                        const size_t size = scan->at;
                        *scan = (statement_scan) {0};
                        return size;
                } else if (is_word_byte(c)) {
                        const size_t start = scan->at;
                        while (scan->at < text.size && is_word_byte(text.data[scan->at]))
                                scan->at++;
                        scan->begun = true;
                        scan->trigger = after_word(scan->trigger, rq_bytes_of(text.data + start, scan->at - start));
                } else {
                        if (c == '\'' || c == '"' || c == '`' || c == '[')
                                scan->inside = c == '[' ? ']' : (char) c;
                        scan->begun = true;
                        scan->trigger = after_word(scan->trigger, rq_bytes_of(NULL, 0));
                        scan->at++;
                }
        }
        return 0;
}

/* The next word at *at, or an empty one if something else comes. */
static rq_bytes next_word(rq_bytes text, size_t *at) {
        statement_scan scan = { .at = *at };
        while (scan.at < text.size) {
                const uint8_t c = text.data[scan.at];
                if (scan.inside != 0) {
                        leave(&scan, text);
                } else if (isspace(c)) {
                        scan.at++;
                } else if (scan.at + 1 < text.size && ((c == '-' && text.data[scan.at + 1] == '-') ||
                                                       (c == '/' && text.data[scan.at + 1] == '*'))) {
                        scan.inside = c == '-' ? '-' : '*';
                        scan.at += 2;
                } else {
                        break;
                }
        }
        const size_t start = scan.at;
        while (scan.at < text.size && is_word_byte(text.data[scan.at]))
                scan.at++;
        *at = scan.at;
        return rq_bytes_of(text.data + start, scan.at - start);
}

statement_kind statement_kind_of(rq_bytes text) {
        size_t at = 0;
        const rq_bytes word = next_word(text, &at);
        if (word.size == 0)
                return at == text.size || (text.data[at] == ';' && at + 1 == text.size) ? STATEMENT_EMPTY
                                                                                        : STATEMENT_OTHER;
        if (is(word, "begin"))
                return STATEMENT_BEGIN;
        if (is(word, "commit") || is(word, "end"))
                return STATEMENT_COMMIT;
        if (is(word, "create") || is(word, "alter") || is(word, "drop"))
                return STATEMENT_SCHEMA;
        if (!is(word, "rollback"))
                return STATEMENT_OTHER;
        rq_bytes second = next_word(text, &at);
        if (is(second, "transaction"))
                second = next_word(text, &at);
        return is(second, "to") ? STATEMENT_OTHER : STATEMENT_ROLLBACK;
}

bool statement_tunes(rq_bytes text) {
        size_t at = 0;
        if (!is(next_word(text, &at), "pragma"))
                return false;
        const rq_bytes name = next_word(text, &at);
        return is(name, "journal_mode") || is(name, "locking_mode") || is(name, "encoding");
}

bool statement_begins_write(rq_bytes text) {
        size_t at = 0;
        (void) next_word(text, &at);
        const rq_bytes word = next_word(text, &at);
        return is(word, "immediate") || is(word, "exclusive");
}

bool statement_adds_rows(rq_bytes text) {
        size_t at = 0;
        const rq_bytes word = next_word(text, &at);
        return is(word, "insert") || is(word, "replace");
}

/* Makes *name the name at *at, which may be in quotes. */
static bool next_name(rq_bytes text, size_t *at, rq_buf *name) {
        const rq_bytes word = next_word(text, at);
        name->size = 0;
        if (word.size > 0)
                return rq_buf_append_bytes(name, word) >= 0;
        if (*at == text.size || text.data[*at] == 0 || strchr("'\"`[", text.data[*at]) == NULL)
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

bool statement_drops_table(rq_bytes text, rq_buf *name) {
        size_t at = 0;
        if (!is(next_word(text, &at), "drop") || !is(next_word(text, &at), "table"))
                return false;
        size_t behind = at;
        if (is(next_word(text, &behind), "if") && is(next_word(text, &behind), "exists"))
                at = behind;
        if (!next_name(text, &at, name))
                return false;
        if (next_word(text, &at).size > 0 || at == text.size || text.data[at++] != '.')
                return true;
        return next_name(text, &at, name);
}

bool statement_may_write(rq_bytes text) {
        static const char *const writes[] = { "insert", "update", "delete", "replace" };
        size_t at = 0;
        const rq_bytes word = next_word(text, &at);
        if (is(word, "pragma")) /* one that sets nothing */
                return memchr(text.data, '=', text.size) != NULL;
        if (is(word, "select") || is(word, "values") || is(word, "explain"))
                return false;
        if (!is(word, "with"))
                return true;
        for (; at < text.size; at++)
                for (size_t i = 0; i < sizeof writes / sizeof writes[0]; i++)
                        if (text.size - at >= strlen(writes[i]) &&
                            strncasecmp((const char *) text.data + at, writes[i], strlen(writes[i])) == 0)
                                return true;
        return false;
}
