/* Refuses SQL that may enlarge a named database which is above its size limit (docs/internals/databases.md). This
 * node's store reports which databases are. */
#ifndef RQ_CONSENSUS_SIZE_LIMITS_H
#define RQ_CONSENSUS_SIZE_LIMITS_H

#include "admission/refusal.h"
#include "context/part.h"

struct size_limits;
extern const part size_limits_part;
rq_err size_limits_init(struct size_limits *s, node_context *node);

/* DATABASES_FULL. Errors: RQ_EPROTO. */
rq_err size_limits_on_full(struct size_limits *s, const ipc_frame *frame);

bool size_limits_admit(const struct size_limits *s, uint64_t database, uint8_t kind, rq_bytes body,
                       refusal *ret_refusal);

#endif
