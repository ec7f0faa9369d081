#include "admission/witness_limits.h"

#include <inttypes.h>

#include "peer/peer_seal.h"
#include "witness/witness_log.h"
#include "witness/witness_memory.h"

static bool fits_memory(const member *witness, uint16_t write_mib, size_t body_bytes, refusal *ret_refusal) {
        if (body_bytes > RECORD_BODY_BYTES_MAX - PEER_SEAL_BYTES)
                return refusal_set(ret_refusal, REFUSAL_TOO_LARGE,
                                   "the write is too large to be sealed for the witness");
        if (write_mib == WRITE_MIB_UNHEARD && body_bytes > WITNESS_WRITE_BYTES_MAX)
                return refusal_set(ret_refusal, REFUSAL_WITNESS_LIMITED,
                                   "a write may have %d MiB until witness \"%.60s\" has reported its memory, and this "
                                   "one has %zu bytes: start the witness, or send the write in parts",
                                   WITNESS_WRITE_BYTES_MAX >> 20, witness->node_id, body_bytes);
        if (write_mib > WRITE_MIB_UNHEARD && body_bytes > (uint64_t) write_mib << 20)
                return refusal_set(ret_refusal, REFUSAL_TOO_LARGE,
                                   "witness \"%.60s\" has memory for writes of %u MiB, and this one has %zu bytes: "
                                   "send it in parts, or give the witness %" PRIu64 " MiB",
                                   witness->node_id, (unsigned) write_mib, body_bytes,
                                   witness_memory_needed_mib(body_bytes));
        return true;
}

bool witness_limits_admit(const node_context *node, const struct safety *safety, size_t body_bytes,
                          refusal *ret_refusal) {
        const member *witness = safety_witness(node);
        if (witness == NULL)
                return true;
        if (!fits_memory(witness, safety_write_mib(safety), body_bytes, ret_refusal))
                return false;
        const peer_safety now = safety_of(safety);
        if (now.level == SAFETY_STOPPED || (now.level == SAFETY_WITNESS && safety_would_overflow(safety)))
                return refusal_set(ret_refusal, REFUSAL_WITNESS_LIMITED,
                                   "the witness is full, and a write would be on one disk only (-witness-full stop). "
                                   "Writes go on when node \"%.60s\" has caught up, or is removed",
                                   node_member_name(node, now.other));
        if (now.level != SAFETY_UNKNOWN && now.level != SAFETY_FULL_NODES && body_bytes > WITNESS_WRITE_BYTES_MAX)
                return refusal_set(ret_refusal, REFUSAL_WITNESS_LIMITED,
                                   "a write may have %d MiB while it needs the witness, and this one has %zu bytes: "
                                   "send it in parts, or when both full nodes are there",
                                   WITNESS_WRITE_BYTES_MAX >> 20, body_bytes);
        return true;
}
