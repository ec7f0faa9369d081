#include "core/json_peek.h"

typedef struct scanner {
        rq_bytes text;
        size_t at;
        int depth;
        rq_bytes string; /* after the token '"' */
} scanner;

/* Returns the next of the characters "[]{},: outside strings, or 0 at the end. */
static uint8_t next_token(scanner *s) {
        while (s->at < s->text.size) {
                const uint8_t c = s->text.data[s->at++];
                if (c == '"') {
                        const size_t start = s->at;
                        while (s->at < s->text.size && s->text.data[s->at] != '"')
                                s->at += s->text.data[s->at] == '\\' ? 2 : 1;
                        if (s->at >= s->text.size)
                                return 0;
                        s->string = rq_bytes_of(s->text.data + start, s->at++ - start);
                        return c;
                }
                s->depth += (c == '[' || c == '{') - (c == ']' || c == '}');
                if (c == '[' || c == '{' || c == ']' || c == '}' || c == ',' || c == ':')
                        return c;
        }
        return 0;
}

rq_bytes json_peek_member(rq_bytes document, const char *key) {
        scanner s = { .text = document };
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
