/* A cluster that was recovered by some of its members (recovery.h) has another id. The members that were left behind
 * are still of the old one, and may be its majority: what they acknowledged would be lost. So nodes of the new cluster
 * tell them (PEER_SUCCEEDED), and from then on they serve no client, vote for nobody and tell the others of the old
 * cluster. That is in a file, and ends when the node joins the new cluster, or is recovered itself.
 *
 * A node believes it only on a connection that it has made itself to an address where its cluster has a member. A copy
 * of a member's directory that somebody recovers elsewhere has the same ids and knows the same
 * (docs/internals/membership.md#recovery). */
#ifndef RQ_CONSENSUS_LEFT_BEHIND_H
#define RQ_CONSENSUS_LEFT_BEHIND_H

#include "context/part.h"
#include "io/succession_file.h"
#include "membership/founding.h"

struct left_behind;
extern const part left_behind_part;
rq_err left_behind_init(struct left_behind *b, node_context *node);

/* Reads the file, after the log was read. Returns whether this node was left behind. Errors are logged. */
bool left_behind_load(struct left_behind *b, bool is_formed);

/* Where a node whose data rqd recover --rejoin has put aside is to join; "": it is none. */
const char *left_behind_join(struct left_behind *b);

/* Visits the places of those that were left behind, so that they hear of it. To be called when the members change. */
void left_behind_seek(struct left_behind *b);

/* False for a moment at the start, while the other members may still say that this node was left behind. */
bool left_behind_may_vote(struct left_behind *b);

enum { LEFT_BEHIND_TEXT_BYTES = 400 };
/* Why this node serves nobody, and what to do; "": it was not left behind. Borrowed. */
const char *left_behind_text(const struct left_behind *b);

/* Whether this node's cluster took the place of that one. */
bool left_behind_names(const struct left_behind *b, const rq_uuid *cluster_id);

/* See peers_changes in peers.h. */
bool left_behind_tells(const struct left_behind *b, const peer_hello *to, rq_buf *ret_content);
rq_err left_behind_on_told(struct left_behind *b, const peer_hello *from, bool by_address, rq_bytes content);

/* What a recovery writes, before the cluster has its new id: all that the recovered directory knows of. f: as it was
 * opened before. */
rq_err left_behind_store(const log_io *io, int dir_fd, const founding *f, const rq_uuid *successor);

#endif
