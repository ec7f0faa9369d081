#include "node/from_peers.h"

static const raft_term TERM_LEAP_MAX = (raft_term) 1 << 32, /* a thousand elections a second, for seven weeks */
                       TERM_MAX = (raft_term) 1 << 62;

/* Defines the callback `name` for a message that goes to one part. */
#define TO_PART(name, type, part, function) \
        static void name(void *arg, const type *message) { function(((const parts *) arg)->part, message); }

TO_PART(on_backups,  peer_backups,         backups,        backups_on_peer)
TO_PART(on_clock,    peer_clock,           clocks,         clocks_on_clock)
TO_PART(on_horizon,  peer_horizon,         horizon,        horizon_on_peer)
TO_PART(on_obstacle, peer_obstacle,        stuck,          stuck_on_obstacle)
TO_PART(on_outcomes, peer_outcomes,        divergence,     divergence_on_outcomes)
TO_PART(on_priority, peer_preference,      priority,       priority_on_peer)
TO_PART(on_profile,  peer_profile,         divergence,     divergence_on_profile)
TO_PART(on_refuted,  peer_refuted,         divergence,     divergence_on_refuted)
TO_PART(on_released, peer_released,        log_release,    log_release_on_released)
TO_PART(on_reply,    peer_snapshot_reply,  snapshot_sends, snapshot_sends_on_reply)
TO_PART(on_safety,   peer_safety,          safety,         safety_on_peer)
TO_PART(on_twin,     peer_hello,           former_address, former_address_on_twin)
TO_PART(on_visit,    peer_hello,           steering,       steering_visit)
TO_PART(on_wanted,   peer_snapshot_wanted, snapshot_sends, snapshot_sends_on_wanted)

/* --- replication and connections -------------------------------------------- */

static rq_err on_message(void *arg, raft_id from, const raft_message *message, rq_bytes records) {
        const parts *p = arg;
        return replication_on_message(p->replication, from, message, records);
}

static rq_err on_forward(void *arg, const driver_forward *forward) {
        const parts *p = arg;
        relay_on_forward(p->relay, forward);
        return RQ_OK;
}

static void on_forward_refused(void *arg, raft_id from, raft_term term, uint64_t seed, rq_err err) {
        const parts *p = arg;
        if (!node_is_unformed(p->node))
                driver_forward_refused(p->node->driver, from, term, seed, err);
}

static void on_down(void *arg, raft_id id, bool refused) {
        const parts *p = arg;
        if (node_is_unformed(p->node))
                return;
        driver_peer_down(p->node->driver, id, refused);
        probes_on_down(p->probes, id);
        relay_on_peer(p->relay, id, (rq_bytes) {0});
        node_wake(p->node);
}

static void on_turn_end(void *arg) {
        const parts *p = arg;
        node_wake(p->node);
}

static void on_room(void *arg, raft_id id) {
        const parts *p = arg;
        (void) id;
        node_wake(p->node);
}

static void on_hello(void *arg) {
        const parts *p = arg;
        enrollment_on_hello(p->enrollment);
        clocks_on_hello(p->clocks);
        backups_on_hello(p->backups);
        store_relay_on_hello(p->store_relay);
        p->node->state_dirty = true; /* a member's API address may be known now */
        node_wake(p->node);
}

static void on_pong(void *arg, raft_id from, uint64_t number, const peer_lags *lags) {
        const parts *p = arg;
        probes_on_pong(p->probes, from, number, lags);
        twins_on_pong(p->twins, from, number);
}

static void on_turn(void *arg, raft_id from, rq_bytes word) {
        const parts *p = arg;
        node_state_send_term(p->node_state); /* it would reset a lock that its leader has just reserved */
        relay_on_peer(p->relay, from, word);
}

static void on_relay(void *arg, raft_id from, rq_bytes message) {
        const parts *p = arg;
        store_relay_on_peer(p->store_relay, from, message);
}

static rq_err on_repairs(void *arg, const peer_repairs *repairs) {
        const parts *p = arg;
        return divergence_on_repairs(p->divergence, repairs);
}

static void on_alarms(void *arg, raft_id from, bool asks, rq_bytes list) {
        const parts *p = arg;
        member_alarms_on_peer(p->member_alarms, from, asks, list);
}

/* --- membership ------------------------------------------------------------- */

static rq_err on_found(void *arg, const peer_hello *from, bool virgin, rq_bytes record) {
        const parts *p = arg;
        return enrollment_on_found(p->enrollment, from, virgin, record);
}

static void on_join(void *arg, const peer_hello *from, const peers_join *join, peer_join_reply *ret_reply,
                    rq_buf *ret_payload) {
        const parts *p = arg;
        if (enrollment_forming(p->enrollment) != NULL && p->node->o.config.joins_as_user && !node_is_stopping(p->node))
                steering_meet_founder(p->steering, from, join, ret_reply, ret_payload);
        else
                steering_join(p->steering, from, join, ret_reply, ret_payload);
}

static void on_join_reply(void *arg, const peer_hello *from, const peer_join_reply *reply, rq_bytes payload) {
        const parts *p = arg;
        enrollment_on_join_reply(p->enrollment, from, reply, payload);
}

static void on_remove(void *arg, const peer_remove *remove, rq_bytes node_id) {
        const parts *p = arg;
        removals_asked(p->removals, remove, node_id);
}

