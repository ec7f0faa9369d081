/* How much of its log a witness keeps: all that a full voter lacks, up to -witness-log-size. */
#ifndef RQ_CONSENSUS_WITNESS_LOG_H
#define RQ_CONSENSUS_WITNESS_LOG_H

#include "cluster/log_release.h"
#include "io/log_catalog.h"

/* The largest write while a full node is away. A witness has it in memory twice. */
enum { WITNESS_WRITE_BYTES_MAX = 4 * 1024 * 1024 };

/* How many of the oldest segments go now. Records what stays. */
size_t witness_log_droppable(struct log_release *l, const log_catalog *catalog, bool disk_is_full);

/* Whether the log has reached its limit, or has lost entries that a full voter lacks. */
bool witness_log_is_full(const struct log_release *l);

#endif
