/* Keeps node_store.report equal to what this node's store says about its damaged and repaired databases. */
#ifndef RQ_CONSENSUS_OWN_REPORT_H
#define RQ_CONSENSUS_OWN_REPORT_H

#include "consensus.pb-c.h"
#include "context/context.h"

/* Errors, which leave the report unchanged: RQ_EPROTO, RQ_ENOMEM. */
rq_err own_report_set(node_context *node, const Rq__RepairState *state);
void own_report_on_digest(node_context *node, const Rq__Digest *digest);

#endif
