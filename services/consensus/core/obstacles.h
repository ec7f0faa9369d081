/* Decides what becomes of an entry that some store can't get past (docs/internals/repair.md#poison-entries). The leader
 * decides, by what the members say of the entry. Pure.
 *
 * Each member gets the entry anyway, and either has applied it or is stuck at it for good. So what
 * a member has said once holds, and no member has to be asked to wait. */
#ifndef RQ_CONSENSUS_CORE_OBSTACLES_H
#define RQ_CONSENSUS_CORE_OBSTACLES_H

#include "core/membership.h"

typedef enum obstacle_word {
        OBSTACLE_STUCK  = 1, /* my store never applies this entry */
        OBSTACLE_PASSED = 2, /* my store has applied it; from a leader: some store has */
        OBSTACLE_ASKED  = 3, /* from a leader: what of this entry? */
        OBSTACLE_LACKS  = 4, /* my disk has no room for this entry, which my store still tries */
        OBSTACLE_HELD   = 5, /* as OBSTACLE_STUCK, for lack of room; from a leader: promise that */
} obstacle_word;

/* What is known of the members' stores. {0}: nothing. */
typedef struct obstacles {
        raft_term term;      /* the term in which this node leads */
        struct obstacle_member {
                raft_id id;          /* 0: the place is free */
                raft_index stuck;    /* the entry that its store is stuck at; 0: none is known */
                raft_index passed;   /* its store has applied entries up to here, at least */
                raft_index lacks;    /* the entry that its disk has no room for; 0: none is known */
                bool held;           /* it is stuck for lack of room */
        } members[MEMBERSHIP_COUNT_MAX];
} obstacles;

/* Takes the word of a member, or of this node. Words of other terms are forgotten first. */
void obstacles_said(obstacles *o, raft_term term, const membership *now, raft_id id, obstacle_word word,
                    raft_index index);

/* The log says that nobody applies this entry. Members that were stuck at it go on. Members that
 * are beyond it haven't applied it. */
void obstacles_decided(obstacles *o, raft_index index);

typedef enum obstacle_verdict {
        OBSTACLE_NONE, /* no member is stuck */
        /* Some members have yet to say something (obstacles_waits_for()). Or only a read replica
         * has applied the entry, which must become a voter first, since only leaders send
         * databases. */
        OBSTACLE_OPEN,
        OBSTACLE_STANDS,   /* a member has applied it: those that are stuck need another database */
        OBSTACLE_LEFT_OUT, /* no member has applied it, and none ever will */
} obstacle_verdict;

/* Judges the lowest entry that a member is stuck at. never_had: tells whether a member certainly
 * hasn't got the entry, and won't get it before this is decided. */
typedef bool (*obstacles_never_had)(const void *arg, raft_id id, raft_index index);
obstacle_verdict obstacles_judge(const obstacles *o, const membership *now, obstacles_never_had never_had,
                                 const void *arg, raft_index *ret_index);

/* With OBSTACLE_OPEN: whether this member has yet to say something of the entry. */
bool obstacles_waits_for(const obstacles *o, raft_id id, raft_index index);
bool obstacles_has_passed(const obstacles *o, raft_id id, raft_index index);
/* With OBSTACLE_STANDS: whether this member is stuck at the entry. It is told so by the caller, and
 * no longer counts as stuck until it says so again. */
bool obstacles_tell(obstacles *o, raft_id id, raft_index index);

/* The entry for which the disk of each member lacks room, so that all may be told to hold; 0: there is none. A member
 * that never had it counts as well. */
raft_index obstacles_all_lack(const obstacles *o, const membership *now, obstacles_never_had never_had,
                              const void *arg);
/* Whether the member lacks room for the entry, and still tries it. */
bool obstacles_still_tries(const obstacles *o, raft_id id, raft_index index);
/* Whether a member is stuck at the entry for lack of room. */
bool obstacles_for_room(const obstacles *o, raft_index index);

#endif
