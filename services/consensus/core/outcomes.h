/* Tells which members agree: it compares the marks of each database's running hash of outcomes. Pure;
 * docs/internals/repair.md#comparison has the reasons. A member can only spoil its own marks. A verdict on a node
 * needs a strict majority of all voters that have said the same.
 *
 * A database and its unverified copies are one lineage, and count once: see outcomes_is_majority(). A snapshot makes
 * all databases of a node copies, and a repair only one, so lineages differ from database to database. */
#ifndef RQ_CONSENSUS_OUTCOMES_H
#define RQ_CONSENSUS_OUTCOMES_H

#include "core/membership.h"
#include "core/repair_report.h"
#include "mark_table.h"

enum { OUTCOMES_VERSION_MAX = 31 };

/* An origin names the node of whose database another one is an unverified copy. It is a checksum of the node ID, which
 * outlasts that node's Raft id. A collision merges two lineages, which only makes a majority harder to reach. */
#define ORIGIN_NONE UINT32_C(0)   /* the database is independent */
#define ORIGIN_UNKNOWN UINT32_MAX /* it may be a copy of any other, and belongs to no lineage */
uint32_t outcomes_origin_of(const char *node_id); /* neither of those two */

/* In place of a database's number: a member with any repaired copy belongs to no lineage. */
#define ANY_DATABASE UINT64_MAX

/* What one member has said of itself. */
typedef struct outcomes_member {
        raft_id id;                  /* 0: the place is free */
        bool voter;
        uint32_t origin;
        uint32_t own_lineage;        /* its lineage while the origin is ORIGIN_NONE */
        uint64_t profile;            /* what its outcomes depend on; 0: not said */
        uint32_t extensions;         /* checksum of its extensions; 0: there are none */
        uint32_t foreign_keys;       /* peer_profile.foreign_keys */
        char sqlite_version[OUTCOMES_VERSION_MAX + 1];
        uint64_t generation; /* that of its marks: marks of another generation are of a database that it has no more */
        mark_table marks;
        outcome_marks digests;       /* of pieces of its content; each stands for itself */
        repair_report report;
        uint16_t report_version;     /* that its marks go with. If `report` has another one, its lineages are unknown */
} outcomes_member;

/* {0} is empty. */
typedef struct outcomes_table {
        outcomes_member members[MEMBERSHIP_COUNT_MAX];
        outcome_marks digested; /* for the index of each digest of this node, the number of its database */
} outcomes_table;

void outcomes_done(outcomes_table *o);

/* Sets the members and the voters, by what is decided; of a joint membership the new voters count.
 * Nodes that aren't members any more are forgotten. */
void outcomes_set_members(outcomes_table *o, const membership *m);

outcomes_member *outcomes_find(outcomes_table *o, raft_id id); /* NULL: it is no member */

__extension__ typedef unsigned __int128 outcomes_set; /* of members: bit i stands for members[i] */
outcomes_set outcomes_set_of(const outcomes_table *o, raft_id id); /* empty: it is no member */

/* The number of lineages that the set has of this database. */
uint32_t outcomes_count_independent(const outcomes_table *o, outcomes_set set, uint64_t database);

/* Whether the set may overrule other members about this database. It needs a strict majority of the voters and of their
 * lineages. A single lineage is enough only if there is a single voter. */
bool outcomes_is_majority(const outcomes_table *o, outcomes_set set, uint64_t database);

/* Adds a member's marks. Those of another generation are forgotten. */
void outcomes_take(outcomes_table *o, outcomes_member *m, uint64_t generation, const database_mark *marks,
                   size_t count);
void outcomes_take_digests(outcomes_member *m, uint64_t generation, const outcome_mark *digests, size_t count);
/* Replaces the member's report. Errors: those of repair_report_decode(). */
rq_err outcomes_take_report(outcomes_member *m, uint64_t generation, uint16_t version, rq_bytes encoded);
/* The member's latest marks or digests go with this version of its report. Call this after taking them. */
void outcomes_expect_report(outcomes_member *m, uint16_t version);
/* Whether any member has another digest for that index. */
bool outcomes_contradict(const outcomes_table *o, outcome_mark digest);

typedef enum outcomes_verdict {
        OUTCOMES_UNKNOWN,            /* there is nothing to compare with yet */
        OUTCOMES_EQUAL,              /* a strict majority of the voters has the same outcome */
        OUTCOMES_DIFFERENT,          /* a strict majority has another one */
        OUTCOMES_UNDECIDED,          /* outcomes differ, and none has a majority */
} outcomes_verdict;

typedef struct outcomes_judgement {
        outcomes_verdict verdict;
        uint64_t database;           /* ANY_DATABASE for a digest that this node lacks */
        uint64_t index;              /* the newest index at which something can be said */
        uint64_t own, majority;      /* the hashes there; majority: with EQUAL and DIFFERENT */
        uint32_t alike;              /* with DIFFERENT: voters of that majority that have the member's profile */
        uint32_t voters;             /* with DIFFERENT: the number of all voters */
        bool content;                /* it was judged by a digest of content, not by outcomes of entries */
} outcomes_judgement;
/* Judges a member. A difference counts before anything else, and then what may be one, wherever it
 * is found. */
outcomes_judgement outcomes_judge(const outcomes_table *o, raft_id id);

/* Like outcomes_judge(), for a status. The member is EQUAL only if it was compared in every database that `self` has,
 * and the index is then one up to which that holds for all of them. */
outcomes_judgement outcomes_summarize(const outcomes_table *o, raft_id self, raft_id id);

/* The member's hash at the point of a judgement. False: it has reported none. */
bool outcomes_hash_at(const outcomes_member *m, const outcomes_judgement *at, uint64_t *ret_hash);

/* Whether the member is refuted: a strict majority, of nodes that compute as it does, has another
 * outcome (hazard 28). */
bool outcomes_is_refuted(const outcomes_judgement *j);

/* Whether what all others have said confirms what the leader says of this node. If so, its database
 * is to be kept aside. own, majority: the hashes at index, as the leader says. */
bool outcomes_confirms(const outcomes_table *o, raft_id self, raft_id leader, uint64_t index, uint64_t own,
                       uint64_t majority);

/* Whether this member has told this hash for index, in any database. */
bool outcomes_has(const outcomes_table *o, raft_id id, uint64_t index, uint64_t hash);

#endif
