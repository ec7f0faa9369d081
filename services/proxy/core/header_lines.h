/* Header fields as a text of "Name: value\r\n" lines, which a parser has validated. */
#ifndef RQ_PROXY_HEADER_LINES_H
#define RQ_PROXY_HEADER_LINES_H

#include "server/fields.h"

typedef struct header_line {
        rq_bytes text;        /* with its end of line */
        rq_bytes name, value; /* without blanks */
} header_line;

/* Removes the next line from *lines. False: there is none. */
bool header_next(rq_bytes *lines, header_line *ret_line);

/* Ignores case. name: in lower case. Inline, so that the length of a literal is a constant. */
static inline bool header_is(const header_line *line, const char *name) {
        return line->name.size == strlen(name) && field_equals_ignoring_case(line->name, rq_bytes_text(name));
}

/* The value of the last field of this name, which is the one that counts for a node. Empty: there is none. */
rq_bytes header_value(rq_bytes lines, const char *name);

/* Removes all fields of this name. */
void header_remove(rq_buf *lines, const char *name);

/* Whether the field describes one connection or its framing, and is therefore never forwarded. */
bool header_is_hop_by_hop(const header_line *line);

#endif
