#include "json/json_reader.h"

#include <stdio.h>
#include <string.h>

#include "base/json_number.h"

enum { TOKEN_NONE, TOKEN_STRING, TOKEN_NUMBER, TOKEN_WORD };

enum { EXPECT_VALUE, EXPECT_VALUE_OR_END, EXPECT_KEY, EXPECT_KEY_OR_END, EXPECT_COLON, EXPECT_COMMA_OR_END,
       EXPECT_NOTHING };

void json_reader_begin(json_reader *r, const json_events *events, void *arg) {
        r->events = events;
        r->arg = arg;
        r->depth = 0;
        r->token = TOKEN_NONE;
        r->expected = EXPECT_VALUE;
        r->at = r->line_at = r->token_at = 0;
        r->line = 1;
        r->problem = NULL;
}

void json_reader_done(json_reader *r) { json_quoted_done(&r->string); }

static json_reader_state bad(json_reader *r, const char *problem) {
        r->problem = problem;
        return JSON_READER_BAD;
}

static bool is_in_object(const json_reader *r) { return (r->is_object[r->depth >> 3] >> (r->depth & 7) & 1) != 0; }

static void after_value(json_reader *r) {
        r->token = TOKEN_NONE;
        r->expected = r->depth > 0 ? EXPECT_COMMA_OR_END : EXPECT_NOTHING;
}

static json_reader_state go_on(int wanted) { return wanted != 0 ? JSON_READER_MORE : JSON_READER_STOPPED; }

/* --- numbers ---------------------------------------------------------------- */

static bool is_digit(char c) { return c >= '0' && c <= '9'; }
static bool is_of_number(char c) { return is_digit(c) || c == '.' || c == '-' || c == '+' || (c | 0x20) == 'e'; }

/* Reads a number, or goes on with one whose first bytes came with the piece before. */
static json_reader_state read_number(json_reader *r, const char **at, const char *end) {
        const char *begin = *at, *text = begin;
        while (*at < end && is_of_number(**at))
                ++*at;
        size_t size = (size_t) (*at - begin);
        if (size > JSON_NUMBER_BYTES_MAX - r->number_size)
                return bad(r, "a number of more than 4096 characters");
        if (r->number_size > 0 || *at == end) {
                memcpy(r->number + r->number_size, begin, size);
                size = r->number_size += size;
                text = r->number;
        }
        if (*at == end) /* it may go on */
                return JSON_READER_MORE;
        if (!json_number_is(text, text + size))
                return bad(r, "invalid number");
        after_value(r);
        return go_on(r->events->number(r->arg, text, size));
}

/* --- the others ------------------------------------------------------------- */

static json_reader_state read_word(json_reader *r, const char **at, const char *end) {
        while (*at < end && *r->word != '\0') {
                if (**at != *r->word)
                        return bad(r, "expected a JSON value; strings need double quotes");
                ++*at;
                r->word++;
        }
        if (*r->word != '\0')
                return JSON_READER_MORE;
        const char last_but_one = r->word[-2];
        after_value(r);
        return go_on(last_but_one == 'l' ? r->events->null(r->arg) : r->events->boolean(r->arg, last_but_one == 'u'));
}

static rq_err read_string(json_reader *r, const char **at, const char *end, json_reader_state *state) {
        json_quoted_state quoted;
        size_t used;
        rq_err e = json_quoted_feed(&r->string, rq_bytes_of(*at, (size_t) (end - *at)), &used, &quoted);
        *at += used;
        if (e < 0 || quoted == JSON_QUOTED_OPEN)
                return e;
        if (quoted == JSON_QUOTED_CONTROL) {
                *state = bad(r, "this string has a line break, a tab or another control character; write \\n, \\t");
        } else if (quoted == JSON_QUOTED_BAD) {
                *state = bad(r, "this string has a backslash that begins no escape; write \\\\");
        } else if (r->expected == EXPECT_KEY) {
                ++*at;
                r->token = TOKEN_NONE;
                r->expected = EXPECT_COLON;
                *state = go_on(r->events->key(r->arg));
        } else {
                ++*at;
                after_value(r);
                *state = go_on(r->events->string(r->arg));
        }
        return RQ_OK;
}

static json_reader_state open_level(json_reader *r, bool is_object) {
        if (r->depth == JSON_DEPTH_MAX)
                return bad(r, "this is nested too deeply");
        r->depth++;
        const uint8_t bit = (uint8_t) (1 << (r->depth & 7));
        uint8_t *bits = &r->is_object[r->depth >> 3];
        *bits = (uint8_t) (is_object ? *bits | bit : *bits & ~bit);
        r->expected = is_object ? EXPECT_KEY_OR_END : EXPECT_VALUE_OR_END;
        return go_on((is_object ? r->events->open_object : r->events->open_array)(r->arg));
}

