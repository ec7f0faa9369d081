/* The stream of committed records: FETCH requests it, COMMITTED brings it, and APPLIED and STUCK report on it. */
#ifndef RQ_STORE_STREAM_H
#define RQ_STORE_STREAM_H

#include "state/store.h"

rq_err stream_init(store *s); /* Errors: RQ_ENOMEM. */

/* Errors: RQ_EPROTO, RQ_ECORRUPT, RQ_EVERSION, RQ_ENOMEM: close the link. */
rq_err store_committed(store *s, const committed_batch *batch, uint64_t commit_index, rq_bytes records);

/* Sends FETCH as soon as the store can. */
void store_fetch(store *s);
/* A position or condition of any database may have changed. */
void stream_progressed(store *s);
/* Takes stock soon. has_news: APPLIED is sent even if the floor and the conditions are unchanged. */
void stream_report_soon(store *s, bool has_news);

/* The time of the last `history forget`. */
uint64_t store_forgotten_us(const store *s);

#endif
