#include "compare/source_check.h"

#include "base/assert.h"
#include "base/cleanup.h"
#include "base/clock.h"
#include "context/origin.h"
#include "log/log_fields.h"

enum {
        RECHECK_US = 60 * 1000 * 1000, /* from a refusal to the next comparison */
        ABSENCE_US = 60 * 1000 * 1000, /* how long a comparison or its result is kept for a disconnected receiver */
};

typedef enum check_state {
        CHECK_NONE,
        CHECK_RUNNING,
        CHECK_PASSED,
        CHECK_UNVERIFIED, /* the snapshot is sent, but the receiver's copy gets no vote of its own */
        CHECK_DISPUTED,
        CHECK_DAMAGED,    /* a database of this leader is about to be repaired */
} check_state;

static const snapshot_source sources[] = {
        [CHECK_NONE]       = SOURCE_VERIFIED,
        [CHECK_RUNNING]    = SOURCE_WITHHELD,
        [CHECK_PASSED]     = SOURCE_VERIFIED,
        [CHECK_UNVERIFIED] = SOURCE_UNVERIFIED,
        [CHECK_DISPUTED]   = SOURCE_WITHHELD,
        [CHECK_DAMAGED]    = SOURCE_WITHHELD,
};

struct source_check {
        node_context *node;
        struct comparison *comparison;
        const struct divergence *divergence;
        struct snapshot_sends *snapshot_sends;
        const struct stuck *stuck;

        check_state state;
        raft_term term;
        uint64_t refused_us;
        uint64_t generation;   /* of this node's store, at the last step */
        uint64_t compared_ids; /* survey.current_ids when the last comparison began */
        raft_id better_copy;   /* with CHECK_DAMAGED: a member whose copy is intact */
        raft_id receiver;      /* the last survey.receiver, and when it was last connected */
        uint64_t receiver_us;
        uint32_t needy;        /* survey.needy of the last step */
};

/* The other members that have a store. */
typedef struct survey {
        const member *receiver; /* one that needs a snapshot; NULL: none does */
        uint32_t needy;         /* those that need one, connected or not */
        uint32_t current;       /* those that follow the log, and so can compare */
        uint64_t current_ids;   /* their ids, combined by XOR */
        bool can_commit;        /* the pieces of a comparison are entries of the log */
} survey;

static bool follows_log(const struct source_check *s, raft_id id) {
        return peers_is_up(s->node->peers, id) && !snapshot_sends_is_needed(s->snapshot_sends, id);
}

static survey survey_members(const struct source_check *s, const membership *m) {
        survey found = {0};
        uint32_t voters = 0, acknowledging = 0;
        for (uint32_t i = 0; i < m->count; i++) {
                const member *one = &m->members[i];
                const raft_id id = membership_raft_id(&one->disk_uuid);
                raft_progress_view progress;
                const bool is_up = id != s->node->raft_id && peers_is_up(s->node->peers, id) &&
                                   raft_progress_of(node_raft(s->node), id, &progress);
                voters += one->voter;
                acknowledging += one->voter && (id == s->node->raft_id || (is_up && progress.state != RAFT_SNAPSHOT));
                found.needy += !one->witness && snapshot_sends_is_needed(s->snapshot_sends, id);
                if (!is_up || one->witness)
                        continue;
                if (follows_log(s, id)) {
                        found.current++;
                        found.current_ids ^= id;
                } else {
                        found.receiver = one;
                }
        }
        found.can_commit = 2 * acknowledging > voters;
        return found;
}

static bool is_independent(const struct source_check *s, raft_id id) {
        divergence_view view;
        return divergence_view_of(s->divergence, id, &view) && view.generation != 0 && view.origin == ORIGIN_NONE &&
               repair_report_next_copy(view.report, 0) == NULL;
}

