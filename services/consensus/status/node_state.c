#include "status/node_state.h"

#include <stdlib.h>

#include "base/clock.h"
#include "consensus.pb-c.h"
#include "context/store_stream.h"

struct node_state {
        node_context *node;
        const struct admission *admission;
        const struct backups *backups;
        const struct clocks *clocks;
        const struct feed *feed;
        struct leader *leader;
        const struct old_copies *old_copies;

        rq_uuid weak_store; /* gateways, */
        bool makes_backups; /* and rq-backup */
        raft_term term;     /* as gateways know it */
        uint64_t log_clock_us;      /* the clock of the last entry when it was sampled */
        int64_t log_clock_start_us; /* as in NodeState */
        int64_t lag_us;             /* as gateways know it */
        raft_index step_index;      /* the clock of this entry is below the sample, or far above; 0: none is known */
};

enum { LOG_CLOCK_SAMPLE_US = 1000 * 1000, LOG_CLOCK_ERROR_US = 100 * 1000 };

/* Fills in what is known of the leader: this node's own addresses from its configuration, another
 * node's as that node says them. */
static void describe_leader(node_context *node, Rq__NodeState *body) {
        raft_id leader = node_leader(node);
        peers_view view;
        if (leader == node->raft_id) {
                body->leader_id = node->identity.node_id;
                body->leader_raft_addr = (char *) (uintptr_t) node->o.config.raft_addr;
                body->leader_api_addr = (char *) (uintptr_t) node->o.config.api_addr;
        } else if (peers_view_of(node->peers, leader, &view)) {
                body->leader_id = (char *) (uintptr_t) view.node_id;
                body->leader_raft_addr = (char *) (uintptr_t) view.raft_addr;
                body->leader_api_addr = (char *) (uintptr_t) view.api_addr;
        }
}

/* Whether this node is a member that is to become a voter, and counts in no majority yet. */
static bool is_catching_up(const node_context *node) {
        const membership *m = node_members(node);
        const member *self = m != NULL && !node_is_removed(node) ? membership_find(m, node->raft_id) : NULL;
        return self != NULL && !self->stays && !self->outgoing && (!self->voter || m->joint);
}

/* The store that may answer weak reads by itself; zero: none may. */
static rq_uuid weak_store(const node_context *node) {
        ipc_link *store = node_store_link(node);
        const bool may = store != NULL && driver_store_is_current(node->driver) && !store_stream_misfits(node) &&
                         node_is_member(node) && node_is_running(node);
        return may ? *ipc_link_incarnation(store) : (rq_uuid) {0};
}

/* The log's clock jumps or falls before the store has reported the lag that makes up for that. Cluster time must not
 * follow it in between, because clients would take their deadlines from it. */
static bool awaits_lag(struct node_state *s, uint64_t clock_us) {
        const bool has_stepped = s->log_clock_us != 0 &&
                                 (clock_us < s->log_clock_us || steady_clock_is_jump(s->log_clock_us, clock_us));
        if (!has_stepped || s->clocks->steady.lag_us != s->lag_us) {
                s->step_index = 0;
                return false;
        }
        if (s->step_index == 0)
                s->step_index = raft_trail_of(node_raft(s->node))->last;
        const stream *store = driver_stream(s->node->driver);
        return store->applied < s->step_index && store->taken < s->step_index;
}

/* Gateways compute deadlines by the clock of the log, which may be ahead of this machine's. A sample is taken after
 * each second of that clock, and when it was set back. Returns whether gateways must be told. */
static bool sample_log_clock(struct node_state *s) {
        const uint64_t clock_us = driver_clock_us(s->node->driver);
        if (awaits_lag(s, clock_us) || clock_us - s->log_clock_us < LOG_CLOCK_SAMPLE_US)
                return false;
        const int64_t start_us = (int64_t) (clock_us - rq_clock_mono_us());
        s->log_clock_us = clock_us;
        if (llabs(start_us - s->log_clock_start_us) < LOG_CLOCK_ERROR_US)
                return false;
        s->log_clock_start_us = start_us;
        s->node->state_dirty = true;
        return true;
}

/* Other changes set state_dirty. */
static bool has_changed(struct node_state *s) {
        const rq_uuid now = weak_store(s->node);
        return sample_log_clock(s) ||
               !rq_uuid_equal(&now, &s->weak_store) || backups_stands_in(s->backups) != s->makes_backups;
}

