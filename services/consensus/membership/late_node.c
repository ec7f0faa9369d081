#include "membership/late_node.h"

#include <inttypes.h>

#include "base/clock.h"
#include "log/log_fields.h"
#include "membership/recovery.h"

enum { DEFERRED_ELECTIONS = 20 }; /* a longer log may end in an older term, and then never wins */

static const raft_trail *trail_of(const consensus *c) { return raft_trail_of(driver_raft(c->driver)); }

/* The term in which the latest recovery up to this term began; 0: there was none. */
static raft_term recovery_term(raft_term term) { return term - term % RECOVERY_TERMS; }

static bool was_recovered(const consensus *c) { return !rq_uuid_equal(&c->cluster_id, &c->identity.database_id); }

/* Whether the log still ends where it did at this node's recovery, before the recovery that this term belongs to. */
static bool has_old_log(const consensus *c, raft_term term) {
        const raft_trail *trail = trail_of(c);
        return was_recovered(c) && trail->last > 0 && trail->last == driver_members_known(c->driver) &&
               raft_trail_last_term(trail) < recovery_term(term);
}

bool late_node_is_ahead(const consensus *c) { return c->ahead_index != 0 && c->ahead_index == trail_of(c)->last; }

static void raise_alarm(consensus *c, bool is_certain) {
        if (late_node_is_ahead(c))
                return;
        c->ahead_index = trail_of(c)->last;
        rq_log_event(LOG_ERR, RQ_MSG_NOT_VOTING,
                     "%s, up to index %" PRIu64
                     ". This node can't follow the leader. Save the rows that you need, then run rqctl node rebuild",
                     is_certain ? "The recovered cluster lacks some of this node's writes"
                                : "The recovered cluster has compacted its log, and may lack some of this node's "
                                  "writes",
                     c->ahead_index);
}

static bool has_longer_log(const consensus *c, const member *m, raft_index index) {
        peers_view view;
        return m->voter && peers_view_of(c->peers, membership_raft_id(&m->disk_uuid), &view) && view.up &&
               view.start.index > index;
}

bool late_node_defers_vote(consensus *c, const raft_message *message) {
        if (message->type != RAFT_MSG_VOTE || !has_old_log(c, message->vote.campaign_term) ||
            message->vote.last_term >= recovery_term(message->vote.campaign_term))
                return false;
        const membership *m = driver_membership(c->driver, NULL);
        bool is_outdone = false;
        for (uint32_t i = 0; m != NULL && i < m->count; i++)
                is_outdone |= has_longer_log(c, &m->members[i], message->vote.last_index);
        const uint64_t now_us = rq_clock_mono_us();
        if (is_outdone && c->votes_deferred_us == 0)
                c->votes_deferred_us = now_us;
        return is_outdone && now_us - c->votes_deferred_us < DEFERRED_ELECTIONS * c->o.config.election_us;
}

bool late_node_refuses_append(consensus *c, const raft_message *message, rq_bytes records) {
        if (message->type != RAFT_MSG_APPEND || !has_old_log(c, message->term))
                return false;
        const raft_trail *trail = trail_of(c);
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
                index++;
                if (index > trail->base_index && index <= trail->last && raft_trail_term_at(trail, index) != term)
                        overwrites = true;
        }
        if (overwrites)
                raise_alarm(c, true);
        return overwrites;
}

/* A snapshot from after the recovery doesn't show where the old log of the leader ended. It proves that the cluster
 * has committed without this node, so refusing it doesn't hold up the recovery. */
bool late_node_refuses_snapshot(consensus *c, raft_term term) {
        if (!has_old_log(c, term))
                return false;
        raise_alarm(c, false);
        return true;
}

void late_node_on_contradiction(consensus *c, const raft_message *append) {
        if (was_recovered(c) && append->term > raft_trail_last_term(trail_of(c)))
                raise_alarm(c, true);
}