/* Whether another voter can confirm this database, so that no slow read replica has to. */
static bool has_independent_voter(const struct source_check *s, const membership *m) {
        for (uint32_t i = 0; i < m->count && is_independent(s, s->node->raft_id); i++) {
                const raft_id id = membership_raft_id(&m->members[i].disk_uuid);
                if (id != s->node->raft_id && m->members[i].voter && !m->members[i].witness && follows_log(s, id) &&
                    is_independent(s, id))
                        return true;
        }
        return false;
}

static void pass_over_others(struct source_check *s, const membership *m) {
        const bool needs_replicas = !has_independent_voter(s, m);
        for (uint32_t i = 0; i < m->count; i++) {
                const raft_id id = membership_raft_id(&m->members[i].disk_uuid);
                if (id != s->node->raft_id && !m->members[i].witness &&
                    (!follows_log(s, id) || (m->members[i].stays && !needs_replicas)))
                        comparison_pass_over(s->comparison, COMPARISON_OF_ALL, id);
        }
}

static check_state refuse(struct source_check *s, const member *receiver) {
        rq_log_event(LOG_ERR, RQ_MSG_DIVERGED,
                     "Node \"%s\" gets no snapshot: another node has different rows than this leader, and no majority "
                     "confirms the leader's. List the tables with rqctl consistency, and stop the node whose rows "
                     "are wrong. Then restart the other of the two. Once node \"%s\" is ready, run "
                     "rqd recover --rebuild on the stopped node, and start it",
                     receiver->node_id, receiver->node_id);
        s->refused_us = rq_clock_mono_us();
        return CHECK_DISPUTED;
}

static check_state send_unverified(const member *receiver) {
        rq_log_warning("Node \"%s\" gets a snapshot that could not be compared with an independent database first. Its "
                       "copy cannot outvote other nodes until it has been verified", receiver->node_id);
        return CHECK_UNVERIFIED;
}

static check_state await_repair(struct source_check *s, const member *receiver) {
        rq_log_warning("Node \"%s\" gets no snapshot until this leader's damaged database is repaired: see rqctl "
                       "consistency", receiver->node_id);
        s->refused_us = rq_clock_mono_us();
        s->better_copy = comparison_better_copy(s->comparison);
        return CHECK_DAMAGED;
}

static check_state conclude(struct source_check *s, const member *receiver) {
        switch (comparison_result_of(s->comparison, COMPARISON_OF_ALL)) {
        case COMPARISON_PENDING:
                return CHECK_RUNNING;
        case COMPARISON_CONFIRMED:
                return CHECK_PASSED;
        case COMPARISON_PARTIAL:
                return send_unverified(receiver);
        case COMPARISON_DAMAGED:
                return await_repair(s, receiver);
        case COMPARISON_DISPUTED:
                break;
        }
        return refuse(s, receiver);
}

/* Whether another member has a database, even if it is down. A dispute outlasts the failure of the node that raised it:
 * that node may be the one that is right. */
static bool has_other_database(const struct source_check *s, const membership *m) {
        for (uint32_t i = 0; i < m->count; i++) {
                const raft_id id = membership_raft_id(&m->members[i].disk_uuid);
                if (id != s->node->raft_id && !m->members[i].witness &&
                    !snapshot_sends_is_needed(s->snapshot_sends, id))
                        return true;
        }
        return false;
}

/* Whether the check is kept although no receiver is connected. If each reconnect restarted it, a comparison that takes
 * longer than the receiver's connections last would never end. */
static bool awaits_receiver(const struct source_check *s) {
        return s->state != CHECK_NONE && s->state != CHECK_DISPUTED &&
               snapshot_sends_is_needed(s->snapshot_sends, s->receiver) &&
               rq_clock_mono_us() - s->receiver_us < ABSENCE_US;
}

/* A repair replaces a database that the check has covered. */
static bool is_outdated(struct source_check *s) {
        divergence_view own;
        if (!divergence_view_of(s->divergence, s->node->raft_id, &own) ||
            RQ_TAKE(s->generation, own.generation) == own.generation)
                return false;
        return s->state == CHECK_DAMAGED ||
               (s->state != CHECK_DISPUTED && repair_report_next_copy(&s->node->store.report, 0) != NULL);
}

