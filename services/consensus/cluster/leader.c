#include "cluster/leader.h"

#include <inttypes.h>

#include "base/clock.h"
#include "log/log_fields.h"

/* The first warning that there is no leader, and from one to the next. */
enum { FIRST_US = 10000000, AGAIN_US = 60000000 };

struct leader {
        node_context *node;

        rq_timer timer;
        uint64_t none_since_us; /* since when no leader is known; 0: one is */
        uint64_t heard_us;
        raft_id said;           /* the leader that the journal named last ... */
        raft_term said_term;    /* ... and its term */
        uint64_t changes;
        bool was_known;
};

static void on_timer(void *arg) {
        struct leader *l = arg;
        if (l->none_since_us == 0)
                return;
        rq_log_event(LOG_WARNING, RQ_MSG_NO_LEADER, "No leader has been known for %" PRIu64 " s: writes and consistent "
                     "reads wait. A majority of the members is down or can't be reached",
                     (rq_clock_mono_us() - l->none_since_us) / 1000000);
        rq_timer_set(&l->timer, AGAIN_US);
}

/* Precedes the Raft step, in which the core may give up on a leader and forget when it was heard. */
static void step(void *arg) {
        struct leader *l = arg;
        const uint64_t contact_us = raft_contact_us(node_raft(l->node));
        if (contact_us > l->heard_us)
                l->heard_us = contact_us;
}

uint64_t leader_heard_us(const struct leader *l) {
        const uint64_t contact_us = raft_contact_us(node_raft(l->node));
        return contact_us != 0 ? contact_us : l->heard_us;
}

bool leader_was_known(const struct leader *l) {
        return l->was_known || (!node_is_unformed(l->node) && node_leader(l->node) != 0);
}

uint64_t leader_changes(const struct leader *l) { return l->changes; }

static void warn_later(struct leader *l, bool known) {
        if (known == (l->none_since_us == 0))
                return;
        l->none_since_us = known ? 0 : rq_clock_mono_us();
        if (known)
                rq_timer_cancel(&l->timer);
        else
                rq_timer_set(&l->timer, FIRST_US);
}

void leader_look(struct leader *l) {
        const raft *r = node_raft(l->node);
        const raft_id leader = raft_leader_of(r);
        const raft_term term_now = raft_term_of(r);
        const bool leads = leader == l->node->raft_id;
        l->was_known = leader_was_known(l);
        warn_later(l, leader != 0 || !node_is_active_member(l->node));
        if ((leader == l->said && (leader == 0 || term_now == l->said_term)) || (leads && !raft_commit_is_current(r)))
                return;
        const member *m = node_find_member(l->node, leader);
        char term[64], node[IDENTITY_NODE_BYTES_MAX + 16];
        const char *name = leads ? l->node->identity.node_id : m != NULL ? m->node_id : "";
        const char *fields[] = {
                leader != 0 ? RQ_MSG_LEADER_ELECTED : RQ_MSG_LEADER_LOST,
                rq_log_field_u64(term, sizeof term, RQ_FIELD_TERM, term_now),
                rq_log_field_text(node, sizeof node, RQ_FIELD_LEADER, name), NULL,
        };
        l->changes += leader != 0;
        l->said = leader;
        l->said_term = term_now;
        if (leads)
                rq_log_write(LOG_NOTICE, fields, "Leader of term %" PRIu64 ", log committed up to index %" PRIu64,
                             term_now, raft_commit_of(r));
        else if (leader != 0)
                rq_log_write(LOG_NOTICE, fields, "Node \"%s\" leads in term %" PRIu64, m != NULL ? m->node_id : "?",
                             term_now);
        else
                rq_log_write(LOG_NOTICE, fields, "No leader is known, term %" PRIu64, term_now);
}

rq_err leader_init(struct leader *l, node_context *node) {
        l->node = node;
        return rq_timer_init(&l->timer, node->o.loop, on_timer, l);
}

static void release(void *arg) {
        struct leader *l = arg;
        rq_timer_done(&l->timer);
}

const part leader_part = { .size = sizeof(struct leader), .step = step, .done = release };
