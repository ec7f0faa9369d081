/* Rids the folder of entries that have to go: after the past was forgotten, and twice within -history-time while the
 * cluster keeps a history. A purge lets the log go on in a file of zeros, and deletes each older segment as soon as
 * nobody needs it. Also deletes what was set aside. Decision 0103. */
#ifndef RQ_CONSENSUS_PURGE_H
#define RQ_CONSENSUS_PURGE_H

#include "node/consensus.h"

typedef struct purge purge;
purge *purge_new(void); /* for free(); NULL: out of memory */

/* What the store has said. */
void purge_on_store(consensus *c, bool history, uint64_t forgotten_us);

void purge_turn(consensus *c);
uint64_t purge_deadline_us(const consensus *c);

#endif