static void on_remove_reply(void *arg, const peer_remove_reply *reply, rq_bytes text) {
        const parts *p = arg;
        removals_replied(p->removals, reply, text);
}

static peers_stranger on_stranger(void *arg, const peer_hello *from) {
        const parts *p = arg;
        return roster_judge_stranger(p->roster, from);
}

static void on_removed(void *arg, const peer_hello *from, raft_index configuration) {
        const parts *p = arg;
        enrollment_on_removed(p->enrollment, from, configuration);
}

static peers_start on_start(void *arg, const peer_hello *from, peer_old_copy *ret_told) {
        const parts *p = arg;
        const peers_start verdict = old_copies_on_start(p->old_copies, from, ret_told);
        roster_update_level(p->roster); /* the member may have been upgraded */
        return verdict;
}

static void on_old_copy(void *arg, const peer_hello *from, const peer_old_copy *told) {
        const parts *p = arg;
        old_copies_on_told(p->old_copies, from, told);
}

static rq_err on_succeeded(void *arg, const peer_hello *from, bool by_address, rq_bytes content) {
        const parts *p = arg;
        return left_behind_on_told(p->left_behind, from, by_address, content);
}

/* --- snapshots -------------------------------------------------------------- */

/* Another node offers a snapshot. If that node isn't a member as far as this one knows, the offer
 * counts only if this node follows it. */
static rq_err on_offer(void *arg, const peer_snapshot_offer *offer, rq_bytes payload) {
        const parts *p = arg;
        if ((node_find_member(p->node, offer->from) == NULL && node_leader(p->node) != offer->from) ||
            late_node_refuses_snapshot(p->late_node, offer->index_term))
                return RQ_OK; /* the offer counts as lost */
        return snapshot_receipt_on_offer(p->snapshot_receipt, offer, payload);
}

static void on_chunk(void *arg, const peer_snapshot_chunk *chunk, rq_bytes data) {
        const parts *p = arg;
        snapshot_receipt_on_chunk(p->snapshot_receipt, chunk, data);
}

static void on_link(void *arg, raft_id id, bool up) {
        const parts *p = arg;
        snapshot_sends_on_link(p->snapshot_sends, id, up);
}

/* --- what the peers ask about this node ------------------------------------- */

static bool is_virgin(void *arg) {
        const parts *p = arg;
        return directory_is_virgin(p->directory);
}

static peer_lags own_lags(void *arg) {
        const parts *p = arg;
        return probes_lags(p->node, NULL);
}

static raft_index configuration_index(void *arg) {
        const parts *p = arg;
        return roster_configuration_index(p->node);
}

static void log_range(void *arg, raft_index *ret_base, raft_index *ret_last) {
        const parts *p = arg;
        const raft_trail *trail = raft_trail_of(node_raft(p->node));
        *ret_base = trail->base_index;
        *ret_last = trail->last;
}

/* The highest term that this node accepts. A node that holds no entry yet may join a cluster of any
 * age. */
static raft_term term_max(void *arg) {
        const parts *p = arg;
        const raft *r = node_raft(p->node);
        return raft_trail_of(r)->last == 0 ? TERM_MAX : raft_term_of(r) + TERM_LEAP_MAX;
}

static bool credentials(void *arg, rq_bytes *ret_credentials) {
        const parts *p = arg;
        return join_auth_credentials(p->join_auth, ret_credentials);
}

static bool tell_succession(void *arg, const peer_hello *to, rq_buf *ret_content) {
        const parts *p = arg;
        return left_behind_tells(p->left_behind, to, ret_content);
}

void from_peers_route(parts *p, peers_options *options) {
        options->callbacks = (peers_callbacks) {
                .on_message = on_message, .on_forward = on_forward, .on_forward_refused = on_forward_refused,
                .on_down = on_down, .on_room = on_room, .on_turn_end = on_turn_end, .on_hello = on_hello,
                .on_found = on_found, .is_virgin = is_virgin, .arg = p,
        };
        options->changes = (peers_changes) {
                .on_join = on_join, .on_join_reply = on_join_reply, .on_remove = on_remove,
                .on_remove_reply = on_remove_reply, .on_stranger = on_stranger, .on_removed = on_removed,
                .configuration = configuration_index, .on_start = on_start, .on_twin = on_twin,
                .on_old_copy = on_old_copy, .term_max = term_max, .on_pong = on_pong, .lags = own_lags,
                .on_turn = on_turn, .on_safety = on_safety, .log_range = log_range, .on_horizon = on_horizon,
                .on_backups = on_backups, .on_alarms = on_alarms, .on_visit = on_visit, .credentials = credentials,
                .succession = tell_succession, .on_succeeded = on_succeeded, .on_preference = on_priority,
                .on_relay = on_relay, .arg = p,
        };
        options->snapshots = (peers_snapshots) {
                .on_offer = on_offer, .on_chunk = on_chunk, .on_reply = on_reply, .on_wanted = on_wanted,
                .on_link = on_link, .arg = p,
        };
        options->outcomes = (peers_outcomes) {
                .on_profile = on_profile, .on_outcomes = on_outcomes, .on_refuted = on_refuted, .on_clock = on_clock,
                .on_released = on_released, .on_obstacle = on_obstacle, .on_repairs = on_repairs, .arg = p,
        };
}
