#include "startup/directory.h"

#include <inttypes.h>

#include "base/assert.h"
#include "base/cleanup.h"
#include "base/clock.h"
#include "context/origin.h"
#include "context/replies.h"
#include "io/folder_aside.h"
#include "log/log_fields.h"
#include "membership/founding.h"
#include "membership/recovery.h"

enum {
        CLOCK_BACK_US = 5000000,       /* a clock that went back so far is worth a warning */
        QUIET_US = 1000000,            /* between two appends to a witness that isn't needed */
};

struct directory {
        node_context *node;
        struct left_behind *left_behind;
        struct log_release *log_release;
        struct old_copies *old_copies;
        struct roster *roster;
        struct snapshot_receipt *snapshot_receipt;
        struct snapshot_sends *snapshot_sends;
        struct storage *storage;

        bool joined;   /* the log doesn't begin with this node's own bootstrap */
        rq_buf record; /* entry 1, for members that lack it; empty: no longer known */
};

static rq_err restore_log(node_context *node, const founding *f) {
        const log_recovered *log = &f->log;
        rq_err r = RQ_OK;
        for (size_t i = 0; r >= 0 && i < log->run_count; i++) {
                const log_run *run = &log->runs[i];
                uint64_t last = i + 1 < log->run_count ? run[1].first_index - 1 : log->last_index;
                r = driver_restore(node->driver, run->term, last, run->uncommitted_bytes);
        }
        for (size_t i = 0; r >= 0 && i < log->configurations.count; i++) {
                const log_configuration *one = &log->configurations.v[i];
                if (one->index > log->base_index)
                        r = driver_restore_membership(node->driver, one->index, one->body);
        }
        if (r >= 0)
                r = driver_restore_left_out(node->driver, &log->left_out);
        return r < 0 ? r : driver_restored(node->driver);
}

/* The time from which the entry clock continues. A recovery sets it back if it is ahead (hazard 12). */
static uint64_t entry_clock_us(const founding *f) {
        const bool recovered = !rq_uuid_is_zero(&f->cluster.previous_id) && f->cluster.index == f->log.last_index;
        return recovered && f->log.clock_us > rq_clock_wall_us() ? 0 : f->log.clock_us;
}

static rq_err make_driver(struct directory *d, const founding *f) {
        const log_configuration base = founding_configuration_at(f, f->log.base_index);
        driver_options options = {
                .id = d->node->raft_id,
                .learner = !old_copies_may_vote(d->old_copies) || node_is_left_behind(d->node),
                .term = f->hardstate.term,
                .vote = f->hardstate.vote,
                .commit = f->hardstate.commit,
                .witness = d->node->o.config.witness, .quiet_us = QUIET_US,
                .base_index = f->log.base_index,
                .base_term = f->log.base_term,
                .base_membership = base.body,
                .base_membership_index = base.index,
                .members_known = f->cluster.members.size > 0 ? f->cluster.index : 0,
                .was_recovered = !rq_uuid_equal(&f->cluster_id, &f->identity.database_id) && !d->node->o.config.offline,
                .last_index = f->log.last_index,
                .database_id = f->identity.database_id,
                .clock_us = entry_clock_us(f),
                .now_us = rq_clock_mono_us(),
                .heartbeat_us = d->node->o.config.heartbeat_us,
                .election_us = d->node->o.config.election_us,
                .lease_us = d->node->o.config.lease_us, .lease_min_us = d->node->o.config.lease_min_us,
                .disk_stall_us = d->node->o.config.disk_stall_us,
        };
        rq_random_bytes(&options.random_seed, sizeof options.random_seed);
        rq_random_bytes(&options.seed_key, sizeof options.seed_key);
        rq_err r = driver_new(&options, &d->node->driver);
        if (r >= 0)
                r = restore_log(d->node, f);
        return r < 0 ? rq_log_error(r, "Cannot begin with the log in %s", d->node->o.dir_path) : RQ_OK;
}

/* Warns if the flag says something else than the log. A member's role was decided when it was taken in, and the flag
 * doesn't change it. */
static void compare_role(const node_context *node, const founding *f) {
        const member *self = membership_find(&f->membership, membership_raft_id(&node->identity.disk_uuid));
        if (f->unformed || f->founded || self == NULL || self->stays == node->o.config.stays_learner)
                return;
        if (self->stays)
                rq_log_warning("Node \"%s\" is a read replica, as its log says, and stays one without -raft-non-voter, "
                               "unless it was removed meanwhile: rqctl node promote makes it a voter",
                               node->identity.node_id);
        else
                rq_log_warning("Node \"%s\" is a voter, as its log says, and stays one with -raft-non-voter, unless it "
                               "was removed meanwhile: take the flag away, or run rqctl node demote",
                               node->identity.node_id);
}

