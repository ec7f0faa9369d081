/* The output of a writer that has stalled at a damaged page. It tells the clients of the queued writes at once that
 * they get no result from this node. Any thread. */
#ifndef RQ_STORE_STALLED_WRITES_H
#define RQ_STORE_STALLED_WRITES_H

#include "apply/applier.h"

/* Makes an empty output such a one. Its json is the reason, with a NUL. Errors: RQ_ENOMEM. */
rq_err stalled_writes_begin(apply_output *out, files *f, const store_state *state);

/* Adds a result for each record that a gateway of this node waits for, and declines the digests that are asked for.
 * Errors: RQ_ENOMEM. */
rq_err stalled_writes_add(apply_output *out, rq_bytes records, const rq_uuid *disk_uuid, struct digester *digests);

#endif
