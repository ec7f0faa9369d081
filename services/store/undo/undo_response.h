/* The response to an undo, to its preview, or to applying a branch. Idempotency records contain it, and nodes compare
 * those: changing it needs a feature level. */
#ifndef RQ_STORE_UNDO_RESPONSE_H
#define RQ_STORE_UNDO_RESPONSE_H

#include "core/json_rows.h"
#include "undo/undo_outcome.h"

/* Completes a document that has just been begun. Errors: RQ_ENOMEM. */
rq_err undo_response_write(const undo_outcome *undo, uint64_t elapsed_ns, json_writer *answer);

#endif
