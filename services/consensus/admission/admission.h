/* Decides whether a request may reach the driver. A write is checked by the node that the client asked, and again by
 * the leader if it is forwarded. The first check that fails gives the refusal:
 *
 *                                         asked node   leader
 *   the kind of entry is known                x          x
 *   the node is a member, and can follow      x          x
 *   it has space to return the result         x                 disk_space.h
 *   all members support the entry             x          x      features.h, membership/roster.h
 *   its copy of the database takes writes     x                 damaged.h
 *   the database is within its size limit     x                 size_limits.h
 *   the store matches the log                 x          x
 *   the witness could take the entry          x          x      witness_limits.h
 *   the log has space                                    x      disk_space.h
 *
 * A function that returns false has filled in *ret_refusal. The driver enforces the limits of its own queues. */
#ifndef RQ_CONSENSUS_ADMISSION_H
#define RQ_CONSENSUS_ADMISSION_H

#include "admission/disk_space.h"
#include "admission/refusal.h"
#include "admission/size_limits.h"
#include "context/part.h"
#include "membership/late_node.h"
#include "membership/left_behind.h"
#include "membership/roster.h"
#include "storage/storage.h"
#include "witness/safety.h"

struct admission;
extern const part admission_part;
rq_err admission_init(struct admission *a, node_context *node, struct disk_space *disk_space,
                      const struct late_node *late_node, const struct left_behind *left_behind,
                      const struct roster *roster, const struct safety *safety, const struct size_limits *size_limits,
                      const struct storage *storage);

typedef struct admission_write {
        uint32_t kind;     /* as the client sent it: not wrapped in RECORD_DATABASE */
        uint64_t database;
        bool passed_trial; /* Propose.passed_trial: the size limit was checked already */
        rq_bytes body;
} admission_write;

bool admission_admits_write(struct admission *a, const admission_write *write, refusal *ret_refusal);
bool admission_admits_read(struct admission *a, driver_read_level level, refusal *ret_refusal);
bool admission_admits_forwarded(struct admission *a, const driver_forward *forward, refusal *ret_refusal);

/* Whether the leader supports an admitted write. This node may have admitted it before it met that leader, and a
 * leader of release 0.5 admits everything once all members have level 6. */
bool admission_may_forward(const node_context *node, const driver_forward *forward);

/* Why a forced recovery keeps this node from following a leader, and what to do; "": none does. Borrowed. */
const char *admission_why_excluded(const struct admission *a);

/* Fills in the refusal for an error of driver_propose() or driver_read(). Returns false. */
bool admission_refuse(const struct admission *a, rq_err err, refusal *ret_refusal);

#endif
