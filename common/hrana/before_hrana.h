/* The HTTP API that libSQL's server had before Hrana, and still has: {"statements":["SELECT 1",{"q":"SELECT
 * ?","params":[1]}]} becomes a batch, and its entries become [{"results":{"columns":[...],"rows":[[...]]}}]. */
#ifndef RQ_HRANA_BEFORE_HRANA_H
#define RQ_HRANA_BEFORE_HRANA_H

#include "hrana/request.h"
#include "json/json_tree.h"

/* Each statement needs the one before it, and a transaction that fails is rolled back. As hrana_json_batch(). */
rq_err before_hrana_read(rq_arena *arena, const json_node *root, hrana_request *ret_request,
                         char problem[static HRANA_PROBLEM_BYTES]);

/* entries: what a hrana_run has answered to that request. Statements that weren't run are null. Errors: RQ_ENOMEM,
 * RQ_EPROTO. */
rq_err before_hrana_answer(rq_buf *out, rq_bytes entries, const hrana_request *request);

/* {"error":"..."} of a request that was refused as a whole. Errors: RQ_ENOMEM. */
rq_err before_hrana_refusal(rq_buf *out, const char *text);

#endif
