/* Passes the store's results to a client or to `done`, and controls their flow. */
#ifndef RQ_GATEWAY_BACKEND_RESULTS_H
#define RQ_GATEWAY_BACKEND_RESULTS_H

#include "cluster/operation.h"

/* The last piece ends the exchange, or gives it to `done`. Errors: RQ_ENOMEM; the caller then fails the request. */
rq_err backend_deliver(exchange *ex, const result_header *result, rq_bytes piece);

/* Gives a partly collected result to `done`: no more will come. A part proves that a write is done. */
void backend_end_with_part(exchange *ex);

/* Ends the document of an answer that was collected: what the client's parameters ask for, and the bracket. Errors:
 * RQ_ENOMEM. */
rq_err backend_put_tail(const exchange *ex, uint64_t index, bool via_log, rq_buf *document);

/* The client, or on_chunk, has consumed the pieces that it got. */
void backend_give_credit(exchange *ex);
/* Lets the store send so much more of a collected result (operation_request.withholds_credit). */
void backend_send_credit(const exchange *ex, uint64_t bytes);
/* The client has read some of the response. */
void backend_on_progress(const exchange *ex);

/* Nobody waits for this result any more. */
void backend_cancel(gateway *gw, uint64_t request_id);

#endif
