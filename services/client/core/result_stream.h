/* Takes the rows out of a node's answer while it comes, so that it needn't fit into memory. Its output is JSON again:
 * pieces of rows, and each result without them. Pure. */
#ifndef RQ_CLIENT_CORE_RESULT_STREAM_H
#define RQ_CLIENT_CORE_RESULT_STREAM_H

#include <stdbool.h>

#include "base/bytes.h"

/* Texts may be changed until the call returns. An error ends the answer. */
typedef struct result_events {
        /* Rows as an array; head, with the first of a result: the result so far, with columns. Else NULL. */
        rq_err (*on_rows)(void *arg, rq_buf *head, rq_buf *rows);
        /* A result is complete; it has "values": [] in place of its rows. */
        rq_err (*on_end)(void *arg, rq_buf *result);
        void *arg;
} result_events;

/* {0} is the beginning, with events set. */
typedef struct result_stream {
        result_events events;
        size_t rows_bytes;      /* of a piece of rows, at least; the last one of a result may be shorter */
        const char *row_prefix; /* inserted before the first value of each row, or NULL */
        rq_buf text;            /* the document without results; each is a 0 there */
        rq_buf rows;            /* since the last piece */
        unsigned depth, row_depth; /* row_depth: within a row */
        size_t result_at, name_at; /* in text: where the result and the last string begin */
        bool in_string, escaped, in_values, begun; /* begun: rows of this result were given */
} result_stream;

/* Errors: RQ_ENOMEM, and those of the events. */
rq_err result_stream_take(result_stream *s, rq_bytes piece);

void result_stream_done(result_stream *s);

#endif
