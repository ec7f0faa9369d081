/* Makes events of JSON text, in pieces as it comes. Each byte is looked at once, and nothing is
 * kept but the string or number that is being read. It accepts RFC 8259, with two exceptions: half
 * a surrogate pair, and bytes that aren't UTF-8. The receiver of a string looks for these. */
#ifndef RQ_JSON_READER_H
#define RQ_JSON_READER_H

#include <stdbool.h>
#include <stdint.h>

#include "base/bytes.h"
#include "json/json_quoted.h"

enum {
        JSON_DEPTH_MAX = 10000,        /* the limit of nesting; a deeper text is refused */
        JSON_NUMBER_BYTES_MAX = 4096,  /* a longer number is refused, too */
};

/* Each function returns whether to go on (0: no). A string or key is in json_reader.string. */
typedef struct json_events {
        int (*null)(void *arg);
        int (*boolean)(void *arg, bool value);
        int (*number)(void *arg, const char *text, size_t size); /* as it was written; well-formed */
        int (*string)(void *arg);
        int (*key)(void *arg);
        int (*open_object)(void *arg);  /* json_reader.depth includes it already */
        int (*close_object)(void *arg); /* json_reader.depth doesn't include it any more */
        int (*open_array)(void *arg);
        int (*close_array)(void *arg);
} json_events;

typedef struct json_reader {
        const json_events *events;
        void *arg;
        json_quoted string;
        uint32_t depth;
        uint8_t token, expected;       /* the token at hand; and what may come next */
        const char *word;              /* what is still to come of null, true or false */
        size_t number_size;
        /* Bytes before this piece; the line at hand, and where that line and the token began. */
        uint64_t at, line, line_at, token_at;
        const char *problem;           /* NULL: none */
        char unexpected;               /* the character, if problem is "" */
        uint8_t is_object[JSON_DEPTH_MAX / 8 + 1]; /* a bit for each level of nesting */
        char number[JSON_NUMBER_BYTES_MAX];
} json_reader;

typedef enum json_reader_state { JSON_READER_MORE, JSON_READER_STOPPED, JSON_READER_BAD } json_reader_state;

void json_reader_begin(json_reader *r, const json_events *events, void *arg);

/* JSON_READER_STOPPED: an event said so. Nothing may be fed after any state but JSON_READER_MORE.
 * Errors: RQ_ENOMEM. */
rq_err json_reader_feed(json_reader *r, rq_bytes piece, json_reader_state *ret_state);

/* The text is over; a number may end with it. JSON_READER_MORE: the text isn't complete. */
json_reader_state json_reader_end(json_reader *r);

/* Says what was bad, or that the text ends too early, with line and column. */
void json_reader_explain(const json_reader *r, char *text, size_t size);

void json_reader_done(json_reader *r);

#endif
