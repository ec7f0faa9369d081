/* A JSON string, from behind its opening quote to its closing one. It is decoded as it comes, and
 * each byte is looked at once. A surrogate without its partner is reported. */
#ifndef RQ_JSON_QUOTED_H
#define RQ_JSON_QUOTED_H

#include <stdbool.h>
#include <stdint.h>

#include "base/bytes.h"

typedef struct json_quoted {
        rq_bytes direct;         /* the whole string, if it has come in one piece and has no escapes */
        rq_buf text;             /* else the decoded text */
        uint8_t escape; /* 0: no escape; 1: behind the backslash; 2..5: one more than the hex digits still to come */
        uint16_t unit;           /* hex digits so far */
        uint16_t high;           /* a high surrogate that waits for its partner */
        bool in_text;            /* text is used */
        bool is_broken;          /* it had a surrogate without its partner, which is left out */
} json_quoted;

typedef enum json_quoted_state {
        JSON_QUOTED_OPEN,
        JSON_QUOTED_CLOSED,
        JSON_QUOTED_CONTROL,
        JSON_QUOTED_BAD
} json_quoted_state;

void json_quoted_begin(json_quoted *s);

/* *ret_used: how many bytes belong to the string, without the closing quote. JSON_QUOTED_CONTROL:
 * there is a control character. JSON_QUOTED_BAD: there is an invalid escape. Errors: RQ_ENOMEM. */
rq_err json_quoted_feed(json_quoted *s, rq_bytes piece, size_t *ret_used, json_quoted_state *ret_state);

/* The string, after JSON_QUOTED_CLOSED. It may hold invalid UTF-8. Borrowed until the piece ends or
 * the next string begins. */
rq_bytes json_quoted_value(const json_quoted *s);

void json_quoted_done(json_quoted *s);

#endif
