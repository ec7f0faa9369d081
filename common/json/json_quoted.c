#include "json/json_quoted.h"

#include "base/hex.h"

enum { ESCAPE_NONE = 0, ESCAPE_BEGUN = 1, ESCAPE_HEX_LAST = 2, ESCAPE_HEX_FIRST = 5 };

void json_quoted_begin(json_quoted *s) {
        rq_buf text = s->text;
        text.size = 0;
        *s = (json_quoted) { .text = text };
}

rq_bytes json_quoted_value(const json_quoted *s) { return s->in_text ? rq_buf_bytes(&s->text) : s->direct; }

void json_quoted_done(json_quoted *s) { rq_buf_done(&s->text); }

/* Looks at eight bytes at a time. The result is 0 unless one of them is a quote, a backslash or
 * below a blank; a byte above 0x7F is none of these. */
static uint64_t special_bytes(uint64_t word) {
        const uint64_t ones = UINT64_C(0x0101010101010101), high = ones << 7;
        const uint64_t quote = word ^ (ones * '"'), backslash = word ^ (ones * '\\');
        return (((word - ones * ' ') | (quote - ones) | (backslash - ones)) & ~word) & high;
}

static size_t plain_run(rq_bytes piece) {
        size_t n = 0;
        for (uint64_t word; piece.size - n >= sizeof word; n += sizeof word) {
                memcpy(&word, piece.data + n, sizeof word);
                if (special_bytes(word) != 0)
                        break;
        }
        while (n < piece.size && piece.data[n] != '"' && piece.data[n] != '\\' && piece.data[n] >= ' ')
                n++;
        return n;
}

/* Something else than the partner of a high surrogate has come: the wait for it ends. */
static void give_up_high(json_quoted *s) {
        s->is_broken |= s->high != 0;
        s->high = 0;
}

static rq_err append_code_point(json_quoted *s, uint32_t c) {
        uint8_t b[4];
        if (c < 0x80) {
                b[0] = (uint8_t) c;
                return rq_buf_append(&s->text, b, 1);
        }
        if (c < 0x800) {
                b[0] = (uint8_t) (0xC0 | c >> 6);
                b[1] = (uint8_t) (0x80 | (c & 0x3F));
                return rq_buf_append(&s->text, b, 2);
        }
        if (c < 0x10000) {
                b[0] = (uint8_t) (0xE0 | c >> 12);
                b[1] = (uint8_t) (0x80 | (c >> 6 & 0x3F));
                b[2] = (uint8_t) (0x80 | (c & 0x3F));
                return rq_buf_append(&s->text, b, 3);
        }
        b[0] = (uint8_t) (0xF0 | c >> 18);
        b[1] = (uint8_t) (0x80 | (c >> 12 & 0x3F));
        b[2] = (uint8_t) (0x80 | (c >> 6 & 0x3F));
        b[3] = (uint8_t) (0x80 | (c & 0x3F));
        return rq_buf_append(&s->text, b, 4);
}

static rq_err end_unit(json_quoted *s) {
        uint32_t unit = s->unit;
        bool is_low = unit >= 0xDC00 && unit < 0xE000;
        if (s->high != 0 && is_low) {
                uint32_t c = 0x10000 + ((s->high - 0xD800u) << 10) + (unit - 0xDC00u);
                s->high = 0;
                return append_code_point(s, c);
        }
        give_up_high(s);
        if (unit >= 0xD800 && unit < 0xDC00) {
                s->high = s->unit;
                return RQ_OK;
        }
        s->is_broken |= is_low;
        return is_low ? RQ_OK : append_code_point(s, unit);
}

/* Takes one byte behind a backslash. *ret_good false: it is no valid escape. */
static rq_err escape_byte(json_quoted *s, uint8_t c, bool *ret_good) {
        static const char from[] = "\"\\/bfnrt", to[] = "\"\\/\b\f\n\r\t";
        *ret_good = true;
        if (s->escape != ESCAPE_BEGUN) {
                int digit = rq_hex_digit(c);
                *ret_good = digit >= 0;
                s->unit = (uint16_t) (s->unit << 4 | (digit & 15));
                s->escape = s->escape == ESCAPE_HEX_LAST ? ESCAPE_NONE : (uint8_t) (s->escape - 1);
                return s->escape == ESCAPE_NONE && *ret_good ? end_unit(s) : RQ_OK;
        }
        if (c == 'u') {
                s->escape = ESCAPE_HEX_FIRST;
                s->unit = 0;
                return RQ_OK;
        }
        const char *at = c != '\0' ? strchr(from, c) : NULL;
        *ret_good = at != NULL;
        s->escape = ESCAPE_NONE;
        if (at == NULL)
                return RQ_OK;
        give_up_high(s);
        return rq_buf_append(&s->text, &to[at - from], 1);
}

/* Takes plain bytes, then a quote, a backslash, a control character, or the end. */
static rq_err take_run(json_quoted *s, rq_bytes piece, size_t *used, json_quoted_state *state) {
        rq_bytes rest = rq_bytes_of(piece.data + *used, piece.size - *used);
        size_t n = plain_run(rest);
        bool closed = n < rest.size && rest.data[n] == '"';
        if (closed && !s->in_text) {
                s->direct = rq_bytes_of(rest.data, n);
                *used += n;
                *state = JSON_QUOTED_CLOSED;
                return RQ_OK;
        }
        s->in_text = true;
        if (n > 0 || closed)
                give_up_high(s);
        rq_err r = rq_buf_append(&s->text, rest.data, n);
        *used += n;
        if (r < 0 || n == rest.size)
                return r;
        if (closed) {
                *state = JSON_QUOTED_CLOSED;
        } else if (rest.data[n] == '\\') {
                s->escape = ESCAPE_BEGUN;
                ++*used;
        } else {
                *state = JSON_QUOTED_CONTROL;
        }
        return RQ_OK;
}

rq_err json_quoted_feed(json_quoted *s, rq_bytes piece, size_t *ret_used, json_quoted_state *ret_state) {
        json_quoted_state state = JSON_QUOTED_OPEN;
        size_t used = 0;
        rq_err r = RQ_OK;
        while (r >= 0 && used < piece.size && state == JSON_QUOTED_OPEN) {
                if (s->escape == ESCAPE_NONE) {
                        r = take_run(s, piece, &used, &state);
                } else {
                        bool good;
                        r = escape_byte(s, piece.data[used++], &good);
                        if (!good)
                                state = JSON_QUOTED_BAD;
                }
        }
        *ret_used = used;
        *ret_state = state;
        return r;
}
