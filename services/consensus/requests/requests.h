/* Writes and reads on their way to the driver. Each is decoded, checked by admission/, and handed over. The store sends
 * the result to the gateway; this part sends only failures, either at once or when the driver has decided. */
#ifndef RQ_CONSENSUS_REQUESTS_H
#define RQ_CONSENSUS_REQUESTS_H

#include "admission/admission.h"
#include "cluster/leader.h"
#include "context/part.h"
#include "replication/stages.h"

struct requests;
extern const part requests_part;
rq_err requests_init(struct requests *q, node_context *node, struct admission *admission, const struct leader *leader,
                     struct stages *stages);

/* PROPOSE and READ of a service on this node. Errors: RQ_EPROTO. */
rq_err requests_on_propose(struct requests *q, ipc_link *link, const ipc_frame *frame);
rq_err requests_on_read(struct requests *q, ipc_link *link, const ipc_frame *frame);

/* A write that another member has forwarded. */
void requests_on_forward(struct requests *q, const driver_forward *forward);

/* Since the start. */
typedef struct requests_counts {
        uint64_t proposals, reads, refused; /* of this node's services */
        uint64_t forwarded_in;
} requests_counts;

const requests_counts *requests_counts_of(const struct requests *q);

#endif
