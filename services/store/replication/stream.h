/* The stream of committed records: FETCH requests it, COMMITTED brings it, and APPLIED and STUCK report on it. */
#ifndef RQ_STORE_STREAM_H
#define RQ_STORE_STREAM_H

#include "state/store.h"

rq_err stream_init(store *s); /* Errors: RQ_ENOMEM. */

/* Errors: RQ_EPROTO, RQ_ECORRUPT, RQ_EVERSION, RQ_ENOMEM: close the link. */
rq_err store_committed(store *s, const committed_batch *batch, uint64_t commit_index, rq_bytes records);

/* Sends FETCH as soon as the store can. */
void store_fetch(store *s);
void stream_fetch_if_wanted(store *s);
void stream_tell_applied_soon(store *s, bool went_on);
void stream_tell_stuck(store *s);
bool store_lacks_space(const store *s, const apply_status *status);

/* The time of the last `history forget`. */
uint64_t store_forgotten_us(const store *s);

#endif
