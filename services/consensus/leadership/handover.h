/* Transfers leadership at the request of a client. The request waits until another full node leads. */
#ifndef RQ_CONSENSUS_HANDOVER_H
#define RQ_CONSENSUS_HANDOVER_H

#include "context/part.h"
#include "leadership/priority.h"

struct handover;
extern const part handover_part;
rq_err handover_init(struct handover *h, node_context *node, struct priority *priority);

typedef struct transfer_request {
        const char *node_id; /* the node that is to lead; "": any voter */
        bool waits;          /* the response comes when another node leads, not at once */
        bool is_manual;      /* priorities must not undo it */
} transfer_request;

/* TRANSFER, from a gateway. The response is TRANSFER_DONE. */
void handover_add(struct handover *h, uint32_t gateway, uint64_t request_id, const transfer_request *request,
                  uint64_t deadline_us);

#endif
