/* Splits a node's JSON response without decoding its results. Pure functions; slices point into the body. */
#ifndef RQ_PROXY_HRANA_NODE_RESPONSE_H
#define RQ_PROXY_HRANA_NODE_RESPONSE_H

#include "hrana/baton.h"

/* Initialize with { .body = ... }. */
typedef struct node_response {
        rq_bytes body;
        size_t at;
} node_response;

/* Each returns false if the body has another form. ret_baton becomes "" if the stream is closed. */

/* The next result of a pipeline. *ret_value: the error if it failed, otherwise the value of "result" or
 * "is_autocommit", or nothing. */
bool node_response_result(node_response *r, bool *ret_failed, rq_bytes *ret_value);

/* Whether a pipeline has no further result. */
bool node_response_end(node_response *r);

/* The baton of a pipeline. It comes last, so this looks only at the end of the body. */
bool node_response_baton(rq_bytes body, char ret_baton[static BATON_BYTES]);

/* A cursor. *ret_entries: whole lines. */
bool node_response_cursor(rq_bytes body, char ret_baton[static BATON_BYTES], rq_bytes *ret_entries);

/* Whether the body of a refusal is one Hrana error, and not plain text or empty. */
bool node_response_is_error(rq_bytes body);

#endif
