/* The proposals of this node: which request each of them is, where it is in the log, and what to
 * tell the request when no result comes from the store. A proposal is known by a random seed, which
 * becomes that of the record (record.h). So a node recognises its entry when a leader replicates
 * it.
 *
 *   waiting ──► staged ──► placed ──► committed ──► (applied: gone)
 *      ▲  │                ▲  ▲ │
 *      │  └───► flying ────┘  │ │   flying: sent to a leader
 *      └── refused, ┘         │ ▼
 *          overtaken       replaced    its place was taken; it may be in other members' logs
 *
 * The fence of a flying or replaced proposal is the only term whose leader can append it
 * (hazard 23). When an entry of a higher term is committed and the proposal isn't in the log up to
 * there, it certainly didn't happen: entries of its term can't come behind one of a higher term,
 * and what is committed stays.
 *
 * A leader appends in the order in which a member has sent. One connection carries forwards in
 * order, and a new connection ends the one before it (peer/peers_in.c) before anything is taken
 * from it. So there is a second case in which a flying proposal certainly didn't happen, and never
 * will. A proposal that was sent behind it, to the leader of the same term, is in the log, and the
 * first one isn't in front of that. Then the first one was lost with a connection, or a refusal is
 * on its way. Logs that have the same entry have the same entries before it.
 *
 * Only a proposal that certainly didn't happen is sent again, by going back to waiting. In the same
 * term it then gets another seed, since a refusal of the first one may still come. A proposal that
 * was placed once has given its body away, and is dropped. */
#ifndef RQ_CONSENSUS_CORE_PROPOSALS_H
#define RQ_CONSENSUS_CORE_PROPOSALS_H

#include "base/bytes.h"
#include "base/list.h"
#include "core/answers.h"
#include "core/applied_ranges.h"
#include "raft/raft_types.h"
#include "share/quota.h"

enum { PROPOSALS_MAX = 1 << 15 };
#define PROPOSAL_OF_CATALOG UINT64_MAX

typedef enum proposal_state {
        PROPOSAL_WAITING,   /* it waits for a leader; has a body */
        PROPOSAL_STAGED,    /* it is for this node's log, in this turn */
        PROPOSAL_FLYING,    /* it was sent to a leader; has a body. In the order sent, so terms rise */
        PROPOSAL_REPLACED,  /* it was placed before, so it can't be refused any more */
        PROPOSAL_PLACED,
        PROPOSAL_COMMITTED,
        PROPOSAL_ENDED,     /* for barriers: proposals_next_ended() returns it */
        PROPOSAL_STATE_COUNT,
} proposal_state;

typedef struct proposal {
        rq_list node;
        proposal_state state;
        uint64_t seed;
        request_origin from;
        uint64_t deadline_us;   /* UINT64_MAX: none */
        uint64_t wait_until_us; /* waiting: the end of that; 0: not known yet */
        uint64_t step_budget;
        uint64_t database;      /* its number; PROPOSAL_OF_CATALOG for a change of the catalog */
        quota_hold slot, memory; /* proposals_take_share() */
        uint8_t kind;
        bool barrier;           /* it serves reads of this node: it gets no answers, but an end */
        bool silent;            /* staged: its client doesn't wait any more */
        raft_term fence;        /* flying, replaced, placed */
        uint64_t sent_us;       /* flying: when */
        raft_index index;       /* placed, committed; ended: 0 if it isn't in the log */
        bool refused;           /* ended: another barrier would be refused like it */
        answer_reason reason;
        const char *text;
        uint8_t *body;
        size_t body_bytes;
} proposal;

typedef struct proposals proposals;

proposals *proposals_new(void);
proposals *proposals_free(proposals *p);

uint32_t proposals_count(const proposals *p); /* all but those that have ended */
uint64_t proposals_bytes(const proposals *p); /* bytes of the bodies that are kept here */

/* Adds a staged proposal. what: from, deadline_us, step_budget, kind, barrier. seed: random. The
 * proposal is borrowed until it is placed or answered.
 * Errors: RQ_EFULL, RQ_ENOMEM, RQ_EEXIST (the seed is taken). */
