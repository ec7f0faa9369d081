#include "membership/late_node.h"

#include <inttypes.h>

#include "base/clock.h"
#include "index_jump.h"
#include "log/log_fields.h"

enum { DEFERRED_ELECTIONS = 20 }; /* a longer log may end in an older term, and then never wins */

struct late_node {
        node_context *node;

        raft_index ahead_index;     /* the end of the log when the alarm was raised; 0: it wasn't */
        uint64_t votes_deferred_us; /* when a vote was first deferred; 0: none was */
};

static const raft_trail *trail_of(const node_context *node) { return raft_trail_of(node_raft(node)); }

static bool was_recovered(const node_context *node) {
        return !rq_uuid_equal(&node->cluster_id, &node->identity.database_id);
}

/* Whether the log still ends where it did at this node's recovery, before the recovery that this term belongs to. */
static bool has_old_log(const node_context *node, raft_term term) {
        const raft_trail *trail = trail_of(node);
        return was_recovered(node) && trail->last > 0 && trail->last == driver_members_known(node->driver) &&
               raft_trail_last_term(trail) < recovery_term(term);
}

bool late_node_is_ahead(const struct late_node *l) {
        return l->ahead_index != 0 && l->ahead_index == trail_of(l->node)->last;
}

static void raise_alarm(struct late_node *l, bool is_certain) {
        if (late_node_is_ahead(l))
                return;
        l->ahead_index = trail_of(l->node)->last;
        l->node->state_dirty = true;
        rq_log_event(LOG_ERR, RQ_MSG_NOT_VOTING,
                     "%s, up to index %" PRIu64
                     ". This node can't follow the leader. Save the rows that you need, then run rqctl node rebuild",
                     is_certain ? "The recovered cluster lacks some of this node's writes"
                                : "The recovered cluster has compacted its log, and may lack some of this node's "
                                  "writes",
                     l->ahead_index);
}

static bool has_longer_log(const node_context *node, const member *m, raft_index index) {
        peers_view view;
        return m->voter && peers_view_of(node->peers, membership_raft_id(&m->disk_uuid), &view) && view.up &&
               view.start.index > index;
}

bool late_node_defers_vote(struct late_node *l, const raft_message *message) {
        if (message->type != RAFT_MSG_VOTE || !has_old_log(l->node, message->vote.campaign_term) ||
            message->vote.last_term >= recovery_term(message->vote.campaign_term))
                return false;
        const membership *m = node_members(l->node);
        bool is_outdone = false;
        for (uint32_t i = 0; m != NULL && i < m->count; i++)
                is_outdone |= has_longer_log(l->node, &m->members[i], message->vote.last_index);
        const uint64_t now_us = rq_clock_mono_us();
        if (is_outdone && l->votes_deferred_us == 0)
                l->votes_deferred_us = now_us;
        return is_outdone && now_us - l->votes_deferred_us < DEFERRED_ELECTIONS * l->node->o.config.election_us;
}

bool late_node_refuses_append(struct late_node *l, const raft_message *message, rq_bytes records) {
        if (message->type != RAFT_MSG_APPEND || !has_old_log(l->node, message->term))
                return false;
        const raft_trail *trail = trail_of(l->node);
        raft_index index = message->append.previous_index;
        if (index >= trail->last ||
            (index >= trail->base_index && raft_trail_term_at(trail, index) != message->append.previous_term))
                return false; /* it overwrites nothing */
        bool overwrites = false;
        for (size_t at = 0; at + RECORD_HEADER_BYTES <= records.size; at += record_peek_bytes(records.data + at)) {
                const raft_term term = record_peek_term(records.data + at);
                /* A later leader of the old cluster had all committed entries, so those that it lacked were not. */
                if (term > raft_trail_last_term(trail) && term < recovery_term(message->term))
                        return false;
                index = record_peek_previous_index(records.data + at) + 1;
                if (index > trail->base_index && index <= trail->last && raft_trail_term_at(trail, index) != term)
                        overwrites = true;
        }
        if (overwrites)
                raise_alarm(l, true);
        return overwrites;
}

/* A snapshot from after the recovery doesn't show where the old log of the leader ended. It proves that the cluster
 * has committed without this node, so refusing it doesn't hold up the recovery. */
bool late_node_refuses_snapshot(struct late_node *l, raft_term term) {
        if (!has_old_log(l->node, term))
                return false;
        raise_alarm(l, false);
        return true;
}

void late_node_on_contradiction(struct late_node *l, const raft_message *append) {
        if (was_recovered(l->node) && append->term > raft_trail_last_term(trail_of(l->node)))
                raise_alarm(l, true);
}

rq_err late_node_init(struct late_node *l, node_context *node) {
        l->node = node;
        return RQ_OK;
}

const part late_node_part = { .size = sizeof(struct late_node) };
