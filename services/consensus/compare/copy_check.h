/* Verifies this node's database while it is an unverified copy (docs/decisions/0123). As soon as an independent
 * database can be reached, the node compares all rows. If they agree, the database gets a vote of its own. */
#ifndef RQ_CONSENSUS_COPY_CHECK_H
#define RQ_CONSENSUS_COPY_CHECK_H

#include "node/consensus.h"

typedef struct copy_check copy_check;
copy_check *copy_check_new(void); /* NULL: out of memory. Freed with free() */

/* Needs no timer of its own: divergence_turn() and a running comparison have theirs. */
void copy_check_turn(consensus *c);

#endif
