/* Bodies of Hrana over HTTP, in both encodings: requests are taken from one, and answers are put into another. */
#ifndef RQ_HRANA_HTTP_BODY_H
#define RQ_HRANA_HTTP_BODY_H

#include "hrana/request.h"
#include "json/json_tree.h"

typedef enum hrana_encoding { HRANA_JSON, HRANA_PROTOBUF } hrana_encoding;

typedef struct hrana_decoded hrana_decoded;

typedef struct hrana_body {
        hrana_encoding encoding;
        rq_bytes baton;          /* empty: a new stream */
        bool is_pipeline;        /* it has a list of requests, which may be empty */
        const json_node *root, *next, *batch; /* HRANA_JSON */
        rq_bytes message;        /* HRANA_PROTOBUF */
        size_t at;               /* likewise: the next request */
        const hrana_decoded *decoded; /* requests that come before `next` or `at` */
} hrana_body;

/* text stays as it is while the body is in use. problem: not empty: what is wrong with it. Errors: RQ_ENOMEM,
 * RQ_ETOOBIG. */
rq_err hrana_body_open(rq_arena *arena, hrana_encoding encoding, rq_bytes text, hrana_body *ret_body,
                       char problem[static JSON_TREE_PROBLEM_BYTES]);

/* Decodes a pipeline's requests in advance, as far as 128 MiB allow, so that hrana_body_next() has little to do.
 * arena: not one that hrana_body_next() gets. Errors: RQ_ENOMEM. */
rq_err hrana_body_decode(hrana_body *body, rq_arena *arena);

/* The next request of a pipeline. *ret_any: false: there is none. Otherwise as hrana_json_request(). */
rq_err hrana_body_next(hrana_body *body, rq_arena *arena, bool *ret_any, hrana_request *ret_request,
                       char problem[static HRANA_PROBLEM_BYTES]);

/* That of a cursor. Likewise. */
rq_err hrana_body_batch(const hrana_body *body, rq_arena *arena, hrana_request *ret_request,
                        char problem[static HRANA_PROBLEM_BYTES]);

/* Answers. Errors: RQ_ENOMEM; RQ_EPROTO: the store has answered in another form. */

const char *hrana_content_type(hrana_encoding encoding);

/* error: as JSON. */
rq_err hrana_put_error(rq_buf *out, hrana_encoding encoding, rq_bytes error);

/* A pipeline's: begin, each request's result, end. answer: as hrana_run has it. baton: NULL: the stream is closed.
 * base_url: NULL: none. */
rq_err hrana_put_begin(rq_buf *out, hrana_encoding encoding);
rq_err hrana_put_result(rq_buf *out, hrana_encoding encoding, hrana_kind kind, bool failed, rq_bytes answer);
rq_err hrana_put_end(rq_buf *out, hrana_encoding encoding, const char *baton, const char *base_url);

/* A cursor's: the baton, then, in a buffer of their own, which is empty, its entries. take_lines: as hrana_run has
 * them. */
rq_err hrana_put_cursor(rq_buf *out, hrana_encoding encoding, const char *baton, const char *base_url);
rq_err hrana_put_entries(rq_buf *out, hrana_encoding encoding, rq_bytes lines);

#endif
