/* Tells a member from an old copy of its data directory, which has forgotten some of what the member promised and must
 * not vote (docs/internals/membership.md#copies). This node writes down each start of its own and what it saw of the
 * other members' starts; the rules of comparing them are in membership/starts.h. */
#ifndef RQ_CONSENSUS_OLD_COPIES_H
#define RQ_CONSENSUS_OLD_COPIES_H

#include "context/part.h"
#include "io/starts_file.h"
#include "membership/founding.h"
#include "membership/twins.h"
#include "peer/peers.h"

struct old_copies;
extern const part old_copies_part;
rq_err old_copies_init(struct old_copies *o, node_context *node, struct twins *twins);

/* --- this node's directory -------------------------------------------------- */

/* To be called once in each run, before the directory's log is read. Errors are logged. */
rq_err old_copies_load(struct old_copies *o);
/* Whether the directory is to be quarantined: a member has said that it is an old copy, and there was a
 * leader then. */
bool old_copies_sets_aside(const struct old_copies *o);
const char *old_copies_join(const struct old_copies *o); /* where this node then asks to be taken in; "": not known */
/* Counts this start. That is durable before another node hears of it: otherwise the next start
 * would be taken for that of an old copy. */
void old_copies_count_start(struct old_copies *o, const founding *f);

/* What other members have promised to this node. It is read when the cluster is known, and written
 * at an orderly stop. Without it an older copy of a member's directory is noticed by its starts alone. */
void old_copies_recall_promises(struct old_copies *o);
void old_copies_keep_promises(struct old_copies *o);

const peer_start *old_copies_own_start(const struct old_copies *o); /* number 0: it couldn't be written */
bool old_copies_is_one(const struct old_copies *o); /* this node's directory is an old copy, as a member has said */
/* This directory is a copy, and its node runs elsewhere: this one takes no part in that one's
 * cluster, and calls nobody. */
bool old_copies_is_elsewhere(const struct old_copies *o);
/* This node is in a cluster that works, with other voters: so it isn't a copy that somebody has
 * started next to one. */
bool old_copies_are_led(const node_context *node);
/* Notes that the node runs elsewhere, and restarts this one, unless it is led. node: its
 * start, as far as it is known; where: who says so, for the log. */
void old_copies_on_elsewhere(struct old_copies *o, const start_mark *node, const char *where);
void old_copies_say_elsewhere(const node_context *node, const char *where); /* "": nobody says it now, it is known */
bool old_copies_may_vote(const struct old_copies *o); /* false for an old copy, and if the hard state forbids it */

/* --- the other members ------------------------------------------------------ */

/* The members have changed: a node that spoke before it was known as a member counts now. */
void old_copies_note_members(struct old_copies *o);
void old_copies_take_promise(struct old_copies *o, const raft_message *message);
/* Records a feature level for a member that has not said so itself. old_copies_store() makes that durable. */
void old_copies_assume_level(struct old_copies *o, const rq_uuid *disk_uuid, uint32_t level);
void old_copies_store(struct old_copies *o);
uint32_t old_copies_level_of(const struct old_copies *o,
                             const rq_uuid *disk_uuid); /* the feature level that the node said last; 0: none */

/* A node says HELLO; a node says that this one is an old copy. */
peers_start old_copies_on_start(struct old_copies *o, const peer_hello *from, peer_old_copy *ret_told);
void old_copies_on_told(struct old_copies *o, const peer_hello *from, const peer_old_copy *told);

#endif