/* The repair is slow, or impossible. Another leader can send the snapshot sooner. */
static void hand_over(struct source_check *s) {
        if (driver_transfer(s->node->driver, s->better_copy) < 0)
                return;
        rq_log_notice("A database is still damaged, and a node needs a snapshot: offering leadership to node \"%s\"",
                      node_member_name(s->node, s->better_copy));
        node_wake(s->node);
}

static check_state next_state(struct source_check *s, const membership *m) {
        rq_assert(node_leads(s->node) && s->term == node_term(s->node));
        const survey found = survey_members(s, m);
        /* Without these, waiting for a comparison would keep the cluster from recovering. */
        const bool can_compare = found.current > 0 && found.can_commit && !stuck_is_here(s->stuck) &&
                                 !s->node->store.full;
        /* A slow copy takes hours, and its verdict doesn't hold for those that come meanwhile. */
        if (RQ_TAKE(s->needy, found.needy) < found.needy && s->state == CHECK_PASSED)
                s->state = CHECK_NONE;
        if (is_outdated(s))
                s->state = CHECK_NONE;
        if (s->state == CHECK_DISPUTED && has_other_database(s, m)) {
                const bool is_due = found.current_ids != s->compared_ids ||
                                    rq_clock_mono_us() - s->refused_us >= RECHECK_US;
                if (!can_compare || !is_due)
                        return CHECK_DISPUTED;
        }
        if (found.receiver == NULL)
                return awaits_receiver(s) ? s->state : CHECK_NONE;
        s->receiver = membership_raft_id(&found.receiver->disk_uuid);
        s->receiver_us = rq_clock_mono_us();
        if (s->state == CHECK_PASSED || s->state == CHECK_UNVERIFIED)
                return s->state;
        if (s->state == CHECK_DAMAGED && follows_log(s, s->better_copy)) {
                if (rq_clock_mono_us() - s->refused_us < RECHECK_US)
                        return CHECK_DAMAGED;
                hand_over(s);
        }
        if (!can_compare && !has_other_database(s, m))
                return CHECK_PASSED;
        if (!can_compare) /* the dispute may be from an earlier term */
                return divergence_is_disputed(s->divergence) ? refuse(s, found.receiver)
                                                             : send_unverified(found.receiver);
        if (s->state != CHECK_RUNNING) {
                rq_log_notice("Comparing the database with other nodes before node \"%s\" gets a snapshot of it",
                              found.receiver->node_id);
                s->compared_ids = found.current_ids;
                comparison_restart(s->comparison); /* an earlier one may have compared databases that are gone */
        }
        pass_over_others(s, m);
        return conclude(s, found.receiver);
}

bool source_check_delays(const struct source_check *s, raft_id id) {
        return s->state == CHECK_RUNNING && peers_is_up(s->node->peers, id) &&
               snapshot_sends_is_needed(s->snapshot_sends, id);
}

static void step(void *arg) {
        struct source_check *s = arg;
        const raft *r = node_raft(s->node);
        const membership *m = node_members(s->node);
        if (s->term != raft_term_of(r)) {
                s->term = raft_term_of(r);
                s->state = CHECK_NONE;
                s->compared_ids = 0;
        }
        s->state = m != NULL && m->count > 2 && raft_role_of(r) == RAFT_LEADER ? next_state(s, m) : CHECK_NONE;
        snapshot_sends_set_source(s->snapshot_sends, sources[s->state]);
}

rq_err source_check_init(struct source_check *s, node_context *node, struct comparison *comparison,
                         const struct divergence *divergence, struct snapshot_sends *snapshot_sends,
                         const struct stuck *stuck) {
        s->node = node;
        s->comparison = comparison;
        s->divergence = divergence;
        s->snapshot_sends = snapshot_sends;
        s->stuck = stuck;
        return RQ_OK;
}

const part source_check_part = { .size = sizeof(struct source_check), .step = step };
