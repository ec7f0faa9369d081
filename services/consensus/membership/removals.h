/* Removals, promotions and demotions of members that this node asks for: on behalf
 * of clients of its gateways, or for itself when it leaves the cluster as it stops. It asks the
 * leader, which may be this node, until the change is done, refused or too late. */
#ifndef RQ_CONSENSUS_REMOVALS_H
#define RQ_CONSENSUS_REMOVALS_H

#include "context/part.h"
#include "membership/steering.h"

struct removals;
extern const part removals_part;
rq_err removals_init(struct removals *r, node_context *node, struct steering *steering);

/* A gateway's request, which is answered with REMOVE_DONE. type: as for peers_send_change(). */
void removals_add(struct removals *r, uint32_t gateway, uint64_t request_id, const char *node_id, peer_type type,
                  uint64_t deadline_us);
/* Removes this node itself. */
void removals_leave(struct removals *r, uint64_t deadline_us);
bool removals_is_leaving(const struct removals *r); /* until it is over */

/* From the peers' callbacks. */
void removals_asked(struct removals *r, const peer_remove *remove, rq_bytes node_id);
void removals_replied(struct removals *r, const peer_remove_reply *reply, rq_bytes text);

#endif
