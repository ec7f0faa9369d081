/* Keeps reads flowing while a writer is busy with a long entry (docs/internals/reads.md#horizon). When reads wait and
 * their database applies nothing for a while, it requests that database's read horizon from consensus and lowers the
 * index that they wait for. It also decides on the reads of /readyz, and tells consensus what this store has made
 * visible. Runs on the loop. */
#ifndef RQ_STORE_HORIZON_H
#define RQ_STORE_HORIZON_H

#include "state/store.h"

/* Errors: RQ_ENOMEM. */
rq_err horizon_new(store *s, horizon **ret_horizon);
horizon *horizon_free(horizon *h); /* accepts NULL, returns it */

/* To be called for each new link to consensus: reads from earlier links keep their index. */
void horizon_consensus_up(horizon *h);
/* To be called about once a second: checks whether the writers make progress, and whether other stores are ahead. */
void horizon_tick(horizon *h);
/* Whether /readyz would wait for entries that were committed before this process started, or over a tick ago. */
bool horizon_catches_up(const horizon *h);

/* Frames of consensus: the response to HORIZON, and VISIBLE. Errors: RQ_EPROTO. */
rq_err horizon_on_response(horizon *h, const ipc_frame *frame);
rq_err horizon_take_visible(horizon *h, const ipc_frame *frame);

#endif
