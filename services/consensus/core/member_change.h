/* Works out which membership follows from a wish: to join, to leave, to become a voter, to have
 * another address. Pure. A change that would leave too few voters that answer is refused, with the
 * reason, since only a recovery could undo it.
 *
 * A node that joins is a learner first, and becomes a voter when it has the log (thesis 4.2.1). A
 * wiped disk under an old node id is another member. It replaces the old member only when it
 * becomes a voter, in one (joint) change, and nothing of the old member counts for it (hazard 25). */
#ifndef RQ_CONSENSUS_CORE_MEMBER_CHANGE_H
#define RQ_CONSENSUS_CORE_MEMBER_CHANGE_H

#include "core/membership.h"

enum { MEMBER_CHANGE_TEXT_MAX = 1024 };

typedef enum member_change_verdict {
        MEMBER_CHANGE_NONE,    /* the membership is so already */
        MEMBER_CHANGE_WANTED,  /* to be given to driver_configure() */
        MEMBER_CHANGE_REFUSED, /* for good, or as long as the same members answer; text says why */
} member_change_verdict;

typedef struct member_change {
        member_change_verdict verdict;
        membership wanted;                 /* with WANTED */
        char text[MEMBER_CHANGE_TEXT_MAX]; /* with REFUSED */
} member_change;

/* now: the present membership, not a joint one. alive: which of its members answer, in the same
 * places; the leader itself does. */

/* who: disk, node id and address of the node; with stays it isn't to become a voter. level: the cluster's. */
void member_change_join(const membership *now, const bool *alive, const member *who, uint32_t level,
                        member_change *ret_change);
/* Removes all members with this node id. */
void member_change_remove(const membership *now, const bool *alive, const char *node_id, member_change *ret_change);
/* Removes this member only. */
void member_change_drop(const membership *now, const bool *alive, raft_id id, member_change *ret_change);
/* A read replica becomes a learner that is to be a voter: member_change_promote() follows when it has
 * caught up. */
void member_change_enlist(const membership *now, const bool *alive, const char *node_id, member_change *ret_change);
/* Makes a learner that has caught up a voter. Voters with the same node id leave. */
void member_change_promote(const membership *now, const bool *alive, raft_id id, member_change *ret_change);
/* Makes a voter, or a learner that is to become one, a read replica. */
void member_change_demote(const membership *now, const bool *alive, const char *node_id, member_change *ret_change);
/* Refuses a WANTED removal or demotion unless the members that have `stored` a new entry are a quorum afterwards. */
void member_change_require_stored(const membership *now, const bool *stored, const char *node_id,
                                  member_change *change);
void member_change_move(const membership *now, raft_id id, const char *raft_addr, member_change *ret_change);

#endif
