#include "compare/source_check.h"

#include <stdlib.h>

#include "base/clock.h"
#include "compare/comparison.h"
#include "compare/divergence.h"
#include "compare/stuck.h"
#include "log/log_fields.h"
#include "snapshot/snapshot_out.h"

enum {
        RECHECK_US = 60 * 1000 * 1000, /* how long a disputed database stays so without another comparison */
        ABSENCE_US = 60 * 1000 * 1000, /* how long a comparison or its result is kept for a disconnected receiver */
};

typedef enum check_state {
        CHECK_NONE,
        CHECK_RUNNING,
        CHECK_PASSED,
        CHECK_UNVERIFIED, /* the snapshot is sent, but the receiver's copy gets no vote of its own */
        CHECK_DISPUTED,
} check_state;

struct source_check {
        check_state state;
        raft_term term;
        uint64_t disputed_us;
        uint64_t compared_ids; /* survey.current_ids when the last comparison began */
        raft_id receiver;      /* the last survey.receiver, and when it was last connected */
        uint64_t receiver_us;
};

/* The other members that have a store. */
typedef struct survey {
        const member *receiver; /* one that needs a snapshot; NULL: none does */
        uint32_t current;       /* those that follow the log, and so can compare */
        uint64_t current_ids;   /* their ids, combined by XOR */
        bool can_commit;        /* the pieces of a comparison are entries of the log */
} survey;

source_check *source_check_new(void) { return calloc(1, sizeof(source_check)); }

static bool follows_log(const consensus *c, raft_id id) {
        return peers_is_up(c->peers, id) && !snapshot_sends_is_needed(c->sends, id);
}

static survey survey_members(const consensus *c, const membership *m) {
        survey found = {0};
        uint32_t voters = 0, acknowledging = 0;
        for (uint32_t i = 0; i < m->count; i++) {
                const member *one = &m->members[i];
                const raft_id id = membership_raft_id(&one->disk_uuid);
                raft_progress_view progress;
                const bool is_up = id != c->raft_id && peers_is_up(c->peers, id) &&
                                   raft_progress_of(driver_raft(c->driver), id, &progress);
                voters += one->voter;
                acknowledging += one->voter && (id == c->raft_id || (is_up && progress.state != RAFT_SNAPSHOT));
                if (!is_up || one->witness)
                        continue;
                if (follows_log(c, id)) {
                        found.current++;
                        found.current_ids ^= id;
                } else {
                        found.receiver = one;
                }
        }
        found.can_commit = 2 * acknowledging > voters;
        return found;
}

static void pass_over_others(consensus *c, const membership *m) {
        for (uint32_t i = 0; i < m->count; i++) {
                const raft_id id = membership_raft_id(&m->members[i].disk_uuid);
                if (id != c->raft_id && !m->members[i].witness && !follows_log(c, id))
                        comparison_pass_over(c, id);
        }
}

static check_state refuse(consensus *c, const member *receiver) {
        rq_log_event(LOG_ERR, RQ_MSG_DIVERGED,
                     "Node \"%s\" gets no snapshot: another node has different rows than this leader, and no majority "
                     "confirms the leader's. List the tables with rqctl consistency, and stop the node whose rows "
                     "are wrong. Then restart the other of the two. Once node \"%s\" is ready, run "
                     "rqd recover --rebuild on the stopped node, and start it",
                     receiver->node_id, receiver->node_id);
        c->source_check->disputed_us = rq_clock_mono_us();
        return CHECK_DISPUTED;
}

static check_state send_unverified(const member *receiver) {
        rq_log_warning("Node \"%s\" gets a snapshot that could not be compared with an independent database first. Its "
                       "copy cannot outvote other nodes until it has been verified", receiver->node_id);
        return CHECK_UNVERIFIED;
}

static check_state conclude(consensus *c, const member *receiver) {
        switch (comparison_result_of(c)) {
        case COMPARISON_PENDING:
                return CHECK_RUNNING;
        case COMPARISON_CONFIRMED:
                return CHECK_PASSED;
        case COMPARISON_PARTIAL:
                return send_unverified(receiver);
        case COMPARISON_DISPUTED:
                break;
        }
        return refuse(c, receiver);
}

/* Whether another member has a database, even if it is down. A dispute outlasts the failure of the node that raised it:
 * that node may be the one that is right. */
static bool has_other_database(const consensus *c, const membership *m) {
        for (uint32_t i = 0; i < m->count; i++) {
                const raft_id id = membership_raft_id(&m->members[i].disk_uuid);
                if (id != c->raft_id && !m->members[i].witness && !snapshot_sends_is_needed(c->sends, id))
                        return true;
        }
        return false;
}

/* Whether the check is kept although no receiver is connected. If each reconnect restarted it, a comparison that takes
 * longer than the receiver's connections last would never end. */
static bool awaits_receiver(const consensus *c) {
        const source_check *s = c->source_check;
        return s->state != CHECK_NONE && s->state != CHECK_DISPUTED &&
               snapshot_sends_is_needed(c->sends, s->receiver) && rq_clock_mono_us() - s->receiver_us < ABSENCE_US;
}

static check_state next_state(consensus *c, const membership *m) {
        source_check *s = c->source_check;
        const survey found = survey_members(c, m);
        /* Without these, waiting for a comparison would keep the cluster from recovering. */
        const bool can_compare = found.current > 0 && found.can_commit && !stuck_is_here(c) && !c->store_full;
        if (s->state == CHECK_DISPUTED && has_other_database(c, m)) {
                const bool is_due = found.current_ids != s->compared_ids ||
                                    rq_clock_mono_us() - s->disputed_us >= RECHECK_US;
                if (!can_compare || !is_due)
                        return CHECK_DISPUTED;
        }
        if (found.receiver == NULL)
                return awaits_receiver(c) ? s->state : CHECK_NONE;
        s->receiver = membership_raft_id(&found.receiver->disk_uuid);
        s->receiver_us = rq_clock_mono_us();
        if (s->state == CHECK_PASSED || s->state == CHECK_UNVERIFIED)
                return s->state;
        if (!can_compare && !has_other_database(c, m))
                return CHECK_PASSED;
        if (!can_compare) /* the dispute may be from an earlier term */
                return divergence_is_disputed(c->divergence) ? refuse(c, found.receiver)
                                                             : send_unverified(found.receiver);
        if (s->state != CHECK_RUNNING) {
                rq_log_notice("Comparing the database with other nodes before node \"%s\" gets a snapshot of it",
                              found.receiver->node_id);
                s->compared_ids = found.current_ids;
                comparison_restart(c); /* an earlier one may have compared databases that are gone */
        }
        pass_over_others(c, m);
        return conclude(c, found.receiver);
}

bool source_check_delays(const consensus *c, raft_id id) {
        return c->source_check->state == CHECK_RUNNING && peers_is_up(c->peers, id) &&
               snapshot_sends_is_needed(c->sends, id);
}

void source_check_turn(consensus *c) {
        source_check *s = c->source_check;
        const raft *r = driver_raft(c->driver);
        const membership *m = driver_membership(c->driver, NULL);
        if (s->term != raft_term_of(r))
                *s = (source_check) { .term = raft_term_of(r) };
        s->state = m != NULL && m->count > 2 && raft_role_of(r) == RAFT_LEADER ? next_state(c, m) : CHECK_NONE;
        c->snapshots_held = s->state == CHECK_RUNNING || s->state == CHECK_DISPUTED;
        c->snapshots_unverified = s->state == CHECK_UNVERIFIED;
}