static json_reader_state close_level(json_reader *r, bool is_object) {
        r->depth--;
        after_value(r);
        return go_on((is_object ? r->events->close_object : r->events->close_array)(r->arg));
}

static json_reader_state unexpected(json_reader *r, char c) {
        r->unexpected = c;
        return bad(r, "");
}

/* Takes the first byte of a token, or all of it. */
static json_reader_state begin_token(json_reader *r, char c, bool *ret_used) {
        const bool value = r->expected <= EXPECT_VALUE_OR_END,
                   key = r->expected == EXPECT_KEY || r->expected == EXPECT_KEY_OR_END;
        *ret_used = true;
        switch (c) {
        case '"':
                if (!value && !key)
                        return unexpected(r, c);
                r->expected = key ? EXPECT_KEY : EXPECT_VALUE;
                r->token = TOKEN_STRING;
                json_quoted_begin(&r->string);
                return JSON_READER_MORE;
        case ',':
                if (r->expected != EXPECT_COMMA_OR_END)
                        return unexpected(r, c);
                r->expected = is_in_object(r) ? EXPECT_KEY : EXPECT_VALUE;
                return JSON_READER_MORE;
        case ':':
                if (r->expected != EXPECT_COLON)
                        return unexpected(r, c);
                r->expected = EXPECT_VALUE;
                return JSON_READER_MORE;
        case '[':
        case '{':
                return value ? open_level(r, c == '{') : unexpected(r, c);
        case ']':
                return r->expected == EXPECT_VALUE_OR_END || (r->expected == EXPECT_COMMA_OR_END && !is_in_object(r))
                               ? close_level(r, false)
                               : unexpected(r, c);
        case '}':
                return r->expected == EXPECT_KEY_OR_END || (r->expected == EXPECT_COMMA_OR_END && is_in_object(r))
                               ? close_level(r, true)
                               : unexpected(r, c);
        default:
                break;
        }
        if (!value)
                return unexpected(r, c);
        *ret_used = false;
        if (c == '-' || is_digit(c)) {
                r->token = TOKEN_NUMBER;
                r->number_size = 0;
                return JSON_READER_MORE;
        }
        r->token = TOKEN_WORD;
        r->word = c == 'n' ? "null" : c == 't' ? "true" : "false";
        return JSON_READER_MORE;
}

/* --- all -------------------------------------------------------------------- */

rq_err json_reader_feed(json_reader *r, rq_bytes piece, json_reader_state *ret_state) {
        const char *begin = piece.size > 0 ? (const char *) piece.data : "", *at = begin, *end = begin + piece.size;
        json_reader_state state = JSON_READER_MORE;
        rq_err e = RQ_OK;
        while (at < end && state == JSON_READER_MORE && e >= 0) {
                if (r->token == TOKEN_NONE) {
                        const char c = *at;
                        if (c == ' ' || c == '\t' || c == '\r') {
                                at++;
                        } else if (c == '\n') {
                                at++;
                                r->line++;
                                r->line_at = r->at + (uint64_t) (at - begin);
                        } else {
                                bool used;
                                r->token_at = r->at + (uint64_t) (at - begin);
                                state = begin_token(r, c, &used);
                                at += used;
                        }
                } else if (r->token == TOKEN_STRING) {
                        e = read_string(r, &at, end, &state);
                } else {
                        state = (r->token == TOKEN_NUMBER ? read_number : read_word)(r, &at, end);
                }
        }
        if (state == JSON_READER_MORE)
                r->at += piece.size;
        *ret_state = state;
        return e;
}

json_reader_state json_reader_end(json_reader *r) {
        if (r->token != TOKEN_NUMBER || r->depth > 0)
                return JSON_READER_MORE;
        if (!json_number_is(r->number, r->number + r->number_size))
                return bad(r, "invalid number");
        return go_on(r->events->number(r->arg, r->number, r->number_size));
}

void json_reader_explain(const json_reader *r, char *text, size_t size) {
        const uint64_t at = r->problem != NULL || r->token != TOKEN_NONE ? r->token_at : r->at;
        const int n = snprintf(text, size, "line %llu, column %llu: ", (unsigned long long) r->line,
                               (unsigned long long) (at - r->line_at + 1));
        if (n < 0 || (size_t) n >= size)
                return;
        text += n;
        size -= (size_t) n;
        if (r->problem == NULL)
                (void) snprintf(text, size,
                                r->token == TOKEN_STRING ? "this string has no end"
                                : r->at == 0             ? "there is nothing"
                                                         : "the text ends here");
        else if (r->problem[0] != '\0')
                (void) snprintf(text, size, "%s", r->problem);
        else if (r->unexpected > ' ' && r->unexpected < 0x7F)
                (void) snprintf(text, size, "no %c is expected here", r->unexpected);
        else
                (void) snprintf(text, size, "no byte %02X is expected here", (unsigned) (uint8_t) r->unexpected);
}
