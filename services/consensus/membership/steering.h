/* What a leader decides about the membership: which nodes are taken in, become voters, have moved,
 * or are removed. It makes one change at a time, and remembers nothing outside of the log. A node
 * that wants something asks again until it is so, and asks the next leader, too.
 * Unasked, the leader promotes learners, follows changed addresses, and reaps silent members. */
#ifndef RQ_CONSENSUS_STEERING_H
#define RQ_CONSENSUS_STEERING_H

#include "compare/divergence.h"
#include "compare/stuck.h"
#include "context/part.h"
#include "core/quorum_trial.h"
#include "membership/join_auth.h"
#include "membership/roster.h"

struct steering;
extern const part steering_part;
rq_err steering_init(struct steering *s, node_context *node, const struct divergence *divergence,
                     struct join_auth *join_auth, const struct roster *roster, const struct stuck *stuck);

/* What a leader has seen of nodes that join, for /debug/vars. */
typedef struct steering_joins {
        uint64_t asked;             /* nodes that were taken in, and members that came with -join */
        /* New nodes; members that came from their known address, and from another one. */
        uint64_t taken_in, at_home, moved;
} steering_joins;
steering_joins steering_joins_of(const struct steering *s);

/* A node asks to become a member. payload: see peer_join_result. */
void steering_join(struct steering *s, const peer_hello *from, const peers_join *join, peer_join_reply *ret_reply,
                   rq_buf *ret_payload);

/* The same for a node that bootstraps a cluster with this one. It is not added, but counts once its user is checked. */
void steering_meet_founder(struct steering *s, const peer_hello *from, const peers_join *join, peer_join_reply *reply,
                           rq_buf *payload);

/* A member has started, and looks for the others with -join. It is only counted. */
void steering_visit(struct steering *s, const peer_hello *from);

/* Makes the read replica with this node id a voter, when it has caught up. The result and text are as
 * those of steering_remove(); it is done when the node votes. */
peer_remove_result steering_promote(node_context *node, const char *node_id, char *text, size_t text_size);

/* Makes the voter with this node id a read replica. The result and text are as those of steering_remove(). */
peer_remove_result steering_demote(struct steering *s, quorum_request request, const char *node_id, char *text,
                                   size_t text_size);

/* Removes the member with this node id. request: the same for each repetition. text: filled in with REFUSED. */
peer_remove_result steering_remove(struct steering *s, quorum_request request, const char *node_id, char *text,
                                   size_t text_size);

/* Whether every other member is connected. */
bool steering_is_complete(const node_context *node);

#endif
