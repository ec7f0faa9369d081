/* What gateways are told of their requests, wherever in the service it is decided. */
#ifndef RQ_CONSENSUS_REPLIES_H
#define RQ_CONSENSUS_REPLIES_H

#include "context/context.h"

/* Tells gateways what the driver has decided of their writes and reads. */
void replies_send(node_context *node);
/* One of them. A gateway that doesn't read its responses gets none. */
void replies_send_one(ipc_link *link, const answer *a);

/* The outcomes of RemoveDone. */
typedef enum rq_remove_outcome {
        REMOVE_OUTCOME_REFUSED, REMOVE_OUTCOME_DONE, REMOVE_OUTCOME_NO_LEADER, REMOVE_OUTCOME_TIMEOUT,
} rq_remove_outcome;
void replies_send_removed(const node_context *node, uint32_t gateway, uint64_t request_id, rq_remove_outcome outcome,
                          const char *text);

#endif
