/* Proposals for named databases (docs/internals/databases.md): their size limits, and their records. */
#ifndef RQ_CONSENSUS_DATABASES_H
#define RQ_CONSENSUS_DATABASES_H

#include "node/consensus.h"

typedef struct full_databases full_databases;
full_databases *full_databases_new(void); /* NULL: out of memory. Freed with free() */

/* DATABASES_FULL of this node's store. Errors: RQ_EPROTO. */
rq_err databases_on_full(void *arg, ipc_link *link, const ipc_frame *frame);

/* Whether the database is above its size limit, and this record has SQL that may make it larger. */
bool databases_is_too_full(consensus *c, uint64_t database, uint8_t kind, rq_bytes body);

/* driver_propose() for the database with this number. proposal->kind is that of the inner record. Errors: also
 * RQ_EINVAL (no database takes that kind). */
rq_err databases_propose(consensus *c, uint64_t database, const driver_proposal *proposal, rq_bytes body);

#endif
