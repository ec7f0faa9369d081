/* Decides whether a leader hands over to a voter with a higher -raft-priority, and when
 * (docs/internals/raft.md#priorities). Pure. */
#ifndef RQ_CONSENSUS_CORE_PREFERENCE_H
#define RQ_CONSENSUS_CORE_PREFERENCE_H

#include <stdbool.h>

#include "raft/raft_types.h"

enum {
        PREFERENCE_STABLE_US     = 10 * 1000 * 1000,
        PREFERENCE_DOUBLINGS_MAX = 6,
};
/* A preferred voter that has led for so long ends the back-off. */
#define PREFERENCE_LASTING_US (UINT64_C(600) * 1000 * 1000)

/* Why a voter should not lead now. On the wire: numbers are never reused. */
typedef enum voter_fitness {
        VOTER_FIT         = 0,
        VOTER_SILENT      = 1,
        VOTER_BEHIND      = 2, /* healthy nonetheless: a long write doesn't restart the stable period */
        VOTER_DRAINED     = 3, /* or stopping */
        VOTER_NO_GATEWAY  = 4,
        VOTER_BAD_STORE   = 5,
        VOTER_BAD_LOG     = 6,
        VOTER_DISK_FULL   = 7,
        VOTER_CLOCK_OFF   = 8,
        VOTER_ISOLATED    = 9,
        VOTER_AFTER_FAULT = 10,
} voter_fitness;

typedef struct preference_voter {
        raft_id id;
        uint32_t priority;
        voter_fitness fitness;
        uint64_t healthy_since_us; /* 0: it is not */
} preference_voter;

/* Records what is known of a voter now. */
void preference_observe(preference_voter *v, voter_fitness fitness, uint64_t now_us);

typedef struct preference_facts {
        uint64_t now_us;
        uint32_t own_priority;
        const preference_voter *voters; /* the others */
        uint32_t voter_count;
        bool is_pinned;         /* this node leads because of a manual transfer */
        bool is_upgrading;      /* older members would lose their transactions' places in the lock's queue */
        bool changes_members;
        uint32_t recent_returns; /* attempts since a preferred voter last led for PREFERENCE_LASTING_US */
        uint64_t busy_until_us;  /* transactions did not end in time, and are not paused again before */
} preference_facts;

typedef enum preference_verdict {
        PREFERENCE_NONE, /* no voter has a higher priority */
        PREFERENCE_PINNED,
        PREFERENCE_UPGRADING,
        PREFERENCE_UNFIT,
        PREFERENCE_SETTLING,
        PREFERENCE_MEMBERS_CHANGE,
        PREFERENCE_BUSY,
        PREFERENCE_RETURN,
} preference_verdict;

typedef struct preference_decision {
        preference_verdict verdict;
        preference_voter voter; /* the best healthy one, or else the best one */
        uint64_t wait_us;       /* with SETTLING */
} preference_decision;

preference_decision preference_decide(const preference_facts *f);

/* For a leader that has to hand over anyway: the fit voter with the highest priority above 0. 0: there is none. */
raft_id preference_successor(const preference_voter *voters, uint32_t count);

/* Why leadership stays, as static text about "it", the voter. */
const char *preference_reason(const preference_decision *d);

#endif