static void say_what_was_found(const node_context *node, const founding *f) {
        char cluster[RQ_UUID_TEXT_BYTES];
        rq_log_set_node(node->identity.node_id);
        uint64_t now_us = rq_clock_wall_us();
        if (f->unformed && node->o.config.discovers && node->o.config.bootstrap_expect <= 1)
                rq_log_notice("Node \"%s\" is in no cluster yet: waiting for rq-discovery to find others",
                              node->identity.node_id);
        else if (f->unformed && node->o.config.joins)
                rq_log_notice("Node \"%s\" is in no cluster yet: joining the one at %s", node->identity.node_id,
                              node->o.config.join);
        else if (f->unformed)
                rq_log_notice("Node \"%s\" is in no cluster yet: waiting for %" PRIu32 " nodes to be there",
                              node->identity.node_id, node->o.config.bootstrap_expect);
        else if (f->founded)
                rq_log_event(LOG_NOTICE, RQ_MSG_FORMED, "Bootstrapped cluster %s with node \"%s\"",
                             rq_uuid_text(&node->identity.database_id, cluster), node->identity.node_id);
        else
                rq_log_info("Node \"%s\" of cluster %s, log from index %" PRIu64 " to %" PRIu64 ", term %" PRIu64,
                            node->identity.node_id, rq_uuid_text(&node->cluster_id, cluster), f->log.base_index + 1,
                            f->log.last_index, f->hardstate.term);
        compare_role(node, f);
        const uint64_t clock_us = entry_clock_us(f);
        if (clock_us > now_us + CLOCK_BACK_US && !node->o.config.witness)
                rq_log_event(LOG_WARNING, RQ_MSG_CLOCK_OFF,
                             "The clock is %" PRIu64 " s behind the last entry of the log: times in new "
                             "entries hardly advance until it has caught up. If this clock is right, run rqctl clock "
                             "reset",
                             (clock_us - now_us) / 1000000);
}

/* Refuses -join for a node that was bootstrapped alone, as rqlite does. Such a node has data of its own,
 * which no other cluster takes. */
static rq_err check_joins(const struct directory *d, const founding *f) {
        if (!d->node->o.config.joins || f->unformed || d->joined || f->configuration_index > 1 ||
            f->membership.count > 1)
                return RQ_OK;
        return rq_log_error(RQ_ECONFIG, "node is the only node in a single-node cluster, joining other clusters not "
                                        "supported: start it without "
                                        "-join, or with an empty data directory");
}

bool directory_was_always_alone(const struct directory *d) {
        raft_index index = 0;
        const membership *m = driver_membership(d->node->driver, &index);
        return m != NULL && !node_is_unformed(d->node) && !d->joined && index <= 1 && m->count == 1;
}

/* Finishes what a snapshot had begun to change in the directory. One without an identity is new,
 * and has nothing to finish. */
static rq_err finish_rebase(struct directory *d) {
        identity self;
        rq_err r = identity_load(d->node->o.io, d->node->o.dir_fd, &self);
        return r < 0 ? RQ_OK : snapshot_receipt_finish_rebase(d->snapshot_receipt, &self.disk_uuid);
}

static rq_err move_aside(node_context *node) {
        char place[RQ_ASIDE_PLACE_BYTES];
        rq_err r = folder_aside_move(node->o.io, node->o.dir_fd, place);
        if (r < 0)
                return rq_log_error(r, "Cannot move the files of %s aside", node->o.dir_path);
        const char *fields[] = { RQ_MSG_NOT_VOTING, NULL };
        rq_log_write(
                LOG_ERR, fields,
                "What was in %s is in %s/%s now: this node joins its cluster again as a new member, and doesn't vote "
                "before it has caught up",
                node->o.dir_path, node->o.dir_path, place);
        node->o.config.joins = true;
        return RQ_OK;
}

/* Finds the cluster to join after the directory was quarantined. If this node was started without -join,
 * a file says where to go. */
static void find_others(struct directory *d) {
        identity self;
        const rq_err r = identity_load(d->node->o.io, d->node->o.dir_fd, &self);
        const bool unformed = r == RQ_ENOENT || (r >= 0 && rq_uuid_is_zero(&self.database_id));
        const char *successor = unformed ? left_behind_join(d->left_behind) : "";
        if (successor[0] != '\0') { /* the list of -join may have nodes of the cluster before */
                d->node->o.config.join = successor;
                d->node->o.config.joins = true;
        }
        if (d->node->o.config.join[0] == '\0' && unformed && folder_aside_is_there(d->node->o.dir_fd))
                d->node->o.config.join = old_copies_join(d->old_copies);
        if (d->node->o.config.join[0] != '\0' && folder_aside_is_there(d->node->o.dir_fd))
                d->node->o.config.joins = true;
}

