/* In a cluster with a witness: on which disks the last writes are. The leader judges that, by its followers' progress
 * and by what the witness says of its log, and tells all members. It is for people, and for refusing writes. No
 * vote and no commit depends on it. */
#ifndef RQ_CONSENSUS_SAFETY_H
#define RQ_CONSENSUS_SAFETY_H

#include "node/consensus.h"

enum { SAFETY_TEXT_BYTES = 320 };

typedef struct safety safety;

safety *safety_new(void); /* NULL: no memory. free() ends it */

void safety_turn(consensus *c);
uint64_t safety_deadline_us(const consensus *c);            /* UINT64_MAX: none */
void safety_on_peer(void *arg, const peer_safety *said);    /* a callback of c->peers */

/* What this node knows now. Without a leader or without a witness the level is SAFETY_UNKNOWN. */
peer_safety safety_of(const consensus *c);

/* The same in words, as in: on n1 and the witness (n2 is away). Returns text. */
const char *safety_text(const consensus *c, char text[static SAFETY_TEXT_BYTES]);

/* Checks a write of this size against what the witness can take. Errors: RQ_EBUSY (not now), RQ_ETOOBIG. */
rq_err safety_admits(consensus *c, size_t body_bytes);
const char *safety_refusal(const consensus *c); /* the reason for the last error. NULL: there is no witness */

/* Records the result of sealing the entries from index on for the witness, and logs a failure. */
void safety_note_seal(consensus *c, raft_index index, rq_err result);
/* This node leads, and its last attempt failed. */
bool safety_seal_failed(const consensus *c);

#endif
