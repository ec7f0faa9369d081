/* Sends the store what it needs: committed entries, and reads whose index is known. */
#ifndef RQ_CONSENSUS_FEED_H
#define RQ_CONSENSUS_FEED_H

#include "compare/digests.h"
#include "compare/stuck.h"
#include "context/part.h"
#include "storage/storage.h"

struct feed;
extern const part feed_part;
rq_err feed_init(struct feed *f, node_context *node, const struct digests *digests, struct storage *storage,
                 struct stuck *stuck);

/* An entry could not be read from the log. Nothing more is sent until the store asks again. */
bool feed_has_failed(const struct feed *f);
void feed_try_again(struct feed *f);

/* Passes on a read that needs no leader. It is for the time when there is no leader and the driver
 * takes nothing. index: what the store must have applied. Errors: RQ_ENOTLEADER (the store isn't
 * there), RQ_EFULL, RQ_ENOMEM, RQ_EPIPE. */
rq_err feed_local_read(node_context *node, request_origin from, raft_index index, uint64_t deadline_us, rq_bytes query);

#endif
