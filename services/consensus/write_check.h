/* Whether this node may take a write at all, from its own clients or from another node. */
#ifndef RQ_CONSENSUS_WRITE_CHECK_H
#define RQ_CONSENSUS_WRITE_CHECK_H

#include "node/consensus.h"

/* Whether the record ends a load, or drops or purges a database. A full disk admits it. */
bool write_frees_space(uint8_t kind, rq_bytes body);

/* Whether a write of this kind and size may be taken: by the store, and, if this node leads, by our disk.
 * Errors: RQ_EDIVERGED, RQ_ENOSPC, RQ_EIO, those of safety_admits(): nothing has happened. */
rq_err write_check(consensus *c, uint8_t kind, rq_bytes body);

#endif
