#include "node_state.h"

#include <stdlib.h>

#include "base/clock.h"
#include "consensus.pb-c.h"
#include "feed.h"
#include "membership/left_behind.h"
#include "membership/old_copies.h"
#include "node/backups.h"
#include "node/clocks.h"
#include "node/store_stream.h"

struct told {
        rq_uuid weak_store; /* gateways, */
        bool makes_backups; /* and rq-backup */
        uint64_t log_clock_us;      /* the clock of the last entry when it was sampled */
        int64_t log_clock_start_us; /* as in NodeState */
        int64_t lag_us;             /* as gateways know it */
        raft_index step_index;      /* the clock of this entry is below the sample, or far above; 0: none is known */
};

enum { LOG_CLOCK_SAMPLE_US = 1000 * 1000, LOG_CLOCK_ERROR_US = 100 * 1000 };

struct told *told_new(void) { return calloc(1, sizeof(struct told)); }

/* Fills in what is known of the leader: this node's own addresses from its configuration, another
 * node's as that node says them. */
static void describe_leader(consensus *c, Rq__NodeState *body) {
        raft_id leader = raft_leader_of(driver_raft(c->driver));
        peers_view view;
        if (leader == c->raft_id && leader != 0) {
                body->leader_id = c->identity.node_id;
                body->leader_raft_addr = (char *) (uintptr_t) c->o.config.raft_addr;
                body->leader_api_addr = (char *) (uintptr_t) c->o.config.api_addr;
        } else if (leader != 0 && peers_view_of(c->peers, leader, &view)) {
                body->leader_id = (char *) (uintptr_t) view.node_id;
                body->leader_raft_addr = (char *) (uintptr_t) view.raft_addr;
                body->leader_api_addr = (char *) (uintptr_t) view.api_addr;
        }
}

/* Whether this node is a member that is to become a voter, and counts in no majority yet. */
static bool is_catching_up(const consensus *c) {
        const membership *m = driver_membership(c->driver, NULL);
        const member *self = m != NULL && !c->removed ? membership_find(m, c->raft_id) : NULL;
        return self != NULL && !self->stays && !self->outgoing && (!self->voter || m->joint);
}

/* The store that may answer weak reads by itself; zero: none may. */
static rq_uuid weak_store(const consensus *c) {
        ipc_link *store = c->store != NULL ? ipc_connector_link(c->store) : NULL;
        const bool may = store != NULL && driver_store_is_current(c->driver) && !store_stream_misfits(c) &&
                         !c->removed && !c->storage_failed && !c->stopping;
        return may ? *ipc_link_incarnation(store) : (rq_uuid) {0};
}

/* The log's clock jumps or falls before the store has reported the lag that makes up for that. Cluster time must not
 * follow it in between, because clients would take their deadlines from it. */
static bool awaits_lag(consensus *c, uint64_t clock_us) {
        struct told *told = c->told;
        const bool has_stepped = told->log_clock_us != 0 &&
                                 (clock_us < told->log_clock_us || steady_clock_is_jump(told->log_clock_us, clock_us));
        if (!has_stepped || c->clocks->steady.lag_us != told->lag_us) {
                told->step_index = 0;
                return false;
        }
        if (told->step_index == 0)
                told->step_index = raft_trail_of(driver_raft(c->driver))->last;
        return driver_stream(c->driver)->applied < told->step_index;
}

/* Gateways compute deadlines by the clock of the log, which may be ahead of this machine's. A sample is taken after
 * each second of that clock, and when it was set back. Returns whether gateways must be told. */
static bool sample_log_clock(consensus *c) {
        struct told *told = c->told;
        const uint64_t clock_us = driver_clock_us(c->driver);
        if (awaits_lag(c, clock_us) || clock_us - told->log_clock_us < LOG_CLOCK_SAMPLE_US)
                return false;
        const int64_t start_us = (int64_t) (clock_us - rq_clock_mono_us());
        told->log_clock_us = clock_us;
        if (llabs(start_us - told->log_clock_start_us) < LOG_CLOCK_ERROR_US)
                return false;
        told->log_clock_start_us = start_us;
        c->state_dirty = true;
        return true;
}

bool node_state_has_changed(consensus *c) {
        const rq_uuid now = weak_store(c);
        return sample_log_clock(c) ||
               !rq_uuid_equal(&now, &c->told->weak_store) || backups_stands_in(c) != c->told->makes_backups;
}

void node_state_send(consensus *c, ipc_link *link) {
        uint8_t packed[2048], clock[STEADY_CLOCK_BYTES_MAX];
        const raft *r = driver_raft(c->driver);
        Rq__NodeState body = RQ__NODE_STATE__INIT;
        body.node_id = c->identity.node_id;
        body.disk_uuid = (ProtobufCBinaryData) { .data = c->identity.disk_uuid.bytes, .len = RQ_UUID_BYTES };
        body.cluster_id = (ProtobufCBinaryData) { .data = c->cluster_id.bytes, .len = RQ_UUID_BYTES };
        raft_role role = raft_role_of(r);
        body.role = role == RAFT_LEADER                                              ? RQ__NODE_STATE__ROLE__LEADER
                    : !old_copies_may_vote(c) || (!c->unformed && !raft_is_voter(r)) ? RQ__NODE_STATE__ROLE__LEARNER
                    : role == RAFT_CANDIDATE || role == RAFT_PRE_CANDIDATE           ? RQ__NODE_STATE__ROLE__CANDIDATE
                                                                                     : RQ__NODE_STATE__ROLE__FOLLOWER;
        body.term = raft_term_of(r);
        const membership *members = driver_membership(c->driver, NULL);
        body.members = members != NULL ? members->count : 0;
        describe_leader(c, &body);
        body.ready = raft_leader_of(r) != 0 && !store_stream_misfits(c) && !feed_has_failed(c) &&
                     (role == RAFT_LEADER ? raft_commit_is_current(r) : raft_commit_is_known(r));
        body.catching_up = is_catching_up(c);
        body.commit_index = raft_commit_of(r);
        body.feature_level = driver_feature_level(c->driver);
        body.clock_start_us = c->clocks->right_start_us;
        (void) sample_log_clock(c);
        body.log_clock_start_us = c->told->log_clock_start_us;
        body.clock = (ProtobufCBinaryData) { .data = clock,
                                             .len = steady_clock_encode(&c->clocks->steady, clock).size };
        c->told->lag_us = c->clocks->steady.lag_us;
        if (!rq_uuid_is_zero(&c->identity.database_id))
                body.database_id = (ProtobufCBinaryData) { .data = c->identity.database_id.bytes,
                                                           .len = RQ_UUID_BYTES };
        body.makes_backups = backups_stands_in(c);
        body.left_behind = (char *) (uintptr_t) left_behind_text(c);
        rq_uuid store = weak_store(c);
        if (!rq_uuid_is_zero(&store))
                body.weak_store = (ProtobufCBinaryData) { .data = store.bytes, .len = sizeof store.bytes };
        if (link == NULL) {
                c->told->weak_store = store;
                c->told->makes_backups = body.makes_backups;
        }
        size_t size = rq__node_state__get_packed_size(&body);
        if (size > sizeof packed)
                return; /* addresses are checked with the configuration; a gateway can do without this message */
        (void) rq__node_state__pack(&body, packed);
        size_t cursor = 0;
        for (ipc_link *one; (one = gateways_next(c->gateways, &cursor)) != NULL;)
                if (link == NULL || one == link)
                        (void) ipc_link_send(one, IPC_NODE_STATE, 0, rq_bytes_of(packed, size), (rq_bytes) {0});
}
