/* Refuses writes that the witness could not take. A full node may fail while a write is not known to be committed.
 * Then the witness must take the write, or nothing after it can be committed. So the limit of its memory applies even
 * while both full nodes are up (docs/internals/membership.md#witness). The limits of its log apply only while writes
 * depend on it. */
#ifndef RQ_CONSENSUS_WITNESS_LIMITS_H
#define RQ_CONSENSUS_WITNESS_LIMITS_H

#include "admission/refusal.h"
#include "witness/safety.h"

bool witness_limits_admit(const node_context *node, const struct safety *safety, size_t body_bytes,
                          refusal *ret_refusal);

#endif
