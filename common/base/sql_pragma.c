#include "base/sql_pragma.h"

#include "base/hex.h"
#include "base/sql_scan.h"

typedef struct reader {
        rq_bytes sql;
        size_t at;
} reader;

static bool is_digit(uint8_t c) { return c >= '0' && c <= '9'; }

/* As for SQLite, the text ends with a NUL. */
static uint8_t byte_at(rq_bytes text, size_t at) { return at < text.size ? text.data[at] : '\0'; }

static rq_bytes read_since(const reader *r, size_t from) { return rq_bytes_of(r->sql.data + from, r->at - from); }

/* The first byte of the next token. */
static uint8_t peek(reader *r) {
        r->at = sql_scan_skip_space(r->sql, r->at);
        return byte_at(r->sql, r->at);
}

static bool take_symbol(reader *r, uint8_t symbol) {
        const bool is_there = peek(r) == symbol;
        r->at += is_there;
        return is_there;
}

static bool take_name(reader *r, rq_bytes *ret_name, char *ret_quote) {
        const uint8_t first = peek(r);
        const size_t from = r->at;
        if (!sql_scan_is_quote(first)) {
                r->at = sql_scan_skip_word(r->sql, from);
                *ret_name = read_since(r, from);
                *ret_quote = 0;
                return r->at > from && !is_digit(first);
        }
        const uint8_t closing = first == '[' ? ']' : first;
        sql_lexeme part;
        do {
                part = sql_scan(r->sql, r->at);
                r->at = part.end;
        } while (part.open == 0 && first != '[' && byte_at(r->sql, r->at) == closing);
        if (part.open != 0)
                return false;
        *ret_name = rq_bytes_of(r->sql.data + from + 1, r->at - from - 2);
        *ret_quote = (char) closing;
        return true;
}

static bool is_hex_number(rq_bytes text, size_t at) {
        return byte_at(text, at) == '0' && (byte_at(text, at + 1) | 0x20) == 'x' &&
               rq_hex_digit(byte_at(text, at + 2)) >= 0;
}

static size_t skip_digits(rq_bytes text, size_t at) {
        while (is_digit(byte_at(text, at)))
                at++;
        return at;
}

static bool take_number(reader *r) {
        const uint8_t first = peek(r);
        if (is_hex_number(r->sql, r->at)) {
                for (r->at += 2; rq_hex_digit(byte_at(r->sql, r->at)) >= 0;)
                        r->at++;
                return true;
        }
        if (!is_digit(first) && (first != '.' || !is_digit(byte_at(r->sql, r->at + 1))))
                return false;
        r->at = skip_digits(r->sql, r->at);
        if (byte_at(r->sql, r->at) == '.')
                r->at = skip_digits(r->sql, r->at + 1);
        const uint8_t sign = byte_at(r->sql, r->at + 1);
        const size_t exponent = r->at + 1 + (sign == '+' || sign == '-');
        if ((byte_at(r->sql, r->at) | 0x20) == 'e' && is_digit(byte_at(r->sql, exponent)))
                r->at = skip_digits(r->sql, exponent);
        return true;
}

static bool take_value(reader *r, sql_pragma *p) {
        const bool has_plus = take_symbol(r, '+');
        (void) peek(r);
        const size_t from = r->at;
        const bool has_sign = has_plus || take_symbol(r, '-');
        if (!take_number(r))
                return !has_sign && take_name(r, &p->value, &p->value_quote);
        p->value = read_since(r, from);
        return true;
}

bool sql_pragma_read(rq_bytes sql, sql_pragma *ret_pragma) {
        reader r = { .sql = sql };
        sql_pragma p = {0};
        rq_bytes keyword;
        char quote;
        if (!take_name(&r, &keyword, &quote) || quote != 0 || !sql_word_is(keyword, "pragma") ||
            !take_name(&r, &p.name, &quote))
                return false;
        if (take_symbol(&r, '.')) {
                p.schema = p.name;
                if (!take_name(&r, &p.name, &quote))
                        return false;
        }
        const bool is_call = take_symbol(&r, '(');
        p.has_value = is_call || take_symbol(&r, '=');
        if (p.has_value && !is_call && byte_at(sql, r.at) == '=') /* == is the same token */
                r.at++;
        if ((p.has_value && !take_value(&r, &p)) || (is_call && !take_symbol(&r, ')')))
                return false;
        const uint8_t end = peek(&r);
        if (end != ';' && end != '\0')
                return false;
        p.rest = end == ';' ? rq_bytes_of(sql.data + r.at, sql.size - r.at) : (rq_bytes) {0};
        *ret_pragma = p;
        return true;
}

/* SQLite reads the leading digits as a signed 32-bit number, or as 0 if they don't fit, and keeps its lowest byte. */
static bool is_number_on(rq_bytes value) {
        const unsigned base = is_hex_number(value, 0) ? 16 : 10;
        uint64_t number = 0;
        for (size_t at = base == 16 ? 2 : 0; number <= INT32_MAX; at++) {
                const int digit = rq_hex_digit(byte_at(value, at));
                if (digit < 0 || (unsigned) digit >= base)
                        return (uint8_t) number != 0;
                number = number * base + (unsigned) digit;
        }
        return false;
}

sql_boolean sql_pragma_boolean(rq_bytes value) {
        if (is_digit(byte_at(value, 0)))
                return is_number_on(value) ? SQL_BOOLEAN_ON : SQL_BOOLEAN_OFF;
        if (sql_word_is(value, "on") || sql_word_is(value, "yes") || sql_word_is(value, "true"))
                return SQL_BOOLEAN_ON;
        if (sql_word_is(value, "off") || sql_word_is(value, "no") || sql_word_is(value, "false"))
                return SQL_BOOLEAN_OFF;
        return SQL_BOOLEAN_UNKNOWN;
}

bool sql_pragma_is_disallowed(const sql_pragma *p) {
        if (sql_word_is(p->name, "journal_mode"))
                return p->has_value && !sql_word_is(p->value, "wal");
        return sql_word_is(p->name, "query_only") && sql_pragma_boolean(p->value) == SQL_BOOLEAN_ON;
}
