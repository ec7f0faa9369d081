/* Transfers leadership at the request of a client. The request waits until another full node leads. */
#ifndef RQ_CONSENSUS_HANDOVER_H
#define RQ_CONSENSUS_HANDOVER_H

#include "context/part.h"

struct handover;
extern const part handover_part;
rq_err handover_init(struct handover *h, node_context *node);

/* TRANSFER, from a gateway. node_id: the node that is to lead; "": any voter. It is answered with
 * TRANSFER_DONE: at once, or, with wait, when another node leads. */
void handover_add(struct handover *h, uint32_t gateway, uint64_t request_id, const char *node_id, bool wait,
                  uint64_t deadline_us);

#endif
