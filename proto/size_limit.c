#include "size_limit.h"

#include "base/sql_scan.h"

enum { SHORT_BYTES = 32 }; /* no keyword or number is longer */
enum { PRIVATE_EXTRA_BYTES = 2 * 1024 * 1024 };

typedef enum phase { AT_START, IN_WITH, IN_ALTER, IN_HARMLESS, IN_GROWING, IN_VALUES } phase;

/* Only keywords outside of parentheses count. Any other first word may add data. */
static const struct { phase from; const char *word; phase to; } transitions[] = {
        { AT_START, "DELETE", IN_HARMLESS },   { AT_START, "DROP", IN_HARMLESS },
        { AT_START, "VACUUM", IN_HARMLESS },   { AT_START, "SELECT", IN_HARMLESS },
        { AT_START, "VALUES", IN_HARMLESS },   { AT_START, "EXPLAIN", IN_HARMLESS },
        { AT_START, "PRAGMA", IN_HARMLESS },   { AT_START, "BEGIN", IN_HARMLESS },
        { AT_START, "COMMIT", IN_HARMLESS },   { AT_START, "END", IN_HARMLESS },
        { AT_START, "ROLLBACK", IN_HARMLESS }, { AT_START, "SAVEPOINT", IN_HARMLESS },
        { AT_START, "RELEASE", IN_HARMLESS },
        { AT_START, "WITH", IN_WITH },         { IN_WITH, "DELETE", IN_HARMLESS },
        { IN_WITH, "SELECT", IN_HARMLESS },    { IN_WITH, "VALUES", IN_HARMLESS },
        { IN_WITH, "INTO", IN_GROWING },       { IN_WITH, "UPDATE", IN_GROWING },
        { AT_START, "ALTER", IN_ALTER },       { IN_ALTER, "DROP", IN_HARMLESS },
        { IN_GROWING, "VALUES", IN_VALUES },   { IN_VALUES, "ON", IN_GROWING },
};

uint64_t stored_text_bytes(rq_bytes text) {
        size_t at = 0;
        while (at < text.size && at < SHORT_BYTES && strchr("0123456789+-.,eE ", text.data[at]) != NULL)
                at++;
        return at == text.size ? 0 : text.size;
}

static phase phase_after(phase now, rq_bytes word) {
        for (size_t i = 0; i < sizeof transitions / sizeof transitions[0]; i++)
                if (transitions[i].from == now && sql_word_is(word, transitions[i].word))
                        return transitions[i].to;
        return now == AT_START ? IN_GROWING : now;
}

static void end_statement(sql_growth *g) {
        g->may_grow |= g->phase != AT_START && g->phase != IN_HARMLESS;
        g->phase = AT_START;
        g->depth = 0;
}

/* Arguments of functions don't count: a dump uses them for escapes. */
static bool is_in_row(const sql_growth *g) { return g->phase == IN_VALUES && g->depth == 1; }

static void take_literal(sql_growth *g, rq_bytes quoted) {
        if (is_in_row(g) && quoted.size > 2)
                g->bytes += g->is_blob ? (quoted.size - 2) / 2
                                       : stored_text_bytes(rq_bytes_of(quoted.data + 1, quoted.size - 2));
}

/* A word or a symbol. */
static void take_token(sql_growth *g, rq_bytes token) {
        const uint8_t first = token.data[0];
        if (first == ';') {
                end_statement(g);
                return;
        }
        if (g->depth == 0)
                g->phase = (uint8_t) phase_after((phase) g->phase, token);
        g->may_grow |= g->phase == IN_GROWING;
        g->is_blob = sql_word_is(token, "X");
        if (is_in_row(g) && (first == ',' || first == ')'))
                g->bytes += STORED_VALUE_BYTES + (first == ')' ? STORED_ROW_BYTES : 0U);
        g->depth += first == '(';
        g->depth -= first == ')' && g->depth > 0;
}

size_t sql_growth_read(sql_growth *g, rq_bytes sql, bool is_last) {
        for (size_t at = 0; at < sql.size;) {
                const sql_lexeme next = g->open != 0 ? sql_scan_resume(sql, at, g->open) : sql_scan(sql, at);
                const rq_bytes text = rq_bytes_of(sql.data + at, next.end - at);
                if (!is_last && next.end == sql.size && text.size <= SHORT_BYTES) /* it may be incomplete */
                        return at;
                if (next.kind == SQL_LEXEME_QUOTED)
                        take_literal(g, text);
                else if (next.kind != SQL_LEXEME_COMMENT && !sql_scan_is_space(text.data[0]))
                        take_token(g, text);
                g->open = next.open;
                at = next.end;
        }
        if (is_last)
                end_statement(g);
        return sql.size - (!is_last && g->open == '*' && sql.size > 0); /* the last byte may begin a comment's end */
}

bool size_limit_refuses(rq_bytes sql) {
        sql_growth g = {0};
        (void) sql_growth_read(&g, sql, true);
        return g.may_grow;
}

uint64_t size_limit_private_bytes(uint64_t limit, uint64_t bytes) {
        const uint64_t larger = limit > bytes ? limit : bytes;
        return limit == 0 || larger > UINT64_MAX / 4 ? UINT64_MAX : 2 * larger + PRIVATE_EXTRA_BYTES;
}
