/* Hands leadership over to another node: because a client asks for it, because this node's disk is
 * full, or because this node stops. */
#ifndef RQ_CONSENSUS_HANDOVER_H
#define RQ_CONSENSUS_HANDOVER_H

#include "node/consensus.h"

typedef struct handover handover;
handover *handover_new(void); /* NULL: no memory. free() ends it */

/* TRANSFER, from a gateway. node_id: the node that is to lead; "": any voter. It is answered with
 * TRANSFER_DONE: at once, or, with wait, when another node leads. */
void handover_add(consensus *c, uint32_t gateway, uint64_t request_id, const char *node_id, bool wait,
                  uint64_t deadline_us);

/* Answers the requests that are over. */
void handover_turn(consensus *c);

/* Offers leadership to the other nodes if this one has no space, or can't read its log. It does so once
 * in 30 seconds. So if all disks are full, the role goes round and then stays for a while.
 * With a blocked database it does so once in five minutes: each offer delays the writes of the others. */
void handover_if_unfit(consensus *c);

/* To be called when this node stops. Hands leadership over if the configuration says so. Waits for
 * that, and for the results of writes. */
void handover_before_stop(consensus *c);
bool handover_is_wanted(const consensus *c);  /* this node stops, and has yet to hand over; for status */
bool handover_holds_stop(consensus *c);       /* this node may not stop yet */

uint64_t handover_deadline_us(const consensus *c); /* UINT64_MAX: none */

#endif