void node_state_send(struct node_state *s, ipc_link *link) {
        uint8_t packed[2048], clock[STEADY_CLOCK_BYTES_MAX];
        const raft *r = node_raft(s->node);
        Rq__NodeState body = RQ__NODE_STATE__INIT;
        body.node_id = s->node->identity.node_id;
        body.disk_uuid = (ProtobufCBinaryData) { .data = s->node->identity.disk_uuid.bytes, .len = RQ_UUID_BYTES };
        body.cluster_id = (ProtobufCBinaryData) { .data = s->node->cluster_id.bytes, .len = RQ_UUID_BYTES };
        raft_role role = raft_role_of(r);
        body.role = role == RAFT_LEADER ? RQ__NODE_STATE__ROLE__LEADER
                    : !old_copies_may_vote(s->old_copies) || (!node_is_unformed(s->node) && !raft_is_voter(r))
                            ? RQ__NODE_STATE__ROLE__LEARNER
                    : role == RAFT_CANDIDATE || role == RAFT_PRE_CANDIDATE ? RQ__NODE_STATE__ROLE__CANDIDATE
                                                                           : RQ__NODE_STATE__ROLE__FOLLOWER;
        body.term = raft_term_of(r);
        const membership *members = node_members(s->node);
        body.members = members != NULL ? members->count : 0;
        body.is_sole_voter = members != NULL && !members->joint && membership_full_voter_count(members) == 1 &&
                             raft_is_voter(r);
        body.left_behind = (char *) (uintptr_t) admission_why_excluded(s->admission);
        const bool has_leader = raft_leader_of(r) != 0 && body.left_behind[0] == '\0';
        if (has_leader)
                describe_leader(s->node, &body);
        body.ready = has_leader && !store_stream_misfits(s->node) && !feed_has_failed(s->feed) &&
                     (role == RAFT_LEADER ? raft_commit_is_current(r) : raft_commit_is_known(r));
        body.catching_up = is_catching_up(s->node);
        body.commit_index = raft_commit_of(r);
        body.feature_level = driver_feature_level(s->node->driver);
        body.clock_start_us = s->clocks->right_start_us;
        (void) sample_log_clock(s);
        body.log_clock_start_us = s->log_clock_start_us;
        body.clock = (ProtobufCBinaryData) { .data = clock,
                                             .len = steady_clock_encode(&s->clocks->steady, clock).size };
        s->lag_us = s->clocks->steady.lag_us;
        if (!rq_uuid_is_zero(&s->node->identity.database_id))
                body.database_id = (ProtobufCBinaryData) { .data = s->node->identity.database_id.bytes,
                                                           .len = RQ_UUID_BYTES };
        body.makes_backups = backups_stands_in(s->backups);
        body.last_backup_us = s->backups->times.made_us;
        body.last_verified_us = s->backups->times.verified_us;
        rq_uuid store = weak_store(s->node);
        if (!rq_uuid_is_zero(&store))
                body.weak_store = (ProtobufCBinaryData) { .data = store.bytes, .len = sizeof store.bytes };
        if (link == NULL) {
                s->weak_store = store;
                s->term = body.term;
                s->makes_backups = body.makes_backups;
        }
        size_t size = rq__node_state__get_packed_size(&body);
        if (size > sizeof packed)
                return; /* addresses are checked with the configuration; a gateway can do without this message */
        (void) rq__node_state__pack(&body, packed);
        size_t cursor = 0;
        for (ipc_link *one; (one = gateways_next(s->node->gateways, &cursor)) != NULL;)
                if (link == NULL || one == link)
                        (void) ipc_link_send(one, IPC_NODE_STATE, 0, rq_bytes_of(packed, size), (rq_bytes) {0});
}

void node_state_send_term(struct node_state *s) {
        if (s->term != node_term(s->node))
                node_state_send(s, NULL);
}

static void step(void *arg) {
        struct node_state *s = arg;
        if (!s->node->state_dirty && !has_changed(s))
                return;
        s->node->state_dirty = false;
        node_state_send(s, NULL);
        leader_look(s->leader);
}

rq_err node_state_init(struct node_state *s, node_context *node, const struct admission *admission,
                       const struct backups *backups, const struct clocks *clocks, const struct feed *feed,
                       struct leader *leader, const struct old_copies *old_copies) {
        s->node = node;
        s->admission = admission;
        s->backups = backups;
        s->clocks = clocks;
        s->feed = feed;
        s->leader = leader;
        s->old_copies = old_copies;
        return RQ_OK;
}

const part node_state_part = { .size = sizeof(struct node_state), .step = step };