/* Opens or initializes the directory. Files that a voter can't use are quarantined if there is a cluster to join: this
 * node joins it as a new member, a learner first. A node that knows of no other node could only bootstrap a second
 * cluster, so it fails instead. */
static rq_err open_founding(struct directory *d, founding *f) {
        rq_err r = old_copies_load(d->old_copies);
        if (r >= 0 && old_copies_sets_aside(d->old_copies))
                r = move_aside(d->node);
        if (r < 0)
                return r;
        find_others(d);
        r = founding_open(d->node->o.io, d->node->o.dir_fd, d->node->o.dir_path, &d->node->o.config, f);
        if (r == RQ_ECORRUPT && d->node->o.config.join[0] != '\0') {
                r = move_aside(d->node);
                if (r >= 0)
                        r = founding_open(d->node->o.io, d->node->o.dir_fd, d->node->o.dir_path, &d->node->o.config, f);
        }
        if (r == RQ_ECORRUPT)
                rq_log_write(LOG_ERR, NULL, "This node cannot start with these files. Run rqd recover on its data "
                                            "directory: it shows what can be kept");
        if (r >= 0)
                old_copies_count_start(d->old_copies, f);
        return r;
}

rq_err directory_open(struct directory *d) {
        RQ_CLEANUP(founding_done) founding f = { .hardstate_file = { .fd = -1 } };
        rq_assert(d->node->driver == NULL && d->node->store.connector == NULL);
        rq_err r = finish_rebase(d);
        if (r >= 0)
                r = recovery_by_file(d->node->o.io, d->node->o.dir_fd, d->node->o.dir_path);
        if (r >= 0)
                r = open_founding(d, &f);
        if (r < 0)
                return r;
        d->node->identity = f.identity;
        d->node->cluster_id = f.cluster_id;
        d->joined = f.cluster.members.size > 0;
        r = check_joins(d, &f);
        if (r < 0)
                return r;
        d->node->raft_id = membership_raft_id(&f.identity.disk_uuid);
        if (left_behind_load(d->left_behind, !f.unformed))
                lifecycle_advance(&d->node->lifecycle, LIFECYCLE_OPEN_LEFT_BEHIND);
        else
                lifecycle_advance(&d->node->lifecycle, f.unformed ? LIFECYCLE_OPEN_UNFORMED : LIFECYCLE_OPEN_MEMBER);
        log_release_reset(d->log_release);
        origin_load(d->node);
        old_copies_recall_promises(d->old_copies);
        d->node->not_a_voter = f.hardstate.not_a_voter;
        say_what_was_found(d->node, &f);
        r = make_driver(d, &f);
        if (r >= 0)
                roster_update_level(d->roster);
        if (r >= 0)
                r = storage_open(d->storage, &f);
        if (r < 0)
                return r;
        snapshot_sends_open(d->snapshot_sends, &f.log.configurations, &f.cluster.members);
        d->record = RQ_TAKE(f.record, (rq_buf) {0});
        return RQ_OK;
}

void directory_close(struct directory *d) {
        d->node->store.connector = ipc_connector_free(d->node->store.connector);
        storage_close(d->storage);
        d->node->driver = driver_free(d->node->driver);
        snapshot_sends_close(d->snapshot_sends);
        rq_buf_done(&d->record);
}

void directory_leave(struct directory *d, const char *why) {
        driver_end(d->node->driver, why);
        replies_send(d->node);
        directory_close(d);
}

bool directory_is_virgin(const struct directory *d) {
        const raft *r = node_raft(d->node);
        return !node_is_unformed(d->node) && !d->joined &&
               founding_values_are_virgin(raft_term_of(r), raft_vote_of(r), raft_trail_of(r)->last);
}

rq_bytes directory_first_entry(const struct directory *d) { return rq_buf_bytes(&d->record); }

rq_err directory_init(struct directory *d, node_context *node, struct left_behind *left_behind,
                      struct log_release *log_release, struct old_copies *old_copies, struct roster *roster,
                      struct snapshot_receipt *snapshot_receipt, struct snapshot_sends *snapshot_sends,
                      struct storage *storage) {
        d->node = node;
        d->left_behind = left_behind;
        d->log_release = log_release;
        d->old_copies = old_copies;
        d->roster = roster;
        d->snapshot_receipt = snapshot_receipt;
        d->snapshot_sends = snapshot_sends;
        d->storage = storage;
        return RQ_OK;
}

const part directory_part = { .size = sizeof(struct directory) };