rq_err proposals_add(proposals *p, const proposal *what, uint64_t seed, proposal **ret_proposal);

/* Counts a proposal in the shares of its database until it ends. A database that holds less than a quarter of the limit
 * in bytes may add one of any size, so that small proposals cannot starve a large one.
 * Returns NULL, or the quota that refuses it; the caller then cancels it. */
const quota *proposals_take_share(proposals *p, proposal *which, uint32_t bytes);

void proposals_summarize_shares(const proposals *p, quota_summary *ret_writes, quota_summary *ret_bytes);

/* Takes a proposal back. Nothing has happened, and the caller says so itself. */
void proposals_cancel(proposals *p, proposal *which);

/* Lets a staged proposal wait for a leader. The body is copied. Errors: RQ_ENOMEM. */
rq_err proposals_wait(proposals *p, proposal *which, rq_bytes body);

/* The first proposal that waits; NULL: none does. */
proposal *proposals_next_waiting(const proposals *p);
void proposals_stage(proposals *p, proposal *which);
void proposals_sent(proposals *p, uint64_t seed, raft_term term, uint64_t now_us);

/* When the last proposal was sent to the leader of term that hasn't come back in the log;
 * UINT64_MAX: all have. */
uint64_t proposals_last_sent_us(const proposals *p, raft_term term);

/* A staged proposal was appended to this node's log, behind all that are placed. */
void proposals_append(proposals *p, proposal *which, raft_index index, raft_term term);

/* An entry with this seed was taken into the log, behind all that are placed. Proposals that were
 * sent before it and haven't come wait again; barriers among them have ended. */
void proposals_place(proposals *p, uint64_t seed, raft_index index, raft_term term);

/* Entries from index on are replaced. */
void proposals_truncate(proposals *p, raft_index index);

/* The log is committed and durable up to an entry, which has this term. */
void proposals_commit(proposals *p, raft_index index, raft_term term, answers *out);

/* The store has applied everything up to index, and answers it. */
void proposals_applied(proposals *p, raft_index index);

/* Likewise for what the ranges say. To be called before proposals_applied(). */
void proposals_applied_ranges(proposals *p, raft_index applied, const applied_ranges *ranges, answers *out);

/* A new stream shows that the store had applied entries up to index without saying so. Their
 * results are lost, also of those that are committed here only later: a copy of another node's
 * database may be ahead of this log. */
void proposals_results_lost(proposals *p, raft_index index, answers *out);

/* The leader of term has refused the proposal. Nothing has happened, and it waits again. */
void proposals_refused(proposals *p, uint64_t seed, raft_term term);
/* The same, but the next leader would refuse it, too: it is answered. */
void proposals_refuse(proposals *p, uint64_t seed, raft_term term, answer_reason reason, const char *text,
                      answers *out);

/* Proposals that wait since the last call may do so until this time. */
void proposals_limit_waiting(proposals *p, uint64_t until_us);

/* Barriers that were sent to the leader of this term don't expire before this time. */
void proposals_extend_barriers(proposals *p, raft_term term, uint64_t until_us);

/* Answers proposals whose deadline has passed before they are committed: as refused if nothing can
 * have happened, else as unknown. */
void proposals_expire(proposals *p, uint64_t now_us, answers *out);
uint64_t proposals_deadline_us(const proposals *p); /* a lower bound of all deadlines; UINT64_MAX: there is none */

/* Answers all proposals, because nothing will be committed here any more, as far as anybody can
 * know. */
void proposals_give_up(proposals *p, answers *out, const char *text);

/* Answers every proposal, since nobody will tell later what becomes of it. text: of those that may be in the log. */
void proposals_end_all(proposals *p, answers *out, const char *text);

/* Refuses proposals that wait: there is no leader to wait for. */
void proposals_refuse_waiting(proposals *p, answers *out, answer_reason reason, const char *text);

/* This gateway is gone, and nobody waits for its requests. */
void proposals_gateway_gone(proposals *p, uint32_t gateway);

/* A barrier that has ended. The caller gives it back with proposals_cancel(). */
proposal *proposals_next_ended(const proposals *p);

#endif
