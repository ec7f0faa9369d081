/* Erases entries from the directory: after `history forget` or the purge of a database, and twice within -history-time
 * while the cluster keeps a history. A purge continues the log in a file of zeros, and deletes each older segment as
 * soon as nobody needs it. Also deletes quarantined files. Decision 0103. */
#ifndef RQ_CONSENSUS_PURGE_H
#define RQ_CONSENSUS_PURGE_H

#include "node/consensus.h"

typedef struct purge purge;
purge *purge_new(void); /* for free(); NULL: out of memory */

/* What the store has said. */
void purge_on_store(consensus *c, bool history, uint64_t forgotten_us);
void purge_on_database_purged(consensus *c, uint64_t index);

/* Whether this node's log may still have entries that the store has asked to erase. */
bool purge_is_pending(const consensus *c);
/* The log has no entries of the databases that were purged up to this index. */
uint64_t purge_erased_index(const consensus *c);

void purge_turn(consensus *c);
uint64_t purge_deadline_us(const consensus *c);

#endif
