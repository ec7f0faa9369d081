/* In a cluster with a witness: on which disks the last writes are. The leader judges that, by its followers' progress
 * and by what the witness says of its log, and tells all members. It is for people, and for refusing writes. No
 * vote and no commit depends on it. */
#ifndef RQ_CONSENSUS_SAFETY_H
#define RQ_CONSENSUS_SAFETY_H

#include "cluster/log_release.h"
#include "context/part.h"

struct safety;
extern const part safety_part;
rq_err safety_init(struct safety *s, node_context *node, const struct log_release *log_release);

enum { SAFETY_TEXT_BYTES = 320 };

void safety_on_peer(struct safety *s, const peer_safety *said);

/* What this node knows now. Without a leader or without a witness the level is SAFETY_UNKNOWN. */
peer_safety safety_of(const struct safety *s);

/* The same in words, as in: on n1 and the witness (n2 is away). Returns text. */
const char *safety_text(const struct safety *s, char text[static SAFETY_TEXT_BYTES]);

const member *safety_witness(const node_context *node); /* NULL: there is none, or this node is no member */
uint16_t safety_write_mib(const struct safety *s); /* the witness's limit, as in peer_safety */
/* Whether the entries in flight would exceed the log of a witness with -witness-full stop. */
bool safety_would_overflow(const struct safety *s);

/* Records the result of sealing the entries from index on for the witness, and logs a failure. */
void safety_note_seal(struct safety *s, raft_index index, rq_err result);
/* This node leads, and its last attempt failed. */
bool safety_seal_failed(const struct safety *s);

#endif
