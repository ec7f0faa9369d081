/* How much of its log a witness keeps: all that a full voter lacks, up to -witness-log-size. */
#ifndef RQ_CONSENSUS_WITNESS_LOG_H
#define RQ_CONSENSUS_WITNESS_LOG_H

#include "io/log_catalog.h"
#include "node/consensus.h"

/* The largest write while a full node is away. A witness has it in memory twice. */
enum { WITNESS_WRITE_BYTES_MAX = 4 * 1024 * 1024 };

/* How many of the oldest segments go now. Notes what stays in c->release. */
size_t witness_log_droppable(consensus *c, const log_catalog *catalog, bool disk_is_full);

/* Whether the log has reached its limit, or has lost entries that a full voter lacks. */
bool witness_log_is_full(const consensus *c);

#endif
