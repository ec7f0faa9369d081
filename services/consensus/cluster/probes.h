/* Finds out which members can be reached now, for /nodes and /leader. Each connected member is
 * asked (PING), and the time of its response is reported. A member that doesn't respond within
 * PROBE_WAIT_US can't be reached. This shows what a broken connection hasn't told yet: a process
 * that was just killed, or one that hangs. The leader's response also has each member's replication lag. */
#ifndef RQ_CONSENSUS_PROBES_H
#define RQ_CONSENSUS_PROBES_H

#include "context/part.h"
#include "peer/peer_message.h"

struct probes;
extern const part probes_part;
rq_err probes_init(struct probes *p, node_context *node);

typedef struct consensus_probe consensus_probe; /* one question to all members */

/* Asks the members because this gateway asks for the status. False: too many probes are under way; the
 * connections say all there is. */
bool probes_add(struct probes *p, uint32_t gateway, uint64_t request_id);

/* The next probe that is over: its question is to be answered now. NULL: none. */
const consensus_probe *probes_next(struct probes *p, uint32_t *ret_gateway, uint64_t *ret_request_id);

/* What this probe knows of a member. False: nothing; the connection says all there is. */
bool probes_view(const consensus_probe *probe, raft_id id, bool *ret_answered, uint32_t *ret_rtt_us);

/* The lag of each member: this node's own view if it is the leader, otherwise what the leader told the probe.
 * probe may be NULL. Empty: unknown. */
peer_lags probes_lags(const node_context *node, const consensus_probe *probe);

/* From the peers' callbacks. */
void probes_on_pong(struct probes *p, raft_id from, uint64_t number, const peer_lags *lags);
void probes_on_down(struct probes *p, raft_id id);

#endif
