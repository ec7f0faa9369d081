#include "core/query.h"

#include "base/hex.h"
#include "server/fields.h"

/* Removes one decoded byte from a text that is not empty. An invalid escape stays as it is. */
static uint8_t take_byte(rq_bytes *text) {
        const uint8_t *p = text->data;
        const bool is_escape = p[0] == '%' && text->size >= 3 && rq_hex_digit(p[1]) >= 0 && rq_hex_digit(p[2]) >= 0;
        const size_t size = is_escape ? 3 : 1;
        *text = rq_bytes_of(p + size, text->size - size);
        return is_escape ? (uint8_t) (rq_hex_digit(p[1]) * 16 + rq_hex_digit(p[2])) : p[0];
}

bool query_take_prefix(rq_bytes *text, const char *start) {
        rq_bytes rest = *text;
        for (; *start != '\0'; start++)
                if (rest.size == 0 || take_byte(&rest) != (uint8_t) *start)
                        return false;
        *text = rest;
        return true;
}

bool query_equals(rq_bytes text, const char *plain) { return query_take_prefix(&text, plain) && text.size == 0; }

rq_bytes query_decode(rq_bytes text, char *plain, size_t capacity) {
        size_t size = 0;
        while (text.size > 0 && size + 1 < capacity)
                plain[size++] = (char) take_byte(&text);
        if (text.size > 0)
                size = 0;
        plain[size] = '\0';
        return rq_bytes_of(plain, size);
}

bool query_next(rq_bytes *query, query_pair *ret_pair) {
        while (query->size > 0) {
                const rq_bytes text = field_take(query, '&');
                if (text.size == 0)
                        continue;
                ret_pair->text = ret_pair->value = text;
                ret_pair->name = field_take(&ret_pair->value, '=');
                return true;
        }
        return false;
}

bool query_find(rq_bytes query, const char *name, rq_bytes *ret_value) {
        for (query_pair pair; query_next(&query, &pair);) {
                if (!query_equals(pair.name, name))
                        continue;
                if (ret_value != NULL)
                        *ret_value = pair.value;
                return true;
        }
        return false;
}

bool query_is_on(rq_bytes query, const char *name) {
        char plain[sizeof "false"];
        rq_bytes value;
        return query_find(query, name, &value) && field_flag(query_decode(value, plain, sizeof plain)) != FLAG_OFF;
}

void query_split(rq_bytes target, rq_bytes *ret_path, rq_bytes *ret_query) {
        *ret_path = field_take(&target, '?');
        *ret_query = target;
}

bool query_number(rq_bytes text, uint64_t *ret_number) {
        uint64_t number = 0;
        for (size_t i = 0; i < text.size; i++)
                if (text.data[i] < '0' || text.data[i] > '9' || __builtin_mul_overflow(number, 10, &number) ||
                    __builtin_add_overflow(number, (uint64_t) (text.data[i] - '0'), &number))
                        return false;
        if (text.size > 0)
                *ret_number = number;
        return text.size > 0;
}
