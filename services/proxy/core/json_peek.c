#include "core/json_peek.h"

enum { TAIL_STEPS_MAX = 64 * 1024 };

typedef struct scanner {
        rq_bytes text;
        size_t at;
        int depth;
        rq_bytes string; /* after the token '"' */
} scanner;

static bool is_escaped(const uint8_t *start, const uint8_t *quote) {
        const uint8_t *at = quote;
        while (at > start && at[-1] == '\\')
                at--;
        return (quote - at) % 2 != 0;
}

/* Returns the next of the characters "[]{},: outside strings, or 0 at the end. */
static uint8_t next_token(scanner *s) {
        while (s->at < s->text.size) {
                const uint8_t c = s->text.data[s->at++];
                if (c == '"') {
                        const uint8_t *start = s->text.data + s->at, *end = s->text.data + s->text.size,
                                      *quote = start - 1;
                        do
                                quote = memchr(quote + 1, '"', (size_t) (end - quote - 1));
                        while (quote != NULL && is_escaped(start, quote));
                        if (quote == NULL)
                                return 0;
                        s->string = rq_bytes_of(start, (size_t) (quote - start));
                        s->at += s->string.size + 1;
                        return c;
                }
                s->depth += (c == '[' || c == '{') - (c == ']' || c == '}');
                if (c == '[' || c == '{' || c == ']' || c == '}' || c == ',' || c == ':')
                        return c;
        }
        return 0;
}

/* The offset of a comma of the outermost object, after which come as many members as a short walk passes. 0: it passes
 * them all. */
static size_t find_tail(rq_bytes document) {
        size_t at = document.size, tail = at;
        int depth = 0;
        for (size_t steps = 0; at > 0 && steps < TAIL_STEPS_MAX; steps++) {
                const uint8_t c = document.data[--at];
                depth += (c == ']' || c == '}') - (c == '[' || c == '{');
                if (c == ',' && depth == 1)
                        tail = at;
                for (bool in_string = c == '"'; in_string;) {
                        const uint8_t *quote = memrchr(document.data, '"', at);
                        at = quote != NULL ? (size_t) (quote - document.data) : 0;
                        in_string = quote != NULL && is_escaped(document.data, quote);
                }
        }
        return at > 0 ? tail : 0;
}

rq_bytes json_peek_member(rq_bytes document, const char *key) {
        const size_t start = document.size > TAIL_STEPS_MAX ? find_tail(document) : 0;
        scanner s = { .text = document, .at = start, .depth = start > 0 };
        for (uint8_t token; (token = next_token(&s)) != 0;)
                if (token == ':' && s.depth == 1 && rq_bytes_equal(s.string, rq_bytes_text(key)))
                        return next_token(&s) == '"' ? s.string : (rq_bytes) {0};
        return (rq_bytes) {0};
}

bool json_peek_is_one_statement(rq_bytes body) {
        scanner s = { .text = body };
        if (body.size == 0 || body.data[0] != '[' || next_token(&s) != '[')
                return false;
        uint8_t token = next_token(&s);
        if ((token == '[' ? next_token(&s) : token) != '"')
                return false;
        rq_bytes sql = s.string;
        while (sql.size > 0 && (sql.data[sql.size - 1] == ';' || sql.data[sql.size - 1] == ' '))
                sql.size--;
        if (memchr(sql.data, ';', sql.size) != NULL || memmem(sql.data, sql.size, "\\u003b", 6) != NULL ||
            memmem(sql.data, sql.size, "\\u003B", 6) != NULL)
                return false;
        while ((token = next_token(&s)) != 0 && s.depth > 0)
                if (token == ',' && s.depth == 1)
                        return false;
        return token == ']' && next_token(&s) == 0;
}
