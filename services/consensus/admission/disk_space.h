/* Refuses writes for which a disk has no space. The leader checks its log. For a large entry it also checks what the
 * store will write: each byte goes to the log, to the store's WAL, and then to the database. An entry that fits the log
 * but not the store would block all later ones, because neither log nor WAL shrinks before it is applied.
 *
 * A small entry that frees space is admitted on a full disk, and may use the log's reserve. */
#ifndef RQ_CONSENSUS_DISK_SPACE_H
#define RQ_CONSENSUS_DISK_SPACE_H

#include "admission/refusal.h"
#include "context/part.h"
#include "storage/storage.h"

struct disk_space;
extern const part disk_space_part;
rq_err disk_space_init(struct disk_space *d, node_context *node, struct storage *storage);

/* Whether this node could return the result, which comes from its own store after its own log has the entry. */
bool disk_space_admits_write(const struct disk_space *d, uint8_t kind, rq_bytes body, refusal *ret_refusal);
/* The same for the entry of a strong read, for which the store needs no space. */
bool disk_space_admits_barrier(const struct disk_space *d, refusal *ret_refusal);

/* Whether this node, which must be the leader, can append the entry. */
bool disk_space_admits_append(struct disk_space *d, uint8_t kind, rq_bytes body, refusal *ret_refusal);

#endif
