/* Notices nodes that compute other outcomes, and has the one that is wrong replace its database (hazard 28,
 * docs/internals/repair.md#comparison).
 *
 * Each member tells all others the marks of its databases, and each judges by itself. The leader
 * says which member replaces it, one at a time. That member does so if it sees the same: a strict
 * majority of the voters has another outcome, with the same SQLite, machine and extensions as its
 * own. Without such a majority the difference is only reported. A store that can repair a single database doesn't wait
 * for the leader. */
#ifndef RQ_CONSENSUS_DIVERGENCE_H
#define RQ_CONSENSUS_DIVERGENCE_H

#include "context/part.h"
#include "core/outcomes.h"

struct divergence;
extern const part divergence_part;
rq_err divergence_init(struct divergence *d, node_context *node);

/* Messages of other members. */
void divergence_on_profile(struct divergence *d, const peer_profile *profile);
void divergence_on_outcomes(struct divergence *d, const peer_outcomes *said);
rq_err divergence_on_repairs(struct divergence *d, const peer_repairs *said); /* Errors: RQ_EPROTO, RQ_ENOMEM */
void divergence_on_refuted(struct divergence *d, const peer_refuted *said);

/* The store has sent FETCH: it is there, and its database may be another one. What was known of its
 * marks is forgotten, and it tells them again. profile: with digest 0 the store is of an older
 * build. */
void divergence_on_fetch(struct divergence *d, const peer_profile *profile);
/* The same without a FETCH: the store has stopped or replaced one database. */
void divergence_withdraw(struct divergence *d);
void divergence_on_report(struct divergence *d); /* node_store.report has changed */
/* The store has applied a switch of foreign keys, and has this profile now. */
void divergence_on_switch(struct divergence *d, uint64_t profile);
void divergence_on_marks(struct divergence *d, const database_mark *marks, size_t count);
/* The digest of a piece of the content. Hash 0: the store couldn't read it. */
void divergence_on_digest(struct divergence *d, uint64_t database, outcome_mark digest);
/* A connected member whose content a majority refutes, by the piece at *ret_index. 0: there is
 * none. */
raft_id divergence_by_content(const struct divergence *d, raft_index *ret_index);
bool divergence_digest_of(const struct divergence *d, raft_id id, raft_index index, uint64_t *ret_hash);

const outcomes_table *divergence_outcomes(const struct divergence *d);

/* Whether a connected member has another database than before, of which nothing was compared yet. */
bool divergence_wants_digests(const struct divergence *d);

/* For status. False: id isn't a member. */
typedef struct divergence_view {
        uint64_t generation;        /* of its marks; 0: it has told none */
        uint32_t origin;
        const repair_report *report; /* borrowed */
        uint64_t profile;           /* 0: not known */
        uint32_t extensions;
        const char *sqlite_version; /* ""; borrowed */
} divergence_view;
bool divergence_view_of(const struct divergence *d, raft_id id, divergence_view *ret_view);
/* Whether a majority contradicted this member when it was last compared. */
bool divergence_has_differed(const struct divergence *d, raft_id id);
/* See outcomes_summarize(). */
outcomes_judgement divergence_summary_of(const struct divergence *d, raft_id id);
/* Whether our store, which asks for what follows index, is to get nothing of the log for now. That
 * is so for a learner with other extensions than the leader, since it would come to other results.
 * The store gets the log when that has changed, or when it is known not to be so. An empty store that would replay
 * the log with the wrong -fk gets a snapshot instead. */
bool divergence_holds_feed(struct divergence *d, raft_index index);

/* Whether this member may vote, as far as extensions go. With other extensions than this node it
 * could lead, and return other results. If this node has extensions, it waits for a member
 * that hasn't told its own. */
bool divergence_same_extensions(const struct divergence *d, raft_id id);
const char *divergence_verdict_text(outcomes_verdict verdict);

/* Whether another member, even one that is down now, has disagreed with this node, and no majority has decided. */
bool divergence_is_disputed(const struct divergence *d);

#endif
