/* Replaces the store's database by another node's. The own database is wrong, or it lacks an entry
 * that was applied elsewhere and can't be applied here. The log and the vote stay. */
#ifndef RQ_CONSENSUS_RESEED_H
#define RQ_CONSENSUS_RESEED_H

#include "context/context.h"

/* From now on the store gets nothing of the log, and this node serves nothing, until another node's
 * database, as of index or later, has replaced its own. The node asks the leader for that by
 * itself, again and again (snapshot_in.h). The store remembers it, also over restarts of both
 * services.
 *
 * Call it when the store has said where it is (FETCH). The database that the store has by then is
 * replaced, not kept. A node without other nodes would wait for ever, so it isn't for that. reason:
 * a sentence for the journal and for clients.
 * Errors: RQ_EAGAIN (there is no store, or it hasn't said where it is), RQ_EVERSION (its build is
 * older), those of ipc_link_send(). */
rq_err reseed_store(node_context *node, raft_index index, const char *reason);

/* Makes a read replica a voter, if it alone has a database that the voters need: only leaders send
 * databases. id 0: any replica. To be called on the leader. Nothing happens while the members
 * change, or while the replica is not connected. */
void reseed_make_voter(node_context *node, raft_id id);

#endif
