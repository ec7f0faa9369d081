/* Opens and closes the data directory within the running service. Opening first completes what is pending on disk: a
 * snapshot's new log, a recovery by peers.json, a quarantine. It then reads the identity and the log, sets the
 * membership state of the lifecycle, and creates the driver and the log writer. */
#ifndef RQ_CONSENSUS_DIRECTORY_H
#define RQ_CONSENSUS_DIRECTORY_H

#include "cluster/log_release.h"
#include "context/part.h"
#include "membership/left_behind.h"
#include "membership/old_copies.h"
#include "membership/roster.h"
#include "snapshot/snapshot_in.h"
#include "snapshot/snapshot_out.h"
#include "storage/storage.h"

struct directory;
extern const part directory_part;
rq_err directory_init(struct directory *d, node_context *node, struct left_behind *left_behind,
                      struct log_release *log_release, struct old_copies *old_copies, struct roster *roster,
                      struct snapshot_receipt *snapshot_receipt, struct snapshot_sends *snapshot_sends,
                      struct storage *storage);

/* The directory must be closed. Errors, logged: see founding_open(). */
rq_err directory_open(struct directory *d);

/* Frees the driver, the log writer and the store's link. Accepts a directory that is closed or partly open. */
void directory_close(struct directory *d);
/* The same for an open one, after failing all waiting requests. why: for writes that may be in the log. */
void directory_leave(struct directory *d, const char *why);

/* Whether the node is in a cluster, but holds only entry 1. Such a node has promised nothing to anybody. */
bool directory_is_virgin(const struct directory *d);
/* Whether the node bootstrapped a cluster of itself, and never had another member. A start with -join refuses it. */
bool directory_was_always_alone(const struct directory *d);
rq_bytes directory_first_entry(const struct directory *d); /* empty: no longer known */

#endif
